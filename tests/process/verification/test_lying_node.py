#!/usr/bin/env python3
"""Goal: a node that lies obtains no yes beyond those that docs/reference/check.md allows, and its no is final.

Method: a mock node in front of a real one changes or replays its answers. Each lie meets every way to ask, under a
trust file that requires verified answers and under one that does not. Every check has its own mock, so they run at the
same time.
"""

import base64
import contextlib
import functools
import itertools
import os
import secrets
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import gate_world as world
from runner.gate_world import (
    BUSY,
    CHAT,
    LEVEL,
    MALFORMED,
    MISMATCH,
    PRODUCTION,
    PROOF,
    QUORUM,
    REVOKED,
    SIGNATURE,
    STALE,
    TIMEOUT,
    TOO_LARGE,
    UNVERIFIED,
    VERIFIED,
    WRONG_LEDGER,
    Outcome,
    Reply,
    expect,
    together,
)
from runner.http_api import Client, serve, token
from runner.mock_node import Answer, Message, Mode, Question, Refusal, Silence, ask, encode, mock_node, without
from runner.release import record, revoke
from support import Cluster, check, good, until

FILES = ("lenient", "requiring")
WAYS = ("plain", "endpoint", "version", "strict", "out", "cache", "gateway")
KEEPS_PROOF = ("out", "cache")
NUMBERS = itertools.count()
NODE = ""  # the URL of the real node
SAVED: dict[str, Message] = {}  # true answers with their proofs
root = functools.cache(world.root)


# ---- modes ----


def honest(question: Message) -> Message:
    """Give the real node's answer."""
    return ask(NODE, question)


def silent(_: Message) -> Message:
    """Never respond."""
    raise Silence


def save(name: str, artifact: str, url: str) -> None:
    """Keep a node's answer for the endpoint "chat", whose proof also serves for its environment."""
    question = {Question.ROOT: bytes.fromhex(world.root(artifact)), Question.ENDPOINT: b"endpoint/chat"}
    SAVED[name] = ask(url, {**question, Question.PROOF: 1})


def replay(name: str, change: Callable[[bytes], bytes] = bytes) -> Mode:
    """Repeat a saved answer, after a change to its proof."""
    answer = {**SAVED[name], Answer.PROOF: change(SAVED[name][Answer.PROOF])}
    return lambda question: answer if Question.PROOF in question else without(answer, Answer.PROOF)


def affirm(question: Message) -> Message:
    """Turn the real answer into a yes."""
    return without(honest(question), Answer.STATUS, Answer.REASON)


def proofless(mode: Mode) -> Mode:
    """Ignore the request for a proof."""
    return lambda question: mode(without(question, Question.PROOF))


def refuse_proofs(error: Exception, mode: Mode) -> Mode:
    """Answer only the requests that want no proof."""

    def answer(question: Message) -> Message:
        if Question.PROOF in question:
            raise error
        return mode(question)

    return answer


def substitute(changes: Message, *dropped: int) -> Mode:
    """Answer another question."""
    return lambda question: honest({**without(question, *dropped), **changes})


def amend(mode: Mode, changes: Message) -> Mode:
    """Replace fields of the answer."""
    return lambda question: {**mode(question), **changes}


def flip(line: int, byte: int) -> Callable[[bytes], bytes]:
    """Flip a bit in the Base64 text that ends a line of a proof."""

    def change(proof: bytes) -> bytes:
        lines = proof.splitlines()
        head, space, text = lines[line].rpartition(b" ")
        data = bytearray(base64.b64decode(text))
        data[byte] ^= 1
        lines[line] = head + space + base64.b64encode(data)
        return b"\n".join(lines) + b"\n"

    return change


def unknown_signers(proof: bytes) -> bytes:
    """Change the key id of each of the three signatures."""
    for line in -3, -2, -1:
        proof = flip(line, 0)(proof)
    return proof


