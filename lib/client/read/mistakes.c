#include "client/read/mistakes.h"

#include <string.h>

#include "client/read/search.h"

static bool is_retraction(void *context, const struct history_event *item)
{
    (void)context;
    return event_retracts_registration(&item->event);
}

enum tally_err mistakes_read(struct cluster cluster, const char *subject, struct arena *arena,
                             struct history *ret_history, struct tally_diag *diag)
{
    const struct history_search search = {.subject = subject,
                                          .types = SEARCH_TYPES(EVENT_CORRECTION_RECORDED),
                                          .oldest_first = true,
                                          .accept = is_retraction};

    *ret_history = (struct history){0};
    return search_add(cluster, &search, SEARCH_ALL, arena, ret_history, NULL, diag);
}

bool mistakes_have(const struct history *history, const char *subject)
{
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;

        if (event_retracts_registration(event) && strcmp(event->subject, subject) == 0)
            return true;
    }
    return false;
}

enum tally_err mistakes_remove(struct cluster cluster, struct arena *arena,
                               struct history *history, struct tally_diag *diag)
{
    struct history mistakes;
    uint32_t kept = 0;
    const enum tally_err err = mistakes_read(cluster, NULL, arena, &mistakes, diag);

    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < history->count; i++)
        if (!mistakes_have(&mistakes, history->events[i].event.subject))
            history->events[kept++] = history->events[i];
    history->count = kept;
    return TALLY_OK;
}
