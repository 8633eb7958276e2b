"""Builds histories in which one rotation follows another."""

from tests.support.simulator.verdict import histories
from tests.support.simulator.verdict.histories import POOL, HistoryBuilder


def waits(history: HistoryBuilder) -> None:
    """Two minutes in which nothing happens to this pool."""
    if ("NodePool", "another") not in history.objects:
        history.put("NodePool", "another")
    for number in range(1200):
        history.annotate("NodePool", "another", number=str(number))


def older(history: HistoryBuilder) -> None:
    histories.machine(history, "older")
    history.put("NodeClaim", "older", spec={"expireAfter": "12h"})


def next_one(history: HistoryBuilder) -> None:
    history.annotate("NodePool", POOL, active_rotation="new")


def cools_for(span: str) -> histories.Step:
    def step(history: HistoryBuilder) -> None:
        spec = history.objects["RotationPolicy", "weekend"]["spec"]
        history.put("RotationPolicy", "weekend", spec=spec | {"surge": {"cooldownAfter": span}})

    return step
