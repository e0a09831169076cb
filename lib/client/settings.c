#include "client/settings.h"

#include <string.h>
#include <tally/settings.h>

#include "base/fail.h"
#include "base/os/saved_context.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "wire/http/server_credential.h"
#include "wire/wire.h"

enum tally_err tally_setting(const char *context, const char *name, const char **ret_value,
                             struct tally_diag *diag)
{
    const struct saved_context *saved = nullptr;

    TRY(saved_context_read(context, false, &saved, diag));
    if (strcmp(name, "TALLY_CONTEXT") != 0)
        *ret_value = setting_in(saved, name);
    else
        *ret_value = saved == nullptr ? SAVED_CONTEXT_NONE : saved->folder;
    return TALLY_OK;
}

static enum tally_err find_ledger(const struct saved_context *context,
                                  struct tally_client_options *options, struct tally_diag *diag)
{
    const char *trust = setting_in(context, "TALLY_TRUST");
    char address[LIMIT_URL_SIZE + 1];

    options->urls = setting_in(context, "TALLY_CLUSTER");
    if (options->urls == nullptr) options->urls = setting_in(context, "TALLY_GATEWAY");
    if (options->urls == nullptr && server_address_of_trust(trust, address))
        options->urls = setting_keep(address);
    if (options->urls == nullptr)
        return fail(diag, TALLY_E_INVALID,
                    "no node URL was given; give one, set TALLY_CLUSTER, or run 'tally join'");
    if (options->ca_file != nullptr || !wire_url_tls(options->urls)) return TALLY_OK;
    options->ca_file = setting_in(context, "TALLY_CA");
    if (options->ca_file == nullptr) options->ca_file = trust;
    return TALLY_OK;
}

enum tally_err client_settings_find(const struct tally_client_options *options,
                                    const struct tally_certificate *certificate,
                                    struct client_settings *ret_settings,
                                    struct tally_diag *diag)
{
    const struct saved_context *context = nullptr;

    *ret_settings = (struct client_settings){};
    if (options != nullptr) ret_settings->options = *options;
    if (ret_settings->options.urls == nullptr) {
        TRY(saved_context_read(nullptr, ret_settings->options.ca_file != nullptr, &context,
                               diag));
        TRY(find_ledger(context, &ret_settings->options, diag));
    }
    ret_settings->certificate = certificate != nullptr ? *certificate : server_reader(context);
    if (certificate != nullptr || ret_settings->certificate.cert_file != nullptr ||
        text_begins(ret_settings->options.urls, "tcp:") || setting("TALLY_CERT_KEY") == nullptr)
        return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "a certificate's key was given without the certificate; set TALLY_CERT, or "
                "unset TALLY_CERT_KEY");
}
