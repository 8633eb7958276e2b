"""The FlowSchema against the rights of the webhook."""

from itertools import product

from tests.support.repository.manifest_files import (
    DRAIN,
    EVICTION,
    SYSTEM,
    rights,
)


def test_every_read_and_patch_of_the_webhook_gets_its_own_level() -> None:
    level, flow = (one for one in DRAIN if one["apiVersion"].startswith("flowcontrol."))
    assert flow["spec"]["priorityLevelConfiguration"]["name"] == level["metadata"]["name"]
    (rule,) = flow["spec"]["rules"]
    (subject,), (calls,) = rule["subjects"], rule["resourceRules"]
    assert subject["serviceAccount"] == {"name": EVICTION, "namespace": SYSTEM}
    assert (calls["namespaces"], calls["clusterScope"]) == (["*"], True)
    needed = {
        (group, resource, verb)
        for (_, role, group, resource), verbs in rights(DRAIN).items()
        for verb in verbs
        if role == EVICTION
    }
    covered = set(product(calls["apiGroups"], calls["resources"], calls["verbs"]))
    assert needed - covered == {("events.k8s.io", "events", "create")}
