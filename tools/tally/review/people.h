/* people - Reads people's names from a document store. ledger/views/naming.h decides which
 * document holds a principal's name. One thread. */
#ifndef REVIEW_PEOPLE_H
#define REVIEW_PEOPLE_H

#include "client/documents/documents.h"
#include "client/read/names.h"
#include "ledger/views/naming.h"

enum people_name_state {
    PEOPLE_NAME_NONE,
    PEOPLE_NAME_ERASED,
    PEOPLE_NAME_UNAVAILABLE, /* the document is missing, or is no valid name */
    PEOPLE_NAME_PRESENT,
};

/* Read the name of principal/<id> from the store, which may be NULL. `ret_name` is empty unless
 * the name is present. */
enum people_name_state people_name_read(struct naming_index *index,
                                        const struct documents *store, const char *principal,
                                        char ret_name[NAMES_SIZE_MAX + 1]);
/* Return "none", "erased", "unavailable" or "present". */
const char *people_name_state_word(enum people_name_state state);

#endif
