"""The addresses and files on which the launcher and the tests agree."""

import os
from pathlib import Path

from tests.support.checkout import ROOT

HERE = Path(__file__).parent
FOLDER_VARIABLE = "NODEROTATION_NODE_FOLDER"
"""The launcher sets this variable to the only folder that the tests can write to."""
SLEEPER, SERVER, HOOKS_IMAGE = "sleeper", "server", "hooks-image"
"""The launcher builds these two programs and this OCI image layout in the folder."""
MACHINE_IMAGE = "machine-image"
"""A new machine's ``/var/lib`` begins as a copy of this subfolder."""
RESULTS = "results"
KEPT_RESULTS = ROOT / "build" / "e2e-requests"
"""The launcher copies the files in the subfolder ``RESULTS`` here."""

BRIDGE = "pods"
NETWORK = "10.88"
"""The first half of every address on the bridge. The third number identifies a Pod's node."""
ADDRESS = f"{NETWORK}.0.1"
"""The address of the bridge, which the API server and all nodes share."""
SERVICES = "10.96.0.0/16"


def folder() -> Path:
    """Return the writable folder of this run."""
    return Path(os.environ[FOLDER_VARIABLE])
