/* Requests: what goes in comes out, and what is not ours is refused. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "client/rpc/rpc.h"
#include "support/check_main.h"

static struct arena *arena;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

static struct rpc_request request_again(const struct rpc_request *request)
{
    struct buffer *bytes = NULL;
    struct rpc_request again;

    ck_assert_int_eq(rpc_request_encode(request, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_request_decode(buffer_bytes(bytes), arena, &again, NULL), TALLY_OK);
    ck_assert_int_eq(again.kind, request->kind);
    buffer_release(bytes);
    return again;
}

START_TEST(append_request)
{
    const struct rpc_request request = {.kind = RPC_APPEND,
                                        .append = {.batch = bytes_of("\x0a\x01x", 3),
                                                   .ack = TALLY_ACK_PROOF,
                                                   .timeout_ms = 5000}};
    const struct rpc_request again = request_again(&request);

    ck_assert(bytes_equal(again.append.batch, request.append.batch));
    ck_assert_int_eq(again.append.ack, TALLY_ACK_PROOF);
    ck_assert_uint_eq(again.append.timeout_ms, 5000);
}
END_TEST

START_TEST(get_requests)
{
    struct rpc_request request = {.kind = RPC_GET};
    struct rpc_request again = request_again(&request);

    ck_assert(!again.get.by_hash);
    ck_assert_uint_eq(again.get.index, 0); /* a zero index is still an index */
    request.get.index = UINT64_MAX;
    ck_assert_uint_eq(request_again(&request).get.index, UINT64_MAX);
    request.get.by_hash = true;
    memset(request.get.event_hash, 7, 32);
    again = request_again(&request);
    ck_assert(again.get.by_hash);
    ck_assert_mem_eq(again.get.event_hash, request.get.event_hash, 32);
}
END_TEST

START_TEST(other_requests)
{
    const struct rpc_request log = {
        .kind = RPC_LOG,
        .log = {
            .from = 3, .to = 9, .subject = "model/a", .type = 12, .limit = 7, .wait_ms = 50}};
    const struct rpc_request prove = {
        .kind = RPC_PROVE, .prove = {.index = 4, .cosignatures_min = 3, .wait_ms = 9}};
    const struct rpc_request proofs = {.kind = RPC_PROVE,
                                       .prove = {.index = 4, .count = 256, .since = 3}};
    const struct rpc_request status = {.kind = RPC_STATUS};
    const struct rpc_request subject = {.kind = RPC_SUBJECT, .subject = "model/\xc3\xa4"};
    struct rpc_request key = {.kind = RPC_KEY};
    struct rpc_request again = request_again(&log);

    ck_assert_uint_eq(again.log.from, 3);
    ck_assert_uint_eq(again.log.to, 9);
    ck_assert_str_eq(again.log.subject, "model/a");
    ck_assert_uint_eq(again.log.type, 12);
    ck_assert_uint_eq(again.log.limit, 7);
    ck_assert_uint_eq(again.log.wait_ms, 50);
    again = request_again(&prove);
    ck_assert_uint_eq(again.prove.index, 4);
    ck_assert_uint_eq(again.prove.cosignatures_min, 3);
    ck_assert_uint_eq(again.prove.wait_ms, 9);
    ck_assert_uint_eq(again.prove.count, 1);
    again = request_again(&proofs);
    ck_assert_uint_eq(again.prove.count, 256);
    ck_assert_uint_eq(again.prove.since, 3);
    (void)request_again(&status);
    ck_assert_str_eq(request_again(&subject).subject, subject.subject);
    memset(key.key_id, 9, 32);
    auto const decoded_key = request_again(&key);
    ck_assert_mem_eq(decoded_key.key_id, key.key_id, 32);
}
END_TEST

START_TEST(check_request)
{
    const uint8_t root[32] = {1, 2, 3};
    struct rpc_request request = {.kind = RPC_CHECK,
                                  .fresh = true,
                                  .question.check = {.manifest_root = root,
                                                     .environment = "production",
                                                     .model = "model/m"}};
    struct rpc_request again = request_again(&request);

    ck_assert(again.fresh);
    ck_assert_mem_eq(again.question.check.manifest_root, root, sizeof root);
    ck_assert_str_eq(again.question.check.environment, "production");
    ck_assert_str_eq(again.question.check.model, "model/m");
    request.question.check =
        (struct tally_check_query){.endpoint = "endpoint/e", .version = "model/m/version/1"};
    again = request_again(&request);
    ck_assert_ptr_null(again.question.check.manifest_root);
    ck_assert_str_eq(again.question.check.endpoint, "endpoint/e");
    ck_assert_str_eq(again.question.check.version, "model/m/version/1");
}
END_TEST

