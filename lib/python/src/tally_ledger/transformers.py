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

import logging
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

from transformers import TrainerCallback

from .errors import TallyError

if TYPE_CHECKING:
    import os
    from types import TracebackType

    from typing_extensions import Self

    from ._ledger import Ledger, Option
    from ._receipt import Receipt

log = logging.getLogger(__name__)


class Run(TrainerCallback):  # type: ignore[misc]
    """A Trainer callback and context manager that records one training run.

    When training begins, it records `tally run start` with the Trainer's arguments and seed. If the
    `with` block ends before `complete()` is called, it records the run as failed: as crashed after
    an exception, and as cancelled after Ctrl-C or a normal exit.

    Args:
        ledger: The ledger in which to record the run.
        name: The name of the run, as "MODEL/RUN".
        base: The registered base model.
        method: The training method, such as "lora".
        more: Further options of `tally run start`, such as `code`, `image` and `accelerator`.
    """

    def __init__(
        self, ledger: Ledger, name: str, /, *, base: str, method: str, **more: Option
    ) -> None:
        self._ledger, self._name = ledger, name
        self._start: dict[str, Option] = {"base": base, "method": method, **more}
        self._began = 0.0  # 0 before the start is recorded, and after the end
        self._state: Any = None

    def on_train_begin(self, args: Any, state: Any, _control: Any, **_: Any) -> None:
        if not state.is_world_process_zero or self._began:
            return
        settings = Path(args.output_dir, "hyper-parameters.json")
        settings.parent.mkdir(parents=True, exist_ok=True)
        settings.write_text(args.to_json_string())
        self._ledger.command(
            "run start",
            run=self._name,
            hyper_parameters=settings,
            seed=args.seed,
            **self._start,
        )
        self._began, self._state = time.monotonic(), state

    def complete(self, folder: str | os.PathLike[str], **more: Option) -> Receipt | None:
        """Record that the run has completed, with `folder` as its output.

        Pass the folder that `save_model()` wrote, not a checkpoint. The method returns None if this
        process has no run in progress. In distributed training, only the main process records the
        run.
        """
        return self._end("run complete", output_root=folder, **more)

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
            log.error("cannot record the end of run %s: %s", self._name, problem)

    def _end(self, command: str, **options: Option) -> Receipt | None:
        if not self._began:
            return None
        took = {
            "flop": f"{self._state.total_flos:.9g}",
            "duration": f"{time.monotonic() - self._began:.0f}s",
        }
        receipt = self._ledger.command(command, run=self._name, **took, **options)
        self._began = 0
        return receipt
