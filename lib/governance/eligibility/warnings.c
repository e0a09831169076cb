/* Collects the warnings about a version: what an operator or an approver should know, although
 * it does not end the approval (warnings.h).
 *
 * They come from findings that are not binding or not yet in effect, from what was reported
 * about the version, and from the terms of its approval compared with the policy, the tier and
 * the time now. A warning fails a strict check, so a warning that begins with time sets
 * stale_ms. There is at most one warning of a type for a record. A lack of memory is noted in
 * the inquiry, and never drops a warning silently. */
#include "governance/eligibility/warnings.h"

#include <inttypes.h>

#include "base/text/duration.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/legacy/passes.h"
#include "governance/eligibility/legacy/stricter.h"
#include "governance/eligibility/premises.h"
#include "governance/eligibility/requirements.h"
#include "governance/eligibility/stopped_data.h"
#include "governance/eligibility/training_data.h"

void warnings_add(struct inquiry *inquiry, struct warnings *warnings, struct tally_cause cause,
                  const char *text)
{
    struct arena *arena = inquiry->entries->arena;
    uint32_t causes_count = warnings->count;

    for (uint32_t i = 0; i < warnings->count; i++)
        if (warnings->items[i].index == cause.record &&
            strcmp(warnings->items[i].type, cause.kind) == 0)
            return;
    enum tally_err err = cause_copy(arena, cause, &cause);

    if (err == TALLY_OK) err = ARENA_APPEND(arena, warnings->causes, causes_count, cause);
    if (err == TALLY_OK)
        err = ARENA_APPEND(arena, warnings->items, warnings->count,
                           (struct tally_warning){cause.kind, text, cause.record});
    if (err != TALLY_OK) inquiry->out_of_memory = true;
    inquiry_note(inquiry, cause.record);
}

/* ---- results --------------------------------------------------------------------------- */

static bool is_incomplete(const struct result *result)
{
    return result->verdict == POLICY_VERDICT_INCONCLUSIVE && !result->measured;
}

/* Is the result valid, and is no newer one of its model and suite among the first `count` of
 * its list? With `tests`, only a complete run of these tests counts as newer. */
static enum tally_err is_current(struct inquiry *inquiry, const struct result *result,
                                 uint32_t count, const struct tally_hash *tests,
                                 bool *ret_current)
{
    enum tally_err err = inquiry_result_counts(inquiry, result, ret_current);

    for (uint32_t i = count; i > 0 && err == TALLY_OK && *ret_current; i--) {
        struct measurement measurement;
        struct result newer;
        bool valid = false;

        err = result_get(inquiry->entries, &result->list, i - 1, &newer);
        if (err != TALLY_OK || newer.index <= result->index ||
            newer.owning_subject != result->owning_subject ||
            !result_same_suite(&newer, result))
            continue;
        if (tests != NULL) {
            err = measurement_get(inquiry->entries, &newer, i - 1, &measurement);
            if (is_incomplete(&newer) || !hash_equal(&measurement.test_digest, tests)) continue;
        }
        if (err == TALLY_OK) err = inquiry_result_counts(inquiry, &newer, &valid);
        *ret_current = !valid;
    }
    return err;
}

/* The state does not keep the subject of a result, which can be a copy of the version. */
static struct tally_cause result_cause(struct inquiry *inquiry, const struct result *result,
                                       const char *type)
{
    return CAUSE(type, result->index,
                 .suite = inquiry_text(inquiry, "%.*s", (int)result->suite.size,
                                       (const char *)result->suite.data));
}

static void add_about_result(struct inquiry *inquiry, const struct result *result,
                             const char *type, const char *predicate, struct warnings *warnings)
{
    WARNINGS_PRINTF(inquiry, warnings, result_cause(inquiry, result, type),
                    "the %s evaluation %.*s %s (record %" PRIu64 ")",
                    policy_word_text(POLICY_WORD_EVIDENCE, result->kind),
                    (int)result->suite.size, (const char *)result->suite.data, predicate,
                    result->index);
}

/* Find the training data on which a result was measured, unless the result is superseded. From
 * feature level 7 on, the data of a superseded result are not read. */
