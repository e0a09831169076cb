/* Goal: a yes has a warning exactly if the policy in force would deny the same promotion, a
 * pass on stopped data supports no new approval, and votes and approvals follow corrections.
 * Method: commands against a ledger in memory; the node, a status proof and 'tally check' must
 * give each answer, and an audit replays it. */
#include <stdio.h>
#include <sys/stat.h>

#include "base/count.h"
#include "formats/event/level.h"
#include "governance/authority/compromise.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_team.h"
#include "support/command/ledger_cluster.h"
#include "support/ledger/policy_run.h"

#define CORRECT  "correct --file=report --subject="
#define EVALUATE "evaluate --version=m/1 --category=quality --suite=s --result=passed "
#define PROMOTE  "promote --environment=production --version=m/1"
#define PERMIT   "{id: 1101, permit: promotions, events: [stage.transitioned]}"
#define REQUIRE(clause)                                                                        \
    PERMIT ", {id: 1200, require: gate, events: [stage.transitioned], clauses: [" clause "]}"
#define FORBID(match)                                                                          \
    PERMIT ", {id: 1200, forbid: gate, events: [stage.transitioned], " match "}"
#define ONLY_MIT REQUIRE("{licences: {data: [mit]}}")
#define ONE_VOTE REQUIRE("{approvals: {role: [approver], count: 1}}")
#define STRICTER "yes stricter_policy"

static void publish(const char *rules)
{
    char text[2048];

    (void)snprintf(text, sizeof text,
                   "name: own\nroles: [admin, approver, owner, reviewer, validator]\n"
                   "environments: [staging, test]\n"
                   "rules: [{id: 1100, permit: others, events: [policy.published, "
                   "ledger.upgraded, key.revoked, role.revoked, version.registered, "
                   "model.updated, approval.requested, approval.granted, evaluation.recorded, "
                   "correction.recorded, version.revoked, dataset.quarantined, "
                   "key.rotated, role.granted, "
                   "evaluation.retracted, dataset.registered, dataset.released]}, %s]\n",
                   rules);
    cli_run_write_text("own.yaml", text);
    team_do("admin+everyone", "policy publish --policy=own --file=own.yaml");
    team_wait(2 * TEAM_DAY_MS);
}

static void data_set(const char *name, const char *options)
{
    char path[64];

    ck_assert_int_eq(mkdir(name, 0755), 0);
    (void)snprintf(path, sizeof path, "%s/rows.csv", name);
    cli_run_write_text(path, name);
    team_do("ria", "dataset register --dataset=%s %s %s", name, options, name);
}

static void begin(uint32_t level, const char *rules)
{
    team_open(level);
    data_set("train", "--licence=mit");
    data_set("exam", "");
    data_set("sample", "--derived-from=exam");
    team_adapter("a", 1, "");
    team_register("m/1", "a", "--trained-on=train");
    publish(rules);
}

static const struct {
    const char *rules, *answer, *of_level_5;
} policies[] = {
    {ONLY_MIT, "yes", STRICTER},
    {REQUIRE("{approvals: {role: [validator], count: 1, exclude: [author]}}"), "yes", STRICTER},
    {REQUIRE("{approvals: {role: [approver], count: 2}}"), STRICTER, STRICTER},
    {REQUIRE("{actor_role: [owner]}"), STRICTER, "yes"},
    {REQUIRE("{delay: 1d}"), STRICTER, STRICTER},
    {REQUIRE("{valid_for: 300d}"), STRICTER, STRICTER},
    {FORBID("kinds: [adapter]"), STRICTER, STRICTER},
    {FORBID("kinds: [merge]"), "yes", "yes"},
    {"{id: 1101, permit: promotions, events: [stage.transitioned], subjects: [model/other]}",
     STRICTER, STRICTER},
};

START_TEST(the_policy_in_force_decides_again)
{
    begin(LEVEL_NEWEST, ONE_VOTE);
    team_approve("m/1");
    team_do("admin+everyone", "role revoke --principal=val --role=validator");
    publish(policies[_i].rules);
    team_answer("a", policies[_i].answer);
}
END_TEST

START_TEST(an_older_approval_keeps_its_warnings)
{
    begin(5, ONE_VOTE);
    team_approve("m/1");
    policy_run_upgrade(&ledger_cluster.run, 6);
    publish(policies[_i].rules);
    team_answer("a", policies[_i].of_level_5);
}
END_TEST

#define SEATS(count) "{approvals: {role: [approver], count: " count "}}"
#define RECENT       SEATS("1, max_age: 1d")

