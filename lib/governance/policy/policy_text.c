/* Words the clauses of a policy, what an unmet clause lacks, and why an approval or a result
 * does not count (policy_text.h).
 *
 * The texts explain decisions and make none: each reason comes from the function that the
 * decision itself calls. A text is truncated to POLICY_TEXT_SIZE. Nothing here allocates. */
#include "governance/policy/policy_text.h"

#include <string.h>

#include "base/text/duration.h"
#include "base/text/text.h"
#include "governance/policy/licence.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_decide.h"
#include "governance/policy/policy_inputs.h"
#include "governance/policy/policy_thresholds.h"

/* Rounds a measured time up, so that a wait never seems shorter than it is, and an age that
 * exceeds a limit never seems to meet it. */
static uint64_t rounded(uint64_t ms)
{
    const uint64_t unit_ms = ms < 60 * 1000 ? 1000 : 60 * 1000;

    return (ms + unit_ms - 1) / unit_ms * unit_ms;
}

/* ---- approvals ------------------------------------------------------------------------- */

static const char *const lapses[] = {
    [POLICY_LAPSE_UNKNOWN] =
        "the approval is stale, because the evidence, key or role behind it has changed",
    [POLICY_LAPSE_KEY] = "the approval is stale, because its key is revoked or compromised",
    [POLICY_LAPSE_EVIDENCE] =
        "the approval is stale, because a result has since failed or been retracted",
    [POLICY_LAPSE_FACTS] =
        ("the approval is stale, because an input was added, a licence or the kind of the "
         "environment was corrected, or the risk tier or data class rose after the vote"),
    [POLICY_LAPSE_VOTER] = "the voter lost the role or was suspended after voting"};

enum policy_void policy_approval_cause(const struct policy_approvals *clause,
                                       const struct policy_view *view,
                                       const struct policy_approval *approval)
{
    struct policy_approval fresh = *approval;

    if (approval->lapse == POLICY_LAPSE_VOTER) fresh.stale = false;
    const enum policy_void cause = policy_approval_void(clause, view, &fresh);

    return cause == POLICY_VOID_NONE && approval->stale ? POLICY_VOID_STALE : cause;
}

const char *policy_text_approval(const struct policy_approvals *clause,
                                 const struct policy_view *view,
                                 const struct policy_approval *approval,
                                 char to[POLICY_TEXT_SIZE])
{
    static const char *const causes[] = {
        [POLICY_VOID_NONE] = "the approval counts",
        [POLICY_VOID_MEANING] = "the signature does not have the required meaning",
        [POLICY_VOID_INACTIVE] =
            "the approver is suspended or was registered with a compromised key",
        [POLICY_VOID_ROLE] = "the approver does not have the required role",
        [POLICY_VOID_EXCLUDED] = "the approver is excluded for having taken part in the change",
        [POLICY_VOID_OLD] = "the approval is dated in the future",
        [POLICY_VOID_GROUP] = "the approver's unit or site is not recorded"};
    const enum policy_void cause = policy_approval_cause(clause, view, approval);
    const struct policy_person *person = &view->persons[approval->person];
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    text_put(&text, "%s (%s%s%s): ", person->id,
             policy_word_text(POLICY_WORD_MEANING, approval->meaning),
             person->unit[0] == '\0' ? "" : ", ", person->unit);
    if (cause == POLICY_VOID_NOT_HUMAN)
        text_put(&text, "the approver is a %s, but the policy requires a person",
                 policy_word_text(POLICY_WORD_ACTOR, person->kind));
    else if (cause == POLICY_VOID_OLD && approval->time_ms <= view->now_ms)
        text_put(&text, "the approval is too old (%s)",
                 DURATION_TEXT(rounded(view->now_ms - approval->time_ms)));
    else
        text_put(&text, "%s",
                 cause == POLICY_VOID_STALE ? lapses[approval->lapse] : causes[cause]);
    return to;
}

/* ---- results --------------------------------------------------------------------------- */

