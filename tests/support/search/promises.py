"""What the judges of the search share: how a promise is stated, and a few facts about the world."""

from datetime import timedelta
from typing import Any, Final

from tests.support.search.things import Thing

LIFE: Final = timedelta(hours=336)
LANES: Final = ("", "lane-2.", "lane-3.")


class Broken(Exception):
    """A promise is broken."""


def expect(*, holds: bool, promise: str) -> None:
    """Raise :class:`Broken` with the text ``promise`` unless ``holds`` is true."""
    if not holds:
        raise Broken(promise)


def ready(host: Thing) -> bool:
    """Return whether a Node is Ready."""
    conditions: list[Any] = host.obj["status"]["conditions"]
    return any(c["type"] == "Ready" and c["status"] == "True" for c in conditions)
