"""RotationPolicies: how the text of one becomes a :class:`Policy`, or what is wrong with it.

Owns that reading, the same for requests, files and live objects. A policy that can't be read is a
value, never an error: it still wins by its selector where that can be read, and other policies go
on. Leaves the shape to :mod:`hooks.protocol.policy_shapes`, the wording to
:mod:`hooks.protocol.problems`, and what a readable policy means to :mod:`hooks.rotation.policy`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import timedelta
from types import MappingProxyType
from typing import Annotated, Any, Final, NotRequired

from pydantic import Field, ValidationError
from typing_extensions import TypedDict

from hooks.lru import LRUCache
from hooks.protocol.fields import fields_of, unknown
from hooks.protocol.metadata import Name, instant
from hooks.protocol.policy_formats import AUTO
from hooks.protocol.policy_shapes import (
    ExclusionPart,
    MaintenanceWindow,
    NodePoolSelector,
    PolicySpec,
)
from hooks.protocol.problems import Location, labelled, problem, problems
from hooks.rotation.model.codes import Finding, ObjectCode
from hooks.rotation.model.durations import parse_duration
from hooks.rotation.model.objects import (
    BrokenPolicy,
    Exclusion,
    Policy,
    Requirement,
    Selector,
    Window,
)
from hooks.rotation.policy.feasibility import blockers_of_policy
from hooks.rotation.policy.windows import DAYS

_MIDNIGHT: Final = 24 * 60
_TOP_LEVEL: Final = frozenset({"apiVersion", "kind", "metadata", "spec", "status"})
_FIELDS: Final = MappingProxyType({"": _TOP_LEVEL, **fields_of(PolicySpec, "spec")})
_INVALID: Final = ObjectCode.POLICY_INVALID
_READ: Final = LRUCache[str, Policy | BrokenPolicy](512)
_LONGEST_KEPT: Final = 8192
_SELECTOR: Final = "nodePoolSelector"
_HARMLESS: Final = MappingProxyType(
    {
        _SELECTOR: {},
        "maintenanceWindows": [
            {"timezone": "UTC", "days": ["Mon"], "start": "00:00", "end": "24:00"}
        ],
    }
)
"""What stands for a required part that can't be read, while the rest is looked at."""


class PolicyMeta(TypedDict):
    """Metadata of a RotationPolicy in a request."""

    name: Name
    uid: NotRequired[str | None]
    generation: NotRequired[Annotated[int, Field(strict=True)] | None]


class PolicyShape(TypedDict):
    """A RotationPolicy in a request: its spec is read apart, for a bad one fails no request."""

    metadata: PolicyMeta
    spec: NotRequired[Any]


def parse_policy(value: Mapping[str, Any]) -> Policy | BrokenPolicy:
    """Read a RotationPolicy from a request, a file or the API server; all problems are collected.

    What the API server would refuse although it can be read is found when the value is looked at:
    see :func:`hooks.rotation.policy.findings.fatal_findings`.
    """
    meta = value.get("metadata")
    known: Mapping[str, Any] = meta if isinstance(meta, dict) else {}
    name, uid, generation = (known.get(key) for key in ("name", "uid", "generation"))
    found = list(_around(value, name))
    spec, wrong = _read(value.get("spec"))
    policy = _policy(
        name if isinstance(name, str) else "",
        uid if isinstance(uid, str) else "",
        generation if isinstance(generation, int) else 0,
        spec,
    )
    found += [finding for _, finding in wrong]
    if not found:
        return policy
    return BrokenPolicy(
        name=policy.name,
        problems=(*found, *blockers_of_policy(policy)),
        selector=None
        if any(place[:1] in {(), (_SELECTOR,)} for place, _ in wrong)
        else policy.selector,
        uid=policy.uid,
        generation=policy.generation,
    )


def policy_from(shape: PolicyShape) -> Policy | BrokenPolicy:
    """Read a policy of a request. Each request has all policies, so each is read once, by its text."""
    text = repr(shape)
    policy = _READ.get(text)
    if policy is None:
        policy = parse_policy(shape)
        if len(text) <= _LONGEST_KEPT:
            _READ.put(text, policy)
    return policy


def _around(value: Mapping[str, Any], name: object) -> Iterator[Finding]:
    """What is wrong outside of the spec."""
    for key in value:
        if key not in _TOP_LEVEL:
            yield problem(_INVALID, (str(key),), unknown(str(key), "", _FIELDS))
    if not isinstance(name, str) or not name:
        yield problem(_INVALID, ("metadata", "name"), "must be given")
    yield from (found for _, found in labelled(_INVALID, value.get("metadata"), "metadata"))


def _read(spec: object) -> tuple[PolicySpec, list[tuple[Location, Finding]]]:
    """The spec and what of it can't be read; that part says nothing, or what does no harm."""
    if spec is None:
        nothing = problem(_INVALID, ("spec",), "must be given")
        return PolicySpec.model_validate(dict(_HARMLESS)), [((), nothing)]
    try:
        return PolicySpec.model_validate(spec), []
    except ValidationError as error:
        wrong = problems(error, _INVALID, _FIELDS, "spec")
    broken = {place[0] for place, _ in wrong if place}
    readable = spec.items() if isinstance(spec, dict) else ()
    rest = {key: part for key, part in readable if key not in broken}
    return PolicySpec.model_validate({**_HARMLESS, **rest}), wrong


def _policy(name: str, uid: str, generation: int, read: PolicySpec) -> Policy:
    surge, recreate = read.surge, read.strategy == "Recreate"
    return Policy(
        name=name,
        selector=_selector(read.node_pool_selector),
        windows=tuple(_window(window) for window in read.maintenance_windows),
        uid=uid,
        generation=generation,
        age_threshold=None if read.age_threshold == AUTO else parse_duration(read.age_threshold),
        chances=read.min_rotation_chances,
        exclusions=tuple(_exclusion(part) for part in read.exclusions or ()),
        suspend=read.suspend,
        dry_run=read.dry_run,
        ready_timeout=parse_duration(surge.ready_timeout),
        cooldown_after=parse_duration(surge.cooldown_after),
        failure_pause=_optional(surge.failure_pause),
        drain_estimate=_optional(surge.drain_estimate),
        provisioning_estimate=_optional(surge.provisioning_estimate),
        retry_backoff=parse_duration(surge.retry_backoff),
        required=tuple(surge.match_node_requirements.required),
        preferred=tuple(surge.match_node_requirements.preferred),
        fallback=surge.forceful_fallback.enabled,
        cordon_at_once=surge.cordon != "WhenReady",
        parallelism=1 if recreate else surge.parallelism or 1,
        recreate=recreate,
        rotate_drifted=bool(read.rotate_drifted),
    )


def _selector(part: NodePoolSelector) -> Selector:
    return Selector(
        match_labels=tuple(sorted((part.match_labels or {}).items())),
        match_expressions=tuple(
            Requirement(entry.key, entry.operator, tuple(entry.values or ()))
            for entry in part.match_expressions or ()
        ),
    )


def _window(part: MaintenanceWindow) -> Window:
    return Window(
        timezone=part.timezone,
        days=frozenset(DAYS.index(day) for day in part.days),
        start=_minutes(part.start),
        end=_minutes(part.end) or _MIDNIGHT,
    )


def _minutes(clock: str) -> int:
    hours, minutes = clock.split(":")
    return int(hours) * 60 + int(minutes)


def _exclusion(part: ExclusionPart) -> Exclusion:
    return Exclusion(instant(part.start, "start"), instant(part.end, "end"), part.reason or "")


def _optional(text: str | None) -> timedelta | None:
    return None if text is None else parse_duration(text)
