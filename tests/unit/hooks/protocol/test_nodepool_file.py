"""NodePools as people write them: what is read, filled in, refused, and said to be elsewhere."""

from datetime import timedelta
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hooks import names
from hooks.protocol.manifests.nodepool_file import PoolFile, parse_nodepool_file
from hooks.rotation.model.parsed import Malformed

Json = dict[str, Any]
SPEC = "spec.template.spec"


def file(*, metadata: Json | None = None, template: Json | None = None, **spec: Any) -> PoolFile:
    """A NodePool with these fields; ``template`` are those of its inner spec."""
    inner = {"expireAfter": "336h", "terminationGracePeriod": "1h"} | (template or {})
    value = {"metadata": {"name": "api"} | (metadata or {})}
    return parse_nodepool_file(value | {"spec": {"template": {"spec": inner}} | spec})


def told(read: PoolFile) -> list[tuple[str, str, str]]:
    """Severity and field of each finding, and what it says of the field."""
    return [
        (one.severity, one.field, one.message.removeprefix(f"{one.field} "))
        for one in read.findings
    ]


def test_nothing_to_say() -> None:
    read = file()
    assert (read.findings, read.defaults) == ((), ())
    assert read.pool.expire_after == timedelta(days=14)


@pytest.mark.parametrize("absent", [{}, {"expireAfter": None}])
def test_defaults_are_told(absent: Json) -> None:
    read = parse_nodepool_file({"metadata": {"name": "a"}, "spec": {"template": {"spec": absent}}})
    assert read.defaults == (("expireAfter", "720h"),)
    assert read.pool.expire_after == timedelta(days=30)


def test_auto_mode_has_others() -> None:
    spec = {"expireAfter": "240h", "nodeClassRef": {"group": "eks.amazonaws.com"}}
    read = parse_nodepool_file({"metadata": {"name": "a"}, "spec": {"template": {"spec": spec}}})
    assert read.defaults == (("terminationGracePeriod", "24h"),)
    assert read.pool.termination_grace_period == timedelta(days=1)


def test_labels_without_a_value() -> None:
    """On the object they are empty, in the template they are dropped."""
    labels = {"labels": {"example.com/tools": None, "a": "b"}}
    read = file(metadata=labels, template={"expireAfter": "1h"})
    assert (read.findings, read.pool.labels) == ((), {"example.com/tools": "", "a": "b"})
    read = parse_nodepool_file(
        {"metadata": {"name": "a"}, "spec": {"template": {"metadata": labels}}}
    )
    assert [one.key for one in read.pool.requirements] == ["a"]


@pytest.mark.parametrize(
    ("value", "says"),
    [
        (1200000, "must be a string, but is 1200000. Put the value in quotes."),
        (True, "must be a string, but is true. Put the value in quotes."),
        (
            "a b",
            (
                "must be a label value (at most 63 letters, digits, dashes, underscores or dots, with a"
                " letter or digit at each end), but is 'a b'."
            ),
        ),
    ],
)
def test_labels_that_are_refused(value: object, says: str) -> None:
    labels = {"labels": {"revision": value, "a": "b"}}
    read = file(metadata=labels)
    assert told(read) == [("fatal", "metadata.labels.revision", says)]
    assert read.pool.labels == {"a": "b"}
    inner = {"metadata": labels, "spec": {"expireAfter": "336h"}}
    read = parse_nodepool_file({"metadata": {"name": "a"}, "spec": {"template": inner}})
    assert told(read) == [("fatal", "spec.template.metadata.labels.revision", says)]
    assert [one.key for one in read.pool.requirements] == ["a"]


def test_an_opt_out_must_be_a_text() -> None:
    annotations = {"annotations": {names.DO_NOT_DISRUPT: True}}
    read = parse_nodepool_file(
        {"metadata": {"name": "a"}, "spec": {"template": {"metadata": annotations}}}
    )
    ((severity, _, says),) = told(read)
    assert (severity, says) == (
        "fatal",
        "must be a string, but is true. Put the value in quotes.",
    )


