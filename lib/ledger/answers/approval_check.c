/* Tells what a request still needs, by a dry run of the promotion that would complete it.
 *
 * The facts come from govern_gather() and the decision from policy_decide(), as in apply, so
 * the description cannot disagree with the rules. The run assumes an actor who has every role,
 * and ignores the fields of the future event. The asking person is added as one more signer,
 * which shows whether that person's vote would count. No state changes. */
#include "ledger/answers/approval_check.h"

#include <stdio.h>

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/fact_kinds.h"
#include "formats/event/feature.h"
#include "governance/authority/person.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/eligibility.h"
#include "governance/policy/policy_text.h"
#include "governance/rules/release/answer_budget.h"
#include "governance/rules/release/approval_terms.h"
#include "governance/rules/release/requests.h"
#include "governance/rules/release/stages.h"
#include "governance/rules/view.h"
#include "ledger/answers/cautions.h"

/* ---- the row of a request ---------------------------------------------------------------- */

/* Set row->stuck if the request can never complete. row->again tells whether a new request
 * would help, which it does if the version itself has no obstacle. */
static enum tally_err find_end(const struct approval_check *checker,
                               const struct request_subject *subject,
                               struct tally_approval *row)
{
    const struct entries *entries = &checker->govern.entries;
    const bool renewable = level_has(checker->governance.level, FEATURE_APPROVAL_RENEWAL);
    const struct govern *govern = &checker->govern;
    enum request_end end = REQUEST_END_NONE;
    struct obstacle obstacle;
    enum tally_err err =
        eligibility_obstacle_find(entries, row->version, checker->govern.time_ms, &obstacle);

    if (err == TALLY_OK)
        err = requests_end(govern, checker->governance.level, row->version, &subject->request,
                           &end);
    if (err != TALLY_OK) return err;
    if (obstacle.is_final)
        row->stuck = obstacle.text;
    else if (subject->subject_state.ended)
        row->stuck = "the version is retired";
    else if (subject->stage.approved && !renewable)
        row->stuck = "the version is already approved for this environment";
    row->again = row->stuck[0] == '\0';
    if (!row->again) return TALLY_OK;
    if (end == REQUEST_END_SUPERSEDED)
        row->stuck =
            !level_has(checker->governance.level, FEATURE_ONE_OPEN_REQUEST)
                ? "the request is older than the last approval or withdrawal"
                : "the request is older than the last approval, withdrawal or rejection";
    else if (end == REQUEST_END_EXPIRED)
        row->stuck = "the request expired";
    else if (end == REQUEST_END_POLICY ||
             !requests_policy_same(govern, &subject->request.policy_digest))
        row->stuck = "the policy changed after the request was made";
    return TALLY_OK;
}

/* Add the request's votes that were not retracted. */
static enum tally_err put_votes(const struct approval_check *checker,
                                const struct tally_hash *name, const struct request *request,
                                struct tally_approval *row, struct tally_vote *votes)
{
    const struct entries *entries = &checker->govern.entries;
    enum tally_err err = TALLY_OK;

    row->votes = votes;
    for (uint32_t i = 0; i < request->approvals_count && err == TALLY_OK; i++) {
        struct tally_vote *vote = &votes[row->votes_count];
        struct approval approval;
        bool retracted = false;

        err = approval_at(entries, name, i, &approval);
        if (err == TALLY_OK) err = retracted_get(entries, &approval.event, &retracted, NULL);
        if (err != TALLY_OK || retracted) continue;
        memcpy(vote->event, approval.event.bytes, sizeof vote->event);
        vote->by = (const char *)arena_copy(entries->arena, approval.by).data;
        vote->time_ms = approval.time_ms;
        vote->lost = request_vote_uncounted(request, i) ? "the promotion did not count it" : "";
        row->votes_count++;
        if (vote->by == NULL) err = TALLY_E_NO_MEMORY;
    }
    return err;
}

enum tally_err request_row_fill(const struct approval_check *checker,
                                const struct tally_hash *name,
                                const struct request_subject *subject,
                                struct tally_approval *row, struct tally_vote *votes)
{
    const struct request *request = &subject->request;

