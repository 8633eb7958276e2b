"""Converts ``--as`` and the ``as`` fields of a kubeconfig's user into the headers that kubectl sends."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final
from urllib.parse import quote

from hooks.cluster.errors import NotConfigured

IMPERSONATE_USER: Final = "Impersonate-User"
type Headers = tuple[tuple[str, str], ...]
"""The names and values of HTTP headers. A name can occur several times."""

_NAME_PUNCTUATION: Final = "!#$&'*+^`|"
"""The characters that ``quote`` would escape although the name of a header may contain them."""
_UNSENDABLE: Final = re.compile(r"[\x00-\x1f\x7f]|^ | $|[\ud800-\udfff]")
"""HTTP strips the spaces around a value, so a blank name would impersonate nobody."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The values of the flags ``--as`` and ``--as-group``."""

    user: str | None = None
    groups: tuple[str, ...] = ()

    def applied_to(self, user: Mapping[str, object]) -> Mapping[str, object]:
        """Return the fields of a kubeconfig's user. As with kubectl, a flag replaces only its own field."""
        fields = dict(user)
        if self.user:
            fields["as"] = self.user
        if self.groups:
            fields["as-groups"] = list(self.groups)
        if self.groups and "as" not in fields:
            raise NotConfigured(
                f"--as-group {self.groups[0]!r} needs a user to impersonate. Add --as USER"
            )
        return fields


NO_FLAGS: Final = Identity()


def is_sendable(name: str) -> bool:
    """Return whether the name of a user or a group reaches the API server unchanged."""
    return not _UNSENDABLE.search(name)


def impersonated_user(headers: Headers) -> str:
    """Return the name of the user whom the headers impersonate, or "" if there is none."""
    return dict(headers).get(IMPERSONATE_USER, "").encode("latin-1").decode()


def impersonation_headers(user: Mapping[str, object]) -> Headers:
    """Return the headers for a user who has no null or "" fields. Raise ValueError for an invalid field."""
    headers = [
        (header, _value(field, user[field]))
        for field, header in (("as", IMPERSONATE_USER), ("as-uid", "Impersonate-Uid"))
        if field in user
    ]
    headers += _repeated("Impersonate-Group", "as-groups", user.get("as-groups", []))
    extra = user.get("as-user-extra", {})
    if not isinstance(extra, dict):
        raise _invalid("as-user-extra", extra, "a map whose values are lists of strings")
    for key, values in extra.items():
        header = f"Impersonate-Extra-{quote(str(key), safe=_NAME_PUNCTUATION)}"
        headers += _repeated(header, f"as-user-extra.{key}", values)
    if (headers or extra) and "as" not in user:
        raise ValueError(
            "`as-uid`, `as-groups` and `as-user-extra` need the field `as`. Set it to the user to"
            " impersonate"
        )
    return tuple(headers)


def _repeated(header: str, field: str, values: object) -> Headers:
    if not isinstance(values, list | None):
        raise _invalid(field, values, "a list of strings")
    return tuple((header, _value(field, value)) for value in values or ())


def _value(field: str, value: object) -> str:
    if not isinstance(value, str) or not is_sendable(value):
        raise _invalid(field, value, "a string without control characters or surrounding spaces")
    # The API server reads UTF-8, and Python sends each character as one Latin-1 byte.
    return value.encode().decode("latin-1")


def _invalid(field: str, value: object, wanted: str) -> ValueError:
    return ValueError(f"`{field}` has the value {value!r}. Write {wanted}")
