/* retractions - Implements the rules that mark a registration as entered in error, from
 * feature level 7 on (docs/internals/decisions/retraction.md). Errors are those of the
 * entries. */
#ifndef RETRACTION_RETRACTIONS_H
#define RETRACTION_RETRACTIONS_H

#include "governance/rules/module.h"

/* Each member is a cause for a denial. */
struct decide_retraction {
    bool
        uses_retracted; /* the event names a retracted input, or corrects a retracted subject */
    bool lacks_signers, by_authors;
    bool wrong_target; /* it does not refer to the registration of its subject */
    bool in_use, ends_finding;
};

/* Set facts->facts.retraction, and list the causes in facts->failure_text. Call it after
 * artifacts_gather(). */
govern_step retractions_gather;
/* The part of it that depends on the policy: judge the signers of a retraction. */
govern_step retractions_gather_signers;
void retractions_decide(const struct decide_retraction *retraction, struct failures *failures);
/* Apply a retraction, or store what a later one needs. Call it before summaries_change(). */
govern_step retractions_change;
/* After a key compromise is stored, undo the retractions that depend on the key. */
govern_step retractions_void;

#endif