static const struct {
    const char *before, *after, *answer;
} seats[] = {
    {ONE_VOTE, REQUIRE(SEATS("1") ", " SEATS("1")), STRICTER},
    {REQUIRE(SEATS("2")), REQUIRE(SEATS("1") ", " SEATS("1")), "yes"},
    {REQUIRE(SEATS("2, max_age: 1d")), REQUIRE(SEATS("2") ", " RECENT), STRICTER},
    {REQUIRE(RECENT ", " SEATS("1")), REQUIRE(SEATS("1") ", " RECENT), "yes"},
    {REQUIRE(RECENT ", " SEATS("1")), REQUIRE(RECENT ", " RECENT), STRICTER},
};

START_TEST(the_seats_of_an_older_approval_add_up)
{
    begin(5, seats[_i].before);
    team_do("admin+everyone", "role grant --principal=oda --role=approver");
    team_do("ann", "request --environment=production --version=m/1");
    team_do("val", "approve --version=m/1");
    if (_i > 0) team_do("oda", "approve --version=m/1");
    team_do("ann", PROMOTE);
    publish(seats[_i].after);
    team_answer("a", "yes");
    policy_run_upgrade(&ledger_cluster.run, 6);
    team_answer("a", seats[_i].answer);
}
END_TEST

START_TEST(a_forbidden_licence_gives_a_warning)
{
    begin((uint32_t)_i, ONLY_MIT);
    team_do("ops", PROMOTE);
    team_do("ria+rob", CORRECT "dataset/train --licence=proprietary");
    if (_i == 5) {
        team_answer("a", "yes");
        policy_run_upgrade(&ledger_cluster.run, 6);
    }
    team_answer("a", STRICTER);
    team_do("ria+rob", CORRECT "dataset/train --licence=mit");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_higher_tier_warns_only_if_it_demands_more)
{
    begin(LEVEL_NEWEST, FORBID("tiers: [high]"));
    team_do("ops", PROMOTE);
    team_do("ann", "model update --model=m --risk-tier=medium");
    team_answer("a", "yes");
    team_do("ann", "model update --model=m --risk-tier=high");
    team_answer("a", "yes stricter_tier");
}
END_TEST

#define AUC(limit)                                                                             \
    REQUIRE("{evidence: {kind: quality, min_samples: 100, metrics: [{name: auc, " limit "}]}"  \
            "}")
#define MEASURE "evaluate --version=m/1 --category=quality --suite=s --result=measured "

/* What follows a result that misses the new limit. */
static const struct {
    const char *by, *command, *answer;
} after_a_miss[] = {
    {"eve", MEASURE "--tests=report --samples=100 --metrics=auc=0.99", "yes"},
    {"eve", MEASURE "--tests=report --samples=10 --metrics=auc=0.99", STRICTER},
    {"eve", MEASURE "--tests=bytes --samples=100 --metrics=auc=0.99", STRICTER},
    {"ann", MEASURE "--tests=report --samples=100 --metrics=auc=0.99", STRICTER},
};

START_TEST(a_miss_of_a_new_limit_persists_as_in_a_promotion)
{
    begin(LEVEL_NEWEST, AUC("at_least: 0.8"));
    team_do("eve", MEASURE "--tests=report --samples=100 --metrics=auc=0.9");
    team_do("ops", PROMOTE);
    publish(AUC("at_least: 0.95"));
    team_do(after_a_miss[_i].by, "%s", after_a_miss[_i].command);
    team_answer("a", after_a_miss[_i].answer);
    if (_i > 0) team_denied("ops", "gate", PROMOTE);
}
END_TEST

START_TEST(a_small_miss_of_a_new_limit_leaves_the_premises)
{
    begin(LEVEL_NEWEST, AUC("at_least: 0.8"));
    team_do("eve", MEASURE "--tests=report --samples=100 --metrics=auc=0.99");
    team_do("ops", PROMOTE);
    team_do("eve", MEASURE "--tests=report --samples=10 --metrics=auc=0.9");
    publish(AUC("at_least: 0.95"));
    team_answer("a", "yes");
}
END_TEST

static const char *const on_exam[] = {"--tests=report --tested-on=exam", "--tests=exam",
                                      "--tests=exam/rows.csv",
                                      "--tests=report --tested-on=sample"};

