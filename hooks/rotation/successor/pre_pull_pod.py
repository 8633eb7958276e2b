"""Builds the pre-pull Pod, which makes the successor's kubelet pull images without running them.

The Pod runs the placeholder's image, and mounts each image to pull as an image volume.
"""

from collections.abc import Mapping, Sequence
from typing import Final

from hooks import names
from hooks.rotation.model.decision import Manifest
from hooks.rotation.model.images import PullStatus
from hooks.rotation.model.nodepool import Pool
from hooks.rotation.model.observation import RotationSettings
from hooks.rotation.model.pods import Toleration
from hooks.rotation.successor.affinity import omit_empty
from hooks.rotation.successor.images import WantedImage
from hooks.rotation.successor.placeholder import (
    pause_container,
    pod_manifest,
    pod_name_for,
    pod_spec,
)

_VOLUME_PREFIX: Final = "image-"


def pre_pull_name_for(claim_name: str) -> str:
    """Return the name of the Pod that pulls the images of the given old NodeClaim's Pods."""
    return pod_name_for(names.PRE_PULL_PREFIX, claim_name)


def images_in(status: PullStatus) -> dict[str, str]:
    """Return the references of the images that a pre-pull Pod pulls, by the key of each image."""
    # Admission may rewrite a reference, for example to a mirror. The volume's name still identifies it.
    return {
        name.removeprefix(_VOLUME_PREFIX): reference
        for name, reference in status.volumes
        if name.startswith(_VOLUME_PREFIX)
    }


def build_pre_pull_pod(
    pool: Pool,
    settings: RotationSettings,
    claim_name: str,
    node_name: str,
    images: Mapping[str, WantedImage],
    *,
    secrets: Sequence[str],
    tolerations: Sequence[Toleration],
) -> Manifest:
    """Return the manifest of the Pod that pulls ``images`` onto the Node ``node_name``."""
    volumes = [
        {
            "name": _VOLUME_PREFIX + key,
            "image": {"reference": image.reference, "pullPolicy": image.pull_policy},
        }
        for key, image in images.items()
    ]
    # The kubelet also pulls a volume that is not mounted, but then hides a failure from the Pod's status.
    mounts = [
        {"name": volume["name"], "mountPath": f"/images/{index}", "readOnly": True}
        for index, volume in enumerate(volumes)
    ]
    # The Pod requests nothing, because the placeholder may have reserved the whole node.
    container = {**pause_container(settings.image, {}), "volumeMounts": mounts}
    spec = {
        **pod_spec(pool, {}, tolerations, container),
        # A Pod that is never unscheduled cannot make Karpenter provision a node.
        "nodeName": node_name,
        # With `Always`, a Pod that its creator binds to a node would count as a per-node agent.
        "restartPolicy": "OnFailure",
        **omit_empty(imagePullSecrets=[{"name": name} for name in secrets]),
        "volumes": volumes,
    }
    # The label `surge-for` is left out, because it selects placeholders.
    name = pre_pull_name_for(claim_name)
    return pod_manifest(name, claim_name, settings, names.PRE_PULL_LABELS, spec)
