"""The verdict shares no code with the product, so its list of lasting annotations can fall behind."""

from hooks import names
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.stored import stored_keys
from noderotation.simulator.verdict.queries import STAYS_ON_THE_POOL


def test_each_annotation_of_a_nodepool_stays_or_is_known_to_end() -> None:
    assert set(stored_keys(Pool)) - STAYS_ON_THE_POOL == {names.HOLD, names.ROTATE_NOW}
