"""Subresources beside ``status``: evictions and bindings, which the store doesn't do itself.

Owns the shape of a call to one, and the translation of an Eviction. Seen in: kubernetes v1.36.3
pkg/registry/core/pod/storage/eviction.go and storage.go (BindingREST).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from typing import Protocol

from noderotation.simulator.cluster.controllers.conditions import pod_condition, set_condition
from noderotation.simulator.cluster.httpapi.bodies import success
from noderotation.simulator.cluster.httpapi.httpserver import Answer
from noderotation.simulator.cluster.objects import Obj, name_of
from noderotation.simulator.cluster.store.apierrors import bad_request, conflict
from noderotation.simulator.cluster.store.kinds import PODS
from noderotation.simulator.cluster.store.store import ObjectStore


@dataclass(frozen=True, slots=True)
class SubresourceCall:
    """A request to a subresource of one object; ``query`` is all that follows its path."""

    verb: str
    namespace: str
    name: str
    body: Obj
    dry_run: bool
    query: Mapping[str, str] = field(default_factory=dict)
    user_agent: str = ""


type Subresource = Callable[[SubresourceCall], Answer]
"""Answers such a request, or raises ApiError."""
type Admit = Callable[[SubresourceCall], Sequence[str]]
"""Lets such a request pass with warnings, or raises ApiError."""


class Evict(Protocol):
    """Evicts a Pod; raises ApiError 429 when a budget forbids it."""

    def __call__(
        self,
        namespace: str,
        name: str,
        *,
        uid: str,
        grace_seconds: int | None,
        dry_run: bool,
    ) -> None:
        """Evict the Pod, or only find out whether that would be allowed."""
        ...


def bindings(store: ObjectStore) -> Subresource:
    """Return what answers for ``("pods", "binding")``, by which a scheduler binds a Pod."""

    def call(asked: SubresourceCall) -> Answer:
        pod = store.get(PODS, asked.namespace, asked.name)
        if asked.verb != "create" or pod["spec"].get("nodeName"):
            why = f"pod {asked.name} is already assigned to node"
            raise conflict(PODS, asked.name, why)

        def bind(obj: Obj) -> None:
            obj["spec"]["nodeName"] = (asked.body.get("target") or {}).get("name")
            set_condition(obj, store.now(), pod_condition("PodScheduled", "True"))

        if not asked.dry_run:
            store.modify(PODS, asked.namespace, asked.name, bind, "binding")
        return success(HTTPStatus.CREATED)

    return call


def evictions(evict: Evict, admit: Admit = lambda _: ()) -> Subresource:
    """Return what answers for ``("pods", "eviction")``; ``admit`` is asked before anything happens."""

    def call(asked: SubresourceCall) -> Answer:
        if name_of(asked.body) not in {"", asked.name}:
            raise bad_request("name in URL does not match name in Eviction object")
        warnings = admit(asked)
        options: Obj = asked.body.get("deleteOptions") or {}
        preconditions: Obj = options.get("preconditions") or {}
        evict(
            asked.namespace,
            asked.name,
            uid=preconditions.get("uid") or "",
            grace_seconds=options.get("gracePeriodSeconds"),
            dry_run=asked.dry_run or bool(options.get("dryRun")),
        )
        return replace(success(HTTPStatus.CREATED), headers=_warnings(warnings))

    return call


def _warnings(texts: Sequence[str]) -> Mapping[str, str]:
    """Return the header in which a client hears of warnings."""
    quoted = (text.replace("\\", r"\\").replace('"', r"\"") for text in texts)
    told = ", ".join(f'299 - "{text}"' for text in quoted)
    # What no header can hold becomes a question mark.
    return {"Warning": told.encode("latin-1", "replace").decode("latin-1")} if told else {}
