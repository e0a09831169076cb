/* Remarks on requests and votes: why they cannot lead to a promotion, now or after a change
 * that is already recorded, and what the policy still requires apart from votes. */
#include "base/text/out_values.h"
#include "governance/authority/person.h"
#include "governance/eligibility/eligibility.h"
#include "governance/policy/policy_text.h"
#include "governance/rules/view.h"
#include "ledger/answers/approval_check.h"
#include "ledger/remarks/remarks.h"

#define NO_PROMOTION "the request cannot lead to a promotion at present: "

/* ---- what the present people could do ---- */

struct people {
    struct arena *arena;
    uint32_t count;
    const char **ids;
    bool complete;
};

static bool add_id(void *context, struct bytes key, struct bytes value)
{
    struct people *people = context;
    const char *copy = arena_printf(people->arena, "principal/%.*s", (int)key.size - 1,
                                    (const char *)key.data + 1);

    (void)value;
    people->ids = arena_grow(people->arena, people->ids, people->count, sizeof *people->ids);
    people->complete = copy != NULL && people->ids != NULL && people->count < REMARKS_SCAN_MAX;
    if (people->complete) people->ids[people->count++] = copy;
    return people->complete;
}

/* The roles and the signature meanings that the matching rules ask of approvers. */
static struct policy_approvals wanted_of(const struct policy *policy,
                                         const struct policy_view *view)
{
    struct policy_approvals wanted = {.roles = 0};

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (rule->clauses[k].type != POLICY_CLAUSE_APPROVALS ||
                !policy_matches(policy, rule, view))
                continue;
            wanted.roles |= rule->clauses[k].approvals.roles;
            wanted.meanings |= rule->clauses[k].approvals.meanings;
        }
    }
    return wanted;
}

/* The promotion in the best case: everybody approves who has a key and a role for it. */
struct best_case {
    struct policy_approval approvals[POLICY_GIVEN_MAX];
    uint64_t roles; /* that somebody has for the version */
    bool complete;  /* otherwise there are too many people to tell */
};

static enum tally_err assume_everybody(struct remarks *remarks, struct approval_check *checker,
                                       struct best_case *best)
{
    const struct policy *policy = &checker->govern.policy.policy;
    struct facts_view *to = &checker->facts->view;
    struct view_maker maker = {.entries = &checker->govern.entries,
                               .event = remarks->event,
                               .policy = policy,
                               .facts = checker->facts,
                               .to = to};
    const struct policy_approvals wanted = wanted_of(policy, &to->view);
    struct people people = {.arena = remarks->before.arena, .complete = true};
    uint32_t count = 0;
    enum tally_err err = remarks_scan(remarks, 'p', text_bytes(""), add_id, &people);

    best->complete = people.complete;
    for (uint32_t i = 0; i < people.count && best->complete && err == TALLY_OK; i++) {
        uint8_t position = POLICY_NOBODY;
        bool found;

        err = principal_get(maker.entries, people.ids[i], &found, &to->person);
        if (err != TALLY_OK || to->person.suspended || to->person.keys_count == 0) continue;
        const uint64_t roles =
            roles_over(policy, &to->person, to->view.subject, to->view.now_ms);

        best->roles |= roles;
        if ((roles & wanted.roles) == 0) continue;
        err = view_person(&maker, people.ids[i], &position);
        best->complete =
            position != POLICY_NOBODY &&
            count + (uint32_t)__builtin_popcount(wanted.meanings) <= POLICY_GIVEN_MAX;
        for (uint32_t left = wanted.meanings; left != 0 && best->complete; left &= left - 1)
            best->approvals[count++] =
                (struct policy_approval){.person = position,
                                         .meaning = (enum policy_meaning)__builtin_ctz(left),
                                         .time_ms = to->view.now_ms};
    }
    to->view.approvals = best->approvals;
    to->view.approvals_count = count;
    return err;
}

/* ---- the policy's requirements ---- */

static bool has_result(const struct policy_evidence_need *need, const struct policy_view *view)
{
    for (uint32_t i = 0; i < view->results_count; i++)
        if (view->results[i].kind == need->kind &&
            (text_bytes(need->suite).size == 0 ||
             strcmp(need->suite, view->results[i].suite) == 0))
            return true;
    return false;
}

/* Why the clause stands in the way even in the best case, or NULL if it only needs more
 * work. */
