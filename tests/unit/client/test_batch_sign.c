/* Goal: what tally/event.h makes is what a node accepts, or an error that says why not. Method:
 * the batches are checked as a node does it; rows differ from an honest call in one thing. */
#include <check.h>
#include <stdio.h>
#include <string.h>
#include <tally/client.h>
#include <tally/event.h>

#include "base/arena.h"
#include "crypto/keys/keyfile.h"
#include "formats/record/batch.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/trust_text.h"

#define LEDGER "0102030405060708091011121314151617181920212223242526272829303132"
#define OTHER  "aa02030405060708091011121314151617181920212223242526272829303132"
#define MODEL(name)                                                                            \
    "{\"subject\": \"model/" name "\", \"model_created\": {\"name\": \"" name                  \
    "\", \"owner\": \"principal/alice\", \"risk_tier\": \"RISK_TIER_LOW\"}}"
#define WITH(fields)                                                                           \
    "{" fields ", \"subject\": \"model/a\", \"annotation_added\": {\"kind\": \"k\", "          \
    "\"digest\": \"" LEDGER "\"}}"

static struct tally_hash ledger_id;
static struct arena *arena;
static char folder[256], trust[4096];

/* A key that lives elsewhere. */
struct remote {
    struct sign_key key;
    enum tally_err answer;
    bool wrong; /* it signs something else */
    unsigned calls;
};
static struct remote remotes[3];
static struct tally_signer signers[3];

static enum tally_err sign_remote(void *context, const uint8_t *message, size_t size,
                                  uint8_t ret_signature[64], struct tally_diag *diag)
{
    struct remote *remote = context;

    ck_assert_uint_lt(size, 256);
    remote->calls++;
    sign_detached(&remote->key, message, remote->wrong ? size - 1 : size, ret_signature);
    if (remote->answer != TALLY_OK) tally_diag_set(diag, "the key service is away");
    return remote->answer;
}

static void begin(void)
{
    static const char *const names[] = {"alice", "bob", "carol"};

    ck_assert_int_eq(sign_init(), TALLY_OK);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert(bytes_unhex(LEDGER, 64, ledger_id.bytes, TALLY_HASH_BYTES));
    (void)snprintf(trust, sizeof trust, "%s", trust_text_ledger(LEDGER));
    for (size_t i = 0; i < 3; i++) {
        remotes[i] = (struct remote){0};
        sign_keypair_new(&remotes[i].key, NULL);
        signers[i] = (struct tally_signer){.name = names[i],
                                           .public_key = remotes[i].key.public_key,
                                           .sign = sign_remote,
                                           .context = &remotes[i]};
    }
}

static void end(void)
{
    arena_close(arena);
}

static enum tally_err make(const char *const *events, size_t events_count, size_t signers_count,
                           struct tally_batch **ret_batch, struct tally_diag *diag)
{
    return tally_batch_sign(trust, strlen(trust), events, events_count, signers, signers_count,
                            ret_batch, diag);
}

/* As a node does it. */
static struct batch checked(const struct tally_batch *batch)
{
    struct tally_diag diag = {""};
    struct batch found = {0};
    const enum tally_err err =
        batch_check(bytes_of(batch->data, batch->size), &ledger_id, arena, &found, &diag);

    ck_assert_msg(err == TALLY_OK, "%s: %s", tally_err_text(err), diag.text);
    ck_assert_uint_eq(found.events_count, batch->events_count);
    for (size_t i = 0; i < batch->events_count; i++) {
        const struct event *event = &found.events[i];

        ck_assert_mem_eq(event->hash.bytes, batch->events[i].hash, TALLY_HASH_BYTES);
        ck_assert_uint_eq(event->bytes.size, batch->events[i].size);
        ck_assert_mem_eq(event->bytes.data, batch->events[i].data, event->bytes.size);
    }
    return found;
}

START_TEST(by_a_key_file)
{
    const char *const event = MODEL("a");
    struct tally_signer signer = {0};
    struct tally_batch *batch = NULL;
    char path[300];

    folder_make(folder, sizeof folder);
    (void)snprintf(path, sizeof path, "%s/dora", folder);
    ck_assert_int_eq(tally_signer_open(path, &signer, NULL), TALLY_E_NOT_FOUND);
    tally_signer_close(&signer);
    ck_assert_int_eq(keyfile_user_create(path, "dora", NULL), TALLY_OK);
    ck_assert_int_eq(tally_signer_open(path, &signer, NULL), TALLY_OK);
    ck_assert_int_eq(
        tally_batch_sign(trust, strlen(trust), &event, 1, &signer, 1, &batch, NULL), TALLY_OK);
    tally_signer_close(&signer);
    ck_assert_ptr_null(signer.context);
    const struct batch found = checked(batch);
    ck_assert_str_eq(found.events[0].actor, "principal/dora");
    ck_assert_str_eq(found.events[0].subject, "model/a");
    ck_assert_uint_eq(found.signers_count, 1);
    ck_assert_uint_eq(found.signers[0].meaning, MEANING_AUTHOR);
    tally_batch_free(batch);
    folder_remove(folder);
}
END_TEST

