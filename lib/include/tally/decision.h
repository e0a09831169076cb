/* tally/decision.h - Tells what has become of a request for approval, and waits for that.
 *
 * The result is an unverified response of a node. It tells a job when to go on; only a check
 * tells whether a version may run. The client's rules for threads apply. */
#ifndef TALLY_DECISION_H
#define TALLY_DECISION_H

#include <stdint.h>
#include <tally/client.h>
#include <tally/err.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The state of a request. If a later request for the same version and environment has followed
 * it, that request counts too. */
struct tally_decision {
    /* A static string: "open", "ready" (every requirement for a promotion is met), "approved"
     * (promoted), "rejected", "withdrawn" (the request or its approval), "expired" (a new
     * request is needed) or "stopped" (a stop or a failure concerns the version). */
    const char *state;
    /* TALLY_OK if it is ready or approved, TALLY_E_TIMEOUT if it is open, TALLY_E_NOT_APPROVED
     * if it is rejected, and TALLY_E_STALE if it is withdrawn or expired. If it is stopped, the
     * answer of a check, such as TALLY_E_REVOKED. */
    enum tally_err status;
    /* The record of the promotion, rejection or withdrawal; otherwise 0. */
    uint64_t index;
    /* The number of records that the node had applied. */
    uint64_t size;
    /* A sentence about the state. For an open request, it says what is missing. */
    char why[1024];
};

/* Reads the state of the request in record `request`, and waits up to `wait_ms` while it is
 * open. A request that is still open then is no error. During the wait, the function retries
 * after an outage, so it can exceed `wait_ms` by the client's timeout.
 *
 * Errors, besides those of tally_client_approvals():
 *   TALLY_E_NOT_FOUND  The record is not an allowed request for approval.
 *   TALLY_E_LOST       A disaster recovery has lost the request during the wait.
 *   TALLY_E_TIMEOUT    No node responded at the end of the wait, so the state is unknown. */
TALLY_API TALLY_NODISCARD enum tally_err
tally_client_decision(struct tally_client *client, uint64_t request, uint64_t wait_ms,
                      struct tally_decision *ret_decision, struct tally_diag *diag);

#ifdef __cplusplus
}
#endif
#endif
