"""Reads the form-encoded requests of EC2 and IAM, and writes their XML responses."""

from urllib.parse import parse_qsl
from xml.sax.saxutils import escape

from tests.support.real.e2e.api import Object


class AwsError(Exception):
    """An error that the real service would also return. Its text is the error code."""


def parse_form(body: str) -> Object:
    """Return the parameters as a tree, so that ``A.1.B=c`` becomes ``{"A": {"1": {"B": "c"}}}``."""
    tree: Object = {}
    for key, value in parse_qsl(body, keep_blank_values=True):
        *parents, leaf = key.split(".")
        branch = tree
        for parent in parents:
            branch = branch.setdefault(parent, {})
        branch[leaf] = value
    return tree


def filter_values(request: Object, name: str) -> list[str]:
    """Return the values of the request's filter with this name, or an empty list without that filter."""
    for one in request.get("Filter", {}).values():
        if one["Name"] == name:
            return list(one["Value"].values())
    return []


def tags_in(parameters: Object) -> dict[str, str]:
    return {tag["Key"]: tag["Value"] for tag in parameters["Tag"].values()}


def to_xml(value: object) -> str:
    """Return a dictionary as elements, and a list as EC2's ``item`` elements."""
    if isinstance(value, dict):
        return "".join(f"<{name}>{to_xml(inner)}</{name}>" for name, inner in value.items())
    if isinstance(value, list):
        return "".join(f"<item>{to_xml(inner)}</item>" for inner in value)
    return escape(str(value))
