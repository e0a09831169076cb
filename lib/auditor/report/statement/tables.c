/* The first line of a cell has what a reader looks for, and the later lines have details. */
#include "auditor/report/statement/tables.h"

#include <stdlib.h>
#include <string.h>

#include "auditor/report/statement/gates.h"
#include "auditor/report/statement/statement.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "ledger/views/service_words.h"

enum { NAMES_MAX = 6, LIST_MAX = 24, REASON_MAX = 240 };

static const char *lines(struct writer *writer, const char *first, const char *second)
{
    return phrase_add(writer, first, "\n", second);
}

static const char *labelled(struct writer *writer, const char *label, const char *text)
{
    return text_or_null(text) == NULL ? NULL : PHRASE(writer, "%s%s", label, text);
}

static const char *when(struct writer *writer, uint64_t time_ms, struct optional_number index)
{
    return lines(writer, phrase_time(writer, time_ms),
                 index.present ? PHRASE(writer, "record %llu", (unsigned long long)index.value)
                               : NULL);
}

static const char *artifact_name(struct writer *writer, const char *version,
                                 const struct tally_hash *root)
{
    return version != NULL ? phrase_short(writer, version)
                           : PHRASE(writer, "artifact %.16s", OUT_HEX(root->bytes));
}

static void note_rest(struct writer *writer, size_t count, size_t max, const char *appendix)
{
    if (count <= max) return;
    sheet_put(&writer->sheet, SHEET_NOTE, "This table has %zu of %s rows; %s has all.", max,
              phrase_number(writer, count), appendix);
}

/* ---- exceptions ---- */

static void put_exception(struct writer *writer, const struct exception *one)
{
    char duration[SERVICE_TEXT_SIZE];
    const char *what = phrase_short(writer, one->brief != NULL ? one->brief : one->what);
    const char *time = when(writer, one->time_ms, one->index);
    const char *unnamed =
        one->kind == OVERRIDE_RECORDED ? "a base or a data set" : "no known version";

    if (exception_is_service(one)) {
        time = lines(
            writer,
            phrase_add(writer, phrase_time(writer, one->time_ms), " ",
                       one->time_ms == writer->facts->report->from_ms ? "or earlier" : NULL),
            phrase_add(
                writer,
                labelled(writer, "for ", service_duration_text(one->duration_ms, duration)),
                ", ", one->lasting));
        if (one->is_only_observed)
            what = lines(writer, what, "It was not recorded as deployed then.");
        what = lines(writer, what,
                     one->observed.text == NULL
                         ? "Gates report nothing about an alias."
                         : PHRASE(writer, "In this time it was %s.",
                                  phrase_short(writer, one->observed.text)));
    }
    SHEET_ROW(&writer->sheet, SHEET_PLAIN, exception_kinds[one->kind].title, time,
              lines(writer, one->subject == NULL ? unnamed : phrase_short(writer, one->subject),
                    phrase_add(writer, one->environment, ", ", one->place)),
              what);
}

/* By kind, with the longest first. The order is total. */
static int compare_exceptions(const void *one, const void *other)
{
    const struct exception *a = one, *b = other;

    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    if (a->duration_ms != b->duration_ms) return a->duration_ms > b->duration_ms ? -1 : 1;
    if (a->time_ms != b->time_ms) return a->time_ms < b->time_ms ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

void tables_exceptions(struct writer *writer, size_t max)
{
    static const struct sheet_column columns[] = {{"Exception", 16, false},
                                                  {"When", 22, false},
                                                  {"About", 19, false},
                                                  {"What the log says", 43, false},
                                                  {0}};
    const struct period_facts *facts = writer->facts;
    struct region *region = region_open();
    struct exception *sorted = region_zalloc(region, facts->exceptions_count, sizeof *sorted);
    text_set shown = {0};

    memcpy(sorted, facts->exceptions, facts->exceptions_count * sizeof *sorted);
    qsort(sorted, facts->exceptions_count, sizeof *sorted, compare_exceptions);
    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < facts->exceptions_count; i++)
        if (facts->exceptions_count <= max ||
            text_set_add(region, &shown,
                         phrase_append(region, sorted[i].key, " ", sorted[i].reason)))
            put_exception(writer, &sorted[i]);
    region_close(region);
    sheet_table_end(&writer->sheet);
}

/* ---- the register ---- */

