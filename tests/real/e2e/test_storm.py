"""A short storm of ``make soak`` on the real control plane; only ``make e2e-long`` collects it."""

from random import Random

from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.progress import Say
from tests.support.real.e2e.stage import HookServer, RealStage
from tests.support.scenarios.interposer import Rule
from tests.support.soak.lanes.operators import IN_REAL_TIME
from tests.support.soak.lanes.storm import Storm

SEED = 5


def test_no_invariant_breaks(
    plane: ControlPlane, installation: Installation, history: Recorder, say: Say
) -> None:
    nodes = "/api/v1/nodes/.*|/apis/karpenter.sh/.*"
    lost = [Rule(verb, nodes, lose_the_answer=True, times=3) for verb in ("PATCH", "DELETE")]
    with HookServer(plane, installation, "storm") as server:
        stage = RealStage("storm", plane, history, server, crowded=True)
        try:
            with stage.intercept(*lost):
                storm = Storm(stage, Random(SEED), IN_REAL_TIME)
                storm.rage(8)
                assert storm.end() == []
        finally:
            stage.clear()
    say(f"storm {SEED}: {dict(storm.counted())}")
    assert all(rule.hits for rule in lost)
