/* Words the failed rules of a policy for denial_tell().
 *
 * A decision names rules, and not their clauses. The dry run tells which clauses of a permit
 * are unmet, and the state of a request tells it for the requirements of a promotion. Where
 * neither does, the reason states the whole requirement, and blames no single clause. */
#include <string.h>

#include "auditor/status/denial_account.h"
#include "base/text/text.h"
#include "formats/event/fact_kinds.h"
#include "governance/policy/policy_words.h"
#include "governance/rule_table/rules.h"

/* The clauses of one rule that may be unmet. */
struct suspects {
    const struct policy_clause *items[POLICY_CLAUSES_MAX];
    uint32_t count;
};

/* ---- one clause ---- */

static const char *formal_text(const struct denial_account *account,
                               const struct policy_clause *clause)
{
    return policy_text_clause(&account->policy, clause,
                              region_alloc(account->region, POLICY_TEXT_SIZE));
}

static bool accepts(const struct policy_approvals *clause, uint32_t meaning)
{
    return (clause->meanings >> meaning & 1) != 0;
}

static bool takes_votes(const struct denial_account *account,
                        const struct policy_approvals *clause)
{
    return account->event->type == EVENT_STAGE_TRANSITIONED &&
           accepts(clause, POLICY_MEANING_APPROVE);
}

/* Returns "by people with role approver, excluding any author" for a clause of approvals. */
static const char *by_whom(const struct denial_account *account,
                           const struct policy_clause *clause)
{
    return policy_text_approvers(&account->policy, &clause->approvals,
                                 region_alloc(account->region, POLICY_TEXT_SIZE));
}

/* Returns a phrase that can follow "requires". */
static const char *requirement(const struct denial_account *account,
                               const struct policy_clause *clause)
{
    if (clause->type != POLICY_CLAUSE_APPROVALS) return formal_text(account, clause);
    const struct policy_approvals *need = &clause->approvals;
    const struct event_type_info *type = event_type_info(account->event->type);
    const uint32_t own = type == NULL || type->meaning == 0 ? MEANING_AUTHOR : type->meaning;
    const char *noun = accepts(need, own) ? "signature" : "further signature";

    return region_printf(account->region, "%u %s%s %s", need->count,
                         takes_votes(account, need) ? "vote" : noun,
                         need->count == 1 ? "" : "s", by_whom(account, clause));
}

static const char *request_remedy(const struct denial_account *account)
{
    return region_printf(account->region,
                         "open a request with 'tally request %s --environment=%s'",
                         account->subject, account->event->environment);
}

static bool lacks_request(const struct denial_account *account)
{
    return account->event->type == EVENT_STAGE_TRANSITIONED && account->request != NULL &&
           account->request->by[0] == '\0';
}

static const char *approvals_remedy(const struct denial_account *account,
                                    const struct policy_approvals *need)
{
    if (takes_votes(account, need) && lacks_request(account)) return request_remedy(account);
    if (takes_votes(account, need))
        return region_printf(account->region,
                             "ask the missing voters to run 'tally approve %s'",
                             account->subject);
    if (accepts(need, POLICY_MEANING_APPROVE))
        return "add each missing signer with --with=NAME";
    return region_printf(
        account->region, "add each missing signer with --with=NAME:%s",
        policy_word_text(POLICY_WORD_MEANING, (uint32_t)__builtin_ctz(need->meanings)));
}

static const char *evidence_remedy(const struct denial_account *account,
                                   const struct policy_evidence_need *need)
{
    if (need->kind == POLICY_EVIDENCE_RISK)
        return "record a risk assessment with 'tally assess'";
    if (need->kind > POLICY_EVIDENCE_RISK) return "record the document with 'tally attest'";
    if (denial_fails(account, RULE_BYTES_FAILED)) return NULL; /* its remedy says more */
    return "record a result that meets the requirement with 'tally evaluate'";
}

static const char *input_remedy(const struct denial_account *account,
                                const struct policy_input_need *need)
{
    const char *record = need->by_roles == 0 ? "record" : "have somebody with that role record";

    if (need->kind == POLICY_ATTESTATION_DATA_QUALITY)
        return region_printf(
            account->region,
            "%s a passed check with 'tally attest --subject=dataset/NAME FILE'", record);
    char *kind =
        region_strdup(account->region, policy_word_text(POLICY_WORD_ATTESTATION, need->kind));

    for (char *at = kind; (at = strchr(at, '_')) != NULL;) *at = '-'; /* as the option has it */
    return region_printf(account->region,
                         "%s the document with 'tally attest --subject=%s/NAME --kind=%s FILE'",
                         record, need->of_data ? "dataset" : "base", kind);
}

