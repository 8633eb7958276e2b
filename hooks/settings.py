"""This module parses the servers' ``NODEROTATION_`` environment variables into one immutable object.

:data:`OPTIONS` defines the name, default and syntax of every variable. The flags of ``noderotation
serve`` and the table in the docs follow that list. All invalid settings are reported together. The
``serve`` command supplies the environment.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from datetime import timedelta
from enum import StrEnum
from pathlib import Path
from types import MappingProxyType
from typing import Final

from hooks import names, setting_values
from hooks.setting_values import LOG_LEVELS, PREFIX, WRITE_DEADLINE_MARGIN


class Only(StrEnum):
    """The allowed values of the flag ``noderotation serve --only``, which selects the server to run.

    Without the flag, the command serves Metacontroller's hooks. ``eviction`` serves the eviction webhook
    instead.
    """

    EVICTION = "eviction"


@dataclass(frozen=True, slots=True)
class Settings:
    """The configuration of a server process, which serves Metacontroller's hooks or the eviction webhook.

    :func:`read_settings` creates an instance. The defaults are in :data:`OPTIONS`.
    """

    token_file: Path | None
    """The file with the token of Metacontroller or of the API server. If None, no token is accepted."""
    local_port: int | None
    namespace: str
    bind: tuple[str, ...]
    """The addresses to listen on.

    The hook server has one address. The eviction server has two: first the TLS address of the webhook,
    then the plain HTTP address for metrics and health.
    """
    threads: int
    body_limit: int
    """The maximum size of a request body, in bytes."""
    log_level: str
    placeholder_image: str
    placeholder_labels: Mapping[str, str]
    placeholder_annotations: Mapping[str, str]
    hook_timeout: timedelta
    suspend: bool
    budget_lease: timedelta
    """How long a timed disruption budget lasts if the hook server does not renew it."""
    prometheus_url: str
    """The address for the queries of ``safety.holdWhile``, without a trailing slash. It can be empty."""
    prometheus_credentials_dir: Path | None
    notify_urls_file: Path | None
    """The file with the Apprise URLs. If None, the hook server sends no notifications."""
    cluster_name: str
    history: bool
    """Whether the hook server writes RotationRecords and NodeInventories."""
    history_max_age: timedelta
    history_max_records: int
    rollout_timeout: timedelta
    """How long an eviction may be delayed while a new Pod starts. A Deployment can override this."""
    enabled_annotation: str
    """The key of the annotation that opts a Deployment in to the graceful drain.

    If the key is empty, Deployments do not have to opt in.
    """
    protect_last_replica: bool
    tls_cert_file: Path | None
    tls_key_file: Path | None
    client_ca_file: Path | None
    """The file with the CAs for client certificates. If None, the webhook requests no client certificate."""

    @property
    def local_address(self) -> tuple[str, int] | None:
        """The host and port at which the hooks need no token, or None if they need it everywhere."""
        return None if self.local_port is None else ("127.0.0.1", self.local_port)

    @property
    def write_time(self) -> timedelta:
        """How long a sync hook may keep writing to the API server after Metacontroller's request arrives.

        The value is Metacontroller's timeout for the hook, minus a safety margin.
        """
        return self.hook_timeout - WRITE_DEADLINE_MARGIN


class SettingsError(Exception):
    """One or more settings are missing or invalid. ``problems`` has one message for each such setting."""

    problems: tuple[str, ...]

    def __init__(self, problems: tuple[str, ...]) -> None:
        """Store the messages in ``problems``, and join all of them to form the exception's text."""
        super().__init__("; ".join(problems))
        self.problems = problems


@dataclass(frozen=True, slots=True)
class Option:
    """The definition of one server setting, which is available as an environment variable and a flag.

    ``field`` is the name of the attribute in :class:`Settings`. ``default`` is the default value as
    text, or None if the setting is required. ``meaning`` is the help text. ``read`` parses the text
    into a value. For invalid text, ``read`` raises ValueError with a message that is printed after the
    variable's name.
    """

    field: str
    default: str | None
    meaning: str
    read: Callable[[str], object]
    is_secret: bool = False
    """Whether an error must not quote the value, because a wrong value can contain credentials."""

    @property
    def variable(self) -> str:
        """The name of the setting's environment variable, such as ``NODEROTATION_LOG_LEVEL``."""
        return PREFIX + self.field.upper()

    @property
    def flag(self) -> str:
        """The name of the setting's flag for ``noderotation serve``, such as ``--log-level``."""
        return "--" + self.field.replace("_", "-")


