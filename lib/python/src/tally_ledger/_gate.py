"""Calls tally_gate_check(), from which every yes of the package comes."""

from __future__ import annotations

import logging
import re
import time
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ._assessment import Assessment
from ._calls import call, chars, setting, text
from ._files import rereadable
from ._present import answer_of
from ._receipt import last_trusted, trusted
from ._tally import ffi, lib
from .errors import InvalidError, ProofError, TallyError

if TYPE_CHECKING:
    import os
    from collections.abc import Callable

    from ._present import Answer, Question

log = logging.getLogger("tally_ledger")
REPEAT_S = 600  # between two warnings with the same cause
CAUSES_MAX = 100
EXPIRY_LOOK_S, EXPIRY_REPEAT_S = 600, 86400
PAUSES_S = (0.01, 0.02, 0.05, 0.1, 0.2, 0.5)  # while the cosignatures of a no arrive
_warned: dict[str, float] = {}  # when each cause was last logged


class ExpiryWarnings:
    """Logs once a day if a reader certificate or a trust file expires soon."""

    def __init__(self) -> None:
        self._next = 0.0

    def look(
        self, cert: str | os.PathLike[str] | None, trust: str | os.PathLike[str] | None
    ) -> None:
        if time.monotonic() < self._next:
            return
        self._next = time.monotonic() + EXPIRY_LOOK_S
        keep: list[Any] = []
        certificate = ffi.new("struct tally_certificate *")
        certificate.cert_file = chars(rereadable(cert), keep)
        warning = ffi.new("struct tally_diag *")
        try:
            data = last_trusted(trust)
        except (TallyError, OSError):
            data = b""  # the call that needs the file reports the error
        if lib.tally_expiry_warning(certificate, data, len(data), warning):
            log.warning("%s", text(warning.text))
            self._next = time.monotonic() + EXPIRY_REPEAT_S


@dataclass(frozen=True)
class Decision:
    """An answer, with the struct tally_gate_result and the gate from which a watch can start."""

    answer: Answer
    result: Any
    gate: Gate
    # Only from Enforcement.gate(). For a cached answer, it is what holds once that is too old.
    assessment: Assessment = field(default_factory=Assessment)


def warn_unverified(why: str) -> None:
    """Log why an answer is unverified, unless the same cause was logged recently."""
    cause, now = re.sub(r"\d+", "", why), time.monotonic()
    if now - _warned.get(cause, -REPEAT_S) < REPEAT_S:
        return
    if len(_warned) >= CAUSES_MAX:
        _warned.clear()
    _warned[cause] = now
    log.warning("the ledger's answer is unverified: %s", why)


def milliseconds(span: timedelta) -> int:
    return max(0, span // timedelta(milliseconds=1))


class Gate:
    """A struct tally_gate for one decision, which may take several questions. Not thread-safe."""

    TRUST_REMEDY = (
        "run `tally join`, set TALLY_TRUST, or pass connect(trust=FILE); to accept a yes that "
        "nothing proves, pass connect(unverified=True)"
    )

    def __init__(
        self,
        trust: str | os.PathLike[str] | None,
        cache: str | os.PathLike[str] | None = None,
        max_age: timedelta | None = None,
        waivers: int = 0,
    ) -> None:
        """A trust file that is named must exist. The `waivers` are those of tally/loaded.h."""
        if (cache is None) != (max_age is None):
            raise InvalidError("only one of cache and max_age was given", "pass both, or neither")
        self._keep: list[Any] = []
        self._waivers = waivers
        self.struct = ffi.new("struct tally_gate *")
        self.trust_file = trust or setting("TALLY_TRUST")
        if max_age is not None:
            self.struct.cache = chars(cache, self._keep)
            self.struct.max_age_ms = milliseconds(max_age)
        if cache is not None or self.trust_file:
            content = trusted(self.trust_file)
            self._keep.append(ffi.new("char[]", content))
            self.struct.trust, self.struct.trust_size = self._keep[-1], len(content)

    def lacks_trust(self) -> bool:
        """Return True if the gate can let nothing run, because it cannot verify a proof."""
        return not self.struct.trust and not self._waivers & lib.TALLY_WAIVE_PROOF

    def untrusting(self) -> ProofError:
        """Return the refusal of a gate that `lacks_trust()`."""
        return ProofError(
            "the ledger's answer cannot be verified without a trust file", self.TRUST_REMEDY
        )

    def in_outage(self) -> bool:
        return self.struct.source not in (lib.TALLY_CACHE_FALLBACK, lib.TALLY_CACHE_ONLINE)

    def ask(
        self, client: Any, question: Question, permits: Callable[[Answer], bool] | None
    ) -> Decision:
        """Return the decision on a question.

        `permits` selects the noes after which the caller still lets something run, such as
        "unknown" for a base model. The library accepts any no unverified, so such a no is held to
        the rules of a yes here.
        """
        lib.tally_gate_waive(client, self._waivers)
        for number, pause in enumerate((0, *PAUSES_S)):
            time.sleep(pause)
            try:
                decision = self._ask(client, question)
            except ProofError:
                if self.lacks_trust():
                    raise self.untrusting() from None  # the library's remedy is for the command
                raise
            answer = decision.answer
            doubtful = permits and not answer.verified and not answer.approved and permits(answer)
            needs_proof = self.struct.cache or decision.result.lacks_required_proof
            if not doubtful or not self.struct.trust or (number > 0 and not needs_proof):
                break
        if doubtful and self.lacks_trust():
            raise self.untrusting()
        if doubtful and needs_proof:
            unproven = ProofError(
                f"the answer '{answer.reason}' must be verified, but {answer.unverified}",
                "check the nodes with `tally cluster status`, and this machine's clock",
            )
            # Nodes lack cosignatures as an outage ends. A false proof has raised its own error.
            raise Assessment().changed(code=lib.TALLY_E_QUORUM).mark(unproven)
        if not answer.verified and (answer.approved or doubtful):
            warn_unverified(answer.unverified)
        return decision

    def _call(self, client: Any, question: Question) -> Any:
        found = ffi.new("struct tally_gate_result **")
        with question.files_in(self.struct):
            call(lib.tally_gate_check, client, self.struct, question.struct, found)
        return ffi.gc(found[0], lib.tally_gate_result_free)

    def _ask(self, client: Any, question: Question) -> Decision:
        result = self._call(client, question)
        question.learn(result)
        answer = self.answer_of(result, question.struct.check.proof)
        if self.struct.cache:
            cached, warning = result.cached, text(result.warning)
            self.struct.source = result.next_source
            if cached:
                log.warning("using a cached answer that is %s old: %s", answer.age, warning)
            elif warning:
                log.warning("the answer could not be stored for use during an outage: %s", warning)
        return Decision(replace(answer, ignored=question.ignored()), result, self)

    def answer_of(self, result: Any, with_proof: bool = False) -> Answer:
        """Convert a struct tally_gate_result of this gate."""
        has_cache, proof = bool(self.struct.cache), result.proof
        with_proof = (with_proof or has_cache) and proof.size > 0
        return replace(
            answer_of(result),
            proof=bytes(ffi.buffer(proof.data, proof.size)) if with_proof else b"",
            age=timedelta(milliseconds=result.age_ms) if has_cache and result.status else None,
        )
