/* input_evidence - Lists the attestations of a data set or a base, such as its quality checks.
 *
 * The list comes from a node's unverified responses. The node says which attestations no longer
 * count, with the code of the rule. Of the others, a failure stays in the list until its own
 * recorder passes the same check, because only a clause says whose passes it accepts. One
 * thread. */
#ifndef REVIEW_INPUT_EVIDENCE_H
#define REVIEW_INPUT_EVIDENCE_H

#include "auditor/review/dossier.h"
#include "output/output.h"

struct json_t;

/* Read the evidence about a subject into the region. Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err input_evidence_read(struct records records, const char *subject,
                                                   struct region *region,
                                                   struct dossier_evidence *ret_evidence);

/* A data quality check that was recorded as failed. */
struct failed_check {
    const char *name;
    struct tally_hash digest; /* of its file */
    /* It counts, and neither its recorder nor the given one has passed the check since. */
    bool is_open;
    bool is_certain; /* all later attestations were read */
};

struct failed_checks {
    struct failed_check *items; /* the newest first */
    size_t count;
    bool is_partial; /* older ones were not read */
};

/* Read the failed checks of a data set into the region. It takes one request if there are none.
 * Errors: those of history_read(). */
TALLY_NODISCARD enum tally_err input_evidence_failed_checks(struct records records,
                                                            const char *subject,
                                                            const char *recorder,
                                                            struct region *region,
                                                            struct failed_checks *ret_checks);

/* Add the member `evidence` to an object, and `evidence_partial` if that applies. */
void input_evidence_put_json(struct json_t *object, const struct dossier_evidence *evidence);
/* Print a line with this label for each attestation. */
void input_evidence_print(struct output *output, const char *label,
                          const struct dossier_evidence *evidence);

#endif
