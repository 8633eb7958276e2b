"""Parse Kubernetes objects from files or from a cluster into a :class:`Fleet`, the input of a forecast.

If a kind of object is missing from the input, a note tells the user what the forecast cannot know.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final

from hooks import names
from hooks.protocol import heartbeat
from hooks.protocol.controllers import parse_autoscaler, parse_controller
from hooks.protocol.core import parse_daemon_set, parse_node, parse_pdb, parse_pod_leniently
from hooks.protocol.ownership import dict_at
from hooks.protocol.storage import parse_volume, parse_volume_name
from hooks.rotation.model.durations import NEVER, add_clamped, parse_timestamp
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim, Node
from hooks.rotation.model.pods import Budget, Controller, Pod, Volume
from hooks.rotation.upkeep.registration import registers_again_since
from noderotation.console import InputError
from noderotation.forecast.inputs import Inputs, Note
from noderotation.forecast.model.engine.fleet import Fleet
from noderotation.forecast.model.engine.fleet_index import ControllerKey, PodIndex
from noderotation.forecast.release import Release, release_of
from noderotation.forecast.snapshot import Snapshot
from noderotation.inputs.check_inputs import inputs_of
from noderotation.inputs.documents import Document, Json, parse_document, time_at
from noderotation.inputs.drain_objects import DrainObjects
from noderotation.inputs.heartbeat import heartbeat_of
from noderotation.inputs.merging import AUTOSCALER
from noderotation.inputs.reactions import first_pdb_status

type _ByKind = Mapping[str, dict[tuple[str, str], Any]]

_CONTROLLER_TYPES: Final = (
    ("apps/v1", "Deployment"),
    ("apps/v1", "ReplicaSet"),
    ("apps/v1", "StatefulSet"),
    ("batch/v1", "Job"),
)
_PARSERS: Final[Mapping[tuple[str, str], Callable[[Any], object] | None]] = {
    ("v1", "Node"): parse_node,
    ("v1", "Pod"): parse_pod_leniently,
    ("policy/v1", "PodDisruptionBudget"): parse_pdb,
    ("autoscaling/v1", AUTOSCALER): parse_autoscaler,
    ("autoscaling/v2", AUTOSCALER): parse_autoscaler,
    ("apps/v1", "DaemonSet"): parse_daemon_set,
    ("v1", "PersistentVolumeClaim"): parse_volume_name,
    ("v1", "PersistentVolume"): None,
    ("metacontroller.k8s.io/v1alpha1", "DecoratorController"): None,
    ("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration"): None,
}
"""The parser for each (apiVersion, kind) that a forecast reads in addition to what ``check`` reads.

