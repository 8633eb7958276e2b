"""Generates docs/reference/flags.md from the commands' help and the servers' settings."""

import inspect
import re
from collections import defaultdict
from collections.abc import Iterable

import click

from hooks.settings import OPTIONS, Only, Option, options_of
from noderotation.commands.main import COMMANDS, group

_INTRODUCTION = """\
# Flags and settings

<!-- `make reference` generates this page. To change it, edit the commands' help, or Settings in
hooks/settings.py. -->

This page has what `noderotation COMMAND --help` prints.
[Commands](../guides/commands.md) shows how to use them.
"""
_SETTINGS = """\
## Server settings

Set these environment variables in the Helm value `env`, or in [your kustomize
overlay](../guides/install-options.md#changing-it). Each variable also has a flag of `serve` that overrides
it, such as `--log-level` for `NODEROTATION_LOG_LEVEL`. If you set `NODEROTATION_SUSPEND` in your shell, the
other commands assume that rotations are suspended.
"""
_SHARED_BY = 3
"""A flag that so many commands have is described only once."""


def generate() -> str:
    """Return the whole page."""
    flags = {name: _flags_of(name) for name in sorted(COMMANDS)}
    users = defaultdict(list)
    for name, rows in flags.items():
        for row in rows:
            users[row].append(name)
    shared = {row: names for row, names in users.items() if len(names) >= _SHARED_BY}
    shared_rows = [(*row, ", ".join(f"`{e}`" for e in names)) for row, names in shared.items()]
    parts = [_INTRODUCTION, "## Shared flags\n", table(("Flag", "Effect", "Commands"), shared_rows)]
    for name, rows in flags.items():
        parts += [f"## `{name}`\n", _description(name)]
        if own := [row for row in rows if row not in shared]:
            parts.append(table(("Flag", "Effect"), own))
    settings = map(_setting, OPTIONS.values(), options_of(Only.EVICTION).values(), strict=True)
    return "\n".join([*parts, _SETTINGS, table(("Variable", "Default", "Meaning"), settings)])


def table(heading: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    """Return a Markdown table."""
    lines = [f"| {' | '.join(row)} |\n".replace("|  |", "| |") for row in (heading, *rows)]
    return "".join([lines[0], "|---" * len(heading) + "|\n", *lines[1:]])


def _context(name: str) -> click.Context:
    command = group.get_command(click.Context(group), name)
    assert command is not None
    return click.Context(command, info_name=name)


def _description(name: str) -> str:
    context = _context(name)
    usage = " ".join(["noderotation", name, *context.command.collect_usage_pieces(context)])
    return f"`{usage}`\n\n{_with_code(inspect.cleandoc(context.command.help or ''))}\n"


def _flags_of(name: str) -> list[tuple[str, str]]:
    context = _context(name)
    of_settings = {
        f"--{each.variable.split('_', 1)[1].lower().replace('_', '-')}" for each in OPTIONS.values()
    }
    rows = []
    for option in context.command.params:
        record = option.get_help_record(context) if isinstance(option, click.Option) else None
        if record is None or (name == "serve" and option.opts[0] in of_settings):
            continue
        flag, effect = record
        effect = re.sub(r" *\[default: ([^;\]]*).*\]$", r" The default is `\1`.", effect)
        effect = re.sub(r" *\[[^\]]*<=[^\]]*\]$", "", effect)
        if isinstance(option.type, click.IntRange | click.FloatRange):
            effect += f" The range is {option.type.min} to {option.type.max}."
        rows.append((f"`{flag}`".replace("|", r"\|"), _with_code(effect)))
    return rows


def _with_code(text: str) -> str:
    """Return the text with each flag in backticks, unless it is already part of a command."""
    return re.sub(
        r"(`[^`]*`)|(--only eviction|--output [a-z]+|--[a-z][a-z-]*)",
        lambda found: found[1] or f"`{found[2]}`",
        text,
    )


def _setting(hook: Option, eviction: Option) -> tuple[str, str, str]:
    default = f"{_default(hook)}, or {_default(eviction)} with `--only eviction`"
    if hook.default == eviction.default:
        default = _default(hook)
    return f"`{hook.variable}`", default, _with_code(hook.meaning)


def _default(option: Option) -> str:
    if option.default is None:
        return "required"
    return f"`{option.default}`" if option.default else "none"