static const char *hindrance(const struct policy_clause *clause, const struct policy_miss *miss,
                             const struct approval_check *checker, const struct best_case *best,
                             char to[POLICY_TEXT_SIZE])
{
    const struct policy_view *view = &checker->facts->view.view;
    const struct request *request = &checker->facts->request;

    switch (miss->lack) {
    case POLICY_LACK_ROLE:
        return best->complete ? "nobody has such a role for this version" : NULL;
    case POLICY_LACK_APPROVALS:
    case POLICY_LACK_SHARED:
        return best->complete ? "too few people could give these approvals" : NULL;
    case POLICY_LACK_DELAY:
        return request->expires_ms != 0 &&
                       request->expires_ms - request->time_ms <= clause->delay_ms
                   ? "the request expires before that"
                   : NULL;
    case POLICY_LACK_EVIDENCE:
        if (best->complete && clause->evidence.by_roles != 0 &&
            (clause->evidence.by_roles & best->roles) == 0)
            return "nobody has a role to record such a result";
        return has_result(&clause->evidence, view) ? policy_text_lack(clause, view, miss, to)
                                                   : NULL;
    case POLICY_LACK_FIELD: /* of the future event */
    case POLICY_LACK_FIELD_NONE:
    case POLICY_LACK_REQUEST:
    case POLICY_LACK_RECIPE:
    case POLICY_LACK_INPUT_EVIDENCE:
    case POLICY_LACK_INPUT_FAILURE:
        return NULL;
    default:
        return policy_text_lack(clause, view, miss, to);
    }
}

/* Who will promote is not known, so a rule that depends on it proves nothing. */
static bool is_for_any_actor(const struct policy_rule *rule)
{
    for (uint32_t i = 0; rule->effect == POLICY_EFFECT_FORBID && i < rule->clauses_count; i++)
        if (rule->clauses[i].type == POLICY_CLAUSE_ACTOR_ROLE) return false;
    return rule->match.actors == 0;
}

/* Call it after approval_check_try(), whose actor is a person with every role. */
static enum tally_err judge_policy(struct remarks *remarks, struct approval_check *checker)
{
    const struct policy *policy = &checker->govern.policy.policy;
    struct facts_view *facts = &checker->facts->view;
    struct best_case *best = arena_zalloc(remarks->before.arena, 1, sizeof *best);
    char required[POLICY_TEXT_SIZE], lack[POLICY_TEXT_SIZE];
    struct policy_decision decision;
    const enum tally_err err =
        best == NULL ? TALLY_E_NO_MEMORY : assume_everybody(remarks, checker, best);

    if (err != TALLY_OK) return err;
    policy_decide(policy, &facts->view, &decision, NULL);
    const bool permitted = decision.permitted_by != 0;

    if (best->complete) facts->persons[facts->view.actor].roles = best->roles;
    policy_decide(policy, &facts->view, &decision, checker->misses);
    if (permitted && decision.permitted_by == 0)
        remarks_add(remarks, NO_PROMOTION "nobody has a role that may promote this version");
    for (uint32_t i = 0; i < decision.failed_count; i++) {
        const struct policy_rule *rule = policy_rule_of(policy, decision.failed[i]);

        if (rule != NULL && rule->effect == POLICY_EFFECT_FORBID && is_for_any_actor(rule))
            remarks_add(remarks, NO_PROMOTION "the rule %s forbids it", rule->name);
        if (rule != NULL && rule->effect != POLICY_EFFECT_PERMIT && rule->match.classes != 0 &&
            is_for_any_actor(rule))
            remarks_add(remarks, "the rule %s applies because %s", rule->name,
                        policy_text_class(rule, &facts->view, lack));
    }
    for (uint32_t i = 0; i < checker->misses->count; i++) {
        const struct policy_miss *miss = &checker->misses->items[i];
        const struct policy_rule *rule = &policy->rules[miss->rule];
        const struct policy_clause *clause = &rule->clauses[miss->clause];
        const char *why = hindrance(clause, miss, checker, best, lack);
        const struct tally_remark_facts unmet = {
            .kind = clause->type == POLICY_CLAUSE_DELAY ? REMARK_WAIT : REMARK_REQUIREMENT};

        if (rule->effect != POLICY_EFFECT_REQUIRE) continue;
        if (why != NULL && is_for_any_actor(rule))
            remarks_add(remarks, NO_PROMOTION "the rule %s requires %s: %s", rule->name,
                        policy_text_clause(policy, clause, required), why);
        else if (clause->type != POLICY_CLAUSE_APPROVALS && clause->type != POLICY_CLAUSE_FIELD)
            remarks_add_change(remarks, &unmet, "the policy still requires %s: %s",
                               policy_text_clause(policy, clause, required),
                               policy_text_lack(clause, &facts->view, miss, lack));
    }
    return TALLY_OK;
}

/* ---- one request ---- */

