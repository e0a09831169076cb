"""The reference model, part 1: weights and inputs.

This follows "Which findings concern a version" in docs/spec/eligibility.md.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, NamedTuple

from history import Artifact, model_of
from identities import IDENTIFIERS, as_file, carrier_of, contents_of, is_movable, is_older_form, is_tuned, tuned_from


@dataclass(eq=False)
class Subject:
    """A registered base, data set, run or version."""

    name: str
    kind: str  # "base", "dataset", "code", "run", or the kind of a version
    index: int  # of its registration; of a completed run, that of its completion
    parties: frozenset[str]  # its actor, and that of its run
    named: tuple[Subject, ...] = ()  # the inputs that its registration and its run name
    root: str = ""  # of a run: its output, once it has completed
    primary: frozenset[str] = frozenset()
    contains: frozenset[str] = frozenset()
    own: frozenset[str] = frozenset()
    output: frozenset[str] = frozenset()  # of a run: the weights, if they were registered before it completed
    licence: str = ""
    givers: frozenset[str] = frozenset()  # of the delegations that it and its run used: authors, but not makers
    named_authors: frozenset[str] = frozenset()  # whom it and its run name, and the parties that completed the run
    behaviour: tuple[str, frozenset[str]] | None = None  # the digest, and the primary weights that it covers
    run: Subject | None = None  # of a version
    code: tuple[Subject, ...] = ()  # of a run, or of the run of a version
    listed: frozenset[str] = frozenset()  # of a data set of level 5: the files and primary digests that it lists
    files: frozenset[str] = frozenset()  # of a data set: those, and its own weights
    shares: tuple[Subject, ...] = ()  # the data sets that it names with --shares-files-with
    named_by: tuple[Subject, ...] = ()  # those that name it in that way below level 7
    namers: tuple[Subject, ...] = ()  # itself if it names any, and those whose overlaps it has as a copy
    naming: frozenset[str] = frozenset()  # those that it, or its original, names from level 7 on
    named_as: frozenset[str] = frozenset()  # its own name once it is named in that way, and those of its original
    is_old: bool = False  # it was registered below level 5
    level: int = 0  # at which it was registered
    hosted: str = ""  # its identifier
    is_application: bool = False  # only from level 6 on
    runs_on: Subject | None = None  # the weights that its prompts are for

    def __post_init__(self) -> None:
        self.model = model_of(self.name)
        self.is_version: bool = self.kind not in ("base", "dataset", "code", "run")
        self.has_source: bool = any(each.is_version for each in self.named)
        self.stated, self.stated_kind = self.named, self.kind  # without what it inherits
        self.formerly_named: list[tuple[int, tuple[Subject, ...]]] = []  # each list until a step
        self.turns: list[int] = []  # the steps at which it was retracted and counted again, alternately

    @property
    def counts(self) -> bool:
        """Do its claims reach other subjects?"""
        return len(self.turns) % 2 == 0

    def counted_at(self, step: int) -> bool:
        return sum(each < step for each in self.turns) % 2 == 0


def has_same_behaviour(one: Subject, other: Subject) -> bool:
    """Do two subjects that share weights have the same behaviour?"""
    if one.root != other.root and one.hosted and other.hosted and one.is_application != other.is_application:
        return False
    return one.root == other.root or one.behaviour == other.behaviour or not (one.behaviour and other.behaviour)


def are_twins(one: Subject, other: Subject) -> bool:
    """Do two subjects have own weights in common, and the same behaviour?"""
    if one.root == other.root and one.is_application != other.is_application:
        return True
    return bool(one.own & other.own) and has_same_behaviour(one, other)


def is_named_by(data: Subject, other: Subject) -> bool:
    """Does the other data set name this one with --shares-files-with? Either can be a later copy."""
    return bool(data.named_as & other.naming) or any(each in data.named_by + data.namers for each in other.namers)


def overlap(data: Subject, tested: Subject, unread: frozenset[str]) -> bool:
    names = any(each.own & (tested.contains | tested.files) - unread for each in data.shares)
    return bool(data.files & tested.files - unread) or names or is_named_by(data, tested)


def sources_of(data: Subject, step: int = 0) -> Iterator[Subject]:
    """Yield the data sets from which a data set is derived, directly or not: now, or at a step."""
    for each in next((named for until, named in data.formerly_named if 0 < step < until), data.named):
        if each.kind == "dataset":
            yield each
            yield from sources_of(each, step)


class Input(NamedTuple):
    subject: Subject
    declared: bool
    by_maker: bool  # an attributed input that a maker named before the version was registered


def remembered[Key, Value](method: Callable[[Lineage, Key], Value]) -> Callable[[Lineage, Key], Value]:
    """Keep the results of a method until the lineage changes. Callers must not modify them."""

    def look_up(lineage: Lineage, key: Key) -> Value:
        known: dict[Key, Value] = lineage.memory[method]
        if key not in known:
            known[key] = method(lineage, key)
        return known[key]

    return look_up


class Lineage:
    """All registered subjects, and what each one is built from."""

    def __init__(self) -> None:
        self.subjects: dict[str, Subject] = {}
        self.first: dict[str, Subject] = {}  # the first subject with each manifest root
        self.level = 0  # in force
        self.counts_named = True  # named authors are authors; see without_named()
        self.relocated: dict[Subject, list[Subject]] = {}  # the further bases of an application during its answer
        self.forget()

    def forget(self) -> None:
        self.memory: dict[object, dict[Any, Any]] = defaultdict(dict)

    def weigh(self, subject: Subject, artifact: Artifact) -> None:
        """Work out the weights of a subject that is about to be registered."""
        subject.root, subject.primary = artifact.root, artifact.primary
        subject.contains = artifact.primary | artifact.secondary
        subject.hosted = artifact.hosted
        if artifact.prompts and not artifact.hosted:
            weights = (each for each in reversed(subject.named) if each.kind != "dataset")
            subject.runs_on = next((each for each in weights if each.root == carrier_of(artifact.root)), None)
        frozen = frozenset().union(*(each.contains for each in subject.named if subject.kind != "dataset"))
        subject.own = artifact.primary - frozen or artifact.primary
        if artifact.behaviour and not subject.is_old:
            subject.behaviour = artifact.behaviour, artifact.primary
        is_application = subject.is_version and subject.level > 5 and self.is_application(subject)
        if (first := self.first.get(artifact.root)) and not self.differ_in_kind(subject, first, is_application):
            subject.behaviour = subject.behaviour or first.behaviour
            subject.contains |= first.contains - {first.root} | first.own
            subject.own |= first.own
        elif first and is_application and first.is_version:  # it keeps the authors of the identifier's owner
            subject.givers = subject.givers.union(*(each.parties | each.givers for each in (first, *first.code)))
            subject.named_authors |= first.named_authors
        elif not subject.contains:
            subject.contains = subject.own = frozenset([artifact.root])
        if is_application:
            self.pair(subject, artifact)
        if subject.is_version and (subject.hosted or (first and first.hosted and subject.level > 5)):
            subject.contains |= {subject.root}  # an application with the same root owns that
        if subject.kind == "dataset":
            primary = frozenset() if is_older_form(subject.index, artifact) else artifact.primary
            subject.listed = frozenset() if subject.is_old else primary | set(map(as_file, artifact.files))
            subject.files = subject.own - {subject.root} | subject.listed
        self.inherit(subject)
        if subject.level < 7:  # the ledger cannot tell later which sources it inherited
            subject.stated = subject.named

    def originals(self, subject: Subject) -> Iterator[Subject]:
        """Yield the older owners of its weights that count, for each digest up to the first never retracted one."""
        for digest in sorted(subject.own):
            for each in self.subjects.values():
                owns = digest in each.own or (digest == each.root and each.kind != "run")
                if owns and each.index < subject.index and each.counts:
                    yield each
                    if not each.turns:
                        break

    def inherit(self, subject: Subject) -> None:
        """Give a version the untraced kind of its originals, and a data set their sources."""
        if subject.is_version and not subject.has_source:
            kinds = {subject.stated_kind} | {each.kind for each in self.originals(subject) if not each.has_source}
            subject.kind = next((each for each in ("merge", "quantised") if each in kinds), subject.stated_kind)
        elif subject.kind == "dataset":
            sources = (one for each in self.originals(subject) if each.kind == "dataset" for one in each.named)
            subject.named = tuple(dict.fromkeys((*subject.stated, *sources)))

    def set_turns(self, subject: Subject, turns: list[int], step: int) -> None:
        """Retract a subject, or let it count again."""
        subject.turns = turns
        for each in self.subjects.values():
            each.formerly_named.append((step, each.named))
            self.inherit(each)
        self.forget()

    def stands_for_version(self, base: Subject) -> bool:
        """Is it a base whose weights were first those of a retracted version, and that has no other origin?"""
        for digest in base.own if base.kind == "base" else ():
            owners = [each for each in self.subjects.values() if digest in each.own]
            origin = next((each for each in owners if each.counts), None)
            if owners[0].is_version and owners[0].turns and origin not in self.parents(base):
                return True
        return False

    def retracted(self) -> set[Subject]:
        """Return the subjects that do not count, with their runs."""
        return {one for each in self.subjects.values() if not each.counts for one in (each, each.run) if one}

    def base_with(self, name: str) -> Subject | None:
        """Return the first base whose identifier has its findings under this name."""
        bases = (each for each in self.subjects.values() if each.kind == "base" and name in each.own)
        # Level 5 stored only the first subject with an identifier's digest, which can be any base that lists it.
        return next((each for each in bases if (each.hosted and each.level > 5) or self.origin(name) is each), None)

    def is_application(self, version: Subject) -> bool:
        if not version.hosted:
            return version.runs_on is not None
        return not is_tuned(version.hosted) or self.base_with(IDENTIFIERS[version.hosted][0]) is not None

    @staticmethod
    def differ_in_kind(subject: Subject, first: Subject, is_application: bool) -> bool:
        """Is one of two hosted subjects with the same root an application, while the other owns the identifier?"""
        return bool(subject.hosted and first.hosted) and is_application != first.is_application

    def pair(self, application: Subject, artifact: Artifact) -> None:
        """Let an application own the pairs of its files with what it runs on."""

        def pairs(weights: Iterable[str]) -> frozenset[str]:
            folders = (artifact.prompts, contents_of(artifact.prompts))
            return frozenset(f"{folder} on {each}" for each in weights for folder in folders)

        first = self.first.get(artifact.root)
        application.is_application, application.behaviour = True, first.behaviour if first else None
        if application.runs_on:
            application.own |= pairs(application.runs_on.own)
            application.contains |= application.own
            return
        application.own, (base, *others) = pairs(artifact.primary) | {artifact.root}, application.named
        if is_movable(artifact.hosted) and artifact.prompts and base.hosted and not others:
            application.own |= pairs(base.own)
        application.contains = application.own | pairs(artifact.secondary)
        if first and (not self.differ_in_kind(application, first, True) or first.is_version and application.level > 6):
            application.contains |= first.contains
        if not is_tuned(artifact.hosted):  # the findings against a version of level 5 keep their reach
            digests = artifact.primary | artifact.secondary
            application.contains |= {each for each in digests if self.claims(frozenset([each]))}

    def connect(self, data: Subject) -> None:
        """Give a new data set what is known about the first ones with its weights."""
        firsts = dict.fromkeys((*map(self.origin, sorted(data.own)), *self.originals(data)))
        data.named_as = frozenset().union(*(each.named_as for each in firsts))
        for other in data.shares:
            if data.level > 6:
                other.named_as |= {other.name}
                data.naming |= {other.name}
            else:
                other.named_by += (data,)
                data.namers = (data,)
        for first in firsts:
            if first is not data and first.kind == "dataset":
                data.listed |= first.listed
                data.files |= first.listed
                data.shares += first.shares
                data.named_by += first.named_by
                data.namers += first.namers
                data.naming |= first.naming

    def reaches(self, weights: frozenset[str], origin: Subject | None, subject: Subject) -> bool:
        """Does a finding or an incident about these weights of `origin` concern a subject?"""
        if origin and origin.kind == "dataset":
            if is_named_by(subject, origin):
                return True
            weights |= origin.files
        return bool(weights & (subject.contains | subject.files)) or any(weights & each.own for each in subject.shares)

    @staticmethod
    def stopped_parts(withdrawn: Subject, data: Subject) -> tuple[set[object], set[object]]:
        """Return what a data set contains of a withdrawn one, and what it overlaps only by a naming."""
        stopped = {*withdrawn.own, *withdrawn.files, *withdrawn.namers, *withdrawn.naming}
        named = {*data.named_by, *data.named_as, *(digest for each in data.shares for digest in each.own)}
        return stopped & {*data.contains, *data.files, *data.namers}, stopped & named

    def inherits_exemption(self, data: Subject, withdrawn: Subject, exempt: Container[str]) -> bool:
        """Is the data set exempt from a withdrawal because its sources are?"""
        if not data.named or any(each.name not in exempt for each in data.named):
            return False
        if min(self.origin(each).index for each in data.own) <= withdrawn.index:
            return False
        contained, named = self.stopped_parts(withdrawn, data)
        for source in data.named:
            theirs, their_named = self.stopped_parts(withdrawn, source)
            contained, named = contained - theirs, named - theirs - their_named
        return not contained and not named

    def add(self, subject: Subject) -> None:
        self.subjects[subject.name] = subject
        if subject.kind != "run":
            self.first.setdefault(subject.root, subject)
        if subject.kind == "dataset" and not subject.is_old:
            self.connect(subject)
        self.forget()

    def complete(self, run: Subject, root: str, index: int) -> None:
        run.root, run.index = root, index
        run.output = self.weights_of(root) if root in self.first else frozenset()
        self.forget()

    def weights_of(self, root: str) -> frozenset[str]:
        """Return the own weights of an artifact that is named only by its manifest root."""
        first = self.first.get(root)
        if first and first.hosted and not first.is_application:
            versions = [each for each in self.subjects.values() if each.is_version and each.root == root]
            newest = [each for each in versions[:1] + versions[-3:] if each.hosted][-1:]  # the ledger lists four
            first = next((each for each in newest if each.is_application), first)
        return first.own if first else frozenset([root])

    def produced(self, claim: Subject) -> frozenset[str]:
        if claim.kind != "run":
            return claim.own
        return claim.output or (self.first[claim.root].own if claim.root in self.first else frozenset([claim.root]))

    @remembered
    def claims(self, weights: frozenset[str]) -> list[Subject]:
        """Return the versions and completed runs that name inputs for some of these weights."""
        naming = (each for each in self.subjects.values() if each.named and each.root and each.kind != "dataset")
        retracted = self.retracted()
        return [each for each in naming if each not in retracted and self.produced(each) & weights]

    def origin(self, digest: str) -> Subject:
        """Return the first subject that was registered with these weights as its own."""
        return next(each for each in self.subjects.values() if digest in each.own)

    @remembered
    def making(self, digest: str) -> list[Subject]:
        """Return the first registration of these weights, and the runs that produced them."""
        origin = self.origin(digest)
        return [origin, *self.runs_before(origin)] if self.first[origin.root] is origin else [origin]

    def runs_before(self, subject: Subject) -> list[Subject]:
        """Return the runs that produced a subject's artifact before its registration."""
        runs = (each for each in self.subjects.values() if each.kind == "run")
        return [each for each in runs if each.root == subject.root and each.index < subject.index]

    def makers(self, digest: str) -> frozenset[str]:
        records = self.making(digest)
        if (first := self.first.get(digest)) and first is not records[0]:  # an application with an older root
            records = self.runs_before(first)
        return frozenset().union(*(each.parties for each in records))

    def made(self, claim: Subject, weights: frozenset[str]) -> bool:
        """Did a maker of some of these weights record this version or run?"""
        if claim.root not in self.first:  # a run whose output is not registered yet
            return True
        return any(claim.parties & self.makers(each) for each in self.produced(claim) & weights)

    @remembered
    def parents(self, subject: Subject) -> list[Subject]:
        """Return the declared inputs of a subject, without their own inputs."""
        if subject.kind == "base":
            inherited = ([each] if each.is_version else self.parents(each) for each in self.originals(subject))
            return [parent for parents in inherited for parent in parents]
        parents = list(subject.named)
        if subject.is_version:
            for claim in self.claims(subject.contains):
                if claim.model == subject.model:
                    parents += self.stated_for(subject, claim)
            parents += self.bases_by_identifier(subject)
        return parents

    def is_about(self, claim: Subject, version: Subject) -> bool:
        """Of the claims that share only its identifier, a hosted application has those of its root's first model."""
        if not (version.is_application and version.hosted) or self.produced(claim) & version.own:
            return True
        twins = (each for each in self.subjects.values() if each.is_version and each.root == version.root)
        return claim.model == next(twins, version).model

    def stated_for(self, version: Subject, claim: Subject) -> Iterable[Subject]:
        """Return the inputs that a claim names for a version. A movable identifier is only a location."""
        if not self.is_about(claim, version):
            return ()
        is_located = version.is_application and is_movable(version.hosted)
        return (each for each in claim.named if not (is_located and each.kind == "base"))

    def bases_by_identifier(self, version: Subject) -> list[Subject]:
        names = (*IDENTIFIERS[version.hosted], tuned_from(version.hosted)) if version.hosted and self.level > 5 else ()
        bases = (self.base_with(each) for each in names if each not in version.named[0].contains)
        return [*filter(None, bases), *self.relocated.get(version, [])]

    @remembered
    def carriers(self, version: Subject) -> list[Subject]:
        """Return what an application runs on."""
        if not version.is_application:
            return []
        bases = (each for each in (*version.named, *self.bases_by_identifier(version)) if each.kind == "base")
        direct = [version.runs_on] if version.runs_on else bases
        weights = frozenset().union(*(each.own for each in direct))
        return [each for each in self.built_from(self.parents(version)) if each.own & weights and each is not version]

    def built_from(self, inputs: Iterable[Subject], without: Container[str] = ()) -> list[Subject]:
        """Return these inputs and all their declared inputs, except through the subjects `without`."""
        found = [each for each in dict.fromkeys(inputs) if each.name not in without]
        for each in found:
            parents = dict.fromkeys(self.parents(each))
            found += [parent for parent in parents if parent not in found and parent.name not in without]
        return found

    @remembered
    def inputs(self, version: Subject) -> list[Input]:
        """Return the declared and the attributed inputs of a version or a run."""
        return self.inputs_without(version, ())

    @remembered
    def declared(self, version: Subject) -> list[Subject]:
        return [each.subject for each in self.inputs(version) if each.declared]

    @remembered
    def attested_inputs(self, version: Subject) -> list[Subject]:
        """Return the declared inputs, and those that a maker named before the version was registered."""
        return [each.subject for each in self.inputs(version) if each.declared or each.by_maker]

    @remembered
    def trained_on(self, version: Subject) -> set[Subject]:
        """Return the attested inputs that something other than a data set names."""
        named: set[Subject] = set()
        for user in (each for each in (version, *self.attested_inputs(version)) if each.kind != "dataset"):
            claims = (each for each in self.claims(user.contains) if self.made(each, user.contains))
            named.update(self.parents(user), *(each.named for each in claims if each.index < version.index))
        return named

    @remembered
    def ancestors(self, version: Subject) -> list[Subject]:
        return [version, *(each for each in self.attested_inputs(version) if each.is_version)]

    def authors(self, ancestors: list[Subject], approved: bool) -> frozenset[str]:
        """Return the authors of these versions. An old one has only its makers, except in its own promotion."""
        known = (each for each in ancestors if each.name in self.subjects)  # not one that is being registered
        records = [each for version in known for digest in version.own for each in self.making(digest)]
        for base in (each for each in self.attested_inputs(ancestors[0]) if each.kind == "base"):
            lost = (each for each in base.own if self.origin(each).is_version and self.origin(each).turns)
            records += [each for digest in lost for each in self.making(digest)]
        for version in ancestors:
            if version.is_version and (not version.is_old or (version is ancestors[0] and not approved)):
                records += [version, *(each for each in version.code if not each.is_old)]
        named = [each.named_authors for each in ancestors if each.is_version and self.counts_named]
        return frozenset().union(*(each.parties | each.givers for each in records), *named)

    @contextmanager
    def without_named(self) -> Iterator[None]:
        """Ignore named authors, for a rule in which being an author permits something."""
        counted, self.counts_named = self.counts_named, False
        try:
            yield
        finally:
            self.counts_named = counted

    def reached_without(self, version: Subject, exempt: Container[str]) -> list[Subject]:
        """Return the inputs that exempt data sets do not hide. Here, anybody's claim leads to an input."""
        inputs = {each.subject for each in self.inputs(version)}
        reached = [version, *(each.subject for each in self.inputs_without(version, exempt))]
        for bearer in reached:
            for claim in self.claims(bearer.contains) if bearer.kind != "dataset" else ():
                named = (each for each in claim.named if each in inputs and self.is_about(claim, bearer))
                reached += [each for each in self.built_from(named, exempt) if each not in reached]
        return reached

    def inputs_without(self, version: Subject, without: Container[str]) -> list[Input]:
        found = [Input(each, True, False) for each in self.built_from(self.parents(version), without)]

        def attribute(bearer: Subject, claim: Subject, by_maker: bool) -> None:
            for each in self.built_from(self.stated_for(bearer, claim), without):
                new = Input(each, False, by_maker and claim.index < version.index)
                if new not in found and Input(each, True, False) not in found:
                    found.append(new)

        for bearer in (version, *(each for each in self.carriers(version) if each.is_version)):
            for claim in self.claims(bearer.contains) if bearer.kind != "dataset" else ():
                attribute(bearer, claim, self.made(claim, bearer.contains))
        for each in found:
            if each.subject.kind != "dataset":
                for claim in self.claims(each.subject.contains):
                    if self.made(claim, each.subject.contains):
                        attribute(each.subject, claim, each.declared or each.by_maker)
        return [each for each in found if each.subject is not version]
