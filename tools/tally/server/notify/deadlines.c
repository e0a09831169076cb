#include "server/notify/deadlines.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/buffer.h"
#include "base/text/duration.h"
#include "cli/out.h"
#include "governance/state/duty.h"
#include "governance/state/recipe.h"
#include "governance/state/subject.h"
#include "governance/state/terms.h"
#include "query/delegations.h"
#include "server/runtime/plain.h"

static const uint64_t kept_ms = UINT64_C(1000) * 60 * 60 * 24 * DEADLINES_KEPT_DAYS;

struct deadline_record {
    uint64_t index;
    struct buffer *leaf;
};

struct deadline_kind {
    const char *name, *noun, *before, *after; /* "NOUN `subject` BEFORE at TIME" */
};
static const struct deadline_kind
    approval = {"approval", "the approval of ", "expires", "expired"},
    grace = {"grace_period", "the approval of ", "ends because of withdrawn data",
             "ended because of withdrawn data"},
    delegation = {"delegation", "a delegation to ", "expires", "expired"},
    lapse = {"delegation", "a delegation to ", "",
             "has lapsed, because its giver could no longer grant it"},
    recipe = {"recipe", "", "expires", "expired"},
    review = {"review", "the review of the emergency of ", "is due", "was due"},
    erasure = {"erasure", "an erasure for ", "is due", "was due"};

struct deadline {
    const struct deadline_kind *kind; /* NULL: there is none at present */
    uint64_t due_ms;                  /* 0: it has passed, and its time is not known */
    bool over;                        /* the record can never have a deadline again */
};

struct scan {
    struct notify_log *log;
    uint64_t now_ms;
    deadlines_visit *visit;
    void *context;
};

/* ---- the deadline of each kind of record ---- */

static const struct entries *entries_of(const struct scan *scan)
{
    return replay_entries(scan->log->report.replay, &scan->log->report.refusal);
}

/* The eligibility answer knows whether the expiry or a grace period ends the approval first. */
static enum tally_err find_approval(const struct scan *scan, const struct replay_item *item,
                                    struct deadline *deadline)
{
    const struct event *event = &item->event;
    const struct eligibility_question question = {.root = event->transition.manifest_root,
                                                  .environment = text_bytes(event->environment),
                                                  .version = event->subject,
                                                  .time_ms = scan->now_ms};
    struct report *report = &scan->log->report;
    struct eligibility eligibility;
    struct terms terms;
    enum tally_err err =
        terms_get(entries_of(scan), event->subject, question.environment, &terms);

    if (err != TALLY_OK) return err;
    deadline->over = terms.changed_index != item->record.index ||
                     (terms.expires_ms != 0 && terms.expires_ms + kept_ms < scan->now_ms);
    if (deadline->over) return TALLY_OK;
    err = replay_eligibility(report->replay, &question, &eligibility, &report->refusal);
    if (err != TALLY_OK) return err;
    const struct tally_answer *answer = &eligibility.answer;

    if (strcmp(answer->reason, "approval_expired") == 0)
        *deadline = (struct deadline){.kind = &approval, .due_ms = terms.expires_ms};
    else if (strcmp(answer->reason, "data_withdrawn") == 0)
        *deadline = (struct deadline){.kind = &grace};
    else if (answer->reason[0] == '\0' && answer->valid_until_ms != 0)
        *deadline = (struct deadline){
            .kind = answer->valid_until_ms == terms.expires_ms ? &approval : &grace,
            .due_ms = answer->valid_until_ms};
    return TALLY_OK;
}

static enum tally_err find_delegation(const struct scan *scan, const struct replay_item *item,
                                      struct deadline *deadline)
{
    const struct event_delegation *terms = &item->event.delegation_granted;
    struct delegation_standing standing;
    const enum tally_err err = delegations_standing(
        entries_of(scan), item->event.subject, item->record.index, scan->now_ms, &standing);

    *deadline = standing.lapse != NULL
                    ? (struct deadline){&lapse, 0, false}
                    : (struct deadline){&delegation, terms->expires_ms, !standing.open};
    if (standing.renewed) deadline->kind = NULL;
    return err;
}

