/* The formats are those of dbt/artifacts/schemas/results.py in dbt-core, and of
 * core/expectation_validation_result.py and checkpoint/checkpoint.py in Great Expectations.
 * dbt 2 (crates/dbt-schemas/src/schemas/run_results.rs) writes almost none of its arguments.
 *
 * The ids of tests are recorded in the names of failed checks. After a change to how they are
 * computed, a pass needs the file of such a failure to end it. */
#include "artifact/results/data_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/results/reader.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/text.h"

enum { SUFFIX_SIZE = sizeof "-0123abcd" - 1 };

struct checking {
    struct reader *reader;
    struct data_check check; /* `why` holds the first reason against a pass */
    struct arena *scratch;   /* of one test */
    struct tally_hash place; /* a digest of where the data of the current tests are */
    /* Only for dbt: */
    struct tally_hash *schemas; /* a digest of the schema of each table that it built */
    uint32_t schemas_count;
    bool has_sql, has_seeds, has_seed_rows;
    /* Only for Great Expectations: */
    struct tally_hash *tests; /* a digest of the type and the column of each */
    uint32_t tests_count;
    bool counts_rows, has_wrong_size;
    uint64_t rows;
};

/* ---- both tools ------------------------------------------------------------------------ */

static void doubt(struct checking *checking, const char *why)
{
    if (checking->check.why == NULL) checking->check.why = why;
}

static void write_id(char to[DATA_TEST_ID_SIZE + 1], struct hash_state *state)
{
    struct tally_hash digest;

    hash_finish(state, &digest);
    (void)snprintf(to, DATA_TEST_ID_SIZE + 1, "%02x%02x%02x%02x", digest.bytes[0],
                   digest.bytes[1], digest.bytes[2], digest.bytes[3]);
}

/* `definition` has the digest of what the test examines. */
static void add_test(struct checking *checking, struct data_test test,
                     struct hash_state *definition)
{
    struct data_check *check = &checking->check;

    hash_update(definition, checking->place.bytes, sizeof checking->place.bytes);
    write_id(test.id, definition);
    READER_APPEND(checking->reader, check->tests, check->tests_count, test);
    check->passed += test.status == DATA_TEST_PASSED;
    check->warned += test.status == DATA_TEST_WARNED;
    check->failed += test.status == DATA_TEST_FAILED;
}

static const char *name_test(struct checking *checking, const char *test, const char *column)
{
    const char *name = reader_text(checking->reader, "%.200s%s%.100s", test,
                                   column[0] == '\0' ? "" : " of ", column);
    char *copy =
        reader_allocated(checking->reader, arena_strdup(checking->reader->arena, name));

    for (char *c = copy; c != NULL && *c != '\0'; c++)
        if (*c < ' ' || *c > '~') *c = '?';
    return copy;
}

/* Writes the beginning of a text, with "-" for each character that a segment cannot have. It
 * leaves space for append_digest(). */
static void write_segment(char to[LIMIT_NAME_SIZE + 1], const char *text)
{
    (void)snprintf(to, LIMIT_NAME_SIZE + 1, "%.*s", LIMIT_NAME_SIZE - SUFFIX_SIZE, text);
    for (char *c = to; *c != '\0'; c++) {
        if (*c >= 'A' && *c <= 'Z') *c = (char)(*c - 'A' + 'a');
        if (strchr("abcdefghijklmnopqrstuvwxyz0123456789._", *c) == NULL) *c = '-';
    }
}

static void append_digest(char name[LIMIT_NAME_SIZE + 1], struct hash_state *state)
{
    const size_t size = strlen(name);

    name[size] = '-';
    write_id(name + size + 1, state);
}

static void name_tool(struct checking *checking, const char *tool, const char *version)
{
    write_segment(checking->check.tool, reader_text(checking->reader, "%s%s%s", tool,
                                                    version[0] == '\0' ? "" : "-", version));
}

typedef void test_reader(struct checking *checking, struct reader *record,
                         struct elements test);

