/* undeployed_reader - Reads the periods of aliases and observations
 * (ledger/views/undeployed_periods.h) from a node, and makes pages of them.
 *
 * It reads every observation of the wanted artifact or endpoint, but only the newest events of
 * aliases. The results are unverified responses, and live in the reader's region. Errors: those
 * of the service_reader. One thread. */
#ifndef STATUS_UNDEPLOYED_READER_H
#define STATUS_UNDEPLOYED_READER_H

#include "auditor/status/service_reader.h"
#include "client/read/observations.h"
#include "ledger/views/undeployed_periods.h"

struct undeployed_item {
    const struct undeployed_period *period;
    const char *environment; /* its name */
    /* For an observation, the newest version of the query's subject that has the artifact; NULL
     * if it is not registered. */
    const char *version;
    /* Of an observed period that has not ended, or that was overdue at its end; or zeros. */
    struct confirmation confirmation;
};

struct undeployed_page {
    uint64_t now_ms; /* at which its observations are judged */
    uint32_t count;
    struct undeployed_item *items; /* newest first */
    uint64_t next;                 /* the `to` of the next page; 0 if no period was left out */
    bool is_partial;               /* older events of aliases were not read */
    const struct observed_periods *observed; /* it is complete for the query's artifacts */
};

/* Fills a page, which has only `now_ms`, with the view's periods that match the query and had
 * not ended before the record query->from. The periods that one record began stay together, so
 * a page can exceed the limit. The view's periods must be in the order of the log. */
TALLY_NODISCARD enum tally_err undeployed_page_fill(struct service_reader *reader,
                                                    const struct service_query *query,
                                                    const struct undeployed_periods *periods,
                                                    struct undeployed_page *page);
/* Likewise, but reads the events and the time itself. The query has an endpoint, or else a
 * version, whose artifact is `root`. */
TALLY_NODISCARD enum tally_err undeployed_page_read(struct service_reader *reader,
                                                    const struct service_query *query,
                                                    const struct tally_hash *root,
                                                    struct undeployed_page *page);
/* Judges the observations of an artifact at an endpoint, once the page is filled. */
struct confirmation undeployed_page_confirmation(const struct undeployed_page *page,
                                                 const char *endpoint,
                                                 const struct tally_hash *root);

/* Reads what was observed of one artifact at one endpoint. */
TALLY_NODISCARD enum tally_err
undeployed_read_observed(const struct observation_reader *reader, const char *endpoint,
                         const struct tally_hash *root, struct region *region,
                         const struct observed_periods **ret_observed);
/* Returns since when an artifact is observed stopped at the end of the view; or 0. */
uint64_t undeployed_stopped_since(const struct observed_periods *observed, const char *endpoint,
                                  const struct tally_hash *root);

#endif
