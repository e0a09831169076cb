/* Each thread takes the largest remaining file and reads it from start to end. A SHA-256
 * computation cannot be split, so the largest files must not start last. */
#include "artifact/manifest_hash.h"

#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/file_pass.h"
#include "artifact/host_hash.h"
#include "artifact/location.h"
#include "artifact/stage.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "crypto/hash.h"

/* ---- claims ------------------------------------------------------------------------------ */

/* The state of checking one file. It belongs to the thread that reads the file. */
struct claim_check {
    struct claim *claim; /* NULL if there is no claim, or it has already failed */
    struct digest *digest;
    uint64_t left;      /* bytes remaining in the current piece */
    size_t at;          /* bytes of the claimed digests matched so far */
    enum tally_err err; /* TALLY_E_NO_MEMORY if a piece could not be compared */
};

static int compare_path(const void *path, const void *claim)
{
    return strcmp(path, ((const struct claim *)claim)->path);
}

static uint64_t piece_size(const struct claim *claim)
{
    return claim->piece_size == 0 ? UINT64_MAX : claim->piece_size;
}

/* Start checking the file at `path`. Returns false if out of memory. `claims` may be NULL. */
static bool claim_begin(const struct claims *claims, const char *path,
                        struct claim_check *ret_check)
{
    struct claim *claim = NULL;

    if (claims != NULL && claims->count > 0)
        claim = bsearch(path, claims->items, claims->count, sizeof *claim, compare_path);
    *ret_check = (struct claim_check){.claim = claim};
    if (claim == NULL) return true;
    ret_check->left = piece_size(claim);
    ret_check->digest = digest_open(claim->kind);
    return ret_check->digest != NULL;
}

/* Compare the digest of the piece that has just been completed. */
static void compare_piece(struct claim_check *check)
{
    const struct bytes claimed = check->claim->digests;
    const size_t size = digest_size(check->claim->kind);
    uint8_t digest[DIGEST_SIZE_MAX];

    check->err = digest_finish(check->digest, digest);
    if (check->err != TALLY_OK) {
        check->claim = NULL;
        return;
    }
    check->left = piece_size(check->claim);
    if (claimed.size - check->at < size || memcmp(claimed.data + check->at, digest, size) != 0)
        check->claim = NULL;
    check->at += size;
}

static void claim_update(struct claim_check *check, const uint8_t *data, size_t size)
{
    while (size > 0 && check->claim != NULL) {
        const size_t part = size < check->left ? size : (size_t)check->left;

        digest_update(check->digest, data, part);
        data += part;
        size -= part;
        check->left -= part;
        if (check->left == 0) compare_piece(check);
    }
}

/* Finish a check; call it after every claim_begin(). If `complete`, the whole file was read,
 * and the claim's `holds` is set. */
static void claim_end(struct claim_check *check, bool complete)
{
    const bool open = complete && check->claim != NULL;

    if (open && (check->claim->piece_size == 0 || check->left < check->claim->piece_size))
        compare_piece(check);
    if (open && check->claim != NULL)
        check->claim->holds = check->at == check->claim->digests.size;
    digest_close(check->digest);
}

/* ---- hashing ----------------------------------------------------------------------------- */

enum { THREADS_PAY_SIZE = 2 * 1024 * 1024 }; /* below this, threads cost more than they save */

const struct host_hasher *host_hasher;

struct hashing {
    const struct manifest_hash *how;
    struct tally_manifest_file *files;
    size_t count;
    const struct manifest_reader *reader; /* has `read`; NULL: there is no second reader */
    struct tally_manifest_file **order;   /* biggest first */
    bool threaded;
    unsigned processors;
    pthread_mutex_t lock; /* guards the fields below */
    pthread_cond_t changed;
    size_t next; /* in `order` */
    unsigned running;
    unsigned reserved; /* processors for the second threads of passes */
    uint64_t done;     /* bytes */
    size_t failed;     /* the first file that failed; `count`: none */
    enum tally_err err;
    struct tally_diag *diag; /* of that file */
};

static int compare_sizes(const void *a, const void *b)
{
    const struct tally_manifest_file *const *x = a, *const *y = b;

    if ((*x)->size != (*y)->size) return (*x)->size > (*y)->size ? -1 : 1;
    return *x < *y ? -1 : *x > *y;
}

