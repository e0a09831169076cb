#include "governance/eligibility/legacy/bridge.h"

#include "base/fail.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "governance/state/legacy/weights.h"

/* The state of these levels keeps the record of a result, but that of no other stop. It does
 * not tell a withdrawn approval from one that was never given. */
static struct tally_cause cause_of(const struct legacy_result *result, const char *suite)
{
    const char *kind = reason_word(result->answer);

    if (result->answer == REASON_EVALUATION_FAILED ||
        result->answer == REASON_EVIDENCE_RETRACTED)
        return CAUSE(kind, result->result.index, .suite = suite);
    if (result->answer == REASON_RETIRED || result->answer == REASON_NOT_APPROVED)
        return CAUSE(kind, 0, .subject = result->version);
    if (result->answer == REASON_KEY_COMPROMISED)
        return CAUSE(kind, result->stage.index, .subject = result->version);
    return cause_of_kind(kind);
}

/* The candidate borrows the result's version. */
static enum tally_err put_candidate(struct arena *arena, const struct legacy_result *result,
                                    struct candidate *to)
{
    const char **approvers = arena_zalloc(arena, result->approvers_count, sizeof *approvers);
    const char *suite = (const char *)arena_copy(arena, result->result.suite).data;

    *to = (struct candidate){
        .verdict = {.version = text_or_null(result->version),
                    .valid_until_ms = result->answer == REASON_NONE ? result->end_ms : 0},
        .fits = true,
        .reason = result->answer,
        .cause = cause_of(result, suite),
        .why = legacy_text(arena, result),
        .check = {.approvers = approvers,
                  .approvers_count = result->approvers_count,
                  .index = result->stage.index,
                  .time_ms = result->stage.time_ms,
                  .policy_version = result->stage.policy}};
    if (approvers == NULL || suite == NULL || to->why == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < result->approvers_count; i++) {
        approvers[i] = (const char *)arena_copy(arena, result->approvers[i]).data;
        if (approvers[i] == NULL) return TALLY_E_NO_MEMORY;
    }
    return TALLY_OK;
}

/* The rules of levels 1 to 3 give the verdict. Details from the level 4 state are added to
 * it. */
static enum tally_err enrich(struct inquiry *inquiry,
                             const struct eligibility_question *question,
                             struct candidate *candidate)
{
    struct eligibility_question plain = *question;
    struct verdict *verdict = &candidate->verdict;
    const uint64_t valid_until_ms = verdict->valid_until_ms;
    struct candidate next;
    enum tally_err err;

    plain.base_root = NULL;
    plain.strict = false;
    plain.weights_count = 0;
    err = candidate_choose(inquiry, &plain, &next);
    if (err != TALLY_OK || verdict->version == NULL) return err;
    err = verdict_find(inquiry, verdict->version, question->environment, verdict);
    verdict->valid_until_ms = valid_until_ms;
    if (err != TALLY_OK || candidate->reason != REASON_NONE) return err;
    if (next.reason != REASON_NONE)
        WARNINGS_PRINTF(inquiry, &candidate->warnings, cause_of_kind("next_level"),
                        "after an upgrade to feature level %d the answer would be no: %s",
                        FEATURE_LEVEL(FEATURE_FINDING_AUTHORITY), next.why);
    return candidate_qualify(inquiry, question, candidate);
}

/* A proof of level 3 shows whether an approved artifact has a digest, but nothing about other
 * digests. */
static enum tally_err prove(struct inquiry *inquiry,
                            const struct eligibility_question *question,
                            struct candidate *candidate)
{
    struct tally_hash weights;

    if (candidate->reason != REASON_NONE) return TALLY_OK;
    const enum tally_err err = weights_in(inquiry->entries, &question->root, &weights);

    if (err != TALLY_OK || !hash_equal(&weights, &question->root)) return err;
    if (question->weights_count == 0)
        return hashes_add(inquiry->entries->arena, &candidate->verdict.registration.keys,
                          &weights);
    return fail(inquiry->entries->diag, TALLY_E_LEVEL,
                "a status proof for weight digests that the registration does not list "
                "requires feature level %d; upgrade the ledger",
                FEATURE_LEVEL(FEATURE_COMPLETE_STATUS_PROOFS));
}

enum tally_err bridge_choose(struct inquiry *inquiry,
                             const struct eligibility_question *question,
                             struct candidate *ret_candidate)
{
    const struct entries *entries = inquiry->entries;
    const struct legacy_question asked = {.root = question->root,
                                          .environment = question->environment,
                                          .version = question->version,
                                          .model = question->model,
                                          .time_ms = question->time_ms};
    struct legacy_result *result = arena_alloc(entries->arena, sizeof *result);

    if (question->provable && (question->base_root != NULL || question->strict))
        return fail(
            entries->diag, TALLY_E_LEVEL,
            "a status proof for a strict check or a given base requires feature level %d; "
            "upgrade the ledger, or query a node without requesting a proof",
            FEATURE_LEVEL(FEATURE_COMPLETE_STATUS_PROOFS));
    enum tally_err err =
        result == NULL ? TALLY_E_NO_MEMORY : legacy_find(entries, &asked, result);

    if (err == TALLY_OK) err = put_candidate(entries->arena, result, ret_candidate);
    if (err != TALLY_OK) return err;
    const uint64_t end_ms = ret_candidate->verdict.valid_until_ms;

    inquiry_expect(inquiry, end_ms);
    if (result->warning[0] != '\0')
        warnings_add(inquiry, &ret_candidate->warnings,
                     CAUSE(end_ms != 0 ? "data_withdrawal" : "outside_finding", 0,
                           .deadline_ms = end_ms),
                     result->warning);
    return question->provable ? prove(inquiry, question, ret_candidate)
                              : enrich(inquiry, question, ret_candidate);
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
                               struct obstacle *obstacle)
{
    struct legacy_result result;
    enum tally_err err = find_revocation(entries, root, &obstacle->text);

    obstacle->is_final = obstacle->text != NULL;
    if (err != TALLY_OK || obstacle->is_final) return err;
    err = legacy_obstacle(entries, root, &result);
    if (err != TALLY_OK || result.answer == REASON_NONE) return err;
    obstacle->text = legacy_text(entries->arena, &result);
    if (result.answer == REASON_EVALUATION_FAILED)
        obstacle->suite = (const char *)arena_copy(entries->arena, result.result.suite).data;
    return obstacle->text == NULL || obstacle->suite == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}
