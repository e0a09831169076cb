#include "status/deadlines.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "crypto/hash.h"
#include "governance/eligibility/eligibility.h"
#include "governance/state/duty.h"
#include "governance/state/recipe.h"
#include "governance/state/subject.h"
#include "governance/state/terms.h"
#include "log/cluster.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024, DAY_MS = 24 * 60 * 60 * 1000 };

const enum event_type deadline_event_types[] = {
    EVENT_STAGE_TRANSITIONED, EVENT_DELEGATION_GRANTED, EVENT_RECIPE_PROPOSED,
    EVENT_BREAKGLASS_OPENED,  EVENT_ERASURE_REQUESTED,  0};

bool deadline_is_set_by(enum event_type type)
{
    for (const enum event_type *at = deadline_event_types; *at != 0; at++)
        if (*at == type) return true;
    return false;
}

const char *deadline_name(enum deadline_kind kind)
{
    static const char *const names[] = {
        [DEADLINE_NONE] = "",
        [DEADLINE_APPROVAL] = "approval",
        [DEADLINE_GRACE] = "grace_period",
        [DEADLINE_DELEGATION] = "delegation",
        [DEADLINE_LAPSE] = "delegation",
        [DEADLINE_RECIPE] = "recipe",
        [DEADLINE_REVIEW] = "review",
        [DEADLINE_ERASURE] = "erasure",
        [DEADLINE_EVIDENCE] = "evidence",
        [DEADLINE_REQUEST] = "request",
        [DEADLINE_PROPOSAL] = "proposal",
    };

    return names[kind];
}

bool deadline_is_listed(const struct deadline *deadline, uint64_t now_ms)
{
    const bool expires =
        deadline->kind == DEADLINE_DELEGATION || deadline->kind == DEADLINE_RECIPE;

    return deadline->kind != DEADLINE_NONE &&
           !(expires && now_ms > deadline->due_ms + DELEGATIONS_NOTICE_MS);
}

static struct deadline deadline_at(enum deadline_kind kind, uint64_t due_ms, bool over)
{
    return (struct deadline){.kind = over ? DEADLINE_NONE : kind,
                             .due_ms = due_ms,
                             .latest_ms = due_ms,
                             .over = over};
}

/* Nothing depends on a recipe that nobody has approved. */
static struct deadline of_recipe(const struct event *proposal, bool approved, bool withdrawn)
{
    return deadline_at(approved ? DEADLINE_RECIPE : DEADLINE_NONE, proposal->recipe.expires_ms,
                       withdrawn);
}

/* ---- from a state ---- */

/* The eligibility answer knows whether the expiry or a grace period ends the approval first. */
static enum tally_err find_approval(const struct entries *entries, const struct event *event,
                                    uint64_t index, uint64_t now_ms, struct deadline *deadline)
{
    const struct eligibility_question question = {.root = event->transition.manifest_root,
                                                  .environment = text_bytes(event->environment),
                                                  .version = event->subject,
                                                  .time_ms = now_ms};
    struct eligibility eligibility;
    struct terms terms;
    enum tally_err err = terms_get(entries, event->subject, question.environment, &terms);

    if (err != TALLY_OK) return err;
    *deadline = deadline_at(DEADLINE_NONE, terms.expires_ms, terms.changed_index != index);
    if (deadline->over) return TALLY_OK;
    err = eligibility_answer(entries, &question, &eligibility);
    if (err != TALLY_OK) return err;
    const struct tally_answer *answer = &eligibility.answer;

    if (strcmp(answer->reason, "approval_expired") == 0) {
        deadline->kind = DEADLINE_APPROVAL;
    } else if (strcmp(answer->reason, "data_withdrawn") == 0) {
        deadline->kind = DEADLINE_GRACE;
        deadline->due_ms = 0;
    } else if (answer->reason[0] == '\0' && answer->valid_until_ms != 0) {
        deadline->due_ms = answer->valid_until_ms;
        deadline->kind =
            deadline->due_ms == terms.expires_ms ? DEADLINE_APPROVAL : DEADLINE_GRACE;
    }
    return TALLY_OK;
}

