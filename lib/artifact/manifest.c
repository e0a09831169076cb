/* Computes the manifest of a folder, of a list of files, or of one file.
 *
 * The files of a manifest are sorted by the bytes of their paths, and no two paths differ only
 * in letter case, so the root depends neither on the file system nor on the order of reading.
 * The walk is iterative: directories are queued and opened one at a time, and the depth, the
 * size of a path and the number of files are limited. All files are listed before the first is
 * hashed. */
#include "artifact/manifest.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/inputs.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/leftovers.h"
#include "artifact/location.h"
#include "artifact/manifest_hash.h"
#include "artifact/ollama.h"
#include "base/alloc.h"
#include "base/arena.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/merkle/merkle.h"

/* ---- mounted volumes ------------------------------------------------------------------- */

/* Recognises the top-level entries that a mounted volume adds to a folder.
 *
 * A manifest cannot include any of these entries, so ignoring them changes no manifest root.
 * `directory` is the open folder. */

static const char data_link[] = "..data/";
static const char timestamped[] = "..[0-9][0-9][0-9][0-9]_[0-9][0-9]_[0-9][0-9]_*";

static bool is_directory(int directory, const char *name)
{
    struct stat status;

    return fstatat(directory, name, &status, 0) == 0 && S_ISDIR(status.st_mode);
}

static bool read_link(int directory, const char *name, char ret_target[PATH_MAX])
{
    const ssize_t size = readlinkat(directory, name, ret_target, PATH_MAX - 1);

    ret_target[size < 0 ? 0 : size] = '\0';
    return size > 0;
}

static bool is_kubernetes(int directory)
{
    char target[PATH_MAX];

    return read_link(directory, "..data", target) &&
           fnmatch(timestamped, target, FNM_PATHNAME) == 0 && is_directory(directory, "..data");
}

/* Is this an unreadable lost+found, or the `..data` link of a Kubernetes volume or one of the
 * timestamped directories behind that link? */
static bool volume_ignores(int directory, const char *name)
{
    if (file_belongs_to_volume(name)) {
        const int fd = openat(directory, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd >= 0) (void)close(fd);
        return fd < 0 && errno == EACCES;
    }
    return (strcmp(name, "..data") == 0 || strcmp(name, "..data_tmp") == 0 ||
            fnmatch(timestamped, name, 0) == 0) &&
           is_directory(directory, name) && is_kubernetes(directory);
}

/* Is this a link from NAME to the directory `..data/NAME`, which is how Kubernetes presents a
 * subdirectory? */
static bool volume_links_directory(int directory, const char *name)
{
    char target[PATH_MAX];

    return read_link(directory, name, target) && text_begins(target, data_link) &&
           strcmp(target + sizeof data_link - 1, name) == 0 && is_directory(directory, name) &&
           is_kubernetes(directory);
}

bool manifest_copy_ignores(const struct tally_manifest *original, const char *name)
{
    if (!file_belongs_to_volume(name)) return text_begins(name, MANIFEST_MARKER);
    for (size_t i = 0; i < original->files_count; i++)
        if (text_is_below(original->files[i].path, name)) return false;
    return true;
}

/* ---- walking a folder ------------------------------------------------------------------ */

enum { FILES_MAX = 10 * 1000 * 1000 };

/* What a manifest's `memory` points to. It is itself in the arena. */
struct manifest_memory {
    struct arena *arena;
    const char *location;
    struct file_stamp *stamps;
    void *attachment;
    size_t attachment_size;
};

struct listed_file {
    struct tally_manifest_file file; /* first, so that both sort alike; without a digest */
    struct file_stamp stamp;
};

struct walk {
    struct manifest_hash how; /* the walk sets its root and its size */
    const struct manifest_options *options;
    struct arena *arena;
    const char **directories, **ignored; /* relative paths, in the arena */
    struct listed_file *files;
    size_t directories_count, ignored_count, files_count, files_capacity;
    struct tally_diag *diag;
};

