/* Sends the members' notes to the outside witnesses, and publishes the cosigned ones.
 *
 * One mutex guards the rounds and the status of every witness. A thread releases it for each
 * request, file or message, so a slow witness delays nothing else. Only a verified cosignature
 * enters a round. A failure is printed when it differs from the last one, and the request and
 * the answer of a conflict are saved as evidence. */
#include "server/tiles/cosigning.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "auditor/log/export_dir.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "crypto/x509/key_authority.h"
#include "formats/merkle/tile_tree.h"
#include "formats/note/add_checkpoint.h"
#include "formats/note/trust.h"
#include "program/allocated.h"
#include "server/runtime/metrics.h"
#include "server/runtime/plain.h"
#include "server/tiles/read.h"
#include "wire/http/client.h"
#include "wire/http/url.h"

/* ---- one add-checkpoint request ---- */

#define COSIGNING_EVIDENCE "evidence" /* the subdirectory of the tile folder */

enum { COSIGNING_URL_SIZE = TRUST_URL_MAX + sizeof "/" ADD_CHECKPOINT_PATH };

/* Set the first group of members and the two sizes of `answer`, and zero the rest. */
struct cosigning_call {
    const struct cosigning_options *options;
    const struct trust_witness *witness;
    struct bytes note; /* the members' note, which has been verified */
    bool by_key; /* the witness's own key signed its last certificate; the call updates it */

    struct cosigning_answer answer;
    struct add_checkpoint_cosignature cosignature; /* if answer.verified */
    struct tally_diag diag;                        /* why answer.status is 0 */
    bool untrusted; /* `diag` is about the witness's certificate */
    struct bytes_writer request;
    struct http_reply reply;
};

/* Forms the URL of a witness's add-checkpoint call. Returns false if its prefix is not
 * valid. */
static bool url_of(const struct trust_witness *witness, char ret_url[COSIGNING_URL_SIZE])
{
    struct http_url url;

    (void)snprintf(ret_url, COSIGNING_URL_SIZE, "%s%s" ADD_CHECKPOINT_PATH, witness->url,
                   text_ends(witness->url, "/") ? "" : "/");
    return strchr(witness->url, '?') == NULL && http_url_parse(ret_url, &url);
}

static enum tally_err post_trusting(struct cosigning_call *call, struct http_call request,
                                    bool by_key, struct tally_diag *diag)
{
    struct pem_memory_file anchor;

    if (!by_key) return http_call(&request, &call->reply, diag);
    if (!key_authority_anchor(call->witness->key.public_key, &anchor)) return TALLY_E_NO_MEMORY;
    request.ca_file = anchor.path;
    const enum tally_err err = http_call(&request, &call->reply, diag);

    (void)close(anchor.fd);
    return err;
}

/* Either an authority or the witness's key must have signed its HTTPS certificate. The one that
 * did so last time is tried first. */
static enum tally_err post_to_witness(struct cosigning_call *call, struct http_call request)
{
    bool unreachable = false;

    request.ret_unreachable = &unreachable;
    request.ret_untrusted = &call->untrusted;
    const enum tally_err err = post_trusting(call, request, call->by_key, &call->diag);

    request.ret_untrusted = NULL; /* only the first attempt is reported */
    if (err == TALLY_OK || unreachable || strncasecmp(request.url, "https:", 6) != 0 ||
        post_trusting(call, request, !call->by_key, NULL) != TALLY_OK)
        return err;
    call->by_key = !call->by_key;
    return TALLY_OK;
}

static enum tally_err build_request(struct cosigning_call *call)
{
    struct add_checkpoint request = {.old_size = call->answer.old_size, .note = call->note};
    struct tile_tree tree = {.read = tiles_read_hashes,
                             .context = call->options->folder,
                             .size = call->answer.size,
                             .diag = &call->diag};
    const struct merkle_reader reader = tile_tree_reader(&tree);
    struct merkle_proof proof;
    const enum tally_err err =
        merkle_prove_consistency(&reader, request.old_size, tree.size, &proof);

    if (err != TALLY_OK) return err;
    request.hashes_count = proof.count;
    memcpy(request.hashes, proof.hashes, proof.count * sizeof proof.hashes[0]);
    call->request =
        bytes_writer(alloc_or_stop(ADD_CHECKPOINT_BODY_MAX), ADD_CHECKPOINT_BODY_MAX);
    add_checkpoint_put(&call->request, &request);
    if (!call->request.bad) return TALLY_OK;
    return fail(&call->diag, TALLY_E_TOO_LARGE, "the members' note is too large for a request");
}

