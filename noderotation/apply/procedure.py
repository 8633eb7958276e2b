"""Run ``suggest --apply``: check, show, ask, write, wait for the policies, and run ``doctor``."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

import click

from forecast.suggest.suggestion import Suggestion
from forecast.wording import counted
from hooks import names
from hooks.cluster.admin import AdminClient
from hooks.cluster.dry_run import DryRunClient
from hooks.cluster.errors import ClusterError
from hooks.prometheus import Prometheus
from noderotation.apply import texts
from noderotation.apply.preflight import check_installation
from noderotation.apply.proposal import Proposal, proposal_of
from noderotation.apply.readiness import wait_until_ready
from noderotation.apply.writer import Writer, require_unchanged
from noderotation.console import print_text, print_verbatim, printable
from noderotation.doctor.checks import DEFAULT_WAIT, run_checks
from noderotation.doctor.installation import Installation
from noderotation.doctor.report import EXIT_FAILED, EXIT_INCOMPLETE, print_report, result_text
from noderotation.doctor.results import Status
from noderotation.inputs.access import Access, describe_target
from noderotation.output.suggest.render import outlook_text

EXIT_INTERRUPTED: Final = 130


class _Stop(Exception):
    """The procedure cannot continue. The message says why."""


def apply_suggestion(suggestion: Suggestion, access: Access, *, asks: bool) -> int:
    """Make the suggestion's required changes in the cluster, and return the exit status."""
    click.echo(outlook_text(suggestion))
    if not suggestion.drafts:
        raise click.ClickException("There is no policy to apply, so nothing was changed.")
    proposal = proposal_of(suggestion)
    with access.connect() as cluster, _signals_as_interrupts():
        writer = Writer(cluster.connection)
        ready: list[str] = []
        try:
            _check(cluster, proposal)
            print_verbatim(texts.change_lines((*proposal.writes, *proposal.for_git)))
            if proposal.waits_for_git:
                print_text("\n".join(("", *texts.git_lines(proposal))))
                return EXIT_INCOMPLETE
            _write(cluster, proposal, writer, asks=asks)
            for name in proposal.awaited:
                print_text(f"Waiting until RotationPolicy {name} is Ready.")
                wait_until_ready(cluster.connection, name)
                ready.append(name)
        except (_Stop, ClusterError, OSError) as error:
            cause = f"Error: {str(error).rstrip('.')}."
            status = EXIT_FAILED
        except (KeyboardInterrupt, click.Abort):
            cause = "\nInterrupted."
            status = EXIT_INTERRUPTED
        else:
            return _verify(cluster, proposal, writer, access)
        lines = texts.stopped_lines(proposal, writer, ready, access.kubectl(cluster))
        print_text("\n".join((cause, *lines)), err=True)
        return status


def _installation(cluster: AdminClient, proposal: Proposal) -> Installation:
    release = proposal.suggestion.cluster.release
    namespace = names.NAMESPACE if release is None else release.server_namespace
    return Installation(DryRunClient(cluster.connection), namespace, ca_file=cluster.ca_file)


def _check(cluster: AdminClient, proposal: Proposal) -> None:
    """Raise _Stop if the installation cannot rotate nodes, or if the cluster would refuse a write."""
    results = check_installation(_installation(cluster, proposal), proposal)
    for result in results:
        if result.outcome.status in {Status.FAILED, Status.NOT_CHECKED}:
            print_text(result_text(result), err=True)
    if any(result.outcome.status is Status.FAILED for result in results):
        raise _Stop("noderotation cannot rotate nodes yet. Fix the failed checks above")
    trial = Writer(cluster.connection, dry_run=True)
    for edit in proposal.writes:
        try:
            trial.write(edit)
        except ClusterError as error:
            raise _Stop(f"The dry run for {edit.title} failed: {error}") from error


def _write(cluster: AdminClient, proposal: Proposal, writer: Writer, *, asks: bool) -> None:
    if not proposal.writes:
        print_text("\nThis command has nothing to change.")
        return
    print_text("\n".join(("", *texts.effect_lines(proposal), "")))
    what = f"{counted(len(proposal.writes), 'change')} using {printable(describe_target(cluster))}"
    if not asks:
        print_text(f"Applying {what}.")
    elif not click.confirm(f"Apply {what}?"):
        raise _Stop("You did not confirm the changes")
    require_unchanged(cluster, proposal.suggestion.cluster.inputs)
    for edit in proposal.writes:
        try:
            writer.write(edit)
        except ClusterError as error:
            raise _Stop(f"Writing {edit.title} failed: {error}") from error
        print_text(f"{edit.title} {'created' if edit.before is None else 'changed'}")


def _verify(cluster: AdminClient, proposal: Proposal, writer: Writer, access: Access) -> int:
    """Run the checks of ``doctor``, print what is left to do, and return the exit status."""
    suggestion = proposal.suggestion
    print_text("\nRunning `noderotation doctor`, which can take a minute.")
    try:
        checks = run_checks(
            _installation(cluster, proposal), (), DEFAULT_WAIT, Prometheus("", None)
        )
        status = print_report(checks, "text")
    except KeyboardInterrupt:
        status = EXIT_INTERRUPTED
    if status in {EXIT_FAILED, EXIT_INTERRUPTED}:
        cause = "Interrupted. The policies are in place, but the installation is not verified."
        if status == EXIT_FAILED:
            cause = (
                "Error: The policies are in place, but a check has failed. Until you fix its cause, drifted"
                " nodes may not be replaced in the NodePools in which Karpenter's drift is blocked."
            )
        lines = texts.stopped_lines(proposal, writer, proposal.awaited, access.kubectl(cluster))
        print_text("\n".join(("", cause, *texts.git_lines(proposal), *lines)), err=True)
        return status
    # A changed template would let Karpenter replace all nodes of a NodePool that lacks its budgets.
    if not proposal.for_git:
        for line in texts.optional_lines(suggestion, access.kubectl(cluster)):
            print_text(line)
    left = list(texts.git_lines(proposal))
    if suggestion.is_bad:
        left.append("The policies do not solve everything. The first lines above say what remains.")
    if status == EXIT_INCOMPLETE:
        left.append(
            "Some checks could not be made. Run `noderotation doctor` again as they describe."
        )
    closing = "The policies are in place. `noderotation status` shows what happens next."
    print_text("\n".join(("", closing, *left)))
    return EXIT_INCOMPLETE if left else status


@contextmanager
def _signals_as_interrupts() -> Iterator[None]:
    """Treat SIGTERM like Ctrl-C, so that a cancelled CI job also reports what it has applied."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    usual = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGTERM, usual)
