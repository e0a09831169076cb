#include "review/people.h"

#include <string.h>

/* ---- one name ---- */

enum people_name_state people_name_read(struct naming_index *index,
                                        const struct documents *store, const char *principal,
                                        char ret_name[NAMES_SIZE_MAX + 1])
{
    const struct naming naming = naming_find(index, principal);
    struct document document = {0};

    ret_name[0] = '\0';
    if (naming.state == NAMING_NONE) return PEOPLE_NAME_NONE;
    if (naming.state == NAMING_ERASED) return PEOPLE_NAME_ERASED;
    if (store == NULL || documents_get(store, &naming.document, &document, NULL) != TALLY_OK)
        return PEOPLE_NAME_UNAVAILABLE;

    /* The ledger cannot check a name, and `tally append` can commit to any file. */
    const struct bytes name = bytes_of(document.data, (size_t)document.size);
    const bool valid = names_fault(principal, name) == NULL;

    if (valid) memcpy(ret_name, name.data, name.size + 1);
    document_free(&document);
    return valid ? PEOPLE_NAME_PRESENT : PEOPLE_NAME_UNAVAILABLE;
}

const char *people_name_state_word(enum people_name_state state)
{
    static const char *const words[] = {
        [PEOPLE_NAME_NONE] = "none",
        [PEOPLE_NAME_ERASED] = "erased",
        [PEOPLE_NAME_UNAVAILABLE] = "unavailable",
        [PEOPLE_NAME_PRESENT] = "present",
    };

    return words[state];
}
