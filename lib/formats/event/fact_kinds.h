/* fact_kinds - The identifiers by which dry runs and requirements state their facts.
 *
 * They are part of the client protocol and of the JSON, so none may change.
 * tally/client_types.h and tally/review.h describe them. The kinds of a policy's clauses come
 * from policy_clause_kind(). */
#ifndef EVENT_FACT_KINDS_H
#define EVENT_FACT_KINDS_H

/* struct tally_ask_result.miss */
#define MISS_KIND_NONE    "none"
#define MISS_KIND_FAILURE "failure"
#define MISS_KIND_BREACH  "breach"

/* struct tally_remark_facts.kind */
#define REMARK_ADVICE           "advice"
#define REMARK_REQUIREMENT      "requirement"
#define REMARK_WAIT             "wait"
#define REMARK_CLAIM_CHANGE     "claim_change"
#define REMARK_APPROVAL_CHANGE  "approval_change"
#define REMARK_REQUEST_CHANGE   "request_change"
#define REMARK_UNLISTED_CHANGES "unlisted_changes"

enum { WHY_PARTS_MAX = 128 }; /* of one denial */

/* struct tally_why_part.kind */
#define WHY_BUILT_IN       "built_in"
#define WHY_EMERGENCY      "emergency"
#define WHY_PERMIT         "permit"
#define WHY_LACK           "lack"
#define WHY_CLASS_APPLIES  "class_applies"
#define WHY_CLASS_EXCLUDES "class_excludes"
#define WHY_MISS           "miss"

/* struct tally_demand_facts.kind */
#define DEMAND_FINDING    "finding"
#define DEMAND_PROOF_SIZE "proof_size"
#define DEMAND_TIER       "tier"
#define DEMAND_WARNING    "warning"
#define DEMAND_APPROVALS  "approvals"
#define DEMAND_VALID_FOR  "valid_for"

/* struct tally_demand_facts.lack */
#define LACK_COUNT     "count"
#define LACK_REQUEST   "request"
#define LACK_THRESHOLD "threshold"
#define LACK_MISSING   "missing"
#define LACK_FAILURE   "failure"
#define LACK_OTHER     "other"

/* A struct tally_demand_facts that states only its kind. */
#define DEMAND_FACTS(of_kind)                                                                  \
    ((struct tally_demand_facts){                                                              \
        .kind = (of_kind), .lack = "", .subject = "", .tier = "", .warning_text = ""})

#endif
