/* search - Finds records in the whole log by their text, their actor and their verdict.
 *
 * The nodes have no index of these, so the server reads the records that a node selects by
 * subject and type, and sends only the matches. They are unverified responses of a node. */
#ifndef CONSOLE_SEARCH_H
#define CONSOLE_SEARCH_H

#include "server/api/call.h"

enum { SEARCH_PAGE_MAX = 200 };

/* The handler of a route: {records: [{record, cosigned}], next}, newest first. A record must
 * match every parameter that is given:
 *   text     its JSON contains this text, or the version that the text abbreviates
 *   reasons  it is a request, and its reason contains `text`, in place of its JSON; the
 *            response then has `reasons`, the counts of search_reasons.h for this page
 *   person   this principal is its actor, or else has signed it, which sets `cosigned`
 *   subject  it is about this subject or one below it
 *   type     it has this event type
 *   event    its event has this hash; this excludes `subject`, `type` and `to`
 *   only     it is an event ("events") or a denied event ("denied")
 *   limit    the number of records, at most 200
 *   from     it has at least this index, which is then the `next` of the last page
 *   to       the `next` of the previous page, which is 0 on the last page
 * A page can be short or empty without being the last, because each has a bound on its work.
 * Errors: TALLY_E_INVALID for a bad parameter, those of the client and of
 * document_lookup.h, TALLY_E_NO_MEMORY. */
enum tally_err search_records(struct call *call);

#endif
