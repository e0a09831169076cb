/* The commands 'tally policy compile' and 'test', which work on policy files, and 'explain',
 * which explains why a test case, a record or a new event is allowed or denied. */
#include <jansson.h>
#include <string.h>

#include "auditor/explain/explain.h"
#include "auditor/explain/policy_load.h"
#include "auditor/explain/policy_why.h"
#include "auditor/status/effects.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/setting.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/policy/policy_versions.h"
#include "governance/policy/policy_monitor.h"
#include "program/region.h"

/* ---- compile ------------------------------------------------------------------------- */

static enum tally_err compile(struct cli *cli, const struct policy_load *load)
{
    const struct policy_file *file = &load->file;
    const struct policy *policy = &file->policy;
    struct tally_diag diag = {""};
    const enum tally_err err = file_create(cli_text(cli, "out"), file->encoded, 0644, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:s, s:i, s:i, s:i, s:o, s:s}", "name", policy->name,
                        "feature_level", (int)policy_level(policy), "rules",
                        (int)policy->rules_count, "size", (int)file->encoded.size, "digest",
                        out_json_hash(file->digest.bytes), "file", cli_text(cli, "out"));
    cli_line(cli, NULL, "Compiled the policy %s into %s.", policy->name, cli_text(cli, "out"));
    if (policy_level(policy) > 1)
        cli_line(cli, "level", "requires feature level %u", policy_level(policy));
    cli_line(cli, "digest", "%s", OUT_HEX(file->digest.bytes));
    cli_detail(cli, "size", "%u rules, %zu bytes", policy->rules_count, file->encoded.size);
    return TALLY_OK;
}

/* Runs `work` on the policy of the first argument, and on the cases of a second one. */
static enum tally_err with_policy(struct cli *cli,
                                  enum tally_err (*work)(struct cli *,
                                                         const struct policy_load *))
{
    struct policy_load load;
    enum tally_err err = policy_load_open(cli->output, cli->arguments[0], &load);

    if (err == TALLY_OK && cli->arguments_count > 1)
        err = policy_load_cases(cli->output, cli->arguments[1], false, &load);
    if (err == TALLY_OK) err = work(cli, &load);
    policy_load_close(&load);
    return err;
}

static enum tally_err run_compile(struct cli *cli)
{
    return with_policy(cli, compile);
}

static const struct cli_option compile_options[] = {
    OPTION_TEXT("out", "FILE", "file to write the encoded policy to", .required = true),
    CLI_JSON,
};
static const struct cli_exit compile_exits[] = {
    {TALLY_E_MALFORMED, "a YAML file is invalid; errors are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "a YAML file does not exist"},
    {TALLY_E_CONFLICT, "FILE already exists"},
};
const struct cli_command command_policy_compile = {
    .name = "policy compile",
    .arguments = "POLICY",
    CLI_OPTIONS(compile_options),
    .summary = "compile a YAML policy into the encoding that the ledger stores",
    .description = "Writes the encoded policy and prints its digest, by which every decision "
                   "and every approval refers to the policy. The encoding is canonical: equal "
                   "policies have the same encoding, regardless of the order of their rules.",
    .examples = "tally policy compile --out=default.policy share/tally/policies/default.yaml",
    CLI_EXITS(compile_exits),
    .run = run_compile,
};

/* ---- test ---------------------------------------------------------------------------- */

static bool has(const uint16_t *ids, uint32_t count, uint16_t id)
{
    for (uint32_t i = 0; i < count; i++)
        if (ids[i] == id) return true;
    return false;
}

/* Does the rule set the lifetime, or find the breach, that the case expects? */
static bool has_effect(const struct policy *policy, const struct policy_rule *rule,
                       const struct policy_case *test)
{
    if (!policy_matches(policy, rule, &test->view)) return false;
    for (uint32_t i = 0; i < rule->clauses_count; i++)
        if (rule->clauses[i].type == POLICY_CLAUSE_VALID_FOR &&
            rule->clauses[i].valid_for_ms == test->valid_for_ms)
            return true;
    return test->breach && policy_monitor_rule(rule, &test->view, NULL) == POLICY_REPORT_BREACH;
}

/* Rule coverage. A PERMIT rule is covered by a case that it permits. Any other rule is covered
 * by a case in which it fails, sets the expected lifetime or finds the expected breach. */
static void note_seen(const struct policy *policy, const struct policy_case *test,
                      const struct policy_decision *decision, bool *seen)
{
    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect == POLICY_EFFECT_PERMIT)
            seen[i] |= decision->permitted_by == rule->id;
        else
            seen[i] |= has(decision->failed, decision->failed_count, rule->id) ||
                       has_effect(policy, rule, test);
    }
}

