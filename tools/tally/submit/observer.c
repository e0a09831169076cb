#include "submit/observer.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <tally/replica.h>

#include "base/buffer.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/observations.h"
#include "gate/replica/replica.h"
#include "program/allocated.h"

enum { PAUSE_MS_MIN = 250, PAUSE_MS_MAX = 30 * 1000 };

struct served {
    struct tally_hash roots[TALLY_REPLICA_ROOTS_MAX];
    size_t count;
    size_t tolerated; /* so many of the first roots have no yes */
};

struct observer {
    struct output *output;
    struct observer_options options;
    enum {
        ENVIRONMENT_UNKNOWN,
        ENVIRONMENT_SAME,
        ENVIRONMENT_OTHER
    } environment; /* of the endpoint */
    struct tally_client *client;
    struct tally_signer signer;
    struct tally_replica_name name;
    struct tally_replica replica;
    struct tally_replica_memory memory;
    struct tally_replica_modes *modes; /* NULL until observer_begin() */
    uint64_t renew_within_ms;
    enum tally_enforcement mode;  /* of the calling thread */
    struct tally_hash unobserved; /* likewise: see observer_tolerate(); or zeros */
    bool inherits;          /* likewise: a predecessor's changes await observer_catch_up() */
    bool states;            /* the ledger has accepted an observation */
    struct served served;   /* what the thread is recording */
    struct served approved; /* those of them that have gained a yes, until that is recorded */
    bool changes_set;       /* a running replica has or had several artifacts */
    struct buffer *trust;
    pthread_t thread;
    bool tried, started; /* the thread */

    pthread_mutex_t lock; /* for the following fields, and for printing */
    pthread_cond_t changed;
    struct served wanted;
    bool outdated; /* `wanted` or the mode has changed since the thread took it */
    bool busy;     /* the thread is recording a stop, or keeping a start current */
    bool stopping, abandoned, recorded;
};

/* Could the same request succeed later, without adding a denial to the ledger each time? A
 * gate can start before its context's endpoint is registered. */
static bool may_retry(const struct observer *observer, enum tally_err err)
{
    if (err == TALLY_E_NOT_FOUND) return observer->options.by_context;
    return err != TALLY_E_DENIED && err != TALLY_E_INVALID;
}

/* Is the ledger's feature level too low to record the replica? The note then says so, and
 * the call is not repeated until the level is higher. */
static bool is_limited_by_level(const struct tally_replica_result *result)
{
    return result->note[0] != '\0';
}

static void report(const struct observer *observer, enum tally_err err,
                   const struct tally_replica_result *result, const struct tally_diag *diag)
{
    const struct tally_replica *replica = &observer->replica;
    const bool start = replica->roots_count > 0;
    const char *change = !start ? "stop" : observer->changes_set ? "models" : "start";

    if (observer->environment == ENVIRONMENT_OTHER) {
        output_note(observer->output, OBSERVER_RECORDS_NOTHING, diag->text);
    } else if (err != TALLY_OK) {
        output_note(observer->output, "warning: cannot %s the %s of replica %s: %s",
                    start && observer->recorded ? "confirm" : "record", change, replica->name,
                    diag->text[0] == '\0' ? tally_err_text(err) : diag->text);
        if (err == TALLY_E_DENIED || err == TALLY_E_SIGNERS || err == TALLY_E_UNKNOWN_KEY)
            output_note(
                observer->output, "%s%s",
                observer->options.by_context
                    ? "ask the gate's responsible person to repeat 'tally principal onboard'"
                    : "--key must be the key of a service that has a delegation for "
                      "deployment.observed; see 'tally help delegation grant'",
                start && !may_retry(observer, err) ? ", and then restart this command" : "");
    } else if (is_limited_by_level(result)) {
        if (start && !observer->recorded) output_note(observer->output, "%s", result->note);
    } else if (!observer->output->quiet && result->started + result->stopped > 0) {
        output_note(observer->output, "recorded the %s of replica %s at %s", change,
                    replica->name, replica->endpoint);
    }
}

/* Waits for a change, at most for `pause_ms`. Returns true if there is none. The caller holds
 * the lock. */
static bool rest(struct observer *observer, uint64_t pause_ms)
{
    const struct timespec deadline = clock_deadline(pause_ms);

    if (!observer->outdated)
        (void)pthread_cond_timedwait(&observer->changed, &observer->lock, &deadline);
    return !observer->outdated && !observer->abandoned;
}

