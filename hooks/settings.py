"""This module parses the servers' ``NODEROTATION_`` environment variables into one immutable object.

:class:`Settings` defines the name, default and syntax of every variable. The flags of ``noderotation
serve`` and the table in the docs follow that list. All invalid settings are reported together. The
``serve`` command supplies the environment.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields, replace
from datetime import timedelta
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from hooks import names
from hooks import setting_values as values
from hooks.setting_values import LOG_LEVELS, PREFIX, WRITE_DEADLINE_MARGIN


class Only(StrEnum):
    """The allowed values of the flag ``noderotation serve --only``, which selects the server to run.

    Without the flag, the command serves Metacontroller's hooks. ``eviction`` serves the eviction webhook
    instead.
    """

    EVICTION = "eviction"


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


def _option(
    default: str, read: Callable[[str], object], meaning: str, *, is_secret: bool = False
) -> Any:  # noqa: ANN401
    return field(metadata={"option": Option("", default, meaning, read, is_secret)})


@dataclass(frozen=True, slots=True)
class Settings:
    """The configuration of a server process, which serves Metacontroller's hooks or the eviction webhook."""

    token_file: Path | None = _option(
        "",
        values.parse_path,
        "The file with the token that a caller must send: Metacontroller as a bearer token, and the API "
        "server at the end of the eviction webhook's path. The server rereads the file for each request. "
        "It is required, unless the hook server has a local port.",
    )
    local_port: int | None = _option(
        "",
        values.parse_port,
        "A port on 127.0.0.1, at which a Metacontroller in the same Pod calls the hooks without a token.",
    )
    namespace: str = _option(
        names.NAMESPACE,
        values.matching(values.DNS_LABEL, "the name of a namespace"),
        "The namespace for the placeholder Pods, the idle Pods that make Karpenter provision "
        "successors.",
    )
    bind: tuple[str, ...] = _option(
        ":8080",
        values.parse_bind,
        "The address and port to listen on. Without an address, the server listens on all IPv4 and "
        "IPv6 addresses. With --only eviction, give two addresses as "
        "WEBHOOK_ADDRESS,METRICS_ADDRESS. Health checks use the metrics address.",
    )
    threads: int = _option(
        "8", values.count(256), "The number of requests that the server handles at the same time."
    )
    body_limit: int = _option(
        "64Mi",
        values.parse_body_limit,
        "The maximum size of a request body. A larger request is refused with HTTP status 413.",
    )
    log_level: str = _option(
        "info",
        values.parse_log_level,
        f"The least severe level of log messages to print. The levels are {', '.join(LOG_LEVELS)}.",
    )
    placeholder_image: str = _option(
        "registry.k8s.io/pause:3.10",
        values.matching(values.IMAGE, "the name of an image"),
        "The container image of the placeholder Pods, the idle Pods that make Karpenter "
        "provision successors. The container only needs to stay running.",
    )
    placeholder_labels: Mapping[str, str] = _option(
        "",
        values.parse_placeholder_labels,
        "Additional labels for the placeholder Pods, for example those that an admission policy "
        "requires. Write team=platform,tier=system or a JSON object.",
    )
    placeholder_annotations: Mapping[str, str] = _option(
        "",
        values.parse_placeholder_annotations,
        "Additional annotations for the placeholder Pods, in the same form as the labels. Use a JSON "
        "object if a value contains a comma.",
    )
    hook_timeout: timedelta = _option(
        "10s",
        values.duration("2001ms", "1h"),
        "The time that this server has to answer a request from Metacontroller. Use the same value as "
        "the `timeout` fields in noderotation's DecoratorController.",
    )
    suspend: bool = _option(
        "false", values.parse_switch, "If true, no rotation starts in any NodePool."
    )
    prometheus_url: str = _option(
        "",
        values.parse_prometheus_url,
        "The address of the Prometheus that runs the queries of a RotationPolicy's safety.holdWhile.",
        is_secret=True,
    )
    prometheus_credentials_dir: Path | None = _option(
        "",
        values.parse_path,
        "A directory with the credentials for Prometheus, in the optional files token, username, "
        "password, tenant and ca.crt.",
    )
    notify_urls_file: Path | None = _option(
        "",
        values.parse_urls_file,
        "A file with one Apprise URL on each line. If set, the server sends notifications to these URLs.",
        is_secret=True,
    )
    cluster_name: str = _option(
        "",
        values.parse_cluster_name,
        "The name of the cluster in notifications. Notifications require it.",
    )
    history: bool = _option(
        "true",
        values.parse_switch,
        "If true, the server writes a RotationRecord for each rotation attempt and for each node "
        "that is deleted without a rotation.",
    )
    # A lease must outlast the minute between two syncs, and a cron date must be able to begin it.
    budget_lease: timedelta = _option(
        "7d",
        values.duration("3m", "90d"),
        "Under spec.manageBudgets, how long Karpenter's drift stays blocked after the hook server has "
        "stopped. The hook server renews the block after a seventh of this time.",
    )
    history_max_age: timedelta = _option(
        "400d", values.duration("1h", "3650d"), "The age at which a RotationRecord is deleted."
    )
    history_max_records: int = _option(
        "5000",
        values.count(50_000),
        "The number of RotationRecords above which the oldest are deleted.",
    )
    rollout_timeout: timedelta = _option(
        "10m",
        values.duration("1ms", "24h"),
        "The longest time for which the graceful drain delays the eviction of a Deployment's "
        "only Pod while the "
        "replacement Pod starts.",
    )
    enabled_annotation: str = _option(
        "",
        values.matching(values.OPTIONAL_KEY, "the key of an annotation"),
        "An annotation key. If set, the graceful drain protects only the Deployments that opt "
        "in with this annotation. By default, Deployments do not need to opt in.",
    )
    protect_last_replica: bool = _option(
        "false",
        values.parse_switch,
        "If true, the graceful drain also keeps one Pod of a Deployment with several replicas "
        "until another Pod is available on a node that is not draining.",
    )
    tls_cert_file: Path | None = _option(
        "",
        values.parse_path,
        "The file with the eviction webhook's certificate chain. The server reloads the file when "
        "it changes.",
    )
    tls_key_file: Path | None = _option(
        "",
        values.parse_path,
        "The file with the private key of the eviction webhook's certificate. The key must not "
        "be encrypted.",
    )
    client_ca_file: Path | None = _option(
        "",
        values.parse_path,
        "A file with CA certificates. If set, the eviction webhook accepts only clients with a "
        "certificate from one of these CAs. By default, the webhook asks for no client certificate.",
    )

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


