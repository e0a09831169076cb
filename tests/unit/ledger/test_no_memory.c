/* Goal: a failed allocation gives an error or a clean stop, and never an assertion, a different
 * record or a wrong yes. Method: the process forks at each allocation. In the child that one
 * allocation fails, and its exit code reports the outcome. */
#include <jansson.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <tally/receipt.h>
#include <tally/record.h>
#include <tally/workflow.h>
#include <unistd.h>

#include "artifact/manifest.h"
#include "base/count.h"
#include "base/scoped.h"
#include "base/text/json_tree.h"
#include "crypto/digest.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/json/event_describe.h"
#include "ledger/storage/entries.h"
#include "program/allocated.h"
#include "program/region.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/ledger/ledger_history.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/status_run.h"

enum { WRONG = 100, SILENT = 101 }; /* exit codes */

static bool forks, in_arenas, is_child;
static unsigned failures, stops;
static unsigned countdown; /* unless 0, this allocation from now fails, without a fork */

static bool fails(void)
{
    int status = 0;

    if (countdown > 0) return --countdown == 0;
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
WRAP(void *, reallocarray, true, (void *old, size_t count, size_t size), (old, count, size))
WRAP(char *, strdup, true, (const char *text), (text))
WRAP(char *, arena_strdup, in_arenas, (struct arena * arena, const char *text), (arena, text))
WRAP(bool, arena_extend, in_arenas,
     (struct arena * arena, void *items, uint32_t count, size_t size),
     (arena, items, count, size))
WRAP(void *, arena_alloc, in_arenas, (struct arena * arena, size_t size), (arena, size))
WRAP(void *, arena_zalloc, in_arenas, (struct arena * arena, size_t count, size_t size),
     (arena, count, size))
WRAP(void *, arena_grow, in_arenas,
     (struct arena * arena, void *items, uint32_t count, size_t size),
     (arena, items, count, size))
WRAP(struct bytes, arena_copy, in_arenas, (struct arena * arena, struct bytes bytes),
     (arena, bytes))

static void *libcrypto_malloc(size_t size, const char *file, int line)
{
    (void)file;
    (void)line;
    return mock_malloc(size);
}

/* This must precede the constructor with which libtally initialises libcrypto. */
__attribute__((constructor(101))) static void replace_libcrypto_malloc(void)
{
    if (CRYPTO_set_mem_functions(libcrypto_malloc, NULL, NULL) != 1) abort();
}

/* Each test starts as a program that is no node. */
static void reset(void)
{
    failures = stops = countdown = 0;
    forks = in_arenas = false;
    alloc_on_failure(NULL);
}

static void end(bool good)
{
    forks = false;
    if (is_child) _exit(good ? 0 : WRONG);
    ck_assert(good);
    ck_assert_uint_gt(failures, 0);
}

/* Ends a sweep in which no child may have stopped. Only a child may have had an error. */
static void end_without_stops(enum tally_err err, bool is_right)
{
    end(err == TALLY_OK ? is_right : is_child);
    ck_assert_uint_eq(stops, 0);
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
    end_without_stops(err, same);
    stage_run_close(&run);
}
END_TEST

/* The record is allowed in the first run, and denied in the second. */
START_TEST(a_receipt_is_verified_and_printed_or_fails)
{
    static struct paper paper;
    const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR};
    struct tally_receipt *receipt = NULL;
    enum tally_verdict verdict;
    char *json = NULL, *expected = NULL;

    paper_open(&paper, 3);
    const struct bytes event = fixture_event(&paper.fixture, &spec);
    const uint64_t index = paper_events(&paper, FIXTURE_AUTHOR, &event, 1, _i == 0);

    (void)paper_boundary(&paper);
    const struct bytes proof = paper_receipt(&paper, index, PAPER_EVERYBODY);
    const struct bytes trust = paper_trust(&paper, 0);

    forks = in_arenas = true;
    enum tally_err err = tally_receipt_verify(trust.data, trust.size, proof.data, proof.size,
                                              NULL, &verdict, &receipt, NULL);

    if (err == TALLY_OK)
        err = tally_record_json(receipt->record, receipt->record_size, &json, NULL);
    forks = false;
    if (err == TALLY_OK)
        err = tally_record_json(receipt->record, receipt->record_size, &expected, NULL);
    end_without_stops(err, err == TALLY_OK && receipt->index == index &&
                               strcmp(json, expected) == 0);
    tally_record_json_free(expected);
    tally_record_json_free(json);
    tally_receipt_free(receipt);
    paper_close(&paper);
}
END_TEST