/* Returns NULL if none is known. */
static const char *remedy(const struct denial_account *account,
                          const struct policy_clause *clause)
{
    switch (clause->type) {
    case POLICY_CLAUSE_ACTOR_ROLE:
        return "ask someone with that role to do this, or an admin for 'tally role grant'; "
               "'tally whoami' shows your roles";
    case POLICY_CLAUSE_APPROVALS:
        return approvals_remedy(account, &clause->approvals);
    case POLICY_CLAUSE_RECIPE:
        return "name an approved recipe with --recipe; 'tally recipe list' shows the recipes";
    case POLICY_CLAUSE_EVIDENCE:
        return evidence_remedy(account, &clause->evidence);
    case POLICY_CLAUSE_INPUT_EVIDENCE:
        return input_remedy(account, &clause->input_evidence);
    case POLICY_CLAUSE_BASE_OK:
    case POLICY_CLAUSE_DATA_OK:
    case POLICY_CLAUSE_LICENCES:
        return "use a base and data sets that meet the requirement, and name them when you "
               "register the version";
    case POLICY_CLAUSE_FIELD:
        if (policy_asks_authors(clause)) return POLICY_AUTHORS_REMEDY;
        return region_printf(account->region, "give an accepted value for %s",
                             clause->field.name);
    case POLICY_CLAUSE_DELAY:
        return lacks_request(account) ? request_remedy(account)
                                      : "run the command again after the wait";
    case POLICY_CLAUSE_OPEN:
        if (!clause->open.negated) return NULL;
        return clause->open.severity == 0
                   ? "have the emergency reviewed with 'tally breakglass review'"
                   : "resolve the incident, and close it with 'tally incident close'";
    default:
        return NULL;
    }
}

/* What a clause lacks. */
struct lack {
    const char *text; /* "" if the clause is met, and NULL if that is unknown */
    bool states_threshold, states_class;
};
static const struct lack unknown_lack = {.text = NULL};

/* Returns the node's shortfall for a clause of the request. It is unknown if the node does not
 * list the clause. */
static struct lack listed_lack(const struct denial_account *account,
                               const struct policy_rule *rule, uint32_t index)
{
    for (size_t i = 0; account->demand_facts != NULL && i < account->request->demands_count;
         i++) {
        const struct tally_demand *demand = &account->request->demands[i];
        const struct tally_demand_facts *facts = &account->demand_facts[i];

        if (facts->rule == rule->id && facts->clause == index)
            return (struct lack){.text = demand->lacks,
                                 .states_threshold = text_same(facts->lack, LACK_THRESHOLD),
                                 .states_class = facts->by_class};
    }
    return unknown_lack;
}

/* The same for the denied event. The node has judged the request without that event, so its
 * answer is unusable for a clause that depends on the actor, the signers or the fields. */
static struct lack known_lack(const struct denial_account *account,
                              const struct policy_rule *rule, uint32_t index)
{
    const struct policy_clause *clause = &rule->clauses[index];

    if (clause->type == POLICY_CLAUSE_VALID_FOR) return (struct lack){.text = ""};
    if (account->event->type != EVENT_STAGE_TRANSITIONED) return unknown_lack;
    if (clause->type == POLICY_CLAUSE_ACTOR_ROLE || clause->type == POLICY_CLAUSE_FIELD ||
        clause->type == POLICY_CLAUSE_RECIPE)
        return unknown_lack;
    if (clause->type != POLICY_CLAUSE_APPROVALS) return listed_lack(account, rule, index);
    if (account->event->signers_count > 1 || account->request == NULL) return unknown_lack;
    if (account->request->votes_count != account->event->transition.named_count)
        return unknown_lack;
    if ((clause->approvals.exclude >> POLICY_EXCLUDE_DEPLOYER & 1) != 0)
        for (size_t i = 0; i < account->request->votes_count; i++)
            if (text_same(account->request->votes[i].by, account->event->actor))
                return unknown_lack;
    return listed_lack(account, rule, index);
}

static void add_unmet(struct denial_account *account, const struct policy_clause *clause,
                      struct lack lack)
{
    const char *text = requirement(account, clause);
    char roles[POLICY_TEXT_SIZE];

    if (clause->type == POLICY_CLAUSE_ACTOR_ROLE)
        text = region_printf(
            account->region, "%s does not have the role %s for %s", account->actor,
            policy_text_roles(&account->policy, clause->actor_roles, roles), account->subject);
    else if (lack.states_threshold)
        text = region_printf(account->region, "a result of %s does not meet the policy: %s",
                             account->subject, lack.text);
    else if (lack.text != NULL)
        text = region_printf(account->region, "the policy requires %s: %s", text, lack.text);
    else
        text = region_printf(account->region, "the policy requires %s", text);
    if (lack.states_class) account->has_told_class = true;
    denial_add(account, text, remedy(account, clause));
}

