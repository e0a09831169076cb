/* The main pages of a statement. Every list on them has a limit, so their length does not grow
 * with the period. Every sentence speaks only of the part of the period that the log covers. */
#include <string.h>

#include "auditor/log/source/source.h"
#include "auditor/report/statement/gates.h"
#include "auditor/report/statement/tables.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "ledger/views/service_words.h"

enum { MINUTE_MS = 60 * 1000, DAY_MS = 24 * 60 * MINUTE_MS };
enum { ROWS_MAX = 6, CONSENT_MAX = 12, NAMES_MAX = 10, ANSWERS_MAX = 3 };

#define SAY(style, ...)   sheet_put(&writer->sheet, SHEET_##style, __VA_ARGS__)
#define FACT(label, text) SHEET_ROW(&writer->sheet, SHEET_PLAIN, label, text)

const char *const statement_limits[] = {
    "That everything was recorded. A model that somebody ran or changed without telling the "
    "ledger does not appear. Nor do rollouts that nobody observed, and aliases without an "
    "environment.",
    "That what people and services signed is true. This includes authors, training data, test "
    "results, deployments, and a gate's report that it stopped a model.",
    "That the policy is adequate, or that a model is safe, fair or lawful. Each record was "
    "checked only against the policy and the built-in rules of its own time.",
    "That two registered people are different people, or that a key was used only by its "
    "owner. "
    "A compromise that is reported after the checkpoint can still affect this period.",
    "That the ledger's clock was right, or that its signers showed nobody another log. Only a "
    "signer outside the operator's control guards against the latter.",
    "That any version may run now. A past approval is no permission, and later records can "
    "have "
    "ended it.",
    NULL};

/* ---- the heading ---- */

static const char *exact_time(struct writer *writer, uint64_t time_ms)
{
    const char *text = phrase_time(writer, time_ms);

    return time_ms % 1000 == 0 ? text
                               : PHRASE(writer, "%s.%03u", text, (unsigned)(time_ms % 1000));
}

static const char *period_text(struct writer *writer)
{
    const struct report *report = writer->facts->report;

    if (report->has_from && report->has_to && report->from_ms % DAY_MS == 0 &&
        report->to_ms % DAY_MS == 0)
        return phrase_add(writer, phrase_date(writer, report->from_ms), " to ",
                          report->to_ms - report->from_ms == DAY_MS
                              ? NULL
                              : phrase_date(writer, report->to_ms - DAY_MS));
    return PHRASE(writer, "From %s to %s",
                  report->has_from ? exact_time(writer, report->from_ms)
                                   : "the ledger's first record",
                  report->has_to ? exact_time(writer, report->to_ms) : "the end of the log");
}

static bool follows_open_recovery(const struct period_facts *facts)
{
    const struct recoveries *all = &facts->report->recoveries;

    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].time_ms < facts->start_ms && !all->items[i].acknowledged) return true;
    return false;
}

static void put_coverage(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    const struct report *report = facts->report;

    if (facts->covers_nothing)
        SAY(ALERT,
            "This period is not covered at all: the log begins at %s and ends at %s UTC. This "
            "statement says nothing about it.",
            phrase_time(writer, facts->genesis_ms), phrase_time(writer, report->last_ms));
    else if (!facts->covers_end && report->has_to)
        SAY(ALERT, "The log ends at %s UTC. The rest of the period is not covered.",
            phrase_time(writer, report->last_ms));
    else if (!facts->covers_end)
        SAY(SUBTITLE, "The log ends at %s UTC. Later times are not covered.",
            phrase_time(writer, report->last_ms));
    if (facts->unknown_counts[UNKNOWN_LOST_RECORDS] > 0)
        SAY(ALERT, "The ledger was recovered from a snapshot, so records of this period may "
                   "have been lost.");
    else if (follows_open_recovery(facts))
        SAY(ALERT, "The ledger was recovered from a snapshot before this period, and nobody "
                   "has acknowledged that. Earlier stops may have been lost.");
    if (!facts->covers_nothing && report->has_from && report->from_ms < facts->genesis_ms)
        SAY(TEXT, "The ledger began at %s UTC, and says nothing about the time before that.",
            phrase_time(writer, facts->genesis_ms));
}

