/* Goal: from feature level 8 on, an event that was drafted before a restriction cannot undo it,
 * and no restriction is denied for its time. Each row of `kinds` runs on a new ledger, with
 * claimed times around that of its restriction. */
#include <check.h>

#include "base/text/text.h"
#include "governance/policy/policy.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "support/check_main.h"
#include "support/ledger/stage_run.h"
#include "support/ledger/trust_run.h"

#define V1      "model/m/version/1"
#define V2      "model/m/version/2"
#define SERVICE "principal/stranger"

/* An event that `everyone` records and `admin` approves. In a payload, ' stands for ", and:
 * $R is the subject's manifest root, $H some hash, $P the policy's digest, $E a future time,
 * $S the hash of the last event of the set-up. */
struct step {
    enum event_type type;
    const char *subject, *payload;
    bool corrects; /* the last event of the set-up */
};

static struct stage_run stage;
static struct ledger_run *const run = &stage.run;
static struct tally_hash prepared, sent;
static uint64_t restricted_ms; /* the time that the restriction claims */

static void teardown(void)
{
    stage_run_close(&stage);
}

static const char *expand(const char *payload, const struct tally_hash *root)
{
    struct fixture *fixture = &run->fixture;
    struct tally_hash digest, some = fixture_hash(77);
    const char *text = "";

    policy_digest(stage.policy, &digest);
    for (const char *at = payload; *at != '\0'; at++) {
        const char plain[] = {*at == '\'' ? '"' : *at, '\0'};

        if (*at != '$') {
            text = fixture_payload(fixture, "%s%s", text, plain);
        } else if (*++at == 'E') {
            text = fixture_payload(fixture, "%s%u", text, FIXTURE_TIME_MS + 86400000);
        } else {
            const struct tally_hash *hashes[] = {root, &some, &digest, &prepared};
            static const char letters[] = "RHPS";

            text = fixture_payload(fixture, "%s\"%H\"", text,
                                   hashes[strchr(letters, *at) - letters]);
        }
    }
    return text;
}

/* The spec borrows from static variables until the next call. */
static struct fixture_spec spec_of(struct step step)
{
    static struct subject_state subject;
    static struct event_ref ref;
    struct fixture_spec spec = {
        .type = step.type, .who = FIXTURE_EVERYONE, .subject = step.subject};

    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    if (step.payload == NULL) return spec;
    if (ledger_read_subject(run->store, step.subject, &subject, NULL) != TALLY_OK)
        subject = (struct subject_state){.has_head = false};
    spec.payload = expand(step.payload, &subject.manifest_root);
    if (event_type_info(step.type)->head == HEAD_CLAIMED) spec.expected_head = &subject.head;
    ref = (struct event_ref){REL_CORRECTS, prepared};
    spec.refs = &ref;
    spec.refs_count = step.corrects ? 1 : 0;
    return spec;
}

/* Append the event, which must be allowed (0) or denied by exactly this rule. */
static void send_spec(struct fixture_spec spec, uint64_t claimed_ms, uint16_t rule)
{
    static const enum fixture_who others[] = {FIXTURE_ADMIN, FIXTURE_PEOPLE};

    run->fixture.claimed_time_ms = &claimed_ms;
    const struct ledger_event_result *result = policy_run_event(run, spec, others, &sent);

    run->fixture.claimed_time_ms = NULL;
    ck_assert_msg(result->outcome == LEDGER_RECORDED, "%s is not recorded", spec.payload);
    const uint16_t count = result->failed_rules_count;
    const uint16_t first = count == 0 ? 0 : result->failed_rules[0];

    ck_assert_msg(first == rule && count <= 1, "%s %s: rule %u, the first of %u, instead of %u",
                  event_type_info(spec.type)->name, spec.payload, first, count, rule);
}

static void send_step(struct step step, uint64_t claimed_ms, uint16_t rule)
{
    send_spec(spec_of(step), claimed_ms, rule);
}

/* ---- the kinds ---- */

/* clang-format off */
#define RESULT(version, suite, word)                                                           \
    {EVENT_EVALUATION_RECORDED, version,                                                       \
     "{'evaluation_recorded': {'manifest_root': $R, 'suite': '" suite "',"                     \
     "'suite_digest': $H, 'report_digest': $H, 'category': 'CATEGORY_SAFETY',"                 \
     "'result': 'RESULT_" word "'}}", false}
#define PASS    RESULT(V1, "s", "PASSED")
#define FAILURE RESULT(V1, "s", "FAILED")
#define RETRACTION                                                                             \
    {EVENT_EVALUATION_RETRACTED, V1,                                                           \
     "{'evaluation_retracted': {'cause': 'RETRACTION_CAUSE_MISTAKE'}}", true}
