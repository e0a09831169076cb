/* Answers GET /status with a status proof under the folder's `checkpoint` note.
 *
 * A status proof must be of the last record of its checkpoint. The mirror keeps the state tree
 * of only its last few checkpoints, which is less than outside witnesses may need. So while
 * `checkpoint` waits for them, a second replay stops there. It saves its state in the
 * subdirectory `state` of the folder, and resumes from there. One thread owns the replay and
 * answers every request, so no worker of the HTTP server waits for it. Requests for large
 * proofs have their own queue, so another request waits for at most one of them. */
#include "server/tiles/status.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/audit/audit.h"
#include "auditor/log/cluster.h"
#include "auditor/log/mirror/mirror.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/text/text.h"
#include "formats/event/event_types.h"
#include "formats/merkle/tile_tree.h"
#include "formats/receipt/receipt.h"
#include "http_server/server.h"
#include "program/allocated.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/tiles/read.h"

/* ---- the query ---- */

/* Like status_query_parse(), but also adds the request's weight digests to the question, which
 * borrows `weights`. */
static const char *parse_request(const struct http_request *request,
                                 struct tally_hash weights[STATUS_WEIGHTS_MAX],
                                 struct eligibility_question *question)
{
    const char *text = http_header(request, STATUS_WEIGHTS_HEADER);
    const char *fault = status_query_parse(request, question);
    const size_t digits = 2 * TALLY_HASH_BYTES;

    if (fault != NULL) return fault;
    question->weights = weights;
    while (text != NULL) {
        if (question->weights_count == STATUS_WEIGHTS_MAX || strcspn(text, ",") != digits ||
            !bytes_unhex(text, digits, weights[question->weights_count++].bytes,
                         TALLY_HASH_BYTES))
            return "'" STATUS_WEIGHTS_HEADER "' must list at most 160 weight digests of 64 "
                   "hexadecimal digits, separated by commas";
        text = text[digits] == ',' ? text + digits + 1 : NULL;
    }
    return NULL;
}

const char *status_query_parse(const struct http_request *request,
                               struct eligibility_question *ret_question)
{
    const char *environment = http_query(request, "environment");
    const char *endpoint = http_query(request, "endpoint");
    const char *root = http_query(request, "root"), *model = http_query(request, "model");
    const char *version = http_query(request, "version");

    if ((environment == NULL) == (endpoint == NULL) || root == NULL ||
        request->query.count != 2u + (model != NULL) + (version != NULL))
        return "give 'root', either 'environment' or 'endpoint', and optionally 'model' and "
               "'version', once each";
    *ret_question = (struct eligibility_question){.environment = text_bytes(environment),
                                                  .endpoint = endpoint,
                                                  .model = model,
                                                  .version = version};
    if (environment != NULL && !event_segment_valid(environment))
        return "'environment' must be the name of an environment, such as production";
    if (endpoint != NULL && event_subject_kind(endpoint, NULL) != SUBJECT_ENDPOINT)
        return "'endpoint' must have the form endpoint/NAME";
    if (!bytes_unhex(root, strlen(root), ret_question->root.bytes, TALLY_HASH_BYTES))
        return "'root' must be a manifest root of 64 hexadecimal digits";
    if (model != NULL && event_subject_kind(model, NULL) != SUBJECT_MODEL)
        return "'model' must have the form model/NAME";
    if (version != NULL && event_subject_kind(version, NULL) != SUBJECT_VERSION)
        return "'version' must have the form model/NAME/version/VERSION";
    return NULL;
}

/* ---- the state at the checkpoint ---- */

enum {
    STEP_RECORDS = 64 * 1024, /* between saves; requests wait for one step at most */
    MIRROR_WAIT_MS = 2000,    /* for the mirror to verify the checkpoint */
    MIRROR_PAUSE_MS = 100,    /* after it has refused a reader */
    NEAR_RECORDS = 1024,      /* a private replay that is further behind is opened again */
};

struct status_replay {
    struct mirror *mirror;
    struct tile_folder *folder;
    char state[DISK_PATH_MAX];
    struct source source; /* its arena holds the note and what `parts` points to */
    struct audit_options options;
    struct audit_result result;
    struct audit *audit;          /* NULL before the first step, and after a failure */
    struct mirror_reader *reader; /* in place of `audit` unless `witnessed` */
    struct ledger_replay *past;   /* of that reader; it advances only for a proof */
    bool witnessed;
    bool ready; /* the source's checkpoint is reached, and the fields below are set */

    struct receipt_parts parts; /* those that all proofs under the checkpoint share */
    struct merkle_proof path;
    uint64_t time_ms; /* of the last record */

