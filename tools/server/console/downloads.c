/* A job is one download, which a thread of its own writes (download_content.h) and then keeps
 * until it expires or newer jobs need its slot or its disk space. Jobs start in the order of
 * their requests, and at most RUNNING_MAX run at once. A job belongs to the scope of its
 * caller. No request waits for a job: `lock` is never held while a file is written. */
#include "server/console/downloads.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "auditor/log/cluster.h"
#include "base/assert.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "client/read/history.h"
#include "output/out.h"
#include "server/console/download_content.h"
#include "server/console/download_order.h"
#include "server/console/log_archive.h"

enum { KEPT_MAX = 32, QUEUE_MAX = 16, RUNNING_MAX = 4 }; /* jobs */
enum { CALLER_MAX = RUNNING_MAX - 1 }; /* unfinished jobs that one named caller has started */
enum { ID_SIZE = 17 };
enum { KEPT_MS = 5 * 60 * 1000 };
enum { ABANDONED_MS = 90 * 1000 }; /* a page in the background polls once a minute */
#define KEPT_SIZE_MAX (2 * (uint64_t)LOG_ARCHIVE_SIZE_MAX) /* of all finished files */

/* Its thread owns a job. Requests read it under the lock, and its result only if `finished`. */
struct job {
    struct download download; /* first, for is_abandoned() */
    char id[ID_SIZE];
    char starter[CALLER_NAME_SIZE];
    uint64_t number;           /* jobs begin in this order */
    _Atomic uint64_t asked_ms; /* when a request last named it (monotonic) */
    _Atomic uint64_t requests; /* that started or joined it, and were not withdrawn */
    bool finished;
    enum tally_err err;
    pthread_cond_t replaced; /* it has lost its slot */
};

static bool is_abandoned(void *download)
{
    const struct job *job = download;
    const uint64_t asked_ms = job->asked_ms;

    return job->requests == 0 || clock_monotonic_ms() > asked_ms + ABANDONED_MS;
}

/* ---- the jobs and their threads -------------------------------------------------------- */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t turn_ended = PTHREAD_COND_INITIALIZER;
static struct job *jobs[KEPT_MAX]; /* a ring, by number */
static uint64_t launched, ended;   /* numbers of jobs */

static void job_free(struct job *job)
{
    if (job->download.fd >= 0) (void)close(job->download.fd);
    json_decref(job->download.covers);
    json_decref(job->download.documents_read);
    (void)pthread_cond_destroy(&job->replaced);
    free(job);
}

static bool has_file(const struct job *job)
{
    return job != NULL && job->finished && job->err == TALLY_OK;
}

/* Drops the oldest other files beyond KEPT_SIZE_MAX. The caller holds the lock. */
static void make_space(const struct job *newest)
{
    uint64_t size = newest->download.size;

    for (size_t age = 1; age <= KEPT_MAX; age++) {
        struct job **slot = &jobs[(launched + KEPT_MAX - age) % KEPT_MAX];

        if (*slot == newest || !has_file(*slot)) continue;
        size += (*slot)->download.size;
        if (size <= KEPT_SIZE_MAX) continue;
        (void)pthread_cond_signal(&(*slot)->replaced);
        *slot = NULL;
    }
}

static void *run_job(void *argument)
{
    struct job *job = argument;
    struct job **slot = &jobs[job->number % KEPT_MAX];

    (void)pthread_mutex_lock(&lock);
    while (ended + RUNNING_MAX <= job->number) (void)pthread_cond_wait(&turn_ended, &lock);
    (void)pthread_mutex_unlock(&lock);
    job->err = download_write(&job->download);
    const struct timespec end = clock_deadline(KEPT_MS);
    (void)pthread_mutex_lock(&lock);
    job->finished = true;
    if (has_file(job)) make_space(job);
    ended++;
    (void)pthread_cond_broadcast(&turn_ended);
    while (*slot == job)
        if (pthread_cond_timedwait(&job->replaced, &lock, &end) == ETIMEDOUT && *slot == job)
            *slot = NULL;
    (void)pthread_mutex_unlock(&lock);
    job_free(job);
    return NULL;
}

/* The caller holds the lock. Returns NULL without memory. */
static struct job *launch(const struct call *call, const struct download_order *order)
{
    struct job *job = calloc(1, sizeof *job);
    pthread_t thread;

    if (job == NULL) return NULL;
    job->download.api = call->api;
    memcpy(job->download.reader.scope, call->caller.scope, SCOPE_SIZE);
    memcpy(job->starter, call->caller.name, CALLER_NAME_SIZE);
    job->download.order = *order;
    job->download.abandoned = is_abandoned;
    job->download.fd = -1;
    job->requests = 1;
    job->asked_ms = clock_monotonic_ms();
    job->number = launched;
    (void)snprintf(job->id, sizeof job->id, "%016llx",
                   (unsigned long long)file_unique_number());
    clock_condition_init(&job->replaced);
    if (pthread_create(&thread, NULL, run_job, job) != 0) {
        job_free(job);
        return NULL;
    }
    (void)pthread_detach(thread);
    struct job **slot = &jobs[launched++ % KEPT_MAX];

