/* Encodes the results about an artifact, their metrics, and the first use of each report
 * (results.h).
 *
 * The results of an artifact are numbered from 0 without gaps, and a further entry holds their
 * count. Metrics are stored apart, under the same number, and belong to a result only if both
 * name the same record. The number of samples is stored as a last metric without a name. */
#include "governance/state/results.h"

#include "base/assert.h"
#include "crypto/hash.h"

/* ---- metrics and thresholds ------------------------------------------------------------ */

static struct decimal get_decimal(struct bytes_reader *bytes)
{
    const int64_t value = (int64_t)bytes_get_u64(bytes);

    return (struct decimal){value, (int32_t)bytes_get_u32(bytes)};
}

static void put_decimal(struct bytes_writer *writer, struct decimal number)
{
    bytes_put_u64(writer, (uint64_t)number.value);
    bytes_put_u32(writer, (uint32_t)number.exponent);
}

void value_metrics(struct value_reader *reader, struct metrics *ret_metrics)
{
    *ret_metrics = (struct metrics){.count = 0};
    struct metric *items = value_list(reader, sizeof *items, &ret_metrics->count);

    for (uint32_t i = 0; i < ret_metrics->count; i++) {
        items[i].name = value_string(reader);
        items[i].group = value_string(reader);
        items[i].value = get_decimal(&reader->bytes);
    }
    ret_metrics->items = items;
    if (ret_metrics->count > 0 && !reader->bytes.bad &&
        items[ret_metrics->count - 1].name[0] == '\0')
        ret_metrics->samples = (uint64_t)items[--ret_metrics->count].value.value;
}

static void put_metric(struct bytes_writer *writer, const struct metric *metric)
{
    value_put_string(writer, metric->name);
    value_put_string(writer, metric->group);
    put_decimal(writer, metric->value);
}

void value_put_metrics(struct bytes_writer *writer, const struct metrics *metrics)
{
    value_put_count(writer, metrics->count + (metrics->samples != 0 ? 1 : 0));
    for (uint32_t i = 0; i < metrics->count; i++) put_metric(writer, &metrics->items[i]);
    if (metrics->samples != 0)
        put_metric(writer, &(struct metric){"", "", {(int64_t)metrics->samples, 0}});
}

static void decode_measurement(struct value_reader *reader, void *ret)
{
    struct measurement *measurement = ret;

    measurement->index = bytes_get_u64(&reader->bytes);
    value_hash(reader, &measurement->test_digest);
    measurement->contested = value_flag(reader);
    value_metrics(reader, &measurement->metrics);
}

static void encode_measurement(struct bytes_writer *writer, const void *from)
{
    const struct measurement *measurement = from;

    bytes_put_u64(writer, measurement->index);
    value_put_hash(writer, &measurement->test_digest);
    bytes_put_u8(writer, measurement->contested);
    value_put_metrics(writer, &measurement->metrics);
}

enum tally_err measurement_get(const struct entries *entries, const struct result *result,
                               uint32_t number, struct measurement *ret_measurement)
{
    struct measurement stored = {.index = 0};

    const enum tally_err err =
        value_get(entries, KEY_OF_HASH_AND('M', &result->list, number, 2), "list of metrics",
                  decode_measurement, &stored);

    /* A result without metrics may have replaced the one that the entry belongs to. */
    *ret_measurement =
        stored.index == result->index ? stored : (struct measurement){.index = 0};
    return err;
}

enum tally_err measurement_put(const struct entries *entries, const struct tally_hash *root,
                               uint32_t number, const struct measurement *measurement)
{
    return value_put(entries, KEY_OF_HASH_AND('M', root, number, 2), encode_measurement,
                     measurement);
}

void value_thresholds(struct value_reader *reader, struct thresholds *ret_thresholds)
{
    struct threshold *items = value_list(reader, sizeof *items, &ret_thresholds->count);

    for (uint32_t i = 0; i < ret_thresholds->count; i++) {
        items[i].name = value_string(reader);
        items[i].group = value_string(reader);
        items[i].kind = (enum threshold_kind)bytes_get_u8(&reader->bytes);
        items[i].limit = get_decimal(&reader->bytes);
    }
    ret_thresholds->items = items;
    if (thresholds_fault(ret_thresholds) != NULL) reader->bytes.bad = true;
}

void value_put_thresholds(struct bytes_writer *writer, const struct thresholds *thresholds)
{
    value_put_count(writer, thresholds->count);
    for (uint32_t i = 0; i < thresholds->count; i++) {
        value_put_string(writer, thresholds->items[i].name);
        value_put_string(writer, thresholds->items[i].group);
        bytes_put_u8(writer, (uint8_t)thresholds->items[i].kind);
        put_decimal(writer, thresholds->items[i].limit);
    }
}

/* ---- results --------------------------------------------------------------------------- */

enum { RESULT_VERSION = 3, HAS_FORMER = 8 };
enum { INCONCLUSIVE = 2, MEASURED = 4 }; /* stored verdicts: enum policy_verdict, or MEASURED */

static bool decode_count(struct bytes value, void *ret)
{
    struct bytes_reader reader = bytes_reader(value.data, value.size);
    uint32_t *count = ret;

    *count = bytes_get_u16(&reader);
    return bytes_reader_done(&reader) && *count <= RESULTS_MAX;
}

enum tally_err results_count(const struct entries *entries, const struct tally_hash *root,
                             uint32_t *ret_count)
{
    *ret_count = 0;
    return entry_read(entries, KEY_OF_HASH('v', root), "count of results", decode_count,
                      ret_count, NULL);
}

