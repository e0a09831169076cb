"""Eligibility answers, from a node or verified offline from a status proof."""

from __future__ import annotations

import contextlib
import os
import re
import time
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Any

from ._calls import call, chars, digest, saved, text, waits
from ._cause import Cause, cause_of, deadline_of
from ._files import read
from ._folder import Files, Manifest, Resolved, base_folder, is_adapter, manifests, named_base
from ._hosted import hosted_root, hosted_struct
from ._receipt import moment, trusted
from ._tally import ffi, lib
from .errors import (
    BY_CODE,
    InvalidError,
    MismatchError,
    NotFoundError,
    RefusedError,
    StaleError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import EllipsisType

NO_DIGEST = bytes(32)  # separates the weight digests of an artifact from those of its base
DAY = timedelta(days=1)
CLOCKS_S = 300  # the tolerated clock skew
# Remedies for the reasons that the default remedy of their exception does not fit.
REMEDIES = {
    "retired": "use another version, or register the artifact again with ledger.register()",
    "approval_expired": "renew the approval with ledger.renew(version, environment=...)",
    "model_archived": "use a version of a model that is not archived",
    "other_base": "load the base model on which the artifact was approved",
    "wrong_behaviour": "register the folder as a new version with ledger.register()",
    "evidence_retracted": "record a newer pass of the same suite with ledger.evaluate()",
}
SAME_WEIGHTS = "restore the files of that version, or register a new version with ledger.register()"
SAME_FILES = "remove those that were added, and restore the others"


@dataclass(frozen=True)
class Input:
    """A base model, data set or source version that a version is built from.

    Attributes:
        subject: Its subject, such as "base/llama", "dataset/loans" or "model/scorer/version/1".
        manifest_root: Its manifest root, in hexadecimal.
    """

    subject: str
    manifest_root: str


@dataclass(frozen=True)
class AnswerWarning:
    """A concern about an artifact that does not prevent it from running.

    Two warnings are equal if they have the same `type`, `text` and `index`.

    Attributes:
        type: A stable identifier, such as "incident", "reused_report" or "missed_other_tests".
            Later releases may add types.
        text: A human-readable description.
        index: The index of the record that causes the warning, or 0 if no single record does.
        subject: The subject of that record, such as "incident/17"; or "".
        deadline: When the concern ends the approval, or None.
        suite: The suite of the result that causes the warning, or "".
        runs_on: The weights through which the warning reaches an application, or "".
        unmet: For "stricter_policy" and "stricter_tier", what the approval lacks, as
            human-readable text; otherwise "".
    """

    type: str
    text: str
    index: int
    subject: str = field(default="", compare=False)
    deadline: datetime | None = field(default=None, compare=False)
    suite: str = field(default="", compare=False)
    runs_on: str = field(default="", compare=False)
    unmet: str = field(default="", compare=False)


@dataclass(frozen=True)
class Answer:
    """The answer to whether an artifact may run in an environment.

    In a condition, it is `approved`.

    Attributes:
        approved: True if the artifact may run.
        why: The answer as human-readable text.
        warning: The texts of all warnings, joined.
        environment: The name of the environment.
        manifest_root: The manifest root of the artifact, in hexadecimal.
        version: The version, such as "model/scorer/version/1", or "" if none is known.
        approvers: The principals that approved the version.
        index: The index of the record that approved the version, or 0 if there is none.
        time: The time of that record.
        code: The `code` of the error that `Ledger.approved()` would raise, or 0 for a yes.
        proof: The status proof for `check_proof()`; empty unless one was requested.
        reason: A stable identifier of the reason for a no, such as "revoked"; "" for a yes.
        base: The base model of the version, if it is known.
        inputs: All declared inputs, including the base.
        warnings: All warnings that apply.
        valid_until: When a yes expires, or None if no end is known.
        model: The model to which the question was limited, such as that of an endpoint; or "".
        same_weights: For an unregistered folder, a version that has the same weights; or "".
        differences: The files in which the folder differs from that version, or else from the
            version in the question. For "other_base", those in which the base's folder differs.
        cached: True if no node answered, and the answer came from the cache.
        age: The age of the status proof if the question had a `cache`; otherwise None.
        recipe: The recipe, such as "recipe/customer-lora", if the version was approved
            automatically; or "". `approvers` are then the people who approved that recipe.
        verified: True if a status proof shows this answer. For a yes, that proof satisfies the
            whole trust file.
        unverified: Why the answer is not verified, or "".
        ignored: The paths in the folder that are not part of the artifact, and were not checked.
        hosted: The identifier of the version's hosted model, or "". The identity of such a model
            rests on the provider's word.
        cause: The cause of a no, or None for a yes. It is computed from the proof if the answer is
            verified. It has no effect on the equality of answers.
    """

    approved: bool
    why: str
    warning: str
    environment: str
    manifest_root: str
    version: str
    approvers: tuple[str, ...]
    index: int
    time: datetime
    code: int
    proof: bytes = field(default=b"", repr=False)
    reason: str = ""
    base: Input | None = None
    inputs: tuple[Input, ...] = ()
    warnings: tuple[AnswerWarning, ...] = ()
    valid_until: datetime | None = None
    model: str = ""
    same_weights: str = ""
    differences: str = ""
    cached: bool = False
    age: timedelta | None = None
    recipe: str = ""
    verified: bool = False
    unverified: str = ""
    ignored: tuple[str, ...] = ()
    hosted: str = ""
    cause: Cause | None = field(default=None, compare=False)

    def __bool__(self) -> bool:
        return self.approved

    @property
    def automatic(self) -> bool:
        """True if a recipe approved the version."""
        return bool(self.recipe)


def _input(found: Any) -> Input:
    return Input(text(found.subject), digest(found.manifest_root))


def _warning(warning: Any, cause: Any) -> AnswerWarning:
    return AnswerWarning(
        type=text(warning.type),
        text=text(warning.text),
        index=warning.index,
        subject=text(cause.subject),
        deadline=deadline_of(cause),
        suite=text(cause.suite),
        runs_on=text(cause.runs_on),
        unmet=text(cause.unmet),
    )


def answer_of(found: Any) -> Answer:
    """Convert a struct tally_gate_result."""
    answer, unverified = node_answer(found.answer), text(found.unverified)
    return replace(answer, cached=found.cached, verified=found.verified, unverified=unverified)


def node_answer(answer: Any) -> Answer:
    """Convert a struct tally_answer."""
    result = answer.check
    warnings = (
        _warning(answer.warnings[i], answer.warning_causes[i]) for i in range(answer.warnings_count)
    )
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
        reason=text(answer.reason),
        base=_input(answer.base) if text(answer.base.subject) else None,
        inputs=tuple(_input(answer.inputs[i]) for i in range(answer.inputs_count)),
        warnings=tuple(warnings),
        valid_until=moment(answer.valid_until_ms) if answer.valid_until_ms else None,
        model=text(answer.model),
        recipe=text(answer.recipe),
        hosted=text(answer.hosted) if answer.hosted else "",
        unverified="it is the response of one node",
        cause=cause_of(answer.cause),
    )


