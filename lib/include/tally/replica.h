/* tally/replica.h - Records which artifacts a model server is serving.
 *
 * A replica is one process of a model server behind an endpoint. It has a name that is unique
 * at that endpoint, and the ledger keeps the observations of each replica apart. A replica
 * states the whole set of its artifacts whenever that set changes, and the empty set when it
 * shuts down.
 *
 * The functions are thread-safe, but only one thread may use a client at a time, and calls for
 * one replica must not overlap. Arguments are borrowed for the duration of the call. */
#ifndef TALLY_REPLICA_H
#define TALLY_REPLICA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/enforcement.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/verify.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The maximum number of artifacts of one replica. An endpoint holds as many observations in
 * total, of all its replicas. */
enum { TALLY_REPLICA_ROOTS_MAX = 1024 };

/* A replica and everything that it serves now. */
struct tally_replica {
    /* endpoint/<name>, or only the name. */
    const char *endpoint;
    /* The name of the replica: 1 to 64 characters of [a-z0-9._-]. A replica that keeps its
     * name when it restarts replaces the observations that it left behind.
     * tally_replica_name_claim() supplies a default. */
    const char *name;
    /* The manifest roots of the artifacts, in any order; duplicates count once. With no roots,
     * the replica has shut down. */
    const struct tally_hash *roots;
    size_t roots_count;
    /* The key that signs. A service's key needs a delegation for `deployment.observed`. */
    const struct tally_signer *signer;
    /* The contents of the trust file, so that nothing is signed for another ledger; or NULL to
     * sign for the ledger of the node that responds. */
    const void *trust;
    size_t trust_size;
};

/* The result of tally_replica_record(). */
struct tally_replica_result {
    /* The number of artifacts whose start this call recorded. */
    uint32_t started;
    /* The number of artifacts whose observation this call ended. */
    uint32_t stopped;
    /* What the ledger's feature level cannot record, as a sentence for the replica's log; "" if
     * the ledger now has exactly this set for the replica. */
    char note[256];
};

/* Records that a replica now serves exactly these artifacts. The function reads the replica's
 * observations and appends the differences as one batch, or nothing if there are none. It is
 * safe to repeat after any failure. It does not check whether the artifacts may run. It
 * treats every observation with this name as the caller's; see tally_replica_record_own().
 *
 * `client` must have been opened with the option `fresh`. On nodes that restrict access, its
 * certificate needs the access level `full`.
 *
 * Below feature level 5 the ledger has no replicas, and the function sets `note`. It then
 * ends no observation, and records a start only if the artifact is not yet observed at the
 * endpoint. Below level 4, an endpoint has one observation, which the function never replaces.
 *
 * The errors are those of tally_client_append() and tally_batch_sign(), and these:
 *   TALLY_E_INVALID    The endpoint, the name or the signer is missing or invalid, or there are
 *                      too many roots.
 *   TALLY_E_NOT_FOUND  The endpoint is not registered.
 *   TALLY_E_DENIED     The ledger denied an event, and `diag` names the rule. The denial is
 *                      recorded, so do not repeat the call in a loop. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_replica_record(struct tally_client *client, const struct tally_replica *replica,
                     struct tally_replica_result *ret_result, struct tally_diag *diag);

/* How often a replica calls tally_replica_record_own() while nothing changes, in
 * milliseconds. */
enum { TALLY_REPLICA_REPEAT_MS = 10000 };

/* Identifies the observations that one process has recorded. The process zeroes it once,
 * and passes it to every call of tally_replica_record_own(). */
struct tally_replica_memory {
    /* Private. Whether a call has succeeded. */
    bool began;
    /* Private. Until then, whether a call has named an artifact. */
    bool served;
    /* Private. Whether the last set included a tolerated artifact. */
    bool tolerated;
    /* Private. The first record that a failed call may have appended, or 0. */
    uint64_t unsure_from;
    /* Private. The number of `records`. */
    size_t count;
    /* Private. The indexes of the observations. */
    uint64_t records[TALLY_REPLICA_ROOTS_MAX];
};

