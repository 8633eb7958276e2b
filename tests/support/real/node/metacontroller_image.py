"""An image of the real Metacontroller for the real kubelets."""

import re
from pathlib import Path

from tests.support.real.e2e.programs import metacontroller
from tests.support.real.node.registry import Registry
from tests.support.real.shipped.shell import output


def push_metacontroller(registry: Registry) -> str:
    """Push an image that has the real program at its usual path, and return the image's name."""
    program = metacontroller()
    assert program, "Set METACONTROLLER to the real Metacontroller."
    libraries = re.findall(r"/\S+", output("sh", "-c", 'ldd "$0" || true', program))
    files = {path.lstrip("/"): Path(path).read_bytes() for path in libraries}
    files["usr/bin/metacontroller"] = program.read_bytes()
    registry.push_files("metacontroller", files, [], tag="v4.22.8")
    return f"{registry.fast}/metacontroller:v4.22.8"
