"""The exceptions of the package, one for each error code.

`TallyError`, `DeniedError` and `RefusedError` can also be imported from `tally_ledger`.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, ClassVar

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ._cause import Cause
    from ._present import Answer
    from ._receipt import Receipt


_SECRET = re.compile(
    r"tally-key.{0,40}kind .{0,200}?seed [0-9a-f]|^seed [0-9a-f]{64}|dGFsbHkta2V5IHYx"
    r"|-----BEGIN [A-Z ]*PRIVATE KEY-----|LS0tLS1CRUdJTiB(QUklWQVRF|FQyBQUklW|SU0EgUFJJ)",
    re.DOTALL | re.MULTILINE,
)

# The refusals of a server's address, a signer and a job's platform state their own remedy.
_NOT_ABOUT_CERTIFICATES = re.compile(
    r"the server (\S+ answered|cannot be used)|the server's own certificate|has the access level"
    r" '\w+', .* use a credential|this server is read-only|the signer|GitHub refused|GitLab cannot"
)


def _redacted(message: str) -> str:
    found = _SECRET.search(message)
    return message[: found.start()] + "[a secret key, not shown]" if found else message


_WHERE_IT_RUNS = "with full read access, `tally report live` lists where it runs"


class TallyError(Exception):
    """The base class of the package's exceptions. The message is `why`, followed by `remedy`.

    Attributes:
        code: The error code in tally/err.h, which is also the exit status of `tally`; or -1.
        why: The cause of the error.
        remedy: What to do about it, or "".
        retry: True if the same call may succeed later.
    """

    code: ClassVar[int] = -1
    remedy: str = ""
    retry: ClassVar[bool] = False

    def __init__(self, why: str, remedy: str = "") -> None:
        self.why = why = _redacted(why)
        self.remedy = remedy or self.remedy
        super().__init__(f"{why}: {self.remedy}" if self.remedy else why)


class InvalidError(TallyError, ValueError):
    """An argument is missing or invalid."""

    code = 1


class MalformedError(TallyError, ValueError):
    """An event, a file or a response cannot be decoded."""

    code = 2


class ProofError(TallyError):
    """A Merkle proof does not verify."""

    code = 3
    remedy = "the file was modified or is not a receipt; fetch it again with `tally prove`"


class SignatureError(TallyError):
    """A signature does not verify."""

    code = 4
    remedy = (
        "run `tally trust update`; if the error persists, do not trust the data, and ask its sender"
    )


class SplitViewError(TallyError):
    """The ledger has lost records, or two of its checkpoints contradict each other."""

    code = 5
    remedy = (
        "the ledger has presented conflicting histories; stop recording and inform its auditors"
    )


class CorruptError(TallyError):
    """Stored data is damaged."""

    code = 6
    remedy = "data on a node's disk or in the outbox is damaged; inform the operator"


class NotFoundError(TallyError, LookupError):
    """A file, record or subject does not exist."""

    code = 7


class NotLeaderError(TallyError):
    """The node is not the leader."""

    code = 8
    retry = True
    remedy = "an election is in progress; try again"


class BusyError(TallyError):
    """A queue is full, a node has reached a limit, or another process is using the outbox."""

    code = 9
    retry = True
    remedy = "try again later"


class DeadlineError(TallyError, TimeoutError):
    """The call timed out. An event that it sent may or may not have been recorded."""

    code = 10
    retry = True
    remedy = "repeat the call, with the same event_id if it records an event"


class SystemRefusedError(TallyError, OSError):
    """An operating system call, an external signer or the callback of a `Signer` failed."""

    code = 11


class NoMemoryError(TallyError, MemoryError):
    """An allocation failed."""

    code = 12


class ConflictError(TallyError):
    """An event id is in use with different content, or the target of a copy has other files."""

    code = 13
    remedy = "omit event_id to get a new id, or choose an empty folder for a copy"


class QuorumError(TallyError):
    """A checkpoint has fewer cosignatures than required."""

    code = 14
    remedy = (
        "run `tally cluster status` to find unreachable nodes, or `tally trust update` if the "
        "membership has changed"
    )


class MismatchError(TallyError):
    """The files differ from those that were recorded, or a proof is for a different question."""

    code = 15
    remedy = "the files differ from those that were recorded; fetch them again"


class DeniedError(TallyError):
    """The ledger's rules denied the event, and the event changed nothing.

    Attributes:
        rules: The names of the rules that failed, such as "subject_exists".
        receipt: The receipt of the denial, or None if the denial was not recorded.
    """

    code = 16

    def __init__(
        self,
        why: str,
        remedy: str = "",
        rules: Sequence[str] = (),
        receipt: Receipt | None = None,
    ) -> None:
        super().__init__(why, remedy)
        self.rules = tuple(rules)
        self.receipt = receipt


class StaleError(TallyError):
    """A status proof or the trust file has expired or is out of date."""

    code = 17
    remedy = "get a new status proof, or a new trust file from the ledger's operator"


class UnknownKeyError(TallyError):
    """A signing key is not enrolled in the ledger."""

    code = 18
    remedy = "ask an administrator to enrol the key with `tally key enrol`"


class WrongLedgerError(TallyError):
    """An event, a proof or the outbox belongs to a different ledger."""

    code = 19
    remedy = "use the trust file of the ledger that TALLY_CLUSTER points to"


class RefusedError(TallyError):
    """The artifact may not run in the environment now. Each subclass is one kind of reason.

    Attributes:
        answer: The full `Answer`, if `Ledger.approved()` raised the error.
        cause: The `Cause` of the ledger's no, or None if a gate refuses for a reason of its own. A
            no that a gate only remembers during an outage has a cause with nothing but a kind.
    """

    answer: Answer | None = None
    cause: Cause | None = None

    def _because(self, cause: Cause | None) -> RefusedError:
        self.cause = cause
        return self


class NotApprovedError(RefusedError):
    """The artifact has no valid approval for this environment, model or base."""

    code = 20
    remedy = "request an approval with ledger.request(version, environment=...)"


class RevokedError(RefusedError):
    """The artifact's weights are revoked."""

    code = 21
    remedy = f"stop serving the artifact; {_WHERE_IT_RUNS}"


