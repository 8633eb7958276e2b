"""Describe what ``--apply`` is about to change, and what is left to do afterwards."""

import shlex
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from hooks.rotation.disruption.budgets import blocks_drift
from hooks.rotation.policy.governance import specificity
from hooks.rotation.policy.windows import next_opening, open_occurrence
from noderotation.apply.edits import Edit
from noderotation.apply.proposal import Proposal
from noderotation.apply.readiness import why_not_ready
from noderotation.apply.writer import Writer
from noderotation.forecast.ownership import KUBECTL, manager_of
from noderotation.forecast.recommended import RECOMMENDED_POLICY
from noderotation.forecast.suggest.drafts import Draft
from noderotation.forecast.suggest.selectors import POLICY_LABEL
from noderotation.forecast.suggest.steps import steps_of
from noderotation.forecast.suggest.suggestion import Suggestion
from noderotation.forecast.wording import counted, local, named_pools
from noderotation.output.compact_yaml import yaml_line
from noderotation.output.suggest.manifest import changed_settings
from noderotation.output.suggest.render import git_edits
from noderotation.output.words import windows_of, zone_of

_CONTINUE: Final = (
    "To continue, run this command again. It makes only the changes that are missing."
)


def change_lines(edits: Iterable[Edit]) -> Iterator[str]:
    """Yield each edit under a heading. NodePools with the same change share one."""
    alike = defaultdict(list)
    for edit in edits:
        alike[edit.is_policy and edit.name, edit.manager, tuple(edit.diff())].append(edit)
    for (_, manager, diff), group in alike.items():
        first = group[0]
        subject = first.title
        if len(group) > 1:
            subject = named_pools([edit.name for edit in group], len(group))
        yield ""
        if manager:
            place = "its manifest" if manager == KUBECTL else "Git"
            yield f"{manager} manages {subject}, so make this change in {place}:"
        else:
            yield f"{'Create' if first.before is None else 'Change'} {subject}:"
        yield from diff


def change_sentences(suggestion: Suggestion, edits: Sequence[Edit]) -> Iterator[str]:
    """Yield a sentence for each edit. Objects with the same kind of change share one."""
    labelled = [edit for edit in edits if _only_selects_a_policy(edit)]
    if labelled:
        pools = named_pools((edit.name for edit in labelled), len(labelled))
        yield f"Give {pools} the label {POLICY_LABEL}."
    alike = defaultdict(list)
    for edit in (edit for edit in edits if edit.before is not None and edit not in labelled):
        alike[edit.is_policy and edit.name, edit.summary()].append(edit)
    for (_, summary), (first, *others) in alike.items():
        subject = first.title
        if others:
            subject = named_pools([edit.name for edit in (first, *others)], len(others) + 1)
        yield f"Change {subject}: {summary}."
    created = {edit.name for edit in edits if edit.before is None}
    yield from _describe_new([each for each in suggestion.drafts if each.policy.name in created])


def _only_selects_a_policy(edit: Edit) -> bool:
    value = edit.patch.get("metadata", {}).get("labels", {}).get(POLICY_LABEL)
    return bool(value) and edit.patch == {"metadata": {"labels": {POLICY_LABEL: value}}}


def _describe_new(drafts: Sequence[Draft]) -> Iterator[str]:
    drafts_by_hours = defaultdict(list)
    for draft in drafts:
        drafts_by_hours["; ".join(windows_of(draft.policy))].append(draft)
    for hours, alike in drafts_by_hours.items():
        subject = f"{len(alike)} RotationPolicies" if alike[1:] else "a RotationPolicy"
        yield f"Create {subject}, {hours}:"
        yield from (f"  {_describe_policy(draft)}" for draft in alike)


def _describe_policy(draft: Draft) -> str:
    """Return the policy's name, its NodePools, and how it differs from the recommended settings."""
    policy = draft.policy
    pools = counted(len(draft.names), "NodePool") if draft.names[3:] else named_pools(draft.names)
    if not specificity(policy.selector):
        pools += " and future ones"
    settings = changed_settings(policy, RECOMMENDED_POLICY)
    own = "".join(f", {name}: {yaml_line(value)}" for name, value in settings.items())
    return f"{policy.name} for {pools}{own}"


