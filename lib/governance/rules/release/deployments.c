#include "governance/rules/release/deployments.h"

#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "governance/eligibility/adverse.h"
#include "governance/eligibility/ancestry.h"
#include "governance/rules/artifacts/usage.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/assertions.h"

/* ---- what an event does ---- */

/* Every event but the start of a rollout names what it replaces or ends. */
static bool names_target(enum event_type type)
{
    return type != EVENT_DEPLOYMENT_STARTED;
}

/* The other events take an artifact out of service. */
static bool puts_into_service(enum event_type type)
{
    return type == EVENT_ALIAS_SET || deployments_judged(type);
}

/* ---- versions ---- */

static bool is_approved_by(const struct stage *stage, const struct tally_hash *transition)
{
    if (!stage->approved) return false;
    if (transition == NULL || hash_is_zero(transition)) return true; /* any approval will do */
    return hash_equal(transition, &stage->transition);
}

/* Finds out whether the version has this artifact, and is approved in the environment.
 * `transition` is NULL or zeros if any approval will do. */
static enum tally_err gather_version(struct bytes version, const struct tally_hash *root,
                                     const struct tally_hash *transition, struct facts *facts)
{
    struct decide_deploy *deploy = &facts->facts.deploy;
    struct subject_state subject_state;
    const struct bytes environment = facts->environment;
    enum tally_err err;

    facts->version = (const char *)arena_copy(facts->entries->arena, version).data;
    if (facts->version == NULL) return TALLY_E_NO_MEMORY;
    err = subject_state_of(facts->entries, facts->version, &subject_state);
    if (err != TALLY_OK) return err;
    deploy->version_known = subject_state.registered;
    deploy->version_ended = subject_state.ended;
    deploy->bytes_same = hash_equal(&subject_state.manifest_root, root);
    if (environment.size == 0) return TALLY_OK;
    err = stage_get(facts->entries, facts->version, environment, &facts->stage);
    deploy->approved = is_approved_by(&facts->stage, transition);
    return err;
}

/* ---- aliases ---- */

static enum tally_err gather_alias(const struct event *event, struct facts *facts)
{
    const struct event_alias *payload = &event->alias;
    struct served pointed;
    const enum tally_err err =
        alias_get(facts->entries, event->subject, event->environment, payload->alias, &pointed);

    if (err != TALLY_OK) return err;
    facts->facts.deploy.target_same = hash_equal(&pointed.manifest_root, &payload->old_root);
    facts->environment = text_bytes(event->environment);
    if (event->type == EVENT_ALIAS_REMOVED) return TALLY_OK;
    return gather_version(text_bytes(payload->version), &payload->new_root, NULL, facts);
}

/* ---- deployments ---- */

/* The rollout or the live deployment that the event names, or NULL. From feature level 4 on an
 * artifact that was only observed can be retired, too, but not the observation of a replica. */
static const struct served *find_named(const struct event *event, const struct facts *facts)
{
    const struct event_deployment *payload = &event->deployment;
    const struct endpoint *endpoint = &facts->endpoint;
    const bool ends_rollout =
        event->type == EVENT_DEPLOYMENT_ACTIVATED || event->type == EVENT_DEPLOYMENT_FAILED;
    const enum served_how wanted = ends_rollout ? SERVED_ROLLOUT : SERVED_LIVE;
    const struct served *observed = NULL;

    for (uint32_t i = endpoint->count; i > 0; i--) {
        const struct served *item = &endpoint->items[i - 1];

        if (!hash_equal(&item->manifest_root, &payload->manifest_root)) continue;
        if (item->how == wanted && strcmp(item->name, payload->deployment) == 0) return item;
        if (item->how == SERVED_OBSERVED && item->name[0] == '\0') observed = item;
    }
    if (event->type != EVENT_DEPLOYMENT_RETIRED ||
        !level_has(facts->governance.level, FEATURE_OBSERVED_ARTIFACTS_RETIRED))
        return NULL;
    return observed;
}

