"""The effects of an event on the artifacts that are serving."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from datetime import datetime

    from ._present import Answer


@dataclass(frozen=True)
class Effect:
    """What an event does to one artifact at an endpoint or behind an alias.

    `str()` describes it in one line.

    Attributes:
        kind: "changes" if its answer or its warnings change, "stops" if it stops serving, and
            "starts" if it starts serving with a no or a warning.
        how: How it is serving: "live", "rollout", "observed" or "alias".
        subject: The endpoint, such as "endpoint/scoring", or the model of an alias.
        name: The name of the deployment, of the alias or of the observed replica; or "".
        environment: The name of the environment.
        version: The version that was deployed or aliased; "" for an observation.
        manifest_root: The manifest root of the artifact, in hexadecimal.
        before: The answer without the event, or None if it starts serving.
        after: The answer with the event, or None if it stops serving.
        from_: When a delayed policy causes the effect, or None if it is immediate.
    """

    kind: str
    how: str
    subject: str
    name: str
    environment: str
    version: str
    manifest_root: str
    before: Answer | None
    after: Answer | None
    from_: datetime | None = None

    @property
    def refused(self) -> bool:
        """True if a yes becomes a no, or if the artifact starts serving with a no."""
        had_no = self.before is not None and not self.before.approved
        return self.after is not None and not self.after.approved and not had_no

    def __str__(self) -> str:
        place = f"alias {self.name} of" if self.how == "alias" else f"{self.how} at"
        item = f"{self.version or self.manifest_root} ({place} {self.subject})"
        if self.from_:
            item = f"from {self.from_:%Y-%m-%dT%H:%M:%SZ}, {item}"
        if self.after is None:
            return f"{item} stops serving"
        verdict = "may run" if self.after.approved else "must not run"
        warning = self.after.warning and f"; but {self.after.warning}"
        return f"{item} {verdict} in {self.environment}: {self.after.why}{warning}"


@dataclass(frozen=True)
class UnseenStop:
    """A stop of something that may be running, although no record shows that.

    Attributes:
        subject: A version whose yes ends, or the principal of a gate that loses its key.
        environment: The name of the version's environment, or "".
        endpoint: The endpoint of the gate, or "".
        text: The same facts in sentences, which `str()` also returns.
        from_: When the yes ends, or None if the stop is immediate.
    """

    subject: str
    environment: str
    endpoint: str
    text: str
    from_: datetime | None = None

    def __str__(self) -> str:
        return self.text


@dataclass(frozen=True)
class Effects:
    """What an event changes for the artifacts that are serving, according to a dry run.

    The effects are an unverified response. Use `none` to test that there are none, because unknown
    effects have no items either.

    Attributes:
        known: False if no dry run has reported the effects, for example because it failed or was
            skipped. `total`, `refused` and `items` are then None.
        complete: False if the effects are unknown, or if there may be more than `total`.
        total: The number of effects, including `unseen_total` and those that `items` omits.
        refused: How many of those on serving artifacts are a new no; see `Effect.refused`.
        items: At most 256 effects. Those with a new no come first.
        unseen: At most 256 stops of what may be running unseen.
        unseen_total: The number of all such stops.
        unseen_unknown: True if the node is too old to search for such stops.
    """

    known: bool = False
    complete: bool = False
    total: int | None = None
    refused: int | None = None
    items: tuple[Effect, ...] | None = None
    unseen: tuple[UnseenStop, ...] = ()
    unseen_total: int = 0
    unseen_unknown: bool = False

    @property
    def none(self) -> bool:
        """True if the event is known to have no effects."""
        return self.complete and self.total == 0 and not self.unseen_unknown


def refusals(effects: Effects) -> list[str]:
    """Describe each new no, and count those that the effects do not list."""
    lines = [str(effect) for effect in effects.items or () if effect.refused]
    more = (effects.refused or 0) - len(lines)
    return [*lines, f"{more} more artifacts that are serving must not run"] if more > 0 else lines
