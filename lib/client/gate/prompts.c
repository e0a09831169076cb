#include "client/gate/prompts.h"

#include <string.h>

#include "client/build/register/prompts.h"
#include "formats/event/hosted.h"
#include "formats/event/prompts.h"

static struct tally_hash hash_at(const uint8_t *bytes)
{
    struct tally_hash hash;

    memcpy(hash.bytes, bytes, sizeof hash.bytes);
    return hash;
}

bool gate_prompts_are_asked(const struct tally_gate_files *files,
                            const struct tally_question *question,
                            struct tally_hash *ret_weights)
{
    struct tally_hash root;

    if (files->manifest == NULL || files->directory == NULL || question->base_root == NULL ||
        question->check.manifest_root == NULL)
        return false;
    const struct tally_hash weights = hash_at(question->base_root);

    prompts_root(&weights, &files->manifest->root, &root);
    if (memcmp(root.bytes, question->check.manifest_root, sizeof root.bytes) != 0) return false;
    *ret_weights = weights;
    return true;
}

static bool is_unknown(const struct gate_result *result)
{
    return result->answer.check.answer == TALLY_E_ABSENT;
}

/* `plain` is the answer about the files alone; NULL after the error `err`. A cache or a single
 * proof may have an answer about the version only. */
static bool may_be_prompts(struct gate_source source, const struct tally_gate *gate,
                           const struct tally_question *question,
                           const struct gate_result *plain, enum tally_err err)
{
    const struct tally_manifest *manifest = gate->artifact.manifest;

    if (question->base_root == NULL || question->check.manifest_root == NULL ||
        hosted_is_asked(question->check.manifest_root, question->weights,
                        question->weights_count) ||
        (manifest != NULL && prompts_weights_file(manifest) != NULL))
        return false;
    if (plain == NULL)
        return !source.has_nodes || (gate->cache != NULL && err == TALLY_E_TIMEOUT);
    return !gate_is_yes(plain) && (manifest != NULL || is_unknown(plain));
}

enum tally_err gate_prompts_decide(struct gate_source source, const struct tally_gate *gate,
                                   const struct tally_question *question,
                                   struct gate_result **ret_result, struct tally_diag *diag)
{
    struct gate_result *plain = NULL, *prompts = NULL;
    enum tally_err err = gate_files_decide(source, gate, question, &plain, diag);

    if (may_be_prompts(source, gate, question, plain, err)) {
        const struct tally_hash weights = hash_at(question->base_root);
        const struct tally_hash files = hash_at(question->check.manifest_root);
        struct tally_question bound = *question;
        struct tally_gate again = *gate;
        struct tally_diag why = {""};
        struct tally_hash root;

        prompts_root(&weights, &files, &root);
        bound.check.manifest_root = root.bytes;
        /* Do not wait for the nodes a second time. */
        if (plain == NULL || plain->public.cached) again.source = TALLY_CACHE_OFFLINE;
        const enum tally_err second = gate_files_decide(source, &again, &bound, &prompts, &why);

        if (second == TALLY_OK && !is_unknown(prompts)) {
            gate_result_free(plain);
            *ret_result = prompts;
            return TALLY_OK;
        }
        gate_result_free(prompts);
        /* Without the second answer, it is not known that the files are unregistered. */
        if (second != TALLY_OK && plain != NULL && is_unknown(plain) && source.has_nodes &&
            !plain->public.cached) {
            gate_result_free(plain);
            tally_diag_set(diag, "%s", why.text);
            return second;
        }
    }
    if (err == TALLY_OK) *ret_result = plain;
    return err;
}