START_TEST(live_request)
{
    const uint8_t weights[32] = {3};
    const struct rpc_request request = {.kind = RPC_LIVE,
                                        .live = {"e", "endpoint/a", "endpoint/b", weights}};
    const struct tally_live_query again = request_again(&request).live;

    ck_assert_str_eq(again.environment, "e");
    ck_assert_str_eq(again.after, "endpoint/a");
    ck_assert_str_eq(again.endpoint, "endpoint/b");
    ck_assert_mem_eq(again.weights, weights, sizeof weights);
}
END_TEST

START_TEST(approvals_request)
{
    const struct rpc_request request = {.kind = RPC_APPROVALS,
                                        .approvals = {"v", "e", "p", "a"}};
    const struct tally_approvals_query again = request_again(&request).approvals;

    ck_assert_str_eq(again.version, "v");
    ck_assert_str_eq(again.environment, "e");
    ck_assert_str_eq(again.person, "p");
    ck_assert_str_eq(again.after, "a");
}
END_TEST

START_TEST(ask_request)
{
    const struct rpc_request request = {.kind = RPC_ASK, .event = bytes_of("event", 5)};

    ck_assert(bytes_equal(request_again(&request).event, request.event));
}
END_TEST

START_TEST(configs_request)
{
    const struct rpc_request request = {.kind = RPC_CONFIGS, .config_version = UINT64_MAX};

    ck_assert_uint_eq(request_again(&request).config_version, UINT64_MAX);
}
END_TEST

static const struct {
    const char *name;
    struct rpc_request request;
    enum tally_err want;
} out_of_range[] = {
    {"nothing asked", {.kind = RPC_NONE}, TALLY_E_INVALID},
    {"empty batch",
     {.kind = RPC_APPEND, .append = {.ack = TALLY_ACK_PROOF, .timeout_ms = 1}},
     TALLY_E_INVALID},
    {"no ack",
     {.kind = RPC_APPEND, .append = {.batch = {(const uint8_t *)"x", 1}, .timeout_ms = 1}},
     TALLY_E_INVALID},
    {"no time",
     {.kind = RPC_APPEND, .append = {.batch = {(const uint8_t *)"x", 1}, .ack = 1}},
     TALLY_E_INVALID},
    {"huge batch",
     {.kind = RPC_APPEND,
      .append = {.batch = {(const uint8_t *)"x", LIMIT_REQUEST_SIZE + 1},
                 .ack = 1,
                 .timeout_ms = 1}},
     TALLY_E_TOO_LARGE},
    {"no records wanted", {.kind = RPC_LOG}, TALLY_E_INVALID},
    {"types without a subject",
     {.kind = RPC_LOG, .filter.types = {(const uint8_t *)"four", 4}, .log.limit = 1},
     TALLY_E_INVALID},
    {"terms without a type",
     {.kind = RPC_LOG, .filter.terms = {(const uint8_t *)"four", 4}, .log.limit = 1},
     TALLY_E_INVALID},
    {"a partial term",
     {.kind = RPC_LOG,
      .filter.terms = {(const uint8_t *)"four", 3},
      .log = {.type = 100, .limit = 1}},
     TALLY_E_INVALID},
    {"a wait for older records",
     {.kind = RPC_LOG, .filter.newest_first = true, .log = {.limit = 1, .wait_ms = 1}},
     TALLY_E_INVALID},
    {"too many records", {.kind = RPC_LOG, .log = {.limit = 1001}}, TALLY_E_INVALID},
    {"long hold",
     {.kind = RPC_CHECK,
      .hold_ms = 60001,
      .question = {.check = {.environment = "e", .version = "v"}}},
     TALLY_E_INVALID},
    {"held proof",
     {.kind = RPC_CHECK,
      .hold_ms = 1,
      .question = {.check = {.environment = "e", .version = "v", .proof = true}}},
     TALLY_E_INVALID},
    {"long wait", {.kind = RPC_LOG, .log = {.limit = 1, .wait_ms = 60001}}, TALLY_E_INVALID},
    {"many cosignatures",
     {.kind = RPC_PROVE, .prove = {.cosignatures_min = LIMIT_MEMBERS + 1}},
     TALLY_E_INVALID},
    {"many receipts",
     {.kind = RPC_PROVE, .prove = {.count = RPC_PROVE_COUNT_MAX + 1}},
     TALLY_E_INVALID},
    {"no subject", {.kind = RPC_SUBJECT, .subject = ""}, TALLY_E_INVALID},
    {"no event", {.kind = RPC_ASK}, TALLY_E_INVALID},
    {"a large event",
     {.kind = RPC_ASK, .event = {(const uint8_t *)"x", LIMIT_EVENT_SIZE + 1}},
     TALLY_E_TOO_LARGE},
    {"no bytes", {.kind = RPC_CHECK, .question.check = {.environment = "e"}}, TALLY_E_INVALID},
    {"no place", {.kind = RPC_CHECK, .question.check = {.version = "v"}}, TALLY_E_INVALID},
    {"two places",
     {.kind = RPC_CHECK,
      .question.check = {.version = "v", .environment = "e", .endpoint = "p"}},
     TALLY_E_INVALID},
};

