/* Derives the test digest of a task of lm-evaluation-harness. It leaves out what differs
 * between two runs of one test, and the defaults that newer releases add to the file. */
#include "artifact/results/harness.h"

/* Settings that do not affect the questions or the scores, or that are hashed separately. */
static const char apart[] = "task task_alias group group_alias tag unsafe_code "
                            "should_decontaminate doc_to_decontamination_query metadata "
                            "dataset_kwargs generation_kwargs metric_list fewshot_config "
                            "fewshot_split";

static bool is_default(struct reader *reader, struct element item)
{
    static const char *const defaults[][2] = {
        {"description", ""},     {"target_delimiter", " "}, {"fewshot_delimiter", "\n\n"},
        {"num_fewshot", "0"},    {"repeats", "1"},          {"sampler", "default"},
        {"fewshot_seed", "1234"}};

    for (size_t i = 0; i < sizeof defaults / sizeof defaults[0]; i++)
        if (strcmp(item.key, defaults[i][0]) == 0)
            return strcmp(element_text(reader, item), defaults[i][1]) == 0;
    return false;
}

static void hash_setting(struct reader *reader, struct hash_state *state, struct element item)
{
    if (item.kind == JSON_KIND_BAD || item.kind == JSON_KIND_NULL || is_default(reader, item))
        return;
    element_hash_text(state, item.key);
    element_hash(reader, state, item, "");
}

/* An absent object has the same digest as an empty one. */
static void hash_settings(struct reader *reader, struct hash_state *state,
                          struct elements settings, const char *without)
{
    for (uint32_t i = 0; i < settings.count; i++)
        if (!reader_word_in(without, settings.items[i].key))
            hash_setting(reader, state, settings.items[i]);
    element_hash_text(state, "");
}

/* Newer releases copy the task's own settings into `fewshot_config`, a function by its name. */
static void hash_examples(struct harness *harness, struct hash_state *state,
                          struct elements config)
{
    struct reader *reader = harness->reader;
    const struct elements own = element_enter(reader, config, "fewshot_config");
    struct element split = element_get(own, "split");

    if (!element_is_set(split)) split = element_get(config, "fewshot_split");
    element_hash_text(state, element_text(reader, split));
    for (uint32_t i = 0; i < own.count; i++) {
        const struct element item = own.items[i], inherited = element_get(config, item.key);
        const char *text = element_text(reader, item);

        if (strcmp(item.key, "split") == 0 ||
            (element_is_set(inherited) &&
             (element_equal(reader, item, inherited) || strncmp(text, "<function ", 10) == 0)))
            continue;
        if (element_is_set(inherited) && is_default(reader, item))
            element_hash_text(state, item.key); /* it overrides the task's setting */
        hash_setting(reader, state, item);
    }
    if (strcmp(element_text(reader, element_get(own, "sampler")), "first_n") != 0)
        hash_setting(reader, state, element_get(harness->run, "fewshot_seed"));
}

static void hash_metrics(struct reader *reader, struct hash_state *state, struct elements list)
{
    struct tally_hash *digests =
        reader_allocated(reader, arena_zalloc(reader->arena, list.count + 1, sizeof *digests));

    if (digests == NULL) return;
    for (uint32_t i = 0; i < list.count; i++)
        element_digest(reader, list.items[i], &digests[i]);
    element_hash_set(state, digests, list.count);
}

/* With `documents`, their digest replaces the places from which they were loaded. Examples are
 * not among the documents, so the places count if the task uses any. */
