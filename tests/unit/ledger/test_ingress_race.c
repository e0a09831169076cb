/* Goal: a retry is not reported as a conflict when apply stores the first attempt during its
 * lookups. Method: the lookup function applies the batch itself. */
#include <check.h>

#include "ledger/read/read.h"
#include "ledger/storage/entries.h"
#include "support/check_main.h"
#include "support/ledger/trust_run.h"

static struct ledger_run run;
static struct bytes encoded;
static int lookups_left;

static void apply(void)
{
    ledger_run_batches(&run, &encoded, 1, false);
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
}

/* Apply the batch just before one of the lookups. */
static enum tally_err get(void *context, const struct entry_key *key, struct arena *arena,
                          struct bytes *ret_value, struct tally_diag *diag)
{
    const struct entries *stored = context;

    if (lookups_left-- == 0) apply();
    return stored->get(stored->context, key, arena, ret_value, diag);
}

START_TEST(apply_between_two_lookups)
{
    struct fixture_spec note = trust_run_note();
    enum ingress_ids ids = INGRESS_CONFLICT;
    struct bytes events[3];
    struct batch batch;

    ledger_run_open(&run);
    struct fixture *fixture = &run.fixture;
    struct entries stored = entries_stored(run.store, fixture->arena, NULL);
    const struct entries entries = {.get = get, .context = &stored, .arena = fixture->arena};

    note.who = FIXTURE_AUTHOR;
    for (size_t i = 0; i < 3; i++) events[i] = fixture_event(fixture, &note);
    /* Without a later id of this actor, ingress would skip the lookups. */
    const struct bytes later = fixture_event(fixture, &note);
    encoded = fixture_batch(fixture, FIXTURE_AUTHOR, &later, 1);
    apply();

    encoded = fixture_batch(fixture, FIXTURE_AUTHOR, events, 3);
    ck_assert_int_eq(batch_decode(encoded, &fixture->ledger_id, fixture->arena, &batch, NULL),
                     TALLY_OK);
    lookups_left = _i;
    ck_assert_int_eq(ledger_known(&entries, &batch, &ids), TALLY_OK);
    ck_assert_int_eq(ids, INGRESS_KNOWN);
    ledger_run_close(&run);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ingress race");
    TCase *tc = tcase_create("retry");

    tcase_add_loop_test(tc, apply_between_two_lookups, 0, 4);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