/* Media types are case-insensitive, and web frameworks add parameters such as a charset. */
static bool is_size_type(const char *type)
{
    const size_t size = strcspn(type, "; \t");

    return size == strlen(ADD_CHECKPOINT_SIZE_TYPE) &&
           strncasecmp(type, ADD_CHECKPOINT_SIZE_TYPE, size) == 0;
}

/* Sends the request, with a consistency proof from the folder, and completes `answer`. */
static void send_call(struct cosigning_call *call)
{
    static const struct http_field headers[] = {{"Content-Type", "text/plain; charset=utf-8"}};
    const struct tiles_settings *settings = &call->options->settings;
    struct cosigning_answer *answer = &call->answer;
    char url[COSIGNING_URL_SIZE];
    struct note note;

    if (!url_of(call->witness, url) || build_request(call) != TALLY_OK) return;
    const struct http_call request = {.method = "POST",
                                      .url = url,
                                      .headers = {headers, 1},
                                      .body = bytes_of(call->request.data, call->request.at),
                                      .ca_file = settings->witness_ca_file,
                                      .timeout_ms = (uint32_t)settings->witness_timeout_ms,
                                      .body_max = ADD_CHECKPOINT_BODY_MAX};
    if (post_to_witness(call, request) != TALLY_OK) return;

    const struct bytes body = bytes_of(call->reply.body, call->reply.size);
    answer->status = call->reply.status;
    answer->retry_after_s = call->reply.retry_after_s;
    answer->has_size = answer->status == 409 && is_size_type(call->reply.type) &&
                       add_checkpoint_size_parse(body, &answer->witness_size);
    answer->verified = answer->status == 200 &&
                       note_parse(call->note.data, call->note.size, &note, NULL) == TALLY_OK &&
                       add_checkpoint_cosignature(body, note.text, &call->witness->key,
                                                  &call->cosignature) == TALLY_OK;
    answer->signed_s = call->cosignature.time_s;
    answer->wall_s = clock_wall_ms() / 1000;
}

/* A proxy can repeat its credential in any body other than a tree size. */
static bool may_quote(const struct cosigning_call *call)
{
    return !call->reply.proxy_login || call->answer.has_size;
}

/* Saves the request and the response of a conflict in the folder, and appends the outcome. */
static void save_call(const struct cosigning_call *call, struct text *text)
{
    struct tally_diag diag = {"out of memory"};
    const char *directory = tile_folder_directory(call->options->folder);
    char key[VKEY_TEXT_MAX], path[TILES_PATH_SIZE], *data = NULL;
    size_t size = 0;
    FILE *out = allocated(open_memstream(&data, &size));

    vkey_format(&call->witness->key, key);
    (void)fprintf(out, "witness %s\ntime %" PRIu64 "\nrequest %zu\n", key, call->answer.wall_s,
                  call->request.at);
    (void)fwrite(call->request.data, 1, call->request.at, out);
    if (may_quote(call)) {
        (void)fprintf(out, "status %u\nresponse %zu\n", call->reply.status, call->reply.size);
        (void)fwrite(call->reply.body, 1, call->reply.size, out);
    } else {
        (void)fprintf(out, "status %u\nresponse withheld\n", call->reply.status);
    }
    (void)snprintf(path, sizeof path, COSIGNING_EVIDENCE "/%08" PRIx32 "-%" PRIu64 ".txt",
                   call->witness->key.id, call->answer.size);
    text_put(text, "; it may have cosigned another history of this log");
    if (fclose(out) == 0 &&
        export_file_write_synced(directory, path, bytes_of(data, size), &diag) == TALLY_OK)
        text_put(text, "; the request and the answer are saved as %s", path);
    else
        text_put(text, "; the request and the answer were not saved: %s", diag.text);
    free(data);
}

/* ---- messages and metrics ---- */

#define COSIGNING_RECOVERY_REMEDY                                                              \
    "if it has not cosigned since the ledger's recovery, ask its operator to run 'tally "      \
    "witness accept' and restart it, or to reset a standard witness with the new log key"

#define PREFIX "tally_tiles_witness"

