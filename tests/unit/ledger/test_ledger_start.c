/* Goal: a large ledger is open before its map is read, and nobody notices: the next checkpoint
 * has the root that it should have, and damage is found before one is made. Method: a ledger
 * with so many records that the map is read beside it, started again. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/os/file.h"
#include "formats/event/level.h"
#include "store/store_internal.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/ledger/ledger_run.h"

static struct ledger_run run;
static char folder[64];

static void setup(void)
{
    static struct bytes events[LIMIT_BLOCK_EVENTS];
    struct fixture_spec spec = {.type = EVENT_ANNOTATION_ADDED, .who = FIXTURE_AUTHOR};
    struct bytes batch;

    folder_make(folder, sizeof folder);
    ledger_run_open_level(&run, LEVEL_NEWEST);
    run.store->path = folder; /* what is beside a store is on the disk */
    ledger_run_version(&run, NULL, NULL);
    for (uint32_t i = 0; i < LIMIT_BLOCK_EVENTS; i++) {
        spec.id = 1000 + i;
        events[i] = fixture_event(&run.fixture, &spec);
    }
    batch = fixture_batch(&run.fixture, FIXTURE_AUTHOR, events, LIMIT_BLOCK_EVENTS);
    ledger_run_batches(&run, &batch, 1, true);
    ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
}

static void teardown(void)
{
    char path[96];

    ledger_run_close(&run);
    snprintf(path, sizeof path, "%s.map", folder);
    (void)unlink(path);
    folder_remove(folder);
}

static void read_state_tree(void)
{
    ledger_run_restart(&run);
    ck_assert_int_eq(ledger_wait(run.ledger, NULL), TALLY_OK);
}

START_TEST(goes_on_where_it_ended)
{
    const struct fixture_spec spec = {
        .type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR, .subject = "model/n"};

    ledger_run_restart(&run); /* and ends while it reads */
    ledger_run_restart(&run);
    if (_i == 1) {
        ck_assert_int_eq(ledger_wait(run.ledger, NULL), TALLY_OK);
        ck_assert(!ledger_is_reading(run.ledger));
    }
    ck_assert(ledger_run_event(&run, &spec, NULL)->allowed);
    ledger_run_audit(&run);
}
END_TEST

/* Once it has read its map it has a file, and goes on at once, however it ends. */
START_TEST(state_tree_in_a_file)
{
    struct fixture_spec spec = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR};
    char subject[32];

    read_state_tree();
    for (unsigned i = 0; i < 6; i++) {
        ledger_run_restart(&run);
        ck_assert(!ledger_is_reading(run.ledger));
        snprintf(subject, sizeof subject, "model/n%u", i);
        spec.subject = subject;
        ck_assert(ledger_run_event(&run, &spec, NULL)->allowed);
        ck_assert_int_eq(ledger_flush(run.ledger, NULL), TALLY_OK);
    }
    ledger_run_audit(&run);
}
END_TEST

/* It is read when it is needed, and so is its damage found. Without it all is as it was. */
START_TEST(damaged_file)
{
    enum { END = 72 + 80 }; /* of the file, and the root */
    const struct fixture_spec spec = {
        .type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR, .subject = "model/n"};
    struct bytes event = fixture_event(&run.fixture, &spec);
    const struct bytes batch = fixture_batch(&run.fixture, FIXTURE_AUTHOR, &event, 1);
    uint8_t *data = NULL;
    char path[96];
    struct tally_diag diag;
    size_t size = 0;

    read_state_tree();
    snprintf(path, sizeof path, "%s.map", store_path(run.store));
    ck_assert_int_eq(file_read(path, SIZE_MAX, &data, &size, NULL), TALLY_OK);
    memset(data + 16, 0, size - 16 - END); /* a start looks at the rest */
    ck_assert_int_eq(file_write(path, bytes_of(data, size), 0600, NULL), TALLY_OK);
    free(data);
    ledger_run_restart(&run);
    ck_assert(!ledger_is_reading(run.ledger));
    const struct bytes block = fixture_block_events(&run.fixture, &run.chain, true, &batch, 1);

    ck_assert_int_eq(ledger_apply(run.ledger, block, true, &run.result, &diag), TALLY_E_BUSY);
    ck_assert_ptr_nonnull(strstr(diag.text, path));
    ledger_run_restart(&run);
    ledger_run_block(&run, block);
    ledger_run_audit(&run);
}
END_TEST

START_TEST(damage_is_found)
{
    static const uint8_t never[33] = "r"; /* a key of a person whom nobody registered */
    const struct store_put put = {.family = STORE_STATE,
                                  .key = bytes_of(never, sizeof never),
                                  .value = bytes_of(never, 1)};
    struct tally_diag diag;
    struct bytes block;

    ck_assert_int_eq(store_put(run.store, &put, 1, &diag), TALLY_OK);
    ledger_run_restart(&run);
    block = fixture_block_events(&run.fixture, &run.chain, true, NULL, 0);
    ck_assert_int_eq(ledger_apply(run.ledger, block, true, &run.result, &diag),
                     TALLY_E_CORRUPT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ledger start");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, goes_on_where_it_ended, 0, 2);
    tcase_add_test(tcase, damage_is_found);
    tcase_add_test(tcase, state_tree_in_a_file);
    tcase_add_test(tcase, damaged_file);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