/* Returns false if a change comes before the ledger has replicas. The caller holds the lock. */
static bool await_level(struct observer *observer)
{
    while (rest(observer, tally_replica_modes_repeat_ms(observer->modes))) {
        const struct tally_status_result *status = NULL;

        (void)pthread_mutex_unlock(&observer->lock);
        const bool raised = tally_client_status(observer->client, &status, NULL) == TALLY_OK &&
                            level_has(status->feature_level, FEATURE_REPLICA_OBSERVATIONS);

        tally_client_result_free(status);
        (void)pthread_mutex_lock(&observer->lock);
        if (raised) return !observer->outdated && !observer->abandoned;
    }
    return false;
}

/* Takes the steps that a context leaves to the thread, because they could delay a start. */
static enum tally_err get_ready(struct observer *observer, struct tally_diag *diag)
{
    const struct observer_options *options = &observer->options;

    if (observer->signer.public_key == NULL)
        TRY(tally_signer_open(options->key_file, &observer->signer, diag));
    if (options->environment == NULL || observer->environment == ENVIRONMENT_SAME)
        return TALLY_OK;
    const enum tally_err err =
        tally_replica_confirm(observer->client, options->endpoint, options->environment, diag);

    if (err == TALLY_OK) observer->environment = ENVIRONMENT_SAME;
    if (err == TALLY_E_MISMATCH) {
        observer->environment = ENVIRONMENT_OTHER;
        tally_replica_name_release(&observer->name);
    }
    return err;
}

/* Records the replica's present state. A start is repeated until the replica stops, to renew
 * it, and in case another server with its name has ended the observation. The attempts for a
 * stop end when the caller no longer waits. The caller holds the lock. */
static void record(struct observer *observer)
{
    const bool start = observer->replica.roots_count > 0;
    enum tally_err reported = TALLY_OK;
    uint64_t pause_ms = PAUSE_MS_MIN;

    for (bool again = observer->environment != ENVIRONMENT_OTHER; again;) {
        const struct replica_answers answers = {observer->served.tolerated > 0,
                                                observer->approved.roots,
                                                observer->approved.count, observer->modes};
        struct tally_replica_result result = {0};
        struct tally_diag diag = {""};

        (void)pthread_mutex_unlock(&observer->lock);
        enum tally_err err = get_ready(observer, &diag);

        if (err == TALLY_OK)
            err = replica_record(observer->client, &observer->replica, &observer->memory,
                                 answers, &result, &diag);
        (void)pthread_mutex_lock(&observer->lock);
        if (observer->abandoned) return;
        if (err == TALLY_OK) observer->approved.count = 0;
        if (err == TALLY_OK || err != reported) report(observer, err, &result, &diag);
        if (err == TALLY_OK && !start) return; /* only a start is repeated */
        if (observer->environment == ENVIRONMENT_OTHER) return;
        if (observer->stopping && !tally_err_retry(err)) return;
        reported = err;
        observer->recorded |= err == TALLY_OK;
        if (err == TALLY_OK) {
            observer->states = true;
            pause_ms = PAUSE_MS_MIN;
            again = is_limited_by_level(&result)
                        ? await_level(observer)
                        : rest(observer, tally_replica_modes_repeat_ms(observer->modes));
        } else if (may_retry(observer, err)) {
            again = rest(observer, pause_ms);
            pause_ms = min_u64(2 * pause_ms, PAUSE_MS_MAX);
        } else { /* an expired delegation may be granted again before the next renewal */
            again = start && (observer->states || observer->options.by_context) &&
                    rest(observer, observer->renew_within_ms);
        }
    }
}

static void find_approved(struct observer *observer)
{
    const struct served *before = &observer->served, *now = &observer->wanted;
    struct served found = {.count = 0};

    for (size_t i = now->tolerated; i < now->count; i++)
        if (hash_among(&now->roots[i], before->roots, before->tolerated) ||
            hash_among(&now->roots[i], observer->approved.roots, observer->approved.count))
            found.roots[found.count++] = now->roots[i];
    observer->approved = found;
}

static void *run(void *context)
{
    struct observer *observer = context;

    (void)pthread_mutex_lock(&observer->lock);
    while (!observer->abandoned && (observer->outdated || !observer->stopping)) {
        if (!observer->outdated) {
            (void)pthread_cond_wait(&observer->changed, &observer->lock);
            continue;
        }
        observer->changes_set =
            observer->served.count > 0 && observer->served.count + observer->wanted.count > 2;
        find_approved(observer);
        observer->served = observer->wanted;
        observer->replica.roots_count = observer->served.count;
        observer->outdated = observer->recorded = false;
        observer->busy = true;
        record(observer);
        observer->busy = false;
    }
    (void)pthread_mutex_unlock(&observer->lock);
    return NULL;
}

