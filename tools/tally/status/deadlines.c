/* Merges the deadlines in three responses of a node: what serves, what is pending, and the
 * validity of records. The node has decided each of them; this file selects and sorts. */
#include "status/deadlines.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "client/read/validity.h"
#include "log/cluster.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024, DAY_MS = 24 * 60 * 60 * 1000 };

/* ---- collecting ---- */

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
    struct tally_diag *diag;
};

static bool is_within_horizon(const struct listing *listing, uint64_t due_ms)
{
    return due_ms != 0 && due_ms <= listing->now_ms + (uint64_t)DEADLINES_HORIZON_DAYS * DAY_MS;
}

static enum tally_err add_row(struct listing *listing, enum deadline_kind kind, uint64_t due_ms,
                              const char *subject, const char *environment)
{
    if (!is_within_horizon(listing, due_ms)) return TALLY_OK;
    const struct row row = {kind, due_ms, arena_strdup(listing->arena, subject),
                            arena_strdup(listing->arena, environment)};

    if (row.subject == NULL || row.environment == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(listing->arena, listing->rows, listing->count, row);
}

/* Only a yes with the warning data_withdrawal can end before its approval expires. */
static enum tally_err add_answer(struct listing *listing, const struct tally_serving *item,
                                 bool strict)
{
    const struct tally_answer *answer = item->answer;
    const char *version = item->version[0] != '\0' ? item->version : answer->check.version;
    enum deadline_kind kind = strict ? DEADLINE_EVIDENCE : DEADLINE_APPROVAL;
    struct validity_list approvals = {.count = 0};
    enum tally_err err = TALLY_OK;

    if (answer->check.answer != TALLY_OK || !is_within_horizon(listing, answer->valid_until_ms))
        return TALLY_OK;
    for (size_t i = 0; i < answer->warnings_count; i++)
        if (strcmp(answer->warnings[i].type, "data_withdrawal") == 0)
            kind = DEADLINE_APPROVAL_OR_GRACE;
    if (kind == DEADLINE_APPROVAL_OR_GRACE)
        err = validity_read(listing->cluster, EVENT_STAGE_TRANSITIONED, answer->check.version,
                            listing->now_ms, listing->arena, &approvals, listing->diag);
    for (uint32_t i = 0; i < approvals.count; i++)
        if (approvals.items[i].deadline.kind != DEADLINE_NONE &&
            strcmp(approvals.items[i].record.event.environment, item->environment) == 0)
            kind = approvals.items[i].deadline.kind;
    if (err != TALLY_OK) return err;
    return add_row(listing, kind, answer->valid_until_ms, version, item->environment);
}

/* The replicas of one artifact at an endpoint have the same answer. */
static bool repeats_previous(const struct tally_serving *items, size_t at)
{
    if (at == 0) return false;
    const struct tally_serving *item = &items[at], *previous = &items[at - 1];

    return item->how == TALLY_SERVING_OBSERVED && previous->how == item->how &&
           strcmp(previous->subject, item->subject) == 0 &&
           memcmp(previous->manifest_root, item->manifest_root, TALLY_HASH_BYTES) == 0;
}

static enum tally_err add_serving(struct listing *listing, bool strict)
{
    struct pages pages = {listing->cluster, .diag = listing->diag};

    while (pages_serving(&pages, (struct tally_serving_query){.strict = strict}))
        for (size_t i = 0; i < pages.serving->items_count && pages.err == TALLY_OK; i++)
            if (!repeats_previous(pages.serving->items, i))
                pages.err = add_answer(listing, &pages.serving->items[i], strict);
    return pages.err;
}

static enum deadline_kind kind_of_duty(uint32_t type)
{
    if (type == EVENT_RECIPE_PROPOSED) return DEADLINE_PROPOSAL;
    return type == EVENT_ERASURE_REQUESTED ? DEADLINE_ERASURE : DEADLINE_REVIEW;
}

static enum tally_err add_requests_and_duties(struct listing *listing)
{
    struct pages pages = {listing->cluster, .diag = listing->diag};

    while (pages_approvals(&pages, (struct tally_approvals_query){.person = ""})) {
        const struct tally_approvals_result *page = pages.approvals;

        for (size_t i = 0; i < page->approvals_count && pages.err == TALLY_OK; i++) {
            const struct tally_approval *request = &page->approvals[i];

            if (request->stuck[0] == '\0')
                pages.err = add_row(listing, DEADLINE_REQUEST, request->expires_ms,
                                    request->version, request->environment);
        }
        for (size_t i = 0; i < page->duties_count && pages.err == TALLY_OK; i++)
            pages.err = add_row(listing, kind_of_duty(page->duties[i].type),
                                page->duties[i].due_ms, page->duties[i].subject, "");
    }
    return pages.err;
}

/* A lapse has no time, and the status lists it instead. */
static enum tally_err add_records(struct listing *listing, enum event_type type)
{
    struct validity_list list;
    enum tally_err err = validity_read(listing->cluster, type, NULL, listing->now_ms,
                                       listing->arena, &list, listing->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < list.count; i++) {
        const struct deadline *deadline = &list.items[i].deadline;

        if (deadline->kind == DEADLINE_RECIPE ||
            (deadline->kind == DEADLINE_DELEGATION &&
             deadline->due_ms <= listing->now_ms + DELEGATIONS_NOTICE_MS))
            err = add_row(listing, deadline->kind, deadline->due_ms,
                          list.items[i].record.event.subject, "");
    }
    return err;
}

/* ---- sorting ---- */

/* Of the rows of one group at one time, only the most exact is listed. A strict yes also ends
 * with the approval, and a recipe that lacks an approval has no automatic approvals to stop. */
static int is_less_exact(enum deadline_kind kind)
{
    return kind == DEADLINE_EVIDENCE || kind == DEADLINE_RECIPE;
}

static enum deadline_kind group_of(enum deadline_kind kind)
{
    if (kind == DEADLINE_EVIDENCE || kind == DEADLINE_GRACE ||
        kind == DEADLINE_APPROVAL_OR_GRACE)
        return DEADLINE_APPROVAL;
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
    json_t *list = json_array();

    if (listing->count > 1)
        qsort(listing->rows, listing->count, sizeof *listing->rows, compare_rows);
    for (uint32_t i = 0; list != NULL && i < listing->count; i++) {
        const struct row *row = &listing->rows[i];

        if (i > 0 && compare_groups(row - 1, row) == 0) continue;
        list = out_extended(list,
                            json_pack("{s:s, s:s, s:s, s:o}", "what", deadline_name(row->kind),
                                      "subject", row->subject, "environment", row->environment,
                                      "due_ms", out_json_number(row->due_ms)));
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
    if (err == TALLY_OK) err = add_records(&listing, EVENT_RECIPE_PROPOSED);
    if (err == TALLY_OK) err = add_records(&listing, EVENT_DELEGATION_GRANTED);
    *ret_list = err == TALLY_OK ? list_of(&listing) : NULL;
    arena_close(listing.arena);
    return err == TALLY_OK && *ret_list == NULL ? TALLY_E_NO_MEMORY : err;
}
