"""What a hook may answer, decoded as strictly as Metacontroller does.

Owns the shapes of the sync and customize answers of hook API v2. In strict mode (the default of v2, and
the only one here) an unknown field or a field given twice is an error, and nothing of the answer is applied.
"""

import json
from collections import Counter
from dataclasses import dataclass
from typing import Any, Final

from noderotation.simulator.cluster.errors import HookCallError
from noderotation.simulator.cluster.objects import Obj
from noderotation.simulator.cluster.selectors import Selector, selector_from

_SYNC_FIELDS: Final = frozenset(
    {"labels", "annotations", "status", "attachments", "resyncAfterSeconds", "finalized"}
)
_COMPOSITE_FIELDS: Final = frozenset({"status", "children", "resyncAfterSeconds", "finalized"})
_RULE_FIELDS: Final = frozenset(
    {"apiVersion", "resource", "labelSelector", "namespace", "names", "namespaceSelector"}
)
_SELECTOR_FIELDS: Final = frozenset({"matchLabels", "matchExpressions"})
_EXPRESSION_FIELDS: Final = frozenset({"key", "operator", "values"})
_EXPECTED: Final[dict[type, str]] = {
    dict: "an object",
    list: "a list",
    str: "a string",
    float: "a number",
    bool: "true or false",
}


@dataclass(frozen=True, slots=True)
class SyncAnswer:
    """A sync answer. A null value in labels or annotations deletes the key; status None keeps it.

    ``attachments`` absent, null and [] are all the empty tuple. ``resync_after`` is in seconds.
    """

    labels: dict[str, str | None]
    annotations: dict[str, str | None]
    status: Obj | None
    attachments: tuple[Obj, ...]
    resync_after: float


@dataclass(frozen=True, slots=True)
class RelatedRule:
    """One kind of related objects, chosen by labels, or by namespace and names.

    ``labels`` is None when the rule has no labelSelector, which selects everything.
    """

    api_version: str
    resource: str
    labels: Selector | None
    namespace: str
    names: tuple[str, ...]


def decode_sync(body: bytes) -> SyncAnswer:
    """Return the sync answer in a body, or raise HookCallError."""
    answer = _document("sync", body, _SYNC_FIELDS)
    attachments = _listed(answer, "attachments")
    for attachment in attachments:
        if not isinstance(attachment, dict) or not _field(attachment, "kind", str):
            raise HookCallError(f"can't unmarshal: Object 'Kind' is missing in {attachment!r:.200}")
    _field(answer, "finalized", bool)
    return SyncAnswer(
        labels=_changes(answer, "labels"),
        annotations=_changes(answer, "annotations"),
        status=_field(answer, "status", dict),
        attachments=tuple(attachments),
        resync_after=_field(answer, "resyncAfterSeconds", float) or 0.0,
    )


def decode_composite(body: bytes) -> SyncAnswer:
    """Return a CompositeController's sync answer, or raise HookCallError; no status is an empty one.

    ``children`` absent, null and [] are all none; others are not built. Source: Metacontroller's
    ``pkg/controller/composite`` (api/v2/hooks.go, and updateParentStatus in controller.go).
    """
    answer = _document("sync", body, _COMPOSITE_FIELDS)
    if _listed(answer, "children"):
        raise HookCallError("children of a CompositeController are not built")
    _field(answer, "finalized", bool)
    return SyncAnswer(
        labels={},
        annotations={},
        status=_field(answer, "status", dict) or {},
        attachments=(),
        resync_after=_field(answer, "resyncAfterSeconds", float) or 0.0,
    )


def decode_customize(body: bytes) -> tuple[RelatedRule, ...]:
    """Return the related rules in a body, or raise HookCallError."""
    answer = _document("customize", body, frozenset({"relatedResources"}))
    rules = []
    for rule in _listed(answer, "relatedResources"):
        if not isinstance(rule, dict):
            raise HookCallError(f"can't unmarshal: a related rule is no object: {rule!r:.200}")
        _check("customize", rule, _RULE_FIELDS)
        if rule.get("namespaceSelector") is not None:
            raise HookCallError("namespaceSelector in a related rule is not built")
        rules.append(_rule(rule))
    return tuple(rules)


