#include "client/workflow/register/carried.h"

#include <jansson.h>
#include <string.h>

#include "artifact/file_names.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "artifact/weights/classify.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/forms.h"
#include "client/workflow/register/differences.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/links.h"
#include "client/workflow/register/loaded.h"
#include "crypto/hash.h"

enum { FOUND_MAX = 128 }; /* the oldest versions that share a digest */

struct digest_set {
    struct tally_hash *items;
    uint32_t count;
};

/* A version with its direct inputs. */
struct holder {
    const struct event *event;
    const struct event_artifact *artifact;
    struct history inputs;
    struct digest_set own; /* as the ledger computes it */
};

struct carrier {
    struct workflow_run *run;
    const struct origins *origins;
    struct holder self;
    bool has_subfolder;           /* a subfolder has weights, or the files are not listed */
    struct tally_manifest loaded; /* all files, unless some are known not to be loaded */
    struct weight_digests loaded_weights; /* computed when they are first needed */
    struct digest_set explained;          /* of the versions that were declared or reported */
    const struct event **unnamed;         /* the carried versions that are no inputs yet */
    uint32_t unnamed_count;
    const char *held; /* a version of the same model that may be carried, but is no input */
};

/* ---- digests ---- */

static bool contains(const struct event_artifact *artifact, const struct tally_hash *digest)
{
    return artifact != NULL && hash_among(digest, artifact->digests, artifact->digests_count);
}

static bool has(const struct digest_set *set, const struct tally_hash *digest)
{
    return hash_among(digest, set->items, set->count);
}

static bool input_contains(const struct holder *holder, const struct tally_hash *digest)
{
    for (uint32_t i = 0; i < holder->inputs.count; i++)
        if (contains(event_own_artifact(&holder->inputs.events[i].event), digest)) return true;
    return false;
}

static bool owns_any(const struct holder *holder, const struct event_artifact *artifact)
{
    for (uint32_t i = 0; i < holder->own.count; i++)
        if (contains(artifact, &holder->own.items[i])) return true;
    return false;
}

static bool is_input(const struct holder *holder, const struct event *version)
{
    for (uint32_t i = 0; i < holder->inputs.count; i++)
        if (hash_equal(&holder->inputs.events[i].event.hash, &version->hash)) return true;
    return false;
}

static enum tally_err add_inputs(const struct origins *origins, const struct event *event,
                                 struct history *inputs)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++)
        if (event->refs[i].rel == REL_BASE || event->refs[i].rel == REL_MERGES)
            err = search_add_event(origins->cluster, &event->refs[i].event_hash, origins->arena,
                                   inputs, origins->diag);
    return err;
}

static enum tally_err read_holder(struct origins origins, const struct event *version,
                                  struct holder *ret_holder)
{
    const struct event_artifact *artifact = event_own_artifact(version);
    const struct history_event *started = NULL;
    struct digest_set *own = &ret_holder->own;
    enum tally_err err = TALLY_OK;

    *ret_holder = (struct holder){.event = version, .artifact = artifact};
    origins.version = version;
    /* The inputs of a version with one digest do not change what it owns. */
    if (artifact->digests_count > 1) err = add_inputs(&origins, version, &ret_holder->inputs);
    if (err == TALLY_OK && artifact->digests_count > 1 &&
        version->version_registered.run[0] != '\0')
        err = origins_run_named(&origins, version->version_registered.run, &started);
    if (err == TALLY_OK && started != NULL)
        err = add_inputs(&origins, &started->event, &ret_holder->inputs);
    for (uint32_t i = 0; i < artifact->primary_count && err == TALLY_OK; i++)
        if (!input_contains(ret_holder, &artifact->digests[i]))
            err = ARENA_APPEND(origins.arena, own->items, own->count, artifact->digests[i]);
    const bool owns_all = own->count == 0;

    for (uint32_t i = 0; owns_all && i < artifact->primary_count && err == TALLY_OK; i++)
        err = ARENA_APPEND(origins.arena, own->items, own->count, artifact->digests[i]);
    return err;
}

/* ---- the relation to one other version ---- */

/* Is a model file of the folder, from a subfolder or else from the top level, at the top level
 * of the other version? */
static bool has_at_top(const struct carrier *carrier, const struct event *other,
                       bool from_subfolder)
{
    const struct tally_manifest *folder = &carrier->run->manifest;

    for (size_t i = 0; i < folder->files_count; i++) {
        struct tally_manifest_file file = folder->files[i];

        if (!loaded_is_model_file(file.path) ||
            (strchr(file.path, '/') != NULL) != from_subfolder)
            continue;
        file.path = text_last_segment(file.path);
        if (differences_has_file(other, &file, carrier->run->arena)) return true;
    }
    return false;
}

