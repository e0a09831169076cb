/* Finds what makes a folder incomplete or damaged: in the names of its files, in their first
 * and last bytes, between files and those that they name, and in the download records of
 * huggingface_hub.
 *
 * A path has at most one fault. A fault that prevents recording replaces a warning for its own
 * path, and a full list keeps the most severe faults. An unreadable file is an error of the
 * search, and not a fault. */
#include "artifact/faults.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/formats/gguf.h"
#include "artifact/formats/onnx.h"
#include "artifact/formats/pickle.h"
#include "artifact/formats/safetensors.h"
#include "artifact/formats/zip.h"
#include "artifact/kind.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/object.h"
#include "base/bytes.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/text.h"

/* ---- the list of faults ---------------------------------------------------------------- */

enum {
    INDEX_SIZE_MAX = 256 * 1024 * 1024,
    CONFIG_SIZE_MAX = 4 * 1024 * 1024,
    PATH_CAPACITY = 8192
};

struct search {
    const char *directory;
    const struct tally_manifest *manifest;
    struct arena *arena; /* holds the results */
    struct faults *faults;
    struct tally_diag *diag;
    enum tally_err without_weights; /* for a graph whose weights are missing */
};

/* A damaged file ranks highest, because --any-files overrides every other fault. */
static int severity(enum tally_err err)
{
    return err == TALLY_E_MALFORMED ? 2 : err != TALLY_OK;
}

/* Return the slot for a new fault, or NULL if the fault is to be dropped. */
static struct fault *slot_for(struct faults *faults, enum tally_err err, const char *path)
{
    struct fault *mildest = faults->list;

    for (uint32_t i = 0; i < faults->count; i++) {
        struct fault *fault = &faults->list[i];

        if (strcmp(fault->path, path) == 0)
            return fault->err == TALLY_OK && err != TALLY_OK ? fault : NULL;
        if (severity(fault->err) <= severity(mildest->err)) mildest = fault;
    }
    if (faults->count < FAULTS_MAX) return &faults->list[faults->count++];
    return severity(mildest->err) < severity(err) ? mildest : NULL;
}

/* Add a fault, unless the path already has one. */
__attribute__((format(printf, 4, 5))) static void
add_fault(struct search *search, enum tally_err err, const char *path, const char *format, ...)
{
    struct fault *slot = slot_for(search->faults, err, path);
    char why[512];
    va_list arguments;

    if (slot == NULL) return;
    va_start(arguments, format);
    (void)vsnprintf(why, sizeof why, format, arguments);
    va_end(arguments);
    *slot = (struct fault){arena_strdup(search->arena, path), arena_strdup(search->arena, why),
                           err};
    if (slot->path == NULL || slot->why == NULL)
        *slot = (struct fault){"", "out of memory", err};
}

/* ---- files by their names -------------------------------------------------------------- */

bool file_name_fits(const char *name, const char *pattern, size_t size)
{
    const char *const end = pattern + size;
    const char *star = NULL, *from = NULL; /* where to backtrack to after a mismatch */

    while (*name != '\0') {
        const int want = pattern < end ? *pattern : '\0';
        const char c = (char)(*name >= 'A' && *name <= 'Z' ? *name + 32 : *name);

        if (want == '*') {
            star = ++pattern;
            from = name;
        } else if (want == '?' || (want >= 'A' && want <= 'Z' ? want + 32 : want) == c) {
            pattern++;
            name++;
        } else if (star != NULL) {
            pattern = star;
            name = ++from;
        } else {
            return false;
        }
    }
    return pattern + strspn(pattern, "*") >= end;
}

bool file_name_matches(const char *name, const char *patterns)
{
    for (size_t size; (size = strcspn(patterns, " ")) > 0; patterns += strspn(patterns, " ")) {
        if (file_name_fits(name, patterns, size)) return true;
        patterns += size;
    }
    return false;
}

bool faults_ends(const char *path, const char *ends)
{
    const size_t length = strlen(path);

    for (size_t size; (size = strcspn(ends, " ")) > 0; ends += strspn(ends, " ")) {
        if (length > size && strncasecmp(path + length - size, ends, size) == 0) return true;
        ends += size;
    }
    return false;
}

bool faults_are_weights(const char *path)
{
    return faults_ends(path, ".safetensors .bin .gguf .pt .pth .ckpt .h5 .msgpack .onnx");
}

