#include "formats/receipt/fork_file.h"

#include <string.h>

#include "base/limits.h"
#include "base/text/base64.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "formats/record/proof_extra.h"

static const char *const note_words[] = {"first ", "second "};
static const char *const link_words[] = {"first-link ", "second-link "};
static const char *const leaf_words[] = {"first-leaf ", "second-leaf "};

/* ---- parsing ---- */

struct parser {
    struct bytes rest;
    uint32_t number; /* of the next line, or of the faulty one */
    struct arena *arena;
    bool no_memory;
};

static bool starts_with(struct bytes data, const char *word)
{
    return data.size >= strlen(word) && memcmp(data.data, word, strlen(word)) == 0;
}

bool fork_file_is(struct bytes data)
{
    return starts_with(data, "tally-fork ");
}

/* Get the rest of the next line if it starts with `word`. The line is not consumed. */
static bool peek(const struct parser *parser, const char *word, struct bytes *ret_value)
{
    struct bytes rest = parser->rest, line;

    if (!lines_take(&rest, &line) || !starts_with(line, word)) return false;
    *ret_value = bytes_of(line.data + strlen(word), line.size - strlen(word));
    return true;
}

static bool consume(struct parser *parser)
{
    struct bytes line;

    parser->number++;
    return lines_take(&parser->rest, &line);
}

/* Consume a line of `word` and 1 to `count_max` items of `unit` bytes in base64. */
static bool take_base64(struct parser *parser, const char *word, size_t unit, size_t count_max,
                        struct bytes *ret_data)
{
    struct bytes text;

    if (!peek(parser, word, &text) || !base64_decode((const char *)text.data, text.size, NULL))
        return false;
    const size_t size = base64_decoded_size((const char *)text.data, text.size);
    if (size == 0 || size % unit != 0 || size / unit > count_max) return false;
    uint8_t *data = arena_alloc(parser->arena, size);

    if (data == NULL) parser->no_memory = true;
    *ret_data = bytes_of(data, size);
    return data != NULL && base64_decode((const char *)text.data, text.size, data) &&
           consume(parser);
}

static bool take_hash(struct parser *parser, const char *word, struct tally_hash *ret_hash)
{
    struct bytes data;

    if (!take_base64(parser, word, TALLY_HASH_BYTES, 1, &data)) return false;
    memcpy(ret_hash->bytes, data.data, TALLY_HASH_BYTES);
    return true;
}

static void take_links(struct parser *parser, const char *word, struct fork_side *side)
{
    struct bytes *links = arena_zalloc(parser->arena, PROOF_EXTRA_CHAIN_MAX, sizeof *links);

    if (links == NULL) parser->no_memory = true;
    side->links = links;
    while (links != NULL && side->links_count < PROOF_EXTRA_CHAIN_MAX &&
           take_base64(parser, word, 1, LIMIT_PROOF_FILE_SIZE, &links[side->links_count]))
        side->links_count++;
}

static bool take_leaf(struct parser *parser, const char *word, struct fork_side *side)
{
    struct bytes data;

    if (!take_base64(parser, word, TALLY_HASH_BYTES, 1 + TALLY_PROOF_HASHES_MAX, &data))
        return false;
    memcpy(side->leaf.bytes, data.data, TALLY_HASH_BYTES);
    memcpy(side->path.hashes, data.data + TALLY_HASH_BYTES, data.size - TALLY_HASH_BYTES);
    side->path.count = (uint32_t)(data.size / TALLY_HASH_BYTES - 1);
    return true;
}

