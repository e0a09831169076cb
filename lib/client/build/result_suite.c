#include "client/build/result_suite.h"

#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/build/workflow.h"
#include "formats/event/event_types.h"

enum { NAMES_SIZE = 700, SUITE_SIZE = LIMIT_NAME_SIZE + 1, HASH_DIGITS = 8, SHOWN_SIZE = 61 };

static const char kept[] = "abcdefghijklmnopqrstuvwxyz0123456789._";
static const char inspect_evals[] = "inspect_evals/";

/* ---- names --------------------------------------------------------------------------- */

static char character_of(char c)
{
    if (c >= 'A' && c <= 'Z') return (char)(c - 'A' + 'a');
    return strchr(kept, c) == NULL ? '-' : c;
}

static const char *last_part(const char *name)
{
    const char *slash = strrchr(name, '/');

    return slash == NULL ? name : slash + 1;
}

/* "inspect_evals/GPQA Diamond" is gpqa-diamond. */
static const char *usual_suite(const char *name, char to[SUITE_SIZE])
{
    (void)snprintf(to, SUITE_SIZE, "%s", last_part(name));
    for (char *c = to; *c != '\0'; c++) *c = character_of(*c);
    return to;
}

/* "x/test" is x-test, followed by digits that depend on the exact name. */
static const char *distinct_suite(const char *name, char to[SUITE_SIZE])
{
    struct tally_hash hash;
    size_t size = 0;

    for (const char *at = name; *at != '\0' && size < LIMIT_NAME_SIZE - HASH_DIGITS - 1; at++) {
        const char c = character_of(*at);

        if (c != '-' || (size > 0 && to[size - 1] != '-')) to[size++] = c;
    }
    while (size > 0 && to[size - 1] == '-') size--;
    hash_sha256(name, strlen(name), &hash);
    (void)snprintf(to + size, SUITE_SIZE - size, "%s-%02x%02x%02x%02x",
                   size == 0 ? "suite" : "", hash.bytes[0], hash.bytes[1], hash.bytes[2],
                   hash.bytes[3]);
    return to;
}

static bool has_own_prefix(const char *name)
{
    const size_t size = (size_t)(last_part(name) - name);

    return size > 0 &&
           (size != strlen(inspect_evals) || strncmp(name, inspect_evals, size) != 0);
}

/* Returns whether the usual suite identifies the name, whatever other files contain. In a
 * tool's file a prefix is a package, and ":" and "|" separate the parts of a name. */
static bool keeps_meaning(const struct results *results, const char *name)
{
    const bool of_tool = results->format != RESULTS_JSON && results->format != RESULTS_TABLE;
    const char *last = last_part(name);
    char suite[SUITE_SIZE];

    if (strlen(last) > LIMIT_NAME_SIZE || !event_segment_valid(usual_suite(name, suite)))
        return false;
    if (last[0] == ' ' || last[strlen(last) - 1] == ' ') return false;
    for (const char *c = last; *c != '\0'; c++)
        if (character_of(*c) == '-' && strchr(of_tool ? " -:|" : " -", *c) == NULL)
            return false;
    return !has_own_prefix(name) ||
           (of_tool && strlen(suite) > 2 &&
            !workflow_word_in("test tests dev val validation train eval task main default all",
                              suite));
}

/* The name under which --suite selects a task. */
static const char *suite_of(const struct results *results, uint32_t index, char to[SUITE_SIZE])
{
    const char *name = results->tasks[index].name;
    bool usual = keeps_meaning(results, name);
    char other[SUITE_SIZE];

    if (usual && strcmp(usual_suite(name, to), name) == 0) return to;
    for (uint32_t i = 0; usual && i < results->tasks_count; i++)
        usual = i == index || strcmp(usual_suite(results->tasks[i].name, other), to) != 0;
    return usual ? to : distinct_suite(name, to);
}

/* Returns a task's name for a message, which must have no control characters. */
static const char *shown(const char *name, char to[LIMIT_METRIC_NAME_SIZE + 1])
{
    bool plain = strlen(name) < SHOWN_SIZE && bytes_utf8(name, strlen(name));

    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++)
        plain &= *c >= ' ' && *c != 0x7f && *c != 0xe2 && (*c != 0xc2 || c[1] >= 0xa0);
    if (plain) return name;
    (void)result_name_encode(name, to);
    return to;
}

