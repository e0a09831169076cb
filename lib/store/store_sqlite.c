/* One table holds everything. A row's key is a byte for the family, or for the block log,
 * followed by the store's key. A writer always has a transaction open. After an error SQLite
 * may have rolled it back, so the store refuses all further statements, and nothing partial
 * is committed.
 *
 * SQLite does not detect most damage to a page, and a damaged B-tree page can hide a key. A
 * VFS therefore stores a checksum of each page and its position in the reserved bytes at the
 * page's end. A read of a damaged, misplaced or missing page fails with SQLITE_IOERR_DATA.
 * The write-ahead log has SQLite's own checksums and passes through unchanged. */
#include "store/store_sqlite.h"

#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <sqlite3.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/scratch.h"
#include "crypto/hash.h"
#include "store/store_changes.h"
#include "store/store_internal.h"

/* ---- the VFS that checks pages --------------------------------------------------------- */

enum {
    CONTENT_SIZE = CHECKSUMS_PAGE_SIZE - CHECKSUMS_RESERVED_SIZE,
    HEADER_SIZE = 100,    /* of the database file */
    HEADER_RESERVED = 20, /* the offset of its count of reserved bytes */
};

static sqlite3_vfs *system_vfs;
static sqlite3_vfs vfs;

/* The system's file follows ours in the same allocation, and then a temporary file's name. */
static sqlite3_file *inner(sqlite3_file *file)
{
    return file + 1;
}

static int read_checked(sqlite3_file *file, void *to, int size, sqlite3_int64 at)
{
    const int skip = (int)(at % CHECKSUMS_PAGE_SIZE);
    uint8_t page[CHECKSUMS_PAGE_SIZE], checksum[CHECKSUMS_RESERVED_SIZE];

    /* SQLite looks at the header before recovery has repaired a torn first page. */
    if (at + size <= HEADER_SIZE)
        return inner(file)->pMethods->xRead(inner(file), to, size, at);
    if (skip + size > CHECKSUMS_PAGE_SIZE) return SQLITE_IOERR_DATA;
    const int code = inner(file)->pMethods->xRead(inner(file), page, sizeof page, at - skip);

    if (code != SQLITE_OK) return code == SQLITE_IOERR_SHORT_READ ? SQLITE_IOERR_DATA : code;
    hash_short((uint64_t)(at - skip), page, CONTENT_SIZE, checksum);
    if (memcmp(checksum, page + CONTENT_SIZE, sizeof checksum) != 0) return SQLITE_IOERR_DATA;
    memcpy(to, page + skip, (size_t)size);
    return SQLITE_OK;
}

static int write_checked(sqlite3_file *file, const void *from, int size, sqlite3_int64 at)
{
    uint8_t page[CHECKSUMS_PAGE_SIZE];

    if (size != CHECKSUMS_PAGE_SIZE || at % CHECKSUMS_PAGE_SIZE != 0) return SQLITE_IOERR_DATA;
    memcpy(page, from, CONTENT_SIZE);
    if (at == 0 && page[HEADER_RESERVED] != CHECKSUMS_RESERVED_SIZE) return SQLITE_IOERR_DATA;
    hash_short((uint64_t)at, page, CONTENT_SIZE, page + CONTENT_SIZE);
    return inner(file)->pMethods->xWrite(inner(file), page, size, at);
}

/* The other methods only forward the call. */

static int close_file(sqlite3_file *file)
{
    return inner(file)->pMethods->xClose(inner(file));
}

static int truncate_file(sqlite3_file *file, sqlite3_int64 size)
{
    return inner(file)->pMethods->xTruncate(inner(file), size);
}

static int sync_file(sqlite3_file *file, int flags)
{
    return inner(file)->pMethods->xSync(inner(file), flags);
}

static int get_size(sqlite3_file *file, sqlite3_int64 *ret_size)
{
    return inner(file)->pMethods->xFileSize(inner(file), ret_size);
}

static int lock_file(sqlite3_file *file, int level)
{
    return inner(file)->pMethods->xLock(inner(file), level);
}

static int unlock_file(sqlite3_file *file, int level)
{
    return inner(file)->pMethods->xUnlock(inner(file), level);
}

static int check_lock(sqlite3_file *file, int *ret_reserved)
{
    return inner(file)->pMethods->xCheckReservedLock(inner(file), ret_reserved);
}

