/* This file follows the changes that the rules make to the observations of an endpoint
 * (governance/rules/release/endpoints.c). Each artifact has a list of the times at which its
 * state changed. A backdated observation replaces the end of that list, so an event takes
 * constant time on average, apart from a walk over the observations of its endpoint.
 *
 * No record says that an observation is overdue. The list of a running artifact therefore ends
 * with that change in the future, and each renewal replaces it. */
#include "ledger/views/observed_periods.h"

#include <stdio.h>

#include "base/limits.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_terms.h"
#include "governance/state/serving.h"

enum observed_state {
    STATE_UNOBSERVED,
    STATE_RUNNING,
    STATE_LATE,
    STATE_STOPPED,
    STATE_OVERDUE,
};

struct observed_change {
    enum observed_state state;
    struct service_record from; /* its time can be one that the record states */
    uint64_t confirmed_ms;      /* of the artifact at that record */
};

struct observation {
    struct observed_artifact *artifact;
    char replica[LIMIT_SUBJECT_SIZE + 1]; /* "": it names none */
    struct observed_claim claim;
    struct observed_last last; /* unlike the claim, it outlasts a displacement */
    struct observation *next;
};

struct observed_endpoint {
    struct observation *oldest;
    struct observed_artifact *present;
    MAP_OF(struct observed_artifact) artifacts; /* by manifest root in hexadecimal */
};

/* One event, and where it applies. */
struct step {
    struct observed_periods *periods;
    struct observed_endpoint *endpoint;
    struct service_record record;
    uint64_t stated_ms; /* never later than the record */
};

/* ---- the states of an artifact ---- */

static enum observed_state state_of(const struct observed_artifact *artifact)
{
    const uint32_t count = artifact->changes_count;

    return count == 0 ? STATE_UNOBSERVED : artifact->changes[count - 1].state;
}

/* The state replaces whatever was known about the time from `from_ms` on. */
static enum tally_err set_state(const struct step *step, struct observed_artifact *artifact,
                                enum observed_state state, uint64_t from_ms)
{
    const struct observed_change change = {
        state, {step->record.index, from_ms}, artifact->last.confirmed_ms};
    uint32_t *count = &artifact->changes_count;

    while (*count > 0 && artifact->changes[*count - 1].from.time_ms >= from_ms) --*count;
    if (state_of(artifact) == state) return TALLY_OK;
    /* A list that was shortened still has its capacity, and must not grow a second time. */
    if (*count < artifact->changes_capacity) {
        artifact->changes[(*count)++] = change;
        return TALLY_OK;
    }
    const enum tally_err err =
        ARENA_APPEND(step->periods->arena, artifact->changes, *count, change);

    artifact->changes_capacity = *count;
    return err;
}

/* Call it when the last observation of an artifact has ended. */
static enum tally_err end_running(const struct step *step, struct observed_artifact *artifact)
{
    const uint64_t now_ms = step->record.time_ms;
    const enum observed_state next =
        artifact->has_unreported_end ? STATE_UNOBSERVED : STATE_STOPPED;
    /* A late stop disputes running time, and must not turn silence into that. */
    const bool was_silent =
        state_of(artifact) == STATE_OVERDUE &&
        artifact->changes[artifact->changes_count - 1].from.time_ms < now_ms;
    enum tally_err err = TALLY_OK;

    artifact->has_unreported_end = false;
    if (next == STATE_STOPPED && !was_silent && artifact->stated_ms + OBSERVED_LATE_MS < now_ms)
        err = set_state(step, artifact, STATE_LATE, artifact->stated_ms);
    return err == TALLY_OK ? set_state(step, artifact, next, now_ms) : err;
}

/* Call it after each event of an endpoint at which the artifact has an observation. */
static enum tally_err await_renewal(const struct step *step, struct observed_artifact *artifact)
{
    const uint64_t now_ms = step->record.time_ms, due_ms = artifact->last.overdue_from_ms;

