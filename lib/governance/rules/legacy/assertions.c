/* The status of artifacts at feature levels 1 to 3: declared inputs, status assertions,
 * overrides, and their part of the policy's view (assertions.h).
 *
 * Ledgers record decisions that were made on this state, so neither the entries that are
 * written nor the facts that are gathered may change. At all three levels an assertion is
 * stored for the artifact and for its weights, both overall and for each owning subject. Levels
 * 1 and 2 decide by the artifact alone, and only level 3 has overrides. */
#include "governance/rules/legacy/assertions.h"

#include <tally/err.h>
#include <tally/verify.h>

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/legacy/legacy.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/govern.h"
#include "governance/rules/subjects.h"
#include "governance/state/legacy/weights.h"

/* ---- declared inputs ------------------------------------------------------------------- */

/* Records the inputs that runs and versions declare, at feature levels 1 to 3.
 *
 * All declarations about an artifact are combined, and the combination blocks new uses, so that
 * registering under a new name does not remove a taint. The declarations of each owning subject
 * (owning_subject_of()) are also stored separately. Only these can end an existing approval,
 * and other subjects cannot add to them. */

/* Selects whose declarations are gathered: those of one owning subject, or of all. */
struct claims {
    const struct entries *entries;
    uint64_t owning_subject; /* 0: all owning subjects */
    uint32_t level;
    struct lineage *lineage;
    bool full, merged_other;
};

/* Find the weights in an artifact. Those that `event` registers (NULL: it registers none) may
 * not be stored yet (weights_change()). */
static enum tally_err weights_of(const struct entries *entries, const struct event *event,
                                 const struct tally_hash *root, struct tally_hash *ret_name)
{
    const struct event_artifact *artifact = event == NULL ? NULL : event_own_artifact(event);
    struct weights known;
    enum tally_err err = weights_in(entries, root, ret_name);

    if (err != TALLY_OK || artifact == NULL || hash_is_zero(&artifact->weights) ||
        !hash_equal(ret_name, root))
        return err;
    err = weights_get(entries, root, NULL, &known);
    if (!known.registered) weights_named(&artifact->weights, ret_name);
    return err;
}

/* Add the declared inputs of this artifact. When gathering all declarations, include those of
 * other artifacts with the same weights. */
static enum tally_err add_declared_inputs(struct claims *claims, const struct event *event,
                                          const struct tally_hash *root,
                                          uint64_t owning_subject)
{
    struct tally_hash name;
    enum tally_err err =
        lineage_add_of(claims->entries, root, owning_subject, claims->lineage, &claims->full);

    if (err != TALLY_OK || owning_subject != 0 ||
        !level_has(claims->level, FEATURE_FINDINGS_FOLLOW_WEIGHTS))
        return err;
    err = weights_of(claims->entries, event, root, &name);
    if (err != TALLY_OK || hash_equal(&name, root)) return err;
    return lineage_add_of(claims->entries, &name, 0, claims->lineage, &claims->full);
}

/* A public base has no inputs. From feature level 3 on, nobody can change that by registering
 * its artifact as a version with enough inputs to fill a lineage. */
static enum tally_err add_root(struct claims *claims, const struct ancestor *ancestor)
{
    const uint64_t owning_subject = claims->owning_subject == 0 ? 0 : ancestor->owning_subject;

    lineage_add(claims->lineage, ancestor, &claims->full);
    if (!ancestor->made && level_has(claims->level, FEATURE_PUBLIC_BASES_HAVE_NO_INPUTS))
        return TALLY_OK;
    return add_declared_inputs(claims, NULL, &ancestor->root, owning_subject);
}

/* Add the artifact that the referenced event registered, if it registered one. */
static enum tally_err add_ref(struct claims *claims, const struct event_ref *ref)
{
    struct ancestor ancestor;
    bool found;
    enum tally_err err;

    if (ref->rel != REL_BASE && ref->rel != REL_TRAINED_ON && ref->rel != REL_MERGES)
        return TALLY_OK;
    err = registered_get(claims->entries, &ref->event_hash, &found, &ancestor);
    if (err != TALLY_OK || !found) return err;
    return add_root(claims, &ancestor);
}

