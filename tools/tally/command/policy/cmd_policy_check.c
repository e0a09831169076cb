/* The command 'tally policy check', which finds ineffective rules, rules that nobody can
 * satisfy, and lock-outs. */
#include <jansson.h>
#include <string.h>

#include "base/text/text.h"
#include "cli/cli.h"
#include "explain/policy_load.h"
#include "explain/policy_result.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_text.h"
#include "output/out.h"

enum { TEXT_SIZE = 2048, WHERE_SIZE = 256 };

static const char *fact_name(uint32_t fact)
{
    switch (fact) {
    case FACT_ENVIRONMENT:
        return "environment";
    case FACT_TIER:
        return "tier";
    case FACT_KIND:
        return "kind";
    default:
        return "subject of the form that the rule names";
    }
}

/* "stage.transitioned, production, tier high, kind adapter" */
static const char *where(const struct policy *policy, const struct policy_finding *finding,
                         char to[WHERE_SIZE])
{
    const uint32_t facts = policy_event_facts(finding->event);
    struct text text = text_begin(to, WHERE_SIZE);

    text_put(&text, "%s", policy_event(finding->event)->name);
    if ((facts & FACT_ENVIRONMENT) != 0)
        text_put(&text, ", %s",
                 finding->environment < policy->environments_count
                     ? policy->environments[finding->environment]
                     : "another environment");
    if (finding->tier != 0)
        text_put(&text, ", tier %s", policy_word_text(POLICY_WORD_TIER, finding->tier));
    if (finding->kind != 0)
        text_put(&text, ", kind %s", policy_word_text(POLICY_WORD_KIND, finding->kind));
    return to;
}

static void name_persons(const struct policy_load *load, uint64_t persons, char to[WHERE_SIZE])
{
    struct text text = text_begin(to, WHERE_SIZE);

    for (uint32_t i = 0; i < load->cases.persons_count; i++)
        if ((persons >> i & 1) != 0)
            text_put(&text, "%s%s", text.at == 0 ? "" : ", ", load->cases.persons[i].id);
}

/* Returns why nobody can satisfy a rule, and the remedy. */
static const char *why_closed(const struct policy_finding *finding)
{
    if (finding->type == POLICY_FINDING_GATE_ROLE)
        return "no active person both qualifies as that actor and satisfies the other rules; "
               "grant the required roles";
    if (finding->type == POLICY_FINDING_GATE_EVIDENCE)
        return "no active person could provide that evidence; grant the role to another person";
    if (finding->have < finding->need)
        return "too few active people qualify; require fewer approvals, or grant the role to "
               "more people";
    return "the people who qualify are also needed for other clauses, while each person counts "
           "only once; grant the roles to more people";
}

static void describe_idle(const char *clause, const char *rule, const char *events,
                          struct text *to)
{
    text_put(to,
             "%s has no effect in rule '%s', because the rule never matches %s; move the "
             "clause to a rule that does",
             clause, rule, events);
}

/* Describes a problem and its remedy. */
static void describe(const struct policy_load *load, const struct policy_finding *finding,
                     struct text *to)
{
    const struct policy *policy = &load->file.policy;
    const struct policy_rule *rule =
        finding->rule == POLICY_NO_RULE ? NULL : &policy->rules[finding->rule];
    const char *name = rule == NULL ? "" : rule->name;
    char location[WHERE_SIZE], asked[POLICY_TEXT_SIZE] = "an actor";

