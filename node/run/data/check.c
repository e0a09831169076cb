/* Implements `tallyd check`, which checks a stopped node's data directory without changing it.
 *
 * It reads the key file, the safety file and the genesis; every block with its hash chain,
 * signature and body; every record with the Merkle nodes above it; and every key of the derived
 * families. The tree must have the roots that were signed. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "formats/event/ledger_config.h"
#include "formats/note/trust.h"
#include "formats/record/block.h"
#include "formats/record/record.h"
#include "formats/record/recovered_genesis.h"
#include "ledger/read/scrub.h"
#include "program/allocated.h"
#include "program/region.h"
#include "run/data/recovered.h"
#include "run/jobs/jobs.h"
#include "run/run_internal.h"
#include "store/safety_file.h"

enum {
    READ_BLOCKS = 64,
    MARKER_SIZE_MAX = 239,
    PROGRESS_BLOCKS = 256,
    PROGRESS_RECORDS = 1024,
    GENESIS_FILE_MAX = LIMIT_BLOCK_SIZE + 4096,
};

struct check {
    const char *data;
    const char *shown; /* what the last line of progress was about, or NULL */
    struct run_checked *checked;
    struct arena *arena; /* of one block */
    struct region *kept; /* for the whole check */
    struct store *store;
    struct ledger *ledger;
    struct ledger_identity identity;
    struct safety_file_data safety_file;
    struct node_keys keys;
    /* The members of all Configs so far. A removed one may have signed earlier blocks. */
    struct ledger_member *signers;
    size_t signers_count;
    struct tally_diag *diag;
};

static void show_progress(struct check *check, const char *what, unsigned long long done,
                          unsigned long long all)
{
    if (isatty(STDERR_FILENO) != 1) return;
    if (check->shown != NULL && strcmp(check->shown, what) != 0) fputc('\n', stderr);
    check->shown = what;
    fprintf(stderr, "\r%s: %llu of %llu", what, done, all);
}

/* ---- files ---- */

/* Check for the marker of a node that found damage but has not rebuilt its database yet. The
 * damage may no longer be visible, but the next start will rebuild. */
static enum tally_err check_marker(const struct check *check)
{
    struct bytes why = text_bytes("");

    if (!run_rebuild_wanted(check->data)) return TALLY_OK;
    (void)!disk_read(RUN_PATH(check->data, "damaged"), MARKER_SIZE_MAX,
                     region_arena(check->kept), &why, NULL);
    return fail(check->diag, TALLY_E_CORRUPT, "the node found damage while it was running: %s",
                (const char *)why.data);
}

static enum tally_err check_files(struct check *check, const char *passphrase_file)
{
    const char *path = RUN_PATH(check->data, "witness");
    enum tally_err err = run_permitted(check->data, false, check->diag);

    if (err == TALLY_OK)
        err = keyfile_node_open(RUN_PATH(check->data, "node.key"), passphrase_file,
                                &check->keys, check->diag);
    if (err == TALLY_OK) err = run_stopped(check->data, check->diag);
    if (err == TALLY_OK) err = check_marker(check);
    if (err == TALLY_OK) {
        err = safety_file_read(path, &check->safety_file, &check->checked->safety_file_copies,
                               check->diag);
        if (err == TALLY_E_NOT_FOUND) err = TALLY_E_CORRUPT;
    }
    if (err == TALLY_OK && check->safety_file.incarnation != check->keys.incarnation)
        err = fail(check->diag, TALLY_E_MISMATCH, "safety file %s belongs to a different node",
                   path);
    return err;
}

/* Accept a torn write-ahead log exactly if a starting node does. */
static bool open_if_torn(struct check *check, const char *db)
{
    struct safety_file_blocks carried = {0};

    (void)safety_file_remains(RUN_PATH(check->data, "witness"), check->keys.incarnation,
                              region_arena(check->kept), &carried);
    return run_open_if_torn(db, &check->safety_file.log, carried, &check->store);
}

