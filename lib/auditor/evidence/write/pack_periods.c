/* Selects the records that show the service periods of a pack, and prove them complete.
 *
 * The beginning, the end and the approval of each period that the pack is asked for are
 * required. The other deployments of its endpoint serve only as proof (pack_service.h), so they
 * are optional, and come without the records of their versions. The pack takes them first for
 * the time that it is asked for, and then for a longer time if that adds few records. */
#include <string.h>

#include "auditor/evidence/pack/pack_service.h"
#include "auditor/evidence/write/pack_work.h"
#include "base/count.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum { LONGER_PROOF_MAX = 200 }; /* records for each endpoint */

/* The registration of an endpoint, or one of its deployment events. */
struct pack_link {
    uint64_t index;
    const struct service_period *period; /* that it begins, or NULL */
    const struct pack_candidate *target; /* of a rollback, or NULL */
    uint32_t rollout;                    /* the position of that period's rollout; 0: none */
    bool replaces_all;
};

/* Positions in a chain; both ends are included. */
struct range {
    uint32_t first, last;
};

enum tally_err pack_learn_link(struct pack_work *work, const struct replay_item *item)
{
    struct region *region = work->report->region;
    const struct event *event = &item->event;
    const struct service_record record = {item->record.index, item->record.time_ms};
    const struct tally_hash *made_live = service_made_live(event);
    struct pack_link link = {.index = record.index,
                             .replaces_all = service_replaces_all(event)};
    struct pack_chain *chain = REGION_MAP_PUT(region, &work->chains, event->subject);
    const enum tally_err err = service_periods_add(&work->service, record, event);

    if (err != TALLY_OK) return err;
    if (event->type == EVENT_ENDPOINT_REGISTERED)
        chain->environment = region_strdup(region, event->environment);
    if (event->type == EVENT_DEPLOYMENT_STARTED)
        *REGION_MAP_PUT(region, &chain->rollouts,
                        OUT_HEX(event->deployment.manifest_root.bytes)) = chain->count;
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK)
        link.target =
            pack_restored_find(&work->restored, &event->deployment.to_root, chain->environment);
    if (made_live != NULL) {
        link.period = work->service.last.began;
        link.rollout = *REGION_MAP_PUT(region, &chain->rollouts, OUT_HEX(made_live->bytes));
    }
    REGION_APPEND(region, chain->links, chain->count, link);
    return TALLY_OK;
}

/* ---- what the pack is asked for ---------------------------------------------------------- */

/* `period` may be NULL. */
static bool is_asked(const struct pack_work *work, const struct service_period *period)
{
    if (period == NULL || period->from.index >= work->to) return false;
    if (period->end != SERVICE_NOT_ENDED && period->until.index < work->from) return false;
    return work->report->subject == NULL || hash_equal(&period->manifest_root, &work->root);
}

bool pack_lists_chain(const struct pack_work *work, const struct pack_chain *chain)
{
    if (work->report->subject == NULL)
        return chain->links[0].index < work->to &&
               text_same(chain->environment, strchr(pack_subject_of(work->report), '/') + 1);
    for (uint32_t i = 0; i < chain->count; i++)
        if (is_asked(work, chain->links[i].period)) return true;
    return false;
}

