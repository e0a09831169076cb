#!/usr/bin/env python3
"""Goal: tally-verify.html gives the verdict of `tally verify`, and is green only for a yes without a warning. Method:
one page, opened from its file, gets the conformance suite, the packs of all releases, new evidence and alterations.

Run cluster/verifier first. Firefox needs root, because it runs in a network namespace of its own."""

import argparse
import collections
import contextlib
import hashlib
import json
import os
import random
import sys
import tempfile
import time
from dataclasses import dataclass, replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))
from runner import alterations
from runner.evidence import MARKUP, TRUST, archive, read_folder, write, write_evidence
from runner.verifier_page import BROWSERS, SCRIPTS, Inputs, built, isolate, opened
from support import SOURCE, check, good, run, until

TESTS = Path(SOURCE, "tests")
ANY_AGE = {"max-age": "36500d"}
MISMATCH = 15
P256_ORDER = 0xFFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551


@dataclass
class Native:
    """The result of `tally verify`."""

    status: int
    green: bool
    pack: bool
    fingerprint: str | None


def native(inputs):
    question = [f"--{name}" if value is True else f"--{name}={value}" for name, value in inputs.question.items()]
    files = filter(None, [inputs.evidence, inputs.model])
    result = run("tally", "verify", "--json", f"--trust={inputs.trust}", *question, *files)
    found = result.json() if result.out else {}
    answers = [found] if "approved" in found else found.get("verdicts", [])
    answers = [each for each in answers if not found.get("matches") or each["version"] in found["matches"]]
    yes = all(each.get("approved", each.get("may_run")) and not each["warnings"] for each in answers)
    # A pack is genuine even if the model is another one.
    pack = "verdicts" in found and all(fault["file"] == str(inputs.model) for fault in found["faults"])
    return Native(result.status, result.status == 0 and bool(answers) and yes, pack, found.get("trust_fingerprint"))


def new(evidence, model=None, **question):
    """Return inputs from the files of write_evidence()."""
    return Inputs(Path(TRUST), Path(evidence), model and Path(model), question)


# ---- inputs, each with those for which `tally verify` must give the same result ----


def suite():
    cases = {}
    for path in sorted(TESTS.glob("conformance/verifiers/cases/*/case.json")):
        case, folder = json.loads(path.read_text()), path.parent
        model = folder / case["model"] if "model" in case else None
        cases[folder.name] = Inputs(folder / case["trust"], folder / case["proof"], model, case.get("question", {}))
    return cases


def released_packs(rng, count):
    """Return every pack of the releases' ledgers and `count` of their other packs, as folders and zip files."""
    found = {"ledger": [], "packs": []}
    for kind, packs in found.items():
        for path in sorted(TESTS.glob(f"released/*/{kind}.tar.xz")):
            folder = Path(f"{path.parent.name}-{kind}")
            folder.mkdir()
            good("tar", "-xJf", path, "-C", folder)
            trust = folder / (TRUST if kind == "ledger" else "trust")
            packs += [Inputs(trust, page.parent) for page in sorted(folder.glob("*/evidence.html"))]
        check(packs, f"no {kind}.tar.xz has a pack")
    for inputs in found["ledger"] + rng.sample(found["packs"], min(count, len(found["packs"]))):
        archive(str(inputs.evidence))
        yield inputs
        yield replace(inputs, evidence=Path(f"{inputs.evidence}.zip"))


def new_evidence():
    for pack in "pack-2", "pack-3", "pack-app", "pack-production":
        yield from (new(pack), new(pack + ".zip"))
    for model in "v1", "v2", "v3", "prompts":
        yield from (new(pack, model) for pack in ("pack-2.zip", "pack-app", "pack-production"))
    yield new("revocation.tlog-proof")
    # Each of these folders has two faults with different statuses, which file systems list in different orders.
    case = TESTS / "conformance/verifiers/cases/pack-3-folder"
    pack = read_folder(case / "pack")
    document = min(name for name in pack if "salted" in name and name.endswith(".txt"))
    for number, name in enumerate([document + ".bak", "documents/a", "documents/b", "documents/z"]):
        write(Path(f"renamed-{number}"), {name if each == document else each: data for each, data in pack.items()})
        yield Inputs(case / TRUST, Path(f"renamed-{number}"))


def guesses(cases):
    """Yield inputs without a question, and the same ones with the question for which their proof was made."""
    asked = [new("yes.status", "v2", environment="production"), new("no.status", "v3", environment="production")]
    asked.append(new("twin.status", "v2", environment="production", version="m/twin"))
    names = "3-approved 3-revoked 4-failed 4-twin 4-warning 5-endpoint 5-hosted 5-prompts 5-revoked-hosted 5-too-old"
    for inputs in asked + [cases["status-" + name] for name in names.split()]:
        unasked = replace(inputs, question=ANY_AGE if "max-age" in inputs.question else {})
        yield from ((unasked, inputs), (replace(unasked, model=None), inputs))
    yield new("yes.status", "v1"), new("yes.status", "v1", environment="production")


