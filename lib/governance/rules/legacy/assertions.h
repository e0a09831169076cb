/* assertions - Reads and updates the status of artifacts (quarantined, revoked, or built from a
 * revoked input) at feature levels 1 to 3.
 *
 * A status attaches to the artifact, and at level 3 to its weights, rather than to a name, so
 * the same artifact stays blocked under another name.
 * governance/eligibility/legacy/applicable.h defines how far an assertion reaches. A quarantine
 * can be released only under the subject that it was recorded for: the authority to release one
 * name does not release the others. */
#ifndef LEGACY_ASSERTIONS_H
#define LEGACY_ASSERTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "governance/eligibility/legacy/applicable.h"

struct event;
struct facts;
struct govern;

/* Return the reach of the status assertions that apply to this event. */
enum assertion_reach assertions_reach(const struct facts *facts, const struct event *event);

/* Override the assertion that the event `overridden`, of type facts->objection, made about the
 * subject's artifact. The override stops counting if `event` turns out to be signed with a
 * compromised key. */
TALLY_NODISCARD enum tally_err assertions_take_back(struct govern *govern,
                                                    const struct event *event,
                                                    const struct tally_hash *overridden,
                                                    struct facts *facts);

/* Gather struct decide_assertion, and apply an allowed event. Errors: those of the entries. */
TALLY_NODISCARD enum tally_err assertions_gather(struct govern *govern,
                                                 const struct event *event,
                                                 struct facts *facts);
TALLY_NODISCARD enum tally_err assertions_change(struct govern *govern,
                                                 const struct event *event,
                                                 struct facts *facts);

#endif
