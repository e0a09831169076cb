#include "client/stops.h"

bool stop_is_possible(enum event_type type)
{
    /* These three are stops if their result is bad. */
    return type == EVENT_ATTESTATION_ATTACHED || type == EVENT_EVALUATION_RECORDED ||
           type == EVENT_MONITORING_REPORTED || event_is_stop(&(struct event){.type = type});
}

bool stop_must_stand(const struct event *event)
{
    return event_is_stop(event) || event->type == EVENT_ALIAS_REMOVED;
}

bool stop_is_stated(const struct event *event)
{
    struct event stated = *event;

    stated.metrics.count = 0;
    return stop_must_stand(&stated);
}

bool stop_waits_untried(const struct event *event, enum tally_err err)
{
    return err == TALLY_E_LEVEL && stop_is_stated(event) && event->actor[0] != '\0';
}

bool stop_is_rebuilt(const struct event *event)
{
    return stop_is_stated(event) && event->type != EVENT_DEPLOYMENT_ROLLED_BACK;
}

#define INSTEAD(way) "nothing was stopped; instead, " way

const char *stop_fault_remedy(enum event_type type)
{
    switch (type) {
    case EVENT_VERSION_QUARANTINED:
        return INSTEAD(
            "run 'tally withdraw --approval' for each environment, or 'tally revoke'");
    case EVENT_VERSION_REVOKED:
        return INSTEAD(
            "run 'tally quarantine', or 'tally withdraw --approval' for each environment");
    case EVENT_PRINCIPAL_SUSPENDED:
        return INSTEAD("run 'tally role revoke' or 'tally key revoke'");
    case EVENT_BREAKGLASS_CLOSED:
    case EVENT_DELEGATION_REVOKED:
    case EVENT_KEY_REVOKED:
    case EVENT_RECIPE_WITHDRAWN:
    case EVENT_ROLE_REVOKED:
        return INSTEAD("stop the person or service with 'tally principal suspend'");
    case EVENT_READER_REVOKED:
        return INSTEAD(
            "run 'tally reader restrict' with an authority that has revoked the certificate");
    case EVENT_HOLD_PLACED:
        return INSTEAD("prevent erasures with 'tally retention set --keep-until=TIME'");
    default:
        return INSTEAD("stop each affected version with 'tally quarantine' or 'tally revoke'");
    }
}
