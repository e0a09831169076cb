#include "core/rates.h"

#include <string.h>

#include "crypto/hash.h"

enum { NS_PER_MS = 1000 * 1000, NS_PER_SECOND = 1000 * NS_PER_MS };

static struct rate_limit limit_of(const struct rate_limits *limits, const char *actor)
{
    const char *slash = strchr(actor, '/');

    if (slash == NULL) return (struct rate_limit){0}; /* signed by the root keys */
    for (uint32_t i = 0; i < limits->overrides_count; i++) {
        if (strcmp(limits->overrides[i].name, slash + 1) == 0)
            return limits->overrides[i].limit;
    }
    return limits->others;
}

struct rate_charge rates_charge_of(const struct rate_limits *limits, const struct batch *batch,
                                   struct tally_diag *diag)
{
    const char *actor = batch->events[0].actor;
    struct rate_charge charge = {.limit = limit_of(limits, actor),
                                 .events_count = batch->events_count};
    struct tally_hash root;

    if (charge.limit.events_per_second == 0) return charge;
    hash_sha256(actor, strlen(actor), &charge.account);
    batch_root(batch, &root);
    memcpy(&charge.batch_id, root.bytes, sizeof charge.batch_id);
    tally_diag_set(diag,
                   "%.64s is over its limit of %u %s a second (burst %u); send fewer, or "
                   "ask an operator to raise 'rate_limits'",
                   actor, (unsigned)charge.limit.events_per_second,
                   charge.limit.events_per_second == 1 ? "event" : "events",
                   (unsigned)charge.limit.burst);
    return charge;
}

static struct rates_account *account_get(struct rates *rates, const struct tally_hash *id)
{
    struct rates_account *fullest = &rates->accounts[0];

    for (size_t i = 0; i < RATES_ACCOUNTS; i++) {
        struct rates_account *account = &rates->accounts[i];

        if (memcmp(account->id.bytes, id->bytes, sizeof id->bytes) == 0) return account;
        if (account->full_ns < fullest->full_ns) fullest = account;
    }
    *fullest = (struct rates_account){.id = *id};
    return fullest;
}

/* Return the time in which the bucket gains this many events. */
static uint64_t refill_ns(const struct rate_limit *limit, uint64_t events_count)
{
    return events_count * (NS_PER_SECOND / limit->events_per_second);
}

bool rates_admit(struct rates *rates, const struct rate_charge *charge, uint64_t now_ms)
{
    const struct rate_limit *limit = &charge->limit;
    const uint64_t now_ns = now_ms * NS_PER_MS;
    const uint32_t spare =
        charge->events_count < limit->burst ? limit->burst - charge->events_count : 0;
    struct rates_account *account;

    if (limit->events_per_second == 0) return true;
    account = account_get(rates, &charge->account);
    for (uint64_t i = 0; i < account->admitted && i < RATES_BATCHES; i++) {
        if (account->batches[i] == charge->batch_id) return true;
    }
    if (account->full_ns > now_ns + refill_ns(limit, spare)) return false;
    if (account->full_ns < now_ns) account->full_ns = now_ns;
    account->full_ns += refill_ns(limit, charge->events_count);
    account->batches[account->admitted++ % RATES_BATCHES] = charge->batch_id;
    return true;
}
