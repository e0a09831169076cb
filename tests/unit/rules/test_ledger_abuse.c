/* What somebody would try who is on the ledger and wants more than the rules give: a second
 * name for the same bytes, a service in front, a colleague who may not help any more. */
#include <check.h>
#include <stdio.h>

#include "governance/policy/policy.h"
#include "governance/rule_table/rules.h"
#include "ledger/ledger.h"
#include "support/check_main.h"
#include "support/ledger/stage_run.h"
#include "support/ledger/trust_run.h"

#define VERSION "model/m/version/1"
#define ROBOT   "principal/stranger"

static struct stage_run run;
static struct tally_hash root; /* of VERSION */

static void setup(void)
{
    stage_run_open(&run);
    root = fixture_hash(1);
}

static void teardown(void)
{
    stage_run_close(&run);
}

/* Another policy with these rules, in place of the one that stage_run has. */
static void govern(const char *rules)
{
    const struct bytes first = run.policy;
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "name: test\nroles: [admin, approver, author, deployer, evaluator]\n"
             "environments: [production, staging]\nrules:\n"
             "  - id: 1200\n    permit: anybody\n%s",
             rules);
    run.policy = policy_run_compile(&run.run, yaml);
    policy_run_publish(&run.run, 2, run.policy, &first);
}

/* The event, signed by its actor and in this sense by another one. */
static uint16_t append_with(struct fixture_spec spec, enum fixture_who other, uint8_t meaning,
                            struct tally_hash *ret_hash)
{
    const enum fixture_who who[] = {spec.who, other};
    const uint8_t meanings[] = {event_actor_meaning(spec.type), meaning};
    struct event_signer signers[2];
    struct bytes event, batch;

    for (int i = 0; i < 2; i++) {
        fixture_key_id(&run.run.fixture, who[i], &signers[i].key_id);
        signers[i].meaning = meanings[i];
    }
    spec.signers = signers;
    spec.signers_count = 2;
    event = fixture_event(&run.run.fixture, &spec);
    batch = fixture_batch_of(&run.run.fixture, who, meanings, 2, &event, 1);
    if (ret_hash != NULL) *ret_hash = fixture_event_hash(event);
    ledger_run_batches(&run.run, &batch, 1, false);
    ck_assert_uint_eq(run.run.result.events_count, 1);
    ck_assert_int_eq(run.run.result.events[0].outcome, LEDGER_RECORDED);
    return run.run.result.events[0].allowed ? 0 : run.run.result.events[0].failed_rules[0];
}

/* A service with a key and a role. Nobody is said to answer for it. */
static void add_robot(const char *role)
{
    const enum fixture_who robot = FIXTURE_STRANGER, nobody = FIXTURE_PEOPLE;
    struct fixture_spec spec = trust_run_register(robot);

    spec.kind = POLICY_ACTOR_SERVICE;
    trust_run(&run.run, FIXTURE_ADMIN, nobody, spec, 0);
    trust_run(&run.run, FIXTURE_ADMIN, nobody, trust_run_enroll(&run.run, robot, robot), 0);
    trust_run(&run.run, FIXTURE_ADMIN, nobody, trust_run_grant(robot, role), 0);
}

/* Does it get to production when `who` approves it? */
static uint16_t approved_by(enum fixture_who who, struct stage_step step,
                            const struct tally_hash *request)
{
    struct tally_hash asked, approval;

    step.who = FIXTURE_AUTHOR;
    if (request == NULL) ck_assert_uint_eq(stage_run_request(&run, step, &asked), 0);
    step.request = request == NULL ? &asked : request;
    step.who = who;
    ck_assert_uint_eq(stage_run_approve(&run, step, &approval), 0);
    step.who = FIXTURE_APPROVER;
    step.approvals[0] = &approval;
    return stage_run_promote(&run, step, NULL);
}

/* ---- a service in front ---- */

/* Who answers for what a service registers is its author, and cannot approve it. */
START_TEST(author_behind_a_service)
{
    const struct tally_hash bytes = fixture_hash(21);
    const struct stage_step step = {.version = "model/m/version/2", .root = &bytes};
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .who = FIXTURE_STRANGER,
                                      .subject = step.version,
                                      .base = &run.base,
                                      .manifest_root = &bytes};

    add_robot("author");
    ck_assert_uint_eq(append_with(spec, FIXTURE_EVERYONE, MEANING_RESPONSIBILITY, NULL), 0);
    ck_assert_uint_eq(approved_by(FIXTURE_EVERYONE, step, NULL), STAGE_NOT_APPROVED_RULE);
    ck_assert_uint_eq(approved_by(FIXTURE_APPROVER, step, NULL), 0);
}
END_TEST