START_TEST(a_pass_on_stopped_data_supports_no_new_approval)
{
    begin(LEVEL_NEWEST, REQUIRE("{evidence: {kind: quality}}"));
    team_do("eve", EVALUATE "%s", on_exam[_i]);
    team_do("ops", PROMOTE);
    team_do("ria", "dataset quarantine --dataset=exam --cause=integrity");
    team_answer("a", "yes tested_on_stopped_data");
    team_denied("ops", "has quarantined or withdrawn data", PROMOTE);
    team_do("eve", EVALUATE "--tests=bytes");
    team_answer("a", "yes");
    team_do("ops", PROMOTE);
}
END_TEST

/* Bit 0: the test is a file. Bit 1: the pass has metrics. Bit 2: it clears a failure. */
START_TEST(test_data_can_be_registered_after_the_pass)
{
    const char *tests = _i & 1 ? "late/rows.csv" : "late";

    begin(LEVEL_NEWEST, _i & 4 ? PERMIT : REQUIRE("{evidence: {kind: quality}}"));
    ck_assert_int_eq(mkdir("late", 0755), 0);
    cli_run_write_text("late/rows.csv", "late");
    if (_i & 4)
        team_do("eve", "evaluate m/1 --category=quality --suite=s --result=failed --tests=%s",
                tests);
    team_do("eve", EVALUATE "--tests=%s%s", tests, _i & 2 ? " --metrics=auc=0.9" : "");
    team_do("ria", "dataset register --dataset=late late");
    team_do("ops", PROMOTE);
    team_do("ria", "dataset quarantine --dataset=late --cause=integrity");
    team_denied("ops", _i & 4 ? "bytes_failed" : "has quarantined or withdrawn data", PROMOTE);
    team_answer("a", "yes");
    ck_assert(!team_proof_has("a", "dataset/late"));
    team_do("ria+rob", "dataset release --dataset=late --report=report");
    team_do("ops", PROMOTE);
}
END_TEST

/* Like its finding against a copy of the weights, this blocks only new approvals. */
START_TEST(another_team_stops_a_copy_of_the_test_data)
{
    team_open(LEVEL_NEWEST);
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    ck_assert_int_eq(mkdir("late", 0755), 0);
    cli_run_write_text("late/rows.csv", "late");
    team_do("eve", EVALUATE "--tests=late/rows.csv");
    team_approve("m/1");
    team_do("admin+everyone", "role grant --principal=oda --role=steward --scope=dataset/late");
    team_do("oda", "dataset register --dataset=late late");
    team_do("oda", "dataset quarantine --dataset=late --cause=integrity");
    team_answer("a", "yes");
    publish(REQUIRE("{evidence: {kind: quality}}"));
    team_denied("ops", "dataset/late", PROMOTE);
    team_do("ria+rob", "override --subject=dataset/late --for=m/1 --file=report");
    team_do("ops", PROMOTE);
}
END_TEST

START_TEST(a_failure_on_stopped_data_stands)
{
    begin(LEVEL_NEWEST, PERMIT);
    team_do("eve", "evaluate --version=m/1 --category=quality --suite=s --result=failed "
                   "--tests=exam");
    team_do("ria", "dataset quarantine --dataset=exam --cause=integrity");
    team_do("eve", EVALUATE "--tests=exam");
    team_answer("a", "evaluation_failed");
}
END_TEST

START_TEST(a_pass_on_stopped_data_restarts_no_version)
{
    begin(LEVEL_NEWEST, PERMIT);
    team_do("ops", PROMOTE);
    team_do("eve", "evaluate --version=m/1 --category=quality --suite=s --result=failed "
                   "--tests=report");
    team_do("ria", "dataset quarantine --dataset=exam --cause=integrity");
    team_do("eve", EVALUATE "--tests=report --tested-on=exam");
    team_answer("a", "evaluation_failed");
    team_denied("ops", "bytes_failed", PROMOTE);
    team_do("ria+rob", "dataset release --dataset=exam --report=report");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_failure_stays_cleared_if_the_data_are_stopped_later)
{
    begin(LEVEL_NEWEST, PERMIT);
    team_do("ops", PROMOTE);
    team_do("eve", "evaluate --version=m/1 --category=quality --suite=s --result=failed "
                   "--tests=exam");
    team_do("eve", EVALUATE "--tests=exam");
    team_do("ria", "dataset quarantine --dataset=exam --cause=integrity");
    team_answer("a", "yes tested_on_stopped_data");
    team_denied("ops", "bytes_failed", PROMOTE);
}
END_TEST

#define ON_SOURCE "evaluate --version=m/1 --category=quality --suite=s --tests=report "
#define ON_MERGE  "--environment=production --version=m/2"

