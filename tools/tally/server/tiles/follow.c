#include "server/tiles/follow.h"

#include <unistd.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "crypto/hash.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

/* ---- restricted readers ---- */

/* The file exists while the nodes restrict readers, so that the server does not disclose the
 * log if it is started without a token while they are down. */
#define RESTRICTED "restricted"

static bool has_marker(const struct tiles_follow *follow, char ret_path[DISK_PATH_MAX])
{
    (void)snprintf(ret_path, DISK_PATH_MAX, "%s/" RESTRICTED,
                   tile_folder_directory(follow->folder));
    return access(ret_path, F_OK) == 0;
}

static enum tally_err note_restriction(const struct tiles_follow *follow, bool restricted,
                                       struct tally_diag *diag)
{
    static const char text[] =
        "The nodes restrict readers; 'tally tiles' needs --token-file.\n";
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;

    if (has_marker(follow, path) != restricted) {
        if (restricted)
            err = export_file_write_synced(tile_folder_directory(follow->folder), RESTRICTED,
                                           bytes_of(text, sizeof text - 1), diag);
        else
            (void)unlink(path);
    }
    if (!restricted || follow->has_token) return err;
    return fail(diag, TALLY_E_INVALID,
                "the nodes restrict who may read, but this server would disclose every "
                "record to anyone; add --token-file=FILE");
}

static enum tally_err check_restriction(const struct tiles_follow *follow,
                                        const struct source *source, struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    const enum tally_err err = tally_client_status(source->client, &status, diag);

    if (err != TALLY_OK) return err;
    const bool restricted = status->readers != 0;
    const bool behind = (status->reading_flags & TALLY_READING_BEHIND) != 0;
    tally_client_result_free(status);
    if (!behind) return note_restriction(follow, restricted, diag);
    if (follow->has_token) return TALLY_OK;
    return fail(diag, TALLY_E_BUSY,
                "the node is still catching up, and cannot say who may read");
}

static enum tally_err admit_unserved(void *folder, const struct source *source,
                                     struct tally_diag *diag)
{
    return check_restriction(&(struct tiles_follow){.folder = folder, .has_token = true},
                             source, diag);
}

static void failed_unserved(void *folder, enum tally_err err)
{
    if (err == TALLY_E_ACCESS)
        (void)note_restriction(&(struct tiles_follow){.folder = folder, .has_token = true},
                               true, NULL);
}

struct follower_hooks tiles_follow_unserved(struct tile_folder *folder)
{
    return (struct follower_hooks){
        .context = folder, .admit = admit_unserved, .failed = failed_unserved};
}

/* ---- outside witnesses ---- */

/* Prints any error, after which the previous witnesses stay. They cannot publish a new note
 * that the trust file rejects, because each offer brings its quorum. */
static enum tally_err take_witnesses(struct tiles_follow *follow, const struct trust *trust)
{
    struct cosigning *previous = follow->cosigning, *next = NULL;
    struct tally_diag diag = {""};
    const enum tally_err err = cosigning_open(&follow->witnesses, trust, &next, &diag);

    follow->digest = cosigning_digest(trust);
    if (err == TALLY_OK) {
        (void)pthread_mutex_lock(&follow->lock);
        follow->cosigning = next;
        (void)pthread_mutex_unlock(&follow->lock);
        cosigning_close(previous);
    }
    follow->witnessed =
        follow->cosigning != NULL || !trust_satisfied(trust, ~trust_outsiders(trust));
    return err == TALLY_OK ? err : output_fail(follow->output, err, &diag);
}

/* ---- the hooks of a round ---- */

static enum tally_err admit(void *context, const struct source *source, struct tally_diag *diag)
{
    struct tiles_follow *follow = context;
    const struct tally_hash digest = cosigning_digest(source->trust);

    if (!hash_equal(&digest, &follow->digest) &&
        take_witnesses(follow, source->trust) == TALLY_OK)
        output_note(follow->output, "the outside witnesses in the trust file have changed");
    return check_restriction(follow, source, diag);
}

/* Witnesses refuse a rollback. */
static bool keeps_lost(void *context)
{
    const struct tiles_follow *follow = context;

    return follow->cosigning != NULL;
}

static enum tally_err copied(void *context, const struct source *source,
                             struct tally_diag *diag)
{
    const struct tiles_follow *follow = context;

    if (follow->cosigning != NULL) {
        if (source->chain != NULL)
            cosigning_recovered(follow->cosigning, trust_chain_recovered_ms(source->chain));
        return cosigning_offer(follow->cosigning, source->trust, source->checkpoint.note, diag);
    }
    return source->found.unwitnessed
               ? TALLY_OK
               : tile_folder_publish(follow->folder, source->checkpoint.note, diag);
}

static void failed(void *context, enum tally_err err)
{
    const struct tiles_follow *follow = context;
    struct tally_diag diag = {""};

    /* A node that refuses this server restricts readers, and has not said so otherwise. */
    if (err == TALLY_E_ACCESS && note_restriction(follow, true, &diag) == TALLY_E_INVALID)
        err = output_fail(follow->output, TALLY_E_INVALID, &diag);
    if (err == TALLY_E_INVALID) runtime_fail(err);
}

enum tally_err tiles_follow_open(struct tiles_follow *follow, const struct trust *trust)
{
    char path[DISK_PATH_MAX];

    (void)pthread_mutex_init(&follow->lock, NULL);
    if (follow->has_token || !has_marker(follow, path)) return take_witnesses(follow, trust);
    return output_failf(
        follow->output, TALLY_E_INVALID,
        "the nodes restrict who may read; add --token-file=FILE, or delete '%s' "
        "if they no longer do",
        path);
}

void tiles_follow_close(struct tiles_follow *follow)
{
    cosigning_close(follow->cosigning);
    (void)pthread_mutex_destroy(&follow->lock);
}

struct follower_hooks tiles_follow_hooks(struct tiles_follow *follow)
{
    return (struct follower_hooks){follow, admit, copied, failed, keeps_lost};
}

void tiles_follow_metrics(struct tiles_follow *follow, FILE *out)
{
    const struct follower_health health = follower_health(follow->follower);
    const uint64_t lag_s = health.lag_ms / 1000;

    metrics_put(out, "tally_tiles_checkpoint_records", "Tree size of /checkpoint.",
                (double)tile_folder_size(follow->folder, TILE_CHECKPOINT));
    metrics_put(out, "tally_tiles_latest_records", "Tree size of /latest.",
                (double)tile_folder_size(follow->folder, TILE_LATEST));
    metrics_put(out, "tally_tiles_ledger_lag_seconds",
                "Time since the server last had the nodes' newest checkpoint.", (double)lag_s);
    metrics_put(out, "tally_tiles_failed_rounds_total",
                "Attempts to copy new records that failed.", (double)health.failures);
    metrics_put(out, "tally_tiles_conflict",
                "1 if the nodes' log does not extend the served log.",
                health.conflict != TALLY_OK);
    (void)pthread_mutex_lock(&follow->lock);
    cosigning_metrics(follow->cosigning, out);
    (void)pthread_mutex_unlock(&follow->lock);
}
