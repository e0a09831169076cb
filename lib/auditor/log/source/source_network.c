/* The sources that read from nodes or from an HTTP server.
 *
 * Only the trust file decides whether a checkpoint is accepted. What a node reports about
 * its Config and its size is unverified, and only decides how long to wait for a better one.
 * Pages from nodes are verified by the caller, and those from an HTTP server here. During
 * sequential reads, each prefetch slot has a thread and a client of its own; the first shares
 * the source's client, so other uses of it wait for the threads. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "auditor/log/confirm.h"
#include "auditor/log/recoveries.h"
#include "auditor/log/source/source_internal.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "client/perform.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/ledger_config.h"
#include "formats/note/note.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "formats/record/record.h"
#include "program/allocated.h"
#include "wire/wire.h"

/* ---- pages from nodes ------------------------------------------------------------------ */

enum {
    WAIT_MS = 2000,   /* how long a node may wait for records it has not applied */
    VOTERS_MS = 1000, /* how long a node may wait for all voters to cosign */
};

/* Appends the node's records to the page, which has the format of a bundle. */
static enum tally_err append_records(const struct tally_log_result *result, uint64_t from,
                                     uint32_t limit, struct source_page *page,
                                     struct tally_diag *diag)
{
    size_t size = page->size;

    if (result->records_count > limit || result->next != from + result->records_count)
        return fail(diag, TALLY_E_MALFORMED,
                    "the node returned a different range of records than was requested");
    for (size_t i = 0; i < result->records_count; i++) {
        const size_t leaf_size = result->records[i].size;

        if (leaf_size == 0 || leaf_size > LIMIT_RECORD_SIZE)
            return fail(diag, TALLY_E_MALFORMED,
                        "the node returned record %llu with an invalid size of %zu bytes",
                        (unsigned long long)from + i, leaf_size);
        size += tiles_leaf_size(leaf_size);
    }
    uint8_t *grown = realloc(page->data, size);
    if (grown == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer writer = bytes_writer(grown, size);
    writer.at = page->size;
    for (size_t i = 0; i < result->records_count; i++)
        tiles_bundle_put(&writer, bytes_of(result->records[i].data, result->records[i].size));
    page->data = grown;
    page->size = size;
    page->count += (uint32_t)result->records_count;
    return TALLY_OK;
}

/* Fills a page of which `first` is set. Threads with their own clients may call it at once.
 * Errors: TALLY_E_MALFORMED, TALLY_E_TIMEOUT (the node stays behind), and the client's. */
static enum tally_err page_of_nodes(const struct source *source, struct tally_client *client,
                                    struct source_page *page, struct tally_diag *diag)
{
    const uint64_t size = source->checkpoint.checkpoint.size;
    const uint64_t deadline_ms = clock_monotonic_ms() + source->timeout_ms;
    const uint32_t capacity = TILES_WIDTH - (uint32_t)(page->first % TILES_WIDTH);
    const uint32_t count = (uint32_t)min_u64(size - page->first, capacity);

    while (page->count < count) {
        const struct tally_log_query query = {.from = page->first + page->count,
                                              .to = size,
                                              .limit = count - page->count,
                                              .wait_ms = WAIT_MS};
        const struct tally_log_result *result = NULL;
        enum tally_err err = tally_client_log(client, &query, &result, diag);

        if (err != TALLY_OK) return err;
        const uint64_t applied = result->size;
        const bool none = result->records_count == 0;
        if (!none) err = append_records(result, query.from, query.limit, page, diag);
        tally_client_result_free(result);
        if (err != TALLY_OK) return err;
        if (none) client_next_node(client); /* this one is behind, and may be cut off */
        if (!none || clock_monotonic_ms() < deadline_ms) continue;
        return fail(diag, TALLY_E_TIMEOUT,
                    "the node has applied only %llu of the %llu records that its checkpoint "
                    "covers; try again, or use another node",
                    (unsigned long long)applied, (unsigned long long)size);
    }
    return tiles_bundle_split(bytes_of(page->data, page->size), count, page->leaves, diag);
}

/* ---- the proofs of the Configs --------------------------------------------------------- */

/* Fetches the proofs of the Configs into the source's arena. If the node lacks some up to the
 * reported Config, other nodes are asked, and the longest list is returned.
 *
 * A ledger may have Configs without a proof, so a search that failed is not repeated. */
static struct links fetch_links(struct source *source)
{
    const uint64_t deadline_ms = clock_monotonic_ms() + source->timeout_ms;
    struct source_reported *reported = &source->reported;
    struct links best = members_fetch(source->client, source->arena);

