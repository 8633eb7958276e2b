"""The guide for private registries names every public image of the chart, in its current version."""

import yaml

from tests.support.checkout import ROOT


def test_the_guide_names_the_images_to_copy() -> None:
    values = yaml.safe_load((ROOT / "charts/noderotation/values.yaml").read_text())
    guide = (ROOT / "docs/guides/install-options.md").read_text()
    assert f"| `placeholderImage` | `{values['placeholderImage']}` |" in guide
    assert f"| `metacontroller.image` | `{values['metacontroller']['image']}` |" in guide