static void add_done(struct hashing *hashing, uint64_t size)
{
    const struct manifest_hash *how = hashing->how;

    pthread_mutex_lock(&hashing->lock);
    hashing->done += size;
    pthread_cond_signal(&hashing->changed);
    pthread_mutex_unlock(&hashing->lock);
    if (!hashing->threaded && how->progress != NULL)
        how->progress(how->context, hashing->done, how->size);
}

static bool same_file(const struct stat *a, const struct stat *b)
{
    return a->st_size == b->st_size && a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
           a->st_mtim.tv_nsec == b->st_mtim.tv_nsec && a->st_ino == b->st_ino;
}

static struct staged_file *stage_file(struct hashing *hashing, const char *path, mode_t mode)
{
    const struct manifest_reader *reader = hashing->how->reader;

    if (reader == NULL || reader->stage == NULL) return NULL;
    pthread_mutex_lock(&hashing->lock);
    struct staged_file *file =
        reader->stage->add(reader->stage, path, mode, hashing->how->size);

    pthread_mutex_unlock(&hashing->lock);
    return file;
}

/* What the blocks of one file are given to. */
struct content {
    struct hashing *hashing;
    struct claim_check *check;
    struct staged_file *staged; /* or NULL */
    struct hash_state state;
    uint64_t size;
    bool has_processor;
};

static void consume_block(void *context, struct bytes block)
{
    struct content *content = context;

    hash_update(&content->state, block.data, block.size);
    claim_update(content->check, block.data, block.size);
    if (content->staged != NULL)
        content->hashing->how->reader->stage->write(content->staged, block);
}

static void count_block(void *context, uint64_t size)
{
    struct content *content = context;

    content->size += size;
    add_done(content->hashing, size);
}

static bool reserve_processor(void *context)
{
    struct content *content = context;
    struct hashing *hashing = content->hashing;

    pthread_mutex_lock(&hashing->lock);
    content->has_processor = hashing->running + hashing->reserved < hashing->processors;
    if (content->has_processor) hashing->reserved++;
    pthread_mutex_unlock(&hashing->lock);
    return content->has_processor;
}

static void release_processor(struct hashing *hashing)
{
    pthread_mutex_lock(&hashing->lock);
    hashing->reserved--;
    pthread_mutex_unlock(&hashing->lock);
}

/* One open file, and the outcome of reading it. */
struct reading {
    struct tally_manifest_file *file;
    int fd;
    struct stat status;
    uint8_t *buffer;
    const struct manifest_reader *reader; /* NULL: there is none, or it has finished */
    enum tally_err reader_err;
    int error; /* an errno value, or 0 */
};

static void run_pass(struct reading *reading, const struct pass_sink *sink)
{
    const struct manifest_reader *reader = reading->reader;
    struct file_pass pass = {.fd = reading->fd,
                             .size = (uint64_t)reading->status.st_size,
                             .buffer = reading->buffer,
                             .sink = sink};

    if (reader != NULL)
        reading->reader_err = reader->read(reader->context, reading->file->path, &pass);
    reading->reader = NULL;
    const int error = file_pass_finish(&pass);

    if (error != 0) reading->error = error;
}

static void hash_content(struct hashing *hashing, struct reading *reading,
                         struct claim_check *check)
{
    struct tally_manifest_file *file = reading->file;
    struct content content = {.hashing = hashing,
                              .check = check,
                              .staged =
                                  stage_file(hashing, file->path, reading->status.st_mode)};
    const struct pass_sink sink = {consume_block, count_block, reserve_processor, &content};

    hash_begin(&content.state);
    run_pass(reading, &sink);
    if (content.has_processor) release_processor(hashing);
    if (reading->error != 0) return;
    file->size = content.size;
    hash_finish(&content.state, &file->digest);
    if (content.staged != NULL) content.staged->digest = file->digest;
}

/* Selects the file at the host, and returns whether the host hashes it. A stage and a claim
 * need its bytes here. */
