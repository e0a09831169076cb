/* The decision on requests, stages and deployments, on what was said of bytes, on emergencies
 * and on what is kept off the ledger. Each case is an honest event with one fact changed, and
 * names exactly the rules that must then fail. */
#include <check.h>

#include "formats/event/roles.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/decide.h"
#include "support/check_main.h"
#include "support/ledger/decide_expect.h"
#include "support/ledger/ledger_fixture.h"

enum { RULES_FIRST = RULE_EMERGENCY_LIMIT, RULES_LAST = RULE_DEPLOYMENT_OTHER };

/* An event and facts under which it is allowed. */
struct world {
    struct event event;
    struct decide_facts facts;
    struct held_role role;
    struct decide_ref named[2];
    struct event_ref refs[2];
    struct event_artifact artifact;
};

static void be_honest(struct world *w, enum event_type type)
{
    const struct event_type_info *info = event_type_info(type);

    *w = (struct world){.event = {.type = type,
                                  .subject = event_subject_example(info->subject),
                                  .actor = "principal/a",
                                  .on_behalf_of = ""}};
    for (int role = ROLE_NONE + 1; role < ROLES_END; role++) {
        if (role_may((enum role)role, type)) w->role.role = (enum role)role;
    }
    w->facts.actor_roles = &w->role;
    w->facts.actor_roles_count = 1;
    w->facts.refs = w->named;
    w->event.refs = w->refs;
    w->facts.subject.registered = info->need != NEED_NEW;
    w->facts.parent.registered = true;
    w->facts.assertion.persons = 2;
    w->facts.assertion.ends_it = true;
    w->facts.stage = (struct decide_stage){.environment_known = true,
                                           .stage_same = true,
                                           .policy_same = true,
                                           .evidence_known = true,
                                           .request = DECIDE_REQUEST_OPEN,
                                           .approvals_known = true,
                                           .own = true};
    w->facts.deploy = (struct decide_deploy){.version_known = true,
                                             .bytes_same = true,
                                             .approved = true,
                                             .target_same = true,
                                             .endpoint_free = true};
    w->facts.emergency = (struct decide_emergency){.environment_known = true,
                                                   .known = true,
                                                   .over = type == EVENT_BREAKGLASS_REVIEWED,
                                                   .uses_same = true};
    w->facts.erasure = (struct decide_erasure){.known = true, .there = true};
    if (type != EVENT_VERSION_REGISTERED) return;
    w->event.version_registered.run = "";
    w->facts.base = (struct subject_state){.registered = true, .registration = fixture_hash(7)};
    w->refs[0] = (struct event_ref){REL_BASE, fixture_hash(7)};
    w->named[0] = (struct decide_ref){.type = EVENT_BASE_MODEL_REGISTERED};
    w->event.refs_count = 1;
    w->artifact.role = "adapter";
    w->event.artifacts = &w->artifact;
    w->event.artifacts_count = 1;
}