static int control_file(sqlite3_file *file, int operation, void *argument)
{
    return inner(file)->pMethods->xFileControl(inner(file), operation, argument);
}

static int get_sector_size(sqlite3_file *file)
{
    return inner(file)->pMethods->xSectorSize(inner(file));
}

static int get_characteristics(sqlite3_file *file)
{
    return inner(file)->pMethods->xDeviceCharacteristics(inner(file));
}

static int map_shared(sqlite3_file *file, int region, int size, int extend,
                      void volatile **ret_memory)
{
    return inner(file)->pMethods->xShmMap(inner(file), region, size, extend, ret_memory);
}

static int lock_shared(sqlite3_file *file, int offset, int count, int flags)
{
    return inner(file)->pMethods->xShmLock(inner(file), offset, count, flags);
}

static void order_shared(sqlite3_file *file)
{
    inner(file)->pMethods->xShmBarrier(inner(file));
}

static int unmap_shared(sqlite3_file *file, int delete)
{
    return inner(file)->pMethods->xShmUnmap(inner(file), delete);
}

/* Version 2 has the shared index of a write-ahead log, but no memory mapping of pages, which
 * would bypass the checksums. */
static const sqlite3_io_methods methods = {
    .iVersion = 2,
    .xClose = close_file,
    .xRead = read_checked,
    .xWrite = write_checked,
    .xTruncate = truncate_file,
    .xSync = sync_file,
    .xFileSize = get_size,
    .xLock = lock_file,
    .xUnlock = unlock_file,
    .xCheckReservedLock = check_lock,
    .xFileControl = control_file,
    .xSectorSize = get_sector_size,
    .xDeviceCharacteristics = get_characteristics,
    .xShmMap = map_shared,
    .xShmLock = lock_shared,
    .xShmBarrier = order_shared,
    .xShmUnmap = unmap_shared,
};

static int open_file(sqlite3_vfs *self, const char *name, sqlite3_file *file, int flags,
                     int *ret_flags)
{
    (void)self;
    if ((flags & (SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_TEMP_DB)) == 0)
        return system_vfs->xOpen(system_vfs, name, file, flags, ret_flags);
    file->pMethods = inner(file)->pMethods = NULL;
    /* SQLite would silently choose another directory. It unlinks the file as it opens it. */
    if (name == NULL) {
        char *path = memset((char *)inner(file) + system_vfs->szOsFile, 0, DISK_PATH_MAX);
        const int fd = scratch_named_file(scratch_disk_directory(), path);

        if (fd < 0) return SQLITE_CANTOPEN;
        (void)close(fd);
        name = path;
        flags &= ~SQLITE_OPEN_EXCLUSIVE;
    }
    const int code = system_vfs->xOpen(system_vfs, name, inner(file), flags, ret_flags);

    file->pMethods = inner(file)->pMethods == NULL ? NULL : &methods;
    return code;
}

static void register_vfs(void)
{
    system_vfs = sqlite3_vfs_find(NULL);
    ASSERT(system_vfs != NULL);
    vfs = *system_vfs;
    vfs.zName = "tally-checksums";
    vfs.szOsFile += (int)sizeof(sqlite3_file) + DISK_PATH_MAX;
    vfs.xOpen = open_file;
    (void)sqlite3_vfs_register(&vfs, 0);
}

/* ---- statements ------------------------------------------------------------------------ */

/* Parameter 1 is a key, 2 a value or the end of a range, and 3 the store's `mark`. A result
 * whose value is NULL counts as absent. */
enum statement {
    ROW_GET,
    ROW_PUT, /* with history: only for a key that exists */
    ROW_ERASE,
    ROW_ADD,      /* with history: inserts a row unless the key exists */
    ROW_REMEMBER, /* with history: keeps the row's value if a mark has it */
    ROW_SCAN,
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
    char *path; /* "" for a temporary store */
    sqlite3 *db;
    sqlite3_stmt *statements[ROW_STATEMENTS];
    uint64_t mark; /* store_sqlite_marked() */
    struct store_alarm alarm;
    struct store_changes *changes;
    size_t uncommitted; /* puts to a temporary store */
    bool damaged;
    bool failed; /* SQLite may have rolled the transaction back, so nothing more is done */
};

