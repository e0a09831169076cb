/* Applies --select to the metrics of a task that has been read. */
#include "artifact/results/plain.h"
#include "base/text/text.h"

enum { NAMES_SIZE = 400 };

const char *selector_name(struct reader *reader, const char **at)
{
    const char *name = *at;
    const size_t size = strcspn(name, "=,");

    if (size == 0 || name[size] != '=') return NULL;
    *at += size + 1;
    return reader_text(reader, "%.*s", (int)size, name);
}

/* A selector is a whole name, or its part before a "/" or a comma. */
static bool selects(const char *selector, size_t size, const char *name)
{
    return strncmp(selector, name, size) == 0 && strchr("/,", name[size]) != NULL;
}

/* Names can contain commas, so the longest selector that matches wins. Returns its size. */
static size_t longest_selector(const struct results_task *task, const char *at)
{
    size_t longest = 0;

    for (size_t size = 0; at[size] != '\0';) {
        size += 1 + strcspn(at + size + 1, ",");
        for (uint32_t i = 0; longest != size && i < task->metrics_count; i++)
            if (selects(at, size, task->metrics[i].name)) longest = size;
    }
    return longest;
}

static void fail_unknown(struct reader *reader, const struct results_task *task, const char *at)
{
    char names[NAMES_SIZE];
    struct text text = text_begin(names, sizeof names);

    for (uint32_t i = 0; i < task->metrics_count; i++) {
        const char *name = task->metrics[i].name;

        if (i > 0 && strcmp(name, task->metrics[i - 1].name) == 0) continue;
        if (text.at + strlen(name) + 16 > sizeof names) {
            text_put(&text, " and more");
            break;
        }
        text_put(&text, "%s'%s'", i == 0 ? "" : ", ", name);
    }
    reader_fail(reader, TALLY_E_INVALID, "%s names '%.*s', but the metrics are %s",
                reader->results->select_name, (int)strcspn(at, ","), at, names);
}

/* Adds what the selector at `at` names to `kept`, and returns the text after the selector. */
static const char *keep(struct reader *reader, const struct results_task *task, const char *at,
                        struct results_task *kept)
{
    const char *name = longest_selector(task, at) > 0 ? NULL : selector_name(reader, &at);
    const size_t size = longest_selector(task, at);

    if (size == 0) fail_unknown(reader, task, at);
    for (uint32_t i = 0; reader->err == TALLY_OK && i < task->metrics_count; i++) {
        const struct results_metric *metric = &task->metrics[i];

        if (selects(at, size, metric->name))
            reader_add(reader, kept,
                       name == NULL ? metric->name
                                    : reader_text(reader, "%s%s", name, metric->name + size),
                       metric->group, metric->number);
    }
    return at + size;
}

enum tally_err results_narrow(struct results *results, uint32_t index, const char *select,
                              struct arena *arena)
{
    struct reader reader = {.arena = arena, .results = results, .select = select};
    struct results_task *task = &results->tasks[index], kept = *task;

    if (select == NULL || results->is_selected || strcmp(select, ".") == 0 ||
        task->metrics_count == 0)
        return TALLY_OK;
    kept.metrics = NULL;
    kept.metrics_count = 0;
    if (kept.digest_weak) kept.digest = (struct tally_hash){0};
    for (const char *at = select; reader.err == TALLY_OK; at++) {
        at = keep(&reader, task, at, &kept);
        if (*at == '\0') break;
    }
    reader_finish_task(&reader, &kept);
    if (reader.err == TALLY_OK) *task = kept;
    return reader.err;
}
