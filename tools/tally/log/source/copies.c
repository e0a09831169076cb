/* Each copy is replayed without the signatures of its events, which are the same in all copies
 * of one history. The other checkpoints are then compared with the tiles of the longest. */
#include "log/source/copies.h"

#include <jansson.h>

#include "base/os/disk.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "log/audit/audit.h"
#include "log/export/fork.h"
#include "output/out.h"

struct copy {
    char directory[DISK_PATH_MAX];
    struct source source;
    enum tally_err err; /* why it is not verified */
};

/* Returns 0 if the checkpoint could not be read. */
static unsigned long long size_of(const struct copy *copy)
{
    return copy->source.checkpoint.checkpoint.size;
}

static void open_copy(struct output *output, struct source_options options, uint32_t threads,
                      bool replays, struct copy *copy)
{
    const struct audit_options audit = {
        .output = output, .source = &copy->source, .threads = threads, .skip_signatures = true};
    struct audit_result result = {0};

    options.location = copy->directory;
    copy->source = (struct source){.asked = SOURCE_EARLIER, .latest = true};
    copy->err = source_open_directory(output, &options, &copy->source);
    if (copy->err == TALLY_OK && replays &&
        (copy->err = audit_run(&audit, &result)) != TALLY_OK)
        (void)output_fail(output, copy->err, &result.diag);
    if (copy->err != TALLY_OK)
        output_note(output, "warning: the copy '%s' fails verification with the error above",
                    copy->directory);
}

/* Fails unless the copy's checkpoint is that of a prefix of the longest log. */
static enum tally_err check_prefix(struct output *output, const struct copy *copy,
                                   const struct copy *longest, const struct merkle_reader *tree)
{
    struct tally_hash root = {{0}};

    if (size_of(copy) > 0 && size_of(copy) <= size_of(longest)) {
        const enum tally_err err = merkle_root_at(tree, size_of(copy), &root);

        if (err != TALLY_OK)
            return output_failf(output, err, "cannot read the tiles of '%s'",
                                longest->directory);
        if (hash_equal(&root, &copy->source.checkpoint.checkpoint.root)) return TALLY_OK;
    }
    if (copy->err == TALLY_OK)
        return output_failf(
            output, TALLY_E_SPLIT_VIEW,
            "'%s' (%llu records) is not a prefix of '%s' (%llu records); keep both as "
            "evidence. "
            "If the ledger was recovered before, leave out the copies with records that the "
            "recovery dropped, even if they are longer",
            copy->directory, size_of(copy), longest->directory, size_of(longest));
    if (size_of(copy) > 0)
        output_note(output, "the checkpoint of '%s' states %llu records", copy->directory,
                    size_of(copy));
    output_note(output,
                "'%s' may have records that the longest verified copy, '%s' with %llu records, "
                "lacks; correct the error above, or leave that copy out to accept their loss",
                copy->directory, longest->directory, size_of(longest));
    return copy->err;
}

static enum tally_err choose(struct output *output, struct copy *copies, size_t count,
                             struct arena *arena, json_t *list, struct source *ret_source)
{
    struct copy *longest = NULL;

    for (struct copy *copy = copies; copy < copies + count; copy++)
        if (copy->err == TALLY_OK && (longest == NULL || size_of(copy) > size_of(longest)))
            longest = copy;
    if (longest == NULL) return copies[0].err;
    const struct fork_history *history =
        fork_history_of_export(longest->directory, size_of(longest), arena, NULL);

    if (history == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    for (const struct copy *copy = copies; copy < copies + count; copy++) {
        const enum tally_err err =
            copy == longest ? TALLY_OK : check_prefix(output, copy, longest, &history->tree);

        if (err != TALLY_OK) return err;
        (void)json_array_append_new(
            list, json_pack("{s:o?, s:o, s:b, s:b}", "directory", json_string(copy->directory),
                            "size", out_json_number(size_of(copy)), "verified",
                            copy->err == TALLY_OK, "taken", copy == longest));
    }
    *ret_source = longest->source;
    longest->source = (struct source){0};
    return TALLY_OK;
}

enum tally_err copies_open_longest(struct output *output, const struct source_options *options,
                                   uint32_t threads, struct arena *arena, json_t *list,
                                   struct source *ret_source)
{
    const char *rest = options->location;
    size_t count = 1;

    if (!disk_exists(rest))
        for (const char *at = rest; *at != '\0'; at++) count += *at == ',';
    struct copy *copies = arena_zalloc(arena, count, sizeof *copies);

    if (copies == NULL) return output_fail(output, TALLY_E_NO_MEMORY, NULL);
    for (size_t i = 0; i < count; i++) {
        if (count == 1)
            (void)snprintf(copies[i].directory, DISK_PATH_MAX, "%s", rest);
        else
            (void)text_part(&rest, copies[i].directory, DISK_PATH_MAX);
        open_copy(output, *options, threads, count > 1, &copies[i]);
    }
    const enum tally_err err = choose(output, copies, count, arena, list, ret_source);

    for (size_t i = 0; i < count; i++) source_close(&copies[i].source);
    return err;
}
