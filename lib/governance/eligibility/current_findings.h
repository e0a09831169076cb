/* current_findings - Reads those findings on a provenance that an answer must judge.
 *
 * From feature level 7 on, an answer leaves out two kinds of finding, until something happens
 * that could bring one back:
 *
 * - the older findings of a content key that have ended for every version (state/content.h);
 * - those that the summary of the approval skips (state/finding_summary.h).
 *
 * A summary is a cache. The answer tests whether it still holds, and otherwise judges every
 * finding, so a summary that nobody has updated costs only space and time. It stops holding if
 * the approval or the provenance changes, if a record that it relies on turns out to depend on
 * a compromised key, if a content key is marked as reopened, or if test data may have been
 * connected to an older stop (rules/artifacts/test_links.h).
 *
 * Results live in the inquiry's arena; errors are those of the entries. */
#ifndef ELIGIBILITY_CURRENT_FINDINGS_H
#define ELIGIBILITY_CURRENT_FINDINGS_H

#include "governance/eligibility/inquiry.h"
#include "governance/eligibility/provenance.h"
#include "governance/state/finding_summary.h"

struct current_findings {
    struct stored_content {
        const struct tally_hash *key;
        struct content content;     /* as content_get_current() reads it */
    } *stored;                      /* for each key number of the provenance */
    struct finding_summary summary; /* zeros if there is none that holds */
};

/* Complete the findings of a provenance from provenance_read_current(). The caller sets
 * current->summary to the stored one or to zeros. `approval` is the record of the approval. */
TALLY_NODISCARD enum tally_err current_findings_read(struct inquiry *inquiry,
                                                     const struct provenance *provenance,
                                                     uint64_t approval,
                                                     struct current_findings *current);

/* Read the findings of one key without a summary. */
TALLY_NODISCARD enum tally_err current_findings_of_key(struct inquiry *inquiry,
                                                       const struct tally_hash *key,
                                                       struct findings *ret_findings);

/* Hash the facts, other than passes and endings, that decide whether the findings that
 * current->summary skips concern the approved version. */
TALLY_NODISCARD enum tally_err current_findings_context(const struct inquiry *inquiry,
                                                        const struct provenance *provenance,
                                                        uint64_t approval,
                                                        const struct current_findings *current,
                                                        struct tally_hash *ret_context);

#endif
