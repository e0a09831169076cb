/* A run records only the manifest root of its output. A folder is therefore proved to contain
 * that output by leaving files out until the roots are equal. After a file was edited, only the
 * saved file list (run_output.h) proves that the weights are the same.
 *
 * A registration holds no file names, so the format of a version is read from the checksums of
 * its paths (differences.h). */
#include "client/workflow/register/origins.h"

#include <stdio.h>
#include <string.h>

#include "artifact/file_names.h"
#include "artifact/kind.h"
#include "artifact/manifest.h"
#include "artifact/texts.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/forms/forms.h"
#include "client/workflow/register/differences.h"
#include "client/workflow/register/run_output.h"
#include "crypto/hash.h"
#include "formats/event/prompts.h"

enum {
    FOUND_MAX = 32,          /* events that one search reads */
    OPTIONAL_MAX = 8,        /* files of which every subset is left out */
    HASHED_MAX = 128 * 1024, /* files in all of those subsets together */
};

/* Add the events of one type and model to a history. `filter` has the other conditions. */
static enum tally_err search_model(const struct origins *origins, enum event_type type,
                                   struct history_search filter, uint32_t most,
                                   struct history *history)
{
    char model[LIMIT_SUBJECT_SIZE + 1];
    const enum event_type types[] = {type, 0};

    filter.subject = find_model(origins->version->subject, model);
    filter.types = types;
    filter.to = origins->before;
    return search_add(origins->cluster, &filter, most, origins->arena, history, NULL,
                      origins->diag);
}

enum tally_err origins_drop_retracted(const struct origins *origins, struct history *versions)
{
    struct history mistakes = {0};
    uint32_t kept = 0;

    if (versions->count == 0) return TALLY_OK;
    const enum tally_err err =
        mistakes_read(origins->cluster, "model", origins->arena, &mistakes, origins->diag);

    if (err != TALLY_OK) return err;
    while (origins->before != 0 && mistakes.count > 0 &&
           mistakes.events[mistakes.count - 1].index >= origins->before)
        mistakes.count--;
    for (uint32_t i = 0; i < versions->count; i++)
        if (!mistakes_have(&mistakes, versions->events[i].event.subject))
            versions->events[kept++] = versions->events[i];
    versions->count = kept;
    return TALLY_OK;
}

/* ---- runs -------------------------------------------------------------------------------- */

enum tally_err origins_run_named(const struct origins *origins, const char *run,
                                 const struct history_event **ret_started)
{
    char model[LIMIT_SUBJECT_SIZE + 1], subject[2 * LIMIT_SUBJECT_SIZE];
    const struct history_search search = {.subject = subject,
                                          .types = SEARCH_TYPES(EVENT_RUN_STARTED)};

    (void)snprintf(subject, sizeof subject, "%s/run/%s",
                   find_model(origins->version->subject, model), run);
    return search_first(origins->cluster, &search, origins->arena, ret_started, origins->diag);
}

/* The roots that a folder has without some of its files, and those of saved outputs. */
struct roots {
    struct tally_hash items[(1 << OPTIONAL_MAX) + 1 + RUN_OUTPUTS_MAX];
    uint32_t count;
};

static bool may_be_added(const struct tally_manifest *folder, const char *path)
{
    return !run_output_is_weights(folder, path) && !kind_is_standard_name(path);
}

static bool is_documentation(const struct tally_manifest *folder, const char *path)
{
    return may_be_added(folder, path) &&
           (texts_rank(path) == TEXT_DOCUMENTATION ||
            file_name_matches(path,
                              "*.md *.png *.jpg *.jpeg *.gif *.svg *.pdf .gitattributes"));
}

/* Give a bit to each of the files that are most likely to have been added. Returns their
 * number. */
static uint32_t choose_optional(const struct tally_manifest *folder, uint32_t *bits)
{
    uint32_t count = 0;

    for (int pass = 0; pass < 3; pass++)
        for (size_t i = 0; i < folder->files_count; i++) {
            const char *path = folder->files[i].path;
            const bool fits = pass == 0   ? strcmp(path, "README.md") == 0
                              : pass == 1 ? is_documentation(folder, path)
                                          : may_be_added(folder, path);

            if (fits && bits[i] == 0 && count < OPTIONAL_MAX &&
                (count == 0 || folder->files_count << (count + 1) <= HASHED_MAX))
                bits[i] = 1U << count++;
        }
    return count;
}

static enum tally_err list_roots(const struct tally_manifest *folder, struct arena *arena,
                                 struct roots *roots)
{
    struct tally_manifest_file *kept = arena_zalloc(arena, folder->files_count, sizeof *kept);
    uint32_t *bits = arena_zalloc(arena, folder->files_count, sizeof *bits);

