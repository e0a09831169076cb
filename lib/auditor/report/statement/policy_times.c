/* The state gives the version at the start of the period, and the records give the changes. */
#include "auditor/report/statement/policy_times.h"

#include <string.h>

#include "auditor/report/statement/phrases.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "governance/authority/in_force.h"
#include "governance/policy/policy_summary.h"
#include "governance/policy/policy_text.h"
#include "governance/state/registration.h"

/* ---- a rule in words ---- */

static struct row_texts words_of(struct region *region, enum policy_word kind, uint32_t bits)
{
    struct row_texts words = {.count = 0};

    for (uint32_t i = 0; i < 32; i++)
        if ((bits >> i & 1) != 0)
            REGION_APPEND(region, words.items, words.count, policy_word_text(kind, i));
    return words;
}

static struct row_texts names_of(struct region *region, const char *const *all, uint32_t count,
                                 uint64_t bits)
{
    struct row_texts names = {.count = 0};

    for (uint32_t i = 0; i < count; i++)
        if ((bits >> i & 1) != 0) REGION_APPEND(region, names.items, names.count, all[i]);
    return names;
}

static const char *applies_to(struct region *region, const struct policy *policy,
                              const struct policy_match *match)
{
    const uint32_t tiers =
        match->tier_max == 0 ? 0 : (2u << match->tier_max) - (1u << match->tier_min);
    const struct {
        const char *before, *after;
        struct row_texts words;
    } facts[] = {
        {"", "",
         names_of(region, policy->environments, policy->environments_count,
                  match->environments)},
        {"", " risk", words_of(region, POLICY_WORD_TIER, tiers)},
        {"", "", names_of(region, match->subjects, match->subjects_count, UINT64_MAX)},
        {"kind ", "", words_of(region, POLICY_WORD_KIND, match->kinds)},
        {"", " data", words_of(region, POLICY_WORD_CLASS, match->classes)},
        {"promoted by a ", "", words_of(region, POLICY_WORD_ACTOR, match->actors)},
    };
    struct row_texts parts = {.count = 0};

    for (size_t i = 0; i < COUNT(facts); i++)
        if (facts[i].words.count > 0)
            REGION_APPEND(region, parts.items, parts.count,
                          region_printf(region, "%s%s%s", facts[i].before,
                                        phrase_join(region, &facts[i].words, " or "),
                                        facts[i].after));
    return parts.count == 0 ? "every promotion" : phrase_join(region, &parts, ", ");
}

static struct row_texts clauses_of(struct region *region, const struct policy *policy,
                                   const struct policy_rule *rule)
{
    struct row_texts clauses = {.count = 0};
    char text[POLICY_TEXT_SIZE];

    for (uint32_t i = 0; i < rule->clauses_count; i++)
        REGION_APPEND(
            region, clauses.items, clauses.count,
            region_strdup(region, policy_text_clause(policy, &rule->clauses[i], text)));
    return clauses;
}

static const char *consent_of(struct region *region, const struct policy *policy,
                              const struct policy_rule *rule)
{
    struct row_texts parts = {.count = 0};
    char text[POLICY_TEXT_SIZE];

    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        const struct policy_clause *clause = &rule->clauses[i];
        const char *part = NULL;

        if (clause->type == POLICY_CLAUSE_APPROVALS)
            part = region_printf(region, "%u vote%s %s", clause->approvals.count,
                                 clause->approvals.count == 1 ? "" : "s",
                                 policy_text_approvers(policy, &clause->approvals, text));
        if (clause->type == POLICY_CLAUSE_RECIPE)
            part = region_strdup(region, policy_text_clause(policy, clause, text));
        if (part != NULL) REGION_APPEND(region, parts.items, parts.count, part);
    }
    return parts.count == 0 ? NULL : phrase_join(region, &parts, "; and ");
}

static const char *all_words(struct region *region, const struct policy *policy,
                             const struct policy_rule *rule)
{
    const struct row_texts clauses = clauses_of(region, policy, rule);

    return region_printf(region, "%s\n%d\n%s\n%s", rule->name, (int)rule->effect,
                         applies_to(region, policy, &rule->match),
                         phrase_join(region, &clauses, "\n"));
}

/* ---- what a publication changed ---- */

static bool are_same_names(const char *const *a, uint32_t a_count, const char *const *b,
                           uint32_t b_count)
{
    for (uint32_t i = 0; i < a_count && i < b_count; i++)
        if (!text_same(a[i], b[i])) return false;
    return a_count == b_count;
}

