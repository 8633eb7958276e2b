"""A manifest that omits a field does not differ from a NodePool that has its provider's default."""

import pytest

from noderotation.inputs.merging import differences


@pytest.mark.parametrize(
    ("group", "stored", "differs"),
    [
        ("eks.amazonaws.com", "Balanced", False),
        ("eks.amazonaws.com", "WhenEmptyOrUnderutilized", False),
        ("eks.amazonaws.com", "WhenEmpty", True),
        ("karpenter.k8s.aws", "Balanced", True),
    ],
)
def test_the_consolidation_policy(group: str, stored: str, *, differs: bool) -> None:
    spec = {"template": {"spec": {"nodeClassRef": {"group": group}}}}
    old = {"kind": "NodePool", "spec": spec | {"disruption": {"consolidationPolicy": stored}}}
    assert bool(differences(old, {"kind": "NodePool", "spec": spec})) is differs