/* A source of a merge recipe. It must be registered, because only a registered artifact has a
 * lineage. */
static enum tally_err add_merged(struct claims *claims, const struct event_merged *source)
{
    struct ancestor merged = {.root = source->manifest_root, .made = true};
    struct subject_state subject_state;
    enum tally_err err = subject_state_of(claims->entries, source->version, &subject_state);

    if (err == TALLY_OK)
        err = owning_subject_of(claims->entries, source->version, &merged.owning_subject);
    if (err != TALLY_OK) return err;
    if (!subject_state.registered || !hash_equal(&subject_state.manifest_root, &merged.root))
        claims->merged_other = true;
    return add_root(claims, &merged);
}

/* The output of a run inherits the run's inputs, regardless of who registers it and under which
 * name. */
static enum tally_err add_output(struct claims *claims, const struct event *event)
{
    const enum tally_err err =
        lineage_add_run(claims->entries, event->subject, claims->owning_subject,
                        claims->lineage, &claims->full);

    if (err != TALLY_OK) return err;
    return lineage_add_of(claims->entries, &event->run_completed.output_root,
                          claims->owning_subject, claims->lineage, &claims->full);
}

/* Gather all inputs of a new run or version: those that it names, and their inputs. An artifact
 * that is already registered under another name keeps the inputs of that name, so a new name
 * cannot remove a taint. */
static enum tally_err add_claims(struct claims *claims, const struct event *event,
                                 const struct tally_hash *root)
{
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_RUN_COMPLETED) return add_output(claims, event);
    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++)
        err = add_ref(claims, &event->refs[i]);
    if (err != TALLY_OK || event->type != EVENT_VERSION_REGISTERED) return err;
    for (uint32_t i = 0; i < event->version_registered.merged_count && err == TALLY_OK; i++)
        err = add_merged(claims, &event->version_registered.merged[i]);
    if (err == TALLY_OK && subject_run(event, run))
        err = lineage_add_run(claims->entries, run, claims->owning_subject, claims->lineage,
                              &claims->full);
    if (err != TALLY_OK || root == NULL) return err; /* a run has no artifact yet */
    return add_declared_inputs(claims, event, root, claims->owning_subject);
}

/* For run.started, run.completed and version.registered: put all declared inputs into
 * facts->inputs.lineage, and those declared by the owning subject into facts->own.lineage.
 * `root` is the artifact of a version. Errors: those of the entries. */
static enum tally_err gather_claims(const struct event *event, const struct tally_hash *root,
                                    struct facts *facts)
{
    struct claims all = {.entries = facts->entries,
                         .level = facts->governance.level,
                         .lineage = &facts->inputs.lineage};
    struct claims own = {
        .entries = facts->entries, .level = all.level, .lineage = &facts->own.lineage};
    enum tally_err err = owning_subject_of(facts->entries, event->subject, &own.owning_subject);

    facts->own.lineage.count = 0;
    if (err == TALLY_OK) err = add_claims(&all, event, root);
    if (err == TALLY_OK) err = add_claims(&own, event, root);
    facts->facts.assertion.full = all.full;
    facts->facts.assertion.merged_other = all.merged_other;
    return err;
}

/* Store the same lineage for the weights, regardless of the other files in the artifact. */
static enum tally_err put_of_weights(const struct event *event, const struct tally_hash *root,
                                     const struct facts *facts)
{
    struct lineage *all = arena_zalloc(facts->entries->arena, 1, sizeof *all);
    struct tally_hash name;
    bool full = false; /* possible only below level 3, where it is not used */
    enum tally_err err = weights_of(facts->entries, event, root, &name);

    if (all == NULL) return TALLY_E_NO_MEMORY;
    if (err != TALLY_OK || hash_equal(&name, root)) return err;
    err = lineage_add_of(facts->entries, &name, 0, all, &full);
    for (uint32_t i = 0; i < facts->inputs.lineage.count; i++)
        lineage_add(all, &facts->inputs.lineage.items[i], &full);
    return err == TALLY_OK ? lineage_put(facts->entries, &name, 0, all) : err;
}