    if (rule != NULL && finding->clause < rule->clauses_count)
        (void)policy_text_clause(policy, &rule->clauses[finding->clause], asked);
    (void)where(policy, finding, location);
    switch (finding->type) {
    case POLICY_FINDING_NEVER_MATCHES:
        text_put(
            to,
            "rule '%s' can never match: none of its event types has all the facts and subjects "
            "that it matches on; remove one of these conditions, or the rule",
            name);
        return;
    case POLICY_FINDING_EVENT_UNUSED:
        text_put(to,
                 "rule '%s' can never match %s: events of this type have no %s; remove "
                 "the type from the rule",
                 name, policy_event(finding->event)->name, fact_name(finding->fact));
        return;
    case POLICY_FINDING_CONTRADICTION:
        text_put(
            to,
            "rule '%s' can never be satisfied: it requires %s, which another clause forbids",
            name, asked);
        return;
    case POLICY_FINDING_NO_APPROVAL:
        describe_idle("valid_for", name, "stage.transitioned", to);
        return;
    case POLICY_FINDING_NO_REPORT:
        describe_idle("monitor", name, "monitoring.reported", to);
        return;
    case POLICY_FINDING_NO_INPUTS:
        describe_idle("licences", name, "an event that uses a version or starts a run", to);
        return;
    case POLICY_FINDING_NEVER_PERMITS:
        text_put(to,
                 "rule '%s' never permits anything: every event that it matches also "
                 "matches a forbid rule without clauses; narrow that forbid rule",
                 name);
        return;
    case POLICY_FINDING_GATE_ROLE:
    case POLICY_FINDING_GATE_APPROVALS:
    case POLICY_FINDING_GATE_EVIDENCE:
        text_put(to, "nobody can satisfy rule '%s' (%s): it requires %s, but %s", name,
                 location, asked, why_closed(finding));
        return;
    case POLICY_FINDING_LOCK_OUT:
        text_put(to,
                 "lock-out: under this policy nobody could append %s; permit it for "
                 "someone, and make sure that enough people can approve it",
                 policy_event(finding->event)->name);
        return;
    case POLICY_FINDING_NARROW:
        name_persons(load, finding->persons, asked);
        text_put(to,
                 "note: nobody could satisfy rule '%s' (%s) if the person whom it "
                 "excludes is one of: %s",
                 name, location, asked);
        return;
    case POLICY_FINDING_CUT:
        text_put(to, "note: only the first %d combinations of %s were checked",
                 POLICY_SURVEY_CELLS_MAX, policy_event(finding->event)->name);
        return;
    }
}

/* Returns the source position of a problem: that of its clause, or else of its rule. */
static struct config_location location_of(const struct policy_load *load,
                                          const struct policy_finding *finding)
{
    if (finding->rule == POLICY_NO_RULE) return (struct config_location){1, 1};
    const struct policy_rule_location *location = &load->file.locations[finding->rule];
    const bool is_clause = finding->type == POLICY_FINDING_CONTRADICTION ||
                           finding->type == POLICY_FINDING_NO_APPROVAL ||
                           finding->type == POLICY_FINDING_NO_REPORT ||
                           finding->type == POLICY_FINDING_NO_INPUTS ||
                           finding->type == POLICY_FINDING_GATE_ROLE ||
                           finding->type == POLICY_FINDING_GATE_APPROVALS ||
                           finding->type == POLICY_FINDING_GATE_EVIDENCE ||
                           finding->type == POLICY_FINDING_NARROW;

    return is_clause && finding->clause < POLICY_CLAUSES_MAX
               ? location->clauses[finding->clause]
               : location->rule;
}

static void sort_by_location(const struct policy_load *load, struct policy_findings *findings)
{
    for (uint32_t i = 1; i < findings->count; i++) {
        const struct policy_finding one = findings->items[i];
        uint32_t at = i;

        for (; at > 0 &&
               location_of(load, &findings->items[at - 1]).line > location_of(load, &one).line;
             at--)
            findings->items[at] = findings->items[at - 1];
        findings->items[at] = one;
    }
}

/* The problems and notes reported so far. */
struct report {
    struct cli *cli;
    const struct policy_load *load;
    json_t *list;
    json_t *result; /* the judgement of --report, or NULL */
    uint32_t wrong, notes;
};

