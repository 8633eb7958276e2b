"""The kinds of object that each rotation Event can be about, according to docs/reference/reasons.md."""

from hooks import names
from hooks.rotation.model.codes import Code
from tests.support.repository.pages import section
from tests.support.repository.reasons_page import REASONS, events, rows, subsection

EVENT_KINDS = {
    code: [names.NODECLAIM_KIND if code == Code.SHORT_LEAD else names.NODEPOOL_KIND]
    for code, *_ in rows(subsection("Warnings about the schedule"))
} | {event: kinds.split(", ") for event, kinds, _ in events(section(REASONS, "Events"))}
