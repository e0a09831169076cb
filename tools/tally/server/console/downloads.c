#include "server/console/downloads.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "base/text/text.h"
#include "evidence/pack/pack_archive.h"
#include "log/confirm.h"
#include "log/mirror/mirror.h"
#include "report/report_pass.h"
#include "server/api/api_mirror.h"

/* ---- packs ----------------------------------------------------------------------------- */

static pthread_mutex_t packs_lock = PTHREAD_MUTEX_INITIALIZER; /* for changes of `mirror` */
static pthread_mutex_t in_use = PTHREAD_MUTEX_INITIALIZER;     /* while a pack reads `mirror` */
static struct mirror *mirror; /* of the witnessed log, or NULL */

/* A pack's receipts must satisfy the whole trust file, so they need the witnessed log. */
static enum tally_err open_source(const struct cluster_options *cluster, struct output *output,
                                  char url[TRUST_URL_MAX + 1], struct source *source)
{
    struct source_options options = {.location = cluster->urls,
                                     .trust_file = cluster->trust_file,
                                     .ca_file = cluster->ca_file,
                                     .timeout_ms = cluster->timeout_ms,
                                     .certificate = cluster->certificate};
    enum tally_err err = source_open(output, &options, source);

    if (err != TALLY_OK || !source->found.unwitnessed) return err;
    if (source->confirmed == 0) /* a download has no place for a warning */
        return output_failf(output, TALLY_E_TIMEOUT, CONFIRM_NO_QUORUM);
    if (!remote_log_is_url(source->trust->log_url))
        return output_failf(output, TALLY_E_QUORUM,
                            "a pack of this log would not verify: " SOURCE_UNWITNESSED);
    memcpy(url, source->trust->log_url, TRUST_URL_MAX + 1);
    source_close(source);
    options.location = url;
    err = source_open(output, &options, source);
    return err == TALLY_OK ? source_require_witnessed(output, source) : err;
}

/* `renew` replaces the mirror by an empty one. */
static enum tally_err update(const struct api *api, struct report *report, bool renew)
{
    const struct mirror_options options = {.output = api->output, .threads = 1};
    struct audit_result result = {.err = TALLY_OK};
    enum tally_err err = TALLY_OK;

    (void)pthread_mutex_lock(&packs_lock);
    if (renew || mirror == NULL) {
        mirror_close(mirror);
        mirror = NULL;
        mirror_sweep();
        err = mirror_open(&options, &mirror, &report->refusal);
    }
    (void)pthread_mutex_unlock(&packs_lock);
    if (err != TALLY_OK) return err;
    err = mirror_update(mirror, report->source, &result);
    if (err != TALLY_OK) report->refusal = result.diag;
    return err;
}

static enum tally_err open_witnessed(const struct api *api, const struct pack_order *order,
                                     struct report *report)
{
    audit_observe(order->progress, order->context);
    enum tally_err err = update(api, report, false);

    if (err == TALLY_E_LOST) { /* a recovery has dropped records of the copy */
        report->refusal.text[0] = '\0';
        err = update(api, report, true);
    }
    audit_observe(NULL, NULL);
    return err == TALLY_OK ? mirror_reader_open(mirror, &report->reader, &report->refusal)
                           : err;
}

static enum tally_err write_pack(struct api *api, const struct pack_order *order,
                                 struct report *report)
{
    const bool witnessed = report->source->remote != NULL;
    enum tally_err err = witnessed ? open_witnessed(api, order, report)
                                   : api_mirror(api, &report->reader, &report->refusal);

    if (err != TALLY_OK) return err;
    const uint64_t size = mirror_reader_size(report->reader);

    if (!witnessed) report->source = NULL;
    report->checkpoint = mirror_checkpoint(report->reader);
    order->progress(order->context, size, size);
    err = report_pass_mirror(report);
    if (err == TALLY_OK) err = report_pass_end(report);
    mirror_reader_close(report->reader);
    return err;
}

static bool name_version(const char *text, char to[LIMIT_SUBJECT_SIZE + 1])
{
    const int model = (int)strcspn(text, "/");
    const int size = event_subject_kind(text, NULL) != SUBJECT_NONE
                         ? snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%s", text)
                         : snprintf(to, LIMIT_SUBJECT_SIZE + 1, "model/%.*s/version%s", model,
                                    text, text + model);

    return size <= LIMIT_SUBJECT_SIZE && event_subject_kind(to, NULL) == SUBJECT_VERSION;
}

