/* Stores the findings that events record against weights, the passes that may clear them, and
 * their endings (findings.h). This state is maintained at every feature level.
 *
 * A finding is stored under each of its subject's own content keys, with the authority of its
 * signers if that decides for whom it is binding. A finding that repeats or updates others
 * replaces the oldest of that series. Apart from that, only a monitoring report removes a
 * finding: a retraction, release, override or vote adds an ending to it, which stops counting
 * if its key is compromised. */
#include "governance/rules/artifacts/findings.h"

#include "base/assert.h"
#include "base/scoped.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/eligibility/adverse.h"
#include "governance/policy/policy_monitor.h"
#include "governance/rules/artifacts/breaches.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/artifacts/rollbacks.h"
#include "governance/rules/artifacts/signers_authority.h"
#include "governance/rules/artifacts/summaries.h"
#include "governance/rules/artifacts/tested_data.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/findings.h"
#include "governance/state/content.h"
#include "governance/state/finding.h"
#include "governance/state/finding_summary.h"
#include "governance/state/hash_index.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"

/* ---- limits ---------------------------------------------------------------------------- */

/* The actor's passes of a test that are kept in addition to PASSES_OF_ACTOR_MAX. */
enum { CLEARING_PASSES_MAX = 4 };

/* ---- where findings are stored --------------------------------------------------------- */

/* A run or some code has no content keys of its own, but can have an artifact. An endpoint has
 * none either, and its findings are stored with the artifacts that they name. */
static enum tally_err keys_of_subject(const struct entries *entries, const struct event *event,
                                      const struct facts *facts, struct hashes *ret_keys)
{
    struct registration registration;

    if (event_subject_kind(event->subject, NULL) == SUBJECT_ENDPOINT)
        return rollbacks_overridden_keys(event, facts, ret_keys);
    enum tally_err err = registration_get(entries, event->subject, &registration);

    *ret_keys = (struct hashes){.count = 0};
    if (err == TALLY_OK) err = registration_attached(entries->arena, &registration, ret_keys);
    if (err != TALLY_OK || ret_keys->count > 0 || !facts->subject.has_bytes) return err;
    return registrations_keys_of(entries, &facts->subject.manifest_root, ret_keys);
}

enum tally_err findings_of_subject(const struct entries *entries, const struct event *event,
                                   const struct facts *facts, struct findings *ret_findings)
{
    struct content content = {.first = ""};
    struct hashes keys;
    enum tally_err err = keys_of_subject(entries, event, facts, &keys);

    /* A finding against the subject is stored under each of its own keys. */
    if (err == TALLY_OK && keys.count > 0) err = content_get(entries, &keys.items[0], &content);
    *ret_findings = content.findings;
    return err;
}

enum tally_err findings_of_event(const struct entries *entries, const struct findings *findings,
                                 const struct tally_hash *event,
                                 const struct finding **ret_finding)
{
    struct event_position position;
    bool found = false;
    const enum tally_err err = event_position_get(entries, event, &found, &position);

    *ret_finding = err == TALLY_OK && found ? findings_at(findings, position.index) : NULL;
    return err;
}

/* ---- the finding that an event records ------------------------------------------------- */

static void describe_result(const struct event *event, const struct facts *facts,
                            struct finding *to)
{
    if (event->type == EVENT_RISK_ASSESSED) {
        to->kind = FINDING_ASSESSMENT;
        to->detail = (uint8_t)event->judged.tier;
    } else if (evidence_verdict(event, facts) == POLICY_VERDICT_FAILED) {
        to->kind = FINDING_FAILURE;
        to->detail = evidence_kind(event);
        to->yields = level_has(facts->governance.level, FEATURE_FAILURES_YIELD_TO_OLDER_PASSES);
        to->label = event->judged.suite == NULL ? "" : event->judged.suite;
        to->root = event->judged.manifest_root;
        to->test_digest = event->judged.suite_digest;
    }
}

static enum finding_kind kind_of(const struct event *event)
{
    if (event_quarantines(event)) return FINDING_QUARANTINE;
    if (event_releases(event)) return (enum finding_kind)0;
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
        if (event->bytes_changed.status == STATUS_ADVISORY) return FINDING_ADVISORY;
        return event->bytes_changed.status == STATUS_DEPRECATED ? FINDING_DEPRECATION
                                                                : FINDING_REVOCATION;
    case EVENT_VERSION_REVOKED:
        return FINDING_REVOCATION;
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        return FINDING_WITHDRAWAL;
    case EVENT_VERSION_DEPRECATED:
        return FINDING_DEPRECATION;
    case EVENT_APPROVAL_REJECTED:
        return FINDING_REJECTION;
    default:
        return (enum finding_kind)0;
    }
}