static enum tally_err find_trained(struct inquiry *inquiry, const struct verdict *verdict,
                                   struct test_data_list *list, uint32_t number,
                                   struct result *ret_result, const char **ret_data)
{
    const struct entries *entries = inquiry->entries;
    const struct provenance *provenance = &verdict->concerns.provenance;
    const uint32_t level = inquiry->governance.level;
    const bool is_apart = !hash_is_zero(&list->items[number].test);
    uint64_t model = 0;
    bool current = false;
    enum tally_err err = TALLY_OK;

    *ret_data = NULL;
    if (!is_apart) {
        err = training_data_find(entries, level, provenance, list, number, ret_data);
        if (err != TALLY_OK || *ret_data == NULL) return err;
    }
    err = result_get(entries, registration_results(&verdict->registration), number, ret_result);
    if (err == TALLY_OK) err = is_current(inquiry, ret_result, list->count, NULL, &current);
    if (!current) *ret_data = NULL;
    if (err != TALLY_OK || !current || !is_apart) return err;
    err = owning_subject_of(entries, provenance->items[0].subject, &model);
    if (err != TALLY_OK) return err;
    if (ret_result->owning_subject != model) test_data_bound(list, number);
    return training_data_find(entries, level, provenance, list, number, ret_data);
}

/* A newer evaluation that is on training data too has its own warning. */
static enum tally_err add_trained(struct inquiry *inquiry, const struct verdict *verdict,
                                  struct warnings *warnings)
{
    const struct provenance *provenance = &verdict->concerns.provenance;
    const struct tally_hash *results = registration_results(&verdict->registration);
    struct test_data_list list = {.count = 0};
    bool trained = false;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < provenance->count; i++)
        trained = trained || provenance_is_training_data(&provenance->items[i]);
    if (trained) err = test_data_get(inquiry->entries, results, &list);
    for (uint32_t i = 0; i < list.count && err == TALLY_OK; i++) {
        const char *data;
        struct result result;

        err = find_trained(inquiry, verdict, &list, i, &result, &data);
        if (err == TALLY_OK && data != NULL)
            add_about_result(inquiry, &result, "tested_on_training_data",
                             inquiry_text(inquiry, "used %s the training data %s",
                                          list.items[i].truncated
                                              ? "too many test data to rule out an overlap with"
                                              : "test data that overlap or derive from",
                                          data),
                             warnings);
    }
    return err;
}

static enum tally_err add_reused(const struct evidence *evidence, const struct result *result,
                                 struct warnings *warnings)
{
    bool applies = false;
    enum tally_err err = result_reuses_report(evidence->inquiry->entries, result, &applies);

    if (err == TALLY_OK && applies)
        err = is_current(evidence->inquiry, result, evidence->results.count, NULL, &applies);
    if (err == TALLY_OK && applies)
        add_about_result(
            evidence->inquiry, result, "reused_report",
            "names a report that was already recorded for a model that behaves differently",
            warnings);
    return err;
}

static enum tally_err add_missed(const struct evidence *evidence,
                                 const struct requirement *clause, uint32_t number,
                                 struct warnings *warnings)
{
    const struct result *result = &evidence->results.items[number];
    char text[THRESHOLD_TEXT_SIZE];
    struct measurement measurement;
    struct threshold_miss miss;
    bool current = false;

    if (hash_is_zero(&clause->tests) || is_incomplete(result) ||
        !requirement_about(clause, result->kind, result->suite))
        return TALLY_OK;
    enum tally_err err =
        measurement_get(evidence->inquiry->entries, result, number, &measurement);

    if (err != TALLY_OK || hash_equal(&measurement.test_digest, &clause->tests) ||
        thresholds_judge(&clause->thresholds, &measurement.metrics, NULL, &miss) !=
            THRESHOLD_MISSED)
        return err;
    err = is_current(evidence->inquiry, result, evidence->results.count,
                     &measurement.test_digest, &current);
    if (err == TALLY_OK && current)
        add_about_result(evidence->inquiry, result, "missed_other_tests",
                         inquiry_text(evidence->inquiry,
                                      "misses a threshold of the approval on other tests: %s",
                                      threshold_miss_text(&miss, text)),
                         warnings);
    return err;
}

/* Warn of a miss on too few samples. As with a failure, only its recorder can retract it. */
static enum tally_err add_small(const struct evidence *evidence,
                                const struct requirement *clause, uint32_t number,
                                struct warnings *warnings)
{
    struct inquiry *inquiry = evidence->inquiry;
    const struct result *result = &evidence->results.items[number];
    char text[THRESHOLD_TEXT_SIZE];
    struct threshold_miss miss;
    bool replaced = false;

