"""The API paths that `doctor` reads, and the metrics that it finds behind them."""

import itertools
from collections.abc import Callable

from tests.support.api.standin import Reply, Seen
from tests.support.repository.manifest_files import HOOKS, SYSTEM

DEPLOYMENT = f"/apis/apps/v1/namespaces/{SYSTEM}/deployments/{HOOKS}"
PODS = f"/api/v1/namespaces/{SYSTEM}/pods"
PROXY = f"{PODS}/hooks-1:8080/proxy/metrics"
CONTROLLERS = "/apis/metacontroller.k8s.io/v1alpha1"
DECORATOR = f"{CONTROLLERS}/decoratorcontrollers/node-rotation"
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
BINDINGS = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"
META_PODS = "/api/v1/namespaces/meta/pods"
POLICIES = "/apis/noderotation.io/v1alpha1/rotationpolicies"


def counter(line: str, step: int = 1) -> Callable[[Seen], Reply]:
    values = itertools.count(7, step)
    return lambda _: Reply(200, f"# TYPE\n{line} {next(values)}.0\n".encode())


def calls(status: int, step: int = 1) -> Callable[[Seen], Reply]:
    labels = f'hook="/sync/nodepool",status="{status}"'
    return counter(f"noderotation_hook_duration_seconds_count{{{labels}}}", step)
