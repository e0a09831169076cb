"""Which Pods with `tally exec` as their only gate the chart admits, as judged by the API server."""

import copy
import functools
from collections.abc import Callable
from typing import Any

from support import check

from admission import admitted, changed, denied
from gate_world import BUSYBOX, PODS, dry_run, mount
from kube import get, try_kubectl

Document = dict[str, Any]
Change = Callable[[Document], Document]
SERVER = "/spec/containers/0"
WORDS, VARIABLES, NEEDS, LATE = "these arguments", "these variables", "needs the option", "too late"
TRUST, SHADOW, COPY, SECOND = "chart's trust file", "replace the program", "--copy=FOLDER", "a second mount"
UNCHECKED, UNUSED, HOOK, UNGATED = "could load these paths", "would not load", "hooks and probes", "without tally exec"


def put(path: str, value: object) -> Change:
    return lambda pod: changed(pod, path, value)


def add(path: str, *items: object) -> Change:
    return put(path, lambda old: [*old, *items])


def both(*changes: Change) -> Change:
    return lambda pod: functools.reduce(lambda document, change: change(document), changes, pod)


def option(*words: str) -> Change:
    return put(f"{SERVER}/command", lambda old: [*old[:2], *words, *old[2:]])


def without(word: str) -> Change:
    return put(f"{SERVER}/command", lambda old: [one for one in old if not one.startswith(word)])


def unset(name: str) -> Change:
    return put(f"{SERVER}/env", lambda old: [one for one in old if one["name"] != name])


def variable(name: str, value: str) -> Change:
    return both(unset(name), add(f"{SERVER}/env", {"name": name, "value": value}))


def volume(name: str, source: Document) -> Change:
    return put("/spec/volumes", lambda old: [*(one for one in old if one["name"] != name), {"name": name, **source}])


def claim(name: str) -> Change:
    return volume(name, {"persistentVolumeClaim": {"claimName": "shared"}})


def mounted(path: str, name: str = "more") -> Change:
    return both(claim(name), add(f"{SERVER}/volumeMounts", mount(name, path)))


def container(name: str, kind: str = "containers", **more: object) -> Change:
    return add(f"/spec/{kind}", {"name": "other", "image": BUSYBOX, "volumeMounts": [mount(name, "/x")], **more})


def serve(*words: str) -> Change:
    return put(f"{SERVER}/args", ["vllm", "serve", *words])


def at_endpoint(name: str, *words: str) -> Change:
    return both(without("--environment"), option(f"--endpoint={name}", *words))


