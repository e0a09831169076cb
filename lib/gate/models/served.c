/* The note of an Ollama model is the JSON object {"manifest": TEXT, "bases": [BASE...]}. A base
 * maps the name of each file to its content in hexadecimal, or to null if the model has the
 * same file.
 *
 * That of any other model is {"root": HEX, "is_file": BOOLEAN, "files": [FILE...], "folders":
 * [PATH...]}. A file has `path`, `digest` and `is_executable`. The folders include the empty
 * ones, which no manifest lists.
 *
 * A check reads folders, so restored files get folders of symbolic links to their blobs. */
#include "gate/models/served.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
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
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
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

static json_t *describe_ollama(struct model_store *store, const struct model *model)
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
    return note;
}

/* The source may have changed since the model was assembled, so this reads the copy. */
static json_t *describe_folder(const struct checked_copy *copy, const struct model *model)
{
    const struct tally_manifest *manifest = &model->files.manifest;
    const char *top = checked_copy_assembled(copy, model->number, model->region);
    char *const roots[] = {(char *)(uintptr_t)top, nullptr};
    FTS *tree = allocated(fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR, nullptr));
    json_t *note = allocated(json_pack("{s:s}", "root", OUT_HEX(manifest->root.bytes)));

    for (const FTSENT *entry; (entry = fts_read(tree)) != nullptr;) {
        const bool is_top = entry->fts_level == 0;
        const char *path = is_top ? manifest->files[0].path : entry->fts_path + strlen(top) + 1;
        const struct tally_manifest_file *file = manifest_find(manifest, path);

        if (is_top) out_put(note, "is_file", json_boolean(entry->fts_info == FTS_F));
        if (entry->fts_info == FTS_D && !is_top && bytes_utf8(path, strlen(path)))
            out_append(note, "folders", json_string(path));
        if (entry->fts_info == FTS_F && file != nullptr)
            out_append(note, "files",
                       json_pack("{s:s, s:s, s:b}", "path", path, "digest",
                                 OUT_HEX(file->digest.bytes), "is_executable",
                                 (entry->fts_statp->st_mode & S_IXUSR) != 0));
    }
    (void)fts_close(tree);
    return note;
}

enum tally_err served_prepare(struct model_store *store, const struct model *model,
                              struct tally_diag *diag)
{
    const struct checked_copy *copy = &store->options.copy;
    json_auto_t *note =
        copy->is_ollama ? describe_ollama(store, model) : describe_folder(copy, model);
    SCOPED(scoped_free) char *text = allocated(json_tree_text(note, JSON_COMPACT));

    return checked_copy_prepare_note(copy, model->number, text_bytes(text), diag);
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

bool served_is_about(const struct checked_copy *copy, const json_t *note,
                     const struct model *model)
{
    const struct tally_manifest *own = &model->files.manifest;

    if (!copy->is_ollama) return out_is(note, "root", OUT_HEX(own->root.bytes));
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

/* A note is not trusted, so its paths must not lead out of their folder. */
static bool stays_inside(const char *path)
{
    return path[0] != '/' && !text_begins(path, "../") && strstr(path, "/../") == nullptr;
}

/* Creates the folders that lead to a path below `folder`, and a symbolic link there to `blob`
 * unless that is NULL. */
static enum tally_err create_path(const char *folder, const char *path, const char *blob,
                                  struct tally_diag *diag)
{
    if (!stays_inside(path))
        return fail(diag, TALLY_E_INVALID, "the copy's note has the invalid path %.150s", path);
    const int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool created = fd >= 0 && manifest_make_parents(fd, path) &&
                         (blob == nullptr || symlinkat(blob, fd, path) == 0);

    if (!created)
        tally_diag_set(diag, "cannot create %.80s in %.120s: %s", path, folder,
                       strerror(errno));
    if (fd >= 0) (void)close(fd);
    return created ? TALLY_OK : TALLY_E_IO;
}

/* Hashes the blob of a noted file, sets the file's size, and links to the blob in `folder`. */
static enum tally_err link_blob(const struct checked_copy *copy, const char *folder,
                                struct tally_manifest_file *file, bool is_executable,
                                struct tally_diag *diag)
{
    char blob[PATH_MAX];

    if (!checked_copy_recover(copy, file, is_executable, blob))
        return fail(diag, TALLY_E_MISMATCH,
                    "its %.80s was deleted from %.120s, as after a no, or was altered",
                    file->path, copy->path);
    return create_path(folder, file->path, blob, diag);
}

static enum tally_err restore_ollama(const struct checked_copy *copy, const json_t *note,
                                     struct model *model, struct tally_diag *diag)
{
    struct region *region = model->region;
    const struct bytes manifest = text_bytes(out_text_in(note, "manifest"));
    struct ollama_model noted;

    TRY(ollama_parse(model->entry.location, manifest, &noted, diag));
    struct tally_manifest_file *files = region_zalloc(region, noted.count, sizeof *files);
    const char *folder = checked_copy_make_folder(copy, model->number, "model", region);

    for (size_t i = 0; i < noted.count; i++) {
        files[i].path = region_strdup(region, noted.files[i].name);
        files[i].digest = noted.files[i].stated;
        TRY(link_blob(copy, folder, &files[i], false, diag));
    }
    model->entry.location = folder;
    model->files.ollama_manifest = region_copy(region, manifest);
    model->files.parent = region_strdup(region, noted.parent);
    return manifest_of_list(files, noted.count, &model->files.manifest, diag);
}

static enum tally_err restore_folder(const struct checked_copy *copy, const json_t *note,
                                     struct model *model, struct tally_diag *diag)
{
    struct region *region = model->region;
    const json_t *listed = json_object_get(note, "files"), *each;
    const size_t count = json_array_size(listed);
    struct tally_manifest_file *files = region_zalloc(region, count, sizeof *files);
    const char *folder = checked_copy_make_folder(copy, model->number, "model", region);
    size_t i;

    json_array_foreach(json_object_get(note, "folders"), i, each)
    {
        if (json_is_string(each))
            TRY(create_path(folder, region_printf(region, "%s/", json_string_value(each)),
                            nullptr, diag));
    }
    json_array_foreach(listed, i, each)
    {
        files[i].path = region_strdup(region, out_text_in(each, "path"));
        (void)out_hash_in(each, "digest", &files[i].digest); /* no blob has zeros */
        TRY(link_blob(copy, folder, &files[i], out_true_in(each, "is_executable"), diag));
    }
    TRY(manifest_of_list(files, count, &model->files.manifest, diag));
    model->entry.location = out_true_in(note, "is_file")
                                ? region_printf(region, "%s/%s", folder, files[0].path)
                                : folder;
    return TALLY_OK;
}

enum tally_err served_restore(const struct checked_copy *copy, const json_t *note,
                              struct model *model, struct tally_diag *diag)
{
    return (copy->is_ollama ? restore_ollama : restore_folder)(copy, note, model, diag);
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
