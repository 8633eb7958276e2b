"""Writes noderotation's log lines and exports its Prometheus metrics.

A sync first sends its patches and deletes to the API server, and only then logs and updates metrics.
"""

import importlib
import sys

# If rich is installed, structlog loads it for coloured tracebacks, which JSON lines never have. That costs
# 5 MB and a tenth of the start-up time. None in sys.modules makes an import fail, which structlog tolerates.
if "rich" not in sys.modules:
    sys.modules["rich"] = None  # type: ignore[assignment]
    try:
        importlib.import_module("structlog")
    finally:
        del sys.modules["rich"]
