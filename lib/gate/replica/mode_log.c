/* The log never makes the past look stricter than it was: when it is full, its two oldest
 * changes become one with the earlier time and the more tolerant mode.
 *
 * With a cache, the file modes-HASH mirrors the log, and is absent while the log is empty. Each
 * line has a time in milliseconds, the number of a mode and a manifest root. */
#include "gate/replica/mode_log.h"

#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/observations.h"

enum { LINE_SIZE = 96, FILE_SIZE_MAX = TALLY_REPLICA_CHANGES_MAX * LINE_SIZE };

struct tally_replica_modes {
    char cache[PATH_MAX], path[PATH_MAX]; /* "" without a cache */
    pthread_mutex_t saving;               /* orders the writers of the file; taken first */

    pthread_mutex_t lock; /* guards the rest, and is never held during I/O */
    struct mode_statement now;
    uint64_t numbers;    /* of the newest change */
    uint64_t renewed_ms; /* on the boot clock; 0: never */
    uint64_t start;      /* the number of the change with which the replica began to serve */
    bool serving;
};

/* ---- the list ---- */

static void remove_first(struct mode_statement *list, size_t count)
{
    list->count -= count;
    list->ended_count -= (size_t)min_u64(list->ended_count, count);
    memmove(list->changes, &list->changes[count], list->count * sizeof *list->changes);
}

static void append(struct tally_replica_modes *self, struct mode_change change)
{
    struct mode_statement *list = &self->now;

    if (list->count == TALLY_REPLICA_CHANGES_MAX) {
        struct mode_change *first = &list->changes[0], *second = &list->changes[1];

        second->time_ms = first->time_ms;
        if (first->mode > second->mode) second->mode = first->mode;
        remove_first(list, 1);
    }
    if (list->count > 0) /* the clock may have been set back */
        change.time_ms = max_u64(change.time_ms, list->changes[list->count - 1].time_ms);
    change.number = ++self->numbers;
    list->changes[list->count++] = change;
}

/* ---- the file ---- */

static bool parse_line(const char *line, struct mode_change *ret_change)
{
    char *rest = NULL;

    ret_change->time_ms = strtoull(line, &rest, 10);
    if (ret_change->time_ms == 0 || strlen(rest) != strlen(" 0 ") + 2 * TALLY_HASH_BYTES ||
        rest[1] < '0' + TALLY_ENFORCE || rest[1] > '0' + TALLY_REPORT)
        return false;
    ret_change->mode = (enum tally_enforcement)(rest[1] - '0');
    ret_change->time_ms = min_u64(ret_change->time_ms, clock_wall_ms());
    return bytes_unhex(&rest[3], strlen(&rest[3]), ret_change->root.bytes, TALLY_HASH_BYTES) &&
           !hash_is_zero(&ret_change->root);
}

