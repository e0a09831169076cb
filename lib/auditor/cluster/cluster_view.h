/* cluster_view - Collects what `tally cluster status` shows: the status of each node, whether
 * the ledger accepts events, and who may read it. One thread. */
#ifndef CLUSTER_CLUSTER_VIEW_H
#define CLUSTER_CLUSTER_VIEW_H

#include "auditor/cluster/publication.h"
#include "auditor/log/cluster.h"
#include "auditor/log/recoveries.h"
#include "base/limits.h"

/* The status of every node in --cluster, and of every other member, is queried in parallel.
 *
 * Call these functions from one thread. nodes_ask() uses one worker thread per node. */

enum { NODES_MAX = 32 };

struct node {
    struct cluster_options cluster;
    const char *url; /* `url_size` characters of --cluster or of `member_url` */
    char member_url[LIMIT_URL_SIZE + 1];
    size_t url_size;
    const struct tally_status_result *status; /* NULL: no response */
    struct tally_diag diag;                   /* why there was no response */
    enum tally_err err;
    uint32_t timeout_ms;
    bool has_genesis;     /* the node has supplied its genesis record ... */
    uint32_t stolen_keys; /* ... which tolerates this many compromised keys */
};

struct nodes {
    struct node list[NODES_MAX + LIMIT_MEMBERS];
    size_t count;   /* the nodes of --cluster, which come first */
    size_t others;  /* the members that --cluster lacks, at the URLs that the ledger records */
    bool witnessed; /* the trust file requires outside witnesses */
};

/* Returns the nodes listed in --cluster, without querying them. */
struct nodes nodes_named(const struct cluster_options *cluster, uint32_t timeout_ms);
/* Queries every node, each with its own timeout. Call nodes_free() before querying again.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err nodes_ask(struct nodes *nodes);
void nodes_free(struct nodes *nodes);

/* Returns the response with the highest term among those that name a leader, or NULL. */
const struct tally_status_result *nodes_newest(const struct nodes *nodes);
/* Returns the first response, or NULL if no node of --cluster responded. The other functions
 * here ignore responses about a ledger other than the one in this response. */
const struct tally_status_result *nodes_first(const struct nodes *nodes);
/* Returns the response of member `id`, or NULL if it was not queried or did not respond. */
const struct tally_status_result *nodes_answer(const struct nodes *nodes, uint32_t id);
/* Returns the name of member `id` in a status response, or "" if it is not listed. */
const char *nodes_name(const struct tally_status_result *status, uint32_t id);

/* ---- the judgement ----------------------------------------------------------------------- */

struct health {
    /* TALLY_OK: the ledger accepts events. TALLY_E_QUORUM: there is no quorum, or no node of
     * --cluster knows a leader.
     * TALLY_E_BUSY: the leader has a problem, such as a full disk. Any other value: no node
     * responded, and this is the first node's error. */
    enum tally_err err;
    char why[512];     /* the diagnosis: one line without a full stop */
    char todo[512];    /* the remedy, in the same form; "" if there is none */
    char unknown[512]; /* what could not be found out, in the same form; "" if nothing */
    struct publication_margin margin; /* `voters` is 0 if it is unknown */
    /* The rest is set only if a node responded. `view` is the response whose list of members
     * was used, and is borrowed from the nodes. */
    const struct tally_status_result *view;
    struct link_set links;    /* the reports of the nodes, or else those that they relay */
    struct topology topology; /* in the order of view->members */
    uint32_t failures;        /* events certainly continue if this many more voters fail */
};

/* Determines whether the ledger accepts events and, if it does not, the reason and the remedy.
 * It does no I/O. */
void health_of(const struct nodes *nodes, struct health *ret_health);
/* If no node responded, returns the one whose error explains most. */
const struct node *health_failed(const struct nodes *nodes);

struct cluster_view {
    struct nodes nodes;
    struct health health;
    struct recovery_notice recovery; /* that nobody has acknowledged */
};

/* Waits up to `timeout_ms` for each node, and as long for a leader. Nodes that do not respond
 * are no error. Call cluster_view_free() after success. Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err cluster_view_read(const struct cluster_options *cluster,
                                                 uint32_t timeout_ms,
                                                 struct cluster_view *ret_view);
void cluster_view_free(struct cluster_view *view);

/* Returns the output of `tally cluster status --json`, or NULL if memory runs out. At least one
 * node must have responded. */
struct json_t *cluster_view_json(const struct cluster_view *view);

enum reading {
    READING_OPEN,
    READING_RESTRICTED,
    READING_UNCONFIRMED,
    READING_PARTLY_OPEN,
    READING_DIFFERS,
};

struct restriction {
    enum reading reading;
    const char *name; /* of `reading`, for JSON */
    uint32_t flags;   /* the bits of enum tally_reading that any node has set */
    char text[768];   /* one line, which names the nodes that are open or have not confirmed */
    const char *todo; /* how to record what only the nodes' files say; "" if nothing */
};

/* Determines who may read the ledger, without I/O. At least one node must have responded. */
void restriction_of(const struct nodes *nodes, struct restriction *ret_restriction);

#endif
