"""An overlay that somebody has written after the documentation of a release can be applied later, too."""

import json

import pytest

from tests.support.compatibility.overlays import documented, misses
from tests.support.compatibility.releases import files

RELEASED = [
    pytest.param(text, id=f"{path.parent.name}: {number}")
    for path in files("overlays.yaml")
    for number, text in enumerate(path.read_text(encoding="utf-8").split("\n---\n"), 1)
]


@pytest.mark.parametrize("overlay", [*RELEASED, *documented()])
def test_all_that_an_overlay_names_is_there(overlay: str) -> None:
    assert list(misses(overlay)) == []


def test_something_that_is_gone_is_noticed() -> None:
    overlay = {
        "resources": ["../manifests", "../manifests/overlays/gone"],
        "patches": [
            {"target": {"kind": "Deployment", "name": "gone"}, "patch": "[]"},
            {
                "target": {"kind": "NetworkPolicy", "name": "noderotation-hooks"},
                "patch": "[{op: replace, path: /spec/gone, value: 1}]",
            },
            {
                "patch": "{kind: Deployment, metadata: {name: noderotation-hooks}, spec: {template: "
                "{spec: {containers: [{name: hooks, env: [{name: GONE}]}, {name: gone}]}}}}"
            },
        ],
    }
    assert [one.partition(":")[0] for one in misses(json.dumps(overlay))] == [
        "../manifests/overlays/gone is gone",
        "there is no {'kind'",
        "{'kind'",
        "noderotation-hooks.spec.template.spec.containers.hooks.env.GONE is gone",
        "noderotation-hooks.spec.template.spec.containers.gone is gone",
    ]
