/* The command 'tally status', which lists the serving artifacts and whether each may run. */
#include <jansson.h>
#include <string.h>

#include "artifact/weights.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "command/everyday/question.h"
#include "command/options.h"
#include "crypto/keys/keyfile.h"
#include "log/recoveries.h"
#include "status/answer.h"
#include "status/overview.h"
#include "status/serving_list.h"

enum { FILES_MAX = 1024 };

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

static void print(struct cli *cli, const json_t *rows)
{
    JSON_EACH (rows, row) {
        serving_print(cli->output, out_true_in(row, "may_run") ? "yes" : "no", row);
        if (!out_true_in(row, "may_run")) cli_line(cli, "", "%s", out_text_or_null(row, "why"));
        JSON_EACH (json_object_get(row, "warnings"), warning)
            answer_print_warning(cli->output, "", "but ", out_text_or_null(warning, "type"),
                                 out_text_or_null(warning, "text"));
        if (out_text_or_null(row, "valid_until") != NULL)
            cli_line(cli, "", "until %s", out_text_or_null(row, "valid_until"));
    }
}

static void tell_newer(struct cli *cli, const json_t *newer)
{
    if (newer == NULL) return;
    cli_note(cli,
             "policy/%s is an earlier edition than the one installed with this program; run "
             "'tally policy publish --policy=%s' to publish the installed edition, in which:",
             out_text_or_null(newer, "policy"), out_text_or_null(newer, "policy"));
    JSON_EACH (json_object_get(newer, "rules"), rule) {
        cli_note(cli, "  %s is %s", out_text_or_null(rule, "rule"),
                 out_text_or_null(rule, "change"));
        JSON_EACH (json_object_get(rule, "asks"), ask)
            cli_note(cli, "    %s", json_string_value(ask));
    }
}

static void tell_mismatches(struct cli *cli, const json_t *rows)
{
    size_t count = 0;

    JSON_EACH (rows, row) count += out_true_in(row, "differs");
    if (count > 0)
        cli_note(
            cli,
            "observations that differ from what is deployed: %zu; stop the server or record "
            "its deployment, or if it is gone, record a new observation with 'tally observe', "
            "or for a replica with 'tally observe --replica=NAME --stopped', or for all old "
            "ones with --older-than=AGE in place of --replica",
            count);
}

/* Advise on the first `count` rows, which are those with a no. */
static void advise(struct cli *cli, const json_t *rows, size_t count)
{
    size_t warned = 0, observed = 0;

    for (size_t i = 0; i < count; i++) {
        const json_t *row = json_array_get(rows, i);

        if (out_number_in(row, "status") == TALLY_E_WARNING)
            warned++;
        else if (out_is(row, "how", "observed"))
            observed++;
    }
    if (count > warned)
        cli_note(cli, "%zu of %zu entries should not be serving; %s", count - warned,
                 json_array_size(rows),
                 count - warned == observed
                     ? "stop the servers at which they were observed"
                     : "run 'tally deploy rollback' or 'tally deploy retire' for a deployment, "
                       "or 'tally alias set' for an alias");
    if (warned > 0)
        cli_note(cli, "%zu of %zu entries fail only --strict; resolve their warnings", warned,
                 json_array_size(rows));
}

static enum tally_err tell(struct cli *cli, json_t *overview)
{
    const json_t *rows = json_object_get(overview, "serving"), *first = json_array_get(rows, 0);
    const long long open = out_number_in(overview, "open_requests");
    enum tally_err err = TALLY_OK;
    size_t bad = 0;

    while (bad < json_array_size(rows) && !out_true_in(json_array_get(rows, bad), "may_run"))
        bad++;
    if (cli_flag(cli, "json"))
        err = out_json(cli->output, json_incref(overview));
    else
        print(cli, rows);
    if (err != TALLY_OK) return err;
    JSON_EACH (json_object_get(overview, "due"), duty)
        cli_note(cli,
                 "%s %s: the response to %s of %s; run 'tally pending' for the command to use",
                 out_true_in(duty, "late") ? "overdue since" : "due by",
                 out_text_or_null(duty, "due"), out_text_or_null(duty, "event"),
                 out_text_or_null(duty, "subject"));
    recovery_notice_print(cli->output, json_object_get(overview, "unacknowledged_recovery"));
    delegations_print_notices(cli->output, json_object_get(overview, "delegations_at_risk"));
    tell_newer(cli, json_object_get(overview, "newer_policy"));
    if (open > 0)
        cli_note(cli, "approval requests that %s: %lld; run 'tally pending' to list yours",
                 !cli_flag(cli, "key") ? "are open" : "are waiting for you", open);
    if (json_array_size(rows) == 0) cli_note(cli, "nothing is live");
    tell_mismatches(cli, rows);
    if (bad == 0) return TALLY_OK;
    advise(cli, rows, bad);
    return (enum tally_err)out_number_in(first, "status");
}

static enum tally_err run(struct cli *cli)
{
    struct tally_hash weights;
    struct tally_serving_query query = {.strict = cli_flag(cli, "strict"),
                                        .weights =
                                            cli_flag(cli, "file") ? weights.bytes : NULL};
    char me[LIMIT_SUBJECT_SIZE + 1] = "";
    json_t *overview = NULL;
    enum tally_err err = options_load_key(cli);

    if (cli_flag(cli, "key")) (void)snprintf(me, sizeof me, "principal/%s", cli->key.name);
    keyfile_user_wipe(&cli->key);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_ENVIRONMENT, &query.environment);
    if (query.environment != NULL) query.environment += strlen("environment/");
    if (err == TALLY_OK && query.weights != NULL) err = take_files(cli, &weights);
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err == TALLY_OK)
        err = overview_read(cli->output, cli->cluster.client, query, me, &overview);
    return err == TALLY_OK ? tell(cli, cli_keep(cli, overview)) : err;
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
    {TALLY_E_BLOCKED, "a serving artifact is in quarantine, or was built on a revoked input"},
    {TALLY_E_ABSENT, "an artifact was observed at an endpoint but was never registered"},
    {TALLY_E_LEVEL, "with --strict: the node is too old to support this option"},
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
        "each with its warnings. Entries that may not run come first. The exit status is the "
        "one that 'tally check' gives for the first entry, so 0 means that every entry may "
        "run. The output is an unverified response from one node; 'tally report live' proves "
        "the same facts for any point in time.\n\n"
        "An artifact that was observed at an endpoint where it is neither live nor being "
        "rolled out has the warning not_deployed, which fails --strict. An endpoint at which "
        "no deployment was ever started has no such warning.\n\n"
        "The command also reports the number of open approval requests, the emergencies that "
        "must be reviewed and the erasures that are due. If a newer edition of the policy in "
        "force is installed with this program, it lists the differences. It warns about a "
        "disaster recovery until an administrator has acknowledged it, and about a delegation "
        "that expires within 14 days or whose giver could no longer grant it.",
    .examples = "tally status --environment=production",
    CLI_EXITS(exits),
    .run = run,
};
