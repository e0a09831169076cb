#include "auditor/explain/policy_lines.h"

#include <jansson.h>
#include <string.h>

#include "auditor/explain/policy_json.h"
#include "auditor/explain/policy_source.h"
#include "base/count.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "governance/policy/policy_text.h"
#include "output/out.h"
#include "program/region.h"

enum {
    LINE_SIZE_MAX = 900, /* in bytes; a line also fits in a note */
    LISTED_MAX = 6,      /* the text of a clause has at least so many of its items */
};

struct page {
    json_t *lines;
    struct region *region;
};
#define SAY(page, ...)                                                                         \
    policy_lines_add((page)->lines, region_printf((page)->region, __VA_ARGS__))

void policy_lines_add(json_t *lines, const char *text)
{
    const char *indent = "";

    for (size_t left = strlen(text); left > 0; indent = "    ") {
        size_t size = min_u64(left, LINE_SIZE_MAX);

        /* Only raw bytes in hexadecimal go so far without a space. */
        while (size < left && size > LINE_SIZE_MAX / 2 && text[size - 1] != ' ') size--;
        out_push(lines, allocated(json_sprintf("%s%.*s", indent, (int)size, text)));
        text += size;
        left -= size;
    }
}

/* Joins the strings of `items` that `but` lacks. `but` may be NULL. */
static const char *joined(struct page *page, const json_t *items, const json_t *but)
{
    const char *text = "";

    JSON_EACH (items, item)
        if (!out_has(but, item))
            text = region_printf(page->region, "%s%s%s", text, text[0] == '\0' ? "" : ", ",
                                 json_string_value(item));
    return text;
}

/* ---- whole rules ---- */

bool policy_lines_abbreviates(const json_t *clause)
{
    return out_true_in(clause, "truncated") ||
           json_array_size(json_object_get(clause, "items")) > LISTED_MAX;
}

static const char *clause_text(struct page *page, const struct policy *policy,
                               const struct policy_clause *clause, const json_t *described)
{
    return policy_lines_abbreviates(described)
               ? policy_source_clause(policy, clause, page->region)
               : out_text_in(described, "text");
}

static const struct policy_rule *rule_of(const struct policy *policy, const json_t *described)
{
    return policy_rule_of(policy, (uint32_t)out_number_in(described, "id"));
}

static void say_rules(struct page *page, const char *heading, const struct policy *policy,
                      const json_t *rules)
{
    JSON_EACH (rules, rule) {
        const char *match = "", *key;
        json_t *names;

        json_object_foreach(json_object_get(rule, "match"), key, names)
        {
            if (json_array_size(names) > 0)
                match =
                    region_printf(page->region, "%s%s %s %s", match,
                                  match[0] == '\0' ? "" : ";", key, joined(page, names, NULL));
        }
        SAY(page, "%s %s (%lld): %s, for%s", heading, out_text_in(rule, "name"),
            out_number_in(rule, "id"), out_text_in(rule, "effect"),
            match[0] == '\0' ? " every event" : match);
        JSON_EACH (json_object_get(rule, "clauses"), clause)
            SAY(page, "  %s",
                clause_text(page, policy, &rule_of(policy, rule)->clauses[clause_at], clause));
    }
}

json_t *policy_lines_whole(const struct policy *policy)
{
    json_auto_t *described = allocated(policy_json(policy));
    struct page page = {allocated(json_array()), region_open()};
    const char *key;
    json_t *value;

    json_object_foreach(described, key, value)
    {
        if (text_same(key, "rules"))
            say_rules(&page, "Rule", policy, value);
        else if (json_is_string(value))
            SAY(&page, "Setting %s: %s", key, json_string_value(value));
        else if (json_array_size(value) > 0)
            SAY(&page, "Setting %s: %s", key, joined(&page, value, NULL));
    }
    region_close(page.region);
    return page.lines;
}

/* ---- changed values ---- */

static const char *additions_and_removals(struct page *page, const json_t *before,
                                          const json_t *after)
{
    const char *added = joined(page, after, before), *removed = joined(page, before, after);

    return region_printf(page->region, "%s%s%s%s%s", added[0] == '\0' ? "" : "adds ", added,
                         added[0] == '\0' || removed[0] == '\0' ? "" : "; ",
                         removed[0] == '\0' ? "" : "removes ", removed);
}

/* The values are two strings or two lists. `empty` is the meaning of an empty list. */
static void say_value(struct page *page, const char *place, const json_t *before,
                      const json_t *after, const char *empty)
{
    if (json_equal(before, after)) return;
    if (json_is_string(before))
        SAY(page, "%s %s -> %s", place, json_string_value(before), json_string_value(after));
    else if (json_array_size(before) == 0)
        SAY(page, "%s %s -> %s", place, empty, joined(page, after, NULL));
    else if (json_array_size(after) == 0)
        SAY(page, "%s %s -> %s", place, joined(page, before, NULL), empty);
    else
        SAY(page, "%s %s", place, additions_and_removals(page, before, after));
}