def effect_lines(proposal: Proposal) -> Iterator[str]:
    """Yield what the changes are for, and when they take effect."""
    suggestion = proposal.suggestion
    if proposal.managed and any(edit.is_policy for edit in proposal.writes):
        effect = (
            "noderotation then blocks Karpenter's drift, and pauses consolidation during rotations."
        )
        if not any("disruption" in edit.patch.get("spec", {}) for edit in proposal.for_git):
            effect += " If you keep the NodePools in files, leave budgets out of them."
        yield effect
    if any("disruption" in edit.patch.get("spec", {}) for edit in proposal.later):
        yield "The budgets that you added for noderotation are removed once its own are in place."
    if not suggestion.request.may_manage_budgets:
        yield (
            "noderotation may not patch NodePools, so you have to keep their disruption budgets. The chart"
            " value manageBudgets.enabled=true lets noderotation keep them."
        )
    first = (edit for edit in proposal.writes if edit not in proposal.later)
    if any("disruption" in edit.patch.get("spec", {}) for edit in first):
        yield (
            "A disruption budget for Drifted leaves drifted nodes to noderotation. One for Underutilized"
            " pauses consolidation around the windows (in UTC). If you keep the NodePools in files, add"
            " the budgets there too."
        )
    if not suggestion.cluster.fleet.graceful_drain:
        yield (
            "The graceful drain is not installed, so a Deployment with one replica is down while its Pod"
            " moves. The chart value recommended=true installs it."
        )
    yield from git_lines(proposal)
    yield from _window_lines(suggestion)


def _window_lines(suggestion: Suggestion) -> Iterator[str]:
    policies = [draft.policy for draft in suggestion.drafts]
    if any(open_occurrence(policy.windows, suggestion.now) for policy in policies):
        yield "A maintenance window is open now, so rotations can start at once."
        return
    openings = {at: each for each in policies if (at := next_opening(each.windows, suggestion.now))}
    if openings:
        first = min(openings)
        when = local(first, zone_of(openings[first]), "%a %d %b %H:%M %Z")
        yield f"The next maintenance window opens on {when}."


def git_lines(proposal: Proposal) -> Iterator[str]:
    """Yield what is true until the changes for Git have reached the cluster."""
    if not proposal.for_git:
        return
    yield f"Left for you to change in Git: {_titles(proposal.for_git)}."
    members = [each for draft in proposal.suggestion.drafts for each in draft.members]
    pools = {edit.name for edit in proposal.for_git if not edit.is_policy}
    drifting = pools & {each.pool.name for each in members if each.takes_over_drift}
    drifting -= proposal.managed.keys()
    if proposal.postponed:
        yield (
            f"Nothing was changed, because it is not safe to write {_titles(proposal.postponed)} before"
            " that. Run this command again as soon as your change is in the cluster."
        )
        if drifting:
            yield (
                "Between your change and that run, nothing replaces the drifted nodes of"
                f" {named_pools(drifting)}."
            )
    elif drifting and not proposal.waits_for_git:
        yield (
            f"The policy rotates the nodes of {named_pools(drifting)} even without that change. But until"
            " you make it, Karpenter also replaces drifted nodes at any hour, and can consolidate nodes"
            " during a rotation."
        )


def optional_lines(
    suggestion: Suggestion, offered: Collection[str], kubectl: Sequence[str]
) -> Iterator[str]:
    """Yield the steps that are left to the user.

    ``offered`` names the NodePools whose reserve the user has seen already. ``kubectl`` is that command with
    its flags.
    """
    changes = []
    for change in (change for change in suggestion.changes if not change.required):
        left = tuple(name for name in change.pools if not (change.adds_reserve and name in offered))
        if left:
            changes.append(replace(change, pools=left))
    for step in steps_of(changes, None, applies=False):
        yield ""
        yield f"Optional: {step.message}:"
        yield from (
            f"  {shlex.join(kubectl)}{each.removeprefix('kubectl')}" for each in step.commands
        )
        yield from (f"  {line}" for line in git_edits(step))
    pools = {name for change in changes for name in change.pools}
    stored = suggestion.cluster.inputs.pool_manifests
    if managed := pools & {each["metadata"]["name"] for each in stored if manager_of(each)}:
        yield f"For {named_pools(managed)}, make the optional changes in Git instead."


