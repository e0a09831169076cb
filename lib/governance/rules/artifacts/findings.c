#include "governance/rules/artifacts/findings.h"

#include "crypto/hash.h"
#include "governance/rules/artifacts/endpoint_reports.h"
#include "governance/rules/artifacts/evidence.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/artifacts/scopes.h"
#include "governance/rules/artifacts/tested_data.h"
#include "governance/state/content.h"

enum {
    FAILURES_OF_TEST_MAX = 8, /* by one principal, who could retract all of them anyway */
    FINDINGS_OF_ACTOR_MAX = 256,
    PASSES_OF_ACTOR_MAX = 4,
};
/* Values of BaseStatus in event.proto. */
enum { STATUS_ADVISORY = 1, STATUS_DEPRECATED = 2 };

/* ---- where findings are stored ---- */

/* A run or some code has no content keys of its own, but can have an artifact. */
static enum tally_err keys_of_subject(const struct entries *entries, const struct event *event,
                                      const struct facts *facts, struct hashes *ret_keys)
{
    struct registration registration;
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

/* ---- the finding that an event records ---- */

static void describe_result(const struct event *event, const struct facts *facts,
                            struct finding *to)
{
    if (event->type == EVENT_RISK_ASSESSED) {
        to->kind = FINDING_ASSESSMENT;
        to->detail = (uint8_t)event->judged.tier;
    } else if (evidence_verdict(event, facts) == POLICY_VERDICT_FAILED) {
        to->kind = FINDING_FAILURE;
        to->detail = evidence_kind(event);
        to->label = event->judged.suite == NULL ? "" : event->judged.suite;
        to->root = event->judged.manifest_root;
        to->test_digest = event->judged.suite_digest;
    }
}

static enum finding_kind kind_of(const struct event *event)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
        if (event->bytes_changed.status == STATUS_ADVISORY) return FINDING_ADVISORY;
        return event->bytes_changed.status == STATUS_DEPRECATED ? FINDING_DEPRECATION
                                                                : FINDING_REVOCATION;
    case EVENT_VERSION_REVOKED:
        return FINDING_REVOCATION;
    case EVENT_VERSION_QUARANTINED:
    case EVENT_DATASET_QUARANTINED:
        return FINDING_QUARANTINE;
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

/* The finding that an event records against its subject; its kind is 0 if there is none. */
static struct finding finding_of(const struct govern *govern, const struct event *event,
                                 const struct facts *facts)
{
    struct finding finding = {.kind = kind_of(event),
                              .index = govern->index,
                              .subject = event->subject,
                              .actor = event->actor,
                              .label = "",
                              .miss =
                                  facts->recheck == RECHECK_MISSED ? facts->recheck_text : "",
                              .authority = facts->authority};

    if (evidence_adds(event)) describe_result(event, facts, &finding);
    if (event->type == EVENT_APPROVAL_WITHDRAWN && facts->withdraws == WITHDRAWS_APPROVAL &&
        facts->governance.level >= LEVEL_EVIDENCE)
        finding.kind = FINDING_APPROVAL_WITHDRAWN;
    return finding;
}

static struct test test_of(const struct event *event)
{
    return (struct test){evidence_kind(event),
                         event->judged.suite == NULL ? "" : event->judged.suite,
                         event->judged.suite_digest};
}

/* Does the newer finding repeat or update the older one? */
static bool same_series(const struct finding *older, const struct finding *newer)
{
    const bool status = older->kind == FINDING_ADVISORY || older->kind == FINDING_DEPRECATION;
    const bool personal = newer->kind == FINDING_FAILURE || newer->kind == FINDING_ASSESSMENT;
    const bool typed = newer->kind == FINDING_FAILURE || newer->kind == FINDING_BREACH;

    if (strcmp(older->subject, newer->subject) != 0) return false;
    if (newer->kind == FINDING_ADVISORY || newer->kind == FINDING_DEPRECATION) return status;
    return older->kind == newer->kind && newer->kind >= FINDING_FAILURE &&
           (newer->kind == FINDING_BREACH || strcmp(older->label, newer->label) == 0) &&
           hash_equal(&older->root, &newer->root) &&
           hash_equal(&older->test_digest, &newer->test_digest) &&
           (!personal || strcmp(older->actor, newer->actor) == 0) &&
           (!typed || older->detail == newer->detail);
}

static enum tally_err check_limit(const struct entries *entries, const struct event *event,
                                  const struct finding *failure, struct facts *facts)
{
    struct findings findings;
    uint32_t own = 0, series = 0;
    const enum tally_err err = findings_of_subject(entries, event, facts, &findings);

    for (uint32_t i = 0; i < findings.count; i++) {
        own += strcmp(findings.items[i].actor, failure->actor) == 0;
        series += same_series(&findings.items[i], failure);
    }
    if (own >= FINDINGS_OF_ACTOR_MAX && series < FAILURES_OF_TEST_MAX)
        facts->facts.results_full = true;
    return err;
}

enum tally_err findings_gather(const struct govern *govern, const struct batch *batch,
                               const struct event *event, struct facts *facts)
{
    const struct finding finding = finding_of(govern, event, facts);
    const uint32_t level = facts->governance.level;
    bool needed = (finding.kind != 0 && finding.kind <= FINDING_DEPRECATION) ||
                  event->type == EVENT_VERSION_RELEASED ||
                  event->type == EVENT_DATASET_RELEASED;
    enum tally_err err = TALLY_OK;

    if (finding.kind == FINDING_FAILURE && level >= LEVEL_ELIGIBILITY)
        err = check_limit(&govern->entries, event, &finding, facts);
    if (finding.kind == 0 && evidence_adds(event) && evidence_clears(event, facts)) {
        const struct test test = test_of(event);

        err = test_has_failed(&govern->entries, &test, &needed);
    }
    if (err != TALLY_OK || !needed || facts->facts.governed.too_many) return err;
    return scopes_of_signers(govern, batch, event, facts, &facts->authority);
}

/* ---- adding ---- */

/* Remove the oldest findings of a series until `keep` are left. Did it remove one? */
static bool shorten_series(struct findings *findings, const struct finding *newer,
                           uint32_t keep)
{
    const uint32_t count = findings->count;

    for (uint32_t i = count, seen = 0; i > 0; i--)
        if (same_series(&findings->items[i - 1], newer) && ++seen > keep)
            findings_remove(findings, i - 1);
    return findings->count < count;
}

enum tally_err findings_attach(const struct entries *entries, const struct hashes *keys,
                               const struct finding *finding, bool adds)
{
    const uint32_t keep = finding->kind == FINDING_FAILURE ? FAILURES_OF_TEST_MAX - 1 : 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < keys->count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &keys->items[i], &content);
        if (err != TALLY_OK || (!shorten_series(&content.findings, finding, keep) && !adds))
            continue;
        if (adds) err = findings_add(entries->arena, &content.findings, finding);
        if (err == TALLY_OK) err = content_put(entries, &keys->items[i], &content);
    }
    return err;
}

