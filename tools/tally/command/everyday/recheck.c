#include "command/everyday/recheck.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/count.h"
#include "base/os/clock.h"
#include "client/workflow/register/folder.h"
#include "gate/check/gate.h"
#include "gate/check/layers.h"
#include "gate/enforcement/assessment.h"
#include "program/allocated.h"
#include "wire/trust_holder.h"

enum {
    TIMEOUT_MS = 5000,   /* like that of a watch, so that a node's own no is found soon */
    READING_FACTOR = 10, /* a pause is this much longer than a reading that ended in a no */
};

/* A folder with its leftovers, as release 0.1.0 registered it. It is read once at most. */
struct whole_folder {
    bool read, is_spare; /* `is_spare`: it has leftovers, and is not in the question */
    struct tally_manifest manifest;
};

struct recheck {
    /* Only the thread uses these while it runs. */
    struct recheck_options options;
    struct tally_question question; /* that of `options` */
    struct whole_folder artifact, base;
    struct tally_client *client;
    uint64_t pause_ms;
    pthread_t thread;

    pthread_mutex_t lock; /* guards the rest */
    pthread_cond_t changed;
    bool stopping, asking, unread;
    struct tally_assessment assessment;
    struct tally_gate_result *result;
};

/* Like a watch, the gate keeps the last content while the file is invalid. */
static enum tally_err read_trust(struct recheck *recheck, struct tally_diag *diag)
{
    const char *path = recheck->options.cluster.trust_file;
    struct tally_gate *gate = &recheck->options.gate;

    if (path == NULL) return TALLY_OK;
    const enum tally_err err = trust_holder_read(path, recheck->options.trust, diag);
    const struct buffer *trust = *recheck->options.trust;

    if (trust == NULL) return gate->trust != NULL ? TALLY_OK : err;
    gate->trust = trust->data;
    gate->trust_size = trust->size;
    return TALLY_OK;
}

static struct tally_assessment assess(const struct recheck *recheck,
                                      const struct tally_gate *gate,
                                      struct tally_gate_result **ret_result)
{
    const struct gate_repeat repeat = {recheck->options.had_yes, recheck->options.other_root,
                                       recheck->options.withheld};
    struct tally_assessment found;

    (void)!gate_assess(cluster_of(recheck->client), gate, recheck->options.question, repeat,
                       &found, ret_result, NULL);
    return found;
}

/* A strict check hashes the files after any node's yes, also in an outage. It therefore gets
 * them only once the ledger's verified answer is yes, unless they give a second identity. */
static struct tally_assessment assess_strictly(struct recheck *recheck,
                                               struct tally_gate_result **ret_result)
{
    struct tally_gate without_files = recheck->options.gate;
    struct prompt_identity prompts;
    struct tally_assessment found;

    without_files.artifact = without_files.base = (struct tally_gate_files){0};
    if (!layers_identify(&recheck->options.gate, recheck->options.question, &prompts)) {
        found = assess(recheck, &without_files, ret_result);
        if (found.outcome != TALLY_OUTCOME_YES) return found;
        tally_gate_result_free(*ret_result);
        *ret_result = NULL;
    }
    const uint64_t began_ms = clock_monotonic_ms();

    found = assess(recheck, &recheck->options.gate, ret_result);
    if (found.outcome == TALLY_OUTCOME_NO)
        recheck->pause_ms += READING_FACTOR * (clock_monotonic_ms() - began_ms);
    return found;
}

static struct tally_assessment assess_files(struct recheck *recheck,
                                            struct tally_gate_result **ret_result)
{
    if (recheck->question.strict && !recheck->options.had_yes)
        return assess_strictly(recheck, ret_result);
    return assess(recheck, &recheck->options.gate, ret_result);
}

/* Works like the retries of a first check. */
static void retry_with_leftovers(struct recheck *recheck, bool of_base,
                                 struct tally_assessment *found,
                                 struct tally_gate_result **result)
{
    struct tally_gate *gate = &recheck->options.gate;
    struct tally_gate_files *files = of_base ? &gate->base : &gate->artifact;
    struct whole_folder *whole = of_base ? &recheck->base : &recheck->artifact;
    const uint8_t **root =
        of_base ? &recheck->question.base_root : &recheck->question.check.manifest_root;
    const char *source = of_base ? recheck->options.base_source : recheck->options.source;
    const struct tally_gate_files without = *files;
    struct tally_gate_result *other = NULL;

    if (*result == NULL || strcmp(found->reason, of_base ? "other_base" : "unknown") != 0 ||
        files->manifest == NULL ||
        memcmp(*root, files->manifest->root.bytes, TALLY_HASH_BYTES) != 0)
        return;
    if (!whole->read)
        whole->is_spare = folder_with_leftovers(source, files->manifest, &whole->manifest);
    whole->read = true;
    if (!whole->is_spare) return;
    files->directory = source;
    files->manifest = &whole->manifest;
    files->behaviour = (struct tally_hash){{0}};
    *root = whole->manifest.root.bytes;
    const struct tally_assessment again = assess_files(recheck, &other);

