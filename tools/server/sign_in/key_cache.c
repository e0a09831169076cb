#include "server/sign_in/key_cache.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/state_folder.h"
#include "base/os/watched_file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/sign_in/provider.h"

enum {
    REFRESH_MS = 60 * 1000,
    PAUSE_MS = KEY_CACHE_PAUSE_MS,
    FILE_MAX = 1024 * 1024,
    LINE_SIZE = 768,
};

struct key_cache {
    const struct issuer_settings *settings;
    const char *folder;
    char saved_path[DISK_PATH_MAX];
    struct http_server *listener;

    pthread_mutex_t fetching; /* so that an older reply never replaces a newer one */
    json_t *saved;            /* what `saved_path` has; guarded by `fetching` */

    pthread_mutex_t mutex; /* for all below */
    pthread_cond_t wanted;
    struct watched_file file;
    struct jose_keys *keys;
    json_t *discovery;
    bool tried, failing; /* `failing` describes the latest attempt */
    uint64_t failures;
    bool key_wanted; /* a request waits for a new key */
    /* These times are monotonic. */
    uint64_t awaited_ms;      /* when the fetch that requests wait for is due, or 0 */
    uint64_t fetched_ms;      /* when the latest finished fetch began */
    uint64_t pause_end_ms[2]; /* before which a request with that need causes none */
};

static void note(const struct key_cache *cache, const char *event, const char *detail)
{
    char line[LINE_SIZE];

    (void)snprintf(line, sizeof line, "%s the keys of the issuer %.200s: %s", event,
                   cache->settings->issuer.text, detail);
    runtime_log(NULL, line);
}

/* ---- the state, under the mutex -------------------------------------------------------- */

static void replace_keys(struct key_cache *cache, struct jose_keys *keys, const json_t *set)
{
    jose_keys_close(cache->keys);
    json_decref(cache->discovery);
    cache->keys = keys;
    cache->discovery = json_deep_copy(json_object_get(set, "discovery"));
}

static void record_attempt(struct key_cache *cache, bool failed, const struct tally_diag *diag)
{
    if (failed && !cache->failing) note(cache, "cannot get", diag->text);
    if (!failed && cache->failing) note(cache, "got", "they are available again");
    cache->tried = true;
    cache->failing = failed;
    cache->failures += failed;
}

/* Replaces the keys with those of a file. An unusable file has none. */
static bool load_file(struct key_cache *cache, const char *path, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    const bool was_read = file_read(path, FILE_MAX, &data, &size, diag) == TALLY_OK;
    json_t *set = was_read ? jose_parse_object(bytes_of(data, size)) : NULL;

    replace_keys(cache, jose_keys_open(set), set);
    json_decref(set);
    free(data);
    if (was_read && cache->keys == NULL)
        tally_diag_set(diag,
                       "%.120s is not a JSON Web Key Set, which has the form {\"keys\": [...]}",
                       path);
    return cache->keys != NULL;
}

/* Takes the mutex, and reads a key file that has changed. */
static void lock_current(struct key_cache *cache)
{
    struct tally_diag diag = {""};

    (void)pthread_mutex_lock(&cache->mutex);
    if (cache->file.path != NULL && (watched_file_changed(&cache->file) || cache->failing))
        record_attempt(cache, !load_file(cache, cache->file.path, &diag), &diag);
}

/* ---- fetching -------------------------------------------------------------------------- */

/* A file that cannot be replaced is removed, so that a restart revives no withdrawn key. */
static void save(struct key_cache *cache, json_t *set)
{
    struct tally_diag diag = {""};

    if (cache->folder == NULL) {
        json_decref(cache->saved);
        cache->saved = json_incref(set);
        return;
    }
    if (json_equal(set, cache->saved) && disk_exists(cache->saved_path)) return;
    char *text = allocated(json_dumps(set, JSON_COMPACT));

    json_decref(cache->saved);
    cache->saved = NULL;
    if (state_folder_create(cache->folder, &diag) == TALLY_OK &&
        file_write(cache->saved_path, text_bytes(text), 0600, &diag) == TALLY_OK) {
        cache->saved = json_incref(set);
    } else {
        note(cache, "cannot save", diag.text);
        (void)remove(cache->saved_path);
    }
    free(text);
}

