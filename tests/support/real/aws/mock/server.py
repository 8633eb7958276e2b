"""Serves all mocked AWS services on one loopback port. It checks no signature and no permission."""

import json
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import override

from tests.support.real.aws.mock import ec2_discovery, ec2_fleets, ec2_instances, lookups, sqs
from tests.support.real.aws.mock.cloud import Cloud
from tests.support.real.aws.mock.wire import AwsError, parse_form, to_xml
from tests.support.real.aws.mock.zones import CLUSTER
from tests.support.real.e2e.api import Object


def _empty_response(_cloud: Cloud, _request: Object) -> Object:
    return {}


ACTIONS: dict[str, Callable[[Cloud, Object], Object]] = {
    "CreateFleet": ec2_fleets.create_fleet,
    "CreateLaunchTemplate": ec2_fleets.create_launch_template,
    "CreateTags": ec2_instances.create_tags,
    "DeleteLaunchTemplate": _empty_response,
    "DeleteMessage": _empty_response,
    "DescribeCapacityReservations": _empty_response,
    "DescribeImages": ec2_discovery.describe_images,
    "DescribeInstances": ec2_instances.describe_instances,
    "DescribeInstanceStatus": _empty_response,
    "DescribeInstanceTypeOfferings": ec2_discovery.describe_instance_type_offerings,
    "DescribeInstanceTypes": ec2_discovery.describe_instance_types,
    "DescribeLaunchTemplates": ec2_fleets.describe_launch_templates,
    "DescribeSecurityGroups": ec2_discovery.describe_security_groups,
    "DescribeSpotPriceHistory": ec2_discovery.describe_spot_price_history,
    "DescribeSubnets": ec2_discovery.describe_subnets,
    "GetInstanceProfile": lookups.get_instance_profile,
    "GetParameter": lookups.get_parameter,
    "GetQueueUrl": sqs.get_queue_url,
    "ReceiveMessage": sqs.receive_message,
    "TerminateInstances": ec2_instances.terminate_instances,
    f"GET /clusters/{CLUSTER}": lookups.describe_cluster,
}


class _Server(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, cloud: Cloud) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.cloud = cloud
        self.failures: set[str] = set()

    @override
    def handle_error(self, request: object, client_address: object) -> None:
        self.failures.add(traceback.format_exc())


class _Handler(BaseHTTPRequestHandler):
    server: _Server

    def do_GET(self) -> None:
        self._answer_in_json(f"GET {self.path}", {})

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if target := self.headers.get("X-Amz-Target"):
            self._answer_in_json(target.rpartition(".")[2], json.loads(body))
        else:
            request = parse_form(body)
            self._answer_in_xml(request["Action"], request)

    def _answer_in_json(self, action: str, request: Object) -> None:
        try:
            self._send(HTTPStatus.OK, json.dumps(self._call(action, request)))
        except AwsError as error:
            self._send(HTTPStatus.BAD_REQUEST, json.dumps({"__type": str(error)}))

    def _answer_in_xml(self, action: str, request: Object) -> None:
        try:
            self._send(HTTPStatus.OK, to_xml({f"{action}Response": self._call(action, request)}))
        except AwsError as error:
            errors = {"Error": {"Code": str(error), "Message": str(error)}}
            self._send(HTTPStatus.BAD_REQUEST, to_xml({"Response": {"Errors": errors}}))

    def _call(self, action: str, request: Object) -> Object:
        if request.get("DryRun") == "true":
            raise AwsError("DryRunOperation")
        if action not in ACTIONS:
            self.server.failures.add(f"The provider called {action}, which the mock lacks.")
            raise AwsError("InvalidAction")
        return ACTIONS[action](self.server.cloud, request)

    def _send(self, status: HTTPStatus, text: str) -> None:
        body = text.encode()
        # The provider abandons its poll of the queue when it stops.
        with suppress(ConnectionError):
            self.send_response(status)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    @override
    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Keep the requests out of the tests' output."""


@contextmanager
def serving(cloud: Cloud) -> Iterator[int]:
    """Yield the mock's port, and fail at the end if the mock could not answer a call."""
    with _Server(cloud) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
            assert not server.failures, "\n".join(sorted(server.failures))
