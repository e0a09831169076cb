/* validity - Describes what the rules now make of an earlier record: whether its delegation or
 * recipe still counts, and which deadline it has.
 *
 * lib/ledger/views computes these structures, and the request `validity` carries them to a
 * client. The values of the enums are part of that protocol. Times are in milliseconds since
 * 1970, and returned texts are static. Pure; thread-safe. */
#ifndef RECORD_VALIDITY_H
#define RECORD_VALIDITY_H

#include <tally/client.h>

#include "formats/event/delegation.h"

/* ---- delegations ---- */

enum delegation_status {
    DELEGATION_UNKNOWN, /* a status that only a newer node knows; it is not active */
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
    DELEGATION_COMPROMISED,    /* it depends on a compromised key */
};

struct delegation_validity {
    enum delegation_status status;
    uint64_t since_ms; /* when it got this status; 0: that is not known */
    bool lapsed;       /* reinstating the giver does not help */
    bool renewed;      /* another delegation takes its place */
};

/* Has it ended permanently? */
static inline bool delegation_has_ended(enum delegation_status status)
{
    return status >= DELEGATION_EXPIRED;
}
/* Does it fail because of the giver's suspension, keys or roles? */
static inline bool delegation_lacks_giver(enum delegation_status status)
{
    return status >= DELEGATION_GIVER_SUSPENDED && status <= DELEGATION_GIVER_NOT_PERMITTED;
}
/* The status of a delegation with this enum tally_lapse, other than TALLY_LAPSE_NONE. */
enum delegation_status delegation_status_of_lapse(uint32_t lapse);
/* The cause of such a status, to follow "its giver" or a name. */
const char *delegation_lapse_text(enum delegation_status status);
/* "active", "giver_suspended" and so on. */
const char *delegation_status_name(enum delegation_status status);
/* Does `next` take the place of `old`, which is a delegation to the same service? */
bool delegation_renews(const struct event_delegation *next_terms,
                       const struct delegation_validity *next,
                       const struct event_delegation *old_terms,
                       const struct delegation_validity *old);

/* ---- recipes ---- */

enum recipe_state { RECIPE_OPEN, RECIPE_EXPIRED, RECIPE_WITHDRAWN };
/* "open", "expired" or "withdrawn". */
const char *recipe_state_name(enum recipe_state state);

/* The newest approval of a recipe by one person. */
struct recipe_approval {
    const char *by; /* principal/<id> */
    uint64_t index, time_ms;
    const char *lost; /* why it counts for no version that the recipe covers; or "" */
    bool again;       /* a new approval by this person would count; a node does not send it */
};

struct recipe_validity {
    enum recipe_state state;
    bool judged;      /* always true; a client of release 0.8.0 reads the rest only then */
    bool accepted;    /* it is open, and a rule of the policy in force accepts it */
    uint32_t missing; /* the approvals that it lacks before it can approve any version */
    const struct recipe_approval *approvals; /* oldest first */
    size_t approvals_count;
};

/* ---- deadlines ---- */

/* A delegation should be renewed this long before it expires. */
#define DELEGATIONS_NOTICE_MS (UINT64_C(14) * 24 * 60 * 60 * 1000)

enum deadline_kind {
    DEADLINE_NONE,
    DEADLINE_APPROVAL,   /* an approval expires */
    DEADLINE_GRACE,      /* it ends earlier, because training data were withdrawn */
    DEADLINE_DELEGATION, /* a delegation that was not renewed expires */
    DEADLINE_LAPSE,      /* it has lapsed before that */
    DEADLINE_RECIPE,     /* a recipe expires that somebody has approved */
    DEADLINE_REVIEW,     /* of an emergency */
    DEADLINE_ERASURE,
    /* No record has the following. They come from the lists of what serves and is pending. */
    DEADLINE_EVIDENCE, /* the evidence of an approval becomes too old */
    DEADLINE_REQUEST,  /* an approval request expires */
    DEADLINE_PROPOSAL, /* a recipe expires that still lacks an approval */
};
/* Returns the value of `what` in messages and reports, such as "grace_period". */
const char *deadline_name(enum deadline_kind kind);

struct deadline {
    enum deadline_kind kind; /* DEADLINE_NONE: there is none at present */
    uint64_t due_ms;         /* 0: it has passed, and its time is not known */
    /* A node does not send these. */
    uint64_t latest_ms;  /* the record has no later deadline than this; 0: not known */
    bool over;           /* the record can never have a deadline again */
    const char *lapse;   /* of DEADLINE_LAPSE: its cause, as delegation_lapse_text() */
    uint32_t files_left; /* of DEADLINE_ERASURE: that have not been destroyed */
};

/* A deadline at a fixed time, or none if the record's deadlines are `over`. */
struct deadline deadline_at(enum deadline_kind kind, uint64_t due_ms, bool over);
/* The deadline of a delegation, and of a recipe, that expires at this time. */
struct deadline deadline_of_delegation(const struct delegation_validity *delegation,
                                       uint64_t expires_ms);
struct deadline deadline_of_recipe(bool approved, bool withdrawn, uint64_t expires_ms);
/* Does a list still show it? No record needs to follow the expiry of a delegation or a recipe,
 * so these leave the lists DELEGATIONS_NOTICE_MS after it. */
bool deadline_is_listed(const struct deadline *deadline, uint64_t now_ms);

/* ---- the request ---- */

struct validity_query {
    uint32_t type;       /* of the events */
    const char *subject; /* only this subject and those below it; NULL or "": all */
    uint64_t from;       /* the first record to consider */
};

struct validity {
    struct tally_bytes record;             /* of an allowed event */
    struct delegation_validity delegation; /* of a delegation.granted */
    struct recipe_validity recipe;         /* of a recipe.proposed */
    struct deadline deadline;
};

struct validity_page {
    const struct validity *items; /* oldest first; a page can be empty and have a `next` */
    size_t items_count;
    uint64_t next; /* the `from` of the next query; 0 on the last page */
};

#endif
