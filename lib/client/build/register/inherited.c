#include "client/build/register/inherited.h"

#include <jansson.h>

#include "client/build/defaults/find.h"

enum { UNCOMPARED_SHOWN = 5 };

static enum tally_err add_subject(void *context, const struct history_event *item)
{
    return json_object_set(context, item->event.subject, json_true()) == 0 ? TALLY_OK
                                                                           : TALLY_E_NO_MEMORY;
}

enum tally_err inherited_find_flagged(struct workflow_run *run, json_t *flagged)
{
    struct tally_diag diag = {""};
    enum tally_err err = history_scan_type(run->cluster, EVENT_DATASET_CONSENT_WITHDRAWN,
                                           add_subject, flagged, &diag);

    if (err == TALLY_OK)
        err = history_scan_type(run->cluster, EVENT_DATASET_QUARANTINED, add_subject, flagged,
                                &diag);
    return err == TALLY_OK ? TALLY_OK : cluster_refused(run->context, err, &diag);
}

enum tally_err inherited_tell_uncompared(struct workflow_run *run,
                                         const struct overlaps *overlaps)
{
    enum tally_err err = TALLY_OK;
    uint32_t told = 0;
    const char *subject;
    json_t *value;

    json_object_foreach(overlaps->uncompared, subject, value)
    {
        struct history history;

        if (err != TALLY_OK || told == UNCOMPARED_SHOWN) break;
        if (json_object_get(overlaps->related, subject) != NULL) continue;
        err = find_history(run, subject, 0, &history);
        const struct history_event *finding =
            err == TALLY_OK ? find_open_data_finding(&history) : NULL;

        if (finding == NULL) continue;
        told++;
        context_note(run->context,
                     "warning: %s is %s, and its file list is not available for a comparison; "
                     "if %s has one of its files, name it with --shares-files-with",
                     subject,
                     finding->event.type == EVENT_DATASET_QUARANTINED ? "in quarantine"
                                                                      : "withdrawn",
                     run->subject);
    }
    return err;
}
