/* Parses JSON that no known tool wrote, and interprets the names in such JSON and in tables.
 *
 * Tally's own forms are an object with "metrics", a flat object of numbers, and a list of
 * records, which is read as a table. Of other JSON it takes only what --select names, by paths
 * such as "results/sums/acc" or "runs/0/f1"; without --select the error lists some paths.
 *
 * These files do not define what their numbers mean, so sample counts, settings and signs of
 * an incomplete run are recognised by their names. */
#include "artifact/results/reader.h"

#include <stdlib.h>

#include "artifact/object.h"
#include "base/text/text.h"

/* ---- names of counts, settings and limits ---------------------------------------------- */

static const char own_members[] = "suite tool tests incomplete groups";

static const char limits[] =
    "limit max_samples max_eval_samples max_test_samples max_predict_samples max_examples "
    "max_instances max_eval_instances sample_limit limit_samples";

static const char failures[] = "error crashed aborted killed interrupted timeout";
/* These states of a run can also be categories of the data. */
static const char ambiguous[] = "cancelled canceled started running partial incomplete";

bool plain_is_count(const char *name)
{
    return reader_word_in("n count support samples n_samples num_samples sample_count "
                          "sample_size eval_samples n_examples num_examples anzahl",
                          name);
}

bool plain_is_setting(const char *name)
{
    return reader_word_in(limits, name) || strncmp(name, "Unnamed: ", 9) == 0 ||
           reader_word_in("seed random_seed random_state epoch epochs num_epochs "
                          "num_train_epochs step global_step max_steps batch_size "
                          "eval_batch_size lr learning_rate weight_decay num_fewshot n_shot "
                          "temperature top_p max_tokens max_new_tokens max_length timestamp "
                          "version schema_version model id run_id job_id index level_0",
                          name);
}

bool plain_whole_number(const char *written, uint64_t *ret_number)
{
    const struct number number = number_parse(written);
    const char *end = number.text + strspn(number.text, "0123456789");

    if (number.kind != RESULTS_FINITE || (*end != '\0' && strcmp(end, "e0") != 0)) return false;
    *ret_number = strtoull(number.text, NULL, 10);
    return true;
}

/* A table may write a number with a decimal comma, or with separators between thousands. */
static bool is_positive(const char *value)
{
    const char first = value[strspn(value, "0., ")];
    const char *end = value + strspn(value, "0123456789., ");

    if ((end[0] == 'E' || end[0] == 'e') && end[1] == '-') end += 2;
    return tool_real(value) > 0 ||
           (first >= '1' && first <= '9' && end[strspn(end, "0123456789., Ee+")] == '\0');
}

const char *plain_sign(struct reader *reader, const char *name, const char *value)
{
    if (reader_word_in(limits, name) && is_positive(value))
        return reader_text(reader, "'%s' is set, which limits the number of samples", name);
    if ((reader_word_in("partial dry_run fast_dev_run interrupted aborted incomplete", name) &&
         reader_word_in("true", value)) ||
        (reader_word_in("complete completed finished", name) &&
         reader_word_in("false", value)) ||
        (reader_word_in("status state", name) &&
         (reader_word_in(failures, value) || reader_word_in(ambiguous, value))))
        return reader_text(reader, "'%s' is '%s'", name, value);
    return NULL;
}

void plain_add_state(struct plain_states *states, const char *value)
{
    states->of_runs |=
        reader_word_in(failures, value) ||
        reader_word_in("ok done success succeeded complete completed finished passed failed",
                       value);
    states->of_data |= value[0] != '\0' && !reader_word_in(ambiguous, value);
}

const char *plain_row_sign(struct reader *reader, const char *name, const char *value,
                           struct plain_states states)
{
    const bool is_category =
        states.of_data && !states.of_runs && reader_word_in(ambiguous, value);

    return is_category || reader_word_in("limit", name) ? NULL
                                                        : plain_sign(reader, name, value);
}

