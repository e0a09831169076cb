#include "governance/eligibility/mismatch.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/hosted.h"
#include "governance/eligibility/legacy/hosted.h"
#include "governance/state/governance.h"
#include "governance/state/serving.h"
#include "governance/state/subject.h"

bool mismatch_is(const struct endpoint *endpoint, bool ever_deployed, const struct served *item)
{
    return ever_deployed && item->how == SERVED_OBSERVED &&
           endpoint_find(endpoint, SERVED_LIVE, &item->manifest_root) == NULL &&
           endpoint_find(endpoint, SERVED_ROLLOUT, &item->manifest_root) == NULL;
}

enum tally_err mismatch_would_be(const struct entries *entries,
                                 const struct eligibility_question *question,
                                 bool *ret_mismatch)
{
    const struct eligibility_question read = hosted_question(question);
    const struct served item = {.how = SERVED_OBSERVED, .manifest_root = read.root};
    const char *model = NULL;
    struct governance governance;
    struct endpoint endpoint;

    *ret_mismatch = false;
    if (read.endpoint == NULL) return TALLY_OK;
    enum tally_err err = governance_get(entries, &governance);

    if (err != TALLY_OK) return err;
    if (!level_has(governance.level, FEATURE_ENDPOINT_INDEX)) {
        err = endpoint_get(entries, read.endpoint, &endpoint);
        *ret_mismatch = err == TALLY_OK && mismatch_is(&endpoint, true, &item);
        return err;
    }
    if (read.any_prompt && level_has(governance.level, FEATURE_ANY_PROMPT_AT_ENDPOINT)) {
        struct names deployed;

        err = hosted_deployed(entries, governance.level, &read, &deployed);
        *ret_mismatch = err == TALLY_OK && deployed.count == 0;
        return err;
    }
    /* The index has a model exactly for the artifacts that are live or being rolled out. */
    err = read.any_prompt ? legacy_hosted_deployed(entries, &read, &model)
                          : endpoint_index_model(entries, read.endpoint, &read.root, &model);
    *ret_mismatch = err == TALLY_OK && model == NULL;
    return err;
}

bool mismatch_head_has_moved(const struct subject_state *endpoint)
{
    return !hash_equal(&endpoint->head, &endpoint->registration);
}

enum tally_err mismatch_is_possible(const struct entries *entries, const char *endpoint,
                                    bool *ret_possible)
{
    struct subject_state state;
    enum endpoint_past past;
    enum tally_err err = endpoint_index_past(entries, endpoint, &past);

    *ret_possible = err == TALLY_OK && past == ENDPOINT_DEPLOYED;
    if (err != TALLY_OK || past != ENDPOINT_PAST_UNKNOWN) return err;
    err = subject_state_of(entries, endpoint, &state);
    *ret_possible = err == TALLY_OK && mismatch_head_has_moved(&state);
    return err;
}

enum tally_err mismatch_judge(const struct entries *entries,
                              const struct eligibility_question *question,
                              struct tally_answer *answer)
{
    bool mismatch = false;
    enum tally_err err = mismatch_would_be(entries, question, &mismatch);

    if (mismatch) err = mismatch_is_possible(entries, question->endpoint, &mismatch);
    return mismatch ? mismatch_warn(question->endpoint, NULL, entries->arena, answer) : err;
}

enum tally_err mismatch_warn(const char *endpoint, const struct served *item,
                             struct arena *arena, struct tally_answer *answer)
{
    if (item == NULL && answer->check.answer != TALLY_OK &&
        answer->check.answer != TALLY_E_WARNING)
        return TALLY_OK;
    const char *text = item != NULL ? MISMATCH_TEXT
                                    : " has no deployment of this artifact; check the "
                                      "artifact, or run 'tally deploy start'";
    const char *earlier = answer->check.warning, *separator = earlier[0] == '\0' ? "" : "; ";
    const size_t at = strlen(earlier) + strlen(separator);
    const struct tally_cause cause =
        CAUSE(MISMATCH_WARNING, item == NULL ? 0 : item->index, .subject = endpoint);
    char *joined = arena_printf(arena, "%s%s%s%s", earlier, separator, endpoint, text);

    if (joined == NULL) return TALLY_E_NO_MEMORY;
    answer->check.warning = joined;
    return cause_add_warning(arena, cause, joined + at, answer);
}

bool mismatch_is_warned(const struct tally_answer *answer)
{
    for (size_t i = 0; i < answer->warnings_count; i++)
        if (strcmp(answer->warnings[i].type, MISMATCH_WARNING) == 0) return true;
    return false;
}

void mismatch_refuse(struct tally_answer *answer)
{
    if (answer->check.answer != TALLY_OK || !mismatch_is_warned(answer)) return;
    answer->check.answer = TALLY_E_WARNING;
    answer->check.why = "the artifact is approved, but it is not deployed at this endpoint, "
                        "which fails a strict check";
    answer->reason = "warning";
    answer->cause = cause_of_strict(&answer->warning_causes[0]);
    answer->valid_until_ms = 0;
}
