"""Checks that Metacontroller reaches the hook server now.

Metacontroller calls the hook server for every NodePool once per resync period, even if no RotationPolicy
exists. This module watches the counters of those calls. Only a counter that rises is evidence, because a
counter's value may be days old. If the counters cannot be read, :mod:`noderotation.doctor.traces` decides.
"""

import re
import time
from collections import Counter
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Final

from hooks import names
from hooks.cluster.errors import ClusterError
from hooks.cluster.resources import PODS
from hooks.telemetry.definitions import HOOK_DURATION
from noderotation.doctor.error_events import (
    ERROR_COUNTS_FOR,
    is_from_start_up,
    last_seen,
    read_error_events,
)
from noderotation.doctor.installation import ROTATION_CONTROLLER, Installation
from noderotation.doctor.results import (
    CannotCheck,
    Outcome,
    Result,
    Status,
    failed,
    passed,
    run,
    warning,
)
from noderotation.doctor.traces import judge_traces
from noderotation.doctor.workloads import Workload
from noderotation.forecast.ownership import FLUX
from noderotation.forecast.release import release_of

POLL_SECONDS: Final = 2.0
RESYNC_MARGIN: Final = 10
"""The number of seconds by which a periodic call may be late."""
_OK: Final = "200"
_UNAUTHORIZED: Final = "401"
_SAMPLE: Final = re.compile(r"^(\w+)\{(.*)\} (\S+)$", re.MULTILINE)
_LABEL: Final = re.compile(r'(\w+)="([^"]*)"')
_CAUSES: Final = (
    "Read the log of the container metacontroller in the hook server's Pods. If you run Metacontroller "
    "yourself, read its log, and allow its namespace in the NetworkPolicy noderotation-hooks."
)
_UNAUTHORIZED_FIX: Final = (
    "Metacontroller sends a different token than noderotation expects. Replace the token as "
    "docs/guides/upgrade.md describes."
)

type Counts = Counter[tuple[str, bool, str]]
"""The number of calls by Pod, by whether the call was a NodePool sync, and by HTTP status."""


def check_hook_calls(installation: Installation, wait: float) -> Iterator[Result]:
    """Yield the results about Metacontroller's calls. Wait at most ``wait`` seconds for a call."""
    yield from run("controller-objects", partial(check_controller_objects, installation))
    calls = run("hook-calls", partial(_hook_calls, installation, wait))
    yield from calls
    yield from run("sync-errors", partial(_sync_errors, installation, calls[0].outcome.status))
    yield from run("policy-status", partial(_policy_status, installation))


def check_controller_objects(installation: Installation) -> Outcome:
    """Check that the objects exist which tell Metacontroller to call the hooks."""
    controllers = installation.controllers
    if missing := [name for name, found in controllers.items() if found is None]:
        return failed(
            f"Metacontroller does not call all hooks, because this is missing: {', '.join(missing)}.",
            _how_to_create_controllers(installation),
        )
    return passed(f"These controller objects exist: {', '.join(controllers)}.")


def _how_to_create_controllers(installation: Installation) -> str:
    """Return the advice on missing controller objects, for the tool that has installed noderotation."""
    general = (
        "Apply noderotation's manifests or chart again, after Metacontroller's CRDs are installed."
    )
    if installation.hook_server is None:
        return general
    release = release_of(installation.hook_server.manifest)
    # If the chart runs Metacontroller, the objects are Helm hooks, which run last.
    if command := release.upgrade_command():
        return (
            "If `helm --wait` timed out, Helm may have stopped before it created these objects. Fix any "
            f"Pod of noderotation or Metacontroller that is not Ready, and then run `{command}`."
        )
    # Flux's usual client does not notice the CRDs that an earlier Helm hook has created.
    if release.manager == FLUX and release.name:
        return (
            "Set `spec.persistentClient: false` and `spec.waitStrategy.name: legacy` in the HelmRelease. "
            "Fix any Pod of noderotation or Metacontroller that is not Ready, and then run "
            "`flux reconcile helmrelease --force` for it."
        )
    return general


