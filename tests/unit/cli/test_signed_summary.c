/* Goal: a signer's summary hides nothing: two events that differ in what they do never read the
 * same. Method: the example of every type gets each of its optional fields, and then each value
 * in turn is changed or removed. A batch for a newcomer is treated likewise. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "formats/event/event_fields.h"
#include "formats/event/json/event_describe.h"
#include "output/out.h"
#include "submit/signing/signed_summary.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/event_text.h"

#define HASH "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde1"

static struct region *region;

static void setup(void)
{
    cli_run_open();
    region = region_open();
}

static void teardown(void)
{
    region_close(region);
    cli_run_close();
}

/* Returns NULL if an event of the array is invalid. */
static const char *summary_of(const json_t *batch)
{
    struct event *events = region_zalloc(region, json_array_size(batch), sizeof *events);
    struct tally_diag diag = {""};
    const char *text = "";

    JSON_EACH (batch, each)
        if (event_text_decode(each, region_arena(region), &events[each_at], &diag) != TALLY_OK)
            return NULL;
    json_auto_t *lines = signed_summary(
        (struct signed_events){events, .count = (uint32_t)json_array_size(batch)},
        &(struct signed_sources){.store.location = "store"}, region);

    JSON_EACH (lines, line)
        text = region_printf(region, "%s%s\n", text, json_string_value(line));
    return text;
}

/* ---- changes ---- */

struct trial {
    json_t *batch;
    const char *original;
    size_t changes; /* that left the events valid */
};

static void expect_difference(struct trial *trial, const char *key)
{
    const char *changed = summary_of(trial->batch);

    if (changed == NULL) return;
    trial->changes++;
    ck_assert_msg(!text_same(changed, trial->original), "a change of '%s' is hidden:\n%.1500s",
                  key, changed);
}

/* The last character shows a shortened hash, and the first a shortened subject. */
static void change_scalar(struct trial *trial, const char *key, json_t *value)
{
    if (json_is_integer(value)) {
        (void)json_integer_set(value, json_integer_value(value) + 1);
        expect_difference(trial, key);
        (void)json_integer_set(value, json_integer_value(value) - 1);
    }
    if (!json_is_string(value)) return;
    const char *text = region_strdup(region, json_string_value(value));
    const size_t places[] = {0, strcspn(text, "/") + 1, strlen(text) - 1};

    for (size_t i = 0; i < COUNT(places); i++) {
        char *other = region_strdup(region, text);

        if (places[i] >= strlen(text)) continue;
        other[places[i]] = other[places[i]] == 'a' ? 'b' : 'a';
        (void)json_string_set(value, other);
        expect_difference(trial, key);
    }
    (void)json_string_set(value, text);
}

// NOLINTNEXTLINE(misc-no-recursion): an event nests only a few levels.
static void change_all(struct trial *trial, const char *name, json_t *value)
{
    static const char identity[] = "schema ledger_id event_id claimed_time_ms required_signers";
    json_auto_t *members = json_is_object(value) ? json_copy(value) : NULL;
    const char *key;
    json_t *member;

    change_scalar(trial, name, value);
    JSON_EACH (value, item) change_all(trial, name, item);
    json_object_foreach(members, key, member)
    {
        if (text_word_in(identity, key, strlen(key))) continue;
        change_all(trial, key, member);
        if (text_same(json_string_value(member), "")) continue; /* the same as none */
        (void)json_object_del(value, key);
        expect_difference(trial, key);
        (void)json_object_set(value, key, member);
    }
}

static size_t expect_nothing_hidden(json_t *batch)
{
    struct trial trial = {batch, .original = summary_of(batch)};

    if (trial.original != NULL) change_all(&trial, "", batch);
    return trial.changes;
}

/* ---- optional fields ---- */

static json_t *sample_of(const struct event_message *rows, const struct event_field *row)
{
    switch (row->form) {
    case FORM_HASH:
        return json_string(HASH);
    case FORM_ENUM:
        return json_string(event_field_value(rows, row, 0, NULL));
    case FORM_SUBJECT:
        return json_string(event_subject_example(row->kind));
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SCOPE:
        return json_string("model");
    case FORM_NUMBER:
        return json_integer(row->duration ? 3'600'000 : (json_int_t)row->min + 1);
    case FORM_TIME:
        return json_integer(1'900'000'000'000);
    case FORM_FLAG:
        return json_true();
    default:
        return NULL;
    }
}

/* Every value of an enum must read differently, also where the phrase implies it. */
static void try_enum(json_t *batch, json_t *object, const struct event_message *rows,
                     const struct event_field *row)
{
    json_auto_t *seen = json_array();
    const char *name = NULL;

    for (size_t n = 0; (name = event_field_value(rows, row, n, NULL)) != NULL; n++) {
        out_set_text(object, row->name, name);
        json_auto_t *summary = json_string(summary_of(batch));

        ck_assert_msg(summary == NULL || !out_has(seen, summary), "%s is hidden", name);
        (void)json_array_append(seen, summary);
    }
}

