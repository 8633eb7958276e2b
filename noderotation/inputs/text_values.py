"""This module parses a text in which JSON values and YAML documents follow each other in any order.

Such a text results from appending the output of several commands to one file.
"""

import json
import re
import unicodedata
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from typing import Final

import yaml

from noderotation.inputs.file_text import MIB, UnusableText, require_text, whole_if_possible
from noderotation.inputs.kubectl_noise import without_logs, without_messages
from noderotation.inputs.kubectl_yaml import load_documents

type Parsed = tuple[int, object]
"""The line in which a value begins, and the value."""

MAX_YAML_BYTES: Final = 64 * MIB
"""The maximum size of the YAML in a file. YAML takes much longer to parse than JSON."""
_MAX_LOOSE_JSON_BYTES: Final = 8 * MIB
"""The size up to which invalid JSON is tried as YAML, which also allows comments and trailing commas."""
_NON_WHITESPACE: Final = re.compile(r"\S")
_JSON_START: Final = r'(?:\[\s*){0,3}\{\s*"|\[\s*\]'
_CONTINUES_YAML: Final = re.compile(r"(?:\s|#.*)*+(?:[,:\]}]|\.\.\.)")
_TEMPLATE_MARKER: Final = "{{"
_CUT_OFF: Final = "The input ends in the middle of a JSON value, so it is probably cut off."


def parse_values(text: str, note: Callable[[str], None]) -> list[Parsed]:
    """Return all JSON values and YAML documents in ``text``, or raise :class:`UnusableText`.

    Messages and logs from kubectl are skipped, and ``note`` is called with a sentence about them.
    """
    text = without_logs(text, note)
    require_text(text)
    try:
        # Nearly all large inputs are plain JSON, and need no search for messages.
        with suppress(ValueError):
            return list(_json_values(text))
        # Each of several concatenated files can begin with a byte order mark.
        text = without_messages(text.replace("\n\ufeff", "\n").replace("}\ufeff", "}"), note)
        return list(_mixed_values(text))
    except RecursionError:
        raise UnusableText("The input is nested too deeply to be parsed") from None


def _json_values(text: str) -> Iterator[Parsed]:
    """Yield each value from a sequence of JSON objects and arrays. Raise ValueError for any other text."""
    line, counted, end = 1, 0, 0
    while first := _NON_WHITESPACE.search(text, end):
        if not re.compile(_JSON_START).match(text, first.start()):
            raise ValueError(first[0])
        line, counted = line + text.count("\n", counted, first.start()), first.start()
        value, end = _DECODER.raw_decode(text, first.start())
        yield line, value


def _mixed_values(text: str) -> Iterator[Parsed]:
    """Yield the JSON values that begin a line or follow each other, and the YAML documents between them."""
    begins_line, follows = (
        re.compile(f"(?m)^(?:{_JSON_START})"),
        re.compile(rf"\s*(?:{_JSON_START})"),
    )
    # `line` is the number of the line at `done`, the position up to which the text has been parsed.
    line, done, searched, yaml_bytes = 1, 0, 0, 0
    invalid: UnusableText | None = None
    while found := (searched == done and follows.match(text, done)) or begins_line.search(
        text, searched
    ):
        start = found.end() - len(found[0].lstrip())
        try:
            value, searched = _DECODER.raw_decode(text, start)
        except ValueError as error:
            invalid = _json_problem(error, text)
            if len(text) - start > _MAX_LOOSE_JSON_BYTES:
                raise invalid from None
            break
        if _CONTINUES_YAML.match(text, searched):
            continue
        before = text[done:start]
        yaml_bytes += len(before)
        yield from _yaml_values(before, line, yaml_bytes)
        line += before.count("\n")
        yield line, value
        line, done = line + text.count("\n", start, searched), searched
    try:
        yield from _yaml_values(text[done:], line, yaml_bytes + len(text) - done)
    except UnusableText as error:
        # The parser that got further knows the format better.
        if invalid is not None and _is_better(invalid, error):
            raise invalid from None
        raise


