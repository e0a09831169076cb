/* One table holds everything. A row's key is a byte for the family, or for the block log,
 * followed by the store's key. */
#include "store/store_sqlite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "store/store_sqlite_internal.h"

enum { BLOCKS = STORE_FAMILIES, ROW_KEY_SIZE_MAX = 1 + 512 + 1 };

struct row_key {
    uint8_t data[ROW_KEY_SIZE_MAX];
    int size;
};

struct store_sqlite *store_sqlite_lock(struct store *store)
{
    struct store_sqlite *self = (struct store_sqlite *)store;

    sqlite3_mutex_enter(sqlite3_db_mutex(self->db));
    return self;
}

enum tally_err store_sqlite_finish(struct store_sqlite *self, int code, struct tally_diag *diag)
{
    const int kind = code & 0xff;
    enum tally_err err = TALLY_E_IO;

    if (code == SQLITE_OK || code == SQLITE_ROW || code == SQLITE_DONE) {
        err = TALLY_OK;
    } else if (self->damaged || code == SQLITE_IOERR_DATA || kind == SQLITE_CORRUPT ||
               kind == SQLITE_NOTADB || kind == SQLITE_ERROR) {
        tally_diag_set(diag, "%s is damaged", self->path);
        self->damaged = true;
        if (self->alarm.flag != NULL) atomic_store(self->alarm.flag, self->alarm.value);
        err = TALLY_E_CORRUPT;
    } else if (kind == SQLITE_BUSY) {
        tally_diag_set(diag, "%s is in use by another process", self->path);
        err = TALLY_E_CONFLICT;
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

int store_sqlite_execute(const struct store_sqlite *self, const char *sql)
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

static int put_row(const struct store_sqlite *self, int family, const struct store_put *put)
{
    struct row_key key;

    make_key(family, put->key, &key);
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
    struct store_sqlite *self = store_sqlite_lock(store);
    int code = SQLITE_OK;

    for (size_t i = 0; i < puts_count && code == SQLITE_OK; i++)
        code = put_row(self, (int)puts[i].family, &puts[i]);
    return store_sqlite_finish(self, code, diag);
}

static enum tally_err get_row(struct store *store, enum store_family family, struct bytes key,
                              struct store_value *ret_value, struct tally_diag *diag)
{
    struct store_sqlite *self = store_sqlite_lock(store);
    sqlite3_stmt *get = self->statements[ROW_GET];
    struct row_key row_key;
    struct bytes value;

    make_key((int)family, key, &row_key);
    bind_key(get, 1, &row_key);
    bind_mark(self, get);
    int code = step(self, get);
    if (code == SQLITE_ROW && sqlite3_column_type(get, 0) == SQLITE_NULL) code = SQLITE_DONE;
    if (code == SQLITE_ROW) {
        uint8_t *copy = column(get, 0, &value) ? malloc(value.size + 1) : NULL;

        if (copy == NULL) {
            code = SQLITE_NOMEM;
        } else {
            memcpy(copy, value.data, value.size);
            *ret_value = (struct store_value){.data = copy, .size = value.size, .handle = copy};
        }
    }
    (void)sqlite3_reset(get);
    const enum tally_err err = store_sqlite_finish(self, code, diag);

    return code == SQLITE_DONE ? TALLY_E_NOT_FOUND : err;
}

/* Visit the keys from `start` on that begin with `prefix`, in the order of the statement. */
static enum tally_err visit_rows(struct store *store, enum statement which, int family,
                                 struct bytes prefix, struct bytes start, store_visit *visit,
                                 void *context, struct tally_diag *diag)
{
    struct store_sqlite *self = store_sqlite_lock(store);
    sqlite3_stmt *statement = NULL;
    struct row_key first, end;
    struct bytes key, value;
    int code = sqlite3_prepare_v2(self->db, self->dialect->sql[which], -1, &statement, NULL);

    if (code != SQLITE_OK) return store_sqlite_finish(self, code, diag);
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
    (void)sqlite3_finalize(statement);
    return store_sqlite_finish(self, code, diag);
}

static enum tally_err scan_rows(struct store *store, enum store_family family,
                                struct bytes prefix, struct bytes from, store_visit *visit,
                                void *context, struct tally_diag *diag)
{
    return visit_rows(store, ROW_SCAN, (int)family, prefix,
                      bytes_compare(from, prefix) > 0 ? from : prefix, visit, context, diag);
}

static enum tally_err scan_rows_back(struct store *store, enum store_family family,
                                     struct bytes prefix, store_visit *visit, void *context,
                                     struct tally_diag *diag)
{
    return visit_rows(store, ROW_SCAN_BACK, (int)family, prefix, prefix, visit, context, diag);
}

static enum tally_err clear_rows(struct store *store, struct tally_diag *diag)
{
    struct store_sqlite *self = store_sqlite_lock(store);
    char sql[64];

    (void)snprintf(sql, sizeof sql, "DELETE FROM entries WHERE key < x'%02x'", BLOCKS);
    return store_sqlite_finish(self, store_sqlite_execute(self, sql), diag);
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
    struct store_sqlite *self = store_sqlite_lock(store);
    const int code = put_row(self, BLOCKS, &put);

    free(framed);
    return store_sqlite_finish(self, code, diag);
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

static void forget_pages(struct store *store)
{
    (void)sqlite3_db_release_memory(((struct store_sqlite *)store)->db);
}

static void spare_no_space(struct store *store, bool spare)
{
    (void)store; /* there are no compactions */
    (void)spare;
}

const struct store_ops store_sqlite_ops = {
    .close = store_sqlite_close,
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

enum tally_err store_sqlite_begin(struct store_sqlite *self, struct tally_diag *diag)
{
    return scan_rows_back(&self->store, STORE_FAMILIES, (struct bytes){0}, take_last,
                          &self->store, diag);
}
