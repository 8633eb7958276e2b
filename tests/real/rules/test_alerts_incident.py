"""The causes of one incident share one critical alert, and any other failure has its own."""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

from hooks.rotation.model.decision import PoolGauges, Trouble, Urgency
from hooks.rotation.model.records import Workload
from tests.support.real.rules.alerting import AT_REST, DAY, DUE, begun, shown
from tests.support.real.rules.promtool import Story, judge
from tests.support.servers.halts import HALT, RETURN

HALTED = '{alertname="NodeRotationHalted"}'


def returned(node: str) -> str:
    return f'{{alertname="NodeRotationMoveReturned", node="{node}"}}'


def down(namespace: str) -> str:
    return f'{{alertname="NodeRotationWorkloadDown", workload_namespace="{namespace}"}}'


def trouble(namespace: str, node: str = "", *, in_incident: bool = True) -> Trouble:
    workload = Workload(namespace, "Deployment", "web")
    if node:
        return Trouble(node, workload, Urgency.REVISION_AT_FAULT, RETURN.at, in_incident)
    return Trouble("", workload, Urgency.WORKLOAD_DOWN, in_incident=in_incident)


def state(*troubles: Trouble, halted: bool = False) -> PoolGauges:
    return replace(AT_REST, troubles=troubles, halt=HALT if halted else None, halt_urgent=halted)


def story_of(*states: PoolGauges) -> Story:
    """Return a history in which each state lasts for 20 minutes."""
    story, *_ = begun(states[0], 20)
    for figures in states[1:]:
        shown(story, figures)
        story.minutes(20)
    return story


def check(folder: Path, story: Story, *spans: tuple[range, Sequence[str]]) -> None:
    """Assert that exactly these critical alerts fire in every minute of each span."""
    firing = 'ALERTS{alertstate="firing", severity="critical"}'
    query = f"count by (alertname, node, workload_namespace) ({firing})"
    tests: list[dict[str, Any]] = []
    for minutes, alerts in spans:
        samples = [{"labels": labels, "value": 1} for labels in alerts]
        tests += ({"expr": query, "eval_time": f"{n}m", "exp_samples": samples} for n in minutes)
    judge(folder, story, promql_expr_test=tests)


def test_the_first_cause_pages_for_all_and_the_next_incident_pages_again(tmp_path: Path) -> None:
    story = story_of(
        state(trouble("b", "n2")),
        state(trouble("a", "n1"), trouble("b", "n2"), trouble("c", "n3")),
        state(trouble("d"), halted=True),
        state(trouble("d"), trouble("e")),
        AT_REST,
        state(trouble("d"), halted=True),
    )
    first = (range(15, 80), [returned("n2")])
    check(
        tmp_path, story, (range(15), []), first, (range(80, 100), []), (range(100, 120), [HALTED])
    )


def test_a_corrected_halt_pages_only_while_a_workload_waits(tmp_path: Path) -> None:
    corrected = replace(AT_REST, halt=HALT)
    waiting = replace(corrected, troubles=(trouble("a"),))
    story = story_of(state(halted=True), waiting, corrected, waiting)
    check(tmp_path, story, (range(40), [HALTED]), (range(40, 75), []), (range(75, 80), [down("a")]))


def test_a_workload_keeps_its_page_when_a_halt_blames_the_image(tmp_path: Path) -> None:
    first = state(trouble("b", in_incident=False))
    story = story_of(first, state(trouble("a"), trouble("b"), halted=True))
    check(tmp_path, story, (range(15, 40), [down("b")]))


def test_a_failure_outside_the_incident_neither_hides_it_nor_is_hidden(tmp_path: Path) -> None:
    own = trouble("a", in_incident=False)
    another = trouble("c", in_incident=False)
    story = story_of(state(own), state(own, halted=True), state(own, another, halted=True))
    spans = (range(20, 55), [down("a"), HALTED]), (range(55, 60), [down("a"), HALTED, down("c")])
    check(tmp_path, story, *spans)


def test_a_corrected_halt_that_does_not_end_causes_a_warning(tmp_path: Path) -> None:
    story, *_ = begun(replace(DUE, halt=HALT), 2 * DAY + 10)
    samples = [{"labels": '{alertname="NodeRotationCandidatesLeft"}', "value": 1}]
    query = 'count by (alertname) (ALERTS{alertstate="firing"})'
    test = {"expr": query, "eval_time": f"{2 * DAY + 5}m", "exp_samples": samples}
    judge(tmp_path, story, promql_expr_test=[test])
