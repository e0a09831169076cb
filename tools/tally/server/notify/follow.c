#include "server/notify/follow.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <time.h>

#include "base/os/clock.h"
#include "crypto/hash.h"
#include "log/audit/audit.h"
#include "server/notify/deadlines.h"
#include "server/notify/mismatches.h"

enum {
    WAIT_MS = 500, /* for new records, in one request */
    ROUND_MS = 50, /* the pause between two checkpoints */
    RETRY_FIRST_MS = 500,
    RETRY_MAX_MS = 30 * 1000,
    SCAN_EVERY_MS = 1000,
    SCAN_SHARE = 50, /* scans for deadlines take at most one part in this many of the time */
    QUORUM_TRIES = 20,
};

struct follower {
    struct follow *follow;
    size_t feeds_count;
    struct source source; /* its client is NULL while it is closed */
    struct audit_sink sink;
    struct audit_options options;
    struct audit_result result;
    struct audit *audit;         /* NULL: the next round starts at record 0 */
    uint64_t chain_recovered_ms; /* of the trust chain, when the audit began */
    struct notify_log log;
    struct deadlines deadlines;
    struct mismatches mismatches;
    struct answers *answers;
    struct feed_position replayed;
    const struct replay_item *batch[LIMIT_BLOCK_EVENTS]; /* that is not complete */
    uint32_t batch_count;
    uint64_t now_ms, scan_ms; /* wall time of a scan; monotonic time of the next */
    bool behind;              /* it was reported that a feed is ahead of the log */
    enum tally_err fatal;     /* with `diag`: trying again cannot help */
    struct tally_diag diag;
};

static void pause_for(const struct follower *follower, uint64_t ms)
{
    const struct timespec step = {.tv_nsec = ROUND_MS * 1000000L};

    for (uint64_t waited = 0; waited < ms && !*follower->follow->stop; waited += ROUND_MS)
        (void)nanosleep(&step, NULL);
}

/* ---- records ---- */

static enum tally_err on_mismatch(void *context, const struct notify_topic *topic,
                                  uint64_t index, const json_t *message)
{
    struct follower *follower = context;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follower->follow->feeds[i];

        if (index >= feed->next && !feed->diverged && notify_wants(feed->target, topic))
            err = delivery_queue_stage(feed->queue, message, &follower->log.report.refusal);
    }
    return err;
}

/* The filter `subjects` may name the version or the place at which it serves. */
static bool wants_change(const struct notify_target *target, const struct answer_change *change)
{
    const struct notify_topic version = {NOTIFY_INELIGIBLE, "", change->version},
                              endpoint = {NOTIFY_INELIGIBLE, "", change->item->endpoint};

    return notify_wants(target, &version) || notify_wants(target, &endpoint);
}

static enum tally_err on_change(void *context, const struct answer_change *change)
{
    struct follower *follower = context;
    json_t *message = NULL;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follower->follow->feeds[i];

        if (!feed_lacks(feed, change) || !wants_change(feed->target, change)) continue;
        if (message == NULL) message = notify_message_ineligible(&follower->log, change);
        err = message == NULL
                  ? TALLY_E_NO_MEMORY
                  : delivery_queue_stage(feed->queue, message, &follower->log.report.refusal);
    }
    json_decref(message);
    /* The replay may be the caller, and its errors are otherwise tried again. */
    if (err != TALLY_OK) {
        follower->fatal = err;
        follower->diag = follower->log.report.refusal;
    }
    return err;
}

static enum tally_err take(struct follower *follower, const struct replay_item *item)
{
    struct notify_log *log = &follower->log;
    struct notify_topic topic = {.subject = NULL};
    json_t *message = NULL;
    enum tally_err err = notify_log_learn(log, item);

    if (err == TALLY_OK) err = deadlines_learn(&follower->deadlines, item);
    if (report_allowed(item) && item->event.type == EVENT_LEDGER_RECOVERED)
        follower->replayed.recovered_ms = item->record.time_ms;
    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follower->follow->feeds[i];