/* Returns the number of tests. */
static uint32_t read_tests(struct checking *checking, struct element list, test_reader *read)
{
    struct reader *reader = checking->reader;
    const struct elements tests = element_open(reader, list);

    if (list.kind != JSON_KIND_ARRAY) doubt(checking, "the file has no list of results");
    for (uint32_t i = 0; i < tests.count && reader->err == TALLY_OK; i++) {
        struct reader record = tool_begin_record(reader, &checking->scratch);

        read(checking, &record, element_open(&record, tests.items[i]));
        tool_end_record(reader, &record);
    }
    return tests.count;
}

/* ---- dbt ------------------------------------------------------------------------------- */

#define DBT_SCHEMAS "https://schemas.getdbt.com/dbt/run-results/"
#define DBT_PARTIAL "dbt ran with --empty or --sample, so the tests did not see all rows"

/* dbt reports a missing column only as an error, in the words of the database. */
static bool reports_missing_column(const char *message)
{
    static const struct {
        const char *first, *then;
    } forms[] = {
        {"Referenced column ", " not found"}, /* DuckDB */
        {"does not have a column named", ""}, /* DuckDB, with the table's name */
        {"  column ", " does not exist"},     /* PostgreSQL, Redshift */
        {"invalid identifier", ""},           /* Snowflake */
        {"Unrecognized name: ", ""},          /* BigQuery */
        {"UNRESOLVED_COLUMN", ""},            /* Spark, Databricks */
        {"Column ", " cannot be resolved"},   /* Trino, Athena */
        {"Invalid column name", ""},          /* SQL Server */
        {"Unknown column", ""},               /* MySQL */
    };

    for (size_t i = 0; i < COUNT(forms); i++) {
        const char *at = strstr(message, forms[i].first);

        if (at != NULL && strstr(at, forms[i].then) != NULL) return true;
    }
    return false;
}

/* The SQL names the table with its database and schema, and has the test's filter and limits.
 * Its white space differs between releases of dbt. */
static void hash_sql(struct hash_state *state, const char *sql)
{
    static const char spaces[] = " \t\r\n";

    while (*sql != '\0') {
        const size_t size = strcspn(sql, spaces);

        hash_update(state, sql, size);
        sql += size + strspn(sql + size, spaces);
    }
}

static void read_dbt_test(struct checking *checking, struct reader *record,
                          struct elements node)
{
    const char *id = element_text_in(record, node, "unique_id");
    const char *status = element_text_in(record, node, "status");
    const char *sql = element_text_in(record, node, "compiled_code");
    const bool has_error = text_same(status, "error");
    struct data_test test = {.bad_rows = tool_count(tool_member(record, node, "failures"))};
    struct hash_state definition = element_hash_begin(id);

    checking->has_sql |= sql[0] != '\0';
    /* Only this shows --empty in dbt 2. */
    if (strstr(sql, " where false limit 0)") != NULL) doubt(checking, DBT_PARTIAL);
    if (text_same(status, "pass")) {
        test.status = DATA_TEST_PASSED;
    } else if (text_same(status, "warn")) {
        test.status = DATA_TEST_WARNED;
    } else if (text_same(status, "fail") ||
               (has_error &&
                reports_missing_column(element_text_in(record, node, "message")))) {
        test.status = DATA_TEST_FAILED;
        test.name = name_test(checking, id, "");
    } else {
        checking->check.not_run++;
        doubt(checking, has_error ? "a test ended with an error" : "a test was not executed");
        return;
    }
    hash_sql(&definition, sql);
    add_test(checking, test, &definition);
}

static void add_schema(struct checking *checking, const char *relation)
{
    const char *end = strrchr(relation, '.');
    struct hash_state state = element_hash_begin(NULL);
    struct tally_hash digest;

    if (end == NULL) return;
    hash_update(&state, relation, (size_t)(end - relation));
    hash_finish(&state, &digest);
    READER_APPEND(checking->reader, checking->schemas, checking->schemas_count, digest);
}

/* Only a node of the type "test" examines data; a "unit_test" has fixed inputs. `dbt compile`
 * gives a test the status "success" without executing it. */
static void read_dbt_node(struct checking *checking, struct reader *record,
                          struct elements node)
{
    const char *id = element_text_in(record, node, "unique_id");

    if (text_begins(id, "test.")) {
        read_dbt_test(checking, record, node);
        return;
    }
    const char *status = element_text_in(record, node, "status");