static bool lifetime_as_expected(const struct policy *policy, const struct policy_case *test)
{
    return !test->has_valid_for ||
           test->valid_for_ms == policy_valid_for_ms(policy, &test->view);
}

static bool breach_as_expected(const struct policy *policy, const struct policy_case *test)
{
    return !test->has_breach ||
           test->breach == (policy_monitor(policy, &test->view, NULL) == POLICY_REPORT_BREACH);
}

static bool as_expected(const struct policy *policy, const struct policy_case *test,
                        const struct policy_decision *decision)
{
    return test->expected && lifetime_as_expected(policy, test) &&
           breach_as_expected(policy, test) && test->allowed == decision->allowed &&
           test->failed_count == decision->failed_count &&
           memcmp(test->failed, decision->failed, test->failed_count * sizeof(uint16_t)) == 0;
}

static json_t *json_names(const struct policy *policy, const uint16_t *ids, uint32_t count)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < count; i++)
        out_push(list, json_string(policy_load_rule_name(policy, ids[i])));
    return list;
}

static json_t *json_case(const struct policy *policy, const struct policy_case *test,
                         const struct policy_decision *decision)
{
    return json_pack("{s:s, s:i, s:b, s:b, s:o, s:b, s:o}", "case", test->name, "line",
                     (int)test->location.line, "passed", as_expected(policy, test, decision),
                     "expected_allowed", test->allowed, "expected_failed",
                     json_names(policy, test->failed, test->failed_count), "allowed",
                     decision->allowed, "failed",
                     json_names(policy, decision->failed, decision->failed_count));
}

static void print_names(struct cli *cli, const struct policy *policy, const char *sign,
                        const uint16_t *ids, uint32_t count, const uint16_t *but,
                        uint32_t but_count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!has(but, but_count, ids[i]))
            cli_printf(cli, "      %s %s\n", sign, policy_load_rule_name(policy, ids[i]));
}

/* The difference: '-' was expected to fail and did not, '+' failed and was not expected to. */
static void print_difference(struct cli *cli, const struct policy *policy,
                             const struct policy_case *test,
                             const struct policy_decision *decision)
{
    const uint64_t valid_for_ms = policy_valid_for_ms(policy, &test->view);

    cli_printf(cli, "FAIL  %s:%u:%u: %s\n", cli->arguments[1], test->location.line,
               test->location.column, test->name);
    if (!test->expected) {
        cli_printf(cli, "      the case has no 'expect' key; the decision is: %s\n",
                   decision->allowed ? "allowed" : "denied");
        return;
    }
    if (test->allowed != decision->allowed)
        cli_printf(cli, "      expected %s, got %s\n", test->allowed ? "allowed" : "denied",
                   decision->allowed ? "allowed" : "denied");
    if (decision->allowed && !test->allowed)
        cli_printf(cli, "      permitted by %s\n",
                   policy_load_rule_name(policy, decision->permitted_by));
    if (!lifetime_as_expected(policy, test))
        cli_printf(cli, "      expected valid_for %s, got %s\n",
                   test->valid_for_ms == 0 ? "unlimited" : DURATION_TEXT(test->valid_for_ms),
                   valid_for_ms == 0 ? "unlimited" : DURATION_TEXT(valid_for_ms));
    if (!breach_as_expected(policy, test))
        cli_printf(cli, "      expected %s\n",
                   test->breach ? "a breach, got none" : "no breach, got one");
    print_names(cli, policy, "-", test->failed, test->failed_count, decision->failed,
                decision->failed_count);
    print_names(cli, policy, "+", decision->failed, decision->failed_count, test->failed,
                test->failed_count);
}

