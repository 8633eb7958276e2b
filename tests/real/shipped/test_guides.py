"""Follows both guides in their order, in a cluster where Karpenter would replace a Drifted node at once."""

import json
import time
from collections.abc import Iterator
from dataclasses import dataclass

import pytest

from hooks.protocol.karpenter import parse_nodepool
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.world import World
from tests.support.real.shipped.cluster import furnish
from tests.support.real.shipped.following import (
    LONGEST,
    NIGHT,
    NOON,
    PRODUCTION,
    START,
    UPGRADE,
    zone_at,
)
from tests.support.real.shipped.kubelet import Kubelet
from tests.support.real.shipped.shell import Shell, blocks
from tests.support.waiting import wait_until

PATIENCE = 25.0
"""Karpenter looks for nodes to disrupt every ten seconds, and begins with drift without further checks."""


@dataclass(frozen=True)
class Reader:
    """A user at noon, whose cluster has a NodePool that never expires nodes, and an ordinary one."""

    user: Shell
    pools: list[World]

    def claims(self) -> set[str]:
        return {claim for pool in self.pools for claim in pool.claims()}

    def follow(self, page: str, heading: str, warns_of: tuple[str, ...] = ()) -> str:
        """Type the commands below a heading, with the user's own time zone, and return all their output.

        If the commands run `doctor`, it must warn of the checks ``warns_of``, and pass all others.
        """
        commands = "".join(blocks(page, "sh", heading)).replace("UTC", zone_at(NOON))
        # A reader runs `doctor` in the next window, long after the first sync of the NodePool.
        synced = "kubectl wait --for=create nodeinventory/api --timeout=3m"
        commands = commands.replace(
            "noderotation doctor", f"{synced}; noderotation doctor -o json >doctor || :"
        )
        # The logs would come from a kubelet, and this cluster has none.
        commands = commands.replace("--tail=-1", "--tail=-1 || :")
        output = self.user.run(f"{{\n{commands}}} 2>&1")
        if "doctor" in commands:
            checks = json.loads(self.user.run("cat doctor"))["checks"]
            others = {(e["check"], e["status"]) for e in checks if e["status"] != "passed"}
            assert others == {(check, "warning") for check in warns_of}, checks
        return output

    def await_protection(self, pool: World) -> None:
        """Wait until the hook server has blocked Karpenter's drift in the NodePool."""
        wait_until("the drift block", lambda: parse_nodepool(pool.pool()).drift_is_held, LONGEST)

    def verify_that_drift_waits_for_the_night(self, old: set[str]) -> None:
        """Wait until the ``old`` NodeClaims are Drifted, see that they stay, and then open the window."""
        self.user.run("kubectl wait nodeclaims --all --for=condition=Drifted --timeout=2m")
        time.sleep(PATIENCE)
        assert self.claims() == old
        assert "deletionTimestamp" not in self.user.run("kubectl get nodeclaims --output=json")
        # Only the pauses are shortened, which would otherwise take a day.
        pauses = {"surge": {"cooldownAfter": "0s"}, "safety": {"canarySoak": "5s"}}
        quick = {"spec": pauses | {"drift": {"soak": "0s"}}}
        night = [
            {
                "op": "replace",
                "path": "/spec/maintenanceWindows/0/timezone",
                "value": zone_at(NIGHT),
            }
        ]
        patch = "kubectl patch $(kubectl get rotpol --output=name)"
        self.user.run(f"{patch} --type=merge --patch '{json.dumps(quick)}'")
        self.user.run(f"{patch} --type=json --patch '{json.dumps(night)}'")
        wait_until("every node is replaced", lambda: self.claims().isdisjoint(old), 2 * LONGEST)
        for pool in self.pools:
            pool.await_settled()

        def rotated() -> set[str]:
            records = json.loads(self.user.run("kubectl get rotationrecords --output=json"))[
                "items"
            ]
            return {
                e["spec"]["node"]["nodeClaim"] for e in records if e["spec"]["outcome"] == "Rotated"
            }

        wait_until("the history shows that noderotation did it", lambda: old <= rotated(), LONGEST)


@pytest.fixture(scope="module")
def pools(plane: ControlPlane, kubelet: Kubelet) -> list[World]:
    del kubelet
    return [
        furnish(plane, 2, expireAfter="Never", terminationGracePeriod=None),
        furnish(plane, 1, "web", terminationGracePeriod=None),
    ]


@pytest.fixture
def reader(user: Shell, pools: list[World]) -> Iterator[Reader]:
    for pool in pools:
        pool.await_settled()
    yield Reader(user, pools)
    user.follow(UPGRADE, "Remove with Helm")


def test_the_production_guide(reader: Reader) -> None:
    old = reader.claims()
    reader.follow(PRODUCTION, "1. Write a policy")
    reader.follow(PRODUCTION, "2. Prepare the NodePool")
    reader.follow(
        PRODUCTION, "3. Do a dry run", warns_of=("protection", "protections-off", "alerts")
    )
    assert reader.user.run("kubectl get rotpol -o jsonpath={..spec.dryRun}") == "true"
    assert "Between windows" in reader.follow(PRODUCTION, "4. Enable one NodePool")
    reader.await_protection(reader.pools[0])
    reader.pools[0].amend_template(terminationGracePeriod="3h")

    reader.follow(PRODUCTION, "5. Enable all NodePools")
    reader.await_protection(reader.pools[1])
    reader.pools[1].amend_template(terminationGracePeriod="3h")
    reader.verify_that_drift_waits_for_the_night(old)


def test_the_install_page(reader: Reader) -> None:
    old = reader.claims()
    _, install, policy, _ = (block.strip() for block in blocks(START, "sh", "Install"))
    reader.user.run(install)
    reader.user.run(policy.replace("Europe/Berlin", zone_at(NOON)))
    for pool in reader.pools:
        reader.await_protection(pool)
        pool.amend_template(terminationGracePeriod="2h")
    reader.verify_that_drift_waits_for_the_night(old)
