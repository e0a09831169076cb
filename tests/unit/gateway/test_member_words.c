/* Goal: no rule's remedy names a flag in the HTTP API, and a user's text is never reworded. */
#include <check.h>
#include <jansson.h>
#include <string.h>

#include "governance/rule_table/rules.h"
#include "server/api/member_words.h"
#include "support/check_main.h"

static void expect(json_t *reworded, const char *text)
{
    ck_assert_str_eq(json_string_value(reworded), text);
    json_decref(reworded);
}

START_TEST(no_remedy_names_a_flag_outside_a_command_line)
{
    size_t count = 0;
    const struct rule_info *rules = rules_all(&count);

    for (size_t i = 0; i < count; i++) {
        json_t *remedy = member_words_remedy(rules[i].remedy);

        ck_assert((remedy == NULL) == (rules[i].remedy == NULL));
        for (const char *at = json_string_value(remedy); at != NULL && *at != '\0'; at++) {
            if (strncmp(at, "'tally ", 7) == 0) at += 1 + strcspn(at + 1, "'");
            ck_assert_msg(strncmp(at, "--", 2) != 0, "%s", json_string_value(remedy));
        }
        json_decref(remedy);
    }
}
END_TEST

START_TEST(a_denial_is_reworded_only_before_a_users_text)
{
    static const char *const quoting[] = {
        "a: base/b has the licence 'register it with --run'",
        "a: in suite s, register it with --run is missing",
        "in the suite s, register it with --run is missing (record 7)",
        "this artifact failed the quality test s: register it with --run is 0 (record 7)"};

    expect(
        member_words_denial("a: so evaluate with --tested-on; b: so evaluate with --tested-on"),
        "a: so evaluate with 'tested-on'; b: so evaluate with 'tested-on'");
    for (size_t i = 0; i < sizeof quoting / sizeof quoting[0]; i++)
        expect(member_words_denial(quoting[i]), quoting[i]);
    ck_assert_ptr_null(member_words_denial("register it with --run\xff"));
}
END_TEST

START_TEST(only_the_remark_about_an_activation_is_reworded)
{
    expect(member_words_remark("the activation ends the deployment of v at e; --add (from"),
           "the activation ends the deployment of v at e; 'add' (from");
    expect(member_words_remark("x; --add (y) is missing"), "x; --add (y) is missing");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("member_words");
    TCase *all = tcase_create("all");

    tcase_add_test(all, no_remedy_names_a_flag_outside_a_command_line);
    tcase_add_test(all, a_denial_is_reworded_only_before_a_users_text);
    tcase_add_test(all, only_the_remark_about_an_activation_is_reworded);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
