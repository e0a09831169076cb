/* Opens the mirror, extends its copy of the log, and implements its readers. It also audits
 * the copy and publishes the checkpoint that readers see.
 *
 * The copy only grows: a source that does not extend it is refused. A reader is fixed to one
 * verified checkpoint, and checks each record against its root, so later damage to the
 * folder is an error and never a wrong record; the next update repairs it. When the saved state
 * is replaced, `generation` grows, and older readers fail with TALLY_E_STALE. */
#include "auditor/log/mirror/mirror.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/mirror/leaf_cache.h"
#include "auditor/log/mirror/mirror_internal.h"
#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/note/note.h"
#include "ledger/replay/saved.h"
#include "program/allocated.h"
#include "program/region.h"
#include "store/store_changes.h"

/* ---- verifying --------------------------------------------------------------------------- */

/* The audit saves its state in steps, but readers see a note only once it has reached the
 * root hash. That note is saved with the state, so it is visible again after a restart. */

enum { STEP_RECORDS = 64 * 1024 }; /* between saves */

/* Keys of STORE_INDEX that no term has. */
#define KEY_NOTE    bytes_of("note", 4)
#define KEY_VERSION bytes_of("version", 7)
static const uint8_t version = TERMS_VERSION;

static struct store *store_of(const struct mirror *mirror)
{
    return replay_store(audit_replay(mirror->audit));
}

static enum tally_err take_record(void *context, const struct replay_item *item)
{
    struct mirror *mirror = context;

    if (mirror->stop || mirror->pause) return TALLY_E_BUSY;
    atomic_store_explicit(&mirror->replayed, item->record.index + 1, memory_order_relaxed);
    return terms_add(&mirror->terms, item, store_of(mirror), &mirror->result.diag);
}

static enum tally_err take_adverse(void *context, const struct replay_item *item)
{
    struct mirror *mirror = context;

    return terms_add_adverse(&mirror->terms, item);
}

/* Makes a note visible. An empty one hides everything, and ends the readers' generation.
 * `changes` are those of the state at the note's size, or NULL. */
static enum tally_err show(struct mirror *mirror, struct bytes note,
                           const struct store_changes *changes)
{
    struct export_checkpoint parsed = {0};
    struct buffer *copy = NULL;

    if (note.size > 0) {
        if (export_checkpoint_parse(note, &parsed, NULL) != TALLY_OK) return TALLY_E_CORRUPT;
        copy = buffer_copy(note);
        if (copy == NULL) return TALLY_E_NO_MEMORY;
    }
    struct store_changes *shared = store_changes_copy(changes);

    (void)pthread_mutex_lock(&mirror->lock);
    if (copy == NULL) mirror->generation++;
    store_changes_release(mirror->changes);
    mirror->changes = shared;
    buffer_release(mirror->note);
    mirror->note = copy;
    mirror->size = parsed.checkpoint.size;
    (void)pthread_cond_broadcast(&mirror->changed);
    (void)pthread_mutex_unlock(&mirror->lock);
    return TALLY_OK;
}

/* ---- opening and closing the audit; the caller has locked `files` ---- */

static void close_audit(struct mirror *mirror, bool discard)
{
    if (discard) {
        audit_discard(mirror->audit);
        mirror->replayed = 0;
        (void)show(mirror, (struct bytes){0}, NULL);
    } else {
        audit_close(mirror->audit);
    }
    mirror->audit = NULL;
    terms_close(&mirror->terms);
}

static enum tally_err check_version(struct mirror *mirror)
{
    const struct store_put put = {
        .family = STORE_INDEX, .key = KEY_VERSION, .value = bytes_of(&version, 1)};
    struct tally_diag *diag = &mirror->result.diag;
    struct store_value value = {0};

    if (mirror->result.resumed == 0) return store_put(store_of(mirror), &put, 1, diag);
    enum tally_err err = store_get(store_of(mirror), STORE_INDEX, KEY_VERSION, &value, diag);

    if (err == TALLY_E_NOT_FOUND ||
        (err == TALLY_OK && !bytes_equal(bytes_of(value.data, value.size), put.value)))
        err = fail(diag, TALLY_E_CORRUPT, "it was written by another version of the program");
    store_value_free(&value);
    return err;
}

static enum tally_err open_audit(struct mirror *mirror)
{
    struct store_value note = {0};
    enum tally_err err = audit_open(&mirror->options, &mirror->result, &mirror->audit);

