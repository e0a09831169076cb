/* Parses plain JSON results: an object of metrics, or a list of records that form a table. */
#include "artifact/results/reader.h"

/* Adds the numbers of an object. The keys of nested objects are joined with "/". Text that is
 * no number is an error if the object is known to hold only metrics (`strict`). */
static void add_members(struct reader *reader, const char *suite, struct elements object,
                        const char *prefix, const char *group, bool strict)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < object.count; i++) {
        const struct element item = object.items[i];
        const char *text = element_text(reader, item);
        enum results_number kind = RESULTS_MISSING;
        char number[NUMBER_TEXT_SIZE];

        if (!strict && prefix[0] == '\0' &&
            reader_word_in("suite tool tests incomplete groups", item.key))
            continue;
        const char *name = reader_text(reader, "%s%s", prefix, item.key);

        if (item.kind == JSON_KIND_OBJECT)
            add_members(reader, suite, element_open(reader, item),
                        reader_text(reader, "%s/", name), group, strict);
        else if (item.kind == JSON_KIND_NUMBER || item.kind == JSON_KIND_NULL ||
                 (item.kind == JSON_KIND_STRING &&
                  (strict || (number_parse(text, &kind, number) && kind != RESULTS_MISSING))))
            reader_add(reader, reader_task(reader, suite), name, group, text);
    }
}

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

/* Applies the members "tests" and "incomplete" to every task. */
static void describe_tasks(struct reader *reader, struct elements document)
{
    const struct element tests = element_get(document, "tests");
    const struct element incomplete = element_get(document, "incomplete");
    const char *hex = element_text(reader, tests), *why = element_text(reader, incomplete);
    struct tally_hash digest = {0};
    struct hash_state state;

    if (element_is_set(tests) &&
        !bytes_unhex(hex, strlen(hex), digest.bytes, sizeof digest.bytes)) {
        hash_begin(&state);
        element_hash_text(&state, "tally/tests/json/1");
        element_hash(reader, &state, tests, "");
        hash_finish(&state, &digest);
    }
    for (uint32_t i = 0; i < reader->results->tasks_count; i++) {
        reader->results->tasks[i].digest = digest;
        if (element_is_set(incomplete))
            reader->results->tasks[i].incomplete = why[0] == '\0' ? "the file says so" : why;
    }
}

void plain_json_read(struct reader *reader, struct elements document, bool is_array)
{
    if (is_array) {
        add_records(reader, "", document);
        return;
    }
    const char *suite = element_text(reader, element_get(document, "suite"));
    const struct element metrics = element_get(document, "metrics");
    const struct elements groups = element_enter(reader, document, "groups");

    reader->results->tool = element_text(reader, element_get(document, "tool"));
    reader->results->certain = metrics.kind == JSON_KIND_OBJECT;
    if (metrics.kind == JSON_KIND_ARRAY)
        add_records(reader, suite, element_open(reader, metrics));
    else if (metrics.kind == JSON_KIND_OBJECT)
        add_members(reader, suite, element_open(reader, metrics), "", "", true);
    else
        add_members(reader, suite, document, "", "", false);
    for (uint32_t i = 0; i < groups.count; i++) {
        if (groups.items[i].kind != JSON_KIND_OBJECT || groups.items[i].key[0] == '\0')
            reader_fail(reader, TALLY_E_INVALID,
                        "'groups' must map each group to its metrics, as in {\"sex=female\": "
                        "{\"accuracy\": 0.93}}");
        add_members(reader, suite, element_open(reader, groups.items[i]), "",
                    groups.items[i].key, true);
    }
    if (reader->results->tasks_count == 0) (void)reader_task(reader, suite);
    describe_tasks(reader, document);
}