static enum tally_err check_open(struct check *check)
{
    const char *path = RUN_PATH(check->data, "db");
    enum tally_err err = store_rocksdb_open_read_only(path, &check->store, check->diag);

    if (err == TALLY_E_CORRUPT && open_if_torn(check, path)) err = TALLY_OK;
    if (err == TALLY_OK) err = ledger_open(check->store, &check->ledger, check->diag);
    if (err == TALLY_OK) err = ledger_wait(check->ledger, check->diag);
    if (err == TALLY_OK) {
        err = ledger_read_identity(check->store, region_arena(check->kept), &check->identity,
                                   check->diag);
    }
    if (err == TALLY_E_NOT_FOUND) err = TALLY_E_CORRUPT; /* node.key implies a database */
    if (err != TALLY_OK) return err;
    if (hash_equal(&check->identity.ledger_id, &check->safety_file.ledger_id)) return TALLY_OK;
    return fail(check->diag, TALLY_E_WRONG_LEDGER,
                "the database and the safety file (`witness`) belong to different ledgers");
}

/* ---- blocks ---- */

static enum tally_err add_signers(struct check *check, struct bytes encoded)
{
    struct ledger_config config;
    enum tally_err err = ledger_config_decode(encoded, check->arena, &config, check->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < config.members_count; i++)
        REGION_APPEND(check->kept, check->signers, check->signers_count, config.members[i]);
    return err == TALLY_E_MALFORMED ? TALLY_OK : err; /* a malformed one is Void */
}

static enum tally_err verify_block(struct check *check, struct bytes block,
                                   const struct block_header *header)
{
    enum tally_err err = TALLY_E_SIGNATURE;

    for (size_t i = check->signers_count; i > 0 && err == TALLY_E_SIGNATURE; i--) {
        const struct ledger_member *signer = &check->signers[i - 1];

        if (signer->id != header->leader) continue;
        err = block_verify(block, header, signer->peer_key, check->diag);
    }
    if (err == TALLY_OK) return TALLY_OK;
    return fail(check->diag, TALLY_E_CORRUPT,
                "block %llu does not match the signature of its leader, member %u",
                (unsigned long long)header->index, (unsigned)header->leader);
}

static enum tally_err check_first(struct check *check, struct bytes block)
{
    struct record record;
    struct event event;
    struct tally_hash hash;
    enum tally_err err;

    hash_leaf(block_body(block).data, block_body(block).size, &hash);
    if (!hash_equal(&hash, &check->identity.ledger_id))
        return fail(check->diag, TALLY_E_CORRUPT,
                    "block 1 is not the genesis block of this ledger");
    err = record_decode(block_body(block), check->arena, &record, check->diag);
    if (err == TALLY_OK) err = record_event(&record, check->arena, &event, check->diag);
    if (err == TALLY_OK) err = add_signers(check, event.genesis.config);
    if (err != TALLY_OK) return err;
    /* The file `genesis` is a copy of block 1, for use if the database is lost. */
    const char *path = RUN_PATH(check->data, "genesis");
    struct bytes file = {0};

    err = disk_read(path, GENESIS_FILE_MAX, check->arena, &file, check->diag);
    if (err == TALLY_E_NOT_FOUND) err = TALLY_E_CORRUPT;
    if (err == TALLY_OK && !bytes_equal(file, block))
        err = fail(check->diag, TALLY_E_CORRUPT, "%s does not match the first block of the log",
                   path);
    return err;
}

/* No leader signed the records of a snapshot; run_recovered_check() verifies their recovery. */
static enum tally_err check_history(struct check *check, struct bytes block)
{
    struct bytes_reader body = bytes_reader(block_body(block).data, block_body(block).size);
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && !bytes_reader_done(&body)) {
        struct record record;

        err = record_decode(history_next(&body), check->arena, &record, check->diag);
        if (err == TALLY_OK && record.kind == RECORD_CONFIG)
            err = add_signers(check, record.config);
    }
    return err == TALLY_E_MALFORMED ? TALLY_E_CORRUPT : err;
}