    if (err == TALLY_OK) err = check_version(mirror);
    if (err == TALLY_OK) err = mirror_adverse_resume(mirror);
    if (err == TALLY_OK)
        err = store_get(store_of(mirror), STORE_INDEX, KEY_NOTE, &note, &mirror->result.diag);
    if (err == TALLY_OK || err == TALLY_E_NOT_FOUND)
        err = show(mirror, bytes_of(note.data, note.size), NULL);
    store_value_free(&note);
    mirror->replayed = mirror->result.size;
    return err;
}

/* ---- steps ---- */

static enum tally_err advance(struct mirror *mirror)
{
    const struct bytes note = mirror->source.checkpoint.note;
    const struct store_put put = {.family = STORE_INDEX, .key = KEY_NOTE, .value = note};
    struct tally_diag *diag = &mirror->result.diag;
    enum tally_err err = audit_continue(mirror->audit);

    if (err == TALLY_OK) err = terms_write(&mirror->terms, store_of(mirror), diag);
    if (err == TALLY_OK && mirror->result.whole)
        err = store_put(store_of(mirror), &put, 1, diag);
    if (err == TALLY_OK) err = mirror_adverse_save(mirror);
    if (err == TALLY_OK) err = audit_save(mirror->audit);
    if (err != TALLY_OK || !mirror->result.whole) return err;
    replay_keep_tree(audit_replay(mirror->audit));
    return show(mirror, note, store_sqlite_changes(store_of(mirror)));
}

/* Adds what the open audit has counted since the previous call. */
static void add_counts(struct audit_result *sum, struct audit_result *step)
{
    const struct audit_result before = *sum;

    *sum = *step;
    sum->resumed = before.resumed;
    sum->events += before.events;
    sum->allowed += before.allowed;
    sum->denied += before.denied;
    sum->cut += before.cut;
    sum->voids += before.voids;
    sum->signatures += before.signatures;
    sum->seconds += before.seconds;
    *step = (struct audit_result){.size = step->size, .ledger_id = step->ledger_id};
}

static enum tally_err run_steps(struct mirror *mirror, struct audit_result *sum)
{
    enum tally_err err = TALLY_OK;

    if (mirror->audit == NULL) {
        (void)pthread_rwlock_wrlock(&mirror->files);
        err = open_audit(mirror);
        (void)pthread_rwlock_unlock(&mirror->files);
    }
    if (err == TALLY_OK && mirror->damaged == mirror->generation)
        err = fail(&mirror->result.diag, TALLY_E_CORRUPT, "a reader found that it is damaged");
    *sum = (struct audit_result){.resumed = mirror->result.size, .diag = mirror->result.diag};
    while (err == TALLY_OK && !sum->whole) {
        err = advance(mirror);
        add_counts(sum, &mirror->result);
    }
    if (err == TALLY_OK) return err;
    (void)pthread_rwlock_wrlock(&mirror->files);
    close_audit(mirror, err == TALLY_E_CORRUPT && sum->err == TALLY_OK);
    (void)pthread_rwlock_unlock(&mirror->files);
    return err;
}

enum tally_err mirror_verify(struct mirror *mirror, struct audit_result *ret_result)
{
    *ret_result = (struct audit_result){0};
    (void)pthread_mutex_lock(&mirror->verifying);
    arena_reset(mirror->source.arena);
    enum tally_err err = tile_folder_note(mirror->folder, TILE_LATEST, mirror->source.arena,
                                          &mirror->source.checkpoint);

    if (err == TALLY_OK) err = run_steps(mirror, ret_result);
    if (err == TALLY_E_CORRUPT && ret_result->err == TALLY_OK) {
        output_note(mirror->output,
                    "cannot resume from the saved state in %s: %s; replaying the log from "
                    "genesis",
                    mirror->state, ret_result->diag.text);
        err = run_steps(mirror, ret_result);
    }
    (void)pthread_mutex_unlock(&mirror->verifying);
    if (err != TALLY_OK && ret_result->diag.text[0] == '\0')
        tally_diag_set(&ret_result->diag, "%s", tally_err_text(err));
    return err;
}

/* If the audit is not open, it finds later that its state belongs to another log. */
enum tally_err mirror_renew(struct mirror *mirror, const char *name, struct tally_diag *diag)
{
    mirror->pause = true;
    (void)pthread_mutex_lock(&mirror->verifying);
    (void)pthread_rwlock_wrlock(&mirror->files);
    mirror->pause = false;
    close_audit(mirror, true);
    const enum tally_err err = tile_folder_set_aside(mirror->folder, name, diag);

    (void)pthread_rwlock_unlock(&mirror->files);
    (void)pthread_mutex_unlock(&mirror->verifying);
    return err;
}

#define TEMPORARY "tally-mirror."

/* ---- opening --------------------------------------------------------------------------- */

