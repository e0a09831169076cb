#include <jansson.h>
#include <string.h>
#include <tally/service.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "client/read/late.h"
#include "client/recorder/denials.h"
#include "client/recorder/outbox.h"
#include "client/recorder/recorder.h"
#include "client/workflow/offline/document_spool.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/record/batch.h"
#include "program/allocated.h"

/* Accumulates the events that were listed or sent. */
struct shown {
    struct cli *cli;
    struct json_t *events; /* for --json */
    uint64_t count, refused, queued, oldest_ms;
    enum tally_err err; /* of an event that was sent */
};

static void show_event(struct shown *shown, const struct event *event, uint64_t time_ms)
{
    if (shown->count++ == 0) shown->oldest_ms = time_ms;
    if (!cli_flag(shown->cli, "json"))
        cli_line(shown->cli, NULL, "%s %s %s %s", OUT_TIME_MS(time_ms),
                 OUT_HEX(event->hash.bytes), event_type_name(event->type), event->subject);
    else
        out_push_pack(shown->events, "{s:o, s:o, s:s, s:s, s:o}", "taken_ms",
                      out_json_number(time_ms), "taken", out_json_time(time_ms), "type",
                      event_type_name(event->type), "subject", event->subject, "event_hash",
                      out_json_hash(event->hash.bytes));
}

static enum tally_err show_batch(void *context, const struct outbox_batch *batch)
{
    struct shown *shown = context;
    const struct batch_signer *signers = NULL;
    uint32_t events_count = 0, signers_count = 0;
    const struct bytes *events = NULL;
    struct arena *arena = arena_or_stop();
    enum tally_err err = batch_split(batch->bytes, arena, &events, &events_count, &signers,
                                     &signers_count, NULL);

    for (uint32_t i = 0; i < events_count && err == TALLY_OK; i++) {
        struct event event;

        err = event_decode(events[i], arena, &event, NULL);
        if (err == TALLY_OK) show_event(shown, &event, batch->time_ms);
    }
    arena_close(arena);
    return err;
}

/* Its ledger id is zero, which suffices for counting documents and for the denials. */
static struct outbox_home home_of(struct cli *cli, const char *path)
{
    return (struct outbox_home){
        .path = arena_printf(cli->arena, "%.*s", (int)outbox_stem_size(path), path)};
}

static void show_denials(struct cli *cli, const json_t *reports)
{
    JSON_EACH (reports, report)
        cli_note(cli, "warning: %s %s %s%s: %s", out_text_in(report, "event_hash"),
                 out_text_in(report, "type"), out_text_in(report, "subject"),
                 out_true_in(report, "is_stop") ? " (a possible stop)" : "",
                 out_text_in(report, "why"));
    if (json_array_size(reports) > 0)
        cli_note(cli,
                 "%zu events were denied or held back; when you have dealt with one, remove "
                 "its report with --acknowledge=HASH",
                 json_array_size(reports));
}

static enum tally_err show(struct cli *cli, const char *path)
{
    struct shown shown = {.cli = cli, .events = cli_keep(cli, json_array())};
    struct outbox_seen seen = {0};
    struct tally_diag diag = {""};
    const enum tally_err err = outbox_read(path, NULL, &seen, show_batch, &shown, &diag);
    const uint64_t now_ms = clock_wall_ms();
    const uint64_t age_ms =
        shown.count > 0 && now_ms > shown.oldest_ms ? now_ms - shown.oldest_ms : 0;

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    const struct outbox_home home = home_of(cli, path);
    const uint64_t documents_count = document_spool_count(&home);
    json_t *denied = cli_keep(cli, denials_list(home.path));

    if (cli_flag(cli, "json"))
        return cli_json(cli, "{s:o, s:o, s:o, s:O, s:O, s:o}", "events",
                        out_json_number(shown.count), "oldest_age_ms", out_json_number(age_ms),
                        "records_seen", out_json_number(seen.size), "waiting", shown.events,
                        "denied", denied, "documents", out_json_number(documents_count));
    if (shown.count == 0)
        cli_line(cli, NULL, "no events are queued");
    else
        cli_line(cli, NULL, "%llu events are queued; the oldest was queued %llu s ago",
                 (unsigned long long)shown.count, (unsigned long long)(age_ms / 1000));
    if (documents_count > 0)
        cli_line(cli, NULL, "%llu documents wait for their upload",
                 (unsigned long long)documents_count);
    show_denials(cli, denied);
    return TALLY_OK;
}

