/* The order of registrations does not prove the order in which files were made, and registering
 * weights again is the way to add a forgotten input. A claim is therefore false only if the
 * weights preceded the input in its own lineage, or are registered with another history. */
#include "client/workflow/register/known_weights.h"

#include "artifact/kind.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/forms.h"
#include "client/workflow/register/differences.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"

enum {
    HOLDERS_MAX = 32,    /* bases, and versions, among which one is not retracted */
    LINEAGE_MAX = 64,    /* the nearest ancestors that are examined */
    CONVERSIONS_MAX = 3, /* from a merge through two GGUF files to an import */
};

struct inquiry {
    const struct origins *origins;
    struct event_artifact weights; /* the version's, without those that it only carries */
};

/* The registrations that a version is made from, the nearest first. */
struct lineage {
    const struct event *items[LINEAGE_MAX];
    uint32_t count;
};

/* ---- reading ---- */

static enum tally_err read_event(const struct origins *origins, const struct tally_hash *hash,
                                 const struct history_event **ret_item)
{
    struct history_event *item = arena_alloc(origins->arena, sizeof *item);

    *ret_item = item;
    return item == NULL
               ? TALLY_E_NO_MEMORY
               : history_event(origins->cluster, hash, origins->arena, item, origins->diag);
}

static bool is_version(const struct event *event)
{
    return event->type == EVENT_VERSION_REGISTERED;
}

static bool names_run(const struct event *event)
{
    return is_version(event) && event->version_registered.run[0] != '\0';
}

/* *ret_started is NULL if the registration names no run. */
static enum tally_err read_run(const struct origins *origins, const struct event *version,
                               const struct history_event **ret_started)
{
    struct origins of_model = *origins;

    *ret_started = NULL;
    of_model.version = version;
    return names_run(version)
               ? origins_run_named(&of_model, version->version_registered.run, ret_started)
               : TALLY_OK;
}

static bool lineage_has(const struct lineage *lineage, const struct tally_hash *hash)
{
    for (uint32_t i = 0; i < lineage->count; i++)
        if (hash_equal(&lineage->items[i]->hash, hash)) return true;
    return false;
}

static enum tally_err add_named(const struct origins *origins, const struct event *event,
                                struct lineage *lineage)
{
    for (uint32_t i = 0; i < event->refs_count && lineage->count < LINEAGE_MAX; i++) {
        const struct event_ref *ref = &event->refs[i];
        const struct history_event *input = NULL;

        if ((ref->rel != REL_BASE && ref->rel != REL_MERGES) ||
            lineage_has(lineage, &ref->event_hash))
            continue;
        const enum tally_err err = read_event(origins, &ref->event_hash, &input);

        if (err != TALLY_OK) return err;
        lineage->items[lineage->count++] = &input->event;
    }
    return TALLY_OK;
}

/* Add the bases and sources that a registration names, itself or through its run. */
static enum tally_err add_parents(const struct origins *origins, const struct event *event,
                                  struct lineage *lineage)
{
    const struct history_event *started = NULL;
    enum tally_err err = add_named(origins, event, lineage);

    if (err == TALLY_OK) err = read_run(origins, event, &started);
    return err == TALLY_OK && started != NULL ? add_named(origins, &started->event, lineage)
                                              : err;
}

static enum tally_err read_ancestors(const struct origins *origins, const struct event *event,
                                     struct lineage *ret_lineage)
{
    ret_lineage->count = 0;
    enum tally_err err = add_parents(origins, event, ret_lineage);

    for (uint32_t i = 0; i < ret_lineage->count && err == TALLY_OK; i++)
        err = add_parents(origins, ret_lineage->items[i], ret_lineage);
    return err;
}

/* ---- comparing weights ---- */

static bool brings_weights(const struct event *event)
{
    return event_own_artifact(event) != NULL && !event_is_hosted(event) &&
           !event_is_prompts(event);
}

/* The other subject may have further weights, as a base in two formats does. */
static bool holds(const struct event *other, const struct event_artifact *ours)
{
    if (!brings_weights(other)) return false;
    const struct event_artifact *theirs = event_own_artifact(other);

    if (hash_equal(&ours->manifest_root, &theirs->manifest_root)) return true;
    if (ours->primary_count == 0 || theirs->primary_count == 0)
        return !hash_is_zero(&ours->weights) && hash_equal(&ours->weights, &theirs->weights);
    for (uint32_t i = 0; i < ours->primary_count; i++)
        if (!hash_among(&ours->digests[i], theirs->digests, theirs->primary_count))
            return false;
    return true;
}

/* Does the version load other weights than those of this source, if its folder has both? */
static bool only_carries(const struct origins *origins, const struct form_refs *marked,
                         const struct event *source)
{
    if (!is_version(source) || !brings_weights(source)) return false;
    return hash_among(&source->hash, marked->items, marked->count) ||
           (source->version_registered.kind == KIND_ADAPTER &&
            origins->version->version_registered.kind != KIND_ADAPTER &&
            !differences_has_path(origins->version, "adapter_config.json", origins->arena));
}

