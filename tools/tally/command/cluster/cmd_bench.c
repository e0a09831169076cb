#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <tally/client.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "command/cluster/bench.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "log/cluster.h"
#include "output/out.h"
#include "submit/signers.h"

enum {
    ARENA_SIZE_MAX = 16 * 1024 * 1024,
    PAD_MAX = 900,      /* of one media type, within LIMIT_TEXT_SIZE */
    ARTIFACTS_MAX = 60, /* enough to fill the largest event */
    PROOF_EVERY = 16,
    STATUS_TIMEOUT_MS = 5000,
};

/* ---- the event ----------------------------------------------------------------------- */

/* Builds an annotation padded with `pad` bytes of media type, spread over enough artifacts. */
static json_t *make_draft(const char *subject, uint64_t pad)
{
    struct tally_hash digest;
    json_t *artifacts = json_array();

    hash_sha256("tally bench", 11, &digest);
    for (uint32_t i = 0; pad > 0 && i < ARTIFACTS_MAX; i++) {
        char text[PAD_MAX + 1], role[16];
        const size_t size = pad < PAD_MAX ? (size_t)pad : PAD_MAX;

        memset(text, 'x', size);
        text[size] = '\0';
        pad -= size;
        (void)snprintf(role, sizeof role, "pad-%02u", (unsigned)i);
        (void)json_array_append_new(
            artifacts, json_pack("{s:s, s:o, s:s}", "role", role, "manifest_root",
                                 out_json_hex(digest.bytes, 32), "media_type", text));
    }
    json_t *draft = json_pack("{s:s, s:{s:s, s:o}}", "subject", subject, "annotation_added",
                              "kind", "bench", "digest", out_json_hex(digest.bytes, 32));
    if (draft != NULL && json_array_size(artifacts) > 0)
        (void)json_object_set(draft, "artifacts", artifacts);
    json_decref(artifacts);
    return draft;
}

static enum tally_err encode(const struct draft_fill *fill, const char *subject, uint64_t pad,
                             struct arena *arena, struct bytes *ret_event,
                             struct tally_diag *diag)
{
    json_t *draft = make_draft(subject, pad);

    if (draft == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = draft_encode(draft, fill, arena, ret_event, diag);
    json_decref(draft);
    return err;
}

enum tally_err bench_event(const struct user_key *key, const struct tally_hash *ledger_id,
                           const char *subject, uint64_t size, struct arena *arena,
                           struct bytes *ret_event, size_t *ret_id_offset,
                           struct tally_diag *diag)
{
    struct event event;
    uint64_t pad = 0;

    const struct draft_fill fill = {.ledger_id = ledger_id,
                                    .signers = &key->signer,
                                    .signers_count = 1,
                                    .time_ms = clock_wall_ms()};
    enum tally_err err = encode(&fill, subject, 0, arena, ret_event, diag);
    /* Framing takes part of the padding: approach the size from below. */
    while (err == TALLY_OK && ret_event->size + 64 < size && pad < size) {
        pad += size - ret_event->size - 48;
        err = encode(&fill, subject, pad, arena, ret_event, diag);
    }
    if (err == TALLY_OK) err = event_decode(*ret_event, arena, &event, diag);
    if (err != TALLY_OK) return err;
    const uint8_t *id = memmem(ret_event->data, ret_event->size, event.id, sizeof event.id);
    if (id == NULL) return TALLY_E_INVALID;
    *ret_id_offset = (size_t)(id - ret_event->data);
    return TALLY_OK;
}

/* ---- the status of the nodes --------------------------------------------------------- */

struct survey {
    uint64_t written; /* bytes, by all nodes; 0 if any node does not respond or restarted */
    size_t leader_at; /* offset of the leader's URL in --cluster; 0 if it is not known */
};

/* elapsed_ms is the time since the previous survey, or 0. A restart resets a node's count. */
static struct survey survey_nodes(struct cli *cli, uint64_t elapsed_ms)
{
    const struct cluster_options cluster = options_cluster(cli);
    struct survey survey = {0};
    bool complete = true;