    if (step->periods->lacks_renewals) return TALLY_OK;
    if (due_ms <= now_ms) return set_state(step, artifact, STATE_OVERDUE, now_ms);
    TRY(set_state(step, artifact, STATE_RUNNING, now_ms));
    return due_ms == UINT64_MAX ? TALLY_OK : set_state(step, artifact, STATE_OVERDUE, due_ms);
}

/* ---- the observations of an endpoint ---- */

enum ending { ENDING_REPORTED, ENDING_UNREPORTED, ENDING_MERGED };

bool observed_is_renewal(const struct event_deployment *observation)
{
    return observation->gate_mode != 0 && !observation->stopped;
}

static void announce_end(const struct step *step, const struct observation *ended)
{
    const struct observed_periods *periods = step->periods;

    if (periods->on_end != NULL)
        periods->on_end(periods->context, ended->replica, &ended->claim, step->record.time_ms);
}

/* Removes the observations of a replica that have this root; NULL matches any. */
static void remove_observations(const struct step *step, const struct tally_hash *root,
                                const char *replica, enum ending ending)
{
    for (struct observation **at = &step->endpoint->oldest; *at != NULL;) {
        struct observation *each = *at;
        struct observed_artifact *artifact = each->artifact;

        if (!text_same(each->replica, replica) ||
            (root != NULL && !hash_equal(root, &artifact->root))) {
            at = &each->next;
            continue;
        }
        announce_end(step, each);
        artifact->observations_count--;
        artifact->has_unreported_end |= ending == ENDING_UNREPORTED;
        if (ending != ENDING_MERGED)
            artifact->stated_ms = max_u64(artifact->stated_ms, step->stated_ms);
        *at = each->next;
        each->next = step->periods->unused;
        step->periods->unused = each;
    }
}

static enum tally_err append_observation(const struct step *step, const struct event *event)
{
    const struct event_deployment *payload = &event->deployment;
    struct observed_periods *periods = step->periods;
    struct observed_endpoint *endpoint = step->endpoint;
    struct observed_artifact *artifact =
        MAP_PUT(periods->arena, &endpoint->artifacts, OUT_HEX(payload->manifest_root.bytes));
    struct observation *added = periods->unused, **last = &endpoint->oldest;

    if (added == NULL) added = arena_zalloc(periods->arena, 1, sizeof *added);
    if (artifact == NULL || added == NULL) return TALLY_E_NO_MEMORY;
    periods->unused = added->next;
    *added = (struct observation){.artifact = artifact,
                                  .claim = observed_claim_of(event, step->record.time_ms)};
    added->last = observed_last_of(&added->claim);
    (void)snprintf(added->replica, sizeof added->replica, "%s", payload->replica);
    while (*last != NULL) last = &(*last)->next;
    *last = added;

    artifact->root = payload->manifest_root;
    artifact->observations_count++;
    artifact->stated_ms = max_u64(artifact->stated_ms, step->stated_ms);
    if (!artifact->is_present) {
        artifact->is_present = true;
        artifact->next = endpoint->present;
        endpoint->present = artifact;
    }
    return set_state(step, artifact, STATE_RUNNING, step->stated_ms);
}

/* Returns the oldest displaced observation, or the oldest other one, if there are too many of
 * them. Below feature level 7, the rules deny an observation that would be one too many. */
static struct observation *find_excess(const struct observed_endpoint *endpoint, bool displaced)
{
    struct observation *oldest = NULL;
    uint32_t count = 0;

    for (struct observation *each = endpoint->oldest; each != NULL; each = each->next) {
        if (text_same(each->replica, REPLICA_DISPLACED) != displaced) continue;
        if (count++ == 0) oldest = each;
    }
    return count > OBSERVATIONS_MAX ? oldest : NULL;
}

