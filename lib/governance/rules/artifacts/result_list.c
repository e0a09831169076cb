#include "governance/rules/artifacts/result_list.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/eligibility/concerns.h"
#include "governance/rules/artifacts/summaries.h"
#include "governance/rules/govern.h"
#include "governance/state/data_files.h"

enum { NO_SLOT = RESULTS_MAX };

/* The list of the event's result, as it was before the event. */
struct list {
    struct facts *facts;
    const struct entries *entries;
    const struct tally_hash *name;
    uint32_t count;
    struct result *results; /* in the order of their slots */
    struct test_data_list data;
    struct list_marks marks;
    bool marks_changed;
    bool is_free[RESULTS_MAX + 1];
};

/* ---- reading ---- */

static enum tally_err open_list(struct facts *facts, struct list *ret_list)
{
    *ret_list =
        (struct list){.facts = facts, .entries = facts->entries, .name = &facts->result.list};
    return results_count(facts->entries, ret_list->name, &ret_list->count);
}

static enum tally_err read_list(const struct event *event, struct list *list)
{
    enum tally_err err = result_uses_marks(event, list->facts, list->name, &list->marks);

    list->marks_changed = !list->marks.is_stored;
    list->results = arena_zalloc(list->entries->arena, list->count, sizeof *list->results);
    if (list->results == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < list->count && err == TALLY_OK; i++)
        err = result_get(list->entries, list->name, i, &list->results[i]);
    return err == TALLY_OK ? test_data_get(list->entries, list->name, &list->data) : err;
}

static enum tally_err has_left(const struct facts *facts, struct bytes recorder, bool *ret_has)
{
    struct principal principal;
    bool found = false;

    *ret_has = false;
    if (bytes_equal(recorder, facts->result.by.items[0])) return TALLY_OK;
    const char *name = (const char *)arena_copy(facts->entries->arena, recorder).data;

    if (name == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = principal_get(facts->entries, name, &found, &principal);

    if (err != TALLY_OK || !found) return err;
    for (uint32_t i = 0; i < principal.roles_count && !principal.suspended; i++)
        if (role_is_live(&principal.roles[i], facts->govern->time_ms)) return TALLY_OK;
    *ret_has = true;
    return TALLY_OK;
}

/* Results with the same test data share an entry, which is large, so it is read once. */
static enum tally_err read_data(const struct list *list, const struct suite_results *known,
                                struct full_result *one)
{
    if (one->number >= list->data.count) return TALLY_OK;
    one->data = list->data.items[one->number];
    for (uint32_t i = 0; i < known->count && !hash_is_zero(&one->data.test); i++) {
        if (!hash_equal(&known->items[i].data.test, &one->data.test)) continue;
        one->data.sets = known->items[i].data.sets;
        return TALLY_OK;
    }
    return test_data_get_sets(list->entries, &one->result, one->number, &list->data,
                              &one->data.sets);
}

static enum tally_err read_validity(const struct list *list, struct full_result *one)
{
    bool retracted = false, compromised = false;

    TRY(retracted_get(list->entries, &one->result.event, &retracted, &one->retracted_index));
    TRY(compromise_check_signers(list->entries, &list->facts->compromises, &one->result,
                                 &compromised));
    one->is_valid = !retracted && !compromised;
    return TALLY_OK;
}

static enum tally_err add_stored(const struct list *list, uint32_t number,
                                 struct suite_results *suite)
{
    const struct entries *entries = list->entries;
    const struct result *result = &list->results[number];
    struct full_result one = {.result = *result, .number = number};
    enum tally_err err = measurement_get(entries, result, number, &one.measurement);

    if (err == TALLY_OK && one.measurement.index == 0)
        err = test_digest_get(entries, &result->event, &one.measurement.test_digest);
    if (err == TALLY_OK) err = read_data(list, suite, &one);
    if (err == TALLY_OK) err = read_validity(list, &one);
    if (err == TALLY_OK) err = has_left(list->facts, result->by.items[0], &one.has_left);
    suite->items[suite->count++] = one;
    return err;
}

static int newest_first(const void *a, const void *b)
{
    const uint64_t one = ((const struct full_result *)a)->result.index,
                   other = ((const struct full_result *)b)->result.index;

    return one > other ? -1 : one < other;
}

/* Decide the fates in the suite of `result`. `added` is the event's result, or NULL. */
static enum tally_err judge_suite(struct list *list, const struct result *result,
                                  const struct full_result *added,
                                  struct suite_results *ret_suite)
{
    const uint32_t users = list->marks.users_count;
    uint32_t capacity = 1;