    for (const char *url = cluster.urls;;) {
        const size_t size = strcspn(url, ",");
        const struct tally_status_result *status = NULL;
        struct tally_client *client = NULL;

        if (cluster_open_one(&cluster, url, size, STATUS_TIMEOUT_MS, &client, NULL) !=
                TALLY_OK ||
            tally_client_status(client, &status, NULL) != TALLY_OK) {
            cli_note(cli, "%.*s does not respond, so disk writes are not measured", (int)size,
                     url);
            complete = false;
        } else {
            if (status->uptime_ms < elapsed_ms) {
                cli_note(cli, "%.*s restarted, so disk writes are not measured", (int)size,
                         url);
                complete = false;
            }
            survey.written += status->disk_written;
            if (strcmp(status->role, "leader") == 0)
                survey.leader_at = (size_t)(url - cluster.urls);
            tally_client_result_free(status);
        }
        tally_client_close(client);
        if (!complete) survey.written = 0;
        if (url[size] == '\0') return survey;
        url += size + 1;
    }
}

/* ---- output -------------------------------------------------------------------------- */

struct report {
    const struct bench_load *load;
    const struct bench_result *result;
    const struct bench_disk *disk; /* NULL: no --disk */
    uint64_t written, nodes;
};

static json_t *json_times(const struct bench_times *times)
{
    return json_pack("{s:o, s:f, s:f, s:f, s:f}", "samples", out_json_number(times->count),
                     "p50_ms", bench_percentile(times, 500) / 1e3, "p90_ms",
                     bench_percentile(times, 900) / 1e3, "p99_ms",
                     bench_percentile(times, 990) / 1e3, "max_ms",
                     bench_percentile(times, 1000) / 1e3);
}

static double per_event_byte(const struct report *report)
{
    const double bytes = (double)report->result->events * (double)report->load->event.size;

    return bytes > 0 && report->nodes > 0
               ? (double)report->written / bytes / (double)report->nodes
               : 0;
}

static enum tally_err print_json(struct cli *cli, const struct report *report)
{
    const struct bench_result *result = report->result;
    json_t *object = json_pack(
        "{s:i, s:i, s:o, s:f, s:o, s:o, s:f, s:o, s:o, s:o, s:f}", "clients",
        (int)report->load->clients, "batch", (int)report->load->batch_events, "event_bytes",
        out_json_number(report->load->event.size), "seconds", result->seconds, "events",
        out_json_number(result->events), "requests_failed", out_json_number(result->refused),
        "events_per_second", (double)result->events / result->seconds, "connect",
        json_times(&result->connect), "commit", json_times(&result->commit), "proof",
        json_times(&result->proof), "node_bytes_written_per_event_byte",
        per_event_byte(report));

    if (object != NULL && report->disk != NULL)
        (void)json_object_set_new(object, "disk",
                                  json_pack("{s:f, s:o}", "fdatasync_per_second",
                                            report->disk->syncs_per_second, "fdatasync",
                                            json_times(&report->disk->sync)));
    return out_json(cli->output, object);
}

static void print_times(struct cli *cli, const char *label, const struct bench_times *times)
{
    if (times->count == 0) {
        out_line(cli->output, label, "not measured");
        return;
    }
    out_line(
        cli->output, label, "p50 %.2f ms, p90 %.2f ms, p99 %.2f ms, max %.2f ms (%zu samples)",
        bench_percentile(times, 500) / 1e3, bench_percentile(times, 900) / 1e3,
        bench_percentile(times, 990) / 1e3, bench_percentile(times, 1000) / 1e3, times->count);
}

static void print_text(struct cli *cli, const struct report *report)
{
    const struct bench_result *result = report->result;

    out_line(cli->output, "load", "%u clients, %u events of %zu bytes per request, %.1f s",
             report->load->clients, report->load->batch_events, report->load->event.size,
             result->seconds);
    out_line(cli->output, "committed", "%.0f events/s (%llu events, %llu requests failed)",
             (double)result->events / result->seconds, (unsigned long long)result->events,
             (unsigned long long)result->refused);
    print_times(cli, "to connect", &result->connect);
    print_times(cli, "to commit", &result->commit);
    print_times(cli, "to proof", &result->proof);
    if (report->written > 0)
        out_line(cli->output, "written", "%.2f bytes per event byte on each of %llu nodes",
                 per_event_byte(report), (unsigned long long)report->nodes);
    if (report->disk == NULL) return;
    out_line(cli->output, "this disk", "%.0f fdatasync/s of 4 KiB",
             report->disk->syncs_per_second);
    print_times(cli, "", &report->disk->sync);
}

/* ---- running ------------------------------------------------------------------------- */

static enum tally_err ask_ledger(struct cli *cli, struct tally_hash *ret_ledger_id)
{
    const struct tally_status_result *status = NULL;
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};
    enum tally_err err = options_open_cluster(cli, false, &client);

    if (err != TALLY_OK) return err;
    err = tally_client_status(client, &status, &diag);
    tally_client_close(client);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    memcpy(ret_ledger_id->bytes, status->ledger_id, TALLY_HASH_BYTES);
    tally_client_result_free(status);
    return TALLY_OK;
}

