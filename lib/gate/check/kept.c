/* Invariant: kept digests are used only for the root that was computed from every byte of the
 * files, and only if nobody but this user or root can have written them.
 *
 * An entry is a file named SCHEME-ROOT-SAMPLE. Its checksum covers that name, so a torn or
 * renamed entry counts as missing, and writers need no lock.
 *
 * The root is known only after the pass in which a first check should also hash the tensors.
 * SAMPLE, a hash of a few parts of the files, predicts whether the root will have an entry. A
 * wrong prediction costs time, and never changes the result. */
#include "gate/check/kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/location.h"
#include "artifact/manifest.h"
#include "base/count.h"
#include "base/os/file.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum {
    MODEL_SIZE_MIN = 1024 * 1024, /* a smaller model is hashed within milliseconds */
    SAMPLES = 4,                  /* of each file */
    SAMPLE_SIZE = 16 * 1024,
    NAME_SIZE = 128,
    ENTRY_SIZE_MAX = sizeof(struct weight_digests) + TALLY_HASH_BYTES,
};

/* ---- the folder ------------------------------------------------------------------------ */

static bool has_trusted_owner(const struct stat *status)
{
    return status->st_uid == geteuid() || status->st_uid == 0;
}

/* Creates each folder in `path` that a slash follows. Returns false if one of them is the
 * model's, whose author could supply entries. It creates nothing in another user's home. */
static bool make_folders(char *path, const char *directory)
{
    struct stat model = {0}, status = {0};

    (void)stat(directory, &model);
    for (char *end = strchr(path + 1, '/'); end != NULL; end = strchr(end + 1, '/')) {
        *end = '\0';
        if (has_trusted_owner(&status)) (void)mkdir(path, 0700);
        if (stat(path, &status) != 0) return false;
        if (status.st_dev == model.st_dev && status.st_ino == model.st_ino) return false;
        *end = '/';
    }
    return true;
}

/* A default folder must be private. Others may read the one that TALLY_DIGESTS names. */
static bool is_trusted_folder(DIR *folder, bool is_default)
{
    /* Kubernetes mounts a ConfigMap read-only, with mode 0777. */
    const bool read_only = faccessat(dirfd(folder), ".", W_OK, 0) != 0 && errno == EROFS;
    struct stat status;

    if (fstat(dirfd(folder), &status) != 0 || !has_trusted_owner(&status)) return false;
    if (is_default) return (status.st_mode & 0077) == 0;
    return read_only || (status.st_mode & 0022) == 0;
}

/* Returns the folder for the model of `size` bytes in `directory`, or NULL. */
static DIR *open_folder(const char *directory, uint64_t size)
{
    static const char *const places[][2] = {{"TALLY_DIGESTS", ""},
                                            {"XDG_DATA_HOME", "/tally/digests"},
                                            {"HOME", "/.local/share/tally/digests"}};
    char path[PATH_MAX];
    size_t at = 0;

    while (at + 1 < COUNT(places) && text_or_null(getenv(places[at][0])) == NULL) at++;
    const char *top = getenv(places[at][0]);

    if (size < MODEL_SIZE_MIN) return NULL;
    if (top == NULL || top[0] != '/') return NULL;
    if (snprintf(path, sizeof path, "%s%s/", top, places[at][1]) >= (int)sizeof path)
        return NULL;
    if (!make_folders(path, directory)) return NULL;
    DIR *folder = opendir(path);

    if (folder == NULL) return NULL;
    if (is_trusted_folder(folder, at > 0)) return folder;
    (void)closedir(folder);
    return NULL;
}

static void close_folder(DIR *folder)
{
    if (folder != NULL) (void)closedir(folder);
}

/* ---- entries --------------------------------------------------------------------------- */

/* Without `root` or `sample`, the name is a pattern for fnmatch(). */
static void name_entry(const struct tally_hash *root, const struct tally_hash *sample,
                       char to[NAME_SIZE])
{
    (void)snprintf(to, NAME_SIZE, "v%d-%s-%.16s", WEIGHTS_SCHEME,
                   root == NULL ? "*" : OUT_HEX(root->bytes),
                   sample == NULL ? "*" : OUT_HEX(sample->bytes));
}