static enum tally_err find_delegation(const struct entries *entries, const struct event *event,
                                      uint64_t index, uint64_t now_ms,
                                      struct deadline *deadline)
{
    struct delegation_standing standing;
    const enum tally_err err =
        delegations_standing(entries, event->subject, index, now_ms, &standing);

    *deadline = deadline_at(standing.lapse != NULL ? DEADLINE_LAPSE : DEADLINE_DELEGATION,
                            event->delegation_granted.expires_ms, !standing.open);
    deadline->lapse = standing.lapse;
    if (standing.lapse != NULL) deadline->due_ms = 0;
    if (standing.renewed) deadline->kind = DEADLINE_NONE;
    return err;
}

static enum tally_err find_recipe(const struct entries *entries, const struct event *event,
                                  struct deadline *deadline)
{
    struct subject_state state;
    struct recipe_entry entry;
    bool found = false;
    enum tally_err err =
        subject_state_find(entries, event->subject, strlen(event->subject), &found, &state);

    if (err == TALLY_OK) err = recipe_entry_get(entries, event->subject, &entry);
    if (err == TALLY_OK)
        *deadline = of_recipe(event, entry.approvals_count > 0,
                              state.ended || !bytes_equal(entry.proposal, event->bytes));
    return err;
}

static enum tally_err find_review(const struct entries *entries, const struct event *event,
                                  struct deadline *deadline)
{
    struct emergency emergency = {.reviewed = false};
    bool found = false;
    const enum tally_err err = emergency_get(entries, &event->hash, &found, &emergency);

    *deadline = deadline_at(DEADLINE_REVIEW, event->breakglass.review_due_ms,
                            !found || emergency.reviewed);
    return err;
}

/* A file counts as destroyed whichever request asked for it. */
static enum tally_err find_erasure(const struct entries *entries,
                                   const struct event_erasure *request,
                                   struct deadline *deadline)
{
    struct commitment *items = NULL;
    uint32_t count = 0, left = 0;
    const enum tally_err err = commitments_get(entries, &request->event, &items, &count);

    for (uint32_t k = 0; k < request->commitments_count && err == TALLY_OK; k++) {
        bool remains = false;

        for (uint32_t i = 0; i < count; i++)
            remains |= !items[i].erased && hash_equal(&items[i].hash, &request->commitments[k]);
        left += remains ? 1 : 0;
    }
    *deadline = deadline_at(DEADLINE_ERASURE, request->due_ms, left == 0);
    deadline->files_left = left;
    return err;
}

enum tally_err deadline_of_record(const struct entries *entries, const struct event *event,
                                  uint64_t index, uint64_t now_ms,
                                  struct deadline *ret_deadline)
{
    *ret_deadline = (struct deadline){.over = true};
    switch (event->type) {
    case EVENT_STAGE_TRANSITIONED:
        return find_approval(entries, event, index, now_ms, ret_deadline);
    case EVENT_DELEGATION_GRANTED:
        return find_delegation(entries, event, index, now_ms, ret_deadline);
    case EVENT_RECIPE_PROPOSED:
        return find_recipe(entries, event, ret_deadline);
    case EVENT_BREAKGLASS_OPENED:
        return find_review(entries, event, ret_deadline);
    case EVENT_ERASURE_REQUESTED:
        return find_erasure(entries, &event->erasure, ret_deadline);
    default:
        return TALLY_OK;
    }
}

/* ---- from a node ---- */

struct row {
    enum deadline_kind kind;
    uint64_t due_ms;
    const char *subject, *environment;
};

struct listing {
    struct cluster cluster;
    struct arena *arena;
    uint64_t now_ms;
    struct row *rows;
    uint32_t count;
    bool no_memory;
    struct tally_diag *diag;
};

