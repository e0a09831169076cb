#include "auditor/log/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "wire/http/server_address.h"

const struct cluster_calls *cluster_calls = &cluster_client_calls;

struct cluster cluster_of(struct tally_client *client)
{
    return (struct cluster){.calls = cluster_calls, .client = client};
}

const char *cluster_ca(const struct cluster_options *options)
{
    const bool tls = options->urls != NULL && strstr(options->urls, "tls+") != NULL;

    return options->ca_file == NULL && tls ? options->trust_file : options->ca_file;
}

struct tally_client_options cluster_client(const struct cluster_options *options, bool fresh)
{
    return (struct tally_client_options){.urls = options->urls,
                                         .ca_file = cluster_ca(options),
                                         .timeout_ms = options->timeout_ms,
                                         .fresh = fresh};
}

enum tally_err cluster_check_ca(const struct cluster_options *options, struct tally_diag *diag)
{
    if (server_is_address(options->urls)) {
        if (options->trust_file != NULL || setting("TALLY_TRUST") != NULL) return TALLY_OK;
        return fail(diag, TALLY_E_INVALID,
                    "a server's address requires the ledger's trust file, with which its "
                    "answers are verified; set $TALLY_TRUST");
    }
    if (strstr(options->urls, "tls+") == NULL || cluster_ca(options) != NULL) return TALLY_OK;
    return fail(
        diag, TALLY_E_INVALID,
        "a tls+tcp:// URL requires the nodes' certificates; pass --ca=FILE or set $TALLY_CA");
}

const struct tally_certificate *cluster_certificate(const struct cluster_options *options)
{
    return options->certificate.cert_file == NULL ? NULL : &options->certificate;
}

enum tally_err cluster_connect(const struct cluster_options *options, bool fresh,
                               struct tally_client **ret_client, struct tally_diag *diag)
{
    const struct tally_client_options client = cluster_client(options, fresh);
    const struct tally_certificate *certificate = cluster_certificate(options);
    const enum tally_err err =
        options->urls == NULL ? TALLY_OK : cluster_check_ca(options, diag);

    if (err != TALLY_OK) return err;
    return certificate == NULL ? cluster_calls->open(&client, ret_client, diag)
                               : tally_client_open_as(&client, certificate, ret_client, diag);
}

enum tally_err cluster_open(struct output *output, const struct cluster_options *options,
                            bool fresh, struct tally_client **ret_client)
{
    struct tally_diag diag = {""};
    const enum tally_err err = cluster_connect(options, fresh, ret_client, &diag);

    return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
}

enum tally_err cluster_open_one(const struct cluster_options *options, const char *url,
                                size_t size, uint32_t timeout_ms,
                                struct tally_client **ret_client, struct tally_diag *diag)
{
    char copy[LIMIT_URL_SIZE + 1];

    if (size >= sizeof copy)
        return fail(diag, TALLY_E_INVALID,
                    "a node URL is longer than the limit of %d characters", LIMIT_URL_SIZE);
    memcpy(copy, url, size);
    copy[size] = '\0';
    const struct cluster_options one = {copy, cluster_ca(options), options->trust_file,
                                        timeout_ms, options->certificate};
    const struct tally_client_options client = cluster_client(&one, false);
    const enum tally_err err = cluster_check_ca(&one, diag);

    return err == TALLY_OK
               ? tally_client_open_as(&client, cluster_certificate(&one), ret_client, diag)
               : err;
}

void cluster_each(const struct cluster_options *options, uint32_t timeout_ms, cluster_ask *ask,
                  void *context)
{
    bool more = true;

    for (const char *at = options->urls; more && *at != '\0';) {
        const size_t size = strcspn(at, ",");
        struct tally_client *client = NULL;

        if (cluster_open_one(options, at, size, timeout_ms, &client, NULL) == TALLY_OK) {
            more = ask(context, client);
            tally_client_close(client);
        }
        at += size + (at[size] == ',');
    }
}

enum tally_err cluster_fail(struct output *output, enum tally_err err,
                            const struct tally_diag *diag)
{
    return cluster_refused(&output->reporter, err, diag);
}