    for (uint32_t tries = 1; best.count + 1 < reported->config && !reported->unproven &&
                             clock_monotonic_ms() < deadline_ms;
         tries++) {
        client_next_node(source->client);
        const struct links links = members_fetch(source->client, source->arena);

        if (links.count > best.count) best = links;
        reported->unproven = tries == CLIENT_TRIES_MAX && best.count + 1 < reported->config;
    }
    return best;
}

/* ---- what the nodes report ------------------------------------------------------------- */

/* Updates source->reported from a node's status. */
static void note_reported(struct source *source, const struct tally_status_result *status)
{
    struct ledger_config *config = arena_alloc(source->arena, sizeof *config);
    struct source_reported *reported = &source->reported;

    if (config == NULL ||
        ledger_config_decode(bytes_of(status->config.data, status->config.size), source->arena,
                             config, NULL) != TALLY_OK ||
        config->version <= reported->config)
        return;
    reported->config = config->version;
    reported->unproven = false;
    reported->records = status->records;
    reported->key_due =
        level_has(status->feature_level, FEATURE_LOG_KEY) && !sign_key_given(config->log_key);
    memcpy(reported->log_key, config->log_key, sizeof reported->log_key);
}

/* Returns true if the source's checkpoint covers the reported Config and has a line by its log
 * key, and no further Config is due. It verifies nothing. */
static bool is_settled(const struct source *source)
{
    const struct source_reported *reported = &source->reported;
    const struct checkpoint *checkpoint = &source->checkpoint.checkpoint;
    const struct bytes text = source->checkpoint.note;
    char origin[LIMIT_KEY_NAME_SIZE + 1];
    struct note note;
    struct vkey key;

    if (reported->key_due || checkpoint->size < reported->records) return false;
    if (!sign_key_given(reported->log_key)) return true;
    (void)snprintf(origin, sizeof origin, "%.*s", (int)checkpoint->origin.size,
                   (const char *)checkpoint->origin.data);
    if (vkey_make(origin, VKEY_ED25519, reported->log_key, &key) != TALLY_OK ||
        note_parse(text.data, text.size, &note, NULL) != TALLY_OK)
        return false;
    for (uint32_t i = 0; i < note.lines_count; i++)
        if (note_line_by(&note.lines[i], &key)) return true;
    return false;
}

/* Fetches the newest checkpoint that covers record `index` and that all voters cosigned. The
 * newest checkpoint of a busy ledger has only the minimum of cosignatures, and there may be
 * none that has all of them; `data` is then NULL. */
static struct bytes fetch_fully_cosigned(struct source *source,
                                         const struct tally_status_result *status,
                                         uint64_t index)
{
    const struct tally_prove_result *result = NULL;
    struct tlogproof *proof = arena_alloc(source->arena, sizeof *proof);
    struct bytes note = {0};
    uint32_t voters = 0;

    for (size_t i = 0; i < status->members_count; i++) voters += status->members[i].voter;
    if (proof == NULL ||
        tally_client_prove(source->client, index, voters, VOTERS_MS, &result, NULL) != TALLY_OK)
        return note;
    if (tlogproof_parse(result->proof.data, result->proof.size, proof, NULL) == TALLY_OK)
        note = arena_copy(source->arena, proof->checkpoint);
    tally_client_result_free(result);
    return note;
}

enum tally_err source_connect(const struct source *source, struct tally_client **ret_client,
                              struct tally_diag *diag)
{
    const bool own = source->certificate.cert_file != NULL;

    return tally_client_open_as(&source->nodes, own ? &source->certificate : NULL, ret_client,
                                diag);
}

/* ---- pages from an HTTP server --------------------------------------------------------- */

/* Each page is proven to be in the checkpoint's tree before it is returned. Damage by the
 * server, a cache or the network is therefore a read error, and a fault that an audit finds
 * later is in the signed log. */

enum { ATTEMPTS = 3, PAUSE_MS = 100, RETRY_AFTER_MAX_S = 30 };

struct source_remote {
    struct remote_log *log;
    struct tile_tree tree;
};

static enum tally_err fetch_bundle(struct source_remote *reader,
                                   const struct checkpoint *checkpoint,
                                   struct source_page *page, struct tally_diag *diag)
{
    const uint64_t index = page->first / TILES_WIDTH;
    const uint32_t skipped = (uint32_t)(page->first % TILES_WIDTH);
    const uint32_t width = tiles_width(TILES_BUNDLE, index, checkpoint->size);
    struct tally_hash hashes[TILES_WIDTH];
    char path[TILES_PATH_SIZE];

