/* Parses the results_*.json file of lm-evaluation-harness 0.4. */
#include "artifact/results/harness.h"

enum { GROUP_DEPTH_MAX = 16, VISITS_MAX = 4 * RESULTS_VALUES_MAX };

/* A walk through a task, or through the members of a group. */
struct walk {
    struct harness *harness;
    struct results_task *task;
    uint32_t visits; /* of all walks */
    uint32_t leaves;
    bool uncounted; /* some task does not state its number of samples */
};

bool harness_matches(struct reader *reader, struct elements document)
{
    return element_get(document, "results").kind == JSON_KIND_OBJECT &&
           element_get(document, "versions").kind == JSON_KIND_OBJECT &&
           (element_get(document, "configs").kind == JSON_KIND_OBJECT ||
            harness_old_matches(reader, document));
}

/* ---- placeholders -------------------------------------------------------------------- */

/* Return the entry of a task's `metric_list` for the key "NAME,FILTER". */
static struct elements declared(struct harness *harness, const char *task, const char *key)
{
    struct reader *reader = harness->reader;
    const struct elements list =
        element_enter(reader, element_enter(reader, harness->configs, task), "metric_list");
    const size_t size = strcspn(key, ",");

    for (uint32_t i = 0; i < list.count; i++) {
        const struct elements entry = element_open(reader, list.items[i]);
        const char *name = element_text(reader, element_get(entry, "metric"));

        if (strlen(name) == size && strncmp(name, key, size) == 0) return entry;
    }
    return (struct elements){0};
}

/* RULER reports -1 for each context length that it did not run. For a correlation or a
 * difference, -1 is a true value. */
static bool is_placeholder(struct harness *harness, const char *task, struct element item)
{
    struct reader *reader = harness->reader;

    if (item.kind != JSON_KIND_NUMBER || item.text.data[0] != '-' ||
        !reader_word_in("-1 -1.0", element_text(reader, item)))
        return false;
    const char *name = reader_text(reader, "%.*s", (int)strcspn(item.key, ","), item.key);

    return name[strspn(name, "0123456789")] == '\0' ||
           reader_word_in("acc acc_norm acc_mutual_info exact_match em f1 bleu chrf ter "
                          "perplexity word_perplexity byte_perplexity bits_per_byte",
                          name) ||
           strstr(element_text(reader,
                               element_get(declared(harness, task, item.key), "aggregation")),
                  "return -1") != NULL;
}

const char *harness_value(struct harness *harness, const char *task, struct element item)
{
    const char *text = element_text(harness->reader, item);
    const char *suffix = strstr(item.key, "_stderr");
    enum results_number kind = RESULTS_MISSING;
    char number[NUMBER_TEXT_SIZE];
    const bool valid =
        number_parse(text, &kind, number) && !is_placeholder(harness, task, item);

    if (valid && kind == RESULTS_FINITE) return text;
    if (suffix != NULL && (suffix[7] == ',' || suffix[7] == '\0')) return NULL;
    return valid ? text : "";
}

bool harness_is_bypass(const char *key)
{
    return strncmp(key, "bypass,", 7) == 0 || strncmp(key, "bypass_stderr,", 14) == 0;
}

/* ---- completeness -------------------------------------------------------------------- */

const char *harness_why_limited(const struct harness *harness)
{
    static const char *const options[] = {"limit", "samples", "max_samples"};
    struct reader *reader = harness->reader;

    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        const struct element value = element_get(harness->run, options[i]);
        const struct elements list = element_open(reader, value); /* one for each task */
        bool set = value.kind != JSON_KIND_ARRAY && element_is_set(value);

        for (uint32_t n = 0; n < list.count; n++) set |= element_is_set(list.items[n]);
        if (set) return reader_text(reader, "it was run with --%s", options[i]);
    }
    return NULL;
}

/* Some releases report all samples as effective after --samples, so the smallest count wins. */
static uint64_t count_samples(struct harness *harness, const char *name, struct elements result)
{
    struct reader *reader = harness->reader;
    const uint64_t counts[] = {
        element_count(reader, element_enter(reader, harness->counts, name), "effective"),
        element_count(reader, result, "sample_len"), element_count(reader, result, "samples"),
        harness_leaf(harness, name)->samples.count};
    uint64_t least = 0;

    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++)
        if (counts[i] > 0 && (least == 0 || counts[i] < least)) least = counts[i];
    return least;
}

static const char *why_no_metrics(struct harness *harness, const char *name,
                                  struct elements result)
{
    struct reader *reader = harness->reader;
    bool bypassed = false;

    for (uint32_t i = 0; i < result.count; i++) {
        if (harness_is_bypass(result.items[i].key))
            bypassed = true;
        else if (strchr(result.items[i].key, ',') != NULL)
            return NULL;
    }
    bypassed |= declared(harness, name, "bypass").count > 0;
    return bypassed ? "it was run with --predict_only or the metric 'bypass', so nothing was "
                      "scored"
                    : reader_text(reader, "the task %.128s has no results", name);
}

/* The harness averages a group's metric over the members that have it. A member that was never
 * meant to have it is part of the group's definition. */
