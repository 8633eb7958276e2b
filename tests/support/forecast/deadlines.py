"""Reads the expiry of a simulated node, and advances the clock."""

from datetime import datetime, timedelta
from typing import Any

from hooks.rotation.model.durations import parse_duration
from tests.support.scenarios.embedded_stage import EmbeddedStage

MINUTE, HOUR = timedelta(minutes=1), timedelta(hours=1)


def skip_to(stage: EmbeddedStage, moment: datetime) -> None:
    """Move the clock without the periodic syncs on the way, and let the cluster catch up."""
    stage.cluster.clock.advance_to(max(moment, stage.now()))
    stage.pause(60)


def deadline_of(claim: Any) -> datetime | None:
    lifetime, created = claim["spec"]["expireAfter"], claim["metadata"]["creationTimestamp"]
    return (
        None if lifetime == "Never" else datetime.fromisoformat(created) + parse_duration(lifetime)
    )