        if (!feed_advance(feed, item, log->report.replay) || item->record.kind != RECORD_EVENT)
            continue;
        if (topic.subject == NULL) err = notify_topic_of(log, item, &topic);
        if (err != TALLY_OK || !notify_wants(feed->target, &topic)) continue;
        if (message == NULL) err = notify_message_of(log, item, &topic, &message);
        const json_t *waiting =
            json_object_get(json_object_get(message, "data"), "waiting_for");

        if (err == TALLY_OK && (waiting == NULL || notify_wants_request(feed->target, waiting)))
            err = delivery_queue_stage(feed->queue, message, &log->report.refusal);
    }
    json_decref(message);
    return err == TALLY_OK
               ? mismatches_compare(&follower->mismatches, log, item, on_mismatch, follower)
               : err;
}

/* The state can be read only after the last record of a batch. */
static enum tally_err on_record(void *context, const struct replay_item *item)
{
    struct follower *follower = context;

    if (*follower->follow->stop) return TALLY_E_BUSY;
    if (follower->batch_count == LIMIT_BLOCK_EVENTS) return TALLY_E_TOO_LARGE;
    follower->batch[follower->batch_count++] = item;
    if (replay_waits(follower->log.report.replay)) return TALLY_OK;
    for (uint32_t i = 0; i < follower->batch_count && follower->fatal == TALLY_OK; i++)
        follower->fatal = mismatches_learn(&follower->mismatches, follower->batch[i]);
    for (uint32_t i = 0; i < follower->batch_count && follower->fatal == TALLY_OK; i++)
        follower->fatal = take(follower, follower->batch[i]);
    if (follower->fatal == TALLY_OK) follower->fatal = answers_follow(follower->answers, item);
    if (follower->fatal != TALLY_OK) follower->diag = follower->log.report.refusal;
    follower->batch_count = 0;
    return follower->fatal;
}

static void end_audit(struct follower *follower)
{
    notify_log_close(&follower->log);
    deadlines_close(&follower->deadlines);
    mismatches_close(&follower->mismatches);
    audit_close(follower->audit);
    follower->audit = NULL;
    answers_close(follower->answers);
    follower->answers = NULL;
}

static enum tally_err begin_audit(struct follower *follower)
{
    struct follow *follow = follower->follow;
    struct answers_options answers = {.visit = on_change,
                                      .context = follower,
                                      .from = UINT64_MAX,
                                      .diag = &follower->log.report.refusal};

    end_audit(follower);
    follower->sink = (struct audit_sink){.context = follower, .record = on_record};
    follower->options = (struct audit_options){.output = follow->output,
                                               .source = &follower->source,
                                               .threads = follow->settings->threads,
                                               .sink = &follower->sink};
    follower->chain_recovered_ms = trust_chain_recovered_ms(follower->source.chain);
    follower->replayed = (struct feed_position){.size = 0};
    follower->batch_count = 0;
    follower->scan_ms = 0;
    for (size_t i = 0; i < follower->feeds_count; i++) {
        struct feed *feed = &follow->feeds[i];

        feed_restart(feed, follower->source.checkpoint.checkpoint.size);
        if (feed->next < answers.from) answers.from = feed->next;
    }
    enum tally_err err = audit_open(&follower->options, &follower->result, &follower->audit);

    if (err == TALLY_OK)
        err = answers_open(audit_replay(follower->audit), &answers, &follower->answers);
    if (err != TALLY_OK) return err;
    return notify_log_open(follow->output, follow->settings, audit_replay(follower->audit),
                           &follower->log);
}

/* Audits the records up to the source's checkpoint. A failure discards the replayed state. */
static enum tally_err verify(struct follower *follower)
{
    const struct checkpoint *checkpoint = &follower->source.checkpoint.checkpoint;
    struct output *output = follower->follow->output;
    enum tally_err err = TALLY_OK;

