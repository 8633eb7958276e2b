"""A sync sends each read once."""

import weakref
from dataclasses import replace
from unittest.mock import Mock

import pytest

from hooks.rotation.model.pods import Pod, Volume
from hooks.rotation.model.reader import CachingReader
from noderotation.forecast.model.engine.fleet import Fleet
from tests.support.forecast.dumps import policy, pool
from tests.support.rotation.early_rotations import observe


def test_pods_of_one_namespace_share_the_read_of_a_volume(monkeypatch: pytest.MonkeyPatch) -> None:
    read: list[str] = []

    def resolve(_: Fleet, pod: Pod, volume: Volume) -> Volume:
        read.append(pod.key)
        return replace(volume, driver=pod.namespace)

    monkeypatch.setattr(Fleet, "volume", resolve)
    reader = CachingReader(observe("0s", policy(), pool())[1])
    pods = [Pod("a", namespace="shop"), Pod("b", namespace="shop"), Pod("c", namespace="mail")]
    assert [reader.volume(pod, Volume("data")).driver for pod in pods] == ["shop", "shop", "mail"]
    assert read == ["shop/a", "mail/c"]


def test_a_reader_is_freed_without_the_garbage_collector() -> None:
    reader = CachingReader(Mock())
    assert reader.once(lambda _, asked: asked, 7) == 7
    watched = weakref.ref(reader)
    del reader
    assert watched() is None