/* Returns "a wait of 1d -> 12h after the request" if the texts differ in one word that is a
 * number or a duration in both, and otherwise NULL. */
static const char *changed_number(struct page *page, const char *before, const char *after)
{
    size_t start = 0;

    for (size_t i = 0; before[i] == after[i] && before[i] != '\0'; i++)
        if (before[i] == ' ') start = i + 1;
    const char *old = before + start, *now = after + start;
    const size_t old_size = strcspn(old, " ,"), size = strcspn(now, " ,");
    static const char numeric[] = "0123456789.-+edhms";

    if (text_same(before, after) || !text_same(old + old_size, now + size) ||
        strspn(old, numeric) != old_size || strspn(now, numeric) != size ||
        strspn(old, "0123456789-") == 0 || strspn(now, "0123456789-") == 0)
        return NULL;
    return region_printf(page->region, "%.*s -> %s", (int)(start + old_size), before, now);
}

/* ---- changed clauses ---- */

/* One side of a pair of rules, at one of its changed clauses. */
struct side {
    const struct policy *policy;
    const json_t *rule;
    size_t count;                       /* of the clauses that were passed */
    const struct policy_clause *clause; /* NULL after the last */
    const json_t *described;
};

static void next_changed(struct side *side)
{
    do side->described = json_array_get(json_object_get(side->rule, "clauses"), side->count++);
    while (side->described != NULL && !out_true_in(side->described, "changed"));
    side->clause = side->described == NULL
                       ? NULL
                       : &rule_of(side->policy, side->rule)->clauses[side->count - 1];
}

static struct thresholds *thresholds_of(struct policy_clause *clause)
{
    if (clause->type == POLICY_CLAUSE_EVIDENCE) return &clause->evidence.thresholds;
    return clause->type == POLICY_CLAUSE_MONITOR ? &clause->monitor.thresholds : NULL;
}

/* Returns the words of the clause without its items. */
static const char *frame_of(struct page *page, const struct side *side)
{
    struct policy_clause bare = *side->clause;

    if (thresholds_of(&bare) != NULL) thresholds_of(&bare)->count = 0;
    if (bare.type == POLICY_CLAUSE_FIELD) bare.field.texts_count = 0;
    if (bare.type == POLICY_CLAUSE_LICENCES)
        bare.licences.base.count = bare.licences.data.count = 0;
    return policy_text_clause_exact(side->policy, &bare,
                                    region_alloc(page->region, POLICY_TEXT_EXACT_SIZE),
                                    POLICY_TEXT_EXACT_SIZE);
}

/* The metric "acc for eu" reads like the group eu of the metric acc, and the value "a, b" like
 * two values. */
static bool is_ambiguous(const struct side *side)
{
    struct policy_clause clause = *side->clause;
    const struct thresholds *thresholds = thresholds_of(&clause);

    for (uint32_t i = 0; thresholds != NULL && i < thresholds->count; i++)
        if (strchr(thresholds->items[i].name, ' ') != NULL) return true;
    for (uint32_t i = 0; clause.type == POLICY_CLAUSE_FIELD && i < clause.field.texts_count;
         i++)
        if (strchr(clause.field.texts[i], ',') != NULL) return true;
    return false;
}

static void say_clause(struct page *page, const char *name, const char *verb,
                       const struct side *side, bool raw)
{
    SAY(page, "Rule %s %s: %s", name, verb,
        raw || is_ambiguous(side)
            ? policy_source_clause(side->policy, side->clause, page->region)
            : clause_text(page, side->policy, side->clause, side->described));
}

/* Does another clause of the rule ask for the same kind of evidence and the same suite? */
static bool has_twin(const struct side *side)
{
    const struct policy_rule *rule = rule_of(side->policy, side->rule);
    const struct policy_evidence_need *need = &side->clause->evidence;

    for (const struct policy_clause *at = rule->clauses;
         at < rule->clauses + rule->clauses_count; at++)
        if (at != side->clause && at->type == POLICY_CLAUSE_EVIDENCE &&
            at->evidence.kind == need->kind && text_same(at->evidence.suite, need->suite))
            return true;
    return false;
}

/* An item alone does not identify its clause if the rule has several. */
static const char *place_of(struct page *page, const struct side *side)
{
    const struct policy_clause *clause = side->clause;

    if (json_array_size(json_object_get(side->rule, "clauses")) == 1) return "";
    if (clause->type != POLICY_CLAUSE_EVIDENCE)
        return region_printf(page->region, " (clause %zu)", side->count);
    const char *suite = clause->evidence.suite;

    return region_printf(
        page->region, " (%s evidence%s%s%s)",
        policy_word_text(POLICY_WORD_EVIDENCE, clause->evidence.kind),
        suite[0] == '\0' ? "" : ", suite ", suite,
        has_twin(side) ? region_printf(page->region, ", clause %zu", side->count) : "");
}

