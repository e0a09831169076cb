"""Calls that record several events.

An invalid call records nothing. After a failure at any step, the same call succeeds and records
nothing twice. Concurrent calls all succeed, and no call completes the work of another principal.
"""

import asyncio
import itertools
import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from types import SimpleNamespace

import pytest
from conftest import POLICY
from support import Cluster
from test_eligibility import PRODUCTION, approved_version, people, promote  # noqa: F401
from test_transformers import Job, lora

import tally_ledger
from tally_ledger import _deployments, _pages, _recording, aio
from tally_ledger._service import Service
from tally_ledger.errors import DeadlineError, DeniedError, NotFoundError

pytestmark = pytest.mark.usefixtures("adapter")
ADDED = ["deployment.started", "deployment.activated"]
NUMBERS = itertools.count()
MODELS = [f"many-{number}" for number in range(6)]


@pytest.fixture
def deployer(people):  # noqa: F811
    return people.deployer


@pytest.fixture
def endpoint(people):  # noqa: F811
    name = f"calls-{next(NUMBERS)}"
    people.admin.command("endpoint register", endpoint=name, kind="online", **PRODUCTION)
    return name


@pytest.fixture(scope="module")
def made():
    return {}


@pytest.fixture
def folders(people, made, tmp_path_factory):  # noqa: F811
    """The folders of several approved versions."""
    if not made:
        parent = tmp_path_factory.mktemp("many")
        made.update({f"{name}/1": approved_version(people, name, parent) for name in MODELS})
    return made


def types(ledger, subject, verdict="VERDICT_ALLOW"):
    """The types of the events about a subject since its registration."""
    pages, found = _pages.Pages(ledger, 0, subject, wait=False, fresh=True), []
    while (page := pages.read()) is not None:
        found += [record["event"] for record in page]
    chosen = (one["type"] for one in found if one["decision"]["verdict"] == verdict)
    return [name for name in chosen if name != "endpoint.registered"]


def deployments(ledger, endpoint, verdict="VERDICT_ALLOW"):
    return types(ledger, f"endpoint/{endpoint}", verdict)


def serving(ledger, endpoint):
    items = _deployments._items(ledger, endpoint)
    return sorted((item.version.replace("version/", "")[6:], item.how) for item in items)


def live(*versions):
    return sorted((version, _deployments.LIVE) for version in versions)


def fails_at(step, call, monkeypatch):
    """Fail just before or after one of the call's requests. Return False if it has fewer steps."""
    steps = itertools.count()

    def failing(original):
        def request(*arguments, **options):
            if next(steps) == step:
                raise DeadlineError("injected")
            result = original(*arguments, **options)
            if next(steps) == step:
                raise DeadlineError("injected")
            return result

        return request

    with monkeypatch.context() as patch:
        for owner, name in (
            (tally_ledger.Ledger, "_stage"),
            (tally_ledger.Ledger, "_ask"),
            (tally_ledger.Ledger, "_ask_first"),
            (Service, "post_batch"),  # after this step, the event is still on its way
            (_recording, "_wait"),
        ):
            patch.setattr(owner, name, failing(getattr(owner, name)))
        try:
            call()
        except DeadlineError:
            return True
    return False


def test_an_invalid_addition_records_nothing(deployer, endpoint, folders, tmp_path):
    for error, wrong in (
        (NotFoundError, {"root": tmp_path / "mistyped"}),
        (DeniedError, {"root": folders["many-1/1"]}),
        (DeniedError, {"hosted": "openai:gpt-4o-mini-2024-07-18"}),
        (ValueError, {"root": folders["many-0/1"], "coment": "mistyped"}),
    ):
        with pytest.raises(error):
            deployer.add_version("many-0/1", endpoint=endpoint, **wrong)
    expected = deployer.add_version(
        "many-0/1", endpoint=endpoint, root=folders["many-1/1"], dry_run=True
    )
    assert expected.rules == ("manifest_mismatch",)
    assert deployments(deployer, endpoint) == deployments(deployer, endpoint, "VERDICT_DENY") == []
    deployer.add_version("many-0/1", endpoint=endpoint, root=folders["many-0/1"], deployment="a")
    assert deployments(deployer, endpoint) == ADDED


