"""The provider's look-ups in SSM, IAM and EKS, whose answers never change."""

from tests.support.real.aws.mock.catalogue import EC2_ARCHITECTURES
from tests.support.real.aws.mock.cloud import Cloud
from tests.support.real.aws.mock.images import IMAGES
from tests.support.real.aws.mock.wire import AwsError
from tests.support.real.aws.mock.zones import CLUSTER
from tests.support.real.e2e.api import Object


def get_parameter(_cloud: Cloud, request: Object) -> Object:
    """Return the AMI ID of a pinned release, for any version of Kubernetes."""
    path = request["Name"]
    for image in IMAGES.values():
        folder = f"/amazon-linux-2023/{EC2_ARCHITECTURES[image.architecture]}/{image.variant}/"
        if folder in path and path.endswith(f"-{image.release}/image_id"):
            return {"Parameter": {"Name": path, "Value": image.id}}
    raise AwsError("ParameterNotFound")


def get_instance_profile(_cloud: Cloud, request: Object) -> Object:
    """Report that the profile exists and has the nodes' role, so that the provider creates none."""
    profile = {
        "InstanceProfileName": request["InstanceProfileName"],
        "Roles": {"member": {"RoleName": f"KarpenterNodeRole-{CLUSTER}"}},
    }
    return {"GetInstanceProfileResult": {"InstanceProfile": profile}}


def describe_cluster(_cloud: Cloud, _request: Object) -> Object:
    network = {"ipFamily": "ipv4", "serviceIpv4Cidr": "127.77.0.0/16"}
    return {"cluster": {"name": CLUSTER, "kubernetesNetworkConfig": network}}