static enum tally_err refuse_entry(const struct walk *walk, enum tally_err err,
                                   const char *path, const char *why)
{
    return fail(walk->diag, err, "%s/%s: %s", walk->how.directory, path, why);
}

static enum tally_err refuse_errno(const struct walk *walk, const char *path)
{
    return refuse_entry(walk, TALLY_E_IO, path, strerror(errno));
}

static int64_t nanoseconds(struct timespec time)
{
    return (int64_t)((uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec);
}

static enum tally_err add_file(struct walk *walk, const char *path, const struct stat *status)
{
    const uint64_t size = (uint64_t)status->st_size;

    if (path == NULL ||
        !ARRAY_RESERVE(walk->files, walk->files_capacity, walk->files_count + 1))
        return TALLY_E_NO_MEMORY;
    walk->files[walk->files_count++] = (struct listed_file){
        {.path = path, .size = size},
        {status->st_ino, size, nanoseconds(status->st_ctim), nanoseconds(status->st_mtim)}};
    walk->how.size += size;
    return TALLY_OK;
}

static enum tally_err add_entry(struct walk *walk, int directory, const char *above,
                                const char *name)
{
    const bool top = above[0] == '\0';
    const char *path = arena_printf(walk->arena, "%s%s%s", above, top ? "" : "/", name);
    struct stat status;

    if (path == NULL) return TALLY_E_NO_MEMORY;
    if (!bytes_utf8(path, strlen(path))) {
        return refuse_entry(walk, TALLY_E_INVALID, path,
                            "the file name is not valid UTF-8; rename the file");
    }
    if (strlen(path) > MANIFEST_PATH_MAX)
        return refuse_entry(walk, TALLY_E_INVALID, name, "the path is too long");
    if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) != 0)
        return refuse_errno(walk, path);
    struct stat target = status;
    const bool dangles = S_ISLNK(status.st_mode) && fstatat(directory, name, &target, 0) != 0;

    if (top && S_ISLNK(status.st_mode) && volume_links_directory(directory, name))
        status = target;
    if ((top && volume_ignores(directory, name)) ||
        (top && walk->options->copy != NULL &&
         manifest_copy_ignores(walk->options->copy, name)) ||
        (walk->options->whole
             ? leftover_always(path)
             : leftover(path, S_ISDIR(status.st_mode), (uint64_t)target.st_size)))
        return ARENA_APPEND(walk->arena, walk->ignored, walk->ignored_count, path);
    if (S_ISDIR(status.st_mode))
        return ARENA_APPEND(walk->arena, walk->directories, walk->directories_count, path);
    if (dangles) {
        return refuse_entry(
            walk, TALLY_E_INVALID, path,
            "the target of this symbolic link does not exist; fetch the target or "
            "remove the link");
    }
    if (!S_ISREG(target.st_mode)) {
        return refuse_entry(
            walk, TALLY_E_INVALID, path,
            S_ISLNK(status.st_mode)
                ? "the target of this symbolic link is not a regular file; remove the link"
                : "this is not a regular file; remove it");
    }
    if (walk->files_count == FILES_MAX) {
        return refuse_entry(walk, TALLY_E_INVALID, path,
                            "the folder contains more than ten million files");
    }
    return add_file(walk, path, &target);
}

static enum tally_err read_directory(struct walk *walk, const char *path)
{
    const int root = walk->how.root;
    const int follow = volume_links_directory(root, path) ? 0 : O_NOFOLLOW;
    const int fd =
        openat(root, path[0] == '\0' ? "." : path, O_RDONLY | O_DIRECTORY | follow | O_CLOEXEC);
    enum tally_err err = TALLY_OK;
    DIR *directory = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *entry;
    size_t depth = 0;

