/* During an outage, the nodes' last answer stays in force. If they have not answered since the
 * start, the copy of the log may remember that they let anyone read.
 *
 * The secret is in the path, because a browser sends a cookie to every port of its host, and so
 * to the servers of the machine's other users. */
#include "server/serve/anonymous.h"

#include <poll.h>
#include <pthread.h>
#include <string.h>

#include "auditor/log/mirror/mirror.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "program/allocated.h"
#include "server/api/routes.h"

enum {
    ROUND_MS = 500,
    REFUSED_ROUND_MS = 5000, /* the nodes log refusals */
    PATIENCE_MS = 2000,      /* of a request, for the nodes' first answer */
    SECRET_BYTES = 16,
};

enum reading {
    READING_UNKNOWN,
    READING_OPEN,
    READING_CLOSED,
    READING_REFUSED, /* it is closed, even to this server */
};

struct anonymous {
    const struct server *server;
    bool was_open;                   /* according to the copy of the log, at the start */
    char base[2 * SECRET_BYTES + 3]; /* "/SECRET/", or "/" */

    pthread_mutex_t lock; /* guards `reading` */
    pthread_cond_t changed;
    enum reading reading;
};

/* ---- asking the nodes ---- */

static enum tally_err ask_nodes(const struct anonymous *anonymous, struct tally_client *client,
                                enum reading *ret_reading)
{
    const struct tally_log_query query = {.from = 1, .limit = 1};
    const struct tally_status_result *status = NULL;
    const struct tally_log_result *log = NULL;
    enum tally_err err = tally_client_status(client, &status, NULL);

    if (err != TALLY_OK) return err;
    if (status->readers != 0)
        *ret_reading = READING_CLOSED;
    else if ((status->reading_flags & TALLY_READING_BEHIND) == 0)
        *ret_reading = READING_OPEN;
    /* A certificate with the level `gate` reads the status, but not the log. */
    if (status->readers != 0 && anonymous->server->settings->access.anonymous == ACCESS_FULL)
        err = tally_client_log(client, &query, &log, NULL);
    tally_client_result_free(status);
    tally_client_result_free(log);
    return err;
}

static void note_reading(struct anonymous *anonymous, enum reading reading)
{
    const struct server *server = anonymous->server;

    (void)pthread_mutex_lock(&anonymous->lock);
    const bool closes = reading == READING_CLOSED && anonymous->reading != READING_CLOSED;

    anonymous->reading = reading;
    (void)pthread_cond_broadcast(&anonymous->changed);
    (void)pthread_mutex_unlock(&anonymous->lock);
    if (closes && !server->settings->access.secret_path)
        output_note(server->output, "the ledger restricts reading, so callers without "
                                    "credentials get no records and no documents");
}

static enum tally_err follow_nodes(void *context)
{
    struct anonymous *anonymous = context;
    const struct cluster_options *nodes = &anonymous->server->settings->api.cluster;

    for (;;) {
        struct tally_client *client = NULL;
        enum tally_err err = cluster_connect(nodes, true, &client, NULL);

        do {
            enum reading reading = READING_UNKNOWN;

            if (err == TALLY_OK) err = ask_nodes(anonymous, client, &reading);
            if (err == TALLY_E_ACCESS) reading = READING_REFUSED;
            if (reading != READING_UNKNOWN) note_reading(anonymous, reading);
            (void)poll(NULL, 0, err == TALLY_E_ACCESS ? REFUSED_ROUND_MS : ROUND_MS);
        } while (err == TALLY_OK);
        tally_client_close(client);
    }
    return TALLY_OK;
}

/* A server without a certificate or data of its own has only what the nodes give to anyone. */
static bool can_disclose(const struct server_settings *settings)
{
    if (settings->access.anonymous == ACCESS_NONE) return false;
    if (settings->api.documents != NULL) return true;
    return settings->access.anonymous == ACCESS_FULL &&
           (settings->api.cluster.certificate.cert_file != NULL ||
            settings->copy.folder.directory != NULL || settings->signature_requests != NULL);
}

struct anonymous *anonymous_start(const struct server *server)
{
    const struct server_settings *settings = server->settings;

    if (!can_disclose(settings)) return NULL;
    struct anonymous *anonymous = alloc_or_stop(sizeof *anonymous);

    *anonymous = (struct anonymous){.server = server,
                                    .was_open = server->mirror != NULL &&
                                                tiles_were_open(mirror_folder(server->mirror)),
                                    .base = "/",
                                    .lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&anonymous->changed);
    if (settings->access.secret_path) {
        uint8_t secret[SECRET_BYTES];

        secret_random(secret, sizeof secret);
        bytes_hex(secret, sizeof secret, anonymous->base + 1);
        anonymous->base[2 * SECRET_BYTES + 1] = '/';
    }
    runtime_start(follow_nodes, anonymous);
    return anonymous;
}

/* ---- requests ---- */

const char *anonymous_secret(const struct anonymous *anonymous)
{
    return anonymous == NULL ? "" : anonymous->base + 1;
}

void anonymous_take_secret(const struct anonymous *anonymous, struct http_request *request)
{
    const size_t size = strlen(anonymous_secret(anonymous));

    if (size == 0 || strlen(request->path) <= size ||
        !secret_equal(request->path, anonymous->base, size + 1))
        return;
    request->base = anonymous->base;
    request->path += size;
}

static enum reading current_reading(struct anonymous *anonymous, bool waits)
{
    const struct timespec until = clock_deadline(PATIENCE_MS);

    (void)pthread_mutex_lock(&anonymous->lock);
    while (waits && anonymous->reading == READING_UNKNOWN &&
           pthread_cond_timedwait(&anonymous->changed, &anonymous->lock, &until) == 0)
        continue;
    if (waits && anonymous->reading == READING_UNKNOWN && anonymous->was_open)
        anonymous->reading = READING_OPEN;
    const enum reading reading = anonymous->reading;

    (void)pthread_mutex_unlock(&anonymous->lock);
    return reading;
}

void anonymous_limit(struct anonymous *anonymous, const struct http_request *request,
                     bool final, struct caller *caller)
{
    if (anonymous == NULL || !caller->anonymous || request->base == anonymous->base) return;
    const struct server_settings *settings = anonymous->server->settings;
    const bool keeps_gate = (settings->gateway || settings->tiles != NULL) &&
                            !text_begins(request->path, route_upload.path);

    if (keeps_gate && caller->access == ACCESS_GATE) return;
    const bool is_check = keeps_gate && strcmp(request->path, route_check.path) == 0;
    const enum reading reading = current_reading(anonymous, final && !is_check);

    if (reading == READING_OPEN || (reading != READING_CLOSED && !final)) return;
    caller->may_stop = keeps_gate && caller->access == ACCESS_FULL;
    caller->access = keeps_gate ? ACCESS_GATE : ACCESS_NONE;
    caller->undecided = reading != READING_CLOSED;
    caller->status = reading == READING_REFUSED ? 502 : 0;
    if (reading == READING_UNKNOWN)
        caller->refusal = "the server cannot reach the nodes to ask whether anyone may read "
                          "the ledger; try again later";
    else if (reading == READING_REFUSED)
        caller->refusal = "the ledger restricts reading, and the nodes refuse this server; "
                          "start it with a reader certificate that has the level 'full' in "
                          "TALLY_CERT";
    else if (settings->access.secret_path)
        caller->refusal = "the ledger restricts reading; open the whole address that 'tally "
                          "console' printed when it started";
    else if (caller->may_stop)
        caller->refusal = "the ledger restricts reading, so the request needs a credential";
}
