#!/usr/bin/env python3
"""The layer check keeps the command line away from the code below tools/tally/command."""

import sys
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "tools/dev"))

from layers import command_line_fault

USES = ['#include "cli/cli.h"', '#include "cli/cli_help.h"', "struct cli;", 'context_text(context, "out");']


class CommandLineTest(unittest.TestCase):
    def test_reported_below_the_commands(self):
        for name in ["server/tiles/service.c", "server/delivery/target.c", "submit/submit.h", "output/out.h"]:
            for line in USES:
                self.assertTrue(command_line_fault(f"tools/tally/{name}", line), (name, line))

    def test_allowed_in_the_parser_and_the_commands(self):
        for name in ["cli/cli.c", "cli/cli_help.h", "command/serve/cmd_tiles.c", "main.c"]:
            for line in USES:
                self.assertIsNone(command_line_fault(f"tools/tally/{name}", line), (name, line))

    def test_output_is_allowed_everywhere(self):
        for line in ['#include "output/output.h"', "struct client_terms terms;", "context_fail(context, err, NULL);"]:
            self.assertIsNone(command_line_fault("tools/tally/submit/submit.c", line), line)


if __name__ == "__main__":
    unittest.main()