/* TALLY_E_BUSY from the mirror is not reported. */
static enum tally_err attempt(struct api *api, struct output *output,
                              const struct pack_order *order)
{
    char url[TRUST_URL_MAX + 1];
    struct source source = {0};
    struct report report;
    enum tally_err err = report_open(output, &report_pack, &report);

    report.source = &source;
    report.subject = report.subject_buffer;
    report.trust_file = api->settings.cluster.trust_file;
    report.documents.folder = api->settings.documents;
    report.pack_without = api->settings.documents == NULL ? "documents" : NULL;
    report.pack_folder = order->folder;
    report.abandoned = order->abandoned;
    report.context = order->context;
    if (err == TALLY_OK && !name_version(order->version, report.subject_buffer))
        err = output_failf(output, TALLY_E_INVALID, "'%s' is not a version; use MODEL/VERSION",
                           order->version);
    if (err == TALLY_OK) err = open_source(&api->settings.cluster, output, url, &source);
    if (err == TALLY_OK) {
        const bool witnessed = source.remote != NULL;

        if (witnessed) (void)pthread_mutex_lock(&in_use);
        err = write_pack(api, order, &report);
        if (witnessed) (void)pthread_mutex_unlock(&in_use);
        if (err != TALLY_OK && err != TALLY_E_BUSY)
            (void)output_fail(output, err, &report.refusal);
    }
    report_close(&report);
    source_close(&source);
    return err;
}

/* Writes the pack as `tally report pack` does. `api` must stay open until the process exits.
 * Errors, reported through `output`: those of that command.
 *
 * A mirror is busy while it catches up, and if it has moved too far ahead of a reader. */
static enum tally_err packs_write(struct api *api, struct output *output,
                                  const struct pack_order *order)
{
    static const struct timespec pause = {.tv_nsec = 100L * 1000 * 1000};
    enum tally_err err = attempt(api, output, order);

    while (err == TALLY_E_BUSY && !order->abandoned(order->context)) {
        (void)nanosleep(&pause, NULL);
        err = attempt(api, output, order);
    }
    return err;
}

void packs_remove(void)
{
    (void)pthread_mutex_lock(&packs_lock);
    if (mirror != NULL) mirror_remove(mirror);
    (void)pthread_mutex_unlock(&packs_lock);
}

/* ---- downloads ------------------------------------------------------------------------- */

enum {
    KEPT_MAX = 32,
    QUEUE_MAX = 16,
    RUNNING_MAX = 4,
    KEPT_MS = 5 * 60 * 1000,
    ID_SIZE = 17,
    ERROR_SIZE = 1024
};
enum { ABANDONED_MS = 90 * 1000 }; /* a page in the background polls once a minute */
enum { PATH_SIZE = DISK_PATH_MAX + 16 };

static const char prefix[] = "/api/pack/";

/* Its thread owns a job. Requests read it under the lock, and its result only if `finished`. */
struct job {
    struct api *api;
    char id[ID_SIZE], subject[LIMIT_SUBJECT_SIZE + 1];
    uint64_t number;              /* jobs begin in this order */
    _Atomic uint64_t done, total; /* records */
    _Atomic uint64_t asked_ms;    /* when a request last named it (monotonic) */
    bool finished;
    enum tally_err err;
    char error[ERROR_SIZE];
    int fd;
    size_t size;
    pthread_cond_t replaced; /* a newer job has taken the slot */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_ended = PTHREAD_COND_INITIALIZER;
static struct job *jobs[KEPT_MAX]; /* a ring, by number */
static uint64_t launched, ended;   /* numbers of jobs */

/* ---- the job's thread -------------------------------------------------------------------- */

static bool is_abandoned(void *context)
{
    const uint64_t asked_ms = ((const struct job *)context)->asked_ms;

    return clock_monotonic_ms() > asked_ms + ABANDONED_MS;
}

static void note_progress(void *context, uint64_t done, uint64_t total)
{
    struct job *job = context;

    job->done = done;
    job->total = total;
}

/* Its messages become the job's error text. */
static enum tally_err write_folder(struct job *job, const char *folder)
{
    const struct pack_order order = {job->subject, folder, is_abandoned, note_progress, job};
    FILE *messages = fmemopen(job->error, sizeof job->error - 1, "w");
    struct output output = {
        .out = messages, .err = messages, .command = "report pack", .json = true};

    if (messages == NULL) return TALLY_E_NO_MEMORY;
    output_begin(&output);
    const enum tally_err err = packs_write(job->api, &output, &order);

    (void)fclose(messages);
    return err;
}

static enum tally_err prepare(struct job *job)
{
    char folder[DISK_PATH_MAX], pack[PATH_SIZE];
    struct tally_diag diag = {""};
    enum tally_err err = scratch_folder(folder, &diag);

    if (err == TALLY_OK) {
        (void)snprintf(pack, sizeof pack, "%s/pack", folder);
        err = write_folder(job, pack);
        if (err == TALLY_OK) err = pack_archive_write(pack, &job->fd, &job->size, &diag);
        scratch_remove(folder);
    }
    if (diag.text[0] != '\0' || job->error[0] == '\0')
        (void)snprintf(job->error, sizeof job->error, "%s\n",
                       diag.text[0] != '\0' ? diag.text : tally_err_text(err));
    return err;
}

static void job_free(struct job *job)
{
    if (job->fd >= 0) (void)close(job->fd);
    (void)pthread_cond_destroy(&job->replaced);
    free(job);
}

static void *work(void *argument)
{
    struct job *job = argument;
    struct job **slot = &jobs[job->number % KEPT_MAX];

    (void)pthread_mutex_lock(&lock);
    while (ended + RUNNING_MAX <= job->number) (void)pthread_cond_wait(&turn_ended, &lock);
    (void)pthread_mutex_unlock(&lock);
    job->err = prepare(job);
    const struct timespec end = clock_deadline(KEPT_MS);
    (void)pthread_mutex_lock(&lock);
    job->finished = true;
    ended++;
    (void)pthread_cond_broadcast(&turn_ended);
    while (*slot == job)
        if (pthread_cond_timedwait(&job->replaced, &lock, &end) == ETIMEDOUT && *slot == job)
            *slot = NULL;
    (void)pthread_mutex_unlock(&lock);
    job_free(job);
    return NULL;
}

/* ---- the routes, which hold the lock ----------------------------------------------------- */

static struct http_response json_text_response(const char *text)
{
    return http_response_copy(200, "application/json", bytes_of(text, strlen(text)));
}

static struct job *launch(struct api *api, const char *subject)
{
    struct job *job = calloc(1, sizeof *job);
    pthread_t thread;