/* The expiry of a recipe that nobody has approved does not matter. */
static enum tally_err find_recipe(const struct scan *scan, const struct replay_item *item,
                                  struct deadline *deadline)
{
    const struct entries *entries = entries_of(scan);
    const struct event *event = &item->event;
    struct subject_state state;
    struct recipe_entry entry;
    bool found = false;
    enum tally_err err =
        subject_state_find(entries, event->subject, strlen(event->subject), &found, &state);

    if (err == TALLY_OK) err = recipe_entry_get(entries, event->subject, &entry);
    if (err != TALLY_OK) return err;
    *deadline =
        (struct deadline){entry.approvals_count > 0 ? &recipe : NULL, event->recipe.expires_ms,
                          state.ended || !bytes_equal(entry.proposal, event->bytes)};
    return TALLY_OK;
}

static enum tally_err find_review(const struct scan *scan, const struct replay_item *item,
                                  struct deadline *deadline)
{
    struct emergency emergency = {.reviewed = false};
    bool found = false;
    const enum tally_err err =
        emergency_get(entries_of(scan), &item->event.hash, &found, &emergency);

    *deadline = (struct deadline){&review, item->event.breakglass.review_due_ms,
                                  !found || emergency.reviewed};
    return err;
}

static enum tally_err find_erasure(const struct scan *scan, const struct replay_item *item,
                                   struct deadline *deadline)
{
    const struct event_erasure *request = &item->event.erasure;
    struct commitment *items = NULL;
    uint32_t count = 0;
    const enum tally_err err =
        commitments_get(entries_of(scan), &request->event, &items, &count);

    *deadline = (struct deadline){&erasure, request->due_ms, true};
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++)
        for (uint32_t k = 0; k < request->commitments_count; k++)
            if (!items[i].erased &&
                memcmp(&items[i].hash, &request->commitments[k], sizeof items[i].hash) == 0)
                deadline->over = false;
    return err;
}

typedef enum tally_err finder(const struct scan *scan, const struct replay_item *item,
                              struct deadline *deadline);

static finder *finder_of(enum event_type type)
{
    switch (type) {
    case EVENT_STAGE_TRANSITIONED:
        return find_approval;
    case EVENT_DELEGATION_GRANTED:
        return find_delegation;
    case EVENT_RECIPE_PROPOSED:
        return find_recipe;
    case EVENT_BREAKGLASS_OPENED:
        return find_review;
    case EVENT_ERASURE_REQUESTED:
        return find_erasure;
    default:
        return NULL;
    }
}

/* ---- the list ---- */

enum tally_err deadlines_learn(struct deadlines *deadlines, const struct replay_item *item)
{
    if (!report_allowed(item) || finder_of(item->event.type) == NULL) return TALLY_OK;
    if (deadlines->count == deadlines->capacity) {
        const size_t capacity = 2 * deadlines->capacity + 64;
        struct deadline_record *grown = realloc(deadlines->records, capacity * sizeof *grown);

        if (grown == NULL) return TALLY_E_NO_MEMORY;
        deadlines->records = grown;
        deadlines->capacity = capacity;
    }
    struct buffer *leaf = buffer_copy(item->leaf);

    if (leaf == NULL) return TALLY_E_NO_MEMORY;
    deadlines->records[deadlines->count++] = (struct deadline_record){item->record.index, leaf};
    return TALLY_OK;
}

void deadlines_close(struct deadlines *deadlines)
{
    for (size_t i = 0; i < deadlines->count; i++) buffer_release(deadlines->records[i].leaf);
    free(deadlines->records);
    *deadlines = (struct deadlines){.count = 0};
}

/* ---- messages ---- */

/* Returns the shortest notice period that has begun, 0 if the deadline has passed, and
 * UINT64_MAX if it is too far away. */
static uint64_t notice_of(const struct scan *scan, uint64_t due_ms)
{
    const struct notify_settings *settings = scan->log->settings;
    uint64_t shortest_ms = UINT64_MAX;

    if (due_ms <= scan->now_ms) return 0;
    for (uint32_t i = 0; i < settings->notices_count; i++) {
        const uint64_t notice_ms = settings->notices_ms[i];

        if (due_ms - scan->now_ms <= notice_ms && notice_ms < shortest_ms)
            shortest_ms = notice_ms;
    }
    return shortest_ms;
}

