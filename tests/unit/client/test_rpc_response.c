/* Responses: what goes in comes out, and what is not ours is refused. */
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

static struct rpc_response response_again(const struct rpc_response *response)
{
    struct buffer *bytes = NULL;
    struct rpc_response again;

    ck_assert_int_eq(rpc_response_encode(response, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &again, NULL), TALLY_OK);
    ck_assert_int_eq(again.kind, response->kind);
    ck_assert_int_eq(again.code, response->code);
    buffer_release(bytes);
    return again;
}

static bool same_bytes(struct tally_bytes a, struct tally_bytes b)
{
    return bytes_equal(bytes_of(a.data, a.size), bytes_of(b.data, b.size));
}

START_TEST(append_response)
{
    const uint16_t rules[] = {1, 500, 65535};
    const struct tally_outcome outcomes[] = {
        {.index = 5, .time_ms = 99, .allowed = true},
        {.index = 6,
         .time_ms = 99,
         .repeated = true,
         .failed_rules = rules,
         .failed_rules_count = 3},
    };
    const struct tally_bytes proofs[] = {{(const uint8_t *)"p", 1}, {(const uint8_t *)"qq", 2}};
    const struct rpc_response response = {
        .kind = RPC_APPEND,
        /* cppcheck-suppress danglingLifetime ; `response` is local, too */
        .append = {
            .outcomes = outcomes, .outcomes_count = 2, .proofs = proofs, .proofs_count = 2}};
    const struct tally_append_result again = response_again(&response).append;

    ck_assert_uint_eq(again.outcomes_count, 2);
    ck_assert(again.outcomes[0].allowed);
    ck_assert(!again.outcomes[0].repeated);
    ck_assert_uint_eq(again.outcomes[0].failed_rules_count, 0);
    ck_assert_uint_eq(again.outcomes[1].index, 6);
    ck_assert_uint_eq(again.outcomes[1].time_ms, 99);
    ck_assert(!again.outcomes[1].allowed);
    ck_assert(again.outcomes[1].repeated);
    ck_assert_uint_eq(again.outcomes[1].failed_rules_count, 3);
    ck_assert_mem_eq(again.outcomes[1].failed_rules, rules, sizeof rules);
    ck_assert_uint_eq(again.proofs_count, 2);
    ck_assert(same_bytes(again.proofs[1], proofs[1]));
}
END_TEST

START_TEST(record_responses)
{
    const struct tally_bytes records[] = {{(const uint8_t *)"a", 1}, {NULL, 0}};
    const struct rpc_response get = {.kind = RPC_GET,
                                     .get = {.index = 1, .record = records[0], .size = 8}};
    const struct rpc_response log = {
        .kind = RPC_LOG, .log = {.records = records, .records_count = 2, .next = 3, .size = 8}};
    const struct rpc_response empty = {.kind = RPC_LOG, .log = {.next = 3, .size = 8}};
    const struct tally_hash growth[] = {{{7}}, {{8}}};
    const struct rpc_response prove = {.kind = RPC_PROVE, .prove = {.proof = records[0]}};
    const struct rpc_response proofs = {.kind = RPC_PROVE,
                                        .prove = {records[0], records, 2, growth, 2}};
    struct rpc_response again = response_again(&get);

    ck_assert_uint_eq(again.get.index, 1);
    ck_assert_uint_eq(again.get.size, 8);
    ck_assert(same_bytes(again.get.record, records[0]));
    again = response_again(&log);
    ck_assert_uint_eq(again.log.records_count, 2);
    ck_assert_uint_eq(again.log.next, 3);
    ck_assert_uint_eq(again.log.size, 8);
    ck_assert(same_bytes(again.log.records[1], records[1]));
    ck_assert_uint_eq(response_again(&empty).log.records_count, 0);
    ck_assert(same_bytes(response_again(&prove).prove.proof, records[0]));
    again = response_again(&proofs);
    ck_assert_uint_eq(again.prove.more_count, 2);
    ck_assert(same_bytes(again.prove.more[0], records[0]));
    ck_assert_uint_eq(again.prove.growth_count, 2);
    ck_assert_mem_eq(again.prove.growth, growth, sizeof growth);
}
END_TEST