static int compare_start(const void *start, const void *file)
{
    return strncmp(start, ((const struct tally_manifest_file *)file)->path, strlen(start));
}

/* Does the path of some file begin with this text? */
static bool exists_start(const struct search *search, const char *start)
{
    return bsearch(start, search->manifest->files, search->manifest->files_count,
                   sizeof *search->manifest->files, compare_start) != NULL;
}

/* Is there a file with this path, or a folder with something in it? */
static bool exists_at_all(const struct search *search, const char *path)
{
    char folder[PATH_CAPACITY + 1];

    (void)snprintf(folder, sizeof folder, "%s/", path);
    return manifest_find(search->manifest, path) != NULL || exists_start(search, folder);
}

size_t file_folder_size(const char *path)
{
    return (size_t)(text_last_segment(path) - path);
}

/* ---- files that other files name ------------------------------------------------------- */

/* Add a fault unless the file or folder exists that `by` names, relative to itself. */
static void require(struct search *search, enum tally_err err, const char *by,
                    struct bytes name, const char *ending)
{
    char path[PATH_CAPACITY];

    (void)bytes_skip(&name, text_bytes("./"));
    (void)snprintf(path, sizeof path, "%.*s%.*s%s", (int)file_folder_size(by), by,
                   (int)name.size, (const char *)name.data, ending);
    if (name.size > 0 && !exists_at_all(search, path))
        add_fault(search, err, path,
                  "the file is missing although %s lists it; copy or download it too", by);
}

/* Detect a graph without the files in which its format keeps the weights. Some graphs contain
 * their weights, or have none. */
static void look_for_weights(struct search *search, const char *graph, const char *start)
{
    static const struct {
        const char *end, *mark; /* of the graph's path; in its first bytes */
        const char *weights;    /* replaces `end`, and begins the path of the weights */
        bool optional;
    } rows[] = {
        {".xml", "<net name=", ".bin", false}, /* OpenVINO */
        {"saved_model.pb", "", "variables/variables.index", true},
        {"variables.index", "", "variables.data-", false},
        {".ckpt.index", "", ".ckpt.data-", false},
        {"com.apple.CoreML/model.mlmodel", "", "com.apple.CoreML/weights/", true},
        {".pdmodel", "", ".pdiparams", true}, /* PaddlePaddle */
    };
    char path[PATH_CAPACITY];

    for (size_t i = 0; i < COUNT(rows); i++) {
        if (!text_ends(graph, rows[i].end) || strstr(start, rows[i].mark) == NULL) continue;
        (void)snprintf(path, sizeof path, "%.*s%s", (int)(strlen(graph) - strlen(rows[i].end)),
                       graph, rows[i].weights);
        if (!exists_start(search, path))
            add_fault(search, rows[i].optional ? TALLY_OK : search->without_weights, path,
                      "the weights of %s are missing%s; copy or download them too", graph,
                      rows[i].optional ? ", unless that file contains them" : "");
    }
}

/* A graph may be as large as its weights, so it is searched in parts that overlap. */
static enum tally_err look_at_onnx(struct search *search, int fd,
                                   const struct tally_manifest_file *file)
{
    enum { STEP = 1024 * 1024, PART_SIZE = STEP + 2 * MANIFEST_PATH_MAX };
    uint8_t *part = malloc(PART_SIZE);
    enum tally_err err = part == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (uint64_t at = 0; err == TALLY_OK && at < file->size; at += STEP) {
        const size_t size = file->size - at < PART_SIZE ? (size_t)(file->size - at) : PART_SIZE;
        struct bytes rest = bytes_of(part, size), name;

        if (!file_read_at(fd, part, size, at))
            err = fail(search->diag, TALLY_E_IO, "%s: cannot read the file", file->path);
        while (err == TALLY_OK && (name = onnx_next_location(&rest, true)).size > 0)
            require(search, search->without_weights, file->path, name, "");
    }
    free(part);
    return err;
}

/* MLflow writes the members of each flavour on lines of their own. */
static void look_at_mlmodel(struct search *search, const char *path, const char *text)
{
    static const char keys[] = "code data model_binary model_data model_path peft_adaptor "
                               "pickled_model python_model saved_model_dir";

    while ((text = strstr(text, "\n    ")) != NULL) {
        text += strlen("\n    ");
        const size_t size = strcspn(text, ":\n");

        if (!text_begins(text + size, ": ") || !text_word_in(keys, text, size)) continue;
        const char *value = text + size + strlen(": ");

        if (!text_begins(value, "null") && strchr("'\"/", *value) == NULL)
            require(search, TALLY_OK, path, bytes_of(value, strcspn(value, "\r\n")), "");
    }
}