static enum tally_err check_block(struct check *check, const struct store_block *block,
                                  struct tally_hash *previous, uint64_t *previous_term)
{
    struct block_header header;
    enum tally_err err = job_chain_next(block, *previous_term, previous, &header, check->diag);

    if (err != TALLY_OK) return err;
    *previous_term = header.term;
    if (header.index == 1) return check_first(check, block->data);
    if (header.kind == BLOCK_HISTORY && header.term == 0)
        return check_history(check, block->data);
    err = verify_block(check, block->data, &header);
    if (err == TALLY_OK && header.kind == BLOCK_CONFIG) {
        err = add_signers(check, block_body(block->data));
    }
    return err;
}

static enum tally_err check_blocks(struct check *check)
{
    const uint64_t last = store_last(check->store);
    struct tally_hash previous = {0};
    uint64_t term = 0;

    for (uint64_t from = 1; from <= last;) {
        struct store_block *blocks = NULL;
        size_t count = 0;
        enum tally_err err = store_read(check->store, from, READ_BLOCKS, LIMIT_BLOCK_SIZE,
                                        &blocks, &count, check->diag);

        for (size_t i = 0; i < count && err == TALLY_OK; i++) {
            err = check_block(check, &blocks[i], &previous, &term);
            arena_reset(check->arena);
            check->checked->bytes += blocks[i].data.size;
        }
        free(blocks);
        if (err != TALLY_OK) return err;
        from += count;
        if (from / PROGRESS_BLOCKS != (from - count) / PROGRESS_BLOCKS || from > last) {
            show_progress(check, "blocks", from - 1, last);
        }
    }
    check->checked->blocks = last;
    return TALLY_OK;
}

/* ---- records and signed roots ---- */

/* A separate thread checks records while the blocks are being checked. */
struct records {
    struct store *store;
    struct arena *arena;
    struct ledger_scrub scrub;
    atomic_bool enough;
    enum tally_err err;
    struct tally_diag diag;
};

static void next_record(struct records *records)
{
    records->err =
        ledger_scrub_next(records->store, &records->scrub, records->arena, &records->diag);
}

static void *begin_records(void *context)
{
    struct records *records = context;

    while (records->err == TALLY_OK && !atomic_load(&records->enough)) next_record(records);
    return NULL;
}

static enum tally_err end_records(struct check *check, struct records *records)
{
    const uint64_t all = ledger_size(check->ledger);
    const uint64_t *done = &records->scrub.frontier.size;

    for (; records->err == TALLY_OK; next_record(records))
        if (*done % PROGRESS_RECORDS == 0 && *done < all)
            show_progress(check, "records", *done, all);
    if (*done == all) show_progress(check, "records", all, all);
    check->checked->records = *done;
    if (records->err != TALLY_E_NOT_FOUND)
        return fail(check->diag, records->err, "%s", records->diag.text);
    if (*done != all)
        return fail(check->diag, TALLY_E_CORRUPT, "only %llu of %llu records are present",
                    (unsigned long long)*done, (unsigned long long)all);
    return ledger_scrub_rest(check->store, NULL, NULL, &check->checked->keys, check->diag);
}

static enum tally_err check_blocks_and_records(struct check *check)
{
    struct records records = {.store = check->store, .arena = arena_or_stop()};
    pthread_t thread;
    const bool beside = pthread_create(&thread, NULL, begin_records, &records) == 0;
    enum tally_err err = check_blocks(check);

    atomic_store(&records.enough, true);
    if (beside) (void)pthread_join(thread, NULL);
    if (err == TALLY_OK) err = end_records(check, &records);
    arena_close(records.arena);
    return err;
}

