/* The thread of a store that reads the source and writes blobs.
 *
 * Only this thread adds and frees models, so it walks their list without the lock. It takes a
 * change of the source once two listings in a row agree, so that it does not hash a file that
 * is being written, or remove a model that is being renamed into place. */
#include <jansson.h>
#include <string.h>

#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "crypto/hash.h"
#include "gate/models/bases.h"
#include "gate/models/models_internal.h"
#include "gate/models/served.h"

enum {
    LIST_MS = 500,
    LIST_FACTOR = 100, /* a pause is at least this much longer than a look at the source */
    LIST_MS_MAX = 10 * 1000,
};

struct files {
    struct model_store *store;
    uint64_t numbers;           /* of the models so far */
    struct region *region;      /* of `last` */
    struct source_list last;    /* the previous listing */
    uint64_t stamp;             /* of the source before that */
    bool unsettled;             /* it had a change that is not taken yet */
    bool added;                 /* a model, in the present listing */
    uint64_t list_ms, retry_ms; /* when to look at the source, and to list it in any case */
    struct tally_diag trouble;  /* the last error of a listing */
};

/* ---- following the source ---- */

static const struct source_entry *find_entry(const struct source_list *list, const char *name)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->entries[i].name, name) == 0) return &list->entries[i];
    return NULL;
}

/* The caller holds the lock, unless the model is not listed yet. */
static void set_fault(struct model *model, enum tally_err err, const struct tally_diag *why)
{
    const bool may_pass = err == TALLY_E_IO || err == TALLY_E_NO_MEMORY;

    model->fault = err;
    model->fault_why = *why;
    model->retry_ms = may_pass ? clock_monotonic_ms() + STORE_RETRY_MS : UINT64_MAX;
}

static struct model *new_model(struct files *files, const struct source_entry *entry)
{
    struct region *region = region_open();
    struct model *model = region_zalloc(region, 1, sizeof *model);

    model->region = region;
    model->number = ++files->numbers;
    model->is_initial = !files->store->listed;
    model->entry = (struct source_entry){region_strdup(region, entry->name),
                                         region_strdup(region, entry->location),
                                         region_strdup(region, entry->path), entry->stamp};
    return model;
}

static struct model *read_model(struct files *files, const struct source_entry *entry)
{
    const struct models_options *options = &files->store->options;
    struct model *model = new_model(files, entry);
    struct tally_diag why = {""};
    const enum tally_err err =
        model_source_read(entry, options->question.strict, model->region, &model->files, &why);

    if (err != TALLY_OK)
        set_fault(model, err, &why);
    else if (options->source.is_ollama &&
             manifest_find(&model->files.manifest, "model-b.gguf") != NULL)
        output_note(options->tracker.output,
                    "%s: warning: its weights are split into several GGUF files, which Ollama "
                    "cannot load from a read-only copy; merge them with llama-gguf-split",
                    entry->name);
    return model;
}

static void free_model(const struct model_store *store, struct model *model)
{
    ASSERT(model->copy != MODEL_PUBLISHED); /* no later stop could remove it from the copy */
    for (size_t i = 0; i < model->identities_count; i++)
        tracker_drop(store->tracker, model->identities[i].followed);
    if (model->is_restored || model->noted_bases_count > 0)
        checked_copy_remove_folders(&store->options.copy, model->number);
    base_release(model->base);
    tally_manifest_free(&model->files.manifest);
    region_close(model->region);
}

/* Lists the subject of a note as a restored model, to which `holder` passes the note on. */
static void restore_model(struct files *files, struct model *holder, const json_t *note)
{
    struct model_store *store = files->store;
    struct model *model = new_model(files, &holder->entry);
    struct tally_diag why = {""};

    model->is_restored = true;
    model->source = MODEL_OUTDATED;
    if (served_restore(&store->options.copy, note, model, &why) != TALLY_OK) {
        output_note(store->options.tracker.output,
                    "%s: warning: its earlier version is lost: %s", model->entry.name,
                    why.text);
        free_model(store, model);
        return;
    }
    served_restore_bases(&store->options.copy, note, model);
    identities_add(store, model);
    (void)pthread_mutex_lock(&store->lock);
    model->is_noted = holder->is_noted; /* a successor may have had its yes meanwhile */
    holder->is_noted = false;
    model->next = holder->next;
    holder->next = model;
    (void)pthread_mutex_unlock(&store->lock);
}

