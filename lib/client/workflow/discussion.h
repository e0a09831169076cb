/* discussion - Finds the questions and answers about an open request in its version's history.
 *
 * An approval.commented event is an answer if it refers to another one, and otherwise a
 * question. Pure and thread-safe. */
#ifndef WORKFLOW_DISCUSSION_H
#define WORKFLOW_DISCUSSION_H

#include "client/read/history.h"

/* Is the event a question or an answer about `request`, or about a repetition of it? A
 * question that an earlier request left open belongs to it too, so that closing a request hides
 * no objection. `request` must be an element of `history`, and open, so that every later
 * request for its environment is a repetition. */
bool discussion_has(const struct history *history, const struct history_event *request,
                    const struct event *event);
/* Has somebody other than the question's writer answered it? */
bool discussion_is_answered(const struct history *history, const struct history_event *request,
                            const struct event *question);

#endif
