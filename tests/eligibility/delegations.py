"""The reference model: "Delegations" in docs/spec/rules.md. Histories have one service."""

from __future__ import annotations

from history import DAY, ROLES_FOR, SERVICE, Step, in_scope
from state import Record, State, holds


def matches(pattern: str, name: str) -> bool:
    return name.startswith(pattern[:-1]) if pattern.endswith("*") else name == pattern


def covers(delegation: Step, subject: str) -> bool:
    return any(matches(scope, subject) or in_scope(scope, subject) for scope in delegation.scopes)


class Delegations(State):
    def responsible(self) -> str:
        updates = self.all("principal update")
        return updates[-1].step.other if updates else ""

    def is_suspended(self, person: str, since: int = 0) -> bool:
        """Is the person suspended now, or was the person suspended after the step `since`?"""
        newest = self.newest_suspension("principal/" + person)
        return newest is not None and (not newest.endings or 0 < since < newest.step.id)

    def newest_suspension(self, principal: str) -> Record | None:
        return next((each for each in reversed(self.all("principal suspend")) if each.step.subject == principal), None)

    def ends_of(self, delegation: Record) -> dict[str, bool]:
        """Return, for each way in which a delegation ends, whether it has ended in that way."""
        step = delegation.step
        later = (each.step for each in self.all("principal update") if each.step.id > step.id)
        return {
            "has expired": self.now >= step.time,
            "is revoked": bool(delegation.endings),
            "has a replaced giver": any(each.other != step.by[0] for each in later),
            "is compromised": not self.trusted(delegation),
        }

    def lapses_of(self, delegation: Record) -> dict[str, bool]:
        """Return, for each reason for which the giver could no longer grant a delegation, whether it applies."""
        step, giver = delegation.step, delegation.step.by[0]
        has_role = self.has_held(giver, ROLES_FOR[step.command], step.subject, step.id)
        return {
            "has a suspended giver": self.is_suspended(giver, step.id),
            "has a giver without a key": giver in self.compromised and self.trusted(delegation),
            "has a giver without the role": not has_role,
        }

    def delegation_for(self, step: Step) -> Record | None:
        """Return the delegation that an event uses."""
        subjects = [step.subject, step.other] if step.command == "deploy start" else [step.subject]
        for each in self.all("delegation grant") if step.by[0] == SERVICE else ():
            obstacles = self.ends_of(each) | self.lapses_of(each)
            obstacles |= {
                "omits the type": step.command not in each.step.commands,
                "omits the subject": not all(covers(each.step, subject) for subject in subjects),
            }
            if sum(obstacles.values()) <= 1:  # count only the cases that one condition decides
                for name, applies in obstacles.items():
                    self.reach("delegation " + name, applies)
            if not any(obstacles.values()):
                return each
        return None

    def allows_delegation_grant(self, step: Step) -> bool:
        in_time = self.now < step.time <= self.now + 366 * DAY
        return step.by[0] == self.responsible() and in_time and "evaluate retract" not in step.commands

    def allows_delegation_revoke(self, step: Step) -> bool:
        entitled = step.by[0] == self.responsible() or holds(self.roles, step.by[0], ("admin",), step.subject)
        return entitled and not any(self.ends_of(self.records[step.target]).values())

    def allows_principal_suspend(self, step: Step) -> bool:
        return self.level > 8 or not self.is_suspended(step.subject.removeprefix("principal/"))

    def allows_principal_reinstate(self, step: Step) -> bool:
        suspension = self.records[step.target]
        is_newest = self.reach("the newest suspension is named", suspension is self.newest_suspension(step.subject))
        return is_newest and not suspension.endings
