"""The EC2 calls with which the provider discovers what it can launch."""

from datetime import UTC, datetime
from itertools import product

from tests.support.real.aws.mock.catalogue import (
    EC2_ARCHITECTURES,
    INSTANCE_TYPES,
    ON_DEMAND,
    SPOT,
    InstanceType,
    Offering,
)
from tests.support.real.aws.mock.cloud import SECURITY_GROUP, Cloud
from tests.support.real.aws.mock.images import IMAGES
from tests.support.real.aws.mock.wire import filter_values
from tests.support.real.aws.mock.zones import subnet_id, zone_id
from tests.support.real.e2e.api import Object


def describe_instance_types(_cloud: Cloud, _request: Object) -> Object:
    return {"instanceTypeSet": [_description(one) for one in INSTANCE_TYPES.values()]}


def _description(one: InstanceType) -> Object:
    return {
        "instanceType": one.name,
        "hypervisor": "nitro",
        "supportedUsageClasses": [ON_DEMAND, SPOT],
        "processorInfo": {"supportedArchitectures": [EC2_ARCHITECTURES[one.architecture]]},
        "vCpuInfo": {"defaultVCpus": one.cpus},
        "memoryInfo": {"sizeInMiB": one.memory_mib},
        "networkInfo": {
            "enaSupport": "required",
            "maximumNetworkInterfaces": one.interfaces,
            "ipv4AddressesPerInterface": one.addresses_per_interface,
            "defaultNetworkCardIndex": 0,
            "networkCards": [{"networkCardIndex": 0, "maximumNetworkInterfaces": one.interfaces}],
        },
    }


def describe_instance_type_offerings(cloud: Cloud, _request: Object) -> Object:
    offerings = [
        {"instanceType": name, "locationType": "availability-zone", "location": zone}
        for name, zone in product(INSTANCE_TYPES, cloud.zones())
    ]
    return {"instanceTypeOfferingSet": offerings}


def describe_spot_price_history(cloud: Cloud, _request: Object) -> Object:
    prices = [
        {
            "instanceType": instance_type.name,
            "availabilityZone": zone,
            "spotPrice": Offering(instance_type, zone, SPOT).price,
            "timestamp": datetime.now(UTC).isoformat(),
        }
        for instance_type, zone in product(INSTANCE_TYPES.values(), cloud.zones())
    ]
    return {"spotPriceHistorySet": prices}


def describe_subnets(cloud: Cloud, request: Object) -> Object:
    (tag,) = filter_values(request, "tag:karpenter.sh/discovery")
    (network,) = [network for network in cloud.networks if network.tag == tag]
    subnets = [
        {
            "subnetId": subnet_id(zone),
            "vpcId": "vpc-0123456789abcdef0",
            "availabilityZone": zone,
            "availabilityZoneId": zone_id(zone),
            "availableIpAddressCount": 8000,
        }
        for zone in network.zones
    ]
    return {"subnetSet": subnets}


def describe_security_groups(_cloud: Cloud, _request: Object) -> Object:
    return {"securityGroupInfo": [{"groupId": SECURITY_GROUP, "groupName": "nodes"}]}


def describe_images(_cloud: Cloud, request: Object) -> Object:
    images = [
        {
            "imageId": image_id,
            "name": IMAGES[image_id].name,
            "architecture": EC2_ARCHITECTURES[IMAGES[image_id].architecture],
            "imageState": "available",
            "creationDate": "2026-01-01T00:00:00.000Z",
        }
        for image_id in filter_values(request, "image-id")
    ]
    return {"imagesSet": images}
