#!/usr/bin/env python3
"""console_picture.py BIN_DIR: regenerate the pictures of the review page on the demo ledger.

BIN_DIR has the programs tally and tallyd. The command needs Chromium, and installs pngquant.
"""

import importlib
import os
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PICTURE = ROOT / "docs/guides/console.png"
CROPPED = ROOT / "docs/review.png"  # for the README: the changed prompt, beside the decision
SIZE_MAX = 200_000
WIDTH = 1240
PAGE = "#/review/dispute-assistant/2/production"
LOADED = """document.querySelector('#review-status .proven')
    && document.querySelectorAll(':is(#summary, #about-model) .document').length === 2
    && !document.querySelector('#summary .checking, #diff .checking')"""


def compress(picture: Path) -> None:
    subprocess.run(["pngquant", "--force", "--nofs", "--speed=1", "--output", picture, picture], check=True)
    size = picture.stat().st_size
    if size > SIZE_MAX:
        sys.exit(f"{picture} has {size} bytes, but the limit is {SIZE_MAX}; capture a smaller part of the page")
    print(f"{picture}: {size} bytes")


def main(arguments: list[str]) -> None:
    if len(arguments) != 1 or not Path(arguments[0], "tally").is_file():
        sys.exit(__doc__)
    os.environ["PATH"] = f"{Path(arguments[0]).resolve()}{os.pathsep}{os.environ['PATH']}"
    if not shutil.which("pngquant"):
        subprocess.run([ROOT / "tools/dev/install", "pngquant"], check=True)
    sys.path += [str(ROOT / "cluster"), str(ROOT / "tests/process")]
    demo, runner = importlib.import_module("demo_ledger"), importlib.import_module("runner.browser")
    with demo.demo_ledger() as ledger, ledger.console() as url, runner.Browser("--disable-lcd-text") as browser:
        browser.look(WIDTH, 3000)
        browser.call("Page.navigate", url=url + PAGE)
        browser.wait("document.getElementById('use-local')")
        browser.ask("loaded('sign/identity.js').then(({ remember }) => remember('risk-officer'))")
        browser.ask("document.getElementById('use-local').click()")
        browser.wait(LOADED)
        bottom = browser.ask("document.querySelector('.diff-file:nth-child(3)').getBoundingClientRect().bottom")
        browser.look(WIDTH, int(bottom) + 6)
        browser.picture(str(PICTURE), whole=False)
        top = browser.ask("document.getElementById('diff').getBoundingClientRect().top") - 15
        bottom = browser.ask("document.querySelector('.diff-file').getBoundingClientRect().bottom")
        browser.look(WIDTH, int(bottom - top) + 7)
        browser.ask(f"scrollTo(0, {top})")
        browser.picture(str(CROPPED), whole=False)
    compress(PICTURE)
    compress(CROPPED)


if __name__ == "__main__":
    main(sys.argv[1:])
