"""The guide to the graceful drain shows the same annotations, settings and messages as the code."""

import re

from hooks import names
from tests.support.checkout import ROOT
from tests.support.repository.manifest_files import SYSTEM, the

DRAIN = (ROOT / "docs" / "guides/drain.md").read_text()


def test_the_guide_lists_every_annotation() -> None:
    keys = {value for value in vars(names).values() if str(value).startswith(names.DRAIN_PREFIX)}
    annotations = set(
        re.findall(r"^\| `(graceful-drain\.stonal\.com/\S+)` \|", DRAIN, re.MULTILINE)
    )
    assert annotations == keys - {names.DRAIN_PREFIX}


def test_the_guide_lists_the_settings_of_the_config_map_with_their_defaults() -> None:
    listed = dict(re.findall(r"^\| `(\w+)` \| (?:`(\w+)`|empty) \|", DRAIN, re.MULTILINE))
    assert listed == the("ConfigMap", SYSTEM, "noderotation-drain")["data"]


def test_the_example_denial_names_the_webhook() -> None:
    assert f'admission webhook "{names.WEBHOOK}" denied the request' in DRAIN
