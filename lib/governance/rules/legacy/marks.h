/* marks - what is said of bytes: quarantined, revoked, built on something revoked.
 *
 * Marks lie on bytes, and from feature level 3 on on the weights in them, not on a name: the
 * same ones under another name stay blocked. How far a word reaches then:
 * governance/eligibility/legacy/words.h. A quarantine ends where it began: who may release one
 * name does not release the others. */
#ifndef GOVERN_MARKS_H
#define GOVERN_MARKS_H

#include <stdbool.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "governance/eligibility/legacy/words.h"

struct event;
struct facts;
struct govern;

/* How far do words reach that the event asks for? */
enum reach marks_reach(const struct facts *facts, const struct event *event);

/* What the event `said`, which has the type facts->objection, said of the subject's bytes is
 * void, unless `event` turns out to be signed with a compromised key. */
TALLY_NODISCARD enum tally_err marks_take_back(struct govern *govern, const struct event *event,
                                               const struct tally_hash *said,
                                               struct facts *facts);

/* Look up struct decide_mark (errors: as entries), and do what an allowed event changes. */
TALLY_NODISCARD enum tally_err marks_gather(struct govern *govern, const struct event *event,
                                            struct facts *facts);
TALLY_NODISCARD enum tally_err marks_change(struct govern *govern, const struct event *event,
                                            struct facts *facts);

#endif
