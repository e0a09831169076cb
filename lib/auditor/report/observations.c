#include "auditor/report/observations.h"

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "ledger/views/service_words.h"

/* An artifact at an endpoint, from a time on. */
struct watched {
    const struct observations *observations;
    const char *endpoint;
    const struct tally_hash *root;
    uint64_t from_ms;
};

static struct observed_time time_until(const struct watched *watched, uint64_t until_ms)
{
    return observed_periods_time(watched->observations->view, watched->endpoint, watched->root,
                                 watched->from_ms, until_ms);
}

static const char *text_of(const struct watched *watched, struct observed_time time)
{
    return region_strdup(watched->observations->region,
                         observed_time_text(time, (char[SERVICE_TEXT_SIZE]){""}));
}

/* Adds to the words for a state what preceded it. */
static const char *with_past(const struct watched *watched, const char *state,
                             uint64_t since_ms)
{
    const bool has_past = watched->from_ms < since_ms;

    return region_printf(watched->observations->region, "%s%s%s", state,
                         has_past ? "; before that, " : "",
                         has_past ? text_of(watched, time_until(watched, since_ms)) : "");
}

/* The sentence begins with the present state, which is that of the millisecond `last`. */
static const char *open_text(const struct watched *watched, struct observed_time last,
                             uint64_t confirmed_ms)
{
    const struct observations *observations = watched->observations;
    const struct observed_time time = time_until(watched, observations->newest_ms + 1);
    char state[SERVICE_TEXT_SIZE];

    if (last.overdue_ms > 0)
        return with_past(watched, observed_last_text(last.silence, UINT64_MAX, state),
                         min_u64(last.silence.overdue_from_ms, observations->newest_ms + 1));
    if (last.stopped_ms > 0)
        return with_past(watched,
                         region_printf(observations->region,
                                       "observed stopped since %s (" OBSERVED_STOPPED_MEANS ")",
                                       OUT_TIME_MS(last.stop.time_ms)),
                         last.stop.time_ms);
    const bool has_past = time.running_ms + time.stopped_ms + time.overdue_ms > 0;
    const char *past = has_past
                           ? region_printf(observations->region, "%s up to the newest record",
                                           text_of(watched, time))
                           : "not observed";

    if (last.running_ms == 0) return past;
    return region_printf(observations->region,
                         "still observed running, last confirmed at %s%s%s",
                         OUT_TIME_MS(confirmed_ms), has_past ? "; " : "", has_past ? past : "");
}

struct row_observed observations_describe(const struct observations *observations,
                                          const char *endpoint, const struct tally_hash *root,
                                          uint64_t from_ms, uint64_t until_ms)
{
    if (from_ms >= until_ms) return (struct row_observed){.text = NULL};
    const struct watched watched = {observations, endpoint, root, from_ms};
    const bool is_open = until_ms == UINT64_MAX;
    const uint64_t last_ms =
        is_open ? max_u64(max_u64(observations->newest_ms, observations->now_ms), from_ms)
                : until_ms - 1;
    const struct observed_time time =
        time_until(&watched, is_open ? observations->newest_ms + 1 : until_ms);
    const struct observed_time last =
        observed_periods_time(observations->view, endpoint, root, last_ms, last_ms + 1);
    const uint64_t newest_ms =
        observed_periods_last(observations->view, endpoint, root).confirmed_ms;
    struct row_observed observed = {
        .running_ms = {true, time.running_ms},
        .stopped_ms = {true, time.stopped_ms},
        .unobserved_ms = {true, time.unobserved_ms},
        .overdue_ms = {true, time.overdue_ms},
        .stopped_since_ms = last.stop.time_ms,
        .overdue_since_ms = last.silence.overdue_from_ms,
        .confirmed_ms = max_u64(time.silence.confirmed_ms, last.silence.confirmed_ms)};

    /* The view forgets a confirmation once a renewal has followed it in time. */
    if (last.running_ms > 0 && newest_ms <= last_ms)
        observed.confirmed_ms = max_u64(observed.confirmed_ms, newest_ms);
    if (endpoint == NULL)
        observed.text = "not observed, because an alias has no observations";
    else if (is_open)
        observed.text = open_text(&watched, last, observed.confirmed_ms);
    else
        observed.text = text_of(&watched, time);
    return observed;
}

enum tally_err observations_read_last(struct mirror_reader *reader,
                                      const struct endpoint *served,
                                      const struct tally_hash *root,
                                      struct observed_last *ret_last, struct tally_diag *diag)
{
    struct observed_last last = {.confirmed_ms = 0};
    SCOPED_ARENA(scratch, diag);

    for (uint32_t i = 0; i < served->count; i++) {
        const struct served *item = &served->items[i];
        struct replay_item record;

        if (item->how != SERVED_OBSERVED || !hash_equal(&item->manifest_root, root)) continue;
        arena_reset(scratch);
        TRY(mirror_record(reader, item->index, scratch, &record, diag));
        const struct observed_claim claim = observed_claim_of(&record.event, item->time_ms);

        last = observed_last_join(last, observed_last_of(&claim));
    }
    *ret_last = last;
    return TALLY_OK;
}
