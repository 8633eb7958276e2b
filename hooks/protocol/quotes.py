"""Removes credentials from the messages that noderotation quotes in its Events, annotations and logs.

A failed pull reports the signed URL of a layer. Only the Pod's tenant should see that signature.
"""

import re
from typing import Annotated, Final

from pydantic import AfterValidator

_USER: Final = re.compile(r'(?<=://)(?:[^\s"/?#]*|[\w.%-]*:(?!\d+[/?#])[^\s"]{,200})@')
"""The second form is a password in which a slash or a question mark has not been escaped."""
_URL_AND_QUERY: Final = re.compile(r'(://[^\s"?#]*)(?:[?#][^\s"]*(?<![:,;\\]))?')
"""The punctuation after a query stays, because it belongs to the message."""


def without_credentials(message: str) -> str:
    """Return the message without the user, the query and the fragment of each URL."""
    # Nearly no message has a URL, and the patterns would be tried at each of its characters.
    if "://" not in message:
        return message
    return _URL_AND_QUERY.sub(r"\1", _USER.sub("", message))


Quoted = Annotated[str, AfterValidator(without_credentials)]
"""A message that another program has written into an object."""