static void nothing(struct world *w)
{
    (void)w;
}
static void revoked(struct world *w)
{
    w->facts.assertion.revoked = true;
}
static void quarantined(struct world *w)
{
    w->facts.assertion.quarantined = true;
}
static void tainted(struct world *w)
{
    w->facts.assertion.tainted = true;
}
static void discouraged(struct world *w)
{
    w->facts.assertion.discouraged = true;
}
static void lineage(struct world *w)
{
    w->facts.assertion.full = true;
}
static void other_quarantine(struct world *w)
{
    w->facts.assertion.ends_it = false;
}
static void alone(struct world *w)
{
    w->facts.assertion.persons = 1;
}
static void revokes_alone(struct world *w)
{
    alone(w);
    w->event.bytes_changed.status = 3;
}
static void named(struct world *w)
{
    w->facts.assertion.named_absent = true;
}
static void other_bytes(struct world *w)
{
    w->facts.subject.manifest_root = fixture_hash(9);
}
static void environment(struct world *w)
{
    w->facts.stage.environment_known = false;
}
static void stage(struct world *w)
{
    w->facts.stage.stage_same = false;
}
static void policy(struct world *w)
{
    w->facts.stage.policy_same = false;
}
static void evidence(struct world *w)
{
    w->facts.stage.evidence_known = false;
}
static void no_request(struct world *w)
{
    w->facts.stage.request = DECIDE_REQUEST_NONE;
}
static void no_request_or_policy(struct world *w)
{
    no_request(w);
    policy(w);
}
static void request_absent(struct world *w)
{
    w->facts.stage.request = DECIDE_REQUEST_ABSENT;
}
static void request_over(struct world *w)
{
    w->facts.stage.request = DECIDE_REQUEST_OVER;
}
static void request_other(struct world *w)
{
    w->facts.stage.request = DECIDE_REQUEST_OTHER;
}
static void approvals_full(struct world *w)
{
    w->facts.stage.approvals_full = true;
}
static void approvals_unknown(struct world *w)
{
    w->facts.stage.approvals_known = false;
}
static void of_others(struct world *w)
{
    w->facts.stage.own = false;
}
static void model_ended(struct world *w)
{
    w->facts.parent.ended = true;
}
static void version_ended(struct world *w)
{
    w->facts.deploy.version_ended = true;
}
static void version_unknown(struct world *w)
{
    w->facts.deploy.version_known = w->facts.deploy.bytes_same = false;
}
static void deploys_other_bytes(struct world *w)
{
    w->facts.deploy.bytes_same = false;
}
static void not_approved(struct world *w)
{
    w->facts.deploy.approved = false;
}
static void no_environment(struct world *w)
{
    w->facts.deploy.no_environment = true;
    w->facts.deploy.approved = false;
}
static void no_version(struct world *w)
{
    w->facts.deploy = (struct decide_deploy){.target_same = true};
}
static void only_observed(struct world *w)
{
    w->facts.deploy = (struct decide_deploy){.target_same = true, .only_observed = true};
}
static void no_earlier_version(struct world *w)
{
    w->facts.deploy = (struct decide_deploy){.target_same = true, .no_earlier_version = true};
}
static void another_version_ended(struct world *w)
{
    w->facts.deploy.version_ended = w->facts.deploy.chosen_by_verdict = true;
}
static void elsewhere(struct world *w)
{
    w->facts.deploy = (struct decide_deploy){.endpoint_free = true};
}
static void busy(struct world *w)
{
    w->facts.deploy.endpoint_free = false;
}

static void too_long(struct world *w)
{
    w->facts.emergency.too_long = true;
}
static void open_there(struct world *w)
{
    w->facts.emergency.open_there = true;
}
static void overdue(struct world *w)
{
    w->facts.emergency.review_overdue = true;
}
static void no_emergency(struct world *w)
{
    w->facts.emergency.known = false;
}
static void emergency_goes_on(struct world *w)
{
    w->facts.emergency.over = false;
}
static void emergency_over(struct world *w)
{
    w->facts.emergency.over = true;
}
static void other_uses(struct world *w)
{
    w->facts.emergency.uses_same = false;
}
static void took_part(struct world *w)
{
    w->facts.emergency.participant = true;
}
static void without_role(struct world *w)
{
    w->facts.actor_roles_count = 0;
}
static void in_emergency(struct world *w)
{
    without_role(w);
    w->facts.emergency.used = true;
}
static void in_emergency_revoked(struct world *w)
{
    in_emergency(w);
    w->facts.signer_revoked = true;
}
static void uncommitted(struct world *w)
{
    w->facts.erasure = (struct decide_erasure){.known = false};
}
static void gone(struct world *w)
{
    w->facts.erasure.there = false;
}
static void early(struct world *w)
{
    w->facts.erasure.early = true;
}
static void held(struct world *w)
{
    w->facts.erasure.held = true;
}
static void retained(struct world *w)
{
    w->facts.erasure.retained = true;
}
static void many_holds(struct world *w)
{
    w->facts.erasure.holds_full = true;
}
static void shorter(struct world *w)
{
    w->facts.erasure.shorter = true;
}
static void merged_other(struct world *w)
{
    w->facts.assertion.merged_other = true;
}
static void of_a_run(struct world *w)
{
    w->event.version_registered.run = "r12";
    w->artifact.manifest_root = fixture_hash(9);
    w->facts.run = (struct subject_state){
        .registered = true, .ended = true, .manifest_root = fixture_hash(9)};
}
static void other_output(struct world *w)
{
    of_a_run(w);
    w->facts.run.manifest_root = fixture_hash(10);
}

