"""What ``noderotation check`` prints for the dump of a whole cluster."""

from tests.support.forecast.dumps import node, policy, pool, run


def test_nodes_without_nodeclaims_get_a_caveat_and_no_note() -> None:
    lone = node("a", "20h")["items"][1]
    lone["metadata"]["uid"] = "1"
    text = run("check", policy(), pool(), lone).output
    assert text.startswith("Cannot tell")
    assert "Ignored" not in text


def test_what_nodepools_share_is_said_once() -> None:
    text = run("check --all", policy(), pool(), pool("web")).stdout
    assert text.startswith('NodePools "api", "web" use RotationPolicy')
    assert text.count("Karpenter may consolidate") == 1


def test_a_long_report_ends_with_the_fatal_finding_and_its_correction() -> None:
    invalid = policy(exclusions=[{"start": "2026-12-24T00:00:00Z", "end": "2026-12-31"}])
    lines = run("check --all", invalid, *(pool(f"p{n}") for n in range(24))).stdout.splitlines()
    assert lines[-2].endswith("(the start of that day), but is '2026-12-31'.")
