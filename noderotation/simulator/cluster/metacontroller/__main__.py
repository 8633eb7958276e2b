"""A process that stands in for Metacontroller. Run this package with ``python -m``, and pass ``--server``.

Owns arguments, signals and log lines (stdout, one line each). Exit status 0 after SIGTERM or SIGINT,
1 when one of its threads failed.
"""

import argparse
import logging
import signal
import sys
from collections.abc import Sequence
from pathlib import Path
from types import FrameType

from noderotation.simulator.cluster.metacontroller.clientgo.httpclient import HttpApiClient
from noderotation.simulator.cluster.metacontroller.manager import ControllerManager


def main(arguments: Sequence[str] | None = None) -> int:
    """Run until a signal; return the exit status."""
    options = _parser().parse_args(arguments)
    logging.basicConfig(
        stream=sys.stdout,
        level=logging.INFO,
        format="%(asctime)s.%(msecs)03d %(levelname)s %(message)s",
        datefmt="%Y-%m-%dT%H:%M:%S",
    )
    token = options.token_file.read_text(encoding="utf-8").strip() if options.token_file else ""
    api = HttpApiClient(options.server, token=token, ca_file=options.ca_file)
    manager = ControllerManager(api, options.controller)

    def end(_signal: int, _frame: FrameType | None) -> None:
        manager.ended.set()

    signal.signal(signal.SIGTERM, end)
    signal.signal(signal.SIGINT, end)
    manager.start()
    manager.ended.wait()
    manager.stop()
    return 1 if manager.crashed.is_set() else 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m noderotation.simulator.cluster.metacontroller", description=__doc__
    )
    parser.add_argument("--server", required=True, help="address of the API server")
    parser.add_argument("--token-file", type=Path, help="file with a bearer token")
    parser.add_argument("--ca-file", default="", help="certificates that the server is checked by")
    parser.add_argument(
        "--controller",
        action="append",
        default=[],
        metavar="NAME",
        help="run only this controller (may be repeated; default: all)",
    )
    return parser


if __name__ == "__main__":
    sys.exit(main())
