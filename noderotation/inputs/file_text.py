"""This module turns the bytes of an input file into text: it decompresses gzip, and detects the encoding.

The format is recognized by the content and not by the file's name, so standard input works too.
"""

import codecs
import gzip
import io
import re
import zlib
from typing import IO, Final

_EXPONENT_THRESHOLD: Final = 10**21
"""The magnitude from which Go writes a whole number with an exponent and no longer reads it as an integer."""
MIB: Final = 2**20
_GZIP: Final = b"\x1f\x8b"
_UNPACK: Final = "Unpack the archive, and pass the files or their folder."
_PIPE: Final = "Decompress the file, or pipe `{} FILE` into this command and pass - as the file."
_OTHER_FORMATS: Final = (
    (rb"\x1f\x8b", "compressed with gzip twice", _PIPE.format("gzip -dc")),
    (rb"BZh[1-9]", "compressed with bzip2", _PIPE.format("bzip2 -dc")),
    (rb"\xfd7zXZ\x00", "compressed with xz", _PIPE.format("xz -dc")),
    (rb"\x28\xb5\x2f\xfd", "compressed with zstd", _PIPE.format("zstd -dc")),
    (rb"\x04\x22\x4d\x18", "compressed with lz4", _PIPE.format("lz4 -dc")),
    (rb"PK(\x03\x04|\x05\x06)", "a zip archive", _UNPACK),
    (rb"7z\xbc\xaf", "a 7z archive", _UNPACK),
    (rb"(?s).{257}ustar(\x00|  \x00)", "a tar archive", _UNPACK),
)
"""The first bytes of each format that is not read, with its description and the advice for the user."""
_SMALLER_INPUT: Final = (
    "Leave the Pods out of the file, or let the command read the cluster directly."
)


class UnusableText(ValueError):
    """The content of a file cannot be used. The message does not name the file."""

    def __init__(self, problem: str, line: int | None = None, column: int | None = None) -> None:
        place = f"line {line}" if column is None else f"line {line}, column {column}"
        super().__init__(problem if line is None else f"{place}: {problem}")
        self.line = line


def read_text(file: IO[bytes], limit: int) -> str:
    """Return the text of a file that has at most ``limit`` bytes, before and after decompression.

    Bytes that are not valid UTF-8 become surrogates, because container logs in a dump may contain any
    bytes. Call :func:`require_text` on the part that is parsed. Raise :class:`UnusableText` otherwise.
    """
    buffer = io.BytesIO()
    while buffer.write(file.read(MIB)):
        if buffer.tell() > limit:
            raise UnusableText(f"The input is larger than {limit // MIB} MiB. {_SMALLER_INPUT}")
    data = buffer.getvalue()
    if data.startswith(_GZIP):
        data = _decompress(data, limit)
    for start, description, advice in _OTHER_FORMATS:
        if re.match(start, data):
            raise UnusableText(
                f"The input is {description}, but only plain files and gzip are read. {advice}"
            )
    encoding = _encoding_of(data)
    try:
        return data.decode(encoding, "surrogateescape" if encoding == "utf-8-sig" else "strict")
    except UnicodeDecodeError:
        raise UnusableText(
            f"The input is not UTF-8 text, and not valid {encoding.upper()} either. It may be cut off."
        ) from None


def require_text(text: str) -> None:
    """Raise :class:`UnusableText` if the text has a null byte, or had bytes that are not valid UTF-8."""
    if (position := text.find("\0")) >= 0:
        problem = (
            "The input is not UTF-8 text, because it contains a null byte. If you appended to the "
            "file in PowerShell, the file mixes UTF-8 and UTF-16. Use a separate file for each dump."
        )
        raise UnusableText(problem, text.count("\n", 0, position) + 1)
    try:
        if not text.isascii():
            text.encode()
    except UnicodeEncodeError as error:
        problem = "The input is not UTF-8 text. Save the file as UTF-8."
        raise UnusableText(problem, text.count("\n", 0, error.start) + 1) from None


def _decompress(data: bytes, limit: int) -> bytes:
    try:
        with gzip.GzipFile(fileobj=io.BytesIO(data)) as file:
            # The first pass keeps nothing, so a small file that expands enormously takes no memory.
            while file.read(MIB):
                if file.tell() > limit:
                    raise UnusableText(
                        f"The input is larger than {limit // MIB} MiB when it is decompressed. "
                        f"{_SMALLER_INPUT}"
                    )
            size = file.tell()
            file.rewind()
            return file.read(size)
    except EOFError:
        raise UnusableText(
            "The gzip data is truncated: it ends before its end marker. Copy or create the file again."
        ) from None
    except (gzip.BadGzipFile, zlib.error) as error:
        raise UnusableText(
            f"The gzip data is corrupt ({error}). Copy or create the file again."
        ) from None


def _encoding_of(data: bytes) -> str:
    # Redirection with ">" in Windows PowerShell writes UTF-16 with a byte order mark.
    if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        return "utf-32"
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    # Without the mark, UTF-16 shows in the null byte of each ASCII character.
    nulls = [not byte for byte in data[:4]]
    if nulls == [False, True, False, True]:
        return "utf-16-le"
    return "utf-16-be" if nulls == [True, False, True, False] else "utf-8-sig"


def whole_if_possible(number: float) -> int | float:
    """Convert a whole number such as 3.0 to an int, as kubectl does when it converts YAML to JSON.

    A number with a fractional part stays a float, and so does a very large number.
    """
    # From _EXPONENT_THRESHOLD upwards, Go writes a number with an exponent instead of as an integer.
    return int(number) if number.is_integer() and abs(number) < _EXPONENT_THRESHOLD else number
