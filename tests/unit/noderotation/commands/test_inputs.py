"""Which objects ``windows`` and ``check`` take, which they leave aside, and which they refuse."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, override

import click
import pytest

from hooks.cluster.errors import MalformedObject
from hooks.rotation.model.policy import InvalidPolicy
from noderotation.console import InputError
from noderotation.forecast.inputs import Inputs
from noderotation.inputs.access import Access
from noderotation.inputs.check_inputs import read_inputs
from noderotation.inputs.source import Source
from noderotation.inputs.times import parse_at_flag

POLICY = """
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata: {name: NAME}
spec:
  nodePoolSelector: {}
  maintenanceWindows: [{timezone: UTC, days: [Mon], start: 02:00, end: 04:00}]
"""
POOL = """
apiVersion: karpenter.sh/v1
kind: NodePool
metadata: {name: NAME}
spec: {template: {spec: {expireAfter: 336h}}, limits: {cpu: 4, memory: 1.5Gi}}
"""
CLAIM = """
apiVersion: karpenter.sh/v1
kind: NodeClaim
metadata:
  name: NAME
  creationTimestamp: 2026-11-29T00:00:00Z
  labels: {karpenter.sh/nodepool: api}
spec: {expireAfter: 336h}
"""


def notes_of(found: Inputs) -> tuple[str, ...]:
    return tuple(note.text for note in found.notes)


def file(folder: Path, *texts: str, name: str = "file.yaml") -> str:
    path = folder / name
    path.write_text("\n---\n".join(texts), encoding="utf-8")
    return str(path)


def named(text: str, name: str) -> str:
    return text.replace("NAME", name)


def test_each_kind_by_name(tmp_path: Path) -> None:
    names = ("b", "a")
    path = file(tmp_path, *(named(text, name) for text in (CLAIM, POOL, POLICY) for name in names))
    found = read_inputs(Source((path,)))
    assert [policy.name for policy in found.policies] == ["a", "b"]
    assert [pool.name for pool in found.pools] == ["a", "b"]
    assert [(claim.name, claim.uid, claim.pool) for claim in found.claims] == [
        ("a", "a", "api"),
        ("b", "b", "api"),
    ]
    assert found.claims[0].created == datetime(2026, 11, 29, tzinfo=UTC)
    assert found.pools[0].expire_after == timedelta(14)
    assert notes_of(found) == ()


def test_what_is_left_aside_is_said(tmp_path: Path) -> None:
    (tmp_path / "base").mkdir()
    file(tmp_path, named(POLICY, "api"), "kind: Deployment", "kind: Secret", "kind: Deployment")
    file(tmp_path, "apiVersion: hypershift.openshift.io/v1beta1\nkind: NodePool", name="other.yaml")
    values = file(tmp_path, "replicas: 2", name="values.yaml")
    found = read_inputs(Source((str(tmp_path),)))
    assert notes_of(found) == (
        "Ignored 2 objects of kind Deployment, because this command does not need such objects.",
        (
            "Ignored 1 object of kind NodePool of hypershift.openshift.io/v1beta1, because this "
            "command does not need such objects."
        ),
        "Ignored 1 object of kind Secret, because this command does not need such objects.",
        f"Ignored 1 object without a kind in {values}, because this command does not need such objects.",
        f"The subfolder {tmp_path / 'base'} was not read. Add -R to read it.",
    )


ADDED = "The manifest of NodePool web relies on the defaults of Karpenter for expireAfter (720h)."


@pytest.mark.parametrize(
    ("spec", "notes"),
    [
        ("{template: {spec: {expireAfter: Never}}}", ()),
        ("{template: {spec: {terminationGracePeriod: 1h}}}", (ADDED,)),
        ("{template: }", (ADDED,)),
    ],
)
def test_what_the_api_server_will_add_is_said(
    tmp_path: Path, spec: str, notes: tuple[str, ...]
) -> None:
    pool = named(POOL, "web").partition("spec:")[0] + f"spec: {spec}"
    found = read_inputs(Source((file(tmp_path, named(POLICY, "api"), pool),)))
    assert notes_of(found) == notes


@pytest.mark.parametrize(
    ("texts", "problem"),
    [
        (("kind: Deployment",), "No RotationPolicy was found."),
        (("metadata: {name: api}",), "The input contains an object without a kind"),
        (("kind: 1",), "The input contains an object without a kind"),
        (("kind: NodePool",), "The apiVersion of a NodePool must be karpenter.sh/v1, not None"),
        (
            ("kind: NodePool\napiVersion: karpenter.sh/v1beta1",),
            "The apiVersion of a NodePool must be karpenter.sh/v1, not 'karpenter.sh/v1beta1'",
        ),
        (("kind: NodeClaim\napiVersion: karpenter.sh/v1",), "A NodeClaim has no metadata.name."),
        (
            (named(POLICY, "api"), named(POLICY, "api")),
            "RotationPolicy api is already defined in {path}.",
        ),
        (
            (named(POLICY, "api"), named(CLAIM, "c").replace("creationTimestamp", "created")),
            "NodeClaim c: metadata.creationTimestamp: is missing",
        ),
    ],
)
def test_what_is_refused(tmp_path: Path, texts: tuple[str, ...], problem: str) -> None:
    path = file(tmp_path, *texts)
    with pytest.raises(InputError) as refused:
        read_inputs(Source((path,)))
    assert refused.value.message.startswith(f"{path}: {problem.format(path=path)}")


def test_a_broken_policy_is_no_unreadable_file(tmp_path: Path) -> None:
    path = file(tmp_path, named(POLICY, "api").replace("timezone", "timezones"))
    (policy,) = read_inputs(Source((path,))).policies
    assert isinstance(policy, InvalidPolicy)


def test_the_folders_in_a_folder(tmp_path: Path) -> None:
    (tmp_path / "base").mkdir()
    file(tmp_path, named(POLICY, "api"))
    file(tmp_path / "base", named(POOL, "api"))
    found = read_inputs(Source((str(tmp_path),), recursive=True))
    assert (len(found.pools), notes_of(found)) == (1, ())
    with pytest.raises(click.UsageError, match="-R reads subfolders"):
        read_inputs(Source((), recursive=True))


def test_a_file_without_anything_is_mentioned(tmp_path: Path) -> None:
    policy = file(tmp_path, named(POLICY, "api"))
    empty = file(tmp_path, "", name="pools.yaml")
    assert notes_of(read_inputs(Source((policy, empty)))) == (
        f"No Kubernetes object was found in {empty}.",
    )


@pytest.mark.parametrize("kind", ["NODEPOOL", "Nodepool", "NodePools", "nodepools"])
def test_a_kind_is_written_in_one_way(tmp_path: Path, kind: str) -> None:
    pool = named(POOL, "web").replace("NodePool", kind)
    found = read_inputs(Source((file(tmp_path, named(POLICY, "api"), pool),)))
    assert (found.pools, notes_of(found)) == (
        (),
        (f"Ignored 1 object of kind {kind}. Did you mean kind: NodePool?",),
    )


def test_without_a_policy_what_was_found_is_said(tmp_path: Path) -> None:
    path = file(tmp_path, named(POLICY, "api").replace("RotationPolicy", "rotationpolicy"))
    with pytest.raises(InputError) as refused:
        read_inputs(Source((path,)))
    assert refused.value.message == (
        f"{path}: No RotationPolicy was found. Ignored 1 object of kind rotationpolicy. Did you "
        "mean kind: RotationPolicy?"
    )


class Cluster:
    def list_policies(self) -> list[dict[str, Any]]:
        return [{"metadata": {"name": "b"}}, {"metadata": {"name": "a"}}]

    def list_nodepools(self) -> list[dict[str, Any]]:
        return [{"metadata": {"name": "api"}, "spec": {}}]

    def list_nodeclaims(self) -> list[dict[str, Any]]:
        born = "2026-11-29T00:00:00Z"
        return [{"metadata": {"name": "c", "uid": "u", "creationTimestamp": born}}]


class BrokenCluster(Cluster):
    @override
    def list_nodeclaims(self) -> list[dict[str, Any]]:
        return [{"metadata": {"name": "c"}}]


def connected(monkeypatch: pytest.MonkeyPatch, cluster: Cluster) -> None:
    @contextmanager
    def reached(kubeconfig: str | None, context: str | None) -> Iterator[Cluster]:
        assert (kubeconfig, context) == ("config", "there")
        yield cluster

    monkeypatch.setattr(Access, "connect", lambda self: reached(self.kubeconfig, self.context))


def test_the_cluster_is_read_without_files(monkeypatch: pytest.MonkeyPatch) -> None:
    connected(monkeypatch, Cluster())
    found = read_inputs(Source(kubeconfig="config", context="there"))
    assert [policy.name for policy in found.policies] == ["a", "b"]
    assert [pool.name for pool in found.pools] == ["api"]
    assert [claim.uid for claim in found.claims] == ["u"]


def test_an_object_of_the_cluster_that_cannot_be_read(monkeypatch: pytest.MonkeyPatch) -> None:
    connected(monkeypatch, BrokenCluster())
    with pytest.raises(
        MalformedObject,
        match=r"NodeClaim c has a field that noderotation cannot parse: metadata\.uid: is missing",
    ):
        read_inputs(Source(kubeconfig="config", context="there"))


def test_the_moment() -> None:
    assert parse_at_flag("2026-11-29T22:00:00+09:00") == datetime(2026, 11, 29, 13, tzinfo=UTC)
    before = datetime.now(UTC)
    assert before <= parse_at_flag(None) <= datetime.now(UTC)


@pytest.mark.parametrize(
    "at", ["", "now", "2026-11-31", "1969-12-31T23:59:59Z", "3000-01-01T00:00:00Z", "x" * 10_000]
)
def test_moments_that_are_refused(at: str) -> None:
    with pytest.raises(click.BadParameter, match="is not an RFC 3339 time"):
        parse_at_flag(at)
