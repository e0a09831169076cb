"""A service records with its own key alone."""

import pytest

import tally_ledger
from tally_ledger.errors import DeniedError

MODEL = {"owner": "author", "risk_tier": "low"}


def test_commands_and_the_outbox_work_until_the_delegation_ends(ledger, service, tmp_path):
    name, key = service
    terms = {"scope": [f"model/{name}-*", "dataset"], "events": ["train"], "expires": "30d"}
    with tally_ledger.connect(key=key, outbox=tmp_path / "outbox") as job:
        with pytest.raises(DeniedError, match="principal/author can run: tally delegation grant"):
            job.command("model create", model=f"{name}-1", **MODEL)
        ledger.command("delegation grant", principal=name, **terms)
        [delegation] = job.delegations(name)
        assert (delegation["status"], delegation["giver"]) == ("active", "principal/author")
        assert delegation in job.delegations()
        receipt = job.post(job.draft("model create", model=f"{name}-1", **MODEL)).result(60)
        assert (receipt.actor, receipt.on_behalf_of) == (f"principal/{name}", "")

        drafted = job.draft("model create", model=f"{name}-2", **MODEL)
        ledger.command("delegation revoke", principal=name)
        with pytest.raises(DeniedError, match="responsibility"):
            job.post(drafted).result(60)
        with pytest.raises(DeniedError, match="was revoked on"):
            job.command("model create", model=f"{name}-3", **MODEL)
