/* The report `breakglass`: who did what in each emergency, and whether it was reviewed in
 * time. */
#include "auditor/log/mirror/mirror.h"
#include "auditor/report/report.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/event_extras.h"
#include "governance/rules/decide.h"

enum review_status { REVIEWED_IN_TIME, REVIEWED_LATE, REVIEW_AWAITED, REVIEW_OVERDUE };
static const char *const review_words[] = {
    [REVIEWED_IN_TIME] = "reviewed in time",
    [REVIEWED_LATE] = "reviewed late",
    [REVIEW_AWAITED] = "not reviewed yet",
    [REVIEW_OVERDUE] = "review overdue",
};

struct emergency_row {
    uint64_t index;          /* of the record that opened the emergency */
    struct tally_hash event; /* in that record */
    const char *incident;    /* that required the access */
    const char *environment; /* in which the access applied */
    const char *opened_by;
    uint64_t opened_ms, expires_ms;
    uint64_t closed_ms;       /* 0: nobody closed it */
    struct row_texts actions; /* that it permitted */
    struct row_texts done;    /* "<record>:<event>:<subject>" of each covered action */
    enum review_status review;
    uint64_t review_due_ms;
    uint64_t reviewed_ms;              /* 0 without a review */
    const char *reviewed_by, *finding; /* NULL without a review */
};

static const struct row_column columns[] = {
    {"incident", TEXT_AT(struct emergency_row, incident)},
    {"environment", TEXT_AT(struct emergency_row, environment), .is_environment = true},
    {"opened", TIME_AT(struct emergency_row, opened_ms)},
    {"by", TEXT_AT(struct emergency_row, opened_by)},
    {"review", WORD_AT(struct emergency_row, review, review_words)},
    {"done", TEXTS_AT(struct emergency_row, done)},
    {"actions", TEXTS_AT(struct emergency_row, actions)},
    {"expires", TIME_AT(struct emergency_row, expires_ms)},
    {"closed", TIME_AT(struct emergency_row, closed_ms)},
    {"review_due", TIME_AT(struct emergency_row, review_due_ms)},
    {"reviewed", TIME_AT(struct emergency_row, reviewed_ms)},
    {"reviewed_by", TEXT_AT(struct emergency_row, reviewed_by)},
    {"finding", TEXT_AT(struct emergency_row, finding)},
    {"index", NUMBER_AT(struct emergency_row, index)},
    {"event_hash", HASH_AT(struct emergency_row, event)},
};
static const struct row_layout layout = {ROW_LAYOUT(struct emergency_row, columns),
                                         .head_count = 5};

/* The emergencies are loaded one group at a time, so memory does not grow with their number. */
enum { GROUP_SIZE = 256 };

struct group {
    uint64_t from; /* the first record that can open an emergency of this group */
    uint32_t count;
    struct tally_hash openings[GROUP_SIZE];
    struct history all; /* their events, in `arena` */
    struct arena *arena;
};

/* BreakglassAction of proto/event.proto. */
enum action { ACTION_NONE, ACTION_ROLL_BACK, ACTION_QUARANTINE, ACTION_RETIRE };

static enum action action_of(enum event_type type)
{
    if (type == EVENT_DEPLOYMENT_ROLLED_BACK) return ACTION_ROLL_BACK;
    if (type == EVENT_VERSION_QUARANTINED) return ACTION_QUARANTINE;
    return type == EVENT_DEPLOYMENT_RETIRED ? ACTION_RETIRE : ACTION_NONE;
}

/* The interval selects the openings of emergencies; their later events may lie outside it. */
static enum tally_err breakglass_record(struct report *report, const struct replay_item *item)
{
    if (action_of(item->event.type) != ACTION_NONE &&
        event_ref(&item->event, REL_CAUSED_BY) == NULL)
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

static bool permits(const struct event *opening, uint32_t action)
{
    return (opening->breakglass.actions >> action & 1) != 0;
}

static struct row_texts permitted_actions(const struct event *opening, struct region *region)
{
    struct row_texts names = {.count = 0};

