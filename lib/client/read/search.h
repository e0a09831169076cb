/* search - Reads only the allowed events that a command needs, newest first.
 *
 * A subject collects results, reports and deployments for years, so a command must not read its
 * whole history. A node selects the events by type and term.
 *
 * The results are unverified responses. Errors: those of history_read(). One thread. */
#ifndef READ_SEARCH_H
#define READ_SEARCH_H

#include "client/read/history.h"
#include "formats/event/event_terms.h"

/* These lists live until the end of the enclosing block. */
#define SEARCH_TYPES(...) ((const enum event_type[]){__VA_ARGS__, 0})
#define SEARCH_TERM(term) (&(const struct event_terms){.count = 1, .items = (uint32_t[]){term}})

/* The types of which scheduled tests add events to a version without end. */
#define SEARCH_RESULTS SEARCH_TYPES(EVENT_EVALUATION_RECORDED, EVENT_ATTESTATION_ATTACHED)

struct history_search {
    const char
        *subject; /* and the subjects below it; NULL: any, which needs exactly one type */
    const enum event_type *types; /* it ends with 0; NULL: any */
    bool other_types;             /* all types but those */
    /* An event has one of these terms, which needs `types`; NULL: any. Terms are hashes, so the
     * caller must compare the values too. */
    const struct event_terms *terms;
    uint64_t from, to; /* record indexes, as in struct tally_log_query */
    bool oldest_first; /* it needs exactly one type */
    /* Only the events for which it returns true are found; it may be NULL. */
    bool (*accept)(void *context, const struct history_event *item);
    void *context;
    bool is_long; /* search_each() will hardly stop early, so its first page is a full one */
};

/* The event is valid only during the call. Setting *ret_stop makes it the last. */
typedef enum tally_err search_visit(void *context, const struct history_event *item,
                                    bool *ret_stop);
/* Pass each event to `visit` with the search's context, and return the first error. */
TALLY_NODISCARD enum tally_err search_each(struct cluster cluster,
                                           const struct history_search *search,
                                           search_visit *visit, struct tally_diag *diag);

/* Copy the first event into the arena. *ret_item is NULL if there is none. */
TALLY_NODISCARD enum tally_err search_first(struct cluster cluster,
                                            const struct history_search *search,
                                            struct arena *arena,
                                            const struct history_event **ret_item,
                                            struct tally_diag *diag);

#define SEARCH_ALL UINT32_MAX
/* Add the first `most` events to a history of this arena, which stays sorted and free of
 * duplicates. Pointers to its events become invalid. Unless ret_cut is NULL, *ret_cut becomes
 * true if there are more events, and otherwise keeps its value. */
TALLY_NODISCARD enum tally_err search_add(struct cluster cluster,
                                          const struct history_search *search, uint32_t most,
                                          struct arena *arena, struct history *history,
                                          bool *ret_cut, struct tally_diag *diag);
/* Add the event of one record, or with one hash, in the same way, if it is an allowed event. */
TALLY_NODISCARD enum tally_err search_add_record(struct cluster cluster, uint64_t index,
                                                 struct arena *arena, struct history *history,
                                                 struct tally_diag *diag);
TALLY_NODISCARD enum tally_err search_add_event(struct cluster cluster,
                                                const struct tally_hash *hash,
                                                struct arena *arena, struct history *history,
                                                struct tally_diag *diag);

/* Read the events of a subject, except for SEARCH_RESULTS. */
TALLY_NODISCARD enum tally_err search_without_results(struct cluster cluster,
                                                      const char *subject, struct arena *arena,
                                                      struct history *ret_history,
                                                      struct tally_diag *diag);

#endif
