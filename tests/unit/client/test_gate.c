/* Goal: the gate gives a verified yes only with a current proof that satisfies the whole trust
 * file, and no yes at all against that file. Method: a ledger in memory makes proofs, which a
 * mock node and a mock tile server return. Each case differs from a good one in one respect. */
#include <check.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/clock.h"
#include "client/remote_log.h"
#include "formats/event/level.h"
#include "formats/event/prompts.h"
#include "formats/note/cosignature.h"
#include "formats/note/tlogproof.h"
#include "formats/note/trust.h"
#include "formats/stops/stop_keys.h"
#include "gate/check/gate.h"
#include "gate/check/gate_internal.h"
#include "gate/check/result.h"
#include "gate/check/tile_servers.h"
#include "gate/check/witnessed.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/ledger/legacy_run.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/stage_run.h"
#include "support/ledger/status_run.h"

enum { MINUTE_MS = 60 * 1000, UNVERIFIED_YES = -1 };

#define SECOND_URL "https://second.test/"

static struct stage_run run;
static struct tally_hash root;
static struct tally_question question;
static struct trust trust;
static struct vkey outsider;
static struct tally_gate gate;
static struct tally_answer node_answer;
static struct tally_status_result node_status;
static struct tally_bytes served;             /* by the tile server */
static enum tally_err node_error, tile_error; /* of a server that has no proof */
static struct tally_bytes served_second;      /* by the tile server at SECOND_URL */
static enum tally_err second_error;
static bool node_down;
static struct tally_answer own_states[2]; /* of the nodes that respond without a quorum */
static size_t own_states_count;
static enum tally_cache_source next_source; /* of the last result */
static bool was_verified;                   /* the same */

/* ---- the node and the tile server ---- */

static enum tally_err answer(struct tally_client *client, const struct tally_question *asked,
                             const struct tally_answer **ret_answer, struct tally_diag *diag)
{
    (void)client, (void)diag;
    if (node_down) return TALLY_E_TIMEOUT;
    if (asked->check.proof && node_answer.check.proof.size == 0) return node_error;
    *ret_answer = &node_answer;
    return TALLY_OK;
}

static enum tally_err poll_nodes(struct tally_client *client,
                                 const struct tally_question *asked,
                                 void (*take)(void *context, const struct tally_answer *answer),
                                 void *context, struct tally_diag *diag)
{
    (void)client, (void)asked, (void)diag;
    for (size_t i = 0; i < own_states_count; i++) take(context, &own_states[i]);
    return own_states_count > 0 ? TALLY_OK : TALLY_E_TIMEOUT;
}

static enum tally_err status(struct tally_client *client,
                             const struct tally_status_result **ret_result,
                             struct tally_diag *diag)
{
    (void)client, (void)diag;
    *ret_result = &node_status;
    return TALLY_OK;
}

static void free_result(const void *result)
{
    (void)result;
}

/* The gate always makes one round, and this leaves no time for a second one. */
static struct client_terms terms(const struct tally_client *client)
{
    (void)client;
    return (struct client_terms){.timeout_ms = 1};
}

enum tally_err mock_fetch(const char *url, const struct tally_certificate *certificate,
                          const struct tally_question *asked, uint32_t timeout_ms,
                          struct http_reply *ret_proof,
                          struct tally_diag *diag) __asm__("__wrap_remote_log_status");

enum tally_err mock_fetch(const char *url, const struct tally_certificate *certificate,
                          const struct tally_question *asked, uint32_t timeout_ms,
                          struct http_reply *ret_proof, struct tally_diag *diag)
{
    const bool second = strcmp(url, SECOND_URL) == 0;
    const struct tally_bytes proof = second ? served_second : served;

    (void)certificate, (void)asked, (void)timeout_ms, (void)diag;
    if (proof.size == 0) return second ? second_error : tile_error;
    ret_proof->body = malloc(proof.size);
    if (ret_proof->body == NULL) return TALLY_E_NO_MEMORY;
    memcpy(ret_proof->body, proof.data, proof.size);
    ret_proof->size = proof.size;
    return TALLY_OK;
}

/* ---- proofs and trust files ---- */

static uint64_t minutes_ago(int minutes)
{
    return (uint64_t)((int64_t)clock_wall_ms() - (int64_t)minutes * MINUTE_MS);
}

/* A ledger's time never decreases, so a test must make its oldest proof first. */
static void prove(int minutes)
{
    run.run.chain.time_ms = minutes_ago(minutes);
    node_answer = status_run_answer(&run.run, &question);
}

static void revoke_base(void)
{
    (void)legacy_run_revoke_base(&run, "base/b", STAGE_BASE_BYTES);
}

