/* The command 'tally status', which lists the serving artifacts and whether each may run. */
#include <string.h>
#include <unistd.h>

#include "artifact/weights.h"
#include "auditor/log/cluster.h"
#include "auditor/status/overview.h"
#include "auditor/verify/question.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/rehearsed.h"
#include "crypto/keys/keyfile.h"

enum { FILES_MAX = 1024, SCREEN_ARTIFACTS = 10 };

/* Computes the digest of the weights from the file hashes in --file. */
static enum tally_err take_files(struct cli *cli, struct tally_hash *ret_weights)
{
    struct tally_hash files[FILES_MAX];
    const char *at = cli_text(cli, "file");
    char text[OUT_HEX_SIZE + 1];
    bool valid = true;
    size_t count = 0;

    while (valid && text_part(&at, text, sizeof text))
        valid = count < FILES_MAX &&
                bytes_unhex(text, strlen(text), files[count++].bytes, TALLY_HASH_BYTES);
    if (!valid || count == 0)
        return cli_invalid(
            cli,
            "invalid value --file=%s; give the SHA-256 of each weights file as 64 "
            "hexadecimal digits, separated by commas",
            cli_text(cli, "file"));
    weights_name_of(files, count, ret_weights);
    return TALLY_OK;
}

struct asked {
    struct tally_serving_query query;
    const char *me; /* principal/<id>, or "" */
};

/* A terminal gets the summary if there are many artifacts, or a problem to explain. */
static bool needs_summary(struct cli *cli, const struct overview_serving *serving)
{
    if (cli_flag(cli, "json") || cli->output->verbose || isatty(fileno(cli->output->out)) != 1)
        return false;
    for (uint32_t i = 0; i < serving->count; i++) {
        const struct overview_entry *entry = &serving->entries[i];

        if (!overview_may_run(entry) || entry->item.answer->warnings_count > 0 ||
            confirmation_is_overdue(entry->confirmation))
            return true;
    }
    return overview_artifacts_of(serving, cli->region).by_key.map.count > SCREEN_ARTIFACTS;
}

/* Prints the overview, and returns the answer of the first entry that may not run. */
static enum tally_err show(struct cli *cli, const void *context, bool is_rehearsal)
{
    const struct asked *asked = context;
    const struct tally_serving_query query = asked->query;
    struct tally_client *client = cli->cluster.client;
    struct overview_serving serving;
    struct overview_notices notices;
    enum tally_err err =
        overview_read_serving(cli->output, client, query, cli->region, &serving);

    if (err != TALLY_OK) return err;
    overview_add_gates(&serving, cli->region);
    overview_read_stops(&serving, cli->region);
    overview_read_notices(cli->output, client, asked->me, cli->region, &notices);
    notices.outlook = policy_outlook_read(cluster_of(client), cli->region);
    if (query.weights == NULL)
        notices.replaced = replaced_approvals_read(&serving, cli->region);
    if (is_rehearsal) {
        overview_close_notices(&notices);
        return TALLY_OK;
    }
    const bool summarise = needs_summary(cli, &serving);

    if (cli_flag(cli, "json"))
        err = out_json(cli->output, overview_json(&serving, &notices));
    else if (summarise)
        overview_print_summary(cli->output, query, &serving, clock_wall_ms(), cli->region);
    else if (cli->output->verbose)
        overview_print(cli->output, &serving);
    else
        overview_print_artifacts(cli->output, &serving, cli->region);
    if (err == TALLY_OK) overview_print_notices(cli->output, &serving, &notices);
    if (err == TALLY_OK && !summarise) overview_print_remedies(cli->output, &serving);
    overview_close_notices(&notices);

    if (err != TALLY_OK) return err;
    return serving.refused_count == 0 ? TALLY_OK : serving.entries[0].item.answer->check.answer;
}

static enum tally_err run(struct cli *cli)
{
    struct tally_hash weights;
    struct tally_serving_query query = {.strict = cli_flag(cli, "strict"),
                                        .weights =
                                            cli_flag(cli, "file") ? weights.bytes : NULL};
    char me[LIMIT_SUBJECT_SIZE + 1] = "";
    enum tally_err err = options_load_key(cli);

