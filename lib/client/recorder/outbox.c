/* Implements the outbox file.
 *
 * Each batch costs one fdatasync, which makes its frame, the header and all earlier writes
 * durable. The header field `sure` is the offset up to which an earlier sync had made the file
 * durable. A bad frame below that offset is corruption; one above it was truncated by a crash.
 *
 * The header is one sector. If it is torn nevertheless, every batch in the file is sent again.
 *
 * A file that never becomes empty is compacted when it is full and at least half of it has been
 * recorded. */
#include "client/recorder/outbox.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/file.h"
#include "base/os/own_file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum {
    HEAD_SIZE = 512,
    TEXT_SIZE = 256,  /* the header's readable text, which identifies the file */
    CHECK_SIZE = 8,   /* of a SHA-256 */
    FRAME_BEGIN = 13, /* size, time, loose */
    FRAME_EXTRA = FRAME_BEGIN + CHECK_SIZE,
    NOTE_BEGIN = 5,            /* a zero byte and the size */
    PATH_SIZE = PATH_MAX + 16, /* with an ending */
};

/* The decoded header. */
struct head {
    struct tally_hash ledger_id;
    uint64_t first, sure; /* file offsets: the oldest pending frame; the synced prefix */
    struct outbox_seen seen;
};

struct outbox {
    int fd;
    struct head head;
    uint64_t end, size_max;
    char path[PATH_MAX];
};

static enum tally_err fail_at(const char *path, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "%s: %s", path, strerror(errno));
}

/* Returns the first CHECK_SIZE bytes of the SHA-256 as a big-endian number. */
static uint64_t checksum_of(const void *data, size_t size)
{
    struct tally_hash hash;
    struct bytes_reader reader = {.data = hash.bytes, .size = CHECK_SIZE};

    hash_sha256(data, size, &hash);
    return bytes_get_u64(&reader);
}

/* Returns the value of the size field of a batch's frame. */
static size_t content_size(const struct outbox_batch *batch)
{
    return (batch->note.size > 0 ? NOTE_BEGIN + batch->note.size : 0) + batch->bytes.size;
}

size_t outbox_stem_size(const char *path)
{
    return strlen(path) - (text_ends(path, OUTBOX_REFUSED) ? strlen(OUTBOX_REFUSED) : 0);
}

/* ---- the head -------------------------------------------------------------------------- */

static void head_encode(const struct head *head, uint8_t to[HEAD_SIZE])
{
    struct bytes_writer writer = bytes_writer(to + TEXT_SIZE, HEAD_SIZE - TEXT_SIZE);

    memset(to, 0, HEAD_SIZE);
    (void)snprintf((char *)to, TEXT_SIZE, "tally outbox 1\n%s\n",
                   OUT_HEX(head->ledger_id.bytes));
    bytes_put_u64(&writer, head->first);
    bytes_put_u64(&writer, head->sure);
    bytes_put_u64(&writer, head->seen.size);
    bytes_put(&writer, head->seen.root.bytes, TALLY_HASH_BYTES);
    bytes_put_u64(&writer, checksum_of(writer.data, writer.at));
}

static bool head_decode(const uint8_t from[HEAD_SIZE], struct head *ret_head)
{
    static const char begin[] = "tally outbox 1\n";
    const char *hex = (const char *)from + sizeof begin - 1;
    struct bytes_reader reader = bytes_reader(from + TEXT_SIZE, HEAD_SIZE - TEXT_SIZE);

    *ret_head = (struct head){.first = HEAD_SIZE, .sure = HEAD_SIZE};
    if (memcmp(from, begin, sizeof begin - 1) != 0 ||
        !bytes_unhex(hex, 2 * TALLY_HASH_BYTES, ret_head->ledger_id.bytes, TALLY_HASH_BYTES))
        return false;
    const uint64_t first = bytes_get_u64(&reader), sure = bytes_get_u64(&reader);
    struct outbox_seen seen = {.size = bytes_get_u64(&reader)};
    bytes_get_copy(&reader, seen.root.bytes, TALLY_HASH_BYTES);
    const uint64_t checksum = checksum_of(reader.data, reader.at);

    /* After a torn header, every batch is sent again. */
    if (bytes_get_u64(&reader) == checksum && first >= HEAD_SIZE)
        *ret_head = (struct head){ret_head->ledger_id, first, sure, seen};
    return true;
}

