#!/usr/bin/env python3
"""Goal: an intact pack verifies, and an altered one never does; the message names each changed file.
Method: a pack of each edition passes through imitations of archivers, file managers, editors and version control, with
and without a seeded alteration."""

import contextlib
import hashlib
import random
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Mapping
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors, tally
from runner.evidence import TRUST, ledger, read_folder, record, release, write, zipped
from support import SOURCE, Result, check, run

Files = Mapping[str, bytes]
INVALID, MALFORMED = 1, 2
PAGE, MARK = "evidence.html", b"\xef\xbb\xbf"
AGAIN = "; get the pack again"
CHANGED = "the file was changed" + AGAIN

CONVERSIONS: dict[str, Callable[[bytes], bytes]] = {
    "CRLF": lambda data: re.sub(rb"\r?\n", b"\r\n", data),
    "LF": lambda data: data.replace(b"\r\n", b"\n"),
    "CR": lambda data: re.sub(rb"\r?\n", b"\r", data),
    "a byte order mark": lambda data: MARK + data,
    "UTF-16": lambda data: data.decode().encode("utf-16"),
    "Windows-1252": lambda data: data.decode().encode("cp1252", "ignore"),
    "a blank line": lambda data: data + b"\n",
    "a final space": lambda data: data.removesuffix(b"\n") + b" \n",
    "no final newline": lambda data: data.removesuffix(b"\n"),
    "no content": lambda _: b"",
    "a Git LFS pointer": lambda data: b"version https://git-lfs.github.com/spec/v1\nsize %d\n" % len(data),
}


def verify(*words: str, trust: str = TRUST) -> Result:
    return run("tally", "verify", f"--trust={trust}", *words)


def deliver(files: Files, *words: str, trust: str = TRUST) -> Result:
    shutil.rmtree("received", ignore_errors=True)
    write(Path("received"), files)
    return verify("received", *words, trust=trust)


def below(prefix: str, files: Files) -> dict[str, bytes]:
    return {prefix + name: data for name, data in files.items()}


def one_of_each_kind(rng: random.Random, pack: Files) -> list[str]:
    names = rng.sample(sorted(pack), len(pack))
    return list({(name.split("/")[0], Path(name).suffix): name for name in names}.values())


def extracted(rng: random.Random, pack: Files) -> tuple[Files, list[str]]:
    """Put a pack into folders among the files of operating systems. Also return the paths that must be named."""
    prefix = rng.choice(["", "pack/", "Prüfung (1)/pack/"])
    added = {"desktop.ini", prefix + ".DS_Store"}
    for name in one_of_each_kind(rng, pack):
        path = Path(prefix + name)
        other = rng.choice(["Thumbs.db", "Icon\r", path.name + ":Zone.Identifier", path.name + "\uf03aZone.Identifier"])
        added |= {str(path.with_name(other)), str(path.with_name("._" + path.name))}
    inside = {f"__MACOSX/{prefix}._{PAGE}", "System Volume Information/IndexerVolumeGuid"}
    named = added | {name.split("/")[0] + "/" for name in inside}
    return below(prefix, pack) | dict.fromkeys(added | inside, b"\0\5\26\7"), sorted(named)


def altered(rng: random.Random, pack: Files, name: str) -> Files:
    """Replace a letter or digit of a file, or move the file to a name that is ignored."""
    files = dict(pack)
    data = files.pop(name)
    if rng.random() < 0.3:
        return files | {name + ":Zone.Identifier": data}
    at = rng.choice([found.start() for found in re.finditer(rb"[b-y0-9]", data)])
    return files | {name: data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]}