/* One pass is on stopped data, and the other does not meet the clause. Each bit adds one. */
START_TEST(two_unfit_passes_clear_no_failure)
{
    begin(LEVEL_NEWEST, REQUIRE("{evidence: {kind: quality, test_data: not_training}}"));
    team_whole("merged", 2);
    team_register("m/2", "merged", "--merges=m/1");
    team_do("eve", "evaluate --version=m/2 --category=quality --suite=own --result=passed "
                   "--tests=report");
    team_do("eve", ON_SOURCE "--result=failed");
    if (_i & 1) team_do("eve", ON_SOURCE "--result=passed --tested-on=exam");
    if (_i & 2) team_do("eve", ON_SOURCE "--result=passed --tested-on=train");
    team_do("ria", "dataset quarantine --dataset=exam --cause=integrity");
    team_denied("ops", "bytes_failed", "promote " ON_MERGE);
    team_do("eve", ON_SOURCE "--result=passed --tested-on=d");
    team_do("ops", "promote " ON_MERGE);
    team_answer("merged", "yes");
}
END_TEST

static const char *const changes[][2] = {
    {"ria+rob", CORRECT "dataset/train --licence=proprietary"},
    {"ria+rob", CORRECT "environment/production --kind=staging"},
    {"ann", "model update --model=m --risk-tier=high"},
    {"ann", "register --model=m --version=2 --base=base/b --trained-on=exam a"},
};

START_TEST(a_vote_is_about_the_facts_of_its_review)
{
    begin(LEVEL_NEWEST, ONE_VOTE);
    team_do("ann", "request --version=m/1 --environment=production");
    team_do("val", "approve --version=m/1");
    team_do(changes[_i][0], "%s", changes[_i][1]);
    team_denied("ops", "a vote has lapsed: principal/val", PROMOTE);
    team_do("val", "approve --version=m/1");
    team_do("ops", PROMOTE);
}
END_TEST

static const char *const corrected_to_mit[][2] = {
    {ONLY_MIT, "key_compromised"},
    {REQUIRE("{licences: {data: [gpl-3.0, mit]}}"), "yes"},
};

START_TEST(an_approval_depends_on_the_corrections_that_it_needed)
{
    begin(LEVEL_NEWEST, corrected_to_mit[_i][0]);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("ria+rob", CORRECT "dataset/train --licence=gpl-3.0");
    team_do("ria+rob", CORRECT "dataset/train --licence=mit");
    team_do("ops", PROMOTE);
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu", since);
    team_answer("a", corrected_to_mit[_i][1]);
}

static const struct {
    const char *rules, *raised_by, *lowered_by, *answer;
} raises[] = {
    {FORBID("environments: [test]"), "ria+rob", NULL, "key_compromised"},
    {PERMIT, "ria+rob", NULL, "yes"},
    {FORBID("environments: [test]"), "ria+everyone", "ria+rob", "yes"},
};

/* The key is revoked after the promotion in even runs, and before it in odd runs. */
START_TEST(an_approval_depends_on_a_raised_kind_that_it_needed)
{
    begin(LEVEL_NEWEST, raises[_i / 2].rules);
    team_do("ria+rob", CORRECT "environment/production --kind=test");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do(raises[_i / 2].raised_by, CORRECT "environment/production --kind=production");
    if (_i % 2 == 0) team_do("ops", PROMOTE);
    if (raises[_i / 2].lowered_by != NULL)
        team_do(raises[_i / 2].lowered_by, CORRECT "environment/production --kind=test");
    team_do("admin+everyone",
            "key revoke --principal=rob --public-key=rob.pub --compromised-since=%llu", since);
    if (_i % 2 == 1) team_do("ops", PROMOTE);
    team_answer("a", raises[_i / 2].answer);
}
END_TEST

#define QUALITY(metric) "{evidence: {kind: quality, metrics: [{name: " metric "}]}}"

START_TEST(an_approval_depends_on_a_pass_by_the_limits_of_another_environment)
{
    begin((uint32_t)_i,
          PERMIT ", {id: 1200, require: gate, events: [stage.transitioned], "
                 "environments: [staging], clauses: [" QUALITY("auc, at_least: 0.7") "]}");
    team_do("eve", MEASURE "--tests=report --metrics=auc=0.9");
    team_do("ops", PROMOTE);
    team_do("eve", "evaluate retract --version=m/1 --suite=s --cause=mistake");
    team_do("eve", MEASURE "--tests=report --metrics=auc=0.1");
    team_answer("a", _i == 5 ? "yes" : "evidence_retracted");
    team_do("eve", MEASURE "--tests=report --metrics=auc=0.8");
    team_answer("a", "yes");
}
END_TEST

