/* cache - A gate's directory of status proofs.
 *
 * The cache has one subdirectory for each pair of artifact and environment, with these files:
 *
 *   newest.status      The newest proof, whatever its question and its answer were.
 *   yes-HASH.status    A yes for one choice of endpoint, model, version and weight digests. It
 *                      is read only if the newest proof lacks the entries for the question.
 *                      Every no removes these files.
 *   no-HASH.status     The last no for such a choice with digests. It refuses an older yes
 *                      after a proof without the digests has become the newest.
 *   superseded.status  A former newest proof whose successor could not be stored. It keeps
 *                      proofs that are not newer out of the cache. While there is no newest
 *                      proof it can answer no and refuse an older yes, but never answer yes.
 *
 * A file endpoint-HASH names the environment of an endpoint. It only selects the subdirectory;
 * the proof shows the environment itself.
 *
 * A file stop-ROOT.status has the newest proven no that concerned the artifact in every
 * environment. It never answers, but keeps an older yes, which was still on its way, out of all
 * subdirectories.
 *
 * The directory stops belongs to stop_store.h.
 *
 * If the trust file requires outside witnesses, a no is stored with the members' cosignatures
 * alone. Such a proof never answers yes, whatever the question is.
 *
 * An flock() on the subdirectory serialises threads and processes. */
#ifndef GATE_CACHE_H
#define GATE_CACHE_H

#include <tally/enforcement.h>

#include "base/os/disk.h"
#include "gate/check/result.h"

enum { CACHE_PATH_MAX = DISK_PATH_MAX - 384 }; /* leaves space for the names above */

/* A gate that has a cache, and a question that has a root. */
struct cache {
    const struct tally_gate *gate;
    const struct tally_question *question;
};

/* The environments in which a no removes the artifact's yeses. */
enum cache_scope { CACHE_ONE_ENVIRONMENT, CACHE_EVERYWHERE };
enum cache_scope cache_scope_of(const struct tally_answer *no);

/* Stores the result of gate_ask(). A failure to store a yes only sets its warning. Errors:
 * TALLY_E_STALE (the cache has a newer no), TALLY_E_LEVEL (the proof of a yes does not cover
 * the question), and that of cache_forget(). */
TALLY_NODISCARD enum tally_err cache_store(const struct cache *cache,
                                           struct gate_result *result, struct tally_diag *diag);
/* Removes every yes after a response that may be a no, but has no usable proof. `environment`
 * is that of the response, or NULL. Errors: TALLY_E_IO (a yes may remain). */
TALLY_NODISCARD enum tally_err cache_forget(const struct cache *cache, const char *environment,
                                            enum cache_scope scope, struct tally_diag *diag);
/* Returns true if the cache has a newer proof than `yes` whose answer is no. */
bool cache_is_reversed(const struct cache *cache, const struct gate_result *yes);
/* Returns true if the cache may have seen a no that a question with fewer digests misses. */
bool cache_saw_no(const struct cache *cache);
/* Fails if the proofs, however old, speak against running the artifact: the newest is a no, is
 * invalid or has expired, or a no has removed it. A cache of an earlier release has no other
 * record of a no. The error is the no's code, that of the proof, or TALLY_E_TIMEOUT.
 * If the newest proof is a stop (layers.h), *ret_stop becomes its assessment. */
TALLY_NODISCARD enum tally_err cache_find_doubt(const struct cache *cache,
                                                struct tally_assessment *ret_stop,
                                                struct tally_diag *diag);
/* Answers from the cache. `outage` says why no node answered. Errors: TALLY_E_TIMEOUT. */
TALLY_NODISCARD enum tally_err cache_load(const struct cache *cache, const char *outage,
                                          struct gate_result **ret_result,
                                          struct tally_diag *diag);

#endif
