from collections.abc import Iterator

import pytest

from tests.support.scenarios.managed_budgets import Managed


@pytest.fixture
def stage() -> Iterator[Managed]:
    with Managed() as made:
        yield made
