"""Define the change to one NodePool or RotationPolicy, and how to show it and undo it."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from hooks import names
from hooks.cluster.resources import NODEPOOLS, ROTATIONPOLICIES, Resource
from hooks.cluster.responses import Json
from hooks.protocol.disruption import parse_disruption
from noderotation.forecast.ownership import manager_of, manager_of_fields
from noderotation.inputs.merging import patched
from noderotation.output.compact_yaml import yaml_line, yaml_lines


@dataclass(frozen=True, slots=True)
class Edit:
    """One write."""

    kind: str
    name: str
    before: Mapping[str, Any] | None
    """The object from which the change was computed, or None if the edit creates it."""
    patch: Json
    """The change as a JSON merge patch, or the whole new object."""
    stored: Mapping[str, Any] | None = field(default=None, compare=False)
    """The object as the cluster has it, if ``before`` lacks the hook server's disruption budgets."""

    @property
    def title(self) -> str:
        """The kind and the name of the object."""
        return f"{self.kind} {self.name}"

    @property
    def is_policy(self) -> bool:
        """Whether the object is a RotationPolicy, and not a NodePool."""
        return self.kind == names.POLICY_KIND

    @property
    def resource(self) -> Resource:
        """The API resource of the object."""
        return ROTATIONPOLICIES if self.is_policy else NODEPOOLS

    @property
    def manager(self) -> str:
        """The tool that would revert this edit, or ""."""
        if self.before is None:
            return ""
        # A policy from Git must stay equal to its manifest, even in the fields that the manifest omits.
        if self.is_policy and (tool := manager_of(self.before)):
            return tool
        return manager_of_fields(self.stored or self.before, self.patch)

    def diff(self) -> list[str]:
        """Return the changed fields as YAML, with "-" before each old line and "+" before each new one."""
        if self.before is None:
            return [f"+ {line}" for line in yaml_lines(self.patch)]
        return list(_diff_lines(self.before, self.patch, ""))

    def summary(self) -> str:
        """Return the changed fields of an existing object in one line, each with its old and new value."""
        return "; ".join(_field_changes(self.before or {}, self.patch, ""))

    def undo_arguments(self) -> list[str]:
        """Return the arguments with which kubectl undoes the edit, whether or not it was made."""
        if self.before is None:
            return ["delete", self.kind.lower(), self.name, "--ignore-not-found"]
        patch = json.dumps(_reversed(self.before, self.patch), separators=(",", ":"))
        return ["patch", self.kind.lower(), self.name, "--type=merge", "-p", patch]


def as_written_by_user(stored: Mapping[str, Any]) -> Json:
    """Return a NodePool without the hook server's disruption budgets, which change by themselves."""
    disruption = parse_disruption(stored)
    if not disruption.own:
        return dict(stored)
    return patched(dict(stored), {"spec": {"disruption": {"budgets": list(disruption.of_user)}}})


def _changed_fields(stored: Mapping[str, Any], patch: Json) -> Iterator[tuple[str, Any, Any]]:
    """Yield the name, the old value and the patch of each field that the patch changes."""
    after = patched(dict(stored), patch)
    for key, part in patch.items():
        if after.get(key) != stored.get(key):
            yield key, stored.get(key), part


def _reversed(stored: Mapping[str, Any], patch: Json) -> Json:
    undo = {}
    for key, old, new in _changed_fields(stored, patch):
        # The object may get further labels before the user undoes the edit.
        is_nested = isinstance(new, dict) and (old is not None or key == "labels")
        undo[key] = _reversed(old or {}, new) if is_nested else old
    return undo


def _diff_lines(stored: Mapping[str, Any], patch: Json, indent: str) -> Iterator[str]:
    for key, old, new in _changed_fields(stored, patch):
        head = f"{indent}{yaml_line(key)}:"
        sign = "+" if old is None else " "
        if new and isinstance(new, dict):
            yield f"{sign} {head}"
            yield from _diff_lines(old or {}, new, f"{indent}  ")
        elif new and isinstance(new, list):
            yield f"{sign} {head}"
            items = old or []
            for item in items:
                yield f"{' ' if item in new else '-'} {indent}- {yaml_line(item)}"
            yield from (f"+ {indent}- {yaml_line(item)}" for item in new if item not in items)
        else:
            if old is not None:
                yield f"- {head} {yaml_line(old)}"
            if new is not None:
                yield f"+ {head} {yaml_line(new)}"


def _field_changes(stored: Mapping[str, Any], patch: Json, parent: str) -> Iterator[str]:
    for key, old, new in _changed_fields(stored, patch):
        path = f"{parent}.{key}".removeprefix(".").removeprefix("spec.")
        if new and isinstance(new, dict):
            yield from _field_changes(old or {}, new, f"{parent}.{key}")
        elif new and isinstance(new, list):
            items = old or []
            changes = [f"remove {yaml_line(item)}" for item in items if item not in new]
            changes += (f"add {yaml_line(item)}" for item in new if item not in items)
            yield f"{path}: {', '.join(changes)}"
        elif new is None:
            yield f"remove {path}: {yaml_line(old)}"
        else:
            yield f"{path}: {'' if old is None else f'{yaml_line(old)} -> '}{yaml_line(new)}"
