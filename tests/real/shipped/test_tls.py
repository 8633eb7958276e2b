"""The tests of TLS, inside the image, which has only a part of the Kubernetes client."""

import shlex
import sys
from pathlib import Path

import noderotation
from tests.support.checkout import ROOT
from tests.support.real.shipped.image import Image
from tests.support.real.shipped.shell import output

PYTHON = "/opt/noderotation/bin/python"
TESTS = (
    "tests/unit/hooks/test_tls_socket.py",
    "tests/unit/hooks/test_prometheus.py",
    "tests/unit/hooks/cluster/test_tls.py",
    "tests/unit/hooks/cluster/test_credentials.py",
    "tests/unit/hooks/notify/test_notifier.py",
    "tests/unit/hooks/server/test_certificates.py",
    "tests/unit/hooks/server/test_expiry.py",
    "tests/unit/hooks/server/test_handshakes.py",
    *(
        f"tests/unit/hooks/server/{each.name}"
        for each in sorted(ROOT.glob("tests/unit/hooks/server/test_tls*.py"))
    ),
)


def test_tls_works_in_the_image(image: Image, tmp_path: Path) -> None:
    ask = "import sys; print(*sys.version_info[:2], sep='.')"
    version = output("chroot", image.root, PYTHON, "-Bc", ask)
    tools = tmp_path / "tools"
    output(
        *(sys.executable, "-m", "pip", "install", "--quiet", "--no-compile", "--no-deps"),
        *("--require-hashes", "--only-binary=:all:", f"--python-version={version}"),
        *(f"--target={tools}", "--requirement", ROOT / "requirements" / "dev.txt"),
    )
    (tmp_path / "checkout").mkdir()
    packages = f"/opt/noderotation/lib/python{version}/site-packages"
    # The mounts end with their namespace, so the image stays as it is.
    mounts = {
        "/dev": "/dev",
        "/proc": "/proc",
        tmp_path: "/tmp",  # noqa: S108 - inside the image
        ROOT: "/tmp/checkout",  # noqa: S108 - as above
        # The tests need the simulator, which the image lacks.
        Path(noderotation.__file__).parent: f"{packages}/noderotation",
    }
    script = [
        shlex.join(["mount", "--rbind", str(source), f"{image.root}{target}"])
        for source, target in mounts.items()
    ]
    pytest = f"cd /tmp/checkout && {PYTHON} -BP -m pytest -q -p no:cacheprovider {' '.join(TESTS)}"
    environment = (
        "env",
        "-i",
        "PATH=/usr/bin:/usr/sbin",
        "PYTHONPATH=/tmp/tools",
        "PYTHONDONTWRITEBYTECODE=1",
    )
    script.append(shlex.join([*environment, "chroot", str(image.root), "sh", "-c", pytest]))
    report = output("unshare", "--mount", "sh", "-ec", "\n".join(script))
    assert " passed" in report.splitlines()[-1]