ENDPOINTS = {"production": ["serving"], "staging": ["trial"]}
REFUSED_WORDS = (
    "--environment=staging --endpoint=trial --endpoint=other --cluster=tls+tcp://127.0.0.1:1 --trust=/downloads/trust "
    "--ca=/downloads/ca --enforcement=report --enforcement=fail-open --enforcement-file=/downloads/mode --timeout=1 "
    "--root=00 --hosted=a/b --any-prompt --tile-servers=http://127.0.0.1:1 --out=/checked/model/x --key=/key --help "
    "$(MORE) --model=$(MORE) --cache=/a/$(MORE) --copy=/checked/../downloads --copy=relative --base=tiny "
    "--max-age=1e9 -enforcement=report --unverified"
)
REFUSED_VARIABLES = (
    "TALLY_CLUSTER TALLY_TRUST TALLY_ENFORCEMENT TALLY_ENFORCEMENT_FILE TALLY_DIGESTS TALLY_CA TALLY_GATEWAY "
    "TALLY_MAX_AGE TALLY_ENVIRONMENT TALLY_TILE_SERVERS TALLY_CHECKED_DIR LD_PRELOAD LD_LIBRARY_PATH PATH"
)
SHADOWS = (
    "/usr/local/bin/tally /usr/bin usr//local /usr /opt/venv/bin /lib /usr/lib/x /etc /etc/ld.so.preload /tally "
    "/checked/model /checked/model/more /downloads/link /a/../b"
)
FROM_MAP = {"valueFrom": {"configMapKeyRef": {"name": "other", "key": "key"}}}
# Changes to the Pod of cluster/workloads/vllm.yaml, each with a part of its denial.
VIOLATIONS: tuple[tuple[Change, str], ...] = (
    *((option(word), WORDS) for word in REFUSED_WORDS.split()),
    (option("--enforcement", "report"), WORDS),
    (option("--trust", "/downloads/trust"), WORDS),
    (both(put(f"{SERVER}/command", ["tally"]), put(f"{SERVER}/args", ["exec", "--enforcement=report", "--"])), WORDS),
    *((variable(name, "/downloads/other"), VARIABLES) for name in REFUSED_VARIABLES.split()),
    (variable("TALLY_CACHE", "$(MORE)"), VARIABLES),
    (add(f"{SERVER}/env", {"name": "TALLY_TRUST", **FROM_MAP}), VARIABLES),
    *((put(f"{SERVER}/envFrom", [{"prefix": p, "secretRef": {"name": "x"}}]), "envFrom") for p in ("", "L", "TALLY_C")),
    *((unset(name), NEEDS) for name in ("TALLY_CLUSTER", "TALLY_TRUST")),
    (without("--environment"), NEEDS),
    (option("--endpoint=serving"), NEEDS),
    (at_endpoint("trial", "--key=/key"), '"endpoints.production"'),
    *((at_endpoint("serving", word), WORDS) for word in ("--endpoint=trial", "--key=relative", "--replica=kubernetes")),
    *((option(word), LATE) for word in ("--max-age=1h1s", "--max-age=1d", "--grace=601", "--grace=1h")),
    (variable("TALLY_MAX_AGE", "3601"), LATE),
    (put(f"{SERVER}/command", lambda old: ["sh", "-c", " ".join(old)]), "must be checked"),
    (put(f"{SERVER}/command/0", "./tally"), "must be checked"),
    (put(f"{SERVER}/command/1", "check"), "must be checked"),
    (volume("tally-trust", {"configMap": {"name": "own"}}), TRUST),
    (volume("tally-trust", {"configMap": {"name": "tally-trust", "items": [{"key": "a", "path": "b"}]}}), TRUST),
    (mounted("/tally/trust/enforcement"), TRUST),
    *((mounted(path), TRUST if ".." in path else SHADOW) for path in SHADOWS.split()),
    *((put(f"{SERVER}/command/0", f"{path}/tally"), SHADOW) for path in ("/downloads", "/a/../downloads", "/$(MORE)")),
    (put(f"{SERVER}/terminationMessagePath", "/tally/trust/enforcement"), SHADOW),
    (without("--copy"), COPY),
    (both(without("--copy"), option("--copy=/in/the/image")), COPY),
    (claim("checked"), COPY),
    (option("--base=/downloads/base"), COPY),
    (option("--base=/downloads/base", "--copy-base=/downloads/copy"), COPY),
    (container("checked"), SECOND),
    (container("checked", "initContainers"), SECOND),
    (add(f"{SERVER}/volumeMounts", mount("checked", "/again")), SECOND),
    (put("/spec/shareProcessNamespace", value=True), "through /proc"),
    (put("/spec/hostPID", value=True), "through /proc"),
    (variable("TALLY_CACHE", "/checked/model/cache"), "add files"),
    (put(f"{SERVER}/lifecycle", {"postStart": {"exec": {"command": ["fetch"]}}}), HOOK),
    (put(f"{SERVER}/livenessProbe", {"exec": {"command": ["sh", "-c", "cp /a /checked/model"]}}), HOOK),
    *((serve(path), UNCHECKED) for path in ("/downloads/qwen3", "--model=//downloads/./b", "/checked/model/../../a")),
    (serve("/checked/model", "--lora-modules", "a=/downloads/adapter"), UNCHECKED),
    (both(mounted("/adapters"), serve("/checked/model", "--lora-modules=a=/adapters/a")), UNCHECKED),
    (both(mounted("/adapters"), variable("VLLM_LORA_RESOLVER_CACHE_DIR", "/adapters")), UNCHECKED),
    *(
        (both(variable(name, "/downloads/qwen3"), serve(f"$({name})", "--tokenizer=/checked/model")), UNCHECKED)
        for name in ("MODEL", "STORAGE_URI")
    ),
    *((serve(model), UNUSED) for model in ("Qwen/Qwen3-0.6B", "/checked/model-2", "/checked")),
    (put(f"{SERVER}/args", ["ollama", "serve"]), UNUSED),
    (serve("Qwen/Qwen3-0.6B", "--tokenizer=/checked/model"), "would download"),
    *(
        (serve("/checked/model", *words.split()), "would download")
        for words in ("--model_id=a/b", "--model a/b", "--tokenizer=a/b", "--lora-modules name=a/b")
    ),
    *(
        (both(variable("BASE", "Qwen/Qwen3-0.6B"), put(f"{SERVER}/args", ["sh", "-c", line])), "would download")
        for base in ("$(BASE)", '"${BASE}"', "$BASE", "'Qwen/Qwen3-0.6B'")
        for line in [f"exec vllm serve {base} --lora-modules a=/checked/model"]
    ),
    (both(add(f"{SERVER}/env", {"name": "A", **FROM_MAP}), serve("/checked/model", "-hf=$(A)")), "would download"),
    (both(variable("OLLAMA_MODELS", "/checked/model"), put(f"{SERVER}/args", ["ollama", "serve"])), "would pull"),
    (container("downloads"), UNGATED),
    (container("downloads", "initContainers", restartPolicy="Always"), UNGATED),
    (both(claim("more"), container("more")), UNGATED),
)
HARMLESS: tuple[Change, ...] = (
    option("--strict", "--wait", "--model=scorer", "--grace=10m", "--max-age=59m60s", "--monitoring=0.0.0.0:7780"),
    option("--base=/downloads/base", "--copy-base=/checked/base"),
    option("--copy-base=/checked/base"),
    option("--any-base"),
    at_endpoint("serving"),
    both(
        without("/downloads"),
        option("--store=/downloads"),
        variable("OLLAMA_MODELS", "/checked/model"),
        put(f"{SERVER}/args", ["env", "PATH=/bin", "ollama", "serve"]),
    ),
    both(unset("TALLY_TRUST"), option("--trust=/tally/trust/ledger.trust")),
    put(f"{SERVER}/command/0", "/usr/local/bin/tally"),
    put(f"{SERVER}/envFrom", [{"prefix": "HF_", "secretRef": {"name": "x"}}]),
    put(f"{SERVER}/args", ["sh", "-c", 'exec vllm serve "$TALLY_CHECKED_DIR" --enforcement=report']),
    both(variable("MODEL", "/checked/model"), serve("$(MODEL)", "--otlp-traces-endpoint=http://downloads/v1")),
    both(mounted("/settings", "settings"), serve("/checked/model", "--chat-template=/settings/template")),
    both(volume("logs", {"emptyDir": {}}), container("logs"), add(f"{SERVER}/volumeMounts", mount("logs", "/logs"))),
    both(mounted("/var/run/datadog"), variable("DD_TRACE_AGENT_URL", "unix:///var/run/datadog/apm.socket")),
    serve("/checked/model", "--served-model-name", "Qwen/Qwen3-0.6B", "--tokenizer-mode=auto"),
    variable("HF_HOME", "/downloads/cache"),
    both(unset("TALLY_DIGESTS"), unset("TALLY_ENFORCEMENT"), unset("TALLY_ENFORCEMENT_FILE")),
    put(f"{SERVER}/lifecycle", {"preStop": {"exec": {"command": ["sleep", "5"]}}}),
)


