"""``noderotation suggest --apply`` against the embedded API server."""

import json
import re
import signal
from collections.abc import Callable
from random import Random
from typing import Any

import pytest

from hooks.cluster.connection import Connection
from hooks.cluster.errors import Unavailable
from tests.support.api.standin import HANG_UP, Reply, StandIn
from tests.support.api.things import POOLS
from tests.support.commands.applying import (
    APPLY,
    BY_HELM,
    DENIED,
    OWN,
    cluster,
    empty,
    full,
    ordinary,
    refuse,
    undo,
)
from tests.support.commands.doctor_paths import (
    DECORATOR,
    DEPLOYMENT,
    META_PODS,
    PODS,
    POLICIES,
    calls,
)
from tests.support.commands.installed import Installed, put, written_name
from tests.support.commands.running import Run
from tests.support.forecast.dumps import Object, minimal, policy, pool
from tests.support.forecast.random_fleets import a_fleet
from tests.support.forecast.suggestions import a_pool, limited, nodes
from tests.support.hook_calls.mergepatch import merged
from tests.support.sizes import sized

__all__ = ["cluster", "empty"]
pytestmark = pytest.mark.long


def answer(
    monkeypatch: pytest.MonkeyPatch, typed: str, meanwhile: Callable[[], object] = str
) -> None:
    def confirm(question: str, **_: object) -> bool:
        assert re.fullmatch(
            r"Apply (1 change|2 changes) using context \S+ \(http://127.0.0.1:\d+\)\?", question
        )
        meanwhile()
        return typed == "y"

    monkeypatch.setattr("click.testing._NamedTextIOWrapper.isatty", lambda _: True)
    monkeypatch.setattr("click.confirm", confirm)


def test_it_shows_and_writes_only_the_minimal_policy(cluster: Installed, run: Run) -> None:
    done = run(*APPLY, "--yes", "--all")
    assert (done.exit_code, cluster.written()) == (0, ["suggested"]), done.output
    assert (cluster.budgets_of_user(), list(cluster.managed())) == ([OWN], ["drift"])
    assert cluster.stored(POOLS)["api"]["spec"]["template"] == ordinary()["spec"]["template"]
    spec = cluster.stored(POLICIES)["suggested"]["spec"]
    assert merged(spec, minimal("02:00-06:00", "Europe/Berlin")["spec"]) == spec
    assert {"strategy", "maxAge"}.isdisjoint(spec)
    assert "+   nodePoolSelector: {}" in done.stdout
    assert "Result: passed" in done.stdout


def zones(installed: Installed) -> dict[str, str]:
    stored = installed.stored(POLICIES)
    return {name: p["spec"]["maintenanceWindows"][0]["timezone"] for name, p in stored.items()}