    if (follower->audit == NULL ||
        follower->chain_recovered_ms != trust_chain_recovered_ms(follower->source.chain))
        err = follower->fatal = begin_audit(follower);
    if (err == TALLY_OK && (checkpoint->size < follower->replayed.size ||
                            hash_equal(&checkpoint->root, &follower->replayed.root)))
        return TALLY_OK;
    if (err == TALLY_OK) err = audit_continue(follower->audit);
    if (err != TALLY_OK) {
        if (follower->fatal == TALLY_OK && !*follower->follow->stop)
            output_note(output, "cannot verify the log, and will read it again: %s: %s",
                        tally_err_text(err), follower->result.diag.text);
        end_audit(follower);
        return err;
    }
    if (follower->replayed.size == 0)
        output_note(output, "verified %" PRIu64 " records; following the log",
                    checkpoint->size);
    follower->follow->verified = follower->replayed.size = checkpoint->size;
    follower->replayed.root = checkpoint->root;
    return TALLY_OK;
}

/* ---- deadlines and positions ---- */

static enum tally_err on_deadline(void *context, const struct notify_topic *topic, bool passed,
                                  const json_t *message)
{
    struct follower *follower = context;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follower->follow->feeds[i];

        if (feed->next <= follower->replayed.size && notify_wants(feed->target, topic))
            err = feed_announce(feed, message, passed, follower->now_ms,
                                &follower->log.report.refusal);
    }
    return err;
}

static enum tally_err scan(struct follower *follower)
{
    const uint64_t begin_ms = clock_monotonic_ms();

    if (begin_ms < follower->scan_ms) return TALLY_OK;
    follower->now_ms = clock_wall_ms();
    const enum tally_err err = deadlines_scan(&follower->deadlines, &follower->log,
                                              follower->now_ms, on_deadline, follower);

    follower->scan_ms =
        begin_ms + SCAN_EVERY_MS + SCAN_SHARE * (clock_monotonic_ms() - begin_ms);
    if (err != TALLY_OK) follower->diag = follower->log.report.refusal;
    return err;
}

static enum tally_err advance(struct follower *follower)
{
    const uint64_t now_ms = clock_wall_ms();
    const enum tally_err err = answers_advance(follower->answers, now_ms);

    if (now_ms > follower->replayed.clock_ms) follower->replayed.clock_ms = now_ms;
    if (err != TALLY_OK) follower->diag = follower->log.report.refusal;
    return err;
}

/* A target also learns of a mismatch that began before the target wanted to know. */
static enum tally_err on_open_mismatch(void *context, const struct notify_topic *topic,
                                       uint64_t index, const json_t *message)
{
    struct follower *follower = context;
    enum tally_err err = TALLY_OK;

    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follower->follow->feeds[i];

        if (feed->next <= follower->replayed.size && notify_wants(feed->target, topic))
            err = feed_announce_open(feed, message, index, follower->now_ms, &follower->diag);
    }
    return err;
}

static enum tally_err check_feeds(struct follower *follower)
{
    bool behind = false;

    for (size_t i = 0; i < follower->feeds_count; i++) {
        const struct feed *feed = &follower->follow->feeds[i];
        const char *name = feed->target->delivery.name.text;

        if (feed->diverged) {
            tally_diag_set(&follower->diag,
                           "the first %" PRIu64 " records are not those that target %s has "
                           "processed, and no recovery explains it; keep the state folder as "
                           "evidence, and tell the ledger's operator",
                           feed->position.size, name);
            return TALLY_E_SPLIT_VIEW;
        }
        if (feed->next <= follower->replayed.size) continue;
        behind = true;
        if (!follower->behind)
            output_note(follower->follow->output,
                        "target %s has processed %" PRIu64
                        " records, but the log has only %" PRIu64
                        "; waiting for the nodes to catch up",
                        name, feed->next, follower->replayed.size);
    }
    follower->behind = behind;
    return TALLY_OK;
}

