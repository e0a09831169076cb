"""The search of registries, with stand-ins for MLflow's client.

real_mlflow/check_registries.py uses the real client, and tests/bench/import real servers.
"""

import random
from types import SimpleNamespace

import pytest

from tally_ledger._import.registry_search import RegistryError, Version, search, tracking_uri


class Page(list):
    """At most two results."""

    def __init__(self, results, token):
        start = token or 0
        super().__init__(results[start : start + 2])
        self.token = start + 2 if start + 2 < len(results) else None


class DeniedError(Exception):
    error_code = "PERMISSION_DENIED"


class Mlflow3:
    uri = "mlflow:https://three.test"

    def __init__(self, models, failures):
        self.models, self.failures = models, failures

    def get_registered_model(self, name):
        if name in self.failures:
            raise self.failures[name]
        aliases = {alias: str(one.number) for one in self.models[name] for alias in one.labels}
        return SimpleNamespace(name=name, aliases=aliases, tags={"tally.base": "of the model"})

    def get_model_version(self, name, version):
        one = self.models[name][int(version) - 1]
        fields = {"status": one.status, "tags": one.tags, "current_stage": None, "source": "/a"}
        return SimpleNamespace(name=name, version=str(version), **fields)

    def search_registered_models(self, page_token, **_):
        names = [name for name in self.models if name not in self.failures]
        return Page([self.get_registered_model(name) for name in names], page_token)

    def search_model_versions(self, page_token, **_):
        pairs = [(name, one.number) for name in self.models for one in self.models[name]]
        prompt = SimpleNamespace(name="prompt", source="prompt-template")
        return Page([prompt, *(self.get_model_version(*pair) for pair in pairs[::-1])], page_token)


class Mlflow2(Mlflow3):
    def search_registered_models(self, **_):
        return Page([], None)


class Catalog(Mlflow3):
    uri = "mlflow:databricks-uc://profile"

    def search_registered_models(self, page_token, **_):
        return Page([SimpleNamespace(name=name) for name in self.models], page_token)

    def search_model_versions(self, filter_string, page_token, **_):
        versions = self.models[filter_string.split("'")[1]]
        found = [SimpleNamespace(version=one.number, status=one.status) for one in versions]
        return Page(found, page_token)


@pytest.mark.parametrize("kind", [Mlflow2, Mlflow3, Catalog])
def test_every_version_is_listed_or_covered_by_a_warning(kind, caplog):
    chance = random.Random(1)
    models = {
        f"main.risk.m{model}": [
            Version(
                number,
                chance.choice(["READY", "PENDING_REGISTRATION"]),
                chance.choice([[], [f"alias-{number}"]]),
                {"tally.base": f"base-{model}-{number}"},
            )
            for number in range(1, chance.randint(2, 13))
        ]
        for model in range(25)
    }
    denied = {name: DeniedError("no") for name in sorted(chance.sample(sorted(models), 5))}
    assert search(kind.uri, kind(models, denied)) == models | dict.fromkeys(denied)
    assert [record.args[0] for record in caplog.records] == list(denied)


def test_the_open_catalog_needs_only_searches(caplog):
    models = {"a.b.c": [Version(1, "READY")], "a.b.c's": [Version(2, "READY")]}
    client = Catalog(models, {"a.b.c": DeniedError("no")})
    assert search("mlflow:uc:https://catalog.test", client) == models | {"a.b.c's": None}
    assert "apostrophe" in caplog.text


@pytest.mark.parametrize("kind", [Mlflow2, Catalog])
def test_an_outage_is_not_an_empty_model(kind):
    client = kind({"a.b.c": [Version(1, "READY")]}, {"a.b.c": ValueError("the token has expired")})
    with pytest.raises(RegistryError, match=f"{kind.uri}: the token has expired"):
        search(kind.uri, client)


def test_artifacts_are_resolved_on_the_host_of_the_registry():
    assert tracking_uri("databricks-uc") == "databricks"
    assert tracking_uri("databricks-uc://profile") == "databricks://profile"
    server = "https://databricks-uc.corp.test"
    assert tracking_uri(server) == tracking_uri(f"uc:{server}") == server