/* Does the finding replace only earlier ones by the same actor? */
static bool is_personal(const struct finding *finding, uint32_t level)
{
    /* Only the rejecter's vote ends a rejection, so another person's must not replace it. */
    if (finding->kind == FINDING_REJECTION)
        return level_has(level, FEATURE_REJECTIONS_END_BY_VOTE);
    if (finding_is_replaceable(finding)) return level_has(level, FEATURE_FURTHER_STOPS);
    return finding->kind == FINDING_FAILURE || finding->kind == FINDING_ASSESSMENT;
}

/* It is never 0, so nothing replaces a finding from an earlier feature level. */
static uint8_t cause_of_series(const struct event *stop)
{
    const bool has_cause = !event_sets_base_status(stop, STATUS_REVOKED);

    return (uint8_t)(has_cause ? stop->bytes_changed.cause : stop->bytes_changed.status);
}

/* The finding that an event records against its subject; its kind is 0 if there is none. */
static struct finding finding_of(const struct event *event, const struct facts *facts)
{
    struct finding finding = {.kind = kind_of(event),
                              .index = facts->govern->index,
                              .subject = event->subject,
                              .actor = event->actor,
                              .label = "",
                              .miss =
                                  facts->recheck == RECHECK_MISSED ? facts->recheck_text : "",
                              .authority = facts->authority};

    if (evidence_adds(event)) describe_result(event, facts, &finding);
    if (event->type == EVENT_APPROVAL_WITHDRAWN && facts->withdraws == WITHDRAWS_APPROVAL &&
        level_has(facts->governance.level, FEATURE_WITHDRAWAL_COVERS_TWINS))
        finding.kind = FINDING_APPROVAL_WITHDRAWN;
    if (event_retires(event) &&
        level_has(facts->governance.level, FEATURE_RETIREMENT_FINDINGS)) {
        finding.kind = FINDING_RETIREMENT;
        finding.detail = (uint8_t)event->bytes_changed.cause;
    }
    if (finding_is_replaceable(&finding) &&
        level_has(facts->governance.level, FEATURE_FURTHER_STOPS))
        finding.detail = cause_of_series(event);
    finding.personal = is_personal(&finding, facts->governance.level);
    return finding;
}

bool findings_same_series(const struct finding *older, const struct finding *newer)
{
    const bool status = older->kind == FINDING_ADVISORY || older->kind == FINDING_DEPRECATION;
    const bool typed = newer->kind <= FINDING_FAILURE || newer->kind == FINDING_BREACH;

    if (strcmp(older->subject, newer->subject) != 0) return false;
    if (newer->kind == FINDING_ADVISORY || newer->kind == FINDING_DEPRECATION) return status;
    if (older->kind != newer->kind) return false;
    /* Each withdrawal is kept, and below feature level 9 each revocation and quarantine. */
    if (newer->kind < FINDING_FAILURE && !newer->personal) return false;
    /* An ending can turn out not to count, or can leave the finding in force for others. */
    if (finding_is_replaceable(newer) && older->endings_count > 0) return false;
    if (newer->kind == FINDING_STOPPING_ROLLBACK && !rollbacks_replaces(older, newer))
        return false;
    /* The label of a breach only describes the missed threshold. */
    if (newer->kind != FINDING_BREACH && strcmp(older->label, newer->label) != 0) return false;
    if (!hash_equal(&older->root, &newer->root)) return false;
    if (!hash_equal(&older->test_digest, &newer->test_digest)) return false;
    if (newer->personal && strcmp(older->actor, newer->actor) != 0) return false;
    return !typed || older->detail == newer->detail;
}

static enum tally_err admit_failure(const struct event *event, const struct finding *failure,
                                    struct facts *facts)
{
    if (!level_has(facts->governance.level, FEATURE_FULL_CHAIN_ALLOWS_STOPS))
        return legacy_limit_failures(event, failure, facts);
    /* A failure counts whichever key is compromised, so it needs no complete chain. */
    facts->facts.trust.too_deep = false;
    return TALLY_OK;
}

enum tally_err findings_gather(const struct event *event, struct facts *facts)
{
    const struct finding finding = finding_of(event, facts);
    const bool keeps_authority = finding.kind != 0 && finding.kind <= FINDING_DEPRECATION;
    bool needed = keeps_authority || event_releases(event) || rollbacks_stops(event, facts);
    enum tally_err err = TALLY_OK;

