/* Implements struct tally_switch, which follows an enforcement file.
 *
 * A fleet may share the file on a network file system, which can hang in the very outage that
 * the file is for. Each reading therefore has a thread of its own, so that a gate can still act
 * on a no. No thread runs between readings, so a forked child may use the switch. */
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/enforcement.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "gate/enforcement/schedule.h"
#include "gate/enforcement/writable.h"
#include "wire/http/server_address.h"

enum {
    FRESH_MS = 500,      /* between two readings */
    WAIT_MS = 1000,      /* for a reading, before callers go on with the last one */
    HUNG_MS = 10 * 1000, /* before a reading counts as failed */
    /* A shell or an editor empties or removes a file before it writes the new content. */
    RETRIES = 10,
    RETRY_MS = 50,
};

struct tally_switch {
    enum tally_enforcement start;
    bool has_cache;
    bool through_server; /* fail-open then counts as enforce */
    char path[PATH_MAX]; /* absolute, or "" */

    pthread_mutex_t lock; /* guards the rest, and is never held during I/O */
    pthread_cond_t finished;
    struct schedule schedule;
    enum tally_err err; /* of the last reading */
    struct tally_diag why;
    pid_t reader;           /* the process in which a reading is in progress, or 0 */
    uint64_t began_ms;      /* of the last reading, or 0 */
    bool closed;            /* the reading thread must free the switch */
    struct tally_diag told; /* the last note */
};

static void switch_free(struct tally_switch *self)
{
    (void)pthread_cond_destroy(&self->finished);
    (void)pthread_mutex_destroy(&self->lock);
    free(self);
}

/* ---- reading ---- */

/* The caller holds the lock. */
static void lose_file(struct tally_switch *self, enum tally_err err, const char *why)
{
    if (err == TALLY_E_NOT_FOUND)
        schedule_lose(&self->schedule, self->start, clock_wall_ms());
    else
        schedule_fault(&self->schedule, self->start, clock_wall_ms());
    self->err = err;
    tally_diag_set(&self->why, "%s", why);
}

/* Could a write in progress explain the change, which would cost the gate its mode? The repair
 * of an invalid file empties or removes it too. */
static bool has_worsened(enum tally_err before, enum tally_err now)
{
    if (now == TALLY_E_NOT_FOUND) return before != TALLY_E_NOT_FOUND;
    return now != TALLY_OK && before == TALLY_OK;
}

/* Returns false if the file deserves another attempt. */
static bool read_once(struct tally_switch *self, bool may_retry)
{
    struct tally_diag why = {""};
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(self->path, SCHEDULE_SIZE_MAX, &data, &size, &why);

    pthread_mutex_lock(&self->lock);
    if (err == TALLY_OK)
        err = schedule_read(&self->schedule, self->start, bytes_of(data, size), &why);
    const bool retries = may_retry && has_worsened(self->err, err);

    if (err == TALLY_OK)
        self->err = TALLY_OK;
    else if (!retries)
        lose_file(self, err, why.text);
    pthread_mutex_unlock(&self->lock);
    free(data);
    return !retries;
}

static void *read_file(void *context)
{
    struct tally_switch *self = context;

    for (int attempt = 0; !read_once(self, attempt < RETRIES); attempt++)
        (void)poll(NULL, 0, RETRY_MS);
    pthread_mutex_lock(&self->lock);
    const bool closed = self->closed;

    self->reader = 0;
    pthread_cond_broadcast(&self->finished);
    pthread_mutex_unlock(&self->lock);
    if (closed) switch_free(self);
    return NULL;
}

/* The caller holds the lock. */
static void begin_reading(struct tally_switch *self)
{
    sigset_t all, before;
    pthread_t thread;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before); /* the thread inherits the mask */
    const bool started = pthread_create(&thread, NULL, read_file, self) == 0;

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    self->began_ms = clock_monotonic_ms();
    self->reader = started ? getpid() : 0;
    if (started)
        (void)pthread_detach(thread);
    else
        lose_file(self, TALLY_E_NO_MEMORY, "cannot start a thread; check the process limits");
}

/* The caller holds the lock. */
static void refresh(struct tally_switch *self)
{
    if (self->reader != getpid() &&
        (self->began_ms == 0 || clock_monotonic_ms() - self->began_ms >= FRESH_MS))
        begin_reading(self);
    const uint64_t spent_ms = clock_monotonic_ms() - self->began_ms;
    const struct timespec until = clock_deadline(spent_ms < WAIT_MS ? WAIT_MS - spent_ms : 0);

    while (self->reader == getpid())
        if (pthread_cond_timedwait(&self->finished, &self->lock, &until) != 0) break;
    if (self->reader == getpid() && spent_ms >= HUNG_MS)
        lose_file(self, TALLY_E_TIMEOUT, "its file system does not respond");
}

static void describe(const struct tally_switch *self, const struct tally_switch_state *state,
                     struct tally_diag *ret_note)
{
    struct text text = text_begin(ret_note->text, sizeof ret_note->text);

    text_put(&text, "the enforcement mode is %s", tally_enforcement_name(state->mode));
    if (state->until_ms != 0)
        text_put(&text, " until %s, and then %s", OUT_TIME_S(state->until_ms / 1000),
                 tally_enforcement_name(self->schedule.permanent));
    if (state->file_unusable)
        text_put(&text, "; the enforcement file '%.80s' is unusable: %s", self->path,
                 self->why.text);
    else if (self->path[0] != '\0' && self->err != TALLY_OK)
        text_put(&text, "; the enforcement file '%.80s' is missing or names no mode",
                 self->path);
    if (self->through_server &&
        schedule_mode(&self->schedule, clock_wall_ms()) == TALLY_FAIL_OPEN)
        text_put(&text, "; this gate has only a server's address, so it cannot use fail-open");
    else if (self->path[0] != '\0' && !self->has_cache)
        text_put(&text, "; this gate has no cache, so it cannot use fail-open");
}

