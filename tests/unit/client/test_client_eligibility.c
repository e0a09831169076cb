/* Goal: complete questions and answers survive the wire, and a refusal is not taken for a
 * timeout. Method: encode and decode; ask a scripted node. */
#include <string.h>
#include <tally/effects.h>
#include <tally/eligibility.h>

#include "client/rpc/rpc.h"
#include "support/check_main.h"
#include "support/net/fake_node.h"

static const uint8_t root[32] = {1}, base_root[32] = {2};
static const struct tally_hash weights[TALLY_QUESTION_WEIGHTS_MAX + 1] = {{{3}}, {{4}}};
static const struct tally_check_query query = {.manifest_root = root, .environment = "e"};
static struct arena *arena;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

/* ---- the wire ---- */

static struct rpc_request request_again(const struct rpc_request *request)
{
    struct buffer *bytes = NULL;
    struct rpc_request again;

    ck_assert_int_eq(rpc_request_encode(request, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_request_kind_claimed(buffer_bytes(bytes)), request->kind);
    ck_assert_int_eq(rpc_request_decode(buffer_bytes(bytes), arena, &again, NULL), TALLY_OK);
    buffer_release(bytes);
    return again;
}

START_TEST(a_question)
{
    struct rpc_request request = {.kind = RPC_CHECK,
                                  .question = {query, base_root, true, weights, 2}};
    const struct tally_question again = request_again(&request).question;

    ck_assert_mem_eq(again.base_root, base_root, sizeof base_root);
    ck_assert(again.strict && again.weights_count == 2);
    ck_assert_mem_eq(again.weights, weights, 2 * sizeof weights[0]);
    request.question.weights_count = TALLY_QUESTION_WEIGHTS_MAX + 1;
    ck_assert_int_eq(rpc_request_check(&request, NULL), TALLY_E_INVALID);
}
END_TEST

START_TEST(a_serving_query)
{
    const struct rpc_request request = {
        .kind = RPC_SERVING,
        .serving = {"e", "endpoint/a", root, "endpoint/a 7", _i == 0, _i == 1, _i == 2}};
    const struct tally_serving_query again = request_again(&request).serving;

    ck_assert_str_eq(again.environment, "e");
    ck_assert_str_eq(again.endpoint, "endpoint/a");
    ck_assert_str_eq(again.after, "endpoint/a 7");
    ck_assert_mem_eq(again.weights, root, sizeof root);
    ck_assert_int_eq(again.strict + 2 * again.next_level + 4 * again.without_answers, 1 << _i);
}
END_TEST

static void must_be_complete(const struct tally_answer *answer)
{
    ck_assert_str_eq(answer->reason, "warning");
    ck_assert(answer->as_of_ms == 5 && answer->valid_until_ms == 6);
    ck_assert_str_eq(answer->model, "model/m");
    ck_assert_str_eq(answer->base.subject, "base/b");
    ck_assert(answer->inputs_count == 2 && answer->inputs[1].manifest_root[0] == 9);
    ck_assert(answer->warnings_count == 1 && answer->warnings[0].index == 7);
    ck_assert_str_eq(answer->warnings[0].type, "incident");
    ck_assert_str_eq(answer->same_weights, "model/m/version/1");
    ck_assert_str_eq(answer->cause.kind, "warning");
    ck_assert_str_eq(answer->cause.subject, "");
    ck_assert(answer->cause.record == 7 && answer->warning_causes[0].deadline_ms == 4);
    ck_assert_str_eq(answer->warning_causes[0].subject, "incident/i");
    ck_assert_str_eq(answer->warning_causes[0].suite, "s");
    ck_assert_str_eq(answer->warning_causes[0].runs_on, "base/b");
    ck_assert_str_eq(answer->warning_causes[0].unmet, "u");
}

/* The decoder limits its memory by the size of the response, so a full page must fit. */
START_TEST(a_full_page_of_answers)
{
    enum { COUNT = 256 };
    static const struct tally_input inputs[] = {{"base/b", {8}}, {"dataset/d", {9}}};
    static const struct tally_warning warning = {"incident", "open", 7};
    static const struct tally_cause cause = {"incident", 7,        "incident/i", 4,
                                             "s",        "base/b", "u"};
    static struct tally_serving items[COUNT];
    const struct tally_answer answer = {.check.answer = TALLY_E_WARNING,
                                        .reason = "warning",
                                        .as_of_ms = 5,
                                        .valid_until_ms = 6,
                                        .model = "model/m",
                                        .base = inputs[0],
                                        .inputs = inputs,
                                        .inputs_count = 2,
                                        .warnings = &warning,
                                        .warnings_count = 1,
                                        .warning_causes = &cause,
                                        .cause = {"warning", .record = 7},
                                        .same_weights = "model/m/version/1"};
    const struct rpc_response response = {.kind = RPC_SERVING,
                                          .serving = {items, COUNT, "model/m e a", 9, false}};
    struct buffer *bytes = NULL;
    struct rpc_response again;

    for (size_t i = 0; i < COUNT; i++)
        items[i] = (struct tally_serving){
            TALLY_SERVING_ALIAS, "model/m", "a", "e", "v", {1}, i, 3, &answer, &answer};
    ck_assert_int_eq(rpc_response_encode(&response, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &again, NULL), TALLY_OK);
    buffer_release(bytes);
    const struct tally_serving *last = &again.serving.items[COUNT - 1];

    ck_assert_uint_eq(again.serving.items_count, COUNT);
    ck_assert_str_eq(again.serving.next, "model/m e a");
    ck_assert_str_eq(tally_serving_how_name(last->how), "alias");
    ck_assert(last->index == COUNT - 1 && last->time_ms == 3 && last->manifest_root[0] == 1);
    must_be_complete(last->answer);
    must_be_complete(last->next_answer);
}
END_TEST

START_TEST(effects_response)
{
    static const struct tally_answer no = {.check.answer = TALLY_E_REVOKED, .as_of_ms = 1};
    static const struct tally_effect item = {TALLY_EFFECT_STARTS, {.next_answer = &no}, 7};
    static const struct tally_effects effects = {
        .items = &item, .items_count = 1, .total = 3, .refused = 2, .complete = true};
    const struct rpc_response response = {.kind = RPC_EFFECTS, .ask.effects = &effects};
    struct buffer *bytes = NULL;
    struct rpc_response decoded;

    ck_assert_int_eq(rpc_response_encode(&response, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &decoded, NULL), TALLY_OK);
    const struct tally_effects *again = decoded.ask.effects;

    ck_assert(again->total == 3 && again->refused == 2 && again->complete);
    ck_assert(again->items_count == 1 && again->items[0].from_ms == 7);
    ck_assert_int_eq(again->items[0].kind, TALLY_EFFECT_STARTS);
    ck_assert_int_eq(again->items[0].item.next_answer->check.answer, TALLY_E_REVOKED);
    buffer_release(bytes);
}
END_TEST

/* ---- a node ---- */

/* A gate would answer a timeout from its cache. */
START_TEST(a_timeout_does_not_hide_a_refusal)
{
    const struct tally_question question = {.check = query};
    const struct tally_answer *answer = NULL;
    struct fake_node node = {.script = {FAKE_BUSY, FAKE_TIMEOUT}, .script_count = 2};
    struct tally_client *client = NULL;

    fake_node_open(&node, 1, 7050, NULL);
    const struct tally_client_options options = {.urls = node.url, .timeout_ms = 1000};

    ck_assert_int_eq(tally_client_open(&options, &client, NULL), TALLY_OK);
    ck_assert_int_eq(tally_client_answer(client, &question, &answer, NULL), TALLY_E_BUSY);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("client eligibility");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, a_question);
    tcase_add_loop_test(all, a_serving_query, 0, 3);
    tcase_add_test(all, effects_response);
    tcase_add_test(all, a_full_page_of_answers);
    tcase_add_test(all, a_timeout_does_not_hide_a_refusal);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
