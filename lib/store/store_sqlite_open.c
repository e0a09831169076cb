/* With history, a row also has `since`, the newest mark when it was written. Its value belongs
 * to every later mark, until the key is written again. The table `history` then takes the row
 * if there was such a mark. What a mark contains never changes, so a reader needs no
 * transaction. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "store/sqlite_checksums.h"
#include "store/store_sqlite_internal.h"

enum { BUSY_MS = 10 * 1000 }; /* others wait while a connection recovers or ends the log */

/* The cache has 32 MiB. With secure_delete, SQLite also writes the pages that it frees, so
 * every page of the file has a checksum. */
#define WRITER                                                                                 \
    "PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; PRAGMA cache_size=-32768;"            \
    "PRAGMA wal_autocheckpoint=8192; PRAGMA secure_delete=ON;"                                 \
    "PRAGMA journal_size_limit=67108864; BEGIN IMMEDIATE;"
#define READS(value)                                                                           \
    [ROW_GET] = "SELECT " value " FROM entries WHERE key = ?1",                                \
    [ROW_SCAN] = "SELECT key, " value " FROM entries WHERE key >= ?1 AND key < ?2 ORDER BY 1", \
    [ROW_SCAN_BACK] =                                                                          \
        "SELECT key, " value " FROM entries WHERE key >= ?1 AND key < ?2 ORDER BY 1 DESC"
