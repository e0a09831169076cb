/* Tells a person why an event is denied, then what to do, and then which rules failed.
 *
 * Several rules often fail for one cause, and the dry run may state it again. Each cause
 * is printed once, in its most specific words. The last line names every failed rule. */
#include <jansson.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/denial.h"
#include "auditor/status/denial_account.h"
#include "auditor/status/registered_names.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "crypto/hash.h"
#include "formats/event/fact_kinds.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/subjects.h"
#include "output/out.h"

/* ---- the account ---- */

static void add_sentence(struct region *region, struct sentences *list, const char *text)
{
    if (text == NULL || text[0] == '\0') return;
    for (size_t i = 0; i < list->count; i++)
        if (strstr(list->items[i], text) != NULL) return;
    REGION_APPEND(region, list->items, list->count, region_strdup(region, text));
}

void denial_add(struct denial_account *account, const char *reason, const char *remedy)
{
    add_sentence(account->region, &account->reasons, reason);
    add_sentence(account->region, &account->remedies, remedy);
}

bool denial_fails(const struct denial_account *account, uint16_t id)
{
    for (size_t i = 0; i < account->outcome->failed_rules_count; i++)
        if (account->outcome->failed_rules[i] == id) return true;
    return false;
}

/* ---- the facts of the dry run ---- */

static bool has_part(const struct denial_account *account, const char *kind)
{
    for (size_t i = 0; i < account->why.count; i++)
        if (text_same(account->why.parts[i].kind, kind)) return true;
    return false;
}

static bool is_built_in(const struct tally_why_part *part)
{
    return text_same(part->kind, WHY_BUILT_IN) || text_same(part->kind, WHY_EMERGENCY);
}

/* Returns the facts behind the built-in rules as one sentence, or "". */
static const char *built_in_facts(const struct denial_account *account)
{
    const char *all = "";

    for (size_t i = 0; i < account->why.count; i++)
        if (is_built_in(&account->why.parts[i]))
            all = region_printf(account->region, "%s%s%s", all, all[0] == '\0' ? "" : "; ",
                                account->why.parts[i].text);
    return all;
}

/* The lack of an author is worded as a remedy, which the clause has too. */
static bool is_remedy(const struct denial_account *account, const struct tally_why_part *part)
{
    const struct policy_rule *rule = policy_rule_of(&account->policy, part->rule);

    return text_same(part->kind, WHY_LACK) && rule != NULL &&
           part->clause < rule->clauses_count &&
           policy_asks_authors(&rule->clauses[part->clause]);
}

/* Adds a part about the policy, unless a reason states its fact already. */
static void add_part(struct denial_account *account, const struct tally_why_part *part)
{
    if (is_built_in(part)) return;
    if (account->policy.rules_count == 0) { /* no other reason describes the policy's rules */
        denial_add(account, part->text, NULL);
        return;
    }
    if (text_same(part->kind, WHY_PERMIT) || is_remedy(account, part)) return;
    if (text_same(part->kind, WHY_CLASS_APPLIES) && account->has_told_class) return;
    denial_add(account, text_same(part->kind, WHY_LACK) ? part->detail : part->text, NULL);
}

/* Returns the failed rule whose general text the facts replace, or 0 if that is not certain. */
static uint16_t rule_of_facts(const struct denial_account *account, const char *facts)
{
    static const uint16_t with_facts[] = {
        RULE_BYTES_FAILED,  RULE_INPUT_WITHDRAWN,   RULE_DATASET_UNKNOWN, RULE_RECIPE_SCOPE,
        RULE_RECIPE_ORIGIN, RULE_RECIPE_RESULTS,    RULE_RECIPE_HISTORY,  RULE_RECIPE_INVALID,
        RULE_RECIPE_OVER,   RULE_RECIPE_UNAPPROVED, RULE_LATE_EVENT};
    uint16_t found = 0;

    if (facts[0] == '\0' || has_part(account, WHY_EMERGENCY)) return 0;
    for (size_t i = 0; i < COUNT(with_facts); i++) {
        if (!denial_fails(account, with_facts[i])) continue;
        if (found != 0) return 0;
        found = with_facts[i];
    }
    return found;
}

/* ---- built-in rules ---- */

/* The table of rules defines each rule for every event and feature level, and --json repeats
 * it. These rows word the frequent denials for one event. NULL keeps the table's text. */
