#include "client/workflow/discussion.h"

#include <string.h>

#include "crypto/hash.h"

/* The request that a comment names, if it is for the environment of `request`; else NULL. */
static const struct history_event *named_by(const struct history *history,
                                            const struct history_event *request,
                                            const struct event *event)
{
    if (request == NULL || request->event.type != EVENT_APPROVAL_REQUESTED ||
        event->type != EVENT_APPROVAL_COMMENTED)
        return NULL;
    const struct history_event *named = history_find(history, &event->transition.request);

    return named != NULL && named->event.type == EVENT_APPROVAL_REQUESTED &&
                   strcmp(named->event.environment, request->event.environment) == 0
               ? named
               : NULL;
}

static bool answers(const struct history *history, const struct history_event *request,
                    const struct event *event, const struct event *question)
{
    const struct event_ref *ref = event_ref(event, REL_CAUSED_BY);

    return ref != NULL && hash_equal(&ref->event_hash, &question->hash) &&
           strcmp(event->actor, question->actor) != 0 &&
           named_by(history, request, event) != NULL;
}

/* Did neither an answer nor a promotion follow the question before `request` was made? */
static bool was_left_open(const struct history *history, const struct history_event *request,
                          const struct history_event *question)
{
    if (question == NULL || event_ref(&question->event, REL_CAUSED_BY) != NULL) return false;
    for (const struct history_event *item = question;
         item < history->events + history->count && item->index < request->index; item++) {
        const struct event *event = &item->event;

        if (answers(history, request, event, &question->event) ||
            (event->type == EVENT_STAGE_TRANSITIONED &&
             strcmp(event->environment, request->event.environment) == 0))
            return false;
    }
    return true;
}

bool discussion_has(const struct history *history, const struct history_event *request,
                    const struct event *event)
{
    const struct history_event *named = named_by(history, request, event);

    if (named == NULL || named->index >= request->index) return named != NULL;
    const struct event_ref *ref = event_ref(event, REL_CAUSED_BY);

    return was_left_open(history, request,
                         history_find(history, ref == NULL ? &event->hash : &ref->event_hash));
}

bool discussion_is_answered(const struct history *history, const struct history_event *request,
                            const struct event *question)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (answers(history, request, &history->events[i].event, question)) return true;
    return false;
}