static void put_heading(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    const struct checkpoint *checkpoint = &facts->report->checkpoint->checkpoint;
    const char *only = timeline_only_environment(facts->report);

    SAY(TITLE, "Statement on changes to AI models");
    SAY(SUBTITLE, "%s (UTC), %s", period_text(writer),
        only == NULL ? "all environments" : PHRASE(writer, "only the environment %s", only));
    SAY(NOTE, "Ledger %.*s", (int)checkpoint->origin.size,
        (const char *)checkpoint->origin.data);
    put_coverage(writer);
}

/* ---- the answers ---- */

/* Lists the environments of the kind production first. */
static struct row_texts environments_of(struct writer *writer, struct region *region)
{
    const struct period_facts *facts = writer->facts;
    struct row_texts names = {.count = 0};

    for (int pass = 0; pass < 2; pass++)
        MAP_EACH (&facts->by_environment, each)
            if ((MAP_GET(&facts->productions, map_key(each)) != NULL) == (pass == 0))
                REGION_APPEND(region, names.items, names.count, map_key(each));
    return names;
}

static const char *changes_answer(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    const struct row_texts names = environments_of(writer, writer->sheet.region);
    const char *text = "";

    if (names.count == 0) return "None. No version was approved, and none went live.";
    for (size_t i = 0; i < names.count && i < ANSWERS_MAX; i++) {
        const struct approval_totals *totals = MAP_GET(&facts->by_environment, names.items[i]);

        text = PHRASE(writer, "%sIn %s, %s went live and %s %s given. ", text, names.items[i],
                      phrase_count(writer, totals->live_versions.map.count, "version"),
                      phrase_count(writer, totals->approvals, "approval"),
                      totals->approvals == 1 ? "was" : "were");
    }
    if (names.count > ANSWERS_MAX)
        text = PHRASE(writer, "%sChanges also reached %s. ", text,
                      phrase_count(writer, names.count - ANSWERS_MAX, "other environment"));
    return PHRASE(writer, "%s" APPENDIX_GO_LIVES " and " APPENDIX_REGISTER " list them.", text);
}

static const char *times_text(struct writer *writer, uint64_t count)
{
    return count == 1 ? "once" : phrase_count(writer, count, "time");
}

static const char *separation_answer(struct writer *writer)
{
    const struct approval_totals *totals = &writer->facts->totals;
    const uint64_t no = totals->separation[SEPARATION_NO];
    const uint64_t unknown = totals->separation[SEPARATION_NOT_KNOWN];
    const char *all = phrase_count(writer, totals->approvals, "approval");
    const char *text = PHRASE(writer, "Yes, in every approval (%s).",
                              phrase_number(writer, totals->approvals));

    if (totals->approvals == 0) return "There was no approval.";
    if (no + unknown > 0)
        text = PHRASE(
            writer, "%s Of %s, they differed in %s%s%s.", no > 0 ? "No." : "Not known.", all,
            phrase_number(writer, totals->separation[SEPARATION_YES]),
            no == 0 ? "" : PHRASE(writer, "; they did not in %s", phrase_number(writer, no)),
            unknown == 0 ? ""
                         : PHRASE(writer, "; the log cannot tell for %s",
                                  phrase_number(writer, unknown)));
    if (totals->without_votes == 0) return text;
    return PHRASE(writer, "%s For %s without a vote, the promoter counts as the approver.",
                  text, phrase_count(writer, totals->without_votes, "approval"));
}

