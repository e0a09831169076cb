/* Hashes a folder, and makes it the artifact of an event.
 *
 * A model's files are read once: the manifest and the tensors come from the same pass. A retry
 * and a run's output must get the root that was recorded before, so those keep the leftovers
 * and the aliases that an earlier release included. */
#include "client/workflow/register/folder.h"
#include "client/workflow/defaults/defaults.h"

#include <jansson.h>
#include <string.h>
#include <tally/inputs.h>

#include "artifact/faults.h"
#include "artifact/leftovers.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/contents.h"
#include "client/workflow/register/differences.h"
#include "client/workflow/register/prompts.h"
#include "client/workflow/remote.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"

/* ---- reading a folder -------------------------------------------------------------------- */

enum { SHOWN_MAX = 8, LIST_SIZE = 1024 };

/* Write the leftovers as a comma-separated list, and return their number. */
static size_t list_leftovers(const struct tally_manifest *manifest, char to[LIST_SIZE])
{
    struct text text = text_begin(to, LIST_SIZE);
    size_t count = 0;

    for (size_t i = 0; i < manifest->ignored_count; i++)
        if (!leftover_always(manifest->ignored[i]) && count++ < SHOWN_MAX)
            text_put(&text, "%s%.100s", text.at == 0 ? "" : ", ", manifest->ignored[i]);
    if (count > SHOWN_MAX) text_put(&text, " and %zu more", count - SHOWN_MAX);
    return count;
}

enum tally_err folder_read(const struct command_context *context, const char *directory,
                           const struct manifest_reader *reader,
                           struct tally_manifest *ret_manifest)
{
    struct tally_diag diag = {""};
    const enum tally_err err = manifest_read_with(directory, reader, context->progress,
                                                  context->context, ret_manifest, &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    return err == TALLY_OK ? TALLY_OK : context_fail(context, err, &diag);
}

enum tally_err folder_or_file_read(const struct command_context *context, const char *path,
                                   struct tally_manifest *ret_manifest)
{
    struct tally_diag diag = {""};
    char directory[DISK_PATH_MAX];

    if (!manifest_is_file(path, directory))
        return folder_read(context, path, NULL, ret_manifest);
    const enum tally_err err = tally_manifest_read_file(path, context->progress,
                                                        context->context, ret_manifest, &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    return err == TALLY_OK ? TALLY_OK : context_fail(context, err, &diag);
}

void folder_tell(const struct command_context *context, const struct tally_manifest *manifest)
{
    char list[LIST_SIZE];

    if (list_leftovers(manifest, list) == 0) return;
    context_routine(context, "ignoring files that other programs left in the folder: %s", list);
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        if (!leftover_runs(manifest->ignored[i])) continue;
        context_note(
            context,
            "warning: Python may run %.200s instead of the source files beside it; remove it",
            manifest->ignored[i]);
        return;
    }
}

static bool was_ignored(const struct tally_manifest *manifest, const char *path)
{
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        const size_t size = strlen(manifest->ignored[i]);

        if (text_begins(path, manifest->ignored[i]) &&
            (path[size] == '\0' || path[size] == '/'))
            return true;
    }
    return false;
}

/* A yes for `whole` can let a copy of `manifest` run, and the directory may have changed. */
static bool adds_only_leftovers(const struct tally_manifest *whole,
                                const struct tally_manifest *manifest)
{
    size_t common = 0;

    for (size_t i = 0; i < whole->files_count; i++) {
        if (manifest_find(manifest, whole->files[i].path) != NULL)
            common++;
        else if (!was_ignored(manifest, whole->files[i].path))
            return false;
    }
    return common == manifest->files_count;
}

bool folder_with_leftovers(const char *directory, const struct tally_manifest *manifest,
                           struct tally_manifest *ret_whole)
{
    const struct manifest_options options = {
        .how.directory = directory, .whole = true, .known = manifest};
    char list[LIST_SIZE];

    if (list_leftovers(manifest, list) == 0 ||
        manifest_read(&options, ret_whole, NULL) != TALLY_OK)
        return false;
    if (adds_only_leftovers(ret_whole, manifest)) return true;
    tally_manifest_free(ret_whole);
    *ret_whole = (struct tally_manifest){0};
    return false;
}

