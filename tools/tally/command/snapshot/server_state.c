#include "command/snapshot/server_state.h"

#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <ftw.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/export_dir.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/os/state_folder.h"
#include "base/scoped.h"
#include "command/snapshot/accounts_state.h"
#include "command/snapshot/waiting_state.h"
#include "crypto/hash.h"

#define FOLDER "server-state"

enum { FILE_SIZE_MAX = 1024 * 1024 * 1024, QUEUE_TRIES = 100, PATH_SIZE = 2 * DISK_PATH_MAX };

/* ---- trees of files ------------------------------------------------------------------ */

/* What walk() does with each file. */
struct walk {
    const char *to;          /* copy it below this folder, unless that is NULL */
    struct hash_state *hash; /* add its name and content, unless this is NULL */
    const char *skipped;     /* the name of subfolders to leave out, or NULL */
};

static enum tally_err take_file(const struct walk *walk, const char *path, const char *name,
                                struct tally_diag *diag)
{
    uint8_t *data = NULL;
    size_t size = 0;
    struct tally_hash content;
    enum tally_err err = file_read(path, FILE_SIZE_MAX, &data, &size, diag);

    if (err == TALLY_OK && walk->to != NULL)
        err = export_file_write(walk->to, name, bytes_of(data, size), diag);
    if (err == TALLY_OK && walk->hash != NULL) {
        hash_sha256(data, size, &content);
        hash_update(walk->hash, name, strlen(name) + 1);
        hash_update(walk->hash, content.bytes, sizeof content.bytes);
    }
    free(data);
    return err;
}

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

/* Visits the regular files at or below folder/part in the order of their names. A part that
 * does not exist is empty. */
static enum tally_err walk(const struct walk *how, const char *folder, const char *part,
                           struct tally_diag *diag)
{
    char root[PATH_SIZE];
    char *const roots[] = {root, NULL};
    enum tally_err err = TALLY_OK;

    (void)snprintf(root, sizeof root, "%s/%s", folder, part);
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, by_name);
    if (tree == NULL) return TALLY_E_NO_MEMORY;
    for (FTSENT *at; err == TALLY_OK && (at = fts_read(tree)) != NULL;) {
        const int kind = at->fts_info;

        if (kind == FTS_D && how->skipped != NULL && strcmp(at->fts_name, how->skipped) == 0) {
            (void)fts_set(tree, at, FTS_SKIP);
        } else if (kind == FTS_F && !file_is_temporary(at->fts_name)) {
            err = take_file(how, at->fts_path, at->fts_path + strlen(folder) + 1, diag);
        } else if ((kind == FTS_DNR || kind == FTS_NS || kind == FTS_ERR) &&
                   at->fts_errno != ENOENT) {
            err =
                fail(diag, TALLY_E_IO, "cannot read '%.120s': %s; run the command as its owner",
                     at->fts_path, strerror(at->fts_errno));
        }
    }
    (void)fts_close(tree);
    return err;
}

static const char *copy_path(const char *snapshot, uint64_t number, const char *part,
                             char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/" FOLDER "/%llu%s", snapshot,
                   (unsigned long long)number, part);
    return to;
}

const char *server_state_folder(const struct source *snapshot,
                                const struct snapshot_manifest *manifest,
                                char to[DISK_PATH_MAX])
{
    return copy_path(snapshot->directory, manifest->server, "", to);
}

struct json_t *server_state_waiting(const char *snapshot,
                                    const struct snapshot_manifest *manifest)
{
    char path[DISK_PATH_MAX];

    if (manifest->server == 0 || !manifest->has_waiting) return NULL;
    return waiting_state_json(copy_path(snapshot, manifest->server, "", path));
}

static enum tally_err hash_files(const char *folder, const char *part,
                                 struct tally_hash *ret_hash, struct tally_diag *diag)
{
    struct hash_state hash;

    hash_begin(&hash);
    const enum tally_err err = walk(&(struct walk){.hash = &hash}, folder, part, diag);

    hash_finish(&hash, ret_hash);
    return err;
}

/* ---- saving -------------------------------------------------------------------------- */