    if (cli_flag(cli, "key")) (void)snprintf(me, sizeof me, "principal/%s", cli->key.name);
    keyfile_user_wipe(&cli->key);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_ENVIRONMENT, &query.environment);
    if (query.environment != NULL) query.environment += strlen("environment/");
    if (err == TALLY_OK && query.weights != NULL) err = take_files(cli, &weights);
    if (err == TALLY_OK) err = options_connect(cli, true);
    return err == TALLY_OK ? rehearsed_run(cli, show, &(struct asked){query, me}) : err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("environment", "NAME",
                "list only this environment (default: all environments)"),
    OPTION_TEXT("file", "SHA256[,SHA256]",
                "list only the entries that serve these weights, given as the SHA-256 of each "
                "weights file"),
    QUESTION_STRICT(""),
    OPTION_TEXT(
        "key", "FILE",
        "count the approval requests that are waiting for the owner of this secret key; "
        "only the key's name is used"),
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_APPROVED, "a serving artifact is not approved for its environment, is "
                           "retired, or has an expired approval"},
    {TALLY_E_REVOKED, "a serving artifact is revoked"},
    {TALLY_E_BLOCKED, "a serving artifact is in quarantine, was built on a stopped input, or "
                      "was rolled back for safety or fairness"},
    {TALLY_E_ABSENT, "an artifact was observed at an endpoint but was never registered"},
    {TALLY_E_LEVEL, "the nodes are too old for this program"},
    {TALLY_E_WITHDRAWN,
     "a serving artifact was trained on data that are withdrawn or in quarantine"},
    {TALLY_E_FAILED, "a serving artifact failed the latest evaluation of a test suite"},
    {TALLY_E_IN_DOUBT,
     "the approval of a serving artifact depends on a signature by a compromised key"},
    {TALLY_E_WARNING, "with --strict: a serving artifact has a warning, or was observed at an "
                      "endpoint where it is not deployed"},
};
const struct cli_command command_status = {
    .name = "status",
    CLI_OPTIONS(options),
    .summary = "list the serving artifacts and whether each may run",
    .description =
        "Lists every live version, rollout, observed artifact and alias of an environment, "
        "with a line for each artifact at each place, and its warnings below. --verbose lists "
        "every replica on its own. Entries that may not run come first. The exit status is the "
        "one that 'tally check' gives for the first entry, so 0 means that every entry may "
        "run. The output is an unverified response from one node; 'tally report live' proves "
        "the same facts for any point in time.\n\n"
        "If there are problems or many artifacts, a terminal gets a summary instead: the "
        "numbers of models, versions "
        "and endpoints, and then each problem by its cause, with the action that clears it. To "
        "see every entry, pipe the output, as in 'tally status | less'.\n\n"
        "An artifact that was observed at an endpoint where it is neither live nor being "
        "rolled out has the warning not_deployed, which fails --strict. An endpoint at which "
        "no deployment was ever started has no such warning.\n\n"
        "Each observation has the time of its last confirmation. After two missed renewals it "
        "is overdue: its replica may have stopped, or may still be running.\n\n"
        "Each line has the states of the artifact's replicas: enforcing, fail-open, reporting, "
        "overdue, or no gate known. --verbose adds the weakest state of each endpoint. The "
        "states need feature level 8, and never change the exit status. " GATE_COVERAGE_CAVEAT
        "\n\n"
        "If a version was replaced and has not been recorded as serving for 14 days, the "
        "command prints how to withdraw its approval. A gate that records nothing could still "
        "serve that version.\n\n"
        "The command also reports the number of open approval requests, the emergencies that "
        "must be reviewed and the erasures that are due. If a newer variant of the policy in "
        "force is installed with this program, it lists the differences. It warns about a "
        "disaster recovery until an administrator has acknowledged it, and about a delegation "
        "whose expiry is near or whose giver could no longer grant it. It shows a pending "
        "policy with the command that cancels it, and warns of each kind of stop that nobody "
        "can record.",
    .examples = "tally status --environment=production",
    CLI_EXITS(exits),
    .run = run,
};
