"""An exact solver for the number of nodes that must expire. It shares no code with the product.

All times are whole seconds from the start of the forecast.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence


def start_slots(is_open: Callable[[int], bool], end: int, interval: int, lanes: int) -> list[int]:
    """Return the starts of lanes that never rest. No schedule has its n-th start earlier than these.

    ``is_open`` may change only at full minutes, and ``interval`` must be a number of full minutes.
    """
    slots, at = [], 0
    while at < end:
        if is_open(at):
            slots += [at] * lanes
            at += interval
        else:
            at += 60
    return slots


def fewest_misses(slots: Sequence[int], latest_starts: Sequence[int]) -> int:
    """Return how many nodes are left over by a maximum matching of nodes to slots that are early enough."""
    owners: dict[int, int] = {}

    def place(node: int, tried: set[int]) -> bool:
        usable = [slot for slot, at in enumerate(slots) if at <= latest_starts[node]]
        for slot in sorted(usable, key=lambda slot: slot in owners):
            if slot not in tried:
                tried.add(slot)
                if slot not in owners or place(owners[slot], tried):
                    owners[slot] = node
                    return True
        return False

    return sum(not place(node, set()) for node in range(len(latest_starts)))


def fewest_misses_of_groups(slots: Sequence[int], nodes: Sequence[tuple[int, str]]) -> int:
    """Return how many nodes are left over if two nodes of one group never start at the same time.

    Each node is its latest start and its group. The result comes from a maximum flow.
    """
    room: defaultdict[object, Counter[object]] = defaultdict(Counter)
    for at in slots:
        room["at", at]["end"] += 1
    # No schedule needs more of the first times than there are nodes.
    for node, (latest, group) in enumerate(nodes):
        for at in sorted(set(slots))[: len(nodes)]:
            if at <= latest:
                room[node][group, at] = room[group, at]["at", at] = 1

    def push(place: object, seen: set[object]) -> bool:
        seen.add(place)
        for target, free in list(room[place].items()):
            if free and target not in seen and (target == "end" or push(target, seen)):
                room[place][target] -= 1
                room[target][place] += 1
                return True
        return False

    return sum(not push(node, set()) for node in range(len(nodes)))
