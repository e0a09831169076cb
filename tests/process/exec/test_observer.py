#!/usr/bin/env python3
"""Goal: the Kubernetes observer refuses two namespaces with one endpoint, whose observations would cancel each other.

Method: run it with each spelling of the endpoint, and with an empty environment, so that it has no API server.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from support import SOURCE, check, run

for first, second in [("chat", "chat"), ("chat", "endpoint/chat"), ("endpoint/chat", "chat")]:
    result = run("env", "-i", sys.executable, f"{SOURCE}/cluster/observer", "--key=absent", f"a={first}", f"b={second}")
    check(result.status != 0 and "the same endpoint" in result.err, f"{first} and {second}: {result.text}")