static enum tally_err make_directory(const struct mirror_options *options,
                                     char ret_path[DISK_PATH_MAX], struct tally_diag *diag)
{
    if (options->directory != NULL) {
        (void)snprintf(ret_path, DISK_PATH_MAX, "%s", options->directory);
        /* Opening the folder reports a failure. */
        return !options->shared && mkdir(ret_path, 0700) == 0
                   ? file_sync_directory(ret_path, diag)
                   : TALLY_OK;
    }
    mirror_sweep();
    (void)snprintf(ret_path, DISK_PATH_MAX, "%s/" TEMPORARY "XXXXXX", scratch_disk_directory());
    if (mkdtemp(ret_path) != NULL) return TALLY_OK;
    const int cause = errno;

    return fail(diag, TALLY_E_IO,
                "cannot create a folder for a copy of the log in '%.80s': %s; set TMPDIR to "
                "a writable directory",
                scratch_disk_directory(), strerror(cause));
}

enum tally_err mirror_open(const struct mirror_options *options, struct mirror **ret_mirror,
                           struct tally_diag *diag)
{
    struct mirror *mirror = allocated(calloc(1, sizeof *mirror));
    char directory[DISK_PATH_MAX];

    mirror->output = options->output;
    mirror->temporary = options->directory == NULL;
    mirror->generation = 1;
    mirror->leaves = leaf_cache_open();
    mirror->checks_caches = text_same(getenv("TALLY_CHECK_CACHES"), "1");
    (void)pthread_mutex_init(&mirror->verifying, NULL);
    (void)pthread_rwlock_init(&mirror->files, NULL);
    (void)pthread_mutex_init(&mirror->lock, NULL);
    clock_condition_init(&mirror->changed);
    enum tally_err err = make_directory(options, directory, diag);

    (void)snprintf(mirror->state, sizeof mirror->state, "%s/state", directory);
    if (err == TALLY_OK) err = tile_folder_open(directory, &mirror->folder, diag);
    if (err != TALLY_OK) {
        mirror_close(mirror);
        return err;
    }
    mirror->source.arena = arena_or_stop();
    mirror->source.directory = tile_folder_directory(mirror->folder);
    mirror->sink =
        (struct audit_sink){.context = mirror, .record = take_record, .adverse = take_adverse};
    mirror->options = (struct audit_options){
        .output = mirror->output,
        .source = &mirror->source,
        .threads = options->threads == 0 ? audit_default_threads() : options->threads,
        .sink = &mirror->sink,
        .state = mirror->state,
        .history = true,
        .step = STEP_RECORDS};
    *ret_mirror = mirror;
    return TALLY_OK;
}

void mirror_remove(struct mirror *mirror)
{
    if (mirror->temporary && mirror->folder != NULL)
        scratch_remove(tile_folder_directory(mirror->folder));
}

void mirror_close(struct mirror *mirror)
{
    if (mirror == NULL) return;
    audit_close(mirror->audit);
    terms_close(&mirror->terms);
    arena_close(mirror->source.arena);
    buffer_release(mirror->note);
    store_changes_release(mirror->changes);
    leaf_cache_close(mirror->leaves);
    mirror_remove(mirror);
    tile_folder_close(mirror->folder);
    (void)pthread_mutex_destroy(&mirror->verifying);
    (void)pthread_rwlock_destroy(&mirror->files);
    (void)pthread_mutex_destroy(&mirror->lock);
    (void)pthread_cond_destroy(&mirror->changed);
    free(mirror);
}

struct tile_folder *mirror_folder(const struct mirror *mirror)
{
    return mirror->folder;
}

/* A folder is empty until its process has locked it, so an empty one may be in use. */
void mirror_sweep(void)
{
    DIR *open_folder = opendir(scratch_disk_directory());
    const struct dirent *entry;

    while (open_folder != NULL && (entry = readdir(open_folder)) != NULL) {
        char path[DISK_PATH_MAX];
        struct stat status;

        if (!text_begins(entry->d_name, TEMPORARY) ||
            snprintf(path, sizeof path, "%s/%s", scratch_disk_directory(), entry->d_name) >=
                (int)sizeof path)
            continue;
        const int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        if (fd < 0) continue;
        if (fstat(fd, &status) == 0 && status.st_uid == geteuid() && !disk_is_empty(path) &&
            flock(fd, LOCK_EX | LOCK_NB) == 0)
            scratch_remove(path);
        (void)close(fd);
    }
    if (open_folder != NULL) (void)closedir(open_folder);
}

/* ---- copying --------------------------------------------------------------------------- */

