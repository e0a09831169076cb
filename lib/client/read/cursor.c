#include "client/read/cursor.h"

#include <inttypes.h>

#include "client/read/history.h"

/* The recoveries of a node's log, compared with a cursor. */
struct survey {
    uint64_t known_ms;         /* the cursor's `recovered_ms` */
    bool has_known;            /* the log has that recovery */
    uint64_t first, following; /* the indexes of the first one, and of the one after it; or 0 */
    uint64_t newest_ms;
};

static enum tally_err note_recovery(void *context, const struct history_event *recovery)
{
    struct survey *survey = context;

    if (survey->first == 0) survey->first = recovery->index;
    if (survey->has_known && survey->following == 0) survey->following = recovery->index;
    survey->newest_ms = recovery->event.recovered.time_ms;
    survey->has_known |= survey->newest_ms == survey->known_ms;
    return TALLY_OK;
}

static enum tally_err take_survey(struct cluster cluster, const struct tally_log_cursor *cursor,
                                  struct survey *ret_survey, struct tally_diag *diag)
{
    *ret_survey = (struct survey){.known_ms = cursor->recovered_ms,
                                  .has_known = cursor->recovered_ms == 0};
    return history_scan_type(cluster, EVENT_LEDGER_RECOVERED, note_recovery, ret_survey, diag);
}

/* Makes the client's reads linearizable, and returns the terms to restore. */
static struct client_terms require_quorum(struct cluster cluster)
{
    const struct client_terms terms = cluster_terms(cluster);

    cluster_set_terms(cluster, (struct client_terms){terms.timeout_ms, true});
    return terms;
}

/* A node may lag, so only a linearizable read shows that the log is shorter than `index`. */
static enum tally_err is_beyond_end(struct cluster cluster, uint64_t index, bool *ret_beyond,
                                    struct tally_diag *diag)
{
    const struct tally_log_query query = {.from = index, .limit = 1};
    const struct client_terms terms = cluster_terms(cluster);
    enum tally_err err = TALLY_OK;

    *ret_beyond = true;
    for (int attempt = 0; attempt < 2 && *ret_beyond && err == TALLY_OK; attempt++) {
        const struct tally_log_result *result = NULL;

        if (attempt > 0) (void)require_quorum(cluster);
        err = cluster.calls->log(cluster.client, &query, &result, diag);
        if (err != TALLY_OK) break;
        *ret_beyond = index > result->size;
        cluster.calls->free_result(result);
    }
    cluster_set_terms(cluster, terms);
    return err;
}

/* Moves the cursor into the node's history. TALLY_E_LOST: it had to move back. */
static enum tally_err join_history(struct cluster cluster, struct tally_log_cursor *cursor,
                                   struct tally_diag *diag)
{
    struct survey survey;
    enum tally_err err = take_survey(cluster, cursor, &survey, diag);
    uint64_t shared = cursor->next; /* the records that both histories certainly have */

    if (err != TALLY_OK || survey.newest_ms == cursor->recovered_ms) return err;
    if (cursor->recovered_ms == UINT64_MAX) {
        bool beyond = false;

        if (survey.first != 0 && cursor->next > survey.first)
            err = is_beyond_end(cluster, cursor->next, &beyond, diag);
        if (err != TALLY_OK) return err;
        if (beyond) shared = survey.first;
    } else if (survey.has_known) {
        shared = survey.following;
    } else if (survey.newest_ms > cursor->recovered_ms) { /* its recovery was lost as well */
        shared = survey.first < cursor->first_recovery ? survey.first : cursor->first_recovery;
    } else {
        cluster_next_node(cluster);
        tally_diag_set(diag, "the node lacks a recovery that this follower has seen, so it is "
                             "a former member; use the nodes of the recovered ledger");
        return TALLY_E_STALE;
    }
    cursor->recovered_ms = survey.newest_ms;
    cursor->first_recovery = survey.first;
    if (cursor->next <= shared) return TALLY_OK;
    tally_diag_set(diag,
                   "the ledger was recovered, and position %" PRIu64
                   " belongs to the lost log; discard the records from index %" PRIu64
                   " on, and continue there",
                   cursor->next, shared);
    cursor->next = shared;
    return TALLY_E_LOST;
}

/* The client may change nodes with any request, so the history is compared before and after
 * each page. A former member has no quorum, and must not pass for an idle ledger. */
enum tally_err cursor_read(struct cluster cluster, const struct tally_log_query *query,
                           struct tally_log_cursor *cursor,
                           const struct tally_log_result **ret_result, struct tally_diag *diag)
{
    struct tally_log_query asked = *query;
    enum tally_err err = join_history(cluster, cursor, diag);

    asked.from = cursor->next;
    while (err == TALLY_OK) {
        const uint64_t recovered_ms = cursor->recovered_ms;
        const struct tally_log_result *result = NULL;

        err = cluster.calls->log(cluster.client, &asked, &result, diag);
        if (err != TALLY_OK) break;
        const bool idle = result->records_count == 0 && asked.wait_ms > 0;
        const struct client_terms terms =
            idle ? require_quorum(cluster) : cluster_terms(cluster);

        err = join_history(cluster, cursor, diag);
        cluster_set_terms(cluster, terms);
        if (err == TALLY_OK && cursor->recovered_ms == recovered_ms) {
            if (result->next > cursor->next) cursor->next = result->next;
            *ret_result = result;
            break;
        }
        cluster.calls->free_result(result);
    }
    return err;
}

enum tally_err tally_client_follow(struct tally_client *client,
                                   const struct tally_log_query *query,
                                   struct tally_log_cursor *cursor,
                                   const struct tally_log_result **ret_result,
                                   struct tally_diag *diag)
{
    return cursor_read((struct cluster){&cluster_client_calls, client}, query, cursor,
                       ret_result, diag);
}
