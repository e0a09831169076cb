/* draft - Completes and encodes an event that was written as JSON.
 *
 * These envelope fields are filled in if absent: schema, ledger_id, event_id, claimed_time_ms,
 * actor (the first signer) and required_signers (see draft_signers()). They are signed like all
 * other fields. If the first signer is a signer for jobs, the event also names the job
 * (draft_job.h). Thread-safe. */
#ifndef EVENT_DRAFT_H
#define EVENT_DRAFT_H

#include <stdint.h>
#include <tally/err.h>
#include <tally/event.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "formats/event/event.h"

struct json_t;

struct draft_fill {
    const struct tally_hash *ledger_id; /* NULL: refuse an event that names none */
    const struct tally_signer *signers; /* they are not asked to sign */
    uint32_t signers_count; /* 0: refuse an event that leaves out actor or required_signers */
    const struct event *earlier; /* take event id and time from this one; NULL: new ones */
    uint64_t time_ms;            /* since 1970 */
    bool omits_job;              /* the event is only compared or asked about */
};

/* Parse the text of EVENT.json. Errors: TALLY_E_MALFORMED (with line and column),
 * TALLY_E_NO_MEMORY. Free the result with json_decref(). */
TALLY_NODISCARD enum tally_err draft_parse(struct bytes text, struct json_t **ret_draft,
                                           struct tally_diag *diag);
/* The type whose payload the draft has, such as version.registered for the key
 * version_registered; NULL if it has none. */
const struct event_type_info *draft_type(struct json_t *draft);
/* Fill in the missing fields of `draft` in place, and encode it into the arena. Errors:
 * TALLY_E_MALFORMED (no known payload; or as event_json_decode), TALLY_E_INVALID (`fill` lacks
 * a needed value), TALLY_E_TOO_LARGE, TALLY_E_NO_MEMORY, and those of draft_job_add(). */
TALLY_NODISCARD enum tally_err draft_encode(struct json_t *draft, const struct draft_fill *fill,
                                            struct arena *arena, struct bytes *ret_event,
                                            struct tally_diag *diag);
/* Call draft_parse(), draft_encode() and event_screen(), which may put a warning in `diag`. */
TALLY_NODISCARD enum tally_err draft_text_encode(struct bytes text,
                                                 const struct draft_fill *fill,
                                                 struct arena *arena, struct bytes *ret_event,
                                                 struct tally_diag *diag);
/* Set a draft's required_signers. Its actor must already be set unless it is the first signer.
 * A signer without a meaning gets the default: the first signer gets the type's meaning, and
 * the others get `approve`. If the actor is "" (the root keys), all get the type's meaning.
 * Errors: TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err draft_signers(struct json_t *draft, enum event_type type,
                                             const struct tally_signer *signers,
                                             uint32_t signers_count);

#endif
