#include "server/sign_in/account_watch.h"

#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/state_folder.h"
#include "base/os/watched_file.h"
#include "program/allocated.h"
#include "server/runtime/runtime.h"
#include "server/sign_in/accounts.h"
#include "server/sign_in/settings.h"

struct account_watch {
    const struct sign_in_settings *settings;
    char copy_path[DISK_PATH_MAX];

    pthread_mutex_t lock; /* guards the rest */
    struct watched_file file;
    json_t *known;     /* all versions that the server has seen, merged; NULL at first */
    bool copy_damaged; /* so a missing file may have had entries */
    bool unsaved;      /* `known` is newer than the copy */
    bool usable;
    char warned[OUTPUT_MESSAGE_SIZE];
};

struct account_watch *account_watch_open(const struct sign_in_settings *settings)
{
    struct account_watch *watch = alloc_or_stop(sizeof *watch);

    *watch = (struct account_watch){.settings = settings,
                                    .lock = PTHREAD_MUTEX_INITIALIZER,
                                    .file.path = settings->accounts.text};
    (void)accounts_copy_path(settings->folder, watch->copy_path);
    return watch;
}

void account_watch_close(struct account_watch *watch)
{
    if (watch != NULL) json_decref(watch->known);
    free(watch);
}

/* ---- reading; the lock is held ---- */

/* Logs a problem once. Both texts are empty if there is none. */
static void warn(struct account_watch *watch, const char *effect, const char *cause)
{
    char line[sizeof watch->warned] = "";

    if (effect[0] != '\0') (void)snprintf(line, sizeof line, "warning: %s: %s", effect, cause);
    if (line[0] != '\0' && strcmp(line, watch->warned) != 0) runtime_log(NULL, line);
    memcpy(watch->warned, line, sizeof line);
}

/* Returns whether the file lacks a change that the server has seen. */
static bool take_version(struct account_watch *watch, json_t *file)
{
    json_t *version = accounts_without_subs(file);
    json_t *merged = allocated(json_deep_copy(watch->known));

    accounts_merge(merged, version);
    accounts_presume_covered(merged, file, watch->settings);
    /* The file need not have this entry, which a restore writes only to the server's copy. */
    (void)json_object_set(version, ACCOUNTS_COVERED, json_object_get(merged, ACCOUNTS_COVERED));
    const bool behind = !json_equal(merged, version);

    watch->unsaved |= !json_equal(merged, watch->known);
    json_decref(watch->known);
    watch->known = merged;
    json_decref(version);
    return behind;
}

static bool save_copy(struct account_watch *watch, struct tally_diag *diag)
{
    watch->unsaved = state_folder_create(watch->settings->folder, diag) != TALLY_OK ||
                     accounts_write(watch->copy_path, NULL, watch->known, diag) != TALLY_OK;
    return !watch->unsaved;
}

#define UNCONFIRMED                                                                            \
    "blocks and bindings may be missing after a restore or a change of the issuer; "

/* Returns an issuer whose accounts wait for the operator, or NULL. */
static const char *waiting_issuer(const struct account_watch *watch)
{
    const struct issuer_settings *issuers = watch->settings->issuers.items;

    for (uint32_t i = 0; i < watch->settings->issuers.count; i++)
        if (!accounts_are_covered(watch->known, issuers[i].issuer.text))
            return issuers[i].issuer.text;
    return NULL;
}

static void read_file(struct account_watch *watch)
{
    struct tally_diag diag = {""};
    json_t *file = NULL;

    if (watch->known == NULL) {
        const enum tally_err copied = accounts_read(watch->copy_path, &watch->known, &diag);

        watch->copy_damaged = copied != TALLY_OK && copied != TALLY_E_NOT_FOUND;
    }
    const enum tally_err err = accounts_read(watch->file.path, &file, &diag);
    const bool behind = take_version(watch, file);
    const char *former = accounts_former_issuer(file, watch->settings);
    const char *waiting = waiting_issuer(watch);

    if (err == TALLY_E_NOT_FOUND && watch->copy_damaged)
        tally_diag_set(&diag,
                       "'%.100s' is missing, and '%.100s' is damaged; restore the former",
                       watch->file.path, watch->copy_path);
    if (err == TALLY_OK) watch->copy_damaged = false;
    watch->usable = err == TALLY_OK || (err == TALLY_E_NOT_FOUND && !watch->copy_damaged);
    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) watch->file.settled = false; /* retry */
    if (!watch->usable)
        warn(watch, "all sign-ins and JWTs are refused", diag.text);
    else if (watch->unsaved && !save_copy(watch, &diag))
        warn(watch, "cannot save the server's copy of the accounts", diag.text);
    else if (waiting != NULL)
        warn(watch,
             UNCONFIRMED "repeat them, and then run " ACCOUNTS_CONFIRM
                         " to admit the accounts of this issuer again",
             waiting);
    else if (behind)
        warn(watch,
             "the accounts file is missing or lacks changes, which this server still applies; "
             "restore its newest version",
             watch->file.path);
    else if (former != NULL)
        warn(watch, ACCOUNTS_FORMER_ISSUER, former);
    else
        warn(watch, "", "");
    json_decref(file);
}

static void lock_current(struct account_watch *watch)
{
    (void)pthread_mutex_lock(&watch->lock);
    if (watched_file_changed(&watch->file)) read_file(watch);
}

void account_watch_refresh(struct account_watch *watch)
{
    lock_current(watch);
    (void)pthread_mutex_unlock(&watch->lock);
}

/* ---- callers ---- */

static const char *refusal_of(const struct account_watch *watch, struct account_use use,
                              const struct account *account)
{
    if (!watch->usable)
        return "the server cannot read its accounts file; ask its operator to read its log";
    /* Such a session could belong to any of the accounts. */
    if (use.sub == NULL && json_object_size(watch->known) > 0)
        return "the sign-in is from an older release of the server; sign in again";
    if (account_is_refused(account))
        return "this account's access has been ended; ask the server's operator";
    if (account->ended_ms != 0 && use.began_ms <= account->ended_ms)
        return "this account's earlier sign-ins and tokens have been ended; sign in again";
    return NULL;
}

bool account_watch_apply(struct account_watch *watch, struct account_use use,
                         struct caller *caller)
{
    char digest[ACCOUNT_DIGEST_SIZE] = "";

    if (caller->access == ACCESS_NONE) return false;
    if (use.sub != NULL) (void)account_digest(use.issuer, use.sub, digest);
    lock_current(watch);
    const struct account account = accounts_get(watch->known, digest);
    const char *refusal = refusal_of(watch, use, &account);

    caller->issued_ms = use.began_ms;
    if (account.state == ACCOUNT_BOUND) {
        /* A binding must not revive what the suspension of another principal has ended. */
        if (use.began_ms <= account.changed_ms)
            memcpy(caller->former_person, caller->person, CALLER_NAME_SIZE);
        (void)snprintf(caller->person, sizeof caller->person, "%s", account.principal);
    }
    if (refusal != NULL) {
        caller->refusal = refusal;
        caller->undecided = !watch->usable;
        caller->may_stop = caller->access == ACCESS_FULL;
        caller->access = ACCESS_NONE;
    } else if (!accounts_are_covered(watch->known, use.issuer)) {
        caller_await_operator(
            caller, UNCONFIRMED
            "ask the server's operator to repeat them, and then to run " ACCOUNTS_CONFIRM);
    }
    (void)pthread_mutex_unlock(&watch->lock);
    return account.state == ACCOUNT_BOUND;
}
