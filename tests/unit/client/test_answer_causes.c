/* Goal: a client takes the cause of a no from its fields, and reads a sentence only in a cache
 * file of release 0.7.0. Method: such files, and responses with a misleading text. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/os/file.h"
#include "client/rpc/rpc.h"
#include "gate/check/last_answer.h"
#include "gate/check/result.h"
#include "rpc.pb-c.h"
#include "support/check_main.h"
#include "support/folder.h"

#define WITHDRAWN                                                                              \
    "not approved for this environment: the approval of model/m/version/1 was withdrawn "      \
    "(record 41)"

static struct arena *arena;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

/* ---- responses ---- */

static Tally__CheckResponse message_of(enum tally_err code, const char *reason, const char *why)
{
    static uint8_t root[32];
    Tally__CheckResponse message = TALLY__CHECK_RESPONSE__INIT;

    message.answer = code;
    message.reason = arena_strdup(arena, reason);
    message.why = arena_strdup(arena, why);
    message.manifest_root = (ProtobufCBinaryData){sizeof root, root};
    message.as_of_ms = 1;
    return message;
}

static enum tally_err decode(Tally__CheckResponse *message, struct tally_answer *ret_answer)
{
    Tally__Response response = TALLY__RESPONSE__INIT;
    struct rpc_response decoded = {.kind = RPC_CHECK};
    uint8_t *data = arena_alloc(arena, 1024);

    response.body_case = TALLY__RESPONSE__BODY_CHECK;
    response.check = message;
    const enum tally_err err = rpc_response_decode(
        bytes_of(data, tally__response__pack(&response, data)), arena, &decoded, NULL);

    *ret_answer = decoded.answer;
    return err;
}

START_TEST(the_fields_of_a_node_win_over_its_text)
{
    Tally__CheckResponse message = message_of(TALLY_E_NOT_APPROVED, "not_approved", WITHDRAWN);
    Tally__Cause cause = TALLY__CAUSE__INIT;
    struct tally_answer answer;

    cause.kind = arena_strdup(arena, "never_approved");
    message.cause = &cause;
    ck_assert_int_eq(decode(&message, &answer), TALLY_OK);
    ck_assert_str_eq(answer.cause.kind, "never_approved");
    ck_assert_uint_eq(answer.cause.record, 0);
}
END_TEST

/* A caller indexes both lists by one count, whatever a node sends. */
START_TEST(each_warning_has_one_cause)
{
    const size_t causes_count = (size_t)_i;
    Tally__CheckResponse message = message_of(TALLY_OK, "", "approved");
    Tally__AnswerWarning warning = TALLY__ANSWER_WARNING__INIT, *warnings[] = {&warning};
    Tally__Cause cause = TALLY__CAUSE__INIT, *causes[] = {&cause, &cause};
    struct tally_answer answer;

    warning.type = arena_strdup(arena, "incident");
    warning.text = arena_strdup(
        arena, "incident/i about base/b is open (record 5); this version runs on base/b");
    message.warnings = warnings;
    message.n_warnings = 1;
    message.warning_causes = causes;
    message.n_warning_causes = causes_count;
    message.cause = &cause;
    if (causes_count != 1) {
        ck_assert_int_ne(decode(&message, &answer), TALLY_OK);
        return;
    }
    ck_assert_int_eq(decode(&message, &answer), TALLY_OK);
    ck_assert_uint_eq(answer.warnings_count, 1);
    ck_assert_str_eq(answer.warning_causes[0].subject, "");
    ck_assert_str_eq(answer.warning_causes[0].runs_on, "");
}
END_TEST

/* ---- proofs ---- */

/* Describes the warnings of a yes with one proven warning, after a node has listed these. */
static const char *warnings_after(const struct tally_warning *listed, size_t count)
{
    static const struct tally_warning proven = {"incident", "an incident is open", 0};
    static const struct tally_cause proven_cause = {"incident", .subject = "incident/proven"};
    static const struct tally_cause listed_causes[2] = {{.subject = "incident/claimed"}};
    static char text[64];
    struct tally_status status = {.feature_level = 4};
    const struct tally_answer answer = {.check.warning = "an inc",
                                        .warnings = listed,
                                        .warnings_count = count,
                                        .warning_causes = listed_causes};
    struct gate_reply reply = {.answer = &answer};
    struct gate_result proof = {.status = &status,
                                .answer = {.check.warning = proven.text,
                                           .warnings = &proven,
                                           .warnings_count = 1,
                                           .warning_causes = &proven_cause}};

    ck_assert_int_eq(arena_open(0, &proof.arena), TALLY_OK);
    gate_result_add_details(&proof, &reply);
    ck_assert_str_eq(proof.answer.warning_causes[0].subject, "incident/proven");
    (void)snprintf(text, sizeof text, "%zu: %s", proof.answer.warnings_count,
                   proof.answer.check.warning);
    arena_close(proof.arena);
    return text;
}

/* A node cuts the text that joins its warnings, and may word a warning differently. */
START_TEST(a_node_may_add_warnings_but_not_replace_one)
{
    static const struct tally_warning listed[] = {{"incident", "in other words", 0},
                                                  {"rolled_back", "it was rolled back", 0}};

    ck_assert_str_eq(warnings_after(listed, 2), "2: an incident is open; it was rolled back");
    ck_assert_str_eq(warnings_after(listed + 1, 1), "1: an incident is open");
    ck_assert_str_eq(warnings_after(listed, 0), "1: an incident is open");
}
END_TEST

/* ---- the cache ---- */

static void replace_record(const char *folder, const char *json)
{
    const char *answers = arena_printf(arena, "%s/answers-%064d", folder, 0);
    DIR *directory = opendir(answers);
    const struct dirent *entry;

    ck_assert_ptr_nonnull(directory);
    do entry = readdir(directory);
    while (entry != NULL && entry->d_name[0] == '.');
    ck_assert_ptr_nonnull(entry);
    ck_assert_int_eq(file_write(arena_printf(arena, "%s/%s", answers, entry->d_name),
                                text_bytes(json), 0644, NULL),
                     TALLY_OK);
    (void)closedir(directory);
}

START_TEST(a_stored_withdrawal_stays_a_stop)
{
    static const uint8_t root[32];
    const struct tally_question question = {
        .check = {.manifest_root = root, .environment = "e"}};
    const struct last_answer no = {.code = TALLY_E_NOT_APPROVED,
                                   .reason = "not_approved",
                                   .why = {"other words"},
                                   .withdrawn = true};
    char folder[256];
    const struct tally_gate gate = {.cache = folder};
    const struct cache cache = {&gate, &question};
    struct tally_assessment stop;

    folder_make(folder, sizeof folder);
    ck_assert_int_eq(last_answer_store(&cache, &no, NULL), TALLY_OK);
    ck_assert(last_answer_find_stop(&cache, 0, &stop) && stop.withdrawn);
    replace_record(folder,
                   "{\"code\": 20, \"reason\": \"not_approved\", \"why\": \"" WITHDRAWN "\"}");
    ck_assert(last_answer_find_stop(&cache, 0, &stop) && stop.withdrawn);
    replace_record(folder, "{\"code\": 20, \"reason\": \"not_approved\", \"why\": \"never\"}");
    ck_assert(!last_answer_find_stop(&cache, 0, &stop));
    folder_remove(folder);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("answer causes");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, the_fields_of_a_node_win_over_its_text);
    tcase_add_loop_test(all, each_warning_has_one_cause, 0, 3);
    tcase_add_test(all, a_node_may_add_warnings_but_not_replace_one);
    tcase_add_test(all, a_stored_withdrawal_stays_a_stop);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