    if (finding.kind == FINDING_FAILURE) err = admit_failure(event, &finding, facts);
    /* A pass needs its authority only if there may be a failure for it to clear. */
    if (finding.kind == 0 && evidence_adds(event) && evidence_clears(event, facts)) {
        const struct test test = evidence_test(event);

        err = test_has_failed(facts->entries, &test, &needed);
    }
    if (err != TALLY_OK || !needed || facts->facts.governed.too_many) return err;
    return authority_of_signers(event, facts, &facts->authority);
}

/* ---- adding ---------------------------------------------------------------------------- */

/* Remove the oldest findings of a series until `keep` are left. Did it remove one? */
static bool shorten_series(struct content *content, const struct finding *newer, uint32_t keep)
{
    struct findings *findings = &content->findings;
    const uint32_t count = findings->count;

    for (uint32_t i = count, seen = 0; i > 0; i--) {
        if (!findings_same_series(&findings->items[i - 1], newer) || ++seen <= keep) continue;
        indexes_remove(&content->references, findings->items[i - 1].index);
        findings_remove(findings, i - 1);
    }
    return findings->count < count;
}

/* Store a content after a finding was added to it, or was ended or removed (`is_altered`). */
static enum tally_err put_changed(struct facts *facts, const struct tally_hash *key,
                                  struct content *content, const struct finding *finding,
                                  bool is_altered)
{
    struct arena *arena = facts->entries->arena;
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_FINDING_SUMMARIES))
        return content_put(facts->entries, key, content);
    if (finding_is_summarised(finding) || finding->endings_count > 0)
        err = ARENA_APPEND(arena, facts->changed_keys.items, facts->changed_keys.count, *key);
    /* A summary may have a copy of the finding. */
    if (err == TALLY_OK && is_altered && finding_is_summarised(finding) &&
        !finding_stops_data_set(finding)) {
        err = content_begin_older(arena, content);
        if (err == TALLY_OK) content->older->changed_index = facts->govern->index;
    }
    return err == TALLY_OK ? content_put(facts->entries, key, content) : err;
}

/* Store a finding under some content keys. If `adds` is false, only remove the earlier findings
 * of its series. */
static enum tally_err attach_finding(struct facts *facts, const struct hashes *keys,
                                     const struct finding *finding, bool adds)
{
    const struct entries *entries = facts->entries;
    const uint32_t keep = finding->kind == FINDING_FAILURE ? FAILURES_OF_TEST_MAX - 1 : 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys->count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &keys->items[i], &content);
        if (err != TALLY_OK) return err;
        const bool removes = shorten_series(&content, finding, keep);

        if (!removes && !adds) continue;
        if (adds) err = findings_add(entries->arena, &content.findings, finding);
        if (err == TALLY_OK)
            err = put_changed(facts, &keys->items[i], &content, finding, removes);
    }
    return err;
}

/* The same under the keys of the artifact that the finding names by its manifest root. */
static enum tally_err attach_to_root(struct facts *facts, const struct finding *finding,
                                     bool adds)
{
    struct hashes keys;
    const enum tally_err err = registrations_keys_of(facts->entries, &finding->root, &keys);

    return err == TALLY_OK ? attach_finding(facts, &keys, finding, adds) : err;
}

/* A stop takes over the beginning and the authority of the one that it replaces, so it stops
 * everything that the other did. */
static enum tally_err continue_stop(const struct event *event, const struct facts *facts,
                                    struct finding *stop)
{
    struct findings findings;

    TRY(findings_of_subject(facts->entries, event, facts, &findings));
    for (uint32_t i = 0; i < findings.count; i++) {
        const struct finding *older = &findings.items[i];

        if (!findings_same_series(older, stop)) continue;
        stop->first_index = finding_since(older);
        return authority_widen(facts->entries->arena, &stop->authority, &older->authority);
    }
    return TALLY_OK;
}

static enum tally_err add_finding(const struct event *event, struct facts *facts,
                                  struct finding *finding)
{
    const bool of_request =
        finding->kind == FINDING_REJECTION || finding->kind == FINDING_APPROVAL_WITHDRAWN;
    const struct bytes environment =
        of_request ? facts->request.environment : facts->facts.emergency.only_in;
    struct hashes keys;
    enum tally_err err = keys_of_subject(facts->entries, event, facts, &keys);

