/* What a service with an outbox does for events that outlast an outage: it drafts them, decides
 * whether they can still be sent, uploads their documents, and keeps their denials.
 *
 * An event with a note (client/workflow/offline/offline.h) is alone in its batch. A
 * registration with a note is sent only after its searches have run and have found no link, and
 * a pass only after its checks. A result that may be a failure is sent without them. An event
 * that is not sent moves to the .refused file with its note, and ends with an error. */
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/json_tree.h"
#include "base/text/text.h"
#include "client/recorder/denials.h"
#include "client/recorder/recorder_internal.h"
#include "client/terms.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/make.h"
#include "client/workflow/offline/document_spool.h"
#include "client/workflow/offline/offline.h"
#include "crypto/hash.h"
#include "formats/record/batch.h"

enum {
    UPLOAD_PAUSE_MS = 5000,
    FAILURES_MAX = 3, /* of a check while the ledger answers, before a stop goes on */
};

/* ---- drafting ---- */

enum tally_err tally_service_stage(struct tally_service *service, struct tally_client *client,
                                   const struct tally_workflow *workflow, tally_note *routine,
                                   bool for_posting, char **ret_event,
                                   struct tally_staged **ret_staged, struct tally_diag *diag)
{
    struct offline_terms terms = {&service->home, routine, for_posting, false,
                                  service->outbox_max};

    if (service->outbox_path == NULL || service->pid != getpid())
        return make_with(client, workflow,
                         &(struct make_terms){&cluster_client_calls, NULL, routine, NULL},
                         ret_event, ret_staged, diag);
    pthread_mutex_lock(&service->lock);
    terms.is_stalled = service->trouble[0] != '\0';
    pthread_mutex_unlock(&service->lock);
    return offline_draft(client, workflow, &terms, ret_event, ret_staged, diag);
}

enum tally_err tally_service_draft(struct tally_service *service, struct tally_client *client,
                                   const struct tally_workflow *workflow, char **ret_event,
                                   struct tally_diag *diag)
{
    return tally_service_stage(service, client, workflow, NULL, true, ret_event, NULL, diag);
}

/* ---- facts ---- */

static enum tally_err fail_without_outbox(struct tally_diag *diag)
{
    return fail(diag, TALLY_E_INVALID, "only a service with an outbox remembers facts");
}

enum tally_err tally_service_remember(struct tally_service *service, const char *subject,
                                      const uint8_t registration[32], const uint8_t root[32],
                                      struct tally_diag *diag)
{
    const char *why = "";
    struct fact fact;

    if (service->outbox_path == NULL) return fail_without_outbox(diag);
    if (!event_subject_fits(SUBJECT_ANY, event_subject_kind(subject, &why)))
        return fail(diag, TALLY_E_INVALID,
                    "'%.100s' is not a subject, such as model/scorer/version/7: %s", subject,
                    why);
    (void)facts_get(&service->home, subject, &fact);
    if (registration != NULL) memcpy(fact.registered.bytes, registration, TALLY_HASH_BYTES);
    if (root != NULL) memcpy(fact.root.bytes, root, TALLY_HASH_BYTES);
    return facts_put(&service->home, subject, &fact, diag);
}

enum tally_err tally_service_remember_level(struct tally_service *service, uint32_t level,
                                            struct tally_diag *diag)
{
    if (service->outbox_path == NULL) return fail_without_outbox(diag);
    if (level == 0) return fail(diag, TALLY_E_INVALID, "the lowest feature level is 1");
    return facts_put(&service->home, FACTS_LEVEL, &(struct fact){.level = level}, diag);
}

static bool registers_input(enum event_type type)
{
    return type == EVENT_VERSION_REGISTERED || type == EVENT_BASE_MODEL_REGISTERED ||
           type == EVENT_DATASET_REGISTERED;
}

/* The ledger denies a second registration of a subject, so a known one is not replaced. */
void recorder_remember_queued(const struct tally_service *service, const struct event *event)
{
    struct fact fact;

    if (service->outbox_path == NULL || !registers_input(event->type) ||
        event_own_artifact(event) == NULL || facts_get(&service->home, event->subject, &fact))
        return;
    fact = (struct fact){event->hash, event_own_artifact(event)->manifest_root, 0, true};
    (void)facts_put(&service->home, event->subject, &fact, NULL);
}

static void settle_fact(const struct tally_service *service, const struct queued_event *queued,
                        bool is_allowed)
{
    struct fact fact;

    if (!registers_input(queued->type) || !facts_get(&service->home, queued->subject, &fact) ||
        !fact.queued || !hash_equal(&fact.registered, &queued->hash))
        return;
    fact.queued = false;
    if (is_allowed)
        (void)facts_put(&service->home, queued->subject, &fact, NULL);
    else
        facts_forget(&service->home, queued->subject);
}