static const char *people_cell(struct writer *writer, const struct register_row *row)
{
    const char *text = phrase_list(writer, row->authors, LIST_MAX);

    text = lines(
        writer, text[0] == '\0' ? "none recorded" : text,
        labelled(writer, "requested by ", phrase_list(writer, row->requesters, LIST_MAX)));
    if (row->reason != NULL)
        return lines(writer, text, phrase_quote(writer, row->reason, REASON_MAX));
    return lines(writer, text, row->reason_state == NULL ? NULL : "reason not available");
}

static const char *approvers_cell(struct writer *writer, const struct register_row *row)
{
    const char *text = phrase_list(writer, row->approvers, LIST_MAX);

    text = lines(writer, text[0] == '\0' ? "no vote" : text,
                 labelled(writer, "through ", row->recipe));
    return lines(
        writer, text,
        labelled(writer, "promoted by ", phrase_list(writer, row->promoters, LIST_MAX)));
}

static const char *rule_cell(struct writer *writer, const struct register_row *row)
{
    const char *policy = row->policy.present ? PHRASE(writer, "policy %llu",
                                                      (unsigned long long)row->policy.value)
                                             : NULL;

    return lines(writer, row->rule,
                 phrase_add(writer, policy, "; ",
                            PHRASE(writer, "%s counted",
                                   phrase_count(writer, row->results.count, "result"))));
}

/* Describes the end of a service that no record has ended. */
static const char *open_end(struct writer *writer, struct observed_last last)
{
    const bool is_overdue = observed_is_overdue(last, writer->facts->report->last_ms);

    return phrase_add(writer, is_overdue ? "not known" : "still at the end of the log",
                      "; last confirmed at ",
                      last.confirmed_ms == 0 ? NULL : phrase_time(writer, last.confirmed_ms));
}

static const char *service_cell(struct writer *writer, const struct register_row *row)
{
    if (row->served_at.count == 0) return "none recorded";
    const bool lasts = row->served_until_ms == 0;
    const bool is_silent =
        observed_is_overdue(row->served_last, writer->facts->report->last_ms);

    return lines(writer, phrase_list(writer, row->served_at, NAMES_MAX),
                 PHRASE(writer, "from %s\n%s%s", phrase_time(writer, row->served_from_ms),
                        !lasts      ? "until "
                        : is_silent ? "its end is "
                                    : "",
                        lasts ? open_end(writer, row->served_last)
                              : phrase_time(writer, row->served_until_ms)));
}

static const char *end_cell(struct writer *writer, const struct register_row *row)
{
    const char *text = row->end == REGISTER_NOT_ENDED
                           ? "not ended"
                           : phrase_short(writer, row->why != NULL ? row->why : row->ended);

    return lines(writer, text, row->ended_ms == 0 ? NULL : phrase_time(writer, row->ended_ms));
}

static const char *version_cell(struct writer *writer, const struct register_row *row)
{
    static const char *const words[REGISTER_EXCEPTIONS] = {
        [EXCEPTION_EMERGENCY] = "emergency",
        [EXCEPTION_OVERRIDE] = "override",
        [EXCEPTION_NO_APPROVAL] = "served unapproved",
        [EXCEPTION_COMPROMISED_KEY] = "compromised key",
        [EXCEPTION_NOT_ALLOWED] = "served while stopped"};
    const char *exceptions = "";

    for (int i = 0; i < REGISTER_EXCEPTIONS; i++)
        if ((row->exception_set >> i & 1) != 0)
            exceptions = phrase_add(writer, exceptions, ", ", words[i]);
    return lines(writer,
                 PHRASE(writer, "%s\n%s%s", phrase_short(writer, row->version),
                        row->environment, row->kind == REGISTER_RENEWAL ? ", renewal" : ""),
                 labelled(writer, "Exceptions: ", exceptions));
}

static enum tally_err put_approval(void *context, const struct register_row *row)
{
    struct writer *writer = context;
    const bool is_marked = row->exception_set != 0 || row->separation == SEPARATION_NO;

    if (!register_is_approval(row)) return TALLY_OK;
    SHEET_ROW(&writer->sheet, is_marked ? SHEET_MARKED : SHEET_PLAIN, version_cell(writer, row),
              when(writer, row->time_ms, row->index), people_cell(writer, row),
              approvers_cell(writer, row),
              lines(writer, separation_words[row->separation],
                    phrase_short(writer, row->separation_why)),
              rule_cell(writer, row), service_cell(writer, row), end_cell(writer, row));
    return TALLY_OK;
}