def _samples(workload: Workload, port: str) -> Iterator[tuple[str, str, dict[str, str], str]]:
    """Yield the Pod, the metric, the labels and the value of each sample, through the API server's proxy."""
    if not workload.ready_pods:
        raise CannotCheck(f"No Pod of {workload.name} is Ready.")
    for pod in workload.ready_pods:
        name = pod["metadata"]["name"]
        path = PODS.object_path(name, workload.namespace)
        text = workload.client.text(f"{path}:{port}/proxy{names.METRICS}")
        for metric, labels, value in _SAMPLE.findall(text):
            yield name, metric, dict(_LABEL.findall(labels)), value


def _hook_server_counters(installation: Installation) -> Counts:
    server = installation.require_hook_server()
    counts: Counts = Counter()
    for pod, metric, labels, value in _samples(server, server.port("http", 8080)):
        if metric == f"{HOOK_DURATION.name}_count":
            is_sync = labels["hook"] == names.SYNC_NODEPOOL
            counts[pod, is_sync, labels["status"]] += int(float(value))
    return counts


def _metacontroller_counters(installation: Installation) -> Counts:
    workload = installation.metacontroller
    address = workload.flag("--metrics-address") or ":9999"
    counts: Counts = Counter()
    for pod, metric, labels, value in _samples(workload, address.rpartition(":")[2]):
        match = re.fullmatch("metacontroller_(sync|customize)_requests_total", metric)
        if match and labels.get("controller_name") == names.DECORATOR_CONTROLLER:
            counts[pod, match[1] == "sync", labels["code"]] += int(float(value))
    return counts


def _without_counters(installation: Installation, resync: int, refusal: str) -> Outcome:
    """Return the outcome that the traces of the calls justify. ``refusal`` is the proxy's response."""
    message = "The call counters are not available through the API server's proxy."
    fix = (
        "To use the counters, you need the permission to get pods/proxy, and the API server must reach "
        f"the Pods. You can also watch whether {HOOK_DURATION.name}_count rises in Prometheus."
    )
    # Without periodic calls, a broken installation would report no error.
    if not resync:
        raise CannotCheck(message, fix, refusal)
    try:
        return judge_traces(installation, timedelta(seconds=resync + RESYNC_MARGIN))
    except CannotCheck as error:
        unproven = error.outcome
        raise CannotCheck(
            f"{message} {unproven.message}", f"{unproven.fix} {fix}".lstrip(), refusal
        ) from error
    except ClusterError as error:
        raise CannotCheck(message, fix, f"{refusal} / {error}") from error


def _hook_calls(installation: Installation, wait: float) -> Outcome:
    controller = installation.controllers[ROTATION_CONTROLLER]
    if controller is None or not installation.nodepools:
        missing = "NodePool" if controller else ROTATION_CONTROLLER
        raise CannotCheck(f"The cluster has no {missing}, so Metacontroller has no call to make.")
    resync = controller["spec"].get("resyncPeriodSeconds") or 0
    problems = []
    # The shipped NetworkPolicy can block the API server's proxy to the hook server, but not the proxy to
    # a Metacontroller in other Pods. So the first counters that can be read are used.
    others = () if installation.runs_metacontroller else (_metacontroller_counters,)
    for read_counters in (_hook_server_counters, *others):
        try:
            before = read_counters(installation)
            break
        except (CannotCheck, ClusterError) as error:
            problems.append(str(error))
    else:
        return _without_counters(installation, resync, " / ".join(problems))
    deadline = time.monotonic() + wait
    calls: Counts = Counter()
    while (remaining := deadline - time.monotonic()) > 0:
        time.sleep(min(POLL_SECONDS, remaining))
        calls = read_counters(installation) - before
        if any(status == _UNAUTHORIZED or (sync and status == _OK) for _, sync, status in calls):
            break
    return judge_calls(calls, wait, resync)


