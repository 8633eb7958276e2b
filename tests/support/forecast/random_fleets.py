"""Draws random clusters for `suggest`, and follows the steps that it advises."""

import json
import re
import shlex
from random import Random
from typing import Any

import yaml

from tests.support.forecast.dumps import DAYS, Object, at, budget, minimal, run
from tests.support.forecast.suggestions import HOUR, a_pool, drifted, prose
from tests.support.hook_calls.mergepatch import merged

HOLD = {"nodes": "0", "reasons": ["Drifted"]}


def follow(world: list[Object], flags: str = "") -> tuple[list[Object], str]:
    """Return the objects after the printed commands and ``kubectl apply``, and the printed summary."""
    done = run(f"suggest {flags}", *world)
    assert done.exit_code < 2, done.output
    objects = {(e["kind"], e.get("metadata", {}).get("name", id(e))): e for e in world}
    commands = re.findall(r"^#   kubectl ((?:label|patch) .*)", done.stderr, re.MULTILINE)
    for verb, *words in map(shlex.split, commands):
        if verb == "label":
            key, value = words[-1].split("=")
            names, patch = words[2:-1], {"metadata": {"labels": {key: value}}}
        else:
            names, patch = words[1:-3], json.loads(words[-1])
        for name in names:
            objects["NodePool", name] = merged(objects["NodePool", name], patch)
    for each in yaml.safe_load_all(done.stdout):
        # Fields that another tool has written survive `kubectl apply`.
        place = each["kind"], each["metadata"]["name"]
        objects[place] = merged(objects.get(place, {}), each)
    return list(objects.values()), prose(done.stderr)


def specs(world: list[Object], kind: str = "RotationPolicy") -> dict[str, Any]:
    return {each["metadata"]["name"]: each["spec"] for each in world if each["kind"] == kind}


def named(name: str, made: Object) -> Object:
    return made | {"metadata": {"name": name}}


def a_policy(name: str, labels: Object, chance: Random) -> Object:
    start, length = chance.randrange(300), chance.choice([24, 96, 200])
    options: Object = {
        "exclusions": [{"start": at(f"{start}h"), "end": at(f"{start + length}h")}],
        "minRotationChances": chance.choice([1, 3]),
        "ageThreshold": chance.choice(["auto", "auto", "100h"]),
        "rotateAhead": False,
        "rotateDrifted": False,
        "surge": chance.choice(
            [
                {"parallelism": 3},
                {"cooldownAfter": "1m"},
                {"drainEstimate": "3m"},
                {"forcefulFallback": {"enabled": True}},
            ]
        ),
    }
    rare = {
        "suspend": True,
        "strategy": "Recreate",
        "safety": {"onLastChance": "Expire"},
        "typo": 1,
    }
    spec = {key: value for key, value in options.items() if chance.random() < 0.35}
    spec |= {key: value for key, value in rare.items() if chance.random() < 0.05}
    made = minimal(chance.choice(["02:00-02:30", "02:00-03:00", "22:00-04:00"]), **spec)
    made["spec"]["nodePoolSelector"] = {"matchLabels": labels} if labels else {}
    made["spec"]["maintenanceWindows"][0]["days"] = chance.choice([DAYS, DAYS[:4], ["Wed", "Sat"]])
    return named(name, made)


def a_fleet(chance: Random) -> tuple[list[Object], str]:
    """Return a cluster in which a policy selects every NodePool, and flags for ``suggest``."""
    world = [budget("strict"), a_policy(chance.choice(["all", "suggested"]), {}, chance)]
    count = chance.randint(1, 4)
    for name in (f"p{n}" for n in range(count)):
        made, *rest = a_pool(name, chance)
        if chance.random() < 0.3:
            rest = [drifted(e) if "items" in e and chance.random() < 0.8 else e for e in rest]
            nights = HOLD | {"schedule": "0 6 * * *", "duration": "16h"}
            made["spec"]["disruption"] = chance.choice(
                [{}, {}, {"budgets": [HOLD]}, {"budgets": [{"nodes": "2"}, nights]}]
            )
        if chance.random() < 0.3:
            label = {chance.choice(["pool", "noderotation.io/policy"]): name}
            made["metadata"]["labels"] |= label
            world.append(a_policy(name, label, chance))
        world += [made, *rest]
    hours = chance.choice(["", "", "", HOUR, "--days Mon-Fri", "--days Sat"])
    return world, hours + (" --skip-pool p0" if count > 1 and chance.random() < 0.2 else "")