/* ---- outcomes ---- */

void recorder_keep_outcome(struct tally_service *service, const struct queued_event *queued,
                           const struct tally_recorded *recorded)
{
    const enum tally_err err = recorded->err;
    const bool is_allowed = err == TALLY_OK || err == TALLY_E_QUORUM;

    if (service->outbox_path == NULL) return;
    if (queued->is_taken &&
        (err == TALLY_E_TIMEOUT || err == TALLY_E_SPLIT_VIEW || err == TALLY_E_WRONG_LEDGER))
        return; /* it stays in the outbox */
    settle_fact(service, queued, is_allowed);
    if (is_allowed) (void)denials_remove(service->home.path, queued->hash.bytes);
    if (is_allowed || !queued->is_taken) return;
    if (denials_add(service->home.path, queued->type, queued->subject, queued->is_stop,
                    recorded) == TALLY_OK ||
        queued->done != NULL)
        return;
    /* Nobody would learn of the denial, so the next process gets the event again. */
    pthread_mutex_lock(&service->lock);
    service->pinned = true;
    pthread_mutex_unlock(&service->lock);
}

enum tally_err tally_service_denials(struct tally_service *service, char **ret_json)
{
    json_t *reports =
        service->outbox_path == NULL ? json_array() : denials_list(service->home.path);

    *ret_json = reports == NULL ? NULL : json_tree_text(reports, JSON_COMPACT);
    json_decref(reports);
    return *ret_json == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

bool tally_service_acknowledge(struct tally_service *service, const uint8_t event_hash[32])
{
    return service->outbox_path != NULL && denials_remove(service->home.path, event_hash);
}

void recorder_warn_of_denials(const struct tally_service *service, struct tally_diag *diag)
{
    json_t *reports = denials_list(service->home.path);

    if (json_array_size(reports) > 0)
        tally_diag_set(diag,
                       "%zu queued events were denied or held back, and are not acknowledged; "
                       "list them with 'tally outbox %s'",
                       json_array_size(reports), service->home.path);
    json_decref(reports);
}

/* ---- the check before an event is sent ---- */

/* Is the batch a registration of the subject in `context`? Then it ends the reading. */
static enum tally_err find_registration(void *context, const struct outbox_batch *batch)
{
    const struct event *wanted = context;
    struct arena *arena = NULL;
    struct batch decoded;
    bool found = false;

    if (arena_open(0, &arena) == TALLY_OK &&
        batch_check(batch->bytes, &wanted->ledger_id, arena, &decoded, NULL) == TALLY_OK)
        for (uint32_t i = 0; i < decoded.events_count; i++)
            found |= registers_input(decoded.events[i].type) &&
                     text_same(decoded.events[i].subject, wanted->subject);
    arena_close(arena);
    return found ? TALLY_E_CONFLICT : TALLY_OK;
}

/* The ledger would deny a result or a quarantine whose subject's registration was held back,
 * and a denial is final. In the .refused file, it can be sent after a new registration. */
static enum tally_err check_subject(const struct tally_service *service, struct event *event,
                                    struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, service->sender};
    char path[DISK_PATH_MAX + sizeof OUTBOX_REFUSED];
    struct found_subject found;

    (void)snprintf(path, sizeof path, "%s" OUTBOX_REFUSED, service->home.path);
    if (outbox_read(path, NULL, NULL, find_registration, event, NULL) != TALLY_E_CONFLICT)
        return TALLY_OK;
    const enum tally_err err = find_subject(cluster, event->subject, &found, diag);

    if (err != TALLY_E_NOT_FOUND) return err;
    return fail(diag, TALLY_E_INVALID,
                "%sthe event was held back with the registration of %s; register that again, "
                "and then send the outbox's " OUTBOX_REFUSED " file",
                event_is_stop(event) ? "nothing was stopped: " : "", event->subject);
}