START_TEST(status_response)
{
    const struct tally_member_status members[] = {
        {.id = 1, .name = "a", .site = "x", .match = 7, .reachable = true, .heard_ms_ago = 2},
        {.id = 2, .name = "b"}};
    struct rpc_response response = {.kind = RPC_STATUS,
                                    .status = {.ledger = "l",
                                               .origin = "l/00",
                                               .node_id = 2,
                                               .node_name = "b",
                                               .role = "leader",
                                               .term = 3,
                                               .leader_id = 2,
                                               .blocks_last = 9,
                                               .blocks_committed = 8,
                                               .blocks_applied = 7,
                                               .records = 30,
                                               .published = 29,
                                               .checkpoint = {(const uint8_t *)"note", 4},
                                               .members = members,
                                               .members_count = 2,
                                               .time_ms = 11,
                                               .disk_written = 12,
                                               .uptime_ms = 13,
                                               .trouble_kind = TALLY_TROUBLE_LOG_LOST,
                                               .readers = 77,
                                               .scrubbed_ms = 14,
                                               .scrubbed_records = 15,
                                               .feature_level = 2,
                                               .level_support = {(const uint8_t *)"word", 4},
                                               .version = "0"}};
    memset(response.status.ledger_id, 5, 32);
    const struct tally_status_result again = response_again(&response).status;

    ck_assert_mem_eq(again.ledger_id, response.status.ledger_id, 32);
    ck_assert_str_eq(again.ledger, "l");
    ck_assert_str_eq(again.origin, "l/00");
    ck_assert_str_eq(again.node_name, "b");
    ck_assert_str_eq(again.role, "leader");
    ck_assert_uint_eq(
        again.blocks_last * 100 + again.blocks_committed * 10 + again.blocks_applied, 987);
    ck_assert_uint_eq(again.records - again.published, 1);
    ck_assert(same_bytes(again.checkpoint, response.status.checkpoint));
    ck_assert_uint_eq(again.time_ms + again.disk_written + again.uptime_ms, 36);
    ck_assert_uint_eq(again.readers, 77);
    ck_assert_uint_eq(again.trouble_kind, TALLY_TROUBLE_LOG_LOST);
    ck_assert_uint_eq(again.scrubbed_ms * 100 + again.scrubbed_records, 1415);
    ck_assert_uint_eq(again.feature_level, 2);
    ck_assert(again.level_support.size == 4 &&
              memcmp(again.level_support.data, "word", 4) == 0);
    ck_assert_uint_eq(again.members_count, 2);
    ck_assert_str_eq(again.members[0].site, "x");
    ck_assert(again.members[0].reachable);
    ck_assert_str_eq(again.members[1].name, "b");
    ck_assert_str_eq(again.members[1].site, "");
}
END_TEST

START_TEST(key_and_subject_responses)
{
    struct rpc_response key = {.kind = RPC_KEY,
                               .key = {.principal = "principal/a", .revoked = true}};
    struct rpc_response subject = {.kind = RPC_SUBJECT, .subject = {.index = 4, .events = 2}};

    memset(key.key.public_key, 3, 32);
    key.key.encoded_key = (struct tally_bytes){key.key.public_key, 32};
    memset(subject.subject.head, 4, 32);
    const struct rpc_response key_again = response_again(&key);
    ck_assert_mem_eq(key_again.key.public_key, key.key.public_key, 32);
    ck_assert_str_eq(key_again.key.principal, "principal/a");
    ck_assert(key_again.key.revoked);

    struct rpc_response again = response_again(&subject);
    ck_assert(!again.subject.has_manifest_root);
    ck_assert_mem_eq(again.subject.head, subject.subject.head, 32);
    subject.subject.has_manifest_root = true;
    memset(subject.subject.manifest_root, 6, 32);
    again = response_again(&subject);
    ck_assert(again.subject.has_manifest_root);
    ck_assert_mem_eq(again.subject.manifest_root, subject.subject.manifest_root, 32);
    ck_assert_uint_eq(again.subject.index * 10 + again.subject.events, 42);
}
END_TEST

START_TEST(check_response)
{
    static const char *const approvers[] = {"principal/a", "principal/b"};
    const struct rpc_response response = {.kind = RPC_CHECK,
                                          .answer.check = {.answer = TALLY_E_FAILED,
                                                           .why = "the newest test failed",
                                                           .warning = "w",
                                                           .environment = "production",
                                                           .manifest_root = {7},
                                                           .version = "model/m/version/1",
                                                           .index = 4,
                                                           .time_ms = 5,
                                                           .policy_version = 6,
                                                           .approvers = approvers,
                                                           .approvers_count = 2,
                                                           .size = 9}};
    const struct tally_check_result again = response_again(&response).answer.check;

    ck_assert_int_eq(again.answer, TALLY_E_FAILED);
    ck_assert_str_eq(again.why, response.answer.check.why);
    ck_assert_str_eq(again.warning, "w");
    ck_assert_str_eq(again.environment, "production");
    ck_assert_uint_eq(again.manifest_root[0], 7);
    ck_assert_str_eq(again.version, "model/m/version/1");
    ck_assert_uint_eq(again.index * 1000 + again.time_ms * 100 + again.policy_version * 10 +
                          again.size,
                      4569);
    ck_assert_uint_eq(again.approvers_count, 2);
    ck_assert_str_eq(again.approvers[1], "principal/b");
}
END_TEST

