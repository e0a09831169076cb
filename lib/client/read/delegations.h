/* delegations - Reads the delegations of services from the log, for commands that list, revoke
 * or explain them.
 *
 * The result is a convenience and is not verified; only the ledger decides whether a delegation
 * covers an event. One thread. */
#ifndef READ_DELEGATIONS_H
#define READ_DELEGATIONS_H

#include "client/read/history.h"
#include "formats/event/delegation.h"

enum delegation_status {
    DELEGATION_ACTIVE,
    /* It has lapsed (governance/authority/lapse.h), and can still be revoked. Below feature
     * level 5, it counts again when a suspended giver is reinstated. */
    DELEGATION_GIVER_SUSPENDED,
    DELEGATION_GIVER_WITHOUT_KEY,
    DELEGATION_GIVER_NOT_PERMITTED,
    DELEGATION_SERVICE_SUSPENDED,
    /* The others are final. */
    DELEGATION_EXPIRED,
    DELEGATION_REVOKED,
    DELEGATION_GIVER_REPLACED, /* the service's responsible person has changed */
    /* A key that signed it was compromised. Only an audit shows whether a delegation depends on
     * another compromised key. */
    DELEGATION_COMPROMISED,
};

struct delegation_item {
    const struct history_event *grant;
    enum delegation_status status;
    uint64_t since_ms; /* when it got this status; 0: that is not known */
    bool lapsed;       /* the node says so; reinstating the giver does not help then */
};

struct delegation_list {
    uint32_t count;
    struct delegation_item *items; /* oldest first */
};

/* Read every delegation that `service` (NULL: any principal) was ever granted into the arena,
 * with its status at `now_ms`. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err delegation_list_read(struct cluster cluster, const char *service,
                                                    uint64_t now_ms, struct arena *arena,
                                                    struct delegation_list *ret_list,
                                                    struct tally_diag *diag);
/* Has it ended permanently? */
static inline bool delegation_has_ended(const struct delegation_item *item)
{
    return item->status >= DELEGATION_EXPIRED;
}
/* Does it fail because of the giver's suspension, keys or roles? */
static inline bool delegation_lacks_giver(const struct delegation_item *item)
{
    return item->status >= DELEGATION_GIVER_SUSPENDED &&
           item->status <= DELEGATION_GIVER_NOT_PERMITTED;
}
/* The status of a delegation with this enum tally_lapse, other than TALLY_LAPSE_NONE. */
enum delegation_status delegation_status_of_lapse(uint32_t lapse);
/* The cause of such a status, to follow "its giver" or a name. Static. */
const char *delegation_lapse_text(enum delegation_status status);
/* "active", "giver_suspended" and so on. */
const char *delegation_status_name(enum delegation_status status);

/* ---- text ------------------------------------------------------------------------------ */

/* Describes a delegation as JSON, and explains a denial by rule 46.
 *
 * The facts are unverified responses from a node. One thread. */

struct json_t;

enum { DELEGATIONS_TEXT_SIZE = DELEGATION_SCOPES_MAX * (LIMIT_SUBJECT_SIZE + 1) };

/* Join texts with commas, as far as they fit. Returns `to`. */
const char *delegations_join(const char *const *texts, uint32_t count,
                             char to[DELEGATIONS_TEXT_SIZE]);
/* Return a new JSON object for a delegation. NULL: out of memory. */
struct json_t *delegations_json(const struct delegation_item *item);
/* Return a new JSON list of sentences that say why no delegation covers the event at `time_ms`.
 * The last one is the remedy. NULL if the ledger has no delegations at its feature level, or if
 * the node does not respond. */
struct json_t *delegations_why_not(struct cluster cluster, const struct event *event,
                                   uint64_t time_ms);

#endif
