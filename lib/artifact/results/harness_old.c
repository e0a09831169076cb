/* Parses the file of lm-evaluation-harness 0.3 and of the first Open LLM Leaderboard. They
 * have no filters, groups or sample counts, and describe a task only by its version. */
#include <stdlib.h>

#include "artifact/results/harness.h"
#include "artifact/results/plain.h"

bool harness_old_matches(struct reader *reader, struct elements document)
{
    const struct elements results = element_enter(reader, document, "results");
    const struct elements versions = element_enter(reader, document, "versions");
    bool versioned = false;

    if (plain_has_form(document) ||
        element_get(document, "config_general").kind != JSON_KIND_BAD)
        return false;
    for (uint32_t i = 0; i < results.count; i++) {
        if (results.items[i].kind != JSON_KIND_OBJECT) return false;
        versioned |= element_get(versions, results.items[i].key).kind != JSON_KIND_BAD;
    }
    return versioned ||
           element_get(element_enter(reader, document, "config"), "model_args").kind !=
               JSON_KIND_BAD;
}

static void hash_task(struct harness *harness, struct hash_state *state, const char *name)
{
    struct reader *reader = harness->reader;
    const struct elements versions = element_enter(reader, harness->document, "versions");
    const struct elements descriptions =
        element_enter(reader, harness->run, "description_dict");

    element_hash_text(state, name);
    element_hash(reader, state, element_get(versions, name), "");
    element_hash_text(state, element_text(reader, element_get(descriptions, name)));
}

static void read_task(struct harness *harness, struct element item)
{
    struct reader *reader = harness->reader;
    const struct elements result = element_open(reader, item);
    struct results_task *task = reader_task(reader, item.key);
    struct hash_state state;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < result.count; i++) {
        const struct element value = result.items[i];
        const char *text = harness_value(harness, item.key, value);

        if (text != NULL && !harness_is_bypass(value.key) &&
            !reader_word_in("alias name samples sample_len sample_count", value.key))
            reader_add(reader, task, value.key, "", text);
    }
    if (reader->err != TALLY_OK) return;
    task->incomplete = harness_why_limited(harness);
    task->covers_all = strcmp(item.key, "all") == 0; /* the leaderboard's average */
    hash_begin(&state);
    element_hash_text(&state, "tally/tests/lm-eval-0.3/1");
    element_hash_members(reader, &state, harness->run,
                         "num_fewshot num_few_shot_default limit max_samples", "");
    for (uint32_t i = 0; task->covers_all && i < harness->results.count; i++)
        hash_task(harness, &state, harness->results.items[i].key);
    hash_task(harness, &state, item.key);
    hash_finish(&state, &task->digest);
}

void harness_old_read(struct harness *harness)
{
    for (uint32_t i = 0; harness->reader->err == TALLY_OK && i < harness->results.count; i++)
        read_task(harness, harness->results.items[i]);
}