static const struct {
    const char *name;
    enum event_type type;
    void (*change)(struct world *world);
    uint16_t rules[3];
} cases[] = {
    {"request", EVENT_APPROVAL_REQUESTED, nothing, {0}},
    {"of revoked bytes", EVENT_APPROVAL_REQUESTED, revoked, {RULE_BYTES_REVOKED}},
    {"of quarantined bytes", EVENT_APPROVAL_REQUESTED, quarantined, {RULE_BYTES_QUARANTINED}},
    {"of tainted bytes", EVENT_APPROVAL_REQUESTED, tainted, {RULE_BYTES_TAINTED}},
    {"of other bytes", EVENT_APPROVAL_REQUESTED, other_bytes, {RULE_MANIFEST_MISMATCH}},
    {"for nowhere", EVENT_APPROVAL_REQUESTED, environment, {RULE_ENVIRONMENT_ABSENT}},
    {"for a stage that it has", EVENT_APPROVAL_REQUESTED, stage, {RULE_STAGE_OTHER}},
    {"under another policy", EVENT_APPROVAL_REQUESTED, policy, {RULE_POLICY_OTHER}},
    {"with other evidence", EVENT_APPROVAL_REQUESTED, evidence, {RULE_EVIDENCE_ABSENT}},
    {"below an archived model", EVENT_APPROVAL_REQUESTED, model_ended, {RULE_PARENT_ENDED}},

    {"approval", EVENT_APPROVAL_GRANTED, nothing, {0}},
    {"without a request", EVENT_APPROVAL_GRANTED, no_request_or_policy, {0}},
    {"of no request", EVENT_APPROVAL_GRANTED, request_absent, {RULE_REQUEST_ABSENT}},
    {"too late", EVENT_APPROVAL_GRANTED, request_over, {RULE_REQUEST_OVER}},
    {"of something else", EVENT_APPROVAL_GRANTED, request_other, {RULE_REQUEST_OTHER}},
    {"under another policy", EVENT_APPROVAL_GRANTED, policy, {RULE_POLICY_OTHER}},
    {"one too many", EVENT_APPROVAL_GRANTED, approvals_full, {RULE_APPROVAL_LIMIT}},
    {"of revoked bytes", EVENT_APPROVAL_GRANTED, revoked, {RULE_BYTES_REVOKED}},

    {"rejection", EVENT_APPROVAL_REJECTED, nothing, {0}},
    {"too late", EVENT_APPROVAL_REJECTED, request_over, {RULE_REQUEST_OVER}},
    {"withdrawal", EVENT_APPROVAL_WITHDRAWN, nothing, {0}},
    {"of others' word", EVENT_APPROVAL_WITHDRAWN, of_others, {RULE_NOT_YOURS}},
    {"of nothing", EVENT_APPROVAL_WITHDRAWN, request_absent, {RULE_REQUEST_ABSENT}},

    {"transition", EVENT_STAGE_TRANSITIONED, nothing, {0}},
    {"without a request", EVENT_STAGE_TRANSITIONED, no_request, {0}},
    {"from another stage", EVENT_STAGE_TRANSITIONED, stage, {RULE_STAGE_OTHER}},
    {"on others' approvals",
     EVENT_STAGE_TRANSITIONED,
     approvals_unknown,
     {RULE_APPROVAL_ABSENT}},
    {"under another policy", EVENT_STAGE_TRANSITIONED, policy, {RULE_POLICY_OTHER}},
    {"tainted", EVENT_STAGE_TRANSITIONED, tainted, {RULE_BYTES_TAINTED}},

    {"alias", EVENT_ALIAS_SET, nothing, {0}},
    {"of what is not there", EVENT_ALIAS_SET, elsewhere, {RULE_ALIAS_OTHER}},
    {"of no version", EVENT_ALIAS_SET, version_unknown, {RULE_VERSION_ABSENT}},
    {"of other bytes", EVENT_ALIAS_SET, deploys_other_bytes, {RULE_MANIFEST_MISMATCH}},
    {"of a retired version", EVENT_ALIAS_SET, version_ended, {RULE_VERSION_ENDED}},
    {"without an environment", EVENT_ALIAS_SET, no_environment, {0}},
    {"removal of an alias", EVENT_ALIAS_REMOVED, no_version, {0}},
    {"deployment", EVENT_DEPLOYMENT_STARTED, nothing, {0}},
    {"not approved", EVENT_DEPLOYMENT_STARTED, not_approved, {RULE_NOT_APPROVED}},
    {"beside another", EVENT_DEPLOYMENT_STARTED, busy, {RULE_DEPLOYMENT_OPEN}},
    {"of revoked bytes", EVENT_DEPLOYMENT_STARTED, revoked, {RULE_BYTES_REVOKED}},
    {"activation", EVENT_DEPLOYMENT_ACTIVATED, nothing, {0}},
    {"of another one", EVENT_DEPLOYMENT_ACTIVATED, elsewhere, {RULE_DEPLOYMENT_OTHER}},
    {"quarantined since", EVENT_DEPLOYMENT_ACTIVATED, quarantined, {RULE_BYTES_QUARANTINED}},
    {"end of revoked bytes", EVENT_DEPLOYMENT_RETIRED, revoked, {0}},
    {"end of a retired version", EVENT_DEPLOYMENT_RETIRED, version_ended, {0}},
    {"end without an approval", EVENT_DEPLOYMENT_RETIRED, not_approved, {0}},
    {"end of an observed artifact", EVENT_DEPLOYMENT_RETIRED, only_observed, {0}},
    {"back to no version",
     EVENT_DEPLOYMENT_ROLLED_BACK,
     no_earlier_version,
     {RULE_NOT_APPROVED}},
    {"back to a retired version",
     EVENT_DEPLOYMENT_ROLLED_BACK,
     version_ended,
     {RULE_VERSION_ENDED}},
    {"back to the verdict's version", EVENT_DEPLOYMENT_ROLLED_BACK, another_version_ended, {0}},
    {"back to tainted bytes", EVENT_DEPLOYMENT_ROLLED_BACK, tainted, {RULE_BYTES_TAINTED}},

    {"version", EVENT_VERSION_REGISTERED, nothing, {0}},
    {"of revoked bytes", EVENT_VERSION_REGISTERED, revoked, {RULE_BYTES_REVOKED}},
    {"below something revoked", EVENT_VERSION_REGISTERED, tainted, {RULE_BYTES_TAINTED}},
    {"on an old base", EVENT_VERSION_REGISTERED, discouraged, {RULE_BASE_DEPRECATED}},
    {"on too much", EVENT_VERSION_REGISTERED, lineage, {RULE_LINEAGE_LIMIT}},
    {"merged from others", EVENT_VERSION_REGISTERED, merged_other, {RULE_MERGED_OTHER}},
    {"what a run put out", EVENT_VERSION_REGISTERED, of_a_run, {0}},
    {"what it did not", EVENT_VERSION_REGISTERED, other_output, {RULE_RUN_OUTPUT}},
    {"release", EVENT_VERSION_RELEASED, nothing, {0}},
    {"from another quarantine",
     EVENT_VERSION_RELEASED,
     other_quarantine,
     {RULE_QUARANTINE_OTHER}},
    {"quarantine", EVENT_VERSION_QUARANTINED, nothing, {0}},
    {"for no incident", EVENT_VERSION_QUARANTINED, named, {RULE_NAMED_ABSENT}},
    {"of other bytes", EVENT_VERSION_QUARANTINED, other_bytes, {RULE_MANIFEST_MISMATCH}},
    {"by one person", EVENT_VERSION_QUARANTINED, alone, {0}},
    {"revocation", EVENT_VERSION_REVOKED, nothing, {0}},
    {"by one person", EVENT_VERSION_REVOKED, alone, {RULE_TWO_PERSONS}},
    {"again", EVENT_VERSION_REVOKED, revoked, {RULE_BYTES_REVOKED}},
    {"advisory by one person", EVENT_BASE_MODEL_STATUS, alone, {0}},
    {"revoked by one person", EVENT_BASE_MODEL_STATUS, revokes_alone, {RULE_TWO_PERSONS}},

    {"emergency", EVENT_BREAKGLASS_OPENED, nothing, {0}},
    {"for too long", EVENT_BREAKGLASS_OPENED, too_long, {RULE_EMERGENCY_LIMIT}},
    {"beside another", EVENT_BREAKGLASS_OPENED, open_there, {RULE_EMERGENCY_OPEN}},
    {"before a review", EVENT_BREAKGLASS_OPENED, overdue, {RULE_REVIEW_OVERDUE}},
    {"its end", EVENT_BREAKGLASS_CLOSED, nothing, {0}},
    {"its end, late", EVENT_BREAKGLASS_CLOSED, emergency_over, {RULE_EMERGENCY_ABSENT}},
    {"with other uses", EVENT_BREAKGLASS_CLOSED, other_uses, {RULE_EMERGENCY_USES}},
    {"review", EVENT_BREAKGLASS_REVIEWED, nothing, {0}},
    {"of nothing", EVENT_BREAKGLASS_REVIEWED, no_emergency, {RULE_EMERGENCY_ABSENT}},
    {"while it goes on", EVENT_BREAKGLASS_REVIEWED, emergency_goes_on, {RULE_EMERGENCY_OPEN}},
    {"of oneself", EVENT_BREAKGLASS_REVIEWED, took_part, {RULE_PARTICIPANT}},
    {"quarantine by anybody", EVENT_VERSION_QUARANTINED, without_role, {RULE_ROLE_MISSING}},
    {"in an emergency", EVENT_VERSION_QUARANTINED, in_emergency, {0}},
    {"with a lost key", EVENT_VERSION_QUARANTINED, in_emergency_revoked, {RULE_KEY_REVOKED}},

    {"erasure", EVENT_ERASURE_REQUESTED, nothing, {0}},
    {"of what is not there", EVENT_ERASURE_REQUESTED, uncommitted, {RULE_COMMITMENT_ABSENT}},
    {"of what is gone", EVENT_ERASURE_REQUESTED, gone, {RULE_COMMITMENT_GONE}},
    {"asked for under a hold", EVENT_ERASURE_REQUESTED, held, {0}},
    {"executed", EVENT_ERASURE_EXECUTED, nothing, {0}},
    {"without a request", EVENT_ERASURE_EXECUTED, uncommitted, {RULE_ERASURE_ABSENT}},
    {"too early", EVENT_ERASURE_EXECUTED, early, {RULE_ERASURE_EARLY}},
    {"under a hold", EVENT_ERASURE_EXECUTED, held, {RULE_HELD}},
    {"against retention", EVENT_ERASURE_EXECUTED, retained, {RULE_RETAINED}},
    {"hold", EVENT_HOLD_PLACED, nothing, {0}},
    {"one too many", EVENT_HOLD_PLACED, many_holds, {RULE_HOLD_LIMIT}},
    {"retention", EVENT_RETENTION_SET, nothing, {0}},
    {"a shorter one", EVENT_RETENTION_SET, shorter, {RULE_RETENTION_SHORTER}},
};
enum { CASES_COUNT = sizeof cases / sizeof cases[0] };

START_TEST(one_case)
{
    struct world world;

    be_honest(&world, cases[_i].type);
    cases[_i].change(&world);
    decide_expect(cases[_i].name, &world.facts, &world.event, cases[_i].rules);
}
END_TEST

START_TEST(every_rule_has_a_case)
{
    DECIDE_EXPECT_CASES(RULES_FIRST, RULES_LAST, cases);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("decide_stage");
    TCase *tc = tcase_create("all");

    tcase_add_loop_test(tc, one_case, 0, CASES_COUNT);
    tcase_add_test(tc, every_rule_has_a_case);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
