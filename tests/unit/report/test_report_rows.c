/* Goal: a row survives the spool, and each type of column has its released form in text, CSV
 * and JSON. Method: a full and an empty row of an invented layout. The tests of the reports
 * cover the details of events. */
#include <check.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <tally/gate.h>

#include "auditor/report/csv.h"
#include "auditor/report/rows/row.h"
#include "auditor/report/rows/row_spool.h"
#include "support/check_main.h"

#define HASH "ab00000000000000000000000000000000000000000000000000000000000000"

enum colour { RED, GREEN };
static const char *const colour_words[] = {[RED] = "red", [GREEN] = "green"};

struct sample {
    const char *text;
    enum colour colour;
    uint64_t number, time_ms;
    struct optional_number optional;
    double estimate;
    struct tally_hash hash;
    struct row_texts texts;
    struct row_warnings warnings;
};

static const struct row_column columns[] = {
    {"text", TEXT_AT(struct sample, text)},
    {"word", WORD_AT(struct sample, colour, colour_words), .csv_group = CSV_AFTER_DOCUMENTS},
    {"number", NUMBER_AT(struct sample, number), .csv_group = CSV_BEFORE_NAMES},
    {"time", TIME_AT(struct sample, time_ms)},
    {"optional", OPTIONAL_NUMBER_AT(struct sample, optional)},
    {"estimate", ESTIMATE_AT(struct sample, estimate)},
    {"hash", HASH_AT(struct sample, hash)},
    {"texts", TEXTS_AT(struct sample, texts)},
    {"warnings", WARNINGS_AT(struct sample, warnings)},
};
static const char *const json_order[] = {"warnings", "texts", NULL};
static const struct row_layout layout = {ROW_LAYOUT(struct sample, columns), .head_count = 2,
                                         .json_order = json_order};

static const char *letters[] = {"a", "b"};
static const struct tally_warning warning = {"incident", "cut \xc3", 7};
static const struct tally_cause cause = {"incident", 7, .subject = "incident/i",
                                         .unmet = "\xc3"};

static const struct {
    struct sample members;
    const char *printed; /* the text, the CSV and the JSON, with ` in place of " */
} cases[] = {
    {{.text = "=1\x1b",
      .colour = GREEN,
      .number = UINT64_MAX,
      .time_ms = 1500,
      .optional = {true, 0},
      .estimate = 1234567890.0,
      .hash = {{0xab}},
      .texts = {2, letters},
      .warnings = {1, &warning, &cause}},
     "=1?  green\n"
     "    number        18446744073709551615\n"
     "    time          1970-01-01T00:00:01.500Z\n"
     "    optional      0\n"
     "    estimate      1.23457e+09\n"
     "    hash          " HASH "\n"
     "    texts         a b\n"
     "    warnings      incident\n"
     "text,time,optional,estimate,hash,texts,warnings,number,names,documents,word\r\n"
     "`'=1?`,`1970-01-01T00:00:01.500Z`,`0`,`1.23457e+09`,`" HASH "`,`a b`,`incident`,"
     "`18446744073709551615`,``,``,`green`\r\n"
     "{`text`:`=1\\u001B`,`word`:`green`,`number`:`18446744073709551615`,"
     "`time`:`1970-01-01T00:00:01.500Z`,`optional`:0,`estimate`:`1.23457e+09`,"
     "`hash`:`" HASH "`,`warnings`:[{`type`:`incident`,`text`:`cut ?`,`index`:7,"
     "`subject`:`incident/i`,`unmet`:`?`}],"
     "`texts`:[`a`,`b`]}"},
    {{.text = NULL},
     "  red\n"
     "    number        0\n"
     "    estimate      0\n"
     "text,time,optional,estimate,hash,texts,warnings,number,names,documents,word\r\n"
     "``,``,``,`0`,``,``,``,`0`,``,``,`red`\r\n"
     "{`text`:``,`word`:`red`,`number`:0,`time`:``,`optional`:``,`estimate`:`0`,`hash`:``,"
     "`warnings`:[],`texts`:[]}"},
};

static struct region *region;

static enum tally_err copy_entry(void *context, uint64_t number, struct bytes entry)
{
    (void)number;
    *(struct bytes *)context = region_copy(region, entry);
    return TALLY_OK;
}

static struct bytes spooled(const struct sample *members)
{
    struct spool spool = {0};
    struct bytes entry = {0};

    ck_assert_int_eq(row_spool_add(&spool, &layout, members, NULL), TALLY_OK);
    ck_assert_int_eq(spool_each(&spool, copy_entry, &entry, NULL), TALLY_OK);
    spool_close(&spool);
    return entry;
}

START_TEST(formats)
{
    const struct bytes entry = spooled(&cases[_i].members);
    struct row row = {.layout = &layout, .region = region};
    char *printed = NULL;
    size_t size = 0;

    ck_assert_int_eq(row_spool_decode(entry, &layout, region, &row.members, NULL), TALLY_OK);
    FILE *out = allocated(open_memstream(&printed, &size));
    json_t *json = row_json(&row);

    row_print(out, &row);
    row_print_csv_header(&(struct csv){.out = out}, &layout, true);
    row_print_csv(&(struct csv){.out = out}, &row, true);
    ck_assert_int_eq(json_dumpf(json, out, JSON_COMPACT), 0);
    ck_assert_int_eq(fclose(out), 0);
    for (char *quote; (quote = strchr(printed, '"')) != NULL;) *quote = '`';
    ck_assert_str_eq(printed, cases[_i].printed);
    json_decref(json);
    free(printed);
}
END_TEST

START_TEST(truncated_entry_is_an_error)
{
    const struct bytes entry = spooled(&cases[0].members);
    const void *members;

    for (size_t size = 0; size < entry.size; size++)
        ck_assert_int_eq(
            row_spool_decode(bytes_of(entry.data, size), &layout, region, &members, NULL),
            TALLY_E_IO);
}
END_TEST

static void setup(void)
{
    region = region_open();
}

static void teardown(void)
{
    region_close(region);
}

int main(void)
{
    Suite *suite = suite_create("report_rows");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, formats, 0, COUNT(cases));
    tcase_add_test(tc, truncated_entry_is_an_error);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
