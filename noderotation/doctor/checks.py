"""Runs all groups of checks in order."""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from hooks.cluster.errors import ClusterError
from hooks.prometheus import Prometheus
from noderotation.doctor import permissions, servers, versions
from noderotation.doctor.alerts import check_alerts
from noderotation.doctor.descheduler import check_descheduler
from noderotation.doctor.detached_pods import check_detached_pods
from noderotation.doctor.dry_runs import check_dry_runs
from noderotation.doctor.hold_queries import check_hold_queries
from noderotation.doctor.hook_calls import check_hook_calls
from noderotation.doctor.installation import Installation
from noderotation.doctor.protection import check_protection
from noderotation.doctor.protections_off import check_protections_off
from noderotation.doctor.results import Outcome, Result, Status, run
from noderotation.doctor.webhook import check_webhook

DEFAULT_WAIT: Final = 75
"""The seconds within which Metacontroller calls the hook server, even in an idle cluster."""


def run_checks(
    installation: Installation, pools: Sequence[str], wait: float, prometheus: Prometheus
) -> Iterator[Result]:
    """Yield the result of every check that applies, as soon as the result is known.

    ``pools`` names the NodePools for the dry runs, and ``wait`` is how many seconds to wait for a call
    from Metacontroller. ``prometheus`` has the address and the credentials from the command line.
    """
    try:
        installation.client.get("/version")
    except ClusterError as error:
        message = "No check was made, because the API server cannot be used."
        fix = "Check your kubeconfig and your credentials, for example with 'kubectl version'."
        yield Result("kubernetes", Outcome(Status.NOT_CHECKED, message, fix, str(error)))
        return
    for name, check in (versions.CHECKS | servers.CHECKS | permissions.CHECKS).items():
        yield from run(name, partial(check, installation))
    yield from check_protection(installation, pools)
    yield from check_protections_off(installation)
    yield from run("alerts", partial(check_alerts, installation))
    yield from check_dry_runs(installation, pools)
    yield from run("detached-pods", partial(check_detached_pods, installation))
    yield from run("eviction-webhook", partial(check_webhook, installation))
    yield from run("descheduler", partial(check_descheduler, installation))
    yield from check_hold_queries(installation, prometheus)
    # This group is last, because it can wait for a minute.
    yield from check_hook_calls(installation, wait)