/* Gives `object` each field that it lacks, and keeps those with which the event stays valid. */
static void add_fields(json_t *batch, json_t *object, const struct event_message *rows)
{
    for (const struct event_field *row = rows->fields; row < rows->fields + rows->fields_count;
         row++) {
        json_t *value = json_incref(json_object_get(object, row->name));
        const bool is_list = event_field_is_list(rows, row);

        if (row->form == FORM_ENUM && !is_list) try_enum(batch, object, rows, row);
        if (value == NULL)
            value = is_list ? json_pack("[o*]", sample_of(rows, row)) : sample_of(rows, row);
        if (json_is_array(value) && json_array_size(value) == 0)
            json_decref(value);
        else
            out_put(object, row->name, value);
        if (summary_of(batch) == NULL) (void)json_object_del(object, row->name);
    }
}

static void expect_nothing_hidden_with_all_fields(json_t *batch, json_t *event,
                                                  enum event_type type)
{
    ck_assert_uint_gt(expect_nothing_hidden(batch), 0);
    add_fields(batch, json_object_get(event, event_payload_name(type)), event_payload(type));
    out_put_pack(event, "commitments", "[{s:s, s:s}]", "kind", "comment", "hash", HASH);
    add_fields(batch, event, &event_envelope);
    (void)expect_nothing_hidden(batch);
}

START_TEST(no_field_of_any_type_is_hidden)
{
    const enum event_type type = event_types[_i]->type;
    json_t *event = event_text_example(type, region_arena(region));
    json_auto_t *batch = json_pack("[o]", event);

    if (type == EVENT_LEDGER_GENESIS) event_text_set(event, "actor", NULL);
    expect_nothing_hidden_with_all_fields(batch, event, type);
}
END_TEST

/* ---- a newcomer ---- */

static const enum event_type newcomer[] = {EVENT_PRINCIPAL_REGISTERED, EVENT_KEY_ENROLLED,
                                           EVENT_ROLE_GRANTED,         EVENT_ROLE_GRANTED,
                                           EVENT_PRINCIPAL_UPDATED,    EVENT_PRINCIPAL_NAMED};

START_TEST(no_field_of_a_batch_is_hidden)
{
    json_auto_t *batch = json_array();

    for (size_t i = 0; i < COUNT(newcomer); i++) {
        json_t *event = event_text_example(newcomer[i], region_arena(region));

        event_text_set(event, "subject", json_string("principal/carol"));
        out_push(batch, event);
    }
    ck_assert_ptr_nonnull(strstr(summary_of(batch), " adds the person carol.\n"));
    expect_nothing_hidden_with_all_fields(batch, json_array_get(batch, (size_t)_i),
                                          newcomer[_i]);
}
END_TEST

/* ---- single cases ---- */

START_TEST(an_unusual_meaning_is_shown)
{
    json_t *event = event_text_example(EVENT_ROLE_GRANTED, region_arena(region));
    json_auto_t *batch = json_pack("[o]", event);

    ck_assert_ptr_null(strstr(summary_of(batch), "MEANING"));
    event_text_set(event, "required_signers[0].meaning", json_string("MEANING_WITNESS"));
    ck_assert_ptr_nonnull(strstr(summary_of(batch), "MEANING_WITNESS"));
}
END_TEST

START_TEST(a_version_cannot_pass_for_another_subject)
{
    json_t *event = event_text_example(EVENT_ANNOTATION_ADDED, region_arena(region));
    json_auto_t *batch = json_pack("[o]", event);

    event_text_set(event, "subject", json_string("model/dataset/version/x"));
    ck_assert_ptr_nonnull(strstr(summary_of(batch), "adds a note to model/dataset/version/x."));
}
END_TEST

START_TEST(every_verb_has_its_present_tense)
{
    static const char verbs[] =
        "acknowledges adds approves archives attaches authorises closes comments corrects "
        "creates "
        "deprecates ends enrols grants opens places points proposes publishes quarantines "
        "records "
        "recovers registers rejects releases removes replaces requests restricts retires "
        "retracts "
        "reviews revokes sets suspends updates upgrades votes withdraws";
    json_auto_t *json = event_text_example(event_types[_i]->type, region_arena(region));
    struct tally_diag diag = {""};
    struct event event;

    if (event_types[_i]->type == EVENT_LEDGER_GENESIS) event_text_set(json, "actor", NULL);
    ck_assert_int_eq(event_text_decode(json, region_arena(region), &event, &diag), TALLY_OK);
    const char *present = signed_headline(&event, 1, region).present;

    ck_assert_msg(text_word_in(verbs, present, strcspn(present, " ")), "%s", present);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("signed_summary");
    TCase *tc = tcase_create("signed_summary");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, no_field_of_any_type_is_hidden, 0, EVENT_TYPES_COUNT);
    tcase_add_loop_test(tc, no_field_of_a_batch_is_hidden, 0, COUNT(newcomer));
    tcase_add_test(tc, an_unusual_meaning_is_shown);
    tcase_add_test(tc, a_version_cannot_pass_for_another_subject);
    tcase_add_loop_test(tc, every_verb_has_its_present_tense, 0, EVENT_TYPES_COUNT);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
