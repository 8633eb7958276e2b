"""The commands with their flags, and the settings of the servers."""

from importlib.metadata import distribution
from typing import Any

import click

from hooks.settings import Only, options_of
from tests.support.compatibility.program import group
from tests.support.compatibility.promise import AT_LEAST, AT_MOST, NEEDED, brief

Json = dict[str, Any]


def commands() -> Json:
    """The scripts that are installed, and what each command takes."""
    scripts = distribution("noderotation").entry_points.select(group="console_scripts")
    program = group()
    context = click.Context(program)
    found = {name: program.get_command(context, name) for name in program.list_commands(context)}
    return {
        **_taken(program),
        "scripts": sorted(one.name for one in scripts),
        "commands": {name: _taken(one) for name, one in found.items() if one is not None},
    }


def _taken(command: click.Command) -> Json:
    arguments = [one for one in command.params if isinstance(one, click.Argument)]
    flags = [one for one in command.params if isinstance(one, click.Option)]
    needed = [one.human_readable_name for one in command.params if one.required]
    told = brief(
        arguments=[one.human_readable_name for one in arguments],
        flags={max(one.opts, key=len): _flag(one) for one in flags},
    )
    return {**told, NEEDED: needed} if needed else told


def _flag(option: click.Option) -> Json:
    """A flag as its user sees it: other spellings, what it takes, and what holds without it."""
    kind, default = option.type, option.default
    takes = "a value, again and again" if option.multiple else "a value"
    told = brief(
        also=sorted(set(option.opts) - {max(option.opts, key=len)}),
        takes="nothing" if option.is_flag else takes,
        choices=[str(choice) for choice in kind.choices] if isinstance(kind, click.Choice) else [],
        default=default if isinstance(default, str | int | float) else None,
    )
    if isinstance(kind, click.IntRange | click.FloatRange):
        told |= {AT_LEAST: kind.min, AT_MOST: kind.max}
    return told


def settings() -> Json:
    """The variables of both servers, with their defaults."""
    servers = {"hook server": None, "eviction server": Only.EVICTION}
    return {
        server: {
            option.variable: {"flag": option.flag, "default": option.default}
            for option in options_of(only)
        }
        for server, only in servers.items()
    }
