"""No object of the package is true in a condition while it stands for a no, or for no result."""

import asyncio
import dataclasses
from datetime import timedelta

import pytest
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401
from test_litellm import revoke

import tally_ledger
from tally_ledger import aio, errors

pytestmark = pytest.mark.usefixtures("named_base")
VERDICTS = {"approved", "allowed", "outcome", "state"}


def test_every_class_with_a_verdict_defines_its_truth():
    for kind in filter(dataclasses.is_dataclass, vars(tally_ledger).values()):
        fields = {field.name for field in dataclasses.fields(kind)}
        assert ("__bool__" in vars(kind)) == bool(fields & VERDICTS)
    blank = dict.fromkeys(field.name for field in dataclasses.fields(tally_ledger.Metric))
    outcomes = ("met", "not_judged", "", "missed", "lacking", "too_few", "no_baseline", "new")
    assert [one for one in outcomes if tally_ledger.Metric(**{**blank, "outcome": one})] == [
        "met",
        "not_judged",
        "",
    ]


def test_a_revoked_model_is_false(people, ledger, cluster, tmp_path):  # noqa: F811
    folder = approved_version(people, "truth", tmp_path)

    async def verdicts(other):
        answer = ledger.check(folder, **PRODUCTION, proof=True)
        offline = tally_ledger.check_proof(answer.proof, folder, **PRODUCTION, max_age=timedelta(1))
        return [answer, offline, await other.check(folder, **PRODUCTION)]

    async def story():
        async with aio.connect() as other, await other.watch(folder, **PRODUCTION) as watch:
            with ledger.watch(folder, **PRODUCTION) as closed:
                assert all([*await verdicts(other), watch, watch.blocking, closed])
            assert not closed
            revoke(cluster, "truth/1")
            with pytest.raises(errors.RevokedError) as end:
                await asyncio.create_task(watch.wait())
            assert not any([*await verdicts(other), watch, watch.blocking, end.value.answer])
            for call in (
                other.check(folder, **PRODUCTION),
                other.approved(folder, **PRODUCTION),
                watch.wait(0),
            ):
                with pytest.raises(TypeError, match="await"):
                    bool(call)
                await asyncio.gather(call, return_exceptions=True)

    asyncio.run(story())


def test_a_denied_event_is_false(ledger):
    model = {"model": "truthful", "owner": "author", "risk_tier": "low"}
    event = ledger.draft("model create", **model)
    assert ledger.record(event, dry_run=True)
    assert ledger.command("model create", **model)
    assert not ledger.record(event, dry_run=True)
    posted = ledger.post(event)
    with pytest.raises(TypeError, match="result"):
        bool(posted)
    assert posted.exception().receipt is not None
    assert not posted.exception().receipt


def test_a_call_is_still_a_future():
    async def story():
        async with aio.connect() as ledger:
            calls = [ledger.status(), ledger.status()]
            assert await asyncio.wait(calls) == (set(calls), set())
            assert (await asyncio.wait_for(ledger.status(), 60)).records
        source = asyncio.get_running_loop().create_future()
        task = asyncio.create_task(asyncio.wait_for(aio._Pending(source), None))
        await asyncio.sleep(0)
        assert "pending" in repr(task)
        task.cancel()
        await asyncio.wait([source, task], timeout=60)
        assert source.cancelled()

    asyncio.run(story())