    if (err == TALLY_OK && finding->kind == FINDING_WITHDRAWAL) {
        finding->effective_ms = event->bytes_changed.effective_ms;
        err = in_force_grace(facts->entries, facts->govern->time_ms, &finding->grace_ms);
    }
    if (err == TALLY_OK && finding->kind == FINDING_FAILURE) {
        const struct test test = evidence_test(event);

        err = test_put_failed(facts->entries, &test);
    }
    if (finding->kind == FINDING_REJECTION) finding->detail = (uint8_t)event->transition.cause;
    if (environment.size > 0)
        finding->label = (const char *)arena_copy(facts->entries->arena, environment).data;
    if (finding->label == NULL) return TALLY_E_NO_MEMORY;
    if (err == TALLY_OK && finding_is_replaceable(finding))
        err = continue_stop(event, facts, finding);
    return err == TALLY_OK ? attach_finding(facts, &keys, finding, true) : err;
}

/* The actor's newest pass has the rank 1. Returns NULL if the actor has fewer. */
static struct pass *pass_of_rank(const struct passes *passes, const char *actor, uint32_t rank)
{
    for (uint32_t i = passes->count; i > 0; i--)
        if (strcmp(passes->items[i - 1].actor, actor) == 0 && --rank == 0)
            return &passes->items[i - 1];
    return NULL;
}

/* Make space for another pass of the actor. One that has cleared a failure for an approval
 * stays, so that later passes which turn out not to count do not bring the failure back. */
static enum tally_err drop_old_pass(struct facts *facts, const char *actor,
                                    struct passes *passes)
{
    struct pass *old = pass_of_rank(passes, actor, PASSES_OF_ACTOR_MAX);
    struct hashes cleared = {.count = 0};

    if (old == NULL) return TALLY_OK;
    enum tally_err err = cleared_keys_get(facts->entries, AMONG_PASSES, old->index, &cleared);

    if (err == TALLY_OK && cleared.count > 0) {
        old = pass_of_rank(passes, actor, PASSES_OF_ACTOR_MAX + CLEARING_PASSES_MAX);
        if (old != NULL) err = summaries_lose_pass(facts, AMONG_PASSES, old->index);
    }
    if (err != TALLY_OK || old == NULL) return err;
    passes->count--;
    memmove(old, old + 1, (size_t)(&passes->items[passes->count] - old) * sizeof *old);
    return TALLY_OK;
}

/* Set facts->changed_keys if the event may be the actor's first pass since a failure. */
static enum tally_err note_first_pass(const struct event *event, struct facts *facts,
                                      const struct passes *passes)
{
    const struct pass *previous = pass_of_rank(passes, event->actor, 1);
    const uint64_t since = previous == NULL ? 0 : previous->index;
    const struct test test = evidence_test(event);
    struct content content;
    struct hashes keys;
    enum tally_err err = keys_of_subject(facts->entries, event, facts, &keys);

    if (err != TALLY_OK || keys.count == 0) return err;
    err = content_get_current(facts->entries, &keys.items[0], &content);
    if (err == TALLY_OK && content.older != NULL && content.older->newest_index > since)
        err = content_add_older(facts->entries, &keys.items[0], &content);
    for (uint32_t i = 0; i < content.findings.count && err == TALLY_OK; i++) {
        const struct finding *failure = &content.findings.items[i];

        if (failure->kind == FINDING_FAILURE && failure->index > since &&
            hash_equal(&failure->test_digest, &test.digest) &&
            strcmp(failure->label, test.suite) == 0)
            return hashes_add_all(facts->entries->arena, &facts->changed_keys, keys);
    }
    return err;
}

/* Add to a new pass what the clauses of an approval test, and make space for it. */
static enum tally_err prepare_pass(const struct event *event, struct facts *facts,
                                   struct pass *pass, struct passes *passes)
{
    /* Only an event with a result can clear a failure, so evidence_gather() has run. */
    ASSERT(facts->result.has_roles);
    pass->result = facts->result;
    if (facts->auth_chain != NULL)
        pass->result.chain =
            (struct result_chain){facts->auth_chain->count, facts->auth_chain->items};
    pass->metrics = event->metrics;
    enum tally_err err =
        tested_data_of(facts->entries, event, facts->governance.level, &pass->data);

    if (err == TALLY_OK) err = note_first_pass(event, facts, passes);
    return err == TALLY_OK ? drop_old_pass(facts, event->actor, passes) : err;
}