static const struct wording {
    uint16_t id;
    const char *reason, *remedy;
} wordings[] = {
    {RULE_ROLE_MISSING, "{actor} has no role that allows {type} for {subject}",
     "ask an admin for 'tally role grant'; 'tally whoami' shows your roles, and 'tally events' "
     "what each allows"},
    {RULE_ROLE_EXPIRED, "the role that allowed {actor} to do this has expired", NULL},
    {RULE_SUBJECT_EXISTS, "{subject} is already registered", NULL},
    {RULE_ROLE_UNKNOWN, "the role is neither built in nor defined by the policy",
     "choose admin, author, evaluator, approver, deployer, auditor or a role of the policy"},
    {RULE_QUORUM, "this change needs the signatures of enough people to publish a policy",
     NULL},
    {RULE_TWO_PERSONS, "two people must sign {type} of {subject}",
     "add the signature of a second person with a role for it with --with=NAME"},
    {RULE_RESPONSIBILITY,
     "{actor} is not a person, and no person has taken responsibility for this event", NULL},
    {RULE_SUSPENDED, "{actors} is suspended", NULL},
    {RULE_SUSPENDED_ALREADY, "{subject} is already suspended", "nothing more is needed"},
    {RULE_BYTES_REVOKED, NULL,
     "replace the weights or, for an application, its prompts; two people can override a "
     "mistaken revocation with 'tally "
     "override'"},
    {RULE_BYTES_QUARANTINED, NULL,
     "when the cause is resolved, end each quarantine with 'tally release' or 'tally dataset "
     "release'"},
    {RULE_LOCK_OUT, "the remaining policy administrators could not publish the next policy",
     NULL},
    {RULE_HELD, "a legal hold covers {subject}", NULL},
    {RULE_RETAINED, "a retention period covers {subject}", NULL},
    {RULES_OF_POLICY, "no rule of the policy permits {type} of {subject}{where} by {actor}",
     NULL},
};

/* Replaces the first `mark` in a text, which may be NULL. */
static const char *replace(struct region *region, const char *text, const char *mark,
                           const char *value)
{
    const char *at = text == NULL ? NULL : strstr(text, mark);

    return at == NULL ? text
                      : region_printf(region, "%.*s%s%s", (int)(at - text), text, value,
                                      at + strlen(mark));
}

static const char *fill(const struct denial_account *account, const char *text)
{
    struct region *region = account->region;
    const struct event *event = account->event;
    const char *actors = account->actor, *where = "";

    if (text_or_null(event->on_behalf_of) != NULL)
        actors =
            region_printf(region, "%s or %s", actors, text_last_segment(event->on_behalf_of));
    if (text_or_null(event->environment) != NULL)
        where = region_printf(region, " in %s", event->environment);
    text = replace(region, text, "{actor}", account->actor);
    text = replace(region, text, "{actors}", actors);
    text = replace(region, text, "{subject}", account->subject);
    text = replace(region, text, "{type}", event_type_name(event->type));
    text = replace(region, text, "{where}", where);
    return replace(region, text, "--subject=SUBJECT",
                   region_printf(region, "--subject=%s", event->subject));
}

/* If the rule misses a subject whose name looks mistyped, the remedy suggests another. */
static const char *with_suggestion(const struct denial_account *account, uint16_t id,
                                   const char *remedy)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    if (remedy == NULL || !text_ends(rule_name(id), "_absent") ||
        !subject_of_rule(account->event, id, subject))
        return remedy;
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);
    struct likeness likeness = {.typed = text_last_segment(subject)};

    if (registered_names_offer(account->cluster, kind, &likeness) != TALLY_OK ||
        likeness.exists)
        return remedy;
    if (likeness.nearest[0] != '\0')
        return region_printf(account->region, "did you mean the %.*s '%s'? If not, %s",
                             (int)strcspn(subject, "/"), subject, likeness.nearest, remedy);
    if (kind != SUBJECT_ENVIRONMENT || likeness.count == 0) return remedy;
    return region_printf(account->region, "choose an environment such as %s, or %s",
                         likeness.listed, remedy);
}

/* The rules deny an alias in an unknown environment only as unapproved. */
static bool is_environment_unknown(const struct denial_account *account)
{
    struct likeness likeness = {.typed = text_or_null(account->event->environment)};

    return likeness.typed != NULL &&
           registered_names_offer(account->cluster, SUBJECT_ENVIRONMENT, &likeness) ==
               TALLY_OK &&
           !likeness.exists;
}

