/* Goal: what a folder is follows from its files, and nobody can say what they deny. Method: the
 * names and configurations that libraries write, a row for each kind of folder. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/kind.h"
#include "base/os/file.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/weights.h"

static char folder[64];
static struct arena *arena;

static void begin(void)
{
    folder_make(folder, sizeof folder);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void end(void)
{
    folder_remove(folder);
    arena_close(arena);
}

#define PEFT "{\"peft_type\":\"LORA\"}"
#define MLX(type, rank)                                                                        \
    "{\"fine_tune_type\":\"" type "\",\"lora_parameters\":{\"rank\":" rank "}}"
#define MODEL "{\"model_type\":\"llama\"}"

static void put(const char *name, const char *text)
{
    static const char plain[] = "{\"a.weight\":{\"dtype\":\"U8\",\"shape\":[1],"
                                "\"data_offsets\":[0,1]}}";
    char path[256];
    const char *slash = strchr(name, '/');

    if (slash != NULL) {
        (void)snprintf(path, sizeof path, "%s/%.*s", folder, (int)(slash - name), name);
        (void)mkdir(path, 0700);
    }
    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    if (strcmp(text, "@lora") == 0)
        weights_write_honest(path);
    else if (strcmp(text, "@mlx-2") == 0)
        weights_write(
            path, "{\"q.lora_a\":{\"dtype\":\"U8\",\"shape\":[3,2],\"data_offsets\":[0,6]}}",
            6);
    else if (strcmp(text, "@peft-2") == 0)
        weights_write(
            path,
            "{\"q.lora_A.weight\":{\"dtype\":\"U8\",\"shape\":[2,3],\"data_offsets\":[0,6]}}",
            6);
    else if (strcmp(text, "@plain") == 0)
        weights_write(path, plain, 1);
    else if (strcmp(text, "@q4") == 0)
        weights_write_gguf(path, "model", 12, false);
    else if (strcmp(text, "@q4-big") == 0)
        weights_write_gguf_big(path, "model", 12, false);
    else if (strcmp(text, "@f32") == 0)
        weights_write_gguf(path, "model", 0, false);
    else if (strcmp(text, "@gguf-lora") == 0)
        weights_write_gguf(path, "adapter", 0, false);
    else
        ck_assert_int_eq(file_write(path, bytes_of(text, strlen(text)), 0600, NULL), TALLY_OK);
}

static struct kind_view read_folder(void)
{
    struct tally_manifest manifest = {0};
    struct kind_view view;
    struct adapter adapter;
    struct tally_diag diag = {""};
    static struct tally_manifest last;

    tally_manifest_free(&last); /* the view of a test refers to it */
    ck_assert_int_eq(tally_manifest_read_model(folder, NULL, NULL, &manifest, NULL), TALLY_OK);
    ck_assert_int_eq(adapter_read(folder, &manifest, arena, &adapter, &diag), TALLY_OK);
    ck_assert_msg(kind_find(folder, &manifest, &adapter, arena, &view, &diag) == TALLY_OK, "%s",
                  diag.text);
    last = manifest;
    return view;
}

/* Which may be said, as letters: adapter, full, merge, quantised, distilled. */
static const char *allowed(const struct kind_view *view)
{
    static char letters[8];
    size_t at = 0;

    for (enum kind kind = KIND_ADAPTER; kind <= KIND_DISTILLED; kind++)
        if (kind_denied(view, kind) == NULL) letters[at++] = kind_word(kind)[0];
    letters[at] = '\0';
    return letters;
}