    if (job == NULL) return NULL;
    job->api = api;
    job->fd = -1;
    job->asked_ms = clock_monotonic_ms();
    job->number = launched;
    (void)snprintf(job->id, sizeof job->id, "%016llx",
                   (unsigned long long)file_unique_number());
    (void)snprintf(job->subject, sizeof job->subject, "%s", subject);
    clock_condition_init(&job->replaced);
    if (pthread_create(&thread, NULL, work, job) != 0) {
        job_free(job);
        return NULL;
    }
    (void)pthread_detach(thread);
    struct job **slot = &jobs[launched++ % KEPT_MAX];

    if (*slot != NULL) (void)pthread_cond_signal(&(*slot)->replaced);
    return *slot = job;
}

/* A request for a pack that is not finished joins that job, as after reloading the page. */
static struct http_response start(struct api *api, const char *subject)
{
    struct job *job = NULL;
    char text[64];

    if (subject == NULL || subject[0] == '\0' || strlen(subject) > LIMIT_SUBJECT_SIZE)
        return http_response_text(400, "the request names no version; add subject=MODEL/V\n");
    if (api->settings.cluster.trust_file == NULL)
        return http_response_text(400, "an evidence pack needs a trust file; ask the console's "
                                       "operator to start it with --trust=FILE\n");
    for (size_t i = 0; i < KEPT_MAX; i++)
        if (jobs[i] != NULL && !jobs[i]->finished && strcmp(jobs[i]->subject, subject) == 0)
            job = jobs[i];
    const struct job *oldest = jobs[launched % KEPT_MAX];

    if (job == NULL && (launched - ended == QUEUE_MAX || (oldest != NULL && !oldest->finished)))
        return http_response_text(409, "too many evidence packs are being prepared; try again "
                                       "later\n");
    if (job == NULL) job = launch(api, subject);
    if (job == NULL) return http_response_text(503, "the console is out of memory\n");
    job->asked_ms = clock_monotonic_ms();
    (void)snprintf(text, sizeof text, "{\"id\": \"%s\"}\n", job->id);
    return json_text_response(text);
}

static struct http_response state(const struct job *job)
{
    const unsigned long long done = job->done, total = job->total;
    char text[192];

    (void)snprintf(text, sizeof text,
                   "{\"ready\": %s, \"done\": %llu, \"total\": %llu, \"size\": %zu, "
                   "\"documents\": %s}\n",
                   job->finished ? "true" : "false", done, total, job->finished ? job->size : 0,
                   job->api->settings.documents != NULL ? "true" : "false");
    return json_text_response(text);
}

static struct http_response file(const struct job *job)
{
    if (!job->finished) return http_response_text(409, "the evidence pack is not ready yet\n");
    const int fd = fcntl(job->fd, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) return http_response_text(503, "the console has too many open files\n");
    struct http_response response = http_response_file("application/zip", fd, job->size);
    http_response_header(&response, "Content-Disposition", "attachment");
    return response;
}

static struct http_response answer(struct api *api, const struct http_request *request)
{
    const char *route = request->path + strlen(prefix), *id = http_query(request, "id");

    if (strcmp(route, "start") == 0) return start(api, http_query(request, "subject"));
    if (strcmp(route, "state") != 0 && strcmp(route, "file") != 0)
        return http_response_text(404, "the console has no such API path\n");
    for (size_t i = 0; i < KEPT_MAX && id != NULL; i++) {
        struct job *job = jobs[i];

        if (job == NULL || strcmp(job->id, id) != 0) continue;
        job->asked_ms = clock_monotonic_ms();
        if (job->finished && job->err != TALLY_OK)
            return http_response_text(job->err == TALLY_E_NOT_FOUND ? 404 : 422, job->error);
        return strcmp(route, "state") == 0 ? state(job) : file(job);
    }
    return http_response_text(410, "the console no longer has this evidence pack; request it "
                                   "again\n");
}

bool downloads_own(const char *path)
{
    return text_begins(path, prefix);
}

struct http_response downloads_serve(struct api *api, const struct http_request *request)
{
    (void)pthread_mutex_lock(&lock);
    const struct http_response response = answer(api, request);
    (void)pthread_mutex_unlock(&lock);
    return response;
}
