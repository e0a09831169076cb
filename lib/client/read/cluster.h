/* cluster - A client together with a table of the functions of tally/client.h.
 *
 * Workflows query the nodes through this table, so that tests can replace it. */
#ifndef READ_CLUSTER_H
#define READ_CLUSTER_H

#include <tally/client.h>
#include <tally/effects.h>
#include <tally/eligibility.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "base/limits.h"
#include "client/command_context.h"
#include "client/terms.h"

/* Tests substitute a ledger in memory for these functions. */
struct cluster_calls {
    __typeof__(tally_client_open) *open;
    __typeof__(tally_client_close) *close;
    __typeof__(tally_client_append) *append;
    __typeof__(tally_client_prove) *prove;
    __typeof__(tally_client_status) *status;
    __typeof__(tally_client_subject) *subject;
    __typeof__(tally_client_get_event) *event;
    __typeof__(tally_client_log) *log;
    __typeof__(tally_client_check) *check;
    __typeof__(tally_client_live) *live;
    __typeof__(client_answer) *answer;
    __typeof__(tally_client_serving) *serving;
    __typeof__(tally_client_approvals) *approvals;
    __typeof__(client_validity) *validity;
    __typeof__(client_search) *search;
    __typeof__(tally_client_ask) *ask;
    __typeof__(tally_client_effects) *effects;
    __typeof__(tally_client_result_free) *free_result;
    /* Those of client/terms.h. A substitute may leave them NULL. */
    __typeof__(client_answer_proven) *answer_proven;
    __typeof__(client_poll_nodes) *poll_nodes;
    __typeof__(client_take_objection) *take_objection;
    __typeof__(client_error_cause) *error_cause;
    __typeof__(client_terms) *terms;
    __typeof__(client_set_terms) *set_terms;
    __typeof__(client_next_node) *next_node;
    __typeof__(client_trust_memo) *trust_memo;
    /* The client is a real one, so it can have a scope and a memo. */
    bool is_real;
};
extern const struct cluster_calls cluster_client_calls; /* the real client */

struct cluster {
    const struct cluster_calls *calls;
    struct tally_client *client;
};

/* Call the functions of client/terms.h, if the table has them. */
enum rpc_error_cause cluster_error_cause(struct cluster cluster);
struct client_terms cluster_terms(struct cluster cluster);
void cluster_set_terms(struct cluster cluster, struct client_terms terms);
void cluster_next_node(struct cluster cluster);
struct trust_memo *cluster_trust_memo(struct cluster cluster);
/* These four also accept a cluster without a client. */
void cluster_scope_begin(struct cluster cluster);
void cluster_scope_end(struct cluster cluster);
void cluster_scope_renew(struct cluster cluster);
void cluster_draft_stop(struct cluster cluster, bool drafts_stop);

/* Return true if independent reads share a round trip, so that several of them are faster than
 * the pages of one. A rehearsal and the real run get the same result. */
bool cluster_pipelines(struct cluster cluster);
/* Return true during a rehearsal (client/memo.h). */
bool cluster_rehearses(struct cluster cluster);
/* Return TALLY_OK during a rehearsal, where a lacking read may be the cause of `err`, and
 * otherwise `err`. Use it between steps that do not depend on each other, so that one rehearsal
 * finds the reads of them all. The next step must not use what the failed one should have
 * set. */
TALLY_NODISCARD enum tally_err cluster_tolerate(struct cluster cluster, enum tally_err err);
/* Return TALLY_E_BUSY if a rehearsal has lacked a read or tolerated an error, and otherwise
 * `err`. It keeps a partial result from code that relies on a whole one. */
TALLY_NODISCARD enum tally_err cluster_refuse_partial(struct cluster cluster,
                                                      enum tally_err err);

/* Get the ledger's id from the node that responds. Errors: those of tally_client_status(). */
TALLY_NODISCARD enum tally_err cluster_ledger_id(struct cluster cluster,
                                                 struct tally_hash *ret_id,
                                                 struct tally_diag *diag);
/* Get the ledger's feature level from the node that responds. Errors: those of
 * tally_client_status(). */
TALLY_NODISCARD enum tally_err cluster_level(struct cluster cluster, uint32_t *ret_level,
                                             struct tally_diag *diag);

/* An iterator over the pages of a list. Each call frees the previous page, so call it until
 * it returns false. To stop early, set `err` or empty `next`. */
struct pages {
    struct cluster cluster;
    struct tally_diag *diag;
    enum tally_err err; /* the client's, or the caller's */
    const struct tally_serving_result *serving;
    const struct tally_approvals_result *approvals;
    char next[2 * LIMIT_SUBJECT_SIZE];
};
bool pages_serving(struct pages *pages, struct tally_serving_query query);
bool pages_approvals(struct pages *pages, struct tally_approvals_query query);

/* Perform the dry run of an event that is about to be sent, with or without its effects. A stop
 * waits at most ten seconds for it. Errors: those of tally_client_ask(). */
TALLY_NODISCARD enum tally_err cluster_foresee(struct cluster cluster, struct bytes event,
                                               bool with_effects,
                                               const struct tally_ask_result **ret_result,
                                               struct tally_diag *diag);

/* Report why a call failed, with a remedy if one is known. Returns `err`. */
enum tally_err cluster_refused(const struct command_context *context, enum tally_err err,
                               const struct tally_diag *diag);

#endif