@pytest.mark.parametrize("begun", [False, True])
def test_a_failure_at_any_step_is_mended_by_the_same_call(
    deployer, endpoint, folders, monkeypatch, begun
):
    version, expected = "many-0/1", []

    def start():
        if begun:
            deployer.command("deploy start", endpoint=endpoint, version=version)

    def add():
        return deployer.add_version(version, endpoint=endpoint, root=folders[version])

    def remove():
        return deployer.remove_version(version, endpoint=endpoint)

    for step in itertools.count():
        start()
        failed = fails_at(step, add, monkeypatch)
        assert add().type == "deployment.activated"
        assert serving(deployer, endpoint) == live(version)
        start()
        failed |= fails_at(step, remove, monkeypatch)
        expected += [*ADDED, "deployment.retired"]
        if begun:
            expected[-1:] = ["deployment.started", "deployment.retired", "deployment.failed"]
        assert remove().type == expected[-1]
        assert serving(deployer, endpoint) == []
        if not failed:
            break
    assert step >= 10
    assert deployments(deployer, endpoint) == expected


def test_another_rollout_is_not_taken_over_and_blocks_no_removal(people, endpoint, folders):  # noqa: F811
    def add(version):
        return people.deployer.add_version(version, endpoint=endpoint, root=folders[version])

    first = add("many-0/1")
    people.admin.command("deploy start", endpoint=endpoint, version="many-1/1")
    for version in ("many-1/1", "many-2/1"):
        with pytest.raises(DeniedError, match="deployment_open"):
            add(version)
    assert add("many-0/1").index == first.index
    people.deployer.remove_version("many-0/1", endpoint=endpoint)
    assert serving(people.admin, endpoint) == [("many-1/1", _deployments.ROLLOUT)]
    assert people.deployer.remove_version("many-1/1", endpoint=endpoint).type == "deployment.failed"
    add("many-2/1")
    with pytest.raises(NotFoundError):
        people.deployer.remove_version("many-3/1", endpoint=endpoint)


@pytest.mark.parametrize("state", ["live", "begun"])
def test_a_repeated_addition_of_a_stopped_version_is_denied(people, endpoint, tmp_path, state):  # noqa: F811
    version, deployer = f"halted-{state}/1", people.deployer
    folder = approved_version(people, f"halted-{state}", tmp_path)
    deployer.command("deploy start", endpoint=endpoint, version=version)
    if state == "live":
        deployer.add_version(version, endpoint=endpoint, root=folder)
    people.approver.command("quarantine", version=version, cause="safety")
    with pytest.raises(DeniedError, match="quarantine"):
        deployer.add_version(version, endpoint=endpoint, root=folder)
    assert serving(deployer, endpoint) == (live(version) if state == "live" else [])


def test_a_denied_activation_leaves_no_rollout(deployer, endpoint, folders, monkeypatch):
    original = _deployments._Addition.activation

    def denied(*arguments):  # the ledger does not have the event that it refers to
        return original(*arguments) | {"refs": [{"rel": "REL_CAUSED_BY", "event_hash": unknown}]}

    unknown = random.Random(1).randbytes(32).hex()
    monkeypatch.setattr(_deployments._Addition, "activation", denied)
    with pytest.raises(DeniedError):
        deployer.add_version("many-0/1", endpoint=endpoint, root=folders["many-0/1"])
    assert deployments(deployer, endpoint) == ["deployment.started", "deployment.failed"]


def test_an_older_ledger_is_left_without_a_rollout(tmp_path):
    policy = tmp_path / "policy.yaml"
    policy.write_text(POLICY)
    with Cluster(options=[f"--policy={policy}", "--feature-level=3"]) as old, ExitStack() as stack:
        reach = {name: old.env[f"TALLY_{name.upper()}"] for name in ("cluster", "ca", "trust")}
        staff = SimpleNamespace()
        for who in ("admin", "author", "approver", "deployer"):
            setattr(
                staff, who, stack.enter_context(tally_ledger.connect(key=old.key(who), **reach))
            )
        staff.admin.command("environment register", kind="production", **PRODUCTION)
        staff.admin.command("endpoint register", endpoint="old", kind="online", **PRODUCTION)
        staff.author.command("base register", random.Random(2).randbytes(32).hex(), base="old")
        folder = approved_version(staff, "old", tmp_path, "base/old")
        with pytest.raises(tally_ledger.TallyError, match="level"):
            staff.deployer.add_version("old/1", endpoint="old", root=folder)
        assert deployments(staff.admin, "old") == []


