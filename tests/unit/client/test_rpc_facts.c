/* Goal: a client gets the facts of dry runs and requirements from every node. It reads the
 * fields if they are there, whatever the sentences say, and otherwise the sentences of release
 * 0.7. Method: responses with and without the fields are encoded and decoded. */
#include <check.h>
#include <tally/eligibility.h>

#include "base/count.h"
#include "client/rpc/rpc.h"
#include "formats/event/fact_kinds.h"
#include "support/check_main.h"

static struct arena *arena;

static void set_up(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void tear_down(void)
{
    arena_close(arena);
}

static enum tally_err transfer(const struct rpc_response *sent,
                               struct rpc_response *ret_received)
{
    struct buffer *encoded = NULL;

    ck_assert_int_eq(rpc_response_encode(sent, &encoded, NULL), TALLY_OK);
    const struct bytes bytes = arena_copy(arena, buffer_bytes(encoded));

    buffer_release(encoded);
    return rpc_response_decode(bytes, arena, ret_received, NULL);
}

/* Without `miss`, the response is that of an older node. */
static struct tally_ask_result dry_run_again(struct tally_ask_result sent)
{
    struct rpc_response received;

    ck_assert_int_eq(transfer(&(struct rpc_response){.kind = RPC_ASK, .ask = sent}, &received),
                     TALLY_OK);
    return received.ask;
}

/* Without `facts`, the response is that of an older node. */
static enum tally_err transfer_demand(struct tally_demand demand,
                                      const struct tally_demand_facts *facts,
                                      struct tally_demand_facts *ret_facts)
{
    const struct tally_approval approval = {.demands = &demand, .demands_count = 1};
    const struct rpc_response sent = {
        .kind = RPC_APPROVALS,
        .approvals = {.approvals = &approval,
                      .approvals_count = 1,
                      .demand_facts = facts == NULL ? NULL : &facts}};
    struct rpc_response received;
    const enum tally_err err = transfer(&sent, &received);

    if (err == TALLY_OK) *ret_facts = received.approvals.demand_facts[0][0];
    return err;
}

static struct tally_demand_facts older_demand(const char *text, const char *lacks)
{
    struct tally_demand_facts facts;

    ck_assert_int_eq(transfer_demand((struct tally_demand){text, lacks}, NULL, &facts),
                     TALLY_OK);
    return facts;
}

START_TEST(the_fields_of_a_dry_run_override_its_sentences)
{
    const char *remark = "the event changes model/m/version/1: it loses an input";
    const struct tally_remark_facts facts = {"request_change", true, "model/m/version/2",
                                             "production"};
    const struct tally_why_part part = {"permit", "text", "detail", "voters", 1100, 3};
    const struct tally_ask_result again = dry_run_again((struct tally_ask_result){
        .why = "if it is allowed, this result counts as a failed evaluation",
        .miss = "none",
        .remarks = &remark,
        .remark_facts = &facts,
        .remarks_count = 1,
        .why_parts = &part,
        .why_parts_count = 1,
        .late_claimed_time_ms = 5,
        .late_restriction_time_ms = 6,
        .late_restriction_index = 7});

    ck_assert_str_eq(again.miss, "none");
    ck_assert_str_eq(again.remark_facts[0].kind, "request_change");
    ck_assert(again.remark_facts[0].stops);
    ck_assert_str_eq(again.remark_facts[0].subject, "model/m/version/2");
    ck_assert_str_eq(again.remark_facts[0].environment, "production");
    ck_assert_uint_eq(again.why_parts_count, 1);
    ck_assert_str_eq(again.why_parts[0].kind, "permit");
    ck_assert_uint_eq(again.why_parts[0].rule, 1100);
    ck_assert_uint_eq(again.why_parts[0].clause, 3);
    ck_assert_uint_eq(again.late_claimed_time_ms, 5);
    ck_assert_uint_eq(again.late_restriction_time_ms, 6);
    ck_assert_uint_eq(again.late_restriction_index, 7);
}
END_TEST

static const struct older_miss {
    bool allowed;
    const char *why, *miss;
    bool of_approval;
} older_misses[] = {
    {true, "", "none", false},
    {true,
     "this result misses a threshold of the policy, so the ledger counts it as a failed "
     "evaluation: f1 is 0.1",
     "failure", false},
    {true,
     "this result misses a threshold of a current approval, so the ledger counts it as a "
     "failed evaluation: f1 is 0.1",
     "failure", true},
    {false, "if it is allowed, this result counts as a failed evaluation", "failure", false},
    {true, "the ledger counts this report as a drift breach: psi is 0.5", "breach", false},
    {true,
     "this report was already recorded for model/m/version/1, which behaves differently, so "
     "the result gives a warning",
     "none", false},
};

START_TEST(an_older_node_states_a_miss)
{
    const struct older_miss *row = &older_misses[_i];
    const struct tally_ask_result again = dry_run_again(
        (struct tally_ask_result){.outcome.allowed = row->allowed, .why = row->why});

    ck_assert_str_eq(again.miss, row->miss);
    ck_assert_int_eq(again.miss_of_approval, row->of_approval);
}
END_TEST

static const struct older_remark {
    const char *text, *kind;
    bool stops;
} older_remarks[] = {
    {"the policy still requires a wait of 1d: the wait ends in 1d", "wait", false},
    {"the policy still requires quality evidence: there is none", "requirement", false},
    {"the event changes model/m/version/1, which is approved: it loses base/b", "claim_change",
     false},
    {"model/m/version/1 is approved for production, and after this event it may not run there: "
     "it was revoked",
     "approval_change", true},
    {"model/m/version/1 is approved for production, and after this event it may run there "
     "again",
     "approval_change", false},
    {"the event ends the open request of model/m/version/1 for production, with its 0 votes; "
     "the request is closed",
     "request_change", true},
    {"the event blocks the open request of model/m/version/1 for production: it was revoked",
     "request_change", false},
    {"3 more changes for approved or requested versions are not listed; 0 of all 59 end or "
     "shorten a yes",
     "unlisted_changes", true},
    {"the artifact still may run in production, because model/m/version/2 is approved there",
     "advice", false},
    {"the event may change more, because the node had no time to examine every approved or "
     "requested version",
     "advice", true},
    {"the node could not determine whether the event achieves its purpose: busy", "advice",
     true},
    {"2 more remarks are left out", "advice", true},
    {"", "advice", false},
};

START_TEST(an_older_node_makes_a_remark)
{
    const struct older_remark *row = &older_remarks[_i];
    const struct tally_ask_result again = dry_run_again((struct tally_ask_result){
        .outcome.allowed = true, .remarks = &row->text, .remarks_count = 1});

    ck_assert_str_eq(again.remark_facts[0].kind, row->kind);
    ck_assert_int_eq(again.remark_facts[0].stops, row->stops);
}
END_TEST

START_TEST(an_older_node_explains_a_denial)
{
    const struct tally_ask_result again = dry_run_again((struct tally_ask_result){
        .why = "dataset/x is not registered; did you mean dataset/d?; voters would permit it "
               "with an actor with role approver; "
               "gate: 0 of 1 found; the newest result is worse; gate applies because dataset/d "
               "has the data class personal"});
    const struct tally_why_part *parts = again.why_parts;

    ck_assert_uint_eq(again.why_parts_count, 4);
    ck_assert_str_eq(parts[0].kind, "built_in");
    ck_assert_str_eq(parts[0].text, "dataset/x is not registered; did you mean dataset/d?");
    ck_assert_str_eq(parts[1].kind, "permit");
    ck_assert_str_eq(parts[1].rule_name, "voters");
    ck_assert_str_eq(parts[1].detail, "an actor with role approver");
    ck_assert_str_eq(parts[2].kind, "lack");
    ck_assert_str_eq(parts[2].detail, "0 of 1 found; the newest result is worse");
    ck_assert_str_eq(parts[3].kind, "class_applies");
}
END_TEST

START_TEST(an_older_node_lists_requirements)
{
    struct tally_demand_facts facts =
        older_demand("3 approvals (signature meaning: approve) by people with role approver",
                     "1 of 3 found");

    ck_assert_str_eq(facts.kind, "approvals");
    ck_assert_str_eq(facts.lack, "count");
    ck_assert_uint_eq(facts.found, 1);
    ck_assert_uint_eq(facts.needed, 3);
    facts = older_demand("no finding against its weights or inputs, under any name",
                         "base/b, which it is built from, was revoked (record 9)");
    ck_assert_str_eq(facts.kind, "finding");
    ck_assert_str_eq(facts.subject, "base/b");
    facts = older_demand("the approval to expire after 2h", "");
    ck_assert_uint_eq(facts.valid_for_ms, 2 * 3600 * 1000);
    ck_assert_str_eq(facts.lack, "");
    ck_assert_str_eq(older_demand("a wait of 1h", "there is no approval request").lack,
                     "request");
    ck_assert_str_eq(older_demand("the rules of the risk tier high", "").tier, "high");
    facts = older_demand("attention to the warning rejected: it was rejected: no", "");
    ck_assert_str_eq(facts.warning->kind, "rejected");
    ck_assert_str_eq(facts.warning_text, "it was rejected: no");
    ck_assert_str_eq(older_demand("attention to the warning ", "").kind, "other");
}
END_TEST

START_TEST(the_fields_of_a_requirement_override_its_sentences)
{
    const struct tally_demand demand = {"no finding against it", "1 of 2 found"};
    struct tally_demand_facts sent = DEMAND_FACTS("evidence"), again;

    sent.lack = "threshold";
    sent.rule = 1100;
    sent.clause = 2;
    ck_assert_int_eq(transfer_demand(demand, &sent, &again), TALLY_OK);
    ck_assert_str_eq(again.kind, "evidence");
    ck_assert_str_eq(again.lack, "threshold");
    ck_assert_uint_eq(again.rule, 1100);
    ck_assert_uint_eq(again.clause, 2);
    ck_assert_ptr_null(again.warning);
}
END_TEST

START_TEST(a_warning_without_its_cause_is_refused)
{
    struct tally_demand_facts sent = DEMAND_FACTS("warning"), again;

    ck_assert_int_eq(transfer_demand((struct tally_demand){"text", ""}, &sent, &again),
                     TALLY_E_MALFORMED);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("rpc_facts");
    TCase *cases = tcase_create("rpc_facts");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, the_fields_of_a_dry_run_override_its_sentences);
    tcase_add_loop_test(cases, an_older_node_states_a_miss, 0, COUNT(older_misses));
    tcase_add_loop_test(cases, an_older_node_makes_a_remark, 0, COUNT(older_remarks));
    tcase_add_test(cases, an_older_node_explains_a_denial);
    tcase_add_test(cases, an_older_node_lists_requirements);
    tcase_add_test(cases, the_fields_of_a_requirement_override_its_sentences);
    tcase_add_test(cases, a_warning_without_its_cause_is_refused);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