static enum tally_err check_root(struct check *check, const char *who, uint64_t size,
                                 const struct tally_hash *root)
{
    struct tally_hash found;
    enum tally_err err;

    if (size == 0 || size > ledger_size(check->ledger)) return TALLY_OK; /* not applied yet */
    err = ledger_read_root(check->store, size, &found, check->diag);
    if (err != TALLY_OK || hash_equal(&found, root)) return err;
    return fail(check->diag, TALLY_E_SPLIT_VIEW,
                "the Merkle root of the first %llu records differs from the root that %s; "
                "keep this data directory for investigation",
                (unsigned long long)size, who);
}

static enum tally_err check_checkpoint(struct check *check, struct bytes note)
{
    struct publish_config *members = region_alloc(check->kept, sizeof *members);
    struct trust *trust = region_alloc(check->kept, sizeof *trust);
    struct trust_checkpoint *found = region_zalloc(check->kept, 1, sizeof *found);

    if (note.size == 0) return TALLY_OK;
    enum tally_err err = publish_config_load(&check->identity, &check->keys,
                                             check->safety_file.node_id, members, check->diag);
    if (err == TALLY_OK) {
        err = trust_parse(members->trust_text, strlen(members->trust_text), trust, check->diag);
    }
    if (err == TALLY_OK) {
        err = trust_check_checkpoint(trust, note.data, note.size, found, check->diag);
        /* A checkpoint older than the current Config was cosigned by earlier members. */
        if (err == TALLY_E_QUORUM) err = TALLY_OK;
    }
    if (err != TALLY_OK) return err == TALLY_E_NO_MEMORY ? err : TALLY_E_CORRUPT;
    check->checked->published = found->checkpoint.size;
    return check_root(check, "the members published", found->checkpoint.size,
                      &found->checkpoint.root);
}

/* Run the startup checks: the hard state, safety file and log agree, and the checkpoint is
 * valid. */
static enum tally_err check_signed(struct check *check)
{
    struct node_start start;
    enum tally_err err = job_start(check->store, check->ledger, &check->safety_file,
                                   region_arena(check->kept), &start, check->diag);

    if (err != TALLY_OK) return err;
    check->checked->lost_to = start.lost.index;
    check->checked->signed_size = check->safety_file.signed_size;
    err = check_root(check, "this node signed", check->safety_file.signed_size,
                     &check->safety_file.signed_root);
    if (err == TALLY_OK) err = check_checkpoint(check, start.checkpoint);
    free(start.blocks);
    return err;
}

enum tally_err run_check(const char *data, const char *passphrase_file,
                         struct run_checked *ret_checked, struct tally_diag *diag)
{
    struct check check = {.data = data, .checked = ret_checked, .diag = diag};
    struct tally_diag halt = {{0}};
    enum tally_err err = sign_init();

    *ret_checked = (struct run_checked){0};
    ret_checked->halted = run_halt_check(data, &halt) == TALLY_E_SPLIT_VIEW;
    if (err == TALLY_OK) err = arena_open(0, &check.arena);
    check.kept = region_open();
    if (err == TALLY_OK) err = check_files(&check, passphrase_file);
    ret_checked->ballast = run_ballast_whole(data);
    if (err == TALLY_OK) err = check_open(&check);
    if (err == TALLY_OK) err = check_blocks_and_records(&check);
    if (err == TALLY_OK) err = check_signed(&check);
    if (err == TALLY_OK)
        err = run_recovered_check(data, check.store, &ret_checked->recovered, diag);
    if (err == TALLY_OK && ret_checked->halted)
        err = fail(diag, TALLY_E_SPLIT_VIEW, "%s", halt.text);
    if (check.shown != NULL) fputc('\n', stderr);
    ledger_close(check.ledger);
    store_close(check.store);
    secret_wipe(&check.keys, sizeof check.keys);
    arena_close(check.arena);
    region_close(check.kept);
    return err;
}
