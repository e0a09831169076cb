"""A Hugging Face Transformers callback that records the start and end of a training run.

Example:
    with Run(ledger, "scorer/r12", base="tiny-llama", method="lora", trained_on=["loans"]) as run:
        trainer = Trainer(..., callbacks=[run])
        trainer.train()
        trainer.save_model("adapter")
        run.complete("adapter")
    ledger.register("adapter", model="scorer", version="7", base="base/tiny-llama", run="r12")
"""

from __future__ import annotations

import hashlib
import json
import logging
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

from transformers import TrainerCallback

from . import _loaded, _runs
from ._documents import is_store_failure
from ._recording import Attempts
from ._settings import settings_text
from .errors import DeniedError, InvalidError, TallyError

if TYPE_CHECKING:
    import os
    from types import TracebackType

    from typing_extensions import Self

    from ._command_types import Command
    from ._ledger import Ledger
    from ._options import Option
    from ._receipt import Receipt

log = logging.getLogger(__name__)

# The key of the run's progress in TrainerState.stateful_callbacks, which every checkpoint stores.
PROGRESS = "tally_ledger"
# These arguments change when the same job restarts, and do not affect the result.
VOLATILE = ("local_rank", "logging_dir", "resume_from_checkpoint", "run_name")


class Run(TrainerCallback):  # type: ignore[misc]
    """A Trainer callback and context manager that records one training run.

    When training begins, it compares the loaded model with `base`, and records `tally run start`
    with the Trainer's arguments, the PEFT configuration and the seed. These settings go into the
    document store for the review. If the `with` block ends before `complete()` is called, it
    records the run as failed: as crashed after an exception, and as cancelled after Ctrl-C or a
    normal exit.

    A job may be repeated under the same name. If its run is still open and has the same actor,
    inputs and settings, the job continues that run. Otherwise, it records a further attempt, named
    "RUN.attempt-2" and so on. Compute that the ledger has already counted is not recorded again.

    Args:
        ledger: The ledger in which to record the run.
        name: The name of the run, as "MODEL/RUN".
        base: The registered base model.
        method: The training method, such as "lora".
        check_base: If False, record `base` without comparing it with the loaded model.
        more: Further options of `tally run start`, such as `code`, `image` and `authors`.

    Attributes:
        name: The name of the current attempt, as "MODEL/RUN". It is set when training begins.
    """

    def __init__(
        self,
        ledger: Ledger,
        name: str,
        /,
        *,
        base: str,
        method: str,
        check_base: bool = True,
        **more: Option,
    ) -> None:
        self._ledger, self._first, self.name = ledger, name, name
        self._base, self._check_base = base, check_base
        self._start: dict[str, Option] = {"base": base, "method": method, **_real(more)}
        self._state: Any = None  # None before the start is recorded, and after the end
        self._began = 0.0
        # "run" is the attempt's subject, "counted" the part of the Trainer's total_flos that
        # belongs to other runs, and "seconds" the attempt's duration so far.
        self._progress: dict[str, Any] = {}
        self._took: dict[str, Option] = {}  # what an end that may have been recorded has stated

    def on_train_begin(
        self, args: Any, state: Any, _control: Any, model: Any = None, **_: Any
    ) -> None:
        if not state.is_world_process_zero:
            return
        stored = getattr(state, "stateful_callbacks", {})
        if self._state is None:
            self._progress = self._begin(args, state, model, stored.get(PROGRESS))
            self._began = time.monotonic() - self._progress["seconds"]
        else:  # A further train() in the same run has its own TrainerState.
            self._progress["counted"] = float(state.total_flos) - self._flop()
        self._state, self._took, stored[PROGRESS] = state, {}, self._progress

    def on_step_end(self, *_: Any, **__: Any) -> None:
        self._progress["seconds"] = time.monotonic() - self._began

    def _begin(
        self, args: Any, state: Any, model: Any, resumed: dict[str, Any] | None
    ) -> dict[str, Any]:
        """Continue the open attempt or record a new one, and return its progress."""
        ledger, settings = self._ledger, _settings(args, model)
        options = {"hyper_parameters": settings, "seed": args.seed, **self._start}
        unstored = {"record_denial": None, "dry_run": True}
        start = ledger.draft("run start", run=self._first, **options | unstored)
        if self._check_base:
            _loaded.check_base(ledger, self._base, model)
        progress = self._inherit(start, state, resumed)
        attempts = Attempts(ledger._timeout_s, "subject_exists")
        while True:
            with attempts:
                subject = self._attempt(start, options, settings_text(settings), args.output_dir)
                return {**progress, "run": subject}

    def _attempt(
        self, start: dict[str, Any], options: dict[str, Option], settings: bytes, folder: str
    ) -> str:
        """Choose the attempt, start it unless it is open, and return its subject."""
        found = _runs.attempts(self._ledger._history, start["subject"])
        continues = bool(found) and _continues(found[-1], start, self._ledger.signers[0])
        number = len(found) + (0 if continues else 1)
        subject = _runs.subject_of(start["subject"], number)
        self.name = "/".join(subject.split("/")[1::2])
        path = Path(folder, f"hyper-parameters{_runs.suffix(number)}.json")
        path.parent.mkdir(parents=True, exist_ok=True)
        if not continues:
            self._record_start(options, settings, path)
        path.write_bytes(settings)  # only now, because another job may have taken this number
        if found:
            log.warning("%s run %s", "continuing" if continues else "recording the new", self.name)
        return subject

    def _record_start(self, options: dict[str, Option], settings: bytes, path: Path) -> None:
        """Record the start. A store that does not take the settings does not prevent training."""
        try:
            self._ledger.command("run start", run=self.name, **options)
        except TallyError as problem:
            if "hyper_parameters" in self._start or not is_store_failure(problem):
                raise
            digest = hashlib.sha256(settings).hexdigest()
            self._ledger.command(
                "run start", run=self.name, **options | {"hyper_parameters": digest}
            )
            log.warning(
                "run %s is recorded, but a review cannot show its settings until you run "
                "`tally documents add %s`; an attempt that included them failed with: %s",
                self.name,
                path,
                problem.why,
            )

    def _inherit(
        self, start: dict[str, Any], state: Any, resumed: dict[str, Any] | None
    ) -> dict[str, Any]:
        """Return the progress that the checkpoint contributes, if training resumes from one."""
        earlier = _runs.attempt(self._ledger._history, resumed["run"]) if resumed else None
        if not resumed or earlier is None:
            return {"counted": 0.0, "seconds": 0.0}
        if not _inputs(earlier.started, code=False) <= _inputs(start, code=False):
            raise InvalidError(
                f"the checkpoint belongs to {earlier.subject}, whose base or data sets the run "
                f"{self._first} does not name",
                "name them too, or train without this checkpoint",
            )
        return {
            "counted": min(float(state.total_flos), resumed["counted"] + earlier.flop),
            "seconds": resumed["seconds"] if earlier.end is None else 0.0,
        }

    def _flop(self) -> float:
        return max(0.0, float(self._state.total_flos) - self._progress["counted"])

    def complete(self, folder: str | os.PathLike[str], **more: Option) -> Receipt | None:
        """Record that the run has completed, with `folder` as its output.

        Pass the folder that `save_model()` wrote, not a checkpoint. The method returns None if this
        process has no run in progress. In distributed training, only the main process records the
        run. After a failure, the call may be repeated.
        """
        return self._end("run complete", output_root=folder, **_real(more))

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        _value: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        stopped = kind is None or issubclass(kind, KeyboardInterrupt)
        try:
            self._end("run fail", cause="cancelled" if stopped else "crashed")
        except TallyError as problem:
            if kind is None:
                raise
            log.error("cannot record the end of run %s: %s", self.name, problem)

    def _end(self, command: Command, **options: Option) -> Receipt | None:
        if self._state is None:
            return None
        once = bool(self._took) and command == "run complete" and not options.get("commit")
        self._took = self._took or {
            "flop": f"{self._flop():.9g}",
            "duration": f"{time.monotonic() - self._began:.0f}s",
        }
        options = {"once": once, **self._took, **options}
        try:
            receipt = self._ledger.command(command, run=self.name, **options)
        except DeniedError as denial:
            if not once or "subject_ended" not in denial.rules:
                raise
            # The event of the earlier call may have arrived in the meantime.
            receipt = self._ledger.command(command, run=self.name, **options)
        self._state = None
        return receipt


