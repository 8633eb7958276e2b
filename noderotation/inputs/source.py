"""Define where a command reads its objects, and which time counts as now."""

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from itertools import count
from typing import Final, override

import click

from hooks.cluster.admin import AdminClient
from noderotation.console import CannotTell, InputError, print_caveat
from noderotation.inputs.access import Access
from noderotation.inputs.documents import (
    CLUSTER,
    STDIN,
    Document,
    files_of,
    read_documents,
    source_of,
    subfolders,
)
from noderotation.inputs.helm_values import with_helm_policies
from noderotation.inputs.times import VALID_YEARS, parse_at_flag

_STALE_AFTER: Final = timedelta(hours=1)
_MIN_POLL_PAUSE: Final = 2.0
_POLL_PAUSE_FACTOR: Final = 4
"""The pause between two polls of the input, as a multiple of how long the last poll took.

A large cluster is therefore read less often.
"""


@dataclass(frozen=True)
class Source(Access):
    """The command-line flags that select a command's input: files or else a cluster, and the time."""

    files: tuple[str, ...] = ()
    recursive: bool = False
    at: str | None = None
    as_if_active: bool = False
    graceful_drain: bool = False
    protect_last_replica: bool = False
    new_image: bool = False

    def start(self) -> datetime:
        """Return the time given with ``--at``, or else the current time, in whole seconds."""
        return parse_at_flag(self.at).replace(microsecond=0)

    def named_time(self) -> datetime | None:
        """Return the time given with ``--at``, or None."""
        return None if self.at is None else self.start()

    def reading_time(self) -> datetime:
        """Return the time of which the cluster is taken to show the state. ``--at`` can name a later one."""
        return min(self.start(), parse_at_flag(None))

    def time_of_dump(self, newest: datetime | None, now: datetime) -> datetime | None:
        """Return the newest timestamp in the input if that counts as the present instead of ``now``."""
        if newest is None or not self.files or self.at is not None:
            return None
        return newest if abs(now - newest) > _STALE_AFTER and newest.year in VALID_YEARS else None

    def documents(
        self, note: Callable[[str], None], *, allow_empty: bool = False
    ) -> Iterator[Document]:
        """Yield the objects in the files, and call ``note`` with a sentence about any skipped text.

        Unless ``allow_empty`` is set, raise CannotTell if the user has named an empty file.
        """
        objects = (
            document
            for path, listed in files_of(self.files, recursive=self.recursive)
            for document in _read_file(path, note, listed=listed, allow_empty=allow_empty)
        )
        return with_helm_policies(objects, note)

    def subfolder_notes(self) -> list[str]:
        """Return a note for each subfolder that is not read."""
        folders = [] if self.recursive else subfolders(self.files)
        return [f"The subfolder {folder} was not read. Add -R to read it." for folder in folders]

    @override
    @contextmanager
    def connect(self) -> Iterator[AdminClient]:
        """Yield a client for the cluster. Unlike in a file, an invalid object means exit status 1 here."""
        if self.recursive and not self.files:
            raise click.UsageError("-R reads subfolders, so it needs a folder as an argument.")
        with super().connect() as cluster:
            try:
                yield cluster
            except InputError as error:
                if self.files and not error.message.startswith(CLUSTER):
                    raise
                raise click.ClickException(error.message) from error

    def poll(self) -> Iterator[int]:
        """Pace an endless loop that rereads the input, by sleeping 2 to 60 seconds between iterations.

        Yield the number of each iteration, starting at 0. Raise UsageError if the input is stdin, which can
        be read only once.
        """
        if STDIN in self.files:
            raise click.UsageError(
                "This command reads its input repeatedly, so it cannot use standard input. Specify a file"
                " instead."
            )
        for iteration in count():
            started = time.monotonic()
            yield iteration
            # The longer the iteration took, the longer the pause.
            time.sleep(
                min(max(_MIN_POLL_PAUSE, _POLL_PAUSE_FACTOR * (time.monotonic() - started)), 60)
            )


def _read_file(
    path: str, note: Callable[[str], None], *, listed: bool, allow_empty: bool
) -> Iterator[Document]:
    def on_empty(name: str) -> None:
        problem = f"Cannot tell what {name} should contain, because it is empty."
        if not listed and not allow_empty:
            raise CannotTell(f"{problem} Check the command that wrote it, or leave it out.")
        print_caveat(problem)

    documents = read_documents(path, listed=listed, on_empty=on_empty)
    if (first := next(documents, None)) is None:
        note(f"No Kubernetes object was found in {source_of(path)}.")
    else:
        yield first
        yield from documents