Objects whose parser is None are kept as unparsed documents.
"""
_MAX_RUN_SECONDS: Final = 2**31
_TIMESTAMP_ANNOTATIONS: Final = (
    names.LAST_ROTATION_AT,
    names.LAST_FAILURE_AT,
    names.STARTED_AT,
    names.DRAINING_AT,
)


def parse_snapshot(objects: Iterable[Document]) -> Snapshot:
    """Parse Kubernetes objects into a :class:`Snapshot`.

    Raise :class:`noderotation.console.InputError` if an object cannot be parsed.
    """
    builder = SnapshotBuilder()
    for document in objects:
        builder.add(document)
    return builder.build()


class SnapshotBuilder:
    """Parses Kubernetes objects one at a time, and builds a :class:`Snapshot` of those added so far.

    The methods raise :class:`noderotation.console.InputError` if an object cannot be parsed.
    """

    def __init__(self) -> None:
        self._by_kind: defaultdict[str, dict[tuple[str, str], Any]] = defaultdict(dict)
        self._policies: dict[str, Document] = {}
        self._others: list[Document] = []
        self._notes: list[str] = []
        self._timestamps: defaultdict[str, set[str]] = defaultdict(set)
        self._release: Release | None = None
        self.drain = DrainObjects()
        self.run_limits: dict[ControllerKey, datetime] = {}
        self.read_at: dict[str, datetime] = {}
        """The API server's time, under the name of the source, if the objects come from a cluster."""
        self.is_uninstalled = False
        self.lists_autoscalers = False
        """Whether an input without HorizontalPodAutoscalers shows that the cluster has none."""

    @property
    def graceful_drain(self) -> bool:
        """Whether the input has any object of the graceful drain, because a dump may lack the others."""
        by_kind, server = self._by_kind, names.EVICTION_SERVER
        kinds = ("DecoratorController", "ValidatingWebhookConfiguration")
        return (
            any(("", names.DRAIN_CONTROLLER) in by_kind[kind] for kind in kinds)
            or any(name == server and d.wanted for (_, name), d in by_kind["Deployment"].items())
            or any(pod.controller_name.startswith(f"{server}-") for pod in by_kind["Pod"].values())
        )

    def volume_name(self, namespace: str, claim: str) -> str:
        """Return the name of the PersistentVolume of a PersistentVolumeClaim, or "" if it is unknown."""
        return self._by_kind["PersistentVolumeClaim"].get((namespace, claim)) or ""

    def add(self, document: Document) -> None:
        """Parse one object and keep the result."""
        value = document.value
        meta, kind = dict_at(value, "metadata"), str(value.get("kind"))
        name, type_key = str(meta.get("name")), (str(value.get("apiVersion")), kind)
        self._timestamps[document.source].update(_past_timestamps(value))
        key = str(meta.get("namespace") or ""), name
        if self.drain.add(kind, key, document):
            return
        if (kind, name) == ("Deployment", names.HOOK_SERVER):
            self._release = release_of(value)
        if kind in {"Job", "Pod"} and (limit := _run_limit(value)) is not None:
            self.run_limits[key[0], kind, name] = limit
        if kind == "PodDisruptionBudget":
            # `kubectl create --dry-run` writes a status of zeros.
            has_status = any(dict_at(value, "status").values())
            self._by_kind["without status"][key] = None if has_status else value
        if type_key in _CONTROLLER_TYPES and (controller := _controller_of(kind, document)):
            self._by_kind[kind][key] = controller
        elif type_key in _PARSERS:
            parse = _PARSERS[type_key]
            self._by_kind[kind][key] = (
                document if parse is None else parse_document(parse, document)
            )
        elif kind == names.POLICY_KIND and type_key[0].startswith(names.POLICY_GROUP):
            # If two manifests or two dumps have the same RotationPolicy, the later one wins.
            if name in self._policies:
                self._notes.append(
                    f"RotationPolicy {name} appears more than once. The forecast uses the last definition,"
                    f" from {document.source}."
                )
            self._policies[name] = document
        else:
            self._others.append(document)

    def build(self) -> Snapshot:
        """Return a snapshot of the objects. The order in which they were added does not matter."""
        by_kind = defaultdict(dict, {k: dict(sorted(v.items())) for k, v in self._by_kind.items()})
        inputs = inputs_of((*self._policies.values(), *self._others))
        pools = tuple(_with_registration(pool, inputs.claims) for pool in inputs.pools)
        inputs = replace(inputs, pools=pools)
        fleet = _build_fleet(inputs, by_kind, self)
        if by_kind[AUTOSCALER] or self.lists_autoscalers:
            fleet = replace(fleet, scalers=tuple(by_kind[AUTOSCALER].values()))
        notes = (*map(Note, (*self._notes, *_missing_input_notes(inputs, by_kind))), *inputs.notes)
        newest = {
            source: max(times)
            for source, texts in self._timestamps.items()
            if (times := [at for at in map(parse_timestamp, texts) if isinstance(at, datetime)])
        }
        return Snapshot(
            fleet,
            replace(inputs, notes=notes),
            max(newest.values(), default=None),
            release=self._release,
            heartbeat=heartbeat_of(
                self._policies,
                inputs.pool_manifests,
                newest | self.read_at,
                is_uninstalled=self.is_uninstalled,
            ),
        )


def _run_limit(value: Json) -> datetime | None:
    """Return when ``activeDeadlineSeconds`` stops a Job or a Pod that has started, or None."""
    seconds = dict_at(value, "spec").get("activeDeadlineSeconds")
    if not isinstance(seconds, int) or not 0 < seconds < _MAX_RUN_SECONDS:
        return None
    started = time_at(value, "status", "startTime")
    return None if started is None else add_clamped(started, timedelta(seconds=seconds))


def _controller_of(kind: str, document: Document) -> Controller | None:
    """Return the parsed controller, or None if it is unusable and its Pods have to stand for it."""
    with suppress(InputError):
        controller = parse_document(partial(parse_controller, kind), document)
        return None if controller.selector is None else controller
    return None


def _with_registration(pool: Pool, claims: Iterable[Claim]) -> Pool:
    """Return the NodePool as the next sync records it, if its nodes have begun to register again."""
    if pool.not_registering_since == NEVER:
        return pool
    own = tuple(claim for claim in claims if claim.pool == pool.name)
    since = registers_again_since(pool, own)
    if since is None:
        return pool
    return replace(pool, not_registering=None, failed_setup="", registered_since=since)