START_TEST(a_clause_for_other_metrics_keeps_no_failure)
{
    begin((uint32_t)_i,
          REQUIRE(QUALITY("auc, at_least: 0.7") ", " QUALITY("latency, at_most: 10")));
    team_do("eve", "evaluate --version=m/1 --category=quality --suite=t --result=measured "
                   "--tests=bytes --metrics=auc=0.9");
    team_do("eve", MEASURE "--tests=report --metrics=latency=5");
    team_do("ops", PROMOTE);
    team_do("eve", MEASURE "--tests=report --metrics=latency=50");
    team_answer("a", "evaluation_failed");
    team_do("eve", MEASURE "--tests=report --metrics=latency=6");
    team_answer("a", _i == 5 ? "evaluation_failed" : "yes");
}
END_TEST

START_TEST(passes_of_another_test_do_not_evict_a_miss)
{
    begin((uint32_t)_i, REQUIRE(QUALITY("auc, at_least: 0.5, max_drop: 0.01")));
    team_adapter("b", 2, "");
    team_register("m/0", "b", "");
    for (int i = 0; i < 2; i++)
        team_do("eve",
                "evaluate --version=m/0 --category=quality --suite=s --result=measured "
                "--metrics=auc=0.9 --tests=%s",
                i == 0 ? "report" : "bytes");
    team_do("ops", "promote --environment=production --version=m/0");
    team_do("eve", MEASURE "--tests=report --metrics=auc=0.6");
    for (int i = 0; i < 66; i++) {
        team_do("eve", MEASURE "--tests=bytes --metrics=auc=0.9%02d", i);
        ledger_cluster_free_results();
    }
    if (_i == 6) {
        team_denied("ops", "gate", PROMOTE);
        team_do("eve", MEASURE "--tests=report --metrics=auc=0.91");
    }
    team_do("ops", PROMOTE);
}
END_TEST

#define COMPROMISE(who, key)                                                                   \
    "key revoke --principal=" who " --public-key=" key ".pub --compromised-since=%llu"

START_TEST(a_later_compromise_of_a_successor_keeps_the_earlier_one)
{
    begin((uint32_t)_i, ONE_VOTE);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_approve("m/1");
    ck_assert_int_eq(cli_run("keygen --name=val --out=next"), 0);
    team_do("val", "key rotate --principal=val --public-key=next.pub");
    const unsigned long long later = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+everyone", COMPROMISE("val", "val"), since);
    team_answer("a", "key_compromised");
    team_do("admin+everyone", COMPROMISE("val", "next"), later);
    team_answer("a", _i == 5 ? "yes" : "key_compromised");
}
END_TEST

static const char *const granted[][2] = {
    {REQUIRE("{approvals: {role: [owner], count: 1}}"), "key_compromised"},
    {REQUIRE("{evidence: {kind: quality, by: [owner]}}"), "evidence_retracted"},
    {ONE_VOTE, "yes"},
};

START_TEST(an_approval_depends_on_the_grants_that_its_clauses_need)
{
    begin(_i % 2 == 0 ? 5 : 6, granted[_i / 2][0]);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+rob", "role grant --principal=val --role=owner");
    team_do("val", EVALUATE "--tests=report");
    team_approve("m/1");
    team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", _i % 2 == 0 ? "yes" : granted[_i / 2][1]);
}
END_TEST

/* val votes with a role that expires after two days. */
static void vote_with_expiring_role(uint32_t level)
{
    begin(level, ONE_VOTE);
    team_do("admin+everyone", "role grant --principal=val --role=approver --expires=4d");
    team_do("ann", "request --environment=production --version=m/1");
    team_do("val", "approve --version=m/1");
}

START_TEST(another_scope_revives_no_vote)
{
    vote_with_expiring_role(_i);
    team_wait(3 * TEAM_DAY_MS);
    team_do("admin+everyone", "role grant --principal=val --role=approver --scope=model/m");
    ck_assert_int_eq(cli_run("pending --cluster=u --key=val"), 0);
    ck_assert_int_eq(strstr(cli_run_out, "0 of 1 found") != NULL, _i == 6);
    if (_i == 6) {
        team_denied("ann", "gate", PROMOTE);
        team_do("val", "approve --version=m/1");
    }
    team_do("ann", PROMOTE);
    team_answer("a", "yes");
}
END_TEST