    memcpy(row->request, name->bytes, sizeof row->request);
    memcpy(row->policy_digest, request->policy_digest.bytes, sizeof row->policy_digest);
    row->by =
        (const char *)arena_copy(checker->govern.entries.arena, request->by.items[0]).data;
    row->time_ms = request->time_ms;
    row->expires_ms = request->expires_ms;
    if (row->by == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = find_end(checker, subject, row);
    return err == TALLY_OK ? put_votes(checker, name, request, row, votes) : err;
}

/* ---- the checker ------------------------------------------------------------------------- */

enum tally_err approval_check_open(const struct entries *entries, uint64_t index,
                                   uint64_t now_ms, const char *person,
                                   struct approval_check *ret_checker)
{
    struct approval_check *checker = ret_checker;
    bool found;

    memset(checker, 0, sizeof *checker);
    enum tally_err err = govern_open(&checker->govern);
    if (err != TALLY_OK) return err;
    checker->govern.entries = *entries;
    checker->govern.index = index;
    checker->govern.time_ms = now_ms;
    checker->facts = arena_zalloc(entries->arena, 1, sizeof *checker->facts);
    checker->misses = arena_alloc(entries->arena, sizeof *checker->misses);
    if (checker->facts == NULL || checker->misses == NULL) return TALLY_E_NO_MEMORY;
    err = governance_get(entries, &checker->governance);
    if (err == TALLY_OK)
        err = in_force_find(entries, &checker->governance, now_ms, &checker->govern.policy);
    if (checker->govern.policy.version > 0) checker->digest = checker->govern.policy.digest;
    if (err != TALLY_OK || person == NULL || person[0] == '\0') return err;
    checker->person = person;
    return principal_get(entries, person, &found, &checker->principal);
}

void approval_check_close(struct approval_check *checker)
{
    govern_close(&checker->govern);
}

/* ---- the dry run of the approval step ---- */

/* Gather the facts for the policy. If the person has a key, it is added as a signer, and the
 * first approval in the view is then that person's vote. */
static enum tally_err gather_facts(struct approval_check *checker,
                                   const struct tally_approval *approval)
{
    const struct principal *person = &checker->principal;
    struct arena *arena = checker->govern.entries.arena;
    struct tally_hash *votes = arena_zalloc(arena, approval->votes_count, sizeof *votes);
    const struct batch_signer signer = {.key_id = person->keys[0], .meaning = MEANING_APPROVE};
    const struct batch batch = {.signers_count = person->keys_count > 0 ? 1 : 0,
                                .signers = &signer};
    struct about about;
    struct event event = {.type = EVENT_STAGE_TRANSITIONED,
                          .subject = approval->version,
                          .on_behalf_of = "",
                          .environment = approval->environment,
                          .transition = {.from_stage = STAGE_REGISTERED,
                                         .to_stage = STAGE_APPROVED,
                                         .named_count = (uint32_t)approval->votes_count,
                                         .named = votes}};

    enum tally_err err =
        about_get(&checker->govern.entries, event.subject, strlen(event.subject), &about);

    if (err != TALLY_OK) return err;
    event.actor = (const char *)arena_copy(arena, about.authors[0]).data;
    if (votes == NULL || event.actor == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < approval->votes_count; i++)
        memcpy(votes[i].bytes, approval->votes[i].event, sizeof votes[i].bytes);
    memcpy(event.transition.manifest_root.bytes, approval->manifest_root, 32);
    memcpy(event.transition.policy_digest.bytes, approval->policy_digest, 32);
    memcpy(event.transition.request.bytes, approval->request, 32);
    err = govern_gather(&checker->govern, &batch, &event, checker->facts);
    if (err != TALLY_OK || checker->facts->facts.stage.answer_cost != 0) return err;
    /* The rules measure only a promotion that they allow, but approvers must know earlier. */
    return answer_budget_measure(&event, checker->facts);
}

/* The actor of the step is not known yet, so assume a person who has every role. */
static void add_anybody(struct facts_view *facts)
{
    struct policy_view *view = &facts->view;

    if (view->persons_count == POLICY_PERSONS_MAX) return;
    facts->persons[view->persons_count] = (struct policy_person){.id = "",
                                                                 .unit = "",
                                                                 .site = "",
                                                                 .roles = UINT64_MAX,
                                                                 .kind = POLICY_ACTOR_HUMAN,
                                                                 .active = true};
    view->actor = (uint8_t)view->persons_count++;
    view->deployers = UINT64_C(1) << view->actor;
}

/* Whether a voter has kept the role depends on the rules that match, and so on the actor. The
 * facts were gathered with the author as the actor, which may be a service. */
static enum tally_err recheck_voters(struct approval_check *checker, const char *version)
{
    struct facts *facts = checker->facts;
    const uint32_t end = facts->view.view.approvals_count, count = facts->approvals_count;
    const struct event event = {.subject = version};
    struct view_maker maker = {&checker->govern.entries, &event, &checker->govern.policy.policy,
                               facts, .to = &facts->view};
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_VOTES_NEED_KEPT_ROLES) || end < count)
        return TALLY_OK;
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        struct policy_approval *vote = &facts->view.approvals[end - count + i];
        bool kept = false;

        if (vote->lapse != POLICY_LAPSE_VOTER) continue;
        err = votes_kept(&maker, &facts->approvals[i], vote->person, &kept);
        vote->stale = !kept;
    }
    return err;
}