/* An entry is in hexadecimal, so that a ConfigMap can hold it. */
static void write_entry(DIR *folder, const char *name, const struct weight_digests *weights)
{
    uint8_t data[ENTRY_SIZE_MAX];
    char text[2 * ENTRY_SIZE_MAX + 1];
    struct bytes_writer to = bytes_writer(data, sizeof data);
    struct tally_hash checksum;

    bytes_put_u8(&to, (uint8_t)weights->count);
    bytes_put_u8(&to, (uint8_t)weights->primary_count);
    bytes_put_u8(&to, (uint8_t)weights->followed_count);
    bytes_put_u8(&to, (uint8_t)weights->indexed_count);
    bytes_put_u8(&to, weights->name_is_shared);
    bytes_put_u32(&to, (uint32_t)weights->omitted);
    bytes_put(&to, &weights->name, TALLY_HASH_BYTES);
    bytes_put(&to, &weights->behaviour, TALLY_HASH_BYTES);
    bytes_put(&to, weights->digests,
              (weights->count + weights->indexed_count) * sizeof checksum);
    bytes_put(&to, weights->followed, weights->followed_count * sizeof checksum);
    hash_tagged(name, data, to.at, &checksum);
    bytes_put(&to, &checksum, sizeof checksum);
    bytes_hex(data, to.at, text);
    const int fd = openat(dirfd(folder), name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);

    if (fd < 0) return;
    (void)!file_write_on(fd, text_bytes(text));
    (void)close(fd);
}

static bool decode_entry(const char *name, struct bytes data, struct weight_digests *to)
{
    struct bytes_reader from = bytes_reader(data.data, data.size);
    struct tally_hash stated, checksum;

    *to = (struct weight_digests){.count = bytes_get_u8(&from)};
    to->primary_count = bytes_get_u8(&from);
    to->followed_count = bytes_get_u8(&from);
    to->indexed_count = bytes_get_u8(&from);
    to->name_is_shared = bytes_get_u8(&from) != 0;
    to->omitted = bytes_get_u32(&from);
    if (to->count + to->indexed_count > WEIGHTS_DIGESTS_MAX || to->primary_count == 0 ||
        to->primary_count > to->count || to->followed_count > WEIGHTS_FOLLOWED_MAX)
        return false;
    bytes_get_copy(&from, &to->name, TALLY_HASH_BYTES);
    bytes_get_copy(&from, &to->behaviour, TALLY_HASH_BYTES);
    bytes_get_copy(&from, to->digests, (to->count + to->indexed_count) * sizeof checksum);
    bytes_get_copy(&from, to->followed, to->followed_count * sizeof checksum);
    hash_tagged(name, data.data, from.at, &checksum);
    bytes_get_copy(&from, &stated, sizeof stated);
    return bytes_reader_done(&from) && hash_equal(&stated, &checksum);
}

