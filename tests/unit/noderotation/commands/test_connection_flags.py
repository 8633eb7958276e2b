"""Every command chooses its cluster and its user as kubectl does, and says which it has chosen."""

from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner, Result

from noderotation.commands.main import COMMANDS, group
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.standin import StandIn
from tests.support.api.things import POOLS, pool

WITH_CLUSTER = (
    *("windows", "check", "doctor --wait 0", "plan", "status", "history", "report", "sweep"),
    *(
        "suggest",
        "rotate api --created-before now",
        "pause api --for 1h",
        "abort api",
        "resume api",
    ),
)


def run(words: str) -> Result:
    return CliRunner().invoke(group, words, catch_exceptions=False)


@pytest.fixture(autouse=True)
def config(server: StandIn, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A kubeconfig with the current context ``test`` and the context ``prod``, which has another token."""
    server.put(POOLS, pool("api"))
    path = Path(kubeconfig(tmp_path, server.url, {"token": "test"}))
    content = yaml.safe_load(path.read_text())
    content["users"].append({"name": "prod", "user": {"token": "prod"}})
    content["contexts"].append({"name": "prod", "context": {"cluster": "test", "user": "prod"}})
    path.write_text(yaml.safe_dump(content))
    monkeypatch.setenv("KUBECONFIG", str(path))
    return path


def test_no_command_is_left_out() -> None:
    tested = {words.split()[0] for words in WITH_CLUSTER}
    assert COMMANDS.keys() - tested == {"serve", "demo", "version", "page"}


@pytest.mark.parametrize("order", ["{flags} {words}", "{words} {flags}", "{flags} {words} {flags}"])
@pytest.mark.parametrize("words", WITH_CLUSTER)
def test_the_flags_work_on_both_sides_of_a_command_that_names_its_context_once(
    server: StandIn, config: Path, monkeypatch: pytest.MonkeyPatch, words: str, order: str
) -> None:
    monkeypatch.setenv("KUBECONFIG", "/nowhere")
    flags = f"--kubeconfig {config} --context prod --as jane --as-group ops"
    done = run(order.format(flags=flags, words=words))
    assert done.stderr.startswith(f"Using context prod ({server.url}) as jane\n")
    assert (done.output.count("Using context"), "Using context" in done.stdout) == (1, False)
    names = ("Authorization", "Impersonate-User", "Impersonate-Group")
    sent = {tuple(seen.headers.get(name) for name in names) for seen in server.seen}
    assert sent == {("Bearer prod", "jane", "ops")}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--context a sweep --context b", "--context is 'a' before `sweep` and 'b' after it."),
        ("--kubeconfig a sweep --kubeconfig b", "--kubeconfig is 'a' before"),
        ("--as a sweep --as b", "--as is 'a' before"),
        ("--as a --as-group b sweep --as-group c", "--as-group is 'b' before"),
        ("sweep --as-group ops", "--as-group 'ops' needs a user to impersonate. Add --as USER"),
        ("sweep --as ''", "'' is not a name"),
        ("--as ' ' sweep", "' ' is not a name"),
        ("--context prod serve", "`serve` does not take"),
    ],
)
def test_wrong_use_sends_no_request(server: StandIn, words: str, message: str) -> None:
    done = run(words)
    assert (done.exit_code, server.seen) == (2, [])
    assert message in done.stderr


def test_the_context_is_named_before_the_first_change(
    server: StandIn, capsys: pytest.CaptureFixture[str]
) -> None:
    printed: list[str] = []
    server.rules.append(lambda _: printed.append(capsys.readouterr().err))
    group.main(["pause", "api", "--for", "1h"], standalone_mode=False)
    assert printed[0] == f"Using context test ({server.url})\n"


def test_a_watch_names_its_context_once_and_stays_with_it(
    server: StandIn, config: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def poll(_: object) -> Iterator[int]:
        yield 0
        config.write_text(config.read_text().replace("context: test", "context: prod"))
        yield 1

    monkeypatch.setattr("noderotation.inputs.source.Source.poll", poll)
    done = run("status --watch -o json")
    assert (len(done.stdout.splitlines()), done.stderr.count("Using context")) == (2, 1)
    assert {seen.headers["Authorization"] for seen in server.seen} == {"Bearer test"}


@pytest.mark.parametrize("words", ["history -o json", "status"])
def test_neither_a_password_nor_a_control_code_is_printed(
    server: StandIn, config: Path, words: str
) -> None:
    content = yaml.safe_load(config.read_text())
    content["clusters"][0]["cluster"]["server"] = server.url.replace("//", "//me:hunter2@")
    content["current-context"] = content["contexts"][0]["name"] = "a\x1b]0;b\nc"
    config.write_text(yaml.safe_dump(content))
    done = run(words)
    assert done.stderr.splitlines()[0] == f"Using context a\\x1b]0;b\\nc ({server.url})"
    assert "hunter2" not in done.output
