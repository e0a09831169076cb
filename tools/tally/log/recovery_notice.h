/* recovery_notice - Warns about a disaster recovery that no administrator has acknowledged.
 *
 * The facts are unverified responses from a node. It is not thread-safe. */
#ifndef LOG_RECOVERY_NOTICE_H
#define LOG_RECOVERY_NOTICE_H

#include "client/read/cluster.h"
#include "output/output.h"

struct json_t;

/* Returns the newest recovery as a new JSON object {size, time, subject, event_hash}, or NULL
 * if there is none, if it is acknowledged, or if the node does not respond. */
struct json_t *recovery_notice_find(struct cluster cluster);
/* Prints the warning on standard error. NULL is accepted. */
void recovery_notice_print(struct output *output, const struct json_t *notice);

#endif
