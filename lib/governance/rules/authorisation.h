/* authorisation - Computes the authorisation chain of a new record: its signatures, and the
 * records that authorised its signers. The chain is stored (state/auth_chain.h), and is read
 * once a key has been reported as compromised (authority/compromise.h). */
#ifndef RULES_AUTHORISATION_H
#define RULES_AUTHORISATION_H

#include "governance/rules/module.h"
#include "governance/state/auth_chain.h"

struct policy;

/* Set facts->auth_chain, which is NULL if the chain will not be needed. Errors: those of the
 * entries. */
govern_step authorisation_gather;
/* From feature level 7 on, add the updates that gave the signers and voters their units and
 * sites, if the policy compares those. Call it once the policy's view is complete. */
TALLY_NODISCARD enum tally_err authorisation_gather_units(struct facts *facts);
/* Likewise, add the grants for other scopes, which widen facts->authority. */
govern_step authorisation_gather_scopes;
/* From feature level 8 on, add the results because of which the policy allows a release or an
 * override. Call it once facts->authority is known. */
govern_step authorisation_gather_results;
/* Can facts->authority decide where the event ends a finding? */
TALLY_NODISCARD enum tally_err authorisation_uses_authority(const struct event *event,
                                                            const struct facts *facts,
                                                            bool *ret_uses);
/* The bits of the roles whose grants enter the event's chain, from feature level 6 on. */
uint64_t authorisation_roles(const struct policy *policy, const struct event *event);
/* The bits of the roles that any evidence clause asks of a recorder. */
uint64_t authorisation_recorder_roles(const struct policy *policy);
/* Does every compromise that affects the item affect the chain too? */
bool authorisation_implies(const struct auth_chain *chain, const struct auth_chain_item *item);
/* Make the gathered chain depend on one more signature, or on the chain of record `index`. */
void authorisation_add_signature(struct facts *facts, const struct auth_chain_item *signature);
TALLY_NODISCARD enum tally_err authorisation_add_record(struct facts *facts, uint64_t index);
/* The same for a record that ends a finding, which can be a release of any feature level. */
TALLY_NODISCARD enum tally_err authorisation_add_ending(struct facts *facts, uint64_t index);
/* Store the authorisation chain of an allowed event. */
govern_const_step authorisation_change;

#endif
