#include "client/read/undoing.h"

#include <string.h>

#include "base/count.h"
#include "client/read/history.h"
#include "client/stops.h"
#include "crypto/hash.h"

/* Returns the type, other than a correction, that can give the permission back although the
 * stop's lookups find nothing new to stop; or 0. */
static uint32_t opposite_of(enum event_type stop)
{
    switch (stop) {
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
        return EVENT_STAGE_TRANSITIONED;
    case EVENT_ATTESTATION_ATTACHED:
        return EVENT_ATTESTATION_RETRACTED;
    case EVENT_DATASET_QUARANTINED:
        return EVENT_DATASET_RELEASED;
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return EVENT_DEPLOYMENT_ACTIVATED;
    case EVENT_EVALUATION_RECORDED:
        return EVENT_EVALUATION_RETRACTED;
    case EVENT_HOLD_PLACED:
        return EVENT_HOLD_RELEASED;
    case EVENT_INCIDENT_OPENED:
        return EVENT_INCIDENT_CLOSED;
    case EVENT_PRINCIPAL_SUSPENDED:
        return EVENT_PRINCIPAL_REINSTATED;
    case EVENT_READER_REVOKED:
        return EVENT_READING_CHANGED;
    case EVENT_ROLE_REVOKED:
        return EVENT_ROLE_GRANTED;
    case EVENT_VERSION_QUARANTINED:
        return EVENT_VERSION_RELEASED;
    default:
        return 0;
    }
}

/* Can a later event of the stop's own type replace it? A rollback undoes another only if it
 * restores what that one replaced. */
static bool may_replace(const struct event *later, const struct event *stop)
{
    switch (stop->type) {
    case EVENT_ATTESTATION_ATTACHED:
        return later->judged.kind == stop->judged.kind;
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return hash_equal(&later->deployment.to_root, &stop->deployment.manifest_root);
    case EVENT_EVALUATION_RECORDED:
        return !stop_is_stated(later) && later->judged.kind == stop->judged.kind &&
               strcmp(later->judged.suite, stop->judged.suite) == 0;
    case EVENT_MONITORING_REPORTED:
        return later->monitoring.kind == stop->monitoring.kind;
    default:
        return stop->type == EVENT_BASE_MODEL_STATUS;
    }
}

/* Ends the scan with TALLY_E_CONFLICT, which a read of the log does not return. */
static enum tally_err note_undoing(void *context, const struct history_event *later)
{
    const struct event *stop = context;

    if (later->event.type != stop->type) return TALLY_E_CONFLICT;
    return may_replace(&later->event, stop) ? TALLY_E_CONFLICT : TALLY_OK;
}

/* The same for an event that has made the artifact of a retired deployment live again. */
static enum tally_err note_return(void *context, const struct history_event *item)
{
    const struct tally_hash *root = context;
    const struct event *later = &item->event;
    const bool activates = later->type == EVENT_DEPLOYMENT_ACTIVATED &&
                           hash_equal(&later->deployment.manifest_root, root);
    const bool restores = later->type == EVENT_DEPLOYMENT_ROLLED_BACK &&
                          hash_equal(&later->deployment.to_root, root);

    return activates || restores ? TALLY_E_CONFLICT : TALLY_OK;
}

enum tally_err stop_find_undoing(struct cluster cluster, const struct event *stop,
                                 uint64_t index, bool looked_up, struct tally_diag *diag)
{
    const bool is_result =
        stop->type == EVENT_EVALUATION_RECORDED || stop->type == EVENT_ATTESTATION_ATTACHED;
    /* A pass of a copy, under any name, can clear a failure. */
    const bool anywhere = is_result && stop_is_stated(stop);
    const struct tally_log_query later[] = {
        {.from = index + 1, .subject = stop->subject, .type = opposite_of(stop->type)},
        {.from = index + 1, .subject = stop->subject, .type = EVENT_CORRECTION_RECORDED},
        {.from = index + 1, .subject = anywhere ? NULL : stop->subject, .type = stop->type},
    };
    enum tally_err err = TALLY_OK;

    if (stop->type == EVENT_DEPLOYMENT_RETIRED && !looked_up)
        err = history_scan_query(
            cluster, &(struct tally_log_query){.from = index + 1, .subject = stop->subject},
            note_return, (void *)&stop->deployment.manifest_root, diag);
    for (size_t i = 0; i < COUNT(later) && err == TALLY_OK; i++)
        if (later[i].type != 0)
            err = history_scan_query(cluster, &later[i], note_undoing, (void *)stop, diag);
    return err;
}