/* ---- reading --------------------------------------------------------------------------- */

/* Returns whether the file still has this header. If not, the process that uses the file has
 * advanced in the meantime. */
static bool is_still(int fd, const struct head *head)
{
    uint8_t bytes[HEAD_SIZE];
    struct head now;

    return file_read_at(fd, bytes, sizeof bytes, 0) && head_decode(bytes, &now) &&
           now.first == head->first && now.sure == head->sure;
}

/* Separates the note from a frame's content, if it has one. */
static void split_note(struct outbox_batch *batch)
{
    struct bytes_reader reader = bytes_reader(batch->bytes.data, batch->bytes.size);

    batch->note = (struct bytes){0};
    if (batch->bytes.size <= NOTE_BEGIN || bytes_get_u8(&reader) != 0) return;
    const size_t size = bytes_get_u32(&reader), rest = batch->bytes.size - NOTE_BEGIN;

    if (size == 0 || size >= rest) return;
    batch->note = bytes_of(batch->bytes.data + NOTE_BEGIN, size);
    batch->bytes = bytes_of(batch->note.data + size, rest - size);
}

/* Reads the frame at an offset into `frame`. Returns false unless it is whole and intact. */
static bool read_frame(int fd, uint64_t at, uint8_t *frame, struct outbox_batch *ret_batch)
{
    if (!file_read_at(fd, frame, FRAME_BEGIN, at)) return false;
    struct bytes_reader reader = bytes_reader(frame, FRAME_EXTRA + LIMIT_REQUEST_SIZE);
    const uint32_t size = bytes_get_u32(&reader);

    ret_batch->time_ms = bytes_get_u64(&reader);
    ret_batch->loose = bytes_get_u8(&reader) != 0;
    ret_batch->bytes = bytes_of(bytes_get(&reader, size), size);
    return size > 0 && size <= LIMIT_REQUEST_SIZE &&
           file_read_at(fd, frame + FRAME_BEGIN, size + CHECK_SIZE, at + FRAME_BEGIN) &&
           bytes_get_u64(&reader) == checksum_of(frame, FRAME_BEGIN + size);
}

/* Visits the frames from `head->first` on. *ret_end is the offset after the last valid one. */
static enum tally_err read_frames(int fd, const char *path, const struct head *head,
                                  uint64_t file_size, outbox_visit *visit, void *context,
                                  uint64_t *ret_end, struct tally_diag *diag)
{
    uint8_t *frame = malloc(FRAME_EXTRA + LIMIT_REQUEST_SIZE);
    uint64_t at = head->first;
    enum tally_err err = frame == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    while (err == TALLY_OK && at < file_size) {
        struct outbox_batch batch;
        const bool good = read_frame(fd, at, frame, &batch);

        if (!good && at < head->sure && is_still(fd, head))
            err = fail(diag, TALLY_E_CORRUPT,
                       "outbox '%.120s' is damaged at byte %llu; rename the file to start "
                       "a new outbox, and keep the damaged one",
                       path, (unsigned long long)at);
        if (!good) break; /* truncated by a crash, and never acknowledged */
        at += FRAME_EXTRA + batch.bytes.size;
        split_note(&batch);
        if (visit != NULL) err = visit(context, &batch);
    }
    free(frame);
    *ret_end = at;
    return err;
}

/* Reads the header and the size of an open file. */
static enum tally_err read_head(int fd, const char *path, struct head *ret_head,
                                uint64_t *ret_size, struct tally_diag *diag)
{
    uint8_t bytes[HEAD_SIZE];
    struct stat status;

    if (fstat(fd, &status) != 0) return fail_at(path, diag);
    *ret_size = (uint64_t)status.st_size;
    if (!S_ISREG(status.st_mode) || !file_read_at(fd, bytes, sizeof bytes, 0) ||
        !head_decode(bytes, ret_head))
        return fail(diag, TALLY_E_MALFORMED, "%s: the file is not a Tally outbox", path);
    if (ret_head->first >= *ret_size) ret_head->first = ret_head->sure = HEAD_SIZE;
    return TALLY_OK;
}

