/* report KIND: an auditor's questions, each answered by a replay of the whole log. */
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/moment.h"
#include "cli/out.h"
#include "command/commands.h"
#include "event/event_types.h"
#include "log/audit.h"
#include "report/report.h"
#include "workflow/workflow.h"

enum { THRESHOLD_S = 300, DAY_MS = 24 * 60 * 60 * 1000 };
#define MAX_AGE "90d"

/* ---- options ---- */

static enum tally_err take_time(struct cli *cli, const char *name, bool *ret_has,
                                uint64_t *ret_time_ms)
{
    const char *text = cli_text(cli, name);

    *ret_has = text != NULL;
    if (text == NULL || moment_parse(text, ret_time_ms)) return TALLY_OK;
    return cli_failf(cli, TALLY_E_INVALID,
                     "--%s=%s: write a date or a time: 2026-03-01, 2026-03-01T12:00 "
                     "(UTC) or 2026-03-01T12:00+01:00",
                     name, text);
}

/* --at is that moment, of a date its first one; --on the end of that day. */
static enum tally_err take_moment(struct cli *cli, struct report *report)
{
    const char *day = cli_text(cli, "on");

    report->of_moment = true;
    if (day == NULL) return take_time(cli, "at", &report->has_to, &report->to_ms);
    if (cli_text(cli, "at") != NULL)
        return cli_failf(cli, TALLY_E_INVALID, "give either --at or --on");
    if (strlen(day) != strlen("2026-03-01") || !moment_parse(day, &report->to_ms))
        return cli_failf(cli, TALLY_E_INVALID, "--on=%s: write a date: 2026-03-01", day);
    report->has_to = true;
    report->to_ms += DAY_MS;
    return TALLY_OK;
}

static enum tally_err take_interval(struct cli *cli, struct report *report)
{
    enum tally_err err;

    if (cli_has(cli, "at")) return take_moment(cli, report);
    if (!cli_has(cli, "from")) return TALLY_OK;
    err = take_time(cli, "from", &report->has_from, &report->from_ms);
    if (err == TALLY_OK) err = take_time(cli, "to", &report->has_to, &report->to_ms);
    if (err != TALLY_OK) return err;
    if (report->has_from && report->has_to && report->from_ms >= report->to_ms)
        return cli_failf(cli, TALLY_E_INVALID,
                         "--to must be after --from: records at --from belong to the interval, "
                         "records at --to do not");
    return TALLY_OK;
}

static enum tally_err take_subject(struct cli *cli, struct report *report)
{
    enum event_subject_kind asked = SUBJECT_VERSION;

    if (cli_has(cli, "subject")) {
        report->subject = cli_text(cli, "subject");
    } else if (cli_has(cli, "base")) {
        const char *base = cli_text(cli, "base"), *dataset = cli_text(cli, "dataset");

        if ((base == NULL) == (dataset == NULL))
            return cli_failf(cli, TALLY_E_INVALID, "give either --base or --dataset");
        asked = base != NULL ? SUBJECT_BASE : SUBJECT_DATASET;
        report->subject = base != NULL ? base : dataset;
    }
    if (report->subject == NULL || event_subject_kind(report->subject, NULL) == asked)
        return TALLY_OK;
    return cli_failf(cli, TALLY_E_INVALID, "'%s' is not %s", report->subject,
                     event_subject_form(asked));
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
        const char *text =
            cli_has(cli, scopes[i].option) ? cli_text(cli, scopes[i].option) : NULL;

        if (text != NULL)
            err = workflow_subject(&cli->talk, scopes[i].option, scopes[i].kind, text,
                                   report->scopes[i].subject);
    }
    return err;
}

static enum tally_err take_age(struct cli *cli, struct report *report)
{
    const char *text = NULL;

    if (!cli_has(cli, "max-age")) return TALLY_OK;
    cli_default(cli, "max-age", MAX_AGE);
    text = cli_text(cli, "max-age");
    if (duration_parse(text, &report->max_age_ms)) return TALLY_OK;
    return cli_failf(cli, TALLY_E_INVALID, "--max-age=%s: write a span of time: 90d or 12h",
                     text);
}

