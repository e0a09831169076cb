#include "governance/eligibility/legacy/bridge.h"

enum reason bridge_reason(enum standing_answer answer)
{
    static const enum reason reasons[STANDING_ANSWERS] = {
        [STANDING_APPROVED] = REASON_NONE,
        [STANDING_UNKNOWN] = REASON_UNKNOWN,
        [STANDING_REVOKED] = REASON_REVOKED,
        [STANDING_QUARANTINED] = REASON_QUARANTINED,
        [STANDING_TAINTED] = REASON_INPUT_REVOKED,
        [STANDING_DATA] = REASON_DATA_WITHDRAWN,
        [STANDING_FAILED] = REASON_EVALUATION_FAILED,
        [STANDING_RETRACTED] = REASON_EVIDENCE_RETRACTED,
        [STANDING_ENDED] = REASON_RETIRED,
        [STANDING_NOT_HERE] = REASON_NOT_APPROVED,
        [STANDING_IN_DOUBT] = REASON_KEY_COMPROMISED,
    };

    return reasons[answer];
}

enum tally_err bridge_answer(const struct entries *entries,
                             const struct eligibility_question *question,
                             struct bridge_answer *ret_answer)
{
    const struct standing_question asked = {.root = question->root,
                                            .environment = question->environment,
                                            .version = question->version,
                                            .model = question->model,
                                            .time_ms = question->time_ms};
    struct standing *standing = arena_alloc(entries->arena, sizeof *standing);
    const enum tally_err err =
        standing == NULL ? TALLY_E_NO_MEMORY : standing_find(entries, &asked, standing);

    if (err != TALLY_OK) return err;
    ret_answer->reason = bridge_reason(standing->answer);
    ret_answer->valid_until_ms = standing->answer == STANDING_APPROVED ? standing->end_ms : 0;
    return standing_tell(entries, &asked, standing, &ret_answer->check);
}

/* A revocation, which stops a new approval at every level. *ret_text is NULL without one. */
static enum tally_err find_revocation(const struct entries *entries,
                                      const struct tally_hash *root, const char **ret_text)
{
    struct inputs *inputs = arena_alloc(entries->arena, sizeof *inputs);
    struct governance governance = {0};
    struct home about;
    enum tally_err err =
        inputs == NULL ? TALLY_E_NO_MEMORY : governance_get(entries, &governance);
    const enum reach reach = reach_at(governance.level, REACH_ANYWHERE);

    if (err == TALLY_OK) err = words_about(entries, root, reach, 0, &about);
    if (err == TALLY_OK) err = inputs_of(entries, root, reach, 0, inputs);
    if (err != TALLY_OK) return err;
    if (about.mark.status == MARK_REVOKED)
        *ret_text = "the artifact is revoked";
    else if (inputs_tainted(inputs))
        *ret_text = "the artifact is built from an input that is revoked";
    return TALLY_OK;
}

enum tally_err bridge_obstacle(const struct entries *entries, const struct tally_hash *root,
                               const char **ret_text, bool *ret_final)
{
    struct standing *standing = arena_alloc(entries->arena, sizeof *standing);
    char text[STANDING_TEXT_SIZE];
    enum tally_err err = find_revocation(entries, root, ret_text);

    *ret_final = *ret_text != NULL;
    if (err != TALLY_OK || *ret_final) return err;
    err = standing == NULL ? TALLY_E_NO_MEMORY : standing_obstacle(entries, root, standing);
    if (err != TALLY_OK || standing->answer == STANDING_APPROVED) return err;
    standing_text(standing, text);
    *ret_text = (const char *)arena_copy(entries->arena, text_bytes(text)).data;
    return *ret_text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
