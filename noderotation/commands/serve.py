"""``noderotation serve`` starts the server for Metacontroller's hooks or the server for the eviction webhook.

The command reads the settings and checks the cluster before it starts serving. The hook server also removes
stale Pods, annotations and labels that earlier rotations left behind. The eviction server skips that cleanup
and requires no CRDs. It only needs an API server that responds.
"""

import atexit
import os
import threading
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

import click

from hooks.app.checks import HookToken
from hooks.app.routes import WsgiApp
from hooks.cluster.connection import connect
from hooks.cluster.credentials import find_access
from hooks.cluster.errors import ClusterError
from hooks.cluster.preflight import connection_error_of
from hooks.server.certificates import CertificateError, Certificates, certificate_files
from hooks.server.listening import ListenError
from hooks.server.process import run
from hooks.settings import OPTIONS, Only, Option, Settings, SettingsError, options_of, read_settings
from hooks.telemetry.log import configure
from hooks.wiring import build_eviction_app, build_hook_app, prepare_cluster, resume_rotations
from noderotation.console import InputError


def setting_flags[Command: Callable[..., Any]](command: Command) -> Command:
    """Add a flag for each server setting to a click command. A flag overrides its environment variable."""
    for option in reversed(list(OPTIONS.values())):
        eviction = options_of(Only.EVICTION)[option.field]
        variable = f"You can also use the environment variable {option.variable}."
        sentences = (option.meaning, _describe_defaults(option, eviction), variable)
        command = click.option(
            option.flag,
            option.field,
            metavar="VALUE",
            help=" ".join(filter(None, sentences)),
        )(command)
    return command


def _describe_defaults(hook: Option, eviction: Option) -> str:
    """Return sentences about a setting's default in both servers, or "" if the setting is just optional."""
    if eviction.default is None:
        return "This setting is required if you pass --only eviction."
    if hook.default != eviction.default:
        return f'The default is "{hook.default}". With --only eviction, it is "{eviction.default}".'
    return f'The default is "{hook.default}".' if hook.default else ""


@click.command(name="serve")
@click.option(
    "--only",
    type=click.Choice([only.value for only in Only]),
    help="Pass --only eviction to run the eviction webhook instead of the controller. "
    "For a Deployment with one replica, the webhook delays the Pod's eviction "
    "until a replacement Pod is Ready.",
)
@setting_flags
def command(only: str | None, **flag_values: str | None) -> None:
    """Run noderotation's controller, an HTTP server that Metacontroller calls to rotate nodes.

    The server connects to the cluster with your kubeconfig, or with its Pod's service account. At
    startup, the server checks that the required CRDs and permissions exist, and removes the
    annotations and cordons that interrupted rotations left behind.
    """
    server = None if only is None else Only(only)
    settings = _load_settings(flag_values, server)
    configure(settings.log_level)
    try:
        certificates = _check_files(settings)
    except (CertificateError, OSError, ValueError) as error:
        raise InputError(str(error)) from error
    try:
        _check_cluster(settings, server)
    except (ClusterError, OSError, ValueError) as error:
        raise click.ClickException(str(error)) from error

    def load() -> WsgiApp:
        connection = connect(find_access())
        if server is None or certificates is None:
            threading.Thread(target=resume_rotations, args=[connection], daemon=True).start()
            return build_hook_app(settings, connection, at_exit=atexit.register)
        return build_eviction_app(settings, connection, not_after=certificates.not_after)

    try:
        run(settings, load, certificates)
    except ListenError as error:
        raise click.ClickException(str(error)) from error


def _load_settings(flag_values: dict[str, str | None], only: Only | None) -> Settings:
    """Return the settings from the flags and the environment, or raise UsageError if any are invalid."""
    flags = {option.variable: flag_values[option.field] for option in OPTIONS.values()}
    try:
        return read_settings(
            os.environ | {name: text for name, text in flags.items() if text}, only
        )
    except SettingsError as error:
        raise click.UsageError("\n".join(error.problems)) from error


def _check_files(settings: Settings) -> Certificates | None:
    """Verify the token file and the TLS files of the settings, and return the certificates, if any."""
    if settings.token_file is not None:
        try:
            HookToken(settings.token_file).read()
        except OSError as error:
            raise InputError(f"Cannot open the token file: {error}") from error
    files = certificate_files(settings)
    return None if files is None else Certificates(files)


def _check_cluster(settings: Settings, only: Only | None) -> None:
    """Prepare the cluster for the server's start, or raise ClickException if the server cannot work there.

    For the eviction webhook, check only that the API server responds. For the server that Metacontroller
    calls (``only`` is None), check the CRDs and permissions, then remove the stale Pods, annotations and
    labels of earlier node rotations.
    """
    connection = connect(find_access())
    problem = (
        prepare_cluster(settings, connection, datetime.now(UTC))
        if only is None
        else connection_error_of(connection)
    )
    if problem is not None:
        raise click.ClickException(problem)
    connection.close()
