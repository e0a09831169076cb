#include "formats/note/tlogproof.h"

#include "base/assert.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "formats/merkle/merkle.h"
#include "formats/note/checkpoint.h"

static const char magic[] = "c2sp.org/tlog-proof@v1";
static const char extra_word[] = "extra ";
static const char index_word[] = "index ";

#define MAGIC_SIZE     (sizeof magic - 1)
#define WORD_SIZE      (sizeof extra_word - 1)
#define HASH_TEXT_SIZE BASE64_TEXT_SIZE(TALLY_HASH_BYTES)

_Static_assert(sizeof extra_word == sizeof index_word, "both words have one size");

struct lines {
    struct bytes rest;
    uint32_t number; /* of the line taken last */
};

static bool take(struct lines *lines, struct bytes *ret_line)
{
    lines->number++;
    return lines_take(&lines->rest, ret_line);
}

static enum tally_err malformed(const struct lines *lines, const char *text,
                                struct tally_diag *diag)
{
    return fail(diag, TALLY_E_MALFORMED, "proof file: line %u: %s", (unsigned)lines->number,
                text);
}

/* The lines from the magic to the index. */
static enum tally_err parse_head(struct lines *lines, struct tlogproof *proof,
                                 struct tally_diag *diag)
{
    struct bytes line = {0};

    if (!take(lines, &line) || !bytes_equal(line, bytes_of(magic, MAGIC_SIZE)))
        return malformed(lines, "expected `c2sp.org/tlog-proof@v1`", diag);
    if (!take(lines, &line)) return malformed(lines, "the file ends too early", diag);
    if (bytes_skip(&line, text_bytes(extra_word))) {
        if (line.size == 0 || !base64_decode((const char *)line.data, line.size, NULL))
            return malformed(lines, "the extra data is not valid base64", diag);
        proof->extra_base64 = line;
        if (!take(lines, &line)) return malformed(lines, "the file ends too early", diag);
    }
    if (!bytes_skip(&line, text_bytes(index_word)) ||
        !checkpoint_size_parse(line, &proof->index))
        return malformed(lines, "expected `index <number below 2^63>`", diag);
    return TALLY_OK;
}

/* The hash lines and the empty line after them. */
static enum tally_err parse_hashes(struct lines *lines, struct tlogproof *proof,
                                   struct tally_diag *diag)
{
    for (;;) {
        struct bytes line = {0};

        if (!take(lines, &line)) return malformed(lines, "the file ends too early", diag);
        if (line.size == 0) return TALLY_OK;
        if (proof->hashes_count == TALLY_PROOF_HASHES_MAX)
            return fail(diag, TALLY_E_TOO_LARGE,
                        "proof file: the inclusion path has more than %u hashes",
                        TALLY_PROOF_HASHES_MAX);
        if (!checkpoint_hash_parse(line, &proof->hashes[proof->hashes_count]))
            return malformed(lines, "expected a 32-byte hash in base64", diag);
        proof->hashes_count++;
    }
}

bool tlogproof_is(struct bytes file)
{
    struct bytes line = {0};

    return lines_take(&file, &line) && bytes_equal(line, bytes_of(magic, MAGIC_SIZE));
}

enum tally_err tlogproof_parse(const void *data, size_t size, struct tlogproof *ret_proof,
                               struct tally_diag *diag)
{
    struct lines lines = {.rest = bytes_of(data, size)};
    struct tlogproof proof = {.index = 0};

    if (size > TLOGPROOF_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE, "proof file: the file is larger than %d bytes",
                    TLOGPROOF_SIZE_MAX);
    enum tally_err err = parse_head(&lines, &proof, diag);
    if (err == TALLY_OK) err = parse_hashes(&lines, &proof, diag);
    if (err != TALLY_OK) return err;
    if (lines.rest.size == 0) {
        lines.number++;
        return malformed(&lines, "the checkpoint is missing", diag);
    }
    proof.checkpoint = lines.rest;
    *ret_proof = proof;
    return TALLY_OK;
}

size_t tlogproof_extra_size(const struct tlogproof *proof)
{
    return base64_decoded_size((const char *)proof->extra_base64.data,
                               proof->extra_base64.size);
}

void tlogproof_extra(const struct tlogproof *proof, void *ret_extra)
{
    if (proof->extra_base64.size == 0) return;
    const bool good = base64_decode((const char *)proof->extra_base64.data,
                                    proof->extra_base64.size, ret_extra);
    ASSERT(good); /* tlogproof_parse() checked it */
}

size_t tlogproof_size_max(size_t extra_size, size_t hashes_count, size_t checkpoint_size)
{
    return MAGIC_SIZE + 1 + WORD_SIZE + BASE64_TEXT_SIZE(extra_size) + 1 + WORD_SIZE +
           DECIMAL_TEXT_MAX + 1 + hashes_count * (HASH_TEXT_SIZE + 1) + 1 + checkpoint_size;
}

void tlogproof_put(struct bytes_writer *writer, struct bytes extra, uint64_t index,
                   const struct tally_hash *hashes, size_t hashes_count,
                   struct bytes checkpoint)
{
    ASSERT(hashes_count <= TALLY_PROOF_HASHES_MAX);
    ASSERT(checkpoint.size > 0);
    bytes_put(writer, magic, MAGIC_SIZE);
    bytes_put(writer, "\n", 1);
    if (extra.size > 0) checkpoint_put_base64(writer, extra_word, extra);
    checkpoint_put_size(writer, index_word, index);
    for (size_t i = 0; i < hashes_count; i++)
        checkpoint_put_base64(writer, "", bytes_of(hashes[i].bytes, TALLY_HASH_BYTES));
    bytes_put(writer, "\n", 1);
    bytes_put(writer, checkpoint.data, checkpoint.size);
}
