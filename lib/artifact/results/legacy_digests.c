/* Derives the first edition of the test digests, under which ledgers hold failures and
 * baselines. Its results must never change. */
#include "artifact/results/harness.h"
#include "artifact/results/inspect.h"

/* ---- lm-evaluation-harness ----------------------------------------------------------- */

/* Continues states[0], and derives the other states from it. */
static void hash_task(struct harness *harness, const char *name,
                      struct hash_state states[HARNESS_LEGACY_DIGESTS])
{
    struct reader *reader = harness->reader;
    const struct harness_samples *samples = &harness_leaf(harness, name)->samples;
    const struct element config = element_get(harness->configs, name);
    const struct elements members = element_open(reader, config);
    const char *shots = element_text(reader, element_get(members, "num_fewshot"));
    char hex[2 * TALLY_HASH_BYTES + 1];

    element_hash(reader, states, config, "metadata task_alias group_alias tag");
    element_hash(reader, states, element_get(members, "metadata"), harness->model_keys);
    element_hash_members(reader, states, element_enter(reader, harness->counts, name),
                         "original effective", "");
    element_hash_members(reader, states, harness->document, "system_instruction", "");
    if (shots[0] != '\0' && strcmp(shots, "0") != 0)
        element_hash_members(reader, states, harness->run, "fewshot_seed", "");
    for (size_t n = 1; n < HARNESS_LEGACY_DIGESTS; n++) states[n] = states[0];
    if (element_text(reader, element_get(harness->document, "chat_template"))[0] != '\0')
        return;
    for (size_t n = 0; n < HARNESS_LEGACY_DIGESTS; n++) {
        struct element task_hash = element_get(harness->hashes, name);

        if (n > 0 && samples->count > 0) {
            bytes_hex(samples->task_hashes[n - 1].bytes, TALLY_HASH_BYTES, hex);
            task_hash.text = bytes_of(hex, sizeof hex - 1);
        }
        element_hash(reader, &states[n], task_hash, "");
    }
}

/* `tag` is NULL for a member of a group. */
static void hash_tree(struct harness *harness, const char *tag, const char *name,
                      struct tally_hash ret_digests[HARNESS_LEGACY_DIGESTS])
{
    struct reader *reader = harness->reader;
    const struct elements members = element_enter(reader, harness->subtasks, name);
    struct hash_state states[HARNESS_LEGACY_DIGESTS];
    struct tally_hash *digests = NULL; /* for each state, those of all members */

    hash_begin(states);
    if (tag != NULL) element_hash_text(states, tag);
    element_hash_text(states, name);
    for (size_t n = 1; n < HARNESS_LEGACY_DIGESTS; n++) states[n] = states[0];
    if (members.count == 0)
        hash_task(harness, name, states);
    else
        digests =
            reader_allocated(reader, arena_zalloc(reader->arena, members.count,
                                                  HARNESS_LEGACY_DIGESTS * sizeof *digests));
    for (uint32_t i = 0; digests != NULL && reader->err == TALLY_OK && i < members.count; i++) {
        hash_tree(harness, NULL, element_text(reader, members.items[i]), ret_digests);
        for (size_t n = 0; n < HARNESS_LEGACY_DIGESTS; n++)
            digests[n * members.count + i] = ret_digests[n];
    }
    for (size_t n = 0; n < HARNESS_LEGACY_DIGESTS; n++) {
        if (digests != NULL)
            element_hash_set(&states[n], &digests[n * members.count], members.count);
        hash_finish(&states[n], &ret_digests[n]);
    }
}

void legacy_harness_digests(struct harness *harness, const char *name,
                            struct tally_hash ret_digests[HARNESS_LEGACY_DIGESTS])
{
    hash_tree(harness, "tally/tests/lm-eval/1", name, ret_digests);
}

/* ---- Inspect ------------------------------------------------------------------------- */

void legacy_inspect_sample(struct reader *reader, struct elements sample,
                           struct tally_hash *ret_digest)
{
    struct hash_state state;

    hash_begin(&state);
    element_hash_members(reader, &state, sample, "input choices target", "id source");
    hash_finish(&state, ret_digest);
}

void legacy_inspect_digest(struct reader *reader, struct elements log,
                           struct tally_hash *samples, uint32_t count,
                           struct tally_hash *ret_digest)
{
    const struct elements spec = element_enter(reader, log, "eval");
    struct hash_state state;

    hash_begin(&state);
    element_hash_text(&state, "tally/tests/inspect/1");
    element_hash_members(reader, &state, spec, "task task_version task_args scorers metrics",
                         "");
    element_hash_members(reader, &state, element_enter(reader, spec, "dataset"), "name samples",
                         "");
    element_hash_members(reader, &state, element_enter(reader, spec, "config"),
                         "epochs epochs_reducer limit sample_id message_limit token_limit "
                         "turn_limit time_limit working_limit cost_limit",
                         "");
    element_hash_members(reader, &state, element_enter(reader, log, "plan"), "steps finish",
                         "params_passed");
    element_hash_set(&state, samples, count);
    hash_finish(&state, ret_digest);
}
