"""Every place that can hold a key registers and approves through tally, libtally and Python."""

import json
import os
from unittest import mock

import pytest
from conftest import POLICY
from key_backends import PASSPHRASE, backends, missing
from support import Cluster, good, model, until

import tally_ledger

PLACES = ("file", "passphrase", "ssh-agent", "pkcs11", "vault", "aws", "gcp", "azure")
KEYS = [
    (place, kind)
    for place in PLACES
    for kind in ("ed25519", "p256")
    if (place, kind) != ("azure", "ed25519")
]


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """A separate ledger, so that other tests do not see these principals and requests."""
    folder = tmp_path_factory.mktemp("base")
    (folder / "policy.yaml").write_text(POLICY)
    with (
        Cluster(nodes=1, options=[f"--policy={folder}/policy.yaml"]) as running,
        mock.patch.dict(os.environ, running.env),
    ):
        by_python(running.key("admin"), "environment register", environment="qa", kind="staging")
        by_python(running.key("author"), "base register", folder, base="b")
        yield running


@pytest.fixture(scope="module")
def held(tmp_path_factory):
    with backends(tmp_path_factory.mktemp("keys")) as made:
        yield made


def enrol(admin, key, roles):
    admin.command("principal register", principal=key.name, kind="human")
    admin.command("key enrol", principal=key.name, public_key=f"{key}.pub")
    for role in roles:
        admin.command("role grant", principal=key.name, role=role)


def by_tally(key, command, folder, **options):
    words = [f"--{name}={value}" for name, value in options.items()]
    good("tally", command, f"--key={key}", "--ack=committed", *words, *filter(None, [folder]))


def by_library(key, command, folder, **options):
    cluster, ca, trust = (os.environ[f"TALLY_{name}"] for name in ("CLUSTER", "CA", "TRUST"))
    words = [f"{name}={value}" for name, value in options.items()]
    good("record_command", cluster, ca, key, trust, command, folder or "", *words)


def by_python(key, command, folder=None, **options):
    with tally_ledger.connect(key=key) as ledger:
        ledger.command(command, folder, **options)


@pytest.mark.parametrize(("place", "kind"), KEYS)
def test_registers_and_approves(cluster, ledger, held, tmp_path, place, kind):
    if absent := missing(place):
        pytest.skip(f"not installed: {absent}")
    name = f"{place}-{kind}"
    key = held.key(place, kind, name)
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        enrol(admin, key, ["author", "approver"])
    first = ledger.command("model create", model=name, owner="author", risk_tier="low").index
    (tmp_path / "adapter_config.json").write_text('{"peft_type": "LORA", "r": 8}')
    ways = (by_tally, by_library, by_python)
    for number, way in enumerate(ways):
        (tmp_path / "adapter_model.bin").write_text(f"{name} {number}")
        way(key, "register", tmp_path, model=name, version=f"{number}", base="base/b")
        (tmp_path / "adapter_model.bin").write_text(f"{name} {number} of another author")
        ledger.register(tmp_path, model=name, version=f"x{number}", base="base/b")
        ledger.request(f"{name}/x{number}", environment="qa")
        way(key, "approve", None, version=f"{name}/x{number}", environment="qa")
    lines = good("tally", "log", "--json", "--fresh", f"--from={first}").out.splitlines()
    events = [json.loads(line).get("event", {}).get("event", {}) for line in lines]
    signed = [event for event in events if event.get("actor") == f"principal/{name}"]
    assert ["version_registered" in event for event in signed] == [True, False] * len(ways)


def test_a_passphrase_as_an_argument(cluster, held, monkeypatch, tmp_path):
    key = held.key("passphrase", "ed25519", "argument")
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        enrol(admin, key, ["author"])
    monkeypatch.delenv("TALLY_PASSPHRASE_FILE")
    with pytest.raises(tally_ledger.errors.InvalidError, match="needs a passphrase"):
        tally_ledger.connect(key=key)
    with pytest.raises(tally_ledger.errors.InvalidError, match="passphrase is wrong"):
        tally_ledger.connect(key=tally_ledger.EncryptedKey(key, ""))
    encrypted = tally_ledger.EncryptedKey(key, PASSPHRASE)
    assert PASSPHRASE not in repr(encrypted)
    with tally_ledger.connect(key=encrypted) as ledger:
        assert ledger.record(model("by-passphrase")).index > 0
    monkeypatch.setenv("TALLY_KEY", str(key))
    with tally_ledger.connect() as ledger:
        assert ledger.models()
        with pytest.raises(tally_ledger.errors.InvalidError, match="needs a passphrase"):
            ledger.record(model("by-variable"))
        (tmp_path / "passphrase").write_text(PASSPHRASE)
        (tmp_path / "passphrase").chmod(0o600)
        monkeypatch.setenv("TALLY_PASSPHRASE_FILE", str(tmp_path / "passphrase"))
        assert ledger.record(model("by-variable")).index > 0


@pytest.mark.parametrize("with_outbox", [False, True])
def test_a_service_survives_an_outage_of_its_signer(cluster, held, tmp_path, with_outbox):
    name = f"outage-{int(with_outbox)}"
    key = held.key("aws", "ed25519", name)
    with tally_ledger.connect(key=cluster.key("admin")) as admin:
        enrol(admin, key, ["author"])
    secret, outbox = held.folder / f"{name}.held", tmp_path / "outbox" if with_outbox else None
    with tally_ledger.connect(key=key, outbox=outbox) as ledger:
        away = secret.rename(tmp_path / "away")
        if with_outbox:  # An outbox stores signed events, so it cannot take this one.
            with pytest.raises(tally_ledger.TallyError, match="tally-signer-aws exited"):
                ledger.post(model(name))
            away.rename(secret)
            posted = ledger.post(model(name))
        else:
            posted = ledger.post(model(name))
            until(lambda: "tally-signer-aws exited" in str(ledger.waiting()), "the cause shows")
            away.rename(secret)
        assert posted.result(60).index > 0
