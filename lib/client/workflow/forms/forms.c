/* A node cannot search for the events that refer to a registration, so the links are found by
 * reading registrations. A source always precedes the versions that name it, so one pass from
 * the oldest version resolves every link, and the links have no cycle. */
#include "client/workflow/forms/forms.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <tally/workflow.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "formats/event/canon.h"
#include "formats/event/json/event_json.h"
#include "formats/event/prompts.h"

enum { FIELD_OF_CONFIG = 3, FIELD_OF_SCHEMA = 1 }; /* of VersionRegistered and ConfigView */

struct reading {
    struct cluster cluster;
    const struct forms_query *query;
    struct arena *arena;
    struct tally_diag *diag;
    struct forms *forms;
    MAP_OF(uint32_t) by_run; /* the position of the version that each run made */
    MAP_OF(const struct event_artifact *) bases; /* by subject */
    const char *skipped; /* the model whose records were read before, or NULL */
    uint32_t left;       /* records that the current search still reads */
    bool is_cut;         /* that search had more records */
};

/* ---- records ---- */

static enum tally_err add_ref(struct arena *arena, struct form_refs *refs,
                              const struct tally_hash *hash)
{
    if (hash_among(hash, refs->items, refs->count)) return TALLY_OK;
    return ARENA_APPEND(arena, refs->items, refs->count, *hash);
}

/* Adds the inputs of a registration or a run. `source_rel` is how it names source versions. */
static enum tally_err add_inputs(struct arena *arena, struct form *form,
                                 const struct event *event, enum event_rel source_rel)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; err == TALLY_OK && i < event->refs_count; i++) {
        const struct event_ref *ref = &event->refs[i];

        if (ref->rel == REL_TRAINED_ON) err = add_ref(arena, &form->data, &ref->event_hash);
        if (ref->rel == source_rel) err = add_ref(arena, &form->sources, &ref->event_hash);
    }
    return err;
}

enum tally_err forms_add_carried(const struct event *version, struct arena *arena,
                                 struct form_refs *refs)
{
    const struct event_artifact *own = event_own_artifact(version);
    enum tally_err err = TALLY_OK;

    if (own == NULL || own->digests_count < 2) return TALLY_OK;
    json_t *tree = event_json_tree(version->bytes, arena);
    const json_t *artifact = out_find(json_object_get(tree, "artifacts"), "role", own->role);

    if (tree == NULL) return TALLY_E_NO_MEMORY;
    JSON_EACH (json_object_get(artifact, "aliases"), alias) {
        struct tally_hash hash;

        if (err == TALLY_OK && out_is(alias, "kind", FORMS_ALIAS_CARRIED) &&
            out_hash_in(alias, "digest", &hash))
            err = add_ref(arena, refs, &hash);
    }
    json_decref(tree);
    return err;
}

/* Reads the artifact of a version's base once. *ret_base is NULL if the version names none. */
static enum tally_err read_base(struct reading *reading, const struct event *version,
                                const struct event_artifact **ret_base)
{
    const struct event_ref *ref = event_ref(version, REL_BASE);
    struct history_event base;

    *ret_base = NULL;
    if (ref == NULL) return TALLY_OK;
    const struct event_artifact **known =
        MAP_PUT(reading->arena, &reading->bases, version->version_registered.base);

    if (known == NULL) return TALLY_E_NO_MEMORY;
    if (*known == NULL) {
        const enum tally_err err = history_event(reading->cluster, &ref->event_hash,
                                                 reading->arena, &base, reading->diag);

        if (err != TALLY_OK) return err;
        *known = event_own_artifact(&base.event);
    }
    *ret_base = *known;
    return TALLY_OK;
}

/* Two tensor files have three primary digests, of which the joint one comes first. */
static bool may_bundle_base(const struct event *version)
{
    return version->version_registered.kind == KIND_ADAPTER &&
           event_own_artifact(version)->primary_count == 3;
}

struct event_artifact form_without_base(const struct event *version,
                                        const struct event_artifact *base)
{
    struct event_artifact own = *event_own_artifact(version);

    if (base == NULL || !may_bundle_base(version)) return own;
    const bool has_first = hash_among(&own.digests[1], base->digests, base->digests_count);

    if (has_first == hash_among(&own.digests[2], base->digests, base->digests_count))
        return own;
    own.digests += has_first ? 2 : 1;
    own.primary_count = own.digests_count = 1;
    return own;
}

