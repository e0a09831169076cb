/* late - Implements the rule that a late event undoes no stop, from feature level 8 on.
 *
 * An event can wait in an outbox, or for a signature, while somebody else records a
 * restriction. Each restriction therefore leaves a mark with its time (state/late_marks.h), and
 * an event that may lift it is denied if the event claims an earlier time. The claimed time
 * only ever denies, so a false one gains nothing that a new draft would not.
 *
 * docs/spec/rules.md lists the kinds of event. Errors and threads are as in govern.h. */
#ifndef RULES_LATE_H
#define RULES_LATE_H

#include "governance/rules/module.h"
#include "governance/state/governance.h"
#include "governance/state/late_marks.h"

/* Zeros unless the event is late. */
struct decide_late {
    uint64_t claimed_time_ms; /* of the event; 0: it states none */
    struct late_mark mark;    /* the latest that was found */
    const char *restriction;  /* what left the mark, such as "the failure"; static */
};

/* Set facts->facts.late. It needs the event's result and its target principal. */
govern_step late_gather;
void late_decide(const struct decide_late *late, struct failures *failures);
/* Store the marks of an allowed event. Call it before any other change of the state. */
govern_const_step late_change;
/* Store that the ledger reaches feature level 8 with the record govern->index. */
TALLY_NODISCARD enum tally_err late_upgrade(const struct govern *govern,
                                            const struct governance *governance);

/* State both times of a late event in one sentence. Returns `to`. */
enum { LATE_TEXT_SIZE = 256 };
const char *late_text(const struct decide_late *late, char to[LATE_TEXT_SIZE]);

#endif
