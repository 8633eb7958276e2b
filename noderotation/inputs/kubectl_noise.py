"""This module removes the text that kubectl writes between objects: its messages, and container logs.

Each function keeps the line breaks of what it removes, so that a later error names the right line. Each
function also reports what it removed, by calling ``note`` with a sentence.
"""

import re
from collections.abc import Callable
from typing import Final

from noderotation.inputs.file_text import UnusableText

_LOGS_START: Final = "==== START logs for "
_LOGS: Final = rf"(?m)^{_LOGS_START}(.*) ====\r?$"
_COLOUR: Final = r"\x1b\[[0-9;]*m"
_MESSAGE: Final = rf"""(?mx)^(?:{_COLOUR})*(?:
    # Windows PowerShell wraps what a program writes to standard error in several lines.
    kubectl(?:\.exe)?\ :\ (?:.*\n){{1,20}}?\ +\+\ FullyQualifiedErrorId
    # The last character is never the start of a YAML block, anchor or collection.
    | (?i:warning|error):(?:{_COLOUR})*\ +[^\s|>&{{\[]
    | (?:Warning|WARNING):\ +\[
    | [IWEF]\d{{4}}\ \d\d:\d\d:\d\d\.\d+\s
    | Error\ from\ server | Unable\ to\ connect\ to\ the\ server | The\ connection\ to\ the\ server
    | No\ resources\ found | Flag\ --\S+\ has\ been\ deprecated | Cluster\ info\ dumped\ to
).*"""
_FAILURE: Final = r"(?i)(?:kubectl\S* : )?(?:error|unable|the connection)"
_MAX_QUOTE: Final = 160


def without_logs(text: str, note: Callable[[str], None]) -> str:
    """Return the text without the container logs that ``kubectl cluster-info dump`` writes."""
    if _LOGS_START not in text:
        return text
    parts, position, start_of_logs = [], 0, re.compile(_LOGS)
    containers = []
    while start := start_of_logs.search(text, position):
        # The end marker follows the log directly, so it need not begin a line.
        marker = f"==== END logs for {start[1]} ===="
        end = text.find(marker, start.end())
        if end < 0:
            raise UnusableText(
                "The container log that begins here has no end, so the dump is cut off. Create the "
                "dump again.",
                text.count("\n", 0, start.start()) + 1,
            )
        parts += [text[position : start.start()], "\n" * text.count("\n", start.start(), end)]
        position = end + len(marker)
        containers.append(start[1])
    if containers:
        note(_logs_note(containers))
    return "".join((*parts, text[position:]))


def without_messages(text: str, note: Callable[[str], None]) -> str:
    """Return the text without the warnings and errors that kubectl wrote to standard error."""
    found: list[re.Match[str]] = []

    def blank(message: re.Match[str]) -> str:
        found.append(message)
        return "\n" * message[0].count("\n")

    cleaned = re.sub(_MESSAGE, blank, text)
    failures = [message for message in found if re.match(_FAILURE, _quote(message))]
    if found:
        shown = (failures or found)[0]
        line = text.count("\n", 0, shown.start()) + 1
        what = (
            "a message from kubectl"
            if len(found) == 1
            else f"{len(found)} messages from kubectl, one"
        )
        risk = " kubectl reported an error, so objects may be missing." if failures else ""
        note(f"Skipped {what} in line {line}: {_quote(shown)!r}.{risk}")
    return cleaned


def _quote(message: re.Match[str]) -> str:
    line = re.sub(_COLOUR, "", message[0]).partition("\n")[0].strip()
    return line if len(line) <= _MAX_QUOTE else f"{line[:_MAX_QUOTE]}..."


def _logs_note(containers: list[str]) -> str:
    """Return the note about skipped logs. Each entry is like ``container app of pod shop/web-1``."""
    count = "1 container" if len(containers) == 1 else f"{len(containers)} containers"
    namespaces = {each.rpartition(" ")[2].partition("/")[0] for each in containers}
    text = f"Skipped the logs of {count}."
    if "kube-system" in namespaces and len(namespaces - {"kube-system"}) <= 1:
        text += (
            " Without --all-namespaces, `kubectl cluster-info dump` exports only the Pods of kube-system"
            " and of the current namespace."
        )
    return text