/* Checks that the copy, if it is that long, has this root at `size`. */
static enum tally_err check_prefix(struct mirror *mirror, uint64_t size,
                                   const struct tally_hash *root, const char *whose,
                                   struct tally_diag *diag)
{
    const uint64_t copied = tile_folder_size(mirror->folder, TILE_LATEST);
    struct tile_tree tree = {
        .read = tile_folder_hashes, .context = mirror->folder, .size = copied, .diag = diag};
    struct tally_hash found;

    if (size > copied) return TALLY_OK;
    const struct merkle_reader reader = tile_tree_reader(&tree);
    const enum tally_err err = merkle_root_at(&reader, size, &found);

    if (err != TALLY_OK) return err == TALLY_E_IO ? err : TALLY_E_CORRUPT;
    if (hash_equal(&found, root)) return TALLY_OK;
    return fail(diag, TALLY_E_SPLIT_VIEW,
                "%s and the copy in '%.80s' have different root hashes at size %" PRIu64
                "; keep the directory as evidence",
                whose, tile_folder_directory(mirror->folder), size);
}

/* The exporter compares only new records with the trust file, which may have changed. */
static enum tally_err extend_copy(struct mirror *mirror, struct source *source,
                                  struct tally_diag *diag)
{
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    const struct trust *trust = source->trust;
    enum tally_err err = tile_folder_update(mirror->folder, source, &mirror->stop, diag);

    if (err == TALLY_OK && trust != NULL) {
        /* The copy is audited without the trust file, and the origin has only half of the
         * ledger's id, which is the hash of the first leaf. */
        err = check_prefix(mirror, 1, &trust->ledger_id, "the ledger", diag);
        if (err == TALLY_E_SPLIT_VIEW)
            return fail(diag, TALLY_E_WRONG_LEDGER,
                        "the log and the trust file belong to different ledgers");
    }
    if (err == TALLY_OK && trust != NULL && trust->has_checkpoint)
        return check_prefix(mirror, trust->checkpoint_size, &trust->checkpoint_root,
                            "the checkpoint saved in the trust file", diag);
    if (err != TALLY_E_STALE) return err;
    err = check_prefix(mirror, checkpoint->size, &checkpoint->root, "the log", diag);
    if (err != TALLY_OK) return err;
    return fail(diag, TALLY_E_STALE,
                "the copy in '%.80s' has %" PRIu64 " records, and its source only %" PRIu64
                "; use a newer source, or after a recovery a new directory",
                tile_folder_directory(mirror->folder),
                tile_folder_size(mirror->folder, TILE_LATEST), checkpoint->size);
}

/* Returns whether the copy's note has an invalid signature by a log key of the trust file. */
static bool is_note_damaged(struct mirror *mirror, const struct source *source)
{
    struct export_checkpoint latest;
    struct note note;

    if (source->trust == NULL ||
        tile_folder_note(mirror->folder, TILE_LATEST, source->arena, &latest) != TALLY_OK ||
        note_parse(latest.note.data, latest.note.size, &note, NULL) != TALLY_OK)
        return false;
    for (uint32_t i = 0; i < source->trust->logs_count; i++)
        if (note_verify(&note, &source->trust->logs[i].key) == TALLY_E_SIGNATURE) return true;
    return false;
}

/* Damage causes the same errors as a conflict, so the whole copy is first compared with its own
 * checkpoint. If it is intact, the first result stands: a retry could fail, and so hide it. */
static enum tally_err extend_or_repair(struct mirror *mirror, struct source *source,
                                       struct tally_diag *diag)
{
    const enum tally_err err = extend_copy(mirror, source, diag);
    const bool unexplained =
        err == TALLY_E_CORRUPT || (mirror->conflict == TALLY_OK &&
                                   (err == TALLY_E_SPLIT_VIEW || err == TALLY_E_WRONG_LEDGER));
    bool changed = false;

    if (err != TALLY_OK && is_note_damaged(mirror, source))
        return fail(diag, TALLY_E_CORRUPT,
                    "the saved checkpoint '%.80s/latest' is damaged; move its directory "
                    "away to copy the log again",
                    tile_folder_directory(mirror->folder));
    if (!tile_folder_scrub(mirror->folder) && !unexplained) return err;
    const enum tally_err failure =
        tile_folder_repair(mirror->folder, source, &mirror->stop, &changed, diag);

    if (!changed) return failure == TALLY_OK ? err : failure;
    output_note(mirror->output, TILE_FOLDER_REPAIRED, tile_folder_directory(mirror->folder));
    (void)pthread_mutex_lock(&mirror->lock);
    mirror->repaired = true;
    (void)pthread_mutex_unlock(&mirror->lock);
    return extend_copy(mirror, source, diag);
}

