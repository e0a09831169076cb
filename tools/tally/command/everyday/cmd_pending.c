/* The command 'tally pending', which lists the approval requests and tasks that are waiting for
 * one principal or for anyone, and shows the review page of a request. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "client/build/workflow.h"
#include "client/documents/documents_client.h"
#include "command/commands.h"
#include "command/everyday/request_print.h"
#include "command/options.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/event_types.h"
#include "log/cluster.h"
#include "output/out.h"
#include "review/review.h"

/* Determines the principal from --key or --principal. */
static enum tally_err find_me(struct cli *cli, struct user_key *key,
                              char ret_me[LIMIT_SUBJECT_SIZE + 1])
{
    const char *path = cli_text(cli, "key"), *name = cli_text(cli, "principal");
    struct tally_diag diag = {""};

    if (path != NULL && name != NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "give either --key or --principal, but not both");
    if (name != NULL)
        return workflow_subject(&cli->context, "principal", SUBJECT_PRINCIPAL, name, ret_me);
    if (path == NULL) return TALLY_OK;
    const enum tally_err err = keyfile_user_load(path, key, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    (void)snprintf(ret_me, LIMIT_SUBJECT_SIZE + 1, "principal/%s", key->name);
    cli->context.documents->signer = &key->signer;
    return TALLY_OK;
}

static enum tally_err list(struct cli *cli, struct user_key *key)
{
    char me[LIMIT_SUBJECT_SIZE + 1] = "", version[LIMIT_SUBJECT_SIZE + 1];
    const char *wanted = cli_text(cli, "version");
    const struct review_query query = {.person = me,
                                       .version = wanted == NULL ? NULL : version,
                                       .environment = workflow_environment(&cli->context),
                                       .all = cli_flag(cli, "all"),
                                       .brief = !cli_flag(cli, "json"),
                                       .with_documents = !cli_flag(cli, "no-documents"),
                                       .documents = cli_text(cli, "documents"),
                                       .documents_client = cli->context.documents};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    json_t *review = NULL;
    enum tally_err err = sign_init();

    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    err = find_me(cli, key, me);
    if (err == TALLY_OK && wanted != NULL)
        err = workflow_subject(&cli->context, "version", SUBJECT_VERSION, wanted, version);
    if (err == TALLY_OK) err = options_open_cluster(cli, true, &client);
    if (err != TALLY_OK) return err;
    err = review_read(client, &query, &review, &diag);
    cluster_calls->close(client);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (cli_flag(cli, "json")) return out_json(cli->output, review);
    request_print_all(cli, &query, review);
    json_decref(review);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    struct user_key key = {0};
    const enum tally_err err = list(cli, &key);

    cli->context.documents->signer = NULL;
    keyfile_user_wipe(&key);
    return err;
}

static const struct cli_option options[] = {
    {.name = "key",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "show the items that are pending for the owner of this secret key, which also "
             "opens the document store's server (default: for anyone)"},
    {.name = "principal",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "show the items that are pending for this principal, instead of --key"},
    {.name = "version",
     .type = CLI_TEXT,
     .argument = "MODEL/VERSION",
     .text = "show the review page of each open request for this version"},
    {.name = "environment",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "show only the requests for this environment"},
    {.name = "all",
     .type = CLI_FLAG,
     .text = "also show requests that you have approved or for which your approval would not "
             "count"},
    CLI_DOCUMENTS,
    {.name = "no-documents",
     .type = CLI_FLAG,
     .text = "do not read the document store, and show no reasons, comments, model cards, "
             "files or names"},
    CLI_CLUSTER,
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_NOT_FOUND, "the key file does not exist, or the version is not registered"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
const struct cli_command command_pending = {
    .name = "pending",
    .arguments = "",
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "list the approval requests and tasks that are waiting for you",
    .description =
        "The command lists the open approval requests, followed by the emergencies that have "
        "not been reviewed and the erasures that are due.\n\n"
        "With --version, or if only one request is listed, it prints the review page. The page "
        "shows the reason and the change request, the model card, the artifact and its inputs "
        "with their licences, the latest results with their reports, each metric beside its "
        "threshold and the value of the version in use, earlier rejections and comments, the "
        "votes so far, and what the policy still requires. It warns about open incidents, "
        "monitoring breaches and rollbacks of the same weights. --json always has all of these "
        "facts.\n\n"
        "The page also shows how the files and weights differ from the version in use, as "
        "'tally diff' does, but cuts long parts.\n\n"
        "Reasons, comments, model cards and people's names come from the document store. Each "
        "line of such a text begins with '|', and control characters are replaced. The page "
        "says if a document is missing, damaged or erased.\n\n"
        "Your own requests that can no longer be completed are listed separately. This happens "
        "when the policy was replaced, the request expired, or the weights were revoked.\n\n"
        "The output is an unverified response from one node. 'tally report bundle' proves "
        "the same facts from the whole log.",
    .examples =
        "tally pending --key=alice\ntally pending --key=alice --version=credit-scorer/7",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