/* Call it only while everything that was replayed has been verified. */
static enum tally_err commit(struct follower *follower)
{
    struct follow *follow = follower->follow;
    enum tally_err err = check_feeds(follower);

    if (err == TALLY_OK) err = advance(follower);
    if (err == TALLY_OK) err = scan(follower);
    if (err == TALLY_OK)
        err = mismatches_each(&follower->mismatches, on_open_mismatch, follower);
    for (size_t i = 0; i < follower->feeds_count && err == TALLY_OK; i++) {
        struct feed *feed = &follow->feeds[i];
        const bool is_new = feed->is_new;
        const uint64_t first = feed->next;

        err = feed_commit(feed, &follower->replayed, *follow->stop, &follower->diag);
        if (is_new && !feed->is_new)
            output_note(follow->output, "target %s is new, and starts at record %" PRIu64,
                        feed->target->delivery.name.text, first);
    }
    return err;
}

/* ---- checkpoints ---- */

/* Waits briefly for a record, and then takes the newest checkpoint. The read is linearizable,
 * so a node that is cut off from the others fails instead of appearing idle. */
static enum tally_err refresh(struct follower *follower, struct tally_diag *diag)
{
    const struct tally_log_query query = {
        .from = follower->replayed.size, .limit = 1, .wait_ms = WAIT_MS};
    const struct tally_log_result *result = NULL;
    enum tally_err err = tally_client_log(follower->source.client, &query, &result, diag);

    if (err != TALLY_OK) return err;
    tally_client_result_free(result);
    err = source_refresh(&follower->source, diag);
    for (int i = 0; i < QUORUM_TRIES && err == TALLY_E_QUORUM; i++) {
        pause_for(follower, ROUND_MS);
        err = source_refresh(&follower->source, diag);
    }
    return err;
}

/* Opening the source again also reads the trust file again. */
static enum tally_err next_checkpoint(struct follower *follower)
{
    struct output *output = follower->follow->output;
    struct tally_diag diag = {""};

    if (follower->source.client != NULL) {
        const enum tally_err err = refresh(follower, &diag);

        return err == TALLY_OK ? TALLY_OK : output_fail(output, err, &diag);
    }
    follower->source.fresh = true;
    return source_open_nodes(output, follower->follow->settings->log, &follower->source);
}

enum tally_err follow_run(struct follow *follow)
{
    struct follower *follower = calloc(1, sizeof *follower);
    uint64_t retry_ms = RETRY_FIRST_MS;
    enum tally_err err = TALLY_OK;

    if (follower == NULL) return output_fail(follow->output, TALLY_E_NO_MEMORY, NULL);
    follower->follow = follow;
    follower->feeds_count = follow->settings->targets.count;
    while (!*follow->stop && follower->fatal == TALLY_OK) {
        err = next_checkpoint(follower);
        if (err == TALLY_E_INVALID && follow->verified == 0) break;
        if (err == TALLY_OK) err = verify(follower);
        /* Deadlines also approach while the nodes are unreachable. */
        if (follower->audit != NULL) follower->fatal = commit(follower);
        if (follower->fatal != TALLY_OK) break;
        if (err == TALLY_OK && !follower->behind) follow->current_ms = clock_monotonic_ms();
        if (err != TALLY_OK) source_close(&follower->source);
        pause_for(follower, err == TALLY_OK ? ROUND_MS : retry_ms);
        retry_ms = err == TALLY_OK ? RETRY_FIRST_MS : 2 * retry_ms;
        if (retry_ms > RETRY_MAX_MS) retry_ms = RETRY_MAX_MS;
        err = TALLY_OK;
    }
    if (follower->fatal != TALLY_OK)
        err = output_fail(follow->output, follower->fatal, &follower->diag);
    end_audit(follower);
    source_close(&follower->source);
    free(follower);
    return err;
}