static struct bytes_writer new_writer(size_t size)
{
    return bytes_writer(arena_zalloc(run.run.fixture.arena, 1, size + 1), size);
}

/* Returns the node's proof with the first `part` replaced by `other`. */
static struct tally_bytes edited(const char *part, const char *other)
{
    const struct tally_bytes proof = node_answer.check.proof;
    const uint8_t *at = memmem(proof.data, proof.size, part, strlen(part));
    struct bytes_writer writer = new_writer(proof.size + strlen(other));

    ck_assert_ptr_nonnull(at);
    const size_t before = (size_t)(at - proof.data);

    bytes_put(&writer, proof.data, before);
    bytes_put(&writer, other, strlen(other));
    bytes_put(&writer, at + strlen(part), proof.size - before - strlen(part));
    return (struct tally_bytes){writer.data, writer.at};
}

/* Returns the node's proof with the outside witness's cosignature of that age. */
static struct tally_bytes witnessed(int minutes)
{
    const struct tally_bytes file = node_answer.check.proof;
    struct bytes_writer writer = new_writer(file.size + LIMIT_NOTE_SIZE);
    uint8_t cosignature[COSIGNATURE_BYTES];
    struct tlogproof proof;
    struct note note;

    ck_assert_int_eq(tlogproof_parse(file.data, file.size, &proof, NULL), TALLY_OK);
    ck_assert_int_eq(note_parse(proof.checkpoint.data, proof.checkpoint.size, &note, NULL), 0);
    cosignature_sign(&run.run.fixture.root, note.text, minutes_ago(minutes) / 1000,
                     cosignature);
    bytes_put(&writer, file.data, file.size);
    note_put_line(&writer, &outsider, cosignature, sizeof cosignature);
    return (struct tally_bytes){writer.data, writer.at};
}

static void require_outsider(void)
{
    const uint8_t witness = (uint8_t)trust.witnesses_count++;

    trust.witnesses[witness] = (struct trust_witness){.name = "outsider", .key = outsider};
    trust.groups[trust.groups_count] = (struct trust_group){
        .name = "both", .threshold = 2, .members_count = 2, .members = {trust.quorum, witness}};
    trust.quorum = (uint8_t)(TRUST_GROUP + trust.groups_count++);
}

static void write_trust(void)
{
    struct bytes_writer writer = new_writer((size_t)TRUST_TEXT_MAX);

    trust_put(&writer, &trust);
    gate.trust = writer.data;
    gate.trust_size = writer.at;
}

static void open_level(uint32_t level)
{
    stage_run_open_level(&run, level);
    (void)stage_run_reach(&run, (struct stage_step){0});
    const struct fixture *fixture = &run.run.fixture;
    const struct bytes file = paper_trust_of(&run.run.fixture, 0);

    ck_assert_int_eq(trust_parse(file.data, file.size, &trust, NULL), TALLY_OK);
    ck_assert_int_eq(
        vkey_make("witness.test", VKEY_COSIGNATURE, fixture->root.public_key, &outsider), 0);
    memcpy(node_status.ledger_id, fixture->ledger_id.bytes, sizeof node_status.ledger_id);
    root = fixture_hash(1);
    question = (struct tally_question){
        .check = {.manifest_root = root.bytes, .environment = "production"}};
    gate = (struct tally_gate){0};
    served = (struct tally_bytes){0};
    node_down = false;
    own_states_count = 0;
    node_error = TALLY_E_BUSY;
    tile_error = TALLY_E_NOT_FOUND;
}

static void setup(void)
{
    open_level(3);
}

static void teardown(void)
{
    (void)unsetenv("TALLY_TILE_SERVERS");
    stage_run_close(&run);
}

/* Returns the error, the no, TALLY_OK for a verified yes, or UNVERIFIED_YES. */
static int outcome(enum tally_err err, struct tally_gate_result *result)
{
    if (err != TALLY_OK) return (int)err;
    const int found = (int)result->answer->check.answer;

    was_verified = result->verified;
    next_source = result->next_source;
    tally_gate_result_free(result);
    return found == TALLY_OK && !was_verified ? UNVERIFIED_YES : found;
}

static int ask_gate(bool watching)
{
    static const struct cluster_calls calls = {.answer = answer,
                                               .poll_nodes = poll_nodes,
                                               .status = status,
                                               .free_result = free_result,
                                               .terms = terms};
    struct tally_gate_result *result = NULL;

    write_trust();
    const enum tally_err err =
        gate_check_again((struct cluster){&calls, NULL}, &gate, &question,
                         (struct gate_repeat){.watching = watching}, NULL, &result, NULL);

    return outcome(err, result);
}