static enum tally_err read_weights(struct reading *reading, const struct event *version,
                                   struct tally_hash *ret_weights)
{
    const struct event_artifact *base = NULL;
    const enum tally_err err =
        may_bundle_base(version) ? read_base(reading, version, &base) : TALLY_OK;
    const struct event_artifact own = form_without_base(version, base);

    *ret_weights = own.manifest_root;
    if (own.primary_count > 0)
        hash_sha256(own.digests, own.primary_count * sizeof *own.digests, ret_weights);
    return err;
}

static enum tally_err add_version(struct reading *reading, const struct history_event *item)
{
    const struct event *event = &item->event;
    const struct event_artifact *artifact = event_own_artifact(event);
    const struct bytes config =
        canon_find(canon_find(event->bytes, event->type), FIELD_OF_CONFIG);
    const char *run = text_or_null(event->version_registered.run);
    struct arena *arena = reading->arena;

    if (artifact == NULL || event_subject_kind(event->subject, NULL) != SUBJECT_VERSION)
        return fail(reading->diag, TALLY_E_MALFORMED, "the node sent an invalid registration");
    const char *model = find_model(event->subject, (char[LIMIT_SUBJECT_SIZE + 1]){""});
    struct form form = {
        .subject = arena_strdup(arena, event->subject),
        .model = arena_strdup(arena, model),
        .base = arena_strdup(arena, event->version_registered.base),
        .run = run == NULL ? NULL : arena_printf(arena, "%s/run/%s", model, run),
        .schema = (const char *)arena_copy(arena, canon_find(config, FIELD_OF_SCHEMA)).data,
        .index = item->index,
        .registration = event->hash,
        .behaviour = artifact->behaviour,
        .kind = (enum kind)event->version_registered.kind,
        .is_prompts = event_is_prompts(event),
        .is_hosted = event_is_hosted(event),
    };

    if (form.subject == NULL || form.model == NULL || form.base == NULL ||
        form.schema == NULL || (run != NULL && form.run == NULL) ||
        add_inputs(arena, &form, event, REL_MERGES) != TALLY_OK)
        return TALLY_E_NO_MEMORY;
    enum tally_err err = read_weights(reading, event, &form.weights);

    if (err == TALLY_OK && form.sources.count == 1)
        err = forms_add_carried(event, arena, &form.carried);
    for (uint32_t i = 0; form.schema[0] != '\0' && i < artifact->primary_count; i++)
        if (err == TALLY_OK) err = add_ref(arena, &form.primary, &artifact->digests[i]);
    if (err != TALLY_OK) return err;
    if (event->version_registered.merged_count > 1)
        form.difference = "it merges several versions";
    if (form.run != NULL) {
        uint32_t *position = MAP_PUT(arena, &reading->by_run, form.run);

        if (position == NULL) return TALLY_E_NO_MEMORY;
        *position = reading->forms->count;
    }
    return ARENA_APPEND(arena, reading->forms->items, reading->forms->count, form);
}

static enum tally_err take_record(void *context, const struct history_event *item,
                                  bool *ret_stop)
{
    struct reading *reading = context;
    const struct event *event = &item->event;
    const uint64_t deadline_ms =
        reading->skipped == NULL ? reading->query->deadline_ms : reading->query->others_ms;

    if (deadline_ms != 0 && clock_monotonic_ms() > deadline_ms)
        return fail(reading->diag, TALLY_E_TIMEOUT, "the search took too long");
    if (reading->left-- == 0) {
        reading->is_cut = *ret_stop = true;
        return TALLY_OK;
    }
    if (reading->skipped != NULL && text_is_below(event->subject, reading->skipped))
        return TALLY_OK;
    if (event->type == EVENT_VERSION_REGISTERED) return add_version(reading, item);
    const uint32_t *position = MAP_GET(&reading->by_run, event->subject);

    if (position == NULL) return TALLY_OK;
    return add_inputs(reading->arena, &reading->forms->items[*position], event, REL_BASE);
}

static enum tally_err read_type(struct reading *reading, const char *model,
                                enum event_type type, uint64_t from)
{
    const struct history_search search = {
        .subject = model, .types = SEARCH_TYPES(type), .from = from, .context = reading};

    reading->left = reading->query->records_max;
    if (reading->left == 0) reading->left = FORMS_RECORDS_MAX;
    reading->is_cut = false;
    return search_each(reading->cluster, &search, take_record, reading->diag);
}

/* ---- links ---- */

