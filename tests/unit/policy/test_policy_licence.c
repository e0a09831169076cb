/* Goal: SPDX expressions are evaluated as docs/reference/policy-language.md says. Method: a
 * table, and seeded random expressions whose value is known from their construction. */
#include "base/text/text.h"
#include "governance/policy/licence.h"
#include "support/check_main.h"

static const char *const listed[] = {"Apache-2.0", "Llama 3 Community", "gpl-2.0",
                                     "llvm-exception", "mit"};
static const struct policy_licence_list list = {5, listed};

static const struct {
    const char *text;
    bool valid, accepted;
} table[] = {
    {"MIT", true, true},
    {"apache-2.0", true, true},
    {"mit-0", true, false},
    {"mi", true, false},
    {"GPL-2.0+", true, true},
    {"mit or other", true, true},
    {"mit AND other", true, false},
    {"mit OR other AND other", true, true},
    {"(mit OR other)AND other", true, false},
    {"Apache-2.0 WITH LLVM-exception", true, true},
    {"Apache-2.0 WITH Commons-Clause", true, false},
    {"other WITH LLVM-exception", true, false},
    {"DocumentRef-a:LicenseRef-b", true, false},
    {"llama 3 community", false, true},
    {"", false, false},
    {" ", false, false},
    {"+", false, false},
    {"mit OR", false, false},
    {"OR mit", false, false},
    {"mit mit", false, false},
    {"mit, research only", false, false},
    {"mit OR (other", false, false},
    {"mit)", false, false},
    {"()", false, false},
    {"(mit) WITH llvm-exception", false, false},
    {"mit WITH llvm-exception WITH mit", false, false},
    {"((((((((((((((((mit))))))))))))))))", true, true},
    {"(((((((((((((((((mit)))))))))))))))))", false, false},
};

START_TEST(expressions)
{
    ck_assert_msg(licence_valid(table[_i].text) == table[_i].valid, "%s", table[_i].text);
    ck_assert_msg(licence_accepted(&list, table[_i].text) == table[_i].accepted, "%s",
                  table[_i].text);
}
END_TEST

static uint32_t draw(uint64_t *seed, uint32_t limit)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(*seed >> 33) % limit;
}

/* Write an expression with only the parentheses that precedence needs, and return its value. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static bool write_random(uint64_t *seed, uint32_t depth, bool within_and, struct text *text)
{
    const bool choice = draw(seed, 2) == 0;

    if (depth == 0 || draw(seed, 4) == 0) {
        text_put(text, "%s", choice ? "MIT" : "other");
        return choice;
    }
    if (within_and && !choice) text_put(text, "(");
    const bool left = write_random(seed, depth - 1, choice, text);
    text_put(text, "%s", choice ? " AND " : " OR ");
    const bool right = write_random(seed, depth - 1, choice, text);
    if (within_and && !choice) text_put(text, ")");
    return choice ? left && right : left || right;
}

START_TEST(random_expressions)
{
    for (uint64_t i = 0, seed = 1; i < 2000; i++) {
        char buffer[1024];
        struct text text = text_begin(buffer, sizeof buffer);
        const bool value = write_random(&seed, 5, false, &text);

        ck_assert_msg(licence_accepted(&list, buffer) == value, "%s", buffer);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("policy licence");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, expressions, 0, sizeof table / sizeof table[0]);
    tcase_add_test(all, random_expressions);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
