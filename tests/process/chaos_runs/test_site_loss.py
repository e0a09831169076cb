#!/usr/bin/env python3
"""Goal: five members at three distant sites survive the loss of each site, and the preferred member leads again.

Method: two data centres have two voters each, and a small voter is at a third site. Each member has a network
namespace, with the delays of real distances between them. Clients append, approve, revoke and check, and gates watch
an approved version. Each site in turn is cut off, loses its processes and returns. At the end, the clients' history
is compared with the ledger of every member.
"""

import os
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from runner import chaos_history
from runner.chaos_versions import LASTING_WATCHES, VersionClients
from runner.chaos_world import NOT_ABLE, NotAble, World
from runner.watchers import POLICY
from support import check

SITE_OF = {"n1": "frankfurt", "n2": "frankfurt", "n3": "virginia", "n4": "virginia", "n5": "dublin"}
ROUND_TRIP_MS = {("frankfurt", "virginia"): 90, ("dublin", "frankfurt"): 25, ("dublin", "virginia"): 70}
PREFERRED, SMALL = "n1", "n5"
RETURN_S = 60


def configure(world: World) -> None:
    """Set the delays and the priorities. The clients are as far away as the third site, but are never lost."""
    places = {world.place(name): site for name, site in SITE_OF.items()} | {world.clients_place: SITE_OF[SMALL]}
    for a, here in places.items():
        for b, there in places.items():
            if (here, there) in ROUND_TRIP_MS:
                world.weather.link(a, b, delay=ROUND_TRIP_MS[here, there] / 2)
    for name, priority in (PREFERRED, 100), (SMALL, 0):
        with Path(world.path(name + ".yaml")).open("a", encoding="utf-8") as file:
            file.write(f"leader_priority: {priority}\n")


def lose(world: World, clients: VersionClients, site: str) -> None:
    """Lose a site, require that the others work, and bring it back."""
    names = [name for name in world.names if SITE_OF[name] == site]
    for name in names:
        world.weather.link(world.place(name), "*", cut=1)
    for name in names:
        world.end(name)
    before = world.history.count()
    world.until(lambda: world.leader() not in (None, SMALL, *names), f"a data centre leads without {site}")
    world.until(lambda: world.history.count() >= before + 3, f"events are acknowledged without {site}")
    world.until(lambda: clients.check(clients.number, clients.draw, clients.lasting, "verified") == "yes",
                f"a verified yes without {site}")
    returned = time.monotonic()
    for name in names:
        world.weather.link(world.place(name), "*", cut=0)
        world.start(name)
    world.until(lambda: world.leader() == PREFERRED, f"{PREFERRED} leads after {site} has returned", RETURN_S)
    print(f"{site}: {PREFERRED} leads {time.monotonic() - returned:.1f} s after the return", flush=True)
    world.until(lambda: world.publishes(returned), f"all members publish after {site} has returned")
    clients.recovered()
    clients.watches.collect()
    watching = [one for one in clients.watches.running if one.watch.subject == clients.lasting.subject]
    check(len(watching) == LASTING_WATCHES, f"a gate stopped when {site} was lost: {world.history.problems}")


def run(world: World) -> None:
    """Lose each site, and check the history."""
    configure(world)
    for name in world.names:
        world.start(name)
    world.until(world.quiet, "the new cluster agrees")
    clients = VersionClients(world, 1, 1, attach=True)
    try:
        clients.start()
        world.until(lambda: world.leader() == PREFERRED, f"{PREFERRED} leads", RETURN_S)
        for site in dict.fromkeys(SITE_OF.values()):
            lose(world, clients, site)
        clients.finish()
    finally:
        clients.stop()
    world.until(world.quiet, "all members have the same records")
    history = world.history
    found = chaos_history.check(history.operations, history.roots, {name: world.ledger(name) for name in world.names})
    found["wrong answers"] = chaos_history.check_answers(history.operations, history.checks)
    found["late watchers"] = chaos_history.check_watches(history.operations, history.watches)
    found["other violations"] = history.problems + list(world.said_never())
    check(not any(found.values()), str(found))
    print(f"{history.count()} acknowledged events, none lost")


def main() -> int:
    """Run the test, or skip it without network namespaces."""
    os.environ.pop("TALLY_TRUST", None)  # only the verified checks have a trust file
    with tempfile.TemporaryDirectory(prefix="tally-sites-") as folder:
        try:
            world = World(folder, len(SITE_OF), 1, "wan", POLICY, sites=SITE_OF.values())
        except NotAble as error:
            print(f"skipped: {error}")
            return NOT_ABLE
        try:
            run(world)
        finally:
            world.close()
    return 0


sys.exit(main())
