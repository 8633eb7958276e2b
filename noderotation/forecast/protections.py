"""Name the protections that are off, for ``status`` and ``doctor``."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from hooks.rotation.disruption.managed import Policies
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.governance import resolve_governance
from noderotation.forecast.defaults import minimal_policy
from noderotation.forecast.wording import named, named_pools


class TurnedOff(NamedTuple):
    """A protection that is on by default, and off here."""

    setting: str
    """What turns it off, as the user has written it, such as ``rotateDrifted: false``."""
    cost: str
    """What can happen without it, as a clause."""

    @property
    def sentence(self) -> str:
        """The setting and its cost."""
        return f"With {self.setting}, {self.cost}."


def policy_sentences(policies: Iterable[Policy]) -> Iterator[str]:
    """Yield what the policies turn off. Those that turn off the same share a text."""
    alike = defaultdict(list)
    for policy in policies:
        if off := protections_off(policy):
            alike[" ".join(each.sentence for each in off)].append(policy.name)
    for text, names in alike.items():
        yield f"Protections are off in {named('RotationPolicy', names)}. {text}"


def no_way_back(pools: Iterable[Pool], policies: Policies) -> Iterator[str]:
    """Yield a sentence about the NodePools whose Drifted nodes are left to Karpenter by default."""
    alike = defaultdict(list)
    for pool in pools:
        policy = resolve_governance(policies, pool).policy
        if policy is not None and policy.confines_drift:
            why = "spec.replicas" if pool.static else "amiDriftAction: ReplaceRootVolume"
            alike[why].append(pool.name)
    for why, names in alike.items():
        yield (
            f"In {named_pools(names)} ({why}), Karpenter itself rolls out a new image. There is no way"
            " back if Pods fail on it."
        )


def protections_off(policy: Policy) -> list[TurnedOff]:
    """Return what the policy turns off, with the most costly first.

    Pass the policy as it was parsed. ``resolve_governance`` adapts it to a NodePool, which is not the user's
    choice. A setting is left out if another one has made it ineffective.
    """
    off = []
    if not policy.rotate_drifted:
        cost = "a new image is neither tested nor rolled out in the windows"
        off.append(TurnedOff("rotateDrifted: false", cost))
    if not policy.manage_budgets:
        cost = "only your own disruption budgets keep Karpenter from replacing nodes at any hour"
        off.append(TurnedOff("manageBudgets: false", cost))
    if policy.recreate:
        cost = "Pods wait for each new node, and cannot go back if they fail there"
        off.append(TurnedOff("strategy: Recreate", cost))
    elif not policy.move_first:
        off.append(TurnedOff("strategy: Surge", "Pods that fail on a new node cannot go back"))
    elif not policy.safety.detaches:
        cost = "a PDB that allows no eviction blocks its node until the last chance"
        off.append(TurnedOff("safety.detachPods: false", cost))
    if policy.rotate_drifted:
        off += _drift_protections_off(policy)
    if policy.jobs is None:
        off.append(TurnedOff("jobs.enabled: false", "a rotation does not wait for running Jobs"))
    if not policy.rotate_ahead:
        cost = "nodes of a similar age can expire while they wait for their turn"
        off.append(TurnedOff("rotateAhead: false", cost))
    return off


def _drift_protections_off(policy: Policy) -> list[TurnedOff]:
    off = []
    # With rare windows, the default is no soak either.
    if policy.drift_soak is None and minimal_policy(policy.windows).drift_soak is not None:
        cost = "an image that fails only under the day's load can reach every node in one night"
        off.append(TurnedOff("no drift.soak", cost))
    if not policy.repairs_outside_windows:
        cost = "Pods that are dead on a bad image stay down until the next window"
        off.append(TurnedOff("drift.repairOutsideWindows: false", cost))
    if policy.drift_deadline is None:
        cost = "a blocked node keeps its old image until it is about to expire"
        off.append(TurnedOff("drift.deadline: Never", cost))
    return off
