"""A draft and command() take the arguments of a typed method, and build the same event."""

import inspect
import os
import random
from pathlib import Path
from types import SimpleNamespace

import pytest
from support import digest

import tally_ledger
from tally_ledger import Ledger, _runs
from tally_ledger._options import is_given, option
from tally_ledger.errors import InvalidError

ROOT = "ab" * 32
REPORT = {"suite": "holdout", "tests": "v1", "metrics": {"acc": 0.9}}
RUN = SimpleNamespace(
    info=SimpleNamespace(run_id="1", status="FINISHED"), data=SimpleNamespace(metrics={"acc": 1})
)
LISTS = [(), [], ["a"], ("a", "b")]
VALUES = {
    "authors": [*LISTS, ""],
    "behaviour": [None, ROOT],
    "merges": LISTS,
    "metrics": [None, {"acc": 0.5}],
    "pickle": [False, True],
    "report": ["results.json", Path("results.json"), REPORT, RUN, 7],
    "root": [None, ROOT, ROOT.upper()],
    "source": [None, "https://user:secret@example.org/model"],
    "trained_on": LISTS,
    "weights": [None, {"primary": [ROOT]}, {"primary": [ROOT], "secondary": [ROOT]}, [ROOT]],
}


class BuiltError(Exception):
    """Carries what a call passes to libtally."""


def build(_ledger, name, folder, options, **_):
    def content(value):
        is_file = isinstance(value, os.PathLike) and Path(value).exists()
        return Path(value).read_bytes() if is_file else option(value)

    given = {key: content(value) for key, value in options.items() if is_given(value)}
    given.pop("detect_races", None)
    raise BuiltError(name, folder, given)


def outcome(call, *first, **arguments):
    with pytest.raises((BuiltError, InvalidError)) as raised:
        call(*first, **arguments)
    return raised.type, raised.value.args


@pytest.mark.parametrize("name", ["register", "evaluate", "monitor", "request"])
def test_every_argument_of_a_method_works_in_a_draft(ledger, monkeypatch, name):
    attempts = [_runs.Attempt(f"model/x/run/{run}", {}, {"output_root": ROOT}) for run in "xy"]
    monkeypatch.setattr(_runs, "attempts", lambda *_: attempts)
    monkeypatch.setattr(Ledger, "_build", build)
    method, chance, built = getattr(ledger, name), random.Random(1), 0
    first = [] if name == "register" else ["m/1"]
    for _ in range(200):
        arguments = {
            key: chance.choice(VALUES.get(key, ["x"]))
            for key, parameter in inspect.signature(method).parameters.items()
            if parameter.kind == parameter.KEYWORD_ONLY
            and key != "hosted"
            and (parameter.default is parameter.empty or chance.random() < 0.5)
        }
        arguments |= chance.choice([{}, {"record_denial": True}, {"skip_effects": True}])
        expected = outcome(method, *first, **arguments)
        assert outcome(ledger.draft, name, *first, **arguments) == expected
        assert outcome(ledger.command, name, *first, **arguments) == expected
        built += expected[0] is BuiltError
    assert built > 20


@pytest.mark.usefixtures("adapter")
def test_a_dict_that_was_posted_ends_no_later_failure(cluster, tmp_path):
    test = {"category": "robustness", "result": "passed", "report": REPORT}
    with tally_ledger.connect(key=cluster.key("evaluator"), outbox=tmp_path / "outbox") as ledger:
        version = "scorer/drafted"
        with tally_ledger.connect(key=cluster.key("author")) as author:
            root = digest("drafted")
            author.register(root=root, model="scorer", version="drafted", base="tiny-llama")
        ledger.post(ledger.draft("evaluate", version=version, **test)).result()
        ledger.evaluate(version, **test | {"result": "failed"})
        with pytest.raises(InvalidError, match="same report"):
            ledger.evaluate(version, **test)
        with pytest.raises(InvalidError, match="same report"):
            ledger.draft("evaluate", version, **test)
        ledger.evaluate(version, **test, ran_again=True)