    /* dbt 2 skips each ephemeral model. An error that makes dbt skip a step is listed too. */
    if (!reader_word_in("success pass warn no-op reused skipped", status))
        doubt(checking, "a model, a unit test or another step did not succeed");
    add_schema(checking, element_text_in(record, node, "relation_name"));
    if (!text_begins(id, "seed.") || !text_same(status, "success")) return;
    const struct elements response = element_enter(record, node, "adapter_response");

    checking->has_seeds = true;
    checking->has_seed_rows |= tool_member(record, response, "rows_affected") != 0;
}

/* The previews of dbt 2 write no SQL. Only what they built can show the target and --empty. */
static void infer_from_tables(struct checking *checking)
{
    struct hash_state state = element_hash_begin(NULL);
    struct tally_hash schemas;

    if (checking->has_seeds && !checking->has_seed_rows) doubt(checking, DBT_PARTIAL);
    element_hash_set(&state, checking->schemas, checking->schemas_count);
    hash_finish(&state, &schemas);
    for (uint32_t i = 0; i < checking->check.tests_count; i++) {
        struct data_test *test = &checking->check.tests[i];

        state = element_hash_begin(test->id);
        hash_update(&state, schemas.bytes, sizeof schemas.bytes);
        write_id(test->id, &state);
    }
}

/* Adds those that are not empty to a digest, and returns whether there are any. */
static bool hash_arguments(struct reader *reader, struct hash_state *state,
                           struct elements arguments, const char *const *keys, size_t count)
{
    bool has_any = false;

    for (size_t i = 0; i < count; i++) {
        const struct element value = element_get(arguments, keys[i]);

        if (element_open(reader, value).count == 0 && element_text(reader, value)[0] == '\0')
            continue;
        has_any = true;
        element_hash_text(state, keys[i]);
        element_hash(reader, state, value, "");
    }
    return has_any;
}

static void name_dbt_check(struct checking *checking, struct elements arguments)
{
    static const char *const selectors[] = {"select", "exclude", "selector", "resource_types",
                                            "exclude_resource_types"};
    struct hash_state state = element_hash_begin("tally/check/dbt/1");

    write_segment(checking->check.name, "dbt");
    if (hash_arguments(checking->reader, &state, arguments, selectors, COUNT(selectors)))
        append_digest(checking->check.name, &state);
}

/* Returns false for a file of another format. */
static bool read_dbt(struct checking *checking, struct elements document)
{
    struct reader *reader = checking->reader;
    const struct elements metadata = element_enter(reader, document, "metadata");
    const char *schema = element_text_in(reader, metadata, "dbt_schema_version");

    if (!text_begins(schema, DBT_SCHEMAS)) return false;
    static const char *const places[] = {"profile", "target", "vars"};
    const struct elements arguments = element_enter(reader, document, "args");
    struct hash_state place = element_hash_begin(NULL);

    name_tool(checking, "dbt", element_text_in(reader, metadata, "dbt_version"));
    name_dbt_check(checking, arguments);
    /* A failure in an unknown schema is still recorded, because it is a stop. */
    if (!reader_word_in("v4.json v5.json v6.json", schema + strlen(DBT_SCHEMAS)))
        doubt(checking, "this release of Tally does not know the version of the file's schema");
    if (element_has(arguments, "empty") || element_has(arguments, "sample"))
        doubt(checking, DBT_PARTIAL);
    /* Two targets can have the same names for their tables, and a variable can choose the rows
     * from which a table is built. */
    (void)hash_arguments(reader, &place, arguments, places, COUNT(places));
    hash_finish(&place, &checking->place);
    (void)read_tests(checking, element_get(document, "results"), read_dbt_node);
    if (!checking->has_sql) infer_from_tables(checking);
    return true;
}

/* ---- Great Expectations ---------------------------------------------------------------- */

struct exceptions {
    bool raised, lacks_column;
};

/* An expectation about a column's type does not first test that the column exists. */
static bool lacks_column(struct reader *record, const char *type, struct elements exception)
{
    const char *message = element_text_in(record, exception, "exception_message");

    if (reader_word_in("expect_column_values_to_be_of_type "
                       "expect_column_values_to_be_in_type_list",
                       type))
        return text_same(message, "list index out of range");
    return strstr(message, " in BatchData does not exist") != NULL;
}

