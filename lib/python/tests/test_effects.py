"""Dry runs, and the effects of an event on what is serving."""

import asyncio

import pytest
from test_eligibility import PRODUCTION, approved_version, people  # noqa: F401

import tally_ledger
from tally_ledger import DryRun, Effects, _ledger, aio
from tally_ledger._effects import refusals
from tally_ledger._signers import Signers
from tally_ledger._tally import ffi

pytestmark = pytest.mark.usefixtures("adapter")


def serve(people, model, parent):  # noqa: F811
    """Make version 1 of a new model live at an endpoint of the same name."""
    folder = approved_version(people, model, parent)
    people.admin.command("endpoint register", kind="online", endpoint=model, **PRODUCTION)
    assert people.deployer.add_version(f"{model}/1", endpoint=model, root=folder).effects.none
    return folder


def events(ledger):
    return [record["index"] for record in ledger.follow(wait=False) if "event" in record]


def test_the_stop_of_an_unreported_version_is_an_effect(people, tmp_path):  # noqa: F811
    serve(people, "unseen", tmp_path)
    people.deployer.remove_version("unseen/1", endpoint="unseen")
    options = {"version": "unseen/1", "cause": "safety"}
    effects = people.approver.command("quarantine", dry_run=True, **options).effects
    [stop] = effects.unseen
    assert not effects.none
    assert (stop.subject, stop.environment) == ("model/unseen/version/1", "production")
    assert "may be running" in str(stop)


def test_a_yes_that_turns_to_no_is_returned_and_logged(people, tmp_path, caplog):  # noqa: F811
    folder = serve(people, "stopped", tmp_path)
    options = {"version": "stopped/1", "cause": "safety"}
    expected = people.approver.command("quarantine", dry_run=True, **options)
    assert people.approver.check(folder, **PRODUCTION).approved
    assert (expected.allowed, expected.rules) == (True, ())
    assert "must not run" not in caplog.text
    receipt = people.approver.record(people.approver.draft("quarantine", **options))
    for effects in (expected.effects, receipt.effects):
        [item] = effects.items
        assert (effects.complete, effects.total, effects.refused) == (True, 1, 1)
        assert (item.kind, item.how, item.subject) == ("changes", "live", "endpoint/stopped")
        assert (item.before.approved, item.after.reason) == (True, "quarantined")
        assert item.refused
        assert not item.after.verified
    assert "stopped/version/1 (live at endpoint/stopped) must not run in production" in caplog.text
    assert receipt == people.approver.verify(receipt)

    [item] = people.deployer.remove_version("stopped/1", endpoint="stopped").effects.items
    assert (item.kind, item.after, item.refused) == ("stops", None, False)


def test_every_method_has_a_dry_run_without_a_trace(people, cluster, tmp_path):  # noqa: F811
    folder, version = serve(people, "tried", tmp_path), "tried/1"
    people.admin.command("endpoint register", kind="online", endpoint="tried-too", **PRODUCTION)
    report, store = tmp_path / "report.json", tmp_path / "store"
    report.write_text('{"accuracy": 0.5}')
    store.mkdir()
    before, dry = events(people.admin), {"dry_run": True}
    with tally_ledger.connect(key=cluster.key("author"), documents=store) as ledger:
        results = [
            ledger.register(folder, model="tried", version="2", base="base/tiny-llama", **dry),
            ledger.evaluate(version, category="quality", suite="s", report=report, **dry),
            ledger.monitor("tried", kind="drift", from_="-1d", report=report, **dry),
            ledger.request(version, environment="staging", reason="ready", **dry),
            ledger.renew(version, **PRODUCTION, **dry),
            ledger.withdraw_approval(version, **PRODUCTION, **dry),
            ledger.remove_version(version, endpoint="tried", **dry),
            ledger.record(ledger.draft("deprecate", version=version, cause="age", **dry), **dry),
            ledger.add_version(version, endpoint="tried-too", root=folder, **dry),
        ]
        denied = ledger.command(
            "model create", model="tried", owner="author", risk_tier="low", **dry
        )

        async def awaited():
            return await aio.Ledger(people.approver).withdraw_approval(version, **PRODUCTION, **dry)

        assert asyncio.run(awaited()).effects.refused == 1
    assert all(isinstance(result, DryRun) and result.effects.known for result in results)
    assert not results[-1].effects.complete
    assert (denied.allowed, denied.precondition, denied.rules) == (False, True, ("subject_exists",))
    assert denied.effects.none
    assert events(people.admin) == before
    assert not [path for path in store.rglob("*") if path.is_file()]


def test_a_dry_run_has_the_remarks(people, tmp_path):  # noqa: F811
    approved_version(people, "remarked", tmp_path)
    people.author.request("remarked/1", environment="staging")
    assert people.author.request("remarked/1", environment="staging", dry_run=True).remarks


def test_a_dry_run_signs_nothing(people):  # noqa: F811
    signed = []
    key = bytes.fromhex("3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c")
    people.admin.command("principal register", principal="mute", kind="human")
    people.admin.record({"subject": "principal/mute", "key_enrolled": {"public_key": key.hex()}})
    with tally_ledger.connect(key=tally_ledger.Signer("mute", key, signed.append)) as ledger:
        result = ledger.command("deprecate", version="scorer/1", cause="age", dry_run=True)
    assert (result.effects.known, signed) == (True, [])


