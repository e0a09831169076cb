/* `tally report KIND`: produces audit reports, from a whole log or from a mirror of it.
 *
 * All kinds share one function. It reads the options that the command's table has, passes the
 * log to the kind (report/report_pass.c) and prints the rows. No row is printed unless the
 * whole log has passed the audit. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack.h"
#include "auditor/evidence/pack/pack_folder.h"
#include "auditor/log/audit/audit.h"
#include "auditor/log/mirror/mirror.h"
#include "auditor/report/approvals/register.h"
#include "auditor/report/moment.h"
#include "auditor/report/monitoring.h"
#include "auditor/report/report.h"
#include "base/assert.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/readers/bindings.h"
#include "command/readers/reader_folder.h"
#include "command/reports/read_credentials.h"
#include "command/shell_word.h"
#include "formats/event/event_types.h"
#include "output/likeness.h"
#include "submit/submit_receipt.h"

/* ---- options ---- */

enum { THRESHOLD_S = 300, DAY_MS = 24 * 60 * 60 * 1000 };

/* For service periods, --on means the whole day, and --at the millisecond before that time. */
static void widen_moment(const struct cli *cli, struct report *report)
{
    const uint64_t length_ms = cli_flag(cli, "on") ? DAY_MS : 1;

    report->of_moment = false;
    report->has_from = report->has_to;
    report->from_ms = report->to_ms - min_u64(report->to_ms, length_ms);
}

static enum tally_err read_interval(struct cli *cli, struct report *report)
{
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (cli_any(cli, "at", "on") && cli_any(cli, "from", "to"))
        return cli_invalid(cli, "pass either a moment (--at, --on) or an interval (--from, "
                                "--to), not both");
    const bool takes_interval = cli_has(cli, "from") && report->kind != &report_live;

    if (takes_interval && !cli_any(cli, "at", "on")) {
        err = report_period_read(report, cli_text(cli, "from"), cli_text(cli, "to"), &diag);
    } else if (cli_has(cli, "at")) {
        report->of_moment = true;
        err = report_moment_read("--", cli_text(cli, "at"), cli_text(cli, "on"),
                                 &report->has_to, &report->to_ms, &diag);
        if (report->kind == &report_periods) widen_moment(cli, report);
    }
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (report_period_is_empty(report))
        return cli_invalid(
            cli,
            "--to must be later than --from; the interval includes --from and excludes --to");
    return TALLY_OK;
}

static enum tally_err refuse_kind(struct cli *cli, const char *text,
                                  enum event_subject_kind given, const char *wanted)
{
    const char *word = event_subject_word(given);

    if (cli_has(cli, word))
        return cli_invalid(cli, "'%s' is not %s; give it as --%s=%s", text, wanted, word, text);
    if (given == SUBJECT_MODEL)
        return cli_invalid(cli, "'%s' is not %s; 'tally list %s' shows its versions", text,
                           wanted, text_last_segment(text));
    return cli_invalid(cli, "'%s' is not %s", text, wanted);
}

static enum tally_err read_subject(struct cli *cli, struct report *report)
{
    static const enum event_subject_kind kinds[] = {SUBJECT_BASE, SUBJECT_DATASET, SUBJECT_CODE,
                                                    SUBJECT_VERSION};
    const char *subject = cli_text_if_any(cli, "subject"), *option = "subject";
    enum event_subject_kind kind = SUBJECT_VERSION;
    size_t count = subject != NULL;

    for (size_t i = 0; i < COUNT(kinds); i++) {
        if (subject != NULL && event_subject_kind(subject, NULL) == kinds[i]) kind = kinds[i];
        if (!cli_any(cli, event_subject_word(kinds[i]))) continue;
        kind = kinds[i];
        option = event_subject_word(kind);
        count++;
    }
    if (cli_has(cli, "base") && count != 1)
        return cli_invalid(cli, "pass exactly one of --base, --dataset, --code and --version, "
                                "or a subject such as base/NAME");
    if (count == 0) return TALLY_OK;
    const char *text = cli_text(cli, option);
    const enum event_subject_kind given = event_subject_kind(text, NULL);

    /* Without this check, model/m would be read as version m of a model named "model". */
    if (given != kind && event_subject_fits(SUBJECT_ANY, given))
        return refuse_kind(cli, text, given,
                           subject == NULL ? event_subject_form(kind)
                                           : "a base, a data set, code or a version");
    report->subject = report->subject_buffer;
    return workflow_subject(&cli->context, option, kind, text, report->subject_buffer);
}

