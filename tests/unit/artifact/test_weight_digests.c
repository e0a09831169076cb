/* Goal: packaging does not change the primary digest of a model, and other values do. Method:
 * seeded random models are written in random ways; small folders cover each rule. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/file_pass.h"
#include "artifact/manifest.h"
#include "artifact/weights.h"
#include "artifact/weights/reuse.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/model.h"
#include "support/weights.h"

enum { SEEDS = 60 };

/* The digests of the folder. One pass and two passes must agree. */
static struct weight_digests digests(void)
{
    struct tally_manifest manifest;
    struct tensors *tensors = NULL;
    struct weight_digests once, again;

    ck_assert_int_eq(tensors_open(false, &tensors), 0);
    ck_assert_int_eq(manifest_read_with(model_path(""), tensors_reader(tensors), NULL, NULL,
                                        &manifest, NULL),
                     0);
    ck_assert_int_eq(weights_of_model(model_path(""), &manifest, tensors, &once, NULL), 0);
    ck_assert_int_eq(weights_read(model_path(""), &manifest, NULL, NULL, &again, NULL), 0);
    ck_assert_mem_eq(&once, &again, sizeof once);
    tensors_close(tensors);
    tally_manifest_free(&manifest);
    model_next_folder();
    return once;
}

/* Does a finding about `a` reach `b`? */
static bool reaches(const struct weight_digests *a, const struct weight_digests *b)
{
    for (uint32_t i = 0; i < a->primary_count; i++)
        for (uint32_t j = 0; j < b->count; j++)
            if (hash_equal(&a->digests[i], &b->digests[j])) return true;
    return false;
}

static bool is_hash_of(const struct tally_hash *digest, const char *text)
{
    struct tally_hash hash;

    hash_sha256(text, strlen(text), &hash);
    return hash_equal(digest, &hash);
}

/* ---- random models ------------------------------------------------------------------- */

static void put_randomly(struct model model, const char *directory, enum naming naming)
{
    static const uint32_t counts[] = {1, 2, 3, 6};

    model_shuffle(&model);
    model_put_shards(&model, directory, counts[model_pick(4)], naming);
}

static struct weight_digests repackaged(const struct model *model, enum naming naming)
{
    put_randomly(*model, model_pick(2) == 0 ? "" : "peft/", naming);
    if (model_pick(2) == 0) model_put_text("README.md", "A model.");
    if (model_pick(2) == 0) model_put_text("training_args.bin", "\x80\x04 arguments");
    if (model_pick(2) == 0) put_randomly(*model, "copy/", NUMBERED);
    if (model_pick(2) == 0) put_randomly(model_random(), "checkpoint-500/", NUMBERED);
    if (model_pick(2) == 0) model_put_text("checkpoint-500/optimizer.pt", "\x80\x04 moments");
    return digests();
}

START_TEST(repackaging)
{
    model_seed((uint64_t)_i);
    const struct model model = model_random();

    model_put_safetensors("model.safetensors", model.tensors, TENSORS);
    const struct weight_digests plain = digests();

    ck_assert_uint_eq(plain.count, 1);
    for (enum naming naming = 0; naming < NAMINGS; naming++) {
        const struct weight_digests other = repackaged(&model, naming);

        ck_assert_msg(reaches(&plain, &other) && reaches(&other, &plain), "naming %d", naming);
        if (naming == RENAMED) continue;
        ck_assert_uint_eq(other.primary_count, 1);
        ck_assert_uint_le(other.count, 3); /* the arguments and the other checkpoint */
    }
}
END_TEST

/* All shards but one are those of the first model. */
START_TEST(other_weights)
{
    model_seed((uint64_t)_i);
    struct model model = model_random();
    struct tensor *changed = &model.tensors[model_pick(TENSORS)];

    model_put_shards(&model, "", 3, (enum naming)model_pick(RENAMED));
    const struct weight_digests before = digests();

    if (model_pick(4) == 0)
        changed->name[1] = 'o';
    else
        changed->data[model_pick(8 * changed->rows)] ^= (uint8_t)(1U << model_pick(8));
    model_put_shards(&model, "", 3, (enum naming)model_pick(NAMINGS));
    const struct weight_digests after = digests();

    ck_assert(!reaches(&before, &after) && !reaches(&after, &before));
}
END_TEST

