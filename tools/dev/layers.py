#!/usr/bin/env python3
"""Who may include whom. Prints each include that breaks a rule as file:line; exit status 1 if there is one.

The rules are those of docs/internals/architecture.md. Every folder may include itself, lib/base and lib/include.
Every folder outside libtally may include lib/program; the compiler refuses it in the others."""
import pathlib
import re
import sys


def below(top: str, names: str) -> set[str]:
    return {f"{top}/{name}" for name in names.split()}


def auditor(names: str) -> set[str]:
    return below("lib/auditor", names)


def server(names: str) -> set[str]:
    return below("tools/server", names)


CRYPTO = {"lib/crypto"}
MERKLE = CRYPTO | {"lib/formats/merkle"}
EVENT = CRYPTO | {"lib/formats/event"}
FORMATS = MERKLE | below("lib/formats", "event note record stops receipt")
STATE = EVENT | below("lib/governance", "policy state")
GOVERNANCE = STATE | below("lib/governance", "authority eligibility")
CLIENT = FORMATS | below("lib", "wire client governance/eligibility governance/proof")
LIB = CLIENT | GOVERNANCE | below("lib", "artifact config store ledger formats/state_tree")
LIB |= below("lib/governance", "rule_table rules") | below("lib/client", "documents job read workflow recorder")
LIB |= below("lib/gate", "check enforcement replica watch")
HTTP = {"lib/http_server"}
NODE = below("node", "fastpath raft store net core run")
TOOL = LIB | below("lib", "output pending/batch_file pending/pending")
LOG = auditor("log log/source log/audit log/export log/mirror")
ANSWERS = auditor("explain cluster status compare diff compromise review")
SERVER = HTTP | server("runtime delivery signatures")

