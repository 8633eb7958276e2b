from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.budgets.stage import Managed


@pytest.fixture
def stage() -> Iterator[Managed]:
    with Managed() as made:
        yield made
