/* Each quarter of a key selects one counter. A stop raises all four, and a proof is refused if
 * all four exceed its size. Only the stops that follow a proof can contribute to that: after
 * 1,000 of their keys, fewer than one unrelated key in 5,000 is refused. */
#include "formats/stops/stop_memory.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "crypto/hash.h"

enum { COUNTERS = 1 << 15, QUARTERS = 4 };

struct ledger_stops {
    struct ledger_stops *next;
    struct stop_position newest;
    uint64_t sizes[COUNTERS];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the ledgers */
static struct ledger_stops *ledgers;

static void take_lock(void)
{
    pthread_mutex_lock(&lock);
}

static void release_lock(void)
{
    pthread_mutex_unlock(&lock);
}

static void watch_forks(void)
{
    (void)pthread_atfork(take_lock, release_lock, release_lock);
}

/* Takes the lock, and returns the ledger's stops, or NULL if it has none. */
static struct ledger_stops *lock_ledger(const struct tally_hash *id)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    take_lock();
    struct ledger_stops *stops = ledgers;

    while (stops != NULL && !hash_equal(&stops->newest.ledger_id, id)) stops = stops->next;
    return stops;
}

static size_t counter_of(uint64_t key, unsigned quarter)
{
    return (size_t)(key >> 16 * quarter) % COUNTERS;
}

static void raise_counters(struct ledger_stops *stops, const struct stop_position *position,
                           uint64_t key)
{
    if (position->recovered_ms < stops->newest.recovered_ms) return;
    if (position->recovered_ms > stops->newest.recovered_ms) {
        memset(stops->sizes, 0, sizeof stops->sizes);
        stops->newest = *position;
    }
    stops->newest.size = max_u64(stops->newest.size, position->size);
    for (unsigned quarter = 0; quarter < QUARTERS; quarter++) {
        uint64_t *size = &stops->sizes[counter_of(key, quarter)];

        *size = max_u64(*size, position->size);
    }
}

enum tally_err stop_memory_add(const struct stop_position *position, uint64_t key)
{
    struct ledger_stops *stops = lock_ledger(&position->ledger_id);

    if (stops == NULL && (stops = calloc(1, sizeof *stops)) != NULL) {
        stops->newest = *position;
        stops->next = ledgers;
        ledgers = stops;
    }
    if (stops != NULL) raise_counters(stops, position, key);
    release_lock();
    return stops == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static bool precedes(const struct stop_position *proof, uint64_t recovered_ms, uint64_t size)
{
    if (proof->recovered_ms != recovered_ms) return proof->recovered_ms < recovered_ms;
    return proof->size < size;
}

bool stop_memory_is_ahead(const struct stop_position *proof)
{
    const struct ledger_stops *stops = lock_ledger(&proof->ledger_id);
    const bool ahead =
        stops != NULL && precedes(proof, stops->newest.recovered_ms, stops->newest.size);

    release_lock();
    return ahead;
}

bool stop_memory_refuses(const struct stop_position *proof, uint64_t key)
{
    const struct ledger_stops *stops = lock_ledger(&proof->ledger_id);
    bool refuses = stops != NULL;

    for (unsigned quarter = 0; refuses && quarter < QUARTERS; quarter++)
        refuses =
            precedes(proof, stops->newest.recovered_ms, stops->sizes[counter_of(key, quarter)]);
    release_lock();
    return refuses;
}

void stop_memory_clear(void)
{
    take_lock();
    while (ledgers != NULL) {
        struct ledger_stops *next = ledgers->next;

        free(ledgers);
        ledgers = next;
    }
    release_lock();
}
