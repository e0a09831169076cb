/* The results of a suite are sorted, so the results before one are newer, and those after it
 * are older (result_fates.h). */
#include "governance/rules/artifacts/result_fates.h"

#include <string.h>

#include "crypto/hash.h"
#include "governance/eligibility/concerns.h"

/* ---- comparing two results ---- */

bool result_same_series(const struct result *a, const struct result *b)
{
    return a->owning_subject == b->owning_subject && result_same_suite(a, b) &&
           bytes_equal(a->by.items[0], b->by.items[0]);
}

bool result_is_early(const struct result *result)
{
    return result->standing == RESULT_UNKNOWN || result->has_former;
}

static bool is_failure(const struct full_result *one)
{
    return one->result.verdict == POLICY_VERDICT_FAILED;
}

/* A result never takes the place of one with a higher rank. */
enum rank { RANK_NO_PASS, RANK_MAY_PASS, RANK_PASS };

static enum rank rank_of(const struct full_result *one)
{
    if (one->result.standing == RESULT_PASS) return RANK_PASS;
    return result_may_pass(&one->result) ? RANK_MAY_PASS : RANK_NO_PASS;
}

static bool same_test(const struct full_result *a, const struct full_result *b)
{
    return hash_equal(&a->measurement.test_digest, &b->measurement.test_digest);
}

static bool has_all(const struct names *names, const struct names *wanted)
{
    for (uint32_t i = 0; i < wanted->count; i++)
        if (!names_have(names, wanted->items[i])) return false;
    return true;
}

