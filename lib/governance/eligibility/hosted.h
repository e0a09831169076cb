/* hosted - The parts of an answer that concern a model at a provider (formats/event/hosted.h).
 *
 * Invariant: a question about an identifier gets a yes only from a version that was registered
 * with this identifier, whatever manifest roots other registrations state. Results live in the
 * inquiry's arena; errors are those of the entries. */
#ifndef GOVERNANCE_ELIGIBILITY_HOSTED_H
#define GOVERNANCE_ELIGIBILITY_HOSTED_H

#include "governance/eligibility/eligibility.h"
#include "governance/eligibility/warnings.h"

/* Returns the question with `hosted` and `any_prompt` set, if its digests say so. */
struct eligibility_question hosted_question(const struct eligibility_question *question);

/* What is known about the identifier if no version has the question's root. */
struct hosted_relatives {
    struct names versions;    /* those that can answer, the preferred one first */
    const char *first;        /* the first subject with its weight digest, or "" */
    const char *why;          /* the text of the reason `unknown` */
    bool deployed;            /* `versions` are those at the question's endpoint */
    bool is_partial;          /* from feature level 7 on: `versions` come from a full list */
    struct verdicts verdicts; /* the caller adds one for each version that it judges */
};
TALLY_NODISCARD enum tally_err hosted_relatives(struct inquiry *inquiry,
                                                const struct eligibility_question *question,
                                                struct hosted_relatives *ret_relatives);

/* The accepted versions with the question's identifier that are live or being rolled out at its
 * endpoint, the preferred one first. From feature level 6 on. */
TALLY_NODISCARD enum tally_err hosted_deployed(const struct entries *entries, uint32_t level,
                                               const struct eligibility_question *question,
                                               struct names *ret_versions);
/* A question about any prompt cannot tell applications apart. Adds the warning that its yes
 * gets for each one that was approved and is stopped. */
void hosted_warn_stopped(struct inquiry *inquiry, const struct hosted_relatives *relatives,
                         struct warnings *warnings);

/* Tells the approvers of a hosted version what its identity rests on. */
void hosted_warn_approvers(struct inquiry *inquiry, const struct verdict *verdict,
                           struct warnings *warnings);

#endif
