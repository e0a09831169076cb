#include "governance/rules/legacy/claims.h"

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/rules/govern.h"
#include "governance/rules/subjects.h"
#include "governance/state/legacy/weights.h"

/* Selects whose declarations are gathered: those of one owning subject, or of all. */
struct claims {
    const struct entries *entries;
    uint64_t owning_subject; /* 0: all owning subjects */
    uint32_t level;
    struct lineage *lineage;
    bool full, merged_other;
};

/* Find the weights in an artifact. Those that `event` registers (NULL: it registers none) may
 * not be stored yet (weights.c). */
static enum tally_err weights_of(const struct entries *entries, const struct event *event,
                                 const struct tally_hash *root, struct tally_hash *ret_name)
{
    const char *role = event == NULL ? NULL : event_type_info(event->type)->artifact;
    const struct event_artifact *artifact = role == NULL ? NULL : event_artifact(event, role);
    struct weights known;
    bool found;
    enum tally_err err = weights_in(entries, root, ret_name);

    if (err != TALLY_OK || artifact == NULL || hash_is_zero(&artifact->weights) ||
        !hash_equal(ret_name, root))
        return err;
    err = weights_get(entries, root, &found, &known);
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

    if (err != TALLY_OK || owning_subject != 0 || claims->level < LEVEL_STATUS_PROOFS)
        return err;
    err = weights_of(claims->entries, event, root, &name);
    return err != TALLY_OK || hash_equal(&name, root)
               ? err
               : lineage_add_of(claims->entries, &name, 0, claims->lineage, &claims->full);
}

/* A public base has no inputs. From feature level 3 on, nobody can change that by registering
 * its artifact as a version with enough inputs to fill a lineage. */
static enum tally_err add_root(struct claims *claims, const struct ancestor *ancestor)
{
    const uint64_t owning_subject = claims->owning_subject == 0 ? 0 : ancestor->owning_subject;

    lineage_add(claims->lineage, ancestor, &claims->full);
    if (!ancestor->made && claims->level >= LEVEL_STATUS_PROOFS) return TALLY_OK;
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
    return err == TALLY_OK && found ? add_root(claims, &ancestor) : err;
}

/* A source of a merge recipe. It must be registered, because only a registered artifact has a
 * lineage. */
static enum tally_err add_merged(struct claims *claims, const struct event_merged *source)
{
    struct ancestor merged = {.root = source->manifest_root, .made = true};
    struct subject_state subject_state;
    bool found;
    enum tally_err err = subject_state_find(claims->entries, source->version,
                                            strlen(source->version), &found, &subject_state);

    if (err == TALLY_OK)
        err = owning_subject_of(claims->entries, source->version, &merged.owning_subject);
    if (err != TALLY_OK) return err;
    if (!subject_state.registered || !hash_equal(&subject_state.manifest_root, &merged.root))
        claims->merged_other = true;
    return add_root(claims, &merged);
}

/* Gather all inputs of a new run or version: those that it names, and their inputs. An artifact
 * that is already registered under another name keeps the inputs of that name, so a new name
 * cannot remove a taint. */
