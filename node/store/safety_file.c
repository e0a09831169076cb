/* Every update has a sequence number, and the intact state with the largest one is valid,
 * whether it is in the file or in the journal. An update of the file goes to the area
 * sequence % 2, so it never overwrites the newer area, and memory changes only after the
 * sync.
 *
 * Invariants: the term and the cosigned size never decrease, and a vote never changes within
 * its term. A journal slot is used again only after the log that has its blocks was synced.
 * The file's size never changes. */
#include "store/safety_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "program/allocated.h"
#include "store/journal.h"

enum {
    SAFETY_FILE_VERSION = 1,
    LOG_SIZE = 8 + 4 + 8 + 8 + 32,
    DATA_SIZE = 1 + 8 + 32 + 4 + 8 + LOG_SIZE + 8 + 32, /* version, sequence, fields */
    PROMISE_SIZE = DATA_SIZE + 32, /* a copy without padding; starts each journal entry */
};

/* Set in the sequence number once a journal exists, so that losing the journal is detected. */
#define HAS_JOURNAL (UINT64_C(1) << 63)

/* The parsed file: its newest intact state, and the copies that need repair because they differ
 * from the newest intact copy in their area. */
struct safety_file_content {
    uint8_t file[SAFETY_FILE_SIZE];
    struct safety_file_data data;
    uint64_t sequence;
    bool found;
    bool differs[4]; /* in the order of the file */
    struct safety_file_blocks carried;
};

/* ---- reading --------------------------------------------------------------------------- */

/* Describe errno in `diag` and return TALLY_E_IO. */
static enum tally_err io_error(const char *doing, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "cannot %s the safety file (`witness`): %s", doing,
                strerror(errno));
}

static void read_pair(struct safety_file_content *content, unsigned slot)
{
    const uint8_t *const copies = content->file + (size_t)slot * SAFETY_FILE_PAIR_SIZE;
    struct safety_file_data data[2];
    uint64_t sequences[2] = {0, 0};
    bool whole[2];
    unsigned best;

    for (unsigned i = 0; i < 2; i++) {
        whole[i] = safety_file_decode(copies + (size_t)i * SAFETY_FILE_SLOT_SIZE, &data[i],
                                      &sequences[i]);
        if (whole[i] && sequences[i] % 2 != slot) whole[i] = false;
    }
    if (!whole[0] && !whole[1]) return; /* torn write: the other area is used */
    best = whole[1] && (!whole[0] || sequences[1] > sequences[0]) ? 1 : 0;
    content->differs[2 * slot + 1 - best] =
        !whole[1 - best] || sequences[1 - best] != sequences[best];
    if (content->found && sequences[best] < content->sequence) return;
    content->data = data[best];
    content->sequence = sequences[best];
    content->found = true;
}

static void journal_path_of(const char *path, char ret_path[PATH_MAX])
{
    const char *slash = strrchr(path, '/');

    (void)snprintf(ret_path, PATH_MAX, "%.*sjournal",
                   slash == NULL ? 0 : (int)(slash + 1 - path), path);
}

/* Append the blocks of an entry. */
static enum tally_err read_blocks(struct bytes entry, struct arena *arena,
                                  struct safety_file_blocks *blocks)
{
    struct bytes_reader reader = bytes_reader(entry.data, entry.size);

    (void)bytes_get(&reader, PROMISE_SIZE);
    for (;;) {
        const struct bytes block = bytes_get_sized(&reader, 4);

        if (reader.bad) return TALLY_OK;
        if (ARENA_APPEND(arena, blocks->items, blocks->count, block) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
    }
}

/* Adopt the entry's state if it is newer. Returns false if the entry has no valid state of
 * this node. */
static bool read_promise(struct bytes entry, struct safety_file_content *content)
{
    uint8_t slot[SAFETY_FILE_SLOT_SIZE] = {0};
    struct safety_file_data data;
    uint64_t sequence;

    if (entry.size >= PROMISE_SIZE) memcpy(slot, entry.data, PROMISE_SIZE);
    if (!safety_file_decode(slot, &data, &sequence) ||
        data.incarnation != content->data.incarnation)
        return false;
    if (sequence <= content->sequence) return true;
    content->data = data;
    content->sequence = sequence;
    return true;
}

/* Entries sort by age, because each starts with a version and a big-endian sequence
 * number. */
static int oldest_first(const void *a, const void *b)
{
    return bytes_compare(*(const struct bytes *)a, *(const struct bytes *)b);
}

static enum tally_err read_journal(const char *safety_file_path, struct arena *arena,
                                   struct safety_file_content *content, struct tally_diag *diag)
{
    struct journal_entries entries;
    struct safety_file_blocks carried = {0};
    char path[PATH_MAX];

