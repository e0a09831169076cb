"""The vocabulary of a history: artifacts, policies, steps, questions and answers."""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

START = 1_700_000_000_000  # the time of genesis; all times are in milliseconds
DAY = 86_400_000
NEWEST_LEVEL = 9
TIERS = ("low", "medium", "high")  # a tier is an index into this tuple
CLASSES = ("unknown", "public", "internal", "confidential", "personal")
UNKNOWN, PUBLIC, INTERNAL, CONFIDENTIAL, PERSONAL = range(len(CLASSES))
CHECKS = {"passes": "passed", "fails": "failed", "skips": "inconclusive"}  # a check's words, which are no findings

# The kind of each environment, and the environment of each endpoint.
ENVIRONMENTS = {"production": "production", "production-eu": "production", "qa": "staging"}
ENDPOINTS = {
    "endpoint/web": "production",
    "endpoint/batch": "production",
    "endpoint/eu": "production-eu",
    "endpoint/qa": "qa",
}

REASONS = (
    "unknown", "revoked", "quarantined", "input_revoked", "input_quarantined", "data_quarantined",
    "data_withdrawn", "evaluation_failed", "retired", "rolled_back", "not_approved", "approval_expired",
    "key_compromised", "evidence_retracted", "model_archived", "other_base", "warning",
)  # fmt: skip
UNSPECIFIED = "any reason"  # of a no whose reason and version the documentation leaves open
EXIT_STATUS = dict.fromkeys(REASONS, 20) | {
    "": 0, "unknown": 23, "revoked": 21, "quarantined": 22, "rolled_back": 22, "input_revoked": 22,
    "input_quarantined": 22, "data_quarantined": 27, "data_withdrawn": 27,
    "evaluation_failed": 28, "key_compromised": 29, "evidence_retracted": 28, "warning": 30,
}  # fmt: skip
WARNINGS = (
    "outside_finding", "data_withdrawal", "incident", "monitoring_breach", "rolled_back",
    "rejected", "stale_evaluation", "stricter_tier", "stricter_policy", "deprecated",
    "model_archived", "untraced", "tested_on_training_data", "recipe_withdrawn",
    "reused_report", "missed_other_tests", "missed_small_run", "not_deployed",
    "weights_retired", "approval_withdrawn", "stopped_application", "tested_on_stopped_data",
)  # fmt: skip


class Artifact(NamedTuple):
    """A manifest root, its weight digests and its behaviour digest. Each name stands for the hash of that name."""

    root: str
    primary: frozenset[str] = frozenset()
    secondary: frozenset[str] = frozenset()
    behaviour: str = ""  # "": the registration lists none
    files: frozenset[str] = frozenset()  # those that a data set lists
    hosted: str = ""  # the identifier of a hosted model
    prompts: str = ""  # the folder of an application or a hosted model (identities.py)


class Test(NamedTuple):
    """What an evaluation ran. The category `oms` stands for an attestation."""

    category: str
    suite: str
    digest: str


class Metric(NamedTuple):
    name: str
    group: str  # "" for the overall value
    value: str  # a decimal number


class Limit(NamedTuple):
    name: str
    group: str
    kind: str  # "at_least", "at_most", "max_gap", "max_drop" or "max_rise"
    value: str


class Clause(NamedTuple):
    """An `evidence` clause, and what its rule matches."""

    suite: str = ""  # "": all suites
    limits: tuple[Limit, ...] = ()
    test_data: str = ""
    max_age: int = 0
    by: str = ""  # a role
    exclude_author: bool = False
    suites: int = 1  # its `count`
    environment: str = "production"  # the kind of environment
    subject: str = ""  # a model; "": every model
    category: str = "quality"
    digest: str = ""  # only the clause for the test of a recipe has one
    min_samples: int = 0


ASSESSMENT = Clause(category="privacy")
RETEST = Clause("retest", category="safety")


class Recipe(NamedTuple):
    """What the service may have approved. The service registers named data and runs the test."""

    models: str  # a name, or a prefix that ends in *
    environment: str
    tier: int
    bases: tuple[str, ...]  # this field and the next two hold manifest roots
    code: str
    data: tuple[str, ...]
    names: tuple[str, ...]  # of data sets, in the form of `models`
    test: Test
    limits: tuple[Limit, ...]
    min_samples: int = 0


class Policy(NamedTuple):
    """The parts of the generator's policy that vary. Tuples have one value for each tier."""

    keep_withdrawn: int = 0  # 0: the policy does not state it
    votes: tuple[int, ...] = (1, 1, 2)  # approvers for production
    max_age: tuple[int, ...] = (0, 0, 0)  # of the safety pass for production; 0: none is required
    valid_for: tuple[int, ...] = (0, 0, 0)  # of an approval for production; 0: no limit
    traced_merges: bool = False  # an untraced merge may not enter production
    guarded: str = ""  # below this subject, a quarantine of a version takes two reviewers
    releasers: int = 2  # the reviewers who must sign the release of a version
    quality: tuple[Clause, ...] = ()
    drift: tuple[Limit, ...] = ()  # the thresholds of monitoring reports of this kind
    base_licences: tuple[str, ...] = ()  # for production and for runs; empty: no restriction
    data_licences: tuple[str, ...] = ()
    current_bases: bool = False  # `base_ok` for deployments and aliases in production
    serves_by_tier: bool = False  # production neither deploys nor monitors the high tier; `drift` spares the low tier
    services: bool = False  # it permits delegations and recipes
    independent: bool = False  # authors do not count as approvers
    recipe_votes: int = 0  # if not 0, a service needs a recipe with so many approvers in place of votes
    assessed_classes: tuple[int, ...] = ()  # the data classes for which production requires ASSESSMENT
    forbidden_classes: tuple[int, ...] = ()  # in production
    tested_releases: bool = False  # the release of a version requires RETEST
    checks_data: bool = False  # production requires a steward's passed check of each data set