/* ---- --send -------------------------------------------------------------------------- */

static void sent(void *context, const struct tally_recorded *recorded)
{
    struct shown *shown = context;
    const enum tally_err err = recorded->err;

    if (recorded->receipt.size > 0) {
        shown->count++;
        if (shown->cli->output->verbose || recorded->failed_rules_count > 0)
            cli_line(shown->cli, NULL, "%s is record %llu%s", OUT_HEX(recorded->event_hash),
                     (unsigned long long)recorded->index,
                     recorded->failed_rules_count == 0 ? "" : ", denied");
        if ((err != TALLY_OK && err != TALLY_E_DENIED) ||
            late_is_among(recorded->failed_rules, recorded->failed_rules_count))
            cli_note(shown->cli, "event %s: %s", OUT_HEX(recorded->event_hash), recorded->why);
    } else if (err == TALLY_E_TIMEOUT || err == TALLY_E_SPLIT_VIEW ||
               err == TALLY_E_WRONG_LEDGER) {
        shown->queued++;
    } else {
        shown->refused++;
        cli_note(shown->cli, "%s event %s, which is kept in the outbox's .refused file: %s",
                 err == TALLY_E_INVALID ? "did not send" : "the ledger refused",
                 OUT_HEX(recorded->event_hash), recorded->why);
    }
    /* A missing cosignature hides no other error, and no error hides a split view. */
    if (err != TALLY_OK && shown->err != TALLY_E_SPLIT_VIEW &&
        (err != TALLY_E_QUORUM || shown->err == TALLY_OK))
        shown->err = err;
}

/* Waits until the queue is empty, or until no event has left it for `patience_ms`. */
static void wait_while_sending(struct tally_service *service, uint64_t patience_ms,
                               struct tally_service_status *ret_status)
{
    uint64_t waiting = UINT64_MAX, until_ms = 0;

    do {
        (void)!tally_service_wait(service, 200);
        tally_service_status(service, ret_status);
        if (ret_status->waiting < waiting) until_ms = clock_monotonic_ms() + patience_ms;
        waiting = ret_status->waiting;
    } while (waiting > 0 && clock_monotonic_ms() < until_ms);
}

static enum tally_err send_all(struct cli *cli, const char *path)
{
    const char *trust_path = cli_text(cli, "trust"), *urls = cli_text(cli, "cluster");
    struct tally_service_status status = {0};
    struct shown shown = {.cli = cli};
    struct tally_service *service = NULL;
    struct tally_diag diag = {""};
    struct bytes trust = {0};

    if (urls == NULL || trust_path == NULL)
        return cli_invalid(cli, "--send requires --cluster=URL and --trust=FILE");
    if (!disk_exists(path))
        return cli_failf(cli, TALLY_E_NOT_FOUND, "outbox file %s does not exist", path);
    const struct cluster_options cluster = options_cluster(cli);
    enum tally_err err = cluster_check_ca(&cluster, &diag);
    if (err == TALLY_OK)
        err = disk_read_trust(trust_path, LIMIT_TRUST_FILE_SIZE, cli->arena, &trust, &diag);
    const struct tally_service_options options = {.urls = urls,
                                                  .ca_file = cluster_ca(&cluster),
                                                  .trust = trust.data,
                                                  .trust_size = trust.size,
                                                  .outbox = path,
                                                  .outbox_max = UINT64_MAX,
                                                  .left_over = sent,
                                                  .left_over_context = &shown};
    if (err == TALLY_OK) err = tally_service_open(&options, &service, &diag);
    if (err == TALLY_OK) err = recorder_outbox_error(service, &diag);
    if (err != TALLY_OK) {
        tally_service_close(service);
        return cli_fail(cli, err, &diag);
    }
    wait_while_sending(service, cli_duration_ms(cli, "timeout", CLUSTER_TIMEOUT_S), &status);
    tally_service_close(service); /* this reports the remaining events to sent() */
    if (shown.queued > 0)
        return cli_failf(cli,
                         shown.err == TALLY_E_SPLIT_VIEW || shown.err == TALLY_E_WRONG_LEDGER
                             ? shown.err
                             : TALLY_E_TIMEOUT,
                         "%llu events are still queued%s%.200s",
                         (unsigned long long)shown.queued,
                         status.trouble[0] == '\0' ? "" : ": ", status.trouble);
    cli_line(cli, NULL, "%llu events were recorded and %llu were refused; no events are queued",
             (unsigned long long)shown.count, (unsigned long long)shown.refused);
    return shown.err;
}

