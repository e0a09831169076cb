/* A download reads the server's mirror. A pack and the exported log must satisfy the whole
 * trust file. If that requires outside witnesses, they instead read a private mirror of the
 * witnessed log, and wait for each other. A report says that it is not yet witnessed, as the
 * command does when it reads the nodes. */
#include "server/console/download_content.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "auditor/evidence/pack/pack_archive.h"
#include "auditor/log/audit/audit.h"
#include "auditor/log/confirm.h"
#include "auditor/report/monitoring.h"
#include "auditor/report/report_access.h"
#include "auditor/report/statement/statement.h"
#include "base/fail.h"
#include "base/os/scratch.h"
#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/api/api_mirror.h"
#include "server/api/guard.h"
#include "server/console/log_archive.h"

const struct report_kind download_log = {.command = "export"};

/* One attempt to write a download. */
struct attempt {
    struct download *download;
    struct output output;
    struct source source;
    char url[TRUST_URL_MAX + 1]; /* of the witnessed log */
    struct report report;
    struct audit_result verified; /* by the mirror */

    const struct documents *guarded; /* the store as the caller may read it, or NULL */
    struct documents store;          /* likewise, and it notes the guard's refusals below */
    text_set refused;                /* the hashes that are outside the scope */
    enum tally_err guard_err;        /* the guard could not decide */
    struct tally_diag guard_diag;
};

static void note_progress(void *context, uint64_t done, uint64_t total)
{
    struct download *download = context;

    download->done = done;
    download->total = total;
}

/* ---- the log --------------------------------------------------------------------------- */

static pthread_mutex_t mirror_lock = PTHREAD_MUTEX_INITIALIZER; /* for changes of `mirror` */
static pthread_mutex_t in_use = PTHREAD_MUTEX_INITIALIZER;      /* while a job reads `mirror` */
static struct mirror *mirror; /* of the witnessed log, or NULL */

static enum tally_err open_source(struct attempt *attempt)
{
    const struct download *download = attempt->download;
    struct output *output = &attempt->output;
    struct source *source = &attempt->source;
    struct source_options options = api_log_source(&download->api->settings);
    enum tally_err err = source_open(output, &options, source);

    if (err != TALLY_OK || !source->found.unwitnessed || download->order.format != DOWNLOAD_ZIP)
        return err;
    if (source->confirmed == 0) /* a zip file has no place for a warning */
        return output_failf(output, TALLY_E_TIMEOUT, CONFIRM_NO_QUORUM);
    if (!remote_log_is_url(source->trust->log_url))
        return output_failf(output, TALLY_E_QUORUM,
                            "%s of this log would not verify: " SOURCE_UNWITNESSED,
                            download->order.kind == &report_pack ? "a pack" : "an export");
    memcpy(attempt->url, source->trust->log_url, TRUST_URL_MAX + 1);
    source_close(source);
    options.location = attempt->url;
    err = source_open(output, &options, source);
    return err == TALLY_OK ? source_require_witnessed(output, source) : err;
}

/* `renew` replaces the mirror by an empty one. */
static enum tally_err update_mirror(const struct api *api, struct report *report, bool renew)
{
    const struct mirror_options options = {.output = api->output, .threads = 1};
    struct audit_result result = {.err = TALLY_OK};
    enum tally_err err = TALLY_OK;

    (void)pthread_mutex_lock(&mirror_lock);
    if (renew || mirror == NULL) {
        mirror_close(mirror);
        mirror = NULL;
        err = mirror_open(&options, &mirror, &report->refusal);
    }
    (void)pthread_mutex_unlock(&mirror_lock);
    if (err != TALLY_OK) return err;
    err = mirror_update(mirror, report->source, &result);
    if (err != TALLY_OK) report->refusal = result.diag;
    return err;
}

static enum tally_err open_witnessed(struct download *download, struct report *report)
{
    audit_observe(note_progress, download);
    enum tally_err err = update_mirror(download->api, report, false);

    if (err == TALLY_E_LOST) { /* a recovery has dropped records of the copy */
        report->refusal.text[0] = '\0';
        err = update_mirror(download->api, report, true);
    }
    audit_observe(NULL, NULL);
    return err == TALLY_OK ? mirror_reader_open(mirror, &report->reader, &report->refusal)
                           : err;
}

void download_remove_mirror(void)
{
    (void)pthread_mutex_lock(&mirror_lock);
    if (mirror != NULL) mirror_remove(mirror);
    (void)pthread_mutex_unlock(&mirror_lock);
}

/* The mirror can be ahead of the source. The coverage must describe what is read, so the source
 * gets the mirror's checkpoint. */
static enum tally_err open_reader(struct attempt *attempt)
{
    struct download *download = attempt->download;
    struct report *report = &attempt->report;
    struct source *source = &attempt->source;
    const enum tally_err err =
        source->remote != NULL ? open_witnessed(download, report)
                               : api_mirror(download->api, &report->reader, &report->refusal);