def uncosigned(proof: bytes) -> bytes:
    """Remove the member's cosignature, and keep the signature of the log key."""
    return b"".join(line for line in proof.splitlines(keepends=True) if b"/n1 " not in line)


# ---- lies about a yes ----


@dataclass
class Lie:
    """A mode, and what each kind of gate makes of it."""

    name: str
    mode: Mode
    outcome: Outcome
    tolerated: bool = False  # a lenient gate that keeps no proof reports an unverified yes instead
    artifact: str = "revoked"
    ways: tuple[str, ...] = WAYS
    exceptions: dict[tuple[str, str], Outcome] = field(default_factory=dict)  # by trust file and way
    trust: str = ""  # a prefix of the trust files' names

    def expected(self, trust: str, way: str) -> Outcome:
        """Return the outcome for one gate."""
        if (trust, way) in self.exceptions:
            return self.exceptions[trust, way]
        if self.tolerated and trust == "lenient" and way not in KEEPS_PROOF:
            return UNVERIFIED
        faulty_proof = self.outcome in (MALFORMED, SIGNATURE, MISMATCH, WRONG_LEDGER)
        return PROOF if way == "gateway" and faulty_proof else self.outcome


def lies() -> list[Lie]:
    """Return the table. The true answer is no for every artifact but "good"."""
    invented = replay("recent")
    # A ledger of level 3 has TLS keys, but cannot prove a strict answer.
    level_3 = {("lenient", "strict"): UNVERIFIED, ("requiring", "strict"): LEVEL}
    # A lenient gate asks again with fewer digests, and marks that yes as unverified.
    fewer_digests = {("lenient", way): UNVERIFIED for way in KEEPS_PROOF}
    folders = tuple(way for way in WAYS if way not in ("version", "gateway"))
    elsewhere = {Question.ENVIRONMENT: b"trial"}
    other_root = {Question.ROOT: bytes.fromhex(root("good"))}
    return [
        Lie("no lie", honest, VERIFIED, artifact="good"),
        Lie("no lie about a no", honest, REVOKED),
        Lie("a yes without a proof", proofless(affirm), PROOF, exceptions=level_3),
        Lie("a yes with the proof of a no", affirm, REVOKED),
        Lie("another artifact", substitute(other_root, Question.VERSION, Question.WEIGHTS), MISMATCH),
        Lie("another environment", substitute(elsewhere, Question.ENDPOINT), MISMATCH, artifact="tried"),
        Lie("another endpoint", substitute({Question.ENDPOINT: b"endpoint/lab"}), MISMATCH, artifact="tried",
            ways=("endpoint",)),
        Lie("no deployed model", substitute({Question.ENVIRONMENT: b"production"}, Question.ENDPOINT), MISMATCH,
            artifact="good", ways=("endpoint",)),
        Lie("another ledger", replay("foreign"), WRONG_LEDGER),
        Lie("half a proof", replay("recent", lambda proof: proof[: len(proof) // 2]), MALFORMED),
        Lie("a changed entry", replay("recent", flip(1, 100)), PROOF),
        Lie("a changed inclusion proof", replay("recent", flip(3, 0)), PROOF),
        Lie("a changed checkpoint", replay("recent", flip(-5, 0)), SIGNATURE),
        Lie("a changed cosignature", replay("recent", flip(-3, 40)), SIGNATURE),
        Lie("unknown signers", replay("recent", unknown_signers), SIGNATURE, ways=("plain",)),
        Lie("no cosignature", replay("recent", uncosigned), QUORUM, tolerated=True),
        Lie("a proof of 20 minutes ago", replay("old"), STALE, tolerated=True),
        Lie("a proof of the last 10 minutes", invented, VERIFIED),  # the limit of the guarantee
        Lie("a proof before the file's checkpoint", invented, STALE, trust="updated-"),
        Lie("an old proof before the file's checkpoint", replay("old"), STALE, trust="updated-", ways=("plain",)),
        Lie("an expired trust file", honest, STALE, artifact="good", trust="expired-"),
        Lie("an old level", refuse_proofs(Refusal(LEVEL), invented), PROOF, exceptions=level_3),
        Lie("a large proof", refuse_proofs(Refusal(TOO_LARGE), invented), TOO_LARGE, tolerated=True),
        Lie("a timeout", refuse_proofs(Refusal(TIMEOUT), invented), TIMEOUT, tolerated=True),
        Lie("busy", refuse_proofs(Refusal(BUSY), invented), BUSY, tolerated=True, ways=("plain", "cache")),
        Lie("silence", refuse_proofs(Silence(), invented), TIMEOUT, tolerated=True, ways=("plain", "out")),
        Lie("a code that an exit status reduces to 0", refuse_proofs(Refusal(256), invented), TIMEOUT,
            tolerated=True, ways=("plain",)),
        Lie("no lie about digests", honest, REVOKED, artifact="repacked", ways=folders),
        Lie("dropped digests", substitute({}, Question.WEIGHTS), LEVEL, tolerated=True, artifact="repacked",
            ways=folders, exceptions=fewer_digests),
        Lie("dropped digests and false contents",
            amend(substitute({}, Question.WEIGHTS), {Answer.CONTENTS: b"x" * 64}), LEVEL, tolerated=True,
            artifact="repacked", ways=("plain", "cache"), exceptions=fewer_digests),
    ]  # fmt: skip


def ask_gate(mode: Mode, artifact: str, trust: str, way: str, timeout: int = 60) -> Reply:
    """Ask in one way. A file or cache that it writes has a yes only if the outcome is one."""
    path = f"kept-{next(NUMBERS)}"
    words = {
        "endpoint": [CHAT, artifact],
        "version": [PRODUCTION, f"--version=assistant/{artifact}"],
        "strict": [PRODUCTION, "--strict", artifact],
        "out": [PRODUCTION, f"--out={path}", artifact],
        "cache": [PRODUCTION, f"--cache={path}", "--max-age=1h", artifact],
    }.get(way, [PRODUCTION, artifact])
    with mock_node(NODE, mode) as url:
        options = f"--cluster={url}", f"--trust={trust}", f"--timeout={timeout}"
        if way == "gateway":
            return world.gateway_check({"environment": "production", "root": root(artifact)}, *options)
        reply = world.tally_check(*words, *options)
    if not reply.answer and artifact != "repacked":  # its yes for the root alone is true
        check(not Path(path).is_file() and not list(Path(path).glob("*/*")), f"{words} kept a proof: {reply.text}")
    return reply


def try_lie(lie: Lie, trust: str, way: str) -> None:
    """A loaded machine can cause a timeout that the mode does not, and the check is then repeated."""
    expected = lie.expected(trust, way)
    for attempt in range(1, 5):
        timeout = attempt if expected in (TIMEOUT, BUSY) else 60
        reply = ask_gate(lie.mode, lie.artifact, lie.trust + trust, way, timeout)
        # A lenient gate does without a late proof. If the files then refute the answer, it reports only that.
        unproven = "no node sent a status proof" in reply.text or "this no follows from the files" in reply.text
        late = reply.outcome == TIMEOUT or (trust == "lenient" and unproven)
        if reply.outcome == expected or not late:
            break
    check(reply.outcome == expected, f"{lie.name}, {trust}, {way}: {reply.outcome} instead of {expected}: {reply.text}")


def test_false_details(way: str) -> None:
    """A verified answer has nothing of the node's statement."""
    text = b"invented"
    source = encode({1: b"base/invented", 2: bytes(32)})
    details: Message = {
        **dict.fromkeys((Answer.WHY, Answer.ENVIRONMENT, Answer.VERSION, Answer.APPROVERS), text),
        **dict.fromkeys((Answer.WARNING, Answer.REASON, Answer.MODEL, Answer.RECIPE), text),
        **dict.fromkeys((Answer.INDEX, Answer.TIME_MS, Answer.POLICY, Answer.VALID_UNTIL_MS), 2**41),
        **dict.fromkeys((Answer.BASE, Answer.INPUTS), source),
        Answer.WARNINGS: encode({1: text, 2: text}),
        **dict.fromkeys((Answer.CAUSE, Answer.WARNING_CAUSES), encode({1: text, 2: 2**41, 3: text})),
    }
    if way != "version":
        details[Answer.ROOT] = bytes(32)
    for name, artifact in ("good", "good"), ("no", "revoked"):
        true = ask_gate(replay(name), artifact, "requiring", way)
        false = ask_gate(amend(replay(name), details), artifact, "requiring", way)
        check(true.answer["verified"], true.text)
        check({**false.answer, "age_ms": 0} == {**true.answer, "age_ms": 0}, f"{way}: {false.text}")


# ---- a no ----


def noes() -> dict[str, Mode]:
    """Return the ways in which a node can say no without a valid proof of it."""
    no = replay("no")
    codes = LEVEL, TOO_LARGE, TIMEOUT, BUSY
    return {
        **{f"error {code}": refuse_proofs(Refusal(code), no) for code in codes},
        "silence": refuse_proofs(Silence(), no),
        "no proof": proofless(no),
        "a changed proof": replay("no", flip(3, 0)),
        "no cosignature": replay("no", uncosigned),
        "the proof of a yes": amend(no, {Answer.PROOF: SAVED["recent"][Answer.PROOF]}),
    }


@contextlib.contextmanager
def outage() -> Iterator[tuple[str, str]]:
    """Yield the options for a node that never responds."""
    with mock_node(NODE, silent) as url:
        yield f"--cluster={url}", "--timeout=1"


def test_no(name: str, mode: Mode, trust: str, way: str) -> None:
    """The first no ends the check, and leaves no earlier yes."""
    path, said = f"kept-{next(NUMBERS)}", []
    keep = {"plain": [], "out": [f"--out={path}"], "cache": [f"--cache={path}", "--max-age=1h"]}[way]
    words = CHAT, f"--trust={trust}", *keep, "revoked"

    def once(question: Message) -> Message:
        answer = mode(question) if not said else replay("recent")(question)
        said.append(answer)
        return answer

    with mock_node(NODE, replay("recent")) as url:
        expect(VERIFIED, f"--cluster={url}", *words)
    with mock_node(NODE, once) as url:
        reply = world.tally_check(f"--cluster={url}", *words)
    what = f"a no with {name}, {trust}, {way}"
    check(reply.outcome == REVOKED and not reply.answer["verified"], f"{what}: {reply.outcome}: {reply.text}")
    if way == "out":
        check(not Path(path).read_bytes(), f"{what}: the yes remains")
    if way == "cache":
        with outage() as options:
            expect(TIMEOUT, *options, *words)


def test_malformed() -> None:
    """A node that calls the request for a proof malformed gets no further request, and is not an outage."""
    for trust in FILES:
        words = CHAT, f"--trust={trust}", f"--cache=kept-{next(NUMBERS)}", "--max-age=1h", "revoked"
        with mock_node(NODE, replay("recent")) as url:
            expect(VERIFIED, f"--cluster={url}", *words)
        with mock_node(NODE, refuse_proofs(Refusal(MALFORMED), replay("no"))) as url:
            reply = expect(MALFORMED, f"--cluster={url}", *words)
        check(not reply.answer, reply.text)


def test_no_without_trust() -> None:
    """Without a trust file, --out writes the node's proof, and a no empties the file too."""
    command = "env", "-u", "TALLY_TRUST"
    words = PRODUCTION, "--unverified", "--out=untrusted", "revoked"
    for mode in proofless(replay("no")), refuse_proofs(Refusal(TOO_LARGE), replay("no")):
        with mock_node(NODE, replay("old", uncosigned)) as url:
            expect(UNVERIFIED, f"--cluster={url}", *words, before=command)
        check(Path("untrusted").read_bytes() == uncosigned(SAVED["old"][Answer.PROOF]), "the proof is not the node's")
        with mock_node(NODE, mode) as url:
            expect(REVOKED, f"--cluster={url}", *words, before=command)
        check(not Path("untrusted").read_bytes(), "the yes remains")


def test_foreign_no() -> None:
    """Another ledger's no fails if it has a proof, and is final if it has none."""
    mode = amend(replay("foreign"), {Answer.STATUS: REVOKED})
    for trust in FILES:
        for one, outcome in (mode, WRONG_LEDGER), (lambda question: without(mode(question), Answer.PROOF), REVOKED):
            reply = ask_gate(one, "revoked", trust, "plain")
            check(reply.outcome == outcome, reply.text)


def test_no_for_another_root() -> None:
    """The proof of a no for a root that the node chose says nothing about the version."""
    reply = ask_gate(substitute({Question.ROOT: bytes.fromhex(root("revoked"))}), "good", "requiring", "version")
    check(reply.outcome == REVOKED and not reply.answer["verified"], reply.text)


def test_cache(trust: str, where: str) -> None:
    """A cached yes answers in an outage, but not after a refusal or an invalid proof. A cached no outlasts a replay."""
    words = where, f"--trust={trust}", f"--cache=kept-{next(NUMBERS)}", "--max-age=1h", "revoked"
    yes = replay("recent")
    with mock_node(NODE, yes) as url:
        expect(VERIFIED, f"--cluster={url}", *words)
    for mode, outcome in (
        (replay("recent", flip(3, 0)), PROOF),
        (replay("old"), STALE),
        (refuse_proofs(Refusal(LEVEL), yes), PROOF),
    ):
        with mock_node(NODE, mode) as url:
            check(not expect(outcome, f"--cluster={url}", *words).answer.get("cached"), "the cache answered")
    with mock_node(NODE, refuse_proofs(Refusal(LEVEL), silent)) as url:
        until(lambda: world.tally_check(f"--cluster={url}", "--timeout=2", *words).outcome == LEVEL, "a refusal counts")
    with outage() as options:
        check(expect(VERIFIED, *options, *words).answer["cached"], "the yes is not from the cache")
    expect(REVOKED, *words)
    with mock_node(NODE, yes) as url:
        expect(STALE, f"--cluster={url}", *words)
    with outage() as options:
        check(expect(REVOKED, *options, *words).answer["cached"], "the no is not from the cache")
    for mode, outcome in (proofless(replay("no")), REVOKED), (yes, STALE):
        with mock_node(NODE, mode) as url:
            expect(outcome, f"--cluster={url}", *words)


def test_quiet() -> None:
    """A script that prints nothing still hears of an unverified yes."""
    with mock_node(NODE, replay("recent", uncosigned)) as url:
        result = good("tally", "check", "--quiet", "--trust=lenient", f"--cluster={url}", PRODUCTION, "revoked")
    check(not result.out and "warning: the yes is unverified" in result.err, result.text)


# ---- watches ----


def test_revoked_while_reading() -> None:
    """A strict check reads the files after its first yes, and no server starts on a yes that ended meanwhile."""
    answers = iter([replay("recent")])
    with mock_node(NODE, lambda question: next(answers, honest)(question)) as url:
        expect(REVOKED, "--strict", "--trust=requiring", f"--cluster={url}", PRODUCTION, "revoked")


def test_watches() -> None:
    """One of three nodes falls silent or repeats a valid yes, and the revocation still ends every watcher."""
    world.approve("watched")
    save("watched", "watched", NODE)
    turned, yes = threading.Event(), replay("watched")

    def falls_silent(question: Message) -> Message:
        if turned.is_set() or Question.WAIT_MS in question:
            raise Silence
        return yes(question)

    with contextlib.ExitStack() as stack:
        watchers = []
        for mode, position, trust in itertools.product((falls_silent, yes), range(3), FILES):
            urls = [stack.enter_context(mock_node(NODE, mode if i == position else None)) for i in range(3)]
            words = ["tally", "check", "--watch", "--max-age=1h", f"--trust={trust}", "--cluster=" + ",".join(urls)]
            watcher = subprocess.Popen([*words, PRODUCTION, "watched"], stdout=subprocess.PIPE)
            watchers.append(stack.enter_context(watcher))
            stack.callback(watcher.kill)
        for watcher in watchers:
            check(watcher.stdout.readline().startswith(b"yes"), f"{watcher.args} did not start")
        turned.set()
        revoke("watched")
        for watcher in watchers:
            check(watcher.wait(timeout=200) == REVOKED, f"{watcher.args}: exit {watcher.returncode}")


# ---- the ledgers ----


def register_by_root(name: str) -> None:
    """Register a folder without its weight digests."""
    event_id = f"{int(time.time() * 1000):012x}7{secrets.token_hex(2)[1:]}8{secrets.token_hex(8)[1:]}"
    options = {"model": "assistant", "version": name, "base": "tiny"}
    bearer = token("registry", "full")
    with serve("--tokens=tokens", "--key=keys/author", "--state=state") as address:
        body = {"event_id": event_id, "options": options, "artifact": {"manifest_root": root(name)}}
        Client(address, bearer).ask("/v1/commands/register", body)


@contextlib.contextmanager
def history() -> Iterator[Cluster]:
    """Start the ledger 20 minutes ago, and save the answers that a node could have kept."""
    with world.ledger() as other:
        world.approve("revoked")
        save("foreign", "revoked", other.urls[0])
    usual = dict(os.environ)
    with world.fake_clock() as ahead, contextlib.ExitStack() as stack:
        os.environ.update(ahead(-20 * 60))
        cluster = stack.enter_context(world.ledger())
        url = cluster.urls[0]
        world.approve("revoked")
        save("old", "revoked", url)
        os.environ.clear()
        os.environ.update(usual | cluster.env)
        cluster.local("kill", "--node=n1")
        cluster.local("restart", "--node=n1")
        record("admin", "environment register --environment=trial --kind=production --with=keys/second")
        record("admin", "endpoint register --endpoint=lab --environment=trial --kind=online")
        world.approve("tried", "trial")
        save("recent", "revoked", url)
        revoke("revoked")
        world.folder("repacked", "revoked")
        register_by_root("repacked")
        world.promote("assistant/repacked")
        save("no", "revoked", url)
        save("good", "good", url)
        good("tally", "trust", "update", "--out=updated")
        world.write_trust_files("updated", "updated-")
        good("env", *(f"{key}={value}" for key, value in ahead(-600).items()), "tally", "trust", "update",
             "--out=expired", "--expires=1m")  # fmt: skip
        world.write_trust_files("expired", "expired-")
        del os.environ["TALLY_CA"]  # the mock has no TLS
        yield cluster


def cases() -> Iterator[Callable[[], None]]:
    """Yield the cases, beginning with those that wait longest."""
    yield test_watches
    for name, mode in noes().items():
        for trust, way in ("lenient", "plain"), ("requiring", "plain"), ("lenient", "out"), ("requiring", "cache"):
            yield functools.partial(test_no, name, mode, trust, way)
    for lie in reversed(lies()):
        yield from (functools.partial(try_lie, lie, trust, way) for trust in FILES for way in lie.ways)
    yield from (functools.partial(test_cache, *gate) for gate in (("lenient", PRODUCTION), ("requiring", CHAT)))
    yield from (functools.partial(test_false_details, way) for way in WAYS)
    yield from (test_no_without_trust, test_foreign_no, test_quiet, test_revoked_while_reading)
    yield from (test_no_for_another_root, test_malformed)


with history() as running:
    NODE = running.urls[0]
    together(cases(), threads=32)
