/* pack_changes - Compares two versions (diff/diff.h) from a pack's own records and documents.
 *
 * The result depends on nothing else, so a verifier gets the same one. One thread. */
#ifndef PACK_PACK_CHANGES_H
#define PACK_PACK_CHANGES_H

#include "evidence/pack/pack.h"

/* `from` may be NULL. json_decref() the result. Errors: TALLY_E_NOT_FOUND (the pack lacks a
 * record that the comparison needs), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err pack_changes_read(const struct pack *pack, const char *from,
                                                 const char *to, struct json_t **ret_diff);

#endif
