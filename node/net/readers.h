/* readers - Decides the access level of each connection to a client port that restricts access.
 *
 * The TLS handshake only proves that the client has the private key of the certificate that it
 * presents. This module verifies the certificate against the rules that are in force at the
 * time of each request. A reload or an expiry therefore applies to open connections too, and
 * the client gets a refusal with a reason instead of a failed handshake.
 *
 * While the ledger restricts reading, a certificate with the name tally:full or tally:gate
 * needs an authority that the ledger records, and the ledger must not have revoked it. If a
 * rule of the configuration knows a certificate's issuer, the configuration decides its level.
 *
 * It also tracks the certificates in use, so that a node can announce their expiry.
 *
 * All functions except those that open, close and reload are thread-safe. */
#ifndef NET_READERS_H
#define NET_READERS_H

#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>

#include "base/bytes.h"
#include "config/config.h"
#include "config/node_config.h"
#include "crypto/x509/expiry.h"

/* Returns TALLY_E_REVOKED if the ledger has revoked the certificate with this serial number,
 * TALLY_OK if it has not, or the error of reading its state. */
typedef enum tally_err reader_revoked(void *context, uint64_t serial);

/* Each level includes the lower ones. */
enum reader_access { READER_NONE, READER_GATE, READER_FULL };

struct reader_verdict {
    enum reader_access access;
    const char *why; /* with READER_NONE: static text that continues "the certificate ..." */
    /* The level that only a fault of the node withholds, and that fault as a static clause. The
     * certificate is valid in every other way, and no list that the node has revokes it. */
    enum reader_access withheld;
    const char *fault;
};

/* Returns the level that the reader would have at a node without a fault. */
static inline enum reader_access reader_verdict_level(struct reader_verdict verdict)
{
    return verdict.withheld > verdict.access ? verdict.withheld : verdict.access;
}

/* The client of one connection. */
struct reader {
    STACK_OF(X509) * chain; /* as presented; NULL: no certificate */
    char name[80];          /* from the certificate, in characters that are safe in a log */
    char address[64];
    char person[65];    /* for whom the certificate was issued; or empty */
    uint64_t issued_ms; /* see certificate_issued_ms() */
    /* The owner's cache: the state in which no suspension ended the certificate, and the
     * first record that it has not searched for one of `name` and of `person`. */
    _Atomic uint64_t spared_in, unsearched[2];
    atomic_uint served, refused;   /* bit sets of request kinds, for the owner's log */
    _Atomic uint64_t noted_minute; /* when the owner last recorded its use */

    pthread_mutex_t lock; /* guards the cached verdict below */
    struct reader_verdict verdict;
    uint64_t generation, from_s, until_s;
};

/* Takes ownership of `chain`, even on failure. Returns NULL if out of memory. */
struct reader *reader_open(STACK_OF(X509) * chain, const char *address);
void reader_close(struct reader *reader); /* NULL is accepted */

struct readers;

/* Load a list of struct node_config_reader, which must outlive the result. Errors: TALLY_E_IO
 * (`diag` names an unusable file), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err readers_open(const struct config_maps *rules,
                                            struct readers **ret_readers,
                                            struct tally_diag *diag);
void readers_close(struct readers *readers); /* NULL is accepted */

/* Load each rule again whose files have changed. A rule whose files are unusable stays as it
 * was, and the next call tries again. `tell` is called once for each change, with the rule's
 * number (from 1) and with the error or NULL. One thread at a time may reload. */
typedef void readers_tell(void *context, uint32_t rule, const char *error);
void readers_reload(struct readers *readers, readers_tell *tell, void *context);

/* Take the ledger's authorities, as PEM; size 0 means that it does not restrict reading. Call
 * it again after each revocation. `revoked` must be thread-safe. */
void readers_record(struct readers *readers, struct bytes authorities, reader_revoked *revoked,
                    void *context);
/* Does the configuration or the ledger restrict reading? */
bool readers_restricted(struct readers *readers);

/* Return the highest level that a rule gives the reader at `now_s` (seconds since 1970). */
struct reader_verdict readers_judge(struct readers *readers, struct reader *reader,
                                    uint64_t now_s);

/* What a node reports about the rules in force. */
struct readers_summary {
    /* It is 0 only if there are no rules. It ignores their order, and the rules of the
     * configuration that add nothing to those of the ledger. */
    uint32_t checksum;
    uint32_t flags;       /* bits of enum tally_reading */
    struct expiry expiry; /* the first of the authorities of the ledger and the configuration */
};
struct readers_summary readers_summary(struct readers *readers);

/* ---- certificates in use --------------------------------------------------------------- */

/* A bounded table of the reader certificates that a node has admitted lately.
 *
 * A certificate is in use for a day after its last request, or for the length of its notice if
 * that is shorter. It is no longer in use once a later certificate with the same name appears,
 * unless a client presents it again. A full table keeps those that are announced first.
 *
 * Times are seconds since 1970. Thread-safe. */

enum { READERS_IN_USE_MAX = 256 };

struct reader_in_use {
    char name[sizeof((struct reader *)NULL)->name];
    struct expiry expiry;
    uint64_t until_s; /* it is in use before this time */
    uint64_t told_s;  /* when it was last announced */
    bool renewed;     /* a later certificate has the same name */
};

/* A zeroed table is empty, once its lock is initialised. */
struct readers_in_use {
    pthread_mutex_t lock;
    struct reader_in_use items[READERS_IN_USE_MAX];
};

/* Returns the first expiry in the chain that a reader has presented. */
struct expiry reader_expiry(const struct reader *reader);
/* Records a use. Returns true, once a day for each certificate, if its expiry is due. */
bool readers_in_use_note(struct readers_in_use *table, const char *name, struct expiry expiry,
                         uint64_t now_s);
/* Returns the certificate in use that is announced first, or a zeroed item. */
struct reader_in_use readers_in_use_first(struct readers_in_use *table, uint64_t now_s);

#endif