static const char *remedy_of_refusal(unsigned status)
{
    if (status == 403) return "give its operator the key in the trust file's 'log' line";
    if (status == 404)
        return "check its URL, and give its operator the key in the trust file's 'log' line";
    if (status / 100 == 3) return "redirects are not followed, so give it the final URL";
    return "check its URL, or ask its operator";
}

/* Prints why a call failed, and the remedy. For a conflict it also saves the call.
 * `recovering` is that of the witness's `struct cosigning_peer`. */
static void report_failure(struct output *output, const struct cosigning_call *call,
                           enum cosigning_outcome outcome, bool recovering, uint64_t pause_ms)
{
    const struct cosigning_answer *answer = &call->answer;
    char line[DELIVERY_TEXT_SIZE], excerpt[81];
    struct text text = text_begin(line, sizeof line);

    if (answer->status == 0) {
        text_put(&text, "%s", call->diag.text);
        if (call->untrusted)
            text_put(&text,
                     "; check its key and URL in the trust file, or name its certificate's "
                     "authority in tiles.witness_ca or --witness-ca");
    } else if (outcome == COSIGNING_BAD_SIGNATURE) {
        text_put(&text, "its answer has no valid cosignature; check its key in the trust file");
    } else if (outcome == COSIGNING_BAD_TIME) {
        text_put(&text, "its cosignature is dated more than %d minutes %s; check both clocks",
                 COSIGNING_CLOCK_SKEW_S / 60,
                 answer->signed_s > answer->wall_s ? "ahead" : "ago");
    } else {
        text_put(&text, "it answered size %" PRIu64 " with status %u", answer->size,
                 answer->status);
        (void)snprintf(excerpt, sizeof excerpt, "%s", may_quote(call) ? call->reply.body : "");
        excerpt[strcspn(excerpt, "\r\n")] = '\0';
        if (excerpt[0] != '\0') delivery_put_quoted(&text, " and ", excerpt);
    }
    if (recovering && (answer->status == 403 || outcome == COSIGNING_CONFLICT))
        text_put(&text, "; " COSIGNING_RECOVERY_REMEDY);
    else if (outcome == COSIGNING_REFUSED)
        text_put(&text, "; %s", remedy_of_refusal(answer->status));
    if (outcome == COSIGNING_CONFLICT) save_call(call, &text);
    output_note(output, "%switness %s: %s; next attempt in %" PRIu64 " s",
                cosigning_outcome_alerts(outcome) ? "alert: " : "", call->witness->name, line,
                (pause_ms + 999) / 1000);
}

/* The second offer after an answer is the first whose update certainly began after it. */
enum { OFFERS_UNTIL_ALERT = 2, PUBLISH_RETRY_MS = 5000 };

struct worker {
    struct cosigning *cosigning;
    struct trust_witness witness;
    pthread_t thread;
    bool by_key;          /* as in its last call */
    unsigned http_status; /* of the last request; 0: it got no response */
    uint64_t success_s;   /* when it last cosigned, since 1970; 0: not since the start */
    uint64_t requests, failures;
    bool alert; /* it has needed an operator's attention, and has not cosigned since */
    enum cosigning_outcome reported; /* the last failure that was printed since a success */
    uint32_t offers_ahead;           /* consecutive offers that were smaller than ... */
    uint64_t size_ahead;             /* ... its size at the first of them */
};

struct cosigning {
    struct cosigning_options options;
    pthread_t publisher;
    pthread_mutex_t mutex; /* for all below, and the status and reports of the workers */
    pthread_cond_t changed;
    bool stopping;
    uint64_t recovered_ms; /* of the ledger's newest recovery, or 0 */
    struct cosigning_rounds rounds;
    struct worker workers[TRUST_SUBMITTED_MAX];
};

/* ---- threads; each holds the mutex except during I/O ---- */

static void wait_until(struct cosigning *cosigning, uint64_t wake_ms)
{
    const uint64_t now_ms = clock_monotonic_ms();

    if (wake_ms == COSIGNING_NEVER) {
        (void)pthread_cond_wait(&cosigning->changed, &cosigning->mutex);
    } else if (wake_ms > now_ms) {
        const struct timespec deadline = clock_deadline(wake_ms - now_ms);

        (void)pthread_cond_timedwait(&cosigning->changed, &cosigning->mutex, &deadline);
    }
}

