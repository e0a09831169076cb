/* Goal: which batches are barred, and how many of their events the leader admits. */
#include <check.h>
#include <string.h>

#include "core/denials.h"
#include "support/check_main.h"
#include "support/ledger/trust_run.h"

static struct denials denials;

static void setup(void)
{
    memset(&denials, 0, sizeof denials);
}

static bool admit(uint32_t account, uint64_t batch_id, uint32_t events_count)
{
    struct ledger_barred barred = {.events_count = events_count, .batch_id = batch_id};

    memcpy(barred.account.bytes, &account, sizeof account);
    return denials_admit(&denials, &barred);
}

START_TEST(events_count_once_and_only_if_admitted)
{
    ck_assert(!admit(1, 1, LEDGER_BARRED_EVENTS + 1));
    ck_assert(admit(1, 2, LEDGER_BARRED_EVENTS - 1));
    ck_assert(admit(1, 2, LEDGER_BARRED_EVENTS - 1)); /* a retry */
    ck_assert(!admit(1, 3, 2));
    ck_assert(admit(1, 4, 1));
    ck_assert(!admit(1, 5, 1));
    ck_assert(admit(1, 4, 1)); /* a retry at the limit */
    ck_assert(admit(1, 6, 0)); /* not barred */
    ck_assert(admit(2, 5, 1));
}
END_TEST

START_TEST(a_full_table_replaces_the_oldest_account)
{
    for (uint32_t i = 0; i < LEDGER_BARRED_EVENTS; i++) ck_assert(admit(0, i, 1));
    for (uint32_t i = 1; i < DENIALS_ACCOUNTS; i++)
        ck_assert(admit(i, 0, LEDGER_BARRED_EVENTS));
    ck_assert(!admit(0, 100, 1));
    ck_assert(admit(DENIALS_ACCOUNTS, 0, 1));
    ck_assert(!admit(1, 100, 1));
    ck_assert(admit(0, 100, 1));
}
END_TEST

/* Is a batch of these notes barred if `first` and `second` sign it? */
static bool is_barred(struct ledger_run *run, enum fixture_who first, enum fixture_who second,
                      const struct fixture_spec *specs, uint32_t count)
{
    struct fixture *fixture = &run->fixture;
    struct batch_signer signers[2] = {{.meaning = MEANING_AUTHOR}, {.meaning = MEANING_AUTHOR}};
    struct event events[2];
    const struct batch batch = {
        .events = events, .events_count = count, .signers = signers, .signers_count = 2};
    struct ledger_barred barred;

    fixture_key_id(fixture, first, &signers[0].key_id);
    fixture_key_id(fixture, second, &signers[1].key_id);
    for (uint32_t i = 0; i < count; i++) {
        const struct bytes event = fixture_event(fixture, &specs[i]);

        ck_assert_int_eq(event_decode(event, fixture->arena, &events[i], NULL), TALLY_OK);
    }
    ck_assert_int_eq(ledger_flush(run->ledger, NULL), TALLY_OK);
    ck_assert_int_eq(ledger_barred(run->store, &batch, fixture->arena, &barred, NULL),
                     TALLY_OK);
    return barred.events_count > 0;
}

START_TEST(a_batch_is_barred_only_if_every_event_is)
{
    const enum fixture_who admin = FIXTURE_ADMIN, author = FIXTURE_AUTHOR;
    const enum fixture_who other = FIXTURE_EVERYONE, made = FIXTURE_SECOND;
    struct fixture_spec notes[2] = {trust_run_note(), trust_run_note()};
    struct ledger_run run;

    ledger_run_open(&run);
    notes[0].who = author;
    notes[1].who = other;
    ck_assert(!is_barred(&run, author, other, notes, 1));
    trust_run(&run, admin, FIXTURE_PEOPLE, trust_run_suspend(author), 0);
    ck_assert(is_barred(&run, author, other, notes, 1));
    ck_assert(!is_barred(&run, author, other, notes, 2));
    notes[1].on_behalf_of = fixture_actor(author);
    ck_assert(is_barred(&run, author, other, notes, 2));

    /* A principal that a compromised key registered. */
    const uint64_t since = ledger_size(run.ledger);
    trust_run(&run, admin, FIXTURE_PEOPLE, trust_run_register(made), 0);
    trust_run(&run, admin, FIXTURE_PEOPLE, trust_run_enroll(&run, made, made), 0);
    notes[0].who = made;
    ck_assert(!is_barred(&run, made, other, notes, 1));
    trust_run(&run, other, FIXTURE_PEOPLE, trust_run_compromised(&run, admin, admin, since), 0);
    ck_assert(is_barred(&run, made, other, notes, 1));

    /* The revoked key is only a cosigner. */
    notes[1].on_behalf_of = NULL;
    ck_assert(!is_barred(&run, other, author, &notes[1], 1));
    ck_assert(is_barred(&run, other, admin, &notes[1], 1));
    ledger_run_close(&run);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("denials");
    TCase *tc = tcase_create("denials");

    tcase_add_checked_fixture(tc, setup, NULL);
    tcase_add_test(tc, events_count_once_and_only_if_admitted);
    tcase_add_test(tc, a_full_table_replaces_the_oldest_account);
    tcase_add_test(tc, a_batch_is_barred_only_if_every_event_is);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