static enum tally_err add_pass(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct test test = evidence_test(event);
    struct pass pass = {.event = event->hash,
                        .index = facts->govern->index,
                        .actor = event->actor,
                        .authority = facts->authority};
    struct passes passes;
    enum tally_err err = passes_get(entries, &facts->result.list, &test, &passes);

    if (err != TALLY_OK) return err;
    if (level_has(facts->governance.level, FEATURE_CLEARING_PASSES_KEPT))
        err = prepare_pass(event, facts, &pass, &passes);
    else
        err = legacy_prepare_pass(event, facts, &pass, &passes);
    if (err != TALLY_OK) return err;
    err = ARENA_APPEND(entries->arena, passes.items, passes.count, pass);
    return err == TALLY_OK ? passes_put(entries, &facts->result.list, &test, &passes) : err;
}

/* ---- monitoring reports and rollbacks -------------------------------------------------- */

/* Values of DeploymentFault in event.proto. */
enum { FAULT_CAPACITY = 3, FAULT_CANCELLED = 4 };
/* How far a reporter's clock may be ahead of the ledger's. */
enum { CLOCK_TOLERANCE_MS = 5 * 60 * 1000 };

/* Judge a monitoring report by its outcome and by the policy. A missed threshold becomes
 * the label of the finding, which is NULL if memory runs out. */
static enum policy_report judge_report(struct arena *arena, const struct event *event,
                                       const struct decide_governed *governed,
                                       struct finding *report)
{
    char text[THRESHOLD_TEXT_SIZE];
    struct threshold_miss miss;
    const enum policy_report judged =
        governed->policy == NULL ? POLICY_REPORT_UNJUDGED
                                 : policy_monitor(governed->policy, governed->view, &miss);

    if (judged == POLICY_REPORT_BREACH) {
        report->label = arena_strdup(arena, threshold_miss_text(&miss, text));
        return judged;
    }
    if (event->monitoring.outcome == METRIC_MEASURED) return judged;
    return event->monitoring.outcome == OUTCOME_BREACH ? POLICY_REPORT_BREACH
                                                       : POLICY_REPORT_WITHIN;
}

/* A report can only be about the past. */
static struct period period_of(const struct event *event, uint64_t time_ms)
{
    const uint64_t from_ms = event->monitoring.from_ms, to_ms = event->monitoring.to_ms;

    return (struct period){from_ms < time_ms ? from_ms : 0, to_ms < time_ms ? to_ms : time_ms};
}

/* Does the report claim a period that is not over? */
static bool is_premature(const struct event *event, uint64_t time_ms)
{
    return event->monitoring.from_ms >= time_ms ||
           event->monitoring.to_ms > time_ms + CLOCK_TOLERANCE_MS;
}

/* Remove the breaches that a report within the limits ends. */
static enum tally_err end_breaches(const struct event *event, struct facts *facts)
{
    const struct entries *entries = facts->entries;
    const struct period own = period_of(event, facts->govern->time_ms);
    struct findings breaches;

    /* A report cannot vouch for time that has not passed. */
    if (is_premature(event, facts->govern->time_ms)) return TALLY_OK;
    enum tally_err err = breaches_of_report(entries, facts->governance.level, event, &breaches);

    for (uint32_t i = 0; i < breaches.count && err == TALLY_OK; i++) {
        struct period standing;
        struct hashes keys;

        err = period_get(entries, breaches.items[i].index, &standing);
        /* A good report about an earlier period says nothing about the breach. */
        if (err != TALLY_OK || own.start_ms < standing.start_ms ||
            own.end_ms <= standing.end_ms)
            continue;
        err = breaches_keys(entries, &breaches.items[i], &keys);
        if (err == TALLY_OK) err = attach_finding(facts, &keys, &breaches.items[i], false);
    }
    return err;
}

/* One breach stands for all of its series, so only a report that is later than all ends it. */
static enum tally_err add_breach(struct facts *facts, const struct event *event,
                                 const struct finding *report)
{
    const struct entries *entries = facts->entries;
    struct period own = period_of(event, facts->govern->time_ms), standing = {0, 0};
    struct findings series;
    enum tally_err err = breaches_of_series(entries, event, &series);
    const uint64_t index = series.count == 0 ? 0 : series.items[series.count - 1].index;

    if (err == TALLY_OK && index != 0) err = period_get(entries, index, &standing);
    if (err != TALLY_OK) return err;
    if (own.start_ms < standing.start_ms) own.start_ms = standing.start_ms;
    if (own.end_ms < standing.end_ms)
        return period_put(entries, index, (struct period){own.start_ms, standing.end_ms});
    err = period_put(entries, report->index, own);
    return err == TALLY_OK ? attach_to_root(facts, report, true) : err;
}

