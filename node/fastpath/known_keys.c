#include "fastpath/known_keys.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

struct known {
    uint8_t public_key[32];
    struct edwards_table *table; /* NULL: not used often enough, or out of memory */
    uint64_t last;               /* when it was looked up, in lookups */
    unsigned met, users;         /* an entry with users is not evicted */
};

/* The lock guards all but the contents of tables, which never change. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct known all[KNOWN_KEYS_MAX];
static uint64_t lookups;

/* The key's entry, or NULL. */
static struct known *find(const uint8_t public_key[32])
{
    for (size_t i = 0; i < KNOWN_KEYS_MAX; i++) {
        if (all[i].last == 0 || memcmp(all[i].public_key, public_key, 32) != 0) continue;
        all[i].last = ++lookups;
        return &all[i];
    }
    return NULL;
}

/* Give the least recently used entry to a new key. Returns NULL if all are in use. */
static struct known *replace(const uint8_t public_key[32])
{
    struct known *oldest = NULL;

    for (size_t i = 0; i < KNOWN_KEYS_MAX; i++)
        if (all[i].users == 0 && (oldest == NULL || all[i].last < oldest->last))
            oldest = &all[i];
    if (oldest == NULL) return NULL;
    free(oldest->table);
    *oldest = (struct known){.last = ++lookups};
    memcpy(oldest->public_key, public_key, 32);
    return oldest;
}

/* The key's entry with one more user, or NULL if the key has no table. */
static struct known *acquire(const uint8_t public_key[32])
{
    pthread_mutex_lock(&lock);
    struct known *known = find(public_key);
    if (known != NULL && known->table == NULL) known = NULL;
    if (known != NULL) known->users++;
    pthread_mutex_unlock(&lock);
    return known;
}

static void release(struct known *known)
{
    pthread_mutex_lock(&lock);
    known->users--;
    pthread_mutex_unlock(&lock);
}

/* H(R, A, M) modulo the group order. */
static void hash_check(const struct sign_check *check, uint8_t ret_scalar[32])
{
    crypto_hash_sha512_state state;
    uint8_t hash[64];

    (void)crypto_hash_sha512_init(&state);
    (void)crypto_hash_sha512_update(&state, check->signature, 32);
    (void)crypto_hash_sha512_update(&state, check->public_key, 32);
    (void)crypto_hash_sha512_update(&state, check->message.data, check->message.size);
    (void)crypto_hash_sha512_final(&state, hash);
    crypto_core_ed25519_scalar_reduce(ret_scalar, hash);
}

bool known_keys_table_accepts(const struct edwards_table *table, const struct sign_check *check)
{
    const uint8_t *signature = check->signature;
    struct edwards_equation equation = {.key = table, .s = signature + 32, .r = signature};

    /* An S of 2^252 or more is rare, and may not be canonical. */
    if ((signature[63] & 0xf0) != 0) return false;
    hash_check(check, equation.h);
    return edwards_holds(&equation);
}

/* Count a signature that libsodium accepted, and build the key's table when it is due. */
static void count_use(const uint8_t public_key[32])
{
    struct edwards_table *table;

    pthread_mutex_lock(&lock);
    struct known *known = find(public_key);
    if (known == NULL) known = replace(public_key);
    if (known != NULL && ++known->met != KNOWN_KEYS_ENOUGH) known = NULL;
    if (known != NULL) known->users++;
    pthread_mutex_unlock(&lock);
    if (known == NULL) return;

    table = malloc(sizeof *table);
    if (table != NULL && !edwards_table_make(public_key, table)) {
        free(table);
        table = NULL;
    }
    pthread_mutex_lock(&lock);
    known->table = table;
    known->users--;
    pthread_mutex_unlock(&lock);
}

bool known_keys_verify(const struct sign_check *check)
{
    struct known *known = acquire(check->public_key);

    if (known != NULL) {
        const bool accepted = known_keys_table_accepts(known->table, check);

        release(known);
        if (accepted) return true;
    }
    if (!sign_verify_sodium(check)) return false;
    count_use(check->public_key);
    return true;
}
