"""The software with one fault each: what the checks must find.

Owns the faults, as text substitutions on a copy of the installed package. Each fails loudly when
the text isn't there exactly once, so that a change of the software can't turn a mutant into the
original.
"""

import importlib.util
import shutil
from dataclasses import dataclass
from pathlib import Path

PACKAGES = ("hooks", "noderotation")


@dataclass(frozen=True, slots=True)
class Substitution:
    """In ``file``, a path that begins with its package, ``old`` becomes ``new``."""

    file: str
    old: str
    new: str


@dataclass(frozen=True, slots=True)
class Mutant:
    """One fault, and the check of :mod:`noderotation.simulator.verdict` that has to complain of it.

    Some show only when the world is unkind: ``loses_the_successor``: the placeholder is removed
    between the two writes of the delete; ``takes_over``: the true software has begun the rotation;
    ``blocked``: a budget holds up the drain.
    """

    name: str
    found_by: str
    substitutions: tuple[Substitution, ...]
    loses_the_successor: bool = False
    takes_over: bool = False
    blocked: bool = False


class MutantError(RuntimeError):
    """The text that a mutant replaces isn't there exactly once."""


MUTANTS = (
    Mutant(
        "surge_ready is always true",
        "successor_first",
        (
            Substitution(
                "hooks/rotation/checks/may_write/guards.py",
                "def surge_ready(\n",
                "def surge_ready(*_: object) -> Reason | None:\n"
                "    return None\n\n\n"
                "def _never_called(\n",
            ),
        ),
        loses_the_successor=True,
    ),
    Mutant(
        "the delete guard is off",
        "successor_first",
        (
            Substitution(
                "hooks/cluster/apply.py",
                "refusal, claim = delete_guard(self._reader, write)",
                "refusal, claim = None, self._reader.claim(write.claim)",
            ),
        ),
        loses_the_successor=True,
    ),
    Mutant(
        "a completed rotation unprotects nothing",
        "marks_go_with_the_anchor",
        (
            Substitution(
                "hooks/rotation/steps/finish.py",
                "        writes=(*released, announce),\n",
                "        writes=(announce,),\n",
            ),
            # A verification would be a valid reason for the successor to keep its markers.
            Substitution(
                "hooks/rotation/state/annotations.py",
                "changes |= begin_verification(lane, now)",
                "pass",
            ),
            Substitution(
                "hooks/rotation/trust/verify/rules.py",
                "return _verify_at_once(view, policy)",
                "return Review()",
            ),
        ),
    ),
    Mutant(
        "a rotation starts despite an anchor",
        "one_at_a_time",
        (
            Substitution(
                "hooks/rotation/reconcile.py",
                "    if view.lane.anchor is None:\n        return begin(view)\n",
                "    begun = begin(view)\n"
                "    if view.lane.anchor is None or begun.step is Step.START:\n"
                "        return begun\n",
            ),
        ),
        takes_over=True,
    ),
    Mutant(
        "the cordon is left out",
        "cordoned_first",
        (
            Substitution(
                "hooks/rotation/steps/surge.py",
                "protect(rotation, node, cordon=True)",
                "protect(rotation, node)",
            ),
            Substitution(
                "hooks/rotation/steps/placeholder.py",
                "    if not node.unschedulable and not node.avoided:\n"
                "        return DesiredPlaceholder(None, Reason.SURGE_PENDING)\n",
                "",
            ),
        ),
    ),
    Mutant(
        "the placeholder stays beside the drain",
        "one_new_node_each",
        (
            Substitution("hooks/rotation/steps/drain.py", ", *free_successor(rotation))", ")"),
            Substitution(
                "hooks/rotation/steps/drain.py",
                "        Step.DELETE,\n        Reason.DRAIN_STARTED,\n",
                "        Step.DELETE,\n        Reason.DRAIN_STARTED,\n"
                "        placeholder=rotation.view.kept_placeholder,\n",
            ),
            Substitution(
                "hooks/rotation/steps/drain.py",
                "            Step.RESUME_DELETE,\n            Reason.DRAIN_STARTED,\n",
                "            Step.RESUME_DELETE,\n            Reason.DRAIN_STARTED,\n"
                "            placeholder=rotation.view.kept_placeholder,\n",
            ),
            Substitution(
                "hooks/rotation/steps/drain.py",
                "        Reason.DRAIN_STUCK if stuck else Reason.DRAINING,\n",
                "        Reason.DRAIN_STUCK if stuck else Reason.DRAINING,\n"
                "        placeholder=rotation.view.kept_placeholder,\n",
            ),
        ),
        blocked=True,
    ),
)
MORE_MUTANTS = (
    Mutant(
        "an operator's do-not-disrupt is overlooked",
        "forbidden_stay",
        (
            Substitution(
                "hooks/rotation/model/nodes.py",
                "def opted_out(self) -> bool:\n",
                "def opted_out(self) -> bool:\n        return False\n",
            ),
        ),
    ),
    Mutant(
        "an operator's do-not-disrupt is adopted",
        "operators_marks_kept",
        (
            Substitution(
                "hooks/rotation/state/node_marks.py",
                "if wanted and node.do_not_disrupt != names.TRUE:",
                "if wanted and (node.do_not_disrupt != names.TRUE or not node.do_not_disrupt_owned):",
            ),
        ),
    ),
    Mutant(
        "a host need not be Ready",
        "successor_first",
        (
            Substitution(
                "hooks/rotation/checks/may_write/guards.py",
                "return None if host.ready else Reason.HOST_NOT_READY",
                "return None",
            ),
        ),
    ),
    Mutant(
        "a host may be cordoned",
        "successor_first",
        (
            Substitution(
                "hooks/rotation/checks/may_write/guards.py",
                "    if host.unschedulable:\n        return Reason.HOST_UNSCHEDULABLE\n",
                "",
            ),
        ),
    ),
    Mutant(
        "a rotation that is given up leaves the cordon",
        "marks_go_with_the_anchor",
        (
            Substitution(
                "hooks/rotation/state/node_marks.py",
                "uncordon = node.cordoned_by_us and node.unschedulable",
                "uncordon = False",
            ),
        ),
    ),
    Mutant(
        "an operator's cordon is taken away",
        "operators_marks_kept",
        (
            Substitution(
                "hooks/rotation/state/node_marks.py",
                "uncordon = node.cordoned_by_us and node.unschedulable",
                "uncordon = node.unschedulable",
            ),
        ),
    ),
    Mutant(
        "new nodes are due, too",
        "all_replaced",
        (
            Substitution(
                "hooks/rotation/policy/due.py",
                "timetable.due_at(claim, now) <= now or",
                "timetable.due_at(claim, now).year < 9999 or",
            ),
        ),
    ),
    Mutant(
        "the placeholder asks for nothing",
        "room_held",
        (
            Substitution(
                "hooks/rotation/successor/placeholder.py",
                '"resources": _resources(requests),',
                '"resources": _resources({}),',
            ),
        ),
    ),
)
"""More faults, which only the history of the demo can show: its marks of operators, its Pods."""