/* `root` is NULL for a run that starts. */
static enum tally_err put_lineage(const struct event *event, const struct tally_hash *root,
                                  const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    uint64_t owning_subject;
    enum tally_err err = owning_subject_of(entries, event->subject, &owning_subject);

    if (err != TALLY_OK) return err;
    if (root == NULL) {
        err = lineage_put_run(entries, event->subject, 0, &facts->inputs.lineage);
        if (err != TALLY_OK) return err;
        return lineage_put_run(entries, event->subject, owning_subject, &facts->own.lineage);
    }
    err = put_of_weights(event, root, facts);
    if (err == TALLY_OK) err = lineage_put(entries, root, 0, &facts->inputs.lineage);
    return err == TALLY_OK ? lineage_put(entries, root, owning_subject, &facts->own.lineage)
                           : err;
}

/* Is a principal registering its own output as a base or a data set? If so, the new subject
 * inherits that output's inputs. Otherwise it has none, even if someone else registered the
 * same artifact as a version before. */
static enum tally_err is_made(const struct event *event, const struct tally_hash *root,
                              const struct facts *facts, bool *ret_made)
{
    struct tally_hash names[2] = {*root};
    enum tally_err err = weights_of(facts->entries, event, root, &names[1]);

    *ret_made = event->type == EVENT_VERSION_REGISTERED;
    for (int n = 0; n < 2 && err == TALLY_OK; n++) {
        struct weights weights;

        err = weights_get(facts->entries, &names[n], NULL, &weights);
        for (uint32_t i = 0; i < weights.makers_count; i++)
            for (uint32_t k = 0; k < facts->parties.count; k++)
                if (bytes_equal(weights.makers[i], facts->parties.items[k])) *ret_made = true;
    }
    return err;
}

static enum tally_err put_registered(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct ancestor bytes = {.root = facts->subject.manifest_root,
                             .data = event->type == EVENT_DATASET_REGISTERED};
    enum tally_err err = owning_subject_of(entries, event->subject, &bytes.owning_subject);

    if (err == TALLY_OK) err = is_made(event, &bytes.root, facts, &bytes.made);
    if (err == TALLY_OK) err = registered_put(entries, &event->hash, &bytes);
    if (err != TALLY_OK || event->type != EVENT_VERSION_REGISTERED) return err;
    return put_lineage(event, &bytes.root, facts);
}

static enum tally_err change_claims(const struct event *event, const struct facts *facts)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_REGISTERED:
    case EVENT_DATASET_REGISTERED:
    case EVENT_VERSION_REGISTERED:
        return put_registered(event, facts);
    case EVENT_RUN_STARTED:
        return put_lineage(event, NULL, facts);
    case EVENT_RUN_COMPLETED:
        return put_lineage(event, &event->run_completed.output_root, facts);
    default:
        return TALLY_OK;
    }
}

/* ---- facts ----------------------------------------------------------------------------- */

/* Return the reach of the status assertions that apply to this event. */
static enum assertion_reach assertions_reach(const struct facts *facts,
                                             const struct event *event)
{
    return reach_at(facts->governance.level,
                    stages_about(event->type) ? REACH_ANYWHERE : REACH_OWNER);
}