/* Why does the clause refuse a result whose verdict and metrics would suffice? */
static const char *refusal_of(const struct policy_evidence_need *need,
                              const struct policy_view *view,
                              const struct policy_result *result)
{
    struct policy_evidence_need anybody = *need;
    struct policy_result own = *result;

    anybody.exclude_author = false;
    own.of_copy = false;
    if (result->retracted) return "it was retracted";
    if (result->of_other_model) return "it was recorded under another model";
    if (result->stopped_data != NULL) return "its test data are in quarantine or withdrawn";
    if (!policy_test_data_accepted(need->test_data, result))
        return result->training_data != NULL ? "it counts as measured on the training data"
                                             : "it names no data set";
    if (!policy_recorder_accepted(&anybody, view, result))
        return "its recorder does not have the required role";
    if (!policy_recorder_accepted(need, view, result)) return "an author is a party to it";
    if (policy_evidence_read(need, view, &own) == READING_PASS)
        return "it is of a copy with other files";
    return result->time_ms > view->now_ms ? "it is dated in the future" : "it is too old";
}

const char *policy_text_refusal(const struct policy_evidence_need *need,
                                const struct policy_view *view,
                                const struct policy_result *result, char to[POLICY_TEXT_SIZE])
{
    const enum policy_reading reading = policy_evidence_read(need, view, result);
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    char missed[THRESHOLD_TEXT_SIZE];
    struct threshold_miss miss;
    const enum threshold_outcome outcome = policy_thresholds_judge(need, view, result, &miss);

    if (reading == READING_PASS) {
        if (policy_evidence_failure(need, view, result->suite) != NULL)
            text_put(&text, "another result of its suite fails");
    } else if (reading == READING_NOTHING) {
        text_put(&text, "%s", refusal_of(need, view, result));
    } else if (policy_result_incomplete(result) && result->verdict < need->at_least) {
        text_put(&text, "it is inconclusive");
    } else if (outcome != THRESHOLD_MET &&
               (outcome == THRESHOLD_MISSED || result->verdict != POLICY_VERDICT_FAILED)) {
        text_put(&text, "%s", threshold_miss_text(&miss, missed));
    } else if (result->too_few && result->verdict != POLICY_VERDICT_FAILED) {
        text_put(&text, "it has too few samples");
    } else if (!result->measured) {
        text_put(&text, "it is a failure");
    } else {
        text_put(&text, "it has no verdict, and %s",
                 result->limits == POLICY_LIMITS_NONE ? "no threshold applies to it"
                                                      : "does not meet every threshold");
    }
    return to;
}

const char *policy_text_result(const struct policy_evidence_need *need,
                               const struct policy_view *view,
                               const struct policy_result *result, char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    char refusal[POLICY_TEXT_SIZE];

    text_put(&text, "%s", policy_word_text(POLICY_WORD_EVIDENCE, result->kind));
    if (result->suite[0] != '\0') text_put(&text, ", suite %s", result->suite);
    text_put(&text, ": %s%s",
             result->measured ? "measured"
                              : policy_word_text(POLICY_WORD_VERDICT, result->verdict),
             result->retracted ? ", retracted" : "");
    if (result->training_data != NULL)
        text_put(&text, ", counts as measured on the training data");
    if (result->time_ms <= view->now_ms)
        text_put(&text, ", %s old", DURATION_TEXT(rounded(view->now_ms - result->time_ms)));
    if (result->by != POLICY_NOBODY) text_put(&text, ", by %s", view->persons[result->by].id);
    if (result->of_copy) text_put(&text, ", of a copy");
    if (result->verdict == POLICY_VERDICT_FAILED || result->retracted) return to;
    if (!policy_evidence_about(need, result))
        text_put(&text, "; the clause is about another suite");
    else if (policy_text_refusal(need, view, result, refusal)[0] != '\0')
        text_put(&text, "; it does not count, because %s", refusal);
    return to;
}

/* ---- lists and ages -------------------------------------------------------------------- */