    roots->items[roots->count++] = folder->root;
    if (folder->files_count == 0) return TALLY_OK;
    if (kept == NULL || bits == NULL) return TALLY_E_NO_MEMORY;
    const uint32_t subsets = 1U << choose_optional(folder, bits);

    /* The last round leaves out all documentation. */
    for (uint32_t subset = 1; subset <= subsets; subset++) {
        size_t count = 0;
        bool has_weights = false;

        for (size_t i = 0; i < folder->files_count; i++) {
            const char *path = folder->files[i].path;

            if (subset == subsets ? is_documentation(folder, path) : (bits[i] & subset) != 0)
                continue;
            kept[count++] = folder->files[i];
            has_weights = has_weights || !may_be_added(folder, path);
        }
        if (has_weights) manifest_root(kept, count, &roots->items[roots->count++]);
    }
    return TALLY_OK;
}

static bool has_output_among(void *context, const struct history_event *item)
{
    const struct roots *roots = context;

    return hash_among(&item->event.run_completed.output_root, roots->items, roots->count);
}

enum tally_err origins_outputs(const struct origins *origins,
                               const struct tally_manifest *folder,
                               struct history *ret_completed,
                               const struct history_event **ret_uncompared)
{
    struct roots roots = {.count = 0};
    struct event_terms terms = {0};
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_RUN_COMPLETED),
                                          .terms = &terms,
                                          .to = origins->before,
                                          .accept = has_output_among,
                                          .context = &roots};
    struct history newest = {0};
    char model[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = list_roots(folder, origins->arena, &roots);

    *ret_completed = (struct history){0};
    *ret_uncompared = NULL;
    if (!origins->is_remote)
        roots.count += run_output_find(folder, origins->arena, &roots.items[roots.count]);
    for (uint32_t i = 0; i < roots.count; i++)
        event_terms_add(&terms, origins->arena, term_of_digest(&roots.items[i]));
    if (err != TALLY_OK || terms.out_of_memory) return TALLY_E_NO_MEMORY;
    err = search_add(origins->cluster, &search, FOUND_MAX, origins->arena, ret_completed, NULL,
                     origins->diag);
    if (err != TALLY_OK) return err;
    (void)find_model(origins->version->subject, model);
    for (uint32_t i = 0; i < ret_completed->count; i++)
        if (text_is_below(ret_completed->events[i].event.subject, model)) return TALLY_OK;
    err = search_model(origins, EVENT_RUN_COMPLETED, (struct history_search){0},
                       origins->is_remote ? 1 : FOUND_MAX, &newest);
    for (uint32_t i = 0; err == TALLY_OK && i < newest.count; i++) {
        const struct event *completed = &newest.events[i].event;
        struct run_output_match match = {.has_list = false};

        if (!origins->is_remote && folder->files_count > 0)
            match =
                run_output_compare(completed->subject, &completed->run_completed.output_root,
                                   folder, origins->arena);
        *ret_uncompared = match.has_list ? NULL : &newest.events[i];
        if (match.is_same)
            err = ARENA_APPEND(origins->arena, ret_completed->events, ret_completed->count,
                               newest.events[i]);
    }
    return err;
}

enum tally_err origins_is_first_since(const struct origins *origins, uint64_t index,
                                      bool *ret_is_first)
{
    struct history versions = {0};
    const enum tally_err err =
        search_model(origins, EVENT_VERSION_REGISTERED, (struct history_search){.from = index},
                     1, &versions);

    *ret_is_first = err == TALLY_OK && versions.count == 0;
    return err;
}

/* ---- versions with the same weights ------------------------------------------------------ */

struct comparison {
    const struct event *version;
    const struct event_artifact *base;
};

static enum tally_err begin_comparison(const struct origins *origins,
                                       struct comparison *ret_comparison)
{
    static const struct event_artifact nothing = {.role = ""};
    const struct event_ref *ref = event_ref(origins->version, REL_BASE);
    struct history_event base;

    *ret_comparison = (struct comparison){origins->version, &nothing};
    if (ref == NULL) return TALLY_OK;
    const enum tally_err err =
        history_event(origins->cluster, &ref->event_hash, origins->arena, &base, origins->diag);

    if (err == TALLY_OK && event_own_artifact(&base.event) != NULL)
        ret_comparison->base = event_own_artifact(&base.event);
    return err;
}