static int check(void)
{
    return ask_gate(false);
}

static int verify_offline(struct tally_bytes proof)
{
    struct tally_gate_result *result = NULL;

    write_trust();
    const enum tally_err err =
        tally_gate_verify(&gate, proof.data, proof.size, &question, &result, NULL);

    return outcome(err, result);
}

/* The yes is unverified, and an error if the gate or the trust file requires a proof. */
static void must_be_unverified(enum tally_err defect)
{
    ck_assert_int_eq(check(), UNVERIFIED_YES);
    gate.needs_proof = true;
    ck_assert_int_eq(check(), defect);
    gate.needs_proof = false;
    trust.needs_proofs = true;
    ck_assert_int_eq(check(), defect);
    trust.needs_proofs = false;
}

/* ---- the node's proof ---- */

START_TEST(a_yes_needs_a_proof)
{
    prove(0);
    ck_assert_int_eq(check(), TALLY_OK);
    node_answer.check.proof.size = 0;
    must_be_unverified(TALLY_E_BUSY);
}
END_TEST

START_TEST(a_yes_needs_a_current_proof)
{
    prove(11);
    must_be_unverified(TALLY_E_STALE);
    prove(5);
    ck_assert_int_eq(check(), TALLY_OK);
    prove(-10);
    must_be_unverified(TALLY_E_STALE);
}
END_TEST

/* The first signature line is a member's cosignature, which another key name hides. */
START_TEST(a_yes_needs_the_quorum)
{
    prove(0);
    node_answer.check.proof = edited("\n\u2014 ", "\n\u2014 x");
    must_be_unverified(TALLY_E_QUORUM);
}
END_TEST

START_TEST(an_invalid_proof_is_an_error)
{
    prove(0);
    node_answer.check.proof.size /= 2;
    ck_assert_int_eq(check(), TALLY_E_MALFORMED);
}
END_TEST

START_TEST(a_no_wins_over_a_yes)
{
    prove(0);
    node_answer.check.answer = TALLY_E_REVOKED;
    ck_assert_int_eq(check(), TALLY_E_REVOKED);
    revoke_base();
    prove(0);
    node_answer.check.answer = TALLY_OK;
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
}
END_TEST

/* ---- the trust file ---- */

START_TEST(another_ledger_gives_no_answer)
{
    prove(0);
    node_answer.check.proof = edited("\n" FIXTURE_LEDGER_NAME "/", "\nother-ledger/");
    ck_assert_int_eq(check(), TALLY_E_WRONG_LEDGER);
    node_answer.check.answer = TALLY_E_REVOKED;
    ck_assert_int_eq(check(), TALLY_E_WRONG_LEDGER);
    prove(0);
    node_answer.check.proof.size = 0;
    ck_assert_int_eq(check(), UNVERIFIED_YES);
    node_status.ledger_id[TALLY_HASH_BYTES - 1] ^= 1;
    ck_assert_int_eq(check(), TALLY_E_WRONG_LEDGER);
}
END_TEST

/* A status proof has no event that names the ledger, so only the origin ties it to the id. */
START_TEST(the_ledger_id_must_match_the_origin)
{
    prove(0);
    trust.ledger_id.bytes[0] ^= 1;
    ck_assert_int_eq(check(), TALLY_E_WRONG_LEDGER);
}
END_TEST

START_TEST(an_expired_trust_file_gives_no_yes)
{
    prove(2);
    trust.expires_s = minutes_ago(-60) / 1000;
    ck_assert_int_eq(check(), TALLY_OK);
    trust.expires_s = minutes_ago(1) / 1000;
    ck_assert_int_eq(check(), TALLY_E_STALE);
    node_answer.check.proof.size = 0;
    ck_assert_int_eq(check(), TALLY_E_STALE);
}
END_TEST

START_TEST(a_proof_must_not_predate_the_trust_file)
{
    prove(1);
    const struct tally_answer older = node_answer;

    served = witnessed(1);
    prove(0);
    const struct tally_answer newer = node_answer;

    trust.has_checkpoint = true;
    trust.checkpoint_size = run.run.result.size;
    trust.checkpoint_root = run.run.result.root;
    ck_assert_int_eq(check(), TALLY_OK);
    node_answer = older;
    ck_assert_int_eq(check(), TALLY_E_STALE);
    node_answer = newer;
    require_outsider();
    ck_assert_int_eq(check(), TALLY_E_QUORUM);
}
END_TEST

/* ---- outside witnesses ---- */