/* Would the event's item, which has this label (served_label()), exceed the limit? */
static bool is_full(const struct endpoint *endpoint, enum served_how how, const char *label,
                    const struct event_deployment *payload)
{
    const bool adds = payload->mode != 0;

    if (payload->stopped || (how == SERVED_LIVE && !adds)) return false;
    for (uint32_t i = 0; i < endpoint->count; i++) {
        const struct served *item = &endpoint->items[i];

        if (item->how != how || strcmp(served_label(item), label) != 0) continue;
        if (!adds || hash_equal(&item->manifest_root, &payload->manifest_root))
            return false; /* it replaces this one */
    }
    return endpoint_count(endpoint, how) >= ENDPOINT_SERVED_MAX;
}

/* Find the target of a rollback: the version with this artifact that was approved in the
 * environment last. */
static enum tally_err gather_earlier(const struct event *event, struct facts *facts)
{
    const struct tally_hash *root = &event->deployment.to_root;
    struct bytes version;
    const enum tally_err err = approved_get(facts->entries, root, facts->environment, &version);

    if (err != TALLY_OK) return err;
    if (version.data != NULL) return gather_version(version, root, NULL, facts);
    facts->facts.deploy.no_earlier_version = true;
    return TALLY_OK;
}

static enum tally_err gather_endpoint(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct about about;
    const enum tally_err err =
        about_get(entries, event->subject, strlen(event->subject), &about);

    facts->environment = about.environment;
    return err == TALLY_OK ? endpoint_get(entries, event->subject, &facts->endpoint) : err;
}

static enum tally_err gather_deployment(const struct event *event, struct facts *facts)
{
    const struct event_deployment *payload = &event->deployment;
    struct decide_deploy *deploy = &facts->facts.deploy;

    if (event->type == EVENT_DEPLOYMENT_STARTED) {
        deploy->endpoint_free = endpoint_find(&facts->endpoint, SERVED_ROLLOUT, NULL) == NULL;
        return gather_version(text_bytes(payload->version), &payload->manifest_root,
                              &payload->transition, facts);
    }
    const struct served *named = find_named(event, facts);

    deploy->target_same = named != NULL;
    if (named == NULL) return TALLY_OK;
    facts->deployed = *named;
    deploy->full = is_full(&facts->endpoint, SERVED_LIVE, named->version, payload);
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK) return gather_earlier(event, facts);
    deploy->only_observed = named->how == SERVED_OBSERVED;
    if (deploy->only_observed) return TALLY_OK;
    return gather_version(text_bytes(named->version), &payload->manifest_root, NULL, facts);
}

/* ---- the verdict ---- */

enum { RANK_SAME_MODEL = 1, RANK_ELIGIBLE = 2 };

/* An eligible version comes first, and among those one of the model that is being replaced. */
static int rank_for_rollback(const struct verdict *verdict, const struct facts *facts)
{
    int rank = 0;

    if (verdict_against_rollback(verdict) == 0) rank += RANK_ELIGIBLE;
    if (subject_same_top(verdict->version, facts->deployed.version)) rank += RANK_SAME_MODEL;
    return rank;
}

/* ret_best->version is NULL if the artifact was never approved there. */
static enum tally_err find_rollback(struct inquiry *inquiry, const struct tally_hash *root,
                                    const struct facts *facts, struct verdict *ret_best)
{
    struct names versions;
    enum tally_err err =
        verdict_versions(inquiry->entries, root, facts->environment, &versions);

    ret_best->version = NULL;
    for (uint32_t i = 0; i < versions.count && err == TALLY_OK; i++) {
        struct verdict next;

        err = verdict_find(inquiry, versions.items[i], facts->environment, &next);
        if (i == 0 || rank_for_rollback(&next, facts) > rank_for_rollback(ret_best, facts))
            *ret_best = next;
        if (rank_for_rollback(ret_best, facts) == RANK_ELIGIBLE + RANK_SAME_MODEL) break;
    }
    return err;
}

/* Moving an alias to an artifact that has served is a rollback, too. */
static bool is_rollback(const struct event *event, const struct verdict *verdict)
{
    if (event->type == EVENT_ALIAS_SET) return verdict->service.index != 0;
    return event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
}

/* A deprecation does not change the verdict, so the policy must see it. */
static bool builds_on_deprecated(const struct event *event, const struct verdict *verdict,
                                 const struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_DEPRECATED_BASE_DENIES_DEPLOYMENT) ||
        is_rollback(event, verdict))
        return false;
    for (uint32_t i = 0; i < verdict->concerns.count; i++) {
        const struct concern *concern = &verdict->concerns.items[i];

        if (concern->finding->kind == FINDING_DEPRECATION && concern->binding &&
            adverse_of_base(concern->item, concern->finding))
            return true;
    }
    return false;
}

