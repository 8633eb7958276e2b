"""Reads the counters of a hook server, for the tests of an idle NodePool."""

from hooks.sync.nodepool import NodePoolSync

AT_AN_EDGE = {
    "karpenter-drains-for-tgp-and-buffer",
    "more-than-one-pass-can-read",
    "not-created-yet",
    "successor-is-reopened-before-the-delete",
}
"""Fixtures of the last moment before something is told."""


def counters(hook: NodePoolSync) -> list[str]:
    """All series of a hook that only ever grow."""
    shown = hook.metrics.exposition().decode().splitlines()
    series = [line for line in shown if not line.startswith("#")]
    return [line for line in series if "_total{" in line or "_duration_seconds" in line]