def test_unknown_effects_are_not_none(ledger):
    def creation(name):
        return ledger.draft("model create", model=name, owner="author", risk_tier="low")

    event = creation("repeated")
    assert ledger.record(event).effects.none
    unknown = [
        ledger.record(event),
        ledger.record(event, dry_run=True),
        ledger.record(creation("skipped"), skip_effects=True),
        ledger.record(creation("skipped-too"), skip_effects=True, record_denial=False),
        ledger.post(creation("posted")).result(),
    ]
    assert [result.effects for result in unknown] == [Effects()] * len(unknown)
    assert not Effects().none


def test_a_stop_needs_no_dry_run_and_no_store(people, tmp_path, monkeypatch, caplog):  # noqa: F811
    folder = serve(people, "urgent", tmp_path)

    def fail(_result):
        raise tally_ledger.errors.DeadlineError("no node responded")

    monkeypatch.setattr(_ledger, "dry_run_of", fail)
    with pytest.raises(tally_ledger.errors.DeadlineError):
        people.approver.command("annotate", subject="model/urgent", kind="minutes", file=__file__)
    options = {"version": "urgent/1", "cause": "safety", "comment": "It leaks."}
    receipt = people.approver.command("quarantine", documents=f"{__file__}/store", **options)
    assert not receipt.effects.known
    assert people.approver.check(folder, **PRODUCTION).reason == "quarantined"
    assert "its dry run failed" in caplog.text
    assert "tally documents upload" in caplog.text


@pytest.mark.parametrize(("refused", "lines"), [(None, 0), (0, 0), (300, 1)])
def test_refusals_that_are_not_listed_are_counted(refused, lines):
    assert len(refusals(Effects(refused=refused))) == lines


def test_a_stop_names_the_forms_that_still_run(people, tmp_path, caplog):  # noqa: F811
    folder = approved_version(people, "formed", tmp_path)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-1] + b"!")
    people.author.register(folder, model="formed", version="small", quantises="formed/1")
    assert people.author.conversions("formed/1") == ["formed/1", "formed/small"]
    told = "formed/1 is a source of formed/small, and "
    options = {"version": "formed/small", "cause": "safety"}
    expected = people.approver.command("quarantine", dry_run=True, **options)
    assert any(remark.startswith(told + "would") for remark in expected.remarks)
    people.approver.record(people.approver.draft("quarantine", **options))
    assert caplog.text.count(told + "may still run in production") == 1
    assert "tally quarantine formed/1 --cause=safety" in caplog.text


def test_a_revocation_without_its_second_signer_quarantines(people, tmp_path):  # noqa: F811
    folder = approved_version(people, "halfway", tmp_path)
    options = {"version": "halfway/1", "cause": "safety"}
    expected = people.approver.command("revoke", dry_run=True, **options)
    assert any("includes a quarantine" in remark for remark in expected.remarks)
    assert people.approver.check(folder, **PRODUCTION).approved
    with pytest.raises(tally_ledger.errors.DeniedError, match="is in quarantine now"):
        people.approver.command("revoke", **options)
    assert people.approver.check(folder, **PRODUCTION).reason == "quarantined"
    before = events(people.approver)
    # The first quarantine is older than this revocation, so its release may already be drafted.
    with pytest.raises(tally_ledger.errors.DeniedError, match="is in quarantine now"):
        people.approver.command("revoke", **options)
    assert len(events(people.approver)) == len(before) + 1


@pytest.mark.parametrize("way", ["command", "record", "service"])
def test_a_retirement_for_safety_includes_the_conversions(people, tmp_path, way):  # noqa: F811
    model, author = f"ended-by-{way}", people.author
    folder = approved_version(people, model, tmp_path)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-1] + b"?")
    author.register(folder, model=model, version="small", quantises=f"{model}/1")
    options = {"version": f"{model}/1", "cause": "safety"}
    if way == "command":
        author.command("retire", **options)
    else:  # the service's method is tally_service_record() of the C library
        (author if way == "record" else author._service()).record(author.draft("retire", **options))
    assert author.check(version=f"{model}/small", **PRODUCTION).reason == "retired"


def test_the_service_reports_a_failed_retirement_of_a_conversion(people, cluster, tmp_path):  # noqa: F811
    folder = approved_version(people, "half-ended", tmp_path)
    weights = folder / "adapter_model.safetensors"
    weights.write_bytes(weights.read_bytes()[:-1] + b"?")
    people.author.register(folder, model="half-ended", version="small", quantises="half-ended/1")
    retirement = people.author.draft("retire", version="half-ended/1", cause="safety")
    file = Signers([cluster.key("author")])
    signer, signed = file.array[0], []

    def sign_once(message):
        if signed:
            raise ConnectionError("the key service is away")
        signed.append(signature := ffi.new("uint8_t[64]"))
        assert signer.sign(signer.context, message, len(message), signature, ffi.NULL) == 0
        return bytes(signature)

    key = tally_ledger.Signer("author", bytes(ffi.buffer(signer.public_key, 32)), sign_once)
    with (
        tally_ledger.connect(key=key, timeout=3) as ledger,
        pytest.raises(tally_ledger.errors.TallyError, match="half-ended/small is a conversion"),
    ):
        ledger._service().record(retirement)
    assert people.author.check(version="half-ended/1", **PRODUCTION).reason == "retired"
