/* notice - Defines the prefixes that mark notices for approvers in the list of a request's
 * policy requirements.
 *
 * Released programs fix the size of struct tally_approval, and their users should see the
 * notices too. A node therefore sends each notice as a struct tally_demand with an empty
 * `lacks` and a text that begins with one of these prefixes. Released clients match the
 * prefixes, so they must not change; other code reads struct tally_demand_facts. `tally
 * pending` shows notices separately from the policy's requirements. */
#ifndef GOVERNANCE_ELIGIBILITY_NOTICE_H
#define GOVERNANCE_ELIGIBILITY_NOTICE_H

#define NOTICE_TIER    "the rules of the risk tier " /* then "low", "medium" or "high" */
#define NOTICE_WARNING "attention to the warning "   /* then its type, ": " and its text */

#endif