START_TEST(several_events_and_signers)
{
    const char *const events[] = {MODEL("a"), MODEL("b"), MODEL("c")};
    struct tally_batch *batch = NULL;

    signers[2].meaning = "witness";
    ck_assert_int_eq(make(events, 3, 3, &batch, NULL), TALLY_OK);
    const struct batch found = checked(batch);
    ck_assert_str_eq(found.events[2].subject, "model/c");
    ck_assert_int_ne(memcmp(found.events[0].id, found.events[1].id, EVENT_ID_BYTES), 0);
    ck_assert_uint_eq(found.signers_count, 3);
    for (size_t i = 0; i < 3; i++) {
        static const uint8_t meanings[] = {MEANING_AUTHOR, MEANING_APPROVE, MEANING_WITNESS};
        size_t who = 0;

        while (memcmp(found.signers[i].public_key.data, signers[who].public_key, 32) != 0)
            who++;
        ck_assert_uint_eq(found.signers[i].meaning, meanings[who]);
        ck_assert_uint_eq(remotes[i].calls, 1);
    }
    tally_batch_free(batch);
}
END_TEST

START_TEST(said_by_the_event)
{
    const char *const event = WITH("\"ledger_id\": \"" LEDGER "\", \"actor\": \"\", "
                                   "\"event_id\": \"0190a0b0c0d07000800000000000000a\", "
                                   "\"claimed_time_ms\": 7");
    struct tally_batch *batch = NULL, *again = NULL;

    ck_assert_int_eq(tally_batch_sign(NULL, 0, &event, 1, signers, 2, &batch, NULL), TALLY_OK);
    const struct batch found = checked(batch);
    ck_assert_str_eq(found.events[0].actor, "");
    ck_assert_uint_eq(found.events[0].claimed_time_ms, 7);
    ck_assert_uint_eq(found.signers[0].meaning, found.signers[1].meaning);
    /* Nothing was left to fill in: the same bytes again. */
    ck_assert_int_eq(tally_batch_sign(NULL, 0, &event, 1, signers, 2, &again, NULL), TALLY_OK);
    ck_assert_uint_eq(again->size, batch->size);
    ck_assert_mem_eq(again->data, batch->data, batch->size);
    tally_batch_free(again);
    tally_batch_free(batch);
    tally_batch_free(NULL);
}
END_TEST

/* The honest call: two events by two signers, and a trust file. */
static const struct fault {
    const char *name, *second, *trust; /* NULL: the honest ones */
    size_t events_count, signers_count;
    enum tally_err err;
    const char *said;
} faults[] = {
    {"no JSON", "{", NULL, 2, 2, TALLY_E_MALFORMED, "event 1: invalid JSON at line 1"},
    {"no payload", "{}", NULL, 2, 2, TALLY_E_MALFORMED, "event 1: the event has no payload"},
    {"unknown field", WITH("\"colour\": 1"), NULL, 2, 2, TALLY_E_MALFORMED, "colour"},
    {"no subject", "{\"model_created\": {\"name\": \"b\"}}", NULL, 2, 2, TALLY_E_MALFORMED,
     "event 1: "},
    {"other ledger", WITH("\"ledger_id\": \"" OTHER "\""), NULL, 2, 2, TALLY_E_WRONG_LEDGER,
     "event 1 was made for another ledger"},
    {"other signers",
     WITH("\"required_signers\": [{\"key_id\": \"" OTHER
          "\", \"meaning\": \"MEANING_REVIEW\"}]"),
     NULL, 2, 2, TALLY_E_SIGNERS, "not the required signers of event 1"},
    {"no event", NULL, NULL, 0, 2, TALLY_E_INVALID, "events, not 0"},
    {"too many events", NULL, NULL, 4097, 2, TALLY_E_TOO_LARGE, "events, not 4097"},
    {"no signer", NULL, NULL, 2, 0, TALLY_E_INVALID, "signers, not 0"},
    {"too many signers", NULL, NULL, 2, 9, TALLY_E_INVALID, "signers, not 9"},
    {"no trust file", NULL, "ledger\n", 2, 2, TALLY_E_MALFORMED, "line 1"},
    {"no ledger in it", NULL, "log $L1\nquorum none\n", 2, 2, TALLY_E_MALFORMED, "no line"},
};

