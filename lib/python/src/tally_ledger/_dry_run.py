"""Dry runs, and the types of the methods that offer one."""

# A ParamSpec cannot exclude `dry_run`, so the overloads overlap. The first match applies.
# mypy: disable-error-code="overload-overlap"

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Concatenate, Literal, ParamSpec, Protocol, cast, overload

from ._calls import digest, text
from ._effects import Effect, Effects, UnseenStop
from ._present import node_answer
from ._receipt import Receipt, failed, moment
from ._tally import lib

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable
    from datetime import datetime

P = ParamSpec("P")
WAYS = ("live", "rollout", "observed", "alias")  # in the order of enum tally_serving_how


@dataclass(frozen=True)
class Remark:
    """A remark of a dry run, with its facts.

    Attributes:
        kind: "advice" if the event may miss its purpose. "wait" and "requirement" say what the
            policy still requires. "claim_change", "approval_change", "request_change" and
            "unlisted_changes" say what else the event changes. Later releases may add kinds.
        text: The remark as human-readable text.
        stops: True if the change ends or shortens a yes, ends a request, or may do so.
        subject: The subject that the change concerns, or "".
        environment: The environment that the change concerns, or "".
    """

    kind: str
    text: str
    stops: bool = False
    subject: str = ""
    environment: str = ""


@dataclass(frozen=True)
class Late:
    """The times for which the rule `late_event` denies an event.

    Attributes:
        claimed_time: The time that the event states, or None if it states none.
        restriction_time: The time of the restriction that it could undo.
        restriction_index: The record of that restriction.
    """

    claimed_time: datetime | None
    restriction_time: datetime
    restriction_index: int


@dataclass(frozen=True)
class DryRun:
    """The decision that an event would get now, and its effects. It is not a promise.

    In a condition, it is `allowed`. The attributes after `remarks` have no effect on equality.

    Attributes:
        allowed: True if the rules would allow the event.
        failed_rules: The numbers of the rules that would deny it.
        rules: The names of those rules, as in `DeniedError.rules`.
        precondition: True if only preconditions would fail.
        why: The facts behind the decision, or "".
        effects: Its effects. A denied event has none, and those of an event that is already
            recorded are unknown.
        remarks: Sentences that tell how an allowed event misses its purpose.
        remark_facts: The same remarks, each with its kind and its subject.
        miss: "failure" if a missed threshold makes the result a failed evaluation, "breach" if one
            makes a monitoring report a breach, and otherwise "none".
        miss_of_approval: True if that threshold is one of a current approval, and not of the
            policy.
        late: Both times if the event fails the rule `late_event`, and otherwise None.
    """

    allowed: bool
    failed_rules: tuple[int, ...]
    rules: tuple[str, ...]
    precondition: bool
    why: str
    effects: Effects
    remarks: tuple[str, ...] = ()
    remark_facts: tuple[Remark, ...] = field(default=(), compare=False)
    miss: str = field(default="none", compare=False)
    miss_of_approval: bool = field(default=False, compare=False)
    late: Late | None = field(default=None, compare=False)

    def __bool__(self) -> bool:
        return self.allowed


def _effect(found: Any) -> Effect:
    item = found.item
    return Effect(
        kind=text(lib.tally_effect_kind_name(found.kind)),
        how=WAYS[item.how] if item.how < len(WAYS) else "unknown",
        subject=text(item.subject),
        name=text(item.name),
        environment=text(item.environment),
        version=text(item.version),
        manifest_root=digest(item.manifest_root),
        before=node_answer(item.answer) if item.answer else None,
        after=node_answer(item.next_answer) if item.next_answer else None,
        from_=moment(found.from_ms) if found.from_ms else None,
    )


def _unseen(stop: Any) -> UnseenStop:
    return UnseenStop(
        subject=text(stop.subject),
        environment=text(stop.environment),
        endpoint=text(stop.endpoint),
        text=text(stop.text),
        from_=moment(stop.from_ms) if stop.from_ms else None,
    )


def _remark(sentence: Any, facts: Any) -> Remark:
    return Remark(
        kind=text(facts.kind),
        text=text(sentence),
        stops=facts.stops,
        subject=text(facts.subject),
        environment=text(facts.environment),
    )


def _late(result: Any) -> Late | None:
    if result.late_restriction_index == 0:
        return None
    claimed_ms = result.late_claimed_time_ms
    return Late(
        claimed_time=moment(claimed_ms) if claimed_ms else None,
        restriction_time=moment(result.late_restriction_time_ms),
        restriction_index=result.late_restriction_index,
    )


def dry_run_of(result: Any) -> DryRun:
    """Convert a struct tally_ask_result."""
    outcome, found, effects = result.outcome, result.effects, Effects()
    if found and not outcome.repeated:
        effects = Effects(
            known=True,
            complete=found.complete,
            total=found.total,
            refused=found.refused,
            items=tuple(_effect(found.items[i]) for i in range(found.items_count)),
            unseen=tuple(_unseen(found.unseen[i]) for i in range(found.unseen_count)),
            unseen_total=found.unseen_total,
            unseen_unknown=not found.searches_unseen,
        )
    rules = failed(outcome.failed_rules_count, outcome.failed_rules)
    names = tuple(text(lib.tally_rule(rule).name) for rule in rules)
    remarks = tuple(
        _remark(result.remarks[i], result.remark_facts[i]) for i in range(result.remarks_count)
    )
    return DryRun(
        allowed=outcome.allowed,
        failed_rules=rules,
        rules=names,
        precondition=result.slip,
        why=text(result.why),
        effects=effects,
        remarks=tuple(remark.text for remark in remarks),
        remark_facts=remarks,
        miss=text(result.miss),
        miss_of_approval=result.miss_of_approval,
        late=_late(result),
    )


class Recording(Protocol[P]):
    """The type of a method that records an event, or only evaluates it with `dry_run=True`."""

    @overload
    def __call__(self, *args: Any, dry_run: Literal[True], **kwargs: Any) -> DryRun: ...
    @overload
    def __call__(self, *args: Any, dry_run: Literal[False], **kwargs: Any) -> Receipt: ...
    @overload
    def __call__(self, *args: Any, dry_run: bool, **kwargs: Any) -> Receipt | DryRun: ...
    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Receipt: ...


class AwaitedRecording(Protocol[P]):
    """The same for asyncio."""

    @overload
    def __call__(self, *args: Any, dry_run: Literal[True], **kwargs: Any) -> Awaitable[DryRun]: ...
    @overload
    def __call__(
        self, *args: Any, dry_run: Literal[False], **kwargs: Any
    ) -> Awaitable[Receipt]: ...
    @overload
    def __call__(self, *args: Any, dry_run: bool, **kwargs: Any) -> Awaitable[Receipt | DryRun]: ...
    @overload
    def __call__(self, *args: P.args, **kwargs: P.kwargs) -> Awaitable[Receipt]: ...


def records(method: Callable[Concatenate[Any, P], Receipt | DryRun]) -> Recording[P]:
    """Tell type checkers that a method returns a Receipt unless it gets `dry_run`."""
    return cast("Recording[P]", method)