void plain_count(struct results_task *task, uint64_t count)
{
    if (count == 0)
        task->incomplete = "it has no samples";
    else if (task->samples == 0 || count < task->samples)
        task->samples = count;
}

void plain_model(struct reader *reader, const char *model)
{
    if (strchr(model, '=') == NULL && strstr(model, "://") == NULL)
        reader->results->model = model;
}

/* The counts of groups are not added up, because groups can overlap. */
void plain_interpret(struct reader *reader)
{
    const struct results *results = reader->results;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < results->tasks_count; i++) {
        struct results_task *task = &results->tasks[i];

        for (uint32_t j = 0; j < task->metrics_count; j++) {
            struct results_metric *metric = &task->metrics[j];
            uint64_t count = 0;

            metric->is_setting =
                !results->certain && reader->select == NULL && plain_is_setting(metric->name);
            if (task->incomplete == NULL)
                task->incomplete = plain_sign(reader, metric->name, metric->number);
            if (metric->group[0] == '\0' && plain_is_count(metric->name) &&
                plain_whole_number(metric->number, &count))
                plain_count(task, count);
        }
    }
}

/* ---- adding the numbers of an object --------------------------------------------------- */

static bool is_value(struct reader *reader, struct element item)
{
    const char *text = item.kind == JSON_KIND_STRING ? element_text(reader, item) : "";

    return item.kind == JSON_KIND_NUMBER || item.kind == JSON_KIND_NULL ||
           number_parse(text).kind != RESULTS_MISSING;
}

void plain_add_members(struct reader *reader, const char *suite, struct elements object,
                       const char *prefix, const char *group, bool strict)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < object.count; i++) {
        const struct element item = object.items[i];

        if (!strict && prefix[0] == '\0' && reader_word_in(own_members, item.key)) continue;
        const char *name = reader_text(reader, "%s%s", prefix, item.key);

        if (item.kind == JSON_KIND_OBJECT)
            plain_add_members(reader, suite, element_open(reader, item),
                              reader_text(reader, "%s/", name), group, strict);
        else if (is_value(reader, item) || (strict && item.kind == JSON_KIND_STRING))
            reader_add(reader, reader_task(reader, suite), name, group,
                       element_text(reader, item));
        else if (strcmp(name, "model") != 0 || reader->results->model[0] == '\0')
            reader_ignore(reader, name);
    }
}

/* ---- listing paths for an error -------------------------------------------------------- */

enum { LIST_SIZE = 300, LISTED_PER_OBJECT = 4, PATH_SIZE_MAX = 100, VISITS_MAX = 2000 };

struct listing {
    struct reader *reader;
    struct text text;
    const char *first; /* the path for the example, or NULL */
    uint32_t visits;
    bool all;  /* also list what looks like settings */
    bool more; /* some numbers are not listed */
};

static bool holds_settings(const char *key)
{
    return plain_is_setting(key) || text_begins(key, "config") ||
           reader_word_in("args arguments params parameters hyperparameters settings meta "
                          "metadata env environment versions tests",
                          key);
}

/* Lists only paths that can be typed between single quotes. */
static void list_path(struct listing *listing, const char *path)
{
    bool fits = listing->text.at + strlen(path) + 3 < listing->text.size;

    for (const char *c = path; *c != '\0'; c++) fits &= *c >= ' ' && *c <= '~' && *c != '\'';
    listing->more |= !fits;
    if (!fits) return;
    text_put(&listing->text, "%s%s", listing->first == NULL ? "" : ", ", path);
    if (listing->first == NULL || plain_is_count(listing->first)) listing->first = path;
}

