/* Goal: a policy is renewable exactly if some publication is always allowed.
 * Method: for seeded policies and people, try every actor, meaning and delay on the real
 * decision, with and without an open incident. */
#include <check.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/text/text.h"
#include "governance/policy/policy_renewal.h"
#include "support/check_main.h"
#include "support/ledger/policy_run.h"

enum { PEOPLE = 3, MEANINGS = 3, CHOICES = MEANINGS * MEANINGS * MEANINGS, FORBIDDING = 6 };

static struct arena *arena;
static unsigned seed = 1;

static void setup(void)
{
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(arena);
}

static unsigned below(size_t limit)
{
    return (unsigned)((size_t)rand_r(&seed) % limit);
}

static struct policy compile(const char *rules)
{
    const char *yaml = arena_printf(arena, "name: p\nroles: [a, b]\nrules:\n%s", rules);
    struct policy policy;

    ck_assert_int_eq(policy_decode(policy_run_text(arena, yaml), arena, &policy, NULL),
                     TALLY_OK);
    return policy;
}

static struct policy random_policy(void)
{
    static const char *const effects[] = {"permit", "require", "forbid"};
    static const char *const clauses[] = {
        "actor_role: [a]",
        "actor_role: [b]",
        "field: {name: delay, at_least: 1}",
        "field: {name: delay_ms, at_most: 1}",
        "field: {name: delay_ms, at_least: 1}",
        "field: {name: delay_ms, is_not: 2}",
        "not_open: {incident: major}", /* the first that no FORBID gets */
        "approvals: {role: [a], count: 1}",
        "approvals: {role: [b], count: 1, meaning: [author], exclude: [requester]}",
        "approvals: {role: [a], count: 1, meaning: [responsibility], exclude: [requester]}",
        "approvals: {role: [a, b], count: 2, meaning: [author, approve], distinct: org_unit}",
    };
    char rules[1024];
    struct text text = text_begin(rules, sizeof rules);

    for (unsigned i = 0; i < 3; i++) {
        const unsigned effect = i == 0 ? 0 : below(COUNT(effects));
        const size_t count = effect == 2 ? FORBIDDING : COUNT(clauses);
        const size_t first = below(count), second = (first + 1 + below(count - 1)) % count;

        text_put(&text, "  - {id: %u, %s: r%u, clauses: [{%s}, {%s}]}\n", 1100 + i,
                 effects[effect], i, clauses[first], clauses[second]);
    }
    return compile(rules);
}

static bool is_always_allowed(const struct policy *policy, const struct policy_person *persons,
                              uint8_t actor, unsigned choice, uint64_t delay_ms)
{
    static const enum policy_meaning meanings[MEANINGS] = {
        POLICY_MEANING_AUTHOR, POLICY_MEANING_APPROVE, POLICY_MEANING_RESPONSIBILITY};
    const struct policy_field delay = {.name = "delay_ms", .number = delay_ms};
    struct policy_approval signatures[PEOPLE];
    struct policy_view view = {.event = policy_event_of(EVENT_POLICY_PUBLISHED),
                               .subject = "policy/p",
                               .environment = "",
                               .persons = persons,
                               .persons_count = PEOPLE,
                               .approvals = signatures,
                               .approvals_count = PEOPLE,
                               .fields = &delay,
                               .fields_count = 1,
                               .actor = actor};
    struct policy_decision calm, in_incident;

    for (unsigned i = 0; i < PEOPLE; i++, choice /= MEANINGS) {
        signatures[i] = (struct policy_approval){.person = (uint8_t)i,
                                                 .meaning = meanings[choice % MEANINGS]};
        if (i == actor || signatures[i].meaning == POLICY_MEANING_RESPONSIBILITY)
            view.requesters |= UINT64_C(1) << i;
    }
    if (signatures[actor].meaning != POLICY_MEANING_AUTHOR) return false;
    policy_decide(policy, &view, &calm, NULL);
    view.incidents = 1U << POLICY_SEVERITY_SERIOUS;
    policy_decide(policy, &view, &in_incident, NULL);
    return calm.allowed && in_incident.allowed;
}

START_TEST(the_search_agrees_with_the_decisions)
{
    enum { POLICIES = 1000, DELAYS = 4 };
    unsigned renewable = 0;

    for (unsigned n = 0; n < POLICIES; n++) {
        const struct policy policy = random_policy();
        struct policy_person persons[PEOPLE];
        bool found = false;

        for (unsigned i = 0; i < PEOPLE; i++) {
            persons[i] = (struct policy_person){.id = "",
                                                .unit = i == 0 ? "x" : "y",
                                                .site = "",
                                                .roles = below(4),
                                                .kind = POLICY_ACTOR_HUMAN,
                                                .active = true};
        }
        for (unsigned i = 0; i < PEOPLE * CHOICES * DELAYS && !found; i++)
            found = is_always_allowed(&policy, persons, (uint8_t)(i % PEOPLE),
                                      i / PEOPLE % CHOICES, i / PEOPLE / CHOICES);
        ck_assert_msg(policy_renewable(&policy, persons, NULL, PEOPLE) == found, "policy %u",
                      n);
        ck_assert(!found || policy_renewable_by_anyone(&policy));
        renewable += found;
        arena_reset(arena);
    }
    ck_assert(renewable > POLICIES / 10 && renewable < POLICIES * 9 / 10);
}
END_TEST

START_TEST(the_signers_fit_one_event)
{
    const int count = 7 + _i / 2;
    const bool seats_actor = _i % 2 == 1;
    const struct policy policy =
        compile(arena_printf(arena,
                             "  - {id: 1100, permit: p, clauses: [approvals: {role: [a], "
                             "count: %d, meaning: [%s]}]}\n",
                             count, seats_actor ? "author, approve" : "approve"));
    const bool fits = count <= (seats_actor ? 8 : 7);
    struct policy_person persons[12];

    for (size_t i = 0; i < COUNT(persons); i++)
        persons[i] = (struct policy_person){
            .unit = "", .site = "", .roles = 1, .kind = POLICY_ACTOR_HUMAN, .active = true};
    ck_assert(policy_renewable(&policy, persons, NULL, COUNT(persons)) == fits);
    ck_assert(policy_renewable_by_anyone(&policy) == fits);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("policy_renewal");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, the_search_agrees_with_the_decisions);
    tcase_add_loop_test(tc, the_signers_fit_one_event, 0, 6);
    suite_add_tcase(suite, tc);
    return check_main(suite);
}
