"""Runs a kubeconfig's credential plugin (``exec``) in the same way as kubectl.

The plugin always shares this process's standard error, so that the user sees its prompts and messages. It
shares standard input only if that is a terminal. The client library (37.0.2) is not enough for this: it
hides the prompts unless standard output is a terminal, and it treats a token as expired five minutes early.
"""

import atexit
import base64
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import threading
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any, Final

from hooks.cluster.errors import NotConfigured
from hooks.cluster.responses import Json

_MODES: Final = ("Never", "IfAvailable", "Always")
_CLUSTER_FIELDS: Final = (
    "server",
    "tls-server-name",
    "insecure-skip-tls-verify",
    "certificate-authority-data",
    "proxy-url",
    "disable-compression",
)
"""The fields of the kubeconfig's cluster that a plugin receives with ``provideClusterInfo``."""
_CLUSTER_EXTENSION: Final = "client.authentication.k8s.io/exec"
_STDIN: Final = 0


@dataclass(frozen=True, slots=True)
class PluginConfig:
    """The ``exec`` field of a kubeconfig's user. ``cluster`` is the JSON for ``provideClusterInfo``."""

    command: str
    args: tuple[str, ...]
    env: tuple[tuple[str, str], ...]
    api_version: str
    interactive_mode: str
    install_hint: str
    cluster: str | None


@dataclass(frozen=True, slots=True)
class _Credentials:
    authorization: str | None = field(repr=False)
    certificate: str = field(repr=False)
    """The client certificate and its key in PEM format, or "" if the plugin returned only a token."""
    expires: datetime | None

    @property
    def has_expired(self) -> bool:
        return self.expires is not None and datetime.now(UTC) > self.expires


class CredentialPlugin:
    """Provides a plugin's credentials, and runs the plugin again only when they are no longer valid."""

    def __init__(self, config: PluginConfig) -> None:
        self._config = config
        # The lock also keeps two threads from prompting the user at the same time.
        self._lock = threading.Lock()
        self._credentials: _Credentials | None = None
        self.certificate_file: Path | None = None
        """The file with the current client certificate and its key, if the plugin has returned one."""
        self.on_new_certificate: Callable[[], None] = lambda: None
        """Called to close the connections that were opened with the previous certificate."""

    def authorization(self) -> str | None:
        """Return the Authorization header, or None without a token. Raise NotConfigured on failure."""
        with self._lock:
            if self._credentials is None or self._credentials.has_expired:
                credentials = _parse_output(self._config, _run(self._config))
                if credentials.certificate:
                    self._store_certificate(credentials.certificate)
                self._credentials = credentials
            return self._credentials.authorization

    def note_rejection(self, authorization: str | None) -> None:
        """Forget the credentials that the API server has rejected, unless they are already replaced."""
        with self._lock:
            if self._credentials is not None and self._credentials.authorization == authorization:
                self._credentials = None

    def _store_certificate(self, certificate: str) -> None:
        path = self.certificate_file or _private_folder() / "client.pem"
        # Another thread may be opening a connection, so the file is replaced in one step.
        draft = path.with_suffix(".new")
        draft.write_text(certificate, encoding="utf-8")
        try:
            ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).load_cert_chain(draft, password="")
        except ssl.SSLError:
            raise _failure(self._config, "returned an invalid client certificate or key") from None
        self.certificate_file = draft.replace(path)
        self.on_new_certificate()


@cache
def plugin_for(config: PluginConfig) -> CredentialPlugin:
    """Return the process's only plugin with this configuration, so that ``--watch`` logs in only once."""
    return CredentialPlugin(config)


def parse_plugin_config(
    fields: Mapping[str, Any], folder: Path, cluster: Mapping[str, Any]
) -> PluginConfig:
    """Parse the ``exec`` field of a kubeconfig in ``folder``. Raise ValueError if it is invalid."""
    for key in ("command", "apiVersion"):
        if not fields.get(key):
            raise ValueError(f"`exec.{key}` is missing. Add it to the user's credential plugin")
    mode = fields.get("interactiveMode") or "IfAvailable"
    if mode not in _MODES:
        raise ValueError(
            f"`exec.interactiveMode` has the value {mode!r}. Write one of {', '.join(_MODES)}"
        )
    command = fields["command"]
    # A bare name is searched in $PATH, and any other path is relative to the kubeconfig.
    if os.sep in command:
        command = str(folder / command)
    return PluginConfig(
        command=command,
        args=tuple(map(str, fields.get("args") or ())),
        env=tuple((one["name"], str(one.get("value") or "")) for one in fields.get("env") or ()),
        api_version=fields["apiVersion"],
        interactive_mode=mode,
        install_hint=" ".join((fields.get("installHint") or "").split()),
        cluster=json.dumps(_cluster_info(cluster)) if fields.get("provideClusterInfo") else None,
    )