def new_pods(pod: Document) -> None:
    admitted(dry_run(pod), "the manifest's Pod")
    wrong = []
    for change, reason in (*VIOLATIONS, *((change, "") for change in HARMLESS)):
        result = dry_run(document := change(pod))
        if (result.status == 0 or reason not in result.err) if reason else (result.status != 0 or result.err):
            wrong.append(f"expected '{reason}' for {document['spec']['containers']}, got {result.err[:500]}")
    check(not wrong, "\n".join(wrong))
    print(f"The chart denied {len(VIOLATIONS)} variants, and admitted {len(HARMLESS)}.")
    result = dry_run(unset("TALLY_CACHE")(pod))
    check(result.status == 0 and "without a cache, tally exec" in result.err, result.err)
    second = copy.deepcopy(pod["spec"]["containers"][0]) | {"name": "second", "ports": []}
    next(one for one in second["volumeMounts"] if one["name"] == "checked")["name"] = "second"
    two = both(volume("second", {"emptyDir": {}}), add("/spec/containers", second))(pod)
    admitted(dry_run(two), "two gates with one source")
    denied(dry_run(changed(two, "/spec/containers/1/command/2", "--environment=staging")), WORDS, "a second gate")
    exempt = both(option("--enforcement=report"), put("/spec/serviceAccountName", "monitoring"))
    admitted(dry_run(exempt(pod)), "an exempt Pod")


def debug_containers(name: str) -> None:
    def debug(**fields: object) -> Any:
        document = get(f"{PODS}/{name}")
        document["spec"]["ephemeralContainers"] = [{"name": "debug", "image": BUSYBOX, **fields}]
        del document["metadata"]["resourceVersion"]
        path = f"{PODS}/{name}/ephemeralcontainers?dryRun=All"
        return try_kubectl("replace", "--raw", path, "--filename=-", document=document)

    admitted(debug(volumeMounts=[mount("checked", "/x", readOnly=True)]), "a debug container that reads")
    denied(debug(volumeMounts=[mount("checked", "/x")]), "could change the copy", "a debug container that writes")
    denied(debug(targetContainerName="server"), "could change the copy", "a debug container in the server")
