"""The part of the administrator that reads ``noderotation status``, and runs the commands that it advises.

A page quotes the same next step as ``status``, so the real command stands for both. The reader has no
judgement of its own: a step without a command leads to nothing, however long a workload has been down.
"""

import json
import shlex
from collections.abc import Callable
from datetime import datetime, timedelta
from functools import partial

from tests.support.scenarios.embedded_stage import EmbeddedStage
from tests.support.scenarios.policies import stamp
from tests.support.scenarios.stage import Ran
from tests.support.twin.clusters import HOUR, MINUTE
from tests.support.twin.timeline import BY_HAND, Command

_FIRST_PAUSE = 5 * MINUTE
"""The time between two readings. It doubles for as long as the advice stays the same."""
_LONGEST_PAUSE = 8 * HOUR
_ONLY_LOOK = ("noderotation status", "noderotation doctor", "kubectl describe", "kubectl get")


class StatusReader:
    def __init__(
        self, stage: EmbeddedStage, commands: list[Command], is_alarmed: Callable[[], bool]
    ) -> None:
        self._stage = stage
        self._commands = commands
        self._is_alarmed = is_alarmed
        self._advice: list[str] = []
        self._pause = _FIRST_PAUSE
        self._next_reading: datetime | None = None

    def begin(self, after: timedelta) -> None:
        """Read the status after this time, and then again until no alarm rings and no command is advised."""
        self._advice = []
        self._pause = _FIRST_PAUSE
        self._plan_reading(after)

    def _plan_reading(self, after: timedelta) -> None:
        self._next_reading = self._stage.now() + after
        self._stage.cluster.at(self._next_reading, partial(self._read, self._next_reading))

    def _read(self, planned: datetime) -> None:
        if planned != self._next_reading:
            return
        self._next_reading = None
        advice = self._advised_commands()
        # A command that has not helped is not repeated.
        new = [each for each in advice if each not in self._advice]
        to_run = [each for each in new if not each.startswith(_ONLY_LOOK)]
        is_unchanged = advice == self._advice
        self._pause = min(2 * self._pause, _LONGEST_PAUSE) if is_unchanged else _FIRST_PAUSE
        self._advice = advice
        if to_run or self._is_alarmed():
            self._plan_reading(self._pause)
        for command in to_run:
            self._run(command)

    def _advised_commands(self) -> list[str]:
        """Return the command of each NodePool's next step."""
        now = self._stage.now()
        ran = self._stage.command_at_once("status", "--output=json", f"--at={stamp(now)}")
        if ran.status != 0:
            self._commands.append(Command(now, "noderotation status", _error_of(ran)))
            return []
        # The output includes stderr, which can have notes before or after the JSON.
        status, _ = json.JSONDecoder().raw_decode(ran.output, ran.output.index("{\n"))
        steps = (pool["present"]["nextStep"] for pool in status["pools"])
        return [step["command"] for step in steps if step["command"]]

    def _run(self, command: str) -> None:
        program, *arguments = shlex.split(command)
        if program != "noderotation":
            error = self._run_kubectl(arguments)
            self._commands.append(Command(self._stage.now(), command, error))
            return
        if "--now" in arguments:
            arguments.append("--yes")
        ran = self._stage.command_at_once(*arguments)
        error = "" if ran.status == 0 else _error_of(ran)
        self._commands.append(Command(self._stage.now(), command, error))
        # `rotate --now` prints the commands that remove what would block its drains.
        for line in ran.output.splitlines():
            if line.startswith(("  kubectl cordon ", "  kubectl delete ")):
                self._run(line.strip())

    def _run_kubectl(self, arguments: list[str]) -> str:
        """Do what kubectl would do, and return the error if the twin does not know the command."""
        api = self._stage.api
        match arguments:
            case ["delete", "pod", "-n", namespace, *pods]:
                for pod in pods:
                    api.delete("Pod", pod, namespace)
            case ["delete", "nodeclaim", claim]:
                api.patch("NodeClaim", claim, {"metadata": {"annotations": {BY_HAND: "true"}}})
                api.delete("NodeClaim", claim)
            case ["cordon", *nodes]:
                for node in nodes:
                    api.patch("Node", node, {"spec": {"unschedulable": True}})
            case _:
                return "the twin cannot run this command"
        return ""


def _error_of(ran: Ran) -> str:
    return f"exit status {ran.status}, {ran.output.strip()!r}"
