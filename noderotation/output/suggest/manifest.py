"""Convert a policy back into a RotationPolicy manifest, without the fields that have their default."""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Final

from hooks import names
from hooks.rotation.model.durations import format_manifest_duration, format_timestamp
from hooks.rotation.model.images import PrePull
from hooks.rotation.model.policy import DEFAULT_JOBS, DEFAULT_POLICY, Jobs, Policy
from hooks.rotation.model.selectors import Selector
from hooks.rotation.policy.windows import day_names, format_clock

type Fields = dict[str, Any]
_OFF: Final = {"enabled": False}


def manifest_of(policy: Policy, stored: Policy | None = None) -> Fields:
    """Return the RotationPolicy object that parses into ``policy``.

    A setting that differs from the ``stored`` policy is written even if it has its default, because
    ``kubectl apply`` does not remove the fields that another tool has set.
    """
    spec = {
        "nodePoolSelector": _selector(policy.selector),
        "maintenanceWindows": [
            {
                "timezone": window.timezone,
                "days": day_names(window.days),
                "start": format_clock(window.start),
                "end": format_clock(window.end),
            }
            for window in policy.windows
        ],
        **_differences(_settings(policy), _settings(DEFAULT_POLICY), _settings(stored or policy)),
    }
    if policy.jobs != DEFAULT_JOBS:
        jobs = policy.jobs
        spec["jobs"] = (
            {"enabled": False} if jobs is None else _differences(_jobs(jobs), _jobs(Jobs()))
        )
    if policy.pre_pull is not None:
        settings = _differences(_pre_pull(policy.pre_pull), _pre_pull(PrePull()))
        spec["prePull"] = {"enabled": True, **settings}
    return {
        "apiVersion": f"{names.POLICY_GROUP}/{names.POLICY_VERSION}",
        "kind": names.POLICY_KIND,
        "metadata": {"name": policy.name},
        "spec": spec,
    }


def with_inert_parts(manifest: Fields, original: Mapping[str, Any]) -> Fields:
    """Return the manifest with the disabled settings, the labels and the annotations of ``original``.

    A copy under another name gets no labels or annotations, because Helm or Argo CD would take it for theirs.
    """
    metadata, spec = dict(manifest["metadata"]), dict(manifest["spec"])
    for key in ("jobs", "prePull"):
        if (section := original["spec"].get(key)) and spec.get(key, _OFF) == _OFF:
            spec[key] = section | _OFF if key == "prePull" else section
    # Without these fields, the next run would turn the settings on.
    for key in ("rotateDrifted", "manageBudgets"):
        if original["spec"].get(key) is False:
            spec.setdefault(key, False)
    for key in ("labels", "annotations"):
        written = original["metadata"].get(key)
        if isinstance(written, dict) and original["metadata"]["name"] == metadata["name"]:
            metadata[key] = {k: v for k, v in written.items() if k != names.LAST_APPLIED}
    return manifest | {"metadata": {k: v for k, v in metadata.items() if v}, "spec": spec}


def changed_settings(policy: Policy, origin: Policy) -> Fields:
    """Return the settings, apart from the windows, in which ``policy`` differs from ``origin``, by path."""
    new, old = (_settings(p) | {"jobs": _jobs(p.jobs or Jobs())} for p in (policy, origin))
    changed: Fields = {}
    for name, value in _differences(new, old).items():
        is_section = isinstance(value, dict)
        changed |= {f"{name}.{k}": v for k, v in value.items()} if is_section else {name: value}
    return changed


def _settings(policy: Policy) -> Fields:
    safety = policy.safety
    return {
        "exclusions": [
            {"start": format_timestamp(each.start), "end": format_timestamp(each.end)}
            | ({"reason": each.reason} if each.reason else {})
            for each in policy.exclusions
        ],
        "strategy": policy.strategy,
        "ageThreshold": "calendar" if policy.by_calendar else policy.age_threshold,
        "maxAge": policy.max_age,
        "minRotationChances": policy.chances,
        "suspend": policy.suspend,
        "dryRun": policy.dry_run,
        "manageBudgets": policy.manage_budgets,
        "rotateAhead": policy.rotate_ahead,
        "rotateDrifted": policy.rotate_drifted,
        "drift": {
            "soak": policy.drift_soak,
            "deadline": policy.drift_deadline,
            "repairOutsideWindows": policy.repairs_outside_windows,
        },
        "surge": {
            "parallelism": _percentage(policy.parallelism_percent) or policy.parallelism,
            "maxUnavailable": _percentage(policy.unavailable_percent) or 1,
            "cordon": None if policy.cordon is None else policy.cordon.value,
            "readyTimeout": policy.ready_timeout,
            "deregistrationDelay": policy.deregistration_delay,
            "cooldownAfter": policy.cooldown_after,
            "failurePause": policy.failure_pause,
            "retryBackoff": policy.retry_backoff,
            "provisioningEstimate": policy.provisioning_estimate,
            "drainEstimate": policy.drain_estimate,
            "matchNodeRequirements": {
                "required": list(policy.required),
                "preferred": list(policy.preferred),
            },
            "successorNodePools": policy.successor_pools,
            "forcefulFallback": {"enabled": policy.fallback},
        },
        "safety": {
            "onLastChance": safety.on_last_chance.value,
            "recoveryTimeout": safety.recovery_timeout,
            "canarySoak": safety.canary_soak,
            "failureThreshold": safety.failure_threshold,
            "operatorManagedBudgets": safety.managed_budgets,
            "detachPods": safety.detaches,
            "holdWhile": [{"name": each.name, "query": each.query} for each in safety.hold_while],
        },
    }


def _percentage(percent: int) -> str:
    return f"{percent}%" if percent else ""


def _jobs(jobs: Jobs) -> Fields:
    return {
        "closeBefore": jobs.close_before,
        "podSelector": jobs.selector,
        "maxClosedNodes": f"{jobs.max_closed}%" if jobs.is_percentage else jobs.max_closed,
    }


def _pre_pull(pre_pull: PrePull) -> Fields:
    return {
        "timeout": pre_pull.timeout,
        "failurePolicy": "Fail" if pre_pull.required else "Ignore",
        "imagePullSecrets": [{"name": name} for name in pre_pull.secrets],
    }


def _differences(fields: Mapping[str, object], *others: Mapping[str, Any]) -> Fields:
    """Return the fields that differ from those in one of ``others``, as JSON values."""
    result: Fields = {}
    for name, value in fields.items():
        if all(value == other[name] for other in others):
            continue
        if isinstance(value, dict):
            result[name] = _differences(value, *(other[name] for other in others))
        elif isinstance(value, timedelta):
            result[name] = format_manifest_duration(value)
        else:
            result[name] = _selector(value) if isinstance(value, Selector) else value
    return result


def _selector(selector: Selector) -> Fields:
    expressions = [
        {"key": each.key, "operator": each.operator}
        | ({"values": list(each.values)} if each.values else {})
        for each in selector.match_expressions
    ]
    fields = {"matchLabels": dict(selector.match_labels), "matchExpressions": expressions}
    return {name: value for name, value in fields.items() if value}
