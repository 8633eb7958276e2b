"""A signed URL in a tenant's pull error reaches nothing that noderotation writes."""

import json
from typing import Any

import pytest

from noderotation.simulator.cluster.controllers.images import failed_pulls
from tests.support.moves.nights import NEW_IMAGE, REGISTRY_DOWN, night, service


@pytest.mark.long
def test_events_and_annotations_quote_the_error_without_the_signature(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def signed(*arguments: Any) -> dict[str, str]:
        error = 'Get "https://layers.example.com/1?Signature=SECRET": EOF'
        return dict.fromkeys(failed_pulls(*arguments), error)

    monkeypatch.setattr("noderotation.simulator.cluster.controllers.kubelets.failed_pulls", signed)
    run = night(service("web", 2), NEW_IMAGE, REGISTRY_DOWN)
    for kind in ("Event", "NodePool", "NodeClaim"):
        written = json.dumps([each.obj for life in run.lives(kind) for each in life])
        assert "https://layers.example.com/1" in written
        assert "SECRET" not in written
