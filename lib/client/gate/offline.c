/* tally_gate_verify(), the gate whose only source is one status proof. */
#include "base/os/clock.h"
#include "client/gate/prompts.h"

static enum tally_err decide(const void *context, const struct tally_gate *gate,
                             const struct tally_question *question,
                             struct gate_result **ret_result, struct tally_diag *diag)
{
    const struct bytes *proof = context;
    struct tally_status *status = NULL;
    /* Unlike a gate that asks a node, this one requires the outside witnesses even for a no. */
    const enum tally_err err =
        tally_status_verify_at(gate->trust, gate->trust_size, proof->data, proof->size,
                               question, clock_wall_ms(), &status, diag);

    tally_status_free(status);
    if (err != TALLY_OK) return err;
    return gate_result_of_proof(question, NULL, bytes_of(gate->trust, gate->trust_size), NULL,
                                *proof, ret_result, diag);
}

enum tally_err tally_gate_verify(const struct tally_gate *gate, const void *proof,
                                 size_t proof_size, const struct tally_question *question,
                                 struct tally_gate_result **ret_result, struct tally_diag *diag)
{
    const struct bytes bytes = bytes_of(proof, proof_size);
    struct gate_result *result = NULL;

    if (gate->trust == NULL) {
        tally_diag_set(diag, "a status proof can be verified only with a trust file");
        return TALLY_E_INVALID;
    }
    const enum tally_err err =
        gate_prompts_decide((struct gate_source){.decide = decide, .context = &bytes}, gate,
                            question, &result, diag);

    if (err != TALLY_OK) return err;
    gate_result_refuse_mismatch(result);
    *ret_result = &result->public;
    return TALLY_OK;
}
