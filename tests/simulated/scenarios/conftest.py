"""The fixtures that several scenarios use."""

import pytest

from hooks.cluster.reader import ApiReader
from hooks.rotation.health import controllers
from hooks.rotation.model.pods import Pod
from hooks.rotation.model.reader import LIST_LIMIT
from hooks.rotation.model.selectors import Selector


@pytest.fixture
def short_lists(monkeypatch: pytest.MonkeyPatch) -> None:
    """Lower the limits of lists, so that 18 Pods are read as 500 would be."""
    list_pods = ApiReader.active_pods

    def list_few(
        reader: ApiReader, namespace: str | None, selector: Selector, most: int = LIST_LIMIT
    ) -> tuple[Pod, ...]:
        return list_pods(reader, namespace, selector, 12 if most == LIST_LIMIT else most)

    monkeypatch.setattr(ApiReader, "active_pods", list_few)
    monkeypatch.setattr(controllers, "MAX_COUNTED_PODS", 5)