static void displace_excess(const struct step *step)
{
    struct observation *excess = find_excess(step->endpoint, false);

    if (excess != NULL) {
        remove_observations(step, &excess->artifact->root, REPLICA_DISPLACED, ENDING_MERGED);
        announce_end(step, excess);
        excess->claim = (struct observed_claim){.time_ms = step->record.time_ms};
        (void)snprintf(excess->replica, sizeof excess->replica, "%s", REPLICA_DISPLACED);
    }
    excess = find_excess(step->endpoint, true);
    if (excess != NULL)
        remove_observations(step, &excess->artifact->root, REPLICA_DISPLACED,
                            ENDING_UNREPORTED);
}

static enum tally_err observe(const struct step *step, const struct event *event)
{
    const struct event_deployment *payload = &event->deployment;
    const struct tally_hash *root = &payload->manifest_root;

    remove_observations(step, event_ends_all(payload) ? NULL : root, payload->replica,
                        ENDING_REPORTED);
    if (payload->stopped) return TALLY_OK;
    const enum tally_err err = append_observation(step, event);

    displace_excess(step);
    return err;
}

/* An earlier stop says nothing about the replicas of a new deployment. */
static enum tally_err outdate_stop(const struct step *step, const struct event *event)
{
    const struct tally_hash *root = event->type == EVENT_DEPLOYMENT_STARTED
                                        ? &event->deployment.manifest_root
                                        : service_made_live(event);
    struct observed_artifact *artifact =
        root == NULL ? NULL : MAP_GET(&step->endpoint->artifacts, OUT_HEX(root->bytes));

    if (artifact == NULL || state_of(artifact) != STATE_STOPPED) return TALLY_OK;
    return set_state(step, artifact, STATE_UNOBSERVED, step->record.time_ms);
}

/* A deployment event discards only observations that name no replica. */
static enum tally_err deploy(const struct step *step, const struct event *event)
{
    struct service_periods *deployments = &step->periods->deployments;
    const bool had_one = service_periods_live(deployments, event->subject).count == 1;
    const enum tally_err err = service_periods_add(deployments, step->record, event);

    if (service_replaces_all(event)) {
        remove_observations(step, NULL, "", ENDING_UNREPORTED);
    } else if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK ||
               event->type == EVENT_DEPLOYMENT_RETIRED) {
        const bool ends_all = had_one && deployments->last.ended.count > 0;

        remove_observations(step, ends_all ? NULL : &event->deployment.manifest_root, "",
                            ENDING_UNREPORTED);
    }
    return err == TALLY_OK ? outdate_stop(step, event) : err;
}

/* Removes the artifacts whose last observation ended with the previous event. */
static void prune_present(struct observed_endpoint *endpoint)
{
    for (struct observed_artifact **at = &endpoint->present; *at != NULL;) {
        struct observed_artifact *artifact = *at;

        artifact->is_present = artifact->observations_count > 0;
        if (artifact->is_present)
            at = &artifact->next;
        else
            *at = artifact->next;
    }
}

static void update_last(struct observed_endpoint *endpoint)
{
    for (struct observed_artifact *each = endpoint->present; each != NULL; each = each->next)
        each->last = (struct observed_last){.confirmed_ms = 0};
    for (const struct observation *each = endpoint->oldest; each != NULL; each = each->next)
        each->artifact->last = observed_last_join(each->artifact->last, each->last);
}

enum tally_err observed_periods_add(struct observed_periods *periods,
                                    struct service_record record, const struct event *event)
{
    const bool is_observation = event->type == EVENT_DEPLOYMENT_OBSERVED;

    if (!is_observation && !service_is_deployment(event->type)) return TALLY_OK;
    struct observed_endpoint **slot =
        MAP_PUT(periods->arena, &periods->endpoints, event->subject);

    if (slot != NULL && *slot == NULL) *slot = arena_zalloc(periods->arena, 1, sizeof **slot);
    if (slot == NULL || *slot == NULL) return TALLY_E_NO_MEMORY;
    struct step step = {periods, *slot, record, record.time_ms};

    if (is_observation && event->deployment.observed_ms != 0)
        step.stated_ms = min_u64(step.stated_ms, event->deployment.observed_ms);
    periods->deployments.arena = periods->arena;
    prune_present(step.endpoint);
    enum tally_err err = is_observation ? observe(&step, event) : deploy(&step, event);