/* Remove the digests of carried sources from `weights`, unless none would remain. */
static enum tally_err leave_out_carried(const struct origins *origins,
                                        struct event_artifact *weights)
{
    struct form_refs marked = {0}, kept = {0};
    struct lineage named = {.count = 0};
    uint32_t count = 0;
    enum tally_err err = forms_add_carried(origins->version, origins->arena, &marked);

    if (err == TALLY_OK) err = add_parents(origins, origins->version, &named);
    for (uint32_t i = 0; i < named.count; i++)
        if (only_carries(origins, &marked, named.items[i]))
            named.items[count++] = named.items[i];
    for (uint32_t i = 0; i < weights->primary_count && err == TALLY_OK; i++) {
        bool is_carried = false;

        for (uint32_t k = 0; k < count; k++) {
            const struct event_artifact *theirs = event_own_artifact(named.items[k]);

            is_carried |=
                hash_among(&weights->digests[i], theirs->digests, theirs->primary_count);
        }
        if (!is_carried)
            err = ARENA_APPEND(origins->arena, kept.items, kept.count, weights->digests[i]);
    }
    if (err != TALLY_OK || kept.count == 0) return err;
    weights->digests = kept.items;
    weights->primary_count = weights->digests_count = kept.count;
    return TALLY_OK;
}

static enum tally_err begin_inquiry(const struct origins *origins, struct inquiry *ret_inquiry)
{
    const struct event *version = origins->version;
    const struct event_ref *ref = event_ref(version, REL_BASE);
    const struct history_event *base = NULL;

    *ret_inquiry = (struct inquiry){origins, *event_own_artifact(version)};
    if (ref == NULL || ret_inquiry->weights.primary_count < 2) return TALLY_OK;
    const enum tally_err err = read_event(origins, &ref->event_hash, &base);

    if (err != TALLY_OK) return err;
    ret_inquiry->weights = form_without_base(version, event_own_artifact(&base->event));
    return leave_out_carried(origins, &ret_inquiry->weights);
}

/* ---- the holder ---- */

static bool is_holder(void *context, const struct history_event *item)
{
    const struct inquiry *inquiry = context;

    return !text_same(item->event.subject, inquiry->origins->version->subject) &&
           holds(&item->event, &inquiry->weights);
}

static enum tally_err find_holder(struct inquiry *inquiry,
                                  const struct history_event **ret_holder)
{
    const struct origins *origins = inquiry->origins;
    const struct event_artifact *weights = &inquiry->weights;
    struct event_terms terms = {0};
    struct history found = {0};
    const struct history_search bases = {.types = SEARCH_TYPES(EVENT_BASE_MODEL_REGISTERED),
                                         .terms = &terms,
                                         .to = origins->before,
                                         .oldest_first = true,
                                         .accept = is_holder,
                                         .context = inquiry};
    struct history_search versions = bases;

    versions.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED);
    event_terms_add(&terms, origins->arena, term_of_digest(&weights->manifest_root));
    if (!hash_is_zero(&weights->weights))
        event_terms_add(&terms, origins->arena, term_of_digest(&weights->weights));
    if (weights->primary_count > 0)
        event_terms_add(&terms, origins->arena, term_of_digest(&weights->digests[0]));
    if (terms.out_of_memory) return TALLY_E_NO_MEMORY;
    enum tally_err err = search_add(origins->cluster, &bases, HOLDERS_MAX, origins->arena,
                                    &found, NULL, origins->diag);

    if (err == TALLY_OK)
        err = search_add(origins->cluster, &versions, HOLDERS_MAX, origins->arena, &found, NULL,
                         origins->diag);
    if (err == TALLY_OK && found.count > 0)
        err = mistakes_remove(origins->cluster, origins->arena, &found, origins->diag);
    if (err == TALLY_OK && found.count > 0) *ret_holder = found.events;
    return err;
}

enum tally_err known_weights_find_part(const struct origins *origins,
                                       const struct tally_hash *digests, uint32_t count,
                                       const struct history_event **ret_holder)
{
    struct inquiry inquiry = {origins, *event_own_artifact(origins->version)};

    inquiry.weights.digests = digests;
    inquiry.weights.primary_count = inquiry.weights.digests_count = count;
    *ret_holder = NULL;
    return find_holder(&inquiry, ret_holder);
}