def altered(rng, count, originals):
    """Yield alterations, of which half are of packs."""
    kinds = [[each for each in originals if each.evidence.is_dir() == is_pack] for is_pack in (False, True)]
    made = []
    for number in range(count):
        inputs = rng.choice(kinds[number % 2])
        if not inputs.evidence.is_dir():
            suffix, content = inputs.evidence.suffix, alterations.of_file(rng, inputs.evidence.read_bytes())
        elif rng.random() < 0.5:
            suffix, content = "", alterations.of_folder(rng, read_folder(inputs.evidence))
        else:
            suffix, content = ".zip", alterations.of_archive(rng, read_folder(inputs.evidence))
        made.append(replace(inputs, evidence=Path(f"altered-{number}{suffix}")))
        write(made[-1].evidence, content)
    return sorted(made, key=lambda each: (str(each.trust), str(each.model)))


def comparisons(options):
    """Return groups of inputs for the page, each with its native result."""
    rng, cases = random.Random(options.seed), suite()
    proofs = [each for name, each in cases.items() if not name.startswith("pack") and native(each).status in (0, 21)]
    packs = [cases[f"pack-{edition}-folder"] for edition in (1, 2, 3)] + [new("pack-2"), new("pack-3")]

    def sample(group):
        inputs = list(group)
        return rng.sample(inputs, min(options.sample, len(inputs))) if options.sample else inputs

    groups = {
        "cases of the suite": sample(cases.values()),
        "released packs": sample(released_packs(rng, options.released_packs)),
        "new packs and receipts": new_evidence(),
        "alterations": altered(rng, options.alterations, proofs + packs),
    }
    results = {name: [(each, native(each)) for each in group] for name, group in groups.items()}
    check(all(found.status == 0 for _, found in results["released packs"]), "a released pack does not verify")
    return results | {"guessed questions": [(unasked, native(asked)) for unasked, asked in guesses(cases)]}


def compare(page, name, group):
    """Return the number of differences."""
    began, differences = time.monotonic(), 0
    for inputs, expected in group:
        shown = page.verify(inputs)
        fingerprint = expected.fingerprint and shown.fingerprint
        if Native(shown.status, shown.tone == "good", shown.pack, fingerprint) != expected:
            differences += 1
            print(f"DIFFERENT: {inputs}\n  {expected}\n  {shown}")
    statuses = dict(sorted(collections.Counter(expected.status for _, expected in group).items()))
    green = sum(expected.green for _, expected in group)
    print(f"  {len(group)} {name} in {time.monotonic() - began:.0f} s: {green} green; statuses {statuses}", flush=True)
    return differences


# ---- the rest of the page ----


def drops(page, with_folders):
    page.choose("model", None)
    for names, status, tone in (
        ([TRUST, "pack-2.zip"], 0, "good"),
        (["no.status"], 21, "bad"),
        (["revocation.tlog-proof"], 0, "plain"),
        (["yes.status", "no.status"], None, "warn"),
        (["open.yaml"], None, "warn"),
        (["pack-2", "v2", TRUST], 0, "good"),
        (["v1"], MISMATCH, "bad"),
    ):
        if with_folders or not any(map(os.path.isdir, names)):
            shown = page.drop(*map(Path, names))
            check((shown.status, shown.tone) == (status, tone), f"after a drop of {names}: {shown}")


def reading(page, downloads):
    """The pack's page shows a prompt as text, and its links work."""
    browser, frame = page.browser, "document.querySelector('#pack iframe')"
    inner = frame + ".contentDocument"
    check(page.verify(new("pack-app.zip")).pack, "the pack's page is not shown")
    browser.wait(f"{inner}?.readyState === 'complete' && {inner}.querySelector('a')")
    check(MARKUP in browser.ask(inner + ".body.textContent"), "the pack's page lacks the prompt")
    check(not browser.ask(f"{inner}.querySelector('img, script') !== null"), "a prompt became markup")
    check(not browser.ask(f"{frame}.sandbox.contains('allow-scripts')"), "scripts may run in the pack's page")

    links = browser.ask(f"[...{inner}.links].map((link) => link.getAttribute('href'))")
    anchor = [link for link in links if link.startswith("#")][-1]
    browser.ask(f"{inner}.querySelector('a[href=\"{anchor}\"]').click()")
    top = f"{inner}.getElementById('{anchor[1:]}').getBoundingClientRect().top"
    browser.wait(f"{frame}.contentWindow.scrollY > 0 && {top} > -2 && {top} < {frame}.clientHeight")
    for folder in "documents/", "receipts/":
        link = next(link for link in links if link.startswith(folder))
        browser.ask(f"{inner}.querySelector('a[href=\"{link}\"]').click()")
        saved, content = downloads / Path(link).name, Path("pack-app", link).read_bytes()
        until(lambda saved=saved, content=content: saved.exists() and saved.read_bytes() == content, f"{link} is saved")


