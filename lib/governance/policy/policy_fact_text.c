/* Implements the texts of policy_text.h about single approvals and results. */
#include "base/text/duration.h"
#include "base/text/text.h"
#include "governance/policy/policy_text.h"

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
    switch (policy_approval_void(clause, view, approval)) {
    case POLICY_VOID_NONE:
        text_put(&text, "the approval counts");
        break;
    case POLICY_VOID_STALE:
        text_put(
            &text,
            "the approval is stale, because the evidence, key or role behind it has changed");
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

const char *policy_text_result(const struct policy_view *view,
                               const struct policy_result *result, char to[POLICY_TEXT_SIZE])
{
    struct text text = text_begin(to, POLICY_TEXT_SIZE);
    char span[DURATION_TEXT_SIZE];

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
    return to;
}
