"""Runs ``noderotation serve`` on the clock of the embedded cluster, which writes its time into a file."""

import os
from datetime import datetime
from functools import partial
from pathlib import Path
from unittest.mock import patch

from hooks.wiring import build_hook_app
from noderotation.commands.main import main


def _clock() -> datetime:
    return datetime.fromisoformat(Path(os.environ["CLOCK_FILE"]).read_text(encoding="ascii"))


if __name__ == "__main__":
    with patch("noderotation.commands.serve.build_hook_app", partial(build_hook_app, clock=_clock)):
        main()