enum tally_err mirror_copy(struct mirror *mirror, struct source *source,
                           struct export_loss *ret_loss, struct tally_diag *diag)
{
    const char *directory = tile_folder_directory(mirror->folder);
    const uint64_t size = tile_folder_size(mirror->folder, TILE_LATEST);

    /* Only this thread changes `conflict`. Asking first saves downloading the records again. */
    if (mirror->conflict == TALLY_E_LOST &&
        export_is_lost(source, directory, size, ret_loss, diag))
        return TALLY_E_LOST;
    const enum tally_err err = extend_or_repair(mirror, source, diag);

    if ((err == TALLY_E_SPLIT_VIEW || err == TALLY_E_STALE) &&
        export_is_lost(source, directory, size, ret_loss, diag))
        return TALLY_E_LOST;
    return err;
}

enum tally_err mirror_update(struct mirror *mirror, struct source *source,
                             struct audit_result *ret_result)
{
    struct tally_diag diag = {""};
    enum tally_err err = mirror_copy(mirror, source, NULL, &diag);

    if (err == TALLY_OK && !source->found.unwitnessed)
        err = tile_folder_publish(mirror->folder, source->checkpoint.note, &diag);
    if (err == TALLY_OK) return mirror_verify(mirror, ret_result);
    /* A log that lags behind the copy, or was recovered, has not failed the audit. */
    const bool fault =
        err == TALLY_E_SPLIT_VIEW || err == TALLY_E_PROOF || err == TALLY_E_WRONG_LEDGER;

    *ret_result = (struct audit_result){.err = fault ? err : TALLY_OK, .diag = diag};
    return err;
}

/* ---- progress -------------------------------------------------------------------------- */

uint64_t mirror_size(struct mirror *mirror)
{
    (void)pthread_mutex_lock(&mirror->lock);
    const uint64_t size = mirror->size;
    (void)pthread_mutex_unlock(&mirror->lock);
    return size;
}

uint64_t mirror_wait(struct mirror *mirror, uint64_t size, uint64_t timeout_ms)
{
    const struct timespec until = clock_deadline(timeout_ms);

    (void)pthread_mutex_lock(&mirror->lock);
    while (mirror->size == size && !mirror->stop &&
           pthread_cond_timedwait(&mirror->changed, &mirror->lock, &until) == 0)
        continue;
    const uint64_t now = mirror->size;
    (void)pthread_mutex_unlock(&mirror->lock);
    return now;
}

struct mirror_progress mirror_progress_of(struct mirror *mirror)
{
    return (struct mirror_progress){.copied = tile_folder_size(mirror->folder, TILE_LATEST),
                                    .verified = mirror->replayed};
}

enum tally_err mirror_busy(struct mirror *mirror, struct tally_diag *diag)
{
    const uint64_t copied = tile_folder_size(mirror->folder, TILE_LATEST);
    const uint64_t replayed = mirror->replayed;

    if (mirror->stop)
        tally_diag_set(diag, "the server is stopping");
    else if (replayed < copied)
        tally_diag_set(diag,
                       "the server is verifying its copy of the log, and has done %" PRIu64
                       " of %" PRIu64 " records; try again shortly",
                       replayed, copied);
    else
        tally_diag_set(diag,
                       "the server has %" PRIu64
                       " records of the log, and is fetching the rest from the nodes; try "
                       "again shortly",
                       copied);
    return TALLY_E_BUSY;
}

/* ---- readers --------------------------------------------------------------------------- */

enum { PAGES = 8 }; /* related records are usually adjacent */

/* The leaves of a bundle as they were read, and the hashes that the checkpoint proves. */
struct page {
    uint64_t first;
    uint32_t count; /* 0: the slot is empty */
    uint64_t used;  /* the value of `readings` at the last use */
    uint8_t *data;
    struct bytes leaves[TILES_WIDTH];
    struct tally_hash hashes[TILES_WIDTH];
    bool checked[TILES_WIDTH]; /* the leaf was found to have its hash */
};

struct mirror_reader {
    struct mirror *mirror;
    struct replay_origin origin; /* alarm.value is the generation */
    struct store *store;         /* as of the newest save */
    struct arena *scratch;
    struct buffer *note;
    struct export_checkpoint checkpoint;
    struct tile_tree tree;
    struct page pages[PAGES];
    uint64_t readings;
};

/* ---- opening a reader ------------------------------------------------------------------ */

static const struct ledger_replay *hold_replay(void *context, uint64_t generation)
{
    struct mirror *mirror = context;

    (void)pthread_rwlock_rdlock(&mirror->files);
    return mirror->audit == NULL || mirror->generation != generation
               ? NULL
               : audit_replay(mirror->audit);
}