def test_versions_of_the_same_prompts_stay_apart(people, endpoint, tmp_path):  # noqa: F811
    (tmp_path / "system.txt").write_text("Be brief.")
    people.author.command("model create", model="twins", owner="author", risk_tier="low")
    for name in ("1", "2"):
        people.author.register(tmp_path, model="twins", version=name, prompts_for="base/tiny-llama")
        people.author.request(f"twins/{name}", **PRODUCTION)
        promote(people, f"twins/{name}")
    for version in ("twins/1", "twins/2"):
        people.deployer.add_version(version, endpoint=endpoint, root=tmp_path)
    for _ in range(2):
        people.deployer.remove_version("twins/1", endpoint=endpoint)
        assert serving(people.deployer, endpoint) == live("twins/2")


def test_threads_and_tasks_share_an_endpoint(deployer, endpoint, folders):
    async def add_all():
        add = aio.Ledger(deployer).add_version
        twice = [*folders.items()] * 2
        return await asyncio.gather(*(add(one, endpoint=endpoint, root=at) for one, at in twice))

    assert len({receipt.index for receipt in asyncio.run(add_all())}) == len(folders)
    assert serving(deployer, endpoint) == live(*folders)
    with ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda one: deployer.remove_version(one, endpoint=endpoint), [*folders] * 2))
    assert deployments(deployer, endpoint) == ADDED * 6 + ["deployment.retired"] * 6
    assert deployments(deployer, endpoint, "VERDICT_DENY") == []


CLIENT = """
import sys, tally_ledger
key, endpoint, version, folder = sys.argv[1:]
with tally_ledger.connect(key=key) as ledger:
    print(flush=True), input()
    ledger.add_version(version, endpoint=endpoint, root=folder)
    ledger.remove_version(version, endpoint=endpoint)
    ledger.add_version(version, endpoint=endpoint, root=folder)
"""


def test_processes_share_an_endpoint(cluster, deployer, endpoint, folders):
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    command = [sys.executable, "-c", CLIENT, cluster.key("deployer"), endpoint]
    clients = [subprocess.Popen([*command, *one], **pipes) for one in folders.items()]
    for client in clients:
        client.stdout.readline()
    with ThreadPoolExecutor(len(clients)) as pool:
        list(pool.map(lambda client: client.communicate(b"\n"), clients))
    assert [client.returncode for client in clients] == [0] * len(clients)
    assert serving(deployer, endpoint) == live(*folders)
    assert sorted(deployments(deployer, endpoint)) == sorted(
        ADDED * 12 + ["deployment.retired"] * 6
    )


def together(count, owner, name, monkeypatch):
    """Let each of `count` threads wait for the others after its first call of a function."""
    barrier, original, seen = threading.Barrier(count), getattr(owner, name), threading.local()

    def function(*arguments, **options):
        result = original(*arguments, **options)
        if not vars(seen):
            seen.called = True
            barrier.wait(60)
        return result

    monkeypatch.setattr(owner, name, function)
    return ThreadPoolExecutor(count)


def test_a_lost_race_is_repeated_unless_it_would_overwrite(deployer, monkeypatch):
    def point(alias):
        try:
            return deployer.command("alias set", model="scorer", version="scorer/1", alias=alias)
        except DeniedError:
            return None

    with together(5, tally_ledger.Ledger, "_stage", monkeypatch) as pool:
        results = list(pool.map(point, ["a", "b", "c", "same", "same"]))
    assert all(results[:3])
    assert results[3:].count(None) == 1


def test_concurrent_jobs_each_get_an_attempt(adapter, ledger, tmp_path, monkeypatch):
    def job(number):
        with lora(ledger, "crowded") as run:
            Job(run, tmp_path, rate=number)
            return run.complete(adapter.folder).subject

    with together(3, tally_ledger._runs, "attempts", monkeypatch) as pool:
        assert len(set(pool.map(job, range(3)))) == 3
    assert len({path.read_text() for path in tmp_path.glob("hyper-parameters*")}) == 3


def test_a_run_survives_a_failure_at_any_step(adapter, ledger, tmp_path, monkeypatch):
    def job(name, step):
        with lora(ledger, name) as run:
            failed = fails_at(step, lambda: Job(run, tmp_path), monkeypatch)
            Job(run, tmp_path)
            failed |= fails_at(step, lambda: run.complete(adapter.folder), monkeypatch)
            run.complete(adapter.folder)
        assert types(ledger, f"model/scorer/run/{run.name[7:]}") == ["run.started", "run.completed"]
        assert run.name == f"scorer/{name}"
        return failed

    assert next(step for step in itertools.count() if not job(f"step-{step}", step)) >= 8
