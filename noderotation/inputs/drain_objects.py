"""Collect the objects that determine which Deployments the graceful drain protects."""

from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from hooks import names
from hooks.drain.model import Deployment
from hooks.protocol.apps import parse_deployment
from hooks.protocol.drain_settings import parse_literal_env, parse_namespace_selector
from hooks.protocol.errors import ShapeError
from hooks.protocol.ownership import dict_at
from hooks.protocol.storage import is_single_node_claim
from hooks.settings import OPTIONS
from noderotation.console import InputError
from noderotation.forecast.model.engine.graceful_drain import DrainRules
from noderotation.inputs.documents import Document, parse_document

WEBHOOKS: Final = "ValidatingWebhookConfiguration"
_KEYS: Final = {
    "rollout_timeout": "rolloutTimeout",
    "enabled_annotation": "enabledAnnotation",
    "protect_last_replica": "protectLastReplica",
}
"""The ConfigMap key of each setting."""


class DrainObjects:
    """The Deployments, the claims and the webhook's configuration among the objects added so far."""

    def __init__(self) -> None:
        self.deployments: dict[tuple[str, str], Deployment] = {}
        self.single_node_claims: dict[tuple[str, str], bool] = {}
        self._namespaces: dict[str, dict[str, str]] = {}
        self._rules = DrainRules(namespace_labels=self._namespaces)
        self._data: dict[str, object] = {}
        self._environment: dict[str, str] = {}

    def add(self, kind: str, key: tuple[str, str], document: Document) -> bool:
        """Keep what matters of an object, and return whether only the graceful drain needs its kind."""
        value, name = document.value, key[1]
        if kind == "Deployment":
            # A manifest has no UID. A Deployment that is invalid in another way counts as missing.
            with suppress(ShapeError):
                meta = {"uid": name, **dict_at(value, "metadata")}
                parsed = parse_deployment({**value, "metadata": meta})
                self.deployments[key] = replace(parsed, template={})
                if name == names.EVICTION_SERVER:
                    self._environment = parse_literal_env(value)
        elif kind == "PersistentVolumeClaim":
            self.single_node_claims[key] = parse_document(is_single_node_claim, document)
        elif (kind, name) == (WEBHOOKS, names.WEBHOOK_CONFIGURATION):
            selector = parse_document(parse_namespace_selector, document)
            self._rules = replace(self._rules, selector=selector or self._rules.selector)
        elif (kind, name) == ("ConfigMap", names.DRAIN_CONFIG_MAP):
            self._data = dict(dict_at(value, "data"))
            self._rules = replace(self._rules, has_settings=True)
            return True
        elif kind == "Namespace":
            labels = dict_at(value, "metadata", "labels")
            self._namespaces[name] = {label: str(text) for label, text in labels.items()}
            return True
        return False

    def rules(self) -> DrainRules:
        """Return the webhook's configuration. Raise InputError if the webhook would refuse a setting."""
        values: dict[str, Any] = {}
        for option in (OPTIONS[field] for field in _KEYS):
            key = _KEYS[option.field]
            given = self._environment.get(option.variable, self._data.get(key)) or option.default
            setting = f"The graceful drain's setting {key}"
            if not isinstance(given, str):
                raise InputError(f"{setting} must be a string in quotes, not {given!r:.80}.")
            try:
                values[option.field] = option.read(given)
            except ValueError as error:
                raise InputError(f"{setting} {error}, not {given[:80]!r}.") from None
        return replace(self._rules, terms=replace(self._rules.terms, **values))
