#include "cli/cli_documents.h"

#include "client/documents/documents_client.h"

enum tally_err cli_documents_run(struct cli *cli)
{
    struct documents_client client = {
        .trust_file = cli_text_if_any(cli, "trust"),
        .ca_file = cli_text_if_any(cli, "ca"),
        /* Root keys are not enrolled, so the server does not know them. */
        .key_file =
            cli_text_if_any(cli, "as-root") != NULL ? NULL : cli_text_if_any(cli, "key"),
        .timeout_ms = cli_has(cli, "documents") && cli_has(cli, "timeout")
                          ? (uint32_t)cli_duration_ms(cli, "timeout", 0)
                          : 0};
    struct tally_diag diag = {""};

    cli->context.documents = &client;
    const enum tally_err err = cli->command->run(cli);
    if (err == TALLY_OK && !client.warned &&
        documents_client_failure(&client, &diag) != TALLY_OK)
        cli_note(cli, "warning: documents and names are left out: %s", diag.text);
    cli->context.documents = NULL;
    documents_client_close(&client);
    return err;
}
