"""Generates the reference pages that follow from the code (``make reference``)."""

from collections.abc import Callable

from tests.support.checkout import ROOT
from tests.support.repository import flags_page, json_page, metrics_page, reasons_page

FOLDER = ROOT / "docs" / "reference"
GENERATORS: dict[str, Callable[[str], str]] = {
    "flags.md": lambda _: flags_page.generate(),
    "json.md": lambda _: json_page.generate(),
    "observability.md": metrics_page.generate,
    "reasons.md": reasons_page.generate,
}
"""Each generator takes the page as it is, and returns it as it should be."""

if __name__ == "__main__":
    for name, generate in GENERATORS.items():
        path = FOLDER / name
        path.write_text(generate(path.read_text(encoding="utf-8")), encoding="utf-8")
