"""No command passes a control code from its input to the terminal."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from noderotation.commands.main import group
from tests.support.api.standin import StandIn, status_of
from tests.support.commands.running import Run
from tests.support.forecast import dumps

CODES = "\x1b]0;title\x07\x9b2J\r\u202e"
TEXT_OUTPUTS = (
    *("windows", "check", "status", "plan", "plan --all", "plan -o markdown"),
    *("suggest", "suggest -o cost", "history", "history -o csv", "report", "report -o csv"),
)


def assert_is_text(output: bytes) -> None:
    assert {
        char for char in output.decode().replace("\r\n", "\n") if char in "\x1b\x07\x9b\r\u202e"
    } == set()


def objects(reason: str = "Sale") -> list[dict[str, object]]:
    exclusion = {"start": dumps.at("-1h"), "end": dumps.at("48h"), "reason": reason}
    return [
        dumps.policy("00:00-24:00", exclusions=[exclusion]),
        dumps.pool("api"),
        dumps.node("host", "9h"),
        dumps.pod("web", "host"),
        dumps.deployment("web"),
        dumps.budget("web"),
    ]


@pytest.mark.parametrize("text", ["Sale", "nightly", "api", "host", "web", "shop", "UTC"])
@pytest.mark.parametrize("words", TEXT_OUTPUTS)
def test_codes_in_a_name_or_a_reason(tmp_path: Path, words: str, text: str) -> None:
    poisoned = json.dumps(text + CODES)
    file = tmp_path / "dump.json"
    file.write_text(dumps.dump(*objects()).replace(f'"{text}"', poisoned))
    flags = [*words.split(), "-f", str(file), "--at", dumps.at("0s")]
    done = CliRunner().invoke(group, flags, color=True, catch_exceptions=False)
    assert "No such option" not in done.output
    assert_is_text(done.output_bytes)


def test_a_reason_cannot_add_a_line_to_the_windows() -> None:
    first_line = dumps.run("windows", *objects("Sale\npolicy other: OPEN")).stdout.splitlines()[0]
    assert first_line.endswith(r"(Sale\npolicy other: OPEN)")


@pytest.mark.parametrize(
    "words",
    [
        *("windows", "plan", "status", "doctor", "sweep", "abort api", "resume api"),
        *("rotate --claim a", "pause api --for 1h"),
    ],
)
def test_codes_in_a_refusal_of_the_api_server(server: StandIn, run: Run, words: str) -> None:
    server.rules.append(lambda _: status_of(403, "Forbidden", message=f"denied{CODES}"))
    done = run(*words.split())
    assert "denied" in done.output
    assert_is_text(done.output_bytes)
