"""Varies the template of a NodePool, and reads the advice that the commands give for it."""

import json

from tests.support.forecast.dumps import Object, run
from tests.support.forecast.suggestions import prose
from tests.support.hook_calls.mergepatch import merged

CAPACITY_TYPE = "karpenter.sh/capacity-type"
NO_CONSOLIDATION = {"consolidationPolicy": "WhenEmpty"}


def with_template(made: Object, **spec: object) -> Object:
    return dict(merged(made, {"spec": {"template": {"spec": spec}}}))


def findings(*objects: Object) -> dict[str, str]:
    checked = json.loads(run("check -o json", *objects).stdout)
    return {each["code"]: each["message"] for each in checked["findings"]}


def said(words: str, *objects: Object) -> str:
    return prose(run(words, *objects).output)