DRAIN_MUTANTS = (
    Mutant(
        "every eviction is allowed",
        "ready_pod_remains",
        (
            Substitution(
                "hooks/drain/verdict.py",
                "_ALLOW, _DENY = Answer.ALLOW, Answer.DENY\n",
                "_ALLOW, _DENY = Answer.ALLOW, Answer.ALLOW\n",
            ),
        ),
    ),
    Mutant(
        "the webhook isn't registered",
        "ready_endpoint_remains",
        (
            Substitution(
                "noderotation/simulator/demo/installation.py",
                "        webhook(),\n",
                "",
            ),
        ),
    ),
)
"""Faults of the graceful drain; the second one is of the installation."""


def _installed(package: str) -> Path:
    spec = importlib.util.find_spec(package)
    if spec is None or spec.origin is None:
        message = f"the package {package} isn't installed"
        raise MutantError(message)
    return Path(spec.origin).parent


def changed_files(mutant: Mutant) -> dict[str, str]:
    """Return the text of each installed file that the fault changes.

    Raises :class:`MutantError` when a text to be replaced isn't found exactly once.
    """
    texts: dict[str, str] = {}
    for one in mutant.substitutions:
        package, _, path = one.file.partition("/")
        text = texts.get(one.file) or (_installed(package) / path).read_text()
        if text.count(one.old) != 1:
            message = f"{mutant.name}: {one.file} has {text.count(one.old)} times {one.old!r}"
            raise MutantError(message)
        texts[one.file] = text.replace(one.old, one.new)
    return texts


def mutate(mutant: Mutant, folder: Path) -> Path:
    """Put a copy of the installed packages with the fault into ``folder``; returns ``folder``."""
    for package in PACKAGES:
        shutil.copytree(_installed(package), folder / package)
    for file, text in changed_files(mutant).items():
        (folder / file).write_text(text)
    return folder
