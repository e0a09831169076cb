/* Goal: a failed allocation gives an error or a clean stop, and never an assertion, a different
 * record or a wrong yes. Method: the process forks at each allocation. In the child that one
 * allocation fails, and its exit code reports the outcome. */
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "crypto/hash.h"
#include "program/allocated.h"
#include "support/check_main.h"
#include "support/ledger/ledger_history.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/status_run.h"

enum { WRONG = 100, SILENT = 101 }; /* exit codes */

static bool forks, in_arenas, is_child;
static unsigned failures, stops;

static bool fails(void)
{
    int status = 0;

    if (!forks) return false;
    forks = false;
    const pid_t child = fork();

    is_child = child == 0;
    if (is_child) return true;
    failures++;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(WIFEXITED(status) &&
                      (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == TALLY_E_NO_MEMORY),
                  "allocation %u: wait status %#x", failures, (unsigned)status);
    stops += WEXITSTATUS(status) != 0;
    forks = true;
    return false;
}

#define WRAP(type, name, when, parameters, arguments)                                          \
    type real_##name parameters __asm__("__real_" #name);                                      \
    type mock_##name parameters __asm__("__wrap_" #name);                                      \
    type mock_##name parameters                                                                \
    {                                                                                          \
        static type none;                                                                      \
        return (when) && fails() ? none : real_##name arguments;                               \
    }

WRAP(void *, malloc, true, (size_t size), (size))
WRAP(void *, calloc, true, (size_t count, size_t size), (count, size))
WRAP(void *, realloc, true, (void *old, size_t size), (old, size))
WRAP(void *, arena_alloc, in_arenas, (struct arena * arena, size_t size), (arena, size))
WRAP(void *, arena_zalloc, in_arenas, (struct arena * arena, size_t count, size_t size),
     (arena, count, size))
WRAP(void *, arena_grow, in_arenas,
     (struct arena * arena, void *items, uint32_t count, size_t size),
     (arena, items, count, size))
WRAP(struct bytes, arena_copy, in_arenas, (struct arena * arena, struct bytes bytes),
     (arena, bytes))

static void end(bool good)
{
    forks = false;
    if (is_child) _exit(good ? 0 : WRONG);
    ck_assert(good);
    ck_assert_uint_gt(failures, 0);
}

static void expect_message(const char *line)
{
    if (strstr(line, "out of memory") == NULL) _exit(SILENT);
}

static enum tally_err apply_all(const struct history *history, struct store *store,
                                struct tally_hash *ret_root)
{
    struct ledger *ledger = NULL;
    struct ledger_block_result result;
    enum tally_err err = ledger_open(store, &ledger, NULL);

    for (size_t i = 0; i < HISTORY_BLOCKS && err == TALLY_OK; i++)
        err = ledger_apply(ledger, history->blocks[i], false, &result, NULL);
    if (err == TALLY_OK) err = ledger_flush(ledger, NULL);
    if (err == TALLY_OK) *ret_root = ledger_boundary(ledger).root;
    ledger_close(ledger);
    return err;
}

START_TEST(a_node_stops_or_derives_the_same_records)
{
    static struct history history;
    struct tally_hash expected, root = {{0}};
    struct store *stores[2];

    history_open(&history);
    for (size_t i = 0; i < 2; i++) {
        stores[i] = history_store(&history);
        history_store_all(&history, stores[i]);
    }
    ck_assert_int_eq(apply_all(&history, stores[0], &expected), TALLY_OK);
    alloc_stop_for_node(expect_message);
    in_arenas = false;
    forks = true;
    const enum tally_err err = apply_all(&history, stores[1], &root);

    end(err == TALLY_E_NO_MEMORY || (err == TALLY_OK && hash_equal(&root, &expected)));
    ck_assert_uint_gt(stops, 0);
    for (size_t i = 0; i < 2; i++) store_close(stores[i]);
    history_close(&history);
}
END_TEST

/* The library must not end the process, so every allocation from an arena can fail too. */
START_TEST(a_verifier_fails_or_gives_the_same_answer)
{
    static struct stage_run run;
    const struct tally_hash root = fixture_hash(1);
    const struct tally_check_query query = {.manifest_root = root.bytes,
                                            .environment = "production"};
    struct tally_status *status = NULL;

    stage_run_open_level(&run, 3 + (uint32_t)_i / 2);
    (void)stage_run_reach(&run, (struct stage_step){0});
    if (_i % 2 == 1) (void)legacy_run_revoke_base(&run, "base/b", STAGE_BASE_BYTES);
    const struct tally_check_result said = status_run_prove(&run.run, &query);
    const struct bytes trust = paper_trust_of(&run.run.fixture, 0);

    ck_assert_int_eq(said.answer == TALLY_OK, _i % 2 == 0);
    forks = in_arenas = true;
    const enum tally_err err = tally_status_verify(trust.data, trust.size, said.proof.data,
                                                   said.proof.size, &query, &status, NULL);
    const bool same = err == TALLY_OK && status->answer.answer == said.answer;

    tally_status_free(status);
    end(same || (is_child && err != TALLY_OK));
    ck_assert_uint_eq(stops, 0);
    stage_run_close(&run);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("no memory");
    TCase *tcase = tcase_create("all");

    tcase_add_loop_test(tcase, a_verifier_fails_or_gives_the_same_answer, 0, 4);
    /* This comes last, because the process remains a node. */
    tcase_add_test(tcase, a_node_stops_or_derives_the_same_records);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