/* A grant with another scope is no renewal, so the vote does not count through it. */
START_TEST(an_approval_depends_on_the_renewal_of_a_role)
{
    vote_with_expiring_role(_i == 0 ? 5 : 6);
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+rob", "role grant --principal=val --role=approver %s",
            _i == 2 ? "--scope=model/m" : "--expires=30d");
    if (_i != 2) team_wait(3 * TEAM_DAY_MS);
    team_do("ann", PROMOTE);
    team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", _i == 1 ? "key_compromised" : "yes");
}
END_TEST

/* The policy asks for no role to correct, but an override needs a role that may revoke. */
START_TEST(an_override_depends_on_the_grant_of_a_revoking_role)
{
    begin(_i, PERMIT ", {id: 1200, require: revokers, events: [version.revoked], "
                     "clauses: [{actor_role: [reviewer]}]}");
    team_do("ann", PROMOTE);
    team_do("ria", "dataset quarantine --dataset=train --cause=integrity");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+rob", "role grant --principal=val --role=reviewer");
    team_do("ria+val", "override --file=report --subject=dataset/train");
    team_answer("a", "yes");
    team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", _i == 6 ? "data_quarantined" : "yes");
}
END_TEST

/* One of four grants is compromised, and val votes after the second. The compromise is declared
 * before the last grant, before the promotion, or after it. */
START_TEST(a_renewal_hides_no_compromised_grant)
{
    const int bad = _i % 3, declared = _i / 3 % 3;
    const bool lost = bad > 0 && _i < 9;

    begin(_i < 9 ? 6 : 5, ONE_VOTE);
    team_do("ann", "request --environment=production --version=m/1");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    for (int i = 0; i < 4; i++) {
        if (i == 2) team_do("val", "approve --version=m/1");
        if (i == 3) team_wait(3 * TEAM_DAY_MS);
        if (i == 3 && declared == 0) team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
        team_do(i == bad ? "admin+rob" : "admin+everyone",
                "role grant --principal=val --role=approver --expires=%dd", i < 2 ? 4 : 30);
    }
    if (declared == 1) team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    if (lost && declared < 2) {
        team_denied("ann", "gate", PROMOTE);
        team_do("val", "approve --version=m/1");
    }
    team_do("ann", PROMOTE);
    if (declared == 2) team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", lost && declared == 2 ? "key_compromised" : "yes");
}
END_TEST

/* The limit bounds the entries that one decision reads. */
START_TEST(a_vote_outlasts_a_limited_number_of_renewals)
{
    static const enum fixture_who second[] = {FIXTURE_EVERYONE, FIXTURE_PEOPLE};
    const struct fixture_spec grant = {.type = EVENT_ROLE_GRANTED,
                                       .who = FIXTURE_ADMIN,
                                       .subject = "principal/val",
                                       .role = "approver"};

    begin(LEVEL_NEWEST, ONE_VOTE);
    team_do("ann", "request --environment=production --version=m/1");
    team_do("val", "approve --version=m/1");
    for (int i = 0; i <= RENEWALS_MAX; i++) {
        if (i == RENEWALS_MAX) team_do("ann", PROMOTE " --dry-run");
        policy_run_expect(&ledger_cluster.run, grant, second, (const uint16_t[]){0});
    }
    team_denied("ann", "gate", PROMOTE);
    team_do("val", "approve --version=m/1");
    team_do("ann", PROMOTE);
}
END_TEST

#define STOP_COPY " --version=other/1 --cause=safety"

static const char *const stops[][4] = {
    {"quarantine" STOP_COPY, "quarantined", "release --version=other/1 --report=report",
     "quarantine"},
    {"revoke" STOP_COPY, "revoked", "override --subject=model/other/version/1 --file=report",
     "event"},
};

/* The same people repeat a command after they have gained a wider role. */
START_TEST(each_stop_of_a_subject_needs_its_own_ending)
{
    const char *const *stop = stops[_i];
    char option[96];

    team_open(8); /* from level 9 on, the second quarantine replaces the first */
    team_adapter("a", 1, "");
    team_register("m/1", "a", "");
    team_approve("m/1");
    team_do("oda", "register --model=other --version=1 --base=base/b a");
    team_do("oda+ole", "%s", stop[0]);
    team_answer("a", "yes outside_finding");
    team_do("admin+everyone", "role grant --principal=oda --role=reviewer");
    team_do("admin+everyone", "role grant --principal=ole --role=reviewer");
    team_do("oda+ole", "%s", stop[0]);
    team_denied("ria+rob", "if it stops more", stop[0]);
    ck_assert_int_eq(cli_run("%s --key=ria --with=rob --cluster=u", stop[2]), TALLY_E_INVALID);
    ck_assert_int_eq(sscanf(strstr(cli_run_err, stop[3]), "%95[^:]", option), 1);
    team_do("ria+rob", "%s --%s", stop[2], option);
    cli_must_say("still");
    team_answer("a", stop[1]);
    team_do("ria+rob", "%s", stop[2]);
    team_answer("a", "yes");
}
END_TEST

