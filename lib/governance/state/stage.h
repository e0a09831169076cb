/* stage - requests, approvals and stages, as they are kept (entry.h).
 *
 *   key                                  value
 *   'q' request (event hash)             struct request
 *   'q' request, number u16              struct approval
 *   'c' approval (event hash)            the request (32), number u16
 *   'x' version, 0, environment          struct stage
 *   'x' 0, manifest root, environment    the version with these bytes that was approved there
 *                                        last
 *   'X' version, 0, environment          the one that was approved with these bytes before it
 *   'V' version, 0, environment          struct consent: by whom, and on what grounds */
#ifndef ENTRY_STAGE_H
#define ENTRY_STAGE_H

#include "governance/state/people.h"

enum request_state { REQUEST_OPEN, REQUEST_REJECTED, REQUEST_WITHDRAWN, REQUEST_DONE };

/* What approvers are asked for; all of it is bound by their approvals. */
struct request {
    enum request_state state;
    uint64_t list; /* of its subject's topic: equal ones mean equal subjects */
    uint64_t time_ms, expires_ms;
    struct tally_hash manifest_root, policy_digest; /* zeros: no policy was in force */
    struct bytes environment;
    struct parties by;
    uint32_t approvals_count;
    uint32_t evidence_count;
    const struct tally_hash *evidence; /* events */
};
enum { REQUEST_APPROVALS_MAX = 32 };
/* A request is named by the hash of its event. */
TALLY_NODISCARD enum tally_err request_get(const struct entries *entries,
                                           const struct tally_hash *name, bool *ret_found,
                                           struct request *ret_request);
TALLY_NODISCARD enum tally_err request_put(const struct entries *entries,
                                           const struct tally_hash *name,
                                           const struct request *request);

struct approval {
    struct tally_hash event, key_id; /* the key that the approver signed with */
    uint64_t time_ms, index;
    struct bytes by; /* principal/<id> */
};
/* Number `number` of a request. TALLY_E_CORRUPT also when there is none. */
TALLY_NODISCARD enum tally_err approval_at(const struct entries *entries,
                                           const struct tally_hash *request, uint32_t number,
                                           struct approval *ret_approval);
/* What stands in the place of the approval that an event gave: that one, or a newer one by the
 * same person. */
TALLY_NODISCARD enum tally_err approval_get(const struct entries *entries,
                                            const struct tally_hash *event, bool *ret_found,
                                            struct tally_hash *ret_request,
                                            struct approval *ret_approval);
TALLY_NODISCARD enum tally_err approval_put(const struct entries *entries,
                                            const struct tally_hash *request, uint32_t number,
                                            const struct approval *approval);

/* A version in an environment; zeros when nothing happened there. After a withdrawal `index`
 * still names the record of the last approval. */
struct stage {
    bool approved;
    uint32_t live;                /* endpoints that serve it */
    struct tally_hash transition; /* the event that approved it; of its record: */
    uint64_t index, time_ms;
    uint64_t policy; /* version that decided it; 0: none was in force */
    /* The newest request; zeros: none. Once one is carried out, this is that request up to
     * feature level 3, and zeros at level 4. */
    struct tally_hash request;
};
TALLY_NODISCARD enum tally_err stage_get(const struct entries *entries, const char *version,
                                         struct bytes environment, struct stage *ret_stage);
TALLY_NODISCARD enum tally_err stage_put(const struct entries *entries, const char *version,
                                         struct bytes environment, const struct stage *stage);
/* One that a scan of the entries found; version and environment borrow from its key. False: it
 * was never written so. */
bool stage_read(struct bytes key, struct bytes value, struct bytes *ret_version,
                struct bytes *ret_environment, struct stage *ret_stage);
/* What stood in the request when it was carried out: all that an approval rests on. */
struct consent {
    uint32_t votes_count, evidence_count;
    struct vote {
        struct tally_hash event;
        uint64_t index;
        struct bytes by; /* principal/<id> */
    } votes[REQUEST_APPROVALS_MAX];
    const struct tally_hash *evidence; /* events */
};
/* Zeros when no request was carried out. */
TALLY_NODISCARD enum tally_err consent_get(const struct entries *entries, const char *version,
                                           struct bytes environment,
                                           struct consent *ret_consent);
TALLY_NODISCARD enum tally_err consent_put(const struct entries *entries, const char *version,
                                           struct bytes environment,
                                           const struct consent *consent);
/* The version with these bytes that was approved there last; data is NULL: none was. */
TALLY_NODISCARD enum tally_err approved_get(const struct entries *entries,
                                            const struct tally_hash *root,
                                            struct bytes environment,
                                            struct bytes *ret_version);
TALLY_NODISCARD enum tally_err approved_put(const struct entries *entries,
                                            const struct tally_hash *root,
                                            struct bytes environment, const char *version);
/* And the one before a version that approved_get() or this gave. */
TALLY_NODISCARD enum tally_err approved_before(const struct entries *entries,
                                               struct bytes version, struct bytes environment,
                                               struct bytes *ret_version);

#endif