/* Prints the problems and notes. `away` is the absent person, or NULL. */
static void tell(struct report *report, const struct policy_findings *findings,
                 const char *away)
{
    const struct policy_load *load = report->load;
    char text[TEXT_SIZE];

    report->wrong += findings->lost;
    for (uint32_t i = 0; i < findings->count; i++) {
        const struct policy_finding *finding = &findings->items[i];
        const struct config_location location = location_of(load, finding);
        const bool note = policy_finding_is_note(finding->type);
        struct text description = text_begin(text, sizeof text);

        describe(load, finding, &description);
        *(note ? &report->notes : &report->wrong) += 1;
        if (cli_flag(report->cli, "json"))
            out_push_pack(report->list, "{s:i, s:i, s:s?, s:b, s:s*, s:s}", "line",
                          (int)location.line, "column", (int)location.column, "rule",
                          finding->rule == POLICY_NO_RULE
                              ? NULL
                              : load->file.policy.rules[finding->rule].name,
                          "note", note, "away", away, "text", text);
        else
            cli_line(report->cli, NULL, "%s:%u:%u: %s%s%s%s", report->cli->arguments[0],
                     location.line, location.column, away == NULL ? "" : "while ",
                     away == NULL ? "" : away, away == NULL ? "" : " is absent: ", text);
    }
}

static enum tally_err sum_up(struct report *report)
{
    const struct policy *policy = &report->load->file.policy;
    const uint32_t persons = report->load->cases.persons_count;
    enum tally_err err = TALLY_OK;

    if (cli_flag(report->cli, "json"))
        err = cli_json(report->cli, "{s:s, s:i, s:i, s:i, s:O, s:O*}", "name", policy->name,
                       "rules", (int)policy->rules_count, "persons", (int)persons, "wrong",
                       (int)report->wrong, "findings", report->list, "result", report->result);
    else
        cli_line(report->cli, NULL, "%s: %u rules%s, %u problems, %u notes", policy->name,
                 policy->rules_count, persons == 0 ? ", checked without --persons" : "",
                 report->wrong, report->notes);
    if (report->result != NULL && !cli_flag(report->cli, "json"))
        policy_result_print(report->cli->output, report->result);
    if (err == TALLY_OK && report->wrong > 0)
        err = cli_invalid(report->cli, "found %u problems in %s", report->wrong,
                          report->cli->arguments[0]);
    if (err != TALLY_OK || !json_is_false(json_object_get(report->result, "passes")))
        return err;
    /* The status is that of a denial, but its text would say that something was recorded. */
    if (json_array_size(json_object_get(report->result, "thresholds")) == 0)
        output_note(report->cli->output,
                    "no threshold of the policy applies to %s, so a measured result would not "
                    "pass; check the suite, or give the one that you will record with --suite",
                    cli_text(report->cli, "report"));
    else
        output_note(report->cli->output, "%s would not pass every threshold",
                    cli_text(report->cli, "report"));
    return TALLY_E_DENIED;
}

static enum tally_err judge_result(struct report *report)
{
    static const char *const dependent[] = {"baseline", "suite",    "select",
                                            "samples",  "category", "model"};
    struct cli *cli = report->cli;
    const struct policy_result_options options = {.report = cli_text(cli, "report"),
                                                  .baseline = cli_text(cli, "baseline"),
                                                  .suite = cli_text(cli, "suite"),
                                                  .select = cli_text(cli, "select"),
                                                  .samples = cli_number(cli, "samples", 0),
                                                  .category = cli_text(cli, "category"),
                                                  .model = cli_text(cli, "model")};

    if (options.report != NULL)
        return policy_result_judge(&cli->context, &report->load->file.policy, &options,
                                   &report->result);
    for (size_t i = 0; i < COUNT(dependent); i++)
        if (cli_text(cli, dependent[i]) != NULL)
            return cli_invalid(cli, "--%s requires --report=FILE, the result to judge",
                               dependent[i]);
    return TALLY_OK;
}

/* Removes from `findings` the entries that also occur when nobody is absent. */
static void drop_known(struct policy_findings *findings, const struct policy_findings *known)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < findings->count; i++) {
        const struct policy_finding *one = &findings->items[i];
        bool is_known = false;

        for (uint32_t k = 0; k < known->count; k++)
            is_known |= known->items[k].type == one->type &&
                        known->items[k].rule == one->rule &&
                        known->items[k].clause == one->clause;
        if (!is_known) findings->items[count++] = *one;
    }
    findings->count = count;
}

/* Checks the policy with everyone present and, with --one-away, once without each person.
 * `findings` is scratch space for two results. */
