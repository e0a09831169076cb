#include "artifact/results/check_repeat.h"

#include <stdio.h>
#include <string.h>

#include "artifact/results/reader.h"
#include "base/count.h"
#include "base/text/text.h"

enum {
    IDS_MAX = 5,
    PART_SIZE = 1 + DATA_TEST_ID_SIZE, /* a dot and an id */
    STEM_SIZE_MAX = LIMIT_NAME_SIZE - IDS_MAX * PART_SIZE,
    SUMMARY_SIZE = sizeof ".all-0123abcd",
};

/* ---- names ---- */

/* It omits the tests that warned, so a pass has the summary of a failure only if all failed
 * tests have passed. */
static void summarise(const struct data_check *check, char ret_summary[SUMMARY_SIZE])
{
    struct hash_state state = element_hash_begin("tally/check/tests/1");
    struct tally_hash digest;

    for (uint32_t i = 0; i < check->tests_count; i++)
        if (check->tests[i].status != DATA_TEST_WARNED)
            element_hash_text(&state, check->tests[i].id);
    hash_finish(&state, &digest);
    (void)snprintf(ret_summary, SUMMARY_SIZE, ".all-%02x%02x%02x%02x", digest.bytes[0],
                   digest.bytes[1], digest.bytes[2], digest.bytes[3]);
}

void check_repeat_name(const struct data_check *failure, char ret_name[LIMIT_NAME_SIZE + 1])
{
    struct text name = text_begin(ret_name, LIMIT_NAME_SIZE + 1);

    text_put(&name, "%.*s", STEM_SIZE_MAX, failure->name);
    for (char *c = ret_name; *c != '\0'; c++)
        if (*c == '.') *c = '-';
    if (failure->failed > IDS_MAX) {
        char summary[SUMMARY_SIZE];

        summarise(failure, summary);
        text_put(&name, "%s", summary);
        return;
    }
    for (uint32_t i = 0; i < failure->tests_count; i++)
        if (failure->tests[i].status == DATA_TEST_FAILED)
            text_put(&name, ".%s", failure->tests[i].id);
}

bool check_repeat_by_name(const struct data_check *pass, const char *name)
{
    const char *parts = strchr(name, '.');
    char summary[SUMMARY_SIZE];

    if (parts == NULL) return false;
    summarise(pass, summary);
    if (text_same(parts, summary)) return true;
    if (strlen(parts) % PART_SIZE != 0) return false;
    for (; *parts == '.'; parts += PART_SIZE) {
        const struct data_test *test = data_check_find(pass, parts + 1);

        if (test == NULL || test->status != DATA_TEST_PASSED) return false;
    }
    return *parts == '\0';
}

/* ---- files ---- */

/* A job often gives one asset of Great Expectations a data frame for each split. The results
 * then differ only in their content, as they do after a repair. A repair may drop the bad rows,
 * but it rarely halves the others or doubles the size. */
static bool is_other_frame(const struct data_check *pass, const struct data_check *failure)
{
    uint64_t good_rows = failure->frame_rows;

    if (pass->frame_rows == 0 || failure->frame_rows == 0) return false;
    for (uint32_t i = 0; i < failure->tests_count; i++)
        good_rows -= min_u64(good_rows, failure->tests[i].bad_rows);
    return 2 * pass->frame_rows <= good_rows || pass->frame_rows >= 2 * failure->frame_rows;
}

/* A test that warns of as many rows as it failed for has only been given another severity. */
static bool is_repaired(const struct data_test *failed, const struct data_test *again)
{
    if (again == NULL) return false;
    if (again->status == DATA_TEST_PASSED) return true;
    return again->bad_rows > 0 && again->bad_rows < failed->bad_rows;
}

const struct data_test *check_repeat_missing(const struct data_check *pass,
                                             const struct data_check *failure)
{
    const bool has_other_data = is_other_frame(pass, failure);

    for (uint32_t i = 0; i < failure->tests_count; i++) {
        const struct data_test *test = &failure->tests[i];

        if (test->status != DATA_TEST_FAILED) continue;
        if (has_other_data || !is_repaired(test, data_check_find(pass, test->id))) return test;
    }
    return NULL;
}
