"""One random world from its seed to its history, with the true hook server on the embedded cluster."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from random import Random

from hooks import names
from noderotation.simulator.cluster.controller import Pace
from noderotation.simulator.cluster.objects import name_of
from noderotation.simulator.verdict.history import Change
from noderotation.simulator.verdict.queries import ANCHOR, annotation
from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.manifests import NAMESPACE
from tests.support.scenarios.policies import policy
from tests.support.scenarios.reports import about
from tests.support.scenarios.stage import Object
from tests.support.scenarios.wishes import CAPACITY, FAMILY, ZONE
from tests.support.soak.fleet import NAME, Fleet, draw_fleet, strategy_of
from tests.support.soak.troubles import TROUBLES, TROUBLES_OF_MOVES, Trouble

PACE = Pace(register=timedelta(seconds=10))
"""A node takes six times as long as a Pod: who has to wait for one stands out."""
ATTEMPTS = 3
"""The third asks for the least."""
LONGEST = 7200.0


@dataclass(frozen=True, slots=True)
class Played:
    """A world's history; after revision ``asked`` the claims of ``due`` were to be renewed."""

    changes: Sequence[Change]
    pools: tuple[str, ...]
    troubles: tuple[Trouble, ...]
    asked: int
    due: frozenset[str]
    left: frozenset[str]


def play(seed: int) -> Played:
    """Play until each node that is due is gone, was refused, or has had its attempts."""
    lot = Random(seed)
    fleet = draw_fleet(lot)
    with EmbeddedStage(NAME, pace=PACE, seed=seed) as stage:
        stage.cluster.karpenter.context.catalogue = fleet.catalogue
        # No promise is about the status of policies, and writing it takes its time.
        (status,) = stage.api.find("CompositeController")
        stage.api.delete("CompositeController", name_of(status))
        for wave in fleet.waves:
            stage.api.apply_objects(*wave)
            stage.pause(60)
            _drop_what_never_ran(stage)
        claims = sorted(_claims(stage))
        due = frozenset(lot.sample(claims, min(len(claims), lot.choice((1, 2, 3)))))
        strategy = strategy_of(seed)
        policies = [policy(pool, surge=_surge(lot), strategy=strategy) for pool in fleet.pools]
        possible = (*TROUBLES, *TROUBLES_OF_MOVES) if strategy == "MoveFirst" else TROUBLES
        troubles = tuple(one for one in possible if _befalls(one, stage, fleet, seed))
        asked = stage.cluster.store.revision
        for claim in sorted(due):
            stage.api.patch("NodeClaim", claim, {"metadata": {"annotations": {names.DUE: "true"}}})
        stage.api.apply_objects(*policies)
        stage.wait_until(f"the end of world {seed}", lambda: _is_over(stage, due), LONGEST)
        stage.pause(5)
        return Played(stage.changes, fleet.pools, troubles, asked, due, due & _claims(stage))


def _befalls(trouble: Trouble, stage: EmbeddedStage, fleet: Fleet, seed: int) -> bool:
    """Each has a lot of its own, so that one more leaves the rest of a seed's world as it was."""
    lot = Random(f"{seed} {trouble.befall.__name__}")
    drawn = lot.random() < trouble.chance
    if drawn:
        trouble.befall(stage, fleet, lot)
    return drawn


def _surge(lot: Random) -> Object:
    keys = lot.choice((None, None, [CAPACITY], [ZONE, FAMILY]))
    return {
        "readyTimeout": "150s",
        "retryBackoff": "1m",
        "cordon": lot.choice(("AtOnce", "AtOnce", "WhenReady")),
        **({"matchNodeRequirements": {"required": keys}} if keys else {}),
    }


def _drop_what_never_ran(stage: EmbeddedStage) -> None:
    """Wishes that are drawn by lot may contradict each other; fewer replicas never do."""
    for kind in ("Deployment", "StatefulSet"):
        for work in stage.api.find(kind):
            ready = {"spec": {"replicas": work["status"].get("readyReplicas", 0)}}
            stage.api.patch(kind, name_of(work), ready, NAMESPACE)
    stage.pause(30)


def _claims(stage: EmbeddedStage) -> set[str]:
    return set(map(name_of, stage.api.find("NodeClaim")))


def _is_over(stage: EmbeddedStage, due: frozenset[str]) -> bool:
    told = Counter((event["reason"], about(event)) for event in stage.api.find("Event"))
    left = due & _claims(stage)
    anchors = {annotation(pool, ANCHOR) for pool in stage.api.find("NodePool")}
    if not anchors <= {None, *left}:
        return False
    for claim in left:
        if told["NoSuccessorPossible", claim] or told["RotationFailed", claim] >= ATTEMPTS:
            continue
        if anchors != {None} or not _is_set_aside(stage, claim):
            return False
    return True


def _is_set_aside(stage: EmbeddedStage, claim: str) -> bool:
    """Return whether the node's move has failed, or a failed Pod may keep the node from being tried."""
    if annotation(stage.api.get("NodeClaim", claim), names.MOVED_IN_VAIN):
        return True
    # A Pod that fails after its move has been stopped is recorded as after a drain.
    records = (names.RETURNS, names.UNRECOVERED, names.VERIFICATION_FAILED)
    return any(annotation(pool, key) for pool in stage.api.find("NodePool") for key in records)