def refusal(folder: str | os.PathLike[str], answer: Answer) -> TallyError:
    """Return the exception for a negative answer."""
    why, remedy = f"{folder}: {answer.why}", REMEDIES.get(answer.reason, "")
    if answer.same_weights:
        why, remedy = f"{why}; it has the weights of {answer.same_weights}", SAME_WEIGHTS
    elif answer.differences:
        remedy = f"{remedy or 'load the registered version'}; if these are its files, {SAME_FILES}"
    if answer.differences:
        why += f" ({answer.differences})"
    problem = BY_CODE.get(answer.code, RefusedError)(why, remedy)
    if isinstance(problem, RefusedError):
        problem.answer, problem.cause = answer, answer.cause
    return problem


def subject(kind: str, name: str | None) -> str | None:
    """Expand a short name to a subject: the version "scorer/1" is model/scorer/version/1."""
    if name is None:
        return None
    if kind == "version":
        model, slash, version = name.removeprefix("model/").partition("/")
        return f"model/{model}/version/{version.removeprefix('version/')}" if slash else name
    return f"{kind}/{name.removeprefix(kind + '/')}"


def is_root(base: str | os.PathLike[str]) -> bool:
    """Return True for a manifest root, unless a file or folder with that name exists."""
    return (
        isinstance(base, str)
        and re.fullmatch(r"[0-9a-fA-F]{64}", base) is not None
        and not os.path.lexists(base)
    )


def checked_root(root: object) -> str:
    """Return the argument `root` in lower case. It is never read as a path."""
    if not isinstance(root, str) or not re.fullmatch(r"[0-9a-fA-F]{64}", root):
        raise InvalidError(
            "root is not a string of 64 hexadecimal digits",
            "pass a result of manifest_root(), or pass the folder as the first argument instead",
        )
    return root.lower()