/* Returns the position of the first link that is not before this record, or chain->count. */
static uint32_t position_of(const struct pack_chain *chain, uint64_t index)
{
    uint32_t low = 0, high = chain->count;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;

        if (chain->links[middle].index < index)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Returns the position of the link that ends a period, or of the last one. */
static uint32_t end_of(const struct pack_chain *chain, const struct service_period *period)
{
    if (period->end == SERVICE_NOT_ENDED) return chain->count - 1;
    return position_of(chain, period->until.index);
}

/* ---- required records -------------------------------------------------------------------- */

bool pack_choose_approval(struct pack_work *work, const char *version, const char *environment,
                          uint64_t before)
{
    struct mirror_matches matches = {.count = 0};
    struct replay_item item;

    if (work->err != TALLY_OK) return false;
    work->err = prover_find_subject(work->prover, version, true, &matches, &work->diag);
    for (size_t i = matches.count; i-- > 0;) {
        const struct mirror_match record = matches.items[i];

        if (record.type != EVENT_STAGE_TRANSITIONED || !record.allowed) continue;
        if (record.index >= before) continue;
        if (!pack_work_read(work, record.index, work->other, &item)) return false;
        if (!text_same(item.event.environment, environment)) continue;
        pack_choose(work, record.index);
        return true;
    }
    return false;
}

/* Adds the approval under which a rollback restored a version. A verifier would take a later
 * renewal of another candidate for its first approval, so that first approval is added too. */
static void choose_target(struct pack_work *work, const struct pack_chain *chain,
                          const struct pack_link *rollback)
{
    const struct pack_candidate *target = rollback->target;

    pack_choose_approval(work, target->version, chain->environment, rollback->index);
    for (const struct pack_candidate *other = target->before; other != NULL;
         other = other->before)
        if (other->last_index > target->first_index) pack_choose(work, other->first_index);
}

/* A rollout refers to its approval, which may have been renewed before the interval began. */
static void choose_period(struct pack_work *work, const struct pack_chain *chain,
                          const struct pack_link *link)
{
    const struct service_period *period = link->period;
    const uint64_t rollout = chain->links[link->rollout].index;
    const char *version = link->target != NULL ? link->target->version : period->version;

    pack_choose(work, rollout);
    pack_choose(work, period->from.index);
    if (period->end != SERVICE_NOT_ENDED) pack_choose(work, period->until.index);
    pack_choose_observations(work, period);
    if (link->target != NULL) choose_target(work, chain, link);
    if (version != NULL && rollout < work->from)
        pack_choose_approval(work, version, chain->environment,
                             max_u64(period->from.index, work->from));
}

void pack_choose_periods(struct pack_work *work)
{
    MAP_EACH (&work->chains, chain) {
        if (!pack_lists_chain(work, chain)) continue;
        pack_choose(work, chain->links[0].index);
        for (uint32_t i = 0; i < chain->count; i++)
            if (is_asked(work, chain->links[i].period))
                choose_period(work, chain, &chain->links[i]);
    }
}

/* ---- the proof --------------------------------------------------------------------------- */

/* From the last link before the pack's interval to the first one after it. */
static struct range range_of_interval(const struct pack_work *work,
                                      const struct pack_chain *chain)
{
    const uint32_t first = position_of(chain, work->from), last = position_of(chain, work->to);

    return (struct range){first > 0 ? first - 1 : 0, last < chain->count ? last : last - 1};
}

/* From the beginning of the first asked period to the last end. Without such a period, `first`
 * exceeds every position, and `last` is 0. */
static struct range range_of_periods(const struct pack_work *work,
                                     const struct pack_chain *chain)
{
    struct range range = {chain->count, 0};

    for (uint32_t i = chain->count; i-- > 0;) {
        if (!is_asked(work, chain->links[i].period)) continue;
        range.first = i;
        range.last = (uint32_t)max_u64(range.last, end_of(chain, chain->links[i].period));
    }
    return range;
}

/* The pack's interval; in a version's pack, only from its first period to its last. */
static struct range asked_range(const struct pack_work *work, const struct pack_chain *chain)
{
    struct range range = range_of_interval(work, chain);
    const struct range periods = range_of_periods(work, chain);

    if (work->report->subject == NULL) return range;
    if (periods.first > range.first) range.first = periods.first;
    if (periods.last < range.last) range.last = periods.last;
    return range;
}

/* The pack's whole interval, and the rest of the periods that outlast it. */
static struct range longer_range(const struct pack_work *work, const struct pack_chain *chain)
{
    struct range range = range_of_interval(work, chain);
    const struct range periods = range_of_periods(work, chain);

    if (periods.last > range.last) range.last = periods.last;
    return range;
}

/* Returns the position from which a verifier needs the chain to prove this range. */
static uint32_t proof_start(const struct pack_chain *chain, struct range range)
{
    while (range.first > 0 && !chain->links[range.first].replaces_all) range.first--;
    uint32_t start = range.first;

    for (uint32_t i = range.first; i <= range.last; i++)
        if (chain->links[i].period != NULL && chain->links[i].rollout < start)
            start = chain->links[i].rollout;
    return start;
}

/* Offers the proof of a range unless it adds more than `limit` records. Returns how many it
 * has added. */
static uint64_t offer_proof(struct pack_work *work, const struct pack_chain *chain,
                            struct range range, uint64_t limit)
{
    const uint32_t start = proof_start(chain, range);
    uint64_t count = 0;

    for (uint32_t i = start; i <= range.last; i++)
        count += !pack_has_link(work, chain->links[i].index);
    if (count > limit) return 0;
    for (uint32_t i = start; i <= range.last; i++) pack_offer_link(work, chain->links[i].index);
    return count;
}

void pack_offer_proofs(struct pack_work *work)
{
    uint64_t left = PACK_CLASS_MAX;

    MAP_EACH (&work->chains, chain)
        if (pack_lists_chain(work, chain))
            left -= offer_proof(work, chain, asked_range(work, chain), left);
    MAP_EACH (&work->chains, chain)
        if (pack_lists_chain(work, chain))
            left -= offer_proof(work, chain, longer_range(work, chain),
                                min_u64(left, LONGER_PROOF_MAX));
}