struct row_key {
    uint8_t data[1 + STORE_KEY_SIZE_MAX + 1];
    int size;
};

static struct store_sqlite *lock_store(struct store *store)
{
    struct store_sqlite *self = (struct store_sqlite *)store;

    sqlite3_mutex_enter(sqlite3_db_mutex(self->db));
    return self;
}

/* Unlock the store, and translate SQLite's result code. */
static enum tally_err unlock_with(struct store_sqlite *self, int code, struct tally_diag *diag)
{
    const int kind = code & 0xff;
    enum tally_err err = TALLY_E_IO;

    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) {
        err = TALLY_OK;
    } else if (self->path[0] == '\0' && kind != SQLITE_NOMEM) {
        const int cause = sqlite3_system_errno(self->db);

        err = scratch_failed(code == SQLITE_IOERR_DATA ? "it is damaged"
                             : cause != 0              ? strerror(cause)
                                                       : sqlite3_errstr(code),
                             diag);
    } else if (self->damaged || code == SQLITE_IOERR_DATA || kind == SQLITE_CORRUPT ||
               kind == SQLITE_NOTADB || kind == SQLITE_ERROR) {
        tally_diag_set(diag, "%s is damaged", self->path);
        self->damaged = true;
        if (self->alarm.flag != NULL) atomic_store(self->alarm.flag, self->alarm.value);
        err = TALLY_E_CORRUPT;
    } else if (kind == SQLITE_BUSY) {
        err = fail(diag, TALLY_E_CONFLICT, "%s is in use by another process", self->path);
    } else {
        tally_diag_set(diag, "%s: %s", self->path, sqlite3_errstr(code));
        if (kind == SQLITE_NOMEM) err = TALLY_E_NO_MEMORY;
    }
    if (err != TALLY_OK) self->failed = true;
    sqlite3_mutex_leave(sqlite3_db_mutex(self->db));
    return err;
}

static int step(const struct store_sqlite *self, sqlite3_stmt *statement)
{
    return self->failed ? SQLITE_ABORT : sqlite3_step(statement);
}

/* Returns SQLite's result code. */
static int execute(const struct store_sqlite *self, const char *sql)
{
    return self->failed ? SQLITE_ABORT : sqlite3_exec(self->db, sql, NULL, NULL, NULL);
}

static void make_key(enum store_family family, struct bytes key, struct row_key *ret_key)
{
    ASSERT(key.size + 1 < sizeof ret_key->data);
    ret_key->data[0] = (uint8_t)family;
    if (key.size > 0) memcpy(ret_key->data + 1, key.data, key.size);
    ret_key->size = (int)key.size + 1;
}

/* Binding without a copy cannot fail. */
static void bind_key(sqlite3_stmt *statement, int position, const struct row_key *key)
{
    (void)sqlite3_bind_blob(statement, position, key->data, key->size, SQLITE_STATIC);
}

/* Returns false if SQLite ran out of memory. */
static bool column(sqlite3_stmt *statement, int position, struct bytes *ret_bytes)
{
    const void *data = sqlite3_column_blob(statement, position);

    if (data == NULL && sqlite3_errcode(sqlite3_db_handle(statement)) == SQLITE_NOMEM)
        return false;
    *ret_bytes =
        bytes_of(data == NULL ? "" : data, (size_t)sqlite3_column_bytes(statement, position));
    return true;
}

/* ---- rows ------------------------------------------------------------------------------ */

enum { COMMIT_PUTS = 32768 };

/* A statement without that parameter ignores it. */
static void bind_mark(const struct store_sqlite *self, sqlite3_stmt *statement)
{
    if (sqlite3_bind_parameter_count(statement) >= 3)
        (void)sqlite3_bind_int64(statement, 3, (sqlite3_int64)self->mark);
}

