"""A request that still shows the NodePool from before the last response costs one read."""

import json

from tests.support.hook_calls.calls import hook_of, live_of
from tests.support.hook_calls.fixtures import NODEPOOL, load

DECIDES_TO_DELETE = "host-attaches-the-volume"


def test_a_request_from_before_the_update_changes_nothing_and_keeps_the_placeholder() -> None:
    fixture = load(NODEPOOL, DECIDES_TO_DELETE)
    live = live_of(fixture)
    hook = hook_of(fixture, live)
    first = json.loads(hook(fixture.body, deadline=0.0))
    assert first["annotations"]
    assert first["attachments"]
    (pool,) = live.objects["nodepools"].values()
    live.touch(pool)
    live.reads.clear()
    live.writes.clear()

    second = json.loads(hook(fixture.body, deadline=0.0))

    assert "annotations" not in second
    assert second["attachments"] == first["attachments"]
    assert (len(live.reads), live.writes) == (1, [])


def test_a_request_is_answered_again_if_the_first_response_was_lost() -> None:
    fixture = load(NODEPOOL, DECIDES_TO_DELETE)
    hook = hook_of(fixture, live_of(fixture))
    assert hook(fixture.body, deadline=0.0) == hook(fixture.body, deadline=0.0)