/* Encodes a rule without its sets of roles and environments, whose bits depend on the policy's
 * lists. The words state those sets, but abbreviate long lists of thresholds and licences. */
static struct bytes encode_details(struct region *region, const struct policy_rule *rule)
{
    struct policy_clause clauses[POLICY_CLAUSES_MAX];
    struct policy_rule bare = *rule;

    bare.match.environments = 0;
    bare.clauses = clauses;
    for (uint32_t i = 0; i < rule->clauses_count; i++) {
        clauses[i] = rule->clauses[i];
        if (clauses[i].type == POLICY_CLAUSE_ACTOR_ROLE) clauses[i].actor_roles = 0;
        if (clauses[i].type == POLICY_CLAUSE_APPROVALS) clauses[i].approvals.roles = 0;
        if (clauses[i].type == POLICY_CLAUSE_RECIPE) clauses[i].recipe.roles = 0;
        if (clauses[i].type == POLICY_CLAUSE_EVIDENCE) clauses[i].evidence.by_roles = 0;
        if (clauses[i].type == POLICY_CLAUSE_INPUT_EVIDENCE)
            clauses[i].input_evidence.by_roles = 0;
    }
    const struct bytes encoded = policy_encode(
        &(struct policy){.name = "", .rules_count = 1, .rules = &bare}, region_arena(region));

    ALLOCATED(encoded.data != NULL);
    return encoded;
}

static struct row_texts conditions_of(struct region *region, const struct policy *policy,
                                      const struct policy_rule *rule)
{
    struct row_texts all = clauses_of(region, policy, rule);

    REGION_APPEND(region, all.items, all.count,
                  region_printf(region, "the effect to %s, for %s",
                                policy_word_text(POLICY_WORD_EFFECT, rule->effect),
                                applies_to(region, policy, &rule->match)));
    return all;
}

/* A rule can have the same clause twice, so each is paired only once. */
static void add_details(struct region *region, const char *name, struct row_texts before,
                        struct row_texts after, struct row_texts *to)
{
    for (size_t i = 0; i < before.count; i++) {
        size_t k = 0;

        while (k < after.count && !text_same(before.items[i], after.items[k])) k++;
        if (k < after.count)
            after.items[k] = "";
        else
            REGION_APPEND(region, to->items, to->count,
                          region_printf(region, "%s no longer has: %s", name, before.items[i]));
    }
    for (size_t k = 0; k < after.count; k++)
        if (after.items[k][0] != '\0')
            REGION_APPEND(region, to->items, to->count,
                          region_printf(region, "%s now has: %s", name, after.items[k]));
}

static void compare(struct region *region, const struct policy *before, struct publication *to)
{
    const struct policy *after = &to->policy;
    struct region *scratch = region_open();

    for (uint32_t i = 0; i < after->rules_count; i++) {
        const struct policy_rule *rule = &after->rules[i];
        const struct policy_rule *old = policy_rule_of(before, rule->id);

        region_reset(scratch);
        if (old == NULL) {
            REGION_APPEND(region, to->added.items, to->added.count, rule->name);
        } else if (!text_same(all_words(scratch, before, old),
                              all_words(scratch, after, rule)) ||
                   !bytes_equal(encode_details(scratch, old), encode_details(scratch, rule))) {
            REGION_APPEND(region, to->changed.items, to->changed.count, rule->name);
            add_details(region, rule->name, conditions_of(scratch, before, old),
                        conditions_of(scratch, after, rule), &to->details);
        }
    }
    region_close(scratch);
    for (uint32_t i = 0; i < before->rules_count; i++)
        if (policy_rule_of(after, before->rules[i].id) == NULL)
            REGION_APPEND(region, to->removed.items, to->removed.count, before->rules[i].name);
    const struct {
        const char *name;
        bool is_same;
    } settings[] = {
        {"name", text_same(before->name, after->name)},
        {"roles",
         are_same_names(before->roles, before->roles_count, after->roles, after->roles_count)},
        {"environments", are_same_names(before->environments, before->environments_count,
                                        after->environments, after->environments_count)},
        {"keep_withdrawn", before->keep_withdrawn_ms == after->keep_withdrawn_ms},
    };

    for (size_t i = 0; i < COUNT(settings); i++)
        if (!settings[i].is_same)
            REGION_APPEND(region, to->settings.items, to->settings.count, settings[i].name);
}

/* ---- the times ---- */