static const char *rules_answer(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    const struct policy_times *policies = &facts->policies;
    const char *first = tables_policy_name(writer, &policies->times[0]), *applied = "";
    const char *text = PHRASE(writer, "Throughout, %s was in force.", first);

    if (policies->times_count > 1)
        text = PHRASE(writer, "The policy changed %s, from %s to %s.",
                      times_text(writer, policies->times_count - 1), first,
                      tables_policy_name(writer, &policies->times[policies->times_count - 1]));
    if (facts->rules_applied.map.count == 0 || facts->rules_applied.map.count > ANSWERS_MAX)
        return PHRASE(writer, "%s See section 6.", text);
    MAP_EACH (&facts->rules_applied, count)
        applied = PHRASE(writer, "%s For %s, the rule was \"%s\".", applied,
                         phrase_count(writer, *count, "approval"), map_key(count));
    return PHRASE(writer, "%s%s See section 6.", text, applied);
}

static const char *approvers_answer(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    struct region *region = writer->sheet.region;
    struct row_texts roles = {.count = 0};
    text_set people = {0}, others = {0};

    for (size_t i = 0; i < facts->roles.times_count; i++) {
        const struct role_time *one = &facts->roles.times[i];

        (void)text_set_add(region, text_same(one->kind, "human") ? &people : &others,
                           one->principal);
    }
    MAP_EACH (&facts->policies.roles, role)
        REGION_APPEND(region, roles.items, roles.count, map_key(role));
    if (roles.count == 0) return "No rule required a vote. See section 6.";
    return PHRASE(
        writer, "%s %s%s could approve in all or part of the period (as %s). See section 7.",
        phrase_number(writer, people.map.count), people.map.count == 1 ? "person" : "people",
        others.map.count == 0
            ? ""
            : PHRASE(writer, " and %s", phrase_count(writer, others.map.count, "service")),
        phrase_list(writer, roles, ROWS_MAX));
}

/* The exceptions of service, by what was observed. One can count as running and as stopped. */
struct observed_counts {
    uint64_t all, running, stopped, overdue, unobserved, only_observed;
    uint64_t silent;                /* only observed, and overdue instead of running */
    uint64_t over_minute, over_day; /* running that long; the former include the latter */
    uint64_t longest_ms;            /* that one was observed running */
};

static struct observed_counts count_observed(const struct period_facts *facts)
{
    struct observed_counts counts = {0};

    for (size_t i = 0; i < facts->exceptions_count; i++) {
        const struct exception *one = &facts->exceptions[i];

        if (!exception_is_service(one)) continue;
        counts.all++;
        counts.running += one->observed.was_running;
        counts.over_minute += one->observed.time.running_ms > MINUTE_MS;
        counts.over_day += one->observed.time.running_ms > DAY_MS;
        counts.stopped += one->observed.was_stopped;
        counts.overdue += one->observed.was_overdue;
        counts.unobserved += !one->observed.was_running && !one->observed.was_stopped &&
                             !one->observed.was_overdue;
        counts.only_observed += one->is_only_observed;
        counts.silent +=
            one->is_only_observed && one->observed.was_overdue && !one->observed.was_running;
        counts.longest_ms = max_u64(counts.longest_ms, one->observed.time.running_ms);
    }
    return counts;
}

/* A gate needs a moment to stop a model, so the answer tells long cases from short ones. */
static const char *observed_answer(struct writer *writer, struct observed_counts counts)
{
    char duration[SERVICE_TEXT_SIZE];
    const char *longest = service_duration_text(counts.longest_ms, duration);
    const bool has_many = counts.running > 1;
    const struct {
        uint64_t count;
        const char *words;
    } parts[] = {{counts.running == 1,
                  counts.longest_ms == 0 ? "observed running at the end of the log"
                                         : PHRASE(writer, "observed running for %s", longest)},
                 {has_many ? counts.over_day : 0, "observed running for more than a day"},
                 {has_many ? counts.over_minute - counts.over_day : 0,
                  "observed running for between a minute and a day"},
                 {has_many ? counts.running - counts.over_minute : 0,
                  "observed running for at most a minute"},
                 {counts.stopped, "observed stopped at some time"},
                 {counts.overdue, "unconfirmed because its observation was overdue"},
                 {counts.unobserved, "not observed"}};
    const char *text = "";

    for (size_t i = 0; i < COUNT(parts); i++) {
        const char *cases =
            counts.all == 1 ? NULL : phrase_count(writer, parts[i].count, "case");

        if (parts[i].count > 0)
            text = phrase_add(writer, text, ", and ",
                              phrase_add(writer, parts[i].words, " in ", cases));
    }
    if (has_many && counts.over_minute > 0)
        text = PHRASE(writer, "%s. The longest that one was observed running is %s", text,
                      longest);
    return phrase_add(writer, text, ". ",
                      counts.over_minute == 0 ? NULL
                                              : "A server counts as running until its end is "
                                                "recorded or its observation is overdue");
}