/* Updates the status. Returns whether the outcome is news to the operator. */
static bool update_status(struct worker *worker, const struct cosigning_answer *answer,
                          enum cosigning_outcome outcome)
{
    const enum cosigning_outcome reported = worker->reported;

    worker->requests++;
    worker->http_status = answer->status;
    if (outcome == COSIGNING_OTHER_SIZE || outcome == COSIGNING_AHEAD) return false;
    if (outcome == COSIGNING_COSIGNED) {
        worker->success_s = answer->wall_s;
        worker->alert = false;
        worker->reported = COSIGNING_NOT_ASKED;
        worker->offers_ahead = 0;
        return reported != COSIGNING_NOT_ASKED;
    }
    worker->failures++;
    worker->alert |= cosigning_outcome_alerts(outcome);
    worker->reported = outcome;
    return outcome != reported;
}

static void submit_round(struct worker *worker, uint32_t index,
                         const struct cosigning_round *round)
{
    struct cosigning *cosigning = worker->cosigning;
    const struct cosigning_options *options = &cosigning->options;
    struct cosigning_peer *peer = &cosigning->rounds.peers[index];
    struct buffer *note = buffer_hold(round->note);
    const uint64_t number = round->number;
    struct cosigning_call call = {
        .options = options,
        .witness = &worker->witness,
        .note = buffer_bytes(note),
        .by_key = worker->by_key,
        .answer = {.old_size = cosigning_peer_old_size(peer, round->size), .size = round->size},
        .diag = {"out of memory"}};

    (void)pthread_mutex_unlock(&cosigning->mutex);
    const uint64_t sent_ms = clock_monotonic_ms();

    send_call(&call);
    worker->by_key = call.by_key;
    call.answer.took_ms = clock_monotonic_ms() - sent_ms;
    (void)pthread_mutex_lock(&cosigning->mutex);
    const uint64_t now_ms = clock_monotonic_ms();
    const enum cosigning_outcome outcome = cosigning_peer_answered(
        peer, &call.answer, &cosigning->rounds.timing, now_ms, secret_random_u64());
    const uint64_t pause_ms = peer->due_ms - now_ms;
    const bool recovering = peer->recovering;
    if (outcome == COSIGNING_COSIGNED)
        cosigning_rounds_cosigned(&cosigning->rounds, index, number, call.cosignature.bytes);
    const bool news = update_status(worker, &call.answer, outcome);
    (void)pthread_cond_broadcast(&cosigning->changed);
    (void)pthread_mutex_unlock(&cosigning->mutex);

    if (news && outcome == COSIGNING_COSIGNED)
        output_note(options->output, "witness %s: it cosigns again", worker->witness.name);
    else if (news)
        report_failure(options->output, &call, outcome, recovering, pause_ms);
    free(call.request.data);
    free(call.reply.body);
    buffer_release(note);
    (void)pthread_mutex_lock(&cosigning->mutex);
}

static void *run_worker(void *context)
{
    struct worker *worker = context;
    struct cosigning *cosigning = worker->cosigning;
    const uint32_t index = (uint32_t)(worker - cosigning->workers);

    (void)pthread_mutex_lock(&cosigning->mutex);
    while (!cosigning->stopping) {
        uint64_t wake_ms = COSIGNING_NEVER;
        const struct cosigning_round *round =
            cosigning_rounds_pick(&cosigning->rounds, index, clock_monotonic_ms(), &wake_ms);

        if (round != NULL)
            submit_round(worker, index, round);
        else
            wait_until(cosigning, wake_ms);
    }
    (void)pthread_mutex_unlock(&cosigning->mutex);
    return NULL;
}

/* Returns the members' note followed by the round's cosignatures. */
static struct buffer *cosigned_note(const struct cosigning *cosigning,
                                    const struct cosigning_round *round)
{
    enum { LINE_SIZE = LIMIT_KEY_NAME_SIZE + 128 };
    struct buffer *note =
        allocated(buffer_new(round->note->size + TRUST_SUBMITTED_MAX * LINE_SIZE));
    struct bytes_writer writer = bytes_writer(note->data, note->size);
    bytes_put(&writer, round->note->data, round->note->size);
    for (uint32_t i = 0; i < cosigning->rounds.count; i++)
        if ((round->cosigned >> i & 1) != 0)
            note_put_line(&writer, &cosigning->workers[i].witness.key, round->cosignatures[i],
                          COSIGNATURE_BYTES);
    note->size = writer.at;
    return note;
}

