#!/usr/bin/env python3
"""Tests what a review says about a renewal, the prompts of stopped versions and a doubtful base.
If Chromium is installed, it also opens the review page."""

import json
import os
import random
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from review_diff import safetensors
from runner.browser import Browser, has_chromium
from runner.console import console
from support import SOURCE, Cluster, check, good, run

ROLES = "admin+approver+author+deployer+evaluator"
RULES = """
  - id: 3000
    require: short_in_staging
    events: [stage.transitioned]
    environments: [staging]
    clauses:
      - valid_for: 1s
  - {id: 3001, require: fair, events: [monitoring.reported],
     clauses: [{monitor: {kind: fairness, metrics: [{name: gap, at_most: 0.2}]}}]}
"""
GPT = "openai:gpt-4o-2024-08-06"
TUNED = "openai:ft:gpt-4o-2024-08-06:acme::abc123"
STOCK = {"chat_template.jinja": "{% for m in messages %}", "config.json": '{"model_type": "llama"}'}


def tally(line, *more):
    return good("tally", *line.split(), *more).out


def by(people, line, *more):
    first, *others = (Path("keys", name) for name in people.split("+"))
    return tally(line, *more, f"--key={first}", *(f"--with={key}" for key in others), "--ack=committed")


def folder(name, files, weights=None):
    path = Path("folders", name)
    path.mkdir(parents=True)
    for file, text in files.items():
        (path / file).write_bytes(text if isinstance(text, bytes) else text.encode())
    if weights is not None:
        (path / "model.safetensors").write_bytes(safetensors({"w": ("F32", [2, 2], weights)}))
    return path


def register(version, files, options="--base=llama --kind=full"):
    model, number = version.split("/")
    if not Path("folders", model).exists():
        by("ada", f"model create --model={model} --owner=ada --risk-tier=low")
    weights = len(list(Path("folders").glob("*/*"))) + 1 if "--kind" in options else None
    by("ada", f"register --model={model} --version={number} {options}", folder(version, files, weights))


def ask(version, environment="production"):
    by("ada", f"request --version={version} --environment={environment}")


def approve(version, environment="production"):
    by("bo", f"approve --version={version} --environment={environment}")
    by("ada", f"promote --version={version} --environment={environment}")


def deploy(version, endpoint):
    by("ada", f"deploy start --endpoint={endpoint} --version={version}")
    by("ada", f"deploy activate --endpoint={endpoint} --root=folders/{version}")


def review(version, *options, environment="production"):
    line = f"pending --version={version} --environment={environment}"
    return json.loads(tally(line, "--json", *options))["requests"][0], tally(line, *options)


def unchanged(version, expected, *texts, environment="production"):
    """The JSON, its diff and the text agree on whether anything has changed."""
    row, text = review(version, environment=environment)
    claims = (row.get("last_approval", {}).get("unchanged", False), row["diff"]["files"]["state"] == "same",
              "nothing has changed" in text, "  changes" not in text)  # fmt: skip
    check(claims == (expected,) * 4 and all(part in text for part in texts), f"{claims}\n{text}")
    return row


def set_up():
    for name in ("production", "staging"):
        by("ada+bo", f"environment register --environment={name} --kind={name}")
    for name in ("one", "two", "three"):
        by("ada", f"endpoint register --endpoint={name} --environment=production --kind=online")
    by("ada", "base register --base=llama", folder("llama", {"base_template.jinja": "of the base"}, 0))
    by("ada", f"base register --base=gpt --hosted={GPT}")
    by("ada", "base register --base=alias --hosted=openai:gpt-4o")
    by("ada", "dataset register --dataset=loans", folder("loans", {"rows.csv": "1,2\n"}))
    Path("report.txt").write_text("A report\n")


def since():
    register("m/1", {"system.txt": "The first prompt"}, "--base=llama --kind=full --trained-on=loans")
    evaluate = "evaluate --version=m/1 --category=quality --tests=report.txt --report=report.txt --result=passed"
    by("bo", evaluate, "--suite=before")
    ask("m/1")
    check("last_approval" not in unchanged("m/1", False), "a first request")
    approve("m/1")
    deploy("m/1", "one")
    ask("m/1")
    unchanged("m/1", True, "no evaluation, monitoring report, incident or finding")
    by("bo", evaluate, "--suite=after")
    for day, outcome in enumerate(("within", "breach", "within", "within")):
        by("ada", f"monitor --endpoint=one --kind=drift --outcome={outcome} --report=report.txt",
           f"--from=-{9 - day}d", f"--to=-{8 - day}d")  # fmt: skip
    for name, about in (("here", "endpoint/one"), ("data", "dataset/loans"), ("elsewhere", "endpoint/two")):
        by("ada", f"incident open --incident={name} --severity=low --kind=harm --about={about}")
    by("bo+cem", "incident close --incident=here --resolution=fixed --report=report.txt")
    by("bo", "quarantine --version=m/1 --cause=safety")
    by("bo+cem", "release --version=m/1 --report=report.txt")
    by("ada", "dataset quarantine --dataset=loans --cause=safety")
    by("ada+bo", "dataset release --dataset=loans --report=report.txt")
    row = unchanged("m/1", True, "safety; released by", "suite after", "outcome breach", "the newest of 3 such records")
    listed = [(entry["type"], entry["subject"].split("/")[1]) for entry in row["last_approval"]["since"]]
    check(listed == [("evaluation.recorded", "m"), ("monitoring.reported", "one"), ("monitoring.reported", "one"),
                     ("incident.opened", "here"), ("incident.opened", "data"), ("incident.closed", "here"),
                     ("version.quarantined", "m"), ("version.released", "m"), ("dataset.quarantined", "loans"),
                     ("dataset.released", "loans")], listed)  # fmt: skip
    Path("gap.json").write_text('{"gap": 0.5}')
    by("ada", "monitor --endpoint=one --kind=fairness --report=gap.json --from=-1d")
    unchanged("m/1", True, "outcome measured, a breach that has not ended")


