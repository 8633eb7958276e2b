"""Counts the calls that the API server has served by the eviction webhook's FlowSchema."""

from hooks import names
from tests.support.real.e2e.api import Api


def dispatched(api: Api) -> float:
    """Calls in the webhook's own priority level so far."""
    return sum(
        float(line.split()[-1])
        for line in api.kubectl("get", "--raw", "/metrics").splitlines()
        if line.startswith("apiserver_flowcontrol_dispatched_requests_total{")
        and f'priority_level="{names.EVICTION_SERVER}"' in line
    )
