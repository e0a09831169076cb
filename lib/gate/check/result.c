#include "gate/check/result.h"

#include <string.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "formats/receipt/receipt.h"
#include "gate/check/known_stops.h"
#include "governance/eligibility/mismatch.h"
#include "governance/proof/status_members.h"

void gate_reply_free(struct gate_reply *reply)
{
    if (reply->answer != NULL) reply->free(reply->answer);
    reply->answer = NULL;
}

void gate_result_free(struct gate_result *result)
{
    if (result == NULL) return;
    tally_status_free(result->status);
    gate_reply_free(&result->reply);
    arena_close(result->arena); /* also frees `result` */
}

void tally_gate_result_free(struct tally_gate_result *result)
{
    gate_result_free((struct gate_result *)result);
}

/* ---- the question ---------------------------------------------------------------------- */

static const void *copy_bytes(struct arena *arena, const void *data, size_t size, bool *failed)
{
    const void *copied = data == NULL ? NULL : arena_copy(arena, bytes_of(data, size)).data;

    *failed |= data != NULL && copied == NULL;
    return copied;
}

static const char *copy_name(struct arena *arena, const char *name, bool *failed)
{
    if (name == NULL || name[0] == '\0') return NULL;
    return copy_bytes(arena, name, strlen(name), failed);
}

enum tally_err gate_question_copy(const struct tally_question *question, struct arena *arena,
                                  struct tally_question *ret_copy)
{
    const struct tally_check_query *query = &question->check;
    struct tally_question to = *question;
    bool failed = false;

    to.check.manifest_root = copy_bytes(arena, query->manifest_root, TALLY_HASH_BYTES, &failed);
    to.check.environment = copy_name(arena, query->environment, &failed);
    to.check.endpoint = copy_name(arena, query->endpoint, &failed);
    to.check.model = copy_name(arena, query->model, &failed);
    to.check.version = copy_name(arena, query->version, &failed);
    to.base_root = copy_bytes(arena, question->base_root, TALLY_HASH_BYTES, &failed);
    to.weights = copy_bytes(arena, question->weights,
                            question->weights_count * sizeof *to.weights, &failed);
    *ret_copy = to;
    return failed ? TALLY_E_NO_MEMORY : TALLY_OK;
}

struct tally_question gate_question_looked_up(const struct tally_question *question,
                                              const struct tally_answer *reply)
{
    struct tally_question looked_up = *question;
    struct tally_check_query *query = &looked_up.check;

    if (query->endpoint == NULL) return looked_up;
    query->environment = reply->check.environment;
    if (query->model == NULL) query->model = reply->model;
    query->endpoint = NULL;
    return looked_up;
}

/* ---- results --------------------------------------------------------------------------- */

static enum tally_err open_result(const struct tally_question *question,
                                  const struct tally_answer *reply,
                                  struct gate_result **ret_result)
{
    struct tally_question asked = *question;
    struct arena *arena = NULL;

    if (arena_open(0, &arena) != TALLY_OK) return TALLY_E_NO_MEMORY;
    struct gate_result *to = arena_zalloc(arena, 1, sizeof *to);

    if (asked.check.manifest_root == NULL && reply != NULL)
        asked.check.manifest_root = reply->check.manifest_root;
    if (to == NULL || gate_question_copy(&asked, arena, &to->question) != TALLY_OK) {
        arena_close(arena);
        return TALLY_E_NO_MEMORY;
    }
    to->arena = arena;
    to->public = (struct tally_gate_result){.answer = &to->answer,
                                            .verified = true,
                                            .unverified = to->unverified.text,
                                            .warning = to->warning.text,
                                            .question = &to->question};
    *ret_result = to;
    return TALLY_OK;
}

void gate_result_doubt(struct gate_result *result, enum tally_err defect, const char *why)
{
    char *text = result->unverified.text;

    result->public.verified = false;
    result->defect = defect;
    tally_diag_set(&result->unverified, "%s", why[0] != '\0' ? why : tally_err_text(defect));
    /* It can quote a node, and it may have been cut inside a character. */
    (void)inert_copy(text_bytes(text), false, text);
}

