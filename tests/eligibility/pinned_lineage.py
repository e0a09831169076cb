"""Short histories about editions of data sets and the length of lineages (see pinned.py)."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import caps
from generator import TESTS
from generator_evidence import HOLDOUT
from generator_services import DELEGATED, PRINCIPAL
from history import DAY, START, Artifact, Metric, Policy, Question, Recipe
from identities import GPT, IDENTIFIERS, NOVA, TUNED, hosted
from pinned import A1, A2, B1, FILES, JOB, NO_DROP, Script
from session import Failure

FIRST, SECOND = Question("files", "production"), Question("second", "production")


def add_data(script: Script, name: str, *files: str, **related: Any) -> str:
    artifact = Artifact(name, frozenset([name + " rows"]), files=frozenset(files))
    script.do("dataset register", "dataset/" + name, artifact=artifact, **related)
    return "dataset/" + name


def approve_trained_on(script: Script, data: str) -> None:
    script.do("register", A2, word="adapter", artifact=Artifact("second"), names=("base/b1", data))
    script.approve(A2)


def exemption_from_the_upgrade_to_a_compromise(script: Script) -> None:
    script.set_up()
    jan = add_data(script, "jan", "kept", "removed")
    feb = add_data(script, "feb", "kept", "cleaned", names=(jan,))
    approve_trained_on(script, add_data(script, "mar", "kept", "cleaned", "new", names=(feb,)))
    withdrawal = script.do("dataset withdraw", jan, time=START)
    override = script.do("set aside", jan, ("gus", "val"), target=withdrawal, word="for", other=feb)
    script.expect(SECOND, "data_withdrawn")
    script.generator.upgrade(7)
    script.expect(SECOND, "")
    script.administer("key revoke", "principal/gus", target=override)
    script.expect(SECOND, "data_withdrawn")


def editions_that_do_not_inherit(script: Script) -> None:
    script.set_up()
    jan = add_data(script, "jan", "kept", "removed")
    feb = add_data(script, "feb", "kept", "cleaned", names=(jan,))
    withdrawal = script.do("dataset withdraw", jan, time=START)
    script.do("set aside", jan, ("gus", "val"), target=withdrawal, word="for", other=feb)
    for data in (
        add_data(script, "restored", "kept", "removed", names=(feb,)),
        add_data(script, "naming", "kept", names=(feb,), shares=(jan,)),
        add_data(script, "mixed", "kept", names=("dataset/d1", feb)),
        add_data(script, "underived", "kept"),
    ):
        name = data.removeprefix("dataset/") + "-weights"
        version = "model/a/version/" + name
        script.do("register", version, word="adapter", artifact=Artifact(name), names=("base/b1", data))
        script.expect(Question(name, "production"), "data_withdrawn")


def source_of_exempt_data_is_named_later(script: Script) -> None:
    """The version keeps its inputs, but one of them is no longer only behind the exempt data set."""
    script.set_up()
    jan = add_data(script, "jan", "kept", "removed")
    feb = add_data(script, "feb", "kept", "cleaned", names=(jan,))
    withdrawal = script.do("dataset withdraw", jan, time=START)
    script.do("set aside", jan, ("gus", "val"), target=withdrawal, word="for", other=feb)
    approve_trained_on(script, feb)
    script.expect(SECOND, "")
    script.administer("role grant", "principal/bea", word="author", other="model/b")
    script.do("register", B1, ("bea",), word="adapter", artifact=Artifact("second"), names=("base/b1", jan))
    script.expect(SECOND, "data_withdrawn")


def split_beside_a_set_that_names_the_same_source(script: Script) -> None:
    """Both test sets name the download, but only one is a split of it."""
    script.set_up()
    download = add_data(script, "download", "one", "two")
    approve_trained_on(script, add_data(script, "converted", "three", names=(download,)))
    split = add_data(script, "split", "four", names=(download,), shares=(download,))
    loose = add_data(script, "loose", "five", shares=(download,))
    script.do("evaluate", A2, word="passed", test=TESTS[0], tested_on=(split,))
    script.expect(SECOND, "")
    script.do("evaluate", A2, word="passed", test=TESTS[0], tested_on=(loose, split))
    script.expect(SECOND, "", "tested_on_training_data")


@caps.small
def more_stops_than_a_test_set_lists(script: Script) -> None:
    script.set_up()
    script.approve(A1)
    source = add_data(script, "source", "one")
    edition = add_data(script, "edition", "two", names=(source,))
    script.do("evaluate", A1, word="passed", test=TESTS[0], tested_on=(edition,))
    stops = 0
    while not caps.is_reached("TEST_SET_STOPS_MAX", stops):
        script.do("dataset release", edition, ("gus", "gail"), target=script.do("dataset quarantine", edition))
        stops += 1
    script.expect(FIRST, "")
    script.do("dataset quarantine", source)
    script.expect(FIRST, "", "tested_on_stopped_data")


@caps.small
def longest_lineage(script: Script) -> None:
    script.set_up()
    chain = ["dataset/d1"]
    for number in range(caps.value("PROVENANCE_INPUTS_MAX")):
        chain.append(add_data(script, f"e{number}", names=(chain[-1],)))
    if script.generator.do("dataset register", "dataset/x", by=("gail",), artifact=Artifact("x"), names=(chain[-1],)):
        raise Failure("pinned", "a data set has too many inputs")
    approve_trained_on(script, chain[-3])
    script.do("dataset withdraw", chain[0], time=START)
    script.expect(SECOND, "data_withdrawn")


def application_stays_untraced(script: Script) -> None:
    """It shares only its manifest root with the version of level 5."""
    script.set_up()
    script.do("register", B1, word="quantised", artifact=hosted(GPT, "p1"), names=("base/b1",))
    script.generator.upgrade(6)
    script.do("register", A2, word="full", artifact=hosted(GPT, "p1"), names=("base/b1",))
    script.approve(A2)
    script.expect(Question(hosted(GPT, "p1").root, "production"), "", "untraced")


def no_file_is_an_application(script: Script) -> None:
    script.set_up()
    script.do("register", A2, word="full", artifact=hosted(GPT, "p1"), names=("base/b1",))
    script.do("quarantine", A2)
    add_data(script, "export", "p1 on " + GPT)
    script.expect(Question("export", "production"), "unknown")


def team_of_an_attributed_ancestor_names_data(script: Script) -> None:
    """The maker of the base has named B1 as its source, so the team of B1 is no outsider."""
    script.set_up()
    script.administer("role grant", "principal/bea", word="author", other="model/b")
    source: dict[str, Any] = {"word": "adapter", "artifact": Artifact("source")}
    script.do("register", B1, ("bea",), names=("base/b1",), **source)
    script.do("register", "model/a/version/merged", word="merge", artifact=Artifact("base"), names=("base/b1", B1))
    approve_trained_on(script, "dataset/d1")
    script.do("dataset withdraw", data := add_data(script, "withdrawn"), time=START)
    script.expect(SECOND, "")
    script.do("register", "model/b/version/v2", ("bea",), names=("base/b1", data), **source)
    script.expect(SECOND, "data_withdrawn")


def one_digest_is_not_the_whole_test_set(script: Script) -> None:
    script.set_up()
    script.do("dataset register", "dataset/both", artifact=Artifact("both", frozenset(["one", "two"])))
    approve_trained_on(script, add_data(script, "training", "one"))
    script.do("evaluate", A2, word="passed", test=TESTS[0]._replace(digest="two"))
    script.expect(SECOND, "")
    script.do("evaluate", A2, word="passed", test=TESTS[0]._replace(digest="both"))
    script.expect(SECOND, "", "tested_on_training_data")


def another_spelling_is_another_behaviour(script: Script) -> None:
    script.set_up()
    dated, undated = hosted(TUNED), hosted(IDENTIFIERS[TUNED][0])
    for version, artifact in (A2, dated), (B1, undated):
        script.do("register", version, word="full", artifact=artifact, names=("base/b1",))
    script.approve(A2)
    script.do("evaluate", B1, word="passed", test=TESTS[0])
    script.do("evaluate", A2, word="failed", test=TESTS[0])
    script.approve(B1)
    script.do("evaluate", A2, word="failed", test=TESTS[0]._replace(suite="other"))
    script.expect(Question(undated.root, "production"), "", "outside_finding")


def application_does_not_run_on_an_inherited_base(script: Script) -> None:
    """Only an earlier registration states that base, and the identifier names another model."""
    script.set_up()
    application = hosted(NOVA, "p1")
    script.do("base register", "base/gpt", artifact=hosted(GPT))
    script.do("register", "model/a/version/earlier", word="full", artifact=application, names=("base/gpt",))
    script.do("register", A2, word="full", artifact=application, names=("base/b1",))
    script.approve(A2)
    script.do("register", B1, word="full", artifact=Artifact("copy", frozenset([GPT])), names=("base/gpt",))
    script.do("evaluate", B1, word="failed", test=TESTS[0])
    script.expect(Question(application.root, "production"), "")
    script.do("base status", "base/gpt", ("gail", "gus"), word="revoked")
    script.expect(Question(application.root, "production"), "input_revoked")


def old_approval_misses_the_licence_of_an_implied_base(script: Script) -> None:
    script.set_up()
    question = Question(hosted(GPT, "p1").root, "production")
    script.do("base register", "base/stated", artifact=Artifact("stated"), licence="mit")
    script.do("register", A2, word="full", artifact=hosted(GPT, "p1"), names=("base/stated",))
    script.approve(A2)
    script.do("register", "model/a/version/v3", word="full", artifact=hosted(GPT, "p2"), names=("base/stated",))
    script.generator.upgrade(6)
    script.do("base register", "base/implied", artifact=hosted(GPT), licence="gpl-3.0")
    script.generator.upgrade(7)
    script.expect(question, "")
    script.administer("policy publish", "policy/generated", policy=script.session.model.policy)
    script.expect(question, "", "stricter_policy")


def later_input_widens_a_release(script: Script) -> None:
    """The release covers only the other model. Below level 7, that suffices once A1 gains an input from it."""
    script.set_up()
    script.approve(A1)
    script.register(B1)
    script.administer("role grant", "principal/bea", word="reviewer", other="model/b")
    script.do("release", B1, ("bea", "gus"), target=script.do("quarantine", B1))
    script.expect(FIRST, "quarantined")
    script.do("register", A2, word="merge", artifact=FILES, names=("base/b1", B1))
    if script.session.model.level < 7:
        script.expect(FIRST, "")
        script.generator.upgrade(7)
    script.expect(FIRST, "quarantined")
    script.approve(A2)


def secondary_digest_registers_no_content(script: Script) -> None:
    """A recipe asks for the first owner of the data."""
    script.set_up()
    script.administer("principal update", PRINCIPAL, other="gail")
    script.do("delegation grant", PRINCIPAL, scopes=("dataset", "model"), commands=DELEGATED, time=START + DAY)
    code = script.do("code register", "code/trainer", artifact=Artifact("trainer"))
    recipe = Recipe("a", "production", 0, ("base",), "trainer", (), ("job*",), HOLDOUT, (NO_DROP,))
    proposal = script.do("recipe propose", "recipe/r1", recipe=recipe, time=START + DAY)
    script.do("recipe approve", "recipe/r1", ("vic",), target=proposal)
    rows, run = frozenset(["new rows"]), "model/a/run/r1"
    script.do("dataset register", "dataset/other", artifact=Artifact("other", frozenset(["other rows"]), rows))
    script.do("dataset register", "dataset/job1", JOB, artifact=Artifact("export", rows))
    script.do("run start", run, JOB, names=("base/b1", "dataset/job1"), code=code)
    script.do("run complete", run, JOB, root="second")
    script.do("register", A2, JOB, word="adapter", artifact=Artifact("second"), names=("base/b1",), other=run)
    script.do("evaluate", A2, JOB, word="passed", test=HOLDOUT, metrics=(Metric("auc", "", "0.9"),))
    script.do("promote", A2, JOB, environment="production", other="recipe/r1")


PINNED_LINEAGE: list[tuple[int, Policy, Callable[[Script], None]]] = [
    (6, Policy(), exemption_from_the_upgrade_to_a_compromise),
    (7, Policy(), editions_that_do_not_inherit),
    (6, Policy(), source_of_exempt_data_is_named_later),
    (7, Policy(), source_of_exempt_data_is_named_later),
    (7, Policy(), split_beside_a_set_that_names_the_same_source),
    (7, Policy(), more_stops_than_a_test_set_lists),
    (7, Policy(), longest_lineage),
    (5, Policy(), application_stays_untraced),
    (7, Policy(), no_file_is_an_application),
    (7, Policy(), team_of_an_attributed_ancestor_names_data),
    (7, Policy(), one_digest_is_not_the_whole_test_set),
    (7, Policy(), another_spelling_is_another_behaviour),
    (7, Policy(), application_does_not_run_on_an_inherited_base),
    (5, Policy(base_licences=("mit",)), old_approval_misses_the_licence_of_an_implied_base),
    (7, Policy(services=True, recipe_votes=1), secondary_digest_registers_no_content),
    *((level, Policy(), later_input_widens_a_release) for level in (6, 7)),
]
