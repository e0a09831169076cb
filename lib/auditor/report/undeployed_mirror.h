/* undeployed_mirror - Feeds ledger/views/undeployed_periods.h from a mirror.
 *
 * A caller selects the events of some subjects in a set of its own, and then reads that set.
 * The state has only the newest observation of each replica, so the beginning of a period can
 * be found only in the whole history of its endpoint. Errors are kept in `needs`.
 * One thread. */
#ifndef REPORT_UNDEPLOYED_MIRROR_H
#define REPORT_UNDEPLOYED_MIRROR_H

#include "auditor/report/needs.h"
#include "ledger/views/undeployed_periods.h"

/* Selects the events of an endpoint, or those of a model's aliases. NULL selects all. */
void undeployed_select(struct needs *needs, const char *subject);
/* Selects the events of an endpoint, if anything was ever observed there. */
void undeployed_select_observed(struct needs *needs, const char *endpoint);
/* Selects the events of each endpoint at which this artifact was ever observed. */
void undeployed_select_artifact(struct needs *needs, const struct tally_hash *root);
/* Adds the selected events to the view. */
void undeployed_read(struct needs *needs, struct undeployed_periods *periods);

#endif
