"""The mutants that the demo is run with. Each must break one of its promises."""

from tests.support.mutants import DRAIN_MUTANTS, MORE_MUTANTS, MUTANTS, Mutant, Substitution

EVERY = (*MUTANTS, *MORE_MUTANTS, *DRAIN_MUTANTS)
RESTLESS = Mutant(
    "each answer is another one",
    "comes_to_rest",
    (
        Substitution(
            "hooks/rotation/steps/start.py",
            "        resync_after=delay_until_next_sync(view.now, *resync_times),\n",
            "        annotations={'noderotation.io/abort': __import__('uuid').uuid4().hex},\n"
            "        resync_after=delay_until_next_sync(view.now, *resync_times),\n",
        ),
    ),
)
