"""The settings: their defaults and their grammar."""

from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from hooks.settings import (
    OPTIONS,
    Only,
    Settings,
    SettingsError,
    read_settings,
)

TOKEN = {"NODEROTATION_TOKEN_FILE": "/run/token"}
DEFAULTS = Settings(
    token_file=Path("/run/token"),
    local_port=None,
    namespace="node-rotation-system",
    bind=(":8080",),
    threads=8,
    body_limit=64 * 1024 * 1024,
    log_level="info",
    placeholder_image="registry.k8s.io/pause:3.10",
    placeholder_labels={},
    placeholder_annotations={},
    hook_timeout=timedelta(seconds=10),
    suspend=False,
    budget_lease=timedelta(days=7),
    prometheus_url="",
    prometheus_credentials_dir=None,
    notify_urls_file=None,
    cluster_name="",
    history=True,
    history_max_age=timedelta(days=400),
    history_max_records=5000,
    rollout_timeout=timedelta(minutes=10),
    enabled_annotation="",
    protect_last_replica=False,
    tls_cert_file=None,
    tls_key_file=None,
    client_ca_file=None,
)
TLS = {"NODEROTATION_TLS_CERT_FILE": "/tls/tls.crt", "NODEROTATION_TLS_KEY_FILE": "/tls/tls.key"}
EVICTION = replace(
    DEFAULTS,
    bind=(":8443", ":8080"),
    body_limit=3 * 1024 * 1024,
    tls_cert_file=Path("/tls/tls.crt"),
    tls_key_file=Path("/tls/tls.key"),
)


def problems(**variables: str) -> tuple[str, ...]:
    with pytest.raises(SettingsError) as caught:
        read_settings(TOKEN | {f"NODEROTATION_{name}": text for name, text in variables.items()})
    return caught.value.problems


def test_only_the_token_file_has_no_default() -> None:
    assert read_settings(TOKEN) == DEFAULTS


def test_an_empty_variable_counts_as_none() -> None:
    assert read_settings(TOKEN | {"NODEROTATION_THREADS": ""}) == DEFAULTS


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("TOKEN_FILE", "token", replace(DEFAULTS, token_file=Path("token"))),
        ("NAMESPACE", "controllers-2", replace(DEFAULTS, namespace="controllers-2")),
        ("NAMESPACE", "n" * 63, replace(DEFAULTS, namespace="n" * 63)),
        ("BIND", "0.0.0.0:8080", replace(DEFAULTS, bind=("0.0.0.0:8080",))),
        ("BIND", "[::]:1", replace(DEFAULTS, bind=("[::]:1",))),
        ("BIND", "localhost:65535", replace(DEFAULTS, bind=("localhost:65535",))),
        ("THREADS", "1", replace(DEFAULTS, threads=1)),
        ("THREADS", "256", replace(DEFAULTS, threads=256)),
        ("BODY_LIMIT", "1", replace(DEFAULTS, body_limit=1)),
        ("BODY_LIMIT", "1.5Ki", replace(DEFAULTS, body_limit=1536)),
        ("BODY_LIMIT", "10M", replace(DEFAULTS, body_limit=10_000_000)),
        ("LOG_LEVEL", "DEBUG", replace(DEFAULTS, log_level="debug")),
        (
            "PLACEHOLDER_IMAGE",
            "registry.example.com:5000/mirror/pause@sha256:0123456789abcdef",
            replace(
                DEFAULTS,
                placeholder_image="registry.example.com:5000/mirror/pause@sha256:0123456789abcdef",
            ),
        ),
        ("HOOK_TIMEOUT", "2001ms", replace(DEFAULTS, hook_timeout=timedelta(milliseconds=2001))),
        ("HOOK_TIMEOUT", "1m30s", replace(DEFAULTS, hook_timeout=timedelta(seconds=90))),
        ("SUSPEND", "true", replace(DEFAULTS, suspend=True)),
        ("PROTECT_LAST_REPLICA", "true", replace(DEFAULTS, protect_last_replica=True)),
        ("HISTORY", "false", replace(DEFAULTS, history=False)),
        ("HISTORY_MAX_AGE", "1h", replace(DEFAULTS, history_max_age=timedelta(hours=1))),
        ("HISTORY_MAX_RECORDS", "50000", replace(DEFAULTS, history_max_records=50_000)),
        ("ROLLOUT_TIMEOUT", "24h", replace(DEFAULTS, rollout_timeout=timedelta(days=1))),
        ("ROLLOUT_TIMEOUT", "1d", replace(DEFAULTS, rollout_timeout=timedelta(days=1))),
        ("ENABLED_ANNOTATION", "drain", replace(DEFAULTS, enabled_annotation="drain")),
        (
            "ENABLED_ANNOTATION",
            "a-b.example.com/Drain_me.1",
            replace(DEFAULTS, enabled_annotation="a-b.example.com/Drain_me.1"),
        ),
    ],
)
def test_a_setting_is_read(name: str, text: str, expected: Settings) -> None:
    assert read_settings(TOKEN | {f"NODEROTATION_{name}": text}) == expected


