"""Format everything that the history knows about one node, for ``noderotation history --node``."""

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import Final

from hooks.history.model import RotationRecord
from hooks.rotation.model.name_lists import format_name_list
from noderotation.forecast.history.age_causes import describe_blocker
from noderotation.forecast.history.node_ages import NOT_RECORDED, RUNNING, NodeAge
from noderotation.forecast.history.period import Period
from noderotation.forecast.history.selection import History
from noderotation.forecast.history.unknowns import ATTEMPT_NOT_RECORDED
from noderotation.forecast.wording import local
from noderotation.output.history.history_text import incident_parts
from noderotation.output.layout import Screen
from noderotation.output.one_screen import Part, one_screen

_LABEL_WIDTH: Final = 13


def node_text(history: History, screen: Screen) -> str:
    """Return the facts and the records of each node that has the name that the user asked for."""
    topics = [_node_parts(age, history, screen) for age in history.nodes] or [[]]
    topics[-1] += [*incident_parts(history, screen), Part(0, [screen.notes(history.notes)])]
    return "\n".join(one_screen(topics, screen))


def _node_parts(age: NodeAge, history: History, screen: Screen) -> list[Part]:
    node, period = age.node, history.period
    states = {
        RUNNING: f"is running, and is {age.age_text} old",
        NOT_RECORDED: f"existed at {period.moment(age.seen_at)}, and its deletion is not recorded",
    }
    state = states.get(age.state, f"was deleted at the age of {age.age_text}: {age.state}")
    head = screen.wrap(f"NodeClaim {node.node_claim} of NodePool {age.pool} {state}.")
    head += _labelled(_facts(age, history), screen)
    own = history.archive.records_of(node.node_claim, node.uid)
    records = [record for record in history.records if record in own]
    blocks = [
        _record_lines(record, period, screen, with_workloads=record.workloads != later)
        for record, later in zip(records, [*(r.workloads for r in records[1:]), ()], strict=False)
    ]
    if not blocks:
        why = "" if age.governed else " No RotationPolicy selects the NodePool."
        return [Part(0, [[*head, "", f"The node has no {'matching ' * bool(own)}records.{why}"]])]
    if any(
        each.code == ATTEMPT_NOT_RECORDED and node.node_claim in each.objects
        for each in history.unknowns
    ):
        head.append("An earlier attempt has no record.")
    # The latest record is always shown, and the earliest is the first to be left out.
    parts = (Part(len(blocks) - n, [b], noun="earlier record") for n, b in enumerate(blocks, 1))
    return [Part(0, [head]), *parts]


def _facts(age: NodeAge, history: History) -> Iterator[tuple[str, str]]:
    node, period = age.node, history.period
    yield "Node", node.name
    yield "Machine", _join(node.instance_type, node.zone, node.capacity_type)
    yield "Image", node.image_id
    expiry = f", with expiry at {period.moment(node.expires_at)}" if node.expires_at else ""
    yield "Created", period.moment(node.created_at) + expiry if node.created_at else ""
    predecessors = (
        f"{record.node.node_claim} at {period.moment(record.times.ended_at)}"
        for record in history.archive.records
        if record.outcome.ends_node and record.successor
        if record.successor.node_claim == node.node_claim
    )
    yield "Replaced", _join(*predecessors)
    if age.state == RUNNING and age.blocked_by is not None:
        yield "Blocked", f"{describe_blocker(age.blocked_by.reason)} {age.blocked_by.message}"


def _record_lines(
    record: RotationRecord, period: Period, screen: Screen, *, with_workloads: bool
) -> list[str]:
    window = {True: "inside a window", False: "outside a window", None: ""}[record.in_window]
    remarks = _join(
        record.reason and f"reason {record.reason}",
        record.mode,
        window,
        "last chance" * record.last_chance,
        "canary" * record.canary,
        record.policy and f"policy {record.policy}",
    )
    title = f"Attempt {record.attempt}: {record.outcome}" if record.attempt else record.outcome
    blocker = record.blocked_by
    workloads = format_name_list(
        record.workloads, len(record.workloads), omitted=record.more_workloads
    )
    details = (
        ("Message", record.message),
        ("Blocked", f"{describe_blocker(blocker.reason)} {blocker.message}" if blocker else ""),
        ("Phases", _join(*_phases(record, period))),
        ("Successor", _successor(record)),
        ("Workloads", workloads if with_workloads else ""),
        ("Forced", ", ".join(record.forced_pods)),
    )
    heading = screen.wrap(f"{title} ({remarks})" if remarks else title)
    return ["", *heading, *_labelled(details, screen)]


def _successor(record: RotationRecord) -> str:
    if (new := record.successor) is None:
        return ""
    image = new.image_id and f"image {new.image_id}"
    return _join(new.node_claim, new.name and f"Node {new.name}", image)


def _phases(record: RotationRecord, period: Period) -> Iterator[str]:
    """Yield each phase with its time. The date is shown only when it changes."""
    times = record.times
    phases: tuple[tuple[str, datetime | None], ...] = (
        ("started", times.started_at),
        ("successor ready", times.successor_ready_at),
        ("went back", times.returned_at),
        ("drain started", times.drain_started_at),
        ("last seen", times.last_seen_at),
        ("ended by" if times.last_seen_at else "ended", times.ended_at),
    )
    day = ""
    for name, at in phases:
        if at is not None:
            previous, day = day, local(at, period.zone, "%Y-%m-%d")
            yield f"{name} {'' if day == previous else f'{day} '}{local(at, period.zone, '%H:%M:%S')}"


def _labelled(details: Iterable[tuple[str, str]], screen: Screen) -> list[str]:
    return [
        line
        for label, text in details
        for line in screen.wrap(text, f"  {label}".ljust(_LABEL_WIDTH))
    ]


def _join(*parts: str) -> str:
    return ", ".join(filter(None, parts))
