/* Implements the texts of policy_text.h about single approvals and results. */
#include "base/text/duration.h"
#include "base/text/text.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_text.h"
#include "governance/policy/policy_thresholds.h"

/* ---- approvals ---- */

static const char *const lapses[] = {
    [POLICY_LAPSE_UNKNOWN] =
        "the approval is stale, because the evidence, key or role behind it has changed",
    [POLICY_LAPSE_KEY] = "the approval is stale, because its key is revoked or compromised",
    [POLICY_LAPSE_EVIDENCE] =
        "the approval is stale, because a result has since failed or been retracted",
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
    const struct policy_person *person = &view->persons[approval->person];
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    char span[DURATION_TEXT_SIZE];

    text_put(&text, "%s (%s%s%s): ", person->id,
             policy_word_text(POLICY_WORD_MEANING, approval->meaning),
             person->unit[0] == '\0' ? "" : ", ", person->unit);
    switch (policy_approval_cause(clause, view, approval)) {
    case POLICY_VOID_NONE:
        text_put(&text, "the approval counts");
        break;
    case POLICY_VOID_STALE:
        text_put(&text, "%s", lapses[approval->lapse]);
        break;
    case POLICY_VOID_MEANING:
        text_put(&text, "the signature does not have the required meaning");
        break;
    case POLICY_VOID_INACTIVE:
        text_put(&text, "the approver is suspended or was registered with a compromised key");
        break;
    case POLICY_VOID_ROLE:
        text_put(&text, "the approver does not have the required role");
        break;
    case POLICY_VOID_NOT_HUMAN:
        text_put(&text, "the approver is a %s, but the policy requires a person",
                 policy_word_text(POLICY_WORD_ACTOR, person->kind));
        break;
    case POLICY_VOID_EXCLUDED:
        text_put(&text, "the approver is excluded for having taken part in the change");
        break;
    case POLICY_VOID_OLD:
        if (approval->time_ms > view->now_ms)
            text_put(&text, "the approval is dated in the future");
        else
            text_put(&text, "the approval is too old (%s)",
                     duration_format(view->now_ms - approval->time_ms, span));
        break;
    case POLICY_VOID_GROUP:
        text_put(&text, "the approver's unit or site is not recorded");
        break;
    }
    return to;
}

/* ---- results ---- */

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
    if (!policy_test_data_accepted(need->test_data, result))
        return result->training_data != NULL ? "it was measured on the training data"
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
    char span[DURATION_TEXT_SIZE], refusal[POLICY_TEXT_SIZE];

    text_put(&text, "%s", policy_word_text(POLICY_WORD_EVIDENCE, result->kind));
    if (result->suite[0] != '\0') text_put(&text, ", suite %s", result->suite);
    text_put(&text, ": %s%s",
             result->measured ? "measured"
                              : policy_word_text(POLICY_WORD_VERDICT, result->verdict),
             result->retracted ? ", retracted" : "");
    if (result->training_data != NULL) text_put(&text, ", measured on the training data");
    if (result->time_ms <= view->now_ms)
        text_put(&text, ", %s old", duration_format(view->now_ms - result->time_ms, span));
    if (result->by != POLICY_NOBODY) text_put(&text, ", by %s", view->persons[result->by].id);
    if (result->of_copy) text_put(&text, ", of a copy");
    if (result->verdict == POLICY_VERDICT_FAILED || result->retracted) return to;
    if (!policy_evidence_about(need, result))
        text_put(&text, "; the clause is about another suite");
    else if (policy_text_refusal(need, view, result, refusal)[0] != '\0')
        text_put(&text, "; it does not count, because %s", refusal);
    return to;
}