static void release_replay(void *context)
{
    (void)pthread_rwlock_unlock(&((struct mirror *)context)->files);
}

static enum tally_err check_generation(const struct mirror_reader *reader,
                                       struct tally_diag *diag)
{
    if (reader->mirror->generation == reader->origin.alarm.value) return TALLY_OK;
    return fail(diag, TALLY_E_STALE,
                "the saved state of the log was replaced meanwhile; try again");
}

/* A tile_read that prefers proven hashes, so a record that was read can be proven. */
static enum tally_err read_tile(void *context, uint32_t level, uint64_t index, uint32_t width,
                                struct tally_hash *ret_hashes, struct tally_diag *diag)
{
    const struct mirror_reader *reader = context;
    const struct leaf_range range = {reader->origin.alarm.value, index, width};

    if (level == 0 && leaf_cache_get(reader->mirror->leaves, range, ret_hashes))
        return TALLY_OK;
    return tile_folder_hashes(reader->mirror->folder, level, index, width, ret_hashes, diag);
}

enum tally_err mirror_reader_refresh(struct mirror_reader *reader, struct tally_diag *diag)
{
    struct mirror *mirror = reader->mirror;

    (void)pthread_mutex_lock(&mirror->lock);
    if (reader->note == NULL) reader->origin.alarm.value = mirror->generation;
    enum tally_err err = check_generation(reader, diag);

    if (mirror->conflict != TALLY_OK)
        err = fail(diag, mirror->conflict, "%s", mirror->conflict_diag.text);
    struct buffer *note =
        err == TALLY_OK && mirror->note != NULL ? buffer_hold(mirror->note) : NULL;

    if (note != NULL) {
        store_changes_release(reader->origin.changes);
        reader->origin.changes = store_changes_hold(mirror->changes);
        reader->origin.saved = mirror->size;
    }
    (void)pthread_mutex_unlock(&mirror->lock);
    if (note == NULL) return err == TALLY_OK ? mirror_busy(mirror, diag) : err;
    buffer_release(reader->note);
    reader->note = note;
    err = export_checkpoint_parse(buffer_bytes(note), &reader->checkpoint, diag);
    if (reader->tree.size != mirror_reader_size(reader))
        reader->tree = (struct tile_tree){
            .read = read_tile, .context = reader, .size = mirror_reader_size(reader)};
    return err;
}

enum tally_err mirror_reader_open(struct mirror *mirror, struct mirror_reader **ret_reader,
                                  struct tally_diag *diag)
{
    struct mirror_reader *reader = allocated(calloc(1, sizeof *reader));

    reader->scratch = arena_or_stop();
    reader->mirror = mirror;
    reader->origin = (struct replay_origin){.folder = mirror->state,
                                            .alarm.flag = &mirror->damaged,
                                            .hold = hold_replay,
                                            .release = release_replay,
                                            .context = mirror};

    /* Refreshing first avoids a wait for the lock while the saved state opens. */
    enum tally_err err = mirror_reader_refresh(reader, diag);
    if (err == TALLY_OK) {
        (void)pthread_rwlock_rdlock(&mirror->files);
        err = check_generation(reader, diag);
        if (err == TALLY_OK) err = replay_open_reader(&reader->origin, &reader->store, diag);
        (void)pthread_rwlock_unlock(&mirror->files);
    }
    if (err == TALLY_OK)
        *ret_reader = reader;
    else
        mirror_reader_close(reader);
    return err;
}

void mirror_reader_close(struct mirror_reader *reader)
{
    if (reader == NULL) return;
    for (size_t i = 0; i < PAGES; i++) free(reader->pages[i].data);
    store_close(reader->store);
    store_changes_release(reader->origin.changes);
    arena_close(reader->scratch);
    buffer_release(reader->note);
    free(reader);
}

struct mirror *mirror_of(const struct mirror_reader *reader)
{
    return reader->mirror;
}

const struct export_checkpoint *mirror_checkpoint(const struct mirror_reader *reader)
{
    return &reader->checkpoint;
}

uint64_t mirror_reader_size(const struct mirror_reader *reader)
{
    return reader->checkpoint.checkpoint.size;
}

struct merkle_reader mirror_tree(struct mirror_reader *reader, struct tally_diag *diag)
{
    reader->tree.diag = diag;
    return tile_tree_reader(&reader->tree);
}

struct links mirror_links(const struct mirror_reader *reader, struct arena *arena)
{
    return export_chain_read(tile_folder_directory(reader->mirror->folder), arena);
}

/* ---- records --------------------------------------------------------------------------- */

