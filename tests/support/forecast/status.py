"""Runs `status` on a dump."""

import json
from typing import Any

from tests.support.forecast.dumps import Object, run


def status(*objects: Object) -> Any:
    return json.loads(run("status api --output json", *objects).stdout)["pools"][0]
