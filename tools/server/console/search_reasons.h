/* search_reasons - Compares the text of a search with the reasons of requests.
 *
 * Each reason is read from the store for this one call, as a download would be, so there is no
 * index that could outlive an erasure or ignore a scope. The thread of the call. */
#ifndef CONSOLE_SEARCH_REASONS_H
#define CONSOLE_SEARCH_REASONS_H

#include <stdio.h>

#include "server/console/search_text.h"

/* The reasons of one page, by what happened to them. Zero it first. */
struct search_reasons {
    uint64_t searched, missing, out_of_scope, damaged; /* `missing` includes erased ones */
    uint64_t bytes;                                    /* of the searched ones */
    uint64_t until_ms;                                 /* by clock_monotonic_ms() */
};

/* Reads the event's reason, if it has one. The server must have a store. Errors: those of
 * document_lookup.h, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err search_reasons_match(struct call *call,
                                                    struct search_reasons *reasons,
                                                    const struct search_text *text,
                                                    const struct event *event,
                                                    struct region *scratch, bool *ret_matches);
/* Returns whether the page has taken its share of time or bytes. */
bool search_reasons_enough(const struct search_reasons *reasons);
/* Prints the counts as a JSON object. */
void search_reasons_print(const struct search_reasons *reasons, FILE *out);

#endif