/* Compare the event's status assertion with the earlier assertions of its subject. */
static enum tally_err gather_own_assertions(const struct event *event, struct facts *facts)
{
    const struct tally_hash *root = artifacts_asserted(event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct own_assertions own_assertions;
    struct assertion known;
    enum tally_err err = assertion_get(facts->entries, root, &known);

    if (err == TALLY_OK)
        err = own_assertions_get(facts->entries, root, facts->subject.list, &own_assertions);
    if (err != TALLY_OK) return err;
    /* From level 3 on, a revocation under another subject does not prevent this assertion. */
    assertion->revoked = !level_has(facts->governance.level, FEATURE_REVOCATION_PER_SUBJECT)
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
static enum tally_err gather_start(const struct event *event, const struct tally_hash *root,
                                   struct facts *facts)
{
    struct inputs *inputs = &facts->inputs, *own = &facts->own;
    enum tally_err err = gather_claims(event, root, facts);

    if (err != TALLY_OK) return err;
    if (!level_has(facts->governance.level, FEATURE_FINDINGS_DENY_USE))
        return inputs_judge(facts->entries, REACH_ARTIFACT, inputs);
    err = inputs_judge(facts->entries, REACH_ANYWHERE, own);
    facts->facts.assertion.withdrawn =
        event->type == EVENT_RUN_STARTED && inputs_withdrawn(own);
    if (err == TALLY_OK) err = inputs_judge(facts->entries, REACH_OWNER, own);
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

static enum tally_err gather_used(const struct event *event, const struct tally_hash *root,
                                  struct facts *facts)
{
    const enum assertion_reach reach = assertions_reach(facts, event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    struct owner_assertion about;
    uint64_t owning_subject;
    enum tally_err err = owning_subject_of(facts->entries, event->subject, &owning_subject);

    if (err == TALLY_OK)
        err = applicable_assertions(facts->entries, root, reach, owning_subject, &about);
    if (err != TALLY_OK) return err;
    assertion->revoked = about.assertion.status == ASSERTION_REVOKED;
    assertion->quarantined = about.assertion.quarantines > 0;
    if (event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED)
        return TALLY_OK; /* see gather_start() */
    err = inputs_of(facts->entries, root, reach, owning_subject, &facts->inputs);
    if (err != TALLY_OK || event->type != EVENT_STAGE_TRANSITIONED || reach == REACH_ARTIFACT)
        return err;
    assertion->withdrawn = inputs_withdrawn(&facts->inputs);
    return legacy_failed(facts->entries, root, &assertion->failed);
}

enum tally_err assertions_gather(const struct event *event, struct facts *facts)
{
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;
    const struct tally_hash *root = artifacts_used(event);
    struct decide_assertion *assertion = &facts->facts.assertion;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_RUN_COMPLETED) return gather_claims(event, NULL, facts);
    if (artifacts_asserted(event) != NULL) return gather_own_assertions(event, facts);
    if (root == NULL && !starts) return TALLY_OK;
    if (level_has(facts->governance.level, FEATURE_DEPLOYMENTS_JUDGED) &&
        deployments_judged(event->type))
        return gather_judged(facts->entries, root, &facts->inputs);
    if (root != NULL) err = gather_used(event, root, facts);
    if (err == TALLY_OK && starts) err = gather_start(event, root, facts);
    assertion->tainted = inputs_tainted(&facts->inputs);
    assertion->discouraged = facts->inputs.deprecated;
    return err;
}

/* May this artifact run in the environment at this time? A rollback has few requirements, so
 * that one person can do it at night: the artifact was approved there once, and has not been
 * blocked since. The same holds for an alias that points to it. */
enum tally_err deployed_gather(const struct event *event, struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_DEPLOYMENTS_JUDGED)) return TALLY_OK;
    if (event->type == EVENT_ALIAS_SET && event->environment[0] == '\0') return TALLY_OK;
    const bool back = event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    const struct legacy_question question = {.root = *artifacts_used(event),
                                             .environment = facts->environment,
                                             .version = back ? NULL : facts->version,
                                             .time_ms = facts->govern->time_ms,
                                             .back = back || event->type == EVENT_ALIAS_SET};
    struct decide_deploy *deploy = &facts->facts.deploy;
    struct legacy_result result;
    const enum tally_err err = legacy_find(facts->entries, &question, &result);

    if (err != TALLY_OK) return err;
    if (result.answer != REASON_NONE) deploy->reasons = UINT32_C(1) << result.answer;
    if (!back) return TALLY_OK;
    facts->version = result.version;
    deploy->chosen_by_verdict = true;
    deploy->approved = result.version != NULL;
    return TALLY_OK;
}

/* ---- state changes --------------------------------------------------------------------- */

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
static enum tally_err change_own_assertions(const struct event *event,
                                            const struct tally_hash *root,
                                            const struct facts *facts)
{
    struct assertion assertion;
    struct own_assertions own_assertions;
    enum tally_err err = assertion_get(facts->entries, root, &assertion);

    if (err == TALLY_OK)
        err = own_assertions_get(facts->entries, root, facts->subject.list, &own_assertions);
    if (err == TALLY_OK) err = change_weights(facts->govern, event, root, &own_assertions);
    if (err != TALLY_OK) return err;
    change_assertion(event, &assertion, &own_assertions);
    err = assertion_put(facts->entries, root, &assertion);
    return err == TALLY_OK
               ? own_assertions_put(facts->entries, root, facts->subject.list, &own_assertions)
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

/* Flag the stored assertions as overridden, so that governance/eligibility/legacy/inputs.c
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

/* Override the assertion that the event `overridden`, of type facts->objection, made about the
 * subject's artifact. The override stops counting if `event` turns out to be signed with a
 * compromised key.
 *
 * The first override removes the assertion from the stored status. It can be repeated if the
 * earlier override depends on a compromised key. */
static enum tally_err take_back(const struct event *event, const struct tally_hash *overridden,
                                struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct tally_hash *root = &facts->subject.manifest_root;
    const struct event undone = {.type = undoes(facts->objection), .subject = event->subject};
    struct override added = {.event = *overridden, .index = facts->govern->index};
    struct overrides all;
    struct tally_hash weights;
    struct own_assertions before;
    struct owner_assertion by_owner;
    enum tally_err err = weights_in(entries, root, &weights);

    if (err == TALLY_OK) err = overrides_get(entries, &weights, &all);
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < all.count; i++) {
        if (!hash_equal(&all.items[i].event, overridden)) continue;
        all.items[i].index = facts->govern->index;
        return overrides_put(entries, &weights, &all);
    }
    if (undone.type == EVENT_CORRECTION_RECORDED) added.what = OVERRIDES_WITHDRAWAL;
    if (undone.type == EVENT_VERSION_RELEASED) added.what = OVERRIDES_QUARANTINE;
    err = owning_subject_of(entries, event->subject, &added.owning_subject);
    if (err == TALLY_OK)
        err = owner_assertion_get(entries, &weights, added.owning_subject, &by_owner);
    if (err == TALLY_OK) err = own_assertions_get(entries, root, facts->subject.list, &before);
    if (err != TALLY_OK) return err;
    added.withdrawn_ms = by_owner.withdrawn_ms;
    if (undone.type == EVENT_BASE_MODEL_STATUS) added.status = before.status;
    err = ARENA_APPEND(entries->arena, all.items, all.count, added);
    if (err == TALLY_OK) err = overrides_put(entries, &weights, &all);
    if (err == TALLY_OK) err = change_own_assertions(&undone, root, facts);
    return err == TALLY_OK ? flag_overridden(entries, &weights, added.owning_subject) : err;
}

enum tally_err assertions_change(const struct event *event, struct facts *facts)
{
    const struct tally_hash *says = artifacts_asserted(event);

