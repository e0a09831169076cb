/* The ledger can know a model as a whole, or as prompts for a base (gate/check/layers.h).
 *
 * Invariant: a model gets a yes only if one identity has a yes, none has a stop, and none could
 * have a stop that the gate has failed to learn. */
#include <string.h>
#include <strings.h>

#include "artifact/manifest.h"
#include "base/count.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/prompts.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"
#include "gate/check/layers.h"
#include "gate/models/answer_state.h"
#include "gate/models/bases.h"
#include "gate/models/models_internal.h"
#include "gate/models/served.h"

/* ---- the questions ---- */

/* A gate may not look up which models are registered bases, and trying each pair would take
 * quadratic time. Besides a model's parent, it therefore tries only the most likely ones. */
enum { LIKELY_BASES = 3 };

/* The identities of a model are added at once, so that no turn decides on a part of them. */
struct adding {
    struct model_store *store;
    struct model *model;
    size_t count;
    bool has_several;
};

static void add_identity(struct adding *adding, const struct tally_hash *root,
                         const uint8_t *base_root, struct tally_gate_files artifact,
                         struct tally_gate_files base)
{
    struct identity *identities = adding->model->identities;
    struct tally_question question = adding->store->options.question;

    for (size_t i = 0; i < adding->count; i++) {
        if (!hash_equal(&identities[i].root, root)) continue;
        tracker_renew(adding->store->tracker, identities[i].followed, base.directory);
        return;
    }
    if (adding->count == IDENTITIES_MAX) return;
    question.check.manifest_root = root->bytes;
    question.base_root = base_root;
    identities[adding->count++] = (struct identity){
        *root, .followed = tracker_follow(adding->store->tracker, &question, artifact, base,
                                          adding->has_several)};
}

static struct tally_gate_files files_of(const struct model *model)
{
    return (struct tally_gate_files){model->entry.location, &model->files.manifest, true,
                                     model->files.behaviour};
}

static void add_folder(struct adding *adding)
{
    const struct tally_gate_files files = files_of(adding->model);
    const struct base_question base = base_question(adding->model->base);
    struct tally_hash root;

    adding->has_several = base.root != NULL && prompts_weights_file(files.manifest) == NULL;
    add_identity(adding, &files.manifest->root, base.root, files, base.files);
    if (!adding->has_several) return;
    prompts_root((const void *)base.root, &files.manifest->root, &root);
    add_identity(adding, &root, base.root, files, base.files);
}

/* The leftovers are hashed once, and are not copied. */
static void add_leftovers(struct adding *adding)
{
    struct model *model = adding->model;
    const struct base_question base = base_question(model->base);
    const size_t at = adding->count;
    struct tally_manifest whole = {0};

    if (model->identities[at - 1].has_leftovers)
        tracker_renew(adding->store->tracker, model->identities[at - 1].followed, NULL);
    if (model->identities_count > 0 ||
        !folder_with_leftovers(model->entry.location, &model->files.manifest, &whole))
        return;
    adding->has_several = false;
    add_identity(adding, &whole.root, base.root,
                 (struct tally_gate_files){model->entry.location, &whole, .copied = true},
                 base.files);
    model->identities[at].has_leftovers = adding->count > at;
    tally_manifest_free(&whole);
}

static void add_layers(struct adding *adding, struct tally_gate_files base)
{
    struct model *model = adding->model;
    const size_t at = adding->count;
    struct prompt_layers layers;
    struct tally_hash root;

    if (base.manifest == NULL || !layers_split(&model->files.manifest, base.manifest, &layers))
        return;
    prompts_root(&base.manifest->root, &layers.manifest.root, &root);
    add_identity(
        adding, &root, base.manifest->root.bytes,
        (struct tally_gate_files){model->entry.location, &layers.manifest, .copied = true},
        base);
    if (adding->count > at && base.manifest != adding->store->options.base.manifest)
        model->identities[at].base = served_describe_base(model, base);
}

static bool has_same_layer(const struct model *a, const struct model *b, const char *name)
{
    const struct tally_manifest_file *x = manifest_find(&a->files.manifest, name),
                                     *y = manifest_find(&b->files.manifest, name);

    return x == NULL || y == NULL ? x == y : hash_equal(&x->digest, &y->digest);
}

static bool is_parent(const struct model *base, const struct model *model)
{
    return strcasecmp(base->entry.name, model->files.parent) == 0;
}

/* A base usually has no parent, and is older and has fewer layers than what is made from it. */
static bool is_likelier(const struct model *a, const struct model *b)
{
    const struct source_files *x = &a->files, *y = &b->files;
    const bool has_parent = strchr(x->parent, ':') != NULL; /* and not the name of a file */

    if (has_parent != (strchr(y->parent, ':') != NULL)) return !has_parent;
    if (x->manifest.files_count != y->manifest.files_count)
        return x->manifest.files_count < y->manifest.files_count;
    return x->created_s != y->created_s ? x->created_s < y->created_s : a->number < b->number;
}

static void rank_base(const struct model *likely[LIKELY_BASES], const struct model *base)
{
    for (size_t i = 0; i < LIKELY_BASES && base != NULL; i++) {
        const struct model *other = likely[i];

        if (other != NULL && !is_likelier(base, other)) continue;
        likely[i] = base;
        base = other;
    }
}

