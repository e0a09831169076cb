/* pickle_walk - Detects pickles that import and call functions, by scanning their opcodes.
 *
 * A pickle is a program for a stack machine. Protocols 0 and 1 have no magic number, and any
 * amount of data may precede the first call. The file is therefore parsed as that machine would
 * parse it, until a call is found or the file proves not to be a pickle. Nothing is executed.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_PICKLE_WALK_H
#define ARTIFACT_PICKLE_WALK_H

#include <stdbool.h>
#include <stdint.h>

/* Scan an open file of `size` bytes. A file that cannot be read gives false. */
bool pickle_walk_calls(int fd, uint64_t size);

#endif