/* The same of who asks for it. */
START_TEST(requester_behind_a_service)
{
    struct tally_hash request, digest;
    char payload[1024], hex[2][65];
    const struct fixture_spec spec = {.type = EVENT_APPROVAL_REQUESTED,
                                      .who = FIXTURE_STRANGER,
                                      .subject = VERSION,
                                      .payload = payload};

    policy_digest(run.policy, &digest);
    bytes_hex(root.bytes, 32, hex[0]);
    bytes_hex(digest.bytes, 32, hex[1]);
    snprintf(payload, sizeof payload,
             "{\"approval_requested\": {\"environment\": \"production\", \"manifest_root\": "
             "\"%s\", \"policy_digest\": \"%s\", \"from_stage\": \"registered\", "
             "\"to_stage\": \"approved\"}}",
             hex[0], hex[1]);
    add_robot("author");
    ck_assert_uint_eq(append_with(spec, FIXTURE_EVERYONE, MEANING_RESPONSIBILITY, &request), 0);
    ck_assert_uint_eq(approved_by(FIXTURE_EVERYONE, (struct stage_step){0}, &request),
                      STAGE_NOT_APPROVED_RULE);
}
END_TEST

/* Who opened an emergency does not judge it through somebody else. */
START_TEST(review_of_oneself)
{
    struct tally_hash opening;
    char payload[512], hex[65];
    const struct fixture_spec incident = {
        .type = EVENT_INCIDENT_OPENED, .who = FIXTURE_EVERYONE, .subject = "incident/2026-17"};
    struct fixture_spec review = {.type = EVENT_BREAKGLASS_REVIEWED,
                                  .who = FIXTURE_STRANGER,
                                  .subject = incident.subject,
                                  .payload = payload};

    add_robot("auditor");
    policy_run_expect(&run.run, incident, NULL, NULL);
    ck_assert_uint_eq(
        stage_run_append(&run, EVENT_BREAKGLASS_OPENED, FIXTURE_APPROVER, incident.subject,
                         &opening,
                         "{\"breakglass_opened\": {\"environment\": \"production\", "
                         "\"actions\": [\"BREAKGLASS_ACTION_QUARANTINE\"], \"expires_ms\": %u, "
                         "\"uses_max\": 2, \"review_due_ms\": %u}}",
                         run.run.chain.time_ms + 10, run.run.chain.time_ms + 5000),
        0);
    run.run.chain.time_ms += 10;
    bytes_hex(opening.bytes, 32, hex);
    snprintf(payload, sizeof payload,
             "{\"breakglass_reviewed\": {\"opening\": \"%s\", \"finding\": "
             "\"FINDING_JUSTIFIED\", \"report_digest\": \"%s\"}}",
             hex, hex);
    ck_assert_uint_eq(append_with(review, FIXTURE_APPROVER, MEANING_RESPONSIBILITY, NULL),
                      RULE_PARTICIPANT);
    review.on_behalf_of = "principal/approver";
    ck_assert_uint_eq(append_with(review, FIXTURE_APPROVER, MEANING_RESPONSIBILITY, NULL),
                      RULE_PARTICIPANT);
    review.on_behalf_of = NULL;
    ck_assert_uint_eq(append_with(review, FIXTURE_EVERYONE, MEANING_RESPONSIBILITY, NULL), 0);
}
END_TEST

/* ---- one person in two places ---- */

#define BY_OTHERS                                                                              \
    "  - id: 1300\n    require: approved\n    events: [stage.transitioned]\n    clauses:\n"    \
    "      - approvals: {role: [approver], count: 1, exclude: [evaluator]}\n"                  \
    "      - evidence: {kind: safety, exclude_author: true}\n"

/* Whose result lets it through is its evaluator, whatever the request lists. */
START_TEST(evaluator_approves)
{
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED,
                                      .who = FIXTURE_EVERYONE};

    govern(BY_OTHERS);
    policy_run_expect(&run.run, spec, NULL, NULL);
    ck_assert_uint_eq(approved_by(FIXTURE_EVERYONE, (struct stage_step){0}, NULL), 1300);
    ck_assert_uint_eq(approved_by(FIXTURE_APPROVER, (struct stage_step){0}, NULL), 0);
}
END_TEST

