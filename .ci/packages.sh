# Finds and installs the Debian packages that the machine lacks. The scripts in this folder source this file.
# Python 3.15 and Go 1.27 must be on PATH already, because Debian's are too old.

lacking=()

# need COMMAND PACKAGE...: adds the packages to `lacking` if the command is not installed.
need() {
    command -v "$1" >/dev/null || lacking+=("${@:2}")
}

need_for_ci() {
    need make make
    need git git
    need gcc gcc libc6-dev
    need openssl openssl
    need promtool prometheus
}

need_for_shipped() {
    need buildah buildah
    need debootstrap debootstrap debian-archive-keyring
    need lua5.1 lua5.1
    need prometheus prometheus
}

install_lacking() {
    if ((${#lacking[@]})); then
        apt-get update
        DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${lacking[@]}"
    fi
}