enum tally_err outbox_read(const char *path, struct tally_hash *ret_ledger_id,
                           struct outbox_seen *ret_seen, outbox_visit *visit, void *context,
                           struct tally_diag *diag)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC), error = errno;
    uint64_t size = 0, end = 0;
    struct head head;

    if (fd < 0)
        return fail(diag, error == ENOENT ? TALLY_E_NOT_FOUND : TALLY_E_IO, "%s: %s", path,
                    strerror(error));
    enum tally_err err = read_head(fd, path, &head, &size, diag);
    if (err == TALLY_OK) err = read_frames(fd, path, &head, size, visit, context, &end, diag);
    if (err == TALLY_OK && ret_ledger_id != NULL) *ret_ledger_id = head.ledger_id;
    if (err == TALLY_OK && ret_seen != NULL) *ret_seen = head.seen;
    (void)close(fd);
    return err;
}

/* ---- writing --------------------------------------------------------------------------- */

static bool write_at(int fd, const uint8_t *data, size_t size, uint64_t at)
{
    return lseek(fd, (off_t)at, SEEK_SET) >= 0 && file_write_on(fd, bytes_of(data, size));
}

static bool write_head(int fd, const struct head *head)
{
    uint8_t bytes[HEAD_SIZE];

    head_encode(head, bytes);
    return write_at(fd, bytes, sizeof bytes, 0);
}

/* Opens and locks the file that currently has this name. */
static enum tally_err open_locked(const char *path, int *ret_fd, struct tally_diag *diag)
{
    for (;;) {
        const int fd = own_file_open(path, O_RDWR | O_CREAT, 0600);
        struct stat own, named;

        if (fd < 0) return fail_at(path, diag);
        if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
            const bool held = errno == EWOULDBLOCK;

            own_file_close(fd);
            return fail(
                diag, held ? TALLY_E_BUSY : TALLY_E_IO, "%s: %s", path,
                held ? "another process is using this outbox; give each process its own file"
                     : "this file system cannot lock the outbox; put it on a local disk");
        }
        if (fstat(fd, &own) == 0 && stat(path, &named) == 0 && own.st_ino == named.st_ino &&
            own.st_dev == named.st_dev) {
            *ret_fd = fd;
            return TALLY_OK;
        }
        own_file_close(fd); /* its previous user has replaced the file in the meantime */
    }
}

static enum tally_err init_if_empty(struct outbox *outbox, const struct tally_hash *ledger_id,
                                    struct tally_diag *diag)
{
    struct stat status;

    if (fstat(outbox->fd, &status) != 0 || status.st_size > 0) return TALLY_OK;
    outbox->head =
        (struct head){.ledger_id = *ledger_id, .first = HEAD_SIZE, .sure = HEAD_SIZE};
    if (!write_head(outbox->fd, &outbox->head) || fsync(outbox->fd) != 0)
        return fail_at(outbox->path, diag);
    return file_sync_directory(outbox->path, diag);
}

enum tally_err outbox_open(const char *path, const struct tally_hash *ledger_id,
                           uint64_t size_max, struct outbox **ret_outbox,
                           struct tally_diag *diag)
{
    struct outbox *outbox = calloc(1, sizeof *outbox);
    uint64_t size = 0;

