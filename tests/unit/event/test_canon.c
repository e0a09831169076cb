/* Goal: canon_unpack takes the canonical form and nothing else. Method: what protobuf-c would
 * write (canon_reference.h) is the answer for honest messages of all kinds, and for each of
 * them with one bit turned, one byte lost, or one byte doubled. */
#include "formats/event/canon.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "event.pb-c.h"
#include "formats/record/record.h"
#include "ledger.pb-c.h"
#include "support/canon_reference.h"
#include "support/check_main.h"
#include "support/ledger/ledger_fixture.h"

static struct fixture fixture;
static struct arena *arena; /* of one comparison */

static void begin(void)
{
    fixture_open(&fixture, 1);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void end(void)
{
    arena_close(arena);
    fixture_close(&fixture);
}

static bool accepted(const ProtobufCMessageDescriptor *descriptor, struct bytes bytes)
{
    arena_reset(arena);
    return canon_reference_agrees(descriptor, bytes, arena);
}

/* The message itself is canonical; its near relatives are what the reference says. */
static void compare_near(const ProtobufCMessageDescriptor *descriptor, struct bytes honest)
{
    uint8_t changed[4096];

    ck_assert(honest.data != NULL && honest.size < sizeof changed);
    ck_assert(accepted(descriptor, honest));
    for (size_t at = 0; at < honest.size; at++) {
        memcpy(changed, honest.data, honest.size);
        for (unsigned bit = 0; bit < 8; bit++) {
            changed[at] = (uint8_t)(honest.data[at] ^ 1u << bit);
            accepted(descriptor, bytes_of(changed, honest.size));
        }
        memcpy(changed + at, honest.data + at + 1, honest.size - at - 1);
        accepted(descriptor, bytes_of(changed, honest.size - 1));
        memcpy(changed + at + 1, honest.data + at, honest.size - at);
        accepted(descriptor, bytes_of(changed, honest.size + 1));
    }
}

START_TEST(every_event)
{
    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        struct fixture_spec spec = {.type = event_types[i]->type, .who = FIXTURE_AUTHOR};

        if (spec.type == EVENT_LEDGER_GENESIS) continue;
        compare_near(&tally__event__descriptor, fixture_event(&fixture, &spec));
    }
}
END_TEST

START_TEST(genesis)
{
    compare_near(&tally__genesis_file__descriptor, fixture.genesis_file);
}
END_TEST

START_TEST(batch_of_three)
{
    const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR};
    struct bytes events[3];

    for (size_t i = 0; i < 3; i++) events[i] = fixture_event(&fixture, &spec);
    compare_near(&tally__batch__descriptor, fixture_batch(&fixture, FIXTURE_AUTHOR, events, 3));
}
END_TEST

/* Its failed rules are a packed list, with numbers of one and of two bytes. */
START_TEST(denied_record)
{
    static const uint16_t rules[] = {1, 127, 128, 1000};
    const struct fixture_spec spec = {.type = EVENT_MODEL_CREATED, .who = FIXTURE_AUTHOR};
    struct record record = {.index = 7, .time_ms = FIXTURE_TIME_MS, .kind = RECORD_EVENT};

    record.event.event = fixture_event(&fixture, &spec);
    record.event.signers_count = 1;
    record.event.signers[0].meaning = MEANING_AUTHOR;
    record.event.signers[0].batch_size = 1;
    record.event.decision.failed_rules = rules;
    record.event.decision.failed_rules_count = 4;
    compare_near(&tally__record__descriptor, record_encode(&record, fixture.arena));
}
END_TEST

/* Digits and exponents are signed; the largest and smallest ones are written in ten bytes. */
START_TEST(signed_numbers)
{
    static const int64_t values[] = {0, 1, -1, INT32_MAX, INT32_MIN, INT64_MAX, INT64_MIN};

    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        Tally__Decimal decimal = TALLY__DECIMAL__INIT;
        struct bytes bytes;

        decimal.value = values[i];
        decimal.exponent = (int32_t)values[i];
        bytes = canon_pack(&decimal, fixture.arena);
        compare_near(&tally__decimal__descriptor, bytes);
    }
}
END_TEST

/* The diag names what somebody can mend. */
START_TEST(faults_are_named)
{
    static const struct {
        const char *word;
        uint8_t bytes[6];
        size_t size;
    } rows[] = {
        {"unknown field", {0x80, 0x7d, 0x01}, 3},
        {"subject", {0x22, 0x02, 'a', 0xff}, 4},
        {"retention", {0x70, 0x7f}, 2},
        {"not a canonically encoded", {0x08, 0x81, 0x00}, 3},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct tally_diag diag = {{0}};
        ProtobufCMessage *message = NULL;

        ck_assert_int_eq(canon_unpack(&tally__event__descriptor,
                                      bytes_of(rows[i].bytes, rows[i].size), arena, &message,
                                      &diag),
                         TALLY_E_MALFORMED);
        ck_assert_msg(strstr(diag.text, rows[i].word) != NULL, "%s", diag.text);
    }
}
END_TEST

/* What an editor, a transfer in text mode, or a conversion makes of a genesis file. */
static size_t spoil(int how, struct bytes file, uint8_t *to)
{
    size_t at = 0;

    if (how == 0) {
        memcpy(to, "\xef\xbb\xbf", 3);
        at = 3;
    }
    for (size_t i = 0; i < file.size; i++) {
        const uint8_t c = file.data[i];

        if (how == 1 && c == '\n') to[at++] = '\r';
        if (how == 2 && c >= 0x80) { /* from Latin-1 */
            to[at++] = (uint8_t)(0xc0 | c >> 6);
            to[at++] = (uint8_t)(0x80 | (c & 0x3f));
        } else {
            to[at++] = c;
        }
    }
    if (how == 3) to[at++] = '\n';
    return at;
}

START_TEST(files_taken_for_text)
{
    const struct bytes file = fixture.genesis_file;
    uint8_t *changed = malloc(2 * file.size + 3);
    ProtobufCMessage *message = NULL;

    ck_assert_ptr_nonnull(changed);
    for (int how = 0; how < 5; how++) { /* the last one is cut, and nothing else */
        const size_t size = how < 4 ? spoil(how, file, changed) : file.size - 9;
        const struct bytes bytes = bytes_of(how < 4 ? changed : file.data, size);
        struct tally_diag diag = {""};

        ck_assert_int_eq(
            canon_unpack(&tally__genesis_file__descriptor, bytes, arena, &message, &diag),
            TALLY_E_MALFORMED);
        ck_assert_msg((strstr(diag.text, "copy it again in binary mode") != NULL) == (how < 4),
                      "%d: %s", how, diag.text);
    }
    free(changed);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("canon");
    TCase *cases = tcase_create("canon");

    tcase_add_checked_fixture(cases, begin, end);
    tcase_add_test(cases, every_event);
    tcase_add_test(cases, genesis);
    tcase_add_test(cases, batch_of_three);
    tcase_add_test(cases, denied_record);
    tcase_add_test(cases, signed_numbers);
    tcase_add_test(cases, faults_are_named);
    tcase_add_test(cases, files_taken_for_text);
    suite_add_tcase(suite, cases);
    return check_main(suite);
}