/* Check the folders in modules.json of Sentence Transformers, whose module Normalize has no
 * files; and the code in `auto_map`, MODULE.CLASS, unless it is in REPOSITORY--MODULE.CLASS. */
static void look_at_modules(struct search *search, const char *path, struct bytes json)
{
    const bool is_list = strcmp(text_last_segment(path), "modules.json") == 0;
    struct json_scan scan = object_scan(json);
    struct json_item item;
    int depth = 0; /* inside auto_map */

    while (json_scan_next(&scan, &item) > JSON_KIND_DONE) {
        if (item.kind == JSON_KIND_OBJECT || item.kind == JSON_KIND_ARRAY)
            depth += depth > 0 || json_string_is(item.key, "auto_map") ? 1 : 0;
        if (item.kind == JSON_KIND_END && depth > 0) depth--;
        if (item.kind != JSON_KIND_STRING) continue;
        const uint8_t *dot = memchr(item.text.data, '.', item.text.size);

        if (is_list && json_string_is(item.key, "path") &&
            !bytes_contain(item.text, "Normalize"))
            require(search, TALLY_OK, path, item.text, "");
        else if (depth > 0 && dot != NULL && !bytes_contain(item.text, "--"))
            require(search, TALLY_OK, path,
                    bytes_of(item.text.data, (size_t)(dot - item.text.data)), ".py");
    }
}

/* ---- unfinished downloads -------------------------------------------------------------- */

/* Is this a name that browsers, rsync and others give to weights during a download? */
static bool is_partial(const char *path)
{
    const char *dot = strrchr(path, '.');
    char whole[PATH_CAPACITY];

    if (dot == NULL || strlen(path) >= sizeof whole) return false;
    (void)snprintf(whole, sizeof whole, "%.*s", (int)(dot - path), path);
    return faults_are_weights(whole) &&
           (faults_ends(path, ".part .partial .filepart .download .opdownload .tmp .!qB") ||
            (path[file_folder_size(path)] == '.' && strlen(dot) == strlen(".x8Fj2k")));
}

/* Detect the names of downloads in progress, and NAME.dvc, which stands for NAME. */
static void look_at_name(struct search *search, const char *path)
{
    char data[PATH_CAPACITY];

    if (faults_ends(path, ".incomplete .crdownload .aria2") || is_partial(path))
        add_fault(search, TALLY_E_INVALID, path,
                  "this file belongs to an unfinished download; finish the download or remove "
                  "the file");
    if (!faults_ends(path, ".dvc") || strlen(path) >= sizeof data) return;
    (void)snprintf(data, sizeof data, "%.*s", (int)(strlen(path) - 4), path);
    if (file_folder_size(data) < strlen(data) && !exists_at_all(search, data))
        add_fault(search, TALLY_OK, data,
                  "the file is missing, and only its DVC pointer %s is present; run 'dvc pull'",
                  path);
}

/* ---- whole folders --------------------------------------------------------------------- */

/* The hub's cache has the model in a folder named after its commit. */
static void look_for_cache(struct search *search)
{
    static const char inner[] = "snapshots/";
    char path[PATH_CAPACITY];

    if (manifest_find(search->manifest, "refs/main") == NULL) return;
    for (size_t i = 0; i < search->manifest->files_count; i++) {
        const char *name = search->manifest->files[i].path;
        const char *end =
            text_begins(name, inner) ? strchr(name + sizeof inner - 1, '/') : NULL;

        if (end == NULL) continue;
        (void)snprintf(path, sizeof path, "%.*s", (int)(end - name), name);
        add_fault(search, TALLY_E_INVALID, path,
                  "this folder holds the model, inside a Hugging Face cache; pass this folder "
                  "instead of %s",
                  search->directory);
        return;
    }
}

/* Are there weights in this file's folder or below it? */
static bool has_weights(const struct search *search, const char *beside, bool below)
{
    const size_t size = file_folder_size(beside);

    for (size_t i = 0; i < search->manifest->files_count; i++) {
        const char *path = search->manifest->files[i].path;

        if (strncmp(path, beside, size) == 0 && (below || file_folder_size(path) == size) &&
            faults_are_weights(path))
            return true;
    }
    return false;
}

