"""Locations in a real MinIO and a real Docker registry, filled by the real `oras` command.

`tests/process/python/test_python.py locations` installs them, and runs this file in a network
namespace that has only loopback. All credentials are dummies.
"""

import contextlib
import functools
import hashlib
import http.server
import json
import os
import shutil
import socket
import subprocess
import tarfile
import threading
from pathlib import Path

import pytest
import requests
import s3fs
import zstandard
from support import SOURCE, good, until

from tally_ledger import errors, manifest_root
from tally_ledger._locations import fetched

MINIO, REGISTRY = "127.0.0.1:9000", "127.0.0.1:5000"
USER, PASSWORD = "dummy-user", "dummy-password"
BCRYPT = "$2b$04$SZVChhhQ6ih0Loy/iwCGce1kV0X6hLvb7VER0TW3yk2jRZVhlX4re"  # of PASSWORD


@contextlib.contextmanager
def server(address, command, settings):
    def listens():
        assert process.poll() is None
        host, port = address.split(":")
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    env = {name: os.environ[name] for name in ("PATH", "HOME")} | settings
    with subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL) as process:
        try:
            until(listens, f"{command[0]} starts", 300)
            yield
        finally:
            process.kill()


@pytest.fixture(scope="module", autouse=True)
def home(tmp_path_factory):
    assert [name for _, name in socket.if_nameindex()] == ["lo"]
    folder = tmp_path_factory.mktemp("home")
    with pytest.MonkeyPatch.context() as patch:
        for name in list(os.environ):
            if name.startswith(("AWS_", "DOCKER_", "FSSPEC_", "ORAS_")):
                patch.delenv(name)
        patch.setenv("HOME", str(folder))
        patch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        patch.setenv("AWS_ENDPOINT_URL", f"http://{MINIO}")
        patch.setenv("AWS_ACCESS_KEY_ID", USER)
        patch.setenv("AWS_SECRET_ACCESS_KEY", PASSWORD)
        yield folder


@pytest.fixture(scope="module")
def model(home):
    folder = home / "work/out"
    good(Path(SOURCE, "cluster/sample-adapter"), folder, "7")
    (folder / "prompts").mkdir()
    (folder / "prompts/system [1] é+.txt").write_text("Be brief.")
    (folder / "empty").touch()
    (folder / "large.dat").write_bytes(os.urandom(3 << 20))
    return folder


def names(folder):
    return sorted(str(path.relative_to(folder)) for path in folder.rglob("*") if path.is_file())


@pytest.fixture(scope="module")
def bucket(home, model):
    settings = {"UPDATE": "off", "BROWSER": "off", "CALLHOME_ENABLE": "off", "CI_CD": "on"}
    settings |= {"ROOT_USER": USER, "ROOT_PASSWORD": PASSWORD}
    command = ["minio", "server", "--quiet", f"--address={MINIO}", home / "minio"]
    with server(MINIO, command, {f"MINIO_{name}": value for name, value in settings.items()}):
        store = s3fs.S3FileSystem()
        store.mkdir("models")
        objects = {f"v1/{name}": (model / name).read_bytes() for name in names(model)}
        objects |= dict.fromkeys(["v1/", "v1/prompts/", "v1/logs/", "v1/prompts_$folder$"], b"")
        objects |= dict.fromkeys(["v1/.gitattributes", "v1/.cache/huggingface/a", "v10/b"], b"1")
        for key, data in objects.items():
            store.call_s3("put_object", Bucket="models", Key=key, Body=data)
        yield store


@pytest.fixture(scope="module")
def registry(home):
    (home / "htpasswd").write_text(f"{USER}:{BCRYPT}\n")
    config = {
        "version": "0.1",
        "log": {"level": "error", "accesslog": {"disabled": True}},
        "storage": {"filesystem": {"rootdirectory": str(home / "registry")}},
        "http": {"addr": REGISTRY},
        "auth": {"htpasswd": {"realm": "test", "path": str(home / "htpasswd")}},
    }
    (home / "registry.yml").write_text(json.dumps(config))
    with server(REGISTRY, ["docker-registry", "serve", home / "registry.yml"], {}):
        good("oras", "login", "--plain-http", "-u", USER, "-p", PASSWORD, REGISTRY)
        yield


