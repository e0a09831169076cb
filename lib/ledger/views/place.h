/* place - Reads what one endpoint or alias serves, given the key of its state entry
 * (governance/state/serving.h). Results live in the entries' arena. */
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

/* Errors: those of the entries. */
TALLY_NODISCARD enum tally_err place_read(const struct entries *entries,
                                          const struct entry_key *key, struct place *ret_place);
/* The item as ledger_serving() lists it, without answers. It borrows the texts. */
struct tally_serving place_item(const struct place *place, const struct served *served);
/* The place's item with the state, the artifact and the label of `like`, or NULL. */
const struct served *place_find(const struct place *place, const struct served *like);

#endif
