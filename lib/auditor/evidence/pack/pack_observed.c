/* Adds up what the observations in a pack say about its runs, and words the result, from
 * edition 7 on.
 *
 * Nothing proves that a pack has every observation, so the words speak only of the replicas in
 * the pack. write/pack_undeployed.c selects the records. */
#include <stdlib.h>

#include "auditor/evidence/pack/pack_account.h"
#include "base/count.h"
#include "base/text/text.h"

/* ---- sums -------------------------------------------------------------------------------- */

static struct observed_time time_in(const struct pack_account *account, const char *endpoint,
                                    const struct tally_hash *root, struct pack_range range)
{
    range = pack_range_common(range, account->range);
    return observed_periods_time(account->observations, endpoint, root, range.from_ms,
                                 range.until_ms);
}

struct observed_time pack_observed_period(const struct pack_account *account,
                                          const struct service_period *period)
{
    const bool has_ended = period->end != SERVICE_NOT_ENDED;

    return time_in(account, period->endpoint, &period->manifest_root,
                   (struct pack_range){period->from.time_ms,
                                       has_ended ? period->until.time_ms : PACK_NEVER});
}

struct sum {
    struct pack_observed observed;
    const struct pack_runner *runner; /* of the last run that was added */
    const char *place;
};

struct stretch {
    const struct pack_case *found;
    struct pack_range range;
};

/* `added_until_ms` has an item for each run of the runner, so that no time counts twice. */
static void add_runs(const struct pack_account *account, struct stretch stretch,
                     uint64_t *added_until_ms, struct sum *sum)
{
    const struct pack_runner *runner = stretch.found->runner;

    for (uint32_t i = 0; i < runner->runs_count; i++) {
        const struct pack_run *run = &runner->runs[i];
        const struct pack_range range = {max_u64(stretch.range.from_ms, added_until_ms[i]),
                                         stretch.range.until_ms};

        if (!pack_case_covers(stretch.found, run)) continue;
        added_until_ms[i] = max_u64(range.until_ms, added_until_ms[i]);
        if (!pack_ranges_overlap(run->range, range)) continue;
        sum->observed.ways |= (uint8_t)(1U << run->way);
        sum->observed.is_summed |= sum->runner != NULL && (sum->runner != runner ||
                                                           !text_same(sum->place, run->place));
        sum->runner = runner;
        sum->place = run->place;
        observed_time_add(&sum->observed.time,
                          time_in(account, run->way == PACK_ALIASED ? NULL : run->place,
                                  runner->root, pack_range_common(run->range, range)));
    }
}

static int compare_stretches(const void *a, const void *b)
{
    const struct stretch *one = a, *other = b;

    if (one->found->runner != other->found->runner)
        return one->found->runner < other->found->runner ? -1 : 1;
    return pack_compare_numbers(&one->range.from_ms, &other->range.from_ms);
}

/* Adds up the union of the stretches of each runner. */
static struct pack_observed add_union(struct region *region, const struct pack_account *account,
                                      struct stretch *stretches, uint32_t count)
{
    struct sum sum = {.runner = NULL};
    uint64_t *added_until_ms = NULL;

    if (count > 1) qsort(stretches, count, sizeof *stretches, compare_stretches);
    for (uint32_t i = 0; i < count; i++) {
        const struct pack_runner *runner = stretches[i].found->runner;

        if (i == 0 || runner != stretches[i - 1].found->runner)
            added_until_ms = region_zalloc(region, runner->runs_count, sizeof *added_until_ms);
        add_runs(account, stretches[i], added_until_ms, &sum);
    }
    return sum.observed;
}

bool pack_stopped_promptly(const struct pack_account *account, const struct pack_runner *runner,
                           const struct pack_run *run, struct pack_range stop)
{
    if (!pack_tells_observed(account) || run->way == PACK_ALIASED || run->is_doubtful)
        return false;
    const uint64_t due_ms = stop.from_ms + PACK_REACTION_MS;
    const struct pack_range whole = pack_range_common(run->range, stop);
    const struct pack_range late =
        pack_range_common(whole, (struct pack_range){due_ms, PACK_NEVER});
    /* The reaction can precede the interval. */
    const struct observed_time reaction =
        observed_periods_time(account->observations, run->place, runner->root, whole.from_ms,
                              min_u64(due_ms, account->range.until_ms));

    return reaction.stopped_ms > 0 &&
           time_in(account, run->place, runner->root, whole).unobserved_ms == 0 &&
           time_in(account, run->place, runner->root, late).running_ms == 0;
}