def push(tag, folder, *files):
    """Return the artifact's location with its digest."""
    words = ["oras", "push", "--plain-http", "--format=json", f"{REGISTRY}/acme/scorer:{tag}"]
    return "oci://" + good(*words, *files, cwd=folder).json()["reference"]


def assert_registers(ledger, model, location, origin):
    version = hashlib.sha256(location.encode()).hexdigest()[:8]
    ledger.register(location, model="scorer", version=version, base="base/tiny-llama")
    event = next(ledger.follow(subject=f"model/scorer/version/{version}"))["event"]["event"]
    assert event["artifacts"][0]["manifest_root"] == manifest_root(model)
    assert event["artifacts"][0]["media_type"].endswith(f'URL="{origin}"')


@pytest.mark.usefixtures("adapter", "bucket")
@pytest.mark.parametrize("location", ["s3://models/v1", "s3://models/v1/"])
def test_a_prefix_has_the_root_of_its_folder(ledger, model, location):
    assert_registers(ledger, model, location, location)


@pytest.mark.usefixtures("bucket")
def test_one_object_has_the_root_of_its_file(model):
    reports = []
    with fetched("s3://models/v1/large.dat", lambda *report: reports.append(report)) as files:
        assert manifest_root(files.folder) == manifest_root(model / "large.dat")
    assert (len(set(reports)) > 2, reports[-1]) == (True, (3 << 20, 3 << 20))


def test_a_write_during_the_download_is_noticed(bucket):
    def overwrite(*_):
        if threading.current_thread() is threading.main_thread():  # not in fsspec's event loop
            bucket.pipe_file("models/v2/a", b"2")

    bucket.pipe_file("models/v2/a", b"1")
    with pytest.raises(errors.MismatchError), fetched("s3://models/v2", overwrite):
        pass


@pytest.mark.usefixtures("adapter", "registry")
@pytest.mark.parametrize("way", ["files", "prefixed", "directory", "dot", "modelpack"])
def test_an_artifact_has_the_root_of_its_folder(ledger, model, tmp_path, way):
    if way == "modelpack":
        with tarfile.open(tmp_path / "tar", "w") as archive:
            archive.add(model, ".")
        (tmp_path / "layer").write_bytes(zstandard.compress((tmp_path / "tar").read_bytes()))
    arguments = {
        "files": (model, *names(model)),
        "prefixed": (model.parent, *(f"out/{name}" for name in names(model))),
        "directory": (model.parent.parent, "work/out"),
        "dot": (model, "."),
        "modelpack": (tmp_path, "layer:application/vnd.cncf.model.weight.v1.tar+zstd"),
    }
    origin = push(way, *arguments[way])
    assert_registers(ledger, model, f"oci://{REGISTRY}/acme/scorer:{way}", origin)
    assert_registers(ledger, model, origin, origin)


@pytest.mark.usefixtures("registry")
def test_an_archive_is_never_on_disk(model, tmp_path, monkeypatch):
    def measure(*_):
        used.append(sum(path.stat().st_size for path in tmp_path.rglob("*") if path.is_file()))

    origin, used = push("space", model.parent, "out"), []
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with fetched(origin, measure):
        pass
    assert 0 < max(used) <= sum((model / name).stat().st_size for name in names(model))
    assert not list(tmp_path.iterdir())


@pytest.mark.usefixtures("registry")
def test_a_registry_needs_credentials(home, model, tmp_path, monkeypatch):
    origin = push("private", model, "empty")
    monkeypatch.setenv("HOME", str(tmp_path))
    with pytest.raises(errors.SystemRefusedError, match="oras login"), fetched(origin):
        pass
    shutil.copytree(home / ".docker", tmp_path / "docker")
    for env in {"ORAS_USER": USER, "ORAS_PASS": PASSWORD}, {"DOCKER_CONFIG": f"{tmp_path}/docker"}:
        with monkeypatch.context() as patch:
            for name, value in env.items():
                patch.setenv(name, value)
            with fetched(origin) as files:
                assert names(files.folder) == ["empty"]