/* From feature level 6 on, a version is put into service and monitored at the tier at which it
 * would be approved. A stop, such as a rollback, keeps the model's tier, which no other team
 * can raise. view.c handles a breach. */
static enum tally_err gather_tier(const struct inquiry *inquiry,
                                  const struct concerns *concerns, struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_DEPLOYMENT_TIER_FROM_ANCESTRY))
        return TALLY_OK;
    return ancestry_tier(inquiry, concerns, &facts->usage.tier);
}

static enum tally_err gather_verdict(const struct event *event, struct facts *facts)
{
    struct inquiry inquiry = facts_inquiry(facts);
    struct decide_deploy *deploy = &facts->facts.deploy;
    const bool back = event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    struct verdict verdict;
    enum tally_err err;

    if (!back && !deploy->version_known) return TALLY_OK;
    if (event->type != EVENT_ALIAS_SET) inquiry.endpoint = event->subject;
    err = back ? find_rollback(&inquiry, &event->deployment.to_root, facts, &verdict)
               : verdict_find(&inquiry, facts->version, facts->environment, &verdict);
    if (err != TALLY_OK || verdict.version == NULL) return err;
    if (facts->environment.size == 0) { /* an alias without one needs no approval */
        deploy->reasons = concerns_reasons(&verdict.concerns, facts->govern->time_ms, true) &
                          (REASON(REVOKED) | REASON(QUARANTINED) | REASON(INPUT_REVOKED));
        err = usage_describe(&verdict.concerns, USAGE_SEES_BINDING, facts);
        return err == TALLY_OK ? gather_tier(&inquiry, &verdict.concerns, facts) : err;
    }
    deploy->reasons =
        back ? verdict_against_rollback(&verdict) : verdict_against_deployment(&verdict);
    if (back) {
        facts->version = verdict.version;
        deploy->chosen_by_verdict = true;
        deploy->approved = (verdict.reasons & REASON(NOT_APPROVED)) == 0;
    }
    err = usage_describe(&verdict.concerns, USAGE_SEES_NONE, facts);
    if (builds_on_deprecated(event, &verdict, facts))
        facts->usage.base = POLICY_INPUT_DEPRECATED;
    if (err != TALLY_OK || back) return err;
    return gather_tier(&inquiry, &verdict.concerns, facts);
}

/* From feature level 4 on, the policy sees the tier and kind of a monitored version, so that
 * thresholds can depend on them. They are known if the artifact is live as one version. */
static enum tally_err gather_monitored(const struct event *event, struct facts *facts)
{
    struct inquiry inquiry = facts_inquiry(facts);
    struct concerns concerns;
    uint32_t count = 0;
    enum tally_err err = endpoint_get(inquiry.entries, event->subject, &facts->endpoint);

    for (uint32_t i = 0; err == TALLY_OK && i < facts->endpoint.count; i++) {
        const struct served *item = &facts->endpoint.items[i];

        if (item->how == SERVED_LIVE &&
            hash_equal(&item->manifest_root, &event->monitoring.manifest_root))
            facts->version = ++count == 1 ? item->version : NULL;
    }
    if (count != 1 ||
        !level_has(facts->governance.level, FEATURE_DEPLOYMENT_TIER_FROM_ANCESTRY))
        return err;
    err = concerns_find_assessments(&inquiry, facts->version, NULL, &concerns);
    return err == TALLY_OK ? gather_tier(&inquiry, &concerns, facts) : err;
}

enum tally_err deployments_gather(const struct event *event, struct facts *facts)
{
    struct decide_deploy *deploy = &facts->facts.deploy;
    enum tally_err err;