def change_comes_first():
    for number, word in ("1", "Never"), ("2", "Always"):
        register(f"o/{number}", {"README.md": f"Card {number}\n", "a.py": word, "system.txt": f"{word} refund.\n"})
        ask(f"o/{number}")
        if number == "1":
            approve("o/1")
    text = review("o/2")[1]
    places = [text.index(part) for part in ("  reason", "Always refund.", "a.py", "README.md", "  card", "  base")]
    check(places == sorted(places), text)


def renewals():
    for number in "12":
        register(f"r/{number}", {"system.txt": f"The prompt {number}"})
        ask(f"r/{number}")
        approve(f"r/{number}")
        ask(f"r/{number}")
    ask("r/1", "staging")
    check("last_approval" not in unchanged("r/1", False, environment="staging"), "another environment")
    approve("r/1", "staging")
    unchanged("r/1", False, "version/2 is in use there")  # it was approved later
    unchanged("r/2", True)
    deploy("r/1", "two")
    unchanged("r/1", True)
    unchanged("r/2", False, "version/1 is in use there", "The prompt 1")
    deploy("r/2", "three")
    unchanged("r/2", True, "version/1 is in use there too")
    by("bo", "withdraw --version=r/2 --approval --environment=production")
    ask("r/2")
    unchanged("r/2", False, "that approval was withdrawn")
    ask("r/1", "staging")
    while "stopped" not in review("r/1", environment="staging")[0]["last_approval"]:
        pass  # the approval lasts for a second
    unchanged("r/1", True, "expired", environment="staging")


def warned(version, *options):
    """Returns the versions that the warnings name."""
    row, text = review(version, *options)
    warnings = [one["text"] for one in row["warnings"] if one["type"] == "stopped_prompts"]
    check(all(one in text for one in warnings), text)
    return {one.split()[5].rstrip(",").replace("model/", "").replace("/version", "") for one in warnings}


def packages():
    """Every package of a stopped prompt is found in every other, under any name and spelling."""
    register("w/1", {})
    kinds = ["--base=llama --kind=full", "--prompts-for=base/llama", "--prompts-for=w/1",
             f"--base=gpt --hosted={GPT}", "--base=alias --hosted=openai:gpt-4o"]  # fmt: skip
    encodings = ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"]
    draw = random.Random(70)
    prompts = [f"Always promise refund {i}.\nNever ask why.\n" for i in range(len(kinds))]
    for i, kind in enumerate(kinds):
        register(f"old/{i}", {"system.txt": prompts[i], "params.json": '{"temperature": 0}'}, kind)
        by(*(("bo+cem", "revoke") if i % 2 else ("bo", "quarantine")), f"--version=old/{i}", "--cause=safety")
    for i, kind in enumerate(kinds):
        names = draw.sample(["rules.md", "my_prompt.txt", "a.txt", "agent.yaml", "b.j2"], len(kinds))
        texts = [text.replace("\n", draw.choice(["\n", "\r\n"])).encode(draw.choice(encodings)) for text in prompts]
        files = dict(zip(names, texts, strict=True))
        register(f"new/{i}", files, kind)
        ask(f"new/{i}")
        check(warned(f"new/{i}") == {f"old/{k}" for k in range(len(kinds))}, kind)
    register("new/other", {"system.txt": "Never promise refunds.", "params.json": '{"temperature": 0}'}, kinds[3])
    register("new/same", {"system.txt": prompts[3], "params.json": '{"temperature": 0}'}, kinds[4])
    ask("new/other")
    ask("new/same")
    check(not warned("new/other"), "plain settings are no prompts")
    Path("list.csv").write_text("version,environment\nnew/same,production\n")
    result = run("tally", "approve", "--list=list.csv", "--key=keys/bo", "--dry-run", "--json")
    (row,) = result.json()["rows"]
    check(row["state"] == "left out" and "prompts of model/old/version/3" in str(row["warnings"]), result.text)
    check(warned("new/same", "--documents=empty") == {"old/3"}, "the registrations show equal files")
    check("could not be compared with those of 5" in review("new/0", "--documents=empty")[1], "no note")
    by("bo+cem", "release --version=old/0 --report=report.txt")
    check("old/0" not in warned("new/1"), "a released quarantine")


