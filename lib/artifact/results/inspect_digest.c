/* Derives the test digest of an Inspect log. It leaves out what differs between two runs of one
 * test, and the defaults that newer releases add to the log. */
#include <stdlib.h>

#include "artifact/results/inspect.h"

/* How to reach a grader, and whether a solver shuffles the choices. */
static const char incidental[] = "base_url api_key max_connections shuffle";

/* ---- samples ------------------------------------------------------------------------- */

/* Inspect names the choices A to Z, and then 1, 2 and so on. Other targets are returned as they
 * are. */
static struct element chosen(struct reader *reader, struct elements choices,
                             struct element target)
{
    const char *text = element_text(reader, target);
    unsigned long long index = UINT32_MAX;

    if (text[0] >= 'A' && text[0] <= 'Z' && text[1] == '\0')
        index = (unsigned long long)(text[0] - 'A');
    else if (text[0] >= 'a' && text[0] <= 'z' && text[1] == '\0')
        index = (unsigned long long)(text[0] - 'a');
    else if (text[0] > '0' && strlen(text) < 6 && text[strspn(text, "0123456789")] == '\0')
        index = 25 + strtoull(text, NULL, 10);
    return index < choices.count ? choices.items[index] : target;
}

/* Hashes `list` as a set, with each letter replaced by the one of `choices` that it names. */
static void hash_choices(struct reader *reader, struct hash_state *state, struct elements list,
                         struct elements choices)
{
    struct tally_hash *digests =
        reader_allocated(reader, arena_zalloc(reader->arena, list.count + 1, sizeof *digests));

    if (digests == NULL) return;
    for (uint32_t i = 0; i < list.count; i++)
        element_digest(reader, chosen(reader, choices, list.items[i]), &digests[i]);
    element_hash_text(state, reader_text(reader, "%u", list.count));
    element_hash_set(state, digests, list.count);
}

void inspect_sample_digest(struct reader *reader, struct elements sample,
                           struct tally_hash *ret_digest)
{
    const struct elements choices = element_enter(reader, sample, "choices");
    struct element target = element_get(sample, "target");
    struct hash_state state;

    hash_begin(&state);
    /* Messages get a random id in every run. */
    element_hash(reader, &state, element_get(sample, "input"), "id source");
    hash_choices(reader, &state, choices, (struct elements){0});
    hash_choices(reader, &state,
                 target.kind == JSON_KIND_ARRAY ? element_open(reader, target)
                                                : (struct elements){&target, 1},
                 choices);
    hash_finish(&state, ret_digest);
}

/* ---- the header ---------------------------------------------------------------------- */

