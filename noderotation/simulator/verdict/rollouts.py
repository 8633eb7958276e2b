"""Checks that the graceful drain started at most one rollout for each Pod, and tracked none forever.

:mod:`.singletons` checks whether the new Pod was Ready before the old Pod was removed.
"""

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import key_of
from noderotation.simulator.verdict.queries import annotation

PREFIX = "graceful-drain.stonal.com/"
TRACKED, ROLLED_FOR = f"{PREFIX}restarted-at", f"{PREFIX}rolled-for"
LAST_POD_UID = f"{PREFIX}last-pod-uid"


def one_rollout_each(case: Case) -> list[str]:
    """Check that a Deployment is rolled out at most once for each of its Pods."""
    found: list[str] = []
    rolled: dict[tuple[str, str, str], set[str]] = {}
    for moment in case.moments():
        thing = moment.change.object
        if moment.change.kind != "Deployment":
            continue
        marker, uid = annotation(thing, ROLLED_FOR), annotation(thing, LAST_POD_UID)
        if marker is None or uid is None or marker == annotation(moment.before, ROLLED_FOR):
            continue
        for_it = rolled.setdefault((*key_of(thing), uid), set())
        for_it.add(marker)
        if len(for_it) > 1:
            place, name = key_of(thing)
            found.append(f"Deployment {place}/{name} was rolled out again for Pod {uid}")
    return found


def tracking_ends(case: Case) -> list[str]:
    """Check that no Deployment is still tracked at the end."""
    return [
        f"at the end: Deployment {place}/{name} is still tracked"
        for (place, name), deployment in case.end["Deployment"].items()
        if annotation(deployment, TRACKED) is not None
    ]
