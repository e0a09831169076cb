/* results - Stores the evaluations, risk assessments and attestations of an artifact
 * (entry.h). Policies require them as evidence. Their metrics are stored beside them.
 *
 *   key                     value
 *   'v' list                u16: the number of results
 *   'v' list, number u16    struct result; subject.h stores whether it is retracted
 *   'J' 'r', report digest  struct first_report
 *
 * A list is named by a manifest root, or by what registration_results() returns. */
#ifndef STATE_RESULTS_H
#define STATE_RESULTS_H

#include "formats/event/threshold.h"
#include "governance/state/auth_chain.h"
#include "governance/state/subject.h"
#include "governance/state/value.h"

/* A result for an artifact, under whichever name it was recorded. */
struct result {
    struct tally_hash list;        /* set by result_get() */
    struct tally_hash event, root; /* root: the exact artifact that was evaluated */
    uint8_t kind, verdict;         /* enum policy_evidence_kind, enum policy_verdict */
    bool measured; /* nobody typed a verdict, so it is inconclusive; from feature level 4 on */
    uint64_t time_ms, index;
    uint64_t owning_subject; /* the model of the evaluated version; see owning_subject_of() */
    struct parties by;
    struct bytes suite; /* empty: none */
    /* From feature level 5 on: */
    bool has_roles;        /* it was recorded at such a level */
    struct names roles;    /* that the recorder had over the subject at that time */
    const char *retractor; /* NULL or "": nobody retracted it at such a level */
    struct tally_hash
        reuses;        /* the event that named its report for other behaviour; or zeros */
    bool may_coincide; /* the reused report is so short that it still counts for a recipe */
    /* Could it clear a failure when it was recorded? That is stored from level 6 on. */
    enum result_standing { RESULT_UNKNOWN, RESULT_PASS, RESULT_NO_PASS } standing;
    bool has_former; /* see result_keep_former() */
    /* From feature level 7 on, a copy of its authorisation chain, which spares a status proof
     * one entry with a path of its own. */
    struct result_chain {
        uint32_t count;
        struct auth_chain_item *items;
    } chain;
};
enum { RESULTS_MAX = 256 };
/* The share of one principal below feature level 7. In a shorter list, no result was
 * replaced. */
enum { RESULTS_OF_ONE_MAX = 64 };
TALLY_NODISCARD enum tally_err results_count(const struct entries *entries,
                                             const struct tally_hash *root,
                                             uint32_t *ret_count);
/* Read result `number` of this artifact. A missing result is TALLY_E_CORRUPT. */
TALLY_NODISCARD enum tally_err result_get(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          struct result *ret_result);
/* Store a result as number `number`, which either appends it or replaces another. */
TALLY_NODISCARD enum tally_err result_put(const struct entries *entries,
                                          const struct tally_hash *root, uint32_t number,
                                          const struct result *result);
/* Copy the result of slot `from` to another slot, with its metrics and its former result. */
TALLY_NODISCARD enum tally_err result_move(const struct entries *entries,
                                           const struct result *result, uint32_t from,
                                           uint32_t to);
/* Shorten a list. The entries of the later slots remain, and are not read. */
TALLY_NODISCARD enum tally_err results_truncate(const struct entries *entries,
                                                const struct tally_hash *root, uint32_t count);

/* Call it before `newer` is stored as `number`. If that would replace a result from below
 * feature level 5, on which an old approval may depend, it copies that result and its metrics
 * to RESULTS_MAX + number. It sets newer->has_former if the slot has such a copy. */
TALLY_NODISCARD enum tally_err result_keep_former(const struct entries *entries,
                                                  uint32_t number, struct result *newer);

/* A struct result. Inside another entry it must have roles. */
value_code value_result;

/* The evaluation that first named a report. */
struct first_report {
    const char *version; /* NULL: there is none */
    struct tally_hash event;
};
TALLY_NODISCARD enum tally_err first_report_get(const struct entries *entries,
                                                const struct tally_hash *digest,
                                                struct first_report *ret_first);
TALLY_NODISCARD enum tally_err first_report_put(const struct entries *entries,
                                                const struct tally_hash *digest,
                                                const struct first_report *first);
/* Does the result reuse the report of an evaluation that is not retracted? */
TALLY_NODISCARD enum tally_err result_reuses_report(const struct entries *entries,
                                                    const struct result *result,
                                                    bool *ret_reuses);

/* ---- measurements ---------------------------------------------------------------------- */

/* Stores the metrics of evaluations beside their results (entry.h, results.h).
 *
 *   key                             value
 *   'M' list, number u16            struct measurement of the result with this number */

struct measurement {
    uint64_t index; /* of its record */
    struct tally_hash test_digest;
    bool contested; /* a principal other than its recorder retracted the result */
    struct metrics metrics;
};
/* Read the measurement of `result`, which has this number. Zeros if it has no metrics. */
TALLY_NODISCARD enum tally_err measurement_get(const struct entries *entries,
                                               const struct result *result, uint32_t number,
                                               struct measurement *ret_measurement);
TALLY_NODISCARD enum tally_err measurement_put(const struct entries *entries,
                                               const struct tally_hash *root, uint32_t number,
                                               const struct measurement *measurement);

/* Metrics inside another entry. A known number of samples follows them as a metric without a
 * name, so a list without one is stored as at feature level 4. */
void value_metrics(struct codec *codec, struct metrics *metrics);
/* Thresholds inside another entry. An invalid list is corrupt. */
void value_thresholds(struct codec *codec, struct thresholds *thresholds);

#endif
