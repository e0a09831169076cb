#!/usr/bin/env python3
"""Tests what a registration or a correction says before it is signed: the source of a data set that hashes prove or
suggest, a data class that falls or rests on unknown data, and weights that belong to a base or to another model."""

import itertools
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from support import SOURCE, Cluster, Result, at_terminal, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"
SMALL = Path(SOURCE, "tools/policies/small.yaml")
RULE = """
  - {id: 2901, require: assessed, events: [stage.transitioned], data_classes: [personal],
     clauses: [{evidence: {kind: dpia, at_least: inconclusive}}]}
"""
TWO = "--file=why.txt --with=keys/bo"
SEEDS = itertools.count(1)


def words(line: str) -> list[str]:
    return ["tally", *line.split(), "--key=keys/ada", *([] if "--out" in line else ["--ack=committed"])]


def do(line: str, *says: str, never: str = "\0", fails: bool = False) -> Result:
    result = run(*words(line))
    as_expected = all(text in result.text for text in says) and never not in result.text
    check((result.status != 0) == fails and as_expected, f"{line}: exit {result.status}\n{result.text}")
    return result


def data(name: str, files: str, options: str = "") -> str:
    """Write a folder whose files hold their own names, and return the command that registers it."""
    Path(name).mkdir(exist_ok=True)
    for file in files.split():
        Path(name, file).write_text(file)
    return f"dataset register --dataset={name} {options} {name}"


