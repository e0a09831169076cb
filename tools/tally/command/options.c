#include "command/options.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/audit/audit.h"
#include "base/assert.h"
#include "base/os/file.h"
#include "base/os/setting.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/read/minutes.h"
#include "command/typed_options.h"
#include "formats/event/event_types.h"
#include "submit/members.h"
#include "submit/submit.h"
#include "wire/http/server_address.h"

uint32_t options_timeout_ms(const struct cli *cli, uint32_t default_s)
{
    return cli_has(cli, "timeout") ? (uint32_t)cli_duration_ms(cli, "timeout", default_s)
                                   : 1000 * default_s;
}

void options_warn_of_minutes(struct cli *cli, const char *name)
{
    const char *text = cli_has(cli, name) ? cli_text(cli, name) : NULL;
    char doubt[MINUTES_TEXT_SIZE];

    if (text != NULL && minutes_doubt(text, MINUTES_LIFETIME, doubt))
        cli_note(cli, "warning: --%s=%s", name, doubt);
}

uint32_t options_threads(const struct cli *cli)
{
    return (uint32_t)cli_number(cli, "jobs", audit_default_threads());
}

enum tally_err options_read_trust(struct cli *cli, struct bytes *ret_trust)
{
    struct tally_diag diag = {""};

    return cli_status(cli,
                      disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, cli->arena,
                                      ret_trust, &diag),
                      &diag);
}

enum tally_err options_person(struct cli *cli, char ret_name[LIMIT_NAME_SIZE + 1])
{
    const char *text = cli_text_or(cli, "for", "");
    const char *name = text_begins(text, "principal/") ? strchr(text, '/') + 1 : text;

    (void)snprintf(ret_name, LIMIT_NAME_SIZE + 1, "%s", name);
    if (!cli_flag(cli, "for") || event_segment_valid(name)) return TALLY_OK;
    return cli_invalid(cli,
                       "--for=%s is not the name of a principal; use 1 to %d of the characters "
                       "a-z 0-9 . _ -%s",
                       text, LIMIT_NAME_SIZE, NAME_REMEDY(name));
}

enum tally_err options_load_key(struct cli *cli)
{
    const char *path = cli_text(cli, "key");
    struct tally_diag diag = {""};

    if (path == NULL) return TALLY_OK;
    const enum tally_err err = signers_load_own(path, &cli->key, &diag);

    return err == TALLY_OK ? err : signers_fail(cli->output, err, &diag);
}

enum tally_err options_use_key(struct cli *cli)
{
    if (cli_flag(cli, "key")) cli->context.documents->signer = &cli->key.signer;
    return options_load_key(cli);
}

/* ---- the cluster ---- */

struct cluster_options options_cluster(struct cli *cli)
{
    struct cluster_options options = {.urls = cli_text(cli, "cluster"),
                                      .ca_file = cli_text(cli, "ca"),
                                      .trust_file = cli_text_if_any(cli, "trust"),
                                      .timeout_ms = options_timeout_ms(cli, CLUSTER_TIMEOUT_S)};

    if (options.ca_file == NULL && !cli_has(cli, "trust"))
        options.trust_file = setting("TALLY_TRUST");
    /* The variable may hold the seed of a key by mistake, and messages shorten only the values
     * of options. */
    cli_default(cli, "ca", cluster_ca(&options));
    return options;
}

enum tally_err options_connect(struct cli *cli, bool fresh)
{
    const struct cluster_options options = options_cluster(cli);

    cli->cluster.calls = cluster_calls;
    return cluster_open(cli->output, &options, fresh, &cli->cluster.client);
}

#define CLUSTER_OPTIONS "cluster,trust,ca,cert,cert-key"

const char *options_repeat_connection(struct cli *cli, const char *command)
{
    return region_printf(cli->region, "%s%s", command,
                         typed_options(cli, CLUSTER_OPTIONS ",documents"));
}

const char *options_repeat_cluster(struct cli *cli, const char *command)
{
    return region_printf(cli->region, "%s%s", command, typed_options(cli, CLUSTER_OPTIONS));
}

