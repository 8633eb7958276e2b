"""The webhooks of all ValidatingWebhookConfigurations, and which of them are about a request.

Owns the defaults and the matching: rules, namespaceSelector, objectSelector. Seen in apiserver
v0.36.3 ``pkg/admission/plugin/webhook/predicates`` and api v0.36.3 ``admissionregistration/v1``.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from http import HTTPStatus
from typing import Final

from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.objects import Obj, labels_of
from noderotation.simulator.cluster.selectors import EVERYTHING, Selector, selector_from
from noderotation.simulator.cluster.store.kinds import NAMESPACES, VALIDATINGWEBHOOKCONFIGURATIONS
from noderotation.simulator.cluster.store.store import ObjectStore
from noderotation.simulator.cluster.webhooks.request import AdmissionRequest

ANY: Final = "*"
_EVICTIONS: Final = frozenset({"pods/eviction", "pods/*", "*/eviction", "*/*"})


@dataclass(frozen=True, slots=True)
class Service:
    """Where a webhook is called."""

    namespace: str
    name: str
    port: int
    path: str


@dataclass(frozen=True, slots=True)
class Webhook:
    """One webhook; ``timeout`` in seconds, ``side_effects`` None where it says nothing of them."""

    name: str
    service: Service | None
    rules: Sequence[Obj]
    namespaces: Selector
    objects: Selector
    ignores_failures: bool
    side_effects: str | None
    timeout: int
    review_versions: tuple[str, ...]


def webhooks_about(store: ObjectStore, request: AdmissionRequest) -> list[Webhook]:
    """Return whom to ask, in the order of the configurations' names.

    Raises ApiError 404 when a selector asks for the labels of a namespace that isn't there, and 500
    for what isn't built.
    """
    found = [
        _webhook(one)
        for configuration in store.all(VALIDATINGWEBHOOKCONFIGURATIONS)
        for one in configuration.get("webhooks") or ()
    ]
    return [webhook for webhook in found if _is_about(store, webhook, request)]


def _webhook(spec: Obj) -> Webhook:
    name: str = spec["name"]
    if spec.get("matchConditions"):
        message = f"matchConditions of webhook {name} are not built"
        raise ApiError(HTTPStatus.INTERNAL_SERVER_ERROR, "InternalError", message)
    return Webhook(
        name=name,
        service=_service(spec["clientConfig"].get("service")),
        rules=spec.get("rules") or (),
        namespaces=selector_from(spec.get("namespaceSelector")),
        objects=selector_from(spec.get("objectSelector")),
        ignores_failures=spec.get("failurePolicy") == "Ignore",
        side_effects=spec.get("sideEffects"),
        timeout=spec.get("timeoutSeconds", 10),
        review_versions=tuple(spec["admissionReviewVersions"]),
    )


def _service(spec: Obj | None) -> Service | None:
    if spec is None:
        return None
    return Service(spec["namespace"], spec["name"], spec.get("port", 443), spec.get("path") or "/")


def _is_about(store: ObjectStore, webhook: Webhook, request: AdmissionRequest) -> bool:
    if not any(_is_for_evictions(rule) for rule in webhook.rules):
        return False
    if not webhook.objects.matches(labels_of(request.obj)):
        return False
    if webhook.namespaces == EVERYTHING:
        return True
    namespace = store.get(NAMESPACES, "", request.namespace)
    return webhook.namespaces.matches(labels_of(namespace))


def _is_for_evictions(rule: Obj) -> bool:
    return (
        rule.get("scope", ANY) in {ANY, "Namespaced"}
        and _has(rule.get("operations"), "CREATE")
        and _has(rule.get("apiGroups"), "")
        and _has(rule.get("apiVersions"), "v1")
        and any(text in _EVICTIONS for text in rule.get("resources") or ())
    )


def _has(words: Sequence[str] | None, word: str) -> bool:
    return any(one in {ANY, word} for one in words or ())
