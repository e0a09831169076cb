/* The claims of a token are read here without verifying it, and only to learn when it expires.
 * The server or the signer decides whether it is valid. */
#include "wire/http/job_token.h"

#include <jansson.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/base64.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"
#include "crypto/secret.h"
#include "wire/http/client.h"
#include "wire/http/saved_login.h"

#define GITHUB_URL   "ACTIONS_ID_TOKEN_REQUEST_URL"
#define GITHUB_TOKEN "ACTIONS_ID_TOKEN_REQUEST_TOKEN"
#define PROJECTED    "/var/run/secrets/tally/"

static const struct {
    const char *variable, *file_variable, *projected_path;
    const char *on_gitlab, *on_kubernetes, *elsewhere; /* remedies */
} uses[] = {
    [JOB_TOKEN_SERVER] = {"TALLY_TOKEN", "TALLY_TOKEN_FILE", PROJECTED "server-token",
                          "add TALLY_TOKEN to the job's id_tokens, with the server's URL as "
                          "its aud",
                          "mount a projected volume with a serviceAccountToken for the "
                          "server's URL at " PROJECTED "server-token",
                          "set TALLY_TOKEN or TALLY_TOKEN_FILE"},
    [JOB_TOKEN_SIGNER] = {"TALLY_SIGNER_TOKEN", "TALLY_SIGNER_TOKEN_FILE",
                          PROJECTED "signer-token",
                          "add TALLY_SIGNER_TOKEN to the job's id_tokens, with the signer's "
                          "URL as its aud",
                          "mount a projected volume with a serviceAccountToken for the "
                          "signer's URL at " PROJECTED "signer-token",
                          "run in GitHub Actions, GitLab CI or Kubernetes, or set "
                          "TALLY_SIGNER_TOKEN or TALLY_SIGNER_TOKEN_FILE"},
};

static bool is_set(const char *variable)
{
    return text_or_null(getenv(variable)) != NULL;
}

bool job_token_has_platform(void)
{
    return is_set("GITHUB_ACTIONS") || is_set("GITLAB_CI") || is_set("KUBERNETES_SERVICE_HOST");
}

const char *job_token_remedy(enum job_token_use use)
{
    /* The runners of GitHub and GitLab can themselves run on Kubernetes. */
    if (is_set("GITHUB_ACTIONS"))
        return "give the job 'permissions: id-token: write', which a pull request from a fork "
               "cannot have";
    if (is_set("GITLAB_CI")) return uses[use].on_gitlab;
    return is_set("KUBERNETES_SERVICE_HOST") ? uses[use].on_kubernetes : uses[use].elsewhere;
}

/* RFC 6750 2.1 defines the characters. */
static bool is_token(const char *text)
{
    const size_t size = strspn(text, HTTP_ALPHANUMERIC "-._~+/=");

    return size > 0 && size <= HTTP_TOKEN_MAX && text[size] == '\0';
}

static bool is_protected(const struct http_url *url)
{
    return url->tls || http_host_is_loopback(url->host);
}

/* ---- expiry ---------------------------------------------------------------------------- */

/* Returns a claim of a JWT that is a time in seconds, or 0 if the token has no such claim. */
static uint64_t claimed_time_s(const char *token, const char *name)
{
    const char *dot = strchr(token, '.');
    char padded[HTTP_TOKEN_MAX + 4];
    size_t size = 0;

    if (dot == NULL) return 0;
    for (const char *at = dot + 1; *at != '\0' && *at != '.'; at++)
        padded[size++] = *at == '-' ? '+' : *at == '_' ? '/' : *at;
    while (size % 4 != 0) padded[size++] = '=';
    uint8_t decoded[HTTP_TOKEN_MAX];

    if (!base64_decode(padded, size, decoded)) return 0;
    json_t *claims = json_tree_of(bytes_of(decoded, base64_decoded_size(padded, size)));
    const json_int_t time_s = json_integer_value(json_object_get(claims, name));

    json_decref(claims);
    return time_s > 0 ? (uint64_t)time_s : 0;
}

