"""The lists of models and versions are those of `tally list`."""

import asyncio

import pytest
from support import good

from tally_ledger import aio, errors


def printed(*arguments):
    return good("tally", *arguments, "--json").json()


@pytest.mark.usefixtures("adapter")
def test_the_lists_are_those_of_the_command(ledger):
    async def listed():
        async with aio.connect() as other:
            return await other.models(), await other.versions("model/scorer")

    models, versions = ledger.models(), ledger.versions("scorer")
    assert models == printed("list")["models"]
    assert versions == printed("list", "scorer")["versions"]
    assert asyncio.run(listed()) == (models, versions)
    assert versions[0]["environments"]["production"]["state"] == "approved"
    assert list(ledger.versions("scorer", environment="staging")[0]["environments"]) == ["staging"]
    assert printed("show", "scorer/1")["environments"]["production"]["answer"]["verified"]
    assert "approved in production" in printed("get", "--subject=model/scorer/version/1")["state"]
    with pytest.raises(errors.NotFoundError):
        ledger.versions("absent")
    with pytest.raises(errors.InvalidError):
        ledger.versions("scorer/1")