/* Record that the new version is not a conversion of this input (forms.h). */
static enum tally_err mark(struct workflow_run *run, const struct tally_hash *registration)
{
    json_t *artifact = json_array_get(json_object_get(run->event, "artifacts"), 0);
    json_t *aliases = json_object_get(artifact, "aliases");
    json_t *alias = workflow_alias(FORMS_ALIAS_CARRIED, registration);

    if (!out_has(aliases, alias)) return workflow_append(run->context, aliases, alias);
    json_decref(alias);
    return TALLY_OK;
}

static enum tally_err declare(struct workflow_run *run, const struct event *version)
{
    context_note(run->context,
                 "a subfolder holds the weights of %s, so that version is an input: a stop of "
                 "it stops this version, but a stop of this version does not stop it",
                 version->subject);
    return mark(run, &version->hash);
}

/* Does the folder load new weights, none of which the other version contains? Otherwise the
 * link would take loaded weights from the version's own. */
static enum tally_err loads_other_weights(struct carrier *carrier, const struct holder *other,
                                          bool *ret_loads)
{
    struct workflow_run *run = carrier->run;
    const struct event_artifact *artifact = carrier->self.artifact;
    struct weight_digests *weights = &carrier->loaded_weights;

    *ret_loads = false;
    if (carrier->loaded.files_count == run->manifest.files_count) return TALLY_OK;
    if (weights->count == 0) {
        context_routine(run->context, "comparing the top-level weights with those of %s",
                        other->event->subject);
        const enum tally_err err = weights_read(run->context->directory, &carrier->loaded, NULL,
                                                NULL, weights, &run->diag);

        if (err != TALLY_OK) return err;
    }
    bool has_new = false;

    for (uint32_t i = 0; i < weights->count; i++)
        if (has(&other->own, &weights->digests[i])) return TALLY_OK;
    for (uint32_t i = 0; i < weights->primary_count; i++) {
        const struct tally_hash *digest = &weights->digests[i];

        if (input_contains(&carrier->self, digest)) continue;
        if (contains(other->artifact, digest)) return TALLY_OK;
        has_new |= hash_among(digest, artifact->digests, artifact->primary_count);
    }
    *ret_loads = has_new;
    return TALLY_OK;
}

static void warn_of_held(const struct carrier *carrier, const char *subject, bool is_of_model)
{
    const struct workflow_run *run = carrier->run;
    char name[LIMIT_SUBJECT_SIZE + 1];

    context_note(run->context,
                 "warning: the folder also holds the weights of %s%s, so a stop of this "
                 "version also stops %s; if a server does not load those weights, register the "
                 "folder without them, or name %s with %s",
                 subject, is_of_model ? "" : ", which belongs to another model", subject,
                 find_short_version(subject, name), OPTION_WORDS(run->context, "--merges"));
}

/* The folder holds the other version's weights beside further ones. */
static enum tally_err take_held(struct carrier *carrier, const struct holder *other,
                                bool is_of_model)
{
    struct workflow_run *run = carrier->run;
    const struct event *version = other->event;
    const bool is_named = is_input(&carrier->self, version);
    bool is_owned = false, is_covered = true, is_carried = false;

    for (uint32_t i = 0; i < other->own.count; i++) {
        const struct tally_hash *digest = &other->own.items[i];

        is_owned |= has(&carrier->self.own, digest);
        if (contains(carrier->self.artifact, digest))
            is_covered &= input_contains(&carrier->self, digest);
    }
    if (is_named ? context_text(run->context, "converts") != NULL ||
                       context_text(run->context, "quantises") != NULL
                 : is_covered && !is_owned)
        return TALLY_OK;
    const enum tally_err err =
        is_named || is_of_model ? loads_other_weights(carrier, other, &is_carried) : TALLY_OK;

    if (err != TALLY_OK) return err;
    if (is_carried && is_named) return declare(run, version);
    if (is_carried)
        return ARENA_APPEND(run->arena, carrier->unnamed, carrier->unnamed_count, version);
    if (!is_owned || is_named) return TALLY_OK;
    if (is_of_model) carrier->held = version->subject;
    warn_of_held(carrier, version->subject, is_of_model);
    return TALLY_OK;
}

/* They are tried together, because the version owns the weights of each one that it omits. */
static enum tally_err declare_unnamed(const struct carrier *carrier)
{
    struct workflow_run *run = carrier->run;
    struct tally_hash sources[FOUND_MAX];
    enum tally_err err = TALLY_OK;