static bool start_at_host(const struct manifest_hash *how, const char *path, uint64_t size)
{
    const struct manifest_reader *reader = how->reader;

    if (host_hasher == NULL) return false;
    host_hasher->select(how->directory, path);
    if (reader != NULL && (reader->stage != NULL || reader->claims != NULL)) return false;
    return host_hasher->start(0, size);
}

/* If the host takes the file, the second reader has a pass of its own meanwhile. */
static enum host_hashed hash_at_host(struct hashing *hashing, struct reading *reading)
{
    struct tally_manifest_file *file = reading->file;
    const uint64_t size = (uint64_t)reading->status.st_size;

    if (!start_at_host(hashing->how, file->path, size)) return HOST_DECLINED;
    run_pass(reading, NULL);
    const enum host_hashed hashed = host_hasher->finish(0, size, &file->digest);

    file->size = size;
    if (hashed == HOST_HASHED) add_done(hashing, file->size);
    return hashed;
}

static enum tally_err hash_open_file(struct hashing *hashing, struct reading *reading,
                                     struct claim_check *check, struct tally_diag *why)
{
    const struct stat *before = &reading->status;
    struct stat after;

    if (fstat(reading->fd, &reading->status) != 0)
        return fail(why, TALLY_E_IO, "%s", strerror(errno));
    if (!S_ISREG(before->st_mode)) return fail(why, TALLY_E_INVALID, "not a regular file");
    const enum host_hashed hashed = hash_at_host(hashing, reading);

    if (hashed == HOST_DECLINED) hash_content(hashing, reading, check);
    if (reading->error != 0) return fail(why, TALLY_E_IO, "%s", strerror(reading->error));
    if (fstat(reading->fd, &after) != 0) return fail(why, TALLY_E_IO, "%s", strerror(errno));
    if (!same_file(before, &after) || reading->file->size != (uint64_t)before->st_size ||
        hashed == HOST_FILE_CHANGED)
        return fail(why, TALLY_E_MISMATCH,
                    "the file changed while it was being read; try again");
    if (reading->reader_err == TALLY_OK) return TALLY_OK;
    return fail(why, reading->reader_err, "%s",
                reading->reader_err == TALLY_E_IO ? "cannot read the file"
                                                  : "not enough memory to read the file");
}

/* Keep the failure of the first file in the list, so that the error does not depend on thread
 * timing. */
static void note_failure(struct hashing *hashing, size_t index, enum tally_err err,
                         const char *why)
{
    pthread_mutex_lock(&hashing->lock);
    if (index < hashing->failed) {
        hashing->failed = index;
        hashing->err = err;
        tally_diag_set(hashing->diag, "%s/%s: %s", hashing->how->directory,
                       hashing->files[index].path, why);
    }
    pthread_mutex_unlock(&hashing->lock);
}

static void hash_one(struct hashing *hashing, size_t index, uint8_t *buffer)
{
    struct tally_manifest_file *file = &hashing->files[index];
    const int fd = location_open(hashing->how->root, hashing->how->directory, file->path);
    enum tally_err err = TALLY_E_NO_MEMORY;
    struct tally_diag why = {"not enough memory to compare the file's digests"};
    const struct manifest_reader *reader = hashing->how->reader;
    struct reading reading = {.file = file, .fd = fd, .reader = hashing->reader};
    struct claim_check check;

    reading.buffer = buffer;
    if (fd < 0) {
        note_failure(hashing, index, TALLY_E_IO, strerror(errno));
        return;
    }
    if (claim_begin(reader == NULL ? NULL : reader->claims, file->path, &check))
        err = hash_open_file(hashing, &reading, &check, &why);
    claim_end(&check, err == TALLY_OK);
    if (err == TALLY_OK) err = check.err;
    if (err != TALLY_OK) note_failure(hashing, index, err, why.text);
    close(fd);
}

/* Return the next file, or `count`. Files after a failed one are skipped, because they cannot
 * change the result. */
static size_t take_next(struct hashing *hashing)
{
    size_t index = hashing->count;

    pthread_mutex_lock(&hashing->lock);
    while (hashing->next < hashing->count && index == hashing->count) {
        const size_t candidate = (size_t)(hashing->order[hashing->next++] - hashing->files);

        if (candidate < hashing->failed) index = candidate;
    }
    pthread_mutex_unlock(&hashing->lock);
    return index;
}

