"""Every gate in every enforcement mode, through the situations of one table, on real nodes.

The gates run side by side. An environment with MLflow tests only its store, and any other the rest.
"""

import asyncio
import base64
import contextlib
import importlib.util
import itertools
import os
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from pathlib import Path

import pytest
from runner.mock_node import Answer, Message, as_too_old, ask, forward, mock_node, responder
from support import Cluster, until
from test_eligibility import approved_version, people  # noqa: F401
from test_litellm import DeniedError, proxy  # noqa: F401
from test_vllm import ValidationError, submit, vllm  # noqa: F401

from tally_ledger import TallyError, _serving, connect
from tally_ledger._enforcement import Enforcement

RUNS, TOLERATES, BLOCKS = "runs", "tolerates", "blocks"
MODES = ("enforce", "fail-open", "report")
TABLE = {
    "a yes": (RUNS, RUNS, RUNS),
    "a no": (BLOCKS, BLOCKS, TOLERATES),
    "an outage": (BLOCKS, TOLERATES, TOLERATES),
    "a no before an outage": (BLOCKS, BLOCKS, TOLERATES),
    "a forged proof": (BLOCKS, BLOCKS, TOLERATES),
    "a node that is too old": (BLOCKS, BLOCKS, TOLERATES),
}
WITH_MLFLOW = importlib.util.find_spec("mlflow") is not None
KINDS = ("mlflow",) if WITH_MLFLOW else ("exec", "chart", "vllm", "litellm")
MAX_AGE = "10s"
State = Callable[[], str]  # sends a request, and returns what the gate does


@dataclass(frozen=True)
class Setup:
    kind: str
    mode: str
    folder: Path  # its name is that of the model
    nodes: str
    cache: Path
    timeout: int = 60

    def variables(self) -> dict[str, str]:
        ca = os.environ["TALLY_TRUST"] if self.nodes.startswith("tls") else ""
        return {"TALLY_ENFORCEMENT": self.mode, "TALLY_CLUSTER": self.nodes, "TALLY_CA": ca}


def state_of(request: Callable[[], object], refusal: type, enforcement: Enforcement) -> str:
    try:
        request()
    except refusal:
        return BLOCKS
    return TOLERATES if enforcement._causes else RUNS  # what it has logged


