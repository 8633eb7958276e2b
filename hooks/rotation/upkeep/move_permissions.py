"""Finds out with dry runs whether noderotation may evict Pods and taint Nodes, and records the result.

The NodePool's ``move-check`` annotation shows the result to the start checks, the commands and the policy's
status. A check that has passed is repeated only before each move.
"""

from contextlib import suppress

from hooks import names
from hooks.rotation.context import View
from hooks.rotation.model.decision import Upkeep
from hooks.rotation.model.reader import Reader, ReadError
from hooks.rotation.reports.move_events import QUOTE_BEGINS, describe_refusals, not_permitted_event
from hooks.rotation.state.annotations import Changes


def check_permissions(view: View, reader: Reader, node: str) -> Changes:
    """Return the change that brings ``move-check`` up to date. The dry run of the taint uses ``node``."""
    problem = describe_refusals(reader.move_refusals(node), view.obs.settings.namespace)
    result = problem or names.MOVE_CHECK_PASSED
    # Each write causes a sync, and some webhooks put a request ID into each of their messages.
    is_same = result.partition(QUOTE_BEGINS)[0] == view.pool.move_check.partition(QUOTE_BEGINS)[0]
    return {} if is_same else {names.MOVE_CHECK: result}


def review_permissions(view: View) -> Upkeep:
    """Return the changes that check a NodePool that has not passed yet, and the Warning about a failure."""
    pool = view.pool
    if not view.policy.move_first:
        return Upkeep({names.MOVE_CHECK: None} if pool.move_check else {})
    if pool.move_check == names.MOVE_CHECK_PASSED:
        return Upkeep()
    closed = view.obs.closed_nodes
    nodes = (claim.node_name for claim in view.obs.remaining_claims if claim.ready)
    node = next((name for name in nodes if name and name not in closed), None)
    changes: Changes = {}
    if node is not None:
        with suppress(ReadError):
            changes = check_permissions(view, view.reader.briefly(), node)
    if changes or not pool.move_problem:
        return Upkeep(changes)
    return Upkeep(events=(not_permitted_event(view, pool.move_problem),))
