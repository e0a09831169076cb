/* stop_store - Keeps the stops that the gates of this process have seen (seen_stop.h), in
 * memory and in their caches.
 *
 * A stop is filed under the root of its question, and under that of the stopped input, so a
 * search reads only the stops of its own roots. A cache has the files stops/ROOT/NAME. A file
 * is replaced atomically, so processes need no lock, and one that cannot be read is skipped.
 * In every function, `cache` may be NULL.
 *
 * The WebAssembly module leaves this store to its host (tools/verifier/host_memory.c).
 * Thread-safe. A forked process inherits the memory. */
#ifndef GATE_STOP_STORE_H
#define GATE_STOP_STORE_H

#include "base/arena.h"
#include "gate/check/seen_stop.h"

#define STOP_STORE_FOLDER "stops"

struct seen_stops {
    uint32_t count;
    struct seen_stop *items;
};

/* Selects among the stops that are filed under `roots`. `accepts` must refuse any other stop,
 * and must not call this module. */
struct stop_filter {
    const struct tally_hash *roots;
    size_t roots_count;
    bool (*accepts)(const void *context, const struct seen_stop *stop);
    const void *context;
};

/* Copies the selected stops into the arena. A stop appears once for each place that
 * has it. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err stop_store_find(const char *cache, struct stop_filter filter,
                                               struct arena *arena,
                                               struct seen_stops *ret_stops);
/* Adds a stop, unless one of its name is there. `merge` then updates that one, and returns
 * whether it has changed. Errors: TALLY_E_IO (only the memory has it), TALLY_E_NO_MEMORY. */
typedef bool stop_merge(struct seen_stop *stored, const struct seen_stop *stop);
TALLY_NODISCARD enum tally_err stop_store_put(const char *cache, const struct seen_stop *stop,
                                              stop_merge *merge, struct tally_diag *diag);
void stop_store_remove(const char *cache, const struct seen_stop *stop);

#endif
