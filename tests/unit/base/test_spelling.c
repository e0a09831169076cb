/* Goal: a proposed name is always valid, for a subject and for a key. Method: known answers,
 * and seeded random texts against the checks that refuse names. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/workflow/subject_remedy.h"
#include "client/workflow/workflow.h"
#include "crypto/keys/keyfile.h"
#include "support/check_main.h"

static const char *const answers[][2] = {
    {"1-Q4_K_M", "; write '1-q4_k_m' instead"},
    {"1.2.0+build.5", "; write '1.2.0-build.5' instead"},
    {" Credit - Scorer (EU) ", "; write 'credit-scorer-eu' instead"},
    {"Mod\xc3\xa8le", "; write 'modele' instead"},
    {".hidden", "; write 'hidden' instead"},
    {"valid", ""},
    {"..", ""},
    {"\xe6\x97\xa5\xe6\x9c\xac", ""},
    {"seed 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", ""},
};

START_TEST(known)
{
    ck_assert_str_eq(NAME_REMEDY(answers[_i][0]), answers[_i][1]);
}
END_TEST

static void make_text(unsigned *seed, char *to, size_t size)
{
    static const char *const parts[] = {
        "z",    "Q", "7", ".",      "-",         "_",
        "+",    " ", "/", "\xc3",   "\xc3\x97",  "\xc3\x9c",
        "\xff", "'", ",", "model/", "/version/", "LongerThanMost"};
    struct text text = text_begin(to, size);

    for (int left = rand_r(seed) % (rand_r(seed) % 4 == 0 ? 150 : 8); left > 0; left--)
        text_put(&text, "%s", parts[(size_t)rand_r(seed) % COUNT(parts)]);
}

START_TEST(a_proposal_is_valid)
{
    unsigned seed = 1, names = 0, subjects = 0;

    for (int round = 0; round < 20000; round++) {
        const enum event_subject_kind kind = SUBJECT_LEDGER + round % SUBJECT_ANY;
        char text[1024], name[LIMIT_NAME_SIZE + 1], subject[LIMIT_SUBJECT_SIZE + 1];
        char remedy[SPELLING_REMEDY_SIZE];

        make_text(&seed, text, sizeof text);
        if (spelling_of_name(text, name)) {
            names++;
            ck_assert_msg(event_segment_valid(name) && keyfile_name_valid(name), "%s", text);
            ck_assert_str_eq(NAME_REMEDY(name), "");
        } else {
            ck_assert_msg(strpbrk(text, "zQ7") == NULL, "%s has no proposal", text);
        }
        if (workflow_subject_remedy(kind, text, remedy)[0] == '\0') continue;
        subjects++;
        *strrchr(remedy, '\'') = '\0';
        ck_assert_int_eq(workflow_subject(&(struct command_context){0}, "", kind,
                                          strchr(remedy, '\'') + 1, subject),
                         TALLY_OK);
    }
    ck_assert(names > 1000 && subjects > 1000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("spelling");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, known, 0, (int)COUNT(answers));
    tcase_add_test(all, a_proposal_is_valid);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
