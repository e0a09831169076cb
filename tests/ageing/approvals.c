/* Approvals for production and their renewals, by a vote or by a recipe. */
#include <inttypes.h>
#include <tally/client.h>

#include "ageing/organisation.h"
#include "base/assert.h"
#include "support/ledger/transcript.h"

/* The members that a request, a vote and a promotion have in common. */
static const char *stage_of(const struct version *version)
{
    return text("'environment': 'production', 'manifest_root': '%s', 'policy_digest': '%s', "
                "'from_stage': 'registered', 'to_stage': 'approved'",
                version->input.root, administration_policy_digest());
}

/* The results that a node tells `tally request` to list. */
static const char *evidence_of(const struct version *version)
{
    const struct ledger_run *run = recorder_run();
    const struct tally_approvals_query query = {.version = version->input.subject};
    struct tally_approvals_result result;
    const char *hashes[LIMIT_REPEATED];

    must(ledger_approvals(run->store, run->fixture.arena, &query, now_ms(), &result,
                          &last_diag));
    ASSERT(result.results_count > 0 && result.results_count <= LIMIT_REPEATED);
    for (size_t i = 0; i < result.results_count; i++)
        hashes[i] = hex(result.results[i].data, TALLY_HASH_BYTES);
    const char *evidence = sorted_hashes(hashes, result.results_count);

    transcript_line("evidence %s", evidence);
    return evidence;
}

void approval_begin(const struct model *model, struct version *version,
                    const struct actor *voter)
{
    const char *subject = version->input.subject;

    if (model->kind == MODEL_AUTOMATIC) return;
    version->request = record("approval.requested", staff_author(model->number), subject,
                              "{%s, 'evidence': %s}", stage_of(version), evidence_of(version));
    version->vote = record("approval.granted", voter, subject, "{%s, 'request': '%s'}",
                           stage_of(version), version->request.hash);
}

static struct recorded promote_by_vote(const struct model *model, struct version *version)
{
    const char *subject = version->input.subject;
    const struct recorded promotion =
        record("stage.transitioned", &staff[DEPLOYER], subject,
               "{%s, 'request': '%s', 'approvals': ['%s']}", stage_of(version),
               version->request.hash, version->vote.hash);

    if (!promotion.allowed && version->request.allowed)
        record("approval.withdrawn", staff_author(model->number), subject,
               "{'withdrawn': '%s'}", version->request.hash);
    version->request = version->vote = (struct recorded){0};
    return promotion;
}

/* A recipe lasts a year at most, so each renewal has a new one. */
static struct recorded promote_by_recipe(const struct model *model,
                                         const struct version *version)
{
    const char *name = text("%s-%u", model->name, today());
    const char *subject = text("recipe/%s", name);
    const struct recorded proposal = record(
        "recipe.proposed", staff_author(model->number), subject,
        "{'models': ['%s'], 'environment': 'production', 'risk_tier': 'RISK_TIER_LOW', "
        "'service': 'principal/%s', 'expires_ms': %" PRIu64 ", 'base_roots': ['%s'], "
        "'code_roots': ['%s'], 'data_roots': ['%s'], 'suites': [{'suite': 'quality', "
        "'category': 'CATEGORY_QUALITY', 'suite_digest': '%s', 'evaluator': 'principal/%s', "
        "'thresholds': [{'name': 'score', 'kind': 'THRESHOLD_KIND_AT_LEAST', "
        "'limit': {'value': 8, 'exponent': -1}}]}]}",
        model->name, staff[PIPELINE].name, now_ms() + YEAR_DAYS * DAY_MS, model->base.root,
        models_code()->root, model->data.newest.root, evaluations_test_digest(QUALITY),
        staff[TESTER].name);

    for (unsigned i = 0; i < 2; i++)
        record("recipe.approved", &staff[REVIEWERS + i], subject, "{'proposal': '%s'}",
               proposal.hash);
    return record("stage.transitioned", &staff[PIPELINE], version->input.subject,
                  "{%s, 'recipe': '%s'}", stage_of(version), name);
}

bool approval_complete(const struct model *model, struct version *version)
{
    const struct recorded promotion = model->kind == MODEL_AUTOMATIC
                                          ? promote_by_recipe(model, version)
                                          : promote_by_vote(model, version);

    if (!promotion.allowed) return false;
    version->promotion = promotion;
    version->expires_ms = now_ms() + APPROVAL_DAYS * DAY_MS;
    return true;
}

bool approve(const struct model *model, struct version *version)
{
    approval_begin(model, version, staff_approver(model->number));
    return approval_complete(model, version);
}