/* ---- unmet requirements ---- */

/* Returns NULL if the clause is met, or if it depends only on fields of the future event. */
static const struct policy_miss *miss_of(const struct policy_misses *misses, uint32_t rule,
                                         uint32_t clause)
{
    for (uint32_t i = 0; i < misses->count; i++) {
        const struct policy_miss *miss = &misses->items[i];

        if (miss->rule == rule && miss->clause == clause && miss->lack != POLICY_LACK_FIELD &&
            miss->lack != POLICY_LACK_FIELD_NONE)
            return miss;
    }
    return NULL;
}

/* Set the facts of a shortfall, and describe it. Returns `text`. */
static const char *state_lack(const struct approval_check *checker,
                              const struct policy_miss *miss, struct tally_demand_facts *facts,
                              char text[POLICY_TEXT_SIZE])
{
    const struct policy_rule *rule = &checker->govern.policy.policy.rules[miss->rule];
    const struct policy_clause *clause = &rule->clauses[miss->clause];
    const struct policy_view *view = &checker->facts->view.view;
    struct text joined = text_begin(text, POLICY_TEXT_SIZE);
    char part[POLICY_TEXT_SIZE];

    if (miss->lack == POLICY_LACK_APPROVALS) {
        facts->lack = LACK_COUNT;
        facts->found = (uint32_t)miss->have;
        facts->needed = (uint32_t)miss->need;
    } else if (miss->lack == POLICY_LACK_REQUEST) {
        facts->lack = LACK_REQUEST;
    } else if (clause->type == POLICY_CLAUSE_INPUT_EVIDENCE) {
        facts->lack = miss->lack == POLICY_LACK_INPUT_FAILURE ? LACK_FAILURE : LACK_MISSING;
        facts->subject = view->inputs[miss->have].subject;
    } else {
        facts->lack =
            policy_lack_is_threshold(clause, view, miss) ? LACK_THRESHOLD : LACK_OTHER;
    }
    facts->by_class = rule->match.classes != 0;
    text_put(&joined, "%s", policy_text_lack(clause, view, miss, part));
    if (facts->by_class)
        text_put(&joined, "; it is required because %s", policy_text_class(rule, view, part));
    return text;
}

/* Return true if the approval counts for some approvals clause. Otherwise *ret_clause is the
 * clause that best explains why not, or NULL if the policy requires no approvals. */
static bool counts_for_a_clause(const struct approval_check *checker,
                                const struct policy_approval *approval,
                                const struct policy_approvals **ret_clause)
{
    const struct policy *policy = &checker->govern.policy.policy;
    const struct policy_view *view = &checker->facts->view.view;

    *ret_clause = NULL;
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_REQUIRE || !policy_matches(policy, rule, view))
            continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            if (rule->clauses[k].type != POLICY_CLAUSE_APPROVALS) continue;
            const struct policy_approvals *clause = &rule->clauses[k].approvals;
            const enum policy_void cause = policy_approval_cause(clause, view, approval);

            /* A clause for another role does not explain why a vote has stopped counting. */
            if (*ret_clause == NULL ||
                (cause != POLICY_VOID_ROLE && cause != POLICY_VOID_MEANING))
                *ret_clause = clause;
            if (cause == POLICY_VOID_NONE) return true;
        }
    }
    return false;
}

