#include "server/sign_in/accounts.h"

#include <errno.h>
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/state_folder.h"
#include "base/text/text.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/sign_in/settings.h"

#define FORMAT "tally/accounts/v1"

enum { FILE_SIZE_MAX = 32 * 1024 * 1024, LOCK_TRIES = 500, LOCK_PAUSE_US = 20 * 1000 };

static const char *const state_words[] = {[ACCOUNT_OPEN] = "open",
                                          [ACCOUNT_BOUND] = "bound",
                                          [ACCOUNT_BLOCKED] = "blocked",
                                          [ACCOUNT_ERASED] = "erased"};

/* ---- entries ---- */

const char *account_digest(const char *issuer, const char *sub, char to[ACCOUNT_DIGEST_SIZE])
{
    struct hash_state state;
    struct tally_hash hash;

    hash_begin(&state);
    hash_update(&state, FORMAT, sizeof FORMAT);
    hash_update(&state, issuer, strlen(issuer) + 1);
    hash_update(&state, sub, strlen(sub));
    hash_finish(&state, &hash);
    (void)snprintf(to, ACCOUNT_DIGEST_SIZE, "%s", OUT_HEX(hash.bytes));
    return to;
}

/* An entry that this release does not understand refuses its account. */
struct account accounts_get(const json_t *accounts, const char *digest)
{
    const json_t *entry = json_object_get(accounts, digest);

    if (entry == NULL) return (struct account){.state = ACCOUNT_OPEN};
    struct account account = {.state = ACCOUNT_BLOCKED,
                              .principal = out_text_or_null(entry, "principal"),
                              .issuer = out_text_or_null(entry, "issuer"),
                              .sub = out_text_or_null(entry, "sub"),
                              .covered = out_text_or_null(entry, "covered"),
                              .changed_ms = (uint64_t)out_number_in(entry, "changed_ms"),
                              .ended_ms = (uint64_t)out_number_in(entry, "ended_ms")};

    for (size_t i = 0; i < COUNT(state_words); i++)
        if (text_same(out_text_or_null(entry, "state"), state_words[i]))
            account.state = (enum account_state)i;
    if (account.state == ACCOUNT_BOUND && text_or_null(account.principal) == NULL)
        account.state = ACCOUNT_BLOCKED;
    return account;
}

static void put(json_t *accounts, const char *digest, const struct account *account)
{
    json_t *entry = allocated(
        json_pack("{ss ss* ss* ss* ss* sI sI}", "state", state_words[account->state],
                  "principal", account->principal, "issuer", account->issuer, "sub",
                  account->sub, "covered", account->covered, "changed_ms",
                  (json_int_t)account->changed_ms, "ended_ms", (json_int_t)account->ended_ms));

    if (json_object_set_new(accounts, digest, entry) != 0) (void)allocated(NULL);
}

/* What a refused account still held must not work when the refusal ends. */
void accounts_set(json_t *accounts, const char *digest, struct account account)
{
    const struct account old = accounts_get(accounts, digest);
    const bool ends = account_is_refused(&old) || account_is_refused(&account);

    account.changed_ms = max_u64(clock_wall_ms(), old.changed_ms + 1);
    account.ended_ms = ends ? account.changed_ms : old.ended_ms;
    put(accounts, digest, &account);
}

void accounts_merge(json_t *to, json_t *from)
{
    for (void *at = json_object_iter(from); at != NULL; at = json_object_iter_next(from, at)) {
        const char *digest = json_object_iter_key(at);
        const struct account ours = accounts_get(to, digest),
                             other = accounts_get(from, digest);
        const bool replaces = other.changed_ms == ours.changed_ms
                                  ? other.sub != NULL && !account_is_refused(&ours)
                                  : other.changed_ms > ours.changed_ms;
        struct account merged = replaces ? other : ours;

        merged.ended_ms = max_u64(ours.ended_ms, other.ended_ms);
        put(to, digest, &merged);
    }
}

enum { COVERED_SIZE = SIGN_IN_ISSUERS_MAX * ACCOUNT_DIGEST_SIZE + 1 };

static struct account covering(const struct sign_in_settings *settings, char to[COVERED_SIZE])
{
    struct text text = text_begin(to, COVERED_SIZE);
    char digest[ACCOUNT_DIGEST_SIZE];

    for (uint32_t i = 0; settings != NULL && i < settings->issuers.count; i++) {
        const struct issuer_settings *issuers = settings->issuers.items;

        text_put(&text, "%s%s", i == 0 ? "" : " ",
                 account_digest(issuers[i].issuer.text, "", digest));
    }
    return (struct account){.state = ACCOUNT_OPEN, .covered = to, .changed_ms = 1};
}

void accounts_cover(json_t *accounts, const struct sign_in_settings *settings)
{
    char covered[COVERED_SIZE];

    accounts_set(accounts, ACCOUNTS_COVERED, covering(settings, covered));
}

void accounts_presume_covered(json_t *accounts, json_t *file,
                              const struct sign_in_settings *settings)
{
    char covered[COVERED_SIZE];

    if (json_object_size(accounts) == 0 || json_object_get(accounts, ACCOUNTS_COVERED) != NULL)
        return;
    const struct account presumed =
        covering(accounts_former_issuer(file, settings) == NULL ? settings : NULL, covered);

    put(accounts, ACCOUNTS_COVERED, &presumed);
}

