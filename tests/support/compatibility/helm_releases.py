"""The values that Helm stores with a release of the chart, and from which ``helm upgrade`` starts."""

import json
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from tests.support.checkout import ROOT
from tests.support.compatibility.clusters import Json

_INSTALLATIONS: Final = {
    "the README's command": (),
    "declined parts": ("--set=detachPods.enabled=false,drain.enabled=false",),
    "single values": (
        "--set=image.repository=registry.example.com/noderotation-hooks",
        "--set=drain.certificate=generated,monitoring.enabled=true",
    ),
}


def helm_releases() -> Json:
    """Return the chart's own values, and the user's values of each installation. This needs Helm."""
    releases = {title: _release(values) for title, values in _INSTALLATIONS.items()}
    return {
        "defaults": next(iter(releases.values()))["chart"]["values"],
        "releases": {title: release.get("config", {}) for title, release in releases.items()},
    }


def _release(values: Sequence[str]) -> Json:
    chart = ROOT / "charts" / "noderotation"
    command = ["helm", "install", "noderotation", str(chart), "--namespace=kube-system"]
    with tempfile.TemporaryDirectory() as folder:
        no_cluster = f"--kubeconfig={Path(folder, 'none')}"
        flags = [no_cluster, "--dry-run=client", "--output=json", *values]
        release: Json = json.loads(subprocess.check_output([*command, *flags]))
    return release