/* Returns the time of the next attempt. */
static uint64_t publish_note(struct cosigning *cosigning, const struct buffer *note)
{
    struct tally_diag diag = {"out of memory"};

    (void)pthread_mutex_unlock(&cosigning->mutex);
    const enum tally_err err =
        tile_folder_publish(cosigning->options.folder, buffer_bytes(note), &diag);
    if (err != TALLY_OK)
        output_note(cosigning->options.output, "cannot replace the checkpoint: %s", diag.text);
    (void)pthread_mutex_lock(&cosigning->mutex);
    if (err == TALLY_OK || err == TALLY_E_STALE) return COSIGNING_NEVER;
    return clock_monotonic_ms() + PUBLISH_RETRY_MS;
}

static void *run_publisher(void *context)
{
    struct cosigning *cosigning = context;
    struct cosigning_rounds *rounds = &cosigning->rounds;
    struct buffer *unwritten = NULL;
    uint64_t write_ms = COSIGNING_NEVER;

    (void)pthread_mutex_lock(&cosigning->mutex);
    while (!cosigning->stopping) {
        const uint64_t now_ms = clock_monotonic_ms();
        const uint64_t changes = rounds->changes;
        uint64_t wake_ms = COSIGNING_NEVER;
        const struct cosigning_round *round = cosigning_rounds_step(rounds, now_ms, &wake_ms);

        if (changes != rounds->changes) (void)pthread_cond_broadcast(&cosigning->changed);
        if (round != NULL) {
            buffer_release(unwritten);
            unwritten = cosigned_note(cosigning, round);
            write_ms = now_ms;
        }
        if (write_ms > now_ms)
            wait_until(cosigning, min_u64(wake_ms, write_ms));
        else
            write_ms = publish_note(cosigning, unwritten);
    }
    (void)pthread_mutex_unlock(&cosigning->mutex);
    buffer_release(unwritten);
    return NULL;
}

/* ---- offers ---- */

/* A change of members moves the outside witnesses in the trust file, so their keys identify
 * them. */
static uint32_t bit_in_trust(const struct trust *trust, const struct vkey *key)
{
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct vkey *other = &trust->witnesses[i].key;

        if (other->type == key->type && strcmp(other->name, key->name) == 0 &&
            memcmp(other->public_key, key->public_key, sizeof key->public_key) == 0)
            return 1u << i;
    }
    return 0;
}

/* Returns the `quorums` of a round whose note has the cosignatures of the set `members`. */
static uint64_t list_quorums(const struct cosigning *cosigning, const struct trust *trust,
                             uint32_t members)
{
    const uint32_t count = cosigning->rounds.count;
    uint64_t quorums = 0;

    for (uint32_t peers = 0; peers < 1u << count; peers++) {
        uint32_t set = members;

        for (uint32_t i = 0; i < count; i++)
            if ((peers >> i & 1) != 0)
                set |= bit_in_trust(trust, &cosigning->workers[i].witness.key);
        if (trust_satisfied(trust, set)) quorums |= UINT64_C(1) << peers;
    }
    return quorums;
}

/* Anyone may submit a note of the cluster, so a witness can be ahead of this server for a
 * moment, but never ahead of the cluster. With a rival server it may be ahead at every offer,
 * so an offer is compared with the size that the witness had before. */
static void alert_if_ahead(struct cosigning *cosigning, uint32_t index, uint64_t size)
{
    struct worker *worker = &cosigning->workers[index];

    (void)pthread_mutex_lock(&cosigning->mutex);
    const uint64_t cosigned = cosigning->rounds.peers[index].size;
    if (size >= worker->size_ahead) worker->offers_ahead = 0;
    if (worker->offers_ahead == 0) worker->size_ahead = cosigned;
    worker->offers_ahead = cosigned > size ? worker->offers_ahead + 1 : 0;
    const bool recovering = cosigning->rounds.peers[index].recovering;
    const bool alert = worker->offers_ahead == OFFERS_UNTIL_ALERT;
    if (alert) {
        worker->alert = true;
        worker->reported = COSIGNING_AHEAD;
    }
    (void)pthread_mutex_unlock(&cosigning->mutex);
    if (alert)
        output_note(
            cosigning->options.output,
            "alert: witness %s: it has cosigned size %" PRIu64 ", but the cluster has only "
            "%" PRIu64 " records; %sthe log was rolled back, or someone else has the log key",
            worker->witness.name, cosigned, size,
            recovering ? COSIGNING_RECOVERY_REMEDY "; otherwise " : "");
}