/* Return the only source of a whole model that names no training of its own, or NULL. */
static const struct event_ref *converted_source(const struct event *event)
{
    const struct event_ref *source = NULL;

    if (!is_version(event) || names_run(event) ||
        event->version_registered.kind == KIND_ADAPTER ||
        event->version_registered.kind == KIND_DISTILLED)
        return NULL;
    for (uint32_t i = 0; i < event->refs_count; i++) {
        if (event->refs[i].rel == REL_TRAINED_ON) return NULL;
        if (event->refs[i].rel != REL_MERGES) continue;
        if (source != NULL) return NULL;
        source = &event->refs[i];
    }
    return source;
}

/* A conversion has digests of its own, even if its source is only a copy of the base. */
enum tally_err known_weights_find_converted(const struct origins *origins,
                                            struct known_weights *known)
{
    const struct event_ref *ref = converted_source(origins->version);
    const struct history_event *source = NULL, *base = NULL;

    if (differences_has_path(origins->version, "adapter_config.json", origins->arena))
        return TALLY_OK;
    for (int i = 0; i < CONVERSIONS_MAX && ref != NULL; i++) {
        enum tally_err err = read_event(origins, &ref->event_hash, &source);

        if (err != TALLY_OK) return err;
        ref = event_ref(&source->event, REL_BASE);
        if (ref == NULL || !is_version(&source->event) || !brings_weights(&source->event) ||
            source->event.version_registered.kind == KIND_ADAPTER)
            return TALLY_OK;
        if (base == NULL || !hash_equal(&base->event.hash, &ref->event_hash))
            err = read_event(origins, &ref->event_hash, &base);
        if (err != TALLY_OK) return err;
        if (holds(&base->event, event_own_artifact(&source->event))) {
            *known = (struct known_weights){.holder = base, .converted = source->event.subject};
            return TALLY_OK;
        }
        ref = converted_source(&source->event);
    }
    return TALLY_OK;
}

/* ---- what the registration declares ---- */

/* Collect the sources that are said to have changed the weights. A source with the same weights
 * changed nothing, and stands for its own sources. */
static enum tally_err read_makers(const struct inquiry *inquiry, const struct event *event,
                                  struct lineage *ret_makers, bool *ret_names_copy)
{
    struct lineage named = {.count = 0};
    enum tally_err err = add_parents(inquiry->origins, event, &named);

    ret_makers->count = 0;
    *ret_names_copy = false;
    for (uint32_t i = 0; i < named.count && err == TALLY_OK; i++) {
        const struct event *source = named.items[i];

        if (!is_version(source)) continue;
        if (!holds(source, &inquiry->weights)) {
            ret_makers->items[ret_makers->count++] = source;
            continue;
        }
        *ret_names_copy = true;
        err = add_parents(inquiry->origins, source, &named);
    }
    return err;
}

static bool names_other_data(const struct event *version, const struct event *holder)
{
    for (uint32_t i = 0; i < version->refs_count; i++) {
        bool is_shared = version->refs[i].rel != REL_TRAINED_ON;

        for (uint32_t k = 0; k < holder->refs_count; k++)
            is_shared |= hash_equal(&version->refs[i].event_hash, &holder->refs[k].event_hash);
        if (!is_shared) return true;
    }
    return false;
}

/* An import names a version with its weights, or repeats the sources of that version. */
static enum tally_err is_import(const struct inquiry *inquiry, const struct event *holder,
                                bool *ret_is)
{
    const struct event *version = inquiry->origins->version;
    struct lineage ours, theirs;
    bool names_copy = false, unused = false;

    if (!is_version(holder) || names_run(version) || event_ref(version, REL_MERGES) == NULL ||
        names_other_data(version, holder))
        return TALLY_OK;
    enum tally_err err = read_makers(inquiry, version, &ours, &names_copy);

    if (err == TALLY_OK) err = read_makers(inquiry, holder, &theirs, &unused);
    if (err != TALLY_OK) return err;
    *ret_is = names_copy || ours.count > 0;
    for (uint32_t i = 0; i < ours.count; i++)
        *ret_is &= lineage_has(&theirs, &ours.items[i]->hash);
    return TALLY_OK;
}

enum tally_err known_weights_find(const struct origins *origins,
                                  struct known_weights *ret_known)
{
    struct inquiry inquiry;

    *ret_known = (struct known_weights){.holder = NULL};
    if (!brings_weights(origins->version)) return TALLY_OK;
    enum tally_err err = begin_inquiry(origins, &inquiry);

    if (err == TALLY_OK) err = find_holder(&inquiry, &ret_known->holder);
    if (err == TALLY_OK && ret_known->holder != NULL)
        err = is_import(&inquiry, &ret_known->holder->event, &ret_known->is_declared);
    /* The import of a converted base is as untuned as that conversion. */
    if (err == TALLY_OK && (ret_known->holder == NULL || ret_known->is_declared))
        err = known_weights_find_converted(origins, ret_known);
    return err;
}

/* ---- claims that the hashes disprove ---- */

/* Training that ends with the weights with which it began did not make them. Without a run, a
 * version may still name further data for the weights of its source. */
