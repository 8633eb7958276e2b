"""Generates docs/reference/json.md from the code that builds each command's JSON output."""

from collections.abc import Iterator

from noderotation.commands.main import COMMANDS
from noderotation.output.history.history_data import RECORD_COLUMNS
from tests.support.repository.json_members import Member, printed_by

_INTRODUCTION = """\
# JSON output

<!-- `make reference` generates this page. To change a description, edit the comment above the member's key
in the code. -->

With `--output json`, a command prints one object. Times are in RFC 3339 and UTC, and durations are in
seconds. `[]` marks a list. A member that does not apply is null or absent. Members [keep their
names](../guides/upgrade.md#what-stays-the-same), but a release may add more. `notes` has remarks for people
about the input or the policies.

With `--output csv`, times are in UTC too, whatever `--timezone` says. The verdict of `report` and the gaps
in the history go to standard error. Names that a spreadsheet would misread, such as `1e5`, get a leading
apostrophe, so use JSON for exact names.
"""
_ALSO_PRINTED_BY = {
    "demo": "noderotation.simulator.demo.command",
    "doctor": "noderotation.doctor.report",
    "plan": "noderotation.output.answers.render",
}
_REMARKS = {
    "history": "`--output csv` has a row for each record, with the columns {}.".format(
        ", ".join(f"`{name}`" for name in RECORD_COLUMNS)
    ),
    "report": (
        "`--output csv` has a row for each entry of `nodes[]`, oldest first, with the same columns. With"
        " `--image` but no `--max-age`, it has only the nodes that had the image or may have it."
        " `gaps[]` and `incidents[]` are as in `history`, apart from the members below."
    ),
    "status": "With `--watch`, the command prints one object on each line.",
}


def output_of(command: str) -> Member:
    """Return the members that the command can print."""
    modules = [] if command == "demo" else [f"noderotation.commands.{command}"]
    if command in _ALSO_PRINTED_BY:
        modules.append(_ALSO_PRINTED_BY[command])
    return printed_by(modules)


def generate() -> str:
    """Return the whole page."""
    parts = [_INTRODUCTION]
    for command in sorted(COMMANDS):
        output = output_of(command)
        if not output.members:
            continue
        parts.append(f"## `{command}`\n")
        parts.append(f"The object has {_names(output)}. {_REMARKS.get(command, '')}".strip() + "\n")
        if rows := list(_rows(output, "", {})):
            parts.append("\n".join(["| Member | Meaning |", "|---|---|", *rows, ""]))
    return "\n".join(parts)


def _name(name: str, member: Member) -> str:
    return f"{name}[]" if member.is_list and member.members else name


def _names(parent: Member) -> str:
    return ", ".join(f"`{_name(*each)}`" for each in parent.members.items())


def _rows(parent: Member, prefix: str, shown: dict[str, str]) -> Iterator[str]:
    """Yield a row for each member that has a description or members.

    ``shown`` has the first path of each object and of each description, so that none is printed twice.
    """
    for name, member in parent.members.items():
        path = prefix + _name(name, member)
        sentences = []
        if member.description and shown.setdefault(name + member.description, path) == path:
            sentences.append(member.description)
        first = shown.setdefault(repr(member.members), path)
        if member.members:
            sentences.append(f"Has {_names(member)}." if first == path else f"As `{first}`.")
        if sentences:
            yield f"| `{path}` | {' '.join(sentences)} |"
        if first == path:
            yield from _rows(member, f"{path}.", shown)
