/* Finds the measured model among the --model_args of lm-evaluation-harness, which it records as
 * an object or as "a=1,b=2". Other arguments can be credentials, and are never copied. */
#include "artifact/results/harness.h"
#include "artifact/results/model_name.h"

static struct elements arguments_of(struct reader *reader, struct elements run)
{
    const struct element arguments = element_get(run, "model_args");
    struct elements list = element_open(reader, arguments);

    for (const char *at = element_text(reader, arguments); *at != '\0';
         at += strspn(at, ", ")) {
        const size_t size = strcspn(at, ","), key_size = strcspn(at, "=,");
        const size_t value_at = key_size < size ? key_size + 1 : size;

        list.items = reader_allocated(
            reader, arena_grow(reader->arena, list.items, list.count, sizeof *list.items));
        if (list.items == NULL) return (struct elements){0};
        /* The text is decoded already, which JSON_KIND_BAD marks. */
        list.items[list.count++] =
            (struct element){.key = reader_text(reader, "%.*s", (int)key_size, at),
                             .text = bytes_of(at + value_at, size - value_at)};
        at += size;
    }
    return list;
}

/* Return the value of the first of the space-separated `keys` that is set, or "". */
static const char *first_of(struct reader *reader, struct elements arguments, const char *keys)
{
    for (const char *at = keys; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");

        for (uint32_t i = 0; i < arguments.count; i++) {
            const struct element item = arguments.items[i];

            if (strlen(item.key) != size || strncmp(item.key, at, size) != 0) continue;
            const char *value = item.kind == JSON_KIND_BAD
                                    ? reader_text(reader, "%.*s", (int)item.text.size,
                                                  (const char *)item.text.data)
                                    : element_text(reader, item);

            if (value[0] != '\0' && strcmp(value, "None") != 0) return value;
        }
        at += size;
    }
    return "";
}

void harness_model(struct reader *reader, struct elements run)
{
    const struct elements arguments = arguments_of(reader, run);
    const char *backend = element_text(reader, element_get(run, "model"));
    const char *model = first_of(reader, arguments, "pretrained model path engine");
    const char *adapter = first_of(reader, arguments, "peft delta lora_local_path lora_path");
    struct results *results = reader->results;

    /* The leaderboard has `model_name`. For an object, `model` is its path or its class. */
    if (model[0] == '\0') model = first_of(reader, run, "model_name");
    if (model[0] == '\0' && strchr(backend, '/') != NULL) model = backend;
    results->model = model_name_or_none(model);
    results->adapter = model_name_or_none(adapter);
    results->names_adapters =
        results->model[0] != '\0' && strcmp(adapter, results->adapter) == 0 &&
        reader_word_in("hf hf-auto huggingface hf-multimodal hf-causal-experimental hf-seq2seq "
                       "vllm vllm-vlm",
                       backend);
}

const char *harness_model_keys(struct reader *reader, struct elements run)
{
    const struct elements arguments = arguments_of(reader, run);
    const char *keys = "config_source";

    for (uint32_t i = 0; i < arguments.count; i++)
        keys = reader_text(reader, "%s %s", keys, arguments.items[i].key);
    return keys;
}
