#include "client/build/discussion.h"

#include <string.h>

#include "crypto/hash.h"

bool discussion_has(const struct history *history, const struct history_event *request,
                    const struct event *event)
{
    if (request == NULL || request->event.type != EVENT_APPROVAL_REQUESTED ||
        event->type != EVENT_APPROVAL_COMMENTED)
        return false;
    const struct history_event *named = history_find(history, &event->transition.request);

    return named != NULL && named->event.type == EVENT_APPROVAL_REQUESTED &&
           named->index >= request->index &&
           strcmp(named->event.environment, request->event.environment) == 0;
}

bool discussion_is_answered(const struct history *history, const struct history_event *request,
                            const struct event *question)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const struct event_ref *ref = event_ref(event, REL_CAUSED_BY);

        if (ref != NULL && hash_equal(&ref->event_hash, &question->hash) &&
            strcmp(event->actor, question->actor) != 0 &&
            discussion_has(history, request, event))
            return true;
    }
    return false;
}
