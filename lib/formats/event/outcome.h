/* outcome - The outcomes that events state, with the values of proto/event.proto. Pure. */
#ifndef FORMATS_EVENT_OUTCOME_H
#define FORMATS_EVENT_OUTCOME_H

#include "crypto/hash.h"
#include "formats/event/event.h"

enum { RESULT_PASSED = 1, RESULT_FAILED = 2, RESULT_INCONCLUSIVE = 3 }; /* Result */
enum { ATTESTATION_VERIFIED = 1, ATTESTATION_FAILED = 3 };              /* AttestationVerdict */
enum { ATTESTATION_DATA_QUALITY = 12 };                                 /* AttestationKind */
enum { OUTCOME_WARNING = 2, OUTCOME_BREACH = 3 };                       /* MonitoringOutcome */
/* BaseStatus */
enum {
    STATUS_NONE,
    STATUS_ADVISORY,
    STATUS_DEPRECATED,
    STATUS_REVOKED,
    STATUS_QUARANTINED,
    STATUS_RELEASED,
};

static inline bool event_sets_base_status(const struct event *event, uint32_t status)
{
    return event->type == EVENT_BASE_MODEL_STATUS && event->bytes_changed.status == status;
}

/* Does the event put a version, a data set or a base in quarantine? */
static inline bool event_quarantines(const struct event *event)
{
    return event->type == EVENT_VERSION_QUARANTINED ||
           event->type == EVENT_DATASET_QUARANTINED ||
           event_sets_base_status(event, STATUS_QUARANTINED);
}

/* Does it revoke a version or a base? */
static inline bool event_revokes(const struct event *event)
{
    return event->type == EVENT_VERSION_REVOKED ||
           event_sets_base_status(event, STATUS_REVOKED);
}

/* From feature level 9 on, a repetition of such a stop replaces it. */
static inline bool event_is_replaceable(const struct event *event)
{
    return event_quarantines(event) || event_revokes(event);
}

/* Does it end the quarantine `bytes_changed.quarantine`? */
static inline bool event_releases(const struct event *event)
{
    return event->type == EVENT_VERSION_RELEASED || event->type == EVENT_DATASET_RELEASED ||
           event_sets_base_status(event, STATUS_RELEASED);
}

/* Is it a rollback for safety or fairness? From feature level 9 on, that stops its artifact. */
static inline bool event_rolls_back_for_harm(const struct event *event)
{
    enum { FAULT_SAFETY = 6, FAULT_FAIRNESS = 7 }; /* DeploymentFault */

    return event->type == EVENT_DEPLOYMENT_ROLLED_BACK &&
           (event->deployment.cause == FAULT_SAFETY ||
            event->deployment.cause == FAULT_FAIRNESS);
}

/* Is the event an attestation that states the result of a check of a data set? */
static inline bool event_checks_data(const struct event *event)
{
    return event->type == EVENT_ATTESTATION_ATTACHED &&
           event->judged.kind == ATTESTATION_DATA_QUALITY;
}

/* Is it an attestation of a signature that does not verify, or of a check that failed? */
static inline bool event_attestation_failed(const struct event *event)
{
    return event->type == EVENT_ATTESTATION_ATTACHED &&
           (event->judged.verdict == ATTESTATION_FAILED ||
            event->judged.result == RESULT_FAILED);
}

/* Does the event retire a version for a cause, which is any but `replaced` and `age`? */
static inline bool event_retires(const struct event *event)
{
    enum { END_CAUSE_AGE = 2 };

    return event->type == EVENT_VERSION_RETIRED && event->bytes_changed.cause > END_CAUSE_AGE;
}

/* Is this EndCause about what a version does, and not about its weights or their origin? */
static inline bool retirement_for_behaviour(uint32_t cause)
{
    enum { END_CAUSE_SAFETY = 3, END_CAUSE_QUALITY = 7, END_CAUSE_FAIRNESS = 9 };

    return cause == END_CAUSE_SAFETY || cause == END_CAUSE_QUALITY ||
           cause == END_CAUSE_FAIRNESS;
}

/* Does the event register a version whose files were described, but not inspected? */
static inline bool event_is_uninspected(const struct event *event)
{
    const struct event_artifact *artifact = event_artifact(event, "adapter");

    if (artifact == NULL) return false;
    return !hash_is_zero(artifact->file_count == 0 ? &artifact->files_root
                                                   : &artifact->uninspected);
}

#endif
