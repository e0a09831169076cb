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
/* Set the digests of a task or a group. The caller has limited the nesting of the groups. */
void harness_digest(struct harness *harness, struct results_task *task);
/* Read the samples beside the result file. They are used only if they match the task's entry in
 * `task_hashes`. A file that is absent or damaged is no error. */
void harness_samples_read(const struct harness *harness, const char *name,
                          struct harness_samples *ret_samples);
/* Set the model and the adapter of the results from the file's `config`. */
void harness_model(struct reader *reader, struct elements run);
/* Return the names of the model's arguments, separated by spaces. */
const char *harness_model_keys(struct reader *reader, struct elements run);
/* Return whether the file has the format of release 0.3, which has no `configs`. */
bool harness_old_matches(struct reader *reader, struct elements document);
void harness_old_read(struct harness *harness);
/* Return the text of a task's value for reader_add(), which is "" for a placeholder. Returns
 * NULL for a standard error that could not be computed. */
const char *harness_value(struct harness *harness, const char *task, struct element item);
/* Return whether a key is of the metric of --predict_only, whose value is always 999. */
bool harness_is_bypass(const char *key);
/* Return why the run's options left out samples, or NULL. */
const char *harness_why_limited(const struct harness *harness);

/* In legacy_digests.c. */
void legacy_harness_digests(struct harness *harness, const char *name,
                            struct tally_hash ret_digests[HARNESS_LEGACY_DIGESTS]);

#endif