/* `facts` replaces the reason unless it is NULL. */
static void explain_builtin(struct denial_account *account, uint16_t id, const char *facts)
{
    char text[POLICY_TEXT_SIZE];
    const char *reason = denial_rule_text(account->event, id, text);
    const char *remedy = rule_info(id)->remedy;

    for (size_t i = 0; i < COUNT(wordings); i++) {
        if (wordings[i].id != id) continue;
        if (wordings[i].reason != NULL) reason = wordings[i].reason;
        if (wordings[i].remedy != NULL) remedy = wordings[i].remedy;
    }
    /* Somebody who wants to stop an artifact must not be advised to release it. */
    if ((id == RULE_BYTES_REVOKED || id == RULE_BYTES_QUARANTINED) &&
        event_is_stop(account->event))
        remedy = "run 'tally status' to see whether the earlier finding stops everything that "
                 "you meant to stop; a further one needs feature level 9, or level 6 if it "
                 "stops more";
    /* A revocation also applies to a new version with the same artifact. */
    if (id == RULE_VERSION_ENDED && denial_fails(account, RULE_BYTES_REVOKED)) remedy = NULL;
    denial_add(account, facts != NULL ? facts : fill(account, reason),
               with_suggestion(account, id, fill(account, remedy)));
    json_t *details = denial_rule_details(account->cluster, account->event, id);

    JSON_EACH (details, item) denial_add(account, json_string_value(item), NULL);
    json_decref(details);
}

/* A policy fails as a mere consequence of an inactive actor or an unknown environment. */
static bool is_policy_moot(const struct denial_account *account)
{
    return denial_fails(account, RULE_SUSPENDED) || denial_fails(account, RULE_UNCONFIRMED) ||
           denial_fails(account, RULE_ENVIRONMENT_ABSENT);
}

static bool is_told_otherwise(const struct denial_account *account, uint16_t id)
{
    if (policy_rule_of(&account->policy, id) != NULL) return true;
    if (account->is_overtaken && denial_fails_latecomer(NULL, id)) return true;
    if (id == RULE_POLICY_LOCK_OUT)
        return denial_fails(account, RULE_POLICY_ADMINS) || denial_needs_several(account);
    if (is_policy_moot(account)) return id >= RULES_OF_POLICY || id == RULE_VOTE_VOID;
    return (id == RULE_QUORUM || id == RULE_TWO_PERSONS) && denial_needs_several(account);
}

static void explain(struct denial_account *account)
{
    const char *facts = built_in_facts(account);
    const uint16_t replaced = rule_of_facts(account, facts);

    if (replaced == 0) denial_add(account, facts, NULL);
    for (size_t i = 0; i < account->outcome->failed_rules_count; i++) {
        const uint16_t id = account->outcome->failed_rules[i];

        if (is_told_otherwise(account, id)) continue;
        if (id == RULE_VOTE_VOID)
            denial_explain_vote(account);
        else if (id == RULE_NOT_APPROVED && is_environment_unknown(account))
            explain_builtin(account, RULE_ENVIRONMENT_ABSENT, NULL);
        else
            explain_builtin(account, id, id == replaced ? facts : NULL);
    }
    if (is_policy_moot(account)) return;
    denial_explain_policy(account);
    for (size_t i = 0; i < account->why.count; i++) add_part(account, &account->why.parts[i]);
}

/* ---- reading and printing ---- */

static void read_request(struct denial_account *account, const struct tally_hash *policy_digest)
{
    const struct event *event = account->event;
    const struct tally_approvals_query query = {
        .version = event->subject, .environment = text_or_null(event->environment)};
    const struct tally_approvals_result *result = NULL;

    if (event->type != EVENT_STAGE_TRANSITIONED && event->type != EVENT_APPROVAL_GRANTED)
        return;
    if (account->outcome->repeated) return; /* the present does not explain an old decision */
    if (account->cluster.calls->approvals(account->cluster.client, &query, &result, NULL) !=
        TALLY_OK)
        return;
    account->approvals = result;
    for (size_t i = 0; i < result->approvals_count; i++) {
        if (memcmp(result->approvals[i].request, event->transition.request.bytes,
                   TALLY_HASH_BYTES) != 0)
            continue;
        account->request = &result->approvals[i];
        if (hash_equal(policy_digest, (const void *)result->policy_digest))
            account->demand_facts = result->demand_facts[i];
    }
}

