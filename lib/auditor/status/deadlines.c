/* Merges the deadlines in three responses of a node: what serves, what is pending, and the
 * validity of records. The node has decided each of them; this file selects and sorts. */
#include "auditor/status/deadlines.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/nearness.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/map.h"
#include "client/read/search.h"
#include "client/read/validity.h"
#include "ledger/views/serving.h"
#include "output/out.h"

enum { ARENA_SIZE_MAX = 256 * 1024 * 1024 };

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
    MAP_OF(bool) ends;          /* of a version's yes in an environment, that were judged */
    MAP_OF(uint64_t) proposals; /* the time at which each recipe was proposed */
    bool has_policy;            /* the policy in force was read: */
    struct history_policy policy;
};

/* `start_ms` begins the deadline's period; 0 gives the longest notice. */
static bool is_near(const struct listing *listing, uint64_t start_ms, uint64_t due_ms)
{
    return due_ms != 0 &&
           listing->now_ms >= nearness_begins_ms(start_ms, due_ms, NEARNESS_MS_MAX);
}

static enum tally_err add_row(struct listing *listing, enum deadline_kind kind, uint64_t due_ms,
                              const char *subject, const char *environment)
{
    const struct row row = {kind, due_ms, arena_strdup(listing->arena, subject),
                            arena_strdup(listing->arena, environment)};

    if (row.subject == NULL || row.environment == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(listing->arena, listing->rows, listing->count, row);
}

/* ---- the age of results ---- */

/* The times at which a result was recorded if it becomes too old at a deadline that is not near
 * for it. */
struct fresh_times {
    uint64_t *items;
    uint32_t count;
    uint64_t earliest_ms;
    bool found; /* a result has one of them */
};

static enum tally_err match_result(void *context, const struct history_event *item,
                                   bool *ret_stop)
{
    struct fresh_times *times = context;

    for (uint32_t i = 0; i < times->count; i++)
        times->found |= times->items[i] == item->time_ms;
    *ret_stop = times->found || item->time_ms < times->earliest_ms;
    return TALLY_OK;
}

/* A strict answer says when a result becomes too old, but not under which of the policy's
 * maximum ages. If they disagree on whether that is near, the version's results decide. */
static enum tally_err judge_evidence(struct listing *listing, const char *version,
                                     uint64_t due_ms, bool *ret_near)
{
    const struct policy *policy = &listing->policy.policy;
    struct fresh_times fresh = {.earliest_ms = UINT64_MAX};
    bool may_be_near = false;
    enum tally_err err = TALLY_OK;

    if (!listing->has_policy)
        err = history_policy_now(listing->cluster, listing->arena, &listing->policy,
                                 listing->diag);
    listing->has_policy = true;
    for (uint32_t i = 0; err == TALLY_OK && listing->policy.is_any && i < policy->rules_count;
         i++) {
        for (uint32_t k = 0; k < policy->rules[i].clauses_count && err == TALLY_OK; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type != POLICY_CLAUSE_EVIDENCE) continue;
            const uint64_t age_ms = clause->evidence.max_age_ms;

            if (age_ms == 0 || age_ms >= due_ms) continue;
            /* A result that is exactly as old as the maximum still counts. */
            const uint64_t recorded_ms = due_ms - 1 - age_ms;

            if (is_near(listing, recorded_ms, due_ms)) {
                may_be_near = true;
                continue;
            }
            fresh.earliest_ms = min_u64(fresh.earliest_ms, recorded_ms);
            err = ARENA_APPEND(listing->arena, fresh.items, fresh.count, recorded_ms);
        }
    }
    const struct history_search results = {version, .types = SEARCH_RESULTS, .context = &fresh};

    if (err == TALLY_OK && may_be_near && fresh.count > 0)
        err = search_each(listing->cluster, &results, match_result, listing->diag);
    *ret_near = fresh.count == 0 || (may_be_near && !fresh.found);
    return err;
}

/* ---- the three responses ---- */

static enum tally_err add_approval(struct listing *listing, const struct tally_serving *item)
{
    const struct tally_answer *answer = item->answer;
    enum deadline_kind kind = DEADLINE_APPROVAL;
    struct validity_list approvals = {.count = 0};