/* The issuer's own times are compared if possible, so that the two clocks need not agree. */
static uint64_t lifetime_ms(const char *token)
{
    enum { LIFETIME_MAX_S = 24 * 60 * 60 };
    const uint64_t issued_s = claimed_time_s(token, "iat");
    const uint64_t start_s = issued_s != 0 ? issued_s : clock_wall_ms() / 1000;
    const uint64_t end_s = claimed_time_s(token, "exp");

    if (end_s <= start_s) return 0;
    return (end_s - start_s < LIFETIME_MAX_S ? end_s - start_s : LIFETIME_MAX_S) * 1000;
}

/* ---- GitHub Actions -------------------------------------------------------------------- */

enum { CACHE_SLOTS = 4 };

struct cached_token {
    char audience[HTTP_URL_SIZE];
    char token[HTTP_TOKEN_MAX + 1];
    uint64_t asked_ms, lifetime_ms; /* the first is a time of clock_boot_ms() */
};

/* The lock guards the slots, and is not held during a request. Threads that find no fresh token
 * at the same time each ask for one, which is harmless. */
static pthread_mutex_t cache_lock = PTHREAD_MUTEX_INITIALIZER;
static struct cached_token cache[CACHE_SLOTS];

/* Copies the audience's token unless it is older than that share of its lifetime. */
static bool cache_get(const char *audience, unsigned age_percent_max, char *ret_token)
{
    bool found = false;

    (void)pthread_mutex_lock(&cache_lock);
    for (size_t i = 0; i < CACHE_SLOTS && !found; i++) {
        const uint64_t age_ms = clock_boot_ms() - cache[i].asked_ms;

        found = strcmp(cache[i].audience, audience) == 0 &&
                age_ms * 100 < cache[i].lifetime_ms * age_percent_max;
        if (found) memcpy(ret_token, cache[i].token, sizeof cache[i].token);
    }
    (void)pthread_mutex_unlock(&cache_lock);
    return found;
}

/* Replaces the audience's token, or else the oldest one. */
static void cache_put(const char *audience, const char *token, uint64_t asked_ms)
{
    const uint64_t lasts_ms = lifetime_ms(token);
    struct cached_token *slot = &cache[0];

    (void)pthread_mutex_lock(&cache_lock);
    for (size_t i = 1; i < CACHE_SLOTS && strcmp(slot->audience, audience) != 0; i++)
        if (strcmp(cache[i].audience, audience) == 0 || cache[i].asked_ms < slot->asked_ms)
            slot = &cache[i];
    (void)snprintf(slot->audience, sizeof slot->audience, "%s", audience);
    (void)snprintf(slot->token, sizeof slot->token, "%s", token);
    slot->asked_ms = asked_ms;
    slot->lifetime_ms = lasts_ms;
    (void)pthread_mutex_unlock(&cache_lock);
}

static enum tally_err github_read(const struct http_reply *reply, char *ret_token,
                                  struct tally_diag *diag)
{
    const unsigned status = reply->status;

    if (status == 408 || status == 429 || status >= 500)
        return fail(diag, TALLY_E_BUSY,
                    "GitHub cannot issue the job's token at the moment (status %u); try again",
                    status);
    if (status != 200)
        return fail(diag, TALLY_E_ACCESS,
                    "GitHub refused to issue the job's token (status %u); check that the job "
                    "is still running and has 'permissions: id-token: write'",
                    status);
    json_t *answer = json_tree_of(bytes_of(reply->body, reply->size));
    const char *value = json_string_value(json_object_get(answer, "value"));
    const bool valid = value != NULL && is_token(value);

    if (valid) (void)snprintf(ret_token, HTTP_TOKEN_MAX + 1, "%s", value);
    json_decref(answer);
    if (valid) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "the reply from " GITHUB_URL " contains no token");
}

static enum tally_err github_call(const char *url, const char *authorization, char *ret_token,
                                  struct tally_diag *diag)
{
    const struct http_field header = {"Authorization", authorization};
    const char *private_ca = text_or_null(getenv("TALLY_LOG_CA"));
    bool untrusted = false, proxy_refused = false;
    struct http_call call = {.method = "GET",
                             .url = url,
                             .headers = {&header, 1},
                             .ret_untrusted = &untrusted,
                             .ret_proxy_refused = &proxy_refused};
    struct tally_diag why = {""};
    struct http_reply reply;
    enum tally_err err = http_call(&call, &reply, &why);

