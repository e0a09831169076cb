#include "auditor/report/observations.h"

#include "base/text/out_values.h"
#include "ledger/views/service_words.h"

/* The sentence says what was observed last. */
static const char *open_text(const struct observations *observations, const char *endpoint,
                             const struct tally_hash *root, uint64_t from_ms)
{
    const struct observed_periods *view = observations->view;
    const uint64_t last_ms = max_u64(observations->newest_ms, from_ms);
    const struct observed_time last =
        observed_periods_time(view, endpoint, root, last_ms, last_ms + 1);
    const uint64_t until_ms = last.stopped_ms > 0 ? last.stop.time_ms : last_ms + 1;
    const struct observed_time time =
        observed_periods_time(view, endpoint, root, from_ms, until_ms);
    char text[SERVICE_TEXT_SIZE];

    (void)observed_time_text(time, text);
    if (last.stopped_ms > 0)
        return region_printf(observations->region,
                             "observed stopped since %s (" OBSERVED_STOPPED_MEANS ")%s%s",
                             OUT_TIME_MS(until_ms), from_ms < until_ms ? "; before that, " : "",
                             from_ms < until_ms ? text : "");
    if (time.running_ms + time.stopped_ms == 0) return "not observed";
    if (from_ms > observations->newest_ms) return "still observed running";
    return region_printf(observations->region, "%s%s up to the newest record",
                         last.running_ms > 0 ? "still observed running; " : "", text);
}

struct row_observed observations_describe(const struct observations *observations,
                                          const char *endpoint, const struct tally_hash *root,
                                          uint64_t from_ms, uint64_t until_ms)
{
    const bool is_open = until_ms == UINT64_MAX;
    const uint64_t end_ms = is_open ? observations->newest_ms + 1 : until_ms;
    const struct observed_time time =
        observed_periods_time(observations->view, endpoint, root, from_ms, end_ms);
    const struct observed_time last =
        observed_periods_time(observations->view, endpoint, root, end_ms - 1, end_ms);
    struct row_observed observed = {.running_ms = {true, time.running_ms},
                                    .stopped_ms = {true, time.stopped_ms},
                                    .unobserved_ms = {true, time.unobserved_ms},
                                    .stopped_since_ms = last.stop.time_ms};

    if (from_ms >= until_ms) return (struct row_observed){.text = NULL};
    if (endpoint == NULL)
        observed.text = "not observed, because an alias has no observations";
    else if (is_open)
        observed.text = open_text(observations, endpoint, root, from_ms);
    else
        observed.text = region_strdup(observations->region,
                                      observed_time_text(time, (char[SERVICE_TEXT_SIZE]){""}));
    return observed;
}
