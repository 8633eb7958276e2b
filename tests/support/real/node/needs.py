"""Finds the packaged programs that ``make e2e-node`` needs, and reports what the machine lacks."""

import os
import shutil
from pathlib import Path

from tests.support.real.e2e.programs import cache_directory

DEBIAN_PACKAGES = {
    "runc": "runc",
    "docker-registry": "docker-registry",
    "iptables": "iptables",
    "ip": "iproute2",
    "unshare": "util-linux",
    "setpriv": "util-linux",
    "findmnt": "util-linux",
    "openssl": "openssl",
    "buildah": "buildah",
    "debootstrap": "debootstrap",
}
"""The package of each program."""


def containerd() -> str | None:
    """Return the program that CONTAINERD names, or else the containerd on PATH."""
    found = shutil.which(os.environ.get("CONTAINERD", "containerd"))
    return found and str(Path(found).absolute())


def helm() -> str | None:
    """Return the helm on PATH, or else the helm that ``.ci/tools`` has installed."""
    installed = sorted(cache_directory(os.environ).glob("tools-*/bin"), reverse=True)
    return shutil.which("helm") or shutil.which("helm", path=os.pathsep.join(map(str, installed)))


def cni_plugins() -> Path:
    """Return the folder of the CNI plugins."""
    return Path(os.environ.get("CNI_PATH", "/usr/lib/cni")).absolute()


def missing() -> list[str]:
    """Return a message for each requirement that this machine does not meet."""
    messages = [
        f"{name} was not found. On Debian, run `apt-get install {package}`."
        for name, package in DEBIAN_PACKAGES.items()
        if not shutil.which(name)
    ]
    if not containerd():
        messages.append(
            f"{os.environ.get('CONTAINERD', 'containerd')} was not found. Set CONTAINERD to the"
            " program, or on Debian, run `apt-get install containerd`."
        )
    if not all((cni_plugins() / name).exists() for name in ("bridge", "host-local", "loopback")):
        messages.append(
            f"The CNI plugins are not in {cni_plugins()}. Set CNI_PATH to their folder, or on Debian,"
            " run `apt-get install containernetworking-plugins`."
        )
    if not helm():
        messages.append("helm was not found. Put helm on PATH, or run `.ci/tools`.")
    if not shutil.which("go"):
        messages.append("go was not found. Put Go 1.27 on PATH.")
    if os.geteuid() != 0:
        messages.append("A kubelet needs root. Run the command as root.")
    if Path("/sys/fs/cgroup/cgroup.controllers").exists():
        messages.append(
            "This machine has only cgroup v2, where a child of the caller's cgroup gets no"
            " controllers. Use a machine with cgroup v1."
        )
    return messages