def _hosted_base(base: str) -> str:
    """Return the manifest root of a hosted base, or else `base`. A cached hub id has priority."""
    with contextlib.suppress(TallyError):
        if base_folder(base) != base:
            return base
    with contextlib.suppress(InvalidError):
        return hosted_root(base)
    return base


class Question:
    """A struct tally_question, with the memory that it points to."""

    def __init__(self, *, strict: bool, proof: bool = False, **names: str | None) -> None:
        """`names` are the environment, the endpoint, the model and the version."""
        self._keep: list[Any] = []
        self.struct = ffi.new("struct tally_question *")
        self.struct.strict, self.struct.check.proof = strict, proof
        model, version = names.get("model"), names.get("version")
        if model and version and "/" not in version:  # as register() takes them
            names["version"] = f"{subject('model', model)}/version/{version}"
        for kind, name in names.items():
            full = subject(kind, name)
            value = full and full.removeprefix("environment/")
            setattr(self.struct.check, kind, chars(value, self._keep))
        self.artifact: Files | None = None
        self.base: Files | None = None
        self.copied = self.base_copied = False  # whether the caller of ask() loads copies
        self.needs_base = False  # without a base, ask() takes the one that an adapter names
        self._missing_base: TallyError | None = None  # why it has found none
        self._stage = self._base_stage = ffi.NULL
        self.hosted: str | None = None
        self._any_prompt = False
        self._hosted_digests = b""
        self._root = self._version = ""  # one of them identifies an artifact without its files

    @contextlib.contextmanager
    def staging(
        self, to: str | os.PathLike[str] | None, base_to: str | os.PathLike[str] | None
    ) -> Iterator[None]:
        """Stage the folders that are hashed in this block, so that `copy()` need not read them."""
        try:
            self._stage = lib.tally_stage_open(chars(to, self._keep))
            self._base_stage = lib.tally_stage_open(chars(base_to, self._keep))
            yield
        finally:
            lib.tally_stage_close(self._stage)
            lib.tally_stage_close(self._base_stage)
            self._stage = self._base_stage = ffi.NULL

    def copy(
        self, to: str | os.PathLike[str] | None, base_to: str | os.PathLike[str] | None
    ) -> None:
        """Copy the files checked last, and make the question one about the copies.

        A server never finds an adapter without its base.
        """
        base, artifact = (files and files.manifest for files in (self.base, self.artifact))
        if base_to is not None:
            assert base
            if artifact:
                artifact.check_apart(base_to)
            base.copy(base_to, self._base_stage)
        if to is not None:
            assert artifact
            if base:
                base.check_apart(to)
                if base_to is not None:
                    base.check_apart(to, copy=base_to)
            artifact.copy(to, self._stage)
        for files, copy in ((self.artifact, to), (self.base, base_to)):
            if files and copy is not None:
                files.directory = os.fspath(copy)

    def base_folder(self) -> str | os.PathLike[str] | None:
        return self.base.folder() if self.base else None

    def demand_base(self) -> None:
        """After a yes, raise an error if an adapter would run on a model that was not checked."""
        if self._missing_base is not None:
            raise self._missing_base
        if self.needs_base and self.base and is_adapter(self.base):
            raise NotFoundError(
                f"the base {self.base_folder()} is an adapter, whose own base cannot be checked",
                "register both in one folder, or pass any_base=True to leave that model unchecked",
            )

    def loaded(self) -> tuple[Files | None, ...]:
        """Return the artifact and the base, as folders that others may be able to change."""
        return tuple(files and replace(files, copied=False) for files in (self.artifact, self.base))

    def name(self, folder: str | os.PathLike[str] | None) -> str | os.PathLike[str]:
        """Return what messages call the artifact."""
        return self.hosted or folder or self._root or self._version

    def at_provider(self, hosted: str | None, any_prompt: bool) -> Question:
        """Make the question one about a hosted model, unless `hosted` is None."""
        if any_prompt and hosted is None:
            raise InvalidError("any_prompt requires hosted")
        self.hosted, self._any_prompt = hosted, any_prompt
        return self

    def identify(
        self, folder: str | os.PathLike[str] | EllipsisType | None, root: str | EllipsisType
    ) -> str | os.PathLike[str] | None:
        """Take the caller's `folder` and `root`, which are `...` if omitted; return the folder.

        The version identifies the artifact only if both are omitted. None may come from a setting
        that is missing, and the caller would then take the yes for one about its own files.
        """
        if root is not ...:
            if folder is not ... and folder is not None:
                raise InvalidError("both a folder and root were given", "pass only one of them")
            self._root = checked_root(root)
        elif folder is ... and self.struct.check.version:
            self._version = text(self.struct.check.version)
        return None if folder is ... else folder

    def manifests(self, folder: str | os.PathLike[str] | None) -> Iterator[Manifest | None]:
        """Yield the manifests that the artifact may have been registered with."""
        if self.hosted is not None:
            return iter([None if folder is None else next(manifests(folder, stage=self._stage))])
        if self._root or self._version:
            return iter([None])
        if folder is None:
            raise InvalidError(
                "no artifact was given",
                "pass a folder, or omit that argument of check() or watch() and pass "
                "root=HEX, version=MODEL/VERSION or hosted=PROVIDER:ID",
            )
        return manifests(folder, for_gate=True, strict=self.struct.strict, stage=self._stage)

    def about(self, artifact: Files | None, base: Files | None = None) -> Question:
        """Set the artifact and the base of the question."""
        self.artifact, self.base = artifact, base
        self.struct.check.manifest_root = self._bytes(
            bytes.fromhex(artifact.root if artifact else "")
        )
        self.struct.base_root = self._bytes(bytes.fromhex(base.root if base else ""))
        if self.hosted is not None:
            root = artifact.root if artifact else None
            hosted = hosted_struct(self.hosted, root, self._any_prompt)
            self.struct.check.manifest_root = self._bytes(bytes(hosted.root.bytes))
            self._hosted_digests = bytes(ffi.buffer(hosted.digests))
        return self

    def _bytes(self, data: bytes) -> Any:
        self._keep.append(ffi.from_buffer(data) if data else ffi.NULL)
        return self._keep[-1]

    @contextlib.contextmanager
    def files_in(self, gate: Any) -> Iterator[None]:
        """Lend the files to a struct tally_gate, or give the question their known digests."""
        known = [b"", b""]
        for n, (files, to) in enumerate(((self.artifact, gate.artifact), (self.base, gate.base))):
            if files and files.weights and not self.struct.strict:
                known[n] = files.weights
            elif files:
                files.fill(to, self._keep)
        if self.artifact:
            gate.artifact.behaviour.bytes = self.artifact.behaviour
        known[0] = self._hosted_digests or known[0]
        weights = known[0] + (NO_DIGEST + known[1] if known[1] else b"")
        self.struct.weights = ffi.cast("struct tally_hash *", self._bytes(weights))
        self.struct.weights_count = len(weights) // len(NO_DIGEST)
        try:
            yield
        finally:
            gate.artifact = gate.base = ffi.new("struct tally_gate_files *")[0]

    def learn(self, result: Any) -> None:
        """Keep the weight digests and the behaviour key of a struct tally_gate_result."""
        if any(result.other_root.bytes):
            return  # only the files give both identities of an Ollama model
        answered = result.question
        if self.artifact:
            self.artifact.behaviour = bytes(result.behaviour.bytes)
        found = [bytes(ffi.buffer(answered.weights + n)) for n in range(answered.weights_count)]
        middle = found.index(NO_DIGEST) if NO_DIGEST in found else len(found)
        for files, digests in ((self.artifact, found[:middle]), (self.base, found[middle + 1 :])):
            if files:
                files.weights = b"".join(digests)

    def ignored(self) -> tuple[str, ...]:
        return self.artifact.manifest.ignored() if self.artifact and self.artifact.manifest else ()

    def ask(
        self,
        manifest: Manifest | None,
        base: str | os.PathLike[str] | None,
        answer: Callable[[Any], Answer],
    ) -> Answer:
        """Call `answer` with the struct. A base's folder is also tried with its leftovers."""
        artifact = None if manifest is None else Files.of(manifest, copied=self.copied)
        if self._root:
            artifact = Files(self._root)
        elif artifact and base is None and self.needs_base and self.hosted is None:
            try:
                base = named_base(artifact)
            except TallyError as problem:  # a no says more, so the ledger is still asked
                self._missing_base = problem
        if isinstance(base, str) and base.startswith("ollama:") and not self.hosted:
            # The name is also a hosted identifier. A model in Ollama's store has priority.
            stored = None
            with contextlib.suppress(NotFoundError, InvalidError):
                stored = next(manifests(base, strict=self.struct.strict, stage=self._base_stage))
            if stored:
                self.about(artifact, Files.of(stored, copied=self.base_copied))
                found = answer(self.struct)
                if found.reason != "other_base" or self.base_copied:
                    return found
        if isinstance(base, str) and not os.path.lexists(base):
            base = _hosted_base(base)
        if base is None or is_root(base):
            return answer(self.about(artifact, None if base is None else Files(str(base))).struct)
        if not os.fspath(base):
            raise InvalidError("base is an empty string", "pass a folder or a manifest root")
        folder = Resolved(base_folder(base)).path
        for candidate in manifests(folder, strict=self.struct.strict, stage=self._base_stage):
            self.about(artifact, Files.of(candidate, copied=self.base_copied))
            found = answer(self.struct)
            if found.reason != "other_base":
                break
        return found