    if (directory == NULL) {
        err = refuse_errno(walk, path);
        if (fd >= 0) close(fd);
        return err;
    }
    for (const char *at = path; *at != '\0'; at++) depth += *at == '/' ? 1 : 0;
    if (depth > MANIFEST_DEPTH_MAX)
        err =
            refuse_entry(walk, TALLY_E_INVALID, path, "the directories are nested too deeply");
    while (err == TALLY_OK) {
        errno = 0;
        entry = readdir(directory);
        if (entry == NULL && errno != 0) err = refuse_errno(walk, path);
        if (entry == NULL) break;
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        err = add_entry(walk, fd, path, entry->d_name);
    }
    closedir(directory);
    return err;
}

static int compare_files(const void *a, const void *b)
{
    const struct tally_manifest_file *x = a, *y = b;

    return strcmp(x->path, y->path);
}

/* As compare_files(), but with A-Z as a-z. */
static int compare_folded(const void *a, const void *b)
{
    const struct tally_manifest_file *first = a, *second = b;

    for (const char *x = first->path, *y = second->path;; x++, y++) {
        const int cx = *x >= 'A' && *x <= 'Z' ? *x + 32 : (unsigned char)*x;
        const int cy = *y >= 'A' && *y <= 'Z' ? *y + 32 : (unsigned char)*y;

        if (cx != cy || cx == 0) return cx - cy;
    }
}

/* Sorts the files and returns NULL, or returns a path that differs from another at most in
 * case. Some file systems treat those as one file, so the content would be ambiguous. Each
 * element has `size` bytes, and begins with a struct tally_manifest_file. */
static const char *sort_files(void *files, size_t count, size_t size)
{
    qsort(files, count, size, compare_folded);
    for (size_t i = 1; i < count; i++) {
        const struct tally_manifest_file *file = (void *)((char *)files + i * size);

        if (compare_folded((const char *)file - size, file) == 0) return file->path;
    }
    qsort(files, count, size, compare_files);
    return NULL;
}

/* Leaf data: "tally/file/v1" || 0x00 || u32 path size || path || u64 size || SHA-256 of the
 * content. */
static void file_leaf(const struct tally_manifest_file *file, struct tally_hash *ret_leaf)
{
    uint8_t data[14 + 4 + MANIFEST_PATH_MAX + 8 + 32];
    struct bytes_writer writer = bytes_writer(data, sizeof data);

    bytes_put(&writer, "tally/file/v1", 14);
    bytes_put_sized(&writer, text_bytes(file->path), 4);
    bytes_put_u64(&writer, file->size);
    bytes_put(&writer, file->digest.bytes, 32);
    ASSERT(!writer.bad);
    hash_leaf(data, writer.at, ret_leaf);
}

void manifest_root(const struct tally_manifest_file *files, size_t count,
                   struct tally_hash *ret_root)
{
    struct merkle_frontier frontier = {0};
    struct tally_hash leaf;

    for (size_t i = 0; i < count; i++) {
        file_leaf(&files[i], &leaf);
        merkle_append(&frontier, &leaf, NULL);
    }
    merkle_frontier_root(&frontier, ret_root);
}

/* Hash the files that are not known, and the tree over all files. */
static enum tally_err hash_files(const struct walk *walk, struct tally_manifest *manifest)
{
    const size_t count = walk->files_count;
    const uint64_t size_max = walk->options->hashed_size_max;
    struct tally_manifest_file *files = arena_zalloc(walk->arena, count, sizeof *files);
    struct manifest_memory *memory = manifest->memory;
    size_t rest_count = 0;
    enum tally_err err = TALLY_OK;

    ASSERT(count > 0);
    memory->stamps = arena_zalloc(walk->arena, count, sizeof *memory->stamps);
    if (files == NULL || memory->stamps == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        files[i] = walk->files[i].file;
        memory->stamps[i] = walk->files[i].stamp;
    }
    manifest->files = files;
    manifest->files_count = count;
    if (walk->options->only_lists) return TALLY_OK;
    SCOPED(scoped_free) struct tally_manifest_file *rest = calloc(count, sizeof *rest);

