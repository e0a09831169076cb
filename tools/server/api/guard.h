/* guard - Decides which documents a caller may read.
 *
 * A caller reads a document if its scope (scope.h), or for an enrolled key a current role,
 * covers an allowed event that names the document and has not erased it. Anybody can copy a
 * hash from the log into an event, so a document belongs to the first event that names it. A
 * later event counts only if its actor has the content: it is the first event's actor, has a
 * role that covers that event, or has uploaded the content itself.
 *
 * The guard is part of the store that it returns, and documents_get() asks it. Code that is
 * shared with commands therefore obeys it without knowing the caller. One thread at a time. */
#ifndef API_GUARD_H
#define API_GUARD_H

#include "auditor/log/mirror/mirror.h"
#include "server/api/call.h"

/* Returns the store as the call's caller may read it, or NULL if the server has none. It is
 * valid until the call ends or is deferred. Its documents_get() can also fail with
 * TALLY_E_ACCESS (see documents_out_of_scope()) and TALLY_E_BUSY (the mirror is not
 * current). */
const struct documents *call_documents(struct call *call);
/* Returns whether the verified state shows that the caller's principal has this grant, and that
 * it depends on no compromised key. A mirror that is not current shows none. */
bool call_has_role(struct call *call, const char *name, const char *scope);
/* Tells whether the caller's scope covers an event. Errors: those of api_mirror_current(). */
TALLY_NODISCARD enum tally_err call_covers(struct call *call, const struct event *event,
                                           bool *ret_covers);
/* Remembers that the caller has uploaded this document, if no event might give it access.
 * `was_stored`: the store had it before. Errors: those of documents_put(). */
TALLY_NODISCARD enum tally_err call_note_holder(struct call *call,
                                                const struct document *document,
                                                bool was_stored);

/* Opens a guard for work that outlasts its call, and that decides by the records of `reader`.
 * The arguments must outlive the guard. The process stops if memory runs out. */
struct guard *guard_open(const struct documents *store, const struct caller *caller,
                         struct mirror_reader *reader);
const struct documents *guard_documents(const struct guard *guard);
void guard_close(struct guard *guard); /* NULL is accepted */

#endif
