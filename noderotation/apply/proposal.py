"""Turn the required steps of a suggestion into writes, and set aside those that belong in Git."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from forecast.suggest.suggestion import Suggestion
from hooks import names
from hooks.cluster.responses import Json
from hooks.rotation.policy.governance import specificity
from noderotation.apply.edits import Edit
from noderotation.inputs.merging import patched
from noderotation.output.suggest.render import policy_manifest


@dataclass(frozen=True, slots=True)
class Proposal:
    """What ``--apply`` writes, and what it leaves to the user."""

    suggestion: Suggestion
    own: Sequence[Edit]
    """The edits of objects that no other tool manages, in a safe order."""
    for_git: Sequence[Edit]

    @property
    def waits_for_git(self) -> bool:
        """Whether no write is safe before the edits for Git are in the cluster."""
        # The old policy may not rotate the drifted nodes that a new budget blocks. Without its label, a
        # NodePool would get the wrong policy. Missing budgets and limits only leave Karpenter as it is.
        return any(edit.is_policy or "metadata" in edit.patch for edit in self.for_git)

    @property
    def writes(self) -> Sequence[Edit]:
        """The edits to make now."""
        return () if self.waits_for_git else self.own

    @property
    def postponed(self) -> Sequence[Edit]:
        """The edits that a later run makes."""
        return self.own if self.waits_for_git else ()

    @property
    def awaited(self) -> list[str]:
        """The policies that should become Ready. The user's own may have an error that stays."""
        rows = self.suggestion.findings
        broken = {row.policy for row in rows if row.finding.severity == "fatal"}
        return [
            each.policy.name for each in self.suggestion.drafts if each.policy.name not in broken
        ]


def proposal_of(suggestion: Suggestion) -> Proposal:
    """Return the edits for the required steps."""
    edits = [*_pool_edits(suggestion), *_policy_edits(suggestion)]
    own = [edit for edit in edits if not edit.manager]
    return Proposal(suggestion, own, [edit for edit in edits if edit.manager])


def _pool_edits(suggestion: Suggestion) -> Iterator[Edit]:
    """Yield one edit for each NodePool, so that its limits never rise before its drift is blocked."""
    for stored in suggestion.cluster.inputs.pool_manifests:
        name = stored["metadata"]["name"]
        patch: Json = {}
        for change in suggestion.changes:
            if change.required and name in change.pools:
                patch = patched(patch, dict(change.patch))
        if patch:
            yield Edit(names.NODEPOOL_KIND, name, stored, patch)


def _policy_edits(suggestion: Suggestion) -> Iterator[Edit]:
    """Yield the most specific policy first, so that no NodePool ever has a policy meant for others."""
    stored = {each["metadata"]["name"]: each for each in suggestion.cluster.inputs.policy_manifests}
    for draft in sorted(suggestion.drafts, key=lambda each: -specificity(each.policy.selector)):
        name = draft.policy.name
        manifest = policy_manifest(suggestion, draft)
        if draft.replaced is None:
            yield Edit(names.POLICY_KIND, name, None, manifest)
        elif draft.policy != draft.replaced:
            yield Edit(names.POLICY_KIND, name, stored[name], {"spec": manifest["spec"]})
