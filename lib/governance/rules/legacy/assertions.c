#include "governance/rules/legacy/assertions.h"

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/eligibility/legacy/legacy.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/claims.h"
#include "governance/rules/subjects.h"

/* ---- facts ---- */

enum assertion_reach assertions_reach(const struct facts *facts, const struct event *event)
{
    return reach_at(facts->governance.level,
                    stages_about(event->type) ? REACH_ANYWHERE : REACH_OWNER);
}

/* Compare the event's status assertion with the earlier assertions of its subject. */
static enum tally_err gather_own_assertions(struct govern *govern, const struct event *event,
                                            struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash *root = artifacts_asserted(event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct own_assertions own_assertions;
    struct assertion known;
    enum tally_err err = assertion_get(entries, root, &known);

    if (err == TALLY_OK)
        err = own_assertions_get(entries, root, facts->subject.list, &own_assertions);
    if (err != TALLY_OK) return err;
    /* From level 3 on, a revocation under another subject does not prevent this assertion. */
    assertion->revoked = facts->governance.level < LEVEL_STATUS_PROOFS
                             ? known.status == ASSERTION_REVOKED
                             : own_assertions.status == ASSERTION_REVOKED;
    assertion->again = !hash_is_zero(&own_assertions.quarantine);
    assertion->ends_it = assertion->again && hash_equal(&own_assertions.quarantine,
                                                        &event->bytes_changed.quarantine);
    return TALLY_OK;
}

/* Gather the declared inputs of a new run or version. From level 3 on, a new run may not use
 * withdrawn data under any name; other subjects' remaining assertions are checked only at
 * approval. */
static enum tally_err gather_start(const struct entries *entries, const struct event *event,
                                   const struct tally_hash *root, struct facts *facts)
{
    struct inputs *inputs = &facts->inputs, *own = &facts->own;
    enum tally_err err = claims_gather(entries, event, root, facts);

    if (err != TALLY_OK) return err;
    if (facts->governance.level < LEVEL_STATUS_PROOFS)
        return inputs_judge(entries, REACH_ARTIFACT, inputs);
    err = inputs_judge(entries, REACH_ANYWHERE, own);
    facts->facts.assertion.withdrawn =
        event->type == EVENT_RUN_STARTED && inputs_withdrawn(own);
    if (err == TALLY_OK) err = inputs_judge(entries, REACH_OWNER, own);
    inputs->base = own->base;
    inputs->data = own->data;
    inputs->deprecated = own->deprecated;
    return err;
}

/* governance/eligibility/legacy/legacy.h has already evaluated the inputs, so the policy only
 * sees that they exist. */
static enum tally_err gather_judged(const struct entries *entries,
                                    const struct tally_hash *root, struct inputs *inputs)
{
    const enum tally_err err =
        applicable_lineage(entries, root, REACH_ANYWHERE, 0, &inputs->lineage);

    for (uint32_t i = 0; i < inputs->lineage.count && err == TALLY_OK; i++)
        *(inputs->lineage.items[i].data ? &inputs->data : &inputs->base) = POLICY_INPUT_FINE;
    return err;
}

static enum tally_err gather_used(const struct entries *entries, const struct event *event,
                                  const struct tally_hash *root, struct facts *facts)
{
    const enum assertion_reach reach = assertions_reach(facts, event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct owner_assertion about;
    uint64_t owning_subject;
    enum tally_err err = owning_subject_of(entries, event->subject, &owning_subject);

    if (err == TALLY_OK)
        err = applicable_assertions(entries, root, reach, owning_subject, &about);
    if (err != TALLY_OK) return err;
    assertion->revoked = about.assertion.status == ASSERTION_REVOKED;
    assertion->quarantined = about.assertion.quarantines > 0;
    if (event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED)
        return TALLY_OK; /* see gather_start() */
    err = inputs_of(entries, root, reach, owning_subject, &facts->inputs);
    if (err != TALLY_OK || event->type != EVENT_STAGE_TRANSITIONED || reach == REACH_ARTIFACT)
        return err;
    assertion->withdrawn = inputs_withdrawn(&facts->inputs);
    return legacy_failed(entries, root, &assertion->failed);
}

enum tally_err assertions_gather(struct govern *govern, const struct event *event,
                                 struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;
    const struct tally_hash *root = artifacts_used(event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_RUN_COMPLETED) return claims_gather(entries, event, NULL, facts);
    if (artifacts_asserted(event) != NULL) return gather_own_assertions(govern, event, facts);
    if (root == NULL && !starts) return TALLY_OK;
    if (facts->governance.level >= LEVEL_STATUS_PROOFS && deployments_judged(event->type))
        return gather_judged(entries, root, &facts->inputs);
    if (root != NULL) err = gather_used(entries, event, root, facts);
    if (err == TALLY_OK && starts) err = gather_start(entries, event, root, facts);
    assertion->tainted = inputs_tainted(&facts->inputs);
    assertion->discouraged = facts->inputs.deprecated;
    return err;
}

/* ---- state changes ---- */

/* An artifact has the worst status of any subject that was registered with it. */
static void change_status(const struct event *event, enum assertion_status status,
                          struct assertion *assertion, struct own_assertions *own_assertions)
{
    int worst = ASSERTION_REVOKED;

    if (own_assertions->status != ASSERTION_NONE) assertion->subjects[own_assertions->status]--;
    assertion->subjects[status]++;
    own_assertions->status = status;
    own_assertions->stated = event->hash;
    while (assertion->subjects[worst] == 0) worst--;
    assertion->status = (enum assertion_status)worst;
}

static void change_assertion(const struct event *event, struct assertion *assertion,
                             struct own_assertions *own_assertions)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
        change_status(event, (enum assertion_status)event->bytes_changed.status, assertion,
                      own_assertions);
        return;
    case EVENT_VERSION_REVOKED:
        change_status(event, ASSERTION_REVOKED, assertion, own_assertions);
        return;
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        assertion->quarantines++; /* once for each subject: RULE_BYTES_QUARANTINED, ... */
        own_assertions->quarantine = event->hash;
        return;
    case EVENT_DATASET_RELEASED:
    case EVENT_VERSION_RELEASED:
        assertion->quarantines--; /* ... RULE_QUARANTINE_OTHER */
        own_assertions->quarantine = (struct tally_hash){{0}};
        return;
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        assertion->withdrawals++;
        return;
    case EVENT_CORRECTION_RECORDED: /* overrides such a withdrawal */
        assertion->withdrawals--;
        return;
    default:
        return;
    }
}