static void list_items(struct listing *listing, struct elements items, bool is_array,
                       const char *prefix)
{
    struct reader *reader = listing->reader;
    uint32_t listed = 0;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < items.count; i++) {
        const struct element item = items.items[i];

        if (++listing->visits > VISITS_MAX || (is_array && i == 2)) {
            listing->more = true;
            return;
        }
        const char *path = is_array ? reader_text(reader, "%s%u", prefix, i)
                                    : reader_text(reader, "%s%s", prefix, item.key);

        if (strlen(path) > PATH_SIZE_MAX || (!is_array && item.key[0] == '\0') ||
            (!listing->all && holds_settings(item.key)) ||
            (item.kind == JSON_KIND_NUMBER && listed++ >= LISTED_PER_OBJECT))
            listing->more = true;
        else if (item.kind == JSON_KIND_NUMBER)
            list_path(listing, path);
        else
            list_items(listing, element_open(reader, item), item.kind == JSON_KIND_ARRAY,
                       reader_text(reader, "%s/", path));
    }
}

/* Fail with `cause`, some paths of the document, and an option that selects one of them. */
static void fail_with_paths(struct reader *reader, struct elements document, bool is_array,
                            const char *cause)
{
    char paths[LIST_SIZE];
    struct listing listing = {.reader = reader, .text = text_begin(paths, sizeof paths)};
    const char *option = reader->results->select_name;

    list_items(&listing, document, is_array, "");
    if (listing.first == NULL) {
        listing = (struct listing){.reader = reader, .text = listing.text, .all = true};
        list_items(&listing, document, is_array, "");
    }
    if (listing.first == NULL)
        reader_fail(reader, TALLY_E_INVALID, "%s; name the metrics with %s", cause, option);
    else
        reader_fail(reader, TALLY_E_INVALID,
                    "%s; name the metrics, as in %s%s'%s' (a path may name a whole "
                    "object, and NAME=PATH renames it). It has %s%s",
                    cause, option, option[0] == '-' ? "=" : " = ", listing.first, paths,
                    listing.more ? " and more" : "");
}

/* ---- signs of an incomplete run in objects --------------------------------------------- */

enum { SIGN_DEPTH_MAX = 3, SIGN_SIZE_MAX = 1024 * 1024 };

static const char *scalar_text(struct reader *reader, struct element item)
{
    if (item.kind == JSON_KIND_TRUE) return "true";
    return item.kind == JSON_KIND_FALSE ? "false" : element_text(reader, item);
}

/* Looks for a member that shows an incomplete run, also in settings that are nested. */
static const char *find_sign(struct reader *reader, struct elements items, uint32_t depth)
{
    const char *sign = NULL;

    for (uint32_t i = 0; reader->err == TALLY_OK && sign == NULL && i < items.count; i++) {
        const struct element item = items.items[i];

        if (reader_word_in("tests groups", item.key)) continue;
        if (item.kind != JSON_KIND_OBJECT)
            sign = plain_sign(reader, item.key, scalar_text(reader, item));
        else if (depth < SIGN_DEPTH_MAX && item.text.size <= SIGN_SIZE_MAX)
            /* Deeper inside "metrics", a "limit" is the threshold of one metric. */
            sign = find_sign(reader, element_open(reader, item),
                             reader_word_in("metrics", item.key) ? SIGN_DEPTH_MAX : depth + 1);
    }
    return sign;
}

/* Reads an object on a selected path as a row among its `siblings`. Nested objects may be other
 * runs or data, so only settings count. Errors in these unselected parts are discarded, because
 * they must not prevent the recording of a failure. */
static const char *record_sign(struct reader *reader, struct elements record,
                               struct elements siblings)
{
    if (element_get(record, "incomplete").kind == JSON_KIND_FALSE) return NULL;
    struct arena *scratch = NULL;
    struct reader trial = tool_begin_record(reader, &scratch);
    const char *sign = NULL;

