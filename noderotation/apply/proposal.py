"""Turn the steps of a suggestion into writes, and set aside those that belong in Git."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from hooks import names
from hooks.cluster.responses import Json
from hooks.rotation.disruption.managed import obstacle_to_writing
from hooks.rotation.model.policy import Policy
from hooks.rotation.policy.governance import as_applied_to, specificity
from noderotation.apply.edits import Edit, as_written_by_user
from noderotation.forecast.suggest.suggestion import Suggestion
from noderotation.inputs.merging import patched
from noderotation.output.suggest.render import policy_manifest


@dataclass(frozen=True, slots=True)
class Proposal:
    """What ``--apply`` writes, and what it leaves to the user."""

    suggestion: Suggestion
    own: Sequence[Edit]
    """The edits of objects that no other tool manages, in a safe order."""
    for_git: Sequence[Edit]
    later: Sequence[Edit] = ()
    """The last of the ``own`` edits, which rely on the hook server's disruption budgets."""

    @property
    def waits_for_git(self) -> bool:
        """Whether no write is safe before the edits for Git are in the cluster."""
        # Without its label, a NodePool would get the wrong policy. Low limits only delay rotations.
        return any(edit.is_policy or "metadata" in edit.patch for edit in self.for_git)

    @property
    def writes(self) -> Sequence[Edit]:
        """The edits to make now."""
        return () if self.waits_for_git else self.own

    @property
    def awaited(self) -> list[str]:
        """The policies that should become Ready. The user's own may have an error that stays."""
        rows = self.suggestion.findings
        broken = {row.policy for row in rows if row.finding.severity == "fatal"}
        return [
            each.policy.name for each in self.suggestion.drafts if each.policy.name not in broken
        ]

    @property
    def managed(self) -> dict[str, Policy]:
        """The policy of each NodePool whose disruption budgets the hook server should write, by name."""
        suggestion = self.suggestion
        return {
            each.pool.name: as_applied_to(draft.policy, each.pool)
            for draft in suggestion.drafts
            if draft.policy.name in self.awaited
            for each in draft.members
            if not each.is_skipped and each.pool.name not in suggestion.gaps
            if obstacle_to_writing(each.pool, draft.policy) is None
        }


def proposal_of(suggestion: Suggestion) -> Proposal:
    """Return the edits for the steps."""
    first = [*_pool_edits(suggestion, is_later=False), *_policy_edits(suggestion)]
    last = list(_pool_edits(suggestion, is_later=True))
    own = [edit for edit in (*first, *last) if not edit.manager]
    for_git = [edit for edit in (*first, *last) if edit.manager]
    return Proposal(suggestion, own, for_git, [edit for edit in last if not edit.manager])


def _pool_edits(suggestion: Suggestion, *, is_later: bool) -> Iterator[Edit]:
    """Yield the edits that precede the policies, or those that follow the hook server's budgets.

    Each NodePool has one edit of each kind, so that its limits never rise before its drift is blocked.
    """
    for manifest in suggestion.cluster.inputs.pool_manifests:
        stored = as_written_by_user(manifest)
        name = stored["metadata"]["name"]
        patch: Json = {}
        for change in suggestion.changes:
            if name not in change.pools:
                continue
            if change.follows_policies == is_later:
                patch = patched(patch, dict(change.patch))
            elif is_later:
                stored = patched(stored, dict(change.patch))
        if patch:
            yield Edit(names.NODEPOOL_KIND, name, stored, patch, manifest)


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