# Layer -> the layers that it may include, all of which come before it. A file belongs to the longest layer that is its
# folder, a folder above it, or its path without the suffix.
MAY = {
    "lib/base": set(),
    "lib/program": set(),
    "lib/crypto": set(),
    "lib/formats/merkle": CRYPTO,
    "lib/formats/state_tree": CRYPTO,
    "lib/artifact": MERKLE,
    "lib/formats/event": MERKLE,
    "lib/formats/note": MERKLE,
    "lib/governance/policy": EVENT,
    "lib/formats/record": MERKLE | EVENT | {"lib/governance/policy"},  # a genesis holds the first policy
    "lib/formats/stops": EVENT | {"lib/formats/record"},
    "lib/formats/receipt": FORMATS,
    "lib/governance/state": EVENT | {"lib/formats/state_tree"},
    "lib/governance/authority": STATE,
    "lib/governance/eligibility": GOVERNANCE,
    "lib/governance/proof": FORMATS | GOVERNANCE | {"lib/formats/state_tree"},
    "lib/governance/rule_table": FORMATS,
    "lib/governance/rules": FORMATS | GOVERNANCE | below("lib/governance", "proof rule_table"),
    "lib/store": CRYPTO,
    "lib/ledger": FORMATS | GOVERNANCE | below("lib/governance", "proof rule_table rules") | below("lib", "formats/state_tree store"),
    "lib/wire": MERKLE | below("lib/formats", "note receipt"),
    "lib/http_server": CRYPTO | {"lib/wire"},
    "lib/client": CLIENT,
    "lib/client/read": FORMATS | below("lib", "governance/policy governance/eligibility client"),
    "lib/client/documents": FORMATS | below("lib", "wire client/read"),
    "lib/client/job": FORMATS | below("lib", "wire client/documents"),
    "lib/client/workflow": FORMATS | below("lib", "artifact governance/policy client client/documents client/job client/read"),
    "lib/client/recorder": FORMATS | below("lib", "client client/read client/workflow"),
    "lib/gate/enforcement": {"lib/governance/eligibility", "lib/wire"},
    "lib/gate/replica": EVENT | {"lib/wire"},
    "lib/gate/check": CLIENT | below("lib", "artifact governance/state client/read client/workflow gate/enforcement"),
    "lib/gate/watch": FORMATS | below("lib", "artifact wire client client/read gate/check gate/enforcement"),
    "lib/config": EVENT | {"lib/governance/policy"},  # a policy as YAML
    "lib/include": set(),
    "lib/python": set(),
    "node/fastpath": CRYPTO,
    "node/raft": set(),
    "node/store": CRYPTO | {"lib/store"},
    "node/net": LIB | below("node", "store raft"),  # peer_codec encodes the messages of raft.h
    "node/core": LIB | below("node", "raft store net"),  # of net, the messages
    "node/run": LIB | HTTP | NODE,
    "node": LIB | NODE,
    "lib/output": LIB,
    "lib/pending/pending": LIB,
    "lib/pending/batch_file": LIB | {"lib/pending/pending"},
    "lib/pending/waiting": TOOL,
    "lib/cli": TOOL,
    "lib/bucket": TOOL,
    "lib/auditor/log": TOOL,
    "lib/auditor/log/source": TOOL | auditor("log"),
    "lib/auditor/log/audit": TOOL | auditor("log log/source"),
    "lib/auditor/log/export": TOOL | auditor("log log/source"),
    "lib/auditor/log/mirror": TOOL | LOG,
    "lib/auditor/compare": LIB,
    "lib/auditor/explain": TOOL | LOG,
    "lib/auditor/cluster": TOOL | auditor("log"),
    "lib/auditor/compromise": LIB,
    "lib/auditor/status": TOOL | auditor("log explain compromise"),
    "lib/auditor/diff": TOOL | auditor("log compare"),
    "lib/auditor/review": TOOL | auditor("log log/mirror status diff compare compromise"),
    "lib/auditor/report": TOOL | LOG | ANSWERS,
    # A pack's page is a stored format, so it and the verifier use nothing whose wording or decisions may change.
    "lib/auditor/evidence": TOOL | auditor("log compare"),
    "lib/auditor/evidence/write": TOOL | LOG | ANSWERS | auditor("report evidence"),
    "lib/auditor/verify": TOOL | {"lib/cli"} | auditor("log log/export status evidence"),
    "lib/gate/supervisor": set(),
    "lib/gate/models": TOOL | auditor("log"),
    "tools/server/runtime": HTTP | {"lib/output"},
    "tools/server/delivery": TOOL | server("runtime"),
    "tools/server/signatures": TOOL | {"lib/pending/waiting"},
    "tools/server/api": TOOL | LOG | ANSWERS | SERVER | below("lib", "auditor/report bucket pending/waiting"),
    "tools/server/console": TOOL | LOG | ANSWERS | HTTP | auditor("report evidence") | server("api"),
    "tools/server/notify": TOOL | LOG | ANSWERS | SERVER | auditor("report"),
    "tools/server/sign_in": TOOL | HTTP | server("runtime api"),
    "tools/server/signer": TOOL | HTTP | server("runtime api sign_in"),
    "tools/server/tiles": TOOL | LOG | HTTP | server("runtime"),
    "tools/server/witness": TOOL | LOG | SERVER | auditor("report") | server("notify tiles"),
    "tools/server/serve": TOOL | LOG | SERVER | {"lib/bucket"} | server("api console notify sign_in tiles"),
    "tools/tally/command/shell_word": set(),
    "tools/tally/submit": TOOL | LOG | ANSWERS | auditor("explain") | {"lib/pending/waiting", "tools/tally/command/shell_word"},
    "tools/signers": CRYPTO,
}
MAY["tools/tally/command"] = {layer for layer in MAY if layer.startswith(("lib/", "tools/server/", "tools/tally/"))}
MAY["tools/tally"] = CRYPTO | below("lib", "cli output")
MAY["tools/verifier"] = LIB | below("lib", "cli output auditor/status auditor/verify")
MAY["tools/verifier/audit"] = TOOL | LOG | auditor("report") | {"lib/store"}
MAY["tests"] = set(MAY)

# The files that belong to another layer than their folder.
PART_OF = {"lib/auditor/evidence/page/html": "lib/output"}

