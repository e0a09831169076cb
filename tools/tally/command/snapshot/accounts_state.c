#include "command/snapshot/accounts_state.h"

#include <jansson.h>

#include "base/os/own_file.h"
#include "base/os/state_folder.h"
#include "program/allocated.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/settings.h"

static const char *saved_path(const char *copy, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%.4000s/" ACCOUNTS_NAME, copy);
    return to;
}

/* A missing file has no entries. */
static enum tally_err merge_file(json_t *accounts, const char *path, struct tally_diag *diag)
{
    json_t *more = NULL;
    const enum tally_err err = accounts_read(path, &more, diag);

    accounts_merge(accounts, more);
    json_decref(more);
    return err == TALLY_E_NOT_FOUND ? TALLY_OK : err;
}

enum tally_err accounts_state_save(struct output *output, const struct server_settings *server,
                                   const char *copy, struct tally_diag *diag)
{
    const struct sign_in_settings *oidc = server->access.oidc;
    char path[DISK_PATH_MAX];
    struct tally_diag why = {""};

    if (oidc == NULL) return TALLY_OK;
    json_t *accounts = allocated(json_object());

    if (merge_file(accounts, accounts_copy_path(oidc->folder, path), &why) != TALLY_OK)
        output_note(output, "warning: the server's copy of the accounts is not saved: %s",
                    why.text);
    if (merge_file(accounts, oidc->accounts.text, &why) != TALLY_OK)
        output_note(output, "warning: only the server's copy of the accounts is saved: %s",
                    why.text);
    const enum tally_err err =
        json_object_size(accounts) == 0
            ? TALLY_OK
            : accounts_write(saved_path(copy, path), NULL, accounts, diag);

    json_decref(accounts);
    return err;
}

/* A damaged copy is replaced. Even a file that has survived may be an older one, so the copy
 * always makes the accounts wait. */
static enum tally_err restore_own_copy(const char *folder, json_t *accounts,
                                       struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    (void)merge_file(accounts, accounts_copy_path(folder, path), diag);
    json_t *seen = accounts_without_subs(accounts);
    enum tally_err err = state_folder_create(folder, diag);

    accounts_cover(seen, NULL);
    if (err == TALLY_OK) err = accounts_write(path, NULL, seen, diag);
    json_decref(seen);
    return err;
}

static enum tally_err restore_file(const char *path, const char *config, json_t *accounts,
                                   struct tally_diag *diag)
{
    int lock = -1;
    enum tally_err err = accounts_lock(path, &lock, diag);

    if (err == TALLY_OK) err = merge_file(accounts, path, diag);
    if (err == TALLY_OK) err = accounts_write(path, config, accounts, diag);
    if (lock >= 0) own_file_close(lock);
    return err;
}

enum tally_err accounts_state_restore(struct output *output, const char *copy,
                                      const struct server_settings *server, const char *config)
{
    const struct sign_in_settings *oidc = server->access.oidc;
    char saved[DISK_PATH_MAX];
    struct tally_diag diag = {""};
    const bool has_entries = disk_exists(saved_path(copy, saved));

    if (oidc == NULL) {
        if (has_entries)
            output_note(
                output,
                "warning: the configuration has no sign-in; before you add it, copy '%s' "
                "beside the configuration",
                saved);
        return TALLY_OK;
    }
    json_t *accounts = allocated(json_object());
    enum tally_err err = merge_file(accounts, saved, &diag);

    if (err == TALLY_OK) err = restore_own_copy(oidc->folder, accounts, &diag);
    if (err == TALLY_OK && has_entries &&
        restore_file(oidc->accounts.text, config, accounts, &diag) != TALLY_OK)
        output_note(output,
                    "warning: %s; unless '%s' is intact and newer, replace it with '%s'",
                    diag.text, oidc->accounts.text, saved);
    json_decref(accounts);
    return err == TALLY_OK ? err : output_fail(output, err, &diag);
}