/* The member is either one description of an exception, or has one for each metric. */
static struct exceptions read_exceptions(struct reader *record, const char *type,
                                         struct elements expectation)
{
    const struct elements info = element_enter(record, expectation, "exception_info");
    struct exceptions exceptions = {.raised = element_has(info, "raised_exception"),
                                    .lacks_column = lacks_column(record, type, info)};

    for (uint32_t i = 0; i < info.count; i++) {
        const struct elements exception = element_open(record, info.items[i]);

        exceptions.raised |= element_has(exception, "raised_exception");
        exceptions.lacks_column |= lacks_column(record, type, exception);
    }
    return exceptions;
}

static void read_expectation(struct checking *checking, struct reader *record,
                             struct elements expectation)
{
    /* describe() puts the configuration beside the result. */
    const struct elements config =
        element_has(expectation, "expectation_config")
            ? element_enter(record, expectation, "expectation_config")
            : expectation;
    const char *type = element_text_in(
        record, config, element_has(config, "type") ? "type" : "expectation_type");
    const char *column =
        element_text_in(record, element_enter(record, config, "kwargs"), "column");
    const struct elements result = element_enter(record, expectation, "result");
    const enum json_kind success = element_get(expectation, "success").kind;
    struct hash_state state = element_hash_begin(type);
    struct tally_hash digest;

    element_hash_text(&state, column);
    hash_finish(&state, &digest);
    READER_APPEND(checking->reader, checking->tests, checking->tests_count, digest);
    checking->counts_rows |= element_has(result, "element_count");
    checking->rows =
        max_u64(checking->rows, tool_count(tool_member(record, result, "element_count")));

    const struct exceptions exceptions = read_exceptions(record, type, expectation);
    struct data_test test = {.bad_rows =
                                 tool_count(tool_member(record, result, "unexpected_count"))};
    struct hash_state definition = element_hash_begin(type);

    /* The arguments include the batch's id, which names the asset and its partition. */
    element_hash(record, &definition, element_get(config, "kwargs"),
                 "result_format catch_exceptions include_config");
    if (exceptions.raised && !exceptions.lacks_column) {
        checking->check.not_run++;
        doubt(checking, "a test ended with an error");
    } else if (success == JSON_KIND_FALSE || exceptions.raised) {
        test.status = DATA_TEST_FAILED;
        test.name = name_test(checking, type, column);
        checking->has_wrong_size |= text_begins(type, "expect_table_row_count");
        add_test(checking, test, &definition);
    } else if (success == JSON_KIND_TRUE) {
        test.status = DATA_TEST_PASSED;
        add_test(checking, test, &definition);
    } else {
        checking->check.not_run++;
        doubt(checking, "a test was not executed");
    }
}

/* The summary of a validation or of a checkpoint must agree with its list. */
static void compare_summary(struct checking *checking, struct elements parent,
                            const char *count_key, uint32_t count)
{
    struct reader *reader = checking->reader;
    const struct elements statistics = element_enter(reader, parent, "statistics");

    if (element_count(reader, statistics, count_key) != count)
        doubt(checking, "the file does not list all results that it counts");
    if (element_get(parent, "success").kind != JSON_KIND_TRUE)
        doubt(checking, "Great Expectations does not report a success");
}

static void read_validation(struct checking *checking, struct elements validation)
{
    const char *key = element_has(validation, "results") ? "results" : "expectations";
    struct reader *reader = checking->reader;
    const struct elements meta = element_enter(reader, validation, "meta");
    const bool is_frame = element_has(element_enter(reader, meta, "batch_spec"), "batch_data");
    struct hash_state place = element_hash_begin(NULL);

    /* One asset can have several files, and only these members name the file or the query. */
    element_hash_members(reader, &place, meta, "active_batch_definition batch_spec",
                         "batching_regex storage_options");
    hash_finish(&place, &checking->place);
    checking->counts_rows = false;
    checking->rows = 0;
    const uint32_t count = read_tests(checking, element_get(validation, key), read_expectation);

    if (count == 0) doubt(checking, "no test was executed");
    /* Most expectations hold for an empty table. A single one may have a row condition. */
    if (checking->counts_rows && checking->rows == 0)
        doubt(checking, "the validated data have no rows");
    if (is_frame && !checking->has_wrong_size) checking->check.frame_rows = checking->rows;
    compare_summary(checking, validation, "evaluated_expectations", count);
}