/* The files of a queue (server/delivery/courier.h) fit together if `committed`, which is copied
 * first, is still the same after the others have been copied. */
static enum tally_err save_queue(const char *from, const char *queue, const char *to,
                                 struct tally_diag *diag)
{
    char committed[DISK_PATH_MAX];

    (void)snprintf(committed, sizeof committed, "%s/committed", queue);
    for (int i = 0; i < QUEUE_TRIES; i++) {
        struct tally_hash copied, now;
        enum tally_err err = walk(&(struct walk){.to = to}, from, queue, diag);

        if (err == TALLY_OK) err = hash_files(to, committed, &copied, diag);
        if (err == TALLY_OK) err = hash_files(from, committed, &now, diag);
        if (err != TALLY_OK || hash_equal(&copied, &now)) return err;
    }
    return fail(diag, TALLY_E_BUSY,
                "the queue '%.120s/%.60s' changed during every attempt to copy it; run "
                "the command again",
                from, queue);
}

/* Creates the copy `to` of a folder, which shows that the server has run. */
static enum tally_err begin_copy(const char *folder, const char *to, struct tally_diag *diag)
{
    struct stat status;

    if (stat(folder, &status) == 0) return state_folder_create(to, diag);
    const int error = errno;

    tally_diag_set(diag,
                   "cannot open the server's folder '%.120s': %s; run the command on the "
                   "server's machine and as its user, once the server has started",
                   folder, strerror(error));
    return error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO;
}

/* A target's name has no dot, unlike the lock and a copy of the log. */
static enum tally_err save_queues(const char *from, const char *to, struct tally_diag *diag)
{
    enum tally_err err = begin_copy(from, to, diag);

    if (err != TALLY_OK) return err;
    DIR *queues = opendir(from);
    if (queues == NULL)
        return fail(diag, TALLY_E_IO, "cannot read '%.120s': %s; run the command as its owner",
                    from, strerror(errno));
    for (const struct dirent *at; err == TALLY_OK && (at = readdir(queues)) != NULL;)
        if (strchr(at->d_name, '.') == NULL && !disk_is_stray(at->d_name))
            err = save_queue(from, at->d_name, to, diag);
    (void)closedir(queues);
    return err;
}

static const char *notify_folder(const struct server_settings *server)
{
    return server->notifier == NULL ? NULL : server->notifier->settings->state.text;
}

enum tally_err server_state_save(struct output *output, const struct server_settings *server,
                                 const char *snapshot, struct snapshot_manifest *manifest,
                                 struct tally_diag *diag)
{
    static const char *const parts[] = {"checkpoint", "restricted", "evidence", "lost"};
    const char *log = server->copy.folder.directory, *notify = notify_folder(server);
    char path[DISK_PATH_MAX];

    server_state_prune(snapshot, manifest->server);
    const uint64_t number = ++manifest->server;

    manifest->server_ms = clock_wall_ms();
    (void)snprintf(path, sizeof path, "%s/" FOLDER, snapshot);
    enum tally_err err = state_folder_create(path, diag);

    if (err == TALLY_OK) err = state_folder_create(copy_path(snapshot, number, "", path), diag);
    if (err == TALLY_OK) err = waiting_state_save(output, server, path, diag);
    manifest->has_waiting = true;
    if (err == TALLY_OK) err = accounts_state_save(output, server, path, diag);
    if (err == TALLY_OK && notify != NULL)
        err = save_queues(notify, copy_path(snapshot, number, "/notify", path), diag);
    if (err == TALLY_OK && log != NULL)
        err = begin_copy(log, copy_path(snapshot, number, "/log", path), diag);
    for (size_t i = 0; i < COUNT(parts) && err == TALLY_OK && log != NULL; i++)
        err = walk(&(struct walk){.to = path, .skipped = "state"}, log, parts[i], diag);
    if (err != TALLY_OK) return err;
    return hash_files(copy_path(snapshot, number, "", path), ".", &manifest->server_digest,
                      diag);
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *at)
{
    (void)status;
    (void)type;
    (void)at;
    return remove(path);
}

