#include "gate/models/model_source.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/gate.h>

#include "artifact/manifest.h"
#include "artifact/ollama.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/content_key.h"
#include "gate/check/kept.h"
#include "program/allocated.h"

enum { OLLAMA_DEPTH = 5 }; /* manifests/HOST/NAMESPACE/MODEL/TAG */

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static FTS *open_tree(const char *path, int options)
{
    char *const roots[] = {(char *)(uintptr_t)path, NULL};

    return allocated(fts_open(roots, options | FTS_COMFOLLOW | FTS_NOCHDIR, compare_names));
}

static bool has_entry(const char *folder, const char *name)
{
    char path[PATH_MAX];

    return snprintf(path, sizeof path, "%s/%s", folder, name) < PATH_MAX && disk_exists(path);
}

bool model_source_has_ollama_layout(const char *path)
{
    DIR *folder = has_entry(path, "blobs") ? opendir(path) : NULL;
    bool found = false;

    if (folder == NULL) return false;
    for (const struct dirent *entry; !found && (entry = readdir(folder)) != NULL;)
        found = strcmp(entry->d_name, "manifests") == 0 ||
                fnmatch("manifests-v[0-9]*", entry->d_name, 0) == 0;
    (void)closedir(folder);
    return found;
}

bool model_source_has_blobs(const char *path)
{
    char blobs[PATH_MAX];

    return snprintf(blobs, sizeof blobs, "%s/blobs", path) < PATH_MAX && disk_exists(blobs) &&
           !disk_is_empty(blobs);
}

/* ---- stamps ---- */

/* No writer can restore the time of the last status change. */
static uint64_t add_status(uint64_t stamp, const struct stat *status)
{
    const int64_t facts[] = {(int64_t)status->st_ino, status->st_size,
                             status->st_ctim.tv_sec,  status->st_ctim.tv_nsec,
                             status->st_mtim.tv_sec,  status->st_mtim.tv_nsec};
    uint8_t hash[sizeof stamp];

    hash_short(stamp, facts, sizeof facts, hash);
    memcpy(&stamp, hash, sizeof stamp);
    return stamp;
}

static uint64_t add_file(uint64_t stamp, const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 ? add_status(stamp, &status) : stamp;
}

/* Links to folders are followed down to the level `links_depth`. */
static uint64_t stamp_tree(const char *path, int links_depth)
{
    FTS *tree = open_tree(path, FTS_PHYSICAL);
    uint64_t stamp = 0;

    for (FTSENT *entry; (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_info == FTS_SL && entry->fts_level <= links_depth)
            (void)fts_set(tree, entry, FTS_FOLLOW);
        else if (entry->fts_info == FTS_SL)
            stamp = add_file(stamp, entry->fts_path);
        else if (entry->fts_info == FTS_D && entry->fts_level == 1 &&
                 strcmp(entry->fts_name, ".git") == 0)
            (void)fts_set(tree, entry, FTS_SKIP);
        else if (entry->fts_info == FTS_F || entry->fts_info == FTS_D)
            stamp = add_status(stamp, entry->fts_statp);
    }
    (void)fts_close(tree);
    return stamp;
}

uint64_t model_source_stamp(const struct model_source *source)
{
    return stamp_tree(source->path, source->is_ollama ? OLLAMA_DEPTH : 1);
}

static uint64_t stamp_ollama(struct region *region, const char *location, const char *manifest)
{
    struct ollama_model model;

    if (ollama_find(location, &model, NULL) != TALLY_OK) return add_file(0, manifest);
    uint64_t stamp = add_file(0, model.manifest);

    for (size_t i = 0; i < model.count; i++)
        stamp =
            add_file(stamp, region_printf(region, "%s/%s", model.blobs, model.files[i].blob));
    return stamp;
}

/* ---- listing ---- */

static struct source_entry folder_entry(struct region *region, const FTSENT *found)
{
    const char *name = region_strdup(region, found->fts_name);

    return (struct source_entry){name, region_strdup(region, found->fts_path), name,
                                 stamp_tree(found->fts_path, 0)};
}

/* Every release of Ollama reads the folder `manifests`, so the copy has only that. */
static struct source_entry ollama_entry(struct region *region, const FTSENT *tag)
{
    const FTSENT *model = tag->fts_parent, *space = model->fts_parent;
    const char *host = space->fts_parent->fts_name, *port = strstr(host, "%3A");
    const char *name = region_printf(region, "%s:%s", model->fts_name, tag->fts_name);
    const bool is_public = ollama_is_public(host);

    if (port != NULL)
        host = region_printf(region, "%.*s:%s", (int)(port - host), host, port + 3);
    if (!is_public || strcmp(space->fts_name, "library") != 0)
        name = region_printf(region, "%s/%s", space->fts_name, name);
    if (!is_public) name = region_printf(region, "%s/%s", host, name);
    const char *location = region_printf(region, OLLAMA_PREFIX "%s", name);
    const char *path =
        region_printf(region, "manifests/%s/%s/%s/%s", is_public ? OLLAMA_HOST : host,
                      space->fts_name, model->fts_name, tag->fts_name);

    return (struct source_entry){name, location, path,
                                 stamp_ollama(region, location, tag->fts_path)};
}

