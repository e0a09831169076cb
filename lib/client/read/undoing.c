#include "client/read/undoing.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/rivals.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"

/* The types, other than a correction, that can give a permission back although the stop's
 * lookups find nothing new to stop. Both events have the same subject. */
static const struct opposite {
    enum event_type stop, permission;
} opposites[] = {
    {EVENT_ALIAS_REMOVED, EVENT_ALIAS_SET},
    {EVENT_APPROVAL_REJECTED, EVENT_STAGE_TRANSITIONED},
    {EVENT_APPROVAL_WITHDRAWN, EVENT_APPROVAL_GRANTED},
    {EVENT_APPROVAL_WITHDRAWN, EVENT_APPROVAL_REQUESTED},
    {EVENT_APPROVAL_WITHDRAWN, EVENT_STAGE_TRANSITIONED},
    {EVENT_ATTESTATION_ATTACHED, EVENT_ATTESTATION_RETRACTED},
    {EVENT_DATASET_QUARANTINED, EVENT_DATASET_RELEASED},
    {EVENT_DELEGATION_REVOKED, EVENT_DELEGATION_GRANTED},
    {EVENT_DEPLOYMENT_FAILED, EVENT_DEPLOYMENT_ACTIVATED},
    {EVENT_DEPLOYMENT_ROLLED_BACK, EVENT_DEPLOYMENT_ACTIVATED},
    {EVENT_EVALUATION_RECORDED, EVENT_EVALUATION_RETRACTED},
    {EVENT_HOLD_PLACED, EVENT_HOLD_RELEASED},
    {EVENT_INCIDENT_OPENED, EVENT_INCIDENT_CLOSED},
    {EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED},
    {EVENT_READER_REVOKED, EVENT_READING_CHANGED},
    {EVENT_ROLE_REVOKED, EVENT_ROLE_GRANTED},
    {EVENT_VERSION_QUARANTINED, EVENT_VERSION_RELEASED},
};

/* Can a later event of an opposite type, or a correction, concern what the stop has ended? */
static bool may_give_back(const struct event *later, const struct event *stop)
{
    switch (later->type) {
    case EVENT_ALIAS_SET:
        return text_same(later->alias.alias, stop->alias.alias) &&
               strcmp(later->environment, stop->environment) == 0;
    case EVENT_APPROVAL_GRANTED:
    case EVENT_APPROVAL_REQUESTED:
        return text_same(later->actor, stop->actor);
    case EVENT_CORRECTION_RECORDED: /* the subject of an alias also covers all its versions */
        return stop->type != EVENT_ALIAS_REMOVED;
    case EVENT_ROLE_GRANTED:
        return text_same(later->role.role, stop->role.role);
    default:
        return true;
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

/* A subject can have several quarantines, and a release or an override names the one that it
 * ends. A repetition by the same actor can take the place of the first. */
static bool may_end_quarantine(const struct event *later, const struct event *quarantine)
{
    const struct event_ref *corrects = event_ref(later, REL_CORRECTS);

    if (event_releases(later))
        return hash_equal(&later->bytes_changed.quarantine, &quarantine->hash);
    if (event_quarantines(later))
        return strcmp(later->actor, quarantine->actor) == 0 &&
               later->bytes_changed.cause == quarantine->bytes_changed.cause;
    return event_retracts_registration(later) ||
           (corrects != NULL && hash_equal(&corrects->event_hash, &quarantine->hash));
}

/* Ends the scan with TALLY_E_CONFLICT, which a read of the log does not return. */
static enum tally_err note_undoing(void *context, const struct history_event *later)
{
    const struct event *stop = context;
    const bool may_undo = event_quarantines(stop) ? may_end_quarantine(&later->event, stop)
                          : later->event.type == stop->type
                              ? may_replace(&later->event, stop)
                              : may_give_back(&later->event, stop);

    return may_undo ? TALLY_E_CONFLICT : TALLY_OK;
}

/* The same for a new approval of an artifact that a rollback has stopped. */
static enum tally_err note_approval(void *root, const struct history_event *item)
{
    return hash_equal(&item->event.transition.manifest_root, root) ? TALLY_E_CONFLICT
                                                                   : TALLY_OK;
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
    struct tally_log_query later = {.from = index + 1, .subject = stop->subject};

    if (stop->type == EVENT_DEPLOYMENT_RETIRED && !looked_up)
        TRY(history_scan_query(cluster, &later, note_return,
                               (void *)&stop->deployment.manifest_root, diag));
    if (event_rolls_back_for_harm(stop))
        TRY(history_scan_query(
            cluster,
            &(struct tally_log_query){.from = index + 1, .type = EVENT_STAGE_TRANSITIONED},
            note_approval, (void *)&stop->deployment.manifest_root, diag));
    for (size_t i = 0; i < COUNT(opposites); i++) {
        if (opposites[i].stop != stop->type) continue;
        later.type = opposites[i].permission;
        TRY(history_scan_query(cluster, &later, note_undoing, (void *)stop, diag));
    }
    later.type = EVENT_CORRECTION_RECORDED;
    TRY(history_scan_query(cluster, &later, note_undoing, (void *)stop, diag));
    later.type = stop->type;
    if (anywhere) later.subject = NULL;
    return history_scan_query(cluster, &later, note_undoing, (void *)stop, diag);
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

enum tally_err stop_find_end(struct cluster cluster, const struct event *event, uint64_t index,
                             struct arena *arena, struct tally_diag *diag)
{
    if (!stop_must_stand(event)) return TALLY_OK;
    return stop_is_stated(event) ? stop_find_undoing(cluster, event, index, false, diag)
                                 : stop_find_ended_miss(cluster, event, index, arena, diag);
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
    static const struct opposite pairs[] = {
        {EVENT_DATASET_QUARANTINED, EVENT_DATASET_RELEASED},
        {EVENT_PRINCIPAL_SUSPENDED, EVENT_PRINCIPAL_REINSTATED},
        {EVENT_ROLE_REVOKED, EVENT_ROLE_GRANTED},
        {EVENT_VERSION_QUARANTINED, EVENT_VERSION_RELEASED},
    };

    for (size_t i = 0; i < COUNT(pairs); i++) {
        const struct tally_log_query later = {
            .from = index + 1, .subject = permission->subject, .type = pairs[i].stop};

        if (pairs[i].permission == permission->type)
            return history_scan_query(cluster, &later, note_stop, (void *)permission, diag);
    }
    return TALLY_OK;
}
