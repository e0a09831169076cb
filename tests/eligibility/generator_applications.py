"""The registrations of applications and hosted models, and observations by replicas."""

from __future__ import annotations

from random import Random
from typing import Any

from generator_registrations import MODELS, NothingToChoose, Registrations
from history import ENDPOINTS, Artifact
from identities import (
    DEPLOYMENT,
    GPT,
    IDENTIFIERS,
    NOVA,
    PUBLISHED,
    TUNED,
    UNUSED,
    carrier_of,
    hosted,
    is_tuned,
    prompts,
    repackaged,
)
from lineage import Subject
from session import Session

FOLDERS = ("p1", "p1", "p1+2", "p2", "p3")
USED = [each for each in IDENTIFIERS if each != UNUSED]


class ApplicationRegistrations(Registrations):
    def __init__(self, session: Session, random: Random) -> None:
        super().__init__(session, random)
        # The probabilities that a new version consists of prompts, and that it is hosted.
        self.prompted, self.hosted = self.pick(((0, 0), (0, 0), (0.6, 0), (0.6, 0), (0, 0.8), (0.3, 0.5)))

    def artifact_of(self, subject: Subject) -> Artifact:
        artifact = self.model.records[subject.index].step.artifact
        assert artifact
        return artifact

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        """Make the copy of an application a well-formed registration."""
        artifact: Artifact | None = fields.get("artifact")
        if artifact and (command == "dataset register" or (command == "base register" and not artifact.hosted)):
            fields["artifact"] = artifact._replace(hosted="", prompts="")  # it only claims these hashes
        elif artifact and artifact.prompts and not artifact.hosted:
            subjects, root = self.model.lineage.subjects, carrier_of(artifact.root)
            if not any(subjects[name].root == root for name in fields["names"] if not name.startswith("dataset/")):
                weights = self.pick([each for each in self.carriers() if each.root == root])
                data = (name for name in fields["names"] if name.startswith("dataset/") and self.chance(0.3))
                fields["names"] = (*self.names_for(weights), *data)
        return super().do(command, subject, count=count, **fields)

    def copy_of(self, original: Subject, artifact: Artifact | None = None) -> Artifact:
        artifact = artifact or self.artifact_of(original)
        if not (artifact.hosted or artifact.prompts) or self.chance(0.08):
            return super().copy_of(original, artifact._replace(hosted="", prompts=""))
        copies = [artifact, artifact, repackaged(artifact, self.fresh(""))]
        if artifact.hosted:
            spellings = [each for each in USED if {*IDENTIFIERS[each]} & original.contains] or [artifact.hosted]
            copies += [hosted(self.pick(spellings), artifact.prompts), hosted(artifact.hosted, self.pick(FOLDERS))]
        return self.pick(copies)

    # ---- Prompts ----

    def carriers(self) -> list[Subject]:
        """Return the bases and versions that prompts can be for."""
        return [each for each in self.subjects("base") + self.subjects("version") if "@" not in each.root]

    def names_for(self, weights: Subject) -> tuple[str, ...]:
        base = self.model.records[weights.index].step.names[:1]
        return (*base, weights.name)

    def some_weights(self) -> Subject:
        """Choose weights for new prompts: often those of other prompts, or a repackaged copy of them."""
        used = [each.runs_on for each in self.subjects("version") if each.runs_on in self.carriers()]
        if not used or self.chance(0.3):
            return self.pick(self.carriers()[:1]) if self.chance(0.3) else self.recent(self.carriers())
        weights = self.recent(used)
        assert weights
        if self.chance(0.7):
            return weights
        if weights.is_version:
            return self.twin_of(weights)
        name = self.fresh("base/b")
        if not self.do("base register", name, artifact=self.copy_of(weights)):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def register_prompts(self, weights: Subject) -> Subject:
        name, kind = self.fresh(self.pick(MODELS[:2] * 2 + MODELS) + "/version/v"), weights.kind
        artifact = prompts(self.pick(FOLDERS), weights.root)
        return self.add_version(name, kind if weights.is_version else "full", artifact, self.names_for(weights))

    # ---- Hosted models ----

    def hosted_base(self, identifier: str) -> Subject:
        known = [each for each in self.subjects("base") if each.hosted == identifier]
        if known and self.chance(0.9):
            return self.pick(known)
        name = self.fresh("base/b")
        if not self.do("base register", name, artifact=hosted(identifier)):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def register_hosted(self, identifier: str = "") -> Subject:
        used = [each.hosted for each in self.subjects("version") if each.hosted]
        new = (GPT, GPT, GPT, NOVA, TUNED, DEPLOYMENT, DEPLOYMENT, self.pick(USED), self.pick(USED))
        identifier = identifier or (self.recent(used) if used and self.chance(0.6) else self.pick(new))
        if self.chance(0.1):  # the author states another base
            base = self.subject("base")
        elif identifier in PUBLISHED or self.chance(0.1):
            base = self.hosted_base(identifier)
        else:
            base = self.hosted_base(self.pick((GPT, GPT, NOVA)) if identifier.startswith("azure") else GPT)
        data = self.some_inputs()[1:] if is_tuned(identifier) else []
        name = self.fresh(self.pick(MODELS[:2] * 2 + MODELS) + "/version/v")
        artifact = hosted(identifier, self.pick(("", *FOLDERS)))
        owners = [each for each in self.subjects("version") if each.hosted == identifier and not each.is_application]
        if owners and is_tuned(identifier) and self.model.level > 6 and self.chance(0.3):
            base, artifact = self.hosted_base(identifier), self.artifact_of(owners[-1])  # now as an application
        return self.add_version(name, "full", artifact, (base.name, *data))

    def register(self) -> Subject:
        if self.model.level >= 5 and self.chance(self.hosted):
            return self.register_hosted()
        if self.model.level >= 5 and self.chance(self.prompted):
            return self.register_prompts(self.some_weights())
        return super().register()

    # ---- Replicas ----

    def observe_replica(self) -> None:
        """Start or stop a server, which mostly serves what is deployed at its endpoint."""
        items = [each for each in self.model.serving if each.how != "alias"]
        if items and self.chance(0.8):
            place, root = (item := self.recent(items)).place, item.root
            replica = item.replica if item.how == "observed" and self.chance(0.7) else self.pick(("r1", "r2"))
        else:
            place, root, replica = self.pick(list(ENDPOINTS)), self.subject("version").root, "r1"
        stops = any(each.root == root for each in self.model.observations(place, replica))
        word = "stopped" if stops else self.pick(("", "add"))
        root = "" if stops and replica and self.chance(0.4) else root
        self.do("observe", place, root=root, word=word, replica=replica)

    def lose_replicas(self) -> None:
        """Start servers with new names, which never report their stop."""
        place = self.pick(list(ENDPOINTS))
        for _ in range(self.pick((3, 6))):
            self.do("observe", place, root=self.subject("version").root, replica=f"pod{len(self.model.records)}")
