"""The one cache of bounded size."""

import pickle

from hooks.lru import LRUCache


def noted(*keys: str, most: int = 2) -> LRUCache[str, int]:
    made: LRUCache[str, int] = LRUCache(most)
    for number, key in enumerate(keys):
        made.put(key, number)
    return made


def test_what_was_noted_last_is_known() -> None:
    cache = noted("a", "b", "a")
    assert (cache.get("a"), cache.get("b"), cache.get("c")) == (2, 1, None)


def test_noting_returns_what_was_there_before() -> None:
    cache = noted("a")
    assert (cache.put("a", 7), cache.put("b", 8), cache.get("a")) == (0, None, 7)


def test_the_oldest_is_forgotten_first() -> None:
    cache = noted("a", "b", "c")
    assert (cache.get("a"), cache.get("b"), cache.get("c")) == (None, 1, 2)


def test_what_is_asked_about_stays_in_mind() -> None:
    cache = noted("a", "b")
    assert cache.get("a") == 0
    cache.put("c", 2)
    assert (cache.get("a"), cache.get("b")) == (0, None)


def test_what_is_forgotten_was_never_there() -> None:
    cache = noted("a")
    cache.discard("a")
    cache.discard("never noted")
    assert (cache.get("a"), cache.put("a", 3)) == (None, None)


def test_a_flood_leaves_no_more_than_the_bound() -> None:
    cache = noted(*(str(number) for number in range(10_000)), most=100)
    assert len(pickle.dumps(vars(cache)["_entries"])) < 5_000
