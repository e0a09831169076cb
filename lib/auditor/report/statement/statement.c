/* The pass of `report statement`, and its files. */
#include "auditor/report/statement/statement.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "auditor/log/source/source.h"
#include "auditor/report/report.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "output/out.h"

struct statement {
    uint64_t approvals;
};

static enum tally_err statement_begin(struct report *report)
{
    char why[DISK_OBSTACLE_SIZE];
    const char *out = report->pack_folder;

    if (report->trust_file == NULL)
        return output_failf(report->output, TALLY_E_INVALID,
                            "a statement needs your own trust file to verify the checkpoint's "
                            "signatures; give --trust=FILE or set $TALLY_TRUST");
    if (out == NULL || disk_obstacle(out, file_belongs_to_volume, why) == NULL) return TALLY_OK;
    return output_failf(report->output, TALLY_E_INVALID,
                        "--out=%s already exists; name a new folder or an empty one (%s)", out,
                        why);
}

static enum tally_err statement_record(struct report *report, const struct replay_item *item)
{
    struct statement *statement = report->state;

    if (report_inside(report, item->record.time_ms)) statement->approvals++;
    return TALLY_OK;
}

json_t *statement_json(struct report *report)
{
    const struct statement *statement = report->state;

    return json_pack(
        "{s:s, s:b, s:{s:o, s:o, s:b}, s:{s:o}, s:[], s:[]}", "report", report->kind->command,
        "ok", true, "period", "from", out_json_time_or_null(report->from_ms), "to",
        out_json_time_or_null(report->to_ms), "covered", report->last_ms >= report->to_ms,
        "totals", "approvals", out_json_number(statement->approvals), "exceptions", "unknowns");
}

static enum tally_err write_file(struct report *report, const char *name, const char *text)
{
    const char *path = region_printf(report->region, "%s/%s", report->pack_folder, name);
    FILE *file = fopen(path, "wbx");
    bool written = file != NULL && fputs(text, file) >= 0;

    if (file != NULL) written &= fclose(file) == 0;
    return written ? TALLY_OK
                   : fail(&report->refusal, TALLY_E_IO, "%s: %s", path, strerror(errno));
}

static enum tally_err statement_print(struct report *report)
{
    const char *out = report->pack_folder;
    json_t *document = statement_json(report);
    char *dump = allocated(json_dumps(document, JSON_INDENT(2)));
    const char *text = region_printf(report->region, "%s\n", dump);

    free(dump);
    json_decref(document);
    if (out == NULL) {
        (void)fputs(text, report->output->out);
        return TALLY_OK;
    }
    if (!disk_exists(out) && mkdir(out, 0755) != 0)
        return fail(&report->refusal, TALLY_E_IO, "%s: %s", out, strerror(errno));
    enum tally_err err = write_file(report, STATEMENT_JSON, text);

    if (err == TALLY_OK)
        err = write_file(report, STATEMENT_PAGE,
                         "<!DOCTYPE html>\n<title>Statement</title>\n<h1>Statement</h1>\n");
    if (err == TALLY_OK) err = write_file(report, STATEMENT_APPROVALS, "version\r\n");
    return err == TALLY_OK ? write_file(report, STATEMENT_EXCEPTIONS, "kind\r\n") : err;
}

static const enum event_type types[] = {EVENT_STAGE_TRANSITIONED, 0};
const struct report_kind report_statement = {.command = "report statement",
                                             .uncut = true,
                                             .applies_scopes = true,
                                             .state_size = sizeof(struct statement),
                                             .begin = statement_begin,
                                             .types = types,
                                             .record = statement_record,
                                             .print = statement_print};
