"""Bodies as the API server writes them: JSON, Status objects, lists.

Owns the shapes of answers and the reading of request bodies.
"""

import json
import re
from collections.abc import Mapping
from http import HTTPStatus
from typing import Final

import yaml
from pydantic_core import to_json

from noderotation.simulator.cluster.apiclient import Resource
from noderotation.simulator.cluster.errors import ApiError
from noderotation.simulator.cluster.httpapi.httpserver import Answer
from noderotation.simulator.cluster.objects import Obj, group_of, name_of, uid_of
from noderotation.simulator.cluster.store.apierrors import RefusedError, bad_request
from noderotation.simulator.cluster.store.kinds import is_custom

NOT_SERVED: Final = Answer(HTTPStatus.NOT_FOUND, b"404 page not found\n", "text/plain")
_METADATA_ONLY: Final = re.compile(r"; *as=(PartialObjectMetadata(?:List)?)\b")


def answer(value: Mapping[str, object], status: int = HTTPStatus.OK) -> Answer:
    """Answer with an object."""
    return Answer(status, to_json(value))


def text(words: str) -> Answer:
    """Answer with a word, as the health checks do."""
    return Answer(HTTPStatus.OK, words.encode(), "text/plain")


def failure(error: ApiError) -> Obj:
    """Return the Status of a refusal."""
    details = error.details if isinstance(error, RefusedError) else None
    return {
        "kind": "Status",
        "apiVersion": "v1",
        "metadata": {},
        "status": "Failure",
        "message": str(error),
        "reason": error.reason,
        **({} if details is None else {"details": details}),
        "code": error.status,
    }


def refused(error: ApiError) -> Answer:
    """Answer with a refusal."""
    body = failure(error)
    wait: object = body.get("details", {}).get("retryAfterSeconds")
    headers = {"Retry-After": str(wait)} if wait else {}
    return Answer(error.status, to_json(body), headers=headers)


def success(status: int = HTTPStatus.OK, details: Obj | None = None) -> Answer:
    """Answer that it is done."""
    body: Obj = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success"}
    if details:
        body["details"] = details
    if status != HTTPStatus.OK:
        body["code"] = status
    return answer(body, status)


def deleted(resource: Resource, obj: Obj) -> Answer:
    """Answer that an object is gone."""
    group = group_of(resource.api_version)
    details = {"name": name_of(obj), "group": group, "kind": resource.plural, "uid": uid_of(obj)}
    return success(details={key: value for key, value in details.items() if value})


def listed(resource: Resource, items: list[Obj], metadata: Obj) -> Obj:
    """Return a list; the items of a built-in kind don't repeat what they are."""
    if not is_custom(resource):
        items = [
            {key: value for key, value in item.items() if key not in {"apiVersion", "kind"}}
            for item in items
        ]
    return {
        "kind": f"{resource.kind}List",
        "apiVersion": resource.api_version,
        "metadata": metadata,
        "items": items,
    }


def as_accepted(whole: Answer, accept: str) -> Answer:
    """Return only the metadata of an object or a list, if the Accept header prefers that form.

    If the header asks for the wrong one of the two, raise the ApiError that a custom resource gets.
    """
    asked = _METADATA_ONLY.search(accept.partition(",")[0])
    if asked is None or whole.status >= HTTPStatus.BAD_REQUEST:
        return whole
    kind, obj = asked[1], decoded_object(whole.body)
    if obj["kind"] == "Status":
        return whole
    if kind.endswith("List") and "items" not in obj:
        raise RefusedError(HTTPStatus.INTERNAL_SERVER_ERROR, "", "content is not a list")
    if "items" in obj and not kind.endswith("List"):
        message = f"you requested {kind}, but the requested object is a list"
        raise RefusedError(HTTPStatus.NOT_ACCEPTABLE, "NotAcceptable", message)
    brief = _metadata_only(obj) | {"kind": kind}
    if "items" in obj:
        brief["items"] = list(map(_metadata_only, obj["items"])) or None
    return answer(brief, whole.status)


def _metadata_only(obj: Obj) -> Obj:
    return {
        "kind": "PartialObjectMetadata",
        "apiVersion": "meta.k8s.io/v1",
        "metadata": obj["metadata"],
    }


def decoded_object(body: bytes) -> Obj:
    """Read a JSON object; an empty body is an empty object. Raises ApiError 400."""
    value = decoded(body) if body else {}
    if not isinstance(value, dict):
        raise bad_request("the body of the request is no JSON object")
    return value


def decoded(body: bytes) -> Obj | list[Obj]:
    """Read JSON, or the YAML of a server-side apply; raises ApiError 400."""
    try:
        value: object = json.loads(body)
    except ValueError:
        try:
            value = yaml.safe_load(body)
        except (yaml.YAMLError, UnicodeError) as error:
            raise bad_request(f"the body of the request can't be decoded: {error}") from error
    if not isinstance(value, dict | list):
        raise bad_request("the body of the request is neither a JSON object nor a list")
    return value
