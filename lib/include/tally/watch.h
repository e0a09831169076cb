/* tally/watch.h - Follows a yes of tally/gate.h until it ends.
 *
 * A watch has its own thread and its own connections. A node holds its request and responds as
 * soon as the answer turns to no. Every few seconds the watch also verifies the yes again at
 * another node, so that a node which is silent or repeats an old yes cannot hide a revocation.
 *
 * It also notices when the checked files change (tally/loaded.h), and checks the new ones. The
 * model server may have loaded either, so after a yes it follows both answers.
 *
 * One thread at a time may use a watch. Times are in milliseconds. */
#ifndef TALLY_WATCH_H
#define TALLY_WATCH_H

#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>
#include <tally/gate.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The default of `max_age_ms`. */
enum { TALLY_WATCH_MAX_AGE_MS = 10 * 60 * 1000 };

/* tally_watch_open() copies everything in this structure. */
struct tally_watch_options {
    /* How to reach the nodes. Name all of them. */
    struct tally_client_options nodes;
    /* The reader certificate, as for tally_client_open_as(); or NULL. */
    const struct tally_certificate *certificate;
    /* The gate that gave the yes. Its files are followed unless they are `copied`, so
     * their directories and manifests must still be valid. Its
     * `max_age_ms` is how long a yes lasts after its last confirmation, also without a cache;
     * 0 selects the default. */
    struct tally_gate gate;
    /* The path of the trust file, or NULL. The watch adopts a valid new content. If `gate` has
     * no trust file, tally_watch_open() fails unless this one is valid. */
    const char *trust_file;
};

/* A running watch. */
struct tally_watch;

/* Starts to follow `yes`, a result of tally_gate_check(), which the caller may then free. A
 * yes that is not from the cache counts as confirmed now, so call this right after the check.
 *
 * The errors are those of tally_client_open(), and these:
 *   TALLY_E_INVALID    `yes` is a no, or there is neither a trust file nor its waiver.
 *   TALLY_E_NOT_FOUND  The gate's files are an adapter whose base was not checked. See
 *                      tally_gate_find_base() and TALLY_WAIVE_BASE. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_watch_open(const struct tally_watch_options *options, const struct tally_gate_result *yes,
                 struct tally_watch **ret_watch, struct tally_diag *diag);

/* Waits at most `wait_ms` for a change. The artifact may keep running only while this function
 * returns TALLY_OK and *ret_result is NULL or a yes; after anything else the watch has ended.
 *
 * *ret_result is NULL if the answer has not changed. Otherwise it is a no, or a yes that
 * differs from the last one in its files, its version, its warnings, its end or in being
 * verified. Free it with tally_gate_result_free(). With TALLY_OK, `diag` is "" or a note for
 * the operator: the files have changed, the yes cannot be confirmed at the moment, a node
 * misbehaves, or that has ended.
 *
 * The warning "not_deployed" never ends a watch, even if its question is strict.
 *
 * The errors are those of tally_gate_read() and tally_gate_check() for changed files, and
 * these:
 *   TALLY_E_MISMATCH  The base has been replaced, or the artifact has had more than 8
 *                     contents.
 *   TALLY_E_STALE     The yes has reached its `valid_until_ms`, and no node answered within
 *                     two more seconds.
 *   TALLY_E_TIMEOUT   No node has confirmed the yes for `max_age_ms`. If nodes responded but
 *                     gave no acceptable yes, the error is that of tally_gate_check()
 *                     instead.
 *   TALLY_E_ACCESS    A node or the tile server refused access, and no node confirmed the
 *                     yes within five seconds of that request. `max_age_ms` covers only
 *                     outages.
 *   TALLY_E_LEVEL     The same for a node or a feature level that is too old for the
 *                     question.
 *   TALLY_E_IO        The answer is a no, and a cached yes could not be removed.
 *   TALLY_E_INVALID   The watch has already returned a no. */
TALLY_API TALLY_NODISCARD enum tally_err tally_watch_next(struct tally_watch *watch,
                                                          uint32_t wait_ms,
                                                          struct tally_gate_result **ret_result,
                                                          struct tally_diag *diag);

/* Stops and frees a watch, without waiting for a node. NULL is accepted. */
TALLY_API void tally_watch_close(struct tally_watch *watch);

#ifdef __cplusplus
}
#endif
#endif
