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

struct batch;
struct event;
struct facts;
struct failures;
struct govern;

/* About the bytes that the event registers, approves, deploys or speaks of. */
struct decide_mark {
    bool revoked, quarantined;
    bool again;        /* *.quarantined: its subject is in a quarantine already */
    bool tainted;      /* something that they are built on is revoked */
    bool discouraged;  /* what a run or version starts from is deprecated */
    bool full;         /* they are built on more than is followed */
    bool ends_it;      /* *.released: it names the quarantine that its subject is in */
    bool merged_other; /* a source of the merge is no registered version with these bytes */
    bool named_absent; /* the incident or successor that it names is not registered */
    uint32_t persons;  /* what revokes: so many distinct persons signed */
    /* From feature level 3 on, where something new begins: */
    bool withdrawn; /* something that they are built on is withdrawn or in quarantine */
    bool failed;    /* a test of the weights did, and no newer one passed */
};

/* How far do words reach that the event asks for? */
enum reach marks_reach(const struct facts *facts, const struct event *event);

/* Do marks on these bytes forbid the event? The root in it; NULL: it puts nothing to use. */
const struct tally_hash *marks_used(const struct event *event);
/* The bytes that it says something of; NULL: of none. */
const struct tally_hash *marks_said(const struct event *event);
/* Is it a final word, which takes two persons? */
bool marks_revokes(const struct event *event);

/* How many distinct persons sign it who may: what is final, or what answers it. The latter need
 * a role over everything that may revoke. */
TALLY_NODISCARD enum tally_err marks_persons(const struct govern *govern,
                                             const struct batch *batch,
                                             const struct event *event, struct facts *facts,
                                             uint32_t *ret_count);
/* What the event `said`, which has the type facts->objection, said of the subject's bytes is
 * void, unless `event` turns out to be signed by a thief. */
TALLY_NODISCARD enum tally_err marks_take_back(struct govern *govern, const struct event *event,
                                               const struct tally_hash *said,
                                               struct facts *facts);

/* The three steps of every room: look up what the rules ask (errors: as entries), see which of
 * them fail (pure), and do what an allowed event changes. */
TALLY_NODISCARD enum tally_err marks_gather(struct govern *govern, const struct batch *batch,
                                            const struct event *event, struct facts *facts);
void marks_decide(const struct decide_mark *mark, const struct event *event,
                  struct failures *failures);
TALLY_NODISCARD enum tally_err marks_change(struct govern *govern, const struct event *event,
                                            struct facts *facts);

#endif
