/* journal - A fixed-size file of slots, each holding an entry that one write makes durable.
 *
 * The file size never changes, so a sync writes only the entry. Each slot holds two
 * copies with checksums: a torn write never yields a partial entry, and one damaged copy leaves
 * the other. safety_file.c defines the entries, and docs/internals/storage.md describes the
 * format. Not thread-safe. */
#ifndef STORE_JOURNAL_H
#define STORE_JOURNAL_H

#include <stddef.h>
#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

enum {
    JOURNAL_SLOTS = 32,
    JOURNAL_COPIES = 2 * JOURNAL_SLOTS,
    JOURNAL_COPY_SIZE = 16 * 1024,
    JOURNAL_FILE_SIZE = JOURNAL_COPIES * JOURNAL_COPY_SIZE,
    JOURNAL_ENTRY_MAX = JOURNAL_COPY_SIZE - 4 - 32, /* less the length and checksum */
};

/* The intact copies, in no particular order. Most entries appear twice. */
struct journal_entries {
    struct bytes items[JOURNAL_COPIES];
    size_t count;
};

/* Durably create or replace the file at `path`, with `entry` in every slot. Errors: TALLY_E_IO,
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err journal_create(const char *path, struct bytes entry,
                                              struct tally_diag *diag);
/* The entries live in `arena`. Errors: TALLY_E_CORRUPT (the file is missing, has the wrong
 * size, or has no intact copy), TALLY_E_IO, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err journal_read(const char *path, struct arena *arena,
                                            struct journal_entries *ret_entries,
                                            struct tally_diag *diag);
/* Durably replace the entry in one slot. After TALLY_E_IO the outcome is unknown. */
TALLY_NODISCARD enum tally_err journal_write(int fd, size_t slot, struct bytes entry,
                                             struct tally_diag *diag);

#endif
