/* Evaluates a client's event against the rules as a dry run.
 *
 * The decision comes from the functions that apply uses, and nothing is written. It reads the
 * store while blocks are flushed, so it is repeated until no flush came between its reads.
 * The remarks and the effects share that decision, unless a block is flushed before they
 * begin. */

#include "base/count.h"
#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "governance/policy/policy_clauses.h"
#include "governance/policy/policy_monitor.h"
#include "governance/policy/policy_text.h"
#include "governance/rules/govern.h"
#include "governance/rules/precondition.h"
#include "governance/state/entry.h"
#include "ledger/read/read.h"
#include "ledger/remarks/remarks.h"
#include "ledger/storage/entries.h"

enum { TRIES = 8, WHY_SIZE = 2048 };

/* ---- why an event is denied ---- */

/* The parts of `why`, and the text that is joined from them. */
struct why {
    struct arena *arena;
    struct tally_why_part *parts;
    size_t parts_count;
    struct text text;
    bool out_of_memory;
};

static void add_part(struct why *why, struct tally_why_part part)
{
    if (part.text == NULL || part.detail == NULL || part.rule_name == NULL) {
        why->out_of_memory = true;
        return;
    }
    text_put(&why->text, "%s%s", why->parts_count == 0 ? "" : "; ", part.text);
    if (why->parts_count < WHY_PARTS_MAX &&
        ARENA_APPEND(why->arena, why->parts, why->parts_count, part) != TALLY_OK)
        why->out_of_memory = true;
}

/* Add a part that is about no rule of the policy, unless `text` is NULL. */
static void add_fact(struct why *why, const char *kind, const char *text)
{
    if (text == NULL) return;
    add_part(why, (struct tally_why_part){
                      .kind = kind, .text = text, .detail = "", .rule_name = ""});
}

/* `link` comes between the rule's name and the detail. */
static void add_of_rule(struct why *why, const char *kind, const struct policy_rule *rule,
                        uint32_t clause, const char *link, const char *detail)
{
    const struct tally_why_part part = {
        .kind = kind,
        .text = arena_printf(why->arena, "%s%s%s", rule->name, link, detail),
        .detail = arena_strdup(why->arena, detail),
        .rule_name = arena_strdup(why->arena, rule->name),
        .rule = rule->id,
        .clause = clause,
    };

    add_part(why, part);
}

/* Does the miss have a cause that the text of its clause does not tell? */
static bool has_cause(const struct policy_clause *clause, const struct policy_view *view,
                      const struct policy_miss *miss)
{
    if (clause->type == POLICY_CLAUSE_INPUT_EVIDENCE) return true;
    if (clause->type != POLICY_CLAUSE_EVIDENCE) return miss->lack == POLICY_LACK_LICENCE;
    for (uint32_t i = 0; i < view->results_count; i++) {
        const struct policy_result *result = &view->results[i];

        if (result->kind == clause->evidence.kind &&
            (result->of_other_model || result->of_copy ||
             !policy_test_data_accepted(clause->evidence.test_data, result)))
            return true;
    }
    return miss->result != NULL && (clause->evidence.thresholds.count > 0 ||
                                    miss->result->verdict == POLICY_VERDICT_INCONCLUSIVE);
}

/* Name the data for whose class a failed rule applies, or a needed PERMIT does not. */
static void add_classes(struct why *why, const struct decide_governed *governed,
                        const struct policy_decision *decision)
{
    const struct policy *policy = governed->policy;
    const struct policy_view *view = governed->view;
    char cause[POLICY_TEXT_SIZE];

    if (view->data_class == 0 && (view->unknown & FACT_DATA_CLASS) == 0) return;
    for (uint32_t i = 0; i < decision->failed_count; i++) {
        const struct policy_rule *rule = policy_rule_of(policy, decision->failed[i]);

        if (rule != NULL && rule->effect != POLICY_EFFECT_PERMIT && rule->match.classes != 0)
            add_of_rule(why, WHY_CLASS_APPLIES, rule, 0, " applies because ",
                        policy_text_class(rule, view, cause));
    }
    for (uint32_t i = 0; decision->permitted_by == 0 && i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];
        struct policy_rule for_any_class = *rule;

        for_any_class.match.classes = 0;
        if (rule->effect == POLICY_EFFECT_PERMIT && !policy_matches(policy, rule, view) &&
            policy_matches(policy, &for_any_class, view))
            add_of_rule(why, WHY_CLASS_EXCLUDES, rule, 0, " does not apply because ",
                        policy_text_class(rule, view, cause));
    }
}

/* Name the metrics, test data and licences that are refused, and what a permitting rule
 * lacks. */
