"""Every fixture of every hook, whole: the request goes in, and all that follows is compared.

Those of NodePools alone hold the pass table: `make coverage` measures the branches that they reach.
"""

from dataclasses import replace
from typing import Any

import pytest

from tests.support.hook_calls.calls import call
from tests.support.hook_calls.fixtures import FOLDER, HOOKS, NODEPOOL, load, paths, rewrite
from tests.support.hook_calls.plausible import implausible

every_fixture = pytest.mark.parametrize(
    ("hook", "name"),
    [pytest.param(hook, name, id=f"{hook}/{name}") for hook in HOOKS for name in paths(hook)],
)


@every_fixture
def test_a_call(hook: str, name: str, rewrite_fixtures: bool) -> None:
    fixture = load(hook, name)
    found = call(fixture).told
    if rewrite_fixtures:
        rewrite(hook, name, found)
        fixture = load(hook, name)
    assert found == fixture.expected, fixture.why


@pytest.mark.slow_except(one_in=10)
@every_fixture
def test_a_world_that_could_exist(hook: str, name: str) -> None:
    fixture = load(hook, name)
    assert implausible(fixture) == fixture.unusual


@pytest.mark.slow_except(one_in=10)
@every_fixture
def test_the_same_world_gives_the_same_bytes(hook: str, name: str) -> None:
    fixture = load(hook, name)
    first, other = call(fixture), call(replace(fixture, request=_reversed(fixture.request)))
    assert first.body == other.body
    assert first.told["writes"] == other.told["writes"]


def _reversed(value: Any) -> Any:
    """The same with the keys of every object in reverse order."""
    if isinstance(value, dict):
        return {key: _reversed(value[key]) for key in reversed(value)}
    return [_reversed(item) for item in value] if isinstance(value, list) else value


def test_the_example_of_the_readme_is_a_fixture() -> None:
    page = (FOLDER / "README.md").read_text(encoding="utf-8")
    example = paths(NODEPOOL)["cooling-down"].read_text(encoding="utf-8")
    assert f"```json\n{example}```" in page