START_TEST(a_yes_needs_the_outside_witness)
{
    require_outsider();
    prove(0);
    ck_assert_int_eq(check(), TALLY_E_QUORUM);
    served = node_answer.check.proof;
    ck_assert_int_eq(check(), TALLY_E_QUORUM);
    ck_assert_int_eq(verify_offline(served), TALLY_E_QUORUM);
    served = witnessed(0);
    ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(verify_offline(served), TALLY_OK);
}
END_TEST

START_TEST(the_witness_dates_the_proof)
{
    require_outsider();
    prove(0);
    served = witnessed(11);
    ck_assert_int_eq(check(), TALLY_E_STALE);
    served = witnessed(-10);
    ck_assert_int_eq(check(), TALLY_E_STALE);
}
END_TEST

/* What a tile server does. The first ones send a proof. */
enum { OLD, YES, NO, BARE_NO, FORGED, DOWN, UNUSABLE, NOT_READY, REFUSES, BEHAVIOURS };

static const struct {
    int servers[2];
    enum tally_err outcome;
    bool objection;
} pairs[] = {
    {{YES, YES}, TALLY_OK, false},
    {{YES, DOWN}, TALLY_OK, false},
    {{YES, OLD}, TALLY_OK, false},
    {{YES, UNUSABLE}, TALLY_OK, false},
    {{YES, NOT_READY}, TALLY_OK, false},
    {{YES, REFUSES}, TALLY_OK, false},
    {{YES, NO}, TALLY_E_BLOCKED, false},
    {{YES, BARE_NO}, TALLY_E_QUORUM, true},
    {{YES, FORGED}, TALLY_E_PROOF, true},
    {{NO, FORGED}, TALLY_E_BLOCKED, false},
    {{NOT_READY, FORGED}, TALLY_E_PROOF, true},
    {{NOT_READY, REFUSES}, TALLY_E_QUORUM, true},
    {{DOWN, NOT_READY}, TALLY_E_QUORUM, true},
    {{DOWN, OLD}, TALLY_E_STALE, true},
    {{DOWN, REFUSES}, TALLY_E_ACCESS, true},
    {{DOWN, UNUSABLE}, TALLY_E_TIMEOUT, true},
    {{DOWN, DOWN}, TALLY_E_TIMEOUT, false},
};

static int ask_two_servers(const struct tally_answer *reply, struct gate_seen *seen)
{
    struct gate_result *result = NULL;

    ck_assert_int_eq(setenv("TALLY_TILE_SERVERS", "https://first.test," SECOND_URL, 1), 0);
    write_trust();
    const struct witnessed_query query = {.file = bytes_of(gate.trust, gate.trust_size),
                                          .trust = &trust,
                                          .asked = &question,
                                          .reply = reply,
                                          .max_age_ms = STATUS_NEW_MS,
                                          .timeout_ms = MINUTE_MS,
                                          .patience_ms = MINUTE_MS};
    const enum tally_err err = witnessed_fetch(&query, seen, &result, NULL);

    return outcome(err, (struct tally_gate_result *)result);
}

START_TEST(two_tile_servers_give_one_answer_in_either_order)
{
    static const enum tally_err errors[BEHAVIOURS] = {[DOWN] = TALLY_E_TIMEOUT,
                                                      [UNUSABLE] = TALLY_E_IO,
                                                      [NOT_READY] = TALLY_E_BUSY,
                                                      [REFUSES] = TALLY_E_ACCESS};
    struct tally_bytes proofs[BEHAVIOURS] = {{0}};

    require_outsider();
    prove(1);
    const struct tally_answer yes = node_answer;

    proofs[OLD] = witnessed(11);
    proofs[YES] = witnessed(1);
    proofs[FORGED] = edited("\nindex ", "\nindex 1");
    revoke_base();
    prove(0);
    proofs[NO] = witnessed(0);
    proofs[BARE_NO] = node_answer.check.proof;
    for (size_t i = 0; i < 2 * (sizeof pairs / sizeof pairs[0]); i++) {
        const int first = pairs[i / 2].servers[i % 2], second = pairs[i / 2].servers[1 - i % 2];
        struct gate_seen seen = {0};

        served = proofs[first], tile_error = errors[first];
        served_second = proofs[second], second_error = errors[second];
        ck_assert_msg(ask_two_servers(&yes, &seen) == (int)pairs[i / 2].outcome &&
                          seen.objection == pairs[i / 2].objection,
                      "row %zu", i / 2);
    }
}
END_TEST

