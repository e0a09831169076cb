/* Goal: an answer is never computed from entries of two different moments, and unrelated writes
 * do not delay it. Method: the reader itself applies a block between two of its reads. */
#include <stdio.h>

#include "governance/state/subject.h"
#include "ledger/answers/check.h"
#include "support/check_main.h"
#include "support/ledger/ledger_run.h"

static struct ledger_run run;

struct reading {
    uint32_t calls;
    uint32_t disturbed; /* so many of the first calls apply a block */
    bool related;       /* that block creates the model that was just read */
    bool before, after; /* is the model registered? */
};

static enum tally_err read_twice(const struct entries *entries, const struct applied *applied,
                                 void *context)
{
    struct reading *reading = context;
    const uint32_t call = reading->calls++;
    struct subject_state subject_state;
    char model[32];
    bool found;

    (void)applied;
    (void)snprintf(model, sizeof model, "model/m%u", (unsigned)call);
    ck_assert_int_eq(subject_state_find(entries, model, strlen(model), &found, &subject_state),
                     TALLY_OK);
    reading->before = subject_state.registered;
    if (call < reading->disturbed) {
        const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED,
                                          .who = FIXTURE_AUTHOR,
                                          .subject = reading->related ? model : "model/other"};

        ck_assert(ledger_run_event(&run, &spec, NULL)->allowed);
        ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    }
    ck_assert_int_eq(subject_state_find(entries, model, strlen(model), &found, &subject_state),
                     TALLY_OK);
    reading->after = subject_state.registered;
    /* An error that comes from a torn state must not count either. */
    return reading->before == reading->after ? TALLY_OK : TALLY_E_CORRUPT;
}

static const struct {
    uint32_t disturbed;
    bool related;
    enum tally_err want;
    uint32_t calls;
} rows[] = {
    {0, false, TALLY_OK, 1},
    {1, false, TALLY_OK, 1},
    {2, true, TALLY_OK, 3},
    {100, true, TALLY_E_BUSY, 8},
};

START_TEST(a_block_between_two_reads)
{
    struct reading reading = {.disturbed = rows[_i].disturbed, .related = rows[_i].related};

    ledger_run_open(&run);
    ck_assert_int_eq(consistent_read(run.store, run.fixture.arena, read_twice, &reading, NULL),
                     rows[_i].want);
    ck_assert_uint_eq(reading.calls, rows[_i].calls);
    ledger_run_close(&run);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("consistent");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, a_block_between_two_reads, 0, sizeof rows / sizeof rows[0]);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