    if (*slot != NULL) (void)pthread_cond_signal(&(*slot)->replaced);
    return *slot = job;
}

/* ---- the routes ------------------------------------------------------------------------ */

static bool is_for(const struct job *job, const struct call *call)
{
    return job != NULL && strcmp(job->download.reader.scope, call->caller.scope) == 0;
}

/* Anonymous callers cannot be told apart, so they have only the limit of the queue. */
static bool has_reached_limit(const struct caller *caller)
{
    size_t count = 0;

    for (size_t i = 0; i < KEPT_MAX; i++)
        count += jobs[i] != NULL && !jobs[i]->finished &&
                 strcmp(jobs[i]->starter, caller->name) == 0;
    return !caller->anonymous && count >= CALLER_MAX;
}

/* A request for a download that is not finished joins that job, as after reloading the page.
 * The caller holds the lock. */
static enum tally_err start_job(struct call *call, const struct download_order *order)
{
    const struct job *oldest = jobs[launched % KEPT_MAX];
    struct job *job = NULL;

    ASSERT(launched - ended <= QUEUE_MAX);
    for (size_t i = 0; i < KEPT_MAX; i++)
        if (is_for(jobs[i], call) && !jobs[i]->finished && !is_abandoned(jobs[i]) &&
            download_order_equal(&jobs[i]->download.order, order))
            job = jobs[i];
    if (job == NULL && (launched - ended == QUEUE_MAX || (oldest != NULL && !oldest->finished)))
        return call_refuse(call, 409, "too many downloads are being prepared; try again later");
    if (job == NULL && has_reached_limit(&call->caller))
        return call_refuse(
            call, 409,
            "%d of your downloads are being prepared; try again when one is finished",
            CALLER_MAX);
    if (job != NULL)
        job->requests++;
    else
        job = launch(call, order);
    if (job == NULL) return call_refuse(call, 503, "the console is out of memory");
    job->asked_ms = clock_monotonic_ms();
    (void)fprintf(call_stream(call, "application/json"), "{\"id\": \"%s\"}\n", job->id);
    return TALLY_OK;
}

static enum tally_err start(struct call *call,
                            enum tally_err (*read_order)(struct call *call,
                                                         struct download_order *ret_order))
{
    struct download_order order;
    enum tally_err err = read_order(call, &order);

    if (err != TALLY_OK) return err;
    (void)pthread_mutex_lock(&lock);
    err = start_job(call, &order);
    (void)pthread_mutex_unlock(&lock);
    return err;
}

enum tally_err downloads_start(struct call *call)
{
    return start(call, download_order_read);
}

enum tally_err downloads_start_pack(struct call *call)
{
    return start(call, download_order_read_version);
}

/* With `ready`, the job must be finished. `more` is the JSON text of further members. */
static enum tally_err send_numbers(struct call *call, const struct job *job, bool ready,
                                   const char *more)
{
    const struct download *download = &job->download;
    const unsigned long long done = download->done, total = download->total;

    (void)fprintf(call_stream(call, "application/json"),
                  "{\"ready\": %s, \"done\": %llu, \"total\": %llu, \"copying\": %s, "
                  "\"size\": %zu, \"documents\": %s, \"out_of_scope\": %u%s}\n",
                  ready ? "true" : "false", done, total, download->copying ? "true" : "false",
                  ready ? download->size : 0,
                  call->api->settings.documents != NULL ? "true" : "false",
                  ready ? download->out_of_scope : 0, more);
    return TALLY_OK;
}

static enum tally_err send_progress(struct call *call, struct job *job)
{
    return send_numbers(call, job, job->finished, "");
}

static enum tally_err send_waiting(struct call *call, struct job *job)
{
    return send_numbers(call, job, false, "");
}

static enum tally_err send_result(struct call *call, struct job *job)
{
    char *covers = json_dumps(job->download.covers, 0);

    if (covers == NULL) return TALLY_E_NO_MEMORY;
    const char *more = region_printf(call->region, ", \"missing\": %u, \"covers\": %s",
                                     job->download.missing, covers);

    free(covers);
    return send_numbers(call, job, true, more);
}

static enum tally_err send_unfinished(struct call *call, struct job *job)
{
    (void)job;
    return call_refuse(call, 409, "the download is not ready yet");
}

static enum tally_err send_file(struct call *call, struct job *job)
{
    static const char *const types[] = {[DOWNLOAD_EXCEL] = "text/csv; charset=utf-16le",
                                        [DOWNLOAD_CSV] = "text/csv; charset=utf-8",
                                        [DOWNLOAD_JSON] = "application/json",
                                        [DOWNLOAD_ZIP] = "application/zip"};
    const struct download *download = &job->download;
    const int fd = fcntl(download->fd, F_DUPFD_CLOEXEC, 0);