static void *work(void *context)
{
    struct hashing *hashing = context;
    uint8_t *buffer = malloc(PASS_BUFFER_SIZE);

    if (buffer == NULL)
        note_failure(hashing, 0, TALLY_E_NO_MEMORY, "not enough memory to read the file");
    for (size_t index; buffer != NULL && (index = take_next(hashing)) < hashing->count;)
        hash_one(hashing, index, buffer);
    free(buffer);
    pthread_mutex_lock(&hashing->lock);
    hashing->running--;
    pthread_cond_signal(&hashing->changed);
    pthread_mutex_unlock(&hashing->lock);
    return NULL;
}

/* Report progress until the last thread has finished. */
static void report_progress(struct hashing *hashing)
{
    const struct manifest_hash *how = hashing->how;
    uint64_t reported = 0;

    pthread_mutex_lock(&hashing->lock);
    while (hashing->running > 0 || hashing->done != reported) {
        if (hashing->done == reported) {
            pthread_cond_wait(&hashing->changed, &hashing->lock);
            continue;
        }
        reported = hashing->done;
        pthread_mutex_unlock(&hashing->lock);
        if (how->progress != NULL) how->progress(how->context, reported, how->size);
        pthread_mutex_lock(&hashing->lock);
    }
    pthread_mutex_unlock(&hashing->lock);
}

/* The calling thread does the work if `count` is 1, or if no thread can be started. */
static void work_on_threads(struct hashing *hashing, unsigned count)
{
    pthread_t threads[MANIFEST_THREADS_MAX];
    unsigned started = 0;

    ASSERT(count <= MANIFEST_THREADS_MAX);
    pthread_mutex_lock(&hashing->lock); /* the threads wait until they are counted */
    while (count > 1 && started < count &&
           pthread_create(&threads[started], NULL, work, hashing) == 0)
        started++;
    hashing->threaded = started > 0;
    hashing->running = started > 0 ? started : 1;
    pthread_mutex_unlock(&hashing->lock);
    if (started > 0)
        report_progress(hashing);
    else
        (void)work(hashing);
    for (unsigned i = 0; i < started; i++) pthread_join(threads[i], NULL);
}

static unsigned count_processors(void)
{
    cpu_set_t set;

    if (sched_getaffinity(0, sizeof set, &set) != 0) return MANIFEST_THREADS_MAX;
    return (unsigned)CPU_COUNT(&set);
}

/* By default there is one thread per processor, unless there is little to read. */
static unsigned threads_for(const struct hashing *hashing)
{
    const struct manifest_hash *how = hashing->how;
    const unsigned most = (unsigned)min_u64(hashing->count, MANIFEST_THREADS_MAX);

    if (how->threads > 0) return (unsigned)min_u64(most, how->threads);
    if (how->size < THREADS_PAY_SIZE) return 1;
    return (unsigned)min_u64(most, hashing->processors);
}

enum tally_err manifest_hash(const struct manifest_hash *how, struct tally_manifest_file *files,
                             size_t count, struct tally_diag *diag)
{
    struct hashing hashing = {
        .how = how, .files = files, .count = count, .failed = count, .diag = diag};
    const struct manifest_reader *reader = how->reader;
    struct tally_manifest_file **order = malloc(count * sizeof *order);

    ASSERT(count > 0);
    if (order == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) order[i] = &files[i];
    qsort(order, count, sizeof *order, compare_sizes);
    hashing.order = order;
    hashing.processors = count_processors();
    if (reader != NULL && reader->begin != NULL)
        reader = reader->begin(reader->context, how, files, count);
    if (reader != NULL && reader->read != NULL) hashing.reader = reader;
    for (size_t i = 0; i < count; i++) (void)start_at_host(how, order[i]->path, order[i]->size);
    pthread_mutex_init(&hashing.lock, NULL);
    pthread_cond_init(&hashing.changed, NULL);
    work_on_threads(&hashing, threads_for(&hashing));
    pthread_cond_destroy(&hashing.changed);
    pthread_mutex_destroy(&hashing.lock);
    free(order);
    return hashing.err;
}
