/* nodes - Queries the status of every node in --cluster, and of every other member, in
 * parallel.
 *
 * Call these functions from one thread. nodes_ask() uses one worker thread per node. */
#ifndef CLUSTER_NODES_H
#define CLUSTER_NODES_H

#include "base/limits.h"
#include "log/cluster.h"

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
    size_t count;  /* the nodes of --cluster, which come first */
    size_t others; /* the members that --cluster lacks, at the URLs that the ledger records */
};

/* Returns the nodes listed in --cluster, without querying them. */
struct nodes nodes_named(const struct cluster_options *cluster, uint32_t timeout_ms);
/* Queries every node, each with its own timeout. Call nodes_free() before querying again.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err nodes_ask(struct nodes *nodes);
void nodes_free(struct nodes *nodes);

/* Returns the response with the most applied blocks, also of `others`, or NULL. */
const struct tally_status_result *nodes_furthest(const struct nodes *nodes);

/* The functions below look only at the nodes of --cluster. */

/* Returns the response with the highest term among those that name a leader, or NULL. */
const struct tally_status_result *nodes_newest(const struct nodes *nodes);
/* Returns the first response, or NULL if no node responded. */
const struct tally_status_result *nodes_first(const struct nodes *nodes);
/* Returns the response of member `id`, or NULL if it was not queried or did not respond. */
const struct tally_status_result *nodes_answer(const struct nodes *nodes, uint32_t id);
/* Returns the name of member `id` in a status response, or "" if it is not listed. */
const char *nodes_name(const struct tally_status_result *status, uint32_t id);
/* Returns whether the node that sent `status` has had recent contact with member `id`. */
bool nodes_hears(const struct tally_status_result *status, uint32_t id);

#endif
