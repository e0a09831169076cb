/* Makes the JSON of a statement. The lists of its appendix are written one row at a time, so
 * that the memory does not grow with them. */
#include <jansson.h>
#include <stdlib.h>

#include "auditor/log/source/source.h"
#include "auditor/report/statement/facts.h"
#include "auditor/report/statement/statement.h"
#include "auditor/status/gate_json.h"
#include "base/text/text.h"
#include "output/out.h"

static json_t *period_json(const struct period_facts *facts)
{
    const struct report *report = facts->report;
    const bool has_part = !facts->covers_nothing;

    return json_pack("{s:o, s:o, s:s?, s:b, s:o, s:o}", "from",
                     out_json_time_or_null(report->from_ms), "to",
                     report->has_to ? out_json_time(report->to_ms) : json_null(), "environment",
                     timeline_only_environment(report), "covered",
                     has_part && (facts->covers_end || !report->has_to), "covered_from",
                     out_json_time_or_null(has_part ? facts->start_ms : 0), "covered_until",
                     out_json_time_or_null(has_part ? facts->end_ms : 0));
}

static json_t *signers_json(const struct source *source)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < source->trust->witnesses_count; i++) {
        const struct trust_witness *witness = &source->trust->witnesses[i];

        if ((source->found.witnesses >> i & 1) == 0) continue;
        out_push_pack(list, "{s:s, s:b, s:o}", "name", witness->name, "member",
                      trust_is_member(source->trust, &witness->key), "time",
                      json_string(OUT_TIME_S(source->found.times_s[i])));
    }
    return list;
}

static json_t *checkpoint_json(const struct period_facts *facts)
{
    const struct report *report = facts->report;
    const struct source *source = report->source;
    const struct checkpoint *checkpoint = &report->checkpoint->checkpoint;
    char fingerprint[TRUST_FINGERPRINT_SIZE];
    json_t *object = json_pack(
        "{s:s%, s:o, s:o, s:o, s:o, s:o}", "origin", (const char *)checkpoint->origin.data,
        checkpoint->origin.size, "ledger_id", out_json_hash(facts->ledger_id.bytes), "size",
        out_json_number(checkpoint->size), "root", out_json_hash(checkpoint->root.bytes),
        "first_record", out_json_time(facts->genesis_ms), "newest_record",
        out_json_time(report->last_ms));

    if (source == NULL || source->trust == NULL) return object;
    return out_extended(object, json_pack("{s:o, s:s, s:b, s:b}", "signers",
                                          signers_json(source), "trust_fingerprint",
                                          trust_fingerprint(source->trust_text, fingerprint),
                                          "members_followed", source->followed, "saved_state",
                                          report->mirror != NULL));
}

static json_t *recoveries_with_losses(const struct period_facts *facts)
{
    json_t *list = recoveries_json(&facts->report->recoveries);

    for (size_t i = 0; i < json_array_size(list); i++)
        out_put(json_array_get(list, i), "concerns_period",
                json_boolean(facts_may_have_lost(facts, i)));
    return list;
}

static json_t *approvals_json(const struct approval_totals *totals)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:{s:o, s:o, s:o}, s:o, s:o}", "approvals",
                     out_json_number(totals->approvals), "renewals",
                     out_json_number(totals->renewals), "by_votes",
                     out_json_number(totals->by_votes), "by_recipe",
                     out_json_number(totals->by_recipe), "without_votes",
                     out_json_number(totals->without_votes), "separation", "yes",
                     out_json_number(totals->separation[SEPARATION_YES]), "no",
                     out_json_number(totals->separation[SEPARATION_NO]), "not_known",
                     out_json_number(totals->separation[SEPARATION_NOT_KNOWN]), "go_lives",
                     out_json_number(totals->go_lives), "live_versions",
                     out_json_number(totals->live_versions.map.count));
}

static json_t *totals_json(const struct period_facts *facts)
{
    json_t *totals = approvals_json(&facts->totals), *environments = json_object();
    json_t *rules = json_object();
    json_t *ledger = json_pack("{s:o, s:o}", "records", out_json_number(facts->report->inside),
                               "denied", out_json_number(facts->denied));

    MAP_EACH (&facts->by_environment, each)
        out_put(environments, map_key(each), approvals_json(each));
    for (size_t i = 0; i < EVENT_TOTALS; i++)
        out_put(ledger, event_totals[i].key, out_json_number(facts->events[i]));
    MAP_EACH (&facts->rules_applied, count)
        out_put(rules, map_key(count), out_json_number(*count));
    out_put(totals, "rules", rules);
    return out_extended(totals,
                        json_pack("{s:o, s:o, s:o, s:o}", "exceptions",
                                  out_json_number(facts->exceptions_count), "role_changes",
                                  out_json_number(facts->roles.changes_count), "environments",
                                  environments, "ledger", ledger));
}

static json_t *kinds_json(const struct kind_words *kinds, const uint64_t *counts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++)
        list =
            out_extended(list, json_pack("{s:s, s:s, s:s, s:o}", "kind", kinds[i].key, "title",
                                         kinds[i].title, "meaning", kinds[i].meaning, "count",
                                         out_json_number(counts[i])));
    return list;
}

static json_t *texts_json(struct row_texts texts)
{
    return out_json_texts(texts.items, texts.count);
}

static json_t *version_or_null(uint64_t version)
{
    return version == 0 ? json_null() : out_json_number(version);
}