const struct form *forms_named(const struct forms *forms, const char *subject)
{
    const struct form **found = MAP_GET(&forms->by_subject, subject);

    return found == NULL ? NULL : *found;
}

const struct form *forms_registered(const struct forms *forms, const struct tally_hash *event)
{
    const struct form **found = MAP_GET(&forms->by_registration, OUT_HEX(event->bytes));

    return found == NULL ? NULL : *found;
}

const struct form *form_converted_from(const struct form *form)
{
    return form->difference == NULL ? form->source : NULL;
}

bool form_is_conversion_of(const struct form *form, const struct form *source)
{
    do form = form_converted_from(form);
    while (form != NULL && form != source);
    return form != NULL;
}

const struct form *form_first(const struct form *form)
{
    for (;;) {
        const struct form *source = form_converted_from(form);

        if (source == NULL && form->original == NULL) return form;
        form = source != NULL ? source : form->original;
    }
}

bool form_adds_data(const struct form *form, const struct form *other)
{
    for (uint32_t i = 0; i < form->data.count; i++) {
        const struct form *at = other;

        while (at != NULL && !hash_among(&form->data.items[i], at->data.items, at->data.count))
            at = at->source != NULL ? at->source : at->original;
        if (at == NULL) return true;
    }
    return false;
}

/* A caller of the HTTP API names a carried adapter as a merged version, without the alias. */
static bool carries_source(const struct form *form)
{
    const struct form *source = form->source;

    if (form->carried.count > 0) return true;
    if (source == NULL || form->kind != KIND_MERGE || form->primary.count < 2 ||
        hash_equal(&form->weights, &source->weights))
        return false;
    for (uint32_t i = 0; i < source->primary.count; i++)
        if (hash_among(&source->primary.items[i], form->primary.items, form->primary.count))
            return true;
    return false;
}

static const char *difference_of(const struct form *form)
{
    if (form->run != NULL) return "a training run made it";
    if (form->sources.count > 1) return "it merges several versions";
    if (form->is_prompts) return "it adds prompts";
    if (carries_source(form)) return "it has new weights beside those of that version";
    if (form->source == NULL) return NULL;
    if (form->kind == KIND_DISTILLED && form->source->kind != KIND_DISTILLED)
        return "it is distilled";
    if (form->kind == KIND_ADAPTER && form->source->kind != KIND_ADAPTER)
        return "it is an adapter on that version";
    if (form_adds_data(form, form->source)) return "it was trained on further data";
    return NULL;
}

static int compare_forms(const void *a, const void *b)
{
    const uint64_t x = ((const struct form *)a)->index, y = ((const struct form *)b)->index;

    return x < y ? -1 : x > y;
}

static enum tally_err link_forms(struct forms *forms, struct arena *arena)
{
    MAP_OF(const struct form *) originals = {0};

    if (forms->count > 1)
        qsort(forms->items, forms->count, sizeof *forms->items, compare_forms);
    for (uint32_t i = 0; i < forms->count; i++) {
        struct form *form = &forms->items[i];
        const char *key =
            arena_printf(arena, "%s %s", form->model, OUT_HEX(form->weights.bytes));

        if (form->sources.count == 1)
            form->source = forms_registered(forms, form->sources.items);
        if (form->sources.count > 0 && form->difference == NULL)
            form->difference = difference_of(form);
        const struct form **named = MAP_PUT(arena, &forms->by_subject, form->subject);
        const struct form **registered =
            MAP_PUT(arena, &forms->by_registration, OUT_HEX(form->registration.bytes));
        const struct form **first = key == NULL ? NULL : MAP_PUT(arena, &originals, key);

        if (named == NULL || registered == NULL || first == NULL) return TALLY_E_NO_MEMORY;
        *named = *registered = form;
        /* All applications of a hosted model have its digest. */
        if (!form->is_hosted) form->original = *first;
        if (*first == NULL) *first = form;
    }
    return TALLY_OK;
}

enum tally_err forms_read(struct cluster cluster, const struct forms_query *query,
                          struct arena *arena, struct forms *ret_forms, struct tally_diag *diag)
{
    struct reading reading = {cluster, query, arena, diag, .forms = ret_forms};

    *ret_forms = (struct forms){0};
    enum tally_err err = read_type(&reading, query->model, EVENT_VERSION_REGISTERED, 0);

