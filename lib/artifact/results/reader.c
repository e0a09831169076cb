/* The helpers that the parsers of result files share: numbers, metrics, JSON values and
 * --select.
 *
 * - The first error is permanent, and its message is printable ASCII.
 * - A number stays decimal text, and nothing here depends on the locale.
 * - A finished task has a digest, and its metrics are sorted and unique by name and group.
 * - The members of an object are sorted and unique, so element_get() can search them.
 * - The arena limits the memory, and reader->scanned limits the time. */
#include "artifact/results/reader.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "artifact/object.h"
#include "base/text/text.h"
#include "crypto/hash.h"

/* ---- numbers --------------------------------------------------------------------------- */

enum { DIGITS_EXACT = 18, DIGITS_MAX = 60, EXPONENT_DIGITS_MAX = 4 };

static const char decimal_digits[] = "0123456789";

/* The number is digits * 10^exponent. */
struct scientific {
    char digits[DIGITS_MAX + 1];
    int count, exponent;
};

static double double_of(const struct scientific *number)
{
    char text[NUMBER_TEXT_SIZE];

    (void)snprintf(text, sizeof text, "%se%d", number->digits, number->exponent);
    return strtod(text, NULL);
}

/* Rounds a double to `count` significant digits. Infinity has no digits. */
static struct scientific round_double(double value, int count)
{
    struct scientific number = {0};
    char text[NUMBER_TEXT_SIZE];
    const char *at = text;

    (void)snprintf(text, sizeof text, "%.*e", count - 1, value);
    for (; *at != 'e' && *at != '\0'; at++)
        if (*at >= '0' && *at <= '9') number.digits[number.count++] = *at;
    if (*at == 'e') number.exponent = (int)strtol(at + 1, NULL, 10) - (count - 1);
    return number;
}

/* numpy.savetxt() writes 0.93 as 9.300000000000000488e-01, which has more digits than a metric.
 * If the digits are those of a double, use the shortest text of the same double. */
static void shorten(struct scientific *number)
{
    const double value = double_of(number);
    const struct scientific again = round_double(value, number->count);

    if (strcmp(again.digits, number->digits) != 0 || again.exponent != number->exponent) return;
    for (int count = 1; count < DIGITS_EXACT; count++) {
        *number = round_double(value, count);
        const double parsed = double_of(number);

        if (parsed <= value && parsed >= value) return;
    }
}

/* Parses an unsigned number and returns the text after it, or NULL. */
static const char *scan_number(const char *at, struct scientific *number)
{
    bool fraction = false, any = false;

    for (; (*at >= '0' && *at <= '9') || (*at == '.' && !fraction); at++) {
        if (*at == '.') {
            fraction = true;
            continue;
        }
        any = true;
        number->exponent -= fraction ? 1 : 0;
        if (number->count == DIGITS_MAX) return NULL;
        if (number->count > 0 || *at != '0') number->digits[number->count++] = *at;
    }
    if (!any) return NULL;
    if (*at != 'e' && *at != 'E') return at;
    const char *power = at + (at[1] == '-' || at[1] == '+' ? 2 : 1);
    const size_t size = strspn(power, decimal_digits);

    if (size == 0 || size > EXPONENT_DIGITS_MAX) return NULL;
    number->exponent += (int)strtol(at + 1, NULL, 10);
    return power + size;
}

struct number number_parse(const char *written)
{
    const char *at = written + strspn(written, " ");
    const bool minus_sign = strncmp(at, "\xe2\x88\x92", 3) == 0; /* U+2212 */
    const bool minus = minus_sign || *at == '-';
    const struct number invalid = {.kind = RESULTS_MISSING};
    struct number parsed = {.valid = true, .kind = RESULTS_MISSING};
    struct scientific number = {0};

    if (strlen(written) >= NUMBER_TEXT_SIZE) return invalid;
    memcpy(parsed.text, written, strlen(written) + 1);
    if (*at == '\0' || reader_word_in("n/a na #n/a <na> null none -", at)) return parsed;
    at += minus_sign ? 3 : minus || *at == '+' ? 1 : 0;
    parsed.kind = RESULTS_NOT_FINITE;
    if (reader_word_in("nan inf infinity #div/0! #num! \xe2\x88\x9e", at)) return parsed;
    at = scan_number(at, &number);
    if (at == NULL) return invalid;
    at += strspn(at, " ");
    const bool percent = *at == '%';