    if (width <= skipped) return TALLY_OK; /* the end of the log */
    enum tally_err err = remote_log_bundle(reader->log, index, width, &page->data, &page->size,
                                           page->leaves, diag);
    if (err != TALLY_OK) return err;
    hash_leaves(page->leaves, width, hashes);
    reader->tree.size = checkpoint->size;
    reader->tree.diag = diag;
    err = tile_tree_check(&reader->tree, &checkpoint->root, index, hashes);
    if (err == TALLY_E_PROOF) {
        tiles_path(TILES_BUNDLE, index, width, path);
        return fail(diag, TALLY_E_IO,
                    "the server's %s and tiles do not match its checkpoint, so this copy of "
                    "the log is damaged; try again, or read another copy",
                    path);
    }
    if (err != TALLY_OK) return err;
    page->count = width - skipped;
    memmove(page->leaves, page->leaves + skipped, page->count * sizeof *page->leaves);
    return TALLY_OK;
}

/* Fills a page of which `first` is set. It retries a request that may have failed by chance.
 * Errors: those of client/remote_log.h; TALLY_E_IO also if the page is not in the tree. */
static enum tally_err page_of_server(struct source_remote *reader,
                                     const struct checkpoint *checkpoint,
                                     struct source_page *page, struct tally_diag *diag)
{
    for (long attempt = 1;; attempt++) {
        const enum tally_err err = fetch_bundle(reader, checkpoint, page, diag);
        const struct timespec pause = {remote_log_retry_after_s(reader->log),
                                       attempt * PAUSE_MS * 1000000};

        if (err != TALLY_E_BUSY && err != TALLY_E_IO) return err;
        if (attempt == ATTEMPTS || pause.tv_sec > RETRY_AFTER_MAX_S) return err;
        source_page_free(page);
        (void)nanosleep(&pause, NULL);
    }
}

/* ---- checkpoint and trust -------------------------------------------------------------- */

enum {
    SOURCE_AHEAD = 4,   /* pages to prefetch */
    ASK_AGAIN_MS = 100, /* polling interval while waiting for a checkpoint */
    BUSY_MS = 500,      /* the same for an HTTP server */
};

/* Is the checkpoint wanted for a new trust file? */
static bool renews_trust(const struct source *source)
{
    return source->asked == SOURCE_LATER || source->asked == SOURCE_ANY;
}

/* Fetches the node's newest checkpoint. If the members may differ from those in the trust file,
 * prefers the newest checkpoint that all voters cosigned; if `current`, only one that covers
 * the reported Config. */
static enum tally_err ask_checkpoint(struct source *source, bool current,
                                     struct tally_diag *diag)
{
    const struct tally_status_result *status = NULL;
    struct bytes note = {0};

    if (source->remote != NULL) {
        const bool wants_latest = source->latest || renews_trust(source);

        return remote_log_note(source->remote, wants_latest ? REMOTE_LATEST : REMOTE_CHECKPOINT,
                               source->arena, &source->checkpoint, diag);
    }
    const enum tally_err err = tally_client_status(source->client, &status, diag);
    if (err != TALLY_OK) return err;
    note_reported(source, status);
    const uint64_t records = current ? source->reported.records : 0;
    if (source->asked != SOURCE_TRUSTED)
        note = fetch_fully_cosigned(source, status, records > 0 ? records - 1 : 0);
    if (note.data == NULL)
        note = arena_copy(source->arena,
                          bytes_of(status->checkpoint.data, status->checkpoint.size));
    tally_client_result_free(status);
    if (note.data == NULL) return TALLY_E_NO_MEMORY;
    if (note.size == 0)
        return fail(diag, TALLY_E_NOT_FOUND,
                    "the node has not published a checkpoint yet; try again shortly");
    return export_checkpoint_parse(note, &source->checkpoint, diag);
}

/* A page that is prefetched while an earlier page is processed. */
struct source_ahead {
    struct source *source;
    struct tally_client *client; /* NULL until first needed */
    struct source_remote remote; /* in its place; `log` is NULL until first needed */
    pthread_t thread;
    bool asked; /* the thread is running, or its page is ready */
    struct source_page page;
    enum tally_err err;
    struct tally_diag diag;
};

/* Returns true if cosignatures, the first checkpoint, newer records or the log key may still
 * arrive. A node that has just caught up may also lack the proofs of the newest Configs. */
static bool is_transient(const struct source *source, enum tally_err err,
                         struct tally_diag *diag)
{
    const struct bytes note = source->checkpoint.note;
    struct trust_checkpoint found;