void gate_result_refuse_mismatch(struct gate_result *result)
{
    if (!result->question.strict) return;
    mismatch_refuse(&result->answer);
    if (result->status != NULL) status_refuse_mismatch(result->status);
}

static void take_reply(struct gate_result *result, struct gate_reply *reply)
{
    gate_reply_free(&result->reply);
    result->reply = *reply;
    reply->answer = NULL;
}

enum tally_err gate_result_of_reply(const struct tally_question *question,
                                    struct gate_reply *reply, enum tally_err defect,
                                    const char *why, struct gate_result **ret_result)
{
    const enum tally_err err = open_result(question, reply->answer, ret_result);

    if (err != TALLY_OK) return err;
    (*ret_result)->answer = *reply->answer;
    (*ret_result)->answer.check.proof = (struct tally_bytes){0};
    take_reply(*ret_result, reply);
    gate_result_doubt(*ret_result, defect, why);
    return TALLY_OK;
}

void gate_result_overrule(struct gate_result *result, enum tally_err no, const char *reason,
                          struct tally_cause cause, const char *unverified)
{
    ASSERT(no != TALLY_OK);
    result->answer.check.answer = no;
    result->answer.reason = reason;
    result->answer.cause = cause;
    result->answer.valid_until_ms = 0;
    result->public.proof = (struct tally_bytes){0};
    gate_result_doubt(result, no, unverified);
}

enum tally_err gate_result_keep_proof(struct gate_result *result, struct bytes proof)
{
    const struct bytes kept = arena_copy(result->arena, proof);

    result->public.proof = (struct tally_bytes){kept.data, kept.size};
    return kept.data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err verify_proof(struct gate_result *to, const struct tally_answer *reply,
                                   struct bytes trust, struct trust_memo *memo, uint64_t now_ms,
                                   struct tally_diag *diag)
{
    const struct bytes proof = bytes_of(to->public.proof.data, to->public.proof.size);
    struct tally_question question = to->question;
    enum tally_err err;

    if (question.check.endpoint != NULL) question.check.environment = NULL;
    err = status_verify_members(memo, trust, proof, &question, now_ms, &to->status, diag);
    if (err != TALLY_E_LEVEL || question.check.endpoint == NULL || reply == NULL) return err;
    question = gate_question_looked_up(&question, reply);
    err = gate_question_copy(&question, to->arena, &question);
    if (err == TALLY_OK)
        err = status_verify_members(memo, trust, proof, &question, now_ms, &to->status, diag);
    if (err != TALLY_OK) return err;
    if (level_has(to->status->feature_level, FEATURE_ENDPOINT_INDEX))
        return fail(diag, TALLY_E_MISMATCH,
                    "the status proof does not match the node's lookups of the endpoint");
    gate_result_doubt(to, TALLY_E_LEVEL,
                      "below feature level 5, a status proof does not cover the environment "
                      "and the model of an endpoint; run 'tally cluster upgrade', or name the "
                      "environment instead");
    return TALLY_OK;
}

/* Like the endpoint's lookups, a mismatch is the node's statement below level 5. */
static bool has_unproven_mismatch(const struct gate_result *proven,
                                  const struct tally_answer *reply)
{
    if (level_has(proven->status->feature_level, FEATURE_ENDPOINT_INDEX)) return false;
    if (proven->question.check.endpoint == NULL) return false;
    return reply != NULL && mismatch_is_warned(reply);
}

enum tally_err gate_result_of_proof(const struct tally_question *question,
                                    const struct tally_answer *reply, struct bytes trust,
                                    struct trust_memo *memo, struct bytes proof,
                                    struct gate_result **ret_result, struct tally_diag *diag)
{
    const uint64_t now_ms = clock_wall_ms();
    struct gate_result *to = NULL;
    enum tally_err err = open_result(question, reply, &to);