    for (uint32_t action = ACTION_ROLL_BACK; action <= ACTION_RETIRE; action++)
        if (permits(opening, action))
            REGION_APPEND(region, names.items, names.count,
                          event_breakglass_action_name(action));
    return names;
}

static enum tally_err note_use(void *used, const struct replay_decision *decision)
{
    *(bool *)used = decision->facts != NULL && decision->facts->emergency.used;
    return TALLY_OK;
}

/* Did the emergency that this record names cover it? The record does not say, and the answer
 * depends on the state, so the rules decide the record again. */
static enum tally_err was_covered(struct report *report, uint64_t index, bool *ret_covered)
{
    const struct replay_sink sink = {
        .context = ret_covered, .decision = note_use, .asked = index};
    struct ledger_replay *replay = NULL;
    enum tally_err err = report_continues(report);

    *ret_covered = false;
    if (err == TALLY_OK)
        err = mirror_replay_at(report->reader, index, &sink, &replay, &report->refusal);
    if (err == TALLY_OK)
        err = mirror_replay_to(report->reader, replay, index + 1, NULL, NULL, &report->refusal);
    replay_close(replay);
    return err;
}

static enum tally_err list_done(struct report *report, const struct history *all,
                                const struct event *opening, struct row_texts *done)
{
    struct region *region = report->of_row;

    for (uint32_t i = 0; i < all->count && done->count < opening->breakglass.uses_max; i++) {
        const struct history_event *item = &all->events[i];
        const struct event_ref *cause = event_ref(&item->event, REL_CAUSED_BY);
        bool covered = false;

        if (action_of(item->event.type) == ACTION_NONE || cause == NULL ||
            !hash_equal(&cause->event_hash, &opening->hash))
            continue;
        const enum tally_err err = was_covered(report, item->index, &covered);

        if (err != TALLY_OK) return err;
        if (!covered) continue;
        REGION_APPEND(region, done->items, done->count,
                      region_printf(region, "%llu:%s:%s", (unsigned long long)item->index,
                                    event_type_name(item->event.type), item->event.subject));
    }
    return TALLY_OK;
}

static enum review_status review_status_of(const struct report *report,
                                           const struct event *opening,
                                           const struct history_event *review)
{
    const uint64_t due_ms = opening->breakglass.review_due_ms;

    if (review != NULL) return review->time_ms < due_ms ? REVIEWED_IN_TIME : REVIEWED_LATE;
    return report_now(report) < due_ms ? REVIEW_AWAITED : REVIEW_OVERDUE;
}

static enum tally_err add_emergency(struct report *report, const struct history *all,
                                    const struct history_event *opened)
{
    const struct event *opening = &opened->event;
    const struct history_event *closing = answer_to(all, opening, EVENT_BREAKGLASS_CLOSED);
    const struct history_event *review = answer_to(all, opening, EVENT_BREAKGLASS_REVIEWED);
    struct emergency_row row = {
        .index = opened->index,
        .event = opening->hash,
        .incident = opening->subject,
        .environment = opening->environment,
        .opened_by = opening->actor,
        .opened_ms = opened->time_ms,
        .expires_ms = opening->breakglass.expires_ms,
        .actions = permitted_actions(opening, report->of_row),
        .review = review_status_of(report, opening, review),
        .review_due_ms = opening->breakglass.review_due_ms,
    };
    const enum tally_err err = list_done(report, all, opening, &row.done);

    if (err != TALLY_OK) return err;
    if (closing != NULL) row.closed_ms = closing->time_ms;
    if (review != NULL) {
        row.reviewed_ms = review->time_ms;
        row.reviewed_by = out_actor(review->event.actor);
        row.finding = event_finding_name(review->event.breakglass.finding);
    }
    return report_add(report, &row);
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
    const struct tally_hash *opening = action_of(event->type) != ACTION_NONE && cause != NULL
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
                err = add_emergency(report, &group->all, &group->all.events[i]);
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
const struct report_kind report_breakglass = {.command = "report breakglass",
                                              .layout = &layout,
                                              .needs_mirror = true,
                                              .state_size = sizeof(struct group),
                                              .types = types,
                                              .record = breakglass_record,
                                              .end = breakglass_end};
