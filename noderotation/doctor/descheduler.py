"""Checks that the descheduler, if the cluster has one, leaves the Pods of closed and cordoned nodes alone."""

from collections.abc import Iterator
from typing import Final

import yaml

from hooks import names
from hooks.cluster.responses import Json
from noderotation.doctor.installation import Installation
from noderotation.doctor.results import CannotCheck, Outcome, passed, warning
from noderotation.doctor.workloads import CONFIGMAPS

_PLUGIN: Final = "RemovePodsViolatingNodeTaints"
_TAINTS: Final = (names.CLOSED, "node.kubernetes.io/unschedulable")
_CHART_LABEL: Final = f"{names.APP_NAME_LABEL}=descheduler"
_NAME_IN_MANIFESTS: Final = "metadata.name=descheduler-policy-configmap"
"""The descheduler's Kustomize manifests give their ConfigMap no label."""
_MAX_CONFIG_MAPS: Final = 20
_FIX: Final = (
    f"In the descheduler's policy, give the plugin {_PLUGIN} the argument"
    f" `excludedTaints: [{', '.join(_TAINTS)}]`."
)


def check_descheduler(installation: Installation) -> Outcome | None:
    """Return whether a descheduler evicts Pods for noderotation's taints, or None if none is found."""
    client = installation.client
    path = CONFIGMAPS.collection_path()
    config_maps = [
        *client.first(path, _MAX_CONFIG_MAPS, labels=_CHART_LABEL),
        *client.first(path, _MAX_CONFIG_MAPS, fields=_NAME_IN_MANIFESTS),
    ]
    has_policy = False
    for config_map in config_maps:
        text = (config_map.get("data") or {}).get("policy.yaml")
        if text is None:
            continue
        has_policy = True
        name = f"{config_map['metadata']['namespace']}/{config_map['metadata']['name']}"
        if taints := _evicting_taints(name, text):
            return warning(
                f"The descheduler (ConfigMap {name}) evicts Pods from nodes with the taint"
                f" {' or '.join(taints)}, which rotations cause. It kills running Jobs, even those with"
                f" {names.DO_NOT_DISRUPT}, and evicts other Pods before their new node is ready.",
                _FIX,
            )
    return passed("The descheduler ignores the taints of rotations.") if has_policy else None


def _evicting_taints(name: str, text: str) -> list[str]:
    """Return those of the taints for which any profile of the policy evicts Pods."""
    try:
        arguments = list(_arguments_of_plugin(yaml.safe_load(text)))
        evicting = []
        for taint in _TAINTS:
            for each in arguments:
                # An exclusion wins over an inclusion.
                if taint in (each.get("excludedTaints") or ()):
                    continue
                # Without a list of included taints, the plugin evicts for every taint.
                included = each.get("includedTaints")
                if included is None or taint in included:
                    evicting.append(taint)
                    break
    except (yaml.YAMLError, RecursionError, AttributeError, KeyError, TypeError) as error:
        message = f"The descheduler's policy in the ConfigMap {name} cannot be parsed."
        raise CannotCheck(message, _FIX) from error
    return evicting


def _arguments_of_plugin(policy: Json) -> Iterator[Json]:
    """Yield the plugin's arguments in each profile that enables the plugin."""
    # The API version v1alpha1 has strategies in place of profiles.
    strategy = (policy.get("strategies") or {}).get(_PLUGIN) or {}
    if strategy.get("enabled"):
        yield strategy.get("params") or {}
    for profile in policy.get("profiles") or ():
        plugins = (profile.get("plugins") or {}).get("deschedule") or {}
        if _PLUGIN in (plugins.get("enabled") or ()):
            configured = {e["name"]: e.get("args") for e in profile.get("pluginConfig") or ()}
            yield configured.get(_PLUGIN) or {}
