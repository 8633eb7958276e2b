"""Every route that the manifests name is served, on the one clock that was injected."""

import json
from datetime import datetime
from pathlib import Path

from flask import Flask

from hooks import names
from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.settings import Only, read_settings
from hooks.wiring import build_eviction_app, build_hook_app
from noderotation.simulator.in_process import WEBHOOK_PATH
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.drain.webhook_files import FILES
from tests.support.hook_calls.fixtures import DEPLOYMENT, EVICTION, ROTATIONPOLICY, load
from tests.support.objects.world import Json

TLS = {"wsgi.url_scheme": "https"}


def served(tmp_path: Path, url: str, now: datetime, **variables: str) -> Flask:
    token = tmp_path / "hook-token"
    token.write_text("s3cret")
    settings = read_settings({"NODEROTATION_TOKEN_FILE": str(token), **variables})
    app = build_hook_app(settings, connect(find_access(kubeconfig(tmp_path, url, {}))), lambda: now)
    assert isinstance(app, Flask)
    return app


def post(app: Flask, path: str, body: Json) -> Json:
    answer = app.test_client().post(path, json=body, headers={"Authorization": "Bearer s3cret"})
    assert answer.status_code == 200, answer.text
    decoded: Json = json.loads(answer.data)
    return decoded


def test_a_policy_is_answered_by_the_injected_clock_without_any_call_of_the_api(
    tmp_path: Path,
    nobody: str,
) -> None:
    fixture = load(ROTATIONPOLICY, "before-the-window")
    app = served(tmp_path, nobody, datetime.fromisoformat(fixture.now))
    assert post(app, names.SYNC_ROTATIONPOLICY, fixture.request) == fixture.expected["answer"]
    related = post(app, names.CUSTOMIZE_ROTATIONPOLICY, {"parent": fixture.request["parent"]})
    assert [rule["resource"] for rule in related["relatedResources"]] == [
        "rotationpolicies",
        "nodepools",
    ]


def test_a_suspended_server_says_so_in_the_status(tmp_path: Path, nobody: str) -> None:
    fixture = load(ROTATIONPOLICY, "before-the-window")
    now = datetime.fromisoformat(fixture.now)
    app = served(tmp_path, nobody, now, NODEROTATION_SUSPEND="true")
    status = post(app, names.SYNC_ROTATIONPOLICY, fixture.request)["status"]
    assert status["heldBy"] == "NODEROTATION_SUSPEND"


def test_a_tracked_deployment_is_answered_by_the_injected_clock(
    tmp_path: Path, nobody: str
) -> None:
    fixture = load(DEPLOYMENT, "rolling")
    app = served(tmp_path, nobody, datetime.fromisoformat(fixture.now))
    assert post(app, names.SYNC_DEPLOYMENT, fixture.request) == fixture.expected["answer"]
    shown = app.test_client().get(names.METRICS).text
    assert 'gracefuldrain_rollouts_total{outcome="completed"} 0.0' in shown
    assert "gracefuldrain_evictions_total" not in shown
    refused = app.test_client().post(names.SYNC_DEPLOYMENT, json=fixture.request)
    assert refused.status_code == 401


def eviction_server(tmp_path: Path, url: str, now: datetime) -> Flask:
    settings = read_settings(FILES, Only.EVICTION)
    connection = connect(find_access(kubeconfig(tmp_path, url, {})))
    app = build_eviction_app(settings, connection, lambda: now, lambda: 1796025600.0)
    assert isinstance(app, Flask)
    return app


def test_an_eviction_is_answered_only_over_tls(tmp_path: Path, nobody: str) -> None:
    fixture = load(EVICTION, "dry-run-of-the-request")
    client = eviction_server(tmp_path, nobody, datetime.fromisoformat(fixture.now)).test_client()
    path = WEBHOOK_PATH
    answer = client.post(path, json=fixture.request, environ_overrides=TLS)
    assert (answer.status_code, answer.json) == (200, fixture.expected["answer"])
    assert client.post(path, json=fixture.request).status_code == 404
    shown = client.get(names.METRICS).text
    assert "\ngracefuldrain_certificate_not_after_timestamp 1.7960256e+09\n" in shown
    assert 'gracefuldrain_evictions_total{decision="allow",reason="DryRun"} 1.0' in shown
    assert 'noderotation_hook_duration_seconds_count{hook="/admission/eviction"' in shown


def test_the_eviction_server_serves_no_hook_and_needs_an_api_server(
    tmp_path: Path, nobody: str
) -> None:
    client = eviction_server(
        tmp_path, nobody, datetime.fromisoformat("2026-11-29T20:00:00Z")
    ).test_client()
    for path in (names.SYNC_NODEPOOL, names.SYNC_DEPLOYMENT, names.CUSTOMIZE_NODEPOOL):
        assert client.post(path, json={}, environ_overrides=TLS).status_code == 404
    assert client.get(names.HEALTHZ).status_code == 200
    assert client.get(names.READYZ).status_code == 503
