"""A kubeconfig's ``as`` fields reach the API server in the headers that kubectl sends."""

import re
from contextlib import closing
from pathlib import Path

import pytest

from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.dry_run import DryRunClient
from hooks.cluster.errors import NotConfigured
from tests.support.api.kubeconfigs import FIELDS, kubeconfig
from tests.support.api.standin import Reply, StandIn

HEADERS = [
    ("Impersonate-User", "Łucja"),
    ("Impersonate-Uid", "17"),
    ("Impersonate-Group", "on call"),
    ("Impersonate-Group", "cn=a,dc=b"),
    ("Impersonate-Extra-example.com%2F100%25%C3%A9!", "one"),
    ("Impersonate-Extra-example.com%2F100%25%C3%A9!", "two"),
]


def sent(server: StandIn) -> list[list[tuple[str, str]]]:
    """Return the impersonation headers of each request."""
    return [
        [
            (name, value.encode("latin-1").decode())
            for name, value in seen.headers.items()
            if name.startswith("Impersonate-")
        ]
        for seen in server.seen
    ]


@pytest.mark.parametrize("credentials", [{}, {"token": "t"}, {"tokenFile": "token"}])
def test_every_request_impersonates(
    server: StandIn, tmp_path: Path, credentials: dict[str, str]
) -> None:
    (tmp_path / "token").write_text("t")
    server.rules.append(lambda _: Reply(200, {}))
    access = find_access(kubeconfig(tmp_path, server.url, FIELDS | credentials))
    with closing(connect(access)) as connection:
        connection.get("/a")
        list(connection.accepting("*/*").items("/a"))
        connection.create("/a", {})
        connection.patch("/a", [])
        connection.patch("/a", [])
        connection.delete("/a", uid="u")
        DryRunClient(connection).text("/a")
        DryRunClient(connection).update("/a", {})
        # With the kubeconfig's groups, this dry run would not show what the ServiceAccount may do.
        DryRunClient(connection).create("/a", {}, as_user="hooks")
    assert sent(server) == [HEADERS] * 8 + [[("Impersonate-User", "hooks")]]


def test_empty_fields_impersonate_nobody(server: StandIn, tmp_path: Path) -> None:
    server.rules.append(lambda _: Reply(200, {}))
    user: dict[str, object] = {"as": "", "as-uid": None, "as-groups": [], "as-user-extra": {}}
    with closing(connect(find_access(kubeconfig(tmp_path, server.url, user)))) as connection:
        connection.get("/a")
    assert sent(server) == [[]]


@pytest.mark.parametrize(
    ("user", "message"),
    [
        ({"as-groups": ["a"]}, "need the field `as`"),
        ({"as-uid": "1"}, "need the field `as`"),
        ({"as": "", "as-user-extra": {"a": []}}, "need the field `as`"),
        ({"as": " "}, "`as` has the value ' '"),
        ({"as": False}, "`as` has the value False"),
        ({"as": "a\nb"}, r"`as` has the value 'a\nb'"),
        ({"as": "a", "as-uid": 0}, "`as-uid` has the value 0"),
        ({"as": "a", "as-groups": "ops"}, "`as-groups` has the value 'ops'. Write a list"),
        ({"as": "a", "as-groups": ["a\0"]}, r"`as-groups` has the value 'a\x00'"),
        ({"as": "a", "as-user-extra": ["a"]}, "`as-user-extra` has the value ['a']. Write a map"),
        ({"as": "a", "as-user-extra": {"k": "v"}}, "`as-user-extra.k` has the value 'v'"),
    ],
)
def test_an_invalid_field_is_refused(tmp_path: Path, user: dict[str, object], message: str) -> None:
    with pytest.raises(NotConfigured, match=re.escape(message)):
        find_access(kubeconfig(tmp_path, "https://127.0.0.1:1", user))


def test_groups_are_never_joined_into_one(server: StandIn, tmp_path: Path) -> None:
    path = kubeconfig(tmp_path, server.url, FIELDS, cluster={"proxy-url": server.url})
    with pytest.raises(NotConfigured, match="Use an https:// address"):
        connect(find_access(path))