static enum tally_err take_options(struct cli *cli, struct report *report)
{
    enum tally_err err = take_interval(cli, report);

    if (err == TALLY_OK) err = take_subject(cli, report);
    if (err == TALLY_OK) err = take_scopes(cli, report);
    if (err == TALLY_OK) err = take_age(cli, report);
    if (err != TALLY_OK) return err;
    if (cli_has(cli, "threshold"))
        report->threshold_ms = 1000 * cli_number(cli, "threshold", THRESHOLD_S);
    if (cli_flag(cli, "json") && cli_flag(cli, "csv"))
        return cli_failf(cli, TALLY_E_INVALID, "give either --json or --csv");
    return TALLY_OK;
}

/* ---- the pass ---- */

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct report *report = context;
    enum tally_err err = report_learn(report, item);

    if (err == TALLY_OK) err = report_scope_learn(report, item);
    report->last_ms = item->record.time_ms;
    if (report_inside(report, item->record.time_ms)) report->inside++;
    return err == TALLY_OK ? report->kind->record(report, item) : err;
}

static enum tally_err take_state(void *context, struct ledger_replay *replay)
{
    struct report *report = context;

    return report->kind->state == NULL ? TALLY_OK : report->kind->state(report, replay);
}

/* A log with a fault has no report: what comes before the fault may be false, too. */
static enum tally_err refuse(struct cli *cli, const struct report *report,
                             const struct audit_result *result)
{
    if (cli_flag(cli, "json")) {
        json_t *object = json_pack(
            "{s:s, s:b, s:s, s:s, s:{s:b, s:s}}", "report", report->kind->command, "ok", false,
            "error", tally_err_name(result->err), "message", result->diag.text, "covers",
            "complete", false, "reason", "the log has a fault: there is no report of it");

        if (object != NULL && result->has_index)
            (void)json_object_set_new(object, "index", out_json_number(result->index));
        const enum tally_err err = out_json(cli, object);
        if (err != TALLY_OK) return err;
    }
    if (result->has_index)
        cli_note(cli, "there is no report of a log with a fault: record %llu: %s",
                 (unsigned long long)result->index, result->diag.text);
    else
        cli_note(cli, "there is no report of a log with a fault: %s", result->diag.text);
    return result->err;
}

static enum tally_err ask(struct cli *cli, struct report *report, struct source *source)
{
    const struct audit_sink sink = {
        .context = report,
        .record = take_record,
        .state = take_state,
        .state_ms = report->kind->state_of_moment && report->has_to ? report->to_ms : 0};
    const struct audit_options options = {
        .cli = cli, .source = source, .threads = audit_threads(cli), .sink = &sink};
    struct audit_result result;
    enum tally_err err = TALLY_OK;

    report->source = source;
    err = audit_run(&options, &result);
    if (err != TALLY_OK && result.err == TALLY_OK) return cli_fail(cli, err, &report->refusal);
    if (err != TALLY_OK) return refuse(cli, report, &result);
    if (report->subject != NULL && !report->found)
        return cli_failf(cli, TALLY_E_NOT_FOUND, "the log has no event about %s",
                         report->subject);
    for (size_t i = 0; i < REPORT_SCOPES; i++)
        if (report->scopes[i].subject[0] != '\0' && !report->scopes[i].found)
            return cli_failf(cli, TALLY_E_NOT_FOUND, "the log has no %s",
                             report->scopes[i].subject);
    if (report->kind->end != NULL) err = report->kind->end(report);
    if (err == TALLY_OK && !report->kind->uncut) err = report_scope_cut(report);
    if (err != TALLY_OK) return cli_fail(cli, err, &report->refusal);
    return report_print(report, source, &result);
}

static const struct report_kind *kind_of(const struct cli *cli)
{
    static const struct report_kind *const kinds[] = {
        &report_changes, &report_denied,  &report_exports, &report_times,
        &report_bundle,  &report_derived, &report_access,  &report_compromised,
        &report_compute, &report_live,    &report_overdue, &report_breakglass,
        &report_pack};

    for (size_t i = 0; i < CLI_COUNT(kinds); i++)
        if (strcmp(kinds[i]->command, cli->command->name) == 0) return kinds[i];
    UNREACHABLE("every command has its kind");
}