    journal_path_of(safety_file_path, path);
    enum tally_err err = journal_read(path, arena, &entries, diag);
    if (err != TALLY_OK) return err;
    qsort(entries.items, entries.count, sizeof *entries.items, oldest_first);
    for (size_t i = 0; i < entries.count; i++) {
        err = read_blocks(entries.items[i], arena, &carried);
        if (err != TALLY_OK) return err;
        if (read_promise(entries.items[i], content)) continue;
        return fail(diag, TALLY_E_CORRUPT, "journal %s belongs to a different node", path);
    }
    content->carried = carried;
    return TALLY_OK;
}

/* Read the open file and its journal. The blocks live in `arena`. Errors: as
 * safety_file_read. */
static enum tally_err read_content(int fd, const char *path, struct arena *arena,
                                   struct safety_file_content *ret_content,
                                   struct tally_diag *diag)
{
    struct stat status;

    memset(ret_content, 0, sizeof *ret_content);
    if (fstat(fd, &status) != 0) return io_error("inspect", diag);
    /* A file of the wrong size is damaged even if it has an intact copy, because no update
     * changes the size and the missing part may have been newer. */
    if (status.st_size != SAFETY_FILE_SIZE)
        return fail(diag, TALLY_E_CORRUPT, "safety file %s has %lld bytes instead of %d", path,
                    (long long)status.st_size, SAFETY_FILE_SIZE);
    if (pread(fd, ret_content->file, SAFETY_FILE_SIZE, 0) != SAFETY_FILE_SIZE)
        return io_error("read", diag);
    read_pair(ret_content, 0);
    read_pair(ret_content, 1);
    if (ret_content->sequence >= HAS_JOURNAL)
        return read_journal(path, arena, ret_content, diag);
    if (ret_content->found) return TALLY_OK;
    return fail(diag, TALLY_E_CORRUPT,
                "safety file %s is damaged: none of its four copies is intact", path);
}

/* Errors: TALLY_E_NOT_FOUND, TALLY_E_IO. */
static enum tally_err open_fd(const char *path, int flags, int *ret_fd, struct tally_diag *diag)
{
    *ret_fd = open(path, flags | O_CLOEXEC);
    if (*ret_fd >= 0) return TALLY_OK;
    const enum tally_err err = errno == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;

    return fail(diag, err, "cannot open %s: %s", path, strerror(errno));
}

enum tally_err safety_file_read(const char *path, struct safety_file_data *ret_data,
                                unsigned *ret_damaged, struct tally_diag *diag)
{
    struct safety_file_content content;
    int fd = -1;
    enum tally_err err = open_fd(path, O_RDONLY, &fd, diag);

    if (err != TALLY_OK) return err;
    struct arena *arena = arena_or_stop();
    err = read_content(fd, path, arena, &content, diag);
    arena_close(arena);
    close(fd);
    if (err != TALLY_OK) return err;
    *ret_data = content.data;
    *ret_damaged = 0;
    for (unsigned i = 0; i < 4; i++) *ret_damaged += content.differs[i] ? 1 : 0;
    return TALLY_OK;
}

struct safety_file_data safety_file_remains(const char *path, uint64_t incarnation,
                                            struct arena *arena,
                                            struct safety_file_blocks *ret_carried)
{
    struct safety_file_content content = {.found = false};
    int fd = -1;

