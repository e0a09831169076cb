#include "artifact/adapter_tensors.h"

#include <string.h>
#include <strings.h>

static bool contains(struct bytes name, const char *part)
{
    return memmem(name.data, name.size, part, strlen(part)) != NULL;
}

void adapter_visit_tensor(void *weights, const struct tensor_entry *entry)
{
    struct adapter_weights *to = weights;
    uint64_t rank = 0;

    to->lora = to->lora || contains(entry->name, "lora");
    if (entry->rank < 2 || entry->rank > TENSOR_RANK_MAX) return;
    /* The down projection is [rank, inputs] in PEFT, and [inputs, rank] in MLX-LM. */
    if (contains(entry->name, ".lora_A.")) rank = entry->shape[0];
    if (contains(entry->name, ".lora_a") && entry->rank == 2) rank = entry->shape[1];
    if (rank == 0) return;
    if (to->rank_min == 0 || rank < to->rank_min) to->rank_min = rank;
    if (rank > to->rank_max) to->rank_max = rank;
}

bool adapter_is_full(const struct adapter_view *config)
{
    return strcmp(config->schema, "mlx-lm") == 0 && strcmp(config->method, "full") == 0;
}

static bool same_folder(const char *a, const char *b)
{
    const char *end_a = strrchr(a, '/'), *end_b = strrchr(b, '/');

    if (end_a == NULL || end_b == NULL) return end_a == end_b;
    return end_a - a == end_b - b && memcmp(a, b, (size_t)(end_a - a)) == 0;
}

void adapter_reconcile(struct adapter *adapter)
{
    struct adapter_view *config = &adapter->config;
    bool read = false, lora = false, ranked = false, agrees = false;

    for (uint32_t i = 0; i < adapter->weights_count; i++) {
        const struct adapter_weights *weights = &adapter->weights[i];

        if (weights->view == NULL || !same_folder(weights->path, config->file)) continue;
        read = true;
        lora = lora || weights->lora;
        ranked = ranked || weights->rank_max > 0;
        agrees =
            agrees || (weights->rank_min <= config->rank && config->rank <= weights->rank_max);
    }
    if (adapter_is_full(config) && ranked) {
        config->method = "";
        config->contradiction = "it describes a full fine-tune, but the tensors are those of a "
                                "LoRA adapter, so the method is not recorded";
    }
    if (!read || config->rank == 0 ||
        (strcasecmp(config->method, "lora") != 0 && strcmp(config->method, "dora") != 0))
        return;
    /* The adapter may also be in a pickle, whose tensors are not read. */
    if (ranked ? agrees : lora || adapter->pickles_count > 0) return;
    config->rank = 0;
    config->contradiction =
        "no LoRA tensor has the rank that it states, so the rank is not recorded";
}