    return says == NULL ? change_claims(event, facts)
                        : change_own_assertions(event, says, facts);
}

/* ---- overrides ------------------------------------------------------------------------- */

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

enum tally_err objections_gather(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct decide_objection *objection = &facts->facts.objection;
    struct event_position position = {.allowed = false};
    bool found = false, answered = false, retracted = false, holds = false;
    enum tally_err err;

    if (event->type != EVENT_CORRECTION_RECORDED ||
        !level_has(facts->governance.level, FEATURE_OVERRIDES) ||
        strcmp(event->correction_recorded.field, EVENT_OVERRIDE) != 0)
        return TALLY_OK;
    const struct tally_hash *overridden = &event_ref(event, REL_CORRECTS)->event_hash;

    err = event_position_get(entries, overridden, &found, &position);
    if (err == TALLY_OK) err = retracted_get(entries, overridden, &answered, NULL);
    if (err == TALLY_OK)
        err = compromise_check_retracted(entries, &facts->compromises, overridden, &retracted);
    facts->objection = (enum event_type)position.type;
    /* An assertion applies again if its override depends on a compromised key. */
    if (err == TALLY_OK && position.allowed && !answered)
        err = still_applies(entries, &facts->subject, overridden, facts->objection, &holds);
    if (answered && !retracted) holds = true;
    if (err != TALLY_OK) return err;
    objection->answered = true;
    objection->holds = holds;
    facts->override = (struct ending){.extent = ENDING_FOR_SERVED, .version = ""};
    return artifacts_count_signers(event, facts, &objection->persons);
}

/* An overridden result only needs to be retracted. Other assertions are also removed from the
 * stored status. */
enum tally_err objections_change(const struct event *event, struct facts *facts)
{
    const struct tally_hash *overridden;
    enum tally_err err;