    for (uint32_t i = 0; reader->err == TALLY_OK && sign == NULL && i < record.count; i++) {
        const struct element item = record.items[i];
        const char *value = scalar_text(&trial, item);
        const bool is_ambiguous =
            reader_word_in("status state", item.key) && reader_word_in(ambiguous, value);
        struct plain_states states = {0};

        for (uint32_t n = 0; is_ambiguous && !states.of_runs && n < siblings.count; n++)
            plain_add_state(
                &states,
                element_text_in(&trial, element_open(&trial, siblings.items[n]), item.key));
        if (item.kind != JSON_KIND_OBJECT || item.text.size > SIGN_SIZE_MAX)
            sign = plain_row_sign(reader, item.key, value, states);
        else if (reader_word_in("config args arguments settings", item.key))
            sign = find_sign(&trial, element_open(&trial, item), SIGN_DEPTH_MAX);
        trial.err = TALLY_OK;
    }
    if (sign != NULL) sign = reader_text(reader, "%s", sign);
    arena_close(scratch);
    return sign;
}

/* ---- selecting by path ----------------------------------------------------------------- */

/* Keys can contain "/" and commas, so the longest key that matches wins. */
static struct element follow_key(struct elements items, bool is_array, const char **at)
{
    struct element found = {0};
    size_t longest = 0;

    if (is_array) {
        uint64_t index = 0;

        for (; (*at)[longest] >= '0' && (*at)[longest] <= '9' && index < items.count; longest++)
            index = index * 10 + (uint64_t)((*at)[longest] - '0');
        if (longest > 0 && index < items.count && strchr("/,", (*at)[longest]) != NULL)
            found = items.items[index];
    }
    for (uint32_t i = 0; !is_array && i < items.count; i++) {
        const size_t size = strlen(items.items[i].key);

        if (size <= longest || strncmp(*at, items.items[i].key, size) != 0 ||
            strchr("/,", (*at)[size]) == NULL)
            continue;
        found = items.items[i];
        longest = size;
    }
    *at += longest;
    return found;
}

struct selection {
    struct element value;    /* absent if the document has no such path */
    struct elements members; /* of the value, if it is an object */
    const char *name;        /* the selector's NAME, or else its path */
    const char *incomplete;  /* why an object on the path shows an incomplete run, or NULL */
};

/* Follows the path that begins at *at, and advances *at only if it leads to a value. */
static struct selection follow_path(struct reader *reader, struct elements items, bool is_array,
                                    const char **at)
{
    struct selection to = {0};

    for (const char *rest = *at;; rest++) {
        to.value = follow_key(items, is_array, &rest);
        if (to.value.kind == JSON_KIND_BAD) return to;
        const bool is_last = *rest != '/', is_object = to.value.kind == JSON_KIND_OBJECT;

        if (is_object || !is_last) to.members = element_open(reader, to.value);
        if (is_object && to.incomplete == NULL)
            to.incomplete = record_sign(reader, to.members, items);
        if (is_last) {
            to.name = reader_text(reader, "%.*s", (int)(rest - *at), *at);
            *at = rest;
            return to;
        }
        items = to.members;
        is_array = !is_object;
    }
}

static struct selection resolve_selector(struct reader *reader, struct elements document,
                                         bool is_array, const char **at)
{
    struct selection found = follow_path(reader, document, is_array, at);
    const char *name = found.name == NULL ? selector_name(reader, at) : NULL;

    if (name == NULL) return found;
    found = follow_path(reader, document, is_array, at);
    found.name = name;
    return found;
}

/* Return whether the first of the selectors is a path in the document. */
static bool selects_path(struct reader *reader, struct elements document, bool is_array)
{
    const char *at = reader->select;

    return resolve_selector(reader, document, is_array, &at).value.kind != JSON_KIND_BAD;
}

