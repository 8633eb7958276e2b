"""Every link, file and variable that a page names exists."""

import re
import subprocess
from collections import Counter
from os.path import normpath
from pathlib import Path

import pytest

from hooks.settings import OPTIONS
from tests.support.checkout import ROOT
from tests.support.repository.pages import PAGES, anchors

FOR_DEVELOPERS = {"benchmarks", "development", "tests"}


def test_every_variable_that_the_docs_name_is_one_of_serve() -> None:
    texts = [text for path, text in PAGES.items() if FOR_DEVELOPERS.isdisjoint(path.parts)]
    named = {name for text in texts for name in re.findall(r"\bNODEROTATION_[A-Z_]*[A-Z]", text)}
    assert named <= {option.variable for option in OPTIONS.values()}


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_the_links_of_a_page_lead_somewhere(page: Path) -> None:
    for target, anchor in re.findall(r"\]\(((?!\w+:)[^)#\s]*)(?:#([\w-]+))?\)", PAGES[page]):
        there = (ROOT / page.parent / target).resolve() if target else ROOT / page
        assert there.exists(), target
        assert not anchor or anchor in anchors(there.read_text()), (target, anchor)


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_the_files_that_a_page_names_are_there(page: Path) -> None:
    """A newcomer looks for them; names with a placeholder in them are left out."""
    folders = (
        "benchmarks|charts|crds|docs|examples|forecast|hooks|manifests|noderotation|simulator|tests"
    )
    for name in re.findall(rf"`((?:{folders})/[\w./-]*)(?:`|::)", PAGES[page]):
        assert (ROOT / name).exists(), name


def test_the_pages_that_code_and_manifests_name_exist() -> None:
    folders = "charts crds examples hooks manifests noderotation prerequisites"
    search = ["grep", "-rIohE", r"(^|[^/])docs/[a-z0-9/-]+\.md(#[a-z0-9-]+)?", "Makefile"]
    found = subprocess.check_output([*search, *folders.split()], cwd=ROOT, text=True)
    for page, anchor in re.findall(r"(docs/.*\.md)#?(.*)", found):
        assert Path(page) in PAGES
        assert not anchor or anchor in anchors(PAGES[Path(page)]), (page, anchor)


def test_no_page_says_to_ignore_a_warning() -> None:
    advice = r"(?i)(?:\b(?:can|may|safely|to)\s+|[.:]\s+)ignore\s[^.]{0,40}(?:warning|error)"
    for page, text in PAGES.items():
        assert not re.findall(advice, text), page


def test_the_index_links_every_page() -> None:
    folders = (Path("docs"), Path("docs/guides"), Path("docs/reference"), Path("docs/development"))
    pages = {str(page.relative_to("docs")) for page in PAGES if page.parent in folders}
    index = PAGES[Path("docs/README.md")]
    linked = set(re.findall(r"\]\(((?:\w+/)?[\w-]+\.md)", index))
    assert linked == pages - {"README.md"}


def test_no_page_tells_of_how_it_came_about() -> None:
    for page, text in PAGES.items():
        assert not re.findall(r"design[/]|[Ss]eeds? \d|[Ii]ssue #?\d", text), page


@pytest.mark.parametrize("page", PAGES, ids=str)
def test_no_anchor_to_which_the_docs_link_is_ambiguous(page: Path) -> None:
    """A second heading of the same name gets another anchor, so a link would lead to the first."""
    prose = re.sub(r"(?s)```.*?```", "", PAGES[page])
    headings = Counter(anchor for line in prose.splitlines() for anchor in anchors(line))
    linked = {
        anchor
        for source, text in PAGES.items()
        for target, anchor in re.findall(r"\]\(([^)#\s]*)#([\w-]+)\)", text)
        if Path(normpath(source.parent / (target or source.name))) == page
    }
    assert [anchor for anchor in linked if headings[anchor] > 1] == []
