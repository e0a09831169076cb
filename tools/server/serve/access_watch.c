#include "server/serve/access_watch.h"

#include <string.h>

#include "base/os/clock.h"
#include "server/runtime/metrics.h"
#include "server/serve/saved_exclusions.h"
#include "server/sign_in/sign_in.h"

enum {
    ROUND_MS = 500,
    PATIENCE_MS = 2000, /* after the start, before the saved result stands in for the nodes */
    WAITERS_MAX = HTTP_WORKERS / 2, /* during an outage, so that other callers get a worker */
};

struct access_watch {
    const struct server *server;

    /* Of the thread. All but the first are the inputs of the last complete result. */
    struct api *nodes;
    struct link_signers signers;
    struct tally_hash version;
    uint64_t records, time_ms;

    pthread_mutex_t
        lock; /* guards the next members, and is never held during a call to a node */
    pthread_cond_t changed;
    struct exclusions known; /* its region is NULL before the first result */
    struct exclusions saved; /* the last one before the start; likewise */
    bool may_read;           /* false while the nodes let this server check, but not read */
    bool gate_only;          /* that is so, and the server needs no more */
    bool failing, wake;
    uint64_t begun, ended; /* rounds */
    uint64_t current_ms;   /* when a round last succeeded, or the start; monotonic */
    unsigned waiters;
};

/* ---- the thread ---- */

static enum tally_err read_exclusions(struct access_watch *watch, struct tally_client *client,
                                      const struct link_signers *signers,
                                      struct tally_diag *diag)
{
    struct tally_diag unsaved = {""};
    struct exclusions next;
    const enum tally_err err = exclusions_read(client, signers, &next, diag);

    if (err != TALLY_OK) {
        region_close(next.region);
        return err;
    }
    if (exclusions_save(watch->server->settings->api.state, &next, &unsaved) != TALLY_OK)
        output_note(watch->server->output,
                    "warning: the server cannot save the suspensions for its next start: %s",
                    unsaved.text);
    (void)pthread_mutex_lock(&watch->lock);
    region_close(watch->known.region);
    watch->known = next;
    (void)pthread_mutex_unlock(&watch->lock);
    return next.incomplete;
}

/* Each input is read before the result, so a record in between causes another reading. */
static enum tally_err refresh(struct access_watch *watch, struct tally_client *client,
                              const struct tally_status_result *status, struct tally_diag *diag)
{
    const struct link_signers signers = console_readers_signers(watch->server->readers);
    const bool reusable = watch->known.region != NULL && watch->known.incomplete == TALLY_OK &&
                          memcmp(&signers, &watch->signers, sizeof signers) == 0;
    struct tally_hash version;

    if (reusable && status->records == watch->records && status->time_ms == watch->time_ms)
        return TALLY_OK;
    enum tally_err err = exclusions_version(client, &version, diag);

    if (err == TALLY_OK && !(reusable && hash_equal(&version, &watch->version)))
        err = read_exclusions(watch, client, &signers, diag);
    if (err != TALLY_OK) return err;
    watch->signers = signers;
    watch->version = version;
    watch->records = status->records;
    watch->time_ms = status->time_ms;
    return TALLY_OK;
}

/* The client's reads are linearizable, so it leaves a node that is cut off. */
static enum tally_err ask_nodes(struct access_watch *watch, bool *ret_may_read,
                                struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    struct tally_client *client = NULL;
    enum tally_err err = api_take_client(watch->nodes, &client, diag);

    if (err == TALLY_OK) err = tally_client_status(client, &status, diag);
    if (err == TALLY_OK) err = refresh(watch, client, status, diag);
    *ret_may_read = status == NULL || err != TALLY_E_ACCESS;
    tally_client_result_free(status);
    api_return_client(watch->nodes, client);
    return err;
}

/* The nodes log each refusal, so a server that may not read asks again only with a new
 * certificate. Until then, its rounds repeat the result. */
static enum tally_err run_rounds(void *context)
{
    struct access_watch *watch = context;
    uint64_t asked = 0, generation = 0;

    (void)pthread_mutex_lock(&watch->lock);
    for (;;) {
        struct tally_diag diag = {""};
        bool may_read = watch->may_read;

        watch->begun++;
        watch->wake = false;
        (void)pthread_mutex_unlock(&watch->lock);
        sign_in_read_accounts(watch->server->sign_in);
        (void)api_generation(watch->nodes, &generation, NULL);
        const bool failing = (watch->gate_only && generation == asked) ||
                             ask_nodes(watch, &may_read, &diag) != TALLY_OK;

        asked = generation;
        if (failing && !watch->failing)
            output_note(
                watch->server->output,
                "warning: the server cannot learn of suspensions and compromised keys: %s",
                diag.text);
        const struct timespec until = clock_deadline(ROUND_MS);

        (void)pthread_mutex_lock(&watch->lock);
        watch->ended++;
        watch->failing = failing;
        watch->may_read = may_read;
        watch->gate_only = !may_read && !server_reads_log(watch->server->settings);
        if (!failing) watch->current_ms = clock_monotonic_ms();
        (void)pthread_cond_broadcast(&watch->changed);
        while (!watch->wake &&
               pthread_cond_timedwait(&watch->changed, &watch->lock, &until) == 0)
            continue;
    }
    return TALLY_OK;
}

