#!/usr/bin/env python3
"""Goal: who watches the nodes over HTTP sees what happens to them: a member that dies, a leader that is missing, their return.
Method: the pages of three nodes, of which one is killed, then another one; the first comes back and may not listen where it
wants to."""
import http.client
import re
import socket
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, model, until


class Watched(Cluster):
    def endpoint(self, name):
        return "%s.%s" % (self.env["TALLY_NET"].removesuffix(".0/24"), name[1:]), 7600

    def exchange(self, name, request):
        """All that the node sends until it closes the connection."""
        with socket.create_connection(self.endpoint(name), timeout=10) as connection:
            connection.sendall(request.encode())
            return connection.makefile("rb").read().decode()

    def get(self, name, path, method="GET"):
        """Status and text; (0, "") when nobody answers."""
        connection = http.client.HTTPConnection(*self.endpoint(name), timeout=10)
        try:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        except OSError:
            return 0, ""
        finally:
            connection.close()

    def figures(self, name):
        """The value of each series."""
        status, text = self.get(name, "/metrics")
        check(status == 200, "%s: /metrics: %d %s" % (name, status, text))
        return {series: float(value) for series, value in re.findall(r"^([a-z].*) ([0-9.]+)$", text, re.M)}

    def ready(self, names):
        return all(self.get(name, "/readyz") == (200, "the node is ready\n") for name in names)


def all_is_well(cluster, names):
    until(lambda: cluster.ready(names), "all are ready")
    result = cluster.append("author", model("watched"))
    check(result.status == 0, result.text)
    cluster.wait()
    figures = {name: cluster.figures(name) for name in names}
    for name, found in figures.items():
        check(cluster.get(name, "/livez") == (200, "the node is alive\n"), name + " does not live")
        check(found["tally_server_has_leader"] == 1, name + " knows no leader")
        check(all(found['tally_network_member_reachable{member="%s"}' % other] == 1 for other in names), name + " misses a member")
        check(found["tally_disk_wal_fsync_duration_seconds_count"] > 0, name + " has synced nothing")
        until(lambda: cluster.figures(name)['tally_server_events_total{verdict="allow"}'] == 1, name + " has counted the event")
    leaders = [name for name in names if figures[name]["tally_server_is_leader"] == 1]
    check(len(leaders) == 1, "leaders: %s" % leaders)
    check("tally_network_certificate_expiry_timestamp_seconds" in figures["n1"], "the certificates have no expiry")
    return leaders[0]


def nothing_else(cluster):
    for path in "/", "/metrics/", "/livez/../metrics", "/" + "x" * 4000:
        check(cluster.get("n1", path)[0] == 404, "%.20s is there" % path)
    check(cluster.get("n1", "/readyz", "HEAD") == (200, ""), "HEAD")
    for method in "POST", "DELETE":
        check(cluster.get("n1", "/livez", method)[0] == 405, method)
    check(cluster.get("n1", "/" + "x" * 20000)[0] in (0, 414, 431), "a request of any size")
    check(cluster.get("n1", "/livez?" + "x" * 9000)[0] == 431, "a request above 8 KiB")


def any_client(cluster):
    """A probe may use any host name or none. The node closes each connection, and does not wait for a body."""
    for request in ("GET /livez HTTP/1.0\r\n\r\n",
                    "GET /livez?verbose HTTP/1.1\r\nHost: node.example\r\nOrigin: https://other.example\r\n\r\n",
                    "GET /livez HTTP/1.1\r\nHost: node.example\r\nContent-Length: 5\r\n\r\n"):
        response = cluster.exchange("n1", request)
        check(response.startswith("HTTP/1.1 200 ") and response.endswith("\r\n\r\nthe node is alive\n"), response)
        check("Connection: close\r\n" in response and "Content-Type: text/plain; version=0.0.4" in response, response)
    check("Allow: GET, HEAD\r\n" in cluster.exchange("n1", "PURGE /livez HTTP/1.0\r\n\r\n"), "Allow is missing")


def main():
    with Watched(options=["--certificates"]) as cluster:
        names = ["n1", "n2", "n3"]
        first = all_is_well(cluster, names)
        nothing_else(cluster)
        any_client(cluster)
        second, last = [name for name in names if name != first]
        cluster.local("kill", "--node=" + first)
        until(lambda: all(cluster.figures(name)['tally_network_member_reachable{member="%s"}' % first] == 0
                          for name in (second, last)), "the others miss " + first)
        until(lambda: cluster.ready([second, last]), "they are ready without it")
        check(cluster.get(first, "/livez")[0] == 0, first + " answers")
        cluster.local("kill", "--node=" + second)
        until(lambda: cluster.get(last, "/readyz")[0] == 503, last + " is not ready alone")
        until(lambda: "no leader" in cluster.get(last, "/readyz")[1], "it says why")
        check(cluster.figures(last)["tally_server_has_leader"] == 0, "a leader of one")
        check(cluster.get(last, "/livez")[0] == 200, last + " does not live")
        with open(cluster.path(first + ".yaml"), encoding="utf-8") as file:
            text = re.sub(r"(watch: .*)\.\d:", r"\1.%s:" % last[1:], file.read())
        with open(cluster.path(first + ".yaml"), "w", encoding="utf-8") as file:
            file.write(text)
        cluster.local("restart", "--node=" + first)
        until(lambda: cluster.ready([last]), last + " is ready again")
        with open(cluster.path(first + ".log"), encoding="utf-8") as log:
            check("Address already in use" in log.read().split(" watch_failed ")[-1], first + " does not say why it cannot listen")
        print("a member that dies, a missing leader and their return are seen over HTTP")


main()