/* Is each primary digest of `artifact` one of the base's, or a primary one of `other`? */
static bool adds_nothing(const struct event_artifact *artifact,
                         const struct event_artifact *other, const struct event_artifact *base)
{
    for (uint32_t i = 0; i < artifact->primary_count; i++)
        if (!hash_among(&artifact->digests[i], other->digests, other->primary_count) &&
            !hash_among(&artifact->digests[i], base->digests, base->digests_count))
            return false;
    return true;
}

static bool has_only_base(const struct comparison *comparison)
{
    const struct event_artifact *own = event_own_artifact(comparison->version);

    return own->primary_count > 0 && adds_nothing(own, comparison->base, comparison->base);
}

static bool is_copy(void *context, const struct history_event *item)
{
    const struct comparison *comparison = context;
    const struct event_artifact *own = event_own_artifact(comparison->version),
                                *other = event_own_artifact(&item->event);

    if (other == NULL || text_same(item->event.subject, comparison->version->subject))
        return false;
    if (hash_equal(&own->manifest_root, &other->manifest_root)) return true;
    if (own->primary_count == 0 || other->primary_count == 0)
        return !hash_is_zero(&own->weights) && hash_equal(&own->weights, &other->weights);
    const struct event_artifact ours = form_without_base(comparison->version, comparison->base);
    const struct event_artifact theirs = form_without_base(&item->event, comparison->base);

    return adds_nothing(&ours, &theirs, comparison->base) &&
           adds_nothing(&theirs, &ours, comparison->base);
}

enum tally_err origins_copies(const struct origins *origins, struct history *ret_copies)
{
    const struct event_artifact *own = event_own_artifact(origins->version);
    struct comparison comparison;
    struct event_terms terms = {0};
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_VERSION_REGISTERED),
                                          .terms = &terms,
                                          .to = origins->before,
                                          .oldest_first = true,
                                          .accept = is_copy,
                                          .context = &comparison};
    const enum tally_err err = begin_comparison(origins, &comparison);

    *ret_copies = (struct history){0};
    if (err != TALLY_OK || has_only_base(&comparison)) return err;
    event_terms_add(&terms, origins->arena, term_of_digest(&own->manifest_root));
    if (!hash_is_zero(&own->weights))
        event_terms_add(&terms, origins->arena, term_of_digest(&own->weights));
    for (uint32_t i = 0; i < own->primary_count; i++)
        if (!hash_among(&own->digests[i], comparison.base->digests,
                        comparison.base->digests_count))
            event_terms_add(&terms, origins->arena, term_of_digest(&own->digests[i]));
    if (terms.out_of_memory) return TALLY_E_NO_MEMORY;
    return search_add(origins->cluster, &search, FOUND_MAX, origins->arena, ret_copies, NULL,
                      origins->diag);
}

/* ---- likely origins ---------------------------------------------------------------------- */

/* The formats in which models are trained, and those to which they are exported. */
enum format { FORMAT_UNKNOWN, FORMAT_ADAPTER, FORMAT_WHOLE, FORMAT_EXPORT };

static enum format format_of(const struct event *version, struct arena *arena)
{
    static const struct {
        const char *path;
        enum format format;
    } signs[] = {
        {"model.onnx", FORMAT_EXPORT},         {"onnx/model.onnx", FORMAT_EXPORT},
        {"model.gguf", FORMAT_EXPORT},         {"adapter_config.json", FORMAT_ADAPTER},
        {"config.json", FORMAT_WHOLE},         {"adapter_model.safetensors", FORMAT_UNKNOWN},
        {"adapter_model.bin", FORMAT_UNKNOWN}, {"model.safetensors", FORMAT_UNKNOWN},
        {"pytorch_model.bin", FORMAT_UNKNOWN},
    };
    enum { LOOSE_FILES_MAX = 3 }; /* a file of weights, with a README or a Modelfile */

    if (event_is_hosted(version) || event_is_prompts(version)) return FORMAT_UNKNOWN;
    if (version->version_registered.kind == KIND_QUANTISED) return FORMAT_EXPORT;
    for (size_t i = 0; i < COUNT(signs); i++)
        if (differences_has_path(version, signs[i].path, arena)) return signs[i].format;
    const uint64_t count = event_own_artifact(version)->file_count;

    return count > 0 && count <= LOOSE_FILES_MAX ? FORMAT_EXPORT : FORMAT_UNKNOWN;
}

/* The length of `source`, if `version` begins with it as "1-gguf" does with "1"; or else 0. */
static size_t common_name(const char *version, const char *source)
{
    const size_t size = strlen(source);

    return text_begins(version, source) && (version[size] == '-' || version[size] == '_') ? size
                                                                                          : 0;
}

