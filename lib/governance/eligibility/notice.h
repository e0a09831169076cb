/* notice - facts for approvers that a node lists behind the demands of an approval.
 *
 * The size of struct tally_approval is fixed by released programs, and their users should see
 * these facts too. So each one is a struct tally_demand that lacks nothing, and whose text
 * begins with one of these prefixes. `tally pending` shows them apart from the policy's
 * demands. */
#ifndef GOVERNANCE_ELIGIBILITY_NOTICE_H
#define GOVERNANCE_ELIGIBILITY_NOTICE_H

#define NOTICE_TIER    "the rules of the risk tier " /* then "low", "medium" or "high" */
#define NOTICE_WARNING "attention to the warning "   /* then its type, ": " and its text */

#endif