    if (!inquiry_has(inquiry, FEATURE_TOO_FEW_SAMPLES_IGNORED) ||
        thresholds_min_samples(&clause->thresholds) == 0)
        return TALLY_OK;
    enum tally_err err = evidence_misses(evidence, clause, number, &miss);

    if (err != TALLY_OK || miss.outcome != THRESHOLD_TOO_FEW || miss.metric == NULL) return err;
    for (uint32_t i = 0; i < evidence->results.count && err == TALLY_OK && !replaced; i++)
        if (evidence->results.items[i].index > result->index &&
            result_same_suite(&evidence->results.items[i], result))
            err = evidence_counts(evidence, clause, i, &replaced);
    if (err == TALLY_OK && !replaced)
        add_about_result(inquiry, result, "missed_small_run",
                         inquiry_text(inquiry, "should be repeated in full: %s",
                                      threshold_miss_text(&miss, text)),
                         warnings);
    return err;
}

/* Is it a valid result under the version's model that may be a pass? */
static enum tally_err is_own_pass(const struct evidence *evidence, const struct result *result,
                                  bool *ret_is)
{
    *ret_is = result->owning_subject == evidence->model && result_may_pass(result);
    return *ret_is ? inquiry_result_counts(evidence->inquiry, result, ret_is) : TALLY_OK;
}

/* Does one pass take the place of another, for each clause of the approval? */
static enum tally_err replaces(const struct evidence *evidence, uint32_t newer, uint32_t older,
                               bool *ret_replaces)
{
    const struct requirements *kept = &evidence->terms->requirements;
    const struct result *a = &evidence->results.items[newer],
                        *b = &evidence->results.items[older];
    struct evidence unnamed = *evidence;

    if (a->index <= b->index || !result_same_suite(a, b)) return TALLY_OK;
    enum tally_err err = is_own_pass(evidence, a, ret_replaces);

    /* Naming its recorder must not make the older pass easier to replace. */
    unnamed.ignores_named = true;
    for (uint32_t i = 0; i < kept->count && *ret_replaces && err == TALLY_OK; i++) {
        bool counted = false;

        err = evidence_counts(&unnamed, &kept->items[i], older, &counted);
        if (err == TALLY_OK && counted)
            err = evidence_counts(evidence, &kept->items[i], newer, ret_replaces);
    }
    return err;
}

/* A newer pass whose data are stopped too has its own warning. */
static enum tally_err add_stopped(const struct evidence *evidence, uint32_t number,
                                  const struct test_data_list *data, struct warnings *warnings)
{
    const struct result *result = &evidence->results.items[number];
    struct inquiry *inquiry = evidence->inquiry;
    bool passes = false, replaced = false;
    struct stopped_data stop;
    struct names sets;
    enum tally_err err = is_own_pass(evidence, result, &passes);

    for (uint32_t i = evidence->results.count; i > 0 && passes && !replaced && err == TALLY_OK;
         i--)
        err = replaces(evidence, i - 1, number, &replaced);
    if (err != TALLY_OK || !passes || replaced) return err;
    err = test_data_get_sets(inquiry->entries, result, number, data, &sets);
    if (err != TALLY_OK) return err;
    err = stopped_data_warning(inquiry, evidence->provenance->items[0].subject, &sets, &stop);
    if (stop.finding != NULL)
        add_about_result(
            inquiry, result, "tested_on_stopped_data",
            inquiry_text(
                inquiry, "was measured on %s, which has data that record %" PRIu64 " %s",
                stop.set, stop.finding->index,
                stop.finding->kind == FINDING_WITHDRAWAL ? "withdrew" : "put in quarantine"),
            warnings);
    return err;
}

/* Add the warnings about single results, which exist from feature level 5 on. */
static enum tally_err add_results(struct inquiry *inquiry, const struct verdict *verdict,
                                  struct warnings *warnings)
{
    const struct requirements *kept = &verdict->terms.requirements;
    struct test_data_list data = {.count = 0};
    struct evidence evidence;

