#include "governance/eligibility/stopped_data.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/state/data_files.h"
#include "governance/state/test_sets.h"

static enum tally_err has_open_stop(struct inquiry *inquiry, const struct tally_hash *key,
                                    bool *ret_has)
{
    struct findings findings;
    bool ended = true;
    enum tally_err err = current_findings_of_key(inquiry, key, &findings);

    for (uint32_t i = 0; i < findings.count && err == TALLY_OK && ended; i++) {
        const struct finding *finding = &findings.items[i];

        if (!test_set_is_stopped_by(finding)) continue;
        err = inquiry_ended(inquiry, finding, ENDING_ENTIRELY, "", &ended);
        for (uint32_t k = 0; k < finding->endings_count; k++)
            inquiry_note(inquiry, finding->endings[k].index);
    }
    *ret_has = !ended;
    return err;
}

/* Leave out the sets whose sources need no search, because no stop of them is open. */
static enum tally_err select_stoppable(struct inquiry *inquiry, const struct names *sets,
                                       struct names *ret_sets)
{
    enum tally_err err = TALLY_OK;

    *ret_sets = (struct names){.count = 0};
    for (uint32_t i = 0; i < sets->count && err == TALLY_OK; i++) {
        struct test_set_stops stops = {.is_complete = false};

        if (inquiry_has(inquiry, FEATURE_TEST_SET_STOPS))
            err = test_set_stops_get(inquiry->entries, sets->items[i], &stops);
        bool may_be_stopped = !stops.is_complete;

        for (uint32_t k = 0; k < stops.count && err == TALLY_OK && !may_be_stopped; k++)
            err = has_open_stop(inquiry, &stops.items[k].key, &may_be_stopped);
        if (err == TALLY_OK && may_be_stopped)
            err = names_add(inquiry->entries->arena, ret_sets, sets->items[i]);
    }
    return err;
}

static bool took_effect_after(const struct concern *concern, const struct result *result)
{
    return finding_since(concern->finding) > result->index ||
           !concern_in_effect(concern, result->time_ms);
}

/* Findings that took effect after `result` are ignored, unless that is NULL. */
static enum tally_err find(struct inquiry *inquiry, const char *version,
                           const struct names *sets, bool for_warning,
                           const struct result *result, struct stopped_data *ret_stop)
{
    enum tally_err err = TALLY_OK;

    *ret_stop = (struct stopped_data){.finding = NULL};
    for (uint32_t i = 0; i < sets->count && err == TALLY_OK; i++) {
        struct concerns concerns;

        err = concerns_of_test_data(inquiry, sets->items[i], &concerns);
        for (uint32_t k = 0; k < concerns.count && err == TALLY_OK; k++) {
            const struct concern *concern = &concerns.items[k];
            bool exempt = false;

            if (!test_set_is_stopped_by(concern->finding)) continue;
            if (result != NULL && took_effect_after(concern, result)) continue;
            inquiry_expect(inquiry, concern->finding->effective_ms);
            if (for_warning && concern->spares_served) continue;
            if (!for_warning && !concern_in_effect(concern, inquiry->time_ms)) continue;
            err =
                inquiry_ended(inquiry, concern->finding, ENDING_FOR_VERSION, version, &exempt);
            if (exempt) continue;
            *ret_stop = (struct stopped_data){sets->items[i], concern->finding};
            return err;
        }
    }
    return err;
}

enum tally_err stopped_data_find(struct inquiry *inquiry, const char *version,
                                 const struct result *result, const struct tally_hash *tests,
                                 struct names sets, struct stopped_data *ret_stop)
{
    struct names stoppable;
    enum tally_err err = TALLY_OK;

    *ret_stop = (struct stopped_data){.finding = NULL};
    if (result->standing != RESULT_UNKNOWN && !hash_is_zero(tests))
        err = data_sets_identified(inquiry->entries, tests, &sets);
    if (err == TALLY_OK) err = select_stoppable(inquiry, &sets, &stoppable);
    return err == TALLY_OK ? find(inquiry, version, &stoppable, false, NULL, ret_stop) : err;
}

enum tally_err stopped_data_warning(struct inquiry *inquiry, const char *version,
                                    const struct names *sets, struct stopped_data *ret_stop)
{
    struct names stoppable;
    const enum tally_err err = select_stoppable(inquiry, sets, &stoppable);

    *ret_stop = (struct stopped_data){.finding = NULL};
    return err == TALLY_OK ? find(inquiry, version, &stoppable, true, NULL, ret_stop) : err;
}

enum tally_err stopped_data_before(struct inquiry *inquiry, const char *version,
                                   const struct pass *pass, struct stopped_data *ret_stop)
{
    struct names stoppable;
    enum tally_err err = select_stoppable(inquiry, &pass->data.sets, &stoppable);

    if (err == TALLY_OK)
        err = names_add_all(inquiry->entries->arena, &inquiry->searched, &stoppable);
    *ret_stop = (struct stopped_data){.finding = NULL};
    return err == TALLY_OK ? find(inquiry, version, &stoppable, false, &pass->result, ret_stop)
                           : err;
}