static enum tally_err run(struct cli *cli)
{
    struct source source = {0};
    struct report report;
    enum tally_err err = report_open(cli, kind_of(cli), &report);

    if (err != TALLY_OK) {
        report_close(&report);
        return cli_fail(cli, err, NULL);
    }
    err = take_options(cli, &report);
    if (err == TALLY_OK && report.kind->begin != NULL) err = report.kind->begin(&report);
    if (err == TALLY_OK) err = source_open(cli, cli_text(cli, "from-log"), &source);
    if (err == TALLY_OK) err = ask(cli, &report, &source);
    source_close(&source);
    report_close(&report);
    return err;
}

/* ---- the commands ---- */

#define COMMON_OPTIONS                                                                         \
    SOURCE_FROM_LOG, SOURCE_TRUST, AUDIT_JOBS, CLI_CA, CLI_TIMEOUT, CLI_JSON,                  \
    {                                                                                          \
        .name = "csv", .type = CLI_FLAG,                                                       \
        .text = "print CSV (RFC 4180); what it covers goes to standard error"                  \
    }
#define INTERVAL_OPTIONS                                                                       \
    {.name = "from",                                                                           \
     .type = CLI_TEXT,                                                                         \
     .argument = "TIME",                                                                       \
     .text = "date or time in UTC; records of that moment are in (default: genesis)"},         \
    {                                                                                          \
        .name = "to", .type = CLI_TEXT, .argument = "TIME",                                    \
        .text = "date or time in UTC; records of that moment are not in (default: the end)"    \
    }
#define AT_OPTIONS                                                                             \
    {.name = "at",                                                                             \
     .type = CLI_TEXT,                                                                         \
     .argument = "TIME",                                                                       \
     .text = "time in UTC, or a date, which is its first moment; records before it are in "    \
             "(default: now)"},                                                                \
    {                                                                                          \
        .name = "on", .type = CLI_TEXT, .argument = "DATE",                                    \
        .text = "the end of that day in UTC, in the place of --at"                             \
    }
#define MODEL_OPTION                                                                           \
    {                                                                                          \
        .name = "model", .type = CLI_TEXT, .argument = "NAME",                                 \
        .text = "only what is about this model, its versions and their bytes"                  \
    }
#define ENVIRONMENT_OPTION                                                                     \
    {                                                                                          \
        .name = "environment", .type = CLI_TEXT, .argument = "NAME",                           \
        .text = "only what is about this environment and its endpoints"                        \
    }

static const struct cli_option compute_options[] = {INTERVAL_OPTIONS, MODEL_OPTION,
                                                    COMMON_OPTIONS};
static const struct cli_option live_options[] = {AT_OPTIONS, MODEL_OPTION, ENVIRONMENT_OPTION,
                                                 COMMON_OPTIONS};
static const struct cli_option overdue_options[] = {
    AT_OPTIONS,
    MODEL_OPTION,
    ENVIRONMENT_OPTION,
    {.name = "max-age",
     .type = CLI_TEXT,
     .argument = "SPAN",
     .text = "how old an evaluation or a monitoring report may be (default " MAX_AGE ")"},
    COMMON_OPTIONS};
static const struct cli_option interval_options[] = {INTERVAL_OPTIONS, COMMON_OPTIONS};
static const struct cli_option breakglass_options[] = {INTERVAL_OPTIONS, ENVIRONMENT_OPTION,
                                                       COMMON_OPTIONS};
static const struct cli_option events_options[] = {INTERVAL_OPTIONS, MODEL_OPTION,
                                                   ENVIRONMENT_OPTION, COMMON_OPTIONS};
static const struct cli_option times_options[] = {
    INTERVAL_OPTIONS,
    MODEL_OPTION,
    ENVIRONMENT_OPTION,
    {.name = "threshold",
     .type = CLI_NUMBER,
     .min = 0,
     .max = 1000000000,
     .argument = "SECONDS",
     .text = "leave out differences up to so long (default 300)"},
    COMMON_OPTIONS};
