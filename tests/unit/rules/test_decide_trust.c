/* The decision on principals, their keys and their roles. Each case is an honest event with one
 * fact changed, and names exactly the rules that must then fail. */
#include <check.h>

#include "formats/event/roles.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/decide.h"
#include "support/check_main.h"
#include "support/ledger/decide_expect.h"
#include "support/ledger/ledger_fixture.h"

enum { RULES_FIRST = RULE_SUSPENDED, RULES_LAST = RULE_BASIS_LIMIT };

/* An event and facts under which it is allowed. */
struct world {
    struct event event;
    struct decide_facts facts;
    struct held_role role;
    struct event_signer signers[2];
};

static void enrolled_before(struct world *w)
{
    w->facts.key = (struct decide_key){.enrolled = true, .of_subject = true};
}

static void be_honest(struct world *w, enum event_type type)
{
    *w = (struct world){
        .event = {.type = type,
                  .subject = type == EVENT_ANNOTATION_ADDED ? "model/m" : "principal/p",
                  .actor = "principal/a",
                  .on_behalf_of = "",
                  .signers_count = 2}};
    w->event.signers = w->signers;
    w->role.role = type == EVENT_ANNOTATION_ADDED ? ROLE_AUTHOR : ROLE_ADMIN;
    w->facts.actor_roles = &w->role;
    w->facts.actor_roles_count = 1;
    w->facts.index = 100;
    w->facts.subject.registered = true;
    w->facts.principal.registered = true;
    if (type == EVENT_PRINCIPAL_REINSTATED)
        w->facts.trust.subject_is = w->facts.trust.subject_by_it = true;
    if (type == EVENT_KEY_REVOKED) enrolled_before(w);
    if (type == EVENT_KEY_ROTATED) {
        w->event.actor = w->event.subject;
        w->event.key_enrolled.old_key_id = w->signers[1].key_id = fixture_hash(1);
        w->facts.key = (struct decide_key){.enrolled = true, .of_subject = true};
        w->facts.actor_roles_count = 0;
    }
}

static void nothing(struct world *w)
{
    (void)w;
}
static void suspended(struct world *w)
{
    w->facts.trust.suspended = true;
}
static void no_principal(struct world *w)
{
    w->facts.principal.registered = w->facts.subject.registered = false;
}
static void suspended_before(struct world *w)
{
    w->facts.trust.subject_is = true;
}
static void by_another_event(struct world *w)
{
    w->facts.trust.subject_by_it = false;
}
static void not_suspended(struct world *w)
{
    w->facts.trust.subject_is = false;
}
static void not_signed_by_it(struct world *w)
{
    w->signers[1].key_id = fixture_hash(2);
}
static void by_an_admin(struct world *w)
{
    w->event.actor = "principal/a";
    w->facts.actor_roles_count = 1;
}
static void key_of_another(struct world *w)
{
    w->facts.key.of_subject = false;
}
static void key_gone(struct world *w)
{
    w->facts.key.revoked = true;
}
static void keys_full(struct world *w)
{
    w->facts.trust.keys_full = true;
}
static void too_few_left(struct world *w)
{
    w->facts.trust.lock_out = true;
}
static void unconfirmed(struct world *w)
{
    w->facts.trust.unconfirmed = true;
}
static void too_deep(struct world *w)
{
    w->facts.trust.too_deep = true;
}
static void enrolled_by_an_attacker(struct world *w)
{
    enrolled_before(w);
    w->facts.key.unconfirmed = true;
}
static void enrolled_for_another(struct world *w)
{
    enrolled_by_an_attacker(w);
    w->facts.key.of_subject = false;
}
static void revoked_meanwhile(struct world *w)
{
    enrolled_by_an_attacker(w);
    w->facts.key.revoked = true;
}
/* It was revoked by record 50, and is said to be stolen since record 40. */
static void compromised(struct world *w)
{
    w->facts.key.revoked = true;
    w->facts.key.revoked_index = 50;
    w->facts.key.compromised_since = UINT64_MAX;
    w->event.key_revoked.compromised = true;
    w->event.key_revoked.compromised_since = 40;
}
static void compromised_earlier(struct world *w)
{
    compromised(w);
    w->facts.key.compromised_since = 41;
}
static void compromised_as_known(struct world *w)
{
    compromised(w);
    w->facts.key.compromised_since = 40;
}
static void compromised_afterwards(struct world *w)
{
    compromised(w);
    w->event.key_revoked.compromised_since = 51;
}
static void new_key_known(struct world *w)
{
    w->facts.trust.new_key_known = true;
}