static enum tally_err put_register(struct writer *writer)
{
    static const struct sheet_column columns[] = {
        {"Version", 12, false},   {"Approved", 9, false},      {"Authors", 14, false},
        {"Approvers", 13, false}, {"They differed", 9, false}, {"Rule", 13, false},
        {"Service", 15, false},   {"End", 15, false},          {0}};

    sheet_put(&writer->sheet, SHEET_NOTE,
              "Each approval is followed to the end of the log, so its service, end and "
              "exceptions can lie after the period. A version in bold has an exception. Its "
              "authors include those of its source versions, and its service includes the time "
              "in which it was only observed. The "
              "file " STATEMENT_APPROVALS " also has each result that counted, each rule that "
              "applied, each period of service, each exception and the whole reason.");
    sheet_table(&writer->sheet, columns);
    const enum tally_err err =
        register_each_row(writer->facts->collector, put_approval, writer);

    sheet_table_end(&writer->sheet);
    return err;
}

/* ---- what went live ---- */

void tables_go_lives(struct writer *writer)
{
    static const struct sheet_column columns[] = {{"Version", 20, false},
                                                  {"Went live", 22, false},
                                                  {"Where", 28, false},
                                                  {"Recorded as live until", 30, false},
                                                  {0}};
    const struct period_facts *facts = writer->facts;

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < facts->go_lives_count; i++) {
        const struct go_live *one = &facts->go_lives[i];
        const struct observed_last last = {one->confirmed_ms, one->overdue_since_ms};
        const char *way = text_same(one->how, "rollback")      ? "by a rollback"
                          : text_same(one->how, "observation") ? "(only observed)"
                                                               : NULL;

        SHEET_ROW(&writer->sheet, one->has_exception ? SHEET_MARKED : SHEET_PLAIN,
                  phrase_add(writer, artifact_name(writer, one->version, &one->manifest_root),
                             " ", way),
                  phrase_time(writer, one->time_ms),
                  lines(writer, phrase_add(writer, one->environment, ", ", one->place),
                        one->has_exception
                            ? "It has an exception here; see " APPENDIX_EXCEPTIONS "."
                            : NULL),
                  one->until_ms == 0 ? open_end(writer, last)
                                     : phrase_add(writer, phrase_time(writer, one->until_ms),
                                                  ", ", phrase_short(writer, one->why)));
    }
    sheet_table_end(&writer->sheet);
}

/* ---- the policy ---- */

const char *tables_policy_name(struct writer *writer, const struct policy_time *time)
{
    if (time->version == 0) return "no policy";
    return PHRASE(writer, "policy %llu (named %s)", (unsigned long long)time->version,
                  time->name);
}

void tables_policy_times(struct writer *writer, size_t max)
{
    static const struct sheet_column columns[] = {
        {"In force", 46, false}, {"From", 27, false}, {"Until", 27, false}, {0}};
    const struct policy_times *policies = &writer->facts->policies;

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < policies->times_count && i < max; i++) {
        const struct policy_time *time = &policies->times[i];

        SHEET_ROW(&writer->sheet, SHEET_PLAIN,
                  lines(writer, tables_policy_name(writer, time),
                        time->after_compromise
                            ? "It came into force because of a key compromise, by this time at "
                              "the latest."
                            : NULL),
                  phrase_time(writer, time->from_ms), phrase_time(writer, time->until_ms));
    }
    sheet_table_end(&writer->sheet);
    note_rest(writer, policies->times_count, max, APPENDIX_RULES);
}

static const char *rule_versions(struct writer *writer, const struct promotion_rule *rule)
{
    const char *text = "";

    if (rule->versions_count == writer->facts->policies.versions_count) return "throughout";
    for (size_t i = 0, last; i < rule->versions_count; i = last + 1) {
        for (last = i; last + 1 < rule->versions_count &&
                       rule->versions[last + 1] == rule->versions[last] + 1;)
            last++;
        text = phrase_add(writer, text, ", ",
                          PHRASE(writer, "%llu", (unsigned long long)rule->versions[i]));
        if (last > i)
            text = PHRASE(writer, "%s to %llu", text, (unsigned long long)rule->versions[last]);
    }
    return PHRASE(writer, "%s %s", rule->versions_count == 1 ? "policy" : "policies", text);
}

size_t tables_count_consent_rules(const struct period_facts *facts)
{
    size_t count = 0;

    for (size_t i = 0; i < facts->policies.rules_count; i++)
        count += facts->policies.rules[i].asks_consent;
    return count;
}