@waits
def check_proof(
    proof: bytes | str | os.PathLike[str],
    folder: str | os.PathLike[str] | None = None,
    *,
    root: str | EllipsisType = ...,
    hosted: str | None = None,
    any_prompt: bool = False,
    environment: str | None = None,
    endpoint: str | None = None,
    model: str | None = None,
    version: str | None = None,
    base: str | os.PathLike[str] | None = None,
    strict: bool = False,
    max_age: timedelta = DAY,
    trust: str | os.PathLike[str] | None = None,
) -> Answer:
    """Verify a status proof offline, and return its answer for an artifact.

    A no is returned and not raised, so check `approved` in the result. Give either `environment`
    or `endpoint`. That name, `model` and `version` must be those for which the proof was made, but
    a proof for an endpoint also answers for its environment. `base` and `strict` work as in
    `Ledger.approved()`, and the proof need not have been made with them. The answer is as of the
    proof, even if this process has verified a later stop.

    Args:
        proof: The status proof, or the path of a file that contains it.
        folder: The folder that contains the artifact.
        root: The manifest root, instead of `folder`. `version` alone is not enough.
        hosted: As in `Ledger.check()`, together with `any_prompt`.
        max_age: The age of the oldest proof to accept. The default is one day.
        trust: The trust file. The default is TALLY_TRUST, or that of your context.

    Raises:
        StaleError: The proof is older than `max_age` or dated more than five minutes in the future,
            a required outside cosignature is, its yes has expired, or the trust file is out of
            date.
        MismatchError: The proof was made for a different artifact or question.
        LevelError: `endpoint` is given, and the proof is of a feature level below 5.
    """
    if folder is None and root is ... and hosted is None:
        raise InvalidError("no artifact was given", "pass a folder, root=HEX or hosted=PROVIDER:ID")
    data = proof if isinstance(proof, bytes) else read(proof)
    trust_data = ffi.from_buffer(trusted(trust or saved("TALLY_TRUST")))
    gate = ffi.new("struct tally_gate *", {"trust": trust_data, "trust_size": len(trust_data)})
    question = Question(
        environment=environment, endpoint=endpoint, model=model, version=version, strict=strict
    ).at_provider(hosted, any_prompt)

    def verified(asked: Any) -> Answer:
        found, now = ffi.new("struct tally_gate_result **"), time.time()
        with question.files_in(gate):
            call(lib.tally_gate_verify, gate, data, len(data), asked, found)
        result = ffi.gc(found[0], lib.tally_gate_result_free)
        status = result.status
        if status.receipt.expires_s and status.receipt.expires_s <= now:
            raise StaleError(f"the trust file expired at {moment(status.receipt.expires_s * 1000)}")
        if not now - max_age.total_seconds() <= status.time_ms / 1000 <= now + CLOCKS_S:
            raise StaleError(
                f"the status proof is dated {moment(status.time_ms)}, which is older than max_age "
                "or ahead of this machine's clock"
            )
        max_age_ms = max(0, max_age // timedelta(milliseconds=1))
        call(lib.tally_status_check_age, status, int(now * 1000), max_age_ms)
        return replace(answer_of(result), ignored=question.ignored())

    candidates = question.manifests(question.identify(folder, root))
    try:
        return question.ask(next(candidates), base, verified)
    except MismatchError:
        with_leftovers = next(candidates, None)
        if with_leftovers is None:
            raise
    return question.ask(with_leftovers, base, verified)
