#include "client/read/undoing.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/rivals.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/json/event_json.h"

/* Returns the type, other than a correction, that can give the permission back although the
 * stop's lookups find nothing new to stop; or 0. */
static uint32_t opposite_of(enum event_type stop)
{
    switch (stop) {
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
        return EVENT_STAGE_TRANSITIONED;
    case EVENT_ATTESTATION_ATTACHED:
        return EVENT_ATTESTATION_RETRACTED;
    case EVENT_DATASET_QUARANTINED:
        return EVENT_DATASET_RELEASED;
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return EVENT_DEPLOYMENT_ACTIVATED;
    case EVENT_EVALUATION_RECORDED:
        return EVENT_EVALUATION_RETRACTED;
    case EVENT_HOLD_PLACED:
        return EVENT_HOLD_RELEASED;
    case EVENT_INCIDENT_OPENED:
        return EVENT_INCIDENT_CLOSED;
    case EVENT_PRINCIPAL_SUSPENDED:
        return EVENT_PRINCIPAL_REINSTATED;
    case EVENT_READER_REVOKED:
        return EVENT_READING_CHANGED;
    case EVENT_ROLE_REVOKED:
        return EVENT_ROLE_GRANTED;
    case EVENT_VERSION_QUARANTINED:
        return EVENT_VERSION_RELEASED;
    default:
        return 0;
    }
}

/* Can a later event of the stop's own type replace it? A rollback undoes another only if it
 * restores what that one replaced. */
static bool may_replace(const struct event *later, const struct event *stop)
{
    switch (stop->type) {
    case EVENT_ATTESTATION_ATTACHED:
        return later->judged.kind == stop->judged.kind;
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return hash_equal(&later->deployment.to_root, &stop->deployment.manifest_root);
    case EVENT_EVALUATION_RECORDED:
        return !stop_is_stated(later) && later->judged.kind == stop->judged.kind &&
               strcmp(later->judged.suite, stop->judged.suite) == 0;
    case EVENT_MONITORING_REPORTED:
        return later->monitoring.kind == stop->monitoring.kind &&
               (strcmp(later->subject, stop->subject) == 0 ||
                hash_equal(&later->monitoring.manifest_root, &stop->monitoring.manifest_root));
    default:
        return stop->type == EVENT_BASE_MODEL_STATUS;
    }
}

/* Ends the scan with TALLY_E_CONFLICT, which a read of the log does not return. */
static enum tally_err note_undoing(void *context, const struct history_event *later)
{
    const struct event *stop = context;

    if (later->event.type != stop->type) return TALLY_E_CONFLICT;
    return may_replace(&later->event, stop) ? TALLY_E_CONFLICT : TALLY_OK;
}

/* The same for an event that has made the artifact of a retired deployment live again. */
static enum tally_err note_return(void *context, const struct history_event *item)
{
    const struct tally_hash *root = context;
    const struct event *later = &item->event;
    const bool activates = later->type == EVENT_DEPLOYMENT_ACTIVATED &&
                           hash_equal(&later->deployment.manifest_root, root);
    const bool restores = later->type == EVENT_DEPLOYMENT_ROLLED_BACK &&
                          hash_equal(&later->deployment.to_root, root);

    return activates || restores ? TALLY_E_CONFLICT : TALLY_OK;
}

enum tally_err stop_find_undoing(struct cluster cluster, const struct event *stop,
                                 uint64_t index, bool looked_up, struct tally_diag *diag)
{
    const bool is_result =
        stop->type == EVENT_EVALUATION_RECORDED || stop->type == EVENT_ATTESTATION_ATTACHED;
    /* A pass of a copy, under any name, can clear a failure, and a report from another
     * endpoint can end a breach. */
    const bool anywhere =
        (is_result && stop_is_stated(stop)) || stop->type == EVENT_MONITORING_REPORTED;
    const struct tally_log_query later[] = {
        {.from = index + 1, .subject = stop->subject, .type = opposite_of(stop->type)},
        {.from = index + 1, .subject = stop->subject, .type = EVENT_CORRECTION_RECORDED},
        {.from = index + 1, .subject = anywhere ? NULL : stop->subject, .type = stop->type},
    };
    enum tally_err err = TALLY_OK;

    if (stop->type == EVENT_DEPLOYMENT_RETIRED && !looked_up)
        err = history_scan_query(
            cluster, &(struct tally_log_query){.from = index + 1, .subject = stop->subject},
            note_return, (void *)&stop->deployment.manifest_root, diag);
    for (size_t i = 0; i < COUNT(later) && err == TALLY_OK; i++)
        if (later[i].type != 0)
            err = history_scan_query(cluster, &later[i], note_undoing, (void *)stop, diag);
    return err;
}