void tables_consent_rules(struct writer *writer, size_t max)
{
    static const struct sheet_column columns[] = {
        {"A promotion for", 38, false}, {"Needed", 48, false}, {"In force", 14, false}, {0}};
    const struct policy_times *policies = &writer->facts->policies;
    size_t count = 0;

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < policies->rules_count; i++) {
        const struct promotion_rule *rule = &policies->rules[i];

        if (!rule->asks_consent || count++ >= max) continue;
        SHEET_ROW(&writer->sheet, SHEET_PLAIN,
                  PHRASE(writer, "%s\n(%s)", rule->applies_to, rule->name),
                  lines(writer, rule->consent,
                        rule->effect == POLICY_EFFECT_PERMIT
                            ? "This is one way to be permitted; another rule may offer another."
                            : NULL),
                  rule_versions(writer, rule));
    }
    sheet_table_end(&writer->sheet);
    note_rest(writer, count, max, APPENDIX_RULES);
}

static void put_rules(struct writer *writer)
{
    static const struct sheet_column columns[] = {
        {"Rule", 21, false},       {"For", 17, false},      {"Effect", 9, false},
        {"Conditions", 43, false}, {"In force", 10, false}, {0}};
    const struct policy_times *policies = &writer->facts->policies;

    sheet_put(&writer->sheet, SHEET_NOTE,
              "A promotion was allowed if it met the conditions of every matching rule that "
              "requires, of at least one that permits, and of none that forbids. The ledger's "
              "built-in rules applied too. A rule that names an environment also matches every "
              "environment of that kind.");
    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < policies->rules_count; i++) {
        const struct promotion_rule *rule = &policies->rules[i];
        const char *clauses = "";

        for (size_t k = 0; k < rule->clauses.count; k++)
            clauses = phrase_add(writer, clauses, "; and ", rule->clauses.items[k]);
        SHEET_ROW(&writer->sheet, SHEET_PLAIN, rule->name, rule->applies_to,
                  PHRASE(writer, "%ss", policy_word_text(POLICY_WORD_EFFECT, rule->effect)),
                  clauses[0] == '\0' ? "none" : clauses, rule_versions(writer, rule));
    }
    sheet_table_end(&writer->sheet);
}

static const char *changes_cell(struct writer *writer, const struct publication *one,
                                size_t max)
{
    const struct {
        const char *label;
        struct row_texts names;
    } parts[] = {{"added ", one->added},
                 {"removed ", one->removed},
                 {"changed ", one->changed},
                 {"changed the policy's ", one->settings}};
    const char *text = "";

    if (one->compared_with == 0) return "no policy was in force before";
    for (size_t i = 0; i < COUNT(parts); i++)
        text = phrase_add(
            writer, text, "; ",
            labelled(writer, parts[i].label, phrase_list(writer, parts[i].names, max)));
    if (max == SIZE_MAX)
        text = lines(writer, text, phrase_join(writer->sheet.region, &one->details, "\n"));
    else if (one->details.count > 0)
        text = PHRASE(writer, "%s (details in " APPENDIX_CHANGES ")", text);
    return lines(
        writer, text[0] == '\0' ? "nothing" : text,
        PHRASE(writer, "compared with policy %llu", (unsigned long long)one->compared_with));
}

static const char *due_text(struct writer *writer, const struct publication *one)
{
    if (one->replaced_by != 0)
        return PHRASE(writer, "replaced by policy %llu before it was due",
                      (unsigned long long)one->replaced_by);
    return one->due_ms == one->time_ms
               ? NULL
               : labelled(writer, "due on ", phrase_time(writer, one->due_ms));
}

size_t tables_count_publications(const struct period_facts *facts)
{
    size_t count = 0;

    for (size_t i = 0; i < facts->policies.publications_count; i++)
        count += policy_times_concerns(&facts->policies, &facts->policies.publications[i]);
    return count;
}

void tables_publications(struct writer *writer, size_t max)
{
    static const struct sheet_column columns[] = {{"Policy", 17, false},
                                                  {"Published", 22, false},
                                                  {"Signed by", 21, false},
                                                  {"What changed", 40, false},
                                                  {0}};
    const struct policy_times *policies = &writer->facts->policies;
    size_t count = 0;

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < policies->publications_count; i++) {
        const struct publication *one = &policies->publications[i];

        if (!policy_times_concerns(policies, one) || count++ >= max) continue;
        SHEET_ROW(&writer->sheet, SHEET_PLAIN,
                  PHRASE(writer, "%llu (%s)\nrecord %llu", (unsigned long long)one->version,
                         one->name, (unsigned long long)one->index),
                  lines(writer, phrase_time(writer, one->time_ms), due_text(writer, one)),
                  one->index == 0 ? "the ledger's first record"
                                  : phrase_list(writer, one->signers, LIST_MAX),
                  changes_cell(writer, one, max == SIZE_MAX ? SIZE_MAX : 3));
    }
    sheet_table_end(&writer->sheet);
    note_rest(writer, count, max, APPENDIX_CHANGES);
}