/* Apply the same assertion to the artifact's weights, both overall and for this owning
 * subject. */
static enum tally_err change_weights(const struct govern *govern, const struct event *event,
                                     const struct tally_hash *root,
                                     const struct own_assertions *before)
{
    const struct entries *entries = &govern->entries;
    struct tally_hash name;
    struct owner_assertion by_owner;
    struct assertion assertion;
    struct own_assertions own_assertions = *before;
    uint64_t owning_subject;
    enum tally_err err = weights_in(entries, root, &name);

    if (err == TALLY_OK && !hash_equal(&name, root)) {
        err = assertion_get(entries, &name, &assertion);
        change_assertion(event, &assertion, &own_assertions);
        if (err == TALLY_OK) err = assertion_put(entries, &name, &assertion);
    }
    if (err == TALLY_OK) err = owning_subject_of(entries, event->subject, &owning_subject);
    if (err == TALLY_OK) err = owner_assertion_get(entries, &name, owning_subject, &by_owner);
    if (err != TALLY_OK) return err;
    own_assertions = *before;
    change_assertion(event, &by_owner.assertion, &own_assertions);
    if (by_owner.assertion.withdrawals == 0 && by_owner.assertion.quarantines == 0)
        by_owner.withdrawn_ms = 0;
    else if (by_owner.withdrawn_ms == 0)
        by_owner.withdrawn_ms = govern->time_ms;
    return owner_assertion_put(entries, &name, owning_subject, &by_owner);
}