START_TEST(a_draft_is_encoded_completely_or_fails)
{
    static struct fixture fixture;
    const struct tally_signer signers[] = {
        {.name = "author", .public_key = fixture.people[FIXTURE_AUTHOR].public_key},
        {.name = "admin", .public_key = fixture.people[FIXTURE_ADMIN].public_key}};
    const struct tally_hash ledger_id = fixture_hash(1);
    const struct event earlier = {.id = {1}, .claimed_time_ms = 1000};
    const struct draft_fill fill = {.ledger_id = &ledger_id,
                                    .signers = signers,
                                    .signers_count = COUNT(signers),
                                    .earlier = &earlier};
    json_t *first = event_example(EVENT_MODEL_CREATED), *second = json_deep_copy(first);
    struct bytes expected, event = {0};

    fixture_open(&fixture, 3);
    ck_assert_int_eq(draft_encode(first, &fill, fixture.arena, &expected, NULL), TALLY_OK);
    forks = in_arenas = true;
    const enum tally_err err = draft_encode(second, &fill, fixture.arena, &event, NULL);

    end(err == TALLY_OK ? bytes_equal(event, expected) : is_child && err == TALLY_E_NO_MEMORY);
    ck_assert_uint_eq(stops, 0);
    json_decref(first);
    json_decref(second);
    fixture_close(&fixture);
}
END_TEST

/* The tokens have every length around the sizes at which a buffer grows. */
START_TEST(json_is_parsed_and_printed_exactly_or_fails)
{
    char text[256];
    json_t *json = NULL;

    (void)snprintf(text, sizeof text, "{\"k%0*d\":[\"%0*d\\n\",1234567890123456789,0.5]}", _i,
                   1, _i, 2);
    forks = true;
    const enum tally_err err = draft_parse(bytes_of(text, strlen(text)), &json, NULL);
    char *printed = err == TALLY_OK ? json_tree_text(json, JSON_COMPACT) : NULL;

    end(printed != NULL ? strcmp(printed, text) == 0
                        : is_child && (err == TALLY_OK || err == TALLY_E_NO_MEMORY));
    free(printed);
    json_decref(json);
}
END_TEST

/* Without a failure, the result is that of Jansson. Each text is also cut at each position. */
START_TEST(json_is_parsed_as_by_jansson)
{
    static const char *const texts[] = {
        " {\"a\":[1,-0,-2.5e-3,1E2,true,false,null,{},[]],\"\":\"\\u00e9\\ud83d\\ude00\\/\"} ",
        "[9223372036854775807,-9223372036854775808,1e-999]",
        "[9223372036854775808]",
        "[1e999]",
        "{\"a\":1,\"\\u0061\":2}",
        "[\"\\u0000\"]",
        "[\"\\ud83d\"]",
        "[\"\xff\"]",
        "[01]",
        "[1,]",
        "{} x",
        "\"text\"",
        "[NaN]"};

    for (size_t i = 0; i < COUNT(texts); i++)
        for (size_t size = 0; size <= strlen(texts[i]); size++) {
            json_t *ours = json_tree_of(bytes_of(texts[i], size));
            json_t *theirs =
                json_loadb(texts[i], size, JSON_DECODE_ANY | JSON_REJECT_DUPLICATES, NULL);

            ck_assert_msg(ours == theirs || json_equal(ours, theirs), "%s: %zu", texts[i],
                          size);
            json_decref(ours);
            json_decref(theirs);
        }
}
END_TEST