/* Append a demand with copies of both texts. The texts of `facts` are not copied. */
static enum tally_err add_demand(struct approval_check *checker,
                                 struct tally_approval *approval,
                                 struct tally_demand_facts facts, const char *text,
                                 const char *lack)
{
    struct arena *arena = checker->govern.entries.arena;
    struct tally_demand *demands = (struct tally_demand *)approval->demands;
    const struct tally_demand demand = {arena_strdup(arena, text), arena_strdup(arena, lack)};
    size_t facts_count = approval->demands_count;

    if (demand.text == NULL || demand.lacks == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err = ARENA_APPEND(arena, checker->demand_facts, facts_count, facts);

    if (err == TALLY_OK) err = ARENA_APPEND(arena, demands, approval->demands_count, demand);
    approval->demands = demands;
    return err;
}

/* The ledger's built-in requirements are listed only while they are not met. */
static enum tally_err put_built_in(struct approval_check *checker,
                                   struct tally_approval *approval)
{
    struct tally_demand_facts finding = DEMAND_FACTS(DEMAND_FINDING);
    struct tally_demand_facts proof_size = DEMAND_FACTS(DEMAND_PROOF_SIZE);
    struct obstacle obstacle;
    enum tally_err err = eligibility_obstacle_find(&checker->govern.entries, approval->version,
                                                   checker->govern.time_ms, &obstacle);

    finding.lack = proof_size.lack = LACK_OTHER;
    finding.subject = obstacle.input;
    finding.record = obstacle.record;
    if (obstacle.text == NULL)
        obstacle.text = checker->facts->failure_text; /* only under its clauses */
    if (err == TALLY_OK && obstacle.text != NULL)
        err = add_demand(checker, approval, finding,
                         "no finding against its weights or inputs, under any name",
                         obstacle.text);
    if (err == TALLY_OK && checker->facts->facts.stage.answer_cost > ANSWER_BUDGET)
        err =
            add_demand(checker, approval, proof_size, "an answer that fits into a status proof",
                       rule_info(RULE_ANSWER_LIMIT)->text);
    return err;
}

static enum tally_err put_clause(struct approval_check *checker,
                                 struct tally_approval *approval, uint32_t rule_index,
                                 uint32_t clause_index)
{
    const struct policy *policy = &checker->govern.policy.policy;
    const struct policy_rule *rule = &policy->rules[rule_index];
    const struct policy_clause *clause = &rule->clauses[clause_index];
    const struct policy_miss *miss = miss_of(checker->misses, rule_index, clause_index);
    struct tally_demand_facts facts = DEMAND_FACTS(policy_clause_kind(clause->type));
    char text[POLICY_TEXT_SIZE], lack[POLICY_TEXT_SIZE];
    const char *lacks = miss == NULL ? "" : state_lack(checker, miss, &facts, lack);

    facts.rule = rule->id;
    facts.clause = clause_index;
    if (clause->type == POLICY_CLAUSE_VALID_FOR) facts.valid_for_ms = clause->valid_for_ms;
    if (clause->type == POLICY_CLAUSE_APPROVALS)
        approval->votes_needed += clause->approvals.count;
    return add_demand(checker, approval, facts, policy_text_clause(policy, clause, text),
                      lacks);
}

static enum tally_err put_demands(struct approval_check *checker,
                                  struct tally_approval *approval)
{
    const struct policy *policy = &checker->govern.policy.policy;
    const struct policy_view *view = &checker->facts->view.view;
    enum tally_err err = put_built_in(checker, approval);

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_REQUIRE || !policy_matches(policy, rule, view))
            continue;
        for (uint32_t k = 0; k < rule->clauses_count && err == TALLY_OK; k++)
            err = put_clause(checker, approval, i, k);
    }
    return err;
}

/* ---- votes ---- */

static const char evidence_fallen[] =
    "a result that the request lists has since failed or been retracted";

/* Find the votes that no longer count, and whether the person has one that does. `given` is the
 * policy's input for each vote. If a result that the request lists is no longer valid, no other
 * vote would count either. After any other lapse the voter may vote again. */