static void put_roles(struct text *text, const struct policy *policy, uint64_t roles)
{
    for (uint32_t i = 0, count = 0; i < policy->roles_count; i++)
        if ((roles >> i & 1) != 0)
            text_put(text, "%s%s", count++ == 0 ? "" : " or ", policy->roles[i]);
}

static void put_words(struct text *text, enum policy_word kind, uint32_t bits)
{
    for (uint32_t i = 0, count = 0; i < 32; i++)
        if ((bits >> i & 1) != 0)
            text_put(text, "%s%s", count++ == 0 ? "" : " or ", policy_word_text(kind, i));
}

static void put_excluded(struct text *text, uint32_t exclude)
{
    if (exclude == 0) return;
    text_put(text, ", excluding any ");
    put_words(text, POLICY_WORD_EXCLUDE, exclude);
}

static void put_age(struct text *text, uint64_t max_age_ms)
{
    if (max_age_ms != 0) text_put(text, ", at most %s old", DURATION_TEXT(max_age_ms));
}

/* ---- clauses --------------------------------------------------------------------------- */

static void put_approvers(struct text *text, const struct policy *policy,
                          const struct policy_approvals *clause)
{
    text_put(text, "by %s with role ", clause->human_only ? "people" : "principals");
    put_roles(text, policy, clause->roles);
    if (clause->distinct != POLICY_DISTINCT_PERSON)
        text_put(text, ", each from a different %s",
                 policy_word_text(POLICY_WORD_DISTINCT, clause->distinct));
    put_excluded(text, clause->exclude);
    put_age(text, clause->max_age_ms);
}

static void put_approvals(struct text *text, const struct policy *policy,
                          const struct policy_approvals *clause)
{
    text_put(text, "%u approval%s (signature meaning: ", clause->count,
             clause->count == 1 ? "" : "s");
    put_words(text, POLICY_WORD_MEANING, clause->meanings);
    text_put(text, ") ");
    put_approvers(text, policy, clause);
}

const char *policy_text_approvers(const struct policy *policy,
                                  const struct policy_approvals *clause,
                                  char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    put_approvers(&text, policy, clause);
    return to;
}

const char *policy_text_roles(const struct policy *policy, uint64_t roles,
                              char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    put_roles(&text, policy, roles);
    return to;
}

static void put_thresholds(struct text *text, const struct thresholds *thresholds)
{
    enum { SHOWN_MAX = 6 };
    char one[THRESHOLD_TEXT_SIZE];

    text_put(text, " whose newest result has");
    for (uint32_t i = 0; i < thresholds->count && i < SHOWN_MAX; i++)
        text_put(text, "%s %s", i == 0 ? "" : " and",
                 threshold_text(&thresholds->items[i], one));
    if (thresholds->count > SHOWN_MAX)
        text_put(text, " and meets %u more threshold%s", thresholds->count - SHOWN_MAX,
                 thresholds->count == SHOWN_MAX + 1 ? "" : "s");
}

static void put_evidence(struct text *text, const struct policy *policy,
                         const struct policy_evidence_need *clause)
{
    text_put(text, "%s evidence", policy_word_text(POLICY_WORD_EVIDENCE, clause->kind));
    if (clause->suite[0] != '\0') text_put(text, " from suite %s", clause->suite);
    if (clause->count > 1) text_put(text, " from %u suites", clause->count);
    if (clause->thresholds.count > 0)
        put_thresholds(text, &clause->thresholds);
    else
        text_put(text, " whose newest result is %s%s",
                 policy_word_text(POLICY_WORD_VERDICT, clause->at_least),
                 clause->at_least == POLICY_VERDICT_PASSED ? "" : " or better");
    put_age(text, clause->max_age_ms);
    if (clause->by_roles != 0) {
        text_put(text, ", recorded by a principal with role ");
        put_roles(text, policy, clause->by_roles);
    }
    if (clause->exclude_author) text_put(text, ", not recorded by an author");
    if (clause->test_data == POLICY_TEST_DATA_DECLARED)
        text_put(text, ", measured on a named data set other than the training data");
    if (clause->test_data == POLICY_TEST_DATA_NOT_TRAINING)
        text_put(text, ", not measured on the training data");
}

