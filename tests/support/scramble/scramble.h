/* scramble - Replaces the sentences of a test build, to show that no code reads them back.
 *
 * tests/programs.cmake links the objects of the product again, with --wrap on the functions
 * through which sentences leave the code that writes them. libtally.c has the wrappers for
 * every program, and server.c those for `tally` alone. Thread-safe. */
#ifndef SCRAMBLE_SCRAMBLE_H
#define SCRAMBLE_SCRAMBLE_H

#include "base/arena.h"

enum { SCRAMBLE_SIZE = 23 }; /* in bytes: a tilde, 20 consonants, a tilde and a NUL */

/* Returns `ret_text` with a hash of the sentence, so only equal sentences stay equal. NULL, ""
 * and a scrambled sentence are returned unchanged, because a sentence can pass several
 * wrappers. */
const char *scramble(const char *sentence, char ret_text[SCRAMBLE_SIZE]);

/* Replaces *sentence with its scrambled form, which lives in the arena. The pointer must be in
 * writable memory, although it may be reached through a const structure. Aborts without
 * memory. */
void scramble_in(struct arena *arena, const char *const *sentence);

#endif