/* ---- roles ---- */

static void put_approvers(struct writer *writer)
{
    static const struct sheet_column columns[] = {{"Role", 14, false},  {"Holder", 30, false},
                                                  {"For", 22, false},   {"From", 17, false},
                                                  {"Until", 17, false}, {0}};
    const struct period_facts *facts = writer->facts;

    sheet_put(&writer->sheet, SHEET_NOTE,
              "In these times the holder had a key and was not suspended, and the policy "
              "counted the role.");
    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < facts->roles.times_count; i++) {
        const struct role_time *one = &facts->roles.times[i];
        const char *end = facts->covers_end ? "the end of the period" : "the end of the log";

        SHEET_ROW(&writer->sheet, SHEET_PLAIN, one->role,
                  phrase_add(writer, phrase_short(writer, one->principal), ", a ",
                             text_same(one->kind, "human") ? NULL : one->kind),
                  one->scope == NULL ? "everything" : one->scope,
                  one->from_ms == 0 ? "the start" : phrase_time(writer, one->from_ms),
                  one->until_ms == 0 ? end : phrase_time(writer, one->until_ms));
    }
    sheet_table_end(&writer->sheet);
}

void tables_role_changes(struct writer *writer)
{
    static const struct sheet_column columns[] = {
        {"When", 22, false}, {"Who", 23, false}, {"Change", 34, false}, {"By", 21, false}, {0}};
    const struct role_times *roles = &writer->facts->roles;

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < roles->changes_count; i++) {
        const struct role_change *one = &roles->changes[i];
        const char *change =
            phrase_add(writer, phrase_add(writer, one->role, " for ", one->scope), ": ",
                       role_change_words[one->kind]);

        if (one->expires_ms != 0)
            change =
                phrase_add(writer, change, " until ", phrase_time(writer, one->expires_ms));
        SHEET_ROW(&writer->sheet, SHEET_PLAIN, phrase_time(writer, one->time_ms),
                  phrase_short(writer, one->principal), change,
                  one->index.present && one->index.value == 0
                      ? "the ledger's first record"
                      : phrase_short(writer, one->actor));
    }
    sheet_table_end(&writer->sheet);
}

/* ---- the appendix ---- */

/* Returns whether the list has any rows. */
static bool begin_appendix(struct writer *writer, const char *name, const char *title,
                           size_t count)
{
    sheet_put(&writer->sheet, SHEET_APPENDIX, "%s. %s", name, title);
    if (count == 0) sheet_put(&writer->sheet, SHEET_TEXT, "There are none.");
    return count > 0;
}

enum tally_err tables_appendix(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    const size_t publications_count = tables_count_publications(facts);
    enum tally_err err = TALLY_OK;

    if (begin_appendix(writer, APPENDIX_EXCEPTIONS, "Exceptions", facts->exceptions_count))
        tables_exceptions(writer, SIZE_MAX);
    if (begin_appendix(writer, APPENDIX_REGISTER, "Register of approvals",
                       facts->totals.approvals > 0))
        err = put_register(writer);
    if (begin_appendix(writer, APPENDIX_GO_LIVES, "Versions that went live",
                       facts->go_lives_count))
        tables_go_lives(writer);
    if (begin_appendix(writer, APPENDIX_RULES, "Rules for promotions",
                       facts->policies.times_count))
        tables_policy_times(writer, SIZE_MAX);
    if (facts->policies.rules_count > 0) put_rules(writer);
    if (begin_appendix(writer, APPENDIX_APPROVERS, "Holders of the approving roles",
                       facts->roles.times_count))
        put_approvers(writer);
    (void)begin_appendix(writer, APPENDIX_CHANGES, "Changes of policy and of roles",
                         publications_count + facts->roles.changes_count);
    if (publications_count > 0) tables_publications(writer, SIZE_MAX);
    if (facts->roles.changes_count > 0) tables_role_changes(writer);
    if (begin_appendix(writer, APPENDIX_GATES, "Gates at each endpoint", facts->gates.count))
        gates_table(writer, SIZE_MAX);
    return err;
}
