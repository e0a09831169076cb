/* dialer - Maintains one outgoing link to an address, and reconnects when it fails.
 *
 * An attempt times out if the host has vanished or stalls in the handshake. Each timeout
 * doubles the time allowed for the next attempt, because a handshake on an overloaded machine
 * can take many seconds and would otherwise never finish.
 *
 * If the host is a name with several addresses, each attempt goes to the next one, and so does
 * each reconnection.
 *
 * All functions except dialer_open() and dialer_close() are thread-safe. */
#ifndef WIRE_DIALER_H
#define WIRE_DIALER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>

#include "wire/link.h"
#include "wire/wire.h"

struct dialer;
struct identity;

struct dialer_config {
    const char *url;
    struct wire_tls tls; /* changed files apply to the next attempt */
    /* NULL, or an identity for the URL's scheme, which replaces `tls`. It is borrowed until
     * dialer_close(), and keeps its last usable files for all dialers that share it. */
    struct identity *identity;
    size_t message_max;
    uint32_t patience_ms, patience_ms_max; /* first and largest attempt timeout */
    const struct link_events *events;      /* only for established links */
    void *context;
};

/* Start connecting immediately. Errors: TALLY_E_INVALID (a bad URL, or TLS files that do not
 * suit its scheme), TALLY_E_IO (a TLS file is unusable), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err dialer_open(const struct dialer_config *config,
                                           struct dialer **ret_dialer, struct tally_diag *diag);
/* Close the link, wait until it is down, and free the dialer, which may be NULL. Must not be
 * called from an event callback. */
void dialer_close(struct dialer *dialer);

/* Send like link_send(), unless more than `waiting_max` bytes are already queued. Returns false
 * if nothing was sent. */
bool dialer_send(struct dialer *dialer, uint32_t number, struct bytes message,
                 size_t waiting_max);
/* Send like link_send_all(), unless any bytes are queued. Returns false if nothing was sent. */
bool dialer_send_all(struct dialer *dialer, uint32_t first_number, const struct bytes *messages,
                     size_t count);
/* Return true if dialer_send() would send now. */
bool dialer_ready(struct dialer *dialer, size_t waiting_max);
/* Return true if a TCP connection exists, even if its handshake is not complete. */
bool dialer_reached(struct dialer *dialer);
/* Estimate the round-trip time of the newest link from how long it took to establish. */
uint32_t dialer_round_trip_ms(struct dialer *dialer);
/* Close the link, which may have failed silently, and reconnect. */
void dialer_again(struct dialer *dialer);
/* Describe why there is no link. The text starts with "no connection". */
enum { DIALER_TROUBLE_SIZE = WIRE_REASON_SIZE + 32 };
void dialer_trouble(struct dialer *dialer, char ret_text[DIALER_TROUBLE_SIZE]);
/* If that cause is a TLS error, write it as "ADDRESS: cause" and return true. */
bool dialer_tls_error(struct dialer *dialer, char ret_text[DIALER_TROUBLE_SIZE]);
/* Return true if dialer_trouble() describes a failed handshake. */
bool dialer_rejected(struct dialer *dialer);
/* Return true, and set `ret_why`, if a handshake of the last 10 seconds ended with
 * link_mismatched() and none has succeeded since. The last attempt alone would not show it,
 * because the address can lead to several hosts, of which some are down. */
bool dialer_mismatch(struct dialer *dialer, struct tally_diag *ret_why);

#endif