    for (uint32_t i = 0; i < list->count; i++)
        capacity += result_same_suite(&list->results[i], result);
    *ret_suite = (struct suite_results){
        .items = arena_zalloc(list->entries->arena, capacity, sizeof *ret_suite->items)};
    if (ret_suite->items == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = result_uses_find(list->facts, result, &list->marks, &ret_suite->uses);

    list->marks_changed |= list->marks.users_count != users;
    if (added != NULL) ret_suite->items[ret_suite->count++] = *added;
    for (uint32_t i = 0; i < list->count && err == TALLY_OK; i++)
        if (!list->is_free[i] && result_same_suite(&list->results[i], result))
            err = add_stored(list, i, ret_suite);
    if (err != TALLY_OK) return err;
    qsort(ret_suite->items, ret_suite->count, sizeof *ret_suite->items, newest_first);
    result_fates_decide(ret_suite);
    return TALLY_OK;
}

/* ---- the caps ---- */

/* Is one of the first `count` slots in the series of this result? */
static bool has_series(const struct list *list, uint32_t count, const struct result *result)
{
    for (uint32_t i = 0; i < count; i++)
        if (result_same_series(&list->results[i], result)) return true;
    return false;
}

static bool has_too_many_series(const struct list *list, const struct result *added)
{
    uint32_t series = 0;

    if (has_series(list, list->count, added)) return false;
    for (uint32_t i = 0; i < list->count; i++)
        series += bytes_equal(list->results[i].by.items[0], added->by.items[0]) &&
                  !has_series(list, i, &list->results[i]);
    return series >= RESULT_SERIES_MAX;
}

/* What a full list loses with a result. */
enum loss { LOSS_NONE, LOSS_HISTORY, LOSS_TOO_GREAT };

static enum loss loss_of(const struct suite_results *suite, uint32_t at,
                         const struct result *added)
{
    const struct full_result *one = &suite->items[at];

    if (one->is_needed) return LOSS_TOO_GREAT;
    if (one->is_repeated) return LOSS_NONE;
    if (one->has_left || result_same_series(added, &one->result)) return LOSS_HISTORY;
    for (uint32_t i = 0; i < at; i++)
        if (result_same_series(&suite->items[i].result, &one->result)) return LOSS_HISTORY;
    return LOSS_TOO_GREAT;
}

/* Find the oldest result among those with the smallest loss. Its number is NO_SLOT if all must
 * stay. */
static enum tally_err find_spare(struct list *list, struct full_result *ret_spare)
{
    bool is_judged[RESULTS_MAX] = {false};
    enum loss least = LOSS_TOO_GREAT;
    enum tally_err err = TALLY_OK;

    *ret_spare = (struct full_result){.number = NO_SLOT};
    for (uint32_t i = 0; i < list->count && err == TALLY_OK; i++) {
        struct suite_results suite;

        if (is_judged[i]) continue;
        err = judge_suite(list, &list->results[i], NULL, &suite);
        for (uint32_t k = 0; k < suite.count && err == TALLY_OK; k++) {
            const struct full_result *one = &suite.items[k];
            const enum loss loss = loss_of(&suite, k, &list->facts->result);

            is_judged[one->number] = true;
            if (loss > least) continue;
            if (loss == least && one->result.index > ret_spare->result.index) continue;
            least = loss;
            *ret_spare = *one;
        }
    }
    return err;
}

enum tally_err result_list_gather(const struct event *event, struct facts *facts)
{
    struct list list;
    enum tally_err err = open_list(facts, &list);

    facts->result_slot = list.count;
    if (err == TALLY_OK && list.count >= RESULT_SERIES_MAX) {
        struct full_result spare = {.number = list.count};

        err = read_list(event, &list);
        if (err == TALLY_OK && has_too_many_series(&list, &facts->result))
            spare.number = NO_SLOT;
        else if (err == TALLY_OK && list.count >= RESULTS_LISTED_MAX)
            err = find_spare(&list, &spare);
        facts->result_slot = spare.number;
    }
    /* A stated manifest root with the prefix of an archive is refused even for a failure,
     * because it would write to that archive. No real folder has such a root. */
    facts->facts.results_full =
        (facts->result_slot == NO_SLOT && facts->result.verdict != POLICY_VERDICT_FAILED) ||
        is_archive(list.name);
    return err;
}

/* ---- leaving the list ---- */

static enum tally_err put_full(const struct entries *entries, const struct full_result *one)
{
    const struct result *result = &one->result;
    enum tally_err err = result_put(entries, &result->list, one->number, result);

    if (err == TALLY_OK && one->measurement.metrics.count > 0)
        err = measurement_put(entries, &result->list, one->number, &one->measurement);
    return err == TALLY_OK ? test_data_put(entries, result, one->number, &one->data) : err;
}

/* The order in which results leave a full archive. One that may pass can be a miss that no
 * finding records. */
enum worth { WORTH_NO_PASS, WORTH_MAY_PASS, WORTH_WORST_MISS };

static enum worth worth_of(const struct suite_results *archive, const struct full_result *one)
{
    if (!result_may_pass(&one->result)) return WORTH_NO_PASS;
    return result_is_worst_miss(archive, one) ? WORTH_WORST_MISS : WORTH_MAY_PASS;
}

/* Read what worth_of() needs. Without limits, no result is a miss. */
static enum tally_err read_misses(struct list *list, const struct result *added,
                                  struct suite_results *archive)
{
    const uint32_t users = list->marks.users_count;