static void hash_task(struct harness *harness, const char *name,
                      const struct tally_hash *documents, struct tally_hash *ret_digest)
{
    struct reader *reader = harness->reader;
    const struct elements config = element_enter(reader, harness->configs, name);
    const char *shots = element_text(reader, element_get(config, "num_fewshot"));
    const bool has_examples = shots[0] != '\0' && strcmp(shots, "0") != 0;
    const bool placed = documents == NULL || has_examples;
    struct hash_state state;

    hash_begin(&state);
    element_hash_text(&state, "tally/tests/lm-eval/2");
    element_hash_text(&state, name);
    hash_settings(reader, &state, config,
                  reader_text(reader, "%s%s", apart, placed ? "" : " dataset_path"));
    if (placed)
        hash_settings(reader, &state, element_enter(reader, config, "dataset_kwargs"),
                      "trust_remote_code cache_dir token num_proc download_mode keep_in_memory "
                      "verification_mode storage_options");
    hash_settings(reader, &state, element_enter(reader, config, "generation_kwargs"), "seed");
    hash_settings(reader, &state, element_enter(reader, config, "metadata"),
                  reader_text(reader, "pretrained tokenizer %s", harness->model_keys));
    hash_metrics(reader, &state, element_enter(reader, config, "metric_list"));
    element_hash_members(reader, &state, element_enter(reader, harness->counts, name),
                         "original effective", "");
    element_hash_text(
        &state, element_text(reader, element_get(harness->document, "system_instruction")));
    if (has_examples) hash_examples(harness, &state, config);
    if (documents != NULL) hash_update(&state, documents->bytes, sizeof documents->bytes);
    hash_finish(&state, ret_digest);
}

/* The hash of an image contains its address in memory, and RULER generates its documents with
 * the model's tokeniser. */
static bool documents_are_stable(struct reader *reader, struct elements config)
{
    const char *generator = element_text(reader, element_get(config, "custom_dataset"));

    return !element_is_set(element_get(config, "doc_to_image")) &&
           !element_is_set(element_get(config, "doc_to_audio")) &&
           strstr(generator, "tokenizer") == NULL && strstr(generator, "pretrained") == NULL;
}

const struct harness_leaf *harness_leaf(struct harness *harness, const char *name)
{
    struct reader *reader = harness->reader;
    const uint32_t index = element_index(harness->configs, name);
    struct harness_leaf *leaf = &harness->leaves[index];

    if (leaf->known) return leaf;
    leaf->known = index < harness->configs.count;
    if (leaf->known) harness_samples_read(harness, name, &leaf->samples);
    hash_task(harness, name, NULL, &leaf->settings_digest);
    leaf->digest = leaf->settings_digest;
    if (leaf->samples.count > 0 &&
        documents_are_stable(reader, element_enter(reader, harness->configs, name)))
        hash_task(harness, name, &leaf->samples.digest, &leaf->digest);
    return leaf;
}

/* The order of a group's members differs between runs, so their digests are sorted. */
static void hash_tree(struct harness *harness, struct results_task *task, const char *name,
                      bool with_samples, struct tally_hash *ret_digest)
{
    struct reader *reader = harness->reader;
    const struct elements members = element_enter(reader, harness->subtasks, name);
    struct hash_state state;

    if (members.count == 0) {
        const struct harness_leaf *leaf = harness_leaf(harness, name);

        *ret_digest = with_samples ? leaf->digest : leaf->settings_digest;
        task->samples_not_found |=
            leaf->samples.count == 0 && element_is_set(element_get(harness->hashes, name));
        return;
    }
    struct tally_hash *digests =
        reader_allocated(reader, arena_zalloc(reader->arena, members.count, sizeof *digests));

    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++)
        hash_tree(harness, task, element_text(reader, members.items[i]), with_samples,
                  &digests[i]);
    if (reader->err != TALLY_OK) return;
    hash_begin(&state);
    element_hash_text(&state, "tally/tests/lm-eval-group/2");
    element_hash_text(&state, name);
    element_hash_set(&state, digests, members.count);
    hash_finish(&state, ret_digest);
}

void harness_digest(struct harness *harness, struct results_task *task)
{
    struct reader *reader = harness->reader;
    struct tally_hash *aliases = reader_allocated(
        reader, arena_zalloc(reader->arena, 1 + HARNESS_LEGACY_DIGESTS, sizeof *aliases));

    if (aliases == NULL) return;
    hash_tree(harness, task, task->name, true, &task->digest);
    hash_tree(harness, task, task->name, false, &aliases[0]);
    legacy_harness_digests(harness, task->name, &aliases[1]);
    task->aliases = aliases;
    task->aliases_weak = hash_equal(&aliases[0], &task->digest) ? 0 : 1;
    task->aliases_count = 1 + HARNESS_LEGACY_DIGESTS;
}
