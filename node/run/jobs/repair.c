/* Repairs a damaged block with a copy from another member. That member need not be trusted,
 * because the following block contains the hash. */
#include "crypto/hash.h"
#include "formats/record/block.h"
#include "run/jobs/jobs.h"

/* Read the predecessor hash in the header of block `index`. */
static enum tally_err previous_of(struct store *store, uint64_t index,
                                  struct tally_hash *ret_hash, struct tally_diag *diag)
{
    struct block_header header;
    const enum tally_err err = job_header(store, index, &header, diag);

    if (err == TALLY_OK) *ret_hash = header.previous;
    return err;
}

bool job_block_is(struct bytes block, const struct tally_hash *want)
{
    struct block_header header;
    struct tally_hash hash;

    if (block_header_decode(block, &header, NULL) != TALLY_OK) return false;
    block_hash(&header, &hash);
    if (!hash_equal(&hash, want)) return false;
    hash_sha256(block_body(block).data, block_body(block).size, &hash);
    return hash_equal(&hash, &header.body_hash);
}

static enum tally_err repair_one(struct store *store, uint64_t index, job_ask *ask,
                                 void *context, struct tally_diag *diag)
{
    struct tally_hash hash;
    enum tally_err err = previous_of(store, index + 1, &hash, diag);

    if (err != TALLY_OK) return err;
    struct buffer *found = ask(context, index, &hash);
    if (found != NULL && job_block_is(buffer_bytes(found), &hash)) {
        const struct store_block block = {index, buffer_bytes(found)};
        err = store_repair(store, &block, diag);
    } else {
        tally_diag_set(diag, "no other member supplied a valid copy of block %llu",
                       (unsigned long long)index);
        err = TALLY_E_NOT_FOUND;
    }
    buffer_release(found);
    return err;
}

enum tally_err job_repair(struct store *store, uint64_t index, job_ask *ask, void *context,
                          uint64_t *ret_last, struct tally_diag *diag)
{
    struct tally_hash hash;
    uint64_t last = index;
    enum tally_err err;

    while ((err = previous_of(store, last + 1, &hash, diag)) == TALLY_E_CORRUPT) last++;
    for (uint64_t at = last; at >= index && err == TALLY_OK; at--)
        err = repair_one(store, at, ask, context, diag);
    *ret_last = last;
    return err;
}
