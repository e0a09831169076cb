/* A note is the JSON object {"manifest": TEXT, "bases": [BASE...]}. A base maps the name of
 * each file to its content in hexadecimal, or to null if the model has the same file.
 *
 * A check reads folders, so restored files get folders of symbolic links to their blobs. */
#include "gate/models/served.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "output/out.h"
#include "program/allocated.h"

enum { LAYER_SIZE_MAX = 256 * 1024, NOTE_SIZE_MAX = 16 * 1024 * 1024 };

/* ---- writing ---- */

/* Returns NULL if the file cannot be read. */
static json_t *describe_file(const struct model *model, const char *location,
                             const struct tally_manifest_file *file)
{
    const struct tally_manifest_file *own = manifest_find(&model->files.manifest, file->path);
    char path[PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    if (own != NULL && hash_equal(&own->digest, &file->digest)) return json_null();
    if (!location_path(location, file->path, path, sizeof path) ||
        file_read(path, LAYER_SIZE_MAX, &data, &size, NULL) != TALLY_OK)
        return NULL;
    json_t *content = out_json_hex(data, size);

    free(data);
    return content;
}

const char *served_describe_base(const struct model *model, struct tally_gate_files base)
{
    json_t *files = allocated(json_object());
    bool is_complete = true;

    for (size_t i = 0; is_complete && i < base.manifest->files_count; i++) {
        const struct tally_manifest_file *file = &base.manifest->files[i];

        is_complete = json_object_set_new(files, file->path,
                                          describe_file(model, base.directory, file)) == 0;
    }
    char *text = is_complete ? json_tree_text(files, JSON_COMPACT) : NULL;
    const char *kept = text == NULL ? NULL : region_strdup(model->region, text);

    free(text);
    json_decref(files);
    return kept;
}

static bool has_yes(struct model_store *store, const struct model *model)
{
    for (size_t i = 0; i < model->identities_count; i++)
        if (tracker_read(store->tracker, model->identities[i].followed).assessment.outcome ==
            TALLY_OUTCOME_YES)
            return true;
    return false;
}

enum tally_err served_prepare(struct model_store *store, const struct model *model,
                              struct tally_diag *diag)
{
    const struct bytes manifest = model->files.ollama_manifest;
    json_t *note = allocated(json_object());
    /* A model that is only tolerated may get its yes under a base that is unknown so far. */
    const bool keeps_all = !has_yes(store, model);

    out_put(note, "manifest", json_stringn((const char *)manifest.data, manifest.size));
    for (size_t i = 0; i < model->identities_count; i++) {
        const struct identity *identity = &model->identities[i];
        const struct known known = tracker_read(store->tracker, identity->followed);

        if (identity->base != NULL && (keeps_all || known.assessment.code != TALLY_E_ABSENT))
            out_append(note, "bases", json_tree_of(text_bytes(identity->base)));
    }
    char *text = allocated(json_tree_text(note, JSON_COMPACT));
    const enum tally_err err =
        checked_copy_prepare_note(&store->options.copy, model->number, text_bytes(text), diag);

    free(text);
    json_decref(note);
    return err;
}

/* ---- reading ---- */

json_t *served_read(const struct checked_copy *copy, const char *name)
{
    uint8_t *data = NULL;
    size_t size = 0;

    if (checked_copy_read_note(copy, name, NOTE_SIZE_MAX, &data, &size) != TALLY_OK)
        return NULL;
    json_t *note = json_tree_of(bytes_of(data, size));

    free(data);
    return note;
}

bool served_is_about(const json_t *note, const struct model *model)
{
    const struct tally_manifest *own = &model->files.manifest;
    struct ollama_model noted;
    bool is_same =
        ollama_parse(model->entry.location, text_bytes(out_text_in(note, "manifest")), &noted,
                     NULL) == TALLY_OK &&
        noted.count == own->files_count;

    for (size_t i = 0; is_same && i < noted.count; i++) {
        const struct tally_manifest_file *file = manifest_find(own, noted.files[i].name);

        is_same = file != NULL && hash_equal(&file->digest, &noted.files[i].stated);
    }
    return is_same;
}

enum tally_err served_restore(const struct checked_copy *copy, const json_t *note,
                              struct model *model, struct tally_diag *diag)
{
    struct region *region = model->region;
    const struct bytes manifest = text_bytes(out_text_in(note, "manifest"));
    struct ollama_model noted;
    enum tally_err err = ollama_parse(model->entry.location, manifest, &noted, diag);

    if (err != TALLY_OK) return err;
    struct tally_manifest_file *files = region_zalloc(region, noted.count, sizeof *files);
    const char *folder = checked_copy_make_folder(copy, model->number, "model", region);

    for (size_t i = 0; i < noted.count; i++) {
        char blob[PATH_MAX];

        files[i].path = region_strdup(region, noted.files[i].name);
        files[i].digest = noted.files[i].stated;
        if (!checked_copy_recover(copy, &files[i], blob))
            return fail(diag, TALLY_E_MISMATCH,
                        "its %s was deleted from %.120s, as after a no, or was altered",
                        files[i].path, copy->path);
        if (symlink(blob, region_printf(region, "%s/%s", folder, files[i].path)) != 0)
            return fail(diag, TALLY_E_IO, "cannot create a symbolic link in %.150s: %s", folder,
                        strerror(errno));
    }
    model->entry.location = folder;
    model->files.ollama_manifest = region_copy(region, manifest);
    model->files.parent = region_strdup(region, noted.parent);
    return manifest_of_list(files, noted.count, &model->files.manifest, diag);
}

/* Creates the file at `path`, and sets its size and digest. */
static bool restore_file(const struct model *model, const json_t *content, const char *path,
                         struct tally_manifest_file *file)
{
    if (json_is_null(content)) {
        const struct tally_manifest_file *own =
            manifest_find(&model->files.manifest, file->path);
        char blob[PATH_MAX];

        if (own == NULL) return false;
        *file = *own;
        return location_path(model->entry.location, own->path, blob, sizeof blob) &&
               symlink(blob, path) == 0;
    }
    const size_t digits = json_string_length(content), size = digits / 2;
    uint8_t *data = region_alloc(model->region, size + 1);

    if (!json_is_string(content) ||
        !bytes_unhex(json_string_value(content), digits, data, size))
        return false;
    file->size = size;
    hash_sha256(data, size, &file->digest);
    return file_write_unsynced(path, bytes_of(data, size), 0444, NULL) == TALLY_OK;
}

/* Returns NULL if the base cannot be restored. */
static const struct tally_manifest *restore_base(const struct model *model, json_t *base,
                                                 const char *folder)
{
    struct region *region = model->region;
    struct tally_manifest *manifest = region_zalloc(region, 1, sizeof *manifest);
    struct tally_manifest_file *files = NULL;
    size_t count = 0;
    const char *name;
    json_t *content;

    json_object_foreach(base, name, content)
    {
        struct tally_manifest_file file = {.path = region_strdup(region, name)};

        if (count == OLLAMA_FILES_MAX || strchr(name, '/') != NULL ||
            !restore_file(model, content, region_printf(region, "%s/%s", folder, name), &file))
            return NULL;
        REGION_APPEND(region, files, count, file);
    }
    return count > 0 && manifest_of_list(files, count, manifest, NULL) == TALLY_OK ? manifest
                                                                                   : NULL;
}

void served_restore_bases(const struct checked_copy *copy, const json_t *note,
                          struct model *model)
{
    const json_t *bases = json_object_get(note, "bases");

    for (size_t i = 0; i < json_array_size(bases) && i < IDENTITIES_MAX; i++) {
        const char *folder = checked_copy_make_folder(
            copy, model->number, region_printf(model->region, "base-%zu", i), model->region);
        const struct tally_gate_files base = {
            folder, restore_base(model, json_array_get(bases, i), folder), .copied = true};

        if (base.manifest != NULL)
            REGION_APPEND(model->region, model->noted_bases, model->noted_bases_count, base);
    }
}
