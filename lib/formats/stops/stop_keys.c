#include "formats/stops/stop_keys.h"

#include <string.h>

#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/outcome.h"
#include "formats/record/record.h"

static uint64_t derive_key(uint64_t outer, struct bytes name)
{
    struct hash_state state;
    struct tally_hash hash;
    uint64_t key;

    hash_begin(&state);
    hash_update(&state, &outer, sizeof outer);
    hash_update(&state, name.data, name.size);
    hash_finish(&state, &hash);
    memcpy(&key, hash.bytes, sizeof key);
    return key;
}

uint64_t stop_key(struct bytes name)
{
    return derive_key(STOP_KEY_ALL, name);
}

uint64_t stop_key_within(uint64_t outer, const char *name)
{
    return derive_key(outer, text_bytes(name));
}

uint64_t stop_key_strict(uint64_t key)
{
    return stop_key_within(key, "/strict");
}

/* The artifact that a stop names beside its subject. Other subjects can have the same one. */
static const struct tally_hash *stopped_root(const struct event *event)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_DATASET_CONSENT_WITHDRAWN:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RETIRED:
    case EVENT_VERSION_REVOKED:
        return &event->bytes_changed.manifest_root;
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
        return &event->transition.manifest_root;
    case EVENT_ATTESTATION_ATTACHED:
    case EVENT_EVALUATION_RECORDED:
        return &event->judged.manifest_root;
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_RETIRED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return &event->deployment.manifest_root;
    case EVENT_MONITORING_REPORTED:
        return &event->monitoring.manifest_root;
    default:
        return NULL;
    }
}

/* These stops concern many artifacts or are frequent, and can only cause a warning. */
static bool only_warns(const struct event *event)
{
    if (event_rolls_back_for_harm(event)) return false;
    return event->type == EVENT_INCIDENT_OPENED || event->type == EVENT_RECIPE_WITHDRAWN ||
           text_begins(event->subject, "endpoint/");
}

static enum tally_err remember(const struct stop_position *after, const struct event *event,
                               struct bytes name)
{
    const uint64_t key = stop_key(name);

    return stop_memory_add(after, only_warns(event) ? stop_key_strict(key) : key);
}

enum tally_err stop_remember_event(const struct stop_position *after, const struct event *event)
{
    /* The retraction of a registration retires its version, so a gate must not miss it. */
    if (!event_is_stop(event) && !event_retracts_registration(event)) return TALLY_OK;
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        return stop_memory_add(after, STOP_KEY_ALL);
    const struct tally_hash *root = stopped_root(event);
    const char *subject =
        event->type == EVENT_INCIDENT_OPENED ? event->incident.about : event->subject;
    const enum tally_err err = remember(after, event, text_bytes(subject));

    if (err != TALLY_OK || root == NULL || hash_is_zero(root)) return err;
    return remember(after, event, bytes_of(root->bytes, sizeof root->bytes));
}

enum tally_err stop_remember_record(struct stop_position history, struct bytes record,
                                    struct tally_diag *diag)
{
    struct arena *arena = NULL;
    struct record decoded = {0};
    struct event event;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK) err = record_decode(record, arena, &decoded, diag);
    if (err == TALLY_OK && decoded.kind == RECORD_EVENT && decoded.event.decision.allowed) {
        history.size = decoded.index + 1;
        err = record_event(&decoded, arena, &event, diag);
        if (err == TALLY_OK) err = stop_remember_event(&history, &event);
    }
    arena_close(arena);
    return err;
}
