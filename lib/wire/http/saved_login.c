#include "wire/http/saved_login.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "crypto/secret.h"

bool saved_login_is_token(const char *text)
{
    const size_t size = strspn(text, HTTP_ALPHANUMERIC "-._");

    return text_begins(text, LOGIN_TOKEN_PREFIX) && text[size] == '\0' &&
           size <= HTTP_TOKEN_MAX;
}

/* An origin can be too long for a file name, so the name is its hash. Returns false if there is
 * no home folder. */
static bool find_path(const struct http_url *url, const char *key_file, char ret_path[PATH_MAX])
{
    char owner[sizeof "https://" + HTTP_AUTHORITY_SIZE + PATH_MAX], key[PATH_MAX] = "";
    struct tally_hash hash;

    if (key_file != NULL && realpath(key_file, key) == NULL) return false;
    (void)snprintf(owner, sizeof owner, "%s://%s%s%s", url->tls ? "https" : "http",
                   url->authority, key_file == NULL ? "" : " ", key);
    hash_sha256(owner, strlen(owner), &hash);
    return home_data("logins", OUT_HEX(hash.bytes), ret_path);
}

enum tally_err saved_login_read(const struct http_url *url, const char *key_file,
                                char ret_token[HTTP_TOKEN_MAX + 1], struct tally_diag *diag)
{
    struct tally_diag why = {"it is damaged"};
    char path[PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    ret_token[0] = '\0';
    /* A service often has a home folder that it cannot enter, and it has not signed in. */
    if (!find_path(url, key_file, path) || access(path, F_OK) != 0) return TALLY_OK;
    if (file_read_private(path, HTTP_TOKEN_MAX, &data, &size, &why) == TALLY_OK) {
        if (key_file != NULL || saved_login_is_token((const char *)data))
            memcpy(ret_token, data, size + 1);
        secret_wipe(data, size);
        free(data);
    }
    if (ret_token[0] != '\0') return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "run 'tally login' again, because its saved token is unusable: %s", why.text);
}

enum tally_err saved_login_write(const struct http_url *url, const char *key_file,
                                 const char *token, struct tally_diag *diag)
{
    char path[PATH_MAX];

    if (!find_path(url, key_file, path))
        return fail(diag, TALLY_E_INVALID, "there is no folder for the token; set HOME");
    file_make_parents(path);
    return file_write(path, text_bytes(token), 0600, diag);
}

enum tally_err saved_login_remove(const struct http_url *url, const char *key_file,
                                  struct tally_diag *diag)
{
    char path[PATH_MAX];

    if (!find_path(url, key_file, path)) return TALLY_E_NOT_FOUND;
    if (unlink(path) == 0) return file_sync_directory(path, diag);
    if (errno == ENOENT) return TALLY_E_NOT_FOUND;
    return fail(diag, TALLY_E_IO, "cannot remove %s: %s", path, strerror(errno));
}
