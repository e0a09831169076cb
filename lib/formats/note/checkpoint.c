#include "formats/note/checkpoint.h"

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/base64.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "crypto/hash.h"
#include "crypto/vkey.h"
#include "formats/merkle/merkle.h"

#define ROOT_TEXT_SIZE BASE64_TEXT_SIZE(TALLY_HASH_BYTES)

_Static_assert(ROOT_TEXT_SIZE == 44, "CHECKPOINT_TEXT_MAX counts on it");

enum tally_err checkpoint_parse(struct bytes text, struct checkpoint *ret_checkpoint,
                                struct tally_diag *diag)
{
    struct checkpoint found = {.size = 0};
    struct bytes origin = {0};
    struct bytes size = {0};
    struct bytes root = {0};

    if (!lines_take(&text, &origin) || !lines_take(&text, &size) || !lines_take(&text, &root))
        return fail(diag, TALLY_E_MALFORMED, "the checkpoint has fewer than three lines");
    if (text.size != 0)
        return fail(diag, TALLY_E_MALFORMED,
                    "the checkpoint has extension lines, which are not supported");
    if (!vkey_name_valid((const char *)origin.data, origin.size))
        return fail(diag, TALLY_E_MALFORMED, "the checkpoint's origin is not a valid key name");
    if (!decimal_parse((const char *)size.data, size.size, MERKLE_SIZE_MAX - 1, &found.size))
        return fail(diag, TALLY_E_MALFORMED,
                    "the checkpoint's size is not a decimal number below 2^63");
    if (root.size != ROOT_TEXT_SIZE ||
        base64_decoded_size((const char *)root.data, root.size) != TALLY_HASH_BYTES ||
        !base64_decode((const char *)root.data, root.size, found.root.bytes))
        return fail(diag, TALLY_E_MALFORMED,
                    "the checkpoint's root is not the base64 encoding of 32 bytes");
    found.origin = origin;
    *ret_checkpoint = found;
    return TALLY_OK;
}

void checkpoint_put(struct bytes_writer *writer, const struct checkpoint *checkpoint)
{
    ASSERT(vkey_name_valid((const char *)checkpoint->origin.data, checkpoint->origin.size));
    ASSERT(checkpoint->size < MERKLE_SIZE_MAX);
    bytes_put(writer, checkpoint->origin.data, checkpoint->origin.size);
    bytes_put(writer, "\n", 1);
    decimal_put(writer, checkpoint->size);
    bytes_put(writer, "\n", 1);
    base64_put(writer, bytes_of(checkpoint->root.bytes, TALLY_HASH_BYTES));
    bytes_put(writer, "\n", 1);
}

bool checkpoint_equal(const struct checkpoint *a, const struct checkpoint *b)
{
    return a->size == b->size && bytes_equal(a->origin, b->origin) &&
           hash_equal(&a->root, &b->root);
}