/* ---- tensor files -------------------------------------------------------------------- */

static struct weight_digests of_header(const char *tensor, size_t size)
{
    char header[256];

    (void)snprintf(header, sizeof header, "{\"w\":{%s,\"data_offsets\":[0,%zu]}}", tensor,
                   size);
    weights_write(model_path("model.safetensors"), header, size);
    return digests();
}

START_TEST(documented_value)
{
    const struct weight_digests weights = of_header("\"dtype\":\"F32\",\"shape\":[1,2]", 8);
    const struct weight_digests shape = of_header("\"dtype\":\"F32\",\"shape\":[2,1]", 8);
    const struct weight_digests dtype = of_header("\"dtype\":\"I32\",\"shape\":[1,2]", 8);
    char hex[65];

    bytes_hex(weights.digests[0].bytes, TALLY_HASH_BYTES, hex);
    ck_assert_str_eq(hex, "5322533a31eec4cc4749d8acbc4f43a4de5955b2f3630b9a068c6e6c93fa6897");
    ck_assert(!reaches(&weights, &shape) && !reaches(&weights, &dtype));
}
END_TEST

START_TEST(unknown_gguf_type)
{
    struct model model = model_random();

    model_put_gguf("a.gguf", model.tensors, TENSORS, 1000);
    const struct weight_digests first = digests();

    model_shuffle(&model);
    model_put_gguf("b.gguf", model.tensors, TENSORS, 1000);
    const struct weight_digests second = digests();

    model.tensors[0].data[7] ^= 1;
    model_put_gguf("b.gguf", model.tensors, TENSORS, 1000);
    const struct weight_digests third = digests();

    ck_assert(reaches(&first, &second) && !reaches(&first, &third));
}
END_TEST

/* ---- files of many blocks ------------------------------------------------------------ */

enum { LARGE_TENSORS = 12, LARGE_FILE_MAX = 16 << 20, PADDING_MAX = 65536, ALIGNMENT = 32 };

/* A tensor of bytes. `size` includes the padding that follows it in a GGUF file. */
struct range {
    char name[8];
    size_t at, size;
};

static void put_little(struct bytes_writer *to, uint64_t value, int width)
{
    for (int i = 0; i < width; i++) bytes_put_u8(to, (uint8_t)(value >> 8 * i));
}

static void put_sized(struct bytes_writer *to, const char *text)
{
    put_little(to, strlen(text), 8);
    bytes_put_text(to, text);
}

/* The only pair is a setting of `filler` bytes. */
static void put_gguf_header(struct bytes_writer *to, const struct range *ranges, size_t filler,
                            uint32_t type, struct tally_hash *ret_settings)
{
    struct tally_hash pair;

    bytes_put_text(to, "GGUF");
    put_little(to, 3, 4);
    put_little(to, LARGE_TENSORS, 8);
    put_little(to, 1, 8);
    const size_t pair_at = to->at;

    put_sized(to, "tokenizer.chat_template");
    put_little(to, 8, 4);
    put_little(to, filler, 8);
    to->at += filler;
    hash_sha256(to->data + pair_at, to->at - pair_at, &pair);
    hash_tagged("tally/settings/v1", &pair, sizeof pair, ret_settings);
    for (int i = LARGE_TENSORS; i-- > 0;) {
        put_sized(to, ranges[i].name);
        put_little(to, 1, 4);
        put_little(to, ranges[i].size, 8);
        put_little(to, type, 4);
        put_little(to, ranges[i].at, 8);
    }
    to->at += (ALIGNMENT - to->at % ALIGNMENT) % ALIGNMENT;
}

