"""Writes into a stored policy what its release did by default, as the changelog's upgrade note advises."""

from functools import cache
from pathlib import Path
from typing import Final

from tests.support.compatibility.clusters import Cluster, Json, read
from tests.support.compatibility.rotations import POLICIES
from tests.support.seed_settings import surge_only

_LAST_WITH_SURGE_ONLY: Final = (0, 8, 0)
"""Up to this release, a policy only surged for age unless it asked for more."""


def version_of(path: Path) -> tuple[int, ...]:
    """Return the version of the release to which a file belongs."""
    return tuple(map(int, path.parent.name.split(".")))


def with_defaults_of(path: Path, policy: Json) -> Json:
    """Return the policy with the defaults of the file's release written into it."""
    if version_of(path) > _LAST_WITH_SURGE_ONLY:
        return policy
    return policy | {"spec": surge_only(policy["spec"])}


@cache
def read_with_defaults(path: Path) -> dict[str, Cluster]:
    """Return the clusters of a file by their names, with the release's defaults in each policy."""

    def written(stored: Cluster) -> Cluster:
        if POLICIES not in stored.objects:
            return stored
        policies = {name: with_defaults_of(path, e) for name, e in stored.objects[POLICIES].items()}
        return Cluster(stored.now, stored.objects | {POLICIES: policies})

    return {title: written(stored) for title, stored in read(path).items()}