void tally_switch_read(struct tally_switch *mode_switch, struct tally_switch_state *ret_state)
{
    struct tally_switch *self = mode_switch;
    struct tally_diag note;

    pthread_mutex_lock(&self->lock);
    if (self->path[0] != '\0') refresh(self);
    const uint64_t now_ms = clock_wall_ms();

    *ret_state = (struct tally_switch_state){
        .mode = schedule_mode(&self->schedule, now_ms),
        .until_ms = now_ms < self->schedule.until_ms ? self->schedule.until_ms : 0,
        .file_unusable = self->err != TALLY_OK && self->err != TALLY_E_NOT_FOUND};
    if (self->through_server && ret_state->mode == TALLY_FAIL_OPEN)
        *ret_state = (struct tally_switch_state){.mode = TALLY_ENFORCE,
                                                 .file_unusable = ret_state->file_unusable};
    const bool keeps_fail_open = ret_state->file_unusable && ret_state->until_ms != 0 &&
                                 ret_state->mode == TALLY_FAIL_OPEN;

    /* Otherwise only a valid file can make the mode more lenient than that of the start. */
    ASSERT(IMPLIES(self->err != TALLY_OK && !keeps_fail_open, ret_state->mode <= self->start));
    describe(self, ret_state, &note);
    if (strcmp(note.text, self->told.text) != 0) ret_state->note = self->told = note;
    pthread_mutex_unlock(&self->lock);
}

/* ---- opening and closing ---- */

static enum tally_err find_start(const char *mode, const char *cache, bool through_server,
                                 enum tally_enforcement *ret_start, struct tally_diag *diag)
{
    struct tally_diag why = {""};
    char variable[64];

    if (mode == NULL) mode = text_variable("TALLY_ENFORCEMENT", variable, sizeof variable);
    if (!schedule_parse_mode(mode == NULL ? "enforce" : mode, ret_start))
        return fail(diag, TALLY_E_INVALID,
                    "'%.60s' is not an enforcement mode; use enforce, fail-open or report",
                    mode);
    if (*ret_start != TALLY_FAIL_OPEN) return TALLY_OK;
    if (through_server)
        return fail(diag, TALLY_E_INVALID,
                    "fail-open needs the nodes' own addresses, because an unreachable server "
                    "does not show that the ledger is down; use enforce with a cache, or set "
                    "TALLY_CLUSTER to the nodes' URLs");
    if (cache == NULL)
        return fail(diag, TALLY_E_INVALID,
                    "fail-open requires a cache, in which it stores every no; give --cache and "
                    "--max-age, or in Python TALLY_CACHE and TALLY_MAX_AGE");
    if (writable_check(cache, &why) == TALLY_OK) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "fail-open must store every no, but %s", why.text);
}

/* A model server may change its folder. Links stay unresolved, because Kubernetes updates a
 * mounted file by replacing one. */
static enum tally_err find_path(const char *file, char to[PATH_MAX], struct tally_diag *diag)
{
    char variable[PATH_MAX], folder[PATH_MAX] = "";

    if (file == NULL) file = text_variable("TALLY_ENFORCEMENT_FILE", variable, sizeof variable);
    if (text_or_null(file) == NULL) return TALLY_OK;
    const bool relative = file[0] != '/';

    if ((relative && getcwd(folder, sizeof folder) == NULL) ||
        snprintf(to, PATH_MAX, "%s%s%s", folder, relative ? "/" : "", file) >= PATH_MAX)
        return fail(diag, TALLY_E_INVALID,
                    "cannot locate the enforcement file '%.80s'; give a shorter, absolute path",
                    file);
    return TALLY_OK;
}

enum tally_err tally_switch_open(const char *mode, const char *file, const char *cache,
                                 struct tally_switch **ret_switch, struct tally_diag *diag)
{
    return tally_switch_open_for(NULL, mode, file, cache, ret_switch, diag);
}

enum tally_err tally_switch_open_for(const char *urls, const char *mode, const char *file,
                                     const char *cache, struct tally_switch **ret_switch,
                                     struct tally_diag *diag)
{
    struct tally_switch *self = calloc(1, sizeof *self);

    if (self == NULL) return TALLY_E_NO_MEMORY;
    self->through_server = server_is_address(urls);
    enum tally_err err = find_start(mode, cache, self->through_server, &self->start, diag);

    /* The default needs no note. */
    describe(self, &(struct tally_switch_state){.mode = TALLY_ENFORCE}, &self->told);
    if (err == TALLY_OK) err = find_path(file, self->path, diag);
    if (err != TALLY_OK) {
        free(self);
        return err;
    }
    self->has_cache = cache != NULL;
    self->schedule.permanent = self->start;
    self->err = TALLY_E_NOT_FOUND;
    (void)pthread_mutex_init(&self->lock, NULL);
    clock_condition_init(&self->finished);
    *ret_switch = self;
    return TALLY_OK;
}

void tally_switch_close(struct tally_switch *mode_switch)
{
    if (mode_switch == NULL) return;
    pthread_mutex_lock(&mode_switch->lock);
    const bool reading = mode_switch->reader != 0;

    mode_switch->closed = true;
    pthread_mutex_unlock(&mode_switch->lock);
    if (!reading) switch_free(mode_switch);
}