static enum tally_err read_scope(struct cli *cli, enum event_subject_kind kind, char *to)
{
    const char *option = event_subject_word(kind), *text = cli_text_if_any(cli, option);

    return text == NULL ? TALLY_OK : workflow_subject(&cli->context, option, kind, text, to);
}

static enum tally_err read_filters(struct cli *cli, struct report *report)
{
    static const char *const texts[] = {"name", "tier", "data-class", "serving", "incidents"};
    const char *owner = cli_text(cli, "owner");
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const enum tally_err err =
        owner == NULL
            ? TALLY_OK
            : workflow_subject(&cli->context, "owner", SUBJECT_PRINCIPAL, owner, subject);

    if (err != TALLY_OK) return err;
    report->filter_options = (struct model_filter_options){
        .name = cli_text(cli, "name"),
        .owner = owner == NULL ? NULL : region_strdup(report->region, subject),
        .tier = cli_text(cli, "tier"),
        .data_class = cli_text(cli, "data-class"),
        .serving = cli_text(cli, "serving"),
        .incidents = cli_text(cli, "incidents"),
        .attention = cli_flag(cli, "attention"),
    };
    for (size_t i = 0; i < COUNT(texts); i++) {
        const char *text = cli_text(cli, texts[i]);

        if (text != NULL && !bytes_utf8(text, strlen(text)))
            return cli_invalid(cli, "--%s is not valid UTF-8", texts[i]);
    }
    return TALLY_OK;
}

static enum tally_err read_form(struct cli *cli, struct report *report)
{
    const bool for_excel = cli_any(cli, "excel");

    report->csv = cli_any(cli, "csv", "excel");
    report->csv_form = for_excel ? CSV_EXCEL : CSV_RFC_4180;
    if (cli_flag(cli, "json") && report->csv)
        return cli_invalid(cli, "pass either --json or --%s, not both",
                           for_excel ? "excel" : "csv");
    if (for_excel && isatty(fileno(cli->output->out)))
        return cli_invalid(cli, "--excel prints UTF-16, which a terminal cannot show; redirect "
                                "the output, as in '> report.csv'");
    return TALLY_OK;
}

/* Reads the options of the command. Errors, reported through cli_fail: TALLY_E_INVALID. */
static enum tally_err read_options(struct cli *cli, struct report *report)
{
    enum tally_err err = read_interval(cli, report);

    options_warn_of_minutes(cli, "from");
    options_warn_of_minutes(cli, "at");
    options_warn_of_minutes(cli, "max-age");
    if (err == TALLY_OK) err = read_subject(cli, report);
    if (err == TALLY_OK)
        err = read_scope(cli, SUBJECT_MODEL, report->scopes[REPORT_MODEL].subject);
    if (err == TALLY_OK)
        err = read_scope(cli, SUBJECT_ENVIRONMENT, report->scopes[REPORT_ENVIRONMENT].subject);
    if (err == TALLY_OK && cli_has(cli, "max-age") &&
        !duration_parse(cli_text_or(cli, "max-age", MONITORING_MAX_AGE), &report->max_age_ms))
        return cli_invalid(
            cli, "--max-age=%s is not a valid duration; use a form such as 90d or 12h",
            cli_text(cli, "max-age"));
    if (err == TALLY_OK && report->kind == &report_inventory) err = read_filters(cli, report);
    if (err == TALLY_OK && report->kind == &report_access)
        err = read_credentials_load(cli, &report->credentials);
    if (err != TALLY_OK) return err;
    /* A pack reads the store itself, and an ML-BOM has no documents. */
    report->documents.wanted = report->kind != &report_pack && report->kind != &report_mlbom;
    report->documents.folder = cli_text(cli, "documents");
    report->documents.client = cli->context.documents;
    report->has_max_age = cli_text_if_any(cli, "max-age") != NULL;
    report->mirror = cli_text(cli, "state");
    report->trust_file = cli_text(cli, "trust");
    report->pack_folder = cli_text_if_any(cli, "out");
    report->pack_without = cli_text_if_any(cli, "without");
    if (cli_has(cli, "threshold"))
        report->threshold_ms = cli_duration_ms(cli, "threshold", THRESHOLD_S);
    return read_form(cli, report);
}

/* ---- the pass ---- */