    whole->is_spare = other == NULL || strcmp(again.reason, found->reason) == 0;
    tally_gate_result_free(whole->is_spare ? other : *result);
    if (whole->is_spare) {
        *files = without;
        *root = without.manifest->root.bytes;
    } else {
        *found = again;
        *result = other;
    }
}

static struct tally_assessment check_once(struct recheck *recheck,
                                          struct tally_gate_result **ret_result)
{
    const struct recheck_options *options = &recheck->options;
    struct tally_diag why = {""};
    enum tally_err err = read_trust(recheck, &why);

    recheck->pause_ms = TALLY_ASSESS_REPEAT_MS;
    if (err == TALLY_OK && recheck->client == NULL)
        err = cluster_connect(&options->cluster, true, &recheck->client, &why);
    if (err != TALLY_OK) return assessment_of_error(err, why.text);
    cluster_next_node(cluster_of(recheck->client));
    struct tally_assessment found = assess_files(recheck, ret_result);

    retry_with_leftovers(recheck, false, &found, ret_result);
    retry_with_leftovers(recheck, true, &found, ret_result);
    return found;
}

/* Waits until the last check is taken, so that none is lost, and then pauses. Returns false if
 * the thread must end. The caller holds the lock. */
static bool await_turn(struct recheck *recheck)
{
    while (recheck->unread && !recheck->stopping)
        (void)pthread_cond_wait(&recheck->changed, &recheck->lock);
    const struct timespec until = clock_deadline(recheck->pause_ms);

    while (!recheck->stopping)
        if (pthread_cond_timedwait(&recheck->changed, &recheck->lock, &until) != 0) break;
    return !recheck->stopping;
}

static void *run(void *context)
{
    struct recheck *recheck = context;

    (void)pthread_mutex_lock(&recheck->lock);
    while (await_turn(recheck)) {
        struct tally_gate_result *result = NULL;

        recheck->asking = true;
        (void)pthread_mutex_unlock(&recheck->lock);
        const struct tally_assessment found = check_once(recheck, &result);

        (void)pthread_mutex_lock(&recheck->lock);
        recheck->asking = false;
        recheck->unread = true;
        recheck->assessment = found;
        recheck->result = result;
        (void)pthread_cond_broadcast(&recheck->changed);
    }
    (void)pthread_mutex_unlock(&recheck->lock);
    return NULL;
}

struct recheck *recheck_open(const struct recheck_options *options)
{
    struct recheck *recheck = alloc_or_stop(sizeof *recheck);

    *recheck = (struct recheck){
        .options = *options, .pause_ms = options->first_ms, .lock = PTHREAD_MUTEX_INITIALIZER};
    recheck->question = *options->question;
    recheck->options.question = &recheck->question;
    recheck->options.gate.source = TALLY_CACHE_ONLINE;
    recheck->options.cluster.timeout_ms =
        (uint32_t)min_u64(options->cluster.timeout_ms, TIMEOUT_MS);
    clock_condition_init(&recheck->changed);
    ALLOCATED(pthread_create(&recheck->thread, NULL, run, recheck) == 0);
    return recheck;
}

bool recheck_take(struct recheck *recheck, uint32_t wait_ms,
                  struct tally_assessment *ret_assessment,
                  struct tally_gate_result **ret_result)
{
    const struct timespec until = clock_deadline(wait_ms);

    (void)pthread_mutex_lock(&recheck->lock);
    while (!recheck->unread)
        if (pthread_cond_timedwait(&recheck->changed, &recheck->lock, &until) != 0) break;
    const bool taken = recheck->unread;

    if (taken) {
        *ret_assessment = recheck->assessment;
        *ret_result = recheck->result;
        recheck->result = NULL;
        recheck->unread = false;
        (void)pthread_cond_broadcast(&recheck->changed);
    }
    (void)pthread_mutex_unlock(&recheck->lock);
    return taken;
}

bool recheck_close(struct recheck *recheck, bool waits)
{
    if (recheck == NULL) return true;
    (void)pthread_mutex_lock(&recheck->lock);
    const bool asking = recheck->asking;

    recheck->stopping = true;
    (void)pthread_cond_broadcast(&recheck->changed);
    (void)pthread_mutex_unlock(&recheck->lock);
    if (asking && !waits) return false;
    (void)pthread_join(recheck->thread, NULL);
    cluster_calls->close(recheck->client);
    tally_gate_result_free(recheck->result);
    (void)pthread_cond_destroy(&recheck->changed);
    tally_manifest_free(&recheck->artifact.manifest);
    tally_manifest_free(&recheck->base.manifest);
    free(recheck);
    return true;
}
