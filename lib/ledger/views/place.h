/* place - The view of what serves: each endpoint and alias with its artifacts
 * (governance/state/serving.h).
 *
 * A node's list, the dry run, the notifier, the API and the reports all read places here.
 * Results live in the entries' arena, and errors are those of the entries, unless a function
 * says otherwise. Thread-safe if each thread has its own arena. */
#ifndef VIEWS_PLACE_H
#define VIEWS_PLACE_H

#include <tally/eligibility.h>

#include "governance/state/serving.h"

/* The tags with which the keys of places begin. */
static const char place_tags[] = "dj";

struct place {
    const char *subject;     /* endpoint/<name>, or model/<name> for an alias */
    const char *environment; /* its name */
    const char *alias;       /* NULL for an endpoint */
    struct endpoint served;  /* empty for an alias without an environment */
};

/* The endpoint that a question about the place names; NULL for an alias. */
static inline const char *place_endpoint(const struct place *place)
{
    return place->alias == NULL ? place->subject : NULL;
}

/* Reads the place whose state entry has this key. TALLY_E_NOT_FOUND: it is an endpoint that is
 * not registered. */
TALLY_NODISCARD enum tally_err place_read(const struct entries *entries,
                                          const struct entry_key *key, struct place *ret_place);
/* Reads an endpoint, given its subject. */
TALLY_NODISCARD enum tally_err place_of_endpoint(const struct entries *entries,
                                                 const char *endpoint, struct place *ret_place);

struct ledger_replay;
struct places {
    uint32_t count;
    struct place *items;
};
/* Lists in `arena` every endpoint, and then every alias that has a target in an environment.
 * Both are in the order of their keys. Errors: also those of replay_scan(). */
TALLY_NODISCARD enum tally_err places_read(struct ledger_replay *replay, struct arena *arena,
                                           struct places *ret_places, struct tally_diag *diag);

/* Is it an observation for which another item stands in a list of artifacts? That item is the
 * artifact's deployment, or else its newest observation. */
bool served_is_repeat(const struct endpoint *endpoint, const struct served *item);
/* The item as ledger_serving() lists it, without answers. It borrows the texts. */
struct tally_serving place_item(const struct place *place, const struct served *served);
/* The place's item with the state, the artifact and the label of `like`, or NULL. */
const struct served *place_find(const struct place *place, const struct served *like);

#endif