/* ---- a vote ---- */

static bool is_excluded_as(const struct denial_account *account, enum policy_exclude part)
{
    bool is_asked = false;

    for (uint32_t i = 0; i < account->policy.rules_count; i++) {
        const struct policy_rule *rule = &account->policy.rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_APPROVALS ||
                listed_lack(account, rule, k).text == NULL)
                continue;
            if ((clause->approvals.exclude >> part & 1) == 0) return false;
            is_asked = true;
        }
    }
    return is_asked;
}

/* Returns why no role would make the vote count, or NULL. */
static const char *exclusion(const struct denial_account *account)
{
    const char *voter = account->event->actor;

    if (account->request == NULL || !denial_fails(account, RULE_VOTE_VOID)) return NULL;
    if (text_among(voter, account->approvals->authors, account->approvals->authors_count) &&
        is_excluded_as(account, POLICY_EXCLUDE_AUTHOR))
        return region_printf(
            account->region,
            "%s is an author of %s, and the policy does not count an author's vote",
            account->actor, account->subject);
    if (text_same(voter, account->request->by) &&
        is_excluded_as(account, POLICY_EXCLUDE_REQUESTER))
        return region_printf(account->region,
                             "%s requested the approval of %s, and the policy does not count "
                             "the requester's vote",
                             account->actor, account->subject);
    return NULL;
}

/* Returns whose votes the request needs, or "" if that is unknown. */
static const char *wanted_voters(const struct denial_account *account)
{
    const char *all = "";

    for (uint32_t i = 0; i < account->policy.rules_count; i++) {
        const struct policy_rule *rule = &account->policy.rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_APPROVALS ||
                listed_lack(account, rule, k).text == NULL)
                continue;
            const char *whom = by_whom(account, clause);

            if (strstr(all, whom) == NULL)
                all = region_printf(account->region, "%s%s%s", all,
                                    all[0] == '\0' ? "" : ", and ", whom);
        }
    }
    return all;
}

/* ---- rules ---- */

/* Returns the n-th failed rule if it is a rule of the policy with this effect, or else NULL. */
static const struct policy_rule *failed_rule(const struct denial_account *account, size_t n,
                                             enum policy_effect effect)
{
    const struct policy_rule *rule =
        policy_rule_of(&account->policy, account->outcome->failed_rules[n]);

    if (rule == NULL || rule->effect != effect) return NULL;
    return account->is_overtaken && denial_fails_latecomer(rule, rule->id) ? NULL : rule;
}

static struct suspects all_clauses(const struct policy_rule *rule)
{
    struct suspects all = {.count = 0};

    for (uint32_t i = 0; i < rule->clauses_count; i++)
        all.items[all.count++] = &rule->clauses[i];
    return all;
}

static const char *joined(const struct denial_account *account, const struct suspects *suspects)
{
    const char *all = "";

    for (uint32_t i = 0; i < suspects->count; i++)
        all = region_printf(account->region, "%s%s%s", all, i == 0 ? "" : "; and ",
                            requirement(account, suspects->items[i]));
    return all;
}

static void explain_requirement(struct denial_account *account, const struct policy_rule *rule)
{
    struct suspects unknown = {.count = 0};
    bool is_explained = false;

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct lack lack = known_lack(account, rule, i);

        if (lack.text == NULL) {
            unknown.items[unknown.count++] = &rule->clauses[i];
        } else if (lack.text[0] != '\0') {
            add_unmet(account, &rule->clauses[i], lack);
            is_explained = true;
        }
    }
    if (is_explained) return;
    if (unknown.count == 0) unknown = all_clauses(rule); /* the state has changed since */
    if (unknown.count == 1) {
        add_unmet(account, unknown.items[0], unknown_lack);
        return;
    }
    denial_add(account,
               region_printf(account->region,
                             "at least one of these requirements of the policy is not met: %s",
                             joined(account, &unknown)),
               NULL);
    for (uint32_t i = 0; i < unknown.count; i++)
        if (unknown.items[i]->type != POLICY_CLAUSE_ACTOR_ROLE)
            denial_add(account, NULL, remedy(account, unknown.items[i]));
}

static void explain_prohibition(struct denial_account *account, const struct policy_rule *rule)
{
    const struct suspects all = all_clauses(rule);
    const bool spares_people =
        rule->match.actors != 0 && (rule->match.actors >> POLICY_ACTOR_HUMAN & 1) == 0;

    denial_add(account,
               region_printf(account->region, "the policy forbids this%s%s%s",
                             spares_people ? " to a service or robot" : "",
                             all.count > 0 ? " when there is " : "", joined(account, &all)),
               spares_people ? "ask a person to do this"
                             : region_printf(account->region,
                                             "ask the policy administrators about the rule %s",
                                             rule->name));
}