/* `report` holds the members that every finding of the event has, and is completed here. */
static enum tally_err add_report(const struct event *event, struct facts *facts,
                                 struct finding *report)
{
    const enum policy_report judged =
        judge_report(facts->entries->arena, event, &facts->facts.governed, report);
    const bool is_breach = judged == POLICY_REPORT_BREACH;

    if (report->label == NULL) return TALLY_E_NO_MEMORY;
    if (judged == POLICY_REPORT_UNJUDGED) return TALLY_OK;
    report->kind = FINDING_BREACH;
    report->detail = (uint8_t)event->monitoring.kind;
    report->root = event->monitoring.manifest_root;
    if (!level_has(facts->governance.level, FEATURE_MONITORING_PERIODS))
        return attach_to_root(facts, report, is_breach); /* any report replaces its series */
    return is_breach ? add_breach(facts, event, report) : end_breaches(event, facts);
}

static enum tally_err add_rollback(struct facts *facts, const struct event *event,
                                   struct finding *report)
{
    report->kind = FINDING_ROLLBACK;
    report->detail = (uint8_t)event->deployment.cause;
    report->root = event->deployment.manifest_root;
    if (report->detail == FAULT_CAPACITY || report->detail == FAULT_CANCELLED) return TALLY_OK;
    if (rollbacks_stops(event, facts)) TRY(rollbacks_make_stop(event, facts, report));
    return attach_to_root(facts, report, true);
}

/* ---- ending ---------------------------------------------------------------------------- */

/* Does an ending of limited extent cover all of this finding? */
static bool leaves_nothing(const struct ending *ending, const struct finding *finding)
{
    if (ending->extent == ENDING_FOR_SERVED) return finding->kind != FINDING_WITHDRAWAL;
    return ending->extent == ENDING_IN_SCOPE &&
           authority_includes(&ending->authority, &finding->authority);
}

/* Add endings to the finding of a record. `actor` must be NULL or the finding's actor. */
static enum tally_err add_endings(struct facts *facts, struct hashes keys, uint64_t index,
                                  const char *actor, struct ending *endings, uint32_t count)
{
    const struct entries *entries = facts->entries;
    struct tally_hash apart;
    enum tally_err err = TALLY_OK;

    content_finding_key(index, &apart);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct content content;
        struct finding *finding;

        err = content_get(entries, &keys.items[i], &content);
        finding = findings_at(&content.findings, index);
        if (err != TALLY_OK || finding == NULL) continue;
        if (actor != NULL && strcmp(finding->actor, actor) != 0) continue;
        for (uint32_t k = 0; k < count && err == TALLY_OK; k++) {
            struct ending *ending = &endings[k];

            if (leaves_nothing(ending, finding)) ending->extent = ENDING_ENTIRELY;
            err =
                ARENA_APPEND(entries->arena, finding->endings, finding->endings_count, *ending);
        }
        if (err != TALLY_OK) return err;
        err = hash_equal(&keys.items[i], &apart)
                  ? content_put(entries, &apart, &content)
                  : put_changed(facts, &keys.items[i], &content, finding, true);
    }
    return err;
}

/* Add an ending to the finding that the event `ended` recorded against the same subject. */
static enum tally_err end_finding(const struct event *event, struct facts *facts,
                                  const struct tally_hash *ended, struct ending ending)
{
    const struct entries *entries = facts->entries;
    const bool retracts = event_type_info(event->type)->effect == EFFECT_RETRACTS;
    struct event_position position = {.index = 0};
    struct hashes attached = {.count = 0}, keys = {.count = 0};
    struct tally_hash apart;
    enum tally_err err = event_position_get(entries, ended, NULL, &position);

    ending.index = facts->govern->index;
    if (err == TALLY_OK) err = keys_of_subject(entries, event, facts, &attached);
    if (err == TALLY_OK) err = hashes_add_all(entries->arena, &keys, attached);
    content_finding_key(position.index, &apart);
    if (err == TALLY_OK && level_has(facts->governance.level, FEATURE_FINDING_SUMMARIES))
        err = hashes_add(entries->arena, &keys, &apart);
    if (err == TALLY_OK && retracts)
        err = summaries_lose_pass(facts, AMONG_PASSES, position.index);
    if (err == TALLY_OK && retracts)
        err = summaries_lose_pass(facts, AMONG_RESULTS, position.index);
    if (err != TALLY_OK) return err;
    /* Below level 4 others could retract a failure. That does not end it. */
    return add_endings(facts, keys, position.index, retracts ? event->actor : NULL, &ending, 1);
}

/* The rejections of a version that have not ended, each once. */
struct rejections {
    struct findings findings;
    uint32_t *copies; /* for each, the number of the version's keys that have it */
};

