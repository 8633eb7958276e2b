"""The chart without values and a policy with only windows meet a good and a bad image by day."""

import json
import re
from contextlib import ExitStack
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import yaml

from noderotation.simulator.cluster.controllers.kubelets import REJECTED_IMAGES
from noderotation.simulator.cluster.controllers.podstatus import is_rejected
from noderotation.simulator.verdict.queries import anchors, is_leaving, returns_of
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.probes import probing
from tests.support.real.shipped.following import LONGEST, NOON, START, zone_at
from tests.support.real.shipped.kubelet import Kubelet
from tests.support.real.shipped.monitoring import (
    create_prometheus,
    evaluating,
    install_operator_kinds,
    pages,
)
from tests.support.real.shipped.shell import Shell, blocks
from tests.support.real.shipped.single_replicas import IMAGE, create_pool, outages, release_image
from tests.support.waiting import wait_until

UNTIL_THE_WINDOW = timedelta(seconds=100)
"""Rounded down to a minute, this leaves Karpenter at least four of its searches for Drifted nodes."""
SHORTER_WAITS = {
    "safety": {"canarySoak": "5s", "recoveryTimeout": "60s"},
    "surge": {"cooldownAfter": "0s"},
    "drift": {"soak": "0s"},
}
"""The defaults would take a day. The test sets these only after both moves have begun."""


def apply_policy(user: Shell, opens: datetime) -> None:
    """Apply the page's policy, with a window of four hours from that time."""
    commands = blocks(START, "sh", "Install")[2].replace("Europe/Berlin", str(opens.tzinfo))
    spec = yaml.safe_load(commands.split("END\n")[1])["spec"]
    assert spec.keys() == {"nodePoolSelector", "maintenanceWindows"}
    window = f'start: "{opens:%H:%M}", end: "{opens + timedelta(hours=4):%H:%M}"'
    user.run(re.sub(r'start: "\S+", end: "\S+"', window, commands))


def test_a_good_image_waits_for_the_window_and_a_bad_one_goes_back_and_pages(
    user: Shell, plane: ControlPlane, kubelet: Kubelet, tmp_path: Path
) -> None:
    api = plane.api
    api.apply_objects(node("system", "system"))
    install_operator_kinds(user)
    create_prometheus(user, "observability")
    with ExitStack() as stack:
        for name in ("good", "bad"):
            stack.enter_context(probing(api, name))
        good = create_pool(api, "good", {"shop": {}, "wiki": {}})
        bad = create_pool(api, "bad", {"shop": {}, "wiki": {}})
        notes = user.run(blocks(START, "sh", "Install")[1])
        assert "The Prometheus observability/main selects the alerts. Route" in notes
        prometheus = stack.enter_context(evaluating(user, f"{kubelet.hooks}:8080", tmp_path))
        history = stack.enter_context(Recorder(api, ("Pod", "NodeClaim")))
        old_good, old_bad = good.claims(), bad.claims()
        assert (len(old_good), len(old_bad)) == (2, 2)

        zone = ZoneInfo(zone_at(NOON))
        apply_policy(user, datetime.now(zone).replace(hour=2, minute=0))
        release_image(good, {"example.com/image": "2"})
        release_image(bad, {REJECTED_IMAGES: IMAGE})
        checks = json.loads(user.run("noderotation doctor --output json || :"))["checks"]
        assert [each for each in checks if each["status"] != "passed"] == []
        assert {"alerts", "protections-off"} <= {each["check"] for each in checks}

        opens = (datetime.now(zone) + UNTIL_THE_WINDOW).replace(second=0, microsecond=0)
        apply_policy(user, opens)
        wait_until(
            "a Pod fails on the bad image, and the good image is on its way",
            lambda: (
                any(map(is_rejected, api.find("Pod", labelSelector="pool=bad")))
                and good.claims() != old_good
            ),
            UNTIL_THE_WINDOW.total_seconds() + 2 * LONGEST,
        )
        api.patch("RotationPolicy", "nightly", {"spec": SHORTER_WAITS})
        wait_until("the move goes back", lambda: bool(returns_of(bad.pool())), 2 * LONGEST)
        wait_until(
            "every node has the good image",
            lambda: set(old_good).isdisjoint(good.claims()) and not anchors(good.pool()),
            3 * LONGEST,
        )
        wait_until("only the old nodes are left", lambda: bad.claims() == old_bad, LONGEST)
        wait_until("an alert fires", lambda: bool(pages(prometheus)), LONGEST)
        assert pages(prometheus) == {("NodeRotationMoveReturned", "bad")}

        history.catch_up()
        assert outages(history.changes) == set()
        for change in (each for each in history.changes if each.kind == "NodeClaim"):
            metadata = change.object["metadata"]
            if change.name not in (*old_good, *old_bad):
                assert datetime.fromisoformat(metadata["creationTimestamp"]) >= opens
            if is_leaving(change.object):
                assert change.name not in old_bad
                assert datetime.fromisoformat(metadata["deletionTimestamp"]) >= opens