START_TEST(two_tile_servers_reveal_a_split_view)
{
    prove(1);
    const struct tally_bytes proof = witnessed(1);
    struct buffer *other = buffer_copy(bytes_of(proof.data, proof.size));

    teardown();
    setup();
    require_outsider();
    prove(0);
    served = witnessed(0);
    served_second = (struct tally_bytes){other->data, other->size};
    ck_assert_int_eq(ask_two_servers(&node_answer, &(struct gate_seen){0}), TALLY_E_SPLIT_VIEW);
    buffer_release(other);
}
END_TEST

START_TEST(the_list_of_tile_servers_is_checked)
{
#define FOUR "https://a.test,https://b.test/log,http://127.0.0.1:1, https://a.test/,"
    static const char *const valid[] = {"", FOUR FOUR};
    static const char *const invalid[] = {",", "a.test", FOUR "http://a.test",
                                          "https://u:p@a.test", FOUR FOUR SECOND_URL};

    for (size_t i = 0; i < sizeof valid / sizeof valid[0]; i++) {
        ck_assert_int_eq(setenv("TALLY_TILE_SERVERS", valid[i], 1), 0);
        ck_assert_int_eq(tile_servers_check(NULL), TALLY_OK);
    }
    for (size_t i = 0; i < sizeof invalid / sizeof invalid[0]; i++) {
        ck_assert_int_eq(setenv("TALLY_TILE_SERVERS", invalid[i], 1), 0);
        ck_assert_int_eq(tile_servers_check(NULL), TALLY_E_INVALID);
    }
}
END_TEST

static bool times_out_with_objection(void)
{
    static const struct cluster_calls calls = {
        .answer = answer, .free_result = free_result, .terms = terms};
    struct gate_result *result = NULL;
    struct gate_seen seen = {0};

    write_trust();
    ck_assert_int_eq(
        gate_ask((struct cluster){&calls, NULL}, &gate, &question, &seen, &result, NULL),
        TALLY_E_TIMEOUT);
    return seen.objection;
}

START_TEST(a_timeout_hides_no_other_failure)
{
    require_outsider();
    tile_error = TALLY_E_TIMEOUT;
    prove(11);
    ck_assert(times_out_with_objection()); /* the node's proof is stale */
    node_answer.check.proof.size = 0;
    ck_assert(times_out_with_objection()); /* the node is busy */
    node_error = TALLY_E_TIMEOUT;
    ck_assert(!times_out_with_objection());
    prove(0);
    ck_assert(!times_out_with_objection());
    tile_error = TALLY_E_IO;
    ck_assert(times_out_with_objection());
}
END_TEST

START_TEST(a_cached_yes_needs_the_outside_witness)
{
    char folder[PATH_MAX];

    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    prove(0);
    ck_assert_int_eq(check(), TALLY_OK);
    gate.source = TALLY_CACHE_OFFLINE;
    ck_assert_int_eq(check(), TALLY_OK);
    require_outsider();
    ck_assert_int_eq(check(), TALLY_E_TIMEOUT);
    folder_remove(folder);
}
END_TEST

/* ---- verified stops ---- */

static const uint32_t stop_levels[] = {3, 7};

/* Approves a second version on the same base, and returns the node's yes for it. */
static struct tally_answer approve_second(const struct tally_hash *second)
{
    const struct stage_step step = {.version = "model/m/version/2", .root = second};

    ck_assert_int_eq(legacy_run_version(&run, step.version, 2, NULL), 0);
    (void)stage_run_reach(&run, step);
    question.check.manifest_root = second->bytes;
    prove(0);
    question.check.manifest_root = root.bytes;
    return node_answer;
}

START_TEST(a_replayed_yes_fails_only_for_what_was_stopped)
{
    const struct tally_hash second = fixture_hash(2);
    const bool lags = _i % 2 == 1;
    struct tally_hash quarantine;

    teardown();
    open_level(stop_levels[_i / 2]);
    if (lags) require_outsider();
    const struct tally_answer second_yes = approve_second(&second);
    const struct tally_bytes second_witnessed = witnessed(0);

    prove(0);
    const struct tally_answer yes = node_answer;

    served = witnessed(0);
    node_answer.check.answer = TALLY_E_REVOKED; /* an unverified claim is not remembered */
    ck_assert_int_eq(check(), TALLY_E_REVOKED);
    node_answer = yes;
    ck_assert_int_eq(check(), TALLY_OK);

    ck_assert_int_eq(legacy_run_quarantine(&run, "model/m/version/1", 1, &quarantine), 0);
    prove(0);
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
    node_answer = yes;
    ck_assert_int_eq(check(), lags ? TALLY_E_QUORUM : TALLY_E_STALE);
    ck_assert_int_eq(verify_offline(served), TALLY_OK);

    const struct tally_bytes first_witnessed = served;

    question.check.manifest_root = second.bytes;
    node_answer = second_yes;
    served = second_witnessed;
    ck_assert_int_eq(check(), TALLY_OK);
    question.check.manifest_root = root.bytes;
    served = first_witnessed;
    ck_assert_int_eq(
        legacy_run_override(&run, "model/m/version/1", &quarantine, FIXTURE_APPROVER), 0);
    prove(0);
    ck_assert_int_eq(check(), lags ? TALLY_E_QUORUM : TALLY_OK);
    served = witnessed(0);
    ck_assert_int_eq(check(), TALLY_OK);
}
END_TEST

