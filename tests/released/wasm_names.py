"""The interface of the WebAssembly module (docs/reference/wasm.md), as a list for test_bindings.py.

The list has the exports and imports with their types. It also has the status, the requests and the output of every
command for some cases of the conformance suite, whose files never change."""

import datetime
import io
import json
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path

from support import check, good

HERE = Path(__file__).resolve().parent
CASES = HERE.parent / "conformance/verifiers/cases"
TYPE, IMPORT, FUNCTION, MEMORY, EXPORT = 1, 2, 3, 5, 7  # the ids of sections
VALUE_TYPES = {0x7F: "i32", 0x7E: "i64", 0x7D: "f32", 0x7C: "f64"}

YES, NO = "status-7-deployed", "status-7-revoked"
STATUSES = [YES, NO, "status-7-named-application", "status-7-small-run", "status-7-retracted", "status-5-prompts"]
STATUSES += ["status-3-root"]
OTHER_PROOFS = ["receipt-release-fb83f7a", "receipt-denied", "pack-5-version", "fork-proven"]
RECEIPTS = ["p256", "passkey-rs256", "passkey-es256-invalid", "denied", "void", "tick", "release-unwitnessed"]
# The case whose folder a command sees, and the command.
COMMANDS = [
    (YES, "interface"),
    (YES, "no-such-command"),
    (YES, "trust ledger.trust"),
    ("receipt-witnessed", "trust ledger.trust"),
    (YES, "files model model"),
    (YES, "files whole model"),
    ("receipt-model", "registration --describe=version model"),  # large enough for the host to hash it
    (YES, "registration --describe=base --any-files model"),
    ("status-5-prompts", "registration --describe=prompts model"),
    *((f"receipt-{name}", "receipts ledger.trust receipt.tlog-proof") for name in RECEIPTS),
]
# The options that no other call has. Only their status is listed.
OPTIONS = [
    "registration --describe=version --kind=adapter --level=6 --withhold=*.json model",
    "registration --describe=version --store-anyway=*.json model",
    "registration --describe=version --merges=m/1,m/2 model",
    "registration --describe=version --quantises=m/1 model",
    "verify --trust=ledger.trust --endpoint=east --max-age=36500d --quiet --proof=proof.status --adapter=model",
    "verify --trust=ledger.trust --endpoint=east --max-age=36500d --dir=model proof.status",
    "verify --no-such-option",
]


class Reader(io.BytesIO):
    """Reads the binary format of WebAssembly. Node.js does not tell the types of imports."""

    def number(self) -> int:
        more, low = divmod(self.read(1)[0], 128)
        return low + 128 * self.number() if more else low

    def sized(self) -> bytes:
        return self.read(self.number())

    def vector(self, item) -> list:
        return [item(self) for _ in range(self.number())]

    def signature(self) -> str:
        self.read(1)
        return " -> ".join("(" + ", ".join(VALUE_TYPES[each] for each in self.sized()) + ")" for _ in range(2))

    def named(self) -> tuple[str, int, int]:
        """Return a name, a kind (0 for a function) and an index."""
        return self.sized().decode(), self.number(), self.number()


def linkage(module: Path) -> Iterator[str]:
    file, sections = Reader(module.read_bytes()[8:]), {}
    while section := file.read(1):
        sections[section[0]] = Reader(file.sized())
    types = sections[TYPE].vector(Reader.signature)
    imports = sections[IMPORT].vector(lambda reader: (reader.sized().decode(), *reader.named()))
    check(all(kind == 0 for _, _, kind, _ in imports), f"{module} imports something other than functions")
    # They share a line, because a further import breaks a host too. Only those of WASI are free to change.
    own = [f"{source}.{name}{types[index]}" for source, name, _, index in imports if source != "wasi_snapshot_preview1"]
    yield "imports: " + "; ".join(sorted(own))
    functions = [index for *_, index in imports] + sections[FUNCTION].vector(Reader.number)
    for name, kind, index in sections[EXPORT].vector(Reader.named):
        yield f"export: {name}{'' if kind else types[functions[index]]}"
    _count, flags, _minimum, maximum = (sections[MEMORY].number() for _ in range(4))
    yield f"memory: flags {flags}, at most {maximum} pages"