/* The parts of a pipeline of diffusers: {"unet": ["diffusers", "UNet"], ...}. */
static void look_for_parts(struct search *search, const char *index, const struct object *root)
{
    for (uint32_t i = 0; i < root->count; i++) {
        const struct member *member = &root->members[i];

        if (member->kind == JSON_KIND_ARRAY && !bytes_contain(member->text, "null"))
            require(search, TALLY_OK, index, text_bytes(member->name), "");
    }
}

/* Check a configuration, which libraries fetch first. An interrupted download has it, but no
 * weights. */
static void look_at_config(struct search *search, const char *path, const struct object *root)
{
    if (strcmp(text_last_segment(path), "model_index.json") == 0)
        look_for_parts(search, path, root);
    else if (!has_weights(search, path, true) && (object_find(root, "model_type") != NULL ||
                                                  object_find(root, "architectures") != NULL ||
                                                  object_find(root, "_class_name") != NULL))
        add_fault(search, TALLY_OK, path,
                  "this file describes a model whose weights are missing; run 'hf "
                  "download' to fetch them");
}

/* ---- indexes --------------------------------------------------------------------------- */

bool file_name_is_archive(const char *path)
{
    return faults_ends(path, ".tar .tar.gz .tgz .tar.bz2 .tar.xz .tar.zst .zip");
}

bool faults_is_index(const char *path)
{
    return strstr(path + file_folder_size(path), ".index.") != NULL &&
           faults_ends(path, ".json");
}

/* The files that an index names. */
struct shards {
    uint32_t count, missing;
    uint64_t size; /* of the files that exist */
    const char *first, *last;
};

/* Count the files of the index {"weight_map": {TENSOR: FILE, ...}}, each once if its tensors
 * are adjacent. With `report`, add each missing file as a fault with error `err`. */
static struct shards read_shards(struct search *search, const char *index,
                                 const struct object *map, bool report, enum tally_err err)
{
    struct shards shards = {.first = "", .last = ""};
    char path[PATH_CAPACITY];

    for (uint32_t i = 0; i < map->count; i++) {
        const struct member *member = &map->members[i];
        const struct tally_manifest_file *file;
        const char *name;

        if (member->kind != JSON_KIND_STRING || json_string_is(member->text, shards.last))
            continue;
        name = object_string(member->text, map->arena);
        if (name == NULL) break;
        if (shards.count++ == 0) shards.first = name;
        shards.last = name;
        (void)snprintf(path, sizeof path, "%.*s%s", (int)file_folder_size(index), index, name);
        file = manifest_find(search->manifest, path);
        shards.missing += file == NULL ? 1 : 0;
        shards.size += file == NULL ? 0 : file->size;
        if (file == NULL && report)
            add_fault(search, err, path,
                      "the file is missing although %s lists it; run 'hf download' to fetch it",
                      index);
    }
    return shards;
}

/* Compare the total size in the index with the size of its shards. Safetensors shards are
 * skipped, because their headers reveal truncation. A total that is too large may only be
 * outdated, so the fault is a warning. */
static void compare_sizes(struct search *search, const char *index, const struct object *root,
                          const struct shards *shards)
{
    struct object metadata = {0};
    struct object_number total;

    if (object_child(root, "metadata", &metadata) != TALLY_OK) return;
    total = object_number(&metadata, "total_size");
    if (total.exponent != 0 || total.value <= 0 || (uint64_t)total.value <= shards->size ||
        faults_ends(shards->last, ".safetensors"))
        return;
    add_fault(search, TALLY_OK, index,
              "the index lists %lld bytes of tensors, but the shards %.100s to %.100s hold "
              "only %llu; one of them may be truncated",
              (long long)total.value, shards->first, shards->last,
              (unsigned long long)shards->size);
}

/* A download may leave out one of two formats: then all files of its index are missing, and
 * there are other weights. */
static void look_at_shards(struct search *search, const char *index, const struct object *root)
{
    struct object map = {0};
    struct shards shards;

    if (object_child(root, "weight_map", &map) != TALLY_OK) return;
    shards = read_shards(search, index, &map, false, TALLY_OK);
    if (shards.missing == 0)
        compare_sizes(search, index, root, &shards);
    else
        (void)read_shards(search, index, &map, true,
                          shards.missing == shards.count && has_weights(search, index, false)
                              ? TALLY_OK
                              : TALLY_E_INVALID);
}