/* Add the values that the selectors name to the task `suite`. */
static void add_selected(struct reader *reader, struct elements document, bool is_array,
                         const char *suite)
{
    reader->results->is_selected = true;
    for (const char *at = reader->select; reader->err == TALLY_OK; at++) {
        const char *selector = at;
        const struct selection found = resolve_selector(reader, document, is_array, &at);
        const int size = (int)(at - selector) + (int)strcspn(at, ",");
        struct results_task *task = reader_task(reader, suite);

        if (task == NULL) return;
        const uint32_t before = task->metrics_count;

        if (task->incomplete == NULL) task->incomplete = found.incomplete;
        if (found.value.kind == JSON_KIND_OBJECT)
            plain_add_members(reader, suite, found.members,
                              reader_text(reader, "%s/", found.name), "", false);
        else if (is_value(reader, found.value))
            reader_add(reader, task, found.name, "", element_text(reader, found.value));
        if (reader->err == TALLY_OK && task->metrics_count == before)
            fail_with_paths(reader, document, is_array,
                            reader_text(reader,
                                        "%s names '%.*s', which is neither a number nor an "
                                        "object of numbers in it",
                                        reader->results->select_name,
                                        size > PATH_SIZE_MAX ? PATH_SIZE_MAX : size, selector));
        if (*at == '\0') return;
    }
}

/* ---- records --------------------------------------------------------------------------- */

/* Adds the keys of a record that the header lacks. */
static void extend_header(struct reader *reader, struct table_row *header,
                          struct elements record)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < record.count; i++) {
        uint32_t column = 0;

        while (column < header->count &&
               strcmp(header->cells[column], record.items[i].key) != 0)
            column++;
        if (column < header->count) continue;
        if (column == RESULTS_COLUMNS_MAX)
            reader_fail(reader, TALLY_E_TOO_LARGE, "its records have more than %d keys",
                        RESULTS_COLUMNS_MAX);
        header->cells[header->count++] = record.items[i].key;
    }
}

static void add_records(struct reader *reader, const char *suite, struct elements list)
{
    const char *titles[RESULTS_COLUMNS_MAX + 1];
    struct table table = {.count = list.count + 1};

    if (list.count > RESULTS_VALUES_MAX)
        reader_fail(reader, TALLY_E_TOO_LARGE,
                    "it has more than %d records; use a file with only the aggregated metrics",
                    RESULTS_VALUES_MAX);
    table.rows = reader_zalloc(reader, table.count, sizeof *table.rows);
    if (reader->err != TALLY_OK || list.count == 0) return;
    table.rows[0] = (struct table_row){.cells = titles, .line = 1};
    for (uint32_t i = 0; reader->err == TALLY_OK && i < list.count; i++) {
        if (list.items[i].kind != JSON_KIND_OBJECT)
            reader_fail(reader, TALLY_E_INVALID,
                        "element %u of the list must be an object, such as {\"metric\": "
                        "\"accuracy\", \"value\": 0.93}",
                        i + 1);
        extend_header(reader, &table.rows[0], element_open(reader, list.items[i]));
    }
    for (uint32_t i = 0; reader->err == TALLY_OK && i < list.count; i++) {
        const struct elements record = element_open(reader, list.items[i]);
        struct table_row *row = &table.rows[i + 1];

        *row = (struct table_row){.count = table.rows[0].count, .line = i + 1};
        row->cells = reader_zalloc(reader, row->count, sizeof *titles);
        row->written = reader_zalloc(reader, row->count, sizeof *titles);
        for (uint32_t column = 0; reader->err == TALLY_OK && column < row->count; column++) {
            const struct element item = element_get(record, titles[column]);

            row->written[column] = scalar_text(reader, item);
            /* Booleans are empty cells, so that they do not become labels. */
            row->cells[column] = item.kind == JSON_KIND_TRUE || item.kind == JSON_KIND_FALSE
                                     ? ""
                                     : row->written[column];
        }
    }
    if (reader->err == TALLY_OK) attributes_read(reader, &table, suite);
}

/* ---- the forms of Tally ---------------------------------------------------------------- */

bool plain_has_form(struct elements document)
{
    const enum json_kind kind = element_get(document, "metrics").kind;

    return kind == JSON_KIND_OBJECT || kind == JSON_KIND_ARRAY;
}

