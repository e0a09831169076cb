"""The reference model at feature level 5, where it differs from the newest level: docs/spec/rules-legacy.md.

`self.level` is the level in force. A Record and a Subject have the `level` at which they were recorded.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from history import Clause, Step
from late import LateEvents
from lineage import Subject, has_same_behaviour
from monitoring import Breach
from state import Record


def below_level_6(old: Callable[..., Any]) -> Callable[..., Any]:
    """Replace the method of the same name while the level in force is below 6."""
    new = getattr(LateEvents, old.__name__)
    return lambda self, *arguments: (old if self.level < 6 else new)(self, *arguments)


class Level5(LateEvents):
    """The methods that level 6 replaced, each with the decorator `below_level_6`."""

    @below_level_6
    def reports(self, version: Subject, environment: str, for_recipe: bool = False) -> Iterator[str]:
        weights = version.contains
        if any(each.report.weights & weights for each in self.breaches.values()):
            yield "monitoring_breach"
        approval = self.approvals.get((version.name, environment))
        approved = approval.record.step.id if approval else 0
        for each in self.all("deploy rollback"):
            for_cause = each.step.word not in ("capacity", "cancelled")
            if for_cause and each.weights & weights and each.step.id > approved:
                yield "rolled_back"
        for each in self.newest(self.all("reject")):
            if each.subject and each.weights & weights and has_same_behaviour(each.subject, version):
                if not self.has_ended(each, version):
                    yield "rejected"
        for each in self.newest(self.all("deprecate")):
            if each.subject is version and not self.has_ended(each, version):
                yield "deprecated"

    @below_level_6
    def can_end(self, report: Record, breach: Breach) -> bool:
        return (report.step.subject, report.root) == (breach.report.step.subject, breach.report.root)

    @below_level_6
    def has_too_few(self, clause: Clause, step: Step) -> bool:
        return False

    @below_level_6
    def emergency_covers(self, opening: Record, version: Subject) -> bool:
        return True

    @below_level_6
    def serving_tier(self, version: Subject) -> int:
        return self.tiers[version.model]

    @below_level_6
    def may_close_for_others(self, step: Step) -> bool:
        return False