static void put_safetensors_header(struct bytes_writer *to, const struct range *ranges,
                                   size_t filler)
{
    char text[2048];
    size_t size = 0;

    for (int i = LARGE_TENSORS; i-- > 0;)
        size += (size_t)snprintf(
            text + size, sizeof text - size,
            "%c\"%.7s\":{\"dtype\":\"I8\",\"shape\":[%zu],\"data_offsets\":[%zu,%zu]}",
            size == 0 ? '{' : ',', ranges[i].name, ranges[i].size, ranges[i].at,
            ranges[i].at + ranges[i].size);
    put_little(to, size + filler + 1, 8);
    bytes_put_text(to, text);
    for (size_t i = 0; i < filler; i++) bytes_put_u8(to, ' ');
    bytes_put_u8(to, '}');
}

/* The digest as docs/spec/formats.md defines it, from a file in memory. */
static struct tally_hash defined_digest(const uint8_t *data, const struct range *range,
                                        bool size_unknown)
{
    const struct tensor_entry entry = {.name = text_bytes(range->name),
                                       .dtype = text_bytes(size_unknown ? "GGML_1000" : "I8"),
                                       .rank = 1,
                                       .shape = {range->size}};
    struct tally_hash description, content, digest;
    size_t size = range->size;

    while (size_unknown && size > 0 && range->size - size < PADDING_MAX &&
           data[range->at + size - 1] == 0)
        size--;
    tensors_describe(&entry, &description);
    hash_sha256(data + range->at, size, &content);
    tensors_digest(&description, &content, &digest);
    return digest;
}

/* Headers, tensors and padding end anywhere in a block. Larger files get a second thread. */
START_TEST(one_pass_gives_the_defined_digests)
{
    const bool gguf = _i % 3 != 0, size_unknown = _i % 3 == 2;
    uint8_t *content = malloc(LARGE_FILE_MAX);
    struct bytes_writer to = bytes_writer(content, LARGE_FILE_MAX);
    struct tally_hash expected[LARGE_TENSORS], settings = {{0}}, whole;
    struct range ranges[LARGE_TENSORS];
    struct tally_manifest manifest;
    struct tensors *tensors = NULL;
    size_t size = 0;

    ck_assert_ptr_nonnull(content);
    model_seed((uint64_t)_i);
    for (uint32_t i = 0; i < LARGE_FILE_MAX; i++) content[i] = (uint8_t)(i * 2654435761U >> 24);
    for (int i = 0; i < LARGE_TENSORS; i++) {
        ranges[i] = (struct range){.name = {'t', (char)('a' + i)}, .at = size};
        ranges[i].size = 1 + model_pick(model_pick(3) == 0 ? 64 : 4 * PASS_BLOCK_SIZE);
        size += ranges[i].size;
    }
    const size_t filler = model_pick(3 * PASS_BLOCK_SIZE);

    if (gguf)
        put_gguf_header(&to, ranges, filler, size_unknown ? 1000 : 24, &settings);
    else
        put_safetensors_header(&to, ranges, filler);
    for (int i = 0; i < LARGE_TENSORS; i++) {
        const size_t zeros = model_pick(2 * PADDING_MAX) % (ranges[i].size + 1);

        memset(content + to.at + ranges[i].at + ranges[i].size - zeros, 0, zeros);
        expected[i] = defined_digest(content + to.at, &ranges[i], size_unknown);
    }
    model_put("w", content, to.at + size);
    hash_sha256(content, to.at + size, &whole);
    free(content);
    ck_assert_int_eq(tensors_open(_i % 2 == 0, &tensors), 0);
    ck_assert_int_eq(manifest_read_with(model_path(""), tensors_reader(tensors), NULL, NULL,
                                        &manifest, NULL),
                     0);
    const struct tensor_file *file = tensors_find(tensors, "w");

    ck_assert(hash_equal(&manifest.files[0].digest, &whole));
    ck_assert(file != NULL && file->count == LARGE_TENSORS);
    ck_assert(hash_equal(&file->settings, &settings));
    for (int i = 0; i < LARGE_TENSORS; i++)
        ck_assert(hash_among(&expected[i], file->digests, file->count));
    tensors_close(tensors);
    tally_manifest_free(&manifest);
}
END_TEST

