/* inspect - The state that the parts of the parser for Inspect's logs share. Internal to
 * lib/artifact/results. One thread. */
#ifndef RESULTS_INSPECT_H
#define RESULTS_INSPECT_H

#include "artifact/results/reader.h"

/* One epoch of one sample. */
struct inspect_sample {
    struct tally_hash key;            /* of its id and epoch */
    uint32_t order;                   /* in the log; a later entry replaces an earlier one */
    struct tally_hash digest, legacy; /* of its question and answer */
    const char *fault; /* why its score is not the model's, to follow "samples"; or NULL */
    uint32_t scores;   /* how many it has */
    struct tally_hash fell_back_from; /* of the name of a model that did not answer, or zero */
};

struct inspect_samples {
    struct arena *scratch; /* for one sample; the caller closes it */
    struct inspect_sample *items;
    uint32_t count;
};

/* ---- legacy_digests.c ---- */

void legacy_inspect_sample(struct reader *reader, struct elements sample,
                           struct tally_hash *ret_digest);
/* Sorts `samples`. */
void legacy_inspect_digest(struct reader *reader, struct elements log,
                           struct tally_hash *samples, uint32_t count,
                           struct tally_hash *ret_digest);

#endif
