"""Rotations with the default policy and the real AWS provider. The scenarios run at the same time."""

import shlex
from collections.abc import Callable, Iterator
from contextlib import closing
from functools import partial

import pytest

from noderotation.simulator.cluster.controllers.podstatus import is_rejected
from noderotation.simulator.verdict.queries import (
    DO_NOT_DISRUPT,
    POOL_LABEL,
    RETURNS,
    VERIFICATION_FAILED,
    annotation,
    has_condition,
    is_ready,
)
from tests.support.real.aws.manifests import (
    DAEMON_REQUESTS,
    GUIDE,
    guide_example,
    quick_minimal_policy,
)
from tests.support.real.aws.mock.catalogue import SPOT
from tests.support.real.aws.mock.images import BAD_RELEASE, NEW_RELEASE, OLD_RELEASE, Image
from tests.support.real.aws.night import AwsNight
from tests.support.real.aws.nodes import EBS_ZONE
from tests.support.real.e2e.plays import Plays
from tests.support.real.shipped.shell import blocks
from tests.support.scenarios.faults import ready_after
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.wishes import ZONE, rule

CAPACITY_TYPE = "karpenter.sh/capacity-type"
TWO_CPUS = rule("karpenter.k8s.aws/instance-cpu", "In", "2")
OVER_HALF_A_NODE = "1200m"
"""With ``TWO_CPUS``, each Pod with this request needs its own node."""


def guide(night: AwsNight) -> None:
    """The guide's example and its command for a new release work exactly as they are printed."""
    night.api.apply_objects(guide_example("EC2NodeClass"))
    night.apply_pool(guide_example("NodePool"))
    apps = (night.app("web", "400m", replicas=2), night.app("single", "400m"))
    for app in apps:
        app["spec"]["template"]["spec"]["nodeSelector"] = {POOL_LABEL: night.name}
    night.run(*apps)
    policy = quick_minimal_policy(night.name, night.stage.now())
    # The NodePools of all other scenarios have this label.
    unlabelled = {"key": "pool", "operator": "DoesNotExist"}
    policy["spec"]["nodePoolSelector"] = {"matchExpressions": [unlabelled]}
    night.api.apply_objects(policy)
    (command,) = blocks(GUIDE, "sh", "How a new AMI reaches the nodes")
    night.api.kubectl(*shlex.split(command.removeprefix("kubectl")))
    _each_node_is_rotated_at_the_first_attempt(night)

    (new,) = night.running()
    assert night.api.get("Node", new.node_name)["status"]["allocatable"]["pods"] == "29"
    on_node = f"spec.nodeName={new.node_name},metadata.namespace=kube-system"
    assert len(night.api.find("Pod", fieldSelector=on_node)) == len(DAEMON_REQUESTS)


def two_architectures(night: AwsNight) -> None:
    """Each node ends on the new release's AMI for its architecture."""
    night.add_node_class()
    night.add_pool()
    apps = []
    for architecture in ("amd64", "arm64"):
        app = night.app(architecture, "500m", replicas=2)
        app["spec"]["template"]["spec"]["nodeSelector"]["kubernetes.io/arch"] = architecture
        apps.append(app)
    night.run(*apps)
    night.govern()
    night.pin(NEW_RELEASE)
    _each_node_is_rotated_at_the_first_attempt(night)
    images = {}
    for claim in map(night.world.claim, night.world.claims()):
        images[claim["metadata"]["labels"]["kubernetes.io/arch"]] = claim["status"]["imageID"]
    assert images == {
        "amd64": Image(NEW_RELEASE, "amd64").id,
        "arm64": Image(NEW_RELEASE, "arm64").id,
    }


