"""Replays a test that timed out on a real control plane. Every other failure is red at once.

A busy machine can make a control plane miss a time-out. A failed assertion is different: a race that
breaks an invariant once is a bug, even if the next run passes. The replay runs after all other tests, in
its own pytest process and on a new control plane. Tests without a control plane, and failures during
teardown, are never replayed.
"""

import subprocess
import sys
from collections.abc import Generator
from dataclasses import dataclass
from typing import Final

import pytest

TIMEOUTS: Final = (TimeoutError, subprocess.TimeoutExpired)
ONCE: Final = "once"
WITH: Final = "replayed_with"
AT_MOST: Final = 5
"""How many tests of a run may need it: what fails more often is no chance."""
PLUGIN: Final = "replay"
"""``-p no:replay`` makes every failure red at once, as ``-x`` does."""


def register(config: pytest.Config, fixture: str) -> None:
    """Give a second play to the tests that use this fixture."""
    config.addinivalue_line("markers", f"{ONCE}: its first failure counts")
    config.addinivalue_line(
        "markers", f"{WITH}(*tests): its second play needs these; {{id}} is that of its parameters"
    )
    if not config.getoption("maxfail") and not config.pluginmanager.has_plugin(PLUGIN):
        config.pluginmanager.register(Replay(fixture), PLUGIN)


@dataclass(slots=True)
class Failure:
    """A first failure, and how the second play ended, once there was one."""

    item: pytest.Item
    report: pytest.TestReport
    why: str
    second: subprocess.CompletedProcess[str] | None = None

    @property
    def forgiven(self) -> bool:
        return self.second is not None and self.second.returncode == pytest.ExitCode.OK

    @property
    def outcome(self) -> str:
        if self.second is None:
            return f"not played again (a whole run does so for at most {AT_MOST})"
        return "passed alone" if self.forgiven else "failed again"

    def play_again(self) -> None:
        item = self.item
        given = getattr(getattr(item, "callspec", None), "id", "")
        others = [one.format(id=given) for mark in item.iter_markers(WITH) for one in mark.args]
        # One that is named alone would come before the others of its file.
        own = [] if item.nodeid.partition("::")[0] in others else [item.nodeid]
        self.second = subprocess.run(
            [sys.executable, "-P", "-m", "pytest", f"-pno:{PLUGIN}", *own, *others],
            cwd=item.config.rootpath,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )


class Replay:
    """The plugin."""

    def __init__(self, fixture: str) -> None:
        self._fixture = fixture
        self._failures: list[Failure] = []

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if (
            report.failed
            and call.excinfo is not None
            and call.excinfo.errisinstance(TIMEOUTS)
            and call.when != "teardown"
            and self._fixture in getattr(item, "fixturenames", ())
            and item.get_closest_marker(ONCE) is None
        ):
            self._failures.append(Failure(item, report, call.excinfo.exconly().partition("\n")[0]))
        return report

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self, session: pytest.Session) -> Generator[None, object, object]:
        result = yield
        if len(self._failures) > AT_MOST:
            return result
        terminal = session.config.pluginmanager.get_plugin("terminalreporter")
        assert isinstance(terminal, pytest.TerminalReporter)
        for one in self._failures:
            terminal.write_line(f"once more, alone: {one.item.nodeid}")
            terminal.flush()
            one.play_again()
            if one.forgiven:
                session.testsfailed -= 1
                counted = "failed" if one.report.when == "call" else "error"
                terminal.stats[counted].remove(one.report)
                if not terminal.stats[counted]:
                    del terminal.stats[counted]
                terminal.stats.setdefault("passed", []).append(one.report)
        return result

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for one in self._failures:
            if one.forgiven:
                terminalreporter.section(f"the first play of {one.item.name}", "_")
                terminalreporter.line(one.report.longreprtext)
            elif one.second is not None:
                terminalreporter.section(f"the second play of {one.item.name}", "_")
                terminalreporter.line(one.second.stdout)
        if self._failures:
            terminalreporter.section("failed at first")
        for one in self._failures:
            terminalreporter.line(f"{one.outcome}: {one.item.nodeid}\n    {one.why[:500]}")