static json_t *publication_json(const struct publication *one)
{
    return json_pack("{s:o, s:s, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}",
                     "version", out_json_number(one->version), "name", one->name, "digest",
                     out_json_hash(one->digest.bytes), "index", out_json_number(one->index),
                     "time", out_json_time(one->time_ms), "due", out_json_time(one->due_ms),
                     "signers", texts_json(one->signers), "replaced_by",
                     version_or_null(one->replaced_by), "compared_with",
                     version_or_null(one->compared_with), "added", texts_json(one->added),
                     "removed", texts_json(one->removed), "changed", texts_json(one->changed),
                     "settings", texts_json(one->settings));
}

static json_t *rule_json(const struct promotion_rule *rule)
{
    json_t *versions = json_array();

    for (size_t i = 0; i < rule->versions_count; i++)
        versions = out_extended(versions, out_json_number(rule->versions[i]));
    return json_pack("{s:s, s:s, s:s, s:o, s:b, s:o}", "name", rule->name, "effect",
                     policy_word_text(POLICY_WORD_EFFECT, rule->effect), "applies_to",
                     rule->applies_to, "clauses", texts_json(rule->clauses), "asks_consent",
                     rule->asks_consent, "versions", versions);
}

static json_t *policy_json(const struct policy_times *policies)
{
    json_t *times = json_array(), *rules = json_array(), *changes = json_array();
    json_t *roles = json_array();

    for (const struct policy_time *one = policies->times;
         one < policies->times + policies->times_count; one++)
        times = out_extended(times, json_pack("{s:o, s:s?, s:o, s:o, s:b}", "version",
                                              version_or_null(one->version), "name", one->name,
                                              "from", out_json_time(one->from_ms), "until",
                                              out_json_time(one->until_ms), "after_compromise",
                                              one->after_compromise));
    for (size_t i = 0; i < policies->rules_count; i++)
        rules = out_extended(rules, rule_json(&policies->rules[i]));
    for (size_t i = 0; i < policies->publications_count; i++)
        if (policy_times_concerns(policies, &policies->publications[i]))
            changes = out_extended(changes, publication_json(&policies->publications[i]));
    MAP_EACH (&policies->roles, role) roles = out_extended(roles, json_string(map_key(role)));
    return json_pack("{s:o, s:o, s:o, s:o}", "in_force", times, "rules", rules,
                     "approving_roles", roles, "changes", changes);
}

json_t *statement_json(struct report *report)
{
    const struct period_facts *facts = report->state;
    size_t limits_count = 0;

    while (statement_limits[limits_count] != NULL) limits_count++;
    return json_pack(
        "{s:s, s:b, s:o, s:o, s:o, s:b, s:o, s:o, s:o, s:o, s:s, s:o, s:o}", "report",
        report->kind->command, "ok", true, "period", period_json(facts), "checkpoint",
        checkpoint_json(facts), "recoveries", recoveries_with_losses(facts), "documents",
        report->documents.exists, "totals", totals_json(facts), "exceptions",
        kinds_json(exception_kinds, facts->exception_counts, EXCEPTION_KINDS), "unknowns",
        kinds_json(unknown_kinds, facts->unknown_counts, UNKNOWN_KINDS), "gates",
        gate_json(facts->gates, true), "gates_caveat", GATE_COVERAGE_CAVEAT, "policy",
        policy_json(&facts->policies), "not_proven",
        out_json_texts(statement_limits, limits_count));
}

/* ---- the appendix ---- */

struct list {
    const struct period_facts *facts;
    FILE *to;
    struct region *region;
    const struct row_layout *layout;
    size_t count;
};

static void begin_list(struct list *list, const char *key, const struct row_layout *layout)
{
    (void)fprintf(list->to, "%s\n    \"%s\": [", list->layout == NULL ? "" : "],", key);
    list->layout = layout;
    list->count = 0;
}

static void put_row(struct list *list, const void *members)
{
    const struct row row = statement_row(list->facts, list->layout, members, list->region);
    json_t *object = allocated(row_json(&row));
    char *text = allocated(json_dumps(object, 0));

    (void)fputs(list->count++ == 0 ? "\n      " : ",\n      ", list->to);
    out_json_text(list->to, text);
    free(text);
    json_decref(object);
    region_reset(list->region);
}

static enum tally_err put_approval(void *list, const struct register_row *row)
{
    put_row(list, row);
    return TALLY_OK;
}

/* Leaves out the line that closes the object. */
static void put_members(FILE *to, json_t *object)
{
    char *text = allocated(json_dumps(object, JSON_INDENT(2))), *line = text;

    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        if (line != text) (void)fputc('\n', to);
        out_json_text(to, line);
    }
    free(text);
    json_decref(object);
}

enum tally_err statement_write_json(struct period_facts *facts, FILE *to)
{
    struct list list = {.facts = facts, .to = to, .region = region_open()};
    const struct role_times *roles = &facts->roles;

    put_members(to, allocated(statement_json(facts->report)));
    (void)fputs(",\n  \"appendix\": {", to);
    begin_list(&list, "exceptions", &exception_layout);
    for (size_t i = 0; i < facts->exceptions_count; i++) put_row(&list, &facts->exceptions[i]);
    begin_list(&list, "register", &register_layout);
    const enum tally_err err = register_each_row(facts->collector, put_approval, &list);

    begin_list(&list, "go_lives", &go_live_layout);
    for (size_t i = 0; i < facts->go_lives_count; i++) put_row(&list, &facts->go_lives[i]);
    begin_list(&list, "approvers", &role_time_layout);
    for (size_t i = 0; i < roles->times_count; i++) put_row(&list, &roles->times[i]);
    begin_list(&list, "role_changes", &role_change_layout);
    for (size_t i = 0; i < roles->changes_count; i++) put_row(&list, &roles->changes[i]);
    if (err == TALLY_OK) (void)fputs("]\n  }\n}\n", to);
    region_close(list.region);
    return err;
}
