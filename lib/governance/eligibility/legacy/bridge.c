#include "governance/eligibility/legacy/bridge.h"

enum reason bridge_reason(enum legacy_answer answer)
{
    static const enum reason reasons[LEGACY_ANSWERS] = {
        [LEGACY_APPROVED] = REASON_NONE,
        [LEGACY_UNKNOWN] = REASON_UNKNOWN,
        [LEGACY_REVOKED] = REASON_REVOKED,
        [LEGACY_QUARANTINED] = REASON_QUARANTINED,
        [LEGACY_TAINTED] = REASON_INPUT_REVOKED,
        [LEGACY_DATA] = REASON_DATA_WITHDRAWN,
        [LEGACY_FAILED] = REASON_EVALUATION_FAILED,
        [LEGACY_RETRACTED] = REASON_EVIDENCE_RETRACTED,
        [LEGACY_ENDED] = REASON_RETIRED,
        [LEGACY_NOT_HERE] = REASON_NOT_APPROVED,
        [LEGACY_COMPROMISED] = REASON_KEY_COMPROMISED,
    };

    return reasons[answer];
}

enum tally_err bridge_answer(const struct entries *entries,
                             const struct eligibility_question *question,
                             struct bridge_answer *ret_answer)
{
    const struct legacy_question asked = {.root = question->root,
                                          .environment = question->environment,
                                          .version = question->version,
                                          .model = question->model,
                                          .time_ms = question->time_ms};
    struct legacy_result *legacy_result = arena_alloc(entries->arena, sizeof *legacy_result);
    const enum tally_err err =
        legacy_result == NULL ? TALLY_E_NO_MEMORY : legacy_find(entries, &asked, legacy_result);

    if (err != TALLY_OK) return err;
    ret_answer->reason = bridge_reason(legacy_result->answer);
    ret_answer->valid_until_ms =
        legacy_result->answer == LEGACY_APPROVED ? legacy_result->end_ms : 0;
    return legacy_to_answer(entries, &asked, legacy_result, &ret_answer->check);
}

/* Find a revocation, which blocks a new approval at every level. *ret_text is NULL if there is
 * none. */
static enum tally_err find_revocation(const struct entries *entries,
                                      const struct tally_hash *root, const char **ret_text)
{
    struct inputs *inputs = arena_alloc(entries->arena, sizeof *inputs);
    struct governance governance = {0};
    struct owner_assertion about;
    enum tally_err err =
        inputs == NULL ? TALLY_E_NO_MEMORY : governance_get(entries, &governance);
    const enum assertion_reach reach = reach_at(governance.level, REACH_ANYWHERE);

    if (err == TALLY_OK) err = applicable_assertions(entries, root, reach, 0, &about);
    if (err == TALLY_OK) err = inputs_of(entries, root, reach, 0, inputs);
    if (err != TALLY_OK) return err;
    if (about.assertion.status == ASSERTION_REVOKED)
        *ret_text = "the artifact is revoked";
    else if (inputs_tainted(inputs))
        *ret_text = "the artifact is built from an input that is revoked";
    return TALLY_OK;
}

enum tally_err bridge_obstacle(const struct entries *entries, const struct tally_hash *root,
                               const char **ret_text, bool *ret_final)
{
    struct legacy_result *legacy_result = arena_alloc(entries->arena, sizeof *legacy_result);
    char text[LEGACY_TEXT_SIZE];
    enum tally_err err = find_revocation(entries, root, ret_text);

    *ret_final = *ret_text != NULL;
    if (err != TALLY_OK || *ret_final) return err;
    err = legacy_result == NULL ? TALLY_E_NO_MEMORY
                                : legacy_obstacle(entries, root, legacy_result);
    if (err != TALLY_OK || legacy_result->answer == LEGACY_APPROVED) return err;
    legacy_text(legacy_result, text);
    *ret_text = (const char *)arena_copy(entries->arena, text_bytes(text)).data;
    return *ret_text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
