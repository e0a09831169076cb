/* A base is a name and the folder to which it has led. Several names can share a folder, so
 * the two are followed apart: a changed folder ends all its bases at once, and a moved name
 * only its own. Otherwise one base could pass an outdated manifest to the next. */
#include "gate/models/bases.h"

#include <poll.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/adapter_base.h"
#include "artifact/changes.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "gate/models/thread.h"

enum {
    LOOK_MS = 1000,
    MISSING_RETRY_MS = 2000, /* looking for a missing base reads no weights */
};

/* One reading of a folder. Only the atomic members change once its thread runs. */
struct base_folder {
    char path[DISK_PATH_MAX];
    struct tally_manifest own; /* unless the question borrows that of --base */
    struct base_question question;
    struct gate_withheld unfit;  /* why these files are no base, if `err` is not TALLY_OK */
    atomic_uint holders;         /* its thread is one of them */
    _Atomic uint64_t changed_ms; /* on the monotonic clock, or 0 */
};

/* The same rules apply. */
struct model_base {
    struct adapter_need need;   /* the name by which a loader finds it, or "" */
    char found[DISK_PATH_MAX];  /* where that name has led */
    struct base_folder *folder; /* NULL if it cannot be found or read */
    struct gate_withheld cause; /* of that, or else the one that applies after a change */
    uint64_t retry_ms;          /* without a folder, on the monotonic clock */
    atomic_uint holders;
    _Atomic uint64_t moved_ms; /* when the name was found to lead to other files, or 0 */
};

static void release_folder(struct base_folder *folder)
{
    if (folder == nullptr || --folder->holders > 0) return;
    tally_manifest_free(&folder->own);
    free(folder);
}

void base_release(struct model_base *base)
{
    if (base == nullptr || --base->holders > 0) return;
    release_folder(base->folder);
    free(base);
}

struct base_question base_question(const struct model_base *base)
{
    const bool has_folder = base != nullptr && base->folder != nullptr;

    return has_folder ? base->folder->question : (struct base_question){};
}

uint64_t base_changed_ms(const struct model_base *base)
{
    return base->folder == nullptr ? 0 : max_u64(base->moved_ms, base->folder->changed_ms);
}

const struct gate_withheld *base_withheld(const struct model_base *base)
{
    if (base == nullptr) return nullptr;
    if (base->folder == nullptr || base_changed_ms(base) != 0) return &base->cause;
    return base->folder->unfit.err != TALLY_OK ? &base->folder->unfit : nullptr;
}

bool base_is_stale(const struct model_base *base)
{
    return base->folder == nullptr ? clock_monotonic_ms() >= base->retry_ms
                                   : base_changed_ms(base) != 0;
}

/* ---- the threads ---- */

static struct tally_changes *compare_with(const struct base_folder *folder, const char *path)
{
    const struct changes_origin origin = {.manifest = folder->question.files.manifest};
    struct tally_changes *changes = nullptr;

    ALLOCATED(changes_open(path, &origin, &changes) == TALLY_OK);
    return changes;
}

static void *follow_folder(void *context)
{
    struct base_folder *folder = context;
    struct tally_changes *changes = compare_with(folder, folder->question.files.directory);

    while (folder->holders > 1 && folder->changed_ms == 0) {
        (void)poll(nullptr, 0, LOOK_MS);
        if (tally_changes_look(changes)) folder->changed_ms = clock_monotonic_ms();
    }
    tally_changes_close(changes);
    release_folder(folder);
    return nullptr;
}

/* Returns true if the name now leads to `to` instead of `before`. One that leads nowhere has
 * not moved, because nothing can be loaded by it. */
static bool has_moved(const struct adapter_need *need, const char *before,
                      char to[DISK_PATH_MAX])
{
    return need->name[0] != '\0' && adapter_base_locate("", need, to, nullptr) == TALLY_OK &&
           strcmp(to, before) != 0;
}

/* A link or a branch in the Hub's cache may move to a folder with the same files. */
static void *follow_name(void *context)
{
    struct model_base *base = context;
    struct tally_changes *changes = nullptr;
    char last[DISK_PATH_MAX], now[DISK_PATH_MAX];

    memcpy(last, base->found, sizeof last);
    while (base->holders > 1 && base_changed_ms(base) == 0) {
        (void)poll(nullptr, 0, LOOK_MS);
        if (has_moved(&base->need, last, now)) {
            memcpy(last, now, sizeof last);
            tally_changes_close(changes);
            changes = compare_with(base->folder, last);
        }
        if (changes != nullptr && tally_changes_look(changes))
            base->moved_ms = clock_monotonic_ms();
    }
    tally_changes_close(changes);
    base_release(base);
    return nullptr;
}

/* ---- making a base ---- */

static struct model_base *new_base(const struct adapter_need *need, const char *found)
{
    struct model_base *base = alloc_or_stop(sizeof *base);

    *base = (struct model_base){.need = *need, .holders = 1};
    (void)snprintf(base->found, sizeof base->found, "%s", found);
    return base;
}

static struct model_base *hold(struct model_base *base)
{
    base->holders++;
    return base;
}

static struct base_folder *new_folder(void)
{
    struct base_folder *folder = alloc_or_stop(sizeof *folder);

    *folder = (struct base_folder){};
    return folder;
}

static struct model_base *with_fault(struct model_base *base, enum tally_err err,
                                     const char *why, const char *remedy)
{
    base->cause.err = err;
    tally_diag_set(&base->cause.why, "%.170s; %s", why, remedy);
    base->retry_ms =
        clock_monotonic_ms() + (err == TALLY_E_NOT_FOUND ? MISSING_RETRY_MS : STORE_RETRY_MS);
    return base;
}

