/* Goal: every type of event has a sentence, and it names what it promises to name. Method: an
 * event of each type, as fixtures make them, allowed and denied, in each edition; a field that
 * is misspelt leaves a gap. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "report/evidence/page.h"
#include "support/check_main.h"
#include "support/ledger/ledger_fixture.h"

static const enum event_type types[] = {
#define X(NAME, name, number) EVENT_##NAME,
    EVENT_TYPE_TABLE(X)
#undef X
};

static struct fixture fixture;
static struct page page;

static void setup(void)
{
    fixture_open(&fixture, 1);
    ck_assert_int_eq(arena_open(0, &page.scratch), TALLY_OK);
}

static void teardown(void)
{
    arena_close(page.scratch);
    fixture_close(&fixture);
}

/* The sentence, without its markup; free() it. */
static char *tell(enum event_type type, bool allowed)
{
    const struct tally_hash hash = fixture_hash(7);
    struct event_ref refs[EVENT_REF_RULES_MAX];
    struct fixture_spec spec = {
        .type = type, .who = FIXTURE_AUTHOR, .expected_head = &hash, .refs = refs};

    for (uint32_t i = 0; i < EVENT_REF_RULES_MAX; i++) {
        const struct event_ref_rule *rule = &event_type_info(type)->refs[i];

        if ((rule->flags & REF_REQUIRED) != 0)
            refs[spec.refs_count++] = (struct event_ref){.rel = rule->rel, .event_hash = hash};
    }
    const struct bytes event = fixture_event(&fixture, &spec);
    struct replay_item *item = calloc(1, sizeof *item);
    struct tally_diag diag = {""};
    char *text = NULL, *to;
    size_t size;

    ck_assert_ptr_nonnull(item);
    ck_assert_msg(event_decode(event, fixture.arena, &item->event, &diag) == TALLY_OK, "%s",
                  diag.text);
    item->record.kind = RECORD_EVENT;
    item->record.event.decision.allowed = allowed;
    page.to = open_memstream(&text, &size);
    ck_assert_ptr_nonnull(page.to);
    page_sentence(&page, item);
    ck_assert_int_eq(fclose(page.to), 0);
    free(item);
    to = text;
    for (const char *from = text; *from != '\0'; from++) {
        if (*from == '<') from = strchr(from, '>');
        if (*from != '>') *to++ = *from;
    }
    *to = '\0';
    return text;
}

START_TEST(sentence)
{
    static const char *const gaps[] = {"  ", " .", " ,", " :", ": .",
                                       ":.", ",.", "()", "{",  "["};
    const struct event_type_info *info = event_type_info(types[_i]);
    char *text;

    if (types[_i] == EVENT_LEDGER_GENESIS) return; /* fixtures make it as a file */
    for (uint32_t i = 0; i < 2 * PACK_EDITION; i++) {
        const bool allowed = i % 2 != 0;
        const char *denied = i < 2 ? " wanted to " : " attempted to ";

        page.edition = page_edition(i / 2 + 1);
        text = tell(types[_i], allowed);
        ck_assert_msg(strncmp(text, "author ", 7) == 0 && text[strlen(text) - 1] == '.', "%s",
                      text);
        ck_assert_msg(allowed != (strstr(text, denied) != NULL), "%s", text);
        for (size_t k = 0; k < sizeof gaps / sizeof gaps[0]; k++)
            ck_assert_msg(strstr(text, gaps[k]) == NULL, "%s: '%s' in: %s", info->name, gaps[k],
                          text);
        free(text);
    }
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("page words");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_loop_test(tc, sentence, 0, sizeof types / sizeof types[0]);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