/* Also fails if documents are left, and lists the denials of this and of earlier runs. */
static enum tally_err send_and_tell(struct cli *cli, const char *path)
{
    const struct outbox_home home = home_of(cli, path);
    const enum tally_err err = send_all(cli, path);

    show_denials(cli, cli_keep(cli, denials_list(home.path)));
    if (err != TALLY_OK || document_spool_count(&home) == 0) return err;
    return cli_failf(cli, TALLY_E_TIMEOUT,
                     "documents still wait in %s.documents; check that their store is "
                     "reachable, and that TALLY_KEY or TALLY_TOKEN gives access to it",
                     home.path);
}

static enum tally_err acknowledge(struct cli *cli, const char *path, const char *hex)
{
    uint8_t hash[TALLY_HASH_BYTES];

    if (!bytes_unhex(hex, strlen(hex), hash, sizeof hash))
        return cli_invalid(cli, "--acknowledge: give the 64 hex digits of the event's hash");
    if (denials_remove(home_of(cli, path).path, hash)) return TALLY_OK;
    return cli_failf(
        cli, TALLY_E_NOT_FOUND,
        "'%s' has no report with this hash that you can remove; run 'tally outbox' "
        "to list the reports",
        path);
}

/* Discards the outbox's last seen checkpoint, so that it accepts a restored ledger. */
static enum tally_err accept_loss(struct cli *cli, const char *path)
{
    struct outbox *outbox = NULL;
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;
    enum tally_err err = outbox_read(path, &ledger_id, NULL, NULL, NULL, &diag);

    if (err == TALLY_OK) err = outbox_open(path, &ledger_id, UINT64_MAX, &outbox, &diag);
    if (err == TALLY_OK) err = outbox_forget(outbox, &diag);
    outbox_close(outbox);
    return cli_status(cli, err, &diag);
}

/* ---- --refuse ------------------------------------------------------------------------ */

struct search {
    struct cli *cli;
    struct tally_hash hash;
    bool found;
};

/* Selects the batch with the event, and names all of its events. */
static bool has_event(void *context, const struct outbox_batch *batch)
{
    struct search *search = context;
    const struct batch_signer *signers = NULL;
    uint32_t events_count = 0, signers_count = 0;
    const struct bytes *events = NULL;
    struct arena *arena = arena_or_stop();
    struct event event;
    bool found = false;

    if (batch_split(batch->bytes, arena, &events, &events_count, &signers, &signers_count,
                    NULL) != TALLY_OK)
        events_count = 0;
    for (uint32_t i = 0; i < events_count && !found; i++)
        found = event_decode(events[i], arena, &event, NULL) == TALLY_OK &&
                hash_equal(&event.hash, &search->hash);
    for (uint32_t i = 0; i < events_count && found; i++)
        if (event_decode(events[i], arena, &event, NULL) == TALLY_OK)
            cli_note(search->cli, "moving %s %s %s%s", OUT_HEX(event.hash.bytes),
                     event_type_name(event.type), event.subject,
                     hash_equal(&event.hash, &search->hash)
                         ? ""
                         : ", which was signed with it; record this event again");
    arena_close(arena);
    search->found |= found;
    return found;
}

static enum tally_err refuse(struct cli *cli, const char *path, const char *hex)
{
    struct search search = {.cli = cli};
    struct outbox *outbox = NULL;
    struct tally_diag diag = {""};
    struct tally_hash ledger_id;

