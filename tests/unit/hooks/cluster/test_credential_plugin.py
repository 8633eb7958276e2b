"""Credential plugins are run as kubectl runs them. Each plugin here is a real program."""

import json
import os
import pty
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import trustme

from hooks.cluster.admin import AdminClient
from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.errors import NotConfigured, Refused
from tests.support.api.kubeconfigs import kubeconfig
from tests.support.api.standin import StandIn, status_of

URL = "https://127.0.0.1:1"
VERSION = "client.authentication.k8s.io/v1"


def plugin(folder: Path, script: str, **fields: object) -> dict[str, object]:
    """Return a user whose plugin runs the shell script. ``$n`` is the number of the call."""
    path = folder / "plugin"
    count = f'echo x >> {folder}/calls; n=$(wc -l < {folder}/calls | tr -d " ")'
    path.write_text(f"#!/bin/sh\n{count}\n{script}\n")
    path.chmod(0o700)
    return {"exec": {"apiVersion": VERSION, "command": str(path), "env": None, **fields}}


def prints(token: str = "", **others: object) -> str:
    status = {"token": token, **others} if token else others
    credential = {"apiVersion": VERSION, "kind": "ExecCredential", "status": status}
    return f"cat <<END\n{json.dumps(credential)}\nEND"


def in_minutes(minutes: int) -> str:
    return (datetime.now(UTC) + timedelta(minutes=minutes)).isoformat()


def tokens(server: StandIn) -> list[str]:
    return [seen.headers["Authorization"].removeprefix("Bearer ") for seen in server.seen]


@contextmanager
def terminal(typed: bytes = b"") -> Iterator[tuple[int, int]]:
    """Yield the user's end and the program's end of a terminal."""
    user, program = pty.openpty()
    os.write(user, typed)
    try:
        yield user, program
    finally:
        os.close(user)
        os.close(program)


def windows(config: str, stdin: int, stdout: int) -> subprocess.CompletedProcess[str]:
    command = [str(Path(sys.executable).with_name("noderotation")), "windows"]
    return subprocess.run(
        [*command, "--kubeconfig", config],
        stdin=stdin,
        stdout=stdout,
        stderr=subprocess.PIPE,
        text=True,
        timeout=100,
        check=False,
    )


@pytest.mark.long
@pytest.mark.parametrize(
    ("mode", "token"), [("IfAvailable", "t-123"), ("Always", "t-123"), ("Never", "t-")]
)
def test_the_user_can_answer_a_prompt_while_the_output_is_redirected(
    server: StandIn, tmp_path: Path, mode: str, token: str
) -> None:
    script = f'echo "$KUBERNETES_EXEC_INFO" > {tmp_path}/info; echo "Enter the code" >&2; read code'
    user = plugin(tmp_path, f"{script}\n{prints('t-$code')}", interactiveMode=mode)
    with terminal(b"123\n") as (_, stdin):
        done = windows(kubeconfig(tmp_path, server.url, user), stdin, subprocess.PIPE)
    assert (done.returncode, set(tokens(server))) == (0, {token})
    assert done.stderr.startswith("Enter the code\n")
    assert json.loads((tmp_path / "info").read_text())["spec"] == {"interactive": mode != "Never"}


@pytest.mark.long
def test_a_progress_message_does_not_overwrite_a_prompt(server: StandIn, tmp_path: Path) -> None:
    user = plugin(tmp_path, f"printf 'Code: ' >&2; sleep 3; echo ok >&2\n{prints('t')}")
    config = kubeconfig(tmp_path, server.url, user)
    command = [str(Path(sys.executable).with_name("noderotation")), "plan", "--kubeconfig", config]
    with terminal() as (screen, program):
        subprocess.run(command, stdin=program, stdout=program, stderr=program, check=False)
        assert b"Code: ok" in os.read(screen, 65536)


@pytest.mark.long
def test_a_plugin_that_needs_a_terminal_is_not_run_without_one(tmp_path: Path) -> None:
    user = plugin(tmp_path, prints("t"), interactiveMode="Always")
    done = windows(kubeconfig(tmp_path, URL, user), subprocess.DEVNULL, subprocess.PIPE)
    assert "standard input is not a terminal" in done.stderr
    assert not (tmp_path / "calls").exists()


@pytest.mark.long
def test_an_expired_login_shows_the_message_of_the_plugin_and_one_error(tmp_path: Path) -> None:
    user = plugin(tmp_path, "echo 'Your login has expired.' >&2; exit 255")
    with terminal() as (_, program):
        done = windows(kubeconfig(tmp_path, URL, user), program, program)
    assert done.stderr.splitlines() == [
        "Your login has expired.",
        f"Error: the credential plugin {tmp_path}/plugin failed with exit status 255",
    ]


