/* tally/status.h - Verifies status proofs, which show offline whether an artifact may run.
 *
 * A receipt proves that an event was recorded, but not that no later event reversed it. A
 * status proof contains the ledger's state for one artifact and one environment, as of a
 * checkpoint that the members cosigned. tally_client_check() returns one if its query sets
 * `proof`. The verifier computes the answer from the proven state entries alone, with the same
 * function that decides deployments, so it does not rely on an unverified response.
 *
 * A status proof goes out of date, so the caller must also call tally_status_check_age(). A
 * program that can reach the nodes should use tally/gate.h, which does all of this.
 *
 * Only tally_client_answer_witnessed() and tally_cache_answer() use the network and files, and
 * only they and tally_status_verify() read the clock. The functions are thread-safe, and safe
 * on untrusted input. */
#ifndef TALLY_STATUS_H
#define TALLY_STATUS_H

#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/receipt.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The facts that a status proof proves. Strings are never NULL. */
struct tally_status {
    /* Whether the artifact may run. Its `proof` field is empty. */
    struct tally_check_result answer;
    /* The ledger time as of which the answer holds, in milliseconds since 1970. */
    uint64_t time_ms;
    /* The version of the cluster's membership configuration at that time. */
    uint64_t config_version;
    /* The version of the policy in force at that time, or 0 if there was none. */
    uint64_t policy_version;
    /* The digest of that policy. */
    uint8_t policy_digest[32];
    /* The checkpoint's size, root hash and cosigners. */
    const struct tally_receipt *receipt;
    /* `answer` together with its reason, inputs and warnings. */
    const struct tally_answer *details;
    /* The ledger's feature level at that time. */
    uint32_t feature_level;
};

/* Verifies a status proof and answers a query from it. TALLY_OK means that the proof is valid;
 * the caller must still check `(*ret_status)->answer.answer`. Free the result with
 * tally_status_free().
 *
 * Parameters:
 *   trust  The contents of the trust file.
 *   proof  The contents of the status proof.
 *   query  Must set `manifest_root`, and either `environment` or `endpoint`. The artifact,
 *          environment, endpoint, model and version must be those for which the proof was made.
 *          A proof that was made for an endpoint also answers for its environment.
 *
 * The errors are those of tally_receipt_verify(), and these:
 *   TALLY_E_MISMATCH  The proof is valid, but it was made for a different query.
 *   TALLY_E_PROOF     The file is a receipt and not a status proof, or its entries do not match
 *                     the ledger's state.
 *   TALLY_E_STALE     The proof does not lead from the trust file to the current members (run
 *                     `tally trust update`), the trust file had expired by `time_ms`, or the
 *                     answer is a yes that has expired by this machine's clock.
 *   TALLY_E_LEVEL     `query` names an endpoint, and the proof is valid but of a feature level
 *                     below 5.
 *   TALLY_E_NOT_FOUND  The proof shows that the endpoint is not registered.
 *   TALLY_E_INVALID   `query` is invalid. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_status_verify(const void *trust, size_t trust_size, const void *proof, size_t proof_size,
                    const struct tally_check_query *query, struct tally_status **ret_status,
                    struct tally_diag *diag);

/* Works like tally_status_verify(), but accepts a struct tally_question and the current time. A
 * proof of feature level 4 or higher can answer any choice of `base_root` and `strict`. If
 * either is set and the proof is of feature level 3, the function returns TALLY_E_LEVEL. It
 * does the same if the answer depends on `weights` that the proof does not cover.
 *
 * `now_ms` is in milliseconds since 1970. It only decides whether a yes has expired; the answer
 * itself is as of `(*ret_status)->time_ms`. */
TALLY_API TALLY_NODISCARD enum tally_err tally_status_verify_at(
    const void *trust, size_t trust_size, const void *proof, size_t proof_size,
    const struct tally_question *question, uint64_t now_ms, struct tally_status **ret_status,
    struct tally_diag *diag);

/* Checks that a verified status proof is recent enough at `now_ms`, in milliseconds since 1970.
 * It returns TALLY_E_STALE if the trust file has expired, or if the proof is older than
 * `max_age_ms` or dated more than 5 minutes ahead. The cosignature of an outside witness counts
 * only within the same limits, because the ledger's members could date a record in the future.
 */