static const char *why_member_lacks(struct walk *walk, const char *name, struct elements result)
{
    struct reader *reader = walk->harness->reader;
    struct results_task *group = walk->task;

    for (uint32_t i = 0; i < group->metrics_count; i++) {
        const char *key = group->metrics[i].name;
        const struct element item = element_get(result, key);

        if (group->metrics[i].kind != RESULTS_FINITE || strstr(key, "_stderr,") != NULL)
            continue;
        if (item.kind == JSON_KIND_NUMBER && !is_placeholder(walk->harness, name, item))
            continue;
        if (item.kind != JSON_KIND_BAD || declared(walk->harness, name, key).count > 0)
            return reader_text(reader, "the task %.128s has no value of %.128s", name, key);
        group->remark =
            "a metric covers only some tasks of the group, because the others do not have it";
    }
    return NULL;
}

static const char *visit_leaf(struct walk *walk, const char *name, uint32_t depth)
{
    struct harness *harness = walk->harness;
    struct reader *reader = harness->reader;
    const struct elements result = element_enter(reader, harness->results, name);
    const struct elements counts = element_enter(reader, harness->counts, name);
    const unsigned long long all = element_count(reader, counts, "original"),
                             used = count_samples(harness, name, result);
    const char *why = why_no_metrics(harness, name, result);
    const bool counted = all > 0 && element_is_set(element_get(counts, "effective"));

    walk->leaves++;
    walk->task->samples += used;
    walk->uncounted |= used == 0;
    if (why == NULL && !counted) why = harness_why_limited(harness);
    if (why == NULL && used < all && (counted || used > 0))
        why = reader_text(reader, "only %llu of the %llu samples of %.128s were evaluated",
                          used, all, name);
    return why == NULL && depth > 0 ? why_member_lacks(walk, name, result) : why;
}

static void visit(struct walk *walk, const char *name, uint32_t depth)
{
    struct reader *reader = walk->harness->reader;
    const struct elements members = element_enter(reader, walk->harness->subtasks, name);

    if (depth > GROUP_DEPTH_MAX || ++walk->visits > VISITS_MAX)
        reader_fail(reader, TALLY_E_INVALID, "its groups of tasks are nested too deeply");
    if (members.count == 0) {
        const char *why = visit_leaf(walk, name, depth);

        if (walk->task->incomplete == NULL) walk->task->incomplete = why;
    }
    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++)
        visit(walk, element_text(reader, members.items[i]), depth + 1);
}

/* ---- tasks --------------------------------------------------------------------------- */

/* A metric's key is "NAME,FILTER". Returns NULL for a group that aggregates nothing. */
static struct results_task *add_metrics(struct harness *harness, const char *name,
                                        struct elements result)
{
    struct reader *reader = harness->reader;
    struct results_task *task = NULL;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < result.count; i++) {
        const struct element item = result.items[i];
        const char *text =
            strchr(item.key, ',') == NULL ? NULL : harness_value(harness, name, item);

        if (text == NULL) continue;
        if (task == NULL) task = reader_task(reader, name);
        if (!harness_is_bypass(item.key)) reader_add(reader, task, item.key, "", text);
    }
    return task;
}

/* With `even_empty`, a task without metrics is added too, so that its cause is reported. */
static void read_task(struct walk *walk, struct element item, bool even_empty)
{
    struct harness *harness = walk->harness;
    struct reader *reader = harness->reader;
    const struct elements result = element_open(reader, item);
    const struct elements counts = element_enter(reader, result, "sample_count");
    struct results_task *task = add_metrics(harness, item.key, result);

    if (task == NULL && even_empty) task = reader_task(reader, item.key);
    if (task == NULL) return;
    *walk = (struct walk){.harness = harness, .task = task, .visits = walk->visits};
    visit(walk, item.key, 0);
    if (reader->err != TALLY_OK) return;
    task->covers_all = walk->leaves >= harness->configs.count;
    for (uint32_t i = 0; i < counts.count; i++) { /* of each metric of a group */
        const uint64_t count = element_count(reader, counts, counts.items[i].key);

        if (count < task->samples) task->samples = count;
    }
    if (walk->uncounted) task->samples = 0;
    harness_digest(harness, task);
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
    struct walk walk = {.harness = &harness};

    reader->results->format = RESULTS_HARNESS;
    reader->results->tool =
        version[0] == '\0' ? "lm-eval" : reader_text(reader, "lm-eval %s", version);
    harness_model(reader, harness.run);
    if (element_get(document, "configs").kind != JSON_KIND_OBJECT) {
        harness_old_read(&harness);
        return;
    }
    harness.model_keys = harness_model_keys(reader, harness.run);
    harness.leaves = reader_allocated(
        reader, arena_zalloc(reader->arena, harness.configs.count + 1, sizeof *harness.leaves));
    for (uint32_t i = 0; reader->err == TALLY_OK && i < harness.results.count; i++)
        read_task(&walk, harness.results.items[i], false);
    if (reader->results->tasks_count > 0) return;
    for (uint32_t i = 0; reader->err == TALLY_OK && i < harness.results.count; i++)
        read_task(&walk, harness.results.items[i], true);
}