    if (err == TALLY_E_STALE) return !source_trust_expired(source->trust);
    if (err != TALLY_E_SIGNATURE) return err == TALLY_E_QUORUM || err == TALLY_E_NOT_FOUND;
    if (source->followed) return true;
    if (source->trust == NULL || source->reported.config > source->trust->config_version ||
        trust_check_members(source->trust, note, true, &found, NULL) == TALLY_E_SIGNATURE)
        return false; /* the file is out of date, or a signature is invalid */
    tally_diag_set(diag, "no log key in the trust file signed the checkpoint; the node may be "
                         "behind or lack the ledger's log key, so use another node");
    return true;
}

/* Notes how many records a leader confirms, if one does. */
static void ask_confirmation(struct source *source)
{
    const struct tally_status_result *status = confirm_status(source->client);

    if (status == NULL) return;
    source->confirmed = status->records;
    note_reported(source, status);
    tally_client_result_free(status);
}

/* Is there no reason to wait for a newer checkpoint? */
static bool is_new_enough(const struct source *source)
{
    if (renews_trust(source)) return is_settled(source);
    if (source->confirmed == 0) return true; /* no leader said what to wait for */
    return source_is_current(source);
}

/* Tells the user if the accepted checkpoint may be out of date. */
static void warn_if_behind(struct output *output, const struct source *source)
{
    const bool confirmed = source->confirmed > 0;

    if (renews_trust(source)) {
        if (confirmed && is_settled(source)) return;
        output_note(output,
                    "the checkpoint may predate a change of the members or of the log key, "
                    "because %s; check the cluster with 'tally cluster status'",
                    confirmed ? "the node published no complete, newer one in time"
                              : "no leader confirmed that the node is up to date");
    } else if (!source->fresh && !source_is_current(source)) {
        confirm_failed(output, confirmed ? "the newest records are not in a checkpoint yet"
                                         : CONFIRM_NO_QUORUM);
    }
}

/* A trust file made from a checkpoint that predates a change would keep a removed member or a
 * retired log key. Such a checkpoint is used only after half of the timeout. */
static enum tally_err await_checkpoint(struct output *output, struct source *source,
                                       struct tally_diag *diag)
{
    const struct timespec pause = {.tv_nsec = ASK_AGAIN_MS * 1000000L};
    const bool renews = renews_trust(source);
    const uint64_t began_ms = clock_monotonic_ms();

    if (renews || !source->fresh) ask_confirmation(source);
    for (;;) {
        const bool patient = clock_monotonic_ms() < began_ms + source->timeout_ms / 2;
        const bool current = renews && patient;
        enum tally_err err = ask_checkpoint(source, current, diag);

        if (err == TALLY_OK) err = source_check_trust(source, diag);
        if (err == TALLY_OK) {
            if (!patient || is_new_enough(source)) break;
        } else {
            if (!is_transient(source, err, diag)) return err;
            /* At least one attempt accepts a checkpoint that is not current. */
            if (!current && clock_monotonic_ms() >= began_ms + source->timeout_ms) return err;
        }
        (void)nanosleep(&pause, NULL);
    }
    warn_if_behind(output, source);
    return TALLY_OK;
}

static void use_network(struct source *source);

enum tally_err source_open_nodes(struct output *output, const struct source_options *options,
                                 struct source *ret_source)
{
    struct source *source = ret_source;
    struct cluster_options nodes = source_cluster(options);
    struct tally_diag diag = {""};
    enum tally_err err;