/* ---- selecting ----------------------------------------------------------------------- */

static bool is_usual(const struct results_task *task, const char *wanted)
{
    char suite[SUITE_SIZE];

    return strcmp(wanted, usual_suite(task->name, suite)) == 0;
}

static bool resembles(const struct results_task *task, const char *wanted)
{
    char suite[SUITE_SIZE];

    return is_usual(task, wanted) || strstr(distinct_suite(task->name, suite), wanted) != NULL;
}

/* Lists the tasks that resemble --suite, so that each task of a long list can be found. */
static enum tally_err list_tasks(const struct result_values *values)
{
    const struct results *results = &values->results;
    char names[NAMES_SIZE], suite[SUITE_SIZE], written[LIMIT_METRIC_NAME_SIZE + 1];
    struct text text = text_begin(names, sizeof names);
    uint32_t more = 0;
    bool filter = false;

    for (uint32_t i = 0; values->suite != NULL && !filter && i < results->tasks_count; i++)
        filter = resembles(&results->tasks[i], values->suite);
    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];

        if (filter && !resembles(task, values->suite)) continue;
        if (text.at + 2 * sizeof suite + sizeof written >= sizeof names) {
            more++;
            continue;
        }
        text_put(&text, "%s%s", text.at == 0 ? "" : ", ", suite_of(results, i, suite));
        if (!is_usual(task, suite)) text_put(&text, " (for '%s')", shown(task->name, written));
    }
    if (more > 0) text_put(&text, " and %u more", more);
    if (values->suite != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "--suite=%.64s does not select one of the tasks in %s%s: %s",
                             values->suite, values->path, filter ? "; these are similar" : "",
                             names);
    if (results->choice != NULL)
        return context_failf(values->context, TALLY_E_INVALID,
                             "%s: %s; select the result of this version with --suite=TASK: %s",
                             values->path, results->choice, names);
    return context_failf(
        values->context, TALLY_E_INVALID,
        "%s has %u tasks; run the command for each of them with --suite=TASK: %s", values->path,
        results->tasks_count, names);
}

enum tally_err result_suite_find(const struct result_values *values, uint32_t *ret_index)
{
    const struct results *results = &values->results;
    const char *wanted = values->suite;
    uint32_t found = 0;

    for (uint32_t i = 0; i < results->tasks_count; i++) {
        const struct results_task *task = &results->tasks[i];
        char suite[SUITE_SIZE];

        if (results->tasks_count == 1 ||
            (wanted != NULL && (strcmp(wanted, task->name) == 0 ||
                                strcmp(wanted, distinct_suite(task->name, suite)) == 0))) {
            *ret_index = i;
            return TALLY_OK;
        }
        if (wanted == NULL ? task->covers_all : is_usual(task, wanted)) {
            *ret_index = i;
            found++;
        }
    }
    return found == 1 ? TALLY_OK : list_tasks(values);
}

enum tally_err result_values_suite(const struct result_values *values, const char *unnamed,
                                   char ret_suite[LIMIT_NAME_SIZE + 1])
{
    const struct results *results = &values->results;
    const char *name = values->task->name;
    char usual[SUITE_SIZE], written[LIMIT_METRIC_NAME_SIZE + 1];

    if (name[0] == '\0') {
        (void)usual_suite(unnamed, ret_suite);
        return TALLY_OK;
    }
    if (!is_usual(values->task,
                  suite_of(results, (uint32_t)(values->task - results->tasks), ret_suite)))
        return context_failf(values->context, TALLY_E_INVALID,
                             "the task '%s' in %s would share the suite '%s' with other names; "
                             "choose its suite with --suite, such as --suite=%s",
                             shown(name, written), values->path, usual_suite(name, usual),
                             ret_suite);
    if (has_own_prefix(name))
        context_note(values->context,
                     "the task '%s' is recorded as the suite %s; if another package has a task "
                     "of that name, choose a suite with --suite",
                     shown(name, written), ret_suite);
    return TALLY_OK;
}
