"""What operators ask for, and what they do with their own hands."""

from noderotation.simulator.verdict.case import CORDON, OperatorMark
from noderotation.simulator.verdict.case import DO_NOT_DISRUPT as DO_NOT_DISRUPT_MARK
from noderotation.simulator.verdict.lifecycle import all_replaced
from tests.support.scenarios.driver import begin
from tests.support.scenarios.manifests import DO_NOT_DISRUPT, Shape
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.registry import scenario
from tests.support.scenarios.reports import about, is_report
from tests.support.scenarios.stage import Object, Stage

_OPT_OUT: Object = {"metadata": {"annotations": {DO_NOT_DISRUPT: "true"}}}


@scenario()
def due_before(stage: Stage) -> None:
    """``noderotation rotate`` has the older nodes renewed, and not those that replace them."""
    driver = begin(stage)
    driver.govern()
    driver.stays("nothing is due", driver.is_at_rest)
    moment = stamp(stage.now())
    ran = stage.command("rotate", driver.pool, f"--created-before={moment}")
    assert ran.status == 0, ran.output
    driver.finish()
    driver.stays("the new nodes aren't due", driver.is_at_rest)

    told = [c.object for c in driver.changes if is_report(c, "RenewalCompleted")]
    assert [moment in one["message"] for one in told if about(one) == driver.pool] == [True]
    assert driver.complaints() == []
    assert sorted(driver.reports()) == [("RotationCompleted", one) for one in driver.originals]


@scenario()
def one_claim_is_due(stage: Stage) -> None:
    """``noderotation rotate --claim`` has one node renewed and leaves the other alone."""
    driver = begin(stage)
    driver.govern()
    chosen, spared = driver.originals
    ran = stage.command("rotate", f"--claim={chosen}")
    assert ran.status == 0, ran.output
    driver.finish([chosen])
    driver.stays("the other one isn't due", driver.is_at_rest)

    assert driver.complaints(without=[all_replaced]) == []
    assert spared in driver.world.claims()
    assert driver.reports() == [("RotationCompleted", chosen)]


@scenario(takes=90)
def an_abort(stage: Stage) -> None:
    """``noderotation abort`` rolls a surge back like a time-out; later it is tried again."""
    driver = begin(stage, Shape(stateful=0))
    (claim,) = driver.originals
    assert "nothing to abort" in stage.command("abort", driver.pool).output
    driver.world.register_after("60m")
    driver.govern(surge={"retryBackoff": "1h"})
    driver.ask()
    driver.launched()
    ran = stage.command("abort", driver.pool)
    assert ran.status == 0, ran.output
    driver.failed(claim)
    driver.world.register_after("0s")
    driver.amend(surge={"retryBackoff": "1s"})
    driver.finish()

    reaped = driver.brought()[:-1]
    assert driver.complaints(excused=[f"{one} was deleted" for one in reaped]) == []
    assert driver.states(claim) == ["pending", "failed", "pending", "draining"]
    assert driver.reports() == [("RotationFailed", claim), ("RotationCompleted", claim)]


@scenario(takes=100)
def an_operators_marks_are_kept(stage: Stage) -> None:
    """A Node opted out by its operator stays, and a cordon of theirs outlives a failed attempt."""
    driver = begin(stage, Shape(stateful=1, stateless=2))
    world, api = driver.world, stage.api
    opted_out, cordoned, plain = driver.originals
    nodes = {one: world.node_of(one)["metadata"]["name"] for one in driver.originals}
    marks = [
        _mark(stage, nodes[opted_out], DO_NOT_DISRUPT_MARK, _OPT_OUT),
        _mark(stage, nodes[cordoned], CORDON, {"spec": {"unschedulable": True}}),
    ]
    driver.govern(surge={"retryBackoff": "1h"})
    world.register_after("60m")
    driver.ask_for(cordoned)
    driver.ask_for(opted_out)
    driver.launched()
    assert stage.command("abort", driver.pool).status == 0
    driver.reported("RotationFailed", cordoned)
    driver.rest()
    world.register_after("0s")
    driver.ask_for(plain)
    driver.finish([plain])

    assert api.get("Node", nodes[cordoned])["spec"].get("unschedulable") is True
    assert api.get("Node", nodes[opted_out])["metadata"]["annotations"][DO_NOT_DISRUPT] == "true"
    assert driver.states(opted_out) == []
    assert driver.reports() == [("RotationFailed", cordoned), ("RotationCompleted", plain)]
    excused = [
        *(f"{one} was deleted" for one in driver.brought()),
        f"on NodeClaim {cordoned}",  # its failed attempt
        f"noderotation.io/due on NodeClaim {opted_out}",
    ]
    assert driver.complaints(without=[all_replaced], excused=excused, operator=marks) == []


def _mark(stage: Stage, node: str, what: str, change: Object) -> OperatorMark:
    """Set a mark on a Node as its operator."""
    marked = stage.api.patch("Node", node, change)
    return OperatorMark(node, what, int(marked["metadata"]["resourceVersion"]))