def _is_better(json_problem: UnusableText, yaml_problem: UnusableText) -> bool:
    if json_problem.line is None or yaml_problem.line is None:
        return json_problem.line is not None
    return json_problem.line >= yaml_problem.line or _CUT_OFF in str(json_problem)


def _json_problem(error: ValueError, text: str) -> UnusableText:
    if not isinstance(error, json.JSONDecodeError):
        return UnusableText(str(error))
    # An unterminated string has the position of its beginning.
    at_end = error.msg.startswith("Unterminated") or not _NON_WHITESPACE.search(text, error.pos)
    problem = error.msg.removesuffix(" starting at").removesuffix(" at")
    hint = f". {_CUT_OFF}" if at_end else _hints(text, error.lineno - 1, 1)
    return UnusableText(problem + hint, error.lineno, error.colno)


def _yaml_values(text: str, first_line: int, total_bytes: int) -> Iterator[Parsed]:
    """Yield the YAML documents of a part of the input. ``total_bytes`` counts the earlier YAML too."""
    if not _NON_WHITESPACE.search(text):
        return
    if total_bytes > MAX_YAML_BYTES:
        raise UnusableText(
            f"Input that is larger than {MAX_YAML_BYTES // MIB} MiB must be JSON. Export the objects "
            "with `kubectl get -o json`."
        )
    try:
        for line, value in load_documents(text):
            yield first_line + line, value
    except yaml.MarkedYAMLError as error:
        # A line that is not `key: value` is only noticed in the next line.
        is_late = error.problem == "could not find expected ':'"
        mark = error.context_mark if is_late else error.problem_mark
        line, column = (mark.line, mark.column) if mark else (0, 0)
        problem = f"{error.problem}{_hints(text, line, first_line)}"
        raise UnusableText(problem, first_line + line, column + 1) from None
    except yaml.reader.ReaderError as error:
        line = first_line + text.encode().count(b"\n", 0, error.position)
        raise UnusableText(f"{error.reason} (found #x{error.character:02x})", line) from None


def _reject_duplicate_keys(pairs: list[tuple[str, object]]) -> Mapping[str, object]:
    mapping = dict(pairs)
    if len(mapping) != len(pairs):
        ((duplicate, _),) = Counter(key for key, _ in pairs).most_common(1)
        raise ValueError(f"key {duplicate!r} appears twice")
    return mapping


_DECODER: Final = json.JSONDecoder(
    object_pairs_hook=_reject_duplicate_keys,
    parse_float=lambda number: whole_if_possible(float(number)),
)


def _hints(text: str, error_line: int, first_line: int) -> str:
    """Return hints to append to a syntax error if copying, pasting or a template may have caused the error.

    The function searches line ``error_line`` (counted from 0) and the line before it. ``first_line`` is the
    number that the first line of ``text`` has in the file.
    """
    first = max(error_line - 1, 0)
    lines = text.split("\n", error_line + 1)[first : error_line + 1]
    hint = next(_copy_paste_hints(lines, first_line + first), "")
    if any(_TEMPLATE_MARKER in line for line in lines):
        hint += (
            ". The input looks like a template. Render it first, for example with `helm template`."
        )
    return hint


def _copy_paste_hints(lines: list[str], first_line: int) -> Iterator[str]:
    """Yield a hint for each Markdown code fence, tab, unusual space or invisible character."""
    for number, line in enumerate(lines, first_line):
        if line.startswith("```"):
            yield f". Line {number} is a Markdown code fence, which you must remove"
        for char in dict.fromkeys(line):
            if char == "\t" or (char != " " and unicodedata.category(char) in {"Zs", "Cf"}):
                yield (
                    f". Line {number} contains a {unicodedata.name(char, 'tab').lower()}, which you "
                    "must replace with plain spaces"
                )