static struct publication *publication_of(const struct policy_times *times, uint64_t version)
{
    return version == 0 || version > times->publications_count
               ? NULL
               : &times->publications[version - 1];
}

/* Does nothing before the period. */
static void put_in_force(struct policy_times *times, uint64_t version, uint64_t time_ms,
                         bool after_compromise)
{
    if (times->times_count == 0) return;
    struct policy_time *last = &times->times[times->times_count - 1];

    if (last->version == version) return;
    last->until_ms = time_ms;
    REGION_APPEND(times->report->region, times->times, times->times_count,
                  (struct policy_time){.version = version,
                                       .from_ms = time_ms,
                                       .after_compromise = after_compromise});
}

static void advance(struct policy_times *times, uint64_t time_ms)
{
    const struct publication *pending = publication_of(times, times->pending);

    if (pending == NULL || pending->due_ms > time_ms) return;
    if (report_inside(times->report, pending->due_ms))
        put_in_force(times, pending->version, pending->due_ms, false);
    times->pending = 0;
}

static struct row_texts signers_of(struct report *report, const struct event *event)
{
    struct row_texts signers = {.count = 0};

    for (uint32_t i = 0; i < event->signers_count; i++) {
        const struct tally_hash *key = &event->signers[i].key_id;
        const char *owner = report_key_owner(report, key);

        if (owner == NULL) owner = region_printf(report->region, "key %s", OUT_HEX(key->bytes));
        if (!text_among(owner, signers.items, signers.count))
            REGION_APPEND(report->region, signers.items, signers.count, owner);
    }
    return signers;
}

static enum tally_err publish(struct policy_times *times, const struct replay_item *item,
                              struct bytes encoded, uint64_t delay_ms)
{
    struct report *report = times->report;
    struct publication *replaced = publication_of(times, times->pending);
    struct publication one = {.version = times->publications_count + 1,
                              .index = item->record.index,
                              .time_ms = item->record.time_ms,
                              .due_ms = item->record.time_ms + delay_ms,
                              .signers = signers_of(report, &item->event),
                              .compared_with = item->record.event.decision.policy_version};
    const enum tally_err err = policy_decode(region_copy(report->region, encoded),
                                             report->arena, &one.policy, &report->refusal);

    if (err != TALLY_OK) return err;
    one.name = one.policy.name;
    policy_digest(encoded, &one.digest);
    if (replaced != NULL) replaced->replaced_by = one.version;
    if (publication_of(times, one.compared_with) == NULL)
        one.compared_with = 0;
    else
        compare(report->region, &publication_of(times, one.compared_with)->policy, &one);
    REGION_APPEND(report->region, times->publications, times->publications_count, one);
    times->pending = one.version;
    return TALLY_OK;
}

const enum event_type policy_times_types[] = {EVENT_LEDGER_GENESIS, EVENT_POLICY_PUBLISHED,
                                              EVENT_ENVIRONMENT_REGISTERED,
                                              EVENT_CORRECTION_RECORDED, 0};

static void learn_kind(struct policy_times *times, const struct event *event)
{
    if (!text_same(event->subject, times->report->scopes[REPORT_ENVIRONMENT].subject)) return;
    if (event->type == EVENT_ENVIRONMENT_REGISTERED)
        times->environment_kinds |= 1u << event->environment_registered.kind % 32;
    if (event->type == EVENT_CORRECTION_RECORDED && event->correction_recorded.kind != 0)
        times->environment_kinds |= 1u << event->correction_recorded.kind % 32;
}

enum tally_err policy_times_add(struct policy_times *times, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const uint64_t time_ms = item->record.time_ms;
    const uint64_t decided_by = item->record.event.decision.policy_version;

    advance(times, time_ms);
    learn_kind(times, event);
    /* The genesis and a recovery name no version. */
    if (decided_by != 0 && report_inside(times->report, time_ms))
        put_in_force(times, decided_by, time_ms, true);
    if (event->type == EVENT_LEDGER_GENESIS && event->genesis.policy.size > 0)
        return publish(times, item, event->genesis.policy, 0);
    if (event->type != EVENT_POLICY_PUBLISHED) return TALLY_OK;
    return publish(times, item, event->policy_published.policy,
                   event->policy_published.delay_ms);
}

enum tally_err policy_times_begin(struct policy_times *times, uint64_t from_ms)
{
    struct policy_time first = {.from_ms = from_ms};
    const enum tally_err err =
        in_force_version(report_entries(times->report), from_ms, &first.version);