/* The file is large enough for a second thread. */
START_TEST(changed_after_manifest)
{
    struct tally_manifest manifest;
    struct tally_diag diag = {""};
    static const char header[] =
        "{\"w\":{\"dtype\":\"U8\",\"shape\":[3000000],\"data_offsets\":[0,3000000]}}";
    const struct weight_digests before =
        of_header("\"dtype\":\"U8\",\"shape\":[3000000]", 3000000);
    struct weight_digests after;

    weights_write(model_path("model.safetensors"), header, 3000000);
    ck_assert_int_eq(tally_manifest_read_model(model_path(""), NULL, NULL, &manifest, NULL), 0);
    folder_flip(model_path("model.safetensors"), 2999999, 1);
    ck_assert_int_eq(weights_read(model_path(""), &manifest, NULL, NULL, &after, &diag),
                     TALLY_E_MISMATCH);
    ck_assert_ptr_nonnull(strstr(diag.text, "model.safetensors: the file changed"));
    tally_manifest_free(&manifest);
    after = digests();
    ck_assert(!reaches(&before, &after));
}
END_TEST

enum { SHARED_SIZE = 1 << 20 };

/* Writes a numbered large file beside a new adapter, and damages a byte after the manifest is
 * read, unless `damaged_at` is 0. Any digests must be those of the intact files. */
static enum tally_err read_shared(int number, size_t damaged_at)
{
    const struct model adapter = model_random();
    struct tally_manifest manifest;
    struct weight_digests intact, found;
    char header[200];

    (void)snprintf(header, sizeof header,
                   "{\"__metadata__\":{\"alpha\":\"8\"},"
                   "\"w%03d\":{\"dtype\":\"U8\",\"shape\":[%d],\"data_offsets\":[0,%d]}}",
                   number, SHARED_SIZE, SHARED_SIZE);
    weights_write(model_path("model.safetensors"), header, SHARED_SIZE);
    model_put_gguf("adapter.gguf", adapter.tensors, TENSORS, 0);
    ck_assert_int_eq(weights_read_folder(model_path(""), NULL, NULL, &manifest, &intact, NULL),
                     0);
    if (damaged_at != 0) folder_flip(model_path("model.safetensors"), damaged_at, 1);
    const enum tally_err err =
        weights_read(model_path(""), &manifest, NULL, NULL, &found, NULL);

    if (err == TALLY_OK) ck_assert_mem_eq(&intact, &found, sizeof found);
    tally_manifest_free(&manifest);
    return err;
}

/* Damage goes unnoticed only in a file that is not read. */
START_TEST(a_shared_file_is_read_once)
{
    enum { HEADER = 8, DATA = 5000 };

    ck_assert_int_eq(read_shared(0, 0), TALLY_OK);
    ck_assert_int_eq(read_shared(0, DATA), TALLY_E_MISMATCH);
    weights_reuse_files();
    ck_assert_int_eq(read_shared(0, DATA), TALLY_E_MISMATCH);
    ck_assert_int_eq(read_shared(0, 0), TALLY_OK);
    ck_assert_int_eq(read_shared(0, HEADER), TALLY_OK);
    for (int other = 1; other <= 64; other++) {
        ck_assert_int_eq(read_shared(other, 0), TALLY_OK);
        if (other % 32 == 0) ck_assert_int_eq(read_shared(0, DATA), TALLY_OK);
    }
    ck_assert_int_eq(read_shared(1, DATA), TALLY_E_MISMATCH);
}
END_TEST