    if (at[percent ? 1 : 0] != '\0') return invalid;
    if (number.count > DIGITS_EXACT) shorten(&number);
    parsed.kind = RESULTS_FINITE;
    /* Trailing zeros depend on how the file was saved, and do not change the value. */
    for (; number.count > 0 && number.digits[number.count - 1] == '0'; number.exponent++)
        number.digits[--number.count] = '\0';
    number.exponent -= percent ? 2 : 0;
    for (; number.exponent > 0 && number.count + number.exponent <= DIGITS_EXACT;
         number.exponent--)
        number.digits[number.count++] = '0';
    if (number.digits[0] == '\0' || number.digits[0] == '0')
        (void)snprintf(parsed.text, NUMBER_TEXT_SIZE, "0");
    else
        (void)snprintf(parsed.text, NUMBER_TEXT_SIZE, "%s%se%d", minus ? "-" : "",
                       number.digits, number.exponent);
    return parsed;
}

/* ---- errors, remarks and metrics ------------------------------------------------------- */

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

const char *reader_remark(struct reader *reader, const char *text)
{
    char copy[RESULTS_WHY_SIZE];

    (void)snprintf(copy, sizeof copy, "%s", text);
    return reader_text(reader, "%s", printable(copy));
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

void *reader_zalloc(struct reader *reader, size_t count, size_t size)
{
    return reader_allocated(reader, arena_zalloc(reader->arena, count, size));
}

const char *reader_text(struct reader *reader, const char *format, ...)
{
    char text[1024];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    const char *copy = reader_allocated(reader, arena_strdup(reader->arena, text));

    return copy == NULL ? "" : copy;
}

bool reader_word_in(const char *words, const char *text)
{
    return text_word_in(words, text, strlen(text));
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
    READER_APPEND(reader, results->tasks, results->tasks_count,
                  (struct results_task){.name = name});
    return reader->err == TALLY_OK ? &results->tasks[results->tasks_count - 1] : NULL;
}

void reader_add(struct reader *reader, struct results_task *task, const char *name,
                const char *group, const char *written)
{
    const struct number number = number_parse(written);
    struct results_metric metric = {.name = name, .group = group, .kind = number.kind};

    if (!number.valid && !reader->allows_gaps)
        reader_fail(reader, TALLY_E_INVALID,
                    "the value of %.128s is '%.60s', which is not a number", name, written);
    if (task == NULL || !count_value(reader)) return;
    if (reader_word_in("overall all", group)) metric.group = "";
    metric.number = reader_text(reader, "%s", number.text);
    READER_APPEND(reader, task->metrics, task->metrics_count, metric);
}

static int compare_metrics(const void *first, const void *second)
{
    const struct results_metric *a = first, *b = second;
    const int order = strcmp(a->name, b->name);

    return order != 0 ? order : strcmp(a->group, b->group);
}

static void finish_task(struct reader *reader, struct results_task *task)
{
    const struct results_metric *metrics = task->metrics;

    if (task->metrics_count > 0)
        qsort(task->metrics, task->metrics_count, sizeof *metrics, compare_metrics);
    struct hash_state names = element_hash_begin("tally/tests/names/1");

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
                              "which 'overall', 'all' and an empty cell mean the "
                              "same; " TABLE_ATTRIBUTES_ADVICE);
    }
    task->digest_weak = hash_is_zero(&task->digest);
    if (task->digest_weak) hash_finish(&names, &task->digest);
}

void reader_finish(struct reader *reader)
{
    struct results *results = reader->results;
    bool any = false;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < results->tasks_count; i++) {
        finish_task(reader, &results->tasks[i]);
        any |= results->tasks[i].metrics_count > 0 || results->tasks[i].incomplete != NULL;
    }
    if (!any)
        reader_fail(reader, TALLY_E_INVALID,
                    "it contains no metrics; a table needs the columns 'metric' and 'value', "
                    "and JSON needs members such as {\"accuracy\": 0.93}");
}

/* ---- JSON values ----------------------------------------------------------------------- */

