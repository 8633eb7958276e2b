"""The demo as a program that ends as soon as one of some promises is broken.

Most faults show in the first rotations, and the others would show them again. The verdict is the demo's
own, on the history until then.
"""

from typing import override
from unittest.mock import patch

from noderotation.commands.main import main
from noderotation.simulator.demo import manifests
from noderotation.simulator.demo.rows import State
from noderotation.simulator.demo.run import PROMISED, Demo
from noderotation.simulator.verdict.case import Case
from noderotation.simulator.verdict.checks import ALWAYS, IN_THEIR_TIME, violations

FLOOD = 150
"""The number of changes at one moment that suggests a hook server that does not come to rest."""


def play(*promises: str) -> None:
    """Run the command line, and check the promises after each node and during a flood of changes."""
    watched = [one for one in (*ALWAYS, *IN_THEIR_TIME, *PROMISED) if one.__name__ in promises]

    class Watched(Demo):
        _gone = 0

        @override
        def _is_over(self) -> bool:
            rows = self._progress.rows.values()
            gone = sum(row.state in {State.REPLACED, State.LOST} for row in rows)
            if gone > self._gone or self._cluster.store.revision > self._revision + FLOOD:
                self._gone = gone
                self._look()
                if violations(Case(self.history, manifests.POOL, self.marks), watched):
                    return True
            return super()._is_over()

    with patch("noderotation.simulator.demo.command.Demo", Watched):
        main()