/* Reports the rules that no case covers, and returns their number. */
static uint32_t print_unseen(struct cli *cli, const struct policy_load *load, const bool *seen,
                             json_t *list)
{
    for (uint32_t i = 0; i < load->file.policy.rules_count; i++) {
        const struct policy_rule *rule = &load->file.policy.rules[i];

        if (seen[i]) continue;
        out_push(list, json_string(rule->name));
        if (!cli_flag(cli, "json"))
            cli_printf(cli,
                       "%s:%u:%u: rule '%s' is not covered: there is no case in which it %s\n",
                       cli->arguments[0], load->file.locations[i].rule.line,
                       load->file.locations[i].rule.column, rule->name,
                       rule->effect == POLICY_EFFECT_PERMIT ? "permits the event" : "fails");
    }
    return (uint32_t)json_array_size(list);
}

/* In a ledger, the class of an approval event is stated or unknown, but never absent. */
static void warn_of_absent_classes(struct cli *cli, const struct policy_load *load)
{
    const struct policy_case *first = NULL;
    uint32_t count = 0;

    for (uint32_t i = 0; i < load->cases.count; i++) {
        const struct policy_case *test = &load->cases.cases[i];
        struct policy_view view = test->view;
        struct policy_decision decision;

        if (!test->allowed || view.data_class != 0 ||
            !policy_event_has_inputs_class(view.event))
            continue;
        policy_decide(&load->file.policy, &view, &decision, NULL);
        if (!decision.allowed) continue;
        view.unknown |= FACT_DATA_CLASS;
        policy_decide(&load->file.policy, &view, &decision, NULL);
        if (!decision.allowed && count++ == 0) first = test;
    }
    if (first != NULL)
        cli_note(cli,
                 "%s:%u:%u: warning: the case '%s' has no data_class, and a ledger would deny "
                 "it for data without a class; add 'data_class' or 'unknown: [data_class]' "
                 "(such cases: %u)",
                 cli->arguments[1], first->location.line, first->location.column, first->name,
                 count);
}

static enum tally_err test_cases(struct cli *cli, const struct policy_load *load)
{
    const struct policy *policy = &load->file.policy;
    json_t *results = cli_keep(cli, json_array()), *unseen = cli_keep(cli, json_array());
    struct policy_decision decision;
    bool seen[POLICY_RULES_MAX] = {false};
    uint32_t failures = 0;
    enum tally_err err = TALLY_OK;

    warn_of_absent_classes(cli, load);
    for (uint32_t i = 0; i < load->cases.count; i++) {
        const struct policy_case *test = &load->cases.cases[i];

        policy_decide(policy, &test->view, &decision, NULL);
        note_seen(policy, test, &decision, seen);
        out_push(results, json_case(policy, test, &decision));
        if (as_expected(policy, test, &decision)) continue;
        failures++;
        if (!cli_flag(cli, "json")) print_difference(cli, policy, test, &decision);
    }
    const uint32_t unseen_count = print_unseen(cli, load, seen, unseen);
    if (cli_flag(cli, "json"))
        err = cli_json(cli, "{s:i, s:i, s:O, s:O}", "cases", (int)load->cases.count, "failures",
                       (int)failures, "unseen_rules", unseen, "results", results);
    else
        cli_line(cli, NULL, "%u cases, %u failed; %u of %u rules not covered",
                 load->cases.count, failures, unseen_count, policy->rules_count);
    if (err != TALLY_OK) return err;
    if (failures > 0)
        return cli_invalid(cli, "%u of %u cases did not give the expected result", failures,
                           load->cases.count);
    if (unseen_count > 0 && cli_flag(cli, "every-rule"))
        return cli_invalid(cli, "%u rules are not covered by any case; add a case for each",
                           unseen_count);
    return TALLY_OK;
}

static enum tally_err run_test(struct cli *cli)
{
    return with_policy(cli, test_cases);
}

