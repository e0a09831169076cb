/* Goal: a response is recognised as too old exactly if it neither states a release nor has the
 * fields of 0.8.0, and no judgement of such a node is decoded. Method: responses as the
 * releases encode them, for every kind of request. */
#include <stdio.h>

#include "client/rpc/release.h"
#include "rpc.pb-c.h"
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

static struct rpc_response decode(const Tally__Response *message, struct release_need need)
{
    struct rpc_response response;
    uint8_t data[256];
    const struct bytes bytes = bytes_of(data, tally__response__pack(message, data));

    ck_assert_int_eq(rpc_response_decode_for(need, bytes, arena, &response, nullptr), TALLY_OK);
    return response;
}

START_TEST(a_response_states_the_release_of_its_program)
{
    struct buffer *bytes = rpc_error_encode(TALLY_E_BUSY, "busy", nullptr);
    struct rpc_response response;
    char version[32];

    ck_assert_int_eq(rpc_response_decode(buffer_bytes(bytes), arena, &response, nullptr),
                     TALLY_OK);
    (void)snprintf(version, sizeof version, "%u.%u.%u", response.release / 1'000'000,
                   response.release / 1'000 % 1'000, response.release % 1'000);
    ck_assert_str_eq(version, TALLY_VERSION);
    ck_assert_uint_ge(response.release, RELEASE_MIN);
    buffer_release(bytes);
}
END_TEST

/* The errors of an outage must not pass for one either. */
START_TEST(an_error_of_an_old_node_is_replaced_if_its_judgement_was_wanted)
{
    const enum rpc_kind kind = _i;
    const bool is_dry_run = kind == RPC_ASK || kind == RPC_EFFECTS;
    const bool judges = kind >= RPC_CHECK && kind != RPC_CONFIGS;
    Tally__Response message = TALLY__RESPONSE__INIT;

    if (kind > RPC_TRANSFER && kind < RPC_CHECK) return; /* the field `fresh` has this number */
    message.code = TALLY_E_NOT_LEADER;
    ck_assert_int_eq(decode(&message, (struct release_need){kind, false}).code,
                     judges ? TALLY_E_LEVEL : TALLY_E_NOT_LEADER);
    ck_assert(decode(&message, (struct release_need){kind, true}).is_too_old == is_dry_run);
    message.code = TALLY_E_MALFORMED;
    ck_assert(decode(&message, (struct release_need){kind, true}).is_too_old ==
              (kind != RPC_APPEND));
    message.error_cause = RPC_ERROR_OTHER;
    ck_assert_uint_eq(decode(&message, (struct release_need){kind, false}).release,
                      RELEASE_UNSTATED);
}
END_TEST

/* A server of 0.8.0 adds `pipeline_max` to the response of any node. */
START_TEST(a_yes_without_a_cause_is_not_decoded)
{
    static uint8_t root[32];
    const struct release_need need = {RPC_CHECK, false};
    Tally__Response message = TALLY__RESPONSE__INIT;
    Tally__CheckResponse yes = TALLY__CHECK_RESPONSE__INIT;
    Tally__Cause cause = TALLY__CAUSE__INIT;

    yes.manifest_root = (ProtobufCBinaryData){sizeof root, root};
    message.body_case = TALLY__RESPONSE__BODY_CHECK;
    message.check = &yes;
    message.pipeline_max = RPC_PIPELINE_MAX;
    ck_assert_int_eq(decode(&message, need).code, TALLY_E_LEVEL);
    ck_assert_int_eq(decode(&message, need).kind, RPC_NONE);
    yes.cause = &cause;
    ck_assert_uint_eq(decode(&message, need).release, RELEASE_UNSTATED);
    message.release = RELEASE_MIN - 1;
    ck_assert_int_eq(decode(&message, need).code, TALLY_E_LEVEL);
    message.release = RELEASE_MIN;
    ck_assert_int_eq(decode(&message, need).kind, RPC_CHECK);
}
END_TEST

/* A node of any release sends it while it shuts down. */
START_TEST(an_empty_response_shows_no_release)
{
    struct rpc_response response;

    ck_assert_int_eq(rpc_response_decode_for((struct release_need){RPC_CHECK, false},
                                             bytes_of("", 0), arena, &response, nullptr),
                     TALLY_E_MALFORMED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("release");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, setup, teardown);
    tcase_add_test(all, a_response_states_the_release_of_its_program);
    tcase_add_loop_test(all, an_error_of_an_old_node_is_replaced_if_its_judgement_was_wanted,
                        RPC_APPEND, RPC_KIND_LAST + 1);
    tcase_add_test(all, a_yes_without_a_cause_is_not_decoded);
    tcase_add_test(all, an_empty_response_shows_no_release);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
