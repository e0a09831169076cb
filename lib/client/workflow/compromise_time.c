#include "client/workflow/compromise_time.h"

#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "client/read/search.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/pubkey.h"

static bool enrols_revoked_key(void *context, const struct history_event *item)
{
    const struct workflow_run *run = context;
    struct tally_hash id;

    pubkey_id(item->event.key_enrolled.public_key, &id);
    return out_is(run->payload, "key_id", OUT_HEX(id.bytes));
}

/* The ledger denies a compromise that begins before the key's enrolment. */
static enum tally_err skip_to_enrolment(struct workflow_run *run, uint64_t *index)
{
    const struct history_search search = {
        .subject = run->subject,
        .types = SEARCH_TYPES(EVENT_KEY_ENROLLED, EVENT_KEY_ROTATED),
        .accept = enrols_revoked_key,
        .context = run};
    struct history history = {0};
    const enum tally_err err = find_more(run, &search, SEARCH_ALL, &history, NULL);

    if (err != TALLY_OK || history.count == 0 || history.events[0].index <= *index) return err;
    *index = history.events[0].index;
    context_note(
        run->context,
        "the key was enrolled later, in record %llu, so all its signatures are affected%s",
        (unsigned long long)*index,
        history.events[0].event.type == EVENT_KEY_ROTATED
            ? "; the key that it replaced needs its own declaration"
            : "");
    return TALLY_OK;
}

enum tally_err compromise_time_find(struct workflow_run *run, const char *text,
                                    uint64_t time_ms, uint64_t *ret_index)
{
    const enum tally_err err =
        history_since(run->cluster, time_ms, run->arena, ret_index, &run->diag);

    if (err == TALLY_OK) return skip_to_enrolment(run, ret_index);
    if (err != TALLY_E_NOT_FOUND) return find_checked(run, err);
    /* In a retry, run->now_ms is the time of the first attempt. */
    if (time_ms <= max_u64(run->now_ms, clock_wall_ms())) return TALLY_OK;
    if (duration_parse(text, &(uint64_t){0}))
        return context_failf(run->context, err,
                             "the ledger has no record at or after %s, because %s is in the "
                             "future; for the past, use -%s",
                             OUT_TIME_MS(time_ms), text, text);
    return context_failf(run->context, err,
                         "the ledger has no record at or after %s, which is in the future",
                         OUT_TIME_MS(time_ms));
}
