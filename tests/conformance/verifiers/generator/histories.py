"""Receipts after membership changes and recoveries, and fork proofs. Each trust file is from before the change."""

from collections.abc import Iterable, Iterator

from generator import paper
from generator.case import Case
from generator.paper import Entry, Log, Proof, b64, created_by, flip, person
from generator.receipts import plain
from runner.signed_logs import consistency, tree_root

OLD, NEW = "n1 n2", "n4 n5"  # a quorum before and after the change


def next_receipt(log: Log, cosigners: str, *chain: Proof) -> Proof:
    """Append an event and a tick, and return the event's receipt."""
    log.entries[log.size] = created_by(person("author"))
    log.size += 2
    return log.proof(log.size - 2, cosigners, chain)


def changed(first: str = OLD, cosigners: str = NEW, links: slice = slice(None)) -> Proof:
    """Return a receipt after two changes, of which `first` cosigned the first."""
    log = Log(4)
    chain = [log.change_members(2, "n2 n3 n4", first), log.change_members(3, "n3 n4 n5", "n3 n4")]
    return next_receipt(log, cosigners, *chain[links])


def members() -> Iterator[Case]:
    case = plain().but(
        "receipt-members-changed", "allowed", "The chain proves two changes, and new members cosigned.", proof=changed()
    )
    yield case
    yield case.but(
        "receipt-members-link-missing",
        "link-quorum",
        "The chain lacks the first change.",
        proof=changed(links=slice(1, None)),
    )
    yield case.but(
        "receipt-members-link-without-quorum",
        "link-quorum",
        "Only one old member cosigned the first change.",
        proof=changed(first="n1"),
    )
    yield case.but(
        "receipt-members-former-too-late",
        "former-members",
        "Former members cosigned a record from after their removal.",
        proof=changed(cosigners=OLD),
    )
    log = Log(4, {2: created_by(person("author"))})
    link = log.change_members(2, "n3 n4 n5", OLD)
    yield case.but(
        "receipt-members-former",
        "allowed",
        "Former members cosigned a record from their own time.",
        proof=log.proof(2, OLD, [link]),
    )


def recovered(signers: str, roots: str = "root", history: Iterable[Entry] = ()) -> Proof:
    log = Log(4)
    return next_receipt(log, NEW, log.recover("n4 n5 n6", signers, roots, history))


def recoveries() -> Iterator[Case]:
    case = plain().but(
        "receipt-recovered",
        "allowed",
        "The root key authorised a recovery, and new members cosigned.",
        proof=recovered("root"),
    )
    yield case
    yield case.but(
        "receipt-recovered-by-stranger",
        "recovery-signers",
        "The recovery names and is signed by another root key.",
        proof=recovered("stranger", "stranger"),
    )

    old = Log(7, dict.fromkeys((3, 4), created_by(person("author"))))
    link = Log(4, {3: old.entries[3]}).recover("n4 n5 n6", "root")
    kept = case.but(
        "receipt-recovered-kept",
        "allowed",
        "The old members cosigned the last record that a recovery kept.",
        proof=old.proof(3, OLD, [link]),
    )
    yield kept
    yield kept.but(
        "receipt-recovered-lost",
        "lost",
        "The record is the first one that the recovery dropped.",
        proof=old.proof(4, OLD, [link]),
    )

    shared = case.but(
        "receipt-recovered-threshold",
        "allowed",
        "Two of three root keys signed, as is required.",
        trust=paper.trust(roots="a b c", threshold=2),
        proof=recovered("a c", "a b c"),
    )
    yield shared
    yield shared.but(
        "receipt-recovered-below-threshold",
        "recovery-signers",
        "Only one of the three root keys signed.",
        proof=recovered("a", "a b c"),
    )

    first = paper.rotation(paper.sha256(b"genesis"), "root", "founder root")
    rotated = case.but(
        "receipt-recovered-rotated",
        "allowed",
        "The successor of the trusted root key signed the recovery.",
        proof=recovered("heir", "heir", [first, paper.rotation(first.event_hash, "heir", "root heir")]),
    )
    yield rotated
    yield rotated.but(
        "receipt-recovered-rotation-unsigned",
        "rotation-signers",
        "The trusted root key did not sign the rotation.",
        proof=recovered("heir", "heir", [first, paper.rotation(first.event_hash, "heir", "heir")]),
    )


def fork_file(first: Log, second: Log, cosigners: str = OLD, prefix: bytes = b"") -> str:
    """`cosigners` cosign the second log. `prefix` replaces the true one."""
    hashes = second.hashes()
    lines = [
        "tally-fork v1",
        "first " + b64(first.note(OLD).encode()),
        "second " + b64(second.note(cosigners).encode()),
        "prefix " + b64(prefix or tree_root(hashes[: first.size])),
        *map(b64, consistency(first.size, hashes, whole=True)),
    ]
    return "\n".join(lines) + "\n"


def forks() -> Iterator[Case]:
    first, second = Log(6, {4: created_by(person("author"))}), Log(9)
    case = Case(
        "fork-proven",
        "fork",
        "The members signed two histories that differ in record 4.",
        paper.trust(),
        fork_file(first, second, "n2 n3"),
    )
    yield case
    yield case.but(
        "fork-consistent",
        "no-conflict",
        "The second history extends the first.",
        proof=fork_file(Log(6), second, "n2 n3"),
    )
    yield case.but(
        "fork-prefix-changed",
        "fork-consistency",
        "One bit of the prefix is changed.",
        proof=fork_file(first, second, "n2 n3", flip(tree_root(second.hashes()[:6]))),
    )
    yield case.but(
        "fork-without-quorum",
        "fork-quorum",
        "Only one member cosigned the second history.",
        proof=fork_file(first, second, "n2"),
    )

    second = Log(4)
    link = second.recover("n4 n5 n6", "root")
    start = fork_file(first, second, NEW) + f"second-link {b64(str(link).encode())}\n"
    leaves = [b64(b"".join([log.hashes()[4], *paper.inclusion(4, log.hashes())])) for log in (first, second)]
    end = f"divergence 4\nfirst-leaf {leaves[0]}\nsecond-leaf {leaves[1]}\nrecord {b64(second.entry(4).record(4))}\n"
    recovery = case.but(
        "fork-recovery", "recovery", "An authorised recovery explains why the histories differ.", proof=start + end
    )
    yield recovery
    yield recovery.but(
        "fork-recovery-cut", "fork-divergence", "The lines that show the recovery's record were removed.", proof=start
    )


def cases() -> Iterator[Case]:
    yield from members()
    yield from recoveries()
    yield from forks()
