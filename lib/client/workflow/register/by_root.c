#include "client/workflow/register/by_root.h"

#include <string.h>

#include "client/workflow/remote.h"
#include "crypto/hash.h"

static bool parse_digest(const char *text, size_t size, struct tally_hash *ret_digest)
{
    return bytes_unhex(text, size, ret_digest->bytes, sizeof ret_digest->bytes) &&
           !hash_is_zero(ret_digest);
}

static enum tally_err take_digest(const struct command_context *context, const char *option,
                                  struct tally_hash *ret_digest)
{
    const char *text = context_text(context, option);

    if (text == NULL || parse_digest(text, strlen(text), ret_digest)) return TALLY_OK;
    return context_failf(context, TALLY_E_INVALID,
                         "'%s' must be 64 lower-case hex digits that are not all zero; 'tally "
                         "adapter root --json' prints it",
                         option);
}

static enum tally_err add_weights(const struct command_context *context, const char *option,
                                  struct weight_digests *weights)
{
    for (const char *at = context_text(context, option); at != NULL;) {
        const size_t size = strcspn(at, ",");
        struct tally_hash digest;

        if (!parse_digest(at, size, &digest) || weights->count == WEIGHTS_DIGESTS_MAX ||
            hash_among(&digest, weights->digests, weights->count))
            return context_failf(context, TALLY_E_INVALID,
                                 "'weights' must list 1 to %d distinct digests, as 'tally "
                                 "adapter root --json' prints them",
                                 WEIGHTS_DIGESTS_MAX);
        weights->digests[weights->count++] = digest;
        at = at[size] == '\0' ? NULL : at + size + 1;
    }
    return TALLY_OK;
}

static enum tally_err take_artifact(const struct command_context *context,
                                    struct remote_artifact *artifact)
{
    struct weight_digests *weights = &artifact->weights;
    enum tally_err err = take_digest(context, "root", &artifact->manifest.root);

    if (err == TALLY_OK) err = add_weights(context, "weights", weights);
    weights->primary_count = weights->count;
    if (err == TALLY_OK) err = add_weights(context, "secondary-weights", weights);
    if (err == TALLY_OK) err = take_digest(context, "behaviour", &weights->behaviour);
    if (err != TALLY_OK) return err;
    if (weights->primary_count == 0 &&
        (weights->count > 0 || !hash_is_zero(&weights->behaviour)))
        return context_failf(context, TALLY_E_INVALID,
                             "'behaviour' and secondary digests need the primary 'weights'; "
                             "'tally adapter root --json' prints them all");
    const char *pickle = context_text(context, "pickle");

    if (pickle != NULL && pickle[0] != '\0')
        return context_failf(context, TALLY_E_INVALID,
                             "'pickle' is a flag, and takes no value");
    artifact->pickle = pickle != NULL;
    return TALLY_OK;
}

enum tally_err by_root_take(struct command_context *context, struct arena *arena)
{
    if (context_text(context, "root") == NULL) return TALLY_OK;
    if (context->directory != NULL)
        return context_failf(context, TALLY_E_INVALID,
                             "both a folder and 'root' were given; give only one of them");
    struct tally_option *rest = arena_zalloc(arena, context->options_count, sizeof *rest);
    struct remote_artifact *artifact = arena_zalloc(arena, 1, sizeof *artifact);
    struct command_remote *remote = arena_alloc(arena, sizeof *remote);
    size_t count = 0;

    if (rest == NULL || artifact == NULL || remote == NULL)
        return context_fail(context, TALLY_E_NO_MEMORY, NULL);
    for (size_t i = 0; i < context->options_count; i++) {
        const struct tally_option *given = &context->options[i];

        if (given->value == NULL) continue;
        if (!workflow_word_in("root weights secondary-weights behaviour pickle", given->name))
            rest[count++] = *given;
        else if (given->value != context_text(context, given->name))
            return context_failf(context, TALLY_E_INVALID, "'%s' is given twice", given->name);
    }
    const enum tally_err err = take_artifact(context, artifact);

    if (err != TALLY_OK) return err;
    *remote = (struct command_remote){.artifact = artifact, .local_caller = true};
    context->remote = remote;
    context->options = rest;
    context->options_count = count;
    return TALLY_OK;
}
