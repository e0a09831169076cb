/* Encodes the results about an artifact, their metrics, and the first use of each report
 * (results.h).
 *
 * The results of an artifact are numbered from 0 without gaps, and a further entry holds their
 * count. Metrics are stored apart, under the same number, and belong to a result only if both
 * name the same record. The number of samples is stored as a last metric without a name. */
#include "governance/state/results.h"

#include "base/assert.h"
#include "crypto/hash.h"
#include "governance/state/value.h"

/* ---- metrics and thresholds ------------------------------------------------------------ */

static void code_decimal(struct codec *codec, struct decimal *number)
{
    VALUE_NUMBER(codec, number->value, 8);
    const uint64_t exponent = value_number(codec, (uint32_t)number->exponent, 4);

    if (codec->reads) number->exponent = (int32_t)exponent;
}

void value_metrics(struct codec *codec, struct metrics *metrics)
{
    if (codec->reads) *metrics = (struct metrics){.count = 0};
    struct metric *items = (struct metric *)metrics->items;
    struct metric samples = {"", "", {(int64_t)metrics->samples, 0}};
    uint32_t count = metrics->count + (metrics->samples != 0 ? 1 : 0);

    VALUE_LIST(codec, items, count);
    for (uint32_t i = 0; i < count; i++) {
        struct metric *metric = codec->reads || i < metrics->count ? &items[i] : &samples;

        value_string(codec, &metric->name);
        value_string(codec, &metric->group);
        code_decimal(codec, &metric->value);
    }
    if (!codec->reads) return;
    *metrics = (struct metrics){.count = count, .items = items};
    if (count > 0 && !codec->in.bad && items[count - 1].name[0] == '\0')
        metrics->samples = (uint64_t)items[--metrics->count].value.value;
}

static void code_measurement(struct codec *codec, void *value)
{
    struct measurement *measurement = value;

    VALUE_NUMBER(codec, measurement->index, 8);
    value_hash(codec, &measurement->test_digest);
    value_flag(codec, &measurement->contested);
    value_metrics(codec, &measurement->metrics);
}

enum tally_err measurement_get(const struct entries *entries, const struct result *result,
                               uint32_t number, struct measurement *ret_measurement)
{
    struct measurement stored = {.index = 0};

    const enum tally_err err =
        value_get(entries, KEY_OF_HASH_AND('M', &result->list, number, 2), "list of metrics",
                  code_measurement, &stored);

    /* A result without metrics may have replaced the one that the entry belongs to. */
    *ret_measurement =
        stored.index == result->index ? stored : (struct measurement){.index = 0};
    return err;
}

enum tally_err measurement_put(const struct entries *entries, const struct tally_hash *root,
                               uint32_t number, const struct measurement *measurement)
{
    return value_put(entries, KEY_OF_HASH_AND('M', root, number, 2), code_measurement,
                     measurement);
}

void value_thresholds(struct codec *codec, struct thresholds *thresholds)
{
    VALUE_LIST(codec, thresholds->items, thresholds->count);
    for (uint32_t i = 0; i < thresholds->count; i++) {
        struct threshold *item = (struct threshold *)&thresholds->items[i];

        value_string(codec, &item->name);
        value_string(codec, &item->group);
        VALUE_NUMBER(codec, item->kind, 1);
        code_decimal(codec, &item->limit);
    }
    value_check(codec, thresholds_fault(thresholds) == NULL);
}

/* ---- results --------------------------------------------------------------------------- */

enum { RESULT_VERSION = 3, HAS_FORMER = 8, HAS_CHAIN = 16 };
enum { INCONCLUSIVE = 2, MEASURED = 4 }; /* stored verdicts: enum policy_verdict, or MEASURED */

static void code_count(struct codec *codec, void *value)
{
    uint32_t *count = value;

    VALUE_NUMBER(codec, *count, 2);
    value_check(codec, *count <= RESULTS_MAX);
}

enum tally_err results_count(const struct entries *entries, const struct tally_hash *root,
                             uint32_t *ret_count)
{
    *ret_count = 0;
    return value_get(entries, KEY_OF_HASH('v', root), "count of results", code_count,
                     ret_count);
}

static void code_chain(struct codec *codec, struct result_chain *chain)
{
    VALUE_LIST(codec, chain->items, chain->count);
    for (uint32_t i = 0; i < chain->count; i++) {
        VALUE_NUMBER(codec, chain->items[i].line, 4);
        VALUE_NUMBER(codec, chain->items[i].index, 8);
    }
}