static void add(struct listing *listing, enum deadline_kind kind, uint64_t due_ms,
                const char *subject, const char *environment)
{
    if (listing->no_memory || due_ms == 0 ||
        due_ms > listing->now_ms + (uint64_t)DEADLINES_HORIZON_DAYS * DAY_MS)
        return;
    const struct row row = {
        kind, due_ms, (const char *)arena_copy(listing->arena, text_bytes(subject)).data,
        (const char *)arena_copy(listing->arena, text_bytes(environment)).data};

    listing->rows = arena_grow(listing->arena, listing->rows, listing->count, sizeof row);
    listing->no_memory =
        listing->rows == NULL || row.subject == NULL || row.environment == NULL;
    if (!listing->no_memory) listing->rows[listing->count++] = row;
}

/* A response lacks the terms of the approval, but the warning of a grace period has its end. */
static void add_answer(struct listing *listing, const struct tally_serving *item, bool strict)
{
    const struct tally_answer *answer = item->answer;
    enum deadline_kind kind = strict ? DEADLINE_EVIDENCE : DEADLINE_APPROVAL;
    char end[OUT_TIME_SIZE];

    if (answer->check.answer != TALLY_OK) return;
    (void)out_time_s(answer->valid_until_ms / 1000, end);
    end[strlen("2000-01-01")] = ' ';
    end[strlen("2000-01-01 00:00:00")] = '\0';
    for (size_t i = 0; i < answer->warnings_count; i++)
        if (strcmp(answer->warnings[i].type, "data_withdrawal") == 0 &&
            strstr(answer->warnings[i].text, end) != NULL)
            kind = DEADLINE_GRACE;
    add(listing, kind, answer->valid_until_ms,
        item->version[0] != '\0' ? item->version : answer->check.version, item->environment);
}

static enum tally_err add_serving(struct listing *listing, bool strict)
{
    char after[LIMIT_SUBJECT_SIZE + 1] = "";
    const struct tally_serving_query query = {.after = after, .strict = strict};

    do {
        const struct tally_serving_result *page = NULL;
        const enum tally_err err =
            cluster_calls->serving(listing->cluster.client, &query, &page, listing->diag);

        if (err != TALLY_OK) return err;
        for (size_t i = 0; i < page->items_count; i++)
            add_answer(listing, &page->items[i], strict);
        (void)snprintf(after, sizeof after, "%s", page->next);
        cluster_calls->free_result(page);
    } while (after[0] != '\0');
    return TALLY_OK;
}

static enum deadline_kind kind_of_duty(uint32_t type)
{
    if (type == EVENT_RECIPE_PROPOSED) return DEADLINE_PROPOSAL;
    return type == EVENT_ERASURE_REQUESTED ? DEADLINE_ERASURE : DEADLINE_REVIEW;
}

static enum tally_err add_requests_and_duties(struct listing *listing)
{
    char after[2 * LIMIT_SUBJECT_SIZE] = "";
    const struct tally_approvals_query query = {.person = "", .after = after};

    do {
        const struct tally_approvals_result *page = NULL;
        const enum tally_err err =
            cluster_calls->approvals(listing->cluster.client, &query, &page, listing->diag);

        if (err != TALLY_OK) return err;
        for (size_t i = 0; i < page->approvals_count; i++) {
            const struct tally_approval *request = &page->approvals[i];

            if (request->stuck[0] == '\0')
                add(listing, DEADLINE_REQUEST, request->expires_ms, request->version,
                    request->environment);
        }
        for (size_t i = 0; i < page->duties_count; i++)
            add(listing, kind_of_duty(page->duties[i].type), page->duties[i].due_ms,
                page->duties[i].subject, "");
        (void)snprintf(after, sizeof after, "%s", page->next);
        cluster_calls->free_result(page);
    } while (after[0] != '\0');
    return TALLY_OK;
}

static bool has_event(const struct history *history, enum event_type type, const char *subject)
{
    for (uint32_t i = 0; i < history->count; i++)
        if (history->events[i].event.type == type &&
            strcmp(history->events[i].event.subject, subject) == 0)
            return true;
    return false;
}

