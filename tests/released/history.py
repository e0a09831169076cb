"""A history with findings, overrides, deployments and aliases, which each release with status proofs has recorded.

It needs a ledger with the default policy and the environment production. Each artifact is a folder in the
current directory, and the tables give the exit status of `tally check` for it."""

import hashlib
import json
import pathlib
import struct

from support import check, run

YES, NOT_APPROVED, REVOKED, QUARANTINED, UNKNOWN, WITHDRAWN, FAILED = 0, 20, 21, 22, 23, 27, 28  # tally/err.h
WARNING = 30  # of a strict check
RELEASED_ANSWERS = {
    "fine": YES,
    "overridden": YES,
    "released": YES,
    "in-grace": YES,
    "unapproved": NOT_APPROVED,
    "failed": FAILED,
    "revoked": REVOKED,
    "quarantined": QUARANTINED,
    "on-revoked-base": QUARANTINED,
}
# At level 4, a revocation by reviewers of every model also ends the approval of the same artifact under another model.
LEVEL_4_ANSWERS = {**RELEASED_ANSWERS, "twin": REVOKED}


def answers_at(level):
    return LEVEL_4_ANSWERS if level >= 4 else RELEASED_ANSWERS


def write_weights(folder, file, config, names):
    """A folder with a configuration and a safetensors file whose values depend on the folder's name."""
    header = {
        name: {"dtype": "F32", "shape": [2, 2], "data_offsets": [16 * i, 16 * i + 16]} for i, name in enumerate(names)
    }
    text = json.dumps(header).encode()
    text += b" " * (-len(text) % 8)
    values = b"".join(
        struct.pack("<f", byte / 256) for byte in hashlib.shake_128(folder.encode()).digest(4 * len(names))
    )
    pathlib.Path(folder).mkdir()
    pathlib.Path(folder, file + "model.safetensors").write_bytes(struct.pack("<Q", len(text)) + text + values)
    pathlib.Path(folder, file + "config.json").write_text(json.dumps(config))


class Recorder:
    """Records events. `tally` runs a command that must succeed, and `key` gives the key file for a role."""

    def __init__(self, tally, key):
        self.tally, self.key = tally, key

    def signers(self, roles):
        first, *others = roles.split("+")
        return ["--key=" + self.key(first), *(["--with=" + ",".join(map(self.key, others))] if others else [])]

    def by(self, roles, line):
        self.tally([*line.split(), *self.signers(roles), "--ack=committed"])

    def base(self, name):
        write_weights(name, "", {"model_type": "llama"}, ["model.embed_tokens.weight", "lm_head.weight"])
        self.by("steward", f"base register --base={name} {name}")

    def dataset(self, name):
        pathlib.Path(name).mkdir()
        pathlib.Path(name, "rows.csv").write_text(f"name\n{name}\n")
        self.by("steward", f"dataset register --dataset={name} {name}")

    def register(self, model, folder=None, base="sound-base", data="sound-data"):
        if folder is None:
            write_weights(model, "adapter_", {"peft_type": "LORA", "r": 2}, ["q.lora_A.weight", "q.lora_B.weight"])
        self.by("author", f"model create --model={model} --owner=author --risk-tier=low")
        self.by(
            "author", f"register --model={model} --version=1 --base=base/{base} --trained-on={data} {folder or model}"
        )

    def approve(self, model, **inputs):
        self.register(model, **inputs)
        self.by("author", f"request --version={model}/1 --environment=production")
        self.by("approver", f"approve --version={model}/1")
        self.by("deployer", f"promote --version={model}/1 --environment=production")

    def deploy(self, model, endpoint):
        self.by("deployer", f"deploy start --endpoint={endpoint} --version={model}/1")
        self.by("deployer", f"deploy activate --endpoint={endpoint} --root={model}")


def record(tally, key):
    """Record the history. Roles: admin, author, steward, evaluator, approver, deployer, reviewer and reviewer2."""
    ledger = Recorder(tally, key)
    by = ledger.by
    for name in "sound-base", "poisoned-base":
        ledger.base(name)
    for name in "sound-data", "withdrawn-data":
        ledger.dataset(name)
    for name in "east", "west", "edge":
        by("admin", f"endpoint register --endpoint={name} --environment=production --kind=online")
    for name in "fine", "overridden", "released", "revoked", "quarantined", "twin":
        ledger.approve(name)
    ledger.approve("twin-copy", folder="twin")
    ledger.approve("in-grace", data="withdrawn-data")
    ledger.approve("on-revoked-base", base="poisoned-base")
    ledger.register("unapproved")
    ledger.register("failed")

    for model, endpoint in ("fine", "east"), ("revoked", "east"), ("twin", "west"), ("in-grace", "edge"):
        ledger.deploy(model, endpoint)
    by("deployer", "deploy rollback --endpoint=east --cause=safety")
    by("deployer", "observe --endpoint=east --method=files --root=fine")
    by("deployer", "alias set --model=fine --alias=production --version=fine/1 --environment=production")

    for model in "revoked", "twin-copy":
        by("reviewer+reviewer2", f"revoke --version={model}/1 --cause=safety")
    for model in "quarantined", "released", "overridden":
        by("reviewer", f"quarantine --version={model}/1 --cause=security")
    by("reviewer+reviewer2", "release --version=released/1 --report=sound-data/rows.csv")
    by("reviewer+reviewer2", "override --subject=model/overridden/version/1 --file=sound-data/rows.csv")
    by("evaluator", "evaluate --version=failed/1 --category=safety --suite=refusal --tests=sound-data --result=failed")
    by("steward+admin", "base status --base=poisoned-base --status=revoked")
    by("steward", "dataset withdraw --dataset=withdrawn-data --scope=part --records-count=1")


def check_answers(tally, answers):
    for folder, status in answers.items():
        result = run(tally, "check", "--environment=production", folder)
        check(
            result.status == status, f"{tally} check {folder}: exit status {result.status}, not {status}\n{result.text}"
        )


def write_proof(tally, folder):
    """Write FOLDER.status, and return the exit status of `tally check`."""
    proof = pathlib.Path(folder + ".status")
    proof.unlink(missing_ok=True)
    result = run(tally, "check", "--environment=production", f"--out={proof}", folder)
    check(proof.exists(), f"{tally} wrote no status proof of {folder}:\n{result.text}")
    return result.status


def verify_proof(tally, folder):
    return run(tally, "verify", "--environment=production", folder + ".status", folder)


def check_proofs(writer, verifier, answers):
    """One program writes a status proof of each artifact, and another one verifies it with the same result."""
    for folder, status in answers.items():
        written, verified = write_proof(writer, folder), verify_proof(verifier, folder)
        check(
            written == verified.status == status,
            f"status proof of {folder}: {writer} says {written} and {verifier} says {verified.status}, "
            f"not {status}\n{verified.text}",
        )


def check_endpoint_proofs(tally):
    """At level 5, proofs cover the endpoints and deployments that were recorded before the upgrade."""
    # The artifact `twin` was last approved as another model than the deployed one.
    for endpoint, folder in ("east", "fine"), ("east", "revoked"), ("west", "twin"):
        where, proof = f"--endpoint={endpoint}", f"{folder}-at-{endpoint}.status"
        written = run(tally, "check", where, f"--out={proof}", folder)
        verified = run(tally, "verify", where, "--json", proof, folder)
        check(
            written.status == verified.status == LEVEL_4_ANSWERS[folder]
            and verified.json()["version"] == f"model/{folder}/version/1",
            f"status proof of {folder} at {endpoint}:\n{written.text}\n{verified.text}",
        )