/* Returns TALLY_E_CONFLICT if the result, with a new id, would be a failure or a breach. */
static enum tally_err predict_miss(struct cluster cluster, const struct event *result,
                                   struct arena *arena, struct tally_diag *diag)
{
    const struct draft_fill fill = {.time_ms = clock_wall_ms()};
    const struct tally_ask_result *asked = NULL;
    json_t *draft = event_json_tree(result->bytes, arena);
    struct bytes event = {0};

    if (draft == NULL) return TALLY_E_NO_MEMORY;
    (void)json_object_del(draft, "event_id");
    (void)json_object_del(draft, "claimed_time_ms");
    enum tally_err err = draft_encode(draft, &fill, arena, &event, diag);

    json_decref(draft);
    if (err == TALLY_OK) err = cluster_foresee(cluster, event, false, &asked, diag);
    if (err != TALLY_OK) return err;
    const bool fails =
        text_same(asked->miss, MISS_KIND_FAILURE) || text_same(asked->miss, MISS_KIND_BREACH);

    cluster.calls->free_result(asked);
    return fails ? TALLY_E_CONFLICT : TALLY_OK;
}

/* Returns TALLY_E_CONFLICT if the evaluation is a failure that has ended, or may be a miss that
 * a better result has replaced. */
static enum tally_err check_listed(struct cluster cluster, const struct event *result,
                                   uint64_t index, struct arena *arena, bool *ret_listed,
                                   struct tally_diag *diag)
{
    const struct tally_approvals_query query = {.version = result->subject};
    const struct tally_approvals_result *version = NULL;
    struct rivals rivals = {0};
    bool failed = false, ended = false;
    enum tally_err err = cluster.calls->approvals(cluster.client, &query, &version, diag);

    *ret_listed = false;
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < version->judged_count && !*ret_listed; i++) {
        const struct tally_version_result *judged = &version->judged[i];

        *ret_listed = judged->index == index;
        failed = *ret_listed && strcmp(judged->outcome, "failed") == 0;
        ended = failed && !judged->blocks;
    }
    if (!failed) err = rivals_find(cluster, result, version, index, arena, &rivals, diag);
    cluster.calls->free_result(version);
    return ended || rivals.better != 0 ? TALLY_E_CONFLICT : err;
}

enum tally_err stop_find_ended_miss(struct cluster cluster, const struct event *result,
                                    uint64_t index, struct arena *arena,
                                    struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;
    bool listed = false;

    if (result->type == EVENT_EVALUATION_RECORDED)
        err = check_listed(cluster, result, index, arena, &listed, diag);
    if (err != TALLY_OK || listed) return err;
    /* A node lists no report, no retracted result, and below feature level 5 no result at all.
     * Most of them are good, which one dry run shows without a search. */
    err = predict_miss(cluster, result, arena, diag);
    if (err == TALLY_OK) return TALLY_OK;
    const enum tally_err undone = stop_find_undoing(cluster, result, index, false, diag);

    return undone == TALLY_E_CONFLICT ? err : undone;
}

/* Ends the scan with TALLY_E_CONFLICT, unless the stop revokes another role. */
static enum tally_err note_stop(void *context, const struct history_event *item)
{
    const struct event *permission = context, *stop = &item->event;

    if (stop->type == EVENT_ROLE_REVOKED &&
        !(text_same(stop->role.role, permission->role.role) &&
          text_same(stop->role.scope, permission->role.scope)))
        return TALLY_OK;
    return TALLY_E_CONFLICT;
}

enum tally_err permission_find_undoing(struct cluster cluster, const struct event *permission,
                                       uint64_t index, struct tally_diag *diag)
{
    static const enum event_type stops[] = {EVENT_DATASET_QUARANTINED,
                                            EVENT_PRINCIPAL_SUSPENDED, EVENT_ROLE_REVOKED,
                                            EVENT_VERSION_QUARANTINED};

    for (size_t i = 0; i < COUNT(stops); i++) {
        const struct tally_log_query later = {
            .from = index + 1, .subject = permission->subject, .type = stops[i]};

        if (opposite_of(stops[i]) == permission->type)
            return history_scan_query(cluster, &later, note_stop, (void *)permission, diag);
    }
    return TALLY_OK;
}