static enum tally_err read_interval(uint64_t *ret_ms, struct tally_diag *diag)
{
    char buffer[32];
    const char *text = text_variable("TALLY_RENEW_WITHIN", buffer, sizeof buffer);

    *ret_ms = TALLY_REPLICA_RENEW_MS;
    if (text == NULL || (duration_parse(text, ret_ms) &&
                         *ret_ms >= TALLY_REPLICA_RENEW_MS_MIN && *ret_ms <= RENEWAL_MAX_MS))
        return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "TALLY_RENEW_WITHIN is '%s', which is not a duration from one second "
                "to 366 days; write it like 30m or 12h",
                text);
}

static enum tally_err find_name(struct observer *observer, struct tally_diag *diag)
{
    const struct observer_options *options = &observer->options;
    const char *setting = options->by_context ? "TALLY_REPLICA" : "--replica";
    struct tally_diag why = {""};

    observer->replica.name = options->replica == NULL ? observer->name.text : options->replica;
    if (options->replica != NULL && !event_segment_valid(options->replica))
        return fail(diag, TALLY_E_INVALID, "%s=%s: use 1 to 64 characters of [a-z0-9._-]%s",
                    setting, options->replica, NAME_REMEDY(options->replica));
    if (options->replica != NULL) return TALLY_OK;
    const enum tally_err err =
        tally_replica_name_claim(options->endpoint, &observer->name, &why);

    return err == TALLY_OK ? err : fail(diag, err, "%s (%s=NAME)", why.text, setting);
}

static enum tally_err prepare(struct observer *observer, struct tally_diag *diag)
{
    const struct observer_options *options = &observer->options;
    const struct tally_client_options server = {
        .urls = options->server, .timeout_ms = options->cluster.timeout_ms, .fresh = true};

    observer->replica = (struct tally_replica){.endpoint = options->endpoint,
                                               .roots = observer->served.roots,
                                               .signer = &observer->signer};
    TRY(read_interval(&observer->renew_within_ms, diag));
    if (!options->by_context)
        TRY(tally_signer_open(options->key_file, &observer->signer, diag));
    TRY(find_name(observer, diag));
    if (options->server == NULL)
        return cluster_connect(&options->cluster, true, &observer->client, diag);
    return tally_client_open_as(&server,
                                &(struct tally_certificate){.key_file = options->key_file},
                                &observer->client, diag);
}

static void release(struct observer *observer)
{
    tally_client_close(observer->client);
    tally_replica_name_release(&observer->name);
    tally_replica_modes_close(observer->modes);
    buffer_release(observer->trust);
    tally_signer_close(&observer->signer);
    (void)pthread_cond_destroy(&observer->changed);
    free(observer);
}

enum tally_err observer_open(struct output *output, const struct observer_options *options,
                             struct observer **ret_observer, struct tally_diag *diag)
{
    struct observer *observer = alloc_or_stop(sizeof *observer);

    *observer = (struct observer){
        .output = output, .options = *options, .lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&observer->changed);
    const enum tally_err err = prepare(observer, diag);

    if (err == TALLY_OK)
        *ret_observer = observer;
    else
        release(observer);
    return err;
}

/* The modes must know a change before the thread does. `observed` is one of the roots that are
 * to be recorded, or NULL. */
static void note_mode(struct observer *observer, const struct tally_hash *observed)
{
    const struct tally_hash *root = observed != NULL || hash_is_zero(&observer->unobserved)
                                        ? observed
                                        : &observer->unobserved;
    struct tally_diag diag = {""};

    if (tally_replica_modes_note(observer->modes, observer->mode, root, &diag) == TALLY_OK)
        return;
    (void)pthread_mutex_lock(&observer->lock);
    output_note(observer->output,
                "warning: the mode of replica %s is lost if this command ends before it is "
                "recorded: %s",
                observer->replica.name, diag.text);
    (void)pthread_mutex_unlock(&observer->lock);
}

static void wake(struct observer *observer)
{
    (void)pthread_mutex_lock(&observer->lock);
    observer->outdated = true;
    (void)pthread_cond_signal(&observer->changed);
    (void)pthread_mutex_unlock(&observer->lock);
}

