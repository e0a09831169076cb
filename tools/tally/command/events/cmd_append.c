#include <jansson.h>
#include <limits.h>

#include "base/limits.h"
#include "base/os/disk.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/people/admin_batch.h"
#include "formats/event/draft.h"

/* The JSON may be larger than the event that it describes, because hex doubles every byte. */
enum { JSON_SIZE_MAX = 4 * LIMIT_EVENT_SIZE };

static enum tally_err load_event(struct cli *cli, struct submit *submit, struct bytes file)
{
    struct tally_diag diag = {""};
    json_t *draft = NULL;
    enum tally_err err;

    if (pending_is(file)) {
        err = signers_open_listed(submit);
        return err == TALLY_OK ? submit_file(submit, file) : err;
    }
    err = draft_parse(file, &draft, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "%s: %s", cli->arguments[0], diag.text);
    const struct event_type_info *info = draft_type(draft); /* NULL: submit_draft() refuses */
    err = info == NULL || json_object_get(draft, "required_signers") != NULL
              ? signers_open_listed(submit)
              : signers_open(submit, info->type, draft);
    if (err == TALLY_OK) err = submit_draft(submit, draft);
    json_decref(draft);
    return err;
}

static enum tally_err append_several(struct cli *cli, const struct batch_file *file)
{
    const char *option = cli_first_given(cli, "key", "with", "out", "record-denial", "dry-run");

    if (option != NULL)
        return cli_failf(cli, TALLY_E_MALFORMED,
                         "the file contains %u events, so --%s cannot be used; sign or try it "
                         "with 'tally sign', and send it without that option",
                         file->count, option);
    return admin_batch_submit(cli, file, cli->arguments[0], NULL);
}

static enum tally_err run(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct bytes file = {0};
    const enum tally_err loaded =
        disk_read(cli->arguments[0], JSON_SIZE_MAX, cli->arena, &file, &diag);
    struct batch_file pending;

    if (loaded == TALLY_OK && batch_file_parse(file, cli->region, &pending, NULL) == TALLY_OK) {
        if (pending.count > 1) return append_several(cli, &pending);
        if (!cli_flag(cli, "dry-run")) options_name_receipt_by_hash(cli, &pending.events[0]);
    }
    /* An event that lists its signers needs no --key, and gets no signature unasked. */
    if (loaded == TALLY_OK && !pending_is(file) && !bytes_contain(file, "\"required_signers\""))
        cli_default(cli, "key", setting("TALLY_KEY"));
    for (uint32_t skip = 0;; skip++) {
        struct submit submit;
        enum tally_err err = options_open_attempt(cli, skip, &submit);

        if (err == TALLY_OK && loaded != TALLY_OK) err = cli_fail(cli, loaded, &diag);
        if (err == TALLY_OK) err = load_event(cli, &submit, file);
        if (err == TALLY_OK) err = submit_send(&submit);
        submit_close(&submit);
        if (!submit.passed_over) return err;
    }
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT(
        "key", "FILE",
        "secret key to sign with; without it, $TALLY_KEY signs an event that lists no signers"),
    SIGNERS_WITH,
    SUBMIT_OUT,
    SUBMIT_ACK,
    CLI_DOCUMENTS,
    SUBMIT_TRUST,
    SUBMIT_DENIAL,
    SUBMIT_DRY_RUN,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the options conflict, or the receipt file already exists"},
    {TALLY_E_MALFORMED,
     "EVENT.json or another input file is malformed; the message names the field"},
    {TALLY_E_SIGNATURE, "the event was refused because a signature is invalid, or a signature "
                        "in the receipt does not verify"},
    SUBMIT_TIMED_OUT,
    {TALLY_E_CONFLICT,
     "a different event already has this event id, FILE.pending contains a "
     "different event, or the stop was recorded earlier and may have been undone"},
    SUBMIT_NOT_COSIGNED,
    SUBMIT_DENIED,
    {TALLY_E_UNKNOWN_KEY, "the event was refused because the key is not enrolled"},
    {TALLY_E_WRONG_LEDGER,
     "the event was refused because it was created for a different ledger"},
    {TALLY_E_TOO_LARGE, "the event was refused because it exceeds a limit"},
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"},
};
const struct cli_command command_append = {
    .name = "append",
    .arguments = "EVENT.json",
    CLI_OPTIONS(options),
    .summary = "sign and record an event from a JSON file, and save its receipt",
    .description =
        "EVENT.json contains a subject and one payload. Field names are those of "
        "proto/event.proto, and byte strings are written in lower-case hexadecimal. The "
        "command fills in these fields if they are absent, and then signs the event: schema, "
        "ledger_id, event_id, actor (principal/<name of the key>), required_signers (the keys "
        "of --key and --with) and claimed_time_ms.\n\n"
        "The command is safe to retry. Before it sends the signed event, it saves the event as "
        "FILE.pending, where FILE is the receipt file (--out). It removes FILE.pending once "
        "the receipt is on disk. After a timeout or a crash, the same command finds "
        "FILE.pending and sends the identical event again, so the event is recorded only "
        "once.\n\n"
        "If several keys must sign an event, list them in required_signers or name them with "
        "--with. Each signer then adds a signature to FILE.pending with 'tally sign'. When all "
        "have signed, send the event with 'tally append FILE.pending', which needs no --out. "
        "If a server is known, the event also waits there, and the last 'tally sign HASH' "
        "records it.",
    .examples = "tally append --key=alice --out=model.tlog-proof model.json",
    CLI_EXITS(exits),
    .run = run,
};