# The ledger's core knows nothing of models. Whatever MAY allows, it includes only itself and the headers of CORE_USES.
CORE = below("lib", "base program crypto store wire http_server") | below("lib/formats", "merkle state_tree note")
CORE |= below("node", "fastpath raft store net core")
CORE_USES = {
    *below("tally", "err.h verify.h event.h client.h"),  # errors, hashes, signers and the terms of an append
    *below("formats/record", "batch.h block.h"),
    *below("formats/event", "feature.h ledger_config.h level.h"),  # the members and the feature level
    *below("formats/receipt", "config_proof.h links.h trust_chain.h trust_file.h"),
    *below("config", "config.h node_config.h"),
    "client/rpc/proto.h",  # this and the next are helpers for protocol buffers
    "formats/event/canon.h",
    "ledger/ledger.h",  # the results of applying a block
}
# Those headers make the types of events and the kinds of subjects visible, but the core must not tell them apart.
EVENT_MEANING = re.compile(r"\b(?:EVENT|SUBJECT)_[A-Z_]+|\bevent_type\w*")

# Raft is pure: no clock and no I/O. <stdlib.h> is for the memory that raft_open() takes, once.
PURE = {"node/raft": {"stdbool.h", "stddef.h", "stdint.h", "stdlib.h", "string.h", "inttypes.h"}}

# Third-party header (its first path component, or the whole name) -> files that may include it.
THIRD = {
    "openssl": r"lib/crypto/(sha256|digest|md5|p256|rs256|x509/\w+)\.c|node/net/reader\w+\.[ch]|lib/wire/(tls|http)/\w+\.[ch]|lib/http_server/\w+\.c|tools/(tally/static|server/sign_in/jose)\.c",  # also what others hash and sign with
    "sodium.h": r"lib/base/text/base64\.c|lib/crypto/[\w/]+\.c|tools/verifier/platform/crypto\.c|node/fastpath/known_keys\.c",
    "nng": r"lib/wire/\w+\.[ch]",
    "event2": r"lib/(wire/http/url|http_server/\w+)\.c|tests/bench/bench_gateway\.c",
    "llhttp.h": r"lib/http_server/reader\.c",
    "rocksdb": r"node/store/store_rocksdb\w*\.[ch]",
    "jansson.h": r"(lib/(artifact|formats/event|formats/record|client/documents|client/read|client/recorder|client/workflow|base)/[\w/]+|lib/gate/check/(known_members|last_answer|seen_stop|stop_store)|lib/wire/http/job_token|lib/client/server_link|lib/client/job/\w+|lib/ledger/views/naming|(lib/(auditor|bucket|cli|gate/models|output|pending)|tools/server|tools/tally/\w+)/[\w/]+|tools/tally/main|tools/verifier/(audit/)?\w+|node/main|node/run/memory)\.c",
    "zlib.h": r"lib/artifact/formats/inflate\.c|lib/wire/http/client\.c",
    "utf8proc.h": r"lib/base/(bytes|text/\w+)\.c|tools/server/console/search_text\.c|tests/unit/base/test_encoding\.c",
    "zstd.h": r"lib/artifact/formats/zstandard\.c",
    "curl": r"lib/wire/http/(proxy|transport)\.c",
    "cjose": r"tools/server/sign_in/jose\.c",
    "expat.h": r"lib/bucket/s3\.c",
    "p11-kit": r"tools/signers/\w+\.c",
    "yaml.h": r"lib/config/\w+\.c",
    "popt.h": r"lib/cli/cli\.c|node/main\.c",
    "protobuf-c": r"lib/formats/event/(rows/|json/)?\w+\.[ch]|(lib/formats/record|lib/client|lib/client/rpc|lib/governance/policy|node/net)/\w+\.c",
    "check.h": r"tests/.*",
}
GENERATED = r"(lib/formats/event(/rows|/json)?|lib/formats/record|lib/client|lib/client/rpc|lib/governance/policy|node/net)/\w+\.c"

# Of the folders that make up the program tally, only the parser, the commands and main.c see the command line or read
# an option by name.
PROGRAM = r"(lib/(auditor|bucket|cli|gate/models|gate/supervisor|output|pending)|tools/(server|tally))/"
COMMAND_LINE_USERS = r"(lib/cli|lib/auditor/verify|tools/tally/command)/.*|tools/tally/main\.c"
COMMAND_LINE = re.compile(r'"(cli/)?cli\w*\.h"|\bstruct cli\b|\bcontext_(text|flag|number)\(')