static const char *service_answer(struct writer *writer)
{
    const struct observed_counts counts = count_observed(writer->facts);
    const uint64_t stopped = writer->facts->exception_counts[SERVED_WHILE_STOPPED];
    const char *text = "", *how = "recorded as serving";

    if (counts.all == 0)
        return PHRASE(writer,
                      "No. Whatever was recorded or observed as serving was allowed to run at "
                      "the time.%s",
                      writer->facts->exception_counts[KEY_COMPROMISED] == 0
                          ? ""
                          : " However, a check could not know of a compromised key before its "
                            "report; see the next answer.");
    if (counts.only_observed > 0)
        how = counts.only_observed == counts.all ? "observed at an endpoint"
                                                 : "recorded or observed as serving";
    if (stopped > 0)
        text = PHRASE(writer, "%s while a stop applied", times_text(writer, stopped));
    if (counts.all > stopped)
        text = phrase_add(writer, text, ", and ",
                          PHRASE(writer, "%s without an approval in force",
                                 times_text(writer, counts.all - stopped)));
    if (counts.silent == counts.all)
        return PHRASE(writer,
                      "Not known. A model may have served %s. It was %s. See section 4.", text,
                      observed_answer(writer, counts));
    return PHRASE(writer, "%s model was %s %s. It was %s. See section 4.",
                  counts.running + counts.only_observed > counts.silent
                      ? "Yes. A"
                      : "Nobody observed that, but a",
                  how, text, observed_answer(writer, counts));
}

static const char *others_answer(struct writer *writer)
{
    static const struct {
        enum exception_kind kind;
        const char *noun, *rest;
    } kinds[] = {{EMERGENCY_USED, "action", " under an emergency"},
                 {OVERRIDE_RECORDED, "override", ""},
                 {APPROVED_WITH_OVERRIDE, "approval", " with an override"},
                 {KEY_COMPROMISED, "compromised key", ""},
                 {APPROVED_WITH_COMPROMISED_KEY, "approval", " with a compromised key"}};
    const uint64_t emergencies = writer->facts->exception_counts[EMERGENCY_OPENED];
    const char *text = emergencies == 0
                           ? ""
                           : PHRASE(writer, "%s %s", phrase_number(writer, emergencies),
                                    emergencies == 1 ? "emergency" : "emergencies");

    for (size_t i = 0; i < COUNT(kinds); i++) {
        const uint64_t count = writer->facts->exception_counts[kinds[i].kind];
        const char *part =
            PHRASE(writer, "%s%s", phrase_count(writer, count, kinds[i].noun), kinds[i].rest);

        if (count > 0) text = phrase_add(writer, text, ", ", part);
    }
    return text[0] == '\0' ? "No." : PHRASE(writer, "Yes: %s. See section 4.", text);
}

