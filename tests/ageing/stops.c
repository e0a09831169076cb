/* The planted stops. Each hits a live version with all its history, lasts for some nights, and
 * is then ended, so that ended findings accumulate too. */
#include <inttypes.h>
#include <stdio.h>

#include "ageing/organisation.h"

struct stop {
    const char *reason;                       /* of the no; NULL if there is only a warning */
    bool (*suits)(const struct model *model); /* NULL: every model */
    struct recorded (*plant)(struct model *model);
    void (*end)(struct model *model);
};

static bool has_weights(const struct model *model)
{
    return !model_is_hosted(model);
}

static bool has_ancestors(const struct model *model)
{
    return model->kind == MODEL_CONTINUAL;
}

static bool is_voted_on(const struct model *model)
{
    return model->kind != MODEL_AUTOMATIC;
}

static bool is_replaceable(const struct model *model)
{
    return !model_has_one_version(model) && !has_ancestors(model);
}

/* ---- incidents ---- */

static const char *open_incident(const struct model *model)
{
    static unsigned incidents;
    const char *subject = text("incident/%u", ++incidents);

    record("incident.opened", &staff[DEPLOYER], subject,
           "{'severity': 'SEVERITY_HIGH', 'kind': 'INCIDENT_KIND_HARM', 'about': '%s'}",
           serving_endpoint(model));
    return subject;
}

static void close_incident(const char *subject)
{
    record("incident.closed", &staff[REVIEWERS], subject,
           "{'resolution': 'INCIDENT_RESOLUTION_FIXED', 'report_digest': '%s'}",
           digest(subject));
}

void stops_handle_incident(const struct model *model)
{
    const char *incident = open_incident(model);

    oracle_verify_warning(model, "incident", true);
    close_incident(incident);
    oracle_verify_warning(model, "incident", false);
}

/* ---- quarantines ---- */

static const char *quarantine_of(const struct input *input)
{
    return text("{'manifest_root': '%s', 'cause': 'QUARANTINE_CAUSE_SAFETY'}", input->root);
}

static const char *release_of(const struct model *model, const struct input *input)
{
    return text("{'manifest_root': '%s', 'quarantine': '%s', 'report_digest': '%s'}",
                input->root, model->stop_event.hash, digest("a false alarm"));
}

static struct recorded quarantine(struct model *model)
{
    const struct input *version = &model->live->input;

    return record("version.quarantined", &staff[REVIEWERS], version->subject, "%s",
                  quarantine_of(version));
}

static struct recorded quarantine_in_emergency(struct model *model)
{
    const struct input *version = &model->live->input;
    const char *incident = open_incident(model);
    const struct recorded opening =
        record("breakglass.opened", &staff[DEPLOYER], incident,
               "{'environment': 'production', 'actions': ['BREAKGLASS_ACTION_QUARANTINE'], "
               "'uses_max': 1, 'expires_ms': %" PRIu64 ", 'review_due_ms': %" PRIu64 "}",
               now_ms() + DAY_MS, now_ms() + 2 * DAY_MS);
    const struct recorded use =
        record("version.quarantined", &staff[DEPLOYER], version->subject, "%s, 'refs': [%s]",
               quarantine_of(version), reference("CAUSED_BY", &opening));

    record("breakglass.reviewed", &staff[REVIEWERS], incident,
           "{'opening': '%s', 'finding': 'FINDING_JUSTIFIED', 'report_digest': '%s'}",
           opening.hash, digest(incident));
    close_incident(incident);
    return use;
}

static void release(struct model *model)
{
    const struct input *version = &model->live->input;

    record_by_two("version.released", &staff[REVIEWERS], version->subject, "%s",
                  release_of(model, version));
}

static struct recorded quarantine_ancestor(struct model *model)
{
    return record("version.quarantined", &staff[REVIEWERS], model->oldest_ancestor.subject,
                  "%s", quarantine_of(&model->oldest_ancestor));
}

static void release_ancestor(struct model *model)
{
    record_by_two("version.released", &staff[REVIEWERS], model->oldest_ancestor.subject, "%s",
                  release_of(model, &model->oldest_ancestor));
}

static struct recorded quarantine_data(struct model *model)
{
    return record("dataset.quarantined", &staff[STEWARD], model->oldest_data.subject, "%s",
                  quarantine_of(&model->oldest_data));
}

static void release_data(struct model *model)
{
    record_by_two("dataset.released", &staff[REVIEWERS], model->oldest_data.subject, "%s",
                  release_of(model, &model->oldest_data));
}

/* ---- results and reports ---- */

static struct recorded fail_test(struct model *model)
{
    model->skips_safety = true;
    return evaluate(model->live, SAFETY, FAILS);
}

static struct recorded miss_limit(struct model *model)
{
    model->skips_safety = true;
    return evaluate(model->live, SAFETY, MISSES_LIMIT);
}

/* The version is renewed first, because a newer pass would replace the retracted one. */
static struct recorded retract_evidence(struct model *model)
{
    const struct recorded pass = evaluate(model->live, SAFETY, PASSES);

    if (!approve(model, model->live)) return (struct recorded){0};
    model->skips_safety = true;
    return record("evaluation.retracted", &staff[STEWARD], model->live->input.subject,
                  "{'cause': 'RETRACTION_CAUSE_MISTAKE'}, 'refs': [%s]",
                  reference("CORRECTS", &pass));
}

static void pass_test(struct model *model)
{
    model->skips_safety = false;
    evaluate(model->live, SAFETY, PASSES);
}

