/* version_inputs - The view of what a version is built from, of the risk tier that follows, and
 * of the versions that use an input.
 *
 * Everything is read from the provenance on which the version's eligibility answer is based.
 * Results live in the arena of the entries, and errors are those of the entries. One thread. */
#ifndef VIEWS_VERSION_INPUTS_H
#define VIEWS_VERSION_INPUTS_H

#include <tally/client.h>

#include "governance/eligibility/concerns.h"

/* Read the provenance of any subject. One that is not registered has no inputs. */
TALLY_NODISCARD enum tally_err version_provenance(const struct entries *entries,
                                                  const char *subject,
                                                  struct provenance *ret_provenance);
/* "declared", "by_maker" or "by_others". Static. */
const char *version_link_word(enum provenance_link link);

/* What a finding, an incident or a correction against one input reaches. */
struct input_reach {
    const char *subject;
    struct hashes keys;     /* to which its findings and its licence attach, sorted */
    const char *first_code; /* the name under which incidents about code are stored; or NULL */
    /* Did the version's run name the code? The state lacks that link for code that was
     * registered below feature level 5. The caller sets both members if the input is code. */
    bool (*ran_code)(const void *context, const char *version);
    const void *context;
};
TALLY_NODISCARD enum tally_err input_reach_read(const struct entries *entries,
                                                const char *subject,
                                                struct input_reach *ret_reach);
/* Return the item through which a provenance uses the input, or NULL if it does not. That is
 * the item with the strongest link that is the input, has its content or was made by it. */
const struct provenance_item *input_reach_find(const struct input_reach *reach,
                                               const struct provenance *provenance);

/* Set the `inputs`, all authors, `licences` and `training` of a response. For a data set, the
 * inputs are the subjects whose findings it inherits. */
TALLY_NODISCARD enum tally_err version_inputs_put(const struct entries *entries,
                                                  const char *version, uint64_t time_ms,
                                                  struct tally_approvals_result *result);
/* Is this concern of a data set a revocation, a quarantine or a withdrawal of another subject,
 * and the first concern with that finding? */
bool version_inputs_inherited(const struct concerns *concerns, uint32_t position);

#endif