enum tally_err cosigning_offer(struct cosigning *cosigning, const struct source *source,
                               struct tally_diag *diag)
{
    const uint64_t recovered_ms =
        source->chain == NULL ? 0 : trust_chain_recovered_ms(source->chain);
    struct trust_checkpoint found;

    (void)pthread_mutex_lock(&cosigning->mutex);
    if (recovered_ms > cosigning->recovered_ms) {
        cosigning->recovered_ms = recovered_ms;
        for (uint32_t i = 0; i < cosigning->rounds.count; i++)
            cosigning_peer_recovered(&cosigning->rounds.peers[i]);
    }
    (void)pthread_mutex_unlock(&cosigning->mutex);
    const enum tally_err err =
        trust_check_members(source->trust, source->checkpoint.note, true, &found, diag);

    if (err != TALLY_OK) return err;
    const struct cosigning_round round = {
        .size = found.checkpoint.size,
        .note = allocated(buffer_copy(source->checkpoint.note)),
        .quorums = list_quorums(cosigning, source->trust, found.witnesses)};
    (void)pthread_mutex_lock(&cosigning->mutex);
    cosigning_rounds_offer(&cosigning->rounds, &round, clock_monotonic_ms());
    (void)pthread_cond_broadcast(&cosigning->changed);
    (void)pthread_mutex_unlock(&cosigning->mutex);
    buffer_release(round.note);
    for (uint32_t i = 0; i < cosigning->rounds.count; i++)
        alert_if_ahead(cosigning, i, round.size);
    return TALLY_OK;
}

void cosigning_metrics(struct cosigning *cosigning, FILE *out)
{
    static const struct metrics_family rows[] = {
        {"size", "Latest tree size that the witness is known to have cosigned."},
        {"last_success_timestamp_seconds", "Time of its last cosignature, or 0."},
        {"http_status", "Status of its last answer, or 0 if there was none."},
        {"alert", "1 from an alert until the witness cosigns again."},
        {"requests_total", "Requests to the witness that have ended."},
        {"failures_total", "Requests that ended in an alert or a backoff."},
    };
    static const struct metrics_family states = {
        "state", "1 for the meaning of the witness's last answer."};

    if (cosigning == NULL) return;
    const struct cosigning_peer *peers = cosigning->rounds.peers;

    (void)pthread_mutex_lock(&cosigning->mutex);
    for (size_t row = 0; row < COUNT(rows); row++) {
        metrics_begin(out, PREFIX, &rows[row]);
        for (uint32_t i = 0; i < cosigning->rounds.count; i++) {
            const struct worker *at = &cosigning->workers[i];
            const uint64_t values[] = {peers[i].size, at->success_s, at->http_status,
                                       at->alert,     at->requests,  at->failures};

            metrics_put_series(out, PREFIX, &rows[row],
                               (const char *[]){"witness", at->witness.name, NULL},
                               values[row]);
        }
    }
    metrics_begin(out, PREFIX, &states);
    for (uint32_t i = 0; i < cosigning->rounds.count; i++) {
        for (enum cosigning_outcome state = 0; state < COSIGNING_OUTCOMES; state++) {
            const char *labels[] = {"witness", cosigning->workers[i].witness.name, "state",
                                    cosigning_outcome_name(state), NULL};

            metrics_put_series(out, PREFIX, &states, labels, peers[i].outcome == state);
        }
    }
    (void)pthread_mutex_unlock(&cosigning->mutex);
}

/* ---- opening and closing ---- */

