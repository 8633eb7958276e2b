# Finds and installs the Debian packages that the machine lacks. The scripts in this folder source this file.

# Debian's Python is built with profile-guided optimisation; one that pyenv builds takes a quarter longer.
export PYTHON=${PYTHON:-/usr/bin/python3}
lacking=()

# need COMMAND PACKAGE...: adds the packages to `lacking` if the command is not installed.
need() {
    command -v "$1" >/dev/null || lacking+=("${@:2}")
}

need_for_ci() {
    need make make
    need git git
    need gcc gcc libc6-dev
    need go golang-go
    need openssl openssl
    need promtool prometheus
    "$PYTHON" -c 'import ensurepip, venv' 2>/dev/null || lacking+=(python3 python3-venv)
}

need_for_shipped() {
    need buildah buildah
    need debootstrap debootstrap debian-archive-keyring
    need lua5.1 lua5.1
}

install_lacking() {
    if ((${#lacking[@]})); then
        apt-get update
        DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${lacking[@]}"
    fi
}
