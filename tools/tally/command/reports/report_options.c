#include "command/reports/report_options.h"

#include <jansson.h>

#include "base/count.h"
#include "base/text/duration.h"
#include "client/build/workflow.h"
#include "formats/event/event_types.h"
#include "report/moment.h"

enum { THRESHOLD_S = 300 };

static enum tally_err take_time(struct cli *cli, const char *name, bool *ret_has,
                                uint64_t *ret_time_ms)
{
    struct tally_diag diag;
    const enum tally_err err =
        report_time_read("--", name, cli_text(cli, name), ret_has, ret_time_ms, &diag);

    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

static enum tally_err take_moment(struct cli *cli, struct report *report)
{
    struct tally_diag diag;
    const enum tally_err err = report_moment_read(
        "--", cli_text(cli, "at"), cli_text(cli, "on"), &report->has_to, &report->to_ms, &diag);

    report->of_moment = true;
    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

static enum tally_err take_interval(struct cli *cli, struct report *report)
{
    enum tally_err err;

    if (!cli_has(cli, "from")) return cli_has(cli, "at") ? take_moment(cli, report) : TALLY_OK;
    if (cli_has(cli, "at") && (cli_text(cli, "at") != NULL || cli_text(cli, "on") != NULL))
        return cli_text(cli, "from") == NULL && cli_text(cli, "to") == NULL
                   ? take_moment(cli, report)
                   : cli_failf(cli, TALLY_E_INVALID,
                               "pass either a moment (--at, --on) or an interval (--from, "
                               "--to), not both");
    err = take_time(cli, "from", &report->has_from, &report->from_ms);
    if (err == TALLY_OK) err = take_time(cli, "to", &report->has_to, &report->to_ms);
    if (err != TALLY_OK) return err;
    if (report->has_from && report->has_to && report->from_ms >= report->to_ms)
        return cli_failf(
            cli, TALLY_E_INVALID,
            "--to must be later than --from; the interval includes --from and excludes --to");
    return TALLY_OK;
}

static enum tally_err take_subject(struct cli *cli, struct report *report)
{
    static const enum event_subject_kind kinds[] = {SUBJECT_BASE, SUBJECT_DATASET, SUBJECT_CODE,
                                                    SUBJECT_VERSION};
    enum event_subject_kind kind = SUBJECT_VERSION;
    size_t count = 0;

    for (size_t i = 0; i < CLI_COUNT(kinds); i++) {
        const char *name = event_subject_word(kinds[i]);

        if (cli_text_if_any(cli, name) == NULL) continue;
        kind = kinds[i];
        count++;
    }
    if (cli_has(cli, "base") && count != 1)
        return cli_failf(cli, TALLY_E_INVALID,
                         "pass exactly one of --base, --dataset, --code and --version");
    if (count == 0) return TALLY_OK;
    const char *option = event_subject_word(kind), *text = cli_text(cli, option);
    const enum event_subject_kind given = event_subject_kind(text, NULL);

    /* Without this check, model/m would be read as version m of a model named "model". */
    if (given != kind && event_subject_fits(SUBJECT_ANY, given))
        return cli_failf(cli, TALLY_E_INVALID, "'%s' is not %s", text,
                         event_subject_form(kind));
    report->subject = report->subject_buffer;
    return workflow_subject(&cli->context, option, kind, text, report->subject_buffer);
}

static enum tally_err take_scopes(struct cli *cli, struct report *report)
{
    static const struct {
        const char *option;
        enum event_subject_kind kind;
    } scopes[REPORT_SCOPES] = {[REPORT_MODEL] = {"model", SUBJECT_MODEL},
                               [REPORT_ENVIRONMENT] = {"environment", SUBJECT_ENVIRONMENT}};
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < REPORT_SCOPES && err == TALLY_OK; i++) {
        const char *text = cli_text_if_any(cli, scopes[i].option);

        if (text != NULL)
            err = workflow_subject(&cli->context, scopes[i].option, scopes[i].kind, text,
                                   report->scopes[i].subject);
    }
    return err;
}

static enum tally_err take_age(struct cli *cli, struct report *report)
{
    const char *text = NULL;

    if (!cli_has(cli, "max-age")) return TALLY_OK;
    cli_default(cli, "max-age", REPORT_MAX_AGE);
    text = cli_text(cli, "max-age");
    if (duration_parse(text, &report->max_age_ms)) return TALLY_OK;
    return cli_failf(cli, TALLY_E_INVALID,
                     "--max-age=%s is not a valid duration; use a form such as 90d or 12h",
                     text);
}

static enum tally_err take_filters(struct cli *cli, struct report *report)
{
    static const char *const names[] = {"name", "tier", "serving", "incidents"};
    const char *owner = cli_text(cli, "owner");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const enum tally_err err =
        owner == NULL
            ? TALLY_OK
            : workflow_subject(&cli->context, "owner", SUBJECT_PRINCIPAL, owner, subject);

    if (err != TALLY_OK) return err;
    report->filters = json_pack("{s:s*, s:o*}", "owner", owner == NULL ? NULL : subject,
                                "attention", cli_flag(cli, "attention") ? json_true() : NULL);
    if (report->filters == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    for (size_t i = 0; i < CLI_COUNT(names); i++) {
        const char *text = cli_text(cli, names[i]);

        if (text != NULL &&
            json_object_set_new(report->filters, names[i], json_string(text)) != 0)
            return cli_failf(cli, TALLY_E_INVALID, "--%s is not valid UTF-8", names[i]);
    }
    return TALLY_OK;
}

enum tally_err report_options_read(struct cli *cli, struct report *report)
{
    enum tally_err err = take_interval(cli, report);

    if (err == TALLY_OK) err = take_subject(cli, report);
    if (err == TALLY_OK) err = take_scopes(cli, report);
    if (err == TALLY_OK) err = take_age(cli, report);
    if (err == TALLY_OK && report->kind == &report_inventory) err = take_filters(cli, report);
    if (err != TALLY_OK) return err;
    report->documents.wanted = report->kind != &report_pack; /* which reads the store itself */
    report->documents.folder = cli_text(cli, "documents");
    report->documents.client = cli->context.documents;
    report->csv = cli_flag(cli, "csv");
    report->mirror = cli_text(cli, "state");
    report->trust_file = cli_text(cli, "trust");
    if (report->kind == &report_pack) {
        report->pack_folder = cli_text(cli, "out");
        report->pack_without = cli_text(cli, "without");
    }
    if (cli_has(cli, "threshold"))
        report->threshold_ms = cli_duration_ms(cli, "threshold", THRESHOLD_S);
    if (cli_flag(cli, "json") && report->csv)
        return cli_failf(cli, TALLY_E_INVALID, "pass either --json or --csv, not both");
    return TALLY_OK;
}
