"""The image, built by ``make image`` without any registry: on a base that debootstrap makes once."""

from __future__ import annotations

import ast
import json
import os
import ssl
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.checkout import ROOT
from tests.support.real.e2e.programs import cache_directory
from tests.support.real.shipped.shell import VERSION, output

SUITE = "trixie"
BASE = "localhost/base"
NAME = "registry.example.com/noderotation-hooks"
"""As in the docs. Nothing is pushed or pulled."""


@dataclass(frozen=True)
class Image:
    """Its root file system, its OCI configuration, and its SBOM."""

    root: Path
    config: dict[str, Any]
    sbom: Path


def build(folder: Path) -> Image:
    """For this machine's architecture, with a store of images of its own in ``folder``."""
    buildah, name = build_in_store(folder)
    container = output(*buildah, "from", "--pull-never", name)
    return Image(
        Path(output(*buildah, "mount", container)),
        json.loads(output(*buildah, "inspect", "--type=image", name))["OCIv1"]["config"],
        ROOT / "build" / f"sbom-{name.rpartition('-')[2]}.spdx.json",
    )


def store_variables(folder: Path) -> tuple[str, ...]:
    """Create a store of images in ``folder``, and return the variables that make buildah use it."""
    store = folder / "storage.conf"
    store.write_text(
        f'[storage]\ndriver = "vfs"\ngraphroot = "{folder}/store"\nrunroot = "{folder}/run"\n'
    )
    return f"CONTAINERS_STORAGE_CONF={store}", "BUILDAH_ISOLATION=chroot"


def build_in_store(folder: Path) -> tuple[tuple[str, ...], str]:
    """Build the image, and return the buildah command for the store in ``folder`` and the image's name."""
    architecture = output("dpkg", "--print-architecture")
    env = ("env", *store_variables(folder))
    empty = output(*env, "buildah", "from", "scratch")
    output(*env, "buildah", "add", empty, _base(folder), "/")
    output(*env, "buildah", "commit", "--rm", empty, BASE)
    output(
        *env,
        "make",
        f"--directory={ROOT}",
        "image",
        "BUILDER=buildah",
        f"IMAGE={NAME}",
        f"ARCH={architecture}",
        f"BASE={BASE}",
        f"ARGS=--pull-never {_pip_as_here(folder)}",
    )
    return (*env, "buildah"), f"{NAME}:{VERSION}-{architecture}"


def _base(folder: Path) -> Path:
    """Debian with Python as an archive, from where this machine gets its own packages."""
    archive = cache_directory(os.environ) / f"base-{SUITE}.tar"
    if not archive.exists():
        mirrors = output("apt-get", "indextargets", "--format=$(REPO_URI)", "Label: Debian").split()
        tree, part = folder / SUITE, archive.with_suffix(f".{os.getpid()}")
        packages = "--include=python3,python3-venv,ca-certificates"
        output("debootstrap", "--variant=minbase", packages, SUITE, tree, *mirrors[:1])
        needless = ("dev", "var/cache/apt", "var/lib/apt", "usr/share/locale", "usr/share/man")
        archive.parent.mkdir(parents=True, exist_ok=True)
        output("tar", "-cf", part, "-C", tree, *(f"--exclude=./{one}/*" for one in needless), ".")
        part.rename(archive)
    return archive


def _pip_as_here(folder: Path) -> str:
    """Flags by which pip in the build asks this machine's index, and trusts whom this machine does."""
    lines = output(sys.executable, "-m", "pip", "config", "list").splitlines()
    settings = {
        key.rpartition(".")[2]: ast.literal_eval(value)
        for key, _, value in (line.partition("=") for line in reversed(lines))
    }
    kept = [f"{key} = {settings[key]}" for key in ("index-url", "trusted-host") if key in settings]
    (folder / "pip.conf").write_text("\n".join(["[global]", "cert = /etc/pip.crt", *kept]))
    trusted = settings.get("cert") or ssl.get_default_verify_paths().cafile
    return f"--volume={folder}/pip.conf:/etc/pip.conf:ro --volume={trusted}:/etc/pip.crt:ro"