class BlockedError(RefusedError):
    """The artifact is quarantined or rolled back, or an input is quarantined or revoked."""

    code = 22
    remedy = f"stop serving the artifact or roll back; {_WHERE_IT_RUNS}"


class AbsentError(RefusedError):
    """No version with this artifact is registered."""

    code = 23
    remedy = "check that this is the right folder, or register it with ledger.register()"


class WithdrawnError(RefusedError):
    """The artifact was trained on data that is withdrawn or quarantined."""

    code = 27
    remedy = f"stop serving the artifact; {_WHERE_IT_RUNS}"


class FailedError(RefusedError):
    """An evaluation failed, or a pass on which the approval relied was retracted."""

    code = 28
    remedy = "record a newer pass of the same suite on the same tests with ledger.evaluate()"


class InDoubtError(RefusedError):
    """The approval was signed with a compromised key."""

    code = 29
    remedy = f"stop serving the artifact or roll back; {_WHERE_IT_RUNS}"


class WarningError(RefusedError):
    """The check was strict, and there is a warning."""

    code = 30
    remedy = "resolve the warnings in `error.answer.warnings`; without strict the answer is yes"


class LostError(TallyError):
    """A proof or a position in the log refers to records that a disaster recovery dropped."""

    code = 31
    remedy = "record the event again, create a new status proof, or follow the log again"


class AccessError(TallyError):
    """A node, the Tally server or a signer for jobs refuses the client or its credentials."""

    code = 32
    remedy = "pass connect(cert=FILE) or set TALLY_CERT; the ledger's operator issues certificates"

    def __init__(self, why: str, remedy: str = "") -> None:
        if _NOT_ABOUT_CERTIFICATES.search(why):
            self.remedy = ""
        super().__init__(why, remedy)


class FaultError(TallyError):
    """The ledger's rules failed on an event or a query, so the node refused it."""

    code = 33
    remedy = "report the fault to the ledger's operator"


class TooLargeError(TallyError, ValueError):
    """An event or a request exceeds a size limit."""

    code = 24


class SignersError(TallyError):
    """The signers are not the ones that the event requires."""

    code = 25
    remedy = "pass the keys of all required signers to connect(key=[...])"


class LevelError(TallyError):
    """The package, a node or the ledger's feature level is too old for the operation."""

    code = 26
    remedy = "upgrade whichever is older: tally-ledger, tallyd, or the ledger's feature level"


class ForkedError(TallyError):
    """The process was forked after its parent had used a ledger."""

    remedy = (
        "use the ledger only after the fork, for example in the server's worker start hook, or "
        "start processes with multiprocessing's 'spawn' method"
    )


def _all(kind: type[TallyError]) -> list[type[TallyError]]:
    return [found for sub in kind.__subclasses__() for found in (sub, *_all(sub))]


BY_CODE = {kind.code: kind for kind in _all(TallyError) if kind.code >= 0}
