"""The recorded rotation: what a real Metacontroller v4.17.2 sent with a real Karpenter v1.14.1.

Byte for byte what was on the wire, kept compressed. The requests are the norm; the answers in it
came from a stub.
"""

import gzip
import json
from functools import lru_cache
from typing import Any

from tests.support.checkout import FIXTURES

Json = dict[str, Any]

RECORDING = FIXTURES / "recorded" / "rotation-with-pdb-blocked-drain.jsonl.gz"


@lru_cache(maxsize=1)
def lines() -> tuple[bytes, ...]:
    """The recording, one exchange a line."""
    return tuple(gzip.decompress(RECORDING.read_bytes()).splitlines())


@lru_cache(maxsize=1)
def exchanges() -> tuple[Json, ...]:
    """The exchanges, each with ``step``, ``request`` and ``response``; nobody may change them."""
    return tuple(json.loads(line) for line in lines())


def syncs() -> tuple[Json, ...]:
    """The exchanges that are sync calls."""
    return tuple(one for one in exchanges() if "object" in one["request"])


def body(request: Json) -> bytes:
    """A request as it is sent: compact, like Go's encoder."""
    return json.dumps(request, separators=(",", ":"), ensure_ascii=False).encode()
