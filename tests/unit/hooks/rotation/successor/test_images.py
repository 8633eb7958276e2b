"""Tests which image references count as valid."""

import pytest

from hooks.rotation.successor.images import is_valid_reference

DIGEST = "sha256:" + "0a" * 32


@pytest.mark.parametrize(
    "text",
    [
        "nginx",
        "library/nginx:1.27-Alpine_3",
        "localhost:5000/team/a__b--c.d:v1",
        "Registry.Example.com/app",
        "[fd00::1]:5000/app",
        f"app@{DIGEST}",
        f"123.dkr.ecr.eu-west-1.amazonaws.com/app:1@{DIGEST}",
    ],
)
def test_a_valid_reference_is_accepted(text: str) -> None:
    assert is_valid_reference(text)


@pytest.mark.parametrize(
    "text",
    [
        *(
            "",
            " app",
            "app\n",
            "App",
            "app:",
            "app:-1",
            "a//b",
            "https://example.com/app",
            "${IMAGE}",
        ),
        *("app@sha256:abc", "0a" * 32, "a" * 256, "app:" + "1" * 129, "a-" * 250, "a" * 100_000),
    ],
    ids=lambda text: text[:20],
)
def test_an_invalid_reference_is_refused(text: str) -> None:
    assert not is_valid_reference(text)
