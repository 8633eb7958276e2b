"""The SQS queue from which the provider receives spot interruptions. It delivers each message once."""

import hashlib
import json
from datetime import UTC, datetime
from queue import Empty

from tests.support.real.aws.mock.cloud import Cloud
from tests.support.real.aws.mock.zones import REGION
from tests.support.real.e2e.api import Object


def get_queue_url(_cloud: Cloud, request: Object) -> Object:
    # The SDK sends this URL as a parameter, and does not connect to it.
    return {"QueueUrl": f"http://127.0.0.1/{request['QueueName']}"}


def receive_message(cloud: Cloud, _request: Object) -> Object:
    try:
        instance = cloud.interruptions.get(timeout=2)
    except Empty:
        return {}
    event = {
        "version": "0",
        "source": "aws.ec2",
        "detail-type": "EC2 Spot Instance Interruption Warning",
        "region": REGION,
        "time": datetime.now(UTC).isoformat(),
        "detail": {"instance-id": instance.id, "instance-action": "terminate"},
    }
    body = json.dumps(event)
    message = {
        "MessageId": instance.id,
        "ReceiptHandle": instance.id,
        "Body": body,
        "MD5OfBody": hashlib.md5(body.encode(), usedforsecurity=False).hexdigest(),
    }
    return {"Messages": [message]}