static enum tally_err sign_with(void *key, const uint8_t *message, size_t size,
                                uint8_t ret_signature[64], struct tally_diag *diag)
{
    (void)diag;
    sign_detached(key, message, size, ret_signature);
    return TALLY_OK;
}

START_TEST(an_event_is_made_and_signed_or_fails)
{
    static struct fixture fixture;
    struct sign_key *key = &fixture.people[FIXTURE_ADMIN];
    const struct tally_signer signer = {
        .name = "admin", .public_key = key->public_key, .sign = sign_with, .context = key};
    const struct tally_option options[] = {{"principal", "p1"}, {"kind", "human"}};
    const struct tally_workflow workflow = {.command = "principal register",
                                            .options = options,
                                            .options_count = COUNT(options),
                                            .signers = &signer,
                                            .signers_count = 1};
    struct tally_batch *batch = NULL;
    char *event = NULL;

    fixture_open(&fixture, 3);
    const struct bytes trust = paper_trust_of(&fixture, 0);

    forks = in_arenas = true;
    enum tally_err err = tally_workflow_make(NULL, &workflow, &event, NULL);
    const char *const events[] = {event};

    if (err == TALLY_OK)
        err = tally_batch_sign(trust.data, trust.size, events, 1, &signer, 1, &batch, NULL);
    end_without_stops(err, batch != NULL && memmem(batch->data, batch->size, "principal/p1",
                                                   strlen("principal/p1")) != NULL);
    tally_batch_free(batch);
    tally_event_free(event);
    fixture_close(&fixture);
}
END_TEST

/* libcrypto allocates for each piece of a file. A failure there is no mismatch. This test
 * does not fork, because a child would move its parent's position in the file. */
START_TEST(a_true_claim_about_a_file_holds_or_fails)
{
    struct tally_hash pieces[2];
    struct claim claim = {.path = "weights",
                          .kind = digest_kind("sha256", strlen("sha256")),
                          .piece_size = 3,
                          .digests = bytes_of(pieces, sizeof pieces)};
    const struct manifest_reader reader = {.claims = &(struct claims){&claim, 1}};
    struct hash_state state;
    char folder[256], path[512];

    hash_begin(&state);
    hash_update(&state, "abc", 3);
    hash_finish(&state, &pieces[0]);
    pieces[1] = pieces[0];
    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/weights", folder);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs("abcabc", file), 0);
    ck_assert_int_eq(fclose(file), 0);
    digest_close(digest_open(claim.kind)); /* libcrypto initialises itself */

    for (bool has_failed = true; has_failed;) {
        struct tally_manifest manifest = {0};

        claim.holds = false;
        countdown = ++failures;
        const enum tally_err err =
            manifest_read_with(folder, &reader, NULL, NULL, &manifest, NULL);

        has_failed = countdown == 0;
        countdown = 0;
        ck_assert(err == TALLY_OK ? claim.holds : has_failed);
        tally_manifest_free(&manifest);
    }
    ck_assert_uint_gt(failures, 1);
    folder_remove(folder);
}
END_TEST

START_TEST(the_keys_of_the_state_are_complete_or_exceed_the_limit)
{
    static struct stage_run run;
    const struct entry_key everything = {.family = ENTRY_STATE};
    struct entry_keys all, keys = {.count = 0};
    enum tally_err err = TALLY_E_NO_MEMORY;

    stage_run_open_level(&run, 2);
    struct entries entries = entries_stored(run.run.store, run.run.fixture.arena, NULL);

    ck_assert_int_eq(entry_keys(&entries, &everything, &all), TALLY_OK);
    ck_assert_uint_gt(all.count, 1);
    for (size_t limit = 1; err == TALLY_E_NO_MEMORY; limit += 16) {
        ck_assert_int_eq(arena_open(limit, &entries.arena), TALLY_OK);
        err = entry_keys(&entries, &everything, &keys);
        arena_close(entries.arena);
    }
    ck_assert_int_eq(err, TALLY_OK);
    ck_assert_uint_eq(keys.count, all.count);
    stage_run_close(&run);
}
END_TEST

