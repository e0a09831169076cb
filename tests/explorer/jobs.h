/* jobs - A pool of threads, each of which deepens one exploration at a time. */
#ifndef EXPLORER_JOBS_H
#define EXPLORER_JOBS_H

#include "explorer/search.h"

enum { JOBS_MAX = 256 };

struct plan {
    struct exploration *explorations;
    int count, jobs;
    int depth; /* 0: that of each search, or no limit if there is a deadline */
};

/* Return when all have reached their depths, or have been stopped. With a deadline,
 * the next pass is always the one that is expected to have the fewest histories. */
void jobs_run(const struct plan *plan);

#endif