START_TEST(added_files_hide_nothing)
{
    const struct model model = model_random(), junk = model_random();

    model_put_safetensors("model.safetensors", model.tensors, TENSORS);
    const struct weight_digests plain = digests();

    model_put_shards(&model, "", 2, RENAMED);
    model_put_gguf("vocabulary.gguf", NULL, 0, 0);
    model_put_text("more.bin", "other weights");
    const struct weight_digests renamed = digests();

    model_put_safetensors("m-1-of-2", model.tensors, 3);
    model_put_safetensors("m-2-of-2", model.tensors + 3, 3);
    model_put_safetensors("m-0-of-2", junk.tensors, 1);
    model_put_safetensors("m-3-of-2", junk.tensors + 1, 1);
    const struct weight_digests numbered = digests();

    model_put_safetensors("adapter_model.safetensors", model.tensors, TENSORS);
    model_put_safetensors("junk", junk.tensors, 1);
    model_put_text("a.index.json",
                   "{\"weight_map\": {\"a\": \"adapter_model.safetensors\", \"b\": \"junk\"}}");
    const struct weight_digests indexed = digests();

    model_put_safetensors("checkpoint-1/optimizer.pt", model.tensors, TENSORS);
    model_put_safetensors("model.safetensors", junk.tensors, TENSORS);
    const struct weight_digests disguised = digests();

    ck_assert(reaches(&plain, &renamed) && reaches(&plain, &numbered));
    ck_assert(reaches(&plain, &indexed));
    ck_assert(reaches(&plain, &disguised) && !reaches(&disguised, &plain));
}
END_TEST

/* A finding against a file reaches it inside an index, and the released digests stay. */
START_TEST(an_index_hides_no_file)
{
    static const char *const names[] = {"model.fp16.safetensors", "llama3.gguf", "7", "v2/a1"};
    const char *name = names[_i % 4];
    char index[128];

    model_seed((uint64_t)_i);
    const struct model model = model_random(), head = model_random();

    model_put_safetensors(name, model.tensors, TENSORS);
    const struct weight_digests plain = digests();

    model_put_safetensors(name, model.tensors, TENSORS);
    model_put_safetensors("head", head.tensors, 1 + model_pick(TENSORS));
    (void)snprintf(index, sizeof index, "{\"weight_map\": {\"a\": \"%s\", \"b\": \"head\"}}",
                   name);
    model_put_text("a.index.json", index);
    const struct weight_digests read = digests(), listed = weights_follow(&read);

    ck_assert(reaches(&plain, &listed) && !reaches(&listed, &plain));
    ck_assert(read.count == 2 && listed.count == 3 && listed.primary_count == 1);
    ck_assert_mem_eq(listed.digests, read.digests, read.count * sizeof *read.digests);
    ck_assert(hash_equal(&listed.behaviour, &read.behaviour));
}
END_TEST

/* ---- other files --------------------------------------------------------------------- */

static const struct {
    const char *name, *content;
} model_files[] = {
    {"model.joblib", "compressed"},
    {"a.skops", "archive"},
    {"a.npz", "archive"},
    {"a.keras", "archive"},
    {"a.ubj", "trees"},
    {"a.safetensors", "damaged"},
    {"upscaler.pth", "pickle"},
    {"pickle", "\x80\x04pickle"},
    {"onnx", "\x08\x09\x12\x07pytorch"},
    {"tflite", "1234TFL3"},
    {"hdf5", "\x89HDF\r\n\x1a\n"},
    {"lightgbm.txt", "tree\nversion=v4\n"},
    {"xgboost.json", "{\"learner\":{\"attributes\":{}}}"},
};

START_TEST(model_file)
{
    model_put_text(model_files[_i].name, model_files[_i].content);
    model_put_text("config.json", "{}");
    model_put_text("label_encoder.pkl", "\x80\x04labels");
    const struct weight_digests weights = digests();

    ck_assert(weights.primary_count == 1 && weights.count == 2);
    ck_assert(is_hash_of(&weights.digests[0], model_files[_i].content));
}
END_TEST

/* Released programs did not recognise this pickle, so it must not change the digests. */
START_TEST(a_second_pickle_gets_no_digest)
{
    model_put_text("model.pt", "weights");
    model_put_text("state", "I1\n.c__builtin__\nlen\np0\n.");
    ck_assert_uint_eq(digests().count, 1);
}
END_TEST

