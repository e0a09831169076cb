/* journal - a file of a few places, each for an entry that one write makes durable.
 *
 * The file never changes its size, so a sync writes nothing but the entry. A place has two
 * copies of it: a torn write leaves no part of an entry, and a damaged copy leaves the other.
 * What entries say is witness.c's business; docs/disk.md has the bytes. Not thread-safe. */
#ifndef STORE_JOURNAL_H
#define STORE_JOURNAL_H

#include <stddef.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

enum {
    JOURNAL_PLACES = 32,
    JOURNAL_COPIES = 2 * JOURNAL_PLACES,
    JOURNAL_COPY_SIZE = 16 * 1024,
    JOURNAL_FILE_SIZE = JOURNAL_COPIES * JOURNAL_COPY_SIZE,
    JOURNAL_ENTRY_MAX = JOURNAL_COPY_SIZE - 4 - 32, /* its size, its hash */
};

/* The copies that are whole, in no order: most entries are there twice. */
struct journal_entries {
    struct bytes items[JOURNAL_COPIES];
    size_t count;
};

/* Put a file with this entry at each place where `path` is, durably. Errors: TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err journal_create(const char *path, struct bytes entry,
                                              struct tally_diag *diag);
/* The entries live in `arena`. Errors: TALLY_E_CORRUPT (the file is missing, has another size,
 * or no whole copy), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err journal_read(const char *path, struct arena *arena,
                                            struct journal_entries *ret_entries,
                                            struct tally_diag *diag);
/* Replace the entry of a place in the open file, durably. TALLY_E_IO: outcome unknown. */
TALLY_NODISCARD enum tally_err journal_write(int fd, size_t place, struct bytes entry,
                                             struct tally_diag *diag);

#endif
