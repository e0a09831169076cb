#!/usr/bin/env python3
"""Goal: the OpenAPI description has no error under Redocly's recommended rules.

process/gateway/test_gateway.py checks that the server gives this description. The script needs npm and Node.js 22.13.
"""

import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "process"))

from support import SOURCE, good

from peer_cache import npm_package

os.environ.update(REDOCLY_TELEMETRY="off", REDOCLY_SUPPRESS_NOTIFICATIONS="true")  # no usage data, no update check
redocly = npm_package("@redocly/cli@2.101.1") / "redocly"
good(redocly, "lint", "--extends=recommended", "--format=stylish", Path(SOURCE, "docs/reference/openapi.json"))
