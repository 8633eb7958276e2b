from collections.abc import Iterator

import pytest

from tests.support.scenarios.windows_only import WindowsOnly


@pytest.fixture
def stage() -> Iterator[WindowsOnly]:
    with WindowsOnly() as made:
        yield made