    if (carrier->unnamed_count == 0) return TALLY_OK;
    for (uint32_t i = 0; i < carrier->unnamed_count; i++)
        sources[i] = carrier->unnamed[i]->hash;
    const bool is_unsafe = links_sources_change_others(run, sources, carrier->unnamed_count);

    for (uint32_t i = 0; i < carrier->unnamed_count && err == TALLY_OK; i++) {
        const struct event *version = carrier->unnamed[i];

        if (is_unsafe) {
            if (owns_any(&carrier->self, event_own_artifact(version)))
                warn_of_held(carrier, version->subject, true);
            continue;
        }
        err = declare(run, version);
        if (err == TALLY_OK) err = find_add_ref(run, "REL_MERGES", &version->hash, true);
    }
    return err;
}

static enum tally_err compare(struct carrier *carrier, const struct event *version,
                              bool is_of_model)
{
    struct digest_set *explained = &carrier->explained;
    const struct holder *self = &carrier->self;
    struct holder other;
    uint32_t held = 0, fresh = 0, shared = 0;
    enum tally_err err = read_holder(*carrier->origins, version, &other);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < other.own.count; i++) {
        const struct tally_hash *digest = &other.own.items[i];

        held += contains(self->artifact, digest);
        fresh += contains(self->artifact, digest) && !has(explained, digest);
        shared += has(&self->own, digest);
    }
    if (fresh == 0) return TALLY_OK;
    if (shared == self->own.count) {
        if (held < other.own.count && is_of_model && self->artifact->primary_count == 1 &&
            !has_at_top(carrier, version, false) &&
            version->version_registered.kind == self->event->version_registered.kind)
            context_note(carrier->run->context,
                         "warning: an earlier registration holds these weights beside others, "
                         "and owns both, so a stop of %s also stops this version",
                         version->subject);
        return TALLY_OK;
    }
    /* The other version may itself only carry the shared weights. */
    if (!carrier->has_subfolder ||
        (held < other.own.count && !has_at_top(carrier, version, true)))
        return TALLY_OK;
    for (uint32_t i = 0; i < other.own.count && err == TALLY_OK; i++)
        err = ARENA_APPEND(carrier->run->arena, explained->items, explained->count,
                           other.own.items[i]);
    return err == TALLY_OK ? take_held(carrier, &other, is_of_model) : err;
}

/* ---- the search ---- */

static bool shares_digest(void *context, const struct history_event *item)
{
    const struct carrier *carrier = context;
    const struct event_artifact *other = event_own_artifact(&item->event);

    if (other == NULL || text_same(item->event.subject, carrier->run->subject)) return false;
    for (uint32_t i = 0; i < other->primary_count; i++)
        if (contains(carrier->self.artifact, &other->digests[i]) &&
            !has(&carrier->explained, &other->digests[i]))
            return true;
    return false;
}

/* Compare the folder with the versions of `model`, or with all other versions if it is NULL. */
static enum tally_err compare_all(struct carrier *carrier, const char *model)
{
    const struct origins *origins = carrier->origins;
    const struct event_artifact *artifact = carrier->self.artifact;
    char own_model[LIMIT_SUBJECT_SIZE + 1];
    struct event_terms terms = {0};
    struct history found = {0};
    bool is_cut = false;
    const struct history_search search = {.subject = model,
                                          .types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                          .terms = &terms,
                                          .oldest_first = true,
                                          .accept = shares_digest,
                                          .context = carrier};

    (void)find_model(carrier->run->subject, own_model);
    for (uint32_t i = 0; i < artifact->digests_count; i++)
        if (!has(&carrier->explained, &artifact->digests[i]) &&
            (model != NULL || has(&carrier->self.own, &artifact->digests[i])))
            event_terms_add(&terms, origins->arena, term_of_digest(&artifact->digests[i]));
    if (terms.out_of_memory) return TALLY_E_NO_MEMORY;
    if (terms.count == 0) return TALLY_OK;
    enum tally_err err = search_add(origins->cluster, &search, FOUND_MAX, origins->arena,
                                    &found, &is_cut, origins->diag);

    if (err == TALLY_OK) err = origins_drop_retracted(origins, &found);
    for (uint32_t i = 0; i < found.count && err == TALLY_OK; i++)
        if (shares_digest(carrier, &found.events[i]) &&
            (model != NULL || !text_is_below(found.events[i].event.subject, own_model)))
            err = compare(carrier, &found.events[i].event, model != NULL);
    if (err == TALLY_OK && is_cut && carrier->has_subfolder && carrier->explained.count == 0)
        context_note(carrier->run->context,
                     "warning: only the oldest %d versions that share weights with the folder "
                     "were compared with its subfolders",
                     FOUND_MAX);
    return err;
}