/* A log that fails the audit gets no report, because earlier records may be forged too. */
static enum tally_err print_audit_fault(struct cli *cli, const struct report *report,
                                        const struct audit_result *result)
{
    if (cli_flag(cli, "json")) {
        json_t *object = json_pack(
            "{s:s, s:b, s:s, s:s, s:{s:b, s:s}}", "report", report->kind->command, "ok", false,
            "error", tally_err_name(result->err), "message", result->diag.text, "covers",
            "complete", false, "reason", "the log failed the audit, so no report was produced");

        if (result->has_index) out_put(object, "index", out_json_number(result->index));
        const enum tally_err err = out_json(cli->output, object);
        if (err != TALLY_OK) return err;
    }
    if (result->has_index)
        cli_note(cli,
                 "cannot produce a report because the log failed the audit at record %llu: %s",
                 (unsigned long long)result->index, result->diag.text);
    else
        cli_note(cli, "cannot produce a report because the log failed the audit: %s",
                 result->diag.text);
    return result->err;
}

/* Brings the mirror of --state up to the source's checkpoint, and reads the report from it. */
static enum tally_err read_mirror(struct cli *cli, struct report *report,
                                  struct mirror **ret_mirror, struct audit_result *ret_result)
{
    const struct mirror_options options = {
        .output = cli->output, .directory = report->mirror, .threads = options_threads(cli)};
    enum tally_err err = mirror_open(&options, ret_mirror, &report->refusal);

    if (err != TALLY_OK) return err;
    err = mirror_update(*ret_mirror, report->source, ret_result);
    if (err != TALLY_OK) report->refusal = ret_result->diag;
    if (err == TALLY_OK)
        err = mirror_reader_open(*ret_mirror, &report->reader, &report->refusal);
    return err == TALLY_OK ? report_pass_mirror(report) : err;
}

static void suggest_environment(const struct report *report)
{
    const struct report_scope *scope = &report->scopes[REPORT_ENVIRONMENT];
    struct likeness likeness = {.typed = text_last_segment(scope->subject)};

    if (scope->subject[0] == '\0' || report->environments.map.count == 0) return;
    MAP_EACH (&report->environments, each) likeness_offer(&likeness, map_key(each));
    likeness_note_environment(report->output, &likeness);
}

static enum tally_err run_pass(struct cli *cli, struct report *report, struct source *source)
{
    struct audit_result result = {.err = TALLY_OK};
    struct mirror *mirror = NULL;

    report->source = source;
    report->checkpoint = &source->checkpoint;
    if (report->mirror == NULL)
        audit_note_length(cli->output, source->checkpoint.checkpoint.size);
    enum tally_err err = report->mirror == NULL && !report->kind->needs_mirror
                             ? report_pass_audit(report, options_threads(cli), &result)
                             : read_mirror(cli, report, &mirror, &result);

    if (err == TALLY_OK) err = report_pass_end(report);
    mirror_reader_close(report->reader);
    mirror_close(mirror);
    if (err == TALLY_OK) return report_print(report, source, &result);
    if (result.err == TALLY_OK) return cli_fail(cli, err, &report->refusal);
    return result.unread ? cli_fail(cli, err, &result.diag)
                         : print_audit_fault(cli, report, &result);
}

static const struct report_kind *kind_of(const struct cli *cli)
{
    static const struct report_kind *const kinds[] = {
        &report_changes,  &report_denied,    &report_exports, &report_times,
        &report_bundle,   &report_derived,   &report_access,  &report_compromised,
        &report_compute,  &report_live,      &report_overdue, &report_breakglass,
        &report_pack,     &report_inventory, &report_mlbom,   &report_approvals,
        &report_statement};

    if (cli_has(cli, "periods") && cli_any(cli, "periods", "from", "to"))
        return &report_periods;
    for (size_t i = 0; i < COUNT(kinds); i++)
        if (strcmp(kinds[i]->command, cli->command->name) == 0) return kinds[i];
    UNREACHABLE("every command has its kind");
}

static void tell_of_pack(struct cli *cli, const char *out)
{
    const bool is_folder = pack_is_folder(out);

    cli_note(cli, "%s %s%s; 'tally verify %s' verifies the whole pack",
             is_folder ? "open" : "send", out, is_folder ? "/" PACK_PAGE : " as it is",
             shell_word(cli->region, out));
}

/* A pack's receipts must satisfy the whole trust file, so they need the witnessed
 * checkpoint. */
