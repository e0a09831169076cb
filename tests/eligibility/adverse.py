"""The reference model: the rows of the table in docs/concepts.md whose effect is a warning."""

from __future__ import annotations

from collections.abc import Iterator

from history import ENDPOINTS
from lineage import Subject, are_twins, has_same_behaviour
from monitoring import Breach
from rollbacks import Rollbacks
from state import Record


class Adverse(Rollbacks):
    def bearers(self, version: Subject) -> list[Subject]:
        """Return the version and, for an application, the weights that it runs on."""
        return [version, *self.lineage.carriers(version)]

    def about(self, record: Record, version: Subject) -> list[Subject]:
        return [each for each in self.bearers(version) if record.weights & each.contains]

    def is_approved(self, subject: Subject, environment: str) -> bool:
        approval = self.approvals.get((subject.name, environment))
        return approval is not None and not approval.withdrawn and subject.name not in self.ended

    def approved_after(self, record: Record, subject: Subject, environment: str) -> bool:
        approval = self.approvals.get((subject.name, environment))
        return approval is not None and approval.record.step.id > record.step.id

    def is_answered(self, rejection: Record) -> bool:
        """Was its behaviour approved in its environment, with a newer vote of the rejecter?"""
        assert rejection.subject
        for promotion in self.all("promote"):
            step = promotion.step
            if promotion.level < 6 or not step.target or step.environment != rejection.step.environment:
                continue
            vote = next((each for each in self.stored_votes[step.id] if each.step.by[0] == rejection.step.by[0]), None)
            if vote and vote.step.id > rejection.step.id and self.trusted(vote):
                if promotion.subject and are_twins(promotion.subject, rejection.subject):
                    return True
        return False

    def has_ended(self, record: Record, version: Subject | None = None) -> bool:
        if record.step.command == "reject" and self.reach("rejecter voted for an approval", self.is_answered(record)):
            return True
        return super().has_ended(record, version)

    def retirements(self) -> list[Record]:
        return [each for each in self.all("retire") if each.level > 5 and each.step.word != "replaced"]

    def reports(self, version: Subject, environment: str, for_recipe: bool = False) -> Iterator[str]:
        """Yield the warnings. For a recipe, the version's own approval ends none."""

        def after(record: Record, subject: Subject) -> bool:
            return not (for_recipe and subject is version) and self.approved_after(record, subject, environment)

        if any(self.about(each.report, version) for each in self.breaches.values()):
            yield "monitoring_breach"
        for each in self.rollbacks_for_a_cause(version):
            for bearer in self.about(each, version):
                if not after(each, bearer if self.is_approved(bearer, environment) else version):
                    if not after(each, bearer):
                        yield "rolled_back"
        for each in self.newest(self.all("reject")):
            assert each.subject
            if any(has_same_behaviour(each.subject, one) for one in self.about(each, version)):
                if not self.has_ended(each, version):
                    yield "rejected"
        for each in (*self.newest(self.all("deprecate")), *self.statuses()):
            if self.about(each, version) and not self.has_ended(each, version):
                if not (for_recipe and each.step.word == "advisory"):
                    yield "deprecated"
        for each in self.retirements():
            assert each.subject  # its cause is `safety`, so it spares an older subject with other behaviour
            reached = self.about(each, version) if each.subject is not version else []
            is_reached = any(one.index > each.step.id or has_same_behaviour(each.subject, one) for one in reached)
            if is_reached and not self.has_ended(each, version):
                yield "weights_retired"
        for each in self.newest(self.all("withdraw")):
            assert each.subject
            if each.level < 5 or each.step.environment != environment or after(each, version):
                continue
            for weights in self.about(each, version):
                if weights is not version and has_same_behaviour(each.subject, weights):
                    is_renewed = after(each, weights) or after(each, each.subject)
                    if not (is_renewed or self.is_approved(weights, environment)):
                        yield "approval_withdrawn"
        if not for_recipe and any(each.is_version and each.model in self.ended for each in self.bearers(version)):
            yield "model_archived"

    # ---- Breaches ----

    def running(self, root: str) -> frozenset[str]:
        """Return the own weights of an artifact, and those that it runs on."""
        applications = (each for each in self.lineage.subjects.values() if each.is_application and each.root == root)
        under = (each.contains | (each.runs_on or each.named[0]).own for each in applications)
        return self.lineage.weights_of(root).union(*under)

    def can_end(self, report: Record, breach: Breach) -> bool:
        here, there, weights = report.step.subject, breach.report.step.subject, breach.report.weights
        if (here, report.root) == (there, breach.report.root):
            return True
        if not any(each.place == here and each.root == report.root for each in self.serving):
            return False
        if not self.running(report.root) & weights:
            return False
        stays = any(each.place == there and self.running(each.root) & weights for each in self.serving)
        is_as_near = self.is_production(ENDPOINTS[here]) >= self.is_production(ENDPOINTS[there])
        return here == there or (is_as_near and not stays)
