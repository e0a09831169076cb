/* named_authors - The rules for authors who are no parties, from feature level 8 on.
 *
 * The start of a run and the registration of a version can name principals who do not sign. The
 * parties that complete a run count in the same way. They are stored among the authors of the
 * registration (NAMED_AUTHOR in state/people.h), so that descendants inherit them.
 *
 * Anybody who may register can name anybody, so a named author must only lose permissions. A
 * rule that excludes authors excludes named ones too. A rule in which authorship permits
 * something, or makes an adverse result or a retraction count for less, must ignore them. They
 * are never makers, so naming somebody on a copy does not affect the original.
 *
 * Results live in the arena of the entries; errors are those of the entries. */
#ifndef ARTIFACTS_NAMED_AUTHORS_H
#define ARTIFACTS_NAMED_AUTHORS_H

#include "governance/rules/govern.h"

/* Does an event of this type have the field `authors` at this feature level? */
bool named_authors_offered(enum event_type type, uint32_t level);
/* Add the authors that the event names to facts->registration, and check that they exist. */
TALLY_NODISCARD enum tally_err named_authors_gather(const struct event *event,
                                                    struct facts *facts);
/* Add the parties of an allowed run.completed event to the authors of its run. */
TALLY_NODISCARD enum tally_err named_authors_complete(const struct event *event,
                                                      const struct facts *facts);

/* Get the authors among which a policy finds the named ones for this event. `version` is the
 * version that the event is about, or NULL. For an approval, call it after usage_gather(). */
TALLY_NODISCARD enum tally_err named_authors_of_event(const struct event *event,
                                                      const struct facts *facts,
                                                      const char *version,
                                                      struct names *ret_authors);
/* Is principal/<id> a named author in this list of authors? */
bool named_authors_have(const struct names *authors, const char *principal);
/* Remove the named authors from a list that the caller owns. */
void named_authors_remove(struct names *authors);

#endif
