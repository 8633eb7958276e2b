"""JSON Patches: what is asked for, nothing else, and only on the object as it was seen."""

from typing import Any

import jsonpatch
import pytest

from hooks import names
from hooks.cluster.patches import build_patch, failed_test

Json = dict[str, Any]
Keys = dict[str, str | None]

TEST: Json = {"op": "test", "path": "/metadata/resourceVersion", "value": "7"}


def thing(**parts: Json | None) -> Json:
    spec = parts.pop("spec", None)
    made: Json = {"metadata": {"name": "n", "resourceVersion": "7", **parts}}
    return made if spec is None else {**made, "spec": spec}


@pytest.mark.parametrize(
    ("observed", "annotations", "expected"),
    [
        # The first annotation needs its map.
        (
            thing(),
            {"a/b": "1"},
            [{"op": "add", "path": "/metadata/annotations", "value": {"a/b": "1"}}],
        ),
        (
            thing(annotations={}),
            {"a/b": "1"},
            [{"op": "add", "path": "/metadata/annotations/a~1b", "value": "1"}],
        ),
        (
            thing(annotations={"x": "y"}),
            {"a/b": "1"},
            [{"op": "add", "path": "/metadata/annotations/a~1b", "value": "1"}],
        ),
        (
            thing(annotations={"a/b": "0"}),
            {"a/b": "1"},
            [{"op": "replace", "path": "/metadata/annotations/a~1b", "value": "1"}],
        ),
        # kubernetes-client 93: a key with a slash is removed by its escaped pointer ...
        (
            thing(annotations={"noderotation.io/state": "failed"}),
            {"noderotation.io/state": None},
            [{"op": "remove", "path": "/metadata/annotations/noderotation.io~1state"}],
        ),
        (
            thing(annotations={"odd~key/x": "1"}),
            {"odd~key/x": None},
            [{"op": "remove", "path": "/metadata/annotations/odd~0key~1x"}],
        ),
        # ... and one that isn't there is no error and no change.
        (thing(annotations={"x": "y"}), {"a/b": None}, []),
        (thing(), {"a/b": None}, []),
        (thing(annotations={"a/b": "1"}), {"a/b": "1"}, []),
        (
            thing(annotations={"a/b": ""}),
            {"a/b": None},
            [{"op": "remove", "path": "/metadata/annotations/a~1b"}],
        ),
        (
            thing(annotations={"a/b": "1"}),
            {"a/b": None, "c/d": "2"},
            [
                {"op": "remove", "path": "/metadata/annotations/a~1b"},
                {"op": "add", "path": "/metadata/annotations/c~1d", "value": "2"},
            ],
        ),
        # Nothing there: the keys to remove must not be tried.
        (
            thing(),
            {"a/b": None, "c/d": "2"},
            [{"op": "add", "path": "/metadata/annotations", "value": {"c/d": "2"}}],
        ),
    ],
)
def test_annotations(observed: Json, annotations: Keys, expected: list[Json]) -> None:
    assert build_patch(observed, annotations=annotations) == ([TEST, *expected] if expected else [])


@pytest.mark.parametrize(
    ("spec", "cordoned", "expected"),
    [
        ({}, True, [{"op": "add", "path": "/spec/unschedulable", "value": True}]),
        # The first field needs its object.
        (None, True, [{"op": "add", "path": "/spec", "value": {"unschedulable": True}}]),
        (None, False, []),
        (
            {"unschedulable": False},
            True,
            [{"op": "replace", "path": "/spec/unschedulable", "value": True}],
        ),
        ({"unschedulable": True}, True, []),
        ({"unschedulable": True}, False, [{"op": "remove", "path": "/spec/unschedulable"}]),
        ({}, False, []),
        ({"unschedulable": True}, None, []),
    ],
)
def test_the_cordon(spec: Json | None, *, cordoned: bool | None, expected: list[Json]) -> None:
    assert build_patch(thing(spec=spec), unschedulable=cordoned) == (
        [TEST, *expected] if expected else []
    )


def test_all_of_a_node_in_one_patch_gives_what_was_wanted() -> None:
    observed = thing(
        annotations={"a/b": "1", "keep": "me"}, labels={"l/m": "x"}, spec={"unschedulable": True}
    )
    ops = build_patch(
        observed, annotations={"a/b": None}, labels={"l/m": None}, unschedulable=False
    )
    assert jsonpatch.apply_patch(observed, ops) == {
        "metadata": {
            "name": "n",
            "resourceVersion": "7",
            "annotations": {"keep": "me"},
            "labels": {},
        },
        "spec": {},
    }


def test_the_observed_object_is_left_as_it_was() -> None:
    observed = thing(annotations={"a/b": "1"})
    build_patch(observed, annotations={"a/b": None, "c/d": "1"})
    assert observed == thing(annotations={"a/b": "1"})


