/* Goal: which batches count against a rate limit, and when the leader admits them. */
#include <check.h>
#include <string.h>

#include "core/rates.h"
#include "support/check_main.h"
#include "support/ledger/trust_run.h"
#include "support/net/lone_node.h"

static struct rates rates;
static struct lone_node lone;
static uint64_t batches;

static void setup(void)
{
    memset(&rates, 0, sizeof rates);
}

/* A new batch under a limit of 10 events a second, with a burst of 20. */
static struct rate_charge charge_new(uint32_t account, uint32_t events_count)
{
    struct rate_charge charge = {
        .limit = {10, 20}, .batch_id = ++batches, .events_count = events_count};

    memcpy(charge.account.bytes, &account, sizeof account);
    return charge;
}

static bool admit(uint32_t account, uint32_t events_count, uint64_t now_ms)
{
    const struct rate_charge charge = charge_new(account, events_count);

    return rates_admit(&rates, &charge, now_ms);
}

START_TEST(the_bucket_refills_up_to_the_burst)
{
    ck_assert(admit(1, 19, 0));
    ck_assert(!admit(1, 2, 0));
    ck_assert(admit(1, 1, 0));
    ck_assert(!admit(1, 1, 99));
    ck_assert(admit(2, 20, 99));
    ck_assert(admit(1, 1, 100));
    ck_assert(admit(1, 20, 60000));
    ck_assert(!admit(1, 1, 60000));
}
END_TEST

START_TEST(a_batch_above_the_burst_leaves_a_debt)
{
    ck_assert(admit(1, 1, 0));
    ck_assert(!admit(1, 50, 99));
    ck_assert(admit(1, 50, 100));
    ck_assert(!admit(1, 1, 3199));
    ck_assert(admit(1, 1, 3200));
}
END_TEST

START_TEST(a_retry_is_free)
{
    const struct rate_charge charge = charge_new(1, 10);

    for (int i = 0; i < 5; i++) ck_assert(rates_admit(&rates, &charge, 0));
    ck_assert(admit(1, 10, 0));
    ck_assert(rates_admit(&rates, &charge, 0));
    ck_assert(!admit(1, 1, 0));
}
END_TEST

START_TEST(a_full_table_keeps_the_emptiest_bucket)
{
    ck_assert(admit(1, 20, 0));
    for (uint32_t i = 2; i < 2 * RATES_ACCOUNTS; i++) ck_assert(admit(i, 19, 0));
    ck_assert(!admit(1, 1, 0));
}
END_TEST

/* Pass a note of the author through ingress. */
static enum tally_err ingress_of(struct ledger_run *run, const struct rate_limits *limits,
                                 bool forged, struct admission *ret_admission,
                                 struct tally_diag *diag)
{
    struct fixture_spec spec = trust_run_note();
    struct job_ingress ingress = {0};

    spec.who = FIXTURE_AUTHOR;
    const struct bytes event = fixture_event(&run->fixture, &spec);
    struct buffer *batch = buffer_copy(fixture_batch(&run->fixture, FIXTURE_AUTHOR, &event, 1));

    ck_assert_ptr_nonnull(batch);
    if (forged) batch->data[batch->size - 10] ^= 1;
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    const struct job_ingress_setup node = {.store = run->store,
                                           .ledger_id = &run->fixture.ledger_id,
                                           .limits = limits,
                                           .batch_cache = ledger_batch_cache(run->ledger),
                                           .trials = trials_open(run->store)};
    const enum tally_err err = job_ingress(&node, batch, run->fixture.arena, &ingress, diag);

    trials_close(node.trials);
    buffer_release(batch);
    *ret_admission = ingress.admission;
    return err;
}

