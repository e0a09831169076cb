/* One table holds everything. A row's key is a byte for the family, or for the block log,
 * followed by the store's key. */
#include "store/store_sqlite.h"

#include <limits.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "store/sqlite_checksums.h"
#include "store/store_internal.h"

enum { BLOCKS = STORE_FAMILIES, ROW_KEY_SIZE_MAX = 1 + 512 + 1 };

/* The cache has 32 MiB. With secure_delete, SQLite also writes the pages that it frees, so
 * every page of the file has a checksum. */
static const char setup[] =
    "PRAGMA locking_mode=EXCLUSIVE; PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL;"
    "PRAGMA cache_size=-32768; PRAGMA wal_autocheckpoint=8192; PRAGMA secure_delete=ON;"
    "PRAGMA journal_size_limit=67108864; BEGIN IMMEDIATE;"
    "CREATE TABLE IF NOT EXISTS entries(key BLOB PRIMARY KEY, value BLOB) WITHOUT ROWID";

/* The connection's own recursive mutex guards the statements and `damaged`. */
struct store_sqlite {
    struct store store;
    sqlite3 *db;
    sqlite3_stmt *get, *put, *erase;
    bool damaged;
    bool failed; /* SQLite may have rolled the transaction back, so nothing more is done */
};

struct row_key {
    uint8_t data[ROW_KEY_SIZE_MAX];
    int size;
};

static struct store_sqlite *locked(struct store *store)
{
    struct store_sqlite *self = (struct store_sqlite *)store;

    sqlite3_mutex_enter(sqlite3_db_mutex(self->db));
    return self;
}