@pytest.mark.parametrize(
    ("name", "texts", "wanted"),
    [
        ("NAMESPACE", ["Kube", "a.b", "-a", "n" * 64, "a\n"], "must be the name of a namespace"),
        (
            "BIND",
            ["8080", ":0", ":65536", "a b:1", ":\u0661", "unix:/run/socket", ":1\n", ":1,:2"],
            'must be an address and a port, like ":8080" or "[::]:8080"',
        ),
        (
            "THREADS",
            ["0", "257", "-1", "two", "1.5", "\u0663"],
            "must be a whole number from 1 to 256",
        ),
        ("BODY_LIMIT", ["64MB", "much", "64 Mi"], "must be a size, like 64Mi"),
        (
            "BODY_LIMIT",
            ["0", "-1", "0.5", "4Gi"],
            "must be a whole number of bytes from 1 to 2147483647",
        ),
        ("LOG_LEVEL", ["loud", "critical"], "must be one of debug, info, warning, error"),
        ("PLACEHOLDER_IMAGE", ["two words", "/pause"], "must be the name of an image"),
        ("HOOK_TIMEOUT", ["10", "ten", "10 s"], "must be a duration from 2001ms to 1h"),
        (
            "HOOK_TIMEOUT",
            ["2s", "0s", "-10s", "61m"],
            "must be a duration from 2001ms to 1h",
        ),
        ("PROTECT_LAST_REPLICA", ["yes", "True"], "must be true or false"),
        ("SUSPEND", ["yes", "True", "1"], "must be true or false"),
        ("ROLLOUT_TIMEOUT", ["10", "soon"], "must be a duration from 1ms to 24h"),
        ("ROLLOUT_TIMEOUT", ["0s", "-1m", "25h"], "must be a duration from 1ms to 24h"),
        (
            "ENABLED_ANNOTATION",
            ["a b", "/a", "a/", "a/b/c", "A.example.com/a", "-a", "a" * 64],
            "must be the key of an annotation",
        ),
    ],
)
def test_a_setting_that_cannot_be_used_is_named(name: str, texts: list[str], wanted: str) -> None:
    variable = f"NODEROTATION_{name}"
    expected = [(f"{variable} {wanted}, not {text!r}",) for text in texts]
    assert [problems(**{name: text}) for text in texts] == expected


def test_all_problems_are_reported_at_once() -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings({"NODEROTATION_THREADS": "none", "NODEROTATION_SUSPEND": "maybe"})
    assert caught.value.problems == (
        (
            "NODEROTATION_TOKEN_FILE is required but not set. Name the file with Metacontroller's bearer"
            " token, or set NODEROTATION_LOCAL_PORT if Metacontroller runs in the same Pod."
        ),
        "NODEROTATION_THREADS must be a whole number from 1 to 256, not 'none'",
        "NODEROTATION_SUSPEND must be true or false, not 'maybe'",
    )
    assert str(caught.value) == "; ".join(caught.value.problems)


def test_the_eviction_server_needs_a_certificate_and_a_token() -> None:
    assert read_settings(TOKEN | TLS, Only.EVICTION) == EVICTION
    with pytest.raises(SettingsError) as caught:
        read_settings(TOKEN, Only.EVICTION)
    meanings = {option.variable: option.meaning for option in OPTIONS.values()}
    assert caught.value.problems == tuple(
        f"{name} is required but not set. {meanings[name]}" for name in TLS
    )
    with pytest.raises(SettingsError, match="NODEROTATION_TOKEN_FILE is required"):
        read_settings(TLS | {"NODEROTATION_LOCAL_PORT": "8090"}, Only.EVICTION)


