/* demands - Asks a node what a version still needs before it can be promoted. One thread. */
#ifndef READ_DEMANDS_H
#define READ_DEMANDS_H

#include "client/read/history.h"

/* A requirement that is not met. */
struct unmet_demand {
    const char *text; /* "REQUIREMENT: SHORTFALL" */
    bool by_votes;    /* votes can meet it */
    bool by_request;  /* it is a wait, which a request would start */
};

/* The state of the open request, or else of a new one. */
struct demands {
    bool is_open, was_promoted;
    uint32_t votes_missing, votes_missing_then; /* as in struct tally_approval */
    const char *stuck;      /* why a request cannot be completed, in the arena; or NULL */
    bool has_finding;       /* one blocks the approval */
    uint64_t finding_index; /* its record, or 0 */
    /* What must come first, before the votes: a result that the policy requires, or another
     * command. At least one of them is NULL. */
    const struct policy_evidence_need *evidence;
    const char *command;
    struct unmet_demand *unmet; /* in the arena */
    size_t unmet_count;
};

/* The query names a version and an environment, and `policy` is the one in force. Errors: the
 * client's, TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err demands_read(struct cluster cluster,
                                            const struct tally_approvals_query *query,
                                            const struct history_policy *policy,
                                            struct arena *arena, struct demands *ret_demands,
                                            struct tally_diag *diag);

#endif
