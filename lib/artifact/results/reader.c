#include "artifact/results/reader.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* A message quotes the file, which may contain terminal escapes. */
static const char *printable(char *text)
{
    for (char *c = text; *c != '\0'; c++)
        if (*c < ' ' || *c > '~') *c = '?';
    return text;
}

void reader_fail(struct reader *reader, enum tally_err err, const char *format, ...)
{
    va_list arguments;

    if (reader->err != TALLY_OK) return;
    reader->err = err;
    va_start(arguments, format);
    (void)vsnprintf(reader->results->why, sizeof reader->results->why, format, arguments);
    va_end(arguments);
    (void)printable(reader->results->why);
}

void reader_note(struct reader *reader, const char *format, ...)
{
    struct results *results = reader->results;
    char text[RESULTS_WHY_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    (void)printable(text);
    for (uint32_t i = 0; i < results->notes_count; i++)
        if (strcmp(results->notes[i], text) == 0) return;
    if (results->notes_count < RESULTS_NOTES_MAX)
        results->notes[results->notes_count++] = reader_text(reader, "%s", text);
}

void reader_ignore(struct reader *reader, const char *name)
{
    struct results *results = reader->results;
    char text[96];

    (void)snprintf(text, sizeof text, "%s", name);
    (void)printable(text);
    for (uint32_t i = 0; i < results->ignored_count && i < RESULTS_IGNORED_MAX; i++)
        if (strcmp(results->ignored[i], text) == 0) return;
    if (results->ignored_count < RESULTS_IGNORED_MAX)
        results->ignored[results->ignored_count] = reader_text(reader, "%s", text);
    results->ignored_count++;
}

void *reader_allocated(struct reader *reader, void *memory)
{
    if (memory == NULL)
        reader_fail(reader, TALLY_E_TOO_LARGE,
                    "parsing it needs too much memory; use a file with only the metrics");
    return memory;
}

const char *reader_text(struct reader *reader, const char *format, ...)
{
    char text[1024];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    char *copy = reader_allocated(reader, arena_alloc(reader->arena, strlen(text) + 1));

    return copy == NULL ? "" : memcpy(copy, text, strlen(text) + 1);
}

bool reader_word_in(const char *words, const char *text)
{
    for (const char *at = words; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");

        if (strncasecmp(at, text, size) == 0 && text[size] == '\0') return true;
        at += size;
    }
    return false;
}

static bool count_value(struct reader *reader)
{
    if (++reader->values > RESULTS_VALUES_MAX)
        reader_fail(reader, TALLY_E_TOO_LARGE,
                    "it has more than %d values; use a file with only the aggregated metrics",
                    RESULTS_VALUES_MAX);
    return reader->err == TALLY_OK;
}

struct results_task *reader_task(struct reader *reader, const char *name)
{
    struct results *results = reader->results;

    for (uint32_t i = results->tasks_count; reader->err == TALLY_OK && i-- > 0;)
        if (strcmp(results->tasks[i].name, name) == 0) return &results->tasks[i];
    if (!count_value(reader)) return NULL;
    struct results_task *tasks = reader_allocated(
        reader, arena_grow(reader->arena, results->tasks, results->tasks_count, sizeof *tasks));

    if (tasks == NULL) return NULL;
    results->tasks = tasks;
    tasks[results->tasks_count] = (struct results_task){.name = name};
    return &tasks[results->tasks_count++];
}

void reader_add(struct reader *reader, struct results_task *task, const char *name,
                const char *group, const char *written)
{
    struct results_metric metric = {.name = name, .group = group};
    char number[NUMBER_TEXT_SIZE];

    if (!number_parse(written, &metric.kind, number))
        reader_fail(reader, TALLY_E_INVALID,
                    "the value of %.128s is '%.60s', which is not a number", name, written);
    if (task == NULL || !count_value(reader)) return;
    if (reader_word_in("overall all", group)) metric.group = "";
    metric.number = reader_text(reader, "%s", number);
    struct results_metric *metrics = reader_allocated(
        reader, arena_grow(reader->arena, task->metrics, task->metrics_count, sizeof metric));

    if (metrics == NULL) return;
    task->metrics = metrics;
    metrics[task->metrics_count++] = metric;
}

static int compare_metrics(const void *first, const void *second)
{
    const struct results_metric *a = first, *b = second;
    const int order = strcmp(a->name, b->name);

    return order != 0 ? order : strcmp(a->group, b->group);
}

void reader_finish_task(struct reader *reader, struct results_task *task)
{
    const struct results_metric *metrics = task->metrics;
    struct hash_state names;

    if (task->metrics_count > 0)
        qsort(task->metrics, task->metrics_count, sizeof *metrics, compare_metrics);
    hash_begin(&names);
    element_hash_text(&names, "tally/tests/names/1");
    for (uint32_t i = 0; i < task->metrics_count; i++) {
        if (i == 0 || strcmp(metrics[i - 1].name, metrics[i].name) != 0)
            element_hash_text(&names, metrics[i].name);
        else if (compare_metrics(&metrics[i - 1], &metrics[i]) == 0)
            reader_fail(reader, TALLY_E_INVALID, "it has several values of %.128s%s%.128s; %s",
                        metrics[i].name, metrics[i].group[0] == '\0' ? "" : " for ",
                        metrics[i].group,
                        reader->select != NULL
                            ? "select each name once"
                            : "keep one, or tell them apart in a column named 'group', in "
                              "which 'overall', 'all' and an empty cell mean the same");
    }
    task->digest_weak = hash_is_zero(&task->digest);
    if (task->digest_weak) hash_finish(&names, &task->digest);
}

void reader_finish(struct reader *reader)
{
    struct results *results = reader->results;
    bool any = false;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < results->tasks_count; i++) {
        reader_finish_task(reader, &results->tasks[i]);
        any |= results->tasks[i].metrics_count > 0 || results->tasks[i].incomplete != NULL;
    }
    if (!any)
        reader_fail(reader, TALLY_E_INVALID,
                    "it contains no metrics; a table needs the columns 'metric' and 'value', "
                    "and JSON needs members such as {\"accuracy\": 0.93}");
}
