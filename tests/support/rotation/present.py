"""Builds a rotation from a good image to a bad one, for the tests of what is down now."""

from datetime import timedelta

from hooks.rotation.model.records import Revision, VerificationRecord, Workload
from tests.support.forecast.dumps import NOW, Object, at, node

HOUR = timedelta(hours=1)
GOOD = Revision("ami-good")
BAD = Revision("ami-bad")
WEB = Workload("shop", "Deployment", "web", 1)
ROTATION = VerificationRecord("z", NOW - 2 * HOUR, (WEB,), GOOD, BAD, "new")


def machine(
    name: str, image: str, *, drifted: bool = False, ready: bool = True, marks: Object | None = None
) -> Object:
    found = node(name, "200h" if name == "a" else "334h10m", ready=ready, marks=marks)
    status = found["items"][0]["status"]
    status["imageID"] = image
    status["conditions"] += [
        {"type": "Registered", "status": "True"},
        {"type": "Drifted", "status": str(drifted), "lastTransitionTime": at("-5m")},
    ]
    return found