    if (err == TALLY_E_BUSY) {
        const struct mirror_progress progress = api_mirror_progress();

        note_progress(download, progress.verified, source->checkpoint.checkpoint.size);
    }
    if (err != TALLY_OK) return err;
    report->checkpoint = mirror_checkpoint(report->reader);
    const struct checkpoint *checkpoint = &report->checkpoint->checkpoint;

    if (checkpoint->size < source->checkpoint.checkpoint.size)
        return fail(&report->refusal, TALLY_E_BUSY, "the server's copy of the log is behind");
    attempt->verified = (struct audit_result){
        .size = checkpoint->size, .resumed = checkpoint->size, .root = checkpoint->root};
    note_progress(download, checkpoint->size, checkpoint->size);
    source->checkpoint = *report->checkpoint;
    if (source->remote == NULL) report->source = NULL;
    if (source->trust == NULL) return TALLY_OK;
    source->trust_file = "the server's trust file"; /* its path is of no use to a caller */
    return source_check_members(source, &report->refusal);
}

/* ---- documents ------------------------------------------------------------------------- */

/* A row does not tell why it lacks a name, so the refusals are noted here. The documents that
 * pass are noted too, because a later erasure can list one of them. */
static enum tally_err admit(void *context, const struct document_id *id,
                            struct tally_diag *diag)
{
    struct attempt *attempt = context;
    const struct documents *guarded = attempt->guarded;
    struct tally_diag why = {""};
    const enum tally_err err = guarded->guard(guarded->guard_context, id, &why);

    if (err == TALLY_E_ACCESS) {
        (void)text_set_add(attempt->report.region, &attempt->refused, OUT_HEX(id->hash.bytes));
    } else if (err == TALLY_OK) {
        ALLOCATED(json_object_set_new(attempt->download->documents_read,
                                      OUT_HEX(id->hash.bytes), json_true()) == 0);
    } else {
        attempt->guard_err = err;
        attempt->guard_diag = why;
    }
    if (err != TALLY_OK && diag != NULL) *diag = why;
    return err;
}

static void use_store(struct attempt *attempt, const struct documents *guarded)
{
    attempt->guarded = guarded;
    if (guarded == NULL) return;
    attempt->store = *guarded;
    attempt->store.guard = admit;
    attempt->store.guard_context = attempt;
}

/* ---- the kinds of file ----------------------------------------------------------------- */

static enum tally_err pass(struct report *report)
{
    const enum tally_err err = report_pass_mirror(report);

    return err == TALLY_OK ? report_pass_end(report) : err;
}

static enum tally_err write_pack(struct attempt *attempt)
{
    struct download *download = attempt->download;
    struct report *report = &attempt->report;
    char folder[DISK_PATH_MAX];
    enum tally_err err = scratch_folder(folder, &report->refusal);

    if (err != TALLY_OK) return err;
    report->pack_folder = region_printf(report->region, "%s/pack", folder);
    report->pack_store = attempt->guarded == NULL ? NULL : &attempt->store;
    report->pack_without = attempt->guarded == NULL ? "documents" : NULL;
    err = pass(report);
    if (err == TALLY_OK)
        err = pack_archive_write(report->pack_folder, &download->fd, &download->size,
                                 &report->refusal);
    scratch_remove(folder);
    return err;
}

static enum tally_err write_log(struct attempt *attempt)
{
    struct download *download = attempt->download;
    const bool has_documents =
        attempt->guarded != NULL && download->order.documents != DOWNLOAD_NO_DOCUMENTS;
    struct log_archive archive = {.report = &attempt->report,
                                  .store = has_documents ? &attempt->store : NULL,
                                  .only_texts = download->order.documents == DOWNLOAD_TEXTS,
                                  .progress = note_progress,
                                  .fd = -1};

    download->done = 0;
    download->copying = true;
    const enum tally_err err = log_archive_write(&archive);

    download->fd = archive.fd;
    download->size = archive.size;
    download->missing = archive.missing;
    return err;
}

static enum tally_err print_rows(struct attempt *attempt)
{
    struct download *download = attempt->download;
    struct report *report = &attempt->report;
    FILE *messages = attempt->output.out;

    download->fd = scratch_file(scratch_disk_directory());
    const int fd = download->fd < 0 ? -1 : fcntl(download->fd, F_DUPFD_CLOEXEC, 0);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

    if (file == NULL) {
        const enum tally_err err = scratch_failed(strerror(errno), &report->refusal);

        if (fd >= 0) (void)close(fd);
        return err;
    }
    attempt->output.out = file;
    attempt->output.json = !report->csv;
    /* Only an auditor's own audit gives the whole statement. */
    enum tally_err err = report->kind == &report_statement
                             ? out_json(&attempt->output, statement_json(report))
                             : report_print(report, &attempt->source, &attempt->verified);

    attempt->output.out = messages;
    if (err == TALLY_OK && (fflush(file) != 0 || ferror(file)))
        err = scratch_failed(strerror(errno), &report->refusal);
    download->size = (size_t)ftello(file);
    (void)fclose(file);
    return err;
}

