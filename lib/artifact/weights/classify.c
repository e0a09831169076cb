#include "artifact/weights/classify.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/formats/pickle.h"
#include "artifact/formats/zip.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "artifact/weights/tensors.h"
#include "base/bytes.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"

enum { START_SIZE = 512, LARGE_SIZE = 1024, PATH_CAPACITY = MANIFEST_PATH_MAX + 32 };

static const char digits[] = "0123456789";

/* ---- names --------------------------------------------------------------------------- */

/* Return the text after `prefix`, ignoring case, or NULL if the prefix is absent. */
static const char *behind(const char *text, const char *prefix)
{
    const size_t size = strlen(prefix);

    return strncasecmp(text, prefix, size) == 0 ? text + size : NULL;
}

bool classify_has_model_name(const char *path)
{
    static const char ends[] =
        ".skops .npz .npy .keras .hdf5 .tflite .ubj .xgb .bst .cbm .pmml .nemo .mlmodel "
        ".llamafile .ggml .ort .onnx_data .onnx.data .pb .pte .pt2 .engine .plan .pdparams "
        ".pdiparams .caffemodel .distcp .mar";

    return faults_are_weights(path) || pickle_by_name(path) != PICKLE_NONE ||
           faults_ends(path, ends) ||
           strstr(text_last_segment(path), ".data-0") != NULL; /* TensorFlow's variables */
}

bool classify_is_documentation(const char *path)
{
    static const char *const stems[] = {
        "readme",       "license",      "licence",    "copying",    "notice",     "citation",
        "changelog",    "authors",      "use_policy", "model_card", "model-card", "modelcard",
        "dataset_card", "dataset-card", "data_card",  "datacard",   "datasheet"};
    const char *name = text_last_segment(path);

    for (size_t i = 0; i < COUNT(stems); i++) {
        const char *rest = behind(name, stems[i]);

        if (rest == NULL) continue;
        if (rest[0] == '\0' || file_name_matches(rest, ".md .txt .rst .html .pdf .cff"))
            return true;
        /* README_zh.md and LICENSE-MIT, but not license_plates.txt */
        if (strchr("-_.", rest[0]) != NULL && faults_ends(name, ".md")) return true;
        if (rest[0] == '-' && strchr(rest, '.') == NULL) return true;
    }
    return false;
}

/* Does `folder`, which ends at a slash, have a name such as checkpoint-500 or global_step20? */
static bool is_checkpoint_folder(const char *folder)
{
    static const char *const stems[] = {"checkpoint", "ckpt",  "global_step",
                                        "step",       "epoch", "iter"};

    if (file_name_matches(folder, "checkpoints/* last-checkpoint/*")) return true;
    for (size_t i = 0; i < COUNT(stems); i++) {
        const char *rest = behind(folder, stems[i]);

        if (rest != NULL && strspn(rest + strspn(rest, "-_="), digits) > 0) return true;
    }
    return false;
}

bool classify_is_checkpoint(const char *path)
{
    const char *name = text_last_segment(path);
    const size_t step = strspn(name, digits);

    for (const char *folder = path; folder < name; folder = strchr(folder, '/') + 1)
        if (is_checkpoint_folder(folder)) return true;
    return step > 0 && behind(name + step, "_adapters.") != NULL; /* as MLX names them */
}

/* Is there a file whose path has `end` in place of the last `cut` bytes of `path`? */
static bool has_sibling(const struct tally_manifest *manifest, const char *path, size_t cut,
                        const char *end)
{
    char sibling[PATH_CAPACITY];

    (void)snprintf(sibling, sizeof sibling, "%.*s%s", (int)(strlen(path) - cut), path, end);
    return manifest_find(manifest, sibling) != NULL;
}

