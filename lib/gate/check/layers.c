#include "gate/check/layers.h"

#include <string.h>

#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "base/text/text.h"
#include "client/workflow/register/prompts.h"
#include "crypto/hash.h"
#include "formats/event/content_key.h"
#include "formats/event/prompts.h"
#include "governance/eligibility/cause.h"

static bool is_weights(const struct tally_manifest_file *file)
{
    const struct tally_manifest alone = {.files = file, .files_count = 1};

    return prompts_weights_file(&alone) != NULL;
}

/* `count` is the number of the model's weight layers. */
static bool has_weights_of(const struct tally_manifest *model, size_t count,
                           const struct tally_manifest *base)
{
    size_t found = 0;

    for (size_t i = 0; i < base->files_count; i++) {
        const struct tally_manifest_file *file = &base->files[i];

        if (!is_weights(file)) continue;
        const struct tally_manifest_file *layer =
            manifest_find(model, count == 1 ? MODEL_LAYER : file->path);

        if (layer == NULL || !hash_equal(&layer->digest, &file->digest)) return false;
        found++;
    }
    return found == count;
}

bool layers_split(const struct tally_manifest *model, const struct tally_manifest *base,
                  struct prompt_layers *ret_layers)
{
    return base != NULL && layers_of(model, ret_layers) &&
           has_weights_of(model, model->files_count - ret_layers->manifest.files_count, base);
}

/* ---- questions ---- */

static bool has_root(const struct tally_manifest *manifest, const uint8_t *root)
{
    return manifest != NULL && root != NULL &&
           memcmp(manifest->root.bytes, root, TALLY_HASH_BYTES) == 0;
}

/* Completes an identity that has its layers. */
static void bind_layers(const struct tally_gate *gate, const struct tally_question *question,
                        const uint8_t *base_root, struct prompt_identity *to)
{
    prompts_root((const void *)base_root, &to->layers.manifest.root, &to->root);
    to->gate = *gate;
    to->gate.artifact.manifest = &to->layers.manifest;
    to->gate.artifact.behaviour = (struct tally_hash){{0}};
    to->question = *question;
    to->question.check.manifest_root = to->root.bytes;
    to->question.base_root = base_root;
}

bool layers_identify(const struct tally_gate *gate, const struct tally_question *question,
                     struct prompt_identity *ret_identity)
{
    const struct tally_manifest *model = gate->artifact.manifest, *base = gate->base.manifest;
    struct prompt_identity *to = ret_identity;

    if (!has_root(model, question->check.manifest_root) ||
        !has_root(base, question->base_root) || !layers_split(model, base, &to->layers))
        return false;
    bind_layers(gate, question, question->base_root, to);
    return true;
}

bool layers_identify_by_yes(const struct tally_gate *gate,
                            const struct tally_question *question,
                            const struct tally_answer *yes,
                            struct prompt_identity *ret_identity)
{
    const struct tally_manifest *model = gate->artifact.manifest;
    struct tally_hash name, key;

    if (gate->base.manifest != NULL || !has_root(model, question->check.manifest_root) ||
        !layers_of(model, &ret_identity->layers) || !weights_name(model, &name))
        return false;
    content_key(&name, &key);
    if (!hash_among(&key, yes->base_contents.keys, yes->base_contents.count)) return false;
    bind_layers(gate, question, yes->base.manifest_root, ret_identity);
    return true;
}

struct tally_question layers_other_question(const struct tally_gate_result *yes)
{
    return (struct tally_question){.check = {.manifest_root = yes->other_root.bytes,
                                             .environment = yes->answer->check.environment,
                                             .proof = yes->question->check.proof}};
}

/* ---- stops ---- */

bool layers_is_stop(enum tally_err code, const char *reason)
{
    if (code != TALLY_E_NOT_APPROVED) return code != TALLY_OK && code != TALLY_E_ABSENT;
    return text_same(reason, "retired") || text_same(reason, "model_archived") ||
           text_same(reason, "wrong_behaviour");
}

bool layers_answer_stops(const struct tally_answer *answer)
{
    return layers_is_stop(answer->check.answer, answer->reason) || cause_is_withdrawal(answer);
}

bool layers_assessment_stops(const struct tally_assessment *assessment)
{
    return assessment->outcome == TALLY_OUTCOME_NO &&
           (layers_is_stop(assessment->code, assessment->reason) || assessment->withdrawn);
}