START_TEST(a_no_for_a_revoked_base_reaches_its_other_versions_and_the_cache)
{
    const struct tally_hash second = fixture_hash(2);
    char folder[PATH_MAX];

    teardown();
    open_level(7);
    folder_make(folder, sizeof folder);
    const struct tally_answer second_yes = approve_second(&second);

    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    question.check.manifest_root = second.bytes;
    ck_assert_int_eq(check(), TALLY_OK);
    revoke_base();
    question.check.manifest_root = root.bytes;
    prove(0);
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
    question.check.manifest_root = second.bytes;
    node_answer = second_yes;
    ck_assert_int_eq(check(), TALLY_E_STALE);
    node_down = true;
    ck_assert_int_eq(check(), TALLY_E_STALE);
    folder_remove(folder);
}
END_TEST

/* Concurrent checks repeat the no for a model's other identity, with proofs in any order. */
START_TEST(only_a_stop_refuses_an_earlier_no)
{
    const struct tally_hash second = fixture_hash(2);
    const bool registered = _i == 1;

    teardown();
    open_level(7);
    if (registered) ck_assert_int_eq(legacy_run_version(&run, "model/m/version/2", 2, NULL), 0);
    question.check.manifest_root = second.bytes;
    prove(0);
    const struct tally_answer earlier = node_answer;
    const struct stop_position start = {.ledger_id = run.run.fixture.ledger_id};

    ck_assert_int_eq(legacy_run_version(&run, "model/m/version/3", 3, NULL), 0);
    prove(0);
    ck_assert_int_eq(check(), registered ? TALLY_E_NOT_APPROVED : TALLY_E_ABSENT);
    node_answer = earlier;
    ck_assert(check() == (int)earlier.check.answer && was_verified);
    ck_assert(stop_memory_is_ahead(&start) == registered); /* unknown roots take no memory */
    if (!registered)
        ck_assert_int_eq(legacy_run_version(&run, "model/m/version/2", 2, NULL), 0);
    ck_assert_int_eq(legacy_run_quarantine(&run, "model/m/version/2", 2, NULL), 0);
    prove(0);
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
    node_answer = earlier;
    ck_assert(check() == (int)earlier.check.answer && !was_verified);
}
END_TEST

START_TEST(the_record_of_a_stop_refuses_an_earlier_yes)
{
    const struct event stops[] = {
        {.type = EVENT_MODEL_ARCHIVED, .subject = "model/m"},
        {.type = EVENT_EVALUATION_RETRACTED, .subject = "model/m/version/1"},
        {.type = EVENT_BASE_MODEL_STATUS,
         .subject = "base/b",
         .bytes_changed.manifest_root = fixture_hash(STAGE_BASE_BYTES)},
    };

    teardown();
    open_level(stop_levels[_i / 3]);
    prove(0);
    ck_assert_int_eq(check(), TALLY_OK);
    const struct stop_position after = {run.run.fixture.ledger_id, .size = UINT32_MAX};

    ck_assert_int_eq(stop_remember_event(&after, &stops[_i % 3]), TALLY_OK);
    ck_assert_int_eq(check(), TALLY_E_STALE);
}
END_TEST

START_TEST(a_further_question_goes_to_a_reachable_node)
{
    char folder[PATH_MAX];

    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    require_outsider();
    prove(1);
    served = witnessed(1);
    ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(next_source, TALLY_CACHE_ONLINE);
    served.size = 0;
    tile_error = TALLY_E_TIMEOUT;
    node_down = true;
    ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(next_source, TALLY_CACHE_OFFLINE);
    node_down = false;
    ck_assert_int_eq(check(), TALLY_OK);
    gate.source = next_source;
    ck_assert_int_eq(check(), TALLY_OK);
    revoke_base();
    prove(0);
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
    ck_assert_int_eq(next_source, TALLY_CACHE_BRIEF);
    folder_remove(folder);
}
END_TEST

