"""Builds dumps with Drifted nodes, and reads the forecast of Karpenter's drains."""

from typing import Any

from tests.support.forecast.dumps import Object, at, node, pod, run


def drifted(name: str, left: str = "300h", since: str = "-1h", **options: Any) -> Object:
    made = node(name, left, **options)
    condition = {"type": "Drifted", "status": "True", "lastTransitionTime": at(since)}
    made["items"][0]["status"]["conditions"].append(condition)
    return made


def drains(side: Any) -> str:
    """Return each node that Karpenter replaces, with the time at which its drain begins."""
    replaced = (each for each in side["drifted"] if each["start"])
    return ", ".join(f"{each['nodeClaim']} {each['drainStart'][11:16]}" for each in replaced)


def said(words: str, *objects: Object) -> str:
    return " ".join(run(words, *objects).stdout.split())


PODS = [pod(name, name) for name in "abc"]