/* Gives access to the values of a JSON document one level at a time, so that large parts that
 * nobody needs take no memory. It accepts the bare NaN and Infinity that Python writes. */

/* Each level of nesting is another pass over its content. */
static const uint64_t scanned_max = 3 * (uint64_t)RESULTS_UNPACKED_SIZE_MAX;

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct element *)a)->key, ((const struct element *)b)->key);
}

static const char *decode_string(struct reader *reader, struct bytes written)
{
    if (written.size == 0) return "";
    const char *text = object_string(written, reader->arena);

    if (text == NULL) (void)reader_allocated(reader, NULL);
    return text == NULL ? "" : text;
}

static void fail_syntax(struct reader *reader, const struct json_scan *scan)
{
    size_t line = 1;

    for (size_t i = 0; i < scan->at && i < scan->size; i++)
        line += scan->data[i] == '\n' ? 1 : 0;
    if (!bytes_utf8(scan->data, scan->size))
        reader_fail(reader, TALLY_E_INVALID, "it is not valid UTF-8; save it as UTF-8");
    reader_fail(reader, TALLY_E_INVALID, "it is not valid JSON: %s line %zu",
                scan->depth >= JSON_SCAN_DEPTH ? "it is nested too deeply in"
                : scan->at >= scan->size       ? "it ends too early, in"
                                               : "there is a syntax error in",
                line);
}

void element_sort(struct elements object)
{
    if (object.count > 0) qsort(object.items, object.count, sizeof *object.items, compare_keys);
}

static void sort_members(struct reader *reader, struct elements object)
{
    element_sort(object);
    for (uint32_t i = 1; i < object.count; i++)
        if (compare_keys(&object.items[i - 1], &object.items[i]) == 0)
            reader_fail(reader, TALLY_E_INVALID,
                        "an object has the key '%.128s' twice; keep one of them",
                        object.items[i].key);
}

struct elements element_open_document(struct reader *reader, struct bytes json)
{
    struct json_scan scan = object_scan(json);
    struct elements values = {0};
    struct json_item item;

    reader->scanned += json.size;
    if (reader->scanned > scanned_max)
        reader_fail(reader, TALLY_E_TOO_LARGE, "it has too much deeply nested JSON");
    const enum json_kind outer = json_scan_next(&scan, &item);
    const bool valid = outer == JSON_KIND_OBJECT || outer == JSON_KIND_ARRAY;

    while (valid && reader->err == TALLY_OK && object_next(&scan, &item))
        READER_APPEND(reader, values.items, values.count,
                      (struct element){item.kind, decode_string(reader, item.key), item.text});
    if (reader->err == TALLY_OK && (!valid || json_scan_next(&scan, &item) != JSON_KIND_DONE))
        fail_syntax(reader, &scan);
    if (reader->err == TALLY_OK && outer == JSON_KIND_OBJECT) sort_members(reader, values);
    return reader->err == TALLY_OK ? values : (struct elements){0};
}

struct elements element_open(struct reader *reader, struct element value)
{
    return value.kind == JSON_KIND_OBJECT || value.kind == JSON_KIND_ARRAY
               ? element_open_document(reader, value.text)
               : (struct elements){0};
}

uint32_t element_index(struct elements object, const char *key)
{
    const struct element wanted = {.key = key};

    if (object.count == 0) return 0;
    const struct element *found =
        bsearch(&wanted, object.items, object.count, sizeof wanted, compare_keys);

    return found == NULL ? object.count : (uint32_t)(found - object.items);
}

struct element element_get(struct elements object, const char *key)
{
    const uint32_t index = element_index(object, key);

    return index < object.count ? object.items[index] : (struct element){0};
}

struct elements element_enter(struct reader *reader, struct elements object, const char *key)
{
    return element_open(reader, element_get(object, key));
}

const char *element_text(struct reader *reader, struct element value)
{
    return value.kind == JSON_KIND_STRING || value.kind == JSON_KIND_NUMBER
               ? decode_string(reader, value.text)
               : "";
}

const char *element_text_in(struct reader *reader, struct elements object, const char *key)
{
    return element_text(reader, element_get(object, key));
}

uint64_t element_count(struct reader *reader, struct elements object, const char *key)
{
    return strtoull(element_text_in(reader, object, key), NULL, 10);
}

