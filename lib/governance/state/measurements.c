#include "governance/state/measurements.h"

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
    struct entry_key key;

    entry_key_numbered('M', result->list.bytes, sizeof result->list.bytes, number, 2, &key);
    const enum tally_err err =
        value_get(entries, &key, "list of metrics", decode_measurement, &stored);

    /* A result without metrics may have replaced the one that the entry belongs to. */
    *ret_measurement =
        stored.index == result->index ? stored : (struct measurement){.index = 0};
    return err;
}

enum tally_err measurement_put(const struct entries *entries, const struct tally_hash *root,
                               uint32_t number, const struct measurement *measurement)
{
    struct entry_key key;

    entry_key_numbered('M', root->bytes, sizeof root->bytes, number, 2, &key);
    return value_put(entries, &key, encode_measurement, measurement);
}

enum tally_err measurement_meets(const struct entries *entries, const struct result *result,
                                 uint32_t number, const struct thresholds *thresholds,
                                 bool *ret_meets)
{
    struct measurement measurement;
    const enum tally_err err = measurement_get(entries, result, number, &measurement);

    measurement.metrics.exact_names = true;
    *ret_meets = err == TALLY_OK && thresholds_judge(thresholds, &measurement.metrics, NULL,
                                                     NULL) == THRESHOLD_MET;
    return err;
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
