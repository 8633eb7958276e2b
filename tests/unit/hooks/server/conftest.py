"""The server that the tests of a module share."""

from collections.abc import Iterator

import pytest

from tests.support.servers.secure import Server, serving, unexpected
from tests.support.servers.times import PATIENT


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    with serving(tmp_path_factory.mktemp("server"), *PATIENT) as running:
        yield running
        assert unexpected(running) == []
