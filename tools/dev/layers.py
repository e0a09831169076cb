#!/usr/bin/env python3
"""Who may include whom. Prints each include that breaks a rule as file:line; exit status 1 if there is one.

The rules are those of docs/internals/architecture.md. Every folder may include itself, lib/base and lib/include."""
import pathlib
import re
import sys

LIB = {"base", "crypto", "merkle", "state_tree", "note", "artifact", "event", "record", "receipt", "wire", "client", "recorder", "documents", "workflow", "gate", "watch",
       "config", "policy", "state", "authority", "eligibility", "proof", "rules"}
NODE = {"fastpath", "raft", "store", "ledger", "net", "core", "run"}
LOG = {"log", "source", "audit", "export", "mirror"}
SERVER = {"runtime", "supervisor", "http", "delivery", "api", "serve", "console", "notify", "tiles", "witness",
          "signatures"}
TOOL = LOG | SERVER | {"cli", "explain", "query", "submit", "report", "evidence", "command"}

# Folder -> the folders it may include, all of which stand above it. A file directly in a top-level folder belongs
# to that folder.
MAY = {
    "lib/base": set(),
    "lib/crypto": set(),
    "lib/formats/merkle": {"crypto"},
    "lib/formats/state_tree": {"crypto"},
    "lib/artifact": {"crypto", "merkle"},
    "lib/formats/event": {"crypto", "merkle"},
    "lib/formats/note": {"crypto", "merkle"},
    "lib/governance/policy": {"crypto", "event"},
    "lib/formats/record": {"crypto", "merkle", "event", "policy"},  # a genesis holds the first policy
    "lib/formats/receipt": {"crypto", "merkle", "note", "event", "record"},
    "lib/governance/state": {"crypto", "state_tree", "event"},
    "lib/governance/authority": {"crypto", "event", "policy", "state"},
    "lib/governance/eligibility": {"crypto", "event", "policy", "state", "authority"},
    "lib/governance/proof": {"crypto", "state_tree", "event", "record", "policy", "receipt", "note", "state", "authority", "eligibility"},
    "lib/governance/rules": {"crypto", "event", "record", "policy", "receipt", "state", "authority", "eligibility"},
    "lib/wire": {"crypto", "merkle", "note"},
    "lib/client": {"crypto", "merkle", "note", "event", "record", "receipt", "eligibility", "proof", "wire"},
    "lib/client/documents": {"crypto", "note", "event", "wire"},
    "lib/client/workflow": {"documents", "crypto", "merkle", "note", "artifact", "event", "record", "policy", "client"},
    "lib/client/recorder": {"crypto", "note", "event", "record", "receipt", "client"},
    "lib/client/gate": {"crypto", "note", "artifact", "event", "receipt", "eligibility", "proof", "wire", "client", "workflow"},
    "lib/client/watch": {"crypto", "note", "event", "receipt", "wire", "client", "gate"},
    "lib/config": {"policy", "event"},  # a policy as YAML
    "lib/include": set(),
    "lib/python": set(),
    "node/fastpath": {"crypto"},
    "node/raft": set(),
    "node/store": {"crypto"},
    "node/ledger": {"crypto", "merkle", "state_tree", "event", "record", "policy", "state", "authority", "eligibility", "proof", "rules", "store"},
    "node/net": LIB | {"store", "ledger", "raft"},  # peer_codec encodes the messages of raft.h
    "node/core": LIB | {"raft", "store", "ledger", "net"},  # of net, the messages
    "node/run": LIB | NODE,
    "node": LIB | NODE,
    # Of the node only ledger/replay: docs/internals/decisions/audit-shares-apply.md.
    "tools/tally/cli": LIB,
    "tools/tally/log": LIB | {"cli"},
    "tools/tally/log/source": LIB | {"cli", "log"},
    "tools/tally/log/audit": LIB | {"cli", "log", "source", "ledger"},
    "tools/tally/log/export": LIB | {"cli", "log", "source"},
    "tools/tally/log/mirror": LIB | {"cli", "log", "source", "audit", "export", "ledger"},
    "tools/tally/explain": LIB | {"cli", "log", "source", "audit", "mirror", "ledger"},
    "tools/tally/query": LIB | {"cli", "log", "explain"},
    "tools/tally/submit": LIB | {"cli", "log", "source", "audit", "explain", "query"},
    "tools/tally/report": LIB | {"cli", "log", "audit", "mirror", "query", "ledger"},
    "tools/tally/evidence": LIB | {"cli", "log", "source", "audit", "mirror", "query", "report", "ledger"},
    "tools/tally/server/supervisor": set(),
    "tools/tally/server/http": {"crypto", "wire"},
    "tools/tally/server/runtime": {"cli", "http"},
    "tools/tally/server/delivery": LIB | {"cli", "runtime"},
    "tools/tally/server/signatures": LIB | {"cli"},
    "tools/tally/server/api": LIB | {"signatures", "cli", "log", "mirror", "query", "report", "ledger", "runtime", "http"},
    "tools/tally/server/console": LIB | {"mirror", "cli", "log", "explain", "query", "report", "evidence", "http", "api"},
    "tools/tally/server/notify": LIB | {"signatures", "cli", "source", "mirror", "query", "report", "runtime", "delivery", "ledger"},
    "tools/tally/server/tiles": LIB | LOG | {"cli", "runtime", "http", "ledger"},
    "tools/tally/server/witness": LIB | LOG | {"cli", "report", "runtime", "http", "delivery", "notify", "tiles", "ledger"},
    "tools/tally/server/serve": LIB | LOG | {"signatures", "cli", "runtime", "http", "delivery", "api", "console", "notify", "tiles"},
    "tools/tally/command": LIB | TOOL,
    "tools/signers": {"crypto"},
    "tools/tally": {"cli", "crypto"},
    "tests": LIB | NODE | TOOL,
}