def _build_fleet(inputs: Inputs, by_kind: _ByKind, objects: SnapshotBuilder) -> Fleet:
    pods: list[Pod] = list(by_kind["Pod"].values())
    pods_by_node = defaultdict(list)
    for pod in pods:
        pods_by_node[pod.node_name].append(pod)
    claims, nodes = inputs.claims, list(by_kind["Node"].values())
    if _are_handwritten(claims):
        claims = tuple(replace(c, ready=True, node_name=c.node_name or c.name) for c in claims)
    if not nodes:
        do_not_disrupt_by_pool = {
            pool.name: names.TRUE for pool in inputs.pools if pool.nodes_opt_out
        }
        nodes = [
            Node(c.node_name, ready=True, do_not_disrupt=do_not_disrupt_by_pool.get(c.pool))
            for c in claims
        ]
    controllers = {
        (namespace, kind, name): controller
        for _, kind in _CONTROLLER_TYPES
        for (namespace, name), controller in by_kind[kind].items()
    }
    by_node = {node: tuple(pods_by_node[node]) for node in sorted(pods_by_node)}
    index = PodIndex(by_node, controllers)
    budgets = (
        _with_status(budget, manifest, index)
        if (manifest := by_kind["without status"][key])
        else budget
        for key, budget in by_kind["PodDisruptionBudget"].items()
    )
    return Fleet(
        policies=inputs.policies,
        node_pools={pool.name: pool for pool in inputs.pools},
        claims={claim.name: claim for claim in claims},
        nodes={node.name: node for node in nodes},
        pods=index.by_node,
        pod_index=index,
        placeholders={pod.name: pod for pod in pods if pod.surge_for is not None},
        disruption_budgets=tuple(budgets),
        daemons=tuple(by_kind["DaemonSet"].values()),
        volumes=dict(_resolve_volumes(pods, by_kind)),
        graceful_drain=objects.graceful_drain,
        drain_rules=objects.drain.rules(),
        deployments=dict(objects.drain.deployments),
        single_node_claims=dict(objects.drain.single_node_claims),
        suspended=inputs.suspended,
        run_limits=dict(objects.run_limits),
        controllers=controllers,
    )


def _with_status(budget: Budget, manifest: Json, pods: PodIndex) -> Budget:
    """Return a PodDisruptionBudget that has no status yet, with the status that its Pods give it."""
    own = pods.active(budget.namespace, budget.selector)
    status = first_pdb_status(dict_at(manifest, "spec"), own)
    status["observedGeneration"] = dict_at(manifest, "metadata").get("generation") or 1
    return parse_pdb(manifest | {"status": status})


def _resolve_volumes(
    pods: Iterable[Pod], by_kind: _ByKind
) -> Iterator[tuple[tuple[str, Volume], Volume]]:
    for pod in pods:
        for volume in pod.volumes:
            name = by_kind["PersistentVolumeClaim"].get((pod.namespace, volume.claim), "")
            document = by_kind["PersistentVolume"].get(("", name))
            if document is not None:
                resolved = parse_document(partial(parse_volume, volume), document)
                yield (pod.namespace, volume), resolved


def _are_handwritten(claims: tuple[Claim, ...]) -> bool:
    """Return whether the NodeClaims appear to be written by hand, because none has status conditions.

    Karpenter sets conditions on every NodeClaim as soon as the NodeClaim is created.
    """
    return not any(claim.conditions for claim in claims)


def _missing_input_notes(inputs: Inputs, by_kind: _ByKind) -> Iterator[str]:
    if not inputs.claims:
        yield "No NodeClaims were found, so there is nothing to plan."
        return
    if _are_handwritten(inputs.claims):
        yield "The NodeClaims have no status conditions, so the forecast assumes that all are Ready."
    if not by_kind["Node"]:
        yield (
            "The input contains no Nodes, so the forecast cannot tell which Nodes are not Ready or have"
            " the do-not-disrupt annotation."
        )
    if not by_kind["Pod"]:
        yield (
            "The input contains no Pods, so the forecast cannot tell how much capacity a new node needs"
            " or which Pods block a drain."
        )
    elif not by_kind["PodDisruptionBudget"]:
        yield "No PodDisruptionBudgets were found, so the forecast assumes that none blocks a drain."


def _past_timestamps(value: Json) -> Iterator[str]:
    """Yield the timestamps in a Kubernetes object that record past events, such as the object's creation."""
    meta = dict_at(value, "metadata")
    status = dict_at(value, "status")
    values = [meta.get("creationTimestamp"), status.get(heartbeat.FIELD)]
    values += map(dict_at(meta, "annotations").get, _TIMESTAMP_ANNOTATIONS)
    conditions = status.get("conditions")
    for condition in conditions if isinstance(conditions, list) else ():
        if isinstance(condition, dict):
            values += [condition.get("lastTransitionTime"), condition.get("lastHeartbeatTime")]
    return (text for text in values if isinstance(text, str))
