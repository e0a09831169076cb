#!/usr/bin/env python3
"""An exit on the result of an arena, or in libtally, is refused by the compiler or else by tools/dev/exits.py."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.dont_write_bytecode = True
ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tools/dev"))

from exits import check_tree

SOURCE = """#include <stdlib.h>
#include "base/assert.h"
#include "program/region.h"
enum tally_err decode(struct arena *arena);
void sample(struct arena *arena, struct region *region, int *items, uint32_t count)
{
    MAP_OF(int) map = {0};
    BODY
}
"""
SAFE = """
    allocated(malloc(1));
    region_alloc(region, 1);
    REGION_APPEND(region, items, count, 1);
    ALLOCATED(decode(region_arena(region)) == TALLY_OK);
    if (ARENA_APPEND(arena, items, count, 1) != TALLY_OK || MAP_PUT(arena, &map, "key") == NULL) return;
"""
HIDDEN = "is not a function"
WRONG_TYPE = "incompatible pointer type"
# Each statement, and a part of the compiler's message.
DIRECT = {
    "allocated(arena_alloc(arena, 1));": HIDDEN,
    "allocated(arena_zalloc(arena, 1, 1));": HIDDEN,
    'allocated(arena_strdup(arena, "text"));': HIDDEN,
    'allocated(arena_printf(arena, "%d", 1));': HIDDEN,
    'allocated(MAP_PUT(arena, &map, "key"));': HIDDEN,
    "ALLOCATED(arena_copy(arena, (struct bytes){0}).data != NULL);": HIDDEN,
    "ALLOCATED(ARENA_APPEND(arena, items, count, 1) == TALLY_OK);": HIDDEN,
    "region_alloc(arena, 1);": WRONG_TYPE,
    "REGION_APPEND(arena, items, count, 1);": WRONG_TYPE,
    "if (arena_open(100, &region) != TALLY_OK) return;": WRONG_TYPE,
    "arena_reset(region_arena(region), 100);": "too many arguments",
}
INDIRECT = [
    "ALLOCATED(decode(arena) == TALLY_OK);",
    "enum tally_err err = decode(arena); ALLOCATED(err != TALLY_E_NO_MEMORY);",
    "void *item = arena_alloc(arena, 1); allocated(item);",
    "struct bytes key = arena_copy(arena, (struct bytes){0}); ALLOCATED(count > 0 && key.data != NULL);",
    "ASSERT(arena_alloc(arena, 1) != NULL);",
    "items = malloc(4); ASSERT(items != NULL);",
    "if (arena_alloc(arena, 1) == NULL) alloc_stop();",
    "region_alloc((struct region *)arena, 1);",
]


def compiler_errors(body: str, *flags: str) -> str:
    compiler = ["clang-22", "-std=gnu23", "-fsyntax-only", "-Werror", "-D_GNU_SOURCE"]
    command = [*compiler, "-Ilib", "-Ilib/include", *flags, "-xc", "-"]
    source = SOURCE.replace("BODY", body)
    return subprocess.run(command, cwd=ROOT, input=source, capture_output=True, text=True, check=False).stderr


def lint_faults(body: str) -> list[str]:
    with tempfile.TemporaryDirectory() as root:
        lib = Path(root, "lib")
        lib.mkdir()
        (lib / "arena.h").write_text((ROOT / "lib/base/arena.h").read_text())
        (lib / "sample.c").write_text(SOURCE.replace("BODY", body))
        return list(check_tree(Path(root)))


class ExitsTest(unittest.TestCase):
    def test_safe_calls_are_accepted(self) -> None:
        self.assertEqual(compiler_errors(SAFE), "")
        self.assertEqual(lint_faults(SAFE), [])

    def test_libtally_cannot_include_the_exit(self) -> None:
        self.assertIn("libtally must not exit", compiler_errors(SAFE, "-DTALLY_IN_LIBRARY"))

    def test_direct_calls_do_not_compile(self) -> None:
        for body, message in DIRECT.items():
            self.assertIn(message, compiler_errors(body), body)

    def test_indirect_calls_are_reported(self) -> None:
        for body in INDIRECT:
            self.assertEqual(len(lint_faults(body)), 1, body)

    def test_the_product_has_none(self) -> None:
        self.assertEqual(list(check_tree(ROOT)), [])


if __name__ == "__main__":
    unittest.main()