/* Parse and check the file if it is an index, a configuration or a list of other files. */
static enum tally_err look_at_text(struct search *search,
                                   const struct tally_manifest_file *file)
{
    const char *name = text_last_segment(file->path);
    const bool is_index = faults_is_index(file->path);
    const bool is_config =
        strcmp(name, "config.json") == 0 || strcmp(name, "model_index.json") == 0;
    const bool is_mlmodel = strcmp(name, "MLmodel") == 0;
    const bool has_modules =
        strcmp(name, "modules.json") == 0 || text_ends(name, "config.json");
    struct object root = {0};
    struct tally_diag why = {""};
    struct arena *arena = NULL;
    char path[PATH_CAPACITY];
    struct bytes text = {0};

    if (!is_index &&
        (file->size > CONFIG_SIZE_MAX || !(is_config || is_mlmodel || has_modules)))
        return TALLY_OK;
    (void)location_path(search->directory, file->path, path, sizeof path);
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = disk_read(path, INDEX_SIZE_MAX, arena, &text, search->diag);
    if (err == TALLY_OK && is_mlmodel)
        look_at_mlmodel(search, file->path, (const char *)text.data);
    if (err == TALLY_OK && has_modules) look_at_modules(search, file->path, text);
    if (err == TALLY_OK && (is_index || is_config)) {
        const bool valid = object_read(text, arena, &root, &why) == TALLY_OK;

        if (valid && is_index)
            look_at_shards(search, file->path, &root);
        else if (valid)
            look_at_config(search, file->path, &root);
        else if (is_index)
            add_fault(search, TALLY_E_MALFORMED, file->path, "%s; download the file again",
                      why.text);
        else
            add_fault(search, TALLY_OK, file->path,
                      "%s; libraries will not be able to load this file", why.text);
    }
    arena_close(arena);
    return err;
}

/* ---- numbered shards ------------------------------------------------------------------- */

/* model-00002-of-00005.safetensors */
struct numbered {
    const char *path;
    size_t at, width; /* of its number in the path; the count has as many digits */
};

/* Write the path of another shard of the same set, and return whether it exists. */
static bool has_shard(const struct search *search, const struct numbered *numbered,
                      uint64_t number, char to[PATH_CAPACITY])
{
    (void)snprintf(to, PATH_CAPACITY, "%.*s%0*llu%s", (int)numbered->at, numbered->path,
                   (int)numbered->width, (unsigned long long)number,
                   numbered->path + numbered->at + numbered->width);
    return manifest_find(search->manifest, to) != NULL;
}

/* Check that both neighbours of a shard exist, which detects every gap and names its ends.
 * Weights are numbered from 1, data sets from 0. A partial data set may be intentional. */
static void look_at_neighbours(struct search *search, const char *path)
{
    static const char decimal[] = "0123456789";
    const char *name = text_last_segment(path), *of = strstr(name, "-of-");
    const size_t width = of == NULL ? 0 : strspn(of + 4, decimal);
    char other[PATH_CAPACITY];

    if (width == 0 || width > 9 || (size_t)(of - name) < width ||
        strspn(of - width, decimal) != width)
        return;
    const struct numbered numbered = {path, (size_t)(of - path) - width, width};
    const uint64_t number = strtoull(of - width, NULL, 10), count = strtoull(of + 4, NULL, 10);
    const bool weights = faults_are_weights(path);
    const bool from_0 = has_shard(search, &numbered, 0, other) ||
                        (!weights && !has_shard(search, &numbered, count, other));
    const uint64_t first = from_0 ? 0 : 1, last = count - (from_0 ? 1 : 0);

    for (int step = -1; step <= 1; step += 2) {
        if (number == (step < 0 ? first : last) || number > last) continue;
        if (has_shard(search, &numbered, number + (uint64_t)step, other)) continue;
        add_fault(search, weights ? TALLY_E_INVALID : TALLY_OK, other,
                  "this shard is missing from a set of %llu; run 'hf download' to fetch it",
                  (unsigned long long)count);
    }
}

/* ---- the content of one file ----------------------------------------------------------- */