static const struct cli_option test_options[] = {
    OPTION_FLAG("every-rule", "also fail if a rule is not covered by any case"),
    CLI_JSON,
};
static const struct cli_exit test_exits[] = {
    {TALLY_E_INVALID,
     "a case did not give the expected result; or, with --every-rule, a rule is not covered"},
    {TALLY_E_MALFORMED, "a YAML file is invalid; errors are listed as file:line:column"},
    {TALLY_E_NOT_FOUND, "a YAML file does not exist"},
};
const struct cli_command command_policy_test = {
    .name = "policy test",
    .arguments = "POLICY CASES",
    CLI_OPTIONS(test_options),
    .summary = "run test cases against a policy",
    .description = "CASES is a YAML file that defines people and test cases. Each case gives "
                   "an event, the facts that the policy evaluates, whether the event should be "
                   "allowed, and which rules should fail. For each case with an unexpected "
                   "result, the command prints the difference: '-' marks a rule that should "
                   "have failed but did not, and '+' marks a rule that failed unexpectedly.",
    .examples = "tally policy test default.yaml default.cases.yaml",
    CLI_EXITS(test_exits),
    .run = run_test,
};

/* ---- explain: cases ---------------------------------------------------------------------- */

static void print_explained(struct cli *cli, const struct policy_why *why,
                            const struct policy_case *test)
{
    cli_line(cli, "case", "%s (%s:%u)", test->name, cli->arguments[1], test->location.line);
    cli_line(cli, "event", "%s %s by %s", policy_event(test->view.event)->name,
             test->view.subject, test->view.persons[test->view.actor].id);
    cli_line(cli, "decision", "%s", why->decision.allowed ? "allowed" : "denied");
    policy_why_print(cli->output, why);
}

static json_t *json_explained(const struct policy_why *why, const struct policy_case *test)
{
    json_t *object = json_pack("{s:s, s:i, s:b}", "case", test->name, "line",
                               (int)test->location.line, "allowed", why->decision.allowed);

    (void)json_object_update_new(object, policy_why_json(why));
    return object;
}

static enum tally_err explain_cases(struct cli *cli, const struct policy_load *load)
{
    const char *wanted = cli_text(cli, "case");
    struct policy_why why = {.policy = &load->file.policy,
                             .misses = region_alloc(cli->region, sizeof *why.misses),
                             .path = cli->arguments[0],
                             .locations = load->file.locations};
    json_t *list = cli_keep(cli, json_array());
    uint32_t count = 0;

    for (uint32_t i = 0; i < load->cases.count; i++) {
        const struct policy_case *test = &load->cases.cases[i];

        if (wanted != NULL && strcmp(wanted, test->name) != 0) continue;
        why.view = &test->view;
        policy_decide(&load->file.policy, why.view, &why.decision, why.misses);
        if (cli_flag(cli, "json")) {
            out_push(list, json_explained(&why, test));
        } else {
            if (count > 0) (void)fputc('\n', cli->output->out);
            print_explained(cli, &why, test);
        }
        count++;
    }
    if (count == 0)
        return cli_failf(cli, TALLY_E_NOT_FOUND, "%s has no case '%s'", cli->arguments[1],
                         wanted == NULL ? "" : wanted);
    return cli_flag(cli, "json") ? cli_json(cli, "{s:O}", "cases", list) : TALLY_OK;
}

/* ---- explain: the command ---------------------------------------------------------------- */

static enum tally_err show_effects(struct output *output, const struct tally_effects *effects,
                                   json_t *object)
{
    json_t *json = effects_json(effects);

    if (json == NULL) return TALLY_E_NO_MEMORY;
    if (object == NULL) effects_print(output, json);
    out_put(object, "effects", json);
    return TALLY_OK;
}

static enum tally_err run_explain(struct cli *cli)
{
    const char *draft = cli_text(cli, "dry-run");
    const bool of_ledger = cli_flag(cli, "index") || draft != NULL;

    if (cli_any(cli, "history", "version", "at", "on", "against"))
        return policy_versions_run(cli);
    if (!of_ledger && cli->arguments_count == 2) return with_policy(cli, explain_cases);
    if (!of_ledger || cli->arguments_count > 0 || (cli_flag(cli, "index") && draft != NULL))
        return cli_invalid(cli, POLICY_EXPLAIN_CHOICES);
    if (!cli_flag(cli, "from-log"))
        return cli_invalid(cli,
                           "--index and --dry-run require a ledger; add --from-log=DIR|URL");
    const struct explain_options explain = {.log =
                                                options_source(cli, cli_text(cli, "from-log")),
                                            .threads = options_threads(cli),
                                            .key_file = cli_text(cli, "key"),
                                            .own_key_file = setting("TALLY_KEY"),
                                            .state = cli_text(cli, "state"),
                                            .show_effects = show_effects};