/* The caller holds the lock, so that no turn replaces the note meanwhile. */
static void drop_note(const struct model_store *store, struct model *model)
{
    if (model->is_noted) checked_copy_drop_note(&store->options.copy, model->entry.name);
    model->is_noted = false;
}

/* Takes over an earlier process's note for a model of the first listing. */
static void take_note(struct files *files, struct model *model)
{
    struct model_store *store = files->store;
    json_t *note = served_read(&store->options.copy, model->entry.name);

    if (note == NULL) return;
    (void)pthread_mutex_lock(&store->lock);
    model->is_noted = true;
    (void)pthread_mutex_unlock(&store->lock);
    if (served_is_about(&store->options.copy, note, model)) {
        served_restore_bases(&store->options.copy, note, model);
    } else {
        restore_model(files, model, note);
        (void)pthread_mutex_lock(&store->lock);
        drop_note(store, model);
        (void)pthread_mutex_unlock(&store->lock);
    }
    json_decref(note);
}

/* Makes these files the current ones of their name. If they have only been touched or restored,
 * their model stays, with all that is known about it. */
static void take_model(struct files *files, struct model *model)
{
    struct model_store *store = files->store;
    struct model **end = &store->models;
    bool is_new = true;

    (void)pthread_mutex_lock(&store->lock);
    for (; *end != NULL; end = &(*end)->next) {
        struct model *other = *end;

        if (strcmp(other->entry.name, model->entry.name) != 0) continue;
        const bool is_same =
            hash_equal(&other->files.manifest.root, &model->files.manifest.root);

        if (is_same && other->source == MODEL_CURRENT)
            memcpy(model->logged, other->logged, sizeof model->logged);
        if (other->source == MODEL_CURRENT) other->source = MODEL_OUTDATED;
        if (!is_same || !is_new || other->identities_count == 0 || other->is_restored) continue;
        other->fault = TALLY_OK;
        other->source = MODEL_CURRENT;
        other->entry.stamp = model->entry.stamp;
        is_new = false;
    }
    if (is_new) *end = model;
    store->has_work = files->added = true;
    (void)pthread_mutex_unlock(&store->lock);
    if (!is_new) free_model(store, model);
    if (!is_new || store->options.source.is_ollama)
        return; /* whose identities need the others */
    if (!store->listed) take_note(files, model);
    identities_add(store, model);
}

static bool is_up_to_date(struct model_store *store, const struct source_entry *entry)
{
    bool found = false;

    (void)pthread_mutex_lock(&store->lock);
    for (const struct model *model = store->models; model != NULL && !found;
         model = model->next)
        found = model->source == MODEL_CURRENT && model->entry.stamp == entry->stamp &&
                strcmp(model->entry.name, entry->name) == 0 &&
                (model->fault == TALLY_OK || model->identities_count > 0 ||
                 clock_monotonic_ms() < model->retry_ms);
    (void)pthread_mutex_unlock(&store->lock);
    return found;
}

static void take_changes(struct files *files, const struct source_list *list)
{
    struct model_store *store = files->store;

    files->added = false;
    for (size_t i = 0; i < list->count; i++) {
        const struct source_entry *entry = &list->entries[i];

        if (is_up_to_date(store, entry)) continue;
        const struct source_entry *before = find_entry(&files->last, entry->name);

        if (!store->listed || (before != NULL && before->stamp == entry->stamp))
            take_model(files, read_model(files, entry));
        else
            files->unsettled = true;
    }
    for (struct model *model = store->models; !store->listed && model != NULL;
         model = model->next)
        if (store->options.source.is_ollama && !model->is_restored) take_note(files, model);
    for (struct model *model = store->models; files->added && model != NULL;
         model = model->next)
        identities_add(store, model);
}