START_TEST(only_a_valid_signature_is_charged)
{
    const char *actor = fixture_actor(FIXTURE_AUTHOR);
    const struct rate_override overrides[] = {{"another", {1, 1}},
                                              {strchr(actor, '/') + 1, {7, 9}}};
    struct rate_limits limits = {0};
    struct tally_diag diag = {{0}};
    struct admission found;
    struct ledger_run run;

    ledger_run_open(&run);
    ck_assert_int_eq(ingress_of(&run, &limits, false, &found, &diag), TALLY_OK);
    ck_assert_uint_eq(found.charge.limit.events_per_second, 0);
    limits = (struct rate_limits){{3, 4}, overrides, 1};
    ck_assert_int_eq(ingress_of(&run, &limits, false, &found, &diag), TALLY_OK);
    ck_assert_uint_eq(found.charge.limit.events_per_second, 3);
    limits.overrides_count = 2;
    ck_assert_int_eq(ingress_of(&run, &limits, false, &found, &diag), TALLY_OK);
    ck_assert_str_eq(found.actor, actor);
    ck_assert_ptr_nonnull(strstr(diag.text, actor));
    ck_assert_ptr_nonnull(strstr(diag.text, "7 events a second (burst 9)"));

    ck_assert_int_eq(ingress_of(&run, &limits, true, &found, &diag), TALLY_E_SIGNATURE);
    trust_run(&run, FIXTURE_ADMIN, FIXTURE_PEOPLE,
              trust_run_revoke(&run, FIXTURE_AUTHOR, FIXTURE_AUTHOR), 0);
    ck_assert_int_eq(ingress_of(&run, &limits, false, &found, &diag), TALLY_OK);
    ck_assert_uint_eq(found.barred.events_count, 1);
    ck_assert_uint_eq(found.charge.limit.events_per_second, 0);
    ledger_run_close(&run);
}
END_TEST

static const struct node_action *append(uint64_t handle, const struct admission *admission)
{
    struct node_event event = {.type = NODE_APPEND};

    event.append.handle = handle;
    event.append.batch = buffer_copy(lone_node_batch(&lone, "model/a"));
    event.append.events_count = 1;
    event.append.admission = *admission;
    event.append.deadline_ms = lone.now_ms + 1000;
    lone_node_step(&lone, &event);
    buffer_release(event.append.batch);
    return lone_node_answer(&lone, handle);
}

START_TEST(the_leader_counts_and_logs_refusals)
{
    const struct admission barred = {.barred.events_count = LEDGER_BARRED_EVENTS + 1};
    struct node_status status;

    lone_node_lead(&lone);
    lone.watched = "rate_limited";
    ck_assert_ptr_null(append(1, &(struct admission){.charge = charge_new(1, 20)}));
    const struct node_action *refusal =
        append(2, &(struct admission){.charge = charge_new(1, 1)});
    ck_assert_int_eq(refusal->answer_append.code, TALLY_E_BUSY);
    ck_assert(refusal->answer_append.rate_limited);
    ck_assert_uint_eq(lone.watched_count, 1);
    lone.watched = "denials_limited";
    ck_assert_int_eq(append(3, &barred)->answer_append.code, TALLY_E_SIGNERS);
    ck_assert_uint_eq(lone.watched_count, 2);
    node_status(lone.node, lone.now_ms, &status);
    ck_assert_uint_eq(status.refused[ADMISSION_RATE], 1);
    ck_assert_uint_eq(status.refused[ADMISSION_DENIALS], 1);
    lone_node_close(&lone);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rates");
    TCase *tc = tcase_create("rates");

    tcase_add_checked_fixture(tc, setup, NULL);
    tcase_add_test(tc, the_bucket_refills_up_to_the_burst);
    tcase_add_test(tc, a_batch_above_the_burst_leaves_a_debt);
    tcase_add_test(tc, a_retry_is_free);
    tcase_add_test(tc, a_full_table_keeps_the_emptiest_bucket);
    tcase_add_test(tc, only_a_valid_signature_is_charged);
    tcase_add_test(tc, the_leader_counts_and_logs_refusals);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
