/* Goal: complete questions and answers survive the wire, and an older node's yes is never taken
 * as the answer to a question that it did not understand. Method: encode and decode; ask a
 * scripted node that refuses or ignores the new fields. */
#include <string.h>
#include <tally/effects.h>
#include <tally/eligibility.h>

#include "client/rpc/rpc.h"
#include "client/terms.h"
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
    static const struct tally_effects effects = {&item, 1, 3, 2, true};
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

/* ---- older nodes ---- */

static struct tally_client *open_node(struct fake_node *node, enum fake_act first,
                                      unsigned port)
{
    struct tally_client *client = NULL;

    *node = (struct fake_node){.script = {first, FAKE_ANSWER}, .script_count = 2};
    fake_node_open(node, 1, port, NULL);
    ck_assert_int_eq(
        tally_client_open(&(struct tally_client_options){.urls = node->url}, &client, NULL),
        TALLY_OK);
    return client;
}

/* FAKE_ANSWER gives only the released fields, like a node that ignored the others. */
static const struct {
    enum fake_act first;
    bool base, strict;
    enum tally_err want;
} questions[] = {
    {FAKE_MALFORMED, true, false, TALLY_E_LEVEL}, {FAKE_MALFORMED, false, true, TALLY_E_LEVEL},
    {FAKE_ANSWER, true, false, TALLY_E_LEVEL},    {FAKE_ANSWER, false, true, TALLY_E_LEVEL},
    {FAKE_MALFORMED, false, false, TALLY_OK},
};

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

START_TEST(an_older_node_is_asked)
{
    const struct tally_question question = {query, questions[_i].base ? base_root : NULL,
                                            questions[_i].strict, weights, 1};
    const struct tally_answer *answer = NULL;
    struct fake_node node;
    struct tally_client *client = open_node(&node, questions[_i].first, 7001 + (unsigned)_i);

    ck_assert_int_eq(tally_client_answer(client, &question, &answer, NULL), questions[_i].want);
    if (answer != NULL) {
        ck_assert_int_eq(answer->check.answer, TALLY_E_REVOKED);
        ck_assert_str_eq(answer->reason, "unspecified");
        ck_assert_str_eq(answer->base.subject, "");
    }
    tally_client_result_free(answer);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

/* Returns how many requests a check takes at a node that refuses them all. */
static unsigned count_requests(struct tally_client *client, struct fake_node *node,
                               struct proof_terms terms)
{
    const struct tally_question question = {.check = query};
    const struct tally_answer *answer = NULL;
    const unsigned before = node->requests;

    ck_assert_int_eq(client_answer_proven(client, &question, terms, &answer, NULL),
                     TALLY_E_LEVEL);
    return node->requests - before;
}

/* A request with terms is repeated without them. A watch never accepts a shared checkpoint. */
START_TEST(shared_checkpoints_are_tried_again)
{
    const struct proof_terms shared = {.earlier_size_min = 1};
    struct fake_node node = {.script = {FAKE_MALFORMED}, .script_count = 1};
    struct tally_client *client = NULL;
    const bool watches = _i == 1;
    unsigned tries = 0;

    fake_node_open(&node, 1, 7040 + (unsigned)_i, NULL);
    ck_assert_int_eq(
        tally_client_open(&(struct tally_client_options){.urls = node.url}, &client, NULL),
        TALLY_OK);
    if (watches) client_demand_newest(client);
    ck_assert_uint_eq(
        count_requests(client, &node,
                       (struct proof_terms){.cosignatures_min = 1, .earlier_size_min = 1}),
        2);
    for (int i = 0; i < 250; i++) tries += count_requests(client, &node, shared) - 1;
    ck_assert_uint_eq(tries, watches ? 0 : 2);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

static const struct {
    struct tally_serving_query query;
    enum tally_err want;
} listings[] = {
    {{.after = "endpoint/a"}, TALLY_OK},
    {{.after = "endpoint/a 7"}, TALLY_E_LEVEL},
    {{.strict = true}, TALLY_E_LEVEL},
    {{.next_level = true}, TALLY_E_LEVEL},
};

START_TEST(an_older_node_lists)
{
    const struct tally_serving_result *page = NULL;
    struct fake_node node;
    struct tally_client *client = open_node(&node, FAKE_MALFORMED, 7021 + (unsigned)_i);

    ck_assert_int_eq(tally_client_serving(client, &listings[_i].query, &page, NULL),
                     listings[_i].want);
    if (page != NULL) {
        ck_assert(page->partial && page->items_count == 1);
        ck_assert_str_eq(page->next, "endpoint/a");
        ck_assert_str_eq(page->items[0].name, "d");
        ck_assert_int_eq(page->items[0].answer->check.answer, TALLY_E_BLOCKED);
        ck_assert_str_eq(page->items[0].answer->warnings[0].text, "w");
    }
    tally_client_result_free(page);
    tally_client_close(client);
    fake_node_close(&node);
}
END_TEST

START_TEST(an_older_node_decides_without_effects)
{
    const struct tally_ask_result *result = NULL;
    struct fake_node node;
    struct tally_client *client = open_node(&node, FAKE_MALFORMED, 7031);

    ck_assert_int_eq(tally_client_effects(client, root, sizeof root, &result, NULL), TALLY_OK);
    ck_assert_uint_eq(result->outcome.time_ms, sizeof root);
    ck_assert_ptr_null(result->effects);
    tally_client_result_free(result);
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
    tcase_add_loop_test(all, an_older_node_is_asked, 0, sizeof questions / sizeof questions[0]);
    tcase_add_loop_test(all, an_older_node_lists, 0, sizeof listings / sizeof listings[0]);
    tcase_add_test(all, an_older_node_decides_without_effects);
    tcase_add_loop_test(all, shared_checkpoints_are_tried_again, 0, 2);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
