"""A note points out files that contain only a part of the cluster, and complete files get no such note."""

import json
from pathlib import Path

import pytest

from tests.support.forecast.dumps import Object, budget, minimal, node, pod, policy, pool, run


def dumped(app: str, namespace: str) -> Object:
    made = pod(app, "a")
    made["metadata"] |= {"namespace": namespace, "uid": f"uid-{app}"}
    return made


def deployment(namespace: str, ready: int) -> Object:
    return {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "db", "namespace": namespace},
        "spec": {"replicas": ready, "selector": {"matchLabels": {"app": "db"}}},
        "status": {"replicas": ready, "readyReplicas": ready},
    }


def notes(command: str, *objects: Object) -> list[str]:
    world = (minimal(), pool(), node("a", "200h"), budget("web", 1), *objects)
    result = run(f"{command} -o json", *world)
    found: list[str] = json.loads(result.stdout)["notes"]
    assert result.output.startswith("Cannot tell") == bool(found)
    if any(note.startswith("All Pods") for note in found):
        assert "Pods of just 1 namespace" in result.stderr
    return found


PODS = (dumped("web", "shop"), dumped("dns", "kube-system"))
CLAIM, NODE = node("b", "200h")["items"]


@pytest.mark.parametrize("command", ["plan --for 1d", "status"])
@pytest.mark.parametrize(
    ("objects", "said"),
    [
        (
            PODS[:1],
            "All Pods in the input are in the namespace shop. If you ran kubectl without -A",
        ),
        (PODS[1:], "All Pods in the input are in the namespace kube-system."),
        ((*PODS, deployment("billing", 2)), "contains no Pods of 1 namespace (billing)"),
        ((*PODS, CLAIM), "lacks the Nodes of 1 Ready NodeClaim (b)"),
        ((*PODS, NODE), "lacks the NodeClaims of 1 Node (b)"),
    ],
)
def test_a_part_of_a_cluster_gets_one_note(
    command: str, objects: tuple[Object, ...], said: str
) -> None:
    (note,) = notes(command, *objects)
    assert said in note


FORECASTS = ["plan", "plan -o html", "status", "suggest --days Sat --start 02:00 --end 05:00"]
IN_USE = pool() | {"status": {"nodes": 2}}


@pytest.mark.parametrize("command", FORECASTS)
@pytest.mark.parametrize(
    "objects", [(pool(), NODE), (IN_USE,), (pool(), NODE, pool("ci"), node("c", "9h", of="ci"))]
)
def test_nodes_without_any_nodeclaim_get_no_forecast(
    command: str, objects: tuple[Object, ...]
) -> None:
    result = run(command, *objects)
    assert (result.exit_code, result.stdout) == (2, "")
    assert result.stderr.startswith("Cannot tell when nodes are replaced")
    assert "1 NodePool (api)" in result.stderr


@pytest.mark.parametrize(
    ("command", "objects"),
    [
        ("plan", (pool(),)),
        ("status", (IN_USE, CLAIM)),
        ("status", (pool("ci"), CLAIM)),
        ("status", (pool(), CLAIM, deployment("shop", 2))),
        ("check", (IN_USE,)),
        ("history", (pool(), CLAIM)),
    ],
)
def test_an_answer_about_a_part_begins_with_cannot_tell(
    command: str, objects: tuple[Object, ...]
) -> None:
    result = run(command, policy(), *objects)
    assert (result.exit_code, result.output[:11]) == (0, "Cannot tell")


@pytest.mark.parametrize("command", [*FORECASTS, "history", "report", "check", "windows"])
def test_an_empty_file_is_the_first_thing_that_a_command_reports(
    command: str, tmp_path: Path
) -> None:
    (file := tmp_path / "policies.yaml").write_text("# To do\n---\n")
    result = run(f"{command} {file}", policy(), pool(), CLAIM)
    assert result.output.startswith(f"Cannot tell what {file} should contain")
    assert result.exit_code == (0 if command in {"check", "windows"} else 2)


def test_a_list_without_items_is_complete_and_gets_only_a_note(tmp_path: Path) -> None:
    (file := tmp_path / "pdbs.yaml").write_text("{kind: List, items: []}")
    result = run(f"status {file} -o json", pool(), CLAIM)
    assert f"No Kubernetes object was found in {file}." in json.loads(result.output)["notes"]


def test_a_dump_of_an_empty_namespace_is_told_about_the_flag() -> None:
    real = NODE | {"metadata": NODE["metadata"] | {"uid": "uid-b"}}
    assert any("add -A" in note for note in notes("status", CLAIM, real))


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param(PODS, id="several namespaces"),
        pytest.param((pod("web", "a"),), id="a handwritten Pod"),
        pytest.param((*PODS, deployment("billing", 0)), id="a Deployment without replicas"),
        pytest.param((*PODS, node("b", "335h", ready=False)["items"][0]), id="a node that starts"),
        pytest.param((*PODS, node("b", "9h", deleted="-1m")["items"][1]), id="a deleted node"),
        pytest.param((*PODS, node("b", "9h", of="")["items"][1]), id="a Node without Karpenter"),
    ],
)
def test_a_whole_cluster_gets_no_note(objects: tuple[Object, ...]) -> None:
    assert notes("status", *objects) == []