static void put_input_evidence(struct text *text, const struct policy *policy,
                               const struct policy_input_need *clause)
{
    text_put(text, "%s%s evidence for every %s",
             clause->at_least == POLICY_VERDICT_PASSED ? "passed " : "",
             policy_word_text(POLICY_WORD_ATTESTATION, clause->kind),
             clause->of_data ? "data set" : "base");
    if (clause->by_roles != 0) {
        text_put(text, ", recorded by a principal with role ");
        put_roles(text, policy, clause->by_roles);
    }
}

static void put_licence_list(struct text *text, const char *inputs,
                             const struct policy_licence_list *list)
{
    enum { SHOWN_MAX = 8 };

    if (list->count > 0) text_put(text, "every %s to have the licence", inputs);
    for (uint32_t i = 0; i < list->count && i < SHOWN_MAX; i++)
        text_put(text, "%s %s", i == 0 ? "" : " or", list->texts[i]);
    if (list->count > SHOWN_MAX) text_put(text, " or one of %u more", list->count - SHOWN_MAX);
}

static void put_licences(struct text *text, const struct policy_clause *clause)
{
    put_licence_list(text, "base", &clause->licences.base);
    if (clause->licences.base.count > 0 && clause->licences.data.count > 0)
        text_put(text, ", and ");
    put_licence_list(text, "data set", &clause->licences.data);
}

static void put_monitor(struct text *text, const struct policy_monitor *clause)
{
    char threshold[THRESHOLD_TEXT_SIZE];

    text_put(text, "every %s report to count as a breach unless it has",
             policy_word_text(POLICY_WORD_MONITORING, clause->kind));
    for (uint32_t i = 0; i < clause->thresholds.count; i++)
        text_put(text, "%s %s", i == 0 ? "" : " and",
                 threshold_text(&clause->thresholds.items[i], threshold));
}

static void put_recipe(struct text *text, const struct policy *policy,
                       const struct policy_recipe_need *clause)
{
    text_put(text, "a recipe with %u approval%s by people with role ", clause->count,
             clause->count == 1 ? "" : "s");
    put_roles(text, policy, clause->roles);
    put_excluded(text, clause->exclude);
    put_age(text, clause->max_age_ms);
}

static void put_field(struct text *text, const struct policy_field_need *clause)
{
    static const char *const comparisons[] = {
        [POLICY_OP_IS] = "equal to",       [POLICY_OP_IS_NOT] = "not equal to",
        [POLICY_OP_AT_LEAST] = "at least", [POLICY_OP_AT_MOST] = "at most",
        [POLICY_OP_ONE_OF] = "one of",     [POLICY_OP_NONE_OF] = "none of"};

    text_put(text, "a value of the field %s that is %s", clause->name, comparisons[clause->op]);
    if (clause->texts_count == 0) text_put(text, " %llu", (unsigned long long)clause->number);
    for (uint32_t i = 0; i < clause->texts_count; i++)
        text_put(text, "%s %s", i == 0 ? "" : ",", clause->texts[i]);
}

bool policy_asks_authors(const struct policy_clause *clause)
{
    return clause->type == POLICY_CLAUSE_FIELD && clause->field.op == POLICY_OP_AT_LEAST &&
           strcmp(clause->field.name, "authors") == 0;
}

static bool excludes_untraced(const struct policy_clause *clause)
{
    return clause->state.negated && (clause->state.states >> POLICY_STATE_UNTRACED & 1) != 0;
}

static void put_state(struct text *text, const struct policy_clause *clause)
{
    const uint32_t others = clause->state.states & ~(UINT32_C(1) << POLICY_STATE_UNTRACED);
    const uint32_t listed = excludes_untraced(clause) ? others : clause->state.states;

    if (listed != 0) {
        text_put(text, "a subject that is %s", clause->state.negated ? "not " : "");
        put_words(text, POLICY_WORD_STATE, listed);
    }
    if (excludes_untraced(clause))
        text_put(text,
                 "%sa version that names its sources ('tally register --merges=MODEL/VERSION')",
                 listed != 0 ? ", and " : "");
}