    return draft != NULL ? explain_draft(cli->output, &explain, draft)
                         : explain_record(cli->output, &explain, cli_number(cli, "index", 0));
}

static const struct cli_option explain_options[] = {
    OPTION_TEXT("case", "NAME", "explain only this case (default: every case in the file)"),
    OPTION_NUMBER("index", "N", 0, INT64_MAX,
                  "explain the decision on this record of a ledger"),
    OPTION_TEXT(
        "dry-run", "EVENT.json",
        "explain how the ledger would currently decide this event, and list its effects; "
        "nothing is signed or sent"),
    OPTION_TEXT("key", "FILE",
                "with --dry-run: assume that this key, public or secret, signed the event "
                "(default: the actor's newest key, or $TALLY_KEY if the event names no actor)"),
    OPTION_FLAG("history", "list every version of a ledger's policy, with its times in force"),
    OPTION_NUMBER("version", "N", 1, INT64_MAX,
                  "print the rules of this version of a ledger's policy, and what it changed"),
    OPTION_TEXT("at", "TIME",
                "like --version, for the version in force at this time in UTC, or at an offset "
                "such as -30d"),
    OPTION_TEXT("on", "DATE",
                "like --version, for the version in force at the end of this day in UTC"),
    OPTION_NUMBER("against", "N", 1, INT64_MAX,
                  "compare with this version (default: the one in force at the publication)"),
    OPTION_TEXT(
        "from-log", "DIR|URL",
        "ledger to read: a directory written by 'tally export', or the client addresses "
        "of nodes",
        .variable = "TALLY_CLUSTER"),
    SOURCE_TRUST,
    OPTION_TEXT("state", "DIR",
                "keep a verified copy of the log in DIR, as 'tally audit --state' does, and "
                "verify only the records that it lacks"),
    AUDIT_JOBS,
    CLI_CLIENT,
};
static const struct cli_exit explain_exits[] = {
    {TALLY_E_INVALID, "the options conflict"},
    {TALLY_E_MALFORMED, "a YAML file is invalid (errors are listed as file:line:column), "
                        "or EVENT.json is malformed"},
    {TALLY_E_NOT_FOUND, "the file, the case, the record or the version does not exist"},
    {TALLY_E_UNKNOWN_KEY,
     "the event would be refused without a decision, because no enrolled key was found"},
    {TALLY_E_SIGNERS,
     "the event would be refused without a decision, because signatures are missing"},
};
const struct cli_command command_policy_explain = {
    .name = "policy explain",
    .arguments = "[POLICY CASES]",
    CLI_OPTIONS(explain_options),
    .summary = "explain why an event is allowed or denied, or show a ledger's policies",
    .description =
        "Explains the decision on the cases in a file, on a record of a ledger (--index), or "
        "on an unsigned event (--dry-run). The output names the rule that permits the event, "
        "the rules that were satisfied and the rules that failed. It shows each rule's "
        "requirements, the facts that were evaluated, the missing approvals and evaluations, "
        "and the remaining time of any delay.\n\n"
        "The command replays the log as 'tally audit' does: up to that record for --index, and "
        "to the end for --dry-run. The explanation therefore uses the facts that the ledger "
        "had at that point. If the log fails the audit, no explanation is printed. EVENT.json "
        "has the format that 'tally append' reads.\n\n"
        "With --history, the command lists the versions of the ledger's policy, including "
        "those "
        "that never took effect. With --version, --at or --on, it prints one version: when it "
        "was "
        "in force, how it differs from its predecessor, and all its rules. These options audit "
        "the whole log.\n\n"
        "With --state, the command first extends the copy in DIR to the end of the log, and "
        "then replays only a few records from a saved state.",
    .examples =
        "tally policy explain default.yaml mine.yaml\n"
        "tally policy explain --index=1234 --from-log=acme-log --trust=acme.trust\n"
        "tally policy explain --dry-run=event.json --key=alice.pub --from-log=acme-log\n"
        "tally policy explain --history --from-log=acme-log --trust=acme.trust\n"
        "tally policy explain --on=2026-03-31 --from-log=acme-log --trust=acme.trust",
    CLI_EXITS(explain_exits),
    .run = run_explain,
};