static enum tally_err judge_training(const struct inquiry *inquiry, struct false_input *claim)
{
    const struct origins *origins = inquiry->origins;
    const struct event_ref *data = event_ref(origins->version, REL_TRAINED_ON);
    const struct history_event *input = NULL;
    struct lineage starts = {.count = 0};
    enum tally_err err = read_run(origins, origins->version, &input);
    const bool has_run = input != NULL;

    if (err != TALLY_OK || (!has_run && data == NULL)) return err;
    err = add_named(origins, has_run ? &input->event : origins->version, &starts);
    for (uint32_t i = 0; i < starts.count && err == TALLY_OK; i++) {
        const struct event *start = starts.items[i];

        if (!holds(start, &inquiry->weights) || (!has_run && is_version(start))) continue;
        if (!has_run) err = read_event(origins, &data->event_hash, &input);
        if (err == TALLY_OK)
            *claim = (struct false_input){input->event.subject, start->subject, true};
        break;
    }
    return err;
}

/* Is the holder a whole model of the same name that may only have omitted its source? */
static bool may_lack_source(const struct event *holder, const struct event *version)
{
    char own[LIMIT_SUBJECT_SIZE + 1], other[LIMIT_SUBJECT_SIZE + 1];

    return is_version(holder) && holder->version_registered.kind != KIND_ADAPTER &&
           !names_run(holder) &&
           text_same(find_model(holder->subject, other), find_model(version->subject, own));
}

/* Is the holder registered with a history in which `source` has no place? `makers` are all
 * the sources that the version names. */
static enum tally_err is_independent(const struct inquiry *inquiry,
                                     const struct history_event *holder,
                                     const struct event *source, const struct lineage *makers,
                                     bool *ret_is)
{
    const struct origins *origins = inquiry->origins;
    const struct event_ref *step = converted_source(source);
    const struct history_event *recorded = NULL;
    struct lineage theirs;
    bool has_sources = false, shares_source = false;
    enum tally_err err = read_ancestors(origins, &holder->event, &theirs);

    if (err != TALLY_OK || lineage_has(&theirs, &source->hash)) return err;
    err = read_event(origins, &source->hash, &recorded);
    if (err != TALLY_OK) return err;
    const bool is_older = holder->index < recorded->index;

    /* Beyond the limit, a newer holder may still descend from the source. */
    if (!is_older && theirs.count == LINEAGE_MAX) return TALLY_OK;
    for (uint32_t i = 0; i < theirs.count; i++) {
        const struct event *other = theirs.items[i];

        if (!is_version(other)) continue;
        has_sources = true;
        /* The version may add a source, or name a step that the holder has left out. */
        shares_source |= lineage_has(makers, &other->hash) ||
                         (step != NULL && hash_equal(&step->event_hash, &other->hash));
    }
    *ret_is = has_sources ? !shares_source
                          : is_older && !may_lack_source(&holder->event, origins->version);
    return TALLY_OK;
}

static enum tally_err judge_source(const struct inquiry *inquiry,
                                   const struct history_event *holder,
                                   const struct event *source, const struct lineage *makers,
                                   struct false_input *claim)
{
    struct lineage ancestors;
    bool is_false = false;
    enum tally_err err = read_ancestors(inquiry->origins, source, &ancestors);

    for (uint32_t i = 0; i < ancestors.count && err == TALLY_OK; i++) {
        if (!holds(ancestors.items[i], &inquiry->weights)) continue;
        *claim = (struct false_input){source->subject, ancestors.items[i]->subject, true};
        return TALLY_OK;
    }
    /* A version cannot be the origin of the base on which it is built. */
    is_false =
        text_same(holder->event.subject, inquiry->origins->version->version_registered.base);
    if (err == TALLY_OK && !is_false)
        err = is_independent(inquiry, holder, source, makers, &is_false);
    if (is_false) *claim = (struct false_input){source->subject, holder->event.subject, false};
    return err;
}

enum tally_err known_weights_judge(const struct origins *origins,
                                   const struct known_weights *known,
                                   struct false_input *ret_claim)
{
    struct inquiry inquiry;
    struct lineage makers = {.count = 0};
    bool unused = false;

    *ret_claim = (struct false_input){.input = NULL};
    if (known->holder == NULL || known->converted != NULL || known->is_declared)
        return TALLY_OK;
    enum tally_err err = begin_inquiry(origins, &inquiry);

    if (err == TALLY_OK) err = judge_training(&inquiry, ret_claim);
    if (err == TALLY_OK) err = read_makers(&inquiry, origins->version, &makers, &unused);
    for (uint32_t i = 0; i < makers.count && err == TALLY_OK && ret_claim->input == NULL; i++)
        err = judge_source(&inquiry, known->holder, makers.items[i], &makers, ret_claim);
    return err;
}