START_TEST(an_arena_with_a_limit_does_not_stop_even_a_node)
{
    enum { LIMIT = 1024 };
    struct arena *arena = NULL;

    alloc_stop_for_node(expect_message);
    forks = true;
    enum tally_err err = arena_open(LIMIT, &arena);

    if (err == TALLY_OK && arena_alloc(arena, LIMIT) == NULL) err = TALLY_E_NO_MEMORY;
    end_without_stops(err, err == TALLY_OK && arena_alloc(arena, 1) == NULL);
    arena_close(arena);
}
END_TEST

START_TEST(a_region_stops_at_every_failure)
{
    enum { WIDTH = 100000 }; /* more than a chunk, so that region_printf() calls malloc() */
    MAP_OF(int) map = {0};
    int *items = NULL;
    uint32_t count = 0;

    alloc_stop_for_node(expect_message);
    alloc_on_failure(NULL); /* only the message is a node's */
    forks = in_arenas = true;
    struct region *region = region_open();
    const char *key = region_strdup(region, "key");
    const char *wide = region_printf(region, "%*s", WIDTH, key);
    const struct bytes copy = region_copy(region, bytes_of(key, 2));
    const int *zero = region_zalloc(region, 1, sizeof *zero);

    (void)region_alloc(region, 1);
    *REGION_MAP_PUT(region, &map, key) = 7;
    for (int i = 0; i < 4; i++) REGION_APPEND(region, items, count, i);
    count--;
    const int *pushed = REGION_PUSH(region, items, count);

    end(!is_child);
    ck_assert_uint_eq(stops, failures);
    ck_assert_uint_eq(strlen(wide), WIDTH);
    ck_assert_str_eq((const char *)copy.data, "ke");
    ck_assert_int_eq(*zero, 0);
    ck_assert_int_eq(*MAP_GET(&map, "key"), 7);
    ck_assert_int_eq(items[2], 2);
    ck_assert_ptr_eq(pushed, &items[3]);
    ck_assert_int_eq(*pushed, 0);
    region_close(region);
}
END_TEST

static enum tally_err open_two_arenas(struct tally_diag *diag)
{
    SCOPED_ARENA(first, diag);
    SCOPED_ARENA(second, diag);
    return TALLY_OK;
}

START_TEST(a_scoped_arena_that_cannot_be_opened_ends_its_function)
{
    struct tally_diag diag = {""};
    struct arena_scope scope;

    arena_scope_begin(&scope);
    countdown = (unsigned)_i;
    const enum tally_err err = open_two_arenas(&diag);

    ck_assert_int_eq(err, TALLY_E_NO_MEMORY);
    ck_assert_str_eq(diag.text, "out of memory");
    ck_assert_ptr_null(scope.first); /* no arena is still open */
    arena_scope_end(&scope, true);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("no memory");
    TCase *tcase = tcase_create("all");

    json_set_alloc_funcs(mock_malloc, free);
    tcase_add_checked_fixture(tcase, reset, NULL);
    tcase_add_loop_test(tcase, a_verifier_fails_or_gives_the_same_answer, 0, 4);
    tcase_add_loop_test(tcase, a_receipt_is_verified_and_printed_or_fails, 0, 2);
    tcase_add_test(tcase, a_draft_is_encoded_completely_or_fails);
    tcase_add_loop_test(tcase, json_is_parsed_and_printed_exactly_or_fails, 10, 34);
    tcase_add_test(tcase, json_is_parsed_as_by_jansson);
    tcase_add_test(tcase, an_event_is_made_and_signed_or_fails);
    tcase_add_test(tcase, a_true_claim_about_a_file_holds_or_fails);
    tcase_add_test(tcase, the_keys_of_the_state_are_complete_or_exceed_the_limit);
    tcase_add_test(tcase, an_arena_with_a_limit_does_not_stop_even_a_node);
    tcase_add_loop_test(tcase, a_scoped_arena_that_cannot_be_opened_ends_its_function, 1, 3);
    tcase_add_test(tcase, a_region_stops_at_every_failure);
    tcase_add_test(tcase, a_node_stops_or_derives_the_same_records);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