static const struct cli_option bundle_options[] = {{.name = "subject",
                                                    .type = CLI_TEXT,
                                                    .required = true,
                                                    .argument = "VERSION",
                                                    .text = "model/<name>/version/<version>"},
                                                   INTERVAL_OPTIONS,
                                                   COMMON_OPTIONS};
static const struct cli_option derived_options[] = {
    {.name = "base",
     .type = CLI_TEXT,
     .argument = "BASE",
     .text = "base/<name>: what was made from it"},
    {.name = "dataset",
     .type = CLI_TEXT,
     .argument = "DATASET",
     .text = "dataset/<name>: what was trained on it"},
    INTERVAL_OPTIONS,
    COMMON_OPTIONS};

static const struct cli_option pack_options[] = {
    {.name = "subject",
     .type = CLI_TEXT,
     .argument = "VERSION",
     .text = "model/<name>/version/<version>: how it came to be, and what became of it"},
    ENVIRONMENT_OPTION,
    INTERVAL_OPTIONS,
    {.name = "out",
     .type = CLI_TEXT,
     .required = true,
     .argument = "DIR",
     .text = "new folder"},
    COMMON_OPTIONS};

static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "a time, an interval or a subject that cannot be"},
    {TALLY_E_MALFORMED, "a record is not canonical; a file is not whole"},
    {TALLY_E_PROOF, "records, tiles and checkpoint do not fit together"},
    {TALLY_E_SIGNATURE, "a signature of an event, of genesis or of the checkpoint is wrong"},
    {TALLY_E_SPLIT_VIEW, "another tree than the one that the trust file remembers"},
    {TALLY_E_NOT_FOUND, "a file is missing; nothing is published; no event is about it"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
    {TALLY_E_IO, "a file cannot be read"},
    {TALLY_E_CONFLICT, "an event id has two records"},
    {TALLY_E_QUORUM, "too few cosignatures for the trust file"},
    {TALLY_E_MISMATCH, "a record is not the one that its history makes"},
    {TALLY_E_STALE, "the trust file has expired, or has seen a longer log"},
    {TALLY_E_UNKNOWN_KEY, "an event by a key that was not enrolled is not void"},
    {TALLY_E_WRONG_LEDGER, "of another ledger than the checkpoint or the trust file"},
    {TALLY_E_TOO_LARGE, "a record is over a limit; a pack would have over 5000 records"},
    {TALLY_E_SIGNERS, "an event without the signers that it requires is not void"},
};

#define PASS                                                                                   \
    "\n\nThe whole log is audited in the same pass (see 'tally help audit'), and a log with "  \
    "a "                                                                                       \
    "fault has no report. The last lines say what the report covers, and whether and by what " \
    "it is proven that no record is missing; without --trust it is not."
#define INTERVAL                                                                               \
    "\n\nThe interval is half open: records with --from <= time < --to, by the ledger's own "  \
    "time. A date alone is its first moment, so --to=2026-04-01 is all of March. An interval " \
    "that ends after the newest record can still get more."

#define REPORT(variable, word, table, line, text, example)                                     \
    const struct cli_command variable = {                                                      \
        .name = "report " word,                                                                \
        .arguments = "",                                                                       \
        .options = (table),                                                                    \
        .options_count = CLI_COUNT(table),                                                     \
        .summary = (line),                                                                     \
        .description = text PASS,                                                              \
        .examples = "tally report " word " --from-log=acme-log --trust=acme.trust" example,    \
        .exits = exits,                                                                        \
        .exits_count = CLI_COUNT(exits),                                                       \
        .run = run,                                                                            \
    }

REPORT(command_report_changes, "changes", events_options,
       "every event that was allowed in a period",
       "All of them, in the ledger's order, with who signed, by which key and in which sense. "
       "What was denied: 'tally report denied'." INTERVAL,
       " --from=2026-03-01 --to=2026-04-01");
REPORT(command_report_denied, "denied", events_options,
       "every attempt that was denied, and by which rules",
       "Events that authenticated principals sent and that the rules denied. Of one that was "
       "cut the payload and the type are not in the log." INTERVAL,
       " --csv");