static int write_row(const struct store_sqlite *self, enum statement which,
                     const struct row_key *key, const struct store_put *put)
{
    sqlite3_stmt *statement = self->statements[which];
    int code = SQLITE_OK;

    bind_key(statement, 1, key);
    bind_mark(self, statement);
    if (!put->erase)
        code =
            sqlite3_bind_blob64(statement, 2, put->value.data, put->value.size, SQLITE_STATIC);
    if (code == SQLITE_OK) code = step(self, statement);
    (void)sqlite3_reset(statement);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

static int put_row(const struct store_sqlite *self, const struct store_put *put)
{
    struct row_key key;

    make_key(put->family, put->key, &key);
    if (put->erase) return write_row(self, ROW_ERASE, &key, put);
    if (self->statements[ROW_ADD] == NULL) return write_row(self, ROW_PUT, &key, put);
    int code = write_row(self, ROW_ADD, &key, put);

    if (code != SQLITE_OK || sqlite3_changes(self->db) > 0) return code;
    code = write_row(self, ROW_REMEMBER, &key, put);
    return code == SQLITE_OK ? write_row(self, ROW_PUT, &key, put) : code;
}

static enum tally_err put_rows(struct store *store, const struct store_put *puts,
                               size_t puts_count, struct tally_diag *diag)
{
    struct store_sqlite *self = lock_store(store);
    int code = SQLITE_OK;

    for (size_t i = 0; i < puts_count && code == SQLITE_OK; i++) code = put_row(self, &puts[i]);
    store_changes_add(&self->changes, puts, puts_count);
    /* SQLite evicts clean pages first. Without commits, changed pages would fill the cache and
     * leave no space for the pages that are only read. */
    if (self->path[0] == '\0') self->uncommitted += puts_count;
    if (code == SQLITE_OK && self->uncommitted >= COMMIT_PUTS) {
        self->uncommitted = 0;
        code = execute(self, "COMMIT; BEGIN");
    }
    return unlock_with(self, code, diag);
}

static enum tally_err get_row(struct store *store, enum store_family family, struct bytes key,
                              struct store_value *ret_value, struct tally_diag *diag)
{
    struct store_sqlite *self = lock_store(store);
    sqlite3_stmt *get = self->statements[ROW_GET];
    struct row_key row_key;
    struct bytes value;

    make_key(family, key, &row_key);
    bind_key(get, 1, &row_key);
    bind_mark(self, get);
    int code = step(self, get);
    if (code == SQLITE_ROW && sqlite3_column_type(get, 0) == SQLITE_NULL) code = SQLITE_DONE;
    if (code == SQLITE_ROW &&
        (!column(get, 0, &value) || store_value_copy(value, ret_value) != TALLY_OK))
        code = SQLITE_NOMEM;
    (void)sqlite3_reset(get);
    const enum tally_err err = unlock_with(self, code, diag);

    return code == SQLITE_DONE ? TALLY_E_NOT_FOUND : err;
}

static enum tally_err scan_rows(struct store *store, enum store_family family,
                                struct bytes prefix, struct bytes start, bool back,
                                store_visit *visit, void *context, struct tally_diag *diag)
{
    const enum statement which = back ? ROW_SCAN_BACK : ROW_SCAN;
    struct store_sqlite *self = lock_store(store);
    sqlite3_stmt *statement = self->statements[which];
    /* A visitor may scan too, and then needs a statement of its own. */
    const bool nested = sqlite3_stmt_busy(statement) != 0;
    struct row_key first, end;
    struct bytes key, value;
    int code = SQLITE_OK;

    if (nested)
        code = sqlite3_prepare_v2(self->db, self->dialect->sql[which], -1, &statement, NULL);
    if (code != SQLITE_OK) return unlock_with(self, code, diag);
    make_key(family, start, &first);
    make_key(family, prefix, &end);
    while (end.size > 1 && end.data[end.size - 1] == UINT8_MAX) end.size--;
    end.data[end.size - 1]++;
    bind_key(statement, 1, &first);
    bind_key(statement, 2, &end);
    bind_mark(self, statement);
    for (code = step(self, statement); code == SQLITE_ROW; code = step(self, statement)) {
        if (sqlite3_column_type(statement, 1) == SQLITE_NULL) continue;
        if (!column(statement, 0, &key) || !column(statement, 1, &value)) code = SQLITE_NOMEM;
        if (code != SQLITE_ROW || !visit(context, bytes_of(key.data + 1, key.size - 1), value))
            break;
    }
    (void)(nested ? sqlite3_finalize(statement) : sqlite3_reset(statement));
    return unlock_with(self, code, diag);
}

/* ---- the SQL --------------------------------------------------------------------------- */

/* The tables have rowids, so their keys are in a separate index. Without that, large values
 * would fill the inner pages of the B-tree, and most new keys would split a page. A put updates
 * an existing row in place, which leaves the index unchanged. Files of releases up to 0.7.0
 * have the same columns in tables WITHOUT ROWID, so no statement may name the rowid.
 *
 * With history, a row also has `since`, the newest mark when it was written. Its value belongs
 * to every later mark, until the key is written again. The table `history` then takes the row
 * if there was such a mark. What a mark contains never changes, so a reader needs no
 * transaction. */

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
#define ENTRIES "CREATE TABLE IF NOT EXISTS entries(key BLOB PRIMARY KEY, value BLOB)"
#define PUT     "INSERT INTO entries VALUES(?1, ?2) ON CONFLICT(key) DO UPDATE SET value = ?2"
#define ERASE   "DELETE FROM entries WHERE key = ?1"

/* NOLINTBEGIN(bugprone-suspicious-missing-comma): READS() joins literals on purpose */
static const struct store_dialect plain = {
    .flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
    .setup = "PRAGMA locking_mode=EXCLUSIVE;" WRITER ENTRIES,
    .sql = {READS("value"), [ROW_PUT] = PUT, [ROW_ERASE] = ERASE},
};
static const struct store_dialect temporary = {
    .flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
    .setup = "PRAGMA journal_mode=OFF; PRAGMA secure_delete=ON; BEGIN;" ENTRIES,
    .sql = {READS("value"), [ROW_PUT] = PUT, [ROW_ERASE] = ERASE},
};
static const struct store_dialect with_history = {
    .flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE,
    .setup = WRITER "CREATE TABLE IF NOT EXISTS entries(key BLOB PRIMARY KEY, since INTEGER, "
                    "value BLOB);"
                    "CREATE TABLE IF NOT EXISTS history(key BLOB, since INTEGER, value BLOB, "
                    "PRIMARY KEY(key, since));"
                    "CREATE TABLE IF NOT EXISTS marks(number INTEGER PRIMARY KEY)",
    .sql =
        {READS("value"), [ROW_PUT] = "UPDATE entries SET since = ?3, value = ?2 WHERE key = ?1",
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

/* ---- opening and closing --------------------------------------------------------------- */

static void close_sqlite(struct store *store)
{
    static const char *const suffixes[] = {"", "-wal", "-shm"};
    struct store_sqlite *self = (struct store_sqlite *)store;
    const bool deletes = self->damaged && self->dialect != &reader;
    char path[PATH_MAX + sizeof "-wal"];

    for (size_t i = 0; i < ROW_STATEMENTS; i++) (void)sqlite3_finalize(self->statements[i]);
    (void)sqlite3_close(self->db);
    /* If the process ends in between, SQLite deletes the log of the missing database. */
    for (size_t i = 0; deletes && i < COUNT(suffixes); i++) {
        (void)snprintf(path, sizeof path, "%s%s", self->path, suffixes[i]);
        (void)unlink(path);
    }
    store_changes_release(self->changes);
    free(self->path);
    free(self);
}

static const struct store_ops ops = {
    .close = close_sqlite,
    .append = store_rows_append,
    .read = store_rows_read,
    .put = put_rows,
    .get = get_row,
    .scan = scan_rows,
};

static int prepare(struct store_sqlite *self)
{
    int reserved = CHECKSUMS_RESERVED_SIZE, code = SQLITE_OK;
    char page_size[32];

    (void)sqlite3_extended_result_codes(self->db, 1);
    if (self->dialect != &plain) (void)sqlite3_busy_timeout(self->db, BUSY_MS);
    if (self->dialect != &reader) {
        (void)snprintf(page_size, sizeof page_size, "PRAGMA page_size=%d", CHECKSUMS_PAGE_SIZE);
        code = execute(self, page_size);
        if (code == SQLITE_OK)
            code =
                sqlite3_file_control(self->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
    }
    if (code == SQLITE_OK) code = execute(self, self->dialect->setup);
    for (size_t i = 0; i < ROW_STATEMENTS && code == SQLITE_OK; i++)
        if (self->dialect->sql[i] != NULL)
            code = sqlite3_prepare_v2(self->db, self->dialect->sql[i], -1, &self->statements[i],
                                      NULL);
    return code;
}

static bool note_last_block(void *context, struct bytes key, struct bytes value)
{
    struct bytes_reader number = bytes_reader(key.data, key.size);

    (void)value;
    ((struct store *)context)->last = bytes_get_u64(&number);
    return false;
}

static enum tally_err open_as(const struct store_dialect *dialect, const char *path,
                              struct store_alarm alarm, struct store **ret_store,
                              struct tally_diag *diag)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct store_sqlite *self = calloc(1, sizeof *self);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (self == NULL) return err;
    (void)pthread_once(&once, register_vfs);
    store_begin(&self->store, &ops);
    self->dialect = dialect;
    self->alarm = alarm;
    self->path = strdup(path);
    self->mark = dialect == &reader ? INT64_MAX : 0;
    if (dialect != &reader && dialect != &temporary) self->store.path = self->path;
    if (self->path != NULL) {
        const int code =
            sqlite3_open_v2(path, &self->db, dialect->flags | SQLITE_OPEN_FULLMUTEX, vfs.zName);

        if (self->db != NULL)
            err = unlock_with(lock_store(&self->store),
                              code == SQLITE_OK ? prepare(self) : code, diag);
    }
    if (err == TALLY_OK)
        err = scan_rows(&self->store, STORE_FAMILIES, (struct bytes){0}, (struct bytes){0},
                        true, note_last_block, &self->store, diag);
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

enum tally_err store_sqlite_open_temporary(size_t cache_size, struct store **ret_store)
{
    struct store *store = NULL;
    char sql[64];
    enum tally_err err = open_as(&temporary, "", (struct store_alarm){0}, &store, NULL);

    if (err != TALLY_OK) return err;
    struct store_sqlite *self = lock_store(store);

    (void)snprintf(sql, sizeof sql, "PRAGMA cache_size=-%zu", cache_size / 1024);
    err = unlock_with(self, execute(self, sql), NULL);
    if (err == TALLY_OK)
        *ret_store = store;
    else
        store_close(store);
    return err;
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
    ASSERT(store->ops == &ops);
    ((struct store_sqlite *)store)->damaged = true;
}

/* ---- commits and marks ----------------------------------------------------------------- */

enum tally_err store_sqlite_commit(struct store *store, struct tally_diag *diag)
{
    ASSERT(store->ops == &ops);
    struct store_sqlite *self = lock_store(store);

    return unlock_with(self, execute(self, "COMMIT; BEGIN IMMEDIATE"), diag);
}

enum tally_err store_sqlite_mark(struct store *store, uint64_t number, struct tally_diag *diag)
{
    struct store_sqlite *self = lock_store(store);
    char sql[64];

    ASSERT(self->dialect == &with_history && number >= self->mark);
    (void)snprintf(sql, sizeof sql, "INSERT OR IGNORE INTO marks VALUES(%" PRIu64 ")", number);
    self->mark = number;
    store_changes_release(self->changes);
    self->changes = store_changes_open(number);
    return unlock_with(self, execute(self, sql), diag);
}

uint64_t store_sqlite_marked(const struct store *store)
{
    return ((const struct store_sqlite *)store)->mark;
}

const struct store_changes *store_sqlite_changes(const struct store *store)
{
    return ((const struct store_sqlite *)store)->changes;
}

enum tally_err store_sqlite_seek(struct store *store, uint64_t least, uint64_t most,
                                 struct tally_diag *diag)
{
    static const char sql[] =
        "SELECT number FROM marks WHERE number BETWEEN ? AND ? ORDER BY 1 DESC LIMIT 1";
    struct store_sqlite *self = lock_store(store);
    sqlite3_stmt *statement = NULL;
    int code = sqlite3_prepare_v2(self->db, sql, -1, &statement, NULL);

    if (code == SQLITE_OK) {
        (void)sqlite3_bind_int64(statement, 1, (sqlite3_int64)least);
        (void)sqlite3_bind_int64(statement, 2, (sqlite3_int64)most);
        code = sqlite3_step(statement);
    }
    if (code == SQLITE_ROW) self->mark = (uint64_t)sqlite3_column_int64(statement, 0);
    (void)sqlite3_finalize(statement);
    const enum tally_err err = unlock_with(self, code, diag);

    return code == SQLITE_DONE ? TALLY_E_NOT_FOUND : err;
}