static void survey(struct report *report, struct policy_findings findings[2])
{
    const struct policy_load *load = report->load;
    const uint32_t count = load->cases.persons_count;
    struct policy_person persons[POLICY_PERSONS_MAX];

    policy_survey(&load->file.policy, load->cases.persons, count, &findings[0]);
    sort_by_location(load, &findings[0]);
    tell(report, &findings[0], NULL);
    for (uint32_t i = 0; i < count && cli_flag(report->cli, "one-away"); i++) {
        if (!load->cases.persons[i].active) continue;
        memcpy(persons, load->cases.persons, count * sizeof *persons);
        persons[i].active = false;
        policy_survey(&load->file.policy, persons, count, &findings[1]);
        drop_known(&findings[1], &findings[0]);
        sort_by_location(load, &findings[1]);
        tell(report, &findings[1], persons[i].id);
    }
}

static enum tally_err run(struct cli *cli)
{
    struct policy_findings *findings = arena_zalloc(cli->arena, 2, sizeof *findings);
    const char *persons = cli_text(cli, "persons");
    struct policy_load load;

    if (findings == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    struct report report = {.cli = cli, .load = &load, .list = json_array()};
    enum tally_err err = policy_load_open(cli->output, cli->arguments[0], &load);
    if (err == TALLY_OK && persons != NULL)
        err = policy_load_cases(cli->output, persons, true, &load);
    if (err == TALLY_OK && persons == NULL && cli_flag(cli, "one-away"))
        err = cli_invalid(cli, "--one-away requires --persons=FILE, which lists the people");
    if (err == TALLY_OK) err = judge_result(&report);
    if (err == TALLY_OK) survey(&report, findings);
    if (err == TALLY_OK) err = sum_up(&report);
    json_decref(report.list);
    json_decref(report.result);
    policy_load_close(&load);
    return err;
}

static const struct cli_option options[] = {
    OPTION_TEXT(
        "persons", "FILE",
        "YAML file that lists the active people with their units, sites and roles; also "
        "find rules that these people cannot satisfy"),
    OPTION_FLAG(
        "one-away",
        "also find rules that cannot be satisfied while any one of these people is absent"),
    OPTION_TEXT("report", "FILE",
                "result file or output folder of an evaluation; also show how the thresholds "
                "would judge it"),
    OPTION_TEXT("baseline", "FILE", "result of the version in use, for the relative limits"),
    OPTION_TEXT("suite", "NAME", "the suite, as for 'tally evaluate'"),
    OPTION_TEXT("select", "SELECTOR[,...]",
                "the metrics in other JSON, as for 'tally evaluate'"),
    OPTION_NUMBER("samples", "N", 1, METRIC_SAMPLES_MAX,
                  "the number of samples, if the file does not state it"),
    OPTION_TEXT("category", "WORD",
                "judge the result only by the thresholds of this category, such as quality"),
    OPTION_TEXT("model", "NAME", "leave out the rules that name only other models"),
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the policy has problems, which are printed as file:line:column, or "
                      "--report cannot be recorded as a measured result"},
    {TALLY_E_MALFORMED, "a YAML file is invalid; every error is listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "a file does not exist"},
    {TALLY_E_DENIED, "the result of --report would not pass, or no threshold applies to it"},
};
const struct cli_command command_policy_check = {
    .name = "policy check",
    .arguments = "POLICY",
    CLI_OPTIONS(options),
    .summary = "find ineffective rules, unsatisfiable rules and lock-outs in a policy",
    .description =
        "Examines every combination of event type, subject, environment, tier, kind, data "
        "class and kind of actor that the rules distinguish. With --persons, it also checks "
        "for each combination whether these people could give all required approvals together. "
        "Each person counts once, and people whom a rule excludes do not count.\n\n"
        "A note is not a problem and does not affect the exit status. For example, a note "
        "names the people whose own involvement in a change would leave too few others to "
        "approve it.\n\n"
        "With --report, the command also reads a result as 'tally evaluate' does, and prints "
        "each threshold that applies to its suite, with the value and the outcome. If the file "
        "lacks a metric, a group or a suite, it prints the nearest name. It needs no ledger, "
        "so use it before you publish the policy.",
    .examples = "tally policy check --persons=persons.yaml default.yaml\n"
                "tally policy check --report=results.json acme.yaml",
    CLI_EXITS(exits),
    .run = run,
};