static void put_answers(struct writer *writer)
{
    static const struct sheet_column columns[] = {{NULL, 33, false}, {NULL, 67, false}, {0}};
    const struct period_facts *facts = writer->facts;
    const uint64_t served = facts->exception_counts[SERVED_WHILE_STOPPED] +
                            facts->exception_counts[SERVED_WITHOUT_APPROVAL];
    const uint64_t others =
        facts->exceptions_count - served - facts->exception_counts[AUTHOR_APPROVED];

    SAY(SECTION, "1. Summary%s",
        facts->report->has_to && !facts->covers_end ? " of the covered part" : "");
    sheet_table(&writer->sheet, columns);
    FACT("Which changes were made?", changes_answer(writer));
    SHEET_ROW(&writer->sheet,
              facts->totals.separation[SEPARATION_NO] > 0 ? SHEET_MARKED : SHEET_PLAIN,
              "Did author and approver always differ?", separation_answer(writer));
    FACT("What were the rules?", rules_answer(writer));
    FACT("Who could approve?", approvers_answer(writer));
    SHEET_ROW(&writer->sheet, served > 0 ? SHEET_MARKED : SHEET_PLAIN,
              "Did anything serve while stopped or unapproved?", service_answer(writer));
    SHEET_ROW(&writer->sheet, others > 0 ? SHEET_MARKED : SHEET_PLAIN,
              "Any emergency, override or compromised key?", others_answer(writer));
    FACT("Was every production model behind an enforcing gate?", gates_answer(writer));
    sheet_table_end(&writer->sheet);
}

/* ---- the basis ---- */

static const char *signers_text(struct writer *writer, bool members)
{
    const struct source *source = writer->facts->report->source;
    struct row_texts names = {.count = 0};

    for (uint32_t i = 0; i < source->trust->witnesses_count; i++) {
        const struct trust_witness *witness = &source->trust->witnesses[i];

        if ((source->found.witnesses >> i & 1) != 0 &&
            trust_is_member(source->trust, &witness->key) == members)
            REGION_APPEND(writer->sheet.region, names.items, names.count, witness->name);
    }
    return names.count == 0 ? "none" : phrase_list(writer, names, TRUST_WITNESSES_MAX);
}

static void put_signers(struct writer *writer)
{
    const struct source *source = writer->facts->report->source;
    char fingerprint[TRUST_FINGERPRINT_SIZE];

    FACT("Signed by",
         PHRASE(writer, "The ledger's nodes: %s. Outside witnesses: %s.%s",
                signers_text(writer, true), signers_text(writer, false),
                source->followed ? "\nThe nodes have changed since the trust file was written; "
                                   "the log proves each change."
                                 : ""));
    FACT("Trust file",
         PHRASE(writer, "Fingerprint %s", trust_fingerprint(source->trust_text, fingerprint)));
}

static void put_basis(struct writer *writer)
{
    static const struct sheet_column columns[] = {{NULL, 18, false}, {NULL, 82, false}, {0}};
    const struct period_facts *facts = writer->facts;
    const struct report *report = facts->report;
    const struct checkpoint *checkpoint = &report->checkpoint->checkpoint;
    char text[RECOVERIES_TEXT_SIZE];

    SAY(SECTION, "2. What was verified");
    SAY(TEXT,
        "The checkpoint's signatures satisfy the trust file. The records of the log hash to "
        "the "
        "checkpoint's root, so none of them is altered or missing. Their signatures are valid, "
        "and replaying the rules gives every recorded decision.%s",
        report->mirror == NULL ? ""
                               : " This run relied on a saved state for the records that "
                                 "earlier runs had verified.");
    sheet_table(&writer->sheet, columns);
    FACT("Covered",
         PHRASE(writer, "%s, from %s until %s", phrase_count(writer, report->inside, "record"),
                exact_time(writer, facts->start_ms), exact_time(writer, facts->end_ms)));
    FACT("Checkpoint",
         PHRASE(writer, "%s; the newest was written at %s\nroot %s\nledger %s",
                phrase_count(writer, checkpoint->size, "record"),
                phrase_time(writer, report->last_ms), OUT_HEX(checkpoint->root.bytes),
                OUT_HEX(facts->ledger_id.bytes)));
    put_signers(writer);
    FACT("Documents", report->documents.exists
                          ? "Supplied. Each name and reason that is shown matches its record."
                          : "Not supplied, so people appear by their ids, and if a request "
                            "gave a reason, it is not shown.");
    if (report->recoveries.count == 0)
        FACT("Recoveries", "The log records no disaster recovery.");
    for (size_t i = 0; i < report->recoveries.count; i++)
        SHEET_ROW(
            &writer->sheet, SHEET_MARKED, "Recovery",
            PHRASE(writer, "The ledger was recovered %s.",
                   phrase_short(writer, recoveries_text(&report->recoveries.items[i], text))));
    sheet_table_end(&writer->sheet);
}

