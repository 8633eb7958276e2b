"""Plays several nights at the same time, each in its own NodePool, with the graceful drain."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager
from functools import partial

from tests.support.real.e2e.bad_night import BadNight
from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.drain.server import GracefulDrain
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.plays import Plays
from tests.support.real.e2e.probes import probing
from tests.support.real.e2e.stage import HookServer, RealStage

type Night = Callable[[BadNight], None]


@contextmanager
def playing_nights(
    nights: Mapping[str, Night],
    plane: ControlPlane,
    installation: Installation,
    history: Recorder,
    server: HookServer,
) -> Iterator[Plays]:
    def play(name: str) -> None:
        night = BadNight(RealStage(name, plane, history, server, crowded=True))
        try:
            with probing(plane.api, name, night.registry):
                nights[name](night)
        finally:
            night.remove()

    by_name = {name: partial(play, name) for name in nights}
    with default_drain(plane, installation), closing(Plays(by_name, len(by_name))) as plays:
        yield plays


@contextmanager
def default_drain(plane: ControlPlane, installation: Installation) -> Iterator[None]:
    """Run the graceful drain with ``protectLastReplica`` until the end of ``with``."""
    drain = GracefulDrain(plane, installation)
    drain.install()
    try:
        with drain.serving(settings={"NODEROTATION_PROTECT_LAST_REPLICA": "true"}):
            yield
    finally:
        drain.remove()