void value_result(struct value_reader *reader, void *ret)
{
    struct bytes_reader *bytes = &reader->bytes;
    const uint8_t version = bytes_get_u8(bytes);
    struct result *result = ret;

    value_hash(reader, &result->event);
    value_hash(reader, &result->root);
    result->kind = bytes_get_u8(bytes);
    result->verdict = bytes_get_u8(bytes);
    result->measured = result->verdict == MEASURED;
    if (result->measured) result->verdict = INCONCLUSIVE;
    result->time_ms = bytes_get_u64(bytes);
    result->index = bytes_get_u64(bytes);
    result->owning_subject = bytes_get_u64(bytes);
    parties_decode(bytes, &result->by);
    result->suite = bytes_get_sized(bytes, 2);
    if (version != RESULT_VERSION || result->verdict < 1 || result->verdict > 3)
        bytes->bad = true;
    if (value_ends(reader)) return;
    const uint8_t flags = bytes_get_u8(bytes);

    result->has_roles = (flags & 1) != 0;
    result->standing = (enum result_standing)((flags & ~HAS_FORMER) >> 1);
    result->has_former = (flags & HAS_FORMER) != 0;
    if (result->standing > RESULT_NO_PASS) bytes->bad = true;
    value_names(reader, &result->roles);
    result->retractor = value_string(reader);
    if (!value_flag(reader)) return;
    value_hash(reader, &result->reuses);
    result->may_coincide = value_flag(reader);
}

void value_put_result(struct bytes_writer *writer, const void *from)
{
    const struct result *result = from;
    const char *retractor = result->retractor == NULL ? "" : result->retractor;

    bytes_put_u8(writer, RESULT_VERSION);
    value_put_hash(writer, &result->event);
    value_put_hash(writer, &result->root);
    bytes_put_u8(writer, result->kind);
    bytes_put_u8(writer, result->measured ? (uint8_t)MEASURED : result->verdict);
    bytes_put_u64(writer, result->time_ms);
    bytes_put_u64(writer, result->index);
    bytes_put_u64(writer, result->owning_subject);
    parties_encode(writer, &result->by);
    bytes_put_sized(writer, result->suite, 2);
    if (!result->has_roles && retractor[0] == '\0') return;
    bytes_put_u8(writer, (uint8_t)(result->standing << 1 | result->has_roles |
                                   (result->has_former ? HAS_FORMER : 0)));
    value_put_names(writer, &result->roles);
    value_put_string(writer, retractor);
    bytes_put_u8(writer, !hash_is_zero(&result->reuses));
    if (hash_is_zero(&result->reuses)) return;
    value_put_hash(writer, &result->reuses);
    bytes_put_u8(writer, result->may_coincide);
}

enum tally_err result_get(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, struct result *ret_result)
{
    static const char what[] = "result for an artifact";
    const struct entry_key *key = KEY_OF_HASH_AND('v', root, number, 2);

    *ret_result = (struct result){.list = *root, .retractor = ""};
    const enum tally_err err = value_get(entries, key, what, value_result, ret_result);

    return err != TALLY_OK || ret_result->verdict != 0 ? err : entry_damaged(entries, what);
}

enum tally_err result_keep_former(const struct entries *entries, uint32_t number,
                                  struct result *newer)
{
    struct measurement measurement;
    struct result old;
    uint32_t count = 0;
    enum tally_err err = results_count(entries, &newer->list, &count);

    if (err != TALLY_OK || number == count) return err;
    err = result_get(entries, &newer->list, number, &old);
    newer->has_former = old.has_former || !old.has_roles;
    if (err != TALLY_OK || old.has_roles) return err;
    err = measurement_get(entries, &old, number, &measurement);
    if (err == TALLY_OK && measurement.index != 0)
        err = measurement_put(entries, &old.list, RESULTS_MAX + number, &measurement);
    if (err != TALLY_OK) return err;
    return value_put(entries, KEY_OF_HASH_AND('v', &old.list, RESULTS_MAX + number, 2),
                     value_put_result, &old);
}

enum tally_err result_put(const struct entries *entries, const struct tally_hash *root,
                          uint32_t number, const struct result *result)
{
    uint8_t count[2];
    struct bytes_writer counter = bytes_writer(count, sizeof count);
    uint32_t known = 0;
    enum tally_err err = results_count(entries, root, &known);

    if (err != TALLY_OK) return err;
    ASSERT(number <= known && number < RESULTS_MAX);
    err = value_put(entries, KEY_OF_HASH_AND('v', root, number, 2), value_put_result, result);
    if (number < known) return err;
    bytes_put_u16(&counter, (uint16_t)(number + 1));
    return err == TALLY_OK
               ? entry_put(entries, KEY_OF_HASH('v', root), bytes_of(count, sizeof count))
               : err;
}

/* ---- reports --------------------------------------------------------------------------- */

#define REPORT_KEY(digest) KEY_OF_PARTS('J', text_bytes("r"), hash_bytes(digest))

static void decode_report(struct value_reader *reader, void *ret)
{
    struct first_report *first = ret;

    first->version = value_string(reader);
    value_hash(reader, &first->event);
}

static void encode_report(struct bytes_writer *writer, const void *from)
{
    const struct first_report *first = from;

    value_put_string(writer, first->version);
    value_put_hash(writer, &first->event);
}

enum tally_err first_report_get(const struct entries *entries, const struct tally_hash *digest,
                                struct first_report *ret_first)
{
    *ret_first = (struct first_report){.version = NULL};
    return value_get(entries, REPORT_KEY(digest), "first use of a report", decode_report,
                     ret_first);
}

enum tally_err first_report_put(const struct entries *entries, const struct tally_hash *digest,
                                const struct first_report *first)
{
    return value_put(entries, REPORT_KEY(digest), encode_report, first);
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