START_TEST(live_response)
{
    const struct tally_live_endpoint endpoints[] = {{.endpoint = "endpoint/a",
                                                     .answer = TALLY_E_REVOKED,
                                                     .why = "revoked",
                                                     .next_deployment = "d2",
                                                     .next_root = {6}},
                                                    {.endpoint = "endpoint/b",
                                                     .environment = "production",
                                                     .version = "model/m/version/2",
                                                     .manifest_root = {8},
                                                     .warning = "old",
                                                     .deployment = "d3"}};
    const struct rpc_response response = {.kind = RPC_LIVE,
                                          .live = {endpoints, 2, "endpoint/b", 9}};
    const struct tally_live_result again = response_again(&response).live;

    ck_assert_uint_eq(again.endpoints_count * 10 + again.size, 29);
    ck_assert_str_eq(again.next, "endpoint/b");
    ck_assert_str_eq(again.endpoints[0].endpoint, "endpoint/a");
    ck_assert_str_eq(again.endpoints[0].why, "revoked");
    ck_assert_str_eq(again.endpoints[1].warning, "old");
    ck_assert_int_eq(again.endpoints[0].answer, TALLY_E_REVOKED);
    ck_assert_str_eq(again.endpoints[0].next_deployment, "d2");
    ck_assert_uint_eq(again.endpoints[0].next_root[0], 6);
    ck_assert_str_eq(again.endpoints[1].deployment, "d3");
    ck_assert_str_eq(again.endpoints[1].environment, "production");
    ck_assert_str_eq(again.endpoints[1].version, "model/m/version/2");
    ck_assert_uint_eq(again.endpoints[1].manifest_root[0], 8);
}
END_TEST

START_TEST(approvals_response)
{
    const uint8_t hash[32] = {5};
    const struct tally_vote votes[] = {{{1}, "principal/a", 3, "has no such role now"}};
    const struct tally_demand demands[] = {{"2 approvals", "1 of 2 found"}};
    const struct tally_approval approvals[] = {{.version = "model/m/version/1",
                                                .environment = "production",
                                                .manifest_root = {2},
                                                .request = {4},
                                                .by = "principal/b",
                                                .demands = demands,
                                                .demands_count = 1,
                                                .votes_needed = 2,
                                                .votes_missing = 1,
                                                .waits = true,
                                                .votes = votes,
                                                .votes_count = 1,
                                                .time_ms = 6,
                                                .expires_ms = 7,
                                                .stuck = "it expired",
                                                .again = true}};
    const struct tally_bytes results[] = {{hash, sizeof hash}};
    const struct tally_duty duties[] = {{8, "incident/i", "principal/c", 9}};
    const struct tally_input_licence licence = {"base/b", "mit", "base/a"};
    const struct tally_training_content training = {"dataset/d", {7}};
    const struct rpc_response response = {.kind = RPC_APPROVALS,
                                          .approvals = {.approvals = approvals,
                                                        .approvals_count = 1,
                                                        .next = "next",
                                                        .results = results,
                                                        .results_count = 1,
                                                        .duties = duties,
                                                        .duties_count = 1,
                                                        .licences = &licence,
                                                        .licences_count = 1,
                                                        .training = &training,
                                                        .training_count = 1,
                                                        .size = 9}};
    const struct tally_approvals_result again = response_again(&response).approvals;
    const struct tally_approval *row = &again.approvals[0];

    ck_assert_uint_eq(again.approvals_count * 100 + again.results_count * 10 + again.size, 119);
    ck_assert_str_eq(again.next, "next");
    ck_assert_mem_eq(again.results[0].data, hash, sizeof hash);
    ck_assert_uint_eq(again.duties[0].type * 10 + again.duties[0].due_ms, 89);
    ck_assert_str_eq(again.duties[0].subject, "incident/i");
    ck_assert_str_eq(again.duties[0].by, "principal/c");
    ck_assert_str_eq(again.licences[0].input, "base/b");
    ck_assert_str_eq(again.licences[0].licence, "mit");
    ck_assert_str_eq(again.licences[0].stated_by, "base/a");
    ck_assert_str_eq(again.training[0].data_set, "dataset/d");
    ck_assert_mem_eq(again.training[0].hash, training.hash, sizeof training.hash);
    ck_assert_str_eq(row->version, approvals[0].version);
    ck_assert_str_eq(row->environment, "production");
    ck_assert_uint_eq(row->manifest_root[0] * 10 + row->request[0], 24);
    ck_assert_uint_eq(row->transition[0], 0);
    ck_assert_str_eq(row->by, "principal/b");
    ck_assert_str_eq(row->demands[0].lacks, "1 of 2 found");
    ck_assert_uint_eq(row->votes_needed * 10 + row->votes_missing, 21);
    ck_assert_uint_eq(row->time_ms * 10 + row->expires_ms, 67);
    ck_assert(row->waits && row->again);
    ck_assert_str_eq(row->stuck, "it expired");
    ck_assert_str_eq(row->votes[0].lost, votes[0].lost);
    ck_assert_uint_eq(row->votes[0].event[0] * 10 + row->votes[0].time_ms, 13);
}
END_TEST

