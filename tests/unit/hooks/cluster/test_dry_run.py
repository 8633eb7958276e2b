"""The dry-run client sends no write without the dry-run option."""

import pytest

from hooks.cluster.connection import Connection
from hooks.cluster.dry_run import DryRunClient
from tests.support.api.standin import Reply, StandIn

CLAIMS = "/apis/karpenter.sh/v1/nodeclaims"


def test_every_write_is_a_dry_run(server: StandIn, connection: Connection) -> None:
    public = {name for name in vars(DryRunClient) if not name.startswith("_")}
    assert public == {
        "get",
        "first",
        "text",
        "proxied",
        "server_time",
        "reader",
        "create",
        "update",
        "patch",
        "delete",
    }
    server.rules.append(lambda _: Reply(200, {}))
    client = DryRunClient(connection)
    client.create(CLAIMS, {})
    client.patch(f"{CLAIMS}/a", [])
    client.delete(f"{CLAIMS}/a", uid="u", as_user="somebody")
    client.update(f"{CLAIMS}/a", {})
    assert [(seen.method, seen.query["dryRun"]) for seen in server.seen] == [
        (method, "All") for method in ("POST", "PATCH", "DELETE", "PUT")
    ]
    assert server.seen[1].query["fieldManager"] == "noderotation"
    delete = server.seen[2]
    # The API server reads the options of a DELETE from the body, and then ignores the query.
    assert delete.body["dryRun"] == ["All"]
    assert delete.headers["Impersonate-User"] == "somebody"


@pytest.mark.parametrize("suffix", ["?pretty=1", "#"])
def test_a_path_cannot_hide_the_option(
    server: StandIn, connection: Connection, suffix: str
) -> None:
    with pytest.raises(ValueError, match="would hide the dry-run option"):
        DryRunClient(connection).patch(f"{CLAIMS}/a{suffix}", [])
    assert server.seen == []


def test_a_list_ends_after_the_first_objects(server: StandIn, connection: Connection) -> None:
    server.put(CLAIMS, *({"metadata": {"name": f"c{number}"}} for number in range(10)))
    assert len(DryRunClient(connection).first(CLAIMS, 3)) == 3
    assert [seen.query for seen in server.seen] == [{"limit": "3"}]
