#include "command/events/sign_drop.h"

#include <jansson.h>

#include "client/read/history.h"
#include "output/out.h"

enum tally_err sign_drop(struct cli *cli, const struct waiting_source *source,
                         struct tally_hash hash)
{
    const char *cause = cli_flag(cli, "withdraw") ? DROP_WITHDRAWN : DROP_DECLINED;
    struct tally_diag diag = {""};
    struct history_event record;
    json_auto_t *notice = nullptr;
    const enum tally_err err = waiting_drop(source, hash, cause, &notice, &diag);

    /* The last signer may have been faster, also after the server's response. */
    if (history_event(cli->cluster, &hash, cli->arena, &record, NULL) == TALLY_OK)
        return cli_failf(cli, TALLY_E_CONFLICT,
                         "the event cannot be %s, because it is already record %llu and was "
                         "allowed; undo it with a new event",
                         cause, (unsigned long long)record.index);
    if (err != TALLY_OK)
        return cli_failf(cli, err, "the event is not %s: %s", cause, diag.text);
    cli_note(cli, DROP_LEAVES_FILES);
    if (cli->output->json) return out_json(cli->output, json_incref(notice));
    cli_line(cli, "dropped", "%s of %s no longer waits on the server, because %s",
             out_text_in(notice, "type"), out_text_in(notice, "subject"),
             out_text_in(notice, "reason"));
    return TALLY_OK;
}