def test_a_removed_and_an_added_key_with_one_value_are_no_move() -> None:
    observed = thing(annotations={"a": "true"}, labels={"b": "x"})
    assert build_patch(observed, annotations={"a": None}, labels={"c": "true"}) == [
        TEST,
        {"op": "remove", "path": "/metadata/annotations/a"},
        {"op": "add", "path": "/metadata/labels/c", "value": "true"},
    ]


def test_the_order_of_the_keys_does_not_change_the_patch() -> None:
    present, wanted = dict.fromkeys("abcd", "1"), {"a": None, "b": None, "c": "2", "d": "2"}
    wanted |= {"e": "3", "f": "3"}
    forwards = build_patch(thing(annotations=present), annotations=wanted)
    backwards = build_patch(
        thing(annotations=dict(reversed(present.items()))),
        annotations=dict(reversed(wanted.items())),
    )
    assert forwards == backwards


def test_a_patch_for_a_part_of_an_object_leaves_the_rest() -> None:
    whole = thing(annotations={"a": "1"}, spec={"unschedulable": True})
    ops = build_patch({"metadata": whole["metadata"]}, annotations={"a": "2"}, unschedulable=False)
    assert jsonpatch.apply_patch(whole, ops) == thing(
        annotations={"a": "2"}, spec={"unschedulable": True}
    )


OURS: Json = {"key": names.CLOSED, "effect": "NoSchedule"}
GPU: Json = {"key": "gpu", "effect": "NoSchedule"}
SPOT: Json = {"key": "spot", "value": "true", "effect": "NoExecute"}


@pytest.mark.parametrize(
    ("before", "closed", "after"),
    [
        ({}, True, {"taints": [OURS]}),
        ({"taints": [GPU]}, True, {"taints": [GPU, OURS]}),
        ({"taints": [OURS, GPU, SPOT]}, True, {"taints": [GPU, SPOT, OURS]}),
        ({"taints": [GPU, OURS, SPOT]}, False, {"taints": [GPU, SPOT]}),
        ({"taints": [OURS]}, False, {}),
    ],
)
def test_the_other_taints_stay(before: Json, closed: bool, after: Json) -> None:
    ops = build_patch(thing(spec=before), closed=closed)
    assert jsonpatch.apply_patch(thing(spec=before), ops) == thing(spec=after)
    assert build_patch(thing(spec=after), closed=closed) == []


@pytest.mark.parametrize(
    ("live", "fails"),
    [
        ({"metadata": {"resourceVersion": "7", "annotations": {"a/b": "1"}}}, None),
        ({"metadata": {"resourceVersion": "8", "annotations": {"a/b": "1"}}}, TEST),
        ({"metadata": {"annotations": {"a/b": "1"}}}, TEST),
        (
            {"metadata": {"resourceVersion": "7"}},
            {"op": "test", "path": "/metadata/annotations/a~1b", "value": "1"},
        ),
    ],
)
def test_the_test_that_fails_is_found(live: Json, fails: Json | None) -> None:
    ops = [
        TEST,
        {"op": "test", "path": "/metadata/annotations/a~1b", "value": "1"},
        {"op": "remove", "path": "/metadata/annotations/gone"},
    ]
    assert failed_test(ops, live) == fails


RESTART = "kubectl.kubernetes.io/restartedAt"
ESCAPED = "kubectl.kubernetes.io~1restartedAt"


@pytest.mark.parametrize(
    ("template", "op", "path", "value"),
    [
        ({"metadata": {"annotations": {"a": "b"}}}, "add", "/annotations/" + ESCAPED, "t2"),
        ({"metadata": {"annotations": {RESTART: "t1"}}}, "replace", "/annotations/" + ESCAPED, "t2"),
        ({"metadata": {"labels": {"app": "a"}}}, "add", "/annotations", {RESTART: "t2"}),
        ({"metadata": {"annotations": None}}, "replace", "/annotations", {RESTART: "t2"}),
        ({"metadata": {}}, "add", "/annotations", {RESTART: "t2"}),
        ({}, "add", "", {"annotations": {RESTART: "t2"}}),
    ],
)  # fmt: skip
def test_a_restart_is_of_the_pod_template(
    template: Json, op: str, path: str, value: object
) -> None:
    observed = thing(spec={"template": template})
    ops = build_patch(observed, restarted_at="t2")
    assert ops == [TEST, {"op": op, "path": f"/spec/template/metadata{path}", "value": value}]
    changed = jsonpatch.apply_patch(observed, ops)
    assert changed["spec"]["template"]["metadata"]["annotations"][RESTART] == "t2"
    assert build_patch(changed, restarted_at="t2") == []


def test_a_restart_and_its_marker_are_one_patch() -> None:
    observed = thing(
        annotations={"a": "b"}, spec={"template": {"metadata": {"labels": {"x": "y"}}}}
    )
    assert build_patch(observed, annotations={"d/rolled-for": "t1"}, restarted_at="t2") == [
        TEST,
        {"op": "add", "path": "/metadata/annotations/d~1rolled-for", "value": "t1"},
        {"op": "add", "path": "/spec/template/metadata/annotations", "value": {RESTART: "t2"}},
    ]