const char *policy_clause_kind(enum policy_clause_type type)
{
    switch (type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        return "actor_role";
    case POLICY_CLAUSE_APPROVALS:
        return "approvals";
    case POLICY_CLAUSE_EVIDENCE:
        return "evidence";
    case POLICY_CLAUSE_BASE_OK:
        return "base_ok";
    case POLICY_CLAUSE_DATA_OK:
        return "data_ok";
    case POLICY_CLAUSE_FIELD:
        return "field";
    case POLICY_CLAUSE_DELAY:
        return "delay";
    case POLICY_CLAUSE_STATE:
        return "state";
    case POLICY_CLAUSE_OPEN:
        return "open";
    case POLICY_CLAUSE_VALID_FOR:
        return "valid_for";
    case POLICY_CLAUSE_LICENCES:
        return "licences";
    case POLICY_CLAUSE_MONITOR:
        return "monitor";
    case POLICY_CLAUSE_RECIPE:
        return "recipe";
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return "input_evidence";
    }
    return "other";
}

static void put_clause(struct text *text, const struct policy *policy,
                       const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        text_put(text, "an actor with role ");
        put_roles(text, policy, clause->actor_roles);
        break;
    case POLICY_CLAUSE_APPROVALS:
        put_approvals(text, policy, &clause->approvals);
        break;
    case POLICY_CLAUSE_RECIPE:
        put_recipe(text, policy, &clause->recipe);
        break;
    case POLICY_CLAUSE_EVIDENCE:
        put_evidence(text, policy, &clause->evidence);
        break;
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        put_input_evidence(text, policy, &clause->input_evidence);
        break;
    case POLICY_CLAUSE_BASE_OK:
    case POLICY_CLAUSE_DATA_OK:
        text_put(text, "every %s to be registered, pinned and usable%s",
                 clause->type == POLICY_CLAUSE_BASE_OK ? "base" : "data set",
                 clause->input_needed ? ", and at least one to be named" : "");
        break;
    case POLICY_CLAUSE_LICENCES:
        put_licences(text, clause);
        break;
    case POLICY_CLAUSE_MONITOR:
        put_monitor(text, &clause->monitor);
        break;
    case POLICY_CLAUSE_FIELD:
        put_field(text, &clause->field);
        break;
    case POLICY_CLAUSE_DELAY:
        text_put(text, "a wait of %s after the request", DURATION_TEXT(clause->delay_ms));
        break;
    case POLICY_CLAUSE_STATE:
        put_state(text, clause);
        break;
    case POLICY_CLAUSE_OPEN:
        text_put(text, "%s ", clause->open.negated ? "no" : "an");
        if (clause->open.severity == 0)
            text_put(text, "unreviewed break-glass emergency");
        else
            text_put(text, "open incident of severity %s or higher",
                     policy_word_text(POLICY_WORD_SEVERITY, clause->open.severity));
        break;
    case POLICY_CLAUSE_VALID_FOR:
        text_put(text, "the approval to expire after %s", DURATION_TEXT(clause->valid_for_ms));
        break;
    }
}

const char *policy_text_clause(const struct policy *policy, const struct policy_clause *clause,
                               char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    put_clause(&text, policy, clause);
    return to;
}

const char *policy_text_clause_exact(const struct policy *policy,
                                     const struct policy_clause *clause, char *to, size_t size)
{
    struct text text = text_begin(to, size);

    put_clause(&text, policy, clause);
    if (clause->type == POLICY_CLAUSE_EVIDENCE && clause->evidence.thresholds.count > 0 &&
        clause->evidence.at_least != POLICY_VERDICT_PASSED)
        text_put(&text, ", even if its verdict is %sinconclusive",
                 clause->evidence.at_least == POLICY_VERDICT_FAILED ? "failed or " : "");
    return to;
}