/* The node that knows of the stop is asked first or last, and by each source that asks. */
START_TEST(a_later_no_in_a_nodes_own_state_overrules_the_cache)
{
    char folder[PATH_MAX];

    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    prove(1);
    ck_assert_int_eq(check(), TALLY_OK);
    node_down = true;
    own_states_count = 2;
    own_states[0] = own_states[1] = node_answer;
    own_states[_i % 2].check.answer = TALLY_E_NOT_APPROVED; /* this node lags */
    own_states[_i % 2].check.size--;
    ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(next_source, TALLY_CACHE_NO_QUORUM);

    revoke_base();
    prove(0);
    own_states[1 - _i % 2] = node_answer;
    gate.source = TALLY_CACHE_OFFLINE;
    ck_assert_int_eq(check(), TALLY_OK);
    gate.source = _i < 2 ? TALLY_CACHE_FALLBACK : TALLY_CACHE_NO_QUORUM;
    ck_assert_int_eq(check(), TALLY_E_BLOCKED);
    ck_assert_int_eq(next_source, TALLY_CACHE_NO_QUORUM);
    own_states_count = 0;
    ck_assert_int_eq(check(), TALLY_E_TIMEOUT);
    folder_remove(folder);
}
END_TEST

enum { PROVEN_NO, UNPROVEN_NO, YES_ARRIVES_LATE, ARRIVALS };

/* Checks the artifact in staging, where it is not approved. */
static int check_staging(bool proven)
{
    question.check.environment = "staging";
    prove(0);
    if (!proven) node_answer.check.proof.size = 0;
    const int found = check();

    question.check.environment = "production";
    return found;
}

static int check_in_outage(void)
{
    node_down = true;
    const int found = check();

    node_down = false;
    return found;
}

START_TEST(only_a_finding_removes_the_yes_of_another_environment)
{
    char folder[PATH_MAX];

    teardown();
    open_level(5);
    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    prove(1);
    ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(check_staging(_i != UNPROVEN_NO), TALLY_E_NOT_APPROVED);
    ck_assert_int_eq(check_in_outage(), TALLY_OK);
    prove(0);
    const struct tally_answer late_yes = node_answer;

    revoke_base();
    ck_assert_int_eq(check_staging(_i != UNPROVEN_NO), TALLY_E_BLOCKED);
    node_answer = late_yes;
    stop_memory_clear(); /* the yes reaches another process that shares the cache */
    if (_i == YES_ARRIVES_LATE) ck_assert_int_eq(check(), TALLY_OK);
    ck_assert_int_eq(check_in_outage(), TALLY_E_TIMEOUT);
    folder_remove(folder);
}
END_TEST

START_TEST(an_online_check_of_prompts_does_not_read_the_cache)
{
    const struct tally_hash files = fixture_hash(7), base = fixture_hash(STAGE_BASE_BYTES);
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .subject = "model/m/version/2",
                                      .manifest_root = &root,
                                      .base = &run.base,
                                      .who = FIXTURE_AUTHOR};
    char folder[PATH_MAX];

    teardown();
    open_level(5);
    prompts_root(&base, &files, &root);
    ck_assert(ledger_run_event(&run.run, &spec, NULL)->allowed);
    (void)stage_run_reach(&run, (struct stage_step){.version = spec.subject, .root = &root});
    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    question.base_root = base.bytes;
    prove(0);
    ck_assert_int_eq(check(), TALLY_OK);
    root = files;
    node_down = true;
    ck_assert_int_eq(check(), TALLY_OK);
    gate.source = TALLY_CACHE_ONLINE;
    ck_assert_int_eq(check(), TALLY_E_TIMEOUT);
    folder_remove(folder);
}
END_TEST

static void deploy_another_version(void)
{
    const char *version = "model/m/version/2";
    const struct tally_hash other = fixture_hash(2);
    const struct fixture_spec spec = {.type = EVENT_VERSION_REGISTERED,
                                      .subject = version,
                                      .manifest_root = &other,
                                      .base = &run.base,
                                      .who = FIXTURE_AUTHOR};

    ck_assert(ledger_run_event(&run.run, &spec, NULL)->allowed);
    const struct tally_hash promotion =
        stage_run_reach(&run, (struct stage_step){.version = version, .root = &other});
    const char *payload =
        fixture_payload(&run.run.fixture,
                        "{\"deployment_started\": {\"deployment\": \"d\", \"version\": "
                        "\"%s\", \"manifest_root\": \"%H\", \"transition\": \"%H\"}}",
                        version, &other, &promotion);

    ck_assert_int_eq(stage_run_append(&run, EVENT_DEPLOYMENT_STARTED, FIXTURE_EVERYONE,
                                      "endpoint/e", NULL, "%s", payload),
                     0);
}

