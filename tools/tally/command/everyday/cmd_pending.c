/* The command 'tally pending', which lists the approval requests and tasks that are waiting for
 * one principal or for anyone, and shows the review page of a request. */
#include <stdio.h>

#include "client/workflow/workflow.h"
#include "command/options.h"
#include "review/review_json.h"
#include "review/review_print.h"

static enum tally_err print_pending(struct cli *cli, const struct review_query *query)
{
    const bool as_json = cli_flag(cli, "json");
    struct tally_diag diag = {""};
    struct review *review = NULL;
    struct json_t *json = NULL;
    enum tally_err err = review_read(cli->cluster.client, query, &review, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (as_json)
        err = review_json(review, &json, &diag);
    else
        err = review_print(cli->output, query, review, &diag);
    review_close(review);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    return as_json ? out_json(cli->output, json) : TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct review_query query = {.environment = workflow_environment(&cli->context),
                                 .all = cli_flag(cli, "all"),
                                 .brief = !cli_flag(cli, "json"),
                                 .with_documents = !cli_flag(cli, "no-documents"),
                                 .documents = cli_text(cli, "documents"),
                                 .documents_client = cli->context.documents};
    char me[LIMIT_SUBJECT_SIZE + 1] = "";

    if (cli_flag(cli, "key") && cli_flag(cli, "principal"))
        return cli_invalid(cli, "give either --key or --principal, but not both");
    enum tally_err err = options_use_key(cli);

    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_PRINCIPAL, &query.person);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_VERSION, &query.version);
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "key")) (void)snprintf(me, sizeof me, "principal/%s", cli->key.name);
    if (query.person == NULL) query.person = me;
    return print_pending(cli, &query);
}

static const struct cli_option options[] = {
    OPTION_TEXT("key", "FILE",
                "show the items that are pending for the owner of this secret key, which also "
                "opens the document store's server (default: for anyone)"),
    OPTION_TEXT("principal", "NAME",
                "show the items that are pending for this principal, instead of --key"),
    OPTION_TEXT("version", "MODEL/VERSION",
                "show the review page of each open request for this version"),
    OPTION_TEXT("environment", "NAME", "show only the requests for this environment"),
    OPTION_FLAG(
        "all", "also show requests that you have approved or for which your approval would not "
               "count"),
    CLI_DOCUMENTS,
    OPTION_FLAG("no-documents",
                "do not read the document store, and show no reasons, comments, model cards, "
                "files or names"),
    CLI_CLUSTER,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist, or the version is not registered"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_pending = {
    .name = "pending",
    CLI_OPTIONS(options),
    .summary = "list the approval requests and tasks that are waiting for you",
    .description =
        "The command lists the open approval requests, followed by the emergencies that have "
        "not been reviewed and the erasures that are due.\n\n"
        "With a version, or if only one request is listed, it prints the review page, which "
        "docs/reference/review.md describes. --json always has all of its facts. Your own "
        "requests that can no longer be completed are listed separately.\n\n"
        "The output is an unverified response from one node. 'tally report bundle' proves "
        "the same facts from the whole log.",
    .examples = "tally pending --key=alice\ntally pending credit-scorer/7",
    CLI_EXITS(exits),
    .run = run,
};