/* Returns NULL, or a description of the line that was expected. */
static const char *take_file(struct parser *parser, struct fork_file *file)
{
    struct merkle_proof *proof = &file->consistency;
    struct bytes value;

    if (!peek(parser, "tally-fork v1", &value) || value.size > 0 || !consume(parser))
        return "`tally-fork v1`";
    for (int i = 0; i < FORK_SIDES; i++)
        if (!take_base64(parser, note_words[i], 1, LIMIT_NOTE_SIZE, &file->sides[i].note))
            return i == FORK_FIRST ? "`first <note in base64>`" : "`second <note in base64>`";
    if (!take_hash(parser, "prefix ", &file->prefix)) return "`prefix <hash in base64>`";
    while (proof->count < TALLY_PROOF_HASHES_MAX &&
           take_hash(parser, "", &proof->hashes[proof->count]))
        proof->count++;
    for (int i = 0; i < FORK_SIDES; i++) take_links(parser, link_words[i], &file->sides[i]);
    if (parser->rest.size == 0) return NULL;
    if (!peek(parser, "divergence ", &value) ||
        !decimal_parse((const char *)value.data, value.size, MERKLE_SIZE_MAX - 1,
                       &file->divergence) ||
        !consume(parser))
        return "a hash, a link, `divergence <index>` or the end of the file";
    for (int i = 0; i < FORK_SIDES; i++)
        if (!take_leaf(parser, leaf_words[i], &file->sides[i]))
            return i == FORK_FIRST ? "`first-leaf <hashes in base64>`"
                                   : "`second-leaf <hashes in base64>`";
    if (!take_base64(parser, "record ", 1, LIMIT_RECORD_SIZE, &file->record))
        return "`record <record in base64>`";
    return parser->rest.size == 0 ? NULL : "the end of the file";
}

enum tally_err fork_file_parse(struct bytes data, struct arena *arena,
                               struct fork_file *ret_file, struct tally_diag *diag)
{
    struct parser parser = {.rest = data, .number = 1, .arena = arena};

    if (data.size > LIMIT_PROOF_FILE_SIZE) {
        tally_diag_set(diag, "fork proof: the file is larger than %d bytes",
                       LIMIT_PROOF_FILE_SIZE);
        return TALLY_E_MALFORMED;
    }
    *ret_file = (struct fork_file){.divergence = 0};
    const char *expected = take_file(&parser, ret_file);

    if (parser.no_memory) return TALLY_E_NO_MEMORY;
    if (expected == NULL) return TALLY_OK;
    tally_diag_set(diag, "fork proof: line %u: expected %s", (unsigned)parser.number, expected);
    return TALLY_E_MALFORMED;
}

/* ---- writing ---- */

static void put_line(struct bytes_writer *writer, const char *word, struct bytes data)
{
    bytes_put_text(writer, word);
    base64_put(writer, data);
    bytes_put_text(writer, "\n");
}

static void put_divergence(struct bytes_writer *writer, const struct fork_file *file)
{
    struct tally_hash hashes[1 + TALLY_PROOF_HASHES_MAX];
    char digits[DECIMAL_TEXT_MAX];

    bytes_put_text(writer, "divergence ");
    bytes_put(writer, digits, decimal_format(file->divergence, digits));
    bytes_put_text(writer, "\n");
    for (int i = 0; i < FORK_SIDES; i++) {
        const struct merkle_proof *path = &file->sides[i].path;

        hashes[0] = file->sides[i].leaf;
        memcpy(hashes + 1, path->hashes, path->count * sizeof *hashes);
        put_line(writer, leaf_words[i], bytes_of(hashes, (1 + path->count) * sizeof *hashes));
    }
    put_line(writer, "record ", file->record);
}

enum tally_err fork_file_format(const struct fork_file *file, struct arena *arena,
                                struct bytes *ret_data)
{
    uint8_t *space = arena_alloc(arena, LIMIT_PROOF_FILE_SIZE);

    if (space == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(space, LIMIT_PROOF_FILE_SIZE);

    bytes_put_text(&writer, "tally-fork v1\n");
    for (int i = 0; i < FORK_SIDES; i++) put_line(&writer, note_words[i], file->sides[i].note);
    put_line(&writer, "prefix ", bytes_of(file->prefix.bytes, TALLY_HASH_BYTES));
    for (uint32_t i = 0; i < file->consistency.count; i++)
        put_line(&writer, "", bytes_of(file->consistency.hashes[i].bytes, TALLY_HASH_BYTES));
    for (int i = 0; i < FORK_SIDES; i++)
        for (uint32_t link = 0; link < file->sides[i].links_count; link++)
            put_line(&writer, link_words[i], file->sides[i].links[link]);
    if (file->record.size > 0) put_divergence(&writer, file);
    *ret_data = bytes_of(space, writer.at);
    return writer.bad ? TALLY_E_TOO_LARGE : TALLY_OK;
}