enum {
    TILES_DOWN,
    TILES_LAG,
    ONLY_PROOF_WARNS,
    PROOF_TIMES_OUT,
    PROOF_BUSY,
    NO_QUORUM,
    OUTAGES
};

/* Each outage is tried with a strict question and with a plain one. */
START_TEST(a_strict_mismatch_removes_the_cached_yes)
{
    const int outage = _i / 2;
    const bool strict = _i % 2 == 1;
    char folder[PATH_MAX];

    teardown();
    open_level(5);
    folder_make(folder, sizeof folder);
    gate = (struct tally_gate){.cache = folder, .max_age_ms = (uint64_t)60 * MINUTE_MS};
    question = (struct tally_question){
        .check = {.manifest_root = root.bytes, .endpoint = "endpoint/e"}, .strict = strict};
    tile_error = TALLY_E_TIMEOUT;
    node_error = outage == PROOF_BUSY ? TALLY_E_BUSY : TALLY_E_TIMEOUT;
    if (outage < PROOF_TIMES_OUT) require_outsider();
    prove(1);
    served = witnessed(1);
    ck_assert_int_eq(check(), TALLY_OK);
    if (outage != TILES_LAG) served.size = 0;
    ck_assert_int_eq(check(), TALLY_OK);

    deploy_another_version();
    prove(0);
    if (outage == ONLY_PROOF_WARNS) node_answer.warnings_count = 0;
    if (outage >= PROOF_TIMES_OUT) node_answer.check.proof.size = 0;
    node_down = outage == NO_QUORUM;
    if (node_down) own_states[own_states_count++] = node_answer;
    const int failure = outage == TILES_LAG ? TALLY_E_QUORUM : (int)node_error;

    ck_assert_int_eq(check(), strict || outage == PROOF_BUSY ? failure : TALLY_OK);
    gate.source = TALLY_CACHE_OFFLINE;
    ck_assert_int_eq(check(), strict ? TALLY_E_TIMEOUT : TALLY_OK);

    /* A watch gets no refusal during the outage, and a yes after it. */
    gate.source = TALLY_CACHE_ONLINE;
    if (strict) ck_assert_int_eq(ask_gate(true), failure);
    node_down = false;
    prove(0);
    served = witnessed(0);
    ck_assert_int_eq(ask_gate(true), TALLY_OK);
    gate.source = TALLY_CACHE_OFFLINE;
    ck_assert_int_eq(check(), strict ? TALLY_E_WARNING : TALLY_OK);
    folder_remove(folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("gate");
    TCase *tc = tcase_create("gate");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, a_yes_needs_a_proof);
    tcase_add_test(tc, a_yes_needs_a_current_proof);
    tcase_add_test(tc, a_yes_needs_the_quorum);
    tcase_add_test(tc, an_invalid_proof_is_an_error);
    tcase_add_test(tc, a_no_wins_over_a_yes);
    tcase_add_test(tc, another_ledger_gives_no_answer);
    tcase_add_test(tc, the_ledger_id_must_match_the_origin);
    tcase_add_test(tc, an_expired_trust_file_gives_no_yes);
    tcase_add_test(tc, a_proof_must_not_predate_the_trust_file);
    tcase_add_test(tc, a_yes_needs_the_outside_witness);
    tcase_add_test(tc, the_witness_dates_the_proof);
    tcase_add_test(tc, two_tile_servers_give_one_answer_in_either_order);
    tcase_add_test(tc, two_tile_servers_reveal_a_split_view);
    tcase_add_test(tc, the_list_of_tile_servers_is_checked);
    tcase_add_test(tc, a_timeout_hides_no_other_failure);
    tcase_add_test(tc, a_cached_yes_needs_the_outside_witness);
    tcase_add_loop_test(tc, a_replayed_yes_fails_only_for_what_was_stopped, 0, 4);
    tcase_add_test(tc, a_no_for_a_revoked_base_reaches_its_other_versions_and_the_cache);
    tcase_add_loop_test(tc, only_a_stop_refuses_an_earlier_no, 0, 2);
    tcase_add_loop_test(tc, the_record_of_a_stop_refuses_an_earlier_yes, 0, 6);
    tcase_add_test(tc, a_further_question_goes_to_a_reachable_node);
    tcase_add_loop_test(tc, a_later_no_in_a_nodes_own_state_overrules_the_cache, 0, 4);
    tcase_add_loop_test(tc, only_a_finding_removes_the_yes_of_another_environment, 0, ARRIVALS);
    tcase_add_test(tc, an_online_check_of_prompts_does_not_read_the_cache);
    tcase_add_loop_test(tc, a_strict_mismatch_removes_the_cached_yes, 0, 2 * OUTAGES);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
