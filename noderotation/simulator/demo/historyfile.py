"""Writes the demo's history atomically: an existing file stays until the new one is complete."""

import os
import tempfile
from collections.abc import Iterable
from pathlib import Path
from typing import Self

from noderotation.simulator.verdict.case import OperatorMark
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.record import write_record


class HistoryFile:
    """The file for one history. If :meth:`keep` does not finish, no temporary file remains."""

    def __init__(self, path: Path) -> None:
        """Create the temporary file. Raise OSError if the path cannot be written."""
        path = path.resolve()
        if path.exists() and not path.is_file():
            raise OSError(f"{path} is not a regular file.")
        handle, name = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
        os.close(handle)
        self._path = path
        self._beside = Path(name)

    def __enter__(self) -> Self:
        """Return this object."""
        return self

    def __exit__(self, *_: object) -> None:
        """Remove the temporary file if it still exists."""
        self._beside.unlink(missing_ok=True)

    def keep(self, changes: Iterable[Change], marks: Iterable[OperatorMark]) -> None:
        """Write the history, and rename the temporary file to the final path."""
        write_record(changes, marks, self._beside)
        # Only the owner can read a temporary file, so give the history the usual permissions.
        mask = os.umask(0)
        os.umask(mask)
        self._beside.chmod(0o666 & ~mask)
        self._beside.replace(self._path)
