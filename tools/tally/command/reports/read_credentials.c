#include "command/reports/read_credentials.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/text/text.h"
#include "command/readers/bindings.h"
#include "command/readers/reader_folder.h"
#include "program/region.h"
#include "server/api/tokens.h"
#include "server/sign_in/accounts.h"

/* It adds nothing if it fails. */
typedef enum tally_err file_reader(struct region *region, const char *path,
                                   struct read_credentials *all, struct tally_diag *diag);

static enum tally_err add_certificates(struct region *region, const char *path,
                                       struct read_credentials *all, struct tally_diag *diag)
{
    char *label = region_zalloc(region, 1, AUTHORITY_LABEL_SIZE);
    struct bytes certificates = {0}, revoked = {0};
    struct issued *list = NULL;
    size_t count = 0;
    enum tally_err err = reader_folder_public(path, region_arena(region), "a report",
                                              &certificates, &revoked, diag);

    if (err == TALLY_OK)
        err = reader_folder_issued(path, region_arena(region), &list, &count, diag);
    if (err != TALLY_OK) return err;
    if (!authority_label(certificates, 0, label)) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++)
        *REGION_PUSH(region, all->items, all->count) = (struct read_credential){
            .file = path,
            .name = list[i].name,
            .person = list[i].person,
            .scope = list[i].access,
            .issued_ms = list[i].issued_s * 1000,
            .expires_ms = list[i].end_s * 1000,
            .authority = label,
            .serial = list[i].serial,
            .in_revocation_list = recorded_has_serial(revoked, list[i].serial),
        };
    return TALLY_OK;
}

static enum tally_err add_tokens(struct region *region, const char *path,
                                 struct read_credentials *all, struct tally_diag *diag)
{
    struct token *list = NULL;
    size_t count = 0;
    const enum tally_err err = tokens_list(path, &list, &count, diag);

    for (size_t i = 0; err == TALLY_OK && i < count; i++)
        *REGION_PUSH(region, all->items, all->count) = (struct read_credential){
            .file = path,
            .name = region_strdup(region, list[i].name),
            .person = region_strdup(region, list[i].person),
            .scope =
                region_printf(region, "%s%s%s", access_name(list[i].access),
                              list[i].scope[0] == '\0' ? "" : ", documents: ", list[i].scope),
            .expires_ms = list[i].expires_ms,
        };
    free(list);
    return err;
}

/* Only the digest is left of a refused account. */
static enum tally_err add_accounts(struct region *region, const char *path,
                                   struct read_credentials *all, struct tally_diag *diag)
{
    json_t *accounts = NULL;
    const enum tally_err err = accounts_read(path, &accounts, diag);

    for (void *at = json_object_iter(accounts); at != NULL;
         at = json_object_iter_next(accounts, at)) {
        const char *digest = json_object_iter_key(at);
        const struct account one = accounts_get(accounts, digest);

        if (one.state == ACCOUNT_OPEN) continue;
        *REGION_PUSH(region, all->items, all->count) = (struct read_credential){
            .file = path,
            .name = one.sub != NULL ? region_strdup(region, one.sub)
                                    : region_printf(region, "digest %.16s", digest),
            .person = region_strdup(region, one.principal == NULL ? "" : one.principal),
            .scope = region_strdup(region, one.issuer == NULL ? "" : one.issuer),
            .issued_ms = one.changed_ms,
            .is_account = true,
        };
    }
    json_decref(accounts);
    return err;
}

/* *paths has the option's default, and receives what was read. */
static enum tally_err add_files(struct cli *cli, const char *option, file_reader *add,
                                struct read_credentials *all, const char **paths)
{
    const char *rest = *paths = cli_text_or(cli, option, *paths);
    struct tally_diag diag = {""};
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;

    if (!bytes_utf8(rest, strlen(rest)))
        return cli_invalid(cli, "--%s is not valid UTF-8", option);
    while (err == TALLY_OK && text_part(&rest, path, sizeof path))
        err = add(cli->region, region_strdup(cli->region, path), all, &diag);
    if (err != TALLY_OK) *paths = NULL;
    return cli_flag(cli, option) ? cli_status(cli, err, &diag) : TALLY_OK;
}

enum tally_err read_credentials_load(struct cli *cli,
                                     const struct read_credentials **ret_credentials)
{
    struct read_credentials *all = region_alloc(cli->region, sizeof *all);

    *all = (struct read_credentials){.authorities = READER_FOLDER,
                                     .token_files = TOKENS_FILE,
                                     .account_files = bindings_default_file()};
    *ret_credentials = all;
    enum tally_err err = add_files(cli, "authority", add_certificates, all, &all->authorities);

    if (err == TALLY_OK) err = add_files(cli, "tokens", add_tokens, all, &all->token_files);
    if (err == TALLY_OK)
        err = add_files(cli, "accounts", add_accounts, all, &all->account_files);
    return err;
}