/* ---- unmet clauses --------------------------------------------------------------------- */

static void put_count(struct text *text, const struct policy_miss *miss, const char *what)
{
    text_put(text, "%llu of %llu %s", (unsigned long long)miss->have,
             (unsigned long long)miss->need, what);
}

static void put_field_value(struct text *text, const struct policy_clause *clause,
                            const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->fields_count; i++) {
        if (strcmp(view->fields[i].name, clause->field.name) != 0) continue;
        if (view->fields[i].text != NULL)
            text_put(text, "the value is '%s'", view->fields[i].text);
        else
            text_put(text, "the value is %llu", (unsigned long long)view->fields[i].number);
    }
}

static void put_licence_lack(struct text *text, const struct policy_licence *licence)
{
    if (licence->text[0] == '\0') {
        text_put(text, "no licence is recorded for %s; register its files again with --licence",
                 licence->input);
        return;
    }
    text_put(text, "%s has ", licence->input);
    if (strcmp(licence->input, licence->stated_by) != 0)
        text_put(text, "content that was registered as %s with ", licence->stated_by);
    text_put(text, "the licence '%s'%s", licence->text,
             licence_valid(licence->text) ? "" : ", which is not an SPDX expression");
    text_put(text,
             "; if that is wrong, two people can run 'tally correct --subject=%s' (feature "
             "level 5)",
             licence->stated_by);
}

/* Name the newest result that the clause refuses for the data that it was measured on. */
static void put_test_data_lack(struct text *text, const struct policy_evidence_need *need,
                               const struct policy_view *view)
{
    const struct policy_result *refused = NULL;

    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];

        if (result->retracted || !policy_evidence_about(need, result) ||
            policy_test_data_accepted(need->test_data, result))
            continue;
        if (refused == NULL || result->index > refused->index) refused = result;
    }
    if (refused == NULL) return;
    text_put(text, "; the result%s%s ", refused->suite[0] == '\0' ? "" : " of suite ",
             refused->suite);
    if (refused->stopped_data != NULL)
        text_put(text,
                 "was measured on %s, which has quarantined or withdrawn data, so evaluate "
                 "on other data",
                 refused->stopped_data);
    else if (refused->training_data != NULL)
        text_put(text,
                 "counts as measured on the training data (%s), so evaluate on other data",
                 refused->training_data);
    else
        text_put(text, "names no data set, so evaluate with --tested-on");
}

/* Mention a result that would count if it had been recorded for this very version. */
static void put_artifact_lack(struct text *text, const struct policy_evidence_need *need,
                              const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->results_count; i++) {
        struct policy_result own = view->results[i];

        own.of_other_model = own.of_copy = false;
        if (!policy_evidence_about(need, &own) ||
            policy_evidence_read(need, view, &own) != READING_PASS ||
            policy_evidence_read(need, view, &view->results[i]) == READING_PASS)
            continue;
        text_put(text, "; the result in record %llu is of %s, so record one for this version",
                 (unsigned long long)own.index,
                 view->results[i].of_other_model ? "another model" : "a copy with other files");
        return;
    }
}

/* Continue the text of `miss`, which policy_thresholds_judge() found for the result, with the
 * version in use that decides it or with a remedy. */
static void put_threshold_advice(struct text *text, const struct policy_evidence_need *need,
                                 const struct policy_view *view,
                                 const struct policy_result *result,
                                 const struct threshold_miss *miss)
{
    const char *in_use = policy_deciding_view(need, view, result).version_in_use;

    if (miss->outcome == THRESHOLD_NO_BASELINE && view->too_many_in_use)
        text_put(text, "; more than %d versions are in use, so take some out of service",
                 POLICY_IN_USE_MAX);
    else if (miss->outcome == THRESHOLD_NO_BASELINE)
        text_put(text, "; evaluate %s with the same suite and tests", in_use);
    else if (miss->outcome == THRESHOLD_MISSED && threshold_is_relative(miss->threshold->kind))
        text_put(text, " (the version in use is %s)", in_use);
    if (policy_miss_persists(need, view, result))
        text_put(text, "; only a newer result of the same tests can replace this one");
}

