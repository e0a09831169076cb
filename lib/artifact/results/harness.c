/* Parses the results_*.json file of lm-evaluation-harness 0.4. */
#include <stdlib.h>

#include "artifact/results/reader.h"

enum { GROUP_DEPTH_MAX = 16, VISITS_MAX = 4 * RESULTS_VALUES_MAX };

struct harness {
    struct reader *reader;
    struct elements document, run, results, configs, counts, subtasks, hashes;
    const char *model_keys; /* the keys of a task's metadata that describe the model */
    uint32_t visits;
};

bool harness_matches(struct elements document)
{
    return element_get(document, "results").kind == JSON_KIND_OBJECT &&
           element_get(document, "configs").kind == JSON_KIND_OBJECT &&
           element_get(document, "versions").kind == JSON_KIND_OBJECT;
}

/* The harness copies --model_args into every task's metadata. It records them as an object or
 * as "a=1,b=2". */
static const char *find_model_keys(struct reader *reader, struct elements run)
{
    const struct element arguments = element_get(run, "model_args");
    const struct elements members = element_open(reader, arguments);
    const char *keys = "config_source";

    for (uint32_t i = 0; i < members.count; i++)
        keys = reader_text(reader, "%s %s", keys, members.items[i].key);
    for (const char *at = element_text(reader, arguments); *at != '\0';
         at += strspn(at, ", ")) {
        keys = reader_text(reader, "%s %.*s", keys, (int)strcspn(at, "=,"), at);
        at += strcspn(at, ",");
    }
    return keys;
}

static void hash_task(struct harness *harness, struct hash_state *state, const char *name)
{
    struct reader *reader = harness->reader;
    const struct element config = element_get(harness->configs, name);
    const struct elements members = element_open(reader, config);
    const char *shots = element_text(reader, element_get(members, "num_fewshot"));

    element_hash(reader, state, config, "metadata task_alias group_alias tag");
    element_hash(reader, state, element_get(members, "metadata"), harness->model_keys);
    element_hash_members(reader, state, element_enter(reader, harness->counts, name),
                         "original effective", "");
    element_hash_members(reader, state, harness->document, "system_instruction", "");
    if (shots[0] != '\0' && strcmp(shots, "0") != 0)
        element_hash_members(reader, state, harness->run, "fewshot_seed", "");
    /* This hash covers the prompts, which a chat template makes specific to the model. */
    if (element_text(reader, element_get(harness->document, "chat_template"))[0] == '\0')
        element_hash(reader, state, element_get(harness->hashes, name), "");
}

static const char *why_incomplete(struct harness *harness, const char *name)
{
    struct reader *reader = harness->reader;
    const struct elements counts = element_enter(reader, harness->counts, name);
    const char *all = element_text(reader, element_get(counts, "original"));
    const char *used = element_text(reader, element_get(counts, "effective"));

    if (!element_is_set(element_get(harness->results, name)))
        return reader_text(reader, "the task %.128s has no results", name);
    if (all[0] == '\0' || used[0] == '\0')
        return element_is_set(element_get(harness->run, "limit")) ? "it was run with --limit"
                                                                  : NULL;
    return strtoull(used, NULL, 10) >= strtoull(all, NULL, 10)
               ? NULL
               : reader_text(reader, "only %.20s of the %.20s samples of %.128s were evaluated",
                             used, all, name);
}

/* Hashes a task, or a group with its members. Returns the number of tasks that it covers. */
static uint32_t visit(struct harness *harness, struct results_task *task,
                      struct hash_state *state, const char *name, uint32_t depth)
{
    struct reader *reader = harness->reader;
    const struct elements members = element_enter(reader, harness->subtasks, name);
    uint32_t covered = 0;

    if (depth > GROUP_DEPTH_MAX || ++harness->visits > VISITS_MAX)
        reader_fail(reader, TALLY_E_INVALID, "its groups of tasks are nested too deeply");
    element_hash_text(state, name);
    if (members.count == 0) {
        hash_task(harness, state, name);
        if (task->incomplete == NULL) task->incomplete = why_incomplete(harness, name);
        return 1;
    }
    /* The order of the members differs between runs, so the digests are sorted. */
    struct tally_hash *digests =
        reader_allocated(reader, arena_zalloc(reader->arena, members.count, sizeof *digests));

    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++) {
        struct hash_state member;

        hash_begin(&member);
        covered +=
            visit(harness, task, &member, element_text(reader, members.items[i]), depth + 1);
        hash_finish(&member, &digests[i]);
    }
    if (reader->err == TALLY_OK) element_hash_set(state, digests, members.count);
    return covered;
}

/* A metric's key is "NAME,FILTER". A standard error that could not be computed is left out. */
static void read_task(struct harness *harness, struct element result)
{
    struct reader *reader = harness->reader;
    const struct elements members = element_open(reader, result);
    struct results_task *task = NULL;
    struct hash_state state;

    for (uint32_t i = 0; i < members.count; i++) {
        const struct element item = members.items[i];
        const char *text = element_text(reader, item);
        enum results_number kind = RESULTS_MISSING;
        char number[NUMBER_TEXT_SIZE];

        if (strchr(item.key, ',') == NULL || !number_parse(text, &kind, number)) continue;
        if (kind != RESULTS_FINITE && strstr(item.key, "_stderr,") != NULL) continue;
        if (task == NULL) task = reader_task(reader, result.key);
        reader_add(reader, task, item.key, "", text);
    }
    if (task == NULL) return; /* a group that aggregates nothing */
    hash_begin(&state);
    element_hash_text(&state, "tally/tests/lm-eval/1");
    task->covers_all = visit(harness, task, &state, result.key, 0) >= harness->configs.count;
    hash_finish(&state, &task->digest);
}

void harness_read(struct reader *reader, struct elements document)
{
    struct harness harness = {
        .reader = reader,
        .document = document,
        .run = element_enter(reader, document, "config"),
        .results = element_enter(reader, document, "results"),
        .configs = element_enter(reader, document, "configs"),
        .counts = element_enter(reader, document, "n-samples"),
        .subtasks = element_enter(reader, document, "group_subtasks"),
        .hashes = element_enter(reader, document, "task_hashes"),
    };
    const char *version = element_text(reader, element_get(document, "lm_eval_version"));

    reader->results->format = RESULTS_HARNESS;
    reader->results->tool =
        version[0] == '\0' ? "lm-eval" : reader_text(reader, "lm-eval %s", version);
    harness.model_keys = find_model_keys(reader, harness.run);
    for (uint32_t i = 0; reader->err == TALLY_OK && i < harness.results.count; i++)
        read_task(&harness, harness.results.items[i]);
}
