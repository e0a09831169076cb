/* The entry point of tally-audit.wasm, with which the page reads an exported log. Only the page
 * has this module, so its commands are no supported interface:
 *
 *   entries ZIP                    print the name and size of each entry
 *   extract ZIP DIR POSITION...    write these entries to DIR, named by their positions
 *   describe LOG TRUST MOST        print what a user needs to choose a period
 *   statement LOG TRUST FROM TO DIR [ENVIRONMENT]
 *                                  do what `tally report statement --out=DIR` does; an empty
 *                                  FROM or TO stands for an omitted option
 *
 * The exit status is that of `tally`. Results are JSON, and errors go to standard error. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "archive.h"
#include "auditor/log/audit/audit.h"
#include "auditor/report/moment.h"
#include "auditor/report/report.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "description.h"
#include "output/out.h"
#include "program/allocated.h"
#include "store/budget.h"

struct request {
    struct source_options log;
    const char *from, *to; /* NULL: the log's first or last record */
    const char *out;
    const char *environment; /* NULL: all */
};

__attribute__((import_module("tally"), import_name("progress"))) void
host_progress(uint64_t done, uint64_t total);

static void tell_progress(void *context, uint64_t done, uint64_t total)
{
    host_progress(done, total);
}

/* Sets what read_options() of cmd_report.c sets for this kind. */
static enum tally_err set_options(const struct request *request, struct report *report)
{
    struct tally_diag diag = {""};
    const enum tally_err err = report_period_read(report, request->from, request->to, &diag);

    if (err != TALLY_OK) return output_fail(report->output, err, &diag);
    if (report_period_is_empty(report))
        return output_failf(report->output, TALLY_E_INVALID,
                            "the period ends before it begins");
    report->trust_file = request->log.trust_file;
    report->pack_folder = request->out;
    report->documents.wanted = true;
    if (request->environment == NULL) return TALLY_OK;
    return workflow_subject(&report->output->reporter, "environment", SUBJECT_ENVIRONMENT,
                            request->environment, report->scopes[REPORT_ENVIRONMENT].subject);
}

/* Only this output lets the page blame the log. */
static enum tally_err print_fault(struct output *output, const struct audit_result *result)
{
    json_t *fault = json_object();

    out_set_text(fault, "message", result->diag.text);
    if (result->has_index) out_put(fault, "index", out_json_number(result->index));
    const enum tally_err err = out_json(output, json_pack("{s:o}", "fault", fault));

    return err == TALLY_OK ? result->err : err;
}

/* The process ends afterwards, so it closes nothing. */
static enum tally_err write_statement(struct output *output, const struct request *request)
{
    static struct source source;
    static struct report report;
    struct audit_result result = {.err = TALLY_OK};
    struct budget budget = budget_get();

    budget.state_tree = SIZE_MAX; /* a temporary file would be in memory too */
    budget.value_cache = 0;       /* the store is in memory, so the cache need not grow */
    budget_set(budget);
    audit_observe(tell_progress, NULL);
    enum tally_err err = report_open(output, &report_statement, &report);

    if (err == TALLY_OK) err = set_options(request, &report);
    if (err == TALLY_OK) err = report.kind->begin(&report);
    if (err == TALLY_OK) err = source_open_directory(output, &request->log, &source);
    if (err == TALLY_OK) err = source_require_witnessed(output, &source);
    if (err != TALLY_OK) return err;
    report.source = &source;
    report.checkpoint = &source.checkpoint;
    err = report_pass_audit(&report, 1, &result);
    if (result.err != TALLY_OK) return print_fault(output, &result);
    if (err == TALLY_OK) err = report_pass_end(&report);
    if (err == TALLY_OK) err = report.kind->print(&report);
    return err == TALLY_OK ? err : output_fail(output, err, &report.refusal);
}

static enum tally_err run(struct output *output, int count, char **words)
{
    const char *command = count < 2 ? "" : words[1];

    if (count == 3 && strcmp(command, "entries") == 0) return archive_list(output, words[2]);
    if (count >= 4 && strcmp(command, "extract") == 0)
        return archive_extract(output, words[2], words[3], words + 4);
    if (count < 5) return output_failf(output, TALLY_E_INVALID, "the command is unknown");
    const struct source_options log = {.location = words[2], .trust_file = words[3]};

    if (count == 5 && strcmp(command, "describe") == 0)
        return description_print(output, &log, strtoull(words[4], NULL, 10));
    if ((count == 7 || count == 8) && strcmp(command, "statement") == 0)
        return write_statement(output,
                               &(struct request){log, text_or_null(words[4]),
                                                 text_or_null(words[5]), words[6], words[7]});
    return output_failf(output, TALLY_E_INVALID, "the command is unknown");
}

int main(int argc, char **argv)
{
    /* The page removes the prefix of this name from each message. */
    struct output output = {.out = stdout, .err = stderr, .command = "verify"};

    json_set_alloc_funcs(alloc_or_stop, free);
    output_begin(&output);
    return (int)run(&output, argc, argv);
}