/* Returns the clauses of a permit that the dry run calls unmet, or else all of them. */
static struct suspects unmet_of_permit(const struct denial_account *account,
                                       const struct policy_rule *rule)
{
    struct suspects unmet = {.count = 0};

    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (denial_why_is_unmet(account->why, rule, i))
            unmet.items[unmet.count++] = &rule->clauses[i];
    return unmet.count > 0 ? unmet : all_clauses(rule);
}

/* Permits are alternatives, so they share one reason. Those that lack only a role are
 * merged. */
static void explain_permits(struct denial_account *account)
{
    struct policy_clause roles = {.type = POLICY_CLAUSE_ACTOR_ROLE, .actor_roles = 0};
    const char *others = "", *remedies = "";

    for (size_t i = 0; i < account->outcome->failed_rules_count; i++) {
        const struct policy_rule *rule = failed_rule(account, i, POLICY_EFFECT_PERMIT);

        if (rule == NULL || rule->clauses_count == 0) continue;
        const struct suspects unmet = unmet_of_permit(account, rule);
        const char *step = remedy(account, unmet.items[0]);

        if (unmet.count == 1 && unmet.items[0]->type == POLICY_CLAUSE_ACTOR_ROLE) {
            roles.actor_roles |= unmet.items[0]->actor_roles;
            continue;
        }
        others = region_printf(account->region, "%s%s%s", others,
                               others[0] == '\0' ? "" : "; or else ", joined(account, &unmet));
        if (step != NULL && strstr(remedies, step) == NULL)
            remedies = region_printf(account->region, "%s%s%s", remedies,
                                     remedies[0] == '\0' ? "" : "; or ", step);
    }
    if (others[0] == '\0') {
        if (roles.actor_roles != 0) add_unmet(account, &roles, unknown_lack);
        return;
    }
    if (roles.actor_roles != 0)
        others = region_printf(account->region, "%s; or else %s", others,
                               requirement(account, &roles));
    denial_add(account, region_printf(account->region, "the policy requires %s", others),
               text_or_null(remedies));
}

void denial_explain_vote(struct denial_account *account)
{
    const char *reason = exclusion(account), *voters = wanted_voters(account);
    const struct rule_info *info = rule_info(RULE_VOTE_VOID);

    /* Somebody who may not vote at all needs no second reason. */
    for (size_t i = 0; reason == NULL && i < account->outcome->failed_rules_count; i++)
        if (failed_rule(account, i, POLICY_EFFECT_PERMIT) != NULL) return;
    if (reason == NULL && voters[0] != '\0')
        reason = region_printf(account->region,
                               "the vote of %s would not count, because %s needs votes %s",
                               account->actor, account->subject, voters);
    denial_add(account, reason != NULL ? reason : info->text, info->remedy);
}

bool denial_needs_several(const struct denial_account *account)
{
    for (size_t i = 0; i < account->outcome->failed_rules_count; i++) {
        const struct policy_rule *rule = failed_rule(account, i, POLICY_EFFECT_REQUIRE);

        if (rule != NULL && rule->clauses_count == 1 && policy_asks_approvals(rule) &&
            rule->clauses[0].approvals.count > 1)
            return true;
    }
    return false;
}

static void add_lapsed_votes(struct denial_account *account)
{
    for (size_t i = 0; account->request != NULL && i < account->request->votes_count; i++) {
        const char *lost = account->request->votes[i].lost;

        if (lost[0] != '\0')
            denial_add(account, region_printf(account->region, "a vote has lapsed: %s", lost),
                       NULL);
    }
}

void denial_explain_policy(struct denial_account *account)
{
    const struct tally_outcome *outcome = account->outcome;

    if (exclusion(account) != NULL) return; /* a role would not help */
    for (size_t i = 0; i < outcome->failed_rules_count; i++) {
        const struct policy_rule *rule = failed_rule(account, i, POLICY_EFFECT_FORBID);

        if (rule != NULL) explain_prohibition(account, rule);
    }
    explain_permits(account);
    for (size_t i = 0; i < outcome->failed_rules_count; i++) {
        const struct policy_rule *rule =
            policy_rule_of(&account->policy, outcome->failed_rules[i]);

        if (rule == NULL) continue;
        if (failed_rule(account, i, POLICY_EFFECT_REQUIRE) != NULL)
            explain_requirement(account, rule);
        if (policy_asks_approvals(rule)) add_lapsed_votes(account);
    }
}