    if (serving_has_grace_period(answer)) {
        const enum tally_err err =
            validity_read(listing->cluster, EVENT_STAGE_TRANSITIONED, answer->check.version,
                          listing->arena, &approvals, listing->diag);

        if (err != TALLY_OK) return err;
        kind = DEADLINE_GRACE;
    }
    for (uint32_t i = 0; i < approvals.count; i++)
        if (approvals.items[i].deadline.kind != DEADLINE_NONE &&
            strcmp(approvals.items[i].record.event.environment, item->environment) == 0)
            kind = approvals.items[i].deadline.kind;
    if (kind == DEADLINE_APPROVAL &&
        !is_near(listing, answer->check.time_ms, answer->valid_until_ms))
        return TALLY_OK;
    return add_row(listing, kind, answer->valid_until_ms, serving_version(item),
                   item->environment);
}

/* Each end of a yes is judged once, however many places and replicas have it. A strict yes
 * that ends with its approval was therefore judged by the plain query. */
static enum tally_err add_answer(struct listing *listing, const struct tally_serving *item,
                                 bool strict)
{
    const uint64_t due_ms = item->answer->valid_until_ms;
    const char *version = serving_version(item);
    char key[2 * LIMIT_SUBJECT_SIZE + 32];
    bool near = false;

    if (item->answer->check.answer != TALLY_OK || !is_near(listing, 0, due_ms)) return TALLY_OK;
    (void)snprintf(key, sizeof key, "%s %s %llu", version, item->environment,
                   (unsigned long long)due_ms);
    if (MAP_GET(&listing->ends, key) != NULL) return TALLY_OK;
    if (MAP_PUT(listing->arena, &listing->ends, key) == NULL) return TALLY_E_NO_MEMORY;
    if (!strict) return add_approval(listing, item);
    const enum tally_err err = judge_evidence(listing, version, due_ms, &near);

    if (err != TALLY_OK || !near) return err;
    return add_row(listing, DEADLINE_EVIDENCE, due_ms, version, item->environment);
}

/* Judging an item can send a query, which frees the client's page. */
static enum tally_err copy_item(struct arena *arena, const struct tally_serving *item,
                                struct tally_serving *ret_copy)
{
    struct answer_copier copier = {.arena = arena};

    *ret_copy = (struct tally_serving){
        .environment = arena_strdup(arena, item->environment),
        .version = arena_strdup(arena, item->version),
        .answer = answer_copy(&copier, item->answer),
    };
    return copier.no_memory || ret_copy->environment == NULL || ret_copy->version == NULL
               ? TALLY_E_NO_MEMORY
               : TALLY_OK;
}

static enum tally_err add_serving(struct listing *listing, bool strict)
{
    struct pages pages = {listing->cluster, .diag = listing->diag};
    struct tally_serving *items = NULL, copy;
    uint32_t count = 0;

    while (pages_serving(&pages, (struct tally_serving_query){.strict = strict}))
        for (size_t i = 0; i < pages.serving->items_count && pages.err == TALLY_OK; i++) {
            const struct tally_serving *item = &pages.serving->items[i];

            if (!is_near(listing, 0, item->answer->valid_until_ms)) continue;
            pages.err = copy_item(listing->arena, item, &copy);
            if (pages.err == TALLY_OK)
                pages.err = ARENA_APPEND(listing->arena, items, count, copy);
        }
    for (uint32_t i = 0; i < count && pages.err == TALLY_OK; i++)
        pages.err = add_answer(listing, &items[i], strict);
    return pages.err;
}

static enum deadline_kind kind_of_duty(uint32_t type)
{
    if (type == EVENT_RECIPE_PROPOSED) return DEADLINE_PROPOSAL;
    return type == EVENT_ERASURE_REQUESTED ? DEADLINE_ERASURE : DEADLINE_REVIEW;
}

