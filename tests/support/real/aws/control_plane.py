"""The real control plane, with Karpenter's AWS provider in place of its KWOK provider."""

from collections.abc import Callable
from typing import override

from tests.support.real.aws.isolation import start_provider
from tests.support.real.aws.mock.zones import CLUSTER
from tests.support.real.e2e.control_plane import THRIFTY, Begun, ControlPlane
from tests.support.real.e2e.processes import answers
from tests.support.real.e2e.programs import (
    AWS_PROGRAMS,
    AWS_PROVIDER,
    aws_provider_source,
    programs,
)


class AwsControlPlane(ControlPlane):
    """A control plane whose Karpenter calls the mock of AWS on ``mock_port``."""

    def __init__(self, mock_port: int, say: Callable[[str], None]) -> None:
        super().__init__(programs(say, AWS_PROGRAMS), say)
        self._mock_port = mock_port

    @override
    def _define_karpenters_kinds(self) -> None:
        self.api.apply(aws_provider_source() / "pkg" / "apis" / "crds")

    @override
    def _karpenter(self, metrics: int, probes: int) -> Begun:
        settings = {
            **THRIFTY,
            "KUBECONFIG": str(self.kubeconfig),
            "DISABLE_LEADER_ELECTION": "true",
            "METRICS_PORT": str(metrics),
            "HEALTH_PROBE_PORT": str(probes),
            "CLUSTER_NAME": CLUSTER,
            "CLUSTER_ENDPOINT": self.url,
            "INTERRUPTION_QUEUE": CLUSTER,
        }
        program = self._programs[AWS_PROVIDER.name]
        child = start_provider(program, self.logs, self._mock_port, settings)
        self._running.callback(child.stop)
        return child, answers(f"http://127.0.0.1:{probes}/readyz")