/* ---- the totals ---- */

static void put_total(struct writer *writer, enum sheet_emphasis emphasis, const char *name,
                      const struct approval_totals *totals)
{
    SHEET_ROW(&writer->sheet, emphasis, name, phrase_number(writer, totals->approvals),
              phrase_number(writer, totals->by_votes), phrase_number(writer, totals->by_recipe),
              phrase_number(writer, totals->without_votes),
              phrase_number(writer, totals->live_versions.map.count),
              phrase_number(writer, totals->go_lives));
}

static void put_totals(struct writer *writer)
{
    static const struct sheet_column columns[] = {
        {"Environment", 20, false},   {"Approvals", 13, true},
        {"by votes", 12, true},       {"by recipe", 13, true},
        {"without a vote", 12, true}, {"Versions that went live", 18, true},
        {"Go-lives", 12, true},       {0}};
    const struct period_facts *facts = writer->facts;
    const struct row_texts names = environments_of(writer, facts->report->region);
    const char *text = "";

    SAY(SECTION, "3. Totals");
    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < names.count && i < ROWS_MAX; i++)
        put_total(writer, SHEET_PLAIN, names.items[i],
                  MAP_GET(&facts->by_environment, names.items[i]));
    if (names.count != 1)
        put_total(writer, SHEET_SUM,
                  names.count <= ROWS_MAX ? "All" : PHRASE(writer, "All %zu", names.count),
                  &facts->totals);
    sheet_table_end(&writer->sheet);
    SAY(NOTE, "A recipe is a set of conditions that people approved in advance. A go-live is a "
              "deployment, a rollback, the move of an alias, or the first observation of a "
              "version that is not deployed, apart from restarts; its approval can precede the "
              "period. " APPENDIX_REGISTER " lists the approvals, and " APPENDIX_GO_LIVES
              " the go-lives.");
    if (facts->totals.renewals > 0)
        SAY(NOTE,
            "The approvals include %s of a version's earlier approval. A renewal needs no new "
            "go-live.",
            phrase_count(writer, facts->totals.renewals, "renewal"));
    if (facts->go_lives_count > 0 && facts->go_lives_count <= ROWS_MAX) tables_go_lives(writer);
    for (size_t i = 0; i < EVENT_TOTALS; i++)
        text = phrase_add(writer, text, ", ",
                          phrase_count(writer, facts->events[i], event_totals[i].noun));
    SAY(TEXT, "In all environments together, the period has %s and %s.", text,
        phrase_count(writer, facts->denied, "recorded denial"));
    if (facts->gates.count > 0) gates_table(writer, ROWS_MAX);
}

/* ---- exceptions and unknowns ---- */

static void put_kinds(struct writer *writer, const struct kind_words *kinds,
                      const uint64_t *counts, size_t count, enum sheet_emphasis emphasis)
{
    static const struct sheet_column columns[] = {
        {"Kind", 33, false}, {"Number", 11, true}, {"Meaning", 56, false}, {0}};

    sheet_table(&writer->sheet, columns);
    for (size_t i = 0; i < count; i++)
        SHEET_ROW(&writer->sheet, counts[i] == 0 ? SHEET_MUTED : emphasis, kinds[i].title,
                  phrase_number(writer, counts[i]), kinds[i].meaning);
    sheet_table_end(&writer->sheet);
}