    if (outbox == NULL) return TALLY_E_NO_MEMORY;
    outbox->fd = -1;
    outbox->size_max = size_max;
    enum tally_err err = open_locked(path, &outbox->fd, diag);
    /* Resolve the path, so that symbolic links and a later chdir() do not affect it. */
    if (err == TALLY_OK && realpath(path, outbox->path) == NULL) err = fail_at(path, diag);
    if (err == TALLY_OK) err = init_if_empty(outbox, ledger_id, diag);
    if (err == TALLY_OK) err = read_head(outbox->fd, path, &outbox->head, &size, diag);
    if (err == TALLY_OK && !hash_equal(&outbox->head.ledger_id, ledger_id))
        err = fail(diag, TALLY_E_WRONG_LEDGER, "%s: this outbox belongs to a different ledger",
                   path);
    if (err == TALLY_OK)
        err =
            read_frames(outbox->fd, path, &outbox->head, size, NULL, NULL, &outbox->end, diag);
    if (err == TALLY_OK && outbox->end < size && ftruncate(outbox->fd, (off_t)outbox->end) != 0)
        err = fail_at(path, diag);
    if (err != TALLY_OK) {
        outbox_close(outbox);
        return err;
    }
    *ret_outbox = outbox;
    return TALLY_OK;
}

void outbox_close(struct outbox *outbox)
{
    if (outbox == NULL) return;
    own_file_close(outbox->fd);
    free(outbox);
}

uint64_t outbox_waiting(const struct outbox *outbox)
{
    return outbox->end - outbox->head.first;
}

/* Copies the pending frames to the start of another file. */
static bool copy_waiting(const struct outbox *outbox, int to)
{
    uint8_t *part = malloc(LIMIT_REQUEST_SIZE);
    bool good = part != NULL;

    for (uint64_t at = outbox->head.first; good && at < outbox->end;) {
        const size_t size = (size_t)min_u64(outbox->end - at, LIMIT_REQUEST_SIZE);

        good = file_read_at(outbox->fd, part, size, at) &&
               write_at(to, part, size, HEAD_SIZE + at - outbox->head.first);
        at += size;
    }
    free(part);
    return good;
}

/* Rewrites the file without the batches that are recorded. An error leaves it unchanged. */
static enum tally_err compact(struct outbox *outbox, struct tally_diag *diag)
{
    char path[PATH_SIZE];
    struct head head = outbox->head;

    (void)snprintf(path, sizeof path, "%s.new", outbox->path);
    const int fd = own_file_open(path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    head.first = HEAD_SIZE;
    head.sure = HEAD_SIZE + outbox_waiting(outbox);
    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) != 0 || !write_head(fd, &head) ||
        !copy_waiting(outbox, fd) || fsync(fd) != 0 || rename(path, outbox->path) != 0) {
        const enum tally_err err = fail_at(path, diag);

        own_file_close(fd);
        (void)unlink(path);
        return err;
    }
    own_file_close(outbox->fd);
    outbox->fd = fd;
    outbox->head = head;
    outbox->end = head.sure;
    return file_sync_directory(outbox->path, diag);
}

/* Ensures that a frame of `size` bytes fits, compacting the file if necessary. */
static enum tally_err make_space(struct outbox *outbox, uint64_t size, struct tally_diag *diag)
{
    const uint64_t done = outbox->head.first - HEAD_SIZE;

    if (outbox_waiting(outbox) == 0 || outbox->end + size <= outbox->size_max) return TALLY_OK;
    if (done >= outbox_waiting(outbox) && outbox->end + size - done <= outbox->size_max)
        return compact(outbox, diag);
    return fail(diag, TALLY_E_BUSY,
                "outbox '%.140s' is full: %llu bytes of events are waiting to be recorded",
                outbox->path, (unsigned long long)outbox_waiting(outbox));
}

enum tally_err outbox_add(struct outbox *outbox, const struct outbox_batch *batch,
                          struct tally_diag *diag)
{
    const size_t size = FRAME_EXTRA + content_size(batch);

    if (content_size(batch) > LIMIT_REQUEST_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE,
                    "the event and its list of files are too large for an outbox");
    enum tally_err err = make_space(outbox, size, diag);
    uint8_t *frame = err == TALLY_OK ? malloc(size) : NULL;
    struct bytes_writer writer = bytes_writer(frame, size);