/* Finds the page's hashes, and proves them. The leaves are hashed only if their tile fails. */
static enum tally_err prove_hashes(struct mirror_reader *reader, const struct page *page,
                                   struct leaf_range range, struct tally_hash *ret_hashes,
                                   struct tally_diag *diag)
{
    const struct tally_hash *root = &reader->checkpoint.checkpoint.root;
    struct tally_diag *const tree_diag = reader->tree.diag;
    enum tally_err err = tile_folder_hashes(reader->mirror->folder, 0, range.bundle,
                                            range.width, ret_hashes, NULL);

    reader->tree.diag = diag;
    if (err == TALLY_OK) err = tile_tree_check(&reader->tree, root, range.bundle, ret_hashes);
    if (err != TALLY_OK) {
        hash_leaves(page->leaves, range.width, ret_hashes);
        err = tile_tree_check(&reader->tree, root, range.bundle, ret_hashes);
    }
    reader->tree.diag = tree_diag;
    return err;
}

static enum tally_err load_page(struct mirror_reader *reader, uint64_t bundle,
                                struct page *page, struct tally_diag *diag)
{
    const struct mirror *mirror = reader->mirror;
    const struct leaf_range range = {
        .generation = reader->origin.alarm.value,
        .bundle = bundle,
        .width = tiles_width(TILES_BUNDLE, bundle, mirror_reader_size(reader))};
    struct tally_hash again[TILES_WIDTH];

    free(page->data);
    page->data = NULL;
    page->count = 0;
    page->first = bundle * TILES_WIDTH;
    memset(page->checked, 0, sizeof page->checked);
    enum tally_err err = export_bundle_read(tile_folder_directory(mirror->folder), bundle,
                                            range.width, &page->data, page->leaves, diag);

    if (err != TALLY_OK) return err;
    if (!leaf_cache_get(mirror->leaves, range, page->hashes)) {
        err = prove_hashes(reader, page, range, page->hashes, diag);
        if (err != TALLY_OK) return err;
        leaf_cache_put(mirror->leaves, range, page->hashes);
    } else if (mirror->checks_caches &&
               prove_hashes(reader, page, range, again, NULL) == TALLY_OK) {
        ASSERT(memcmp(again, page->hashes, range.width * sizeof *again) == 0);
    }
    page->count = range.width;
    return TALLY_OK;
}

/* Checks one leaf, and first loads its page unless `loaded`. An error empties the slot. */
static enum tally_err check_leaf(struct mirror_reader *reader, uint64_t index, bool loaded,
                                 struct page *page, struct tally_diag *diag)
{
    const char *directory = tile_folder_directory(reader->mirror->folder);
    const size_t at = index % TILES_WIDTH;
    struct tally_diag why = {"they do not match the checkpoint"};
    struct tally_hash hash;
    const enum tally_err err =
        loaded ? TALLY_OK : load_page(reader, index / TILES_WIDTH, page, &why);

    if (err == TALLY_OK) {
        hash_leaf(page->leaves[at].data, page->leaves[at].size, &hash);
        page->checked[at] = hash_equal(&hash, &page->hashes[at]);
        if (page->checked[at]) return TALLY_OK;
    }
    page->count = 0;
    if (err == TALLY_E_NO_MEMORY) return err;
    if (check_generation(reader, diag) != TALLY_OK) return TALLY_E_STALE;
    tile_folder_suspect(reader->mirror->folder);
    tally_diag_set(diag, "cannot read the records from %" PRIu64 " on in '%.60s': %.100s%s",
                   page->first, directory, why.text,
                   err == TALLY_E_IO
                       ? ""
                       : "; the copy is damaged, and a server repairs it from the nodes");
    return err == TALLY_E_IO ? err : TALLY_E_CORRUPT;
}

/* Returns the slot that has the record's bundle, or else the least recently used one. */
static struct page *find_slot(struct mirror_reader *reader, uint64_t index)
{
    struct page *slot = &reader->pages[0];

    for (size_t i = 0; i < PAGES; i++) {
        struct page *page = &reader->pages[i];

        if (page->count > 0 && page->first / TILES_WIDTH == index / TILES_WIDTH) return page;
        if (page->used < slot->used) slot = page;
    }
    return slot;
}

enum tally_err mirror_record(struct mirror_reader *reader, uint64_t index, struct arena *arena,
                             struct replay_item *ret_item, struct tally_diag *diag)
{
    struct page *page = find_slot(reader, index);

    if (index >= mirror_reader_size(reader))
        return fail(diag, TALLY_E_NOT_FOUND,
                    "there is no record with this index: the log has %" PRIu64 " records",
                    mirror_reader_size(reader));
    page->used = ++reader->readings;
    const bool loaded = index >= page->first && index - page->first < page->count;
    const enum tally_err err = loaded && page->checked[index % TILES_WIDTH]
                                   ? TALLY_OK
                                   : check_leaf(reader, index, loaded, page, diag);