static bool is_skipped(const struct model_source *source, const FTSENT *entry)
{
    const char *name = entry->fts_name;

    if (entry->fts_level == 0) return false;
    if (name[0] == '.' || file_belongs_to_volume(name)) return true;
    if (source->is_ollama)
        return entry->fts_level == 1 && strcmp(name, "manifests") != 0 &&
               strcmp(name, "manifests-v2") != 0;
    return entry->fts_info == FTS_F && fnmatch("*.gguf", name, FNM_CASEFOLD) != 0;
}

/* A later release of Ollama might keep names in another folder, or at another depth. */
static bool is_unknown(const FTSENT *entry, bool skipped)
{
    if (skipped)
        return entry->fts_level == 1 && fnmatch("manifests-v[0-9]*", entry->fts_name, 0) == 0;
    return entry->fts_info == FTS_F && entry->fts_level < OLLAMA_DEPTH;
}

/* Returns false if the list is full. */
static bool add_entry(struct region *region, struct source_list *list,
                      struct source_entry entry)
{
    for (size_t i = 0; i < list->count; i++)
        if (strcmp(list->entries[i].name, entry.name) == 0) return true;
    if (list->count == SOURCE_MODELS_MAX) return false;
    REGION_APPEND(region, list->entries, list->count, entry);
    return true;
}

enum tally_err model_source_list(const struct model_source *source, struct region *region,
                                 struct source_list *ret_list, struct tally_diag *diag)
{
    const int depth = source->is_ollama ? OLLAMA_DEPTH : 1;
    FTS *tree = open_tree(source->path, FTS_LOGICAL);
    enum tally_err err = TALLY_OK;

    *ret_list = (struct source_list){.count = 0};
    for (FTSENT *entry; err != TALLY_E_TOO_LARGE && (entry = fts_read(tree)) != NULL;) {
        const int kind = entry->fts_info;
        const bool skipped = is_skipped(source, entry);

        if (kind == FTS_D && (skipped || entry->fts_level == depth))
            (void)fts_set(tree, entry, FTS_SKIP);
        if (source->is_ollama && ret_list->unknown == NULL && is_unknown(entry, skipped))
            ret_list->unknown = region_strdup(region, entry->fts_path);
        if (skipped || kind == FTS_DP) continue;
        if (entry->fts_level == depth) {
            if (!add_entry(region, ret_list,
                           source->is_ollama ? ollama_entry(region, entry)
                                             : folder_entry(region, entry)))
                err = fail(diag, TALLY_E_TOO_LARGE,
                           "%.120s has more than %d models; divide them among several stores",
                           source->path, SOURCE_MODELS_MAX);
        } else if (kind == FTS_DNR || kind == FTS_ERR || kind == FTS_NS) {
            err = fail(diag, TALLY_E_IO, "cannot list %.170s: %s", entry->fts_path,
                       strerror(entry->fts_errno));
        }
    }
    (void)fts_close(tree);
    return err;
}

/* ---- reading ---- */

static enum tally_err list_blobs(const struct ollama_model *model, struct region *region,
                                 struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    struct tally_manifest_file *files = region_zalloc(region, model->count, sizeof *files);
    struct stat status;

    for (size_t i = 0; i < model->count; i++) {
        const struct ollama_file *file = &model->files[i];
        const bool exists =
            stat(region_printf(region, "%s/%s", model->blobs, file->blob), &status) == 0;

        if (!exists || (file->stated_size > 0 && file->stated_size != status.st_size))
            return fail(diag, TALLY_E_IO,
                        "the blob of %s, %s, is unusable (%s); pull or create the model again",
                        file->name, file->blob,
                        exists ? "it has the wrong size" : strerror(errno));
        files[i] = (struct tally_manifest_file){region_strdup(region, file->name),
                                                (uint64_t)status.st_size, file->stated};
    }
    return manifest_of_list(files, model->count, ret_manifest, diag);
}

static enum tally_err read_ollama(const char *location, struct region *region,
                                  struct source_files *to, struct tally_diag *diag)
{
    struct ollama_model model;
    struct stat status;
    const enum tally_err err =
        ollama_read(location, region_arena(region), &model, &to->ollama_manifest, diag);

    if (err != TALLY_OK) return err;
    to->parent = region_strdup(region, model.parent);
    if (stat(model.manifest, &status) == 0) to->created_s = status.st_mtim.tv_sec;
    return list_blobs(&model, region, &to->manifest, diag);
}

static enum tally_err read_strictly(const char *location, struct source_files *to,
                                    struct tally_diag *diag)
{
    const enum tally_err err =
        tally_gate_read_strict(location, NULL, NULL, NULL, &to->manifest, diag);

    if (err != TALLY_OK) return err;
    const struct weight_digests *weights = kept_attached(&to->manifest);

    behaviour_key(&weights->behaviour, weights->digests, weights->primary_count,
                  &to->behaviour);
    return TALLY_OK;
}

enum tally_err model_source_read(const struct source_entry *entry, bool strict,
                                 struct region *region, struct source_files *ret_files,
                                 struct tally_diag *diag)
{
    *ret_files = (struct source_files){.parent = ""};
    if (!bytes_utf8(entry->name, strlen(entry->name)))
        return fail(diag, TALLY_E_INVALID, "its name is not valid UTF-8; rename it");
    if (ollama_is_named(entry->location))
        return read_ollama(entry->location, region, ret_files, diag);
    if (strict) return read_strictly(entry->location, ret_files, diag);
    return tally_gate_read(entry->location, NULL, NULL, &ret_files->manifest,
                           &ret_files->behaviour, diag);
}