OPTIONS: Final = (
    Option(
        "token_file",
        "",
        "The file with the token that a caller must send: Metacontroller as a bearer token, and the API "
        "server at the end of the eviction webhook's path. The server rereads the file for each request. "
        "It is required, unless the hook server has a local port.",
        setting_values.parse_path,
    ),
    Option(
        "local_port",
        "",
        "A port on 127.0.0.1, at which a Metacontroller in the same Pod calls the hooks without a token.",
        setting_values.parse_port,
    ),
    Option(
        "namespace",
        names.NAMESPACE,
        "The namespace for the placeholder Pods, the idle Pods that make Karpenter provision "
        "successors.",
        setting_values.parse_namespace,
    ),
    Option(
        "bind",
        ":8080",
        "The address and port to listen on. Without an address, the server listens on all IPv4 and "
        "IPv6 addresses. With --only eviction, give two addresses as "
        "WEBHOOK_ADDRESS,METRICS_ADDRESS. Health checks use the metrics address.",
        setting_values.parse_bind,
    ),
    Option(
        "threads",
        "8",
        "The number of requests that the server handles at the same time.",
        setting_values.parse_threads,
    ),
    Option(
        "body_limit",
        "64Mi",
        "The maximum size of a request body. A larger request is refused with HTTP status 413.",
        setting_values.parse_body_limit,
    ),
    Option(
        "log_level",
        "info",
        f"The least severe level of log messages to print. The levels are {', '.join(LOG_LEVELS)}.",
        setting_values.parse_log_level,
    ),
    Option(
        "placeholder_image",
        "registry.k8s.io/pause:3.10",
        "The container image of the placeholder Pods, the idle Pods that make Karpenter "
        "provision successors. The container only needs to stay running.",
        setting_values.parse_image,
    ),
    Option(
        "placeholder_labels",
        "",
        "Additional labels for the placeholder Pods, for example those that an admission policy "
        "requires. Write team=platform,tier=system or a JSON object.",
        setting_values.parse_placeholder_labels,
    ),
    Option(
        "placeholder_annotations",
        "",
        "Additional annotations for the placeholder Pods, in the same form as the labels. Use a JSON "
        "object if a value contains a comma.",
        setting_values.parse_placeholder_annotations,
    ),
    Option(
        "hook_timeout",
        "10s",
        "The time that this server has to answer a request from Metacontroller. Use the same value as "
        "the `timeout` fields in noderotation's DecoratorController.",
        setting_values.parse_hook_timeout,
    ),
    Option(
        "suspend",
        "false",
        "If true, no rotation starts in any NodePool.",
        setting_values.parse_switch,
    ),
    Option(
        "prometheus_url",
        "",
        "The address of the Prometheus that runs the queries of a RotationPolicy's safety.holdWhile.",
        setting_values.parse_prometheus_url,
        is_secret=True,
    ),
    Option(
        "prometheus_credentials_dir",
        "",
        "A directory with the credentials for Prometheus, in the optional files token, username, "
        "password, tenant and ca.crt.",
        setting_values.parse_path,
    ),
    Option(
        "notify_urls_file",
        "",
        "A file with one Apprise URL on each line. If set, the server sends notifications to these URLs.",
        setting_values.parse_urls_file,
        is_secret=True,
    ),
    Option(
        "cluster_name",
        "",
        "The name of the cluster in notifications. Notifications require it.",
        setting_values.parse_cluster_name,
    ),
    Option(
        "history",
        "true",
        "If true, the server writes a RotationRecord for each rotation attempt and for each node "
        "that is deleted without a rotation.",
        setting_values.parse_switch,
    ),
    Option(
        "budget_lease",
        "7d",
        "Under spec.manageBudgets, how long Karpenter's drift stays blocked after the hook server has "
        "stopped. The hook server renews the block after a seventh of this time.",
        setting_values.parse_budget_lease,
    ),
    Option(
        "history_max_age",
        "400d",
        "The age at which a RotationRecord is deleted.",
        setting_values.parse_history_max_age,
    ),
    Option(
        "history_max_records",
        "5000",
        "The number of RotationRecords above which the oldest are deleted.",
        setting_values.parse_history_max_records,
    ),
    Option(
        "rollout_timeout",
        "10m",
        "The longest time for which the graceful drain delays the eviction of a Deployment's "
        "only Pod while the "
        "replacement Pod starts.",
        setting_values.parse_rollout_timeout,
    ),
    Option(
        "enabled_annotation",
        "",
        "An annotation key. If set, the graceful drain protects only the Deployments that opt "
        "in with this annotation. By default, Deployments do not need to opt in.",
        setting_values.parse_enabled_annotation,
    ),
    Option(
        "protect_last_replica",
        "false",
        "If true, the graceful drain also keeps one Pod of a Deployment with several replicas "
        "until another Pod is available on a node that is not draining.",
        setting_values.parse_switch,
    ),
    Option(
        "tls_cert_file",
        "",
        "The file with the eviction webhook's certificate chain. The server reloads the file when "
        "it changes.",
        setting_values.parse_path,
    ),
    Option(
        "tls_key_file",
        "",
        "The file with the private key of the eviction webhook's certificate. The key must not "
        "be encrypted.",
        setting_values.parse_path,
    ),
    Option(
        "client_ca_file",
        "",
        "A file with CA certificates. If set, the eviction webhook accepts only clients with a "
        "certificate from one of these CAs. By default, the webhook asks for no client certificate.",
        setting_values.parse_path,
    ),
)
"""The definitions of all settings, with the hook server's defaults and parsers."""
_EVICTION_OVERRIDES: Final[Mapping[str, tuple[str | None, Callable[[str], object]]]] = (
    MappingProxyType(
        {
            "token_file": (None, setting_values.parse_path),
            "bind": (":8443,:8080", setting_values.parse_eviction_bind),
            # Admission requests are small, and any client may send one. 3Mi is the API server's own limit
            # for a request body.
            "body_limit": ("3Mi", setting_values.parse_body_limit),
            "tls_cert_file": (None, setting_values.parse_path),
            "tls_key_file": (None, setting_values.parse_path),
        }
    )
)
"""The eviction server's default and parser for each setting where it differs from the hook server."""


