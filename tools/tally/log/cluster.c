#include "log/cluster.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/text/text.h"

const struct cluster_calls *cluster_calls = &cluster_client_calls;

struct cluster cluster_of(struct tally_client *client)
{
    return (struct cluster){.calls = cluster_calls, .client = client};
}

uint64_t cluster_now_ms(void)
{
    return clock_monotonic_ms();
}

/* A trust file that lists the nodes' TLS keys can replace their certificates (wire/wire.h). */
static const char *trust_file(const struct cli *cli)
{
    static _Thread_local char path[PATH_MAX];
    const char *variable = getenv("TALLY_TRUST");

    if (cli_has(cli, "trust")) return cli_text(cli, "trust");
    (void)snprintf(path, sizeof path, "%s", variable == NULL ? "" : variable);
    text_cut_end(path);
    text_unquote(path);
    return path[0] == '\0' ? NULL : path;
}

void cluster_default_ca(struct cli *cli, const char *urls)
{
    if (strstr(urls, "tls+") != NULL && cli_text(cli, "ca") == NULL)
        cli_default(cli, "ca", trust_file(cli));
}

enum tally_err cluster_check_ca(struct cli *cli, const char *urls, struct tally_diag *diag)
{
    cluster_default_ca(cli, urls);
    if (strstr(urls, "tls+") == NULL || cli_text(cli, "ca") != NULL) return TALLY_OK;
    tally_diag_set(
        diag,
        "a tls+tcp:// URL requires the nodes' certificates; pass --ca=FILE or set $TALLY_CA");
    return TALLY_E_INVALID;
}

enum tally_err cluster_open(struct cli *cli, bool fresh, struct tally_client **ret_client)
{
    struct tally_diag diag = {""};
    const char *urls = cli_text(cli, "cluster");
    enum tally_err err = cluster_check_ca(cli, urls, &diag);
    const struct tally_client_options options = {
        .urls = urls,
        .ca_file = cli_text(cli, "ca"),
        .timeout_ms = (uint32_t)cli_number(cli, "timeout", CLUSTER_TIMEOUT_S) * 1000,
        .fresh = fresh,
    };

    if (err == TALLY_OK) err = cluster_calls->open(&options, ret_client, &diag);
    return err == TALLY_OK ? TALLY_OK : cli_fail(cli, err, &diag);
}

enum tally_err cluster_open_one(struct cli *cli, const char *url, size_t size,
                                uint32_t timeout_ms, struct tally_client **ret_client,
                                struct tally_diag *diag)
{
    char copy[LIMIT_URL_SIZE + 1];

    if (size >= sizeof copy) {
        tally_diag_set(diag, "a node URL is longer than the limit of %d characters",
                       LIMIT_URL_SIZE);
        return TALLY_E_INVALID;
    }
    memcpy(copy, url, size);
    copy[size] = '\0';
    const enum tally_err err = cluster_check_ca(cli, copy, diag);
    if (err != TALLY_OK) return err;
    return tally_client_open(&(struct tally_client_options){.urls = copy,
                                                            .ca_file = cli_text(cli, "ca"),
                                                            .timeout_ms = timeout_ms},
                             ret_client, diag);
}

void cluster_each(struct cli *cli, uint32_t timeout_ms, cluster_ask *ask, void *context)
{
    const char *urls = cli_text(cli, "cluster");
    bool more = true;

    for (const char *at = urls; more && *at != '\0';) {
        const size_t size = strcspn(at, ",");
        struct tally_client *client = NULL;

        if (cluster_open_one(cli, at, size, timeout_ms, &client, NULL) == TALLY_OK) {
            more = ask(context, client);
            tally_client_close(client);
        }
        at += size + (at[size] == ',');
    }
}

enum tally_err cluster_fail(struct cli *cli, enum tally_err err, const struct tally_diag *diag)
{
    return cluster_refused(&cli->context, err, diag);
}
