/* Builds the JSON of 'tally status' from the unverified responses of a node.
 *
 * The list of what serves is complete, or the call fails. The other parts are notices, and one
 * that cannot be read is left out, so that it never hides an artifact that may not run. */
#include "status/overview.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "client/read/delegations.h"
#include "client/read/history.h"
#include "client/read/search.h"
#include "explain/builtin_policies.h"
#include "formats/event/event_types.h"
#include "governance/eligibility/mismatch.h"
#include "log/cluster.h"
#include "log/recoveries.h"
#include "output/out.h"
#include "program/allocated.h"
#include "status/serving_list.h"

/* ---- what serves, with its mismatches (mismatch.h) ---- */

struct listing {
    struct arena *arena;
    json_t *rows;
    struct served *items; /* one for each row */
    uint32_t count;
};

static bool add_row(void *context, const struct tally_serving *item)
{
    struct listing *listing = context;
    struct served served = {
        .how = (enum served_how)item->how, .version = "", .name = "", .index = item->index};
    json_t *row = serving_json(item);

    memcpy(served.manifest_root.bytes, item->manifest_root, TALLY_HASH_BYTES);
    return json_array_append_new(listing->rows, row) == 0 &&
           ARENA_APPEND(listing->arena, listing->items, listing->count, served) == TALLY_OK &&
           json_object_set_new(row, "differs", json_false()) == 0;
}

/* Only an endpoint that has nothing but observations needs a query. */
static enum tally_err find_deployed(struct tally_client *client, const char *subject,
                                    const struct endpoint *endpoint, bool *ret_ever,
                                    struct tally_diag *diag)
{
    const struct history_search starts = {subject,
                                          .types = SEARCH_TYPES(EVENT_DEPLOYMENT_STARTED)};
    const struct history_event *started = NULL;

    *ret_ever = endpoint_count(endpoint, SERVED_OBSERVED) < endpoint->count;
    if (*ret_ever) return TALLY_OK;
    struct arena *arena = arena_or_stop();
    const enum tally_err err = search_first(cluster_of(client), &starts, arena, &started, diag);

    *ret_ever = started != NULL;
    arena_close(arena);
    return err;
}

static void mark_row(json_t *row, uint64_t index, bool strict)
{
    const char *endpoint = out_text_in(row, "endpoint"), *earlier = out_text_in(row, "warning");

    out_putf(row, "warning", "%s%s%s" MISMATCH_TEXT, earlier, earlier[0] == '\0' ? "" : "; ",
             endpoint);
    out_push_pack(json_object_get(row, "warnings"), "{s:s, s:s+, s:o}", "type",
                  MISMATCH_WARNING, "text", endpoint, MISMATCH_TEXT, "index",
                  out_json_number(index));
    out_put(row, "differs", json_true());
    if (!strict || !out_true_in(row, "may_run")) return;
    out_put(row, "may_run", json_false());
    out_put(row, "status", json_integer(TALLY_E_WARNING));
    out_set_text(row, "reason", "warning");
    out_putf(row, "why", "%s is approved, but it has a warning, which fails a strict check",
             out_text_in(row, "version"));
    out_put(row, "valid_until", json_null());
    out_put(row, "valid_until_ms", json_null());
}

static const char *endpoint_of(const struct listing *listing, uint32_t n)
{
    return out_text_in(json_array_get(listing->rows, n), "endpoint");
}

/* The rows of one endpoint are consecutive. */
static enum tally_err mark_rows(struct tally_client *client, const struct listing *listing,
                                bool strict, struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;
    uint32_t end = 0;

    for (uint32_t first = 0; first < listing->count && err == TALLY_OK; first = end) {
        const char *subject = endpoint_of(listing, first);
        bool ever = false;

        while (end < listing->count && strcmp(endpoint_of(listing, end), subject) == 0) end++;
        const struct endpoint endpoint = {.count = end - first,
                                          .items = &listing->items[first]};

        err = find_deployed(client, subject, &endpoint, &ever, diag);
        for (uint32_t i = first; i < end && err == TALLY_OK; i++)
            if (mismatch_is(&endpoint, ever, &listing->items[i]))
                mark_row(json_array_get(listing->rows, i), listing->items[i].index, strict);
    }
    return err;
}

/* ---- delegations that must be renewed ---------------------------------------------------- */

enum { DELEGATIONS_SIZE_MAX = 256 * 1024 * 1024 };

static bool needs_notice(const struct validity_item *item, uint64_t now_ms)
{
    const enum delegation_status status = item->delegation.status;

    if (item->delegation.renewed) return false;
    return delegation_lacks_giver(status) ||
           (status <= DELEGATION_ACTIVE &&
            item->deadline.due_ms <= now_ms + DELEGATIONS_NOTICE_MS);
}

/* Lists the delegations that no other renews, and that expire within DELEGATIONS_NOTICE_MS or
 * whose giver could no longer grant them. Adds no list if there is none, or if the node does
 * not respond. */
static void add_delegations(struct cluster cluster, uint64_t now_ms, json_t *overview)
{
    struct validity_list list = {.count = 0};
    struct arena *arena = NULL;

    if (arena_open(DELEGATIONS_SIZE_MAX, &arena) != TALLY_OK ||
        validity_read(cluster, EVENT_DELEGATION_GRANTED, NULL, now_ms, arena, &list, NULL) !=
            TALLY_OK)
        list.count = 0;
    for (uint32_t i = 0; i < list.count; i++)
        if (needs_notice(&list.items[i], now_ms))
            out_append(overview, "delegations_at_risk", delegations_json(&list.items[i]));
    arena_close(arena);
}

