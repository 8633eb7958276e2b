"""Starts a real control plane with noderotation's manifests and Metacontroller."""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.support.real.e2e.control_plane import ControlPlane
from tests.support.real.e2e.history import Recorder
from tests.support.real.e2e.installation import Installation
from tests.support.real.e2e.programs import programs


@contextmanager
def installed_plane() -> Iterator[tuple[ControlPlane, Installation, Recorder]]:
    """Run a new control plane, and record the changes of its objects. The caller starts a hook server."""
    with ControlPlane(programs()) as plane:
        installation = Installation(plane)
        installation.install()
        with installation.controller(), Recorder(plane.api) as history:
            yield plane, installation, history