enum { START_SIZE = 64, POINTER_SIZE_MAX = 1024 };

/* Pointer files that stand for large files in a clone. */
static const struct {
    const char *begin, *what;
} pointers[] = {
    {"version https://git-lfs.github.com/spec/",
     "this is a Git LFS pointer, not the file itself; run 'git lfs pull'"},
    {"version https://hawser.github.com/spec/",
     "this is a Git LFS pointer, not the file itself; run 'git lfs pull'"},
    {"# xet version",
     "this is a Xet pointer, not the file itself; fetch the file with git-xet"},
    {"/annex/objects/",
     "this is a git-annex pointer, not the file itself; run 'git annex get'"},
};

static const char ungathered[] =
    "which happens when DeepSpeed ZeRO-3 saves a model without gathering its weights; save it "
    "with stage3_gather_16bit_weights_on_model_save, or run the checkpoint's zero_to_fp32.py";

static enum tally_err look_at_safetensors(struct search *search, int fd, const char *path,
                                          struct bytes start)
{
    struct safetensors_view view;
    struct tally_diag why = {""};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = safetensors_visit(fd, NULL, arena, &view, &why);
    /* Text never starts with a plausible header size, so it does not count as truncated. */
    if (err == TALLY_E_MALFORMED &&
        (start.size < 8 || bytes_little(start.data, 8) > SAFETENSORS_HEADER_MAX))
        add_fault(search, TALLY_OK, path, "despite its name, this is not a safetensors file");
    else if (err == TALLY_E_MALFORMED)
        add_fault(search, err, path, "%s; download or save the file again", why.text);
    else if (err == TALLY_OK && view.hollow != NULL)
        add_fault(search, TALLY_E_INVALID, path,
                  "the weight tensor '%.100s' has no elements, %s", view.hollow, ungathered);
    else if (err == TALLY_OK && view.parameters == 0)
        add_fault(search, TALLY_E_INVALID, path, "the file contains no weights, %s",
                  ungathered);
    arena_close(arena);
    return err == TALLY_E_MALFORMED ? TALLY_OK : err;
}

/* A PyTorch zip stores each tensor as a file in data/. Tensors are required only if the file
 * name indicates a model, because trainers save their settings in the same format. */
static void look_at_zip(struct search *search, int fd, uint64_t size, const char *path)
{
    const char *name = text_last_segment(path);
    struct zip zip = {0};
    struct zip_entry entry;
    bool has_pickle = false, has_numbers = false;

    if (!zip_open(fd, size, &zip)) {
        add_fault(
            search, TALLY_E_MALFORMED, path,
            "the zip file is truncated (its central directory is missing); download it again");
        return;
    }
    while (zip_next(&zip, &entry)) {
        has_pickle =
            has_pickle || (entry.name.size >= 9 &&
                           memcmp(entry.name.data + entry.name.size - 9, "/data.pkl", 9) == 0);
        has_numbers = has_numbers || (entry.size > 0 && bytes_contain(entry.name, "/data/"));
    }
    zip_close(&zip);
    if (has_pickle && !has_numbers && faults_are_weights(path) && strstr(name, "model") != NULL)
        add_fault(search, TALLY_E_INVALID, path, "the file contains no weights, %s",
                  ungathered);
}

static void look_at_gguf(struct search *search, int fd, uint64_t size, const char *path)
{
    struct tally_diag why = {""};
    struct gguf_view view;

    if (gguf_read(fd, size, &view, &why) != TALLY_OK)
        add_fault(search, TALLY_E_MALFORMED, path, "%s; download the file again", why.text);
    else if (view.end_unchecked)
        add_fault(search, TALLY_OK, path,
                  "its last tensor has the unknown GGUF type %u, so Tally cannot check whether "
                  "the file is complete after byte %llu; compare its size with the original's",
                  view.last_type, (unsigned long long)view.last_at);
}

static void look_at_end(struct search *search, int fd, uint64_t size, const char *path,
                        const uint8_t *start)
{
    static const char *const marks[] = {"PAR1", "ARROW1"}; /* magic numbers at both ends */
    uint8_t end[8];

    for (size_t i = 0; i < COUNT(marks); i++) {
        const size_t length = strlen(marks[i]);

        if (size <= length || memcmp(start, marks[i], length) != 0) continue;
        if (!file_read_at(fd, end, length, size - length) || memcmp(end, start, length) != 0)
            add_fault(search, TALLY_E_MALFORMED, path,
                      "the file is truncated (its end marker is missing); download it again");
    }
}