START_TEST(ask_response)
{
    static const uint16_t rules[] = {8, 1300};
    const struct rpc_response response = {
        .kind = RPC_ASK,
        .ask = {.outcome = {.time_ms = 5, .failed_rules = rules, .failed_rules_count = 2},
                .slip = true}};
    const struct tally_ask_result again = response_again(&response).ask;

    ck_assert(again.slip && !again.outcome.allowed);
    ck_assert_uint_eq(again.outcome.time_ms, 5);
    ck_assert_uint_eq(again.outcome.failed_rules_count, 2);
    ck_assert_uint_eq(again.outcome.failed_rules[1], 1300);
}
END_TEST

START_TEST(configs_response)
{
    static const struct tally_bytes proofs[] = {{(const uint8_t *)"a", 1},
                                                {(const uint8_t *)"bc", 2}};
    const struct rpc_response response = {.kind = RPC_CONFIGS, .configs = {proofs, 2}};
    const struct rpc_configs again = response_again(&response).configs;

    ck_assert_uint_eq(again.proofs_count, 2);
    ck_assert_uint_eq(again.proofs[1].size, 2);
    ck_assert_mem_eq(again.proofs[1].data, "bc", 2);
}
END_TEST

START_TEST(error_response)
{
    struct buffer *bytes = rpc_error_encode(TALLY_E_NOT_LEADER, "not me", "tcp://127.0.0.1:1");
    struct rpc_response response;

    ck_assert_ptr_nonnull(bytes);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &response, NULL),
                     TALLY_OK);
    ck_assert_int_eq(response.code, TALLY_E_NOT_LEADER);
    ck_assert_int_eq(response.kind, RPC_NONE);
    ck_assert_str_eq(response.message, "not me");
    ck_assert_str_eq(response.leader_url, "tcp://127.0.0.1:1");
    buffer_release(bytes);
}
END_TEST

/* Goal: the origin fits the text that a client signs for a transfer of leadership. */
START_TEST(long_origin_is_refused)
{
    char origin[RPC_TRANSFER_TEXT_MAX] = "";
    struct rpc_response response = {.kind = RPC_STATUS, .status = {.origin = origin}};
    struct buffer *bytes = NULL;

    memset(origin, 'x', LIMIT_ORIGIN_SIZE + (size_t)_i);
    ck_assert_int_eq(rpc_response_encode(&response, &bytes, NULL), TALLY_OK);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &response, NULL),
                     _i == 0 ? TALLY_OK : TALLY_E_MALFORMED);
    buffer_release(bytes);
}
END_TEST

/* Goal: a long text is cut between characters, not inside one. */
START_TEST(long_text_is_cut)
{
    char text[LIMIT_TEXT_SIZE + 8];
    struct rpc_response response;

    memset(text, 'x', sizeof text - 1);
    text[sizeof text - 1] = '\0';
    memcpy(text + LIMIT_TEXT_SIZE - 1, "\xc3\xa4", 2); /* across the limit */
    struct buffer *bytes = rpc_error_encode(TALLY_E_INVALID, text, NULL);
    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &response, NULL),
                     TALLY_OK);
    ck_assert_uint_eq(strlen(response.message), LIMIT_TEXT_SIZE - 1);
    ck_assert_str_eq(response.leader_url, "");
    buffer_release(bytes);
}
END_TEST

