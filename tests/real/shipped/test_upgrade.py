"""`helm upgrade` from the previous release, whose own image runs, in the middle of a night."""

import json
import shutil
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

import pytest

from hooks import names
from noderotation.simulator.cluster.objects import uid_of
from noderotation.simulator.verdict.queries import anchors, annotation, is_leaving
from tests.support.checkout import PREVIOUS_RELEASE, ROOT
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.shapes import node
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.probes import probing
from tests.support.real.e2e.programs import metacontroller
from tests.support.real.e2e.world import World
from tests.support.real.shipped.cluster import leftovers
from tests.support.real.shipped.following import LONGEST, NIGHT, UPGRADE, zone_at
from tests.support.real.shipped.image import NAME, build
from tests.support.real.shipped.kubelet import Kubelet
from tests.support.real.shipped.shell import Shell, output
from tests.support.real.shipped.single_replicas import create_pool, outages, release_image
from tests.support.repository.manifest_files import HOOKS
from tests.support.scenarios.policies import DAYS, stamp
from tests.support.waiting import wait_until

WEEK = timedelta(weeks=1)
"""Longer than the default drift deadline, which the policy gains with the upgrade."""
NEXT_SYNC = 70.0
"""Metacontroller syncs an idle NodePool once a minute."""


@pytest.fixture
def previous(kubelet: Kubelet, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """A checkout of the previous release, whose image the kubelet has."""
    checkout, store = map(tmp_path_factory.mktemp, ("previous", "previous-image"))
    Shell(checkout, ()).run(f"git -C '{ROOT}' archive {PREVIOUS_RELEASE} | tar -x; make chart")
    kubelet.other_images[output(checkout / "release" / "version")] = build(store, checkout)
    yield checkout
    shutil.rmtree(store)


def apply_old_policy(user: Shell) -> None:
    """Apply a policy whose window is open, and that has no drift deadline in the previous release."""
    window = {"timezone": zone_at(NIGHT), "days": DAYS, "start": "02:00", "end": "07:00"}
    spec = {
        "nodePoolSelector": {},
        "maintenanceWindows": [window],
        "strategy": "MoveFirst",
        "rotateDrifted": True,
        "manageBudgets": True,
        "safety": {"canarySoak": "5s"},
    }
    policy = {"apiVersion": "noderotation.io/v1alpha1", "kind": "RotationPolicy", "spec": spec}
    user.run("kubectl apply -f -", json.dumps(policy | {"metadata": {"name": "nightly"}}))


def approach_the_end_of_the_window(world: World) -> None:
    """Let the window end in half an hour. A node past its deadline is forced only that late."""
    (window,) = world.api.get("RotationPolicy", "nightly")["spec"]["maintenanceWindows"]
    end = datetime.now(ZoneInfo(window["timezone"])) + timedelta(minutes=30)
    spec = {"maintenanceWindows": [window | {"end": f"{end:%H:%M}"}]}
    world.api.patch("RotationPolicy", "nightly", {"spec": spec})


def drifted_since(world: World) -> list[datetime]:
    conditions = (
        one for name in world.claims() for one in world.claim(name)["status"]["conditions"]
    )
    drifted = (one for one in conditions if one["type"] == "Drifted")
    return [datetime.fromisoformat(one["lastTransitionTime"]) for one in drifted]


def backdate_drift(world: World, to: datetime) -> None:
    for name in world.claims():
        conditions = world.claim(name)["status"]["conditions"]
        for condition in (one for one in conditions if one["type"] == "Drifted"):
            condition["lastTransitionTime"] = stamp(to)
        world.api.patch("NodeClaim", name, {"status": {"conditions": conditions}}, "", "status")


@pytest.mark.parametrize(
    ("plane", "reads_secrets"), [(1, "true"), (2, "false")], indirect=["plane"], scope="module"
)
def test_the_move_finishes_and_no_pod_is_forced_in_the_first_night(
    user: Shell, plane: ControlPlane, kubelet: Kubelet, previous: Path, reads_secrets: str
) -> None:
    if reads_secrets == "false" and metacontroller() is None:
        pytest.skip("only the real Metacontroller sends the token through HTTP_PROXY")
    api = plane.api
    api.apply_objects(node("system", "system"))
    with probing(api, "moving"), probing(api, "held"):
        moving = create_pool(api, "moving", {"shop": {}})
        held = create_pool(api, "held", {"training": {names.DO_NOT_DISRUPT: "true"}})
    (old,), kept, (protected,) = moving.claims(), held.claims(), held.await_lodgers("training")
    user.run(
        f"helm install noderotation {previous}/build/chart --namespace kube-system --wait"
        f" --set image.repository={NAME},recommended=true,metacontroller.install=true"
        f",metacontroller.readsSecrets={reads_secrets}"
    )
    with Recorder(api, ("Pod",)) as history:
        apply_old_policy(user)
        last_week = datetime.now(UTC).replace(microsecond=0) - WEEK
        for world in (held, moving):
            release_image(world, {"example.com/image": "2"})
            backdate_drift(world, last_week)
        # No Pod starts without the probes, so the move waits for its replacement.
        wait_until(
            "the move has made a replacement Pod",
            lambda: len(api.find("Pod", labelSelector="app=moving-shop")) == 2,
            2 * LONGEST,
        )
        assert list(anchors(moving.pool()).values()) == [old]
        assert annotation(held.pool(), names.DRIFT_SINCE) is None

        old_server = kubelet.running[HOOKS][0]
        user.follow(UPGRADE, "Upgrade with Helm")
        wait_until(
            "the new release syncs",
            lambda: bool(annotation(held.pool(), names.DRIFT_SINCE)),
            LONGEST,
        )
        assert kubelet.running[HOOKS][0] != old_server
        assert leftovers(user) == []
        assert list(anchors(moving.pool()).values()) == [old]

        with probing(api, "moving"), probing(api, "held"):
            wait_until(
                "the move is finished",
                lambda: old not in moving.claims() and not anchors(moving.pool()),
                2 * LONGEST,
            )
            assert annotation(moving.pool(), names.LAST_ROTATION_AT)
            approach_the_end_of_the_window(held)
            time.sleep(NEXT_SYNC)
            assert (held.claims(), drifted_since(held)) == (kept, [last_week])
            assert not anchors(held.pool())
            assert not is_leaving(held.claim(kept[0]))
            assert list(map(uid_of, held.await_lodgers("training"))) == [uid_of(protected)]
            history.catch_up()
            assert outages(history.changes) == set()

            # The policy does have a deadline. Only the time of the upgrade has kept it from passing.
            held.annotate_pool(drift_since=stamp(last_week))
            wait_until("the last chance begins", lambda: bool(anchors(held.pool())), LONGEST)
