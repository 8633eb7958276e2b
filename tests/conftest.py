"""Lets tests share code as ``tests.…`` without putting the checkout before the installed wheel.

The checkout comes last on the path: ``hooks`` is the wheel wherever one is installed, which
test_layers.py insists on.
"""

import gc
import os
import socket
import sys
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import settings

# Helpers assert too, and a failure there must show its values.
pytest.register_assert_rewrite("tests.support")
sys.path.append(str(Path(__file__).parents[1]))

from tests.support.sizes import IS_SOAK, sized  # noqa: E402 - needs the checkout on the path

# Tests hold many objects that are no garbage, and by default much time goes into finding that out.
gc.set_threshold(50_000, 20, 100)

# What an example takes is the machine's affair, and says nothing of what is tested.
# Only `make soak` draws new examples, so that no other run fails by chance.
settings.register_profile(
    "any machine", deadline=None, max_examples=sized(25, soak=100), derandomize=not IS_SOAK
)
settings.load_profile("any machine")


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the flag that makes expectations of what the code does."""
    parser.addoption(
        "--rewrite-fixtures",
        action="store_true",
        help="run the fixtures alone, and write what they expect anew from the code, for review",
    )


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup() -> None:
    """Give the commands a wide terminal, so that tests find whole sentences and table rows."""
    os.environ["COLUMNS"] = "1000"


@pytest.hookimpl(trylast=True)
def pytest_runtest_teardown() -> None:
    """Keep pytest's own report from becoming that wide."""
    os.environ.pop("COLUMNS", None)


def _is_in_sample(case: str, *ids: str, one_in: int = 0) -> bool:
    """Return whether CI runs this case of a test that is marked ``slow_except``."""
    # A hash of the name keeps the sample the same when other cases are added.
    return case in ids or (one_in > 0 and zlib.crc32(case.encode()) % one_in == 0)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Mark the slow cases before ``-m`` selects tests, and apply ``--rewrite-fixtures``."""
    for item in items:
        if sample := item.get_closest_marker("slow_except"):
            case = item.name.partition("[")[2].removesuffix("]")
            if not _is_in_sample(case, *sample.args, **sample.kwargs):
                item.add_marker(pytest.mark.slow)
    # Leave only the tests that write, because other tests read the same files.
    if config.getoption("--rewrite-fixtures"):
        items[:] = [
            item for item in items if "rewrite_fixtures" in getattr(item, "fixturenames", ())
        ]


def pytest_collection_finish() -> None:
    """Keep the garbage collector from examining the modules and the tests again and again."""
    gc.freeze()


@pytest.fixture
def rewrite_fixtures(request: pytest.FixtureRequest) -> bool:
    """Whether a fixture's expectations are written instead of held."""
    return bool(request.config.getoption("--rewrite-fixtures"))


@pytest.fixture(scope="session")
def nobody() -> Iterator[str]:
    """Give an address where nobody answers: a port that is held and not listened on."""
    with socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{held.getsockname()[1]}"