static enum tally_err add_recipes(struct listing *listing)
{
    struct history history;
    const enum tally_err err =
        history_read(listing->cluster, "recipe", 0, listing->arena, &history, listing->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type != EVENT_RECIPE_PROPOSED) continue;
        const struct deadline deadline =
            of_recipe(event, has_event(&history, EVENT_RECIPE_APPROVED, event->subject),
                      has_event(&history, EVENT_RECIPE_WITHDRAWN, event->subject));

        if (deadline_is_listed(&deadline, listing->now_ms))
            add(listing, deadline.kind, deadline.due_ms, event->subject, "");
    }
    return err;
}

static enum tally_err add_delegations(struct listing *listing)
{
    struct delegation_list list;
    const enum tally_err err = delegation_list_read(listing->cluster, NULL, listing->now_ms,
                                                    listing->arena, &list, listing->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < list.count; i++) {
        const struct event *grant = &list.items[i].grant->event;

        if (list.items[i].status == DELEGATION_ACTIVE &&
            delegations_need_notice(&list, &list.items[i], listing->now_ms))
            add(listing, DEADLINE_DELEGATION, grant->delegation_granted.expires_ms,
                grant->subject, "");
    }
    return err;
}

/* Of the rows of one group at one time, only the most exact is listed. A strict yes also ends
 * with the approval, and a recipe that lacks an approval has no automatic approvals to stop. */
static int is_less_exact(enum deadline_kind kind)
{
    return kind == DEADLINE_EVIDENCE || kind == DEADLINE_RECIPE;
}

static enum deadline_kind group_of(enum deadline_kind kind)
{
    if (kind == DEADLINE_EVIDENCE || kind == DEADLINE_GRACE) return DEADLINE_APPROVAL;
    return kind == DEADLINE_RECIPE ? DEADLINE_PROPOSAL : kind;
}

static int compare_groups(const struct row *a, const struct row *b)
{
    int order = (a->due_ms > b->due_ms) - (a->due_ms < b->due_ms);

    if (order == 0) order = strcmp(a->subject, b->subject);
    if (order == 0) order = strcmp(a->environment, b->environment);
    return order != 0 ? order : (int)group_of(a->kind) - (int)group_of(b->kind);
}

static int compare_rows(const void *left, const void *right)
{
    const struct row *a = left, *b = right;
    const int order = compare_groups(a, b);

    return order != 0 ? order : is_less_exact(a->kind) - is_less_exact(b->kind);
}

/* Returns NULL without memory. */
static json_t *list_of(const struct listing *listing)
{
    json_t *list = listing->no_memory ? NULL : json_array();

    if (list != NULL && listing->count > 1)
        qsort(listing->rows, listing->count, sizeof *listing->rows, compare_rows);
    for (uint32_t i = 0; list != NULL && i < listing->count; i++) {
        const struct row *row = &listing->rows[i];

        if (i > 0 && compare_groups(row - 1, row) == 0) continue;
        if (json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o}", "what",
                                                  deadline_name(row->kind), "subject",
                                                  row->subject, "environment", row->environment,
                                                  "due_ms", out_json_number(row->due_ms))) == 0)
            continue;
        json_decref(list);
        list = NULL;
    }
    return list;
}

enum tally_err deadlines_ask(struct tally_client *client, uint64_t now_ms, json_t **ret_list,
                             struct tally_diag *diag)
{
    struct listing listing = {.cluster = cluster_of(client), .now_ms = now_ms, .diag = diag};
    enum tally_err err = arena_open(ARENA_SIZE_MAX, &listing.arena);

    if (err == TALLY_OK) err = add_serving(&listing, false);
    if (err == TALLY_OK) err = add_serving(&listing, true);
    if (err == TALLY_OK) err = add_requests_and_duties(&listing);
    if (err == TALLY_OK) err = add_recipes(&listing);
    if (err == TALLY_OK) err = add_delegations(&listing);
    *ret_list = err == TALLY_OK ? list_of(&listing) : NULL;
    arena_close(listing.arena);
    return err == TALLY_OK && *ret_list == NULL ? TALLY_E_NO_MEMORY : err;
}