#define VOTE_OF(roles) "{approvals: {role: [" roles "], count: 1}}"

/* val and oda vote as approvers. Then a key that proves compromised signs a grant for val. */
static const struct {
    const char *rules, *role, *answer;
} later_grants[] = {
    {REQUIRE(VOTE_OF("approver") ", {actor_role: [owner, validator]}"), "validator", "yes"},
    {REQUIRE(VOTE_OF("approver, validator")), "validator", "yes"},
    {ONE_VOTE, "approver", "yes"},
    {REQUIRE(VOTE_OF("approver, owner")), "owner", "yes"},
    {REQUIRE(VOTE_OF("approver") ", " VOTE_OF("owner")), "owner", "key_compromised"},
    {REQUIRE("{approvals: {role: [approver], count: 2}}"), "approver", "key_compromised"},
};

/* Each case runs at level 6, and with an upgrade between the grant and the promotion. */
START_TEST(an_approval_depends_on_a_later_grant_only_if_it_needs_it)
{
    begin(_i % 2 == 0 ? 6 : 5, later_grants[_i / 2].rules);
    team_do("admin+everyone", "role grant --principal=oda --role=approver");
    team_do("admin+everyone", "role grant --principal=val --role=approver --expires=4d");
    team_do("ann", "request --environment=production --version=m/1");
    team_do("val", "approve --version=m/1");
    team_do("oda", "approve --version=m/1");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("admin+rob", "role grant --principal=val --role=%s", later_grants[_i / 2].role);
    team_do("admin+everyone", "role grant --principal=val --role=approver --scope=model/m");
    if (_i % 2 != 0) policy_run_upgrade(&ledger_cluster.run, 6);
    if (strcmp(later_grants[_i / 2].role, "approver") == 0) team_wait(3 * TEAM_DAY_MS);
    team_do("ann", PROMOTE);
    team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", later_grants[_i / 2].answer);
}
END_TEST

#define PERMIT_DATA(id, list)                                                                  \
    "{id: " id ", permit: p" id                                                                \
    ", events: [stage.transitioned], clauses: [{licences: {data: [" list "]}}]}"

/* The licences x and y are corrected to mit. The policy accepts each of them alone. */
static const char *const jointly[][2] = {
    {PERMIT_DATA("1101", "mit, y") "," PERMIT_DATA("1102", "x"), "key_compromised"},
    {PERMIT_DATA("1101", "mit, y") "," PERMIT_DATA("1102", "mit, x"), "key_compromised"},
    {PERMIT ", {id: 1200, require: gate, events: [stage.transitioned], environments: "
            "[staging], clauses: [{licences: {data: [mit]}}]}",
     "key_compromised"},
    {PERMIT_DATA("1101", "mit, x, y"), "yes"},
};

START_TEST(an_approval_depends_on_corrections_that_matter_together)
{
    begin(LEVEL_NEWEST, jointly[_i][0]);
    data_set("x", "--licence=x");
    data_set("y", "--licence=y");
    team_register("m/2", "a", "--trained-on=x,y");
    team_do("ria+rob", CORRECT "environment/production --kind=staging");
    const unsigned long long since = ledger_size(ledger_cluster.run.ledger);

    team_do("ria+rob", CORRECT "environment/production --kind=test");
    team_do("ria+rob", CORRECT "dataset/x --licence=mit");
    team_do("ria+rob", CORRECT "dataset/y --licence=mit");
    team_do("ops", PROMOTE);
    team_do("admin+everyone", COMPROMISE("rob", "rob"), since);
    team_answer("a", jointly[_i][1]);
}
END_TEST

START_TEST(another_model_adds_no_names_to_a_proof)
{
    begin(LEVEL_NEWEST, PERMIT);
    data_set("theirs", "");
    team_do("eve", EVALUATE "--tests=report --tested-on=exam");
    team_do("ops", PROMOTE);
    team_register("other/1", "a", "");
    team_do("oda", "evaluate --version=other/1 --category=quality --suite=s --result=passed "
                   "--tests=report --tested-on=theirs");
    ck_assert(team_proof_has("a", "dataset/exam"));
    ck_assert(!team_proof_has("a", "dataset/theirs"));
}
END_TEST