    if (!bytes_unhex(hex, strlen(hex), search.hash.bytes, TALLY_HASH_BYTES))
        return cli_invalid(cli, "--refuse: give the 64 hex digits of the event's hash");
    enum tally_err err = outbox_read(path, &ledger_id, NULL, NULL, NULL, &diag);

    if (err == TALLY_OK) err = outbox_open(path, &ledger_id, UINT64_MAX, &outbox, &diag);
    if (err == TALLY_OK) err = outbox_refuse_some(outbox, has_event, &search, &diag);
    outbox_close(outbox);
    if (err != TALLY_OK || search.found) return cli_status(cli, err, &diag);
    return cli_failf(cli, TALLY_E_NOT_FOUND,
                     "no event in '%s' has this hash; run 'tally outbox' to list the events",
                     path);
}

static enum tally_err run(struct cli *cli)
{
    const char *path = cli->arguments[0], *hash = cli_text(cli, "refuse");
    enum tally_err err = hash == NULL ? TALLY_OK : refuse(cli, path, hash);

    if (err == TALLY_OK && cli_text(cli, "acknowledge") != NULL)
        err = acknowledge(cli, path, cli_text(cli, "acknowledge"));
    if (err == TALLY_OK && cli_flag(cli, "accept-loss")) err = accept_loss(cli, path);
    if (err != TALLY_OK) return err;
    return cli_flag(cli, "send") ? send_and_tell(cli, path) : show(cli, path);
}

static const struct cli_option options[] = {
    OPTION_FLAG(
        "send",
        "send the queued events to the ledger; the service that queued them must not be "
        "running"),
    OPTION_TEXT("cluster", "URL[,URL]", "with --send: client addresses of the nodes",
                .variable = "TALLY_CLUSTER"),
    CLI_CA,
    CLI_TRUST("with --send: trust file to verify receipts against"),
    OPTION_FLAG("accept-loss",
                "continue with a ledger that was restored from a backup and has fewer records "
                "than this outbox last saw"),
    OPTION_TEXT("refuse", "HASH",
                "move the event with this hash, and those that were signed with it, to "
                "FILE.refused, so that the service does not send them"),
    OPTION_TEXT("acknowledge", "HASH", "remove the report of the denied event with this hash"),
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_MALFORMED, "FILE is not an outbox file"},
    {TALLY_E_CORRUPT, "an event in the middle of FILE is damaged"},
    {TALLY_E_NOT_FOUND, "FILE does not exist, or lacks the event of --refuse or --acknowledge"},
    {TALLY_E_BUSY,
     "with --send, --accept-loss or --refuse: the service that uses FILE is still running"},
    {TALLY_E_TIMEOUT,
     "with --send: some events or documents still wait; run the command again"},
    {TALLY_E_QUORUM, "with --send: the events were recorded, but some are not yet witnessed"},
    {TALLY_E_DENIED, "with --send: the events were recorded, but some were denied"},
};
const struct cli_command command_outbox = {
    .name = "outbox",
    .arguments = "FILE",
    CLI_OPTIONS(options),
    .summary = "list or send the events that are queued in a service's outbox",
    .description =
        "A service that uses tally/service.h or the Python package queues its "
        "events in an outbox file while the ledger is unreachable, and sends them "
        "when the ledger is reachable again. This command lists the queued events, "
        "and can do so while the service is running. With --send, it sends them, and gives up "
        "only if no event is completed for the time of --timeout.\n\n"
        "Events that the ledger refuses, for example because a key is not enrolled, "
        "are moved to FILE.refused. After you have fixed the cause, send them with "
        "'tally outbox --send FILE.refused'.\n\n"
        "A registration that was drafted offline is held back in the same file if it "
        "lacks a link to a run or a source version, together with its results and "
        "quarantines. Register the version again, and then send that file. An offline pass "
        "is held back if it does not name its test data, is about another model, or would end "
        "a failure or a retraction with an older report. Record it again.\n\n"
        "The command also lists each event that was denied, refused or held back, until "
        "you acknowledge it.",
    .examples = "tally outbox /var/lib/registry/outbox\n"
                "tally outbox --send outbox",
    CLI_EXITS(exits),
    .run = run,
};