def weights(name: str) -> str:
    Path(name).mkdir()
    Path(name, "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], next(SEEDS))}))
    return name


def version(name: str, options: str = "") -> str:
    return f"register m/{name} --base=llama --kind=full {options} {weights('weights-' + name)}"


def sources(line: str) -> list[str]:
    return do(line + " --draft").json()["dataset_registered"].get("derived_from", [])


def a_proven_source_is_declared() -> None:
    do(data("raw", "raw.csv"))
    do(data("clean", "train.csv test.csv dev.csv README.md", "--derived-from=raw"))
    do(data("other", "other.csv"))
    do(data("mixture", "train.csv test.csv more.csv", "--derived-from=clean,other"), never="warning")
    train = data("train", "train.csv LICENSE", "--once")
    check(sources(train) == ["dataset/clean"], "only the oldest holder is the source")
    do(train, "dataset/clean holds every data file", never="warning")
    do(train, "nothing was recorded")
    do(data("notes", "README.md unrelated.csv"), never="dataset/clean")
    check(sources(data("twin", "train.csv test.csv dev.csv README.md")) == [], "a copy needs no link")
    check(sources(data("given", "test.csv", "--derived-from=mixture")) == ["dataset/mixture"], "a named source")
    do(data("explicit", "explicit.csv", "--derived-from=raw"))
    do(data("explicit", "explicit.csv", "--once"), "conflicts with", fails=True)

    waits = data("waits", "dev.csv", "--with=keys/bo.pub --out=waits.proof")
    do(waits, "is not in force yet", fails=True)
    good("tally", "sign", "--key=keys/bo", "waits.proof.pending")
    do(waits)

    do(version("split", "--trained-on=train"))
    do("dataset quarantine --dataset=raw --cause=privacy")
    do(version("late", "--trained-on=waits"), "cannot be approved")
    do(data("stopped", "test.csv"), "holds every data file", "inherits that finding")


def other_names_and_large_sets() -> None:
    do(data("origin", "origin.csv"))
    for name, options in ("wrong", ""), ("bare", ""), ("named", "--derived-from=origin"):
        do(data(name, "n1 n2", options))
    do(f"retract --subject=dataset/wrong {TWO}")
    check(sources(data("n", "n1")) == ["dataset/bare", "dataset/named"], "the names that bring sources")
    shards = [f"shard{n}" for n in range(150)]
    do(data("large", " ".join(shards), "--derived-from=origin"))
    for name, files in ("one", shards[:1]), ("most", shards[20:]):
        do(data(name, " ".join(files), "--once"), "dataset/large holds every data file")
        do(data(name, "", "--once"), "nothing was recorded")


def a_likely_source_is_never_guessed() -> None:
    do(data("edition", "e1 e2 e3 e4", "--derived-from=origin"))
    for name, files in ("partial", "e1 p"), ("superset", "e1 e2 e3 e4 s"):
        check(sources(data(name, files)) == [], f"{name} got a source")
        do(data(name, "", "--dry-run"), "dataset/origin will not reach it", "--derived-from=edition")
    for name, answer in ("e2", "no"), ("e3", "yes"):
        line = data(answer, f"{name} {answer}", "--once")
        shown = at_terminal(*words(line), answer=answer)
        check(shown.status == 0 and "Type yes" in shown.out, shown.out)
        do(line, "nothing was recorded")
        do(version(answer, f"--trained-on={answer}"))
        do(f"request m/{answer} --environment=production")
        review = good("tally", "pending", f"m/{answer}").out
        check(("of dataset/origin would not reach" in review) == (answer == "no"), review)
    do(data("sibling", "e4 sibling", "--derived-from=origin"), never="warning")


def a_link_takes_nothing_away() -> None:
    do(data("feb", "f1 f2 f3", "--derived-from=origin"))
    do(data("jan", "f1 j"))
    do("dataset withdraw --dataset=jan --scope=all")
    do(f"override --subject=dataset/jan --for=dataset/feb {TWO}")
    do(data("f", "f1 f2"), "could pass on an exemption", "inherits that finding", never="is declared")

    do(data("people", "c1 names", "--data-class=personal"))
    do(data("anon", "c1 c2 c3", "--data-class=public --derived-from=people"))
    do(f"correct --subject=dataset/anon --data-class=public {TWO}", "from personal to public")
    do(data("c", "c1 c2", "--data-class=public"), "counts as personal", never="is declared")

    do(data("download", "t1 t2", "--derived-from=origin"))
    do(data("parquet", "t.parquet", "--derived-from=download"))
    do(data("t", "t2"), "could hide that a test is on training data", never="is declared")


def a_later_conversion_keeps_its_splits() -> None:
    test = "--category=quality --suite=s --tests=why.txt --result=passed --tested-on="
    do(data("plain", "v1 v2", "--licence=mit"))
    check(sources(data("relicensed", "v1", "--licence=isc")) == ["dataset/plain"], "the licence is lost")
    do(data("plain-held", "v2", "--licence=mit"), never="is declared")
    do(data("plain-train", "v.parquet", "--derived-from=plain"), never="plain-held")
    do(version("plain", "--trained-on=plain-train"))
    do(f"evaluate m/plain {test}plain-held")
    do("request m/plain --environment=production")
    check("tested_on_training_data" in good("tally", "pending", "m/plain").out, "the split is exempt")

    do(data("corpus", "u1 u2", "--derived-from=origin"))
    do(data("held", "u2"), "is declared")
    do(data("other-split", "u1", "--derived-from=corpus"), never="warning")
    do(data("converted", "u.parquet", "--derived-from=corpus --dry-run"), "--shares-files-with=held")
    do(data("converted", "", "--derived-from=corpus --shares-files-with=held,other-split --dry-run"), never="warning")
    line = data("converted", "", "--derived-from=corpus --shares-files-with=other-split --once")
    shown = at_terminal(*words(line), answer="yes")
    check(shown.status == 0 and "include the data of dataset/held" in shown.out, shown.out)
    do(line, "nothing was recorded")
    do(version("converted", "--trained-on=converted"))
    do(f"evaluate m/converted {test}held", "the test data overlap")


def a_falling_class_is_told() -> None:
    do(data("part", "part1 part2", "--data-class=public --derived-from=people"))
    do(data("wider", "part1 w", "--data-class=public"), "dataset/part, which inherits the class personal")
    told = "from personal to confidential, because it replaces the class that the data inherit from dataset/people"
    raising = "correct --subject=dataset/part --data-class=confidential --file=why.txt --with=keys/bo.pub --out=raise"
    do(raising + " --dry-run --json", told)
    do(raising, told, fails=True)
    check(told in good("tally", "sign", "--key=keys/bo", "raise.pending").text, "the second signer is not told")
    do(raising)
    do(f"correct --subject=dataset/part --data-class=personal {TWO}", never="lowers")

    do(data("child", "child", "--data-class=public --derived-from=other"))
    do(f"correct --subject=dataset/child --data-class=internal {TWO}", "dataset/other, whose class is unknown")
    do(data("old", "old"))
    do(data("renamed", "old", "--data-class=public"), "dataset/old, which has the same data, goes from unknown")
    do(data("strict", "old", "--data-class=confidential"), never="goes from")
    do(f"retract --subject=dataset/strict {TWO}", "dataset/old: its data class goes from confidential to public")


def unknown_data_are_told() -> None:
    do(version("blank"), never="class")
    do(version("mixed", "--trained-on=old,other"), "unknown, because dataset/other has none")
    do(version("merged", "--merges=m/blank --trained-on=old"), "source model/m/version/blank is unknown")
    start = "run start --run=m/r --method=lora --hyper-parameters=why.txt --trained-on=old"
    do(start + " --base=model/m/version/blank", "blank is unknown")
    again = "register m/again --base=llama --kind=full --trained-on=old weights-blank"
    do(again, "model/m/version/blank: its data class goes from unknown to public", never="has the weights")
    Path("own.yaml").write_text(SMALL.read_text().replace("name: small", "name: own") + RULE)
    do("policy publish --with=keys/bo --policy=own --file=own.yaml")
    do(version("none"), "names no training data")
    do(version("known", "--trained-on=old"), never="class")


def shared_weights_are_told() -> None:
    for model in "scorer", "summary":
        do(f"model create --model={model} --owner=ada --risk-tier=low")
    Path("prompts").mkdir()
    Path("prompts/system.txt").write_text("Summarise.")
    do("register summary/1 --prompts-for=base/llama prompts", never="has the weights")
    shutil.copytree("llama", "repacked")
    Path("repacked/generation_config.json").write_text("{}")
    do("base register --base=unused " + weights("unused"))
    for options, says in (
        ("--base=llama llama", ("the weights of base/llama", "model/summary", "model/m")),
        ("--base=unused repacked", ("the weights of base/llama", "model/summary")),
        ("--base=unused unused", ("no other model uses them yet",)),
        ("--base=llama weights-known", ("the weights of model/m/version/known",)),
    ):
        do(f"register scorer/0 --kind=full --dry-run {options}", *says, never="model/scorer,")
    baseline = "register scorer/0 --once --kind=full --base=llama llama"
    for answer, recorded in ("no", False), ("yes", True):
        shown = at_terminal(*words(baseline), answer=answer)
        check("Type yes" in shown.out and (shown.status == 0) == recorded, shown.out)
        check((run("tally", "get", "--subject=model/scorer/version/0").status == 0) == recorded, answer)
    for line in baseline, "quarantine scorer/0 --cause=privacy":
        shown = at_terminal(*words(line))
        check(shown.status == 0 and "Type yes" not in shown.out, shown.out)


def evaluation(name: str, tests: str) -> str:
    return f"evaluate m/{name} --category=quality --suite=s --result=passed --tests={tests}"


def test_data_are_named() -> None:
    do(data("lessons", "lessons.csv"))
    do(data("translated", "de.csv fr.csv", "--derived-from=lessons"))
    do(version("pupil", "--trained-on=lessons"))
    do(evaluation("pupil", "translated/de.csv"), "dataset/translated holds the tests")
    do("request m/pupil --environment=production")
    check("tested_on_training_data" in good("tally", "pending", "m/pupil").out, "the derivation is missed")

    do(data("bundle", "learn.csv hold.csv"))
    do(data("learn", "learn.csv", "--derived-from=bundle"))
    do(version("honest", "--trained-on=learn"))
    early = evaluation("honest", "bundle/hold.csv") + " --once"
    do(early, never="holds the tests")  # the bundle also has the training split
    do("request m/honest --environment=production")
    check("tested_on_training_data" not in good("tally", "pending", "m/honest").out, "the split is training data")
    do(data("hold", "hold.csv"))
    do(data("hold2", "hold.csv"))
    do(early, "nothing was recorded")
    late = early.replace("suite=s", "suite=t")
    do(late, "dataset/hold holds", "dataset/hold2 holds")
    do(late, "nothing was recorded")
    retry = evaluation("honest", "hold/hold.csv") + " --with=keys/bo.pub --out=retry.proof"
    do(retry, "is not in force yet", fails=True)
    do(data("hold3", "hold.csv"))
    good("tally", "sign", "--key=keys/bo", "retry.proof.pending")
    do(retry, never="hold3")
    do(evaluation("honest", "hold") + " --tested-on=hold2", never="holds the tests")


def every_name_is_declared() -> None:
    do(data("users", "users.csv"))
    do(data("users2", "users.csv README.md"))
    drafted = do(data("filtered", "filtered.csv", "--shares-files-with=users --draft")).json()
    check(drafted["dataset_registered"]["shares_files_with"] == ["dataset/users", "dataset/users2"], drafted)


def a_waiting_registration_notices_a_race() -> None:
    def rows(prefix: str) -> str:
        return " ".join(f"{prefix}{n}.csv" for n in range(70))

    waits = data("slow", rows("slow"), "--with=keys/bo.pub --out=slow.proof")
    do(waits, "is not in force yet", fails=True)
    do(data("fast", rows("fast")))
    good("tally", "sign", "--key=keys/bo", "slow.proof.pending")
    do(waits, "is not in force yet", fails=True)  # it has compared again
    good("tally", "sign", "--key=keys/bo", "slow.proof.pending")
    do(waits)


def main() -> None:
    with Cluster(nodes=1, options=[f"--policy={SMALL}", f"--people=ada:{ROLES} bo:{ROLES} cem:{ROLES}"]) as cluster:
        os.chdir(cluster.dir)
        Path("documents").mkdir()
        Path("why.txt").write_text("The reasons.")
        os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
        do("environment register --environment=production --kind=production --with=keys/bo")
        do("base register --base=llama " + weights("llama"))
        do("model create --model=m --owner=ada --risk-tier=low")
        a_proven_source_is_declared()
        other_names_and_large_sets()
        a_likely_source_is_never_guessed()
        a_link_takes_nothing_away()
        a_later_conversion_keeps_its_splits()
        a_falling_class_is_told()
        unknown_data_are_told()
        shared_weights_are_told()
        test_data_are_named()
        every_name_is_declared()
        a_waiting_registration_notices_a_race()


main()