const struct tally_manifest *folder_recorded(const struct command_context *context,
                                             const char *directory,
                                             const struct tally_manifest *manifest,
                                             const uint8_t *recorded,
                                             struct tally_manifest *ret_whole)
{
    char list[LIST_SIZE];

    if (memcmp(manifest->root.bytes, recorded, TALLY_HASH_BYTES) == 0) return manifest;
    if (!folder_with_leftovers(directory, manifest, ret_whole) ||
        memcmp(ret_whole->root.bytes, recorded, TALLY_HASH_BYTES) != 0)
        return NULL;
    (void)list_leftovers(manifest, list);
    context_note(
        context,
        "an older release recorded this artifact and included these files, so they are "
        "included here too: %s",
        list);
    return ret_whole;
}

/* ---- faults ------------------------------------------------------------------------------ */

enum tally_err folder_check(const struct command_context *context, const char *directory,
                            const struct tally_manifest *manifest, bool note)
{
    const bool any = context_flag(context, "any-files");
    struct faults faults;
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    enum tally_err refused = TALLY_OK;
    uint32_t told = 0;
    char parent[DISK_PATH_MAX];

    if (!location_is_virtual(directory) && manifest_is_file(directory, parent))
        directory = parent;
    enum tally_err err = arena_open(0, &arena);
    if (err == TALLY_OK) err = faults_find(directory, manifest, arena, &faults, &diag);
    for (uint32_t i = 0; err == TALLY_OK && i < faults.count; i++) {
        const struct fault *fault = &faults.list[i];
        const bool refuse = !note && refused == TALLY_OK && fault->err != TALLY_OK &&
                            (fault->err == TALLY_E_MALFORMED || !any);

        if (refuse)
            refused = context_failf(context, fault->err, "%.400s: %s", fault->path, fault->why);
        else if (told++ < SHOWN_MAX)
            context_note(context, "%.400s: %s", fault->path, fault->why);
    }
    if (told > SHOWN_MAX)
        context_note(context, "more files have problems; only the first %d are shown",
                     SHOWN_MAX);
    arena_close(arena);
    return err == TALLY_OK ? refused : context_fail(context, err, &diag);
}

/* ---- the artifact of an event ------------------------------------------------------------ */

static bool is_model(const struct workflow_run *run)
{
    return run->row->type == EVENT_VERSION_REGISTERED ||
           run->row->type == EVENT_BASE_MODEL_REGISTERED;
}

json_t *workflow_alias(const char *kind, const struct tally_hash *digest)
{
    return json_pack("{s:s, s:s}", "kind", kind, "digest", OUT_HEX(digest->bytes));
}

static bool add_alias(json_t *aliases, const char *kind, const struct tally_hash *digest)
{
    return json_array_append_new(aliases, workflow_alias(kind, digest)) == 0;
}

json_t *workflow_artifacts(const struct workflow_run *run, const char *role,
                           const struct weight_digests *weights)
{
    const struct tally_manifest *manifest = &run->manifest;
    json_t *aliases = json_array();
    bool ok = hash_is_zero(&weights->name) || add_alias(aliases, "weights", &weights->name);

    for (uint32_t i = 0; ok && i < weights->count; i++)
        ok = add_alias(aliases,
                       i < weights->primary_count ? EVENT_ALIAS_PRIMARY : EVENT_ALIAS_SECONDARY,
                       &weights->digests[i]);
    if (ok && !hash_is_zero(&weights->behaviour))
        ok = add_alias(aliases, EVENT_ALIAS_BEHAVIOUR, &weights->behaviour);
    if (ok && is_model(run)) ok = differences_add_aliases(manifest, aliases);
    if (!ok) {
        json_decref(aliases);
        return NULL;
    }
    return json_pack("[{s:s, s:o, s:o, s:o, s:o}]", "role", role, "manifest_root",
                     out_json_hex(manifest->root.bytes, TALLY_HASH_BYTES), "size",
                     out_json_number(manifest->size), "file_count",
                     out_json_number(manifest->files_count), "aliases", aliases);
}