    /* TALLY_LOG_CA replaces the system's authorities, which github.com needs. A GitHub server
     * of the organisation itself may need the private one. */
    if ((untrusted || err == TALLY_E_INVALID) && private_ca != NULL) {
        call.ca_file = private_ca;
        err = http_call(&call, &reply, &why);
    }
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK)
        return fail(diag,
                    untrusted || proxy_refused || err == TALLY_E_INVALID ? TALLY_E_INVALID
                                                                         : TALLY_E_BUSY,
                    "cannot get the job's token from GitHub: %s", why.text);
    err = github_read(&reply, ret_token, diag);
    secret_wipe(reply.body, reply.size);
    free(reply.body);
    return err;
}

static enum tally_err github_ask(const char *audience, char *ret_token, struct tally_diag *diag)
{
    const char *service = getenv(GITHUB_URL), *secret = getenv(GITHUB_TOKEN);
    char url[2 * HTTP_URL_SIZE], authorization[sizeof "Bearer " + HTTP_TOKEN_MAX];
    struct text text = text_begin(url, sizeof url);
    struct http_url parsed;

    if (service == NULL) return fail(diag, TALLY_E_INVALID, GITHUB_URL " is not set");
    text_put(&text, "%s%saudience=", service, strchr(service, '?') != NULL ? "&" : "?");
    text_put_percent(&text, audience, strlen(audience), "-._~");
    if (!http_url_parse(url, &parsed) || !is_protected(&parsed))
        return fail(diag, TALLY_E_INVALID, GITHUB_URL " must be an https:// URL");
    if (secret == NULL || !is_token(secret))
        return fail(diag, TALLY_E_INVALID,
                    GITHUB_URL " is set, but " GITHUB_TOKEN " holds no token; pass both "
                               "variables to the program");
    (void)snprintf(authorization, sizeof authorization, "Bearer %s", secret);
    const enum tally_err err = github_call(url, authorization, ret_token, diag);

    secret_wipe(authorization, sizeof authorization);
    return err;
}

static enum tally_err from_github(const char *url, char *ret_token, struct tally_diag *diag)
{
    enum { RENEW_PERCENT = 50, USABLE_PERCENT = 95 };
    const uint64_t asked_ms = clock_boot_ms();
    char audience[HTTP_URL_SIZE];
    size_t size = strlen(url);

    while (size > 0 && url[size - 1] == '/') size--;
    (void)snprintf(audience, sizeof audience, "%.*s", (int)size, url);
    if (cache_get(audience, RENEW_PERCENT, ret_token)) return TALLY_OK;
    const enum tally_err err = github_ask(audience, ret_token, diag);

    if (err == TALLY_OK) cache_put(audience, ret_token, asked_ms);
    /* The second half of a token's lifetime covers a short outage at GitHub. */
    if (err == TALLY_E_BUSY && cache_get(audience, USABLE_PERCENT, ret_token)) return TALLY_OK;
    return err;
}

/* ---- variables and files --------------------------------------------------------------- */

static enum tally_err from_variable(enum job_token_use use, char *ret_token,
                                    struct tally_diag *diag)
{
    const char *variable = uses[use].variable;

    if (text_variable(variable, ret_token, HTTP_TOKEN_MAX + 1) == NULL) {
        ret_token[0] = '\0';
        return TALLY_OK;
    }
    if (!is_token(ret_token))
        return fail(diag, TALLY_E_INVALID,
                    "%s contains characters that no token has; copy it again", variable);
    const uint64_t end_s = is_set("GITLAB_CI") ? claimed_time_s(ret_token, "exp") : 0;

    if (end_s == 0 || end_s > clock_wall_ms() / 1000) return TALLY_OK;
    return fail(diag, TALLY_E_ACCESS,
                "the token in %s has expired, and GitLab cannot renew id_tokens; raise the "
                "job's timeout, which sets their lifetime, or continue in a new job",
                variable);
}

/* Kubernetes makes a projected file readable for all users of the pod, so any mode is accepted.
 * A variable may hold the token itself by mistake, so messages have `name` and not the path. */