/* Returns whether a value has a number inside an object. A plain list of numbers has none. */
static bool has_named_numbers(struct element value)
{
    struct json_scan scan = object_scan(value.text);
    struct json_item item;

    if (value.kind != JSON_KIND_OBJECT && value.kind != JSON_KIND_ARRAY) return false;
    while (json_scan_next(&scan, &item) != JSON_KIND_DONE && !scan.bad)
        if (item.kind == JSON_KIND_NUMBER && memchr(scan.objects, true, item.depth) != NULL)
            return true;
    return false;
}

static bool is_flat(struct elements object)
{
    for (uint32_t i = 0; i < object.count; i++)
        if (!reader_word_in(own_members, object.items[i].key) &&
            has_named_numbers(object.items[i]))
            return false;
    return true;
}

/* A record of a long table names its number, whatever else it contains. */
static bool names_its_value(struct elements record)
{
    bool name = false, value = false;

    for (uint32_t i = 0; i < record.count; i++) {
        const struct element item = record.items[i];

        name |= item.kind == JSON_KIND_STRING &&
                reader_word_in(METRIC_TITLES " name key", item.key);
        value |= !has_named_numbers(item) &&
                 reader_word_in("value metric_value wert score result", item.key);
    }
    return name && value;
}

static bool are_records(struct reader *reader, struct elements list)
{
    for (uint32_t i = 0; i < list.count && i < RESULTS_VALUES_MAX; i++) {
        const struct elements record = element_open(reader, list.items[i]);

        if (list.items[i].kind != JSON_KIND_OBJECT ||
            (!is_flat(record) && !names_its_value(record)))
            return false;
    }
    return true;
}

static void add_groups(struct reader *reader, const char *suite, struct elements document)
{
    const struct elements groups = element_enter(reader, document, "groups");

    for (uint32_t i = 0; i < groups.count; i++) {
        if (groups.items[i].kind != JSON_KIND_OBJECT || groups.items[i].key[0] == '\0')
            reader_fail(reader, TALLY_E_INVALID,
                        "'groups' must map each group to its metrics, as in {\"sex=female\": "
                        "{\"accuracy\": 0.93}}");
        if (reader_word_in("all", groups.items[i].key))
            reader_note(
                reader,
                "the group '%s' is read as the overall values; rename it if it is a category",
                groups.items[i].key);
        plain_add_members(reader, suite, element_open(reader, groups.items[i]), "",
                          groups.items[i].key, true);
    }
}

static void add_object(struct reader *reader, const char *suite, struct elements document)
{
    const struct element metrics = element_get(document, "metrics");

    if (metrics.kind == JSON_KIND_ARRAY)
        add_records(reader, suite, element_open(reader, metrics));
    else if (metrics.kind == JSON_KIND_OBJECT)
        plain_add_members(reader, suite, element_open(reader, metrics), "", "", true);
    else
        plain_add_members(reader, suite, document, "", "", false);
    add_groups(reader, suite, document);
    if (!plain_has_form(document)) return;
    for (uint32_t i = 0; i < document.count; i++)
        if (!reader_word_in(own_members, document.items[i].key) &&
            !reader_word_in("metrics samples model note run_id", document.items[i].key))
            reader_ignore(reader, document.items[i].key);
}

/* Reads a list of records as a table, if the only selector is its path. */
static bool add_selected_table(struct reader *reader, const char *suite,
                               struct elements document, bool is_array)
{
    const char *at = reader->select;
    const struct selection found = follow_path(reader, document, is_array, &at);

    if (*at != '\0' || found.value.kind != JSON_KIND_ARRAY) return false;
    const struct elements list = element_open(reader, found.value);

    if (list.count == 0 || !are_records(reader, list)) return false;
    reader->results->is_selected = true;
    add_records(reader, suite, list);
    for (uint32_t i = 0; found.incomplete != NULL && i < reader->results->tasks_count; i++)
        reader->results->tasks[i].incomplete = found.incomplete;
    return true;
}