bool element_is_set(struct element value)
{
    return value.kind != JSON_KIND_BAD && value.kind != JSON_KIND_NULL &&
           value.kind != JSON_KIND_FALSE;
}

bool element_has(struct elements object, const char *key)
{
    return element_is_set(element_get(object, key));
}

void element_hash_text(struct hash_state *state, const char *text)
{
    hash_update(state, text, strlen(text) + 1);
}

struct hash_state element_hash_begin(const char *domain)
{
    struct hash_state state;

    hash_begin(&state);
    if (domain != NULL) element_hash_text(&state, domain);
    return state;
}

/* Python writes a function as "<function f at 0x7f3a5c>", with a new address in each run. */
static void hash_string(struct hash_state *state, const char *text)
{
    for (const char *at; (at = strstr(text, " at 0x")) != NULL;) {
        const char *end = at + 6 + strspn(at + 6, "0123456789abcdefABCDEF");

        hash_update(state, text, (size_t)((*end == '>' ? at : end) - text));
        text = end;
    }
    element_hash_text(state, text);
}

static void hash_items(struct reader *reader, struct hash_state *state, struct element value,
                       const char *without)
{
    const struct elements items = element_open(reader, value);
    const bool is_object = value.kind == JSON_KIND_OBJECT;

    hash_update(state, is_object ? "{" : "[", 1);
    for (uint32_t i = 0; i < items.count; i++) {
        const struct element item = items.items[i];

        if (is_object && (item.kind == JSON_KIND_NULL || reader_word_in(without, item.key)))
            continue;
        if (is_object) {
            hash_update(state, "k", 1);
            element_hash_text(state, item.key);
        }
        element_hash(reader, state, item, without);
    }
    hash_update(state, is_object ? "}" : "]", 1);
}

void element_hash(struct reader *reader, struct hash_state *state, struct element value,
                  const char *without)
{
    const char *text = element_text(reader, value);

    if (value.kind == JSON_KIND_OBJECT || value.kind == JSON_KIND_ARRAY) {
        hash_items(reader, state, value, without);
    } else if (value.kind == JSON_KIND_STRING) {
        hash_update(state, "s", 1);
        hash_string(state, text);
    } else if (value.kind == JSON_KIND_NUMBER) {
        const struct number number = number_parse(text);

        hash_update(state, "d", 1);
        element_hash_text(state, number.valid ? number.text : text);
    } else if (value.kind == JSON_KIND_TRUE) {
        hash_update(state, "t", 1);
    } else {
        hash_update(state, value.kind == JSON_KIND_FALSE ? "f" : "n", 1);
    }
}

void element_digest(struct reader *reader, struct element value, struct tally_hash *ret_digest)
{
    struct hash_state state = element_hash_begin(NULL);

    element_hash(reader, &state, value, "");
    hash_finish(&state, ret_digest);
}

bool element_equal(struct reader *reader, struct element a, struct element b)
{
    struct tally_hash first, second;

    element_digest(reader, a, &first);
    element_digest(reader, b, &second);
    return hash_equal(&first, &second);
}

void element_hash_members(struct reader *reader, struct hash_state *state,
                          struct elements object, const char *keys, const char *without)
{
    for (uint32_t i = 0; i < object.count; i++) {
        const struct element item = object.items[i];

        if (item.kind == JSON_KIND_NULL || !reader_word_in(keys, item.key)) continue;
        element_hash_text(state, item.key);
        element_hash(reader, state, item, without);
    }
    element_hash_text(state, "");
}

uint32_t element_hash_distinct(struct tally_hash *digests, uint32_t count)
{
    uint32_t distinct = 0;

    if (count > 0) qsort(digests, count, sizeof *digests, hash_compare);
    for (uint32_t i = 0; i < count; i++)
        distinct += i == 0 || !hash_equal(&digests[i - 1], &digests[i]) ? 1 : 0;
    return distinct;
}

void element_hash_set(struct hash_state *state, struct tally_hash *digests, uint32_t count)
{
    if (count > 0) qsort(digests, count, sizeof *digests, hash_compare);
    for (uint32_t i = 0; i < count; i++)
        if (i == 0 || !hash_equal(&digests[i - 1], &digests[i]))
            hash_update(state, digests[i].bytes, sizeof digests[i].bytes);
}