def markup(page):
    for inputs in new(MARKUP), new("yes.status", "v2", environment=MARKUP):
        shown = page.verify(inputs)
        check(shown.tone != "good" and (inputs.question or MARKUP in shown.text), f"{inputs}: {shown}")
        check(page.browser.ask("document.images.length") == 0, f"{inputs}: text became markup")


def limits(page):
    def refused(limit):
        shown = page.shown()
        check(shown.status is None and shown.tone == "warn" and f"at most {limit}" in shown.text, f"{limit}: {shown}")
        page.choose("model", None)
        check(page.verify(new("pack-2.zip")).tone == "good", "the page does not recover from a refusal")

    for role, mib in ("evidence", 1024), ("trust", 1):
        with Path("large").open("wb") as file:
            file.truncate((mib << 20) + 1)
        page.choose(role, Path("large"))
        refused(f"{mib} MiB")
    for role, count in ("evidence", 100000), ("model", 100000):
        page.probe("giveEmptyFiles", role + "-folder", count + 1)
        page.probe("taken")
        refused(f"{count:,} files")


def signature_vectors():
    """Yield the vectors of lib/crypto that platform/crypto.c leaves to the browser. Some have only a key."""
    for line in (TESTS / "unit/crypto/p256_vectors.txt").read_text().splitlines():
        verdict, key, message, signature, name = line.split(" ", 4)
        if key.startswith("0104") and len(key) == 2 * 66:
            if int(signature[64:], 16) <= P256_ORDER // 2:
                yield name, [key[2:], message.strip("-"), signature], verdict == "valid"
            is_point = name not in ("the point is not on the curve", "the point is all zeros", "x is not reduced")
            yield "the key of: " + name, [key[2:], "", ""], is_point
    for row in json.loads((TESTS / "unit/crypto/passkey_vectors.json").read_text())["signatures"]:
        # The other vectors are invalid although their signature is correct.
        if row["name"].startswith("rs256") and row.get("client_data") and "batch" not in row["name"]:
            message = row["authenticator_data"] + hashlib.sha256(bytes.fromhex(row["client_data"])).hexdigest()
            if len(row["signature"]) == 2 * 256:
                yield row["name"], [row["public_key"][2 : 2 + 2 * 256], message, row["signature"]], row["valid"]


def web_crypto(page):
    vectors = list(signature_vectors())
    found = page.browser.ask(f"""(async () => {{
        {(SCRIPTS / "signatures.js").read_text().replace("export ", "")}
        const bytes = (hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
        const rows = {json.dumps([parts for _, parts, _ in vectors])}.map((parts) => parts.map(bytes));
        const signatures = new Signatures();
        for (const parts of rows) signatures.answer(parts, true);
        await signatures.confirm();
        return rows.map((parts) => signatures.answer(parts, false));
    }})()""")
    wrong = [name for (name, _, valid), verdict in zip(vectors, found, strict=True) if verdict is not valid]
    check(not wrong and len(vectors) > 30, f"of {len(vectors)} vectors, Web Crypto differs from lib/crypto in {wrong}")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--browser", choices=BROWSERS, help="use only this browser")
    parser.add_argument("--alterations", type=int, default=1000, metavar="N", help="default: 1000")
    parser.add_argument("--released-packs", type=int, default=1000, metavar="N", help="use only N of packs.tar.xz")
    parser.add_argument("--sample", type=int, metavar="N", help="use only N cases of the suite, and N released packs")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    built("tally-verify.html")
    if options.browser != "chromium":
        isolate()
    with tempfile.TemporaryDirectory(prefix="tally-verifier-") as home, contextlib.chdir(home):
        write_evidence()
        write(Path(MARKUP), {**read_folder(Path("pack-2")), f"receipts/{MARKUP}": b""})
        groups = comparisons(options)
        for name in [options.browser] if options.browser else BROWSERS:
            print(name)
            with opened(name, Path(name)) as page:
                began = time.monotonic()
                web_crypto(page)
                drops(page, with_folders=name == "chromium")
                reading(page, Path(name))
                markup(page)
                limits(page)
                print(f"  Web Crypto, drops, links, markup and limits in {time.monotonic() - began:.0f} s", flush=True)
                differences = sum(compare(page, *group) for group in groups.items())
                check(differences == 0, f"{name} differs from tally verify {differences} times (seed {options.seed})")


main()
