"""May these bytes run there, now? A node's answer, and one that a file proves without any node."""

from __future__ import annotations

import os
import re
import time
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, digest, text, waits
from ._folder import Manifest, manifests
from ._receipt import moment, trusted
from ._tally import ffi, lib
from .errors import BY_CODE, InvalidError, MismatchError, RefusedError, StaleError, TallyError

if TYPE_CHECKING:
    from collections.abc import Callable

DAY = timedelta(days=1)
CLOCKS_S = 300  # so far clocks may be apart
# For reasons that the remedy of their error type does not fit.
REMEDIES = {
    "retired": "use another version, or record the artifact as a new one: ledger.register()",
    "approval_expired": "renew the approval: ledger.renew(version, environment=...)",
    "model_archived": "use a version of a model that is not archived",
    "other_base": "load the base that it was approved on",
    "evidence_retracted": "record a newer pass of the same suite: ledger.evaluate()",
}
SAME_WEIGHTS = "restore the files of that version, or record a new one: ledger.register()"


@dataclass(frozen=True)
class Input:
    """Something that a version is built from."""

    subject: str  # "base/llama", "dataset/loans" or "model/scorer/version/1"
    manifest_root: str


@dataclass(frozen=True)
class AnswerWarning:
    """Something that speaks against a yes without ending it."""

    type: str  # a stable word, such as "incident"
    text: str
    index: int  # of the record that causes it; 0: no single record does


@dataclass(frozen=True)
class Answer:
    """May these bytes run there, now?"""

    approved: bool
    why: str
    warning: str  # what speaks against a yes without ending it
    environment: str
    manifest_root: str
    version: str  # "model/scorer/version/1"; "": none is known
    approvers: tuple[str, ...]
    index: int  # of the record that approved it; 0: none did
    time: datetime  # of that record
    code: int  # of the error that `approved` raises; 0: none
    proof: bytes = field(default=b"", repr=False)  # for check_proof(), if it was asked for
    reason: str = ""  # of a no: a stable word, such as "revoked"
    base: Input | None = None  # of the version
    inputs: tuple[Input, ...] = ()  # all declared inputs, including the base
    warnings: tuple[AnswerWarning, ...] = ()
    valid_until: datetime | None = None  # a yes ends at this time; None: no end is known
    model: str = ""  # the question was limited to this model, such as that of an endpoint
    same_weights: str = ""  # for an unknown folder: a version that has its weights
    differences: str = ""  # the files in which the folder differs from that version


def _input(found: Any) -> Input:
    return Input(text(found.subject), digest(found.manifest_root))


def answer_of(answer: Any) -> Answer:
    result = answer.check
    warnings = [answer.warnings[i] for i in range(answer.warnings_count)]
    return Answer(
        approved=result.answer == lib.TALLY_OK,
        why=text(result.why),
        warning=text(result.warning),
        environment=text(result.environment),
        manifest_root=digest(result.manifest_root),
        version=text(result.version),
        approvers=tuple(text(result.approvers[i]) for i in range(result.approvers_count)),
        index=result.index,
        time=moment(result.time_ms),
        code=result.answer,
        proof=bytes(ffi.buffer(result.proof.data, result.proof.size)) if result.proof.size else b"",
        reason=text(answer.reason),
        base=_input(answer.base) if text(answer.base.subject) else None,
        inputs=tuple(_input(answer.inputs[i]) for i in range(answer.inputs_count)),
        warnings=tuple(AnswerWarning(text(w.type), text(w.text), w.index) for w in warnings),
        valid_until=moment(answer.valid_until_ms) if answer.valid_until_ms else None,
        model=text(answer.model),
    )


def refusal(folder: str | os.PathLike[str], answer: Answer) -> TallyError:
    """The error for a no."""
    why, remedy = f"{folder}: {answer.why}", REMEDIES.get(answer.reason, "")
    if answer.same_weights:
        why, remedy = f"{why}; it has the weights of {answer.same_weights}", SAME_WEIGHTS
    if answer.differences:
        why += f" ({answer.differences})"
    problem = BY_CODE.get(answer.code, RefusedError)(why, remedy)
    if isinstance(problem, RefusedError):
        problem.answer = answer
    return problem


