"""All that people and programs name of this software, as it is today, in parts with a file each."""

from collections.abc import Callable, Mapping
from types import MappingProxyType
from typing import Any, Final

from tests.support.compatibility.clusters import Cluster
from tests.support.compatibility.surface.checkout import chart_values, resource, targets
from tests.support.compatibility.surface.commands import commands, settings
from tests.support.compatibility.surface.manifests import manifests
from tests.support.compatibility.surface.outputs import outputs
from tests.support.compatibility.surface.servers import servers

PARTS: Final[Mapping[str, Callable[[Cluster], dict[str, Any]]]] = MappingProxyType(
    {
        "commands": lambda _idle: commands(),
        "settings": lambda _idle: settings(),
        "outputs": outputs,
        "servers": servers,
        "rotationpolicies": lambda _idle: resource(),
        "manifests": lambda _idle: manifests(),
        "chart": lambda _idle: chart_values(),
        "make": lambda _idle: targets(),
    }
)
"""Each is told of a cluster on which nothing goes on, for those that need one."""