    source->timeout_ms = options->timeout_ms;
    err = source_load_trust(output, options->trust_file, source);
    if (err != TALLY_OK) return err;
    /* The members' signatures authenticate the log, so TLS need not authenticate the node. The
     * nodes in the trust file may all have been replaced. */
    if (source->asked == SOURCE_LATER && wire_url_tls(nodes.urls) && nodes.ca_file == NULL)
        nodes.ca_file = WIRE_ANYONE;
    err = cluster_check_ca(&nodes, &diag);
    source->certificate = options->certificate;
    source->nodes = cluster_client(&nodes, source->fresh);
    use_network(source);
    if (err == TALLY_OK) err = source_connect(source, &source->client, &diag);
    source->ahead[0].client = source->client;
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    err = await_checkpoint(output, source, &diag);
    return err == TALLY_OK ? TALLY_OK : cluster_fail(output, err, &diag);
}

enum tally_err source_open_url(struct output *output, const struct source_options *options,
                               struct source *ret_source)
{
    struct source *source = ret_source;
    const struct timespec pause = {.tv_nsec = BUSY_MS * 1000000L};
    struct tally_diag diag = {""};

    if (!remote_log_is_url(options->location))
        return source_open_nodes(output, options, source);
    source->timeout_ms = options->timeout_ms;
    const uint64_t deadline_ms = clock_monotonic_ms() + source->timeout_ms;
    enum tally_err err = source_load_trust(output, options->trust_file, source);
    if (err != TALLY_OK) return err;
    use_network(source);
    err = remote_log_open(options->location,
                          options->certificate.cert_file != NULL ? &options->certificate : NULL,
                          options->timeout_ms, &source->remote, &diag);
    if (err != TALLY_OK) return output_fail(output, err, &diag);
    remote_log_watch(source->remote, NULL);
    for (;;) {
        err = ask_checkpoint(source, false, &diag);
        if (err == TALLY_OK) err = source_check_trust(source, &diag);
        if (err != TALLY_E_BUSY || clock_monotonic_ms() >= deadline_ms) break;
        (void)nanosleep(&pause, NULL);
    }
    return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
}

enum tally_err source_open_at(const struct remote_log *log,
                              const struct export_checkpoint *checkpoint,
                              struct source *ret_source)
{
    ret_source->checkpoint = *checkpoint;
    use_network(ret_source);
    ret_source->remote = remote_log_copy(log);
    return ret_source->remote == NULL ? TALLY_E_NO_MEMORY : arena_open(0, &ret_source->arena);
}

enum tally_err source_open(struct output *output, const struct source_options *options,
                           struct source *ret_source)
{
    return strstr(options->location, "://") != NULL
               ? source_open_url(output, options, ret_source)
               : source_open_directory(output, options, ret_source);
}

/* Pages use the prefetch slots in rotation. */
static struct source_ahead *ahead_of(const struct source *source, uint64_t first)
{
    return &source->ahead[first / TILES_WIDTH % SOURCE_AHEAD];
}

static void ahead_end(struct source *source)
{
    for (size_t i = 0; i < SOURCE_AHEAD && source->ahead != NULL; i++) {
        struct source_ahead *ahead = &source->ahead[i];

        if (!ahead->asked) continue;
        (void)pthread_join(ahead->thread, NULL);
        source_page_free(&ahead->page);
        ahead->asked = false;
    }
}

enum tally_err source_refresh(struct source *source, struct tally_diag *diag)
{
    ahead_end(source);
    if (source->opened == NULL)
        source->opened = source->arena;
    else
        arena_close(source->arena);
    source->arena = arena_or_stop();
    const enum tally_err err = ask_checkpoint(source, false, diag);
    return err == TALLY_OK ? source_check_trust(source, diag) : err;
}

/* ---- pages ----------------------------------------------------------------------------- */

/* Gives the slot its client, unless it has one. */
static bool ahead_connect(struct source *source, struct source_ahead *ahead)
{
    ahead->source = source;
    if (ahead->client != NULL || ahead->remote.log != NULL) return true;
    if (source->remote == NULL) return source_connect(source, &ahead->client, NULL) == TALLY_OK;
    ahead->remote.tree.read = remote_log_tile;
    ahead->remote.tree.context = ahead->remote.log = remote_log_copy(source->remote);
    return ahead->remote.log != NULL;
}

static enum tally_err page_of_slot(struct source_ahead *ahead, struct source_page *page,
                                   struct tally_diag *diag)
{
    return ahead->remote.log != NULL
               ? page_of_server(&ahead->remote, &ahead->source->checkpoint.checkpoint, page,
                                diag)
               : page_of_nodes(ahead->source, ahead->client, page, diag);
}

static void *prefetch(void *context)
{
    struct source_ahead *ahead = context;

    ahead->err = page_of_slot(ahead, &ahead->page, &ahead->diag);
    return NULL;
}

/* Starts a prefetch. A failure is ignored, because it only costs time. */
static void ahead_begin(struct source *source, uint64_t first)
{
    struct source_ahead *ahead = ahead_of(source, first);

    if (ahead->asked || first >= source->checkpoint.checkpoint.size) return;
    if (!ahead_connect(source, ahead)) return;
    ahead->page = (struct source_page){.first = first};
    ahead->asked = pthread_create(&ahead->thread, NULL, prefetch, ahead) == 0;
}

static enum tally_err read_page(struct source *source, uint64_t first, struct source_page *page,
                                struct tally_diag *diag)
{
    struct source_ahead *ahead = ahead_of(source, first);
    const bool follows = first == source->next;
    enum tally_err err;

