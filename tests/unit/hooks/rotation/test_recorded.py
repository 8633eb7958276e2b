"""The rotation that a real Metacontroller and Karpenter went through, pass by pass.

Every sync request of the recording gets the step that its state leads to. The stub that
answered then was another program; what is live is taken from the request, with Nodes made to fit.
"""

import copy
import gzip
import json
import re
from datetime import UTC, datetime, timedelta

import pytest

from hooks import names
from hooks.cluster.reader import ApiReader
from hooks.protocol.nodepool_request import parse_sync
from hooks.rotation.model.decision import Decision
from hooks.rotation.reconcile import decide
from hooks.sync.observe import observe_request
from tests.support.api.live import CLAIM, NODE, POD, POOL, Json, Live
from tests.support.checkout import FIXTURES
from tests.support.hook_calls.calls import settings_from
from tests.support.objects.world import node, policy

RECORDING = FIXTURES / "recorded" / "rotation-with-pdb-blocked-drain.jsonl.gz"
CANDIDATE = "api-t77jf"
STAMP = re.compile(r"20[0-9]{2}-[0-9]{2}-[0-9]{2}T[0-9:]{8}Z")

STEPS = (
    (range(1, 3), "start", "none"),  # idle, four claims due
    (range(3, 4), "await-successor", "none"),  # the anchor is there
    (range(4, 5), "await-successor", "none"),  # pending, and its Node not cordoned yet
    (range(5, 23), "await-successor", "kept"),  # it waits for a node, then for its host to run it
    (range(23, 28), "decide-delete", "kept"),  # it runs on the new node
    (range(28, 29), "delete", "none"),  # the delete is decided
    (range(29, 30), "resume-delete", "none"),  # taken, and the delete isn't seen yet
    (range(30, 46), "draining", "none"),  # Karpenter drains, a budget in its way
    (range(46, 48), "completed", "none"),  # gone
)
"""Lines of the recording, the step that they lead to, what becomes of the placeholder."""


def _requests() -> list[Json]:
    with gzip.open(RECORDING, "rt") as lines:
        return [json.loads(line)["request"] for line in lines]


REQUESTS = _requests()


def _clock(upto: int) -> datetime:
    """A moment after everything that a request and those before it tell of."""
    told = [
        datetime.fromisoformat(stamp)
        for request in REQUESTS[: upto + 1]
        for part in ("object", "attachments", "related")
        for stamp in STAMP.findall(json.dumps(request.get(part, {})))
    ]
    return max(told).astimezone(UTC) + timedelta(seconds=1)


def _request(line: int) -> Json:
    request = copy.deepcopy(REQUESTS[line])
    fitting = policy("all", labels={"workload": "api"}, ageThreshold="1m", minRotationChances=1)
    fitting["spec"]["maintenanceWindows"][0] |= {"start": "00:00", "end": "24:00"}
    request["related"][names.ROTATIONPOLICY_GROUP] = {"all": fitting}
    return request


def _nodes_of(claims: Json) -> Json:
    """A Node for every claim that ever names one; the cluster knew them before the claims did."""
    everywhere = [request["related"][names.NODECLAIM_GROUP] for request in REQUESTS[1:]]
    hosts = {
        name: found[name]["status"]["nodeName"]
        for found in everywhere
        for name in found.keys() & claims.keys()
        if found[name].get("status", {}).get("nodeName")
    }
    made = {host: node(name) for name, host in hosts.items()}
    for host, each in made.items():
        each["metadata"]["name"] = host
    return made


def _live(request: Json) -> Live:
    claims = request["related"][names.NODECLAIM_GROUP] or {}
    nodes = _nodes_of(claims) | (request["related"][names.NODE_GROUP] or {})
    pods = request["attachments"][names.POD_GROUP] or {}
    pool = request["object"]
    return Live({POOL: {pool["metadata"]["name"]: pool}, CLAIM: claims, NODE: nodes, POD: pods})


def _decide(line: int) -> Decision:
    request = _request(line)
    obs = observe_request(parse_sync(json.dumps(request).encode()), _clock(line), settings_from({}))
    return decide(obs, ApiReader(_live(request).api, names.NAMESPACE))


def _listed(decision: Decision) -> str:
    """What the answer says of the placeholder: a kept one is told by its name alone."""
    if decision.placeholder is None:
        return "none"
    return "made" if "spec" in decision.placeholder else "kept"


@pytest.mark.parametrize(
    ("line", "step", "placeholder"),
    [(line, step, placeholder) for lines, step, placeholder in STEPS for line in lines],
)
def test_a_recorded_request_gets_its_step(line: int, step: str, placeholder: str) -> None:
    decision = _decide(line)
    assert (decision.step, _listed(decision)) == (step, placeholder)
    if step != "start":
        assert decision.claim == CANDIDATE


def test_every_recorded_sync_request_is_tried() -> None:
    tried = [line for lines, _, _ in STEPS for line in lines]
    assert tried == [line for line, request in enumerate(REQUESTS) if "object" in request]


def test_the_recorded_rotation_began_with_the_oldest_deadline() -> None:
    claims = REQUESTS[1]["related"][names.NODECLAIM_GROUP]
    oldest = min(claims.values(), key=lambda c: (c["metadata"]["creationTimestamp"],
                                                 c["metadata"]["name"]))  # fmt: skip
    assert _decide(1).claim == oldest["metadata"]["name"]