START_TEST(shared_files_do_not_match)
{
    struct weight_digests both[2];

    for (int i = 0; i < 2; i++) {
        model_put_text("pytorch_model-00001-of-00002.bin", "frozen");
        model_put_text("pytorch_model-00002-of-00002.bin", i == 0 ? "one" : "other");
        model_put_text("scaler.pkl", "scaler");
        model_put_text("onnx/model.onnx", "graph");
        model_put_text("onnx/model.onnx_data", i == 0 ? "one" : "other");
        both[i] = digests();
    }
    ck_assert(!reaches(&both[0], &both[1]));
}
END_TEST

static void put_binary(const char *name, const char *start)
{
    char data[2048] = {0};

    (void)snprintf(data, sizeof data, "%s", start);
    model_put(name, data, sizeof data);
}

#define AT(size, name) "\x0a\x08location\x12" size name

/* A graph, and the files with its weights. Retraining changes the first of these. */
static const struct {
    const char *graph, *content, *data[2];
} graphs[] = {
    {"model.onnx", AT("\x0f", "model.onnx_data"), {"model.onnx_data"}},
    {"model.onnx", AT("\x09", "./weights"), {"weights"}},
    {"a/model.onnx",
     AT("\x02", "w0") AT("\x05", "w.bin") AT("\x02", "w0"),
     {"a/w0", "a/w.bin"}},
    {"m.mlpackage/model.mlmodel", "graph", {"m.mlpackage/weights/weight.bin"}},
    {"m.mlmodelc/coremldata.bin", "graph", {"m.mlmodelc/model.espresso.weights"}},
    {"model.pte", "graph", {"model.ptd"}},
    {"openvino_model.xml", "graph", {"openvino_model.bin"}},
    {"saved_model.pb", "graph", {"variables/variables.data-00000-of-00001"}},
    {".metadata", "\x80\x04index", {"__0_0.distcp"}},
};

static struct weight_digests exported(int row, const char *exporter, const char *values)
{
    char text[256];

    (void)snprintf(text, sizeof text, "%s %s", graphs[row].content, exporter);
    model_put_text(graphs[row].graph, text);
    put_binary(graphs[row].data[0], values);
    if (graphs[row].data[1] != NULL) put_binary(graphs[row].data[1], "frozen");
    return digests();
}

START_TEST(a_graph_is_not_its_weights)
{
    const struct weight_digests read[] = {
        exported(_i, "1.0", "one"), exported(_i, "1.0", "two"), exported(_i, "2.0", "one")};
    const struct weight_digests first = weights_follow(&read[0]),
                                retrained = weights_follow(&read[1]),
                                again = weights_follow(&read[2]);

    ck_assert(!reaches(&first, &retrained));
    ck_assert(hash_is_zero(&first.name) || !hash_equal(&first.name, &retrained.name));
    ck_assert(reaches(&first, &again));
    ck_assert(reaches(&read[0], &first)); /* a finding against the released digests */
}
END_TEST

START_TEST(a_token_file_does_not_replace_a_graph)
{
    struct weight_digests both[2];

    for (int i = 0; i < 2; i++) {
        model_put_text("model.onnx", "weights" AT("\x01", "t") AT("\x7f", "cut"));
        model_put_text("t", i == 0 ? "one" : "other");
        put_binary("logo.png", "\x89PNG");
        const struct weight_digests read = digests();

        both[i] = weights_follow(&read);
    }
    ck_assert(reaches(&both[0], &both[1]));
}
END_TEST

START_TEST(unrecognised_binary)
{
    put_binary("model.onnx", "weights");
    const struct weight_digests named = digests();

    put_binary("blob", "weights");
    put_binary("logo.png", "\x89PNG");
    put_binary("tokenizer.model", "\n\x0e\n\x05<unk>");
    model_put_text("model.pkl", "other weights");
    const struct weight_digests beside = digests();

    put_binary("blob", "weights");
    model_put_text("training_args.bin", "arguments");
    const struct weight_digests alone = digests();

    ck_assert(reaches(&named, &beside) && !reaches(&beside, &named));
    ck_assert_uint_eq(beside.count, 2);
    ck_assert(reaches(&alone, &named));
    ck_assert_uint_eq(alone.primary_count, 1);
}
END_TEST

