"""A headless Chromium, and a page in it that may neither fail nor load anything from elsewhere."""

import os
import shutil
from collections.abc import Iterator

import pytest
from playwright.sync_api import Browser, Page, expect, sync_playwright

NAMES = (os.environ.get("CHROMIUM", "chromium"), "chromium-browser", "google-chrome")
PATIENCE = 90_000
"""Milliseconds that only what hangs takes."""


@pytest.fixture(scope="session")
def browser() -> Iterator[Browser]:
    program = next(filter(None, map(shutil.which, NAMES)), None)
    if program is None:
        pytest.exit("Chromium is needed: install it, or name its file in CHROMIUM", 1)
    expect.set_options(timeout=PATIENCE)
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(
            executable_path=program, args=["--disable-gpu", "--disable-quic"]
        )


@pytest.fixture
def page(browser: Browser) -> Iterator[Page]:
    errors: list[str] = []
    asked: list[str] = []
    with browser.new_context(viewport={"width": 1440, "height": 900}) as context:
        context.set_default_timeout(PATIENCE)
        opened = context.new_page()
        opened.on("pageerror", lambda error: errors.append(error.message))
        opened.on("console", lambda message: errors.append(message.text))
        opened.on("request", lambda request: asked.append(request.url))
        yield opened
    assert [text for text in errors if "net::ERR_" not in text] == []
    assert [url for url in asked if not url.startswith(asked[0])] == []