    if (open_fd(path, O_RDONLY, &fd, NULL) == TALLY_OK) {
        (void)read_content(fd, path, arena, &content, NULL);
        close(fd);
    }
    if (content.data.incarnation != incarnation) {
        content = (struct safety_file_content){.data.incarnation = incarnation};
        (void)read_journal(path, arena, &content, NULL);
    }
    *ret_carried = content.carried;
    return content.data;
}

/* ---- encoding and opening -------------------------------------------------------------- */

struct safety_file {
    int fd;
    /* The sequence number of the newest update. An update in the journal adds 2, so that the
     * newer of the two areas is always sequence % 2. */
    uint64_t sequence;
    unsigned repaired; /* copies repaired when it was opened */
    struct safety_file_data data;
    int journal_fd;      /* -1: the journal is not in use */
    size_t journal_slot; /* the next; JOURNAL_SLOTS: the log has to be synced first */
    struct arena *arena;
    struct safety_file_blocks carried; /* in the arena */
};

void safety_file_encode(const struct safety_file_data *data, uint64_t sequence,
                        uint8_t ret_slot[SAFETY_FILE_SLOT_SIZE])
{
    struct bytes_writer writer = bytes_writer(ret_slot, SAFETY_FILE_SLOT_SIZE);
    struct tally_hash hash;

    memset(ret_slot, 0, SAFETY_FILE_SLOT_SIZE);
    bytes_put_u8(&writer, SAFETY_FILE_VERSION);
    bytes_put_u64(&writer, sequence);
    bytes_put(&writer, data->ledger_id.bytes, 32);
    bytes_put_u32(&writer, data->node_id);
    bytes_put_u64(&writer, data->incarnation);
    bytes_put_u64(&writer, data->log.term);
    bytes_put_u32(&writer, data->log.vote);
    bytes_put_u64(&writer, data->log.last_index);
    bytes_put_u64(&writer, data->log.last_term);
    bytes_put(&writer, data->log.last_hash.bytes, 32);
    bytes_put_u64(&writer, data->signed_size);
    bytes_put(&writer, data->signed_root.bytes, 32);
    ASSERT(!writer.bad && writer.at == DATA_SIZE);
    hash_tagged("tally/witness/v1", ret_slot, DATA_SIZE, &hash);
    bytes_put(&writer, hash.bytes, 32);
}

bool safety_file_decode(const uint8_t slot[SAFETY_FILE_SLOT_SIZE],
                        struct safety_file_data *ret_data, uint64_t *ret_sequence)
{
    struct bytes_reader reader = bytes_reader(slot, SAFETY_FILE_SLOT_SIZE);
    const uint8_t version = bytes_get_u8(&reader);
    const uint64_t sequence = bytes_get_u64(&reader);
    struct tally_hash hash, stored;
    struct safety_file_data data;

    bytes_get_copy(&reader, data.ledger_id.bytes, 32);
    data.node_id = bytes_get_u32(&reader);
    data.incarnation = bytes_get_u64(&reader);
    data.log.term = bytes_get_u64(&reader);
    data.log.vote = bytes_get_u32(&reader);
    data.log.last_index = bytes_get_u64(&reader);
    data.log.last_term = bytes_get_u64(&reader);
    bytes_get_copy(&reader, data.log.last_hash.bytes, 32);
    data.signed_size = bytes_get_u64(&reader);
    bytes_get_copy(&reader, data.signed_root.bytes, 32);
    bytes_get_copy(&reader, stored.bytes, 32);
    hash_tagged("tally/witness/v1", slot, DATA_SIZE, &hash);
    if (version != SAFETY_FILE_VERSION || !hash_equal(&hash, &stored)) return false;
    while (reader.at < SAFETY_FILE_SLOT_SIZE) {
        if (bytes_get_u8(&reader) != 0) return false; /* a later version, or damage */
    }
    *ret_data = data;
    *ret_sequence = sequence;
    return true;
}

/* Encode both copies of the area for this sequence number. */
static void encode_pair(const struct safety_file_data *data, uint64_t sequence,
                        uint8_t ret_slot[SAFETY_FILE_PAIR_SIZE])
{
    safety_file_encode(data, sequence, ret_slot);
    memcpy(ret_slot + SAFETY_FILE_SLOT_SIZE, ret_slot, SAFETY_FILE_SLOT_SIZE);
}

enum tally_err safety_file_create(const char *path, const struct safety_file_data *data,
                                  struct tally_diag *diag)
{
    uint8_t file[SAFETY_FILE_SIZE];