START_TEST(promotion)
{
    model_put_text("checkpoint-9/model.pt", "weights");
    model_put_text("training_args.bin", "arguments");
    const struct weight_digests checkpoint = digests();

    model_put_text("scaler.pkl", "weights");
    model_put_text("MLmodel", "flavors");
    const struct weight_digests auxiliary = digests();

    model_put_text("rules.txt", "weights");
    model_put_text("README.md", "A model.");
    const struct weight_digests text = digests();

    model_put_text("renamed.txt", "weights");
    model_put_text("added.txt", "more");
    const struct weight_digests added = digests();

    ck_assert(checkpoint.primary_count == 1 && is_hash_of(&checkpoint.digests[0], "weights"));
    ck_assert(auxiliary.count == 1 && is_hash_of(&auxiliary.digests[0], "weights"));
    ck_assert(text.count == 1 && is_hash_of(&text.digests[0], "weights"));
    ck_assert(added.primary_count == 1 && reaches(&text, &added));
}
END_TEST

START_TEST(limit)
{
    model_put_text("adapter_model.bin", "w");
    for (int i = 0; i < 100; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "folder%d/large.bin", i);
        model_put_text(name, name);
    }
    const struct weight_digests weights = digests();

    ck_assert_uint_eq(weights.count, WEIGHTS_DIGESTS_MAX);
    ck_assert_uint_eq(weights.omitted, 101 - WEIGHTS_DIGESTS_MAX);
    ck_assert(is_hash_of(&weights.digests[0], "w"));
}
END_TEST

static struct tally_hash data_digest(void)
{
    struct tally_manifest manifest;
    struct weight_digests weights;

    ck_assert_int_eq(tally_manifest_read_model(model_path(""), NULL, NULL, &manifest, NULL), 0);
    ck_assert_int_eq(weights_of_data(&manifest, &weights), 0);
    ck_assert(weights.primary_count == 1 && weights.count == 1);
    tally_manifest_free(&manifest);
    return weights.digests[0];
}

START_TEST(data_sets)
{
    model_put_text("README.md", "card");
    struct tally_hash digest = data_digest();

    ck_assert(is_hash_of(&digest, "card"));
    model_put_text("train.csv", "rows");
    model_put_text("copy/of.csv", "rows");
    model_put_text("LICENSE-MIT", "terms");
    digest = data_digest();
    ck_assert(is_hash_of(&digest, "rows"));
    model_put_text("license_plates.txt", "more rows");
    digest = data_digest();
    ck_assert(!is_hash_of(&digest, "rows"));
    model_next_folder();
    model_put_text("a", "more rows");
    model_put_text("b", "rows");
    const struct tally_hash renamed = data_digest();

    ck_assert(hash_equal(&digest, &renamed));
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("weight digests");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, model_folders_open, model_folders_close);
    tcase_add_loop_test(tc, repackaging, 0, SEEDS);
    tcase_add_loop_test(tc, other_weights, 0, SEEDS);
    tcase_add_test(tc, documented_value);
    tcase_add_test(tc, unknown_gguf_type);
    tcase_add_loop_test(tc, one_pass_gives_the_defined_digests, 0, 18);
    tcase_add_test(tc, changed_after_manifest);
    tcase_add_test(tc, added_files_hide_nothing);
    tcase_add_loop_test(tc, model_file, 0, sizeof model_files / sizeof model_files[0]);
    tcase_add_loop_test(tc, an_index_hides_no_file, 0, 12);
    tcase_add_test(tc, a_second_pickle_gets_no_digest);
    tcase_add_test(tc, shared_files_do_not_match);
    tcase_add_loop_test(tc, a_graph_is_not_its_weights, 0, sizeof graphs / sizeof graphs[0]);
    tcase_add_test(tc, a_token_file_does_not_replace_a_graph);
    tcase_add_test(tc, unrecognised_binary);
    tcase_add_test(tc, promotion);
    tcase_add_test(tc, limit);
    tcase_add_test(tc, data_sets);
    tcase_add_test(tc, a_shared_file_is_read_once);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
