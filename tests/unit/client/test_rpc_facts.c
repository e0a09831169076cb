/* Goal: a client gets the facts of dry runs and requirements from their fields, whatever the
 * sentences say. Method: responses are encoded and decoded. */
#include <check.h>
#include <tally/eligibility.h>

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

static struct tally_ask_result dry_run_again(struct tally_ask_result sent)
{
    struct rpc_response received;

    ck_assert_int_eq(transfer(&(struct rpc_response){.kind = RPC_ASK, .ask = sent}, &received),
                     TALLY_OK);
    return received.ask;
}

static enum tally_err transfer_demand(struct tally_demand demand,
                                      const struct tally_demand_facts *facts,
                                      struct tally_demand_facts *ret_facts)
{
    const struct tally_approval approval = {.demands = &demand, .demands_count = 1};
    const struct rpc_response sent = {
        .kind = RPC_APPROVALS,
        .approvals = {.approvals = &approval, .approvals_count = 1, .demand_facts = &facts}};
    struct rpc_response received;
    const enum tally_err err = transfer(&sent, &received);

    if (err == TALLY_OK) *ret_facts = received.approvals.demand_facts[0][0];
    return err;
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
    tcase_add_test(cases, the_fields_of_a_requirement_override_its_sentences);
    tcase_add_test(cases, a_warning_without_its_cause_is_refused);
    suite_add_tcase(suite, cases);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