    if (!facts->facts.objection.answered) return TALLY_OK;
    overridden = &event_ref(event, REL_CORRECTS)->event_hash;
    err = retracted_put(facts->entries, overridden, facts->govern->index);
    if (err != TALLY_OK || facts->objection == EVENT_EVALUATION_RECORDED ||
        facts->objection == EVENT_ATTESTATION_ATTACHED)
        return err;
    return take_back(event, overridden, facts);
}

/* ---- the policy's view ----------------------------------------------------------------- */

/* The weights of an approval may have been registered before, with a stricter tier and by other
 * makers. */
enum tally_err legacy_view_weights(struct view_maker *maker)
{
    const struct subject_state *subject = &maker->facts->facts.subject;
    struct policy_view *view = &maker->to->view;
    struct tally_hash name;
    struct weights weights;
    uint8_t tier;
    enum tally_err err;

    if (!subject->registered ||
        !level_has(maker->facts->governance.level, FEATURE_TIER_FOLLOWS_WEIGHTS))
        return TALLY_OK;
    err = weights_in(maker->entries, &subject->manifest_root, &name);
    if (err == TALLY_OK) err = weights_get(maker->entries, &name, NULL, &weights);
    if (err != TALLY_OK) return err;
    err = weights_tier(maker->entries, &weights, &tier);
    if (err != TALLY_OK) return err;
    if (view->tier != 0 && tier > (uint32_t)view->tier) view->tier = (enum policy_tier)tier;
    return view_parties(maker, weights.makers, weights.makers_count, &view->authors);
}

/* Gather the status of the bases and data sets of the version, or of a new run or version. */
enum tally_err legacy_view_inputs(struct view_maker *maker)
{
    struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    uint64_t owning_subject;
    enum tally_err err =
        owning_subject_of(maker->entries, maker->event->subject, &owning_subject);

    if (err == TALLY_OK && facts->inputs.lineage.count == 0 && maker->version != NULL &&
        facts->facts.subject.registered)
        err = inputs_of(maker->entries, &facts->facts.subject.manifest_root,
                        assertions_reach(facts, maker->event), owning_subject, &facts->inputs);
    view->base = facts->inputs.base;
    view->data = facts->inputs.data;
    return err;
}

enum tally_err legacy_view_states(struct view_maker *maker)
{
    const struct facts *facts = maker->facts;
    struct policy_view *view = &maker->to->view;
    struct owner_assertion about;
    uint64_t owning_subject;
    enum tally_err err;

