#include "governance/rules/legacy/objections.h"

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/assertions.h"

static enum tally_err has_failed(const struct entries *entries, const struct tally_hash *root,
                                 const struct tally_hash *event, bool *ret_failed)
{
    uint32_t count = 0;
    enum tally_err err = results_count(entries, root, &count);

    for (uint32_t i = 0; i < count && err == TALLY_OK && !*ret_failed; i++) {
        struct result result;

        err = result_get(entries, root, i, &result);
        *ret_failed = err == TALLY_OK && hash_equal(&result.event, event) &&
                      result.verdict == POLICY_VERDICT_FAILED;
    }
    return err;
}

/* Does this event's assertion still apply to the subject's artifact? */
static enum tally_err still_applies(const struct entries *entries,
                                    const struct subject_state *subject,
                                    const struct tally_hash *event, enum event_type type,
                                    bool *ret_applies)
{
    struct own_assertions now;
    enum tally_err err =
        own_assertions_get(entries, &subject->manifest_root, subject->list, &now);

    switch (type) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        *ret_applies = hash_equal(&now.quarantine, event);
        return err;
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_VERSION_REVOKED:
        *ret_applies = now.status != ASSERTION_NONE && hash_equal(&now.stated, event);
        return err;
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        *ret_applies = true;
        return err;
    case EVENT_EVALUATION_RECORDED:
    case EVENT_ATTESTATION_ATTACHED:
        return has_failed(entries, &subject->manifest_root, event, ret_applies);
    default:
        return TALLY_OK;
    }
}

enum tally_err objections_gather(struct govern *govern, const struct batch *batch,
                                 const struct event *event, struct facts *facts)
{
    struct decide_objection *objection = &facts->facts.objection;
    struct event_position position = {.allowed = false};
    bool found = false, answered = false, retracted = false, holds = false;
    enum tally_err err;

    if (event->type != EVENT_CORRECTION_RECORDED ||
        facts->governance.level < LEVEL_STATUS_PROOFS ||
        strcmp(event->correction_recorded.field, EVENT_OVERRIDE) != 0)
        return TALLY_OK;
    const struct tally_hash *overridden = &event_ref(event, REL_CORRECTS)->event_hash;

    err = event_position_get(&govern->entries, overridden, &found, &position);
    if (err == TALLY_OK) err = retracted_get(&govern->entries, overridden, &answered, NULL);
    if (err == TALLY_OK)
        err = compromise_check_retracted(&govern->entries, &facts->compromises, overridden,
                                         &retracted);
    facts->objection = (enum event_type)position.type;
    /* An assertion applies again if its override depends on a compromised key. */
    if (err == TALLY_OK && position.allowed && !answered)
        err = still_applies(&govern->entries, &facts->subject, overridden, facts->objection,
                            &holds);
    if (answered && !retracted) holds = true;
    if (err != TALLY_OK) return err;
    objection->answered = true;
    objection->holds = holds;
    facts->override = (struct ending){.extent = ENDING_FOR_SERVED, .version = ""};
    return artifacts_count_signers(govern, batch, event, facts, &objection->persons);
}

/* An overridden result only needs to be retracted. Other assertions are also removed from the
 * stored status. */
enum tally_err objections_change(struct govern *govern, const struct event *event,
                                 struct facts *facts)
{
    const struct tally_hash *overridden;
    enum tally_err err;

    if (!facts->facts.objection.answered) return TALLY_OK;
    overridden = &event_ref(event, REL_CORRECTS)->event_hash;
    err = retracted_put(&govern->entries, overridden, govern->index);
    if (err != TALLY_OK || facts->objection == EVENT_EVALUATION_RECORDED ||
        facts->objection == EVENT_ATTESTATION_ATTACHED)
        return err;
    return assertions_take_back(govern, event, overridden, facts);
}