static const char *cause_in(const json_t *notice)
{
    enum delegation_status status = DELEGATION_GIVER_SUSPENDED;

    while (status < DELEGATION_GIVER_NOT_PERMITTED &&
           !out_is(notice, "status", delegation_status_name(status)))
        status++;
    return delegation_lapse_text(status);
}

void delegations_print_notices(struct output *output, const json_t *notices)
{
    JSON_EACH (notices, notice) {
        const char *service = out_text_in(notice, "principal"),
                   *giver = out_text_in(notice, "giver");

        if (out_is(notice, "status", "active") || out_is(notice, "status", "unknown"))
            output_note(
                output,
                "a delegation to %s expires on %s; %s can renew it with 'tally delegation "
                "grant'",
                service, out_text_in(notice, "expires"), giver);
        else
            output_note(output, "a delegation to %s does not count, because %s %s", service,
                        giver, cause_in(notice));
    }
}

/* ---- the overview ---- */

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* Returns the lists "live" and "serving", with the rows that may not run first. Scripts assume
 * that everything may run if "live" has no negative answer, so it also includes every other
 * serving artifact that may not run. */
static json_t *lists_of(const json_t *rows)
{
    json_t *serving = json_array();

    JSON_EACH (rows, row)
        if (!out_true_in(row, "may_run")) out_push(serving, json_incref(row));
    json_t *live = json_copy(serving);

    JSON_EACH (rows, row) {
        if (!out_true_in(row, "may_run")) continue;
        out_push(serving, json_incref(row));
        if (out_is(row, "how", "live")) out_push(live, json_incref(row));
    }
    return json_pack("{s:o, s:o}", "live", live, "serving", serving);
}

/* Looks for a newer installed edition of the policy, which takes effect only when someone
 * publishes it. Errors are ignored, so that they do not prevent the status listing. */
static json_t *find_newer(struct output *output, struct tally_client *client)
{
    struct history_policy policy;
    struct arena *arena = NULL;
    json_t *newer = NULL;
    uint32_t level = 0;

    if (arena_open(ARENA_SIZE_MAX, &arena) == TALLY_OK &&
        cluster_level(cluster_of(client), &level, NULL) == TALLY_OK &&
        history_policy_now(cluster_of(client), arena, &policy, NULL) == TALLY_OK)
        newer = builtin_policy_newer(output, &policy, level);
    arena_close(arena);
    return newer;
}

/* Counts the requests that can still be completed or, if `me` is not "", those that are waiting
 * for `me`. Adds due tasks to `duties`. Returns NULL if the query fails. */
static json_t *count_open(struct tally_client *client, const char *me, json_t *duties)
{
    struct pages pages = {.cluster = cluster_of(client)};
    json_int_t count = 0;

    while (pages_approvals(&pages, (struct tally_approvals_query){.person = me})) {
        const struct tally_approvals_result *result = pages.approvals;

        for (size_t i = 0; i < result->approvals_count; i++)
            count += me[0] == '\0' ? result->approvals[i].stuck[0] == '\0'
                                   : result->approvals[i].waits;
        for (size_t i = 0; i < result->duties_count; i++) {
            const struct tally_duty *duty = &result->duties[i];
            const struct event_type_info *type = event_type_info((enum event_type)duty->type);

            out_push_pack(duties, "{s:s, s:s, s:b, s:o}", "event",
                          type == NULL ? "" : type->name, "subject", duty->subject, "late",
                          duty->due_ms < clock_wall_ms(), "due", out_json_time(duty->due_ms));
        }
    }
    return pages.err == TALLY_OK ? json_integer(count) : NULL;
}

/* Each row is an object of serving_json() with the flag "differs". A mismatch is also a warning
 * of its row, and so makes the row a no if the query is strict. */
enum tally_err overview_read_serving(struct output *output, struct tally_client *client,
                                     struct tally_serving_query query, json_t **ret_overview)
{
    struct listing listing = {.arena = arena_or_stop(), .rows = json_array()};
    struct tally_diag diag = {""};
    enum tally_err err = serving_each(output, client, query, add_row, &listing);

    if (err == TALLY_OK) {
        err = mark_rows(client, &listing, query.strict, &diag);
        if (err != TALLY_OK) err = cluster_fail(output, err, &diag);
    }
    if (err == TALLY_OK) *ret_overview = lists_of(listing.rows);
    json_decref(listing.rows);
    arena_close(listing.arena);
    return err;
}

enum tally_err overview_read(struct output *output, struct tally_client *client,
                             struct tally_serving_query query, const char *me,
                             json_t **ret_overview)
{
    const enum tally_err err = overview_read_serving(output, client, query, ret_overview);

    if (err != TALLY_OK) return err;
    json_t *duties = json_array(), *overview = *ret_overview;

    out_put(overview, "newer_policy", find_newer(output, client));
    out_put(overview, "open_requests", count_open(client, me, duties));
    out_put(overview, "due", duties);
    out_put(overview, "unacknowledged_recovery", recovery_notice_find(cluster_of(client)));
    add_delegations(cluster_of(client), clock_wall_ms(), overview);
    return TALLY_OK;
}