def journeys(rng: random.Random, pack: Files, trust: str) -> None:
    expected = deliver(pack, "--json", trust=trust).json()
    for _ in range(3):
        files, named = extracted(rng, pack)
        found = deliver(files, "--json", trust=trust).json()
        check(found["ok"] and found == expected | {"pack": found["pack"], "ignored": named}, f"{named}: {found}")
        check(Path(found["pack"], PAGE).read_bytes() == pack[PAGE], "the result names another folder")
    check("ignored    desktop.ini" in verify("received", trust=trust).out, "the text does not name an ignored file")

    result = deliver({name: CONVERSIONS["CRLF"](data) for name, data in pack.items()}, trust=trust)
    check(result.status == MALFORMED and re.search(rf"{PAGE} and \d+ more: {CHANGED}", result.err), result.text)

    # The receipts agree with each other, and each would verify alone.
    for change in "a blank line", "a final space":
        receipts = {name: CONVERSIONS[change](data) for name, data in pack.items() if name.startswith("receipts/")}
        result = deliver({**pack, **receipts}, trust=trust)
        check(result.status > 0 and result.err.count(CHANGED) == 1, f"{change}: {result.text}")
        check(f" and {len(receipts) - 1} more: {CHANGED}" in result.err, f"{change}: {result.text}")

    for name in one_of_each_kind(rng, pack):
        files, _ = extracted(rng, altered(rng, pack, name))
        result = deliver(files, trust=trust)
        check(result.status > 0 and result.out == "", f"an alteration of {name}: {result.text}")


def conversions(rng: random.Random, pack: Files) -> None:
    write(Path("converted"), pack)
    for name in one_of_each_kind(rng, pack):
        path = Path("converted", name)
        for change, convert in CONVERSIONS.items():
            if convert(pack[name]) == pack[name]:
                continue
            path.write_bytes(convert(pack[name]))
            found = verify("converted", "--json").json()
            faults = [(fault["file"], AGAIN in fault["message"]) for fault in found["faults"]]
            if found["ok"]:
                check(path.suffix == ".salt", f"{change} in {name} is accepted")  # only a salt's digits count
            else:
                check(faults == [(name, True)], f"{change} in {name}: {found['faults']}")
        path.write_bytes(pack[name])


def folders(pack: Files) -> None:
    forged = pack[PAGE].replace(b"alice", b"alica")
    nested, receipt = below("pack/", pack), "receipts/0.tlog-proof"
    for files, words in (
        (nested | {"a.html": forged, "read-first.html": forged}, "read-first.html: anything beside the pack"),
        (nested | {"__MACOSX/read-first.html": forged}, "__MACOSX/: anything beside the pack"),
        (nested | {PAGE: forged}, "receipts: the folder is missing"),
        (nested | below("copy/", pack), "has 2 evidence packs"),
        ({"pack.zip": zipped(pack)}, "is not an evidence pack"),
        ({**pack, "status/other.tlog-proof": pack[receipt]}, "does not belong"),
        ({**pack, PAGE: forged}, "does not match the records"),
        ({**pack, PAGE: pack[PAGE][:4096]}, f"{PAGE}: {CHANGED}"),
        ({**pack, "diff.json": pack["diff.json"][:64]}, f"diff.json: {CHANGED}"),
        ({**pack, receipt: pack[receipt][:512]}, f"{receipt}: {CHANGED}"),
        ({**pack, PAGE: pack[PAGE].replace(b"<!doctype", b"<!DOCTYPE")}, f"{PAGE}: {CHANGED}"),
        ({Path(name).name: data for name, data in pack.items()}, "receipts: the folder is missing"),
        ({name.replace("/", "\\"): data for name, data in pack.items()}, "receipts: the folder is missing"),
    ):
        result = deliver(files)
        check(result.status > 0 and words in result.err and result.out == "", f"{words}: {result.text}")