/* Anything but a number is a missing value, which matters only if another group has one. */
static void add_group(struct reader *reader, const char *suite, struct element object,
                      const char *group)
{
    const struct elements members = element_open(reader, object);

    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++) {
        const struct element item = members.items[i];

        if (item.kind == JSON_KIND_OBJECT)
            plain_add_members(reader, suite, element_open(reader, item),
                              reader_text(reader, "%s/", item.key), group, true);
        else
            reader_add(reader, reader_task(reader, suite), item.key, group,
                       is_value(reader, item) ? element_text(reader, item) : "");
    }
}

/* Adds each member as a group whose name begins with `prefix`. A member that is a number is a
 * value of `metric`, which is the key of the whole object. */
static void add_labelled(struct reader *reader, const char *suite, struct elements members,
                         const char *prefix, const char *metric)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < members.count; i++) {
        const struct element item = members.items[i];
        const char *group = reader_word_in("overall all", item.key)
                                ? item.key
                                : reader_text(reader, "%s%s", prefix, item.key);

        if (item.key[0] != '\0' && item.kind == JSON_KIND_OBJECT && has_named_numbers(item))
            add_group(reader, suite, item, group);
        else if (item.key[0] != '\0' && metric[0] != '\0' &&
                 (is_value(reader, item) ||
                  (reader->allows_gaps && item.kind == JSON_KIND_STRING)))
            reader_add(reader, reader_task(reader, suite), metric, group,
                       element_text(reader, item));
        else
            reader_fail(reader, TALLY_E_INVALID,
                        "%s names a group without a name or without numbers, at position %u of "
                        "its object; give the path of an object that has only groups",
                        reader->results->select_name, i + 1);
    }
}

/* Reads an object as groups, if the only selector is its path followed by one star for the
 * groups, or by two for the attributes and their groups. */
static bool add_selected_groups(struct reader *reader, const char *suite,
                                struct elements document, bool is_array)
{
    const char *path = reader_text(reader, "/%s", reader->select);
    const bool has_attributes = text_ends(path, "/*/*");

    if (!text_ends(path, "/*") || selects_path(reader, document, is_array)) return false;
    const int size = (int)strlen(path) - (has_attributes ? 4 : 2);
    const char *at = reader_text(reader, "%.*s", size == 0 ? 0 : size - 1, path + 1);
    const char *key = strrchr(at, '/') == NULL ? at : strrchr(at, '/') + 1;
    const struct selection found = size == 0 ? (struct selection){.members = document}
                                             : follow_path(reader, document, is_array, &at);

    if (size == 0 ? is_array : *at != '\0' || found.value.kind != JSON_KIND_OBJECT)
        return false;
    reader->results->is_selected = true;
    if (!has_attributes) add_labelled(reader, suite, found.members, "", key);
    for (uint32_t i = 0; has_attributes && i < found.members.count; i++) {
        const struct element item = found.members.items[i];

        if (item.kind != JSON_KIND_OBJECT)
            reader_ignore(reader, item.key);
        else if (reader_word_in("overall all", item.key))
            add_group(reader, suite, item, "");
        else
            add_labelled(reader, suite, element_open(reader, item),
                         reader_text(reader, "%s=", item.key), key);
    }
    for (uint32_t i = 0; found.incomplete != NULL && i < reader->results->tasks_count; i++)
        reader->results->tasks[i].incomplete = found.incomplete;
    return true;
}

static void add_values(struct reader *reader, const char *suite, struct elements document,
                       bool is_array)
{
    const struct element metrics =
        is_array ? (struct element){0} : element_get(document, "metrics");
    const bool has_records = is_array || metrics.kind == JSON_KIND_ARRAY;
    const bool has_form = has_records || metrics.kind == JSON_KIND_OBJECT;
    const bool flat = !has_form && is_flat(document);

    if (reader->select == NULL) {
        if (has_records
                ? !are_records(reader, is_array ? document : element_open(reader, metrics))
                : !has_form && !flat) {
            fail_with_paths(
                reader, document, is_array,
                "its JSON has no known format, so Tally cannot tell metrics from other "
                "numbers");
            return;
        }
    } else if (!flat && add_selected_groups(reader, suite, document, is_array)) {
        return;
    } else if (strcmp(reader->select, ".") != 0 && !flat &&
               (!has_form || selects_path(reader, document, is_array))) {
        if (!add_selected_table(reader, suite, document, is_array))
            add_selected(reader, document, is_array, suite);
        return;
    }
    reader->results->certain = metrics.kind == JSON_KIND_OBJECT;
    if (is_array)
        add_records(reader, suite, document);
    else
        add_object(reader, suite, document);
}

