"""Sets Karpenter up to replace nodes only in the maintenance windows, without noderotation."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from tests.support.scenarios.stage import Object
from tests.support.twin.clusters import DAY, EVERY_DAY, HOUR, MONDAY, Cluster


def drift_budgets(cluster: Cluster) -> list[Object]:
    """Return the NodePool disruption budgets that block drift outside the windows, and in the exclusion."""
    opens, closes = cluster.hours
    budgets = [_block(f"0 {closes} * * *", DAY - (closes - opens) * HOUR)]
    # In a cron expression, Sunday is 0.
    other_days = [str((n + 1) % 7) for n, day in enumerate(EVERY_DAY) if day not in cluster.days]
    if other_days:
        budgets.append(_block(f"0 0 * * {','.join(other_days)}", DAY))
    if cluster.exclusion:
        start, end = cluster.exclusion
        budgets.append(_block(f"0 0 {start.day} {start.month} *", end - start))
    return budgets


def _block(schedule: str, duration: timedelta) -> Object:
    hours = f"{duration // HOUR}h"
    return {"nodes": "0", "reasons": ["Drifted"], "schedule": schedule, "duration": hours}


def template_edits(cluster: Cluster) -> Iterator[datetime]:
    """Yield one time in each lifetime. A window opens between the first of them and the first expiry."""
    first_node = MONDAY + min(arrival.after for arrival in cluster.arrivals)
    moment = first_node + cluster.lifetime - cluster.longest_wait
    # An edit whose nodes would not yet have expired at the end would count against this set-up alone.
    while moment + cluster.longest_wait < cluster.end:
        yield moment
        moment += cluster.lifetime