bool accounts_are_covered(const json_t *accounts, const char *issuer)
{
    const char *covered = accounts_get(accounts, ACCOUNTS_COVERED).covered;
    char digest[ACCOUNT_DIGEST_SIZE];

    return covered == NULL || strstr(covered, account_digest(issuer, "", digest)) != NULL;
}

const char *accounts_former_issuer(json_t *accounts, const struct sign_in_settings *settings)
{
    for (void *at = json_object_iter(accounts); at != NULL;
         at = json_object_iter_next(accounts, at)) {
        const char *issuer = accounts_get(accounts, json_object_iter_key(at)).issuer;

        if (issuer != NULL && !sign_in_has_issuer(settings, issuer)) return issuer;
    }
    return NULL;
}

json_t *accounts_without_subs(const json_t *accounts)
{
    json_t *copy = allocated(json_deep_copy(accounts));

    for (void *at = json_object_iter(copy); at != NULL; at = json_object_iter_next(copy, at)) {
        (void)json_object_del(json_object_iter_value(at), "issuer");
        (void)json_object_del(json_object_iter_value(at), "sub");
    }
    return copy;
}

/* ---- the file ---- */

static struct tally_hash checksum_of(const json_t *accounts)
{
    char *text = allocated(json_dumps(accounts, JSON_COMPACT | JSON_SORT_KEYS));
    struct tally_hash hash;

    hash_sha256(text, strlen(text), &hash);
    free(text);
    return hash;
}

static bool is_intact(const json_t *file)
{
    const json_t *accounts = json_object_get(file, "accounts");

    if (!json_is_object(accounts) || !text_same(out_text_or_null(file, "format"), FORMAT))
        return false;
    const struct tally_hash checksum = checksum_of(accounts);

    return text_same(out_text_or_null(file, "checksum"), OUT_HEX(checksum.bytes));
}

enum tally_err accounts_read(const char *path, json_t **ret_accounts, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    struct stat status;
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, diag);
    json_t *file = err == TALLY_OK
                       ? json_loadb((const char *)data, size, JSON_REJECT_DUPLICATES, NULL)
                       : NULL;

    if (err == TALLY_OK && !is_intact(file))
        err = fail(diag, TALLY_E_CORRUPT,
                   "the accounts file '%.120s' is damaged or was edited by hand; replace it "
                   "with the copy of another replica or a snapshot",
                   path);
    else if (err == TALLY_OK && stat(path, &status) == 0 && (status.st_mode & S_IWOTH) != 0)
        err =
            fail(diag, TALLY_E_INVALID,
                 "anyone may write to the accounts file '%.120s'; run 'chmod o-w' on it", path);
    *ret_accounts = err == TALLY_OK ? json_incref(json_object_get(file, "accounts"))
                                    : allocated(json_object());
    json_decref(file);
    free(data);
    return err;
}

/* Only root can give a file away, but its owner may choose among its own groups. */
static enum tally_err keep_owner(const char *path, const struct stat *like,
                                 struct tally_diag *diag)
{
    if (chown(path, like->st_uid, like->st_gid) == 0 ||
        chown(path, (uid_t)-1, like->st_gid) == 0 || like->st_uid == geteuid() ||
        file_unsupported(errno))
        return TALLY_OK;
    return fail(diag, TALLY_E_IO,
                "'%.120s' was written, but its group cannot be set: %s; make sure that the "
                "server can read it",
                path, strerror(errno));
}

enum tally_err accounts_write(const char *path, const char *model, json_t *accounts,
                              struct tally_diag *diag)
{
    const struct tally_hash checksum = checksum_of(accounts);
    json_t *file = allocated(json_pack("{ss ss sO}", "format", FORMAT, "checksum",
                                       OUT_HEX(checksum.bytes), "accounts", accounts));
    char *text = allocated(json_dumps(file, JSON_INDENT(1) | JSON_SORT_KEYS));
    char target[PATH_MAX];
    struct stat like;
    const bool modelled = stat(path, &like) == 0 || (model != NULL && stat(model, &like) == 0);
    enum tally_err err = TALLY_OK;

    if (file_resolve(path, false, target)) path = target; /* a link to a shared file stays */
    if (strlen(text) > FILE_SIZE_MAX)
        err = fail(diag, TALLY_E_TOO_LARGE, "the accounts file '%.120s' would exceed 32 MiB",
                   path);
    if (err == TALLY_OK)
        err = file_write(path, text_bytes(text), modelled ? like.st_mode & 0664 : 0600, diag);
    if (err == TALLY_OK && modelled) err = keep_owner(path, &like, diag);
    free(text);
    json_decref(file);
    return err;
}

enum tally_err accounts_lock(const char *path, int *ret_fd, struct tally_diag *diag)
{
    char target[PATH_MAX];
    enum tally_err err = TALLY_E_BUSY;

    *ret_fd = -1;
    if (!file_resolve(path, false, target))
        return fail(diag, TALLY_E_IO, "cannot open the folder of the accounts file '%.120s'",
                    path);
    const char *folder = dirname(target);

    for (int i = 0; i < LOCK_TRIES && err == TALLY_E_BUSY; i++) {
        if (i > 0) (void)usleep(LOCK_PAUSE_US);
        err = state_folder_lock(folder, "." ACCOUNTS_NAME ".lock", ret_fd, diag);
    }
    return err;
}

const char *accounts_copy_path(const char *folder, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/" ACCOUNTS_NAME "-seen", folder);
    return to;
}