static enum tally_err open_witnessed(struct cli *cli, struct source *source,
                                     char url[TRUST_URL_MAX + 1])
{
    if (source->client == NULL || !remote_log_is_url(source->trust->log_url))
        return cli_failf(cli, TALLY_E_QUORUM,
                         "a pack of this log would not verify: " SOURCE_UNWITNESSED);
    memcpy(url, source->trust->log_url, TRUST_URL_MAX + 1);
    source_close(source);
    cli_note(cli,
             "the nodes lack the outside cosignatures, so the pack covers the witnessed log "
             "at %s",
             url);
    return options_open_source(cli, source_open, url, source);
}

static enum tally_err produce(struct cli *cli)
{
    char url[TRUST_URL_MAX + 1];
    struct source source = {0};
    struct report report;
    enum tally_err err = report_open(cli->output, kind_of(cli), &report);

    err = err == TALLY_OK ? read_options(cli, &report) : cli_fail(cli, err, NULL);
    if (err == TALLY_OK && report.kind->begin != NULL) err = report.kind->begin(&report);
    if (err == TALLY_OK) err = options_open_log(cli, &source);
    if (err == TALLY_OK && report.kind == &report_pack && source.found.unwitnessed)
        err = open_witnessed(cli, &source, url);
    if (err == TALLY_OK) err = source_require_witnessed(cli->output, &source);
    if (err == TALLY_OK) err = run_pass(cli, &report, &source);
    if (err == TALLY_OK && report.kind == &report_pack) tell_of_pack(cli, report.pack_folder);
    if (err == TALLY_OK || err == TALLY_E_NOT_FOUND) suggest_environment(&report);
    source_close(&source);
    report_close(&report);
    return err;
}

/* The line never becomes shorter, so it is overwritten in place. A failure costs only the
 * progress. */
static void write_progress(void *context, uint64_t done, uint64_t total)
{
    const int *fd = context;

    if (lseek(*fd, 0, SEEK_SET) == 0)
        (void)dprintf(*fd, "%llu %llu\n", (unsigned long long)done, (unsigned long long)total);
}

static enum tally_err run(struct cli *cli)
{
    const char *path = cli_text_if_any(cli, "progress-file");

    if (path == NULL) return produce(cli);
    if (receipt_file_protect(cli->output, path, true) != TALLY_OK) return TALLY_E_CONFLICT;
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    if (fd < 0) return cli_failf(cli, TALLY_E_IO, "cannot write %s: %s", path, strerror(errno));
    audit_observe(write_progress, &fd);
    const enum tally_err err = produce(cli);
    audit_observe(NULL, NULL);
    (void)close(fd);
    return err;
}

/* ---- the commands ---- */

#define LOG_OPTIONS                                                                            \
    SOURCE_FROM_LOG, SOURCE_TRUST, CLI_DOCUMENTS_AND_KEY, AUDIT_JOBS, CLI_CLIENT,              \
        OPTION_TEXT("state", "DIR",                                                            \
                    "keep a verified copy of the log here, and verify only new records")
#define COMMON_OPTIONS                                                                         \
    LOG_OPTIONS,                                                                               \
        OPTION_FLAG("csv",                                                                     \
                    "print CSV (RFC 4180); the coverage summary goes to standard error"),      \
        OPTION_FLAG("excel",                                                                   \
                    "like --csv, but in the form that Excel opens correctly in any locale")
#define INTERVAL_OPTIONS                                                                       \
    OPTION_TEXT(                                                                               \
        "from", "TIME",                                                                        \
        "start of the interval, inclusive, as a month (2026-03), a date or a time in UTC, or " \
        "an offset such as -30d (default: genesis)"),                                          \
        OPTION_TEXT("to", "TIME",                                                              \
                    "end of the interval, exclusive, in the same form (default: the end "      \
                    "of the log)")
#define AT_OPTIONS                                                                             \
    OPTION_TEXT("at", "TIME",                                                                  \
                "report the state just before this time in UTC, or an offset such as -2h; a "  \
                "date means the start of that "                                                \
                "day (default: now)"),                                                         \
        OPTION_TEXT("on", "DATE",                                                              \
                    "report the state at the end of this day in UTC, instead of --at")
#define MODEL_OPTION                                                                           \
    OPTION_TEXT("model", "NAME", "include only this model, its versions and their artifacts")
