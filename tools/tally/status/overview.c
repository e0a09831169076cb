#include "status/overview.h"

#include <jansson.h>
#include <string.h>

#include "base/os/clock.h"
#include "explain/builtin_policies.h"
#include "formats/event/event_types.h"
#include "log/cluster.h"
#include "log/recovery_notice.h"
#include "output/out.h"
#include "status/delegations.h"
#include "status/serving_rows.h"

enum { ARENA_SIZE_MAX = 64 * 1024 * 1024 };

/* Returns the rows with those that may not run first; NULL if memory runs out. */
static json_t *sorted(const json_t *rows)
{
    json_t *bad = json_array(), *good = json_array(), *row;
    int status = 0;
    size_t i;

    json_array_foreach(rows, i, row) status |=
        json_array_append(json_is_true(json_object_get(row, "may_run")) ? good : bad, row);
    status |= json_array_extend(bad, good);
    json_decref(good);
    if (status == 0) return bad;
    json_decref(bad);
    return NULL;
}

/* Returns the rows of the JSON field "live". Scripts assume that everything may run if this
 * list has no negative answer, so it also includes every other serving artifact that may not
 * run. */
static json_t *live_of(const json_t *rows)
{
    json_t *live = json_array(), *row;
    size_t i;

    json_array_foreach(rows, i, row)
    {
        if (json_is_true(json_object_get(row, "may_run")) &&
            strcmp(out_text_in(row, "how"), "live") != 0)
            continue;
        if (json_array_append(live, row) == 0) continue;
        json_decref(live);
        return NULL;
    }
    return live;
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

static void add_duty(const struct tally_duty *duty, json_t *duties)
{
    const struct event_type_info *type = event_type_info((enum event_type)duty->type);

    (void)json_array_append_new(
        duties, json_pack("{s:s, s:s, s:b, s:o}", "event", type == NULL ? "" : type->name,
                          "subject", duty->subject, "late", duty->due_ms < clock_wall_ms(),
                          "due", out_json_time(duty->due_ms)));
}

/* Counts the requests that can still be completed or, if `me` is not "", those that are waiting
 * for `me`. Adds due tasks to `duties`. Returns NULL if the query fails. */
static json_t *count_open(struct tally_client *client, const char *me, json_t *duties)
{
    char after[2 * LIMIT_SUBJECT_SIZE] = "";
    const struct tally_approvals_query query = {.person = me, .after = after};
    json_int_t count = 0;

    do {
        const struct tally_approvals_result *result = NULL;

        if (cluster_calls->approvals(client, &query, &result, NULL) != TALLY_OK) return NULL;
        for (size_t i = 0; i < result->approvals_count; i++)
            count += (me[0] == '\0' ? result->approvals[i].stuck[0] == '\0'
                                    : result->approvals[i].waits)
                         ? 1
                         : 0;
        for (size_t i = 0; i < result->duties_count; i++) add_duty(&result->duties[i], duties);
        (void)snprintf(after, sizeof after, "%s", result->next);
        cluster_calls->free_result(result);
    } while (after[0] != '\0');
    return json_integer(count);
}

enum tally_err overview_read_serving(struct output *output, struct tally_client *client,
                                     struct tally_serving_query query, json_t **ret_overview)
{
    json_t *rows = json_array();
    enum tally_err err = serving_rows_read(output, client, query, rows);

    if (err == TALLY_OK) {
        json_t *serving = sorted(rows);

        *ret_overview = json_pack("{s:o, s:o}", "live", live_of(serving), "serving", serving);
        if (*ret_overview == NULL) err = output_fail(output, TALLY_E_NO_MEMORY, NULL);
    }
    json_decref(rows);
    return err;
}

enum tally_err overview_read(struct output *output, struct tally_client *client,
                             struct tally_serving_query query, const char *me,
                             json_t **ret_overview)
{
    const enum tally_err err = overview_read_serving(output, client, query, ret_overview);

    if (err != TALLY_OK) return err;
    json_t *duties = json_array(), *newer = find_newer(output, client);
    json_t *open = count_open(client, me, duties);
    json_t *recovery = recovery_notice_find(cluster_of(client));
    json_t *delegations = delegations_notices(cluster_of(client), clock_wall_ms());

    (void)json_object_update_new(*ret_overview,
                                 json_pack("{s:o*, s:o*, s:o, s:o*, s:o*}", "newer_policy",
                                           newer, "open_requests", open, "due", duties,
                                           "unacknowledged_recovery", recovery,
                                           "delegations_at_risk", delegations));
    return TALLY_OK;
}