static void take_deletions(struct files *files, const struct source_list *list)
{
    struct model_store *store = files->store;

    for (struct model *model = store->models; model != NULL; model = model->next) {
        if (find_entry(list, model->entry.name) != NULL) continue;
        if (find_entry(&files->last, model->entry.name) != NULL) {
            files->unsettled = true;
            continue;
        }
        (void)pthread_mutex_lock(&store->lock);
        model->source = MODEL_DELETED;
        store->has_work = true;
        (void)pthread_mutex_unlock(&store->lock);
    }
}

static void list_source(struct files *files)
{
    const struct models_options *options = &files->store->options;
    struct region *region = region_open();
    struct tally_diag why = {""};
    struct source_list list;
    const enum tally_err err = model_source_list(&options->source, region, &list, &why);

    if (err == TALLY_OK && list.unknown != NULL)
        tally_diag_set(&why,
                       "the gate does not understand %.100s, so models may be missing; upgrade "
                       "Tally, or write the store with Ollama " OLLAMA_RELEASES,
                       list.unknown);
    if (why.text[0] != '\0' && strcmp(why.text, files->trouble.text) != 0)
        output_note(options->tracker.output, "warning: %s", why.text);
    files->trouble = why;
    files->unsettled = false;
    /* An incomplete listing does not show that a model was deleted. */
    if (err == TALLY_OK) take_deletions(files, &list);
    if (err == TALLY_OK && !files->store->listed)
        checked_copy_collect_notes(&options->copy, &list);
    if (err != TALLY_E_TOO_LARGE) take_changes(files, &list);
    region_close(files->region);
    files->region = region;
    files->last = list;
}

static void look_at_source(struct files *files)
{
    struct model_store *store = files->store;
    const uint64_t began_ms = clock_monotonic_ms(),
                   stamp = model_source_stamp(&store->options.source);
    const uint64_t pause_ms =
        min_u64(LIST_FACTOR * (clock_monotonic_ms() - began_ms), LIST_MS_MAX);
    const bool retries = began_ms >= files->retry_ms;

    if (stamp != files->stamp || files->unsettled || retries) list_source(files);
    if (retries) files->retry_ms = clock_monotonic_ms() + STORE_RETRY_MS;
    for (struct model *model = store->models; model != NULL; model = model->next)
        identities_renew_base(store, model);
    files->stamp = stamp;
    files->list_ms = clock_monotonic_ms() + max_u64(LIST_MS, pause_ms);
    (void)pthread_mutex_lock(&store->lock);
    store->listed = true;
    store->has_work |= retries;
    (void)pthread_mutex_unlock(&store->lock);
}

/* ---- the copy ---- */

/* The caller holds the lock. */
static bool may_return(const struct model *model)
{
    return model->source == MODEL_OUTDATED && model->is_noted && !model->refused;
}

/* The checks of an outdated model would read its successor's files, so it cannot return itself.
 */
static void restore_if_due(struct files *files, struct model *model)
{
    struct model_store *store = files->store;

    (void)pthread_mutex_lock(&store->lock);
    const bool is_due =
        may_return(model) && !model->is_restored && model->copy != MODEL_PUBLISHED;

    (void)pthread_mutex_unlock(&store->lock);
    if (!is_due) return;
    json_t *note = served_read(&store->options.copy, model->entry.name);

    if (note != NULL) restore_model(files, model, note);
    json_decref(note);
    (void)pthread_mutex_lock(&store->lock);
    drop_note(store, model);
    (void)pthread_mutex_unlock(&store->lock);
}