    *page = (struct source_page){.first = first};
    if (ahead->asked && ahead->page.first == first) {
        (void)pthread_join(ahead->thread, NULL);
        ahead->asked = false;
        *page = ahead->page;
        err = ahead->err;
        if (err != TALLY_OK && diag != NULL) *diag = ahead->diag;
    } else {
        ahead_end(source);
        err = ahead_connect(source, source->ahead) ? page_of_slot(source->ahead, page, diag)
                                                   : TALLY_E_NO_MEMORY;
    }
    if (err != TALLY_OK) return err;
    source->next = page->first + page->count;
    for (uint64_t i = 0; i < SOURCE_AHEAD && follows; i++)
        ahead_begin(source, source->next + i * TILES_WIDTH);
    return TALLY_OK;
}

/* ---- the functions of struct source_network -------------------------------------------- */

static enum tally_err read_links(struct source *source, struct links *ret_links,
                                 struct tally_diag *diag)
{
    if (source->remote != NULL)
        return remote_log_links(source->remote, source->arena, ret_links, diag);
    ahead_end(source); /* a prefetch thread may be using the client */
    *ret_links = fetch_links(source);
    return TALLY_OK;
}

static void disconnect(struct source *source)
{
    ahead_end(source);
    for (size_t i = 0; i < SOURCE_AHEAD; i++) {
        tally_client_close(source->ahead[i].client);
        remote_log_close(source->ahead[i].remote.log);
    }
    remote_log_close(source->remote);
    free(source->ahead);
}

static void use_network(struct source *source)
{
    static const struct source_network network = {read_page, read_links, disconnect};

    source->network = &network;
    source->ahead = allocated(calloc(SOURCE_AHEAD, sizeof *source->ahead));
}

/* ---- recoveries, without reading the whole log ----------------------------------------- */

bool source_link_is_recovery(struct bytes link, struct arena *arena, struct event *ret_event)
{
    struct tlogproof proof;
    struct proof_extra extra;
    struct record record;

    if (tlogproof_parse(link.data, link.size, &proof, NULL) != TALLY_OK) return false;
    if (receipt_read_extra(&proof, arena, &extra, NULL) != TALLY_OK) return false;
    if (record_decode(extra.record, arena, &record, NULL) != TALLY_OK) return false;
    if (record.kind != RECORD_EVENT) return false;
    if (record_event(&record, arena, ret_event, NULL) != TALLY_OK) return false;
    return ret_event->type == EVENT_LEDGER_RECOVERED;
}

enum tally_err source_recoveries(struct source *source, struct recoveries *list,
                                 struct tally_diag *diag)
{
    const uint64_t size = source->checkpoint.checkpoint.size;
    struct tally_client *client = NULL; /* prefetch threads may be using the source's client */
    struct links links = {0};
    struct event event;
    enum tally_err err = source->client != NULL ? source_connect(source, &client, diag)
                                                : source_read_links(source, &links, diag);

    if (err == TALLY_OK && client != NULL) {
        if (source->confirmed > 0) confirm_always(client); /* avoids a node that is behind */
        err = recoveries_ask(cluster_of(client), size, list, diag);
    }
    tally_client_close(client);
    for (uint32_t i = 0; err == TALLY_OK && i < links.count; i++)
        if (source_link_is_recovery(links.list[i], source->arena, &event) &&
            event.recovered.size < size)
            recoveries_add(list, event.recovered.size, event.recovered.time_ms);
    return err;
}