@pytest.mark.parametrize(
    ("text", "ending"),
    [
        (336, "but is 336"),
        ("336", "but is '336'"),
        ("14d", "but is '14d'. Write 336h"),
        ("two weeks", "but is 'two weeks'"),
        ("1.5h", "but is '1.5h'. Write 1h30m"),
        ("never", "but is 'never'"),
        (0, "but is 0. Write 0s"),
        (["336h"], "but is a list"),
    ],
)
def test_lifetimes_that_are_refused(text: object, ending: str) -> None:
    read = file(template={"expireAfter": text})
    says = f"must be Never or a duration such as 336h, {ending}."
    assert told(read) == [("fatal", f"{SPEC}.expireAfter", says)]
    assert isinstance(read.pool.expire_after, Malformed)
    assert read.defaults == ()


def test_a_grace_period_is_never_endless() -> None:
    read = file(template={"terminationGracePeriod": "Never"})
    assert [field for _, field, _ in told(read)] == [f"{SPEC}.terminationGracePeriod"]


@pytest.mark.parametrize(
    ("spec", "field", "belongs"),
    [
        ({"disruption": {"expireAfter": "1h"}}, "spec.disruption.expireAfter", "expireAfter"),
        ({"expireAfter": "1h"}, "spec.expireAfter", "expireAfter"),
        ({"taints": []}, "spec.taints", "taints"),
        (
            {"disruption": {"terminationGracePeriod": "1h"}},
            "spec.disruption.terminationGracePeriod",
            "terminationGracePeriod",
        ),
    ],
)
def test_fields_in_the_wrong_place(spec: Json, field: str, belongs: str) -> None:
    assert told(file(**spec)) == [
        (
            "warning",
            field,
            (
                f"is in the wrong place. Move the field to {SPEC}.{belongs}."
                " As written, the field has no effect."
            ),
        )
    ]


def test_fields_that_are_misspelt_and_those_of_a_newer_karpenter() -> None:
    read = file(template={"terminationGracePeriodSeconds": 5, "shutdownProfile": {}}, surge={})
    assert told(read) == [
        (
            "warning",
            f"{SPEC}.terminationGracePeriodSeconds",
            (
                "is not a known field. Write terminationGracePeriod instead."
                " As written, the field has no effect."
            ),
        )
    ]


def test_everything_that_is_wrong_is_told_at_once() -> None:
    requirements = [{"key": "a", "operator": "In", "values": [4]}]
    read = file(
        template={"expireAfter": 5, "requirements": requirements, "taints": [{"key": "a"}]},
        limits={"cpu": "many", "memory": "1Gi"},
        replicas="3",
    )
    assert told(read) == [
        (
            "fatal",
            f"{SPEC}.expireAfter",
            "must be Never or a duration such as 336h, but is 5.",
        ),
        ("fatal", "spec.limits.cpu", "must be a quantity such as 100 or 1.5Gi, but is 'many'."),
        (
            "fatal",
            "spec.replicas",
            "must be a whole number, but is '3'. Write the value without quotes.",
        ),
        (
            "fatal",
            f"{SPEC}.requirements[0].values[0]",
            "must be a string, but is 4. Put the value in quotes.",
        ),
        ("fatal", f"{SPEC}.taints[0].effect", "is required, but is missing."),
    ]
    assert list(read.pool.limits) == ["memory"]


ANYTHING = st.recursive(
    st.one_of(st.none(), st.booleans(), st.integers(), st.floats(), st.text(max_size=5)),
    lambda inner: st.one_of(
        st.lists(inner, max_size=2),
        st.dictionaries(
            st.sampled_from(
                [
                    *("template", "spec", "metadata", "labels", "annotations", "taints", "limits"),
                    *("status", "resources", "nodes", "requirements", "key", "nodeClassRef"),
                    *("group", "expireAfter", "uid", "replicas"),
                ]
            ),
            inner,
            max_size=4,
        ),
    ),
    max_leaves=12,
)


@given(st.dictionaries(st.sampled_from(["spec", "status", "kind", "x"]), ANYTHING), ANYTHING)
def test_a_file_may_hold_anything(value: Json, metadata: object) -> None:
    more = metadata if isinstance(metadata, dict) else {}
    assert parse_nodepool_file({**value, "metadata": {**more, "name": "a"}}).pool.name == "a"