static enum tally_err from_file(const char *path, const char *name, char *ret_token,
                                struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = file_read_input(path, HTTP_TOKEN_MAX + 2, &data, &size, NULL);

    if (err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK)
        return fail(diag, TALLY_E_INVALID, "cannot use %s: %s", name,
                    err == TALLY_E_NOT_FOUND   ? "there is no such file"
                    : err == TALLY_E_TOO_LARGE ? "the file is too large for a token"
                                               : "the file cannot be read");
    char *text = (char *)data;

    text_cut_end(text);
    const bool valid = is_token(text);

    if (valid) (void)snprintf(ret_token, HTTP_TOKEN_MAX + 1, "%s", text);
    secret_wipe(data, size);
    free(data);
    if (valid) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "cannot use %s: the file must hold one token", name);
}

/* Nobody can run chmod on a projected volume, so a pod gets another remedy. */
static enum tally_err from_private_file(const struct http_url *url, bool unbound,
                                        char *ret_token, struct tally_diag *diag)
{
    const char *variable = uses[JOB_TOKEN_SERVER].file_variable, *path = getenv(variable);
    const enum tally_err err = http_token_read(variable, url, unbound, ret_token, diag);
    struct stat status;

    if (err == TALLY_OK || path == NULL || !is_set("KUBERNETES_SERVICE_HOST") ||
        stat(path, &status) != 0 || !S_ISREG(status.st_mode) || (status.st_mode & 077) == 0)
        return err;
    return fail(diag, err,
                "%s must name a private file with a token (mode %03o); for a projected token, "
                "unset it and mount the token at %s, where any mode is accepted",
                variable, (unsigned)status.st_mode & 0777,
                uses[JOB_TOKEN_SERVER].projected_path);
}

static enum tally_err from_settings(enum job_token_use use, const struct http_url *url,
                                    bool unbound, char *ret_token, struct tally_diag *diag)
{
    const char *file_variable = uses[use].file_variable;
    const enum tally_err err = unbound ? from_variable(use, ret_token, diag) : TALLY_OK;

    if (err != TALLY_OK || ret_token[0] != '\0') return err;
    if (use == JOB_TOKEN_SERVER) return from_private_file(url, unbound, ret_token, diag);
    if (!unbound || !is_set(file_variable)) return TALLY_OK;
    return from_file(getenv(file_variable), file_variable, ret_token, diag);
}

static enum tally_err from_platform(enum job_token_use use, const char *url, char *ret_token,
                                    struct tally_diag *diag)
{
    const char *path = uses[use].projected_path;

    if (is_set(GITHUB_URL)) return from_github(url, ret_token, diag);
    return access(path, F_OK) == 0 ? from_file(path, path, ret_token, diag) : TALLY_OK;
}

enum tally_err job_token_get(enum job_token_use use, const char *url,
                             enum job_token_sources sources, char ret_token[HTTP_TOKEN_MAX + 1],
                             struct tally_diag *diag)
{
    struct http_url parsed;

    ret_token[0] = '\0';
    if (strlen(url) >= HTTP_URL_SIZE || !http_url_parse(url, &parsed))
        return fail(diag, TALLY_E_INVALID,
                    "the URL is not valid; use the form https://HOST[:PORT]/PATH");
    const bool unbound = sources == JOB_TOKEN_ANY || sources == JOB_TOKEN_CONFIGURED;
    const bool discovers = sources == JOB_TOKEN_ANY || sources == JOB_TOKEN_BOUND;
    enum tally_err err = from_settings(use, &parsed, unbound, ret_token, diag);

    if (err == TALLY_OK && ret_token[0] != '\0' && !is_protected(&parsed))
        err = fail(diag, TALLY_E_INVALID,
                   "a token is not sent to %s over plain HTTP; use an https:// URL",
                   parsed.authority);
    if (err == TALLY_OK && ret_token[0] == '\0' && sources == JOB_TOKEN_ANY &&
        is_protected(&parsed))
        err = from_platform(use, url, ret_token, diag);
    if (err == TALLY_OK && ret_token[0] == '\0' && use == JOB_TOKEN_SERVER && discovers)
        err = saved_login_read(&parsed, NULL, ret_token, diag);
    if (err != TALLY_OK) secret_wipe(ret_token, HTTP_TOKEN_MAX + 1);
    return err;
}
