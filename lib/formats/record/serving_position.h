/* serving_position - A list of the request `serving` that the public API does not name. */
#ifndef RECORD_SERVING_POSITION_H
#define RECORD_SERVING_POSITION_H

/* Like TALLY_SERVING_APPROVALS, but the node may leave out retired and revoked versions, whose
 * answer is always a no. */
#define SERVING_CURRENT_APPROVALS "current-approvals "

#endif