#define ATTESTATION(word)                                                                      \
    {EVENT_ATTESTATION_ATTACHED, V1,                                                           \
     "{'attestation_attached': {'manifest_root': $R, 'digest': $H, 'trust_digest': $H,"        \
     "'kind': 'ATTESTATION_KIND_OMS', 'verifier': 'v',"                                        \
     "'verdict': 'ATTESTATION_VERDICT_" word "'}}", false}
#define STAGE(environment)                                                                     \
    "{'environment': '" environment "', 'manifest_root': $R, 'policy_digest': $P,"             \
    "'from_stage': 'registered', 'to_stage': 'approved'}}"
#define PROMOTION(version)                                                                     \
    {EVENT_STAGE_TRANSITIONED, version, "{'stage_transitioned': " STAGE("staging"), false}
#define REQUEST(environment)                                                                   \
    {EVENT_APPROVAL_REQUESTED, V1, "{'approval_requested': " STAGE(environment), false}
#define WITHDRAWAL                                                                             \
    {EVENT_APPROVAL_WITHDRAWN, V1, "{'approval_withdrawn': {'withdrawn': $S}}", false}
#define REJECTION                                                                              \
    {EVENT_APPROVAL_REJECTED, V1,                                                              \
     "{'approval_rejected': {'manifest_root': $R, 'request': $S,"                              \
     "'cause': 'REJECTION_CAUSE_SAFETY'}}", false}
#define GRANT(more)                                                                            \
    {EVENT_ROLE_GRANTED, "principal/nobody", "{'role_granted': {'role': 'author'" more "}}",   \
     false}
#define REVOCATION(more)                                                                       \
    {EVENT_ROLE_REVOKED, "principal/nobody", "{'role_revoked': {'role': 'author'" more "}}",   \
     false}
#define SCOPE(path) ", 'scope': '" path "'"
#define OTHER_ROLE                                                                             \
    {EVENT_ROLE_GRANTED, "principal/nobody", "{'role_granted': {'role': 'deployer'}}", false}