# The node's core is pure: no clock and no I/O. <stdlib.h> is for the memory that raft_open() takes, once.
PURE = {"node/raft": {"stdbool.h", "stddef.h", "stdint.h", "stdlib.h", "string.h", "inttypes.h"}}

# Third-party header (its first path component, or the whole name) -> files that may include it.
THIRD = {
    "openssl": r"lib/crypto/(hash|digest|p256|pubkey|rs256|x509/\w+)\.c|node/net/reader\w+\.[ch]|lib/wire/(tls|http)/\w+\.[ch]|tools/tally/server/http/\w+\.c|tools/tally/static\.c",  # also what others hash and sign with
    "sodium.h": r"lib/crypto/[\w/]+\.c|node/fastpath/known_keys\.c",
    "nng": r"lib/wire/\w+\.[ch]",
    "event2": r"(lib/wire|tools/tally/server)/http/\w+\.c|tests/bench/bench_gateway\.c",
    "llhttp.h": r"tools/tally/server/http/reader\.c",
    "microhttpd.h": r"node/net/monitor_http\.c",
    "rocksdb": r"node/store/store_rocksdb\w*\.[ch]",
    "jansson.h": r"(lib/(artifact|formats/event|formats/record|client/documents|client/workflow)/[\w/]+|tools/tally/\w+/[\w/]+|tools/tally/main|node/main|node/run/memory)\.c",
    "zlib.h": r"lib/artifact/formats/inflate\.c|lib/wire/http/reply\.c",
    "zstd.h": r"lib/artifact/formats/inflate\.c",
    "curl": r"lib/wire/http/transport_curl\.c",
    "p11-kit": r"tools/signers/\w+\.c",
    "yaml.h": r"lib/config/\w+\.c",
    "popt.h": r"tools/tally/cli/cli\.c|node/main\.c",
    "protobuf-c": r"lib/formats/event/(rows/|json/)?\w+\.[ch]|(lib/formats/record|lib/client|lib/client/rpc|lib/governance/policy|node/net)/\w+\.c",
    "check.h": r"tests/.*",
}
GENERATED = r"(lib/formats/event(/rows|/json)?|lib/formats/record|lib/client|lib/client/rpc|lib/governance/policy|node/net)/\w+\.c"

# In tools/tally, only the parser, the commands and main.c see the command line or read an option by name.
COMMAND_LINE_USERS = r"tools/tally/(cli/cli\w*\.[ch]|command/.*|main\.c)"
COMMAND_LINE = re.compile(r'"(cli/)?cli\w*\.h"|\bstruct cli\b|\bcontext_(text|flag|number)\(')

INCLUDE_ROOTS = ("lib", "node", "tools/tally", "tests")
INCLUDE = re.compile(r'\s*#\s*include\s*([<"])([^>"]+)[>"]')


def folder_of(path):
    """The key of MAY for a source file, or None."""
    parts = path.parts
    if parts[0] == "tests":
        return "tests"
    for count in (4, 3, 2, 1):
        key = "/".join(parts[:count])
        if len(parts) > count and key in MAY:
            return key
    return None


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
    own = folder.split("/")[-1]
    homes = [folder_of(pathlib.PurePath(top, name)) for top in INCLUDE_ROOTS if (root / top / name).exists()]
    if not homes or homes[0].split("/")[-1] in {own, "base"} | MAY[folder]:  # no home: it is generated
        return None
    return f"{folder} may include {', '.join(sorted(MAY[folder] | {own, 'base'}))}"


def command_line_fault(name, line):
    """What is wrong with this line of the file with this path, or None."""
    if not name.startswith("tools/tally/") or re.fullmatch(COMMAND_LINE_USERS, name):
        return None
    found = COMMAND_LINE.search(line)
    return found and f"{found[0]}: only command/ reads options; take a struct output and a plain structure instead"


def main():
    root = pathlib.Path(__file__).resolve().parent.parent.parent
    faults = count = 0
    rooms = list(MAY)
    for place, folder in enumerate(rooms):
        for below in MAY[folder] & {room.split("/")[-1] for room in rooms[place + 1:]}:
            print(f"tools/dev/layers.py: {folder} may include {below}, below it in the table: no arrow runs back")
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
                why = command_line_fault(relative.as_posix(), line)
                if why:
                    print(f"{relative}:{number}: {why}")
                    faults += 1
    if count == 0:
        print("no sources found")
        faults = 1
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