void observer_set_mode(struct observer *observer, enum tally_enforcement mode)
{
    if (observer == NULL || mode == observer->mode) return;
    observer->mode = mode;
    if (observer->wanted.count > 0) {
        note_mode(observer, &observer->wanted.roots[0]);
        wake(observer);
    } else if (!hash_is_zero(&observer->unobserved)) {
        note_mode(observer, NULL);
    }
}

void observer_tolerate(struct observer *observer, const struct tally_hash *root, bool in_outage)
{
    const bool had_one = !hash_is_zero(&observer->unobserved);

    if (!observer->started || (!had_one && (root == NULL || !in_outage))) return;
    observer->unobserved = root == NULL ? (struct tally_hash){{0}} : *root;
    if (observer->wanted.count > 0) return;
    note_mode(observer, NULL);
    if (root == NULL) wake(observer);
}

void observer_catch_up(struct observer *observer)
{
    if (observer->inherits) wake(observer);
    observer->inherits = false;
}

void observer_serve(struct observer *observer, const struct tally_hash *roots, size_t count,
                    size_t tolerated)
{
    struct served *wanted = &observer->wanted; /* only the calling thread writes it */

    if (!observer->started) return;
    if (count == wanted->count && tolerated == wanted->tolerated &&
        (count == 0 || memcmp(roots, wanted->roots, count * sizeof *roots) == 0))
        return;
    note_mode(observer, count == 0 ? NULL : &roots[0]);
    (void)pthread_mutex_lock(&observer->lock);
    for (size_t i = 0; i < count; i++) wanted->roots[i] = roots[i];
    wanted->count = count;
    wanted->tolerated = tolerated;
    observer->outdated = true;
    (void)pthread_cond_signal(&observer->changed);
    (void)pthread_mutex_unlock(&observer->lock);
}

void observer_stop(struct observer *observer)
{
    if (observer == NULL) return;
    observer_tolerate(observer, NULL, false);
    observer_serve(observer, NULL, 0, 0);
}

bool observer_owes_stop(struct observer *observer)
{
    if (observer == NULL) return false;
    (void)pthread_mutex_lock(&observer->lock);
    const bool owes = observer->outdated || observer->busy;

    (void)pthread_mutex_unlock(&observer->lock);
    return owes;
}

void observer_begin(struct observer *observer, struct bytes trust, const char *cache)
{
    const struct tally_replica_modes_options options = {
        observer->replica.endpoint, observer->replica.name, cache, observer->renew_within_ms};
    struct tally_diag diag = {"out of memory or threads"};

    if (observer->tried) return;
    observer->tried = true;
    if (trust.size > 0) observer->trust = buffer_copy(trust);
    if (observer->trust != NULL) observer->replica.trust = buffer_bytes(observer->trust).data;
    observer->replica.trust_size = trust.size;
    if ((trust.size == 0 || observer->trust != NULL) &&
        tally_replica_modes_open(&options, &observer->modes, &diag) == TALLY_OK) {
        observer->inherits = tally_replica_modes_pending(observer->modes);
        observer->memory.served = true; /* only a start may take the name over */
        observer->started = pthread_create(&observer->thread, NULL, run, observer) == 0;
    }
    if (!observer->started)
        output_note(observer->output, "warning: cannot record replica %s: %s",
                    observer->replica.name, diag.text);
}

/* Returns false if the thread did not end in time. */
static bool finish(struct observer *observer, uint32_t wait_ms)
{
    const struct timespec deadline = clock_deadline(wait_ms);

    observer_stop(observer);
    (void)pthread_mutex_lock(&observer->lock);
    observer->stopping = true;
    (void)pthread_cond_signal(&observer->changed);
    (void)pthread_mutex_unlock(&observer->lock);
    if (pthread_clockjoin_np(observer->thread, NULL, CLOCK_MONOTONIC, &deadline) == 0)
        return true;
    (void)pthread_mutex_lock(&observer->lock);
    observer->abandoned = true;
    (void)pthread_mutex_unlock(&observer->lock);
    output_note(observer->output,
                "warning: the stop may not have been recorded; to record it, run 'tally "
                "observe --endpoint=%s --replica=%s --stopped'",
                observer->replica.endpoint, observer->replica.name);
    return false;
}

bool observer_close(struct observer *observer, uint32_t wait_ms)
{
    if (observer == NULL) return true;
    if (observer->started && !finish(observer, wait_ms)) return false;
    release(observer);
    return true;
}