#define ENVIRONMENT_OPTION                                                                     \
    OPTION_TEXT("environment", "NAME", "include only this environment and its endpoints")

static const struct cli_option compute_options[] = {INTERVAL_OPTIONS, MODEL_OPTION,
                                                    COMMON_OPTIONS};
static const struct cli_option live_options[] = {
    AT_OPTIONS,
    OPTION_FLAG("periods", "list service periods instead of one moment; --from and --to imply "
                           "this, and --on then means the whole day"),
    INTERVAL_OPTIONS,
    MODEL_OPTION,
    ENVIRONMENT_OPTION,
    COMMON_OPTIONS};
#define FILTER(word, value, what) OPTION_TEXT((word), (value), "include only " what)
static const struct cli_option inventory_options[] = {
    AT_OPTIONS,
    MODEL_OPTION,
    ENVIRONMENT_OPTION,
    FILTER("name", "TEXT", "the models whose name in their subject contains this text"),
    FILTER("owner", "NAME", "the models of this principal"),
    FILTER("tier", "WORD",
           "the models whose highest tier, with those of their uses, is low, medium or high"),
    FILTER("data-class", "WORD",
           "the models with a use whose data are public, internal, confidential, personal or "
           "unknown"),
    FILTER("serving", "WORD",
           "the models that serve (yes), do not (no), or serve something that may not run "
           "(refused)"),
    FILTER("incidents", "WORD", "the models with (open) or without (none) an open incident"),
    OPTION_FLAG(
        "attention",
        "include only the models about which somebody must act; each names its actions"),
    OPTION_TEXT("max-age", "DURATION",
                "maximum age of a monitoring report (default " MONITORING_MAX_AGE ")"),
    COMMON_OPTIONS};
static const struct cli_option overdue_options[] = {
    AT_OPTIONS, MODEL_OPTION, ENVIRONMENT_OPTION,
    OPTION_TEXT("max-age", "DURATION",
                "maximum age of an evaluation or a monitoring report, besides the policy's "
                "limits (default " MONITORING_MAX_AGE " where the policy has none)"),
    COMMON_OPTIONS};
static const struct cli_option interval_options[] = {INTERVAL_OPTIONS, COMMON_OPTIONS};
static const struct cli_option access_options[] = {
    INTERVAL_OPTIONS,
    OPTION_TEXT("authority", "DIR[,DIR]",
                "list the reader certificates of these authorities (default: " READER_FOLDER
                ", if it can be read)"),
    OPTION_TEXT("tokens", "FILE[,FILE]",
                "list the tokens in these files (default: " TOKENS_FILE ", if it can be read)"),
    BINDINGS_OPTION, COMMON_OPTIONS};
static const struct cli_option breakglass_options[] = {INTERVAL_OPTIONS, ENVIRONMENT_OPTION,
                                                       COMMON_OPTIONS};
static const struct cli_option events_options[] = {INTERVAL_OPTIONS, MODEL_OPTION,
                                                   ENVIRONMENT_OPTION, COMMON_OPTIONS};
static const struct cli_option times_options[] = {
    INTERVAL_OPTIONS, MODEL_OPTION, ENVIRONMENT_OPTION,
    OPTION_DURATION("threshold", "DURATION", 0, 1000000000,
                    "omit differences of at most this duration (default 5m)"),
    COMMON_OPTIONS};
static const struct cli_option bundle_options[] = {
    OPTION_TEXT("version", "MODEL/VERSION", "version whose records to list", .required = true),
    INTERVAL_OPTIONS, COMMON_OPTIONS};
static const struct cli_option mlbom_options[] = {
    OPTION_TEXT("version", "MODEL/VERSION", "version to describe", .required = true),
    LOG_OPTIONS};
static const struct cli_option derived_options[] = {
    /* It precedes --version, so that an argument stands for it. */
    OPTION_TEXT("subject", "S",
                "list the versions that use this base, data set, code or version, such as "
                "base/NAME; an argument means the same"),
    OPTION_TEXT("base", "BASE",
                "list the versions derived from this base model, as NAME or base/NAME"),
    OPTION_TEXT("dataset", "DATASET",
                "list the versions trained on this data set, as NAME or dataset/NAME"),
    OPTION_TEXT("code", "CODE", "list the versions made by this code, as NAME or code/NAME"),
    OPTION_TEXT("version", "MODEL/VERSION",
                "list the versions that are made from this version or have its weights"),
    AT_OPTIONS,
    INTERVAL_OPTIONS,
    COMMON_OPTIONS};