@dataclass(slots=True)
class Step:
    """One `tally` command, or the passing of time. It uses only the fields that it needs."""

    id: int  # ascends through a history, as the index of a record does
    command: str  # such as "deploy start"; "wait" sets the clock to `time`
    by: tuple[str, ...] = ()  # the actor, then the other signers
    subject: str = ""
    word: str = ""  # the role, kind, status, result, cause or mode of the command
    artifact: Artifact | None = None
    names: tuple[str, ...] = ()  # the inputs of a run or a version, with the base first; the sources of a data set
    authors: tuple[str, ...] = ()  # the people whom a run or a version names
    shares: tuple[str, ...] = ()  # the data sets with which a data set shares files
    other: str = ""  # a second subject: a run, a version, a scope, or what an incident is about
    environment: str = ""
    root: str = ""
    to_root: str = ""
    target: int = 0  # the step that this one ends, answers or relies on
    listed: tuple[int, ...] = ()  # the evidence of a request, or the votes of a promotion
    test: Test | None = None
    tier: int = 0
    level: int = 0  # of an upgrade
    time: int = 0  # an expiry, an effective date, the end of a monitored period, or a policy's start
    since: int = 0  # the start of a monitored period
    policy: Policy | None = None
    metrics: tuple[Metric, ...] = ()
    samples: int = 0  # 0: the result states no number
    tested_on: tuple[str, ...] = ()
    report: str = ""  # of an evaluation
    replica: str = ""  # of an observation
    licence: str = ""
    data_class: int = UNKNOWN  # of a data set, of its correction ("classify"), or of the event of a promotion
    code: int = 0  # the step that registered the code of a run
    scopes: tuple[str, ...] = ()  # of a delegation
    commands: tuple[str, ...] = ()  # of a delegation
    recipe: Recipe | None = None  # of a proposal; a promotion names its recipe in `other`
    drafted: int = 0  # the time that a delayed event claims; 0: the present
    overtaken: int = 0  # the step that the event names as its subject's head, although a later one has moved it
    cause: str = "safety"  # of a quarantine
    uninspected: bool = False  # the registration of a version says that its files were not inspected


class History(NamedTuple):
    level: int  # of the genesis
    policy: Policy
    steps: list[Step]


class Question(NamedTuple):
    root: str
    environment: str
    model: str = ""
    version: str = ""
    base_root: str = ""
    strict: bool = False
    hosted: bool = False  # it names the identifier in its root, and not only that root


class Answer(NamedTuple):
    reason: str  # "" for a yes
    version: str
    valid_until: int = 0  # this field and the following ones are only compared for a yes
    warnings: frozenset[str] = frozenset()
    inputs: frozenset[str] = frozenset()


# The roles that permit each command under the generator's policy.
PERMITS = {
    ("admin",): (
        "role grant", "role revoke", "key revoke", "policy publish", "cluster upgrade",
        "environment register", "endpoint register", "principal update", "principal suspend",
        "principal reinstate",
    ),
    ("admin", "approver", "evaluator", "reviewer"): ("key rotate",),
    ("author", "steward"): ("base register", "dataset register", "code register"),
    ("steward",): (
        "base status", "base quarantine", "base release", "dataset quarantine", "dataset release",
        "dataset withdraw",
    ),
    ("author",): ("model create", "run start", "run complete", "register", "request"),
    ("evaluator",): ("evaluate", "evaluate retract", "attest", "attest retract", "assess", "check", "check retract"),
    ("approver",): ("approve", "reject"),
    ("approver", "author", "owner"): ("withdraw", "close"),
    ("owner",): (
        "model update", "model archive", "promote", "alias set", "alias remove", "deprecate",
        "retire",
    ),
    ("reviewer",): ("quarantine", "release", "revoke", "set aside", "correct", "classify", "retract"),
    ("deployer",): (
        "deploy start", "deploy activate", "deploy fail", "deploy rollback", "deploy retire",
        "observe", "monitor", "incident open", "incident close", "breakglass open",
    ),
}  # fmt: skip
SERVICE_PERMITS = {  # only if the policy has `services`
    ("approver", "author"): ("delegation grant", "recipe propose", "recipe withdraw"),
    ("approver",): ("recipe approve",),
}
ROLES_FOR = {command: roles for roles, commands in (*PERMITS.items(), *SERVICE_PERMITS.items()) for command in commands}
SERVICE = "job"  # the only principal that is not a person
FORGERS = ("mal", "max")  # admins who sign only policies, and whose keys can be stolen

# The principals of the genesis and their global roles. Steps grant the scoped roles.
PEOPLE = {
    "root1": ("admin",),
    "root2": ("admin",),
    "ops": ("deployer",),
    "gail": ("author", "evaluator", "owner", "reviewer", "steward"),
    "gus": ("evaluator", "reviewer", "steward"),
    "val": ("approver", "reviewer"),
    "vic": ("approver",),
    "viv": ("approver",),
    SERVICE: ("author", "deployer", "evaluator", "owner"),
    "ann": (),
    "abe": (),
    "bea": (),
    "bob": (),
    "sam": (),
    "sue": (),
    "vera": (),
    **dict.fromkeys(FORGERS, ("admin",)),
}


def model_of(subject: str) -> str:
    """Return model/NAME for a model, a version or a run, and the subject itself otherwise."""
    return "/".join(subject.split("/")[:2])


def in_scope(scope: str, subject: str) -> bool:
    return not scope or subject == scope or subject.startswith(scope + "/")