def bad_ami(night: AwsNight) -> None:
    """The scout goes back. Neither the rollback nor a later release needs a command."""
    night.add_node_class()
    night.add_pool(TWO_CPUS)
    with night.stage.probing():
        night.run(night.deployment("web", OVER_HALF_A_NODE, replicas=2))
        night.govern(safety={"recoveryTimeout": "30s"})
        night.pin(BAD_RELEASE)
        night.wait_until("a moved Pod fails", lambda: any(map(is_rejected, night.world.pods())))
        night.await_the_end()
        night.await_recovery()
        assert night.stopped() == ["web"]
        assert night.running() == night.old_instances
        assert "the NodePool records a return" in _traces_of_failure(night)

        night.pin(OLD_RELEASE)
        try:
            night.wait_until("the NodePool has recovered", lambda: not _traces_of_failure(night))
        except TimeoutError as error:
            error.add_note(", ".join(_traces_of_failure(night)))
            raise
        assert night.stopped() == ["web"]
        assert night.running() == night.old_instances

        night.pin(NEW_RELEASE)
        night.await_rotation()
        assert [instance.image.release for instance in night.running()] == [NEW_RELEASE] * 2


def _has_drifted_node(night: AwsNight) -> bool:
    claims = night.api.find("NodeClaim", labelSelector=f"pool={night.name}")
    return any(has_condition(claim, "Drifted") for claim in claims)


def _traces_of_failure(night: AwsNight) -> list[str]:
    traces = []
    pool = night.world.pool()
    if annotation(pool, RETURNS):
        traces.append("the NodePool records a return")
    if annotation(pool, VERIFICATION_FAILED):
        traces.append("the NodePool is halted")
    if _has_drifted_node(night):
        traces.append("a node is Drifted")
    for node in night.api.find("Node", labelSelector=f"pool={night.name}"):
        if annotation(node, DO_NOT_DISRUPT):
            traces.append("a node is protected")
        if node["spec"].get("taints"):
            traces.append("a node is cordoned or tainted")
    return traces


def spot_interruption(night: AwsNight) -> None:
    """The successor is interrupted in mid-move, and EC2 has no capacity. The Pods return to the old node."""
    night.add_node_class(private_network=True)
    night.add_pool()
    database = night.app("db", "500m")
    database["kind"] = "StatefulSet"
    database["spec"]["template"]["metadata"]["annotations"] = ready_after("30s")
    night.run(database, night.app("web", "300m", replicas=2))
    (old,) = night.old_instances
    night.govern()
    night.pin(NEW_RELEASE)

    def database_starts_elsewhere() -> bool:
        pod = night.api.find_one("Pod", f"{night.name}-db-0", NAMESPACE)
        if pod is None or is_ready(pod):
            return False
        return pod["spec"].get("nodeName") not in {None, old.node_name}

    night.wait_until("the database starts on the successor", database_starts_elsewhere)
    (successor,) = night.launched()
    assert successor.offering.capacity_type == SPOT
    assert night.is_cordoned(old.node_name)
    night.cloud.sell_out(night.network, lambda _: True)
    night.interrupt(successor)

    # A wait times out long before the 15 minutes of `recoveryTimeout` could uncordon the node.
    night.wait_until("the old node is uncordoned", lambda: not night.is_cordoned(old.node_name))
    night.await_the_end()
    night.await_recovery()
    assert {pod["spec"]["nodeName"] for pod in night.world.pods()} == {old.node_name}
    assert night.running() == [old]


def slow_shutdown(night: AwsNight) -> None:
    """The second node is rotated while the first node's empty instance is still shutting down."""
    night.add_node_class()
    night.add_pool(TWO_CPUS)
    night.run(night.app("web", OVER_HALF_A_NODE, replicas=2))
    for instance in night.old_instances:
        instance.shuts_down_slowly = True
    night.govern()
    night.pin(NEW_RELEASE)

    def shutting_down() -> int:
        return sum(instance.state == "shutting-down" for instance in night.old_instances)

    night.stage.wait_until("the first old instance shuts down", lambda: shutting_down() >= 1)
    night.stage.wait_until("both old instances shut down", lambda: shutting_down() == 2)
    assert len(night.world.claims()) == 4
    for instance in night.old_instances:
        instance.shuts_down_slowly = False
    _each_node_is_rotated_at_the_first_attempt(night)


