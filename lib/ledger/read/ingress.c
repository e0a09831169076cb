#include "governance/rules/ingress.h"
#include "base/assert.h"
#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "ledger/storage/locators.h"

enum tally_err ledger_first_results(const struct entries *entries, const struct batch *batch,
                                    struct arena *results,
                                    struct ledger_event_result *ret_results)
{
    for (uint32_t i = 0; i < batch->events_count; i++) {
        struct ledger_event_result *result = &ret_results[i];
        struct event_position position = {0};
        struct locator locator;
        uint16_t *failed;
        bool found;
        enum tally_err err;

        *result = (struct ledger_event_result){.event_hash = batch->events[i].hash,
                                               .outcome = LEDGER_REPEATED};
        err = event_position_get(entries, &result->event_hash, &found, &position);
        if (err != TALLY_OK) return err;
        ASSERT(found); /* ingress_known() found it */
        result->index = position.index;
        result->allowed = position.allowed;
        err = locators_get(entries, result->index, &locator);
        if (err != TALLY_OK) return err;
        failed = arena_alloc(results, sizeof *failed * locator.failed_count);
        if (failed == NULL) return TALLY_E_NO_MEMORY;
        for (uint16_t k = 0; k < locator.failed_count; k++)
            failed[k] = codec_failed(&locator, k);
        result->time_ms = locator.time_ms;
        result->policy_version = locator.policy;
        result->failed_rules = failed;
        result->failed_rules_count = locator.failed_count;
    }
    return TALLY_OK;
}

enum tally_err ledger_known(const struct entries *entries, const struct batch *batch,
                            enum ingress_ids *ret_ids)
{
    const enum tally_err err = ingress_known(entries, batch, ret_ids);

    /* If apply stored an earlier attempt of this batch between two lookups, the batch seems to
     * be recorded in part. That write is atomic, so a second pass finds all of it. */
    if (err != TALLY_OK || *ret_ids != INGRESS_CONFLICT) return err;
    return ingress_known(entries, batch, ret_ids);
}

enum tally_err ledger_ingress(struct store *store, const struct batch *batch,
                              struct arena *arena, bool *ret_known,
                              struct ledger_event_result *ret_results, struct tally_diag *diag)
{
    const struct entries entries = entries_stored(store, arena, diag);
    enum ingress_ids ids = INGRESS_CONFLICT;
    enum tally_err err = ingress_authentic(&entries, batch);

    if (err == TALLY_OK) err = ledger_known(&entries, batch, &ids);
    if (err != TALLY_OK) return err;
    if (ids == INGRESS_CONFLICT) return TALLY_E_CONFLICT;
    *ret_known = ids == INGRESS_KNOWN;
    return *ret_known ? ledger_first_results(&entries, batch, arena, ret_results) : TALLY_OK;
}
