/* subjects - what every event is about: is it registered, has it ended, what does it belong to;
 * and what is known of it afterwards. */
#ifndef GOVERN_SUBJECTS_H
#define GOVERN_SUBJECTS_H

#include <stdbool.h>

#include "governance/state/entry.h"

struct decide_facts;
struct event;
struct facts;
struct failures;
struct govern;
struct topic;

/* What the ledger knows of a subject, as far as decisions go. */
struct decide_subject {
    bool has_head; /* an allowed event changed it */
    struct tally_hash head;
    bool registered;
    bool ended;                      /* archived, closed, completed, failed, retired, revoked */
    bool failed;                     /* ended without a result */
    struct tally_hash registration;  /* event hash */
    struct tally_hash manifest_root; /* of a run: its output; zeros when it has no bytes */
};

/* The subject that must be registered for this event beside its own: the model of a version or
 * run or request, the organisation of a unit, the environment of an endpoint, ... False when it
 * has none. */
bool subject_parent(const struct event *event, char ret_path[LIMIT_SUBJECT_SIZE + 1]);
/* The run that made the version which is registered. False when it names none. */
bool subject_run(const struct event *event, char ret_path[LIMIT_SUBJECT_SIZE + 1]);
/* Is environment/<name> registered? */
TALLY_NODISCARD enum tally_err subject_environment(const struct entries *entries,
                                                   const char *name, bool *ret_known);

/* The subject, and what the event names beside it. */
TALLY_NODISCARD enum tally_err subjects_gather(const struct entries *entries,
                                               const struct event *event, struct facts *facts);
void subjects_decide(const struct decide_facts *facts, const struct event *event,
                     struct failures *failures);
/* What an allowed event makes of its subject, ... */
void subjects_change_topic(const struct event *event, uint64_t index, struct topic *subject);
/* ... and what else is known of it from now on. */
TALLY_NODISCARD enum tally_err subjects_change(struct govern *govern, const struct event *event,
                                               struct facts *facts);

#endif
