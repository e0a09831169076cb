/* draft_job - Names the CI job and its starter in a draft that a signer for jobs will sign.
 *
 * draft_encode() calls it, so no way of building an event omits them. Thread-safe. */
#ifndef EVENT_DRAFT_JOB_H
#define EVENT_DRAFT_JOB_H

#include "crypto/keys/job_key.h"
#include "formats/event/event.h"

struct json_t;

/* Adds the commitment to the job document, and to a registration of a version or the start of a
 * run also the job's authors. A second call changes nothing. If `earlier` is not NULL, the
 * draft repeats that signed event, and gets its job and authors instead. Errors: TALLY_E_ACCESS
 * (the starter is no principal), TALLY_E_INVALID (the draft names another job),
 * TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err draft_job_add(struct json_t *draft, enum event_type type,
                                             const struct job_key *key,
                                             const struct event *earlier, struct arena *arena,
                                             struct tally_diag *diag);

#endif
