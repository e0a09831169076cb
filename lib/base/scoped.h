/* base/scoped - An early return on failure, and variables that are released when their block
 * ends. Together they let a function state one step in each line:
 *
 *     SCOPED_ARENA(arena, diag);
 *     TRY(find_overlaps(arena, files, &overlaps, diag));
 *     return list_files(&overlaps, diag);
 *
 * Use TRY only where every resource that the function holds is scoped. Jansson has a scoped
 * type of its own, `json_auto_t`.
 *
 * longjmp() runs no clean-up. A trap (trap.h) closes the arenas of the function that it leaves,
 * so SCOPED_ARENA is safe there, but no other scoped variable is. */
#ifndef BASE_SCOPED_H
#define BASE_SCOPED_H

#include <stdlib.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/buffer.h"

/* Evaluate an `enum tally_err`, and return it from the function unless it is TALLY_OK. */
#define TRY(...)                                                                               \
    do {                                                                                       \
        const enum tally_err tried_ = (__VA_ARGS__);                                           \
        if (tried_ != TALLY_OK) return tried_;                                                 \
    } while (false)

/* Call `release` with the variable's address when its block ends:
 *
 *     SCOPED(buffer_release) struct buffer text = {};
 *     SCOPED(scoped_free) char *path = strdup(name); */
#define SCOPED(release) [[gnu::cleanup(release)]]

/* Declare and open an arena without a limit, or return TALLY_E_NO_MEMORY from the function. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `name` is declared here */
#define SCOPED_ARENA(name, diag)                                                               \
    SCOPED(scoped_arena_close) struct arena *name = nullptr;                                   \
    TRY(scoped_arena_open(&name, diag))
/* NOLINTEND(bugprone-macro-parentheses) */

static inline void scoped_free(void *pointer_address)
{
    free(*(void **)pointer_address);
}

static inline enum tally_err scoped_arena_open(struct arena **ret_arena,
                                               struct tally_diag *diag)
{
    const enum tally_err err = arena_open(0, ret_arena);
    if (err != TALLY_OK) tally_diag_set(diag, "out of memory");
    return err;
}

static inline void scoped_arena_close(struct arena **arena)
{
    arena_close(*arena);
}

#endif