OPTIONS: Final[Mapping[str, Option]] = {
    each.name: replace(each.metadata["option"], field=each.name) for each in fields(Settings)
}
"""The definition of each setting, with the hook server's defaults and parsers."""
_OF_EVICTION: Final = (
    replace(OPTIONS["token_file"], default=None),
    replace(OPTIONS["bind"], default=":8443,:8080", read=values.parse_eviction_bind),
    # Admission requests are small, and any client may send one. 3Mi is the API server's own limit.
    replace(OPTIONS["body_limit"], default="3Mi"),
    replace(OPTIONS["tls_cert_file"], default=None),
    replace(OPTIONS["tls_key_file"], default=None),
)


def options_of(only: Only | None) -> Mapping[str, Option]:
    """Return :data:`OPTIONS`, with the eviction server's defaults and parsers if ``only`` names that."""
    return OPTIONS if only is None else {**OPTIONS, **{each.field: each for each in _OF_EVICTION}}


def read_settings(environ: Mapping[str, str], only: Only | None = None) -> Settings:
    """Parse the environment variables in ``environ``, and return a server's settings.

    ``only`` is ``Only.EVICTION`` for the eviction webhook, or None for the server of Metacontroller's hooks.

    An empty environment variable counts as unset. Raise SettingsError with every missing or invalid
    setting, not only the first.
    """
    found: dict[str, object] = {}
    problems = []
    for option in options_of(only).values():
        text = environ.get(option.variable) or option.default
        if text is None:
            problems.append(f"{option.variable} is required but not set. {option.meaning}")
            continue
        try:
            found[option.field] = option.read(text)
        except ValueError as error:
            shown = " (the value is not shown)" if option.is_secret else f", not {text[:80]!r}"
            problems.append(f"{option.variable} {error}{shown}")
    if only is None and found["token_file"] is None and not environ.get(f"{PREFIX}LOCAL_PORT"):
        problems.insert(
            0,
            f"{PREFIX}TOKEN_FILE is required but not set. Name the file with Metacontroller's bearer"
            f" token, or set {PREFIX}LOCAL_PORT if Metacontroller runs in the same Pod.",
        )
    if found.get("notify_urls_file") and found.get("cluster_name") == "":
        problems.append(
            f"{PREFIX}CLUSTER_NAME is required for notifications but not set. Write a name that tells"
            " your team which cluster a message is about, like prod-eu"
        )
    if problems:
        raise SettingsError(tuple(problems))
    build: Callable[..., Settings] = Settings
    return build(**found)
