/* Recognises stops, the events that take a permission away. */
#include <tally/event.h>

#include "event.pb-c.h"
#include "formats/event/event.h"

bool event_is_stop(const struct event *event)
{
    switch (event->type) {
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_ATTESTATION_RETRACTED:
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_BREAKGLASS_CLOSED:
    case EVENT_DATASET_CONSENT_WITHDRAWN:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_DELEGATION_REVOKED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_RETIRED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_HOLD_PLACED:
    case EVENT_INCIDENT_OPENED:
    case EVENT_KEY_REVOKED:
    case EVENT_MODEL_ARCHIVED:
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_READER_REVOKED:
    case EVENT_RECIPE_WITHDRAWN:
    case EVENT_ROLE_REVOKED:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RETIRED:
    case EVENT_VERSION_REVOKED:
        return true;
    case EVENT_EVALUATION_RECORDED: /* only the ledger knows whether a metric misses a limit */
        return event->judged.verdict == TALLY__RESULT__RESULT_FAILED ||
               event->metrics.count > 0;
    case EVENT_MONITORING_REPORTED: /* likewise; a breach fails a strict check */
        return event->monitoring.outcome ==
                   TALLY__MONITORING_OUTCOME__MONITORING_OUTCOME_BREACH ||
               event->metrics.count > 0;
    default:
        return false;
    }
}

bool tally_event_is_stop(const uint8_t *event, size_t event_size)
{
    struct arena *arena = NULL;
    struct event decoded;
    const bool stop =
        arena_open(0, &arena) == TALLY_OK &&
        event_decode(bytes_of(event, event_size), arena, &decoded, NULL) == TALLY_OK &&
        event_is_stop(&decoded);

    arena_close(arena);
    return stop;
}
