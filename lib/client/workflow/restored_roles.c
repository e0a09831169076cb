#include "client/workflow/restored_roles.h"

#include <jansson.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

/* Does the role of `wide` include that of `narrow`? */
static bool covers(const struct event *wide, const struct event *narrow)
{
    return text_same(wide->role.role, narrow->role.role) &&
           (wide->role.scope[0] == '\0' || text_is_below(narrow->role.scope, wide->role.scope));
}

/* Is the event at `at` a revocation that is the last word on some of what the grant gives? */
static bool is_undone(const struct history *history, uint32_t at, const struct event *grant)
{
    const struct event *revocation = &history->events[at].event;
    const struct event *narrow = covers(grant, revocation) ? revocation : grant;

    if (revocation->type != EVENT_ROLE_REVOKED || !covers(revocation, narrow)) return false;
    for (uint32_t i = at + 1; i < history->count; i++)
        if (covers(&history->events[i].event, narrow)) return false;
    return true;
}

static json_t *describe(const struct history_event *revocation)
{
    const struct event *event = &revocation->event;

    return json_sprintf("the grant restores the role %s%s%s of %s, which %s revoked at %s",
                        event->role.role, event->role.scope[0] == '\0' ? "" : " for ",
                        event->role.scope, event->subject, out_actor(event->actor),
                        OUT_TIME_MS(revocation->time_ms));
}

struct json_t *restored_roles_warnings(struct cluster cluster, const struct event *grant)
{
    static const enum event_type types[] = {EVENT_ROLE_GRANTED, EVENT_ROLE_REVOKED, 0};
    SCOPED(scoped_arena_close) struct arena *arena = nullptr;
    struct tally_diag diag = {""};
    struct history history;
    json_t *warnings = nullptr;

    if (scoped_arena_open(&arena, &diag) != TALLY_OK ||
        history_read_types(cluster, grant->subject, types, arena, &history, &diag) != TALLY_OK)
        return json_pack("[s]", RESTORED_ROLES_UNKNOWN);
    /* A grant that is already recorded is judged by what preceded it. */
    const struct history_event *recorded = history_find(&history, &grant->hash);

    if (recorded != nullptr) history.count = (uint32_t)(recorded - history.events);
    for (uint32_t i = 0; i < history.count; i++) {
        if (!is_undone(&history, i, grant)) continue;
        if (warnings == nullptr) warnings = json_array();
        (void)json_array_append_new(warnings, describe(&history.events[i]));
    }
    return warnings;
}