    if (fd < 0) return call_refuse(call, 503, "the console has too many open files");
    call->response = http_response_file(types[download->order.format], fd, download->size);
    http_response_header(&call->response, "Content-Disposition", "attachment");
    return TALLY_OK;
}

static enum tally_err withdraw(struct call *call, struct job *job)
{
    if (job->requests > 0) job->requests--;
    return call_json(call, json_object());
}

/* The caller has chosen only the order, so every other failure is that of the server or of
 * the log. The job's text can be longer than a diag. */
static enum tally_err send_failure(struct call *call, const struct job *job)
{
    unsigned status = problem_status(job->err);

    if (status < 500 && job->err != TALLY_E_NOT_FOUND)
        status = job->err == TALLY_E_INVALID || job->err == TALLY_E_TOO_LARGE ? 422 : 502;
    call->response = problem_response(status, job->err, job->download.error, NULL);
    return TALLY_OK;
}

/* The job that the parameter `id` names, or NULL. The caller holds the lock. */
static struct job *named_job(struct call *call)
{
    for (size_t i = 0; i < KEPT_MAX; i++)
        if (is_for(jobs[i], call) && strcmp(jobs[i]->id, call_text(call, "id")) == 0)
            return jobs[i];
    return NULL;
}

typedef enum tally_err send_fn(struct call *call, struct job *job);

/* Responds about the job that the parameter `id` names. */
static enum tally_err send_job(struct call *call, send_fn *send)
{
    enum tally_err err;

    (void)pthread_mutex_lock(&lock);
    struct job *job = named_job(call);

    if (job == NULL) {
        err =
            call_refuse(call, 410, "the console no longer has this download; request it again");
    } else {
        job->asked_ms = clock_monotonic_ms();
        err = job->finished && job->err != TALLY_OK ? send_failure(call, job) : send(call, job);
    }
    (void)pthread_mutex_unlock(&lock);
    return err;
}

/* The documents that a file may contain, and whether the ledger has erased one since. */
struct contents {
    json_t *documents;
    uint64_t records;
    bool erased;
};

/* Returns false if the job has no file. Otherwise, the caller releases the documents. */
static bool find_contents(struct call *call, struct contents *ret_contents)
{
    (void)pthread_mutex_lock(&lock);
    const struct job *job = named_job(call);
    const bool written = has_file(job);

    if (written)
        *ret_contents =
            (struct contents){.documents = json_incref(job->download.documents_read),
                              .records = job->download.records};
    (void)pthread_mutex_unlock(&lock);
    return written;
}

static enum tally_err note_erasure(void *context, const struct history_event *item)
{
    const struct event_erasure *erasure = &item->event.erasure;
    struct contents *contents = context;

    for (uint32_t i = 0; i < erasure->commitments_count; i++)
        if (json_object_get(contents->documents, OUT_HEX(erasure->commitments[i].bytes)) !=
            NULL)
            contents->erased = true;
    return TALLY_OK;
}

static enum tally_err discard_erased(struct call *call, struct job *job)
{
    jobs[job->number % KEPT_MAX] = NULL;
    (void)pthread_cond_signal(&job->replaced);
    return call_refuse(
        call, 410,
        "this download has a document that the ledger has since erased; request it again, "
        "after any outside witnesses have cosigned the erasure");
}

/* Responds with `send` if the job has a file, and otherwise with `send_early`. */
static enum tally_err send_content(struct call *call, send_fn *send_early, send_fn *send)
{
    struct contents contents;

    if (!find_contents(call, &contents)) return send_job(call, send_early);

    /* The nodes may have restricted reading since the file was written. Only a read of a record
     * tells, because they also give their status to a gate. */
    const struct tally_log_query first = {.limit = 1},
                                 erasures = {.from = contents.records,
                                             .type = EVENT_ERASURE_EXECUTED};
    const struct tally_log_result *page = NULL;
    enum tally_err err = cluster_calls->log(call->client, &first, &page, &call->diag);

    if (err == TALLY_OK) cluster_calls->free_result(page);
    if (err == TALLY_OK && json_object_size(contents.documents) > 0)
        err = history_scan_query(cluster_of(call->client), &erasures, note_erasure, &contents,
                                 &call->diag);
    json_decref(contents.documents);
    return err == TALLY_OK ? send_job(call, contents.erased ? discard_erased : send) : err;
}

enum tally_err downloads_progress(struct call *call)
{
    return send_job(call, send_progress);
}

enum tally_err downloads_state(struct call *call)
{
    return send_content(call, send_waiting, send_result);
}

enum tally_err downloads_file(struct call *call)
{
    return send_content(call, send_unfinished, send_file);
}

enum tally_err downloads_cancel(struct call *call)
{
    return send_job(call, withdraw);
}