/* Describe an error response that curl or a similar tool saved instead of the file. Returns
 * NULL for other content. */
static const char *server_error_kind(const char *start)
{
    static const struct {
        const char *begin, *what;
    } rows[] = {
        {"<!doctype html", "a web page"},
        {"<html", "a web page"},
        {"<?xml", "an XML response"},
        {"{\"error\"", "a server error message"},
        {"Entry not found", "'Entry not found'"},
        {"Repository not found", "'Repository not found'"},
        {"Invalid username or password", "'Invalid username or password'"},
        {"Access to ", "'Access to ...'"},
    };

    for (size_t i = 0; i < COUNT(rows); i++)
        if (strncasecmp(start, rows[i].begin, strlen(rows[i].begin)) == 0) return rows[i].what;
    return NULL;
}

static enum tally_err look_inside(struct search *search, int fd,
                                  const struct tally_manifest_file *file)
{
    uint8_t start[START_SIZE + 1] = {0};
    const size_t size = file->size < START_SIZE ? (size_t)file->size : START_SIZE;

    if (!file_read_at(fd, start, size, 0))
        return fail(search->diag, TALLY_E_IO, "%s: cannot read the file", file->path);
    for (size_t i = 0; i < COUNT(pointers) && file->size <= POINTER_SIZE_MAX; i++) {
        if (!text_begins((char *)start, pointers[i].begin)) continue;
        add_fault(search, TALLY_E_INVALID, file->path, "%s", pointers[i].what);
        return TALLY_OK;
    }
    const char *answer =
        faults_are_weights(file->path) ? server_error_kind((char *)start) : NULL;

    if (answer != NULL) {
        add_fault(search, TALLY_E_INVALID, file->path,
                  "the file contains %s instead of weights; download it again, and log in "
                  "first if the server requires that",
                  answer);
        return TALLY_OK;
    }
    if (faults_ends(file->path, ".safetensors"))
        return look_at_safetensors(search, fd, file->path, bytes_of(start, size));
    if (faults_ends(file->path, ".onnx")) return look_at_onnx(search, fd, file);
    look_for_weights(search, file->path, (char *)start);
    if (gguf_magic(start) || faults_ends(file->path, ".gguf"))
        look_at_gguf(search, fd, file->size, file->path);
    else if (memcmp(start, "PK\3\4", 4) == 0)
        look_at_zip(search, fd, file->size, file->path);
    else
        look_at_end(search, fd, file->size, file->path, start);
    return TALLY_OK;
}

/* Check the content of a single file. Errors: TALLY_E_IO, TALLY_E_NO_MEMORY. */
static enum tally_err look_at_file(struct search *search,
                                   const struct tally_manifest_file *file)
{
    char path[PATH_CAPACITY];

    if (file->size == 0) {
        if (faults_are_weights(file->path) || faults_ends(file->path, ".onnx.data .onnx_data"))
            add_fault(search, TALLY_E_INVALID, file->path,
                      "the file is empty; download it again");
        return TALLY_OK;
    }
    (void)location_path(search->directory, file->path, path, sizeof path);
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    if (fd < 0) return fail(search->diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
    const enum tally_err err = look_inside(search, fd, file);

    close(fd);
    return err;
}

/* ---- downloads from the hub ------------------------------------------------------------ */

/* Detects unfinished downloads of huggingface_hub. A file appears in its folder only when it is
 * complete, so the evidence lies outside the manifest. hub.c shows the layout of the cache. */

enum { METADATA_SIZE_MAX = 4096 };

/* Reports whether another attempt has finished the download whose temporary file is `name`. */
typedef bool finished(const char *directory, const char *name);

/* In the cache, ETAG[.RANDOM].incomplete becomes the blob ETAG. */
static bool blob_exists(const char *directory, const char *name)
{
    char path[DISK_PATH_MAX];

    return snprintf(path, sizeof path, "%s/%.*s", directory, (int)strcspn(name, "."), name) <
               DISK_PATH_MAX &&
           disk_exists(path);
}

/* With --local-dir, HASH.ETAG[.RANDOM].incomplete results in a FILE.metadata with that ETAG. */
static bool metadata_exists(const char *directory, const char *name)
{
    const char *etag = name + strcspn(name, ".") + 1;
    DIR *entries = opendir(directory);
    char path[DISK_PATH_MAX];
    bool found = false;

    if (entries == NULL) return false;
    for (const struct dirent *entry; !found && (entry = readdir(entries)) != NULL;) {
        uint8_t *data = NULL;
        size_t size = 0;

        found =
            faults_ends(entry->d_name, ".metadata") &&
            snprintf(path, sizeof path, "%s/%s", directory, entry->d_name) < DISK_PATH_MAX &&
            file_read(path, METADATA_SIZE_MAX, &data, &size, NULL) == TALLY_OK &&
            memmem(data, size, etag, strcspn(etag, ".")) != NULL;
        free(data);
    }
    (void)closedir(entries);
    return found;
}

static void look_for_incomplete(struct search *search, const char *directory,
                                finished *is_finished)
{
    DIR *entries = opendir(directory);
    char path[DISK_PATH_MAX];

    if (entries == NULL) return;
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        if (!faults_ends(entry->d_name, ".incomplete") ||
            is_finished(directory, entry->d_name) ||
            snprintf(path, sizeof path, "%s/%s", directory, entry->d_name) >= DISK_PATH_MAX)
            continue;
        add_fault(search, TALLY_E_INVALID, path,
                  "a download from the hub is unfinished, so files may be missing; finish it "
                  "with 'hf download', or remove this file if it is not needed");
    }
    (void)closedir(entries);
}