/* An author who has a service evaluate is still the author. */
START_TEST(author_evaluates)
{
    const struct fixture_spec spec = {.type = EVENT_EVALUATION_RECORDED,
                                      .who = FIXTURE_STRANGER};

    govern(BY_OTHERS);
    add_robot("evaluator");
    ck_assert_uint_eq(append_with(spec, FIXTURE_AUTHOR, MEANING_RESPONSIBILITY, NULL), 0);
    ck_assert_uint_eq(approved_by(FIXTURE_APPROVER, (struct stage_step){0}, NULL), 1300);
    ck_assert_uint_eq(append_with(spec, FIXTURE_EVALUATOR, MEANING_RESPONSIBILITY, NULL), 0);
    ck_assert_uint_eq(approved_by(FIXTURE_APPROVER, (struct stage_step){0}, NULL), 0);
}
END_TEST

/* What is final takes two persons who may act, and mean it. */
START_TEST(suspended_second)
{
    char payload[256], hex[65];
    struct fixture_spec revoke = {.type = EVENT_VERSION_REVOKED,
                                  .who = FIXTURE_EVERYONE,
                                  .subject = VERSION,
                                  .payload = payload,
                                  .expected_head = &run.version};

    bytes_hex(root.bytes, sizeof root.bytes, hex);
    snprintf(payload, sizeof payload,
             "{\"version_revoked\": {\"manifest_root\": \"%s\", \"cause\": "
             "\"END_CAUSE_SAFETY\"}}",
             hex);
    ck_assert_uint_eq(append_with(revoke, FIXTURE_APPROVER, MEANING_WITNESS, NULL),
                      RULE_TWO_PERSONS);
    trust_run(&run.run, FIXTURE_ADMIN, FIXTURE_PEOPLE, trust_run_suspend(FIXTURE_APPROVER), 0);
    ck_assert_uint_eq(append_with(revoke, FIXTURE_APPROVER, MEANING_APPROVE, NULL),
                      RULE_TWO_PERSONS);
    ck_assert_uint_eq(append_with(revoke, FIXTURE_EVALUATOR, MEANING_APPROVE, NULL), 0);
}
END_TEST

/* One approver cannot take all places of a request: the newest word of each counts. */
START_TEST(many_approvals)
{
    struct tally_hash request, first, last;
    const struct stage_step by = {.who = FIXTURE_APPROVER, .request = &request};
    const struct stage_step move = {
        .who = FIXTURE_EVERYONE, .request = &request, .approvals = {&first}};

    ck_assert_uint_eq(
        stage_run_request(&run, (struct stage_step){.who = FIXTURE_AUTHOR}, &request), 0);
    ck_assert_uint_eq(stage_run_approve(&run, by, &first), 0);
    for (int i = 0; i < 40; i++) ck_assert_uint_eq(stage_run_approve(&run, by, &last), 0);
    if (_i == 1) {
        ck_assert_uint_eq(
            stage_run_append(&run, EVENT_APPROVAL_WITHDRAWN, FIXTURE_APPROVER, VERSION, NULL,
                             "{\"approval_withdrawn\": {\"withdrawn\": \"%H\"}}", &last),
            0);
    }
    ck_assert_uint_eq(stage_run_promote(&run, move, NULL), _i == 1 ? RULE_APPROVAL_ABSENT : 0);
}
END_TEST

/* ---- a second name ---- */

static struct tally_hash add_base(uint64_t number)
{
    const struct tally_hash weights = fixture_hash(number);
    const struct fixture_spec spec = {.type = EVENT_BASE_MODEL_REGISTERED,
                                      .who = FIXTURE_AUTHOR,
                                      .subject = "base/other",
                                      .manifest_root = &weights};
    struct tally_hash hash;

    ck_assert(ledger_run_event(&run.run, &spec, &hash)->allowed);
    return hash;
}

static void revoke_base(uint64_t number)
{
    const struct tally_hash weights = fixture_hash(number);
    char payload[256], hex[65];
    const struct fixture_spec spec = {.type = EVENT_BASE_MODEL_STATUS,
                                      .who = FIXTURE_EVERYONE,
                                      .subject = "base/other",
                                      .payload = payload};

    bytes_hex(weights.bytes, sizeof weights.bytes, hex);
    snprintf(payload, sizeof payload,
             "{\"base_model_status\": {\"status\": \"BASE_STATUS_REVOKED\", "
             "\"manifest_root\": \"%s\"}}",
             hex);
    ck_assert_uint_eq(append_with(spec, FIXTURE_APPROVER, MEANING_APPROVE, NULL), 0);
}

