/* progress - A one-line progress indicator, redrawn up to ten times a second.
 *
 * It prints nothing if the stream is not a terminal, and nothing in the first 300 ms. A struct
 * progress must be used by one thread at a time. */
#ifndef OUTPUT_PROGRESS_H
#define OUTPUT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum progress_of { PROGRESS_BYTES, PROGRESS_RECORDS };

struct progress {
    FILE *to; /* NULL: the indicator is disabled */
    enum progress_of of;
    uint64_t first; /* the count at the start, which the rate excludes */
    uint64_t started_ms, shown_ms;
    bool shown;
};

/* Starts an indicator. `wanted` is false for commands that print JSON. */
struct progress progress_begin(FILE *to, bool wanted, enum progress_of of, uint64_t first,
                               uint64_t now_ms);
/* Reports that `done` of `total` units are complete at `now_ms` on the monotonic clock. */
void progress_at(struct progress *progress, uint64_t done, uint64_t total, uint64_t now_ms);
/* Calls progress_at() with the current time. It has the type tally_manifest_progress. */
void progress_show(void *progress, uint64_t done, uint64_t total);
/* Erases the progress line. */
void progress_end(struct progress *progress);

#endif