    if (!level_has(list->facts->governance.level, FEATURE_WORST_MISSES_KEPT)) return TALLY_OK;
    TRY(result_uses_find(list->facts, added, &list->marks, &archive->uses));
    list->marks_changed |= list->marks.users_count != users;
    for (uint32_t i = 0; i < archive->count; i++) {
        struct full_result *one = &archive->items[i];

        TRY(measurement_get(list->entries, &one->result, i, &one->measurement));
        TRY(read_validity(list, one));
    }
    return TALLY_OK;
}

/* Find the oldest of the results with the least worth, in the series of `own` unless that is
 * NULL. */
static const struct full_result *find_least(const struct suite_results *archive,
                                            const struct result *own)
{
    const struct full_result *least = NULL;
    enum worth least_worth = WORTH_WORST_MISS;

    for (uint32_t i = 0; i < archive->count; i++) {
        const struct full_result *one = &archive->items[i];

        if (own != NULL && !result_same_series(&one->result, own)) continue;
        const enum worth worth = worth_of(archive, one);

        if (worth > least_worth) continue;
        if (least != NULL && worth == least_worth && one->result.index > least->result.index)
            continue;
        least = one;
        least_worth = worth;
    }
    ASSERT(least != NULL);
    return least;
}

/* Append the result, or replace one of its series or of a full archive. */
static enum tally_err put_in_archive(struct list *list, const struct tally_hash *name,
                                     const struct full_result *one)
{
    const struct entries *entries = list->entries;
    struct suite_results archive = {.count = 0};
    struct full_result copy = *one;
    uint32_t own_count = 0;

    TRY(results_count(entries, name, &archive.count));
    archive.items = arena_zalloc(entries->arena, archive.count, sizeof *archive.items);
    if (archive.items == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < archive.count; i++) {
        archive.items[i].number = i;
        TRY(result_get(entries, name, i, &archive.items[i].result));
        own_count += result_same_series(&archive.items[i].result, &one->result);
    }
    const bool series_is_full = own_count >= RESULTS_ARCHIVED_MAX;

    copy.result.list = *name;
    copy.result.has_former = false;
    copy.number = archive.count;
    if (series_is_full || archive.count >= RESULTS_MAX) {
        TRY(read_misses(list, &one->result, &archive));
        const struct full_result *least =
            find_least(&archive, series_is_full ? &one->result : NULL);

        copy.number = least->number;
        TRY(summaries_lose_pass(list->facts, AMONG_RESULTS, least->result.index));
    }
    TRY(put_full(entries, &copy));
    return result_put_archived(entries, &copy.result);
}

static enum tally_err mark_list(struct list *list, const struct full_result *one)
{
    const struct result *result = &one->result;
    const bool failed = result->verdict == POLICY_VERDICT_FAILED;
    struct list_marks *marks = &list->marks;
    const uint32_t parties = marks->parties.count;
    const enum tally_err err = names_add_copies(list->entries->arena, &marks->parties,
                                                result->by.items, result->by.count);

    if (failed && result->index > marks->failed_index) marks->failed_index = result->index;
    if (!failed && one->retracted_index > marks->retracted_index)
        marks->retracted_index = one->retracted_index;
    list->marks_changed |=
        failed || one->retracted_index != 0 || marks->parties.count != parties;
    if (err != TALLY_OK || !failed) return err;
    return former_failure_put(list->entries, result);
}

static enum tally_err remove_result(struct list *list, const struct full_result *one)
{
    const struct entries *entries = list->entries;
    const struct tally_hash test =
        test_id_of(one->result.kind, one->result.suite, &one->measurement.test_digest);
    const struct tally_hash archive = archive_of(list->name, &test);
    struct test_marks marks;
    bool changed = false;
    enum tally_err err = mark_list(list, one);

