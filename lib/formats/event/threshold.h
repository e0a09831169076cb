/* threshold - Limits on metrics, and the function that judges a result by them.
 *
 * docs/reference/policy-language.md, "Thresholds", states the rules. Pure and thread-safe. */
#ifndef EVENT_THRESHOLD_H
#define EVENT_THRESHOLD_H

#include <stddef.h>
#include <tally/err.h>

#include "base/arena.h"
#include "formats/event/metric.h"

/* ThresholdKind of proto/event.proto. A value that equals its limit meets it. */
enum threshold_kind {
    THRESHOLD_AT_LEAST = 1,
    THRESHOLD_AT_MOST,
    THRESHOLD_MAX_GAP,  /* between the highest and the lowest value of all groups */
    THRESHOLD_MAX_DROP, /* below the value of the version in use */
    THRESHOLD_MAX_RISE,
    THRESHOLD_MIN_SAMPLES, /* of the whole result, under the name THRESHOLD_SAMPLES */
    THRESHOLD_KIND_LAST = THRESHOLD_MIN_SAMPLES,
};
#define THRESHOLD_SAMPLES "samples"
/* The key in YAML, such as "at_least". */
const char *threshold_kind_name(enum threshold_kind kind);
/* Does the kind compare with the version in use? The other limits on values are absolute. */
bool threshold_is_relative(enum threshold_kind kind);

/* One limit. The texts are borrowed, and are never NULL. */
struct threshold {
    const char *name;
    const char *group; /* "": the overall value; always "" for THRESHOLD_MAX_GAP */
    enum threshold_kind kind;
    struct decimal limit;
};
enum { THRESHOLDS_MAX = 64 };
/* A valid list ascends by threshold_order(), without duplicates. */
struct thresholds {
    uint32_t count;
    const struct threshold *items;
};
/* Compare by name, group and kind, like strcmp(). */
int threshold_order(const struct threshold *a, const struct threshold *b);
/* Why the list is not valid, as a static text; NULL if it is valid. */
const char *thresholds_fault(const struct thresholds *thresholds);
/* Does the list have an absolute limit on a value? */
bool thresholds_have_absolute(const struct thresholds *thresholds);
/* The number of samples that it demands, which needs feature level 5; or 0. */
uint64_t thresholds_min_samples(const struct thresholds *thresholds);
/* Does every result that meets `strict` also meet `wanted`, going by equal names and kinds? */
bool thresholds_imply(const struct thresholds *strict, const struct thresholds *wanted);

/* ---- judging ---- */

/* Ordered from best to worst. */
enum threshold_outcome {
    THRESHOLD_MET,
    THRESHOLD_TOO_FEW,     /* the result has too few samples, or does not say how many */
    THRESHOLD_LACKING,     /* the result lacks the metric, or has fewer than two groups of it */
    THRESHOLD_NO_BASELINE, /* the version in use lacks the metric */
    THRESHOLD_MISSED,
};
/* "met", "too_few", "lacking", "no_baseline" or "missed". */
const char *threshold_outcome_name(enum threshold_outcome outcome);

/* The pointers borrow from the arguments of thresholds_judge(). */
struct threshold_miss {
    const struct threshold *threshold; /* NULL if all are met */
    enum threshold_outcome outcome;
    /* With THRESHOLD_MISSED: the worst value, and the value that it was compared with, which is
     * the lowest group or the baseline. `other` is NULL for at_least and at_most. With
     * THRESHOLD_TOO_FEW, `metric` is a value whose miss is inconclusive, or NULL. */
    const struct metric *metric, *other;
    uint64_t samples; /* of the result, with THRESHOLD_TOO_FEW */
};

/* Judge metrics, and return the worst outcome. If a metric occurs more than once, here or in
 * the baseline, the least favourable value counts. `baseline` holds the metrics of the version
 * in use. It is NULL if there is no such version, and then a relative limit only needs its
 * metric to be present. *ret_miss (NULL is accepted) gets the first threshold with the worst
 * outcome. */
enum threshold_outcome thresholds_judge(const struct thresholds *thresholds,
                                        const struct metrics *metrics,
                                        const struct metrics *baseline,
                                        struct threshold_miss *ret_miss);

enum { THRESHOLD_TEXT_SIZE = 768 };
/* Describe a miss: "auc is 0.51, but must be at least 0.8". Returns `ret_text`. */
const char *threshold_miss_text(const struct threshold_miss *miss,
                                char ret_text[THRESHOLD_TEXT_SIZE]);
/* Describe a threshold: "auc at least 0.8". Returns `ret_text`. */
const char *threshold_text(const struct threshold *threshold,
                           char ret_text[THRESHOLD_TEXT_SIZE]);

/* ---- message Threshold ---- */

struct Tally__Threshold;

/* Convert decoded messages. The list is in the arena and borrows their texts. The caller must
 * check it with thresholds_fault(). Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err
thresholds_from_messages(struct Tally__Threshold *const *messages, size_t count,
                         struct arena *arena, struct thresholds *ret_thresholds);
/* Return `thresholds->count` messages in the arena, or NULL if out of memory. */
struct Tally__Threshold **thresholds_to_messages(const struct thresholds *thresholds,
                                                 struct arena *arena);

#endif