static void add_ollama(struct adding *adding)
{
    const struct model *model = adding->model, *likely[LIKELY_BASES] = {NULL};

    add_identity(adding, &model->files.manifest.root, NULL, files_of(model),
                 (struct tally_gate_files){0});
    add_layers(adding, adding->store->options.base);
    for (const struct model *base = adding->store->models; base != NULL; base = base->next) {
        if (base->source != MODEL_CURRENT || !has_same_layer(base, model, "model.gguf") ||
            !has_same_layer(base, model, "adapter.gguf"))
            continue;
        if (is_parent(base, model)) add_layers(adding, files_of(base));
        rank_base(likely, base);
    }
    for (size_t i = 0; i < LIKELY_BASES && likely[i] != NULL; i++)
        add_layers(adding, files_of(likely[i]));
    /* These come last, so that checks read their folders instead of the changing store. */
    for (size_t i = 0; i < model->noted_bases_count; i++)
        add_layers(adding, model->noted_bases[i]);
}

/* The checks of any other model would read its successor's files. */
static bool has_own_files(const struct model *model)
{
    return model->source == MODEL_CURRENT || model->is_restored;
}

void identities_add(struct model_store *store, struct model *model)
{
    struct adding adding = {store, model, model->identities_count, true};

    if (!has_own_files(model) || model->files.manifest.files_count == 0) return;
    if (store->options.source.is_ollama) {
        add_ollama(&adding);
    } else {
        if (model->identities_count == 0 && model->base == NULL) {
            struct model_base *base = bases_find(store, model);

            (void)pthread_mutex_lock(&store->lock);
            model->base = base;
            (void)pthread_mutex_unlock(&store->lock);
        }
        add_folder(&adding);
        add_leftovers(&adding);
    }
    (void)pthread_mutex_lock(&store->lock);
    model->identities_count = adding.count;
    (void)pthread_mutex_unlock(&store->lock);
}

static bool is_in_copy(struct model_store *store, const struct model *model)
{
    (void)pthread_mutex_lock(&store->lock);
    const bool published = model->copy == MODEL_PUBLISHED;

    (void)pthread_mutex_unlock(&store->lock);
    return published;
}

void identities_renew_base(struct model_store *store, struct model *model)
{
    struct model_base *stale = model->base;
    const size_t count = model->identities_count;

    if (stale == NULL || !base_is_stale(stale) || !has_own_files(model) ||
        is_in_copy(store, model))
        return;
    struct model_base *fresh = bases_find(store, model);
    const bool has_same_questions =
        base_question(stale).root == NULL && base_question(fresh).root == NULL;

    (void)pthread_mutex_lock(&store->lock);
    const bool renews = model->copy != MODEL_PUBLISHED; /* a mode may have added it meanwhile */

    if (renews) {
        model->base = fresh;
        model->base_changed_ms = max_u64(model->base_changed_ms, base_changed_ms(stale));
        if (!has_same_questions) model->identities_count = 0;
    }
    (void)pthread_mutex_unlock(&store->lock);
    base_release(renews ? stale : fresh);
    if (model->identities_count == count) return;
    for (size_t i = 0; i < count; i++)
        tracker_drop(store->tracker, model->identities[i].followed);
    identities_add(store, model);
}

/* ---- the answers ---- */

/* From the weakest answer to the one that prevails. */
enum weight {
    WEIGHT_SILENCE, /* about an identity that may not exist */
    WEIGHT_UNKNOWN,
    WEIGHT_NO,
    WEIGHT_YES,
    WEIGHT_OUTAGE,
    WEIGHT_FAILURE,
    WEIGHT_UNCHECKED,
    WEIGHT_STOP,
};

static enum weight weight_of(const struct known *known, bool other_has_yes, bool is_published)
{
    const struct tally_assessment *found = &known->assessment;

    if (found->outcome == TALLY_OUTCOME_YES) return WEIGHT_YES;
    if (found->outcome == TALLY_OUTCOME_NO) {
        if (answer_state_is_stop(found)) return WEIGHT_STOP;
        return found->code == TALLY_E_ABSENT ? WEIGHT_UNKNOWN : WEIGHT_NO;
    }
    /* A new model in the store adds identities to others, and must not remove them. */
    if (is_published && (!known->checked || (other_has_yes && !known->answered)))
        return WEIGHT_SILENCE;
    if (!known->checked) return WEIGHT_UNCHECKED;
    if (found->outcome == TALLY_OUTCOME_FAILURE || !found->may_fail_open) return WEIGHT_FAILURE;
    /* Fail-open may set another identity's no aside only for one whose last answer was yes. */
    return other_has_yes || known->answered || found->size > 0 ? WEIGHT_OUTAGE : WEIGHT_SILENCE;
}

const struct known *identities_decide(const struct known *answers, size_t count,
                                      bool is_published)
{
    const struct known *best = &answers[0];
    bool has_yes = false;

    for (size_t i = 0; i < count; i++)
        has_yes |= answers[i].assessment.outcome == TALLY_OUTCOME_YES;
    for (size_t i = 1; i < count; i++)
        if (weight_of(&answers[i], has_yes, is_published) >
            weight_of(best, has_yes, is_published))
            best = &answers[i];
    return best;
}

/* As in `tally check`, an outage replaces the no only for files that once had a yes, or a stray
 * file would undo a stored no. */
const struct known *identities_fall_back(const struct known *usual, const struct known *old)
{
    if (usual->assessment.code != TALLY_E_ABSENT || old->assessment.code == TALLY_E_ABSENT)
        return usual;
    return !old->checked || old->answered || old->assessment.size > 0 ? old : usual;
}