    list->is_free[one->number] = true;
    if (err == TALLY_OK && one->fate == FATE_ARCHIVED)
        err = put_in_archive(list, &archive, one);
    else if (err == TALLY_OK)
        err = summaries_lose_pass(list->facts, AMONG_RESULTS, one->result.index);
    if (err != TALLY_OK || !result_may_pass(&one->result) ||
        one->measurement.metrics.count == 0)
        return err;
    err = test_marks_get(entries, &archive, &marks);
    if (err == TALLY_OK && one->fate == FATE_ARCHIVED && one->may_miss && !marks.is_missed) {
        marks.is_missed = changed = list->marks_changed = true;
        err = missed_test_put(entries, list->name, list->marks.missed_count++, &test);
    }
    if (err == TALLY_OK)
        err = metric_ranges_add(entries->arena, &marks.ranges, &one->measurement.metrics,
                                &changed);
    if (err != TALLY_OK || !changed) return err;
    return test_marks_put(entries, &archive, &marks);
}

/* Move the last results into the free slots, and shorten the list. */
static enum tally_err close_gaps(struct list *list)
{
    uint32_t count = list->count;
    enum tally_err err = TALLY_OK;

    for (uint32_t gap = 0; gap < count && err == TALLY_OK; gap++) {
        while (count > gap && list->is_free[count - 1]) count--;
        if (gap == count || !list->is_free[gap]) continue;
        count--;
        err = result_move(list->entries, &list->results[count], count, gap);
        if (err == TALLY_OK)
            err = test_data_move(list->entries, &list->results[count], count, gap);
    }
    if (err != TALLY_OK || count == list->count) return err;
    err = results_truncate(list->entries, list->name, count);
    return err == TALLY_OK ? test_data_truncate(list->entries, list->name, count) : err;
}

/* ---- adding a result ---- */

/* Free the slot of a full list that result_list_gather() chose. */
static enum tally_err remove_spare(struct list *list, struct full_result *added)
{
    struct suite_results suite;
    enum tally_err err = judge_suite(list, &list->results[added->number], NULL, &suite);

    for (uint32_t i = 0; i < suite.count && err == TALLY_OK; i++) {
        struct full_result *one = &suite.items[i];

        if (one->number != added->number) continue;
        one->fate = one->is_repeated && !one->may_miss ? FATE_DROPPED : FATE_ARCHIVED;
        err = remove_result(list, one);
    }
    return err == TALLY_OK ? result_keep_former(list->entries, added->number, &added->result)
                           : err;
}

static enum tally_err add_to_list(struct list *list, struct full_result *added)
{
    struct suite_results suite = {.count = 0};
    enum tally_err err = added->number < list->count ? remove_spare(list, added) : TALLY_OK;

    if (err == TALLY_OK) err = judge_suite(list, &added->result, added, &suite);
    for (uint32_t i = suite.count; i > 0 && err == TALLY_OK; i--) {
        const struct full_result *one = &suite.items[i - 1];

        if (one->fate == FATE_STAYS) continue;
        err = remove_result(list, one);
        if (added->number == list->count) added->number = one->number;
    }
    if (err == TALLY_OK) err = put_full(list->entries, added);
    if (err != TALLY_OK || added->number == list->count) return err;
    list->results[added->number] = added->result;
    list->is_free[added->number] = false;
    return close_gaps(list);
}

enum tally_err result_list_add(const struct event *event, struct facts *facts,
                               const struct test_data *data)
{
    struct full_result added = {.result = facts->result,
                                .number = facts->result_slot,
                                .measurement = {facts->govern->index,
                                                event->judged.suite_digest, false,
                                                event->metrics},
                                .data = *data,
                                .is_valid = true};
    struct list list;
    enum tally_err err = open_list(facts, &list);

    added.result.retractor = "";
    if (facts->auth_chain != NULL)
        added.result.chain =
            (struct result_chain){facts->auth_chain->count, facts->auth_chain->items};
    if (err != TALLY_OK) return err;
    if (list.count < RESULTS_RECENT_MAX) return put_full(facts->entries, &added);
    err = read_list(event, &list);
    if (err != TALLY_OK) return err;
    if (added.number == NO_SLOT) { /* a failure, whose finding keeps the no */
        added.fate = FATE_ARCHIVED;
        err = remove_result(&list, &added);
    } else {
        err = add_to_list(&list, &added);
    }
    if (err != TALLY_OK || !list.marks_changed) return err;
    return list_marks_put(facts->entries, list.name, &list.marks);
}

enum tally_err result_list_retract(const struct event *event, const struct facts *facts,
                                   const struct tally_hash *list)
{
    struct list_marks marks;
    struct event_position position = {.index = 0};
    struct auth_chain chain = {.count = 0};
    enum tally_err err = list_marks_get(facts->entries, list, &marks);

    if (err != TALLY_OK || marks.parties.count == 0) return err; /* no result has left */
    err = event_position_get(facts->entries, &event_ref(event, REL_CORRECTS)->event_hash, NULL,
                             &position);
    if (err == TALLY_OK)
        err = auth_chain_get(facts->entries, CHAIN_OF_RECORD, position.index, &chain);
    if (err != TALLY_OK || chain.count == 0)
        return err; /* an attestation that is no result has none */
    marks.retracted_index = facts->govern->index;
    return list_marks_put(facts->entries, list, &marks);
}
