"""Define the flags with which the user asks ``noderotation plan`` about a part of the cluster."""

from collections.abc import Sequence
from typing import Final

import click

from noderotation.flags.shared import Flags, all_flag, combined, grouped
from noderotation.forecast.selection import Question


def _only_once(_: click.Context, _flag: click.Parameter, values: Sequence[str]) -> str | None:
    if len(values) > 1:
        raise click.BadParameter(
            f"The flag takes one name, but got {values[0][:64]!r} and {values[1][:64]!r}. Run the"
            " command once for each name."
        )
    return values[0] if values else None


def _name_flag(*names: str, description: str, metavar: str = "NAME") -> Flags:
    return click.option(
        *names, metavar=metavar, multiple=True, callback=_only_once, help=description
    )


question_flags: Final = combined(
    _name_flag("--pool", description="Show only what happens in this NodePool."),
    _name_flag("--node", description="Show only what happens to this Node or NodeClaim, and why."),
    _name_flag(
        "--workload",
        metavar="NAMESPACE/NAME",
        description="Show only when the Pods of this workload move, and whether the workload is down.",
    ),
    _name_flag(
        "-n",
        "--namespace",
        description="List what the workloads of this namespace must change to survive a drain.",
    ),
    click.option(
        "--next-window",
        is_flag=True,
        help="Show only what happens until the end of each NodePool's open or next maintenance window.",
    ),
    all_flag("Show every node, window and finding, instead of one screen.", "complete"),
    grouped("question", Question),
)
