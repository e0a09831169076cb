/* tally/gate.h - Decides whether an artifact may run, and verifies every yes.
 *
 * tally_gate_check() is the function to call before loading a model. It asks a node, verifies
 * the status proof against the trust file, waits for cosignatures and outside witnesses, and
 * uses a cache during an outage. docs/reference/check.md specifies it, and tally/watch.h
 * follows a yes until it ends.
 *
 * The client's rules for threads apply. Times are in milliseconds. */
#ifndef TALLY_GATE_H
#define TALLY_GATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/eligibility.h>
#include <tally/err.h>
#include <tally/manifest.h>
#include <tally/status.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The files behind a manifest root in a question. A zeroed structure means that the caller has
 * only the root. */
struct tally_gate_files {
    /* The directory that contains the files. */
    const char *directory;
    /* The manifest that was read from it. */
    const struct tally_manifest *manifest;
    /* True if the caller loads a copy from tally_manifest_copy(), which has no other files. */
    bool copied;
    /* The behaviour key of the artifact's files, from tally_gate_read() or from an earlier
     * result. It needs no `directory`. If it is zero, the gate computes it when needed. */
    struct tally_hash behaviour;
};

/* Works like tally_manifest_read_model(), and computes the files' behaviour key in the same
 * pass, so that a gate need not read them again for it. It keeps the weight and behaviour
 * digests by manifest root in `$TALLY_DIGESTS` or the user's data folder, so that a later call
 * hashes each byte only once (docs/reference/files.md). The function is thread-safe. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_read(const char *directory,
                                                         tally_manifest_progress *progress,
                                                         void *context,
                                                         struct tally_manifest *ret_manifest,
                                                         struct tally_hash *ret_behaviour,
                                                         struct tally_diag *diag);

/* Works like tally_gate_read(), and writes the bytes that it hashes to `stage`. After a yes,
 * call tally_stage_copy(). `ret_behaviour` may be NULL, which saves time for a base model. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_read_staged(
    const char *directory, struct tally_stage *stage, tally_manifest_progress *progress,
    void *context, struct tally_manifest *ret_manifest, struct tally_hash *ret_behaviour,
    struct tally_diag *diag);

/* Works like tally_gate_read_staged(), for the artifact or the base of a strict question. It
 * uses no kept digests, but computes the weight digests in the same pass and stores them with
 * the manifest. The first check that needs them does not read the files again, unless a file's
 * inode or change time differs by then. `stage` may be NULL. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_read_strict(
    const char *directory, struct tally_stage *stage, tally_manifest_progress *progress,
    void *context, struct tally_manifest *ret_manifest, struct tally_diag *diag);

/* What a gate trusts and where it keeps its proofs. Everything is borrowed for the call. */
struct tally_gate {
    /* The contents of the trust file. If it is NULL, a yes needs TALLY_WAIVE_PROOF
     * (tally/loaded.h). */
    const void *trust;
    size_t trust_size;
    /* Fail instead of accepting a yes without a valid status proof, as with a cache or outside
     * witnesses. A yes is still unverified if its proof does not cover the endpoint or the
     * weight digests; only a trust file that requires verified answers forbids that too. */
    bool needs_proof;
    /* The directory of the cache (see struct tally_cache), or NULL. It requires `trust`. */
    const char *cache;
    /* With a cache, the age of the oldest cached proof to accept. It must not be 0. */
    uint64_t max_age_ms;
    /* With a cache, usually TALLY_CACHE_FALLBACK. */
    enum tally_cache_source source;
    /* The files of the artifact and of its base model. */
    struct tally_gate_files artifact, base;
};

/* The result of tally_gate_check(). It borrows nothing. Only the library creates this
 * structure, so later releases may add fields. Strings are never NULL. */
struct tally_gate_result {
    /* The answer. The artifact may run only if `answer->check.answer` is TALLY_OK. */
    const struct tally_answer *answer;
    /* True if a status proof shows this answer. The proof of a yes then satisfies the whole
     * trust file; that of a no may lack the cosignatures of outside witnesses. */
    bool verified;
    /* Why the answer is not verified, or "". */
    const char *unverified;
    /* What the proof shows, or NULL if none was verified. An unverified answer can have one
     * that covers only a part of the question. If the gate refuses the files of an approved
     * artifact, this is still the ledger's yes, and `proof` is empty. */
    const struct tally_status *status;
    /* The status proof, or empty. Without `status` it has not been verified. Unless the
     * question sets `check.proof` or the gate has a cache, that of a yes can be for an earlier
     * checkpoint at which the answer was the same, and any proof can omit the membership
     * changes that the gate's trust file already has. */
    struct tally_bytes proof;
    /* True if the proof came from the cache. It cannot show a later revocation. */
    bool cached;
    /* The age of the proof by this machine's clock, or 0 without `status`. */
    uint64_t age_ms;
    /* If `cached`, why no node answered. Otherwise why the proof could not be stored, or "". */
    const char *warning;
    /* The question that was answered, with the manifest root and any weight digests that the
     * gate added. */
    const struct tally_question *question;
    /* True if tally_gate_check() took a node's no without a valid proof, although the trust
     * file requires verified answers. A caller must not let anything run after such a no. */
    bool lacks_required_proof;
    /* The behaviour key of the artifact's files, or zero if the gate neither was given it nor
     * had to compute it. A watch compares it with the key in each later yes. */
    struct tally_hash behaviour;
    /* The gate's `source` for further questions of the same decision. They then do not wait
     * for an outage again, and still go to a node that is reachable. */
    enum tally_cache_source next_source;
    /* An Ollama model with the weights of its base has two identities: the whole model, and its
     * other layers as prompts. This is the root of the one that `question` does not name, and
     * otherwise zero. A stop of either is a no, also in a watch. A later check asks about both
     * only if it gets the files again, and tally_gate_verify() sees only one. */
    struct tally_hash other_root;
    /* The limit from tally_gate_limit_proof_age(), which a watch inherits, or 0. */
    uint32_t max_proof_age_ms;
    /* The waivers from tally_gate_waive(), which a watch inherits. */
    unsigned waivers;
};