static bool has_model_file(const struct tally_manifest *manifest)
{
    for (size_t i = 0; i < manifest->files_count; i++) {
        const char *path = manifest->files[i].path;

        if (faults_are_weights(path) || kind_is_standard_name(path) ||
            pickle_by_name(path) != PICKLE_NONE || faults_ends(path, ".skops .npz"))
            return true;
    }
    return false;
}

/* `real` is the folder's absolute path without links. */
static void look_at_snapshot(struct search *search, const char *real)
{
    static const char inner[] = "/snapshots/";
    const char *model = strstr(real, "/models--");
    const char *repository = model != NULL ? model : strstr(real, "/datasets--");
    const char *end = repository == NULL ? NULL : strchr(repository + 1, '/');
    char blobs[DISK_PATH_MAX];

    if (end == NULL || !text_begins(end, inner)) return;
    if (snprintf(blobs, sizeof blobs, "%.*s/blobs", (int)(end - real), real) < DISK_PATH_MAX)
        look_for_incomplete(search, blobs, blob_exists);
    if (model != NULL && strchr(end + sizeof inner - 1, '/') == NULL &&
        !has_model_file(search->manifest))
        add_fault(search, TALLY_E_INVALID, real,
                  "this snapshot of the hub has no weights, so its download is unfinished; "
                  "finish it with 'hf download'");
}

/* Look for unfinished downloads from the Hugging Face hub. */
static void look_for_downloads(struct search *search)
{
    char *real = realpath(search->directory, NULL);
    char downloads[DISK_PATH_MAX];

    if (real != NULL) look_at_snapshot(search, real);
    free(real);
    if (snprintf(downloads, sizeof downloads, "%s/.cache/huggingface/download",
                 search->directory) < DISK_PATH_MAX)
        look_for_incomplete(search, downloads, metadata_exists);
}

/* ---- the search ------------------------------------------------------------------------ */

enum tally_err faults_find(const char *directory, const struct tally_manifest *manifest,
                           struct arena *arena, struct faults *ret_faults,
                           struct tally_diag *diag)
{
    struct search search = {directory, manifest, arena, ret_faults, diag, TALLY_E_INVALID};
    enum tally_err err = TALLY_OK;

    /* A download may take the safetensors and leave out the weights of an exported copy. */
    for (size_t i = 0; i < manifest->files_count; i++)
        if (faults_ends(manifest->files[i].path, ".safetensors"))
            search.without_weights = TALLY_OK;
    ret_faults->count = 0;
    look_for_cache(&search);
    look_for_downloads(&search);
    for (size_t i = 0; i < manifest->files_count && err == TALLY_OK; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];

        look_at_name(&search, file->path);
        err = look_at_file(&search, file);
        if (err == TALLY_OK) err = look_at_text(&search, file);
        look_at_neighbours(&search, file->path);
    }
    return err;
}