bool classify_is_auxiliary(const struct tally_manifest *manifest, const char *path)
{
    static const char words[] =
        "optimizer* optim_states* scheduler* scaler* rng_state* random_states* training_args* "
        "trainer_state* tokenizer* vocab* label_encoder* labelencoder* labels* classes* "
        "vectorizer* preprocessor* saved_model.pb* keras_metadata* fingerprint.pb*";
    const char *name = text_last_segment(path);

    for (const char *word = name; *word != '\0'; word++) {
        if (word > name && strchr("-_.", word[-1]) == NULL) continue;
        if (file_name_matches(word, words)) return true;
    }
    return faults_ends(path, ".onnx") &&
           (has_sibling(manifest, path, 0, "_data") || has_sibling(manifest, path, 0, ".data"));
}

bool classify_is_graph(const struct tally_manifest *manifest, const char *path)
{
    /* The end of the graph's path, and the end that a file with the weights has instead. */
    static const char *const ends[][2] = {
        {"model.mlmodel", "weights/weight.bin"}, /* Core ML */
        {"coremldata.bin", "weights/weight.bin"},
        {"coremldata.bin", "model.espresso.weights"},
        {"analytics/coremldata.bin", "coremldata.bin"},
        {"openvino_detokenizer.bin", "openvino_tokenizer.bin"},
        {".pte", ".ptd"},              /* ExecuTorch */
        {".metadata", "__0_0.distcp"}, /* a distributed checkpoint of PyTorch */
    };

    for (size_t i = 0; i < COUNT(ends); i++)
        if (text_ends(path, ends[i][0]) &&
            has_sibling(manifest, path, strlen(ends[i][0]), ends[i][1]))
            return true;
    return false;
}

/* ---- what the behaviour digest leaves out ---------------------------------------------- */

/* Is `word` one of the words in `list`, each of which ends with a space? Case is ignored. */
static bool is_listed(struct bytes word, const char *list)
{
    return text_word_in(list, (const char *)word.data, word.size);
}

/* Return the text after `prefix` and one separator; it is empty if these are absent. */
static struct bytes qualifier(struct bytes stem, const char *prefix)
{
    const size_t size = strlen(prefix);

    if (stem.size <= size || strncasecmp((const char *)stem.data, prefix, size) != 0 ||
        strchr("-_.", stem.data[size]) == NULL)
        return bytes_of("", 0);
    return bytes_of(stem.data + size + 1, stem.size - size - 1);
}

static bool is_licence(struct bytes stem)
{
    static const char kinds[] = "apache apache-2.0 bsd code gpl mit model weights ";

    return is_listed(stem, "copying licence license ") ||
           is_listed(qualifier(stem, "licence"), kinds) ||
           is_listed(qualifier(stem, "license"), kinds);
}

static bool is_readme(struct bytes stem)
{
    return is_listed(stem, "readme ") ||
           is_listed(qualifier(stem, "readme"),
                     "cn de en es fr it ja ko pt ru zh zh-cn zh_cn ");
}

bool classify_outside_behaviour(const char *path)
{
    const char *name = text_last_segment(path), *dot = strrchr(name, '.');
    const struct bytes folder = bytes_of(path, (size_t)(name - path));
    const struct bytes end = text_bytes(dot);
    const struct bytes whole = text_bytes(name);
    const bool text = is_listed(end, ".html .md .pdf .rst .txt ");
    const struct bytes stem = text ? bytes_of(name, whole.size - end.size) : whole;

    if (is_listed(end, ".gif .jpeg .jpg .png .svg .webp "))
        return folder.size == 0 || is_listed(folder, "assets/ docs/ figures/ images/ img/ ");
    if (is_listed(whole, "licence license readme.md ")) return true;
    if (folder.size > 0) return false;
    return is_readme(stem) || is_licence(stem) ||
           is_listed(stem, "changelog model-card model_card modelcard ") ||
           is_listed(whole, "authors authors.md citation.bib citation.cff code_of_conduct.md "
                            "contributing.md notice notice.md notice.txt use_policy.md ");
}

/* ---- shards -------------------------------------------------------------------------- */

/* Sets count from 1 to `total`, or from 0 if there is no shard with the number `total`. A file
 * with any other number was added, and does not change the set. */
