"""From the objects of a dump or of a cluster to a :class:`Fleet`, with a note for all that is lacking."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import datetime
from functools import partial
from typing import Any, Final

from forecast.model.fleet import Fleet
from hooks import names
from hooks.cli.documents import Document, Json
from hooks.cli.inputs import Inputs, inputs_of, parsed
from hooks.protocol.core import parse_any_pod, parse_budget, parse_daemon_set, parse_node
from hooks.protocol.storage import parse_volume, parse_volume_name
from hooks.rotation.model.durations import parse_stamp
from hooks.rotation.model.objects import Claim, Node, Pod, Volume

_PARSERS: Final[Mapping[tuple[str, str], Callable[[Any], object] | None]] = {
    ("v1", "Node"): parse_node,
    ("v1", "Pod"): parse_any_pod,
    ("policy/v1", "PodDisruptionBudget"): parse_budget,
    ("apps/v1", "DaemonSet"): parse_daemon_set,
    ("v1", "PersistentVolumeClaim"): parse_volume_name,
    ("v1", "PersistentVolume"): None,
    ("metacontroller.k8s.io/v1alpha1", "DecoratorController"): None,
}
"""The kinds beside those of ``check``; one without a parser is kept as a document."""
_STAMPS: Final = (
    names.LAST_ROTATION_AT,
    names.LAST_FAILURE_AT,
    names.STARTED_AT,
    names.DRAINING_AT,
)


@dataclass(frozen=True, slots=True)
class Snapshot:
    """A cluster as it was read; ``newest`` is the latest time that any of its objects tells of."""

    fleet: Fleet
    inputs: Inputs
    newest: datetime | None


def snapshot(objects: Iterable[Document]) -> Snapshot:
    """Read them; raises :class:`hooks.cli.documents.UnreadableError`.

    A policy of a later file takes the place of an earlier one's, so that a change can be tried.
    """
    read: defaultdict[str, dict[tuple[str, str], Any]] = defaultdict(dict)
    policies: dict[str, Document] = {}
    others, notes, stamps = [], [], set[str]()
    for document in objects:
        value = document.value
        meta, kind = _part(value, "metadata"), str(value.get("kind"))
        name, typed = str(meta.get("name")), (str(value.get("apiVersion")), kind)
        stamps.update(_times(value))
        if typed in _PARSERS:
            parse, key = _PARSERS[typed], (str(meta.get("namespace") or ""), name)
            read[kind][key] = document if parse is None else parsed(parse, document)
        elif kind == names.POLICY_KIND and typed[0].startswith(names.POLICY_GROUP):
            if name in policies:
                notes.append(f"policy {name} is given twice: the last counts, of {document.source}")
            policies[name] = document
        else:
            others.append(document)
    inputs = inputs_of((*policies.values(), *others))
    notes += _lacking(inputs, read)
    newest = max((at for at in map(parse_stamp, stamps) if isinstance(at, datetime)), default=None)
    return Snapshot(_fleet(inputs, read), replace(inputs, notes=(*notes, *inputs.notes)), newest)


def _fleet(inputs: Inputs, read: Mapping[str, dict[tuple[str, str], Any]]) -> Fleet:
    pods: list[Pod] = [read["Pod"][key] for key in sorted(read["Pod"])]
    on_node = defaultdict(list)
    for pod in pods:
        on_node[pod.node_name].append(pod)
    claims, nodes = inputs.claims, list(read["Node"].values())
    if _are_bare(claims):
        claims = tuple(replace(c, ready=True, node_name=c.node_name or c.name) for c in claims)
    if not nodes:
        opting = {pool.name: names.TRUE for pool in inputs.pools if pool.nodes_opt_out}
        nodes = [Node(c.node_name, ready=True, do_not_disrupt=opting.get(c.pool)) for c in claims]
    served = any(pod.controller_name.startswith(f"{names.EVICTION_SERVER}-") for pod in pods)
    return Fleet(
        policies=inputs.policies,
        node_pools={pool.name: pool for pool in inputs.pools},
        claims={claim.name: claim for claim in claims},
        nodes={node.name: node for node in nodes},
        pods={node: tuple(there) for node, there in on_node.items()},
        placeholders={pod.name: pod for pod in pods if pod.surge_for is not None},
        disruption_budgets=tuple(read["PodDisruptionBudget"].values()),
        daemons=tuple(read["DaemonSet"].values()),
        volumes=dict(_volumes(pods, read)),
        graceful_drain=served or ("", names.DRAIN_CONTROLLER) in read["DecoratorController"],
        suspended=inputs.suspended,
    )


def _volumes(
    pods: Iterable[Pod], read: Mapping[str, dict[tuple[str, str], Any]]
) -> Iterator[tuple[tuple[str, Volume], Volume]]:
    for pod in pods:
        for volume in pod.volumes:
            name = read["PersistentVolumeClaim"].get((pod.namespace, volume.claim), "")
            document = read["PersistentVolume"].get(("", name))
            if document is not None:
                yield (pod.namespace, volume), parsed(partial(parse_volume, volume), document)


def _are_bare(claims: tuple[Claim, ...]) -> bool:
    """Whether they were written by hand: Karpenter gives each its conditions at once."""
    return not any(claim.conditions for claim in claims)


def _lacking(inputs: Inputs, read: Mapping[str, dict[tuple[str, str], Any]]) -> Iterator[str]:
    if not inputs.claims:
        yield "no NodeClaims were read, so there is nothing to plan"
        return
    if _are_bare(inputs.claims):
        yield "the NodeClaims have no conditions: all are taken to be Ready"
    if not read["Node"]:
        yield "no Nodes were read: which are opted out or not Ready is unknown"
    if not read["Pod"]:
        yield "no Pods were read: sizes and blockers are unknown"
    elif not read["PodDisruptionBudget"]:
        yield "there are no PodDisruptionBudgets in what was read, so none blocks a drain"


def _times(value: Json) -> Iterator[str]:
    """The times in an object that lay in the past when it was read."""
    meta, conditions = _part(value, "metadata"), _part(value, "status").get("conditions")
    found = [meta.get("creationTimestamp"), *map(_part(meta, "annotations").get, _STAMPS)]
    for each in conditions if isinstance(conditions, list) else ():
        if isinstance(each, dict):
            found += [each.get("lastTransitionTime"), each.get("lastHeartbeatTime")]
    return (text for text in found if isinstance(text, str))


def _part(value: Json, key: str) -> Json:
    part = value.get(key)
    return part if isinstance(part, dict) else {}