static enum tally_err add_rejection(const struct facts *facts, const struct finding *rejection,
                                    struct rejections *open)
{
    const struct inquiry inquiry = facts_inquiry(facts);
    const struct finding *known = findings_at(&open->findings, rejection->index);
    uint32_t count = open->findings.count;
    bool ended = false;
    enum tally_err err = inquiry_ended(&inquiry, rejection, ENDING_ENTIRELY, "", &ended);

    if (err != TALLY_OK || ended) return err;
    if (known != NULL) {
        open->copies[known - open->findings.items]++;
        return TALLY_OK;
    }
    err = ARENA_APPEND(facts->entries->arena, open->copies, count, 1);
    return err == TALLY_OK ? findings_add(facts->entries->arena, &open->findings, rejection)
                           : err;
}

/* End a rejection of the same behaviour if the rejecter voted for the new approval. The ending
 * names the vote, so that it stops counting if the vote depends on a compromised key. */
static enum tally_err end_rejection(const struct event *event, struct facts *facts,
                                    const struct finding *rejection, uint32_t copies)
{
    /* Feature level 6 stores the ending once for each copy, in every copy. */
    const uint32_t repeats =
        level_has(facts->governance.level, FEATURE_REJECTION_ENDS_ONCE) ? 1 : copies;
    struct registration rejected;
    struct ending *endings = NULL;
    uint32_t count = 0;
    struct terms terms;
    enum tally_err err = registration_get(facts->entries, rejection->subject, &rejected);

    if (err != TALLY_OK ||
        !registration_same_behaviour(&rejected, &facts->usage.provenance.items[0].registration))
        return err;
    err = terms_get(facts->entries, event->subject, text_bytes(event->environment), &terms);
    for (uint32_t repeat = 0; repeat < repeats; repeat++)
        for (uint32_t i = 0; err == TALLY_OK && i < terms.voters_count; i++)
            if (terms.voters[i].index > rejection->index &&
                strcmp(terms.voters[i].principal, rejection->actor) == 0)
                err = ARENA_APPEND(facts->entries->arena, endings, count,
                                   (struct ending){.extent = ENDING_ENTIRELY,
                                                   .index = terms.voters[i].index,
                                                   .version = ""});
    if (err != TALLY_OK || count == 0) return err;
    return add_endings(facts, registration_own(&rejected), rejection->index, NULL, endings,
                       count);
}

static enum tally_err end_rejections(const struct event *event, struct facts *facts)
{
    const struct provenance_item *version = facts->usage.provenance.items;
    struct rejections open = {.copies = NULL};
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_REJECTIONS_END_BY_VOTE) ||
        event_recipe(event) != NULL)
        return TALLY_OK;
    /* A hosted twin of another kind owns keys that this version only contains. */
    for (uint32_t i = 0; i < version->registration.keys.count; i++) {
        const struct findings *findings = &version->contents[i].findings;

        for (uint32_t k = 0; k < findings->count && err == TALLY_OK; k++)
            if (adverse_ends_by(&findings->items[k], ENDS_BY_VOTE) &&
                strcmp(findings->items[k].label, event->environment) == 0)
                err = add_rejection(facts, &findings->items[k], &open);
    }
    for (uint32_t i = 0; i < open.findings.count && err == TALLY_OK; i++)
        err = end_rejection(event, facts, &open.findings.items[i], open.copies[i]);
    return err;
}

enum tally_err findings_change(const struct event *event, struct facts *facts)
{
    const struct ending entirely = {.extent = ENDING_ENTIRELY, .version = ""};
    const struct ending release = {
        .extent = ENDING_IN_SCOPE, .version = "", .authority = facts->authority};
    struct finding finding = finding_of(event, facts);

    if (event_releases(event))
        return end_finding(event, facts, &event->bytes_changed.quarantine, release);
    switch (event->type) {
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_ATTESTATION_RETRACTED:
        return end_finding(event, facts, &event_ref(event, REL_CORRECTS)->event_hash, entirely);
    case EVENT_CORRECTION_RECORDED:
        if (!facts->facts.objection.answered) return TALLY_OK;
        return end_finding(event, facts, &event_ref(event, REL_CORRECTS)->event_hash,
                           facts->override);
    case EVENT_STAGE_TRANSITIONED:
        return end_rejections(event, facts);
    case EVENT_MONITORING_REPORTED:
        return add_report(event, facts, &finding);
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return add_rollback(facts, event, &finding);
    default:
        break;
    }
    if (finding.kind != 0) return add_finding(event, facts, &finding);
    /* Here only a pass of a test that has failed has an authority (findings_gather()). */
    return facts->authority.count > 0 ? add_pass(event, facts) : TALLY_OK;
}