enum tally_err folder_hash(struct workflow_run *run, struct tensors *tensors)
{
    const struct command_context *context = run->context;

    if (run->row->type == EVENT_DATASET_REGISTERED)
        return folder_or_file_read(context, context->directory, &run->manifest);
    return folder_read(context, context->directory,
                       tensors == NULL ? NULL : tensors_reader(tensors), &run->manifest);
}

/* Read run->manifest, and the tensors in the same pass unless `tensors` is NULL. */
static enum tally_err read_manifest(struct workflow_run *run, struct tensors *tensors,
                                    const uint8_t *recorded)
{
    const struct command_context *context = run->context;
    struct tally_manifest whole = {0};
    enum tally_err err = folder_hash(run, tensors);

    if (err != TALLY_OK) return err;
    if (recorded != NULL && folder_recorded(context, context->directory, &run->manifest,
                                            recorded, &whole) == &whole) {
        tally_manifest_free(&run->manifest);
        run->manifest = whole;
    } else {
        tally_manifest_free(&whole);
    }
    folder_tell(context, &run->manifest);
    err = folder_check(context, context->directory, &run->manifest, false);
    if (err != TALLY_OK) context_note(context, "nothing was recorded");
    return err;
}

enum tally_err folder_inspect(struct workflow_run *run, struct tensors *tensors,
                              struct weight_digests *ret_weights)
{
    enum tally_err err = read_manifest(run, tensors, NULL);

    if (err != TALLY_OK) return err;
    err = weights_of_model(run->context->directory, &run->manifest, tensors, ret_weights,
                           &run->diag);
    return err == TALLY_OK ? err : context_fail(run->context, err, &run->diag);
}

void folder_warn_of_omitted(const struct command_context *context,
                            const struct weight_digests *weights)
{
    if (weights->omitted > 0)
        context_note(
            context,
            "warning: a registration holds %d weight digests, so %zu are left out, and "
            "findings do not follow those files; register a folder with fewer model files "
            "or checkpoints to avoid this",
            WEIGHTS_DIGESTS_MAX, weights->omitted);
}

/* Below feature level 4, findings follow only the alias "weights", so it must stay. Below
 * level 6, a strict gate of release d97317c would refuse the digests of indexed files. */
void folder_weights_at(uint32_t level, struct weight_digests *weights)
{
    if (!level_has(level, FEATURE_INDEXED_FILE_DIGESTS)) weights->indexed_count = 0;
    if (level_has(level, FEATURE_PRIMARY_WEIGHT_DIGESTS)) *weights = weights_follow(weights);
}

static enum tally_err follow_weights(struct workflow_run *run, struct weight_digests *weights)
{
    uint32_t level = 0;

    if (weights->followed_count == 0 && weights->indexed_count == 0 &&
        (!weights->name_is_shared || hash_is_zero(&weights->name)))
        return TALLY_OK;
    const enum tally_err err = find_level(run, &level);

    folder_weights_at(level, weights);
    return err;
}

static enum tally_err set_artifacts(struct workflow_run *run, const char *role,
                                    struct tensors *tensors)
{
    struct weight_digests weights = {0};
    enum tally_err err = TALLY_OK;

    if (tensors != NULL)
        err = weights_of_model(run->context->directory, &run->manifest, tensors, &weights,
                               &run->diag);
    else if (run->row->type == EVENT_DATASET_REGISTERED)
        err = weights_of_data(&run->manifest, &weights);
    else
        (void)weights_name(&run->manifest, &weights.name); /* code has no weight digests */
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    err = follow_weights(run, &weights);
    if (err != TALLY_OK) return err;
    folder_warn_of_omitted(run->context, &weights);
    return workflow_put(run, run->event, "artifacts", workflow_artifacts(run, role, &weights));
}

