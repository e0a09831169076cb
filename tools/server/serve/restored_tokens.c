#include "server/serve/restored_tokens.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/text/text.h"
#include "server/sign_in/accounts.h"

static const char *marker_in(const char *state, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/restored", state);
    return to;
}

enum tally_err restored_tokens_hold(const char *state, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    return file_write(marker_in(state, path), text_bytes(""), 0600, diag);
}

enum tally_err restored_tokens_confirm(const char *state, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];

    if (unlink(marker_in(state, path)) == 0) return file_sync_directory(path, diag);
    if (errno == ENOENT) return TALLY_OK;
    return fail(diag, TALLY_E_IO,
                "cannot remove '%.100s', which makes tokens wait: %s; run the command as root "
                "or as the server's user",
                path, strerror(errno));
}

static bool waits(const char *state, uint64_t issued_ms)
{
    char path[DISK_PATH_MAX];
    struct stat marker;

    if (stat(marker_in(state, path), &marker) != 0) return errno != ENOENT;
    return issued_ms <=
           (uint64_t)marker.st_mtim.tv_sec * 1000 + (uint64_t)marker.st_mtim.tv_nsec / 1000000;
}

void restored_tokens_apply(const char *state, struct caller *caller)
{
    if (state != NULL && caller->access == ACCESS_FULL && waits(state, caller->issued_ms))
        caller_await_operator(
            caller, "the token is older than a restore, which may have lost its "
                    "revocation; ask the server's operator to repeat the revocations, and "
                    "then to run " ACCOUNTS_CONFIRM);
}