    if (rest == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const struct tally_manifest_file *known =
            walk->options->known == NULL ? NULL
                                         : manifest_find(walk->options->known, files[i].path);

        if (size_max > 0 && files[i].size > size_max) continue;
        if (known == NULL)
            rest[rest_count++] = files[i];
        else
            files[i] = (struct tally_manifest_file){
                .path = files[i].path, .size = known->size, .digest = known->digest};
    }
    if (rest_count > 0) err = manifest_hash(&walk->how, rest, rest_count, walk->diag);
    if (err != TALLY_OK) return err;
    for (size_t i = 0, next = 0; i < count; i++) {
        if (next < rest_count && files[i].path == rest[next].path) files[i] = rest[next++];
        manifest->size += files[i].size;
    }
    manifest_root(files, count, &manifest->root);
    return TALLY_OK;
}

static enum tally_err read_folder(struct walk *walk, struct tally_manifest *manifest)
{
    walk->how.root = open(walk->how.directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (walk->how.root < 0 && errno == ENOTDIR && file_name_is_archive(walk->how.directory))
        return fail(walk->diag, TALLY_E_NOT_FOUND,
                    "%.100s: this is an archive; unpack it and pass the unpacked folder, or, "
                    "if the model is loaded packed, pass the folder that contains it",
                    walk->how.directory);
    if (walk->how.root < 0) {
        tally_diag_set(walk->diag, "%.150s: %s", walk->how.directory,
                       errno == ENOTDIR
                           ? "this is a file, not a folder; pass the folder that contains it"
                           : strerror(errno));
        return errno == ENOENT || errno == ENOTDIR ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    walk->ignored = arena_list(walk->arena, 0, sizeof *walk->ignored);
    enum tally_err err = walk->ignored == NULL ? TALLY_E_NO_MEMORY : read_directory(walk, "");

    for (size_t next = 0; err == TALLY_OK && next < walk->directories_count; next++)
        err = read_directory(walk, walk->directories[next]);
    if (err != TALLY_OK) return err;
    if (walk->files_count == 0)
        return fail(walk->diag, TALLY_E_NOT_FOUND, "%s: the folder contains no files%s",
                    walk->how.directory,
                    walk->ignored_count == 0
                        ? ""
                        : " other than ignored ones, such as caches and version control data");
    const char *twin = sort_files(walk->files, walk->files_count, sizeof *walk->files);

    if (twin != NULL)
        return refuse_entry(
            walk, TALLY_E_INVALID, twin,
            "another path differs from this one only in letter case; rename one of them");
    qsort(walk->ignored, walk->ignored_count, sizeof *walk->ignored, text_compare);
    manifest->ignored = walk->ignored;
    manifest->ignored_count = walk->ignored_count;
    return hash_files(walk, manifest);
}

/* ---- locations that are not walked ----------------------------------------------------- */

/* The size only orders the work, so a missing file is reported when it is hashed. */
static enum tally_err add_named(struct walk *walk, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    const bool exists =
        location_path(walk->how.directory, name, path, sizeof path) && stat(path, &status) == 0;

    return add_file(walk, arena_strdup(walk->arena, name), exists ? &status : &(struct stat){});
}

static enum tally_err read_one(struct walk *walk, const char *name,
                               struct tally_manifest *manifest)
{
    walk->how.root = open(walk->how.directory,
                          O_PATH | O_CLOEXEC | (walk->options->only != NULL ? O_DIRECTORY : 0));
    if (walk->how.root < 0)
        return fail(walk->diag, TALLY_E_IO, "%.150s: %s", walk->how.directory, strerror(errno));
    const enum tally_err err = add_named(walk, name);

    return err == TALLY_OK ? hash_files(walk, manifest) : err;
}

static enum tally_err read_gguf(struct walk *walk, struct tally_manifest *manifest)
{
    const char *name = text_last_segment(walk->how.directory), *why = NULL;

    if (!bytes_utf8(name, strlen(name)))
        why = "the file name is not valid UTF-8; rename the file";
    /* A loader that is given one part also loads the others, which nothing would cover. */
    else if (fnmatch("*-[0-9][0-9][0-9][0-9][0-9]-of-[0-9][0-9][0-9][0-9][0-9].gguf", name,
                     FNM_CASEFOLD) == 0 &&
             fnmatch("*-00001-of-00001.gguf", name, FNM_CASEFOLD) != 0)
        why = "this is one part of a split model; pass a folder that contains all parts";
    if (why == NULL) return read_one(walk, name, manifest);
    return fail(walk->diag, TALLY_E_INVALID, "%.150s: %s", walk->how.directory, why);
}

static enum tally_err read_ollama(struct walk *walk, struct tally_manifest *manifest)
{
    struct ollama_model model;
    enum tally_err err = ollama_find(walk->how.directory, &model, walk->diag);

    if (err != TALLY_OK) return err;
    walk->how.root = location_open_root(walk->how.directory);
    if (walk->how.root < 0)
        return fail(walk->diag, TALLY_E_IO, "%.150s: %s", walk->how.directory, strerror(errno));
    for (size_t i = 0; err == TALLY_OK && i < model.count; i++)
        err = add_named(walk, model.files[i].name);
    if (err != TALLY_OK) return err;
    ASSERT(walk->files != NULL); /* a model has weights */
    qsort(walk->files, walk->files_count, sizeof *walk->files, compare_files);
    err = hash_files(walk, manifest);
    if (walk->options->only_lists) return err;
    for (size_t i = 0; err == TALLY_OK && i < manifest->files_count; i++) {
        const struct ollama_file *file = ollama_file_named(&model, manifest->files[i].path);

        if (!hash_equal(&manifest->files[i].digest, &file->stated))
            err = fail(walk->diag, TALLY_E_MISMATCH,
                       "%.60s: the blob of %s, %s, does not have the digest in its name; pull "
                       "or create the model again",
                       walk->how.directory, file->name, file->blob);
    }
    return err;
}

/* ---- any location ---------------------------------------------------------------------- */

enum tally_err manifest_read(const struct manifest_options *options,
                             struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    struct walk walk = {.how = options->how, .options = options, .diag = diag};
    enum tally_err err = arena_open(0, &walk.arena);

    if (err != TALLY_OK) return err;
    struct manifest_memory *memory = arena_zalloc(walk.arena, 1, sizeof *memory);
    struct tally_manifest manifest = {.memory = memory};

    walk.how.root = -1;
    if (memory != NULL)
        *memory = (struct manifest_memory){
            .arena = walk.arena, .location = arena_strdup(walk.arena, walk.how.directory)};
    if (memory == NULL || memory->location == NULL)
        err = TALLY_E_NO_MEMORY;
    else if (options->only != NULL)
        err = read_one(&walk, options->only, &manifest);
    else if (options->copy != NULL || !location_is_virtual(walk.how.directory))
        err = read_folder(&walk, &manifest);
    else if (ollama_is_named(walk.how.directory))
        err = read_ollama(&walk, &manifest);
    else
        err = read_gguf(&walk, &manifest);
    if (walk.how.root >= 0) (void)close(walk.how.root);
    free(walk.files);
    if (err == TALLY_OK)
        *ret_manifest = manifest;
    else
        arena_close(walk.arena);
    return err;
}

enum tally_err tally_manifest_read(const char *directory, tally_manifest_progress *progress,
                                   void *context, struct tally_manifest *ret_manifest,
                                   struct tally_diag *diag)
{
    const struct manifest_options options = {
        .how = {.directory = directory, .progress = progress, .context = context},
        .whole = true};

    return manifest_read(&options, ret_manifest, diag);
}

enum tally_err manifest_read_with(const char *directory, const struct manifest_reader *reader,
                                  tally_manifest_progress *progress, void *context,
                                  struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    const struct manifest_options options = {.how = {.directory = directory,
                                                     .reader = reader,
                                                     .progress = progress,
                                                     .context = context}};

    return manifest_read(&options, ret_manifest, diag);
}

enum tally_err tally_manifest_read_model(const char *directory,
                                         tally_manifest_progress *progress, void *context,
                                         struct tally_manifest *ret_manifest,
                                         struct tally_diag *diag)
{
    return manifest_read_with(directory, NULL, progress, context, ret_manifest, diag);
}

const struct tally_manifest_file *manifest_find(const struct tally_manifest *manifest,
                                                const char *path)
{
    if (manifest->files_count == 0) return NULL;
    return bsearch(&(struct tally_manifest_file){.path = path}, manifest->files,
                   manifest->files_count, sizeof *manifest->files, compare_files);
}

const struct file_stamp *manifest_stamps(const struct tally_manifest *manifest)
{
    const struct manifest_memory *memory = manifest->memory;

    return memory == NULL ? NULL : memory->stamps;
}

bool manifest_is_from_elsewhere(const struct tally_manifest *manifest, const char *location)
{
    const struct manifest_memory *memory = manifest->memory;
    char read[PATH_MAX], given[PATH_MAX];

    return manifest_stamps(manifest) != NULL && file_resolve(memory->location, false, read) &&
           file_resolve(location, false, given) && strcmp(read, given) != 0;
}

enum tally_err manifest_keep(const struct tally_manifest *manifest, struct arena *arena,
                             struct tally_manifest *ret_copy)
{
    struct tally_manifest_file *files =
        arena_zalloc(arena, manifest->files_count, sizeof *files);
    const char **ignored = arena_zalloc(arena, manifest->ignored_count, sizeof *ignored);

    if (files == NULL || ignored == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < manifest->files_count; i++) {
        files[i] = manifest->files[i];
        files[i].path = arena_strdup(arena, files[i].path);
        if (files[i].path == NULL) return TALLY_E_NO_MEMORY;
    }
    for (size_t i = 0; i < manifest->ignored_count; i++) {
        ignored[i] = arena_strdup(arena, manifest->ignored[i]);
        if (ignored[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    *ret_copy = *manifest;
    ret_copy->files = files;
    ret_copy->ignored = ignored;
    ret_copy->memory = NULL;
    return TALLY_OK;
}

void *manifest_attach(struct tally_manifest *manifest, size_t size)
{
    struct manifest_memory *memory = manifest->memory;

    memory->attachment = arena_zalloc(memory->arena, 1, size);
    memory->attachment_size = size;
    return memory->attachment;
}

void manifest_copy_attachment(const struct tally_manifest *from, struct arena *arena,
                              struct tally_manifest *to)
{
    const struct manifest_memory *original = from->memory;

    to->memory = NULL;
    if (manifest_attachment(from) == NULL) return;
    struct manifest_memory *memory = arena_zalloc(arena, 1, sizeof *memory);

    if (memory == NULL) return;
    memory->arena = arena;
    to->memory = memory;
    if (manifest_attach(to, original->attachment_size) != NULL)
        memcpy(memory->attachment, original->attachment, original->attachment_size);
}

void *manifest_attachment(const struct tally_manifest *manifest)
{
    const struct manifest_memory *memory = manifest->memory;

    return memory == NULL ? NULL : memory->attachment;
}

void tally_manifest_free(struct tally_manifest *manifest)
{
    if (manifest == NULL) return;
    const struct manifest_memory *memory = manifest->memory;

    if (memory != NULL) arena_close(memory->arena);
    *manifest = (struct tally_manifest){0};
}

/* ---- a list of files ------------------------------------------------------------------- */

/* Returns why no folder can contain this path, or NULL. */
static const char *fault_of(const char *path)
{
    if (strlen(path) > MANIFEST_PATH_MAX) return "it is too long";
    if (!bytes_utf8(path, strlen(path))) return "it is not valid UTF-8";
    for (size_t depth = 0; depth <= MANIFEST_DEPTH_MAX + 1; depth++) {
        const size_t size = strcspn(path, "/");

        if (size <= 2 && strspn(path, ".") >= size)
            return "it must be relative, and have no empty, '.' or '..' part";
        if (path[size] == '\0') return NULL;
        path += size + 1;
    }
    return "its directories are nested too deeply";
}

/* Returns whether one of the folders that lead to `path` is listed as a file. */
static bool is_below_file(const char *path, const struct tally_manifest *manifest)
{
    char folder[MANIFEST_PATH_MAX + 1];

    for (const char *end = strchr(path, '/'); end != NULL; end = strchr(end + 1, '/')) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(end - path), path);
        if (manifest_find(manifest, folder) != NULL) return true;
    }
    return false;
}

static enum tally_err refuse_listed(const char *path, const char *why, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_INVALID, "the path '%.120s' is invalid: %s", path, why);
}

enum tally_err manifest_of_list(struct tally_manifest_file *files, size_t count,
                                struct tally_manifest *ret_manifest, struct tally_diag *diag)
{
    struct tally_manifest manifest = {.files = files};

    for (size_t i = 0; i < count; i++) {
        const struct tally_manifest_file file = files[i];
        const char *fault = fault_of(file.path);

        if (fault != NULL) return refuse_listed(file.path, fault, diag);
        if (leftover_covers(file.path, file.size)) continue;
        if (file.size > INT64_MAX - manifest.size)
            return refuse_listed(file.path, "the total size exceeds 2^63 - 1 bytes", diag);
        manifest.size += file.size;
        files[manifest.files_count++] = file;
    }
    if (manifest.files_count == 0)
        return fail(diag, TALLY_E_INVALID,
                    "the list contains no files other than ignored ones");
    const char *twin = sort_files(files, manifest.files_count, sizeof *files);

    if (twin != NULL)
        return refuse_listed(twin, "it is listed twice, perhaps in another letter case", diag);
    for (size_t i = 0; i < manifest.files_count; i++)
        if (is_below_file(files[i].path, &manifest))
            return refuse_listed(files[i].path, "one of its folders is listed as a file", diag);
    manifest_root(files, manifest.files_count, &manifest.root);
    *ret_manifest = manifest;
    return TALLY_OK;
}

/* ---- one file -------------------------------------------------------------------------- */

bool manifest_is_file(const char *path, char ret_directory[DISK_PATH_MAX])
{
    const char *slash = strrchr(path, '/');
    struct stat status;

    if (stat(path, &status) != 0 || !S_ISREG(status.st_mode)) return false;
    if (slash == NULL) return snprintf(ret_directory, DISK_PATH_MAX, ".") > 0;
    return snprintf(ret_directory, DISK_PATH_MAX, "%.*s",
                    slash == path ? 1 : (int)(slash - path), path) < DISK_PATH_MAX;
}

enum tally_err tally_manifest_read_file(const char *path, tally_manifest_progress *progress,
                                        void *context, struct tally_manifest *ret_manifest,
                                        struct tally_diag *diag)
{
    const char *name = text_last_segment(path);
    char directory[DISK_PATH_MAX];
    struct stat status;

    if (stat(path, &status) != 0) {
        const int error = errno;

        tally_diag_set(diag, "%.150s: %s", path, strerror(error));
        return error == ENOENT || error == ENOTDIR ? TALLY_E_NOT_FOUND : TALLY_E_IO;
    }
    if (!manifest_is_file(path, directory) || !bytes_utf8(name, strlen(name)))
        return fail(diag, TALLY_E_INVALID,
                    "%.150s: this is not a regular file with a name in UTF-8", path);
    const struct manifest_options options = {
        .how = {.directory = directory, .progress = progress, .context = context},
        .only = name};

    return manifest_read(&options, ret_manifest, diag);
}