/* Apply a subject's status assertion about its artifact. */
static enum tally_err change_own_assertions(struct govern *govern, const struct event *event,
                                            const struct tally_hash *root,
                                            const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    struct assertion assertion;
    struct own_assertions own_assertions;
    enum tally_err err = assertion_get(entries, root, &assertion);

    if (err == TALLY_OK)
        err = own_assertions_get(entries, root, facts->subject.list, &own_assertions);
    if (err == TALLY_OK) err = change_weights(govern, event, root, &own_assertions);
    if (err != TALLY_OK) return err;
    change_assertion(event, &assertion, &own_assertions);
    err = assertion_put(entries, root, &assertion);
    return err == TALLY_OK
               ? own_assertions_put(entries, root, facts->subject.list, &own_assertions)
               : err;
}

/* Return the event type that undoes an assertion of this type. */
static enum event_type undoes(enum event_type type)
{
    switch (type) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        return EVENT_VERSION_RELEASED;
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_VERSION_REVOKED:
        return EVENT_BASE_MODEL_STATUS; /* resets the status to none */
    default:
        return EVENT_CORRECTION_RECORDED;
    }
}

/* Flag the stored assertions as overridden, so that governance/eligibility/legacy/applicable.c
 * also reads their overrides. */
static enum tally_err flag_overridden(const struct entries *entries,
                                      const struct tally_hash *weights, uint64_t owning_subject)
{
    struct assertion assertion;
    struct owner_assertion by_owner;
    enum tally_err err = assertion_get(entries, weights, &assertion);

    assertion.answered = true;
    if (err == TALLY_OK) err = assertion_put(entries, weights, &assertion);
    if (err == TALLY_OK) err = owner_assertion_get(entries, weights, owning_subject, &by_owner);
    by_owner.assertion.answered = true;
    return err == TALLY_OK ? owner_assertion_put(entries, weights, owning_subject, &by_owner)
                           : err;
}

/* The first override removes the assertion from the stored status. It can be repeated if the
 * earlier override depends on a compromised key. */
enum tally_err assertions_take_back(struct govern *govern, const struct event *event,
                                    const struct tally_hash *overridden, struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash *root = &facts->subject.manifest_root;
    const struct event undone = {.type = undoes(facts->objection), .subject = event->subject};
    struct override *overrides = NULL, *override;
    struct tally_hash weights;
    struct own_assertions before;
    struct owner_assertion by_owner;
    uint32_t count = 0, at = 0;
    enum tally_err err = weights_in(entries, root, &weights);

    if (err == TALLY_OK) err = overrides_get(entries, &weights, &count, &overrides);
    if (err != TALLY_OK) return err;
    while (at < count && !hash_equal(&overrides[at].event, overridden)) at++;
    override = &overrides[at];
    override->index = govern->index;
    if (at < count) return overrides_put(entries, &weights, overrides, count);
    override->event = *overridden;
    override->withdrawn = undone.type == EVENT_CORRECTION_RECORDED;
    override->quarantined = undone.type == EVENT_VERSION_RELEASED;
    err = owning_subject_of(entries, event->subject, &override->owning_subject);
    if (err == TALLY_OK)
        err = owner_assertion_get(entries, &weights, override->owning_subject, &by_owner);
    if (err == TALLY_OK) err = own_assertions_get(entries, root, facts->subject.list, &before);
    if (err != TALLY_OK) return err;
    override->withdrawn_ms = by_owner.withdrawn_ms;
    if (undone.type == EVENT_BASE_MODEL_STATUS) override->status = before.status;
    err = overrides_put(entries, &weights, overrides, count + 1);
    if (err == TALLY_OK) err = change_own_assertions(govern, &undone, root, facts);
    return err == TALLY_OK ? flag_overridden(entries, &weights, override->owning_subject) : err;
}

enum tally_err assertions_change(struct govern *govern, const struct event *event,
                                 struct facts *facts)
{
    const struct tally_hash *says = artifacts_asserted(event);

    return says == NULL ? claims_change(&govern->entries, event, facts)
                        : change_own_assertions(govern, event, says, facts);
}