    encode_pair(data, 0, file);
    encode_pair(data, 1, file + SAFETY_FILE_PAIR_SIZE);
    return file_create(path, bytes_of(file, sizeof file), 0600, diag);
}

/* Write only the damaged copy, so that its intact duplicate survives a crash during the
 * repair. */
static enum tally_err repair_copies(struct safety_file *safety_file,
                                    const struct safety_file_content *content,
                                    struct tally_diag *diag)
{
    for (unsigned i = 0; i < 4; i++) {
        const uint8_t *good = content->file + (size_t)(i ^ 1) * SAFETY_FILE_SLOT_SIZE;

        if (!content->differs[i]) continue;
        if (pwrite(safety_file->fd, good, SAFETY_FILE_SLOT_SIZE,
                   (off_t)i * SAFETY_FILE_SLOT_SIZE) != SAFETY_FILE_SLOT_SIZE) {
            return io_error("repair", diag);
        }
        safety_file->repaired++;
    }
    if (safety_file->repaired > 0 && fdatasync(safety_file->fd) != 0)
        return io_error("repair", diag);
    return TALLY_OK;
}

enum tally_err safety_file_open(const char *path, struct safety_file **ret_safety_file,
                                struct tally_diag *diag)
{
    struct safety_file *safety_file = malloc(sizeof *safety_file);

    if (safety_file == NULL) return TALLY_E_NO_MEMORY;
    *safety_file =
        (struct safety_file){.fd = -1, .journal_fd = -1, .journal_slot = JOURNAL_SLOTS};
    struct safety_file_content content;
    enum tally_err err = open_fd(path, O_RDWR, &safety_file->fd, diag);

    if (err == TALLY_OK) err = arena_open(0, &safety_file->arena);
    if (err == TALLY_OK)
        err = read_content(safety_file->fd, path, safety_file->arena, &content, diag);
    if (err == TALLY_OK) err = repair_copies(safety_file, &content, diag);
    if (err != TALLY_OK) {
        safety_file_close(safety_file);
        return err;
    }
    safety_file->data = content.data;
    safety_file->sequence = content.sequence;
    safety_file->carried = content.carried;
    *ret_safety_file = safety_file;
    return TALLY_OK;
}

unsigned safety_file_repaired(const struct safety_file *safety_file)
{
    return safety_file->repaired;
}

void safety_file_close(struct safety_file *safety_file)
{
    if (safety_file == NULL) return;
    if (safety_file->fd >= 0) close(safety_file->fd);
    if (safety_file->journal_fd >= 0) close(safety_file->journal_fd);
    arena_close(safety_file->arena);
    free(safety_file);
}

struct safety_file_data safety_file_data(const struct safety_file *safety_file)
{
    return safety_file->data;
}

/* ---- updates --------------------------------------------------------------------------- */

enum tally_err safety_file_check(const struct safety_file_data *data, uint64_t size,
                                 const struct tally_hash *root, struct tally_diag *diag)
{
    if (size > data->signed_size) return TALLY_OK;
    if (size == data->signed_size && hash_equal(root, &data->signed_root)) return TALLY_OK;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "this node already cosigned a tree of size %llu; refusing to cosign a "
                "conflicting tree of size %llu",
                (unsigned long long)data->signed_size, (unsigned long long)size);
}

/* Durable when it returns. */
static enum tally_err write_next(struct safety_file *safety_file,
                                 const struct safety_file_data *next, struct tally_diag *diag)
{
    uint8_t slot[SAFETY_FILE_PAIR_SIZE];
    const uint64_t sequence = safety_file->sequence + 1;

    ASSERT(next->signed_size >= safety_file->data.signed_size);
    encode_pair(next, sequence, slot);
    if (pwrite(safety_file->fd, slot, sizeof slot,
               (off_t)(sequence % 2 * SAFETY_FILE_PAIR_SIZE)) != SAFETY_FILE_PAIR_SIZE ||
        fdatasync(safety_file->fd) != 0) {
        return io_error("write", diag);
    }
    safety_file->data = *next;
    safety_file->sequence = sequence;
    return TALLY_OK;
}