/* A digest keeps apart the suites whose names give the same segment, or are not in the file. */
static void name_suite(struct checking *checking, const char *suite)
{
    struct hash_state state = element_hash_begin("tally/check/great-expectations/1");
    char *name = checking->check.name;

    write_segment(name, suite[0] == '\0' ? "expectations" : suite);
    if (text_same(name, suite) && suite[0] != '.') return;
    element_hash_text(&state, suite);
    if (suite[0] == '\0') element_hash_set(&state, checking->tests, checking->tests_count);
    append_digest(name, &state);
}

/* Returns false for a file of another format. */
static bool read_great_expectations(struct checking *checking, struct elements document)
{
    struct reader *reader = checking->reader;
    const struct elements statistics = element_enter(reader, document, "statistics");
    const struct elements meta = element_enter(reader, document, "meta");

    if (element_has(statistics, "evaluated_expectations")) {
        read_validation(checking, document);
    } else if (element_has(statistics, "evaluated_validations")) {
        const struct elements list = element_enter(reader, document, "validation_results");

        for (uint32_t i = 0; i < list.count && reader->err == TALLY_OK; i++)
            read_validation(checking, element_open(reader, list.items[i]));
        compare_summary(checking, document, "evaluated_validations", list.count);
    } else {
        return false;
    }
    name_tool(checking, "great-expectations",
              element_text_in(reader, meta, "great_expectations_version"));
    name_suite(checking, element_has(document, "suite_name")
                             ? element_text_in(reader, document, "suite_name")
                             : element_text_in(reader, meta, "expectation_suite_name"));
    return true;
}

/* ---- the result ------------------------------------------------------------------------ */

static int compare_tests(const void *a, const void *b)
{
    const struct data_test *left = a, *right = b;

    return strcmp(left->id, right->id);
}

const struct data_test *data_check_find(const struct data_check *check, const char *id)
{
    struct data_test sought = {0};

    if (check->tests_count == 0) return NULL;
    (void)snprintf(sought.id, sizeof sought.id, "%.*s", DATA_TEST_ID_SIZE, id);
    return bsearch(&sought, check->tests, check->tests_count, sizeof sought, compare_tests);
}

static void decide(struct checking *checking)
{
    struct data_check *check = &checking->check;

    if (check->tests_count > 0)
        qsort(check->tests, check->tests_count, sizeof *check->tests, compare_tests);
    if (check->passed + check->warned == 0) doubt(checking, "no test was executed");
    if (check->failed > 0) {
        check->result = DATA_CHECK_FAILED;
        check->why = NULL;
    } else {
        check->result = check->why == NULL ? DATA_CHECK_PASSED : DATA_CHECK_INCONCLUSIVE;
    }
}

enum tally_err data_check_parse(struct bytes file, struct arena *arena,
                                struct data_check *ret_check, struct tally_diag *diag)
{
    struct results results = {0};
    struct reader reader = {.arena = arena, .results = &results};
    struct checking checking = {.reader = &reader};

    if (file.size > RESULTS_JSON_SIZE_MAX)
        return fail(diag, TALLY_E_TOO_LARGE, "it is larger than %d MiB",
                    RESULTS_JSON_SIZE_MAX >> 20);
    (void)bytes_skip(&file, text_bytes("\xef\xbb\xbf"));
    const struct elements document = element_open_document(&reader, file);

    if (!read_dbt(&checking, document) && !read_great_expectations(&checking, document))
        reader_fail(&reader, TALLY_E_INVALID,
                    "it is neither dbt's run_results.json nor a validation result of Great "
                    "Expectations");
    arena_close(checking.scratch);
    if (reader.err != TALLY_OK)
        return fail(diag, reader.err == TALLY_E_INVALID ? TALLY_E_MALFORMED : reader.err, "%s",
                    results.why);
    decide(&checking);
    *ret_check = checking.check;
    return TALLY_OK;
}
