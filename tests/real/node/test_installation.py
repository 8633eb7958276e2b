"""The tests are contained, and the chart rotates real nodes."""

import json
import os
from pathlib import Path

from tests.support.checkout import ROOT
from tests.support.real.node import layout
from tests.support.real.node.pool import Pool
from tests.support.real.node.registry import Registry
from tests.support.real.node.starts import Starts
from tests.support.real.shipped.shell import output


def test_the_machine_is_read_only_and_no_route_leads_out() -> None:
    for path in ("/", ROOT, Path.home(), "/proc/sys/kernel", "/proc/sys/vm", "/sys"):
        assert os.statvfs(path).f_flag & os.ST_RDONLY, path
    routes = json.loads(output("ip", "-json", "route"))
    assert {one["dst"] for one in routes} == {f"{layout.NETWORK}.0.0/16", layout.SERVICES}
    assert {one["dev"] for one in routes} == {layout.BRIDGE}


def test_the_hook_server_in_a_real_pod_rotates_a_real_node(
    pool: Pool, registry: Registry, starts: Starts
) -> None:
    registry.push_sleeper("small", [starts.address])
    before = pool.create(f"{registry.fast}/small:1")
    pool.rotate()
    after = pool.next_start()
    pool.await_rotation()
    assert after.node != before.node
    assert pool.api.find_one("Node", before.node) is None
    assert starts.pods() == {before.pod, after.pod}