void value_result(struct codec *codec, void *value)
{
    struct result *result = value;
    const char *retractor = result->retractor == NULL ? "" : result->retractor;
    uint8_t verdict = result->measured ? (uint8_t)MEASURED : result->verdict;
    uint8_t flags = (uint8_t)(result->standing << 1 | result->has_roles |
                              (result->has_former ? HAS_FORMER : 0) |
                              (result->chain.count > 0 ? HAS_CHAIN : 0));

    value_check(codec, value_number(codec, RESULT_VERSION, 1) == RESULT_VERSION);
    value_hash(codec, &result->event);
    value_hash(codec, &result->root);
    VALUE_NUMBER(codec, result->kind, 1);
    VALUE_NUMBER(codec, verdict, 1);
    value_check(codec, verdict >= 1 && verdict <= MEASURED);
    if (codec->reads) {
        result->measured = verdict == MEASURED;
        result->verdict = result->measured ? (uint8_t)INCONCLUSIVE : verdict;
    }
    VALUE_NUMBER(codec, result->time_ms, 8);
    VALUE_NUMBER(codec, result->index, 8);
    VALUE_NUMBER(codec, result->owning_subject, 8);
    value_parties(codec, &result->by);
    value_sized(codec, &result->suite, 2);
    if (!value_continues(codec, result->has_roles || retractor[0] != '\0')) return;
    VALUE_NUMBER(codec, flags, 1);
    value_names(codec, &result->roles);
    value_string(codec, &retractor);
    if (codec->reads) {
        result->has_roles = (flags & 1) != 0;
        result->standing = (enum result_standing)((flags & ~(HAS_FORMER | HAS_CHAIN)) >> 1);
        result->has_former = (flags & HAS_FORMER) != 0;
        result->retractor = retractor;
    }
    value_check(codec, result->standing <= RESULT_NO_PASS);
    if ((flags & HAS_CHAIN) != 0) code_chain(codec, &result->chain);
    if (!value_optional(codec, !hash_is_zero(&result->reuses))) return;
    value_hash(codec, &result->reuses);
    value_flag(codec, &result->may_coincide);
}

enum tally_err result_get(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, struct result *ret_result)
{
    static const char what[] = "result for an artifact";
    const struct entry_key *key = KEY_OF_HASH_AND('v', root, number, 2);

    *ret_result = (struct result){.list = *root, .retractor = ""};
    const enum tally_err err = value_get(entries, key, what, value_result, ret_result);

    if (err != TALLY_OK || ret_result->verdict != 0) return err;
    return entry_damaged(entries, what);
}

static enum tally_err copy_slot(const struct entries *entries, const struct result *result,
                                uint32_t from, uint32_t to)
{
    struct measurement measurement;
    enum tally_err err = measurement_get(entries, result, from, &measurement);

    if (err == TALLY_OK && measurement.index != 0)
        err = measurement_put(entries, &result->list, to, &measurement);
    if (err != TALLY_OK) return err;
    return value_put(entries, KEY_OF_HASH_AND('v', &result->list, to, 2), value_result, result);
}

enum tally_err result_move(const struct entries *entries, const struct result *result,
                           uint32_t from, uint32_t to)
{
    struct result former;
    enum tally_err err = copy_slot(entries, result, from, to);

    if (err != TALLY_OK || !result->has_former) return err;
    err = result_get(entries, &result->list, RESULTS_MAX + from, &former);
    return err == TALLY_OK ? copy_slot(entries, &former, RESULTS_MAX + from, RESULTS_MAX + to)
                           : err;
}

enum tally_err results_truncate(const struct entries *entries, const struct tally_hash *root,
                                uint32_t count)
{
    return value_put(entries, KEY_OF_HASH('v', root), code_count, &count);
}

enum tally_err result_keep_former(const struct entries *entries, uint32_t number,
                                  struct result *newer)
{
    struct result old;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, &newer->list, &count);

    if (err != TALLY_OK || number == count) return err;
    err = result_get(entries, &newer->list, number, &old);
    newer->has_former = old.has_former || !old.has_roles;
    if (err != TALLY_OK || old.has_roles) return err;
    return copy_slot(entries, &old, number, RESULTS_MAX + number);
}

enum tally_err result_put(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, const struct result *result)
{
    uint32_t known = 0;
    enum tally_err err = results_count(entries, root, &known);

    if (err != TALLY_OK) return err;
    ASSERT(number <= known && number < RESULTS_MAX);
    err = value_put(entries, KEY_OF_HASH_AND('v', root, number, 2), value_result, result);
    if (err != TALLY_OK || number < known) return err;
    return value_put(entries, KEY_OF_HASH('v', root), code_count, &(uint32_t){number + 1});
}

/* ---- reports --------------------------------------------------------------------------- */

#define REPORT_KEY(digest) KEY_OF_PARTS('J', text_bytes("r"), hash_bytes(digest))

static void code_report(struct codec *codec, void *value)
{
    struct first_report *first = value;

    value_string(codec, &first->version);
    value_hash(codec, &first->event);
}

enum tally_err first_report_get(const struct entries *entries, const struct tally_hash *digest,
                                struct first_report *ret_first)
{
    *ret_first = (struct first_report){.version = NULL};
    return value_get(entries, REPORT_KEY(digest), "first use of a report", code_report,
                     ret_first);
}

enum tally_err first_report_put(const struct entries *entries, const struct tally_hash *digest,
                                const struct first_report *first)
{
    return value_put(entries, REPORT_KEY(digest), code_report, first);
}

enum tally_err result_reuses_report(const struct entries *entries, const struct result *result,
                                    bool *ret_reuses)
{
    bool retracted = true;
    const enum tally_err err = hash_is_zero(&result->reuses)
                                   ? TALLY_OK
                                   : retracted_get(entries, &result->reuses, &retracted, NULL);

    *ret_reuses = !retracted;
    return err;
}
