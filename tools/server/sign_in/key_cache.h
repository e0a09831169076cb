/* key_cache - The cache of one issuer's keys and discovery document.
 *
 * A thread fetches both regularly, and saves them for the next start. They stay in use while
 * the provider is down. An issuer with a key file has no thread. Thread-safe, and only
 * key_cache_refresh() waits for the provider. */
#ifndef SIGN_IN_KEY_CACHE_H
#define SIGN_IN_KEY_CACHE_H

#include <stdio.h>

#include "http_server/server.h"
#include "server/sign_in/jose.h"
#include "server/sign_in/settings.h"

enum {
    KEY_CACHE_WAIT_MS = 2000, /* after which a fetch that is awaited counts as failed */
    KEY_CACHE_PAUSE_MS =
        2000, /* after a failure, and between the fetches that requests cause */
};

struct key_cache;

/* Reads the key file, or else the keys that were saved in `folder`. If that is NULL, none are
 * saved. Close the result even after an error. Errors: TALLY_E_INVALID (the key file or `ca`),
 * and those of file_read(). */
TALLY_NODISCARD enum tally_err key_cache_open(const struct issuer_settings *settings,
                                              const char *folder, struct key_cache **ret_cache,
                                              struct tally_diag *diag);
/* Only for a cache that has not been started. NULL is accepted. */
void key_cache_close(struct key_cache *cache);
/* Starts the thread, which wakes the listener's parked requests after a fetch. */
void key_cache_start(struct key_cache *cache, struct http_server *listener);

enum jose_verdict key_cache_verify(struct key_cache *cache, const struct jwt *jwt);
/* Returns a copy of the discovery document, or NULL. */
struct json_t *key_cache_discovery(struct key_cache *cache);

enum key_cache_state {
    KEY_CACHE_CURRENT, /* the keys have just been fetched */
    KEY_CACHE_FETCHING,
    KEY_CACHE_DOWN,
};
enum key_cache_need { KEY_CACHE_FOR_STATE, KEY_CACHE_FOR_NEW_KEY };
/* Asks the thread for a fetch, unless the same need has just been met. Expired tokens therefore
 * cannot delay a new key. Unless the monotonic `since_ms` is 0, a fetch that began before it
 * does not count, and the next one follows after the pause. */
enum key_cache_state key_cache_recheck(struct key_cache *cache, enum key_cache_need need,
                                       uint64_t since_ms);
/* Fetches on the calling thread, and returns whether that succeeded. */
bool key_cache_refresh(struct key_cache *cache);

struct key_cache_health {
    bool up;
    uint64_t keys, failures;
};
struct key_cache_health key_cache_health(struct key_cache *cache);
/* Writes the health of several caches as the metrics tally_oidc_*. */
void key_cache_metrics(struct key_cache *const *caches, size_t count, FILE *out);

#endif
