"""Fills a control plane with many copies of a typical object.

The API server creates the first object, so that it has the defaults, ``managedFields`` and status of a
real one. The copies are written straight to etcd, which saves minutes of CPU time. The API server then
serves and watches them like any other object.
"""

import json
from base64 import b64decode, b64encode
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import urllib3
import yaml

from benchmarks.plane import BarePlane

FIRST: Final = "00000000"
"""The number in the name of the first object. Every number has this length, as protobuf requires."""
BATCH: Final = 100
"""The number of objects in one etcd transaction. etcd allows 128."""
PREFIXES: Final = {"Pod": "pods/default", "Node": "minions", "NodeClaim": "karpenter.sh/nodeclaims"}
TYPICAL: Final = Path(__file__).with_name("typical_objects.yaml")


@dataclass(frozen=True)
class Original:
    """An object as etcd stores it. ``size`` is the length of its compact JSON in bytes."""

    etcd: str
    key: bytes
    value: bytes
    uid: str
    size: int

    def write_copies(self, numbers: range) -> None:
        """Write a copy with its own name and UID for each number. An existing copy is updated."""
        for start in range(0, len(numbers), BATCH):
            puts = [{"requestPut": self._copy(number)} for number in numbers[start : start + BATCH]]
            _call(self.etcd, "txn", {"success": puts})

    def _copy(self, number: int) -> dict[str, str]:
        digits = f"{number:08d}".encode()
        uid = self.uid.encode()
        value = self.value.replace(FIRST.encode(), digits).replace(uid, digits + uid[len(digits) :])
        return {"key": _text(self.key.replace(FIRST.encode(), digits)), "value": _text(value)}


def create_original(plane: BarePlane, kind: str) -> Original:
    """Create the typical object of a kind through the API server, and return its stored form."""
    (typical,) = (one for one in yaml.safe_load_all(TYPICAL.read_text()) if one["kind"] == kind)
    status = {"status": typical.pop("status")}
    name, namespace = typical["metadata"]["name"], typical["metadata"].get("namespace", "")
    plane.api.kubectl("create", "--filename=-", given=json.dumps(typical))
    created = plane.api.patch(kind, name, status, namespace, "status")
    key = f"/registry/{PREFIXES[kind]}/{name}".encode()
    (stored,) = _call(plane.etcd_url, "range", {"key": _text(key)})["kvs"]
    size = len(json.dumps(created, separators=(",", ":")))
    return Original(
        plane.etcd_url, key, b64decode(stored["value"]), created["metadata"]["uid"], size
    )


def _text(data: bytes) -> str:
    return b64encode(data).decode()


def _call(etcd: str, method: str, body: object) -> dict[str, Any]:
    response = urllib3.request("POST", f"{etcd}/v3/kv/{method}", json=body, timeout=60)
    assert response.status == 200, response.data
    result: dict[str, Any] = response.json()
    return result
