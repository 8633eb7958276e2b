"""The pages that the tests follow as a new user would, and what they need between the steps."""

from datetime import UTC, datetime

from tests.support.real.shipped.shell import Shell
from tests.support.waiting import wait_until

NOON, NIGHT = 12, 3


def zone_at(hour: int) -> str:
    """Return a time zone in which it is now that hour."""
    ahead = (hour - datetime.now(UTC).hour + 12) % 24 - 12
    return f"Etc/GMT{-ahead:+d}"


START, OPTIONS = "docs/install.md", "docs/guides/install-options.md"
SECURITY, UPGRADE = "docs/reference/security.md", "docs/guides/upgrade.md"
PRODUCTION = "docs/guides/production.md"
AS_ENGINE = "--as system:serviceaccount:metacontroller:metacontroller"
AS_HOOKS = "--as system:serviceaccount:node-rotation-system:noderotation-hooks"
LONGEST = 180.0


def await_kinds(user: Shell) -> None:
    """``kubectl wait`` fails on a CRD that has no conditions yet."""
    ask = "kubectl wait crd --all --for=condition=Established >&2 || echo no"
    wait_until("all kinds are served", lambda: not user.run(ask), LONGEST)