    if (err != TALLY_OK) return err;
    err = gate_result_keep_proof(to, proof);
    if (err == TALLY_OK) err = verify_proof(to, reply, trust, memo, now_ms, diag);
    if (err == TALLY_OK) to->answer = *to->status->details;
    if (err == TALLY_OK && has_unproven_mismatch(to, reply))
        err = mismatch_warn(to->question.check.endpoint, NULL, to->arena, &to->answer);
    if (err == TALLY_OK) err = known_stops_add(to);
    if (err != TALLY_OK) return gate_result_return(to, err, ret_result);
    to->public.status = to->status;
    to->public.age_ms = now_ms > to->status->time_ms ? now_ms - to->status->time_ms : 0;
    if (question->check.manifest_root == NULL && !gate_is_yes(to) &&
        strcmp(to->answer.check.version, question->check.version) != 0)
        gate_result_doubt(
            to, TALLY_E_MISMATCH,
            "the status proof does not show that this artifact is that of the version");
    *ret_result = to;
    return TALLY_OK;
}

/* A recovery may have dropped the checkpoint that the file has saved. */
bool gate_predates_trust_file(const struct trust_chain *chain, const struct gate_result *proven)
{
    const struct tally_receipt *receipt = proven->status->receipt;
    const struct trust *trust = trust_chain_now(chain);

    return trust->has_checkpoint && receipt->size < trust->checkpoint_size &&
           receipt_recovered_ms(receipt) == trust_chain_recovered_ms(chain);
}

/* The node may be of another release, so its text for a proven warning can differ. */
static bool has_warning(const struct tally_answer *answer, const struct tally_warning *warning)
{
    for (size_t i = 0; i < answer->warnings_count; i++) {
        const struct tally_warning *known = &answer->warnings[i];

        if (strcmp(known->type, warning->type) == 0 && known->index == warning->index)
            return true;
    }
    return false;
}

static bool keeps_warnings(const struct tally_answer *reply, const struct tally_answer *proven)
{
    for (size_t i = 0; i < proven->warnings_count; i++)
        if (!has_warning(reply, &proven->warnings[i])) return false;
    return true;
}

/* A node may add warnings, but it replaces neither a proven one nor its cause. The text that
 * joins the node's warnings is not used, because it may be cut. */
static enum tally_err add_warnings(struct arena *arena, const struct tally_answer *reply,
                                   struct tally_answer *proven)
{
    const size_t proven_count = proven->warnings_count,
                 most = proven_count + reply->warnings_count;
    struct tally_warning *warnings = arena_zalloc(arena, most, sizeof *warnings);
    struct tally_cause *causes = arena_zalloc(arena, most, sizeof *causes);
    size_t count = 0, size = 1;

    if (warnings == NULL || causes == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < most; i++) {
        const bool is_proven = i < proven_count;
        const struct tally_answer *from = is_proven ? proven : reply;
        const size_t at = is_proven ? i : i - proven_count;

        if (!is_proven && has_warning(proven, &from->warnings[at])) continue;
        warnings[count] = from->warnings[at];
        causes[count++] = from->warning_causes[at];
        size += strlen("; ") + strlen(from->warnings[at].text);
    }
    char *joined = arena_alloc(arena, size);

    if (joined == NULL) return TALLY_E_NO_MEMORY;
    struct text text = text_begin(joined, size);

    for (size_t i = 0; i < count; i++)
        text_put(&text, "%s%s", i == 0 ? "" : "; ", warnings[i].text);
    proven->warnings = warnings;
    proven->warning_causes = causes;
    proven->warnings_count = count;
    proven->check.warning = joined;
    return TALLY_OK;
}

void gate_result_add_details(struct gate_result *result, struct gate_reply *reply)
{
    const struct tally_answer *from = reply->answer;
    struct tally_answer *to = &result->answer;

    /* A node that omits a proven warning adds none. Without memory, the proven ones remain. */
    if (keeps_warnings(from, to)) (void)add_warnings(result->arena, from, to);
    if (from->valid_until_ms != 0 &&
        (to->valid_until_ms == 0 || from->valid_until_ms < to->valid_until_ms))
        to->valid_until_ms = from->valid_until_ms;
    if (!level_has(result->status->feature_level, FEATURE_COMPLETE_STATUS_PROOFS)) {
        to->base = from->base;
        to->inputs = from->inputs;
        to->inputs_count = from->inputs_count;
    }
    take_reply(result, reply);
}
