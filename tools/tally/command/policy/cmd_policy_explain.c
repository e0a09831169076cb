/* The command 'tally policy explain', which explains why a test case, a record or a new event
 * is allowed or denied. */
#include <jansson.h>
#include <string.h>

#include "command/options.h"
#include "explain/explain.h"
#include "explain/policy_load.h"
#include "explain/policy_why.h"
#include "output/out.h"
#include "status/effects.h"

/* ---- cases --------------------------------------------------------------------------- */

static void print_case(struct cli *cli, const struct policy_why *why,
                       const struct policy_case *test)
{
    cli_line(cli, "case", "%s (%s:%u)", test->name, cli->arguments[1], test->location.line);
    cli_line(cli, "event", "%s %s by %s", policy_event(test->view.event)->name,
             test->view.subject, test->view.persons[test->view.actor].id);
    cli_line(cli, "decision", "%s", why->decision.allowed ? "allowed" : "denied");
    policy_why_print(cli->output, why);
}

static json_t *json_case(const struct policy_why *why, const struct policy_case *test)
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
                             .misses = arena_alloc(cli->arena, sizeof *why.misses),
                             .path = cli->arguments[0],
                             .locations = load->file.locations};
    json_t *list = json_array();
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    if (why.misses == NULL || list == NULL) err = cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    for (uint32_t i = 0; err == TALLY_OK && i < load->cases.count; i++) {
        const struct policy_case *test = &load->cases.cases[i];

        if (wanted != NULL && strcmp(wanted, test->name) != 0) continue;
        why.view = &test->view;
        policy_decide(&load->file.policy, why.view, &why.decision, why.misses);
        if (cli_flag(cli, "json")) {
            out_push(list, json_case(&why, test));
        } else {
            if (count > 0) (void)fputc('\n', cli->output->out);
            print_case(cli, &why, test);
        }
        count++;
    }
    if (err == TALLY_OK && count == 0)
        err = cli_failf(cli, TALLY_E_NOT_FOUND, "%s has no case '%s'", cli->arguments[1],
                        wanted == NULL ? "" : wanted);
    else if (err == TALLY_OK && cli_flag(cli, "json"))
        err = cli_json(cli, "{s:O}", "cases", list);
    json_decref(list);
    return err;
}

static enum tally_err run_cases(struct cli *cli)
{
    struct policy_load load;

    enum tally_err err = policy_load_open(cli->output, cli->arguments[0], &load);
    if (err == TALLY_OK) err = policy_load_cases(cli->output, cli->arguments[1], false, &load);
    if (err == TALLY_OK) err = explain_cases(cli, &load);
    policy_load_close(&load);
    return err;
}

/* ---- the command --------------------------------------------------------------------- */

static enum tally_err show_effects(struct output *output, const struct tally_effects *effects,
                                   json_t *object)
{
    json_t *json = effects_json(effects);

    if (json == NULL) return TALLY_E_NO_MEMORY;
    if (object != NULL)
        return json_object_set_new(object, "effects", json) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
    effects_print(output, json);
    json_decref(json);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const char *draft = cli_text(cli, "dry-run");
    const bool of_ledger = cli_flag(cli, "index") || draft != NULL;

    if (!of_ledger && cli->arguments_count == 2) return run_cases(cli);
    if (!of_ledger || cli->arguments_count > 0 || (cli_flag(cli, "index") && draft != NULL))
        return cli_invalid(
            cli, "give exactly one of: POLICY and CASES, --index=N, or --dry-run=EVENT.json");
    if (cli_text(cli, "from-log") == NULL)
        return cli_invalid(cli,
                           "--index and --dry-run require a ledger; add --from-log=DIR|URL");
    const struct explain_options explain = {.log =
                                                options_source(cli, cli_text(cli, "from-log")),
                                            .threads = options_threads(cli),
                                            .key_file = cli_text(cli, "key"),
                                            .state = cli_text(cli, "state"),
                                            .show_effects = show_effects};

    return draft != NULL ? explain_draft(cli->output, &explain, draft)
                         : explain_record(cli->output, &explain, cli_number(cli, "index", 0));
}

static const struct cli_option options[] = {
    OPTION_TEXT("case", "NAME", "explain only this case (default: every case in the file)"),
    OPTION_NUMBER("index", "N", 0, INT64_MAX,
                  "explain the decision on this record of a ledger"),
    OPTION_TEXT(
        "dry-run", "EVENT.json",
        "explain how the ledger would currently decide this event, and list its effects; "
        "nothing is signed or sent"),
    OPTION_TEXT("key", "FILE",
                "with --dry-run: assume that this key, public or secret, signed the event "
                "(default: the actor's newest key)"),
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
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the options conflict"},
    {TALLY_E_MALFORMED, "a YAML file is invalid (every error is listed as file:line:column), "
                        "or EVENT.json is malformed"},
    {TALLY_E_NOT_FOUND, "the file, the case or the record does not exist"},
    {TALLY_E_UNKNOWN_KEY,
     "the event would be refused without a decision, because no enrolled key was found"},
    {TALLY_E_SIGNERS,
     "the event would be refused without a decision, because signatures are missing"},
};
const struct cli_command command_policy_explain = {
    .name = "policy explain",
    .arguments = "[POLICY CASES]",
    CLI_OPTIONS(options),
    .summary = "explain why an event is allowed or denied",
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
        "With --state, the command first extends the copy in DIR to the end of the log, and "
        "then replays only a few records from a saved state.",
    .examples = "tally policy explain default.yaml mine.yaml\n"
                "tally policy explain --index=1234 --from-log=acme-log --trust=acme.trust\n"
                "tally policy explain --dry-run=event.json --key=alice.pub --from-log=acme-log",
    CLI_EXITS(exits),
    .run = run,
};