class Gates:
    """Starts each kind of gate, from any thread."""

    def __init__(self, request: pytest.FixtureRequest, stack: contextlib.ExitStack) -> None:
        self.stack, self.numbers = stack, itertools.count()
        self.patch, self.folder = map(request.getfixturevalue, ("monkeypatch", "tmp_path"))
        self.configuring = threading.Lock()  # held until a gate has read its variables
        self.database = f"sqlite:///{self.folder}/mlflow.db"
        if not WITH_MLFLOW:
            self.engine, self.proxy = map(request.getfixturevalue, ("vllm", "proxy"))
            watch = _serving.Gate.watch
            self.patch.setattr(
                _serving.Gate, "watch", lambda gate: (self.configuring.release(), watch(gate))
            )

    def publish(self, folder: Path) -> None:
        """Let the proxy or the registry know a model that the ledger already has."""
        name = folder.name
        if not WITH_MLFLOW:
            self.proxy.deploy(f"hosted_vllm/{name}", {"version": f"{name}/1"})
            return
        from tally_ledger._mlflow.outbox import MODELS, TABLES, SqlAlchemyStore

        store = SqlAlchemyStore(self.database)
        store.create_registered_model(name)
        store.create_model_version(name, str(folder))
        store.set_registered_model_alias(name, "champion", "1")
        TABLES.create_all(store.engine)
        with store.engine.begin() as connection:
            connection.execute(MODELS.insert().values(subject=name, name=name))

    def start(self, setup: Setup) -> State:
        return getattr(self, setup.kind)(setup)

    def configure(self, setup: Setup) -> None:
        ages = {"TALLY_MAX_AGE": MAX_AGE, "TALLY_STOP_WITHIN": MAX_AGE}
        for name, value in (setup.variables() | ages | {"TALLY_CACHE": str(setup.cache)}).items():
            self.patch.setenv(name, value)

    def command(self, setup: Setup, name: str, *words: object) -> tuple[subprocess.Popen, Path]:
        log = self.folder / f"{setup.cache.name}-{next(self.numbers)}.log"
        options = f"--cache={setup.cache}", f"--max-age={MAX_AGE}", f"--timeout={setup.timeout}"
        with log.open("w") as file:
            process = subprocess.Popen(
                ["tally", name, "--environment=production", *options, *map(str, words)],
                env=os.environ | setup.variables(),
                stdin=subprocess.PIPE,
                stdout=file,
                stderr=file,
            )
        self.stack.enter_context(process)
        self.stack.callback(process.terminate)
        return process, log

    def follow(self, setup: Setup, process: subprocess.Popen, log: Path, *signs: str) -> State:
        def state() -> str:
            if process.poll() is not None:
                assert process.returncode > 1, log.read_text()
                return BLOCKS
            logged = f"tolerated under {setup.mode}, without a yes: " in log.read_text()
            return TOLERATES if logged else RUNS

        until(lambda: state() == BLOCKS or any(s in log.read_text() for s in signs), str(log))
        return state

    def exec(self, setup: Setup) -> State:
        server = "sh", "-c", "echo $0-up; exec cat", "server"
        return self.follow(
            setup, *self.command(setup, "exec", setup.folder, "--", *server), "server-up"
        )

    def chart(self, setup: Setup) -> State:
        """The commands of the init container and of the watcher."""
        roots = self.folder / f"roots-{next(self.numbers)}"
        first, log = self.command(setup, "check", "--gate", f"--save-roots={roots}", setup.folder)
        if first.wait(120) != 0:
            return self.follow(setup, first, log)
        watcher = self.command(setup, "check", "--gate", "--watch", f"--roots={roots}")
        approved = [] if "tolerated" in log.read_text() else ["approved"]
        return self.follow(setup, *watcher, "tolerated under", *approved)

    def vllm(self, setup: Setup) -> State:
        assert self.configuring.acquire(timeout=60)
        self.configure(setup)
        try:
            core = self.engine.start(setup.folder, lora=False)
        except TallyError:
            return lambda: BLOCKS
        self.stack.callback(core.shutdown)
        enforcement = core.model_executor.tally_engine.gate.enforcement
        return lambda: state_of(lambda: submit(core, None), ValidationError, enforcement)

    def litellm(self, setup: Setup) -> State:
        with self.configuring:
            self.configure(setup)
            hook = self.proxy.module._Hook()

        def request() -> None:
            call = {"model": f"hosted_vllm/{setup.folder.name}"}
            asyncio.run(hook.async_pre_call_deployment_hook(call, "acompletion"))

        self.stack.callback(hook._answers._entries.clear)
        return lambda: state_of(request, DeniedError, hook._enforcement)

    def mlflow(self, setup: Setup) -> State:
        from tally_ledger.mlflow import MlflowException, Store

        with self.configuring:
            self.configure(setup)
            self.patch.setattr(Store, "_finish_all", lambda _: None)
            store = Store(f"tally+{self.database}")

        def request() -> None:
            store.get_model_version_by_alias(setup.folder.name, "champion")

        return lambda: state_of(request, MlflowException, store._resolver._enforcement)


@contextlib.contextmanager
def paused(cluster: Cluster) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.wait)
        for number in range(1, cluster.nodes + 1):
            cluster.local("pause", f"--node=n{number}")
            stack.callback(cluster.local, "resume", f"--node=n{number}")
        yield


@contextlib.contextmanager
def patient() -> Iterator[None]:
    """Give new Python gates a long timeout, so that a slow machine is not an outage."""
    with pytest.MonkeyPatch.context() as patch:
        for module in ["_mlflow.gate"] if WITH_MLFLOW else ["_serving", "_watched"]:
            patch.setattr(
                f"tally_ledger.{module}.connect", lambda **k: connect(**k | {"timeout": 60})
            )
        yield