def test_a_local_port_replaces_the_hook_token() -> None:
    settings = read_settings({"NODEROTATION_LOCAL_PORT": "8090"})
    assert (settings.token_file, settings.local_address) == (None, ("127.0.0.1", 8090))
    assert problems(LOCAL_PORT=":8090") == (
        "NODEROTATION_LOCAL_PORT must be a whole number from 1 to 65535, not ':8090'",
    )


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("CLIENT_CA_FILE", "/ca.crt", replace(EVICTION, client_ca_file=Path("/ca.crt"))),
        ("TOKEN_FILE", "token", replace(EVICTION, token_file=Path("token"))),
        ("BIND", ":9443", replace(EVICTION, bind=(":9443", ":8080"))),
        ("BIND", "[::]:9443", replace(EVICTION, bind=("[::]:9443", "[::]:8080"))),
        ("BIND", "10.0.0.1:1,:2", replace(EVICTION, bind=("10.0.0.1:1", ":2"))),
    ],
)
def test_a_setting_of_the_eviction_server_is_read(name: str, text: str, expected: Settings) -> None:
    assert read_settings(TOKEN | TLS | {f"NODEROTATION_{name}": text}, Only.EVICTION) == expected


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        (":8443,8080", 'must be an address and a port, like ":8080" or "[::]:8080"'),
        ("8443,:8080", 'must be an address and a port, like ":8080" or "[::]:8080"'),
        (":1,:2,:3", 'must be an address and a port, like ":8080" or "[::]:8080"'),
        (
            ":8080",
            "must give the webhook a different port from the metrics and health address (:8080)",
        ),
        (
            "a:1,b:01",
            "must give the webhook a different port from the metrics and health address (b:01)",
        ),
    ],
)
def test_the_eviction_server_listens_on_two_ports(text: str, wanted: str) -> None:
    with pytest.raises(SettingsError) as caught:
        read_settings(TOKEN | TLS | {"NODEROTATION_BIND": text}, Only.EVICTION)
    assert caught.value.problems == (f"NODEROTATION_BIND {wanted}, not {text!r}",)


def test_two_seconds_of_the_hook_timeout_are_left_for_the_answer() -> None:
    assert DEFAULTS.write_time == timedelta(seconds=8)


@pytest.mark.parametrize(
    "text", ["team=platform, example.com/tier=", '{"team": "platform", "example.com/tier": ""}']
)
def test_placeholder_labels_and_annotations_are_pairs_or_json(text: str) -> None:
    given = {"NODEROTATION_PLACEHOLDER_LABELS": text, "NODEROTATION_PLACEHOLDER_ANNOTATIONS": text}
    settings = read_settings(TOKEN | given)
    expected = {"team": "platform", "example.com/tier": ""}
    assert settings.placeholder_labels == settings.placeholder_annotations == expected


@pytest.mark.parametrize(
    ("variable", "text", "problem"),
    [
        ("LABELS", "team", "must be pairs like team=platform"),
        ("LABELS", "{team: platform}", "must be pairs like team=platform"),
        ("LABELS", "my team=a", "in place of 'my team'"),
        ("LABELS", "a..b/team=a", "in place of 'a..b/team'"),
        ("LABELS", "team=a b", "must give the label 'team' a value of at most 63"),
        ("LABELS", "team=a,team=b", "must have the key 'team' only once"),
        ("LABELS", '{"team": 1}', "a string in double quotes as the value of 'team'"),
        ("LABELS", "app.kubernetes.io/name=noderotation", "which noderotation sets itself"),
        ("LABELS", "noderotation.io/surge-for=a", "noderotation.io/ is reserved"),
        ("ANNOTATIONS", "karpenter.sh/do-not-disrupt=false", "karpenter.sh/ is reserved"),
        ("ANNOTATIONS", "a.metacontroller.k8s.io/b=c", "a.metacontroller.k8s.io/ is reserved"),
        pytest.param("ANNOTATIONS", "a=" + "b" * 70_000, "at most 65536 bytes", id="too long"),
    ],
)
def test_invalid_placeholder_metadata_is_refused(variable: str, text: str, problem: str) -> None:
    with pytest.raises(SettingsError, match=problem):
        read_settings(TOKEN | {f"NODEROTATION_PLACEHOLDER_{variable}": text})


@pytest.mark.parametrize(
    ("variable", "text", "problem"),
    [
        ("PROMETHEUS_URL", "https://me:s3cret@example.com", "must not contain credentials"),
        ("PROMETHEUS_URL", "https://example.com?token=s3cret", "without parameters"),
        ("PROMETHEUS_URL", "s3cret.example.com:9090", "like http://prometheus"),
        ("NOTIFY_URLS_FILE", "slack://s3cret", "must be the path of a file"),
        ("NOTIFY_URLS_FILE", "/run/urls", "NODEROTATION_CLUSTER_NAME is required"),
        ("CLUSTER_NAME", "two\nlines", "must be one line"),
    ],
)
def test_an_invalid_address_is_refused_and_not_shown(
    variable: str, text: str, problem: str
) -> None:
    with pytest.raises(SettingsError, match=problem) as refusal:
        read_settings(TOKEN | {f"NODEROTATION_{variable}": text})
    assert "s3cret" not in str(refusal.value)
