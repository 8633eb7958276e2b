"""Describe how noderotation was installed, so that advice can name the command that changes it."""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from hooks import names
from noderotation.forecast.ownership import HELM, RELEASE_NAMESPACE, manager_of, metadata_map

ALL_MANIFESTS: Final = "manifests"
_CHART: Final = "build/chart"
INSTALL_COMMAND: Final = f"helm install noderotation {_CHART} --namespace kube-system --wait"


@dataclass(frozen=True, slots=True)
class Release:
    """An installation of noderotation."""

    server_namespace: str
    manager: str
    """The tool that has installed noderotation, or "" for plain manifests."""
    name: str
    """The name of the Helm release, or "" if there is none."""
    namespace: str
    """The namespace of Helm's record of the release."""

    def upgrade_command(self, values: str = "") -> str:
        """Return the command that upgrades with these values, or "" if the user does not run Helm."""
        if self.manager != HELM or not self.name:
            return ""
        words = ["helm", "upgrade", self.name, _CHART, "--namespace", self.namespace, "--wait"]
        # --reuse-values would also keep the defaults of an older chart.
        words.append("--reset-then-reuse-values")
        if values:
            words += ["--set", values]
        return shlex.join(words)

    def advice(self, values: str, *manifests: str) -> str:
        """Return a sentence on how to set chart values, or to apply the equivalent manifests."""
        if command := self.upgrade_command(values):
            return f"Run `{command}`."
        if self.manager:
            paths = " and ".join(manifests)
            return f"Set {values} in the chart's values, or let {self.manager} apply {paths}."
        if ALL_MANIFESTS in manifests:
            # Applied directly, that folder would replace the user's image by the default.
            return f"Apply your overlay of `{ALL_MANIFESTS}` without the patch that changes this."
        flags = (f"{'-f' if path.endswith('.yaml') else '-k'} {path}" for path in manifests)
        return f"Run `kubectl apply {' '.join(flags)}`."


def release_of(hook_server: Mapping[str, Any]) -> Release:
    """Return the installation to which the Deployment of the hook server belongs."""
    annotations = metadata_map(hook_server, "annotations")
    namespace = str(hook_server["metadata"].get("namespace") or names.NAMESPACE)
    return Release(
        namespace,
        manager_of(hook_server),
        str(annotations.get(names.HELM_RELEASE_NAME) or ""),
        str(annotations.get(RELEASE_NAMESPACE) or namespace),
    )
