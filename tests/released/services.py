"""A ledger of one node with every service around it, in the current directory, for test_services.py."""

import contextlib
import http.client
import json
import pathlib
import re
import signal
import subprocess

from support import check, good, until

PORTS = {"node": 7600, "console": 7700, "notifier": 7790, "gateway": 7800, "tiles": 7900, "witness": 7901}
PORTS |= {"server": 7701, "monitoring": 7791}  # the two listeners of `tally serve`
CERTIFICATE = "tls: {peers: {cert: n1.tls.crt, key: n1.tls.key, ca: n1.tls.crt}}\n"


class Response:
    def __init__(self, response):
        self.status, self.body = response.status, response.read()
        self.media_type = response.headers.get_content_type()
        self.text = self.body.decode(errors="replace")

    def json(self):
        return json.loads(self.body)


class Services(contextlib.ExitStack):
    """Starts the servers at `host`. Leaving the `with` block stops them, and shows their logs after a failure."""

    def __init__(self, host):
        super().__init__()
        self.host, self.processes = host, {}

    def __exit__(self, kind, *details):
        super().__exit__(kind, *details)
        for name in self.processes if kind else []:
            print(f"---- {name}\n{self.log(name)[-1500:]}")

    def command(self, name):
        listen = f"--listen={self.host}:{PORTS[name]}"
        return {
            "node": "tallyd run --config=node.yaml",
            "server": "tally serve --config=server.yaml",
            "console": f"tally console {listen} --documents=documents",
            "notifier": "tally notify --config=notify.yaml",
            "gateway": f"tally gateway {listen} --tokens=gateway.tokens --key=keys/author --state=sidecar"
            " --documents=documents --upload-quota=1",
            "tiles": f"tally tiles {listen} --trust=witnessed.trust --interval=100ms tiles",
            "witness": f"tally witness run {listen} --from-log=http://{self.host}:{PORTS['tiles']} --interval=100ms"
            " --watch=model --exec=/bin/true witness",
        }[name].split()

    def start(self, *names):
        if "node" in names:
            # A node has the metric of its certificates only if it has any. The released ones would have expired.
            request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=tally"
            good("openssl", *request.split(), "-keyout", "n1.tls.key", "-out", "n1.tls.crt")
            pathlib.Path("node.yaml").write_text(pathlib.Path("n1.yaml").read_text() + CERTIFICATE)
        for name in names:
            with pathlib.Path(name + ".log").open("w") as log:
                process = subprocess.Popen(self.command(name), stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            self.processes[name] = process
            self.callback(process.wait)
            self.callback(process.terminate)
        for name in names:
            until(lambda name=name: self.is_up(name), f"{name} answers")

    def is_up(self, name):
        check(self.processes[name].poll() is None, f"{name} ended with status {self.processes[name].returncode}")
        try:
            return self.request(name, "/readyz").status == http.HTTPStatus.OK or name != "node"
        except ConnectionError:
            return False

    def stop(self, *names):
        for name in names:
            self.processes[name].terminate()
            status = self.processes[name].wait()
            check(status in (0, -signal.SIGTERM), f"{name} ended with status {status}")

    @staticmethod
    def log(name):
        return pathlib.Path(name + ".log").read_text()

    def request(self, name, path, body=None, method="POST", token="full.token"):
        """Send a GET request, or one with `method` if there is a body, which is bytes or a JSON object."""
        headers = {}
        if name in ("gateway", "server"):
            headers["Authorization"] = "Bearer " + pathlib.Path(token).read_text().strip()
        if body is not None:
            headers["Content-Type"] = "application/json" if isinstance(body, dict) else "application/octet-stream"
            body = json.dumps(body) if isinstance(body, dict) else body
        with contextlib.closing(http.client.HTTPConnection(self.host, PORTS[name], timeout=60)) as connection:
            connection.request("GET" if body is None else method, path, body, headers)
            return Response(connection.getresponse())

    def metric(self, name, metric):
        found = re.search(rf"^{metric}(?:{{.*}})? (\S+)$", self.request(name, "/metrics").text, re.MULTILINE)
        check(found, f"{name} has no metric {metric}")
        return float(found[1])

    def tree_size(self, name, path):
        """The size of the checkpoint at this path, or None if there is none."""
        response = self.request(name, path)
        return int(response.text.splitlines()[1]) if response.status == http.HTTPStatus.OK else None
