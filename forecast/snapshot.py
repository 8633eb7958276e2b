"""Define the parsed objects of a cluster, from which a forecast is computed."""

from __future__ import annotations

from datetime import datetime

from forecast.inputs import Inputs
from forecast.model.fleet import Fleet
from hooks.values import value_class


@value_class
class Snapshot:
    """The parsed objects of a cluster at one point in time."""

    # The input of the forecast.
    fleet: Fleet
    # The input of `noderotation check`.
    inputs: Inputs
    # The latest timestamp in the objects, which shows roughly when a dump was taken. None if the objects
    # have no valid timestamp.
    newest: datetime | None