static struct tally_hash add_data(const struct tally_hash *bytes)
{
    const struct fixture_spec spec = {
        .type = EVENT_DATASET_REGISTERED, .who = FIXTURE_AUTHOR, .manifest_root = bytes};
    struct tally_hash hash;

    ck_assert(ledger_run_event(&run.run, &spec, &hash)->allowed);
    return hash;
}

/* model/m/version/2, bytes fixture_hash(21), built on base/other; `data` is named before it. */
static struct stage_step add_version(const struct tally_hash *base,
                                     const struct tally_hash *data)
{
    static struct tally_hash bytes;
    const struct event_ref ref = {REL_TRAINED_ON, *(data != NULL ? data : base)};
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .who = FIXTURE_AUTHOR,
                                      .subject = "model/m/version/2",
                                      .base = base,
                                      .base_subject = "base/other",
                                      .manifest_root = &bytes,
                                      .refs = &ref,
                                      .refs_count = data != NULL ? 1 : 0};

    bytes = fixture_hash(21);
    ck_assert(ledger_run_event(&run.run, &spec, NULL)->allowed);
    return (struct stage_step){.version = spec.subject, .root = &bytes};
}

/* A base that is called a data set, too, is a base. */
START_TEST(base_as_data)
{
    const struct tally_hash weights = fixture_hash(41), base = add_base(41);
    const struct tally_hash data = add_data(&weights);
    const struct stage_step step = add_version(&base, &data);

    revoke_base(41);
    ck_assert_uint_eq(stage_run_request(&run, step, NULL), RULE_BYTES_TAINTED);
}
END_TEST

static uint16_t quarantine(enum event_type type, const char *subject,
                           struct tally_hash *ret_hash)
{
    const char *name =
        type == EVENT_DATASET_QUARANTINED ? "dataset_quarantined" : "version_quarantined";

    return stage_run_append(&run, type, FIXTURE_EVERYONE, subject, ret_hash,
                            "{\"%s\": {\"manifest_root\": \"%H\", \"cause\": "
                            "\"QUARANTINE_CAUSE_SAFETY\"}}",
                            name, &root);
}

static uint16_t release(enum event_type type, const char *subject,
                        const struct tally_hash *begun)
{
    const char *name = type == EVENT_DATASET_RELEASED ? "dataset_released" : "version_released";

    return stage_run_append(&run, type, FIXTURE_AUTHOR, subject, NULL,
                            "{\"%s\": {\"manifest_root\": \"%H\", \"quarantine\": \"%H\", "
                            "\"report_digest\": \"%H\"}}",
                            name, &root, begun, &root);
}

/* Who may release a data set does not release a version by it, nor begin a quarantine that
 * keeps others from theirs. */
START_TEST(version_as_data)
{
    struct tally_hash mine, theirs;

    (void)add_data(&root);
    ck_assert_uint_eq(quarantine(EVENT_DATASET_QUARANTINED, "dataset/d", &mine), 0);
    ck_assert_uint_eq(quarantine(EVENT_VERSION_QUARANTINED, VERSION, &theirs), 0);
    ck_assert_uint_eq(quarantine(EVENT_VERSION_QUARANTINED, VERSION, NULL),
                      RULE_BYTES_QUARANTINED);
    ck_assert_uint_eq(release(EVENT_DATASET_RELEASED, "dataset/d", &theirs),
                      RULE_QUARANTINE_OTHER);
    ck_assert_uint_eq(release(EVENT_DATASET_RELEASED, "dataset/d", &mine), 0);
    ck_assert_uint_eq(stage_run_request(&run, (struct stage_step){.who = FIXTURE_AUTHOR}, NULL),
                      RULE_BYTES_QUARANTINED);
    ck_assert_uint_eq(release(EVENT_VERSION_RELEASED, VERSION, &theirs), 0);
    ck_assert_uint_eq(stage_run_request(&run, (struct stage_step){.who = FIXTURE_AUTHOR}, NULL),
                      0);
}
END_TEST

/* Who may judge one base does not take back what was said of its bytes under another name. */
START_TEST(deprecated_elsewhere)
{
    const struct tally_hash weights = fixture_hash(STAGE_BASE_BYTES), bytes = fixture_hash(21);
    const struct tally_hash other = add_base(STAGE_BASE_BYTES);
    const char *status =
        "{\"base_model_status\": {\"status\": \"BASE_STATUS_%s\", \"manifest_root\": \"%H\"}}";
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .who = FIXTURE_AUTHOR,
                                      .subject = "model/m/version/2",
                                      .base = &other,
                                      .base_subject = "base/other",
                                      .manifest_root = &bytes};