static bool has_worked(const struct pack_account *account, const struct pack_case *found)
{
    for (uint32_t i = 0; i < found->runner->runs_count; i++) {
        const struct pack_run *run = &found->runner->runs[i];

        if (pack_case_covers(found, run) &&
            pack_ranges_overlap(run->range, pack_case_range(account, found)) &&
            !pack_stopped_promptly(account, found->runner, run, found->certain))
            return false;
    }
    return true;
}

static void judge_controls(struct pack_account *account)
{
    uint32_t ran = 0, worked = 0;

    for (uint32_t i = 0; i < account->stops_count; i++) {
        for (uint32_t k = 0; k < account->stops[i]->cases_count; k++) {
            struct pack_case *found = &account->stops[i]->cases[k];

            if (found->effect != EFFECT_RAN_STOPPED) continue;
            found->control_worked = has_worked(account, found);
            ran++;
            worked += found->control_worked;
        }
    }
    account->control_worked = ran > 0 && worked == ran;
}

void pack_find_observed(const struct pack *pack, struct pack_account *account)
{
    judge_controls(account);
    for (enum pack_effect effect = EFFECT_IN_GRACE; effect < EFFECTS; effect++) {
        struct stretch *stretches = NULL;
        uint32_t count = 0;

        for (uint32_t i = 0; i < account->stops_count; i++) {
            for (uint32_t k = 0; k < account->stops[i]->cases_count; k++) {
                struct pack_case *found = &account->stops[i]->cases[k];
                struct stretch own = {found, pack_case_range(account, found)};

                if (found->effect != effect) continue;
                found->observed = add_union(pack->region, account, &own, 1);
                REGION_APPEND(pack->region, stretches, count, own);
            }
        }
        account->observed[effect] = add_union(pack->region, account, stretches, count);
    }
}

/* ---- words ------------------------------------------------------------------------------- */

const char *pack_ways_text(uint8_t ways)
{
    if (ways == 1U << PACK_DEPLOYED) return "recorded as deployed";
    if (ways == 1U << PACK_ALIASED) return "the target of an alias";
    return ways == 1U << PACK_OBSERVED ? "observed running" : "recorded as in service";
}

/* Writes the largest unit and the next one, rounded down. service_words.c has similar words,
 * but those can change, whereas a released edition freezes these. */
static void put_duration(struct text *text, const char *before, uint64_t ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{86400000, "day"}, {3600000, "hour"}, {60000, "minute"}, {1000, "second"}};
    size_t first = 0;

    while (first < COUNT(units) && ms < units[first].ms) first++;
    text_put(text, "%s%s", before, first == COUNT(units) ? " less than a second" : "");
    for (size_t i = first; i < COUNT(units) && i < first + 2; i++) {
        const unsigned long long count = ms / units[i].ms;

        if (count > 0)
            text_put(text, " %llu %s%s", count, units[i].name, count == 1 ? "" : "s");
        ms %= units[i].ms;
    }
}

const char *pack_observed_text(struct observed_time time, char to[PACK_ACCOUNT_TEXT_SIZE])
{
    struct text text = text_begin(to, PACK_ACCOUNT_TEXT_SIZE);

    if (time.running_ms > 0) put_duration(&text, "observed running for", time.running_ms);
    if (time.late_ms > 0) {
        put_duration(&text, " (a stop that was recorded late disputes", time.late_ms);
        text_put(&text, " of that)");
    }
    if (time.stopped_ms > 0) {
        if (time.running_ms > 0) text_put(&text, time.unobserved_ms > 0 ? ", " : " and ");
        put_duration(&text, "observed stopped for", time.stopped_ms);
        text_put(&text, " (every replica in this pack had been reported as stopped)");
    }
    if (time.unobserved_ms > 0) {
        if (time.running_ms + time.stopped_ms > 0) text_put(&text, " and ");
        put_duration(&text, "not observed for", time.unobserved_ms);
    }
    return to;
}

const char *pack_observed_sentence(struct pack_observed observed, uint32_t count,
                                   char to[PACK_ACCOUNT_TEXT_SIZE])
{
    struct text text = text_begin(to, PACK_ACCOUNT_TEXT_SIZE);
    char parts[PACK_ACCOUNT_TEXT_SIZE];

    text_put(&text, "In that time");
    if (observed.is_summed)
        text_put(&text, ", added up over the %splaces", count == 1 ? "" : "versions and ");
    text_put(&text, ", %s %s.", count == 1 ? "it was" : "they were",
             pack_observed_text(observed.time, parts));
    if (observed.time.running_ms + observed.time.stopped_ms == 0)
        text_put(&text, " The pack does not show whether %s ran.", count == 1 ? "it" : "they");
    return to;
}
