"""A model at a provider is checked and watched by its identifier."""

import pytest
from support import good
from test_eligibility import PRODUCTION, people, promote  # noqa: F401

import tally_ledger
from tally_ledger import errors

pytestmark = pytest.mark.usefixtures("adapter")
TUNED = "openai:ft:gpt-4o-mini:acme::python"


def test_identifiers_are_canonical():
    assert tally_ledger.hosted_identifier("openai/ft:gpt-4o-mini:acme::python") == TUNED
    for wrong in ("", "gpt-4o", TUNED + "\0x"):
        with pytest.raises(errors.InvalidError):
            tally_ledger.hosted_identifier(wrong)


def test_a_receipt_is_compared_with_the_prompts(people, tmp_path):  # noqa: F811
    (tmp_path / "system.txt").write_text("Be brief.")
    hosted = "openai:gpt-4o-2024-08-06"
    receipt = people.author.command("base register", tmp_path, base="prompted", hosted=hosted)
    assert tally_ledger.verify(receipt, tmp_path).subject == "base/prompted"
    (tmp_path / "system.txt").write_text("Be kind.")
    with pytest.raises(errors.MismatchError):
        tally_ledger.verify(receipt, tmp_path)


def test_prompts_are_compared_unless_the_caller_declines(people, ledger, tmp_path):  # noqa: F811
    base = "openai:gpt-4o-mini-2024-07-18"
    (tmp_path / "system.txt").write_text("Never give refunds.")
    people.author.command("base register", base="mini", hosted=base)
    people.author.command("model create", model="hosted", owner="author", risk_tier="low")
    people.author.register(tmp_path, model="hosted", version="1", base="mini", hosted=TUNED)
    people.author.request("hosted/1", **PRODUCTION)
    promote(people, "hosted/1")

    answer = ledger.check(tmp_path, hosted=TUNED, base=base, proof=True, **PRODUCTION)
    assert (answer.approved, answer.verified, answer.hosted) == (True, True, TUNED)
    assert tally_ledger.check_proof(answer.proof, tmp_path, hosted=TUNED, **PRODUCTION).approved
    spelled = base.replace(":", "/")
    assert ledger.check(tmp_path, hosted=TUNED, base=spelled, **PRODUCTION).approved
    good(
        "tally",
        "check",
        "--environment=production",
        f"--hosted={TUNED}",
        f"--base={spelled}",
        tmp_path,
    )
    assert ledger.approved(tmp_path, hosted=TUNED, strict=True, **PRODUCTION) == tmp_path
    assert not ledger.check(hosted=TUNED, **PRODUCTION).approved
    assert not ledger.check(tmp_path, **PRODUCTION).approved
    for wrong in ({}, {"any_prompt": True}, {"folder": tmp_path, "hosted": ""}):
        with pytest.raises(errors.InvalidError):
            ledger.check(**wrong, **PRODUCTION)

    with ledger.watch(hosted=TUNED, any_prompt=True, **PRODUCTION) as watch:
        assert watch.wait(0).verified
        people.approver.command("quarantine", version="hosted/1", cause="safety")
        with pytest.raises(errors.RefusedError, match="quarantine"):
            watch.wait(60)
