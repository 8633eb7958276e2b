"""Convert a policy back into a RotationPolicy manifest, without the fields that have their default."""

from collections.abc import Iterator, Mapping
from datetime import timedelta
from typing import Any, Final

from hooks import names
from hooks.protocol.ownership import member_at
from hooks.protocol.placement import selector_json
from hooks.protocol.policy import parse_policy
from hooks.protocol.policy_formats import NO_DEADLINE
from hooks.rotation.model.durations import ZERO, format_manifest_duration, format_timestamp
from hooks.rotation.model.images import PrePull
from hooks.rotation.model.policy import DEFAULT_JOBS, InvalidPolicy, Jobs, Policy
from hooks.rotation.model.selectors import Selector
from noderotation.forecast.defaults import policy_object, window_fields

type Fields = dict[str, Any]
type Settings = dict[tuple[str, ...], object]
"""The JSON value of each field of a ``spec``, by its path. None stands for a field that is not set."""
_OFF: Final = {"enabled": False}


def manifest_of(policy: Policy, stored: Mapping[str, Any] | None = None) -> Fields:
    """Return the shortest RotationPolicy object that parses into ``policy``.

    A field that the ``stored`` object has with another value is written even if it has its default, because
    ``kubectl apply`` does not remove the fields that another tool has set.
    """
    spec = {
        "nodePoolSelector": selector_json(policy.selector),
        "maintenanceWindows": list(map(window_fields, policy.windows)),
    }
    before = None if stored is None else parse_policy(stored)
    old = _settings(before) if isinstance(before, Policy) else {}
    settings = _settings(policy)
    overriding = {
        path
        for path in old
        if old[path] != settings[path] and member_at(stored, "spec", *path) is not None
    }
    # Some defaults depend on other fields, so only the parser knows which fields can be left out.
    for path in [path for path in settings if path not in overriding]:
        fewer = {key: value for key, value in settings.items() if key != path}
        if settings[path] is None or _parsed(spec, fewer) == _parsed(spec, settings):
            settings = fewer
    spec |= _nested(settings)
    if policy.jobs != DEFAULT_JOBS:
        jobs = policy.jobs
        spec["jobs"] = _OFF if jobs is None else _differences(_jobs(jobs), _jobs(Jobs()))
    if policy.pre_pull is not None:
        changed = _differences(_pre_pull(policy.pre_pull), _pre_pull(PrePull()))
        spec["prePull"] = {"enabled": True, **changed}
    return policy_object(policy.name, spec)


def _parsed(spec: Fields, settings: Settings) -> Policy | InvalidPolicy:
    given = {path: value for path, value in settings.items() if value is not None}
    return parse_policy(policy_object("trial", spec | _nested(given)))


def _nested(settings: Settings) -> Fields:
    spec: Fields = {}
    for (*sections, name), value in settings.items():
        section = spec
        for each in sections:
            section = section.setdefault(each, {})
        section[name] = value
    return spec


def with_inert_parts(manifest: Fields, original: Mapping[str, Any]) -> Fields:
    """Return the manifest with the disabled settings, the labels and the annotations of ``original``.

    A copy under another name gets no labels or annotations, because Helm or Argo CD would take it for theirs.
    """
    metadata, spec = dict(manifest["metadata"]), dict(manifest["spec"])
    for key in ("jobs", "prePull"):
        if (section := original["spec"].get(key)) and spec.get(key, _OFF) == _OFF:
            spec[key] = section | _OFF if key == "prePull" else section
    for key in ("labels", "annotations"):
        written = original["metadata"].get(key)
        if isinstance(written, dict) and original["metadata"]["name"] == metadata["name"]:
            metadata[key] = {k: v for k, v in written.items() if k != names.LAST_APPLIED}
    return manifest | {"metadata": {k: v for k, v in metadata.items() if v}, "spec": spec}


def changed_settings(policy: Policy, origin: Policy) -> Fields:
    """Return the settings, apart from the windows, in which ``policy`` differs from ``origin``, by path."""
    new, old = _settings(policy), _settings(origin)
    jobs = _differences(_jobs(policy.jobs or Jobs()), _jobs(origin.jobs or Jobs()))
    changed = {".".join(path): value for path, value in new.items() if value != old[path]}
    return changed | {f"jobs.{name}": value for name, value in jobs.items()}


def _settings(policy: Policy) -> Settings:
    return dict(_flattened(_sections(policy)))


def _flattened(fields: Fields, *section: str) -> Iterator[tuple[tuple[str, ...], object]]:
    for name, value in fields.items():
        if isinstance(value, dict):
            yield from _flattened(value, *section, name)
        else:
            yield (*section, name), _as_json(value)


def _sections(policy: Policy) -> Fields:
    safety = policy.safety
    keyword = "calendar" if policy.by_calendar else "auto"
    return {
        "exclusions": [
            {"start": format_timestamp(each.start), "end": format_timestamp(each.end)}
            | ({"reason": each.reason} if each.reason else {})
            for each in policy.exclusions
        ]
        or None,
        "strategy": policy.strategy,
        "ageThreshold": keyword if policy.age_threshold is None else policy.age_threshold,
        "maxAge": policy.max_age,
        "minRotationChances": policy.chances,
        "suspend": policy.suspend,
        "dryRun": policy.dry_run,
        "manageBudgets": policy.manage_budgets,
        "rotateAhead": policy.rotate_ahead,
        "rotateDrifted": policy.rotate_drifted,
        "drift": {
            "soak": policy.drift_soak or ZERO,
            "deadline": policy.drift_deadline or NO_DEADLINE,
            "repairOutsideWindows": policy.repairs_outside_windows,
        },
        "surge": {
            "parallelism": _percentage(policy.parallelism_percent) or policy.parallelism,
            "maxUnavailable": _percentage(policy.unavailable_percent) or 1,
            "cordon": None if policy.cordon is None else policy.cordon.value,
            "readyTimeout": policy.ready_timeout,
            "deregistrationDelay": policy.deregistration_delay or None,
            "cooldownAfter": policy.cooldown_after,
            "failurePause": policy.failure_pause,
            "retryBackoff": policy.retry_backoff,
            "provisioningEstimate": policy.provisioning_estimate,
            "drainEstimate": policy.drain_estimate,
            "matchNodeRequirements": {
                "required": list(policy.required),
                "preferred": list(policy.preferred),
            },
            "successorNodePools": None if policy.prefers_own_pool else policy.successor_pools,
            "forcefulFallback": {"enabled": policy.fallback},
        },
        "safety": {
            "onLastChance": safety.on_last_chance.value,
            "recoveryTimeout": safety.recovery_timeout,
            "canarySoak": safety.canary_soak,
            "failureThreshold": safety.failure_threshold,
            "operatorManagedBudgets": safety.managed_budgets,
            "detachPods": safety.detaches,
            "holdWhile": [{"name": each.name, "query": each.query} for each in safety.hold_while]
            or None,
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


def _differences(fields: Fields, other: Fields) -> Fields:
    """Return the fields that differ from those in ``other``, as JSON values."""
    return {name: _as_json(value) for name, value in fields.items() if value != other[name]}


def _as_json(value: object) -> object:
    if isinstance(value, timedelta):
        return format_manifest_duration(value)
    return selector_json(value) if isinstance(value, Selector) else value