/* An unfit base stays in the question, so that a no stays a no. */
static void judge_folder(struct base_folder *folder, const struct models_options *options)
{
    struct tally_diag why = {""};

    if (options->waives_base) return;
    folder->unfit.err = adapter_base_require_whole(&folder->question.files, &why);
    tally_diag_set(&folder->unfit.why,
                   "%.160s; give a whole model as the base, or waive this with --any-base",
                   why.text);
}

/* Begins to follow the name, and the folder if it is new. */
static struct model_base *with_folder(struct model_base *base, struct base_folder *folder)
{
    const struct tally_gate_files *files = &folder->question.files;
    const bool is_new = folder->holders++ == 0;

    base->folder = folder;
    if (files->directory == nullptr || files->copied) return base;
    base->cause.err = TALLY_E_MISMATCH;
    tally_diag_set(&base->cause.why, "its base model %.170s has changed since it was checked",
                   base->need.name[0] != '\0' ? base->need.name : files->directory);
    if (is_new) {
        folder->holders++;
        thread_start(follow_folder, folder);
    }
    if (base->need.name[0] != '\0') thread_start(follow_name, hold(base));
    return base;
}

static struct model_base *read_base(struct model_base *base, const char *path,
                                    const struct models_options *options)
{
    const bool strict = options->question.strict;
    struct base_folder *folder = new_folder();
    struct tally_manifest *own = &folder->own;
    struct tally_diag why = {""};
    const enum tally_err err =
        strict ? tally_gate_read_strict(path, nullptr, nullptr, nullptr, own, &why)
               : tally_gate_read(path, nullptr, nullptr, own, nullptr, &why);

    if (err != TALLY_OK) {
        free(folder);
        return with_fault(base, err, why.text, "repair this base model");
    }
    (void)snprintf(folder->path, sizeof folder->path, "%s", path);
    folder->question = (struct base_question){own->root.bytes, {folder->path, .manifest = own}};
    judge_folder(folder, options);
    return with_folder(base, folder);
}

/* ---- the base of --base ---- */

static struct model_base *take_given(const struct models_options *options)
{
    struct adapter_need need = {.needs_base = true};
    struct base_folder *folder = new_folder();
    const bool has_name = options->base_name != nullptr;

    if (has_name) (void)snprintf(need.name, sizeof need.name, "%s", options->base_name);
    folder->question = (struct base_question){options->question.base_root, options->base};
    judge_folder(folder, options);
    return with_folder(new_base(&need, has_name ? options->base_path : ""), folder);
}

/* The command has both the name and the path from the start, so they must still agree. */
static struct model_base *read_given_again(const struct models_options *options,
                                           const struct model_base *stale)
{
    struct model_base *base = new_base(&stale->need, stale->found);
    char now[DISK_PATH_MAX];

    if (has_moved(&base->need, base->found, now))
        return with_fault(base, TALLY_E_NOT_FOUND, "--base now leads to another folder",
                          "restart the gate to serve that base model");
    return read_base(base, options->base.directory, options);
}

static struct model_base *find_given(struct model_store *store)
{
    struct model_base *before = store->given_base;

    if (before == nullptr) {
        store->given_base = take_given(&store->options);
    } else if (base_is_stale(before)) {
        store->given_base = read_given_again(&store->options, before);
        base_release(before);
    }
    return hold(store->given_base);
}

/* ---- the bases that adapters name ---- */

static struct model_base *find_shared_name(const struct model_store *store, const char *name)
{
    if (name[0] == '\0') return nullptr;
    for (const struct model *model = store->models; model != nullptr; model = model->next)
        if (model->base != nullptr && text_same(model->base->need.name, name) &&
            !base_is_stale(model->base))
            return model->base;
    return nullptr;
}

static struct base_folder *find_shared_folder(const struct model_store *store, const char *path)
{
    for (const struct model *model = store->models; model != nullptr; model = model->next) {
        struct base_folder *folder = model->base == nullptr ? nullptr : model->base->folder;

        if (folder != nullptr && folder->changed_ms == 0 && text_same(folder->path, path))
            return folder;
    }
    return nullptr;
}

/* A model's files do not change, so neither does a name that was read from them. */
static enum tally_err read_need(const struct model *model, struct adapter_need *ret_need,
                                struct tally_diag *diag)
{
    const struct tally_gate_files files = {model->entry.location, &model->files.manifest,
                                           .copied = true};

    if (model->base == nullptr || !model->base->need.needs_base)
        return adapter_base_need(&files, ret_need, diag);
    *ret_need = model->base->need;
    return TALLY_OK;
}

static struct model_base *find_named(struct model_store *store, const struct model *model)
{
    struct output *output = store->options.tracker.output;
    struct tally_diag why = {""};
    struct adapter_need need;
    enum tally_err err = read_need(model, &need, &why);

    if (err == TALLY_OK && !need.needs_base) return nullptr;
    struct model_base *base = find_shared_name(store, need.name);

    if (base != nullptr) return hold(base);
    base = new_base(&need, "");
    if (err == TALLY_OK) err = adapter_base_locate(model->entry.name, &need, base->found, &why);
    if (err != TALLY_OK)
        return with_fault(
            base, err, why.text,
            "give the base with --base=DIR, or run without checking it with --any-base");
    struct base_folder *shared = find_shared_folder(store, base->found);

    if (shared != nullptr) return with_folder(base, shared);
    read_base(base, base->found, &store->options);
    if (base->folder != nullptr && !output->quiet)
        output_note(output, "checking the base model %s, which %s names", base->found,
                    model->entry.name);
    return base;
}

struct model_base *bases_find(struct model_store *store, const struct model *model)
{
    if (store->options.question.base_root != nullptr) return find_given(store);
    return store->options.waives_base ? nullptr : find_named(store, model);
}
