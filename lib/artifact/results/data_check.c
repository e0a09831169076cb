/* The formats are those of dbt/artifacts/schemas/results.py in dbt-core, and of
 * core/expectation_validation_result.py and checkpoint/checkpoint.py in Great Expectations. */
#include "artifact/results/data_check.h"

#include <stdio.h>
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
    /* Only for Great Expectations: */
    struct tally_hash *tests; /* a digest of the type and the column of each */
    uint32_t tests_count;
    bool counts_rows, has_rows;
};

/* ---- both tools ------------------------------------------------------------------------ */

static void doubt(struct checking *checking, const char *why)
{
    if (checking->check.why == NULL) checking->check.why = why;
}

static void add_failure(struct checking *checking, const char *test, const char *column)
{
    const uint32_t position = checking->check.failed++;

    if (position >= DATA_CHECK_FAILURES_MAX) return;
    const char *name = reader_text(checking->reader, "%.200s%s%.100s", test,
                                   column[0] == '\0' ? "" : " of ", column);
    char *copy =
        reader_allocated(checking->reader, arena_strdup(checking->reader->arena, name));

    for (char *c = copy; c != NULL && *c != '\0'; c++)
        if (*c < ' ' || *c > '~') *c = '?';
    checking->check.failures[position] = copy;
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
    struct tally_hash digest;

    hash_finish(state, &digest);
    (void)snprintf(name + size, LIMIT_NAME_SIZE + 1 - size, "-%02x%02x%02x%02x",
                   digest.bytes[0], digest.bytes[1], digest.bytes[2], digest.bytes[3]);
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

/* Only a node of the type "test" examines data; a "unit_test" has fixed inputs. `dbt compile`
 * gives a test the status "success" without executing it. */
static void read_dbt_node(struct checking *checking, struct reader *record,
                          struct elements node)
{
    const char *id = element_text_in(record, node, "unique_id");
    const char *status = element_text_in(record, node, "status");
    struct data_check *check = &checking->check;

    if (!text_begins(id, "test.")) {
        if (!reader_word_in("success pass no-op", status))
            doubt(checking, "a model, a unit test or another step did not succeed");
    } else if (text_same(status, "pass")) {
        check->passed++;
    } else if (text_same(status, "warn")) {
        check->warned++;
    } else if (text_same(status, "fail")) {
        add_failure(checking, id, "");
    } else {
        check->not_run++;
        doubt(checking, text_same(status, "error") ? "a test ended with an error"
                                                   : "a test was not executed");
    }
}

static void name_dbt_check(struct checking *checking, struct elements arguments)
{
    static const char *const selectors[] = {"select", "exclude", "selector", "resource_types",
                                            "exclude_resource_types"};
    struct reader *reader = checking->reader;
    struct hash_state state = element_hash_begin("tally/check/dbt/1");
    bool selects = false;

    for (size_t i = 0; i < COUNT(selectors); i++) {
        const struct element value = element_get(arguments, selectors[i]);

        if (element_open(reader, value).count == 0 && element_text(reader, value)[0] == '\0')
            continue;
        selects = true;
        element_hash_text(&state, selectors[i]);
        element_hash(reader, &state, value, "");
    }
    write_segment(checking->check.name, "dbt");
    if (selects) append_digest(checking->check.name, &state);
}

/* Returns false for a file of another format. */
static bool read_dbt(struct checking *checking, struct elements document)
{
    struct reader *reader = checking->reader;
    const struct elements metadata = element_enter(reader, document, "metadata");
    const char *schema = element_text_in(reader, metadata, "dbt_schema_version");

    if (!text_begins(schema, DBT_SCHEMAS)) return false;
    const struct elements arguments = element_enter(reader, document, "args");

    name_tool(checking, "dbt", element_text_in(reader, metadata, "dbt_version"));
    name_dbt_check(checking, arguments);
    /* A failure in an unknown schema is still recorded, because it is a stop. */
    if (!reader_word_in("v4.json v5.json v6.json", schema + strlen(DBT_SCHEMAS)))
        doubt(checking, "this release of Tally does not know the version of the file's schema");
    if (element_has(arguments, "empty") || element_has(arguments, "sample"))
        doubt(checking, "dbt ran with --empty or --sample, so the tests did not see all rows");
    (void)read_tests(checking, element_get(document, "results"), read_dbt_node);
    return true;
}

/* ---- Great Expectations ---------------------------------------------------------------- */

/* The member is either one description of an exception, or has one for each metric. */
static bool raised_exception(struct reader *record, struct elements expectation)
{
    const struct elements info = element_enter(record, expectation, "exception_info");
    bool raised = element_has(info, "raised_exception");

    for (uint32_t i = 0; i < info.count; i++)
        raised |= element_has(element_open(record, info.items[i]), "raised_exception");
    return raised;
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
    checking->has_rows |= tool_member(record, result, "element_count") > 0;

    if (raised_exception(record, expectation)) {
        checking->check.not_run++;
        doubt(checking, "a test ended with an error");
    } else if (success == JSON_KIND_TRUE) {
        checking->check.passed++;
    } else if (success == JSON_KIND_FALSE) {
        add_failure(checking, type, column);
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

    checking->counts_rows = false;
    checking->has_rows = false;
    const uint32_t count = read_tests(checking, element_get(validation, key), read_expectation);

    if (count == 0) doubt(checking, "no test was executed");
    /* Most expectations hold for an empty table. A single one may have a row condition. */
    if (checking->counts_rows && !checking->has_rows)
        doubt(checking, "the validated data have no rows");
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

static void decide(struct checking *checking)
{
    struct data_check *check = &checking->check;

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
