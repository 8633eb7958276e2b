"""Both servers on a stand-in for the API server: their routes, refusals and metrics."""

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from flask import Flask
from flask.testing import FlaskClient
from prometheus_client.parser import text_string_to_metric_families

from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.settings import Only, read_settings
from hooks.wiring import build_eviction_app, build_hook_app
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.live import POOL
from tests.support.api.standin import StandIn
from tests.support.compatibility.clusters import Cluster, merged
from tests.support.compatibility.marks import PREFIX
from tests.support.compatibility.promise import brief
from tests.support.compatibility.rotations import POLICIES, Continuation
from tests.support.compatibility.surface.outputs import shape
from tests.support.compatibility.surface.telling import listening
from tests.support.objects.singleton import deployment, evicted, replica_set, review

Json = dict[str, Any]
TOKEN: Final = {"Authorization": "Bearer s3cret", "Content-Type": "application/json"}
REVIEWS: Final = "/admission/eviction"
ENUMERATED: Final = frozenset({"outcome", "phase"})
"""Labels all of whose values are there from the beginning."""
TLS: Final = {"wsgi.url_scheme": "https"}


@contextmanager
def _servers(now: datetime) -> Iterator[tuple[FlaskClient, FlaskClient]]:
    """The hook server and the eviction server."""
    server = StandIn()
    for thing in (evicted(), replica_set(), deployment()):
        kind = thing["kind"]
        group = "/api/v1" if kind == "Pod" else "/apis/apps/v1"
        collection = f"{group}/namespaces/default/{kind.lower()}s"
        server.put(collection, thing)
    with TemporaryDirectory() as folder:
        token = Path(folder) / "token"
        token.write_text("s3cret", encoding="utf-8")
        files = {
            f"NODEROTATION_{name}_FILE": str(token) for name in ("TOKEN", "TLS_CERT", "TLS_KEY")
        }
        config = kubeconfig(Path(folder), server.url, {"token": "mine"})
        connection = connect(find_access(config))
        hooks = build_hook_app(read_settings(files), connection, lambda: now)
        eviction = build_eviction_app(
            read_settings(files, Only.EVICTION), connection, not_after=lambda: 0.0
        )
        assert isinstance(hooks, Flask)
        assert isinstance(eviction, Flask)
        try:
            yield hooks.test_client(), eviction.test_client()
        finally:
            connection.close()
            server.stop()


def servers(idle: Cluster) -> Json:
    """What each of them answers and logs; ``idle`` is a cluster to be asked about."""
    with listening() as lines, _servers(datetime.fromisoformat(idle.now)) as (hooks, eviction):
        request = json.dumps(Continuation(idle).cluster.request())
        calls = {
            "a hook": hooks.post("/sync/nodepool", data=request, headers=TOKEN),
            "no token": hooks.post("/sync/nodepool", data=request),
            "no JSON": hooks.post(
                "/sync/nodepool", data=request, headers={**TOKEN, "Content-Type": "text/plain"}
            ),
            "no request": hooks.post("/sync/nodepool", data="{}", headers=TOKEN),
            "no such path": hooks.get("/"),
            "no such method": hooks.get("/sync/nodepool"),
            "health": hooks.get("/healthz"),
            "readiness": hooks.get("/readyz"),
            "a review": eviction.post(REVIEWS, data=json.dumps(review()), environ_overrides=TLS),
            "a review of a Pod that is gone": eviction.post(
                REVIEWS, data=json.dumps(review("gone")), environ_overrides=TLS
            ),
        }
        answer = hooks.post("/sync/rotationpolicy", data=_about(idle), headers=TOKEN)
        return {
            "status": shape(json.loads(answer.data)["status"]),
            "log": lines(),
            "answers": {name: _answer(call.status_code, call.json) for name, call in calls.items()},
            "hook server": _shown(hooks),
            "eviction server": _shown(eviction),
        }


def _about(idle: Cluster) -> str:
    """A request for the status of its policy."""
    (policy,) = idle.objects[POLICIES].values()
    pools = {
        name: merged(pool, {"metadata": {"annotations": {PREFIX + "last-rotation-at": idle.now}}})
        for name, pool in idle.objects[POOL].items()
    }
    related = {
        "RotationPolicy.noderotation.io/v1alpha1": idle.objects[POLICIES],
        "NodePool.karpenter.sh/v1": pools,
    }
    request = {"controller": {}, "parent": policy, "children": {}, "related": related}
    return json.dumps({**request, "finalizing": False})


def _answer(status: int, body: Any) -> Json:
    """The members of an answer; of an error also its code."""
    return brief(status=status, members=sorted(body), code=body.get("error", {}).get("code"))


def _shown(client: FlaskClient) -> Json:
    """Routes with their methods, and the series of the metrics with their labels."""
    text = client.get("/metrics").get_data(as_text=True)
    series: Json = {}
    for family in text_string_to_metric_families(text):
        for sample in family.samples:
            labels = series.setdefault(sample.name, {"of a": family.type, "labels": {}})["labels"]
            for label, value in sample.labels.items():
                values = labels.setdefault(label, [])
                if label in ENUMERATED and value not in values:
                    values.append(value)
    rules = client.application.url_map.iter_rules()
    return {
        "routes": {rule.rule: sorted(rule.methods or ()) for rule in rules},
        "metrics": series,
    }
