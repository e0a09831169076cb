#include "command/everyday/record_reader.h"

#include "command/options.h"
#include "formats/event/event_types.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "log/confirm.h"
#include "output/out.h"

enum { TEXT_SIZE = 2048 };

enum tally_err record_reader_open(struct cli *cli, bool fresh, struct record_reader *ret_reader)
{
    *ret_reader = (struct record_reader){.cli = cli};
    enum tally_err err = arena_open(RECORD_READER_ARENA_SIZE, &ret_reader->arena);
    if (err == TALLY_OK) err = arena_open(RECORD_READER_ARENA_SIZE, &ret_reader->names.arena);
    if (err != TALLY_OK) return cli_fail(cli, err, NULL);
    err = options_open_cluster(cli, fresh, &ret_reader->client);
    ret_reader->names.client = ret_reader->client;
    return err;
}

void record_reader_confirm(struct record_reader *reader)
{
    if (!cli_flag(reader->cli, "fresh")) confirm_or_warn(reader->cli->output, reader->client);
}

void record_reader_wait(struct record_reader *reader)
{
    if (reader->pool != NULL) pool_wait(reader->pool, &reader->asking);
}

void record_reader_close(struct record_reader *reader)
{
    pool_close(reader->pool);
    tally_client_close(reader->client);
    arena_close(reader->names.arena);
    arena_close(reader->arena);
}

/* ---- printing a record --------------------------------------------------------------- */

enum tally_err record_reader_print_json(struct record_reader *reader, struct bytes record,
                                        bool pretty)
{
    struct cli *cli = reader->cli;
    struct tally_diag diag = {""};
    struct bytes json = {0};
    const enum tally_err err =
        record_json_encode(record, pretty, rule_name, reader->arena, &json, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    (void)fprintf(cli->output->out, "%.*s\n", (int)json.size, (const char *)json.data);
    return TALLY_OK;
}

static void print_passkeys(struct cli *cli, const struct record *record)
{
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *signer = &record->event.signers[i];

        if (signer->assertion != NULL)
            (void)fprintf(cli->output->out, " [%s by passkey, %s]",
                          event_meaning_name(signer->meaning),
                          webauthn_text(signer->assertion));
    }
}

enum tally_err record_reader_print_line(struct record_reader *reader, struct bytes bytes)
{
    struct cli *cli = reader->cli;
    struct arena *arena = reader->arena;
    struct record *record = arena_zalloc(arena, 1, sizeof *record);
    struct event *event = arena_zalloc(arena, 1, sizeof *event);
    char time[OUT_TIME_SIZE], decision[TEXT_SIZE];
    struct tally_diag diag = {""};

    if (record == NULL || event == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = record_decode(bytes, arena, record, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    (void)fprintf(cli->output->out, "%-8llu %s ", (unsigned long long)record->index,
                  out_time_ms(record->time_ms, time));
    if (record->kind != RECORD_EVENT) {
        (void)fprintf(cli->output->out, "%s\n", record_kind_name(record->kind));
        return TALLY_OK;
    }
    err = record_event(record, arena, event, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct event_type_info *info = event_type_info(event->type);
    if (record->event.decision.failed_rules_count > 0)
        record_reader_wait(reader); /* looking up rule names needs the client */
    (void)fprintf(cli->output->out, "%s %s by %s", info == NULL ? "(cut)" : info->name,
                  event->subject, out_actor(event->actor));
    print_passkeys(cli, record);
    (void)fprintf(cli->output->out, ": %s\n",
                  denial_recorded(&reader->names, record, decision, sizeof decision));
    return TALLY_OK;
}
