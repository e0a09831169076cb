"""What can go wrong: one type for each reason, which says what to do about it."""

from __future__ import annotations

from typing import TYPE_CHECKING, ClassVar

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._present import Answer
    from ._receipt import Receipt


class TallyError(Exception):
    """Any of the errors below. Its text ends with the remedy."""

    code: ClassVar[int] = -1  # of tally/err.h, and the exit status of `tally`
    remedy: str = ""
    retry: ClassVar[bool] = False  # may the same call succeed later?

    def __init__(self, why: str, remedy: str = "") -> None:
        self.why = why
        self.remedy = remedy or self.remedy
        super().__init__(f"{why}: {self.remedy}" if self.remedy else why)


class InvalidError(TallyError, ValueError):
    code = 1


class MalformedError(TallyError, ValueError):
    code = 2


class ProofError(TallyError):
    code = 3
    remedy = "the file was changed, or is no receipt: fetch it again with `tally prove`"


class SignatureError(TallyError):
    code = 4
    remedy = (
        "if the trust file is of today (`tally trust update`), ask who gave you this, and "
        "believe nothing of it"
    )


class SplitViewError(TallyError):
    code = 5
    remedy = "the ledger shows two faces: tell its auditors, and record nothing more"


class CorruptError(TallyError):
    code = 6
    remedy = "the node's disk is damaged: tell who runs it"


class NotFoundError(TallyError, LookupError):
    code = 7


class NotLeaderError(TallyError):
    code = 8
    retry = True
    remedy = "an election is under way: try again"


class BusyError(TallyError):
    code = 9
    retry = True
    remedy = "try again later"


class DeadlineError(TallyError, TimeoutError):
    """Nobody knows yet whether it was recorded."""

    code = 10
    retry = True
    remedy = "the outcome is unknown: make the same call again, with the same event_id"


class SystemRefusedError(TallyError, OSError):
    code = 11


class NoMemoryError(TallyError, MemoryError):
    code = 12


class ConflictError(TallyError):
    code = 13
    remedy = "leave event_id out, and another one is made"


class QuorumError(TallyError):
    code = 14
    remedy = (
        "`tally cluster status` shows which nodes are away, "
        "`tally trust update` follows new members"
    )


class MismatchError(TallyError):
    code = 15
    remedy = "the files were changed after they were recorded: fetch them again"


class DeniedError(TallyError):
    """The rules refuse the event, and it changed nothing. `receipt`: the attempt is on record."""

    code = 16

    def __init__(
        self,
        why: str,
        remedy: str = "",
        rules: Sequence[str] = (),
        receipt: Receipt | None = None,
    ) -> None:
        super().__init__(why, remedy)
        self.rules = tuple(rules)  # that failed: "subject_exists"
        self.receipt = receipt


class StaleError(TallyError):
    code = 17
    remedy = "get a new status proof, or a new trust file from the ledger's operator"


class UnknownKeyError(TallyError):
    code = 18
    remedy = "an admin enrols the key: `tally key enrol`"


class WrongLedgerError(TallyError):
    code = 19
    remedy = "take the trust file of the ledger that TALLY_CLUSTER names"


class RefusedError(TallyError):
    """These bytes may not run there now; the kinds of it say why."""

    answer: Answer | None = None  # with the reason, if Ledger.approved() raised it


class NotApprovedError(RefusedError):
    code = 20
    remedy = "ask for approval: ledger.request(version, environment=...)"


class RevokedError(RefusedError):
    code = 21
    remedy = "take them down: `tally report live` lists where they run"


class BlockedError(RefusedError):
    code = 22
    remedy = "take them down, or roll back: `tally report live` lists where they run"


class AbsentError(RefusedError):
    code = 23
    remedy = "is it the right folder? ledger.register() records a version"


class WithdrawnError(RefusedError):
    code = 27
    remedy = "take them down: `tally report live` lists where they run"


class FailedError(RefusedError):
    code = 28
    remedy = "a newer pass of the same suite on the same tests clears it: ledger.evaluate()"


class InDoubtError(RefusedError):
    code = 29
    remedy = "take them down, or roll back: `tally report live` lists where they run"


class WarningError(RefusedError):
    """The question was strict, and there is a warning."""

    code = 30
    remedy = "resolve the warnings in `error.answer.warnings`; without strict the answer is yes"


class TooLargeError(TallyError, ValueError):
    code = 24


class SignersError(TallyError):
    code = 25
    remedy = "connect with the keys of all who must sign: key=[...]"


class LevelError(TallyError):
    code = 26
    remedy = "upgrade whichever is older: tally-ledger, tallyd, or the ledger's feature level"


class ForkedError(TallyError):
    """The process was forked after the connection was used; it belongs to the parent."""

    remedy = (
        "use the ledger after the fork only (servers have a hook for the start of a worker), "
        "or start processes by multiprocessing's 'spawn'"
    )


def _all(kind: type[TallyError]) -> list[type[TallyError]]:
    return [found for sub in kind.__subclasses__() for found in (sub, *_all(sub))]


BY_CODE = {kind.code: kind for kind in _all(TallyError) if kind.code >= 0}
