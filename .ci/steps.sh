# The steps that .ci/run and .ci/verify share. Both source this file once their packages are installed.

# mypy compares the hash of each file with its cache, so all checkouts can share one.
export MYPY_CACHE_DIR=${XDG_CACHE_HOME:-$HOME/.cache}/noderotation-mypy

# The order of a set depends on Python's hash seed. Each tree gets its own, so that a run can be repeated.
export PYTHONHASHSEED=${PYTHONHASHSEED:-$(git ls-files --stage | cksum | cut -d' ' -f1)}

logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

stage() {
    printf '\n=== %s (%d min so far) ===\n' "$1" $((SECONDS / 60))
}

build_wheel() {
    stage 'the wheel'
    # Most modules of the dependencies are never loaded.
    PIP_COMPILE=false make .venv/.pins
    make .venv/.wheel
}

build_control_plane() {
    stage 'the programs of the control plane'
    local kubectl
    kubectl=$(PYTHONPATH=. .venv/bin/python -m tests.support.real.e2e.programs | sed -n 's/^kubectl\t//p')
    if ! command -v kubectl >/dev/null; then
        mkdir -p .venv/tools
        ln -sf "$kubectl" .venv/tools/kubectl
        export PATH="$PWD/.venv/tools:$PATH"
    fi
}

# lane NICENESS TARGET...: makes one after the other, and prints what each has said in one piece.
# A TARGET may end in :LABEL, to tell two runs of the same target apart.
lane() {
    local niceness=$1 target begun outcome
    shift
    for target; do
        begun=$SECONDS outcome=passed
        # No lane may install the wheel anew under the others.
        nice -n "$niceness" make --old-file=.venv/.wheel "${target%:*}" >"$logs/$target" 2>&1 ||
            outcome=FAILED
        {
            flock 9
            stage "make $target: $outcome"
            cat "$logs/$target"
            printf '%-18s %s in %d s, at %d s\n' "$target" "$outcome" $((SECONDS - begun)) "$SECONDS" >&9
        } 9>>"$logs/summary"
    done
}

# Waits for all lanes, prints their outcomes, and fails if a target has failed.
summarize() {
    local target
    wait
    # Often only the end of a long log is kept.
    for target in $(sed -n 's/ *FAILED in .*//p' "$logs/summary"); do
        stage "the end of make $target, once more"
        tail -n 60 "$logs/$target" | cut -c-300
    done
    stage 'summary'
    cat "$logs/summary"
    echo "PYTHONHASHSEED=$PYTHONHASHSEED"
    sed -n -s '/= failed at first =/,$p' "$logs"/*
    ! grep -q FAILED "$logs/summary"
}