    if (!inquiry_has(inquiry, FEATURE_RESULT_WARNINGS)) return TALLY_OK;
    enum tally_err err =
        evidence_open(inquiry, &verdict->concerns.provenance, &verdict->terms, &evidence);

    if (err == TALLY_OK && inquiry_has(inquiry, FEATURE_STOPPED_TEST_DATA) &&
        evidence.results.count > 0)
        err = test_data_get(inquiry->entries, &evidence.results.items[0].list, &data);
    for (uint32_t i = 0; err == TALLY_OK && i < evidence.results.count; i++) {
        err = add_reused(&evidence, &evidence.results.items[i], warnings);
        if (err == TALLY_OK && i < data.count && data.items[i].sets_apart)
            err = add_stopped(&evidence, i, &data, warnings);
        for (uint32_t k = 0; k < kept->count && err == TALLY_OK; k++) {
            err = add_missed(&evidence, &kept->items[k], i, warnings);
            if (err == TALLY_OK) err = add_small(&evidence, &kept->items[k], i, warnings);
        }
    }
    return err;
}

/* ---- the age of results ---------------------------------------------------------------- */

/* Find the newest result that the clause counts, in a suite that none of `found` is of. */
static enum tally_err find_newest(const struct evidence *evidence,
                                  const struct requirement *clause,
                                  const struct result *const *found, uint32_t found_count,
                                  const struct result **ret_newest)
{
    enum tally_err err = TALLY_OK;

    *ret_newest = NULL;
    for (uint32_t i = evidence->results.count; i > 0 && err == TALLY_OK; i--) {
        const struct result *result = &evidence->results.items[i - 1];
        bool counts = *ret_newest == NULL || result->index > (*ret_newest)->index;

        for (uint32_t k = 0; k < found_count; k++)
            counts = counts && !result_same_suite(found[k], result);
        if (counts) err = evidence_counts(evidence, clause, i - 1, &counts);
        if (counts) *ret_newest = result;
    }
    return err;
}

/* The result whose age decides whether the clause still holds; its index is 0 if the clause
 * would not hold at any age. */
static enum tally_err find_deciding(struct inquiry *inquiry, const struct verdict *verdict,
                                    const struct requirement *clause, struct result *ret_result)
{
    const struct result *found[POLICY_COUNT_MAX], *newest = NULL;
    struct evidence evidence;

    if (!inquiry_has(inquiry, FEATURE_EVIDENCE_BY_CLAUSES))
        return legacy_newest_pass(inquiry, verdict, clause->evidence_kind,
                                  clause->suite[0] == '\0' ? NULL : clause->suite,
                                  &clause->thresholds, verdict->stage.index, ret_result);
    enum tally_err err =
        evidence_open(inquiry, &verdict->concerns.provenance, &verdict->terms, &evidence);

    for (uint32_t i = 0; i < clause->count && i < POLICY_COUNT_MAX && err == TALLY_OK; i++) {
        err = find_newest(&evidence, clause, found, i, &newest);
        if (newest == NULL) break;
        found[i] = newest;
    }
    *ret_result = newest == NULL ? (struct result){.index = 0} : *newest;
    return err;
}

/* The index of ret_limit->pass is 0 if the clause limits the age of no result. */
static enum tally_err find_age_limit(struct inquiry *inquiry, const struct verdict *verdict,
                                     const struct requirement *clause,
                                     struct age_limit *ret_limit)
{
    *ret_limit = (struct age_limit){.clause = clause};
    if (clause->type != POLICY_CLAUSE_EVIDENCE || clause->span_ms == 0) return TALLY_OK;
    const enum tally_err err = find_deciding(inquiry, verdict, clause, &ret_limit->pass);

    /* A result that is exactly max_age old counts. */
    ret_limit->stale_ms = time_after(ret_limit->pass.time_ms + 1, clause->span_ms);
    return err;
}