static const struct cli_option pack_options[] = {
    OPTION_TEXT("version", "MODEL/VERSION", "version whose history to document"),
    ENVIRONMENT_OPTION,
    INTERVAL_OPTIONS,
    OPTION_TEXT(
        "out", "PATH",
        "directory to create for the evidence pack, or a zip file if the name ends in .zip",
        .required = true),
    OPTION_TEXT("without", "WHAT",
                "leave out all 'documents', or the 'personal' ones: names, reasons, comments, "
                "other salted documents and those of the data class personal"),
    OPTION_TEXT(
        "progress-file", "FILE",
        "keep one line in this file with the numbers of audited records and of all records"),
    COMMON_OPTIONS};

static const struct cli_option statement_options[] = {
    INTERVAL_OPTIONS, ENVIRONMENT_OPTION,
    OPTION_TEXT("out", "DIR",
                "directory to create for the printable statement, its JSON and its appendix as "
                "CSV files"),
    LOG_OPTIONS};

static const struct cli_exit exits[] = {
    {TALLY_E_INVALID,
     "a time, interval or subject is invalid, or --state contains other files"},
    {TALLY_E_NOT_FOUND, "a file is missing, no checkpoint has been published, or the log has "
                        "no event about the subject"},
    {TALLY_E_TOO_LARGE,
     "a record exceeds a size limit, or an evidence pack would need more than 60000 records"},
};

#define PASS                                                                                   \
    "\n\nThe command audits the whole log in the same pass (see 'tally help audit') and "      \
    "produces no report if the audit fails; the exit status is then the audit's. The last "    \
    "lines of the report state what it "                                                       \
    "covers, and whether and how it is proven that no record is missing. That proof requires " \
    "--trust. With --state, only new records are audited, and the report reads the records "   \
    "that it needs from that folder, which 'tally audit --state' can share."

#define INTERVAL                                                                               \
    "\n\nThe interval is half-open: it contains the records with --from <= time < --to, by "   \
    "the ledger's clock. A month or a date means its start, so --from=2026-03 "                \
    "--to=2026-04 is all of March. If the interval ends after the newest record, "             \
    "more records may still be added to it."

#define REPORT(variable, word, table, line, text, example)                                     \
    const struct cli_command variable = {                                                      \
        .name = "report " word,                                                                \
        CLI_OPTIONS(table),                                                                    \
        .summary = (line),                                                                     \
        .description = text PASS,                                                              \
        .examples = "tally report " word example,                                              \
        CLI_EXITS(exits),                                                                      \
        .run = run,                                                                            \
    }

REPORT(command_report_changes, "changes", events_options,
       "list every allowed event in a period",
       "Prints a table of the allowed events in ledger order. Its last column marks an event "
       "that names an emergency, or that a compromised key signed. --verbose adds each event's "
       "fields and documents, its signers' keys and the meaning of each signature. For denied "
       "events, use 'tally report denied'." INTERVAL,
       " --from=2026-03 --to=2026-04");
REPORT(
    command_report_approvals, "approvals", events_options,
    "list the approvals of a period, with their authors, approvers and exceptions",
    "Prints the register of approvals as a table, with a row for each approval or renewal in "
    "the interval. --verbose, --csv and --json add the requester and the reason, the rule, "
    "the results that counted, who promoted the version, and where and when it served. Its "
    "service and its end are followed to the end of the log. 'tally pending' lists the "
    "approvals that expire soon.\n\n"
    "The exceptions are emergencies, overrides, compromised keys, service while a check said "
    "no, and an author who was also an approver. That separation is not known if a service "
    "recorded the version or a source of it without naming an author. Service without an "
    "approval, actions under an emergency and overrides also have rows of their own." INTERVAL,
    " --from=2026-03 --to=2026-04\n"
    "tally report approvals --from=-30d --environment=production");
REPORT(command_report_denied, "denied", events_options,
       "list every denied event and the rules that denied it",
       "Lists the events that authenticated principals submitted and the rules denied. A large "
       "denied event is stored truncated, so its payload and type are not in the log." INTERVAL,
       " --csv");
REPORT(command_report_exports, "exports", interval_options,
       "list the recorded exports of the log",
       "Lists the audit.exported events, which record who exported which part of the log. "
       "Reading from a node or from a copy does not create such an event by itself." INTERVAL,
       "");
