"""Measures the outage of single replicas when Karpenter consolidates their node by day."""

import pytest

from tests.support.checkout import ROOT
from tests.support.repository.pages import section
from tests.support.twin import catalogue
from tests.support.twin.apps import App
from tests.support.twin.clusters import DAY, HOUR, MINUTE, Cluster, Setup
from tests.support.twin.measures import OUTAGE, ROTATED
from tests.support.twin.playing import play
from tests.support.twin.situations import app, counts

MEASUREMENTS = (ROOT / "tests/simulated/twin/README.md").read_text()


def morning_peak(it: App) -> None:
    """Fill a node for two hours, and then leave capacity on it for the Pod of another node."""
    it.deploy(7, it.template("500m"))
    it.after(2 * HOUR, lambda: it.change("Deployment", replicas=3))


@pytest.mark.parametrize(("kind", "stays_up"), [("Deployment", True), ("StatefulSet", False)])
def test_the_documented_outage_of_a_consolidation(kind: str, stays_up: bool) -> None:
    arrivals = [
        app(morning_peak, 9 * HOUR),
        app(catalogue.single, 9 * HOUR + 10 * MINUTE, cpu="1000m", kind=kind),
    ]
    cluster = Cluster(arrivals, duration=DAY).with_default_consolidation()
    cluster = cluster.with_default_installation()
    seconds = []
    for setup in (Setup.ALONE, Setup.TUNED, Setup.NODEROTATION):
        run = play(cluster, setup)
        assert [drain.disruption for drain in run.drains] == ["Underutilized"]
        assert counts(run, ROTATED) == (0,)
        seconds.append(counts(run, OUTAGE)[0])
    stock, tuned, ours = seconds
    assert stock > 0
    assert (ours == 0) == stays_up
    row = f"| A {kind} with one replica | {stock} | {tuned} | {ours} |"
    assert row in section(MEASUREMENTS, "Consolidation")
