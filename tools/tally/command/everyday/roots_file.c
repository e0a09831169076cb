#include "command/everyday/roots_file.h"

#include <errno.h>
#include <string.h>

#include "base/os/file.h"
#include "crypto/hash.h"
#include "program/region.h"
#include "submit/submit_receipt.h"

enum {
    HEX_SIZE = 2 * TALLY_HASH_BYTES,
    FILE_SIZE_MAX = (TALLY_QUESTION_WEIGHTS_MAX + 6) * (HEX_SIZE + sizeof "base-files \n"),
};

/* A file that was cut short must not pass for one without a base or digests. */
static const char last_line[] = "end\n";
static const char tolerated_line[] = "tolerated\n";
static const char changed_line[] = "changed\n";

static void put_roots(FILE *file, const struct saved_roots *roots, bool complete)
{
    const struct tally_question *asked = &roots->asked;
    const uint8_t *root = asked->check.manifest_root;

    if (root != NULL) (void)fprintf(file, "root %s\n", OUT_HEX(root));
    if (asked->base_root != NULL) (void)fprintf(file, "base %s\n", OUT_HEX(asked->base_root));
    if (!complete || root == NULL) {
        if (roots->tolerated) (void)fputs(tolerated_line, file);
        return;
    }
    for (size_t i = 0; i < asked->weights_count; i++)
        (void)fprintf(file, "weights %s\n", OUT_HEX(asked->weights[i].bytes));
    if (!hash_is_zero(&roots->behaviour))
        (void)fprintf(file, "behaviour %s\n", OUT_HEX(roots->behaviour.bytes));
    if (!hash_is_zero(&roots->other_root))
        (void)fprintf(file, "other %s\n", OUT_HEX(roots->other_root.bytes));
    if (!hash_is_zero(&roots->listing))
        (void)fprintf(file, "files %s\n", OUT_HEX(roots->listing.bytes));
    if (!hash_is_zero(&roots->base_listing))
        (void)fprintf(file, "base-files %s\n", OUT_HEX(roots->base_listing.bytes));
    (void)fputs(last_line, file);
}

enum tally_err roots_file_write(struct cli *cli, const char *path,
                                const struct saved_roots *roots, bool complete)
{
    if (receipt_file_protect(cli->output, path, true) != TALLY_OK) return TALLY_E_CONFLICT;
    FILE *file = fopen(path, "we");

    if (file != NULL) {
        put_roots(file, roots, complete);
        const bool written = ferror(file) == 0;

        if (fclose(file) == 0 && written) return TALLY_OK;
    }
    return cli_failf(cli, TALLY_E_IO, "cannot write the roots to '%s': %s", path,
                     strerror(errno));
}

void roots_file_outdate(struct cli *cli, const char *path)
{
    struct tally_diag diag = {""};

    if (file_write(path, text_bytes(changed_line), 0644, &diag) != TALLY_OK)
        cli_note(cli, "warning: the saved roots still stand for the earlier files: %s",
                 diag.text);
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

enum tally_err roots_file_read(struct cli *cli, const char *path, struct question *question)
{
    struct tally_hash *weights =
        region_zalloc(cli->region, TALLY_QUESTION_WEIGHTS_MAX, sizeof *weights);
    struct tally_question *asked = &question->asked;
    struct tally_diag diag = {""};
    struct bytes text;
    const enum tally_err err = disk_read(path, FILE_SIZE_MAX, cli->arena, &text, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (bytes_equal(text, text_bytes(tolerated_line)))
        return cli_failf(cli, TALLY_E_MALFORMED,
                         "'%s' has no roots, because the gate that wrote it could not check "
                         "the files; correct the error in that gate's log, and run it again",
                         path);
    if (bytes_equal(text, text_bytes(changed_line)))
        return cli_failf(
            cli, TALLY_E_MISMATCH,
            "the files behind '%s' have changed, and their watch has ended; restart the model "
            "server, and save the roots again",
            path);
    const bool has_root = take_line(&text, "root", &question->artifact.manifest.root);

    asked->check.manifest_root = question->artifact.manifest.root.bytes;
    if (take_line(&text, "base", &question->base.manifest.root))
        asked->base_root = question->base.manifest.root.bytes;
    while (asked->weights_count < TALLY_QUESTION_WEIGHTS_MAX &&
           take_line(&text, "weights", &weights[asked->weights_count]))
        asked->weights_count++;
    if (asked->weights_count > 0) asked->weights = weights;
    (void)take_line(&text, "behaviour", &question->artifact.behaviour);
    (void)take_line(&text, "other", &question->other_root);
    (void)take_line(&text, "files", &question->artifact.listing);
    (void)take_line(&text, "base-files", &question->base.listing);
    if (has_root && bytes_equal(text, text_bytes(last_line))) return TALLY_OK;
    return cli_failf(cli, TALLY_E_MALFORMED,
                     "'%s' is not a complete file of roots; write it again with 'tally check "
                     "--save-roots'",
                     path);
}