static enum tally_err check_event(const struct tally_service *service,
                                  const struct outgoing_batch *outgoing, bool *ret_is_pass,
                                  struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, service->sender};
    struct arena *arena = NULL;
    struct batch batch;
    enum tally_err err = arena_open(0, &arena);

    if (err == TALLY_OK)
        err = batch_check(buffer_bytes(outgoing->batch), &service->ledger_id, arena, &batch,
                          diag);
    if (err == TALLY_OK) {
        struct event event = batch.events[0];

        cluster_scope_begin(cluster);
        err = event.type == EVENT_VERSION_REGISTERED
                  ? offline_search(cluster, &event, buffer_bytes(outgoing->note), diag)
                  : check_subject(service, &event, diag);
        if (err == TALLY_OK && event.type == EVENT_EVALUATION_RECORDED)
            err = offline_check_result(cluster, &event, buffer_bytes(outgoing->note),
                                       service->signers_count > 0 ? service->signers : NULL,
                                       ret_is_pass, diag);
        cluster_scope_end(cluster);
    }
    arena_close(arena);
    return err;
}

/* Does a stop about another subject wait behind this event? */
static bool blocks_stop(struct tally_service *service, const struct queued_event *blocker)
{
    bool blocks = false;

    pthread_mutex_lock(&service->lock);
    for (const struct outgoing_batch *other = TAILQ_FIRST(&service->packed); other != NULL;
         other = TAILQ_NEXT(other, link))
        for (const struct queued_event *queued = other->first; queued != NULL;
             queued = queued->next)
            blocks |= queued->is_stop && !text_same(queued->subject, blocker->subject);
    pthread_mutex_unlock(&service->lock);
    return blocks;
}

/* Such a credential reads the ledger's id, but no record. */
static bool awaits_operator(struct tally_client *client, struct tally_diag *diag)
{
    const struct tally_log_result *log = nullptr;
    const enum tally_err err =
        tally_client_log(client, &(struct tally_log_query){.from = 1, .limit = 1}, &log, diag);

    tally_client_result_free(log);
    return err == TALLY_E_BUSY && client_error_cause(client) == RPC_ERROR_AWAITS_OPERATOR;
}

enum tally_err recorder_check(struct tally_service *service, struct outgoing_batch *outgoing,
                              struct tally_diag *diag)
{
    const struct cluster cluster = {&cluster_client_calls, service->sender};
    const struct queued_event *queued = outgoing->first;
    struct tally_hash ledger_id;
    bool is_pass = false;
    /* This read is linearizable, so it tells an outage from a check that fails. */
    enum tally_err err = cluster_ledger_id(cluster, &ledger_id, diag);

    if (err == TALLY_OK && !hash_equal(&ledger_id, &service->ledger_id))
        return fail(diag, TALLY_E_TIMEOUT, "the nodes belong to another ledger");
    if (tally_err_retry(err) || (!queued->is_stop && !blocks_stop(service, queued) &&
                                 awaits_operator(service->sender, diag))) {
        outgoing->failures_count = 0;
        return TALLY_E_TIMEOUT;
    }
    err = check_event(service, outgoing, &is_pass, diag);
    if (err == TALLY_OK || err == TALLY_E_INVALID) return err;
    if (outgoing->failures_count < FAILURES_MAX) outgoing->failures_count++;
    if (outgoing->failures_count < FAILURES_MAX) return TALLY_E_TIMEOUT;
    const struct tally_diag cause = *diag;

    if (is_pass) return fail(diag, TALLY_E_INVALID, "the pass was held back: %s", cause.text);
    if (queued->type != EVENT_VERSION_REGISTERED) return TALLY_OK; /* the ledger decides */
    if (!blocks_stop(service, queued)) return TALLY_E_TIMEOUT;
    return fail(diag, TALLY_E_INVALID,
                "the registration was held back, because a stop waited behind it: %s",
                cause.text);
}

/* ---- documents ---- */

/* No event waits for this thread. Its last attempt follows the last event, so that a short
 * process that has sent its events also sends their documents. */
void *recorder_upload(void *context)
{
    struct tally_service *service = context;
    const struct tally_signer *signer = service->signers_count > 0 ? service->signers : NULL;

    pthread_mutex_lock(&service->lock);
    for (bool is_last = false; !is_last;) {
        const uint64_t recorded = service->recorded;
        const bool is_ours = service->outbox_err == TALLY_OK;
        struct tally_diag diag = {""};

        is_last = service->stop;
        pthread_mutex_unlock(&service->lock);
        const bool failed = is_ours && document_spool_upload(&service->home, service->sender,
                                                             signer, &diag) != TALLY_OK;
        const struct timespec until = clock_deadline(UPLOAD_PAUSE_MS);

        pthread_mutex_lock(&service->lock);
        service->upload_why = failed ? diag : (struct tally_diag){""};
        while (!service->stop)
            if (pthread_cond_timedwait(&service->stopped, &service->lock, &until) != 0) break;
        if (service->stop && failed && service->recorded == recorded) break;
    }
    pthread_mutex_unlock(&service->lock);
    return NULL;
}