static enum tally_err measure(struct cli *cli, const struct bench_load *load,
                              const struct bench_disk *disk)
{
    struct bench_result result = {0};
    const struct survey before = survey_nodes(cli, 0);
    const uint64_t begin_ms = clock_monotonic_ms();
    struct cluster_options cluster = options_cluster(cli);

    /* Clients that began at a follower would all connect again during the measurement. */
    if (before.leader_at > 0)
        cluster.urls = arena_printf(cli->arena, "%s,%.*s", cluster.urls + before.leader_at,
                                    (int)before.leader_at - 1, cluster.urls);
    if (cluster.urls == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = bench_run(load, &cluster, &result);

    if (err != TALLY_OK) return err;
    const uint64_t after =
        before.written > 0 ? survey_nodes(cli, clock_monotonic_ms() - begin_ms).written : 0;
    struct report report = {
        .load = load,
        .result = &result,
        .disk = disk,
        .written = after > before.written ? after - before.written : 0,
        .nodes = 1,
    };
    for (const char *c = cli_text(cli, "cluster"); *c != '\0'; c++)
        if (*c == ',') report.nodes++;
    if (cli_flag(cli, "json"))
        err = print_json(cli, &report);
    else
        print_text(cli, &report);
    if (err == TALLY_OK && result.events == 0)
        err = cli_failf(cli, TALLY_E_TIMEOUT, "no event was committed during the benchmark");
    bench_times_free(&result.connect);
    bench_times_free(&result.commit);
    bench_times_free(&result.proof);
    return err;
}

static enum tally_err bench(struct cli *cli, struct user_key *key)
{
    const char *directory = cli_text(cli, "disk");
    struct tally_diag diag = {""};
    struct bench_disk disk = {0};
    struct bench_load load = {
        .cli = cli,
        .key = key,
        .clients = (uint32_t)cli_number(cli, "clients", 1),
        .batch_events = (uint32_t)cli_number(cli, "batch", 1),
        .proof_every = PROOF_EVERY,
        .duration_ms = cli_duration_ms(cli, "duration", 10),
        .rate = cli_number(cli, "rate", 0),
    };

    enum tally_err err = ask_ledger(cli, &load.ledger_id);
    if (err != TALLY_OK) return err;
    err = bench_event(key, &load.ledger_id, cli_text_or(cli, "subject", "model/bench"),
                      cli_number(cli, "size", 1024), cli->arena, &load.event, &load.id_offset,
                      &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if ((load.event.size + 16) * load.batch_events > LIMIT_BLOCK_SIZE)
        return cli_failf(cli, TALLY_E_TOO_LARGE,
                         "a batch of %u events of %zu bytes exceeds the block size of %d "
                         "bytes; reduce --batch or --size",
                         load.batch_events, load.event.size, LIMIT_BLOCK_SIZE);
    if (directory != NULL) {
        err = bench_disk(directory, &disk, &diag);
        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    }
    err = measure(cli, &load, directory == NULL ? NULL : &disk);
    bench_times_free(&disk.sync);
    return err;
}

static enum tally_err run(struct cli *cli)
{
    struct tally_diag diag = {""};
    struct user_key key;
    enum tally_err err = signers_load_own(cli_text(cli, "key"), &key, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = bench(cli, &key);
    keyfile_user_wipe(&key);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("key", "FILE",
                "secret key of a principal that is allowed to append annotation.added events",
                .required = true),
    OPTION_NUMBER("clients", "N", 1, 1000,
                  "number of concurrent clients, each with one request in flight (default 1)"),
    OPTION_NUMBER("size", "BYTES", 256, LIMIT_EVENT_SIZE - 1024,
                  "size of each event (default 1024)"),
    OPTION_NUMBER("batch", "B", 1, LIMIT_BLOCK_EVENTS,
                  "number of events that are signed and sent in one request (default 1)"),
    OPTION_DURATION("duration", "DURATION", 1, 86400, "duration of the benchmark (default 10s)",
                    .alias = "seconds"),
    OPTION_NUMBER("rate", "N", 1, 10000000,
                  "events per second of all clients together (default: as many as possible)"),
    OPTION_TEXT("subject", "S", "subject of the generated events (default model/bench)"),
    OPTION_TEXT("disk", "DIR", "first measure fdatasync latency in DIR, as a baseline"),
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_INVALID, "the options are invalid or incompatible"},
    {TALLY_E_TIMEOUT, "no event was committed"},
    {TALLY_E_TOO_LARGE, "a batch is larger than a block"},
};
const struct cli_command command_bench = {
    .name = "bench",
    .arguments = "",
    CLI_OPTIONS(options),
    .summary = "measure a cluster's throughput, latency and disk writes",
    .description =
        "Appends real, signed events for the given time. The events stay in the ledger "
        "permanently, so use a cluster that was set up for testing.\n\n"
        "Every 16th request of each client waits for proofs and is reported under 'to proof'. "
        "The other requests wait only for the commit and are reported under 'to commit'. Each "
        "node reports the bytes written by its own process, so list every node in --cluster. "
        "Disk writes are not measured if a node restarts. The clients start at the leader if "
        "it is listed. The time until their first response is reported under 'to connect', and "
        "counts for the throughput. With --json, a figure that was not measured is 0.",
    .examples =
        "tally bench --key=alice --clients=8 --batch=64 --duration=10s --disk=/var/lib/tally",
    CLI_EXITS(exits),
    .arena_size_max = ARENA_SIZE_MAX,
    .run = run,
};
