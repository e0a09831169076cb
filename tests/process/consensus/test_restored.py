#!/usr/bin/env python3
"""Goal: a member whose data directory is an old copy, as after a snapshot of its machine, gets again what it forgot, and the ledger
keeps every record. Method: of three nodes a follower, then the leader, then two at once are stopped, copied, run on while people
append, and are stopped again; then they start from the copies."""
import os
import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import Cluster, check, model, until


class Restored(Cluster):
    appended = 0

    def write(self):
        for _ in range(3):
            self.appended += 1
            result = self.append("author", model("m%d" % self.appended))
            check(result.status == 0, "append: " + result.text)

    def leader(self):
        return until(lambda: (self.status() or {}).get("leader"), "a leader")

    def each(self, names, command):
        for name in names:
            self.local(command, "--node=" + name)

    def log(self, name):
        with open(self.path(name + ".log"), encoding="utf-8") as file:
            return file.read()

    def bring_back(self, names):
        self.each(names, "kill")
        for name in names:
            shutil.copytree(self.path(name + ".data"), self.path(name + ".old"))
        self.each(names, "restart")
        self.wait()
        self.write()
        self.wait()
        records = self.ledger()

        self.each(names, "kill")
        for name in names:
            shutil.rmtree(self.path(name + ".data"))
            os.rename(self.path(name + ".old"), self.path(name + ".data"))
        self.each(names, "restart")
        self.wait()
        check(self.ledger()[:len(records)] == records, "records are lost")
        self.write()
        for name in names:  # a leader may be quicker than the question: then nothing is missed
            said = [line for line in self.log(name).splitlines() if " log_lost " in line]
            check(all("an old copy of its data was restored" in line for line in said), "%s does not say it in words: %s" % (name, said))


def main():
    with Restored() as cluster:
        cluster.write()
        leader = cluster.leader()
        follower = next(name for name in ("n1", "n2", "n3") if name != leader)
        cluster.bring_back([follower])
        cluster.bring_back([cluster.leader()])
        leader = cluster.leader()
        cluster.bring_back([name for name in ("n1", "n2", "n3") if name != leader])
        print("a follower, a leader, and two of three at once: all have again what they forgot")


main()
