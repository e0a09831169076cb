#include "formats/event/json/observation.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/text/json_tree.h"
#include "base/text/text.h"
#include "formats/event/feature.h"

/* Returns false without memory. */
static bool add_gate(json_t *event, const struct observation_change *change)
{
    json_t *payload = json_object_get(event, "deployment_observed");
    int failed = json_object_set_new(payload, "gate_mode", json_string(change->gate_mode));

    if (change->renew_within_ms != 0)
        failed |= json_object_set_new(payload, "renew_within_ms",
                                      json_integer((json_int_t)change->renew_within_ms));
    if (change->claimed_time_ms != 0)
        failed |= json_object_set_new(event, "claimed_time_ms",
                                      json_integer((json_int_t)change->claimed_time_ms));
    return failed == 0;
}

const char *observation_event(const struct observation_change *change, uint32_t level,
                              struct arena *arena)
{
    const char *method = change->from_files ? "OBSERVATION_METHOD_FILES" : NULL;
    const char *mode = level_has(level, FEATURE_SEVERAL_LIVE_VERSIONS) && !change->stopped
                           ? "SERVING_MODE_ADD"
                           : NULL;
    const char *replica =
        level_has(level, FEATURE_REPLICA_OBSERVATIONS) ? text_or_null(change->replica) : NULL;
    json_t *event = json_pack(
        "{s:s, s:s, s:{s:s, s:I, s:s*, s:s*, s:s*, s:o*}}", "ledger_id", change->ledger_id,
        "subject", change->endpoint, "deployment_observed", "manifest_root",
        change->manifest_root, "observed_ms", (json_int_t)change->observed_ms, "method", method,
        "mode", mode, "replica", replica, "stopped", change->stopped ? json_true() : NULL);
    const bool has_gate =
        change->gate_mode != NULL && level_has(level, FEATURE_OBSERVED_GATE_MODE);
    const bool complete = !has_gate || add_gate(event, change);
    char *text = complete ? json_tree_text(event, JSON_COMPACT) : NULL;
    const char *copy = text == NULL ? NULL : arena_strdup(arena, text);

    free(text);
    json_decref(event);
    return copy;
}
