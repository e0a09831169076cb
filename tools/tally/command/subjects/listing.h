/* listing - The table of the kinds of subjects that have a list, and the rows of those lists.
 *
 * `tally KIND list` prints all rows of a kind, and `tally show` one. The HTTP API's lists come
 * from a replay of the whole log, which a command cannot afford. These rows have the same keys,
 * but come from the few types of events that describe their kind, and from a node's answers.
 * They are unverified responses, and live in cli->region. */
#ifndef SUBJECTS_LISTING_H
#define SUBJECTS_LISTING_H

#include "auditor/compromise/reliance.h"
#include "cli/cli.h"

enum { LISTING_COLUMNS_MAX = 5 };

struct listing_row {
    const struct history_event *registration; /* which may be the genesis */
    struct history history;                   /* its events of the kind's types */
    struct json_t *json;
    const char *cells[LISTING_COLUMNS_MAX]; /* one for each column; NULL or "": empty */
};

struct listing {
    struct cli *cli;
    const char *only; /* the one subject whose row is needed; NULL: all */
    struct tally_diag diag;
    bool is_error_printed;
    struct history history;                /* all events of the kind's types */
    const struct authorities *authorities; /* NULL if no key is compromised */
    uint64_t now_ms;                       /* by the node's clock */
    MAP_OF(struct listing_row) rows;       /* by subject, the oldest first */
};

struct listing_kind {
    enum event_subject_kind kind;
    const char *empty;            /* the note for an empty list */
    const enum event_type *types; /* the first registers a subject; the list ends with 0 */
    const char *columns[LISTING_COLUMNS_MAX]; /* those after the name, in lower case */
    bool is_newest_first;                     /* otherwise the rows are sorted by name */
    /* Completes the JSON and the cells of the rows that are needed. */
    enum tally_err (*describe)(struct listing *listing);
};

/* Returns NULL for a kind without a list. */
const struct listing_kind *listing_kind_of(enum event_subject_kind kind);
/* Reads the rows. Set `cli` and `only`, zero the rest, and call listing_close() even after an
 * error. Errors, printed: those of history_read(). */
TALLY_NODISCARD enum tally_err listing_read(struct listing *listing,
                                            const struct listing_kind *kind);
void listing_close(struct listing *listing);
/* Returns a new object with the members that every item of the API's lists has. */
struct json_t *listing_item_json(struct region *region, const char *subject,
                                 const struct history_event *registration);

/* ---- for describe() ---- */

/* Does the caller need this row? */
bool listing_needs(const struct listing *listing, const struct listing_row *row);
/* Does the event depend on a compromised key, so that the rules cancel what it has granted? */
bool listing_is_cancelled(const struct listing *listing, const struct history_event *item);
/* Returns a field of an event's payload as a text, or NULL if it is absent. */
const char *listing_field(const struct listing *listing, const struct history_event *item,
                          const char *name);
/* Appends a text to a cell, after a comma unless it is the first. */
void listing_append(const struct listing *listing, const char **cell, const char *text);

TALLY_NODISCARD enum tally_err listing_describe_people(struct listing *listing);
TALLY_NODISCARD enum tally_err listing_describe_inputs(struct listing *listing);

#endif