def zonal_volume(night: AwsNight, zone_label: str) -> None:
    """The successor is in the zone of a Pod's volume, although that zone is the most expensive."""
    night.add_node_class()
    night.add_pool()
    zone = night.network.zones[-1]
    night.run(night.app_with_volume("db", zone_label, zone))
    night.run(night.app("web", "100m", replicas=2))
    night.govern()
    night.pin(NEW_RELEASE)
    _each_node_is_rotated_at_the_first_attempt(night)
    assert [instance.offering.zone for instance in night.launched()] == [zone]


def zone_spread(night: AwsNight) -> None:
    """Pods that must spread over the zones get a successor in each zone, and not only in the cheapest."""
    night.add_node_class()
    # Without the list of zones, Karpenter would try to spread the Pods to the private networks too.
    night.add_pool(TWO_CPUS, rule(ZONE, "In", *night.network.zones))
    web = night.app("web", OVER_HALF_A_NODE, replicas=3)
    spread = {
        "topologyKey": ZONE,
        "maxSkew": 1,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": web["spec"]["selector"],
    }
    web["spec"]["template"]["spec"]["topologySpreadConstraints"] = [spread]
    night.run(web)
    night.govern()
    night.pin(NEW_RELEASE)
    _each_node_is_rotated_at_the_first_attempt(night)
    assert {instance.offering.zone for instance in night.launched()} == set(night.network.zones)


def weighted_pools(night: AwsNight) -> None:
    """The successor of an on-demand node is in the spot NodePool, which has the higher weight."""
    night.add_node_class()
    night.add_pool(rule(CAPACITY_TYPE, "In", "on-demand"), suffix="-fallback")
    night.run(night.app("web", "500m", replicas=2))
    night.add_pool(rule(CAPACITY_TYPE, "In", SPOT), suffix="-spot", weight=10)
    night.govern(surge={"successorNodePools": {"matchLabels": {"pool": night.name}}})
    night.pin(NEW_RELEASE)
    _each_node_is_rotated_at_the_first_attempt(night)
    assert [instance.offering.capacity_type for instance in night.launched()] == [SPOT]


def retired_pool(night: AwsNight) -> None:
    """The Pods of a NodePool with a limit of 0 move to the one that replaces it, which has no nodes yet."""
    night.add_node_class()
    night.add_pool(TWO_CPUS, suffix="-old")
    night.run(night.app("web", OVER_HALF_A_NODE, replicas=2))
    night.add_pool(TWO_CPUS, suffix="-new")
    night.api.patch("NodePool", f"{night.name}-old", {"spec": {"limits": {"cpu": "0"}}})
    night.govern(surge={"successorNodePools": {"matchLabels": {"pool": night.name}}})
    night.pin(NEW_RELEASE)
    _each_node_is_rotated_at_the_first_attempt(night)
    assert {instance.tags[POOL_LABEL] for instance in night.running()} == {f"{night.name}-new"}


def _each_node_is_rotated_at_the_first_attempt(night: AwsNight) -> None:
    night.await_rotation()
    nodes = len(night.old_instances)
    assert night.attempts() == nodes
    assert [instance.image.release for instance in night.launched()] == [NEW_RELEASE] * nodes


SCENARIOS: dict[str, Callable[[AwsNight], None]] = {
    "default": guide,
    "two-architectures": two_architectures,
    "bad-ami": bad_ami,
    "spot-interruption": spot_interruption,
    "slow-shutdown": slow_shutdown,
    "volume-with-zone-label": partial(zonal_volume, zone_label=ZONE),
    "volume-with-ebs-label": partial(zonal_volume, zone_label=EBS_ZONE),
    "zone-spread": zone_spread,
    "weighted": weighted_pools,
    "retired": retired_pool,
}
"""The scenarios by the name of their NodePool. No name may be the beginning of another."""


@pytest.fixture(scope="module")
def plays(selected: list[str], new_night: Callable[[str], AwsNight]) -> Iterator[Plays]:
    def play(name: str) -> None:
        night = new_night(name)
        try:
            SCENARIOS[name](night)
            night.verify_safety()
        finally:
            night.remove()

    with closing(Plays({name: partial(play, name) for name in selected}, len(selected))) as started:
        yield started


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_rotation(name: str, plays: Plays) -> None:
    plays.outcome(name)
