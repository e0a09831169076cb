#include "governance/rules/ingress.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "formats/event/outcome.h"
#include "formats/event/prompts.h"
#include "governance/rules/people/roots.h"
#include "governance/state/governance.h"
#include "governance/state/subject.h"

/* ---- authentication ---- */

/* Check that the required principals signed the event, with the required meaning. */
static enum tally_err event_authentic(const struct entries *entries, const struct event *event,
                                      const struct batch *batch, const struct ledger_key *keys)
{
    const uint8_t meaning = event_actor_meaning(event->type);
    uint32_t by_actor = 0, by_other = 0;

    for (uint32_t i = 0; i < batch->signers_count; i++) {
        if (strcmp(keys[i].principal, event->actor) == 0 &&
            batch->signers[i].meaning == meaning) {
            by_actor++;
        }
        if (strcmp(keys[i].principal, event->on_behalf_of) == 0) by_other++;
    }
    if (by_actor != 1)
        return fail(entries->diag, TALLY_E_SIGNERS,
                    "the actor %s must sign exactly once, with one of its own keys and the "
                    "meaning '%s'",
                    event->actor, event_meaning_name(meaning));
    if (event->on_behalf_of[0] != '\0' && by_other == 0)
        return fail(entries->diag, TALLY_E_SIGNERS,
                    "the event is on behalf of %s, but that principal has not signed it",
                    event->on_behalf_of);
    return TALLY_OK;
}

/* Root keys have no principal. */
static enum tally_err all_by_roots(const struct entries *entries, const struct batch *batch)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        if (batch->events[i].actor[0] != '\0')
            return fail(entries->diag, TALLY_E_SIGNERS,
                        "the batch mixes events that have an actor with events that have none");
        err = roots_authentic(entries, &batch->events[i], batch);
    }
    return err;
}

/* Does the event use a part of measured results that begins with feature level 4? */
static bool has_new_measurement(const struct event *event)
{
    for (uint32_t i = 0; i < event->metrics.count; i++)
        if (!event_segment_valid(event->metrics.items[i].name) ||
            event->metrics.items[i].group[0] != '\0')
            return true;
    if (event->tool != NULL && event->tool[0] != '\0') return true;
    if (event->type == EVENT_MONITORING_REPORTED)
        return event->monitoring.outcome == METRIC_MEASURED;
    if (event->type != EVENT_EVALUATION_RECORDED) return false;
    return event->judged.verdict == METRIC_MEASURED ||
           !hash_is_zero(&event->judged.report_digest);
}

/* Does it state or demand a number of samples, or name the measured model? */
static bool describes_run(const struct event *event)
{
    for (uint32_t i = 0; event->type == EVENT_RECIPE_PROPOSED && i < event->recipe.suites_count;
         i++)
        if (thresholds_min_samples(&event->recipe.suites[i].thresholds) != 0) return true;
    if (event->metrics.samples != 0) return true;
    return event->measured_model != NULL && event->measured_model[0] != '\0';
}

/* Below feature level 4, recipe/<name> is neither a subject nor a scope. */
static bool mentions_recipes(const struct event *event)
{
    const char *named = "";

    if (event->type == EVENT_ROLE_GRANTED || event->type == EVENT_ROLE_REVOKED)
        named = event->role.scope;
    if (event->type == EVENT_HOLD_PLACED) named = event->hold_placed.scope;
    if (event->type == EVENT_INCIDENT_OPENED) named = event->incident.about;
    return text_is_below(event->subject, "recipe") || text_is_below(named, "recipe") ||
           event_recipe(event) != NULL;
}

static bool states_fairness(const struct event *event)
{
    /* Values of QuarantineCause, DeploymentFault and EndCause in event.proto. */
    enum { QUARANTINE_FAIRNESS = 7, FAULT_FAIRNESS = 7, END_FAIRNESS = 9 };

    switch (event->type) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        return event->bytes_changed.cause == QUARANTINE_FAIRNESS;
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return event->deployment.cause == FAULT_FAIRNESS;
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_REVOKED:
    case EVENT_VERSION_RETIRED:
        return event->bytes_changed.cause == END_FAIRNESS;
    default:
        return false;
    }
}

bool ingress_enrols_typed_key(const struct event *event)
{
    return (event->type == EVENT_KEY_ENROLLED || event->type == EVENT_KEY_ROTATED) &&
           event->key_enrolled.public_key.size > SIGN_PUBLIC_BYTES;
}

static uint32_t key_level(struct bytes key)
{
    if (key.size <= SIGN_PUBLIC_BYTES) return 0;
    return key.data[0] == PUBKEY_PASSKEY_RS256 ? FEATURE_LEVEL(FEATURE_RS256_PASSKEYS)
                                               : FEATURE_LEVEL(FEATURE_TYPED_KEYS);
}

uint32_t ingress_signers_level(const struct batch *batch)
{
    uint32_t level = 0;

    for (uint32_t i = 0; i < batch->signers_count; i++) {
        const uint32_t own = key_level(batch->signers[i].public_key);

        if (own > level) level = own;
    }
    return level;
}