static const char *last_segment(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

static bool is_default(struct reader *reader, struct element item)
{
    const char *text = element_text(reader, item);

    if (strcmp(item.key, "epochs_reducer") == 0) {
        const struct elements list = element_open(reader, item);

        return list.count == 1 && strcmp(element_text(reader, list.items[0]), "mean") == 0;
    }
    return (strcmp(item.key, "epochs") == 0 && strcmp(text, "1") == 0) ||
           (strcmp(item.key, "token_limit_type") == 0 && strcmp(text, "all") == 0) ||
           (strcmp(item.key, "tool_calls") == 0 && strcmp(text, "loop") == 0);
}

static void hash_setting(struct reader *reader, struct hash_state *state, struct element item)
{
    if (item.kind == JSON_KIND_NULL || is_default(reader, item) ||
        reader_word_in(incidental, item.key))
        return;
    element_hash_text(state, item.key);
    element_hash(reader, state, item, incidental);
}

/* Hashes the arguments in the member `key` of `owner`. Newer logs include defaults, and list
 * the given arguments in KEY_passed; then an option that is off counts as absent. `data` is the
 * location of the data set if the samples are hashed, and otherwise NULL. */
static void hash_arguments(struct reader *reader, struct hash_state *state,
                           struct elements owner, const char *key, const char *data)
{
    const struct elements arguments = element_enter(reader, owner, key);
    const bool has_defaults =
        element_is_set(element_get(owner, reader_text(reader, "%s_passed", key)));

    for (uint32_t i = 0; i < arguments.count; i++) {
        const struct element item = arguments.items[i];
        const char *file = last_segment(element_text(reader, item));

        if ((has_defaults && item.kind == JSON_KIND_FALSE) ||
            strcmp(item.key, "shuffle_choices") == 0)
            continue;
        if (data != NULL && (reader_word_in("seed shuffle_seed", item.key) ||
                             (file[0] != '\0' && strcmp(file, last_segment(data)) == 0)))
            continue;
        hash_setting(reader, state, item);
    }
    element_hash_text(state, "");
}

static void hash_step(struct reader *reader, struct hash_state *state, struct elements step)
{
    element_hash_text(state, element_text(reader, element_get(step, "solver")));
    hash_arguments(reader, state, step, "params", NULL);
}

/* A role such as "grader" is part of the test, unless the measured model has it. */
static void hash_roles(struct reader *reader, struct hash_state *state, struct elements spec)
{
    const struct elements roles = element_enter(reader, spec, "model_roles");

    for (uint32_t i = 0; i < roles.count; i++) {
        const struct element model = element_get(element_open(reader, roles.items[i]), "model");

        if (element_equal(reader, model, element_get(spec, "model"))) continue;
        element_hash_text(state, roles.items[i].key);
        element_hash(reader, state,
                     roles.items[i].kind == JSON_KIND_OBJECT ? model : roles.items[i],
                     incidental);
    }
    element_hash_text(state, "");
}

/* Without samples, `count` is 0. Sorts them. */
static void hash_test(struct reader *reader, struct elements log, struct tally_hash *samples,
                      uint32_t count, struct tally_hash *ret_digest)
{
    const struct elements spec = element_enter(reader, log, "eval");
    const struct elements plan = element_enter(reader, log, "plan");
    const struct elements steps = element_enter(reader, plan, "steps");
    const struct elements config = element_enter(reader, spec, "config");
    const struct elements data = element_enter(reader, spec, "dataset");
    struct hash_state state;

    hash_begin(&state);
    element_hash_text(&state, "tally/tests/inspect/2");
    /* The name has a prefix only if the task was run from an installed package. */
    element_hash_text(&state, last_segment(element_text(reader, element_get(spec, "task"))));
    element_hash_members(reader, &state, spec, "task_version scorers metrics", incidental);
    hash_arguments(reader, &state, spec, "task_args",
                   count == 0 ? NULL : element_text(reader, element_get(data, "location")));
    element_hash_members(reader, &state, data, count == 0 ? "name samples" : "samples", "");
    /* This count stands for --limit and --sample-id, which need not leave anything out. */
    element_hash_members(reader, &state, element_enter(reader, log, "results"), "total_samples",
                         "");
    for (uint32_t i = 0; i < config.count; i++)
        if (reader_word_in("epochs epochs_reducer message_limit token_limit token_limit_type "
                           "turn_limit time_limit working_limit cost_limit",
                           config.items[i].key))
            hash_setting(reader, &state, config.items[i]);
    element_hash_text(&state, "");
    hash_roles(reader, &state, spec);
    for (uint32_t i = 0; i < steps.count; i++)
        hash_step(reader, &state, element_open(reader, steps.items[i]));
    hash_step(reader, &state, element_enter(reader, plan, "finish"));
    element_hash_set(&state, samples, count);
    hash_finish(&state, ret_digest);
}

void inspect_digest(struct reader *reader, struct elements log, struct inspect_samples *samples,
                    struct results_task *task)
{
    enum { ALIASES = 3 };
    struct tally_hash *aliases = reader_allocated(
        reader, arena_zalloc(reader->arena, ALIASES + samples->count, sizeof *aliases));

    if (aliases == NULL) return;
    struct tally_hash *digests = aliases + ALIASES;

    hash_test(reader, log, digests, 0, &aliases[0]);
    legacy_inspect_digest(reader, log, digests, 0, &aliases[1]);
    for (uint32_t i = 0; i < samples->count; i++) digests[i] = samples->items[i].legacy;
    legacy_inspect_digest(reader, log, digests, samples->count, &aliases[2]);
    inspect_settle_samples(samples);
    for (uint32_t i = 0; i < samples->count; i++) digests[i] = samples->items[i].digest;
    hash_test(reader, log, digests, samples->count, &task->digest);
    task->aliases = aliases;
    task->aliases_weak = samples->count == 0 ? 0 : 2;
    task->aliases_count = ALIASES;
}
