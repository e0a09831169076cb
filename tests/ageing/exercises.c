/* The monthly exercises with the stops of feature level 9. Each hits a live version with all
 * its history, and leaves it live and approved. */
#include "ageing/faults.h"
#include "ageing/organisation.h"
#include "base/count.h"

/* A proof also varies a little with the size of the log, but by less than one finding for each
 * repetition. */
enum { REPETITIONS = 8, VARIATION_BYTES = 256 };

/* Verify the answer for the live version. NULL stands for a yes. */
static void expect(const struct model *model, const char *reason)
{
    model->live->stopped = reason;
    oracle_verify(model, model->live);
}

static void override(const char *subject, const struct recorded *stop)
{
    record_by_two("correction.recorded", &staff[REVIEWERS], subject,
                  "{'field': 'set_aside', 'digest': '%s'}, 'refs': [%s]", digest("an exercise"),
                  reference("CORRECTS", stop));
}

/* ---- further stops ---- */

static struct recorded quarantine(const struct input *version, const struct actor *actor,
                                  const char *cause)
{
    return record("version.quarantined", actor, version->subject,
                  "{'manifest_root': '%s', 'cause': 'QUARANTINE_CAUSE_%s'}", version->root,
                  cause);
}

static void release(const struct input *version, const struct recorded *stop)
{
    record_by_two("version.released", &staff[REVIEWERS], version->subject,
                  "{'manifest_root': '%s', 'quarantine': '%s', 'report_digest': '%s'}",
                  version->root, stop->hash, digest("an exercise"));
}

static void quarantine_twice(struct model *model)
{
    const struct input *version = &model->live->input;
    const struct recorded first = quarantine(version, &staff[REVIEWERS], "LICENCE");
    struct recorded second = quarantine(version, &staff[REVIEWERS + 1], "SAFETY");

    model->live->stopped = "quarantined";
    const size_t bytes = oracle_proof_bytes(model);

    for (unsigned i = 0; i < REPETITIONS; i++)
        second = quarantine(version, &staff[REVIEWERS + 1], "SAFETY");
    if (oracle_proof_bytes(model) > bytes + VARIATION_BYTES)
        fault("a repeated quarantine makes a proof grow", version->subject);
    release(version, &first);
    expect(model, "quarantined");
    release(version, &second);
}

static void quarantine_base(struct model *model)
{
    const struct input *base = &model->base;

    if (model_is_hosted(model)) return; /* it shares its base */
    const struct recorded stop =
        record("base_model.status", &staff[STEWARD], base->subject,
               "{'status': 'BASE_STATUS_QUARANTINED', 'manifest_root': '%s'}", base->root);

    expect(model, "input_quarantined");
    record_by_two(
        "base_model.status", &staff[REVIEWERS], base->subject,
        "{'status': 'BASE_STATUS_RELEASED', 'manifest_root': '%s', 'quarantine': '%s'}",
        base->root, stop.hash);
}

static struct recorded revoke_base(const struct input *base, size_t actor)
{
    const struct actor pair[] = {staff[actor], staff[REVIEWERS + 1]};

    return record_by_two("base_model.status", pair, base->subject,
                         "{'status': 'BASE_STATUS_REVOKED', 'manifest_root': '%s'}",
                         base->root);
}

static void revoke_base_twice(struct model *model)
{
    const struct input *base = &model->base;

    if (model_is_hosted(model)) return;
    const struct recorded first = revoke_base(base, REVIEWERS);
    struct recorded revocations[] = {first, revoke_base(base, STEWARD)};

    model->live->stopped = "input_revoked";
    const size_t bytes = oracle_proof_bytes(model);

    for (unsigned i = 0; i < REPETITIONS; i++) revocations[1] = revoke_base(base, STEWARD);
    if (oracle_proof_bytes(model) > bytes + VARIATION_BYTES)
        fault("a repeated revocation makes a proof grow", base->subject);
    for (size_t i = 0; i < COUNT(revocations); i++) {
        expect(model, "input_revoked");
        override(base->subject, &revocations[i]);
    }
}

void exercises_suspend_twice(void)
{
    const char *subject = text("principal/%s", staff[CONSULTANT].name);

    record("principal.suspended", &staff[ADMINS], subject,
           "{'cause': 'SUSPENSION_CAUSE_INVESTIGATION'}");
    const struct recorded newest = record("principal.suspended", &staff[ADMINS + 1], subject,
                                          "{'cause': 'SUSPENSION_CAUSE_MISUSE'}");

    record_by_two("principal.reinstated", &staff[ADMINS], subject, "{'suspension': '%s'}",
                  newest.hash);
}

/* ---- removals ---- */

/* Each removal is drafted as soon as its alias is set, so another change overtakes it. */
static void remove_aliases(struct model *model)
{
    static const char *const aliases[] = {"canary", "shadow"};
    const struct input *version = &model->live->input;
    const char *subject = text("model/%s", model->name);
    struct recorded settings[COUNT(aliases)];

    for (size_t i = 0; i < COUNT(aliases); i++)
        settings[i] = record("alias.set", &staff[DEPLOYER], subject,
                             "{'alias': '%s', 'environment': 'production', 'version': '%s', "
                             "'new_root': '%s'}",
                             aliases[i], version->subject, version->root);
    for (size_t i = 0; i < COUNT(aliases); i++) {
        recorder_overtake_next(&settings[i]);
        record("alias.removed", &staff[DEPLOYER], subject,
               "{'alias': '%s', 'environment': 'production', 'old_root': '%s'}", aliases[i],
               version->root);
    }
}

/* The assistant's restored prompts run on the same weights, and must keep their yes. */
static struct recorded roll_back(struct model *model, const char *cause)
{
    struct version *harmful = model->live, *restored = model->previous;

    if (restored == NULL || restored->stopped != NULL) return (struct recorded){0};
    const struct recorded rollback =
        record("deployment.rolled_back", &staff[DEPLOYER], serving_endpoint(model),
               "{'deployment': 'd%u', 'from_root': '%s', 'to_root': '%s', "
               "'cause': 'DEPLOYMENT_FAULT_%s'}",
               model->versions_count, harmful->input.root, restored->input.root, cause);

    if (!rollback.allowed) return rollback;
    harmful->stopped = "rolled_back";
    model->live = restored;
    oracle_verify(model, harmful);
    oracle_verify(model, restored);
    model->live = harmful;
    return rollback;
}

static void roll_back_and_renew(struct model *model)
{
    if (!roll_back(model, "SAFETY").allowed) return;
    evaluate(model->previous, QUALITY, PASSES); /* it is the baseline again */
    if (approve(model, model->live)) serving_activate(model, model->live);
}

static void roll_back_and_override(struct model *model)
{
    const struct recorded rollback = roll_back(model, "FAIRNESS");

    if (!rollback.allowed) return;
    override(serving_endpoint(model), &rollback);
    serving_activate(model, model->live);
}

/* ---- the schedule ---- */

/* The continual model changes its base in a month with the first exercise. */
void exercises_run(struct model *model, unsigned month)
{
    static void (*const exercises[])(struct model *model) = {
        quarantine_twice, roll_back_and_renew,    quarantine_base,
        remove_aliases,   roll_back_and_override, revoke_base_twice};

    static_assert(MONTHS % COUNT(exercises) == 0, "all years must have the same schedule");
    if (oracle_reason(model->live)[0] != '\0') return;
    exercises[(month + model->number) % COUNT(exercises)](model);
    expect(model, NULL);
}