def forged(answer: Message) -> Message:
    """Change a bit of the inclusion proof."""
    if Answer.PROOF not in answer:
        return answer
    lines = answer[Answer.PROOF].split(b"\n")
    first, *rest = base64.b64decode(lines[3])
    lines[3] = base64.b64encode(bytes([first ^ 1, *rest]))
    return answer | {Answer.PROOF: b"\n".join(lines)}


def expected(situation: str, setup: Setup) -> str:
    return TABLE[situation][MODES.index(setup.mode)]


def together(work: Callable, situations: dict[str, list[Setup]]) -> None:
    """`work` returns what a gate does, which must be what the table says."""
    cases = [(name, setup) for name, setups in situations.items() for setup in setups]
    with ThreadPoolExecutor(len(cases)) as pool:
        found = pool.map(lambda case: (*case, work(*case)), cases)
    wrong = [f"{n}: {s.cache.name} {state}" for n, s, state in found if state != expected(n, s)]
    assert not wrong, "\n".join([work.__name__, *wrong])


@pytest.mark.usefixtures("named_base")
def test_every_gate_in_every_mode(request, cluster, people, tmp_path, monkeypatch):  # noqa: F811
    monkeypatch.setenv("TALLY_KEY", cluster.key("author"))
    monkeypatch.setenv("TALLY_ALIASES", "champion=production")
    monkeypatch.setattr("socketserver.TCPServer.request_queue_size", 128)  # of the lying node
    running: dict[Setup, State] = {}
    forging, never = threading.Event(), threading.Event()

    def node(question: Message) -> Message:
        answer = ask(cluster.urls[0], question)
        return forged(answer) if forging.is_set() else answer

    def fleet(model: str, nodes: str) -> list[Setup]:
        folder = approved_version(people, model, tmp_path)
        gates.publish(folder)
        return [
            Setup(kind, mode, folder, nodes, tmp_path / f"{model}-{kind}-{mode}")
            for kind, mode in itertools.product(KINDS, MODES)
        ]

    def new_gate(_: str, setup: Setup) -> str:
        state = gates.start(setup)
        running.setdefault(setup, state)
        return state()

    def running_gate(situation: str, setup: Setup) -> str:
        """One refused request counts as a block."""
        for _ in range(300):
            if (state := running[setup]()) in (expected(situation, setup), BLOCKS):
                break
            never.wait(0.2)
        return state

    def restarted(setups: list[Setup], host: str = "") -> list[Setup]:
        return [replace(one, timeout=2, cache=Path(f"{one.cache}{host}")) for one in setups]

    with (
        mock_node(cluster.urls[0], node) as liar,
        responder(lambda request: as_too_old(forward(cluster.urls[0], request))) as too_old,
        contextlib.ExitStack() as stack,
    ):
        gates, nodes = Gates(request, stack), cluster.env["TALLY_CLUSTER"]
        stopper = stack.enter_context(connect(key=[cluster.key("approver"), cluster.key("admin")]))
        good, stopped = fleet("modes-good", nodes), fleet("modes-stopped", nodes)
        deceived = fleet("modes-deceived", liar)
        with patient():
            together(new_gate, {"a yes": deceived})
            together(new_gate, {"a node that is too old": fleet("modes-outdated", too_old)})
        for setup in good + stopped:  # one at a time, because they have the usual short timeout
            together(new_gate, {"a yes": [setup]})
        stopper.command("revoke", version="modes-stopped/1", cause="safety", skip_effects=True)
        forging.set()
        together(running_gate, {"a no": stopped, "a forged proof": deceived})
        with patient():
            together(new_gate, {"a no": stopped, "a forged proof": deceived})
        together(running_gate, {"a yes": good})
        with paused(cluster):
            together(running_gate, {"an outage": good})
            again = restarted(good) + restarted(good, "-new-host")
            together(new_gate, {"an outage": again, "a no before an outage": restarted(stopped)})
            together(running_gate, {"an outage": good, "a no before an outage": stopped})
            stack.close()  # on a small machine, so many handshakes would delay the nodes' return