START_TEST(request_out_of_range)
{
    struct buffer *bytes = NULL;
    struct tally_diag diag = {""};
    const enum tally_err got = rpc_request_encode(&out_of_range[_i].request, &bytes, &diag);

    ck_assert_msg(got == out_of_range[_i].want, "case %s: %s", out_of_range[_i].name,
                  tally_err_text(got));
    ck_assert_ptr_null(bytes);
    ck_assert_str_ne(diag.text, "");
}
END_TEST

/* Bytes a client could send. Field numbers: proto/rpc.proto. */
static const struct {
    const char *name, *hex;
    enum tally_err want;
} hostile[] = {
    {"status, as it should be", "2a00", TALLY_OK},
    {"nothing", "", TALLY_E_INVALID},
    {"unknown field", "2a00f80101", TALLY_E_MALFORMED},
    {"unknown field inside", "2a03f80101", TALLY_E_MALFORMED},
    {"two bodies", "2a001a020801", TALLY_E_MALFORMED},
    {"the same body twice", "2a002a00", TALLY_E_MALFORMED},
    {"long varint", "2a8000", TALLY_E_MALFORMED},
    {"default written out", "1a0408002801", TALLY_E_MALFORMED},
    {"cut", "2a", TALLY_E_MALFORMED},
    {"length beyond the end", "2a05", TALLY_E_MALFORMED},
    {"wrong wire type", "2801", TALLY_E_MALFORMED},
    {"field number zero", "0201782a00", TALLY_E_MALFORMED},
    {"NUL in a subject", "3a050a03610062", TALLY_E_MALFORMED},
    {"subject not UTF-8", "3a040a02c328", TALLY_E_MALFORMED},
    {"subject", "3a030a0161", TALLY_OK},
    {"key id of 31 bytes",
     "32210a1f00000000000000000000000000000000000000000000000000000000000000", TALLY_E_INVALID},
    {"get without a key", "1200", TALLY_E_INVALID},
    {"get, event hash too short", "12031201aa", TALLY_E_INVALID},
    {"get 0", "12020800", TALLY_OK},
    {"log with limit 1", "1a022801", TALLY_OK},
    {"log with limit 1001", "1a0328e907", TALLY_E_INVALID},
};

START_TEST(request_from_hostile_bytes)
{
    uint8_t bytes[128];
    const size_t size = strlen(hostile[_i].hex) / 2;
    struct rpc_request request = {.kind = RPC_SUBJECT};
    struct tally_diag diag;

    ck_assert(bytes_unhex(hostile[_i].hex, 2 * size, bytes, size));
    const enum tally_err got =
        rpc_request_decode(bytes_of(bytes, size), arena, &request, &diag);
    ck_assert_msg(got == hostile[_i].want, "case %s: %s", hostile[_i].name,
                  tally_err_text(got));
    if (got != TALLY_OK) ck_assert_int_eq(request.kind, RPC_SUBJECT); /* untouched */
}
END_TEST

START_TEST(request_over_the_limit)
{
    uint8_t *bytes = calloc(1, LIMIT_REQUEST_SIZE + 1);
    struct rpc_request request;
    struct tally_diag diag;

    ck_assert_int_eq(
        rpc_request_decode(bytes_of(bytes, LIMIT_REQUEST_SIZE + 1), arena, &request, &diag),
        TALLY_E_TOO_LARGE);
    ck_assert_uint_eq(arena_used(arena), 0);
    free(bytes);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("rpc");
    TCase *tc = tcase_create("rpc");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, append_request);
    tcase_add_test(tc, get_requests);
    tcase_add_test(tc, other_requests);
    tcase_add_loop_test(tc, request_out_of_range, 0,
                        sizeof out_of_range / sizeof out_of_range[0]);
    tcase_add_loop_test(tc, request_from_hostile_bytes, 0, sizeof hostile / sizeof hostile[0]);
    tcase_add_test(tc, request_over_the_limit);
    tcase_add_test(tc, check_request);
    tcase_add_test(tc, live_request);
    tcase_add_test(tc, approvals_request);
    tcase_add_test(tc, ask_request);
    tcase_add_test(tc, configs_request);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
