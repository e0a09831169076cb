#include "command/readers/bindings.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text/text.h"
#include "command/setup/server_files.h"
#include "program/allocated.h"
#include "server/serve/config.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/settings.h"

#define SERVICE_FOLDER "/etc/tally-server"

static bool has_service(void)
{
    return disk_exists(SERVICE_FOLDER "/server.yaml");
}

const char *bindings_default_config(void)
{
    return has_service() ? SERVICE_FOLDER "/server.yaml" : SERVER_FOLDER "/server.yaml";
}

const char *bindings_default_file(void)
{
    return has_service() ? SERVICE_FOLDER "/" ACCOUNTS_NAME : SERVER_FOLDER "/" ACCOUNTS_NAME;
}

/* Does the configuration beside an accounts file lack this issuer or, for NULL, sign-in? It is
 * false without a valid one, so the statement about a binding names its issuer. */
static bool server_lacks(struct region *region, const char *accounts, const char *issuer)
{
    const char *path = region_printf(region, "%.*sserver.yaml",
                                     (int)(text_last_segment(accounts) - accounts), accounts);
    char *faults = NULL;
    size_t size = 0;
    FILE *unshown = allocated(open_memstream(&faults, &size));
    struct output output = {.out = unshown, .err = unshown};
    struct server_config *config = NULL;

    output_begin(&output);
    const bool lacks =
        server_config_load(&output, path, &config) == TALLY_OK &&
        (issuer == NULL
             ? server_config_settings(config)->access.oidc == NULL
             : !sign_in_has_issuer(server_config_settings(config)->access.oidc, issuer));

    server_config_close(config);
    (void)fclose(unshown);
    free(faults);
    return lacks;
}

/* Returns why the file shows no binding of the principal, or NULL if it has one. */
static const char *add_file(struct region *region, const char *path, const char *name,
                            struct bindings *found)
{
    const size_t before = found->count;
    struct tally_diag diag = {""};
    json_t *accounts = NULL;
    const char *former = NULL;
    const enum tally_err err = accounts_read(path, &accounts, &diag);

    for (void *at = json_object_iter(accounts); at != NULL;
         at = json_object_iter_next(accounts, at)) {
        const struct account one = accounts_get(accounts, json_object_iter_key(at));

        if (one.state != ACCOUNT_BOUND || !text_same(one.principal, name)) continue;
        if (one.issuer != NULL && server_lacks(region, path, one.issuer)) {
            former = region_strdup(region, one.issuer);
            continue;
        }
        const char *sub =
            region_strdup(region, one.sub == NULL ? "with an unknown sub" : one.sub);

        *REGION_PUSH(region, found->items, found->count) = (struct binding){
            sub,
            region_printf(region,
                          "the account %s is bound to %s, so the suspension ends its "
                          "sessions and its reading at each server that reads %s"
                          " and has %s as an issuer",
                          sub, name, path, one.issuer == NULL ? "its provider" : one.issuer)};
    }
    json_decref(accounts);
    if (err == TALLY_E_NOT_FOUND)
        return region_printf(region, "no accounts file is at %s", path);
    if (err != TALLY_OK) return region_strdup(region, diag.text);
    if (former != NULL)
        return region_printf(region,
                             "a binding of %s in %s has no effect, because the server's "
                             "configuration no longer has the issuer %s",
                             name, path, former);
    return found->count > before
               ? NULL
               : region_printf(region, "no account is bound to %s in %s", name, path);
}

struct bindings bindings_of(struct cli *cli, const char *name)
{
    const char *paths = cli_text_if_any(cli, "accounts");
    struct bindings found = {.count = 0};
    char path[DISK_PATH_MAX];

    if (paths == NULL) paths = bindings_default_file();
    while (text_part(&paths, path, sizeof path)) {
        const char *why = add_file(cli->region, path, name, &found);

        if (why == NULL || server_lacks(cli->region, path, NULL)) continue;
        found.warning = region_printf(
            cli->region,
            "%s; an account that signs in under another name than %s keeps its access unless "
            "it is bound; if the server has sign-in, bind it on the server's machine",
            why, name);
        found.command =
            region_printf(cli->region, "tally account bind --principal=%s --sub=SUB", name);
    }
    return found;
}
