"""Record changes to AI models in a Tally ledger, and load only approved artifacts.

Start with `connect()`, which returns a `Ledger`. `verify()`, `check_proof()` and `manifest_root()`
work offline. `__version__` is the number of the release.

Example:
    ledger = tally_ledger.connect(key="author")
    ledger.register("adapter", model="scorer", version="1", base="base/tiny-llama")
    # Later, after the version has been approved:
    model.load_adapter(ledger.approved("adapter", environment="production", base="tiny-llama"))
"""

from . import errors
from ._cause import Cause
from ._command_types import Command
from ._decision import Decision
from ._dry_run import DryRun, Late, Remark
from ._effects import Effect, Effects, UnseenStop
from ._folder import find_base, manifest_root
from ._hosted import hosted_identifier
from ._ledger import Ledger, connect
from ._pages import Cursor
from ._present import Answer, AnswerWarning, Input, check_proof
from ._receipt import Receipt, refresh, verify
from ._service import Event, Posted, Waiting
from ._signers import EncryptedKey, Key, Signer
from ._status import Member, Status
from ._thresholds import Metric
from ._version import __version__ as __version__
from ._watch import Watch
from .errors import DeniedError, RefusedError, TallyError

__all__ = [
    "Answer",
    "AnswerWarning",
    "Cause",
    "Command",
    "Cursor",
    "Decision",
    "DeniedError",
    "DryRun",
    "Effect",
    "Effects",
    "EncryptedKey",
    "Event",
    "Input",
    "Key",
    "Late",
    "Ledger",
    "Member",
    "Metric",
    "Posted",
    "Receipt",
    "RefusedError",
    "Remark",
    "Signer",
    "Status",
    "TallyError",
    "UnseenStop",
    "Waiting",
    "Watch",
    "check_proof",
    "connect",
    "errors",
    "find_base",
    "hosted_identifier",
    "manifest_root",
    "refresh",
    "verify",
]
