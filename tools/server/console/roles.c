#include "server/console/roles.h"

#include <jansson.h>

#include "auditor/report/report.h"
#include "auditor/report/rows/row.h"
#include "auditor/report/rows/row_spool.h"
#include "output/out.h"
#include "server/api/api_mirror.h"

struct listing {
    struct report report;
    struct ledger_replay *replay; /* at the end of the log */
    json_t *rows;
};

static enum tally_err take_row(void *context, uint64_t number, struct bytes entry)
{
    struct listing *listing = context;
    struct report *report = &listing->report;
    struct row row = {.layout = report->kind->layout, .region = report->of_row};

    (void)number;
    region_reset(row.region);
    enum tally_err err =
        row_spool_decode(entry, row.layout, row.region, &row.members, &report->refusal);

    if (err != TALLY_OK) return err;
    json_t *object = allocated(row_json(&row));
    bool compromised = false;

    if (out_text_in(object, "principal")[0] != '\0') {
        err = replay_compromised(listing->replay, (uint64_t)out_number_in(object, "from_index"),
                                 &compromised, &report->refusal);
        ALLOCATED(json_object_set_new(object, "compromised", json_boolean(compromised)) == 0 &&
                  json_array_append(listing->rows, object) == 0);
    }
    json_decref(object);
    return err;
}

static enum tally_err list_rows(struct call *call, struct listing *listing)
{
    struct report *report = &listing->report;

    report->reader = call->reader;
    report->checkpoint = mirror_checkpoint(call->reader);
    enum tally_err err = report_pass_mirror(report);

    if (err == TALLY_OK) err = report_pass_end(report);
    if (err == TALLY_OK) err = spool_each(&report->rows, take_row, listing, &report->refusal);
    if (err != TALLY_OK) return call_fail(call, err, "%s", report->refusal.text);
    return call_json(call, json_pack("{s:O, s:o, s:o}", "rows", listing->rows, "time",
                                     out_json_time(report_now(report)), "size",
                                     out_json_number(mirror_reader_size(call->reader))));
}

enum tally_err roles_list(struct call *call)
{
    struct listing listing = {.rows = call_keep(call, json_array())};
    enum tally_err err = report_open(&call->output, &report_access, &listing.report);

    if (err == TALLY_OK) err = api_mirror_current(call, &call->reader);
    if (err == TALLY_OK)
        err = mirror_replay_at(call->reader, mirror_reader_size(call->reader), NULL,
                               &call->replay, &call->diag);
    listing.replay = call->replay;
    if (err == TALLY_OK) err = list_rows(call, &listing);
    report_close(&listing.report);
    return err;
}