enum tally_err safety_file_sign(struct safety_file *safety_file, uint64_t size,
                                const struct tally_hash *root, struct tally_diag *diag)
{
    struct safety_file_data next = safety_file->data;
    enum tally_err err = safety_file_check(&safety_file->data, size, root, diag);

    if (err != TALLY_OK) return err;
    if (size == safety_file->data.signed_size) return TALLY_OK; /* signed before a restart */
    next.signed_size = size;
    next.signed_root = *root;
    return write_next(safety_file, &next, diag);
}

enum tally_err safety_file_log(struct safety_file *safety_file,
                               const struct safety_file_log *log, struct tally_diag *diag)
{
    const struct safety_file_log *old = &safety_file->data.log;
    struct safety_file_data next = safety_file->data;

    ASSERT(log->term >= old->term);
    ASSERT(log->term > old->term || old->vote == 0 || log->vote == old->vote);
    next.log = *log;
    safety_file->journal_slot = 0;
    return write_next(safety_file, &next, diag);
}

/* ---- the journal ----------------------------------------------------------------------- */

enum tally_err safety_file_use_journal(struct safety_file *safety_file,
                                       const char *safety_file_path, struct tally_diag *diag)
{
    uint8_t slot[SAFETY_FILE_SLOT_SIZE];
    char path[PATH_MAX];
    enum tally_err err = TALLY_OK;

    journal_path_of(safety_file_path, path);
    safety_file_encode(&safety_file->data, safety_file->sequence, slot);
    if (safety_file->sequence < HAS_JOURNAL)
        err = journal_create(path, bytes_of(slot, PROMISE_SIZE), diag);
    if (err != TALLY_OK) return err;
    /* Record that a journal exists. This also rewrites the newest state, which may have had
     * only one intact copy. */
    safety_file->sequence |= HAS_JOURNAL;
    err = write_next(safety_file, &safety_file->data, diag);
    if (err == TALLY_OK) err = open_fd(path, O_WRONLY, &safety_file->journal_fd, diag);
    /* Linux may cache a file that was read or written at once as one folio, all of which every
     * entry would mark as dirty. */
    if (err == TALLY_OK)
        (void)posix_fadvise(safety_file->journal_fd, 0, 0, POSIX_FADV_DONTNEED);
    return err;
}

bool safety_file_can_carry(const struct safety_file *safety_file, struct buffer *const *blocks,
                           size_t count)
{
    size_t size = PROMISE_SIZE;

    for (size_t i = 0; i < count; i++) size += 4 + blocks[i]->size;
    return safety_file->journal_fd >= 0 && safety_file->journal_slot < JOURNAL_SLOTS &&
           size <= JOURNAL_ENTRY_MAX;
}

enum tally_err safety_file_carry(struct safety_file *safety_file,
                                 const struct safety_file_log *log,
                                 struct buffer *const *blocks, size_t count,
                                 struct tally_diag *diag)
{
    uint8_t entry[JOURNAL_ENTRY_MAX];
    struct bytes_writer writer =
        bytes_writer(entry + PROMISE_SIZE, sizeof entry - PROMISE_SIZE);
    struct safety_file_data next = safety_file->data;

    ASSERT(safety_file_can_carry(safety_file, blocks, count));
    ASSERT(log->term == next.log.term && log->vote == next.log.vote);
    next.log = *log;
    safety_file_encode(&next, safety_file->sequence + 2, entry);
    for (size_t i = 0; i < count; i++) bytes_put_sized(&writer, buffer_bytes(blocks[i]), 4);
    const enum tally_err err =
        journal_write(safety_file->journal_fd, safety_file->journal_slot++,
                      bytes_of(entry, PROMISE_SIZE + writer.at), diag);
    if (err != TALLY_OK) return err;
    safety_file->data = next;
    safety_file->sequence += 2;
    return TALLY_OK;
}

struct safety_file_blocks safety_file_carried(const struct safety_file *safety_file)
{
    return safety_file->carried;
}