static const struct {
    struct {
        const char *name, *text;
    } files[4];
    enum kind kind;
    const char *allowed;
} rows[] = {
    {{{"adapter_config.json", PEFT}, {"adapter_model.safetensors", "@lora"}},
     KIND_ADAPTER,
     "amd"},
    {{{"peft/adapter_config.json", PEFT},
      {"peft/adapter_model.safetensors", "@lora"},
      {"MLmodel", "x"}},
     KIND_ADAPTER,
     "amd"},
    {{{"adapter_config.json", MLX("full", "8")}, {"adapters.safetensors", "@plain"}},
     KIND_FULL,
     "fmd"},
    {{{"adapter_config.json", MLX("full", "8")}, {"adapters.safetensors", "@mlx-2"}},
     KIND_ADAPTER,
     "amd"},
    {{{"style.safetensors", "@lora"}}, KIND_ADAPTER, "amd"},
    /* with the base's configuration, and with weights of another name */
    {{{"adapter_config.json", PEFT},
      {"adapter_model.safetensors", "@lora"},
      {"config.json", MODEL}},
     KIND_ADAPTER,
     "amd"},
    {{{"adapter_config.json", PEFT}, {"model.safetensors", "@plain"}}, KIND_ADAPTER, "amd"},
    {{{"config.json", MODEL}, {"model.safetensors", "@plain"}}, KIND_FULL, "fmd"},
    {{{"config.json", MODEL}, {"pytorch_model-00001-of-00001.bin", "x"}}, KIND_FULL, "fmd"},
    {{{"model.safetensors", "@plain"}}, KIND_FULL, "fmd"},
    {{{"model_index.json", "{\"_class_name\":\"FluxPipeline\"}"},
      {"unet/diffusion_pytorch_model.safetensors", "@plain"}},
     KIND_FULL,
     "fmd"},
    {{{"config.json", MODEL}, {"model.safetensors", "@plain"}, {"mergekit_config.yml", "x"}},
     KIND_MERGE,
     "fmd"},
    {{{"config.json", "{\"model_type\":\"llama\",\"quantization_config\":{\"bits\":4}}"},
      {"model.safetensors", "@plain"}},
     KIND_QUANTISED,
     "mqd"},
    {{{"config.json", "{\"model_type\":\"llama\",\"compression_config\":{\"bits\":4}}"},
      {"model.safetensors", "@plain"}},
     KIND_QUANTISED,
     "mqd"},
    /* of other libraries */
    {{{"saved_model.pb", "x"}, {"variables/variables.index", "x"}}, KIND_FULL, "fmd"},
    {{{"MLmodel", "x"}, {"model.pkl", "x"}}, KIND_FULL, "fmd"},
    {{{"scorer.keras", "x"}}, KIND_FULL, "fmd"},
    {{{"a.Q4_K_M.gguf", "@q4"}}, KIND_QUANTISED, "mqd"},
    {{{"a.be.gguf", "@q4-big"}}, KIND_QUANTISED, "mqd"},
    {{{"a.f32.gguf", "@f32"}}, KIND_FULL, "fmd"},
    {{{"a.gguf", "@gguf-lora"}}, KIND_ADAPTER, "amd"},
    /* both: people must say it */
    {{{"adapter_config.json", PEFT},
      {"adapter_model.safetensors", "@lora"},
      {"config.json", MODEL},
      {"model.safetensors", "@plain"}},
     KIND_UNKNOWN,
     "afmqd"},
    /* one inside the other */
    {{{"config.json", MODEL},
      {"model.safetensors", "@plain"},
      {"vision/adapter_config.json", PEFT}},
     KIND_FULL,
     "fmd"},
    {{{"adapter_config.json", PEFT},
      {"adapter_model.safetensors", "@lora"},
      {"merged/config.json", MODEL},
      {"merged/model.safetensors", "@plain"}},
     KIND_ADAPTER,
     "amd"},
    /* nothing tells */
    {{{"weights.bin", "x"}}, KIND_UNKNOWN, "afmqd"},
    {{{"config.json", MODEL}}, KIND_UNKNOWN, "afmqd"},
};

START_TEST(row)
{
    struct kind_view view;

    for (size_t i = 0; i < 4 && rows[_i].files[i].name != NULL; i++)
        put(rows[_i].files[i].name, rows[_i].files[i].text);
    view = read_folder();
    ck_assert_msg(kind_of(&view) == rows[_i].kind, "row %d: %s", _i, kind_word(kind_of(&view)));
    ck_assert_str_eq(allowed(&view), rows[_i].allowed);
}
END_TEST

START_TEST(code_beside_the_model)
{
    struct kind_view view;

    put("config.json", "{\"model_type\":\"x\",\"auto_map\":{\"AutoModel\":\"modeling_x.X\"}}");
    view = read_folder();
    ck_assert_uint_eq(view.calls_count, 1);
    ck_assert_str_eq(view.calls[0].name, "auto_map");
    ck_assert_str_eq(view.config, "config.json");
}
END_TEST

START_TEST(every_word)
{
    for (enum kind kind = KIND_ADAPTER; kind <= KIND_DISTILLED; kind++)
        ck_assert_int_eq(kind_of_word(kind_word(kind)), kind);
    ck_assert_int_eq(kind_of_word("lora"), KIND_UNKNOWN);
}
END_TEST

static const struct {
    const char *config, *weights;
    uint32_t rank;
    bool contradicted;
} ranks[] = {
    {MLX("lora", "2"), "@mlx-2", 2, false},
    {MLX("lora", "3"), "@mlx-2", 0, true},
    {MLX("lora", "8"), "@plain", 0, true},
    {MLX("full", "8"), "@plain", 0, false},
    {MLX("full", "2"), "@mlx-2", 0, true},
    {"{\"peft_type\":\"LORA\",\"r\":2}", "@peft-2", 2, false},
    {"{\"peft_type\":\"LORA\",\"r\":3}", "@peft-2", 0, true},
};

START_TEST(the_rank_agrees_with_the_tensors)
{
    struct tally_manifest manifest = {0};
    struct adapter adapter;

    put("adapter_config.json", ranks[_i].config);
    put("adapters.safetensors", ranks[_i].weights);
    ck_assert_int_eq(tally_manifest_read_model(folder, NULL, NULL, &manifest, NULL), TALLY_OK);
    ck_assert_int_eq(adapter_read(folder, &manifest, arena, &adapter, NULL), TALLY_OK);
    ck_assert_uint_eq(adapter.config.rank, ranks[_i].rank);
    ck_assert((adapter.config.contradiction != NULL) == ranks[_i].contradicted);
    tally_manifest_free(&manifest);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kind");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_loop_test(all, row, 0, sizeof rows / sizeof rows[0]);
    tcase_add_test(all, code_beside_the_model);
    tcase_add_test(all, every_word);
    tcase_add_loop_test(all, the_rank_agrees_with_the_tensors, 0,
                        sizeof ranks / sizeof ranks[0]);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
