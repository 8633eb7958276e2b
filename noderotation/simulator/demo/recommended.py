"""The scenario ``recommended``: a night with the recommended set-up, and the way back from a bad image."""

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING, Final, override

from noderotation.forecast.recommended import RECOMMENDED_POLICY
from noderotation.output.suggest.manifest import manifest_of
from noderotation.simulator.demo import manifests, schedule
from noderotation.simulator.demo.baseline import DEFAULT_BUDGET
from noderotation.simulator.demo.imageupdate import ImageUpdate
from noderotation.simulator.demo.moveverdict import judge_way_back, move_outcome
from noderotation.simulator.demo.nodeimages import NodeImages
from noderotation.simulator.demo.report import Report
from noderotation.simulator.demo.run import SETTINGS, Demo, SetUp
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.times import parse_time

if TYPE_CHECKING:
    from noderotation.simulator.demo.view import Screen

MAX_AGE: Final = schedule.LIFETIME
"""The age at which the nodes expire with Karpenter alone, so that both runs have the same age limit."""
RESERVE: Final = timedelta(weeks=4)
WATCH_NIGHT: Final = (
    f"Watch the recommended set-up replace {manifests.SIZE} nodes at night. Each old node stays until "
    "its replacement (the successor) is Ready and its Pods run elsewhere."
)
WATCH_WAY_BACK: Final = (
    "Now watch the way back: Pods cannot start on a new machine image, so they should return to "
    "their old nodes, and no service should go down."
)


def recommended_set_up() -> SetUp:
    """Return the recommended set-up. The hook server adds the disruption budget that blocks drift."""
    pool = manifests.node_pool(MAX_AGE + RESERVE)
    pool["spec"]["disruption"]["budgets"] = [{"nodes": DEFAULT_BUDGET}]
    policy = manifests.policy()
    spec = manifest_of(replace(RECOMMENDED_POLICY, max_age=MAX_AGE))["spec"]
    spec["nodePoolSelector"] = policy["spec"]["nodePoolSelector"]
    spec["maintenanceWindows"] = policy["spec"]["maintenanceWindows"]
    spec["surge"] |= manifests.ESTIMATES
    settings = SETTINGS | {"NODEROTATION_PROTECT_LAST_REPLICA": "true"}
    return SetUp(pool, policy | {"spec": spec}, settings, MAX_AGE)


def before_the_age_limit(case: Case) -> list[str]:
    """Check that no NodeClaim was older than ``maxAge`` when it was deleted."""
    found = []
    for moment in case.deletes():
        created = parse_time(moment.change.object["metadata"]["creationTimestamp"])
        deleted = schedule.BEGIN + timedelta(seconds=moment.change.at)
        if deleted - created > MAX_AGE:
            found.append(f"NodeClaim {moment.change.name} became older than maxAge")
    return found


class RecommendedDemo(Demo):
    """One run of the scenario ``recommended``."""

    def __init__(self, seed: int, screen: Screen, pace: float) -> None:
        """Create the cluster."""
        super().__init__(seed, screen, pace, recommended_set_up())
        self._pacer.slows_first_rotation = True

    @override
    def _introduce(self) -> None:
        self._say(
            f"The policy replaces (rotates) each node before it is {MAX_AGE.days} days old, in the "
            f"maintenance windows {schedule.HOURS_TEXT}."
        )
        self._say(
            "Karpenter would expire a node four weeks later, which leaves time to fix what blocks a rotation."
        )

    @override
    def _play(self) -> Report:
        cluster = self._cluster
        verdict = self._rotate_all(WATCH_NIGHT, before_the_age_limit)
        move = None
        if verdict.is_pass:
            images = NodeImages(cluster.store, cluster.at)
            update = ImageUpdate(cluster.store, cluster.at, self._say, images)
            update.begin()
            case = self._run_window(WATCH_WAY_BACK, schedule.IMAGE_WINDOW, update.is_over)
            move = move_outcome(case, schedule.IMAGE_WINDOW.start, schedule.IMAGE_ROLLBACK)
            verdict = replace(verdict, violations=tuple(judge_way_back(case)))
        return replace(self._report(verdict), move=move, is_recommended=True)