/* Add stale_evaluation if the results of this clause are too old. */
static enum tally_err add_stale(struct inquiry *inquiry, const struct verdict *verdict,
                                const struct requirement *clause, struct warnings *warnings)
{
    struct age_limit limit;
    const enum tally_err err = find_age_limit(inquiry, verdict, clause, &limit);
    const struct result *pass = &limit.pass;
    const uint64_t stale_ms = limit.stale_ms;

    if (err != TALLY_OK || pass->index == 0) return err;
    if (stale_ms > inquiry->time_ms) {
        warnings->stale_ms = time_earlier(warnings->stale_ms, stale_ms);
        inquiry_expect(inquiry, stale_ms);
        return TALLY_OK;
    }
    WARNINGS_PRINTF(inquiry, warnings, result_cause(inquiry, pass, "stale_evaluation"),
                    "the newest passing %s test%s is from %s, but the policy requires "
                    "one that is at most %s old",
                    policy_word_text(POLICY_WORD_EVIDENCE, pass->kind),
                    inquiry_has(inquiry, FEATURE_EVIDENCE_BY_CLAUSES) && pass->suite.size > 0
                        ? inquiry_text(inquiry, " that counts in the suite %.*s",
                                       (int)pass->suite.size, (const char *)pass->suite.data)
                        : "",
                    inquiry_date(inquiry, pass->time_ms), DURATION_TEXT(clause->span_ms));
    return TALLY_OK;
}

/* ---- findings -------------------------------------------------------------------------- */

void warnings_of_recovery(struct inquiry *inquiry, struct warnings *warnings)
{
    const unsigned long long index = inquiry->governance.recovery.index;

    if (index == 0) return;
    WARNINGS_PRINTF(inquiry, warnings, CAUSE("unacknowledged_recovery", index),
                    "the ledger was recovered in record %llu from a snapshot of %llu "
                    "records, so later revocations may be lost; an administrator must "
                    "record them again, then run 'tally cluster acknowledge'",
                    index, index);
}

void warnings_of_findings(struct inquiry *inquiry, const struct verdict *verdict,
                          struct warnings *warnings)
{
    const struct concern *last = NULL; /* that could give a warning */
    const bool omits =
        (verdict->concerns.current.summary.omitted_effects & EFFECT_OF_OUTSIDE_FINDING) != 0;

    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct concern *concern = &verdict->concerns.items[i];
        const uint64_t deadline_ms = verdict->deadlines_ms[i];
        struct tally_cause withdrawal = concern_cause(concern, "data_withdrawal");
        const char *text;

        if (concern->reason == REASON_NONE || (concern->binding && deadline_ms == 0)) continue;
        /* Each generation of a data set can repeat a finding. */
        if (last != NULL && last->finding == concern->finding &&
            last->binding == concern->binding)
            continue;
        last = concern;
        if (!concern->binding &&
            (concern->spares_served || concerns_bind(&verdict->concerns, concern->finding)))
            continue;
        text = concern_text(inquiry, &verdict->concerns, concern);
        withdrawal.deadline_ms = deadline_ms;
        if (concern->binding)
            WARNINGS_PRINTF(inquiry, warnings, withdrawal,
                            "the artifact may run only until %s: %s",
                            inquiry_date(inquiry, deadline_ms), text);
        else if (!concern_in_effect(concern, inquiry->time_ms))
            warnings_add(inquiry, warnings, withdrawal, text);
        else
            WARNINGS_PRINTF(inquiry, warnings, concern_cause(concern, "outside_finding"),
                            "%s; that finding is not binding for this version, so it "
                            "only blocks a new approval%s%s",
                            text,
                            concern->of_other_behaviour
                                ? "; to clear it, repeat that test on this version"
                                : "",
                            omits ? "; there may be further such findings" : "");
    }
}

/* ---- history --------------------------------------------------------------------------- */

#define WORD_OF(words, number)                                                                 \
    ((number) < sizeof(words) / sizeof(words)[0] ? (words)[number] : "other")

