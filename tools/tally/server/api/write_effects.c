#include "server/api/write_effects.h"

#include <jansson.h>
#include <tally/effects.h>

#include "base/alloc.h"
#include "base/os/clock.h"
#include "log/cluster.h"
#include "status/effects.h"

enum { BATCH_MS = 2000 }; /* no further dry run of a batch starts after this time */

json_t *write_effects_expected(const struct tally_ask_result *dry_run, bool follows)
{
    json_t *effects =
        effects_json(dry_run == NULL || dry_run->outcome.repeated ? NULL : dry_run->effects);

    ALLOCATED(effects != NULL);
    if (follows) ALLOCATED(json_object_set_new(effects, "complete", json_false()) == 0);
    return effects;
}

json_t *write_effects_if_allowed(const struct tally_ask_result *dry_run, bool follows)
{
    return write_effects_expected(dry_run != NULL && dry_run->outcome.allowed ? dry_run : NULL,
                                  follows);
}

json_t *write_effects_none(void)
{
    json_t *effects = effects_json(&(struct tally_effects){.complete = true});

    ALLOCATED(effects != NULL);
    return effects;
}

json_t *write_effects_find(struct call *call, const struct event *events, uint32_t count)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + BATCH_MS;
    struct tally_client *client = NULL;
    bool asks = !call_flag(call, "skip_effects") && call_client(call, &client) == TALLY_OK;
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++) {
        const struct tally_ask_result *dry_run = NULL;

        asks = asks && (i == 0 || clock_monotonic_ms() < deadline_ms) &&
               cluster_foresee(cluster_of(client), events[i].bytes, true, &dry_run, NULL) ==
                   TALLY_OK;
        ALLOCATED(json_array_append_new(list, write_effects_if_allowed(dry_run, i > 0)) == 0);
        tally_client_result_free(dry_run);
    }
    return list;
}
