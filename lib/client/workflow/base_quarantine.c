#include "client/workflow/base_quarantine.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/defaults/open_stops.h"
#include "client/workflow/offline/offline.h"

static enum tally_err take_quarantine(struct workflow_run *run)
{
    return workflow_set(run, "status", json_string("BASE_STATUS_QUARANTINED"));
}

static enum tally_err take_release(struct workflow_run *run)
{
    for (size_t i = 0; i < run->fields->fields_count; i++) {
        const struct event_field *field = &run->fields->fields[i];
        json_t *report = nullptr;

        if (run->report == nullptr || !text_same(field->name, "advisory_digest")) continue;
        TRY(workflow_value(run, field, "report", run->report, &report));
        TRY(workflow_set(run, field->name, report));
    }
    return workflow_set(run, "status", json_string("BASE_STATUS_RELEASED"));
}

enum tally_err find_base_status(struct workflow_run *run)
{
    return out_is(run->payload, "status", "BASE_STATUS_RELEASED") ? find_released(run)
                                                                  : TALLY_OK;
}

/* They have the names, and get the options, of the rows for versions. */
static const struct workflow rows[] = {
    {.name = "quarantine",
     .type = EVENT_BASE_MODEL_STATUS,
     .found = "manifest_root",
     .take = take_quarantine},
    {.name = "release",
     .type = EVENT_BASE_MODEL_STATUS,
     .found = "manifest_root",
     .filled = "quarantine",
     .take = take_release,
     .find = find_released},
};

bool base_quarantine_begin(struct workflow_run *run)
{
    for (size_t i = 0; i < COUNT(rows); i++) {
        if (!text_same(run->row->name, rows[i].name)) continue;
        const char *text = context_text(run->context, "version");

        if (event_subject_kind(text, nullptr) != SUBJECT_BASE) return false;
        (void)snprintf(run->subject, sizeof run->subject, "%s", text);
        run->row = &rows[i];
        return true;
    }
    return false;
}

enum tally_err base_quarantine_settle(struct workflow_run *run)
{
    char version[LIMIT_SUBJECT_SIZE + 1];
    struct found_subject found;

    if (run->row != &rows[0] && run->row != &rows[1]) return TALLY_OK;
    TRY(workflow_subject(run->context, "version", SUBJECT_VERSION, run->subject, version));
    const enum tally_err err = find_subject(run->cluster, version, &found, &run->diag);

    if (err == TALLY_E_NOT_FOUND || (err != TALLY_OK && offline_lacks(version)))
        return find_checked(run, TALLY_OK);
    TRY(find_checked(run, err));
    if (find_subject(run->cluster, run->subject, &found, nullptr) == TALLY_OK)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "%s names both a base and a version; for the version, write %s, and "
            "for the base, use 'tally base status'",
            run->subject, version);
    memcpy(run->subject, version, sizeof version);
    run->row = workflow_named(run->row->name);
    return TALLY_OK;
}