def reserve_stopped_lines(
    edits: Sequence[Edit], writer: Writer, kubectl: Sequence[str]
) -> Iterator[str]:
    """Yield which of the ``edits`` of ``expireAfter`` an unfinished run has applied, and how to undo them."""
    sent = _sent(edits, writer)
    if not sent:
        yield "The policies are in place, and no expireAfter was changed."
    else:
        yield "The policies are in place, but the reserve is not complete."
        yield from _progress_lines(edits, writer)
    yield _CONTINUE
    if sent:
        yield "To restore expireAfter instead, run:"
        yield from _undo_lines(sent, kubectl)


def stopped_lines(
    proposal: Proposal, writer: Writer, ready: Sequence[str], kubectl: Sequence[str]
) -> Iterator[str]:
    """Yield what an unfinished run has applied, and how to continue or undo it.

    ``ready`` names the policies that were seen to be Ready. ``kubectl`` is that command with its flags.
    """
    sent = _sent(proposal.writes, writer)
    if not sent:
        yield "Nothing was changed."
    else:
        yield from _progress_lines(proposal.writes, writer)
    blocked = list(_blocked_pools(proposal.suggestion, sent, ready))
    if blocked:
        yield (
            f"Warning: Karpenter's drift is blocked in {named_pools(blocked, len(blocked))}. Until a"
            " policy with rotateDrifted is Ready, nothing replaces drifted nodes there."
        )
    yield _CONTINUE
    if sent:
        yield "To undo the changes instead, run:"
        yield from _undo_lines(sent, kubectl)
    elif blocked:
        yield 'To unblock drift instead, remove the disruption budget {nodes: "0", reasons: [Drifted]}.'


def _sent(edits: Sequence[Edit], writer: Writer) -> list[Edit]:
    return [edit for edit in edits if edit in writer.applied or edit is writer.unconfirmed]


def _progress_lines(edits: Sequence[Edit], writer: Writer) -> Iterator[str]:
    sent = _sent(edits, writer)
    for label, group in (
        ("Applied", writer.applied),
        ("Sent without an answer, so possibly applied", sent[len(writer.applied) :]),
        ("Not applied", edits[len(sent) :]),
    ):
        if group:
            yield f"{label}: {_titles(group)}."


def _undo_lines(sent: Sequence[Edit], kubectl: Sequence[str]) -> Iterator[str]:
    for edit in reversed(sent):
        yield f"  {shlex.join([*kubectl, *edit.undo_arguments()])}"


def _blocked_pools(
    suggestion: Suggestion, sent: Sequence[Edit], ready: Sequence[str]
) -> Iterator[str]:
    """Yield the NodePools whose drift is blocked, also by an earlier run, and that lack a working policy."""
    edited = {edit.name for edit in sent if not edit.is_policy}
    stored = suggestion.cluster.inputs.policy_manifests
    working = {each["metadata"]["name"] for each in stored if not why_not_ready(each)}
    working -= {edit.name for edit in sent if edit.is_policy}
    for draft in suggestion.drafts:
        if draft.policy.name in ready:
            continue
        for each in draft.members:
            current = each.current
            if current and current.rotate_drifted and current.name in working:
                continue
            # The hook server's own block ends by itself, and begins only once the policy works.
            if (
                each.pool.name in suggestion.budgets
                and suggestion.budgets[each.pool.name].is_managed
            ):
                is_blocked = any(map(blocks_drift, each.pool.disruption.of_user))
            else:
                is_blocked = each.pool.drift_is_held or (
                    each.takes_over_drift and each.pool.name in edited
                )
            if is_blocked:
                yield each.pool.name


def _titles(edits: Iterable[Edit]) -> str:
    return ", ".join(edit.title for edit in edits)