    struct tile_tree tree;
    struct arena *scratch;
};

/* `replay` is zeroed. The arguments must outlive it, and it is never closed. */
static void open_replay(struct status_replay *replay, struct output *output,
                        struct mirror *mirror)
{
    replay->mirror = mirror;
    replay->folder = mirror_folder(mirror);
    replay->source.directory = tile_folder_directory(replay->folder);
    (void)snprintf(replay->state, sizeof replay->state, "%s/state", replay->source.directory);
    /* Clients verify each proof against the checkpoint, so they do not rely on this replay. */
    replay->options = (struct audit_options){.output = output,
                                             .source = &replay->source,
                                             .threads = 1,
                                             .state = replay->state,
                                             .step = STEP_RECORDS,
                                             .skip_signatures = true};
    replay->source.arena = arena_or_stop();
    replay->scratch = arena_or_stop();
}

static uint64_t checkpoint_size(const struct status_replay *replay)
{
    return replay->source.checkpoint.checkpoint.size;
}

static void close_states(struct status_replay *replay)
{
    audit_close(replay->audit);
    replay->audit = NULL;
    replay_close(replay->past);
    replay->past = NULL;
    mirror_reader_close(replay->reader);
    replay->reader = NULL;
    replay->ready = false;
}

static enum tally_err fail_replay(struct status_replay *replay, enum tally_err err,
                                  struct tally_diag *diag)
{
    if (diag->text[0] == '\0') *diag = replay->result.diag;
    if (diag->text[0] == '\0') tally_diag_set(diag, "%s", tally_err_text(err));
    close_states(replay);
    return TALLY_E_CORRUPT;
}

/* ---- advancing ---- */

static enum tally_err read_last_record(struct status_replay *replay, struct tally_diag *diag)
{
    const uint64_t last = replay->parts.index;
    struct replay_item *item = arena_alloc(replay->source.arena, sizeof *item);
    struct bytes *record = &replay->parts.extra.record, leaves[TILES_WIDTH];
    uint8_t *data = NULL;
    enum tally_err err =
        export_bundle_read(replay->source.directory, last / TILES_WIDTH,
                           (uint32_t)(last % TILES_WIDTH) + 1, &data, leaves, diag);

    if (err != TALLY_OK) return err;
    *record = arena_copy(replay->source.arena, leaves[last % TILES_WIDTH]);
    free(data);
    if (item == NULL || record->data == NULL) return TALLY_E_NO_MEMORY;
    err = replay_decode(*record, last, replay->source.arena, item, diag);
    if (err == TALLY_OK) replay->time_ms = item->record.time_ms;
    return err;
}

static enum tally_err prepare_parts(struct status_replay *replay, struct tally_diag *diag)
{
    const uint64_t size = checkpoint_size(replay);
    const struct links links = source_links(&replay->source);
    struct receipt_parts *parts = &replay->parts;

    *parts = (struct receipt_parts){.index = size - 1, .path = replay->path.hashes};
    parts->extra.chain_count = proof_extra_chain_fits(links.list, links.count);
    if (links.count > 0)
        parts->extra.chain = links.list + links.count - parts->extra.chain_count;
    replay->tree = (struct tile_tree){
        .read = tile_folder_hashes, .context = replay->folder, .size = size, .diag = diag};
    const struct merkle_reader reader = tile_tree_reader(&replay->tree);
    const enum tally_err err = merkle_prove_inclusion(&reader, size - 1, size, &replay->path);

    parts->path_count = replay->path.count;
    return err == TALLY_OK ? read_last_record(replay, diag) : err;
}

static enum tally_err advance_own(struct status_replay *replay, uint64_t reached)
{
    enum tally_err err = replay->audit == NULL
                             ? audit_open(&replay->options, &replay->result, &replay->audit)
                             : TALLY_OK;

    if (err != TALLY_OK || checkpoint_size(replay) == reached) return err;
    err = audit_continue(replay->audit);
    return err == TALLY_OK ? audit_save(replay->audit) : err;
}

/* The mirror may skip the note, so a later one takes its place. No note waits for witnesses. */
static enum tally_err await_mirror(struct status_replay *replay, struct tally_diag *diag)
{
    struct source *source = &replay->source;
    const uint64_t wanted = checkpoint_size(replay);
    const uint64_t end_ms = clock_monotonic_ms() + MIRROR_WAIT_MS;

