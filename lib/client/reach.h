/* client/reach - Manages a client's connections to the nodes and selects the node to use.
 *
 * Connections are opened in the background (wire/dialer.h). The selected node gets a head
 * start. If it does not connect in that time, the next node is dialled as well, and the first
 * to connect is used, as RFC 8305 does with addresses. A node gets only one head start, and
 * none after it has been connected, so a dead leader does not delay clients that can reach
 * another node. Until the first connection exists, a node that does not accept a TCP connection
 * almost at once loses its head start, so a near node is used whatever the order of the URLs.
 *
 * A handle for a server's address (server_address.h) has one node, which always counts as
 * connected. Its requests go through server_link.h, and it learns no other URL.
 *
 * Only one thread may use a handle at a time, except for reach_interrupt(). */
#ifndef CLIENT_REACH_H
#define CLIENT_REACH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#include "base/buffer.h"

enum { REACH_NODES_MAX = 32 };

struct reach;
struct server_link_failure;

/* Opens a handle and starts to dial the first node. The arguments are as in
 * tally/client.h. Errors: TALLY_E_INVALID (a bad URL, or a missing or unexpected `ca_file`),
 * TALLY_E_IO (an unusable file), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err reach_open(const char *urls, const char *ca_file,
                                          struct tally_certificate certificate,
                                          struct reach **ret_reach, struct tally_diag *diag);
void reach_close(struct reach *reach); /* NULL is accepted */

/* Returns the server's address as reach_open() got it, or NULL if the handle is for nodes. */
const char *reach_server(const struct reach *reach);
size_t reach_count(const struct reach *reach);    /* the number of known nodes */
const char *reach_url(const struct reach *reach); /* of the selected node; never NULL */
/* Returns why the selected node has no connection. The text is valid until the next call. */
const char *reach_trouble(struct reach *reach);
/* If that cause is a TLS error, returns it as "ADDRESS: cause", and otherwise NULL. It replaces
 * the text of reach_trouble(). */
const char *reach_tls_error(struct reach *reach);
/* Selects a node whose handshake failed, if there is one. Its trouble, such as an untrusted
 * key, explains more than that of a node that is down. */
void reach_select_rejected(struct reach *reach);
/* Returns true if the last handshake with the selected node failed. */
bool reach_rejected(struct reach *reach);
/* Sets `why` if dialer_mismatch() holds for any node, and otherwise leaves it unchanged. */
void reach_describe_mismatch(struct reach *reach, struct tally_diag *why);
/* Returns true if any node is connected, or was after `since_ms` (monotonic). */
bool reach_connected_since(struct reach *reach, uint64_t since_ms);
/* Closes all connections, and uses `ca` (a path or PEM text) for the next ones. Takes ownership
 * of it. Returns false, and does nothing, if `ca` is NULL. */
bool reach_trust(struct reach *reach, char *ca);
/* Returns the certificate that the connections present. It is valid until reach_close(). */
struct tally_certificate reach_certificate(const struct reach *reach);
/* If the certificate's file has changed, closes all connections, which still use the previous
 * certificate, and returns true. */
bool reach_renew(struct reach *reach);
/* Reconnects to the selected URL. Behind a load balancer or a name with several addresses, the
 * new connection can lead to another node. */
void reach_redial(struct reach *reach);
void reach_next(struct reach *reach); /* selects the next node */
/* Selects a named node that is connected and clearly nearer than the selected one, and returns
 * whether there is one. If the selected node is distant, it dials the others in the background,
 * and repeats that less and less often. It does nothing for a while after reach_next() or
 * reach_want(), so that a faulty node is not tried too often. */
bool reach_approach(struct reach *reach);
/* Selects the node with this URL, adding it if it is new. Returns false if it is already
 * selected, if dialling it has not succeeded, or if the URL cannot be used with the others. A
 * redirect therefore cannot downgrade tls+tcp to tcp. */
bool reach_want(struct reach *reach, const char *url);

/* Like reach_want(), but selects the node only if it is connected already. Otherwise it dials
 * the node in the background, so an unreachable URL delays nothing. */
void reach_prefer(struct reach *reach, const char *url);

/* Nodes are numbered from 0 to reach_count() - 1. Those of reach_open() come first. */
size_t reach_named(const struct reach *reach);
size_t reach_selected(const struct reach *reach);
/* Selects a node. From then on, the handle does not prefer near nodes. */
void reach_select(struct reach *reach, size_t node);
enum reach_state { REACH_DOWN, REACH_REJECTED /* its last handshake failed */, REACH_UP };
/* Returns the state of a node's connection. If it has none yet, dials it in the background. */
enum reach_state reach_probe(struct reach *reach, size_t node);
/* Adds a URL if it is new and usable. In a full list, it replaces an unconnected node that was
 * not named. */
void reach_learn(struct reach *reach, const char *url);
bool reach_is_named(const struct reach *reach, const char *url); /* in reach_open() */
/* States whether the member at a known URL has left the ledger. Its node is still asked, but
 * reach_describe_mismatch() ignores it, because its key is no longer trusted. */
void reach_retire(struct reach *reach, const char *url, bool retired);

/* Ends the current wait and all later ones at once. Any thread may call it. */
void reach_interrupt(struct reach *reach);
bool reach_interrupted(const struct reach *reach);
/* Waits for this time, or until reach_interrupt(). */
void reach_pause(struct reach *reach, uint32_t ms);

/* Waits until the selected node connects, or another node does and becomes the selected one.
 * The wait ends at `until_ms` (monotonic); *ret_connected is false if no node connected.
 * Errors: TALLY_E_NO_MEMORY; TALLY_E_TIMEOUT after reach_interrupt(). */
TALLY_NODISCARD enum tally_err reach_connect(struct reach *reach, uint64_t until_ms,
                                             bool *ret_connected, struct tally_diag *diag);

/* Selects a node that has been dialled, and returns whether it is connected. It waits until
 * `ms` after the node was first dialled or last disconnected, so a node that has been down for
 * longer causes no wait. */
bool reach_await(struct reach *reach, size_t node, uint32_t ms);

enum reach_result {
    REACH_ANSWERED,
    REACH_UNSENT,  /* the connection was already closed, so the request was not sent */
    REACH_LOST,    /* the connection closed before a response arrived */
    REACH_GARBLED, /* the same, because the node sent invalid data */
    REACH_SILENT,  /* no response arrived in time, so the connection was closed */
    REACH_FAILED,  /* the request to the server failed; see reach_failure() */
};
/* Returns the cause of the last REACH_FAILED. */
const struct server_link_failure *reach_failure(const struct reach *reach);

/* Sends a request to the selected node and waits for the response until `until_ms`. With
 * REACH_ANSWERED, the caller must release *ret_answer. */
TALLY_NODISCARD enum reach_result reach_ask(struct reach *reach, struct bytes request,
                                            uint64_t until_ms, struct buffer **ret_answer);
/* Sends `count` requests at once, and waits until all have a response, or none has arrived for
 * `patience_ms`. Whatever the result, the caller must release each of `ret_answers`, which is
 * NULL for a request without a response. */
TALLY_NODISCARD enum reach_result reach_ask_all(struct reach *reach,
                                                const struct bytes *requests, size_t count,
                                                uint64_t patience_ms,
                                                struct buffer **ret_answers);
/* Returns the number of the selected node's newest connection, which no other connection of
 * this handle has, or 0 if it had none. If the number is the same before a request and after
 * its response, both used that connection. */
uint64_t reach_connection(struct reach *reach);

#endif