#define ERASE "DELETE FROM entries WHERE key = ?1"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): READS() joins literals on purpose */
static const struct store_dialect plain = {
    .flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
    .setup = "PRAGMA locking_mode=EXCLUSIVE;" WRITER
             "CREATE TABLE IF NOT EXISTS entries(key BLOB PRIMARY KEY, value BLOB) "
             "WITHOUT ROWID",
    .sql = {READS("value"), [ROW_PUT] = "INSERT OR REPLACE INTO entries VALUES(?1, ?2)",
            [ROW_ERASE] = ERASE},
};
static const struct store_dialect with_history = {
    .flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
    .setup = WRITER "CREATE TABLE IF NOT EXISTS entries(key BLOB PRIMARY KEY, since INTEGER, "
                    "value BLOB) WITHOUT ROWID;"
                    "CREATE TABLE IF NOT EXISTS history(key BLOB, since INTEGER, value BLOB, "
                    "PRIMARY KEY(key, since)) WITHOUT ROWID;"
                    "CREATE TABLE IF NOT EXISTS marks(number INTEGER PRIMARY KEY)",
    .sql = {READS("value"), [ROW_PUT] = "INSERT OR REPLACE INTO entries VALUES(?1, ?3, ?2)",
            [ROW_ERASE] = ERASE, [ROW_ADD] = "INSERT OR IGNORE INTO entries VALUES(?1, ?3, ?2)",
            [ROW_REMEMBER] = "INSERT OR IGNORE INTO history "
                             "SELECT * FROM entries WHERE key = ?1 AND since < ?3"},
};
static const struct store_dialect reader = {
    .flags = SQLITE_OPEN_READONLY,
    .setup = "PRAGMA cache_size=-1024",
    .sql = {READS("CASE WHEN since < ?3 THEN value ELSE (SELECT old.value FROM history AS old "
                  "WHERE old.key = entries.key AND old.since < ?3 "
                  "ORDER BY old.since DESC LIMIT 1) END")},
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

/* ---- opening and closing ---- */

void store_sqlite_close(struct store *store)
{
    static const char *const suffixes[] = {"", "-wal", "-shm"};
    struct store_sqlite *self = (struct store_sqlite *)store;
    const bool deletes = self->damaged && self->dialect != &reader;
    char path[PATH_MAX + sizeof "-wal"];

    for (size_t i = 0; i < ROW_SCAN; i++) (void)sqlite3_finalize(self->statements[i]);
    (void)sqlite3_close(self->db);
    /* If the process ends in between, SQLite deletes the log of the missing database. */
    for (size_t i = 0; deletes && i < sizeof suffixes / sizeof *suffixes; i++) {
        (void)snprintf(path, sizeof path, "%s%s", self->path, suffixes[i]);
        (void)unlink(path);
    }
    free(self->path);
    free(self);
}

static int prepare(struct store_sqlite *self)
{
    int reserved = CHECKSUMS_RESERVED_SIZE, code = SQLITE_OK;
    char page_size[32];

    (void)sqlite3_extended_result_codes(self->db, 1);
    if (self->dialect != &plain) (void)sqlite3_busy_timeout(self->db, BUSY_MS);
    if (self->dialect != &reader) {
        (void)snprintf(page_size, sizeof page_size, "PRAGMA page_size=%d", CHECKSUMS_PAGE_SIZE);
        code = store_sqlite_execute(self, page_size);
        if (code == SQLITE_OK)
            code =
                sqlite3_file_control(self->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
    }
    if (code == SQLITE_OK) code = store_sqlite_execute(self, self->dialect->setup);
    for (size_t i = 0; i < ROW_SCAN && code == SQLITE_OK; i++)
        if (self->dialect->sql[i] != NULL)
            code = sqlite3_prepare_v2(self->db, self->dialect->sql[i], -1, &self->statements[i],
                                      NULL);
    return code;
}

static enum tally_err open_as(const struct store_dialect *dialect, const char *path,
                              struct store_alarm alarm, struct store **ret_store,
                              struct tally_diag *diag)
{
    struct store_sqlite *self = calloc(1, sizeof *self);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (self == NULL) return err;
    store_begin(&self->store, &store_sqlite_ops);
    self->dialect = dialect;
    self->alarm = alarm;
    self->path = strdup(path);
    self->mark = dialect == &reader ? INT64_MAX : 0;
    if (dialect != &reader) self->store.path = self->path;
    if (self->path != NULL) {
        const int code = sqlite3_open_v2(
            path, &self->db, dialect->flags | SQLITE_OPEN_FULLMUTEX, checksums_vfs());

        if (self->db != NULL)
            err = store_sqlite_finish(store_sqlite_lock(&self->store),
                                      code == SQLITE_OK ? prepare(self) : code, diag);
    }
    if (err == TALLY_OK) err = store_sqlite_begin(self, diag);
    if (err == TALLY_OK && dialect == &with_history)
        err = store_sqlite_seek(&self->store, 0, INT64_MAX, diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) {
        store_close(&self->store);
        return err;
    }
    *ret_store = &self->store;
    return TALLY_OK;
}

enum tally_err store_sqlite_open(const char *path, struct store **ret_store,
                                 struct tally_diag *diag)
{
    return open_as(&plain, path, (struct store_alarm){0}, ret_store, diag);
}

enum tally_err store_sqlite_open_history(const char *path, struct store **ret_store,
                                         struct tally_diag *diag)
{
    return open_as(&with_history, path, (struct store_alarm){0}, ret_store, diag);
}

enum tally_err store_sqlite_open_reader(const char *path, struct store_alarm alarm,
                                        struct store **ret_store, struct tally_diag *diag)
{
    return open_as(&reader, path, alarm, ret_store, diag);
}

void store_sqlite_discard(struct store *store)
{
    ASSERT(store->ops == &store_sqlite_ops);
    ((struct store_sqlite *)store)->damaged = true;
}

/* ---- commits and marks ---- */

enum tally_err store_sqlite_commit(struct store *store, struct tally_diag *diag)
{
    ASSERT(store->ops == &store_sqlite_ops);
    struct store_sqlite *self = store_sqlite_lock(store);

    return store_sqlite_finish(self, store_sqlite_execute(self, "COMMIT; BEGIN IMMEDIATE"),
                               diag);
}

enum tally_err store_sqlite_mark(struct store *store, uint64_t number, struct tally_diag *diag)
{
    struct store_sqlite *self = store_sqlite_lock(store);
    char sql[64];

    ASSERT(self->dialect == &with_history && number > self->mark);
    (void)snprintf(sql, sizeof sql, "INSERT INTO marks VALUES(%" PRIu64 ")", number);
    self->mark = number;
    return store_sqlite_finish(self, store_sqlite_execute(self, sql), diag);
}

uint64_t store_sqlite_marked(const struct store *store)
{
    return ((const struct store_sqlite *)store)->mark;
}

enum tally_err store_sqlite_seek(struct store *store, uint64_t least, uint64_t most,
                                 struct tally_diag *diag)
{
    static const char sql[] =
        "SELECT number FROM marks WHERE number BETWEEN ? AND ? ORDER BY 1 DESC LIMIT 1";
    struct store_sqlite *self = store_sqlite_lock(store);
    sqlite3_stmt *statement = NULL;
    int code = sqlite3_prepare_v2(self->db, sql, -1, &statement, NULL);

    if (code == SQLITE_OK) {
        (void)sqlite3_bind_int64(statement, 1, (sqlite3_int64)least);
        (void)sqlite3_bind_int64(statement, 2, (sqlite3_int64)most);
        code = sqlite3_step(statement);
    }
    if (code == SQLITE_ROW) self->mark = (uint64_t)sqlite3_column_int64(statement, 0);
    (void)sqlite3_finalize(statement);
    const enum tally_err err = store_sqlite_finish(self, code, diag);

    return code == SQLITE_DONE ? TALLY_E_NOT_FOUND : err;
}