/* ---- the files of tools ---------------------------------------------------------------- */

void tool_begin(struct reader *reader, const char *name, const char *version)
{
    reader->results->format = RESULTS_TOOL;
    reader->results->certain = true;
    reader->results->tool =
        version[0] == '\0' ? name : reader_text(reader, "%s %.60s", name, version);
}

double tool_real(const char *written)
{
    const struct number number = number_parse(written);

    /* The parsed form has no decimal point, so the locale does not matter. */
    return number.kind == RESULTS_FINITE ? strtod(number.text, NULL) : (double)NAN;
}

double tool_member(struct reader *reader, struct elements object, const char *key)
{
    return tool_real(element_text_in(reader, object, key));
}

uint64_t tool_count(double value)
{
    return value >= 0 && value <= 0x1p53 && (double)(uint64_t)value >= value ? (uint64_t)value
                                                                             : 0;
}

const char *tool_number(struct reader *reader, double value)
{
    char text[NUMBER_TEXT_SIZE];

    if (!isfinite(value)) return "NaN";
    /* number_parse() shortens an expansion of this length. */
    (void)snprintf(text, sizeof text, "%+.24e", value);
    return reader_text(reader, "%.2s.%s", text, text + 2 + strcspn(text + 2, "0123456789"));
}

const char *tool_public_name(const char *name)
{
    return strstr(name, "://") != NULL || strpbrk(name, " ?=&") != NULL ? "" : name;
}

struct reader tool_begin_record(struct reader *reader, struct arena **scratch)
{
    if (*scratch == NULL && arena_open(RESULTS_MEMORY_MAX, scratch) != TALLY_OK)
        (void)reader_allocated(reader, NULL);
    struct reader record = *reader;

    if (*scratch != NULL) {
        arena_reset(*scratch);
        record.arena = *scratch;
    }
    return record;
}

void tool_end_record(struct reader *reader, const struct reader *record)
{
    if (reader->err == TALLY_OK) reader->err = record->err;
    reader->scanned = record->scanned;
}

const char *model_name_or_none(const char *text)
{
    const char *url = strstr(text, "://");

    return strpbrk(text, "<\n") != NULL || (url != NULL && strpbrk(url, "@?") != NULL) ? ""
                                                                                       : text;
}

/* ---- applying --select to a task ------------------------------------------------------- */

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

/* Returns a name that the selector selects if case is ignored. Returns NULL if there is none,
 * or if the task has the selector in several spellings. */
static const char *in_other_case(const struct results_task *task, const char *at, size_t size)
{
    const char *found = NULL;

    for (uint32_t i = 0; size > 0 && i < task->metrics_count; i++) {
        const char *name = task->metrics[i].name;

        if (strncasecmp(at, name, size) != 0 || strchr("/,", name[size]) == NULL) continue;
        if (found != NULL && strncmp(found, name, size) != 0) return NULL;
        found = name;
    }
    return found;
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
static const char *keep_selected(struct reader *reader, const struct results_task *task,
                                 const char *at, struct results_task *kept)
{
    const char *name = longest_selector(task, at) > 0 ? NULL : selector_name(reader, &at);
    size_t size = longest_selector(task, at);
    const char *selector = at;

    if (size == 0) {
        size = strcspn(at, ",");
        selector = in_other_case(task, at, size);
        if (name == NULL) name = reader_text(reader, "%.*s", (int)size, at);
    }
    if (selector == NULL) {
        fail_unknown(reader, task, at);
        return at;
    }
    for (uint32_t i = 0; reader->err == TALLY_OK && i < task->metrics_count; i++) {
        const struct results_metric *metric = &task->metrics[i];

        if (!selects(selector, size, metric->name)) continue;
        reader_add(reader, kept,
                   name == NULL ? metric->name
                                : reader_text(reader, "%s%s", name, metric->name + size),
                   metric->group, metric->number);
        if (reader->err == TALLY_OK)
            kept->metrics[kept->metrics_count - 1].former_group = metric->former_group;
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
        at = keep_selected(&reader, task, at, &kept);
        if (*at == '\0') break;
    }
    finish_task(&reader, &kept);
    if (reader.err == TALLY_OK) *task = kept;
    return reader.err;
}
