/* delegations - Finds the delegations that must be renewed, and warns about them.
 *
 * The facts are unverified responses from a node. It is not thread-safe. */
#ifndef STATUS_DELEGATIONS_H
#define STATUS_DELEGATIONS_H

#include "client/read/delegations.h"
#include "output/output.h"

struct entries;
struct json_t;

/* A delegation should be renewed this long before it expires. */
#define DELEGATIONS_NOTICE_MS (UINT64_C(14) * 24 * 60 * 60 * 1000)

/* The state of a grant, for the views that replay the log. */
struct delegation_standing {
    bool open;    /* it is neither revoked nor ended by a change of the responsible person */
    bool renewed; /* another delegation takes its place */
    const char *lapse; /* delegation_lapse_text(), or NULL if it has not lapsed */
};
/* Judge the grant with this record index at a time. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err delegations_standing(const struct entries *entries,
                                                    const char *service, uint64_t index,
                                                    uint64_t time_ms,
                                                    struct delegation_standing *ret_standing);
/* Does this item of the list expire within DELEGATIONS_NOTICE_MS, or could its giver no longer
 * grant it, while no other one renews it? */
bool delegations_need_notice(const struct delegation_list *list,
                             const struct delegation_item *item, uint64_t now_ms);
/* Return a new JSON list of those delegations. NULL if there is none, or if the node does not
 * respond. */
struct json_t *delegations_notices(struct cluster cluster, uint64_t now_ms);
/* Print that list as warnings on standard error. NULL is accepted. */
void delegations_print_notices(struct output *output, const struct json_t *notices);

#endif