def _cluster_info(cluster: Mapping[str, Any]) -> Json:
    info = {key: cluster[key] for key in _CLUSTER_FIELDS if key in cluster}
    if "certificate-authority" in cluster and "certificate-authority-data" not in cluster:
        ca = Path(cluster["certificate-authority"]).read_bytes()
        info["certificate-authority-data"] = base64.b64encode(ca).decode()
    for extension in cluster.get("extensions") or ():
        if extension["name"] == _CLUSTER_EXTENSION:
            info["config"] = extension["extension"]
    return info


def _is_interactive(config: PluginConfig) -> bool:
    if config.interactive_mode == "Never":
        return False
    if os.isatty(_STDIN):
        return True
    if config.interactive_mode == "Always":
        raise _failure(
            config,
            "has `interactiveMode: Always`, but standard input is not a terminal. Run the command in a"
            " terminal",
        )
    return False


def _run(config: PluginConfig) -> bytes:
    """Run the plugin, and return its standard output."""
    interactive = _is_interactive(config)
    spec: Json = {"interactive": interactive}
    if config.cluster is not None:
        spec["cluster"] = json.loads(config.cluster)
    request = {"kind": "ExecCredential", "apiVersion": config.api_version, "spec": spec}
    try:
        done = subprocess.run(  # noqa: S603 - the user's kubeconfig names the program
            [config.command, *config.args],
            env={**os.environ, **dict(config.env), "KUBERNETES_EXEC_INFO": json.dumps(request)},
            stdin=None if interactive else subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            check=False,
        )
    except FileNotFoundError as error:
        hint = config.install_hint or "Install it, or correct `exec.command` in the kubeconfig"
        raise _failure(config, f"was not found. {hint}") from error
    except OSError as error:
        raise _failure(config, f"cannot be run: {error.strerror}") from error
    if done.returncode:
        raise _failure(config, f"failed with exit status {done.returncode}")
    return done.stdout


def _parse_output(config: PluginConfig, output: bytes) -> _Credentials:
    # The output may contain a secret, so no error quotes it as a whole.
    try:
        response = json.loads(output)
    except ValueError:
        response = None
    if not isinstance(response, dict) or not isinstance(response.get("status"), dict):
        raise _failure(config, "did not print an ExecCredential with a `status` as JSON")
    if response.get("apiVersion") != config.api_version:
        raise _failure(
            config,
            f"returned the apiVersion {response.get('apiVersion')!r}, but the kubeconfig specifies"
            f" {config.api_version!r}. Update the plugin or `exec.apiVersion`",
        )
    status = response["status"]
    token = str(status.get("token") or "").strip()
    certificate = status.get("clientCertificateData")
    key = status.get("clientKeyData")
    if bool(certificate) != bool(key):
        raise _failure(config, "returned only one of `clientCertificateData` and `clientKeyData`")
    if not token and not certificate:
        raise _failure(config, "returned no credentials")
    if not token.isascii() or not token.isprintable():
        raise _failure(config, "returned a token with characters that HTTP does not allow")
    return _Credentials(
        f"Bearer {token}" if token else None,
        f"{certificate}\n{key}\n" if certificate else "",
        _parse_expiry(config, status.get("expirationTimestamp")),
    )


def _parse_expiry(config: PluginConfig, value: object) -> datetime | None:
    if value is None:
        return None
    try:
        expires = datetime.fromisoformat(str(value))
    except ValueError:
        raise _failure(
            config, f"returned the expirationTimestamp {value!r}, which is not an RFC 3339 time"
        ) from None
    # Plugins that are written in Go print the year 1 for credentials that do not expire.
    if expires.year == 1:
        return None
    return expires if expires.tzinfo else expires.replace(tzinfo=UTC)


def _private_folder() -> Path:
    """Create a folder that only this user can read, and that is deleted when this process exits."""
    folder = tempfile.mkdtemp(prefix="noderotation-")
    owner = os.getpid()

    def remove() -> None:
        # A server's worker process inherits this function, but the next worker needs the folder too.
        if os.getpid() == owner:
            shutil.rmtree(folder, ignore_errors=True)

    atexit.register(remove)
    return Path(folder)


def _failure(config: PluginConfig, what: str) -> NotConfigured:
    return NotConfigured(f"the credential plugin {config.command} {what}")
