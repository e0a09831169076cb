/* delegation - Defines which events a delegation can cover.
 *
 * With a delegation, the person who is responsible for a service takes responsibility in
 * advance for its events of some types within some scopes. Nodes decide with these functions
 * (governance/rules/people/delegations.h), and clients explain denials with them. Pure;
 * thread-safe. */
#ifndef EVENT_DELEGATION_H
#define EVENT_DELEGATION_H

#include "formats/event/event.h"

enum {
    DELEGATIONS_MAX = 16,       /* current delegations of one service */
    DELEGATION_SCOPES_MAX = 16, /* of one delegation */
    DELEGATION_DAYS_MAX = 366,
};

/* Can a delegation cover events of this type? `info` may be NULL. */
bool delegation_type_allowed(const struct event_type_info *info);
/* Is `word` the name of this type, or one of DELEGATION_TASKS that includes the type? */
bool delegation_word_covers(const char *word, const struct event_type_info *info);
#define DELEGATION_TASKS "train, evaluate, release, deploy, monitor, retire"
/* Return a suggestion such as "; did you mean train?" for a part of a type's name, or "". */
enum { DELEGATION_HINT_SIZE = 32 };
const char *delegation_word_hint(const char *word, char to[DELEGATION_HINT_SIZE]);
/* Is it the first segments of a subject, optionally with a final '*' after the first slash? */
bool delegation_scope_valid(const char *scope);
/* Does the delegation list this event type? */
bool delegation_has_type(const struct event_delegation *delegation, enum event_type type);
/* Return the version of a deployment.started, the model of a change.requested, and otherwise
 * event->subject. */
const char *delegation_named(const struct event *event);
/* Return the event's subject or delegation_named() if it lies outside the delegation's scopes,
 * and NULL if both lie inside. */
const char *delegation_outside(const struct event_delegation *delegation,
                               const struct event *event);

#endif