/* Choose the version with the most similar name, or else the newest. */
static enum tally_err likely_source(const struct origins *origins, struct history *versions,
                                    const struct history_event **ret_source)
{
    const struct event *version = origins->version;
    const bool is_adapter = version->version_registered.kind == KIND_ADAPTER;
    const enum tally_err err = origins_drop_retracted(origins, versions);
    size_t best = 0;

    for (uint32_t i = 0; err == TALLY_OK && i < versions->count; i++) {
        const struct event *other = &versions->events[i].event;
        const enum format format = format_of(other, origins->arena);
        const size_t common = common_name(version->subject, other->subject);

        if (common < best ||
            (format != FORMAT_ADAPTER && (format != FORMAT_WHOLE || is_adapter)))
            continue;
        best = common;
        *ret_source = &versions->events[i];
    }
    return err;
}

/* A whole model is exported from the whole form of an adapter, if one is registered. */
static const struct history_event *whole_form(const struct origins *origins,
                                              const struct history *versions,
                                              const struct history_event *source)
{
    if (format_of(&source->event, origins->arena) != FORMAT_ADAPTER) return source;
    for (uint32_t i = versions->count; i-- > 0;) {
        const struct event *other = &versions->events[i].event;
        const struct event_ref *merged = event_ref(other, REL_MERGES);

        if ((merged != NULL ? hash_equal(&merged->event_hash, &source->event.hash)
                            : common_name(other->subject, source->event.subject) > 0) &&
            format_of(other, origins->arena) == FORMAT_WHOLE)
            return &versions->events[i];
    }
    return source;
}

/* A whole model can also be the result of training. It is a likely merge of an adapter only if
 * it is named after that adapter, or else follows it directly and has no known input. */
static bool may_be_merge(const struct origins *origins, const struct history *versions,
                         const struct history_event *source, bool lacks_inputs)
{
    const struct event *version = origins->version, *other = &source->event;

    return format_of(other, origins->arena) == FORMAT_ADAPTER &&
           version->version_registered.kind != KIND_DISTILLED &&
           (common_name(version->subject, other->subject) > 0 ||
            (lacks_inputs && source == &versions->events[versions->count - 1] &&
             text_same(version->version_registered.base, other->version_registered.base)));
}

/* The newest run, if it names training data and no version was registered since it ended. */
static enum tally_err likely_run(const struct origins *origins, const struct history *versions,
                                 const struct history_event **ret_started)
{
    const struct history_search since = {
        .from = versions->count == 0 ? 0 : versions->events[versions->count - 1].index};
    const struct history_event *started = NULL;
    struct history completed = {0};
    enum tally_err err = search_model(origins, EVENT_RUN_COMPLETED, since, 1, &completed);

    if (err != TALLY_OK || completed.count == 0) return err;
    err = origins_run_named(origins, text_last_segment(completed.events[0].event.subject),
                            &started);
    if (err == TALLY_OK && started != NULL &&
        event_ref(&started->event, REL_TRAINED_ON) != NULL)
        *ret_started = started;
    return err;
}

enum tally_err origins_likely(const struct origins *origins, struct origins_known known,
                              const struct history_event **ret_origin)
{
    const struct event *version = origins->version;
    struct comparison comparison;
    struct history versions = {0};

    *ret_origin = NULL;
    if (known.has_source || version->version_registered.run[0] != '\0' ||
        event_is_hosted(version) || event_is_prompts(version))
        return TALLY_OK;
    const bool may_lack_run = !known.has_data && !known.has_copies;
    const enum format format = format_of(version, origins->arena);
    const bool is_adapter = version->version_registered.kind == KIND_ADAPTER;
    const bool may_convert = format == FORMAT_EXPORT || (format == FORMAT_WHOLE && !is_adapter);

    if (!may_lack_run && !may_convert) return TALLY_OK;
    enum tally_err err =
        search_model(origins, EVENT_VERSION_REGISTERED, (struct history_search){0},
                     may_convert ? FOUND_MAX : 1, &versions);

    if (err == TALLY_OK && may_lack_run) err = likely_run(origins, &versions, ret_origin);
    if (err == TALLY_OK && *ret_origin == NULL && may_convert) {
        const struct history_event *source = NULL;

        err = likely_source(origins, &versions, &source);
        if (source != NULL && format == FORMAT_EXPORT)
            *ret_origin = is_adapter ? source : whole_form(origins, &versions, source);
        else if (source != NULL && may_be_merge(origins, &versions, source, may_lack_run))
            *ret_origin = source;
    }
    if (err != TALLY_OK || *ret_origin == NULL) return err;
    err = begin_comparison(origins, &comparison);
    if (has_only_base(&comparison) || is_copy(&comparison, *ret_origin)) *ret_origin = NULL;
    return err;
}
