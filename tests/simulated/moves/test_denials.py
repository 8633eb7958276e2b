"""A move that stops because an admission webhook denies its evictions keeps the Pods, and says why."""

import json
from dataclasses import replace
from typing import override

import pytest

from hooks.cluster import transport
from tests.support.moves.nights import NEW_IMAGE, evictions, seconds_down, service, with_features
from tests.support.twin.clusters import MINUTE
from tests.support.twin.playing import TwinStage, play

pytestmark = pytest.mark.long


@pytest.mark.parametrize(
    ("status", "message"),
    [
        (400, 'admission webhook "guard.example.com" denied the request: a backup is running'),
        (429, 'admission webhook "guard.example.com" denied the request: try again'),
        (500, 'failed calling webhook "guard.example.com": connection refused'),
    ],
)
def test_the_warning_quotes_the_webhook(status: int, message: str) -> None:
    class Denying(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            if "/namespaces/web/" in request.url and "/eviction" in request.url:
                return transport.Response(status, {}, json.dumps({"message": message}).encode())
            return super().call_api(request)

    cluster = with_features(rotateDrifted=True)
    cluster = replace(cluster, arrivals=(service("web", 2), NEW_IMAGE), duration=85 * MINUTE)
    run = play(cluster, make_stage=Denying)
    (warning,) = run.messages("RotationFailed")
    assert message in warning
    assert evictions(run) == []


@pytest.mark.parametrize(
    ("part", "status"),
    [(b"", 403), (b"/spec/template", 403), (b"", 500)],
    ids=["every patch is refused", "only the restart is refused", "every patch fails"],
)
def test_an_only_pod_stays_if_its_deployment_cannot_be_restarted(part: bytes, status: int) -> None:
    class Refusing(TwinStage):
        @override
        def call_api(self, request: transport.Request) -> transport.Response:
            is_hit = request.method == "PATCH" and "/deployments/" in request.url
            if is_hit and part in (request.payload or b""):
                return transport.Response(status, {}, b'{"message": "changes are frozen"}')
            return super().call_api(request)

    cluster = with_features(rotateDrifted=True, safety={"detachPods": False})
    cluster = replace(cluster, arrivals=(service("single"), NEW_IMAGE), duration=110 * MINUTE)
    run = play(cluster, make_stage=Refusing)
    assert seconds_down(run) == 0
    assert "could not be evicted" in run.messages("RotationFailed")[0]
