/* client/status_cache - The on-disk cache of status proofs behind tally_cache_answer().
 *
 * The cache has one subdirectory for each pair of artifact and environment, with these files:
 *
 *   newest.status      The newest proof, whatever its question and its answer were.
 *   yes-HASH.status    A yes for one choice of model and version. It is read only if the newest
 *                      proof lacks the entries for the question. Every no removes these files.
 *   superseded.status  A former newest proof whose successor could not be stored. It keeps
 *                      proofs that are not newer out of the cache. While there is no newest
 *                      proof it can answer no, but never yes.
 *
 * An flock() on the subdirectory serialises threads and processes. */
#ifndef CLIENT_STATUS_CACHE_H
#define CLIENT_STATUS_CACHE_H

#include <tally/status.h>

/* Bounds on the time of a status proof, with or without a cache. */
enum {
    STATUS_FUTURE_MS = 5 * 60 * 1000, /* the tolerated clock skew */
    /* The maximum age of a proof that a node has just returned. It covers the skew and a node's
     * minute between checkpoints. */
    STATUS_NEW_MS = 10 * 60 * 1000,
};

/* A trust file can require more cosignatures than the nodes wait for before they publish a
 * checkpoint. The others normally follow within one round trip, so a client asks again after
 * pauses that double between these bounds. */
enum { STATUS_PAUSE_MS_MIN = 10, STATUS_PAUSE_MS_MAX = 1280 };

/* The client and its functions, which tests replace. */
struct status_cache_node {
    struct tally_client *client;
    enum tally_err (*answer)(struct tally_client *client, const struct tally_question *question,
                             const struct tally_answer **ret_answer, struct tally_diag *diag);
    void (*free_result)(const void *result);
};

/* Works like tally_cache_answer(), but asks through `node`. */
TALLY_NODISCARD enum tally_err status_cache_answer(struct status_cache_node node,
                                                   const struct tally_cache *cache,
                                                   const struct tally_question *question,
                                                   struct tally_cache_result **ret_result,
                                                   struct tally_diag *diag);

#endif
