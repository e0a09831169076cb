#include "client/read/scales.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/text/text.h"

/* ---- what the name of a metric says about its values ---- */

enum range {
    RANGE_UNKNOWN,
    RANGE_SHARE,    /* from 0 to 1, or from 0 to 100 */
    RANGE_PER_CENT, /* from 0 to 100 */
    RANGE_OPEN,     /* values above 1 are ordinary */
};

static const char open_words[] =
    "loss perplexity ppl entropy nll bits bpb latency time runtime duration ms us s sec second "
    "seconds minutes hours throughput speed speedup qps rps fps per count counts num number "
    "total samples tokens length size bytes mb gb memory cost usd ratio impact lift odds mae "
    "mse rmse squared absolute distance divergence psi kl reward elo rating learning request "
    "frame sample";
static const char share_words[] =
    "accuracy acc f1 f2 fbeta fscore precision recall sensitivity specificity auc auroc auprc "
    "map mrr ndcg iou miou dice em match pass bleu sacrebleu rouge rouge1 rouge2 rougel "
    "rougelsum meteor chrf bertscore wer cer rate winrate share fraction proportion "
    "probability coverage tpr fpr tnr fnr asr toxicity hallucination refusal faithfulness "
    "parity error";

static bool has_word(const char *name, const char *words)
{
    char word[LIMIT_METRIC_NAME_SIZE + 1];
    size_t size = 0;

    for (const char *at = name;; at++) {
        const bool begins_word =
            at > name && isupper((unsigned char)at[0]) && islower((unsigned char)at[-1]);

        if (size > 0 && (begins_word || !isalnum((unsigned char)*at))) {

            if (text_word_in(words, word, size)) return true;
            size = 0;
        }
        if (*at == '\0') return false;
        if (isalnum((unsigned char)*at) && size < LIMIT_METRIC_NAME_SIZE) word[size++] = *at;
    }
}

static enum range range_of(const char *name)
{
    if (has_word(name, "percent percentage pct cent") || text_ends(name, "%") ||
        text_ends(name, "%)"))
        return RANGE_PER_CENT;
    if (has_word(name, open_words)) return RANGE_OPEN;
    if (!has_word(name, share_words)) return RANGE_UNKNOWN;
    /* The mean error of a regression has the unit of its target. */
    return has_word(name, "error") && has_word(name, "mean median std standard max")
               ? RANGE_OPEN
               : RANGE_SHARE;
}

/* ---- values ---- */

static const struct decimal one = {1, 0}, hundred = {100, 0};

static bool is_above(struct decimal a, struct decimal b)
{
    return metric_number_compare(a, b) > 0;
}

static bool is_fraction(struct decimal number)
{
    return number.value > 0 && !is_above(number, one);
}

/* Rounding can take a fraction slightly above 1. A metric of an unknown range must be far
 * above it. */
static bool is_per_cent(struct decimal number, enum range range)
{
    const struct decimal least =
        range == RANGE_UNKNOWN ? (struct decimal){5, 0} : (struct decimal){1001, -3};

    return is_above(number, least) && !is_above(number, hundred);
}

/* The highest value of the metric, overall and in any group. */
static struct decimal highest(const struct metrics *metrics, const char *name)
{
    struct decimal found = {0, 0};

    for (uint32_t i = 0; i < metrics->count; i++)
        if (strcmp(metrics->items[i].name, name) == 0 &&
            is_above(metrics->items[i].value, found))
            found = metrics->items[i].value;
    return found;
}

bool scales_may_matter(const struct metrics *metrics)
{
    for (uint32_t i = 0; i < metrics->count; i++) {
        const enum range range = range_of(metrics->items[i].name);

        if (range == RANGE_SHARE ||
            (range != RANGE_OPEN && is_per_cent(metrics->items[i].value, range)))
            return true;
    }
    return false;
}

/* ---- one threshold ---- */

struct comparison {
    const struct threshold *threshold;
    const struct metrics *metrics, *baseline;
    const char *name; /* of the metric in `metrics` */
    enum range range;
    struct decimal value; /* for max_gap, that of the highest group */
};

static enum threshold_outcome judge(const struct comparison *comparison, struct decimal limit)
{
    struct threshold threshold = *comparison->threshold;