static bool names_generator(const struct event *event)
{
    if (event->type != EVENT_DATASET_REGISTERED) return false;
    for (uint32_t i = 0; i < event->derived_from.count; i++)
        if (event_subject_kind(event->derived_from.items[i], NULL) != SUBJECT_DATASET)
            return true;
    return false;
}

static bool is_about_base_quarantine(const struct event *event)
{
    return event_sets_base_status(event, STATUS_QUARANTINED) ||
           event_sets_base_status(event, STATUS_RELEASED);
}

uint32_t ingress_event_level(const struct event *event)
{
    const struct event_type_info *info = event_type_info(event->type);

    if (is_about_base_quarantine(event)) return FEATURE_LEVEL(FEATURE_BASE_QUARANTINES);
    if (event_checks_data(event)) return FEATURE_LEVEL(FEATURE_INPUT_EVIDENCE);
    if (event->authors.count > 0) return FEATURE_LEVEL(FEATURE_NAMED_AUTHORS);
    if (event->type == EVENT_DEPLOYMENT_OBSERVED &&
        (event->deployment.gate_mode != 0 || event->deployment.renew_within_ms != 0))
        return FEATURE_LEVEL(FEATURE_OBSERVED_GATE_MODE);
    if (event_retracts_registration(event))
        return FEATURE_LEVEL(FEATURE_REGISTRATION_RETRACTION);
    if (event_stated_class(event) != 0) return FEATURE_LEVEL(FEATURE_DATA_CLASSES);
    if (names_generator(event)) return FEATURE_LEVEL(FEATURE_GENERATED_DATA);
    if (event_corrects_registration(event)) return FEATURE_LEVEL(FEATURE_CORRECTIONS);
    if (event->type == EVENT_DATASET_REGISTERED &&
        event->derived_from.count + event->shares_files_with.count > 0)
        return FEATURE_LEVEL(FEATURE_DATA_SET_OVERLAPS);
    if (event_is_hosted(event)) return FEATURE_LEVEL(FEATURE_HOSTED_MODELS);
    if (event_is_prompts(event)) return FEATURE_LEVEL(FEATURE_PROMPT_VERSIONS);
    if (states_fairness(event)) return FEATURE_LEVEL(FEATURE_FAIRNESS_CAUSE);
    if (describes_run(event)) return FEATURE_LEVEL(FEATURE_MEASURED_MODEL);
    if (event->type == EVENT_LEDGER_MEMBER_CHANGED &&
        event->member_changed->action == MEMBER_MOVE)
        return FEATURE_LEVEL(FEATURE_MEMBER_MOVES);
    if (event->type == EVENT_LEDGER_MEMBER_CHANGED &&
        (event->member_changed->new_log_key ||
         sign_key_given(event->member_changed->member.tls_key)))
        return FEATURE_LEVEL(FEATURE_LOG_KEY);
    if (event->type == EVENT_DEPLOYMENT_OBSERVED &&
        (event->deployment.replica[0] != '\0' || event->deployment.stopped))
        return FEATURE_LEVEL(FEATURE_REPLICA_OBSERVATIONS);
    if ((event->type == EVENT_DEPLOYMENT_ACTIVATED ||
         event->type == EVENT_DEPLOYMENT_OBSERVED) &&
        event->deployment.mode != 0)
        return FEATURE_LEVEL(FEATURE_SEVERAL_LIVE_VERSIONS);
    if (ingress_enrols_typed_key(event)) return key_level(event->key_enrolled.public_key);
    if (has_new_measurement(event)) return FEATURE_LEVEL(FEATURE_RESULT_TOOL_AND_REPORT);
    if (mentions_recipes(event)) return FEATURE_LEVEL(FEATURE_RECIPES);
    return info == NULL ? 0 : info->level;
}

/* Does the ledger's feature level support the batch's keys, event types and fields? No level
 * supports appending a recovery. */
static enum tally_err types_known(const struct entries *entries, const struct batch *batch)
{
    uint32_t keys_begin = ingress_signers_level(batch), begins = keys_begin;
    const char *what = "the event";
    struct governance governance;
    enum tally_err err;

    for (uint32_t i = 0; i < batch->events_count; i++) {
        const uint32_t level = ingress_event_level(&batch->events[i]);

        if (batch->events[i].type == EVENT_LEDGER_RECOVERED)
            return fail(entries->diag, TALLY_E_MALFORMED,
                        "a ledger.recovered event cannot be appended to a running ledger; "
                        "repeat 'tally cluster recover' to create the new cluster");
        if (level > begins) begins = level;
        if (states_fairness(&batch->events[i])) what = "the cause 'fairness'";
        if (event_checks_data(&batch->events[i])) what = "a check of a data set";
        if (batch->events[i].authors.count > 0) what = "the field 'authors'";
        if (is_about_base_quarantine(&batch->events[i])) what = "the quarantine of a base";
        if (ingress_enrols_typed_key(&batch->events[i]) && level > keys_begin)
            keys_begin = level;
    }
    if (level_knows(0, begins)) return TALLY_OK;
    err = governance_get(entries, &governance);
    if (err != TALLY_OK || level_knows(governance.level, begins)) return err;
    if (keys_begin == begins)
        what = level_has(begins, FEATURE_RS256_PASSKEYS) ? "an RS256 passkey"
                                                         : "a P-256 key or a passkey";
    return fail(entries->diag, TALLY_E_MALFORMED,
                "%s requires feature level %u, but the ledger is at level %u; see "
                "'tally cluster upgrade'",
                what, (unsigned)begins, (unsigned)governance.level);
}

