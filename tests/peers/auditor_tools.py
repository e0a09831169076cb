#!/usr/bin/env python3
"""Goal: exports open in an auditor's tools.

Method: CycloneDX's strict validator reads the ML-BOM of every version of a released ledger, and of a running one with
awkward names and licences. LibreOffice Calc, if it is installed, opens the form for Excel in two locales, with every
conversion enabled. Excel itself is not run.
"""

import csv
import io
import json
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))

from support import SOURCE, Cluster, base, check, digest, good, model

from peer_cache import python_packages, skip

NAMES = ("007", "1.10", "12e45", "1234567890123456789", "2026-03-01", "may-6", "true", "3-4")
LICENCES = ("mit", "MIT OR Apache-2.0", "LicenseRef-acme", "llama3.1", "Größe; =1+1", "=1+1", "3/4", "")
SOURCES = ("https://huggingface.co/org/Tiny", "s3://bucket/a%20b", "https://hub.example/a b", "shelf 7", "x://h:80/?a=%")
VALIDATE = """
import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.spdx import is_supported_id
from cyclonedx.validation.json import JsonStrictValidator
validator = JsonStrictValidator(SchemaVersion.V1_6)
for word in sys.argv[1:]:
    if word.endswith(".json"):
        assert (fault := validator.validate_str(open(word).read())) is None, (word, fault)
    else:
        assert is_supported_id(word), word
"""


def write_boms(folder, *source):
    rows = good("tally", "report", "changes", "--json", *source).json()["rows"]
    versions = [row["subject"] for row in rows if row["event"] == "version.registered"]
    check(versions, "the ledger has no version")
    for version in versions:
        text = good("tally", "report", "mlbom", f"--version={version}", *source).out
        bom = json.loads(text)
        defined = [one["bom-ref"] for one in (bom["metadata"]["component"], *bom["components"])]
        used = {ref for one in bom["dependencies"] for ref in (one["ref"], *one["dependsOn"])}
        check(len(set(defined)) == len(defined) and used <= set(defined), f"{version}: {used}, {defined}")
        (folder / f"{bom['serialNumber'][9:]}.json").write_text(text, encoding="utf-8")


def fill(cluster):
    def append(event):
        result = cluster.append("author", event, "--json")
        check(result.status == 0, result.text)
        return result.json()["event_hash"]

    for name, licence in zip(NAMES, LICENCES, strict=True):
        event = base(name)
        event["base_model_registered"].update({"licence": licence} if licence else {})
        event["base_model_registered"].update(source=SOURCES[NAMES.index(name) % len(SOURCES)], revision="a" * 40)
        refs = [{"rel": "REL_BASE", "event_hash": append(event)}]
        append(model(name))
        artifact = {"role": "adapter", "manifest_root": digest(f"adapter {name}"), "size": 1, "file_count": 1}
        payload = {"kind": "VERSION_KIND_ADAPTER", "base_model": f"base/{name}"}
        subject = f"model/{name}/version/1.10"
        append({"subject": subject, "refs": refs, "artifacts": [artifact], "version_registered": payload})


def opened(path, locale):
    """Return the rows that Calc shows. It saves texts with quotation marks, and numbers and times without."""
    reading = f"--infilter=CSV:9,34,65535,1,,{locale},false,true,false,false,false,0,true"
    saving = "csv:Text - txt - csv (StarCalc):9,34,76,1,,0,true,true,false"
    profile = f"-env:UserInstallation=file://{path.parent}/profile"
    good("soffice", profile, "--headless", reading, "--convert-to", saving, "--outdir", path.parent / "saved", path)
    return (path.parent / "saved" / path.name).read_text(encoding="utf-8")


def check_spreadsheet(folder, kind, *source):
    words = ("tally", "report", kind, *source)
    expected = list(csv.reader(io.StringIO(good(*words, "--csv").out.removeprefix("\ufeff"))))
    path = folder / f"{kind}.csv"
    path.write_bytes(subprocess.run([*words, "--excel"], capture_output=True, check=True).stdout)
    for locale in (1033, 1031):  # American English and German
        text = opened(path, locale)
        headings, *rows = csv.reader(io.StringIO(text), delimiter="\t")
        check(len(rows) == len(expected) - 1 > 0, f"{kind}: {len(rows)} rows")
        for row, wanted in zip(rows, expected[1:], strict=True):
            for heading, cell, value in zip(headings, row, wanted, strict=True):
                if heading.endswith("_utc") and value:
                    check(f'"{cell}"' not in text, f"{kind}: {heading} is the text {cell}")
                else:
                    same = cell == value or (heading.endswith("_flop") and float(cell) == float(value))
                    check(same or cell.replace(",'", ",") == value, f"{kind}, {heading}: {cell!r} for {value!r}")


def main():
    python = python_packages("cyclonedx-python-lib[json-validation]==11.14.0") / "python"
    table = Path(SOURCE, "lib/auditor/report/mlbom/licences.c").read_text(encoding="utf-8")
    identifiers = re.findall(r'"([^"]+)"', table[table.index("identifiers[]") : table.index("operators[]")])
    with tempfile.TemporaryDirectory() as name, Cluster(nodes=1) as cluster:
        folder = Path(name)
        with tarfile.open(Path(SOURCE, "tests/released/0e24222/ledger.tar.xz")) as archive:
            archive.extractall(folder / "released")
        released = f"--from-log={folder}/released/log"
        running = (f"--from-log={cluster.urls[0]}", f"--ca={cluster.env['TALLY_CA']}")
        fill(cluster)
        write_boms(folder, released, f"--state={folder}/state")
        write_boms(folder, *running)
        good(python, "-c", VALIDATE, *identifiers, *folder.glob("*.json"))
        if shutil.which("soffice") is None:
            skip("LibreOffice is not installed")
        check_spreadsheet(folder, "inventory", *running)
        check_spreadsheet(folder, "changes", released)
        check_spreadsheet(folder, "compute", released)


main()
