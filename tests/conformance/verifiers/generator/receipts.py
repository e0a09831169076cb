"""Receipts: those of the releases, and one fault for each check of a checkpoint, a record and a trust file."""

import base64
from collections.abc import Iterator
from dataclasses import replace

from generator import paper
from generator.case import Case, read_folder, released
from generator.paper import Entry, Log, Proof, created_by, flip, message, person, receipt


def plain() -> Case:
    """Return the case from which most other receipts are derived."""
    description = "An allowed event has one Ed25519 signature, and two of the three members cosigned its checkpoint."
    return Case("receipt-allowed", "allowed", description, paper.trust(), receipt(created_by(person("author"))))


def of_releases() -> Iterator[Case]:
    for commit, event in (
        ("c1f8f20", "version.registered"),
        ("03c9530", "risk.assessed"),
        ("8c4dfcb", "stage.transitioned"),
        ("d97317c", "version.registered"),
    ):
        ledger = released(commit)
        proof = Proof.read(ledger / f"model-scorer-version-2.{event}.tlog-proof")
        case = Case(
            f"receipt-release-{commit}",
            "allowed",
            f"Release {commit} wrote this receipt for {event}.",
            (ledger / "ledger.trust").read_text(),
            proof,
        )
        yield case
    yield case.but(
        "receipt-other-ledger",
        "other-ledger",
        "The trust file is that of another ledger.",
        trust=(released("8c4dfcb") / "ledger.trust").read_text(),
    )
    model = read_folder(ledger / "v2")
    case = case.but("receipt-model", "allowed", "The model folder is the registered artifact.", model=model)
    yield case
    yield case.but(
        "receipt-model-changed",
        "other-artifact",
        "One bit of the weights differs from the registered ones.",
        model={**model, "adapter_model.safetensors": flip(model["adapter_model.safetensors"])},
    )

    services = released("d97317c", "services")
    case = Case(
        "receipt-release-chain",
        "allowed",
        "Release d97317c wrote this receipt after a member had moved.",
        (services / "ledger.trust").read_text(),
        Proof.read(services / "missed.tlog-proof"),
    )
    yield case
    yield case.but(
        "receipt-release-unwitnessed",
        "not-witnessed",
        "The trust file of release d97317c requires an outside witness that has not cosigned.",
        trust=(services / "witnessed.trust").read_text(),
    )


def records() -> Iterator[Case]:
    case, author = plain(), person("author")
    good = receipt(created_by(author))
    yield case
    yield case.but(
        "receipt-crlf",
        "allowed",
        "An editor added a byte-order mark and carriage returns to both files.",
        trust="\ufeff" + case.trust.replace("\n", "\r\n"),
        proof="\ufeff" + str(good).replace("\n", "\r\n"),
    )
    denial = receipt(created_by(author, allowed=False))
    denied = case.but("receipt-denied", "denied", "The ledger recorded the event and denied it.", proof=denial)
    yield denied
    yield denied.but(
        "receipt-denied-other-model",
        "other-artifact",
        "A model folder is given that the denied event is not about.",
        model={"weights.txt": b"weights"},
    )
    void = Entry((paper.VOID, message((1, paper.sha256(b"block")), (2, 4), (3, 1), (4, b"head"))))
    yield case.but("receipt-void", "void", "The record is void.", proof=receipt(void))
    yield case.but("receipt-tick", "not-an-event", "The record is a clock tick.", proof=Log(7).proof(5, "n1 n2"))
    yield denied.but(
        "receipt-verdict-changed",
        "inclusion",
        "The record's denial was replaced by an allowance.",
        proof=replace(denial, extra=good.extra),
    )
    yield case.but(
        "receipt-path-changed",
        "inclusion",
        "One bit of the inclusion proof is changed.",
        proof=replace(good, path=[flip(good.path[0]), *good.path[1:]]),
    )
    yield case.but(
        "receipt-path-too-long",
        "inclusion",
        "The inclusion proof has one hash too many.",
        proof=replace(good, path=[*good.path, good.path[0]]),
    )
    yield case.but(
        "receipt-not-canonical",
        "encoding",
        "The extra data has a field that the schema lacks.",
        proof=replace(good, extra=[*good.extra, (15, 1)]),
    )
    yield case.but(
        "receipt-later-version",
        "proof-syntax",
        "The first line names version 2 of the format.",
        proof=str(good).replace("@v1", "@v2"),
    )
    other = paper.sha256(b"another ledger")
    foreign = paper.signed([paper.model_created("scorer", [author], other)], [author], ledger=other)
    yield case.but(
        "receipt-event-of-other-ledger",
        "event-of-other-ledger",
        "The members recorded an event that was signed for another ledger.",
        proof=receipt(foreign),
    )


