/* result_uses - Finds what the approvals and the open requests of an artifact need of its
 * results, from feature level 7 on.
 *
 * The marks of a list (state/result_marks.h) name the stages that use it. Whether a request is
 * still open is derived on each reading. Lists live in the arena; errors are those of the
 * entries. */
#ifndef ARTIFACTS_RESULT_USES_H
#define ARTIFACTS_RESULT_USES_H

#include "governance/rules/module.h"
#include "governance/state/cap.h"
#include "governance/state/finding.h"
#include "governance/state/result_marks.h"
#include "governance/state/terms.h"

/* So many of the newest approvals keep their valid results in the list. The terms of an
 * approval name its results, so an older one still ends if one of them is retracted. */
#define RESULT_APPROVALS_MAX CAP(8, 2)

/* The uses of the results of one kind and suite. */
struct result_uses {
    struct indexes relied;    /* results that an approval depends on */
    struct indexes needed;    /* results that must stay for an approval */
    struct hashes listed;     /* events that an open request lists */
    struct indexes votes;     /* on open requests */
    uint64_t requested_index; /* the oldest open request; 0: there is none */
    bool in_production;       /* an approval is for an environment of that kind */
    bool keeps_worst;         /* FEATURE_WORST_MISSES_KEPT */
    uint32_t limits_count;
    struct thresholds *limits; /* of the clauses of the policy and of the approvals */
};

/* Read the marks of the list of the event's subject. If they are not stored yet, add the stages
 * that began to use the list at an earlier feature level. */
TALLY_NODISCARD enum tally_err result_uses_marks(const struct event *event,
                                                 const struct facts *facts,
                                                 const struct tally_hash *list,
                                                 struct list_marks *ret_marks);
/* Find the uses for the suite of `result`. It removes the users from *marks that have neither
 * an approval nor an open request. */
TALLY_NODISCARD enum tally_err result_uses_find(const struct facts *facts,
                                                const struct result *result,
                                                struct list_marks *marks,
                                                struct result_uses *ret_uses);
/* Add the roles through which the approvals' clauses can accept the event's result. */
TALLY_NODISCARD enum tally_err result_uses_roles(const struct event *event,
                                                 const struct facts *facts,
                                                 struct names *roles);
/* Add the stage of a request, a vote or a promotion to the users. It ignores other events. */
govern_const_step result_uses_change;

#endif
