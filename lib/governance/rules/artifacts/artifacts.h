/* artifacts - Implements the rules about the artifact that an event registers, approves or
 * records a finding about.
 *
 * The rules are the same at every feature level. The facts behind them come from usage.h and
 * endings.h at level 4, and from legacy/ at levels 1 to 3. Errors are those of the entries. */
#ifndef ARTIFACTS_ARTIFACTS_H
#define ARTIFACTS_ARTIFACTS_H

#include "governance/rules/module.h"

enum { PERSONS_TO_REVOKE = 2 };

/* The facts about the artifact that the event registers, approves, deploys or asserts a status
 * for. */
struct decide_assertion {
    bool revoked, quarantined;
    bool again;        /* *.quarantined: its subject is in a quarantine already */
    bool tainted;      /* an input is revoked */
    bool discouraged;  /* the base of a new run or version is deprecated */
    bool full;         /* it has more inputs or keys than the limit */
    bool ends_it;      /* *.released: it names the quarantine that its subject is in */
    bool merged_other; /* a merge source is not a registered version with the stated root */
    bool data_unknown; /* a new data set names another one that is not registered */
    bool named_absent; /* the incident or successor that it names is not registered */
    uint32_t persons;  /* artifacts_need_two(): the number of distinct people who signed */
    /* From feature level 8 on, it names an author who is not a registered principal. */
    bool author_unknown;
    /* From feature level 3 on, for events that begin a new use: */
    bool withdrawn; /* an input is withdrawn or in quarantine */
    bool failed;    /* a test of the weights failed, and no newer one passed */
};

/* The manifest root that the event puts to use, or NULL. */
const struct tally_hash *artifacts_used(const struct event *event);
/* The manifest root whose status the event asserts, or NULL. */
const struct tally_hash *artifacts_asserted(const struct event *event);
/* Does it need PERSONS_TO_REVOKE people under any policy? */
bool artifacts_need_two(const struct event *event);

/* Count the distinct people who sign a revocation or an override and may do so. An override
 * needs a role over everything that may revoke versions. */
TALLY_NODISCARD enum tally_err artifacts_count_signers(const struct event *event,
                                                       struct facts *facts,
                                                       uint32_t *ret_count);

govern_step artifacts_gather;
void artifacts_decide(const struct decide_assertion *assertion, const struct event *event,
                      struct failures *failures);
/* Call it after subjects_change(), which stores the authors. */
govern_step artifacts_change;

struct names;
/* Like artifacts_count_signers(), but without the persons who are among these parties. */
TALLY_NODISCARD enum tally_err artifacts_count_others(const struct event *event,
                                                      struct facts *facts,
                                                      const struct names *parties,
                                                      uint32_t *ret_count);

#endif