void server_state_prune(const char *snapshot, uint64_t kept)
{
    char path[DISK_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s/" FOLDER, snapshot);
    DIR *copies = opendir(path);
    if (copies == NULL) return;
    for (const struct dirent *at; (at = readdir(copies)) != NULL;) {
        const uint64_t number = strtoull(at->d_name, NULL, 10);

        if (number != 0 && number != kept)
            (void)nftw(copy_path(snapshot, number, "", path), remove_one, 16,
                       FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    }
    (void)closedir(copies);
}

/* ---- verifying and restoring --------------------------------------------------------- */

enum tally_err server_state_open(struct output *output, const struct source *snapshot,
                                 struct snapshot_manifest *ret_manifest)
{
    struct tally_diag diag = {""};
    char path[DISK_PATH_MAX];
    struct tally_hash found;
    enum tally_err err = snapshot_manifest_read(
        snapshot->directory, &snapshot->checkpoint.checkpoint, ret_manifest, &diag);

    if (err != TALLY_OK) return output_fail(output, err, &diag);
    if (ret_manifest->server == 0) return TALLY_OK;
    err = hash_files(copy_path(snapshot->directory, ret_manifest->server, "", path), ".",
                     &found, &diag);
    if (err == TALLY_OK && !hash_equal(&found, &ret_manifest->server_digest))
        err = fail(&diag, TALLY_E_CORRUPT,
                   "the server's state in '%.120s' is damaged or incomplete; save the snapshot "
                   "again with --server-config",
                   path);
    return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
}

static enum tally_err check_empty(const char *folder, struct tally_diag *diag)
{
    char why[DISK_OBSTACLE_SIZE];

    if (folder == NULL || disk_obstacle(folder, disk_is_stray, why) == NULL) return TALLY_OK;
    if (access(folder, R_OK) != 0)
        return fail(diag, TALLY_E_IO, "cannot read '%.120s'; check its owner", folder);
    return fail(diag, TALLY_E_CONFLICT,
                "'%.80s' is not empty: %s; stop the server, and move that folder away if the "
                "snapshot is to replace it",
                folder, why);
}

enum tally_err server_state_check_absent(const struct server_settings *server,
                                         struct tally_diag *diag)
{
    TRY(check_empty(server->copy.folder.directory, diag));
    return check_empty(notify_folder(server), diag);
}

/* The cosigned checkpoint is of use only with the tiles that it covers. */
static enum tally_err restore_log(const char *snapshot, const char *saved, struct bytes latest,
                                  const char *log, struct tally_diag *diag)
{
    const struct walk copy = {.to = log};
    enum tally_err err = state_folder_create(log, diag);

    if (err == TALLY_OK) err = walk(&copy, snapshot, "tile", diag);
    if (err == TALLY_OK) err = walk(&copy, snapshot, "chain", diag);
    if (err == TALLY_OK) err = export_dir_sync(log, diag);
    if (err == TALLY_OK) err = export_file_write(log, "latest", latest, diag);
    if (err == TALLY_OK) err = walk(&copy, saved, ".", diag);
    return err == TALLY_OK ? export_dir_sync(log, diag) : err;
}

enum tally_err server_state_restore(const struct source *source,
                                    const struct snapshot_manifest *manifest,
                                    const struct server_settings *server,
                                    struct tally_diag *diag)
{
    const char *snapshot = source->directory;
    const char *log = server->copy.folder.directory, *notify = notify_folder(server);
    char path[DISK_PATH_MAX];
    enum tally_err err = TALLY_OK;

    if (log != NULL)
        err = restore_log(snapshot, copy_path(snapshot, manifest->server, "/log", path),
                          source->checkpoint.note, log, diag);
    if (err != TALLY_OK || notify == NULL) return err;
    err = state_folder_create(notify, diag);
    if (err == TALLY_OK)
        err = walk(&(struct walk){.to = notify},
                   copy_path(snapshot, manifest->server, "/notify", path), ".", diag);
    return err == TALLY_OK ? export_dir_sync(notify, diag) : err;
}
