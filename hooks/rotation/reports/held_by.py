"""What keeps rotations from starting even in a window, until it is over or somebody takes it back.

Owns the words, which the status, ``check`` and ``rotate`` share. All are told at once, and nothing
is decided on them: that is left to :mod:`hooks.rotation.checks.start`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from hooks.rotation.checks.start import provisioning_problem
from hooks.rotation.model.durations import format_stamp
from hooks.rotation.model.objects import BrokenPolicy, Malformed, Policy, Pool
from hooks.rotation.policy.due import is_excluded

SUSPEND_SETTING: Final = "NODEROTATION_SUSPEND"


@dataclass(frozen=True, slots=True)
class HeldBy:
    """One of them, as a word and as a clause; ``until`` None: it doesn't end by the clock."""

    word: str
    why: str
    until: datetime | None = None


def policy_holds(policy: Policy, now: datetime, *, suspended: bool) -> Iterator[HeldBy]:
    """What holds all pools of a policy; ``suspended`` is the setting of the hook server."""
    if suspended:
        yield HeldBy(SUSPEND_SETTING, f"all rotation is suspended ({SUSPEND_SETTING})")
    if policy.suspend:
        yield HeldBy("suspend", f"{policy.name} is suspended")
    if policy.dry_run:
        yield HeldBy("dryRun", f"{policy.name} is a dry run")
    exclusion = is_excluded(policy, now)
    if exclusion is not None:
        why = f"{policy.name} has an exclusion until {format_stamp(exclusion.end)}"
        yield HeldBy("exclusion", why, exclusion.end)


def pool_holds(pool: Pool, policy: Policy | BrokenPolicy, now: datetime) -> Iterator[HeldBy]:
    """What holds one pool and isn't its policy's doing."""
    if pool.deleting:
        yield HeldBy("deletion", "it is being deleted")
    if isinstance(pool.freeze, datetime) and now < pool.freeze:
        yield HeldBy("freeze", f"it is frozen until {format_stamp(pool.freeze)}", pool.freeze)
    for key, stamp in (
        ("freeze", pool.freeze),
        ("last-rotation-at", pool.last_rotation_at),
        ("last-failure-at", pool.last_failure_at),
    ):
        if isinstance(stamp, Malformed):
            advice = "write a time such as 2030-01-31T09:00:00Z, or remove the annotation"
            yield HeldBy(key, f"its {key} {stamp.text[:64]!r} can't be read ({advice})")
    problem = provisioning_problem(pool, recreate=isinstance(policy, Policy) and policy.recreate)
    if problem is not None:
        yield HeldBy(
            "notReady", f"it isn't Ready ({problem[:200]!r})" if pool.not_ready else problem
        )