    if (err != TALLY_OK) return err;
    if (frame == NULL) return TALLY_E_NO_MEMORY;
    bytes_put_u32(&writer, (uint32_t)content_size(batch));
    bytes_put_u64(&writer, batch->time_ms);
    bytes_put_u8(&writer, batch->loose ? 1 : 0);
    if (batch->note.size > 0) {
        bytes_put_u8(&writer, 0);
        bytes_put_u32(&writer, (uint32_t)batch->note.size);
        bytes_put(&writer, batch->note.data, batch->note.size);
    }
    bytes_put(&writer, batch->bytes.data, batch->bytes.size);
    bytes_put_u64(&writer, checksum_of(frame, writer.at));
    outbox->head.sure = outbox->end;
    if (!write_at(outbox->fd, frame, size, outbox->end) ||
        !write_head(outbox->fd, &outbox->head) || fdatasync(outbox->fd) != 0) {
        err = fail_at(outbox->path, diag);
        (void)!ftruncate(outbox->fd, (off_t)outbox->end);
    } else {
        outbox->end += size;
    }
    free(frame);
    return err;
}

void outbox_done(struct outbox *outbox, uint32_t count, const struct outbox_seen *seen)
{
    uint8_t size[4];

    outbox->head.seen = *seen;
    for (uint32_t i = 0; i < count; i++) {
        struct bytes_reader reader = bytes_reader(size, sizeof size);

        ASSERT(outbox->head.first < outbox->end);
        if (!file_read_at(outbox->fd, size, sizeof size, outbox->head.first)) break;
        outbox->head.first += FRAME_EXTRA + bytes_get_u32(&reader);
    }
    if (outbox->head.first >= outbox->end)
        outbox->head.first = outbox->head.sure = outbox->end = HEAD_SIZE;
    /* The write is not synced and may fail; at worst, a batch is sent again. */
    (void)write_head(outbox->fd, &outbox->head);
    if (outbox->end == HEAD_SIZE) (void)!ftruncate(outbox->fd, HEAD_SIZE);
}

enum tally_err outbox_refuse(struct outbox *outbox, const struct outbox_batch *batch,
                             struct tally_diag *diag)
{
    struct outbox *refused = NULL;
    char path[PATH_SIZE];

    if (text_ends(outbox->path, OUTBOX_REFUSED)) return outbox_add(outbox, batch, diag);
    (void)snprintf(path, sizeof path, "%s" OUTBOX_REFUSED, outbox->path);
    enum tally_err err = outbox_open(path, &outbox->head.ledger_id, UINT64_MAX, &refused, diag);
    if (err == TALLY_OK) err = outbox_add(refused, batch, diag);
    outbox_close(refused);
    return err;
}

struct sorting {
    struct outbox *outbox;
    outbox_select *selects;
    void *context;
    uint32_t count;
    struct tally_diag *diag;
};

static enum tally_err sort_batch(void *context, const struct outbox_batch *batch)
{
    struct sorting *sorting = context;

    sorting->count++;
    return sorting->selects(sorting->context, batch)
               ? outbox_refuse(sorting->outbox, batch, sorting->diag)
               : outbox_add(sorting->outbox, batch, sorting->diag);
}

/* Every batch is appended to one of the files before the originals are removed. */
enum tally_err outbox_refuse_some(struct outbox *outbox, outbox_select *selects, void *context,
                                  struct tally_diag *diag)
{
    struct sorting sorting = {outbox, selects, context, 0, diag};
    const struct head head = outbox->head;
    uint64_t end = 0;

    outbox->size_max = UINT64_MAX; /* a compaction would move the frames that are being read */
    const enum tally_err err = read_frames(outbox->fd, outbox->path, &head, outbox->end,
                                           sort_batch, &sorting, &end, diag);

    if (err != TALLY_OK) return err;
    outbox_done(outbox, sorting.count, &head.seen);
    return write_head(outbox->fd, &outbox->head) && fdatasync(outbox->fd) == 0
               ? TALLY_OK
               : fail_at(outbox->path, diag);
}

enum tally_err outbox_forget(struct outbox *outbox, struct tally_diag *diag)
{
    outbox->head.seen = (struct outbox_seen){0};
    return write_head(outbox->fd, &outbox->head) && fdatasync(outbox->fd) == 0
               ? TALLY_OK
               : fail_at(outbox->path, diag);
}