/* A version that is registered later cannot become an input. */
static void warn_of_unregistered(const struct carrier *carrier)
{
    const struct tally_manifest *folder = &carrier->run->manifest;

    if (carrier->explained.count > 0 || carrier->self.own.count < 2) return;
    for (size_t i = 0; i < folder->files_count; i++) {
        const struct tally_manifest_file *file = &folder->files[i];
        const struct tally_manifest_file *top =
            manifest_find(folder, text_last_segment(file->path));

        if (top == NULL || hash_equal(&top->digest, &file->digest) ||
            !loaded_is_model_file(file->path) || classify_is_checkpoint(file->path) ||
            manifest_find(&carrier->loaded, file->path) != NULL)
            continue;
        context_note(carrier->run->context,
                     "warning: no registered version has the weights of %s, so they count as "
                     "this version's own, and a stop of it also stops every copy of them; to "
                     "avoid that, register them first, or register the folder without them",
                     file->path);
        return;
    }
}

static bool has_weights_in_subfolder(const struct tally_manifest *folder)
{
    for (size_t i = 0; i < folder->files_count; i++)
        if (strchr(folder->files[i].path, '/') != NULL &&
            (faults_are_weights(folder->files[i].path) ||
             loaded_is_model_file(folder->files[i].path)))
            return true;
    return folder->files_count == 0;
}

enum tally_err carried_take(struct workflow_run *run, const struct origins *origins)
{
    struct carrier carrier = {.run = run,
                              .origins = origins,
                              .has_subfolder = has_weights_in_subfolder(&run->manifest),
                              .loaded = run->manifest};
    const struct event_artifact *artifact = event_own_artifact(origins->version);
    char model[LIMIT_SUBJECT_SIZE + 1];

    if (artifact == NULL || artifact->primary_count == 0) return TALLY_OK;
    enum tally_err err = read_holder(*origins, origins->version, &carrier.self);

    if (err == TALLY_OK && carrier.has_subfolder && run->context->remote == NULL &&
        run->manifest.files_count > 0)
        err =
            loaded_select(run->context->directory, &run->manifest, run->arena, &carrier.loaded);
    if (err == TALLY_OK) err = compare_all(&carrier, find_model(run->subject, model));
    if (err == TALLY_OK) err = declare_unnamed(&carrier);
    if (err == TALLY_OK && carrier.has_subfolder && carrier.self.own.count > 1)
        err = compare_all(&carrier, NULL);
    if (err == TALLY_OK)
        warn_of_unregistered(&carrier);
    else if (carrier.has_subfolder)
        context_note(run->context,
                     "warning: cannot tell whether a subfolder holds the weights of another "
                     "version, which a stop of this one would then stop too: %s",
                     run->diag.text[0] != '\0' ? run->diag.text : tally_err_text(err));
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

enum tally_err carried_find(struct workflow_run *run, const struct origins *origins,
                            const char **ret_subject)
{
    struct carrier carrier = {
        .run = run, .origins = origins, .has_subfolder = true, .loaded = run->manifest};
    const struct event_artifact *artifact = event_own_artifact(origins->version);
    char model[LIMIT_SUBJECT_SIZE + 1];

    *ret_subject = NULL;
    if (artifact == NULL || artifact->primary_count == 0 ||
        !has_weights_in_subfolder(&run->manifest))
        return TALLY_OK;
    enum tally_err err = read_holder(*origins, origins->version, &carrier.self);

    if (err == TALLY_OK) err = compare_all(&carrier, find_model(run->subject, model));
    *ret_subject = carrier.held;
    return err;
}

enum tally_err carried_repeat(struct workflow_run *run, const struct event *prior)
{
    struct form_refs carried = {0};
    enum tally_err err = forms_add_carried(prior, run->arena, &carried);

    for (uint32_t i = 0; i < carried.count && err == TALLY_OK; i++) {
        err = mark(run, &carried.items[i]);
        for (uint32_t k = 0; k < prior->refs_count && err == TALLY_OK; k++)
            if (prior->refs[k].rel == REL_MERGES &&
                hash_equal(&prior->refs[k].event_hash, &carried.items[i]))
                err = find_add_ref(run, "REL_MERGES", &carried.items[i], true);
    }
    return err;
}