def options_of(only: Only | None) -> tuple[Option, ...]:
    """Return the definition of every setting (name, default and parser) for the server that is to run.

    Pass ``Only.EVICTION`` for the eviction webhook, or None for the server that Metacontroller calls.
    """
    if only is None:
        return OPTIONS
    return tuple(
        replace(option, default=default, read=read)
        for option in OPTIONS
        for default, read in [_EVICTION_OVERRIDES.get(option.field, (option.default, option.read))]
    )


def read_settings(environ: Mapping[str, str], only: Only | None = None) -> Settings:
    """Parse the environment variables in ``environ``, and return a server's settings.

    ``only`` is ``Only.EVICTION`` for the eviction webhook, or None for the server of Metacontroller's hooks.

    An empty environment variable counts as unset. Raise SettingsError with every missing or invalid
    setting, not only the first.
    """
    values: dict[str, object] = {}
    problems = []
    for option in options_of(only):
        text = environ.get(option.variable) or option.default
        if text is None:
            problems.append(f"{option.variable} is required but not set. {option.meaning}")
            continue
        try:
            values[option.field] = option.read(text)
        except ValueError as error:
            found = " (the value is not shown)" if option.is_secret else f", not {text[:80]!r}"
            problems.append(f"{option.variable} {error}{found}")
    if only is None and values["token_file"] is None and not environ.get(f"{PREFIX}LOCAL_PORT"):
        problems.insert(
            0,
            f"{PREFIX}TOKEN_FILE is required but not set. Name the file with Metacontroller's bearer"
            f" token, or set {PREFIX}LOCAL_PORT if Metacontroller runs in the same Pod.",
        )
    if values.get("notify_urls_file") and values.get("cluster_name") == "":
        problems.append(
            f"{PREFIX}CLUSTER_NAME is required for notifications but not set. Write a name that tells"
            " your team which cluster a message is about, like prod-eu"
        )
    if problems:
        raise SettingsError(tuple(problems))
    build: Callable[..., Settings] = Settings
    return build(**values)