/* Works like tally_replica_record(), for a replica that may share its name with another one, as
 * in a rolling update. The first successful call takes the name over: it replaces all of its
 * observations, even equal ones. Later calls end only the observations that are in `memory`, so
 * a replica that shuts down does not hide its successor.
 *
 * Repeat the call every TALLY_REPLICA_REPEAT_MS unless it sets `note`. It then records again
 * whatever another replica has ended, such as a successor that shut down first. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_replica_record_own(struct tally_client *client, const struct tally_replica *replica,
                         struct tally_replica_memory *memory,
                         struct tally_replica_result *ret_result, struct tally_diag *diag);

/* Works like tally_replica_record_own(), for a set that includes an artifact that a gate
 * tolerates (tally/enforcement.h). Such an artifact must be observed with a replica, so below
 * feature level 5 the function records nothing and sets `note`. A process may pass the same
 * `memory` to both functions. The next tally_replica_record_own() then records its artifacts
 * again, because an observation counts as serving only if the artifact may run at that time. */
TALLY_API TALLY_NODISCARD enum tally_err tally_replica_record_tolerated(
    struct tally_client *client, const struct tally_replica *replica,
    struct tally_replica_memory *memory, struct tally_replica_result *ret_result,
    struct tally_diag *diag);

/* The default interval of renewals in milliseconds, which is a day. */
enum { TALLY_REPLICA_RENEW_MS = 86400000 };

/* The shortest interval of renewals in milliseconds. The longest is 366 days. */
enum { TALLY_REPLICA_RENEW_MS_MIN = 1000 };

/* The number of unrecorded changes of mode that are kept. A further one merges the two oldest
 * into the more tolerant one. */
enum { TALLY_REPLICA_CHANGES_MAX = 64 };

/* The enforcement mode of a replica's gate, and its changes until they are recorded. */
struct tally_replica_modes;

/* The options of tally_replica_modes_open(). */
struct tally_replica_modes_options {
    /* The replica's endpoint, as in struct tally_replica. */
    const char *endpoint;
    /* The replica's name. */
    const char *name;
    /* The directory of the gate's cache, in which unrecorded changes outlast the process; or
     * NULL. Without a cache, TALLY_FAIL_OPEN is stated as TALLY_ENFORCE. */
    const char *cache;
    /* The interval within which the observations are renewed; 0 selects the default. */
    uint64_t renew_within_ms;
};

/* Opens the modes of a replica, with the changes that its predecessor has left in the cache.
 *
 * Errors:
 *   TALLY_E_INVALID  The endpoint or the name is missing, the interval is out of range, or the
 *                    path of the cache is too long. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_replica_modes_open(const struct tally_replica_modes_options *options,
                         struct tally_replica_modes **ret_modes, struct tally_diag *diag);

/* Takes note of the mode that applies now, as tally_switch_read() gives it. `root` is one of
 * the replica's artifacts, or NULL if it has none. Call it whenever the mode or set changes,
 * and before that is recorded. It contacts no node, and may overlap with a recording.
 *
 * Errors:
 *   TALLY_E_IO  The cache cannot be written, so only this process knows the change. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_replica_modes_note(struct tally_replica_modes *modes, enum tally_enforcement mode,
                         const struct tally_hash *root, struct tally_diag *diag);

/* Returns true if a change has not been recorded yet. */
TALLY_API bool tally_replica_modes_pending(struct tally_replica_modes *modes);

/* Returns the pause between two calls of tally_replica_record_gated() while nothing changes, in
 * milliseconds. It is at most TALLY_REPLICA_REPEAT_MS. */
TALLY_API uint32_t tally_replica_modes_repeat_ms(const struct tally_replica_modes *modes);

/* Frees the modes, and leaves unrecorded changes in the cache. NULL is accepted. */
TALLY_API void tally_replica_modes_close(struct tally_replica_modes *modes);

/* Works like tally_replica_record_own(), or with `tolerated` like
 * tally_replica_record_tolerated(). From feature level 8 on, the observations also state the
 * gate's mode. The function then records the changes of `modes` in their order, and renews the
 * observations when that is due; neither counts in `ret_result`. Below that level it discards
 * the changes. */