    periods->endpoint = map_key(slot);
    periods->present = step.endpoint->present;
    update_last(step.endpoint);
    for (struct observed_artifact *each = periods->present; each != NULL && err == TALLY_OK;
         each = each->next)
        err = each->observations_count == 0 ? end_running(&step, each)
                                            : await_renewal(&step, each);
    return err;
}

/* ---- questions ---- */

void observed_periods_each(const struct observed_periods *periods, const char *endpoint,
                           observed_visit *visit, void *context, uint64_t until_ms)
{
    struct observed_endpoint **place = MAP_GET(&periods->endpoints, endpoint);

    if (place == NULL) return;
    for (const struct observation *each = (*place)->oldest; each != NULL; each = each->next)
        visit(context, each->replica, &each->claim, until_ms);
}

static const struct observed_artifact *find_artifact(const struct observed_periods *periods,
                                                     const char *endpoint,
                                                     const struct tally_hash *root)
{
    struct observed_endpoint **place =
        endpoint == NULL ? NULL : MAP_GET(&periods->endpoints, endpoint);

    return place == NULL ? NULL : MAP_GET(&(*place)->artifacts, OUT_HEX(root->bytes));
}

struct observed_last observed_periods_last(const struct observed_periods *periods,
                                           const char *endpoint, const struct tally_hash *root)
{
    const struct observed_artifact *artifact = find_artifact(periods, endpoint, root);

    return artifact == NULL ? (struct observed_last){.confirmed_ms = 0} : artifact->last;
}

/* Returns the position of the change that is in effect at a time, or 0 if none is yet. */
static uint32_t find_change(const struct observed_artifact *artifact, uint64_t time_ms)
{
    uint32_t low = 0, high = artifact->changes_count;

    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;

        if (artifact->changes[middle].from.time_ms <= time_ms)
            low = middle;
        else
            high = middle;
    }
    return low;
}

struct observed_time observed_periods_time(const struct observed_periods *periods,
                                           const char *endpoint, const struct tally_hash *root,
                                           uint64_t from_ms, uint64_t until_ms)
{
    if (from_ms >= until_ms) return (struct observed_time){.running_ms = 0};
    struct observed_time time = {.unobserved_ms = until_ms - from_ms};
    const struct observed_artifact *artifact = find_artifact(periods, endpoint, root);

    if (artifact == NULL) return time;
    for (uint32_t i = find_change(artifact, from_ms); i < artifact->changes_count; i++) {
        const struct observed_change *change = &artifact->changes[i];

        if (change->from.time_ms >= until_ms) break;
        const uint64_t next_ms =
            i + 1 < artifact->changes_count ? change[1].from.time_ms : UINT64_MAX;
        const uint64_t ms = min_u64(next_ms, until_ms) - max_u64(change->from.time_ms, from_ms);

        if (change->state == STATE_UNOBSERVED) continue;
        if (change->state == STATE_OVERDUE) {
            time.overdue_ms += ms;
            time.silence = (struct observed_last){change->confirmed_ms, change->from.time_ms};
            continue;
        }
        time.unobserved_ms -= ms;
        if (change->state != STATE_STOPPED) {
            time.running_ms += ms;
            if (change->state == STATE_LATE) time.late_ms += ms;
            continue;
        }
        if (time.stopped_ms == 0) time.stop = change->from;
        time.stopped_ms += ms;
    }
    return time;
}

void observed_time_add(struct observed_time *sum, struct observed_time part)
{
    if (part.stopped_ms > 0 && (sum->stopped_ms == 0 || part.stop.index < sum->stop.index))
        sum->stop = part.stop;
    sum->running_ms += part.running_ms;
    sum->stopped_ms += part.stopped_ms;
    sum->unobserved_ms += part.unobserved_ms;
    sum->late_ms += part.late_ms;
    sum->overdue_ms += part.overdue_ms;
    sum->silence = observed_last_join(sum->silence, part.silence);
}