static bool is_in_range(const struct tally_manifest *manifest, const char *path, size_t at,
                        size_t width, unsigned long long total)
{
    const unsigned long number = strtoul(path + at, NULL, 10);
    char last[PATH_CAPACITY];

    if (number > 0) return number <= total;
    (void)snprintf(last, sizeof last, "%.*s%0*llu%s", (int)at, path, (int)width, total,
                   path + at + width);
    return manifest_find(manifest, last) == NULL;
}

bool classify_is_shard(const struct tally_manifest *manifest, const char *path, size_t *ret_at,
                       size_t *ret_width)
{
    static const char *const stems[] = {"consolidated.", "mp_rank_", "params_shard_"};
    const char *name = text_last_segment(path);

    for (const char *number = name; *number != '\0';) {
        const size_t width = strspn(number, digits);
        const char *total = behind(number + width, "-of-");

        if (total == NULL) total = behind(number + width, "of"); /* group1-shard1of4.bin */
        if (width > 0 && width <= 9 && total != NULL && strspn(total, digits) > 0) {
            *ret_at = (size_t)(number - path);
            *ret_width = width;
            return is_in_range(manifest, path, *ret_at, width, strtoull(total, NULL, 10));
        }
        number += width > 0 ? width : 1;
    }
    for (size_t i = 0; i < COUNT(stems); i++) {
        const char *number = behind(name, stems[i]);

        if (number == NULL || strspn(number, digits) == 0) continue;
        *ret_at = (size_t)(number - path);
        *ret_width = strspn(number, digits);
        return true;
    }
    return false;
}

/* ---- content ------------------------------------------------------------------------- */

struct magic {
    size_t at;
    const char *text;
};

static bool has_magic(struct bytes start, const struct magic *magics, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const size_t size = strlen(magics[i].text);

        if (start.size >= magics[i].at + size &&
            memcmp(start.data + magics[i].at, magics[i].text, size) == 0)
            return true;
    }
    return false;
}

/* An ONNX file is a protobuf message that starts with a small version and a second field. */
static bool starts_as_onnx(struct bytes start)
{
    static const uint8_t fields[] = {0x12, 0x1a, 0x22, 0x28, 0x32, 0x3a, 0x42};

    return start.size > 3 && start.data[0] == 0x08 && start.data[1] > 0 && start.data[1] < 32 &&
           memchr(fields, start.data[2], sizeof fields) != NULL;
}

static bool starts_as_model(struct bytes start)
{
    static const struct magic magics[] = {{0, "\x89HDF\r\n"}, {0, "\x93NUMPY"},     {4, "TFL3"},
                                          {4, "ORTM"},        {0, "CBM1"},          {0, "lmgg"},
                                          {0, "tjgg"},        {0, "tree\nversion="}};
    const bool xgboost = start.data[0] == '{' && bytes_contain(start, "learner") &&
                         bytes_contain(start, "attributes"); /* JSON or UBJSON */

    return has_magic(start, magics, COUNT(magics)) || starts_as_onnx(start) || xgboost ||
           (start.data[0] == '<' && bytes_contain(start, "<PMML"));
}

/* NumPy's npz, skops and Keras files are zip archives. */
static bool is_model_archive(int fd, uint64_t size)
{
    struct zip zip = {0};
    struct zip_entry entry;
    bool found = false;

    if (!zip_open(fd, size, &zip)) return false;
    while (!found && zip_next(&zip, &entry)) {
        char name[256];

        (void)snprintf(name, sizeof name, "%.*s", (int)entry.name.size, entry.name.data);
        found = classify_has_model_name(name) || strcmp(name, "schema.json") == 0;
    }
    zip_close(&zip);
    return found;
}

/* Is it binary, and none of the formats that often lie beside a model and hold no weights? */
static bool may_hold_weights(struct bytes start)
{
    static const struct magic others[] = {
        {0, "\x89PNG"}, {0, "\xff\xd8\xff"}, {0, "GIF8"},        {0, "RIFF"},  {0, "%PDF"},
        {0, "PAR1"},    {0, "ARROW1"},       {4, "ftyp"},        {4, "<unk>"}, {4, "<pad>"},
        {4, "<s>"},     {4, "[PAD]"},        {23, "brain.Event"}};

    if (has_magic(start, others, COUNT(others))) return false;
    for (size_t i = 0; i < start.size; i++)
        if (start.data[i] < '\b' || (start.data[i] > '\r' && start.data[i] < 0x1b)) return true;
    return false;
}

