#include "formats/event/observed_claim.h"

struct observed_claim observed_claim_of(const struct event *event, uint64_t time_ms)
{
    return (struct observed_claim){event->deployment.gate_mode,
                                   event->deployment.renew_within_ms, time_ms};
}

uint64_t observed_overdue_from_ms(const struct observed_claim *claim)
{
    enum { DEFAULT_INTERVAL_MS = 24 * 60 * 60 * 1000, INTERVALS_MAX = 2 };
    const bool has_interval = claim->renew_within_ms != 0;
    const uint64_t interval_ms = has_interval ? claim->renew_within_ms : DEFAULT_INTERVAL_MS;

    if (!has_interval && claim->gate_mode == 0) return UINT64_MAX;
    return claim->time_ms + INTERVALS_MAX * interval_ms + 1;
}