    advance(times, from_ms);
    REGION_APPEND(times->report->region, times->times, times->times_count, first);
    return err;
}

bool policy_times_concerns(const struct policy_times *times, const struct publication *one)
{
    return report_inside(times->report, one->time_ms) ||
           (one->replaced_by == 0 && one->due_ms <= times->report->last_ms &&
            report_inside(times->report, one->due_ms));
}

/* ---- the rules of those times ---- */

/* A rule that names a kind of environment matches every environment of that kind. */
static bool can_apply(const struct policy_times *times, const struct policy *policy,
                      const struct policy_rule *rule)
{
    const char *only = timeline_only_environment(times->report);

    if (!policy_names_event(&rule->match, policy_event_of(EVENT_STAGE_TRANSITIONED)))
        return false;
    if (only == NULL || rule->match.environments == 0) return true;
    uint64_t named = policy_environment_bit(policy, only);

    for (uint8_t kind = 0; kind < 32; kind++)
        if ((times->environment_kinds >> kind & 1) != 0)
            named |= policy_environment_bit(policy, environment_kind_word(kind));
    return (rule->match.environments & named) != 0;
}

static void add_role(struct policy_times *times, const struct policy_time *time,
                     const char *role, bool is_for_people)
{
    struct region *region = times->report->region;
    const bool is_last = time == &times->times[times->times_count - 1];

    (void)text_set_add(region, &times->roles, role);
    REGION_APPEND(region, times->counted, times->counted_count,
                  (struct counted_role){role, is_for_people, time->from_ms,
                                        is_last ? UINT64_MAX : time->until_ms});
}

static void add_roles(struct policy_times *times, const struct policy_time *time,
                      const struct policy *policy)
{
    uint64_t of_people = 0, of_anybody = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!can_apply(times, policy, rule)) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type == POLICY_CLAUSE_RECIPE) of_people |= clause->recipe.roles;
            if (clause->type != POLICY_CLAUSE_APPROVALS) continue;
            of_people |= clause->approvals.roles;
            if (!clause->approvals.human_only) of_anybody |= clause->approvals.roles;
        }
    }
    for (uint32_t i = 0; i < policy->roles_count; i++)
        if ((of_people >> i & 1) != 0)
            add_role(times, time, policy->roles[i], (of_anybody >> i & 1) == 0);
}

typedef MAP_OF(size_t) rule_positions; /* by all_words(); the position plus 1 */

static void add_rules(struct policy_times *times, const struct publication *one,
                      rule_positions *positions)
{
    struct region *region = times->report->region;
    const struct policy *policy = &one->policy;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!can_apply(times, policy, rule)) continue;
        size_t *position = REGION_MAP_PUT(region, positions, all_words(region, policy, rule));

        if (*position == 0) {
            REGION_APPEND(
                region, times->rules, times->rules_count,
                (struct promotion_rule){.name = rule->name,
                                        .effect = rule->effect,
                                        .applies_to = applies_to(region, policy, &rule->match),
                                        .clauses = clauses_of(region, policy, rule),
                                        .asks_consent = policy_asks_consent(rule),
                                        .consent = consent_of(region, policy, rule)});
            *position = times->rules_count;
        }
        struct promotion_rule *known = &times->rules[*position - 1];

        REGION_APPEND(region, known->versions, known->versions_count, one->version);
    }
}

void policy_times_end(struct policy_times *times, uint64_t from_ms, uint64_t until_ms)
{
    struct region *region = times->report->region;
    bool *was_in_force = region_zalloc(region, times->publications_count + 1, sizeof(bool));
    rule_positions positions = {0};

    advance(times, times->report->last_ms);
    if (from_ms > until_ms) times->times_count = 0;
    for (size_t i = 0; i < times->times_count; i++) {
        struct policy_time *time = &times->times[i];
        const struct publication *one = publication_of(times, time->version);

        if (i + 1 == times->times_count) time->until_ms = until_ms;
        time->name = one == NULL ? NULL : one->name;
        was_in_force[one == NULL ? 0 : time->version] = true;
        if (one == NULL)
            add_role(times, time, "approver", false);
        else
            add_roles(times, time, &one->policy);
    }
    for (size_t version = 0; version <= times->publications_count; version++) {
        if (!was_in_force[version]) continue;
        times->versions_count++;
        if (version != 0) add_rules(times, publication_of(times, version), &positions);
    }
}