static enum tally_err add_duty(struct listing *listing, const struct tally_duty *duty)
{
    const enum deadline_kind kind = kind_of_duty(duty->type);
    const uint64_t *proposed_ms =
        kind == DEADLINE_PROPOSAL ? MAP_GET(&listing->proposals, duty->subject) : NULL;

    if (!is_near(listing, proposed_ms == NULL ? 0 : *proposed_ms, duty->due_ms))
        return TALLY_OK;
    return add_row(listing, kind, duty->due_ms, duty->subject, "");
}

static enum tally_err add_requests_and_duties(struct listing *listing)
{
    struct pages pages = {listing->cluster, .diag = listing->diag};

    while (pages_approvals(&pages, (struct tally_approvals_query){.person = ""})) {
        const struct tally_approvals_result *page = pages.approvals;

        for (size_t i = 0; i < page->approvals_count && pages.err == TALLY_OK; i++) {
            const struct tally_approval *request = &page->approvals[i];

            if (request->stuck[0] == '\0' &&
                is_near(listing, request->time_ms, request->expires_ms))
                pages.err = add_row(listing, DEADLINE_REQUEST, request->expires_ms,
                                    request->version, request->environment);
        }
        for (size_t i = 0; i < page->duties_count && pages.err == TALLY_OK; i++)
            pages.err = add_duty(listing, &page->duties[i]);
    }
    return pages.err;
}

static bool lists_models(const struct recipe *recipe, const struct recipe *old)
{
    for (uint32_t i = 0; i < old->models.count; i++) {
        bool listed = false;

        for (uint32_t k = 0; k < recipe->models.count; k++)
            listed |= strcmp(recipe->models.items[k], old->models.items[i]) == 0;
        if (!listed) return false;
    }
    return true;
}

/* Does an approved recipe for the same models and environment expire later? */
static bool has_successor(const struct validity_list *recipes, const struct validity_item *old)
{
    for (uint32_t i = 0; i < recipes->count; i++) {
        const struct validity_item *next = &recipes->items[i];

        if (next->deadline.kind == DEADLINE_RECIPE && next->recipe.missing == 0 &&
            next->deadline.due_ms > old->deadline.due_ms &&
            strcmp(next->record.event.environment, old->record.event.environment) == 0 &&
            lists_models(&next->record.event.recipe, &old->record.event.recipe))
            return true;
    }
    return false;
}

/* A lapse has no time, and the status lists it instead. */
static enum tally_err add_records(struct listing *listing, enum event_type type)
{
    struct validity_list list;
    enum tally_err err =
        validity_read(listing->cluster, type, NULL, listing->arena, &list, listing->diag);

    for (uint32_t i = 0; err == TALLY_OK && i < list.count; i++) {
        const struct deadline *deadline = &list.items[i].deadline;
        const struct history_event *record = &list.items[i].record;
        const bool is_recipe = type == EVENT_RECIPE_PROPOSED;
        const uint64_t longest_ms = is_recipe ? NEARNESS_MS_MAX : DELEGATIONS_NOTICE_MS;

        if (is_recipe) {
            uint64_t *proposed_ms =
                MAP_PUT(listing->arena, &listing->proposals, record->event.subject);

            if (proposed_ms == NULL) return TALLY_E_NO_MEMORY;
            *proposed_ms = record->time_ms;
        }
        if ((deadline->kind == DEADLINE_RECIPE || deadline->kind == DEADLINE_DELEGATION) &&
            listing->now_ms >=
                nearness_begins_ms(record->time_ms, deadline->due_ms, longest_ms) &&
            !(is_recipe && has_successor(&list, &list.items[i])))
            err = add_row(listing, deadline->kind, deadline->due_ms, record->event.subject, "");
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
    if (err == TALLY_OK) err = add_records(&listing, EVENT_RECIPE_PROPOSED);
    if (err == TALLY_OK) err = add_requests_and_duties(&listing);
    if (err == TALLY_OK) err = add_records(&listing, EVENT_DELEGATION_GRANTED);
    *ret_list = err == TALLY_OK ? list_of(&listing) : NULL;
    arena_close(listing.arena);
    return err == TALLY_OK && *ret_list == NULL ? TALLY_E_NO_MEMORY : err;
}