static const char *report_text(struct inquiry *inquiry, const struct finding *finding)
{
    /* RejectionCause and EndCause of event.proto. */
    static const char *const rejections[] = {"",         "quality", "fairness", "safety",
                                             "security", "privacy", "evidence", "authority"};
    static const char *const ends[] = {"",          "replaced", "age",     "safety",
                                       "security",  "privacy",  "licence", "quality",
                                       "integrity", "fairness"};

    switch (finding->kind) {
    case FINDING_REJECTION:
        return inquiry_text(inquiry, "%s rejected %s for %s, with the cause %s", finding->actor,
                            finding->subject, finding->label,
                            WORD_OF(rejections, finding->detail));
    case FINDING_ROLLBACK:
    case FINDING_STOPPING_ROLLBACK:
        return inquiry_text(inquiry, "%s was rolled back from these weights, with the cause %s",
                            finding->subject, finding_fault_word(finding));
    case FINDING_BREACH:
        return inquiry_text(inquiry, "monitoring of %s reported %s %s breach%s%s",
                            finding->subject,
                            finding->detail == POLICY_MONITORING_AVAILABILITY ? "an" : "a",
                            policy_word_text(POLICY_WORD_MONITORING, finding->detail),
                            finding->label[0] == '\0' ? "" : ": ", finding->label);
    case FINDING_RETIREMENT:
        return inquiry_text(inquiry,
                            "%s, which has the same weights or is the same application, was "
                            "retired with the cause %s",
                            finding->subject, WORD_OF(ends, finding->detail));
    case FINDING_APPROVAL_WITHDRAWN:
        return inquiry_text(inquiry, "the approval of %s for %s was withdrawn",
                            finding->subject, finding->label);
    default:
        return inquiry_text(inquiry, "%s about %s is open", finding->subject, finding->label);
    }
}

/* `runs_on` names the weights through which it reaches an application, or is "". */
static void add_report(struct inquiry *inquiry, const struct finding *finding,
                       const char *runs_on, struct warnings *warnings)
{
    WARNINGS_PRINTF(inquiry, warnings,
                    CAUSE(adverse_table[finding->kind].warning, finding->index,
                          .subject = finding->subject, .runs_on = runs_on),
                    "%s (record %" PRIu64 ")%s%s", report_text(inquiry, finding),
                    finding->index, runs_on[0] == '\0' ? "" : "; this version runs on ",
                    runs_on);
}

static enum tally_err add_concern(struct inquiry *inquiry, const struct verdict *verdict,
                                  const struct concern *concern, struct warnings *warnings)
{
    const struct concerns *concerns = &verdict->concerns;
    const struct finding *finding = concern->finding;
    const struct adverse_row *row = &adverse_table[finding->kind];
    const bool runs_on = provenance_runs_on(&concerns->provenance, concern->item);
    bool answered = false;

    if (row->warning == NULL || concern->of_other_behaviour) return TALLY_OK;
    const enum tally_err err = adverse_answered(
        inquiry, concerns, concern, verdict->environment, verdict->stage.index, &answered);

    if (err != TALLY_OK || answered) return err;
    if (row->reach == REACH_BASES)
        warnings_add(inquiry, warnings, concern_cause(concern, row->warning),
                     concern_text(inquiry, concerns, concern));
    else
        add_report(inquiry, finding, runs_on ? concern->item->subject : "", warnings);
    return TALLY_OK;
}

/* Warn if the model of the weights that an application runs on is archived. */
static enum tally_err add_archived(struct inquiry *inquiry, const struct provenance *provenance,
                                   struct warnings *warnings)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 1; i < provenance->count && err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance->items[i];
        struct subject_state state;

        if (item->what != ITEM_VERSION || !provenance_runs_on(provenance, item)) continue;
        const char *model = subject_top(inquiry->entries->arena, item->subject);

        if (model == NULL) return TALLY_E_NO_MEMORY;
        err = subject_state_of(inquiry->entries, model, &state);
        if (err == TALLY_OK && state.ended)
            WARNINGS_PRINTF(inquiry, warnings,
                            CAUSE(adverse_table[ADVERSE_ARCHIVING].warning, state.head_index,
                                  .subject = model, .runs_on = item->subject),
                            "%s is archived; this version runs on %s", model, item->subject);
    }
    return err;
}

void warnings_of_relatives(struct inquiry *inquiry, const struct verdict *verdict,
                           struct warnings *warnings)
{
    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct concern *concern = &verdict->concerns.items[i];

        if (concern->of_other_behaviour && concern->finding->kind == FINDING_REJECTION)
            add_report(inquiry, concern->finding, "", warnings);
    }
}

static void add_incidents(struct inquiry *inquiry, const struct setting *setting,
                          struct warnings *warnings)
{
    for (uint32_t i = 0; i < setting->incidents.count; i++)
        add_report(inquiry, &setting->incidents.items[i], "", warnings);
}

static void add_untraced(struct inquiry *inquiry, const struct provenance *provenance,
                         struct warnings *warnings)
{
    const struct provenance_item *item = ancestry_untraced(inquiry, provenance);

