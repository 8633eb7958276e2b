"""Builds dumps with workloads in trouble, and reads the first screen of an answer."""

from tests.support.forecast.dumps import Object, budget, pod, run


def screen(words: str, *objects: Object) -> str:
    """Return the output as one line, after checking that it fits on one screen."""
    text = run(words, *objects).stdout
    assert len(text.splitlines()) < 24, text
    assert max(map(len, text.splitlines())) <= 80, text
    return " ".join(text.split())


def crashing(app: str, on: str) -> Object:
    made = pod(app, on)
    made["status"]["conditions"][0]["status"] = "False"
    return made


def exhausted(app: str, healthy: int, **spec: object) -> Object:
    """Return a PDB with ``minAvailable: 1`` for two Pods, of which ``healthy`` are Ready."""
    counts = {"currentHealthy": healthy, "desiredHealthy": 1, "expectedPods": 2}
    spec |= {"minAvailable": 1, "selector": {"matchLabels": {"app": app}}}
    return budget(app) | {"spec": spec, "status": {"disruptionsAllowed": 0, **counts}}
