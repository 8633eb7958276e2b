"""The EC2 calls that launch instances: launch templates and fleets."""

import base64
import threading
from dataclasses import dataclass

from tests.support.real.aws.mock.catalogue import INSTANCE_TYPES, Offering
from tests.support.real.aws.mock.cloud import Cloud
from tests.support.real.aws.mock.images import IMAGES, Image
from tests.support.real.aws.mock.wire import AwsError, tags_in
from tests.support.real.aws.mock.zones import subnet_id
from tests.support.real.e2e.api import Object

_NO_TEMPLATE = "InvalidLaunchTemplateName.NotFoundException"
_ONE_FLEET_AT_A_TIME = threading.Lock()


@dataclass(frozen=True, slots=True)
class _Override:
    template: str
    offering: Offering
    image: Image


def create_launch_template(cloud: Cloud, request: Object) -> Object:
    name = request["LaunchTemplateName"]
    user_data = base64.b64decode(request["LaunchTemplateData"]["UserData"]).decode()
    cloud.user_data_by_template[name] = user_data
    return {"launchTemplate": _template(name)}


def describe_launch_templates(cloud: Cloud, request: Object) -> Object:
    names = request.get("LaunchTemplateName", {}).values()
    if any(name not in cloud.user_data_by_template for name in names):
        raise AwsError(_NO_TEMPLATE)
    return {"launchTemplates": [_template(name) for name in names]}


def _template(name: str) -> Object:
    return {"launchTemplateName": name, "launchTemplateId": f"lt-{name.rpartition('/')[2]}"}


def create_fleet(cloud: Cloud, request: Object) -> Object:
    """Create the fleet only once for each client token, as EC2 does, because the SDK retries calls."""
    token = request["ClientToken"]
    with _ONE_FLEET_AT_A_TIME:
        if token not in cloud.fleets_by_token:
            cloud.fleets_by_token[token] = _new_fleet(cloud, request)
        return cloud.fleets_by_token[token]


def _new_fleet(cloud: Cloud, request: Object) -> Object:
    """Launch the cheapest override that has capacity, and report an error for each one that has none."""
    available = []
    errors = []
    for override in _overrides(request):
        if cloud.has_capacity(override.offering):
            available.append(override)
            continue
        cloud.refused.add(override.offering)
        error = {"errorCode": "InsufficientInstanceCapacity", "errorMessage": "Sold out."}
        errors.append(_echo(override) | error)
    launched = []
    if available:
        launched.append(_launch(cloud, min(available, key=_cheapest_first), request))
    return {"fleetId": "fleet-1", "fleetInstanceSet": launched, "errorSet": errors}


def _overrides(request: Object) -> list[_Override]:
    capacity_type = request["TargetCapacitySpecification"]["DefaultTargetCapacityType"]
    overrides = []
    for config in request["LaunchTemplateConfigs"].values():
        template = config["LaunchTemplateSpecification"]["LaunchTemplateName"]
        for one in config["Overrides"].values():
            instance_type = INSTANCE_TYPES[one["InstanceType"]]
            offering = Offering(instance_type, one["AvailabilityZone"], capacity_type)
            overrides.append(_Override(template, offering, IMAGES[one["ImageId"]]))
    return overrides


def _cheapest_first(override: _Override) -> tuple[float, str, str]:
    # The provider lists the overrides in a random order, which must not decide a tie.
    offering = override.offering
    return offering.price, offering.zone, offering.instance_type.name


def _launch(cloud: Cloud, override: _Override, request: Object) -> Object:
    tags = {}
    for specification in request["TagSpecification"].values():
        if specification["ResourceType"] == "instance":
            tags = tags_in(specification)
    user_data = cloud.user_data_by_template[override.template]
    count = int(request["TargetCapacitySpecification"]["TotalTargetCapacity"])
    ids = [
        cloud.launch(override.offering, override.image, user_data, tags).id for _ in range(count)
    ]
    instance_type = override.offering.instance_type.name
    return _echo(override) | {"instanceIds": ids, "instanceType": instance_type}


def _echo(override: _Override) -> Object:
    """Return the fields from which the provider learns the zone and the AMI of a launch or an error."""
    return {
        "lifecycle": override.offering.capacity_type,
        "launchTemplateAndOverrides": {
            "launchTemplateSpecification": _template(override.template),
            "overrides": {
                "instanceType": override.offering.instance_type.name,
                "availabilityZone": override.offering.zone,
                "subnetId": subnet_id(override.offering.zone),
                "imageId": override.image.id,
            },
        },
    }
