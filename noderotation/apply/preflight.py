"""Check that noderotation can take over the nodes, before Karpenter's drift is blocked."""

from collections.abc import Callable
from functools import partial

from hooks import names, settings
from hooks.rotation.checks.may_start.pool_checks import SUSPEND_SETTING
from noderotation.apply.proposal import Proposal
from noderotation.doctor import permissions, servers, versions
from noderotation.doctor.hook_calls import check_controller_objects
from noderotation.doctor.installation import Installation
from noderotation.doctor.results import Outcome, Result, Status, failed, run


def check_installation(installation: Installation, proposal: Proposal) -> list[Result]:
    """Return the results of the quick checks of ``doctor``, as if the policies existed already."""
    results = run("hook-server", partial(servers.CHECKS["hook-server"], installation))
    # Without an installation, every other check would fail for the same reason.
    if results[0].outcome.status is Status.FAILED:
        return results
    policies = [draft.policy for draft in proposal.suggestion.drafts]
    checks: dict[str, Callable[[Installation], Outcome | None]] = {
        **versions.CHECKS,
        "eviction-server": servers.CHECKS["eviction-server"],
        "controller-objects": check_controller_objects,
        "metacontroller": _metacontroller,
        **permissions.CHECKS,
        "hook-server-permissions": partial(permissions.check_hook_server, policies=policies),
        "suspension": partial(_suspension, proposal=proposal),
    }
    for name, check in checks.items():
        results += run(name, partial(check, installation))
    return results


def _metacontroller(installation: Installation) -> Outcome | None:
    workload = installation.metacontroller
    if workload.ready_pods:
        return None
    return failed(
        f"No Pod of {workload.name} is Ready.",
        f"Run `kubectl --namespace {workload.namespace} get pods`, and read the Pod's log.",
    )


def _suspension(installation: Installation, proposal: Proposal) -> Outcome | None:
    # The suggestion allows for a suspension that it has seen in the status of a policy.
    if proposal.suggestion.cluster.fleet.suspended:
        return None
    option = settings.OPTIONS["suspend"]
    if installation.require_hook_server().setting(option).lower() != names.TRUE:
        return None
    return failed(
        "All rotations are suspended, so nothing would replace the drifted nodes.",
        f"Turn off the chart value suspend, or noderotation's {SUSPEND_SETTING}.",
    )
