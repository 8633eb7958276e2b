"""A halt and a return, which the tests of the metrics, the alerts and the policy's status share."""

from datetime import UTC, datetime

from hooks.rotation.model.decision import Trouble, Urgency
from hooks.rotation.model.moves import Return
from hooks.rotation.model.present import Action, Condition, NextStep, Present, WorkloadState
from hooks.rotation.model.records import Revision, Workload
from hooks.rotation.model.trial import Halt, Trial

HALT = Halt(
    count=1,
    at=datetime(2026, 11, 29, 19, 30, tzinfo=UTC),
    trial=Trial(datetime(2026, 11, 29, 19, tzinfo=UTC), Revision("ami-good"), Revision("ami-bad")),
    workloads=(Workload("shop", "Deployment", "web", 2), Workload("shop", "StatefulSet", "db", 3)),
    claim="api-x7k2p",
    deadline=datetime(2026, 12, 2, 3, tzinfo=UTC),
)
RETURN = Return(
    claim="api-x7k2p",
    node="ip-10-0-2-34",
    at=datetime(2026, 11, 29, 19, 30, tzinfo=UTC),
    cause="The new Pod of Deployment shop/web was not Ready on Node ip-10-0-2-15 after 10m.",
    expires=datetime(2026, 12, 2, 3, tzinfo=UTC),
)
TROUBLE = Trouble(RETURN.node, Workload("shop", "Deployment", "web"), Urgency.NONE, RETURN.at)
PRESENT = Present(
    HALT.at,
    (WorkloadState(HALT.workloads[1], Condition.DOWN),),
    ("Rotations are halted.",),
    NextStep(Action.PIN_IMAGE, "Pin the image."),
)
