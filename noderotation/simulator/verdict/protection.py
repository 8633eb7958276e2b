"""Checks that Karpenter was kept from disrupting the old node and the successor node during a rotation.

The old node must have do-not-disrupt from its cordon until its deletion. The successor must have it from then
until the old NodeClaim is gone. The successor is not checked earlier, because the history does not show when
noderotation learned of it.
"""

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Moment
from noderotation.simulator.verdict.policies import is_recreated
from noderotation.simulator.verdict.queries import DO_NOT_DISRUPT, annotation, host_of
from noderotation.simulator.verdict.rotations import Rotation


def protected_meanwhile(case: Case) -> list[str]:
    """Check that the old node and the successor have do-not-disrupt while their rotation is in progress."""
    found: list[str] = []
    hosts: dict[int, str] = {}
    for moment in case.moments():
        revision, name = moment.change.revision, moment.change.name
        surged = case.is_delete(moment) and not is_recreated(moment.world, case.pool, name)
        if moment.change.kind != "Node" and not surged:
            continue
        for number, rotation in enumerate(case.rotations):
            host = hosts.get(number, "")
            if rotation.deleted is not None and revision == rotation.deleted.revision:
                there = host_of(moment.world, rotation.claim)
                hosts[number] = "" if there is None else there["metadata"]["name"]
                found += _bare(moment, rotation.node, "candidate", revision)
                found += _bare(moment, hosts[number], "host", revision)
            elif _concerns(moment, rotation.node) and _before_the_delete(rotation, revision):
                found += _bare(moment, rotation.node, "candidate", revision)
            elif _concerns(moment, host) and _until_gone(rotation, revision):
                found += _bare(moment, host, "host", revision)
    return found


def _concerns(moment: Moment, node: str) -> bool:
    return moment.change.kind == "Node" and moment.change.name == node


def _before_the_delete(rotation: Rotation, revision: int) -> bool:
    if rotation.cordoned is None or rotation.deleted is None:
        return False
    return rotation.cordoned.revision <= revision < rotation.deleted.revision


def _until_gone(rotation: Rotation, revision: int) -> bool:
    if rotation.cleared is not None and revision >= rotation.cleared.revision:
        return False
    return rotation.gone is None or revision < rotation.gone.revision


def _bare(moment: Moment, node: str, what: str, revision: int) -> list[str]:
    found = moment.world["Node"].get(("", node))
    if found is None or annotation(found, DO_NOT_DISRUPT) == "true":
        return []
    return [f"{what} {node} may be disrupted by Karpenter at revision {revision}"]
