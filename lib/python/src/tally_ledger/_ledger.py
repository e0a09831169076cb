"""A ledger, for programs that record, and for those that load what was approved."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import re
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import TimeoutError as FutureTimeoutError
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, TypeVar

from ._calls import call, chars, closing, enter_network, setting, text, waits
from ._folder import Manifest, Progress, manifests
from ._present import Answer, Question, answer_of, is_root, refusal
from ._receipt import Receipt, denied, failed, moment, record_of, trusted, verify
from ._service import Event, Posted, Service, Waiting
from ._signers import Key, Meant, Signer, Signers
from ._tally import ffi, lib
from .errors import DeadlineError, InvalidError, MalformedError, TallyError

if TYPE_CHECKING:
    from concurrent.futures import Future
    from datetime import datetime

    from typing_extensions import Self

Option = str | float | os.PathLike[str] | Sequence[str] | Mapping[str, float] | None
T = TypeVar("T")
PAGE, WAIT_MS = 500, 20_000
Folder = TypeVar("Folder", bound=str | os.PathLike[str])
log = logging.getLogger("tally_ledger")


@dataclass(frozen=True)
class Member:
    name: str
    site: str
    reachable: bool
    voter: bool


@dataclass(frozen=True)
class Status:
    """The state of the ledger, as one node tells it."""

    name: str
    records: int
    published: int  # of them, those below the newest checkpoint
    time: datetime  # of the last record
    leader: str  # its name; "": none is known
    members: tuple[Member, ...]
    policy_version: int  # in force; 0: none is
    trouble: str  # why nothing can be recorded; "": it can


class Ledger:
    """Made by connect(). All threads may use it. After a fork, use it first in the child."""

    def __init__(
        self,
        cluster: str,
        ca: str | None,
        trust: str | os.PathLike[str] | None,
        keys: Sequence[Key | Meant],
        outbox: str | os.PathLike[str] | None,
        timeout_s: float,
        left_over: Callable[[Future[Receipt]], None] | None,
    ) -> None:
        self._cluster, self._ca, self._trust = cluster, ca, trust
        self._outbox, self._left_over = outbox, left_over
        self._timeout_s, self._timeout_ms = timeout_s, max(1, round(timeout_s * 1000))
        self._signers = Signers(keys)
        self._idle: dict[bool, list[Any]] = {True: [], False: []}  # clients that no thread uses
        self._lock = threading.Lock()
        self._opened: Service | None = None
        if outbox:
            self._service()  # sends what an earlier process left

    @property
    def signers(self) -> tuple[str, ...]:
        """Whose keys sign, the actor first: "author" is principal/author."""
        return self._signers.names

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @waits
    def close(self) -> None:
        """Wait for the events that were posted, unless an outbox keeps them."""
        if self._opened:
            self._opened.close()
        for clients in self._idle.values():
            clients.clear()

    # ---- may it run? ----

    @waits
    def approved(
        self,
        folder: Folder,
        *,
        environment: str | None = None,
        endpoint: str | None = None,
        model: str | None = None,
        version: str | None = None,
        base: str | os.PathLike[str] | None = None,
        strict: bool = False,
        copy: Folder | None = None,
        copy_base: str | os.PathLike[str] | None = None,
    ) -> Folder:
        """The folder, if its artifact may run there now; else a RefusedError says why not.

        base       the folder or manifest root of the base that it will be loaded on; any other
                   base than the approved one is refused
        strict     refuse if there is a warning; otherwise warnings are logged
        copy       a new or empty folder, which gets exactly the files that were checked and is
                   returned: for where others can write into the first one
        copy_base  the same for the folder of `base`
        """
        if copy_base is not None and (base is None or is_root(base)):
            raise InvalidError("copy_base needs the folder of the base", "give base=FOLDER")
        question = Question(
            environment=environment, endpoint=endpoint, model=model, version=version, strict=strict
        )
        answer, manifest = self._check(question, folder, base)
        if not answer.approved:
            raise refusal(folder, answer)
        for warning in answer.warnings:
            log.warning("%s: %s", folder, warning.text)
        if copy_base is not None and question.base is not None:
            question.base.copy(copy_base)
        if copy is None:
            return folder
        manifest.copy(copy)
        return copy

    @waits
    def check(
        self,
        folder: str | os.PathLike[str],
        *,
        environment: str | None = None,
        endpoint: str | None = None,
        model: str | None = None,
        version: str | None = None,
        base: str | os.PathLike[str] | None = None,
        strict: bool = False,
        proof: bool = False,
    ) -> Answer:
        """The same as an answer. With `model` or `version` only an approval as that counts.

        proof  with a file that proves it to anybody, for check_proof()
        """
        names = {"environment": environment, "endpoint": endpoint, "model": model}
        question = Question(**names, version=version, strict=strict, proof=proof)
        return self._check(question, folder, base)[0]

    def _check(
        self,
        question: Question,
        folder: str | os.PathLike[str],
        base: str | os.PathLike[str] | None,
    ) -> tuple[Answer, Manifest]:
        if bool(question.struct.check.environment) == bool(question.struct.check.endpoint):
            raise InvalidError("name either an environment or an endpoint")
        unknown = []
        for manifest in manifests(folder):
            answer = question.ask(
                manifest, base, lambda asked: self._ask(answer_of, lib.tally_client_answer, asked)
            )
            if answer.code != lib.TALLY_E_ABSENT:
                return answer, manifest
            unknown.append((answer, manifest))
        answer, manifest = unknown[0]
        # The no stands whether or not it can be explained.
        with contextlib.suppress(TallyError), self._client() as client:
            same, differences = manifest.same_weights(client, answer.environment)
            answer = replace(answer, same_weights=same, differences=differences)
        return answer, manifest

    # ---- record ----

    @waits
    def record(self, event: Event, *, record_denial: bool = True) -> Receipt:
        """Record an event, as `tally append` takes it, and wait for its receipt.

        `tally events` lists the types, `tally events describe TYPE` shows one with an example.
        `record_denial=False`: what would be denied for a slip is only said, as commands do.
        """
        service = self._service()
        if record_denial:
            return service.record(event)
        batch = self._sign(event, service.trust)
        self._ask_first(batch.events[0])
        posted = service.post_batch(batch)
        try:
            return posted.result(self._timeout_s)
        except FutureTimeoutError:  # of the wait; with an outbox the event still goes its way
            raise DeadlineError(f"no receipt within {self._timeout_s} s") from None

    def post(self, event: Event) -> Posted:
        """The same without waiting. With an outbox the event is on disk when this returns."""
        return self._service().post(event)

    def waiting(self) -> Waiting:
        """How many events are on their way, and what keeps them."""
        return self._service().waiting()

    def register(
        self,
        folder: str | os.PathLike[str],
        /,
        *,
        model: str,
        version: str,
        base: str,
        trained_on: Sequence[str] = (),
        merges: Sequence[str] = (),
        quantises: str | None = None,
        run: str | None = None,
        **more: Option,
    ) -> Receipt:
        """Record a folder as a version of a model: `tally register`.

        `merges` and `quantises` name its source versions as "MODEL/VERSION". The new version
        inherits their findings and inputs.
        """
        return self.command(
            "register",
            folder,
            model=model,
            version=version,
            base=base,
            trained_on=trained_on,
            merges=merges or None,
            quantises=quantises,
            run=run,
            **more,
        )

    def evaluate(
        self,
        version: str,
        /,
        *,
        category: str,
        suite: str,
        tests: str | os.PathLike[str],
        result: str,
        metrics: Mapping[str, float] | None = None,
        **more: Option,
    ) -> Receipt:
        """Record what the tests of a version found: `tally evaluate`."""
        return self.command(
            "evaluate",
            version=version,
            category=category,
            suite=suite,
            tests=tests,
            result=result,
            metrics=metrics,
            **more,
        )

    def request(self, version: str, /, *, environment: str, **more: Option) -> Receipt:
        """Ask for approvals of a version in an environment: `tally request`."""
        return self.command("request", version=version, environment=environment, **more)

    def renew(self, version: str, /, *, environment: str, **more: Option) -> Receipt:
        """Request the renewal of an approval. It stands until "approve" and "promote" renew it."""
        return self.request(version, environment=environment, **more)

    def withdraw_approval(self, version: str, /, *, environment: str, **more: Option) -> Receipt:
        """End a version's approval in one environment: `tally withdraw --approval`."""
        return self.command(
            "withdraw", version=version, environment=environment, approval=True, **more
        )

    def add_version(
        self, version: str, /, *, endpoint: str, root: str | os.PathLike[str], **more: Option
    ) -> Receipt:
        """Record that a version is live at an endpoint beside the others.

        This is `tally deploy start`, which gets `more`, and then `tally deploy activate --add`.
        `root` is the folder or the manifest root of what the endpoint has loaded. If the
        activation is denied, the rollout stays under way.
        """
        self.command("deploy start", endpoint=endpoint, version=version, **more)
        return self.command("deploy activate", endpoint=endpoint, root=root, add=True)

    def remove_version(self, version: str, /, *, endpoint: str, **more: Option) -> Receipt:
        """Record that one version is no longer live: `tally deploy retire --version`."""
        return self.command("deploy retire", endpoint=endpoint, version=version, **more)

    def command(
        self,
        name: str,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option,
    ) -> Receipt:
        """Record what a command of `tally` would, with its options: `tally help COMMAND`.

        ledger.command("deploy start", endpoint="scoring", version="scorer/1")
        """
        self._signers.demand()
        record_denial = bool(options.pop("record_denial", False))
        return self.record(self.draft(name, folder, **options), record_denial=record_denial)

    @waits
    def draft(
        self,
        name: str,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option,
    ) -> dict[str, Any]:
        """The event that command() would record, for record() and post()."""
        keep: list[Any] = []
        given = [
            {
                "name": chars(key.rstrip("_").replace("_", "-"), keep),
                "value": chars(option(value), keep),
            }
            for key, value in options.items()
            if value not in (None, False, ()) and value != {}
        ]
        workflow = ffi.new("struct tally_workflow *")
        workflow.command, workflow.directory = chars(name, keep), chars(folder, keep)
        keep.append(ffi.new("struct tally_option[]", given))
        workflow.options, workflow.options_count = keep[-1], len(given)
        workflow.signers, workflow.signers_count = self._signers.array, self._signers.count
        workflow.note, workflow.progress = lib.on_note, lib.on_progress
        made = ffi.new("char **")
        with self._client() as client, Progress() as workflow.context:
            call(lib.tally_workflow_make, client, workflow, made)
        try:
            event: dict[str, Any] = json.loads(text(made[0]))
        finally:
            lib.tally_event_free(made[0])
        return event

    # ---- read ----

    def follow(
        self, start: int = 0, *, subject: str = "", wait: bool = True
    ) -> Iterator[dict[str, Any]]:
        """Records from an index on, as `tally log --json` prints them, and then those to come.

        `subject`: only what is about it, or about what is below it. `wait=False` ends with the
        last record that is there.
        """
        pages = Pages(self, start, subject, wait=wait)
        while (page := waits(pages.read)()) is not None:
            yield from page

    @waits
    def status(self) -> Status:
        return self._ask(_status, lib.tally_client_status, fresh=False)

    @waits
    def verify(
        self,
        receipt: Receipt | bytes | str | os.PathLike[str],
        folder: str | os.PathLike[str] | None = None,
    ) -> Receipt:
        """Check a receipt, which needs no node: see tally_ledger.verify()."""
        return verify(receipt, folder, trust=self._trust)

    # ---- within ----

    def _service(self) -> Service:
        with self._lock:
            if self._opened is None:
                self._opened = Service(
                    self._cluster,
                    self._ca,
                    trusted(self._trust),
                    self._signers,
                    self._outbox,
                    self._timeout_ms,
                    self._left_over,
                )
            return self._opened

    def open_client(self, *, fresh: bool) -> Any:
        enter_network()
        keep: list[Any] = []
        options = ffi.new("struct tally_client_options *")
        options.urls, options.ca_file = chars(self._cluster, keep), chars(self._ca, keep)
        options.timeout_ms, options.fresh = self._timeout_ms, fresh
        client = ffi.new("struct tally_client **")
        call(lib.tally_client_open, options, client)
        return ffi.gc(client[0], closing(lib.tally_client_close))

    @contextlib.contextmanager
    def _client(self, *, fresh: bool = True) -> Iterator[Any]:
        enter_network()
        idle = self._idle[fresh]
        client = idle.pop() if idle else self.open_client(fresh=fresh)
        try:
            yield client
        finally:
            idle.append(client)

    def _ask(
        self, then: Callable[[Any], T], function: Any, *arguments: Any, fresh: bool = True
    ) -> T:
        """Call one of client.h, and take from its result what is wanted."""
        with self._client(fresh=fresh) as client:
            return ask(then, function, client, *arguments)

    def _sign(self, event: Event, trust: bytes) -> Any:
        batch = ffi.new("struct tally_batch **")
        signers = self._signers
        chars = ffi.new("char[]", json.dumps(event).encode())
        events = ffi.new("char *[1]", [chars])
        call(
            lib.tally_batch_sign, trust, len(trust), events, 1, signers.array, signers.count, batch
        )
        return ffi.gc(batch[0], lib.tally_batch_free)

    def _ask_first(self, event: Any) -> None:
        """What would be denied for a slip alone is not put on record."""
        with contextlib.suppress(MalformedError):  # an older node, which does not know the question
            rules = self._ask(_slips, lib.tally_client_ask, event.data, event.size)
            if rules:
                raise denied(rules)


