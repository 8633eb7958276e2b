"""Turns the bytes of an input file into text. The format is recognized by the content, not by the name."""

import gzip
import io
import json
import zlib
from typing import IO, Final

MIB: Final = 2**20


class UnusableText(ValueError):
    """The content of a file cannot be used. The message does not name the file."""


def read_text(file: IO[bytes], limit: int) -> str:
    """Return the text of a file that has at most ``limit`` bytes, before and after decompression."""
    try:
        data = _read_at_most(file, limit)
        if data.startswith(b"\x1f\x8b"):
            data = _read_at_most(gzip.GzipFile(fileobj=io.BytesIO(data)), limit)
        return data.decode(json.detect_encoding(data))
    except (EOFError, gzip.BadGzipFile, zlib.error) as error:
        raise UnusableText(f"The gzip data is damaged ({error}). Create the file again.") from None
    except UnicodeDecodeError as error:
        raise UnusableText(
            f"The input is not {error.encoding.upper()} text, from byte {error.start} on. Save it as "
            "UTF-8. Unpack an archive first, because only plain files and gzip are read."
        ) from None


def _read_at_most(file: IO[bytes] | gzip.GzipFile, limit: int) -> bytes:
    if len(data := file.read(limit + 1)) > limit:
        raise UnusableText(
            f"The input is larger than {limit // MIB} MiB. Leave the Pods out of the file, or let the "
            "command read the cluster directly."
        )
    return data
