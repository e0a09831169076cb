/* Finds a rule of the table by its number. */
#include "governance/rule_table/rules.h"

const struct rule_info *rule_info(uint16_t number)
{
    static const struct rule_info of_policy = {
        .name = "policy_rule", .text = "a rule of the policy in force denies the event"};
    static const struct rule_info unknown = {
        .name = "unknown_rule",
        .text = "the event fails a rule that is unknown to this version of Tally"};
    size_t count = 0;
    const struct rule_info *rules = rules_all(&count);

    for (size_t i = 0; i < count; i++)
        if (rules[i].number == number) return &rules[i];
    return number > RULES_OF_POLICY ? &of_policy : &unknown;
}

const char *rule_name(uint16_t number)
{
    return rule_info(number)->name;
}