#define SCORE(value)                                                                           \
    {EVENT_EVALUATION_RECORDED, V1,                                                            \
     "{'evaluation_recorded': {'manifest_root': $R, 'suite': 's', 'suite_digest': $H,"         \
     "'report_digest': $H, 'category': 'CATEGORY_SAFETY', 'result': 'RESULT_PASSED',"          \
     "'metrics': [{'name': 'auc', 'value': {'value': " #value "}}]}}", false}
#define NEW_SERVICE                                                                            \
    {EVENT_PRINCIPAL_REGISTERED, SERVICE,                                                      \
     "{'principal_registered': {'kind': 'PRINCIPAL_KIND_SERVICE'}}", false}
#define UPDATE(fields)                                                                         \
    {EVENT_PRINCIPAL_UPDATED, SERVICE, "{'principal_updated': {" fields "}}", false}
#define RESPONSIBLE(name) UPDATE("'responsible': 'principal/" name "'")
#define DELEGATION                                                                             \
    {EVENT_DELEGATION_GRANTED, SERVICE,                                                        \
     "{'delegation_granted': {'scopes': ['model/m'], 'types': ['run.started'],"                \
     "'expires_ms': $E}}", false}
#define INCIDENT                                                                               \
    {EVENT_INCIDENT_OPENED, "incident/i",                                                      \
     "{'incident_opened': {'severity': 'SEVERITY_MEDIUM', 'kind': 'INCIDENT_KIND_HARM'}}",     \
     false}
#define SEVERITY(word)                                                                         \
    {EVENT_INCIDENT_UPDATED, "incident/i",                                                     \
     "{'incident_updated': {'severity': 'SEVERITY_" word "',"                                  \
     "'status': 'INCIDENT_STATUS_INVESTIGATED'}}", false}
#define CLOSING                                                                                \
    {EVENT_INCIDENT_CLOSED, "incident/i",                                                      \
     "{'incident_closed': {'report_digest': $H, 'resolution': 'INCIDENT_RESOLUTION_FIXED'}}",  \
     false}
#define MODEL(fields) {EVENT_MODEL_UPDATED, "model/m", "{'model_updated': {" fields "}}", false}
#define TIER(word)    MODEL("'risk_tier': 'RISK_TIER_" word "'")
#define READING(fields)                                                                        \
    {EVENT_READING_CHANGED, "ledger/" FIXTURE_LEDGER_NAME,                                     \
     "{'reading_changed': {'reading': " fields "}}", false}
#define READERS(hex) READING("'READING_RESTRICTED', 'authorities': '" hex "'")
#define STATUS(word)                                                                           \
    {EVENT_BASE_MODEL_STATUS, "base/b",                                                        \
     "{'base_model_status': {'manifest_root': $R, 'status': 'BASE_STATUS_" word "'}}", false}
#define CORRECTION(subject, field, value)                                                      \
    {EVENT_CORRECTION_RECORDED, subject,                                                       \
     "{'correction_recorded': {'digest': $H, 'field': '" field "',"                            \
     "'" field "': '" value "'}}", true}
#define DATA          {EVENT_DATASET_REGISTERED, "dataset/d", NULL, false}
#define LICENCE(name) CORRECTION("dataset/d", "licence", name)
#define CLASS(word)   CORRECTION("dataset/d", "data_class", "DATA_CLASS_" word)
#define CHECK(name, word)                                                                      \
    {EVENT_ATTESTATION_ATTACHED, "dataset/d",                                                  \
     "{'attestation_attached': {'manifest_root': $R, 'digest': $H, 'verifier': 'v',"           \
     "'kind': 'ATTESTATION_KIND_DATA_QUALITY', 'verdict': 'ATTESTATION_VERDICT_UNSIGNED',"     \
     "'check': '" name "', 'result': 'RESULT_" word "'}}", false}
#define ENVIRONMENT                                                                            \
    {EVENT_ENVIRONMENT_REGISTERED, "environment/e",                                            \
     "{'environment_registered': {'kind': 'ENVIRONMENT_KIND_DEVELOPMENT'}}", false}
#define KIND(word) CORRECTION("environment/e", "kind", "ENVIRONMENT_KIND_" word)
#define ASSESSMENT(word)                                                                       \
    {EVENT_RISK_ASSESSED, V1,                                                                  \
     "{'risk_assessed': {'manifest_root': $R, 'report_digest': $H,"                            \
     "'tier': 'RISK_TIER_" word "', 'substantial_modification': 'ANSWER_NO'}}", false}

static const struct kind {
    struct step restriction;
    struct step undoing;  /* it is denied if it is late */
    struct step harmless; /* it restricts or is about something else, and is never late */
    struct step set_up[3];
} kinds[] = {
    {FAILURE, PASS, .harmless = FAILURE},
    {FAILURE, PASS, .harmless = RESULT(V1, "s", "INCONCLUSIVE")},
    {FAILURE, PASS, .harmless = RESULT(V1, "other", "PASSED")},
    {RETRACTION, PASS, FAILURE, {PASS}},
    {RETRACTION, RESULT(V1, "s", "INCONCLUSIVE"), FAILURE, {PASS}},
    {RETRACTION, PASS, RESULT(V1, "other", "PASSED"), {PASS}},
    {ATTESTATION("FAILED"), ATTESTATION("VERIFIED"), .harmless = ATTESTATION("FAILED")},
    {{EVENT_ATTESTATION_RETRACTED, V1,
      "{'attestation_retracted': {'cause': 'RETRACTION_CAUSE_MISTAKE'}}", true},
     ATTESTATION("VERIFIED"), PASS, {ATTESTATION("VERIFIED")}},
    {WITHDRAWAL, PROMOTION(V1), REQUEST("staging"), {PROMOTION(V1)}},
    {REJECTION, PROMOTION(V1), REQUEST("staging"), {REQUEST("staging")}},
    {REVOCATION(""), GRANT(""), OTHER_ROLE, {GRANT("")}},
    {REVOCATION(""), GRANT(SCOPE("model/m")), OTHER_ROLE, {GRANT("")}},
    {REVOCATION(SCOPE("model")), GRANT(SCOPE(V1)), GRANT(SCOPE("dataset")),
     {GRANT(SCOPE("model"))}},
    {REVOCATION(SCOPE(V1)), GRANT(SCOPE("model/m")), GRANT(SCOPE(V2)), {GRANT(SCOPE(V1))}},
    {REVOCATION(SCOPE("model/m")), GRANT(""), GRANT(SCOPE("model/mm")),
     {GRANT(SCOPE("model/m"))}},
    {GRANT(", 'expires_ms': $E"), GRANT(SCOPE("model/m")), OTHER_ROLE, {GRANT("")}},
    {GRANT(", 'expires_ms': $E"), GRANT(""),
     .harmless = GRANT(", 'expires_ms': 1700003600000")},
    {{EVENT_DELEGATION_REVOKED, SERVICE, "{'delegation_revoked': {'delegation': $S}}", false},
     DELEGATION, UPDATE(""), {NEW_SERVICE, RESPONSIBLE("everyone"), DELEGATION}},
    {SEVERITY("HIGH"), CLOSING, SEVERITY("SERIOUS"), {INCIDENT}},
    {SEVERITY("HIGH"), SEVERITY("MEDIUM"), SEVERITY("HIGH"), {INCIDENT}},
    {RESPONSIBLE("admin"), RESPONSIBLE("everyone"), UPDATE(""), {NEW_SERVICE}},
    {TIER("MEDIUM"), TIER("LOW"), .harmless = TIER("HIGH")},
    {MODEL("'owner': 'principal/admin'"), MODEL("'owner': 'principal/author'"),
     .harmless = TIER("HIGH")},
    {READERS("aabb"), READING("'READING_OPEN'"), .harmless = READERS("aa")},
    {READERS("aabb"), READERS("aabbcc"), .harmless = READERS("aabb")},
    {STATUS("DEPRECATED"), STATUS("ADVISORY"), .harmless = STATUS("DEPRECATED")},
    {LICENCE("cc-by-nc-4.0"), LICENCE("mit"), CLASS("PUBLIC"), {DATA}},
    {CLASS("CONFIDENTIAL"), CLASS("PUBLIC"), CLASS("PERSONAL"), {DATA}},
    {KIND("STAGING"), KIND("TEST"), KIND("PRODUCTION"), {ENVIRONMENT}},
    {ASSESSMENT("MEDIUM"), ASSESSMENT("LOW"), .harmless = ASSESSMENT("HIGH")},
    {CHECK("dbt", "FAILED"), CHECK("dbt", "PASSED"), CHECK("other", "PASSED"), {DATA}},
    {{EVENT_ATTESTATION_RETRACTED, "dataset/d",
      "{'attestation_retracted': {'cause': 'RETRACTION_CAUSE_MISTAKE'}}", true},
     CHECK("dbt", "PASSED"), CHECK("dbt", "FAILED"), {DATA, CHECK("dbt", "PASSED")}},
};

enum { KINDS_OF_LEVEL_8 = 2 }; /* the last rows, whose events level 7 does not have */

/* Pairs in which the first event restricts nothing that the second could undo. */
static const struct kind unrelated[] = {
    {RETRACTION, PASS, .set_up = {FAILURE}},
    {WITHDRAWAL, PROMOTION(V1), .set_up = {REQUEST("staging")}},
    {REJECTION, PROMOTION(V1), .set_up = {REQUEST("production")}},
    {GRANT(""), .undoing = GRANT(SCOPE("model/m"))},
    {GRANT(SCOPE("model/m") ", 'expires_ms': $E"), .undoing = GRANT("")},
    {SEVERITY("LOW"), CLOSING, .set_up = {INCIDENT}},
    {READING("'READING_OPEN'"), .undoing = READERS("aa")},
};
/* clang-format on */

static const struct step pass = PASS, failure = FAILURE, retraction = RETRACTION;

static void open_at(uint32_t level)
{
    stage_run_open_level(&stage, level);
    restricted_ms = run->chain.time_ms + 5000;
}

/* The restriction is recorded some seconds after it was drafted. */
static void restrict_by(const struct kind *kind)
{
    for (size_t i = 0; i < COUNT(kind->set_up) && kind->set_up[i].type != 0; i++) {
        send_step(kind->set_up[i], run->chain.time_ms, 0);
        prepared = sent;
    }
    run->chain.time_ms = restricted_ms + 5000;
    send_step(kind->restriction, restricted_ms, 0);
}

START_TEST(late_is_denied_and_equal_passes)
{
    open_at(8);
    restrict_by(&kinds[_i]);
    send_step(kinds[_i].undoing, restricted_ms - 1, RULE_LATE_EVENT);
    send_step(kinds[_i].undoing, 0, RULE_LATE_EVENT);
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ledger_run_restart(run);
    send_step(kinds[_i].undoing, restricted_ms - 1, RULE_LATE_EVENT);
    send_step(kinds[_i].undoing, restricted_ms, 0);
    ledger_run_audit(run);
}
END_TEST

START_TEST(later_passes)
{
    open_at(8);
    restrict_by(&kinds[_i]);
    send_step(kinds[_i].undoing, restricted_ms + 1, 0);
}
END_TEST

/* Such an event does not lower the mark either. */
START_TEST(restriction_is_never_late)
{
    const struct kind *kind = &kinds[_i];

    open_at(8);
    restrict_by(kind);
    send_step(kind->harmless, restricted_ms - 2, 0);
    if (kind->undoing.type != EVENT_DELEGATION_GRANTED) /* its giver is no longer responsible */
        send_step(kind->undoing, restricted_ms - 1, RULE_LATE_EVENT);
}
END_TEST

START_TEST(level_7_is_unchanged)
{
    open_at(7);
    restrict_by(&kinds[_i]);
    send_step(kinds[_i].undoing, restricted_ms - 1, 0);
}
END_TEST

START_TEST(nothing_to_undo)
{
    open_at(8);
    restrict_by(&unrelated[_i]);
    send_step(unrelated[_i].undoing, restricted_ms - 1, 0);
}
END_TEST

/* ---- marks ---- */

START_TEST(mark_is_not_later_than_its_record)
{
    open_at(8);
    run->chain.time_ms = restricted_ms;
    send_step(failure, _i == 0 ? 0 : restricted_ms + 3600000, 0);
    const uint64_t recorded_ms = run->result.time_ms;

    send_step(pass, recorded_ms - 1, RULE_LATE_EVENT);
    send_step(pass, recorded_ms, 0);
}
END_TEST

START_TEST(mark_survives_retraction_and_compromise)
{
    open_at(8);
    restrict_by(&kinds[0]);
    const uint64_t index = run->result.events[0].index;

    prepared = sent;
    send_step(retraction, restricted_ms + 1, 0);
    send_step(pass, restricted_ms - 1, RULE_LATE_EVENT);
    trust_run(run, FIXTURE_ADMIN, FIXTURE_PEOPLE,
              trust_run_compromised(run, FIXTURE_EVERYONE, FIXTURE_EVERYONE, index), 0);
    struct fixture_spec spec = spec_of(pass);

    spec.who = FIXTURE_EVALUATOR;
    send_spec(spec, restricted_ms - 1, RULE_LATE_EVENT);
}
END_TEST

enum relation { COPY, DERIVED, UNRELATED, RELATIONS };

static void register_second(enum relation relation)
{
    const struct tally_hash root = fixture_hash(relation == COPY ? 1 : 9);
    const struct event_ref refs[] = {{REL_BASE, stage.base}, {REL_MERGES, stage.version}};

    send_spec((struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                    .who = FIXTURE_AUTHOR,
                                    .subject = V2,
                                    .manifest_root = &root,
                                    .refs = refs,
                                    .refs_count = relation == DERIVED ? 2 : 1},
              run->chain.time_ms, 0);
}

/* The second version is registered after the failure. */
START_TEST(failure_follows_weights)
{
    open_at(8);
    restrict_by(&kinds[0]);
    register_second((enum relation)_i);
    send_step((struct step)RESULT(V2, "s", "PASSED"), restricted_ms - 1,
              _i == UNRELATED ? 0 : RULE_LATE_EVENT);
}
END_TEST

/* A derived version is stopped only if the retracted pass had cleared a failure. */
START_TEST(retraction_follows_weights)
{
    const enum relation relation = (enum relation)(_i % RELATIONS);
    const bool had_failed = _i >= RELATIONS;
    const bool is_late = relation == COPY || (relation == DERIVED && had_failed);

    open_at(8);
    register_second(relation);
    if (had_failed) send_step(failure, run->chain.time_ms, 0);
    restrict_by(&(struct kind){RETRACTION, .set_up = {PASS}});
    send_step((struct step)RESULT(V2, "s", "PASSED"), restricted_ms - 1,
              is_late ? RULE_LATE_EVENT : 0);
}
END_TEST

/* Newer passes have replaced the retracted one in its list. */
START_TEST(retraction_of_a_dropped_result)
{
    open_at(8);
    send_step(pass, run->chain.time_ms, 0);
    prepared = sent;
    for (int i = 0; i < 4; i++) send_step(pass, run->chain.time_ms, 0);
    restrict_by(&(struct kind){.restriction = RETRACTION});
    send_step(pass, restricted_ms - 1, RULE_LATE_EVENT);
}
END_TEST

START_TEST(withdrawal_covers_copies)
{
    open_at(8);
    register_second((enum relation)_i);
    restrict_by(&(struct kind){WITHDRAWAL, .set_up = {PROMOTION(V1)}});
    send_step((struct step)PROMOTION(V2), restricted_ms - 1, _i == COPY ? RULE_LATE_EVENT : 0);
}
END_TEST

/* ---- key compromises ---- */

static void send_as_evaluator(struct step step, uint64_t claimed_ms, uint16_t rule)
{
    struct fixture_spec spec = spec_of(step);

    spec.who = FIXTURE_EVALUATOR;
    send_spec(spec, claimed_ms, rule);
}

/* Declare the evaluator's key compromised since this record. Returns a time before the mark. */
static uint64_t declare_compromise(uint64_t since)
{
    struct fixture_spec spec =
        trust_run_compromised(run, FIXTURE_EVALUATOR, FIXTURE_EVALUATOR, since);

    spec.who = FIXTURE_EVERYONE;
    run->chain.time_ms = restricted_ms + 5000;
    send_spec(spec, restricted_ms, 0);
    return restricted_ms - 1;
}

/* The evaluator recorded the `restriction`, which the declaration cancels. */
static const struct kind compromised[] = {
    {PASS, PASS, .harmless = RESULT(V1, "other", "PASSED")},
    {PASS, PASS, .harmless = RESULT(V1, "s", "FAILED")},
    {ATTESTATION("VERIFIED"), ATTESTATION("VERIFIED"), .harmless = PASS},
    {CHECK("dbt", "PASSED"), CHECK("gx", "PASSED"), CHECK("other", "FAILED"), {DATA}},
    {RETRACTION, PASS, RESULT(V1, "other", "PASSED"), {FAILURE}},
    {{EVENT_ATTESTATION_RETRACTED, "dataset/d",
      "{'attestation_retracted': {'cause': 'RETRACTION_CAUSE_MISTAKE'}}", true},
     CHECK("dbt", "PASSED"),
     CHECK("other", "PASSED"),
     {DATA, CHECK("dbt", "FAILED")}},
};

START_TEST(compromised_result_is_not_replaced)
{
    const struct kind *kind = &compromised[_i];

    open_at(8);
    for (size_t i = 0; i < COUNT(kind->set_up) && kind->set_up[i].type != 0; i++) {
        if (kind->set_up[i].payload == NULL)
            send_step(kind->set_up[i], run->chain.time_ms, 0);
        else
            send_as_evaluator(kind->set_up[i], run->chain.time_ms, 0);
        prepared = sent;
    }
    send_as_evaluator(kind->restriction, run->chain.time_ms, 0);
    const uint64_t early_ms = declare_compromise(run->result.events[0].index);

    send_step(kind->undoing, early_ms, RULE_LATE_EVENT);
    send_step(kind->harmless, early_ms, 0);
    send_step(kind->undoing, restricted_ms, 0);
    ledger_run_audit(run);
}
END_TEST

/* The results precede the compromise, and a job's failure and its repeated pass follow it. */
START_TEST(unrelated_compromise_denies_nothing)
{
    open_at(8);
    send_step((struct step)DATA, run->chain.time_ms, 0);
    send_as_evaluator(pass, run->chain.time_ms, 0);
    send_as_evaluator((struct step)CHECK("dbt", "PASSED"), run->chain.time_ms, 0);
    const uint64_t early_ms = declare_compromise(run->result.events[0].index + 1);

    send_step(failure, early_ms, 0);
    send_step(pass, early_ms, 0);
    send_step((struct step)CHECK("dbt", "FAILED"), early_ms, 0);
    send_step((struct step)CHECK("dbt", "PASSED"), early_ms, 0);
}
END_TEST

/* ---- misses that are no failures ---- */

/* Any score of 70 or more is a pass, because it is enough for staging. */
static void open_with_limit(const char *production_limit)
{
    static const char format[] =
        "name: test\n"
        "roles: [admin, approver, author, deployer, evaluator]\n"
        "environments: [production, staging]\n"
        "rules:\n"
        "  - {id: 1200, permit: anybody}\n"
        "  - {id: 1300, require: fair, events: [stage.transitioned], environments: [staging],\n"
        "     clauses: [{evidence: {kind: safety, metrics: [{name: auc, at_least: 70}]}}]}\n"
        "  - {id: 1301, require: good, events: [stage.transitioned],\n"
        "     environments: [production],\n"
        "     clauses: [{evidence: {kind: safety, metrics: [{name: auc, %s}]}}]}\n";

    open_at(8);
    const struct bytes policy =
        policy_run_compile(run, fixture_payload(&run->fixture, format, production_limit));

    policy_run_publish(run, 2, policy, &stage.policy);
    stage.policy = policy;
}

START_TEST(miss_of_a_stricter_environment)
{
    open_with_limit(_i == 0 ? "at_least: 80" : "max_drop: 1");
    restrict_by(&(struct kind){.restriction = SCORE(75)});
    send_step((struct step)SCORE(85), restricted_ms - 1, RULE_LATE_EVENT);
    send_step((struct step)SCORE(75), restricted_ms - 1, 0);
    send_step((struct step)SCORE(72), restricted_ms - 1, 0);
    send_step((struct step)SCORE(85), restricted_ms, 0);
    ledger_run_audit(run);
}
END_TEST

/* Another evaluator's pass has overtaken a job's miss and its two repetitions. */
START_TEST(only_a_newer_miss_denies)
{
    open_with_limit("at_least: 80");
    restrict_by(&(struct kind){.restriction = SCORE(82)});
    send_step((struct step)SCORE(75), restricted_ms - 3, 0);
    send_step((struct step)SCORE(78), restricted_ms - 4, 0);
    send_step((struct step)SCORE(85), restricted_ms - 2, 0);
}
END_TEST

/* ---- policies and the upgrade ---- */

static void publish(uint64_t version, uint64_t delay_ms, uint64_t claimed_ms, uint16_t rule)
{
    struct fixture_spec spec = policy_run_spec(run, version, stage.policy, &stage.policy);

    spec.who = FIXTURE_EVERYONE;
    spec.delay_ms = delay_ms;
    send_spec(spec, claimed_ms, rule);
}

/* The delayed policy is published at level 7 or 8. */
START_TEST(cancellation_after_the_policy_took_effect)
{
    open_at((uint32_t)_i);
    publish(2, 60000, run->chain.time_ms, 0);
    const uint64_t effective_ms = run->result.time_ms + 60000;

    if (_i == 7) policy_run_upgrade(run, 8);
    run->chain.time_ms = effective_ms + 5000;
    publish(3, 0, effective_ms - 1, RULE_LATE_EVENT);
    publish(3, 0, effective_ms, 0);
}
END_TEST

/* Neither a pending policy, a replaced one, nor one without a delay leaves a mark. */
START_TEST(policies_without_a_mark)
{
    open_at(8);
    const uint64_t drafted_ms = run->chain.time_ms - 1;

    publish(2, 60000, drafted_ms, 0);
    publish(3, 0, drafted_ms, 0);
    run->chain.time_ms += 120000;
    publish(4, 0, drafted_ms, 0);
}
END_TEST

/* The rows up to the rejection are about results and approvals. */
enum { KINDS_WITH_FINDINGS = 9 };

START_TEST(upgrade_is_the_mark_of_older_stops)
{
    open_at(7);
    restrict_by(&kinds[_i]);
    run->chain.time_ms += 5000;
    policy_run_upgrade(run, 8);
    const uint64_t upgraded_ms = run->result.time_ms;

    send_step(kinds[_i].undoing, upgraded_ms - 1, RULE_LATE_EVENT);
    send_step(kinds[_i].harmless, restricted_ms - 1, 0);
    send_step(kinds[_i].undoing, upgraded_ms, 0);
}
END_TEST

START_TEST(dry_run_gives_both_times)
{
    struct ledger_event_result result;
    bool is_precondition = true;

    open_at(8);
    restricted_ms = FIXTURE_TIME_MS + 100000;
    restrict_by(&kinds[0]);
    const uint64_t index = run->result.events[0].index, claimed_ms = restricted_ms - 250;
    const struct fixture_spec spec = spec_of(pass);

    run->fixture.claimed_time_ms = &claimed_ms;
    const struct bytes event = fixture_event(&run->fixture, &spec);

    run->fixture.claimed_time_ms = NULL;
    ck_assert_int_eq(ledger_ask(run->store, event, run->chain.time_ms, NULL, run->fixture.arena,
                                &result, &is_precondition, NULL),
                     TALLY_OK);
    ck_assert(!result.allowed && !is_precondition);
    ck_assert_uint_eq(result.late_claimed_time_ms, claimed_ms);
    ck_assert_uint_eq(result.late_restriction_time_ms, restricted_ms);
    ck_assert_uint_eq(result.late_restriction_index, index);
    ck_assert_str_eq(
        result.why,
        fixture_payload(&run->fixture,
                        "the event was drafted at 2023-11-14T22:14:59.750Z, before "
                        "the failure at 2023-11-14T22:15:00.000Z (record %u), which "
                        "it could undo",
                        index));
}
END_TEST

/* ---- restrictions that name a head ---- */

/* clang-format off */
#define STOP(type, name, cause)                                                                \
    {type, V1, "{'" name "': {'manifest_root': $R, 'cause': '" cause "'}}", false}
static const struct step promotion = PROMOTION(V1);
static const struct step quarantine =
    STOP(EVENT_VERSION_QUARANTINED, "version_quarantined", "QUARANTINE_CAUSE_SAFETY");
static const struct step endings[] = {
    STOP(EVENT_VERSION_REVOKED, "version_revoked", "END_CAUSE_AGE"),
    STOP(EVENT_VERSION_RETIRED, "version_retired", "END_CAUSE_AGE"),
};
/* clang-format on */

static void send_with_head(struct step step, struct tally_hash head, uint16_t rule)
{
    struct fixture_spec spec = spec_of(step);

    spec.expected_head = &head;
    send_spec(spec, run->chain.time_ms, rule);
}

static struct tally_hash head_of(const char *path)
{
    struct subject_state subject;

    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_read_subject(run->store, path, &subject, NULL), TALLY_OK);
    return subject.head;
}