TALLY_API TALLY_NODISCARD enum tally_err
tally_status_check_age(const struct tally_status *status, uint64_t now_ms, uint64_t max_age_ms,
                       struct tally_diag *diag);

/* Frees a status. NULL is accepted. */
TALLY_API void tally_status_free(struct tally_status *status);

/* Works like tally_gate_check() of tally/gate.h with a trust file alone, but does not report
 * whether the answer is verified. Free the answer with tally_client_result_free(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_answer_witnessed(struct tally_client *client, const void *trust, size_t trust_size,
                              const struct tally_question *question,
                              const struct tally_answer **ret_answer, struct tally_diag *diag);

/* Where tally_cache_answer() may obtain its answer. A caller that needs several questions for
 * one decision asks the later ones of the source that answered the first. */
enum tally_cache_source {
    TALLY_CACHE_FALLBACK = 0, /* From a node, or from the cache if no node answers. */
    TALLY_CACHE_ONLINE = 1,   /* Only from a node. The cache is still updated. */
    TALLY_CACHE_OFFLINE = 2,  /* Only from the cache. */
    /* Like TALLY_CACHE_FALLBACK, but a node gets at most 3 seconds for each question, and the
     * tile server is not asked to confirm a yes. */
    TALLY_CACHE_BRIEF = 3,
    /* From the cache, unless a reachable node has a later no in its own state. The call does
     * not wait for a quorum. */
    TALLY_CACHE_NO_QUORUM = 4,
};

/* A directory of status proofs that answers while the ledger is unreachable. Threads and
 * processes may share it. A process that can write to it cannot forge a yes, but can restore an
 * earlier one that is not older than `max_age_ms`. */
struct tally_cache {
    /* The directory, on a local file system. It is created if its parent exists. */
    const char *directory;
    /* The contents of the trust file. */
    const void *trust;
    size_t trust_size;
    /* The age of the oldest cached proof to accept. It must not be 0. */
    uint64_t max_age_ms;
    /* Usually TALLY_CACHE_FALLBACK. */
    enum tally_cache_source source;
};

/* The result of tally_cache_answer(). Only the library creates this structure, so later
 * releases may add fields. */
struct tally_cache_result {
    /* The verified answer. */
    const struct tally_status *status;
    /* The status proof from which it was computed. */
    struct tally_bytes proof;
    /* True if the proof came from the cache. It cannot show a later revocation. */
    bool cached;
    /* The age of the proof by this machine's clock, in milliseconds. */
    uint64_t age_ms;
    /* If `cached`, why no node answered. Otherwise why the proof could not be stored, or "". */
    const char *warning;
};

/* Works like tally_gate_check() of tally/gate.h with a cache, but a no without a valid proof is
 * an error. TALLY_OK means that there is an answer; the caller must still check
 * `(*ret_result)->status->answer.answer`. Free the result with tally_cache_result_free(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_cache_answer(struct tally_client *client, const struct tally_cache *cache,
                   const struct tally_question *question,
                   struct tally_cache_result **ret_result, struct tally_diag *diag);

/* Frees a result. NULL is accepted. */
TALLY_API void tally_cache_result_free(struct tally_cache_result *result);

/* A count and a hash chain of all records about one subject, which show whether a list of these
 * records is complete. Start with a zeroed structure, pass each record in order to
 * tally_story_add(), and compare the result with that of tally_story_verify(). */
struct tally_story {
    /* The number of events about exactly this subject, including denied ones. */
    uint64_t records;
    /* Initially zeros; after each record, SHA-256(previous chain || leaf hash). */
    uint8_t chain[32];
};

/* Adds one encoded record, as tally_client_log() returns it, to the count and the chain. */
TALLY_API void tally_story_add(struct tally_story *story, const uint8_t *record, size_t size);

/* Verifies a proof from tally_client_subject_proof() and returns the subject's count and chain.
 * `ret_time_ms` receives the ledger time as of which they hold, and may be NULL. The errors are
 * those of tally_status_verify(). */
TALLY_API TALLY_NODISCARD enum tally_err
tally_story_verify(const void *trust, size_t trust_size, const void *proof, size_t proof_size,
                   const char *subject, struct tally_story *ret_story, uint64_t *ret_time_ms,
                   struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