/* ---- incidents -------------------------------------------------------------------------- */

/* Link what served at the endpoint when the incident occurred. No turnover is stored below
 * feature level 6, so there it is what the endpoint serves now. */
static enum tally_err link_endpoint(const struct entries *entries, const char *path,
                                    uint64_t occurred_ms, struct incident_links *links)
{
    struct hash_index linked = hash_index_of(entries->arena, &links->keys);
    struct hashes roots;
    enum tally_err err = turnover_roots_at(entries, path, occurred_ms, &roots);

    for (uint32_t i = 0; i < roots.count && err == TALLY_OK; i++) {
        struct hashes keys;

        err = registrations_keys_of(entries, &roots.items[i], &keys);
        if (err == TALLY_OK) err = hash_index_add_all(&linked, keys);
    }
    return err;
}

/* Is an incident about such a subject linked to its name, rather than to its content? */
static bool links_by_name(enum event_subject_kind kind, uint32_t level)
{
    if (kind == SUBJECT_RUN) return level_has(level, FEATURE_INCIDENTS_FOLLOW_ORIGINS);
    return kind == SUBJECT_MODEL || kind == SUBJECT_ENVIRONMENT;
}

static enum tally_err find_links(const struct entries *entries, const struct event *event,
                                 uint32_t level, struct incident_links *links)
{
    const char *about = event->incident.about;
    const enum event_subject_kind kind = event_subject_kind(about, NULL);
    struct registration registration;
    enum tally_err err;

    if (kind == SUBJECT_ENDPOINT)
        return link_endpoint(entries, about, event->incident.occurred_ms, links);
    if (level_has(level, FEATURE_INCIDENTS_FOLLOW_ORIGINS) && kind == SUBJECT_CODE)
        return code_first_get(entries, about, &links->setting);
    if (links_by_name(kind, level)) {
        links->setting = about;
        return TALLY_OK;
    }
    err = registration_get(entries, about, &registration);
    return err == TALLY_OK ? registration_attached(entries->arena, &registration, &links->keys)
                           : err;
}

/* Add the incident to a list, or remove it if `opened` is NULL. */
static enum tally_err update_list(struct arena *arena, struct findings *list, uint64_t index,
                                  const struct finding *opened)
{
    const struct finding *listed = findings_at(list, index);

    if (opened != NULL) return findings_add(arena, list, opened);
    if (listed != NULL) findings_remove(list, (uint32_t)(listed - list->items));
    return TALLY_OK;
}

static enum tally_err update_lists(const struct entries *entries,
                                   const struct incident_links *links,
                                   const struct finding *opened)
{
    struct setting setting;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < links->keys.count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &links->keys.items[i], &content);
        if (err == TALLY_OK)
            err = update_list(entries->arena, &content.findings, links->index, opened);
        if (err == TALLY_OK) err = content_put(entries, &links->keys.items[i], &content);
    }
    if (err != TALLY_OK || links->setting[0] == '\0') return err;
    err = setting_get(entries, links->setting, &setting);
    if (err == TALLY_OK)
        err = update_list(entries->arena, &setting.incidents, links->index, opened);
    return err == TALLY_OK ? setting_put(entries, links->setting, &setting) : err;
}

static enum tally_err open_incident(const struct event *event, const struct facts *facts)
{
    const struct finding incident = {.kind = FINDING_INCIDENT,
                                     .index = facts->govern->index,
                                     .subject = event->subject,
                                     .actor = event->actor,
                                     .label = event->incident.about};
    struct incident_links links = {.index = facts->govern->index, .setting = ""};
    enum tally_err err = find_links(facts->entries, event, facts->governance.level, &links);

    if (err == TALLY_OK) err = incident_links_put(facts->entries, event->subject, &links);
    return err == TALLY_OK ? update_lists(facts->entries, &links, &incident) : err;
}

enum tally_err incidents_change(const struct event *event, const struct facts *facts)
{
    struct incident_links links;
    enum tally_err err;

    if (event->type == EVENT_INCIDENT_OPENED && event->incident.about[0] != '\0')
        return open_incident(event, facts);
    if (event->type != EVENT_INCIDENT_CLOSED) return TALLY_OK;
    err = incident_links_get(facts->entries, event->subject, &links);
    return err == TALLY_OK ? update_lists(facts->entries, &links, NULL) : err;
}