static bool same_parties(const struct parties *a, const struct parties *b)
{
    if (a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (!bytes_equal(a->items[i], b->items[i])) return false;
    return true;
}

/* The size of a run can vary a little. A much smaller one may not suffice for a later
 * policy. */
static bool has_enough_samples(const struct result_uses *uses, uint64_t samples,
                               uint64_t wanted)
{
    if ((samples == 0) != (wanted == 0) || 2 * samples < wanted) return false;
    for (uint32_t i = 0; i < uses->limits_count; i++) {
        const uint64_t minimum = thresholds_min_samples(&uses->limits[i]);

        if (samples < minimum && wanted >= minimum) return false;
    }
    return true;
}

/* Would every clause that accepts the artifact, the recorder and the report of `one` accept
 * those of `other`? */
static bool has_origin_of(const struct result *other, const struct result *one)
{
    if (!hash_equal(&other->root, &one->root)) return false;
    if (!same_parties(&other->by, &one->by)) return false;
    if (!has_all(&other->roles, &one->roles)) return false;
    return hash_is_zero(&other->reuses) || !hash_is_zero(&one->reuses);
}

static bool has_same_data(const struct full_result *other, const struct full_result *one)
{
    return other->data.named == one->data.named &&
           other->data.sets.count == one->data.sets.count &&
           has_all(&other->data.sets, &one->data.sets);
}

static bool measures_as_much(const struct result_uses *uses, const struct full_result *other,
                             const struct full_result *one)
{
    return metrics_same_names(&other->measurement.metrics, &one->measurement.metrics) &&
           has_enough_samples(uses, other->measurement.metrics.samples,
                              one->measurement.metrics.samples);
}

/* Can `other` stand for `one` before every clause, apart from its values and its age? The
 * finding of a failure stays, and an inconclusive result decides nothing. */
static bool repeats(const struct result_uses *uses, const struct full_result *other,
                    const struct full_result *one)
{
    const struct result *a = &other->result, *b = &one->result;

    if (!other->is_valid || !same_test(other, one) || !result_same_series(a, b)) return false;
    if (is_failure(one)) return is_failure(other) || rank_of(other) == RANK_PASS;
    if (rank_of(one) == RANK_NO_PASS) return !is_failure(other);
    if (rank_of(other) < rank_of(one) || a->measured != b->measured) return false;
    return has_origin_of(a, b) && has_same_data(other, one) &&
           measures_as_much(uses, other, one);
}

/* ---- what approvals and requests need ---- */

/* The first retraction by each principal after a result that an approval depends on decides
 * whether authors can replace that result. */
static bool is_first_retraction(const struct suite_results *suite, uint32_t at)
{
    const char *retractor = suite->items[at].result.retractor;

    for (uint32_t i = at + 1; i < suite->count && retractor[0] != '\0'; i++) {
        const struct full_result *older = &suite->items[i];

        if (!older->result.has_roles || indexes_have(&suite->uses.relied, older->result.index))
            return true;
        if (!is_failure(older) && strcmp(older->result.retractor, retractor) == 0) break;
    }
    return false;
}

/* A vote lapses with a retraction, or if a failure follows another result of its suite. */
static bool decides_votes(const struct suite_results *suite, uint32_t at)
{
    const struct full_result *one = &suite->items[at];

    if (is_failure(one)) {
        for (uint32_t i = 0; i < at; i++)
            if (is_failure(&suite->items[i])) return false;
        return true;
    }
    if (one->retracted_index > suite->uses.requested_index) return true;
    for (uint32_t i = at + 1; i < suite->count; i++)
        if (!is_failure(&suite->items[i]) &&
            suite->items[i].result.owning_subject == one->result.owning_subject)
            return false;
    return true;
}

static bool is_needed(const struct suite_results *suite, uint32_t at)
{
    const struct result_uses *uses = &suite->uses;
    const struct full_result *one = &suite->items[at];

    if (indexes_have(&uses->needed, one->result.index)) return true;
    if (one->retracted_index != 0 && indexes_have(&uses->relied, one->result.index))
        return true;
    if (hashes_have(&uses->listed, &one->result.event)) return true;
    if (!is_failure(one) && is_first_retraction(suite, at)) return true;
    return uses->requested_index != 0 && decides_votes(suite, at);
}

/* ---- misses that are not failures ---- */

static enum threshold_outcome judge(const struct threshold *limit,
                                    const struct full_result *one,
                                    const struct metrics *baseline)
{
    return thresholds_judge(&(struct thresholds){1, limit}, &one->measurement.metrics, baseline,
                            NULL);
}

static bool misses_absolute(const struct result_uses *uses, const struct full_result *one)
{
    for (uint32_t i = 0; i < uses->limits_count && rank_of(one) != RANK_NO_PASS; i++)
        if (thresholds_judge(&uses->limits[i], &one->measurement.metrics, NULL, NULL) ==
            THRESHOLD_MISSED)
            return true;
    return false;
}

/* The baseline of a relative limit is known only at a promotion, so any value may miss it. */
static bool may_miss(const struct threshold *limit, const struct full_result *one)
{
    if (rank_of(one) == RANK_NO_PASS) return false;
    const enum threshold_outcome outcome = judge(limit, one, NULL);

    if (threshold_is_relative(limit->kind)) return outcome == THRESHOLD_MET;
    return outcome == THRESHOLD_MISSED;
}

/* The newest vote or listed result before this one, which its miss would make lapse; or 0. */
static uint64_t reviewed_before(const struct suite_results *suite, uint32_t at)
{
    const struct result_uses *uses = &suite->uses;
    uint64_t newest = 0;

    for (uint32_t i = at + 1; i < suite->count && newest == 0; i++)
        if (hashes_have(&uses->listed, &suite->items[i].result.event))
            newest = suite->items[i].result.index;
    for (uint32_t i = 0; i < uses->votes.count; i++)
        if (uses->votes.items[i] > newest &&
            uses->votes.items[i] < suite->items[at].result.index)
            newest = uses->votes.items[i];
    return newest;
}

/* A result can state a metric more than once, and only its worst value counts. */
static bool has_value_as_bad(const struct threshold *no_worse, const struct metrics *other,
                             const struct full_result *one)
{
    const char *name = metrics_name(other, no_worse->name);

    for (uint32_t i = 0; i < other->count; i++) {
        const struct metrics value = {.count = 1, .items = &other->items[i]};

        if (strcmp(value.items->name, name) == 0 &&
            judge(no_worse, one, &value) == THRESHOLD_MET)
            return true;
    }
    return false;
}

/* Does `other` miss the limit whenever `one` does? From feature level 9 on, it must also miss
 * an absolute limit on a value by at least as much. */
static bool misses_too(const struct result_uses *uses, const struct threshold *limit,
                       const struct full_result *other, const struct full_result *one)
{
    struct threshold no_worse = {limit->name, limit->group, limit->kind, {0, 0}};

    if (uses->keeps_worst && limit->kind == THRESHOLD_AT_LEAST)
        no_worse.kind = THRESHOLD_MAX_DROP;
    if (uses->keeps_worst && limit->kind == THRESHOLD_AT_MOST)
        no_worse.kind = THRESHOLD_MAX_RISE;
    if (!threshold_is_relative(no_worse.kind)) return may_miss(limit, other);
    if (uses->keeps_worst) return has_value_as_bad(&no_worse, &other->measurement.metrics, one);
    return judge(&no_worse, one, &other->measurement.metrics) == THRESHOLD_MET;
}

/* Does no repetition after record `since` miss the limit too? */
static bool is_worst(const struct suite_results *suite, const struct full_result *one,
                     const struct threshold *limit, uint64_t since)
{
    for (uint32_t i = 0; i < suite->count && suite->items[i].result.index > since; i++) {
        const struct full_result *other = &suite->items[i];

        if (other == one || other->fate != FATE_STAYS || !repeats(&suite->uses, other, one))
            continue;
        if (misses_too(&suite->uses, limit, other, one)) return false;
    }
    return true;
}

/* Of equal misses, the newest counts as the worst. */
static bool is_worst_archived(const struct suite_results *archive,
                              const struct full_result *one, const struct threshold *limit)
{
    const struct result_uses *uses = &archive->uses;

    for (uint32_t i = 0; i < archive->count; i++) {
        const struct full_result *other = &archive->items[i];

        if (other == one || !other->is_valid || !may_miss(limit, other) ||
            !result_same_series(&other->result, &one->result) ||
            !misses_too(uses, limit, other, one))
            continue;
        if (other->result.index > one->result.index || !misses_too(uses, limit, one, other))
            return false;
    }
    return true;
}

bool result_is_worst_miss(const struct suite_results *archive, const struct full_result *one)
{
    const struct result_uses *uses = &archive->uses;

    /* A miss still counts if a principal other than its recorder retracted it. */
    if (!one->is_valid && !one->measurement.contested) return false;
    for (uint32_t i = 0; i < uses->limits_count; i++) {
        for (uint32_t k = 0; k < uses->limits[i].count; k++) {
            const struct threshold *limit = &uses->limits[i].items[k];

            if (may_miss(limit, one) && is_worst_archived(archive, one, limit)) return true;
        }
    }
    return false;
}

/* Set may_miss, and return whether the result is the worst for a limit. Below feature level 9,
 * that matters only before an approval for production, or for an open request. */
static bool find_misses(const struct suite_results *suite, uint32_t at)
{
    const struct result_uses *uses = &suite->uses;
    struct full_result *one = &suite->items[at];
    const uint64_t since = reviewed_before(suite, at);

    one->may_miss = misses_absolute(uses, one);
    if (since == 0 && uses->in_production && !uses->keeps_worst) return false;
    for (uint32_t i = 0; i < uses->limits_count; i++) {
        for (uint32_t k = 0; k < uses->limits[i].count; k++) {
            const struct threshold *limit = &uses->limits[i].items[k];

            if (!may_miss(limit, one)) continue;
            one->may_miss = true;
            if (is_worst(suite, one, limit, since)) return true;
        }
    }
    return false;
}

/* ---- fates ---- */

/* Does `other` continue the work of whoever recorded `one`? */
static bool continues(const struct full_result *other, const struct full_result *one)
{
    if (result_same_series(&other->result, &one->result)) return true;
    return one->has_left && other->result.owning_subject == one->result.owning_subject;
}

/* What has followed a result. */
struct followers {
    uint32_t own;        /* results of its series */
    uint32_t different;  /* valid ones of no lower rank that nothing repeats */
    uint32_t successors; /* valid results of no lower rank by those who continue its series */
    bool has_miss;
};

static struct followers followers_of(const struct suite_results *suite, uint32_t at)
{
    const struct full_result *one = &suite->items[at];
    struct followers found = {.own = 0};

    for (uint32_t i = 0; i < at; i++) {
        const struct full_result *newer = &suite->items[i];
        const bool is_as_good = newer->is_valid && rank_of(newer) >= rank_of(one);

        if (!continues(newer, one)) continue;
        if (result_same_series(&newer->result, &one->result)) {
            found.own += newer->is_valid || !one->is_valid;
            found.different += is_as_good && !newer->is_repeated;
        } else {
            found.successors += is_as_good;
        }
        found.has_miss |= one->may_miss && newer->is_valid && !newer->is_repeated &&
                          misses_absolute(&suite->uses, newer);
    }
    return found;
}

static bool is_newest_miss(const struct suite_results *suite, const struct full_result *one,
                           const struct followers *followers)
{
    if (one->is_repeated || followers->has_miss) return false;
    /* A miss still counts if a principal other than its recorder retracted it. */
    if (!one->is_valid && !one->measurement.contested) return false;
    return misses_absolute(&suite->uses, one);
}

static enum result_fate fate_of(const struct suite_results *suite, uint32_t at,
                                bool is_the_worst)
{
    const struct full_result *one = &suite->items[at];

    if (one->is_needed || result_is_early(&one->result)) return FATE_STAYS;
    const struct followers followers = followers_of(suite, at);
    const bool is_succeeded = followers.successors >= RESULTS_RECENT_MAX;

    if (followers.own < RESULTS_RECENT_MAX && !is_succeeded) return FATE_STAYS;
    if (one->is_repeated && !is_the_worst) return FATE_DROPPED;
    if (is_newest_miss(suite, one, &followers)) return FATE_STAYS; /* a check warns of it */
    if (!one->is_valid || is_succeeded || followers.different >= RESULTS_RECENT_MAX)
        return FATE_ARCHIVED;
    return FATE_STAYS;
}

/* If an older result of its test stays, the last one must stay too, because it supersedes
 * that. */
static bool supersedes_kept(const struct suite_results *suite, uint32_t at)
{
    const struct full_result *one = &suite->items[at];

    for (uint32_t i = 0; i < suite->count && one->is_valid; i++) {
        const struct full_result *other = &suite->items[i];

        if (!same_test(other, one)) continue;
        if (i < at && other->is_valid && continues(other, one) &&
            rank_of(other) >= rank_of(one))
            return false;
        if (i > at && other->fate == FATE_STAYS) return true;
    }
    return false;
}

void result_fates_decide(struct suite_results *suite)
{
    for (uint32_t i = 0; i < suite->count; i++) {
        struct full_result *one = &suite->items[i];

        one->is_needed = is_needed(suite, i);
        for (uint32_t k = 0; k < i && !one->is_repeated; k++)
            one->is_repeated = repeats(&suite->uses, &suite->items[k], one);
        const bool is_the_worst = find_misses(suite, i);

        one->fate = fate_of(suite, i, is_the_worst);
    }
    for (uint32_t i = suite->count; i-- > 0;)
        if (suite->items[i].fate == FATE_ARCHIVED && supersedes_kept(suite, i))
            suite->items[i].fate = FATE_STAYS;
}