static enum tally_err judge_gate(struct remarks *remarks, const struct request *request)
{
    const struct event *event = remarks->event;
    /* Below feature level 5, a new request lists a pass that a retracted failure followed. */
    const bool is_new = event->type == EVENT_APPROVAL_REQUESTED && !remarks->facts->repeats;
    struct tally_vote vote = {.by = event->actor, .lost = ""};
    struct tally_approval row = {.version = event->subject,
                                 .environment = event->environment,
                                 .votes = &vote,
                                 .votes_count = event->type == EVENT_APPROVAL_GRANTED,
                                 .stuck = ""};
    const char *lapse = NULL;
    struct approval_check checker;
    enum tally_err err = approval_check_open(&remarks->after, remarks->govern->index + 1,
                                             remarks->govern->time_ms, NULL, &checker);

    memcpy(vote.event, event->hash.bytes, sizeof vote.event);
    memcpy(row.request, request->name.bytes, sizeof row.request);
    memcpy(row.manifest_root, request->manifest_root.bytes, sizeof row.manifest_root);
    memcpy(row.policy_digest, request->policy_digest.bytes, sizeof row.policy_digest);
    if (err == TALLY_OK) err = approval_check_try(&checker, &row, &vote);
    if (err == TALLY_OK && row.stuck[0] != '\0')
        remarks_add(remarks, NO_PROMOTION "%s; %smake a new request", row.stuck,
                    is_new ? "repeat that test, and then " : "");
    else if (err == TALLY_OK && vote.lost[0] != '\0')
        remarks_add(remarks, "the vote does not count: %s", vote.lost);
    if (err == TALLY_OK) err = remarks_of_cautions(remarks, checker.facts);
    if (err == TALLY_OK && checker.facts->facts.governed.policy != NULL &&
        !checker.facts->facts.governed.too_many)
        err = judge_policy(remarks, &checker);
    if (err == TALLY_OK) err = approval_check_lapse(&checker, &row, &lapse);
    if (lapse != NULL) remarks_add(remarks, "%s", lapse);
    approval_check_close(&checker);
    return err;
}

enum tally_err remarks_obstacle(const struct entries *entries, const char *version,
                                uint64_t time_ms, const char **ret_text, bool *ret_is_coming)
{
    static const uint64_t eventually_ms = UINT64_MAX / 2; /* periods can still be added */
    struct obstacle obstacle;
    enum tally_err err = eligibility_obstacle_find(entries, version, time_ms, &obstacle);

    *ret_is_coming = obstacle.text == NULL;
    if (err == TALLY_OK && *ret_is_coming)
        err = eligibility_obstacle_find(entries, version, eventually_ms, &obstacle);
    *ret_text = obstacle.text;
    return err;
}

static enum tally_err judge_history(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const uint64_t time_ms = remarks->govern->time_ms;
    const struct tally_warning *warnings = NULL;
    const char *obstacle = NULL;
    size_t count = 0;
    bool is_coming;
    enum tally_err err =
        remarks_obstacle(&remarks->after, event->subject, time_ms, &obstacle, &is_coming);

    if (err == TALLY_OK && obstacle != NULL)
        remarks_add(remarks, "%s%s",
                    is_coming ? "a finding will later block the request: " : NO_PROMOTION,
                    obstacle);
    if (err == TALLY_OK)
        err =
            eligibility_review(&remarks->after, event->subject, text_bytes(event->environment),
                               time_ms, &warnings, NULL, &count);
    for (size_t i = 0; i < count && err == TALLY_OK; i++)
        if (strcmp(warnings[i].type, "rejected") == 0)
            remarks_add(remarks,
                        "an earlier request was rejected, which approvers are told: %s",
                        warnings[i].text);
    return err;
}

enum tally_err remarks_of_request(struct remarks *remarks)
{
    const struct event *event = remarks->event;
    const bool asks = event->type == EVENT_APPROVAL_REQUESTED;
    struct request request;
    bool found = false;
    enum tally_err err = request_get(
        &remarks->after, asks ? &event->hash : &event->transition.request, &found, &request);

    if (err != TALLY_OK) return err;
    if (!found) {
        remarks_add(remarks, "the event names no request, so it is not a vote for a promotion");
        return TALLY_OK;
    }
    if (asks && remarks->facts->repeats)
        remarks_add(remarks,
                    "%.*s has already requested this, and request %s is open, so nothing "
                    "changes: that request keeps its votes, waiting time, expiry and reason; "
                    "to start again, its requester first runs 'tally withdraw'",
                    (int)request.by.items[0].size, (const char *)request.by.items[0].data,
                    OUT_HEX(request.name.bytes));
    if (request.expires_ms != 0 && request.expires_ms <= remarks->govern->time_ms) {
        remarks_add(remarks, NO_PROMOTION "it has already expired");
        return TALLY_OK;
    }
    err = judge_history(remarks);
    if (err != TALLY_OK) return err;
    if (remarks->govern->policy.version > 0) return judge_gate(remarks, &request);
    remarks_add(remarks,
                NO_PROMOTION "no policy is in force; publish one, and then request again");
    return TALLY_OK;
}
