"""Describe what ``--apply`` is about to change, and what is left to do afterwards."""

import shlex
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from hooks.rotation.policy.governance import specificity
from hooks.rotation.policy.windows import next_opening, open_occurrence
from noderotation.apply.edits import Edit
from noderotation.apply.proposal import Proposal
from noderotation.apply.writer import Writer
from noderotation.forecast.ownership import KUBECTL
from noderotation.forecast.parts_off import NO_DRAIN
from noderotation.forecast.suggest.drafts import Draft
from noderotation.forecast.suggest.selectors import POLICY_LABEL
from noderotation.forecast.suggest.suggestion import Suggestion
from noderotation.forecast.wording import all_named, counted, local, named_pools
from noderotation.output.compact_yaml import yaml_line
from noderotation.output.suggest.manifest import manifest_of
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
        subject = _subject(group)
        yield ""
        if manager:
            place = "its manifest" if manager == KUBECTL else "Git"
            yield f"{manager} manages {subject}, so make this change in {place}:"
        else:
            yield f"{'Create' if first.before is None else 'Change'} {subject}:"
        yield from diff


def change_sentences(suggestion: Suggestion, edits: Sequence[Edit]) -> Iterator[str]:
    """Yield a sentence for each edit. Objects with the same kind of change share one."""
    # The edits that only select a policy share a sentence, whichever policy they select.
    labelled = []
    for edit in edits:
        value = edit.patch.get("metadata", {}).get("labels", {}).get(POLICY_LABEL)
        if value and edit.patch == {"metadata": {"labels": {POLICY_LABEL: value}}}:
            labelled.append(edit)
    if labelled:
        pools = named_pools((edit.name for edit in labelled), len(labelled))
        yield f"Give {pools} the label {POLICY_LABEL}."
    alike = defaultdict(list)
    for edit in (edit for edit in edits if edit.before is not None and edit not in labelled):
        alike[edit.is_policy and edit.name, edit.summary()].append(edit)
    for (_, summary), group in alike.items():
        yield f"Change {_subject(group)}: {summary}."
    created = {edit.name for edit in edits if edit.before is None}
    drafts_by_hours = defaultdict(list)
    for draft in suggestion.drafts:
        if draft.policy.name in created:
            drafts_by_hours["; ".join(windows_of(draft.policy))].append(draft)
    for hours, drafts in drafts_by_hours.items():
        subject = f"{len(drafts)} RotationPolicies" if drafts[1:] else "a RotationPolicy"
        yield f"Create {subject}, {hours}:"
        yield from (f"  {_describe_policy(draft)}" for draft in drafts)


def _subject(edits: Sequence[Edit]) -> str:
    """Return the objects of edits with the same change. Only NodePools share a change."""
    return all_named(edits[0].kind, [edit.name for edit in edits])


def _describe_policy(draft: Draft) -> str:
    """Return the policy's name, its NodePools, and how it differs from the defaults."""
    policy = draft.policy
    pools = counted(len(draft.names), "NodePool") if draft.names[3:] else named_pools(draft.names)
    if not specificity(policy.selector):
        pools += " and future ones"
    settings = manifest_of(policy)["spec"]
    del settings["nodePoolSelector"], settings["maintenanceWindows"]
    own = "".join(f", {name}: {yaml_line(value)}" for name, value in settings.items())
    return f"{policy.name} for {pools}{own}"


def effect_lines(proposal: Proposal) -> Iterator[str]:
    """Yield what the changes are for, and when they take effect."""
    suggestion = proposal.suggestion
    if proposal.managed and any(edit.is_policy for edit in proposal.writes):
        yield (
            "noderotation then blocks Karpenter's drift, and pauses consolidation during rotations. If you"
            " keep the NodePools in files, leave budgets out of them."
        )
    if not suggestion.cluster.fleet.graceful_drain:
        yield NO_DRAIN.sentence
    yield from git_lines(proposal)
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
    if proposal.waits_for_git and proposal.own:
        yield (
            f"Nothing was changed, because it is not safe to write {_titles(proposal.own)} before"
            " that. Run this command again as soon as your change is in the cluster."
        )


def stopped_lines(proposal: Proposal, writer: Writer, kubectl: Sequence[str]) -> Iterator[str]:
    """Yield what an unfinished run has applied, and how to continue or undo it.

    ``kubectl`` is that command with its flags.
    """
    edits = proposal.writes
    sent = [edit for edit in edits if edit in writer.applied or edit is writer.unconfirmed]
    if not sent:
        yield "Nothing was changed."
        yield _CONTINUE
        return
    for label, group in (
        ("Applied", writer.applied),
        ("Sent without an answer, so possibly applied", sent[len(writer.applied) :]),
        ("Not applied", edits[len(sent) :]),
    ):
        if group:
            yield f"{label}: {_titles(group)}."
    yield _CONTINUE
    yield "To undo the changes instead, run:"
    for edit in reversed(sent):
        yield f"  {shlex.join([*kubectl, *edit.undo_arguments()])}"
    if any(edit.before is None for edit in sent):
        yield "If noderotation has blocked drift by then, `noderotation status` says when that block ends."


def _titles(edits: Iterable[Edit]) -> str:
    return ", ".join(edit.title for edit in edits)