static enum tally_err add_finding(const struct govern *govern, const struct event *event,
                                  const struct facts *facts, struct finding *finding)
{
    const struct entries *entries = &govern->entries;
    struct hashes keys;
    enum tally_err err = keys_of_subject(entries, event, facts, &keys);

    if (err == TALLY_OK && finding->kind == FINDING_WITHDRAWAL) {
        finding->effective_ms = event->bytes_changed.effective_ms;
        err = in_force_grace(entries, govern->time_ms, &finding->grace_ms);
    }
    if (err == TALLY_OK && finding->kind == FINDING_FAILURE) {
        const struct test test = test_of(event);

        err = test_put_failed(entries, &test);
    }
    if (finding->kind == FINDING_REJECTION) finding->detail = (uint8_t)event->transition.cause;
    if (finding->kind == FINDING_REJECTION || finding->kind == FINDING_APPROVAL_WITHDRAWN) {
        finding->label =
            (const char *)arena_copy(entries->arena, facts->request.environment).data;
        if (finding->label == NULL) return TALLY_E_NO_MEMORY;
    }
    return err == TALLY_OK ? findings_attach(entries, &keys, finding, true) : err;
}

static enum tally_err add_pass(const struct govern *govern, const struct event *event,
                               const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct test test = test_of(event);
    struct pass pass = {.event = event->hash,
                        .index = govern->index,
                        .actor = event->actor,
                        .authority = facts->authority};
    struct passes passes;
    uint32_t own = 0, oldest = 0;
    enum tally_err err = passes_get(entries, &facts->result.list, &test, &passes);

    if (err == TALLY_OK && facts->result.has_roles) {
        pass.result = facts->result;
        pass.metrics = event->metrics;
        err = tested_data_of(entries, event, &pass.data);
    }
    if (err != TALLY_OK) return err;
    for (uint32_t i = 0; i < passes.count; i++)
        if (strcmp(passes.items[i].actor, event->actor) == 0 && own++ == 0) oldest = i;
    if (own == PASSES_OF_ACTOR_MAX) {
        passes.count--;
        memmove(&passes.items[oldest], &passes.items[oldest + 1],
                (passes.count - oldest) * sizeof *passes.items);
    }
    passes.items = arena_grow(entries->arena, passes.items, passes.count, sizeof *passes.items);
    if (passes.items == NULL) return TALLY_E_NO_MEMORY;
    passes.items[passes.count++] = pass;
    return passes_put(entries, &facts->result.list, &test, &passes);
}

