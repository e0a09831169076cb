/* store_sqlite_internal - State shared by the files that implement the SQLite store.
 *   store_sqlite.c       reads and writes
 *   store_sqlite_open.c  the SQL, opening, commits and marks */
#ifndef STORE_STORE_SQLITE_INTERNAL_H
#define STORE_STORE_SQLITE_INTERNAL_H

#include <sqlite3.h>

#include "store/store_internal.h"
#include "store/store_sqlite.h"

/* Parameter 1 is a key, 2 a value or the end of a range, and 3 the store's `mark`. A result
 * whose value is NULL counts as absent. */
enum statement {
    ROW_GET,
    ROW_PUT,
    ROW_ERASE,
    ROW_ADD,      /* with history: inserts a row unless the key exists */
    ROW_REMEMBER, /* with history: keeps the row's value if a mark has it */
    ROW_SCAN,     /* prepared for each use, because a visitor may scan too */
    ROW_SCAN_BACK,
    ROW_STATEMENTS,
};
struct store_dialect {
    int flags; /* of sqlite3_open_v2() */
    const char *setup;
    const char *sql[ROW_STATEMENTS]; /* NULL: not used */
};

/* The connection's own recursive mutex guards the statements and the members after them. */
struct store_sqlite {
    struct store store;
    const struct store_dialect *dialect;
    char *path;
    sqlite3 *db;
    sqlite3_stmt *statements[ROW_SCAN];
    uint64_t mark; /* store_sqlite_marked() */
    struct store_alarm alarm;
    bool damaged;
    bool failed; /* SQLite may have rolled the transaction back, so nothing more is done */
};

extern const struct store_ops store_sqlite_ops;
void store_sqlite_close(struct store *store); /* of store_ops */
/* Find the last block. */
TALLY_NODISCARD enum tally_err store_sqlite_begin(struct store_sqlite *self,
                                                  struct tally_diag *diag);

struct store_sqlite *store_sqlite_lock(struct store *store);
/* Returns SQLite's result code. */
int store_sqlite_execute(const struct store_sqlite *self, const char *sql);
/* Unlock the store, and translate SQLite's result code. */
TALLY_NODISCARD enum tally_err store_sqlite_finish(struct store_sqlite *self, int code,
                                                   struct tally_diag *diag);

#endif