static enum tally_err judge_votes(struct approval_check *checker,
                                  const struct policy_approval *given,
                                  struct tally_approval *approval, struct tally_vote *votes,
                                  bool *ret_voted)
{
    const struct policy_approvals *clause = NULL;
    char text[POLICY_TEXT_SIZE];
    enum tally_err err = TALLY_OK;

    *ret_voted = false;
    for (uint32_t i = 0; i < checker->facts->approvals_count && err == TALLY_OK; i++) {
        if (!given[i].stale && checker->person != NULL &&
            strcmp(votes[i].by, checker->person) == 0)
            *ret_voted = true;
        if (given[i].lapse == POLICY_LAPSE_EVIDENCE && !view_evidence_stands(checker->facts))
            approval->stuck = evidence_fallen;
        if (counts_for_a_clause(checker, &given[i], &clause)) continue;
        if (clause == NULL) {
            if (votes_has_lapsed(&checker->facts->view.view, &given[i]))
                votes[i].lost = "the vote has lapsed";
            continue;
        }
        (void)policy_text_approval(clause, &checker->facts->view.view, &given[i], text);
        votes[i].lost = arena_strdup(checker->govern.entries.arena, text);
        if (votes[i].lost == NULL) err = TALLY_E_NO_MEMORY;
    }
    return err;
}

/* While no policy is in force, the role table determines who may approve. */
static bool may_approve(const struct approval_check *checker,
                        const struct tally_approval *approval)
{
    for (size_t i = 0; i < approval->votes_count; i++)
        if (checker->person != NULL && strcmp(approval->votes[i].by, checker->person) == 0)
            return false;
    return person_may(&checker->principal, EVENT_APPROVAL_GRANTED, approval->version,
                      checker->govern.time_ms);
}

enum tally_err approval_check_try(struct approval_check *checker,
                                  struct tally_approval *approval, struct tally_vote *votes)
{
    const struct policy *policy = &checker->govern.policy.policy;
    struct policy_view *view = &checker->facts->view.view;
    const struct policy_approvals *clause = NULL;
    struct policy_approval mine = {.person = POLICY_NOBODY};
    struct policy_decision decision;
    bool voted = false;
    enum tally_err err = gather_facts(checker, approval);

    checker->demand_facts = NULL;
    if (err == TALLY_OK && checker->govern.policy.version == 0)
        approval->waits = may_approve(checker, approval);
    if (err != TALLY_OK || checker->facts->facts.governed.policy == NULL ||
        checker->facts->facts.governed.too_many)
        return err;
    add_anybody(&checker->facts->view);
    err = recheck_voters(checker, approval->version);
    if (err != TALLY_OK) return err;
    policy_decide(policy, view, &decision, NULL);
    approval->votes_missing_then = decision.approvals_missing;
    if (checker->principal.keys_count > 0) {
        mine = *view->approvals++;
        view->approvals_count--;
    }
    policy_decide(policy, view, &decision, checker->misses);
    approval->votes_missing = decision.approvals_missing;
    err = put_demands(checker, approval);
    if (err == TALLY_OK) err = judge_votes(checker, view->approvals, approval, votes, &voted);
    /* It accepts no vote, so it is stuck even if nobody has voted yet. */
    if (level_has(checker->governance.level, FEATURE_VOTES_CHECKED_WHEN_GIVEN) &&
        checker->facts->facts.stage.request == DECIDE_REQUEST_OPEN &&
        !view_evidence_stands(checker->facts))
        approval->stuck = evidence_fallen;
    approval->waits = mine.person != POLICY_NOBODY && !voted && approval->stuck[0] == '\0' &&
                      counts_for_a_clause(checker, &mine, &clause);
    return err;
}

enum tally_err approval_check_terms(const struct approval_check *checker,
                                    struct terms *ret_terms)
{
    const struct event event = {.type = EVENT_STAGE_TRANSITIONED};

    facts_bind(checker->facts, &checker->govern);
    return approval_terms_make(&event, checker->facts, ret_terms);
}

