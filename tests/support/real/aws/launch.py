"""Runs pytest in a network namespace that has only the loopback interface, for ``make e2e-aws``.

The script first builds and downloads everything that needs the network. Its arguments are passed to pytest.
"""

import os
import shutil
import sys
from pathlib import Path

# The checkout comes last, so that `hooks` is still the installed wheel.
sys.path.append(str(Path(__file__).absolute().parents[4]))

from tests.support.real.e2e.programs import (
    AWS_PROGRAMS,
    ProgramError,
    aws_provider_source,
    kwok_source,
    programs,
)


def main() -> None:
    unshare = shutil.which("unshare")
    if unshare is None or shutil.which("ip") is None:
        sys.exit("make e2e-aws needs Linux, and unshare (util-linux) and ip (iproute2) on PATH.")
    try:
        programs(needed=AWS_PROGRAMS)
        # The control plane reads CRDs and stages from Go's module cache.
        aws_provider_source()
        kwok_source()
    except ProgramError as error:
        sys.exit(str(error))
    command = [unshare, "--net"]
    if os.geteuid() != 0:
        command.append("--map-root-user")
    command += ["sh", "-ec", 'ip link set lo up; exec "$@"', "sh"]
    command += [sys.executable, "-P", "-m", "pytest", *sys.argv[1:]]
    sys.stdout.flush()
    os.execve(unshare, command, {**os.environ, "KUBECONFIG": os.devnull})  # noqa: S606 - fixed program


if __name__ == "__main__":
    main()