struct access_watch *access_watch_start(const struct server *server)
{
    struct access_watch *watch = alloc_or_stop(sizeof *watch);

    *watch = (struct access_watch){
        .server = server,
        .nodes = server->api != NULL ? server->api
                                     : api_open(server->output, &server->settings->api),
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .saved = exclusions_load(server->settings->api.state),
        .may_read = true,
        .current_ms = clock_monotonic_ms()};
    clock_condition_init(&watch->changed);
    runtime_start(run_rounds, watch);
    return watch;
}

/* ---- callers; the lock is held ---- */

/* Returns NULL if nothing is known. */
static const struct exclusions *in_force(const struct access_watch *watch)
{
    const bool outage =
        watch->failing || clock_monotonic_ms() > watch->current_ms + PATIENCE_MS;

    if (watch->known.region != NULL) return &watch->known;
    return outage && watch->saved.region != NULL ? &watch->saved : NULL;
}

static enum exclusion look_up(const struct access_watch *watch, const char *name,
                              const struct caller *caller)
{
    const struct exclusions *known = in_force(watch);
    const uint64_t issued_ms = caller->issued_ms;

    if (known == NULL)
        return watch->gate_only && caller->person[0] == '\0' ? EXCLUSION_NONE
                                                             : EXCLUSION_UNKNOWN;
    enum exclusion found = exclusion_of_person(known, caller->person, issued_ms);

    if (found == EXCLUSION_NONE) found = exclusion_of_person(known, name, issued_ms);
    if (found == EXCLUSION_NONE)
        found = exclusion_of_person(known, caller->former_person, issued_ms);
    if (found == EXCLUSION_NONE && !hash_is_zero(&caller->signer))
        found = exclusion_of_signer(known, &caller->signer, issued_ms);
    /* A server that has lost the right to read will never learn of another suspension. */
    if (found == EXCLUSION_NONE && !watch->may_read && caller->person[0] != '\0')
        return EXCLUSION_UNKNOWN;
    return found;
}

/* Waits for the result of a round that begins after the call. */
static enum exclusion await_result(struct access_watch *watch, const char *name,
                                   const struct caller *caller)
{
    const uint64_t round = watch->begun + 1;
    const uint64_t until_ms =
        clock_monotonic_ms() + watch->server->settings->api.cluster.timeout_ms;

    watch->wake = true;
    (void)pthread_cond_broadcast(&watch->changed);
    for (;;) {
        const enum exclusion found = look_up(watch, name, caller);
        const struct timespec step = clock_deadline(ROUND_MS);

        if (found != EXCLUSION_UNKNOWN) return found;
        if (watch->ended >= round || clock_monotonic_ms() >= until_ms ||
            (watch->failing && watch->waiters > WAITERS_MAX))
            return found;
        (void)pthread_cond_timedwait(&watch->changed, &watch->lock, &step);
    }
}

static const char *refusal_of(const struct access_watch *watch, enum exclusion exclusion)
{
    switch (exclusion) {
    case EXCLUSION_SUSPENDED:
        return "the credential belongs to a principal that is suspended; ask an administrator "
               "of the ledger";
    case EXCLUSION_OUTDATED:
        return "the credential is older than its holder's suspension for a compromise; sign in "
               "again, or ask for a new one";
    case EXCLUSION_SIGNER_OUTDATED:
        return "this access link is older than its signer's suspension for a compromise; ask "
               "for a new link";
    case EXCLUSION_SIGNER_SUSPENDED:
        return "the person who signed this access link is suspended; ask another administrator "
               "for a new link";
    case EXCLUSION_SIGNER_COMPROMISED:
        return "the key that signed this access link is compromised, or depends on a "
               "compromised key; ask another administrator for a new link";
    default:
        return !watch->may_read
                   ? "the server cannot check a person's credential; its operator must give it "
                     "a reader certificate with full access"
                   : "the server has not yet learnt from the nodes whether this credential "
                     "still counts; try again later, or see the server's messages";
    }
}

void access_watch_apply(struct access_watch *watch, const char *name, bool final,
                        struct caller *caller)
{
    if (caller->access == ACCESS_NONE || (name[0] == '\0' && caller->person[0] == '\0')) return;
    (void)pthread_mutex_lock(&watch->lock);
    enum exclusion found = look_up(watch, name, caller);

    if (found == EXCLUSION_UNKNOWN && final) {
        watch->waiters++;
        found = await_result(watch, name, caller);
        watch->waiters--;
    }
    if (found != EXCLUSION_NONE && (found != EXCLUSION_UNKNOWN || final))
        caller_restrict(caller, refusal_of(watch, found), found == EXCLUSION_UNKNOWN);
    (void)pthread_mutex_unlock(&watch->lock);
}

void access_watch_metrics(struct access_watch *watch, FILE *out)
{
    (void)pthread_mutex_lock(&watch->lock);
    const uint64_t lag_s = (clock_monotonic_ms() - watch->current_ms) / 1000;
    const bool reads = !watch->gate_only;

    (void)pthread_mutex_unlock(&watch->lock);
    if (reads)
        metrics_put(out, "tally_server_access_lag_seconds",
                    "Time since the server last learnt of suspensions and compromised keys.",
                    (double)lag_s);
}