/* Discards what the copy no longer needs. Returns false if the model itself has ended. */
static bool tidy_model(struct model_store *store, struct model **link)
{
    struct model *model = *link;

    (void)pthread_mutex_lock(&store->lock);
    const bool has_ended =
        model->source != MODEL_CURRENT && model->copy != MODEL_PUBLISHED && !may_return(model);
    const bool discards = model->copy == MODEL_ASSEMBLED &&
                          (has_ended || !model->wanted || model->fault != TALLY_OK);

    if (discards) model->copy = MODEL_ABSENT;
    if (has_ended) *link = model->next;
    if (has_ended) drop_note(store, model);
    (void)pthread_mutex_unlock(&store->lock);
    if (discards) checked_copy_discard(&store->options.copy, model->number);
    if (has_ended) free_model(store, model);
    return !has_ended;
}

static void collect_blobs(struct model_store *store)
{
    struct region *region = region_open();
    struct tally_hash *kept = NULL;
    size_t count = 0;

    (void)pthread_mutex_lock(&store->lock);
    for (const struct model *model = store->models; model != NULL; model = model->next) {
        if (model->refused && model->copy == MODEL_ABSENT) continue;
        for (size_t i = 0; i < model->files.manifest.files_count; i++)
            REGION_APPEND(region, kept, count, model->files.manifest.files[i].digest);
    }
    (void)pthread_mutex_unlock(&store->lock);
    checked_copy_collect(&store->options.copy, kept, count);
    region_close(region);
    (void)pthread_mutex_lock(&store->lock);
    store->is_tidying = false;
    (void)pthread_mutex_unlock(&store->lock);
}

static void assemble_if_wanted(struct model_store *store, struct model *model)
{
    struct tally_diag why = {""};

    (void)pthread_mutex_lock(&store->lock);
    const bool is_due = model->wanted && model->copy == MODEL_ABSENT &&
                        (model->fault == TALLY_OK || clock_monotonic_ms() >= model->retry_ms);

    (void)pthread_mutex_unlock(&store->lock);
    if (!is_due) return;
    const struct checked_copy *copy = &store->options.copy;
    enum tally_err err =
        checked_copy_assemble(copy, model->number, model->entry.location, &model->files, &why);

    if (err == TALLY_OK && !model->is_restored) err = served_prepare(store, model, &why);
    if (err != TALLY_OK) checked_copy_discard(copy, model->number);
    (void)pthread_mutex_lock(&store->lock);
    ASSERT(model->copy == MODEL_ABSENT); /* no turn has published an incomplete model */
    set_fault(model, err, &why);
    if (err == TALLY_OK) model->copy = MODEL_ASSEMBLED;
    (void)pthread_mutex_unlock(&store->lock);
}

static void update_copy(struct files *files)
{
    struct model_store *store = files->store;

    for (struct model *model = store->models; model != NULL; model = model->next)
        restore_if_due(files, model);
    for (struct model **link = &store->models; *link != NULL;)
        if (tidy_model(store, link)) link = &(*link)->next;
    collect_blobs(store);
    for (struct model *model = store->models; model != NULL; model = model->next)
        assemble_if_wanted(store, model);
}

/* ---- the loop ---- */

/* Returns false if it is time to look at the source instead. */
static bool await_work(const struct files *files)
{
    struct model_store *store = files->store;
    const struct timespec until =
        clock_deadline(files->list_ms - min_u64(clock_monotonic_ms(), files->list_ms));

    (void)pthread_mutex_lock(&store->lock);
    while (!store->has_work)
        if (pthread_cond_timedwait(&store->changed, &store->lock, &until) != 0) break;
    const bool has_work = store->has_work;

    store->is_tidying = has_work;
    store->has_work = false;
    (void)pthread_mutex_unlock(&store->lock);
    return has_work;
}

void *models_run_files(void *context)
{
    struct files files = {.store = context};

    for (;;) {
        if (clock_monotonic_ms() >= files.list_ms) look_at_source(&files);
        if (await_work(&files)) update_copy(&files);
    }
    return NULL;
}