INCLUDE_ROOTS = ("lib", "node", "tools/tally", "tools", "tests")
INCLUDE = re.compile(r'\s*#\s*include\s*([<"])([^>"]+)[>"]')


def folder_of(path):
    """The key of MAY for a source file, or None."""
    keys = (key.as_posix() for key in (path.with_suffix(""), *path.parents))
    return next((PART_OF.get(key, key) for key in keys if key in MAY or key in PART_OF), None)


def fault(path, root, folder, kind, name):
    """What is wrong with this include, or None."""
    first = name.split("/")[0]
    text = path.relative_to(root).as_posix()
    if name.endswith(".pb-c.h"):
        if folder == "tests" or re.fullmatch(GENERATED, text):
            return None
        return "generated headers belong to .c files of lib/formats/event, lib/formats/record, lib/client, lib/governance/policy and node/net"
    if kind == "<":
        if first in THIRD and folder != "tests" and not re.fullmatch(THIRD[first], text):
            return f"<{first}> may be included by {THIRD[first]}"
        if folder in PURE and first != "tally" and name not in PURE[folder]:
            return f"{folder} is pure and includes no <{name}>"
        return None
    if "/" not in name:
        return None if (path.parent / name).exists() else f'no "{name}" beside this file'
    homes = [folder_of(pathlib.PurePath(top, name)) for top in INCLUDE_ROOTS if (root / top / name).exists()]
    if not homes or homes[0] in {folder, "lib/base", "lib/program"} | MAY[folder]:  # no home: it is generated
        return None
    return f"{folder} may not include {homes[0]}"


def command_line_fault(name, line):
    """What is wrong with this line of the file with this path, or None."""
    if not re.match(PROGRAM, name) or re.fullmatch(COMMAND_LINE_USERS, name):
        return None
    found = COMMAND_LINE.search(line)
    return found and f"{found[0]}: only command/ reads options; take a struct output and a plain structure instead"


def core_fault(root: pathlib.Path, folder: str, line: str) -> str | None:
    """How this line of a file in this layer brings knowledge of models into the ledger's core, or None."""
    if folder not in CORE:
        return None
    if meaning := EVENT_MEANING.search(line):
        return f"{meaning[0]}: the ledger's core must treat all events alike; decide this in lib/ledger or lib/governance"
    include = INCLUDE.match(line)
    if not include or include[2] in CORE_USES:
        return None
    for top in (*INCLUDE_ROOTS, "lib/include"):
        header = pathlib.PurePath(top, include[2])
        if (root / header).exists() and folder_of(header) not in CORE:
            return f"{include[2]}: the ledger's core may include only itself and the headers of CORE_USES"
    return None


def main():
    root = pathlib.Path(__file__).resolve().parent.parent.parent
    faults = count = 0
    rooms = list(MAY)
    for place, folder in enumerate(rooms):
        for other in MAY[folder] - set(rooms[:place + 1]):
            print(f"tools/dev/layers.py: {folder} may include {other}, which is not before it in the table")
            faults += 1
    for top in ("lib", "node", "tools", "tests"):
        for path in sorted((root / top).rglob("*.[ch]")):
            relative = path.relative_to(root)
            folder = folder_of(relative)
            count += 1
            if folder is None:
                print(f"{relative}: no rule for this folder; add one to tools/dev/layers.py")
                faults += 1
                continue
            for number, line in enumerate(path.read_text().splitlines(), 1):
                found = INCLUDE.match(line)
                why = found and fault(path, root, folder, found[1], found[2])
                if why:
                    print(f"{relative}:{number}: {found[2]}: {why}")
                    faults += 1
                why = command_line_fault(relative.as_posix(), line) or core_fault(root, folder, line)
                if why:
                    print(f"{relative}:{number}: {why}")
                    faults += 1
    if count == 0:
        print("no sources found")
        faults = 1
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
