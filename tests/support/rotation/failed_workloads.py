"""Builds a workload whose move went back."""

from datetime import timedelta

from hooks.rotation.model.moves import FailedWorkload, Return
from hooks.rotation.model.records import Workload
from hooks.rotation.model.verdicts import Cause
from tests.support.forecast.dumps import NOW, Object, pod

WEB = Workload("shop", "Deployment", "web")
OWN_FAULT = FailedWorkload("web", Cause.WORKLOAD, workload=WEB)


def web(*, ready: bool = True) -> Object:
    found = pod("web", "a")
    found["metadata"]["labels"]["pod-template-hash"] = "5d8"
    found["status"]["conditions"][0]["status"] = str(ready)
    return found


def went_back(*failures: FailedWorkload, hours: float = 2.5) -> Return:
    keys = tuple(each.key for each in failures)
    return Return("a", "a", NOW + timedelta(hours=hours), keys, failures=failures)
