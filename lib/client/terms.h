/* client/terms - Lets a call that consists of several others steer its client. The client's
 * rules for threads apply. */
#ifndef CLIENT_TERMS_H
#define CLIENT_TERMS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/eligibility.h>

#include "client/rpc/error_cause.h"

/* The options `timeout_ms` and `fresh`, which such a call changes for its duration. */
struct client_terms {
    uint32_t timeout_ms;
    bool fresh;
};
struct client_terms client_terms(const struct tally_client *client);
void client_set_terms(struct tally_client *client, struct client_terms terms);
/* Begins and ends a scope, in which the reads of a `fresh` client share a barrier (barrier.h).
 * They see every append that was acknowledged before the scope began, and the client's own. A
 * scope is one command, library call or HTTP request, and never a client's life. Scopes may be
 * nested, and then the outermost counts. */
void client_scope_begin(struct tally_client *client);
void client_scope_end(struct tally_client *client);
/* Makes the next read linearizable, as is needed after a prompt, or after an append that went
 * another way. */
void client_scope_renew(struct tally_client *client);
/* States whether the following reads only look up what a stop names. They then take the
 * response of any release (rpc/release.h), so that a stop works before the upgrade. */
void client_draft_stop(struct tally_client *client, bool drafts_stop);
/* Returns true if a call of the present scope has failed because the nodes are too old. A
 * feature level that is too low also gives TALLY_E_LEVEL, but does not count. */
bool client_met_too_old(const struct tally_client *client);
/* Makes the next call begin at another node. */
void client_next_node(struct tally_client *client);
/* Returns the cause of the node's error that ended the latest single request, such as an
 * append; or RPC_ERROR_UNSTATED if the request ended in another way. */
enum rpc_error_cause client_error_cause(const struct tally_client *client);
/* Works like tally_client_answer(), but without mismatch_refuse(). */
TALLY_NODISCARD enum tally_err client_answer(struct tally_client *client,
                                             const struct tally_question *question,
                                             const struct tally_answer **ret_answer,
                                             struct tally_diag *diag);
/* Asks every reachable node once for the answer in its own state, which needs no quorum but may
 * lag. `take` gets each answer, and must free it with tally_client_result_free(). Regardless of
 * the client's timeout, a node has a second to connect and a second to respond. Errors:
 * TALLY_E_TIMEOUT, without a message, if no node responded even with an error; TALLY_E_LEVEL if
 * a node cannot answer the question, as when it is too old, and so may know a no. */
TALLY_NODISCARD enum tally_err
client_poll_nodes(struct tally_client *client, const struct tally_question *question,
                  void (*take)(void *context, const struct tally_answer *answer), void *context,
                  struct tally_diag *diag);
/* TALLY_E_TIMEOUT can hide a failure that is not an outage, such as an untrusted key or a node
 * that is busy. Returns true, with the cause, if the client has met one since the last call of
 * this function, and no retry has overcome it. `ret_why` may be NULL. */
bool client_take_objection(struct tally_client *client, struct tally_diag *ret_why);
/* The checkpoint and the links that a status proof must have. */
struct proof_terms {
    uint32_t cosignatures_min; /* the node waits until this many members have cosigned */
    uint64_t earlier_size_min; /* in records; if not 0, a yes need not have the newest one */
    /* The trust file's struct trust_position, whose links the proof may omit; or zeros. */
    uint64_t known_config, known_recovery_ms;
};
/* Makes the client ignore `earlier_size_min` from now on. */
void client_demand_newest(struct tally_client *client);
/* Works like client_answer(), with these terms for its proof. */
TALLY_NODISCARD enum tally_err client_answer_proven(struct tally_client *client,
                                                    const struct tally_question *question,
                                                    struct proof_terms terms,
                                                    const struct tally_answer **ret_answer,
                                                    struct tally_diag *diag);
/* Lists one page of records with their validity. Free it with tally_client_result_free(). */
struct validity_page;
struct validity_query;
TALLY_NODISCARD enum tally_err client_validity(struct tally_client *client,
                                               const struct validity_query *query,
                                               const struct validity_page **ret_page,
                                               struct tally_diag *diag);
/* Works like tally_client_log(), with a filter (formats/record/log_filter.h). */
struct log_filter;
TALLY_NODISCARD enum tally_err client_search(struct tally_client *client,
                                             const struct tally_log_query *query,
                                             const struct log_filter *filter,
                                             const struct tally_log_result **ret_result,
                                             struct tally_diag *diag);
/* How many nodes a caller tries to find the proofs of Configs. The URLs do not tell how many
 * nodes a load balancer has, and an outdated trust file must still fail promptly. */
enum { CLIENT_TRIES_MAX = 12 };

/* Returns the client's option `ca_file`, or NULL. `client` may be NULL. */
const char *client_ca_file(const struct tally_client *client);

/* Returns the address (server_address.h) of the server through which the client works, or NULL
 * if it connects to nodes. `client` may be NULL. */
const char *client_server(const struct tally_client *client);

/* Returns the client's memo for verifying status proofs. It lives as long as the client. */
struct trust_memo *client_trust_memo(struct tally_client *client);

#endif