def test_it_asks_for_the_zone_of_a_new_policy_until_that_is_valid(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    own = minimal(zone="America/Lima", nodePoolSelector={"matchLabels": {"own": "yes"}})
    put(cluster.server, own, ordinary("web", labels={"own": "yes"}))
    typed = iter(["Tokyo", " Asia/Tokyo "])
    answer(monkeypatch, "y")
    monkeypatch.setattr("click.prompt", lambda _: next(typed))
    done = run("suggest", "--apply")
    assert zones(cluster) == {"nightly": "America/Lima", "suggested": "Asia/Tokyo"}, done.output
    assert "Write Asia/Tokyo" in done.stderr


@pytest.mark.parametrize("flags", [[], ["--start=22:00", "--end=04:00"]])
def test_a_script_must_name_the_zone_of_a_new_policy(
    cluster: Installed, run: Run, flags: list[str]
) -> None:
    done = run("suggest", "--apply", "--yes", *flags)
    assert (done.exit_code, cluster.written()) == (2, [])
    assert "Add --timezone" in done.stderr


def test_no_command_has_a_warning_afterwards(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    assert json.loads(run("check", "-o", "json").stdout)["findings"] == []
    assert "warning" not in run("status").output.lower()
    assert "warning: 0, failed: 0, not checked: 0" in run("doctor").stdout
    assert "findings" not in cluster.stored(POLICIES)["suggested"]["status"]["pools"][0]


def test_a_nodepool_without_nodes_leaves_nothing_to_do(cluster: Installed, run: Run) -> None:
    put(cluster.server, ordinary("gpu"))
    done = run(*APPLY, "--yes", "--all")
    assert (done.exit_code, cluster.written()) == (0, ["suggested"])
    assert "They skip those without a node: gpu." in done.stdout
    assert run("doctor", "gpu").exit_code == 3


@pytest.mark.parametrize("again", [APPLY, ("suggest", "--apply")])
def test_a_second_run_writes_nothing(cluster: Installed, run: Run, again: tuple[str, ...]) -> None:
    run(*APPLY, "--yes")
    done = run(*again, "--yes")
    assert (done.exit_code, cluster.written()) == (0, ["suggested"])
    assert "nothing to change" in done.stdout


def test_other_hours_update_the_policy(cluster: Installed, run: Run) -> None:
    run(*APPLY, "--yes")
    done = run(*APPLY, "--yes", "--all", "--start=20:00", "--end=23:00")
    (only,) = cluster.stored(POLICIES).values()
    assert [each["start"] for each in only["spec"]["maintenanceWindows"]] == ["20:00"]
    assert re.search(r'^- .*"02:00".*\n\+ .*"20:00"', done.stdout, re.MULTILINE)


@pytest.mark.parametrize(
    ("flags", "text"),
    [
        ("--apply", "add --yes"),
        ("--yes", "Add --apply"),
        ("--apply --yes dump.json", "'dump.json'"),
        ("--apply --yes -f -", "'-'"),
        ("--apply --yes --at=2027-01-01", "Remove --at 2027-01-01"),
        ("--apply --yes -o yaml", "Remove --output yaml"),
        ("--apply --yes -R", "-R reads subfolders"),
    ],
)
def test_senseless_flags_are_refused(server: StandIn, run: Run, flags: str, text: str) -> None:
    done = run("suggest", *flags.split())
    assert (done.exit_code, server.seen) == (2, [])
    assert text in done.stderr


def test_no_means_no(cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    answer(monkeypatch, "n")
    done = run(*APPLY)
    assert (done.exit_code, cluster.written()) == (1, [])
    assert "Nothing was changed." in done.stderr


def test_the_writes_of_controllers_do_not_stop_it(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(cluster.server, full())
    updates = [{"metadata": {"annotations": {"n": n}}} for n in "21"]

    def update() -> None:
        put(cluster.server, merged(cluster.stored(POOLS)["api"], updates.pop()))

    answer(monkeypatch, "y", update)
    cluster.server.rules.append(
        lambda s: update() if written_name(s) == "api" and updates else None
    )
    assert run(*APPLY).exit_code == 0
    stored = cluster.stored(POOLS)["api"]
    assert (stored["spec"]["limits"], stored["metadata"]["annotations"]["n"]) == (
        {"cpu": "12"},
        "2",
    )
    assert (cluster.budgets_of_user(), list(cluster.managed())) == ([OWN], ["drift"])


@pytest.mark.parametrize(
    "edited",
    [pool(disruption={"budgets": []}), ordinary("api", **BY_HELM), ordinary("new"), policy()],
)
def test_an_edit_during_the_question_stops_it(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch, edited: Object
) -> None:
    answer(monkeypatch, "y", lambda: put(cluster.server, edited))
    done = run(*APPLY)
    assert (done.exit_code, cluster.written()) == (1, [])
    assert f"{edited['metadata']['name']} was changed after" in done.stderr


def test_limits_that_change_just_before_the_write_are_kept(cluster: Installed, run: Run) -> None:
    server = cluster.server
    put(server, full())
    edited = merged(full(), {"spec": {"limits": {"cpu": "4"}}})
    server.rules.append(lambda seen: put(server, edited) if written_name(seen) == "api" else None)
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.stored(POOLS)["api"]["spec"]["limits"]) == (1, {"cpu": "4"})
    assert "Not applied: NodePool api." in done.stderr


def test_the_limits_wait_for_the_drift_block(cluster: Installed, run: Run) -> None:
    put(cluster.server, full())
    cluster.keeps_budgets = False
    stopped = run(*APPLY, "--yes")
    assert (stopped.exit_code, cluster.written()) == (1, ["suggested"])
    assert "NodePool api is not protected" in stopped.stderr
    cluster.keeps_budgets = True
    assert (run(*APPLY, "--yes").exit_code, cluster.written()) == (0, ["suggested", "api"])


@pytest.mark.parametrize(
    ("missing", "text"),
    [
        (DEPLOYMENT, "helm install noderotation build/chart --namespace kube-system"),
        (f"{PODS}/hooks-1", "0 of 1 Pods Ready"),
        (f"{META_PODS}/metacontroller-0", "No Pod of metacontroller is Ready"),
        (DECORATOR, "missing: DecoratorController node-rotation"),
    ],
)
def test_a_broken_installation_gets_no_write(
    cluster: Installed, run: Run, missing: str, text: str
) -> None:
    del cluster.server.objects[missing]
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (1, [])
    assert text in done.stderr


def test_the_permission_to_move_pods_is_checked_first(cluster: Installed, run: Run) -> None:
    cluster.may_evict = False
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (1, [])
    assert re.search(
        "helm upgrade rotator build/chart --namespace platform .*moveFirst", done.stderr
    )


def test_a_suspended_installation_gets_no_write(cluster: Installed, run: Run) -> None:
    (container,) = cluster.server.objects[DEPLOYMENT]["spec"]["template"]["spec"]["containers"]
    container["env"].append({"name": "NODEROTATION_SUSPEND", "value": "true"})
    assert "All rotations are suspended" in run(*APPLY, "--yes").stderr
    assert cluster.written() == []


def test_a_refused_dry_run_of_the_last_write_prevents_the_first(
    cluster: Installed, run: Run
) -> None:
    cluster.server.rules.append(lambda seen: DENIED if seen.method == "POST" else None)
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (1, [])
    assert re.search("dry run for RotationPolicy suggested .* change freeze", done.stderr)


@pytest.mark.parametrize(
    ("reply", "text"), [(DENIED, "Not applied"), (HANG_UP, "possibly applied")]
)
def test_a_failed_write_says_what_was_applied_and_how_to_undo_it(
    cluster: Installed, run: Run, reply: Reply, text: str
) -> None:
    put(cluster.server, ordinary("web"))
    before = cluster.settings()
    refuse(cluster.server, "suggested", reply)
    done = run(*APPLY, "--yes", "--recreate=api")
    assert done.exit_code == 1
    for part in (
        "Applied: NodePool api, RotationPolicy suggested-recreate.",
        f"{text}: RotationPolicy suggested.",
    ):
        assert part in done.stderr
    undo(cluster, done)
    assert cluster.settings() == before


def after_each_write(monkeypatch: pytest.MonkeyPatch, happen: Callable[[], None]) -> None:
    send = Connection.send

    def sending(connection: Connection, request: Any) -> object:
        response = send(connection, request)
        if request.method != "GET" and "dryRun" not in request.url:
            happen()
        return response

    monkeypatch.setattr(Connection, "send", sending)


def test_a_lost_answer_repeats_no_write(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    def lose() -> None:
        raise Unavailable("the request timed out")

    put(cluster.server, full())
    after_each_write(monkeypatch, lose)
    assert (run(*APPLY, "--yes").exit_code, cluster.written()) == (0, ["suggested", "api"])


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_an_interruption_reports_the_write_in_flight(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch, number: int
) -> None:
    def interrupt() -> None:
        handler = (
            signal.getsignal(number) if number == signal.SIGTERM else signal.default_int_handler
        )
        assert callable(handler)
        handler(number, None)

    after_each_write(monkeypatch, interrupt)
    done = run(*APPLY, "--yes")
    assert (done.exit_code, cluster.written()) == (130, ["suggested"])
    assert "possibly applied: RotationPolicy suggested." in done.stderr


@pytest.mark.parametrize("existing", [[], [minimal()]])
def test_a_policy_that_does_not_become_ready(
    cluster: Installed, run: Run, existing: list[Object]
) -> None:
    put(cluster.server, *existing)
    run("check")
    before = cluster.settings()
    cluster.syncs = False
    done = run(*APPLY, "--yes")
    assert done.exit_code == 1
    assert "no status for its current spec" in done.stderr
    undo(cluster, done)
    assert cluster.settings() == before


def test_it_waits_for_a_late_status(
    cluster: Installed, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    cluster.syncs = False
    monkeypatch.setattr("noderotation.apply.readiness.READY_SECONDS", 60)
    monkeypatch.setattr("time.sleep", lambda _: setattr(cluster, "syncs", True))
    assert run(*APPLY, "--yes").exit_code == 0


def test_a_failed_check_of_doctor_fails_the_command(cluster: Installed, run: Run) -> None:
    cluster.counter = calls(401)
    done = run(*APPLY, "--yes")
    assert done.exit_code == 1
    assert "drift is blocked" in done.stderr
    assert "delete rotationpolicy suggested" in done.stderr


@pytest.mark.parametrize(
    ("tool", "metadata"),
    [
        ("Helm", BY_HELM),
        ("Helm", {"labels": {"app.kubernetes.io/managed-by": "Helm"}}),
        ("Argo CD", {"annotations": {"argocd.argoproj.io/tracking-id": "pools:NodePool:/web"}}),
        ("Argo CD", {"labels": {"app.kubernetes.io/instance": "pools"}}),
        ("Argo CD", {"managedFields": [{"manager": "argocd-controller"}]}),
        ("Flux", BY_HELM | {"labels": {"helm.toolkit.fluxcd.io/name": "pools"}}),
        ("Flux", {"managedFields": [{"manager": "kustomize-controller"}]}),
        ("Terraform", {"managedFields": [{"manager": "Terraform"}]}),
    ],
)
def test_a_managed_nodepool_gets_its_policy_and_a_change_for_git(
    cluster: Installed, run: Run, tool: str, metadata: Object
) -> None:
    put(cluster.server, full(**metadata))
    for _ in range(2):
        done = run(*APPLY, "--yes")
        assert (done.exit_code, cluster.written()) == (3, ["suggested"])
        assert f"{tool} manages NodePool api, so make this change in Git:\n  spec:" in done.stdout


def test_a_common_label_alone_is_no_sign_of_argo_cd(cluster: Installed, run: Run) -> None:
    labels = {"app.kubernetes.io/instance": "pools"}
    put(cluster.server, full(labels=labels, managedFields=[{"manager": "kubectl-create"}]))
    assert (run(*APPLY, "--yes").exit_code, cluster.written()) == (0, ["suggested", "api"])


@pytest.mark.parametrize(
    ("managed", "flag"), [(minimal(), "--max-age=400h"), (pool("system"), "--recreate=system")]
)
def test_nothing_is_written_before_a_policy_or_a_label_from_git(
    cluster: Installed, run: Run, managed: Object, flag: str
) -> None:
    put(cluster.server, merged(managed, {"metadata": BY_HELM}))
    done = run(*APPLY, "--yes", flag)
    assert (done.exit_code, cluster.written()) == (3, [])
    assert f"Left for you to change in Git: {managed['kind']}" in done.stdout


@pytest.mark.parametrize("failing", ["full", "suggested-recreate", "suggested"])
def test_a_half_done_run_is_completed_to_the_same_result(
    cluster: Installed, run: Run, failing: str
) -> None:
    put(cluster.server, limited("full", 2, 0), *nodes(2, "300h", "full"))
    policies = json.loads(run(*APPLY[:2], "--recreate=full", "-o", "json").stdout)["policies"]
    refuse(cluster.server, failing)
    assert run(*APPLY, "--yes", "--recreate=full").exit_code == 1
    cluster.server.rules.pop()
    run(*APPLY, "--yes", "--recreate=full")
    written = cluster.written()
    written.remove(failing)
    assert written == ["full", "suggested-recreate", "suggested"]
    for each in policies:
        stored = cluster.stored(POLICIES)[each["metadata"]["name"]]
        assert merged(stored, each) == stored
        assert stored["spec"]["nodePoolSelector"] == each["spec"]["nodePoolSelector"]


@pytest.mark.parametrize("seed", sized([0, 3, 25], soak=list(range(200))))
def test_a_second_run_writes_nothing_in_random_fleets(
    empty: Installed, run: Run, seed: int
) -> None:
    chance = Random(seed)
    world, flags = a_fleet(chance)
    if seed % 2:
        world = [each for n in range(chance.randint(2, 4)) for each in a_pool(f"p{n}", chance)]
    put(empty.server, *world)
    words = ("suggest", "--apply", "--yes", "--timezone=UTC", *flags.split())
    if seed % 3 == 0:
        allowed = chance.randint(1, 4)
        rules = empty.server.rules
        rules.append(lambda s: DENIED if written_name(s) and empty.written()[allowed:] else None)
        run(*words)
        rules.pop()
    first = run(*words)
    assert re.search("Result: |no policy to apply", first.output), first.output
    written = empty.written()
    second = run(*words)
    assert empty.written() == written, first.output + second.output