static enum tally_err announce(const struct scan *scan, const struct replay_item *item,
                               const struct deadline *deadline, uint64_t notice_ms)
{
    const struct event *event = &item->event;
    const struct deadline_kind *kind = deadline->kind;
    const char *environment = event->environment == NULL ? "" : event->environment;
    const bool passed = notice_ms == 0, timed = deadline->due_ms != 0;
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE], hash[OUT_HEX_SIZE], time[OUT_TIME_SIZE],
        notice[DURATION_TEXT_SIZE];
    struct text text = text_begin(line, sizeof line);

    text_put(&text, passed ? "Deadline passed: " : "Deadline: ");
    delivery_put_quoted(&text, kind->noun, event->subject);
    if (environment[0] != '\0') delivery_put_quoted(&text, " in ", environment);
    text_put(&text, " %s", passed ? kind->after : kind->before);
    if (timed) text_put(&text, " at %s", out_time_s(deadline->due_ms / 1000, time));
    (void)snprintf(id, sizeof id, "%s-%.16s-%" PRIu64 "-%s", kind->name,
                   out_hex(event->hash.bytes, hash), deadline->due_ms,
                   duration_format(notice_ms, notice));
    const struct notify_head head = {
        id, NOTIFY_DEADLINE, scan->now_ms, line, event->subject, 0, NULL};
    const struct notify_topic topic = {NOTIFY_DEADLINE, event_type_info(event->type)->name,
                                       event->subject};
    json_t *message = notify_message_new(
        scan->log, &head,
        json_pack("{s:s, s:s, s:s, s:o?, s:b, s:s, s:o, s:s}", "what", kind->name, "subject",
                  event->subject, "environment", environment, "due",
                  timed ? out_json_time(deadline->due_ms) : NULL, "passed", passed, "notice",
                  notice, "index", out_json_number(item->record.index), "event_hash", hash));
    const enum tally_err err = message == NULL
                                   ? TALLY_E_NO_MEMORY
                                   : scan->visit(scan->context, &topic, passed, message);

    json_decref(message);
    return err;
}

static enum tally_err scan_record(const struct scan *scan, const struct deadline_record *record,
                                  struct arena *arena, bool *ret_over)
{
    struct deadline deadline = {.kind = NULL};
    struct replay_item item;
    enum tally_err err = replay_decode(buffer_bytes(record->leaf), record->index, arena, &item,
                                       &scan->log->report.refusal);
    finder *find = err == TALLY_OK ? finder_of(item.event.type) : NULL;

    if (find != NULL) err = find(scan, &item, &deadline);
    if (err != TALLY_OK) return err;
    *ret_over = deadline.over || (deadline.due_ms != 0 && deadline.due_ms < scan->now_ms &&
                                  scan->now_ms - deadline.due_ms > kept_ms);
    if (*ret_over || deadline.kind == NULL) return TALLY_OK;
    const uint64_t notice_ms = notice_of(scan, deadline.due_ms);

    return notice_ms == UINT64_MAX ? TALLY_OK : announce(scan, &item, &deadline, notice_ms);
}

enum tally_err deadlines_scan(struct deadlines *deadlines, struct notify_log *log,
                              uint64_t now_ms, deadlines_visit *visit, void *context)
{
    const struct scan scan = {log, now_ms, visit, context};
    struct arena *arena = NULL;
    enum tally_err err = arena_open(0, &arena);
    size_t kept = 0;

    for (size_t i = 0; i < deadlines->count; i++) {
        bool over = false;

        if (err == TALLY_OK) {
            arena_reset(arena, 0);
            err = scan_record(&scan, &deadlines->records[i], arena, &over);
        }
        if (over)
            buffer_release(deadlines->records[i].leaf);
        else
            deadlines->records[kept++] = deadlines->records[i];
    }
    deadlines->count = kept;
    arena_close(arena);
    return err;
}
