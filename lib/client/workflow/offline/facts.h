/* facts - A durable cache, beside an outbox, of what a draft needs to know of the ledger.
 *
 * The facts are unverified responses, or come from the caller. They only fill in fields, and
 * the ledger validates the event, so a stale fact can cause a denial but cannot allow more.
 *
 * The file OUTBOX.facts is a hash table of at most FACTS_MAX slots, each with a checksum. A key
 * is the hash of the ledger's id and the subject, so another ledger's facts are never found. A
 * full bucket loses the fact that was stored longest ago. Threads and processes use the file
 * without a lock; simultaneous writes to one bucket can lose a fact. */
#ifndef OFFLINE_FACTS_H
#define OFFLINE_FACTS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

enum { FACTS_MAX = 16384 };

#define FACTS_LEVEL "" /* in place of a subject, it selects the feature level */

/* Names the files beside an outbox. */
struct outbox_home {
    const char *path; /* of the outbox, without the ending .refused */
    struct tally_hash ledger_id;
};

/* An unknown value is zero. */
struct fact {
    struct tally_hash registered, root;
    uint32_t level; /* only of FACTS_LEVEL */
    bool queued;    /* the registration has no receipt yet */
};

/* Returns false, and a zeroed fact, if nothing is known or the file cannot be read. */
bool facts_get(const struct outbox_home *home, const char *subject, struct fact *ret_fact);
/* Stores a fact. A new value is on disk when the function returns. Errors: TALLY_E_IO. */
enum tally_err facts_put(const struct outbox_home *home, const char *subject,
                         const struct fact *fact, struct tally_diag *diag);
/* Does nothing if the file cannot be written. */
void facts_forget(const struct outbox_home *home, const char *subject);

#endif
