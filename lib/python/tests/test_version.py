"""The package and its importer show the version of the command."""

import subprocess

import pytest

import tally_ledger
from tally_ledger import importer


def test_the_package_has_the_version_of_the_command():
    printed = subprocess.check_output(["tally", "version"], text=True)
    assert printed.startswith(f"tally {tally_ledger.__version__}+")


def test_the_importer_prints_the_version(capsys):
    with pytest.raises(SystemExit):
        importer._parser().parse_args(["--version"])
    assert capsys.readouterr().out == f"tally-import {tally_ledger.__version__}\n"
