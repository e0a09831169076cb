#include "formats/event/observed_claim.h"

#include "base/count.h"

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

struct observed_last observed_last_of(const struct observed_claim *claim)
{
    return (struct observed_last){claim->time_ms, observed_overdue_from_ms(claim)};
}

struct observed_last observed_last_join(struct observed_last a, struct observed_last b)
{
    return (struct observed_last){max_u64(a.confirmed_ms, b.confirmed_ms),
                                  max_u64(a.overdue_from_ms, b.overdue_from_ms)};
}

struct confirmation confirmation_at(struct observed_last last, uint64_t now_ms)
{
    return (struct confirmation){last, .count = last.overdue_from_ms != 0,
                                 .overdue_count = observed_is_overdue(last, now_ms)};
}

void confirmation_merge(struct confirmation *confirmation, struct confirmation more)
{
    confirmation->count += more.count;
    confirmation->overdue_count += more.overdue_count;
    confirmation->last = observed_last_join(confirmation->last, more.last);
}

bool confirmation_is_overdue(struct confirmation confirmation)
{
    return confirmation.count > 0 && confirmation.overdue_count == confirmation.count;
}
