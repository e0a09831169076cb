#include "governance/state/metric_ranges.h"

bool metrics_same_names(const struct metrics *a, const struct metrics *b)
{
    if (a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (strcmp(a->items[i].name, b->items[i].name) != 0 ||
            strcmp(a->items[i].group, b->items[i].group) != 0)
            return false;
    return true;
}

static int bits_of(uint64_t number)
{
    return number == 0 ? 0 : 64 - __builtin_clzll(number);
}

/* A range owns its items, although struct metrics declares them constant. */
static void set_value(struct metrics *side, uint32_t at, struct decimal value)
{
    ((struct metric *)side->items)[at].value = value;
}

static void widen_values(struct metric_range *range, const struct metrics *metrics,
                         bool *changed)
{
    struct metrics *low = &range->sides[RANGE_LOW], *high = &range->sides[RANGE_HIGH];

    for (uint32_t i = 0; i < metrics->count; i++) {
        const struct decimal value = metrics->items[i].value;
        const bool is_lower = metric_number_compare(value, low->items[i].value) < 0;

        if (!is_lower && metric_number_compare(value, high->items[i].value) <= 0) continue;
        set_value(is_lower ? low : high, i, value);
        *changed = true;
    }
    if (metrics->samples <= low->samples) return;
    for (int i = 0; i < RANGE_SIDES; i++) range->sides[i].samples = metrics->samples;
    *changed = true;
}

/* Every gap misses a negative limit, and the miss names the highest and the lowest group. */
static bool find_gap(const struct metrics *metrics, const char *name,
                     struct threshold_miss *ret_gap)
{
    const struct threshold negative = {name, "", THRESHOLD_MAX_GAP, {-1, 0}};

    return thresholds_judge(&(struct thresholds){1, &negative}, metrics, NULL, ret_gap) ==
           THRESHOLD_MISSED;
}

static void widen_gap(struct metrics *widest, const struct metrics *metrics, const char *name,
                      bool *changed)
{
    struct threshold_miss old, new;
    struct decimal gap;

    if (!find_gap(widest, name, &old) || !find_gap(metrics, name, &new)) return;
    if (!metric_difference(old.metric->value, old.other->value, &gap)) {
        /* The gaps cannot be compared exactly, so keep one that contains both. */
        if (metric_number_compare(new.metric->value, old.metric->value) > 0)
            set_value(widest, (uint32_t)(old.metric - widest->items), new.metric->value);
        if (metric_number_compare(new.other->value, old.other->value) < 0)
            set_value(widest, (uint32_t)(old.other - widest->items), new.other->value);
        *changed = true;
        return;
    }
    if (metric_difference_compare(new.metric->value, new.other->value, gap) <= 0) return;
    for (uint32_t i = 0; i < metrics->count; i++)
        if (strcmp(metrics->items[i].name, name) == 0)
            set_value(widest, i, metrics->items[i].value);
    *changed = true;
}

static void widen_gaps(struct metrics *widest, const struct metrics *metrics, bool *changed)
{
    const char *done = "";

    for (uint32_t i = 0; i < metrics->count; i++) {
        const struct metric *metric = &metrics->items[i];

        if (metric->group[0] == '\0' || strcmp(metric->name, done) == 0) continue;
        widen_gap(widest, metrics, metric->name, changed);
        done = metric->name;
    }
}

static enum tally_err add_range(struct arena *arena, struct metric_ranges *ranges,
                                const struct metrics *metrics)
{
    struct metric_range range;

    for (int i = 0; i < RANGE_SIDES; i++) {
        struct metric *items = arena_zalloc(arena, metrics->count, sizeof *items);

        if (items == NULL) return TALLY_E_NO_MEMORY;
        memcpy(items, metrics->items, metrics->count * sizeof *items);
        range.sides[i] = (struct metrics){
            .count = metrics->count, .items = items, .samples = metrics->samples};
    }
    return ARENA_APPEND(arena, ranges->items, ranges->count, range);
}

enum tally_err metric_ranges_add(struct arena *arena, struct metric_ranges *ranges,
                                 const struct metrics *metrics, bool *changed)
{
    if (metrics->count == 0) return TALLY_OK;
    for (uint32_t i = 0; i < ranges->count; i++) {
        struct metric_range *range = &ranges->items[i];
        const struct metrics *known = &range->sides[RANGE_LOW];

        if (bits_of(known->samples) != bits_of(metrics->samples) ||
            !metrics_same_names(known, metrics))
            continue;
        widen_values(range, metrics, changed);
        widen_gaps(&range->sides[RANGE_WIDEST], metrics, changed);
        return TALLY_OK;
    }
    if (ranges->is_incomplete) return TALLY_OK;
    *changed = true;
    ranges->is_incomplete = ranges->count == METRIC_RANGES_MAX;
    return ranges->is_incomplete ? TALLY_OK : add_range(arena, ranges, metrics);
}

const struct metrics *metric_range_worst(const struct metric_range *range,
                                         enum threshold_kind kind)
{
    if (kind == THRESHOLD_MAX_GAP) return &range->sides[RANGE_WIDEST];
    if (kind == THRESHOLD_AT_MOST || kind == THRESHOLD_MAX_RISE)
        return &range->sides[RANGE_HIGH];
    return &range->sides[RANGE_LOW];
}

void value_metric_ranges(struct codec *codec, struct metric_ranges *ranges)
{
    value_flag(codec, &ranges->is_incomplete);
    VALUE_LIST(codec, ranges->items, ranges->count);
    for (uint32_t i = 0; i < ranges->count; i++) {
        struct metrics *sides = ranges->items[i].sides;

        for (int k = 0; k < RANGE_SIDES; k++) {
            value_metrics(codec, &sides[k]);
            value_check(codec, sides[k].count == sides[0].count);
        }
    }
}