def _real(options: dict[str, Option]) -> dict[str, Option]:
    """Refuse a dry run, after which a Run would count an event as recorded."""
    if options.get("dry_run"):
        raise InvalidError("a Run has no dry run", "pass dry_run=True to Ledger.command() instead")
    return options


def _settings(args: Any, model: Any) -> dict[str, Any]:
    """Return the training configuration. The same job always gives the same one."""
    try:
        settings: dict[str, Any] = json.loads(args.to_json_string())
    except TypeError:  # an argument is a number of NumPy or PyTorch
        settings = dict(args.to_dict())
    for name in VOLATILE:
        settings.pop(name, None)
    if adapters := getattr(model, "peft_config", None):
        settings["peft_config"] = {name: config.to_dict() for name, config in adapters.items()}
    return settings


def _inputs(start: dict[str, Any], *, code: bool) -> set[tuple[str, str]]:
    refs = {(ref["rel"], ref["event_hash"]) for ref in start["refs"]}
    return {ref for ref in refs if code or ref[0] != "REL_PRODUCED_BY"}


def _continues(attempt: _runs.Attempt, start: dict[str, Any], actor: str) -> bool:
    """Return whether the attempt is open and its record describes this job, too."""
    payload = {name: value for name, value in start["run_started"].items() if value}
    return (
        attempt.end is None
        and attempt.started.get("actor") == f"principal/{actor}"
        and attempt.started["run_started"] == payload
        and _inputs(attempt.started, code=True) == _inputs(start, code=True)
    )