REPORT(command_report_times, "times", times_options,
       "list events whose client timestamp is far from the ledger's",
       "Compares the time that the client claimed with the time of the record, for both "
       "allowed and denied events. The client's time does not affect any decision. A large "
       "difference indicates that the client's clock was wrong or that the event was submitted "
       "late." INTERVAL,
       " --threshold=1h");
REPORT(command_report_bundle, "bundle", bundle_options,
       "list all records about a version, its inputs, evaluations and approvals",
       "Lists, in ledger order, the records about: the model; the version itself (its "
       "registration, evaluations, approvals, attestations and corrections, including denied "
       "events); the deployments of its artifact, with the end of each period; its inputs "
       "(base, data sets, code, run and "
       "merged versions, and their inputs in turn); the data that it was tested on; "
       "the incidents that concern it, and other events that refer to it. For merged versions, "
       "only the registrations are listed." INTERVAL,
       " credit-scorer/7");
REPORT(command_report_mlbom, "mlbom", mlbom_options,
       "print a version's bill of materials as a CycloneDX ML-BOM",
       "Prints a CycloneDX 1.6 document in JSON with the version's bases, source versions, "
       "training and test data, their licences and manifest roots, and its results. It also "
       "has every failed evaluation, and the stops of the version and its inputs. It describes "
       "the log's newest record, and is no permission to run the version. The coverage summary "
       "goes to standard error.",
       " credit-scorer/7 > scorer.cdx.json");
REPORT(
    command_report_pack, "pack", pack_options,
    "write an evidence pack: a readable page and a receipt for each record",
    "Writes a directory with one printable, offline page that describes the decisions about "
    "a version or in an environment, who made them, and on what evidence. The page opens "
    "with the verdict of 'tally check' and a summary. The "
    "directory also has the documents that the records name, except erased ones, and the "
    "proofs of each statement on the page. 'tally verify' checks all of these files. With "
    "--from and --to, the pack covers the records in that "
    "interval and those that they and the verdicts depend on. Where routine records such as "
    "passed evaluations are too many, the pack omits older ones and says so. It omits no "
    "failure, breach or stop of the interval. The page for an interval opens with what was in "
    "service then, and with the stops that applied.",
    " credit-scorer/7 --out=scorer-evidence");
const struct cli_command command_report_statement = {
    .name = "report statement",
    CLI_OPTIONS(statement_options),
    .summary = "write a statement for a period that an auditor can sign",
    .description =
        "States the period, the checkpoint and its signers, the totals, the exceptions and "
        "unknowns by kind, the approval rules, who could approve, the changes of policy and of "
        "roles, and what all this does not prove. With --out, it writes statement.html, whose "
        "appendix has the register of approvals and every exception, and also statement.json, "
        "approvals.csv and exceptions.csv. The verifier's page writes the same files.\n\n"
        "The command audits the whole log in the same pass (see 'tally help audit'). If the "
        "audit fails, it writes nothing and exits with the audit's status. It needs your own "
        "trust file, and refuses one inside the export. If the log ends before the period "
        "does, the heading says that the rest is not covered." INTERVAL,
    .examples = "tally report statement "
                "--from=2026-01-01 --to=2026-04-01 --out=first-quarter",
    CLI_EXITS(exits),
    .run = run,
};
REPORT(command_report_derived, "derived", derived_options,
       "list every version that uses a base, a data set, code or a version",
       "Lists every version that has the input in the lineage that 'tally check' uses. That "
       "includes weights and data under other names. The column 'relation' marks three further "
       "kinds of row: 'retracted' (a retracted registration used the input), "
       "'retracted_weights' (the version "
       "has or builds on the weights of such a registration) and 'tested' (it was only tested "
       "on the data).\n\n"
       "Each row tells "
       "how the version uses the input, where it is serving, and its answers. --at and --on "
       "describe a past state. The interval applies only to "
       "the time at which the version was registered." INTERVAL,
       " --base=base/llama-3");
REPORT(command_report_access, "access", access_options,
       "list the principals, keys, roles and readers, and when each was valid",
       "Lists each key and role with the times at which it became valid and ended, and who "
       "made those changes. With --from or --to, lists only those that were valid at some time "
       "in the interval.\n\n"
       "The log also proves which authorities' readers were admitted, and which certificates "
       "were revoked. The rows of certificates and tokens come from files, and are not proven. "
       "The line 'unseen' names the read access that the report cannot list." INTERVAL,
       "");