bool key_cache_refresh(struct key_cache *cache)
{
    struct tally_diag diag = {"the document at 'jwks_uri' is not a JSON Web Key Set"};

    (void)pthread_mutex_lock(&cache->fetching);
    const uint64_t began_ms = clock_monotonic_ms();
    json_t *set = provider_fetch(cache->settings, &diag);
    struct jose_keys *keys = jose_keys_open(set);
    const bool fetched = keys != NULL;

    if (fetched && jose_keys_count(keys) == 0 && !json_equal(set, cache->saved))
        note(cache, "cannot use", "none is an EC or RSA signing key of an accepted size");
    if (fetched) save(cache, set);
    (void)pthread_mutex_lock(&cache->mutex);
    if (fetched) replace_keys(cache, keys, set);
    record_attempt(cache, !fetched, &diag);
    cache->fetched_ms = began_ms;
    (void)pthread_mutex_unlock(&cache->mutex);
    json_decref(set);
    (void)pthread_mutex_unlock(&cache->fetching);
    return fetched;
}

/* Waits until a fetch is due, and returns whether a request has asked for it. */
static bool await_turn(struct key_cache *cache, bool *ret_for_key)
{
    const uint64_t began_ms = clock_monotonic_ms();

    (void)pthread_mutex_lock(&cache->mutex);
    while (cache->tried) {
        const uint64_t now_ms = clock_monotonic_ms();
        const uint64_t regular_ms = began_ms + (cache->failing ? PAUSE_MS : REFRESH_MS);
        const uint64_t due_ms = cache->awaited_ms != 0 ? cache->awaited_ms : regular_ms;

        if (now_ms >= due_ms) break;
        const struct timespec deadline =
            clock_deadline((uint32_t)min_u64(due_ms - now_ms, PAUSE_MS));

        (void)pthread_cond_timedwait(&cache->wanted, &cache->mutex, &deadline);
    }
    const bool awaited = cache->awaited_ms != 0;

    *ret_for_key = cache->key_wanted;
    (void)pthread_mutex_unlock(&cache->mutex);
    return awaited;
}

/* A fetch that began for another reason starts no pause, because it may lack the new key. */
static enum tally_err keep_current(void *context)
{
    struct key_cache *cache = context;

    while (!*runtime_stopping()) {
        bool for_key = false;
        const bool awaited = await_turn(cache, &for_key);

        (void)key_cache_refresh(cache);
        if (!awaited) continue;
        (void)pthread_mutex_lock(&cache->mutex);
        cache->awaited_ms = 0;
        cache->key_wanted = false;
        cache->pause_end_ms[KEY_CACHE_FOR_STATE] = clock_monotonic_ms() + PAUSE_MS;
        if (for_key)
            cache->pause_end_ms[KEY_CACHE_FOR_NEW_KEY] = clock_monotonic_ms() + PAUSE_MS;
        (void)pthread_mutex_unlock(&cache->mutex);
        http_server_wake(cache->listener);
    }
    return TALLY_OK;
}

enum key_cache_state key_cache_recheck(struct key_cache *cache, enum key_cache_need need,
                                       uint64_t since_ms)
{
    (void)pthread_mutex_lock(&cache->mutex);
    const uint64_t now_ms = clock_monotonic_ms();
    const uint64_t due_ms = max_u64(now_ms, cache->pause_end_ms[need]);
    const bool met = since_ms != 0 ? cache->fetched_ms >= since_ms : now_ms < due_ms;
    enum key_cache_state state = cache->failing ? KEY_CACHE_DOWN : KEY_CACHE_CURRENT;

    if (!cache->failing && cache->file.path == NULL && !met) {
        cache->key_wanted |= need == KEY_CACHE_FOR_NEW_KEY;
        if (cache->awaited_ms == 0 || due_ms < cache->awaited_ms) cache->awaited_ms = due_ms;
        (void)pthread_cond_signal(&cache->wanted);
        state = now_ms < cache->awaited_ms + KEY_CACHE_WAIT_MS ? KEY_CACHE_FETCHING
                                                               : KEY_CACHE_DOWN;
    }
    (void)pthread_mutex_unlock(&cache->mutex);
    return state;
}

