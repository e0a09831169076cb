#include "ledger/apply/older_body.h"

#include "formats/event/level.h"
#include "governance/rules/ingress.h"

static bool enrols_typed_key(const struct batch *batch)
{
    for (uint32_t i = 0; i < batch->events_count; i++)
        if (ingress_enrols_typed_key(&batch->events[i])) return true;
    return false;
}

/* Returns the fault of a batch that this program finds valid. Level 4 knows only one form of
 * client data, and checks it with the signatures, after it has decoded all events. */
static enum batch_fault fault_of_valid(const struct batch *batch, uint32_t level)
{
    bool other_form = false;

    if (level < LEVEL_TYPED_KEYS)
        return enrols_typed_key(batch) ? BATCH_FAULT_MALFORMED : BATCH_FAULT_NONE;
    for (uint32_t i = 0; i < batch->signers_count && level < LEVEL_AUTHENTICATORS; i++)
        if (batch->signers[i].assertion != NULL &&
            webauthn_form_fault(batch->signers[i].assertion, false) != NULL)
            other_form = true;
    if (!other_form) return BATCH_FAULT_NONE;
    for (uint32_t i = 0; i < batch->events_count; i++)
        if (ingress_event_level(&batch->events[i]) > level) return BATCH_FAULT_MALFORMED;
    return BATCH_FAULT_SIGNATURE;
}

/* The older programs take the events of a batch in order. They decode each one before they
 * check its ledger and signers, and they check the signatures last. */
static enum tally_err find_earlier_fault(struct body_part *part, uint32_t level,
                                         const struct tally_hash *ledger_id,
                                         struct arena *arena)
{
    const uint32_t unknown = level < LEVEL_ELIGIBILITY ? LEVEL_ELIGIBILITY : level + 1;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < part->events_count && err == TALLY_OK; i++) {
        struct event event;

        err = event_decode(part->events[i], arena, &event, NULL);
        if (err != TALLY_OK) break;
        if (ingress_event_level(&event) >= unknown) {
            part->fault = BATCH_FAULT_MALFORMED;
            break;
        }
        err = batch_check_event(&part->batch, &event, i, ledger_id, NULL);
    }
    return err == TALLY_E_NO_MEMORY ? err : TALLY_OK;
}

enum tally_err older_body_judge(struct body *body, uint32_t level,
                                const struct tally_hash *ledger_id, struct arena *arena)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < body->parts_count && err == TALLY_OK; i++) {
        struct body_part *part = &body->parts[i];

        if (ingress_signers_level(&part->batch) > level)
            err = TALLY_E_MALFORMED;
        else if (part->fault == BATCH_FAULT_NONE)
            part->fault = fault_of_valid(&part->batch, level);
        else if (part->fault != BATCH_FAULT_MALFORMED)
            err = find_earlier_fault(part, level, ledger_id, arena);
    }
    return err;
}
