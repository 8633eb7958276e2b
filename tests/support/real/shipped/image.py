"""The image, built by ``make image`` without any registry: on a base that debootstrap makes once."""

import ast
import json
import os
import shutil
import ssl
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from tests.support.checkout import ROOT
from tests.support.real.e2e.programs import cache_directory
from tests.support.real.shipped.shell import output

SUITE = "trixie"
LIBRARIES_OF_PYTHON = ("libexpat1", "libffi8", "libsqlite3-0")
"""What a Python that was built from source loads, beyond the libraries of a minimal Debian."""
BASE = "localhost/base"
NAME = "registry.example.com/noderotation-hooks"
"""As in the docs. Nothing is pushed or pulled."""


@dataclass(frozen=True)
class Image:
    """Its root file system, its OCI configuration, and its SBOM."""

    root: Path
    config: dict[str, Any]
    sbom: Path


def build(folder: Path, checkout: Path = ROOT) -> Image:
    """For this machine's architecture, with a store of images of its own in ``folder``."""
    buildah, name = build_in_store(folder, checkout)
    container = output(*buildah, "from", "--pull-never", name)
    return Image(
        Path(output(*buildah, "mount", container)),
        json.loads(output(*buildah, "inspect", "--type=image", name))["OCIv1"]["config"],
        checkout / "build" / f"sbom-{name.rpartition('-')[2]}.spdx.json",
    )


def store_variables(folder: Path) -> tuple[str, ...]:
    """Create a store of images in ``folder``, and return the variables that make buildah use it."""
    store = folder / "storage.conf"
    store.write_text(
        f'[storage]\ndriver = "vfs"\ngraphroot = "{folder}/store"\nrunroot = "{folder}/run"\n'
    )
    return f"CONTAINERS_STORAGE_CONF={store}", "BUILDAH_ISOLATION=chroot"


def build_in_store(folder: Path, checkout: Path = ROOT) -> tuple[tuple[str, ...], str]:
    """Build the image, and return the buildah command for the store in ``folder`` and the image's name."""
    architecture = output("dpkg", "--print-architecture")
    env = ("env", *store_variables(folder))
    empty = output(*env, "buildah", "from", "scratch")
    output(*env, "buildah", "add", empty, _base(folder), "/")
    _add_this_python(Path(output(*env, "buildah", "mount", empty)))
    output(*env, "buildah", "commit", "--rm", empty, BASE)
    output(
        *env,
        "make",
        f"--directory={checkout}",
        "image",
        "BUILDER=buildah",
        f"IMAGE={NAME}",
        f"ARCH={architecture}",
        f"BASE={BASE}",
        f"ARGS=--pull-never {_pip_as_here(folder)}",
    )
    return (*env, "buildah"), f"{NAME}:{output(checkout / 'release/version')}-{architecture}"


def _base(folder: Path) -> Path:
    """Debian as an archive, from where this machine gets its own packages."""
    archive = cache_directory(os.environ) / f"debian-{SUITE}.tar"
    if not archive.exists():
        mirrors = output("apt-get", "indextargets", "--format=$(REPO_URI)", "Label: Debian").split()
        tree, part = folder / SUITE, archive.with_suffix(f".{os.getpid()}")
        packages = f"--include=ca-certificates,{','.join(LIBRARIES_OF_PYTHON)}"
        output("debootstrap", "--variant=minbase", packages, SUITE, tree, *mirrors[:1])
        needless = ("dev", "var/cache/apt", "var/lib/apt", "usr/share/locale", "usr/share/man")
        archive.parent.mkdir(parents=True, exist_ok=True)
        output("tar", "-cf", part, "-C", tree, *(f"--exclude=./{one}/*" for one in needless), ".")
        part.rename(archive)
    return archive


def _add_this_python(root: Path) -> None:
    """Copy the installation of the Python that runs the tests, because Debian's is too old."""
    home = Path(sys.base_prefix).resolve()
    assert home != Path("/usr"), (
        "needs a Python with a directory of its own, for example from pyenv or conda-forge."
        " Run `make clean`, and pass that Python as PYTHON."
    )
    shutil.copytree(home, root / home.relative_to("/"), symlinks=True, dirs_exist_ok=True)
    (root / "usr/bin/python3").symlink_to(home / "bin/python3")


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