    for (uint64_t size = mirror_size(replay->mirror); size < wanted;) {
        if (clock_monotonic_ms() >= end_ms) return TALLY_E_BUSY;
        size = mirror_wait(replay->mirror, size, MIRROR_PAUSE_MS);
    }
    const enum tally_err err = replay->reader == NULL
                                   ? mirror_reader_open(replay->mirror, &replay->reader, diag)
                                   : mirror_reader_refresh(replay->reader, diag);

    if (err == TALLY_E_IO || err == TALLY_E_NO_MEMORY) return err;
    if (err != TALLY_OK || mirror_reader_size(replay->reader) < wanted) {
        close_states(replay); /* the follower reports the cause */
        if (err != TALLY_E_STALE) (void)poll(NULL, 0, MIRROR_PAUSE_MS);
        return TALLY_E_BUSY;
    }
    if (mirror_reader_size(replay->reader) == wanted) return TALLY_OK;
    const struct bytes note =
        arena_copy(source->arena, mirror_checkpoint(replay->reader)->note);

    return note.data == NULL ? TALLY_E_NO_MEMORY
                             : export_checkpoint_parse(note, &source->checkpoint, diag);
}

/* Replays a bounded number of records if `witnessed`, and otherwise waits briefly for the
 * mirror. Errors: TALLY_E_BUSY (the checkpoint is not reached
 * yet), TALLY_E_NOT_FOUND (there is none), and TALLY_E_CORRUPT for any failure, after which the
 * next call starts again from the saved state. */
static enum tally_err advance_replay(struct status_replay *replay, bool witnessed,
                                     struct tally_diag *diag)
{
    struct source *source = &replay->source;
    struct export_checkpoint note;

    if (witnessed != replay->witnessed) close_states(replay);
    replay->witnessed = witnessed;
    const uint64_t reached = replay->ready ? checkpoint_size(replay) : 0;

    /* The folder's note can gain newer cosignatures without growing. */
    arena_reset(replay->scratch);
    if (replay->ready &&
        tile_folder_note(replay->folder, TILE_CHECKPOINT, replay->scratch, &note) == TALLY_OK &&
        bytes_equal(note.note, source->checkpoint.note))
        return TALLY_OK;
    if (tile_folder_size(replay->folder, TILE_CHECKPOINT) == 0) return TALLY_E_NOT_FOUND;
    diag->text[0] = '\0';
    replay->ready = false;
    arena_reset(source->arena);
    enum tally_err err =
        tile_folder_note(replay->folder, TILE_CHECKPOINT, source->arena, &source->checkpoint);

    if (err == TALLY_OK)
        err = witnessed ? advance_own(replay, reached) : await_mirror(replay, diag);
    if (witnessed ? err == TALLY_OK && !replay->result.whole : err == TALLY_E_BUSY)
        return TALLY_E_BUSY;
    if (err == TALLY_OK) err = prepare_parts(replay, diag);
    if (err != TALLY_OK) return fail_replay(replay, err, diag);
    replay->ready = true;
    return TALLY_OK;
}

/* ---- proving ---- */

static enum tally_err reach_past(struct status_replay *replay, struct tally_diag *diag)
{
    const uint64_t size = checkpoint_size(replay);

    if (replay->past != NULL && replay_size(replay->past) <= size &&
        size - replay_size(replay->past) <= NEAR_RECORDS)
        return mirror_replay_to(replay->reader, replay->past, size, NULL, NULL, diag);
    replay_close(replay->past);
    replay->past = NULL;
    return mirror_replay_at(replay->reader, size, NULL, &replay->past, diag);
}

/* Writes a status proof, which is valid until the next call. Errors: TALLY_E_LEVEL,
 * TALLY_E_TOO_LARGE, TALLY_E_INVALID, TALLY_E_NOT_FOUND, TALLY_E_BUSY (the mirror has moved
 * on), and TALLY_E_CORRUPT for any failure of the replay. */
static enum tally_err prove_answer(struct status_replay *replay,
                                   const struct eligibility_question *question,
                                   enum proof_limit limit, struct bytes *ret_proof,
                                   struct tally_diag *diag)
{
    struct receipt_parts parts = replay->parts;

    arena_reset(replay->scratch);
    enum tally_err err = replay->witnessed ? TALLY_OK : reach_past(replay, diag);