TALLY_API TALLY_NODISCARD enum tally_err tally_replica_record_gated(
    struct tally_client *client, const struct tally_replica *replica,
    struct tally_replica_memory *memory, struct tally_replica_modes *modes, bool tolerated,
    struct tally_replica_result *ret_result, struct tally_diag *diag);

/* A default name that this process holds. */
struct tally_replica_name {
    /* The name. */
    char text[65];
    /* Private. A zeroed structure holds nothing. */
    int claim;
};

/* Claims a default name for a replica of `endpoint`: the host name for the first replica on
 * this host, and the host name followed by "_2", "_3" and so on for further ones. The process
 * holds the name until tally_replica_name_release() or until it ends, even by a crash, so its
 * successor gets the same name. A program that it executes does not inherit the claim.
 *
 * The claim is a Unix socket in the abstract namespace, which accepts no connections and needs
 * no file. Hosts or containers that have the same host name but separate networks do not see
 * each other's claims, and their replicas need explicit names.
 *
 * Errors:
 *   TALLY_E_INVALID  The endpoint is invalid, or the host name, such as "localhost", does not
 *                    identify a host.
 *   TALLY_E_IO       The socket cannot be created.
 *   TALLY_E_BUSY     1,024 names are in use. */
TALLY_API TALLY_NODISCARD enum tally_err tally_replica_name_claim(
    const char *endpoint, struct tally_replica_name *ret_name, struct tally_diag *diag);

/* Releases a name. Record the replica's shutdown first, because another process may take the
 * name at once. A zeroed or released structure is accepted. */
TALLY_API void tally_replica_name_release(struct tally_replica_name *name);

/* What a gate records with, under the context that `tally join --endpoint` has saved. The
 * strings stay valid until the process ends. */
struct tally_replica_settings {
    /* The name of the endpoint. */
    const char *endpoint;
    /* The file of the key that signs, and that opens the server. */
    const char *key_file;
    /* The server's address, or NULL if the context names the nodes. A gate that checks at the
     * nodes records through the server, because its certificate only permits checks. */
    const char *server;
    /* The value of TALLY_REPLICA, or NULL for a default name. */
    const char *name;
};

/* Decides whether a gate records what it runs, without asking a node. `context` selects as in
 * tally_setting(). `key_file` is the key that the caller was given instead of the context's,
 * and `endpoint` the one that its checks name; either may be NULL. A gate whose checks name an
 * environment must also call tally_replica_confirm().
 *
 * The errors are those of tally_setting(), and these, after which `diag` has the cause:
 *   TALLY_E_NOT_FOUND  The context is not a gate's.
 *   TALLY_E_MISMATCH   The caller uses another key or another endpoint than the context. */
TALLY_API TALLY_NODISCARD enum tally_err tally_replica_settings_find(
    const char *context, const char *key_file, const char *endpoint,
    struct tally_replica_settings *ret_settings, struct tally_diag *diag);

/* Asks a node whether the endpoint is in the environment that a gate checks. An observation at
 * any other endpoint would be false. The access level `gate` suffices.
 *
 * The errors are those of tally_client_check(), and these:
 *   TALLY_E_NOT_FOUND  The endpoint is not registered.
 *   TALLY_E_MISMATCH   It is in another environment. */
TALLY_API TALLY_NODISCARD enum tally_err tally_replica_confirm(struct tally_client *client,
                                                               const char *endpoint,
                                                               const char *environment,
                                                               struct tally_diag *diag);

/* Returns true if this process runs under a `tally exec` that records the artifact in `path`. A
 * gate then records only its other artifacts, so that none counts twice. */
TALLY_API bool tally_replica_is_left_to_exec(const char *path);

/* Lets a process record its stop before SIGTERM ends it. The function installs a handler and
 * returns true, unless the program handles or ignores that signal, or is PID 1, which the
 * signal does not end. A forked process still ends at once. */
TALLY_API bool tally_replica_hold_sigterm(void);

/* Waits for the SIGTERM that tally_replica_hold_sigterm() holds. The caller then records its
 * stop, and sends the signal again. After one second, the process ends in any case. */
TALLY_API void tally_replica_await_sigterm(void);

#ifdef __cplusplus
}
#endif
#endif