/* ---- the run --------------------------------------------------------------------------- */

const char *plain_why_incomplete(struct reader *reader, struct elements document)
{
    const struct element incomplete = element_get(document, "incomplete");
    const char *why = element_text(reader, incomplete);

    if (element_is_set(incomplete)) return why[0] == '\0' ? "the file says so" : why;
    return incomplete.kind == JSON_KIND_FALSE ? NULL : find_sign(reader, document, 1);
}

/* A member such as "n_samples" at the top of the document, which need not be selected; or 0. */
static uint64_t samples_beside(struct reader *reader, struct elements document)
{
    for (uint32_t i = 0; i < document.count; i++) {
        const struct element item = document.items[i];
        uint64_t count = 0;

        if (plain_is_count(item.key) && strstr(item.key, "ample") != NULL &&
            plain_whole_number(element_text(reader, item), &count))
            return count;
    }
    return 0;
}

/* Applies the members "tests", "samples" and "incomplete" to every task. */
static void describe_tasks(struct reader *reader, struct elements document,
                           const char *incomplete)
{
    const struct element tests = element_get(document, "tests");
    const struct element samples = element_get(document, "samples");
    const char *hex = element_text(reader, tests);
    uint64_t count = 0;
    const bool counted = plain_whole_number(element_text(reader, samples), &count);
    struct tally_hash digest = {0};

    if (!counted && samples.kind == JSON_KIND_NUMBER && reader->results->certain)
        reader_fail(
            reader, TALLY_E_INVALID,
            "'samples' must be a whole number, the count of the samples that were scored");
    if (element_is_set(tests) &&
        !bytes_unhex(hex, strlen(hex), digest.bytes, sizeof digest.bytes)) {
        struct hash_state state = element_hash_begin("tally/tests/json/1");

        element_hash(reader, &state, tests, "");
        hash_finish(&state, &digest);
    }
    for (uint32_t i = 0; i < reader->results->tasks_count; i++) {
        struct results_task *task = &reader->results->tasks[i];

        task->digest = digest;
        if (incomplete != NULL || element_get(document, "incomplete").kind == JSON_KIND_FALSE)
            task->incomplete = incomplete;
        if (counted) task->samples = 0; /* the member has priority over a metric */
        if (counted) plain_count(task, count);
        if (task->samples == 0 && reader->select != NULL)
            task->samples = samples_beside(reader, document);
        if (!counted && reader->select != NULL && trainer_has_count(reader, document))
            trainer_count(reader, task, document);
    }
}

void plain_json_read(struct reader *reader, struct elements document, bool is_array)
{
    const struct elements members = is_array ? (struct elements){0} : document;
    const struct element model = element_get(members, "model");
    const char *suite = element_text_in(reader, members, "suite");
    const char *incomplete = plain_why_incomplete(reader, members);

    reader->results->incomplete = incomplete;
    reader->results->tool = element_text_in(reader, members, "tool");
    if (model.kind == JSON_KIND_STRING) plain_model(reader, element_text(reader, model));
    add_values(reader, suite, document, is_array);
    if (element_get(members, "incomplete").kind == JSON_KIND_FALSE)
        reader->results->incomplete = NULL;
    if (reader->results->tasks_count == 0) (void)reader_task(reader, suite);
    plain_interpret(reader);
    describe_tasks(reader, members, incomplete);
}