/* Unlock the store, and translate SQLite's result code. */
static enum tally_err finish(struct store_sqlite *self, int code, struct tally_diag *diag)
{
    const int kind = code & 0xff;
    enum tally_err err = TALLY_E_IO;

    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) {
        err = TALLY_OK;
    } else if (self->damaged || code == SQLITE_IOERR_DATA || kind == SQLITE_CORRUPT ||
               kind == SQLITE_NOTADB || kind == SQLITE_ERROR) {
        tally_diag_set(diag, "%s is damaged", self->store.path);
        self->damaged = true;
        err = TALLY_E_CORRUPT;
    } else if (kind == SQLITE_BUSY) {
        tally_diag_set(diag, "%s is in use by another process", self->store.path);
        err = TALLY_E_CONFLICT;
    } else {
        tally_diag_set(diag, "%s: %s", self->store.path, sqlite3_errstr(code));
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

static int execute(const struct store_sqlite *self, const char *sql)
{
    return self->failed ? SQLITE_ABORT : sqlite3_exec(self->db, sql, NULL, NULL, NULL);
}

static void make_key(int family, struct bytes key, struct row_key *ret_key)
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

/* ---- rows ---- */

static int put_row(const struct store_sqlite *self, int family, const struct store_put *put)
{
    sqlite3_stmt *statement = put->erase ? self->erase : self->put;
    struct row_key key;
    int code = SQLITE_OK;

    make_key(family, put->key, &key);
    bind_key(statement, 1, &key);
    if (!put->erase)
        code =
            sqlite3_bind_blob64(statement, 2, put->value.data, put->value.size, SQLITE_STATIC);
    if (code == SQLITE_OK) code = step(self, statement);
    (void)sqlite3_reset(statement);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

static enum tally_err put_rows(struct store *store, const struct store_put *puts,
                               size_t puts_count, struct tally_diag *diag)
{
    struct store_sqlite *self = locked(store);
    int code = SQLITE_OK;

    for (size_t i = 0; i < puts_count && code == SQLITE_OK; i++)
        code = put_row(self, (int)puts[i].family, &puts[i]);
    return finish(self, code, diag);
}

static enum tally_err get_row(struct store *store, enum store_family family, struct bytes key,
                              struct store_value *ret_value, struct tally_diag *diag)
{
    struct store_sqlite *self = locked(store);
    struct row_key row_key;
    struct bytes value;

    make_key((int)family, key, &row_key);
    bind_key(self->get, 1, &row_key);
    int code = step(self, self->get);
    if (code == SQLITE_ROW) {
        uint8_t *copy = column(self->get, 0, &value) ? malloc(value.size + 1) : NULL;

        if (copy == NULL) {
            code = SQLITE_NOMEM;
        } else {
            memcpy(copy, value.data, value.size);
            *ret_value = (struct store_value){.data = copy, .size = value.size, .handle = copy};
        }
    }
    (void)sqlite3_reset(self->get);
    const enum tally_err err = finish(self, code, diag);

    return code == SQLITE_DONE ? TALLY_E_NOT_FOUND : err;
}

/* Visit the keys from `start` on that begin with `prefix`, in the order that `sql` gives. */
static enum tally_err visit_rows(struct store *store, const char *sql, int family,
                                 struct bytes prefix, struct bytes start, store_visit *visit,
                                 void *context, struct tally_diag *diag)
{
    struct store_sqlite *self = locked(store);
    sqlite3_stmt *statement = NULL;
    struct row_key first, end;
    struct bytes key, value;
    int code = sqlite3_prepare_v2(self->db, sql, -1, &statement, NULL);

    if (code != SQLITE_OK) return finish(self, code, diag);
    make_key(family, start, &first);
    make_key(family, prefix, &end);
    while (end.size > 1 && end.data[end.size - 1] == UINT8_MAX) end.size--;
    end.data[end.size - 1]++;
    bind_key(statement, 1, &first);
    bind_key(statement, 2, &end);
    for (code = step(self, statement); code == SQLITE_ROW; code = step(self, statement)) {
        if (!column(statement, 0, &key) || !column(statement, 1, &value)) code = SQLITE_NOMEM;
        if (code != SQLITE_ROW || !visit(context, bytes_of(key.data + 1, key.size - 1), value))
            break;
    }
    (void)sqlite3_finalize(statement);
    return finish(self, code, diag);
}

#define SELECT_RANGE "SELECT key, value FROM entries WHERE key >= ? AND key < ? ORDER BY key"

static enum tally_err scan_rows(struct store *store, enum store_family family,
                                struct bytes prefix, struct bytes from, store_visit *visit,
                                void *context, struct tally_diag *diag)
{
    return visit_rows(store, SELECT_RANGE, (int)family, prefix,
                      bytes_compare(from, prefix) > 0 ? from : prefix, visit, context, diag);
}

static enum tally_err scan_rows_back(struct store *store, enum store_family family,
                                     struct bytes prefix, store_visit *visit, void *context,
                                     struct tally_diag *diag)
{
    return visit_rows(store, SELECT_RANGE " DESC", (int)family, prefix, prefix, visit, context,
                      diag);
}

static enum tally_err clear_rows(struct store *store, struct tally_diag *diag)
{
    struct store_sqlite *self = locked(store);
    char sql[64];

    (void)snprintf(sql, sizeof sql, "DELETE FROM entries WHERE key < x'%02x'", BLOCKS);
    return finish(self, execute(self, sql), diag);
}

/* ---- blocks ---- */

static struct bytes block_key(uint64_t index, uint8_t ret_key[8])
{
    struct bytes_writer writer = bytes_writer(ret_key, 8);

    bytes_put_u64(&writer, index);
    return bytes_of(ret_key, 8);
}

static enum tally_err put_block(struct store *store, const struct store_block *block,
                                struct tally_diag *diag)
{
    const size_t size = STORE_FRAME_SIZE + block->data.size;
    uint8_t *framed = malloc(size), key[8];

    if (framed == NULL) return TALLY_E_NO_MEMORY;
    store_frame(store, block->index, block->data, framed);
    if (block->data.size > 0)
        memcpy(framed + STORE_FRAME_SIZE, block->data.data, block->data.size);
    const struct store_put put = {.key = block_key(block->index, key),
                                  .value = bytes_of(framed, size)};
    struct store_sqlite *self = locked(store);
    const int code = put_row(self, BLOCKS, &put);

    free(framed);
    return finish(self, code, diag);
}

static enum tally_err append_blocks(struct store *store, const struct store_append *append,
                                    uint64_t last, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    ASSERT(append->truncate_from == 0 || append->truncate_from > last);
    for (size_t i = 0; i < append->blocks_count && err == TALLY_OK; i++)
        err = put_block(store, &append->blocks[i], diag);
    return err;
}

static enum tally_err read_blocks(struct store *store, struct store_collect *collect,
                                  struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (bool more = true; more && err == TALLY_OK;) {
        struct store_value value = {.data = NULL};
        uint8_t key[8];

        err = get_row(store, STORE_FAMILIES, block_key(collect->from + collect->count, key),
                      &value, diag);
        if (err == TALLY_OK)
            err = store_collect_add(collect, bytes_of(value.data, value.size), &more, diag);
        store_value_free(&value);
    }
    return err == TALLY_E_NOT_FOUND ? TALLY_E_CORRUPT : err;
}

static bool take_last(void *context, struct bytes key, struct bytes value)
{
    struct bytes_reader reader = bytes_reader(key.data, key.size);

    (void)value;
    ((struct store *)context)->last = bytes_get_u64(&reader);
    return false;
}

/* ---- opening and closing ---- */

static void forget_pages(struct store *store)
{
    (void)sqlite3_db_release_memory(((struct store_sqlite *)store)->db);
}

static void spare_no_space(struct store *store, bool spare)
{
    (void)store; /* there are no compactions */
    (void)spare;
}

static void close_file(struct store *store)
{
    struct store_sqlite *self = (struct store_sqlite *)store;
    char log[PATH_MAX + sizeof "-wal"];

    (void)sqlite3_finalize(self->get);
    (void)sqlite3_finalize(self->put);
    (void)sqlite3_finalize(self->erase);
    (void)sqlite3_close(self->db);
    /* If the process ends between the two, SQLite deletes the log of the missing database. */
    if (self->damaged) {
        (void)snprintf(log, sizeof log, "%s-wal", store->path);
        (void)unlink(store->path);
        (void)unlink(log);
    }
    free(store->path);
    free(self);
}

static const struct store_ops ops = {
    .close = close_file,
    .append = append_blocks,
    .repair = put_block,
    .read = read_blocks,
    .put = put_rows,
    .clear = clear_rows,
    .get = get_row,
    .scan = scan_rows,
    .scan_back = scan_rows_back,
    .forget = forget_pages,
    .spare_space = spare_no_space,
};

static int prepare(struct store_sqlite *self)
{
    int reserved = CHECKSUMS_RESERVED_SIZE;
    char page_size[32];

    (void)sqlite3_extended_result_codes(self->db, 1);
    (void)snprintf(page_size, sizeof page_size, "PRAGMA page_size=%d", CHECKSUMS_PAGE_SIZE);
    int code = execute(self, page_size);

    if (code == SQLITE_OK)
        code = sqlite3_file_control(self->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved);
    if (code == SQLITE_OK) code = execute(self, setup);
    if (code == SQLITE_OK)
        code = sqlite3_prepare_v2(self->db, "SELECT value FROM entries WHERE key = ?", -1,
                                  &self->get, NULL);
    if (code == SQLITE_OK)
        code = sqlite3_prepare_v2(self->db, "INSERT OR REPLACE INTO entries VALUES(?, ?)", -1,
                                  &self->put, NULL);
    if (code == SQLITE_OK)
        code = sqlite3_prepare_v2(self->db, "DELETE FROM entries WHERE key = ?", -1,
                                  &self->erase, NULL);
    return code;
}

enum tally_err store_sqlite_open(const char *path, struct store **ret_store,
                                 struct tally_diag *diag)
{
    const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_FULLMUTEX;
    struct store_sqlite *self = calloc(1, sizeof *self);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (self == NULL) return err;
    store_begin(&self->store, &ops);
    self->store.path = strdup(path);
    if (self->store.path != NULL) {
        const int code = sqlite3_open_v2(path, &self->db, flags, checksums_vfs());

        if (self->db != NULL)
            err = finish(locked(&self->store), code == SQLITE_OK ? prepare(self) : code, diag);
    }
    if (err == TALLY_OK)
        err = scan_rows_back(&self->store, STORE_FAMILIES, (struct bytes){0}, take_last,
                             &self->store, diag);
    if (err != TALLY_OK) {
        store_close(&self->store);
        return err;
    }
    *ret_store = &self->store;
    return TALLY_OK;
}

enum tally_err store_sqlite_commit(struct store *store, struct tally_diag *diag)
{
    ASSERT(store->ops == &ops);
    struct store_sqlite *self = locked(store);

    return finish(self, execute(self, "COMMIT; BEGIN IMMEDIATE"), diag);
}

void store_sqlite_discard(struct store *store)
{
    ASSERT(store->ops == &ops);
    ((struct store_sqlite *)store)->damaged = true;
}