static void add_causes(struct why *why, const struct decide_governed *governed)
{
    struct policy_misses *misses = arena_alloc(why->arena, sizeof *misses);
    struct policy_decision decision;
    char lack[POLICY_TEXT_SIZE];

    if (misses == NULL) {
        why->out_of_memory = true;
        return;
    }
    policy_decide(governed->policy, governed->view, &decision, misses);
    for (uint32_t i = 0; i < misses->count; i++) {
        const struct policy_miss *miss = &misses->items[i];
        const struct policy_rule *rule = &governed->policy->rules[miss->rule];
        const struct policy_clause *clause = &rule->clauses[miss->clause];

        if (rule->effect == POLICY_EFFECT_PERMIT)
            add_of_rule(why, WHY_PERMIT, rule, miss->clause, " would permit it with ",
                        policy_text_clause(governed->policy, clause, lack));
        if (policy_asks_authors(clause) && miss->lack == POLICY_LACK_FIELD)
            add_of_rule(why, WHY_LACK, rule, miss->clause, ": ", POLICY_AUTHORS_REMEDY);
        if (has_cause(clause, governed->view, miss))
            add_of_rule(why, WHY_LACK, rule, miss->clause, ": ",
                        policy_text_lack(clause, governed->view, miss, lack));
    }
    add_classes(why, governed, &decision);
}

static void add_lateness(struct why *why, const struct decide_late *late,
                         struct ledger_event_result *result)
{
    char text[LATE_TEXT_SIZE];

    if (late->mark.index == 0) return;
    const char *copy = arena_strdup(why->arena, late_text(late, text));

    if (copy == NULL) why->out_of_memory = true;
    add_fact(why, WHY_BUILT_IN, copy);
    result->late_claimed_time_ms = late->claimed_time_ms;
    result->late_restriction_time_ms = late->mark.time_ms;
    result->late_restriction_index = late->mark.index;
}

/* Set result->why and its parts to the causes that the failed rules report. */
static enum tally_err explain_denial(struct store *store, const struct govern *govern,
                                     const struct event *event, const struct facts *facts,
                                     struct ledger_event_result *result)
{
    const struct decide_governed *governed = &facts->facts.governed;
    const size_t count = result->failed_rules_count;
    const char *inputs = NULL;
    char joined[WHY_SIZE];
    struct why why = {.arena = govern->entries.arena,
                      .text = text_begin(joined, sizeof joined)};
    const enum tally_err err =
        remarks_name_inputs(store, govern, event, facts, result, &inputs);

    if (err != TALLY_OK) return err;
    add_fact(&why, WHY_BUILT_IN, inputs);
    add_fact(&why, facts->failure_of_emergency ? WHY_EMERGENCY : WHY_BUILT_IN,
             facts->failure_text);
    for (size_t i = 0; i < count; i++)
        add_fact(&why, WHY_BUILT_IN,
                 recipes_fault(&facts->facts.recipe, result->failed_rules[i]));
    add_lateness(&why, &facts->facts.late, result);
    if (count > 0 && result->failed_rules[count - 1] >= RULES_OF_POLICY &&
        governed->policy != NULL && governed->view != NULL)
        add_causes(&why, governed);
    /* A client may ask before it has added the other signers. */
    if (facts->recheck == RECHECK_MISSED) {
        result->miss = MISS_KIND_FAILURE;
        add_fact(&why, WHY_MISS, "if it is allowed, this result counts as a failed evaluation");
    }
    result->why = arena_strdup(why.arena, joined);
    result->why_parts = why.parts;
    result->why_parts_count = why.parts_count;
    return why.out_of_memory || result->why == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- the decision ---- */

/* Set result->miss and result->why if a threshold makes an allowed event a failure or a breach.
 * A report that was recorded before sets only `why`. */
static enum tally_err explain_allowed(const struct event *event, const struct facts *facts,
                                      struct arena *arena, struct ledger_event_result *result)
{
    const struct decide_governed *governed = &facts->facts.governed;
    char joined[WHY_SIZE], missed[THRESHOLD_TEXT_SIZE];
    struct text text = text_begin(joined, sizeof joined);
    struct threshold_miss miss;

