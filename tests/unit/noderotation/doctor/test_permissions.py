"""The permissions that ``noderotation doctor`` asks about are exactly those of the manifests."""

from itertools import product
from typing import Any

import pytest
import yaml

from noderotation.doctor import required_permissions as required
from noderotation.doctor.required_permissions import Permission
from tests.support.repository.manifest_files import (
    ALL,
    DETACH_PODS,
    DRAIN,
    EVICTION,
    HOOKS,
    MANAGE_BUDGETS,
    MOVE_FIRST,
    OVERLAYS,
    identity,
)


def metacontroller_roles(file: str) -> list[Any]:
    return list(yaml.safe_load_all((OVERLAYS / "metacontroller-rights" / file).read_text()))


def granted(objects: list[Any], account: str) -> set[Permission]:
    roles = {identity(one): one["rules"] for one in objects if "rules" in one}
    return {
        Permission(verb, group, resource, namespace or "", name)
        for binding in objects
        if account in {subject["name"] for subject in binding.get("subjects", ())}
        for namespace in [binding["metadata"].get("namespace")]
        for rule in roles[binding["roleRef"]["kind"], namespace, binding["roleRef"]["name"]]
        for verb, group, resource, name in product(
            rule["verbs"], rule["apiGroups"], rule["resources"], rule.get("resourceNames", [""])
        )
    }


@pytest.mark.parametrize(
    ("listed", "objects", "account"),
    [
        (required.HOOK_SERVER + required.HOOK_SERVER_FOR_MOVES, ALL + MOVE_FIRST, HOOKS),
        (required.HOOK_SERVER_FOR_BUDGETS, MANAGE_BUDGETS, HOOKS),
        (required.HOOK_SERVER_FOR_DETACH, DETACH_PODS, HOOKS),
        (required.HOOK_SERVER_FOR_DRAIN, DRAIN, HOOKS),
        (required.EVICTION_SERVER, DRAIN, EVICTION),
        (required.METACONTROLLER, metacontroller_roles("rotation.yaml"), "metacontroller"),
        (required.SHARED_METACONTROLLER, metacontroller_roles("shared.yaml"), "metacontroller"),
        (
            required.OWN_METACONTROLLER,
            metacontroller_roles("../own-metacontroller/lease.yaml"),
            HOOKS,
        ),
        (required.METACONTROLLER_FOR_DRAIN, metacontroller_roles("drain.yaml"), "metacontroller"),
    ],
)
def test_the_list_matches_the_manifests(
    listed: tuple[Permission, ...], objects: list[Any], account: str
) -> None:
    assert set(listed) == granted(objects, account)


def test_every_optional_permission_is_in_the_list() -> None:
    assert {
        *required.HOOK_SERVER,
        *required.HOOK_SERVER_FOR_DRAIN,
        *required.HOOK_SERVER_FOR_DETACH,
        *required.EVICTION_SERVER,
        *required.METACONTROLLER,
        *required.SHARED_METACONTROLLER,
    } >= required.OPTIONAL
