"""The EC2 calls that read, tag and terminate instances."""

from tests.support.real.aws.mock.catalogue import SPOT
from tests.support.real.aws.mock.cloud import SECURITY_GROUP, Cloud, Instance
from tests.support.real.aws.mock.wire import filter_values, tags_in
from tests.support.real.aws.mock.zones import subnet_id, zone_id
from tests.support.real.e2e.api import Object


def describe_instances(cloud: Cloud, request: Object) -> Object:
    """Return the instances by ID and state. All of them are Karpenter's, so tag filters are ignored."""
    instances = cloud.instances()
    if "InstanceId" in request:
        instances = _named(cloud, request["InstanceId"])
    if states := filter_values(request, "instance-state-name"):
        instances = [instance for instance in instances if instance.state in states]
    return {"reservationSet": [{"instancesSet": [_description(one)]} for one in instances]}


def terminate_instances(cloud: Cloud, request: Object) -> Object:
    changes = []
    for instance in _named(cloud, request["InstanceId"]):
        instance.is_terminating = True
        changes.append({"instanceId": instance.id, "currentState": {"name": "shutting-down"}})
    return {"instancesSet": changes}


def create_tags(cloud: Cloud, request: Object) -> Object:
    for instance in _named(cloud, request["ResourceId"]):
        # Another thread may be reading the old dictionary.
        instance.tags = instance.tags | tags_in(request)
    return {}


def _named(cloud: Cloud, ids: Object) -> list[Instance]:
    return [instance for instance in cloud.instances() if instance.id in ids.values()]


def _description(instance: Instance) -> Object:
    zone = instance.offering.zone
    description: Object = {
        "instanceId": instance.id,
        "instanceType": instance.offering.instance_type.name,
        "imageId": instance.image.id,
        "instanceState": {"name": instance.state},
        "launchTime": instance.launched_at.isoformat(),
        "privateDnsName": instance.node_name,
        "placement": {"availabilityZone": zone, "availabilityZoneId": zone_id(zone)},
        "subnetId": subnet_id(zone),
        "groupSet": [{"groupId": SECURITY_GROUP}],
        "tagSet": [{"key": key, "value": value} for key, value in instance.tags.items()],
    }
    if instance.offering.capacity_type == SPOT:
        description["instanceLifecycle"] = SPOT
        description["spotInstanceRequestId"] = f"sir-{instance.id}"
    return description
