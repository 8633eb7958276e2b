"""``status`` explains why an invalid ``workloads`` annotation makes other nodes wait."""

from __future__ import annotations

import pytest

from hooks import names
from tests.cli.conftest import Run
from tests.cli.test_resume import POLICIES, policy
from tests.cluster.standin import StandIn
from tests.cluster.things import CLAIMS, POOLS, claim, ours, pool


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
