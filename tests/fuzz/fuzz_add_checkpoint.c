/* Any bytes as each body of the add-checkpoint call: an accepted request or size is written as
 * the same bytes, and an accepted cosignature verifies. */
#include "base/assert.h"
#include "formats/note/add_checkpoint.h"
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void as_cosignatures(struct bytes body)
{
    static const char text[] =
        "ledger.example/a\n1\nAippeebat6pa5MPl5F9+l3ESp+Y1k4INvsHsc4ok+Tw=\n";
    static struct vkey key;
    const struct bytes checkpoint = bytes_of(text, sizeof text - 1);
    struct add_checkpoint_cosignature found;

    if (key.type == 0) {
        struct sign_key secret;
        enum tally_err err = sign_init();

        ASSERT(err == TALLY_OK);
        sign_keypair_from_seed((uint8_t[SIGN_SEED_BYTES]){1}, &secret);
        err = vkey_make("w.example", VKEY_COSIGNATURE, secret.public_key, &key);
        ASSERT(err == TALLY_OK);
    }
    if (add_checkpoint_cosignature(body, checkpoint, &key, &found) != TALLY_OK) return;
    const enum tally_err err =
        cosignature_verify(key.public_key, checkpoint, found.bytes, sizeof found.bytes, NULL);
    ASSERT(err == TALLY_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t again[ADD_CHECKPOINT_BODY_MAX];
    const struct bytes body = bytes_of(data, size);
    struct bytes_writer writer = bytes_writer(again, sizeof again);
    struct add_checkpoint request;
    struct tally_diag diag;
    uint64_t number = 0;

    as_cosignatures(body);
    if (add_checkpoint_parse(body, &request, &diag) == TALLY_OK)
        add_checkpoint_put(&writer, &request);
    else if (add_checkpoint_size_parse(body, &number))
        add_checkpoint_size_put(&writer, number);
    else
        return 0;
    ASSERT(!writer.bad && bytes_equal(bytes_of(again, writer.at), body));
    return 0;
}