def judge_calls(calls: Counts, wait: float, resync: int) -> Outcome:
    """Return the outcome for the calls that were made during at most ``wait`` seconds.

    ``resync`` is the number of seconds between Metacontroller's periodic calls, or 0 if it makes none.
    """
    errors = sorted({status for _, _, status in calls} - {_OK})
    refusal = f"HTTP status {', '.join(errors)}"
    fix = (
        _UNAUTHORIZED_FIX
        if _UNAUTHORIZED in errors
        else "The log of noderotation-hooks gives the cause."
    )
    if any(sync and status == _OK for _, sync, status in calls):
        message = "noderotation answered a call from Metacontroller during this check."
        if errors:
            return warning(f"{message} Other calls failed.", fix, refusal)
        return passed(message)
    if errors:
        return failed("Metacontroller reaches noderotation, but the calls fail.", fix, refusal)
    message = f"Metacontroller completed no call about a NodePool in {wait:g} seconds."
    if not resync or wait < resync + RESYNC_MARGIN:
        raise CannotCheck(
            f"{message} An idle NodePool can be without a call for that long.",
            f"Pass --wait {resync + RESYNC_MARGIN} or more."
            if resync
            else "Set resyncPeriodSeconds in the DecoratorController, as the manifests do.",
        )
    return failed(f"{message} It should call for each NodePool every {resync} seconds.", _CAUSES)


def _sync_errors(installation: Installation, calls: Status) -> Outcome:
    """Return the outcome for Metacontroller's error Events. ``calls`` is the status of ``hook-calls``."""
    reached = calls in {Status.PASSED, Status.WARNING}
    errors = read_error_events(installation)
    since = datetime.now(UTC) - ERROR_COUNTS_FOR
    events = [event for event in errors.events if last_seen(event) > since]
    if not events:
        errors.require_complete()
        return passed("Metacontroller has reported no error about noderotation for ten minutes.")
    if calls is not Status.FAILED:
        events = [event for event in events if not is_from_start_up(installation, event)]
    if not events and not reached:
        raise CannotCheck(
            "Metacontroller reported errors only while noderotation was starting, but no call is known to"
            " have succeeded since.",
            "Run the command again in a minute.",
        )
    if not events:
        errors.require_complete()
        return passed("Metacontroller has reported no error since noderotation finished starting.")
    last = max(events, key=last_seen)
    about, text = last["involvedObject"], last.get("message", "")
    message = (
        f"Metacontroller reported a {last['reason']} for the {about['kind']} {about['name']} at "
        f"{last_seen(last):%H:%M:%S} UTC."
    )
    if reached:
        fix = "Other calls succeed now. If the Event repeats, fix the cause that it names."
        return warning(message, fix, text)
    fix = "Fix the cause that the Event names. docs/guides/production.md lists the common causes."
    return failed(message, _UNAUTHORIZED_FIX if re.search(r"\b401\b", text) else fix, text)


def _policy_status(installation: Installation) -> Outcome | None:
    for policy in installation.policies:
        name, status = policy["metadata"]["name"], policy.get("status") or {}
        if status.get("observedGeneration") != policy["metadata"].get("generation"):
            return warning(
                f"The RotationPolicy {name} has no status for its current spec.",
                f"If you have just applied the policy, run this command again. {_CAUSES}",
            )
        for condition in status.get("conditions") or ():
            if condition["type"] == "Ready" and condition["status"] != "True":
                return warning(
                    f"The RotationPolicy {name} is not Ready.",
                    "Run 'noderotation check' for the details.",
                    f"{condition.get('reason')}: {condition.get('message')}",
                )
    if not installation.policies:
        return None
    return passed("Every RotationPolicy has a status for its current spec, and is Ready.")
