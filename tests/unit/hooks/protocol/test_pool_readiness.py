"""What Karpenter's condition Ready says of a NodePool, in its own words."""

import pytest

from hooks.protocol.karpenter import parse_nodepool
from tests.support.objects.world import nodepool


@pytest.mark.parametrize(
    ("status", "message", "ready"),
    [
        ("True", "", True),
        ("Unknown", "NodeClassReady=True", True),
        ("Unknown", "ValidationSucceeded=True, NodeClassReady=True", True),
        ("Unknown", "ValidationSucceeded=True, NodeClassReady=Unknown", False),
        ("False", "NodeClassReady=False", False),
    ],
)
def test_an_edit_alone_leaves_it_ready(status: str, message: str, ready: bool) -> None:
    pool = nodepool()
    pool["status"] = {"conditions": [{"type": "Ready", "status": status, "message": message}]}
    assert parse_nodepool(pool).not_ready == (None if ready else message)
