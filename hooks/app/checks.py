"""Checks that an HTTP request has the right bearer token and a complete JSON body before a hook runs.

The caller is always checked before any of the body is read.
"""

import hmac
from dataclasses import dataclass
from pathlib import Path

from flask import request
from werkzeug.exceptions import (
    BadRequest,
    RequestEntityTooLarge,
    RequestTimeout,
    ServiceUnavailable,
    Unauthorized,
    UnsupportedMediaType,
)

from hooks.app.errors import JSON


@dataclass(frozen=True, slots=True)
class HookToken:
    """The token that callers must present, stored in the file at ``path``.

    The file is read for every request, because it may be replaced at any time. If ``path`` is None,
    every caller is rejected.
    """

    path: Path | None

    def read(self) -> bytes:
        """Return the token from the file, without surrounding whitespace.

        Raise OSError if reading the file fails, and ValueError if the file is empty or none is
        configured.
        """
        if self.path is None:
            raise ValueError("NODEROTATION_TOKEN_FILE is not set")
        token = self.path.read_bytes().strip()
        if not token:
            raise ValueError(f"{self.path} is empty")
        return token

    def admits(self, presented: bytes) -> bool:
        """Return whether ``presented`` equals the token, using a constant-time comparison.

        Raise the same errors as :meth:`read`.
        """
        return hmac.compare_digest(self.read(), presented)


def check_token(token: HookToken, presented: bytes | None) -> None:
    """Raise Unauthorized unless ``presented`` is the token.

    Raise ServiceUnavailable if the server cannot load its own token.
    """
    try:
        admitted = token.admits(presented or b"")
    except (OSError, ValueError) as error:
        raise ServiceUnavailable(f"The server cannot load its own bearer token: {error}") from error
    if not admitted:
        raise Unauthorized("The bearer token is missing or wrong.")


def bearer_token(authorization: bytes) -> bytes | None:
    """Return the bearer token in the value of an Authorization header, or None."""
    scheme, _, token = authorization.partition(b" ")
    return token.strip() if scheme.lower() == b"bearer" else None


def check_content_type() -> None:
    """Raise UnsupportedMediaType unless the request's headers declare an uncompressed JSON body."""
    if request.mimetype != JSON:
        raise UnsupportedMediaType(f"The Content-Type must be {JSON}.")
    if request.headers.get("Content-Encoding", "identity").lower() != "identity":
        raise UnsupportedMediaType(f"The request body must be {JSON}, without a Content-Encoding.")


def read_body(limit: int) -> bytes:
    """Return the body of the current request, which may be at most ``limit`` bytes long.

    Raise an HTTPException if the body is too large, incomplete or malformed.
    """
    length = request.content_length
    if length is None and not request.environ.get("wsgi.input_terminated"):
        return b""
    if length is not None and length > limit:
        raise RequestEntityTooLarge(f"The request body is larger than {limit} bytes.")
    try:
        body: bytes = request.environ["wsgi.input"].read(limit + 1 if length is None else length)
    except OSError:
        raise RequestTimeout("The request body was incomplete or arrived too slowly.") from None
    except ValueError:
        raise BadRequest("The chunked encoding of the request body is malformed.") from None
    if len(body) > limit:
        raise RequestEntityTooLarge(f"The request body is larger than {limit} bytes.")
    if length is not None and len(body) < length:
        raise RequestTimeout("The request body was shorter than its Content-Length.")
    return body