    if (err != TALLY_OK && err != TALLY_E_STALE) return fail_replay(replay, err, diag);
    if (err == TALLY_OK)
        err =
            replay_prove_answer(replay->witnessed ? audit_replay(replay->audit) : replay->past,
                                question, limit, replay->scratch, &parts.extra, diag);
    if (!replay->witnessed && (err == TALLY_E_BUSY || err == TALLY_E_STALE)) {
        close_states(replay);
        return TALLY_E_BUSY;
    }
    parts.extra.record = replay->parts.extra.record;
    parts.extra.chain = replay->parts.extra.chain;
    parts.extra.chain_count = replay->parts.extra.chain_count;
    parts.checkpoint = replay->source.checkpoint.note;
    if (err == TALLY_OK) err = receipt_format(&parts, replay->scratch, ret_proof);
    if (err == TALLY_OK || err == TALLY_E_LEVEL || err == TALLY_E_TOO_LARGE ||
        err == TALLY_E_INVALID || err == TALLY_E_NOT_FOUND)
        return err;
    return fail_replay(replay, err, diag);
}

/* ---- the route ---- */

enum {
    LOOK_MS = 100,         /* how often an idle replay looks for a new checkpoint */
    RETRY_MS_FIRST = 1000, /* the pause after a failure of the replay; it doubles each time */
    RETRY_MS_MAX = 60 * 1000,
    IDLE_MS = 60 * 1000,  /* a request for an older state starts a checkpoint */
    RENEW_MS = 10 * 1000, /* the pause after asking the leader for one */
};

struct tiles_status {
    struct follower *follower;
    const struct source_options *log;
    const atomic_bool *witnessed;
    _Atomic uint64_t size, proofs, refusals; /* metrics */

    /* Only the replay's thread uses these. */
    struct status_replay replay;
    enum tally_err state; /* as from advance_replay() */
    uint64_t retry_ms;    /* after a failure: the time of the next attempt (monotonic) */
    uint64_t pause_ms;    /* the last pause after a failure, or 0 */

    struct queue *waiting; /* requests; further ones get status 503 */
    struct queue *large;   /* the same for requests whose proof exceeds PROOF_LIMIT_SMALL */
    struct queue *idle;    /* has one item after a request was answered from an old state */
};

static struct http_response unavailable(struct tiles_status *status, const char *why)
{
    status->refusals++;
    return tiles_refuse(NULL, 503, why);
}

static void enqueue(struct tiles_status *status, struct queue *queue,
                    const struct http_request *request)
{
    if (!queue_push(queue, (void *)request))
        http_answer(request, unavailable(status, "too many requests are waiting; try again"));
}

struct http_response tiles_status_handle(struct tiles_status *status,
                                         const struct http_request *request)
{
    struct eligibility_question question;
    struct tally_hash weights[STATUS_WEIGHTS_MAX];
    /* The request is parsed again for the answer, which keeps the queue small. */
    const char *fault = parse_request(request, weights, &question);

    if (fault != NULL) return tiles_refuse(NULL, 400, fault);
    http_defer(request);
    enqueue(status, status->waiting, request);
    return (struct http_response){0};
}

/* ---- the replay's thread ---- */

static void take_state(struct tiles_status *status, enum tally_err state,
                       const struct tally_diag *diag)
{
    status->state = state;
    if (state == TALLY_OK) status->size = checkpoint_size(&status->replay);
    if (state != TALLY_E_CORRUPT) {
        status->pause_ms = 0;
        return;
    }
    status->pause_ms = min_u64(max_u64(2 * status->pause_ms, RETRY_MS_FIRST), RETRY_MS_MAX);
    status->retry_ms = clock_monotonic_ms() + status->pause_ms;
    output_note(status->replay.options.output,
                "cannot replay the log for /status, and will try again: %s", diag->text);
}

/* Sets *ret_deferred, and returns no response, if the request needs and accepts a larger proof
 * than `limit` allows. */
static struct http_response build_response(struct tiles_status *status,
                                           const struct http_request *request,
                                           enum proof_limit limit, bool *ret_deferred)
{
    struct eligibility_question question = {0};
    struct tally_hash weights[STATUS_WEIGHTS_MAX];
    static const char behind[] = "the replay has not reached the checkpoint yet";
    static const char failed[] = "the replay of the log failed; see the tile server's messages";
    struct tally_diag diag = {""};
    struct bytes proof = {0};

    if (http_abandoned(request)) return (struct http_response){0};
    if (status->state == TALLY_E_NOT_FOUND)
        return unavailable(status, "no checkpoint satisfies the trust file yet");
    if (status->state == TALLY_E_BUSY) return unavailable(status, behind);
    if (status->state != TALLY_OK) return unavailable(status, failed);
    if (clock_wall_ms() > status->replay.time_ms + IDLE_MS)
        (void)queue_push(status->idle, status);
    (void)parse_request(request, weights, &question);
    const enum tally_err err = prove_answer(&status->replay, &question, limit, &proof, &diag);

