"""Builds what a sync knows about a NodePool, for the tests of single steps."""

from hooks.rotation.context import View
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.nodes import Claim
from hooks.rotation.model.observation import RotationSettings, observe
from hooks.rotation.model.reader import Reader
from tests.support.rotation.health_objects import NOW


def view_of(reader: Reader, *claims: Claim) -> View:
    """Return the view of an idle NodePool that has the given NodeClaims."""
    pool = Pool("api", "uid")
    obs = observe(
        NOW, pool, policies=(), claims=claims, nodes=(), pods=(), settings=RotationSettings()
    )
    return View(obs, reader)