def _rule(rule: Obj) -> RelatedRule:
    spec = _field(rule, "labelSelector", dict)
    names = _listed(rule, "names")
    if not all(isinstance(name, str) for name in names):
        raise HookCallError("can't unmarshal: names of a related rule must be strings")
    if spec is not None:
        _check("customize", spec, _SELECTOR_FIELDS)
        _changes(spec, "matchLabels")
        for expression in _listed(spec, "matchExpressions"):
            if not isinstance(expression, dict):
                raise HookCallError("can't unmarshal: a match expression is no object")
            _check("customize", expression, _EXPRESSION_FIELDS)
    try:
        labels = None if spec is None else selector_from(spec)
    except (ValueError, TypeError) as error:
        raise HookCallError(f"labelSelector of a related rule: {error}") from error
    return RelatedRule(
        api_version=_field(rule, "apiVersion", str) or "",
        resource=_field(rule, "resource", str) or "",
        labels=labels,
        namespace=_field(rule, "namespace", str) or "",
        names=tuple(names),
    )


class _Pairs(dict[str, Any]):
    """An object that remembers which of its fields came twice."""

    twice: tuple[str, ...] = ()


def _pairs(fields: list[tuple[str, Any]]) -> _Pairs:
    result = _Pairs(fields)
    if len(result) < len(fields):
        counts = Counter(name for name, _ in fields)
        result.twice = tuple(name for name, count in counts.items() if count > 1)
    return result


def _refuse_constant(name: str) -> None:
    raise ValueError(f"invalid character in literal {name}")


def _document(hook: str, body: bytes, fields: frozenset[str]) -> Obj:
    """Return the object in a body; JSON null counts as an empty one. ``hook`` is named in messages."""
    failed = f"can't unmarshal webhookResponse (version: v2, type: {hook})"
    try:
        answer = json.loads(
            body.decode("utf-8", "replace"),
            object_pairs_hook=_pairs,
            parse_constant=_refuse_constant,
        )
    except (ValueError, RecursionError) as error:
        raise HookCallError(f"{failed}: {error}") from error
    if answer is None:
        return {}
    if not isinstance(answer, dict):
        raise HookCallError(f"{failed}: no object")
    _check(hook, answer, fields)
    for value in answer.values():
        _check(hook, value, None)
    return answer


def _check(hook: str, value: object, fields: frozenset[str] | None) -> None:
    """Refuse unknown and repeated fields; ``fields`` None allows any."""
    if not isinstance(value, _Pairs):
        return
    unknown = () if fields is None else sorted(value.keys() - fields)
    problems = [
        *(f'unknown field "{name}"' for name in unknown),
        *(f'duplicate field "{name}"' for name in value.twice),
    ]
    if problems:
        raise HookCallError(
            f"strict validation failed for v2 webhookResponse (type: {hook}, mode: strict): "
            + ", ".join(problems)
        )


def _wrong(name: str, expected: str) -> HookCallError:
    return HookCallError(f"can't unmarshal: field {name} must be {expected}")


def _field[T](answer: Obj, name: str, kind: type[T]) -> T | None:
    """Return a field of this type, or None if it is absent or null."""
    value = answer.get(name)
    if kind is float and type(value) is int:
        value = float(value)
    if value is None or isinstance(value, kind):
        return value
    raise _wrong(name, _EXPECTED[kind])


def _listed(answer: Obj, name: str) -> list[Any]:
    return _field(answer, name, list) or []


def _changes(answer: Obj, name: str) -> dict[str, str | None]:
    value = _field(answer, name, dict) or {}
    if not all(item is None or isinstance(item, str) for item in value.values()):
        raise _wrong(name, "an object of strings")
    return value
