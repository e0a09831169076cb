"""The basis of the generators: random choices, the set-up and registrations."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random
from typing import Any, TypeVar

from history import ENDPOINTS, ENVIRONMENTS, ROLES_FOR, SERVICE, Artifact, Step
from lineage import Subject
from session import Session
from state import holds

T = TypeVar("T")

MODELS = ("model/a", "model/b", "model/ab")  # one name is a prefix of another
TEAMS = {"ann": "model/a", "abe": "model/a", "bea": "model/b", "bob": "model/b"}
ADMINS = ("root1", "root2")


class NothingToChoose(Exception):
    """The history has nothing yet that the chosen action could apply to."""


class Registrations:
    names_authors = True  # at random; a pinned history names its own

    def __init__(self, session: Session, random: Random) -> None:
        self.session, self.model, self.random = session, session.model, random
        self.steps = 0
        self.names: dict[str, int] = {}

    # ---- Choices ----

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def pick(self, choices: Sequence[T]) -> T:
        if not choices:
            raise NothingToChoose
        return choices[int(self.random.random() * len(choices))]

    def recent(self, choices: Sequence[T]) -> T:
        return self.pick(choices[-1:] if self.chance(0.5) else choices)

    def fresh(self, prefix: str) -> str:
        self.names[prefix] = self.names.get(prefix, 0) + 1
        return f"{prefix}{self.names[prefix]}"

    def subjects(self, kind: str) -> list[Subject]:
        everything = self.model.lineage.subjects.values()
        return [each for each in everything if ("version" if each.is_version else each.kind) == kind]

    def subject(self, kind: str) -> Subject:
        """Choose a subject, and often one that is related to the newest finding."""
        subjects = self.subjects(kind)
        if self.model.findings and self.chance(0.3):
            newest = self.model.findings[-1]
            subjects = [each for each in subjects if any(self.model.targets(newest, each))] or subjects
        return self.pick(subjects)

    def signers(self, command: str, subject: str, count: int) -> tuple[str, ...]:
        """Choose signers, mostly ones who may sign, and rather those with a narrow scope."""
        model, wanted = self.model, ROLES_FOR[command]
        if wanted == ("admin",):
            return ADMINS
        people = [each for each in model.roles if each not in model.compromised and each != SERVICE]
        people = [each for each in people if not model.is_suspended(each)]
        if self.chance(0.97):
            over = "" if command in ("set aside", "retract", "classify") else subject
            people = [each for each in people if holds(model.roles, each, wanted, over)]
            narrow = [each for each in people if not holds(model.roles, each, wanted, "")]
            people = narrow if len(narrow) >= count and self.chance(0.55) else people
        chosen = [self.pick(people)]
        if count > 1 and len(people) > 1 and self.chance(0.97):
            chosen.append(self.pick([each for each in people if each not in chosen]))
        return tuple(chosen)

    def do(self, command: str, subject: str, *, count: int = 1, **fields: Any) -> int:
        """Play a step. Return its number if it was allowed, and 0 otherwise."""
        if command == "dataset register":
            fields["artifact"] = fields["artifact"]._replace(behaviour="")
        if "by" not in fields:
            fields["by"] = self.signers(command, subject, count)
        if self.names_authors and self.model.level > 7 and command in ("run start", "register") and self.chance(0.15):
            fields["authors"] = (self.pick(("gail", "gus", "gus", "val", "vic")),)
        self.steps += 1
        return self.steps if self.session.play(Step(self.steps, command, subject=subject, **fields)) else 0

    def new_artifact(self) -> Artifact:
        root = self.fresh("files")
        if self.chance(0.1):
            return Artifact(root)
        primary = frozenset(self.fresh("w") for _ in range(self.pick((1, 1, 1, 2))))
        secondary = frozenset([self.fresh("w")] if self.chance(0.15) else [])
        return Artifact(root, primary, secondary, self.fresh("prompt") if self.chance(0.8) else "")

    def copy_of(self, original: Subject, artifact: Artifact | None = None) -> Artifact:
        """Return the same files, or the same weights in other files."""
        artifact = artifact or self.model.records[original.index].step.artifact
        assert artifact
        root, primary, secondary = artifact[:3]
        other_root, other = self.fresh("files"), frozenset([self.fresh("w")])
        return self.pick(
            [artifact] * 4
            + [Artifact(other_root, primary), Artifact(root, primary, secondary)]  # by an older client
            + [artifact._replace(root=other_root)] * 3  # another README
            + [artifact._replace(root=other_root, behaviour=self.fresh("prompt") if primary else "")] * 3
            + [Artifact(root), Artifact(root, other)]  # the author's claim is missing or wrong
            + [Artifact(other_root, primary | other), Artifact(other_root, other, primary)]
            + [Artifact(other_root, secondary or other)]  # a checkpoint becomes the model
        )

    # ---- Registration ----

    def set_up(self) -> None:
        for name in ENVIRONMENTS:
            self.do("environment register", "environment/" + name, environment=name)
        for name in ENDPOINTS:
            self.do("endpoint register", name)
        for person, scope in TEAMS.items():
            first = person in ("ann", "bea")
            for role in ("author", "reviewer") if first else ("evaluator", "reviewer"):
                self.do("role grant", "principal/" + person, word=role, other=scope)
        scope = self.pick(("base", "dataset", "base/b2", "dataset/d2"))
        for person in ("sam", "sue"):
            self.do("role grant", "principal/" + person, word="steward", other=scope)
        tiers = [self.pick((0, 0, 1, 2)) for _ in MODELS]
        for name, tier in zip(MODELS, tiers):  # the model does not know how level 3 combines tiers
            self.do("model create", name, by=("gail",), tier=tier if self.model.level > 3 else tiers[0])
        self.do("base register", self.fresh("base/b"), by=("gail",), artifact=self.new_artifact())
        data = self.new_artifact()._replace(files=frozenset(self.fresh("file") for _ in range(2)))
        self.do("dataset register", self.fresh("dataset/d"), by=("gail",), artifact=data)
        for name, person in (("trainer", "gail"), ("other", self.pick(("gus", "val")))):
            if person == "val":
                self.do("role grant", "principal/val", word="steward", other="code")
            self.do("code register", "code/" + name, by=(person,), artifact=Artifact(name))
        self.do("code register", "code/copy", by=("gail",), artifact=Artifact("other"))

    def register_input(self) -> None:
        kind = self.pick(("base", "dataset"))
        like = self.pick((kind, kind, kind, "", "", "version" if kind == "base" else "", "base"))
        artifact = self.copy_of(self.subject(like)) if like else self.new_artifact()
        self.do(kind + " register", self.fresh(f"{kind}/{kind[0]}"), artifact=artifact)

    def register_export(self, prefix: str = "dataset/d") -> str:
        """Register a data set that lists files of another one, or names it. Return its name if that is allowed."""
        other, artifact, name = self.subject("dataset"), self.new_artifact(), self.fresh(prefix)
        artifact = artifact._replace(files=frozenset([self.fresh("file")]))
        related: dict[str, Any] = {}
        ways = ("files", "files", "names", "names", "shares") if self.model.level > 4 else ("files",)
        match self.pick(ways + (("generated", "split") if self.model.level > 5 else ())):
            case "generated":
                related["names"] = (self.subject(self.pick(("base", "version", "version"))).name,)
            case "split":
                return self.register_split(other, prefix)
            case "files":
                artifact = artifact._replace(files=artifact.files | {self.pick(sorted(other.files))})
            case field:
                related[field] = (other.name,)
        return name if self.do("dataset register", name, artifact=artifact, **related) else ""

    def register_split(self, source: Subject, prefix: str = "dataset/d") -> str:
        """Register a file of a data set, or converted data, mostly as derived from it."""
        files = [self.pick(sorted(source.files))] if self.chance(0.7) else []
        artifact, name = self.new_artifact()._replace(files=frozenset([self.fresh("file"), *files])), self.fresh(prefix)
        names = (source.name,) if self.chance(0.8) else ()
        return name if self.do("dataset register", name, artifact=artifact, names=names) else ""

    def register_edition(self, source: Subject, other: Subject | None = None) -> Subject:
        """Register an edition that keeps most files of its source, and is related to the other data set."""
        files = {self.fresh("file"), *(each for each in sorted(source.files - source.own) if self.chance(0.7))}
        names, shares, name = {source.name}, [], self.fresh("dataset/d")
        if other and self.chance(0.4):
            shares.append(other.name)
        elif other and self.chance(0.7):
            files.add(self.pick(sorted(other.files)))
        elif other:
            names.add(other.name)
        artifact = self.new_artifact()._replace(files=frozenset(files))
        if not self.do("dataset register", name, artifact=artifact, names=tuple(sorted(names)), shares=tuple(shares)):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def some_inputs(self) -> list[str]:
        known = self.subjects("dataset")
        data = [each.name for each in known if self.chance(min(0.5, 1.5 / len(known)))]
        return [self.subject("base").name, *data]

    def train(self, model: str, root: str) -> str:
        names = self.some_inputs()
        if self.chance(0.2) and self.subjects("version"):
            names[0] = self.subject("version").name
        run = self.fresh(model + "/run/r")
        started = self.do("run start", run, names=tuple(names), code=self.pick((0, *self.model.code)))
        return run if started and self.do("run complete", run, root=root) else ""

    def train_again(self) -> None:
        """Name more inputs for an artifact that is registered already."""
        self.train(self.pick(MODELS), self.subject("version").root)

    def register(self) -> Subject:
        model, names, versions = (
            self.pick(MODELS[:2] * 2 + MODELS),
            self.some_inputs(),
            self.subjects("version"),
        )
        kind = self.pick(("adapter",) * 5 + ("merge", "merge", "quantised"))
        artifact = self.new_artifact()
        if versions and self.chance(0.45):
            artifact = self.copy_of(self.subject(self.pick(("version",) * 9 + ("base",))))
        elif self.chance(0.15):  # it includes the frozen weights of its base
            base = self.model.lineage.subjects[names[0]]
            artifact = artifact._replace(primary=artifact.primary | base.primary)
        if versions and kind != "adapter" and self.chance(0.75):
            names += dict.fromkeys(self.pick(versions).name for _ in range(2 if kind == "merge" else 1))
        run = self.train(model, artifact.root) if self.chance(0.2) else ""
        name = self.fresh(model + "/version/v")
        return self.add_version(name, kind, artifact, names, other=run)

    def add_version(self, name: str, kind: str, artifact: Artifact, names: Sequence[str], **fields: Any) -> Subject:
        if not self.do("register", name, word=kind, artifact=artifact, names=tuple(names), **fields):
            raise NothingToChoose
        return self.model.lineage.subjects[name]

    def twin_of(self, version: Subject) -> Subject:
        """Register the weights of a version again, mostly under the same model."""
        name = self.fresh((version.model if self.chance(0.8) else self.pick(MODELS)) + "/version/v")
        return self.add_version(name, "adapter", self.copy_of(version), self.model.records[version.index].step.names)
