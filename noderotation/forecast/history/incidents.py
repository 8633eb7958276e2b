"""Select and describe the failed verifications, halts, holds and repairs of a period."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from hooks.history.model import DEAD_PODS_EVICTED, HALTED, ON_HOLD, VERIFICATION_FAILED, Incident
from noderotation.forecast.history.archive import Archive
from noderotation.forecast.history.period import Period
from noderotation.forecast.wording import counted

_NOUNS: Final = {
    VERIFICATION_FAILED: "failed verification",
    HALTED: "halt",
    ON_HOLD: "hold",
    DEAD_PODS_EVICTED: "repair",
}


class PoolIncident(NamedTuple):
    """An incident with the name of its NodePool."""

    pool: str
    incident: Incident

    def describe(self, period: Period) -> str:
        """Return sentences that say what happened, as far as it had happened by the end of the period."""
        incident = self.incident
        at = period.minute(self.incident.at)
        if incident.type == ON_HOLD:
            return f"{at}: NodePool {self.pool} was put on hold, because {incident.message}."
        if incident.type != HALTED:
            return f"{at}: {incident.message}"
        halted = f"{at}: NodePool {self.pool} was halted"
        if incident.resumed_at is None or incident.resumed_at > period.until:
            return f"{halted}, and has not resumed."
        resumed = period.minute(incident.resumed_at)
        return f"{halted}, and resumed at {resumed}. {incident.resume_message}".strip()


def incidents_of(archive: Archive, period: Period) -> list[PoolIncident]:
    """Return the incidents of the period and the halts that overlap it, oldest first."""
    # A broken workload is dated to the start of its rotation, which can precede the period of its record.
    ended = {r.node.node_claim for r in archive.records if r.times.ended_at in period}
    found = (
        PoolIncident(pool, each)
        for pool, inventory in archive.inventories.items()
        for each in inventory.incidents
        if each.at in period
        or (each.at < period.since and each.node_claim in ended)
        or (each.type == HALTED and each.at < period.since <= (each.resumed_at or period.until))
    )
    return sorted(found, key=lambda each: (each.incident.at, each.pool))


def summarize_incidents(incidents: Sequence[PoolIncident]) -> Iterator[str]:
    """Yield a sentence that counts the incidents of each type, if there are any."""
    counts = Counter(each.incident.type for each in incidents)
    if found := [counted(counts[kind], noun) for kind, noun in _NOUNS.items() if counts[kind]]:
        yield f"The period has {' and '.join(found)}."