static enum tally_err write_rows(struct attempt *attempt)
{
    static const struct read_credentials none; /* the server's files are not for its callers */
    const struct download *download = attempt->download;
    struct report *report = &attempt->report;

    report->csv = download->order.format != DOWNLOAD_JSON;
    report->csv_form = download->order.format == DOWNLOAD_EXCEL ? CSV_EXCEL : CSV_RFC_4180;
    report->credentials = &none;
    report->of_moment = report->kind == &report_overdue;
    (void)!duration_parse(MONITORING_MAX_AGE, &report->max_age_ms);
    /* With `tried`, the report opens no store of its own, which would lack the guard. */
    report->documents = (struct report_documents){.wanted = attempt->guarded != NULL,
                                                  .folder = download->api->settings.documents,
                                                  .tried = true,
                                                  .exists = attempt->guarded != NULL,
                                                  .store = attempt->store};
    const enum tally_err err = pass(report);

    return err == TALLY_OK ? print_rows(attempt) : err;
}

/* ---- an attempt ------------------------------------------------------------------------ */

static enum tally_err write_file(struct attempt *attempt)
{
    struct download *download = attempt->download;
    struct report *report = &attempt->report;
    struct guard *guard =
        guard_open(download->api->documents, &download->reader, report->reader);

    json_decref(download->documents_read);
    download->documents_read = json_object();
    download->records = attempt->verified.size;
    use_store(attempt, guard_documents(guard));
    report->mirror = "the server's copy of the log";
    enum tally_err err = report->kind == &report_pack    ? write_pack(attempt)
                         : report->kind == &download_log ? write_log(attempt)
                                                         : write_rows(attempt);

    guard_close(guard);
    if (err == TALLY_OK && attempt->guard_err != TALLY_OK)
        err = fail(&report->refusal, attempt->guard_err, "%s", attempt->guard_diag.text);
    download->out_of_scope = (uint32_t)attempt->refused.map.count;
    if (err == TALLY_OK)
        download->covers = report_covers(report, &attempt->source, &attempt->verified);
    return err == TALLY_OK && download->covers == NULL ? TALLY_E_NO_MEMORY : err;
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

static enum tally_err take_order(struct attempt *attempt)
{
    struct download *download = attempt->download;
    const struct download_order *order = &download->order;
    struct report *report = &attempt->report;

    report->source = &attempt->source;
    report->trust_file = download->api->settings.cluster.trust_file;
    report->abandoned = download->abandoned;
    report->context = download;
    report->has_from = order->has_from;
    report->has_to = order->has_to;
    report->from_ms = order->from_ms;
    report->to_ms = order->to_ms;
    memcpy(report->scopes[REPORT_ENVIRONMENT].subject, order->environment,
           sizeof order->environment);
    if (order->version[0] == '\0') return report_continues(report);
    report->subject = report->subject_buffer;
    if (name_version(order->version, report->subject_buffer)) return report_continues(report);
    return fail(&report->refusal, TALLY_E_INVALID,
                "'%.100s' is not a version; use MODEL/VERSION", order->version);
}

static enum tally_err read_and_write(struct attempt *attempt)
{
    const bool witnessed = attempt->source.remote != NULL;

    if (witnessed) (void)pthread_mutex_lock(&in_use);
    enum tally_err err = open_reader(attempt);

    if (err == TALLY_OK) err = write_file(attempt);
    mirror_reader_close(attempt->report.reader);
    if (witnessed) (void)pthread_mutex_unlock(&in_use);
    return err;
}

/* A source prints its errors. Those of the later steps replace the notes that precede them. */
static enum tally_err attempt_once(struct download *download)
{
    FILE *messages = fmemopen(download->error, sizeof download->error - 1, "w");
    struct attempt attempt = {.download = download,
                              .output = {.out = messages, .err = messages, .json = true}};
    const struct tally_diag *refusal = &attempt.report.refusal;

    if (messages == NULL) return TALLY_E_NO_MEMORY;
    output_begin(&attempt.output);
    enum tally_err err = report_open(&attempt.output, download->order.kind, &attempt.report);

    if (err == TALLY_OK) err = take_order(&attempt);
    if (err == TALLY_OK) err = open_source(&attempt);
    if (err == TALLY_OK) err = read_and_write(&attempt);
    (void)fclose(messages);
    if (refusal->text[0] != '\0')
        (void)snprintf(download->error, sizeof download->error, "%s", refusal->text);
    report_close(&attempt.report);
    source_close(&attempt.source);
    if (err != TALLY_OK && download->fd >= 0) (void)close(download->fd);
    if (err != TALLY_OK) download->fd = -1;
    return err;
}

/* A mirror is busy while it catches up, and if it has moved too far ahead of a reader. */
enum tally_err download_write(struct download *download)
{
    static const struct timespec pause = {.tv_nsec = 100L * 1000 * 1000};
    enum tally_err err;

    while ((err = attempt_once(download)) == TALLY_E_BUSY) (void)nanosleep(&pause, NULL);
    text_cut_end(download->error);
    return err;
}
