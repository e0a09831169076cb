/* record_list - A reader of the stored list of the records of a subject or an event type
 * (governance/state/subject.h).
 *
 * Errors: TALLY_E_CORRUPT, TALLY_E_IO, TALLY_E_NO_MEMORY. One thread may use a reader. */
#ifndef READ_RECORD_LIST_H
#define READ_RECORD_LIST_H

#include "ledger/storage/codec.h"

/* A snapshot of a list: its subject state, and the chunk that was read last. */
struct record_list {
    struct store *store;
    struct tally_diag *diag;
    struct subject_state subject_state; /* zeros for a list that does not exist */
    uint64_t chunk; /* number of the chunk in `entries`; UINT64_MAX: none yet */
    uint8_t entries[LIST_CHUNK_SIZE];
};

/* Open the list of a subject or, if that is empty, of a type. It needs no closing. */
TALLY_NODISCARD enum tally_err record_list_open(struct store *store, const char *subject,
                                                uint32_t type, struct record_list *ret_list,
                                                struct tally_diag *diag);
/* Read the entry at `position`, which must be below the list's count. */
TALLY_NODISCARD enum tally_err record_list_at(struct record_list *list, uint64_t position,
                                              struct list_entry *ret_entry);
/* Find the first position whose record is not before `from`. */
TALLY_NODISCARD enum tally_err record_list_find(struct record_list *list, uint64_t from,
                                                uint64_t *ret_position);

#endif