    if (item == NULL) return;
    WARNINGS_PRINTF(inquiry, warnings,
                    CAUSE("untraced", item->registration.index, .subject = item->subject),
                    "%s is a merge or a quantised copy that names no source version, "
                    "so findings against its sources cannot be traced to it",
                    item == provenance->items ? "the version" : item->subject);
}

enum tally_err warnings_of_history(struct inquiry *inquiry, const struct verdict *verdict,
                                   struct warnings *warnings)
{
    struct setting *settings, environment;
    uint32_t count = 0;
    enum tally_err err =
        ancestry_settings(inquiry, &verdict->concerns.provenance, true, &settings, &count);

    if (err == TALLY_OK)
        err = setting_of_environment(inquiry->entries, verdict->environment, &environment);
    for (uint32_t i = 0; i < verdict->concerns.count && err == TALLY_OK; i++)
        err = add_concern(inquiry, verdict, &verdict->concerns.items[i], warnings);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < count; i++) add_incidents(inquiry, &settings[i], warnings);
    add_incidents(inquiry, &environment, warnings);
    if (verdict->archived_index != 0)
        warnings_add(
            inquiry, warnings,
            CAUSE("model_archived", verdict->archived_index, .subject = verdict->model),
            "the model is archived, so no new deployment of it is allowed");
    add_untraced(inquiry, &verdict->concerns.provenance, warnings);
    err = add_archived(inquiry, &verdict->concerns.provenance, warnings);
    if (err == TALLY_OK) err = add_trained(inquiry, verdict, warnings);
    return err == TALLY_OK ? add_results(inquiry, verdict, warnings) : err;
}

/* ---- the terms of the approval --------------------------------------------------------- */

static enum tally_err add_recipe(struct inquiry *inquiry, const char *recipe,
                                 struct warnings *warnings)
{
    struct subject_state state;
    enum tally_err err;

    if (event_subject_kind(recipe, NULL) != SUBJECT_RECIPE)
        return entry_damaged(inquiry->entries, "name of a recipe");
    err = subject_state_of(inquiry->entries, recipe, &state);
    if (err == TALLY_OK && state.ended)
        WARNINGS_PRINTF(inquiry, warnings,
                        CAUSE("recipe_withdrawn", state.head_index, .subject = recipe),
                        "%s, by which the version was approved, has since been "
                        "withdrawn (record %" PRIu64 ")",
                        recipe, state.head_index);
    return err;
}

/* Find what the policy in force requires of the approval, and warn if that is stricter. */
static enum tally_err find_requirements(struct inquiry *inquiry, const struct verdict *verdict,
                                        struct requirements *ret_requirements,
                                        struct warnings *warnings)
{
    *ret_requirements = verdict->terms.requirements;
    return terms_have_premises(&verdict->terms)
               ? premises_warn(inquiry, verdict, ret_requirements, warnings)
               : legacy_stricter_warn(inquiry, verdict, ret_requirements, warnings);
}

enum tally_err warnings_of_terms(struct inquiry *inquiry, const struct verdict *verdict,
                                 struct warnings *warnings)
{
    struct requirements requirements;
    enum tally_err err = find_requirements(inquiry, verdict, &requirements, warnings);

    if (err == TALLY_OK && terms_automatic(&verdict->terms))
        err = add_recipe(inquiry, verdict->terms.recipe, warnings);
    for (uint32_t i = 0; i < requirements.count && err == TALLY_OK; i++)
        err = add_stale(inquiry, verdict, &requirements.items[i], warnings);
    return err;
}

enum tally_err warnings_age_limits(struct inquiry *inquiry, const struct verdict *verdict,
                                   struct age_limits *ret_limits)
{
    struct warnings unused = {.count = 0};
    struct requirements requirements;
    enum tally_err err = find_requirements(inquiry, verdict, &requirements, &unused);

    *ret_limits = (struct age_limits){.count = 0};
    for (uint32_t i = 0; i < requirements.count && err == TALLY_OK; i++) {
        struct age_limit limit;

        err = find_age_limit(inquiry, verdict, &requirements.items[i], &limit);
        if (err == TALLY_OK && limit.pass.index != 0)
            err = ARENA_APPEND(inquiry->entries->arena, ret_limits->items, ret_limits->count,
                               limit);
    }
    return err;
}
