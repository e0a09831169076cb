/* usage - Decides whether an event may use a version or a set of inputs, from feature level
 * 4 on.
 *
 * It applies the concerns and verdicts of lib/governance/eligibility to runs, registrations,
 * approvals and deployments, and derives the facts that the policy sees. Errors are those of
 * the entries. */
#ifndef GOVERNANCE_RULES_USAGE_H
#define GOVERNANCE_RULES_USAGE_H

#include "governance/eligibility/verdict.h"
#include "governance/rules/govern.h"
#include "governance/state/test_data.h"

/* Which findings the policy sees in the inputs and in the state of the version. */
enum usage_sees {
    USAGE_SEES_ALL,     /* a new approval */
    USAGE_SEES_BINDING, /* anything else that is about a version or a run */
    USAGE_SEES_NONE,    /* a deployment, for which the verdict has decided */
};

/* Set facts->facts.assertion and facts->usage for runs, registrations and approvals. */
govern_step usage_gather;
/* Set facts->usage for any other event about a registered version, if the policy needs it. */
govern_step usage_gather_subject;
/* Set facts->usage from these concerns. */
TALLY_NODISCARD enum tally_err usage_describe(const struct concerns *concerns,
                                              enum usage_sees sees, struct facts *facts);

/* These answer questions about facts->usage.provenance. Each answer is kept for the rest of the
 * event, so do not call them after a write, or on tentative entries. */
TALLY_NODISCARD enum tally_err usage_licences(struct facts *facts,
                                              struct input_licences *ret_licences);
TALLY_NODISCARD enum tally_err usage_classes(struct facts *facts,
                                             struct input_classes *ret_classes);
/* As training_data_find(). `tested` must be what test_data_get() gives for `list`. */
TALLY_NODISCARD enum tally_err usage_training_data(struct facts *facts,
                                                   const struct tally_hash *list,
                                                   const struct test_data_list *tested,
                                                   uint32_t number, const char **ret_subject);

#endif