static struct recorded begin_drift(struct model *model)
{
    model->is_drifting = true;
    return serving_report(model);
}

static void end_drift(struct model *model)
{
    oracle_verify_warning(model, "monitoring_breach", true);
    model->is_drifting = false;
    serving_report(model);
    oracle_verify_warning(model, "monitoring_breach", false);
}

/* ---- withdrawals and revocations ---- */

static void override(const struct model *model, const struct input *input)
{
    record_by_two("correction.recorded", &staff[REVIEWERS], input->subject,
                  "{'field': 'set_aside_entirely', 'digest': '%s'}, 'refs': [%s]",
                  digest("a mistake"), reference("CORRECTS", &model->stop_event));
}

static struct recorded withdraw_approval(struct model *model)
{
    return record("approval.withdrawn", &staff[REVIEWERS], model->live->input.subject,
                  "{'withdrawn': '%s'}", model->live->promotion.hash);
}

static void renew(struct model *model)
{
    approve(model, model->live);
}

/* The effective date is so early that the grace period is over. */
static struct recorded withdraw_data(struct model *model)
{
    return inputs_withdraw(&model->oldest_data, now_ms() - GRACE_DAYS * DAY_MS);
}

static void restore_data(struct model *model)
{
    override(model, &model->oldest_data);
}

static struct recorded revoke_base(struct model *model)
{
    return record_by_two("base_model.status", &staff[REVIEWERS], model->base.subject,
                         "{'status': 'BASE_STATUS_REVOKED', 'manifest_root': '%s'}",
                         model->base.root);
}

static void restore_base(struct model *model)
{
    override(model, &model->base);
}

static struct recorded revoke_version(struct model *model)
{
    const struct input *version = &model->live->input;

    model->live->is_retired = true;
    return record_by_two("version.revoked", &staff[REVIEWERS], version->subject,
                         "{'manifest_root': '%s', 'cause': 'END_CAUSE_SAFETY'}", version->root);
}

/* ---- the monthly stops ---- */

/* The continual model gets them in this order, so its first data set is withdrawn when its
 * lineage is longest. Each further model is one month ahead. */
static const struct stop stops[MONTHS] = {
    {"quarantined", NULL, quarantine, release},
    {"evaluation_failed", NULL, fail_test, pass_test},
    {"not_approved", is_voted_on, withdraw_approval, renew},
    {"quarantined", NULL, quarantine_in_emergency, release},
    {"evaluation_failed", NULL, miss_limit, pass_test},
    {"revoked", is_replaceable, revoke_version, model_update},
    {NULL, NULL, begin_drift, end_drift},
    {"evidence_retracted", is_voted_on, retract_evidence, pass_test},
    {"input_revoked", has_weights, revoke_base, restore_base},
    {"data_quarantined", has_weights, quarantine_data, release_data},
    {"input_quarantined", has_ancestors, quarantine_ancestor, release_ancestor},
    {"data_withdrawn", has_weights, withdraw_data, restore_data},
};

/* An earlier denial can have left the model without a version that may run. */
static bool may_run(const struct model *model)
{
    return oracle_reason(model->live)[0] == '\0';
}

void stops_plant(struct model *model, unsigned month)
{
    const struct stop *stop = &stops[(month + model->number) % MONTHS];

    if (!may_run(model) || (stop->suits != NULL && !stop->suits(model))) return;
    model->stop_event = stop->plant(model);
    if (!model->stop_event.allowed) return;
    model->stop = stop;
    model->live->stopped = stop->reason;
    oracle_verify(model, model->live);
}

void stops_end(struct model *model)
{
    if (model->stop == NULL) return;
    oracle_verify(model, model->live);
    if (!model->live->is_retired) model->live->stopped = NULL;
    model->stop->end(model);
    model->stop = NULL;
}

/* ---- the yearly stops ---- */

/* An approver's key is stolen, and votes for the renewal of every second kind of model. The
 * approver's earlier votes for the other models must still count. */
void stops_compromise_key(void)
{
    struct actor *victim = staff_approver(1);
    const uint64_t since = ledger_size(recorder_run()->ledger);

    for (unsigned i = 0; i < MODEL_KINDS; i += 2) {
        struct model *model = &models[i];

        approval_begin(model, model->live, victim);
        if (approval_complete(model, model->live)) model->live->stopped = "key_compromised";
    }
    record_by_two("key.revoked", &staff[ADMINS], text("principal/%s", victim->name),
                  "{'key_id': '%s', 'compromised_since': {'index': %" PRIu64 "}}",
                  victim->key_id, since);
    staff_replace(victim);
    for (struct model *model = models; model < models + MODEL_KINDS; model++) {
        oracle_verify(model, model->live);
        if (model->live->stopped != NULL && approve(model, model->live))
            model->live->stopped = NULL;
    }
}

/* Archiving is final, and stops only a version that has not served, so it needs a new model. */
void stops_archive_model(void)
{
    struct model model = {.kind = MODEL_UNCHANGED, .number = MODELS_MAX};

    (void)snprintf(model.name, sizeof model.name, "experiment-%u", today());
    model_create(&model);
    evaluate_all(model.newest);
    approve(&model, model.newest);
    oracle_verify(&model, model.newest);
    record("model.archived", staff_author(model.number), text("model/%s", model.name),
           "{'cause': 'ARCHIVE_CAUSE_UNUSED'}");
    model.newest->stopped = "model_archived";
    oracle_verify(&model, model.newest);
}
