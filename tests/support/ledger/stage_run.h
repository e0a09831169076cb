/* stage_run - Helpers that take a model version through approval to deployment on the ledger of
 * policy_run.
 *
 * stage_run_open() creates a ledger whose policy requires a transition to production to be
 * approved by an approver who is neither the author nor the requester. The ledger has the
 * environments production and staging, the endpoint endpoint/e in production, and
 * model/m/version/1 (manifest root fixture_hash(1)) on base/b. Every step returns the first
 * rule that denied it, or 0. The principal `author` registers and requests, `approver`
 * approves, and `everyone` deploys. Not thread-safe. */
#ifndef SUPPORT_STAGE_RUN_H
#define SUPPORT_STAGE_RUN_H

#include "support/ledger/policy_run.h"

enum {
    STAGE_NOT_APPROVED_RULE = 1300, /* the policy's, when approvals are missing */
    STAGE_BASE_BYTES = 40,          /* fixture_hash() of base/b */
};

struct stage_run {
    struct ledger_run run;
    struct bytes policy;
    struct tally_hash base, version; /* their registrations */
};

void stage_run_open(struct stage_run *ret_run);
/* The same at another feature level. */
void stage_run_open_level(struct stage_run *ret_run, uint32_t feature_level);
void stage_run_close(struct stage_run *run);

/* Append an event with this payload, given as printf does; %H is a struct tally_hash *. The
 * subject's newest change is claimed where the type asks for that. Asserts that at most one
 * rule of the ledger failed; returns the first that did, or 0. *ret_hash (NULL is accepted)
 * gets its hash. */
uint16_t stage_run_append(struct stage_run *run, enum event_type type, enum fixture_who who,
                          const char *subject, struct tally_hash *ret_hash, const char *format,
                          ...);

/* What the steps say; zeroed fields take the value in brackets. */
struct stage_step {
    enum fixture_who who;
    const char *version, *environment;      /* [model/m/version/1], [production] */
    const struct tally_hash *root, *digest; /* [its bytes], [the policy's] */
    const struct tally_hash *evidence;      /* [none] */
    const struct tally_hash *request;
    const struct tally_hash *approvals[2]; /* [none]; ascending */
    const char *from;                      /* [registered] */
    uint64_t expires_ms;
};
uint16_t stage_run_request(struct stage_run *run, struct stage_step step,
                           struct tally_hash *ret_request);
uint16_t stage_run_approve(struct stage_run *run, struct stage_step step,
                           struct tally_hash *ret_approval);
uint16_t stage_run_promote(struct stage_run *run, struct stage_step step,
                           struct tally_hash *ret_transition);
/* All three; asserts that they are allowed. Returns the transition. */
struct tally_hash stage_run_reach(struct stage_run *run, struct stage_step step);

/* Monitoring of these bytes at endpoint/e found this: stage_run_monitor(run, root, "FAIRNESS",
 * "BREACH"); words of MonitoringKind and MonitoringOutcome. Asserts that it is allowed. */
void stage_run_monitor(struct stage_run *run, const struct tally_hash *root, const char *kind,
                       const char *outcome);

#endif