/* ---- the cache ------------------------------------------------------------------------- */

static enum tally_err check_ca(const char *path, struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;

    if (path == NULL) return TALLY_OK;
    enum tally_err err = file_read(path, FILE_MAX, &data, &size, diag);

    if (err == TALLY_OK && strstr((const char *)data, " CERTIFICATE-----") == NULL)
        err = fail(diag, TALLY_E_INVALID, "%.120s, an issuer's 'ca', has no PEM certificate",
                   path);
    free(data);
    return err;
}

enum tally_err key_cache_open(const struct issuer_settings *settings, const char *folder,
                              struct key_cache **ret_cache, struct tally_diag *diag)
{
    struct key_cache *cache = *ret_cache = alloc_or_stop(sizeof *cache);
    struct tally_hash name;

    *cache = (struct key_cache){.settings = settings,
                                .folder = folder,
                                .fetching = PTHREAD_MUTEX_INITIALIZER,
                                .mutex = PTHREAD_MUTEX_INITIALIZER,
                                .file.path = settings->keys.text};
    clock_condition_init(&cache->wanted);
    if (cache->file.path == NULL) {
        if (folder == NULL) return check_ca(settings->ca.text, diag);
        hash_sha256(settings->issuer.text, strlen(settings->issuer.text), &name);
        (void)snprintf(cache->saved_path, sizeof cache->saved_path, "%s/%s.json", folder,
                       OUT_HEX(name.bytes));
        (void)load_file(cache, cache->saved_path, NULL);
        return check_ca(settings->ca.text, diag);
    }
    if (!load_file(cache, cache->file.path, diag)) return TALLY_E_INVALID;
    if (jose_keys_count(cache->keys) > 0) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "%.120s has no usable key; it needs a public signing key, either EC or RSA "
                "with 2048 to 8192 bits",
                cache->file.path);
}

void key_cache_close(struct key_cache *cache)
{
    if (cache != NULL) replace_keys(cache, NULL, NULL);
    free(cache);
}

void key_cache_start(struct key_cache *cache, struct http_server *listener)
{
    cache->listener = listener;
    if (cache->file.path == NULL) runtime_start(keep_current, cache);
}

enum jose_verdict key_cache_verify(struct key_cache *cache, const struct jwt *jwt)
{
    lock_current(cache);
    const enum jose_verdict verdict = jose_verify(cache->keys, jwt);

    (void)pthread_mutex_unlock(&cache->mutex);
    return verdict;
}

json_t *key_cache_discovery(struct key_cache *cache)
{
    lock_current(cache);
    json_t *copy = json_deep_copy(cache->discovery);

    (void)pthread_mutex_unlock(&cache->mutex);
    return copy;
}

struct key_cache_health key_cache_health(struct key_cache *cache)
{
    lock_current(cache);
    const struct key_cache_health health = {cache->tried && !cache->failing,
                                            jose_keys_count(cache->keys), cache->failures};

    (void)pthread_mutex_unlock(&cache->mutex);
    return health;
}

void key_cache_metrics(struct key_cache *const *caches, size_t count, FILE *out)
{
    static const struct metrics_family families[] = {
        {"issuer_up", "1 if the latest attempt to get the issuer's keys succeeded."},
        {"keys", "Usable keys of the issuer."},
        {"fetch_failures_total", "Failed attempts to get the issuer's keys."}};

    for (size_t k = 0; k < COUNT(families); k++) {
        metrics_begin(out, "tally_oidc", &families[k]);
        for (size_t i = 0; i < count; i++) {
            const struct key_cache_health health = key_cache_health(caches[i]);
            const uint64_t values[] = {health.up, health.keys, health.failures};
            const char *const labels[] = {"issuer", caches[i]->settings->issuer.text, NULL};

            metrics_put_series(out, "tally_oidc", &families[k], labels, values[k]);
        }
    }
}
