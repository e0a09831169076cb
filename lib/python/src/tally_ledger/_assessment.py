"""What a gate knows about an artifact; an immutable struct tally_assessment."""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import Any, TypeVar

from ._calls import text
from ._cause import Cause
from ._tally import ffi, lib

Problem = TypeVar("Problem", bound=BaseException)


@dataclass(frozen=True, repr=False)
class Assessment:
    """The default is a failure. It holds bytes, so an exception that carries it can be pickled."""

    data: bytes = bytes(ffi.sizeof("struct tally_assessment"))

    @classmethod
    def copy_of(cls, struct: Any) -> Assessment:
        return cls(bytes(ffi.buffer(struct)))

    @classmethod
    def of(cls, problem: BaseException) -> Assessment:
        """Return what `mark()` has attached. Any other error is a failure."""
        return getattr(problem, "_assessment", None) or cls()

    def mark(self, problem: Problem) -> Problem:
        vars(problem)["_assessment"] = self
        return problem

    def struct(self) -> Any:
        struct = ffi.new("struct tally_assessment *")
        ffi.memmove(struct, self.data, len(self.data))
        return struct

    def changed(self, **fields: object) -> Assessment:
        struct = self.struct()
        for name, value in fields.items():
            setattr(struct, name, value)
        return self.copy_of(struct)

    @property
    def is_no(self) -> bool:
        return bool(self.struct().outcome == lib.TALLY_OUTCOME_NO)

    @property
    def is_outage(self) -> bool:
        return bool(self.struct().outcome == lib.TALLY_OUTCOME_OUTAGE)

    @property
    def may_fail_open(self) -> bool:
        return bool(self.struct().may_fail_open)

    @property
    def is_temporary(self) -> bool:
        """Whether only the ledger's answer is lacking, so that a later attempt can succeed."""
        struct = self.struct()
        if self.is_no or 0 < struct.valid_until_ms <= time.time() * 1000:
            return False
        return self.is_outage or bool(lib.tally_err_retry(struct.code))

    @property
    def reason(self) -> str:
        struct = self.struct()
        return text(struct.reason)

    @property
    def cause(self) -> Cause | None:
        """The cause of the ledger's no, of which an assessment keeps only the kind."""
        if not self.is_no or not self.reason:
            return None
        if self.struct().lost_stop:
            return Cause("lost_stop")
        return Cause("approval_withdrawn" if self.struct().withdrawn else self.reason)

    @property
    def why(self) -> str:
        struct = self.struct()
        return text(struct.why.text)

    def then(self, latest: Assessment, max_age_s: float) -> Assessment:
        """Return what is known after a later assessment."""
        known = self.struct()
        lib.tally_assessment_update(known, latest.struct(), round(max_age_s * 1000))
        return self.copy_of(known)

    def accepted(self) -> Assessment:
        """Return what remains of a no that stops nothing, such as "unknown" for a base model."""
        outcome = lib.TALLY_OUTCOME_OUTAGE if self.may_fail_open else lib.TALLY_OUTCOME_FAILURE
        return self.changed(
            outcome=outcome, code=lib.TALLY_E_TIMEOUT, reason=b"", why=[b""], withdrawn=False
        )


#: A gate's own refusal of a yes. Like the ledger's no, it outlasts an outage.
OWN_NO = Assessment().changed(outcome=lib.TALLY_OUTCOME_NO, code=lib.TALLY_E_INVALID)
