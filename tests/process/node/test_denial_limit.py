#!/usr/bin/env python3
"""Goal: keys without authority add only a few denials, and the limit affects nobody else. A configured rate
limit reaches the leader, and its refusal reaches the client."""
import pathlib
import secrets
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from support import Cluster, check, model, until

LIMIT, DENIED, SIGNERS = 64, 16, 25


def main() -> None:
    with Cluster(nodes=1, options=["--people=admin:admin author:author job:author"]) as cluster:

        def admin(*words: str) -> None:
            result = cluster.tally(*words, "--key=" + cluster.key("admin"), "--trust=" + cluster.env["TALLY_TRUST"],
                                   cwd=cluster.dir)
            check(result.status == 0, result.text)

        def append(who: str, status: int, *options: str, text: str = "") -> None:
            result = cluster.append(who, model("m" + secrets.token_hex(4)), *options)
            check(result.status == status and text in result.text, result.text)
            check("must be enrolled" not in result.text, result.text)

        def by_job() -> int:
            return sum("principal/job" in line for line in cluster.records(cluster.urls[0]))

        def flood(batch: int) -> int:
            """Send batches as the job, and return the number of records that they added."""
            before = by_job()
            cluster.tally("bench", "--key=" + cluster.key("job"), "--clients=2", f"--batch={batch}", "--size=400",
                          "--duration=1")
            return by_job() - before

        def fill(batch: int) -> None:
            """Use up the allowance with one batch, although the job sends many."""
            before = by_job()
            until(lambda: flood(batch) > 0, "a denial is recorded")
            check(by_job() - before == batch, "more than the allowance was recorded")

        admin("principal", "suspend", "--principal=job", "--cause=investigation")
        check(flood(LIMIT + 1) == 0, "a batch above the limit was recorded")
        first = {**model("first"), "event_id": "01900000000070008000000000000001", "claimed_time_ms": 1}
        denied = cluster.append("job", first, "--json")
        check(denied.status == DENIED, denied.text)
        fill(LIMIT - 1)
        append("job", SIGNERS, text="principal/job is suspended")
        again = cluster.append("job", first, "--json")
        check(again.status == DENIED and again.json()["index"] == denied.json()["index"], again.text)
        append("author", 0)
        append("author", 0, "--with=" + cluster.key("job"))  # the rules allow a suspended cosigner

        admin("principal", "reinstate", "--principal=job")
        append("job", 0)

        admin("key", "revoke", "--principal=job", "--public-key=" + cluster.key("job.pub"))
        fill(LIMIT)
        append("job", SIGNERS, text="a signing key of principal/job is revoked")

        append("author", DENIED, "--with=" + cluster.key("job"))  # the job cannot hide this denial
        append("author", 0)

        cluster.local("kill", "--node=n1")
        with open(cluster.path("n1.yaml"), "a", encoding="utf-8") as file:
            file.write("rate_limits: {principals: [{name: author, events_per_second: 1}]}\n")
        cluster.local("restart", "--node=n1")
        log = pathlib.Path(cluster.path("n1.log"))

        def refused() -> bool:
            """One batch leaves a debt of half an hour. A slow node may cause a timeout instead."""
            result = cluster.tally("bench", "--key=" + cluster.key("author"), "--clients=1", "--batch=2000",
                                   "--size=400", "--duration=1", "--timeout=1")
            return "principal/author is over its limit of 1 event a second" in result.text

        until(refused, "the rate limit refuses a batch")
        until(lambda: "rate_limited actor=principal/author" in log.read_text(encoding="utf-8"), "the refusal is logged")


main()
