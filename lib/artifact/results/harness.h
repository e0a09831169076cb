/* harness - The state that the parts of the parser for lm-evaluation-harness share. Internal to
 * lib/artifact/results. One thread. */
#ifndef RESULTS_HARNESS_H
#define RESULTS_HARNESS_H

#include "artifact/results/reader.h"

/* The legacy digest is derived from the file's own task hashes, and for each of these numbers
 * of processes. */
enum { HARNESS_PROCESS_COUNTS = 13, HARNESS_LEGACY_DIGESTS = 1 + HARNESS_PROCESS_COUNTS };

/* What the file samples_TASK_TIME.jsonl of --log_samples shows. */
struct harness_samples {
    uint64_t count;           /* of documents; 0 if there is no such file for this run */
    struct tally_hash digest; /* of the set of documents */
    struct tally_hash task_hashes[HARNESS_PROCESS_COUNTS]; /* that other runs would write */
};

/* A task that is not a group. */
struct harness_leaf {
    bool known; /* the other members are set */
    struct harness_samples samples;
    struct tally_hash digest, settings_digest; /* with and without the samples */
};

struct harness {
    struct reader *reader;
    struct elements document, run, results, configs, counts, subtasks, hashes;
    const char *model_keys;      /* the keys of a task's metadata that describe the model */
    struct harness_leaf *leaves; /* one for each of `configs`, and one for all other names */
};

/* Return the digests and the samples of a task. The first call for a task derives them. */
const struct harness_leaf *harness_leaf(struct harness *harness, const char *name);

/* In legacy_digests.c. */
void legacy_harness_digests(struct harness *harness, const char *name,
                            struct tally_hash ret_digests[HARNESS_LEGACY_DIGESTS]);

#endif