enum tally_err approval_check_lapse(const struct approval_check *checker,
                                    const struct tally_approval *approval,
                                    const char **ret_text)
{
    const struct entries *entries = &checker->govern.entries;
    const struct governance *governance = &checker->governance;
    enum request_end end = REQUEST_END_CLOSED;
    struct request request;
    struct tally_hash name;
    struct govern later;
    bool found = false;

    *ret_text = NULL;
    if (governance->effective_ms <= checker->govern.time_ms) return TALLY_OK;
    memcpy(name.bytes, approval->request, sizeof name.bytes);
    enum tally_err err = govern_open(&later);

    if (err != TALLY_OK) return err;
    later.entries = *entries;
    later.time_ms = governance->effective_ms;
    err = in_force_find(entries, governance, later.time_ms, &later.policy);
    if (err == TALLY_OK) err = request_get(entries, &name, &found, &request);
    if (err == TALLY_OK && found)
        err = requests_end(&later, governance->level, approval->version, &request, &end);
    if (end == REQUEST_END_NONE && !requests_policy_same(&later, &request.policy_digest))
        end = REQUEST_END_POLICY;
    govern_close(&later);
    if (err != TALLY_OK || end != REQUEST_END_POLICY) return err;
    *ret_text =
        arena_printf(entries->arena,
                     "a new policy takes effect at %s, and ends the request with its "
                     "votes; promote the version before that, or request again afterwards",
                     OUT_TIME_S(governance->effective_ms / 1000));
    return *ret_text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum { NOTICE_SIZE = 1024 };

static enum tally_err add_tier(struct approval_check *checker, struct tally_approval *approval,
                               enum policy_tier tier)
{
    struct tally_demand_facts facts = DEMAND_FACTS(DEMAND_TIER);
    char notice[NOTICE_SIZE];

    facts.tier = policy_word_text(POLICY_WORD_TIER, tier);
    (void)snprintf(notice, sizeof notice, "the rules of the risk tier %s", facts.tier);
    return add_demand(checker, approval, facts, notice, "");
}

/* The text must live as long as the arena of the checker's entries. */
static enum tally_err add_warning(struct approval_check *checker,
                                  struct tally_approval *approval, struct tally_cause cause,
                                  const char *text)
{
    struct arena *arena = checker->govern.entries.arena;
    struct tally_demand_facts facts = DEMAND_FACTS(DEMAND_WARNING);
    struct tally_cause *copy = arena_alloc(arena, sizeof *copy);
    char notice[NOTICE_SIZE];

    if (copy == NULL || cause_copy(arena, cause, copy) != TALLY_OK) return TALLY_E_NO_MEMORY;
    facts.warning = copy;
    facts.warning_text = text;
    (void)snprintf(notice, sizeof notice, "attention to the warning %s: %s", cause.kind, text);
    return add_demand(checker, approval, facts, notice, "");
}

enum tally_err approval_check_add_notices(struct approval_check *checker,
                                          struct tally_approval *approval)
{
    const struct decide_governed *governed = &checker->facts->facts.governed;
    const enum policy_tier tier = checker->facts->view.view.tier;
    const struct tally_warning *warnings = NULL;
    const struct tally_cause *causes = NULL;
    const char *lapse = NULL;
    struct cautions cautions = {.count = 0};
    size_t count = 0;
    enum tally_err err = eligibility_review(
        &checker->govern.entries, approval->version, text_bytes(approval->environment),
        checker->govern.time_ms, &warnings, &causes, &count);

    if (err == TALLY_OK) err = approval_check_lapse(checker, approval, &lapse);
    if (err == TALLY_OK && governed->policy != NULL && !governed->too_many && tier != 0)
        err = add_tier(checker, approval, tier);
    if (err == TALLY_OK && lapse != NULL)
        err = add_warning(checker, approval, cause_of_kind("coming_policy"), lapse);
    for (size_t i = 0; i < count && err == TALLY_OK; i++)
        err = add_warning(checker, approval, causes[i], warnings[i].text);
    if (err == TALLY_OK)
        err = cautions_find(&checker->govern.entries, checker->facts, &cautions);
    for (uint32_t i = 0; i < cautions.count && err == TALLY_OK; i++)
        err = add_warning(checker, approval, cause_of_kind(cautions.items[i].type),
                          cautions.items[i].text);
    return err;
}