    if (event->type == EVENT_EVALUATION_RECORDED && facts->recheck == RECHECK_MISSED) {
        result->miss = MISS_KIND_FAILURE;
        result->miss_of_approval = !facts->recheck_by_policy;
        text_put(&text, "this result %s, so the ledger counts it as a failed evaluation: %s",
                 result->miss_of_approval ? "misses a threshold of a current approval"
                                          : "misses a threshold of the policy",
                 facts->recheck_text);
    } else if (event->type == EVENT_EVALUATION_RECORDED &&
               !hash_is_zero(&facts->result.reuses)) {
        text_put(&text,
                 "this report was already recorded for %s, which behaves differently, so the "
                 "result gives a warning%s",
                 facts->report_of,
                 facts->result.may_coincide
                     ? "; to avoid that, add the version or the time to the file"
                     : " and does not count for a recipe");
    } else if (event->type == EVENT_MONITORING_REPORTED && governed->policy != NULL &&
               policy_monitor(governed->policy, governed->view, &miss) ==
                   POLICY_REPORT_BREACH) {
        result->miss = MISS_KIND_BREACH;
        text_put(&text, "the ledger counts this report as %s %s breach: %s",
                 event->monitoring.kind == POLICY_MONITORING_AVAILABILITY ? "an" : "a",
                 policy_word_text(POLICY_WORD_MONITORING, event->monitoring.kind),
                 threshold_miss_text(&miss, missed));
    }
    result->why = arena_strdup(arena, joined);
    return result->why == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err decide_now(struct store *store, struct govern *govern,
                                 const struct batch *batch, struct facts *facts,
                                 struct ledger_event_result *result,
                                 bool *ret_precondition_failure)
{
    struct arena *arena = govern->entries.arena;
    struct decide_verdict *verdict = arena_zalloc(arena, 1, sizeof *verdict);
    bool known = false;

    *ret_precondition_failure = false;
    if (verdict == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err =
        ledger_ingress(store, batch, arena, &known, result, govern->entries.diag);

    if (err != TALLY_OK || known) return err;
    err = govern_gather(govern, batch, batch->events, facts);
    if (err != TALLY_OK) return err;
    decide(&facts->facts, batch->events, verdict);
    *result = (struct ledger_event_result){.event_hash = batch->events->hash,
                                           .outcome = LEDGER_RECORDED,
                                           .time_ms = govern->time_ms,
                                           .allowed = verdict->allowed,
                                           .failed_rules = verdict->failed,
                                           .failed_rules_count = verdict->failed_count,
                                           .policy_version = govern->policy.version,
                                           .miss = MISS_KIND_NONE};
    err = verdict->allowed ? explain_allowed(batch->events, facts, arena, result)
                           : explain_denial(store, govern, batch->events, facts, result);
    if (err != TALLY_OK) return err;
    return precondition_failure_alone(&facts->facts, verdict, arena, ret_precondition_failure);
}

/* Apply the decision to an overlay, and find the remarks on an allowed event. */
static enum tally_err follow_decision(struct store *store, const struct applied *applied,
                                      const struct ledger_effects_options *options,
                                      struct govern *govern, const struct batch *batch,
                                      struct facts *facts, struct ledger_event_result *result)
{
    struct ledger_effects_options shared = {.decided = NULL};
    struct overlay own;

    if (options != NULL) shared = *options;
    if (shared.decided == NULL) shared.decided = &own;
    const enum tally_err err = overlay_of_decision(
        store, applied, govern, batch->events, result->allowed ? facts : NULL, shared.decided);

    /* After any other error, the remarks try again, and report it if it recurs. */
    if (err == TALLY_E_NO_MEMORY || !result->allowed) return err;
    return remarks_find(store, &shared, govern, batch, facts, result);
}

enum tally_err ledger_ask(struct store *store, struct bytes event, uint64_t time_ms,
                          const struct ledger_effects_options *options, struct arena *arena,
                          struct ledger_event_result *ret_result,
                          bool *ret_precondition_failure, struct tally_diag *diag)
{
    struct batch batch;
    enum tally_err err = ask_decode(store, event, arena, &batch, diag);

    for (int i = 0; i < TRIES && err == TALLY_OK; i++) {
        struct facts *facts = arena_zalloc(arena, 1, sizeof *facts);
        struct applied before = {0}, after = {0};
        struct govern govern;

        err = facts == NULL ? TALLY_E_NO_MEMORY : ledger_read_applied(store, &before, diag);
        if (err == TALLY_OK) err = govern_open(&govern);
        if (err != TALLY_OK) return err;
        govern.entries = entries_stored(store, arena, diag);
        govern.ledger_id = batch.events->ledger_id;
        govern.index = before.size;
        govern.time_ms = max_u64(time_ms, before.time_ms);
        enum tally_err result =
            decide_now(store, &govern, &batch, facts, ret_result, ret_precondition_failure);

        /* The decision may have seen only a part of a concurrent flush. Remarks take longer,
         * and tolerate one. So does a retraction, which reads every registration. */
        err = ledger_read_applied(store, &after, diag);
        const bool stable = err == TALLY_OK &&
                            (after.block == before.block ||
                             (result == TALLY_OK && event_retracts_registration(batch.events)));

        if (stable && result == TALLY_OK && ret_result->outcome == LEDGER_RECORDED)
            result =
                follow_decision(store, &before, options, &govern, &batch, facts, ret_result);
        govern_close(&govern);
        if (stable) return result;
    }
    if (err != TALLY_OK) return err;
    return fail(diag, TALLY_E_BUSY,
                "the ledger kept changing while the event was being evaluated; try again");
}