class Pages:
    """The log, a page at a time."""

    def __init__(self, ledger: Ledger, start: int, subject: str, *, wait: bool) -> None:
        self._client = ledger.open_client(fresh=False)
        self._keep: list[Any] = []
        self._query = ffi.new("struct tally_log_query *")
        self._query.subject = chars(subject, self._keep)
        setattr(self._query, "from", start)
        self._query.limit = PAGE
        self._query.wait_ms = WAIT_MS if wait else 0
        self._end = False

    def read(self) -> list[dict[str, Any]] | None:
        """The next ones, which may be none; None: there is no more, and nobody waits."""
        if self._end:
            return None
        try:
            return ask(self._take, lib.tally_client_log, self._client, self._query)
        except DeadlineError:
            if self._query.wait_ms:
                return []  # an election; nothing is lost
            raise

    def _take(self, result: Any) -> list[dict[str, Any]]:
        self._end = result.next >= result.size and not self._query.wait_ms
        setattr(self._query, "from", result.next)
        return [record_of(result.records[i]) for i in range(result.records_count)]


def ask(then: Callable[[Any], T], function: Any, client: Any, *arguments: Any) -> T:
    result = ffi.new(ffi.typeof(function).args[-2])
    call(function, client, *arguments, result)
    try:
        return then(result[0])
    finally:
        lib.tally_client_result_free(result[0])


