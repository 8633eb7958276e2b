"""The records and the inventory that a release wrote can be read, and the hook server continues them."""

import json
from collections import Counter
from collections.abc import Iterator

import pytest
from structlog.testing import capture_logs

from tests.support.api.live import CLAIM
from tests.support.compatibility.clusters import Cluster, Json
from tests.support.compatibility.histories import INVENTORIES, RECORDS, answers, continued, endings
from tests.support.compatibility.old_defaults import read_with_defaults
from tests.support.compatibility.promise import broken
from tests.support.compatibility.releases import files


def _recorded(part: str) -> Iterator[object]:
    for path in files("records.json"):
        clusters = read_with_defaults(path.with_name("histories.json"))
        for title, released in json.loads(path.read_text(encoding="utf-8"))[part].items():
            yield pytest.param(clusters[title], released, id=f"{path.parent.name}: {title}")


@pytest.mark.parametrize(("stored", "released"), [*_recorded("answers")])
def test_history_and_report_give_the_same_answers(stored: Cluster, released: Json) -> None:
    assert len(released["history"]["records"]) == len(stored.objects[RECORDS]) > 0
    assert "\n".join(broken(released, answers(stored), "the JSON")) == ""


@pytest.mark.long
@pytest.mark.parametrize(("stored", "released"), [*_recorded("endings")])
def test_the_hook_server_continues_the_inventory_and_records_each_end_once(
    stored: Cluster, released: Json
) -> None:
    with capture_logs() as lines:
        after = continued(stored)
    assert [line for line in lines if line["event"].startswith("history")] == []
    assert endings(after) == released

    records = {name: record["spec"] for name, record in after.objects[RECORDS].items()}
    for name, record in stored.objects.get(RECORDS, {}).items():
        assert records[name] == record["spec"]
    old, new = (cluster.objects[INVENTORIES]["api"]["spec"] for cluster in (stored, after))
    assert new["recordingSince"] == old["recordingSince"]
    living = {claim["metadata"]["uid"] for claim in after.objects[CLAIM].values()}
    assert new["nodes"].keys() == living
    ends = Counter(spec["node"]["uid"] for spec in records.values() if spec["outcome"] != "Failed")
    assert [uid for uid in old["nodes"].keys() - living if ends[uid] != 1] == []
