#include "command/evaluate/attest_check.h"

#include <inttypes.h>
#include <jansson.h>

#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "output/out.h"

enum { FAILURES_MAX = 10 }; /* that are named */

static const struct {
    const char *word, *name;
} results[] = {
    [DATA_CHECK_INCONCLUSIVE] = {"inconclusive", "RESULT_INCONCLUSIVE"},
    [DATA_CHECK_PASSED] = {"passed", "RESULT_PASSED"},
    [DATA_CHECK_FAILED] = {"failed", "RESULT_FAILED"},
};

/* ---- the event ---- */

static bool is_about_data(struct cli *cli)
{
    return event_subject_kind(cli_text(cli, "subject"), NULL) == SUBJECT_DATASET;
}

enum tally_err attest_check_read(struct cli *cli, struct bytes document,
                                 struct attest_view *view, struct data_check *ret_check,
                                 struct tally_diag *diag)
{
    const char *kind = cli_text(cli, "kind"), *name = cli_text(cli, "check");

    if (kind != NULL && attest_kind_of(kind) != ATTEST_DATA_QUALITY) return TALLY_OK;
    const enum tally_err err = data_check_parse(document, cli->arena, ret_check, diag);

    if (err != TALLY_OK && (kind != NULL || name != NULL)) return err;
    if (err != TALLY_OK) {
        if (is_about_data(cli) && bytes_begin_with(document, text_bytes("{")))
            cli_note(cli, "%s cannot be read as a data quality check: %s", cli->arguments[0],
                     diag->text);
        return TALLY_OK;
    }
    view->kind = ATTEST_DATA_QUALITY;
    return TALLY_OK;
}

enum tally_err attest_check_refuse_options(struct cli *cli, bool is_check)
{
    const char *name = cli_text(cli, "check");

    if (!is_check && name != NULL)
        return cli_invalid(cli, "--check applies only to a data quality check; omit it");
    if (!is_check) return TALLY_OK;
    if (!is_about_data(cli))
        return cli_invalid(cli,
                           "%s is a data quality check, so its subject must be a data set; "
                           "give --subject=dataset/NAME",
                           cli->arguments[0]);
    if (name != NULL && !event_segment_valid(name))
        return cli_invalid(cli,
                           "--check=%.100s is not a name; use 1 to %d lower-case letters, "
                           "digits, '.', '_' and '-'%s",
                           name, LIMIT_NAME_SIZE, NAME_REMEDY(name));
    return TALLY_OK;
}

enum tally_err attest_check_require_level(struct workflow_run *run)
{
    return find_require_level(run, FEATURE_LEVEL(FEATURE_INPUT_EVIDENCE), "kind=data-quality");
}

void attest_check_complete(struct cli *cli, const struct data_check *check,
                           const struct check_names *names, json_t *payload,
                           struct submit *submit)
{
    out_set_text(payload, "check", names->current);
    out_set_text(payload, "result", results[check->result].name);
    if (check->result != DATA_CHECK_FAILED) return;
    submit->next = region_printf(
        cli->region,
        "the failure stops no approved version; to stop those that use the data, run: tally "
        "dataset quarantine %s --cause=quality",
        text_last_segment(cli_text(cli, "subject")));
}

/* ---- output ---- */

/* Returns their number. */
static size_t name_failures(const struct data_check *check, const char *ret_names[FAILURES_MAX])
{
    size_t count = 0;

    for (uint32_t i = 0; i < check->tests_count && count < FAILURES_MAX; i++)
        if (check->tests[i].status == DATA_TEST_FAILED)
            ret_names[count++] = check->tests[i].name;
    return count;
}

void attest_check_print(struct output *output, const struct data_check *check,
                        const struct check_names *names)
{
    const char *failures[FAILURES_MAX];
    const size_t failures_count = name_failures(check, failures);

    out_detail(output, "check", "%s, by %s", names->current, check->tool);
    if (check->why == NULL)
        out_detail(output, "result", "%s", results[check->result].word);
    else
        out_line(output, "result", "%s: %s", results[check->result].word, check->why);
    out_line(output, "tests",
             "%" PRIu32 " passed, %" PRIu32 " warned, %" PRIu32 " failed, %" PRIu32
             " without a result",
             check->passed, check->warned, check->failed, check->not_run);
    for (size_t i = 0; i < failures_count; i++) out_line(output, "failed", "%s", failures[i]);
    for (size_t i = 0; i < names->repeated.count; i++)
        out_line(output, "repeats", "the tests that failed in the check %s",
                 names->repeated.items[i]);
    out_detail(output, "unchecked", "whether the tests ran on the files of this data set");
}

void attest_check_put_json(json_t *object, const struct data_check *check,
                           const struct check_names *names)
{
    const char *failures[FAILURES_MAX];
    const size_t failures_count = name_failures(check, failures);

    out_set_text(object, "check", names->current);
    out_set_text(object, "tool", check->tool);
    out_set_text(object, "result", results[check->result].word);
    out_set_text(object, "why", check->why);
    out_put_pack(object, "tests", "{s:o, s:o, s:o, s:o}", "passed",
                 out_json_number(check->passed), "warned", out_json_number(check->warned),
                 "failed", out_json_number(check->failed), "not_run",
                 out_json_number(check->not_run));
    out_put(object, "failures", out_json_texts(failures, failures_count));
    out_put(object, "repeats", out_json_texts(names->repeated.items, names->repeated.count));
    out_put(object, "leaves_failed", out_json_texts(names->left.items, names->left.count));
}
