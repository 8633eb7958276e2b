"""Checks that a successor node had enough capacity for the old node's Pods.

The requests are summed from the Pods. The sum leaves out init containers and overhead, so it is a lower
bound. :mod:`.lifecycle` checks whether the successor was ready.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from fractions import Fraction

from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.history import Object
from noderotation.simulator.verdict.queries import (
    SURGE_FOR,
    annotation,
    controller_of,
    is_leaving,
    label,
    node_of,
    placeholders,
    pods_on,
)

FINISHED = ("Succeeded", "Failed")
COMES_ANEW = ("DaemonSet", "Node")
"""Owners whose Pods every node has of its own."""
_AMOUNT = re.compile(
    r"([0-9]{1,20}(?:\.[0-9]{0,20})?|\.[0-9]{1,20})([numkMGTPE]|[KMGTPE]i|[eE][+-]?[0-9]{1,2})?"
)
_TENS = {"n": -9, "u": -6, "m": -3, "": 0, "k": 3, "M": 6, "G": 9, "T": 12, "P": 15, "E": 18}
_TWOS = {"Ki": 10, "Mi": 20, "Gi": 30, "Ti": 40, "Pi": 50, "Ei": 60}


def parse_amount(text: int | str) -> Fraction:
    """Return the value of a resource quantity. Raise ValueError if the text is not a quantity."""
    found = _AMOUNT.fullmatch(str(text))
    if found is None:
        raise ValueError(f"{text!r:.40} is not a valid quantity")
    number, suffix = Fraction(found[1].rstrip(".")), found[2] or ""
    if suffix in _TWOS:
        return number * (1 << _TWOS[suffix])
    tens = _TENS[suffix] if suffix in _TENS else int(suffix[1:])
    return number * Fraction(f"1e{tens}")


def room_held(case: Case) -> list[str]:
    """Check that, at each deletion, the placeholder Pod requests as much as all the Pods that must move.

    The placeholder need not request more than a new node has left after its DaemonSets.
    """
    found: list[str] = []
    for moment in case.deletes():
        name, claim = moment.change.name, moment.change.object
        holders = [pod for pod in placeholders(moment.world, name) if not is_leaving(pod)]
        held = _asked(holders)
        for resource, wanted in _wanted(pods_on(moment.world, node_of(claim)), claim).items():
            if holders and held[resource] < wanted:
                found.append(
                    f"{name} was deleted although its placeholder reserves {resource} "
                    f"{float(held[resource]):.12g}, and its Pods need {float(wanted):.12g}"
                )
    return found


def _wanted(there: Iterable[Object], claim: Object) -> Mapping[str, Fraction]:
    standing = [pod for pod in there if pod.get("status", {}).get("phase") not in FINISHED]
    leaving = [pod for pod in standing if has_to_leave(pod)]
    daemons = _asked(pod for pod in standing if controller_of(pod)[0] == "DaemonSet")
    offered = claim.get("status", {}).get("allocatable", {})
    return {
        resource: min(amount, max(parse_amount(offered[resource]) - daemons[resource], Fraction()))
        if resource in offered
        else amount
        for resource, amount in sorted(_asked(leaving).items())
    }


def has_to_leave(pod: Object) -> bool:
    """Return whether the Pod needs another node when its Node is drained."""
    is_own = label(pod, SURGE_FOR) or annotation(pod, SURGE_FOR)
    return not is_leaving(pod) and not is_own and controller_of(pod)[0] not in COMES_ANEW


def _asked(pods: Iterable[Object]) -> defaultdict[str, Fraction]:
    total: defaultdict[str, Fraction] = defaultdict(Fraction)
    for pod in pods:
        for container in pod.get("spec", {}).get("containers", ()):
            for resource, text in container.get("resources", {}).get("requests", {}).items():
                total[resource] += parse_amount(text)
    return total
