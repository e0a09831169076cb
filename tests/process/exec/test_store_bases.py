#!/usr/bin/env python3
"""Goal: `tally exec --store` gives no yes without a proof, and serves an adapter only on the base that was checked.

Method: a server that lists the copy stands in for a real one. The bases change in their folders, and behind a link.
"""

import json
import os
import shutil
import sys
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from model_formats import whole
from runner.one_address import write_adapter
from runner.release import approve, ledger, promote, record
from runner.store_gate import bytes_read, gate, logs, serves, serving
from support import check, run, until

PROOF, NOT_FOUND = 3, 7
LIVE = "--environment=live"
BASE_SIZE = 8 << 20


def write_base(folder: str, fill: bytes) -> None:
    Path(folder).mkdir(exist_ok=True)
    Path(folder, "weights").write_bytes(fill * BASE_SIZE)


def add_adapter(store: str, name: str, names: str, base: str) -> None:
    """Approve an adapter on `base`, whose configuration `names` a folder."""
    config = write_adapter(Path(name), len(list(Path().iterdir()))) / "adapter_config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"base_model_name_or_path": names}))
    approve(name, base)
    shutil.copytree(name, f"{store}/{name}")


def point(link: str, folder: str) -> None:
    Path("next").symlink_to(folder)
    Path("next").rename(link)


def passed_base() -> str | None:
    variables = dict(line.partition("=")[::2] for line in Path("environment").read_text().splitlines())
    return variables.get("TALLY_CHECKED_BASE_DIR")


def refused(words: str, status: int, says: str) -> None:
    result = run("tally", "exec", LIVE, "--copy=copy", *words.split(), "--", "touch", "ran")
    check(result.status == status and says in result.text and not Path("ran").exists(), f"{words}: {result.text}")


def is_only_reported(options: str, says: str, store: str = "lone", name: str = "orphan") -> None:
    Path("mode").write_text("report\n")
    with gate(f"{LIVE} --store={store} --enforcement-file=mode {options}"):
        serves(name)
        logs(f"{name}: added: tolerated under report, without a yes: {says}")
        Path("mode").write_text("enforce\n")
        logs(f"{name}: removed")


def a_yes_is_withheld_unless_waived() -> None:
    add_adapter("lone", "orphan", "absent", "one")
    refused("--store=lone", NOT_FOUND, "--base=DIR")
    is_only_reported("", "the adapter's base model 'absent'")
    with mock.patch.dict(os.environ, TALLY_TRUST=""):
        refused("--store=lone --any-base", PROOF, "--unverified")
        is_only_reported("--any-base", "a yes needs a proof")
        with gate(f"{LIVE} --store=lone --any-base --unverified"):
            serves("orphan")
    with gate(f"{LIVE} --store=lone --wait"):
        logs("orphan: left out")
        point("absent", "one")
        serves("orphan")


def an_adapter_is_no_base() -> None:
    write_adapter(Path("mid"), 99)
    record("author", "base register --base=mid mid")
    add_adapter("stacked", "top", "mid", "mid")
    for options in "", "--base=./mid", "--base=./mid --copy-base=base-copy":
        refused(f"--store=stacked {options}", NOT_FOUND, "is an adapter")
    is_only_reported("--base=./mid", "", "stacked", "top")
    with gate(f"{LIVE} --store=stacked --base=./mid --any-base"):
        serves("top")


def a_copy_does_not_load_from_its_source() -> None:
    folder = Path("joined/both").resolve()
    folder.parent.mkdir()
    config = write_adapter(Path("both"), 98) / "adapter_config.json"
    config.write_text(json.dumps(json.loads(config.read_text()) | {"base_model_name_or_path": str(folder)}))
    whole("whole")
    shutil.copytree("whole", "both", dirs_exist_ok=True)
    record("author", "register --model=assistant --version=both --base=one --kind=full --any-files both")
    promote("both")
    shutil.copytree("both", folder)
    check(run("tally", "exec", LIVE, str(folder), "--", "true").status == 0, "the folder itself may not run")
    for words in "--store=joined", str(folder):
        refused(words, NOT_FOUND, "without a copy")


def named_bases_are_followed() -> None:
    point("current", "one")
    for name, names in ("a", "one"), ("b", str(Path("one").resolve())), ("linked", "current"):
        add_adapter("store", name, names, "one")
    add_adapter("store", "late", "other", "two")
    write_base("other", b"3")
    with gate(f"{LIVE} --store=store") as process:
        serves("a", "b", "linked")
        logs(f"checking the base model {Path('one').resolve()}")
        logs("late: left out")
        check(passed_base() == str(Path("one").resolve()), f"the server has got the base {passed_base()}")
        check(bytes_read(process) < 2.5 * BASE_SIZE, "a shared base was read for each adapter")
        Path("one/weights").touch()
        write_base("other", b"2")
        serves("a", "b", "late", "linked")  # the first server may have loaded the wrong base
        check(passed_base() is None, "the server has got one base for adapters on two")
        check("removed" not in Path("log").read_text(), "touching a base stopped an adapter")
        point("current", "two")
        serves("a", "b", "late")
        record("author", "base status --base=two --status=revoked --with=keys/approver")
        serves("a", "b")
        write_base("one", b"4")
        logs("waiting until a model may run")
        check(serving() is None, "a server runs on a base that no model may use")
        write_base("one", b"1")
        logs("a: added", 2)
        logs("b: added", 2)


def a_given_base_is_followed() -> None:
    point("current", "one")
    with gate(f"{LIVE} --store=lone --base=./current", "server current"):
        serves("orphan")
        write_base("one", b"2")
        logs("orphan: removed: its base model")
        until(lambda: serving() is None, "the server stops")
        write_base("one", b"1")
        serves("orphan")
        point("current", "two")
        logs("orphan: removed: its base model", 2)
        logs("orphan: left out: --base now leads to another folder")


with ledger(1):
    for each, content in ("one", b"1"), ("two", b"2"):
        write_base(each, content)
        record("author", f"base register --base={each} {each}")
    a_yes_is_withheld_unless_waived()
    an_adapter_is_no_base()
    a_copy_does_not_load_from_its_source()
    named_bases_are_followed()
    a_given_base_is_followed()