/* ---- ending ---- */

/* Add an ending to the finding that the event `ended` recorded against the same subject. */
static enum tally_err end_finding(const struct govern *govern, const struct event *event,
                                  const struct facts *facts, const struct tally_hash *ended,
                                  struct ending ending)
{
    const struct entries *entries = &govern->entries;
    const bool retracts = event_type_info(event->type)->effect == EFFECT_RETRACTS;
    struct event_position position = {.index = 0};
    struct hashes keys = {.count = 0};
    bool found;
    enum tally_err err = event_position_get(entries, ended, &found, &position);

    ending.index = govern->index;
    if (err == TALLY_OK) err = keys_of_subject(entries, event, facts, &keys);
    for (uint32_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        struct content content;
        struct finding *finding;

        err = content_get(entries, &keys.items[i], &content);
        finding = findings_at(&content.findings, position.index);
        /* Below level 4 others could retract a failure. That does not end it. */
        if (err != TALLY_OK || finding == NULL ||
            (retracts && strcmp(finding->actor, event->actor) != 0))
            continue;
        if ((ending.extent == ENDING_FOR_SERVED && finding->kind != FINDING_WITHDRAWAL) ||
            (ending.extent == ENDING_IN_SCOPE &&
             authority_includes(&ending.authority, &finding->authority)))
            ending.extent = ENDING_ENTIRELY;
        finding->endings = arena_grow(entries->arena, finding->endings, finding->endings_count,
                                      sizeof *finding->endings);
        if (finding->endings == NULL) return TALLY_E_NO_MEMORY;
        finding->endings[finding->endings_count++] = ending;
        err = content_put(entries, &keys.items[i], &content);
    }
    return err;
}

enum tally_err findings_change(const struct govern *govern, const struct event *event,
                               const struct facts *facts)
{
    const struct ending entirely = {.extent = ENDING_ENTIRELY, .version = ""};
    const struct ending release = {
        .extent = ENDING_IN_SCOPE, .version = "", .authority = facts->authority};
    struct finding finding = finding_of(govern, event, facts);

    switch (event->type) {
    case EVENT_VERSION_RELEASED:
    case EVENT_DATASET_RELEASED:
        return end_finding(govern, event, facts, &event->bytes_changed.quarantine, release);
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_ATTESTATION_RETRACTED:
        return end_finding(govern, event, facts, &event_ref(event, REL_CORRECTS)->event_hash,
                           entirely);
    case EVENT_CORRECTION_RECORDED:
        if (!facts->facts.objection.answered) return TALLY_OK;
        return end_finding(govern, event, facts, &event_ref(event, REL_CORRECTS)->event_hash,
                           facts->override);
    case EVENT_MONITORING_REPORTED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return endpoint_reports_change(govern, event, facts, &finding);
    default:
        break;
    }
    if (finding.kind != 0) return add_finding(govern, event, facts, &finding);
    return facts->authority.count > 0 ? add_pass(govern, event, facts) : TALLY_OK;
}
