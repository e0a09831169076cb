"""The Ledger class, which records events, checks artifacts and reads the log."""

from __future__ import annotations

import contextlib
import json
import logging
import os
import re
import threading
import time
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, SupportsFloat, TypeVar

from . import _companions, _decision, _deployments, _forms, _recording
from ._address import default_address, is_server
from ._arguments import prepared
from ._calls import (
    ask,
    call,
    chars,
    closing,
    context_for,
    enter_network,
    saved,
    saved_trust,
    setting,
    text,
    waits,
)
from ._command_types import Command, commands
from ._documents import Store
from ._dry_run import DryRun, dry_run_of, records
from ._files import rereadable
from ._folder import Files, Folder, Progress, Resolved
from ._gate import Decision, ExpiryWarnings, Gate, milliseconds
from ._locations import set_source
from ._notes import routine_log
from ._numbers import json_bytes, plain, seconds
from ._options import Option, is_given, option
from ._pages import Closure, Cursor, Pages
from ._present import Answer, Question, refusal
from ._present import subject as subject_of
from ._receipt import Receipt, last_trusted, verify
from ._seeds import hides_seeds
from ._service import Event, Posted, Service, Waiting, hash_bytes
from ._signers import EncryptedKey, Key, Meant, Signer, Signers
from ._status import Status, status_of
from ._tally import ffi, lib
from ._thresholds import Metric, metrics_of
from ._watch import Watch
from ._watch_replica import observe
from .errors import (
    InvalidError,
    TallyError,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from concurrent.futures import Future
    from datetime import timedelta
    from types import EllipsisType

    from typing_extensions import Self

    from ._reports import Report

T = TypeVar("T")
log = logging.getLogger("tally_ledger")
FRESH_S = 5.0  # the age of the oldest yes from which a watch starts, which is one of its turns


class Ledger:
    """A connection to a ledger. Create it with `connect()`.

    All threads may share one Ledger. As a context manager, it closes itself on exit. A program that
    forks must first use the ledger after the fork, in the child.

    The methods that record an event return its receipt, verified against the trust file. They raise
    `DeniedError` if the ledger's rules deny the event, and `DeadlineError` if the outcome is
    unknown. Their `**more` arguments are further options, as in `command()`.

    The receipt has the event's `effects` on the artifacts that are serving, and each new no among
    them is logged as a warning. With `dry_run=True`, these methods sign, record and store nothing,
    and return a `DryRun`, even if the event would be denied. With `skip_effects=True`, they leave
    the effects unknown, which is faster.
    """

    def __init__(
        self,
        cluster: str,
        ca: str | None,
        trust: str | os.PathLike[str] | None,
        keys: Sequence[Key | Meant] | None,
        outbox: str | os.PathLike[str] | None,
        timeout_s: float,
        left_over: Callable[[Future[Receipt]], None] | None,
        documents: str | os.PathLike[str] | None = None,
        cert: str | os.PathLike[str] | None = None,
        cert_key: str | os.PathLike[str] | None = None,
        witness_wait: float | None = None,
        max_proof_age: timedelta | None = None,
        default_key: str | None = None,
        unverified: bool = False,
        context: str | None = "none",
    ) -> None:
        self._context = context
        self._waivers = lib.TALLY_WAIVE_PROOF if unverified else 0
        self._max_proof_age = max_proof_age
        self._documents = documents
        self._cert, self._cert_key = cert, cert_key
        self._cluster, self._ca, self._trust = cluster, ca, trust
        self._expiry = ExpiryWarnings()
        self._outbox, self._left_over = outbox, left_over
        self._witness_wait = witness_wait and max(0, min(witness_wait, timeout_s * 2 / 3))
        self._timeout_s, self._timeout_ms = timeout_s, max(1, round(timeout_s * 1000))
        self._signers = Signers(keys, documents, cluster, trust, default_key)
        self._idle: dict[bool, list[Any]] = {True: [], False: []}  # clients that no thread uses
        self._idle_brief: list[Any] = []  # the same with a short time limit
        self._lock = threading.Lock()
        self._turns: dict[tuple[str, str], threading.Lock] = {}  # see _deployments.py
        self._opened: Service | None = None
        self._closure = Closure()
        with contextlib.suppress(TallyError, OSError):  # a later call reports the fault
            last_trusted(trust)  # a stop can then be recorded even if the file becomes unusable
        if outbox:
            self._service()  # sends the events that an earlier process left

    @property
    def signers(self) -> tuple[str, ...]:
        """The names of the signers, with the actor first. "author" stands for principal/author."""
        return self._signers.opened().names

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @waits
    def close(self) -> None:
        """End each `follow()` that waits for new records, and close the connections.

        Without an outbox, the method waits for the posted events. Any thread may call it.
        """
        self._closure.close()
        if self._opened:
            self._opened.close()
        self._signers.flush()
        for clients in (*self._idle.values(), self._idle_brief):
            clients.clear()

    # ---- eligibility ----

    @waits
    def approved(
        self,
        folder: Folder,
        *,
        hosted: str | None = None,
        environment: str | None = None,
        endpoint: str | None = None,
        model: str | None = None,
        version: str | None = None,
        base: str | os.PathLike[str] | None = None,
        any_base: bool = False,
        strict: bool = False,
        copy: Folder | None = None,
        copy_base: str | os.PathLike[str] | None = None,
        cache: str | os.PathLike[str] | None = None,
        max_age: timedelta | None = None,
    ) -> Folder:
        """Return the folder if its artifact may run in the environment now, or raise an error.

        The method hashes the folder and asks the ledger. Give exactly one of `environment` and
        `endpoint`. If `copy` is given, the method returns `copy` instead of `folder`. A path
        with symbolic links is resolved before the check, and is returned in that form. If no node
        answers in time, the method raises `DeadlineError`, which is not a `RefusedError`.

        A yes is verified against the trust file, and waits for the cosignatures that the file
        requires. If it cannot be verified, the method logs a warning, or raises an error if the
        trust file requires verified answers. A trust file that was named must exist.

        An adapter runs only on a checked base. Without `base`, the method checks the one that
        `find_base()` returns.

        Args:
            folder: The folder that contains the artifact.
            hosted: The identifier of a model that runs at a provider, as "PROVIDER:ID". The folder
                then holds its prompts and settings.
            environment: The name of the environment, such as "production".
            endpoint: The name of an endpoint, whose environment is then used.
            model: Count only approvals of this model's versions.
            version: Count only approvals of this version, given as "MODEL/VERSION".
            base: The folder, manifest root or cached hub id of the base model that the artifact
                will be loaded on. Any base other than the approved one is refused.
            any_base: Accept an adapter although its base is not checked. A `base` still counts.
            strict: Refuse the artifact if there is a warning, or if a folder that is not copied
                has unchecked files such as `__pycache__`. By default, warnings are logged.
            copy: A new or empty folder that receives exactly the files that were checked. Use it if
                others can write to `folder`.
            copy_base: The same for the folder of the base.
            cache: A folder that keeps verified status proofs. If no node answers, the method uses
                the cached proof and logs a warning. It requires `max_age` and a trust file, and
                with `endpoint` also feature level 5.
            max_age: The age of the oldest cached proof to accept.

        Raises:
            RefusedError: The artifact may not run. The subclass gives the reason.
            NotFoundError: The artifact is an adapter, and its base is neither given nor found.
            ProofError: There is no trust file, and `connect()` did not get `unverified=True`.
        """
        question = Question(
            environment=environment, endpoint=endpoint, model=model, version=version, strict=strict
        ).at_provider(hosted, any_prompt=False)
        question.needs_base = not any_base
        gate = Gate(self._trust, cache, max_age, self._waivers)
        source, target = Resolved(folder), None if copy is None else Resolved(copy).path
        with question.staging(target, copy_base):
            self._demand(question, source.path, base, gate, copy, copy_base)
            question.copy(target, copy_base)
        return source.to_load() if target is None else target

    @waits
    def watch(
        self,
        folder: str | os.PathLike[str] | EllipsisType | None = ...,
        *,
        root: str | EllipsisType = ...,
        hosted: str | None = None,
        any_prompt: bool = False,
        environment: str | None = None,
        endpoint: str | None = None,
        model: str | None = None,
        version: str | None = None,
        base: str | os.PathLike[str] | None = None,
        any_base: bool = False,
        strict: bool = False,
        copy: str | os.PathLike[str] | None = None,
        copy_base: str | os.PathLike[str] | None = None,
        cache: str | os.PathLike[str] | None = None,
        max_age: timedelta | None = None,
        on_stop: Callable[[TallyError], object] | None = None,
    ) -> Watch:
        """Check a folder as `approved()` does, and return a `Watch` that follows the yes.

        The other arguments and the errors are those of `approved()`. Load the watch's `folder` and
        `base`. The watch reads their files again only if they change.

        Args:
            root: As in `check()`, which also describes a question by `version` alone.
            any_prompt: As in `check()`. Without a folder, the watch's `folder` is "".
            max_age: How long the yes lasts while no node confirms it; by default ten minutes. It
                needs no `cache`, but a `cache` requires it.
            on_stop: A function that is called once, in a thread of its own, when the artifact must
                stop. It receives the error that `Watch.wait()` raises. It is also called in each
                forked process.

        Example:
            with ledger.watch("adapter", environment="production") as watch:
                with serving(watch.folder, watch.base):
                    watch.wait()
        """
        if max_age is not None and milliseconds(max_age) == 0:
            raise InvalidError(f"max_age is {max_age}", "pass a duration above zero")
        question = Question(
            environment=environment, endpoint=endpoint, model=model, version=version, strict=strict
        ).at_provider(hosted, any_prompt)
        question.needs_base = not any_base
        waivers = self._waivers | (lib.TALLY_WAIVE_BASE if any_base else 0)
        new_gate = partial(Gate, self._trust, cache, None if cache is None else max_age, waivers)
        gate = new_gate()
        folder = question.identify(folder, root)
        source = Resolved(folder or "")
        copy = None if copy is None else Resolved(copy).path
        name = question.name(folder)
        with question.staging(copy, copy_base):
            yes = self._demand(question, folder and source.path, base, gate, copy, copy_base)
            answered = time.monotonic()
            question.copy(copy, copy_base)
        # A watch takes its yes as confirmed now, but a copy can take minutes.
        if time.monotonic() - answered > FRESH_S:
            yes = self._answer(new_gate(), question)
            if not yes.answer.approved:
                raise refusal(name, yes.answer)
        with contextlib.ExitStack() as on_error:
            watch = on_error.enter_context(Watch(self, yes, name, max_age, question.loaded()))
            watch.wait(0)  # a cached yes may be too old by now
            watch.folder = source.to_load() if copy is None else copy
            watch.base = question.base_folder()
            has_files = bool(folder or hosted or root is not ...) and not any_prompt
            checked = os.fspath(source.path) if folder else None
            watch._record_with(observe(self, yes.answer, endpoint, checked, has_files=has_files))
            watch._hand_over(on_stop)
            on_error.pop_all()
        return watch

    @waits
    def check(
        self,
        folder: str | os.PathLike[str] | EllipsisType | None = ...,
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
        proof: bool = False,
        cache: str | os.PathLike[str] | None = None,
        max_age: timedelta | None = None,
    ) -> Answer:
        """Ask whether an artifact may run, and return the answer even if it is no.

        The arguments are those of `approved()`, but a base is checked only if it is given. With
        `proof=True`, the answer includes a status proof, which anyone with the trust file can
        verify with `check_proof()`.

        To ask without the files, omit `folder`, and pass the manifest root as `root`, or only
        `version`. The answer is then about the registered artifact, and says nothing about any
        files that you hold. `folder` is never read as a version or a root, and None in its place
        does not select `version`. A `cache` needs the folder or the root.

        With `hosted`, the folder is optional, and only a version without one matches if it is
        omitted. `any_prompt=True` instead accepts every approved version with this identifier, so
        a yes then says nothing about the prompts in use.
        """
        names = {"environment": environment, "endpoint": endpoint, "model": model}
        question = Question(**names, version=version, strict=strict, proof=proof)
        question.at_provider(hosted, any_prompt)
        gate = Gate(self._trust, cache, max_age, self._waivers)
        return self._check(question, question.identify(folder, root), base, gate).answer

    def _answer(
        self, gate: Gate, question: Question, permits: Callable[[Answer], bool] | None = None
    ) -> Decision:
        with self._client() as client:
            return gate.ask(client, question, permits)

    def _demand(
        self,
        question: Question,
        folder: str | os.PathLike[str] | None,
        base: str | os.PathLike[str] | None,
        gate: Gate,
        copy: object,
        copy_base: object,
    ) -> Decision:
        """Return a yes and log its warnings, or raise the refusal."""
        if copy is not None and folder is None:
            raise InvalidError("copy requires a folder")
        question.copied, question.base_copied = copy is not None, copy_base is not None
        decision = self._check(question, folder, base, gate)
        if not decision.answer.approved:
            raise refusal(question.name(folder), decision.answer)
        question.demand_base()
        base_folder = question.base_folder()
        if copy_base is not None and base_folder is None:
            raise InvalidError("copy_base requires the base model's folder", "pass base=FOLDER")
        if base is None and base_folder is not None:
            routine_log.info("%s: checked on the base model %s", question.name(folder), base_folder)
        for warning in decision.answer.warnings:
            log.warning("%s: %s", question.name(folder), warning.text)
        return decision

    def _check(
        self,
        question: Question,
        folder: str | os.PathLike[str] | None,
        base: str | os.PathLike[str] | None,
        gate: Gate,
    ) -> Decision:
        if bool(question.struct.check.environment) == bool(question.struct.check.endpoint):
            raise InvalidError("exactly one of environment and endpoint must be given")
        decisions, unknown, bases = [], [], []

        def decide(_: Any) -> Answer:
            decisions.append(self._answer(gate, question))
            bases.append(question.base)
            return decisions[-1].answer

        for manifest in question.manifests(folder):
            if question.ask(manifest, base, decide).code != lib.TALLY_E_ABSENT:
                return self._explain_base(decisions[-1], bases[0])
            unknown.append((decisions[-1], manifest))
        decision, manifest = unknown[0]
        answer = decision.answer
        if answer.cached or manifest is None or question.hosted is not None:
            return decision
        # The answer is no even if the search for an explanation fails.
        with contextlib.suppress(TallyError), self._client() as client:
            same, differences = manifest.same_weights(client, answer.environment)
            if not same and question.struct.check.version:
                found = manifest.differences(client, text(question.struct.check.version))
                differences = "" if found == "no file differs" else found  # as for prompts
            answer = replace(answer, same_weights=same, differences=differences)
        return replace(decision, answer=answer)

    def _explain_base(self, decision: Decision, base: Files | None) -> Decision:
        """Add the files in which a refused base differs from the approved one."""
        answer = decision.answer
        if answer.reason != "other_base" or answer.cached or not answer.base:
            return decision
        if base and base.manifest:
            with contextlib.suppress(TallyError), self._client() as client:
                differences = base.manifest.differences(client, answer.base.subject)
                return replace(decision, answer=replace(answer, differences=differences))
        return decision

    # ---- record ----

    @records
    @waits
    def record(
        self,
        event: Event,
        *,
        record_denial: bool = True,
        dry_run: bool = False,
        skip_effects: bool = False,
    ) -> Receipt | DryRun:
        """Record an event and wait for its receipt.

        Args:
            event: The event, in the JSON form that `tally append` accepts. `tally events` lists the
                types, and `tally events describe TYPE` shows an example.
            record_denial: If False, and only preconditions fail, such as a duplicate name or a
                missing signature, raise `DeniedError` without recording the denial, as the commands
                of `tally` do.
            dry_run: Only evaluate the event, and return a `DryRun`.
            skip_effects: Leave the receipt's effects unknown. With `record_denial`, that saves a
                round trip.
        """
        if dry_run:
            return self._dry_run(event)
        return _recording.record(
            self,
            event,
            None,
            self._documents,
            record_denial=record_denial,
            skip_effects=skip_effects,
        )

    @waits
    def _dry_run(self, event: Event, *, brief: bool = False) -> DryRun:
        self._signers.demand()
        trust = self._opened.trust if self._opened else last_trusted(self._trust)
        batch = self._batch(lib.tally_batch_prepare, [event], trust)
        encoded = batch.events[0]
        with self._client(brief=brief) as client:
            result = ask(dry_run_of, lib.tally_client_effects, client, encoded.data, encoded.size)
        if brief:  # it precedes the event, which must not wait
            return result
        remarks = result.remarks
        if _companions.are_possible(event):
            remarks += tuple(item["text"] for item in _companions.take(self, encoded, dry_run=True))
        if result.allowed:
            remarks += _forms.warn(self, event, trust, recorded=False)
        return replace(result, remarks=remarks)

    @hides_seeds
    def post(self, event: Event) -> Posted:
        """Queue an event without waiting for the ledger, and return a future for its receipt.

        With an outbox, the event is on disk when the method returns. The receipt's effects are
        unknown; to learn them, first call `record()` with `dry_run=True`.
        """
        return self._service().post(event)

    def waiting(self) -> Waiting:
        """Report how many events are waiting for a receipt, and why the queue is stalled."""
        return self._service().waiting()

    def remember(
        self,
        subject: str | None = None,
        /,
        *,
        registration: str | None = None,
        root: str | None = None,
        feature_level: int | None = None,
    ) -> None:
        """Supply facts that `draft()` needs while the ledger is down, and that the outbox lacks.

        Args:
            subject: The complete subject, such as "base/tiny-llama" or "model/scorer/version/7".
            registration: The `event_hash` of its registration, if a new version names it as input.
            root: Its manifest root, for a result or a quarantine.
            feature_level: The ledger's feature level, which needs no subject.
        """
        if (subject is None) != (registration is None and root is None):
            raise InvalidError("a subject and its registration or root must be given together")
        service, keep = self._service().handle(), list[Any]()
        if subject is not None:
            hashes = [ffi.NULL if one is None else hash_bytes(one) for one in (registration, root)]
            call(lib.tally_service_remember, service, chars(subject, keep), *hashes)
        if feature_level is not None:
            call(lib.tally_service_remember_level, service, feature_level)

    def denials(self) -> list[dict[str, Any]]:
        """List the outbox's events that were denied, refused or held back, until acknowledged.

        The list includes those of earlier processes. Each has the keys `event_hash`, `type`,
        `subject`, `is_stop` and `why`, and `index` if the denial was recorded.
        """
        return self._service().denials()

    def acknowledge(self, event_hash: str, /) -> bool:
        """Remove an event from `denials()`, and return whether it was there."""
        return self._service().acknowledge(event_hash)

    @records
    def register(
        self,
        folder: str | os.PathLike[str] | None = None,
        /,
        *,
        model: str,
        version: str,
        hosted: str | None = None,
        base: str | None = None,
        trained_on: Sequence[str] = (),
        merges: Sequence[str] = (),
        quantises: str | None = None,
        converts: str | None = None,
        prompts_for: str | None = None,
        run: str | None = None,
        authors: Sequence[str] = (),
        source: str | None = None,
        root: str | None = None,
        weights: Mapping[str, Sequence[str]] | None = None,
        behaviour: str | None = None,
        pickle: bool = False,
        **more: Option,
    ) -> Receipt | DryRun:
        """Register a folder as a version of a model, as `tally register` does.

        Its small text files, such as prompts, go into the document store for the review. To keep
        some out, pass their paths or patterns, as in `withhold=["prompts/*"]`.
        `store_anyway=["README.md"]` exempts a file from the check for credentials.

        Args:
            folder: The folder that contains the artifact, one .gguf file, "ollama:NAME", or a
                location such as "s3://BUCKET/PREFIX", "hf://ORG/NAME@REVISION" or
                "oci://REGISTRY/REPOSITORY:TAG". Its files are then downloaded and removed again.
            model: The name of the model.
            version: The name of the new version.
            hosted: The identifier of a model that runs at a provider, as "PROVIDER:ID". The folder
                is then optional, and holds its prompts and settings.
            base: The registered base model, as "base/tiny-llama", a hub id, or a path such as
                "./tiny-llama". It may be omitted if all source versions have the same base.
            trained_on: The registered data sets that the version was trained on.
            merges: The versions that were merged, each as "MODEL/VERSION". The new version inherits
                their findings and inputs.
            quantises: The version that was quantised, as "MODEL/VERSION". The new version inherits
                its findings and inputs.
            converts: The version that was converted to this format, as "MODEL/VERSION". The new
                version inherits its findings and inputs, and by default its base and kind.
            prompts_for: The version ("MODEL/VERSION") or the base ("base/NAME") whose weights run
                with the prompts and settings in `folder`. `check()` takes those weights as `base`.
            run: The training run that produced the artifact. If the run was repeated, the version
                names the attempt whose output is `folder`.
            authors: Up to 8 registered principals who count as further authors without signing,
                such as the person who started the job. It needs feature level 8.
            source: Where the files came from. By default, a location is recorded with its commit or
                digest and without credentials, and a path is not recorded.
            root: The manifest root, instead of `folder`. The version is recorded as uninspected,
                and as an adapter unless you pass `kind` or a source version.
            weights: With `root`, the weight digests as `tally adapter root --json` prints them.
            behaviour: With `weights`, the behaviour digest from the same output.
            pickle: With `root`, declares that a file can run code when it is loaded.
        """
        return self._command(
            "register",
            folder,
            model=model,
            version=version,
            hosted=hosted,
            base=base,
            trained_on=trained_on,
            merges=merges,
            quantises=quantises,
            converts=converts,
            prompts_for=prompts_for,
            run=run,
            authors=authors,
            source=source,
            root=root,
            weights=weights,
            behaviour=behaviour,
            pickle=pickle,
            **more,
        )

    @records
    def evaluate(
        self,
        version: str,
        /,
        *,
        category: str,
        report: Report | None = None,
        suite: str | None = None,
        tests: str | os.PathLike[str] | None = None,
        result: str | None = None,
        metrics: Mapping[str, SupportsFloat] | None = None,
        **more: Option,
    ) -> Receipt | DryRun:
        """Record the result of evaluating a version, as `tally evaluate` does.

        Args:
            version: The version, as "MODEL/VERSION".
            category: The category of the evaluation, such as "quality".
            report: A result file or its folder, a dict with its JSON content, a fairlearn
                `MetricFrame` or an MLflow run. It supplies the metrics, the suite, the test digest
                and the tool, and is stored as a document.
            suite: The name of the suite. It selects the task if the report has several.
            tests: The file or folder of the tests, or its digest.
            result: "passed", "failed" or "inconclusive". Without it, the result is "measured",
                and the policy's thresholds decide.
            metrics: The measured values, if there is no result file.
            more: Other options. `select=["results/acc"]` names the metrics to read from the
                report, and `attach=True` reads none. `record_names=True` records names of
                metrics and groups that look like free text. `derive=["selection_rate/ratio"]`
                adds statistics over a metric's groups: "min", "max", "gap" or "ratio".
                `ran_again=True` states that the test ran again and gave an identical report.
                Without it, a report that was recorded before a failure or a retraction cannot
                end that restriction, and raises `InvalidError`.
        """
        return self._command(
            "evaluate",
            version,
            category=category,
            report=report,
            suite=suite,
            tests=tests,
            result=result,
            metrics=metrics,
            **more,
        )

    @records
    def monitor(
        self, endpoint: str, /, *, kind: str, from_: str, report: Report, **more: Option
    ) -> Receipt | DryRun:
        """Record what was measured at an endpoint over a period, as `tally monitor` does.

        Args:
            endpoint: The name of the endpoint.
            kind: The kind of monitoring, such as "drift".
            from_: The start of the period, such as "-1d" or "2026-03-01T12:00Z".
            report: The report, from which the metrics are read as in `evaluate()`.
        """
        return self._command("monitor", endpoint, kind=kind, from_=from_, report=report, **more)

    @records
    def request(self, version: str, /, *, environment: str, **more: Option) -> Receipt | DryRun:
        """Request approval of a version for an environment, as `tally request` does.

        With `once=True`, the method returns the receipt of your earlier request if that is open or
        approved. It raises `NotApprovedError` if that request was rejected, and `StaleError` if it
        or its approval was withdrawn.
        """
        return self._command("request", version=version, environment=environment, **more)

    def wait_for_decision(
        self, request: Receipt | int, /, *, timeout: SupportsFloat
    ) -> _decision.Decision:
        """Wait while a request is open, as `tally request --wait` does.

        A refusal raises no error, so test the result. Its state is "open" if the time has ended.
        The method outlasts outages, and logs what is missing at the level INFO.

        Args:
            request: The receipt of `request()`, or the index of its record.
            timeout: The time limit, in seconds. With 0, the method returns the present state.

        Raises:
            DeadlineError: No node responded at the end of the wait, so the state is unknown.
        """
        index = request if isinstance(request, int) else request.index
        return _decision.wait(self, index, seconds(timeout))

    @records
    def renew(self, version: str, /, *, environment: str, **more: Option) -> Receipt | DryRun:
        """Request the renewal of an approval.

        The commands "approve" and "promote" complete the renewal. The request does not affect the
        current approval.
        """
        return self._command("request", version=version, environment=environment, **more)

    @records
    def withdraw_approval(
        self, version: str, /, *, environment: str, **more: Option
    ) -> Receipt | DryRun:
        """End a version's approval in one environment, as `tally withdraw --approval` does."""
        return self._command(
            "withdraw", version=version, environment=environment, approval=True, **more
        )

    @records
    def add_version(
        self,
        version: str,
        /,
        *,
        endpoint: str,
        root: str | os.PathLike[str] | None = None,
        hosted: str | None = None,
        **more: Option,
    ) -> Receipt | DryRun:
        """Record that a version is live at an endpoint, in addition to those already there.

        The method records two events in one batch: `tally deploy start`, which receives `more`, and
        `tally deploy activate --add`. `root` is the folder or the manifest root of the artifact
        that the endpoint has loaded, and `hosted` the identifier of a hosted model. The receipt is
        that of the activation. If only the activation is denied, the method cancels the rollout.

        The call may be repeated after any failure. It completes your own rollout of this version,
        and returns your earlier receipt if the version is live and could still be added. Any other
        rollout in progress causes a `DeniedError`.

        A dry run can evaluate only the first event, so its effects are incomplete.
        """
        return _deployments.add(self, version, endpoint, root, hosted, more)

    @records
    def remove_version(self, version: str, /, *, endpoint: str, **more: Option) -> Receipt | DryRun:
        """Record that one version has left an endpoint, as `tally deploy retire --version` does.

        The method also cancels a rollout of this version, whoever has started it. If you have
        already removed the version, it returns the receipt of that event.
        """
        return _deployments.remove(self, version, endpoint, more)

    @commands
    def command(
        self,
        name: Command,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option | Report,
    ) -> Receipt | DryRun:
        """Record the event that a command of `tally` would record.

        If only preconditions fail, the denial is not recorded unless you pass `record_denial=True`.
        With `once=True`, an event that you have already recorded is not sent again, and the method
        returns its receipt, also if several processes call it at once. Other files or inputs, or a
        retracted registration, then raise ConflictError. If another client changes the subject at
        the same moment, the method tries again, provided that the command still describes the same
        change.

        A revocation that lacks a signature records a quarantine before it raises `DeniedError`. A
        retirement for a harmful cause also retires the version's conversions. Both are logged.

        Args:
            name: The command, such as "deploy start".
            folder: The folder argument, for commands that have one. It may be a location, as in
                `register()`, which a base, a data set or code records as its source.
            options: The options that `tally help COMMAND` lists, with underscores for dashes. A
                trailing underscore is dropped, for names that are Python keywords.
                `hyper_parameters` may be a dict, which is stored as a JSON file. A command that
                has a method of its own also takes the arguments of that method.

        Example:
            ledger.command("deploy start", endpoint="scoring", version="scorer/1")
        """
        return self._command(name, folder, **options)

    def _command(
        self, name: str, folder: str | os.PathLike[str] | None = None, /, **options: Option | Report
    ) -> Receipt | DryRun:
        self._signers.demand()
        with prepared(self, name, folder, options) as (local, given):
            return _recording.command(self, name, local, given)

    @waits
    def draft(
        self,
        name: Command,
        folder: str | os.PathLike[str] | None = None,
        /,
        **options: Option | Report,
    ) -> dict[str, Any]:
        """Build the event that `command()` would record, for `record()` or `post()`.

        It takes the arguments of `command()` and of the command's own method, except for `once`.

        The event includes its id, so recording the same draft again is idempotent. Its documents
        are put into the document store at once; pass `dry_run=True` if it will not be recorded.
        `record()` with `dry_run=True` returns its expected decision and its effects.

        With an outbox, "register", "evaluate", "quarantine" and "dataset quarantine" also work
        while the ledger is down, from facts that the outbox has remembered. If one is missing, the
        `DeadlineError` names it; see `remember()`. Such a draft has the key "drafted_offline", and
        only a ledger with an outbox accepts it. Its documents are uploaded later.
        """
        posts = not options.pop("dry_run", False)
        for of_recording in "skip_effects", "record_denial":
            options.pop(of_recording, None)
        _recording.refuse_once(options, "a draft")
        queues = posts and bool(self._outbox)
        with prepared(self, name, folder, options, queues=queues) as (local, given):
            store = self._store_of(given)
            event, staged = self._stage(name, local, {**given, "documents": store}, posts=posts)
            if posts:
                _recording.store(self, staged, store)
        return event

    def _responds(self) -> bool:
        """Return whether the ledger responds within a short time."""
        try:
            with self._client(brief=True) as client:
                ask(status_of, lib.tally_client_status, client)
        except TallyError as failure:
            if not failure.retry:
                raise
            return False
        return True

    def _store_of(self, options: Mapping[str, Option]) -> str | None:
        given = options.get("documents") or self._documents
        return option(given) if given else setting("TALLY_DOCUMENTS")

    def _stage(
        self,
        name: str,
        folder: str | os.PathLike[str] | None,
        options: Mapping[str, Option],
        *,
        posts: bool = False,
    ) -> tuple[dict[str, Any], Any]:
        """Build an event, and return it with its documents, or with None if it has none."""
        given = dict(options)
        source = given.pop("source", None) if name == "register" else None
        event, staged = self._build(name, folder, given, posts=posts)
        if source and "recorded" not in event:
            set_source(event, option(source))
        return event, staged

    @waits
    def _build(
        self,
        name: str,
        folder: str | os.PathLike[str] | None,
        options: Mapping[str, Option],
        *,
        posts: bool,
    ) -> tuple[dict[str, Any], Any]:
        keep: list[Any] = []
        given = [
            {
                "name": chars(key.rstrip("_").replace("_", "-"), keep),
                "value": chars(option(value), keep),
            }
            for key, value in {**options, "trust": self._trust}.items()
            if is_given(value)
        ]
        workflow = ffi.new("struct tally_workflow *")
        workflow.command, workflow.directory = chars(name, keep), chars(folder, keep)
        keep.append(ffi.new("struct tally_option[]", given))
        workflow.options, workflow.options_count = keep[-1], len(given)
        signers = self._signers.opened()
        workflow.signers, workflow.signers_count = signers.array, signers.count
        workflow.note, workflow.progress = lib.on_note, lib.on_progress
        made, staged = ffi.new("char **"), ffi.new("struct tally_staged **")
        with self._client() as client, Progress() as workflow.context:
            common = client, workflow, lib.on_routine_note
            if self._outbox:
                service = self._service().handle()
                call(lib.tally_service_stage, service, *common, posts, made, staged)
            else:
                call(lib.tally_workflow_stage_with, *common, made, staged)
        try:
            event: dict[str, Any] = json.loads(text(made[0]))
        finally:
            lib.tally_event_free(made[0])
        return event, ffi.gc(staged[0], lib.tally_staged_free) if staged[0] else None

    # ---- read ----

    @waits
    def document(self, digest: str, /) -> bytes:
        """Read a document from the document store, and verify it.

        Args:
            digest: The SHA-256 or the commitment that an event records, as 64 hex digits.

        Raises:
            NotFoundError: The store does not have the document, which may have been erased.
            CorruptError: The stored document does not match `digest`.
        """
        with self._client() as client:
            return Store(self._documents, self._trust, client, self._signers).read(digest)

    @waits
    def delegations(self, principal: str | None = None) -> list[dict[str, Any]]:
        """List the delegations to a service, or to all, as `tally delegation list --all` does.

        Each has the keys `principal`, `giver`, `status`, `scopes`, `events` and `expires`, among
        others. Only the status "active" covers events. The list is an unverified response.
        """
        keep: list[Any] = []
        name = principal and "principal/" + principal.removeprefix("principal/")
        return list(self._json(lib.tally_delegations_list, chars(name, keep)))

    @waits
    def models(self, *, environment: str | None = None) -> list[dict[str, Any]]:
        """List the models, as `tally list --json` does. The list is an unverified response."""
        return list(self._catalog(None, environment)["models"])

    @waits
    def versions(self, model: str, /, *, environment: str | None = None) -> list[dict[str, Any]]:
        """List a model's versions, oldest first, as `tally list MODEL --json` does.

        The list is an unverified response. Use `check()` to decide whether a version may run.
        """
        return list(self._catalog("model/" + model.removeprefix("model/"), environment)["versions"])

    @waits
    def conversions(self, version: str, /) -> list[str]:
        """List a version and its conversions, as `tally request --conversions` selects them.

        Each is "MODEL/VERSION", as `request()` takes it. The list is an unverified response.
        """
        keep: list[Any] = []
        found = self._json(lib.tally_conversions_list, chars(subject_of("version", version), keep))
        return ["/".join(subject.split("/")[1::2]) for subject in found]

    @waits
    def stopped(self, model: str | None = None) -> dict[str, Any]:
        """List the versions that a stop has reached, whether or not they are approved or deployed.

        A stop can reach a version through its base, its data or a copy of its weights. The result
        has all `items` of the server's route /v1/stops, each with a `version` and its `stops`.
        Its `size` is the number of records that it covers, which include all that were committed
        before the call. It is an unverified response. Use `check()` to decide whether a version
        may run.

        The method needs a server, and full access there. That is the first URL among `documents`,
        `cluster` and the trust file's server. It raises an error if it cannot get the whole list.

        Args:
            model: The name of a model, or None for all models.

        Raises:
            NotFoundError: The model is not registered, or no server is known.
            DeadlineError: The server is unreachable, or is not ready.
        """
        name = None if model is None else "model/" + model.removeprefix("model/")
        with self._client() as client:
            return Store(self._documents, self._trust, client, self._signers).stopped(name)

    def _catalog(self, model: str | None, environment: str | None) -> Any:
        keep: list[Any] = []
        name = environment and environment.removeprefix("environment/")
        return self._json(lib.tally_models_list, chars(model, keep), chars(name, keep))

    def follow(
        self, start: int | Cursor = 0, *, subject: str = "", wait: bool = True
    ) -> Iterator[dict[str, Any]]:
        """Yield records in order, as `tally log --json` prints them.

        Each record is proven to be in the log, under a checkpoint that the trust file's members
        have signed. The iterator does not wait for outside witnesses. Each record also continues
        the history that this iterator or `Cursor` object has read; a cursor's three fields do not
        store that history. A node can therefore delay records, and so end an iteration without
        `wait` early, but it cannot change, repeat, omit or invent one.

        With a `subject`, each record is also proven to match it, but a node can omit records.
        Without a trust file, nothing is verified, and the method logs a warning. An expired trust
        file still verifies records, with a warning. A node that hides the first of two recoveries
        can make the iterator return to too late an index.

        If a disaster recovery replaces records that were read, the iterator logs a warning and
        returns to the first of them, so indexes repeat. With a `Cursor`, it instead moves the
        cursor there and raises `LostError`; call the method again to continue.

        Args:
            start: The index at which to start, or a cursor, which the iterator advances. Only a
                cursor detects every recovery that happened before the call.
            subject: Yield only records about this subject or about one below it.
            wait: If True, keep waiting for new records until `close()` ends the iteration; one that
                begins after `close()` raises `InvalidError`. If False, stop only at the end of the
                log.

        Raises:
            ProofError: The node's records are not those of the log.
            SplitViewError: The log does not continue the history that was read.
            StaleError: The node is a former member.
            DeadlineError: Without `wait`, too few members have cosigned the next record in time.
        """
        pages = Pages(self, start, subject, wait=wait)
        while (page := waits(pages.read)()) is not None:
            yield from page

    @waits
    def metrics(self, version: str, /, *, environment: str) -> tuple[Metric, ...]:
        """Return a version's metrics, beside their thresholds and the values in use.

        The result is an unverified response, and is the table that `tally pending` shows. It is
        empty below feature level 4, and while no policy is in force.

        Args:
            version: The version, as "MODEL/VERSION".
            environment: The environment whose thresholds and version in use apply.
        """
        keep: list[Any] = []
        query = ffi.new("struct tally_approvals_query *")
        query.version = chars(subject_of("version", version), keep)
        query.environment = chars(environment.removeprefix("environment/"), keep)
        return self._ask(metrics_of, lib.tally_client_approvals, query)

    @waits
    def status(self) -> Status:
        """Return the state of the ledger, as reported by whichever node responds."""
        return self._ask(status_of, lib.tally_client_status, fresh=False)

    @waits
    def verify(
        self,
        receipt: Receipt | bytes | str | os.PathLike[str],
        folder: str | os.PathLike[str] | None = None,
    ) -> Receipt:
        """Verify a receipt offline with this ledger's trust file; see `tally_ledger.verify()`."""
        return verify(receipt, folder, trust=self._trust)

    # ---- internal ----

    @waits
    def _history(self, subject: str) -> list[dict[str, Any]]:
        """Return the allowed events of exactly this subject, from a linearizable read."""
        pages, events = Pages(self, 0, subject, wait=False, fresh=True), []
        while (page := pages.read()) is not None:
            events += [record["event"] for record in page if "event" in record]
        return [
            one["event"]
            for one in events
            if one["decision"]["verdict"] == "VERDICT_ALLOW"
            and one.get("event", {}).get("subject") == subject
        ]

    def _service(self) -> Service:
        with self._lock:
            if self._opened is None:
                keep: list[Any] = []
                self._opened = Service(
                    self._cluster,
                    self._ca,
                    last_trusted(self._trust),
                    self._signers,
                    self._outbox,
                    self._timeout_ms,
                    self._left_over,
                    self._certificate(keep),
                )
                if self._witness_wait is not None:
                    self._opened.set_witness_wait(self._witness_wait)
            return self._opened

    def _signing_with(self, key: str, server: str | None, timeout_s: float) -> Ledger:
        """Return another connection, which opens the key when it first signs."""
        ca, cert = (None, None) if server else (self._ca, self._cert)
        return Ledger(
            server or self._cluster,
            ca,
            self._trust,
            keys=None,
            outbox=None,
            timeout_s=timeout_s,
            left_over=None,
            cert=cert,
            cert_key=self._cert_key,
            default_key=key,
        )

    def _certificate(self, keep: list[Any]) -> Any:
        certificate = ffi.new("struct tally_certificate *")
        certificate.cert_file = chars(rereadable(self._cert), keep)
        key = rereadable(self._cert_key) if self._cert else self._signers.reading_key
        certificate.key_file = chars(key, keep)
        return certificate

    def _options(self, keep: list[Any], *, fresh: bool) -> Any:
        options = ffi.new("struct tally_client_options *")
        options.urls = chars(self._cluster, keep)
        options.ca_file = chars(rereadable(self._ca), keep)
        options.timeout_ms, options.fresh = self._timeout_ms, fresh
        return options

    def open_client(self, *, fresh: bool, brief: bool = False) -> Any:
        enter_network()
        keep: list[Any] = []
        options = self._options(keep, fresh=fresh)
        if brief:
            options.timeout_ms = min(_recording.BRIEF_MS, 1 + self._timeout_ms // 3)
        client = ffi.new("struct tally_client **")
        call(lib.tally_client_open_as, options, self._certificate(keep), client)
        opened = ffi.gc(client[0], closing(lib.tally_client_close))
        if self._max_proof_age is not None:
            call(lib.tally_gate_limit_proof_age, opened, milliseconds(self._max_proof_age))
        return opened

    def _next_node(self) -> None:
        """Let the next call begin at the next named node, or reconnect to the only one."""
        first, *others = self._cluster.split(",")
        self._cluster = ",".join([*others, first])
        self._idle[True].clear()

    @contextlib.contextmanager
    def _client(self, *, fresh: bool = True, brief: bool = False) -> Iterator[Any]:
        enter_network()
        self._expiry.look(self._cert, self._trust)
        idle = self._idle_brief if brief else self._idle[fresh]
        client = None
        with contextlib.suppress(IndexError):  # another thread may take the last one
            client = idle.pop()
        client = client or self.open_client(fresh=fresh, brief=brief)
        try:
            yield client
        finally:
            idle.append(client)

    def _ask(
        self, then: Callable[[Any], T], function: Any, *arguments: Any, fresh: bool = True
    ) -> T:
        """Call a function of tally/client.h, and convert its result with `then`."""
        with self._client(fresh=fresh) as client:
            return ask(then, function, client, *arguments)

    def _sign(self, event: Event, trust: bytes, then: Event | None = None) -> Any:
        return self._batch(lib.tally_batch_sign, [event, then] if then else [event], trust)

    def _batch(self, function: Any, events: Sequence[Event], trust: bytes) -> Any:
        batch = ffi.new("struct tally_batch **")
        signers = self._signers
        texts = [ffi.new("char[]", json_bytes(event)) for event in events]
        array = ffi.new("char *[]", texts)
        arguments = trust, len(trust), array, len(texts), signers.array, signers.count, batch
        call(function, *arguments, warns=function == lib.tally_batch_sign)
        return ffi.gc(batch[0], lib.tally_batch_free)

    def _ask_first(
        self, event: Any, subject: str, *, record_denial: bool, skip_effects: bool
    ) -> DryRun | None:
        """Do a dry run, or return None if it fails and the event is to be sent anyway.

        Unless `record_denial` is set, raise DeniedError if only preconditions would fail.
        """
        function = lib.tally_client_ask if skip_effects else lib.tally_client_effects
        stop = lib.tally_event_is_stop(event.data, event.size)
        try:
            with self._client(brief=stop) as client:
                expected = ask(dry_run_of, function, client, event.data, event.size)
        except TallyError as failure:
            if not record_denial and not stop:
                raise
            log.warning("the event's effects are unknown, because its dry run failed: %s", failure)
            return None
        if expected.precondition and expected.failed_rules and not record_denial:
            raise _recording.foreseen(self, expected, event, subject)
        return expected

    def _json(self, function: Any, *arguments: Any) -> Any:
        """Call a function of tally/workflow.h, and parse the JSON that it returns."""
        made = ffi.new("char **")
        with self._client() as client:
            call(function, client, *arguments, made)
        try:
            return json.loads(text(made[0]))
        finally:
            lib.tally_event_free(made[0])


@hides_seeds
def connect(
    cluster: str | None = None,
    *,
    ca: str | None = None,
    trust: str | os.PathLike[str] | None = None,
    key: Key | Sequence[Key | Meant] | None = None,
    outbox: str | os.PathLike[str] | None = None,
    timeout: float = 30.0,
    left_over: Callable[[Future[Receipt]], None] | None = None,
    documents: str | os.PathLike[str] | None = None,
    cert: str | os.PathLike[str] | None = None,
    cert_key: str | os.PathLike[str] | None = None,
    witness_wait: float | None = None,
    max_proof_age: timedelta | None = None,
    unverified: bool = False,
) -> Ledger:
    """Return a `Ledger` for a cluster.

    No node needs to be running. Without an outbox, no connection is opened until the first call
    that needs one.

    Without `cluster` and `trust`, your context supplies what no argument or variable gives; see
    `tally help context`. With either, only a context that TALLY_CONTEXT selects does.

    Args:
        cluster: The server's address, such as "https://tally.example", or the URLs of one or more
            nodes, such as "tls+tcp://host:port", separated by commas. The default is TALLY_CLUSTER,
            then TALLY_GATEWAY, and then the server that the trust file names. A server requires
            the trust file. It gets TALLY_TOKEN, the job's token, the reader certificate, or a
            credential that the file of the first key signs.
        ca: A file with the nodes' TLS certificates. The default is TALLY_CA. It is not needed if
            the trust file lists the nodes' keys.
        trust: The trust file against which receipts are verified. The default is TALLY_TRUST.
        key: The signing key, or a sequence of keys. Each is a file from `tally keygen`, an
            `EncryptedKey` or a `Signer`. The first key is the actor's, and in a CI job it can be
            the https:// URL of a `tally signer`. The others sign with the meaning "approve". In a
            sequence, a pair such as `(key, "responsibility")` selects another meaning. The
            default is the key in TALLY_KEY, which is opened when a call first needs a signer.
            With `key=()`, nothing can be signed.
        outbox: A file that stores events until they are recorded, so that they survive a crash or
            an outage. While it cannot be used, only stops are accepted, with a warning.
        timeout: The time limit of each call, in seconds.
        left_over: A callback that receives a completed future for each event that an earlier
            process left in the outbox. Without one, each failure is logged as a warning.
        documents: The document store: a folder, or a server's URL as a string. The default is
            TALLY_DOCUMENTS, then the server of `cluster` or of the trust file, and then the
            ledger's folder below ~/.local/share/tally.
        cert: A PEM file with a reader certificate, for nodes that restrict access. The default is
            TALLY_CERT.
        cert_key: A PEM file with the certificate's private key, unless it is in the same file. If
            `cert` is not given either, the default is TALLY_CERT_KEY.
        witness_wait: How long a receipt waits for the trust file's outside witnesses, in seconds.
            The default and the maximum is two thirds of `timeout`. See `Receipt.witnessed`.
        max_proof_age: Shortens the ten minutes for which checks and watches accept a server's
            proof, and forbids a yes without one. An honest proof can be a minute old, or older
            with outside witnesses, so a limit below two minutes can refuse an approved artifact.
        unverified: Without a trust file, accept a node's yes although nothing proves it. By
            default, `check()`, `approved()` and `watch()` then raise `ProofError`.
    """
    if max_proof_age is not None and not 1 <= max_proof_age.total_seconds() <= 600:
        raise InvalidError(f"max_proof_age is {max_proof_age}", "pass 1 second to 10 minutes")
    context = context_for(cluster, trust)
    cluster = cluster or default_address(trust, context)
    if not cluster:
        raise InvalidError(
            "no node URL was given", "run `tally join`, pass cluster=URL, or set TALLY_CLUSTER"
        )
    cluster = ",".join(re.findall(r"[^\s,;]+", cluster))
    trust = trust or saved_trust(context)
    if is_server(cluster) and not (trust or setting("TALLY_TRUST")):
        raise InvalidError(
            "a server's address requires the ledger's trust file",
            "pass trust=FILE, or set TALLY_TRUST",
        )
    keys = [key] if isinstance(key, str | os.PathLike | EncryptedKey | Signer) else key
    ca = ca or saved("TALLY_CA", context)
    if not ca and cluster.startswith("tls+"):
        ca = os.fspath(trust or setting("TALLY_TRUST") or "") or None
    if not cert:
        cert, cert_key = saved("TALLY_CERT", context), cert_key or saved("TALLY_CERT_KEY", context)
    if cert_key and not cert and not cluster.startswith("tcp:"):
        raise InvalidError(
            "a certificate's key was given without the certificate",
            "set TALLY_CERT, or unset TALLY_CERT_KEY",
        )
    reader = cert, cert_key
    timeout, witness_wait = seconds(timeout), plain(witness_wait)
    limits = witness_wait, max_proof_age
    places = outbox, timeout, left_over, documents
    key_file = saved("TALLY_KEY", context)
    return Ledger(
        cluster, ca, trust, keys, *places, *reader, *limits, key_file, unverified, context
    )