@pytest.mark.usefixtures("registry")
def test_a_saved_login_for_docker_hub_is_found(home, model, tmp_path, monkeypatch):
    def send_locally(session, method, url, **options):
        local = url.replace("https://registry-1.docker.io", f"http://{REGISTRY}")
        assert local != url
        return send(session, method, local, **options)

    origin, send = push("hub", model, "empty"), requests.Session.request
    config = shutil.copytree(home / ".docker", tmp_path / ".docker") / "config.json"
    config.write_text(config.read_text().replace(REGISTRY, "https://index.docker.io/v1/"))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setattr(requests.Session, "request", send_locally)
    with fetched(origin.replace(REGISTRY, "docker.io")) as files:
        assert names(files.folder) == ["empty"]


class TokenFront(http.server.BaseHTTPRequestHandler):
    """Puts the registry behind the bearer tokens that hosted registries use."""

    def do_GET(self):
        status, body = 401, b""
        if self.path == "/token?service=test":
            status, body = 200, b'{"token": "dummy-token"}'
        elif self.headers["Authorization"] == "Bearer dummy-token":
            url, accept = f"http://{REGISTRY}{self.path}", {"Accept": self.headers["Accept"]}
            status, body = 200, requests.get(url, headers=accept, auth=(USER, PASSWORD)).content
        self.send_response(status)
        realm = f"http://{self.headers['Host']}/token"
        self.send_header("WWW-Authenticate", f'Bearer realm="{realm}",service="test"')
        self.end_headers()
        self.wfile.write(body)

    def handle(self):
        if self.connection.recv(1, socket.MSG_PEEK) == b"G":
            super().handle()
        else:  # a TLS handshake
            self.connection.recv(1 << 16)
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")


@pytest.mark.usefixtures("registry")
def test_a_registry_may_demand_a_token(model):
    origin = push("token", model, ".")
    with http.server.HTTPServer(("127.0.0.1", 0), TokenFront) as front:
        threading.Thread(target=front.serve_forever, daemon=True).start()
        with fetched(origin.replace(REGISTRY, f"localhost:{front.server_port}")) as files:
            assert manifest_root(files.folder) == manifest_root(model)
        front.shutdown()


def test_a_web_server_gives_files_but_no_folders(model):
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=model)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as web:
        threading.Thread(target=web.serve_forever, daemon=True).start()
        top = f"http://127.0.0.1:{web.server_port}/"
        with fetched(f"{top}large.dat?signature={PASSWORD}") as files:
            assert manifest_root(files.folder) == manifest_root(model / "large.dat")
            assert files.origin == f"{top}large.dat"
        with pytest.raises(errors.InvalidError, match="web page"), fetched(top):
            pass
        web.shutdown()


@pytest.mark.usefixtures("bucket", "registry")
@pytest.mark.parametrize(
    ("location", "kind"),
    [
        ("s3://models/v", errors.NotFoundError),
        ("sftp://127.0.0.1/v1", errors.InvalidError),  # paramiko is not installed
        ("s3://absent/v1", errors.NotFoundError),
        (f"s3://{USER}:{PASSWORD}@models/v1", errors.TallyError),
        (f"oci://{REGISTRY}/acme/scorer:absent", errors.NotFoundError),
        (f"oci://{USER}:{PASSWORD}@{REGISTRY}/acme/scorer:1", errors.InvalidError),
        ("oci://127.0.0.1:5001/acme/scorer:1", errors.SystemRefusedError),
    ],
)
def test_errors_name_the_location_without_credentials(location, kind):
    with pytest.raises(kind) as raised, fetched(location):
        pass
    assert location.rpartition("@")[2] in str(raised.value)
    assert PASSWORD not in str(raised.value)