static enum tally_err choose_witnesses(struct cosigning *cosigning, const struct trust *trust,
                                       struct tally_diag *diag)
{
    const uint32_t outsiders = trust_outsiders(trust);
    uint32_t reachable = ~outsiders;

    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];
        char url[COSIGNING_URL_SIZE];

        if ((outsiders >> i & 1) == 0 || witness->url[0] == '\0') continue;
        if (witness->key.type != VKEY_COSIGNATURE) {
            output_note(cosigning->options.output,
                        "witness %s is skipped, because its key is not of type 0x04 (Ed25519)",
                        witness->name);
            continue;
        }
        if (!url_of(witness, url))
            return fail(diag, TALLY_E_INVALID,
                        "line %" PRIu32 " of the trust file: the witness's URL must have "
                        "the form https://HOST[:PORT][/PATH]",
                        witness->line);
        if (cosigning->rounds.count == TRUST_SUBMITTED_MAX)
            return fail(diag, TALLY_E_INVALID,
                        "the trust file has more than %d outside witnesses with a URL; "
                        "remove some URLs",
                        TRUST_SUBMITTED_MAX);
        cosigning->workers[cosigning->rounds.count++] =
            (struct worker){.cosigning = cosigning, .witness = *witness};
        reachable |= 1u << i;
    }
    if (!trust_satisfied(trust, reachable))
        output_note(
            cosigning->options.output,
            "alert: /checkpoint cannot advance, because the quorum needs an outside witness "
            "that has no URL in the trust file");
    return TALLY_OK;
}

struct tally_hash cosigning_digest(const struct trust *trust)
{
    const uint32_t outsiders = trust_outsiders(trust);
    uint32_t bits[TRUST_SUBMITTED_MAX], count = 0;
    struct hash_state state;
    struct tally_hash digest;

    hash_begin(&state);
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if ((outsiders >> i & 1) == 0) continue;
        hash_update(&state, witness->name, strlen(witness->name) + 1);
        hash_update(&state, witness->url, strlen(witness->url) + 1);
        hash_update(&state, witness->key.name, strlen(witness->key.name) + 1);
        hash_update(&state, witness->key.public_key, sizeof witness->key.public_key);
        if (witness->url[0] != '\0' && count < TRUST_SUBMITTED_MAX) bits[count++] = 1u << i;
    }
    for (uint32_t peers = 0; peers < 1u << count; peers++) {
        uint32_t set = ~outsiders;

        for (uint32_t i = 0; i < count; i++)
            if ((peers >> i & 1) != 0) set |= bits[i];
        const uint8_t satisfied = trust_satisfied(trust, set);

        hash_update(&state, &satisfied, 1);
    }
    hash_finish(&state, &digest);
    return digest;
}

enum tally_err cosigning_open(const struct cosigning_options *options,
                              const struct trust *trust, struct cosigning **ret_cosigning,
                              struct tally_diag *diag)
{
    const char *ca_file = options->settings.witness_ca_file;

    *ret_cosigning = NULL;
    if (ca_file != NULL && access(ca_file, R_OK) != 0)
        return fail(diag, TALLY_E_INVALID, "cannot read '%s': %s", ca_file, strerror(errno));
    struct cosigning *cosigning = allocated(calloc(1, sizeof *cosigning));
    cosigning->options = *options;
    cosigning->rounds.timing = (struct cosigning_timing){
        .backoff_first_ms = min_u64(options->interval_ms, COSIGNING_BACKOFF_FIRST_MS),
        .resubmit_ms = options->settings.resubmit_ms,
        .grace_ms = COSIGNING_GRACE_MS};
    const enum tally_err err = choose_witnesses(cosigning, trust, diag);
    if (err != TALLY_OK || cosigning->rounds.count == 0) {
        free(cosigning);
        return err;
    }
    (void)pthread_mutex_init(&cosigning->mutex, NULL);
    clock_condition_init(&cosigning->changed);
    ALLOCATED(pthread_create(&cosigning->publisher, NULL, run_publisher, cosigning) == 0);
    for (uint32_t i = 0; i < cosigning->rounds.count; i++) {
        struct worker *worker = &cosigning->workers[i];

        ALLOCATED(pthread_create(&worker->thread, NULL, run_worker, worker) == 0);
    }
    *ret_cosigning = cosigning;
    return TALLY_OK;
}

void cosigning_close(struct cosigning *cosigning)
{
    if (cosigning == NULL) return;
    (void)pthread_mutex_lock(&cosigning->mutex);
    cosigning->stopping = true;
    (void)pthread_cond_broadcast(&cosigning->changed);
    (void)pthread_mutex_unlock(&cosigning->mutex);
    (void)pthread_join(cosigning->publisher, NULL);
    for (uint32_t i = 0; i < cosigning->rounds.count; i++)
        (void)pthread_join(cosigning->workers[i].thread, NULL);
    cosigning_rounds_free(&cosigning->rounds);
    (void)pthread_cond_destroy(&cosigning->changed);
    (void)pthread_mutex_destroy(&cosigning->mutex);
    free(cosigning);
}