    if (err != TALLY_OK) return err;
    const struct bytes leaf = arena_copy(arena, page->leaves[index % TILES_WIDTH]);

    if (leaf.data == NULL) return TALLY_E_NO_MEMORY;
    return replay_decode_known(leaf, &page->hashes[index % TILES_WIDTH], index, arena, ret_item,
                               diag);
}

/* The item is valid until the reader is used again. */
static enum tally_err peek(struct mirror_reader *reader, uint64_t index,
                           struct replay_item *ret_item, struct tally_diag *diag)
{
    arena_reset(reader->scratch);
    return mirror_record(reader, index, reader->scratch, ret_item, diag);
}

enum tally_err mirror_count_before(struct mirror_reader *reader, uint64_t time_ms,
                                   uint64_t *ret_count, struct tally_diag *diag)
{
    uint64_t low = 0, high = mirror_reader_size(reader);

    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        struct replay_item item;
        const enum tally_err err = peek(reader, middle, &item, diag);

        if (err != TALLY_OK) return err;
        if (item.record.time_ms < time_ms)
            low = middle + 1;
        else
            high = middle;
    }
    *ret_count = low;
    return TALLY_OK;
}

/* ---- indexes --------------------------------------------------------------------------- */

/* The entry of an event is written once. */
enum tally_err mirror_find_event(struct mirror_reader *reader,
                                 const struct tally_hash *event_hash, uint64_t *ret_index,
                                 struct tally_diag *diag)
{
    uint64_t index = 0;
    const enum tally_err err = ledger_read_event_index(reader->store, event_hash, &index, diag);

    if (err != TALLY_OK) return err;
    if (index >= mirror_reader_size(reader)) return TALLY_E_NOT_FOUND;
    *ret_index = index;
    return TALLY_OK;
}

enum tally_err mirror_find(struct mirror_reader *reader, const struct mirror_query *query,
                           struct arena *arena, struct mirror_matches *ret_matches,
                           struct tally_diag *diag)
{
    struct mirror_query bounded = *query;

    if (bounded.to == 0 || bounded.to > mirror_reader_size(reader))
        bounded.to = mirror_reader_size(reader);
    return terms_find(reader->store, &bounded, arena, ret_matches, diag);
}

/* ---- private replays ------------------------------------------------------------------- */

enum tally_err mirror_replay_to(struct mirror_reader *reader, struct ledger_replay *replay,
                                uint64_t size, mirror_visit *visit, void *context,
                                struct tally_diag *diag)
{
    struct region *batch = region_open();
    enum tally_err err = TALLY_OK;

    ASSERT(size <= mirror_reader_size(reader) && !replay_waits(replay));
    for (uint64_t index = replay_size(replay);
         err == TALLY_OK && (index < size || replay_waits(replay)); index++) {
        if (!replay_waits(replay)) region_reset(batch);
        struct replay_item *item = region_alloc(batch, sizeof *item);

        err = mirror_record(reader, index, region_arena(batch), item, diag);
        if (err == TALLY_OK) err = replay_push(replay, item, diag);
        if (err == TALLY_OK && visit != NULL) err = visit(context, item);
    }
    region_close(batch);
    return err;
}

enum tally_err mirror_replay_at(struct mirror_reader *reader, uint64_t size,
                                const struct replay_sink *sink,
                                struct ledger_replay **ret_replay, struct tally_diag *diag)
{
    struct ledger_replay *replay = NULL;
    struct replay_item next;
    enum tally_err err = TALLY_OK;

    ASSERT(size > 0 && size <= mirror_reader_size(reader));
    if (size < mirror_reader_size(reader)) {
        err = peek(reader, size, &next, diag);
        if (err != TALLY_OK) return err;
        if (next.record.kind == RECORD_EVENT) size -= next.record.event.signers[0].batch_index;
    }
    (void)pthread_rwlock_rdlock(&reader->mirror->files);
    err = check_generation(reader, diag);
    if (err == TALLY_OK) err = replay_open_private(&reader->origin, size, &replay, diag);
    (void)pthread_rwlock_unlock(&reader->mirror->files);
    if (err == TALLY_OK) err = mirror_replay_to(reader, replay, size, NULL, NULL, diag);
    if (err != TALLY_OK) {
        replay_close(replay);
        return err;
    }
    if (sink != NULL) replay_set_sink(replay, sink);
    *ret_replay = replay;
    return TALLY_OK;
}