#define STATUS(base, word)                                                                     \
    ck_assert_uint_eq(stage_run_append(&run, EVENT_BASE_MODEL_STATUS, FIXTURE_EVERYONE, base,  \
                                       NULL, status, word, &weights),                          \
                      0)

    STATUS("base/b", "DEPRECATED");
    STATUS("base/other", "DEPRECATED");
    STATUS("base/other", "ADVISORY");
    policy_run_expect(&run.run, spec, NULL, (const uint16_t[]){RULE_BASE_DEPRECATED, 0});
    STATUS("base/b", "ADVISORY");
    policy_run_expect(&run.run, spec, NULL, NULL);
#undef STATUS
}
END_TEST

/* What a run put out keeps what it is built on, also when nobody names the run. */
START_TEST(output_without_its_run)
{
    const struct tally_hash bytes = fixture_hash(21), base = add_base(41);
    const struct event_ref ref = {REL_BASE, base};
    const struct fixture_spec began = {.type = EVENT_RUN_STARTED,
                                       .who = FIXTURE_AUTHOR,
                                       .subject = "model/m/run/r",
                                       .refs = &ref,
                                       .refs_count = 1},
                              ended = {.type = EVENT_RUN_COMPLETED,
                                       .who = FIXTURE_AUTHOR,
                                       .subject = began.subject,
                                       .manifest_root = &bytes},
                              version = {.type = EVENT_VERSION_REGISTERED,
                                         .who = FIXTURE_AUTHOR,
                                         .subject = "model/m/version/2",
                                         .base = &run.base,
                                         .manifest_root = &bytes};
    const struct stage_step step = {.version = version.subject, .root = &bytes};

    ck_assert(ledger_run_event(&run.run, &began, NULL)->allowed);
    ck_assert(ledger_run_event(&run.run, &ended, NULL)->allowed);
    ck_assert(ledger_run_event(&run.run, &version, NULL)->allowed);
    revoke_base(41);
    ck_assert_uint_eq(stage_run_request(&run, step, NULL), RULE_BYTES_TAINTED);
}
END_TEST

/* ---- what a policy sees of taint ---- */

#define MODEL_EVENTS "    events: [version.quarantined, version.retired]\n"

/* What is tainted can always be taken out of use, also when the policy asks after bases. */
START_TEST(tainted_and_stopped)
{
    const struct tally_hash base = add_base(41);
    const struct stage_step step = add_version(&base, NULL);

    govern("  - id: 1300\n    require: data\n" MODEL_EVENTS "    clauses:\n"
           "      - data_ok: if_any\n");
    revoke_base(41);
    root = *step.root;
    ck_assert_uint_eq(quarantine(EVENT_VERSION_QUARANTINED, step.version, NULL), 0);
}
END_TEST

/* A rule that names the state sees it, whatever else the policy asks. */
START_TEST(tainted_is_a_state)
{
    const struct tally_hash base = add_base(41);
    const struct stage_step step = add_version(&base, NULL);

    govern("  - id: 1300\n    forbid: tainted\n" MODEL_EVENTS "    clauses:\n"
           "      - state: [tainted]\n");
    root = *step.root;
    revoke_base(41);
    ck_assert_uint_eq(quarantine(EVENT_VERSION_QUARANTINED, step.version, NULL), 1300);
    root = fixture_hash(1);
    ck_assert_uint_eq(quarantine(EVENT_VERSION_QUARANTINED, VERSION, NULL), 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("ledger_abuse");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, author_behind_a_service);
    tcase_add_test(tc, requester_behind_a_service);
    tcase_add_test(tc, review_of_oneself);
    tcase_add_test(tc, evaluator_approves);
    tcase_add_test(tc, author_evaluates);
    tcase_add_test(tc, suspended_second);
    tcase_add_loop_test(tc, many_approvals, 0, 2);
    tcase_add_test(tc, base_as_data);
    tcase_add_test(tc, version_as_data);
    tcase_add_test(tc, deprecated_elsewhere);
    tcase_add_test(tc, output_without_its_run);
    tcase_add_test(tc, tainted_and_stopped);
    tcase_add_test(tc, tainted_is_a_state);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