/* A damaged file must not keep a server from starting, so invalid lines are skipped. */
static void load(struct tally_replica_modes *self)
{
    uint8_t *data = NULL;
    size_t size = 0;
    char *rest = NULL;

    if (file_read(self->path, FILE_SIZE_MAX, &data, &size, NULL) != TALLY_OK) return;
    for (char *line = strtok_r((char *)data, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        struct mode_change change = {.number = 0};

        if (parse_line(line, &change)) append(self, change);
    }
    self->now.ended_count = self->now.count;
    free(data);
}

static enum tally_err save(struct tally_replica_modes *self, struct tally_diag *diag)
{
    char content[FILE_SIZE_MAX] = "";
    struct text text = text_begin(content, sizeof content);
    struct mode_statement list;
    enum tally_err err = TALLY_OK;

    if (self->path[0] == '\0') return TALLY_OK;
    pthread_mutex_lock(&self->saving);
    mode_log_read(self, &list);
    for (size_t i = 0; i < list.count; i++)
        text_put(&text, "%" PRIu64 " %d %s\n", list.changes[i].time_ms,
                 (int)list.changes[i].mode, OUT_HEX(list.changes[i].root.bytes));
    if (list.count == 0) {
        (void)unlink(self->path);
    } else {
        (void)mkdir(self->cache, 0755); /* file_write() reports a failure */
        err = file_write(self->path, text_bytes(content), 0644, diag);
    }
    pthread_mutex_unlock(&self->saving);
    return err;
}

static enum tally_err find_path(struct tally_replica_modes *self,
                                const struct tally_replica_modes_options *options,
                                struct tally_diag *diag)
{
    char both[LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE + 2];
    struct tally_hash hash;

    (void)snprintf(both, sizeof both, "%s %s", text_last_segment(options->endpoint),
                   options->name);
    hash_sha256(both, strlen(both), &hash);
    if (snprintf(self->path, PATH_MAX, "%s/modes-%s", options->cache, OUT_HEX(hash.bytes)) >=
        PATH_MAX)
        return fail(diag, TALLY_E_INVALID, "the path of the cache '%.80s' is too long",
                    options->cache);
    (void)snprintf(self->cache, PATH_MAX, "%s", options->cache);
    return TALLY_OK;
}

/* ---- the gate's side ---- */

enum tally_err tally_replica_modes_open(const struct tally_replica_modes_options *options,
                                        struct tally_replica_modes **ret_modes,
                                        struct tally_diag *diag)
{
    const uint64_t interval_ms =
        options->renew_within_ms == 0 ? TALLY_REPLICA_RENEW_MS : options->renew_within_ms;

    if (options->endpoint == NULL || options->name == NULL)
        return fail(diag, TALLY_E_INVALID, "the replica's endpoint or name is missing");
    if (interval_ms < TALLY_REPLICA_RENEW_MS_MIN || interval_ms > RENEWAL_MAX_MS)
        return fail(diag, TALLY_E_INVALID,
                    "the interval of renewals must be between 1 second and 366 days");
    struct tally_replica_modes *self = calloc(1, sizeof *self);

    if (self == NULL) return TALLY_E_NO_MEMORY;
    const bool has_cache = text_or_null(options->cache) != NULL;
    const enum tally_err err = has_cache ? find_path(self, options, diag) : TALLY_OK;

    if (err != TALLY_OK) {
        free(self);
        return err;
    }
    (void)pthread_mutex_init(&self->saving, NULL);
    (void)pthread_mutex_init(&self->lock, NULL);
    self->now.renew_within_ms = interval_ms;
    if (has_cache) load(self);
    *ret_modes = self;
    return TALLY_OK;
}

void tally_replica_modes_close(struct tally_replica_modes *modes)
{
    if (modes == NULL) return;
    (void)pthread_mutex_destroy(&modes->saving);
    (void)pthread_mutex_destroy(&modes->lock);
    free(modes);
}

/* Returns true if the list has changed. The caller holds the lock. */
static bool note_stop(struct tally_replica_modes *self)
{
    struct mode_statement *list = &self->now;
    /* An unrecorded run under enforce alone says nothing that a reader could miss. */
    const bool is_trivial = list->count == 1 && list->changes[0].number == self->start &&
                            list->changes[0].mode == TALLY_ENFORCE;

    if (is_trivial) list->count = 0;
    list->ended_count = list->count;
    self->serving = false;
    return is_trivial;
}

/* Returns true if the list has changed. The caller holds the lock. */
static bool note_mode(struct tally_replica_modes *self, enum tally_enforcement mode,
                      const struct tally_hash *root)
{
    if (mode == TALLY_FAIL_OPEN && self->path[0] == '\0') mode = TALLY_ENFORCE;
    if (self->serving && mode == self->now.mode) return false;
    append(self, (struct mode_change){.time_ms = clock_wall_ms(), .mode = mode, .root = *root});
    if (!self->serving) self->start = self->numbers;
    self->serving = true;
    self->now.mode = mode;
    return true;
}

enum tally_err tally_replica_modes_note(struct tally_replica_modes *modes,
                                        enum tally_enforcement mode,
                                        const struct tally_hash *root, struct tally_diag *diag)
{
    pthread_mutex_lock(&modes->lock);
    const bool changed = root == NULL ? note_stop(modes) : note_mode(modes, mode, root);

    pthread_mutex_unlock(&modes->lock);
    return changed ? save(modes, diag) : TALLY_OK;
}

uint32_t tally_replica_modes_repeat_ms(const struct tally_replica_modes *modes)
{
    return (uint32_t)min_u64(TALLY_REPLICA_REPEAT_MS, modes->now.renew_within_ms / 4);
}

bool tally_replica_modes_pending(struct tally_replica_modes *modes)
{
    struct mode_statement list;

    mode_log_read(modes, &list);
    return list.count > 0;
}

/* ---- the recorder's side ---- */

void mode_log_read(struct tally_replica_modes *log, struct mode_statement *ret_statement)
{
    /* The next call may come one pause later, and takes time itself. */
    const uint64_t margin_ms = 2 * (uint64_t)tally_replica_modes_repeat_ms(log);

    pthread_mutex_lock(&log->lock);
    *ret_statement = log->now;
    ret_statement->is_due =
        log->renewed_ms == 0 ||
        clock_boot_ms() - log->renewed_ms + margin_ms >= log->now.renew_within_ms;
    pthread_mutex_unlock(&log->lock);
}

void mode_log_settle(struct tally_replica_modes *log, const struct mode_statement *statement,
                     size_t count, bool renewed)
{
    size_t settled = 0;

    pthread_mutex_lock(&log->lock);
    /* The gate may have added or merged changes since the statement was read. */
    while (count > 0 && settled < log->now.count &&
           log->now.changes[settled].number <= statement->changes[count - 1].number)
        settled++;
    remove_first(&log->now, settled);
    if (renewed) log->renewed_ms = clock_boot_ms();
    pthread_mutex_unlock(&log->lock);
    /* A file that stays only makes a successor record these changes again. */
    if (settled > 0) (void)!save(log, NULL);
}