enum tally_err classify_content(int fd, const struct tally_manifest_file *file,
                                struct bytes first, enum file_class *ret_class)
{
    const struct bytes start = bytes_of(first.data, (size_t)min_u64(first.size, START_SIZE));
    enum pickle_kind pickle = PICKLE_NONE;

    *ret_class = CLASS_OTHER;
    if (start.size == 0) return TALLY_OK;
    *ret_class = tensors_may_start(start) ? CLASS_TENSORS : CLASS_MODEL;
    if (*ret_class == CLASS_TENSORS || classify_has_model_name(file->path) ||
        starts_as_model(start) ||
        (bytes_begin_with(start, bytes_of("PK\3\4", 4)) && is_model_archive(fd, file->size)))
        return TALLY_OK;
    const enum tally_err err = pickle_by_content(fd, file->size, &pickle);

    if (pickle == PICKLE_NONE)
        *ret_class =
            file->size >= LARGE_SIZE && may_hold_weights(start) ? CLASS_BINARY : CLASS_OTHER;
    return err;
}

/* XGBoost sorts the keys of its JSON, but other programs may have indented it. */
static bool starts_as_xgboost_json(struct bytes start)
{
    const char *wanted = "{\"learner\":{\"attributes\":";

    for (size_t i = 0; i < start.size && *wanted != '\0'; i++) {
        if (start.data[i] == (uint8_t)*wanted)
            wanted++;
        else if (start.data[i] > ' ')
            return false;
    }
    return *wanted == '\0';
}

bool classify_is_model_text(const char *path, struct bytes content)
{
    const struct bytes start =
        bytes_of(content.data, content.size < START_SIZE ? content.size : START_SIZE);

    if (start.size == 0) return false;
    /* A prompt or a template can mention a learner's attributes, and approvers must see it. */
    if (start.data[0] == '{')
        return classify_has_model_name(path) || starts_as_xgboost_json(start);
    return classify_has_model_name(path) || starts_as_model(start) ||
           pickle_starts_as_text(content);
}

enum tally_err classify_file(int root, const char *location,
                             const struct tally_manifest_file *file, enum file_class *ret_class)
{
    uint8_t first[START_SIZE];
    const struct bytes start = bytes_of(first, (size_t)min_u64(file->size, START_SIZE));

    *ret_class = CLASS_OTHER;
    if (file->size == 0) return TALLY_OK;
    const int fd = location_open(root, location, file->path);

    if (fd < 0) return TALLY_E_IO;
    const enum tally_err err = file_read_at(fd, first, start.size, 0)
                                   ? classify_content(fd, file, start, ret_class)
                                   : TALLY_E_IO;

    (void)close(fd);
    return err;
}

enum tally_err classify_has_weights(const char *location, const struct tally_manifest *manifest,
                                    bool *ret_found, struct tally_diag *diag)
{
    const int root = location_open_root(location);
    enum tally_err err = TALLY_OK;

    *ret_found = false;
    if (root < 0) return fail(diag, TALLY_E_IO, "%.150s: cannot read the folder", location);
    for (size_t i = 0; err == TALLY_OK && !*ret_found && i < manifest->files_count; i++) {
        const struct tally_manifest_file *file = &manifest->files[i];
        enum file_class found = CLASS_OTHER;

        if (classify_is_auxiliary(manifest, file->path) || faults_ends(file->path, ".npy .zip"))
            continue;
        err = classify_file(root, location, file, &found);
        if (err != TALLY_OK) tally_diag_set(diag, "%.150s: cannot read the file", file->path);
        *ret_found = found == CLASS_MODEL || found == CLASS_TENSORS;
    }
    (void)close(root);
    return err;
}