START_TEST(overtaken_ending_is_allowed)
{
    const uint32_t level = _i < (int)COUNT(endings) ? 8 : 7;

    open_at(level);
    const struct tally_hash head = head_of(V1);

    send_step(promotion, run->chain.time_ms, 0);
    send_step(quarantine, run->chain.time_ms, 0);
    send_with_head(endings[(size_t)_i % COUNT(endings)], head,
                   level == 8 ? 0 : RULE_HEAD_MISMATCH);
    ledger_run_audit(run);
}
END_TEST

START_TEST(ending_needs_a_head_of_its_version)
{
    open_at(8);
    const struct tally_hash head = head_of(V1);

    send_step(pass, run->chain.time_ms, 0);
    send_with_head(endings[_i], sent, RULE_HEAD_MISMATCH);
    send_with_head(endings[_i], sent, RULE_HEAD_MISMATCH); /* names that denied event */
    send_with_head(endings[_i], head_of("model/m"), RULE_HEAD_MISMATCH);
    send_with_head(endings[_i], fixture_hash(78), RULE_HEAD_MISMATCH);
    send_with_head(endings[_i], head, 0);
}
END_TEST

START_TEST(overtaken_promotion_is_denied)
{
    static const struct step withdrawal = WITHDRAWAL;

    open_at(8);
    const struct tally_hash head = head_of(V1);

    send_step(promotion, run->chain.time_ms, 0);
    prepared = sent;
    send_step(withdrawal, run->chain.time_ms, 0);
    send_with_head(promotion, head, RULE_HEAD_MISMATCH);
}
END_TEST