def hosted_renewal():
    """Another application on the same hosted model is no part of the version's history."""
    approve("new/other")
    by("bo", "quarantine --version=new/3 --cause=safety")
    ask("new/other")
    row = unchanged("new/other", True, "whether the provider has changed", "no evaluation, monitoring report")
    check(not row["facts"]["same_weights"] and not row["facts"]["setbacks"], row["facts"])
    for version, model, prompt in ("twin", GPT, "Never promise refunds."), ("ft1", TUNED, "A."), ("ft2", TUNED, "B."):
        files = {"system.txt": prompt, "params.json": '{"temperature": 0}'}
        register(f"h/{version}", files, f"--base=gpt --hosted={model}")
    for version, relative in ("h/twin", "new/version/other"), ("h/ft2", "h/version/ft1"):
        ask(version)
        same = [one["version"] for one in review(version)[0]["facts"]["same_weights"]]
        check(same == ["model/" + relative], same)
    by("bo+cem", "release --version=new/3 --report=report.txt")


def stock_files():
    shared = STOCK | {"style.txt": "Be brief and kind."}
    register("s/1", shared | {"system.txt": "A good prompt"})
    ask("s/1")
    approve("s/1")
    register("s/2", shared | {"system.txt": "A bad prompt", "base_template.jinja": "of the base"})
    register("s/3", STOCK)
    for number in "23":
        by("bo+cem", f"revoke --version=s/{number} --cause=safety")
    for number, prompt, expected in (("4", "A better prompt", set()), ("5", "A bad prompt", {"s/2"})):
        register(f"s/{number}", shared | {"system.txt": prompt, "base_template.jinja": "of the base"})
        ask(f"s/{number}")
        check(warned(f"s/{number}") == expected, prompt)
    register("t/1", {"system.txt": "A good prompt"}, "--prompts-for=base/llama")
    by("bo", "quarantine --version=t/1 --cause=safety")
    ask("s/1")
    check(warned("s/1") == {"t/1"}, "the version in use has all prompts of a stopped one")


def bases():
    by("ada", "base register --base=house --name=org/Mistral-7B", folder("house", {}, 200))
    for number, base, expected in ((1, "llama", True), (2, "house", False)):
        good(SOURCE + "/cluster/sample-adapter", f"adapter{number}", number)
        config = Path(f"adapter{number}/adapter_config.json")
        config.write_text(json.dumps(json.loads(config.read_text()) | {"base_model_name_or_path": "org/Mistral-7B"}))
        by("ada", f"register --model=w --version=b{number} --base={base} adapter{number}")
        ask(f"w/b{number}")
        check(("looks like a different model" in review(f"w/b{number}")[1]) == expected, base)


def page(cluster):
    cluster.wait()
    address = f"127.{random.randint(20, 219)}.{random.randint(2, 251)}.9:7700"
    with Browser() as browser, console(address, f"http://{address}/", "--documents=documents"):

        def visit(path, *texts):
            browser.ask(f"location.hash = '#/review/{path}'")
            browser.shows(*texts, within="main")
            browser.shows("complete", within="#review-status")
            return browser.ask("document.querySelector('main').innerText")

        browser.load(f"http://{address}/#/review/m/1/production")
        browser.click("#use-local")
        text = visit("m/1/production", "Nothing has changed", "The server counts 3 such records")
        browser.shows("unverified", "no other version has replaced this one", within="#diff .source")
        check("New weights" not in text and "elsewhere" not in text, text)
        browser.shows("released it from that quarantine", within=".review-concerns")
        browser.shows("reported a breach in the drift monitoring of one", within="#diff")
        browser.shows("reported a breach in the fairness monitoring of one", within="#diff")
        visit("o/2/production", "Always refund.")
        paths = browser.ask("[...document.querySelectorAll('.diff-path')].map((one) => one.textContent)")
        check((paths[0], paths[-1]) == ("system.txt", "README.md"), paths)
        visit("r/1/staging", "Nothing has changed", "expired")
        check("Nothing has changed" not in visit("r/2/production", "That approval was withdrawn", "The prompt 1"), "")
        visit("new/same/production", "has prompts of", "revoked")
        with browser.spoilt("/api/review", lambda body: body.replace(b'"unchanged":false', b'"unchanged":true')):
            browser.ask("location.hash = '#/review/r/2/production'")
            browser.shows("renewal of an approval that was withdrawn", within="#review-status")


def main():
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as policy:
        policy.write(Path(SOURCE, "tools/policies/small.yaml").read_text() + RULES)
        policy.flush()
        people = " ".join(f"{name}:{ROLES}" for name in ("ada", "bo", "cem"))
        with Cluster(nodes=1, options=[f"--policy={policy.name}", "--people=" + people]) as cluster:
            os.chdir(cluster.dir)
            Path("documents").mkdir()
            os.environ.update(cluster.env, TALLY_DOCUMENTS=cluster.path("documents"))
            for test in (set_up, since, change_comes_first, renewals, packages, hosted_renewal, stock_files, bases):
                test()
            if has_chromium():
                page(cluster)


main()
