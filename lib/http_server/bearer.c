#include "http_server/bearer.h"

#include <openssl/crypto.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/watched_file.h"
#include "crypto/secret.h"
#include "program/allocated.h"
#include "wire/http/url.h"

enum { SECRET_SIZE = HTTP_SECRET_MAX + 1 };

struct http_secrets {
    const char *what;
    size_t size_min;
    bool is_private;
    void (*log)(void *context, const char *text);
    void *context;

    pthread_mutex_t mutex; /* for all below */
    struct watched_file file;
    bool failing; /* the failure has been logged */
    size_t count;
    char lines[HTTP_SECRETS_MAX][SECRET_SIZE]; /* padded with zeros */
};

static bool take_lines(struct http_secrets *secrets, const uint8_t *data, size_t size)
{
    for (size_t at = 0, end = 0; at < size; at = ++end) {
        while (end < size && data[end] != '\n' && data[end] != '\r') end++;
        if (end == at) continue;
        if (secrets->count == HTTP_SECRETS_MAX || end - at < secrets->size_min ||
            end - at > HTTP_SECRET_MAX)
            return false;
        char *line = memcpy(secrets->lines[secrets->count++], data + at, end - at);

        if (strspn(line, HTTP_ALPHANUMERIC "+/=-._~") != end - at) return false;
    }
    return secrets->count > 0;
}

static enum tally_err load(struct http_secrets *secrets, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = (secrets->is_private ? file_read_private : file_read)(
        secrets->file.path, HTTP_HEAD_SIZE, &data, &size, diag);

    memset(secrets->lines, 0, sizeof secrets->lines);
    secrets->count = 0;
    if (err != TALLY_OK) return err;
    const bool valid = take_lines(secrets, data, size);

    OPENSSL_cleanse(data, size);
    free(data);
    if (valid) return TALLY_OK;
    secrets->count = 0;
    return fail(diag, TALLY_E_INVALID,
                "the %s in %.80s must be one line of %zu to %d letters, digits or +/=-._~, or "
                "up to %d such lines; create it with 'openssl rand -hex 32'",
                secrets->what, secrets->file.path, secrets->size_min, HTTP_SECRET_MAX,
                HTTP_SECRETS_MAX);
}

/* A pipe, such as /dev/stdin, can be read only once. */
static void refresh(struct http_secrets *secrets)
{
    struct tally_diag diag = {""};
    char line[64 + sizeof diag.text];

    if (S_ISFIFO(secrets->file.seen.st_mode) || !watched_file_changed(&secrets->file)) return;
    const bool failing = load(secrets, &diag) != TALLY_OK;

    if (failing) secrets->file.settled = false;
    if (failing && !secrets->failing && secrets->log != NULL) {
        (void)snprintf(line, sizeof line, "no %s is accepted: %s", secrets->what, diag.text);
        secrets->log(secrets->context, line);
    }
    secrets->failing = failing;
}

static struct http_secrets *create(const char *path, const char *what,
                                   void (*log)(void *context, const char *text), void *context)
{
    struct http_secrets *secrets = alloc_or_stop(sizeof *secrets);

    *secrets = (struct http_secrets){.what = what,
                                     .size_min = HTTP_SECRET_MIN,
                                     .log = log,
                                     .context = context,
                                     .mutex = PTHREAD_MUTEX_INITIALIZER,
                                     .file.path = path};
    (void)watched_file_changed(&secrets->file);
    return secrets;
}

enum tally_err http_secrets_open(const char *path, const char *what,
                                 void (*log)(void *context, const char *text), void *context,
                                 struct http_secrets **ret_secrets, struct tally_diag *diag)
{
    *ret_secrets = create(path, what, log, context);
    return load(*ret_secrets, diag);
}

enum tally_err http_secrets_open_keys(const char *path, const char *what,
                                      void (*log)(void *context, const char *text),
                                      struct http_secrets **ret_secrets,
                                      struct tally_diag *diag)
{
    struct http_secrets *secrets = *ret_secrets = create(path, what, log, NULL);

    secrets->size_min *= 2;
    secrets->is_private = true;
    return load(secrets, diag);
}

void http_secrets_close(struct http_secrets *secrets)
{
    if (secrets != NULL) OPENSSL_cleanse(secrets, sizeof *secrets);
    free(secrets);
}

bool http_secrets_have(struct http_secrets *secrets, const char *given)
{
    char padded[SECRET_SIZE] = "";
    bool found = false;

    if (given == NULL || strlen(given) > HTTP_SECRET_MAX) return false;
    memcpy(padded, given, strlen(given) + 1);
    (void)pthread_mutex_lock(&secrets->mutex);
    refresh(secrets);
    for (size_t i = 0; i < secrets->count; i++)
        found |= CRYPTO_memcmp(padded, secrets->lines[i], sizeof padded) == 0;
    (void)pthread_mutex_unlock(&secrets->mutex);
    return found;
}

bool http_secrets_hmac(struct http_secrets *secrets, size_t index, struct bytes message,
                       uint8_t ret_code[32])
{
    (void)pthread_mutex_lock(&secrets->mutex);
    refresh(secrets);
    const bool found = index < secrets->count;

    if (found)
        secret_hmac(secrets->lines[index], strlen(secrets->lines[index]), message.data,
                    message.size, ret_code);
    (void)pthread_mutex_unlock(&secrets->mutex);
    return found;
}

const char *http_bearer(const struct http_request *request)
{
    const char *given = http_header(request, "Authorization");

    if (given == NULL || strncasecmp(given, "Bearer ", strlen("Bearer ")) != 0) return NULL;
    given += strlen("Bearer ");
    return given + strspn(given, " ");
}
