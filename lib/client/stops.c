#include "client/stops.h"

bool stop_is_stated(const struct event *event)
{
    struct event stated = *event;

    stated.metrics.count = 0;
    return event_is_stop(&stated);
}

bool stop_is_rebuilt(const struct event *event)
{
    return stop_is_stated(event) && event->type != EVENT_DEPLOYMENT_ROLLED_BACK;
}
