/* An adapter adds products of its tensors to the base's weights. A product vanishes if one of
 * its factors is zero in every layer, which is how PEFT initialises it (reset_*_parameters in
 * src/peft/tuners). IA3 multiplies by a vector instead, which starts as ones. */
#include "client/workflow/register/idle_adapter.h"

#include <stdckdint.h>
#include <string.h>

#include "artifact/adapter_values.h"
#include "artifact/file_names.h"
#include "artifact/formats/floats.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/workflow/register/loaded.h"
#include "crypto/hash.h"

/* The registrant states the shapes, so the work is limited. */
enum { HASHED_SIZE_MAX = 1024 * 1024 * 1024, FILLINGS_MAX = 256 };

enum product { LORA, LORA_BIAS, LORA_EMBEDDING, LOHA, LOKR, VERA, IA3, PRODUCTS };

/* A tensor belongs to the first row with an ending of its name. The names are those of PEFT,
 * MLX-LM, llama.cpp, diffusers and kohya. */
static const struct {
    enum product product;
    const char *ends;
} factors[] = {
    {LORA, ".lora_A.weight .lora_A.default.weight .lora_A .lora_down.weight .lora.down.weight"},
    {LORA, ".lora_B.weight .lora_B.default.weight .lora_B .lora_up.weight .lora.up.weight"},
    {LORA, ".lora_E"}, /* AdaLoRA */
    {LORA_BIAS, ".lora_B.bias"},
    {LORA_EMBEDDING, ".lora_embedding_A"},
    {LORA_EMBEDDING, ".lora_embedding_B"},
    {LOHA, ".hada_w1_a"},
    {LOHA, ".hada_w1_b"},
    {LOHA, ".hada_w2_a"},
    {LOHA, ".hada_w2_b"},
    {LOKR, ".lokr_w1 .lokr_w1_a"},
    {LOKR, ".lokr_w2 .lokr_w2_b"},
    {VERA, ".vera_lambda_b"},
    {VERA, ".vera_lambda_d"},
    {IA3, ".ia3_l"},
};
/* These are further factors that not every layer has, and copies of frozen weights. */
static const char without_effect[] =
    ".alpha .lokr_w1_b .lokr_w2_a .lokr_t2 .hada_t1 .hada_t2 .vera_A .vera_B "
    ".base_layer.weight";
/* DoRA's magnitudes start as the norms of the base's weights, and are trained with B. */
static const char magnitudes[] = ".lora_magnitude_vector .lora_magnitude_vector.weight .m";

/* The hash of `size` bytes that repeat a word. */
struct filling {
    uint64_t word, size;
    struct tally_hash hash;
};

struct survey {
    bool occurs[COUNT(factors)];
    bool has_effect[COUNT(factors)];
    const char *path;   /* the first file with a factor */
    const char *module; /* the first tensor that replaces one of the base */
    bool has_magnitudes;
    struct filling fillings[FILLINGS_MAX];
    uint32_t fillings_count;
    uint64_t hashed_size;
};

/* Returns NULL beyond the limits. */
static const struct tally_hash *hash_of_filling(struct survey *survey, uint64_t word,
                                                uint64_t size)
{
    uint8_t block[4096];
    struct hash_state state;

    for (uint32_t i = 0; i < survey->fillings_count; i++)
        if (survey->fillings[i].word == word && survey->fillings[i].size == size)
            return &survey->fillings[i].hash;
    if (survey->fillings_count == FILLINGS_MAX || size > HASHED_SIZE_MAX - survey->hashed_size)
        return nullptr;
    struct filling *filling = &survey->fillings[survey->fillings_count++];

    *filling = (struct filling){.word = word, .size = size};
    survey->hashed_size += size;
    for (size_t i = 0; i < sizeof block; i++) block[i] = (uint8_t)(word >> i % 8 * 8);
    hash_begin(&state);
    for (uint64_t at = 0; at < size; at += sizeof block)
        hash_update(&state, block, (size_t)min_u64(size - at, sizeof block));
    hash_finish(&state, &filling->hash);
    return &filling->hash;
}

static bool is_neutral(struct survey *survey, const struct content_tensor *tensor,
                       enum product product)
{
    const struct float_type *type = floats_type(text_bytes(tensor->dtype));

