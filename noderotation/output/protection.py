"""Format which NodePools are not protected, for ``status``, ``plan``, ``check`` and ``suggest``."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Final

from hooks.rotation.disruption.gap import Gap
from noderotation.console import printable
from noderotation.forecast.wording import named_pools
from noderotation.output.layout import Screen
from noderotation.output.one_screen import Part

_MAX_GROUPS: Final = 3


def gap_groups(gaps: Mapping[str, Gap]) -> Iterator[tuple[str, Gap]]:
    """Yield each distinct gap once, after a sentence that names its NodePools."""
    pools = defaultdict(list)
    for name, gap in gaps.items():
        pools[gap.message].append(name)
    for names in pools.values():
        yield f"{named_pools(names)} {'are' if names[1:] else 'is'} not protected.", gaps[names[0]]


def gap_sentences(gaps: Mapping[str, Gap]) -> list[str]:
    """Return a whole message for each distinct gap."""
    return [f"{subject} {gap.message}" for subject, gap in gap_groups(gaps)]


def gap_parts(gaps: Mapping[str, Gap], screen: Screen) -> list[Part]:
    """Return the gaps as one part, whose shortest form only names the NodePools."""
    if not gaps:
        return []
    groups = list(gap_groups(gaps))
    lines = []
    for subject, gap in groups[:_MAX_GROUPS]:
        lines += screen.wrap(f"{subject} {gap.cause} {gap.advice}", "", "  ")
        # Each disruption budget gets a line of its own, so that it can be copied.
        lines += (f"    - {printable(line)}" for line in gap.lines)
    for subject, _ in groups[_MAX_GROUPS:]:
        lines += screen.wrap(f"{subject} Run `noderotation status POOL` to see why.", "", "  ")
    verb = "are" if len(gaps) > 1 else "is"
    brief = f"{named_pools(gaps, _MAX_GROUPS)} {verb} not protected from Karpenter."
    # Beside several NodePools' problems, the table matters more than the advice.
    rank = 1 if len(gaps) == 1 else 3
    return [Part(rank, [lines, screen.wrap(brief, "", "  ")], is_required=True)]


def gap_fields(gaps: Mapping[str, Gap]) -> dict[str, object]:
    """Return the member ``unprotected`` of the JSON output, which is left out if there is no gap."""
    entries = [
        {
            "nodePool": name,
            "reason": gap.obstacle,
            "message": gap.message,
            # Entries for `spec.disruption.budgets` of the NodePool.
            "budgets": gap.budgets,
        }
        for name, gap in gaps.items()
    ]
    # The NodePools that are not protected, with the `budgets` to add.
    return {"unprotected": entries} if entries else {}