REPORT(command_report_compromised, "compromised", interval_options,
       "list the events affected by compromised keys",
       "For each key that was revoked as compromised from a given record onwards, lists the "
       "revocation and the events that the key signed from that record onwards. Also lists the "
       "events signed by keys that it enrolled since then, or that replaced it.\n\n"
       "Other people's grants, votes, results, approvals and releases are listed if they "
       "depend on the key, for example because only a policy that it signed allowed them. "
       "Each record that stays in force has the command that repairs it, and the command with "
       "which an admin confirms it. Add --with where the policy requires a further "
       "signer." INTERVAL,
       "");
REPORT(command_report_compute, "compute", compute_options,
       "show the compute used for fine-tuning, by model and base",
       "Sums the compute in the run.completed and run.failed events of each model's own runs, "
       "to six digits. The sums are grouped by the base that a run started from, either "
       "directly or through a version of that base. A run that started from several bases "
       "counts towards each of them.\n\n"
       "The report also shows the cumulative ratio to the base's training compute, as stated "
       "in the newest risk assessment; the ledger does not record the base's own training "
       "compute. The interval applies to the time at which a run ended." INTERVAL,
       " --json");
REPORT(command_report_live, "live", live_options,
       "list everything that was serving at a given time, and whether it was allowed to run",
       "Prints one row for each artifact that is live at an endpoint, is being rolled out, was "
       "observed, or is the target of an environment's alias. Each row includes the result "
       "that 'tally check' would have given at that time.\n\n"
       "The state is one of: 'deployed'; 'observed' (the deployed artifact was also observed); "
       "'differs' (the observed artifact is neither live nor being rolled out there); 'only "
       "observed' "
       "(no deployment was ever started there); 'rolling out'; 'alias'; or 'nothing'. An "
       "artifact that "
       "was deployed without a record appears only if an observation of it was recorded.\n\n"
       "With --periods, the report has one row for each period in which a version was live at "
       "an endpoint during the interval. The row says when the period began, when and why it "
       "ended, and in which parts of it 'tally check' would have said no. Further rows, which "
       "the column 'undeployed' marks, have the periods behind "
       "an alias, and those in which an artifact was observed where it was not live. In JSON, "
       "they are in 'undeployed_periods'.\n\n"
       "A deployment is only a record. In both forms, 'observations' says for how long the "
       "artifact was observed running, observed stopped and not observed. An observed stop is "
       "a gate's claim, and changes no answer.",
       " --on=2026-03-01 --environment=production");
REPORT(command_report_inventory, "inventory", inventory_options,
       "list every model with its owner, purpose, uses, approvals, inputs and incidents",
       "Describes each model as it was at a given time. Its uses are everything that serves, "
       "every approval that may run, and the newest approval in each environment. Each use has "
       "the answer of 'tally check', its approvers and expiry, its bases, data and licences, "
       "and its newest evaluations and monitoring report. What serves but may not run comes "
       "first. The CSV has one row for each use. Without --state, the command needs space for "
       "a copy of the log in $TMPDIR.",
       " --on=2026-03-31 --csv");
REPORT(command_report_overdue, "overdue", overdue_options,
       "list overdue evaluations, monitoring and reviews, and expired approvals",
       "For each artifact that is serving, lists every suite whose newest evaluation did not "
       "pass or is too old, and monitoring that reported a breach or is older "
       "than --max-age. A result is too old if 'tally check' finds it stale under the policy, "
       "or if it exceeds --max-age. "
       "Stale results are also listed for approved versions that have never served. "
       "Then lists expired approvals, and emergency reviews and erasures that "
       "are past their due date. A delegation that has not been renewed is listed from the "
       "last quarter of its lifetime, but at most 14 days before its expiry, until 14 days "
       "after it. An approved recipe is listed for 14 days after "
       "its expiry.",
       " --max-age=30d");
REPORT(
    command_report_breakglass, "breakglass", breakglass_options,
    "list every emergency, the actions taken and whether it was reviewed in time",
    "Prints one row for each breakglass.opened event in the interval, including what "
    "happened after the interval ended. The 'done' column lists the responder's actions "
    "that named the open emergency and are of a kind that it allows, as record:event:subject. "
    "'tally policy explain --index' tells whether such an action bypassed the policy." INTERVAL,
    "");