/* Does its verdict, rather than a threshold, explain why the result fails the clause? */
static bool fails_by_verdict(const struct policy_evidence_need *need,
                             const struct policy_result *result, enum threshold_outcome outcome)
{
    if (outcome == THRESHOLD_MET) return true;
    if (outcome == THRESHOLD_MISSED) return false;
    return !result->measured && result->verdict < need->at_least;
}

/* Explain why this result fails the clause, or lacks a metric. */
enum result_lack {
    RESULT_LACK_INCONCLUSIVE,
    RESULT_LACK_SAMPLES,
    RESULT_LACK_VERDICT,
    RESULT_LACK_WORSE,
    RESULT_LACK_THRESHOLD,
};

/* `result` may be NULL. *ret_miss is the threshold of RESULT_LACK_THRESHOLD. */
static enum result_lack result_lack_of(const struct policy_evidence_need *need,
                                       const struct policy_view *view,
                                       const struct policy_result *result,
                                       struct threshold_miss *ret_miss)
{
    *ret_miss = (struct threshold_miss){.outcome = THRESHOLD_MET};
    if (result == NULL) return RESULT_LACK_WORSE;
    (void)policy_thresholds_judge(need, view, result, ret_miss);
    if (policy_result_incomplete(result) && !view->inconclusive_fails &&
        result->verdict < need->at_least)
        return RESULT_LACK_INCONCLUSIVE;
    if (result->too_few && need->thresholds.count == 0 &&
        result->verdict != POLICY_VERDICT_FAILED)
        return RESULT_LACK_SAMPLES;
    if (result->measured && need->thresholds.count == 0) return RESULT_LACK_VERDICT;
    return fails_by_verdict(need, result, ret_miss->outcome) ? RESULT_LACK_WORSE
                                                             : RESULT_LACK_THRESHOLD;
}

static void put_result_lack(struct text *text, const struct policy_evidence_need *need,
                            const struct policy_view *view, const struct policy_result *result)
{
    struct threshold_miss miss;
    char one[THRESHOLD_TEXT_SIZE];

    switch (result_lack_of(need, view, result, &miss)) {
    case RESULT_LACK_INCONCLUSIVE:
        text_put(text, "the newest result of suite %s is inconclusive", result->suite);
        break;
    case RESULT_LACK_SAMPLES:
        text_put(text, "the newest result of suite %s has too few samples", result->suite);
        break;
    case RESULT_LACK_VERDICT:
        text_put(text,
                 "the newest result of suite %s has no verdict, and this clause has no "
                 "thresholds; evaluate with --result",
                 result->suite);
        break;
    case RESULT_LACK_WORSE:
        text_put(text, "the newest result is worse than the required verdict");
        break;
    case RESULT_LACK_THRESHOLD:
        text_put(text, "in suite %s, %s", result->suite, threshold_miss_text(&miss, one));
        put_threshold_advice(text, need, view, result, &miss);
        break;
    }
}

bool policy_lack_is_threshold(const struct policy_clause *clause,
                              const struct policy_view *view, const struct policy_miss *miss)
{
    struct threshold_miss threshold;

    return miss->lack == POLICY_LACK_FAILURE &&
           result_lack_of(&clause->evidence, view, miss->result, &threshold) ==
               RESULT_LACK_THRESHOLD;
}

static void put_recipe_lack(struct text *text, const struct policy_view *view,
                            const struct policy_miss *miss)
{
    if (view->by_recipe)
        put_count(text, miss, "required approvals of the recipe count");
    else
        text_put(text, "the event names no recipe; give one with --recipe");
}

