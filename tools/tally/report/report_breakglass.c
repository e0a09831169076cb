/* The report `breakglass`: who did what in each emergency, and whether it was reviewed in
 * time. */
#include <jansson.h>
#include <string.h>

#include "crypto/hash.h"
#include "formats/event/json/event_json.h"
#include "output/out.h"
#include "report/report.h"

/* The emergencies are loaded one group at a time, so memory does not grow with their number. */
enum { GROUP_SIZE = 256 };

struct group {
    uint64_t from; /* the first record that can open an emergency of this group */
    uint32_t count;
    struct tally_hash openings[GROUP_SIZE];
    struct history all; /* their events, in `arena` */
    struct arena *arena;
};

/* Returns the BreakglassAction that corresponds to an event type, or 0. */
static uint32_t action_of(enum event_type type)
{
    if (type == EVENT_DEPLOYMENT_ROLLED_BACK) return 1;
    if (type == EVENT_VERSION_QUARANTINED) return 2;
    return type == EVENT_DEPLOYMENT_RETIRED ? 3 : 0;
}

/* The interval selects the openings of emergencies; their later events may lie outside it. */
static enum tally_err breakglass_record(struct report *report, const struct replay_item *item)
{
    if (action_of(item->event.type) != 0 && event_ref(&item->event, REL_CAUSED_BY) == NULL)
        return TALLY_OK;
    return report_keep(report, item);
}

/* Returns the event that closes or reviews the emergency, or NULL. */
static const struct history_event *answer_to(const struct history *all,
                                             const struct event *opening, enum event_type type)
{
    for (uint32_t i = 0; i < all->count; i++) {
        const struct event *event = &all->events[i].event;

        if (event->type == type && hash_equal(&event->breakglass.opening, &opening->hash))
            return &all->events[i];
    }
    return NULL;
}

/* Returns "<record>:<event>:<subject>" for each action under the emergency. */
static json_t *done_under(const struct history *all, const struct event *opening,
                          const struct history_event *closing)
{
    const struct event_breakglass *payload = &opening->breakglass;
    json_t *list = json_array();

    for (uint32_t i = 0; i < all->count; i++) {
        const struct history_event *item = &all->events[i];
        const struct event *event = &item->event;
        const struct event_ref *cause = event_ref(event, REL_CAUSED_BY);
        const uint32_t action = action_of(event->type);

        if (action == 0 || cause == NULL || !hash_equal(&cause->event_hash, &opening->hash) ||
            (payload->actions >> action & 1) == 0 ||
            strcmp(event->actor, opening->actor) != 0 || item->time_ms >= payload->expires_ms ||
            (closing != NULL && item->index > closing->index) ||
            json_array_size(list) == payload->uses_max)
            continue;
        out_pushf(list, "%llu:%s:%s", (unsigned long long)item->index,
                  event_type_name(event->type), event->subject);
    }
    return list;
}

static const char *review_state(const struct report *report, const struct event *opening,
                                const struct history_event *review)
{
    const uint64_t due_ms = opening->breakglass.review_due_ms;

    if (review != NULL) return review->time_ms < due_ms ? "reviewed in time" : "reviewed late";
    return report_now(report) < due_ms ? "not reviewed yet" : "review overdue";
}

static json_t *time_of(const struct history_event *item)
{
    return item == NULL ? json_string("") : out_json_time(item->time_ms);
}

static enum tally_err add_emergency(struct report *report, struct arena *arena,
                                    const struct history *all,
                                    const struct history_event *opened)
{
    const struct event *opening = &opened->event;
    const struct history_event *closing = answer_to(all, opening, EVENT_BREAKGLASS_CLOSED);
    const struct history_event *review = answer_to(all, opening, EVENT_BREAKGLASS_REVIEWED);
    json_t *payload = event_json_payload(opening, arena);
    json_t *found = review == NULL ? NULL : event_json_payload(&review->event, arena);
    json_t *row = json_pack(
        "{s:s, s:s, s:o, s:s, s:s, s:o, s:O, s:o, s:o, s:o, s:o, s:s, s:s, s:o, s:o}",
        "incident", opening->subject, "environment", opening->environment, "opened",
        out_json_time(opened->time_ms), "by", opening->actor, "review",
        review_state(report, opening, review), "done", done_under(all, opening, closing),
        "actions", json_object_get(payload, "actions"), "expires",
        out_json_time(opening->breakglass.expires_ms), "closed", time_of(closing), "review_due",
        out_json_time(opening->breakglass.review_due_ms), "reviewed", time_of(review),
        "reviewed_by", review == NULL ? "" : out_actor(review->event.actor), "finding",
        out_text_in(found, "finding"), "index", out_json_number(opened->index), "event_hash",
        out_json_hash(opening->hash.bytes));

    json_decref(payload);
    json_decref(found);
    return report_add(report, row);
}

/* Adds openings to the group until it is full, and selects the later events about them. */
static enum tally_err load_group(struct report *report, const struct replay_item *item)
{
    struct group *group = report->state;
    const struct event *event = &item->event;

    if (event->type == EVENT_BREAKGLASS_OPENED) {
        if (group->count == GROUP_SIZE || item->record.index < group->from ||
            !report_inside(report, item->record.time_ms))
            return TALLY_OK;
        group->openings[group->count++] = event->hash;
        group->from = item->record.index + 1;
        return report_history_add(&group->all, group->arena, item);
    }
    const struct event_ref *cause = event_ref(event, REL_CAUSED_BY);
    const struct tally_hash *opening = action_of(event->type) != 0 && cause != NULL
                                           ? &cause->event_hash
                                           : &event->breakglass.opening;

    if (!hash_among(opening, group->openings, group->count)) return TALLY_OK;
    return report_history_add(&group->all, group->arena, item);
}

static enum tally_err breakglass_end(struct report *report)
{
    struct group *group = report->state;
    enum tally_err err = arena_open(0, &group->arena);

    for (bool more = true; more && err == TALLY_OK; more = group->count == GROUP_SIZE) {
        arena_reset(group->arena);
        group->count = 0;
        group->all = (struct history){.count = 0};
        err = report_each_kept(report, load_group);
        for (uint32_t i = 0; i < group->all.count && err == TALLY_OK; i++)
            if (group->all.events[i].event.type == EVENT_BREAKGLASS_OPENED)
                err = add_emergency(report, group->arena, &group->all, &group->all.events[i]);
    }
    arena_close(group->arena);
    return err;
}

static const enum event_type types[] = {EVENT_BREAKGLASS_OPENED,
                                        EVENT_BREAKGLASS_CLOSED,
                                        EVENT_BREAKGLASS_REVIEWED,
                                        EVENT_DEPLOYMENT_ROLLED_BACK,
                                        EVENT_VERSION_QUARANTINED,
                                        EVENT_DEPLOYMENT_RETIRED,
                                        0};
static const char *const breakglass_columns[] = {
    "incident", "environment", "opened",     "by",         "review",   "done",
    "actions",  "expires",     "closed",     "review_due", "reviewed", "reviewed_by",
    "finding",  "index",       "event_hash", NULL};
const struct report_kind report_breakglass = {.command = "report breakglass",
                                              .columns = breakglass_columns,
                                              .state_size = sizeof(struct group),
                                              .head = 5,
                                              .types = types,
                                              .record = breakglass_record,
                                              .end = breakglass_end};
