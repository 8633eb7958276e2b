"""Takes the decision of a sync from a request, with a reader that answers or refuses."""

import json
from dataclasses import replace
from datetime import UTC, datetime
from typing import NoReturn

from hooks import names
from hooks.cluster.reader import ApiReader
from hooks.protocol.nodepool_request import parse_sync
from hooks.rotation.model.blockers import NodeCheckResult, StartBlocker
from hooks.rotation.model.decision import Decision
from hooks.rotation.model.reader import ReadFailure
from hooks.rotation.model.reasons import Reason, SkipReason
from hooks.rotation.reconcile import decide
from hooks.sync.observe import observe_request
from tests.support.api.live import Live
from tests.support.hook_calls.calls import settings_from
from tests.support.objects.world import World

NOW = datetime(2026, 11, 29, 20, tzinfo=UTC)
"""In the window of every day from 18:00 to 22:00."""
OPTED_OUT = StartBlocker(Reason.NO_CANDIDATE, skip=SkipReason.OPTED_OUT)


def decided(
    world: World,
    now: datetime = NOW,
    opted_out: frozenset[str] = frozenset(),
    live: Live | None = None,
) -> Decision:
    body = json.dumps(world.request()).encode()
    examined = dict.fromkeys(opted_out, NodeCheckResult(OPTED_OUT))
    obs = replace(observe_request(parse_sync(body), now, settings_from({})), examined=examined)
    return decide(obs, ApiReader((live or Live(world.live())).api, names.NAMESPACE))


def refuse(*_: object) -> NoReturn:
    raise ReadFailure("forbidden")