/* Says how the items of two clauses differ, which are equal in all else. */
static void say_items(struct page *page, const char *name, const struct side *old,
                      const struct side *now)
{
    json_auto_t *removed = allocated(json_array());
    json_auto_t *added = allocated(json_copy(json_object_get(now->described, "changed_items")));
    const bool are_limits = now->clause->type == POLICY_CLAUSE_EVIDENCE ||
                            now->clause->type == POLICY_CLAUSE_MONITOR;

    JSON_EACH (json_object_get(old->described, "changed_items"), item) {
        const char *change = NULL;

        for (size_t i = 0; are_limits && change == NULL && i < json_array_size(added); i++) {
            change = changed_number(page, json_string_value(item),
                                    json_string_value(json_array_get(added, i)));
            if (change != NULL) (void)json_array_remove(added, i);
        }
        if (change == NULL)
            out_push(removed, json_incref(item));
        else
            SAY(page, "Rule %s: %s%s", name, change, place_of(page, now));
    }
    if (json_array_size(removed) + json_array_size(added) == 0) return;
    SAY(page, "Rule %s: %s", name, additions_and_removals(page, removed, added));
    SAY(page, "  The clause is now: %s", out_text_in(now->described, "text"));
}

/* Returns false, and says nothing, unless only items or one number differ. */
static bool say_briefly(struct page *page, const char *name, const struct side *old,
                        const struct side *now)
{
    if (old->clause->type != now->clause->type || is_ambiguous(old) || is_ambiguous(now))
        return false;
    if (!json_equal(json_object_get(old->described, "items"),
                    json_object_get(now->described, "items"))) {
        if (!text_same(frame_of(page, old), frame_of(page, now))) return false;
        say_items(page, name, old, now);
        return true;
    }
    const char *change = changed_number(page, out_text_in(old->described, "text"),
                                        out_text_in(now->described, "text"));

    if (change != NULL) SAY(page, "Rule %s: %s", name, change);
    return change != NULL;
}

static void say_clauses(struct page *page, const char *name, struct side old, struct side now)
{
    for (;;) {
        next_changed(&old);
        next_changed(&now);
        if (old.clause == NULL && now.clause == NULL) return;
        const bool paired = old.clause != NULL && now.clause != NULL;
        const bool read_alike = paired && out_same(old.described, now.described, "text");

        if (paired && say_briefly(page, name, &old, &now)) continue;
        if (old.clause != NULL) say_clause(page, name, "loses", &old, read_alike);
        if (now.clause != NULL) say_clause(page, name, "gains", &now, read_alike);
    }
}

/* ---- changed policies ---- */

static void say_pair(struct page *page, const struct side *old, const struct side *now)
{
    static const char *const keys[] = {"name", "effect"};
    const char *name = out_text_in(now->rule, "name"), *key;
    const size_t count = json_array_size(page->lines);
    json_t *names;

    for (size_t i = 0; i < COUNT(keys); i++)
        say_value(page, region_printf(page->region, "Rule %s: %s", name, keys[i]),
                  json_object_get(old->rule, keys[i]), json_object_get(now->rule, keys[i]), "");
    json_object_foreach(json_object_get(now->rule, "match"), key, names)
    {
        say_value(page, region_printf(page->region, "Rule %s, %s:", name, key),
                  json_object_get(json_object_get(old->rule, "match"), key), names, "(any)");
    }
    say_clauses(page, name, *old, *now);
    if (json_array_size(page->lines) == count)
        SAY(page, "Rule %s: only the order of its clauses differs", name);
}

static const char *grace_text(struct page *page, const struct policy *policy)
{
    return policy->keep_withdrawn_ms == 0
               ? "(default)"
               : region_strdup(page->region, DURATION_TEXT(policy->keep_withdrawn_ms));
}

json_t *policy_lines_changes(const struct policy *before, const struct policy *after)
{
    json_auto_t *changes = allocated(policy_changes_json(before, after));
    const json_t *settings = json_object_get(changes, "settings");
    struct page page = {allocated(json_array()), region_open()};

    JSON_EACH (settings, one)
        say_value(&page, region_printf(page.region, "Setting %s:", out_text_in(one, "setting")),
                  json_object_get(one, "before"), json_object_get(one, "after"), "(none)");
    /* Stating the default changes the digest, which ends the open requests. */
    if (before->keep_withdrawn_ms != after->keep_withdrawn_ms &&
        out_find(settings, "setting", "keep_withdrawn") == NULL)
        SAY(&page, "Setting keep_withdrawn: %s -> %s, which is the same period",
            grace_text(&page, before), grace_text(&page, after));
    JSON_EACH (json_object_get(changes, "changed"), pair)
        say_pair(&page,
                 &(struct side){.policy = before, .rule = json_object_get(pair, "before")},
                 &(struct side){.policy = after, .rule = json_object_get(pair, "after")});
    say_rules(&page, "Removed rule", before, json_object_get(changes, "removed"));
    say_rules(&page, "New rule", after, json_object_get(changes, "added"));
    region_close(page.region);
    return page.lines;
}