def members(value: object, path: str) -> Iterator[str]:
    """Yield each member with its value. Sentences, which may be reworded, and long texts have only their type."""
    if isinstance(value, dict):
        for key, member in value.items():
            yield from members(member, f"{path}.{key}")
    elif isinstance(value, list):
        yield f"{path} is a list"
        for item in value:
            yield from members(item, path + "[]")
    elif isinstance(value, str) and not re.fullmatch(r"\S{0,64}", value):
        yield f"{path} is {'hexadecimal' if re.fullmatch('[0-9a-f]+', value) else 'text'}"
    else:
        yield f"{path} = {json.dumps(value)}"


def case_of(name: str) -> dict:
    return json.loads((CASES / name / "case.json").read_text())


def call(name: str, words: list[str], now: str | None = None, response: dict | None = None) -> dict:
    now_ms = int(datetime.datetime.fromisoformat(now or case_of(name)["now"]).timestamp() * 1000)
    return {"folder": str(CASES / name), "words": words, "now_ms": now_ms, "response": response}


def question(name: str) -> list[str]:
    case = case_of(name)
    options = [f"--{key}" if value is True else f"--{key}={value}" for key, value in case.get("question", {}).items()]
    return ["--trust=ledger.trust", *options, *(["model"] if "model" in case else [])]


def checks(verified: dict[str, dict]) -> Iterator[tuple[str, dict]]:
    """Yield calls of `check` at the time of each status proof, with the response that a server would have sent."""
    for name in STATUSES:
        result = verified[f"{name}: verify"]
        found = json.loads(result["out"] or "{}")
        members = "manifest_root", "reason", "why", "cause", "environment", "model", "version"
        answer = {key: found.get(key) for key in members}
        unproven = {"answer": answer | {"status": result["status"]}}
        response = unproven | {"proof": (CASES / name / "proof.status").read_text(encoding="utf-8")}
        words = ["check", *(word for word in question(name) if not word.startswith("--max-age"))]
        now = found.get("as_of")
        yield f"{name}: check", call(name, words, now, response)
        if name in (YES, NO):
            yield f"{name}: check without a proof", call(name, [*words, "--json", "--quiet"], now, unproven)
        if name == YES:
            yield f"{name}: check with an old proof", call(name, words, "2100-01-01T00:00:00Z", response)
            for option in "--seen-size=1000000", "--seen-recovered-ms=1":
                yield f"{name}: check {option}", call(name, [*words, option], now, response)


def run(module: Path, calls: dict[str, dict]) -> dict[str, dict]:
    with tempfile.NamedTemporaryFile("w") as file:
        json.dump(list(calls.values()), file)
        file.flush()
        return dict(zip(calls, good("node", HERE / "wasm_host.mjs", module, file.name).json(), strict=True))


def names(module: Path) -> Iterator[str]:
    yield from linkage(module)
    calls = {f"{name}: {line}": call(name, line.split()) for name, line in COMMANDS}
    calls |= {line: call(YES, line.split()) for line in OPTIONS}
    for name in STATUSES + OTHER_PROOFS:
        calls[f"{name}: verify"] = call(name, ["verify", "--json", case_of(name)["proof"], *question(name)])
    results = run(module, calls)
    results |= run(module, dict(checks(results)))
    for label, result in results.items():
        yield f"{label}: status {result['status']}"
        if label not in OPTIONS:
            yield from members(json.loads(result["out"] or "null"), f"{label}: output")
        for request in result["requests"]:
            yield from members(request, f"{label}: request")
        yield from (f"import called: {name}" for name in result["imports"])