    ret_forms->is_cut = reading.is_cut;
    if (err == TALLY_OK && reading.by_run.map.count > 0)
        err = read_type(&reading, query->model, EVENT_RUN_STARTED, 0);
    if (err == TALLY_OK && query->others_ms != 0 && ret_forms->count > 0) {
        reading.skipped = query->model;
        ret_forms->others_err = read_type(&reading, NULL, EVENT_VERSION_REGISTERED,
                                          ret_forms->items[ret_forms->count - 1].index);
        if (ret_forms->others_err == TALLY_OK && reading.is_cut)
            ret_forms->others_err = TALLY_E_TOO_LARGE;
    }
    return err == TALLY_OK ? link_forms(ret_forms, arena) : err;
}

/* ---- the conversions of one version ---- */

static bool is_built_from(const struct forms *forms, const struct form *form,
                          const bool *listed)
{
    for (uint32_t i = 0; i < form->sources.count; i++) {
        const struct form *source = forms_registered(forms, &form->sources.items[i]);

        if (source != NULL && listed[source - forms->items]) return true;
    }
    return false;
}

/* An import into Ollama names the source of the file that it copies, so only its weights link
 * it to that file. */
enum tally_err conversions_select(const struct form *first, const struct history *mistakes,
                                  struct arena *arena, struct conversions *found)
{
    const struct forms *forms = &found->forms;
    bool *listed = arena_zalloc(arena, forms->count, sizeof *listed);
    /* At the position of each original: the first listed version with its weights. */
    const struct form **holders = arena_zalloc(arena, forms->count, sizeof(void *));
    enum tally_err err = TALLY_OK;

    found->sources = arena_zalloc(arena, forms->count, sizeof(void *));
    if (listed == NULL || holders == NULL || found->sources == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; err == TALLY_OK && i < forms->count; i++) {
        const struct form *form = &forms->items[i];
        const struct form **holder =
            &holders[form->original == NULL ? i : form->original - forms->items];
        const bool is_built = is_built_from(forms, form, listed);
        const struct form *source = is_built ? form_converted_from(form) : NULL;

        if (form != first && mistakes_have(mistakes, form->subject)) continue;
        if (source == NULL && !form->is_prompts) source = *holder;
        listed[i] = form == first || source != NULL;
        if (listed[i]) {
            if (*holder == NULL && !form->is_prompts) *holder = form;
            found->sources[found->count] = source;
            err = ARENA_APPEND(arena, found->items, found->count, form);
        } else if (is_built) {
            err = ARENA_APPEND(arena, found->others, found->others_count, form);
        }
    }
    return err;
}

enum tally_err conversions_read(struct cluster cluster, const char *version,
                                struct arena *arena, struct conversions *ret_conversions,
                                struct tally_diag *diag)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    const struct forms_query query = {.model = find_model(version, model)};
    struct conversions *found = ret_conversions;
    struct history mistakes;

    *found = (struct conversions){0};
    enum tally_err err = forms_read(cluster, &query, arena, &found->forms, diag);

    if (err == TALLY_OK) err = mistakes_read(cluster, query.model, arena, &mistakes, diag);
    if (err != TALLY_OK) return err;
    const struct form *first = forms_named(&found->forms, version);

    if (first == NULL && found->forms.is_cut)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "%s is not among the newest %d versions of its model, so its conversions "
                    "cannot be found; name them in the file of --list",
                    version, FORMS_RECORDS_MAX);
    if (first == NULL)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "%s is not registered; 'tally list %s' shows the versions", version,
                    text_last_segment(query.model));
    return conversions_select(first, &mistakes, arena, found);
}

enum tally_err tally_conversions_list(struct tally_client *client, const char *version,
                                      char **ret_json, struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, client};
    struct conversions found = {0};
    struct arena *arena = NULL;

    if (event_subject_kind(version, NULL) != SUBJECT_VERSION)
        return fail(diag, TALLY_E_INVALID, "'%.200s' is not the subject of a version", version);
    enum tally_err err = arena_open(0, &arena);
    json_t *list = json_array();

    if (err == TALLY_OK) err = conversions_read(cluster, version, arena, &found, diag);
    for (uint32_t i = 0; err == TALLY_OK && i < found.count; i++)
        if (json_array_append_new(list, json_string(found.items[i]->subject)) != 0)
            err = TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) *ret_json = json_tree_text(list, JSON_COMPACT);
    if (err == TALLY_OK && *ret_json == NULL) err = TALLY_E_NO_MEMORY;
    json_decref(list);
    arena_close(arena);
    return err;
}
