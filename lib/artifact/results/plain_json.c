/* Parses JSON that no known tool wrote. Tally's own forms are an object with "metrics", a flat
 * object of numbers, and a list of records. Of other JSON it takes what --select names. */
#include "artifact/results/plain.h"

enum { SIGN_DEPTH_MAX = 3, SIGN_SIZE_MAX = 1024 * 1024 };

static const char own_members[] = "suite tool tests incomplete groups";

/* ---- records ------------------------------------------------------------------------- */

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
    table.rows =
        reader_allocated(reader, arena_zalloc(reader->arena, table.count, sizeof *table.rows));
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
        row->cells =
            reader_allocated(reader, arena_zalloc(reader->arena, row->count, sizeof *titles));
        for (uint32_t column = 0; row->cells != NULL && column < row->count; column++)
            row->cells[column] = element_text(reader, element_get(record, titles[column]));
    }
    if (reader->err == TALLY_OK) table_read(reader, &table, suite);
}

/* ---- the form ------------------------------------------------------------------------ */

bool plain_has_form(struct elements document)
{
    const enum json_kind kind = element_get(document, "metrics").kind;

    return kind == JSON_KIND_OBJECT || kind == JSON_KIND_ARRAY;
}

/* Returns whether a value has a number inside an object. A plain list of numbers has none. */
static bool has_named_numbers(struct element value)
{
    struct json_scan scan = json_scan(value.text);
    struct json_item item;
    uint32_t objects = 0;   /* that are open */
    uint64_t is_object = 0; /* one bit for each depth */

    if (value.kind != JSON_KIND_OBJECT && value.kind != JSON_KIND_ARRAY) return false;
    scan.python = true;
    while (json_scan_next(&scan, &item) != JSON_KIND_DONE && !scan.bad) {
        const uint64_t bit = UINT64_C(1) << item.depth % JSON_SCAN_DEPTH;

        if (item.kind == JSON_KIND_NUMBER && objects > 0) return true;
        if (item.kind == JSON_KIND_OBJECT) {
            is_object |= bit;
            objects++;
        } else if (item.kind == JSON_KIND_END && (is_object & bit) != 0) {
            is_object &= ~bit;
            objects--;
        }
    }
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
                reader_word_in("metric metrics metric_name metrik name key", item.key);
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
        paths_add_members(reader, suite, element_open(reader, groups.items[i]), "",
                          groups.items[i].key, true);
    }
}

static void add_object(struct reader *reader, const char *suite, struct elements document)
{
    const struct element metrics = element_get(document, "metrics");

    if (metrics.kind == JSON_KIND_ARRAY)
        add_records(reader, suite, element_open(reader, metrics));
    else if (metrics.kind == JSON_KIND_OBJECT)
        paths_add_members(reader, suite, element_open(reader, metrics), "", "", true);
    else
        paths_add_members(reader, suite, document, "", "", false);
    add_groups(reader, suite, document);
    if (!plain_has_form(document)) return;
    for (uint32_t i = 0; i < document.count; i++)
        if (!reader_word_in(own_members, document.items[i].key) &&
            !reader_word_in("metrics samples model note run_id", document.items[i].key))
            reader_ignore(reader, document.items[i].key);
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
            paths_fail(reader, document, is_array,
                       "its JSON has no known format, so Tally cannot tell metrics from other "
                       "numbers");
            return;
        }
    } else if (strcmp(reader->select, ".") != 0 && !flat &&
               (!has_form || paths_match(reader, document, is_array))) {
        paths_select(reader, document, is_array, suite);
        return;
    }
    reader->results->certain = metrics.kind == JSON_KIND_OBJECT;
    if (is_array)
        add_records(reader, suite, document);
    else
        add_object(reader, suite, document);
}

/* ---- the run ------------------------------------------------------------------------- */

/* Looks for a member that shows an incomplete run, also in settings that are nested. */
static const char *find_sign(struct reader *reader, struct elements items, uint32_t depth)
{
    const char *sign = NULL;

    for (uint32_t i = 0; reader->err == TALLY_OK && sign == NULL && i < items.count; i++) {
        const struct element item = items.items[i];

        if (reader_word_in("tests groups metrics", item.key)) continue;
        if (item.kind == JSON_KIND_TRUE || item.kind == JSON_KIND_FALSE)
            sign = plain_sign(reader, item.key, item.kind == JSON_KIND_TRUE ? "true" : "false");
        else if (item.kind == JSON_KIND_NUMBER || item.kind == JSON_KIND_STRING)
            sign = plain_sign(reader, item.key, element_text(reader, item));
        else if (item.kind == JSON_KIND_OBJECT && depth < SIGN_DEPTH_MAX &&
                 item.text.size <= SIGN_SIZE_MAX)
            sign = find_sign(reader, element_open(reader, item), depth + 1);
    }
    return sign;
}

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
    struct hash_state state;

    if (!counted && samples.kind == JSON_KIND_NUMBER && reader->results->certain)
        reader_fail(
            reader, TALLY_E_INVALID,
            "'samples' must be a whole number, the count of the samples that were scored");
    if (element_is_set(tests) &&
        !bytes_unhex(hex, strlen(hex), digest.bytes, sizeof digest.bytes)) {
        hash_begin(&state);
        element_hash_text(&state, "tally/tests/json/1");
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
    }
}

void plain_json_read(struct reader *reader, struct elements document, bool is_array)
{
    const struct elements members = is_array ? (struct elements){0} : document;
    const struct element model = element_get(members, "model");
    const char *suite = element_text(reader, element_get(members, "suite"));
    const char *incomplete = plain_why_incomplete(reader, members);

    reader->results->incomplete = incomplete;
    reader->results->tool = element_text(reader, element_get(members, "tool"));
    if (model.kind == JSON_KIND_STRING) plain_model(reader, element_text(reader, model));
    add_values(reader, suite, document, is_array);
    if (reader->results->tasks_count == 0) (void)reader_task(reader, suite);
    plain_interpret(reader);
    describe_tasks(reader, members, incomplete);
}