void options_print_record(struct cli *cli, uint64_t index)
{
    if (cli->output->verbose || isatty(fileno(cli->output->out)) != 1)
        cli_line(cli, "record", "%llu", (unsigned long long)index);
}

void options_disconnect(struct cli *cli)
{
    cluster_calls->close(cli->cluster.client);
    cli->cluster.client = NULL;
}

/* ---- the log ---- */

struct source_options options_source(struct cli *cli, const char *location)
{
    /* Without --trust, $TALLY_TRUST still authenticates the nodes, but verifies no log. */
    if (cli_has(cli, "ca") && !cli_has(cli, "trust"))
        cli_default(cli, "ca",
                    cluster_ca(&(struct cluster_options){
                        .urls = location, .trust_file = setting("TALLY_TRUST")}));
    return (struct source_options){.location = location,
                                   .trust_file = cli_text_if_any(cli, "trust"),
                                   .ca_file = cli_text_if_any(cli, "ca"),
                                   .timeout_ms = options_timeout_ms(cli, CLUSTER_TIMEOUT_S)};
}

enum tally_err options_open_source(struct cli *cli, source_opener *opener, const char *location,
                                   struct source *ret_source)
{
    const struct source_options options = options_source(cli, location);

    return opener(cli->output, &options, ret_source);
}

enum tally_err options_open_log(struct cli *cli, struct source *ret_source)
{
    return options_open_source(cli, source_open, cli_text(cli, "from-log"), ret_source);
}

/* ---- submitting ---- */

/* The result of an evaluation, an attestation or monitoring may turn out to be a stop. */
static bool may_stop(enum event_type type)
{
    return type == EVENT_ATTESTATION_ATTACHED ||
           event_is_stop(&(struct event){.type = type, .metrics.count = 1});
}

/* A damaged file, or one of another user, must not prevent a stop. */
static bool may_resume(struct cli *cli, const char *path, enum event_type type)
{
    struct pending pending;

    return may_stop(type) ? pending_read(path, cli->arena, &pending, NULL) == TALLY_OK
                          : access(path, R_OK) == 0;
}

/* Creates $TALLY_RECEIPTS, and returns it or "". If it is unusable, only a stop goes on: the
 * folder may hold an earlier attempt, and another event must not be recorded twice. */
static const char *receipts_folder(struct cli *cli, enum event_type type)
{
    const char *to = setting("TALLY_RECEIPTS");

    if (to == NULL) return "";
    if (mkdir(to, 0777) == 0) (void)!file_sync_directory(to, NULL);
    if (access(to, W_OK | X_OK) == 0 || !may_stop(type)) return to;
    cli_note(cli, "warning: cannot write to %s, so the working directory gets the receipt", to);
    return "";
}

void options_name_receipt(struct cli *cli, const char *subject, enum event_type type,
                          uint32_t skip)
{
    char *to = cli->receipt;
    char name[LIMIT_SUBJECT_SIZE + 1], pending[DISK_PATH_MAX + 16];

    if (text_same(cli_text_if_any(cli, "ack"), "committed")) return;
    if (cli_any(cli, "out") && cli_text(cli, "out") != to) return; /* not an earlier default */
    const char *folder = receipts_folder(cli, type);

    (void)snprintf(name, sizeof name, "%.150s", subject); /* a file name is at most 255 long */
    for (char *c = name; *c != '\0'; c++)
        if (*c == '/') *c = '-';
    for (uint32_t n = 1;; n++) {
        char number[16] = "";

        if (n > 1) (void)snprintf(number, sizeof number, ".%u", n);
        (void)snprintf(to, DISK_PATH_MAX, "%.3800s%s%.150s.%s%s.tlog-proof", folder,
                       folder[0] == '\0' ? "" : "/", name, event_type_name(type), number);
        (void)snprintf(pending, sizeof pending, "%s.pending", to);
        if (disk_exists(pending) ? may_resume(cli, pending, type) && skip-- == 0
                                 : !disk_exists(to))
            break;
    }
    if (cli_has(cli, "out")) cli_default(cli, "out", to);
}