enum tally_err ingress_client_data(const struct entries *entries, const struct batch *batch)
{
    for (uint32_t i = 0; i < batch->signers_count; i++) {
        struct governance governance;

        if (batch->signers[i].assertion == NULL) continue;
        const enum tally_err err = governance_get(entries, &governance);
        if (err != TALLY_OK) return err;
        const char *fault =
            webauthn_form_fault(batch->signers[i].assertion,
                                level_has(governance.level, FEATURE_CLIENT_DATA_AS_JSON));
        if (fault == NULL) continue;
        return fail(entries->diag, TALLY_E_SIGNATURE,
                    "the passkey's signature is invalid at feature level %u: %s",
                    (unsigned)governance.level, fault);
    }
    return TALLY_OK;
}

enum tally_err ingress_authentic(const struct entries *entries, const struct batch *batch)
{
    struct ledger_key keys[LIMIT_GENESIS_SIGNERS];
    enum tally_err err = types_known(entries, batch);

    ASSERT(batch->signers_count <= LIMIT_GENESIS_SIGNERS);
    if (err == TALLY_OK) err = ingress_client_data(entries, batch);
    if (err != TALLY_OK) return err;
    if (batch->events[0].actor[0] == '\0') return all_by_roots(entries, batch);
    for (uint32_t i = 0; i < batch->signers_count; i++) {
        bool found;

        err = key_get(entries, batch->signers[i].key_id.bytes, &found, &keys[i]);
        if (err != TALLY_OK) return err;
        if (!found) {
            return fail(entries->diag, TALLY_E_UNKNOWN_KEY,
                        "key %s is not enrolled in this ledger",
                        OUT_HEX(batch->signers[i].key_id.bytes));
        }
    }
    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        err = event_authentic(entries, &batch->events[i], batch, keys);
    }
    return err;
}

/* ---- duplicate detection ---- */

static int compare_ids(const void *a, const void *b)
{
    const struct event *x = *(const struct event *const *)a;
    const struct event *y = *(const struct event *const *)b;
    const int order = memcmp(x->id, y->id, sizeof x->id);

    return order != 0 ? order : strcmp(x->actor, y->actor);
}

/* Does the batch use one event id of one actor twice? */
static enum tally_err has_twins(const struct batch *batch, struct arena *arena, bool *ret_twins)
{
    const struct event **sorted;
    uint32_t rising = 1;

    while (rising < batch->events_count &&
           memcmp(batch->events[rising - 1].id, batch->events[rising].id, EVENT_ID_BYTES) < 0) {
        rising++;
    }
    *ret_twins = false;
    if (rising == batch->events_count) return TALLY_OK; /* the usual case */
    sorted = arena_alloc(arena, batch->events_count * sizeof *sorted);
    if (sorted == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < batch->events_count; i++) sorted[i] = &batch->events[i];
    qsort(sorted, batch->events_count, sizeof *sorted, compare_ids);
    for (uint32_t i = 1; i < batch->events_count; i++) {
        if (compare_ids(&sorted[i - 1], &sorted[i]) == 0) *ret_twins = true;
    }
    return TALLY_OK;
}

enum tally_err ingress_known(const struct entries *entries, const struct batch *batch,
                             enum ingress_ids *ret_known)
{
    struct event_id_newest newest = {0};
    uint32_t used = 0, same = 0;
    bool twins;
    enum tally_err err = has_twins(batch, entries->arena, &twins);

    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        struct event_position position = {0};
        bool id_found, hash_found = false;
        uint64_t by_id = 0;

        err = event_id_get(entries, batch->events[i].id, batch->events[i].actor, &newest,
                           &id_found, &by_id);
        if (err != TALLY_OK || !id_found) continue;
        used++;
        err = event_position_get(entries, &batch->events[i].hash, &hash_found, &position);
        if (hash_found && by_id == position.index) same++;
    }
    if (err != TALLY_OK) return err;
    *ret_known = INGRESS_CONFLICT;
    if (used == 0 && !twins) *ret_known = INGRESS_NEW;
    if (same == batch->events_count && !twins) *ret_known = INGRESS_KNOWN;
    if (*ret_known == INGRESS_CONFLICT) {
        tally_diag_set(entries->diag,
                       "%u of the batch's %u event ids are already in use, %u of them by "
                       "identical events%s",
                       (unsigned)used, (unsigned)batch->events_count, (unsigned)same,
                       twins ? "; the batch also contains an id twice" : "");
    }
    return TALLY_OK;
}