def option(value: Option) -> str:
    """An option of a command, as a person would type it."""
    if value is True:
        return ""
    if isinstance(value, Mapping):
        return ",".join(f"{name}={number}" for name, number in value.items())
    if isinstance(value, str | os.PathLike):
        return os.fspath(value)
    return ",".join(map(str, value)) if isinstance(value, Sequence) else str(value)


def _slips(result: Any) -> tuple[int, ...]:
    outcome = result.outcome
    return failed(outcome.failed_rules_count, outcome.failed_rules) if result.slip else ()


def _status(result: Any) -> Status:
    members = [result.members[i] for i in range(result.members_count)]
    return Status(
        name=text(result.ledger),
        records=result.records,
        published=result.published,
        time=moment(result.time_ms),
        leader="".join(text(one.name) for one in members if one.id == result.leader_id),
        members=tuple(
            Member(text(one.name), text(one.site), one.reachable, one.voter) for one in members
        ),
        policy_version=result.policy_version,
        trouble=text(result.trouble),
    )


@ffi.def_extern()  # type: ignore[untyped-decorator]
def on_note(_context: Any, note: Any) -> None:
    log.warning("%s", text(note))


def connect(
    cluster: str | None = None,
    *,
    ca: str | None = None,
    trust: str | os.PathLike[str] | None = None,
    key: Key | Sequence[Key | Meant] = (),
    outbox: str | os.PathLike[str] | None = None,
    timeout: float = 30.0,
    left_over: Callable[[Future[Receipt]], None] | None = None,
) -> Ledger:
    """A ledger. No node needs to be up; without an outbox nothing is opened or sent yet.

    cluster    where nodes answer: "tls+tcp://host:port", several with commas; TALLY_CLUSTER
    ca         file with their certificates; TALLY_CA. Needless when the trust file names keys
    trust      trust file, by which receipts are verified; TALLY_TRUST
    key        who signs: a file of `tally keygen`, a Signer, or several. The first is the actor;
               (key, "responsibility") signs in another meaning than to approve
    outbox     a file that keeps events until they are recorded, whatever ends meanwhile
    timeout    seconds after which a call gives up
    left_over  is given what becomes of events that an earlier process left in the outbox
    """
    cluster = cluster or setting("TALLY_CLUSTER")
    if not cluster:
        raise InvalidError("no ledger is named", "give cluster=URL, or set TALLY_CLUSTER")
    cluster = ",".join(re.findall(r"[^\s,;]+", cluster))
    keys = [key] if isinstance(key, str | os.PathLike | Signer) else key
    ca = ca or setting("TALLY_CA")
    if not ca and cluster.startswith("tls+"):
        ca = os.fspath(trust or setting("TALLY_TRUST") or "") or None
    return Ledger(cluster, ca, trust, keys, outbox, timeout, left_over)