def checkpoints() -> Iterator[Case]:
    case, entry = plain(), created_by(person("author"))
    good = receipt(entry)
    yield case.but(
        "receipt-unknown-cosigner",
        "allowed",
        "A further cosignature is by a key that the trust file lacks.",
        proof=receipt(entry, "n1 n2 n9"),
    )
    yield case.but(
        "receipt-cosigner-missing", "quorum", "Only one of the three members cosigned.", proof=receipt(entry, "n1")
    )
    yield case.but(
        "receipt-cosigner-twice", "quorum", "Both cosignatures are by the same member.", proof=receipt(entry, "n1 n1")
    )
    yield case.but(
        "receipt-cosignature-invalid",
        "checkpoint-signature",
        "The quorum is met, but a third member's cosignature is for another text.",
        proof=str(good) + paper.cosignature("n3", "another text\n"),
    )
    yield case.but(
        "receipt-log-signature-missing",
        "log-signature",
        "The log key did not sign the checkpoint.",
        proof=receipt(entry, log_key=None),
    )
    yield case.but(
        "receipt-split-view",
        "split-view",
        "The trust file stores another root for a tree of the same size.",
        trust=f"# tally checkpoint 7 {paper.b64(paper.tree_root(Log(7).hashes()))}\n{case.trust}",
    )

    yield case.but(
        "receipt-split-view-spacing",
        "split-view",
        "The line with the other root has unusual spacing.",
        trust=f"#  tally\tcheckpoint 7 {paper.b64(paper.tree_root(Log(7).hashes()))}\n{case.trust}",
    )

    expiring = case.but(
        "receipt-trust-expires",
        "allowed",
        "The trust file expires in the year 2200.",
        trust="# tally expires 7258118400\n" + case.trust,
    )
    yield expiring
    yield expiring.but(
        "receipt-trust-expired",
        "trust-expired",
        "The trust file expired in June 2025.",
        trust="# tally expires 1750000000\n" + case.trust,
    )
    yield expiring.but(
        "receipt-trust-expired-spacing",
        "trust-expired",
        "The line with the expiry has unusual spacing, and ends with a comment.",
        trust="#tally\texpires  1750000000 # June\n" + case.trust,
    )
    yield case.but(
        "receipt-trust-prose",
        "allowed",
        "Comments begin like restrictions with unusual spacing, but have no valid values.",
        trust="#  tally expires 30 days after a rotation\n#tally checkpoint 7 failed\n" + case.trust,
    )
    yield case.but(
        "receipt-trust-unknown-restriction",
        "trust-syntax",
        "The trust file has an unknown restriction.",
        trust="# tally limit 5\n" + case.trust,
    )

    witnessed = case.but(
        "receipt-witnessed",
        "allowed",
        "Two of three outside witnesses cosigned, as is required.",
        trust=paper.with_witnesses(case.trust, 2, "a.example b.example c.example"),
        proof=receipt(entry, "n1 n2 a.example c.example"),
    )
    yield witnessed
    yield witnessed.but(
        "receipt-witness-missing",
        "not-witnessed",
        "Only one of the outside witnesses cosigned.",
        proof=receipt(entry, "n1 n2 a.example"),
    )
    yield witnessed.but(
        "receipt-witnesses-without-members",
        "quorum",
        "The witnesses cosigned, but only one member.",
        proof=receipt(entry, "n1 a.example c.example"),
    )


def second_lines() -> Iterator[Case]:
    """golang.org/x/mod/sumdb/note verifies only the first line by each key, and so accepts the invalid ones."""
    case, good = plain(), receipt(created_by(person("author")))
    cosignature, _, log_signature = good.note.partition("\n\n")[2].splitlines()
    for name, signer, line in ("cosignature", "a member", cosignature), ("log-signature", "the log key", log_signature):
        start, _, signature = line.rpartition(" ")
        repeated = case.but(
            f"receipt-{name}-repeated",
            "allowed",
            f"The valid signature line of {signer} occurs twice.",
            proof=f"{good}{line}\n",
        )
        yield repeated
        yield repeated.but(
            f"receipt-{name}-second-invalid",
            "checkpoint-signature",
            f"The first signature line of {signer} is valid, and its second one is not.",
            proof=f"{good}{start} {paper.b64(flip(base64.b64decode(signature), -32))}\n",
        )


def cases() -> Iterator[Case]:
    yield from of_releases()
    yield from records()
    yield from checkpoints()
    yield from second_lines()
