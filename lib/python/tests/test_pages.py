"""Runs the shell and Python examples of the README and the tutorial, in order, on a sandbox.

This test's environment replaces the `pip install` of each page. tests/process/docs/test_demo.py
runs the README's `cluster/demo`, which is slow.
"""

import os
import sys
from pathlib import Path

import pytest
from support import SOURCE, good


@pytest.mark.parametrize("page", ["README.md", "docs/tutorial.md"])
def test_the_examples_print_what_the_page_shows(page, monkeypatch):
    monkeypatch.setenv("PATH", str(Path(sys.executable).parent), prepend=os.pathsep)
    good(Path(SOURCE, "tests/process/test_story.py"), "--without=cluster/demo", Path(SOURCE, page))
