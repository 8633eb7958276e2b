"""Turns an Event into the text of a notification."""

from datetime import timedelta
from typing import Final, NamedTuple

from hooks.rotation.model.present import NO_STEP
from hooks.rotation.model.writes import EmitEvent

MAX_AGE: Final = timedelta(minutes=30)
"""How long something is news. An Event expires after an hour, and may then be created again."""
_MAX_BODY_LENGTH: Final = 1800
"""Some chat services refuse more than 2,000 characters."""
_MAX_STATE_LENGTH: Final = 800
_MENTION_SIGNS: Final = str.maketrans({"@": "\uff20", "<": "\u2039", ">": "\u203a"})
"""Look-alikes of the signs with which chat services mention a person or a channel, or hide a link."""


class Message(NamedTuple):
    """A notification. ``reason`` is the reason of its Event."""

    reason: str
    title: str
    body: str
    is_warning: bool


def message_for(event: EmitEvent, cluster: str) -> Message | None:
    """Return the notification about the Event, or None if the Event has none."""
    notice = event.notice
    if notice is None or event.at - (notice.since or event.at) > MAX_AGE:
        return None
    # A plain webhook may show only the body, so the body names the cluster too.
    lead = f"Cluster {cluster}: {notice.title}."
    state = ""
    advice = notice.advice
    present = notice.present
    if present is not None:
        state = " ".join((*present.describe_workloads(), *present.stops))[:_MAX_STATE_LENGTH]
        if present.step != NO_STEP and not notice.keeps_advice:
            advice = present.step.message
    lines = [*filter(None, (lead, state)), f"What to do: {advice}"]
    room = _MAX_BODY_LENGTH - sum(map(len, lines))
    lines.append((notice.details or event.note)[: max(room, 0)])
    title = _as_text(f"[{cluster}] {notice.title}")
    return Message(event.reason, title, "\n".join(map(_as_text, lines)), event.warning)


def _as_text(text: str) -> str:
    """Return the text as one line that mentions nobody. Names, labels and errors come from any user."""
    printable = "".join(each if each.isprintable() else " " for each in text)
    return printable.translate(_MENTION_SIGNS)
