/* members - Extracts selected members of a large JSON object into a small tree.
 *
 * A bill of materials can have a hundred megabytes, of which one line identifies its format.
 * Thread-safe: no shared state. */
#ifndef ARTIFACT_MEMBERS_H
#define ARTIFACT_MEMBERS_H

#include <tally/err.h>

#include "base/arena.h"
#include "base/bytes.h"

struct json_t;

/* Build an object with the members of `json` that the NULL-terminated list `wanted` names. Free
 * it with json_decref(). Errors, with the reason in the diag: TALLY_E_MALFORMED (not an object,
 * or a duplicate member), TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err members_read(struct bytes json, const char *const *wanted,
                                            struct arena *arena, struct json_t **ret_object,
                                            struct tally_diag *diag);

#endif
