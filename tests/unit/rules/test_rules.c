/* Goal: each number of rules.h has the row that its name promises. */
#include <check.h>
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/file.h"
#include "governance/rule_table/rules.h"
#include "support/check_main.h"

enum { HEADER_SIZE_MAX = 64 * 1024 };

/* Each "RULE_HELD = 70," has the row of its number, named "held". */
START_TEST(numbers_have_rows)
{
    const char *source = getenv("TALLY_SOURCE_DIR"), *at;
    char path[4096];
    uint8_t *header = NULL;
    size_t count = 0, found = 0, size = 0;
    const struct rule_info *rules = rules_all(&count);

    snprintf(path, sizeof path, "%s/lib/governance/rule_table/rules.h",
             source == NULL ? "." : source);
    ck_assert_int_eq(file_read(path, HEADER_SIZE_MAX, &header, &size, NULL), TALLY_OK);
    at = (const char *)header;

    for (; (at = strstr(at, "    RULE_")) != NULL; found++) {
        char name[64] = "";
        unsigned long number = 0;

        at += strlen("    RULE_");
        ck_assert_int_eq(sscanf(at, "%63[A-Z_] = ", name), 1);
        number = strtoul(at + strlen(name) + strlen(" = "), NULL, 10);
        for (char *c = name; *c != '\0'; c++) *c = (char)tolower((unsigned char)*c);
        ck_assert_uint_lt(found, count);
        ck_assert_msg(rules[found].number == number && strcmp(rules[found].name, name) == 0,
                      "%s (%lu) has no row, or it stands at the wrong place", name, number);
        ck_assert_msg(rules[found].text != NULL, "%s does not say why", name);
        ck_assert_msg(rules[found].kind == PRECONDITION || rules[found].kind == AUTHORITY,
                      "%s does not say what kind of rule it is", name);
        ck_assert_uint_lt(number, RULES_MAX);
    }
    ck_assert_uint_eq(found, count - 1);
    ck_assert_uint_eq(rules[found].number, RULES_OF_POLICY);
    free(header);
}
END_TEST

START_TEST(other_numbers)
{
    ck_assert_str_eq(rule_name(RULE_KEY_REVOKED), "key_revoked");
    ck_assert_str_eq(rule_name(0), "unknown_rule");
    ck_assert_str_eq(rule_name(RULES_OF_POLICY - 1), "unknown_rule");
    ck_assert_str_eq(rule_name(RULES_OF_POLICY), "policy_permits_not");
    ck_assert_str_eq(rule_name(UINT16_MAX), "policy_rule");
}
END_TEST

/* Whoever may not, and whoever puts bad bytes to use, is put on record. */
START_TEST(no_precondition_failures)
{
    static const uint16_t grave[] = {
        RULE_KEY_REVOKED,   RULE_ROLE_MISSING,      RULE_ROLE_EXPIRED, RULE_SUSPENDED,
        RULE_UNCONFIRMED,   RULE_PARTICIPANT,       RULE_NOT_YOURS,    RULE_HELD,
        RULE_BYTES_REVOKED, RULE_BYTES_QUARANTINED, RULE_BYTES_TAINTED};

    for (size_t i = 0; i < sizeof grave / sizeof grave[0]; i++)
        ck_assert_msg(rule_info(grave[i])->kind == AUTHORITY, "%s", rule_name(grave[i]));
    ck_assert_int_eq(rule_info(RULES_OF_POLICY)->kind, AUTHORITY);
    ck_assert_int_eq(rule_info(RULE_SUBJECT_EXISTS)->kind, PRECONDITION);
    ck_assert_int_ne(rule_info(RULES_OF_POLICY - 1)->kind, PRECONDITION); /* a newer ledger's */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rules");
    TCase *all = tcase_create("all");

    tcase_add_test(all, numbers_have_rows);
    tcase_add_test(all, other_numbers);
    tcase_add_test(all, no_precondition_failures);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