void options_name_receipt_by_hash(struct cli *cli, const struct event *event)
{
    options_name_receipt(
        cli,
        region_printf(cli->region, "%.130s.%.12s", event->subject, OUT_HEX(event->hash.bytes)),
        event->type, 0);
}

static struct submit_options submit_options_of(struct cli *cli)
{
    return (struct submit_options){
        .cluster = options_cluster(cli),
        .key_file = cli_text(cli, "key"),
        .with = cli_text_if_any(cli, "with"),
        .as_root = cli_any(cli, "as-root"),
        .trust_file = cli_text(cli, "trust"),
        .ack = cli_text(cli, "ack"),
        .documents = cli_text_if_any(cli, "documents"),
        .receipt_file = cli_text(cli, "out"),
        .names_out = cli_text(cli, "out") != cli->receipt,
        .once = cli_any(cli, "once"),
        .record_denial = cli_any(cli, "record-denial"),
        .dry_run = cli_any(cli, "dry-run"),
        .no_wait = cli_any(cli, "no-wait"),
        .change_timeout_ms = options_timeout_ms(cli, MEMBERS_PATIENCE_S),
        .workflow = &cli->context,
    };
}

enum tally_err options_open_submit(struct cli *cli, struct submit *ret_submit)
{
    const struct submit_options options = submit_options_of(cli);

    return submit_open(cli->output, &options, ret_submit);
}

enum tally_err options_open_attempt(struct cli *cli, uint32_t skip, struct submit *ret_submit)
{
    struct submit_options options = submit_options_of(cli);

    options.restarts = true;
    options.ignores_pending = options.names_out && skip > 0;
    return submit_open(cli->output, &options, ret_submit);
}

enum tally_err options_open_step(struct cli *cli, struct submit *ret_submit)
{
    struct submit_options options = submit_options_of(cli);

    options.is_step = true;
    options.ack = "committed";
    options.receipt_file = NULL;
    options.names_out = false;
    return submit_open(cli->output, &options, ret_submit);
}

enum tally_err options_open_quiet(struct cli *cli, const char *subject, enum event_type type,
                                  uint32_t skip, struct submit *ret_submit)
{
    options_name_receipt(cli, subject, type, skip);
    const enum tally_err err = may_stop(type) ? options_open_attempt(cli, skip, ret_submit)
                                              : options_open_submit(cli, ret_submit);

    ret_submit->quiet = true;
    return err == TALLY_OK ? submit_ledger(ret_submit) : err;
}

/* ---- servers ----------------------------------------------------------------------------- */

struct http_listen options_listen(const struct cli *cli, const char *default_address)
{
    return (struct http_listen){.address = cli_text_or(cli, "listen", default_address),
                                .certificate = cli_text(cli, "tls-cert"),
                                .key = cli_text(cli, "tls-key"),
                                .public_url = cli_text(cli, "public-url")};
}

struct runtime_settings options_runtime(const struct cli *cli)
{
    return (struct runtime_settings){.monitoring = cli_text(cli, "monitoring"),
                                     .access_log = cli_flag(cli, "access-log")};
}

struct server_settings options_server(struct cli *cli, const char *default_address)
{
    struct server_settings settings = {.runtime = options_runtime(cli),
                                       .listen = options_listen(cli, default_address),
                                       .api.cluster = options_cluster(cli)};

    settings.api.cluster.certificate =
        (struct tally_certificate){cli_text(cli, "cert"), cli_text(cli, "cert-key")};
    settings.api.cluster.timeout_ms = options_timeout_ms(cli, API_TIMEOUT_S);
    return settings;
}

enum tally_err options_period(struct cli *cli, const char *name, const char *longest,
                              uint64_t *ms)
{
    const char *text = cli_text(cli, name);
    uint64_t longest_ms = 0;
    const bool parsed = duration_parse(longest, &longest_ms);

    ASSERT(parsed);
    if (text == NULL || (duration_parse(text, ms) && *ms >= 10 && *ms <= longest_ms))
        return TALLY_OK;
    return cli_invalid(cli,
                       "--%s=%.64s: the value must be a duration from 10ms to %s, such as 10s",
                       name, text, longest);
}