def archives(pack: Files) -> None:
    own = Path("own.zip").read_bytes()
    check(own == zipped(pack) and verify("own.zip").status == 0, "the zip file has another encoding")
    for data, words in (
        (Path(shutil.make_archive("mailed", "zip", ".", "pack")).read_bytes(), "another program made it; extract it"),
        (Path(shutil.make_archive("mailed", "gztar", ".", "pack")).read_bytes(), "extract it"),
        (own[: len(own) // 2], "changed or damaged"),
        (own.replace(b"\n", b"\r\n"), "changed or damaged"),
        (own.replace(b"\r\n", b"\n"), "changed or damaged"),
        (own.replace(b"alice", b"alica"), "changed or damaged"),
        (pack[PAGE], "only the page"),
    ):
        Path("attachment").write_bytes(data)
        result = verify("attachment")
        check(result.status == MALFORMED and words in result.err, f"{words}: {result.text}")
    shutil.unpack_archive("mailed.zip", "mailed")
    check(verify("mailed").status == 0, "the advice to extract the zip file does not help")


def trust_files(rng: random.Random) -> None:
    lines = [b"# tally-recovery until 1 1", *Path(TRUST).read_bytes().splitlines()]
    digits = hashlib.sha256(b"\n".join(lines) + b"\n").hexdigest()[:32]
    for end in b"\n", b"\r\n", b" \n":
        pasted = b"".join(rng.choice([b"", end, b" \t" + end]) + line + end for line in lines) + end
        Path("pasted.trust").write_bytes(pasted)
        found = verify("pack", "--json", trust="pasted.trust").json()
        check(found["ok"] and len(found["recoveries"]) == 1, f"{end!r}: {found}")
        check(found["trust_fingerprint"].replace(" ", "") == digits, f"{end!r} changes the fingerprint")


def verdicts() -> None:
    clean, troubled = (verify(pack).out.splitlines() for pack in ("pack", "incident.ZIP"))
    labels = ["unaltered", "complete", "history", "recorded", "approved", "served", "unknown", "verdict", "trust"]
    check([line.split()[0] for line in clean[:9]] == labels, clean)
    check("may run in production with no end date" in clean[7] and ", as of 2" in clean[7], clean)
    check("incident" not in clean[7] and troubled[7].endswith("an incident is open"), troubled)
    check(troubled[8].startswith("warning"), troubled)
    several = verify("production").out
    check("5 of the 5 versions below may run in production" in several and several.count("\nanswer ") == 5, several)
    for zone, locale in ("EAST-14", "tr_TR.UTF-8"), ("WEST+11:30", "C.UTF-8"):
        result = run("env", f"TZ={zone}", f"LC_ALL={locale}", "tally", "verify", f"--trust={TRUST}", "pack")
        check(result.out.splitlines() == clean, f"{zone}: {result.text}")


def write_packs() -> Files:
    """Write the packs of today's edition, and return one that has every kind of file."""
    Path("scratch").mkdir()
    with ledger():
        for number in range(1, 5):
            weights = safetensors({"w": ("F32", [2, 2], number)})
            write(Path(f"v{number}"), {"model.safetensors": weights, "system.txt": f"Grüße\n{number}\n".encode()})
            release(str(number), f"--base=tiny-llama --kind=full v{number}")
        command = "env", f"TMPDIR={Path.cwd()}/scratch", "tally", "report", "pack", "--version=m/2", "--out=own.zip"
        check([run(*command).status for _ in range(2)] == [0, INVALID], "the zip file is not written exactly once")
        check(not list(Path("scratch").iterdir()), "temporary files remain")
        tally("report pack --environment=production --out=production")
        record("incident open --incident=i --severity=high --kind=harm --about=model/m/version/2")
        tally("report pack --version=m/2 --out=incident.ZIP")
    shutil.unpack_archive("own.zip", "pack")
    pack = read_folder(Path("pack"))
    check({".json", ".salt", ".txt"} <= {Path(name).suffix for name in pack}, sorted(pack))
    return pack


def main() -> None:
    rng, pack = random.Random(1), write_packs()
    verdicts()
    trust_files(rng)
    archives(pack)
    folders(pack)
    conversions(rng, pack)
    journeys(rng, pack, TRUST)
    for edition in 1, 2, 3:
        case = Path(SOURCE, f"tests/conformance/verifiers/cases/pack-{edition}-folder")
        journeys(rng, read_folder(case / "pack"), str(case / TRUST))
    shutil.unpack_archive(Path(SOURCE, "tests/released/fb83f7a/packs.tar.xz"), "edition-4")
    journeys(rng, read_folder(Path("edition-4/judged")), "edition-4/trust")


with tempfile.TemporaryDirectory(prefix="tally-test-") as home, contextlib.chdir(home):
    main()