static void read_policy(struct denial_account *account)
{
    const struct tally_outcome *outcome = account->outcome;
    bool is_needed = denial_fails(account, RULE_VOTE_VOID);
    struct history_policy found;

    for (size_t i = 0; i < outcome->failed_rules_count; i++)
        if (outcome->failed_rules[i] >= RULES_OF_POLICY) is_needed = true;
    if (!is_needed) return;
    if (history_policy(account->cluster, outcome->policy_version, region_arena(account->region),
                       &found, NULL) != TALLY_OK ||
        !found.is_any)
        return;
    account->policy = found.policy;
    read_request(account, &found.digest);
}

static void print_rules(struct output *output, const struct denial_account *account)
{
    const struct tally_outcome *outcome = account->outcome;
    char line[OUTPUT_MESSAGE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (size_t i = 0; i < outcome->failed_rules_count; i++) {
        const uint16_t id = outcome->failed_rules[i];
        const struct policy_rule *rule = policy_rule_of(&account->policy, id);

        text_put(&text, "%s%s (%u)", i == 0 ? "" : ", ",
                 rule == NULL ? rule_name(id) : rule->name, id);
    }
    if (outcome->index > 0 && account->policy.rules_count > 0)
        text_put(&text, "; 'tally policy explain --index=%llu' explains the recorded denial",
                 (unsigned long long)outcome->index);
    else if (outcome->index > 0)
        text_put(&text, "; the denial is record %llu", (unsigned long long)outcome->index);
    output_note(output, "failed rules: %s", line);
}

static struct denial_account account_of(struct tally_client *client,
                                        const struct denial *denial, struct region *region)
{
    const struct event *event = denial->event;
    const char *overtaken =
        denial_overtaken(client, region_arena(region), event, denial->outcome);
    struct denial_account account = {
        .cluster = cluster_of(client),
        .region = region,
        .event = event,
        .outcome = denial->outcome,
        .why = denial->why,
        .actor = text_last_segment(out_actor(event->actor)),
        .subject = event->subject,
        .is_overtaken = overtaken != NULL,
    };

    if (event_subject_kind(event->subject, NULL) == SUBJECT_VERSION)
        account.subject = region_printf(region, "%.*s%s", CATALOG_SHORT(event->subject));
    read_policy(&account);
    explain(&account);
    denial_add(&account, overtaken, NULL);
    if (denial->remedy != NULL && overtaken == NULL) {
        account.remedies = (struct sentences){.count = 0};
        denial_add(&account, NULL, denial->remedy);
    }
    if (account.remedies.count == 0 && overtaken == NULL)
        denial_add(&account, NULL,
                   fill(&account, "check your input against the history, which 'tally log "
                                  "--subject=SUBJECT' shows"));
    if (account.approvals != NULL) account.cluster.calls->free_result(account.approvals);
    account.approvals = NULL;
    account.request = NULL;
    account.demand_facts = NULL;
    return account;
}

struct denial_words denial_words(struct tally_client *client, const struct denial *denial,
                                 struct region *region)
{
    struct region *scratch = region_open(); /* a caller can keep the words of many denials */
    const struct denial_account account = account_of(client, denial, scratch);
    struct denial_words words = {.reasons.count = 0};

    for (size_t i = 0; i < account.reasons.count; i++)
        add_sentence(region, &words.reasons, account.reasons.items[i]);
    for (size_t i = 0; i < account.remedies.count; i++)
        add_sentence(region, &words.remedies, account.remedies.items[i]);
    region_close(scratch);
    return words;
}

void denial_tell(struct output *output, struct tally_client *client,
                 const struct denial *denial)
{
    struct region *region = region_open();
    const struct denial_account account = account_of(client, denial, region);

    (void)fflush(output->out);
    for (size_t i = 0; i < account.reasons.count; i++)
        output_note(output, "%s: %s", i == 0 ? "denied" : "also", account.reasons.items[i]);
    for (size_t i = 0; i < account.remedies.count; i++)
        output_note(output, "next: %s", account.remedies.items[i]);
    /* A version that is already approved lacks nothing that a rule's name would explain. */
    const bool is_only_late = account.is_overtaken && account.reasons.count == 1;

    if (!is_only_late || denial->outcome->index > 0 || output->verbose)
        print_rules(output, &account);
    region_close(region);
}
