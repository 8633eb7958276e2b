"""A name from an annotation or a request can't lead a path anywhere else."""

import pytest

from hooks.cluster.errors import NotFound
from hooks.cluster.resources import NODECLAIMS, PODS, escape_field_value, event_resource_of


def test_paths() -> None:
    assert NODECLAIMS.collection_path() == "/apis/karpenter.sh/v1/nodeclaims"
    assert NODECLAIMS.object_path("api-x7k2p") == "/apis/karpenter.sh/v1/nodeclaims/api-x7k2p"
    assert PODS.collection_path() == "/api/v1/pods"
    assert PODS.collection_path("ns") == "/api/v1/namespaces/ns/pods"
    assert PODS.object_path("p", "ns") == "/api/v1/namespaces/ns/pods/p"
    assert event_resource_of("v1").collection_path("default") == "/api/v1/namespaces/default/events"
    assert event_resource_of("events.k8s.io/v1").collection_path("default") == (
        "/apis/events.k8s.io/v1/namespaces/default/events"
    )


@pytest.mark.parametrize("name", ["", ".", "..", "a/b", "/", "../nodes/n", "a%2Fb"])
def test_a_name_that_no_object_can_have_is_not_found(name: str) -> None:
    with pytest.raises(NotFound):
        NODECLAIMS.object_path(name)
    with pytest.raises(NotFound):
        PODS.object_path("p", name)


@pytest.mark.parametrize(
    ("name", "segment"),
    [("a b", "a%20b"), ("a?x=1", "a%3Fx%3D1"), ("a#b", "a%23b"), ("é", "%C3%A9")],
)
def test_whatever_else_stands_in_a_name_is_quoted(name: str, segment: str) -> None:
    assert NODECLAIMS.object_path(name) == f"/apis/karpenter.sh/v1/nodeclaims/{segment}"


def test_a_field_selector_cannot_be_extended() -> None:
    assert escape_field_value("ip-10-0-0-1.ec2.internal") == "ip-10-0-0-1.ec2.internal"
    assert escape_field_value(r"a,metadata.name=b\c") == r"a\,metadata.name\=b\\c"