    if (type == nullptr) return false;
    /* The bits 0 are not the number 0 in a type that has only an exponent. */
    if (product == IA3 ? type->one == 0 : text_same(type->name, "F8_E8M0")) return false;
    uint64_t bits = type->bits;

    for (uint32_t i = 0; i < tensor->rank; i++)
        if (ckd_mul(&bits, bits, tensor->shape[i])) return false;
    const struct tally_hash *hash =
        hash_of_filling(survey, product == IA3 ? type->one : 0, bits / 8);

    return hash != nullptr && hash_equal(hash, &tensor->data);
}

/* Returns COUNT(factors) for any other tensor. */
static size_t factor_of(const char *name)
{
    size_t row = 0;

    while (row < COUNT(factors) && !faults_ends(name, factors[row].ends)) row++;
    return row;
}

static void add_file(struct survey *survey, const struct content_tensor_file *file)
{
    for (size_t i = 0; i < file->count; i++) {
        const struct content_tensor *tensor = &file->tensors[i];
        const size_t row = factor_of(tensor->name);

        if (row < COUNT(factors)) {
            if (survey->path == nullptr) survey->path = file->path;
            survey->occurs[row] = true;
            if (!survey->has_effect[row])
                survey->has_effect[row] = !is_neutral(survey, tensor, factors[row].product);
        } else if (faults_ends(tensor->name, magnitudes)) {
            survey->has_magnitudes = true;
        } else if (survey->module == nullptr && !faults_ends(tensor->name, without_effect)) {
            survey->module = tensor->name;
        }
    }
}

static bool is_adapter(const struct content_tensor_file *file)
{
    size_t count = 0;

    if (adapter_is_file_name(file->path)) return true;
    for (size_t i = 0; i < file->count; i++)
        count += factor_of(file->tensors[i].name) < COUNT(factors);
    return 2 * count > file->count;
}

/* A loader takes the top level. Trainers save untrained adapters in subfolders on purpose, as
 * references and as first checkpoints. */
static int distance_of(const char *path)
{
    if (classify_is_checkpoint(path)) return 2;
    return strchr(path, '/') != nullptr ? 1 : 0;
}

static bool product_has_effect(const struct survey *survey, enum product product)
{
    bool occurs = false;

    for (size_t row = 0; row < COUNT(factors); row++) {
        if (factors[row].product != product || !survey->occurs[row]) continue;
        if (!survey->has_effect[row]) return false;
        occurs = true;
    }
    return occurs;
}

static const char *text_of(const struct survey *survey, struct arena *arena)
{
    if (survey->module != nullptr)
        return arena_printf(
            arena,
            "the adapter's matrices in %.200s have no effect, so only its saved "
            "modules, such as %.200s, can differ from the base",
            survey->path, survey->module);
    if (survey->has_magnitudes)
        return arena_printf(
            arena,
            "the adapter's matrices in %.200s are zero, as before any training, "
            "so it changes nothing unless only its DoRA magnitudes were trained",
            survey->path);
    return arena_printf(arena,
                        "the adapter in %.200s changes nothing, because its matrices are "
                        "neutral, as before any training",
                        survey->path);
}

enum tally_err idle_adapter_find(const struct content_tensors *tensors, struct arena *arena,
                                 struct idle_adapter *ret_idle)
{
    struct survey survey = {};
    bool has_model = false;

    *ret_idle = (struct idle_adapter){};
    for (int distance = 0; distance <= 2 && !has_model; distance++) {
        for (size_t i = 0; i < tensors->count; i++) {
            const struct content_tensor_file *file = &tensors->files[i];

            if (distance_of(file->path) != distance) continue;
            const bool adapts = is_adapter(file);

            if (adapts) add_file(&survey, file);
            has_model |= adapts || loaded_is_model_file(file->path);
        }
    }
    if (survey.path == nullptr) return TALLY_OK;
    for (enum product product = 0; product < PRODUCTS; product++)
        if (product_has_effect(&survey, product)) return TALLY_OK;
    *ret_idle = (struct idle_adapter){text_of(&survey, arena), survey.module != nullptr};
    return ret_idle->text == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}