    if (event->type == EVENT_DEPLOYMENT_OBSERVED) {
        err = gather_endpoint(event, facts);
        deploy->full = err == TALLY_OK &&
                       !level_has(facts->governance.level, FEATURE_OBSERVATIONS_DISPLACED) &&
                       is_full(&facts->endpoint, SERVED_OBSERVED, event->deployment.replica,
                               &event->deployment);
        return err;
    }
    if (event->type == EVENT_MONITORING_REPORTED &&
        level_has(facts->governance.level, FEATURE_MONITORING_THRESHOLDS))
        return gather_monitored(event, facts);
    if (!deployments_about(event->type)) return TALLY_OK;
    if (event->type == EVENT_ALIAS_SET || event->type == EVENT_ALIAS_REMOVED) {
        err = gather_alias(event, facts);
    } else {
        err = gather_endpoint(event, facts);
        if (err == TALLY_OK) err = gather_deployment(event, facts);
    }
    if (err != TALLY_OK) return err;
    deploy->no_environment = facts->environment.size == 0;
    if (names_target(event->type) && !deploy->target_same) return TALLY_OK;
    if (!puts_into_service(event->type)) return TALLY_OK;
    if (!level_has(facts->governance.level, FEATURE_FINDING_AUTHORITY))
        return deployed_gather(event, facts);
    return gather_verdict(event, facts);
}

/* ---- the rules ---- */

static void check_reasons(uint32_t reasons, struct failures *failures)
{
    /* Other facts give the rules for a version that is unknown, retired or not approved. */
    static const enum rule rules[REASON_NONE] = {
        [REASON_REVOKED] = RULE_BYTES_REVOKED,
        [REASON_QUARANTINED] = RULE_BYTES_QUARANTINED,
        [REASON_INPUT_REVOKED] = RULE_BYTES_TAINTED,
        [REASON_INPUT_QUARANTINED] = RULE_INPUT_WITHDRAWN,
        [REASON_DATA_QUARANTINED] = RULE_INPUT_WITHDRAWN,
        [REASON_DATA_WITHDRAWN] = RULE_INPUT_WITHDRAWN,
        [REASON_EVALUATION_FAILED] = RULE_BYTES_FAILED,
        [REASON_ROLLED_BACK] = RULE_ROLLED_BACK,
        [REASON_APPROVAL_EXPIRED] = RULE_APPROVAL_EXPIRED,
        [REASON_KEY_COMPROMISED] = RULE_APPROVAL_STOLEN,
        [REASON_EVIDENCE_RETRACTED] = RULE_GROUND_RETRACTED,
        [REASON_MODEL_ARCHIVED] = RULE_PARENT_ENDED,
    };

    for (int reason = 0; reason < REASON_NONE; reason++)
        if (rules[reason] != 0) deny_if(failures, (reasons >> reason & 1) != 0, rules[reason]);
}

static bool concerns_version(const struct decide_deploy *deploy, enum event_type type)
{
    /* Removing an alias places no requirements on its old target. */
    if (type == EVENT_ALIAS_REMOVED) return false;
    return !deploy->only_observed && !deploy->no_earlier_version;
}

/* An approval is for an environment, so an event without one needs none. A rollback, however,
 * can only return to an artifact that was approved. */
static bool needs_approval(const struct decide_deploy *deploy, enum event_type type)
{
    return !deploy->no_environment || type == EVENT_DEPLOYMENT_ROLLED_BACK;
}

void deployments_decide(const struct decide_deploy *deploy, const struct event *event,
                        struct failures *failures)
{
    const enum event_type type = event->type;
    const bool alias = type == EVENT_ALIAS_SET || type == EVENT_ALIAS_REMOVED;

    deny_if(failures, deploy->full, RULE_ENDPOINT_LIMIT);
    if (!deployments_about(type)) return;
    if (names_target(type)) {
        deny_if(failures, !deploy->target_same,
                alias ? RULE_ALIAS_OTHER : RULE_DEPLOYMENT_OTHER);
        if (!deploy->target_same) return; /* the version is then unknown */
    } else {
        deny_if(failures, !deploy->endpoint_free, RULE_DEPLOYMENT_OPEN);
    }
    if (concerns_version(deploy, type)) {
        deny_if(failures, !deploy->version_known, RULE_VERSION_ABSENT);
        if (!deploy->version_known) return;
        deny_if(failures, !deploy->bytes_same, RULE_MANIFEST_MISMATCH);
    }
    /* A version that is retired, or no longer approved, must remain removable. */
    if (!puts_into_service(type)) return;
    /* A verdict decides by its reasons whether a rollback may return to an ended version. */
    if (!deploy->chosen_by_verdict)
        deny_if(failures, deploy->version_ended, RULE_VERSION_ENDED);
    if (needs_approval(deploy, type)) deny_if(failures, !deploy->approved, RULE_NOT_APPROVED);
    check_reasons(deploy->reasons, failures);
}
