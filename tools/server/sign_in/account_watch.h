/* account_watch - Applies the accounts file (accounts.h) to the callers who signed in.
 *
 * The file is read again whenever it changes. The server merges each version into a copy of its
 * own, so a file that is deleted or replaced with an older one gives no access back. While the
 * file is unusable, no account has access. After a restore, or with a new issuer, the accounts
 * are restricted until the operator confirms the file. Thread-safe. */
#ifndef SIGN_IN_ACCOUNT_WATCH_H
#define SIGN_IN_ACCOUNT_WATCH_H

#include "server/api/caller.h"

struct account_watch;
struct sign_in_settings;

/* Reads nothing yet. The settings must stay valid. */
struct account_watch *account_watch_open(const struct sign_in_settings *settings);
void account_watch_close(struct account_watch *watch); /* NULL is accepted */

/* Reads the file if it has changed. The runtime must be open. */
void account_watch_refresh(struct account_watch *watch);

/* A session or a token of an account. */
struct account_use {
    const char *issuer;
    const char *sub;   /* NULL in a session of release 0.7.0 or earlier */
    uint64_t began_ms; /* since 1970; 0 if it is unknown */
};

/* Makes the principal of a bound account the caller's person, or reduces the caller's access
 * and sets its refusal. Returns whether the account is bound. The runtime must be open. */
bool account_watch_apply(struct account_watch *watch, struct account_use use,
                         struct caller *caller);

#endif