static const struct {
    const char *name;
    enum event_type type;
    void (*change)(struct world *world);
    uint16_t rules[4];
} cases[] = {
    {"a note", EVENT_ANNOTATION_ADDED, nothing, {0}},
    {"a note by somebody suspended", EVENT_ANNOTATION_ADDED, suspended, {RULE_SUSPENDED}},
    {"suspended", EVENT_PRINCIPAL_SUSPENDED, nothing, {0}},
    {"suspended twice", EVENT_PRINCIPAL_SUSPENDED, suspended_before, {RULE_SUSPENDED_ALREADY}},
    {"nobody is suspended", EVENT_PRINCIPAL_SUSPENDED, no_principal, {RULE_PRINCIPAL_ABSENT}},
    {"reinstated", EVENT_PRINCIPAL_REINSTATED, nothing, {0}},
    {"an old suspension",
     EVENT_PRINCIPAL_REINSTATED,
     by_another_event,
     {RULE_SUSPENSION_ABSENT}},
    {"no suspension", EVENT_PRINCIPAL_REINSTATED, not_suspended, {RULE_SUSPENSION_ABSENT}},
    {"the last admin is suspended", EVENT_PRINCIPAL_SUSPENDED, too_few_left, {RULE_LOCK_OUT}},
    {"one key too many", EVENT_KEY_ENROLLED, keys_full, {RULE_KEY_LIMIT}},
    {"a note by somebody whom a thief made",
     EVENT_ANNOTATION_ADDED,
     unconfirmed,
     {RULE_UNCONFIRMED}},
    {"a key at the end of a long row", EVENT_KEY_ENROLLED, too_deep, {RULE_BASIS_LIMIT}},
    {"a key twice", EVENT_KEY_ENROLLED, enrolled_before, {RULE_KEY_EXISTS}},
    {"a key is confirmed", EVENT_KEY_ENROLLED, enrolled_by_an_attacker, {0}},
    {"for another one", EVENT_KEY_ENROLLED, enrolled_for_another, {RULE_KEY_EXISTS}},
    {"after it was revoked", EVENT_KEY_ENROLLED, revoked_meanwhile, {RULE_KEY_EXISTS}},
    {"revoked twice", EVENT_KEY_REVOKED, key_gone, {RULE_KEY_GONE}},
    {"it had been stolen", EVENT_KEY_REVOKED, compromised, {0}},
    {"stolen earlier than was known", EVENT_KEY_REVOKED, compromised_earlier, {0}},
    {"nothing new about a theft", EVENT_KEY_REVOKED, compromised_as_known, {RULE_KEY_GONE}},
    {"stolen when it was gone", EVENT_KEY_REVOKED, compromised_afterwards, {RULE_SINCE_RANGE}},
    {"rotated", EVENT_KEY_ROTATED, nothing, {0}},
    {"rotated by another key", EVENT_KEY_ROTATED, not_signed_by_it, {RULE_ROTATED_BY}},
    {"rotated by an admin", EVENT_KEY_ROTATED, by_an_admin, {RULE_ROTATED_BY}},
    {"rotated, but not ours", EVENT_KEY_ROTATED, key_of_another, {RULE_KEY_ABSENT}},
    {"rotated twice", EVENT_KEY_ROTATED, key_gone, {RULE_KEY_GONE}},
    {"rotated to a known key", EVENT_KEY_ROTATED, new_key_known, {RULE_KEY_EXISTS}},
};
enum { CASES_COUNT = sizeof cases / sizeof cases[0] };

START_TEST(one_case)
{
    struct world world;

    be_honest(&world, cases[_i].type);
    cases[_i].change(&world);
    decide_expect(cases[_i].name, &world.facts, &world.event, cases[_i].rules);
}
END_TEST

START_TEST(every_rule_has_a_case)
{
    DECIDE_EXPECT_CASES(RULES_FIRST, RULES_LAST, cases);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("decide_trust");
    TCase *tc = tcase_create("all");

    tcase_add_loop_test(tc, one_case, 0, CASES_COUNT);
    tcase_add_test(tc, every_rule_has_a_case);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
