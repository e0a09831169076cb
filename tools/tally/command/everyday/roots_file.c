#include "command/everyday/roots_file.h"

#include <errno.h>
#include <string.h>

#include "submit/receipt_file.h"

enum {
    HEX_SIZE = 2 * TALLY_HASH_BYTES,
    FILE_SIZE_MAX = (TALLY_QUESTION_WEIGHTS_MAX + 2) * (HEX_SIZE + sizeof "weights \n"),
};

/* A file that was cut short must not pass for one without a base or digests. */
static const char last_line[] = "end\n";

static void put_line(FILE *file, const char *name, const uint8_t *hash)
{
    char hex[HEX_SIZE + 1];

    bytes_hex(hash, TALLY_HASH_BYTES, hex);
    (void)fprintf(file, "%s %s\n", name, hex);
}

static bool put_lines(FILE *file, const struct tally_question *asked, bool complete)
{
    put_line(file, "root", asked->check.manifest_root);
    if (asked->base_root != NULL) put_line(file, "base", asked->base_root);
    for (size_t i = 0; complete && i < asked->weights_count; i++)
        put_line(file, "weights", asked->weights[i].bytes);
    if (complete) (void)fputs(last_line, file);
    return ferror(file) == 0;
}

enum tally_err roots_file_write(struct cli *cli, const char *path,
                                const struct tally_question *asked, bool complete)
{
    if (receipt_file_must_stay(path))
        return cli_failf(cli, TALLY_E_CONFLICT,
                         "'%s' already exists and may be a key, a trust file or a receipt, "
                         "which are never overwritten; choose another file for the roots",
                         path);
    FILE *file = fopen(path, "we");

    if (file != NULL) {
        const bool written = put_lines(file, asked, complete);

        if (fclose(file) == 0 && written) return TALLY_OK;
    }
    return cli_failf(cli, TALLY_E_IO, "cannot write the roots to '%s': %s", path,
                     strerror(errno));
}

/* Takes the line "NAME HEX" from the start of `text`, if it is there. */
static bool take_line(struct bytes *text, const char *name, struct tally_hash *ret_hash)
{
    const char *line = (const char *)text->data;
    const size_t start = strlen(name) + 1, size = start + HEX_SIZE + 1;

    if (text->size < size || memcmp(line, name, start - 1) != 0 || line[start - 1] != ' ' ||
        line[size - 1] != '\n' ||
        !bytes_unhex(line + start, HEX_SIZE, ret_hash->bytes, TALLY_HASH_BYTES))
        return false;
    *text = bytes_of(line + size, text->size - size);
    return true;
}

enum tally_err roots_file_read(struct cli *cli, const char *path, struct arena *arena,
                               struct question *question)
{
    struct tally_hash *weights =
        arena_zalloc(arena, TALLY_QUESTION_WEIGHTS_MAX, sizeof *weights);
    struct tally_question *asked = &question->asked;
    struct tally_diag diag = {""};
    struct bytes text;

    if (weights == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    const enum tally_err err = disk_read(path, FILE_SIZE_MAX, arena, &text, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const bool has_root = take_line(&text, "root", &question->artifact.manifest.root);

    asked->check.manifest_root = question->artifact.manifest.root.bytes;
    if (take_line(&text, "base", &question->base.manifest.root))
        asked->base_root = question->base.manifest.root.bytes;
    while (asked->weights_count < TALLY_QUESTION_WEIGHTS_MAX &&
           take_line(&text, "weights", &weights[asked->weights_count]))
        asked->weights_count++;
    if (asked->weights_count > 0) asked->weights = weights;
    if (has_root && bytes_equal(text, bytes_of(last_line, strlen(last_line)))) return TALLY_OK;
    return cli_failf(cli, TALLY_E_MALFORMED,
                     "'%s' is not a complete file of roots; write it again with 'tally check "
                     "--save-roots'",
                     path);
}