    threshold.limit = limit;
    return thresholds_judge(&(struct thresholds){1, &threshold}, comparison->metrics,
                            comparison->baseline, NULL);
}

/* Nearly every value in per cent is at least a fraction. A limit of 1 may be a count. */
static bool has_value_in_per_cent(const struct comparison *comparison)
{
    const struct decimal limit = comparison->threshold->limit;

    return comparison->threshold->kind == THRESHOLD_AT_LEAST && is_fraction(limit) &&
           is_per_cent(comparison->value, comparison->range) &&
           (comparison->range != RANGE_UNKNOWN || is_above(one, limit));
}

/* A small value in per cent looks like a fraction, so the other reading must miss the limit.
 * `at_most: 1` is how a policy demands fractions. */
static bool has_limit_in_per_cent(const struct comparison *comparison)
{
    const struct decimal limit = comparison->threshold->limit;

    if (comparison->range != RANGE_SHARE || is_above(one, limit) || is_above(limit, hundred) ||
        (comparison->threshold->kind == THRESHOLD_AT_MOST && !is_above(limit, one)))
        return false;
    return !is_above(highest(comparison->metrics, comparison->name), one) &&
           judge(comparison, (struct decimal){limit.value, limit.exponent - 2}) ==
               THRESHOLD_MISSED;
}

/* Is the improvement over the baseline that from a fraction to per cent, or the reverse? */
static bool has_other_baseline(const struct comparison *comparison, struct decimal before)
{
    const bool rises = comparison->threshold->kind == THRESHOLD_MAX_DROP;
    const struct decimal low = rises ? before : comparison->value;
    const struct decimal high = rises ? comparison->value : before;

    if (!is_fraction(low) || !is_per_cent(high, comparison->range) ||
        (!rises && comparison->range != RANGE_SHARE))
        return false;
    /* The values must differ by a factor above 5, which is high > 10 * low - high. */
    return metric_difference_compare((struct decimal){low.value, low.exponent + 1}, high,
                                     high) < 0;
}

bool scales_doubt(const struct threshold *threshold, const struct metrics *metrics,
                  const struct metrics *baseline, const char *baseline_of,
                  char ret_text[SCALES_TEXT_SIZE])
{
    const char *name = metrics_name(metrics, threshold->name);
    const struct metric *metric = metrics_find(metrics, name, threshold->group);
    const bool is_gap = threshold->kind == THRESHOLD_MAX_GAP;
    char value[METRIC_NUMBER_SIZE], other[METRIC_NUMBER_SIZE], limit[THRESHOLD_TEXT_SIZE];

    if (threshold->kind == THRESHOLD_MIN_SAMPLES || (metric == NULL && !is_gap)) return false;
    const struct comparison comparison = {
        .threshold = threshold,
        .metrics = metrics,
        .baseline = baseline,
        .name = name,
        .range = range_of(name),
        .value = is_gap ? highest(metrics, name) : metric->value,
    };
    const struct metric *before =
        baseline != NULL && threshold_is_relative(threshold->kind)
            ? metrics_find(baseline, threshold->name, threshold->group)
            : NULL;
    struct text text = text_begin(ret_text, SCALES_TEXT_SIZE);

    if (comparison.range == RANGE_OPEN || judge(&comparison, threshold->limit) != THRESHOLD_MET)
        return false;
    text_put(&text, "'%s' is met, but %s %s ", threshold_text(threshold, limit),
             is_gap ? "the highest value" : "the value",
             metric_number_print(comparison.value, value));
    if (has_value_in_per_cent(&comparison))
        text_put(&text, "looks like per cent, and the limit like a fraction");
    else if (before != NULL && has_other_baseline(&comparison, before->value))
        text_put(&text, "looks like %s, and the %s of %s like %s",
                 is_fraction(before->value) ? "per cent" : "a fraction",
                 metric_number_print(before->value, other), baseline_of,
                 is_fraction(before->value) ? "a fraction" : "per cent");
    else if (has_limit_in_per_cent(&comparison))
        text_put(&text, "looks like a fraction, and the limit like per cent");
    else
        return false;
    text_put(&text, "; Tally converts no scales");
    return true;
}