    if (event_subject_kind(maker->event->subject, NULL) != SUBJECT_VERSION) return TALLY_OK;
    err = owning_subject_of(maker->entries, maker->version, &owning_subject);
    if (err == TALLY_OK)
        err = applicable_assertions(maker->entries, &facts->facts.subject.manifest_root,
                                    assertions_reach(facts, maker->event), owning_subject,
                                    &about);
    if (err != TALLY_OK) return err;
    if (about.assertion.quarantines > 0) view->states |= 1U << POLICY_STATE_QUARANTINED;
    if (about.assertion.status == ASSERTION_REVOKED) view->states |= 1U << POLICY_STATE_REVOKED;
    if (inputs_tainted(&facts->inputs)) view->states |= 1U << POLICY_STATE_TAINTED;
    return TALLY_OK;
}

/* ---- the makers and the tier of weights ------------------------------------------------- */

/* Add makers without duplicates. Those that do not fit are dropped. */
static void add_makers(struct weights *weights, const struct bytes *makers, uint32_t count)
{
    for (uint32_t i = 0; i < count && weights->makers_count < ABOUT_AUTHORS_MAX; i++) {
        bool known = false;

        for (uint32_t k = 0; k < weights->makers_count && !known; k++)
            known = bytes_equal(weights->makers[k], makers[i]);
        if (!known) weights->makers[weights->makers_count++] = makers[i];
    }
}

/* The run's authors are the makers of its output, regardless of who registers it later and
 * under which name. */
static enum tally_err keep_output(const struct entries *entries, const struct event *event)
{
    struct tally_hash name;
    struct weights weights;
    struct about run;
    bool found = false;
    enum tally_err err = weights_in(entries, &event->run_completed.output_root, &name);

    if (err == TALLY_OK) err = weights_get(entries, &name, &found, &weights);
    if (err != TALLY_OK || found) return err;
    err = about_get(entries, event->subject, strlen(event->subject), &run);
    add_makers(&weights, run.authors, run.authors_count);
    return err == TALLY_OK ? weights_put(entries, &name, &weights) : err;
}

/* The first registration determines which weights an artifact contains. */
static enum tally_err find_weights(const struct entries *entries,
                                   const struct event_artifact *artifact,
                                   const struct weights *of_root, struct tally_hash *ret_name)
{
    const enum tally_err err = weights_in(entries, &artifact->manifest_root, ret_name);

    if (err != TALLY_OK || hash_is_zero(&artifact->weights) || of_root->registered ||
        !hash_equal(ret_name, &artifact->manifest_root))
        return err;
    weights_named(&artifact->weights, ret_name);
    return weights_in_put(entries, &artifact->manifest_root, ret_name);
}

/* Record that the weights also belong to this model, whose path is written to `path`. */
static enum tally_err add_model(const struct entries *entries, const struct event *event,
                                char path[LIMIT_SUBJECT_SIZE + 1], struct weights *weights)
{
    struct about model;
    uint8_t known = 0;
    enum tally_err err;

    if (event->type != EVENT_VERSION_REGISTERED || !subject_parent(event, path))
        return TALLY_OK;
    err = weights_tier(entries, weights, &known);
    if (err == TALLY_OK) err = about_get(entries, path, strlen(path), &model);
    if (err != TALLY_OK) return err;
    if (weights->model.size == 0 || model.tier > known) weights->model = text_bytes(path);
    weights->tier = model.tier > known ? model.tier : known;
    return TALLY_OK;
}

static enum tally_err keep_registered(const struct entries *entries, const struct event *event,
                                      const struct event_artifact *artifact)
{
    struct tally_hash name;
    struct weights of_root, weights;
    struct about about;
    char model[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = weights_get(entries, &artifact->manifest_root, NULL, &of_root);

    if (err == TALLY_OK) err = find_weights(entries, artifact, &of_root, &name);
    if (err == TALLY_OK) err = weights_get(entries, &name, NULL, &weights);
    if (err == TALLY_OK)
        err = about_get(entries, event->subject, strlen(event->subject), &about);
    if (err == TALLY_OK) err = add_model(entries, event, model, &weights);
    if (err != TALLY_OK) return err;
    if (!of_root.registered) add_makers(&weights, of_root.makers, of_root.makers_count);
    if (!weights.registered) add_makers(&weights, about.authors, about.authors_count);
    weights.registered = true;
    return weights_put(entries, &name, &weights);
}

enum tally_err weights_change(const struct govern *govern, const struct event *event)
{
    const struct event_artifact *artifact = event_own_artifact(event);

    if (event->type == EVENT_RUN_COMPLETED) return keep_output(&govern->entries, event);
    if (artifact == NULL || !registrations_about(event->type) ||
        event->type == EVENT_RUN_STARTED)
        return TALLY_OK;
    return keep_registered(&govern->entries, event, artifact);
}
