/* accounts - The file that binds accounts of identity providers to principals, or blocks them.
 *
 * An account is an issuer and a `sub`. Its entry is found by a digest of both, so the entry
 * still refuses the account after they have been erased. Entries are replaced but never
 * removed, and each has the time of its last change. Any two versions of the file can therefore
 * be merged, and an older version cannot undo a newer one. A checksum covers all entries.
 *
 * One further entry, ACCOUNTS_COVERED, lists the issuers whose blocks and bindings are
 * complete. The accounts of any other issuer wait for the operator.
 *
 * In memory, the accounts are a JSON object that maps each digest to its entry. The process
 * stops if memory runs out. One thread for each such object. */
#ifndef SIGN_IN_ACCOUNTS_H
#define SIGN_IN_ACCOUNTS_H

#include <tally/err.h>

#include "base/os/disk.h"
#include "crypto/hash.h"

/* The default name of the file, beside the server's configuration. */
#define ACCOUNTS_NAME    "accounts"
#define ACCOUNTS_COVERED "covered"
#define ACCOUNTS_CONFIRM "'tally account block --confirm'"
enum { ACCOUNT_SUB_MAX = 1024, ACCOUNT_DIGEST_SIZE = 2 * TALLY_HASH_BYTES + 1 };

struct json_t;
struct sign_in_settings;

enum account_state {
    ACCOUNT_OPEN, /* the rules alone decide, as for an account without an entry */
    ACCOUNT_BOUND,
    ACCOUNT_BLOCKED,
    ACCOUNT_ERASED, /* it was bound, and is refused until it is bound again */
};

/* The texts belong to the accounts. Times are in milliseconds since 1970. */
struct account {
    enum account_state state;
    const char *principal;    /* without "principal/"; NULL unless it is bound */
    const char *issuer, *sub; /* NULL unless it is bound, and in a server's own copy */
    const char *covered;      /* the digests of issuers, only in ACCOUNTS_COVERED */
    uint64_t changed_ms;
    uint64_t ended_ms; /* sessions and tokens that began until then are refused; or 0 */
};

static inline bool account_is_refused(const struct account *account)
{
    return account->state == ACCOUNT_BLOCKED || account->state == ACCOUNT_ERASED;
}

/* Returns `to`. */
const char *account_digest(const char *issuer, const char *sub, char to[ACCOUNT_DIGEST_SIZE]);
struct account accounts_get(const struct json_t *accounts, const char *digest);
/* Replaces an entry, and sets its times. The texts must be UTF-8. */
void accounts_set(struct json_t *accounts, const char *digest, struct account account);
/* Adds the entries of `from`, which may be NULL, unless `to` has newer ones. */
void accounts_merge(struct json_t *to, struct json_t *from);
/* Records that the entries are complete for the issuers of `settings`; for none if it is
 * NULL. */
void accounts_cover(struct json_t *accounts, const struct sign_in_settings *settings);
/* The same for entries that lack such a record, as in a new file or one of release 0.8.0. Any
 * other record overrides this one in a merge. `file` may show a former issuer. */
void accounts_presume_covered(struct json_t *accounts, struct json_t *file,
                              const struct sign_in_settings *settings);
bool accounts_are_covered(const struct json_t *accounts, const char *issuer);
/* Returns the issuer of a binding that the settings do not have, or NULL. Both may be NULL. */
const char *accounts_former_issuer(struct json_t *accounts,
                                   const struct sign_in_settings *settings);
#define ACCOUNTS_FORMER_ISSUER                                                                 \
    "bindings and blocks of an issuer that is no longer configured have no effect; repeat "    \
    "them for its successor, and erase the old bindings"
/* Returns a new copy without issuers and `sub`s. */
struct json_t *accounts_without_subs(const struct json_t *accounts);

/* The result is a new object, which is empty after an error. Errors: TALLY_E_NOT_FOUND,
 * TALLY_E_CORRUPT, TALLY_E_INVALID (anyone may write to it), and those of file_read(). */
TALLY_NODISCARD enum tally_err accounts_read(const char *path, struct json_t **ret_accounts,
                                             struct tally_diag *diag);
/* Replaces the file atomically, and keeps its owner and mode. A new file gets those of the file
 * `model`, or is private if that is NULL. Errors: TALLY_E_IO, TALLY_E_TOO_LARGE. */
TALLY_NODISCARD enum tally_err accounts_write(const char *path, const char *model,
                                              struct json_t *accounts, struct tally_diag *diag);
/* Excludes other writers of the file until own_file_close(*ret_fd), and waits a few seconds for
 * them. Errors: those of state_folder_lock(). */
TALLY_NODISCARD enum tally_err accounts_lock(const char *path, int *ret_fd,
                                             struct tally_diag *diag);
/* Writes the path of the copy that a server keeps in its folder for sign-in. Returns `to`. */
const char *accounts_copy_path(const char *folder, char to[DISK_PATH_MAX]);

#endif
