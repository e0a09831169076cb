/* verdict - Finds every reason why one version may not run in one environment at a given time.
 * It also compares two answers.
 *
 * eligibility_answer() chooses among the verdicts of an artifact's versions, and the deployment
 * rules read the same verdicts. Results live in the inquiry's arena; errors are those of the
 * entries. */
#ifndef ELIGIBILITY_VERDICT_H
#define ELIGIBILITY_VERDICT_H

#include <tally/eligibility.h>

#include "governance/eligibility/concerns.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/terms.h"

struct verdict {
    const char *version;
    struct bytes environment;
    struct registration registration;
    struct concerns concerns;
    struct stage stage;
    struct terms terms;
    struct service service;
    uint64_t retired_index; /* record that ended the version; 0: none did */
    const char *model;      /* model/<name> */
    /* The last change of its model if that is archived, or 0. The removal of an alias can
     * follow the archiving. */
    uint64_t archived_index;

    uint32_t reasons;                          /* REASON(); 0: it may run */
    const struct concern *causes[REASON_NONE]; /* the first concern that gives each reason */
    const struct approval_pass *lost_ground;   /* of REASON_EVIDENCE_RETRACTED */
    struct remedy remedy;                      /* for that result */
    uint64_t *deadlines_ms;  /* for each concern: when a withdrawal ends the approval; or 0 */
    uint64_t valid_until_ms; /* 0: no end is known */
};

struct verdicts {
    uint32_t count;
    struct verdict *items;
};

/* The version must be registered. An empty environment means a new approval: every finding
 * counts, and REASON_NOT_APPROVED is among the reasons. */
TALLY_NODISCARD enum tally_err verdict_find(struct inquiry *inquiry, const char *version,
                                            struct bytes environment,
                                            struct verdict *ret_verdict);
/* The versions with this artifact that were ever approved in the environment, starting with
 * the one whose first approval is the newest. */
TALLY_NODISCARD enum tally_err verdict_versions(const struct entries *entries,
                                                const struct tally_hash *root,
                                                struct bytes environment,
                                                struct names *ret_versions);

/* The reasons that stop a new deployment, and those that stop a rollback. */
uint32_t verdict_against_deployment(const struct verdict *verdict);
uint32_t verdict_against_rollback(const struct verdict *verdict);
/* A sentence for people about one of its reasons, or about a yes for REASON_NONE. */
const char *verdict_text(struct inquiry *inquiry, const struct verdict *verdict,
                         enum reason reason);
/* The facts of that sentence. The cause borrows from the verdict. */
struct tally_cause verdict_cause(const struct verdict *verdict, enum reason reason);

/* ---- same ------------------------------------------------------------------------------ */

/* Decides whether two answers differ for the operator of an artifact. Pure;
 * thread-safe. */

/* Do they have the same status, reason, end of the yes, and types and texts of warnings? */
bool eligibility_same(const struct tally_answer *a, const struct tally_answer *b);

#endif