static void put_findings(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;

    SAY(SECTION, "4. Exceptions");
    put_kinds(writer, exception_kinds, facts->exception_counts, EXCEPTION_KINDS, SHEET_MARKED);
    SAY(NOTE,
        "An exception need not break the policy. A version served if it was recorded as "
        "deployed, was the target of an alias, or was observed. The same time can count under "
        "both of the first two kinds. Observations count from their records on, and are the "
        "claims of gates, the programs that enforce checks at a model server. \"Observed "
        "stopped\" means that a gate reported the end of the server's process; that removes no "
        "exception. A server that ends without a report counts as running until its "
        "observation is overdue, and is unconfirmed from then on.");
    if (facts->exceptions_count > ROWS_MAX)
        SAY(CAPTION,
            "The longest or first of each kind and reason; " APPENDIX_EXCEPTIONS " has all %s",
            phrase_number(writer, facts->exceptions_count));
    if (facts->exceptions_count > 0) tables_exceptions(writer, ROWS_MAX);
    SAY(SECTION, "5. What is not known");
    put_kinds(writer, unknown_kinds, facts->unknown_counts, UNKNOWN_KINDS, SHEET_SUM);
}

/* ---- rules and people ---- */

static void put_rules(struct writer *writer)
{
    const struct policy_times *policies = &writer->facts->policies;
    const size_t count = tables_count_consent_rules(writer->facts);
    bool lacked_policy = false;

    SAY(SECTION, "6. The rules for approval");
    tables_policy_times(writer, ROWS_MAX);
    for (size_t i = 0; i < policies->times_count; i++)
        lacked_policy |= policies->times[i].version == 0;
    if (lacked_policy)
        SAY(TEXT, "While no policy was in force, a holder of the role approver or deployer "
                  "could promote a version without a vote.");
    if (count > 0) tables_consent_rules(writer, CONSENT_MAX);
    if (policies->rules_count == 0) return;
    SAY(NOTE,
        "%s " APPENDIX_RULES " has every rule for promotions, including those that require "
        "tests.",
        count == 0 ? "No rule required a vote or a recipe."
                   : "A promotion is the record that approves a version. Every matching rule "
                     "applied, and a promotion that matched none needed no vote.");
}

static const char *holder_text(struct writer *writer, const struct role_time *one)
{
    const char *limits =
        phrase_add(writer, text_same(one->kind, "human") ? NULL : one->kind, ", ",
                   one->scope == NULL ? NULL : PHRASE(writer, "only %s", one->scope));

    return limits[0] == '\0' ? one->principal
                             : PHRASE(writer, "%s [%s]", one->principal, limits);
}

static void put_role(struct writer *writer, const char *role)
{
    const struct role_times *roles = &writer->facts->roles;
    struct region *region = writer->sheet.region;
    struct row_texts always = {.count = 0}, partly = {.count = 0};
    text_set holders = {0}, listed = {0};

    for (size_t i = 0; i < roles->times_count; i++) {
        const struct role_time *one = &roles->times[i];
        struct row_texts *list = one->from_ms == 0 && one->until_ms == 0 ? &always : &partly;

        if (!text_same(one->role, role)) continue;
        const char *text = holder_text(writer, one);

        (void)text_set_add(region, &holders, one->principal);
        if (text_set_add(region, &listed, text))
            REGION_APPEND(region, list->items, list->count, text);
    }
    SHEET_ROW(&writer->sheet, SHEET_PLAIN, role, phrase_number(writer, holders.map.count),
              always.count == 0 ? "nobody" : phrase_list(writer, always, NAMES_MAX),
              partly.count == 0 ? "nobody" : phrase_list(writer, partly, NAMES_MAX));
}