/* The record does not show whether the type accepts an earlier head. */
START_TEST(truncated_overtaken_ending_passes_the_audit)
{
    open_at(8);
    const struct tally_hash head = head_of(V1);

    send_step(quarantine, run->chain.time_ms, 0);
    struct fixture_spec spec = spec_of(endings[0]);

    spec.expected_head = &head;
    spec.who = FIXTURE_NOBODY;
    spec.padding = 6000;
    const struct ledger_event_result *result =
        policy_run_event(run, spec, (const enum fixture_who[]){FIXTURE_PEOPLE}, &sent);

    ck_assert_uint_gt(result->failed_rules_count, 0);
    for (uint16_t i = 0; i < result->failed_rules_count; i++)
        ck_assert_uint_ne(result->failed_rules[i], RULE_HEAD_MISMATCH);
    ledger_run_audit(run);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger_late");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, NULL, teardown);
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, late_is_denied_and_equal_passes, 0, COUNT(kinds));
    tcase_add_loop_test(tc, later_passes, 0, COUNT(kinds));
    tcase_add_loop_test(tc, restriction_is_never_late, 0, COUNT(kinds));
    tcase_add_loop_test(tc, level_7_is_unchanged, 0, COUNT(kinds) - KINDS_OF_LEVEL_8);
    tcase_add_loop_test(tc, nothing_to_undo, 0, COUNT(unrelated));
    tcase_add_loop_test(tc, mark_is_not_later_than_its_record, 0, 2);
    tcase_add_test(tc, mark_survives_retraction_and_compromise);
    tcase_add_loop_test(tc, failure_follows_weights, 0, RELATIONS);
    tcase_add_loop_test(tc, retraction_follows_weights, 0, 2 * RELATIONS);
    tcase_add_test(tc, retraction_of_a_dropped_result);
    tcase_add_loop_test(tc, withdrawal_covers_copies, 0, RELATIONS);
    tcase_add_loop_test(tc, compromised_result_is_not_replaced, 0, COUNT(compromised));
    tcase_add_test(tc, unrelated_compromise_denies_nothing);
    tcase_add_loop_test(tc, miss_of_a_stricter_environment, 0, 2);
    tcase_add_test(tc, only_a_newer_miss_denies);
    tcase_add_loop_test(tc, cancellation_after_the_policy_took_effect, 7, 8 + 1);
    tcase_add_test(tc, policies_without_a_mark);
    tcase_add_loop_test(tc, upgrade_is_the_mark_of_older_stops, 0, KINDS_WITH_FINDINGS);
    tcase_add_test(tc, dry_run_gives_both_times);
    tcase_add_loop_test(tc, overtaken_ending_is_allowed, 0, 2 * COUNT(endings));
    tcase_add_loop_test(tc, ending_needs_a_head_of_its_version, 0, COUNT(endings));
    tcase_add_test(tc, overtaken_promotion_is_denied);
    tcase_add_test(tc, truncated_overtaken_ending_passes_the_audit);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