START_TEST(refused)
{
    const struct fault *fault = &faults[_i];
    const char *const events[] = {MODEL("a"),
                                  fault->second == NULL ? MODEL("b") : fault->second};
    struct tally_batch *batch = NULL;
    struct tally_diag diag = {""};

    if (fault->trust != NULL)
        (void)snprintf(trust, sizeof trust, "%s", trust_text_expand(fault->trust));
    ck_assert_int_eq(make(events, fault->events_count, fault->signers_count, &batch, &diag),
                     fault->err);
    ck_assert_msg(strstr(diag.text, fault->said) != NULL, "%s: %s", fault->name, diag.text);
    ck_assert_ptr_null(batch);
    ck_assert_uint_eq(remotes[0].calls, 0); /* nobody signs what is refused */
}
END_TEST

/* An event that says itself who must sign, and signers that are not these. */
START_TEST(not_the_required_signers)
{
    struct tally_batch *batch = NULL;
    struct tally_diag diag = {""};
    struct tally_hash key_id;
    char hex[65], text[1024];
    const char *event = text;

    sign_key_id(signers[1].public_key, &key_id);
    bytes_hex(key_id.bytes, TALLY_HASH_BYTES, hex);
    (void)snprintf(text, sizeof text,
                   WITH("\"required_signers\": [{\"key_id\": \"%s\", \"meaning\": "
                        "\"MEANING_REVIEW\"}]"),
                   hex);
    ck_assert_int_eq(make(&event, 1, 1, &batch, &diag), TALLY_E_SIGNERS);
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_SIGNERS);
    signers[0].public_key = signers[1].public_key;
    signers[0].context = signers[1].context;
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_SIGNERS); /* twice the same */
    ck_assert_uint_eq(remotes[1].calls, 0);
    ck_assert_int_eq(make(&event, 1, 1, &batch, &diag), TALLY_OK);
    ck_assert_uint_eq(checked(batch).signers[0].meaning, MEANING_REVIEW);
    tally_batch_free(batch);
}
END_TEST

START_TEST(no_signature)
{
    const char *const event = MODEL("a");
    struct tally_batch *batch = NULL;
    struct tally_diag diag = {""};

    ck_assert_int_eq(tally_batch_sign(NULL, 0, &event, 1, signers, 1, &batch, &diag),
                     TALLY_E_INVALID);
    ck_assert(strstr(diag.text, "no ledger_id") != NULL);
    signers[1].meaning = "king";
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_INVALID);
    signers[1].meaning = NULL;
    signers[1].name = "Bob";
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_INVALID);
    signers[1].name = "bob";
    ck_assert_uint_eq(remotes[0].calls, 0);

    remotes[1].wrong = true;
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_SIGNATURE);
    remotes[1].answer = TALLY_E_TIMEOUT;
    ck_assert_int_eq(make(&event, 1, 2, &batch, &diag), TALLY_E_TIMEOUT);
    ck_assert_str_eq(diag.text, "the key service is away");
    ck_assert_ptr_null(batch);
}
END_TEST

START_TEST(an_edited_trust_file_warns_of_its_expiry)
{
    static const char *const lines[] = {"# tally expires 1\n", "# tally expires 1\r\n",
                                        "\xef\xbb\xbf# tally expires 1\n"};
    struct tally_diag warning;

    (void)snprintf(trust, sizeof trust, "%s%s", lines[_i], trust_text_ledger(LEDGER));
    ck_assert(
        tally_expiry_warning(&(struct tally_certificate){0}, trust, strlen(trust), &warning));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("batch_sign");
    TCase *tests = tcase_create("all");

    tcase_add_checked_fixture(tests, begin, end);
    tcase_add_test(tests, by_a_key_file);
    tcase_add_test(tests, several_events_and_signers);
    tcase_add_test(tests, said_by_the_event);
    tcase_add_loop_test(tests, refused, 0, (int)(sizeof faults / sizeof faults[0]));
    tcase_add_test(tests, not_the_required_signers);
    tcase_add_test(tests, no_signature);
    tcase_add_loop_test(tests, an_edited_trust_file_warns_of_its_expiry, 0, 3);
    suite_add_tcase(suite, tests);
    return check_main(suite);
}
