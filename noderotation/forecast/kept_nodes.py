"""Find the old nodes that keep ``do-not-disrupt`` because a release in mid-move may hide a bad image."""

from hooks.rotation.model.moves import Return
from hooks.rotation.model.name_lists import format_name_list
from hooks.rotation.model.nodepool import Pool


def kept_after_releases(pool: Pool) -> tuple[Return, ...]:
    """Return the entries of the NodePool's returns that only protect a node. Their moves never went back."""
    return tuple(each for each in pool.returns.moves if each.only_keeps_its_node)


def released_workloads(entry: Return) -> str:
    """Return the names of the workloads whose release has stopped the move."""
    return format_name_list([each.title for each in entry.failed_workloads], 3) or "a workload"


def describe_kept_node(entry: Return) -> str:
    """Return sentences that say why the node is protected, and for how long."""
    return (
        f"Node {entry.node} keeps do-not-disrupt until the new version of {released_workloads(entry)}"
        " works, or until the node is rotated. That version was released in mid-move, and did not become"
        " Ready. Either the release or the new node is at fault."
    )