static const struct {
    const char *name, *hex;
    enum tally_err want;
} wrong_answers[] = {
    {"ok without a body", "", TALLY_E_MALFORMED},
    {"code 300", "08ac02", TALLY_E_MALFORMED},
    {"an error", "0809", TALLY_OK},
    {"an error of a newer node", "0863", TALLY_OK},
    {"unknown field of a newer node", "0809f80701", TALLY_OK},
    {"append without outcomes", "2200", TALLY_E_MALFORMED},
    {"outcome without a verdict", "22040a020801", TALLY_E_MALFORMED},
    {"outcome with verdict 7", "22040a021807", TALLY_E_MALFORMED},
    {"outcome", "22040a021801", TALLY_OK},
    {"rule 65536", "22090a0718022203808004", TALLY_E_MALFORMED},
    {"two proofs for one event", "22080a02180112001200", TALLY_E_MALFORMED},
    {"key of no bytes", "4a00", TALLY_E_MALFORMED},
    {"status of no ledger", "4200", TALLY_E_MALFORMED},
    {"subject without hashes", "5200", TALLY_E_MALFORMED},
    {"proof", "3a030a0170", TALLY_OK},
    {"approval without bytes", "72020a00", TALLY_E_MALFORMED},
    {"digest of one byte", "72031a0101", TALLY_E_MALFORMED},
};

START_TEST(response_from_hostile_bytes)
{
    uint8_t bytes[64];
    const size_t size = strlen(wrong_answers[_i].hex) / 2;
    struct rpc_response response;
    struct tally_diag diag;

    ck_assert(bytes_unhex(wrong_answers[_i].hex, 2 * size, bytes, size));
    const enum tally_err got =
        rpc_response_decode(bytes_of(bytes, size), arena, &response, &diag);
    ck_assert_msg(got == wrong_answers[_i].want, "case %s: %s", wrong_answers[_i].name,
                  tally_err_text(got));
}
END_TEST

/* Goal: a small message cannot make the decoder use much memory. Method: 48 KiB of empty
 * outcomes, two bytes each, which protobuf-c would turn into 3 MB. */
START_TEST(memory_is_capped)
{
    enum { COUNT = 24 * 1024 };
    uint8_t *bytes = malloc(4 + 2 * COUNT);
    struct rpc_response response;
    const size_t length = 2 * COUNT;

    bytes[0] = 0x22;
    bytes[1] = (uint8_t)(length & 0x7f) | 0x80;
    bytes[2] = (uint8_t)((length >> 7) & 0x7f) | 0x80;
    bytes[3] = (uint8_t)(length >> 14);
    for (size_t i = 0; i < COUNT; i++) memcpy(bytes + 4 + 2 * i, "\x0a\x00", 2);
    ck_assert_int_eq(rpc_response_decode(bytes_of(bytes, 4 + length), arena, &response, NULL),
                     TALLY_E_MALFORMED);
    ck_assert_uint_le(arena_used(arena), LIMIT_ARENA_FLAT + LIMIT_ARENA_FACTOR * (4 + length));
    free(bytes);
}
END_TEST

START_TEST(response_over_the_limit)
{
    uint8_t *record = calloc(1, LIMIT_RESPONSE_SIZE);
    const struct rpc_response response = {.kind = RPC_GET,
                                          .get = {.record = {record, LIMIT_RESPONSE_SIZE}}};
    struct buffer *bytes = NULL;

    ck_assert_int_eq(rpc_response_encode(&response, &bytes, NULL), TALLY_E_TOO_LARGE);
    ck_assert_ptr_null(bytes);
    free(record);
}
END_TEST

START_TEST(error_cause)
{
    struct rpc_response response = {.code = TALLY_E_NOT_LEADER, .message = "no leader"};

    ck_assert_uint_eq(response_again(&response).error_cause, RPC_ERROR_OTHER);
    response.error_cause = RPC_ERROR_UNCHECKED;
    ck_assert_uint_eq(response_again(&response).error_cause, RPC_ERROR_UNCHECKED);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("rpc_response");
    TCase *tc = tcase_create("rpc_response");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, append_response);
    tcase_add_test(tc, record_responses);
    tcase_add_test(tc, status_response);
    tcase_add_loop_test(tc, long_origin_is_refused, 0, 2);
    tcase_add_test(tc, key_and_subject_responses);
    tcase_add_test(tc, check_response);
    tcase_add_test(tc, live_response);
    tcase_add_test(tc, approvals_response);
    tcase_add_test(tc, ask_response);
    tcase_add_test(tc, configs_response);
    tcase_add_test(tc, error_response);
    tcase_add_test(tc, error_cause);
    tcase_add_test(tc, long_text_is_cut);
    tcase_add_loop_test(tc, response_from_hostile_bytes, 0,
                        sizeof wrong_answers / sizeof wrong_answers[0]);
    tcase_add_test(tc, memory_is_capped);
    tcase_add_test(tc, response_over_the_limit);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