/* Decides whether an artifact may run now. TALLY_OK means that there is an answer, which may be
 * a no. Free the result with tally_gate_result_free(). The call is a linearizable read. It
 * takes at most the client's timeout, unless it reads files or cannot prove weight digests. It
 * then asks again, and the timeout applies to each question. Before it answers from a cache, it
 * asks each reachable node for a later no in its own state, and waits a second for each reply.
 *
 * A node's no is final. With a trust file, a yes needs a status proof that satisfies the whole
 * file and is at most 10 minutes old. A response that contradicts the file is always an error.
 * If a proof cannot be had or dated, the result is an unverified yes, unless the trust file or
 * `gate` forbids that. If `question` sets `check.proof`, a yes without any proof is an error.
 *
 * The process remembers each stop that any of its threads has verified, by a check, a receipt
 * or the log. An earlier proof, even a cached one, then gives no yes for what it concerns.
 *
 * After a yes, the function reads the gate's files again if their registration lists no weight
 * digests and none are kept, or if `question` is strict, and asks again, with any digests that
 * are missing. A yes whose proof cannot cover them is unverified, unless the trust file forbids
 * that. A strict question also gets TALLY_E_WARNING if the registration lists other digests
 * than the files have, or if a directory that is not copied has ignored files that a loader may
 * use. A manifest from tally_gate_read_strict() saves the first such reading.
 *
 * Strict or not, the answer is TALLY_E_NOT_APPROVED with the reason "wrong_behaviour" if the
 * approved version has a behaviour key and the artifact's files have another.
 *
 * The errors are those of tally_client_answer() and tally_status_verify_at(), and these:
 *   TALLY_E_QUORUM    Too few members or outside witnesses cosigned the yes in time.
 *   TALLY_E_STALE     The proof is too old, dated in the future, or older than a verified
 *                     stop, a cached no or the trust file's checkpoint; or the trust file has
 *                     expired.
 *   TALLY_E_LEVEL     The ledger's feature level is too low to prove this answer.
 *   TALLY_E_TIMEOUT   No node answered, or the tile server did not, and the cache cannot.
 *   TALLY_E_PROOF     A node or the tile server sent an invalid proof; or a node answered yes,
 *                     and `gate` has no trust file to verify that.
 *   TALLY_E_ACCESS    A node or the tile server refused access.
 *   TALLY_E_IO        The answer is not a yes, and a cached yes could not be removed; or a
 *                     file cannot be read.
 *   TALLY_E_MISMATCH  A file has changed since its manifest was read.
 *   TALLY_E_INVALID   `gate` is incomplete, or it has a cache and `question` has no root. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_check(struct tally_client *client,
                                                          const struct tally_gate *gate,
                                                          const struct tally_question *question,
                                                          struct tally_gate_result **ret_result,
                                                          struct tally_diag *diag);

/* Shortens the 10 minutes for the later checks of a client, and for the watches that start from
 * them. These checks then need a trust file, and fail instead of accepting a yes without a
 * recent proof. A cache keeps its own maximum age. An honest proof can be a minute old, or
 * older with outside witnesses, so a limit below two minutes can refuse an approved artifact.
 *
 * Errors:
 *   TALLY_E_INVALID  `max_age_ms` is not between 1000 and 600000. */
TALLY_API TALLY_NODISCARD enum tally_err tally_gate_limit_proof_age(struct tally_client *client,
                                                                    uint64_t max_age_ms,
                                                                    struct tally_diag *diag);

/* Works like tally_gate_check(), but answers offline from one status proof. It uses only the
 * trust file and the files of `gate`. The result always has a `status`, and the caller must
 * still pass that to tally_status_check_age(). The answer is as of the proof, even if the
 * process has verified a later stop. The function is thread-safe.
 *
 * The errors are those of tally_status_verify_at(), and those above that concern files. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_gate_verify(const struct tally_gate *gate, const void *proof, size_t proof_size,
                  const struct tally_question *question, struct tally_gate_result **ret_result,
                  struct tally_diag *diag);

/* Frees a result. NULL is accepted. */
TALLY_API void tally_gate_result_free(struct tally_gate_result *result);

#ifdef __cplusplus
}
#endif
#endif