REPORT(command_report_exports, "exports", interval_options,
       "who took which part of the log out",
       "The audit.exported events. Whoever reads a node or a copy without saying so leaves no "
       "event." INTERVAL,
       "");
REPORT(command_report_times, "times", times_options,
       "events whose claimed time is far from the ledger's",
       "Compares what the client's clock claimed with the time of the record, allowed or "
       "denied. The claim decides nothing; a large difference is a wrong clock, or an event "
       "that was kept back." INTERVAL,
       " --threshold=3600");
REPORT(command_report_bundle, "bundle", bundle_options,
       "everything about a version: what it is made of, judged by and approved with",
       "In the ledger's order: the model, the version's own events (registration, "
       "evaluations, approvals, attestations, corrections; denied ones, too), where its bytes "
       "were deployed, what it is made of (base, data sets, code, run, merged versions, and "
       "what these are made of), data it "
       "was tested on, incidents about it, and what else refers to it. Of merged versions the "
       "registrations alone." INTERVAL,
       " --subject=model/credit-scorer/version/7");
REPORT(command_report_pack, "pack", pack_options,
       "a folder of evidence: a page for people, and the receipt of each record in it",
       "What was decided about a version or in an environment, by whom and on what grounds, as "
       "one page that prints well and needs no network. The receipts beside it prove each "
       "sentence: 'tally verify' checks them and the page. With --from and --to: what was "
       "recorded then, and all that it rests on.",
       " --subject=model/credit-scorer/version/7 --out=scorer-evidence");
REPORT(command_report_derived, "derived", derived_options,
       "every version derived from a base or a data set",
       "A version is derived when it names the base, the run, the data set or a merged version "
       "that is, or leads to, what was asked for; over any number of steps. Each row names the "
       "steps before it. A derived version that is registered again as a base counts as a "
       "step. The interval is about its registration." INTERVAL,
       " --base=base/llama-3");
REPORT(
    command_report_access, "access", interval_options,
    "who could do what when: principals, keys, roles",
    "Each key and role with its beginning, its end and who caused them. With --from or --to: "
    "those that held at some moment of it." INTERVAL,
    "");
REPORT(command_report_compromised, "compromised", interval_options, "what stolen keys signed",
       "For each key that was revoked as compromised since some record: the events that it "
       "signed from that record on, and the revocation." INTERVAL,
       "");
REPORT(
    command_report_compute, "compute", compute_options,
    "what fine-tuning took, for each model and base",
    "The sum over run.completed and run.failed of a model's own runs, for each base that "
    "they start from, directly or from a version of it (to six digits); and the cumulative "
    "ratio to the base's training that the newest risk assessment states: the ledger does "
    "not hold what the base's own training took. A run that starts from several bases counts "
    "for each. The interval is about the ends of runs." INTERVAL,
    " --json");
REPORT(command_report_live, "live", live_options,
       "everything that was serving at a time, and whether it might run",
       "One row for each artifact that is live at an endpoint, being rolled out, observed, or "
       "the target of an environment's alias, with the answer of 'tally check' at that moment. "
       "The state is 'deployed'; 'observed' if the deployed artifact was also observed; "
       "'differs' for an observed artifact that is not among the deployed ones; 'only "
       "observed' if nothing is deployed there; 'rolling out'; 'alias'; or 'nothing'. "
       "An artifact that was deployed without a record appears only when somebody observes it.",
       " --on=2026-03-01 --environment=production");
REPORT(command_report_overdue, "overdue", overdue_options,
       "late evaluations and monitoring, expired approvals, and other late duties",
       "For each artifact that is serving: every suite whose newest evaluation did not pass or "
       "is older than --max-age, and monitoring that reported a breach or is older than "
       "--max-age. Then approvals that have expired, and reviews of emergencies and erasures "
       "that are past their date.",
       " --max-age=30d");
REPORT(command_report_breakglass, "breakglass", breakglass_options,
       "every emergency: who opened it, what was done, was it reviewed in time",
       "One row for each breakglass.opened of the interval, whatever came of it later. 'done' "
       "lists what was done without the policy, as record:event:subject." INTERVAL,
       "");