@pytest.mark.parametrize("minutes", [1, 5, None])
def test_a_valid_token_is_fetched_once_for_all_connections(
    server: StandIn, tmp_path: Path, minutes: int | None
) -> None:
    expiry = "0001-01-01T00:00:00Z" if minutes is None else in_minutes(minutes)
    user = plugin(tmp_path, prints("t$n", expirationTimestamp=expiry))
    for _ in range(2):
        with AdminClient(kubeconfig(tmp_path, server.url, user)) as client:
            client.list_nodepools()
            client.list_nodepools()
    assert tokens(server) == ["t1"] * 4


def test_an_expired_token_is_never_used_when_the_plugin_fails_later(tmp_path: Path) -> None:
    output = prints("t$n", expirationTimestamp=in_minutes(-1))
    found = find_access(kubeconfig(tmp_path, URL, plugin(tmp_path, f"{output}\n[ $n -lt 4 ]")))
    assert [found.authorization(), found.authorization()] == ["Bearer t2", "Bearer t3"]
    with pytest.raises(NotConfigured, match=r"failed with exit status 1$"):
        found.authorization()


def test_a_rejected_token_is_replaced(server: StandIn, tmp_path: Path) -> None:
    user = plugin(tmp_path, prints("t$n"))
    server.rules.append(lambda _: status_of(401, "Unauthorized"))
    with AdminClient(kubeconfig(tmp_path, server.url, user)) as client:
        with pytest.raises(Refused):
            client.list_nodepools()
        server.rules.clear()
        client.list_nodepools()
    assert tokens(server) == ["t1", "t2"]


def test_a_new_certificate_replaces_the_file_and_the_connections(
    server: StandIn, tmp_path: Path
) -> None:
    def issue() -> str:
        issued = trustme.CA().issue_cert("jane")
        certificate = issued.cert_chain_pems[0].bytes().decode()
        key = issued.private_key_pem.bytes().decode()
        (tmp_path / "script").write_text(
            prints(
                clientCertificateData=certificate,
                clientKeyData=key,
                expirationTimestamp=in_minutes(-1),
            )
        )
        return certificate

    issue()
    access = find_access(kubeconfig(tmp_path, server.url, plugin(tmp_path, f". {tmp_path}/script")))
    connection = connect(access)
    connection.get("/api/v1/nodes")
    renewed = issue()
    connection.get("/api/v1/nodes")
    connection.close()
    file = Path(access.configuration.cert_file or "")
    assert (file.read_text().startswith(renewed), server.connections) == (True, 2)
    assert file.parent.stat().st_mode & 0o077 == 0


def test_the_plugin_gets_its_arguments_its_variables_and_the_cluster(tmp_path: Path) -> None:
    (tmp_path / "ca").write_text("x")
    script = f'echo "$KUBERNETES_EXEC_INFO" > {tmp_path}/info\n{prints("$1-$TEAM")}'
    env = [{"name": "TEAM", "value": "shop"}]
    user = plugin(
        tmp_path, script, command="./plugin", args=["a"], env=env, provideClusterInfo=True
    )
    extension = {"name": "client.authentication.k8s.io/exec", "extension": {"audience": "b"}}
    cluster = {"certificate-authority": "ca", "extensions": [extension]}
    found = find_access(kubeconfig(tmp_path, URL, user, cluster=cluster))
    assert found.authorization() == "Bearer a-shop"
    assert json.loads((tmp_path / "info").read_text())["spec"]["cluster"] == {
        "server": URL,
        "certificate-authority-data": "eA==",
        "config": {"audience": "b"},
    }


def test_a_token_in_the_kubeconfig_wins_over_the_plugin(tmp_path: Path) -> None:
    user = {**plugin(tmp_path, "exit 1"), "token": "static"}
    assert find_access(kubeconfig(tmp_path, URL, user)).authorization() == "Bearer static"


@pytest.mark.parametrize(
    ("script", "fields", "message"),
    [
        ("", {"command": "/nowhere", "installHint": "Run\nbrew."}, "was not found. Run brew."),
        ("", {"command": "/"}, "cannot be run: Permission denied"),
        ("", {"command": ""}, "`exec.command` is missing"),
        ("", {"interactiveMode": "never"}, "has the value 'never'. Write one of Never, "),
        ("echo secret", {}, "did not print an ExecCredential"),
        (prints(), {}, "returned no credentials"),
        (prints("secret\nsecret"), {}, "characters that HTTP does not allow"),
        (prints("secret"), {"apiVersion": f"{VERSION}beta1"}, "returned the apiVersion"),
        (prints("secret", expirationTimestamp="soon"), {}, "'soon', which is not"),
        (prints(clientKeyData="secret"), {}, "only one of"),
        (prints(clientCertificateData="a", clientKeyData="secret"), {}, "invalid client cert"),
    ],
    ids=range(11),
)
def test_each_failure_is_one_line_without_the_secret(
    tmp_path: Path, script: str, fields: dict[str, object], message: str
) -> None:
    with pytest.raises(NotConfigured, match=message) as raised:
        find_access(kubeconfig(tmp_path, URL, plugin(tmp_path, script, **fields)))
    assert "secret" not in str(raised.value)
    assert "\n" not in str(raised.value)