static bool read_entry(DIR *folder, const char *name, struct weight_digests *ret_weights)
{
    const int fd = openat(dirfd(folder), name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint8_t text[2 * ENTRY_SIZE_MAX], data[ENTRY_SIZE_MAX];
    struct stat status;

    if (fd < 0) return false;
    const bool trusted = fstat(fd, &status) == 0 && S_ISREG(status.st_mode) &&
                         has_trusted_owner(&status) && (status.st_mode & 0022) == 0;
    const ssize_t digits = trusted ? file_read_on(fd, text, sizeof text) : 0;
    const size_t size = digits < 0 ? 0 : (size_t)digits / 2;

    (void)close(fd);
    return size > 0 && bytes_unhex((const char *)text, 2 * size, data, size) &&
           decode_entry(name, bytes_of(data, size), ret_weights);
}

static bool remove_entry(DIR *folder, const char *name, struct weight_digests *unused)
{
    (void)unused;
    (void)unlinkat(dirfd(folder), name, 0);
    return false;
}

/* Visits the entries with this root or sample until a call returns true. `folder` may be
 * NULL. */
static bool any_entry(DIR *folder, const struct tally_hash *root,
                      const struct tally_hash *sample,
                      bool (*visit)(DIR *, const char *, struct weight_digests *),
                      struct weight_digests *weights)
{
    char pattern[NAME_SIZE];

    if (folder == NULL) return false;
    name_entry(root, sample, pattern);
    rewinddir(folder);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        if (fnmatch(pattern, entry->d_name, 0) == 0 && visit(folder, entry->d_name, weights))
            return true;
    return false;
}

/* ---- reading a model ------------------------------------------------------------------- */

struct survey {
    struct tally_hash sample; /* of paths, sizes and some content; equal for every copy */
    struct tally_hash state;  /* of inodes and change times */
};

static struct survey survey_files(const char *directory,
                                  const struct tally_manifest_file *files, size_t count)
{
    const int root = location_open_root(directory);
    struct hash_state sample, state;
    uint8_t part[SAMPLE_SIZE];
    struct survey survey;

    hash_begin(&sample);
    hash_begin(&state);
    for (size_t i = 0; root >= 0 && i < count; i++) {
        const int fd = location_open(root, directory, files[i].path);
        const uint64_t size = files[i].size, step = size / SAMPLES + 1;
        struct stat status = {0};

        if (fd < 0) continue;
        hash_update(&sample, files[i].path, strlen(files[i].path) + 1);
        hash_update(&sample, &size, sizeof size);
        for (uint64_t end = size; end > 0; end -= min_u64(end, step)) {
            const size_t length = (size_t)min_u64(min_u64(end, step), sizeof part);

            if (file_read_at(fd, part, length, end - length))
                hash_update(&sample, part, length);
        }
        (void)fstat(fd, &status);
        hash_update(&state, &status.st_ino, sizeof status.st_ino);
        hash_update(&state, &status.st_ctim, sizeof status.st_ctim);
        (void)close(fd);
    }
    if (root >= 0) (void)close(root);
    hash_finish(&sample, &survey.sample);
    hash_finish(&state, &survey.state);
    return survey;
}

/* A few files are classified by a separate read (classify_content()), so digests are not kept
 * if a file has changed meanwhile. */
static void keep(DIR *folder, const char *directory, const struct tally_manifest *manifest,
                 const struct survey *before, const struct weight_digests *weights)
{
    char name[NAME_SIZE];

    if (folder == NULL) return;
    const struct survey after = survey_files(directory, manifest->files, manifest->files_count);

    (void)any_entry(folder, &manifest->root, NULL, remove_entry, NULL);
    name_entry(&manifest->root, &after.sample, name);
    if (memcmp(before, &after, sizeof after) == 0) write_entry(folder, name, weights);
}

enum origin { FROM_ENTRY, FROM_PASS, FROM_STRICT_PASS };

/* The digests that were found when a manifest was read, which are attached to it. */
struct attached {
    struct tally_hash root;
    struct survey before;
    struct weight_digests weights;
    enum origin origin;
    atomic_bool taken; /* a later check must read the files again */
};

static enum tally_err attach(struct tally_manifest *manifest, const struct survey *before,
                             const struct weight_digests *weights, enum origin origin)
{
    struct attached *attached = manifest_attach(manifest, sizeof *attached);

    if (attached == NULL) return TALLY_E_NO_MEMORY;
    attached->root = manifest->root;
    attached->before = *before;
    attached->weights = *weights;
    attached->origin = origin;
    atomic_init(&attached->taken, false);
    return TALLY_OK;
}

const struct weight_digests *kept_attached(const struct tally_manifest *manifest)
{
    const struct attached *attached = manifest_attachment(manifest);

    if (attached == NULL || !hash_equal(&attached->root, &manifest->root)) return NULL;
    return &attached->weights;
}

/* Takes the attached digests in place of another pass, once, if the files are unchanged. */
static bool take_attached(const struct tally_manifest *manifest, const struct survey *now,
                          bool strict, struct weight_digests *ret_weights)
{
    struct attached *attached = manifest_attachment(manifest);

    if (kept_attached(manifest) == NULL || attached->origin == FROM_ENTRY ||
        (strict && attached->origin != FROM_STRICT_PASS) ||
        memcmp(&attached->before, now, sizeof *now) != 0 ||
        atomic_exchange(&attached->taken, true))
        return false;
    *ret_weights = attached->weights;
    return true;
}

enum tally_err kept_read(const char *directory, const struct tally_manifest *manifest,
                         bool recompute, struct weight_digests *ret_weights,
                         struct tally_diag *diag)
{
    DIR *folder = open_folder(directory, manifest->size);
    enum tally_err err = TALLY_OK;

    if (recompute || !any_entry(folder, &manifest->root, NULL, read_entry, ret_weights)) {
        const bool compares = folder != NULL || manifest_attachment(manifest) != NULL;
        const struct survey before =
            survey_files(directory, manifest->files, compares ? manifest->files_count : 0);

        if (!take_attached(manifest, &before, recompute, ret_weights))
            err = weights_read(directory, manifest, NULL, NULL, ret_weights, diag);
        if (err == TALLY_OK) keep(folder, directory, manifest, &before, ret_weights);
    }
    close_folder(folder);
    return err;
}

void kept_forget(const char *directory, const struct tally_manifest *manifest)
{
    DIR *folder = open_folder(directory, manifest->size);

    (void)any_entry(folder, &manifest->root, NULL, remove_entry, NULL);
    close_folder(folder);
}

/* One pass over the files of a folder. */
struct pass {
    enum origin origin; /* of the digests; FROM_PASS becomes FROM_ENTRY if one is predicted */
    DIR *folder;        /* of the entries, or null */
    struct tensors *tensors;
    struct survey before;
    struct tally_manifest manifest;
};

static void pass_close(struct pass *pass)
{
    close_folder(pass->folder);
    tensors_close(pass->tensors);
    tally_manifest_free(&pass->manifest);
}

static const struct manifest_reader *predict(void *context, const struct manifest_hash *how,
                                             const struct tally_manifest_file *files,
                                             size_t count)
{
    struct pass *pass = context;
    struct weight_digests unused;

    /* Without the folder, a strict pass neither finds an entry nor writes one. */
    if (pass->origin != FROM_STRICT_PASS) pass->folder = open_folder(how->directory, how->size);
    pass->before = survey_files(how->directory, files, count);
    if (!any_entry(pass->folder, nullptr, &pass->before.sample, read_entry, &unused))
        return tensors_reader(pass->tensors);
    pass->origin = FROM_ENTRY;
    return nullptr;
}

static enum tally_err read_folder(const char *directory, enum origin origin,
                                  struct tally_stage *stage, tally_manifest_progress *progress,
                                  void *context, struct tally_manifest *ret_manifest,
                                  struct weight_digests *ret_weights, struct tally_diag *diag)
{
    SCOPED(pass_close) struct pass pass = {.origin = origin};
    const struct manifest_reader reader = {.context = &pass, .begin = predict, .stage = stage};

    TRY(tensors_open(false, &pass.tensors));
    TRY(manifest_read_with(directory, &reader, progress, context, &pass.manifest, diag));
    if (pass.origin == FROM_ENTRY) {
        TRY(kept_read(directory, &pass.manifest, false, ret_weights, diag));
    } else {
        TRY(weights_of_model(directory, &pass.manifest, pass.tensors, ret_weights, diag));
        keep(pass.folder, directory, &pass.manifest, &pass.before, ret_weights);
    }
    TRY(attach(&pass.manifest, &pass.before, ret_weights, pass.origin));
    *ret_manifest = pass.manifest;
    pass.manifest = (struct tally_manifest){}; /* the caller owns it now */
    return TALLY_OK;
}

enum tally_err kept_read_folder(const char *directory, struct tally_stage *stage,
                                tally_manifest_progress *progress, void *context,
                                struct tally_manifest *ret_manifest,
                                struct weight_digests *ret_weights, struct tally_diag *diag)
{
    return read_folder(directory, FROM_PASS, stage, progress, context, ret_manifest,
                       ret_weights, diag);
}

enum tally_err kept_read_folder_afresh(const char *directory, struct tally_stage *stage,
                                       tally_manifest_progress *progress, void *context,
                                       struct tally_manifest *ret_manifest,
                                       struct tally_diag *diag)
{
    struct weight_digests weights;

    return read_folder(directory, FROM_STRICT_PASS, stage, progress, context, ret_manifest,
                       &weights, diag);
}
