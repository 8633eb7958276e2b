"""What is told of a course: Events, log lines with their members, and the reasons that metrics give."""

import io
import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from types import MappingProxyType
from typing import Any, Final

import structlog
from prometheus_client.parser import text_string_to_metric_families

from hooks.telemetry.log import configure
from tests.support.compatibility.clusters import Cluster
from tests.support.compatibility.drains import Drain
from tests.support.compatibility.rotations import Continuation
from tests.support.compatibility.safeguards import Guarded

Json = dict[str, Any]
Outcome = tuple[str, Json]
"""The course that a cluster took, and what the hook reported meanwhile."""


@contextmanager
def listening() -> Iterator[Callable[[], Json]]:
    """Hear the log as it goes to stdout; gives each event with its level and members."""
    before, stream = structlog.get_config(), io.StringIO()
    configure("info", stream)

    def lines() -> Json:
        heard: Json = {}
        for line in map(json.loads, stream.getvalue().splitlines()):
            members = heard.setdefault(f"{line['event']} ({line['level']})", [])
            members += [name for name in line if name not in members]
        return heard

    try:
        yield lines
    finally:
        structlog.configure(**before)


def of_rotation(stored: Cluster, kind: type[Continuation] = Continuation) -> Outcome:
    """Continue a stored cluster until it is at rest."""
    course = kind(stored)
    with listening() as lines:
        course.turn()
        reasons = _reasons(course)
        taken = course.to_rest()
        return taken, {
            "events": reported_events(course.cluster.events),
            "log": lines(),
            "reason": reasons,
        }


def of_drain(stored: Cluster) -> Outcome:
    """The same of a Deployment that is tracked."""
    course = Drain(stored)
    with listening() as lines:
        taken = course.to_rest()
        return taken, {"events": reported_events(course.live.events), "log": lines()}


TOLD: Final[Mapping[str, Callable[[Cluster], Outcome]]] = MappingProxyType(
    {
        "rotations": of_rotation,
        "safeguards": partial(of_rotation, kind=Guarded),
        "deployments": of_drain,
    }
)
"""By the kind of clusters that a release has stored."""


def reported_events(events: Mapping[str, Json]) -> Json:
    """Each reason with the type, and the kind of object that it is about."""
    return {one["reason"]: f"{one['type']}, {one['regarding']['kind']}" for one in events.values()}


def _reasons(course: Continuation) -> str:
    """What the last pass did, or why it did nothing."""
    text = course.hook.metrics.exposition().decode()
    samples = (
        sample
        for family in text_string_to_metric_families(text)
        for sample in family.samples
        if sample.name == "noderotation_reason" and sample.value
    )
    return ", ".join(sample.labels["reason"] for sample in samples)


def telling(clusters: Mapping[str, Cluster], tell: Callable[[Cluster], Outcome]) -> Json:
    """What is told of the clusters, without those of which nothing new is."""
    known: set[str] = set()
    found: Json = {}
    for title, cluster in clusters.items():
        _, told = tell(cluster)
        new = set(_leaves(told, "")) - known
        if new:
            known |= new
            found[title] = told
    return found


def _leaves(told: Any, where: str) -> Iterator[str]:
    if isinstance(told, dict):
        for name, part in told.items():
            yield from _leaves(part, f"{where}/{name}")
    elif isinstance(told, list):
        yield from (f"{where}/{one}" for one in told)
    else:
        yield f"{where}/{told}"