    *ret_deferred = err == TALLY_E_TOO_LARGE && limit == PROOF_LIMIT_SMALL;
    if (*ret_deferred) return (struct http_response){0};
    if (err == TALLY_OK) {
        status->proofs++;
        return http_response_copy(200, TILES_TEXT, proof);
    }
    if (err == TALLY_E_CORRUPT || err == TALLY_E_BUSY) {
        take_state(status, err, &diag);
        return unavailable(status, err == TALLY_E_BUSY ? behind : failed);
    }
    /* The checkpoint may be older than the upgrade or the registration that a node has seen. */
    if (err == TALLY_E_NOT_FOUND && question.endpoint != NULL)
        return unavailable(status, "the endpoint is not registered as of the checkpoint");
    if (err == TALLY_E_LEVEL && question.endpoint != NULL)
        return unavailable(status, "the checkpoint's feature level has no status proofs for an "
                                   "endpoint; run 'tally cluster upgrade'");
    if (err == TALLY_E_LEVEL)
        return unavailable(status, "the checkpoint's feature level has no status proofs; run "
                                   "'tally cluster upgrade'");
    return tiles_refuse(NULL, 400, diag.text[0] != '\0' ? diag.text : tally_err_text(err));
}

static void answer_request(struct tiles_status *status, const struct http_request *request,
                           enum proof_limit limit)
{
    bool deferred = false;
    const struct http_response response = build_response(status, request, limit, &deferred);

    if (deferred)
        enqueue(status, status->large, request);
    else
        http_answer(request, response);
}

/* The requests are taken before the replay advances, so each gets a proof under a checkpoint
 * that is at least as new as /checkpoint was when the request arrived. */
static enum tally_err run_replay(void *context)
{
    struct tiles_status *status = context;
    const struct http_request *taken[TILES_QUEUE];

    for (;;) {
        const struct http_request *large = queue_pop(status->large, 0);
        const uint64_t wait_ms = status->state == TALLY_E_BUSY || large != NULL ? 0 : LOOK_MS;
        const size_t count = tiles_take_requests(status->waiting, wait_ms, taken);
        struct tally_diag diag = {""};

        if (clock_monotonic_ms() >= status->retry_ms)
            take_state(status, advance_replay(&status->replay, *status->witnessed, &diag),
                       &diag);
        for (size_t i = 0; i < count; i++) answer_request(status, taken[i], PROOF_LIMIT_SMALL);
        if (large != NULL) answer_request(status, large, PROOF_LIMIT_FULL);
    }
    return TALLY_OK;
}

/* ---- renewing the checkpoint of an idle ledger ---- */

/* A request for any proof makes the leader start a checkpoint if its newest is a minute old.
 * The loop that follows the nodes reports their outages. */
static enum tally_err run_renewals(void *context)
{
    const struct tiles_status *status = context;
    struct cluster_options cluster = source_cluster(status->log);

    cluster.timeout_ms = RENEW_MS;
    while (queue_pop(status->idle, UINT64_MAX) != NULL) {
        const struct tally_subject_result *result = NULL;
        struct tally_client *client = NULL;

        if (cluster_connect(&cluster, false, &client, NULL) == TALLY_OK &&
            tally_client_subject_proof(client, "ledger", &result, NULL) == TALLY_OK)
            follower_wake(status->follower);
        tally_client_result_free(result);
        tally_client_close(client);
        (void)poll(NULL, 0, RENEW_MS);
    }
    return TALLY_OK;
}

/* ---- starting ---- */

struct tiles_status *tiles_status_start(struct output *output, struct mirror *mirror,
                                        struct follower *follower,
                                        const struct source_options *log,
                                        const atomic_bool *witnessed)
{
    struct tiles_status *status = allocated(calloc(1, sizeof *status));

    status->follower = follower;
    status->log = log;
    status->witnessed = witnessed;
    status->state = TALLY_E_BUSY;
    open_replay(&status->replay, output, mirror);
    ALLOCATED(queue_open(TILES_QUEUE, &status->waiting) == TALLY_OK &&
              queue_open(TILES_QUEUE, &status->large) == TALLY_OK &&
              queue_open(1, &status->idle) == TALLY_OK);
    runtime_start(run_replay, status);
    runtime_start(run_renewals, status);
    return status;
}

void tiles_status_metrics(struct tiles_status *status, FILE *out)
{
    metrics_put(out, "tally_tiles_status_records", "Records in the state that answers /status.",
                (double)status->size);
    metrics_put(out, "tally_tiles_status_proofs_total", "Status proofs served.",
                (double)status->proofs);
    metrics_put(out, "tally_tiles_status_unavailable_total",
                "Requests for /status that got 503.", (double)status->refusals);
}
