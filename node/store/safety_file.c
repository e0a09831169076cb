#include "store/safety_file.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "store/safety_file_internal.h"

struct witness {
    int fd;
    /* Of the newest promise. One in the journal adds 2: the newer of the two places is always
     * place sequence % 2. */
    uint64_t sequence;
    unsigned repaired; /* copies, when it was opened */
    struct witness_data data;
    int journal_fd;       /* -1: none is written */
    size_t journal_place; /* the next; JOURNAL_PLACES: the log has to be synced first */
    struct arena *arena;
    struct witness_blocks carried; /* in the arena */
};

void witness_encode(const struct witness_data *data, uint64_t sequence,
                    uint8_t ret_slot[WITNESS_SLOT_SIZE])
{
    struct bytes_writer writer = bytes_writer(ret_slot, WITNESS_SLOT_SIZE);
    struct tally_hash hash;

    memset(ret_slot, 0, WITNESS_SLOT_SIZE);
    bytes_put_u8(&writer, WITNESS_VERSION);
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

bool witness_decode(const uint8_t slot[WITNESS_SLOT_SIZE], struct witness_data *ret_data,
                    uint64_t *ret_sequence)
{
    struct bytes_reader reader = bytes_reader(slot, WITNESS_SLOT_SIZE);
    const uint8_t version = bytes_get_u8(&reader);
    const uint64_t sequence = bytes_get_u64(&reader);
    struct tally_hash hash, stored;
    struct witness_data data;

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
    if (version != WITNESS_VERSION || !hash_equal(&hash, &stored)) return false;
    while (reader.at < WITNESS_SLOT_SIZE) {
        if (bytes_get_u8(&reader) != 0) return false; /* a later version, or damage */
    }
    *ret_data = data;
    *ret_sequence = sequence;
    return true;
}

/* Both copies of the place that this sequence belongs to. */
static void encode_place(const struct witness_data *data, uint64_t sequence,
                         uint8_t ret_place[WITNESS_PLACE_SIZE])
{
    witness_encode(data, sequence, ret_place);
    memcpy(ret_place + WITNESS_SLOT_SIZE, ret_place, WITNESS_SLOT_SIZE);
}

enum tally_err witness_create(const char *path, const struct witness_data *data,
                              struct tally_diag *diag)
{
    uint8_t file[WITNESS_FILE_SIZE];

    encode_place(data, 0, file);
    encode_place(data, 1, file + WITNESS_PLACE_SIZE);
    return file_create(path, bytes_of(file, sizeof file), 0600, diag);
}

/* Only the bad copy is written: whatever happens meanwhile, the good one beside it stays. */
static enum tally_err repair(struct witness *witness, const struct witness_content *content,
                             struct tally_diag *diag)
{
    for (unsigned i = 0; i < 4; i++) {
        const uint8_t *good = content->file + (size_t)(i ^ 1) * WITNESS_SLOT_SIZE;

        if (!content->differs[i]) continue;
        if (pwrite(witness->fd, good, WITNESS_SLOT_SIZE, (off_t)i * WITNESS_SLOT_SIZE) !=
            WITNESS_SLOT_SIZE) {
            return witness_refuse("repair", diag);
        }
        witness->repaired++;
    }
    if (witness->repaired > 0 && fdatasync(witness->fd) != 0)
        return witness_refuse("repair", diag);
    return TALLY_OK;
}

static enum tally_err open_files(struct witness *witness, const char *path,
                                 struct tally_diag *diag)
{
    struct witness_content content;
    enum tally_err err = witness_open_file(path, O_RDWR, &witness->fd, diag);

    if (err == TALLY_OK) err = arena_open(0, &witness->arena);
    if (err == TALLY_OK)
        err = witness_read_content(witness->fd, path, witness->arena, &content, diag);
    if (err == TALLY_OK) err = repair(witness, &content, diag);
    if (err != TALLY_OK) return err;
    witness->data = content.data;
    witness->sequence = content.sequence;
    witness->carried = content.carried;
    return TALLY_OK;
}

enum tally_err witness_open(const char *path, struct witness **ret_witness,
                            struct tally_diag *diag)
{
    struct witness *witness = malloc(sizeof *witness);

    if (witness == NULL) return TALLY_E_NO_MEMORY;
    *witness = (struct witness){.fd = -1, .journal_fd = -1, .journal_place = JOURNAL_PLACES};
    const enum tally_err err = open_files(witness, path, diag);
    if (err == TALLY_OK)
        *ret_witness = witness;
    else
        witness_close(witness);
    return err;
}

unsigned witness_repaired(const struct witness *witness)
{
    return witness->repaired;
}

void witness_close(struct witness *witness)
{
    if (witness == NULL) return;
    if (witness->fd >= 0) close(witness->fd);
    if (witness->journal_fd >= 0) close(witness->journal_fd);
    arena_close(witness->arena);
    free(witness);
}

struct witness_data witness_data(const struct witness *witness)
{
    return witness->data;
}

enum tally_err witness_check(const struct witness_data *data, uint64_t size,
                             const struct tally_hash *root, struct tally_diag *diag)
{
    if (size > data->signed_size) return TALLY_OK;
    if (size == data->signed_size && hash_equal(root, &data->signed_root)) return TALLY_OK;
    tally_diag_set(diag,
                   "this node already cosigned a tree of size %llu; refusing to cosign a "
                   "conflicting tree of size %llu",
                   (unsigned long long)data->signed_size, (unsigned long long)size);
    return TALLY_E_SPLIT_VIEW;
}

/* Durable when it returns. */
static enum tally_err write_next(struct witness *witness, const struct witness_data *next,
                                 struct tally_diag *diag)
{
    uint8_t place[WITNESS_PLACE_SIZE];
    const uint64_t sequence = witness->sequence + 1;

    encode_place(next, sequence, place);
    if (pwrite(witness->fd, place, sizeof place, (off_t)(sequence % 2 * WITNESS_PLACE_SIZE)) !=
            WITNESS_PLACE_SIZE ||
        fdatasync(witness->fd) != 0) {
        return witness_refuse("write", diag);
    }
    witness->data = *next;
    witness->sequence = sequence;
    return TALLY_OK;
}

enum tally_err witness_sign(struct witness *witness, uint64_t size,
                            const struct tally_hash *root, struct tally_diag *diag)
{
    struct witness_data next = witness->data;
    enum tally_err err = witness_check(&witness->data, size, root, diag);

    if (err != TALLY_OK) return err;
    if (size == witness->data.signed_size) return TALLY_OK; /* signed before a restart */
    next.signed_size = size;
    next.signed_root = *root;
    return write_next(witness, &next, diag);
}

enum tally_err witness_log(struct witness *witness, const struct witness_log *log,
                           struct tally_diag *diag)
{
    const struct witness_log *old = &witness->data.log;
    struct witness_data next = witness->data;

    ASSERT(log->term >= old->term);
    ASSERT(log->term > old->term || old->vote == 0 || log->vote == old->vote);
    next.log = *log;
    witness->journal_place = 0;
    return write_next(witness, &next, diag);
}

/* ---- the journal ---- */

enum tally_err witness_use_journal(struct witness *witness, const char *witness_path,
                                   struct tally_diag *diag)
{
    uint8_t slot[WITNESS_SLOT_SIZE];
    char path[PATH_MAX];
    enum tally_err err = TALLY_OK;

    witness_journal_path(witness_path, path);
    witness_encode(&witness->data, witness->sequence, slot);
    if (witness->sequence < HAS_JOURNAL)
        err = journal_create(path, bytes_of(slot, PROMISE_SIZE), diag);
    if (err != TALLY_OK) return err;
    /* Says that there is one. And the newest promise may have had one whole copy only. */
    witness->sequence |= HAS_JOURNAL;
    err = write_next(witness, &witness->data, diag);
    return err == TALLY_OK ? witness_open_file(path, O_WRONLY, &witness->journal_fd, diag)
                           : err;
}

bool witness_can_carry(const struct witness *witness, struct buffer *const *blocks,
                       size_t count)
{
    size_t size = PROMISE_SIZE;

    for (size_t i = 0; i < count; i++) size += 4 + blocks[i]->size;
    return witness->journal_fd >= 0 && witness->journal_place < JOURNAL_PLACES &&
           size <= JOURNAL_ENTRY_MAX;
}

enum tally_err witness_carry(struct witness *witness, const struct witness_log *log,
                             struct buffer *const *blocks, size_t count,
                             struct tally_diag *diag)
{
    uint8_t entry[JOURNAL_ENTRY_MAX];
    struct bytes_writer writer =
        bytes_writer(entry + PROMISE_SIZE, sizeof entry - PROMISE_SIZE);
    struct witness_data next = witness->data;

    ASSERT(witness_can_carry(witness, blocks, count));
    ASSERT(log->term == next.log.term && log->vote == next.log.vote);
    next.log = *log;
    witness_encode(&next, witness->sequence + 2, entry);
    for (size_t i = 0; i < count; i++) {
        bytes_put_u32(&writer, (uint32_t)blocks[i]->size);
        bytes_put(&writer, blocks[i]->data, blocks[i]->size);
    }
    const enum tally_err err = journal_write(witness->journal_fd, witness->journal_place++,
                                             bytes_of(entry, PROMISE_SIZE + writer.at), diag);
    if (err != TALLY_OK) return err;
    witness->data = next;
    witness->sequence += 2;
    return TALLY_OK;
}

struct witness_blocks witness_carried(const struct witness *witness)
{
    return witness->carried;
}
