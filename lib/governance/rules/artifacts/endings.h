/* endings - Implements the rules for events that end a finding: releases, retractions and
 * overrides.
 *
 * Undoing a finding requires as much authority as recording it. At feature level 3 the facts
 * about an override come from legacy/assertions.h. Errors are those of the entries. */
#ifndef ARTIFACTS_ENDINGS_H
#define ARTIFACTS_ENDINGS_H

#include "governance/rules/module.h"

enum { PERSONS_TO_OVERRIDE = 2 };

struct decide_objection {
    bool answered;    /* the event is an override */
    bool corrects;    /* the event corrects a registration */
    bool holds;       /* it names a finding, or a registration, that it would change */
    uint32_t persons; /* the number of signers who may revoke versions of every model */
    bool not_own;     /* the event retracts a failure that somebody else recorded */
};

/* Feature level 4: set facts->facts.objection and facts->override. For an event that asserts a
 * status, also look up its subject's findings. Call it after findings_gather(). */
govern_step endings_gather;
void endings_decide(const struct decide_objection *objection, struct failures *failures);
/* Feature level 4: an override hides a failed result from the policy, too. */
govern_const_step endings_change;
/* Is the event a correction that overrides a finding? */
bool endings_is_override(const struct event *event);

#endif