def subject(kind: str, name: str | None) -> str | None:
    """The subject of a name as people say it: "scorer/1" is model/scorer/version/1."""
    if name is None:
        return None
    if kind == "version":
        model, slash, version = name.removeprefix("model/").partition("/")
        return f"model/{model}/version/{version.removeprefix('version/')}" if slash else name
    return f"{kind}/{name.removeprefix(kind + '/')}"


def is_root(base: str | os.PathLike[str]) -> bool:
    """Does this name a manifest root? A folder can be named after one, so a path comes first."""
    return (
        isinstance(base, str)
        and re.fullmatch(r"[0-9a-fA-F]{64}", base) is not None
        and not os.path.lexists(base)
    )


class Question:
    """A struct tally_question, with the memory that it points to."""

    def __init__(self, *, strict: bool, proof: bool = False, **names: str | None) -> None:
        """`names` are the environment, the endpoint, the model and the version."""
        self._keep: list[Any] = []
        self.struct = ffi.new("struct tally_question *")
        self.struct.strict, self.struct.check.proof = strict, proof
        for kind, name in names.items():
            full = subject(kind, name)
            value = full and full.removeprefix("environment/")
            setattr(self.struct.check, kind, chars(value, self._keep))
        self.base: Manifest | None = None  # of the folder of the base that was asked about last

    def _root(self, root: str) -> Any:
        self._keep.append(ffi.from_buffer(bytes.fromhex(root)))
        return self._keep[-1]

    def ask(
        self,
        manifest: Manifest,
        base: str | os.PathLike[str] | None,
        answer: Callable[[Any], Answer],
    ) -> Answer:
        """Call `answer` with the struct. A base's folder is also tried with its leftovers."""
        self.struct.check.manifest_root = self._root(manifest.root)
        if base is None:
            return answer(self.struct)
        if is_root(base):
            self.struct.base_root = self._root(str(base))
            return answer(self.struct)
        if not os.fspath(base):
            raise InvalidError("the base is empty", "name its folder or its manifest root")
        for candidate in manifests(base):
            self.base, self.struct.base_root = candidate, self._root(candidate.root)
            found = answer(self.struct)
            if found.reason != "other_base":
                break
        return found


@waits
def check_proof(
    proof: bytes | str | os.PathLike[str],
    folder: str | os.PathLike[str],
    *,
    environment: str,
    model: str | None = None,
    version: str | None = None,
    base: str | os.PathLike[str] | None = None,
    strict: bool = False,
    max_age: timedelta = DAY,
    trust: str | os.PathLike[str] | None = None,
) -> Answer:
    """What a status proof says of this folder, without any node.

    `base` and `strict` are those of Ledger.approved(); the proof need not be made with them.
    StaleError: the proof is older than `max_age`, or its yes has ended.
    """
    data = proof if isinstance(proof, bytes) else Path(proof).read_bytes()
    believed = trusted(trust)
    question = Question(environment=environment, model=model, version=version, strict=strict)

    def verified(asked: Any) -> Answer:
        found, now = ffi.new("struct tally_status **"), time.time()
        files = (believed, len(believed), data, len(data))
        call(lib.tally_status_verify_at, *files, asked, int(now * 1000), found)
        status = ffi.gc(found[0], lib.tally_status_free)
        if status.receipt.expires_s and status.receipt.expires_s <= now:
            raise StaleError(f"the trust file expired at {moment(status.receipt.expires_s * 1000)}")
        if not now - max_age.total_seconds() <= status.time_ms / 1000 <= now + CLOCKS_S:
            raise StaleError(f"the proof is of {moment(status.time_ms)}")
        return answer_of(status.details)

    candidates = manifests(folder)
    try:
        return question.ask(next(candidates), base, verified)
    except MismatchError:
        with_leftovers = next(candidates, None)
        if with_leftovers is None:
            raise
    return question.ask(with_leftovers, base, verified)