static enum tally_err add_begun(struct claims *claims, const struct event *event,
                                const struct tally_hash *root)
{
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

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

static enum tally_err add_claims(struct claims *claims, const struct event *event,
                                 const struct tally_hash *root)
{
    return event->type == EVENT_RUN_COMPLETED ? add_output(claims, event)
                                              : add_begun(claims, event, root);
}

enum tally_err claims_gather(const struct entries *entries, const struct event *event,
                             const struct tally_hash *root, struct facts *facts)
{
    struct claims all = {.entries = entries,
                         .level = facts->governance.level,
                         .lineage = &facts->inputs.lineage};
    struct claims own = {
        .entries = entries, .level = all.level, .lineage = &facts->own.lineage};
    enum tally_err err = owning_subject_of(entries, event->subject, &own.owning_subject);

    facts->own.lineage.count = 0;
    if (err == TALLY_OK) err = add_claims(&all, event, root);
    if (err == TALLY_OK) err = add_claims(&own, event, root);
    facts->facts.assertion.full = all.full;
    facts->facts.assertion.merged_other = all.merged_other;
    return err;
}

/* Store the same lineage for the weights, regardless of the other files in the artifact. */
static enum tally_err put_of_weights(const struct entries *entries, const struct event *event,
                                     const struct tally_hash *root, const struct facts *facts)
{
    struct lineage *all = arena_zalloc(entries->arena, 1, sizeof *all);
    struct tally_hash name;
    bool full = false; /* possible only below level 3, where it is not used */
    enum tally_err err = weights_of(entries, event, root, &name);

    if (all == NULL) return TALLY_E_NO_MEMORY;
    if (err != TALLY_OK || hash_equal(&name, root)) return err;
    err = lineage_add_of(entries, &name, 0, all, &full);
    for (uint32_t i = 0; i < facts->inputs.lineage.count; i++)
        lineage_add(all, &facts->inputs.lineage.items[i], &full);
    return err == TALLY_OK ? lineage_put(entries, &name, 0, all) : err;
}

static enum tally_err put_lineage(const struct entries *entries, const struct event *event,
                                  const struct tally_hash *root, const struct facts *facts)
{
    uint64_t owning_subject;
    enum tally_err err = owning_subject_of(entries, event->subject, &owning_subject);

    if (err == TALLY_OK) err = put_of_weights(entries, event, root, facts);

    if (err == TALLY_OK) err = lineage_put(entries, root, 0, &facts->inputs.lineage);
    return err == TALLY_OK ? lineage_put(entries, root, owning_subject, &facts->own.lineage)
                           : err;
}

static enum tally_err put_run(const struct entries *entries, const struct event *event,
                              const struct facts *facts)
{
    const char *run = event->subject;
    uint64_t owning_subject;
    enum tally_err err = owning_subject_of(entries, run, &owning_subject);

    if (err == TALLY_OK) err = lineage_put_run(entries, run, 0, &facts->inputs.lineage);
    return err == TALLY_OK ? lineage_put_run(entries, run, owning_subject, &facts->own.lineage)
                           : err;
}

/* Is a principal registering its own output as a base or a data set? If so, the new subject
 * inherits that output's inputs. Otherwise it has none, even if someone else registered the
 * same artifact as a version before. */
static enum tally_err is_made(const struct entries *entries, const struct event *event,
                              const struct tally_hash *root, const struct facts *facts,
                              bool *ret_made)
{
    struct tally_hash names[2] = {*root};
    enum tally_err err = weights_of(entries, event, root, &names[1]);

    *ret_made = event->type == EVENT_VERSION_REGISTERED;
    for (int n = 0; n < 2 && err == TALLY_OK; n++) {
        struct weights weights;
        bool found;

        err = weights_get(entries, &names[n], &found, &weights);
        for (uint32_t i = 0; i < weights.makers_count; i++)
            for (uint32_t k = 0; k < facts->parties.count; k++)
                if (bytes_equal(weights.makers[i], facts->parties.items[k])) *ret_made = true;
    }
    return err;
}

static enum tally_err put_registered(const struct entries *entries, const struct event *event,
                                     const struct facts *facts)
{
    struct ancestor bytes = {.root = facts->subject.manifest_root,
                             .data = event->type == EVENT_DATASET_REGISTERED};
    enum tally_err err = owning_subject_of(entries, event->subject, &bytes.owning_subject);

    if (err == TALLY_OK) err = is_made(entries, event, &bytes.root, facts, &bytes.made);
    if (err == TALLY_OK) err = registered_put(entries, &event->hash, &bytes);
    if (err != TALLY_OK || event->type != EVENT_VERSION_REGISTERED) return err;
    return put_lineage(entries, event, &bytes.root, facts);
}

enum tally_err claims_change(const struct entries *entries, const struct event *event,
                             const struct facts *facts)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_REGISTERED:
    case EVENT_DATASET_REGISTERED:
    case EVENT_VERSION_REGISTERED:
        return put_registered(entries, event, facts);
    case EVENT_RUN_STARTED:
        return put_run(entries, event, facts);
    case EVENT_RUN_COMPLETED:
        return put_lineage(entries, event, &event->run_completed.output_root, facts);
    default:
        return TALLY_OK;
    }
}