/* `source` is NULL unless the files are prompts for its weights. */
static enum tally_err take_folder(struct workflow_run *run, const char *role,
                                  const uint8_t *recorded, const struct event *source)
{
    const struct event_artifact *earlier =
        run->before != NULL ? event_artifact(run->before, role) : NULL;
    const bool model = is_model(run);
    struct tensors *tensors = NULL;

    if (model && tensors_open(true, &tensors) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err =
        read_manifest(run, tensors, earlier != NULL ? earlier->manifest_root.bytes : recorded);
    if (err == TALLY_OK && source != NULL) err = prompts_keep_layers(run, source);
    /* A pending event keeps its aliases, which an earlier release may have chosen otherwise. */
    if (err == TALLY_OK && run->earlier != NULL && earlier != NULL &&
        run->before->artifacts_count == 1 &&
        hash_equal(&earlier->manifest_root, &run->manifest.root))
        err = workflow_put(run, run->event, "artifacts",
                           json_incref(json_object_get(run->earlier, "artifacts")));
    else if (err == TALLY_OK)
        err = set_artifacts(run, role, tensors);
    if (err == TALLY_OK && model) err = contents_take(run, tensors);
    tensors_close(tensors);
    return err;
}

enum tally_err workflow_folder(struct workflow_run *run, const char *role,
                               const uint8_t *recorded)
{
    return take_folder(run, role, recorded, NULL);
}

enum tally_err folder_take_prompts(struct workflow_run *run, const struct event *source)
{
    return take_folder(run, "adapter", NULL, source);
}

enum tally_err workflow_described(struct workflow_run *run, const char *role)
{
    const struct remote_artifact *artifact = run->context->remote->artifact;
    const bool listed = artifact->manifest.files_count > 0;
    const bool model = is_model(run);
    struct weight_digests weights = artifact->weights;
    enum tally_err err = TALLY_OK;

    run->manifest = artifact->manifest;
    if (!model && weights.count > 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "only a version or a base takes weight digests");
    if (artifact->pickle && run->row->type != EVENT_VERSION_REGISTERED)
        return context_failf(run->context, TALLY_E_INVALID, "only a version takes 'pickle'");
    if (listed && run->row->type == EVENT_DATASET_REGISTERED)
        err = weights_of_data(&run->manifest, &weights);
    else if (listed)
        (void)weights_name(&run->manifest, &weights.name);
    for (uint32_t i = weights.primary_count; i < weights.count; i++) /* as weights_follow() */
        if (hash_equal(&weights.digests[i], &weights.name)) weights.name_is_shared = true;
    if (err != TALLY_OK) return context_fail(run->context, err, NULL);
    err = follow_weights(run, &weights);
    if (err != TALLY_OK) return err;
    if (artifact->inspection != NULL) /* its order is already that of a registration */
        memcpy(weights.digests, artifact->weights.digests, sizeof weights.digests);
    if (model && weights.count == 0)
        context_note(run->context,
                     "warning: the artifact has no weight digests, so findings do not follow "
                     "its weights into a folder that packages them differently");
    else if (artifact->inspection == NULL && run->row->type == EVENT_VERSION_REGISTERED &&
             hash_is_zero(&weights.behaviour))
        context_note(run->context,
                     "the artifact has no behaviour digest, so at feature level 5 a failure "
                     "of any artifact with the same weights counts against it");
    err = workflow_put(run, run->event, "artifacts", workflow_artifacts(run, role, &weights));
    return err == TALLY_OK && model ? contents_take(run, NULL) : err;
}

enum tally_err workflow_base_folder(struct workflow_run *run, const char *role)
{
    const struct command_context *given = run->context;
    const char *id = given->directory;
    struct command_context cached = *given;
    struct tally_diag diag = {""};
    char path[DISK_PATH_MAX];
    enum tally_err err =
        location_is_given(id) ? TALLY_E_INVALID : tally_hub_find(id, path, sizeof path, &diag);

    if (err == TALLY_E_INVALID) return workflow_folder(run, role, NULL);
    if (err != TALLY_OK) return context_fail(given, err, &diag);
    context_routine(given, "reading %s from %s", id, path);
    cached.directory = path;
    run->context = &cached;
    err = workflow_folder(run, role, NULL);
    run->context = given;
    if (err == TALLY_OK)
        err = workflow_default(run, "name", json_stringn(id, strcspn(id, "@")));
    if (err == TALLY_OK)
        err = workflow_default(run, "revision", json_string(strrchr(path, '/') + 1));
    return err;
}
