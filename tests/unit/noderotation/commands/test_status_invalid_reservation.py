"""``status`` explains why an invalid ``workloads`` annotation makes other nodes wait."""

import pytest

from hooks import names
from tests.support.api.standin import StandIn
from tests.support.api.things import CLAIMS, POOLS, claim, ours, pool
from tests.support.commands.policies import POLICIES, policy
from tests.support.commands.running import Run


@pytest.mark.parametrize(("value", "is_named"), [("garbage", True), ("0123abcd", False)])
def test_status_names_the_annotation(
    server: StandIn, run: Run, value: str, *, is_named: bool
) -> None:
    anchor = ours(active_rotation="api-1", active_rotation_uid="uid-api-1")
    server.put(POOLS, pool("api", anchor | {names.WORKLOADS: value}))
    server.put(CLAIMS, claim("api-1", ours(state="pending")))
    server.put(POLICIES, policy())
    done = run("status", "--all")
    assert done.exit_code == 0
    text = " ".join(done.stdout.split())
    assert (f"{names.WORKLOADS} of NodePool api is invalid" in text) is is_named