static void put_state_lack(struct text *text, const struct policy_clause *clause,
                           const struct policy_view *view)
{
    text_put(text, "the subject is ");
    put_words(text, POLICY_WORD_STATE, view->states);
    if (view->states == 0) text_put(text, "in none of the known states");
    if (excludes_untraced(clause) && (view->states >> POLICY_STATE_UNTRACED & 1) != 0)
        text_put(text, "; register the artifact as a new version with --merges");
}

const char *policy_text_lack(const struct policy_clause *clause, const struct policy_view *view,
                             const struct policy_miss *miss, char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    const enum policy_input input =
        clause->type == POLICY_CLAUSE_BASE_OK ? view->base : view->data;

    switch (miss->lack) {
    case POLICY_LACK_NONE:
        break;
    case POLICY_LACK_ROLE:
        text_put(&text, "the actor %s does not have the role%s", view->persons[view->actor].id,
                 view->persons[view->actor].active
                     ? ""
                     : ", and is suspended or was registered with a compromised key");
        break;
    case POLICY_LACK_APPROVALS:
        put_count(&text, miss, "found");
        break;
    case POLICY_LACK_RECIPE:
        put_recipe_lack(&text, view, miss);
        break;
    case POLICY_LACK_SHARED:
        text_put(&text, "there are enough approvals for this clause alone, but another clause "
                        "needs the same people, and each person counts only once");
        break;
    case POLICY_LACK_EVIDENCE:
        put_count(&text, miss, "found");
        put_test_data_lack(&text, &clause->evidence, view);
        put_artifact_lack(&text, &clause->evidence, view);
        if (miss->result == NULL) break;
        text_put(&text, "; ");
        put_result_lack(&text, &clause->evidence, view, miss->result);
        break;
    case POLICY_LACK_FAILURE:
        put_result_lack(&text, &clause->evidence, view, miss->result);
        break;
    case POLICY_LACK_INPUT_NONE:
        text_put(&text, "no such input is named");
        break;
    case POLICY_LACK_INPUT:
        text_put(&text, "one input has the status %s",
                 policy_word_text(POLICY_WORD_INPUT, input));
        break;
    case POLICY_LACK_INPUT_EVIDENCE:
    case POLICY_LACK_INPUT_FAILURE:
        policy_inputs_put_lack(&text, &clause->input_evidence, view, miss);
        break;
    case POLICY_LACK_LICENCE:
        put_licence_lack(&text, &view->licences[miss->have]);
        break;
    case POLICY_LACK_FIELD_NONE:
        text_put(&text, "the event has no field with this name and type");
        break;
    case POLICY_LACK_FIELD:
        put_field_value(&text, clause, view);
        break;
    case POLICY_LACK_REQUEST:
        text_put(&text, "there is no approval request");
        break;
    case POLICY_LACK_DELAY:
        text_put(&text, "the wait ends in %s", DURATION_TEXT(rounded(miss->need - miss->have)));
        break;
    case POLICY_LACK_STATE:
        put_state_lack(&text, clause, view);
        break;
    case POLICY_LACK_OPEN:
        text_put(&text, clause->open.negated ? "there is one" : "there is none");
        break;
    }
    return to;
}

const char *policy_text_class(const struct policy_rule *rule, const struct policy_view *view,
                              char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    const char *data = view->data_class_of;

    if (rule->match.classes == 0) return to;
    if ((view->unknown & FACT_DATA_CLASS) == 0)
        text_put(&text, "%s has the data class %s", data != NULL ? data : "the event",
                 policy_word_text(POLICY_WORD_CLASS, view->data_class));
    else if (data != NULL && text_begins(data, "model/"))
        text_put(&text,
                 "the data class is unknown, because the source %s declares no data; register "
                 "its files again under its model with 'tally register --trained-on'",
                 data);
    else if (data != NULL)
        text_put(&text,
                 "the data class of %s is unknown; two people can state it with 'tally correct "
                 "--subject=%s --data-class=CLASS --file=REASONS --with=KEY'",
                 data, data);
    else
        text_put(&text, "the data class is unknown unless a version declares its data with "
                        "'tally register --trained-on'");
    return to;
}