static void put_approvers(struct writer *writer)
{
    static const struct sheet_column columns[] = {{"Role", 11, false},
                                                  {"Holders", 11, true},
                                                  {"Throughout", 39, false},
                                                  {"For part of the time", 39, false},
                                                  {0}};
    const text_set *roles = &writer->facts->policies.roles;
    size_t count = 0;

    SAY(SECTION, "7. Who could approve");
    if (roles->map.count == 0) {
        SAY(TEXT, "No rule required a vote. " APPENDIX_RULES " names the roles that could "
                  "promote a version.");
        return;
    }
    sheet_table(&writer->sheet, columns);
    MAP_EACH (roles, role)
        if (count++ < ROWS_MAX) put_role(writer, map_key(role));
    sheet_table_end(&writer->sheet);
    SAY(NOTE,
        "A holder counts while the policy counted the role, and the holder had a key and was "
        "not suspended. A rule can still exclude a holder from a vote, for example an "
        "author. " APPENDIX_APPROVERS " has every holder%s, with the times.",
        count <= ROWS_MAX ? "" : PHRASE(writer, " of all %zu roles", count));
}

static void put_changes(struct writer *writer)
{
    static const char *const nouns[] = {"grant", "revocation", "expiration", "suspension",
                                        "reinstatement"};
    const struct role_times *roles = &writer->facts->roles;
    uint64_t counts[ROLE_CHANGE_KINDS] = {0};
    const char *text = "";

    SAY(SECTION, "8. Changes of policy and of roles");
    if (tables_count_publications(writer->facts) == 0)
        SAY(TEXT, "No policy was published or became due.");
    else
        tables_publications(writer, ROWS_MAX);
    for (size_t i = 0; i < roles->changes_count; i++) counts[roles->changes[i].kind]++;
    for (size_t kind = 0; kind < ROLE_CHANGE_KINDS; kind++)
        if (counts[kind] > 0)
            text =
                phrase_add(writer, text, ", ", phrase_count(writer, counts[kind], nouns[kind]));
    if (roles->changes_count == 0)
        SAY(TEXT, "No role changed, and nobody was suspended or reinstated.");
    else
        SAY(TEXT, "Roles changed %s: %s.%s", times_text(writer, roles->changes_count), text,
            roles->changes_count <= ROWS_MAX ? "" : " " APPENDIX_CHANGES " lists them.");
    if (roles->changes_count > 0 && roles->changes_count <= ROWS_MAX)
        tables_role_changes(writer);
}

/* ---- the whole ---- */

static void put_end(struct writer *writer)
{
    SAY(SECTION, "9. What this does not prove");
    for (size_t i = 0; statement_limits[i] != NULL; i++) SAY(ITEM, "%s", statement_limits[i]);
    sheet_signature(&writer->sheet, "10. Auditor's signature",
                    "I produced this statement myself, with my own copy of the verifier or of "
                    "tally, and with a trust file whose fingerprint in section 2 I confirmed "
                    "independently of the exported log. I have read its exceptions, its "
                    "unknowns and its limits. The page itself is no proof: anybody can produce "
                    "it again from the same log, trust file and documents.");
}

enum tally_err statement_write_words(struct period_facts *facts, bool as_html, FILE *to)
{
    struct writer whole = {.sheet = {.out = to, .is_html = as_html, .region = region_open()},
                           .facts = facts};
    struct writer *writer = &whole;
    const struct checkpoint *checkpoint = &facts->report->checkpoint->checkpoint;
    enum tally_err err = TALLY_OK;

    sheet_begin(&whole.sheet, PHRASE(writer, "Statement: %s", period_text(writer)),
                PHRASE(writer, "Checkpoint of %s with the root %.32s",
                       phrase_count(writer, checkpoint->size, "record"),
                       OUT_HEX(checkpoint->root.bytes)));
    put_heading(writer);
    if (!facts->covers_nothing) {
        put_answers(writer);
        put_basis(writer);
        put_totals(writer);
        put_findings(writer);
        put_rules(writer);
        put_approvers(writer);
        put_changes(writer);
        put_end(writer);
        if (as_html) err = tables_appendix(writer);
    }
    if (!facts->covers_nothing && !as_html)
        SAY(CAPTION, "Pass --out=DIR for the appendices, and for a page to print and sign.");
    sheet_end(&whole.sheet);
    region_close(whole.sheet.region);
    return err;
}