#define NOTE "annotate --subject=model/m/version/2 --kind=note --file=report"

/* The clause makes the ledger read the lineage of the untraced merge. */
START_TEST(a_note_has_no_kind)
{
    begin((uint32_t)_i, "{id: 1101, permit: merges, kinds: [merge], "
                        "events: [annotation.added, stage.transitioned], "
                        "clauses: [{state: [registered]}]}");
    team_whole("merged", 2);
    team_register("m/2", "merged", "--kind=merge");
    if (_i < 6)
        team_do("ann", NOTE);
    else
        team_denied("ann", "permit", NOTE);
    team_do("ops", "promote " ON_MERGE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli premises");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, NULL, team_close);
    tcase_add_loop_test(all, the_policy_in_force_decides_again, 0, COUNT(policies));
    tcase_add_loop_test(all, the_seats_of_an_older_approval_add_up, 0, COUNT(seats));
    tcase_add_loop_test(all, an_older_approval_keeps_its_warnings, 0, COUNT(policies));
    tcase_add_loop_test(all, a_forbidden_licence_gives_a_warning, 5, 6 + 1);
    tcase_add_loop_test(all, a_note_has_no_kind, 5, 7);
    tcase_add_test(all, a_higher_tier_warns_only_if_it_demands_more);
    tcase_add_loop_test(all, a_miss_of_a_new_limit_persists_as_in_a_promotion, 0,
                        COUNT(after_a_miss));
    tcase_add_test(all, a_small_miss_of_a_new_limit_leaves_the_premises);
    tcase_add_loop_test(all, a_pass_on_stopped_data_supports_no_new_approval, 0,
                        COUNT(on_exam));
    tcase_add_test(all, another_model_adds_no_names_to_a_proof);
    tcase_add_loop_test(all, test_data_can_be_registered_after_the_pass, 0, 6);
    tcase_add_test(all, another_team_stops_a_copy_of_the_test_data);
    tcase_add_test(all, a_failure_on_stopped_data_stands);
    tcase_add_test(all, a_pass_on_stopped_data_restarts_no_version);
    tcase_add_test(all, a_failure_stays_cleared_if_the_data_are_stopped_later);
    tcase_add_loop_test(all, two_unfit_passes_clear_no_failure, 1, 4);
    tcase_add_loop_test(all, a_vote_is_about_the_facts_of_its_review, 0, COUNT(changes));
    tcase_add_loop_test(all, an_approval_depends_on_the_corrections_that_it_needed, 0,
                        COUNT(corrected_to_mit));
    tcase_add_loop_test(all, an_approval_depends_on_a_raised_kind_that_it_needed, 0,
                        2 * COUNT(raises));
    tcase_add_loop_test(all, an_approval_depends_on_a_pass_by_the_limits_of_another_environment,
                        5, 7);
    tcase_add_loop_test(all, a_clause_for_other_metrics_keeps_no_failure, 5, 6 + 1);
    tcase_add_loop_test(all, passes_of_another_test_do_not_evict_a_miss, 5, 6 + 1);
    tcase_add_loop_test(all, a_later_compromise_of_a_successor_keeps_the_earlier_one, 5, 7);
    tcase_add_loop_test(all, an_approval_depends_on_a_later_grant_only_if_it_needs_it, 0,
                        2 * COUNT(later_grants));
    tcase_add_loop_test(all, an_override_depends_on_the_grant_of_a_revoking_role, 5, 7);
    tcase_add_loop_test(all, a_renewal_hides_no_compromised_grant, 0, 18);
    tcase_add_test(all, a_vote_outlasts_a_limited_number_of_renewals);
    tcase_add_loop_test(all, each_stop_of_a_subject_needs_its_own_ending, 0, COUNT(stops));
    tcase_add_loop_test(all, another_scope_revives_no_vote, 5, 7);
    tcase_add_loop_test(all, an_approval_depends_on_the_renewal_of_a_role, 0, 3);
    tcase_add_loop_test(all, an_approval_depends_on_the_grants_that_its_clauses_need, 0,
                        2 * COUNT(granted));
    tcase_add_loop_test(all, an_approval_depends_on_corrections_that_matter_together, 0,
                        COUNT(jointly));
    suite_add_tcase(suite, all);
    return check_main(suite);
}
