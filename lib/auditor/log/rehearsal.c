#include "auditor/log/rehearsal.h"

#include "client/documents/documents_client.h"
#include "client/memo.h"

/* A long list needs a rehearsal for each of its pages, which gains nothing. */
enum { REHEARSALS_MAX = 16 };

struct rehearsal {
    struct cluster cluster;
    struct memo *memo;
    struct documents_client *documents;
    rehearsed_read *read;
    void *context;
};

/* Rehearses once, fetches what that lacked, and returns whether it lacked anything. */
static bool rehearse_once(const struct rehearsal *rehearsal)
{
    const struct cluster cluster = rehearsal->cluster;

    memo_rehearse(rehearsal->memo, true);
    documents_client_rehearse(rehearsal->documents, true);
    if (rehearsal->read(rehearsal->context, true) != TALLY_OK) memo_note_error(cluster.client);
    documents_client_rehearse(rehearsal->documents, false);
    memo_rehearse(rehearsal->memo, false);
    /* A round of documents costs a round trip too, so they wait until the records are known. */
    if (memo_fetch(rehearsal->memo) > 0) return true;
    if (documents_client_missed(rehearsal->documents) == 0) return false;
    documents_client_fetch_missed(rehearsal->documents);
    return true;
}

static void rehearse(const struct rehearsal *rehearsal)
{
    for (int i = 0; i < REHEARSALS_MAX && memo_can_grow(rehearsal->memo); i++) {
        if (rehearse_once(rehearsal)) continue;
        /* The cause may be an event that one response has, and an earlier one lacks. */
        if (memo_has_error(rehearsal->memo)) memo_forget(rehearsal->memo);
        return;
    }
}

enum tally_err rehearse_and_read(struct cluster cluster, struct documents_client *documents,
                                 rehearsed_read *read, void *context)
{
    struct memo *memo = cluster.calls->is_real ? memo_open(cluster.client) : NULL;

    cluster_scope_begin(cluster);
    if (memo != NULL) rehearse(&(struct rehearsal){cluster, memo, documents, read, context});
    const enum tally_err err = read(context, false);

    cluster_scope_end(cluster);
    memo_close(memo);
    return err;
}

const struct documents *rehearsal_store(struct cluster cluster, const struct documents *store)
{
    return store != NULL && store->server == NULL && cluster_rehearses(cluster) ? NULL : store;
}
